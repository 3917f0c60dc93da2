//! The key-value API of etcd: ranges, transactions and leases, with one revision for all keys.

mod parse;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::events::{unknown_function, wrong_value};
use super::{
    Call, Hints, HistoryOptions, Model, ModelHistory, Object, Operation, VersionOrder, read_calls,
};
use crate::budget::Budget;
use crate::error::ReadError;
use crate::plain::Batches;
use crate::value::Value;

/// A new cluster of etcd, at revision 1. The argument and the result of a `request` are the `Input` and the `Output`
/// in the reports of etcd's robustness tests. Leases only end when they are revoked.
#[derive(Debug, Clone, Default)]
pub struct Etcd {
    /// What responses reveal of revisions; see [`Etcd::for_history`].
    known: FxHashMap<i64, Known>,
    /// The highest revision of any response.
    last: Option<i64>,
}

#[derive(Debug, Clone)]
enum Known {
    /// A request with a response created the revision.
    Acknowledged,
    /// The revision put this key.
    Put(Text),
}

impl Etcd {
    /// The model for these requests only. Those of unknown outcome may just fill the gaps between the revisions of the
    /// others, as they do in every linearization. Without this, a search would try all their subsets at each step.
    pub fn for_history(calls: &[Call<Request>]) -> Self {
        let mut model = Self::default();
        for Call { op: request, .. } in calls {
            let Some(response) = &request.response else { continue };
            model.last = model.last.max(Some(response.revision));
            if request.revisions().is_some_and(|(before, after)| before < after) {
                model.known.insert(response.revision, Known::Acknowledged);
            }
            for (step, found) in request.steps().zip(&response.results) {
                if let Step::Range(Range { revision: 0, .. }) = step {
                    for Row { key, revision, .. } in &found.rows {
                        model.known.entry(*revision).or_insert_with(|| Known::Put(key.clone()));
                    }
                }
            }
        }
        model
    }

    /// Whether a request of unknown outcome may create this revision.
    fn may_create(&self, request: &Request, revision: i64) -> bool {
        match self.known.get(&revision) {
            Some(Known::Acknowledged) => false,
            Some(Known::Put(put)) => {
                request.steps().any(|step| matches!(step, Step::Put { key, .. } if key == put))
            }
            None => self.last.is_none_or(|last| revision <= last),
        }
    }
}

/// A key or a value, shared by many states.
type Text = Arc<str>;

/// The state of [`Etcd`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Store {
    revision: i64,
    /// The row of each key, with its lease; 0 for none.
    keys: BTreeMap<Text, (Row, i64)>,
    leases: BTreeSet<i64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Row {
    key: Text,
    value: Text,
    revision: i64,
    /// Number of puts since the key was created; 0 in reports that lack it.
    version: i64,
}

/// A request to [`Etcd`]. Each is a transaction, perhaps of a single step.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Request {
    conditions: Vec<Condition>,
    /// The steps if all conditions hold, and those otherwise.
    branches: [Vec<Step>; 2],
    /// `None` if the outcome is unknown.
    response: Option<Response>,
    /// Whether only its revision counts, as in a counterexample that leaves out the requests in between.
    is_restricted: bool,
}

/// The expected version of a key or, if that is 0, the revision of its last put.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Condition {
    key: Text,
    version: i64,
    revision: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Step {
    Range(Range),
    Put { key: Text, value: Text, lease: i64 },
    Delete(Text),
    Grant(i64),
    Revoke(i64),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Range {
    start: Text,
    /// The first key that is excluded; empty for a single key.
    end: Text,
    /// Maximum number of rows; 0 for all.
    limit: i64,
    has_values: bool,
    /// The revision to read; 0 for the latest.
    revision: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Response {
    /// Whether a condition did not hold.
    failed: bool,
    /// One for each step.
    results: Vec<Found>,
    revision: i64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct Found {
    rows: Vec<Row>,
    /// Number of keys that are in the range, or were deleted.
    count: i64,
}

/// Reads a history, with a note on what only etcd's own tests check.
pub(super) fn read(reading: &HistoryOptions, batches: Batches) -> Result<ModelHistory, ReadError> {
    reading.no_initial()?;
    let (history, mut notes) = read_calls(&Etcd::default(), batches)?;
    notes
        .push("watches, compactions and the contents of past revisions are not checked".to_owned());
    let model = match &history.keys[..] {
        [(_, calls)] => Etcd::for_history(calls),
        _ => Etcd::default(),
    };
    Ok(ModelHistory::new(model, history, notes))
}

impl Store {
    fn holds(&self, Condition { key, version, revision }: &Condition) -> bool {
        let actual = self.keys.get(key).map_or((0, 0), |(row, _)| (row.version, row.revision));
        if *version > 0 { actual.0 == *version } else { actual.1 == *revision }
    }

    /// Takes a step, which must have the result `found`, if that is known. Changes get the revision `next`.
    fn apply(&mut self, step: &Step, next: i64, found: Option<&Found>) -> Result<(), String> {
        let count = self.keys.len();
        match step {
            Step::Range(range) => return found.map_or(Ok(()), |found| self.compare(range, found)),
            Step::Put { lease, .. } if *lease != 0 && !self.leases.contains(lease) => {
                return Err(format!("there is no lease {lease}"));
            }
            Step::Put { key, value, lease } => {
                let version = self.keys.get(key).map_or(1, |(row, _)| row.version + 1);
                let row = Row { key: key.clone(), value: value.clone(), revision: next, version };
                self.keys.insert(key.clone(), (row, *lease));
                self.revision = next;
            }
            Step::Delete(key) => {
                let exists = self.keys.remove(key).is_some();
                if found.is_some_and(|found| found.count != i64::from(exists)) {
                    return Err(format!(
                        "{key} {}",
                        if exists { "exists" } else { "does not exist" }
                    ));
                }
            }
            Step::Grant(lease) => drop(self.leases.insert(*lease)),
            Step::Revoke(lease) => {
                self.leases.remove(lease);
                self.keys.retain(|_, (_, other)| *other == 0 || other != lease);
            }
        }
        if self.keys.len() < count {
            self.revision = next;
        }
        Ok(())
    }

    fn compare(&self, range: &Range, found: &Found) -> Result<(), String> {
        let Range { start, end, limit, has_values, revision } = range;
        if *revision > self.revision {
            return Err(format!("the revision is only {}", self.revision));
        }
        if (1..self.revision).contains(revision) {
            return Ok(());
        }
        let rows = self.keys.range(start.clone()..).map(|(_, (row, _))| row);
        let is_inside = |row: &&Row| match &**end {
            "" => row.key == *start,
            "\0" => true,
            _ => row.key < *end,
        };
        let rows = rows.take_while(is_inside);
        let count = rows.clone().count() as i64;
        let returned = if *limit > 0 { count.min(*limit) } else { count };
        if (found.count, found.rows.len() as i64) != (count, returned) {
            return Err(format!("the number of keys at {start} is {count}"));
        }
        let differs = |(row, found): &(&Row, &Row)| {
            (&row.key, row.revision) != (&found.key, found.revision)
                || (*has_values && row.value != found.value)
                || ![0, row.version].contains(&found.version)
        };
        rows.zip(&found.rows).find(differs).map_or(Ok(()), |(row, _)| {
            let Row { key, value, revision, version } = row;
            Err(format!("{key} is {value} since revision {revision}, in version {version}"))
        })
    }
}

impl Request {
    /// The revisions before and after the request, if it has a response. The first may be one too high, since a
    /// response does not tell whether a revoke deleted keys.
    fn revisions(&self) -> Option<(i64, i64)> {
        let Response { results, revision, .. } = self.response.as_ref()?;
        let mut steps = self.steps().zip(results);
        let writes = steps.any(|(step, found)| {
            matches!((step, found.count), (Step::Put { .. }, _) | (Step::Delete(_), 1))
        });
        Some((revision.saturating_sub(writes.into()), *revision))
    }

    /// The steps that were taken, or may have been.
    fn steps(&self) -> impl Iterator<Item = &Step> {
        let taken = self.response.as_ref().map(|response| usize::from(response.failed));
        self.branches[taken.map_or(0..=1, |taken| taken..=taken)].iter().flatten()
    }
}

impl Model for Etcd {
    type Op = Request;
    type State = Store;

    fn initial(&self) -> Store {
        Store { revision: 1, keys: BTreeMap::new(), leases: BTreeSet::new() }
    }

    fn op(&self, operation: &Operation) -> Result<Option<Request>, ReadError> {
        let Operation { invocation, .. } = *operation;
        if operation.f() != "request" {
            return Err(unknown_function(invocation, Object::Etcd));
        }
        let input = &invocation.value;
        if matches!(input.field("Type").as_name(), Some("compact" | "defragment")) {
            return Ok(None);
        }
        let expected = "a request of etcd's robustness tests: range, txn, leaseGrant, leaseRevoke, compact or defragment";
        let mut request =
            parse::request(input).ok_or_else(|| wrong_value(invocation, input, expected))?;
        if let Some(event) = operation.result() {
            let expected = "a response with a `Revision`, and a result for each operation";
            let response = parse::response(&request, &event.value);
            request.response =
                Some(response.ok_or_else(|| wrong_value(event, &event.value, expected))?);
        } else if self.is_read_only(&request) {
            return Ok(None);
        }
        Ok(operation.unless_failed(request))
    }

    fn step(&self, store: &Store, request: &Request) -> Result<Store, String> {
        let response = request.response.as_ref();
        let wrong_revision = || Err(format!("the revision is {}", store.revision));
        if request.is_restricted
            && let Some((before, revision)) = request.revisions()
        {
            let is_late = before < store.revision;
            return if is_late {
                wrong_revision()
            } else {
                Ok(Store { revision, ..self.initial() })
            };
        }
        // This rules out most steps of a search before the store is copied.
        if response.is_some_and(|r| ![store.revision, store.revision + 1].contains(&r.revision)) {
            return wrong_revision();
        }
        let is_of_lease =
            request.steps().any(|step| matches!(step, Step::Grant(_) | Step::Revoke(_)));
        if response.is_none() && !is_of_lease && !self.may_create(request, store.revision + 1) {
            return Err("the responses leave no revision for it".to_owned());
        }
        let failed = !request.conditions.iter().all(|condition| store.holds(condition));
        if response.is_some_and(|response| response.failed != failed) {
            return Err(format!("its conditions {}", if failed { "do not hold" } else { "hold" }));
        }
        let mut next = store.clone();
        for (place, step) in request.branches[usize::from(failed)].iter().enumerate() {
            next.apply(
                step,
                store.revision + 1,
                response.map(|response| &response.results[place]),
            )?;
        }
        match response {
            Some(response) if response.revision != next.revision => wrong_revision(),
            // It may as well never take effect, which spares the search a choice.
            None if next == *store => Err("it would change nothing".to_owned()),
            _ => Ok(next),
        }
    }

    fn is_read_only(&self, request: &Request) -> bool {
        !request.is_restricted && request.steps().all(|step| matches!(step, Step::Range(_)))
    }

    fn observes(&self, request: &Request) -> bool {
        request.steps().any(|step| matches!(step, Step::Range(Range { revision: 0, .. })))
    }

    fn describe(&self, request: &Request) -> String {
        let steps = request.steps().map(|step| match step {
            Step::Range(range) => format!("range of {}", range.start),
            Step::Put { key, value, .. } => format!("put of {value} to {key}"),
            Step::Delete(key) => format!("delete of {key}"),
            Step::Grant(lease) => format!("grant of lease {lease}"),
            Step::Revoke(lease) => format!("revoke of lease {lease}"),
        });
        let compared =
            request.conditions.iter().map(|condition| format!("comparison of {}", condition.key));
        let revision =
            request.response.iter().map(|response| format!("at revision {}", response.revision));
        compared.chain(steps).chain(revision).collect::<Vec<_>>().join(", ")
    }

    fn elements(&self, request: &Request) -> Vec<Value> {
        request.response.iter().map(|response| Value::Int(response.revision)).collect()
    }

    fn restrict(&self, request: &Request, revisions: &BTreeSet<Value>) -> Option<Request> {
        let revision = Value::Int(request.response.as_ref()?.revision);
        revisions.contains(&revision).then(|| Request { is_restricted: true, ..request.clone() })
    }

    /// Stale reads and lost writes usually show as a revision that goes back.
    fn version_order(&self, calls: &[Call<Request>], _: Budget) -> Option<VersionOrder> {
        let known = || calls.iter().filter_map(|call| Some((call, call.op.revisions()?)));
        let mut returns: Vec<_> = known().map(|(call, (_, after))| (call.ret, after)).collect();
        returns.sort_unstable();
        let (mut returns, mut highest) = (returns.into_iter().peekable(), 1);
        known().find_map(|(call, (before, after))| {
            while let Some((_, revision)) = returns.next_if(|(ret, _)| *ret < call.call) {
                highest = highest.max(revision);
            }
            (before < highest)
                .then(|| VersionOrder::Contradiction([highest, after].map(Value::Int).into()))
        })
    }

    /// A request of unknown outcome probably has the revision with which its value was read.
    fn hints(&self, calls: &[Call<Request>]) -> Hints {
        let results = calls.iter().flat_map(|call| &call.op.response).flat_map(|r| &r.results);
        let rows = results.flat_map(|found| &found.rows);
        let read: FxHashMap<_, i64> =
            rows.map(|row| ((&row.key, &row.value), row.revision)).collect();
        let seen = |call: &Call<Request>| {
            let mut puts = call.op.steps().filter_map(|step| match step {
                Step::Put { key, value, .. } => read.get(&(key, value)).copied(),
                _ => None,
            });
            let revision = call.op.response.as_ref().map(|response| response.revision);
            Some(revision.or_else(|| puts.next()).map_or(u32::MAX, |revision| revision as u32))
        };
        Hints { seen: calls.iter().map(seen).collect(), in_order: true }
    }

    fn bytes(&self, store: &Store) -> usize {
        2000 + 250 * store.keys.len() + 30 * store.leases.len()
    }
}
