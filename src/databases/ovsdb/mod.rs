//! OVSDB.

mod live;

use super::live::UnderLoad;
use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    servers: &[Server {
        under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
        ..Server::new(&live::Ovsdb)
    }],
    ..Database::BASE
};
