//! Writes a resolved workload as a file. Nothing is left out, so that it means the same in a version with other
//! defaults.

use std::fmt::{self, Display, Write};

use super::program::word;
use super::{Workload, data_centres, objects, setup, slug};
use crate::cluster::endpoint::TlsFiles;
use crate::databases::live::SystemWithModes;
use crate::model::generator::{Pace, Values};
use crate::model::nemesis::Part;
use crate::model::nemesis::{FaultSchedule, SettingUnit};
use crate::model::protocol::{Levels, Setting};
use crate::model::quorum::Zone;
use crate::support::escape::{toml_key, toml_lines, toml_string};
use crate::support::rng::Seed;
use crate::support::time::{Nanos, SECOND, exact_duration};
use crate::worlds::Bandwidth;
use crate::worlds::program::{Interface, Program};

impl Workload {
    /// The text of a workload file that resolves to this workload.
    ///
    /// # Panics
    /// Never: writing to memory succeeds.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        self.write(&mut text).expect("writing to memory");
        text
    }

    /// Like [`Self::to_toml`], with the seed that `quorate run` uses by default.
    pub(crate) fn to_toml_with_seed(&self, Seed(seed): Seed) -> String {
        let quote = if i64::try_from(seed).is_ok() { "" } else { "\"" };
        format!("seed = {quote}{seed}{quote}\n{}", self.to_toml())
    }

    fn write(&self, out: &mut String) -> fmt::Result {
        if slug(&self.name) != self.name {
            // No file has this name, so it would not be restored from the file name.
            writeln!(out, "name = {}", toml_string(&self.name))?;
        }
        writeln!(out, "about = {}", toml_string(&self.about))?;
        writeln!(out, "expect = \"{}\"", self.expect)?;
        if let Some(script) = &self.script {
            writeln!(out, "script = {}", toml_lines(script.text()))?;
        }
        if let Some(SystemWithModes { system, modes }) = &self.system {
            match &self.existing {
                None => writeln!(out, "\n[system]\nname = \"{}\"", setup::name(*system))?,
                Some(existing) => {
                    writeln!(out, "\n[system]\nurl = {}", toml_string(&existing.url))?;
                }
            }
            if let Some(TlsFiles { ca, identity }) =
                self.existing.as_ref().and_then(|one| one.tls.as_ref())
            {
                writeln!(out, "tls_ca = {}", toml_string(&ca.to_string_lossy()))?;
                if let Some((certificate, key)) = identity {
                    writeln!(out, "tls_cert = {}", toml_string(&certificate.to_string_lossy()))?;
                    writeln!(out, "tls_key = {}", toml_string(&key.to_string_lossy()))?;
                }
            }
            setup::write(system.setup(), self.existing.is_none(), out)?;
            for (name, command) in self.existing.iter().flat_map(|one| &one.commands) {
                writeln!(out, "{name} = {}", toml_string(command))?;
            }
            writeln!(out, "read = \"{}\"\nwrite = \"{}\"", modes.read, modes.write)?;
            if let Some(isolation) = modes.isolation {
                writeln!(out, "isolation = \"{}\"", isolation.name)?;
            }
            let statements = self.existing.iter().flat_map(|one| &one.statements.0);
            for (place, (name, statement)) in statements.enumerate() {
                let table = if place == 0 { "\n[sql]\n" } else { "" };
                writeln!(out, "{table}{name} = {}", toml_string(statement))?;
            }
        }
        if let Some(program) = &self.program {
            writeln!(out, "\n[{}]", program.interface.name())?;
            writeln!(out, "start = {}", toml_string(&program.start))?;
            if let Interface::Maelstrom(workload) = program.interface {
                writeln!(out, "workload = \"{}\"", workload.name())?;
            }
            for (name, command) in
                [("stop", &program.stop), ("kill", &program.kill), ("leader", &program.leader)]
            {
                if let Some(command) = command {
                    writeln!(out, "{name} = {}", toml_string(command))?;
                }
            }
            writeln!(out, "promise = \"{}\"", word(program.promised))?;
        }
        let is_embedded = !self.is_real();
        writeln!(out, "\n[cluster]")?;
        if is_embedded {
            writeln!(out, "protocol = \"{}\"", self.config.protocol.name())?;
        }
        self.write_nodes(out)?;
        if is_embedded {
            self.write_settings(out)?;
        }
        if self.script.is_some() {
            return Ok(());
        }
        self.write_clients(out)?;
        let has_delays = self.system.is_some_and(|real| real.system.setup().delays_links)
            || self.nemesis.iter().any(|fault| fault.kind.part == Part::LinkSpeed);
        if self.system.is_some() && !has_delays {
            writeln!(out, "\n[network]\nloss = {:?}", self.sim.network.loss)?;
        } else {
            self.write_network(out)?;
        }
        if is_embedded {
            writeln!(out, "\n[disk]\nsync = \"{}\"", self.sim.sync_latency)?;
            writeln!(out, "fsync = {}", self.live.fsync)?;
        }
        self.schedule.write(out)?;
        self.nemesis.iter().try_for_each(|fault| write_fault(out, fault))
    }

    /// Writes the quorums, and all other settings of the protocol.
    fn write_settings(&self, out: &mut String) -> fmt::Result {
        let config = &self.config;
        if let Some(Levels { read, write }) = config.levels {
            writeln!(out, "read_level = \"{}\"\nwrite_level = \"{}\"", read.name(), write.name())?;
        } else if let Some(system) = &config.system {
            let [reads, writes] = [&system.reads, &system.writes]
                .map(|rule| toml_string(&rule.show(&system.names).to_string()));
            writeln!(out, "read_quorums = {reads}\nwrite_quorums = {writes}")?;
        } else if config.protocol.has(Setting::R) {
            writeln!(out, "r = {}\nw = {}", config.r, config.w)?;
        }
        for setting in config.protocol.settings() {
            if let Some(value) = setting.show(config, &self.node_names) {
                writeln!(out, "{} = {value}", setting.name)?;
            }
        }
        Ok(())
    }

    fn write_nodes(&self, out: &mut String) -> fmt::Result {
        if self.existing.is_none() {
            writeln!(out, "nodes = {}", texts(&self.node_names))?;
        }
        if !self.config.data_centres.is_empty() && self.system.is_none() {
            let centre = |Zone { name, nodes }: &Zone| {
                let nodes = texts(nodes.iter().map(|node| &self.node_names[node]));
                format!("{} = {nodes}", toml_key(name))
            };
            let centres: Vec<String> = self.config.data_centres.iter().map(centre).collect();
            writeln!(out, "data_centres = {{ {} }}", centres.join(", "))?;
        }
        if self.script.is_some() {
            return Ok(());
        }
        writeln!(out, "start_timeout = {}", time(self.live.start_timeout))
    }

    fn write_network(&self, out: &mut String) -> fmt::Result {
        let network = &self.sim.network;
        writeln!(out, "\n[network]\nlatency = \"{}\"", network.latency)?;
        writeln!(out, "loss = {:?}\nduplication = {:?}", network.loss, network.duplication)?;
        writeln!(out, "reordering = {}\ncut = \"{}\"", network.reordering, self.live.cut.name())?;
        if let Some(Bandwidth(bytes)) = network.bandwidth {
            writeln!(out, "bandwidth = {bytes}")?;
        }
        if self.live.tls {
            writeln!(out, "tls = true")?;
        }
        let (between, links) = data_centres::unlink(&self.config, &network.links);
        if let Some(latency) = between {
            writeln!(out, "data_centre_latency = \"{latency}\"")?;
        }
        for (from, to, latency) in &links {
            let name = |node: &u16| toml_string(&self.node_names[usize::from(*node)]);
            writeln!(out, "\n[[network.links]]")?;
            writeln!(out, "from = {}\nto = {}", name(from), name(to))?;
            writeln!(out, "latency = \"{latency}\"")?;
        }
        Ok(())
    }

    fn write_clients(&self, out: &mut String) -> fmt::Result {
        let clients = &self.clients;
        let registers = &clients.registers;
        writeln!(out, "\n[clients]\nobject = \"{}\"", registers.object.name())?;
        writeln!(out, "count = {}", clients.count)?;
        let is_only = |program: &Program| match program.interface {
            Interface::Maelstrom(workload) => workload.has_one_object(),
            Interface::Http => false,
        };
        if !self.program.as_ref().is_some_and(is_only) {
            writeln!(out, "keys = {}", registers.keys)?;
        }
        if let Some(most) = registers.ops_per_key {
            writeln!(out, "ops_per_key = {most}")?;
        }
        let weights: Vec<String> = objects::weights(registers.object, registers.mix)
            .map(|(name, weight)| format!("{name} = {weight}"))
            .collect();
        writeln!(out, "mix = {{ {} }}", weights.join(", "))?;
        let has = |field| registers.object.kind().fields.contains(&field);
        if has("writers") {
            writeln!(out, "writers = \"{}\"", registers.writers.name())?;
        }
        if has("fencing") {
            writeln!(out, "fencing = {}", clients.fencing)?;
        }
        match registers.values {
            Values::Unique if has("values") => writeln!(out, "values = \"unique\"")?,
            Values::Unique => {}
            Values::Domain(size) | Values::Increments(size) => {
                writeln!(out, "values = {size}")?;
            }
        }
        writeln!(out, "ops = {}", clients.ops)?;
        writeln!(out, "time_limit = {}", time(clients.time_limit))?;
        if let Some(pace) = clients.pace {
            let (name, interval) = match pace {
                Pace::Poisson(interval) => ("poisson", interval),
                Pace::Fixed(interval) => ("fixed", interval),
            };
            let rate = SECOND as f64 / interval as f64;
            writeln!(out, "rate = {rate:?}\npace = \"{name}\"")?;
        }
        writeln!(out, "timeout = {}", time(self.sim.timeout))?;
        writeln!(out, "latency = \"{}\"", self.sim.client_latency)?;
        writeln!(out, "final_reads = {}", clients.final_reads)?;
        writeln!(out, "restart_timeout = {}", time(clients.restart_timeout))?;
        writeln!(out, "settle = {}", time(clients.settle))?;
        if !clients.recovery_without.is_empty() {
            let names =
                clients.recovery_without.iter().map(|node| &self.node_names[usize::from(*node)]);
            writeln!(out, "recovery_without = {}", texts(names))?;
        }
        match clients.recovery {
            None => Ok(()),
            Some(recovery) => writeln!(out, "recovery = {}", time(recovery)),
        }
    }
}

fn write_fault(out: &mut String, fault: &FaultSchedule) -> fmt::Result {
    let FaultSchedule { kind, targets, value, interval, duration, at_message } = fault;
    writeln!(out, "\n[[nemesis]]\nfault = \"{}\"", kind.name)?;
    let targets = texts(targets.iter().map(|targets| targets.name()));
    writeln!(out, "{} = {targets}", kind.field)?;
    if let Some(setting) = kind.setting {
        let value = match setting.unit {
            SettingUnit::Flag => (*value != 0).to_string(),
            SettingUnit::Factor => value.to_string(),
            SettingUnit::Time => time(*value),
        };
        writeln!(out, "{} = {value}", setting.name)?;
    }
    writeln!(out, "interval = {}\nduration = {}", time(*interval), time(*duration))?;
    if *at_message { writeln!(out, "at_message = true") } else { Ok(()) }
}

fn texts(items: impl IntoIterator<Item = impl Display>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| toml_string(&item.to_string())).collect();
    format!("[{}]", items.join(", "))
}

fn time(nanos: Nanos) -> String {
    format!("\"{}\"", exact_duration(nanos))
}
