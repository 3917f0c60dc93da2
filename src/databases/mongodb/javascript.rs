//! Parses values as the shells of MongoDB print them, of which JSON is a special case.

use serde_json::{Map, Value};

use crate::databases::files::file::{File, Line, is_blank};

/// Each object gets this field, with the number of bytes from its start to the end of the file.
const LEFT: &str = "\0";
/// Deeper values would overflow the stack at some point. A configuration has five levels.
const DEPTH_MAX: usize = 32;

/// All outermost objects of a file. Numbers lose wrappers such as `Long('1')` and `{"$numberInt": "1"}`.
pub(super) fn objects(file: File<'_>) -> Result<Vec<Value>, String> {
    let (mut parser, mut objects) = (Parser { rest: file.text }, Vec::new());
    while let Some(start) = parser.rest.find('{') {
        parser.rest = &parser.rest[start..];
        let object = parser.value(0);
        let wrong = |expected| file.line_before(parser.rest.len()).wrong(parser.rest, expected);
        objects.push(object.map_err(wrong)?);
    }
    Ok(objects)
}

/// The line in which an object starts.
pub(super) fn line<'a>(file: File<'a>, object: &Value) -> Line<'a> {
    file.line_before(object[LEFT].as_u64().map_or(usize::MAX, |left| left as usize))
}

/// An error about a part of an object.
pub(super) fn wrong(file: File<'_>, object: &Value, found: &str, expected: &str) -> String {
    line(file, object).wrong(found, expected)
}

struct Parser<'a> {
    rest: &'a str,
}

/// An error is what was expected.
type Parsed<T> = Result<T, &'static str>;

fn number(text: &str) -> Value {
    text.parse::<f64>().map_or_else(|_| text.into(), Value::from)
}

impl<'a> Parser<'a> {
    /// Skips spaces, comments and then `sign`, if that follows.
    fn take(&mut self, sign: &str) -> bool {
        self.rest = self.rest.trim_start_matches(is_blank);
        while self.rest.starts_with("//") {
            self.rest = self.rest.split_once('\n').map_or("", |(_, rest)| rest.trim_start());
        }
        self.rest.strip_prefix(sign).map(|rest| self.rest = rest).is_some()
    }

    /// Parses items with commas between them, up to `end`.
    fn list<T>(&mut self, end: &str, item: impl Fn(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        let mut items = Vec::new();
        while !self.take(end) {
            items.push(item(self)?);
            if !self.take(",") && !self.rest.starts_with(end) {
                return Err("a comma or a closing bracket");
            }
        }
        Ok(items)
    }

    /// A string, whose escapes stay as they are, or a bare word; and whether it is the former.
    fn word(&mut self) -> Parsed<(&'a str, bool)> {
        if let Some(quote) = ["'", "\"", "`"].into_iter().find(|quote| self.take(quote)) {
            let mut is_escaped = false;
            let end = self.rest.find(|character| {
                let is_end = !is_escaped && quote.starts_with(character);
                is_escaped = !is_escaped && character == '\\';
                is_end
            });
            let (text, rest) = self.rest.split_at(end.ok_or("a closing quote")?);
            self.rest = &rest[1..];
            return Ok((text, true));
        }
        let end =
            self.rest.find(|other: char| !other.is_alphanumeric() && !"_$.+-".contains(other));
        let (text, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = rest;
        if text.is_empty() { Err("a name or a value") } else { Ok((text, false)) }
    }

    fn value(&mut self, depth: usize) -> Parsed<Value> {
        if depth > DEPTH_MAX {
            return Err("fewer levels of brackets");
        }
        let inner = |parser: &mut Self| parser.value(depth + 1);
        if self.take("[") {
            return self.list("]", inner).map(Value::Array);
        }
        if self.take("{") {
            let left = (LEFT.to_owned(), Value::from(self.rest.len()));
            let fields = self.list("}", |parser| {
                let (name, _) = parser.word()?;
                if parser.take(":") {
                    Ok((name.to_owned(), inner(parser)?))
                } else {
                    Err("a colon")
                }
            })?;
            return Ok(match fields.as_slice() {
                [(name, Value::String(text))] if name.starts_with("$number") => number(text),
                _ => Value::Object(fields.into_iter().chain([left]).collect::<Map<_, _>>()),
            });
        }
        Ok(match self.word()? {
            (text, true) => text.into(),
            ("true", _) => true.into(),
            ("false", _) => false.into(),
            ("null" | "undefined", _) => Value::Null,
            _ if self.take("(") => match self.list(")", inner)?.pop() {
                Some(Value::String(text)) => number(&text),
                argument => argument.unwrap_or_default(),
            },
            (text, _) => number(text),
        })
    }
}
