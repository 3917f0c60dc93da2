//! What Kubernetes adds: where pods may run, how many may be evicted, and whether their data outlives them.

use super::process::Process;
use super::repository::{Repository, nearest};
use super::tree::{Kind, Tree};
use crate::cluster::{Deployment, Risk, RiskKind, Unknown};
use crate::model::topology::Origin;
use crate::support::sort::StableSort as _;

/// How many zones a spread is taken to have, unless it names a minimum.
const ZONES: usize = 3;

/// The pods of one StatefulSet, or of one pool of an operator.
#[derive(Debug, Clone, Default)]
pub(crate) struct Pods {
    pub(crate) names: Vec<String>,
    /// Where rules for their placement are, or would be.
    pub(crate) place: Tree,
    /// Missing if an operator chooses them.
    pub(crate) labels: Tree,
    pub(crate) machines: Apart,
    pub(crate) zones: Apart,
    /// The selector of the rule that keeps them apart, which may also cover other pods.
    pub(crate) avoided: Tree,
    /// Whether that rule covers all pods of the cluster.
    pub(crate) avoids_all: bool,
    /// How many may be evicted at once, and where that stands.
    pub(crate) budget: Option<(usize, Tree)>,
    /// The place that shows that their data ends with them.
    pub(crate) forgets: Option<Tree>,
}

/// How firmly pods are kept in different places.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Apart {
    #[default]
    No,
    Preferred,
    /// Evenly over so many places.
    Spread(usize),
    Required,
}

/// Whether `labels` has all of `wanted`, which has some.
pub(super) fn has_labels(labels: &Tree, wanted: &Tree) -> bool {
    !wanted.entries().is_empty()
        && wanted.entries().iter().all(|(name, value)| labels.get(name).text() == value.text())
}

/// The labels of an operator's pods: those in these mappings, and then its own. It may set more whose names begin with an `open` one.
pub(crate) fn labels_of_operator(given: &[Tree], own: &[(&str, &str)], open: &[&str]) -> Tree {
    let place = Tree::default();
    let own = own.iter().map(|(name, value)| ((*name).to_owned(), place.with_text(value)));
    let open = open.iter().map(|start| ((*start).to_owned(), place.with(Kind::Unknown)));
    place.with(Kind::Map(
        given.iter().flat_map(Tree::entries).cloned().chain(own).chain(open).collect(),
    ))
}

/// Whether a label selector matches. Labels that are not known are taken to fit.
fn selects(selector: &Tree, labels: &Tree) -> bool {
    let is_open = |name: &str| {
        !labels.get(name).exists()
            && labels.entries().iter().any(|(start, it)| it.is_unknown() && name.starts_with(start))
    };
    let fits = |rule: &Tree| {
        if is_open(rule.get("key").text()) {
            return true;
        }
        let label = labels.get(rule.get("key").text());
        let is_in = rule
            .get("values")
            .items()
            .iter()
            .any(|value| label.exists() && value.text() == label.text());
        match rule.get("operator").text() {
            "In" => is_in,
            "NotIn" => !is_in,
            operator => label.exists() == (operator == "Exists"),
        }
    };
    let wanted = selector.get("matchLabels");
    let has_all = wanted
        .entries()
        .iter()
        .all(|(name, value)| is_open(name) || labels.get(name).text() == value.text());
    selector.exists()
        && (!labels.exists()
            || has_all && selector.get("matchExpressions").items().iter().all(fits))
}

/// How many of so many pods a disruption budget lets go at once. Kubernetes rounds percentages up.
pub(crate) fn evictions(budget: &Tree, pods: usize) -> Result<Option<(usize, Tree)>, String> {
    let number = |name: &str| {
        let value = budget.get(name);
        let number = match value.text().strip_suffix('%') {
            Some(share) => {
                value.with_text(share).count(name)?.map(|share| (share * pods).div_ceil(100))
            }
            None => value.number(name)?,
        };
        Ok::<_, String>(number.map(|number| (number, value)))
    };
    let of_minimum =
        number("minAvailable")?.map(|(least, place)| (pods.saturating_sub(least), place));
    Ok(number("maxUnavailable")?.or(of_minimum))
}

impl Pods {
    /// Pods with the rules in the `spec` of their template.
    pub(crate) fn new(names: Vec<String>, spec: &Tree, labels: &Tree) -> Self {
        let anti = spec.at("affinity.podAntiAffinity");
        let mut pods =
            Self { names, place: anti.clone(), labels: labels.clone(), ..Self::default() };
        let (required, preferred) = (
            anti.get("requiredDuringSchedulingIgnoredDuringExecution"),
            anti.get("preferredDuringSchedulingIgnoredDuringExecution"),
        );
        let required = required.items().iter().map(|rule| (rule.clone(), Apart::Required));
        let preferred =
            preferred.items().iter().map(|rule| (rule.get("podAffinityTerm"), Apart::Preferred));
        let spreads = spec.get("topologySpreadConstraints");
        let spreads = spreads.items().iter().map(|rule| {
            let is_firm =
                !rule.get("whenUnsatisfiable").is("ScheduleAnyway") && rule.get("maxSkew").is("1");
            let places = rule.get("minDomains").count("").ok().flatten().filter(|count| *count > 1);
            (
                rule.clone(),
                if is_firm { Apart::Spread(places.unwrap_or(ZONES)) } else { Apart::Preferred },
            )
        });
        for (rule, apart) in required
            .chain(preferred)
            .chain(spreads)
            .filter(|(rule, _)| selects(&rule.get("labelSelector"), labels))
        {
            pods.keep_apart(rule.get("topologyKey").text(), apart);
            if apart > Apart::Preferred {
                pods.avoided = rule.get("labelSelector");
            }
        }
        pods
    }

    /// Adds a rule for the places that a label of the machines tells apart.
    pub(crate) fn keep_apart(&mut self, key: &str, apart: Apart) {
        let is_zone = key.contains("zone") || key.contains("rack");
        if is_zone {
            self.zones = self.zones.max(apart);
        }
        // A spread over machines is taken to find one for each pod.
        self.machines = self.machines.max(if !is_zone && apart > Apart::Preferred {
            Apart::Required
        } else {
            apart
        });
    }

    /// What the disruption budget of pods with these labels allows.
    pub(super) fn budget_of(
        repository: &Repository,
        labels: &Tree,
        pods: usize,
    ) -> Result<Option<(usize, Tree)>, String> {
        let all = repository
            .objects("PodDisruptionBudget")
            .filter(|it| labels.exists() && selects(&it.at("spec.selector"), labels));
        let Some(budget) = nearest(&labels.path, all, |it| &it.path).pop() else { return Ok(None) };
        evictions(&budget.get("spec"), pods)
    }

    /// As many of them as may be in one place.
    fn together(&self, apart: Apart) -> &[String] {
        let most = match apart {
            Apart::Required => 1,
            Apart::Spread(places) => self.names.len().div_ceil(places),
            Apart::No | Apart::Preferred => self.names.len(),
        };
        &self.names[..most.min(self.names.len())]
    }
}

/// The risk that the pods which may be in one place fail together.
fn shared(all: &[&Pods], kind: RiskKind, apart: fn(&Pods) -> Apart) -> Option<Risk> {
    let (mut nodes, mut present) = (Vec::new(), Vec::<&Pods>::new());
    for pods in all {
        let avoids = |other: &&Pods| {
            pods.avoids_all || other.labels.exists() && selects(&pods.avoided, &other.labels)
        };
        if apart(pods) < Apart::Required || !present.iter().any(avoids) {
            nodes.extend(pods.together(apart(pods)).iter().cloned());
            present.push(pods);
        }
    }
    let weakest =
        all.iter().min_by_key(|pods| (apart(pods), std::cmp::Reverse(pods.names.len())))?;
    let kind = if kind == RiskKind::OneMachine && apart(weakest) == Apart::Preferred {
        RiskKind::PreferablyApart
    } else {
        kind
    };
    Some(Risk { kind, nodes, origin: weakest.place.origin() })
}

/// The risks of these pods that hold for any database: all are on one machine, or one keeps no data.
pub(super) fn certain_risks(processes: &[&Process]) -> Vec<Risk> {
    let mut all: Vec<&Pods> = processes.iter().filter_map(|it| it.pods.as_ref()).collect();
    all.stable_sort_by_key(|pods| &pods.names);
    all.dedup_by_key(|pods| &pods.names);
    let count: usize = all.iter().map(|pods| pods.names.len()).sum();
    let together = shared(&all, RiskKind::OneMachine, |pods| pods.machines)
        .filter(|risk| risk.kind == RiskKind::OneMachine && count > 1 && risk.nodes.len() == count);
    let has_state = |it: &&&Process| {
        it.place.get("kind").is("StatefulSet")
            && !format!("{} {}", it.name, it.image).contains("sentinel")
    };
    let forgetful = processes.iter().filter(has_state).filter_map(|it| {
        let origin = it.pods.as_ref()?.forgets.as_ref()?.origin();
        Some(Risk { kind: RiskKind::Forgets, nodes: it.instances.clone(), origin })
    });
    together.into_iter().chain(forgetful).collect()
}

/// Adds the risks of these pods to their cluster. Its nodes get zones as their racks, if all pods are spread over those.
pub(crate) fn add_risks(deployment: &mut Deployment, all: &[&Pods]) {
    let Deployment { knowledge, topology, .. } = deployment;
    let mut all = all.to_vec();
    all.stable_sort_by_key(|pods| &pods.names);
    for pods in &all {
        let risk = |kind, nodes: &[String], place: &Tree| Risk {
            kind,
            nodes: nodes.to_vec(),
            origin: place.origin(),
        };
        knowledge
            .risks
            .extend(pods.forgets.iter().map(|place| risk(RiskKind::Forgets, &pods.names, place)));
        knowledge.risks.push(match &pods.budget {
            None => risk(RiskKind::NoBudget, &pods.names, &pods.place),
            Some((0, place)) => risk(RiskKind::NoEvictions, &pods.names, place),
            Some((most, place)) => {
                risk(RiskKind::Evictions, &pods.names[..pods.names.len().min(*most)], place)
            }
        });
    }
    all.dedup_by_key(|pods| &pods.names);
    knowledge.risks.extend(shared(&all, RiskKind::OneMachine, |pods| pods.machines));
    if all.iter().any(|pods| pods.machines == Apart::Preferred && pods.names.len() > 1) {
        knowledge.unknowns.push(
            Unknown::opaque(
                "the pods got machines of their own",
                "make the anti-affinity required",
            )
            .stated(),
        );
    }
    if all.iter().any(|pods| matches!(pods.zones, Apart::Spread(_))) {
        knowledge.unknowns.push(
            Unknown::opaque("enough zones have machines for the pods", "set minDomains").stated(),
        );
    }
    if topology.nodes.iter().any(|node| node.rack != topology.nodes[0].rack) {
        return;
    }
    if all.iter().any(|pods| pods.zones <= Apart::Preferred)
        || topology.nodes.iter().any(|node| !node.rack.is_empty())
    {
        return knowledge.risks.extend(shared(&all, RiskKind::OneZone, |pods| pods.zones));
    }
    for pods in all {
        let zones = if let Apart::Spread(zones) = pods.zones { zones } else { usize::MAX };
        for node in &mut topology.nodes {
            if let Some(place) = pods.names.iter().position(|name| *name == node.name) {
                (node.rack, node.origins.rack) =
                    (format!("zone{}", place % zones + 1), Origin::Assumed);
            }
        }
    }
}
