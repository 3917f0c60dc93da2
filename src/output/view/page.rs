//! The facts of an answer in the head of a page.

use maud::{Markup, html};
use quorate_harness::support::escape;
use quorate_run::answer::{Content, Fact, Facts, Rank};
use quorate_run::judge::Mark;

use super::layout::in_users_words;
use super::{groups, has_header, is_review, label_of};

/// All that decides or weakens. The rest of a page is its background.
pub(crate) fn markup(facts: &Facts) -> Markup {
    let facts: Vec<&Fact> =
        facts.iter().filter(|fact| fact.rank != Rank::Background || is_review(fact)).collect();
    html! { div.facts-of-answer { @for group in groups(&facts) {
        @let items = html! { @for fact in group { (item(&fact.content)) } };
        @match label_of(group[0]) {
            Some(label) => dl { dt { (shown(label)) } dd { (items) } }
            None => (items),
        }
    } } }
}

fn shown(text: &str) -> String {
    in_users_words(&escape::line(text)).into_owned()
}

/// A text, with what stands in backticks as code.
fn prose(text: &str) -> Markup {
    let text = shown(text);
    let parts: Vec<&str> = text.split('`').collect();
    html! {
        @if parts.len().is_multiple_of(2) { (text) } @else {
            @for (place, part) in parts.iter().enumerate() { @if place.is_multiple_of(2) { (part) } @else { code { (part) } } }
        }
    }
}

fn item(content: &Content) -> Markup {
    let tone = |mark: &Mark| match mark {
        Mark::Holds => "good",
        Mark::Violated => "bad",
        Mark::Inconclusive => "open",
    };
    html! { @match content {
        Content::Paragraph { text } | Content::Entry { text, .. } | Content::Link { text, .. } => p { (prose(text)) }
        Content::Heading { text } => p { strong { (shown(text)) } }
        Content::Requirement { mark, text } => p { b class=(tone(mark)) { (mark.sign()) } " " (prose(text)) }
        Content::Code { text, .. } => p { code { (escape::line(text)) } }
        Content::Proof { title, timeline, sentences } => {
            @if !title.is_empty() { p { strong { (shown(title)) } } }
            @if !timeline.is_empty() { pre tabindex="0" { (escape::terminal(timeline)) } }
            p { (prose(&sentences.join(" "))) }
        }
        Content::Table { rows } | Content::Grid { rows, .. } => div.rows tabindex="0" { table {
            @if has_header(rows) {
                thead { tr { @for cell in &rows[0] { @if cell.is_empty() { td {} } @else { th { (shown(cell)) } } } } }
            }
            tbody { @for row in rows.iter().skip(1) { tr { @for cell in row { td { (shown(cell)) } } } } }
        } }
        Content::Listing { text } => pre tabindex="0" { (escape::terminal(text)) }
        // A page draws the cluster by itself.
        Content::Review { version, command, .. } => p { "Made by quorate " (version) " with " code { (escape::line(command)) } }
    } }
}
