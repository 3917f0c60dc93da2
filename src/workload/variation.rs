//! The changes that campaigns make to a run of a real system, and the rules that tie its parts together. Workload files
//! are checked by the same rules.

use std::collections::BTreeSet;

use quorate_databases::driver::IsolationMode;
use quorate_harness::generator::{RegisterSettings, Values, Writers};
use quorate_harness::nemesis::{FaultKind, FaultSchedule, Targets};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::{Configuration, Object};

use super::{Aspect, Workload, cluster_fields, durability, objects, resolve};
use crate::Target;

/// Why the parts of a run do not fit together.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Conflict(String);

impl Workload {
    /// Lets a campaign vary these aspects, if it can do so for this system.
    pub fn vary(&mut self, mut varied: BTreeSet<Aspect>) {
        // Other objects, compare-and-sets and batches cannot have deletes.
        varied.retain(|aspect| {
            !self.has_deletes() || ![Aspect::Object, Aspect::Values].contains(aspect)
        });
        if self.runbook().is_none()
            && matches!(&self.target, Target::Installed(real) if real.system.internals.campaign.is_some())
        {
            self.varied = varied;
        }
    }

    /// Whether the runs of a campaign draw their modes. Only then does the campaign choose the [durable
    /// setting](Self::durable_setting). Otherwise, the user's cluster is under test.
    pub fn draws_modes(&self) -> bool {
        self.own_server().is_none() && Aspect::MODES.iter().any(|mode| self.varied.contains(mode))
    }

    /// The setting with which its servers keep more writes than by the vendor's default, unless the workload has that one.
    pub fn durable_setting(&self) -> Option<(&'static str, String)> {
        let real = self.real().filter(|real| real.spec.server.is_none())?;
        let (name, value) = real.system.lifecycle?.durable_setting(
            real.modes,
            real.spec(),
            self.config.n.into(),
        )?;
        (!real.spec.settings.contains_key(name)).then_some((name, value))
    }

    /// Gives its servers that setting.
    pub fn use_durable_setting(&mut self) {
        if let Some((name, value)) = self.durable_setting()
            && let Some(real) = self.target.real_mut()
        {
            real.spec_mut().settings.insert(name.to_owned(), value);
        }
    }

    /// A run for each pair of modes that a campaign can draw.
    pub fn with_each_mode(&self) -> Vec<Self> {
        let Some(real) = self.real() else { return Vec::new() };
        let facts = real.system.facts();
        let mut runs = Vec::new();
        for read in facts.reads.iter().map(|mode| mode.name) {
            for write in facts.writes.iter().map(|mode| mode.name) {
                let may_read = read == real.modes.read || self.varied.contains(&Aspect::Read);
                let may_write = write == real.modes.write || self.varied.contains(&Aspect::Write);
                let mut run = Self { varied: BTreeSet::new(), ..self.clone() };
                if let Some(real) = run.target.real_mut() {
                    real.modes.read = read;
                    real.modes.write = write;
                }
                if may_read && may_write && run.check().is_ok() {
                    runs.push(run);
                }
            }
        }
        runs
    }

    /// Gives a cluster that Quorate starts the nodes `n1`, `n2` and so on.
    pub fn resize(&mut self, count: u16) -> Result<(), Conflict> {
        let majority = count / 2 + 1;
        self.node_names = resolve::numbered(count.into());
        self.config = Configuration::new(self.config.protocol, count, majority, majority);
        self.sim.network.links.retain(|(from, to, _)| *from < count && *to < count);
        if let Target::Installed(real) = &mut self.target {
            cluster_fields::place_nodes(real, &self.node_names).map_err(Conflict)?;
            cluster_fields::add_regions(&real.spec, &mut self.config);
        }
        Ok(())
    }

    /// Lets clients use another object, with the defaults for that object.
    pub fn set_object(&mut self, object: Object) {
        self.clients.registers = RegisterSettings {
            object,
            mix: objects::default_mix(object),
            keys: self.clients.registers.keys,
            ops_per_key: object.kind().ops_per_key,
            values: Values::Unique,
            writers: Writers::All,
        };
        self.clients.fencing = true;
        if let Some(real) = self.target.real_mut() {
            let default = real.system.db.isolations().first();
            real.modes.isolation = if object.has_transactions() { default } else { None };
        }
        self.choose_isolation();
    }

    /// The built-in client of a server asks for the level that the file names, or else for the weakest one that keeps the promise.
    fn choose_isolation(&mut self) {
        let (object, stated) = (self.clients.registers.object, self.stated_promise());
        let Some(named) = self.own_server().map(|server| server.isolation) else { return };
        let Some(real) = self.target.real_mut() else { return };
        let levels = if object.has_transactions() { real.system.db.isolations() } else { &[] };
        let needed = stated.and_then(|stated| {
            if matches!(stated, Condition::Isolated(_)) {
                Some(stated)
            } else {
                object.kind().relies_on
            }
        });
        let suits = |mode: &&IsolationMode| match named {
            Some(name) => mode.name == name,
            None => needed.is_none_or(|needed| Condition::Isolated(mode.level).implies(needed)),
        };
        real.modes.isolation = levels.iter().find(suits).or(levels.last());
    }

    /// Configures the servers and the clients. Call it after a change of the faults or the operations.
    pub fn prepare_for_faults(&mut self) {
        let changes_members = self.has_fault(&FaultKind::REMOVE_MEMBER);
        let (has_operator, has_deletes) = (self.has_store_events(), self.has_deletes());
        if let Target::Installed(real) = &mut self.target {
            let spec = real.spec_mut();
            (spec.changes_members, spec.has_operator) = (changes_members, has_operator);
        }
        if let Some(real) =
            self.target.real_mut().filter(|real| real.spec.clients.has_deletes != has_deletes)
        {
            real.spec_mut().clients.has_deletes = has_deletes;
        }
        self.choose_isolation();
        let is_own = self.sends_calls() && !self.builds_locks();
        let object = is_own.then_some(self.clients.registers.object);
        let object = object.unwrap_or_default();
        if let Some(real) = self.target.real_mut().filter(|real| real.spec.clients.object != object)
        {
            real.spec_mut().clients.object = object;
        }
    }

    /// Checks that the cluster, the load and the faults still fit together after a change.
    pub fn check(&self) -> Result<(), Conflict> {
        let Some(real) = self.real() else { return Ok(()) };
        real.check(self.node_names.len()).map_err(Conflict)?;
        let clients = &real.spec.clients;
        if (clients.value_size > 0 || clients.extra_keys > 0) && !self.has_plain_writes() {
            return Err(Conflict("only plain writes have a size".to_owned()));
        }
        if !self.has_offered_object() {
            return Err(Conflict(format!(
                "these clients offer no {}",
                self.clients.registers.object.name()
            )));
        }
        let of_faults = self.nemesis.iter().find_map(|fault| self.conflict_of(fault));
        of_faults.or_else(|| durability::why_untestable(self).map(Conflict)).map_or(Ok(()), Err)
    }

    /// Whether values can be padded. A compare-and-set compares with the bare number.
    pub(super) fn has_plain_writes(&self) -> bool {
        let registers = &self.clients.registers;
        matches!(registers.object, Object::Register | Object::Log) && registers.mix.cas == 0
    }

    /// Why this cluster cannot have a fault that its system supports.
    pub(super) fn conflict_of(&self, fault: &FaultSchedule) -> Option<Conflict> {
        let real = self.real()?;
        let (spec, n, is_existing) = (real.spec(), self.config.n, self.target.is_existing());
        let kind = fault.kind;
        let replaces_node = [&FaultKind::WIPE, &FaultKind::REMOVE_MEMBER].contains(&kind);
        let needs_three = kind.damages_files
            || [&FaultKind::REMOVE_MEMBER, &FaultKind::ISOLATE_UNTIL_SNAPSHOT].contains(&kind);
        let streams = [&FaultKind::REPLACE, &FaultKind::REMOVE_MEMBER].contains(&kind);
        let disturbs = |other: &FaultSchedule| {
            other != fault && ![&FaultKind::REPAIR, &FaultKind::COMPACT].contains(&other.kind)
        };
        let has_cue = fault.directions.cue.is_some();
        let problem = if (fault.directions.trigger.is_some() || has_cue) && is_existing {
            "can only wait for a file or a line on nodes that Quorate starts"
        } else if has_cue && fault.targets != [Targets::One] {
            "hits the one node that shows its line or file; expected [\"one\"] as its targets or shapes"
        } else if fault.directions.is_quiet && is_existing {
            "can only be `quiet` on nodes that Quorate starts"
        } else if fault.directions.wait_for.is_some() && is_existing {
            "can only have `wait_for` on nodes that Quorate starts"
        } else if !is_existing && fault.directions.prefer.iter().any(|node| *node >= n) {
            "prefers a node that the cluster lacks; expected numbers from 1 to the number of nodes"
        } else if real.system.upkeep.is_some() && streams && self.nemesis.iter().any(disturbs) {
            "needs all other nodes while it copies data; expected a runbook, which puts faults in order"
        } else if needs_three && n < 3 {
            "must leave a majority alone; expected at least 3 nodes"
        } else if *kind == FaultKind::TRANSFER_LEADERSHIP && n < 2 {
            "needs a follower; expected at least 2 nodes"
        } else if kind.damages_files
            && fault.directions.files.is_none()
            && real.checksummed_files().is_empty()
        {
            match spec.server {
                Some(_) => {
                    "needs files with checksums; expected patterns in [server], such as files = [\"*.log\"]"
                }
                None => {
                    "needs files with checksums, and Quorate knows none of this system; expected a pattern such as files = \"*.log\""
                }
            }
        } else if *kind == FaultKind::UPGRADE && spec.programs.upgrade_to.is_none() {
            match spec.server {
                Some(_) => {
                    "needs the command that starts the new version; expected `upgrade` in [server]"
                }
                None => "needs a version; expected --upgrade-to, or `upgrade_to` in [system]",
            }
        } else if replaces_node && spec.programs.upgrade_to.is_some() {
            "may bring back a node with a version that the upgraded cluster refuses; expected no upgrade in the same run"
        } else {
            return None;
        };
        Some(Conflict(format!("\"{}\" {problem}", kind.name)))
    }
}
