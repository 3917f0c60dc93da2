//! Names the nodes that faults can reach, before the first one. Others may depend on these nodes.

use quorate_harness::support::text::notify_once;
use quorate_knowledge::databases::live::{Address, Existing};
use quorate_knowledge::workloads::RunSpec;
use quorate_output::report::counted;

/// Names the nodes of a cluster that already runs, and marks those that only discovery has found.
pub(super) fn announce_members(listed: &Existing, discovered: &Existing) {
    let is_listed = |node: &Address| {
        listed.nodes.iter().any(|other| (&other.host, other.port) == (&node.host, node.port))
    };
    let named =
        |node: &Address| format!("{node}{}", if is_listed(node) { "" } else { " (discovered)" });
    let mut text = reach(&discovered.nodes.iter().map(named).collect::<Vec<_>>());
    let helpers = &discovered.spec().site.helpers;
    let mut names: Vec<&str> = helpers.iter().map(|helper| &*helper.name).collect();
    names.retain(|name| discovered.nodes.iter().all(|node| node.name != *name));
    if !names.is_empty() {
        text += &format!(". A node that is isolated is also cut off from {}", names.join(", "));
    } else if let Some(electors) = discovered.real.unreached_electors() {
        text +=
            &format!(". Partitions do not reach {electors}; `helpers` in a workload names them");
    }
    if !discovered.nodes.iter().all(is_listed) {
        text += ". With ?members=listed, they only reach the nodes of the URL";
    }
    notify_once(&text);
}

/// Names the nodes that Quorate starts. Only those on other hosts need a warning, since their faults change the firewall.
pub(super) fn announce_own(workload: &RunSpec, hosts: &[String]) {
    if workload.nemesis.is_empty() || workload.target.is_existing() {
        return;
    }
    let names = &workload.node_names;
    if hosts.is_empty() {
        tracing::info!("{}", reach(names));
    } else {
        let placed = names.iter().zip(hosts).map(|(name, host)| format!("{name} on {host}"));
        notify_once(&reach(&placed.collect::<Vec<_>>()));
    }
}

/// The nodes that faults can reach, as far as that is known without contacting the cluster.
pub(super) fn planned(existing: &Existing) -> String {
    let nodes: Vec<String> = existing.nodes.iter().map(ToString::to_string).collect();
    if !existing.tests_all_members() {
        return format!("only {}", nodes.join(", "));
    }
    format!(
        "{}, and every other member with data that is discovered. `quorate explain --connect` shows the members, \
         and ?members=listed spares them",
        nodes.join(", ")
    )
}

fn reach(nodes: &[String]) -> String {
    format!("faults can reach {}: {}", counted(nodes.len() as u64, "node"), nodes.join(", "))
}
