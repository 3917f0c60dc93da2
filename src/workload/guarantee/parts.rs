//! The three parts of a guarantee, in the form that requirements are held against.

use quorate_databases::topology::Domain;
use quorate_harness::promise::Condition;

use super::{Answer, Breach, Cause, Severity, Syncing, Weakness};

#[derive(Debug, Clone)]
pub struct Guaranteed {
    pub consistency: Consistency,
    /// The ways to lose an acknowledged write, the worst first.
    pub durability: Vec<(Failure, Cause)>,
    /// The ways to stop reads or writes, the worst first.
    pub availability: Vec<(Failure, Cause)>,
    pub syncing: Syncing,
}

#[derive(Debug, Clone)]
pub struct Consistency {
    pub condition: Condition,
    /// Whether clocks order the writes.
    pub needs_clocks: bool,
    /// Whether a replica that lags may answer a read.
    pub may_lag: bool,
    /// How a runbook has ended what the settings guarantee.
    pub breach: Option<Breach>,
}

/// What must fail for a cause to strike.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    /// Nothing but the faults of the question. For durability, these always include a failover and the loss of one disk.
    Assumed,
    Nodes(usize),
    Zone(Domain),
}

impl Consistency {
    pub fn of(condition: Condition) -> Self {
        Self { condition, needs_clocks: false, may_lag: false, breach: None }
    }
}

impl Answer {
    pub fn guaranteed(&self) -> Guaranteed {
        let guarantee = &self.guarantee;
        let mut durability = Vec::new();
        let mut availability = Vec::new();
        availability.extend(
            guarantee.outage.clone().map(|outage| (Failure::Assumed, Cause::Outage(outage))),
        );
        let mut of_electors = Vec::new();
        for domain in [Domain::Rack, Domain::Region] {
            let zones = self.tolerance.zones.iter().filter(|zone| zone.domain == domain);
            match (&zones.take(3).collect::<Vec<_>>()[..], guarantee.unplaced_electors) {
                (few @ ([] | [_]), _) => {
                    let cause =
                        Cause::TooFewZones(domain, few.first().map(|zone| zone.name.clone()));
                    availability.push((Failure::Zone(domain), cause));
                }
                // One of two zones has at least half of them.
                ([_, _], Some(electors)) => {
                    of_electors.push((Failure::Zone(domain), Cause::TwoZones { electors, domain }));
                }
                _ => {}
            }
        }
        let is_of_zones = |(failure, _): &&(Failure, Cause)| matches!(failure, Failure::Zone(_));
        let in_one_zone: Vec<_> = availability.iter().filter(is_of_zones).cloned().collect();
        for weakness in Weakness::all_of(self) {
            let (part, failure) = match weakness.severity {
                Severity::Stopped => (&mut availability, Failure::Assumed),
                Severity::NodeStops => (&mut availability, Failure::Nodes(1)),
                Severity::RackStops => (&mut availability, Failure::Zone(Domain::Rack)),
                Severity::RegionStops => (&mut availability, Failure::Zone(Domain::Region)),
                Severity::FailoverLoses | Severity::NodeLoses => {
                    (&mut durability, Failure::Assumed)
                }
                Severity::RackLoses => (&mut durability, Failure::Zone(Domain::Rack)),
                Severity::RegionLoses => (&mut durability, Failure::Zone(Domain::Region)),
                _ => continue,
            };
            part.push((failure, Cause::Weakness(weakness)));
        }
        availability.extend(of_electors);
        let (reads, writes) = self.tolerance.survived();
        availability
            .push((Failure::Nodes(reads.min(writes) + 1), Cause::TooFewNodes { reads, writes }));
        durability.extend(guarantee.loss.clone().map(|cause| (Failure::Assumed, cause)));
        durability.extend(self.loss_with_nodes(reads.min(writes)));
        durability.extend(in_one_zone);
        let consistency = Consistency {
            condition: guarantee.promise.condition,
            needs_clocks: guarantee.needs_clocks(),
            may_lag: guarantee.may_lag,
            breach: guarantee.breach.clone().filter(Breach::is_of_runbook),
        };
        Guaranteed { consistency, durability, availability, syncing: guarantee.syncing }
    }

    /// Unless a quorum of its replicas decides, a cluster may go on without all nodes that have some write.
    fn loss_with_nodes(&self, survived: usize) -> Option<(Failure, Cause)> {
        if self.tolerance.has_lost_data && self.tolerance.now().writes {
            return Some((Failure::Assumed, Cause::OnNodesThatAreDown));
        }
        let holders =
            self.tolerance.clients.iter().filter_map(|clients| clients.data.smallest(Domain::Node));
        let fewest =
            holders.min_by_key(|nodes| nodes.len()).filter(|nodes| nodes.len() <= survived)?;
        Some((Failure::Nodes(fewest.len()), Cause::OnlyOn(fewest.to_vec())))
    }
}
