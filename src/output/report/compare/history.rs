//! The history that has violated a guarantee in a comparison, as `quorate check` reads it.

use std::io::{self, Write};

use quorate_checker::{Function, History, Op, Outcome, ValueId, write_jsonl};
use serde_json::{Value as Json, json};

use super::ComparisonReport;

impl ComparisonReport<'_> {
    /// Writes that history as JSON lines, if there is one.
    pub fn write_violation(&self, mut out: &mut dyn Write) -> io::Result<()> {
        let Some((_, (history, events, _))) = &self.results.violation else { return Ok(()) };
        events.iter().try_for_each(|event| write_jsonl(&mut out, event))?;
        // Each event by its position, with the index of its key and its operation.
        let mut order: Vec<(u32, Option<(usize, &Op)>)> =
            history.settled.map(|at| (at, None)).into_iter().collect();
        for (key, of_key) in history.keys.iter().enumerate() {
            for op in &of_key.ops {
                order.push((op.call, Some((key, op))));
                order.extend((op.outcome() != Outcome::Info).then_some((op.ret, Some((key, op)))));
            }
        }
        order.sort_unstable_by_key(|(position, _)| *position);
        for (position, op) in order {
            let settled = || json!({ "process": "nemesis", "type": "info", "f": "settled" });
            writeln!(
                out,
                "{}",
                op.map_or_else(settled, |(key, op)| event(history, key, op, position == op.call))
            )?;
        }
        Ok(())
    }
}

/// The invocation or the completion of an operation on a register, whose keys and values are integers.
fn event(history: &History, key: usize, op: &Op, is_call: bool) -> Json {
    let number = |text: String| text.parse::<i64>().ok();
    let value = |id: ValueId| number(history.values.get(id).to_string());
    let is_ok = op.outcome() == Outcome::Ok;
    let (f, value) = match op.function() {
        Function::Read => ("read", json!((is_ok && !is_call).then(|| value(op.a)))),
        Function::Write => ("write", json!(value(op.a))),
        Function::Cas => ("cas", json!([value(op.a), value(op.b)])),
    };
    json!({
        "time": if is_call { op.call_time } else { op.ret_time },
        "process": op.process(),
        "type": if is_call { "invoke" } else if is_ok { "ok" } else { "fail" },
        "f": f,
        "key": history.keys[key].key.as_ref().and_then(|key| number(key.to_string())),
        "value": value,
    })
}
