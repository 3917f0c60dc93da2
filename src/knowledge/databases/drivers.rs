//! The drivers, as the crates below `quorate-drivers` see them.

use std::sync::Arc;

use super::System;
use super::live::{AnyClient, Cluster};
use crate::cluster::own_server::HttpApi;

/// The table of `quorate-drivers`.
#[derive(Debug)]
pub struct Drivers {
    pub systems: &'static [&'static System],
    /// Creates the client of a server whose HTTP requests the workload gives as templates.
    pub templated_client: fn(&Arc<Cluster>, Arc<HttpApi>) -> AnyClient,
}

inventory::collect!(Drivers);

impl Drivers {
    /// A missing table must not look like a build without databases, so it is a panic.
    pub(crate) fn linked() -> &'static Self {
        inventory::iter::<Self>.into_iter().next().expect("the program links quorate-drivers")
    }
}
