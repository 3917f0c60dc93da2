//! A cluster of the user's own store that already runs, at a URL such as `tcp://a:7000,b:7000`. Only a client program can
//! talk to it.

use std::io;
use std::sync::Arc;

use super::{FACTS, NoClient, declared};
use crate::cluster::setup::Setup;
use crate::databases::live::{
    AnyClient, Cluster, Modes, Pending, Role, Service, Start, System, SystemInfo, TestData,
};
use crate::model::promise::Promise;
use crate::model::protocol::NodeId;

pub(crate) const TCP: &dyn System = &Tcp;

#[derive(Debug)]
struct Tcp;

fn at_once<T: Send + 'static>(answer: T) -> Pending<T> {
    Box::pin(std::future::ready(answer))
}

impl System for Tcp {
    fn facts(&self) -> &'static SystemInfo {
        &SystemInfo { name: "tcp", about: "a cluster that a client program talks to", ..FACTS }
    }

    fn promise(&self, _: Modes) -> Promise {
        declared(Setup::usual())
    }

    fn promise_in(&self, _: Modes, setup: &Setup) -> Promise {
        declared(setup)
    }

    fn services(&self, _: &Cluster, _: NodeId, _: Start) -> io::Result<Vec<Service>> {
        Err(io::Error::other("the cluster already runs"))
    }

    fn health(&self, _: &Arc<Cluster>, _: NodeId) -> Pending<Result<Role, String>> {
        at_once(Err("Quorate does not know its protocol".to_owned()))
    }

    fn test_data(&self) -> Option<&'static dyn TestData> {
        Some(&Tcp)
    }

    fn client(&self, _: &Arc<Cluster>) -> AnyClient {
        AnyClient::new(NoClient)
    }
}

impl TestData for Tcp {
    /// Each node of the URL has its own.
    fn port(&self) -> u16 {
        0
    }

    fn home(&self) -> &'static str {
        "keys that start with `quorate-`"
    }

    /// Each run has new keys.
    fn exists(&self, _: &Arc<Cluster>, _: NodeId) -> Pending<Result<bool, String>> {
        at_once(Ok(false))
    }

    fn remove(&self, _: &Arc<Cluster>, _: NodeId) -> Pending<Result<(), String>> {
        at_once(Ok(()))
    }
}
