//! The fields that the tables `server` and `system` share for a client of the user: its program, the guarantee that it
//! should see, and what its errors mean.

use super::file::{Field, File};
use super::program::word;
use super::resolve::{Resolved, one_of};
use super::{Workload, slug};
use crate::cluster::own_server::ResponsePattern;
use crate::cluster::setup::Setup;
use crate::databases::live::Existing;
use crate::databases::own::TCP;
use crate::model::client::KnownError;
use crate::model::protocol::Object;
use crate::support::toml_text::TomlText as _;
use crate::worlds::program::Interface;

/// Their names in the table `system`.
pub(super) const FIELDS: [&str; 2] = ["client", "promise"];

/// Adds the fields of a table to a setup. Options are in the table `system`, and take precedence.
pub(super) fn read(file: &File, table: &str, setup: &mut Setup) -> Resolved<()> {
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
        setup.client_program = Some(value);
    }
    let guarantees = Interface::Http.guarantees();
    setup.promised = match field("promise")? {
        Some((name, field)) => {
            Some(one_of(&file.source, &field, &name, guarantees.iter().copied(), word)?)
        }
        None => (table == "server").then_some(guarantees[0]),
    };
    // If both match an error, its outcome is in doubt.
    for (name, is_definite) in [("server.info", false), ("server.fail", true)] {
        let Some(Field { value, place }) = file.get(name)? else { continue };
        for pattern in
            patterns(value).map_err(|problem| file.source.error(&place, name, problem))?
        {
            let name = slug(&pattern.to_string()).leak();
            let error =
                KnownError { pattern: "", name, is_definite, reason: "the workload says so" };
            setup.error_rules.push((pattern, Box::leak(Box::new(error))));
        }
    }
    Ok(())
}

/// Like [`read`] for the table `system`, where only `tcp://` has a guarantee that the user declares.
pub(super) fn read_for_system(
    file: &File,
    existing: Option<&Existing>,
    setup: &mut Setup,
) -> Resolved<()> {
    read(file, "system", setup)?;
    let tcp = existing.filter(|it| it.system.facts().name == TCP.facts().name);
    let (field, problem) = match tcp {
        Some(_) if setup.client_program.is_none() => (
            "system.url",
            "Quorate does not know the protocol of tcp://; expected --client, or `client` in [system]",
        ),
        Some(tcp) if tcp.nodes.iter().any(|node| node.port.is_none()) => {
            ("system.url", "tcp:// has no usual port; expected HOST:PORT for each node")
        }
        Some(_) => {
            setup.promised.get_or_insert(Interface::Http.guarantees()[0]);
            return Ok(());
        }
        None => (
            "system.promise",
            "only applies to tcp://; the guarantee of a known system follows from --read and --write",
        ),
    };
    file.place(field).map_or(Ok(()), |place| Err(file.source.error(place, field, problem)))
}

/// Statuses or codes, and parts of texts.
pub(super) fn patterns(given: Vec<toml::Value>) -> Result<Vec<ResponsePattern>, String> {
    let pattern = |value| match value {
        toml::Value::Integer(code @ 0..=0xffff_ffff) => Ok(ResponsePattern::Code(code as u32)),
        toml::Value::String(text) if !text.trim().is_empty() => Ok(ResponsePattern::Text(text)),
        other => Err(format!(
            "found {other}; expected a status such as 503, or a text such as \"not leader\""
        )),
    };
    given.into_iter().map(pattern).collect()
}

/// Rejects what a client program is not asked to do.
pub(super) fn check(file: &File, workload: &Workload) -> Resolved<()> {
    if workload.system.is_none_or(|real| real.system.setup().client_program.is_none()) {
        return Ok(());
    }
    let is_built_from_registers =
        matches!(workload.clients.registers.object, Object::Register | Object::FencedMutex);
    let object = Some("clients.object").filter(|_| !is_built_from_registers);
    let is_foreign = |name: &str| {
        name.starts_with("sql.")
            || ["system.value_size", "system.batch_size"].contains(&name)
            || Some(name) == object
    };
    let of_default = object.and_then(|_| file.first(["system.client"]));
    file.given().find(|(name, _)| is_foreign(name)).or(of_default).map_or(
        Ok(()),
        |(name, place)| {
            Err(file.source.error(
                place,
                name,
                "a client program only reads, writes and compares registers",
            ))
        },
    )
}

/// Writes the fields, except for those of errors, which only a server has.
pub(super) fn write(setup: &Setup, out: &mut String) {
    out.optional_field("client", setup.client_program.as_ref());
    out.optional_field("promise", setup.promised.map(word));
}
