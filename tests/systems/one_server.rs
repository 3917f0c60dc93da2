//! One real server on loopback, which a test starts as a user would.

use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::shell::{Called, Shell};

/// Finds the programs of PostgreSQL, and runs them as a user other than root.
const PRELUDE: &str = r#"PATH=$PATH:/usr/sbin:$(ls -d /usr/lib/postgresql/*/bin 2> /dev/null | tail -n 1)
if [ "$(id -u)" = 0 ]; then AS_USER='setpriv --reuid nobody --regid nogroup --clear-groups'; fi
"#;

/// Dropping it stops the server.
pub(super) struct Server {
    process: Child,
    pub(super) port: u16,
}

/// Runs a script in the folder of a test.
pub(super) fn script(shell: &Shell, text: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-ec", &format!("{PRELUDE}{text}")]).current_dir(shell.path(""));
    command.stdin(Stdio::null());
    command
}

#[track_caller]
pub(super) fn run(shell: &Shell, text: &str) -> String {
    Shell::called(&mut script(shell, text)).ends(0).out
}

impl Server {
    /// `start` ends with `exec`, and has the port in `$PORT`. `ready` succeeds once the server answers.
    pub(super) fn start(shell: &Shell, start: &str, ready: &str) -> Self {
        let everybody = std::fs::Permissions::from_mode(0o777);
        std::fs::set_permissions(shell.path(""), everybody).expect("it is ours");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let port = listener.local_addr().expect("it listens").port();
        drop(listener);
        let mut command = script(shell, &format!("exec > server.log 2>&1\n{start}"));
        let process = command.env("PORT", port.to_string()).spawn().expect("it starts");
        let server = Self { process, port };
        let deadline = Instant::now() + Duration::from_secs(120);
        while TcpStream::connect(("127.0.0.1", port)).is_err()
            || server.call(shell, ready).code != Some(0)
        {
            assert!(Instant::now() < deadline, "{}", run(shell, "cat server.log"));
            sleep(Duration::from_millis(100));
        }
        server
    }

    /// Runs a script that has the port in `$PORT`.
    pub(super) fn call(&self, shell: &Shell, text: &str) -> Called {
        Shell::called(script(shell, text).env("PORT", self.port.to_string()))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // PostgreSQL would wait for its clients after SIGTERM.
        let _ = Command::new("kill").args(["-s", "QUIT", &self.process.id().to_string()]).status();
        let _ = self.process.wait();
    }
}
