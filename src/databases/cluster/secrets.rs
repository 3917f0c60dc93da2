//! The passwords and tokens of a cluster. Files and outputs only ever have the names of their variables.

mod json;
mod repeated;

pub use json::{change_texts, hidden_in, restored_in};
pub use repeated::{Syntax, names_secret};

use std::{env, fmt, fs};

use quorate_platform::mask::Mask;

/// The environment variable with the password of a cluster.
pub const PASSWORD: &str = "QUORATE_PASSWORD";
/// The environment variable that names a file with the password.
pub const PASSWORD_FILE: &str = "QUORATE_PASSWORD_FILE";

/// The variables that stand for secrets, with their values. A stored run can be read without these values, and only needs
/// them to be repeated.
#[derive(Debug, Clone, Default)]
pub struct Secrets {
    all: Vec<Secret>,
    mask: Mask,
}

#[derive(Clone)]
struct Secret {
    variable: String,
    /// What it is, such as "the password".
    purpose: String,
    source: Source,
}

#[derive(Clone)]
enum Source {
    /// The workload has the value itself, and what is stored has the variable in its place.
    Literal(String),
    Environment(String),
    Missing,
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret(${})", self.variable)
    }
}

impl Secrets {
    /// Adds a secret that is in the environment, or should be.
    pub fn refer_to(&mut self, variable: &str, purpose: &str) -> Result<(), String> {
        let source = from_environment(variable)?.map_or(Source::Missing, Source::Environment);
        self.add(variable, purpose, source);
        Ok(())
    }

    /// Adds a secret that the workload spells out. Returns the variable that stands for it, whose name begins like this.
    pub fn add_literal(&mut self, name: &str, purpose: &str, value: &str) -> String {
        let (mut variable, mut number) = (name.to_owned(), 1);
        while self.all.iter().any(|secret| secret.variable == variable) {
            number += 1;
            variable = format!("{name}_{number}");
        }
        self.add(&variable, purpose, Source::Literal(value.to_owned()));
        variable
    }

    fn add(&mut self, variable: &str, purpose: &str, source: Source) {
        if let Source::Literal(value) | Source::Environment(value) = &source {
            self.hide(value);
        }
        if self.all.iter().all(|secret| secret.variable != variable) {
            let (variable, purpose) = (variable.to_owned(), purpose.to_owned());
            self.all.push(Secret { variable, purpose, source });
        }
    }

    /// Hides a secret that needs no variable of its own.
    pub(crate) fn hide(&mut self, value: &str) {
        self.mask = self.mask.with(value);
    }

    /// Hides the secrets in what servers and other programs print.
    pub fn mask(&self) -> &Mask {
        &self.mask
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.all.iter().map(|secret| secret.variable.as_str())
    }

    /// The variables that have a value, with that value.
    pub fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.all.iter().filter_map(|Secret { variable, source, .. }| match source {
            Source::Literal(value) | Source::Environment(value) => Some((&**variable, &**value)),
            Source::Missing => None,
        })
    }

    /// Those of them that the workload spells out.
    fn literals(&self) -> impl Iterator<Item = (&str, &str)> {
        self.all.iter().filter_map(|Secret { variable, source, .. }| match source {
            Source::Literal(value) => Some((&**variable, &**value)),
            Source::Environment(_) | Source::Missing => None,
        })
    }

    pub fn value(&self, variable: &str) -> Option<&str> {
        self.variables().find(|(name, _)| *name == variable).map(|(_, value)| value)
    }

    /// A text with the value of each of these variables in the place of its `${NAME}`.
    pub fn filled(&self, text: &str) -> String {
        let mut filled = text.to_owned();
        for (variable, value) in self.variables() {
            filled = filled.replace(&format!("${{{variable}}}"), value);
        }
        filled
    }

    /// Fails unless each variable has a value. The error says which to set.
    pub fn require(&self) -> Result<(), String> {
        let missing = self.all.iter().filter(|secret| matches!(secret.source, Source::Missing));
        let missing: Vec<String> =
            missing.map(|secret| format!("{} to {}", secret.variable, secret.purpose)).collect();
        match &missing[..] {
            [] => Ok(()),
            [one] => Err(format!("a secret is missing. Set the environment variable {one}")),
            all => Err(format!(
                "secrets are missing. Set the environment variables {}",
                all.join(", and ")
            )),
        }
    }
}

/// The value of a variable, or for [`PASSWORD`] the text of the file in [`PASSWORD_FILE`]. An empty value counts as none,
/// since that is how a CI job gets a secret that does not exist.
pub fn from_environment(variable: &str) -> Result<Option<String>, String> {
    let file = env::var_os(PASSWORD_FILE).filter(|_| variable == PASSWORD);
    let text = match (env::var(variable).unwrap_or_default(), file) {
        (value, Some(path)) if value.is_empty() => fs::read_to_string(&path)
            .map_err(|error| format!("{PASSWORD_FILE}={}: {error}", path.display()))?,
        (value, _) => value,
    };
    Ok(Some(text.trim_end_matches(['\r', '\n']).to_owned()).filter(|text| !text.is_empty()))
}

/// The name of the environment variable with which a text begins, as `$NAME` in capitals or as `${Name}`, and the rest.
pub fn leading_variable(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('$')?;
    let is_of_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let (name, rest) = match text.strip_prefix('{') {
        Some(inner) => inner.split_once('}')?,
        None => {
            let (name, rest) = text.split_at(text.find(|c| !is_of_name(c)).unwrap_or(text.len()));
            (name == name.to_ascii_uppercase()).then_some((name, rest))?
        }
    };
    let is_name =
        name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(is_of_name);
    is_name.then_some((name, rest))
}

/// The name of the variable, if a text is nothing else.
pub fn whole_variable(text: &str) -> Option<&str> {
    leading_variable(text).filter(|(_, rest)| rest.is_empty()).map(|(name, _)| name)
}
