//! The answer of a command: a headline, and facts with ranks. The terminal, Markdown, JUnit, the head of a page, the JSON and
//! the exit code all come from this one value. An answer is short because a view selects facts. No view cuts one.

use quorate_checker::Explanation;
use quorate_harness::support::wording::sentence;
use quorate_workload::Caveats;
use serde::{Deserialize, Serialize};

use crate::judge::{Headline, Mark};

/// The labels of the facts that qualify a verdict.
pub const WARNING: &str = "warning";
pub const NOT_TESTED: &str = "not tested";
pub const ASSUMES: &str = "assumes";
pub const FOUND: &str = "found";
/// The label of a published bug that a finding resembles.
pub const PUBLISHED: &str = "published";
pub const FAILURES: &str = "failures";

/// What a fact does for the verdict. Every view has the first two ranks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Rank {
    Decides,
    Weakens,
    Background,
}

impl Rank {
    /// This rank, or else background.
    #[must_use]
    pub fn only_if(self, condition: bool) -> Self {
        if condition { self } else { Self::Background }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fact {
    pub rank: Rank,
    #[serde(flatten)]
    pub content: Content,
}

/// Any text may come from a user's file or server, so each view escapes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Content {
    /// A text that stands by itself, such as the name of the cluster.
    Paragraph {
        text: String,
    },
    /// Names what the following facts are about.
    Heading {
        text: String,
    },
    Requirement {
        mark: Mark,
        text: String,
    },
    /// Neighbours with the same label form a list.
    Entry {
        label: String,
        text: String,
    },
    /// A command or a path, which must stay fit to be pasted.
    Code {
        label: String,
        text: String,
    },
    Link {
        label: String,
        text: String,
    },
    /// A counterexample. The title may be empty.
    Proof {
        title: String,
        timeline: String,
        sentences: Vec<String>,
    },
    /// The header comes first, and may have only empty cells.
    Table {
        rows: Vec<Vec<String>>,
    },
    /// A table that has a layout of its own in a terminal.
    Grid {
        drawing: String,
        rows: Vec<Vec<String>>,
    },
    /// Lines whose layout matters, such as a script or a log.
    Listing {
        text: String,
    },
    /// What a page needs to stand alone in a design review. It is background, and a terminal has none of it.
    Review {
        /// The cluster, in Mermaid.
        picture: String,
        version: String,
        command: String,
    },
}

/// A command, and what it achieves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Next {
    pub purpose: String,
    pub command: String,
}

/// The first line of an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lead {
    Verdict(Headline),
    /// Nothing was required, so nothing is judged.
    Statement(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub lead: Lead,
    pub facts: Facts,
    pub next: Option<Next>,
}

/// Facts in the order in which they are read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts(Vec<Fact>);

impl Answer {
    pub fn new(headline: Headline, facts: Facts) -> Self {
        Self { lead: Lead::Verdict(headline), facts, next: None }
    }

    pub fn verdict(&self) -> Option<&Headline> {
        match &self.lead {
            Lead::Verdict(headline) => Some(headline),
            Lead::Statement(_) => None,
        }
    }

    pub fn first_line(&self) -> String {
        match &self.lead {
            Lead::Verdict(headline) => headline.to_string(),
            Lead::Statement(text) => text.clone(),
        }
    }

    pub fn exit_code(&self) -> u8 {
        self.verdict().map_or(0, Headline::exit_code)
    }
}

impl Facts {
    pub fn iter(&self) -> impl Iterator<Item = &Fact> {
        self.0.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn add(&mut self, rank: Rank, content: Content) {
        self.0.push(Fact { rank, content });
    }

    pub fn append(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Adds facts, of which none gets a higher rank than this one.
    pub fn append_at_most(&mut self, rank: Rank, other: Self) {
        other.0.into_iter().for_each(|fact| self.add(fact.rank.max(rank), fact.content));
    }

    /// The facts that a condition accepts.
    #[must_use]
    pub fn such(&self, is_kept: &dyn Fn(&Fact) -> bool) -> Self {
        Self(self.0.iter().filter(|fact| is_kept(fact)).cloned().collect())
    }

    /// What JSON has: all that decides or weakens. Paths and commands have fields of their own there.
    #[must_use]
    pub fn essential(&self) -> Self {
        self.such(&|fact| {
            fact.rank != Rank::Background && !matches!(fact.content, Content::Code { .. })
        })
    }

    pub fn paragraph(&mut self, rank: Rank, text: &str) {
        self.add(rank, Content::Paragraph { text: text.to_owned() });
    }

    pub fn heading(&mut self, rank: Rank, text: &str) {
        self.add(rank, Content::Heading { text: text.to_owned() });
    }

    /// An empty text adds nothing.
    pub fn entry(&mut self, rank: Rank, label: &str, text: &str) {
        if !text.is_empty() {
            self.add(rank, Content::Entry { label: label.to_owned(), text: text.to_owned() });
        }
    }

    pub fn entries(&mut self, rank: Rank, label: &str, texts: &[String]) {
        for text in texts {
            self.entry(rank, label, text);
        }
    }

    /// Adds clauses as sentences.
    pub fn sentences(&mut self, rank: Rank, label: &str, clauses: &[String]) {
        for clause in clauses {
            self.entry(rank, label, &sentence(clause));
        }
    }

    pub fn code(&mut self, rank: Rank, label: &str, text: &str) {
        self.add(rank, Content::Code { label: label.to_owned(), text: text.to_owned() });
    }

    pub fn table(&mut self, rank: Rank, rows: Vec<Vec<String>>) {
        self.add(rank, Content::Table { rows });
    }

    /// An empty text adds nothing.
    pub fn listing(&mut self, rank: Rank, text: &str) {
        let text = text.trim_matches('\n');
        if !text.is_empty() {
            self.add(rank, Content::Listing { text: text.to_owned() });
        }
    }

    pub fn proof(&mut self, rank: Rank, explanation: &Explanation) {
        let Explanation { title, story, timeline } = explanation.clone();
        self.add(rank, Content::Proof { title, timeline, sentences: story });
    }

    /// Adds the caveats of a result. They qualify a pass, whereas a violation stands without them.
    pub fn caveats(&mut self, mark: Mark, caveats: &Caveats) {
        let rank = Rank::Weakens.only_if(mark != Mark::Violated);
        self.sentences(rank, FOUND, &caveats.found);
        // Operations always fail under faults. That only needs attention if it may have prevented an answer.
        let is_open = mark == Mark::Inconclusive;
        self.entries(Rank::Weakens.only_if(is_open), FAILURES, &caveats.failures);
        self.sentences(rank, NOT_TESTED, &caveats.not_tested);
        self.sentences(rank, ASSUMES, &caveats.assumes);
        self.warn(&caveats.warnings);
    }

    /// Adds warnings about the question or the evidence, before all other entries. One that a fact already states takes the
    /// place of that fact.
    pub fn warn(&mut self, warnings: &[String]) {
        for warning in warnings {
            let text = sentence(warning);
            let is_same = |fact: &Fact| matches!(&fact.content, Content::Entry { text: own, .. } if sentence(own) == text);
            if self.0.iter().any(|fact| is_same(fact) && fact.rank != Rank::Background) {
                continue;
            }
            self.0.retain(|fact| !is_same(fact));
            let is_later = |fact: &Fact| match &fact.content {
                Content::Entry { label, .. } => label != WARNING && fact.rank != Rank::Background,
                Content::Heading { .. } | Content::Code { .. } => true,
                _ => false,
            };
            let place = self.0.iter().position(is_later).unwrap_or(self.0.len());
            let content = Content::Entry { label: WARNING.to_owned(), text };
            self.0.insert(place, Fact { rank: Rank::Weakens, content });
        }
    }
}
