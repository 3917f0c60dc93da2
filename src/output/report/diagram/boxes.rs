//! Nodes in the boxes of their racks, and these in the boxes of their regions.

use maud::{Markup, html};
use quorate_databases::topology::{Node, Role, Topology};

use super::super::chart::svg::{circle, moved, rect, text};
use super::super::chart::{LETTER, Xy, name_within};
use crate::view::layout::in_users_words;

const GAP: f64 = 12.0;
/// The room for the name of a box.
const HEAD: f64 = 38.0;
const NODE_HEIGHT: f64 = 48.0;
const NAME_MAX: usize = 28;

/// A part of a picture, with its origin at its top left.
pub(super) struct Part {
    pub(super) size: Xy,
    pub(super) content: Markup,
}

pub(super) fn numbers(nodes: &[usize]) -> String {
    nodes.iter().map(usize::to_string).collect::<Vec<_>>().join(",")
}

pub(super) fn badge(letter: &str, centre: Xy) -> Markup {
    html! { g class="badge" { (circle("", centre, 9.0)) (text("", centre, letter)) } }
}

/// What a node with a replica looks like, for a legend.
pub(super) fn sample() -> Markup {
    html! { g class="node replica" { (rect("", (0.0, 0.0), (20.0, 16.0), 4)) } }
}

/// Parts side by side, in rows of at most this width.
fn flow(parts: Vec<Part>, width_max: f64) -> Part {
    let (mut placed, (mut x, mut y), mut size) = (Vec::new(), (0.0, 0.0), (0.0_f64, 0.0_f64));
    for part in parts {
        if x > 0.0 && x + part.size.0 > width_max {
            (x, y) = (0.0, size.1 + GAP);
        }
        placed.push(moved((x, y), &part.content));
        size = (size.0.max(x + part.size.0), size.1.max(y + part.size.1));
        x += part.size.0 + GAP;
    }
    Part { size, content: html! { @for part in &placed { (part) } } }
}

/// A box around some nodes; none if it has no name.
fn framed(kind: &str, name: &str, nodes: &[usize], inside: Part) -> Part {
    if name.is_empty() {
        return inside;
    }
    let label = if name.starts_with(kind) {
        name_within(name, NAME_MAX)
    } else {
        format!("{kind} {}", name_within(name, NAME_MAX))
    };
    let size = (
        inside.size.0.max(LETTER * label.chars().count() as f64) + 2.0 * GAP,
        inside.size.1 + HEAD + GAP,
    );
    let content = html! {
        g class=(kind) data-nodes=(numbers(nodes)) data-name=(name) { (rect("", (0.0, 0.0), size, 10)) (text("", (GAP, 20.0), &in_users_words(&label))) }
        (moved((GAP, HEAD), &inside.content))
    };
    Part { size, content }
}

/// These nodes by a property, in the order of their first.
pub(in crate::report) fn grouped<'t>(
    topology: &'t Topology,
    nodes: &[usize],
    by: fn(&Node) -> &str,
) -> Vec<(&'t str, Vec<usize>)> {
    let mut all: Vec<(&str, Vec<usize>)> = Vec::new();
    for node in nodes {
        let name = by(&topology.nodes[*node]);
        match all.iter_mut().find(|(other, _)| *other == name) {
            Some((_, nodes)) => nodes.push(*node),
            None => all.push((name, vec![*node])),
        }
    }
    all
}

fn roles(node: &Node) -> String {
    node.roles
        .iter()
        .map(|role| if *role == Role::Voter { "replica" } else { role.name() })
        .collect::<Vec<_>>()
        .join(" + ")
}

/// All nodes. `letters` has the marks of each. A row that would be wider than `row_max` is broken.
pub(super) fn cluster(
    topology: &Topology,
    replicas: &[usize],
    letters: &dyn Fn(usize) -> Vec<&'static str>,
    row_max: f64,
) -> Part {
    let longest = topology
        .nodes
        .iter()
        .map(|node| node.name.chars().count().min(NAME_MAX).max(roles(node).len()))
        .max();
    let size = ((1.2 * LETTER * longest.unwrap_or(0) as f64 + 16.0).max(92.0), NODE_HEIGHT);
    let node = |index: &usize| {
        let node = &topology.nodes[*index];
        let content = html! {
            g.node.replica[replicas.contains(index)].down[node.is_down] data-nodes=(index) data-name=(node.name) {
                title { (node.name) }
                (rect("", (0.0, 0.0), size, 7))
                (text("name", (size.0 / 2.0, 23.0), &name_within(&node.name, NAME_MAX)))
                (text("role", (size.0 / 2.0, 39.0), &roles(node)))
                @for (place, letter) in (0..).zip(letters(*index)) { (badge(letter, (14.0 + 20.0 * f64::from(place), 0.0))) }
            }
        };
        Part { size, content }
    };
    let region = |(name, nodes): (&str, Vec<usize>)| {
        let racks = grouped(topology, &nodes, |node| &node.rack);
        let rack = |(name, nodes): &(&str, Vec<usize>)| {
            let columns = if racks.len() == 1 {
                (nodes.len() as f64).sqrt().ceil().max(6.0)
            } else {
                (nodes.len() as f64 / 3.0).sqrt().ceil()
            };
            framed(
                "rack",
                name,
                nodes,
                flow(nodes.iter().map(node).collect(), row_max.min(columns * (size.0 + GAP))),
            )
        };
        framed("region", name, &nodes, flow(racks.iter().map(rack).collect(), row_max))
    };
    flow(
        grouped(topology, &topology.such(|_| true), |node| &node.region)
            .into_iter()
            .map(region)
            .collect(),
        row_max,
    )
}
