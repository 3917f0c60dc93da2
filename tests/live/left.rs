//! Detects processes and namespaces that a harness left behind, and whether namespaces are available.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_nodes::machine::missing_for_namespaces;

use crate::skip::skip;

/// Whether namespaces are available; prints what is missing otherwise.
pub(crate) fn is_possible() -> bool {
    let missing = missing_for_namespaces();
    if !missing.is_empty() {
        skip(missing.join(", "));
    }
    missing.is_empty()
}

/// IDs and command lines of processes whose working directory, command line or environment refers to `dir`.
pub(crate) fn running_in(dir: &Path) -> Vec<(u32, String)> {
    let name = dir.display().to_string();
    let read = |path: PathBuf| {
        let bytes = fs::read(path).unwrap_or_default();
        String::from_utf8_lossy(&bytes).replace('\0', " ")
    };
    let found = |entry: fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        let [line, environment] = ["cmdline", "environ"].map(|file| read(entry.path().join(file)));
        let works_there =
            fs::read_link(entry.path().join("cwd")).is_ok_and(|cwd| cwd.starts_with(dir));
        let is_found = works_there || line.contains(&name) || environment.contains(&name);
        is_found.then_some((id, line))
    };
    fs::read_dir("/proc").expect("there is a /proc").flatten().filter_map(found).collect()
}

/// Asserts that all processes in a directory exit soon after their harness.
#[track_caller]
pub(crate) fn assert_nothing_runs_in(dir: &Path) {
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        let running = running_in(dir);
        if running.is_empty() {
            return;
        }
        assert!(Instant::now() < deadline, "still running: {running:#?}");
        sleep(Duration::from_millis(5));
    }
}

/// The network namespaces created by a process.
pub(crate) fn namespaces_of(process: u32) -> Vec<String> {
    let prefix = format!("quorate-{process}-");
    let names = fs::read_dir("/run/netns").into_iter().flatten().flatten();
    let names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.starts_with(&prefix)).collect()
}
