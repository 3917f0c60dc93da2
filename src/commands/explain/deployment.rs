//! `quorate explain` for a database.

use std::path::Path;

use anyhow::{Error, Result, anyhow, bail};
use quorate_databases::cluster::Deployment;
use quorate_databases::settings::DatabaseConfig;
use quorate_explain::{
    Asked, Conclusion, Lint, Options, Review, Search, answers_to, check_remedies, conclude,
    diagram_of, other_style, review, survey,
};
use quorate_harness::support::warnings;
use quorate_output::report::{
    self, Drawn, Explained, Required, guarantee_json, guarantee_text, measured_requirements,
    steps_facts,
};
use quorate_run::answer::{Answer, Facts, Rank};
use quorate_run::judge::{Headline, gate};
use quorate_workload::Workload;
use quorate_workload::guarantee::{Question, Requirements};

use crate::Reply;
use crate::comparison::candidates::goal;
use crate::explain::outages::Outages;
use crate::explain::{Advise, Explain, Lack, Replied};
use crate::files::{OutputFile, after_verdict, with_checksum};
use crate::request::subject::under_faults;
use crate::request::wanted::share;

/// What `explain` knows besides these options.
pub struct Circumstances<'a> {
    pub options: &'a Options,
    pub question: &'a Question,
    /// The folder after `--from`, to which the paths of its files are relative.
    pub folder: Option<&'a Path>,
    /// The probabilities of `--fail`.
    pub fail: &'a [String],
    pub reads: f64,
    /// The file for a picture of the cluster.
    pub svg: Option<&'a OutputFile>,
    pub advise: Advise<'a>,
    /// The analysis of the cluster that simulates these settings, as facts to append and as JSON.
    pub model: &'a dyn Fn(&DatabaseConfig) -> Result<(Facts, serde_json::Value)>,
    /// Whether the JSON is that of the model alone, as it is for quorums of which nothing but figures is asked.
    pub has_json_of_model: bool,
}

/// The probability that each node is down; `None` if none is given.
fn failure(deployment: &Deployment, given: &[String]) -> Result<Option<Vec<f64>>> {
    let mut all = vec![0.0; deployment.topology.nodes.len()];
    for text in given {
        let wrong = |problem: String| anyhow!("--fail {text}: {problem}");
        let (nodes, value) = match text.split_once('=') {
            Some((name, value)) => (deployment.topology.named(name).map_err(wrong)?, value),
            None => ((0..all.len()).collect(), &text[..]),
        };
        let probability = share(value.trim()).map_err(wrong)?;
        for node in nodes {
            all[node] = probability;
        }
    }
    Ok((!given.is_empty()).then_some(all))
}

impl Explain {
    /// Whether a verdict or a report is asked for.
    pub fn has_question(&self) -> bool {
        self.needs_rule() || self.has_page || self.has_junit
    }

    pub(super) fn has_requirement(&self) -> bool {
        self.request.wanted.has_requirement_of_theory() || self.request.wanted.has_limit()
    }

    pub(super) fn theory(&self) -> Result<Requirements> {
        self.request.wanted.alone().map_err(Error::msg)
    }

    fn needs_rule(&self) -> bool {
        self.restart
            || !self.change.is_empty()
            || self.html.is_some()
            || self.has_requirement()
            || self.request.wanted.clients_in.is_some()
            || self.is_timed()
    }

    /// Whether the runbook of a server with unknown quorums is safe.
    pub fn answer_without_rule(&self, workload: &Workload) -> Result<Replied> {
        if self.needs_rule() || self.has_page {
            bail!(
                "requirements, plans and pages need the quorums of this server; expected a table [server.quorums]"
            );
        }
        let headline = gate::headline(&Conclusion::of_runbook(workload));
        let promise = workload.promise();
        let steps = workload.step_answers();
        let mut facts = steps_facts(&steps, self.is_detailed);
        facts.listing(Rank::Decides, &guarantee_text(workload, &promise, &[]));
        let answer = Answer::new(headline.clone(), facts);
        let mut json = guarantee_json(workload, &promise, &[], None);
        json["runbook_is_safe"] = headline.as_expected.into();
        json["steps"] = serde_json::json!(steps);
        json["headline"] = serde_json::json!(headline);
        Ok(Reply::new(&workload.name, answer, json).into())
    }

    /// The first of these options that is about one cluster.
    pub fn about_one(&self) -> Option<&'static str> {
        let all = [
            ("--restart", self.restart),
            ("--change", !self.change.is_empty()),
            ("--html", self.html.is_some()),
            ("--clients-in", self.request.wanted.clients_in.is_some()),
            ("a simulation", self.is_timed()),
        ];
        all.into_iter().find(|(_, is_given)| *is_given).map(|(name, _)| name)
    }

    /// The same for a repository, whose clusters must survive one failure unless the user asks something else.
    #[must_use]
    pub fn as_gate(&self) -> Self {
        let mut gate = self.clone();
        if !self.restart && self.change.is_empty() {
            gate.request.wanted.failures.get_or_insert(1);
        }
        gate
    }

    /// Judges all clusters after `--from`.
    pub fn lint(&self, advise: Advise<'_>) -> Result<Replied> {
        let question = self
            .request
            .for_clients(&Deployment::default(), under_faults(&self.request.faults)?)?;
        let lint = Lint { requirements: &self.as_gate().theory()?, question: &question };
        self.repository.lint(&self.request.cluster.database, lint, self.is_detailed, advise)
    }

    fn draw(
        &self,
        explained: &Explained<'_>,
        answer: &Answer,
        question: &Question,
        svg: Option<&OutputFile>,
    ) -> Result<()> {
        let diagram =
            &diagram_of(explained.deployment, explained.review, question).map_err(Error::msg)?;
        let drawn = Drawn { explained, diagram };
        svg.map(|path| path.write(&drawn.svg())).transpose()?;
        self.html.as_ref().map_or(Ok(()), |path| path.write(&drawn.page(answer)))
    }

    /// What is required, in words.
    fn required(&self, reads: f64) -> Result<Required> {
        let mut required = Required::of(&self.theory()?);
        for (kind, words) in
            measured_requirements(&goal(&self.request.wanted, self.theory()?, reads)?)
        {
            required.add(kind, words);
        }
        Ok(required)
    }

    /// The changes of the user's files that would meet the requirements.
    fn fixes(&self, search: Search<'_>, review: &Review, folder: Option<&Path>) -> Vec<String> {
        let Search { options, deployment, question, asked } = search;
        let has_files = !options.files.is_empty() || options.discovered.is_some();
        let is_asked = has_files && self.change.is_empty() && !question.has_runbook();
        let Some(requirements) = asked.requirements.filter(|_| is_asked) else { return Vec::new() };
        let fixes = Lint { requirements, question }.fixes(deployment, review);
        let folder = folder.unwrap_or(Path::new(""));
        fixes
            .iter()
            .map(|(place, fix)| format!("{}: {fix}", folder.join(place.to_string()).display()))
            .collect()
    }

    /// What holds for a deployment, and the answers to these questions.
    pub fn answer(
        &self,
        deployment: &Deployment,
        circumstances: &Circumstances<'_>,
    ) -> Result<Replied> {
        if !self.change.is_empty() && self.is_timed() {
            bail!(
                "--change only judges the steps of a change. To time the new settings, give them to explain or compare without --change"
            );
        }
        let mut question = self.request.for_clients(deployment, circumstances.question.clone())?;
        question.failure = failure(deployment, circumstances.fail)?;
        let mut review = review(deployment, &question).map_err(Error::msg)?;
        let theory = self.has_requirement().then(|| self.theory()).transpose()?;
        if let Some(requirements) = &theory {
            check_remedies(deployment, &mut review, &question, requirements);
        }
        let review = &review;
        let required = theory.as_ref().map(|_| self.required(circumstances.reads)).transpose()?;
        let asked = &Asked {
            requirements: theory.as_ref(),
            restart: self.restart,
            change: &self.change,
            needs_simulation: self.request.wanted.has_limit(),
            is_test: false,
        };
        let mut answers = answers_to(deployment, review, &question, asked).map_err(Error::msg)?;
        let mut outages = self.outages(deployment, review, &question, circumstances.reads)?;
        if outages.is_interrupted {
            let headline = Headline::inconclusive("stopped before the simulation was complete");
            let json = serde_json::json!({ "headline": headline });
            return Ok(Reply::new(
                &deployment.system,
                Answer::new(headline, Facts::default()),
                json,
            )
            .into());
        }
        if let Some(unmet) = &mut answers.unmet {
            outages.unmet.drain(..).for_each(|(group, one)| unmet[group].push(one));
        }
        answers.undecided.append(&mut outages.unknowns);
        if let Some(path) = &self.save {
            let Some(runbook) = answers.change.as_ref().and_then(|it| it.runbook.as_ref()) else {
                bail!(
                    "--save: no runbook has this plan; expected a change of rf or of plain levels in Cassandra or Scylla, with at most nine replicas"
                );
            };
            path.write(&with_checksum(runbook))?;
        }
        let conclusion = conclude(deployment, review, &answers, &question, asked);
        let search = Search {
            options: circumstances.options,
            deployment,
            question: &question,
            asked: *asked,
        };
        let explained = Explained {
            fixes: self.fixes(search, review, circumstances.folder),
            has_runbook: question.has_runbook(),
            has_hazards: question.hazards.clock_skew
                || question.hazards.lost_unsynced
                || question.hazards.wiped,
            other_style: other_style(deployment)
                .filter(|_| {
                    self.request.cluster.sizes.protocol.is_none() && !question.has_runbook()
                })
                .and_then(|other| {
                    Some(survey(&other, &question).ok()?.groups.into_iter().next()?.answer)
                }),
            deployment,
            review,
            required,
            answers,
            outages: outages.facts.clone(),
            conclusion,
            is_detailed: self.details,
        };
        self.show(&explained, &outages, circumstances, search)
    }

    fn show(
        &self,
        explained: &Explained<'_>,
        outages: &Outages,
        circumstances: &Circumstances<'_>,
        search: Search<'_>,
    ) -> Result<Replied> {
        let (review, change) = (explained.review, explained.answers.change.as_ref());
        let (figures, model) = (circumstances.model)(&review.groups[0].answer.guarantee.config)?;
        let answer_of = |is_detailed| {
            let mut answer = Explained { is_detailed, ..explained.clone() }.answer();
            if change.is_none() {
                answer.facts.append(figures.clone());
            }
            answer.facts.warn(&warnings::so_far());
            if self.has_page || self.html.is_some() {
                let topology = change.map_or(&explained.deployment.topology, |it| &it.topology);
                answer.facts.add(
                    Rank::Background,
                    report::review(topology, outages.links.as_ref(), &self.command),
                );
            }
            answer
        };
        let mut answer = answer_of(self.is_detailed);
        let is_judged = answer.verdict().is_some();
        // A search for other settings can take a while, and JSON has no place for its result.
        let has_sides =
            explained.conclusion.as_ref().is_some_and(|conclusion| conclusion.sides.is_some());
        if !self.simulation.is_quiet && !has_sides && (!is_judged || answer.exit_code() != 0) {
            (circumstances.advise)(
                &mut answer,
                if is_judged {
                    Lack::Settings(search)
                } else {
                    Lack::Requirement(review, search.options)
                },
            );
        }
        if circumstances.svg.is_some() || self.html.is_some() {
            after_verdict("drawing", || {
                self.draw(
                    explained,
                    &answer_of(self.is_detailed || !outages.facts.is_empty()),
                    search.question,
                    circumstances.svg,
                )
            });
        }
        let mut json = if circumstances.has_json_of_model { model } else { explained.json(model) };
        if let Some(cases) = &outages.json {
            json["outages"] = cases.clone();
        }
        Ok(Replied {
            in_full: self.has_page.then(|| answer_of(true)),
            annotations: None,
            reply: Reply::new(&explained.deployment.system, answer, json),
        })
    }
}
