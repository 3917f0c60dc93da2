//! Finds the secrets in the table `server`, and puts variables in their place. Only that form is ever stored.

use std::fmt::Write as _;

use quorate_databases::cluster::own_server::variables_in;
use quorate_databases::cluster::secrets::{
    PASSWORD, Secrets, Syntax, from_environment, leading_variable, names_secret, whole_variable,
};
use quorate_platform::mask::is_ordinary;

/// The beginning of the variables that stand for the literal parts of headers.
const OF_HEADERS: &str = "QUORATE_HEADER_";

/// The beginnings of the standard headers that never have one.
const HARMLESS_HEADERS: [&str; 9] = [
    "accept",
    "cache-control",
    "connection",
    "content-",
    "host",
    "if-",
    "pragma",
    "prefer",
    "user-agent",
];

/// Whether Quorate may have put this variable in the place of a secret.
pub(super) fn is_for_secret(variable: &str) -> bool {
    variable.starts_with(PASSWORD) || variable.starts_with(OF_HEADERS)
}

/// A part of a password or a header.
#[derive(Debug, Clone, Copy)]
enum Part<'t> {
    Literal(&'t str),
    Environment(&'t str),
    /// A variable that each request fills in, such as `$CONTEXT`.
    OfRequest(&'t str),
}

fn parts<'t>(mut text: &'t str, of_requests: &[&str]) -> Vec<Part<'t>> {
    let mut parts = Vec::new();
    loop {
        let variable = |(at, _)| Some((at, leading_variable(&text[at..])?));
        let Some((at, (name, rest))) = text.match_indices('$').find_map(variable) else {
            parts.push(Part::Literal(text));
            return parts;
        };
        parts.push(Part::Literal(&text[..at]));
        // The name of a request's variable has only capitals, so `$PROCESS0` has a literal 0.
        let own = variables_in(&text[at..]).next().filter(|own| of_requests.contains(own));
        match own.filter(|own| name.trim_end_matches(|c: char| c.is_ascii_digit()) == *own) {
            Some(own) => parts.extend([Part::OfRequest(own), Part::Literal(&name[own.len()..])]),
            None => parts.push(Part::Environment(name)),
        }
        text = rest;
    }
}

/// The template of a password. Without a field, the environment may have one.
pub(super) fn password(
    given: Option<&str>,
    secrets: &mut Secrets,
) -> Result<Option<String>, String> {
    const PURPOSE: &str = "the password of the server";
    let parts = match given {
        None if from_environment(PASSWORD)?.is_none() => return Ok(None),
        None => vec![Part::Environment(PASSWORD)],
        // A generated password may well have a dollar sign before a capital.
        Some(text) if whole_variable(text).is_some() || text.contains("${") => parts(text, &[]),
        Some(text) => vec![Part::Literal(text)],
    };
    template(&parts, (PASSWORD, PURPOSE), &|text| !text.is_empty(), secrets).map(Some)
}

/// The template of the value of a header. Any header may have a secret, so only a standard one and an ordinary word stay.
pub(super) fn header(
    (name, value): (&str, &str),
    of_requests: &[&str],
    secrets: &mut Secrets,
) -> Result<String, String> {
    let lower = name.to_ascii_lowercase();
    let mut of_requests = of_requests.to_vec();
    // There, it is never the fencing token of a lock.
    of_requests.retain(|variable| (*variable, &*lower) != ("TOKEN", "authorization"));
    // The scheme, such as `Bearer`, stays. The command that starts the server may have the token alone.
    let scheme = value.split_inclusive(' ').next().filter(|scheme| {
        lower.ends_with("authorization")
            && scheme.len() < value.len()
            && scheme.trim_end().chars().all(|letter| letter.is_ascii_alphabetic())
    });
    let scheme = scheme.unwrap_or_default();
    let parts = parts(&value[scheme.len()..], &of_requests);
    let is_harmless = HARMLESS_HEADERS.iter().any(|start| lower.starts_with(start));
    let is_all_secret = names_secret(name) && parts.len() == 1;
    let is_secret = |text: &str| {
        let word = text.trim_matches(|letter: char| !letter.is_alphanumeric());
        !text.is_empty() && !is_harmless && (is_all_secret || !is_ordinary(word))
    };
    let variable = name.to_ascii_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let purpose = match scheme.trim_end() {
        "" => format!("the secret in the header {name}"),
        scheme => format!("what follows `{scheme}` in the header {name}"),
    };
    let rest =
        template(&parts, (&format!("{OF_HEADERS}{variable}"), &purpose), &is_secret, secrets)?;
    Ok(format!("{scheme}{rest}"))
}

/// Joins parts again, with a variable for each literal one that `is_secret`.
fn template(
    parts: &[Part<'_>],
    (variable, purpose): (&str, &str),
    is_secret: &dyn Fn(&str) -> bool,
    secrets: &mut Secrets,
) -> Result<String, String> {
    for part in parts {
        if let Part::Environment(name) = part {
            secrets.refer_to(name, purpose)?;
        }
    }
    let mut template = String::new();
    for part in parts {
        let _ = match *part {
            Part::Literal(text) if is_secret(text) => {
                write!(template, "${{{}}}", secrets.add_literal(variable, purpose, text))
            }
            Part::Literal(text) => write!(template, "{text}"),
            Part::Environment(name) | Part::OfRequest(name) => write!(template, "${{{name}}}"),
        };
    }
    Ok(template)
}

/// Puts variables in the place of the literal secrets that commands, templates and patterns among these fields repeat.
pub(super) fn remove_literals(fields: &mut toml::Table, commands: &[&str], secrets: &Secrets) {
    const OF_TABLES: [&str; 5] = ["start", "ready", "init", "end", "command"];
    const PATTERNS: [&str; 4] = ["fail", "info", "forbidden_logs", "must_reach"];
    for (name, value) in fields {
        match value {
            toml::Value::String(text) if commands.contains(&name.as_str()) => {
                *text = secrets.without_literals(text, Syntax::Shell);
            }
            toml::Value::Table(http) if name == "http" => {
                // The headers get their variables when they are read.
                for (_, value) in http.iter_mut().filter(|(name, _)| *name != "headers") {
                    remove_from_texts(value, secrets);
                }
            }
            value if PATTERNS.contains(&name.as_str()) => remove_from_texts(value, secrets),
            toml::Value::Table(inner) => remove_literals(inner, &OF_TABLES, secrets),
            _ => {}
        }
    }
}

/// Puts variables in the place of the literal secrets in all texts of a value.
pub(super) fn remove_from_texts(value: &mut toml::Value, secrets: &Secrets) {
    match value {
        toml::Value::String(text) => *text = secrets.without_literals(text, Syntax::Template),
        toml::Value::Array(items) => {
            for item in items {
                remove_from_texts(item, secrets);
            }
        }
        toml::Value::Table(fields) => {
            for (_, field) in fields.iter_mut() {
                remove_from_texts(field, secrets);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use quorate_databases::cluster::own_server::filled;

    fn values(secrets: &Secrets) -> Vec<(&str, String)> {
        secrets.variables().map(|(name, value)| (name, value.to_owned())).collect()
    }

    #[test]
    fn only_standard_headers_and_ordinary_words_stay() {
        for (name, value, expected) in [
            ("Content-Type", "text/plain; charset=utf-8", "text/plain; charset=utf-8"),
            ("X-Consistency", "LOCAL_QUORUM", "LOCAL_QUORUM"),
            ("X-Clock", "$CONTEXT", "${CONTEXT}"),
            ("X-Fence", "$TOKEN", "${TOKEN}"),
            ("Authorization", "Bearer $S3_TOKEN", "Bearer ${S3_TOKEN}"),
            ("Authorization", "Bearer test", "Bearer ${QUORATE_HEADER_AUTHORIZATION}"),
            ("X-Api-Key", "test", "${QUORATE_HEADER_X_API_KEY}"),
            ("X-Tenant", "f00-ba2-77", "${QUORATE_HEADER_X_TENANT}"),
            ("Cookie", "a=f00ba277; b=$B", "${QUORATE_HEADER_COOKIE}${B}"),
        ] {
            let found = header((name, value), &["CONTEXT", "TOKEN"], &mut Secrets::default());
            assert_eq!(found.unwrap(), expected);
        }
    }

    proptest! {
        #[test]
        fn a_header_keeps_its_meaning_and_loses_its_secret(
            name in "Authorization|Cookie|X-[A-Z][a-z]{2,5}",
            before in "(Bearer |id=|\\$PROCESS:)?",
            secret in "[a-z][a-zA-Z0-9+/=.-]{6,20}[0-9]",
        ) {
            let (value, mut secrets) = (before + &secret, Secrets::default());
            let template = header((&name, &value), &["PROCESS"], &mut secrets).unwrap();
            prop_assert!(!template.contains(&secret));
            let variables = [values(&secrets), vec![("PROCESS", "7".to_owned())]].concat();
            prop_assert_eq!(filled(&template, &variables), value.replace("$PROCESS", "7"));
            // A stored workload is written the same way again.
            let again = header((&name, &template), &["PROCESS"], &mut Secrets::default());
            prop_assert_eq!(again.unwrap(), template);
        }
    }
}
