//! Operations on a group of rows in a database. Unlike those of a [`Transaction`](super::Transaction), their writes
//! may depend on their reads.

use quorate_checker::Datum;

use crate::protocol::Value;

/// The number of accounts of a bank, and of counters in a group.
pub const GROUP_SIZE: u8 = 4;
/// The initial balance of each account.
pub const OPENING_BALANCE: Value = 25;

/// What an operation does to the rows of its object, which are numbered from 0 to at most 62.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Procedure {
    /// Move money between two accounts, unless that would overdraw one.
    Transfer {
        /// The account to debit.
        from: u8,
        /// The account to credit.
        to: u8,
        /// A positive amount.
        amount: Value,
    },
    /// Read all accounts, one by one.
    ReadBalances,
    /// Increment this counter, and return its new value.
    Increment(u8),
    /// Read all counters, one by one.
    ReadCounters,
    /// Insert this row, unless a read by predicate finds any row of the object.
    InsertIfNone(u8),
    /// Insert this row.
    Insert(u8),
    /// Read which rows exist, in one statement.
    ReadRows,
}

impl Procedure {
    /// The name used in histories.
    pub fn name(self) -> &'static str {
        match self {
            Self::Transfer { .. } => "transfer",
            Self::Increment(_) => "inc",
            Self::InsertIfNone(_) => "insert",
            Self::Insert(_) => "add",
            Self::ReadBalances | Self::ReadCounters | Self::ReadRows => "read",
        }
    }

    /// Whether it changes nothing.
    pub fn is_read(self) -> bool {
        matches!(self, Self::ReadBalances | Self::ReadCounters | Self::ReadRows)
    }

    /// The argument in histories, in the form of Jepsen's workloads.
    pub fn argument(self) -> Datum {
        match self {
            Self::Transfer { from, to, amount } => {
                let fields = [("from", from.into()), ("to", to.into()), ("amount", amount)];
                Datum::Map(
                    fields.map(|(name, value)| (Datum::text(name), Datum::Int(value))).into(),
                )
            }
            Self::Increment(row) | Self::Insert(row) => Datum::Int(row.into()),
            Self::InsertIfNone(row) => Datum::List(vec![Datum::Int(row.into()), Datum::Nil]),
            Self::ReadBalances | Self::ReadCounters | Self::ReadRows => Datum::Nil,
        }
    }
}
