//! Runs the tests of a suite, and reports those that this machine cannot run as ignored.

use std::cell::RefCell;
use std::env;
use std::fmt::Display;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Completion, Trial};

/// What `#[test]` of `tests/attribute` registers.
pub(crate) struct Test {
    pub(crate) module: &'static str,
    pub(crate) name: &'static str,
    pub(crate) is_ignored: bool,
    pub(crate) run: fn(),
}

inventory::collect!(Test);

thread_local! {
    /// What the test on this thread lacks; `None` on other threads.
    static NEEDS: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
}

/// The `main` of a suite. All its tests are ignored unless it `fits_platform`, and so are those in a module `slow`.
pub(crate) fn run_tests(fits_platform: bool) -> ExitCode {
    let trial = |test: &'static Test| {
        let path: Vec<&str> = test.module.split("::").skip(1).chain([test.name]).collect();
        let run = || {
            NEEDS.set(Some(Vec::new()));
            (test.run)();
            Ok(match NEEDS.take().unwrap_or_default().first() {
                Some(needs) => Completion::ignored_with(format!("skipped: needs {needs}")),
                None => Completion::Completed,
            })
        };
        Trial::ignorable_test(path.join("::"), run)
            .with_ignored_flag(test.is_ignored || path.contains(&"slow") || !fits_platform)
    };
    let mut trials: Vec<Trial> = inventory::iter::<Test>().map(trial).collect();
    trials.sort_by(|one, other| one.name().cmp(other.name()));
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

/// Says what a test needs, before it returns early. The test fails in CI, which must run everything, and under nextest, which
/// would count it as passed.
#[track_caller]
pub(crate) fn skip(needs: impl Display) {
    let must_run =
        env::var_os("CI").is_some_and(|value| value == "true") || env::var_os("NEXTEST").is_some();
    assert!(!must_run, "no test is skipped in CI or under nextest, and this one needs {needs}");
    NEEDS.with_borrow_mut(|all| {
        all.as_mut().expect("only a test's own thread skips it").push(needs.to_string());
    });
}
