//! An answer as plain text, wrapped to the width of the terminal.

use quorate_harness::support::escape;
use quorate_run::answer::{Answer, Content, Fact, Facts, Next, Rank};

use super::layout::{
    MARGIN, columns, command_entry, continued_command, entry, entry_at, in_users_words, wrap,
};
use super::{groups, has_header, is_numbered, is_review, label_of};

/// Below a longer answer, its headline is repeated.
const SCREEN_LINES: usize = 30;

/// How much background a text has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    Essential,
    /// As much as keeps the text within so many lines.
    Lines(usize),
    All,
}

pub fn terminal(answer: &Answer, extent: Extent) -> String {
    let with_background = |count: usize| {
        let mut seen = 0;
        let is_shown = |fact: &&Fact| {
            seen += usize::from(fact.rank == Rank::Background);
            fact.rank != Rank::Background || seen <= count
        };
        whole(answer, &answer.facts.iter().filter(is_shown).collect::<Vec<_>>())
    };
    match extent {
        Extent::Essential => with_background(0),
        Extent::All => with_background(usize::MAX),
        Extent::Lines(lines) => {
            let counts: Vec<usize> = (1..=answer.facts.iter().count()).collect();
            let fits = |count: &usize| with_background(*count).lines().count() <= lines;
            with_background(counts.partition_point(fits))
        }
    }
}

/// All of these facts, without a headline.
pub fn facts_text(facts: &Facts) -> String {
    body(&facts.iter().collect::<Vec<_>>())
}

fn whole(answer: &Answer, facts: &[&Fact]) -> String {
    let headline = escape::line(&answer.first_line()).into_owned();
    let mut parts = vec![wrap(&headline, 0, 2), body(facts)];
    let mut end = answer.next.as_ref().map_or_default(next);
    let lines: usize = parts.iter().chain([&end]).map(|part| part.lines().count() + 1).sum();
    if lines > SCREEN_LINES + 1 && answer.verdict().is_some() {
        let mut again = String::new();
        entry(&mut again, "result", &headline);
        end.insert_str(0, &again);
    }
    parts.push(end);
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

fn next(Next { purpose, command }: &Next) -> String {
    let mut text = String::new();
    entry(&mut text, "next", &format!("{}:", escape::line(purpose)));
    continued_command(&mut text, command);
    text
}

/// Labelled facts follow each other and their heading directly. An empty line separates all others.
fn body(facts: &[&Fact]) -> String {
    let (mut out, mut is_open) = (String::new(), false);
    for group in groups(facts).filter(|group| !is_review(group[0])) {
        let is_labelled = label_of(group[0]).is_some();
        if !(out.is_empty() || is_open && is_labelled) {
            out.push('\n');
        }
        is_open = is_labelled || matches!(group[0].content, Content::Heading { .. });
        let has_dashes = needs_dashes(group);
        for (place, fact) in group.iter().enumerate() {
            let label = label_of(fact).filter(|_| place == 0).unwrap_or_default();
            write(&mut out, label, &fact.content, has_dashes);
        }
    }
    out
}

/// Whether a reader could not tell otherwise where an entry ends: one wraps, and not all are sentences.
fn needs_dashes(group: &[&Fact]) -> bool {
    let texts = group.iter().filter_map(|fact| match &fact.content {
        Content::Entry { text, .. } => Some(text),
        _ => None,
    });
    let texts: Vec<&String> = texts.collect();
    texts.len() > 1
        && texts.iter().any(|text| MARGIN + text.chars().count() > columns())
        && !texts.iter().any(|text| is_numbered(text))
        && !texts.iter().all(|text| text.ends_with('.'))
}

fn write(out: &mut String, label: &str, content: &Content, has_dash: bool) {
    let label = &escape::line(label);
    match content {
        Content::Paragraph { text } => *out += &wrap(&escape::line(text), 0, 0),
        Content::Heading { text } => *out += &wrap(&escape::line(text), 0, 2),
        Content::Requirement { mark, text } => {
            *out += &wrap(&format!("{} {}", mark.sign(), escape::line(text)), 0, 2);
        }
        Content::Entry { text, .. } if has_dash => {
            entry_at(out, MARGIN + 2, &format!("{label:MARGIN$}-"), &escape::line(text));
        }
        Content::Entry { text, .. } => entry(out, label, &escape::line(text)),
        Content::Code { text, .. } | Content::Link { text, .. } => {
            command_entry(out, label, &escape::line(text));
        }
        Content::Proof { title, timeline, sentences } => *out += &proof(title, timeline, sentences),
        Content::Table { rows } => *out += &table(rows),
        Content::Review { .. } => {}
        Content::Grid { drawing: text, .. } | Content::Listing { text } => {
            out.extend([text.trim_end(), "\n"]);
        }
    }
}

/// The timeline comes first, since the sentences speak of its operations.
pub(super) fn proof(title: &str, timeline: &str, sentences: &[String]) -> String {
    let drawn: String = timeline.lines().flat_map(|line| ["  ", line, "\n"]).collect();
    // The sentences of a story form one paragraph. Those of an argument, which has a title, are steps.
    let told: String = if title.is_empty() {
        wrap(&sentences.join(" "), 2, 2)
    } else {
        sentences.iter().map(|sentence| wrap(sentence, 2, 4)).collect()
    };
    let title = if title.is_empty() { String::new() } else { wrap(title, 0, 0) };
    let gap = if drawn.is_empty() || told.is_empty() { "" } else { "\n" };
    format!("{title}{drawn}{gap}{told}")
}

/// The last column is wrapped. If that leaves it little room, a long first cell gets a line of its own.
fn table(rows: &[Vec<String>]) -> String {
    const GAP: usize = 3;
    const LAST_WIDTH_LEAST: usize = 20;
    let shown = |row: &Vec<String>| -> Vec<String> {
        row.iter().map(|cell| in_users_words(&escape::line(cell)).into_owned()).collect()
    };
    let rows: Vec<Vec<String>> = rows[usize::from(!has_header(rows))..].iter().map(shown).collect();
    let mut widths = vec![0; rows.iter().map(Vec::len).max().unwrap_or(0)];
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count() + GAP);
        }
    }
    let Some(last) = widths.pop() else { return String::new() };
    let needed =
        |widths: &[usize]| widths.iter().sum::<usize>() + (last - GAP).min(LAST_WIDTH_LEAST);
    if needed(&widths) > columns() {
        for width in &mut widths {
            *width -= 1;
        }
    }
    let needed = needed(&widths);
    if let Some(first) = widths.first_mut() {
        *first = first.saturating_sub(needed.saturating_sub(columns())).max(GAP - 1);
    }
    let margin: usize = widths.iter().sum();
    let mut out = String::new();
    for row in &rows {
        let mut line = String::new();
        for (cell, width) in row.iter().zip(widths.iter().copied()) {
            if cell.chars().count() < width {
                line += &format!("{cell:width$}");
            } else {
                line += &format!("{}{:width$}", wrap(cell, 0, 2), "");
            }
        }
        if let Some(cell) = row.get(widths.len()) {
            line += wrap(cell, margin, margin).get(margin..).unwrap_or_default();
        }
        out.extend([line.trim_end(), "\n"]);
    }
    out
}
