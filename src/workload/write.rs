//! Writes a resolved workload as a file. Nothing is left out, so that it means the same in a version with other
//! defaults.
//!
//! A campaign stores a digest of this text. If the text of a workload changes, a stored campaign can only be continued
//! or merged as long as its own copy of the workload is intact. So keep the order and the spelling of the fields.

use std::collections::BTreeMap;

use quorate_databases::cluster::endpoint::TlsFiles;
use quorate_databases::driver::RealCluster;
use quorate_harness::generator::{Pace, Values};
use quorate_harness::nemesis::{FaultSchedule, Part, SettingUnit};
use quorate_harness::program::{Interface, Program};
use quorate_harness::protocol::{Levels, NodeId, Setting};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{SECOND, exact_duration};
use quorate_harness::support::toml_text::{InlineTable, Lines, QuotedKey, TomlText as _};
use quorate_harness::world::Bandwidth;

use super::program::word;
use super::{Workload, client_program, cluster_fields, data_centres, objects, own_server};

impl Workload {
    /// The text of a workload file that resolves to this workload.
    ///
    /// # Panics
    /// Never: writing to memory succeeds.
    pub fn to_toml(&self) -> String {
        let mut out = String::new();
        if file_name(&self.name) != self.name {
            // No file has this name, so it would not be restored from the file name.
            out.field("name", &self.name);
        }
        out.field("about", &self.about);
        out.field("expect", self.expect.to_string());
        out.optional_field("other_faults", (!self.allows_other_faults).then_some(false));
        out.optional_field("script", self.script.as_ref().map(|script| Lines(script.text())));
        let runbook = self.runbook().map(quorate_harness::runbook::Runbook::in_own_words);
        out.optional_field("runbook", runbook.as_deref().map(Lines));
        if let Some(system) = self.real() {
            self.write_system(system, &mut out);
        }
        if let Some(program) = self.program() {
            write_program(program, &mut out);
        }
        self.write_cluster(&mut out);
        // A script decides everything else.
        if self.script.is_some() {
            return out;
        }
        if let Some(limit) = self.max_downtime {
            out.table("require");
            out.field("max_downtime", exact_duration(limit));
        }
        self.write_clients(&mut out);
        self.write_network(&mut out);
        if !self.is_real() {
            out.table("disk");
            out.field("sync", self.sim.sync_latency.to_string());
            out.field("fsync", self.live.fsync);
        }
        self.schedule.write(&mut out);
        for fault in &self.nemesis {
            write_fault(fault, &mut out);
        }
        out
    }

    /// Like [`Self::to_toml`], with the seed that `quorate run` uses by default.
    pub fn to_toml_with_seed(&self, Seed(seed): Seed) -> String {
        let mut out = String::new();
        // The integers of TOML are signed.
        match i64::try_from(seed) {
            Ok(seed) => out.field("seed", seed),
            Err(_) => out.field("seed", seed.to_string()),
        }
        out + &self.to_toml()
    }

    fn write_system(&self, real: &RealCluster, out: &mut String) {
        let (spec, modes) = (real.spec(), real.modes);
        if let Some(server) = &spec.server {
            own_server::write(server, real, out);
            self.write_varied(out);
            return write_statements(&spec.clients.statements, out);
        }
        let (existing, located) = (self.existing(), spec.site.located.as_ref());
        out.table("system");
        match existing {
            None => out.field("name", cluster_fields::name(real)),
            Some(existing) => out.field(
                "url",
                located
                    .map_or_else(|| existing.url.clone(), |it| existing.url_with_ports(&it.ports)),
            ),
        }
        if let Some(TlsFiles { ca, identity }) = existing.and_then(|one| one.tls.as_ref()) {
            out.field("tls_ca", ca.to_string_lossy());
            if let Some((certificate, key)) = identity {
                out.field("tls_cert", certificate.to_string_lossy());
                out.field("tls_key", key.to_string_lossy());
            }
        }
        cluster_fields::write(real, existing.is_none(), out);
        self.write_varied(out);
        super::running::write(spec, out);
        out.optional_field("overlap", self.overlap);
        for (name, command) in existing.iter().flat_map(|one| &one.commands) {
            if located.is_none_or(|it| it.commands.get(name) != Some(command)) {
                out.field(name, command);
            }
        }
        client_program::write(spec, out);
        out.field("read", modes.read);
        out.field("write", modes.write);
        out.optional_field("isolation", modes.isolation.map(|isolation| isolation.name));
        if let Some(existing) = existing {
            write_statements(&existing.statements.0, out);
        }
    }

    fn write_varied(&self, out: &mut String) {
        if !self.varied.is_empty() {
            out.field("vary", self.varied.iter().map(|aspect| aspect.name()).collect::<Vec<_>>());
        }
    }

    fn write_cluster(&self, out: &mut String) {
        let is_embedded = !self.is_real();
        out.table("cluster");
        if is_embedded {
            out.field("protocol", self.config.protocol.name());
        }
        if self.existing().is_none() {
            out.field("nodes", &self.node_names);
        }
        if !self.config.data_centres.is_empty() && self.real().is_none() {
            let centres = self.config.data_centres.iter().map(|zone| {
                let nodes: Vec<_> = zone.nodes.iter().map(|node| &self.node_names[node]).collect();
                (QuotedKey(&zone.name), nodes)
            });
            out.field("data_centres", InlineTable(centres.collect()));
        }
        if self.script.is_none() {
            out.field("start_timeout", exact_duration(self.live.start_timeout));
        }
        if is_embedded {
            self.write_settings(out);
        }
    }

    /// Writes the quorums, and all other settings of the protocol.
    fn write_settings(&self, out: &mut String) {
        let config = &self.config;
        if let Some(Levels { read, write }) = config.levels {
            out.field("read_level", read.name());
            out.field("write_level", write.name());
        } else if let Some(system) = &config.system {
            out.field("read_quorums", system.reads.show(&system.names).to_string());
            out.field("write_quorums", system.writes.show(&system.names).to_string());
        } else if config.protocol.has(Setting::R) {
            out.field("r", config.r);
            out.field("w", config.w);
        }
        for setting in config.protocol.settings() {
            if let Some(value) = setting.show(config, &self.node_names) {
                out.formatted_field(setting.name, &value);
            }
        }
    }

    fn write_clients(&self, out: &mut String) {
        let clients = &self.clients;
        out.table("clients");
        out.field("object", clients.registers.object.name());
        out.field("count", clients.count);
        self.write_operations(out);
        out.field("ops", clients.ops);
        out.field("time_limit", exact_duration(clients.time_limit));
        if let Some(pace) = clients.pace {
            let (name, interval) = match pace {
                Pace::Poisson(interval) => ("poisson", interval),
                Pace::Fixed(interval) => ("fixed", interval),
            };
            out.field("rate", SECOND as f64 / interval as f64);
            out.field("pace", name);
        }
        out.field("timeout", exact_duration(self.sim.timeout));
        out.field("latency", self.sim.client_latency.to_string());
        out.field("final_reads", clients.final_reads);
        out.optional_field("experiments", self.clients.experiments.map(super::Experiments::name));
        out.optional_field("final_repair", self.clients.final_repair.then_some(true));
        out.optional_field("audit", self.clients.audit.map(super::Audit::name));
        out.field("restart_timeout", exact_duration(clients.restart_timeout));
        out.field("settle", exact_duration(clients.settle));
        if !clients.recovery_without.is_empty() {
            let names = clients.recovery_without.iter().map(|node| self.name_of_node(*node));
            out.field("recovery_without", names.collect::<Vec<_>>());
        }
        out.optional_field("recovery", clients.recovery.map(exact_duration));
    }

    /// Writes the fields of `[clients]` that choose keys, functions and values.
    fn write_operations(&self, out: &mut String) {
        let registers = &self.clients.registers;
        let has_one_object = |program: &Program| match program.interface {
            Interface::Maelstrom(workload) => workload.has_one_object(),
            Interface::Http => false,
        };
        if !self.program().is_some_and(has_one_object) {
            out.field("keys", registers.keys);
        }
        out.optional_field("ops_per_key", registers.ops_per_key);
        let deletes = Some(("delete", self.delete_weight())).filter(|(_, weight)| *weight > 0);
        out.field(
            "mix",
            InlineTable(objects::weights(registers.object, registers.mix).chain(deletes).collect()),
        );
        let has = |field| registers.object.kind().fields.contains(&field);
        if has("writers") {
            out.field("writers", registers.writers.name());
        }
        if has("fencing") {
            out.field("fencing", self.clients.fencing);
        }
        match registers.values {
            Values::Unique if has("values") => out.field("values", "unique"),
            Values::Unique => {}
            Values::Domain(size) | Values::Increments(size) => out.field("values", size),
        }
    }

    fn write_network(&self, out: &mut String) {
        let network = &self.sim.network;
        out.table("network");
        let has_delays = self.real().is_some_and(|real| real.spec().delays_links)
            || self.nemesis.iter().any(|fault| fault.kind.part == Part::LinkSpeed);
        if self.real().is_some() && !has_delays {
            return out.field("loss", network.loss);
        }
        out.field("latency", network.latency.to_string());
        out.field("loss", network.loss);
        out.field("duplication", network.duplication);
        out.field("reordering", network.reordering);
        out.field("cut", self.live.cut.name());
        out.optional_field("bandwidth", network.bandwidth.map(|Bandwidth(bytes)| bytes));
        if self.live.tls {
            out.field("tls", true);
        }
        let (between, links) = data_centres::unlink(&self.config, &network.links);
        out.optional_field("data_centre_latency", between.map(|latency| latency.to_string()));
        for (from, to, latency) in &links {
            out.array_table(&["network", "links"]);
            out.field("from", self.name_of_node(*from));
            out.field("to", self.name_of_node(*to));
            out.field("latency", latency.to_string());
        }
    }

    fn name_of_node(&self, node: NodeId) -> &str {
        &self.node_names[usize::from(node)]
    }
}

fn write_statements(statements: &BTreeMap<&str, String>, out: &mut String) {
    if !statements.is_empty() {
        out.table("sql");
    }
    for (name, statement) in statements {
        out.field(name, statement);
    }
}

fn write_program(program: &Program, out: &mut String) {
    out.table(program.interface.name());
    out.field("start", &program.start);
    if let Interface::Maelstrom(workload) = program.interface {
        out.field("workload", workload.name());
    }
    out.optional_field("stop", program.stop.as_ref());
    out.optional_field("kill", program.kill.as_ref());
    out.optional_field("leader", program.leader.as_ref());
    out.field("promise", word(program.promised));
}

fn write_fault(fault: &FaultSchedule, out: &mut String) {
    let FaultSchedule { kind, targets, value, interval, duration, at_message, directions } = fault;
    out.array_table(&["nemesis"]);
    out.field("fault", kind.name);
    out.field(kind.field, targets.iter().map(|targets| targets.name()).collect::<Vec<_>>());
    if let Some(setting) = kind.setting {
        match setting.unit {
            SettingUnit::Flag => out.field(setting.name, *value != 0),
            SettingUnit::Factor => out.field(setting.name, value),
            SettingUnit::Time => out.field(setting.name, exact_duration(*value)),
        }
    }
    super::directions::write(directions, out);
    out.field("interval", exact_duration(*interval));
    out.field("duration", exact_duration(*duration));
    if *at_message {
        out.field("at_message", true);
    }
}
