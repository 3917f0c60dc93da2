//! `compare --save` does not replace a baseline with a worse one.

use std::fs;
use std::os::unix::fs::symlink;

use super::Shell;

pub(super) const COMPARE: &str =
    "compare --protocol lww --nemesis healthy --ops 200 --rate 100 --rounds 3";

#[test]
fn results_that_regressed_or_measured_nothing_do_not_replace_a_baseline() {
    let shell = Shell::new();
    shell.write("fast.csv", "rtt_ms\n1\n");
    shell.write("slow.csv", "rtt_ms\n50\n");
    let saved = || fs::read(shell.path("b.json")).expect("it is there");
    shell.quorate(&format!("{COMPARE} --latencies fast.csv --save b.json")).ends(0);
    let before = saved();
    for _ in 0..2 {
        let slow = format!("{COMPARE} --latencies slow.csv --baseline b.json --save ./b.json");
        assert!(shell.quorate(&slow).ends(1).err.contains("b.json.rejected"));
        assert!(saved() == before && shell.json("b.json.rejected")["cells"].is_array());
    }
    let endless = "compare --protocol lww --nemesis healthy --ops 1000M --time-limit 1ms";
    shell.quorate(&format!("{endless} --save b.json")).ends(2);
    assert!(saved() == before && shell.path("b.json.partial").exists());
    let fast = format!("{COMPARE} --latencies fast.csv --baseline b.json");
    shell.quorate(&format!("{fast} --csv ./b.json")).ends(254);
    shell.quorate(&format!("{COMPARE} --latencies fast.csv --r 2,3 --save two.json")).ends(0);
    shell.quorate(&format!("{} --save two.json", fast.replace("b.json", "two.json"))).ends(0);
    assert!(saved() == before && shell.json("two.json")["cells"][1].is_object());
    // Without `--baseline`, the user accepts the new figures. A link stays a link.
    symlink("b.json", shell.path("link.json")).expect("it is writable");
    shell.quorate(&format!("{COMPARE} --latencies slow.csv --save link.json")).ends(0);
    assert!(saved() != before && shell.path("link.json").is_symlink());
}
