//! What was discovered about a running cluster, as far as the guarantee of test data depends on it, in a form to store.

use std::collections::BTreeMap;

use quorate_harness::support::interned;
use serde::{Deserialize, Serialize};

use super::spec::ClusterSpec;
use super::view::{Discovered, Peer, View};
use crate::topology::Node;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Snapshot {
    tested: Vec<StoredNode>,
    merged: StoredView,
    views: Vec<(String, StoredView)>,
    left_out: Vec<(String, String)>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct StoredView {
    product: String,
    version: String,
    variant: Option<String>,
    rule: Option<String>,
    read: Option<String>,
    write: Option<String>,
    own: String,
    /// Each with its identifier and its host.
    members: Vec<(String, String, StoredNode)>,
    is_partial: bool,
    settings: BTreeMap<String, String>,
    notes: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct StoredNode {
    name: String,
    region: String,
    rack: String,
    roles: Vec<String>,
    weight: u32,
    group: String,
    is_down: bool,
}

impl Snapshot {
    pub fn of(spec: &ClusterSpec) -> Self {
        let Discovered { merged, views, left_out, unlisted: _ } =
            spec.discovered.clone().unwrap_or_default();
        let views = views.into_iter().map(|(name, view)| (name, StoredView::of(view))).collect();
        Self {
            tested: spec.nodes.iter().cloned().map(StoredNode::of).collect(),
            merged: StoredView::of(merged),
            views,
            left_out,
        }
    }

    pub fn restore(self, spec: &mut ClusterSpec) {
        spec.nodes = self.tested.into_iter().map(StoredNode::restore).collect();
        let views = self.views.into_iter().map(|(name, view)| (name, view.restore())).collect();
        spec.discovered = Some(Discovered {
            unlisted: Vec::new(),
            merged: self.merged.restore(),
            views,
            left_out: self.left_out,
        });
    }
}

impl StoredView {
    fn of(
        View {
            product,
            version,
            variant,
            rule,
            read,
            write,
            own,
            members,
            is_partial,
            settings,
            notes,
            ..
        }: View,
    ) -> Self {
        let [variant, rule, read, write] =
            [variant, rule, read, write].map(|name| name.map(str::to_owned));
        let members = members
            .into_iter()
            .map(|peer| (peer.id, peer.host, StoredNode::of(peer.node)))
            .collect();
        Self {
            product,
            version,
            variant,
            rule,
            read,
            write,
            own,
            members,
            is_partial,
            settings,
            notes,
        }
    }

    fn restore(self) -> View {
        let Self { product, version, own, is_partial, settings, notes, .. } = self;
        let [variant, rule, read, write] = [self.variant, self.rule, self.read, self.write]
            .map(|name| name.as_deref().map(interned::text));
        let members = self
            .members
            .into_iter()
            .map(|(id, host, node)| Peer { node: node.restore(), ..Peer::new(&id, "", &host) })
            .collect();
        View {
            product,
            version,
            variant,
            rule,
            own,
            members,
            is_partial,
            read,
            write,
            settings,
            notes,
            ..View::default()
        }
    }
}

impl StoredNode {
    fn of(Node { name, region, rack, roles, weight, group, is_down, .. }: Node) -> Self {
        Self {
            name,
            region,
            rack,
            roles: roles.iter().map(|role| role.name().to_owned()).collect(),
            weight,
            group,
            is_down,
        }
    }

    fn restore(self) -> Node {
        let Self { name, region, rack, roles, weight, group, is_down } = self;
        Node {
            region,
            rack,
            roles: roles.iter().flat_map(|role| role.parse()).collect(),
            weight,
            group,
            is_down,
            ..Node::new(name)
        }
    }
}
