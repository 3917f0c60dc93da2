//! The table `server.http`: the templates of requests, and what responses mean.

use std::collections::BTreeMap;

use hyper::header::{HeaderName, HeaderValue};
use hyper::{Method, Uri};
use quorate_harness::protocol::Object;
use quorate_harness::support::sorted::SortedMap;
use serde::Deserialize;

use super::wrong;
use crate::cluster::own_server::{
    HttpApi, NamedSettings, RequestTemplate, ResponsePattern, filled, variable_of, variables_in,
};
use crate::databases::own::functions;
use crate::workloads::client_program::patterns;
use crate::workloads::file::File;
use crate::workloads::resolve::Resolved;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Raw {
    read: String,
    write: String,
    cas: Option<String>,
    create: Option<String>,
    delete: Option<String>,
    append: Option<String>,
    increment: Option<String>,
    add: Option<String>,
    read_list: Option<String>,
    read_counter: Option<String>,
    read_set: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    value: Option<String>,
    siblings: Option<String>,
    context: Option<String>,
    #[serde(default)]
    ok: Vec<toml::Value>,
    missing: Option<Vec<toml::Value>>,
    differs: Option<Vec<toml::Value>>,
    redirects: Option<bool>,
}

pub(super) fn api(file: &File, settings: &NamedSettings) -> Resolved<HttpApi> {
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
    checked(raw.value, settings).map_err(|problem| wrong(file, "http", problem))
}

/// The templates, by the names of their fields.
fn templates(
    raw: &Raw,
    settings: &[(&str, String)],
) -> Result<SortedMap<&'static str, RequestTemplate>, String> {
    const KEY: &[&str] = &["KEY"];
    const BOTH: &[&str] = &["KEY", "VALUE"];
    let mut all = vec![
        ("read", Some(&raw.read), KEY),
        ("write", Some(&raw.write), BOTH),
        (functions::CAS, raw.cas.as_ref(), &["KEY", "VALUE", "EXPECTED"]),
        ("create", raw.create.as_ref(), BOTH),
        (functions::DELETE, raw.delete.as_ref(), KEY),
    ];
    for (object, change, read) in functions::OBJECTS {
        let (of_change, of_read) = match object {
            Object::List => (&raw.append, &raw.read_list),
            Object::Counter => (&raw.increment, &raw.read_counter),
            _ => (&raw.add, &raw.read_set),
        };
        match of_change {
            Some(text) => all.extend([
                (change, Some(text), BOTH),
                (read, of_read.as_ref().or(Some(&raw.read)), KEY),
            ]),
            None if of_read.is_some() => {
                return Err(format!("`{read}` has no effect alone; expected `{change}` as well"));
            }
            None => {}
        }
    }
    let parsed = all.into_iter().filter_map(|(name, text, variables)| {
        let context =
            ["write", functions::DELETE].contains(&name).then(|| ("CONTEXT", "1".to_owned()));
        let optional: Vec<_> = settings.iter().cloned().chain(context).collect();
        Some(
            template(text?, variables, &optional)
                .map(|it| (name, it))
                .map_err(|problem| format!("`{name}`: {problem}")),
        )
    });
    parsed.collect()
}

/// A write without its context would leave siblings behind, and the store would be blamed for them.
fn check_context(raw: &Raw) -> Result<(), String> {
    let has_it = |text: &String| variables_in(text).any(|name| name == "CONTEXT");
    let problem = match (&raw.context, has_it(&raw.write) || raw.headers.values().any(has_it)) {
        _ if raw.siblings.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) => {
            "`siblings`: expected a JSON pointer, such as \"/values\" or \"/versions/*/value\""
        }
        (Some(place), _) if !place.starts_with('/') && HeaderName::try_from(place).is_err() => {
            "`context`: expected a JSON pointer, or the name of a header"
        }
        (Some(_), false) => "`context` is never sent; expected $CONTEXT in `write` or in `headers`",
        (Some(_), true)
            if raw.delete.as_ref().is_some_and(|delete| !has_it(delete))
                && !raw.headers.values().any(has_it) =>
        {
            "`delete` does not say which values it removes; expected $CONTEXT in it, or no `delete`"
        }
        (None, is_used) if is_used || raw.delete.as_ref().is_some_and(has_it) => {
            "$CONTEXT has no source; expected `context` with a JSON pointer or the name of a header"
        }
        _ => return Ok(()),
    };
    Err(problem.to_owned())
}

fn checked(raw: Raw, settings: &NamedSettings) -> Result<HttpApi, String> {
    // If all values of a setting fit into a path or a header at once, then each one does.
    let settings: Vec<(&str, String)> =
        settings.0.iter().map(|(name, values)| (variable_of(name), values.concat())).collect();
    check_context(&raw)?;
    let templates = templates(&raw, &settings)?;
    let headers: Vec<(String, String)> = raw.headers.into_iter().collect();
    for (name, value) in &headers {
        let whole = filled(value, &settings);
        if let Some(unknown) =
            variables_in(&whole).find(|it| it.starts_with("QUORATE_") && !settings.is_empty())
        {
            return Err(format!(
                "`headers`: there is no variable ${unknown}; expected that of a setting"
            ));
        }
        if HeaderName::try_from(name).is_err() || HeaderValue::try_from(&whole).is_err() {
            return Err(format!("`headers`: {name:?} = {value:?} is no valid header"));
        }
    }
    let listed = |name: &str, given: Option<Vec<toml::Value>>, usual: &[u32]| match given {
        None => Ok(usual.iter().copied().map(ResponsePattern::Code).collect()),
        Some(given) => patterns(given).map_err(|problem| format!("`{name}`: {problem}")),
    };
    if raw.value.as_ref().is_some_and(|pointer| !pointer.starts_with('/')) {
        return Err("`value`: expected a JSON pointer, such as \"/value\" or \"/results/0/$KEY\""
            .to_owned());
    }
    if raw.cas.is_none() && (raw.create.is_some() || raw.differs.is_some()) {
        return Err("`create` and `differs` have no effect without `cas`".to_owned());
    }
    Ok(HttpApi {
        templates,
        headers,
        value: raw.value,
        siblings: raw.siblings,
        context: raw.context,
        ok: listed("ok", Some(raw.ok), &[])?,
        missing: listed("missing", raw.missing, &[404])?,
        differs: listed("differs", raw.differs, &[412])?,
        follows_redirects: raw.redirects.unwrap_or(true),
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
                let path = crate::cluster::own_server::filled(&template.path, &[("KEY", "-12".to_owned())]);
                prop_assert!(hyper::Request::builder().method(template.method).uri(path).body(()).is_ok());
            }
        }
    }
}
