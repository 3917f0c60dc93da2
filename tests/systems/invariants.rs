//! Real systems preserve the invariants of applications with safe settings, and violate them with others. Most of this
//! shows at a single node without faults; `at_length` runs the same objects in clusters with faults.

use super::attempts::until_shown;
use super::is_there;
use super::shell::Shell;

/// Runs a workload, given the rest of the tables `system` and `clients`, and verifies the proof of its verdict.
#[track_caller]
fn assert_headline(system: &str, settings: &str, clients: &str, headline: &str) {
    if !is_there(system) {
        return;
    }
    let text = format!(
        "[system]\nname = \"{system}\"\n{settings}\n[cluster]\nnodes = 1\n[clients]\nsettle = \"10ms\"\n{clients}"
    );
    let run = || {
        let shell = Shell::new();
        shell.write("w.toml", &text);
        let called = shell.quorate("run w.toml --seed 1");
        (shell, called)
    };
    let (shell, called) = if headline.starts_with('✗') {
        until_shown(|| {
            let (shell, called) = run();
            Ok((shell, called.shows(1)?))
        })
    } else {
        run()
    };
    assert!(called.out.starts_with(headline), "{text}\n{}{}", called.out, called.err);
    let run = shell.only_run();
    shell.quorate(&format!("verify {run}/history.jsonl {run}/certificate.json")).ends(0);
}

#[test]
fn leases_of_etcd_protect_a_resource_only_with_fencing() {
    // A number of operations, not a time, so that a busy machine tests no less.
    let leases = "object = \"lease\"\ncount = 40\nkeys = 40\nrate = 300\ntimeout = \"2s\"\nfinal_reads = false";
    assert_headline("etcd", "", &format!("{leases}\nops = 1800"), "✓ Linearizable");
    assert_headline(
        "etcd",
        "",
        &format!("{leases}\nops = 1800\nfencing = false"),
        "✗ Not linearizable",
    );
}

#[test]
fn each_invariant_needs_its_isolation_level_of_postgresql() {
    for (object, isolation, headline) in [
        ("bank", "read-committed", "✗ Not correct"),
        ("bank", "repeatable-read", "✓ Correct"),
        ("adya-g2", "repeatable-read", "✗ Not correct: G2"),
        ("adya-g2", "serializable", "✓ Correct"),
        ("monotonic", "read-committed", "✗ Not linearizable"),
        ("monotonic", "repeatable-read", "✓ Linearizable"),
    ] {
        let clients = format!("object = \"{object}\"\nkeys = 1\nops = 600\ntimeout = \"10s\"");
        assert_headline("postgresql", &format!("isolation = \"{isolation}\""), &clients, headline);
    }
}

#[test]
fn inserts_into_postgresql_become_visible_in_order() {
    let clients = "object = \"causal-reverse\"\nops = 600\ntimeout = \"10s\"";
    assert_headline("postgresql", "", clients, "✓ Linearizable");
}
