//! The fields that the tables `server` and `system` share for a client of the user: its program, the guarantee that it
//! should see, and what its errors mean.

use std::sync::Arc;

use quorate_databases::cluster::own_server::MustReach;
use quorate_databases::cluster::own_server::{
    ErrorRule, NamedSettings, OwnRule, ResponsePattern, ServerInterface,
};
use quorate_databases::cluster::secrets::Secrets;
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::driver::Existing;
use quorate_databases::own_server::{TCP, functions};
use quorate_harness::program::Interface;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::protocol::{Object, named};
use quorate_harness::support::toml_text::TomlText as _;

use super::Workload;
use super::file::{Field, File, Place};
use super::own_server::objects;
use super::program::word;
use super::resolve::{Resolved, many_of};

/// Their names in the table `system`.
pub(super) const FIELDS: [&str; 4] = ["client", "promise", "operations", "objects"];

/// The built-in clients have so many of the further operations.
const OF_PROTOCOLS: usize = 2;

pub(super) fn promise(text: &str) -> Result<Condition, String> {
    named(text, Interface::Http.guarantees(), word)
}

/// Adds the fields of a table to a spec. Options are in the table `system`, and take precedence.
pub(super) fn read(
    file: &File,
    table: &str,
    settings: &NamedSettings,
    spec: &mut ClusterSpec,
) -> Resolved<()> {
    let field = |name: &str| -> Resolved<Option<(String, Field<String>)>> {
        let names = ["system", table].map(|table| format!("{table}.{name}"));
        let Some((name, _)) = file.first(names.iter().map(String::as_str)) else { return Ok(None) };
        Ok(file.get(name)?.map(|field| (name.to_owned(), field)))
    };
    if let Some((name, Field { value, place })) = field("client")? {
        if value.trim().is_empty() {
            return Err(file.source.error(
                &place,
                &name,
                "empty command; expected one such as \"python3 client.py\"",
            ));
        }
        spec.clients.program = Some(value);
    }
    let is_of_object = objects::read(file, table, settings, spec)?;
    if let Some(Field { value, .. }) =
        file.get::<String>("system.promise")?.filter(|_| !is_of_object)
    {
        spec.promised =
            Some(promise(&value).map_err(|problem| file.error("system.promise", problem))?);
    }
    let name = format!("{table}.operations");
    // They were announced for the program in the file.
    let is_replaced = matches!(file.place("system.client"), Some(Place::Option(_)));
    if let Some(field) = file.get(&name)?.filter(|_| !is_replaced) {
        let all: Vec<&str> = functions::optional()
            .take(if spec.clients.program.is_some() { usize::MAX } else { OF_PROTOCOLS })
            .collect();
        spec.clients.operations.extend(many_of(&file.source, &field, &name, &all, |name| name)?);
    }
    // If both match an error, its outcome is in doubt.
    for (name, is_definite) in [("server.info", false), ("server.fail", true)] {
        let Some(Field { value, place }) = file.get(name)? else { continue };
        for pattern in patterns(value, &spec.secrets)
            .map_err(|problem| file.source.error(&place, name, problem))?
        {
            spec.clients.error_rules.push(ErrorRule { pattern, is_definite });
        }
    }
    Ok(())
}

/// Like [`read`] for the table `system`, where only `tcp://` has a guarantee that the user declares.
pub(super) fn read_for_system(
    file: &File,
    existing: Option<&Existing>,
    spec: &mut ClusterSpec,
) -> Resolved<()> {
    read(file, "system", &NamedSettings::default(), spec)?;
    let tcp = existing.filter(|it| it.real.system.facts().name == TCP.facts().name);
    let (field, problem) = match tcp {
        Some(_) if spec.clients.program.is_none() => (
            "system.url",
            "Quorate does not know the protocol of tcp://; expected --client, or `client` in [system]",
        ),
        Some(tcp) if tcp.nodes.iter().any(|node| node.port.is_none()) => {
            ("system.url", "tcp:// has no usual port; expected HOST:PORT for each node")
        }
        Some(_) => {
            spec.promised.get_or_insert(Interface::Http.guarantees()[0]);
            return Ok(());
        }
        None if file.has("system.objects") => (
            "system.objects",
            "only applies to tcp://; expected --object for one object of a known system",
        ),
        None if file.has("system.operations") => (
            "system.operations",
            "only applies to tcp://; expected Quorate's own client for the further operations of a known system",
        ),
        None => (
            "system.promise",
            "only applies to tcp://; the guarantee of a known system follows from --read and --write",
        ),
    };
    file.place(field).map_or(Ok(()), |place| Err(file.source.error(place, field, problem)))
}

/// Statuses or codes, and parts of texts. A stored workload has a variable wherever such a text had a secret.
pub(super) fn patterns(
    given: Vec<toml::Value>,
    secrets: &Secrets,
) -> Result<Vec<ResponsePattern>, String> {
    let pattern = |value| match value {
        toml::Value::Integer(code @ 0..=0xffff_ffff) => Ok(ResponsePattern::Code(code as u32)),
        toml::Value::String(text) if !text.trim().is_empty() => {
            Ok(ResponsePattern::Text(secrets.filled(&text)))
        }
        other => Err(format!(
            "found {other}; expected a status such as 503, or a text such as \"not leader\""
        )),
    };
    given.into_iter().map(pattern).collect()
}

/// Rejects what the clients of the user do not offer.
pub(super) fn check(file: &File, workload: &Workload) -> Resolved<()> {
    let object = workload.clients.registers.object;
    if !workload.has_offered_object() {
        let table = if workload.own_server().is_some() { "server" } else { "system" };
        let entry = format!("{} in [{table}.objects]", objects::entry_for(object));
        let problem = match functions::change_of(object) {
            Some(change) => format!(
                "these clients cannot {change}; expected a template `{change}`, or operations = [\"{change}\"] beside `client`, or {entry}"
            ),
            None => format!("these clients offer no {}; expected {entry}", object.name()),
        };
        return Err(file.error("clients.object", problem));
    }
    if workload.sends_calls() && !workload.clients.fencing {
        return Err(file.error(
            "clients.fencing",
            "only applies to a built-in client; expected no such field",
        ));
    }
    let is_foreign = |name: &str| {
        name.starts_with("sql.") || ["system.value_size", "system.batch_size"].contains(&name)
    };
    match file.given().find(|(name, _)| is_foreign(name) && workload.client_program().is_some()) {
        Some((name, _)) => {
            Err(file
                .error(name, "only applies to Quorate's own client, and no client program gets it"))
        }
        None => Ok(()),
    }
}

/// Writes the fields, except for those of errors, which only a server has.
pub(super) fn write(spec: &ClusterSpec, out: &mut String) {
    out.optional_field("client", spec.clients.program.as_ref());
    let server = spec.server.as_deref();
    let is_fixed = server.is_none_or(|it| it.promise.is_none() && it.quorums.is_none());
    let is_needed = !spec.clients.lacks_registers && spec.stated(Object::Register).is_none();
    out.optional_field("promise", spec.promised.filter(|_| is_fixed && is_needed).map(word));
    if let Some(objects) = objects::written(spec) {
        out.formatted_field("objects", &objects.to_string());
    }
    if !spec.clients.operations.is_empty()
        && !server.is_some_and(|it| matches!(it.interface, ServerInterface::Http(_)))
    {
        out.field("operations", spec.clients.operations.iter().copied().collect::<Vec<_>>());
    }
}

impl Workload {
    /// Whether its nodes are servers that Quorate only knows from the user's description.
    pub fn is_described(&self) -> bool {
        self.real().is_some_and(|real| real.spec.promised.is_some())
    }

    /// Whether the templates or the client of the user have this further operation.
    pub fn offers(&self, operation: &str) -> bool {
        self.real().is_some_and(|real| real.spec.clients.operations.contains(operation))
    }

    /// Whether a client program or templates carry out its operations.
    pub(super) fn sends_calls(&self) -> bool {
        self.client_program().is_some()
            || self
                .own_server()
                .is_some_and(|server| matches!(server.interface, ServerInterface::Http(_)))
    }

    /// The promise that `objects` has for the object of this run.
    pub fn stated_promise(&self) -> Option<Condition> {
        self.real()?.spec.stated(self.clients.registers.object)
    }

    /// Whether clients build their locks from reads and compare-and-sets, since the store has none of its own.
    pub fn builds_locks(&self) -> bool {
        self.clients.registers.object == Object::FencedMutex && self.stated_promise().is_none()
    }

    /// Whether its store has lists, but no transactions.
    pub fn has_single_accesses(&self) -> bool {
        self.is_described()
            && self.clients.registers.object == Object::List
            && self.stated_promise().is_none()
    }

    /// The objects that the user has offered, registers first.
    pub fn offered_objects(&self) -> Vec<Object> {
        let Some(clients) = self.real().map(|real| &real.spec.clients) else { return Vec::new() };
        let mut all = Vec::from_iter((!clients.lacks_registers).then_some(Object::Register));
        let by_operation =
            functions::OBJECTS.into_iter().filter(|(_, change, _)| self.offers(change));
        for object in clients
            .objects
            .iter()
            .map(|(object, _)| *object)
            .chain(by_operation.map(|(object, ..)| object))
        {
            if !all.contains(&object) {
                all.push(object);
            }
        }
        all
    }

    /// Whether its clients have its object. A built-in client has all of its system, and a program may replace that client.
    pub(super) fn has_offered_object(&self) -> bool {
        let object =
            if self.builds_locks() { Object::Register } else { self.clients.registers.object };
        !self.is_described() || !self.sends_calls() || self.offered_objects().contains(&object)
    }

    /// The lines that its nodes must log.
    pub fn must_reach(&self) -> &[MustReach] {
        self.own_server().map_or(&[], |server| &server.additions.must_reach)
    }

    /// The same workload for a reproduction, which only has to reach its bug.
    #[must_use]
    pub fn without_must_reach(&self) -> Self {
        let mut workload = self.clone();
        if let Some(server) =
            workload.target.real_mut().and_then(|real| real.spec_mut().server.as_mut())
        {
            let server = Arc::make_mut(server);
            server.additions.must_reach.clear();
            server.fields.remove("must_reach");
        }
        workload
    }

    /// The rule of the user that judges its history, if there is one.
    pub fn own_rule(&self) -> Option<&OwnRule> {
        let rule = self.own_server()?.additions.rule.as_ref()?;
        (rule.objects.contains(&self.clients.registers.object) && !self.is_probe()).then_some(rule)
    }
}
