//! Every object meets every kind of flaw, through every interface. No flawed store passes, and every correct twin does,
//! although it has re-entrant locks, redelivery, null fields, slow answers and raw bytes in its log.

use std::fs;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::Shell;
use super::size::all_or_each;
use super::suites::{OFFERS, Offer, store};

/// The names in `flawed/matrix.py`. The first is the correct twin.
const FLAWS: [&str; 8] =
    ["none", "lost", "twice", "reordered", "invented", "forgets", "wrong-form", "never-serves"];

const QUEUE: &[(&str, &str)] = &[("enqueue", "key value"), ("dequeue", "key")];
/// It has a model in place of a promise.
const STACK: Offer = ("pile", "", &[("push", "key value"), ("pop", "key"), ("peek", "key")]);
const STACK_TABLE: &str = "{ model = 'python3 -S -B stack_model.py', operations = { push = 'unique', pop = {}, peek.reads = true } }";
const FURTHER_OFFERS: [Offer; 4] = [
    STACK,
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

/// Only on a calm machine, and without faults, must a correct twin pass. No verdict may ever be the wrong one.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Weather {
    Calm,
    Faults,
    BusyProcessor,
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
        let text = text.replace("objects.pile = ''", &format!("objects.pile = {STACK_TABLE}"));
        shell.write("w.toml", text.replace("objects.py", "matrix.py"));
        shell
    }

    /// The exit code of a run, or what is wrong with its answer.
    fn code(&self, weather: Weather) -> Result<i32, String> {
        let (object, promise, _) = self.offer;
        let shell = self.workload();
        // Leases expire by the clock, and a holder keeps a lock for a part of the timeout.
        let mut load = if ["mutex", "fenced-mutex", "lease"].contains(&object) {
            "--ops 2000 --keys 2"
        } else {
            ""
        };
        if weather == Weather::Faults {
            let text = fs::read_to_string(shell.path("w.toml")).expect("it was written");
            let fault = |kind: &str| {
                format!(
                    "\n[[nemesis]]\nfault = '{kind}'\ninterval = '1500ms'\nduration = '200ms'\n"
                )
            };
            let text = text.replace("in_memory = true", "syncs = false").replace("'4s'", "'10s'");
            shell.write("w.toml", text + &fault("crash") + &fault("pause"));
            load = "--ops 2000 --rate 150 --duration 5s";
        }
        let mut command = shell.command(&format!("run w.toml --seed 1 {load}"));
        command.env("MATRIX_FLAW", self.flaw);
        command.envs((weather == Weather::Faults).then_some(("MATRIX_PERSISTS", "1")));
        // With unknown dequeues, a lost element is only inconclusive.
        if object == "queue" && promise != "linearizable" && self.flaw == "none" {
            command.env("MATRIX_REDELIVERS", "1");
        }
        let output = command.output().expect("it starts");
        let expected: &[i32] = match (self.flaw, weather) {
            ("none", Weather::Calm) => &[0],
            ("none", _) => &[0, 2],
            _ => &[1, 2],
        };
        let code = output.status.code().unwrap_or(-1);
        let text = String::from_utf8_lossy(if code > 2 { &output.stderr } else { &output.stdout });
        let name = format!("{object} ({promise}), {}, {:?}", self.flaw, self.interface);
        println!("{name}: {}", text.lines().next().unwrap_or_default());
        // A mistake in the test's own store would fail any run.
        let has_crashed = String::from_utf8_lossy(&output.stderr).contains("exited unexpectedly");
        if has_crashed || !expected.contains(&code) {
            return Err(format!("{name} exits with {code}: {text}"));
        }
        Ok(code)
    }
}

/// The runs mostly wait, so several go on at once.
fn assert_right(cells: impl Iterator<Item = Cell> + Send, weather: Weather) {
    let (cells, results) = (Mutex::new(cells), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                while let Some(cell) = std::iter::from_fn(|| cells.lock().unwrap().next()).next() {
                    let result = (cell.flaw == "none", cell.code(weather));
                    results.lock().unwrap().push(result);
                }
            });
        }
    });
    let results = results.into_inner().unwrap();
    for (are_twins, code, what) in [(true, 0, "twins pass"), (false, 1, "flawed stores fail")] {
        let of_kind = || results.iter().filter(|(is_twin, _)| *is_twin == are_twins);
        let count = of_kind().filter(|(_, result)| *result == Ok(code)).count();
        println!("{weather:?}: {count} of {} {what}", of_kind().count());
    }
    let mistakes: Vec<String> = results.into_iter().filter_map(|(_, it)| it.err()).collect();
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

/// One in so many twins, and one in so many flawed stores.
fn sample(twins: usize, flawed: usize) -> impl Iterator<Item = Cell> + Send {
    let (correct, others): (Vec<Cell>, _) = cells().into_iter().partition(|it| it.flaw == "none");
    correct.into_iter().step_by(twins).chain(others.into_iter().step_by(flawed))
}

/// No flawed store passes through such an interface, and every correct twin does.
fn assert_right_through(is_chosen: fn(Interface) -> bool) {
    if is_possible() {
        let cells = cells().into_iter().filter(|cell| is_chosen(cell.interface));
        assert_right(all_or_each(cells, 31).into_iter(), Weather::Calm);
    }
}

#[test]
fn only_correct_stores_pass_with_a_client_program() {
    assert_right_through(|interface| matches!(interface, Interface::Program));
}

#[test]
fn only_correct_stores_pass_with_templates() {
    assert_right_through(|interface| matches!(interface, Interface::Templates));
}

#[test]
fn only_correct_nodes_of_maelstrom_pass() {
    assert_right_through(|interface| matches!(interface, Interface::Maelstrom(_)));
}

fn assert_right_under_faults(is_chosen: fn(&Cell) -> bool) {
    if is_possible() {
        assert_right(all_or_each(sample(1, 11).filter(is_chosen), 17).into_iter(), Weather::Faults);
    }
}

#[test]
fn faults_excuse_no_flawed_store() {
    assert_right_under_faults(|cell| cell.flaw != "none");
}

#[test]
fn faults_accuse_no_twin() {
    assert_right_under_faults(|cell| cell.flaw == "none");
}

mod slow {
    use super::*;

    #[test]
    fn a_saturated_processor_flips_no_verdict() {
        if !is_possible() {
            return;
        }
        let is_over = AtomicBool::new(false);
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        std::thread::scope(|scope| {
            let runs = scope.spawn(|| assert_right(sample(7, 37), Weather::BusyProcessor));
            for _ in 0..3 * cores {
                scope.spawn(|| {
                    while !is_over.load(Relaxed) {
                        std::hint::spin_loop();
                    }
                });
            }
            let result = runs.join();
            is_over.store(true, Relaxed);
            assert!(result.is_ok());
        });
    }
}
