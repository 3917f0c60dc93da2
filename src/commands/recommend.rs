//! `quorate recommend`.

use std::time::Duration;

use anyhow::{Error, Result, bail};
use quorate_compare::outages::Column;
use quorate_compare::recommend::{
    Candidate, Contest, Goal, Ranked, Recommendation, Standing, candidates_of,
};
use quorate_compare::verdict::{Compared, Provenance};
use quorate_compare::{Benchmark, Length, Rates, Results, Scenario};
use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::Settings;
use quorate_databases::topology::{Domain, Role};
use quorate_explain::{leader_in, only_dataset, other_style};
use quorate_harness::promise::Condition;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::warnings;
use quorate_output::report::{Background, ComparisonReport, PageHead, RecommendationReport};
use quorate_run::answer::Answer;
use quorate_workload::guarantee::{Question, Requirements, answer_for};

use crate::Reply;
use crate::comparison::candidates::{Simulation, goal};
use crate::comparison::load::{LoadOptions, Traffic};
use crate::comparison::sites::{Placed, needs_table};
use crate::comparison::{Comparison, Reports};
use crate::files::OutputFile;
use crate::interrupt::Interrupt;
use crate::request::wanted::as_options;
use crate::request::{Cluster, Request};
use crate::styles::{OfStyle, both_styles};

/// The number of settings that are simulated with faults, and shown.
const FINALISTS: usize = 8;
/// So many of those stay if all fail, since the answer may name them as the closest.
const NEAREST: usize = 3;
/// The operations of all settings together in the simulation that selects these.
const PRESELECTION_OPS: u64 = 40_000;

/// A search among the settings of a database. Those of the request are kept, and all others may vary.
#[derive(Debug, Clone)]
pub struct Recommend {
    pub request: Request,
    pub traffic: Traffic,
    pub simulation: Simulation,
    pub time_limit: Option<Nanos>,
    pub html: Option<OutputFile>,
}

/// What would help after an answer without a recommendation.
#[derive(Debug, Clone, Copy)]
pub enum Lack<'a> {
    Rounds,
    /// The places of the nodes that elect the leader.
    Electors,
    Settings(&'a Requirements),
}

/// Adds the next command to an answer, before any page shows it.
type Advise<'a> = &'a dyn Fn(&mut Answer, Lack<'_>);

/// What is required, and of which cluster.
type Asked<'a> = (&'a Goal, &'a Placed);

/// A cluster with the settings and the leader of a candidate.
fn with(cluster: &Placed, candidate: &Candidate) -> Placed {
    let mut placed = Placed { config: candidate.config.clone(), ..cluster.clone() };
    if let Some((_, node)) = candidate.leader {
        placed.deployment.topology.lead_by(node);
    }
    placed
}

/// The candidates that the answer may name as the closest: the first few, and the best one for each requirement that the user
/// could give up. Otherwise, fast settings that miss consistency would crowd out the best one that only misses a limit.
fn nearest(ranked: &[Ranked]) -> impl Iterator<Item = &Ranked> {
    let fewest = ranked.iter().map(|one| one.missed.len()).min();
    let is_near = move |(place, one): &(usize, &Ranked)| {
        let is_best_of_kind = ranked[..*place].iter().all(|better| better.missed != one.missed);
        *place < NEAREST || Some(one.missed.len()) == fewest && is_best_of_kind
    };
    ranked.iter().enumerate().filter(is_near).map(|(_, one)| one)
}

/// Candidates that were simulated in full.
struct Finalists {
    candidates: Vec<Candidate>,
    plan: Benchmark,
    results: Results,
    ranked: Vec<Ranked>,
}

impl Recommend {
    /// The comparison of the levels that theory does not rule out; `None` if the database is simulated.
    pub fn on_real_nodes(&self) -> Result<Option<Comparison>> {
        let mut request = self.request.clone();
        let Cluster { system, connect, database, sizes, .. } = &mut request.cluster;
        if system.is_none() && connect.is_none() {
            return Ok(None);
        }
        for level in [&mut database.read, &mut database.write] {
            level.get_or_insert_with(|| "every".to_owned());
        }
        let n = sizes.overrides()?.n.into_iter().collect();
        Ok(Some(Comparison {
            load: LoadOptions::new(self.traffic.clone(), false, &request.wanted),
            request,
            n,
            seed: self.simulation.seed,
            rounds: Some(self.simulation.rounds),
            time: self.time_limit,
            reports: Reports { html: self.html.clone(), ..Reports::default() },
            is_search: true,
            is_quiet: self.simulation.is_quiet,
            ..Comparison::default()
        }))
    }

    /// Whether it is about plain N, R and W, and nothing says for which store.
    pub fn has_open_style(&self) -> bool {
        self.question().is_ok_and(|(deployment, ..)| other_style(&deployment).is_some())
    }

    /// Simulates the settings, for each store that the user may have.
    pub fn run(&self, provenance: &Provenance, advise: Advise<'_>) -> Result<Reply> {
        self.request.cluster.tls.refuse()?;
        self.request.cluster.allow_full.refuse()?;
        let _limit = Interrupt::listen()?.limit(self.time_limit.map(Duration::from_nanos));
        let first = recommend(self, provenance, advise)?;
        if first.is_final || !self.has_open_style() {
            return Ok(first.reply);
        }
        let other =
            Self { request: self.request.for_last_write_wins(), html: None, ..self.clone() };
        Ok(both_styles(first, recommend(&other, provenance, advise)?))
    }

    /// Also returns the name of a simulated workload that it comes from.
    fn question(&self) -> Result<(Deployment, Question, Option<String>)> {
        let mut request = self.request.clone();
        // Each of several places is a candidate.
        if request.cluster.database.leader_in.len() > 1 {
            request.cluster.database.leader_in.clear();
        }
        let subject = request.subject(true)?;
        if subject.is_protocol() {
            bail!(
                "this workload has a protocol without a table of settings; expected a database or plain quorums, or the workload in `quorate compare`"
            );
        }
        let deployment = subject.deployment()?;
        let question = self.request.for_clients(&deployment, subject.question)?;
        if let Some(omission) = question.omissions().first() {
            bail!("{omission}; expected a question without it");
        }
        let is_simulated = subject.workload.is_some_and(|workload| !workload.is_real());
        let file = self.request.file.as_ref().filter(|_| is_simulated);
        Ok((deployment, question, file.map(|file| file.path.display().to_string())))
    }

    /// The places of the leader to choose from, each with a node there; none if it has one, or if that makes no difference.
    fn leader_places(
        &self,
        deployment: &Deployment,
        system: &Settings,
    ) -> Result<Vec<(String, usize)>> {
        let (topology, listed) = (&deployment.topology, &self.request.cluster.database.leader_in);
        if listed.len() > 1 {
            let place = |name: &String| {
                Ok((name.clone(), leader_in(name, system, topology).map_err(Error::msg)?))
            };
            return listed.iter().map(place).collect();
        }
        let are_apart = !topology.zones(Domain::Region).names.is_empty()
            || self.request.cluster.latencies.is_some();
        let is_open = are_apart
            && topology.primary().is_none()
            && system.behaviour.roles.contains(&Role::Primary);
        Ok(Some(topology.leader_places())
            .filter(|all| is_open && all.len() > 1)
            .unwrap_or_default())
    }

    /// The simulation of these candidates under the user's load.
    fn plan(
        &self,
        candidates: &[Candidate],
        (requirements, cluster): Asked<'_>,
    ) -> Result<Benchmark> {
        let has_table = needs_table(&cluster.deployment.topology, &self.request.wanted);
        let placed = |place: usize| has_table.then(|| with(cluster, &candidates[place]));
        let mut plan = self.simulation.plan(&self.request, (candidates, &placed), requirements)?;
        self.traffic.simulate(&mut plan)?;
        Ok(plan)
    }

    fn contest<'c>(
        &'c self,
        candidates: &'c [Candidate],
        plan: &'c Benchmark,
        requirements: &'c Goal,
    ) -> Contest<'c> {
        Contest { candidates, plan, requirements, zone: self.request.wanted.clients_in.as_deref() }
    }

    /// One short round without faults. Returns the candidates that may still be best, and all others.
    fn preselect(
        &self,
        all: &[Candidate],
        asked @ (requirements, _): Asked<'_>,
        simulation: Simulation,
    ) -> Result<[Vec<Candidate>; 2]> {
        let mut short =
            Benchmark { scenarios: vec![Scenario::Healthy], rounds: 1, ..self.plan(all, asked)? };
        // Settings that miss a limit in the healthy cluster miss it anyway.
        short.rows.iter_mut().for_each(|row| row.site = None);
        if let ops @ ..1000 = PRESELECTION_OPS / all.len() as u64 {
            // The usual rate would fall with the number of operations.
            if short.rates == Rates::Usual {
                short.rates = Rates::These(vec![short.usual_rate(&short.rows[0])]);
            }
            short.length = Length::Operations;
            short.rows.iter_mut().for_each(|row| row.workload.clients.ops = ops.max(100));
        }
        let results = simulation.run(&short, "preselecting", &|_| Vec::new())?;
        let places = self.contest(all, &short, requirements).preselect(&results);
        Ok(places.map(|places| places.into_iter().map(|place| all[place].clone()).collect()))
    }

    /// Simulates the most promising candidates, and then the next ones, until the best is known.
    fn finalists(
        &self,
        all: &[Candidate],
        asked @ (requirements, _): Asked<'_>,
        simulation: Simulation,
    ) -> Result<Finalists> {
        let (mut hopeful, mut others) = (all.to_vec(), Vec::new());
        // The fewer remain, the more operations each gets.
        let mut before = usize::MAX;
        while hopeful.len() > FINALISTS && hopeful.len() < before / 2 {
            before = hopeful.len();
            let [kept, dropped] = self.preselect(&hopeful, asked, simulation)?;
            (hopeful, others) = (kept, [dropped, others].concat());
        }
        let mut queue = [hopeful, others].concat();
        let mut waiting = queue.split_off(queue.len().min(FINALISTS));
        // The answer says what the defaults and the safest settings cost.
        let meeting = || all.iter().filter(|one| one.missed.is_empty());
        let safest = meeting().rev().map(|one| (one.safety(), one)).max_by_key(|(it, _)| *it);
        let fixed = all.first().into_iter().filter(|usual| usual.missed.is_empty());
        let fixed: Vec<&Candidate> = fixed.chain(safest.map(|(_, one)| one)).collect();
        let run = |chosen: &[&Candidate]| -> Result<Finalists> {
            // In their own order, so that no noise of a preselection breaks a tie.
            let has = |one: &&Candidate| {
                chosen.iter().chain(&fixed).any(|it| it.arguments == one.arguments)
            };
            let candidates: Vec<Candidate> = all.iter().filter(has).cloned().collect();
            let plan = self.plan(&candidates, asked)?;
            let contest = self.contest(&candidates, &plan, requirements);
            let results =
                simulation.run(&plan, "simulating", &|results| contest.undecided(results))?;
            let ranked = contest.rank(&results);
            Ok(Finalists { candidates, plan, results, ranked })
        };
        let mut latest = run(&queue.iter().collect::<Vec<_>>())?;
        waiting.retain(|one| one.missed.is_empty());
        for next in waiting.chunks(FINALISTS) {
            // Later candidates are slower, so the search ends with the first of the queue that is not shown to fail.
            let standings = self
                .contest(&latest.candidates, &latest.plan, requirements)
                .standings(&latest.results);
            let may_pass = |(one, standing): (&Candidate, &Standing)| {
                standing.entry.missed == standing.entry.unknown
                    && queue.iter().any(|it| it.arguments == one.arguments)
            };
            if latest.results.is_interrupted
                || latest.candidates.iter().zip(&standings).any(may_pass)
            {
                break;
            }
            let nearest = nearest(&latest.ranked).map(|one| &latest.candidates[one.candidate]);
            latest = run(&nearest.chain(next).collect::<Vec<_>>())?;
            queue = next.to_vec();
        }
        Ok(latest)
    }
}

/// A zone can only be lost if there is another one.
fn ensure_zones(deployment: &Deployment, lost: &[Domain]) -> Result<()> {
    match lost.iter().find(|domain| deployment.topology.zones(**domain).names.len() < 2) {
        Some(Domain::Rack) => bail!("--lose-rack needs several; expected --racks 3 or similar"),
        Some(_) => bail!("--lose-data-centre needs several; expected --rf dc1=3,dc2=3 or similar"),
        None => Ok(()),
    }
}

/// A note on the settings that the user has given, if any.
fn fixed_settings(dataset: &Dataset) -> Option<String> {
    let fixed = dataset.settings.iter().map(|(name, value)| format!("{name}={value}"));
    let all = fixed.reduce(|all, next| format!("{all}, {next}"))?;
    Some(format!("The settings that you gave were kept: {all}. Leave one out to let it vary."))
}

fn recommend(args: &Recommend, provenance: &Provenance, advise: Advise<'_>) -> Result<OfStyle> {
    let (deployment, question, workload) = args.question()?;
    let dataset = &only_dataset(&deployment).map_err(Error::msg)?;
    let (wanted, config) = (&args.request.wanted, deployment.config(dataset).map_err(Error::msg)?);
    let given = config.choice().map_err(Error::msg)?;
    let usual = Requirements::usual(&given)
        .unwrap_or_else(|| Requirements::of_quorums(Condition::Linearizable, given.n()));
    let theory = wanted.over(usual).map_err(Error::msg)?;
    let requirements = goal(wanted, theory.clone(), args.traffic.reads().unwrap_or(0.5))?;
    ensure_zones(&deployment, &theory.zones)?;
    let (places, mut all) = (args.leader_places(&deployment, given.system)?, Vec::new());
    if places.is_empty() {
        all = candidates_of(&deployment, dataset, &theory, &question).map_err(Error::msg)?;
    }
    for place in places {
        let mut led = deployment.clone();
        led.topology.lead_by(place.1);
        let candidates = candidates_of(&led, dataset, &theory, &question).map_err(Error::msg)?;
        all.extend(candidates.into_iter().map(|candidate| candidate.led_by(place.clone())));
    }
    let cluster = &Placed::of(deployment.clone(), question.clone())?;
    let (count, usual) = (all.len(), all.first().cloned());
    // Settings that miss more are no alternatives.
    let fewest = all.iter().map(|one| one.missed.len()).min().unwrap_or(0);
    all.retain(|one| one.missed.len() <= fewest.max(1));
    let Finalists { candidates, plan, results, ranked } =
        args.finalists(&all, (&requirements, cluster), args.simulation)?;
    let recommendation = RecommendationReport(Recommendation {
        system: &deployment.system,
        requirements: &requirements,
        candidates: &candidates,
        others: count - candidates.len(),
        ranked: &ranked,
        plan: &plan,
        results: &results,
    });
    let best = ranked.first().map(|best| &candidates[best.candidate].config);
    let answer = (ranked.first().map(|best| with(cluster, &candidates[best.candidate])))
        .map(|best| answer_for(&best.deployment, dataset, &best.config.choice()?, &question))
        .transpose()
        .map_err(Error::msg)?;
    let is_unmet = ranked.first().is_some_and(|best| !best.missed.is_empty());
    let mut notes = deployment.notes.clone();
    if let Some(choice) = best.and_then(|config| config.choice().ok()) {
        notes.extend(choice.unusual_defaults(&dataset.settings).map(str::to_owned));
    }
    // The table only has the number of failed nodes, which does not say why a rack or a runbook stops operations.
    let has_other_causes = question.has_runbook() || theory.zones.contains(&Domain::Rack);
    let unmet = answer.iter().filter(|_| has_other_causes).flat_map(|answer| theory.unmet(answer));
    notes.extend(unmet.map(|unmet| format!("With the nearest settings, {}.", unmet.why)));
    notes.extend(fixed_settings(dataset).filter(|_| is_unmet));

    let compared = Compared {
        plan: &plan,
        results: &results,
        regressions: None,
        provenance: Some(provenance),
    };
    let background = Background {
        cluster: compared.shared_cluster(),
        load: results.points.first().map(|point| {
            format!(
                "{}, {:.0} operations per second",
                compared.load(compared.row(point)),
                point.rate
            )
        }),
        command: provenance.command.clone(),
        zone: wanted.clients_in.clone(),
        usual,
        assumptions: answer.map_or_default(|answer| answer.guarantee.assumptions),
        notes,
        workload,
        nemesis: args.request.faults.nemesis.clone().unwrap_or_default(),
        required: as_options(wanted),
    };
    let mut answer = recommendation.answer(&background);
    answer.facts.warn(&warnings::so_far());
    match answer.exit_code() {
        0 => {}
        2 if results.outages.values().any(Column::lacks_electors) => {
            advise(&mut answer, Lack::Electors);
        }
        2 if !results.is_interrupted => advise(&mut answer, Lack::Rounds),
        _ => advise(&mut answer, Lack::Settings(&theory)),
    }
    if let Some(path) = &args.html {
        let chosen =
            ranked.first().filter(|best| best.missed.is_empty()).map(|best| best.candidate);
        let head = PageHead::of(&answer, chosen).with_losses(&ranked, &candidates);
        path.write_view(|| ComparisonReport(compared).page(Some(head)));
    }
    let choice =
        recommendation.best().map(|(best, _)| best.name()).filter(|_| answer.exit_code() == 0);
    let reply = Reply::new(&deployment.system, answer, recommendation.json(&background));
    Ok(OfStyle { reply, choice, is_final: results.is_interrupted || results.violation.is_some() })
}

#[cfg(test)]
mod tests {
    use quorate_workload::guarantee::Missed;

    use super::*;

    #[test]
    fn the_best_settings_for_each_missed_requirement_stay_among_the_nearest() {
        for faster in 0..FINALISTS {
            let mut misses = vec![vec![Missed::Consistency]; faster];
            misses.extend([vec![Missed::Latency], vec![Missed::Latency]]);
            let ranked = |(candidate, missed)| Ranked {
                candidate,
                reads: None,
                writes: None,
                mean: None,
                staleness: None,
                missed,
                judged: Vec::new(),
            };
            let all: Vec<Ranked> = misses.into_iter().enumerate().map(ranked).collect();
            assert!(nearest(&all).any(|one| one.candidate == faster), "{faster}");
            assert!(nearest(&all).count() <= NEAREST + 1, "{faster}");
        }
    }
}
