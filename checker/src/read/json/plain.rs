//! Fast path for `history.jsonl` and JSON arrays. Events of registers and transactions with integer keys and values
//! become compact ones, as do whole operations on such registers. Other events may have any [flat](super::flat) values.
//!
//! It accepts a line only if the general parser would return the same event.

use super::flat;
use super::rest::Rest;
use crate::datum::Datum;
use crate::event::{Event, EventKind, PROCESS_MAX, Process, function_named};
use crate::function::Function;
use crate::plain::{Entry, PlainEvent, PlainStep, PlainTransaction};
use crate::read::times::Moment;
use crate::read::usual::{self, Operands, UsualRow, set};
use crate::value::Scalar;

/// Parses the event on a line; `None` if anything about it is unusual. `steps` is a buffer.
pub(super) fn plain(line: u64, text: &[u8], steps: &mut Vec<PlainStep>) -> Option<Entry> {
    let (event, rest) = begin::<false>(line, text, steps)?;
    matches!(rest, b"" | b"\n" | b"\r\n").then_some(event)
}

/// Parses the event on the first line of a text and returns it with the length of the line; `None` if anything
/// about it is unusual, or if the text ends within the line.
pub(super) fn first(line: u64, text: &[u8], steps: &mut Vec<PlainStep>) -> Option<(Entry, usize)> {
    let (event, rest) = begin::<false>(line, text, steps)?;
    let rest = rest.strip_prefix(b"\n").or_else(|| rest.strip_prefix(b"\r\n"))?;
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

/// Reads the operation at the start of a text; `None` if anything about it is unusual.
#[inline]
pub(super) fn row(text: &mut &[u8]) -> Option<UsualRow> {
    let (mut rest, mut row) = (Rest::<true>(text), UsualRow::default());
    let fields = &mut row.fields;
    rest.object(|name, rest| match name {
        b"process" => set(&mut fields.process, rest.integer()),
        b"f" => set(&mut fields.function, rest.word(usual::function)),
        b"key" => set(&mut fields.key, rest.integer()),
        b"value" => set(&mut fields.value, rest.operands()),
        b"type" | b"status" | b"outcome" => set(&mut row.status, rest.word(usual::kind)),
        b"start" | b"start_time" | b"call_ns" => {
            set(&mut row.start, Moment::read(&mut rest.0, true))
        }
        b"end" | b"end_time" | b"return_ns" => set(&mut row.end, Moment::read(&mut rest.0, true)),
        _ => None,
    })?;
    *text = rest.0;
    Some(row)
}

/// The value of a compact event.
#[derive(Clone, Copy)]
enum Found {
    Register(Operands),
    /// The steps of a transaction, which are in the buffer.
    Steps,
}

/// The fields of an event that do not fit into a compact one.
#[derive(Default)]
struct Others {
    key: Option<Datum>,
    value: Option<Datum>,
    extra: Vec<(Box<str>, Datum)>,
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
    let mut others: Option<Others> = None;
    rest.object(|name, rest| match name {
        b"index" => set(&mut index, u64::try_from(rest.integer()?).ok()),
        b"time" => set(&mut time, rest.integer()),
        b"process" => set(&mut process, u32::try_from(rest.integer()?).ok()),
        b"type" => set(&mut kind, rest.word(usual::kind)),
        b"f" => set(&mut function, rest.text()),
        b"key" => match rest.attempt(|rest| Scalar::new(rest.integer()?)) {
            None => set(&mut others.get_or_insert_default().key, flat::value(rest, 0)),
            found => set(&mut key, found),
        },
        b"value" => match rest.attempt(|rest| rest.found(function, steps)) {
            None => set(&mut others.get_or_insert_default().value, flat::value(rest, 0)),
            found => set(&mut value, found),
        },
        _ => others.get_or_insert_default().add(name, rest),
    })?;
    let (kind, function): (EventKind, _) = (kind?, function?);
    let process = process.filter(|number| *number <= PROCESS_MAX)?;
    let mut event = PlainEvent::new(line, process, kind, Function::Read).at(index, time)?;
    event.key = key.unwrap_or(Scalar::NOTHING);
    match (function, value, &others) {
        (b"read", Some(Found::Register(Operands::One(value))), None) => event.value = value,
        (b"write", Some(Found::Register(Operands::One(value))), None) => {
            (event.function, event.value) = (Function::Write, value);
        }
        (b"cas", Some(Found::Register(Operands::Pair(old, new))), None) => {
            (event.function, event.value, event.new) = (Function::Cas, old, new);
        }
        (b"txn", Some(Found::Steps), None) if key.is_none() => {
            let steps = steps.drain(..).collect();
            return Some((Entry::Transaction(PlainTransaction::new(event, steps)), rest.0));
        }
        _ => {
            return Some((others.unwrap_or_default().join(event, function, value, steps)?, rest.0));
        }
    }
    Some((Entry::Plain(event), rest.0))
}

impl Others {
    /// Reads a field without a meaning. Other spellings of known names are left to the general parser.
    fn add<const IS_INDENTED: bool>(
        &mut self,
        name: &[u8],
        rest: &mut Rest<'_, IS_INDENTED>,
    ) -> Option<()> {
        let is_plain = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' | b'?');
        let name = str::from_utf8(name).ok().filter(|_| name.iter().all(is_plain))?;
        if Event::FIELDS.contains(&name) || name == Event::OWN_RULE {
            return None;
        }
        self.extra.push((name.into(), flat::value(rest, 0)?));
        Some(())
    }

    /// The whole event; `None` if it has a field twice. `compact` has all that is not given otherwise.
    fn join(
        self,
        compact: PlainEvent,
        function: &[u8],
        value: Option<Found>,
        steps: &[PlainStep],
    ) -> Option<Entry> {
        let value = match (value, self.value) {
            (None, value) => value.unwrap_or(Datum::Nil),
            (Some(_), Some(_)) => return None,
            (Some(Found::Register(Operands::One(value))), None) => value.datum(),
            (Some(Found::Register(Operands::Pair(old, new))), None) => {
                Datum::List(vec![old.datum(), new.datum()])
            }
            (Some(Found::Steps), None) => Datum::List(steps.iter().map(PlainStep::datum).collect()),
        };
        let key = match (compact.key.integer(), self.key) {
            (Some(_), Some(_)) => return None,
            (key, other) => other.or(key.map(Datum::Int)),
        };
        let event = Event {
            line: compact.line,
            index: compact.index(),
            time: compact.time(),
            process: Process::Client(compact.process),
            kind: compact.kind,
            f: function_named(flat::unescaped(function)?),
            key,
            value,
            observed: None,
            extra: self.extra,
        };
        Some(event.into())
    }
}

impl<const IS_INDENTED: bool> Rest<'_, IS_INDENTED> {
    #[inline]
    fn found(&mut self, function: Option<&[u8]>, steps: &mut Vec<PlainStep>) -> Option<Found> {
        let mut list = Self(self.0);
        if list.skip(b'[').is_some() && matches!(list.0, [b'[' | b']', ..]) {
            if function.is_some_and(|function| function != b"txn") {
                return None;
            }
            steps.clear();
            return self.list(steps, Self::step).map(|()| Found::Steps);
        }
        self.operands().map(Found::Register)
    }

    #[inline]
    fn operands(&mut self) -> Option<Operands> {
        if self.skip(b'[').is_none() {
            return self.scalar().map(Operands::One);
        }
        let old = self.scalar()?;
        self.skip(b',')?;
        let new = self.scalar()?;
        self.close(b']')?;
        Some(Operands::Pair(old, new))
    }

    fn step(&mut self) -> Option<PlainStep> {
        self.skip(b'[')?;
        let name = self.text()?;
        self.skip(b',')?;
        let key = Scalar::new(self.integer()?)?;
        self.skip(b',')?;
        let step = match name {
            b"r" if self.0.starts_with(b"[") => {
                let mut elements = Vec::with_capacity(self.length_of_list());
                self.list(&mut elements, Self::scalar)?;
                PlainStep::List(key, elements.into_boxed_slice())
            }
            b"r" => PlainStep::Read(key, self.scalar()?),
            b"w" => PlainStep::Write(key, self.scalar()?),
            b"append" => PlainStep::Append(key, self.scalar()?),
            _ => return None,
        };
        self.close(b']')?;
        Some(step)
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
            r#"{"process":0,"type":"ok","f":"read","key":"x","value":[1,2,3]}"#,
            r#"{"process":0,"type":"info","f":"poll","value":[["poll",{"0":[[1,2]]}]],"error":"timeout"}"#,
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
            ("9", "-0"),
            ("9}", "9,\"value\":\"x\"}"),
            ("9}", "9,\"key\":\"x\"}"),
            ("9}", "9,\"Error\":\"timeout\"}"),
            ("9}", "9,\"observed\":1}"),
            ("ok", "okay"),
        ] {
            let line = LINE.replacen(from, to, 1);
            assert_eq!(plain(1, line.as_bytes(), &mut Vec::new()), None, "{to}");
        }
    }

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
