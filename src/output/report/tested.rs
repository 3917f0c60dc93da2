//! The real system that a run has tested: its product, version, members and settings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::text::entry;
use crate::databases::live::RealCluster;
use crate::model::topology::{Node, Role};
use crate::workloads::{server_settings, unknown_settings_caveat};

/// What is known of a real system. All is empty for verdicts that did not record it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Tested {
    product: String,
    version: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    members: Vec<Member>,
    /// Those that the cluster has reported, and the user's.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    settings: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    replication: String,
    /// The members that no client has asked and no fault has reached, each with the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    left_out: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    notes: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Member {
    name: String,
    region: String,
    rack: String,
    roles: Vec<String>,
    down: bool,
}

impl Member {
    fn of(node: &Node) -> Self {
        let Node { name, region, rack, .. } = node.clone();
        let roles = node.roles.iter().map(|role| role.name().to_owned()).collect();
        Self { name, region, rack, roles, down: node.is_down }
    }

    fn text(&self) -> String {
        let roles = self.roles.iter().filter(|role| *role != Role::Voter.name());
        let about =
            [&self.region, &self.rack].into_iter().chain(roles).filter(|word| !word.is_empty());
        let about: Vec<&str> =
            about.map(String::as_str).chain(self.down.then_some("down")).collect();
        if about.is_empty() {
            self.name.clone()
        } else {
            format!("{} ({})", self.name, about.join(", "))
        }
    }
}

impl Tested {
    pub(super) fn of(real: &RealCluster) -> Self {
        let (system, spec) = (real.system, real.spec());
        let release =
            spec.programs.release.as_deref().and_then(|release| release.split('@').next());
        let mut tested = Self {
            product: release.unwrap_or(system.facts().name).to_owned(),
            version: spec.observed.version.get().cloned().unwrap_or_default(),
            members: spec.nodes.iter().map(Member::of).collect(),
            replication: spec.observed.replication.get().cloned().unwrap_or_default(),
            ..Self::default()
        };
        if let Some(discovered) = &spec.discovered {
            let view = &discovered.merged;
            if !view.product.is_empty() {
                (tested.product, tested.version) = (view.product.clone(), view.version.clone());
            }
            tested.members = view.members.iter().map(|peer| Member::of(&peer.node)).collect();
            (tested.settings, tested.notes) = (view.settings.clone(), view.notes.clone());
            tested.left_out = discovered.left_out.iter().cloned().collect();
        }
        tested.settings.extend(spec.settings.clone());
        tested.settings.extend(server_settings(real));
        tested.notes.extend(unknown_settings_caveat(real));
        if let Some(release) = &spec.programs.upgrade_to {
            tested.notes.push(format!("the test includes a rolling upgrade to {release}"));
        }
        tested
    }

    /// For a campaign, in which only the clusters of its runs are asked for their version.
    pub(super) fn with_version(self, version: &str) -> Self {
        Self { version: version.to_owned(), ..self }
    }

    /// The product with its version; `None` if that is unknown.
    pub(super) fn title(&self) -> Option<String> {
        (!self.version.is_empty()).then(|| format!("{} {}", self.product, self.version))
    }

    /// Adds the entries to a text.
    pub(super) fn write(&self, out: &mut String) {
        let members: Vec<String> = self.members.iter().map(Member::text).collect();
        match (self.title(), members.join(", ")) {
            (None, members) if members.is_empty() => {}
            (Some(title), members) if members.is_empty() => entry(out, "system", &title),
            (title, members) => {
                entry(
                    out,
                    "system",
                    &format!("{}: {members}", title.as_ref().unwrap_or(&self.product)),
                );
            }
        }
        let settings: Vec<String> =
            self.settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
        for (name, text) in [("settings", &settings.join(", ")), ("test data", &self.replication)] {
            if !text.is_empty() {
                entry(out, name, text);
            }
        }
        for note in &self.notes {
            entry(out, "note", note);
        }
    }

    /// The members that were not tested, if there are any.
    pub(super) fn left_out(&self) -> Option<String> {
        let all: Vec<String> =
            self.left_out.iter().map(|(name, why)| format!("{name} ({why})")).collect();
        (!all.is_empty()).then(|| {
            format!("members that no client asked and no fault reached: {}", all.join(", "))
        })
    }
}
