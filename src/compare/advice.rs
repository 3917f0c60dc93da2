//! Ranks the rows of a comparison, in the [order that `recommend` has, too](crate::ranking).

use std::cmp::Reverse;
use std::sync::Arc;

use quorate_checker::Anomaly;
use quorate_databases::cluster::Deployment;
use quorate_databases::settings::DatabaseSettings;
use quorate_databases::topology::{Domain, Outage};
use quorate_explain::only_dataset;
use quorate_harness::promise::{Condition, Survived, keeps_acknowledged};
use quorate_harness::protocol::{Configuration, Object, Protocol};
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::wording::{counted, percent_in_table};
use quorate_run::judge::Judgement;
use quorate_workload::configuration_of;
use quorate_workload::guarantee::{
    Answer, Cause, Consistency, Failure, Guaranteed, Missed, Question, Requirement, Requirements,
    Syncing, Wanted, answer_for,
};

use super::{Benchmark, Capacity, Point, Results, Row, Scenario, Standing};
use crate::outages::Column;
use crate::ranking::{self, Changes, Copies, Entry, Safety, Within};

/// With an interval beyond this share of a median, a tie says more about the rounds than about the configurations.
const WIDE: f64 = 0.25;

/// The recommended configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Advice {
    /// Index of the recommended configuration.
    pub choice: usize,
    /// What it guarantees under every condition.
    pub guaranteed: Condition,
    /// How many node failures it tolerates.
    pub failures: u16,
    /// Index of the fastest configuration; equal to `choice` if the guarantee costs nothing.
    pub fastest: usize,
}

/// What the rows of a comparison must achieve.
#[derive(Debug, Clone, Default)]
pub struct Demands {
    /// `None` for the defaults.
    pub theory: Option<Requirements>,
    /// The highest share of stale reads.
    pub staleness: Option<f64>,
    /// The longest time without writes in a failover.
    pub downtime: Option<Nanos>,
    /// The outages that the user has named. Limits hold in each.
    pub named: Requirements,
    /// The requirements that the user has stated. The comparison fails if no row meets these.
    pub stated: Vec<Missed>,
    /// Whether it also fails if no row meets the default ones. Otherwise these only rank the rows.
    pub requires_defaults: bool,
}

impl Demands {
    /// What the user wants, and the usual requirements where nothing is stated.
    pub fn of(wanted: &Wanted, usual: Requirements) -> Result<Self, String> {
        let stated = [
            (Missed::Consistency, wanted.consistency.is_some()),
            (Missed::Failures, wanted.failures.is_some() || wanted.lose_rack),
            (Missed::DataCentre, wanted.lose_data_centre),
            (Missed::Staleness, wanted.max_stale.is_some()),
            (Missed::Downtime, wanted.max_downtime.is_some()),
        ];
        let mut stated: Vec<Missed> = stated
            .into_iter()
            .filter_map(|(missed, is_stated)| is_stated.then_some(missed))
            .collect();
        // As in the gate of `explain`, any requirement includes durability.
        stated
            .extend((!stated.is_empty() && !wanted.may_lose_writes).then_some(Missed::Durability));
        Ok(Self {
            theory: Some(wanted.over(usual)?),
            staleness: wanted.max_stale,
            downtime: wanted.max_downtime,
            named: wanted.alone()?,
            stated,
            requires_defaults: false,
        })
    }

    pub(crate) fn names(&self, outage: &Outage) -> bool {
        outage.is_among(self.named.failures.into(), &self.named.zones)
    }

    /// Whether a row that misses this cannot be recommended.
    pub(crate) fn rule_out(&self, missed: Missed) -> bool {
        self.requires_defaults || missed == Missed::Latency || self.stated.contains(&missed)
    }

    /// Whether the comparison fails if no row meets them.
    pub fn is_gate(&self) -> bool {
        self.requires_defaults || !self.stated.is_empty()
    }
}

/// A row with what decides its rank.
#[derive(Debug, Clone)]
pub struct Placed {
    pub row: usize,
    pub entry: Entry,
    /// Why it misses each requirement, as a clause.
    pub reasons: Vec<(Missed, String)>,
}

pub(super) fn entries(all: &[Placed]) -> Vec<Entry> {
    all.iter().map(|placed| placed.entry.clone()).collect()
}

/// 3 for the strongest guarantee of an object, 2 for no stale reads, 1 for less, 0 for none.
fn strength(object: Object, condition: Condition) -> u8 {
    match condition {
        _ if condition.implies(Condition::strongest(object)) => 3,
        _ if condition.forbids(Anomaly::StaleRead) => 2,
        _ => u8::from(condition > Condition::WrittenValues),
    }
}

/// How many arbitrary nodes may fail without stopping reads or writes.
fn failures(config: &Configuration) -> u16 {
    match &config.system {
        _ if !super::is_counted(config) => (config.n - 1) / 2,
        None => config.n - config.r.max(config.w),
        Some(system) => {
            let survived =
                [&system.reads, &system.writes].map(|rule| rule.resilience().unwrap_or(0));
            survived.into_iter().min().unwrap_or(0) as u16
        }
    }
}

impl Point {
    /// Whether its rounds differ so much that it would tie with a much slower configuration.
    pub fn is_noisy(&self) -> bool {
        let seen = &self.measured.all;
        let mut medians =
            [&seen.reads, &seen.writes].into_iter().filter_map(|times| times.percentiles()[0]);
        medians.any(|median| median.high - median.value > WIDE * median.value)
    }
}

impl Row {
    pub fn has_writes(&self) -> bool {
        let mix = self.workload.clients.registers.mix;
        mix.write + mix.cas > 0
    }

    pub fn is_multiplexed(&self) -> bool {
        self.workload.real().is_some_and(|real| real.spec().clients.is_multiplexed)
    }

    fn changes(&self) -> Changes {
        let Some(real) = self.workload.real() else {
            let choice = self.answer.as_ref().and_then(|it| it.guarantee.config.choice().ok());
            return choice.map_or_default(|choice| Changes::of(&choice));
        };
        let facts = real.system.facts();
        let modes = [(facts.reads, real.modes.read), (facts.writes, real.modes.write)];
        let changed =
            modes.iter().filter(|(all, own)| all.first().is_some_and(|it| it.name != *own));
        Changes { is_unusual: false, count: changed.count() }
    }

    /// How many arbitrary nodes may fail without stopping reads or writes, by the rule of its system if it has one.
    pub fn failures(&self) -> u16 {
        if let Some((reads, writes)) =
            self.answer.as_ref().map(|answer| answer.tolerance.survived())
        {
            return reads.min(writes) as u16;
        }
        let workload = &self.workload;
        let survived = match workload.real() {
            Some(real) => {
                real.terms(workload.config.n).and_then(|terms| terms.choice().ok()?.survived())
            }
            None => workload.like.as_ref().and_then(|like| like.survived),
        };
        survived.map_or_else(
            || failures(&workload.config),
            |Survived { reads, writes }| reads.min(writes),
        )
    }

    /// What R + W > N gives its protocol, or a server of the user.
    fn usual_without_vendor(&self) -> Requirements {
        let config = &self.workload.config;
        let replicas = self
            .answer
            .as_ref()
            .map_or(config.n, |answer| answer.guarantee.config.replicas.total());
        let condition = if self.workload.is_real() {
            Condition::WeaklyRegular
        } else if config.protocol == Protocol::Lww {
            Condition::Regular
        } else {
            Condition::Linearizable
        };
        Requirements::of_quorums(condition, replicas)
    }

    /// Whether a failover is known to lose acknowledged writes.
    pub fn loses_writes(&self) -> bool {
        let workload = &self.workload;
        let keeps = match workload.real() {
            Some(real) => real.terms(workload.config.n).and_then(|terms| {
                keeps_acknowledged(&configuration_of(&terms.choice().ok()?).ok()?)
            }),
            None => keeps_acknowledged(&workload.config),
        };
        workload.config.n > 1 && keeps == Some(false)
    }

    /// What holds for it if its runs are tested for `condition`, and why it misses requirements.
    fn judged(
        &self,
        condition: Condition,
        required: &Requirements,
    ) -> (Safety, Vec<(Missed, String)>) {
        let (mut safety, mut guaranteed) = match self.answer.as_deref() {
            Some(answer) => (Safety::of(answer), answer.guaranteed()),
            None => self.by_counts(condition),
        };
        // A real cluster may guarantee more because nothing replaces its primary, but the failures that it survives rest on that.
        let is_real = self.workload.target.is_database();
        let needs_failovers = is_real && safety.condition < condition;
        if is_real && !needs_failovers {
            safety.condition = condition;
            // The default is that of theory, so theory also says whether it is met.
            if required.usual_reads.is_none() {
                guaranteed.consistency.condition = condition;
            }
        }
        // A log or a queue has other names for its guarantees.
        if self.workload.clients.registers.object != Object::Register
            && self.is_strongest(condition)
        {
            guaranteed.consistency = Consistency::of(Condition::Linearizable);
        }
        let reason = |(requirement, cause): (Requirement, Cause)| {
            let start = match requirement {
                Requirement::Consistency if needs_failovers => "in a deployment with failovers, ",
                Requirement::Consistency if self.is_weakened_by_faults() => {
                    "under the faults of its workload, which were not injected, "
                }
                _ => "",
            };
            (requirement.into(), format!("{start}{cause}"))
        };
        (safety, required.check(&guaranteed).into_iter().map(reason).collect())
    }

    /// Whether its cluster cannot serve clients as it is. The simulator would not notice, since it has a node for each replica.
    pub(super) fn is_stopped(&self) -> bool {
        let missed = self
            .answer
            .iter()
            .flat_map(|answer| Requirements::default().check(&answer.guaranteed()));
        !self.workload.is_real()
            && missed.into_iter().any(|(requirement, _)| requirement == Requirement::Failures)
    }

    /// Whether the faults of its workload file, which the conditions replace, leave less than its runs are tested for.
    pub fn is_weakened_by_faults(&self) -> bool {
        let is_weaker = |answer: &Arc<Answer>| {
            answer.guarantee.promise.condition < self.workload.promise().condition
        };
        !self.workload.is_real() && self.answer.as_ref().is_some_and(is_weaker)
    }

    /// Without the rule of a database, its quorums or else its majorities count.
    fn by_counts(&self, condition: Condition) -> (Safety, Guaranteed) {
        let config = &self.workload.config;
        let is_counted = !self.workload.target.is_database()
            && super::is_counted(config)
            && config.system.is_none();
        let copies = usize::from(if is_counted { config.w } else { config.n / 2 + 1 });
        let is_durable = copies > 1
            && condition > Condition::WrittenValues
            && !self.loses_writes()
            && !self.workload.durability().may_lose_writes();
        let failures = self.failures();
        let survived = usize::from(failures);
        let mut availability = vec![(
            Failure::Nodes(survived + 1),
            Cause::TooFewNodes { reads: survived, writes: survived },
        )];
        availability.extend(
            [Domain::Rack, Domain::Region]
                .map(|domain| (Failure::Zone(domain), Cause::TooFewZones(domain, None))),
        );
        let guaranteed = Guaranteed {
            consistency: Consistency::of(condition),
            durability: Vec::from_iter(
                (!is_durable).then_some((Failure::Assumed, Cause::TooFewCopies)),
            ),
            availability,
            syncing: Syncing::BeforeAck,
        };
        let copies = Copies::of(copies, config.n);
        (
            Safety {
                condition,
                needs_no_clocks: true,
                is_durable,
                copies,
                is_synced: true,
                failures,
            },
            guaranteed,
        )
    }

    /// Adds what `explain` says about its cluster.
    pub fn explained(
        mut self,
        deployment: &Deployment,
        question: &Question,
    ) -> Result<Self, String> {
        let mut dataset = only_dataset(deployment)?;
        if let Some(real) = self.workload.real() {
            // Quorate's clients share one clock, but those of an application do not, unless the user says so.
            dataset
                .settings
                .retain(|(name, _)| name != "timestamps" || real.spec().setting(name).is_some());
        }
        let answer =
            answer_for(deployment, &dataset, &deployment.config(&dataset)?.choice()?, question)?;
        self.assumptions.clone_from(&answer.guarantee.assumptions);
        self.answer = Some(Arc::new(answer));
        Ok(self)
    }

    /// Its real cluster, if its database has a rule for these settings.
    pub fn real_deployment(&self) -> Option<Deployment> {
        let (workload, real) = (&self.workload, self.workload.real()?);
        if workload.config.data_centres.len() > 1 && !workload.target.is_existing() {
            return real.deployment(&workload.node_names);
        }
        quorate_explain::Options::from(&real.terms_as_discovered(workload.config.n)?)
            .deployment()
            .ok()
    }

    /// Adds what `explain` says about the settings of a real cluster, if it has a rule for them.
    #[must_use]
    pub fn explained_by_its_cluster(self) -> Self {
        let question = Question {
            clients_in: self.clients_in.as_ref().map(|zone| zone.name.clone()),
            ..Question::default()
        };
        let deployment = self.real_deployment();
        deployment
            .and_then(|deployment| self.clone().explained(&deployment, &question).ok())
            .unwrap_or(self)
    }

    /// Notes it if the simulator lacks something that its figures depend on.
    pub fn note_omissions(&mut self, scenarios: &[Scenario]) {
        let Some(database) = &self.workload.like else { return };
        let stops_nodes = scenarios
            .iter()
            .any(|scenario| [Scenario::Partitioned, Scenario::NodeDown].contains(scenario));
        let is_stopped =
            self.answer.as_ref().is_some_and(|answer| !answer.tolerance.now().is_whole());
        let stopped = is_stopped.then_some(
            "operations fail on these nodes, but the simulator has a live node for each replica",
        );
        // With 2 nodes for 3 replicas, one failure stops a quorum that the 3 simulated nodes would keep.
        let is_weaker = self.answer.as_ref().zip(database.choice().survived()).is_some_and(
            |(answer, simulated)| {
                let (reads, writes) = answer.tolerance.survived();
                reads == 0 && simulated.reads > 0 || writes == 0 && simulated.writes > 0
            },
        );
        let weaker = (is_weaker && scenarios.contains(&Scenario::NodeDown)).then_some(
            "losing one of these nodes stops operations, but the simulator has a node for each replica",
        );
        self.untimed = stopped.or(weaker).or(database.choice().untimed(stops_nodes));
    }

    /// Whether no guarantee for its objects is stronger.
    pub fn is_strongest(&self, guaranteed: Condition) -> bool {
        strength(self.workload.clients.registers.object, guaranteed) == 3
    }

    /// Whether a guarantee rules out that reads miss acknowledged writes.
    pub fn is_strong(&self, guaranteed: Condition) -> bool {
        strength(self.workload.clients.registers.object, guaranteed) >= 2
    }
}

impl Benchmark {
    /// Keeps the real rows that come nearest to the requirements in theory, and of levels that mean the same, only the first.
    pub fn keep_candidates(&mut self) {
        let required = self.requirements();
        let missed = |row: &Row| row.judged(row.guarantee(Scenario::Healthy), &required).1.len();
        let (fewest, mut models) = (self.rows.iter().map(missed).min(), Vec::new());
        let rival = self
            .rows
            .iter()
            .filter(|row| Some(missed(row)) > fewest)
            .min_by_key(|row| missed(row))
            .cloned();
        self.rows.retain(|row| Some(missed(row)) == fewest);
        let mut distinct = self.rows.clone();
        distinct.retain(|row| {
            let has_levels = row.workload.real().is_some_and(|real| real.system.has_levels);
            let choice =
                row.answer.as_ref().and_then(|answer| answer.guarantee.config.choice().ok());
            let Some(choice) = choice.filter(|_| has_levels) else { return true };
            let model = configuration_of(&choice).ok();
            let is_new = (choice.system.behaviour.is_advised)(&choice) && !models.contains(&model);
            models.extend(is_new.then_some(model));
            is_new
        });
        if !distinct.is_empty() {
            self.rows = distinct;
        }
        // Beside a single candidate, another row shows what the requirements cost.
        if self.rows.len() == 1 {
            self.rows.extend(rival);
        }
    }
}

/// Whether a point shows that at most this share of its reads is stale while there are no faults. If not, a clause says why.
fn staleness(row: &Row, point: &Point, most: f64) -> (Within, String) {
    if row.untimed.is_some() {
        return (Within::No, "its stale reads are not modelled".to_owned());
    }
    let is_known = point.scenario == Scenario::Healthy && row.has_writes();
    let Some(share) = point.measured.all.stale_reads().filter(|_| is_known) else {
        let why =
            "its stale reads are only known from a load with writes under the condition healthy";
        return (Within::No, why.to_owned());
    };
    let why = if share.low > most {
        format!("{} of its reads were stale", percent_in_table(share.value))
    } else {
        format!("up to {} of its reads may be stale", percent_in_table(share.high))
    };
    (Within::of(share, most), why)
}

impl Benchmark {
    /// What is required unless the user says otherwise. If the rows differ in that, it is the weakest consistency of any.
    pub fn usual_requirements(&self) -> Requirements {
        let (mut seen, mut all) = (Vec::new(), Vec::new());
        for row in &self.rows {
            let choice =
                row.answer.as_ref().and_then(|answer| answer.guarantee.config.choice().ok());
            let safe = choice.as_ref().and_then(DatabaseSettings::usual_safe_setting);
            if safe.is_none() || !seen.contains(&safe) {
                all.push(
                    choice
                        .as_ref()
                        .and_then(Requirements::usual)
                        .unwrap_or_else(|| row.usual_without_vendor()),
                );
                seen.push(safe);
            }
        }
        let failures = all.iter().map(|usual| usual.failures).max().unwrap_or(0);
        let spares_only_disk = all.iter().all(|usual| usual.spares_only_disk);
        let weakest = all.into_iter().min_by_key(|usual| usual.condition).unwrap_or_default();
        Requirements { failures, spares_only_disk, ..weakest }
    }

    pub fn requirements(&self) -> Requirements {
        self.demands.theory.clone().unwrap_or_else(|| self.usual_requirements())
    }
}

impl Results {
    /// The rows, the best first. It lacks those that cannot be recommended, and those of earlier builds.
    pub(crate) fn ranking(&self, plan: &Benchmark) -> Vec<Placed> {
        let (required, newest) = (plan.requirements(), plan.rows.last().map(|row| &row.build));
        let rows = (0..plan.rows.len()).filter(|row| Some(&plan.rows[*row].build) == newest);
        let all: Vec<Placed> = rows.filter_map(|row| self.placed(plan, row, &required)).collect();
        ranking::order(&entries(&all)).into_iter().map(|place| all[place].clone()).collect()
    }

    /// The rows whose further rounds may settle which one is best.
    pub(super) fn undecided(&self, plan: &Benchmark) -> Vec<usize> {
        let all = self.ranking(plan);
        ranking::undecided(&entries(&all)).into_iter().map(|place| all[place].row).collect()
    }

    /// The first of the ranking; `None` if fewer than two rows are eligible.
    pub fn advice(&self, plan: &Benchmark) -> Option<Advice> {
        let all = Some(self.ranking(plan)).filter(|all| all.len() > 1)?;
        let fastest = all.iter().min_by(|one, other| one.entry.by_speed(&other.entry))?.row;
        let Safety { condition, failures, .. } = all[0].entry.safety;
        Some(Advice { choice: all[0].row, guaranteed: condition, failures, fastest })
    }

    /// Whether a row violated its guarantee.
    fn is_broken(&self, row: usize) -> bool {
        let is_broken =
            |point: &Point| point.row == row && point.measured.judgement == Some(Judgement::Broken);
        self.points.iter().any(is_broken) || self.violation.as_ref().is_some_and(|it| it.0 == row)
    }

    /// `None` if the row violated its guarantee, or if no operation succeeded under a condition that should have let it.
    fn placed(&self, plan: &Benchmark, place: usize, required: &Requirements) -> Option<Placed> {
        let row = plan.rows.get(place).filter(|_| !self.is_broken(place))?;
        let object = row.workload.clients.registers.object;
        let guaranteed = plan.scenarios.iter().map(|scenario| row.guarantee(*scenario));
        let (mut safety, mut reasons) =
            row.judged(guaranteed.min_by_key(|it| strength(object, *it))?, required);
        let lost =
            self.lost_writes.get(&place).and_then(|it| it.without_disk.max(it.after_restart));
        if let Some(count @ 1..) = lost {
            safety.is_durable = false;
            let why =
                format!("it lost {} when a node failed", counted(count, "acknowledged write"));
            reasons.extend(required.durability.then_some((Missed::Durability, why)));
        }
        let mut capacity = f64::MAX;
        for scenario in &plan.scenarios {
            let points = self.of(place, *scenario);
            if points.first()?.standing(plan) == Standing::Unavailable {
                safety.failures = 0;
                reasons.extend((required.failures > 0).then(|| {
                    (
                        Missed::Failures,
                        format!("it could not serve under the condition {}", scenario.name()),
                    )
                }));
            } else {
                points.first()?.wait()?;
            }
            // Where operations fail at any rate, no rate is borne.
            if *scenario != Scenario::Partitioned {
                capacity = capacity.min(Capacity::of(&points, plan.objective).rate.unwrap_or(0.0));
            }
        }
        // As in `recommend`, the first condition decides on speed and staleness. The others test the guarantee.
        let first = *self.of(place, *plan.scenarios.first()?).first()?;
        let column = self.outages.get(&place).filter(|_| row.untimed.is_none());
        let mut measured = self.judge_failovers(plan, place, required.durability);
        measured.extend(
            column
                .iter()
                .flat_map(|it| &it.judged)
                .map(|it| (it.missed, it.within, it.why.clone())),
        );
        // A table of outages has the user's leader and clients, but only one rate.
        let is_too_slow = match column {
            Some(_) if !plan.rates.are_several() => first.measured.bottleneck().is_some(),
            _ => capacity == 0.0,
        };
        if plan.objective.is_some() && row.untimed.is_some() {
            reasons.push((Missed::Latency, "its latency is not modelled".to_owned()));
        } else if plan.objective.is_some() && is_too_slow {
            reasons.push((Missed::Latency, "it is not within the limit on latency".to_owned()));
        }
        let limit = plan
            .demands
            .staleness
            .filter(|_| column.is_none() && !safety.condition.forbids(Anomaly::StaleRead));
        measured.extend(
            limit
                .map(|most| staleness(row, first, most))
                .map(|(within, why)| (Missed::Staleness, within, why)),
        );
        measured.sort_by_key(|(_, within, _)| Reverse(*within));
        let mut unknown = Vec::new();
        for (missed, within, why) in
            measured.into_iter().filter(|(_, within, _)| *within != Within::Yes)
        {
            unknown.extend(
                (within == Within::Unknown && reasons.iter().all(|(it, _)| *it != missed))
                    .then_some(missed),
            );
            safety.is_durable &= (missed, within) != (Missed::Durability, Within::No);
            reasons.push((missed, why));
        }
        reasons.sort_by_key(|(missed, _)| *missed);
        reasons.dedup_by_key(|(missed, _)| *missed);
        let missed: Vec<Missed> = reasons.iter().map(|(missed, _)| *missed).collect();
        let of_point = || {
            first.measured.typical_wait(
                None,
                row.share_of_reads(),
                first.timeout,
                plan.is_simulated(),
            )
        };
        let of_column = column.and_then(Column::wait);
        let wait = of_column.filter(|_| first.measured.bottleneck().is_none()).or_else(of_point);
        let entry = Entry {
            is_ruled_out: row.is_stopped()
                || missed
                    .iter()
                    .filter(|it| !unknown.contains(it))
                    .any(|missed| plan.demands.rule_out(*missed)),
            missed,
            unknown,
            stale: first.measured.all.stale_reads().filter(|share| share.value > 0.0),
            downtime: self.downtime(place),
            safety,
            changes: row.changes(),
            capacity: if plan.rates.are_several() { capacity } else { 0.0 },
            wait: wait.filter(|_| row.untimed.is_none()),
        };
        Some(Placed { row: place, entry, reasons })
    }

    /// The other configurations whose medians do not differ measurably from those of a point: the intervals overlap, for
    /// reads and for writes, in each zone.
    pub fn alike(&self, point: &Point) -> Vec<&Point> {
        let medians = |point: &Point| -> Vec<_> {
            let all =
                std::iter::once(&point.measured.all).filter(|_| point.measured.zones.is_empty());
            let times =
                all.chain(&point.measured.zones).flat_map(|seen| [&seen.reads, &seen.writes]);
            times.map(|times| times.percentiles()[0]).collect()
        };
        let own = medians(point);
        let is_alike = |other: &&Point| {
            let others = medians(other);
            let agree = |pair: (&Option<Estimate>, &Option<Estimate>)| match pair {
                (Some(one), Some(other)) => one.overlaps(other),
                (one, other) => one == other,
            };
            other.row != point.row
                && own.len() == others.len()
                && own.iter().zip(&others).all(agree)
        };
        let has_intervals = point.measured.runs() > 1 && own.iter().any(Option::is_some);
        self.first(point.scenario).into_iter().filter(is_alike).filter(|_| has_intervals).collect()
    }
}
