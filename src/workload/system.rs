//! The table `system` of a workload, which selects an installed system, or a cluster that already runs.

use std::path::PathBuf;
use std::sync::Arc;

use quorate_databases::Access;
use quorate_databases::cluster::endpoint::TlsFiles;
use quorate_databases::driver::{
    COMMAND_SETS, COMMANDS, Driver, EXISTS, Existing, HOSTNAME, IsolationMode, Modes, QUERIES,
    RealCluster, STATEMENTS, Statements, TestData,
};
use quorate_databases::own_server::protocol_of;
use quorate_databases::settings::Variant;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::Object;
use quorate_harness::support::wording::list;

use super::file::{Field, File, RawFault, Source};
use super::modes::Selection;
use super::{WorkloadError, client_program, cluster_fields, own_server};

/// The system that the workload selects, if any, apart from the nodes that it starts.
pub(super) fn choice(
    file: &File,
    existing: Option<&Existing>,
) -> Result<Option<RealCluster>, WorkloadError> {
    if let Some(mut real) = own_server::choice(file)? {
        let protocol = real.spec.server.as_deref().and_then(protocol_of);
        real.spec_mut().clients.statements =
            statements(file, protocol.map_or(real.system, |(system, _)| system))?.0;
        return Ok(Some(real));
    }
    let source = &file.source;
    let (system, release) = match (file.get("system.name")?, existing) {
        (None, Some(existing)) => (existing.real.system, None),
        (Some(name), None) => find(source, &name)?,
        (Some(Field { place, .. }), Some(_)) => {
            let problem = "conflicts with `url`, which names the system; expected one of the two";
            return Err(source.error(&place, "system.name", problem));
        }
        (None, None) => {
            return file.given().find(|(name, _)| name.starts_with("system.")).map_or(
                Ok(None),
                |(name, place)| {
                    let problem = "has no effect without a system; expected a field `name` as well";
                    Err(source.error(place, name, problem))
                },
            );
        }
    };
    let with = |system: &'static Driver| {
        let mut spec = existing.map(Existing::spec).cloned().unwrap_or_default();
        besides_nodes(file, system.facts().name)?;
        spec.programs.release.clone_from(&release);
        cluster_fields::read(file, system, existing, &mut spec)?;
        super::running::read(file, existing, &mut spec)?;
        client_program::read_for_system(file, existing, &mut spec)?;
        let [read, write] = Access::BOTH
            .map(|access| Selection { file, system, existing, spec: &spec, access }.mode());
        let (read, write) = (read?, write?);
        let isolation = isolation(file, system)?;
        Ok(Some(RealCluster {
            system,
            modes: Modes { read, write, isolation },
            spec: Arc::new(spec),
        }))
    };
    // Which system a URL leads to only shows once the cluster is discovered.
    let data = system.test_data.filter(|_| existing.is_some() && file.discovered.is_none());
    let variants = data.map_or_default(TestData::variants);
    with(system)
        .or_else(|error| variants.iter().find_map(|variant| with(variant).ok()).ok_or(error))
}

/// The selected isolation level, or the default, if clients use transactions.
pub(super) fn isolation(
    file: &File,
    system: &Driver,
) -> Result<Option<&'static IsolationMode>, WorkloadError> {
    const FIELD: &str = "system.isolation";
    let object = file.get::<String>("clients.object")?.map(|field| field.value);
    let are_transactions = Object::ALL.iter().any(|one| {
        one.has_transactions()
            && object.as_ref().is_some_and(|it| it.eq_ignore_ascii_case(one.name()))
    });
    let (levels, said) = (system.db.isolations(), file.get::<String>(FIELD)?);
    let Some(Field { value, place }) = said else {
        return Ok(levels.first().filter(|_| are_transactions));
    };
    let names: Vec<&str> = levels.iter().map(|level| level.name).collect();
    let problem = match levels.iter().find(|level| level.name.eq_ignore_ascii_case(&value)) {
        _ if levels.is_empty() => format!("does not apply to {}", system.facts().name),
        Some(level) if are_transactions => return Ok(Some(level)),
        Some(_) => "has no effect without transactions; expected object = \"rw-register\" in \
                    [clients] as well"
            .to_owned(),
        None => format!("found \"{value}\"; expected {}", list(&names)),
    };
    Err(file.source.error(&place, FIELD, problem))
}

/// The cluster that already runs, if the workload names one, with the commands for its faults.
pub(super) fn existing(file: &File) -> Result<Option<Existing>, WorkloadError> {
    let source = &file.source;
    let names = COMMANDS.into_iter().flat_map(|(_, begin, end)| [begin, end]).chain(QUERIES);
    let fields: Vec<_> = names.map(|name| (name, format!("system.{name}"))).collect();
    let Some(url) = file.get::<String>("system.url")? else {
        let commands = fields.iter().map(|(_, field)| field.as_str());
        let sql = STATEMENTS.map(|(name, _)| format!("sql.{name}"));
        let others = [
            "system.commands",
            "system.tls_ca",
            "system.tls_cert",
            "system.tls_key",
            "system.tls_skip_hostname",
            "system.allow_full",
        ];
        let sql = sql.iter().map(String::as_str).filter(|_| file.place("server.start").is_none());
        let given = file.first(commands.chain(others).chain(sql));
        return given.map_or(Ok(None), |(name, place)| {
            let problem = "applies to a cluster that already runs; expected a field `url` as well";
            Err(source.error(place, name, problem))
        });
    };
    let wrong = |problem| source.error(&url.place, "system.url", problem);
    let mut existing = file
        .discovered
        .as_ref()
        .or(file.located.as_ref().map(|(existing, _)| existing))
        .cloned()
        .map_or_else(|| Existing::parse(&url.value), Ok)
        .map_err(wrong)?;
    if let Some(place) = file.place("cluster.nodes") {
        let problem = "conflicts with the URL of the cluster, which names its nodes";
        return Err(source.error(place, "cluster.nodes", problem));
    }
    if let Some(Field { value, place }) = file.get::<String>("system.commands")? {
        let Some(set) = COMMAND_SETS.iter().find(|set| set.name.eq_ignore_ascii_case(&value))
        else {
            let names: Vec<&str> = COMMAND_SETS.iter().map(|set| set.name).collect();
            let problem = format!("found \"{value}\"; expected {}", list(&names));
            return Err(source.error(&place, "system.commands", problem));
        };
        existing.commands = set.commands();
        // The user's own commands may know the nodes by other names, and partitions of hosts need no unit.
        let has_own = file.first(fields.iter().map(|(_, field)| field.as_str())).is_some();
        let needs_it =
            |fault: &RawFault| set.name != "systemd" || !fault.is_of(&FaultKind::PARTITION);
        if has_own || !file.nemesis.iter().any(needs_it) {
            existing.commands.remove(EXISTS);
        }
    }
    existing.tls = tls(file)?.or(existing.tls);
    if let Some(Field { value: true, place }) = file.get("system.tls_skip_hostname")? {
        if existing.tls.is_none() {
            return Err(source.error(
                &place,
                "system.tls_skip_hostname",
                "has no effect without TLS; expected `tls_ca` as well",
            ));
        }
        existing.set_option(HOSTNAME, "skip").map_err(wrong)?;
    }
    existing.statements = statements(file, existing.real.system)?;
    for (name, field) in &fields {
        if let Some(Field { value, .. }) = file.get(field)? {
            existing.commands.insert(name, value);
        }
    }
    Ok(Some(existing))
}

/// SQL statements that replace those of Quorate.
fn statements(file: &File, system: &Driver) -> Result<Statements, WorkloadError> {
    let mut statements = Statements::default();
    for (name, _) in STATEMENTS {
        let field = format!("sql.{name}");
        let Some(Field { value, place }) = file.get(&field)? else { continue };
        if !system.has_sql {
            let problem = if file.place("server.start").is_some() {
                "needs a database with SQL; expected protocol = \"postgresql\" or \"mysql\""
            } else {
                "needs a database with SQL; expected a URL with postgresql:// or mysql://"
            };
            return Err(file.source.error(&place, &field, problem));
        }
        statements.0.insert(name, value);
    }
    Ok(statements)
}

impl File {
    /// Its files for TLS, and whether certificates may name any host.
    pub fn tls_options(&self) -> Result<(Option<TlsFiles>, bool), WorkloadError> {
        let skips_hostname = self.get::<bool>("system.tls_skip_hostname")?;
        Ok((tls(self)?, skips_hostname.is_some_and(|field| field.value)))
    }
}

/// The files for TLS, if the cluster requires it.
fn tls(file: &File) -> Result<Option<TlsFiles>, WorkloadError> {
    let [ca, certificate, key] = ["system.tls_ca", "system.tls_cert", "system.tls_key"];
    let path = |name| Ok(file.get::<PathBuf>(name)?.map(|field| field.value));
    let identity = match (path(certificate)?, path(key)?) {
        (Some(certificate), Some(key)) => Some((certificate, key)),
        _ => None,
    };
    let missing = match (path(ca)?, &identity) {
        (Some(ca), Some(_)) => return Ok(Some(TlsFiles { ca, identity })),
        (Some(ca), None) if file.first([certificate, key]).is_none() => {
            return Ok(Some(TlsFiles { ca, identity: None }));
        }
        (Some(_), None) => "`tls_cert` and `tls_key`",
        (None, _) => "`tls_ca`",
    };
    file.first([certificate, key]).map_or(Ok(None), |(name, place)| {
        let problem = format!("is not enough; expected {missing} as well");
        Err(file.source.error(place, name, problem))
    })
}

/// Rejects workloads with an installed system, where only the simulator is supported.
pub(super) fn refuse(file: &File) -> Result<(), WorkloadError> {
    file.first(["system.name", "system.url", "server.start"]).map_or(Ok(()), |(name, place)| {
        let problem = "a real system cannot be simulated; expected `quorate run`";
        Err(file.source.error(place, name, problem))
    })
}

fn find(source: &Source, name: &Field<String>) -> Result<cluster_fields::Selected, WorkloadError> {
    let system = cluster_fields::release(&name.value)
        .map_err(|problem| source.error(&name.place, "system.name", problem))?;
    system.ok_or_else(|| {
        let names: Vec<&str> = Driver::startable().map(|system| system.facts().name).collect();
        let problem = match Variant::named(&name.value) {
            Some((system, Variant { name, meaning, .. })) => format!(
                "Quorate starts no servers under the name {name}, which is {meaning}; expected {}, --like {name} for a \
                 simulation, or --connect with the URL of a cluster that already runs",
                system.name
            ),
            None => format!("found \"{}\"; expected one of {}", name.value, names.join(", ")),
        };
        source.error(&name.place, "system.name", problem)
    })
}

/// Rejects fields that apply only to embedded nodes.
pub(super) fn besides_nodes(file: &File, whom: &str) -> Result<(), WorkloadError> {
    let is_general = |name: &str| matches!(name, "nodes" | "start_timeout");
    let is_own = |name: &str| name.strip_prefix("cluster.").is_some_and(|name| !is_general(name));
    file.given().find(|(name, _)| is_own(name)).map_or(Ok(()), |(name, place)| {
        let problem = format!("does not apply to {whom}; expected only `nodes` or `start_timeout`");
        Err(file.source.error(place, name, problem))
    })
}
