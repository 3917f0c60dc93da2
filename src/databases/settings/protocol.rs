//! The table `cluster` of a workload as a [`Settings`] without settings, so that requirements and reports apply to any protocol.

use quorate_harness::promise::{Survived, copies, survived};
use quorate_harness::protocol::Configuration;
use quorate_harness::quorum::{Formula, Rule};
use quorate_harness::support::interned;

use super::behaviour::Behaviour;
use super::table::Size;
use super::{DatabaseSettings, Model, Settings, registry};
use crate::topology::{Replicas, Rules};

pub fn system_of(config: &Configuration, title: &str) -> &'static Settings {
    let mut all = registry::described();
    if let Some(known) = all.iter().find(|system| system.behaviour.protocol == Some(config)) {
        return known;
    }
    let name = interned::text(&match all.len() {
        0 => format!("protocol {}", config.protocol.name()),
        earlier => format!("protocol {} ({})", config.protocol.name(), earlier + 1),
    });
    let behaviour = Behaviour {
        rule,
        source: "the table `cluster` of the workload",
        protocol: Some(interned::value(name, config.clone())),
        ..Behaviour::BASE
    };
    let title = interned::text(title);
    let system = interned::value(
        name,
        Settings { name, title, size: Size::Nodes, settings: &[], uses: &[], translate, behaviour },
    );
    all.push(system);
    system
}

fn config_of(choice: &DatabaseSettings<'_>) -> &'static Configuration {
    choice.system.behaviour.protocol.expect("such a system has its configuration")
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let config = config_of(choice);
    if choice.n() != config.n {
        return Err(format!("the workload has {} nodes; expected another number in --n", config.n));
    }
    Ok(Model::new(config.protocol, config.n))
}

fn formula(rule: &Rule) -> Formula {
    match rule {
        Rule::Threshold { needed, among } => Formula::at_least(*needed as usize, among.iter()),
        Rule::Choose { needed, parts } => {
            Formula::at_least(*needed as usize, parts.iter().map(formula))
        }
        Rule::Weighted { needed, parts } => {
            Formula::weighted(*needed, parts.iter().map(|(part, weight)| (*weight, formula(part))))
        }
    }
}

fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let config = config_of(choice);
    let home = config.data_centres.iter().position(|zone| zone.name == replicas.client);
    let local = home.and_then(|place| config.quorums_in(place));
    if let Some(system) = local.as_ref().or(config.system.as_deref()) {
        let [reads, writes] = [&system.reads, &system.writes].map(formula);
        let both = reads.clone().and(writes.clone());
        return Rules {
            reads: if config.reads_always_write() { both.clone() } else { reads },
            writes: if config.writes_read_first() { both } else { writes.clone() },
            holders: writes,
        };
    }
    let any = |count: u16| Formula::at_least(count.into(), replicas.data());
    let Survived { reads, writes } = survived(config).unwrap_or(Survived { reads: 0, writes: 0 });
    Rules {
        reads: any(config.n - reads),
        writes: any(config.n - writes),
        holders: any(copies(config).unwrap_or(1)),
    }
}
