//! The table `server.http`: the templates of requests, and what responses mean.

use std::collections::BTreeMap;

use hyper::header::{HeaderName, HeaderValue};
use hyper::{Method, Uri};
use serde::Deserialize;

use super::wrong;
use crate::cluster::own_server::{HttpApi, RequestTemplate, ResponsePattern, filled, variables_in};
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
    #[serde(default)]
    headers: BTreeMap<String, String>,
    value: Option<String>,
    #[serde(default)]
    ok: Vec<toml::Value>,
    missing: Option<Vec<toml::Value>>,
    differs: Option<Vec<toml::Value>>,
    redirects: Option<bool>,
}

pub(super) fn api(file: &File) -> Resolved<HttpApi> {
    let raw = file.get::<Raw>("server.http")?.ok_or_else(|| wrong(file, "http", "is missing"))?;
    checked(raw.value).map_err(|problem| wrong(file, "http", problem))
}

fn checked(raw: Raw) -> Result<HttpApi, String> {
    let headers: Vec<(String, String)> = raw.headers.into_iter().collect();
    for (name, value) in &headers {
        if HeaderName::try_from(name).is_err() || HeaderValue::try_from(value).is_err() {
            return Err(format!("`headers`: {name:?} = {value:?} is no valid header"));
        }
    }
    let request = |name: &str, text: &str, variables: &[&str]| {
        template(text, variables).map_err(|problem| format!("`{name}`: {problem}"))
    };
    let optional = |name, text: &Option<String>, variables| {
        text.as_deref().map(|text| request(name, text, variables)).transpose()
    };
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
        read: request("read", &raw.read, &["KEY"])?,
        write: request("write", &raw.write, &["KEY", "VALUE"])?,
        cas: optional("cas", &raw.cas, &["KEY", "VALUE", "EXPECTED"])?,
        create: optional("create", &raw.create, &["KEY", "VALUE"])?,
        headers,
        value: raw.value,
        ok: listed("ok", Some(raw.ok), &[])?,
        missing: listed("missing", raw.missing, &[404])?,
        differs: listed("differs", raw.differs, &[412])?,
        follows_redirects: raw.redirects.unwrap_or(true),
    })
}

/// Parses `METHOD /PATH BODY`, which must have exactly these variables.
pub(super) fn template(text: &str, variables: &[&str]) -> Result<RequestTemplate, String> {
    let mut parts = text.trim().splitn(3, ' ').map(str::trim);
    let [method, path, body] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let numbers: Vec<(&str, String)> =
        variables.iter().map(|name| (*name, "1".to_owned())).collect();
    let is_path = path.starts_with('/') && filled(path, &numbers).parse::<Uri>().is_ok();
    let method =
        Method::try_from(method).ok().filter(|_| is_path && !method.contains(char::is_lowercase));
    let method = method.ok_or_else(|| {
        format!("found \"{text}\"; expected a method, a path and perhaps a body, such as \"PUT /keys/$KEY $VALUE\"")
    })?;
    if let Some(name) = variables_in(text).find(|name| !variables.contains(name)) {
        return Err(format!("it has no variable ${name}; expected ${}", variables.join(", $")));
    }
    // Without the key, all registers would be one, and the server would be blamed for that.
    if let Some(name) = variables.iter().find(|name| variables_in(text).all(|used| used != **name))
    {
        return Err(format!("found \"{text}\"; expected ${name} in its path or its body"));
    }
    Ok(RequestTemplate { method, path: path.to_owned(), body: body.to_owned() })
}
