//! The fault commands for pods. Each is a call of `quorate pod-fault`, which looks up where its pod runs now.

use std::collections::BTreeMap;
use std::path::Path;

use super::helpers::Helpers;
use super::kubectl::Kubectl;
use super::pod::Pod;
use crate::databases::live::{ADDRESS, COMMANDS, DELETE, EXISTS, READY, VERIFY};
use crate::support::escape::shell_word;

/// The commands by name. `is_direct` says that clients use the pods' own addresses.
pub(super) fn commands(
    program: &Path,
    helpers: &Helpers,
    is_direct: bool,
) -> BTreeMap<&'static str, String> {
    let words = [
        program.display().to_string(),
        "pod-fault".to_owned(),
        format!("--helpers={}", helpers.id),
    ];
    let words: Vec<String> =
        words.into_iter().chain(helpers.kubectl.options()).map(|it| shell_word(&it)).collect();
    let command = |name| {
        let peer = if ["cut", "heal", VERIFY].contains(&name) { r#" "$PEER""# } else { "" };
        (name, format!(r#"{} {name} "$NODE"{peer}"#, words.join(" ")))
    };
    let names = COMMANDS.into_iter().flat_map(|(_, begin, end)| [begin, end]);
    names
        .chain([DELETE, VERIFY, EXISTS, READY])
        .chain(is_direct.then_some(ADDRESS))
        .map(command)
        .collect()
}

/// One call of a fault command.
#[derive(Debug)]
pub(crate) struct PodFault<'a> {
    pub(crate) context: Option<&'a str>,
    pub(crate) namespace: &'a str,
    /// The identifier of the helpers.
    pub(crate) helpers: &'a str,
    pub(crate) action: &'a str,
    pub(crate) pod: &'a str,
    pub(crate) peer: Option<&'a str>,
}

impl PodFault<'_> {
    /// Carries it out, and returns what it prints.
    pub(crate) fn run(&self) -> Result<String, String> {
        let kubectl = Kubectl {
            context: self.context.map(str::to_owned),
            namespace: self.namespace.to_owned(),
        };
        let helpers = Helpers { kubectl, id: self.helpers.to_owned() };
        let pods =
            helpers.kubectl.pods(&[self.pod].into_iter().chain(self.peer).collect::<Vec<_>>())?;
        let named = |name: &str| pods.iter().find(|pod| pod.name() == name);
        let found = named(self.pod).ok_or_else(|| format!("there is no pod {}", self.pod));
        let found = found.and_then(|pod| Ok((pod, helpers.beside(pod)?)));
        // A fault has ended with its pod, or with the helper that has injected it.
        if found.is_err() && COMMANDS.iter().any(|(.., end)| *end == self.action) {
            return Ok(String::new());
        }
        let (pod, helper) = found?;
        let delete = || helpers.kubectl.run(&["delete", "pod", self.pod, "--wait=false"]);
        let tell = |action: &str| {
            let ips = self.peer.and_then(named).map(Pod::ips).unwrap_or_default().join(" ");
            let containers = pod.container_ids().join(" ");
            helpers.tell(
                &helper,
                &[action, self.pod, &containers, self.peer.unwrap_or_default(), &ips],
            )
        };
        match self.action {
            ADDRESS => Ok(pod.ips().join(" ")),
            READY if pod.is_ready() => Ok(String::new()),
            READY => Err(format!("{} is not ready", self.pod)),
            DELETE => delete(),
            "start" => {
                // The kubelet delays each further restart of a container, for up to five minutes, but not that of a new pod.
                let would_wait = tell("start")?.contains("killed") && pod.has_restarted();
                if would_wait && pod.why_irreplaceable().is_none() {
                    delete()
                } else {
                    Ok(String::new())
                }
            }
            action => tell(action),
        }
    }
}
