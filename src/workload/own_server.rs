//! The table `server` of a workload, which describes a server of the user.

mod additions;
mod guarantee;
mod http;
pub(super) mod objects;
mod own_object;
mod secrets;
mod settings;
mod unused;

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_databases::Access;
use quorate_databases::cluster::own_server::{
    BySetting, NamedSettings, OwnServer, ServerInterface, variable_of, variables_in,
};
use quorate_databases::cluster::secrets::{Secrets, Syntax};
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::driver::{Mode, Modes, RealCluster};
use quorate_databases::own_server::{self, functions};
use quorate_harness::nemesis::{Cause, FaultKind, Moment, Trigger};
use quorate_harness::protocol::named;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::support::toml_text::TomlText as _;
use quorate_harness::support::warnings::warn;
use quorate_harness::support::wording::list;
use serde::Deserialize;

use super::file::{Field, File, Place};
use super::resolve::{Resolved, one_of, within};
use super::system::besides_nodes;
use super::{Aspect, WorkloadError, client_program, cluster_fields};

pub use unused::unused_settings;

/// The fields that are shell commands, besides those of maintenance.
const COMMANDS: [&str; 12] = [
    "start",
    "bootstrap",
    "upgrade",
    "ready",
    "init",
    "join",
    "admit",
    "leave",
    "leader",
    "repair",
    "backup",
    "restore",
];
const OTHERS: [&str; 34] = [
    "port",
    "peer",
    "http",
    "protocol",
    "client",
    "user",
    "password",
    "database",
    "read",
    "write",
    "fail",
    "info",
    "promise",
    "syncs",
    "leader_log",
    "files",
    "moments",
    "snapshot_transfer",
    "vary",
    "settings",
    "set",
    "per_request",
    "in_memory",
    "quorums",
    "leaderless",
    "operations",
    "objects",
    "isolation",
    "services",
    "faults",
    "forbidden_logs",
    "must_reach",
    "redelivery",
    "rule",
];
/// The variables that describe one node.
const OF_NODE: [&str; 5] =
    ["QUORATE_NODE", "QUORATE_ID", "QUORATE_IP", "QUORATE_PORT", "QUORATE_ADDRESS"];
/// The further variables of every command.
const OF_COMMANDS: [&str; 3] = ["QUORATE_MEMBERS", "QUORATE_PEERS", "QUORATE_DIR"];

/// The variables that only some commands have.
const OF_SOME: [(&str, &[&str]); 3] = [
    ("QUORATE_START", &["start", "bootstrap", "upgrade"]),
    ("QUORATE_VIA", &["join", "admit", "leave", "transfer_leadership"]),
    ("QUORATE_BACKUP", &["backup", "restore"]),
];

/// The guarantee may depend on the other aspects, such as the number of nodes.
pub(super) const VARIABLE: [Aspect; 8] = [
    Aspect::Clients,
    Aspect::Keys,
    Aspect::Rate,
    Aspect::Values,
    Aspect::Faults,
    Aspect::Time,
    Aspect::Object,
    Aspect::Settings,
];

fn reserved_variables() -> impl Iterator<Item = &'static str> {
    OF_NODE.into_iter().chain(OF_COMMANDS).chain(OF_SOME.map(|(name, _)| name))
}

fn commands() -> impl Iterator<Item = &'static str> {
    COMMANDS.into_iter().chain(own_server::MAINTENANCE.map(|(name, ..)| name))
}

/// The names of all fields.
pub(super) fn fields() -> Vec<&'static str> {
    commands().chain(OTHERS).collect()
}

/// The server that the workload describes, if any.
pub(super) fn choice(file: &File) -> Resolved<Option<RealCluster>> {
    let Some((any, place)) = file.given().find(|(name, _)| name.starts_with("server.")) else {
        return Ok(None);
    };
    if file.place("server.start").is_none() {
        return Err(file.source.error(
            place,
            any,
            "has no effect without a command; expected a field `start` as well",
        ));
    }
    let is_foreign = |name: &str| {
        ["system.", "maelstrom.", "http."].iter().any(|table| name.starts_with(table))
            && ![
                "system.client",
                "system.promise",
                "system.read",
                "system.write",
                "system.settings",
            ]
            .contains(&name)
    };
    if let Some((name, place)) = file.given().find(|(name, _)| is_foreign(name)) {
        return Err(file.source.error(
            place,
            name,
            "conflicts with the table `server`; expected one of the two",
        ));
    }
    besides_nodes(file, "a server")?;
    let (mut server, mut spec) = read(file, Secrets::default())?;
    // Patterns and choices may repeat a secret, but the secrets are only known once the headers have been read.
    if spec.secrets.names().next().is_some() {
        (server, spec) = read(file, spec.secrets)?;
    }
    read_promise(file, &mut server, &mut spec)?;
    if let ServerInterface::Http(api) = &server.interface {
        if file.has("server.operations") {
            return Err(wrong(
                file,
                "operations",
                "the templates in [server.http] offer the operations; expected only these",
            ));
        }
        spec.clients.operations = functions::optional()
            .filter(|name| api.templates.contains_key(name) && !spec.has_own_operation(name))
            .collect();
    }
    let system = own_server::system(&server);
    let [read, write] =
        Access::BOTH.map(|access| mode(file, &server, access, access.modes(system.facts())));
    let modes = Modes { read: read?, write: write?, isolation: None };
    // These are written from the spec and the modes, since options may have changed them.
    server.fields.retain(|name, _| {
        !["client", "objects", "operations", "set", "read", "write", "vary"].contains(&name)
    });
    if server.interface == ServerInterface::Program {
        server.fields.retain(|name, _| {
            !["http", "protocol", "isolation", "user", "password", "database"].contains(&name)
        });
    }
    let upgrades = file.nemesis.iter().any(|raw| raw.is_of(&FaultKind::UPGRADE));
    spec.programs.upgrade_to =
        server.command("upgrade").filter(|_| upgrades).map(|_| "another version".to_owned());
    let chosen = settings::chosen(file, &server.settings)?;
    spec.server = Some(Arc::new(server));
    let mut real = RealCluster { system, modes, spec: Arc::new(spec) };
    real.choose(chosen);
    for warning in unused_settings(&real) {
        warn(&warning);
    }
    Ok(Some(real))
}

/// Reads the table with the secrets that are known so far. The result has those that the table has.
fn read(file: &File, secrets: Secrets) -> Resolved<(OwnServer, ClusterSpec)> {
    let mut spec = ClusterSpec { secrets, ..ClusterSpec::default() };
    client_program::read(file, "server", &settings::declared(file)?, &mut spec)?;
    let mut found = Secrets::default();
    let mut server = description(file, &spec, &mut found)?;
    keep_secrets_out(&mut server, &found);
    spec.secrets = found;
    Ok((server, spec))
}

/// Puts variables in the place of the secrets among the fields, which are what is stored.
fn keep_secrets_out(server: &mut OwnServer, found: &Secrets) {
    secrets::remove_literals(&mut server.fields, &commands().collect::<Vec<_>>(), found);
    match &server.interface {
        ServerInterface::Protocol { password: Some(password), .. } => {
            // The order of the fields must not depend on whether the file has this one.
            server.fields.remove("password");
            server.fields.insert("password".to_owned(), password.as_str().into());
        }
        ServerInterface::Http(api) => {
            let headers = server.fields.get_mut("http").and_then(|http| http.get_mut("headers"));
            if let Some(toml::Value::Table(headers)) = headers {
                headers.extend(
                    api.headers.iter().map(|(name, value)| (name.clone(), value.as_str().into())),
                );
            }
        }
        ServerInterface::Protocol { .. } | ServerInterface::Program => {}
    }
}

/// Reads the field `promise`, unless an option has replaced it.
fn read_promise(file: &File, server: &mut OwnServer, spec: &mut ClusterSpec) -> Resolved<()> {
    if let Some((name, _)) =
        file.first(["server.promise", "system.promise"]).filter(|_| server.quorums.is_some())
    {
        return Err(file
            .error(name, "the guarantee follows from [server.quorums]; expected one of the two"));
    }
    if let Some(given) = server.fields.get("promise").filter(|_| spec.promised.is_none()) {
        match settings::by_setting(given, &server.settings, &client_program::promise)
            .map_err(|problem| wrong(file, "promise", problem))?
        {
            BySetting::Fixed(condition) => spec.promised = Some(condition),
            cases @ BySetting::Cases(..) => server.promise = Some(cases),
        }
    }
    server.fields.retain(|name, _| name != "promise" || server.promise.is_some());
    spec.promised.get_or_insert(Condition::Linearizable);
    Ok(())
}

fn mode(
    file: &File,
    server: &OwnServer,
    access: Access,
    all: &'static [Mode],
) -> Resolved<&'static str> {
    let names = ["system", "server"].map(|table| format!("{table}.{}", access.option()));
    let (option, given) = (access.option(), file.first(names.iter().map(String::as_str)));
    let setting = server.settings.0.iter().find(|(name, _)| name == option && all.len() > 1);
    for value in setting.iter().flat_map(|(_, values)| values) {
        let modes: Vec<&str> = all.iter().map(|mode| mode.name).collect();
        named(value, &modes, |name| name)
            .map_err(|problem| wrong(file, "settings", format!("`{option}`: {problem}")))?;
    }
    let Some((name, place)) = given else { return Ok(all[0].name) };
    // The guarantee would still be that of another level.
    if setting.is_some() || server.quorums.is_some() && matches!(place, Place::Option(_)) {
        return Err(file.error(name, "the settings of this server decide that; expected --set with one from [server.settings]"));
    }
    if all.len() == 1 {
        let problem = "names a mode, and this client has only one; the template of a request belongs in [server.http]";
        return Err(file.source.error(place, name, problem));
    }
    let value = cluster_fields::text(&file.get_or(name, toml::Value::from(""))?);
    one_of(
        &file.source,
        &Field { value, place: place.clone() },
        name,
        all.iter().map(|it| it.name),
        |it| it,
    )
}

fn wrong(file: &File, field: &str, problem: impl std::fmt::Display) -> WorkloadError {
    let name = format!("server.{field}");
    let place = file.place(&name).or(file.place("server.start")).unwrap_or(&Place::Default);
    file.source.error(place, &name, problem)
}

/// A field with a text that is not empty.
fn text(file: &File, field: &str) -> Resolved<Option<String>> {
    match file.get::<String>(&format!("server.{field}"))? {
        Some(Field { value, .. }) if value.trim().is_empty() => Err(wrong(file, field, "is empty")),
        found => Ok(found.map(|field| field.value)),
    }
}

/// Rejects a variable of Quorate that this field does not have. A shell would replace it by nothing.
fn check_variables(file: &File, field: &str, template: &str, known: &[&str]) -> Resolved<()> {
    let is_unknown = |name: &&str| {
        name.starts_with("QUORATE_")
            && !known.contains(name)
            && !secrets::is_for_secret(name)
            && std::env::var_os(name).is_none()
    };
    variables_in(template).find(is_unknown).map_or(Ok(()), |name| {
        Err(wrong(
            file,
            field,
            format!("it has no variable ${name}; expected {}", known.join(", ")),
        ))
    })
}

fn command(file: &File, name: &str, settings: &NamedSettings) -> Resolved<Option<String>> {
    let Some(command) = text(file, name)? else { return Ok(None) };
    check_command(file, name, &command, settings)?;
    Ok(Some(command))
}

fn check_command(file: &File, name: &str, command: &str, settings: &NamedSettings) -> Resolved<()> {
    let mut known = [&OF_NODE[..], &OF_COMMANDS].concat();
    known.extend(
        OF_SOME
            .iter()
            .filter(|(_, commands)| commands.contains(&name))
            .map(|(variable, _)| *variable),
    );
    known.extend(settings.0.iter().map(|(setting, _)| variable_of(setting)));
    let of_clients = settings::per_request(file, settings)?;
    known.retain(|variable| !of_clients.contains(variable));
    check_variables(file, name, command, &known)
}

fn description(file: &File, spec: &ClusterSpec, found: &mut Secrets) -> Resolved<OwnServer> {
    let (mut all, mut table) = (BTreeMap::new(), toml::Table::new());
    let settings = settings::declared(file)?;
    for name in commands() {
        all.extend(command(file, name, &settings)?.map(|command| (name, command)));
    }
    let mut further = BTreeMap::new();
    let additions = additions::read(file, spec, &mut further)?;
    for (name, command) in further {
        check_command(file, name.split('.').next().unwrap_or(name), &command, &settings)?;
        all.insert(name, command);
    }
    for name in fields() {
        table.extend(
            file.get(&format!("server.{name}"))?.map(|field| (name.to_owned(), field.value)),
        );
    }
    let Some(Field { value, place }) = file.get("server.port")? else {
        return Err(wrong(
            file,
            "port",
            "is missing; expected the port at which a node serves clients",
        ));
    };
    let peer = text(file, "peer")?.unwrap_or_else(|| "$QUORATE_ADDRESS".to_owned());
    check_variables(file, "peer", &peer, &OF_NODE)?;
    if file.place("server.leader").and(file.place("server.leader_log")).is_some() {
        return Err(wrong(file, "leader_log", "conflicts with `leader`; expected one of the two"));
    }
    if all.contains_key("leave") && !all.contains_key("join") && !all.contains_key("admit") {
        return Err(wrong(
            file,
            "leave",
            "a node that has left could not return; expected `join` or `admit` as well",
        ));
    }
    let files: Vec<String> = file.get_or("server.files", Vec::new())?;
    let is_in_memory = file.get_or("server.in_memory", false)?;
    let syncs = file.get_or("server.syncs", toml::Value::from(!is_in_memory))?;
    if is_in_memory && syncs != false.into() {
        return Err(wrong(
            file,
            "syncs",
            "the data is only in memory; expected one of the two fields",
        ));
    }
    let syncs = settings::by_setting(&syncs, &settings, &settings::flag);
    let own_operations = additions.rule.as_ref().map_or(&[][..], |rule| &rule.operations);
    let interface = interface(file, spec, &settings, own_operations, found)?;
    Ok(OwnServer {
        path: file.source.path.display().to_string(),
        fields: table,
        commands: all,
        port: within(&file.source, &place, "server.port", value, 1, 65_535)? as u16,
        peer,
        isolation: isolation(file, &interface)?,
        interface,
        additions,
        leader_log: text(file, "leader_log")?,
        syncs: syncs.map_err(|problem| wrong(file, "syncs", problem))?,
        is_in_memory,
        promise: None,
        quorums: settings::quorums(file, &settings)?,
        per_request: settings::per_request(file, &settings)?,
        is_leaderless: is_leaderless(file)?,
        settings,
        files,
        moments: moments(file)?,
        snapshot_transfer: snapshot_transfer(file)?,
    })
}

/// Also rejects the fields that only the other kind of store has.
fn is_leaderless(file: &File) -> Resolved<bool> {
    let is_leaderless = file.get_or("server.leaderless", file.has("server.quorums"))?;
    let (foreign, problem): (&[&str], _) = if is_leaderless {
        (
            &["leader", "leader_log", "transfer_leadership"],
            "the store has no leader; expected either this field, or `leaderless` and [server.quorums]",
        )
    } else {
        (
            &["quorums", "repair", "backup", "restore"],
            "is for a store without a leader; expected leaderless = true",
        )
    };
    if let Some(name) = foreign.iter().find(|name| file.has(&format!("server.{name}"))) {
        return Err(wrong(file, name, problem));
    }
    match ["server.backup", "server.restore"].map(|name| file.has(name)) {
        [true, false] => {
            Err(wrong(file, "backup", "has no effect alone; expected `restore` as well"))
        }
        [false, true] => {
            Err(wrong(file, "restore", "has no effect alone; expected `backup` as well"))
        }
        _ => Ok(is_leaderless),
    }
}

fn interface(
    file: &File,
    spec: &ClusterSpec,
    settings: &NamedSettings,
    own_operations: &[&'static str],
    found: &mut Secrets,
) -> Resolved<ServerInterface> {
    const WAYS: [&str; 3] = ["server.http", "server.protocol", "server.client"];
    let has_client_program = spec.clients.program.is_some();
    let given: Vec<&str> = WAYS.into_iter().filter(|name| file.place(name).is_some()).collect();
    if given.len() > 1 || given.is_empty() && !has_client_program {
        let field = given.get(1).map_or("client", |name| name.trim_start_matches("server."));
        let problem = "clients need one way to talk to the server; expected exactly one of [server.http], `protocol` and `client`";
        return Err(wrong(file, field, problem));
    }
    let protocol = file.get::<String>("server.protocol")?;
    let of_login =
        file.first(["server.user", "server.password", "server.database", "server.isolation"]);
    if let (None, Some((name, place))) = (&protocol, of_login) {
        return Err(file.source.error(place, name, "has no effect without `protocol`"));
    }
    if has_client_program {
        return Ok(ServerInterface::Program);
    }
    let Some(field) = protocol else {
        return Ok(ServerInterface::Http(Arc::new(http::api(
            file,
            spec,
            settings,
            own_operations,
            found,
        )?)));
    };
    let names = own_server::protocols().map(|(row, _)| row.facts().name);
    let name = one_of(&file.source, &field, "server.protocol", names, |name| name)?;
    if !own_operations.is_empty() {
        return Err(wrong(
            file,
            "rule",
            "a built-in client has no further operations; expected `client` or [server.http] instead of `protocol`",
        ));
    }
    let of_client = own_server::protocols()
        .map(|(row, _)| row.facts())
        .find(|facts| facts.name == name)
        .map_or(&[][..], |facts| facts.objects);
    if let Some((object, _)) =
        spec.clients.objects.iter().find(|(object, _)| !of_client.contains(object))
    {
        let names: Vec<&str> = of_client.iter().map(|object| object.name()).collect();
        let problem = format!(
            "the built-in client of {name} has no {}; expected {}, or a client program",
            object.name(),
            list(&names)
        );
        return Err(wrong(file, "objects", problem));
    }
    Ok(ServerInterface::Protocol {
        name,
        user: text(file, "user")?,
        password: password(file, found)?,
        database: text(file, "database")?.unwrap_or_default(),
    })
}

/// Its errors never quote the value.
fn password(file: &File, found: &mut Secrets) -> Resolved<Option<String>> {
    let given = match file.get::<toml::Value>("server.password")?.map(|field| field.value) {
        None => None,
        Some(toml::Value::String(_)) => text(file, "password")?,
        Some(_) => {
            return Err(wrong(
                file,
                "password",
                "expected a text in quotes, such as \"$PASSWORD\"",
            ));
        }
    };
    secrets::password(given.as_deref(), found).map_err(|problem| wrong(file, "password", problem))
}

fn isolation(file: &File, interface: &ServerInterface) -> Resolved<Option<&'static str>> {
    let (Some(field), ServerInterface::Protocol { name, .. }) =
        (file.get("server.isolation")?, interface)
    else {
        return Ok(None);
    };
    let row = own_server::protocols().find(|(row, _)| row.facts().name == *name);
    let levels = row.map_or(&[][..], |(row, _)| row.db.isolations());
    if levels.is_empty() {
        return Err(wrong(
            file,
            "isolation",
            format!("{name} has no transactions; expected the protocol postgresql or mysql"),
        ));
    }
    one_of(
        &file.source,
        &field,
        "server.isolation",
        levels.iter().map(|level| level.name),
        |name| name,
    )
    .map(Some)
}

fn moments(file: &File) -> Resolved<Vec<Moment>> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        when_log: Option<String>,
        when_file: Option<String>,
        during: Option<String>,
        after: Option<String>,
    }
    let moment = |Raw { when_log, when_file, during, after }| {
        let trigger = match (when_log, when_file) {
            (Some(line), None) if !line.is_empty() => Trigger::Log(line.into()),
            (None, Some(pattern)) if !pattern.is_empty() => Trigger::File(pattern.into()),
            _ => return Err("expected either `when_log` or `when_file` in each moment".to_owned()),
        };
        let (name, is_after) = match (during, after) {
            (Some(name), None) => (name, false),
            (None, Some(name)) => (name, true),
            _ => return Err("expected either `during` or `after` in each moment".to_owned()),
        };
        let ends = [
            &FaultKind::CRASH,
            &FaultKind::PAUSE,
            &FaultKind::PARTITION,
            &FaultKind::ISOLATE_UNTIL_SNAPSHOT,
        ];
        let is_cause = |kind: &&FaultKind| {
            if is_after {
                ends.contains(kind)
            } else {
                kind.maintenance.is_some() || **kind == FaultKind::ROLLING_RESTART
            }
        };
        let causes: Vec<&'static FaultKind> =
            FaultKind::KINDS.iter().copied().filter(is_cause).collect();
        let cause = causes.iter().find(|kind| kind.name == name).ok_or_else(|| {
            format!(
                "found \"{name}\"; expected {}",
                list(&causes.iter().map(|it| it.name).collect::<Vec<_>>())
            )
        })?;
        Ok(Moment {
            trigger,
            cause: if is_after { Cause::After(cause) } else { Cause::During(cause) },
        })
    };
    let all: Vec<Raw> = file.get_or("server.moments", Vec::new())?;
    all.into_iter()
        .map(|raw| moment(raw).map_err(|problem| wrong(file, "moments", problem)))
        .collect()
}

fn snapshot_transfer(file: &File) -> Resolved<Option<(u64, String)>> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        writes: u64,
        log: String,
    }
    match file.get("server.snapshot_transfer")?.map(|field| field.value) {
        Some(Raw { writes, log }) if writes == 0 || log.is_empty() => Err(wrong(
            file,
            "snapshot_transfer",
            "expected `writes` above 0, and a part of a line in `log`",
        )),
        raw => Ok(raw.map(|Raw { writes, log }| (writes, log))),
    }
}

/// Writes the table.
pub(super) fn write(server: &OwnServer, choice: &RealCluster, out: &mut String) {
    let spec = choice.spec();
    out.table("server");
    for (name, value) in &server.fields {
        out.formatted_field(name, &value.to_string());
    }
    let mut stored = spec.clone();
    if let Some(client) = &mut stored.clients.program {
        *client = spec.secrets.without_literals(client, Syntax::Shell);
    }
    client_program::write(&stored, out);
    if !spec.settings.is_empty() {
        let chosen =
            spec.settings.iter().map(|(name, value)| (name.clone(), value.as_str().into()));
        out.formatted_field("set", &toml::Value::Table(chosen.collect()).to_string());
    }
    let has_field = |it: &Access| {
        it.modes(choice.system.facts()).len() > 1
            && server.settings.0.iter().all(|(name, _)| name != it.option())
    };
    for access in Access::BOTH.into_iter().filter(has_field) {
        out.field(access.option(), access.of(choice.modes));
    }
}
