//! The field `objects`, which names what a store of the user offers, and what it promises of each.

use quorate_checker::Isolation;
use quorate_databases::cluster::own_server::{BySetting, NamedSettings};
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::own_server::functions;
use quorate_harness::program::Interface;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::protocol::{Object, named};

use super::own_object;
use super::settings::by_setting;
use crate::file::{File, Place};
use crate::objects::usual_name;
use crate::program::word;
use crate::resolve::Resolved;

/// What a store can promise of an object, the strongest first.
fn promises(object: Object) -> Vec<Condition> {
    let levels =
        Isolation::ALL.map(Condition::Isolated).into_iter().filter(|_| object.has_transactions());
    let mut all: Vec<Condition> = match object {
        Object::Register => return Interface::Http.guarantees().to_vec(),
        Object::Set | Object::Counter => vec![Condition::Linearizable, Condition::Eventual],
        Object::Queue => {
            vec![Condition::Linearizable, Condition::ExactlyOnce, Condition::AtLeastOnce]
        }
        _ => [object.kind().strongest].into_iter().chain(levels).collect(),
    };
    if matches!(object, Object::Own(_)) {
        return all;
    }
    all.dedup();
    all.push(Condition::WrittenValues);
    all
}

/// The entry that offers an object, as errors show it.
pub(crate) fn entry_for(object: Object) -> String {
    let usual = if object.has_transactions() {
        Condition::Isolated(Isolation::Serializable)
    } else {
        object.kind().strongest
    };
    format!("{} = \"{}\"", object.name(), word(usual))
}

/// Reads the field from this table. Returns whether `--consistency` has become the promise of one of its objects.
pub(crate) fn read(
    file: &File,
    table: &str,
    settings: &NamedSettings,
    spec: &mut ClusterSpec,
) -> Resolved<bool> {
    let field = format!("{table}.objects");
    let promise = |object: Object, given: &toml::Value| {
        by_setting(given, settings, &|text| named(text, &promises(object), word))
    };
    let given = file.get_or(&field, toml::Value::Table(toml::Table::new()))?;
    let Some(all) = given.as_table().filter(|all| !all.is_empty() || !file.has(&field)) else {
        let form = "each object with its promise, as in { list = \"serializable\", mutex = \"linearizable\" }";
        return Err(file.error(&field, format!("found {given}; expected {form}")));
    };
    for (name, given) in all {
        let known = named(usual_name(name), &Object::ALL, Object::name);
        if own_object::is_declared(given) {
            let wrong = |problem: String| file.error(&field, format!("`{name}`: {problem}"));
            if known.is_ok() {
                let problem = format!(
                    "Quorate has an object of that name; expected another, such as `my-{name}`"
                );
                return Err(wrong(problem));
            }
            let object = own_object::read(name, given, &spec.secrets)
                .map_err(|mistake| wrong(mistake.to_string()))?;
            spec.clients.objects.push((object, BySetting::Fixed(Condition::Linearizable)));
            continue;
        }
        let object = known.map_err(|problem| {
            file.error(&field, format!("{problem}. An object of your own has {}", own_object::FORM))
        })?;
        if spec.stated(object).is_some() {
            return Err(file.error(
                &field,
                format!("`{name}` is another name of {}; expected each object once", object.name()),
            ));
        }
        let promise = promise(object, given)
            .map_err(|problem| file.error(&field, format!("`{name}`: {problem}")))?;
        spec.clients.objects.push((object, promise));
    }
    let is_of_file = |name: &&str| matches!(file.place(name), Some(Place::File(_)));
    let of_registers =
        ["server.promise", "system.promise", "server.quorums"].into_iter().find(is_of_file);
    let has_registers = spec.stated(Object::Register).is_some();
    if let Some(other) = of_registers.filter(|_| has_registers) {
        return Err(file.error(
            other,
            "`objects` already has the promise of registers; expected one of the two",
        ));
    }
    let has_template =
        file.get_or("server.http", toml::Table::new()).is_ok_and(|http| http.contains_key("write"));
    spec.clients.lacks_registers =
        !all.is_empty() && !has_registers && of_registers.is_none() && !has_template;

    let all: Vec<Object> = Object::ALL.into_iter().chain(spec.own_objects()).collect();
    let chosen = file
        .get::<String>("clients.object")?
        .and_then(|field| named(usual_name(&field.value), &all, Object::name).ok());
    let object = chosen.or(spec.usual_object()).unwrap_or_default();
    let follows_registers = matches!(object, Object::Register | Object::FencedMutex)
        || functions::change_of(object).is_some();
    let option = file
        .get::<toml::Value>("system.promise")?
        .filter(|field| matches!(field.place, Place::Option(_)));
    let Some(option) = option.filter(|_| spec.stated(object).is_some() || !follows_registers)
    else {
        return Ok(false);
    };
    let promise =
        promise(object, &option.value).map_err(|problem| file.error("system.promise", problem))?;
    match spec.clients.objects.iter_mut().find(|(own, _)| *own == object) {
        Some((_, stated)) => *stated = promise,
        None => spec.clients.objects.push((object, promise)),
    }
    Ok(true)
}

/// The value of the field; `None` if it has no objects.
pub(crate) fn written(spec: &ClusterSpec) -> Option<toml::Value> {
    fn value(promise: &BySetting<Condition>) -> toml::Value {
        match promise {
            BySetting::Fixed(condition) => word(*condition).into(),
            BySetting::Cases(setting, cases) => {
                let cases = cases.iter().map(|(name, case)| (name.clone(), value(case)));
                toml::Value::Table(
                    [(setting.clone(), toml::Value::Table(cases.collect()))].into_iter().collect(),
                )
            }
        }
    }
    let all = spec.clients.objects.iter().map(|(object, promise)| match object {
        Object::Own(own) => (own.name.to_owned(), own.declared.clone().into()),
        _ => (object.name().to_owned(), value(promise)),
    });
    (!spec.clients.objects.is_empty()).then(|| toml::Value::Table(all.collect()))
}
