//! Fast path for `history.jsonl` and JSON arrays: events of registers and transactions with integer keys and values.
//!
//! It accepts a line only if the general parser would return the same event.

use crate::event::{EventKind, PROCESS_MAX};
use crate::function::Function;
use crate::plain::{Entry, PlainEvent, PlainStep, PlainTransaction};
use crate::read::usual;
use crate::value::Scalar;

/// Parses the event on a line; `None` if anything about it is unusual. `steps` is a buffer.
pub(super) fn plain(line: u64, text: &[u8], steps: &mut Vec<PlainStep>) -> Option<Entry> {
    let (event, rest) = begin::<false>(line, text, steps)?;
    matches!(rest, b"" | b"\n").then_some(event)
}

/// Parses the event on the first line of a text and returns it with the length of the line; `None` if anything
/// about it is unusual, or if the text ends within the line.
pub(super) fn first(line: u64, text: &[u8], steps: &mut Vec<PlainStep>) -> Option<(Entry, usize)> {
    let (event, rest) = begin::<false>(line, text, steps)?;
    let rest = rest.strip_prefix(b"\n")?;
    Some((event, text.len() - rest.len()))
}

/// Reads the object at the start of a text, and counts the lines that end within it; `None` if anything about it is
/// unusual.
#[inline]
pub(in crate::read) fn object(
    line: &mut u64,
    text: &mut &[u8],
    steps: &mut Vec<PlainStep>,
) -> Option<Entry> {
    if let Some((event, rest)) = begin::<false>(*line, text, steps) {
        *text = rest;
        return Some(event);
    }
    let (event, rest) = begin::<true>(*line, text, steps)?;
    *line += memchr::memchr_iter(b'\n', &text[..text.len() - rest.len()]).count() as u64;
    *text = rest;
    Some(event)
}

/// The value of an event.
enum Found {
    One(Scalar),
    Pair(Scalar, Scalar),
    /// The steps of a transaction, which are in the buffer.
    Steps,
}

/// Parses the event at the start of a text, and returns it with the rest.
#[inline]
fn begin<'t, const IS_INDENTED: bool>(
    line: u64,
    text: &'t [u8],
    steps: &mut Vec<PlainStep>,
) -> Option<(Entry, &'t [u8])> {
    let mut rest = Rest::<IS_INDENTED>(text);
    let (mut index, mut time, mut process, mut kind) = (None, None, None, None);
    let (mut function, mut key, mut value) = (None, None, None);
    rest.skip(b'{')?;
    loop {
        let name = rest.text()?;
        rest.skip(b':')?;
        let is_first = match name {
            b"index" => index.replace(u64::try_from(rest.integer()?).ok()?).is_none(),
            b"time" => time.replace(rest.integer()?).is_none(),
            b"process" => process.replace(u32::try_from(rest.integer()?).ok()?).is_none(),
            b"type" => kind.replace(rest.text()?).is_none(),
            b"f" => function.replace(rest.text()?).is_none(),
            b"key" => key.replace(Scalar::new(rest.integer()?)?).is_none(),
            b"value" => value.replace(rest.value(steps)?).is_none(),
            _ => false,
        };
        if !is_first {
            return None;
        }
        if rest.skip(b',').is_none() {
            break;
        }
    }
    rest.skip_indentation();
    let after = rest.0.strip_prefix(b"}")?;
    let kind = match kind? {
        b"invoke" => EventKind::Invoke,
        b"ok" => EventKind::Ok,
        b"fail" => EventKind::Fail,
        b"info" => EventKind::Info,
        _ => return None,
    };
    let process = process.filter(|number| *number <= PROCESS_MAX)?;
    let event = |function| PlainEvent::new(line, process, kind, function).at(index, time);
    let register = |function, value, new| {
        let mut event = event(function)?;
        event.key = key.unwrap_or(Scalar::NOTHING);
        (event.value, event.new) = (value, new);
        Some(Entry::Plain(event))
    };
    let event = match (function?, value?) {
        (b"read", Found::One(value)) => register(Function::Read, value, Scalar::NOTHING),
        (b"write", Found::One(value)) => register(Function::Write, value, Scalar::NOTHING),
        (b"cas", Found::Pair(old, new)) => register(Function::Cas, old, new),
        (b"txn", Found::Steps) if key.is_none() => {
            let steps = steps.drain(..).collect();
            Some(Entry::Transaction(PlainTransaction::new(event(Function::Read)?, steps)))
        }
        _ => None,
    }?;
    Some((event, after))
}

/// The unparsed rest of a text. Only if it `IS_INDENTED` may an event span several lines.
struct Rest<'t, const IS_INDENTED: bool>(&'t [u8]);

impl<'t, const IS_INDENTED: bool> Rest<'t, IS_INDENTED> {
    #[inline]
    fn skip_indentation(&mut self) {
        while IS_INDENTED && let [b' ' | b'\n' | b'\r' | b'\t', rest @ ..] = self.0 {
            self.0 = rest;
        }
    }

    /// Skips this byte, if it comes next, and a space after it.
    #[inline]
    fn skip(&mut self, byte: u8) -> Option<()> {
        self.0 = match self.0 {
            [first, b' ', rest @ ..] | [first, rest @ ..] if *first == byte => rest,
            _ => return None,
        };
        self.skip_indentation();
        Some(())
    }

    /// Reads a string without escapes, as all known names are.
    #[inline]
    fn text(&mut self) -> Option<&'t [u8]> {
        let rest = self.0.strip_prefix(b"\"")?;
        let end = rest.iter().position(|byte| *byte == b'"')?;
        self.0 = &rest[end + 1..];
        Some(&rest[..end])
    }

    #[inline]
    fn value(&mut self, steps: &mut Vec<PlainStep>) -> Option<Found> {
        if self.skip(b'[').is_none() {
            return self.scalar().map(Found::One);
        }
        if let [b'[' | b']', ..] = self.0 {
            steps.clear();
            return self.items(steps, Self::step).map(|()| Found::Steps);
        }
        let old = self.scalar()?;
        self.skip(b',')?;
        let new = self.scalar()?;
        self.end()?;
        Some(Found::Pair(old, new))
    }

    /// Reads the rest of a list, after its opening bracket.
    fn items<T>(&mut self, items: &mut Vec<T>, item: fn(&mut Self) -> Option<T>) -> Option<()> {
        if self.end().is_some() {
            return Some(());
        }
        loop {
            items.push(item(self)?);
            if self.skip(b',').is_none() {
                return self.end();
            }
        }
    }

    /// Skips the end of a list. Unlike [`skip`](Self::skip), leaves a space after it.
    fn end(&mut self) -> Option<()> {
        self.skip_indentation();
        self.0 = self.0.strip_prefix(b"]")?;
        Some(())
    }

    fn step(&mut self) -> Option<PlainStep> {
        self.skip(b'[')?;
        let name = self.text()?;
        self.skip(b',')?;
        let key = Scalar::new(self.integer()?)?;
        self.skip(b',')?;
        let step = match name {
            b"r" if self.skip(b'[').is_some() => {
                let mut elements = Vec::new();
                self.items(&mut elements, Self::scalar)?;
                PlainStep::List(key, elements.into_boxed_slice())
            }
            b"r" => PlainStep::Read(key, self.scalar()?),
            b"w" => PlainStep::Write(key, self.scalar()?),
            b"append" => PlainStep::Append(key, self.scalar()?),
            _ => return None,
        };
        self.end()?;
        Some(step)
    }

    #[inline]
    fn scalar(&mut self) -> Option<Scalar> {
        if let Some(rest) = self.0.strip_prefix(b"null") {
            self.0 = rest;
            return Some(Scalar::NOTHING);
        }
        Scalar::new(self.integer()?)
    }

    /// A decimal point or an exponent fails later, when the next token is expected.
    #[inline]
    fn integer(&mut self) -> Option<i64> {
        usual::integer(&mut self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{first, plain};
    use crate::event::Event;
    use crate::read::json::line;
    use crate::write::write_jsonl;

    const LINE: &str =
        r#"{"index":4,"time":12,"process":3,"type":"ok","f":"read","key":7,"value":9}"#;

    /// Lines as written by the harness and other programs, and slight variations.
    fn text() -> impl Strategy<Value = String> {
        let number = || {
            prop_oneof![
                4 => any::<i16>().prop_map(|number| number.to_string()),
                1 => any::<i64>().prop_map(|number| number.to_string()),
                1 => "-?[0-9]{1,21}(\\.[0-9])?(e[0-9])?",
                1 => Just("null".to_owned()),
            ]
        };
        let list = |item: BoxedStrategy<String>| {
            prop::collection::vec(item, 0..4).prop_map(|items| format!("[{}]", items.join(",")))
        };
        let found = prop_oneof![4 => number().boxed(), 1 => list(number().boxed())];
        let step = (prop::sample::select(vec!["r", "w", "append", "a"]), number(), found)
            .prop_map(|(name, key, value)| format!("[\"{name}\",{key},{value}]"));
        let value = prop_oneof![
            4 => number(),
            4 => list(step.boxed()),
            2 => (number(), number()).prop_map(|(old, new)| format!("[{old},{new}]")),
            1 => prop::sample::select(vec!["\"7\"", "true", "[]", "{}", ""]).prop_map(str::to_owned),
        ];
        let field = |name: &'static str, often, value: BoxedStrategy<String>| {
            let field = value.prop_map(move |value| format!("\"{name}\":{value}"));
            prop_oneof![often => field.prop_map(Some), 1 => Just(None)]
        };
        let words = |words: &'static [&'static str]| {
            prop::sample::select(words).prop_map(|word| format!("\"{word}\"")).boxed()
        };
        let fields = (
            field("index", 3, number().boxed()),
            field("time", 3, number().boxed()),
            field("process", 20, number().boxed()),
            field("type", 20, words(&["invoke", "ok", "fail", "info", "okay"])),
            field("f", 20, words(&["read", "write", "cas", "txn", "txn", "reads"])),
            field("key", 1, number().boxed()),
            field("value", 20, value.boxed()),
        );
        let fields = fields.prop_flat_map(|(index, time, process, kind, f, key, value)| {
            let fields = [index, time, process, kind, f, key, value];
            Just(fields.into_iter().flatten().collect::<Vec<_>>()).prop_shuffle()
        });
        let whole = (fields, any::<bool>()).prop_map(|(fields, is_spaced)| {
            let line = format!("{{{}}}\n", fields.join(","));
            if is_spaced { line.replace(',', ", ").replace(':', ": ") } else { line }
        });
        let damaged = (whole.clone(), any::<prop::sample::Index>(), "[ -~]{0,2}").prop_map(
            |(mut text, place, with)| {
                let place = place.index(text.len());
                text.replace_range(place..=place, &with);
                text
            },
        );
        prop_oneof![2 => whole, 1 => damaged]
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 20_000,
            failure_persistence: None,
            ..ProptestConfig::default()
        })]
    }

    #[test]
    fn it_takes_what_the_harness_writes() {
        for text in [
            LINE,
            r#"{"process":0,"type":"invoke","f":"write","value":-1}"#,
            r#"{"index":0,"process":0,"type":"info","f":"cas","key":-7,"value":[null,3]}"#,
            r#"{"process":0,"type":"fail","f":"read","key":0,"value":null}"#,
            r#"{"process":0,"type":"ok","f":"txn","value":[["r",3,null],["w",-1,2]]}"#,
            r#"{"process":0,"type":"ok","f":"txn","value":[["r",3,[1,2]],["append",3,4],["r",0,[]]]}"#,
            r#"{"process":0,"type":"ok","f":"txn","value":[]}"#,
        ] {
            let event = Event::from(plain(1, text.as_bytes(), &mut Vec::new()).expect(text));
            let mut written = Vec::new();
            write_jsonl(&mut written, &event).expect("memory takes it");
            assert_eq!(String::from_utf8_lossy(&written).trim_end(), text);
        }
    }

    #[test]
    fn it_leaves_alone_what_is_unusual() {
        for (from, to) in [
            ("12", "012"),
            ("12", "1.5"),
            ("12", "9999999999999999999"),
            ("4", "-1"),
            ("\"process\":3", "\"process\":268435456"),
            ("7", "null"),
            ("7", "\"x\""),
            ("9", "-0"),
            ("9", "[1,2]"),
            ("9}", "9,\"error\":\"timeout\"}"),
            ("ok", "okay"),
        ] {
            let line = LINE.replacen(from, to, 1);
            assert_eq!(plain(1, line.as_bytes(), &mut Vec::new()), None, "{to}");
        }
    }

    mod slow {
        use super::*;

        proptest! {
            #![proptest_config(ProptestConfig {
                cases: 20_000,
                failure_persistence: None,
                ..ProptestConfig::default()
            })]
            #[test]
            fn the_fast_path_returns_the_same_events(text in text()) {
                let plain = |text: &str| plain(1, text.as_bytes(), &mut Vec::new());
                if let Some(plain) = plain(&text) {
                    let event = line(1, text.as_bytes());
                    prop_assert_eq!(event.ok(), Some(Event::from(plain)));
                }
                let alone = text.lines().next().and_then(plain);
                let behind = format!("{text}{LINE}");
                let whole = text.ends_with('\n');
                let found = first(1, behind.as_bytes(), &mut Vec::new());
                if let Some((event, length)) = found {
                    prop_assert_eq!(Some(event), alone);
                    prop_assert_eq!(behind.as_bytes()[length - 1], b'\n');
                    prop_assert_eq!(behind[..length].matches('\n').count(), 1);
                } else if whole {
                    prop_assert_eq!(alone, None);
                }
            }
        }
    }
}
