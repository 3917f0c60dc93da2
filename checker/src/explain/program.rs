//! Says what the user's model expected of the operation that ends a counterexample.

use super::{Explanation, on_key};
use crate::budget::Budget;
use crate::call::{Call, OPEN};
use crate::datum::Datum;
use crate::model::{
    Asking, CallCounterexample, CallProof, Model, OwnOp, Part, Typed, check, either,
};

/// Improves the title and the story of an explanation, if some order of the other operations shows what was expected.
pub(crate) fn explain_by_program(
    model: &Asking<'_>,
    calls: &[Call<OwnOp>],
    key: Option<&Datum>,
    CallCounterexample { ops, until, .. }: &CallCounterexample,
    budget: Budget,
    explanation: &mut Explanation,
) {
    let Some(last) = calls.iter().find(|call| call.ret == *until && *until != OPEN) else { return };
    let others: Vec<u32> =
        ops.iter().copied().filter(|op| calls[*op as usize].call != last.call).collect();
    let part = Typed::new(model, calls);
    let (numbers, rest) = part.rest(&others, None, *until);
    // Only the last steps decide, and a long history has many before them.
    let found = model.trusting(|| check(&*rest, budget).proof);
    let CallProof::Linearization(order) = found else { return };
    // The states that it may have found in this order.
    let mut states = vec![model.initial()];
    for call in order.iter().map(|op| &calls[numbers[*op as usize] as usize]) {
        let step = || model.step(&states[states.len() - 1], &call.op);
        let is_before = call.ret < last.call;
        let Ok(after) = (if is_before { model.trusting(step) } else { step() }) else { return };
        states.retain(|state| !is_before && *state != after);
        states.push(after);
    }
    let mut expected: Vec<String> = Vec::new();
    for result in states.iter().flat_map(|state| model.results(state, &last.op)) {
        expected.extend((!expected.contains(&result)).then_some(result));
    }
    let (question, returned) =
        (&last.op.question, last.op.result.as_ref().map_or_default(Datum::brief));
    let wrong = match &expected[..] {
        [] => format!("{question} succeeded, but your model says that it cannot happen"),
        _ => format!("{question} returned {returned}, but your model says {}", either(&expected)),
    };
    explanation.title = format!("contradiction{}: {wrong}", on_key(key));
    if ops.len() > super::calls::TOLD_MAX {
        let shown = either(&states.iter().map(|state| model.show(state)).collect::<Vec<_>>());
        explanation
            .story
            .push(format!("In one order of the other operations, it finds the state {shown}."));
    }
}
