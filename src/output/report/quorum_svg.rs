//! A quorum system as SVG: nodes as columns and quorums as rows, below the read and the write quorum with the smallest
//! intersection. Follows the reader's preference for dark or light.

use maud::{Markup, html};
use quorate_harness::quorum::{
    Explanation, Intersection, Names, NodeSet, QuorumProperties, TooMany,
};
use quorate_harness::support::wording::percent;

use super::chart::svg::{Picture, circle, line, path, rect, text};
use super::chart::{THEME, Xy};

/// At most this many read quorums are drawn, and as many write quorums.
const ROWS_MAX: usize = 14;
/// Space left of the first column.
const LEFT: usize = 184;
/// Space right of the last column.
const RIGHT: usize = 80;
/// Height of a row.
const ROW: usize = 26;
/// Narrower pictures would truncate most titles.
const WIDTH_MIN: usize = 640;

/// The system as an SVG document.
pub fn drawing(explanation: &Explanation<'_>) -> String {
    Drawing::new(explanation).draw()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    Write,
}

impl Kind {
    fn class(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
        }
    }
}

/// A picture that is drawn from the top down.
struct Drawing<'a> {
    explanation: &'a Explanation<'a>,
    names: &'a Names,
    /// Width of a column.
    column: usize,
    width: usize,
    /// Where the next part begins.
    y: usize,
    parts: Vec<Markup>,
}

impl<'a> Drawing<'a> {
    fn new(explanation: &'a Explanation<'a>) -> Self {
        let names = &explanation.subject.system.names;
        let longest = names.iter().map(|name| name.chars().count()).max().unwrap_or(0);
        let column = (9 * longest + 16).clamp(if names.len() > 16 { 34 } else { 64 }, 160);
        let width = (LEFT + column * names.len() + RIGHT).max(WIDTH_MIN);
        Self { explanation, names, column, width, y: 0, parts: Vec::new() }
    }

    fn draw(mut self) -> String {
        self.heading();
        self.pair();
        let explanation = self.explanation;
        self.matrix(Kind::Read, &explanation.reads);
        self.matrix(Kind::Write, &explanation.writes);
        let label = self.explanation.subject.system.to_string();
        let content = html! { title { (label) } @for part in &self.parts { "\n" (part) } };
        Picture { class: "quorums", label, size: xy(self.width, self.y + 8), content }
            .file(&[THEME, include_str!("style/quorum.css")].concat())
    }

    /// The middle of a node's column.
    fn x(&self, node: usize) -> usize {
        LEFT + self.column * node + self.column / 2
    }

    /// The right edge of the figures behind the columns.
    fn after_columns(&self) -> usize {
        LEFT + self.column * self.names.len() + 56
    }

    fn text(&mut self, x: usize, y: usize, class: &str, words: &str) {
        self.parts.push(text(class, xy(x, y), words));
    }

    fn dot(&mut self, x: usize, y: usize, radius: usize, class: &str) {
        self.parts.push(circle(class, xy(x, y), radius as f64));
    }

    fn heading(&mut self) {
        let system = &self.explanation.subject.system;
        let title = match system.as_thresholds() {
            Some(_) => system.to_string(),
            None => format!("{} nodes, reads {}", system.n(), system.reads.show(self.names)),
        };
        let title = shortened(&title, self.width / 13);
        self.text(24, 40, "title", &title);
        let (class, verdict) = match self.explanation.reads_meet_writes {
            Ok(Intersection { nodes: 0, .. }) => {
                ("verdict bad", "A read can miss a completed write".to_owned())
            }
            Ok(Intersection { nodes, .. }) => {
                let nodes = super::counted(u64::from(nodes), "node");
                (
                    "verdict good",
                    format!("Every read quorum intersects every write quorum, in at least {nodes}"),
                )
            }
            Err(TooMany) => {
                ("verdict", "Too many quorums to decide whether they intersect".to_owned())
            }
        };
        self.text(24, 66, class, &verdict);
        self.y = 92;
    }

    /// The read and the write quorum with the smallest intersection, as large circles.
    fn pair(&mut self) {
        let Ok(meeting) = self.explanation.reads_meet_writes else {
            self.nodes();
            return;
        };
        let (read, write) = (meeting.first, meeting.second);
        let (top, middle) = (self.y, self.y + 34);
        let radius = (self.column / 2 - 6).min(24);
        for node in 0..self.names.len() {
            let x = self.x(node);
            match (read.contains(node), write.contains(node)) {
                (true, true) => self.halves(x, middle, radius),
                (true, false) => self.dot(x, middle, radius, "read"),
                (false, true) => self.dot(x, middle, radius, "write"),
                (false, false) => self.dot(x, middle, radius, "node"),
            }
            let class = if read.union(write).contains(node) { "name on" } else { "name" };
            let name = self.names[node].to_owned();
            self.text(x, middle, class, &name);
        }
        let label = if meeting.always() { "smallest intersection" } else { "disjoint quorums" };
        self.text(24, middle - 6, "soft", label);
        self.text(24, middle + 12, "soft", &format!("read {}, write {}", read.len(), write.len()));
        self.frame(top, 68, meeting.always());
        self.y += 88;
    }

    /// A frame around all columns.
    fn frame(&mut self, y: usize, height: usize, meets: bool) {
        let class = if meets { "pair meets" } else { "pair" };
        let (x, width) = (LEFT - 4, self.column * self.names.len() + 8);
        self.parts.push(rect(class, xy(x, y), xy(width, height), 12));
    }

    /// A node in both quorums: the left half is the read quorum, the right half the write quorum.
    fn halves(&mut self, x: usize, y: usize, radius: usize) {
        let (top, bottom) = (y - radius, y + radius);
        for (kind, sweep) in [(Kind::Read, 0), (Kind::Write, 1)] {
            let half = format!("M{x} {top} A{radius} {radius} 0 0 {sweep} {x} {bottom} Z");
            self.parts.push(path(kind.class(), &half));
        }
    }

    /// The names of the nodes.
    fn nodes(&mut self) {
        for node in 0..self.names.len() {
            let name = self.names[node].to_owned();
            self.text(self.x(node), self.y + 10, "name", &name);
        }
        self.y += 40;
    }

    /// A row for each minimal quorum.
    fn matrix(&mut self, kind: Kind, side: &QuorumProperties) {
        self.parts.push(line("line", xy(24, self.y), xy(self.width - 24, self.y)));
        let Ok(quorums) = &side.quorums else {
            let name = format!("{} quorums: too many to draw", kind.class());
            self.text(24, self.y + 26, "soft", &name);
            self.y += 44;
            return;
        };
        let name = super::counted(quorums.len() as u64, &format!("{} quorum", kind.class()));
        self.text(24, self.y + 42, &format!("verdict {}", kind.class()), &name);
        let asked = self.after_columns();
        self.text(asked, self.y + 18, "soft end", "chosen");
        self.y += 24;
        for quorum in chosen(quorums, self.in_pair(kind)) {
            self.row(kind, quorum);
        }
        if quorums.len() > ROWS_MAX {
            let more = format!("and {} more", quorums.len() - ROWS_MAX);
            let x = self.x(0) - 8;
            self.text(x, self.y + 16, "soft", &more);
            self.y += ROW;
        }
        self.y += 16;
    }

    /// The read or write quorum of the pair above.
    fn in_pair(&self, kind: Kind) -> Option<NodeSet> {
        let meeting = self.explanation.reads_meet_writes.ok()?;
        Some(if kind == Kind::Read { meeting.first } else { meeting.second })
    }

    fn row(&mut self, kind: Kind, quorum: NodeSet) {
        let (class, y) = (kind.class(), self.y + ROW / 2);
        for node in (0..self.names.len()).filter(|node| !quorum.contains(*node)) {
            self.dot(self.x(node), y, 3, "faint");
        }
        if let Some((first, last)) = quorum.iter().next().zip(quorum.iter().last()) {
            self.parts.push(line(
                &format!("bar {class}"),
                xy(self.x(first), y),
                xy(self.x(last), y),
            ));
        }
        for node in quorum.iter() {
            self.dot(self.x(node), y, 8, class);
        }
        if let Some(probability) = self.probability(kind, quorum) {
            let x = self.after_columns();
            self.text(x, y + 5, "soft end", &percent(probability, 0));
        }
        if self.in_pair(kind) == Some(quorum) {
            let meets = self.explanation.reads_meet_writes.is_ok_and(|meeting| meeting.always());
            self.frame(y - 12, 24, meets);
        }
        self.y += ROW;
    }

    /// The probability with which the optimal strategy chooses this quorum.
    fn probability(&self, kind: Kind, quorum: NodeSet) -> Option<f64> {
        let strategy = &self.explanation.best.as_ref().ok()?.strategy;
        let choice = if kind == Kind::Read { &strategy.reads } else { &strategy.writes };
        choice.iter().find(|(set, _)| *set == quorum).map(|(_, probability)| *probability)
    }
}

fn xy(x: usize, y: usize) -> Xy {
    (x as f64, y as f64)
}

/// The quorums to draw: `seen`, and as many others as fit.
fn chosen(quorums: &[NodeSet], seen: Option<NodeSet>) -> Vec<NodeSet> {
    let mut chosen: Vec<NodeSet> = quorums.iter().copied().take(ROWS_MAX).collect();
    if let Some(seen) = seen
        && quorums.contains(&seen)
        && !chosen.contains(&seen)
        && let Some(last) = chosen.last_mut()
    {
        *last = seen;
    }
    chosen
}

/// Truncates a text to this many characters.
fn shortened(text: &str, length: usize) -> String {
    if text.chars().count() <= length {
        return text.to_owned();
    }
    text.chars().take(length - 1).chain(['…']).collect()
}
