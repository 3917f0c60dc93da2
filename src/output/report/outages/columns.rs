//! A table with a column for each setting. In a terminal, it goes on below once it is too wide.

use quorate_harness::support::escape;
use quorate_run::answer::Content;

use crate::view::layout::{columns, in_users_words};

const GAP: usize = 2;
/// A title is broken into lines unless it fits in so many columns, or in those of its cells.
const TITLE: usize = 14;

fn width(texts: &[String]) -> usize {
    texts.iter().map(|text| text.chars().count()).max().unwrap_or(0)
}

/// The lines of a title, which ends one after a slash or at a space.
fn lines_of(title: &str, most: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for part in title.split_inclusive(['/', ' ']) {
        match lines.last_mut() {
            Some(line)
                if line.is_empty()
                    || part == "◀"
                    || line.chars().count() + part.trim_end().chars().count() <= most =>
            {
                *line += part;
            }
            _ => lines.push(part.to_owned()),
        }
    }
    lines.into_iter().map(|line| line.trim_end().to_owned()).collect()
}

/// The first row has the titles.
pub(in crate::report) fn by_setting(rows: Vec<Vec<String>>) -> Content {
    let column = |place: usize| {
        let mut cells: Vec<String> = rows
            .iter()
            .map(|row| in_users_words(&escape::line(&row[place])).into_owned())
            .collect();
        let title = cells.remove(0);
        let room =
            if rows[0].len() == 2 || place == 0 { columns() / 2 } else { width(&cells).max(TITLE) };
        let title = lines_of(&title, room);
        (width(&title).max(width(&cells)) + GAP, title, cells)
    };
    let (first, mut parts) = (column(0), Vec::<Vec<_>>::new());
    for next in (1..rows[0].len()).map(column) {
        let fits = |part: &&mut Vec<(usize, _, _)>| {
            part.iter().map(|own| own.0).sum::<usize>() + next.0 <= columns() + GAP
        };
        match parts.last_mut().filter(fits) {
            Some(part) => part.push(next),
            None => parts.push(vec![first.clone(), next]),
        }
    }
    let draw = |part: &Vec<(usize, Vec<String>, Vec<String>)>| {
        let height = part.iter().map(|(_, title, _)| title.len()).max().unwrap_or(0);
        let line = |line: usize| {
            let cell = |(width, title, cells): &(usize, Vec<String>, Vec<String>)| {
                let text = line.checked_sub(height).map_or(title.get(line), |row| cells.get(row));
                format!("{:width$}", text.map_or("", String::as_str))
            };
            part.iter().map(cell).collect::<String>().trim_end().to_owned() + "\n"
        };
        (0..height + rows.len() - 1).map(line).collect::<String>()
    };
    Content::Grid { drawing: parts.iter().map(draw).collect::<Vec<_>>().join("\n"), rows }
}
