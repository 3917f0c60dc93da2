//! Writes TOML line by line, with the writer of the `toml` crate.
//!
//! A serialised `toml::Table` would give each nested table a section of its own, where people write
//! `mix = { read = 1, write = 1 }` on one line.

use std::fmt;

use toml_writer::{
    ToTomlKey, ToTomlValue as _, TomlKeyBuilder, TomlStringBuilder, TomlWrite, WriteTomlKey,
    WriteTomlValue,
};

use super::escape;

/// Appends to a TOML document.
pub trait TomlText {
    /// Begins `[name]`, after an empty line.
    fn table(&mut self, name: &str);

    /// Begins another element of an array of tables, such as `[[network.links]]`, after an empty line.
    fn array_table(&mut self, path: &[&str]);

    /// Adds a field whose value is TOML already.
    fn formatted_field(&mut self, name: &str, toml: &str);

    /// Adds a field to the current table.
    fn field(&mut self, name: &str, value: impl WriteTomlValue) {
        self.formatted_field(name, &value.to_toml_value());
    }

    /// Adds a field if it has a value.
    fn optional_field(&mut self, name: &str, value: Option<impl WriteTomlValue>) {
        if let Some(value) = value {
            self.field(name, value);
        }
    }
}

impl TomlText for String {
    fn table(&mut self, name: &str) {
        *self += &format!("\n[{}]\n", visible(&name.to_toml_key()));
    }

    fn array_table(&mut self, path: &[&str]) {
        let keys: Vec<Self> = path.iter().map(ToTomlKey::to_toml_key).collect();
        *self += &format!("\n[[{}]]\n", visible(&keys.join(".")));
    }

    fn formatted_field(&mut self, name: &str, toml: &str) {
        *self += &visible(&format!("{} = {toml}\n", name.to_toml_key()));
    }
}

/// The same TOML, which must have no comments, with the hidden characters of its strings escaped. TOML itself allows most of them.
pub fn visible(toml: &str) -> String {
    let has_hidden = |text: &str| text.contains(|letter| letter > ' ' && escape::is_hidden(letter));
    let (mut out, mut rest) = (String::new(), toml);
    while let Some(start) = rest.find(['"', '\'']) {
        let end = start + string_length(&rest[start..]);
        let string = &rest[start..end];
        out += &rest[..start];
        // A string in single quotes has no escapes, so it gets double ones.
        match has_hidden(string).then(|| string.parse()) {
            Some(Ok(toml::Value::String(text))) => out += &QuotedKey(&text).to_toml_key(),
            _ => out += string,
        }
        rest = &rest[end..];
    }
    out + rest
}

/// The bytes of the string with which a text begins, with its quotes.
fn string_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let quote = bytes[0];
    let delimiter = &bytes[..if bytes.starts_with(&[quote; 3]) { 3 } else { 1 }];
    let mut at = delimiter.len();
    while at < bytes.len() && !bytes[at..].starts_with(delimiter) {
        at += if quote == b'"' && bytes[at] == b'\\' { 2 } else { 1 };
    }
    at += delimiter.len();
    // The text of a string with three quotes may end with further ones.
    while delimiter.len() == 3 && bytes.get(at) == Some(&quote) {
        at += 1;
    }
    at.min(bytes.len())
}

/// A table on one line, with its entries in this order.
pub struct InlineTable<K, V>(pub Vec<(K, V)>);

impl<K: WriteTomlKey, V: WriteTomlValue> WriteTomlValue for InlineTable<K, V> {
    fn write_toml_value<W: TomlWrite + ?Sized>(&self, out: &mut W) -> fmt::Result {
        let entry =
            |(key, value): &(K, V)| format!("{} = {}", key.to_toml_key(), value.to_toml_value());
        write!(out, "{{ {} }}", self.0.iter().map(entry).collect::<Vec<_>>().join(", "))
    }
}

/// A key that is always in double quotes, with its hidden characters escaped.
pub struct QuotedKey<'a>(pub &'a str);

impl WriteTomlKey for QuotedKey<'_> {
    fn write_toml_key<W: TomlWrite + ?Sized>(&self, out: &mut W) -> fmt::Result {
        // In double quotes, TOML has the escapes of JSON.
        out.write_str(&escape::json(&TomlKeyBuilder::new(self.0).as_basic().to_toml_key()))
    }
}

/// A string with each of its lines on a line of its own, and its hidden characters escaped. It is read back with a
/// line end after the last line.
pub struct Lines<'a>(pub &'a str);

impl WriteTomlValue for Lines<'_> {
    fn write_toml_value<W: TomlWrite + ?Sized>(&self, out: &mut W) -> fmt::Result {
        let text = format!("{}\n", self.0);
        out.write_str(&escape::json(&TomlStringBuilder::new(&text).as_ml_basic().to_toml_value()))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// Texts of the characters that mean something in TOML, and of hidden ones.
    const TEXTS: &str =
        "[\"\"'\\\\\n\r\t =.#\\[\\]a\u{e9}\u{0}\u{1b}\u{7f}\u{9b}\u{202e}\u{ffff}]{0,12}";

    #[test]
    fn the_layout_is_that_of_a_file_written_by_hand() {
        let mut text = String::new();
        text.field("script", Lines("one\ntwo"));
        text.table("clients");
        text.field("mix", InlineTable(vec![("write", 2), ("read", 1)]));
        text.optional_field("keys", None::<u32>);
        text.array_table(&["network", "links"]);
        text.optional_field("loss", Some(1.0));
        let expected = "script = \"\"\"\none\ntwo\n\"\"\"\n\n[clients]\nmix = { write = 2, read = 1 }\n\n\
                        [[network.links]]\nloss = 1.0\n";
        assert_eq!(text, expected);
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 500,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn any_text_is_read_back(text in TEXTS) {
            let mut document = String::new();
            document.field("inline", InlineTable(vec![(QuotedKey(&text), 1)]));
            document.field("lines", Lines(&text));
            prop_assert!(!document.contains(|c| c != '\n' && escape::is_hidden(c)), "{}", document);
            document.table(&text);
            document.field(&text, &text);
            prop_assert!(!document.contains(|c| c > ' ' && escape::is_hidden(c)), "{}", document);
            let read: toml::Table = document.parse().unwrap();
            prop_assert_eq!(read["inline"][&text].as_integer(), Some(1));
            prop_assert_eq!(read[&text][&text].as_str(), Some(&*text));
            prop_assert_eq!(&read["lines"], &toml::Value::from(text + "\n"));
        }
    }
}
