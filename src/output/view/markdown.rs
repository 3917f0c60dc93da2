//! An answer as Markdown, for a job summary or a design review.

use maud::{PreEscaped, html};
use quorate_harness::support::escape;
use quorate_harness::support::wording::capitalised;
use quorate_run::answer::{Answer, Content, Fact, Next, Rank};

use super::layout::in_users_words;
use super::terminal::proof;
use super::{groups, is_numbered, is_review, label_of};

/// A section of a job summary. Its background is folded away.
pub fn markdown(answer: &Answer) -> String {
    let (background, essential): (Vec<&Fact>, Vec<&Fact>) =
        answer.facts.iter().partition(|fact| fact.rank == Rank::Background && !is_review(fact));
    let mut out = document(answer, &essential, 3);
    if !background.is_empty() {
        let details = body(&background, 4).join("\n");
        let folded =
            html! { details { summary { "Details" } (PreEscaped(format!("\n\n{details}\n"))) } };
        out += &format!("\n{}\n", folded.0);
    }
    // Another section may be appended.
    out + "\n"
}

/// A page of its own, with all facts in their order.
pub fn markdown_page(answer: &Answer) -> String {
    document(answer, &answer.facts.iter().collect::<Vec<_>>(), 1)
}

fn document(answer: &Answer, facts: &[&Fact], level: usize) -> String {
    let mut parts = vec![format!("{} {}\n", "#".repeat(level), text(&answer.first_line()))];
    parts.extend(body(facts, level + 1));
    if let Some(Next { purpose, command }) = &answer.next {
        parts.push(format!("**Next:** {}:\n\n{}", text(purpose), escape::markdown_block(command)));
    }
    parts.join("\n")
}

fn text(text: &str) -> String {
    escape::markdown(&in_users_words(text))
}

/// `level` is that of the headings.
fn body(facts: &[&Fact], level: usize) -> Vec<String> {
    let part = |group: &[&Fact]| {
        let items: Vec<String> = group.iter().map(|fact| item(&fact.content, level)).collect();
        let label = label_of(group[0]).map(|label| text(&capitalised(label)));
        match (label, &items[..]) {
            (Some(label), [only]) => format!("**{label}:** {only}\n"),
            (Some(label), _) => format!("**{label}:**\n\n{}", list(group, &items)),
            (None, _) => items.concat(),
        }
    };
    groups(facts).map(part).collect()
}

/// Code belongs to the entry before it, as the command of a step does.
fn list(group: &[&Fact], items: &[String]) -> String {
    let (mut lines, mut follows_entry) = (Vec::<String>::new(), false);
    for (fact, item) in group.iter().zip(items) {
        match (&fact.content, lines.last_mut()) {
            (Content::Code { .. }, Some(last)) if follows_entry => *last += &format!(" {item}"),
            (Content::Entry { text, .. }, _) if is_numbered(text) => lines.push(item.clone()),
            _ => lines.push(format!("- {item}")),
        }
        follows_entry = matches!(fact.content, Content::Entry { .. });
    }
    lines.join("\n") + "\n"
}

fn item(content: &Content, level: usize) -> String {
    match content {
        Content::Paragraph { text: own } => text(own) + "\n",
        Content::Heading { text: own } => format!("{} {}\n", "#".repeat(level), text(own)),
        Content::Requirement { mark, text: own } => format!("- {} {}\n", mark.sign(), text(own)),
        Content::Entry { text: own, .. } => text(own),
        Content::Code { text, .. } => escape::markdown_code(text.trim_start()),
        Content::Link { text, .. } => format!("<{text}>"),
        Content::Proof { title, timeline, sentences } => {
            escape::markdown_block(&proof(title, timeline, sentences))
        }
        Content::Table { rows } | Content::Grid { rows, .. } => table(rows),
        Content::Listing { text } => escape::markdown_block(text),
        // The picture has only letters and digits of the user.
        Content::Review { picture, version, command } => {
            format!(
                "```mermaid\n{picture}```\n\nMade by quorate {version} with:\n\n{}",
                escape::markdown_block(command)
            )
        }
    }
}

fn table(rows: &[Vec<String>]) -> String {
    let Some((header, others)) = rows.split_first() else { return String::new() };
    let line = |row: &Vec<String>| {
        let cells: Vec<String> = row.iter().map(|cell| text(cell)).collect();
        format!("| {} |\n", cells.join(" | "))
    };
    let body: String = others.iter().map(line).collect();
    format!("{}{}|\n{body}", line(header), "|---".repeat(header.len()))
}
