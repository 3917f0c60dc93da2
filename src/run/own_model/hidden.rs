//! Lets a model check a stored history whose results have marks in the place of secrets.
//!
//! The secrets are not known then. For example, the model returns `read-index`, and the history has `**1*******`. A secret
//! never shows in a history. So a text of the model counts as that mark if it has the same length, and no event has it.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use quorate_checker::{Cancel, Program};
use quorate_databases::cluster::secrets::change_texts;
use quorate_platform::mask::{has_mark, may_stand_for};
use serde_json::Value as Json;

use crate::support::lines::lines;

/// A model whose results have the marks that they may stand for.
#[derive(Debug)]
pub struct WithHiddenResults {
    model: Arc<dyn Program>,
    /// The texts in the values of the history, with and without marks.
    marked: BTreeSet<String>,
    plain: BTreeSet<String>,
}

impl WithHiddenResults {
    /// `None` if no value in this file of JSON Lines has a mark.
    pub fn new(model: &Arc<dyn Program>, history: &Path) -> Option<Self> {
        if !history.is_file() || !lines(history).any(|line| has_mark(&line)) {
            return None;
        }
        let texts = RefCell::new(BTreeSet::new());
        for mut event in lines(history).filter_map(|line| serde_json::from_str::<Json>(&line).ok())
        {
            if let Some(value) = event.get_mut("value") {
                change_texts(value, &|text| {
                    texts.borrow_mut().insert(text.to_owned());
                    None
                });
            }
        }
        let (marked, plain): (BTreeSet<String>, _) =
            texts.into_inner().into_iter().partition(|text| has_mark(text));
        (!marked.is_empty()).then(|| Self { model: Arc::clone(model), marked, plain })
    }

    /// The outcome with the `choice`-th marked text that fits, or else the last, for each text of its result. `None` if no
    /// text has so many.
    fn with_marks(&self, outcome: &Json, choice: usize) -> Option<Json> {
        let mut outcome = outcome.clone();
        let is_new = RefCell::new(false);
        change_texts(outcome.get_mut("result")?, &|text| {
            if self.plain.contains(text) || self.marked.contains(text) {
                return None;
            }
            let fitting: Vec<&String> =
                self.marked.iter().filter(|marked| may_stand_for(marked, text)).collect();
            *is_new.borrow_mut() |= choice < fitting.len();
            fitting.get(choice).or(fitting.last()).map(ToString::to_string)
        });
        is_new.into_inner().then_some(outcome)
    }
}

impl Program for WithHiddenResults {
    fn ask(&self, line: &str, cancel: Cancel) -> io::Result<String> {
        let answer = self.model.ask(line, cancel)?;
        let outcomes = match serde_json::from_str(&answer) {
            Ok(Json::Array(outcomes)) => outcomes,
            Ok(outcome) => vec![outcome],
            Err(_) => return Ok(answer),
        };
        let mut shown = Vec::new();
        for outcome in outcomes {
            let marked: Vec<Json> =
                (0..).map_while(|choice| self.with_marks(&outcome, choice)).collect();
            // No event has the result itself, and an explanation must not quote it.
            shown.extend(if marked.is_empty() { vec![outcome] } else { marked });
        }
        Ok(Json::Array(shown).to_string())
    }
}
