//! The findings about one cluster.

use std::collections::BTreeSet;
use std::hash::BuildHasher as _;

use quorate_databases::cluster::{
    Blocks, Dataset, Deployment, Otherwise, Replication, Source, Unknown,
};
use quorate_databases::settings::Settings;
use quorate_databases::topology::{Origin, Role};
use quorate_harness::support::wording::some_of;
use quorate_manifests::Cluster;
use quorate_manifests::tree::split_place;
use quorate_workload::guarantee::{Requirement, Severity, Unmet};
use rustc_hash::FxBuildHasher;

use super::{Examined, Finding, Level, Lint, State, key};
use crate::asked::{answers_to, unmet_by_rule};
use crate::change::members::grow;
use crate::doubts::{alternatives_of, required_of_others, unknown_replicas, unknowns_of};
use crate::gate::{conclude, has_open_facts};
use crate::platform::exposure_of;
use crate::review::survey;
use crate::{Asked, Group, Options, Outcome, Review};

const NO_FIX: &str = "no small change prevents it; --may-lose-writes accepts it";

/// A cluster with its findings, each about one dataset at most.
#[derive(Debug)]
pub(super) struct Judged {
    pub(super) examined: Examined,
    pub(super) findings: Vec<Finding>,
    /// `None` if it cannot be read.
    pub(super) deployment: Option<Deployment>,
}

impl Judged {
    /// Adds a finding at the line of its origin, or else at the cluster.
    pub(super) fn add(
        &mut self,
        (level, rule): (Level, &'static str),
        origin: &Origin,
        text: String,
        fix: String,
    ) -> &mut Finding {
        let Examined { name, path, line, deployed_by, .. } = &self.examined;
        let (path, line) = match origin {
            Origin::File { path, line } if !path.is_empty() => (path.clone(), *line),
            _ => (path.clone(), *line),
        };
        let (cluster, datasets, state) = (name.clone(), Vec::new(), State::Open);
        let end = self.findings.len();
        self.findings.push(Finding {
            state,
            level,
            path,
            line: line.max(1),
            cluster,
            rule,
            text,
            fix,
            datasets,
            gravity: 0,
            has_line: line > 0,
            deployed_by: Vec::from_iter(deployed_by.clone()),
            digest: None,
            key: None,
        });
        &mut self.findings[end]
    }

    fn add_unread(&mut self, why: &str) {
        let (origin, why) = split_place(why).unwrap_or((Origin::Assumed, why));
        let fix = if why.contains("; ") {
            ""
        } else {
            "correct that in the files, or accept this finding"
        };
        self.add((Level::Unknown, "unread"), &origin, why.to_owned(), fix.to_owned());
    }
}

/// The datasets of a group.
pub(crate) fn datasets_of<'a>(deployment: &'a Deployment, group: &Group) -> Vec<&'a Dataset> {
    let names: BTreeSet<&str> = group.datasets.iter().map(String::as_str).collect();
    let needed = if group.is_only_needed { &deployment.dependencies[..] } else { &[] };
    let own =
        deployment.datasets.iter().filter(|it| needed.iter().all(|other| other.name != it.name));
    own.chain(needed)
        .filter(|it| names.contains(&*it.name) || names.is_empty() && it.name.is_empty())
        .collect()
}

pub(super) fn named(dataset: &Dataset) -> Vec<String> {
    Vec::from_iter(Some(dataset.name.clone()).filter(|name| !name.is_empty()))
}

impl Finding {
    pub fn is_about(&self, requirement: Requirement) -> bool {
        self.rule == rule(requirement)
    }
}

fn rule(requirement: Requirement) -> &'static str {
    match requirement {
        Requirement::Failures => "failures",
        Requirement::Rack => "rack",
        Requirement::DataCentre => "data-centre",
        Requirement::Durability => "durability",
        Requirement::Consistency | Requirement::Latency | Requirement::Staleness => "consistency",
    }
}

impl Lint<'_> {
    pub(super) fn judge(self, cluster: &Cluster) -> Judged {
        let (name, path, line) = (cluster.name.clone(), cluster.path.clone(), cluster.line);
        let examined = Examined {
            name,
            path,
            line,
            system: String::new(),
            nodes: 0,
            has_open_facts: true,
            assumed: Vec::new(),
            deployed_by: cluster.deployed_by().map(str::to_owned),
        };
        let mut judged = Judged { examined, findings: Vec::new(), deployment: None };
        let completed =
            |read| Options { discovered: Some(read), ..Options::default() }.deployment();
        match cluster.deployment.clone().and_then(completed) {
            Err(why) => {
                judged.add_unread(&why);
                let exposures = cluster.risks.iter().filter_map(exposure_of);
                for exposure in exposures.filter(|it| it.breaks(self.requirements).is_some()) {
                    let (rule, fix) = exposure.rule_and_fix();
                    judged
                        .add(
                            (Level::Error, rule),
                            &exposure.risk.origin,
                            exposure.weakness.text.clone(),
                            fix,
                        )
                        .key = Some(key::of_exposure(&exposure));
                }
            }
            Ok(deployment) => {
                (judged.examined.system, judged.examined.nodes) =
                    (deployment.system.clone(), deployment.topology.nodes.len());
                match survey(&deployment, self.question) {
                    _ if Self::add_missing_nodes(&mut judged, &deployment) => {}
                    Ok(review) => self.add_review(&mut judged, &deployment, &review),
                    Err(why) => {
                        let first = deployment.topology.nodes.first();
                        let origin = first.map_or_default(|node| node.origins.member.clone());
                        let text = why.replace(Replication::MORE_NODES, "; expected more nodes");
                        judged.add((Level::Error, "invalid"), &origin, text, String::new()).key =
                            Some(key::of_invalid(&deployment, &deployment.datasets));
                    }
                }
                judged.examined.has_open_facts = has_open_facts(&deployment);
                judged.deployment = Some(deployment);
            }
        }
        for finding in judged.findings.iter_mut().filter(|it| it.rule == "unread") {
            finding.digest = Some(cluster.digest);
            finding.key = Some(format!("content={:016x}", cluster.digest));
        }
        judged.examined.line = judged.examined.line.max(1);
        judged.examined.assumed.dedup();
        judged
    }

    fn add_review(self, judged: &mut Judged, deployment: &Deployment, review: &Review) {
        Self::add_invalid_datasets(judged, deployment, review);
        if self.add_unknown_size(judged, deployment) {
            return;
        }
        for group in &review.groups {
            for unmet in unmet_by_rule(deployment, group, self.requirements) {
                let is_of_pods = group
                    .exposures
                    .iter()
                    .any(|it| it.breaks(self.requirements) == Some(Requirement::Rack));
                if unmet.requirement != Requirement::Rack || !is_of_pods {
                    self.add_unmet(judged, deployment, group, &unmet);
                }
            }
            self.add_exposures(judged, deployment, group);
            for weakness in group.weaknesses.iter().filter(|it| it.severity == Severity::Setting) {
                judged.add(
                    (Level::Advice, "setting"),
                    &Origin::Assumed,
                    weakness.text.clone(),
                    String::new(),
                );
            }
        }
        self.add_unknowns(judged, deployment, review);
        Self::add_too_few_controllers(judged, deployment);
    }

    fn add_invalid_datasets(judged: &mut Judged, deployment: &Deployment, review: &Review) {
        for (name, problem) in &review.invalid {
            let dataset = deployment
                .datasets
                .iter()
                .chain(&deployment.dependencies)
                .find(|it| it.name == *name);
            let origin = dataset.map_or_default(|it| it.origins.replicas.clone());
            let problem = problem.trim_start_matches(&format!("{}: ", deployment.system));
            let text =
                format!("it cannot be served: {}", problem.replace(Replication::MORE_NODES, ""));
            let fix = "run more nodes, or ask for fewer replicas".to_owned();
            let finding = judged.add((Level::Error, "invalid"), &origin, text, fix);
            finding.key = Some(key::of_invalid(deployment, dataset));
            finding.datasets = dataset.map_or_default(named);
        }
    }

    fn add_exposures(self, judged: &mut Judged, deployment: &Deployment, group: &Group) {
        for exposure in &group.exposures {
            let level = if exposure.breaks(self.requirements).is_some() {
                Level::Error
            } else {
                Level::Advice
            };
            let (rule, fix) = exposure.rule_and_fix();
            let fix = deployment.knowledge.fixes.get(rule).map_or(fix, |own| (*own).to_owned());
            let origin = &exposure.risk.origin;
            // It is the fault of the pods, so the worst dataset speaks for all.
            let is_known = |it: &Finding| {
                it.rule == rule
                    && *origin
                        == Origin::File {
                            path: it.path.clone(),
                            line: if it.has_line { it.line } else { 0 },
                        }
            };
            if !judged.findings.iter().any(is_known) {
                let finding =
                    judged.add((level, rule), origin, exposure.weakness.text.clone(), fix);
                finding.key = Some(key::of_exposure(exposure));
                if rule == "ephemeral" {
                    // Each pool that keeps no data is a finding of its own, whatever its size.
                    finding.digest = Some(FxBuildHasher.hash_one(exposure.risk.nodes.first()));
                } else {
                    finding.gravity = usize::MAX
                        - deployment.topology.nodes.len().saturating_sub(exposure.risk.nodes.len());
                }
            }
        }
    }

    fn add_too_few_controllers(judged: &mut Judged, deployment: &Deployment) {
        let controllers = deployment.topology.such(|node| node.is(Role::Controller));
        if let ([first] | [first, _], true) =
            (&controllers[..], judged.findings.iter().all(|it| it.rule != "failures"))
        {
            let text = "while one controller is down, no leader can be replaced".to_owned();
            judged.add(
                (Level::Advice, "setting"),
                &deployment.topology.nodes[*first].origins.member,
                text,
                "run 3 controllers".to_owned(),
            );
            judged
                .examined
                .assumed
                .push("a controller that fails comes back with its disk".to_owned());
        }
    }

    /// Adds it if the files do not tell the number of nodes, and returns whether that is so.
    fn add_unknown_size(self, judged: &mut Judged, deployment: &Deployment) -> bool {
        // One node is only the least that such files allow, so nothing is held against it.
        let size = Settings::named(&deployment.system)
            .and_then(|system| unknown_replicas(deployment, system));
        let is_counted = Settings::named(&deployment.system)
            .is_some_and(|system| !system.is_sized_in_nodes())
            && deployment
                .topology
                .nodes
                .iter()
                .all(|node| matches!(node.origins.member, Origin::File { .. }));
        if let Some(size) =
            size.filter(|_| deployment.topology.members("").len() == 1 && !is_counted)
        {
            self.add_losses_at_any_size(judged, deployment);
            judged
                .add(
                    (Level::Unknown, "unknown"),
                    &Origin::Assumed,
                    "it is unknown how many nodes the cluster has".to_owned(),
                    size.remedy,
                )
                .key = Some(key::SIZE.to_owned());
            return true;
        }
        false
    }

    /// Adds it if the files lack too many of the listed members for a verdict, and returns whether they do.
    fn add_missing_nodes(judged: &mut Judged, deployment: &Deployment) -> bool {
        // Each host may have a file of its own, in another place.
        let nodes = &deployment.topology.nodes;
        if deployment.knowledge.source == Source::Configuration
            && 2 * nodes.iter().filter(|node| node.is_down).count() > nodes.len()
        {
            let (text, fix) =
                ("it is unknown whether the other members run", "add the files that define them");
            judged
                .add((Level::Unknown, "unknown"), &Origin::Assumed, text.to_owned(), fix.to_owned())
                .key = Some(key::OTHER_MEMBERS.to_owned());
            return true;
        }
        false
    }

    /// Adds it if a cluster of unknown size loses writes with three nodes and with five, too.
    fn add_losses_at_any_size(self, judged: &mut Judged, deployment: &Deployment) {
        let loses_writes = |size: u16| {
            let mut larger = deployment.clone();
            grow(&mut larger, &[(String::new(), size)]);
            (larger.datasets[0].replicas, larger.datasets[0].placement) =
                (Replication::new(size.into()).ok(), None);
            let misses = |it: &Deployment| {
                self.misses(it).is_some_and(|all| all.iter().any(|(rule, _)| *rule == "durability"))
            };
            let is_guess = |it: &Unknown| {
                it.blocks != Blocks::Nothing && matches!(it.otherwise, Otherwise::Setting(_))
            };
            misses(&larger)
                && Settings::named(&larger.system).is_some_and(|system| {
                    system.is_sized_in_nodes() && !unknowns_of(&larger, system).iter().any(is_guess)
                })
        };
        if [3, 5].into_iter().all(loses_writes) {
            let (text, fix) = (
                "acknowledged writes can be lost, also with more nodes",
                deployment.knowledge.fixes.get("durability"),
            );
            judged
                .add(
                    (Level::Error, "durability"),
                    &Origin::Assumed,
                    text.to_owned(),
                    fix.copied().unwrap_or_default().to_owned(),
                )
                .key = Some(key::ANY_SIZE.to_owned());
        }
    }

    /// For each requirement that a single cluster misses, the line of a file and the change that it needs.
    pub fn fixes(self, deployment: &Deployment, review: &Review) -> Vec<(Origin, String)> {
        let mut judged =
            Judged { examined: Examined::default(), findings: Vec::new(), deployment: None };
        for group in &review.groups {
            for unmet in unmet_by_rule(deployment, group, self.requirements) {
                self.add_unmet(&mut judged, deployment, group, &unmet);
            }
        }
        let mut fixes = Vec::new();
        for Finding { path, line, fix, .. } in judged.findings {
            let is_known = !path.is_empty() && !fix.is_empty() && fix != NO_FIX;
            let fix = (Origin::File { path, line }, fix);
            if is_known && !fixes.contains(&fix) {
                fixes.push(fix);
            }
        }
        fixes
    }

    fn add_unmet(self, judged: &mut Judged, deployment: &Deployment, group: &Group, unmet: &Unmet) {
        let datasets = datasets_of(deployment, group);
        let misnamed = datasets.first().and_then(|dataset| misnamed_centre(deployment, dataset));
        let fix = datasets
            .first()
            .filter(|_| misnamed.is_none())
            .and_then(|dataset| self.fix(deployment, dataset, group, unmet.requirement));
        let (reads, writes) = group.answer.tolerance.survived();
        let gravity = match unmet.requirement {
            Requirement::Failures => {
                let lacking =
                    |survived| usize::from(self.requirements.failures).saturating_sub(survived);
                let now = group.answer.tolerance.now();
                lacking(reads)
                    + lacking(writes)
                    + usize::from(!now.reads)
                    + usize::from(!now.writes)
            }
            Requirement::Durability => {
                let severities = group.weaknesses.iter().map(|weakness| weakness.severity);
                severities.filter(|kind| !kind.stops() && *kind < Severity::Setting).count()
                    + usize::from(group.answer.guarantee.syncing < self.requirements.syncing)
            }
            _ => group.weaknesses.iter().filter(|it| it.severity.stops()).count(),
        };
        let kind = (Level::Error, rule(unmet.requirement));
        let absent: Vec<&str> = deployment
            .topology
            .nodes
            .iter()
            .filter(|node| node.is_down)
            .map(|node| &*node.name)
            .collect();
        // A reader's own fix for lost writes is about replication.
        let is_of_sync = unmet.requirement == Requirement::Durability
            && self.requirements.lacks_only_sync(&group.answer);
        let own = deployment.knowledge.fixes.get(kind.1).filter(|_| !is_of_sync);
        let remedy = match (own, &fix, unmet.requirement) {
            (_, _, Requirement::Failures) if !absent.is_empty() => {
                format!("run every member that is listed, also {}", some_of(&absent))
            }
            (Some(own), ..) => (*own).to_owned(),
            (_, Some(fix), _) => fix.to_string(),
            (.., Requirement::Durability) => NO_FIX.to_owned(),
            _ => String::new(),
        };
        let remedy = misnamed.unwrap_or(remedy);
        let key = key::of_unmet(unmet.requirement, self.requirements, group);
        for dataset in &datasets {
            let origin = fix.as_ref().map_or_else(
                || dataset.origins.replicas.clone(),
                |fix| fix.origin(deployment, dataset),
            );
            let finding = judged.add(kind, &origin, unmet.why.clone(), remedy.clone());
            (finding.datasets, finding.gravity) = (named(dataset), gravity);
            finding.key = Some(key.clone());
        }
        if datasets.is_empty() {
            judged.add(kind, &Origin::Assumed, unmet.why.clone(), String::new()).key = Some(key);
        }
    }

    /// Each requirement that is missed, with its dataset; `None` if the database has no such cluster.
    fn misses(self, deployment: &Deployment) -> Option<BTreeSet<(&'static str, Vec<String>)>> {
        let (review, mut all) = (survey(deployment, self.question).ok()?, BTreeSet::new());
        for group in &review.groups {
            for unmet in unmet_by_rule(deployment, group, self.requirements) {
                all.extend(
                    datasets_of(deployment, group)
                        .into_iter()
                        .map(|it| (rule(unmet.requirement), named(it))),
                );
            }
        }
        let exposures = review
            .groups
            .iter()
            .flat_map(|it| &it.exposures)
            .filter(|it| it.breaks(self.requirements).is_some());
        all.extend(exposures.map(|it| (it.rule_and_fix().0, Vec::new())));
        all.extend(review.invalid.into_iter().map(|(name, _)| ("invalid", vec![name])));
        Some(all)
    }

    /// The open facts that matter to a cluster which fails as things are assumed. A finding that rests on one is withdrawn.
    /// The user may accept the others, so whatever else may be missed must still keep the gate from passing.
    fn doubts(
        self,
        judged: &mut Judged,
        deployment: &Deployment,
        system: &'static Settings,
    ) -> Vec<Unknown> {
        let known = self.misses(deployment).unwrap_or_default();
        let mut all = unknowns_of(deployment, system);
        all.retain(|unknown| {
            let others = (unknown.blocks != Blocks::Nothing)
                .then(|| alternatives_of(deployment, system, &unknown.otherwise));
            let Some(Some(others)) = others else { return others.is_some() };
            let is_valid = |misses: &BTreeSet<_>| {
                misses.difference(&known).all(|(rule, _)| *rule != "invalid")
            };
            let others: Vec<_> =
                others.iter().filter_map(|other| self.misses(other)).filter(is_valid).collect();
            let is_guess = matches!(unknown.otherwise, Otherwise::Setting(_) | Otherwise::Replicas);
            for (rule, datasets) in
                others.iter().filter(|_| is_guess).flat_map(|other| known.difference(other))
            {
                judged.findings.retain(|it| (it.rule, &it.datasets) != (*rule, datasets));
            }
            others.iter().any(|other| *other != known)
        });
        all
    }

    fn add_unknowns(self, judged: &mut Judged, deployment: &Deployment, review: &Review) {
        let asked = Asked { requirements: Some(self.requirements), ..Asked::default() };
        let answers = answers_to(deployment, review, self.question, &asked).ok();
        let conclusion = answers
            .and_then(|answers| conclude(deployment, review, &answers, self.question, &asked));
        let Some((conclusion, system)) = conclusion.zip(Settings::named(&deployment.system)) else {
            return judged.add_unread("there is no rule for this cluster");
        };
        judged.examined.assumed = conclusion
            .assumed()
            .iter()
            .filter(|it| !matches!(it.otherwise, Otherwise::Down(_)))
            .map(|it| it.assumed.clone())
            .collect();
        let open = match conclusion.outcome() {
            Outcome::Passed(_) => Vec::new(),
            Outcome::Inconclusive(open) => open.clone(),
            Outcome::Failed(_) => {
                let requirements = &required_of_others(self.requirements, review);
                Lint { requirements, ..self }.doubts(judged, deployment, system)
            }
        };
        let mut settings = BTreeSet::new();
        for unknown in open {
            // The reader's own unknown comes first, and its remedy fits a repository.
            if matches!(unknown.otherwise, Otherwise::Setting(option) if !settings.insert(option)) {
                continue;
            }
            let key = key::of_unknown(&unknown, deployment);
            let (origin, digest) = unknown.cause.unzip();
            let text = format!("it is unknown whether {}", unknown.assumed);
            let finding = judged.add(
                (Level::Unknown, "unknown"),
                &origin.unwrap_or_default(),
                text,
                unknown.remedy,
            );
            finding.digest = digest;
            finding.key = key;
        }
    }
}

/// The fix for a dataset that has replicas in a data centre without nodes.
fn misnamed_centre(deployment: &Deployment, dataset: &Dataset) -> Option<String> {
    let known: BTreeSet<&str> =
        deployment.topology.nodes.iter().map(|node| &*node.region).collect();
    let mut centres = dataset.replicas.as_ref()?.centres().iter();
    let (name, _) =
        centres.find(|(name, _)| !known.contains("") && !known.contains(name.as_str()))?;
    Some(format!(
        "correct the name of the data centre {name}; the nodes are in {}",
        some_of(&Vec::from_iter(known))
    ))
}
