//! HBase.

mod live;
mod settings;

use super::settings::Assumption;
use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HBASE],
    servers: &[Server { relies_on: &[("put", FENCING)], ..Server::new(&live::HBase) }],
    ..Database::BASE
};

const FENCING: Assumption =
    Assumption::new("fencing", "a server that was replaced stops answering at once, as documented");
