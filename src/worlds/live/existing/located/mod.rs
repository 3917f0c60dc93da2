//! Finds a cluster where it runs, in a Compose project or in Kubernetes: its URL, its helpers and its fault commands.

mod compose;
mod kubernetes;
mod recognise;

use std::fmt::Debug;
use std::time::Duration;

use quorate_checker::Cancel;

pub(crate) use self::kubernetes::{PodFault, current_context};
use crate::cluster::setup::{Helper, Located, Location};
use crate::databases::live::Existing;

/// What the user has said about a cluster.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Search<'a> {
    /// `docker` or `podman`; by default the first that works.
    pub(crate) engine: Option<&'a str>,
    /// The system and the services to test; by default those that are recognised.
    pub(crate) url: Option<&'a Existing>,
    /// An image with `nft`, for the containers from which faults are injected.
    pub(crate) helper_image: Option<&'a str>,
    /// The faults that the found commands will have to inject, by the names of the commands that begin them.
    pub(crate) faults: &'a [&'static str],
    pub(crate) may_start: bool,
    pub(crate) start_timeout: Duration,
    pub(crate) cancel: Cancel,
}

/// A cluster that was found. Dropping it stops what Quorate has started for it.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) existing: Existing,
    pub(crate) helpers: Vec<Helper>,
    pub(crate) located: Located,
    _started: Box<dyn Debug + Send>,
}

impl Search<'_> {
    pub(crate) fn find(self, location: &Location) -> Result<Found, String> {
        match location {
            Location::Compose(file) => compose::find(file, self),
            Location::Kubernetes { pods, context } => {
                kubernetes::find(pods, context.as_deref(), self)
            }
        }
    }
}

impl Found {
    fn new(
        recognise::Recognised { existing, helpers, ports, ips, .. }: recognise::Recognised,
        is_forwarded: bool,
        started: impl Debug + Send + 'static,
    ) -> Self {
        let located = Located { ports, ips, commands: existing.commands.clone(), is_forwarded };
        Self { existing, helpers, located, _started: Box::new(started) }
    }
}
