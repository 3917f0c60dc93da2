//! Tells the refusal of a store that is full, or has no free connection, from other errors.

use std::fmt::Display;

use quorate_harness::client::{KnownError, Response, StoreError};

/// Whether an error of a store, or of a user's client program, refuses a write for lack of room.
pub fn is_lack_of_room(error: &str) -> bool {
    /// `disk_full` of PostgreSQL; `ER_DISK_FULL` and `ER_RECORD_FILE_FULL` of MySQL; "Insufficient Storage" of HTTP. The
    /// messages of the first three depend on the language of the server.
    const CODES: [&str; 4] = ["53100 ", "1021 ", "1114 ", "507 "];
    const PHRASES: [&str; 21] = [
        // The C library, which most stores quote.
        "no space left",
        "nospace",
        "enospc",
        "quota exceeded",
        // etcd
        "database space exceeded",
        // Redis
        "'maxmemory'",
        // NATS, for the limits of the server, the account and the stream.
        "insufficient resources",
        "insufficient storage",
        "resource limits exceeded",
        "maximum bytes exceeded",
        // The guardrail of Cassandra, and MongoDB Atlas.
        "disk usage exceeds",
        "space quota",
        // "Full" alone may be about a queue of requests.
        "disk full",
        "disk is full",
        "database is full",
        "store is full",
        "storage is full",
        "not enough space",
        "out of disk",
        "out of space",
        "out of memory",
    ];
    let lower = error.to_ascii_lowercase();
    CODES.iter().any(|code| error.starts_with(code))
        || PHRASES.iter().any(|phrase| lower.contains(phrase))
}

/// Whether an error of a store, or of a user's client program, refuses a connection because there are too many.
pub fn is_lack_of_connections(error: &str) -> bool {
    /// `too_many_connections` of PostgreSQL, whose message depends on the language of the server.
    const POSTGRESQL: &str = "53300 ";
    const PHRASES: [&str; 11] = [
        // MySQL, for the limits of the server, of all users and of one account.
        "(error 1040)",
        "(error 1203)",
        "max_user_connections",
        // Redis
        "max number of clients",
        // NATS, for the limits of the server and of an account.
        "maximum connections exceeded",
        "active connections exceeded",
        // PgBouncer
        "no more connections allowed",
        // The drivers in client programs quote these.
        "remaining connection slots",
        "too many clients",
        "too many connections",
        "too many open connections",
    ];
    let lower = error.to_ascii_lowercase();
    error.starts_with(POSTGRESQL) || PHRASES.iter().any(|phrase| lower.contains(phrase))
}

/// The response of a client that could not connect. A refusal for lack of connections keeps the words of the store.
pub(crate) fn not_connected(error: &dyn Display) -> Response {
    static TOO_MANY: KnownError =
        KnownError::fail("", "too-many-connections", "the client has sent nothing");
    let said = error.to_string();
    if is_lack_of_connections(&said) {
        Response::error(TOO_MANY.with_text(&said))
    } else {
        Response::Refused
    }
}

/// An error with the words of the store if these refuse a request for lack of room, so that the load stops and quotes them.
pub(crate) fn quoting_lack_of_room(error: &'static KnownError, said: &str) -> StoreError {
    if is_lack_of_room(said) || is_lack_of_connections(said) {
        error.with_text(said)
    } else {
        error.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lack_of_connections_is_told_from_other_refusals() {
        for refusal in [
            "ERR max number of clients reached",
            "53300 tut mir leid, schon zu viele Verbindungen",
            "Zu viele Verbindungen (error 1040)",
            "User 'app' has exceeded the 'max_user_connections' resource (current value: 3) (error 1226)",
        ] {
            assert_eq!(not_connected(&refusal).error_text(), Some(refusal));
        }
        for other in ["Connection refused (os error 111)", "429 too many requests"] {
            assert_eq!(not_connected(&other), Response::Refused);
        }
    }

    #[test]
    fn a_full_store_is_told_from_a_busy_one() {
        for full in [
            r#"429 {"error":"etcdserver: mvcc: database space exceeded","code":8}"#,
            "OOM command not allowed when used memory > 'maxmemory'.",
            "MISCONF Errors writing to the AOF file: No space left on device",
            "insufficient resources (10023)",
            "53100 konnte Datei nicht erweitern",
            "1114 The table 'quorate_registers' is full",
        ] {
            assert!(is_lack_of_room(full), "{full}");
        }
        for other in
            ["429 too many requests", "the request queue is full", "no leader in room 507 "]
        {
            assert!(!is_lack_of_room(other), "{other}");
        }
    }
}
