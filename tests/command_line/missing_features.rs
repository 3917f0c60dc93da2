//! A build without a cargo feature names it. Run these with `--no-default-features`.

use super::{Shell, project};

#[test]
fn what_needs_a_missing_feature_names_it() {
    let shell = Shell::new();
    let history = project("histories/register/linearizable/abd-majority.jsonl");
    let workload = project("workloads/live/tls.toml");
    let node = format!("node {workload} --node n1 --listen 127.0.0.1:0 --data n1");
    for (feature, call) in [
        ("parquet", format!("convert {history} made.parquet")),
        ("object-storage", "merge nowhere://bucket/part-1 --into made".to_owned()),
        ("tls", format!("certificates {workload} made")),
        ("tls", format!("run {workload} --world processes --store made")),
        ("tls", format!("{node} --certificates made")),
    ] {
        let error = shell.quorate(&call).ends(254).err;
        assert!(error.contains(&format!("lacks the cargo feature `{feature}`")), "{call}: {error}");
        assert!(!shell.path("made").exists() && !shell.path("made.parquet").exists(), "{call}");
    }
    // A simulation has no connections.
    shell.quorate(&format!("run {workload} --seed 1 --quiet")).ends(0);
}
