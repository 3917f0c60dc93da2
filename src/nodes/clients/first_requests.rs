//! Tries a client that the user has described before the run begins: a key must be missing, take a value, and return it.
//! With a wrong template or program, the run would accuse the server, or test nothing.

use std::sync::mpsc::TryRecvError;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_checker::Cancel;
use quorate_databases::driver::{AnyClient, Cluster};
use quorate_databases::own_server::functions::{self, Message};
use quorate_harness::client::{
    Action, Client as _, KnownError, LockAction, Operation, Request, Response,
};
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use quorate_harness::support::warnings::warn;
use quorate_harness::world::LiveError;
use tokio::time::{sleep, timeout};

use crate::background::Background;
use crate::programs::client_program::{BUSY, MISTAKE};

/// No run uses this key, and it fits a column of type `int`.
pub(crate) const KEY: Key = 2_000_000_000;
const VALUE: Value = 1_234_567;
/// It fits into a set, and into a group of rows.
const ELEMENT: Value = 3;
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(50);
/// A wait that is longer says what it is for. An election rarely takes this long.
const SILENCE_MAX: Duration = Duration::from_secs(15);

/// Repeats an attempt until it succeeds. Its inner error says why it is too early; the outer one ends the wait.
pub(crate) fn wait_for(
    what: &str,
    (max_wait, cancel): (Duration, Cancel),
    mut attempt: impl FnMut() -> Result<Result<(), String>, LiveError>,
) -> Result<(), LiveError> {
    let mut waiting = Waiting::begin();
    loop {
        LiveError::if_interrupted(cancel)?;
        let Err(why) = attempt()? else { return Ok(()) };
        if waiting.begun.elapsed() > max_wait {
            return Err(unprepared(format!(
                "waited {max_wait:?} (--start-timeout) for {what}: {why}"
            )));
        }
        waiting.tell(what, &why);
        std::thread::sleep(POLL);
    }
}

pub(crate) fn unprepared(why: String) -> LiveError {
    LiveError::Unprepared { system: "the cluster", why }
}

/// Says again and again what a long wait is for.
pub(crate) struct Waiting {
    begun: Instant,
    times_told: u32,
}

impl Waiting {
    pub(crate) fn begin() -> Self {
        Self { begun: Instant::now(), times_told: 0 }
    }

    pub(crate) fn tell(&mut self, what: &str, why: &str) {
        if self.begun.elapsed() > SILENCE_MAX * (self.times_told + 1) {
            self.times_told += 1;
            let seconds = self.begun.elapsed().as_secs();
            tracing::warn!("still waiting for {what}: {why} ({seconds} s)");
        }
    }
}

/// Waits until the first requests have succeeded. `check` ends the wait if a node has failed.
pub(crate) fn try_client(
    client: AnyClient,
    cluster: &Cluster,
    background: &Background,
    limits: (Duration, Cancel),
    mut check: impl FnMut() -> Result<(), LiveError>,
) -> Result<(), LiveError> {
    let state = Arc::new(Mutex::new("no node has answered".to_owned()));
    let requests = Requests { client, state: Arc::clone(&state), cluster: cluster.clone() };
    let clients = &cluster.spec().clients;
    let result =
        background.answer(requests.all(clients.object, clients.has_deletes), limits.0 + ANSWER_MAX);
    wait_for("the first requests to succeed", limits, || {
        check()?;
        match result.try_recv() {
            Ok(result) => result.map(Ok).map_err(unprepared),
            Err(TryRecvError::Empty | TryRecvError::Disconnected) => {
                Ok(Err(state.lock().unwrap_or_else(PoisonError::into_inner).clone()))
            }
        }
    })
}

struct Requests {
    client: AnyClient,
    cluster: Cluster,
    /// Why the current request is being repeated.
    state: Arc<Mutex<String>>,
}

impl Requests {
    async fn all(mut self, object: Object, has_deletes: bool) -> Result<(), String> {
        if object.is_lock() {
            return self.of_lock().await;
        }
        if object != Object::Register {
            return self.of_further(object).await;
        }
        if self.read_missing_key(has_deletes).await?.is_some() {
            return Err(format!(
                "key {KEY} has a value before its first write; expected an empty store, with all its data in $QUORATE_DIR"
            ));
        }
        self.repeat("a write", Action::Write(VALUE), is_written).await?;
        let what = format!("a read after the write of {VALUE}");
        self.repeat(&what, Action::Read, |response| response.found() == Some(VALUE)).await?;
        if has_deletes {
            self.repeat("a delete", Action::Delete, |it| {
                is_written(it) || functions::has_found_no_key(it)
            })
            .await?;
            self.repeat("a read after a delete", Action::Read, |it| {
                is_read(it) && it.found().is_none()
            })
            .await?;
        }
        Ok(())
    }

    /// Returns what the key holds. Some stores answer a missing key like a failed quorum. That is told from a slow start by another
    /// key, which the store writes and reads meanwhile.
    async fn read_missing_key(&mut self, has_deletes: bool) -> Result<Option<Value>, String> {
        const WHAT: &str = "a read of a missing key";
        let [write, read] =
            [Action::Write(VALUE), Action::Read].map(|action| Operation { key: KEY + 1, action });
        let mut serves_since = None;
        loop {
            let failures = match self.ask_each(Operation { key: KEY, ..read }, &is_read).await? {
                Ok(response) => return Ok(response.found()),
                Err(failures) => failures,
            };
            let answers = self.note_failures(WHAT, &failures);
            let is_refusal = |response: &Response| matches!(response, Response::Error(error) if error.name() != KnownError::MALFORMED && *error.known() != BUSY);
            let serves = failures.iter().all(is_refusal)
                && (serves_since.is_some() || self.ask_each(write, &is_written).await?.is_ok())
                && self.ask_each(read, &|response| response.found() == Some(VALUE)).await?.is_ok();
            if !serves {
                serves_since = None;
            } else if serves_since.get_or_insert_with(Instant::now).elapsed() > ANSWER_MAX {
                let remedy = "if only a missing key gets that answer, list it under `missing`, or let the client return null";
                if has_deletes {
                    return Err(format!(
                        "{WHAT} gets {answers}, so no read could confirm a delete; {remedy}. Otherwise, offer no `delete`"
                    ));
                }
                warn(&format!(
                    "{WHAT} gets {answers}, so only keys with a value are tested; {remedy}"
                ));
                let _ = self.cluster.spec().observed.fails_on_missing_keys.set(());
                return Ok(None);
            }
            sleep(POLL).await;
        }
    }

    /// Like [`Self::all`], for any object but a register or a lock: a read must show a change.
    async fn of_further(mut self, object: Object) -> Result<(), String> {
        let (read, change) = (Action::read_of(object), Action::write_of(object, ELEMENT));
        let [of_read, of_change] = [read, change].map(|action| self.name_of(action));
        if object.kind().functions.len() == 1 {
            let is_answered =
                |response: &Response| is_ok(response) || *response == Response::REJECTED;
            return self.repeat(&of_change, change, is_answered).await.map(drop);
        }
        let is_empty = |response: &Response| is_ok(response) && response.found().unwrap_or(0) == 0;
        let empty = self.repeat(&format!("{of_read} of a missing key"), read, is_empty).await?;
        self.repeat(&of_change, change, is_ok).await?;
        // Attempts that seemed to fail may have taken effect, so more may have changed.
        let has_changed = |response: &Response| match object {
            Object::Set => response.found() == Some(1 << ELEMENT),
            Object::Counter => response.found().is_some_and(|sum| sum > 0 && sum % ELEMENT == 0),
            Object::Queue | Object::Log => response.found() == Some(ELEMENT),
            // Only its model knows what the change does.
            Object::Own(_) => is_ok(response),
            _ => is_ok(response) && *response != empty,
        };
        self.repeat(&format!("{of_read} after {of_change}"), read, has_changed).await.map(drop)
    }

    /// A free lock must be granted and released. An attempt that seemed to fail may hold its lock, so each has a new one.
    async fn of_lock(mut self) -> Result<(), String> {
        let [acquire, release] = [LockAction::Acquire, LockAction::Release(0)]
            .map(|action| self.name_of(Action::Lock(action)));
        let mut keys = KEY + 1..;
        loop {
            let (mut what, mut failures) = (format!("{acquire} of a free lock"), Vec::new());
            for (node, key) in self.cluster.ids().zip(&mut keys) {
                let mut response = self
                    .ask(node, Operation { key, action: Action::Lock(LockAction::Acquire) })
                    .await?;
                if let Response::Value(token) = response {
                    what = format!("{acquire}, or {release} by the holder,");
                    let action = Action::Lock(LockAction::Release(token.unwrap_or(0)));
                    response = self.ask(node, Operation { key, action }).await?;
                }
                if is_written(&response) {
                    return Ok(());
                }
                failures.push(response);
            }
            self.note_failures(&what, &failures);
            sleep(POLL).await;
        }
    }

    fn name_of(&self, action: Action) -> String {
        let message = Message::of(self.cluster.spec(), Operation { key: KEY, action });
        format!("`{}`", message.map_or(action.name(), |message| message.name))
    }

    /// Fails if the client program has broken the protocol.
    async fn ask(&mut self, node: NodeId, operation: Operation) -> Result<Response, String> {
        let response =
            timeout(ANSWER_MAX, self.client.invoke(Request { process: 0, node, operation })).await;
        let response = response.unwrap_or_else(|_| {
            self.client.disconnect();
            Response::TimedOut
        });
        if response.is_error(&MISTAKE) {
            return Err(described(&response));
        }
        // So early, a result in the wrong form points to the client program.
        let is_malformed =
            matches!(&response, Response::Error(error) if error.name() == KnownError::MALFORMED);
        if self.cluster.spec().clients.program.is_some()
            && (is_malformed || response.is_error(&KnownError::WRONG_FORM))
        {
            let (call, text) =
                (self.name_of(operation.action), response.error_text().unwrap_or_default());
            return Err(format!("the client program answered {call} with {text}"));
        }
        // So early, a value that is no integer points to a wrong template or program.
        Ok(response.corrupt_value().map(Response::malformed).unwrap_or(response))
    }

    /// Sends a request to each node in turn, until a response is right.
    async fn repeat(
        &mut self,
        what: &str,
        action: Action,
        is_right: impl Fn(&Response) -> bool + Sync,
    ) -> Result<Response, String> {
        loop {
            match self.ask_each(Operation { key: KEY, action }, &is_right).await? {
                Ok(response) => return Ok(response),
                Err(failures) => self.note_failures(what, &failures),
            };
            sleep(POLL).await;
        }
    }

    /// The first right response, or else those of all nodes.
    async fn ask_each(
        &mut self,
        operation: Operation,
        is_right: &(dyn Fn(&Response) -> bool + Sync),
    ) -> Result<Result<Response, Vec<Response>>, String> {
        let mut failures = Vec::new();
        for node in self.cluster.ids() {
            let response = self.ask(node, operation).await?;
            if is_right(&response) {
                return Ok(Ok(response));
            }
            failures.push(response);
        }
        Ok(Err(failures))
    }

    /// Keeps the responses of all nodes as the reason for the wait, and returns them as text.
    fn note_failures(&self, what: &str, failures: &[Response]) -> String {
        let mut answers: Vec<(String, Vec<&str>)> = Vec::new();
        for (text, node) in failures.iter().map(described).zip(&self.cluster.nodes) {
            match answers.iter_mut().find(|(other, _)| *other == text) {
                Some((_, names)) => names.push(&node.name),
                None => answers.push((text, vec![&node.name])),
            }
        }
        let answers: Vec<String> = answers
            .iter()
            .map(|(text, names)| format!("{text} from {}", names.join(", ")))
            .collect();
        let answers = answers.join("; ");
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) =
            format!("{what} gets {answers}; the logs are in the run's folder `log`");
        answers
    }
}

fn is_read(response: &Response) -> bool {
    matches!(response, Response::Value(_) | Response::ValueAt(..))
}

fn is_ok(response: &Response) -> bool {
    is_read(response)
        || is_written(response)
        || matches!(response, Response::Answer(_) | Response::Corrupt(_))
}

fn is_written(response: &Response) -> bool {
    matches!(response, Response::Written | Response::WrittenAt(_))
}

fn described(response: &Response) -> String {
    match response {
        Response::Error(error) if *error.known() == BUSY => {
            "no line from the client program (does it flush its output?)".to_owned()
        }
        Response::Error(error) => match error.text() {
            Some(text) if *error.known() == MISTAKE => text.to_owned(),
            text => format!("`{}`", text.unwrap_or(error.name())),
        },
        Response::Answer(answer) => answer.to_string(),
        Response::Corrupt(corrupt) => {
            corrupt.answer().unwrap_or(quorate_checker::Datum::Nil).to_string()
        }
        Response::Refused => "no connection".to_owned(),
        Response::ConnectionLost => "a broken connection".to_owned(),
        Response::TimedOut => format!("no answer within {ANSWER_MAX:?}"),
        other => other.found().map_or("no value".to_owned(), |value| format!("the value {value}")),
    }
}
