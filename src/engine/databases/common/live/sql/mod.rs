//! What databases with the protocol of PostgreSQL or MySQL share: transactions, and SQL statements of the user that
//! replace Quorate's own.

mod procedure;

pub(crate) use procedure::call;

use std::collections::BTreeMap;
use std::ops::Range;

use quorate_checker::Datum;

use super::Cluster;
use super::client::Broken;
use crate::model::client::{Action, KnownError, Operation, Response, Transaction};
use crate::model::protocol::{Key, Object};

/// The objects of a database with SQL. All are rows of the same table.
pub(crate) const OBJECTS: &[Object] = &[
    Object::Register,
    Object::RwRegister,
    Object::LongFork,
    Object::Bank,
    Object::AdyaG2,
    Object::Monotonic,
    Object::CausalReverse,
];

/// The statements that can be replaced, and what each does.
pub const STATEMENTS: [(&str, &str); 5] = [
    ("session", "at the start of each session"),
    ("create", "creates the table"),
    ("read", "returns the value of the register $KEY in its first column"),
    ("write", "writes $VALUE to the register $KEY, whether or not it exists"),
    ("cas", "changes the register $KEY from $EXPECTED to $VALUE, or no row"),
];

/// Statements by the name of their field.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Statements(pub BTreeMap<&'static str, String>);

impl Statements {
    /// A statement without variables.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The statement for an operation; `None` if it is not replaced. The first compare-and-set of a register is not.
    pub(crate) fn of(&self, Operation { key, action }: Operation) -> Option<String> {
        let key = key.to_string();
        let fill = |name, value: i64, expected: i64| {
            let statement = self.get(name)?.replace("$KEY", &key);
            let statement = statement.replace("$VALUE", &value.to_string());
            Some(statement.replace("$EXPECTED", &expected.to_string()))
        };
        match action {
            Action::Read => fill("read", 0, 0),
            Action::Write(value) => fill("write", value, 0),
            Action::Cas { expected: Some(expected), new } => fill("cas", new, expected),
            _ => None,
        }
    }
}

/// The response to a transaction that was rolled back after an error.
const ROLLED_BACK: KnownError =
    KnownError::fail("", "rolled-back", "the transaction was rolled back before its commit");

/// A session in which several statements can form a transaction.
pub(crate) trait Transactional {
    /// Carries out a single read or write.
    fn execute(
        &mut self,
        cluster: &Cluster,
        operation: Operation,
    ) -> impl Future<Output = Result<Response, Broken>> + Send;

    /// Reads by predicate: the sum of the positive values in these rows, which is null if there are none.
    fn sum(
        &mut self,
        cluster: &Cluster,
        rows: Range<Key>,
    ) -> impl Future<Output = Result<Response, Broken>> + Send;

    /// Executes `BEGIN`, `COMMIT` or `ROLLBACK`. Returns the response to an error.
    fn control(
        &mut self,
        statement: &str,
    ) -> impl Future<Output = Result<Option<Response>, Broken>> + Send;
}

/// Executes a transaction statement by statement, so that concurrent ones interleave. Its first access is to `key`.
pub(crate) async fn transact(
    session: &mut impl Transactional,
    cluster: &Cluster,
    key: Key,
    transaction: Transaction,
) -> Result<Response, Broken> {
    if let Some(error) = session.control("BEGIN").await? {
        return Err(Broken(error));
    }
    let mut done = Vec::new();
    let others = transaction.others.into_iter().flatten();
    for (key, written) in std::iter::once((key, transaction.first)).chain(others) {
        let action = written.map_or(Action::Read, |value| Action::Write(value.get().into()));
        let (function, value) = match session.execute(cluster, Operation { key, action }).await? {
            Response::Value(found) => ("r", found),
            Response::Written => ("w", written.map(|value| value.get().into())),
            response => return abort(session, response).await,
        };
        let value = value.map_or(Datum::Nil, Datum::Int);
        done.push(Datum::List(vec![Datum::text(function), Datum::Int(key.into()), value]));
    }
    commit(session, Response::Answer(Box::new(Datum::List(done)))).await
}

/// Commits a transaction that has this result.
async fn commit(session: &mut impl Transactional, result: Response) -> Result<Response, Broken> {
    match session.control("COMMIT").await? {
        None => Ok(result),
        Some(error) => roll_back(session, error).await,
    }
}

/// Ends a transaction before its commit, so that it has failed whatever the error was.
async fn abort(session: &mut impl Transactional, response: Response) -> Result<Response, Broken> {
    let is_in_doubt = matches!(response, Response::Error(error) if !error.is_definite);
    roll_back(session, if is_in_doubt { Response::Error(&ROLLED_BACK) } else { response }).await
}

/// Ends a transaction after an error, or the session if that fails: an isolated node of Galera refuses even `ROLLBACK`, and
/// would commit the transaction at the next `BEGIN`.
async fn roll_back(
    session: &mut impl Transactional,
    response: Response,
) -> Result<Response, Broken> {
    match session.control("ROLLBACK").await {
        Ok(None) => Ok(response),
        Ok(Some(_)) | Err(_) => Err(Broken(response)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_filled_in() {
        let cas = "UPDATE t SET v = $VALUE WHERE k = $KEY AND v = $EXPECTED".to_owned();
        let statements = Statements([("cas", cas)].into());
        let of = |action| statements.of(Operation { key: 7, action });
        let filled = "UPDATE t SET v = 2 WHERE k = 7 AND v = 1".to_owned();
        assert_eq!(of(Action::Cas { expected: Some(1), new: 2 }), Some(filled));
        assert_eq!(of(Action::Cas { expected: None, new: 2 }), None);
        assert_eq!(of(Action::Read), None);
    }
}
