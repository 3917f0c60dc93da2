use std::process::Command;

use proptest::prelude::*;

use super::Crash;

/// Logs in the shape of each runtime, with `MESSAGE`, the function `NAME`, and `N` for what differs between runs.
const SHAPES: &[(&str, &str, &str)] = &[
    (
        "panic: MESSAGE [recovered]\n\tpanic: again\n\ngoroutine N [running]:\npanic({0xN, 0xN})\n\t/go/panic.go:N\nlog.Panicf(0xN)\n\t/go/log.go:N\nmain.(*T).NAME(0xN)\n\t/a.go:N +0xN\n\ngoroutine N [select]:\nmain.idle()\n\t/a.go:N",
        "MESSAGE",
        "main.(*T).NAME",
    ),
    (
        "thread 'a' (N) panicked at src/a.rs:N:N:\nMESSAGE\nstack backtrace:\n   0:     0xN - core::panicking::panic_fmt::h0123456789abcdef\n   1:     0xN - a::NAME::{{closure}}::h0123456789abcdef\n             at ./src/a.rs:N:N\nthread 'main' panicked at src/b.rs:N:N:\ncalled `Result::unwrap()` on an `Err` value: PoisonError { .. }",
        "MESSAGE",
        "a::NAME",
    ),
    (
        "thread 'a' panicked at 'MESSAGE', src/NAME.rs:N:N\nnote: run with `RUST_BACKTRACE=1`",
        "MESSAGE",
        "NAME.rs",
    ),
    (
        "Exception in thread \"pool N\" java.util.concurrent.ExecutionException: wrapped\n\tat a.B.main(B.java:N)\nCaused by: java.lang.IllegalStateException: MESSAGE\n\tat java.base/java.util.Objects.checkIndex(Objects.java:N)\n\tat a.B.NAME(B.java:N)\n\t... N more",
        "IllegalStateException: MESSAGE",
        "a.B.NAME",
    ),
    (
        "Traceback (most recent call last):\n  File \"a.py\", line N, in NAME\n    x\n  File \"/usr/lib/python3.11/json/__init__.py\", line N, in loads\nValueError: MESSAGE",
        "ValueError: MESSAGE",
        "NAME",
    ),
    (
        "/a.js:N\n  throw x\n  ^\n\nTypeError: MESSAGE\n    at new Error (node:internal/errors:N:N)\n    at async T.NAME (/a.js:N:N)\n\nNode.js vN",
        "TypeError: MESSAGE",
        "T.NAME",
    ),
    (
        "a: a.cc:N: int T::NAME(int): Assertion `MESSAGE' failed.",
        "Assertion 'MESSAGE' failed.",
        "T::NAME",
    ),
    ("FN N NAME.cc:N] Check failed: MESSAGE\n    @ 0xN main", "Check failed: MESSAGE", "NAME.cc"),
];

fn filled(shape: &str, message: &str, name: &str, number: u16) -> String {
    let with_numbers =
        shape.replace("NAME", "\0").replace("Node", "\u{1}").replace('N', &number.to_string());
    with_numbers.replace("MESSAGE", message).replace('\0', name).replace('\u{1}', "Node")
}

proptest! {
    #[test]
    fn the_rest_of_a_log_does_not_change_its_crash(
        (shape, message, frame) in prop::sample::select(SHAPES),
        (text, name, number) in ("[a-z]{1,9}( [a-z]{1,9}){0,4}", "[a-z]{3,9}", any::<u16>()),
        (before, after) in ("([0-9]{2} info [a-z ]{0,30}\n){0,80}", "([0-9]{2} info [a-z ]{0,30}\n){0,15}"),
    ) {
        let log = format!("{before}{}\n{after}", filled(shape, &text, &name, number));
        let [message, frame] = [message, frame].map(|it| filled(it, &text, &name, number));
        prop_assert_eq!(Crash::of(&log, "exit status: 2"), Some(Crash { message, frame }));
        prop_assert_eq!(Crash::of(&format!("{before}{after}"), "exit status: 2"), None);
    }

    #[test]
    fn a_damaged_trace_gives_a_crash_that_an_error_can_carry(
        (shape, ..) in prop::sample::select(SHAPES),
        (at, length, new) in (any::<prop::sample::Index>(), 0..20_usize, "[\\PC\n`;]{0,4}"),
    ) {
        let at = at.index(shape.len());
        let log = format!("{}{new}{}", &shape[..at], &shape[(at + length).min(shape.len())..]);
        if let Some(crash) = Crash::of(&log, "") {
            let error = format!("node n1 exited unexpectedly (1) {crash}; the last lines:\n{log}");
            prop_assert_eq!(Crash::in_error(&error), Some(crash));
        }
    }
}

#[test]
fn an_exception_that_the_program_has_outlived_is_not_its_crash() {
    let log = format!("Error: handled\n    at step (/a.js:1:2)\n{}", "serving\n".repeat(100));
    assert_eq!(Crash::of(&log, "exit status: 1"), None);
    assert_eq!(Crash::of(&log, "signal: 11 (SIGSEGV)"), Some(Crash::new("SIGSEGV", "")));
    assert_eq!(Crash::of(&log, "exit status: 139"), Some(Crash::new("SIGSEGV", "")));
}

/// A file, its text, the commands that run it, and the start of the message and the frame of its crash.
const PROGRAMS: &[(&str, &str, &str, &str, &str)] = &[
    (
        "a.go",
        "package main\nfunc step(a []int) int { return a[3] }\nfunc main() { step(nil) }",
        "go run a.go",
        "runtime error: index out of range",
        "main.step",
    ),
    (
        "a.go",
        "package main\nimport \"log\"\nfunc step() { log.Panic(\"bad log\") }\nfunc main() { step() }",
        "go run a.go",
        "bad log",
        "main.step",
    ),
    (
        "a.go",
        "package main\nfunc step(a *int) int { return *a }\nfunc main() { println(step(nil)) }",
        "GOTRACEBACK=all go run a.go",
        "runtime error: invalid memory address",
        "main.step",
    ),
    (
        "a.go",
        "package main\n// void step(void) { *(volatile int *)8 = 1; }\nimport \"C\"\nfunc main() { C.step() }",
        "go run a.go",
        "SIGSEGV: segmentation violation",
        "main._Cfunc_step",
    ),
    (
        "a.go",
        "package main\n// #include <assert.h>\n// void step(int n) { assert(n > 0); }\nimport \"C\"\nfunc main() { C.step(0) }",
        "go run a.go",
        "Assertion 'n > 0",
        "step",
    ),
    ("a.rs", RUST, "rustc a.rs && RUST_BACKTRACE=0 ./a", "bad log", "a.rs"),
    ("a.rs", RUST, "rustc a.rs && RUST_BACKTRACE=1 ./a", "bad log", "a::step"),
    ("a.rs", RUST, "rustc a.rs && RUST_BACKTRACE=full ./a", "bad log", "a::step"),
    (
        "A.java",
        "class A { static void step() { new java.util.ArrayList<>().get(0); } public static void main(String[] a) { try { step(); } catch (Exception e) { throw new Error(e); } } }",
        "java A.java",
        "IndexOutOfBoundsException: Index 0",
        "A.step",
    ),
    (
        "a.py",
        "import json\ndef step(): json.loads('')\nstep()",
        "python3 a.py",
        "json.decoder.JSONDecodeError: Expecting",
        "step",
    ),
    (
        "a.js",
        "async function step() { null.x }\nstep()",
        "node a.js",
        "TypeError: Cannot read",
        "step",
    ),
    (
        "a.c",
        "#include <assert.h>\nvoid step(int n) { assert(n == 0); }\nint main() { step(1); }",
        "cc a.c && ./a.out",
        "Assertion 'n == 0' failed",
        "step",
    ),
    (
        "a.cc",
        "#include <stdexcept>\nint main() { throw std::runtime_error(\"bad log\"); }",
        "c++ a.cc && ./a.out",
        "std::runtime_error: bad log",
        "",
    ),
    (
        "a.cc",
        "int step(int *p) { delete p; return *p; }\nint main() { return step(new int); }",
        "c++ -fsanitize=address a.cc && ./a.out",
        "heap-use-after-free",
        "step",
    ),
    ("a.c", "int main() { return *(volatile int *)0; }", "cc a.c && exec ./a.out", "SIGSEGV", ""),
];
const RUST: &str = "fn step() { panic!(\"bad log\") }\nfn main() { std::thread::spawn(|| step()).join().unwrap() }";

#[test]
#[ignore = "needs the tools of six languages; .ci/nightly runs it"]
fn crashes_of_real_programs_are_recognised() {
    for (file, text, commands, message, frame) in PROGRAMS {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(file), text).unwrap();
        let ran = Command::new("sh").args(["-c", commands]).current_dir(&dir).output().unwrap();
        let log = String::from_utf8_lossy(&ran.stderr);
        let crash = Crash::of(&log, &ran.status.to_string());
        let is_right = |it: &Crash| it.message.starts_with(message) && it.frame == *frame;
        assert!(crash.as_ref().is_some_and(is_right), "{commands}: {crash:?} in\n{log}");
    }
}
