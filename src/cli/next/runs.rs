//! The next command after a run or a campaign has failed, or was inconclusive.

use quorate_checker::{Anomaly, Budget, Consistency};
use quorate_commands::request::resolve::Resolved;
use quorate_databases::settings::DatabaseSettings;
use quorate_explain::nearest_first;
use quorate_harness::promise::{Condition, Hazards, keeps_acknowledged, promise};
use quorate_harness::protocol::Object;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_workload::guarantee::CONDITIONS;
use quorate_workload::{
    Expectation, Target, Workload, configuration_of, promise_of_settings, remedies_of,
};

use super::{Next, Retyped};
use crate::cli::Command;

/// Each try parses a command line, and resolves its workload.
const TRIES_MAX: usize = 6;

/// A workload, with the command line that has tested it.
#[derive(Clone)]
pub(in crate::cli) struct Tested<'a> {
    pub(in crate::cli) test: &'a Resolved,
    /// That of the test, or the one that its campaign has varied.
    pub(in crate::cli) workload: &'a Workload,
    pub(in crate::cli) line: Retyped,
}

pub(in crate::cli) fn for_budget(line: &Retyped, budget: Budget) -> Option<Next> {
    let steps = budget.steps.saturating_mul(10).max(Budget::GENEROUS.steps);
    let mebibytes = (budget.bytes >> 19).max(Budget::GENEROUS.bytes >> 20);
    Next::checked(
        "A larger budget may decide it",
        &line.with("budget", format!("{steps},{mebibytes}MiB")),
    )
}

/// What a workload expects, if its settings do not guarantee that.
fn lacking(workload: &Workload) -> Option<&'static str> {
    let condition = workload.promise().condition;
    let is_weak = match workload.clients.registers.object {
        Object::Register => condition != Condition::Linearizable,
        _ => !workload.promise().remedy.is_empty(),
    };
    match workload.expect {
        Expectation::Linearizable if is_weak => Some("linearizability"),
        Expectation::Durable if workload.durability().may_lose_writes() => {
            Some("that no write is lost")
        }
        Expectation::Promise if condition <= Condition::WrittenValues => {
            Some("something that a run can test")
        }
        _ => None,
    }
}

/// Not for a cluster that already runs, since resolving one contacts it.
fn resolved(line: &Retyped) -> Option<Resolved> {
    match line.parsed().filter(|_| line.is_repeatable())? {
        Command::Run(args) => args.plain().ok()?.resolve().ok(),
        Command::Torture(args) => args.plain().ok()?.only_test(),
        _ => None,
    }
}

/// Whether a test could pass.
fn is_enough(test: &Resolved) -> bool {
    lacking(&test.workload).is_none() && test.missed.is_none()
}

impl Tested<'_> {
    /// What its settings would have to guarantee, and do not.
    fn lacks(&self) -> Option<&'static str> {
        lacking(self.workload).or(self.test.missed.as_ref().map(|_| "all that is required"))
    }

    /// Whether other settings meet the requirements that its own miss.
    fn would_pass(&self, settings: &DatabaseSettings<'_>) -> bool {
        self.test
            .missed
            .as_ref()
            .is_none_or(|(required, _)| required.are_met_by(settings, &self.test.question()))
    }

    /// The modes of a real database that are enough, with as few changes as possible.
    fn stronger_modes(&self, is_enough: &dyn Fn(&Workload) -> bool) -> Option<Retyped> {
        let real = self.workload.real()?;
        let facts = real.system.facts();
        let is_strong = |(read, write): &(&'static str, &'static str)| {
            let mut workload = self.workload.clone();
            let own = match &mut workload.target {
                Target::Installed(real) => real,
                Target::Existing(existing) => &mut existing.real,
                _ => return false,
            };
            (own.modes.read, own.modes.write) = (read, write);
            is_enough(&workload)
        };
        let all = facts
            .reads
            .iter()
            .flat_map(|read| facts.writes.iter().map(|write| (read.name, write.name)));
        // A level that needs every replica stops at the first fault.
        let cost = |(read, write): &(&str, &str)| {
            (
                [read, write].contains(&&"ALL"),
                u8::from(*read != real.modes.read) + u8::from(*write != real.modes.write),
            )
        };
        let (read, write) = all.filter(is_strong).min_by_key(cost)?;
        let changes = [("read", read, real.modes.read), ("write", write, real.modes.write)];
        Some(
            changes
                .into_iter()
                .filter(|(_, new, old)| new != old)
                .fold(self.line.clone(), |line, (option, new, _)| line.with(option, new)),
        )
    }

    /// Other settings that may guarantee what is expected, the most promising first.
    fn other_settings(&self, own: &DatabaseSettings<'_>) -> Vec<Retyped> {
        let may_help = |it: &DatabaseSettings<'_>| {
            if self.test.missed.is_some() && self.workload.expect != Expectation::Linearizable {
                return self.would_pass(it);
            }
            let condition = promise_of_settings(it, self.workload.hazards())
                .map_or(Condition::NoGuarantee, |it| it.condition);
            match self.workload.expect {
                Expectation::Promise => condition > Condition::WrittenValues,
                Expectation::Durable
                    if configuration_of(it)
                        .is_ok_and(|it| keeps_acknowledged(&it) == Some(true)) =>
                {
                    condition > Condition::WrittenValues
                }
                _ if self.test.missed.is_some() => {
                    condition.forbids(Anomaly::StaleRead) && self.would_pass(it)
                }
                _ => condition == Condition::Linearizable,
            }
        };
        let all = nearest_first(own).into_iter().skip(1).filter(may_help).take(10 * TRIES_MAX);
        let (robust, fragile): (Vec<_>, Vec<_>) =
            all.partition(|it| it.survived().is_some_and(|it| it.reads.min(it.writes) > 0));
        robust
            .iter()
            .chain(&fragile)
            .take(TRIES_MAX)
            .map(|other| self.line.with_settings(own.system, &other.changes_from(own)))
            .collect()
    }

    /// The settings of the user's own server that guarantee what is expected.
    fn stronger_settings_of_server(&self) -> Option<Retyped> {
        let Target::Installed(real) = &self.workload.target else { return None };
        self.workload.own_server()?;
        let terms = real.terms(self.workload.config.n)?;
        self.other_settings(&terms.choice().ok()?)
            .into_iter()
            .find(|line| resolved(line).is_some_and(|other| is_enough(&other)))
    }

    fn stronger(&self) -> Option<Next> {
        let purpose = match self.test.missed {
            Some(_) => "These settings meet all requirements".to_owned(),
            None => format!("These settings guarantee {}", self.lacks()?),
        };
        if self.workload.is_real() {
            let line = self.stronger_settings_of_server().or_else(|| {
                self.stronger_modes(&|workload| {
                    let terms = workload.real().and_then(|real| real.terms(workload.config.n));
                    lacking(workload).is_none()
                        && terms.is_none_or(|terms| {
                            terms.choice().is_ok_and(|settings| self.would_pass(&settings))
                        })
                })
            })?;
            // No mode makes up for what the servers lack, as PostgreSQL lacks a failover.
            let is_started = matches!(self.workload.target, Target::Installed(_));
            if is_started && resolved(&line)?.missed.is_some() {
                return None;
            }
            return Next::checked(purpose, &line);
        }
        let all = if let Some(database) = resolved(&self.line)?.workload.like {
            self.other_settings(&database.choice())
        } else {
            let majority = self.workload.config.n / 2 + 1;
            let quorums = self.line.with("r", majority).with("w", majority);
            vec![
                quorums.clone(),
                self.line.with("set", "write_back=true"),
                self.line.with("protocol", "abd"),
                quorums.with("protocol", "abd"),
            ]
        };
        let (line, found) = all
            .iter()
            .filter_map(|line| Some((line, resolved(line)?)))
            .find(|(_, test)| is_enough(test))?;
        let found = found.workload;
        let with_skew = promise(&found.config, Hazards { clock_skew: true, ..found.hazards() });
        let clocks =
            if with_skew.condition < found.promise().condition { ", if clocks agree" } else { "" };
        Some(Next::new(purpose + clocks, line))
    }

    /// Settings that guarantee more than these do, though less than is expected. Also returns their guarantee in words.
    fn nearest_to_expected(&self) -> Option<(Retyped, String)> {
        let own = self.workload.promise().condition;
        if self.workload.is_real() {
            let mut stronger =
                CONDITIONS.iter().map(|(condition, _)| *condition).filter(|condition| {
                    *condition > own.max(Condition::WrittenValues) && condition.implies(own)
                });
            return stronger.find_map(|condition| {
                let line =
                    self.stronger_modes(&|workload| workload.promise().condition == condition)?;
                Some((line, condition.name().to_owned()))
            });
        }
        let database = resolved(&self.line)?.workload.like?;
        let choice = database.choice();
        let mut remedies = remedies_of(&choice, self.workload.hazards()).changes;
        remedies.retain(|remedy| remedy.condition > Condition::WrittenValues);
        let remedy = remedies.iter().rfind(|remedy| !remedy.is_fragile).or(remedies.last())?;
        let changed = nearest_first(&choice)
            .into_iter()
            .find(|other| other.arguments() == remedy.arguments)?;
        let mut words = remedy.condition.name().to_owned();
        for (applies, clause) in [
            (remedy.keeps_acknowledged, " without losses in a failover"),
            (remedy.needs_clocks, " if clocks agree"),
            (remedy.is_fragile, ", but one failed node stops reads or writes"),
        ] {
            words += if applies { clause } else { "" };
        }
        Some((self.line.with_settings(choice.system, &changed.changes_from(&choice)), words))
    }

    /// Expects only what is guaranteed, without the faults that leave no guarantee.
    fn weaker(&self, start: &str) -> Option<Next> {
        let (line, condition) = (
            self.line.without(&["consistency"]).with("expect", "promise"),
            self.workload.promise().condition,
        );
        if condition > Condition::WrittenValues {
            return Next::checked(
                format!(
                    "{start}This tests what these settings guarantee, which is {}",
                    condition.name()
                ),
                &line,
            );
        }
        let line = line.with("nemesis", "partition");
        let helps = !self.workload.is_real() && lacking(&resolved(&line)?.workload).is_none();
        helps.then(|| {
            Next::new(
                "Nothing is guaranteed with these faults. This tests the guarantee with partitions",
                line,
            )
        })
    }

    /// After a violation; `None` unless the settings allow it.
    pub(in crate::cli) fn after_violation(&self) -> Option<Next> {
        let start = format!("No options were found that guarantee {}. ", self.lacks()?);
        let next = self.stronger();
        // The servers of the user's own cluster have further settings, so it need not settle for less.
        if next.is_some() || self.workload.target.is_existing() {
            return next;
        }
        let nearest = self.nearest_to_expected().and_then(|(line, guarantee)| {
            let line = line.without(&["consistency"]).with("expect", "promise");
            Next::checked(format!("{start}These guarantee {guarantee}"), &line)
        });
        nearest.or_else(|| self.weaker(&start))
    }

    /// After no violation was seen; `None` if the settings guarantee what is expected.
    pub(in crate::cli) fn without_guarantee(&self) -> Option<Next> {
        self.lacks()?;
        self.after_violation().or_else(|| self.weaker(""))
    }

    /// A test that sees more than one of so many operations, or of this real time.
    pub(in crate::cli) fn lengthened(&self, ops: u64, time: Option<Nanos>) -> Self {
        let mut line = match time {
            Some(time) => self
                .line
                .without(&["ops"])
                .with("duration", format!("{}s", (time / SECOND * 3).max(30))),
            None => self.line.without(&["duration"]).with("ops", ops.saturating_mul(5).max(5000)),
        };
        let mix = self.workload.clients.registers.mix;
        let has_reads = self.workload.clients.registers.object.kind().functions.len() > 1;
        if has_reads && (mix.read == 0 || mix.write + mix.cas == 0) {
            line = line.with("read-fraction", "0.5");
        }
        Self { line, ..*self }
    }

    /// For an undecided test; `None` unless deletes keep the checker from deciding its guarantee, however long it runs.
    pub(in crate::cli) fn without_deletes(&self) -> Option<Next> {
        let models = self.workload.promise().condition.consistencies();
        let needs_distinct_values =
            models.contains(&Consistency::Sequential) || models.contains(&Consistency::Regular);
        if !(needs_distinct_values && self.workload.has_deletes()) {
            return None;
        }
        Next::checked(
            "This tests the guarantee without deletes",
            &self.line.with("delete-fraction", "0"),
        )
    }

    /// For a store that has served its first requests, but not the load. `None` if that cannot be lower.
    pub(in crate::cli) fn with_fewer_clients(&self) -> Option<Next> {
        let clients = self.workload.clients.count;
        let line = self.line.with("clients", (clients / 5).max(1));
        Next::checked(
            format!("Most operations failed even without a fault. This tests the store with fewer than {clients} clients"),
            &line,
        )
        .filter(|_| clients > 1)
    }

    /// For a test that has been lengthened.
    pub(in crate::cli) fn after_too_little(&self) -> Option<Next> {
        self.without_guarantee().or_else(|| Next::checked("A longer run may decide it", &self.line))
    }
}
