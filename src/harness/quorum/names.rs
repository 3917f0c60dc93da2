//! Node names.

use std::ops::Index;
use std::sync::Arc;

use super::set::{NODES_MAX, NodeSet};

/// Node names, indexed by node number. Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Names(Arc<Vec<String>>);

impl Names {
    /// The default names `n1`, `n2` and so on.
    pub fn numbered(count: usize) -> Self {
        (1..=count).map(|number| format!("n{number}")).collect()
    }

    /// Number of nodes.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no nodes.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The set of all nodes.
    pub fn nodes(&self) -> NodeSet {
        NodeSet::first(self.len())
    }

    /// The names in order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// The number of a node, if the name is known.
    pub fn find(&self, name: &str) -> Option<usize> {
        self.0.iter().position(|known| known == name)
    }

    /// The number of a node, which is added if it is new; `None` if there would be more than [`NODES_MAX`].
    pub fn find_or_add(&mut self, name: &str) -> Option<usize> {
        if let Some(node) = self.find(name) {
            return Some(node);
        }
        if self.len() == NODES_MAX {
            return None;
        }
        Arc::make_mut(&mut self.0).push(name.to_owned());
        Some(self.len() - 1)
    }

    /// Formats a set as `{a, b}`.
    pub fn show(&self, set: NodeSet) -> String {
        let names: Vec<&str> = set.iter().map(|node| &self[node]).collect();
        format!("{{{}}}", names.join(", "))
    }
}

impl FromIterator<String> for Names {
    fn from_iter<I: IntoIterator<Item = String>>(names: I) -> Self {
        Self(Arc::new(names.into_iter().collect()))
    }
}

impl Index<usize> for Names {
    type Output = str;

    fn index(&self, node: usize) -> &str {
        &self.0[node]
    }
}
