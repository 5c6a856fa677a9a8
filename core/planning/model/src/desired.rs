//! The desired state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Address, Digest, Resource, helm::ReleaseResources};

/// The set of desired resources. Built only from the configuration.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Desired {
    /// By address.
    pub resources: BTreeMap<Address, Resource>,
    /// The scopes that this run manages. Recorded resources in these scopes that are no longer desired are deleted;
    /// other scopes are untouched.
    pub scopes: Vec<String>,
    /// Digest of the configuration that it was built from.
    pub configuration: Option<Digest>,
    /// Create-before-destroy constraints. Derived from the recorded state, not from the configuration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub create_first: Vec<CreateFirst>,
    /// The Helm releases among the resources.
    #[serde(skip)]
    pub releases: Vec<ReleaseResources>,
    /// Jobs that declare no order.
    #[serde(skip)]
    pub unordered_jobs: Vec<Address>,
    /// Workloads that are created together with `unordered_jobs`, but updated after them.
    #[serde(skip)]
    pub updated_after_jobs: Vec<Address>,
}

/// A create-before-destroy constraint: obsolete resources stay in use until other operations finish.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CreateFirst {
    /// Recorded resources that are no longer desired; deleted last.
    pub old: Vec<Address>,
    /// Resources handled first: created or updated if desired, otherwise deleted.
    pub new: Vec<Address>,
}

impl Desired {
    /// Adds a resource.
    ///
    /// # Errors
    /// Returns the existing resource and the new one if the address is already taken.
    pub fn add(&mut self, resource: Resource) -> Result<(), Box<(Resource, Resource)>> {
        if let Some(earlier) = self.resources.get(&resource.address) {
            Err(Box::new((earlier.clone(), resource)))
        } else {
            self.resources.insert(resource.address.clone(), resource);
            Ok(())
        }
    }
}
