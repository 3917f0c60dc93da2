//! The views of an answer: the terminal, Markdown, JUnit XML and the head of a page. Each has every fact that decides or
//! weakens the verdict.

mod junit;
pub(crate) mod layout;
mod markdown;
mod page;
mod terminal;

use quorate_run::answer::{Content, Fact};

pub use junit::junit;
pub(crate) use junit::{TestCase, suite};
pub use markdown::{markdown, markdown_page};
pub(crate) use page::markup;
pub use terminal::{Extent, facts_text, terminal};

/// The label of a fact that has one.
fn label_of(fact: &Fact) -> Option<&str> {
    match &fact.content {
        Content::Entry { label, .. }
        | Content::Code { label, .. }
        | Content::Link { label, .. } => Some(label),
        _ => None,
    }
}

/// Facts that are shown together: neighbours with the same label, or requirements. Any other fact stands alone.
fn groups<'f>(facts: &'f [&'f Fact]) -> impl Iterator<Item = &'f [&'f Fact]> {
    let is_requirement = |fact: &Fact| matches!(fact.content, Content::Requirement { .. });
    facts.chunk_by(move |one, next| {
        label_of(one).is_some() && label_of(one) == label_of(next)
            || is_requirement(one) && is_requirement(next)
    })
}

/// Whether a text is an item of a numbered list, such as "2. Stop n1".
fn is_numbered(text: &str) -> bool {
    text.split_once(". ").is_some_and(|(number, _)| number.parse::<u32>().is_ok())
}

fn is_review(fact: &Fact) -> bool {
    matches!(fact.content, Content::Review { .. })
}

fn has_header(rows: &[Vec<String>]) -> bool {
    rows.first().is_some_and(|header| header.iter().any(|cell| !cell.is_empty()))
}

#[cfg(test)]
mod tests {
    use quorate_run::answer::{Answer, Facts, Rank};
    use quorate_run::judge::Headline;

    use super::*;

    /// Each fact has a word of its own, after a long text.
    fn numbered_facts(ranks: &[Rank], length: usize) -> Facts {
        let mut facts = Facts::default();
        for (place, rank) in ranks.iter().copied().enumerate() {
            let text = format!("{} fact{place}x", "word ".repeat(length));
            match place % 5 {
                0 => facts.entry(rank, "label", &text),
                1 => facts.paragraph(rank, &text),
                2 => facts.table(rank, vec![vec!["head".to_owned()], vec![text]]),
                3 => facts.listing(rank, &text),
                _ => facts.code(rank, "label", &text),
            }
        }
        facts
    }

    #[test]
    fn every_view_has_each_essential_fact_once_however_long_the_answer_is() {
        let all = [Rank::Decides, Rank::Weakens, Rank::Background];
        for number in 0..3_usize.pow(5) {
            let ranks: Vec<Rank> =
                (0..5).map(|place| all[number / 3_usize.pow(place) % 3]).collect();
            let length = [1, 40, 2000][number % 3];
            let answer = Answer::new(Headline::inconclusive("why"), numbered_facts(&ranks, length));
            let counts = |text: &str| -> Vec<usize> {
                (0..5).map(|place| text.matches(&format!("fact{place}x")).count()).collect()
            };
            let essential: Vec<usize> =
                ranks.iter().map(|rank| usize::from(*rank != Rank::Background)).collect();
            assert_eq!(counts(&terminal(&answer, Extent::Essential)), essential);
            assert_eq!(counts(&terminal(&answer, Extent::Lines(1))), essential);
            assert_eq!(counts(&markup(&answer.facts).into_string()), essential);
            for whole in [
                terminal(&answer, Extent::All),
                terminal(&answer, Extent::Lines(100_000)),
                markdown(&answer),
                junit(&answer, ("a", "b")),
            ] {
                assert_eq!(counts(&whole), [1; 5], "{whole}");
            }
        }
    }
}
