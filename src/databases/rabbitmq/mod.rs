//! RabbitMQ.

mod live;
mod settings;

use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::RABBITMQ],
    servers: &[Server::new(&live::RabbitMq)],
    ..Database::BASE
};
