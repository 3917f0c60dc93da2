//! A server with declared quorums as a [`System`] of settings, so that `explain`, `recommend` and the simulator treat it
//! like any other database.
//!
//! A released `DatabaseConfig` only has room for the name of its system. So each description is kept until the program
//! ends, under the path of its file.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::cluster::Replication;
use crate::cluster::own_server::{Chosen, OwnServer, Quorums, Versions};
use crate::cluster::spec::ClusterSpec;
use crate::compat::interned;
use crate::databases::settings::behaviour::{Behaviour, Growth, spread};
use crate::databases::settings::table::Size;
use crate::databases::settings::{
    Assumption, DatabaseConfig, DatabaseSetting, DatabaseSettings, Model, System, Value,
};
use crate::model::protocol::Protocol;
use crate::model::protocol::promise::{Condition, Promise};
use crate::model::quorum::Formula;
use crate::model::topology::{Replicas, Rules, Spread};

/// The nodes that stand in for replicas in the model of a sloppy quorum.
const FALLBACKS: u16 = 2;

fn described() -> MutexGuard<'static, Vec<&'static System>> {
    static ALL: Mutex<Vec<&System>> = Mutex::new(Vec::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The system that [`system_of`] has given this name.
pub(crate) fn named(name: &str) -> Option<&'static System> {
    described().iter().copied().find(|system| system.name == name)
}

/// `None` if the server declares no quorums.
pub(crate) fn system_of(server: &Arc<OwnServer>) -> Option<&'static System> {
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
        System { name, title: name, size, settings, translate, behaviour },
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
    rule,
    reword,
    source: "the table `server.quorums` of the workload",
    places: |_, _| spread(Spread::Anywhere),
    growth: Growth::Repaired("repair every key"),
    of_clients: &[],
    assumes: |choice, _| {
        let repaired = "a replaced, restored or emptied node serves no read until it is repaired";
        let is_in_memory = Declared::of(choice).server.is_in_memory;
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
    ..Behaviour::BASE
};

/// A server with a value for each setting.
struct Declared {
    server: &'static OwnServer,
    quorums: &'static Quorums,
    chosen: Chosen,
    r: u16,
    w: u16,
}

impl Declared {
    fn of(choice: &DatabaseSettings<'_>) -> Self {
        let server = choice.system.behaviour.server.expect("such a system has its description");
        let quorums = server.quorums.as_ref().expect("only a server with quorums has a system");
        let chosen: Chosen = choice.database_config().settings.into_iter().collect();
        let [r, w] = [&quorums.r, &quorums.w].map(|size| size.of(&chosen).among(choice.n()));
        Self { server, quorums, chosen, r, w }
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let (Declared { server, quorums, chosen, r, w }, n) = (Declared::of(choice), choice.n());
    if let Some(declared) = server.replicas(&chosen).filter(|declared| *declared != n) {
        return Err(format!(
            "`n` in [server.quorums] is {declared}, not {n}; expected no other replication factor"
        ));
    }
    if r.max(w) > n {
        return Err(format!(
            "R = {r} and W = {w}, but N = {n}; expected quorums of at most N, or more replicas"
        ));
    }
    let writes_back = quorums.write_back.of(&chosen);
    let model = match quorums.versions.of(&chosen) {
        _ if quorums.sloppy.of(&chosen) => {
            Model::new(Protocol::Sloppy, n + FALLBACKS).set("replicas", n)
        }
        Versions::Unstated | Versions::Timestamps => {
            Model::new(Protocol::Lww, n).flag("write_back", writes_back)
        }
        Versions::Counters => Model::new(Protocol::Abd, n).flag("write_back", writes_back),
        Versions::VectorClocks => Model::new(Protocol::Siblings, n),
    };
    let converges = quorums.anti_entropy.of(&chosen) || server.can_repair();
    Ok(model
        .set("r", r)
        .set("w", w)
        .flag("anti_entropy", converges)
        .synced(server.syncs.of(&chosen)))
}

fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let Declared { quorums, chosen, r, w, .. } = Declared::of(choice);
    let is_sloppy = quorums.sloppy.of(&chosen);
    let serving = |count: u16| {
        if is_sloppy {
            Formula::at_least(count.into(), replicas.topology.members(""))
        } else {
            Formula::at_least(count.into(), replicas.data())
        }
    };
    let reads_first = quorums.versions.of(&chosen) != Versions::Timestamps;
    Rules {
        reads: serving(if quorums.write_back.of(&chosen) { r.max(w) } else { r }),
        writes: serving(if reads_first { r.max(w) } else { w }),
        // The hints may all be on the disk of the coordinator.
        holders: Formula::at_least(if is_sloppy { 1 } else { w.into() }, replicas.data()),
    }
}

/// The remedies of the protocols name settings that the server does not have.
fn reword(choice: &DatabaseSettings<'_>, mut promise: Promise) -> Promise {
    let Declared { server, quorums, chosen, .. } = Declared::of(choice);
    if promise.condition == Condition::Regular && quorums.versions.of(&chosen) == Versions::Unstated
    {
        promise.condition = Condition::WeaklyRegular;
    }
    if promise.because.starts_with("PR + PW") {
        promise.because = "quorums are sloppy".into();
        promise.reason = "An operation can succeed without its replicas, so a read need not ask any that has the last write.".into();
    } else if promise.condition == Condition::Eventual
        && promise.rule.is_some()
        && server.can_repair()
        && !quorums.anti_entropy.of(&chosen)
    {
        promise.reason = "A read may only ask replicas that lack the last write. These are only sure to get it from the next repair.".into();
    }
    Promise { remedy: String::new(), ..promise }
}

impl DatabaseSettings<'_> {
    /// R and W, if a workload file declares them.
    #[doc(hidden)]
    pub fn declared_quorums(&self) -> Option<(u16, u16)> {
        self.system.behaviour.server.map(|_| Declared::of(self)).map(|it| (it.r, it.w))
    }
}
