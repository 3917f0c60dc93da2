//! The objects that clients operate on, and their functions.

use std::collections::BTreeMap;

use quorate_databases::driver::RealCluster;
use quorate_databases::own_server::functions::CAS;
use quorate_harness::generator::Mix;
use quorate_harness::program::Interface;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Object;
use quorate_harness::support::wording::list;

use super::file::{Field, File, Place};
use super::resolve::{Kind, NodeTraits, one_of};
use super::{Clients, WorkloadError};

/// The name of an object, which may have been given as that of a workload of Jepsen.
pub(super) fn usual_name(name: &str) -> &str {
    match &*name.to_ascii_lowercase() {
        "list-append" => Object::List.name(),
        "unique-ids" => Object::IdGenerator.name(),
        "lock" => Object::Mutex.name(),
        _ => name,
    }
}

/// The type of object: as the workload specifies, or the default of the nodes. Rejects fields that do not apply to it.
pub(super) fn object(file: &File, traits: &NodeTraits) -> Result<Object, WorkloadError> {
    let source = &file.source;
    let usual = traits.real.as_ref().and_then(|real| real.spec.usual_object());
    let field = match (file.get::<String>("clients.object")?, usual) {
        (Some(field), _) => Field { value: usual_name(&field.value).to_owned(), ..field },
        (None, Some(usual)) => Field { value: usual.name().to_owned(), place: Place::Default },
        (None, None) => return Ok(traits.objects[0]),
    };
    let supported = supported(traits);
    // Errors list the others only where they are supported.
    let common = [Object::Register, Object::Counter, Object::Set, Object::Queue, Object::Log];
    let all = Object::ALL.into_iter().chain(own(traits));
    let all = all.filter(|object| {
        supported.contains(object)
            || common.contains(object)
            || object.name().eq_ignore_ascii_case(&field.value)
    });
    let object = one_of(source, &field, "clients.object", all, Object::name)?;
    if !supported.contains(&object) {
        let names: Vec<&str> = supported.iter().map(|object| object.name()).collect();
        let problem =
            format!("{} has no {}; expected {}", traits.name, object.name(), list(&names));
        return Err(source.error(&field.place, "clients.object", problem));
    }
    if object.kind().reads_by_predicate
        && let Some((name, place)) = file.first(["sql.read", "sql.write"])
    {
        let problem = format!(
            "does not apply to {}, which reads Quorate's own table by predicate",
            object.name()
        );
        return Err(source.error(place, name, problem));
    }
    let foreign = [("writers", "clients.writers"), ("values", "clients.values")];
    let foreign = foreign.into_iter().filter(|(field, _)| !object.kind().fields.contains(field));
    match file.first(foreign.map(|(_, name)| name)) {
        None => Ok(object),
        Some((name, place)) => {
            let problem =
                format!("has no effect on a {}; expected object = \"register\"", object.name());
            Err(source.error(place, name, problem))
        }
    }
}

/// The objects of the nodes, and those that clients can build from them.
fn supported(traits: &NodeTraits) -> Vec<Object> {
    // In Maelstrom, a compare-and-set does not create its register.
    let has_locks =
        traits.has_cas && !matches!(traits.kind, Kind::Program(Interface::Maelstrom(_)));
    let built =
        Some(Object::FencedMutex).filter(|lock| has_locks && !traits.objects.contains(lock));
    traits.objects.iter().copied().chain(built).chain(own(traits)).collect()
}

fn own(traits: &NodeTraits) -> impl Iterator<Item = Object> {
    traits.real.iter().flat_map(|real| real.spec.own_objects())
}

/// Whether the resource of a lease checks tokens.
pub(super) fn fencing(file: &File, object: Object) -> Result<bool, WorkloadError> {
    const NAME: &str = "clients.fencing";
    match file.place(NAME) {
        Some(place) if !object.kind().fields.contains(&"fencing") => {
            let problem = "has no effect without leases; expected object = \"lease\" as well";
            Err(file.source.error(place, NAME, problem))
        }
        _ => file.get_or(NAME, true),
    }
}

/// The guarantee for the objects of these clients, given that of the store.
pub(crate) fn promise(clients: &Clients, store: Promise) -> Promise {
    let object = clients.registers.object;
    let kind = object.kind();
    if !clients.fencing && kind.fields.contains(&"fencing") {
        return Promise {
            condition: Condition::WrittenValues,
            because: "fencing = false: the resource ignores tokens".into(),
            rule: None,
            reason: "A client that stalls while its lease expires overwrites what the next holder wrote.".into(),
            remedy: "fencing = true".into(),
            source: "Burrows, \"The Chubby lock service for loosely-coupled distributed systems\", 2006",
        };
    }
    let Some(needed) = kind.relies_on else { return store };
    if store.condition.implies(needed) {
        // Without an invariant of their own, transactions have the level of the store.
        if !object.has_invariant() {
            return store;
        }
        let because = kind.because.map_or(store.because, str::to_owned);
        return Promise { condition: kind.strongest, because, remedy: String::new(), ..store };
    }
    let reason =
        format!("{} The {} workload relies on {}.", store.reason, object.name(), needed.name());
    Promise { condition: store.condition.min(Condition::WrittenValues), reason, ..store }
}

/// The functions of an object and their weights, reads before writes.
pub(super) fn weights(object: Object, mix: Mix) -> impl Iterator<Item = (&'static str, u32)> {
    let Mix { read, write, cas } = mix;
    let functions = object.kind().functions;
    // A single function is one that writes.
    let weights = [read, write, cas].into_iter().skip(usize::from(functions.len() == 1));
    functions.iter().copied().zip(weights)
}

pub(super) fn default_mix(object: Object) -> Mix {
    Mix { read: (object.kind().functions.len() > 1).into(), write: 1, cas: 0 }
}

/// The names that `mix` can have for an object.
fn weighted(object: Object) -> Vec<&'static str> {
    let functions = weights(object, Mix { read: 0, write: 0, cas: 0 }).map(|(name, _)| name);
    functions.chain((object == Object::Register).then_some("delete")).collect()
}

/// The weights of the functions.
pub(super) fn mix(file: &File, traits: &NodeTraits, object: Object) -> Result<Mix, WorkloadError> {
    type Weights = BTreeMap<String, i64>;
    let functions: Vec<&str> =
        weights(object, Mix { read: 0, write: 0, cas: 0 }).map(|(name, _)| name).collect();
    // Objects with a single function have no reads.
    let has_reads = functions.len() > 1;
    let Some(Field { value: said, place }) = file.get::<Weights>("clients.mix")? else {
        // A file that names its objects gets all that it offers. Earlier files keep their runs.
        let is_offered = |real: &RealCluster| {
            real.spec.stated(object) == Some(Condition::Linearizable)
                && real.spec.clients.offers(CAS)
        };
        let compares = object == Object::Register
            && !file.has("runbook")
            && traits.real.as_ref().is_some_and(is_offered);
        return Ok(if compares { Mix { read: 2, write: 1, cas: 1 } } else { default_mix(object) });
    };
    let wrong = |problem: String| Err(file.source.error(&place, "clients.mix", problem));
    if let Some((name, weight)) =
        said.iter().find(|(_, weight)| !(0..=Mix::WEIGHT_MAX.into()).contains(*weight))
    {
        return wrong(format!("{name} = {weight}; expected a weight from 0 to 1000"));
    }
    let known = weighted(object);
    let foreign = said.iter().find(|(name, _)| !known.contains(&name.as_str()));
    if let Some((name, weight)) = foreign {
        // In a file with several objects, the weights may be those of another one.
        let is_meant =
            |other: Object| said.iter().all(|(name, _)| weighted(other).contains(&name.as_str()));
        let spec = traits
            .real
            .as_ref()
            .map(|real| &real.spec)
            .filter(|spec| spec.stated(object).is_some());
        if spec.is_some_and(|spec| spec.clients.objects.iter().any(|(other, _)| is_meant(*other))) {
            return Ok(default_mix(object));
        }
        return wrong(format!(
            "{name} = {weight}, but a {} has no such function; expected {}",
            object.name(),
            list(&known)
        ));
    }
    let weight = |name: &str| said.get(name).map_or(0, |weight| *weight as u32);
    let cas = weight("cas");
    if cas > 0 && !traits.has_cas {
        return wrong(format!(
            "cas = {cas}, but {} has no compare-and-set; expected cas = 0",
            traits.name
        ));
    }
    if said.values().all(|weight| *weight == 0) {
        return wrong("all weights are 0; expected at least one above 0".to_owned());
    }
    let read = if has_reads { weight(functions[0]) } else { 0 };
    Ok(Mix { read, write: weight(functions[usize::from(has_reads)]), cas })
}
