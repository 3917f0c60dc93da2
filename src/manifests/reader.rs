//! What the reader of a database provides. The table of all is in [`crate::readers`].

use quorate_databases::Database;
use quorate_databases::cluster::{Deployment, Unknown};

use crate::Cluster;
use crate::clients::Claim;
use crate::clients::applications::Application;
use crate::process::Process;
use crate::repository::Repository;
use crate::storage::Directory;
use crate::tree::Tree;

/// How a database is found in a repository.
pub(crate) struct Reader {
    pub database: &'static Database,
    /// Words in lower case. Each file that concerns the database has one, or its path does.
    pub words: &'static [&'static str],
    /// Where a process keeps its data and its log; `None` unless it is a server of this database.
    pub directories: fn(&Process) -> Option<Vec<Directory>>,
    pub clusters: fn(&Repository) -> Vec<Cluster>,
    /// The variables with which its images create a login: that of the password, that of the user, and the default user.
    pub logins: &'static [[&'static str; 3]],
    /// Whether a setting is one of its clients that matters.
    pub is_of_client: fn(&str, &Tree) -> bool,
    /// The ends of the names of its servers' settings that matter, as they stand in a file that cannot be parsed.
    pub decisive: &'static [&'static str],
    /// Returns the levels that these applications have, and gives a cluster their other settings.
    pub add_clients: fn(&mut Deployment, &[Application]) -> Result<Vec<Claim>, String>,
    /// The names of its drivers that lack all of `words`.
    pub driver_words: &'static [&'static str],
    /// What an answer takes for granted because a server has this property of the JVM, with this value; `None` if nothing.
    pub of_property: fn(&Tree, &str, &str) -> Option<Unknown>,
    /// Whether a line of a script or a source file shows a dataset or a transaction.
    pub is_in_code: fn(&str) -> bool,
    /// Tells a cluster what such a line leaves open.
    pub add_code: fn(&mut Deployment, &Tree),
}

impl Reader {
    pub(crate) fn name(&self) -> &'static str {
        self.database.settings[0].name
    }

    pub(crate) const BASE: Self = Self {
        database: &Database::BASE,
        words: &[],
        directories: |_| None,
        logins: &[],
        clusters: |_| Vec::new(),
        is_of_client: |_, _| false,
        decisive: &[],
        add_clients: |_, _| Ok(Vec::new()),
        driver_words: &[],
        of_property: |_, _, _| None,
        is_in_code: |_| false,
        add_code: |_, _| {},
    };
}
