//! The default workload, and defaults that depend on the command.

use std::path::Path;

use quorate_harness::support::time::{Nanos, exact_duration};

use super::file::{File, Place};

const STANDARD: &str = r#"
[[nemesis]]
fault = "partition"

[[nemesis]]
fault = "crash"
targets = ["one", "minority", "majority", "all"]
lose_unsynced = true
"#;

impl File {
    /// The default workload: majority quorums under partitions and crashes. It specifies only the faults, so that
    /// options can set everything else.
    ///
    /// # Panics
    /// Never: the text is valid.
    pub fn standard() -> Self {
        Self::parse(Path::new(""), STANDARD).expect("the text is valid")
    }

    /// Sets the clients' timeout and time limit, unless the file specifies them.
    pub fn set_defaults(&mut self, timeout: Option<Nanos>, time_limit: Nanos) {
        let defaults = [("clients.timeout", timeout), ("clients.time_limit", Some(time_limit))];
        for (name, nanos) in defaults {
            if self.place(name).is_none() {
                self.set(name, Place::Default, nanos.map(exact_duration));
            }
        }
    }

    /// Whether the file or an option sets a field, such as `clients.rate`.
    pub fn has(&self, name: &str) -> bool {
        self.place(name).is_some()
    }

    /// Whether the file or an option gives a real system a mode or a setting.
    pub fn has_mode_or_setting(&self) -> bool {
        self.first(["system.read", "system.write", "system.isolation", "system.settings"]).is_some()
    }

    /// Whether the workload has a nemesis or a runbook.
    pub fn has_faults(&self) -> bool {
        !self.nemesis.is_empty() || self.has("runbook")
    }

    /// Whether the workload has a script or a runbook.
    pub fn has_script(&self) -> bool {
        self.first(["script", "runbook"]).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_standard_workload_is_the_first_of_the_first_steps() {
        // A link into `workloads/`, because a package cannot include a file outside its folder.
        let text = include_str!("standard.toml");
        let first = File::parse(Path::new("majority-abd.toml"), text).unwrap().resolve().unwrap();
        let standard = File::standard().resolve().unwrap();
        assert_eq!(super::super::Workload { about: first.about.clone(), ..standard }, first);
    }
}
