//! An entry of `server.objects` that declares an object with its operations and its model.

use quorate_databases::cluster::secrets::{Secrets, Syntax, hidden_in};
use quorate_harness::client::ONLY_ARGUMENT;
use quorate_harness::protocol::{Argument, Object, OwnFunction, OwnObject, typed};
use quorate_harness::support::interned;
use serde::Deserialize;

use super::secrets::remove_from_texts;

pub(super) const FORM: &str =
    "model = \"python3 model.py\" and operations = { add = \"1..9\", list = { reads = true } }";
const ARGUMENT_FORM: &str =
    "a range such as \"1..9\", \"unique\", or choices such as [\"a\", \"b\"]";
/// The fields that requests to client programs and templates have for other purposes.
const TAKEN_ARGUMENTS: [&str; 6] = ["key", "id", "op", "process", "context", "txn"];
const OPERATIONS_MAX: usize = 64;

/// What is wrong with an entry.
#[derive(Debug, thiserror::Error)]
pub(super) enum Mistake {
    #[error("{0}. The form is {FORM}")]
    Form(String),
    #[error(
        "found the name \"{0}\"; expected a small letter, then up to 39 small letters, digits and {1}"
    )]
    Name(String, char),
    #[error("`model` is empty; expected a command")]
    NoModel,
    #[error("expected at most {OPERATIONS_MAX} operations")]
    TooMany,
    #[error(
        "expected an operation that changes the object, and one with `reads = true`, which shows it after the last fault"
    )]
    OneSided,
    #[error("`{0}`: found {1}; expected {ARGUMENT_FORM}")]
    Argument(String, toml::Value),
    #[error(
        "`{0}`: found `{1} = true`; expected `reads = true`, or for an argument {ARGUMENT_FORM}"
    )]
    Flag(String, String),
    #[error(
        "`{0}`: found the choice {1}; expected integers, true, false, or words of letters, digits, `_` and `-`"
    )]
    Choice(String, toml::Value),
    #[error("`{0}`: requests already have a field `{1}`; expected another name")]
    Taken(String, String),
    #[error("`{0}`: two arguments are \"unique\", and would be equal; expected one")]
    TwoUnique(String),
}

/// Whether an entry is such a declaration. The promise of a known object is a word, or depends on one setting.
pub(super) fn is_declared(given: &toml::Value) -> bool {
    given.get("model").is_some_and(toml::Value::is_str) || given.get("operations").is_some()
}

/// The object has a mark for each choice that is a secret, and its declaration has a variable.
pub(super) fn read(name: &str, given: &toml::Value, secrets: &Secrets) -> Result<Object, Mistake> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Raw {
        model: String,
        operations: toml::Table,
    }
    let Raw { model, operations } = typed(given).map_err(Mistake::Form)?;
    if model.trim().is_empty() {
        return Err(Mistake::NoModel);
    }
    if operations.len() > OPERATIONS_MAX {
        return Err(Mistake::TooMany);
    }
    let name = plain(name, '-')?;
    let functions: Vec<OwnFunction> = operations
        .iter()
        .map(|(name, given)| function(name, given, secrets))
        .collect::<Result<_, _>>()?;
    let model = secrets.without_literals(&model, Syntax::Shell);
    let mut declared = given.as_table().cloned().unwrap_or_default();
    declared["model"] = model.as_str().into();
    remove_from_texts(&mut declared["operations"], secrets);
    let whole = format!("{name} = {declared} {functions:?}");
    let functions = interned::value(&whole, functions);
    let object = OwnObject::new((name, model), functions, declared).ok_or(Mistake::OneSided)?;
    Ok(Object::Own(interned::value(&whole, object)))
}

fn plain(name: &str, joiner: char) -> Result<&'static str, Mistake> {
    let is_plain = name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.len() <= 40
        && name
            .chars()
            .all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '_') || letter == joiner);
    if is_plain { Ok(interned::text(name)) } else { Err(Mistake::Name(name.to_owned(), joiner)) }
}

fn function(name: &str, given: &toml::Value, secrets: &Secrets) -> Result<OwnFunction, Mistake> {
    let only = || toml::Table::from_iter([(ONLY_ARGUMENT.to_owned(), given.clone())]);
    let mut fields = given.as_table().cloned().unwrap_or_else(only);
    let reads = fields.remove("reads").map_or(Ok(false), |reads| typed(&reads));
    let mut arguments = Vec::new();
    for (field, given) in &fields {
        if TAKEN_ARGUMENTS.contains(&field.as_str()) {
            return Err(Mistake::Taken(name.to_owned(), field.clone()));
        }
        if given.as_bool() == Some(true) {
            return Err(Mistake::Flag(name.to_owned(), field.clone()));
        }
        arguments.push((plain(field, '_')?, argument(name, given, secrets)?));
    }
    if arguments.iter().filter(|(_, argument)| *argument == Argument::Unique).count() > 1 {
        return Err(Mistake::TwoUnique(name.to_owned()));
    }
    Ok(OwnFunction { name: plain(name, '-')?, reads: reads.map_err(Mistake::Form)?, arguments })
}

fn argument(function: &str, given: &toml::Value, secrets: &Secrets) -> Result<Argument, Mistake> {
    // Templates put a choice into paths and bodies as it is.
    let is_word = |text: &str| {
        !text.is_empty()
            && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter))
    };
    let choice = |choice: &toml::Value| match choice {
        toml::Value::Integer(number) => Ok((*number).into()),
        toml::Value::Boolean(flag) => Ok((*flag).into()),
        toml::Value::String(text) if is_word(text) || text.contains("${QUORATE_") => {
            Ok(hidden_in(&secrets.filled(text).into(), secrets.mask()).into_owned())
        }
        other => Err(Mistake::Choice(function.to_owned(), other.clone())),
    };
    let range = |text: &str| {
        let (least, most) = text.split_once("..")?;
        let range =
            least.trim().parse().ok()?..=most.trim_start_matches('=').trim().parse().ok()?;
        (!range.is_empty()).then_some(Argument::Between(range))
    };
    match given {
        toml::Value::String(text) if text == "unique" => Ok(Argument::Unique),
        toml::Value::Array(choices) if !choices.is_empty() => {
            choices.iter().map(choice).collect::<Result<_, _>>().map(Argument::OneOf)
        }
        _ => (given.as_str().and_then(range))
            .ok_or_else(|| Mistake::Argument(function.to_owned(), given.clone())),
    }
}
