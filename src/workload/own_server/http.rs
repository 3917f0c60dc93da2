//! The table `server.http`: the templates of requests, and what responses mean.

use std::collections::BTreeMap;

use hyper::header::{HeaderName, HeaderValue};
use hyper::{Method, Uri};
use quorate_databases::cluster::own_server::{
    HttpApi, NamedSettings, Redirects, RequestTemplate, ResponsePattern, filled, variable_of,
    variables_in,
};
use quorate_databases::cluster::secrets::Secrets;
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::own_server::functions;
use quorate_harness::object::Call;
use quorate_harness::protocol::Object;
use serde::Deserialize;

use super::objects::entry_for;
use super::{secrets, wrong};
use crate::client_program::patterns;
use crate::file::File;
use crate::resolve::Resolved;

#[derive(Deserialize)]
struct Raw {
    /// Of any type, since the error of a deserialiser would quote a secret.
    headers: Option<toml::Value>,
    value: Option<String>,
    siblings: Option<String>,
    context: Option<String>,
    #[serde(default)]
    ok: Vec<toml::Value>,
    missing: Option<Vec<toml::Value>>,
    differs: Option<Vec<toml::Value>>,
    rejected: Option<Vec<toml::Value>>,
    redirects: Option<toml::Value>,
    #[serde(flatten)]
    templates: BTreeMap<String, toml::Value>,
}

/// The fields of [`Raw`] that are no templates.
const OTHERS: [&str; 9] = [
    "headers",
    "value",
    "siblings",
    "context",
    "ok",
    "missing",
    "differs",
    "rejected",
    "redirects",
];

impl Raw {
    fn template(&self, name: &str) -> Option<&str> {
        self.templates.get(name)?.as_str()
    }

    /// The names and values of the headers, in the order of their names.
    fn headers(&self) -> Result<BTreeMap<&str, &str>, String> {
        let Some(given) = &self.headers else { return Ok(BTreeMap::new()) };
        let texts = |table: &'_ toml::Table| table.values().all(toml::Value::is_str);
        let table = given.as_table().filter(|table| texts(table)).ok_or(
            "`headers`: expected a table of texts, such as { Authorization = \"Bearer $TOKEN\" }",
        )?;
        Ok(table.iter().filter_map(|(name, value)| Some((&**name, value.as_str()?))).collect())
    }
}

pub(super) fn api(
    file: &File,
    spec: &ClusterSpec,
    settings: &NamedSettings,
    own_operations: &[&'static str],
    found: &mut Secrets,
) -> Resolved<HttpApi> {
    let raw = file.get::<Raw>("server.http")?.ok_or_else(|| wrong(file, "http", "is missing"))?;
    if raw.value.siblings.is_some() || raw.value.context.is_some() {
        let quorums: toml::Table = file.get_or("server.quorums", toml::Table::new())?;
        if quorums
            .get("versions")
            .is_none_or(|versions| matches!(versions.as_str(), Some("timestamps" | "counters")))
        {
            return Err(wrong(
                file,
                "http",
                "`siblings` and `context` are about concurrent values; expected versions = \"vector-clocks\" in [server.quorums]",
            ));
        }
    }
    checked(raw.value, spec, settings, own_operations, found)
        .map_err(|problem| wrong(file, "http", problem))
}

/// The calls of the objects that are offered.
fn offered_calls(raw: &Raw, spec: &ClusterSpec) -> Vec<&'static Call> {
    let mut all: Vec<&Call> =
        spec.clients.objects.iter().flat_map(|(object, _)| object.kind().calls).collect();
    if !spec.clients.lacks_registers {
        all.extend(Object::Register.kind().calls);
    }
    for (object, change, _) in functions::OBJECTS {
        if raw.templates.contains_key(change) && !spec.has_own_operation(change) {
            all.extend(if object == Object::List {
                Call::OF_SINGLE_LIST
            } else {
                object.kind().calls
            });
        }
    }
    all
}

/// Why a field is of no use, given the names of the templates that are.
fn unused(name: &str, used: &[&str]) -> String {
    let owner = Object::ALL
        .into_iter()
        .find(|object| object.kind().calls.iter().any(|call| call.name == name));
    match (functions::OBJECTS.iter().find(|(.., read)| *read == name), owner) {
        (Some((_, change, _)), _) => {
            format!("`{name}` has no effect alone; expected `{change}` as well")
        }
        (_, Some(Object::Register)) => {
            format!("`{name}` has no effect alone; expected `read` and `write`")
        }
        (_, Some(object)) => format!(
            "`{name}` has no effect alone; expected {} in [server.objects]",
            entry_for(object)
        ),
        (None, None) => {
            let further: Vec<&str> =
                functions::further().filter(|name| !used.contains(name)).collect();
            let known = [used, &further, &OTHERS].concat();
            format!("unknown field `{name}`, expected one of `{}`", known.join("`, `"))
        }
    }
}

/// The templates, by the names of their fields.
fn templates(
    raw: &Raw,
    spec: &ClusterSpec,
    settings: &[(&str, String)],
    own_operations: &[&'static str],
) -> Result<BTreeMap<&'static str, RequestTemplate>, String> {
    const BOTH: &[&str] = &["key", "value"];
    let mut wanted: Vec<(&'static str, &[&str])> =
        offered_calls(raw, spec).iter().map(|call| (call.name, call.arguments)).collect();
    wanted.extend((!spec.clients.lacks_registers).then_some((functions::CREATE, BOTH)));
    wanted.extend(own_operations.iter().map(|name| (*name, &[][..])));
    let mut used: Vec<&str> = wanted.iter().map(|(name, _)| *name).collect();
    let has_read = |name: &str| functions::OBJECTS.iter().any(|(.., read)| *read == name);
    used.extend(
        used.iter().any(|name| has_read(name) && !used.contains(&"read")).then_some("read"),
    );
    if let Some(name) = raw.templates.keys().find(|name| !used.contains(&name.as_str())) {
        return Err(unused(name, &used));
    }
    let of_own: Vec<&str> =
        spec.own_objects().flat_map(|object| object.kind().calls).map(|call| call.name).collect();
    let is_taken = |name: &&&str| {
        OTHERS.contains(name) || wanted.iter().filter(|(other, _)| other == *name).count() > 1
    };
    if let Some(name) = of_own.iter().find(is_taken) {
        return Err(format!(
            "`{name}` would have two meanings; expected another name for that operation"
        ));
    }
    let mut all = BTreeMap::new();
    for (name, arguments) in wanted {
        let variables: Vec<String> =
            arguments.iter().map(|argument| argument.to_ascii_uppercase()).collect();
        let variables: Vec<&str> = variables.iter().map(String::as_str).collect();
        let example = format!(
            "{name} = \"POST /{name}{}\"",
            variables.iter().map(|variable| format!("/${variable}")).collect::<Vec<_>>().concat()
        );
        let text = match raw
            .templates
            .get(name)
            .or_else(|| raw.templates.get("read").filter(|_| has_read(name)))
        {
            Some(given) => given.as_str().ok_or_else(|| {
                format!("`{name}`: found {given}; expected a template, such as {example}")
            })?,
            None if [
                functions::CAS,
                functions::CREATE,
                functions::DELETE,
                functions::FENCED_WRITE,
            ]
            .contains(&name)
                && !of_own.contains(&name) =>
            {
                continue;
            }
            None => {
                return Err(format!(
                    "missing field `{name}`; expected a template, such as {example}"
                ));
            }
        };
        let further: &[&str] = match name {
            "write" | functions::DELETE => &["CONTEXT", "PROCESS"],
            _ if own_operations.contains(&name) => &["KEY", "VALUE", "PROCESS"],
            _ => &["PROCESS"],
        };
        // A release may go by the owner instead of the token.
        let (optional, variables): (Vec<&str>, Vec<&str>) = variables
            .into_iter()
            .partition(|variable| *variable == "TOKEN" && name != functions::FENCED_WRITE);
        let optional = further.iter().chain(&optional).map(|variable| (*variable, "1".to_owned()));
        let optional: Vec<_> = settings.iter().cloned().chain(optional).collect();
        all.insert(
            name,
            template(text, &variables, &optional)
                .map_err(|problem| format!("`{name}`: {problem}"))?,
        );
    }
    Ok(all)
}

/// A write without its context would leave siblings behind, and the store would be blamed for them.
fn check_context(raw: &Raw) -> Result<(), String> {
    let has_it = |text: &str| variables_in(text).any(|name| name == "CONTEXT");
    let (is_in_headers, delete) =
        (raw.headers()?.values().any(|value| has_it(value)), raw.template(functions::DELETE));
    let problem = match (&raw.context, raw.template("write").is_some_and(has_it) || is_in_headers) {
        _ if raw.siblings.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) => {
            "`siblings`: expected a JSON pointer, such as \"/values\" or \"/versions/*/value\""
        }
        (Some(place), _) if !place.starts_with('/') && HeaderName::try_from(place).is_err() => {
            "`context`: expected a JSON pointer, or the name of a header"
        }
        (Some(_), false) => "`context` is never sent; expected $CONTEXT in `write` or in `headers`",
        (Some(_), true) if delete.is_some_and(|delete| !has_it(delete)) && !is_in_headers => {
            "`delete` does not say which values it removes; expected $CONTEXT in it, or no `delete`"
        }
        (None, is_used) if is_used || delete.is_some_and(has_it) => {
            "$CONTEXT has no source; expected `context` with a JSON pointer or the name of a header"
        }
        _ => return Ok(()),
    };
    Err(problem.to_owned())
}

/// The headers, with variables in the place of their secrets. No error quotes a value.
fn headers(
    raw: &Raw,
    spec: &ClusterSpec,
    settings: &[(&str, String)],
    found: &mut Secrets,
) -> Result<Vec<(String, String)>, String> {
    let arguments = offered_calls(raw, spec).into_iter().flat_map(|call| call.arguments);
    let arguments: Vec<String> = arguments.map(|name| name.to_ascii_uppercase()).collect();
    let of_requests: Vec<&str> = (arguments.iter().map(String::as_str))
        .chain(["KEY", "VALUE", "CONTEXT", "PROCESS"])
        .chain(settings.iter().map(|(name, _)| *name))
        .collect();
    let mut headers = Vec::new();
    for (name, value) in raw.headers()? {
        if HeaderName::try_from(name).is_err() {
            let name = name.split([':', ' ']).next().unwrap_or_default();
            return Err(format!(
                "`headers`: the name that begins with {name:?} is no valid header"
            ));
        }
        let template = secrets::header((name, value), &of_requests, found)?;
        let is_misspelt = |variable: &&str| {
            variable.starts_with("QUORATE_")
                && !secrets::is_for_secret(variable)
                && found.value(variable).is_none()
        };
        if let Some(unknown) = found.names().find(is_misspelt).filter(|_| !settings.is_empty()) {
            return Err(format!(
                "`headers`: there is no variable ${unknown}; expected that of a setting"
            ));
        }
        let of_secrets = found.variables().map(|(name, value)| (name, value.to_owned()));
        let variables: Vec<(&str, String)> = settings.iter().cloned().chain(of_secrets).collect();
        if HeaderValue::try_from(filled(&template, &variables)).is_err() {
            return Err(format!(
                "`headers`: {name} is no valid header; expected a value without line breaks or control characters"
            ));
        }
        headers.push((name.to_owned(), template));
    }
    Ok(headers)
}

fn checked(
    raw: Raw,
    spec: &ClusterSpec,
    settings: &NamedSettings,
    own_operations: &[&'static str],
    found: &mut Secrets,
) -> Result<HttpApi, String> {
    // If all values of a setting fit into a path or a header at once, then each one does.
    let settings: Vec<(&str, String)> =
        settings.0.iter().map(|(name, values)| (variable_of(name), values.concat())).collect();
    check_context(&raw)?;
    let headers = headers(&raw, spec, &settings, found)?;
    // A template may repeat the secret of a header.
    let of_secrets = found.names().filter(|name| secrets::is_for_secret(name));
    let variables: Vec<(&str, String)> =
        settings.into_iter().chain(of_secrets.map(|name| (name, "1".to_owned()))).collect();
    let templates = templates(&raw, spec, &variables, own_operations)?;
    let listed = |name: &str, given: Option<Vec<toml::Value>>, usual: &[u32]| match given {
        None => Ok(usual.iter().copied().map(ResponsePattern::Code).collect()),
        Some(given) => {
            patterns(given, &spec.secrets).map_err(|problem| format!("`{name}`: {problem}"))
        }
    };
    if raw.value.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) {
        return Err("`value`: expected a JSON pointer, such as \"/value\" or \"/results/0/$KEY\""
            .to_owned());
    }
    let has = |name| templates.contains_key(name);
    if !has(functions::CAS) && (has(functions::CREATE) || raw.differs.is_some()) {
        return Err("`create` and `differs` have no effect without `cas`".to_owned());
    }
    let redirects = match raw.redirects {
        None | Some(toml::Value::Boolean(true)) => Redirects::ByLocation,
        Some(toml::Value::Boolean(false)) => Redirects::Never,
        Some(toml::Value::String(pointer)) if pointer.starts_with('/') => {
            Redirects::ByBody(pointer)
        }
        Some(other) => {
            return Err(format!(
                "`redirects`: found {other}; expected true, false, or a JSON pointer such as \"/leader\""
            ));
        }
    };
    Ok(HttpApi {
        templates,
        headers,
        value: raw.value,
        siblings: raw.siblings,
        context: raw.context,
        ok: listed("ok", Some(raw.ok), &[])?,
        missing: listed("missing", raw.missing, &[404])?,
        differs: listed("differs", raw.differs, &[412])?,
        lists_rejections: raw.rejected.is_some(),
        rejected: listed("rejected", raw.rejected, &[409])?,
        redirects,
    })
}

/// Parses `METHOD /PATH BODY`, which must have these variables, and may have those of the settings.
pub(super) fn template(
    text: &str,
    variables: &[&str],
    settings: &[(&str, String)],
) -> Result<RequestTemplate, String> {
    let mut parts = text.trim().splitn(3, ' ').map(str::trim);
    let [method, path, body] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let numbers: Vec<(&str, String)> = variables
        .iter()
        .map(|name| (*name, "1".to_owned()))
        .chain(settings.iter().cloned())
        .collect();
    let known: Vec<&str> = numbers.iter().map(|(name, _)| *name).collect();
    let is_path = path.starts_with('/') && filled(path, &numbers).parse::<Uri>().is_ok();
    let method =
        Method::try_from(method).ok().filter(|_| is_path && !method.contains(char::is_lowercase));
    let method = method.ok_or_else(|| {
        format!("found \"{text}\"; expected a method, a path and perhaps a body, such as \"PUT /keys/$KEY $VALUE\"")
    })?;
    if let Some(name) = variables_in(text).find(|name| !known.contains(name)) {
        return Err(format!("it has no variable ${name}; expected ${}", known.join(", $")));
    }
    // Without the key, all registers would be one, and the server would be blamed for that.
    if let Some(name) = variables.iter().find(|name| variables_in(text).all(|used| used != **name))
    {
        return Err(format!("found \"{text}\"; expected ${name} in its path or its body"));
    }
    Ok(RequestTemplate { method, path: path.to_owned(), body: body.to_owned() })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::template;

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn a_template_that_is_accepted_makes_a_valid_request(text in "(GET|P T|get|é) ?[/a?% é\"{<]{0,4}\\$KEY[ a{\n]{0,4}") {
            if let Ok(template) = template(&text, &["KEY"], &[]) {
                let path = quorate_databases::cluster::own_server::filled(&template.path, &[("KEY", "-12".to_owned())]);
                prop_assert!(hyper::Request::builder().method(template.method).uri(path).body(()).is_ok());
            }
        }
    }
}
