//! The fields `services`, `faults`, `forbidden_logs`, `must_reach`, `redelivery` and `rule` of the table `server`.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_databases::cluster::own_server::LinePattern;
use quorate_databases::cluster::own_server::{
    Additions, MustReach, OwnRule, SharedService, command_of,
};
use quorate_databases::cluster::secrets::{Secrets, Syntax};
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::own_server::functions;
use quorate_harness::client::Action;
use quorate_harness::nemesis::{FaultKind, OwnEffect};
use quorate_harness::protocol::{Object, named, typed};
use quorate_harness::support::interned;
use quorate_harness::support::time::parse_duration;
use regex::Regex;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::wrong;
use crate::file::File;
use crate::resolve::Resolved;

const SERVICE_FORM: &str = "[server.services.NAME] with start = \"COMMAND\" and port = 9000";
const FAULT_FORM: &str = "[server.faults.NAME] with start = \"COMMAND\" and end = \"COMMAND\"";
const REACH_FORM: &str =
    "[server.must_reach] with NAME = \"LINE\", or NAME = { log = \"LINE\", after = \"crash\" }";
const RULE_FORM: &str =
    "[server.rule] with command = \"python3 rule.py\", and perhaps operations = [\"watch\"]";
const RULE_TIMEOUT: Duration = Duration::from_secs(60);
const SERVICES_MAX: usize = 8;

/// The shell commands, by their names.
pub(super) type Commands = BTreeMap<&'static str, String>;

/// Adds the commands of services and faults to `commands`.
pub(super) fn read(
    file: &File,
    spec: &ClusterSpec,
    commands: &mut Commands,
) -> Resolved<Additions> {
    let mut additions = Additions {
        forbidden_logs: forbidden_logs(file, &spec.secrets)?,
        rule: rule(file, spec)?,
        redelivery: redelivery(file)?,
        ..Additions::default()
    };
    read_faults(file, &mut additions, commands)?;
    read_services(file, &mut additions, commands)?;
    additions.must_reach = must_reach(file, &additions.faults, &spec.secrets)?;
    Ok(additions)
}

/// The tables in a field, each with its name.
fn tables<T: DeserializeOwned>(
    file: &File,
    field: &str,
    form: &str,
) -> Resolved<Vec<(&'static str, T)>> {
    let given = file.get_or(&format!("server.{field}"), toml::Value::Table(toml::Table::new()))?;
    let toml::Value::Table(all) = given else {
        return Err(wrong(file, field, format!("found {given}; expected {form}")));
    };
    let entry = |(name, table): (&String, &toml::Value)| {
        let is_plain = name.starts_with(|first: char| first.is_ascii_lowercase())
            && name.len() <= 40
            && name.chars().all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '-'));
        if !is_plain {
            return Err(format!(
                "found the name \"{name}\"; expected up to 40 small letters, digits and hyphens"
            ));
        }
        let parsed =
            typed(table).map_err(|problem| format!("`{name}`: {problem}. The form is {form}"))?;
        Ok((interned::text(name), parsed))
    };
    all.iter().map(|named| entry(named).map_err(|problem| wrong(file, field, problem))).collect()
}

fn add_fault(additions: &mut Additions, name: &str, effect: OwnEffect) -> Result<(), String> {
    let mut others = FaultKind::recorded()
        .filter(|kind| kind.own.is_none())
        .chain(additions.faults.iter().copied());
    let is_taken = others.any(|kind| kind.name == name || kind.events.contains(&name))
        || ["kill", "none", "settled"].contains(&name)
        || ["power", "end-"].iter().any(|beginning| name.starts_with(beginning));
    if is_taken {
        return Err(format!(
            "\"{name}\" already has a meaning among faults; expected another name"
        ));
    }
    let events = [name, &format!("end-{name}")].map(interned::text);
    let kind = interned::value(&format!("{name} {effect:?}"), FaultKind::of_file(events, effect));
    kind.define();
    additions.faults.push(kind);
    Ok(())
}

fn read_faults(file: &File, additions: &mut Additions, commands: &mut Commands) -> Resolved<()> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        start: Option<String>,
        end: Option<String>,
        #[serde(default)]
        restarts: bool,
    }
    for (name, Raw { start, end, restarts }) in tables(file, "faults", FAULT_FORM)? {
        if start.is_none() && (end.is_none() || !restarts) {
            return Err(wrong(
                file,
                "faults",
                format!("`{name}` has no `start`; expected {FAULT_FORM}"),
            ));
        }
        add_fault(additions, name, OwnEffect::Commands { restarts })
            .map_err(|problem| wrong(file, "faults", problem))?;
        for (field, command) in [("start", start), ("end", end)] {
            commands.extend(command.map(|command| (command_of("faults", name, field), command)));
        }
    }
    Ok(())
}

fn read_services(file: &File, additions: &mut Additions, commands: &mut Commands) -> Resolved<()> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        start: String,
        port: u16,
        ready: Option<String>,
        init: Option<String>,
        #[serde(default)]
        in_memory: bool,
    }
    let wrong = |problem: String| wrong(file, "services", problem);
    let nodes: Vec<String> = file.get_or("cluster.nodes", Vec::new()).unwrap_or_default();
    for (name, Raw { start, port, ready, init, in_memory }) in
        tables(file, "services", SERVICE_FORM)?
    {
        let is_of_node = name.strip_prefix('n').is_some_and(|number| number.parse::<u16>().is_ok());
        if is_of_node
            || nodes.iter().any(|node| node == name)
            || ["client", "hosts", "localhost"].contains(&name)
        {
            return Err(wrong(format!(
                "the name \"{name}\" is taken; expected one such as \"storage\""
            )));
        }
        if port == 0 {
            return Err(wrong(format!("`{name}` has the port 0; expected {SERVICE_FORM}")));
        }
        if additions.services.len() == SERVICES_MAX {
            return Err(wrong(format!("expected at most {SERVICES_MAX} services")));
        }
        additions.services.push(SharedService { name, port });
        for (field, command) in [("start", Some(start)), ("ready", ready), ("init", init)] {
            commands.extend(command.map(|command| (command_of("services", name, field), command)));
        }
        let kill = (!in_memory).then_some(("kill", OwnEffect::Kill(name)));
        for (verb, effect) in
            [("partition", OwnEffect::Cut(name)), ("pause", OwnEffect::Pause(name))]
                .into_iter()
                .chain(kill)
        {
            add_fault(additions, &format!("{verb}-{name}"), effect).map_err(wrong)?;
        }
    }
    Ok(())
}

fn forbidden_logs(file: &File, secrets: &Secrets) -> Resolved<Vec<LinePattern>> {
    const FIELD: &str = "forbidden_logs";
    const FORM: &str = "regular expressions, such as [\"panicked\", \"assertion .* failed\"]";
    let given = file.get_or("server.forbidden_logs", toml::Value::Array(Vec::new()))?;
    let all: Vec<String> =
        typed(&given).map_err(|_| wrong(file, FIELD, format!("found {given}; expected {FORM}")))?;
    all.iter()
        .map(|text| pattern(text, FORM, secrets).map_err(|problem| wrong(file, FIELD, problem)))
        .collect()
}

/// A stored workload has a variable wherever a pattern had a secret.
fn pattern(text: &str, form: &str, secrets: &Secrets) -> Result<LinePattern, String> {
    let shown = secrets.mask().text(&secrets.without_literals(text, Syntax::Template));
    // A variable without a value stays as text. No run starts then.
    match Regex::new(&secrets.filled(text).replace("${QUORATE_", "\\$\\{QUORATE_")) {
        Ok(pattern) if pattern.is_match("") => {
            Err(format!("\"{text}\" matches an empty line; expected {form}"))
        }
        Ok(regex) => Ok(LinePattern { regex, shown }),
        Err(error) => {
            let error = error.to_string();
            let why = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
            Err(format!(
                "\"{text}\": {why}; expected {form}. For this very text, write '{}'",
                regex::escape(text)
            ))
        }
    }
}

fn must_reach(
    file: &File,
    own_faults: &[&'static FaultKind],
    secrets: &Secrets,
) -> Resolved<Vec<MustReach>> {
    #[derive(Deserialize)]
    #[serde(untagged, deny_unknown_fields, expecting = "expected a text, or a table with `log`")]
    enum Raw {
        Log(String),
        Table { log: String, after: Option<String> },
    }
    let built_in = FaultKind::KINDS.iter().chain(own_faults).map(|kind| kind.name);
    let kinds: Vec<&str> = built_in.collect();
    let read = |(name, raw)| {
        let (log, after) = match raw {
            Raw::Log(log) => (log, None),
            Raw::Table { log, after } => (log, after),
        };
        let wrong = |problem| wrong(file, "must_reach", format!("`{name}`: {problem}"));
        let after =
            after.map(|kind| if kind == "kill" { FaultKind::CRASH.name.into() } else { kind });
        let after =
            after.map(|kind| named(&kind, &kinds, |name| name)).transpose().map_err(wrong)?;
        Ok(MustReach {
            name,
            log: pattern(&log, "a regular expression", secrets).map_err(wrong)?,
            after,
        })
    };
    tables(file, "must_reach", REACH_FORM)?.into_iter().map(read).collect()
}

fn redelivery(file: &File) -> Resolved<Option<Duration>> {
    let Some(given) = file.get::<String>("server.redelivery")? else { return Ok(None) };
    let time =
        parse_duration(&given.value).map_err(|problem| wrong(file, "redelivery", problem))?;
    Ok(Some(Duration::from_nanos(time)))
}

fn rule(file: &File, spec: &ClusterSpec) -> Resolved<Option<OwnRule>> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        command: String,
        #[serde(default)]
        operations: Vec<String>,
        #[serde(default)]
        final_operations: Vec<String>,
        timeout: Option<String>,
        object: Option<String>,
    }
    let Some(given) = file.get::<toml::Value>("server.rule")? else { return Ok(None) };
    let wrong = |problem: String| wrong(file, "rule", problem);
    let Raw { command, operations, final_operations, timeout, object } = typed(&given.value)
        .map_err(|problem| wrong(format!("{problem}. The form is {RULE_FORM}")))?;
    let timeout = timeout
        .map(|text| parse_duration(&text))
        .transpose()
        .map_err(|problem| wrong(format!("`timeout`: {problem}")))?;
    let names: Vec<&str> =
        operations.iter().chain(&final_operations).map(|name| interned::text(name)).collect();
    if command.trim().is_empty() || names.len() > Action::OWN_MAX {
        return Err(wrong(format!(
            "expected {RULE_FORM}, with at most {} operations",
            Action::OWN_MAX
        )));
    }
    for name in &names {
        let is_of_object = |object: &Object| {
            [Action::read_of(*object), Action::write_of(*object, 1)]
                .iter()
                .any(|action| action.name() == *name)
        };
        if functions::all_names().any(|known| known == *name)
            || Object::ALL.iter().any(is_of_object)
            || spec.has_own_operation(name)
        {
            return Err(wrong(format!(
                "`{name}` is an operation of an object; expected another name, such as `own_{name}`"
            )));
        }
        if name.is_empty()
            || !name.chars().all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '_' | '-'))
        {
            return Err(wrong(format!(
                "found the operation \"{name}\"; expected small letters, digits, `_` and `-`"
            )));
        }
    }
    let timeout = timeout.map_or(RULE_TIMEOUT, Duration::from_nanos);
    let is_named = |one: &Object| object.as_ref().is_none_or(|name| name == one.name());
    let objects: Vec<Object> =
        Object::ALL.into_iter().chain(spec.own_objects()).filter(is_named).collect();
    if objects.is_empty() {
        let name = object.unwrap_or_default();
        return Err(wrong(format!(
            "`object`: found \"{name}\"; expected one such as \"register\""
        )));
    }
    Ok(Some(OwnRule { command, timeout, operations: names, drawn: operations.len(), objects }))
}
