//! Requests and responses in the reports of etcd's robustness tests, which may omit fields with Go's zero values.
//! `None` stands for a malformed one.

use super::{Condition, Found, Range, Request, Response, Row, Step, Text};
use crate::datum::Datum;

pub(super) fn request(input: &Datum) -> Option<Request> {
    let step = match input.field("Type").as_name()? {
        "range" => range(input.field("Range"))?,
        "leaseGrant" => Step::Grant(int(input.field("LeaseGrant"), "LeaseID")?),
        "leaseRevoke" => Step::Revoke(int(input.field("LeaseRevoke"), "LeaseID")?),
        "txn" => {
            let txn = input.field("Txn");
            let branches =
                [list(txn, "OperationsOnSuccess", step)?, list(txn, "OperationsOnFailure", step)?];
            return Some(Request {
                conditions: list(txn, "Conditions", condition)?,
                branches,
                ..Request::default()
            });
        }
        _ => return None,
    };
    Some(Request { branches: [vec![step], Vec::new()], ..Request::default() })
}

pub(super) fn response(request: &Request, output: &Datum) -> Option<Response> {
    let Datum::Int(revision) = *output.field("Revision") else { return None };
    let txn = output.field("Txn");
    let failed = *txn.field("Failure") == Datum::Bool(true);
    let results = match txn {
        Datum::Nil => vec![found(output.field("Range"))?],
        _ => list(txn, "Results", found)?,
    };
    let is_complete = results.len() == request.branches[usize::from(failed)].len();
    is_complete.then_some(Response { failed, results, revision })
}

fn condition(of: &Datum) -> Option<Condition> {
    let (version, revision) = (int(of, "ExpectedVersion")?, int(of, "ExpectedRevision")?);
    Some(Condition { key: text(of, "Key")?, version, revision })
}

fn step(of: &Datum) -> Option<Step> {
    let put = of.field("Put");
    Some(match of.field("Type").as_name()? {
        "range-operation" => range(of.field("Range"))?,
        "put-operation" => {
            Step::Put { key: text(put, "Key")?, value: value(put)?, lease: int(put, "LeaseID")? }
        }
        "delete-operation" => Step::Delete(text(of.field("Delete"), "Key")?),
        _ => return None,
    })
}

fn range(of: &Datum) -> Option<Step> {
    Some(Step::Range(Range {
        start: of.field("Start").as_name()?.into(),
        end: text(of, "End")?,
        limit: int(of, "Limit")?,
        has_values: *of.field("KeysOnly") != Datum::Bool(true),
        revision: int(of, "Revision")?,
    }))
}

fn found(of: &Datum) -> Option<Found> {
    let row = |of: &Datum| {
        let (revision, version) = (int(of, "ModRevision")?, int(of, "Version")?);
        Some(Row { key: text(of, "Key")?, value: value(of)?, revision, version })
    };
    Some(Found { rows: list(of, "KVs", row)?, count: int(of, "Count")?.max(int(of, "Deleted")?) })
}

/// Long values are recorded by their hashes.
fn value(of: &Datum) -> Option<Text> {
    let value = of.field("Value");
    match (value, int(value, "Hash")?) {
        (Datum::Nil | Datum::Map(_), 0) => Some(format!("{:?}", text(value, "Value")?).into()),
        (Datum::Map(_), hash) => Some(format!("a value with hash {hash}").into()),
        _ => None,
    }
}

fn int(of: &Datum, name: &str) -> Option<i64> {
    match of.field(name) {
        Datum::Nil => Some(0),
        Datum::Int(number) => Some(*number),
        _ => None,
    }
}

fn text(of: &Datum, name: &str) -> Option<Text> {
    match of.field(name) {
        Datum::Nil => Some("".into()),
        other => other.as_name().map(Text::from),
    }
}

fn list<T>(of: &Datum, name: &str, parse: fn(&Datum) -> Option<T>) -> Option<Vec<T>> {
    match of.field(name) {
        Datum::Nil => Some(Vec::new()),
        Datum::List(items) => items.iter().map(parse).collect(),
        _ => None,
    }
}
