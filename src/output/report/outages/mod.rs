//! The table of settings against outages, for `compare`, `recommend` and `explain`.

pub(super) mod columns;
mod lines;
mod outcome;

use quorate_checker::Anomaly;
use quorate_compare::outages::{Case, Cell, Column, Site};
use quorate_compare::ranking::Within;
use quorate_compare::verdict::{Compared, rate};
use quorate_databases::topology::{Domain, Outage};
use quorate_harness::support::wording::{counted, list, percentile};
use quorate_run::answer::{ASSUMES, Facts, Rank};
use quorate_workload::guarantee::{Missed, clients_in};
use serde_json::{Value as Json, json};

use self::lines::{Line, merged};
use self::outcome::{Outcome, in_millis};
use super::ranking::{UPPER_BOUND, share_of_stale};

/// One setting.
#[derive(Debug, Clone)]
struct Setting<'s> {
    row: usize,
    name: String,
    site: &'s Site,
    column: &'s Column,
}

impl Setting<'_> {
    /// The only node of a region may be the leader.
    fn cell(&self, outage: &Outage) -> Option<&Cell> {
        let own = |outage: &Outage| self.column.cells.iter().find(|cell| cell.outage == *outage);
        let topology = self.site.topology();
        let has_leader = |region: &str| {
            topology.primary().is_some_and(|node| topology.nodes[node].region == region)
        };
        own(outage).or_else(|| {
            own(&Outage::Leader)
                .filter(|_| matches!(outage, Outage::Node { region } if has_leader(region)))
        })
    }
}

/// What goes wrong in a line of one setting, as a clause.
fn harm_in_words(line: &Line) -> Option<&'static str> {
    Some(match line.outcomes[0].as_ref()?.harm? {
        "both stop" => "reads and writes stop",
        "may stop" => "reads or writes may stop",
        "loses writes" | "may lose writes" => "acknowledged writes can be lost",
        harm => harm,
    })
}

#[derive(Debug, Clone)]
pub struct OutageTable<'t> {
    compared: Compared<'t>,
    /// At least one.
    settings: Vec<Setting<'t>>,
}

impl<'t> OutageTable<'t> {
    /// `None` if no row has a column.
    pub fn of(compared: Compared<'t>, name: &dyn Fn(usize) -> String) -> Option<Self> {
        let setting = |(row, column): (&usize, &'t Column)| {
            Some(Setting {
                row: *row,
                name: name(*row),
                site: compared.plan.rows[*row].site.as_deref()?,
                column,
            })
        };
        let settings: Vec<Setting<'_>> =
            compared.results.outages.iter().filter_map(setting).collect();
        (!settings.is_empty()).then_some(Self { compared, settings })
    }

    pub fn site(&self) -> &'t Site {
        self.settings[0].site
    }

    fn lines_of(&self, settings: &[Setting<'_>]) -> Vec<Line> {
        let (plan, mut outages) = (self.compared.plan, Vec::<&Outage>::new());
        let needs_durability = plan.requirements().durability;
        for cell in settings.iter().flat_map(|setting| &setting.column.cells) {
            outages.extend((!outages.contains(&&cell.outage)).then_some(&cell.outage));
        }
        let line = |outage: &Outage| {
            let cells = settings.iter().map(|it| it.cell(outage));
            let outcome = |(it, cell): (&Setting<'_>, Option<&Cell>)| {
                Some(Outcome::of(plan, it.site, it.column, cell?, needs_durability))
            };
            Line {
                outages: vec![outage.clone()],
                seen_from: cells
                    .clone()
                    .flatten()
                    .flat_map(|cell| &cell.cases)
                    .find_map(|case| case.seen_from.clone()),
                outcomes: settings.iter().zip(cells).map(outcome).collect(),
                includes_nodes: false,
            }
        };
        merged(outages.into_iter().map(line).collect(), settings[0].site.topology())
    }

    fn is_timed(&self) -> bool {
        self.settings
            .iter()
            .flat_map(|it| &it.column.cells)
            .flat_map(|cell| &cell.cases)
            .any(|case| case.figures.is_some())
    }

    /// The nodes and the clients, and their load if anything was timed.
    pub fn subject(&self) -> String {
        let Setting { row, site, column, .. } = &self.settings[0];
        let topology = site.topology();
        let zones = [Domain::Region, Domain::Rack]
            .into_iter()
            .map(|domain| (topology.zones(domain).names.len(), domain));
        let zones = zones
            .filter(|(count, _)| *count > 1)
            .map(|(count, domain)| format!(" in {}", counted(count as u64, domain.name())))
            .next();
        let is_shared = self
            .settings
            .iter()
            .all(|other| other.site.topology().nodes.len() == topology.nodes.len());
        let mut parts =
            Vec::from_iter(is_shared.then(|| {
                counted(topology.nodes.len() as u64, "node") + &zones.unwrap_or_default()
            }));
        let is_spread =
            (0..topology.nodes.len()).any(|node| site.links.zone(node) != site.links.zone(0));
        parts.extend(match clients_in(&site.deployment, &site.question) {
            Some(zone) => Some(format!("clients in {zone}")),
            None => is_spread.then(|| "clients everywhere".to_owned()),
        });
        if self.is_timed() {
            parts.push(format!("{} operations per second", rate(column.rate)));
            parts.push(self.compared.load(&self.compared.plan.rows[*row]));
        }
        parts.join("; ")
    }

    /// Whether its cells have percentiles of reads that are far above their medians, and read repair can be the cause.
    fn shows_repairs(&self, setting: &Setting<'_>) -> bool {
        let plan = self.compared.plan;
        let cases = setting.column.cells.iter().flat_map(|cell| &cell.cases);
        let mut all = cases.filter_map(|case| case.figures.as_ref());
        plan.objective.is_some()
            && plan.rows[setting.row].workload.config.write_back
            && all.any(|figures| {
                let median = figures.medians.iter().filter_map(|(_, times)| times[0]).max();
                median.zip(figures.tails[0]).is_some_and(|(median, tail)| 2 * tail > 3 * median)
            })
    }

    fn stale_reads(column: &Column) -> String {
        let share = column.stale();
        match share.filter(|share| share.value > 0.0) {
            None if column.is_fresh_within_regions => "across regions".to_owned(),
            None if share.is_none() && !column.condition.forbids(Anomaly::StaleRead) => {
                "possible".to_owned()
            }
            _ => share_of_stale(share, column.condition),
        }
    }

    /// The table, and what it takes for granted. `chosen` is the recommended row.
    pub fn facts(&self, chosen: Option<usize>) -> Facts {
        let (lines, topology) = (self.lines_of(&self.settings), self.site().topology());
        let corner = match self.compared.plan.objective {
            _ if !self.is_timed() => "outage".to_owned(),
            Some(limit) => format!("{} read / write, ms", percentile(limit.quantile)),
            None => "median read / write, ms".to_owned(),
        };
        let row = |label: String, cells: Vec<String>| [vec![label], cells].concat();
        let title = |it: &Setting<'_>| {
            if Some(it.row) == chosen { format!("{} ◀", it.name) } else { it.name.clone() }
        };
        let mut rows = vec![row(corner, self.settings.iter().map(title).collect())];
        for line in &lines {
            let cells = line
                .outcomes
                .iter()
                .map(|outcome| outcome.as_ref().map_or("-".to_owned(), Outcome::text));
            rows.push(row(line.label(topology), cells.collect()));
        }
        let stale: Vec<String> =
            self.settings.iter().map(|it| Self::stale_reads(it.column)).collect();
        let mut legend =
            Vec::from_iter(stale.iter().any(|text| text.starts_with('<')).then_some(UPPER_BOUND));
        rows.push(row("stale reads".to_owned(), stale));
        let outcomes = || lines.iter().flat_map(|line| line.outcomes.iter().flatten());
        if outcomes().any(Outcome::has_range) {
            legend.push(
                "A range covers the places of the clients, of the leader and of the lost nodes.",
            );
        }
        if self.settings.iter().any(|setting| self.shows_repairs(setting)) {
            legend.push("A read that must repair replicas takes twice as long; the load decides how many do.");
        }
        if self.is_timed() && outcomes().any(|outcome| outcome.text() == "works") {
            legend.push(if self.compared.plan.is_simulated() {
                "A cell without times is not modelled."
            } else {
                "On real nodes, only the outages that you require are timed."
            });
        }
        let mut facts = Facts::default();
        facts.add(Rank::Decides, columns::by_setting(rows));
        if !legend.is_empty() {
            facts.paragraph(Rank::Decides, &legend.join(" "));
        }
        facts
    }

    /// What its cells take for granted, as sentences.
    pub fn assumptions(&self) -> Facts {
        let mut all = Vec::new();
        if self.is_timed() && self.site().links.is_assumed {
            all.push("regions are 20 ms apart; --latencies gives the real round trips".to_owned());
        }
        if let Some(it) = self.settings.iter().find(|it| it.column.open_places.len() > 1) {
            all.push(format!(
                "the leader may be in {}; --leader-in names its place",
                list(&it.column.open_places)
            ));
        }
        if let Some(electors) = self
            .settings
            .iter()
            .find_map(|it| it.column.unplaced_electors)
            .filter(|_| self.site().topology().has_zones())
        {
            all.push(format!(
                "a majority of the {electors} stays up; --controllers says where they are"
            ));
        }
        let mut facts = Facts::default();
        facts.sentences(Rank::Weakens, ASSUMES, &all);
        facts
    }

    /// The slowest case of a column among the outages that the user has named, as a clause.
    fn slowest(column: &Column) -> Option<String> {
        if let Some(judged) = column.judged(Missed::Latency) {
            return Some(judged.why.clone());
        }
        let times = |case: &Case| {
            let medians = &case.figures.as_ref()?.medians;
            let most = |kind: usize| medians.iter().filter_map(|(_, times)| times[kind]).max();
            Some([most(0)?, most(1)?])
        };
        let named = column.cells[1..].iter().filter(|cell| cell.is_named);
        let all = named.flat_map(|cell| {
            cell.cases.iter().filter_map(move |case| Some((times(case)?, cell, case)))
        });
        let ([read, write], cell, case) = all.max_by_key(|([read, write], ..)| read + write)?;
        Some(format!(
            "{}reads take {} ms, writes {} ms",
            case.circumstances(&cell.outage),
            in_millis(read),
            in_millis(write)
        ))
    }

    /// The outage that rules out a faster setting, the worst one for the winner, and what that does not survive.
    pub fn about_winner(&self, row: usize) -> Facts {
        let mut facts = Facts::default();
        let Some(winner) = self.settings.iter().find(|it| it.row == row) else { return facts };
        let topology = winner.site.topology();
        let is_faster = |other: &&Setting<'_>| {
            other
                .column
                .wait()
                .zip(winner.column.wait())
                .is_some_and(|(other, own)| other.high < own.low)
        };
        let ruled_out = |other: &Setting<'_>| {
            self.lines_of(std::slice::from_ref(other)).into_iter().skip(1).find_map(|line| {
                line.outcomes[0].as_ref().filter(|outcome| outcome.within == Within::No)?;
                let harm = harm_in_words(&line).unwrap_or("it misses a limit");
                Some(format!("{} is faster. But if {}, {harm}.", other.name, line.event(topology)))
            })
        };
        facts.entry(
            Rank::Decides,
            "decides",
            &self.settings.iter().filter(is_faster).find_map(ruled_out).unwrap_or_default(),
        );
        let has_outages = winner.column.cells[1..].iter().any(|cell| cell.is_named);
        facts.sentences(
            Rank::Decides,
            "worst",
            &Vec::from_iter(Self::slowest(winner.column).filter(|_| has_outages)),
        );
        // Where its clients move to makes no difference here.
        let mut harms: Vec<(&str, Line)> = Vec::new();
        for line in self.lines_of(std::slice::from_ref(winner)).into_iter().skip(1) {
            let Some(harm) = harm_in_words(&line) else { continue };
            match harms.iter_mut().find(|(known, other)| *known == harm && other.is_of_kind(&line))
            {
                Some((_, other)) => other.outages.extend(line.outages),
                None => harms.push((harm, line)),
            }
        }
        let gives_up =
            harms.iter().map(|(harm, line)| format!("if {}, {harm}", line.event(topology)));
        facts.sentences(Rank::Weakens, "gives up", &gives_up.collect::<Vec<_>>());
        facts
    }

    /// Each case of each setting. Times are in nanoseconds.
    pub fn json(&self) -> Json {
        let case = |setting: &Setting<'_>, cell: &Cell, case: &Case| {
            let kind = match cell.outage {
                Outage::Nothing => "none",
                Outage::Node { .. } | Outage::Nodes(_) => "nodes",
                Outage::Leader => "leader",
                Outage::Rack { .. } => "rack",
                Outage::Region(_) => "region",
            };
            let figures = case.figures.as_ref();
            let median = |(zone, [read, write]): &(String, [Option<u64>; 2])| json!({ "clients_in": zone, "read_ns": read, "write_ns": write });
            json!({
                "setting": setting.name, "outage": kind, "lost": case.lost, "required": cell.is_required,
                "first_leader": case.first_leader, "leader": case.leader,
                "reads": case.effect.service.reads, "writes": case.effect.service.writes, "loses_writes": case.effect.loses_data,
                "rate": figures.map(|_| setting.column.rate),
                "medians": figures.map_or_default(|figures| figures.medians.iter().map(median).collect::<Vec<_>>()),
                "read_ns": figures.and_then(|figures| figures.tails[0]),
                "write_ns": figures.and_then(|figures| figures.tails[1]),
                "stale": figures.and_then(|figures| Some(figures.stale?.value)),
            })
        };
        let mut all = Vec::new();
        for setting in &self.settings {
            for cell in &setting.column.cells {
                all.extend(cell.cases.iter().map(|one| case(setting, cell, one)));
            }
        }
        all.into()
    }
}
