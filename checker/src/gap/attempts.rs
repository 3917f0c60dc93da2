//! Notices operations that count as successful although their result says that the attempt failed, as when a script
//! logs what `try_lock` returned.

use super::{Gap, STATED, quoted};
use crate::datum::Datum;
use crate::event::{Event, EventKind, Process};
use crate::plain::Entry;
use crate::vocabulary::DELETE_RETURNED_FALSE;

/// The results of the operations that take no argument, so that their value can only be a result.
#[derive(Debug, Clone, Default)]
pub(super) struct Attempts {
    acquires: Results,
    releases: Results,
    /// The first delete with the result false.
    delete: Option<Gap>,
}

/// The results of the successful operations with one function.
#[derive(Debug, Clone, Default)]
struct Results {
    /// The first three results that differ, each with its line.
    distinct: Vec<(Datum, u64)>,
    /// Whether a result is not the number of its process.
    has_other_than_owner: bool,
}

impl Attempts {
    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        let Entry::Whole(event) = entry else { return };
        if event.kind != EventKind::Ok || event.process == Process::Nemesis {
            return;
        }
        let is = |name: &str| event.f.eq_ignore_ascii_case(name) && event.extra(STATED).is_none();
        if is("acquire") {
            self.acquires.add(event);
        } else if is("release") {
            self.releases.add(event);
        } else if event.extra(DELETE_RETURNED_FALSE).is_some() {
            self.delete.get_or_insert_with(|| refused_delete(event));
        }
    }

    /// An acquire or release that may have failed. That can hide a violation, or cause one.
    pub(super) fn gap(&self) -> Option<Gap> {
        self.acquires.gap("acquire").or_else(|| self.releases.gap("release"))
    }

    /// An operation that may have caused a violation.
    pub(super) fn doubt(&self) -> Option<Gap> {
        self.gap().or_else(|| self.delete.clone())
    }
}

impl Results {
    fn add(&mut self, event: &Event) {
        let Process::Client(process) = event.process else { return };
        self.has_other_than_owner |= event.value != Datum::Int(process.into());
        if self.distinct.len() < 3 && self.distinct.iter().all(|(other, _)| *other != event.value) {
            self.distinct.push((event.value.clone(), event.line));
        }
    }

    fn gap(&self, function: &str) -> Option<Gap> {
        // Clients also answer with 1 or 0, and with OK or null. Owners and fencing tokens have more values than two.
        let is_yes_or_no = self.distinct.len() == 2 && self.has_other_than_owner;
        let (result, line) = self.distinct.iter().find(|(result, _)| match result {
            Datum::Bool(false) => true,
            Datum::Nil | Datum::Int(0) => is_yes_or_no && self.has_yes(),
            _ => false,
        })?;
        Some(Gap::Misread(format!(
            "the {function} in line {line} counts as successful, but its value is {result}: if it had no effect, use \
             --rejected {}",
            quoted(&format!("{function}:value={result}"))
        )))
    }

    fn has_yes(&self) -> bool {
        self.distinct.iter().any(|(result, _)| {
            matches!(result, Datum::Bool(true) | Datum::Int(1))
                || result.as_name().is_some_and(|word| word.eq_ignore_ascii_case("ok"))
        })
    }
}

fn refused_delete(event: &Event) -> Gap {
    let (line, mark) = (event.line, "delete:value=false");
    Gap::Misread(format!(
        "the delete in line {line} counts as successful, but its value is false: if it found no key, use --not-found \
         {mark}, and if it had no effect, --rejected {mark}"
    ))
}
