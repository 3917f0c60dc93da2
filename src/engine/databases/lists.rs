//! The lists of systems that the library offers. They are slices, so they are filled from the rows at compile time.

use super::{DATABASES, live, settings};

/// All systems that Quorate can start.
pub const SERVER_SYSTEMS: &[&live::System] = SERVERS.0.split_at(SERVERS.1).0;

/// All systems whose settings can be translated.
pub static MODELLED_SYSTEMS: &[&settings::System] = MODELLED.0.split_at(MODELLED.1).0;

/// The length of the arrays. A database that does not fit is an error at compile time.
const CAPACITY: usize = 4 * DATABASES.len();

/// An array, and how much of it is filled.
const SERVERS: (&[&live::System], usize) = {
    const FILLED: ([&live::System; CAPACITY], usize) = {
        let (mut all, mut count) = ([FIRST_SERVER; CAPACITY], 0);
        let mut databases = DATABASES;
        while let [database, later @ ..] = databases {
            let mut servers = database.servers;
            while let [server, later @ ..] = servers {
                if server.lifecycle.is_some() {
                    all[count] = server;
                    count += 1;
                }
                servers = later;
            }
            databases = later;
        }
        (all, count)
    };
    (&FILLED.0, FILLED.1)
};

const MODELLED: (&[&settings::System], usize) = {
    const FILLED: ([&settings::System; CAPACITY], usize) = {
        let (mut all, mut count) = ([FIRST_MODELLED; CAPACITY], 0);
        let mut databases = DATABASES;
        while let [database, later @ ..] = databases {
            let mut systems = database.settings;
            while let [system, later @ ..] = systems {
                system.assert_uses();
                all[count] = *system;
                count += 1;
                systems = later;
            }
            databases = later;
        }
        (all, count)
    };
    (&FILLED.0, FILLED.1)
};

// An array needs a value for the places that stay unused.
const FIRST_SERVER: &live::System = &super::etcd::DATABASE.servers[0];
const FIRST_MODELLED: &settings::System = super::etcd::DATABASE.settings[0];
