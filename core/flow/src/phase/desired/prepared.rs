//! What was looked up before anything is rendered.

use std::collections::BTreeSet;

use honey_ports::capability::EdgeRanges;

use crate::image::stand_in::Needed;

/// What was looked up.
#[derive(Clone, Debug, Default)]
pub struct Prepared {
    /// The edge's ranges.
    pub edge: Option<EdgeRanges>,
    /// Which images registries are asked for.
    pub(crate) images: Needed,
}

impl Prepared {
    /// Only `images` are asked for; something else stands in the place of all other answers, another thing for each
    /// `variant`.
    pub(crate) fn with_stand_ins(images: BTreeSet<String>, variant: u8) -> Self {
        let edge = EdgeRanges { ipv4: vec![format!("192.0.2.{variant}/32")], ipv6: Vec::new() };
        Self { edge: Some(edge), images: Needed::Only { images, variant } }
    }
}
