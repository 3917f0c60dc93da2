//! Runs long tasks that Ctrl-C can interrupt.

use std::panic::resume_unwind;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use pyo3::prelude::*;
use quorate_checker::Cancel;

/// Maximum delay of the response to Ctrl-C.
const TICK: Duration = Duration::from_millis(50);

/// Runs `work` on a separate thread, with the interpreter lock released. If a signal handler raises, cancels
/// `work` and returns without waiting for it.
pub(crate) fn interruptible<T: Send + 'static>(
    py: Python<'_>,
    work: impl FnOnce(Cancel) -> T + Send + 'static,
) -> PyResult<T> {
    // Flags must live forever, so those that were never set are used again.
    static UNSET: Mutex<Vec<&AtomicBool>> = Mutex::new(Vec::new());
    let unset = UNSET.try_lock().ok().and_then(|mut unset| unset.pop());
    let stop = unset.unwrap_or_else(|| Box::leak(Box::default()));
    // Nothing is ever sent: the worker's end of the channel closes when the work ends, even by a panic.
    let (works, mut ended) = channel::<()>();
    let worker = thread::Builder::new().spawn(move || {
        let _works = works;
        work(Cancel::when(stop))
    })?;
    loop {
        let waited;
        (ended, waited) = py.detach(move || {
            let waited = ended.recv_timeout(TICK);
            (ended, waited)
        });
        if waited != Err(RecvTimeoutError::Timeout) {
            break;
        }
        py.check_signals().inspect_err(|_| stop.store(true, Ordering::Relaxed))?;
    }
    if let Ok(mut unset) = UNSET.try_lock() {
        unset.push(stop);
    }
    Ok(worker.join().unwrap_or_else(|panic| resume_unwind(panic)))
}
