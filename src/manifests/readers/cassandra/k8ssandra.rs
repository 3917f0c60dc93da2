//! The clusters of K8ssandra, and the data centres of its cass-operator.

use quorate_databases::cassandra::yaml;
use quorate_databases::topology::{Node, Origin};

use super::Found;
use crate::fields;
use crate::pods::{Budget, Pods, ZONE};
use crate::repository::Repository;
use crate::tree::Tree;

pub(super) fn clusters(repository: &Repository) -> Vec<Found<'_>> {
    let whole = repository.take("K8ssandraCluster", &[""]).into_iter().map(|it| {
        (
            it.at("metadata.name"),
            it.clone(),
            it.at("spec.cassandra"),
            it.at("spec.cassandra.datacenters").items().to_vec(),
        )
    });
    let mut all: Vec<_> = whole.collect();
    for centre in repository.take("CassandraDatacenter", &[""]) {
        let name = centre.at("spec.clusterName");
        let is_new = |centres: &[Tree]| {
            centres.iter().all(|it| !it.at("metadata.name").is(centre.at("metadata.name").text()))
        };
        match all.iter_mut().find(|(own, first, _, centres)| {
            own.is(name.text()) && first.scope() == centre.scope() && is_new(centres)
        }) {
            Some((.., centres)) => centres.push(centre.clone()),
            None => all.push((name, centre.clone(), Tree::default(), vec![centre.clone()])),
        }
    }
    let found = |(name, place, shared, centres): (Tree, Tree, Tree, Vec<Tree>)| {
        let mut pods = Vec::new();
        let nodes = centres
            .iter()
            .map(|centre| of_centre(centre, &shared, &mut pods))
            .collect::<Result<Vec<_>, _>>();
        if let Some(first) = pods.first_mut() {
            let resources = centres
                .iter()
                .filter(|it| it.get("kind").is("CassandraDatacenter"))
                .chain([&place]);
            first
                .unknowns
                .extend(resources.flat_map(|it| fields::unknowns(it.get("kind").text(), it)));
        }
        let files = centres.iter().map(|it| it.get("spec").or(it.clone())).chain([shared]);
        let files =
            files.map(|it| it.at("config.cassandraYaml").or(it.at("config.cassandra-yaml")));
        let matters = |(name, value): &(String, Tree)| {
            name == "commitlog_sync" || yaml::assumption(name, value.text()).is_some()
        };
        let settings = files
            .flat_map(|file| file.entries().to_vec())
            .filter(matters)
            .map(|(name, value)| value.with_text(&format!("{name}: {}", value.text())))
            .collect();
        let entries = centres.iter().chain([&place]).flat_map(Tree::descendants);
        Found {
            options: entries.flat_map(|(_, value)| value.each()).cloned().collect(),
            name: name.text().to_owned(),
            place,
            nodes: nodes.map(|nodes| (nodes.concat(), settings)),
            processes: Vec::new(),
            pods,
        }
    };
    all.into_iter().map(found).collect()
}

fn of_centre(centre: &Tree, shared: &Tree, pods: &mut Vec<Pods>) -> Result<Vec<Node>, String> {
    let spec = centre.get("spec").or(centre.clone());
    let (name, size) =
        (spec.get("datacenterName").or(centre.at("metadata.name")), spec.get("size"));
    if spec.get("stopped").truth("stopped")? == Some(true) {
        return Err(spec.get("stopped").wrong("this data centre is stopped"));
    }
    let total =
        size.count("size")?.ok_or_else(|| centre.wrong("expected the size of this data centre"))?;
    let racks = Some(spec.get("racks").or(shared.get("racks"))).filter(|it| !it.items().is_empty());
    let racks = racks.map_or_else(|| vec![Tree::default()], |it| it.items().to_vec());
    let sharing = spec
        .get("allowMultipleNodesPerWorker")
        .or(spec.get("softPodAntiAffinity"))
        .or(shared.get("softPodAntiAffinity"));
    let has_budget = !centre
        .at("metadata.annotations")
        .get("cassandra.datastax.com/disable-pdb-creation")
        .is("true");
    let names: Vec<String> = (0..total).map(|number| format!("{}-{number}", name.text())).collect();
    let mut are_tied = true;
    for (index, rack) in racks.iter().enumerate() {
        let mut own = Pods::new(
            names.iter().skip(index).step_by(racks.len()).cloned().collect(),
            centre,
            rack,
            &Tree::default(),
        );
        own.add_node_selector(&rack.get("nodeAffinityLabels"));
        own.pin(ZONE, &rack.get("zone"));
        // A rack only fails by itself if its pods are tied to some machines.
        are_tied &= own.is_pinned();
        own.add_default_selector(&spec.get("nodeAffinityLabels"));
        own.add_node_selector(&spec.get("nodeSelector"));
        let (affinity, labels) =
            (rack.at("affinity.nodeAffinity"), rack.get("nodeAffinityLabels").or(rack.get("zone")));
        if affinity.exists() && labels.or(spec.get("nodeAffinityLabels")).exists() {
            let remedy = "the operator lets a machine match either the affinity or the labels, so use only one of the two";
            own.unknowns.push(
                affinity.doubt("the rack stays on its machines", remedy).keyed("rack-machines"),
            );
        }
        if sharing.truth("softPodAntiAffinity")? != Some(true) {
            own.keep_apart(&Tree::default(), true);
        }
        // A percentage is one of the largest rack.
        own.budget =
            has_budget.then_some(Budget::new(name.text(), &spec, total.div_ceil(racks.len()))?);
        own.place = sharing.clone();
        pods.push(own);
    }
    let node = |(own, rack): (&String, &Tree)| {
        let (mut node, rack) = (Node::listed(own, size.origin()), rack.get("name"));
        (node.region, node.origins.region) = (name.text().to_owned(), name.origin());
        (node.rack, node.origins.rack) = if are_tied {
            (rack.text().to_owned(), rack.origin())
        } else {
            ("default".to_owned(), Origin::VendorDefault)
        };
        node
    };
    Ok(names.iter().zip(racks.iter().cycle()).map(node).collect())
}
