//! Which commands of the manual and the help cannot be in a transcript.

use std::sync::LazyLock;

use regex::Regex;

static NEEDS_MORE: LazyLock<Regex> = LazyLock::new(|| {
    let patterns = [
        "--(system|connect|compose|kubernetes|maelstrom|world) ",
        "^quorate (serve|systems|doctor|certificates|node|--version)",
        r"^quorate (run|torture|probe|compare|init) ((my-store|store|garage|serializable)\.toml|http/store)",
    ];
    Regex::new(&patterns.join("|")).expect("it is a pattern")
});

/// Whether the command needs a server, root or another toolchain, or describes this machine. `.ci/nightly manual` and
/// `tests/command_line/examples.rs` run those.
pub(crate) fn needs_more(command: &str) -> bool {
    NEEDS_MORE.is_match(command)
}
