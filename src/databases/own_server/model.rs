//! A server with declared quorums as a [`Settings`] of settings, so that `explain`, `recommend` and the simulator treat it
//! like any other database.

use std::sync::Arc;

use quorate_harness::protocol::promise::Condition;
use quorate_harness::support::interned;

use crate::cluster::Replication;
use crate::cluster::own_server::{Chosen, OwnServer};
use crate::cluster::spec::ClusterSpec;
use crate::settings::behaviour::Behaviour;
use crate::settings::quorum_store::{self, QuorumStore, Repair};
use crate::settings::registry::described;
use crate::settings::table::Size;
use crate::settings::{
    Assumption, DatabaseConfig, DatabaseSetting, DatabaseSettings, Model, Settings, Value,
};

/// `None` if the server declares no quorums.
pub fn system_of(server: &Arc<OwnServer>) -> Option<&'static Settings> {
    let (quorums, mut all) = (server.quorums.as_ref()?, described());
    let of_file = || {
        all.iter()
            .copied()
            .filter(|it| it.behaviour.server.is_some_and(|own| own.path == server.path))
    };
    if let Some(known) = of_file().find(|it| it.behaviour.server == Some(server)) {
        return Some(known);
    }
    // No built-in system has a dot in its name.
    let path = if server.path.contains(['.', '/']) {
        server.path.clone()
    } else {
        format!("./{}", server.path)
    };
    let name = interned::text(&match of_file().count() {
        0 => path,
        earlier => format!("{path} ({})", earlier + 1),
    });
    let settings = server.settings.0.iter().map(|(name, values)| setting(name, values));
    let settings: &Vec<DatabaseSetting> = interned::value(name, settings.collect());
    let has_no_bearing = |name: &&str| !quorums.depend_on(name) && !server.syncs.depends_on(name);
    let fixed: Vec<&str> = settings.iter().map(|it| it.option).filter(has_no_bearing).collect();
    let behaviour = Behaviour {
        server: Some(interned::value(name, OwnServer::clone(server))),
        fixed: interned::value(name, fixed).as_slice(),
        ..BEHAVIOUR
    };
    let size = Size::ReplicationFactor;
    all.push(interned::value(
        name,
        Settings { name, title: name, size, settings, uses: &[], translate, behaviour },
    ));
    all.last().copied()
}

fn setting(name: &str, values: &[String]) -> DatabaseSetting {
    let words: Vec<&str> = values.iter().map(|value| interned::text(value)).collect();
    let words = interned::value(&format!("{words:?}"), words);
    let setting =
        DatabaseSetting::word(interned::text(name), "", "a setting of the server", words, |_| {
            Value::FIRST_WORD
        });
    let value = if setting.is_flag() { "on" } else { "" };
    DatabaseSetting { written: interned::text(&format!("{name}={value}")), ..setting }
}

/// The settings of a run on so many nodes; `None` if its server declares no quorums.
pub(super) fn config(spec: &ClusterSpec, nodes: u16) -> Option<DatabaseConfig> {
    let server = spec.server.as_ref()?;
    let settings = server
        .settings
        .current(&spec.settings)
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    Some(DatabaseConfig {
        system: system_of(server)?.name.to_owned(),
        replicas: Replication::new(server.replicas(&spec.settings).unwrap_or(nodes).into()).ok()?,
        settings: settings.collect(),
    })
}

const BEHAVIOUR: Behaviour = Behaviour {
    store: Some(store),
    source: "the table `server.quorums` of the workload",
    of_clients: &[],
    assumes: |choice, _| {
        let repaired = "a replaced, restored or emptied node serves no read until it is repaired";
        let is_in_memory = server_of(choice).is_in_memory;
        let kept = if is_in_memory {
            "no node restarts, since the data is only in memory"
        } else {
            repaired
        };
        let disks = Assumption::new(Assumption::DISKS, kept).or_else(Condition::WrittenValues);
        let described = Assumption::new(
            "description",
            "the server works as its file says; `quorate torture` tests that",
        );
        [described].into_iter().chain((choice.n() > 1 || is_in_memory).then_some(disks)).collect()
    },
    ..quorum_store::BEHAVIOUR
};

fn server_of(choice: &DatabaseSettings<'_>) -> &'static OwnServer {
    choice.system.behaviour.server.expect("such a system has its description")
}

fn chosen(choice: &DatabaseSettings<'_>) -> Chosen {
    choice.database_config().settings.into_iter().collect()
}

fn store(choice: &DatabaseSettings<'_>) -> QuorumStore {
    let server = server_of(choice);
    let quorums = server.quorums.as_ref().expect("only a server with quorums has a system");
    let chosen = &chosen(choice);
    QuorumStore {
        r: quorums.r.of(chosen).among(choice.n()),
        w: quorums.w.of(chosen).among(choice.n()),
        versions: quorums.versions.of(chosen),
        writes_back: quorums.write_back.of(chosen),
        is_sloppy: quorums.sloppy.of(chosen),
        repair: match (quorums.anti_entropy.of(chosen), server.can_repair()) {
            (true, _) => Repair::AntiEntropy,
            (false, true) => Repair::Manual,
            (false, false) => Repair::Never,
        },
        syncs: server.syncs.of(chosen),
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let n = choice.n();
    if let Some(declared) =
        server_of(choice).replicas(&chosen(choice)).filter(|declared| *declared != n)
    {
        return Err(format!(
            "`n` in [server.quorums] is {declared}, not {n}; expected no other replication factor"
        ));
    }
    quorum_store::translate(choice)
}

impl DatabaseSettings<'_> {
    /// R and W, if a workload file declares them.
    pub fn declared_quorums(&self) -> Option<(u16, u16)> {
        self.system.behaviour.server.map(|_| store(self)).map(|store| (store.r, store.w))
    }
}
