//! The fields of a fault that put it into a sequence, aim it at a role, or time it.

use super::file::{Field, RawFault, Source};
use super::resolve::{Resolved, one_of};
use crate::model::nemesis::{After, Directions, FaultKind, NodeRole, Trigger};
use crate::support::toml_text::TomlText as _;

/// The fields that a kind of fault can have on a real system.
pub(super) fn fields(kind: &FaultKind) -> Vec<&'static str> {
    let mut fields = vec!["after"];
    fields.extend(kind.rolling.is_none().then_some("role"));
    fields.extend(kind.damages_files.then_some("files"));
    if *kind == FaultKind::CRASH {
        fields.extend(["when_file", "when_log"]);
    }
    fields
}

/// The directions of a fault. Only the first one of a workload has no `previous` one.
pub(super) fn read(
    source: &Source,
    raw: &RawFault,
    kind: &FaultKind,
    has_previous: bool,
) -> Resolved<Directions> {
    let wrong = |field: &Field<String>, name: &str, problem: &str| {
        Err(source.error(&field.place, &format!("nemesis.{name}"), problem))
    };
    let text = |name: &str| match raw.get::<String>(source, name)? {
        Some(field) if field.value.is_empty() => {
            Err(source.error(&field.place, &format!("nemesis.{name}"), "is empty"))
        }
        field => Ok(field),
    };

    let after = match text("after")? {
        Some(field) if !has_previous => {
            return wrong(
                &field,
                "after",
                "the first fault follows no other; expected it on a later fault",
            );
        }
        field => field
            .map(|field| one_of(source, &field, "nemesis.after", After::ALL, After::name))
            .transpose()?,
    };
    let role = match text("role")? {
        None => kind.directions.role,
        Some(field) => match one_of(source, &field, "nemesis.role", NodeRole::ALL, NodeRole::name)?
        {
            NodeRole::Same | NodeRole::Others if after.is_none() => {
                return wrong(
                    &field,
                    "role",
                    "refers to the first fault of a sequence; expected `after` as well",
                );
            }
            role => Some(role),
        },
    };
    let trigger = match (text("when_file")?, text("when_log")?) {
        (Some(_), Some(log)) => {
            return wrong(&log, "when_log", "conflicts with `when_file`; expected one of the two");
        }
        (file, log) => file
            .map(|pattern| Trigger::File(pattern.value.into()))
            .or(log.map(|line| Trigger::Log(line.value.into()))),
    };
    Ok(Directions { after, role, trigger, files: text("files")?.map(|pattern| pattern.value) })
}

pub(super) fn write(Directions { after, role, trigger, files }: &Directions, out: &mut String) {
    out.optional_field("after", after.map(After::name));
    out.optional_field("role", role.map(NodeRole::name));
    if let Some((name, value)) = trigger.as_ref().map(Trigger::field) {
        out.field(name, value);
    }
    out.optional_field("files", files.as_ref());
}
