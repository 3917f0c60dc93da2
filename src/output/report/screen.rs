//! A text that can be shortened to one screen. Its least important parts give way first, and only as far as needed.

use super::layout::{entry, items};

/// The order in which parts of a text give way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Gives way even if there is room.
    Detail,
    Background,
    Helpful,
    Important,
}

#[derive(Debug, Clone, Default)]
struct Part {
    text: String,
    /// Shorter forms, each with the rank at which it takes the place of the one before.
    shorter: Vec<(Rank, String)>,
}

#[derive(Debug, Clone, Default)]
pub struct Screen {
    parts: Vec<Part>,
}

impl Screen {
    /// Begins a part that is always shown, unless it gets a shorter form.
    pub fn part(&mut self) -> &mut String {
        self.begin(Vec::new())
    }

    /// Begins a part that may be left out.
    pub fn optional(&mut self, rank: Rank) -> &mut String {
        self.begin(vec![(rank, String::new())])
    }

    fn begin(&mut self, shorter: Vec<(Rank, String)>) -> &mut String {
        let place = self.parts.len();
        self.parts.push(Part { text: String::new(), shorter });
        &mut self.parts[place].text
    }

    /// Begins a shorter form of the last part.
    ///
    /// # Panics
    /// If there is no part.
    pub fn shorter(&mut self, rank: Rank) -> &mut String {
        let forms = &mut self.parts.last_mut().expect("a part has begun").shorter;
        let place = forms.len();
        forms.push((rank, String::new()));
        &mut forms[place].1
    }

    /// Adds a list that loses its explanations first, and at the rank `last` all items but the first.
    pub(super) fn caveats(&mut self, label: &str, texts: &[String], last: Rank) {
        const SOME: usize = 4;
        let briefs: Vec<String> = texts.iter().map(|text| in_brief(text)).collect();
        let [first, others @ ..] = &briefs[..] else { return };
        items(self.part(), label, texts);
        items(self.shorter(Rank::Background), label, &briefs);
        if briefs.len() > SOME {
            let mut some = briefs[..SOME].to_vec();
            some[SOME - 1] += &format!("; and {} more", briefs.len() - SOME);
            items(self.shorter(last.min(Rank::Helpful)), label, &some);
        }
        if !others.is_empty() {
            entry(self.shorter(last), label, &format!("{first}; and {} more", others.len()));
        }
    }

    /// Lets every part be left out.
    pub fn make_optional(&mut self, rank: Rank) {
        self.parts.iter_mut().for_each(|part| part.shorter.push((rank, String::new())));
    }

    pub fn append(&mut self, other: Self) {
        self.parts.extend(other.parts);
    }

    pub fn whole(&self) -> String {
        self.parts.iter().map(|part| part.text.as_str()).collect()
    }

    /// The text in so many lines, if its parts allow that. Its last line says if something was left out.
    pub fn fitted(&self, lines_max: usize) -> String {
        let mut shown: Vec<&str> = self.parts.iter().map(|part| part.text.as_str()).collect();
        let mut text = self.whole();
        let mut hint = String::new();
        entry(&mut hint, "more", "--details prints the whole answer");
        for rank in [Rank::Detail, Rank::Background, Rank::Helpful, Rank::Important] {
            for (place, part) in self.parts.iter().enumerate().rev() {
                if rank != Rank::Detail && text.lines().count() <= lines_max {
                    return text;
                }
                let Some((_, form)) = part.shorter.iter().rfind(|(own, _)| *own == rank) else {
                    continue;
                };
                if form.lines().count() < shown[place].lines().count() {
                    shown[place] = form;
                    text = joined(&shown) + &hint;
                }
            }
        }
        text
    }
}

impl From<String> for Screen {
    fn from(text: String) -> Self {
        Self { parts: vec![Part { text, shorter: Vec::new() }] }
    }
}

/// A part that is left out may leave two empty lines, of which one stays.
fn joined(parts: &[&str]) -> String {
    let mut text = String::new();
    for part in parts {
        text += if text.ends_with("\n\n") { part.trim_start_matches('\n') } else { part };
    }
    text
}

/// A caveat without its consequence and its advice.
fn in_brief(text: &str) -> String {
    let ends = [". ", "; otherwise "].into_iter().filter_map(|end| text.find(end));
    text[..ends.min().unwrap_or(text.len())].trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_give_way_by_rank_and_only_as_far_as_needed() {
        let ranks = [Some(Rank::Background), Some(Rank::Helpful), Some(Rank::Important), None];
        for number in 0..4_usize.pow(5) {
            let chosen: Vec<usize> = (0..5).map(|place| (number >> (2 * place)) & 3).collect();
            let mut screen = Screen::default();
            for (place, rank) in chosen.iter().enumerate() {
                let part = match ranks[*rank] {
                    Some(rank) => screen.optional(rank),
                    None => screen.part(),
                };
                *part += &format!("part {place}\n").repeat(2);
            }
            for lines_max in 1..12 {
                let text = screen.fitted(lines_max);
                let (kept, cut): (Vec<usize>, Vec<usize>) =
                    (0..5).partition(|place| text.contains(&format!("part {place}")));
                let least_kept = kept.iter().map(|place| chosen[*place]).min().unwrap_or(3);
                assert!(cut.iter().all(|place| chosen[*place] <= least_kept.min(2)), "{text}");
                assert!(text.lines().count() <= lines_max || least_kept == 3, "{text}");
                assert!(cut.is_empty() || text.lines().count() + 2 > lines_max, "{text}");
                assert_eq!(text.contains("--details"), !cut.is_empty());
            }
        }
    }

    #[test]
    fn a_shortened_list_of_caveats_counts_the_rest() {
        let long = "a node is replaced before it serves any read to any of its clients";
        let texts = ["clocks agree; otherwise writes are lost", long, long].map(str::to_owned);
        let mut screen = Screen::default();
        screen.caveats("assumes", &texts, Rank::Helpful);
        assert!(screen.fitted(0).starts_with("assumes      clocks agree; and 2 more\n"));
    }
}
