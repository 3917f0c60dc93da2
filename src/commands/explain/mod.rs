//! `quorate explain`.

mod deployment;
mod outages;
pub mod quorums;
pub mod repository;
mod subject;

use std::mem::take;

use anyhow::{Result, anyhow, bail};
use quorate_databases::cluster::Deployment;
use quorate_databases::settings::DatabaseConfig;
use quorate_explain::{Options, Review, Search, survey};
use quorate_harness::nemesis::{FaultKind, NodeKind};
use quorate_harness::promise::weaknesses;
use quorate_harness::protocol::{Configuration, Protocol};
use quorate_harness::quorum::{Explanation, ReadWriteSystem, Subject, Weaknesses};
use quorate_output::report::{
    drawing, explained_by_data_centre, explained_json, figures_of_quorums, guarantee_json,
    guarantee_text, quorum_facts, quorum_headline, survival,
};
use quorate_run::answer::{Answer, Facts, Lead, Rank};
use quorate_workload::guarantee::Question;
use quorate_workload::{File, Overrides, Workload};
use serde_json::{Value, json};

use crate::Reply;
use crate::comparison::candidates::Simulation;
use crate::comparison::load::Traffic;
use crate::explain::deployment::Circumstances;
use crate::explain::quorums::{
    FigureOptions, QuorumOptions, SearchOptions, StrategyOptions, named, zones,
};
use crate::explain::repository::RepositoryOptions;
use crate::files::OutputFile;
use crate::request::Request;

/// A question that theory answers. Each field but the request is the option of the same name.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct Explain {
    pub request: Request,
    pub system: QuorumOptions,
    pub figures: FigureOptions,
    pub strategy: StrategyOptions,
    pub search: SearchOptions,
    pub repository: RepositoryOptions,
    pub simulation: Simulation,
    pub traffic: Traffic,
    /// As the user has typed it, for a page.
    pub command: String,
    pub restart: bool,
    pub change: Vec<(String, String)>,
    pub save: Option<OutputFile>,
    pub svg: Option<OutputFile>,
    pub html: Option<OutputFile>,
    pub details: bool,
    /// Whether the answer is shown with its background.
    pub is_detailed: bool,
    /// Whether a page for a design review is asked for.
    pub has_page: bool,
    pub has_junit: bool,
}

/// An answer, and the further forms of it that were asked for.
#[derive(Debug)]
pub struct Replied {
    pub reply: Reply,
    /// For a design review, if that has more than the reply.
    pub in_full: Option<Answer>,
    pub annotations: Option<String>,
}

impl From<Reply> for Replied {
    fn from(reply: Reply) -> Self {
        Self { reply, in_full: None, annotations: None }
    }
}

/// What would help after an answer.
#[derive(Clone, Copy)]
pub enum Lack<'a> {
    /// Nothing was required of this cluster.
    Requirement(&'a Review, &'a Options),
    /// A gate has not passed.
    Settings(Search<'a>),
    /// A repository has findings.
    Acceptance,
}

/// Adds the next command to an answer, before any page shows it.
type Advise<'a> = &'a dyn Fn(&mut Answer, Lack<'_>);

impl Explain {
    /// The database and the circumstances that the options describe; `None` if that needs a cluster to answer.
    pub fn described(&self) -> Option<(Options, Question)> {
        let is_offline = self.request.cluster.connect.is_none()
            && self.request.cluster.containers.location.option().is_none();
        let subject = is_offline.then(|| self.subject(true))?.ok()?;
        let deployment = subject.deployment().ok()?;
        let question = self.request.for_clients(&deployment, subject.question).ok()?;
        survey(&deployment, &question).ok()?;
        Some((subject.options?, question))
    }

    /// Explains a database, a workload, a quorum system, or the best quorum system found.
    pub fn run(&self, advise: Advise<'_>) -> Result<Replied> {
        explain(self, advise)
    }

    /// The first given option that requires quorums.
    fn about_quorums(&self) -> Option<&'static str> {
        let (figures, strategy) = (&self.figures, &self.strategy);
        let given = [
            ("--svg", self.svg.is_some()),
            ("--zone", !self.request.cluster.database.zone.is_empty()),
            ("--capacity", !figures.capacity.is_empty()),
            ("--fail", !figures.fail.is_empty()),
            ("--latency", !figures.latency.is_empty()),
            ("--load-limit", strategy.load_limit.is_some()),
            ("--network-limit", strategy.network_limit.is_some()),
            ("--latency-limit", strategy.latency_limit.is_some()),
        ];
        given.into_iter().find(|(_, is_given)| *is_given).map(|(option, _)| option)
    }
}

/// The quorums that operations wait for; `None` if a leader orders all writes, or any node can stand in for a replica.
fn quorums_of(config: &Configuration) -> Result<Option<ReadWriteSystem>> {
    match (&config.system, config.quorum_sizes()) {
        (Some(system), _) => Ok(Some(ReadWriteSystem::clone(system))),
        (None, Some([n, r, w])) => {
            Ok(Some(ReadWriteSystem::thresholds(n.into(), r.into(), w.into())?))
        }
        (None, None) => Ok(None),
    }
}

fn explain(args: &Explain, advise: Advise<'_>) -> Result<Replied> {
    if args.is_about_all_clusters()? {
        return args.lint(advise);
    }
    args.refuse_contradictions()?;
    if args.is_about_figures() {
        return show_quorums(args, advise);
    }
    let subject = args.subject(args.has_question())?;
    if let Some(workload) = &subject.workload {
        let has_verdict = args.has_question() || subject.question.has_runbook();
        if subject.is_protocol()
            && !has_verdict
            && !args.request.cluster.database.set_fields(&mut File::default())?.is_any()
        {
            return show_protocol(args, workload, &subject, advise);
        }
        if subject.options.is_none() {
            return args.answer_without_rule(workload);
        }
    }
    let deployment = subject.deployment()?;
    let circumstances = Circumstances {
        has_json_of_model: false,
        options: &subject.options.unwrap_or_default(),
        question: &subject.question,
        folder: args.request.cluster.database.folder()?,
        fail: &args.figures.fail,
        reads: args.strategy.reads()?.mean(),
        svg: args.svg.as_ref(),
        advise,
        model: &|config| of_model(args, &deployment, subject.workload.as_ref(), config),
    };
    let question =
        if args.request.cluster.database.is_repository()? { &args.as_gate() } else { args };
    question.answer(&deployment, &circumstances)
}

/// The figures of a quorum system. Plain N, R and W get the answer that any database gets, and these figures on request.
fn show_quorums(args: &Explain, advise: Advise<'_>) -> Result<Replied> {
    let given = args.search.search.is_empty().then(|| args.system.resolve()).transpose()?;
    // A quorum system may have more nodes than any cluster.
    let plain = given.as_ref().and_then(|_| args.subject(true).ok()).filter(|subject| {
        subject.workload.as_ref().is_some_and(|workload| workload.like.is_some())
            && subject.deployment().is_ok()
    });
    let mut headline = String::new();
    let (facts, mut json) = analyse(args, given, None, &mut |explanation| {
        headline = quorum_headline(explanation);
        let facts = if plain.is_some() {
            figures_of_quorums(explanation)
        } else {
            quorum_facts(explanation)
        };
        (facts, explained_json(explanation))
    })?;
    if let Some(subject) = &plain {
        json["promise"] = json!(subject.workload.as_ref().map(Workload::promise));
        return show_plain(args, subject, facts, &json, advise);
    }
    Ok(Reply::new("quorums", Answer { lead: Lead::Statement(headline), facts, next: None }, json)
        .into())
}

/// The answer for plain N, R and W without a requirement. Its JSON is that of their figures.
fn show_plain(
    args: &Explain,
    subject: &crate::request::subject::Subject,
    figures: Facts,
    json: &Value,
    advise: Advise<'_>,
) -> Result<Replied> {
    let is_asked =
        args.about_quorums().is_some() || args.strategy.is_given() || args.system.f.is_some();
    let mut facts = Facts::default();
    facts.append_at_most(Rank::Decides.only_if(is_asked), figures);
    let circumstances = Circumstances {
        has_json_of_model: true,
        options: &subject.options.clone().unwrap_or_default(),
        question: &subject.question,
        folder: None,
        fail: &args.figures.fail,
        reads: args.strategy.reads()?.mean(),
        svg: None,
        advise,
        model: &|_| Ok((facts.clone(), json.clone())),
    };
    args.answer(&subject.deployment()?, &circumstances)
}

/// The guarantee of a protocol, and the figures of its quorums.
fn show_protocol(
    args: &Explain,
    workload: &Workload,
    subject: &crate::request::subject::Subject,
    advise: Advise<'_>,
) -> Result<Replied> {
    let is_plain = args.request.cluster.sizes.protocol.is_none()
        && workload.plain_store().is_some()
        && subject.deployment().is_ok();
    let (figures, json) = of_workload(args, workload, !is_plain)?;
    if is_plain {
        return show_plain(args, subject, figures.unwrap_or_default(), &json, advise);
    }
    let (promise, mut facts) = (workload.promise(), Facts::default());
    facts.listing(Rank::Decides, &guarantee_text(workload, &promise, &[]));
    match figures {
        Some(figures) => facts.append(figures),
        None => facts.listing(Rank::Decides, &survival(workload)),
    }
    let lead = Lead::Statement(format!("The guarantee is {}", promise.condition.name()));
    Ok(Reply::new(&workload.name, Answer { lead, facts, next: None }, json).into())
}

/// The figures of the quorums that model a database: as facts if they were asked for, and as JSON.
fn of_model(
    args: &Explain,
    deployment: &Deployment,
    workload: Option<&Workload>,
    config: &DatabaseConfig,
) -> Result<(Facts, Value)> {
    let workload = match workload {
        Some(workload) if workload.runbook().is_some() => {
            return Ok((
                Facts::default(),
                guarantee_json(workload, &workload.promise(), &[], None),
            ));
        }
        Some(workload) => workload.clone(),
        None => {
            let mut file = File::default();
            file.like(config)?;
            // The answer has the events of a store's life, which not every model can have.
            let is_event = |name: &str| {
                FaultKind::KINDS.iter().any(|kind| {
                    kind.name == name && kind.unsupported_by(NodeKind::Embedded).is_some()
                })
            };
            let listed = args.request.faults.listed(&file, false)?;
            let faults = listed.iter().flatten().filter(|fault| !is_event(fault));
            file.apply_overrides(Overrides {
                nemesis: Some(faults.cloned().collect()),
                ..Overrides::default()
            });
            file.resolve()?
        }
    };
    // The database's own rule answers for zones and failures; the model has them, too, if it has the same nodes.
    let mut plain = args.clone();
    let (zones, fail) =
        (take(&mut plain.request.cluster.database.zone), take(&mut plain.figures.fail));
    plain.svg = None;
    let is_asked = plain.about_quorums().is_some() || args.system.f.is_some();
    let is_alike = deployment.topology.nodes.iter().map(|node| &node.name).eq(&workload.node_names);
    let names_nodes = |text: &String| {
        let names = text.split_once('=').map_or("", |(_, names)| names);
        names.split(',').all(|name| workload.node_names.iter().any(|node| node == name.trim()))
    };
    if is_alike && quorums_of(&workload.config)?.is_some() {
        plain.request.cluster.database.zone = zones.into_iter().filter(names_nodes).collect();
        let is_known = |text: &String| {
            text.parse::<f64>().is_ok()
                || workload.node_names.iter().any(|node| text.starts_with(&format!("{node}=")))
        };
        plain.figures.fail = fail.into_iter().filter(is_known).collect();
    }
    let (figures, mut json) = of_workload(&plain, &workload, false)?;
    let choice = config.choice().map_err(|problem| anyhow!(problem))?;
    if let Some((r, w)) = choice
        .smallest_quorums()
        .filter(|_| workload.like.is_some() && choice.plain_store().is_none())
    {
        (json["r"], json["w"]) = (r.into(), w.into());
    }
    let mut facts = Facts::default();
    // Otherwise one name would mean two nodes in one answer.
    let is_elsewhere = |(node, name): (usize, &String)| {
        let centre = workload.config.data_centres.iter().find(|zone| zone.nodes.contains(node));
        let mut own = deployment.topology.nodes.iter().filter(|own| own.name == *name);
        centre.is_some_and(|centre| own.all(|own| own.region != centre.name))
    };
    let has_own_names = !workload.node_names.iter().enumerate().any(is_elsewhere);
    if let Some(figures) =
        figures.filter(|figures| !figures.is_empty() && (is_asked || has_own_names))
    {
        let rank = Rank::Decides.only_if(is_asked);
        facts.heading(rank, "The quorums that simulate one key:");
        facts.append_at_most(rank, figures);
    }
    Ok((facts, json))
}

/// The figures of a workload's quorums, if it has any, and its guarantee with them as JSON. Unless they stand `alone`, they
/// follow an answer that says what survives.
fn of_workload(args: &Explain, workload: &Workload, alone: bool) -> Result<(Option<Facts>, Value)> {
    let (config, promise) = (&workload.config, workload.promise());
    let Some(system) = quorums_of(config)? else {
        if let Some(option) = args.about_quorums() {
            bail!(
                "{option} requires read and write quorums, but {} has none; expected --quorums, such as majority:{}",
                workload.name,
                config.n
            );
        }
        return Ok((None, guarantee_json(workload, &promise, &[], None)));
    };
    let (facts, json) = analyse(args, Some(system), Some(config), &mut |explanation| {
        let mut facts = Facts::default();
        match explained_by_data_centre(config, explanation) {
            Some(text) => facts.listing(Rank::Decides, &text),
            None if alone => facts = quorum_facts(explanation),
            None => facts = figures_of_quorums(explanation),
        }
        (facts, guarantee_json(workload, &promise, &[], Some(explanation)))
    })?;
    Ok((Some(facts), json))
}

/// Analyses the given quorum system, or else the best one found, and shows it as facts and JSON.
fn analyse(
    args: &Explain,
    given: Option<ReadWriteSystem>,
    config: Option<&Configuration>,
    show: &mut dyn FnMut(&Explanation<'_>) -> (Facts, Value),
) -> Result<(Facts, Value)> {
    let names = match &given {
        Some(system) => system.names.clone(),
        None => named(&args.search.search, "--search")?,
    };
    let figures = args.figures.resolve(&names)?;
    let reads = args.strategy.reads()?;
    let wanted = args.strategy.wanted(&figures, &reads)?;
    let zones = zones(&args.request.cluster.database.zone, &names)?;
    let (system, found) = match given {
        Some(system) => (system, String::new()),
        None => args.search.search(&names, wanted)?,
    };
    let failures = args.system.failures()?;
    let weaknesses = config.map_or(Weaknesses::ALL, weaknesses);
    let mut explanation = Explanation::of(Subject { system, wanted, failures, zones, weaknesses });
    if config.is_some_and(|config| config.write_back && config.protocol != Protocol::Lww) {
        explanation.write_back();
    }
    if let Some(path) = &args.svg {
        path.write_view(|| drawing(&explanation));
    }
    let (mut facts, json) = show(&explanation);
    facts.entry(Rank::Decides, "search", found.trim_end());
    Ok((facts, json))
}
