//! The nodes of a deployment, from options.

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::cluster::{
    Dataset, Deployment, Knowledge, Otherwise, Replication, Source, Unknown,
};
use quorate_databases::settings::table::Size;
use quorate_databases::settings::{DatabaseConfig, Settings};
use quorate_databases::topology::{Domain, NODES_MAX, Node, Origin, Role, Topology};
use quorate_harness::support::wording::some_of;

use super::Options;
use crate::places::leader_in;

/// The region or rack of the nodes that no `--zone` names.
const REST: &str = "other";

/// Parses `12`, or `us=6` and `eu=6`.
fn counts(option: &str, given: &[String]) -> Result<Vec<(String, u16)>, String> {
    let mut counts: Vec<(String, u16)> = Vec::new();
    for text in given {
        let (region, count) = text.split_once('=').unwrap_or(("", text));
        let count = count
            .trim()
            .parse()
            .ok()
            .filter(|count| (1..=NODES_MAX).contains(&usize::from(*count)));
        let is_new = counts.iter().all(|(other, _)| other != region.trim());
        match count.filter(|_| is_new && (given.len() == 1 || !region.trim().is_empty())) {
            Some(count) => counts.push((region.trim().to_owned(), count)),
            None => {
                return Err(format!(
                    "{option} {}: expected 1 to {NODES_MAX}, or a number for each region such as us=6,eu=6",
                    given.join(",")
                ));
            }
        }
    }
    Ok(counts)
}

/// Enough nodes for the replicas of every dataset.
fn enough(datasets: &[Dataset]) -> Vec<(String, u16)> {
    let all = datasets.iter().map(|dataset| dataset.replicas.clone().unwrap_or_default());
    let (mut counts, mut total) = (Vec::<(String, u16)>::new(), 0);
    for replicas in all {
        total = total.max(replicas.total());
        for (region, count) in replicas.centres() {
            match counts.iter_mut().find(|(known, _)| known == region) {
                Some((_, most)) => *most = (*most).max(*count),
                None => counts.push((region.clone(), *count)),
            }
        }
    }
    if counts.is_empty() { vec![(String::new(), total)] } else { counts }
}

/// The fewest nodes that serve a dataset. A gate must not pass on nodes that no file shows.
fn fewest_nodes(system: &Settings, dataset: &Dataset) -> Replication {
    let serves = |replicas: &Replication| {
        let (system, settings) = (system.name.to_owned(), dataset.settings.clone());
        let config = DatabaseConfig { system, replicas: replicas.clone(), settings };
        config.choice().is_ok_and(|choice| {
            let topology = choice.topology();
            let is_whole = |placement| {
                choice.on(&topology, &placement, |it| it.tolerance(None, None).now().is_whole())
            };
            choice.model().is_ok() && choice.placement(&topology).is_ok_and(is_whole)
        })
    };
    (1..).map_while(|count| Replication::new(count).ok()).find(serves).unwrap_or_default()
}

/// Gives a cluster with shards the numbers that the options leave open: three shards, and two nodes in each if they suffice.
fn size_shards(topology: &mut Topology, dataset: &mut Dataset) -> Result<(), String> {
    const SHARDS: u16 = 3;
    if dataset.replicas.is_none() {
        let is_small = (1..2 * usize::from(SHARDS)).contains(&topology.nodes.len());
        let copies = Replication::new(if is_small { 1 } else { 2 });
        dataset.set_replicas(copies.map_err(|error| error.to_string())?, Origin::Given);
    }
    if topology.nodes.is_empty() {
        let copies = dataset.replicas.clone().unwrap_or_default().total();
        *topology = Topology::numbered_from(&[(String::new(), SHARDS * copies)], &Origin::Assumed);
    }
    Ok(())
}

/// `voter+controller` says that a service runs beside a replica. That must not make a voter of a replica which is known to be
/// the primary, or never to become it.
fn keep_known_role(node: &mut Node, (roles, origin): (Vec<Role>, Origin)) {
    let has_new_service = node.roles.iter().any(|role| role.is_separate() && !roles.contains(role));
    let known = roles.into_iter().find(|role| role.has_data());
    if let Some(known) = known.filter(|_| has_new_service && origin != Origin::Assumed) {
        node.roles.iter_mut().filter(|role| **role == Role::Voter).for_each(|role| *role = known);
    }
}

fn name_of(node: &str) -> &str {
    // A name may have a port, and a property has none.
    match node.split_once('=') {
        Some((before, _)) => before.rsplit_once(':').map_or("", |(name, _)| name).trim(),
        None => node.trim(),
    }
}

impl Options {
    /// Gives the deployment its nodes, and each dataset its number of replicas.
    pub(super) fn arrange(
        &self,
        system: &'static Settings,
        deployment: &mut Deployment,
    ) -> Result<(), String> {
        let Deployment { topology, datasets, notes, knowledge, .. } = deployment;
        // Files may list the controllers without the nodes that hold data.
        let has_members = topology.nodes.iter().any(Node::is_member);
        let separate = if has_members { Vec::new() } else { std::mem::take(&mut topology.nodes) };
        let in_system = |problem| format!("{}: {problem}", system.name);
        let counted = counts("--nodes", &self.counts)?;
        if !counted.is_empty() && !topology.nodes.is_empty() {
            return Err(
                "--nodes: the files list the nodes; expected --node NAME to add one".to_owned()
            );
        }
        let is_named = !topology.nodes.is_empty();
        topology.nodes.extend(Topology::numbered_from(&counted, &Origin::Given).nodes);
        let shard = self.variant().and_then(|variant| variant.shard);
        if shard.is_some() {
            size_shards(topology, &mut datasets[0])?;
        }
        for dataset in
            datasets.iter_mut().filter(|_| self.nodes.is_empty() || !system.is_sized_in_nodes())
        {
            (system.behaviour.complete)(
                &mut dataset.replicas,
                &mut dataset.settings.clone(),
                topology,
            )
            .map_err(in_system)?;
        }
        let is_open =
            topology.nodes.is_empty() && self.nodes.is_empty() && datasets[0].replicas.is_none();
        if is_open && system.is_sized_in_nodes() && knowledge.source != Source::Description {
            let fewest = fewest_nodes(system, &datasets[0]);
            notes.push(format!("The files name no other nodes, so there are taken to be {fewest} in all; --rf gives the number."));
            datasets[0].set_replicas(fewest, Origin::Assumed);
        }
        self.add_described(system, topology, datasets, knowledge)?;
        topology.nodes.extend(separate);
        if self.counts_listed(topology, |node| !node.is_member()) {
            knowledge.unknowns.retain(|it| !matches!(it.otherwise, Otherwise::Beside));
        } else if !self.counts_listed(topology, |node| node.roles.iter().any(|it| it.is_separate()))
        {
            self.add_controllers(system, topology)?;
            if !self.controllers.is_empty() && system.behaviour.roles.contains(&Role::Sentinel) {
                let remedy = "if each runs beside a server, leave out --sentinels";
                let assumed = "the Sentinels have hosts of their own";
                knowledge.unknowns.push(Unknown::new(assumed, remedy, Otherwise::Beside).stated());
            }
        }
        self.add_zones(system, topology)?;
        self.add_racks(topology)?;
        notes.extend(add_unknown_racks(topology));
        topology.check()?;
        check_roles(system, topology)?;
        for dataset in datasets.iter_mut() {
            self.size(system, dataset, topology, notes).map_err(in_system)?;
        }
        let numbered = topology.clone();
        if let Some(shard) = shard {
            if self.leader_in.is_some() {
                return Err("--leader-in: each shard has a primary; expected --from with the cluster's list of nodes".to_owned());
            }
            shard(deployment)?;
        }
        if !is_named
            && self.nodes.is_empty()
            && let Ok(choice) = deployment.config(&deployment.datasets[0])?.choice()
        {
            (system.behaviour.label)(&choice, &mut deployment.topology);
        }
        self.take_down(&mut deployment.topology, &numbered)?;
        self.place_leader(system, &mut deployment.topology)?;
        count_hosts_as_racks(deployment);
        fit_dependencies(deployment);
        Ok(())
    }

    /// Adds the nodes of `--node`, and the usual ones unless anything else lists the nodes.
    fn add_described(
        &self,
        system: &Settings,
        topology: &mut Topology,
        datasets: &mut [Dataset],
        knowledge: &mut Knowledge,
    ) -> Result<(), String> {
        // Where every node has all data, the number of replicas is also the number of nodes.
        let is_counted = system.is_sized_in_nodes();
        let origin =
            if is_counted { datasets[0].origins.replicas.clone() } else { Origin::Assumed };
        let mut usual = Topology::numbered_from(&enough(datasets), &origin);
        for node in usual.nodes.iter_mut().filter(|node| !node.region.is_empty()) {
            node.origins.region = datasets[0].origins.replicas.clone();
        }
        let mut listed = Topology::default();
        self.describe(&mut listed)?;
        // The options list all nodes if they have voters of their own, or number them from the first one.
        let is_own = |node: &Node| {
            node.has_data()
                && node.votes()
                && usual.nodes.iter().all(|other| other.name != node.name)
        };
        let is_numbered =
            listed.nodes.iter().zip(&usual.nodes).all(|(one, other)| one.name == other.name);
        let is_list = listed.nodes.iter().any(is_own)
            || (!listed.nodes.is_empty() && is_numbered && datasets[0].replicas.is_none());
        let is_usual = topology.nodes.is_empty() && !is_list;
        if is_usual {
            *topology = usual;
        }
        let members = topology.members("").len();
        let sentinels = topology.such(|node| node.is(Role::Sentinel)).len();
        self.describe(topology)?;
        replace_stand_ins(topology, knowledge, sentinels);
        if is_usual && system.is_sized_in_nodes() && topology.members("").len() != members {
            for dataset in datasets.iter_mut() {
                dataset.replicas = None;
            }
        }
        Ok(())
    }

    /// Marks the nodes of `--down`. They may still have the names that they have in `numbered`.
    fn take_down(&self, topology: &mut Topology, numbered: &Topology) -> Result<(), String> {
        for name in &self.down {
            let nodes = match topology.named(name) {
                Err(_) if name.trim().eq_ignore_ascii_case("none") => Ok(Vec::new()),
                nodes => nodes.or_else(|problem| numbered.named(name).map_err(|_| problem)),
            };
            let nodes = nodes.map_err(|problem| format!("--down: {problem}"))?;
            if nodes.first().is_some_and(|node| topology.nodes[*node].region == name.trim()) {
                topology.lost_regions.push(name.trim().to_owned());
            }
            for node in nodes {
                let node = &mut topology.nodes[node];
                (node.is_down, node.origins.state) = (true, Origin::Given);
            }
        }
        let unsure = topology.nodes.iter_mut().filter(|it| it.origins.state == Origin::Assumed);
        for node in unsure.filter(|node| !self.down.is_empty() && !node.is_down) {
            node.origins.state = Origin::Given;
        }
        Ok(())
    }

    fn place_leader(&self, system: &Settings, topology: &mut Topology) -> Result<(), String> {
        let Some(place) = &self.leader_in else { return Ok(()) };
        let leader = leader_in(place, system, topology)?;
        topology.lead_by(leader);
        topology.nodes[leader].origins.role = Origin::Given;
        Ok(())
    }

    fn describe(&self, topology: &mut Topology) -> Result<(), String> {
        for text in &self.nodes {
            let (name, wrong) =
                (name_of(text), |problem: &str| format!("--node {text}: {problem}"));
            if name.is_empty() {
                return Err(wrong("expected a name first, such as db3:region=eu,role=arbiter"));
            }
            let index =
                topology.nodes.iter().position(|node| node.name == name).unwrap_or_else(|| {
                    topology.nodes.push(Node::listed(name, Origin::Given));
                    topology.nodes.len() - 1
                });
            let properties = text.trim()[name.len()..].trim_start().trim_start_matches(':');
            for property in properties.split(',').filter(|property| !property.is_empty()) {
                let (property, value) =
                    property.split_once('=').ok_or_else(|| wrong("expected PROPERTY=VALUE"))?;
                let node = &mut topology.nodes[index];
                let known = (node.roles.clone(), node.origins.role.clone());
                node.set(property, value).map_err(|problem| wrong(&problem))?;
                keep_known_role(node, known);
            }
        }
        Ok(())
    }

    /// Whether `--controllers` has the number of such nodes in the files, and so means these.
    fn counts_listed(&self, topology: &Topology, is_meant: fn(&Node) -> bool) -> bool {
        let is_listed =
            |node: &Node| is_meant(node) && matches!(node.origins.member, Origin::File { .. });
        let listed = topology.such(is_listed).len();
        listed > 0 && matches!(&self.controllers[..], [count] if count.trim().parse() == Ok(listed))
    }

    /// Without regions of their own, controllers take turns among those of the other nodes.
    fn add_controllers(&self, system: &Settings, topology: &mut Topology) -> Result<(), String> {
        let counted = counts("--controllers", &self.controllers)?;
        let role = system.behaviour.roles.iter().find(|role| role.is_separate());
        let mut regions: Vec<String> =
            topology.nodes.iter().map(|node| node.region.clone()).collect();
        regions.dedup();
        for (number, mut node) in
            Topology::numbered_from(&counted, &Origin::Given).nodes.into_iter().enumerate()
        {
            let role = role.ok_or_else(|| {
                format!("--controllers: {} has none, since its replicas vote", system.name)
            })?;
            if node.region.is_empty() && !regions.is_empty() {
                node.region.clone_from(&regions[number % regions.len()]);
            }
            topology.nodes.push(Node {
                name: format!("c{}", number + 1),
                roles: vec![*role],
                ..node
            });
        }
        Ok(())
    }

    /// Zones are regions, unless the numbers of replicas already name these.
    fn add_zones(&self, system: &Settings, topology: &mut Topology) -> Result<(), String> {
        let are_racks =
            system.behaviour.counts_by_region || !topology.zones(Domain::Region).names.is_empty();
        let mut zones = vec![REST; if self.zones.is_empty() { 0 } else { topology.nodes.len() }];
        for text in &self.zones {
            let wrong = |problem: &str| format!("--zone {text}: {problem}");
            let (zone, names) = text
                .split_once('=')
                .ok_or_else(|| wrong("expected a name and its nodes, such as east=n1,n2"))?;
            for name in names.split(',') {
                for node in topology.named(name).map_err(|problem| wrong(&problem))? {
                    if std::mem::replace(&mut zones[node], zone.trim()) != REST {
                        return Err(wrong(&format!(
                            "{name} is in another zone, too; expected one for each node"
                        )));
                    }
                }
            }
        }
        for (node, zone) in topology.nodes.iter_mut().zip(zones) {
            let origin = if zone == REST { Origin::Assumed } else { Origin::Given };
            node.set_from(if are_racks { "rack" } else { "region" }, zone, origin)?;
        }
        Ok(())
    }

    /// The nodes of each region take turns among the racks.
    fn add_racks(&self, topology: &mut Topology) -> Result<(), String> {
        let names: Vec<String> = match &self.racks[..] {
            [] => return Ok(()),
            [count] if count.trim().bytes().all(|byte| byte.is_ascii_digit()) => {
                let count = counts("--racks", &self.racks)
                    .map_err(|_| format!("--racks {count}: expected 1 to {NODES_MAX}, or names"))?;
                (1..=count[0].1).map(|number| format!("rack{number}")).collect()
            }
            names => names.iter().map(|name| name.trim().to_owned()).collect(),
        };
        if topology.nodes.iter().any(|node| !node.rack.is_empty()) {
            return Err("--racks: the nodes already have racks; expected one of the two".to_owned());
        }
        let mut turns = BTreeMap::new();
        for node in &mut topology.nodes {
            let turn: &mut usize =
                turns.entry((node.region.clone(), node.is_member())).or_default();
            node.set("rack", &names[*turn % names.len()])?;
            *turn += 1;
        }
        Ok(())
    }

    /// Gives a dataset its number of replicas, if only the nodes are known.
    fn size(
        &self,
        system: &Settings,
        dataset: &mut Dataset,
        topology: &Topology,
        notes: &mut Vec<String>,
    ) -> Result<(), String> {
        let members = topology.members("").len();
        if let Some((region, _)) = dataset.replicas.iter().flat_map(Replication::centres).next()
            && !self.counts.is_empty()
            && topology.nodes[0].region.is_empty()
        {
            return Err(format!(
                "--nodes {members} does not say how many are in {region}; expected --nodes {region}=N,…"
            ));
        }
        if dataset.replicas.is_some() {
            return Ok(());
        }
        // For plain quorums, N is the number of nodes unless the user says otherwise.
        let counts_nodes = system.size != Size::ReplicationFactor;
        let usual = usize::from(Replication::default().total());
        let is_everywhere = counts_nodes || !self.counts.is_empty();
        let count = if is_everywhere { members } else { members.min(usual) };
        let replicas = match &self.counts[..] {
            [first, ..] if first.contains('=') => {
                Replication::in_centres(counts("--nodes", &self.counts)?)
            }
            _ => Replication::new(count),
        };
        let hint = if counts_nodes { "" } else { "; give the number of replicas with --rf" };
        let origin = match topology.nodes.first() {
            _ if !counts_nodes => Origin::Assumed,
            Some(node)
                if dataset.origins.unmentioned != Origin::Assumed || !self.counts.is_empty() =>
            {
                node.origins.member.clone()
            }
            // Files and discovery may show only some nodes, so their readers say whether they know all.
            _ => dataset.origins.replicas.clone(),
        };
        dataset.set_replicas(replicas.map_err(|problem| format!("{problem}{hint}"))?, origin);
        let note = format!("The number of replicas is taken to be {count}{hint}.");
        if !hint.is_empty() && members > usual && !notes.contains(&note) {
            notes.push(note);
        }
        Ok(())
    }
}

/// Members on one host fail together. Racks say more, so hosts only count if there are none.
fn count_hosts_as_racks(deployment: &mut Deployment) {
    let Deployment { topology, knowledge, notes, .. } = deployment;
    let hosts: BTreeSet<&String> = knowledge.hosts.values().collect();
    if hosts.len() == knowledge.hosts.len() || topology.nodes.iter().any(|it| !it.rack.is_empty()) {
        return;
    }
    for node in &mut topology.nodes {
        node.rack = knowledge.hosts.get(&node.name).unwrap_or(&node.name).clone();
        node.origins.rack = node.origins.member.clone();
    }
    knowledge.hosts_are_racks = true;
    notes.push("Some members share a host, so each host counts as a rack.".to_owned());
    let assumed = "members on one host do not fail together";
    knowledge.unknowns.push(Unknown::new(assumed, "use --lose-rack", Otherwise::Together).stated());
}

/// A setting may ask for more replicas of a dependency than the input shows nodes.
fn fit_dependencies(deployment: &mut Deployment) {
    let Ok(most) = Replication::new(deployment.topology.members("").len()) else { return };
    for dataset in
        deployment.dependencies.iter_mut().filter(|it| it.origins.placement == Origin::Assumed)
    {
        let exceeds = |own: &Replication| own.centres().is_empty() && own.total() > most.total();
        if dataset.replicas.as_ref().is_some_and(exceeds) {
            dataset.replicas = Some(most.clone());
        }
    }
}

/// Each Sentinel that `--node` adds to the `known` ones takes the place of one whose host the files do not tell.
fn replace_stand_ins(topology: &mut Topology, knowledge: &mut Knowledge, known: usize) {
    let added = topology.such(|node| node.is(Role::Sentinel)).len().saturating_sub(known);
    let left = knowledge.stand_ins.len().saturating_sub(added);
    let replaced = knowledge.stand_ins.split_off(left);
    topology.nodes.retain(|node| !replaced.contains(&node.name));
    if left == 0 && !replaced.is_empty() {
        knowledge.unknowns.retain(|it| !matches!(it.otherwise, Otherwise::Beside));
    }
}

/// Gives each node without a rack its own, if others in its region have one. Returns a note on that.
fn add_unknown_racks(topology: &mut Topology) -> Option<String> {
    let with_racks = topology.nodes.iter().filter(|node| !node.rack.is_empty());
    let regions: BTreeSet<String> = with_racks.map(|node| node.region.clone()).collect();
    let mut names = Vec::new();
    for node in topology
        .nodes
        .iter_mut()
        .filter(|node| node.rack.is_empty() && regions.contains(&node.region))
    {
        node.rack = format!("of-{}", node.name);
        names.push(node.name.as_str());
    }
    let note = |_| {
        format!(
            "The racks of {} are unknown, so each counts as its own; --node NAME:rack=RACK gives one.",
            some_of(&names)
        )
    };
    names.first().map(note)
}

fn check_roles(system: &Settings, topology: &Topology) -> Result<(), String> {
    let behaviour = &system.behaviour;
    for node in &topology.nodes {
        let wrong = |problem: String| Err(format!("{}: {problem}", node.name));
        if let Some(role) =
            node.roles.iter().find(|role| **role != Role::Voter && !behaviour.roles.contains(role))
        {
            let known: Vec<&str> =
                [Role::Voter].iter().chain(behaviour.roles).map(|role| role.name()).collect();
            return wrong(format!(
                "{} has no {}; expected {}",
                system.name,
                role.name(),
                known.join(", ")
            ));
        }
        if node.roles.iter().filter(|role| !role.is_separate()).count() > 1 {
            return wrong("it has several roles among the replicas; expected one".to_owned());
        }
        for (property, is_set) in [("weight", node.weight != 1), ("group", !node.group.is_empty())]
        {
            if is_set && !behaviour.properties.contains(&property) {
                return wrong(format!("a node of {} has no {property}", system.name));
            }
        }
    }
    if topology.such(|node| node.has_data() && node.votes()).is_empty() {
        return Err("no node holds data and votes; expected at least one".to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_beside_a_replica_leaves_it_its_role() {
        let described = |role: Role, property: &str| {
            let node = Node { roles: vec![role], ..Node::listed("a", Origin::Discovered) };
            let mut topology = Topology::default();
            topology.nodes.push(node);
            let options = Options { nodes: vec![format!("a:{property}")], ..Options::default() };
            options.describe(&mut topology).unwrap();
            topology.nodes.remove(0).roles
        };
        for role in [Role::Voter, Role::Primary, Role::Passive, Role::Learner] {
            for service in [Role::Controller, Role::Monitor, Role::Sentinel] {
                assert_eq!(
                    described(role, &format!("role=voter+{}", service.name())),
                    [role, service]
                );
            }
            assert_eq!(described(role, "role=voter"), [Role::Voter]);
        }
    }
}
