//! Stores that lose all data when they are killed are caught, whatever the seed.

use super::left::{assert_nothing_runs_in, is_possible};
use super::maelstrom::has_python;
use super::shell::{Shell, project};

/// Asserts that runs of a workload with five seeds are not linearizable.
fn assert_caught(workload: &str, world: &str, code: i32) {
    let shell = Shell::new();
    shell.write("w.toml", workload);
    for seed in 1..=5 {
        let called = shell.quorate(&format!("run w.toml --seed {seed} {world}")).ends(code);
        assert!(called.out.contains("ot linearizable"), "seed {seed}: {}", called.out);
    }
    assert_nothing_runs_in(&shell.path(""));
}

/// A fault in a run of a second.
fn with(fault: &str) -> String {
    format!(
        "[clients]\ntime_limit = \"1s\"\nrate = 300.0\n[[nemesis]]\nfault = \"{fault}\"\n\
         interval = \"400ms\"\nduration = \"100ms\"\n"
    )
}

mod slow {
    use super::*;

    #[test]
    fn embedded_nodes_that_lose_their_disks() {
        let workload = with("wipe") + "targets = [\"all\"]\n";
        assert_caught(&workload, "--world processes", 1);
        if is_possible() {
            assert_caught(&workload, "--world netns", 1);
        }
    }

    #[test]
    fn http_stores_without_a_disk() {
        if has_python() {
            let store = project("workloads/http/store.py");
            let start = format!("rm -f $QUORATE_DIR/registers; exec python3 {store}");
            assert_caught(&format!("[http]\nstart = \"{start}\"\n{}", with("kill")), "", 1);
        }
    }

    #[test]
    fn maelstrom_nodes_without_a_disk() {
        if has_python() {
            let start = format!(
                "rm -rf $QUORATE_DIR/*; exec python3 {}",
                project("workloads/maelstrom/abd.py")
            );
            assert_caught(&format!("[maelstrom]\nstart = \"{start}\"\n{}", with("kill")), "", 1);
        }
    }
}
