//! A deployment as a picture, and as a page on which a click takes nodes down.

pub(super) mod boxes;

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use quorate_databases::topology::{BlockingSets, Domain, RegionClients, Rules, Topology};
use quorate_explain::{Diagram, Group, Ruled};
use quorate_harness::support::escape;
use quorate_harness::support::wording::{counted, some_of};
use quorate_run::answer::Answer;
use serde_json::{Value, json};

use super::chart::svg::{Picture, moved, text};
use super::chart::{LETTER, THEME};
use super::frame::{self, Head};
use super::nights::tone;
use super::{Explained, fingerprint};
use crate::view;
use crate::view::layout::in_users_words;

pub(super) const STYLE: &str = include_str!("../style/diagram.css");
const PAGE_STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");
const MARGIN: f64 = 20.0;
const LINE: f64 = 21.0;
const WIDTH_MIN: f64 = 760.0;
const PHONE: f64 = 340.0;
/// The widest row of boxes, and the same on a phone.
const ROW: f64 = 1080.0;
const ROW_OF_PHONE: f64 = 280.0;

/// The least that has some effect on the worst dataset.
struct Loss {
    /// Marks its nodes in the picture.
    letter: &'static str,
    effect: &'static str,
    /// The nodes, and the same for racks and regions in words.
    nodes: Vec<usize>,
    words: String,
}

/// A deployment with what is drawn of it.
#[derive(Debug, Clone, Copy)]
pub struct Drawn<'a> {
    pub explained: &'a Explained<'a>,
    pub diagram: &'a Diagram,
}

impl Drawn<'_> {
    fn worst(&self) -> &Group {
        &self.explained.review.groups[0]
    }

    fn losses(&self) -> [Loss; 3] {
        let (topology, clients) =
            (&self.explained.deployment.topology, &self.worst().answer.tolerance.clients);
        let loss = |letter, effect, of: fn(&RegionClients) -> &BlockingSets| {
            let smallest = |domain| {
                clients.iter().filter_map(|it| of(it).smallest(domain)).min_by_key(|set| set.len())
            };
            let names = smallest(Domain::Node).unwrap_or_default();
            let in_words = |domain: Domain| {
                let set = smallest(domain).filter(|set| !set.is_empty())?;
                Some(format!("{} ({})", counted(set.len() as u64, domain.name()), some_of(set)))
            };
            let words: Vec<String> = Domain::ALL.into_iter().filter_map(in_words).collect();
            let words =
                if words.is_empty() { "nothing more".to_owned() } else { words.join(", or ") };
            Loss { letter, effect, nodes: topology.such(|node| names.contains(&node.name)), words }
        };
        [
            loss("R", "Reads stop after losing", |it| &it.reads),
            loss("W", "Writes stop after losing", |it| &it.writes),
            loss("D", "Acknowledged writes can be lost with the disks of", |it| &it.data),
        ]
    }

    /// A page has the headline above the picture, where it can wrap on a narrow screen.
    fn picture(&self, has_headline: bool, row_max: f64) -> Picture {
        let (losses, worst) = (self.losses(), self.worst());
        let letters = |node: usize| {
            losses.iter().filter(|it| it.nodes.contains(&node)).map(|it| it.letter).collect()
        };
        let cluster = boxes::cluster(
            &self.explained.deployment.topology,
            &self.diagram.replicas,
            &letters,
            row_max,
        );
        let width =
            (cluster.size.0 + 2.0 * MARGIN).max(if has_headline { WIDTH_MIN } else { PHONE });
        let (mut parts, mut y) = (Vec::<Markup>::new(), MARGIN);
        let mut paragraph = |class: &str, words: &str, left: f64, y: &mut f64| {
            let letter = if class == "title" { 1.3 * LETTER } else { LETTER };
            for line in lines(
                &in_users_words(&escape::line(words)),
                ((width - left - MARGIN) / letter) as usize,
            ) {
                *y += LINE;
                parts.push(text(class, (left, *y), &line));
            }
        };
        let headline = self.explained.headline();
        if has_headline {
            paragraph("title", &headline, MARGIN, &mut y);
        }
        paragraph("soft", &worst.about(&worst.answer.guarantee.title), MARGIN, &mut y);
        let top = y + 14.0;
        y = top + cluster.size.1 + 10.0;
        let mut keys = vec![moved((MARGIN, y + 8.0), &boxes::sample())];
        paragraph(
            "",
            "holds a replica of one key; other keys may be on other nodes",
            MARGIN + 30.0,
            &mut y,
        );
        for Loss { letter, effect, words, .. } in &losses {
            keys.push(boxes::badge(letter, (MARGIN + 10.0, y + LINE - 5.0)));
            paragraph("", &format!("{effect} {words}"), MARGIN + 30.0, &mut y);
        }
        let content = html! {
            title { (headline) }
            @for part in parts.iter().chain(&keys) { "\n" (part) }
            (moved((MARGIN, top), &cluster.content))
        };
        Picture { class: "diagram", label: headline, size: (width, y + MARGIN), content }
    }

    pub fn svg(&self) -> String {
        self.picture(true, ROW).file(&format!("{THEME}{STYLE}"))
    }

    /// What the script of the page computes with.
    fn data(&self, datasets: &[Ruled]) -> Value {
        let rules = |Rules { reads, writes, holders, .. }: &Rules| {
            json!([reads.to_json(), writes.to_json(), holders.to_json()]).to_string()
        };
        // Thousands of topics have only a few kinds of rules.
        let mut kinds = BTreeMap::<String, Vec<&str>>::new();
        for Ruled { name, rules: all, is_only_needed } in datasets {
            let of_region = |(region, all): &(String, Vec<Rules>)| {
                let distinct: BTreeSet<String> = all.iter().map(rules).collect();
                json!({ "region": region, "rules": distinct })
            };
            let clients: Vec<Value> = all.by_clients.iter().map(of_region).collect();
            let kind =
                json!({ "classes": all.classes, "clients": clients, "has_data": !is_only_needed });
            kinds.entry(kind.to_string()).or_default().push(name);
        }
        let nodes = &self.explained.deployment.topology.nodes;
        json!({
            "names": nodes.iter().map(|node| &node.name).collect::<Vec<_>>(),
            "down": self.explained.deployment.topology.such(|node| node.is_down),
            "kinds": kinds.into_iter().map(|(rules, names)| json!({ "names": names, "rules": rules })).collect::<Vec<_>>(),
        })
    }

    /// One file that needs no server.
    pub fn page(&self, answer: &Answer) -> String {
        let style = format!("{THEME}{}{STYLE}{PAGE_STYLE}", include_str!("../style/base.css"));
        let policy = format!(
            "default-src 'none'; script-src '{}'; style-src '{}'; base-uri 'none'",
            fingerprint(SCRIPT),
            fingerprint(&style)
        );
        let data = self.diagram.datasets.as_deref().map(|datasets| self.data(datasets).to_string());
        let buttons = ["Stop reads", "Stop writes", "Lose data"].into_iter().zip(self.losses());
        let body = html! {
            main data-cluster=[data.as_ref()] {
                header class=[self.explained.verdict().as_ref().map(tone)] {
                    h1 { (in_users_words(&self.explained.headline())) }
                    (view::markup(&answer.facts))
                }
                section {
                    h2 { "What if nodes fail?" }
                    @if data.is_some() {
                        p { (in_users_words("Click a node, a rack or a region to take it down, and again to bring it back.")) }
                        div class="tools" {
                            @for (label, loss) in buttons { button data-show=(boxes::numbers(&loss.nodes)) { (label) } }
                            button data-show="" { "Reset" }
                        }
                        div id="state" role="status" {}
                    } @else {
                        p { "The replicas can be placed in too many ways for this page to take nodes down. Use " code { "--down" } "." }
                    }
                    p.note { "The badges mark the fewest nodes whose loss stops reads (R), stops writes (W), or can lose data (D)." }
                    figure.wide { (self.picture(false, ROW).element()) }
                    figure.narrow { (self.picture(false, ROW_OF_PHONE).element()) }
                }
            }
            (frame::script(SCRIPT))
        };
        Head { title: &self.explained.headline(), style: &style, policy: Some(&policy) }.page(&body)
    }
}

/// Only the nodes in their racks and regions.
pub(super) fn plain_picture(topology: &Topology) -> Picture {
    let cluster = boxes::cluster(topology, &[], &|_| Vec::new(), ROW);
    let size = (cluster.size.0 + 2.0 * MARGIN, cluster.size.1 + 2.0 * MARGIN);
    Picture {
        class: "diagram",
        label: "The nodes of the cluster".to_owned(),
        size,
        content: moved((MARGIN, MARGIN), &cluster.content),
    }
}

/// A text in lines of about so many characters.
fn lines(text: &str, most: usize) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match all.last_mut().filter(|line| line.chars().count() + word.chars().count() < most) {
            Some(line) => *line += &format!(" {word}"),
            None => all.push(word.to_owned()),
        }
    }
    all
}
