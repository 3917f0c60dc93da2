//! Every object meets every kind of flaw, through every interface. No flawed store passes, and every correct twin does,
//! although it has re-entrant locks, redelivery, null fields, slow answers and raw bytes in its log.

use std::fs;
use std::sync::Mutex;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::Shell;
use super::suites::{OFFERS, Offer, store};

/// The names in `flawed/matrix.py`. The first is the correct twin.
const FLAWS: [&str; 8] =
    ["none", "lost", "twice", "reordered", "invented", "forgets", "wrong-form", "never-serves"];

const QUEUE: &[(&str, &str)] = &[("enqueue", "key value"), ("dequeue", "key")];
const FURTHER_OFFERS: [Offer; 3] = [
    ("register", "linearizable", &[("write", "key value"), ("read", "key")]),
    ("queue", "exactly-once", QUEUE),
    ("queue", "linearizable", QUEUE),
];

/// Maelstrom's workloads, with their objects.
const OF_MAELSTROM: [(&str, &str); 9] = [
    ("lin-kv", "register"),
    ("g-set", "set"),
    ("g-counter", "counter"),
    ("kafka", "log"),
    ("unique-ids", "id-generator"),
    ("txn-list-append", "list"),
    ("txn-rw-register", "rw-register"),
    ("lin-mutex", "mutex"),
    ("echo", "echo"),
];

#[derive(Debug, Clone, Copy)]
enum Interface {
    Program,
    Templates,
    Maelstrom(&'static str),
}

#[derive(Debug, Clone, Copy)]
struct Cell {
    offer: Offer,
    interface: Interface,
    flaw: &'static str,
}

/// Whether the promise of an object allows this behaviour, or its operations cannot have it.
fn is_harmless((object, promise, _): Offer, flaw: &str) -> bool {
    match flaw {
        "lost" | "forgets" => object == "echo",
        "twice" => {
            ["echo", "id-generator", "adya-g2", "set", "causal-reverse", "long-fork", "lease"]
                .contains(&object)
                || promise == "at-least-once"
        }
        "reordered" => {
            ["echo", "long-fork"].contains(&object)
                || object == "queue" && promise != "linearizable"
        }
        // Their requests have no value that could be another one.
        "invented" => ["id-generator", "adya-g2", "causal-reverse", "lease"].contains(&object),
        "wrong-form" => ["mutex", "adya-g2"].contains(&object),
        _ => false,
    }
}

fn cells() -> Vec<Cell> {
    let mut all = Vec::new();
    for offer in OFFERS.into_iter().chain(FURTHER_OFFERS) {
        let of_maelstrom = OF_MAELSTROM.iter().filter(|(_, object)| *object == offer.0);
        let of_maelstrom = of_maelstrom.map(|(workload, _)| Interface::Maelstrom(workload));
        for interface in [Interface::Program, Interface::Templates].into_iter().chain(of_maelstrom)
        {
            let flaws = FLAWS.into_iter().filter(|flaw| !is_harmless(offer, flaw));
            all.extend(flaws.map(|flaw| Cell { offer, interface, flaw }));
        }
    }
    all
}

impl Cell {
    fn workload(&self) -> Shell {
        if let Interface::Maelstrom(workload) = self.interface {
            let shell = copy_of("tests/live/flawed");
            let mix =
                if workload == "lin-kv" { "mix = { read = 1, write = 1, cas = 0 }" } else { "" };
            let text = format!(
                "[maelstrom]\nstart = 'QUORATE_ADDRESS= QUORATE_MEMBERS= exec python3 -S -B matrix.py {workload}'\nworkload = '{workload}'\npromise = '{}'\n\
                 [cluster]\nnodes = 1\n[clients]\ncount = 5\nops = 600\nsettle = '10ms'\nrestart_timeout = '4s'\n\
                 timeout = '2s'\n{mix}",
                self.offer.1
            );
            shell.write("w.toml", text);
            return shell;
        }
        let more = "forbidden_logs = ['panicked']\nredelivery = '300ms'";
        let shell = store(&[self.offer], matches!(self.interface, Interface::Templates), more);
        let text = fs::read_to_string(shell.path("w.toml")).expect("it was written");
        shell.write("w.toml", text.replace("objects.py", "matrix.py"));
        shell
    }

    /// What is wrong with the answer of a run, if anything is.
    fn mistake(&self) -> Option<String> {
        let (object, promise, _) = self.offer;
        // Leases expire by the clock, and a holder keeps a lock for a part of the timeout.
        let is_lock = ["mutex", "fenced-mutex", "lease"].contains(&object);
        let load = if is_lock { "--ops 2000 --keys 2" } else { "" };
        let shell = self.workload();
        let mut command = shell.command(&format!("run w.toml --seed 1 {load}"));
        command.env("MATRIX_FLAW", self.flaw);
        // With unknown dequeues, a lost element is only inconclusive.
        if object == "queue" && promise != "linearizable" && self.flaw == "none" {
            command.env("MATRIX_REDELIVERS", "1");
        }
        let output = command.output().expect("it starts");
        let expected: &[i32] = if self.flaw == "none" { &[0] } else { &[1, 2] };
        let code = output.status.code().unwrap_or(-1);
        let text = String::from_utf8_lossy(if code > 2 { &output.stderr } else { &output.stdout });
        let name = format!("{object} ({promise}), {}, {:?}", self.flaw, self.interface);
        println!("{name}: {}", text.lines().next().unwrap_or_default());
        // A mistake in the test's own store would fail any run.
        let has_crashed = String::from_utf8_lossy(&output.stderr).contains("exited unexpectedly");
        (has_crashed || !expected.contains(&code))
            .then(|| format!("{name} exits with {code}: {text}"))
    }
}

/// The runs mostly wait, so several go on at once.
fn assert_right(cells: impl Iterator<Item = Cell> + Send) {
    let (cells, mistakes) = (Mutex::new(cells), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                while let Some(cell) = std::iter::from_fn(|| cells.lock().unwrap().next()).next() {
                    let mistake = cell.mistake();
                    mistakes.lock().unwrap().extend(mistake);
                }
            });
        }
    });
    let mistakes = mistakes.into_inner().unwrap();
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn a_sample_of_flawed_stores_does_not_pass() {
    if is_possible() {
        assert_right(cells().into_iter().filter(|cell| cell.flaw != "none").step_by(31));
    }
}

mod slow {
    use super::*;

    #[test]
    fn no_flawed_store_passes_and_every_correct_twin_does() {
        if is_possible() {
            assert_right(cells().into_iter());
        }
    }
}
