//! What the name says of a cluster, and by which records. Pure.

/// The address of a cluster that may start singletons. Both are of the network for documentation (RFC 5737): nobody is
/// ever sent there.
pub const MAY_START: &str = "192.0.2.2";
/// The address of a cluster that a failover abandoned: another one runs them.
pub const FENCED: &str = "192.0.2.1";

/// What the name says of a cluster. Where both are heard, the greater one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FenceStatus {
    /// It may run singletons.
    MayStart,
    /// Another one runs them.
    Fenced,
}

impl FenceStatus {
    /// What it said before it says this.
    #[must_use]
    pub fn other(self) -> Self {
        match self {
            Self::MayStart => Self::Fenced,
            Self::Fenced => Self::MayStart,
        }
    }
}

/// The records by which the name says it: one set of each type, with one value. Name servers that protect from DNS rebinding
/// keep such addresses back, and every other range that leads nowhere is on the list of one of them. A text leads nobody
/// anywhere. The addresses stay: clusters that an earlier honey built ask for nothing else, and some networks let no text
/// through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// [`MAY_START`] or [`FENCED`].
    Address,
    /// The same as a text.
    Text,
}

impl Wording {
    /// Each of them.
    pub const ALL: [Self; 2] = [Self::Address, Self::Text];

    /// The type of its records, as zones have it.
    pub fn record_type(self) -> &'static str {
        match self {
            Self::Address => "A",
            Self::Text => "TXT",
        }
    }

    /// The value that says this, as zones have it.
    pub fn value(self, says: FenceStatus) -> &'static str {
        match (self, says) {
            (Self::Address, FenceStatus::MayStart) => MAY_START,
            (Self::Address, FenceStatus::Fenced) => FENCED,
            (Self::Text, FenceStatus::MayStart) => "honey=may-start",
            (Self::Text, FenceStatus::Fenced) => "honey=fenced",
        }
    }

    /// The type as packets have it.
    pub(crate) fn number(self) -> u8 {
        match self {
            Self::Address => 1,
            Self::Text => 16,
        }
    }

    /// The value as packets have it, behind its length.
    pub(crate) fn data(self, says: FenceStatus) -> &'static [u8] {
        match (self, says) {
            (Self::Address, FenceStatus::MayStart) => &[0, 4, 192, 0, 2, 2],
            (Self::Address, FenceStatus::Fenced) => &[0, 4, 192, 0, 2, 1],
            (Self::Text, FenceStatus::MayStart) => b"\x00\x10\x0fhoney=may-start",
            (Self::Text, FenceStatus::Fenced) => b"\x00\x0d\x0choney=fenced",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::{FenceStatus, Wording};

    #[test]
    fn zones_and_packets_have_the_same_values() {
        for says in [FenceStatus::MayStart, FenceStatus::Fenced] {
            let address: Ipv4Addr = Wording::Address.value(says).parse().unwrap();
            assert_eq!(Wording::Address.data(says), [[0, 4].as_slice(), &address.octets()].concat());
            let text = Wording::Text.value(says);
            let length = u8::try_from(text.len()).unwrap();
            assert_eq!(
                Wording::Text.data(says),
                [[0, length + 1, length].as_slice(), text.as_bytes()].concat()
            );
        }
    }
}
