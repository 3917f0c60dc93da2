//! Parses values as the shells of MongoDB print them, of which JSON is a special case.

use serde_json::{Map, Value, json};

use crate::files::file::{File, Line, is_blank};

/// Each object gets this field, with the number of bytes from its start to the end of the file.
const LEFT: &str = "\0";
/// Deeper values would overflow the stack at some point. A configuration has five levels.
const DEPTH_MAX: usize = 32;

/// A call that adds a member becomes an object with these fields.
pub(super) const CALL: &str = "\0call";
pub(super) const ARGUMENTS: &str = "\0arguments";
const CALLS: [&str; 2] = ["rs.add(", "rs.addArb("];

/// All outermost objects and calls of a file. Numbers lose wrappers such as `Long('1')` and `{"$numberInt": "1"}`.
pub(super) fn objects(file: File<'_>) -> Result<Vec<Value>, String> {
    let (mut parser, mut objects) = (Parser { rest: file.text }, Vec::new());
    let mut is_line_start = true;
    while let Some(first) = parser.rest.chars().next() {
        let (left, rest) = (parser.rest.len(), parser.rest);
        let object = if let Some(call) = CALLS.into_iter().find(|call| rest.starts_with(call)) {
            parser.rest = &rest[call.len()..];
            let arguments = parser.list(")", |parser| parser.value(1));
            arguments.map(|arguments| json!({ CALL: call, ARGUMENTS: arguments, LEFT: left }))
        } else if first == '{' {
            parser.value(0)
        } else {
            let end = match rest.get(..2) {
                Some("//") if is_line_start => rest.find('\n').unwrap_or(left),
                Some("/*") if is_line_start => rest.find("*/").unwrap_or(2).max(2),
                _ => first.len_utf8(),
            };
            is_line_start = first == '\n' || is_line_start && is_blank(first);
            parser.rest = &rest[end..];
            continue;
        };
        let wrong = |expected| file.line_before(parser.rest.len()).wrong(parser.rest, expected);
        objects.push(object.map_err(wrong)?);
    }
    Ok(objects)
}

/// An object that starts in the same line as another one.
pub(super) fn placed_like(mut object: Value, other: &Value) -> Value {
    object[LEFT] = other[LEFT].clone();
    object
}

/// The names of the fields of an object.
pub(super) fn fields(object: &Value) -> impl Iterator<Item = &String> {
    object.as_object().into_iter().flat_map(Map::keys).filter(|name| *name != LEFT)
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
        while let Some((_, end)) =
            [("//", "\n"), ("/*", "*/")].into_iter().find(|(start, _)| self.rest.starts_with(start))
        {
            self.rest = self.rest.split_once(end).map_or("", |(_, rest)| rest.trim_start());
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
