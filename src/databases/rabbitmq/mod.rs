//! RabbitMQ.

mod live;
mod settings;

use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::RABBITMQ],
    servers: &[Server {
        // The queue of a test is on one node or on all, depending on the mode, so the nodes are not its replicas.
        started_with: |_, _, _| None,
        ..Server::new(&live::RabbitMq)
    }],
    ..Database::BASE
};
