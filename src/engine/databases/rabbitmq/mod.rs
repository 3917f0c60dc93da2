//! RabbitMQ.

mod live;
mod settings;

use super::{Database, System};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::RABBITMQ],
    servers: &[System {
        lifecycle: Some(&live::RabbitMq),
        admission: Some(&live::RabbitMq),
        // The queue of a test is on one node or on all, depending on the mode, so the nodes are not its replicas.
        started_with: |_, _, _| None,
        ..System::new(&live::RabbitMq)
    }],
    ..Database::BASE
};
