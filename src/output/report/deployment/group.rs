//! What holds for a group of datasets.

use quorate_knowledge::databases::settings::{Assumption, System, is_assumption};
use quorate_knowledge::explain::{Group, Guarantee, Requirement, Within, operations};
use quorate_knowledge::topology::{Clients, Domain, Service, Tolerance, some_of};

use super::{Block, Explained};
use crate::report::quorum::availability;
use crate::report::text::guarantee;
use crate::report::{Rank, counted};

/// More zones than this are only listed with all details.
const ZONES_LISTED: usize = 5;

pub(super) fn assumes(assumptions: &[Assumption]) -> Block {
    let all: Vec<String> = assumptions.iter().map(ToString::to_string).collect();
    Block::Caveats("assumes", all)
}

/// A group in one entry.
pub(super) fn in_short(group: &Group) -> Block {
    let (reads, writes) = group.answer.tolerance.survived();
    let survives = || format!("survives any {}", counted(reads.min(writes) as u64, "failed node"));
    let worst = group.weaknesses.first().map_or_else(survives, |weakness| weakness.text.clone());
    let names =
        if group.datasets.is_empty() { "default".to_owned() } else { some_of(&group.datasets) };
    Block::entry("dataset", [format!("{names}: {}: {worst}", group.answer.guarantee.title)])
}

/// Regions that only find their own writes share a line.
fn within(all: &[Within]) -> Vec<String> {
    let is_local =
        |one: &Within| one.writers == [one.region.clone()] && one.condition == all[0].condition;
    match all {
        [first, _, ..] if all.iter().all(is_local) => {
            let regions: Vec<&str> = all.iter().map(|one| one.region.as_str()).collect();
            vec![format!(
                "each of {}: {}, for writes made there",
                regions.join(", "),
                first.condition.name()
            )]
        }
        _ => all
            .iter()
            .map(|one| {
                format!(
                    "{}: {}, for writes made in {}",
                    one.region,
                    one.condition.name(),
                    one.writers.join(", ")
                )
            })
            .collect(),
    }
}

impl Explained<'_> {
    fn misses_other_than_consistency(&self) -> bool {
        let mut missed = self.answers.unmet.iter().flatten().flatten().peekable();
        missed.peek().is_some() && missed.all(|unmet| unmet.requirement != Requirement::Consistency)
    }

    pub(super) fn group(&self, group: &Group) -> Vec<Block> {
        let (Guarantee { title, promise, assumptions, remarks, .. }, tolerance) =
            (&group.answer.guarantee, &group.answer.tolerance);
        let topology = &self.deployment.topology;
        let system = System::named(&self.deployment.system);
        let (nodes, replicas) =
            (topology.nodes.len(), group.answer.guarantee.config.replicas.total());
        let on = if nodes == usize::from(replicas) {
            String::new()
        } else {
            format!(", on {}", counted(nodes as u64, "node"))
        };
        let datasets = if group.datasets.is_empty() {
            String::new()
        } else {
            format!("{}: ", self.names(&group.datasets))
        };
        // The answer for several regions only fits a screen without the reasoning.
        let is_long = self.is_detailed || topology.zones(Domain::Region).names.is_empty();
        let guaranteed = guarantee(promise);
        let reason =
            Some(promise.reason.clone()).filter(|_| is_long && tolerance.clients.len() == 1);
        let keeps = group.answer.guarantee.keeps_acknowledged.filter(|keeps| {
            *keeps && promise.condition > quorate_harness::promise::Condition::WrittenValues
        });
        let remedies = &group.remedies;
        let mut remedies: Vec<String> = remedies
            .changes
            .iter()
            .map(|remedy| format!("{remedy}."))
            // If another requirement is missed, it would read as if that had no remedy.
            .chain(remedies.limit.clone().filter(|_| !self.misses_other_than_consistency()))
            .collect();
        if remedies.is_empty() && !promise.remedy.is_empty() {
            remedies.push(promise.remedy.clone());
        }
        let caveats = remarks
            .iter()
            .filter(|remark| !is_assumption(remark))
            .map(|remark| (*remark).to_owned());
        let own = system.map(|system| system.behaviour.source.to_owned());
        let sources =
            own.into_iter().chain([format!("for its kind of protocol: {}", promise.source)]);
        let levels = group
            .answer
            .guarantee
            .config
            .choice()
            .map(|it| it.levels_in_words())
            .unwrap_or_default();
        let mut blocks = vec![
            Block::Heading(format!("{datasets}{title}{on}{levels}")),
            Block::entry("warning", group.weaknesses.iter().map(|weakness| weakness.text.clone())),
            Block::entry("guaranteed", [guaranteed.clone()].into_iter().chain(reason))
                .or_shorter(Rank::Background, Block::entry("guaranteed", [guaranteed])),
            Block::entry("within", within(&group.answer.guarantee.within)),
            Block::entry("failover", keeps.map(|_| "acknowledged writes survive".to_owned())),
            assumes(assumptions),
            Block::List(
                "upkeep",
                if self.is_detailed { group.answer.guarantee.upkeep.clone() } else { Vec::new() },
            ),
            Block::List("remedy", remedies.clone())
                .or_shorter(Rank::Helpful, Block::entry("remedy", remedies.into_iter().take(1))),
            Block::entry("caveats", caveats).optional(Rank::Important),
            Block::entry("source", sources.filter(|_| self.is_detailed)),
            Block::Table(self.survival(tolerance)),
        ];
        blocks.extend(self.zones(tolerance));
        blocks
    }

    /// How many nodes, racks and regions may fail, with a smallest set that is too much.
    fn survival(&self, tolerance: &Tolerance) -> Vec<Vec<String>> {
        let mut rows = vec![
            ["", "reads", "writes", "fewest failures that stop them"].map(str::to_owned).to_vec(),
        ];
        for clients in &tolerance.clients {
            let Clients { region, reads, writes, .. } = clients;
            let name = |name: &str| {
                if region.is_empty() { name.to_owned() } else { format!("{region}: {name}") }
            };
            // The table of regions says more about the clients of each.
            for domain in Domain::ALL
                .into_iter()
                .filter(|domain| region.is_empty() || *domain != Domain::Region)
            {
                let (Some(of_reads), Some(of_writes)) =
                    (reads.smallest(domain), writes.smallest(domain))
                else {
                    continue;
                };
                let count = |set: &[String]| {
                    set.len().checked_sub(1).map_or("fail".to_owned(), |count| count.to_string())
                };
                let sets = [("reads", of_reads), ("writes", of_writes)]
                    .into_iter()
                    .filter(|(_, set)| !set.is_empty());
                let sets: Vec<String> =
                    sets.map(|(what, set)| format!("{what}: {}", self.names(set))).collect();
                let sets = if of_reads == of_writes && !sets.is_empty() {
                    self.names(of_reads)
                } else {
                    sets.join("; ")
                };
                let label = if domain == Domain::Node {
                    "failures".to_owned()
                } else {
                    format!("lost {}s", domain.name())
                };
                rows.push(vec![
                    name(&format!("{label} survived")),
                    count(of_reads),
                    count(of_writes),
                    sets,
                ]);
            }
            if let Some((reads, writes)) = clients.availability {
                let percent = |share: f64| availability((1.0 - share).max(0.0));
                rows.push(vec![
                    name("availability"),
                    percent(reads),
                    percent(writes),
                    String::new(),
                ]);
            }
        }
        rows
    }

    /// What loses data, and what the loss of each zone, or a partition around it, leaves.
    fn zones(&self, tolerance: &Tolerance) -> Vec<Block> {
        let smallest = |domain: Domain| {
            let set = tolerance
                .clients
                .iter()
                .filter_map(|clients| clients.data.smallest(domain))
                .min_by_key(|set| set.len())?;
            Some(format!(
                "{} (such as {})",
                counted(set.len() as u64, domain.name()),
                self.names(set)
            ))
        };
        let sets: Vec<String> = Domain::ALL.into_iter().filter_map(smallest).collect();
        let loss = (!sets.is_empty()).then(|| {
            format!("Losing the disks of {} can lose an acknowledged write.", sets.join(" or of "))
        });
        let now = tolerance.now();
        let serves = |service: Service| {
            operations(service.reads, service.writes).unwrap_or("nothing").to_owned()
        };
        let table = |domain: Domain| {
            let zones = tolerance.zones.iter().filter(|zone| zone.domain == domain);
            let mut services = zones.clone().flat_map(|zone| [zone.without, zone.alone]);
            if !self.is_detailed
                && zones.clone().count() > 2
                && services.all(|it| it.reads && it.writes)
            {
                let text =
                    format!("Each {} serves reads and writes without the others.", domain.name());
                return Some(Block::entry("partitions", [text]));
            }
            let rows =
                zones.map(|zone| vec![zone.name.clone(), serves(zone.without), serves(zone.alone)]);
            let header =
                [domain.name(), "if it fails, the rest serves", "if it is cut off, it serves"]
                    .map(str::to_owned)
                    .to_vec();
            let rows: Vec<Vec<String>> = [header].into_iter().chain(rows).collect();
            (rows.len() > 2 && (self.is_detailed || rows.len() <= ZONES_LISTED + 1)).then(|| {
                Block::Table(rows).optional(if domain == Domain::Region {
                    Rank::Important
                } else {
                    Rank::Helpful
                })
            })
        };
        let tables = [Domain::Region, Domain::Rack]
            .into_iter()
            .filter(|_| now.reads || now.writes)
            .filter_map(table);
        tables
            .take(if self.is_detailed { 2 } else { 1 })
            .chain([Block::entry("data loss", loss)])
            .collect()
    }
}
