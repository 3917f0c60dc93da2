//! Runs the program under caps on memory, CPU time and the size of files.

use std::process::{Command, Stdio};

use super::{Called, Shell};

impl Shell {
    /// Like [`Shell::quorate`]. `memory` is an option of `ulimit`, such as `-v 1000000`.
    pub(crate) fn capped(&self, memory: &str, arguments: &str) -> Called {
        let script = format!("ulimit {memory} && ulimit -t 120 && ulimit -f 400000 && exec \"$@\"");
        let mut command = Command::new("sh");
        command.args(["-c", &script, "sh", env!("CARGO_BIN_EXE_quorate")]);
        command.args(arguments.split_whitespace()).current_dir(self.path("")).stdin(Stdio::null());
        // Each thread reserves memory, so the caps would depend on the number of cores.
        command.env("XDG_STATE_HOME", self.path("state")).env("RAYON_NUM_THREADS", "2");
        let output = command.output().expect("it starts");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Called { code: output.status.code(), out: text(&output.stdout), err: text(&output.stderr) }
    }
}
