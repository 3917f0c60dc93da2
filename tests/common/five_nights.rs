//! Five nights of a store under test, in which two bugs come and go. Every night is killed once.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::shell::Shell;

/// The stores of the nights in the archive `nights`, in order.
pub(crate) fn stores(shell: &Shell) -> Vec<PathBuf> {
    let entries = fs::read_dir(shell.path("nights/campaigns")).into_iter().flatten();
    let mut stores: Vec<PathBuf> =
        entries.map(|entry| entry.expect("it is readable").path()).collect();
    stores.sort();
    stores
}

/// Starts an endless night, and kills it after a run. Returns its file of rows, and the whole lines in it.
pub(crate) fn killed(shell: &Shell, night: &str) -> (PathBuf, String) {
    let before = stores(shell);
    let mut command = shell.command(&format!("{night} --runs 1000000000"));
    let mut child = command.stderr(Stdio::null()).spawn().expect("it starts");
    let deadline = Instant::now() + Duration::from_secs(120);
    let rows = loop {
        assert!(
            matches!(child.try_wait(), Ok(None)) && Instant::now() < deadline,
            "no run has ended"
        );
        let rows = stores(shell)
            .into_iter()
            .find(|it| !before.contains(it))
            .map(|it| it.join("rows.jsonl"));
        if let Some(rows) =
            rows.filter(|rows| fs::read(rows).is_ok_and(|text| text.contains(&b'\n')))
        {
            break rows;
        }
        sleep(Duration::from_millis(1));
    };
    child.kill().and_then(|()| child.wait()).expect("it is a child");
    let text = fs::read_to_string(&rows).expect("it is readable");
    let whole = text.rfind('\n').map_or(0, |end| end + 1);
    (rows, text[..whole].to_owned())
}

/// The identifiers of the findings with a status.
pub(crate) fn with_status(result: &Value, status: &str) -> Vec<String> {
    let findings = result["findings"].as_array().expect("findings").iter();
    findings
        .filter(|it| it["status"] == status)
        .map(|it| it["id"].as_str().expect("an id").to_owned())
        .collect()
}

/// Plays the nights with `runs` runs each. `set_bugs` gives the system under test each of its two bugs, or fixes it.
/// `regress` has the options with which `quorate regress` tests that system.
pub(crate) fn play(
    shell: &Shell,
    (campaign, runs): (&str, usize),
    regress: &str,
    set_bugs: impl Fn([bool; 2]),
) {
    shell.write("known.toml", "");
    let night = |number: u32, bugs: [bool; 2], code: i32| {
        set_bugs(bugs);
        let night = format!(
            "torture {campaign} --archive nights --known known.toml --label commit-{number} --seed {number}000"
        );
        let (path, before) = killed(shell, &night);
        let runs = runs.max(before.lines().count());
        let result = shell.quorate(&format!("{night} --runs {runs} --json")).ends(code).json();
        assert!(fs::read_to_string(path).expect("it is still there").starts_with(&before));
        assert!(result["trials"].as_u64() >= Some(runs as u64), "{result:#}");
        assert_eq!(stores(shell).len(), number as usize, "the killed night was not continued");
        result
    };
    let count = |result: &Value| result["findings"].as_array().map_or(0, Vec::len);

    assert_eq!(count(&night(1, [false, false], 0)), 0);

    let result = night(2, [true, false], 1);
    let first = with_status(&result, "new");
    assert!(first.len() == 1 && count(&result) == 1, "{result:#}");
    shell.quorate(&format!("regress nights/findings {regress}")).ends(1);

    shell.write("known.toml", format!("[[known]]\nid = \"{}\"\nreason = \"ticket 7\"\n", first[0]));
    let result = night(3, [true, false], 0);
    assert!(with_status(&result, "known") == first && count(&result) == 1, "{result:#}");

    let result = night(4, [true, true], 1);
    let second = with_status(&result, "new");
    assert!(second.len() == 1 && second != first && count(&result) == 2, "{result:#}");
    assert_eq!(with_status(&result, "known"), first);
    assert_eq!(result["findings"][0]["id"], second[0], "new findings come first");
    let headline = result["headline"]["text"].as_str().expect("a headline");
    assert!(headline.contains("1 new, 1 known"), "{headline}");

    let result = night(5, [false, false], 0);
    assert!(with_status(&result, "not-seen").len() == 2 && count(&result) == 2, "{result:#}");
    for place in 0..2 {
        assert_eq!(result["regressions"][place]["headline"]["mark"], "holds", "{result:#}");
        assert!(result["findings"][place]["chance"].as_f64() > Some(0.5), "{result:#}");
    }
    let out = shell.quorate(&format!("regress nights/findings {regress}")).ends(0).out;
    assert!(out.starts_with("✓ 2 regression tests passed"), "{out}");

    let page = fs::read_to_string(shell.path("nights/index.html")).expect("there is a page");
    for id in first.iter().chain(&second) {
        assert!(
            page.contains(&format!("href=\"#{id}\""))
                && page.contains(&format!("<section id=\"{id}\""))
        );
    }
    assert!(page.contains("commit-1") && page.contains("A contradiction."), "{page}");
}
