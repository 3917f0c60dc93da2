//! The setting `synchronous_standby_names`.

use std::fmt;

/// The standbys that a commit waits for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Synchronous {
    /// Whether any of them will do, rather than the first ones that are connected.
    pub(super) is_any: bool,
    /// How many must confirm it.
    pub(super) count: usize,
    /// Their application names; `*` stands for all.
    pub(super) names: Vec<String>,
}

impl Synchronous {
    /// Parses a value that the server has accepted.
    pub(super) fn parse(text: &str) -> Self {
        let mut words = Vec::new();
        // The number of words before the parenthesis.
        let mut head = 0;
        let (mut word, mut is_quoted) = (String::new(), false);
        let mut characters = text.chars().chain([' ']).peekable();
        while let Some(character) = characters.next() {
            match character {
                '"' if is_quoted && characters.next_if_eq(&'"').is_some() => word.push('"'),
                '"' => is_quoted = !is_quoted,
                _ if is_quoted || !(character.is_whitespace() || "(),".contains(character)) => {
                    word.push(character);
                }
                _ => {
                    words.extend((!word.is_empty()).then(|| std::mem::take(&mut word)));
                    head = if character == '(' { words.len() } else { head };
                }
            }
        }
        let names = words.split_off(head);
        let count = words.last().and_then(|count| count.parse().ok());
        Self {
            is_any: words.first().is_some_and(|word| word.eq_ignore_ascii_case("any")),
            count: count.unwrap_or(usize::from(!names.is_empty())),
            names,
        }
    }

    /// Whether a standby with this application name may confirm a commit.
    pub(super) fn lists(&self, name: &str) -> bool {
        self.names.iter().any(|listed| listed == "*" || listed.eq_ignore_ascii_case(name))
    }
}

impl fmt::Display for Synchronous {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.count == 0 {
            return f.write_str("''");
        }
        let quoted = |name: &String| {
            let is_plain =
                name == "*" || name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            if is_plain { name.clone() } else { format!("\"{}\"", name.replace('"', "\"\"")) }
        };
        let names: Vec<String> = self.names.iter().map(quoted).collect();
        let method = if self.is_any { "ANY" } else { "FIRST" };
        write!(f, "{method} {} ({})", self.count, names.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_is_read() {
        for (text, expected) in [
            ("", "''"),
            ("*", "FIRST 1 (*)"),
            ("a,b", "FIRST 1 (a, b)"),
            ("2(a, b)", "FIRST 2 (a, b)"),
            ("first 2 (a,b,c)", "FIRST 2 (a, b, c)"),
            (r#"any 1 ("a (1), ""x""", "b")"#, r#"ANY 1 ("a (1), ""x""", b)"#),
        ] {
            assert_eq!(Synchronous::parse(text).to_string(), expected, "{text}");
        }
        assert!(Synchronous::parse("A, b").lists("a") && !Synchronous::parse("A, b").lists("c"));
    }
}
