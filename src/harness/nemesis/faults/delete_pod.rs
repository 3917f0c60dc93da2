//! Kubernetes shuts a pod down and replaces it, as when its host is drained.

use super::{FaultKind, NodeKind, Restriction};
use crate::nemesis::{FaultAction, Targets};
use crate::support::time::SECOND;

impl FaultKind {
    /// A pod is deleted. It returns by itself, so the duration only delays the next fault.
    pub const DELETE_POD: Self = Self {
        name: "delete-pod",
        events: ["delete-pod", "await-pod"],
        targets: &[Targets::One, Targets::Leader],
        usual: &[Targets::One],
        usual_times: Some((4 * SECOND, 2 * SECOND)),
        restriction: Some(Restriction {
            nodes: &[NodeKind::Pods],
            reason: "it needs --kubernetes",
        }),
        draw: |draw| FaultAction::Stop(draw.nodes()),
        ..Self::BASE_OF_SERVERS
    };
}
