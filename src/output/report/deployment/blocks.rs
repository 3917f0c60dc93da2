//! The parts of an answer, so that text and Markdown say the same.

use maud::{Markup, html};
use quorate_harness::support::escape;
use quorate_harness::support::wording::capitalised;

use crate::report::layout::in_users_words;
use crate::report::text::command_entry;
use crate::report::{Rank, Screen, entry, items, wrap};

#[derive(Debug, Clone)]
pub(super) enum Block {
    /// An empty line, if anything follows.
    Break,
    Heading(String),
    /// A label and its lines; nothing if there are none.
    Entry(&'static str, Vec<String>),
    /// The same with a dash before each line.
    List(&'static str, Vec<String>),
    /// A label and numbered lines, each perhaps with a command; nothing if there are none.
    Steps(&'static str, Vec<(String, Option<String>)>),
    /// A label and the addresses of pages; nothing if there are none.
    Links(&'static str, Vec<&'static str>),
    /// Rows of cells, the header first.
    Table(Vec<Vec<String>>),
    /// A list that a screen may shorten.
    Caveats(&'static str, Vec<String>),
    /// A block, and what takes its place if the screen is full.
    Shortened(Rank, Box<[Block; 2]>),
}

impl Block {
    pub(super) fn entry(label: &'static str, lines: impl IntoIterator<Item = String>) -> Self {
        Self::Entry(label, lines.into_iter().collect())
    }

    pub(super) fn or_shorter(self, rank: Rank, shorter: Self) -> Self {
        Self::Shortened(rank, Box::new([self, shorter]))
    }

    pub(super) fn optional(self, rank: Rank) -> Self {
        self.or_shorter(rank, Self::Break)
    }

    fn whole(&self) -> &Self {
        if let Self::Shortened(_, forms) = self { &forms[0] } else { self }
    }
}

pub(super) fn text(blocks: &[Block]) -> String {
    screen(blocks).whole()
}

pub(super) fn screen(blocks: &[Block]) -> Screen {
    let mut screen = Screen::default();
    let mut is_apart = false;
    for block in blocks {
        let own = text_of(block);
        is_apart |= matches!(block.whole(), Block::Break | Block::Heading(_) | Block::Table(_));
        if own.is_empty() {
            continue;
        }
        if is_apart {
            screen.part().push('\n');
        }
        is_apart = matches!(block.whole(), Block::Table(_));
        if let Block::Caveats(label, lines) = block {
            screen.caveats(label, &escaped(lines), Rank::Important);
            continue;
        }
        *screen.part() += &own;
        if let Block::Shortened(rank, forms) = block {
            *screen.shorter(*rank) += &text_of(&forms[1]);
        }
    }
    screen
}

fn escaped(lines: &[String]) -> Vec<String> {
    lines.iter().map(|line| escape::line(line).into_owned()).collect()
}

fn text_of(block: &Block) -> String {
    let mut own = String::new();
    match block.whole() {
        Block::Break | Block::Shortened(..) => {}
        Block::Heading(text) => own = wrap(&escape::line(text), 0, 2),
        Block::Entry(label, lines) => {
            for (place, line) in lines.iter().enumerate() {
                let add = if line.starts_with("quorate ") { command_entry } else { entry };
                add(&mut own, if place == 0 { label } else { "" }, &escape::line(line));
            }
        }
        Block::List(label, lines) | Block::Caveats(label, lines) => {
            items(&mut own, label, &escaped(lines));
        }
        Block::Steps(label, steps) => {
            for (place, (line, command)) in steps.iter().enumerate() {
                entry(&mut own, if place == 0 { label } else { "" }, &escape::line(line));
                if let Some(command) = command {
                    command_entry(&mut own, "", &format!("   {}", escape::line(command)));
                }
            }
        }
        Block::Links(label, pages) => {
            for (place, page) in pages.iter().enumerate() {
                entry(&mut own, if place == 0 { label } else { "" }, page);
            }
        }
        Block::Table(rows) => {
            let row =
                |row: &Vec<String>| row.iter().map(|it| in_users_words(it).into_owned()).collect();
            own = columns(&rows.iter().map(row).collect::<Vec<_>>());
        }
    }
    own
}

/// The last column is wrapped.
fn columns(rows: &[Vec<String>]) -> String {
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count() + 2).max().unwrap_or(0);
    let line = |row: &Vec<String>| {
        let Some((last, first)) = row.split_last() else { return String::new() };
        let first: Vec<String> = first
            .iter()
            .enumerate()
            .map(|(column, cell)| format!("{:1$}", escape::line(cell), width(column)))
            .collect();
        let (first, margin) = (first.concat(), (0..first.len()).map(width).sum());
        format!("{first}{}", &wrap(&escape::line(last), margin, margin)[margin..])
            .trim_end()
            .to_owned()
            + "\n"
    };
    rows.iter().map(line).collect()
}

pub(super) fn markdown(headline: &str, blocks: &[Block]) -> String {
    let mut parts = vec![format!("# {}\n", escape::markdown(headline))];
    for block in blocks {
        parts.push(match block.whole() {
            Block::Break | Block::Shortened(..) => continue,
            Block::Heading(text) => format!("## {}\n", escape::markdown(text)),
            Block::Entry(label, lines)
            | Block::List(label, lines)
            | Block::Caveats(label, lines) => match &lines[..] {
                [] => continue,
                [line] => {
                    format!("**{}:** {}\n", capitalised(label), escape::markdown(line))
                }
                _ => {
                    let item = |line: &String| {
                        let is_numbered = line
                            .split_once(". ")
                            .is_some_and(|(number, _)| number.parse::<u32>().is_ok());
                        format!(
                            "{}{}\n",
                            if is_numbered { "" } else { "- " },
                            escape::markdown(line)
                        )
                    };
                    format!(
                        "**{}:**\n\n{}",
                        capitalised(label),
                        lines.iter().map(item).collect::<String>()
                    )
                }
            },
            Block::Links(_, pages) if pages.is_empty() => continue,
            Block::Links(label, pages) => {
                format!("**{}:** <{}>\n", capitalised(label), pages.join(">, <"))
            }
            Block::Steps(_, steps) if steps.is_empty() => continue,
            Block::Steps(label, steps) => {
                let item = |(line, command): &(String, Option<String>)| {
                    let code = |command: &String| {
                        format!(" `{}`", escape::line(command).replace('`', "'"))
                    };
                    format!(
                        "{}{}\n",
                        escape::markdown(line),
                        command.as_ref().map(code).unwrap_or_default()
                    )
                };
                format!(
                    "**{}:**\n\n{}",
                    capitalised(label),
                    steps.iter().map(item).collect::<String>()
                )
            }
            Block::Table(rows) => {
                let line = |row: &Vec<String>| {
                    format!(
                        "| {} |\n",
                        row.iter()
                            .map(|cell| escape::markdown(cell))
                            .collect::<Vec<_>>()
                            .join(" | ")
                    )
                };
                let body: String = rows[1..].iter().map(line).collect();
                format!("{}{}|\n{body}", line(&rows[0]), "|---".repeat(rows[0].len()))
            }
        });
    }
    parts.join("\n")
}

/// For a page, on which lines wrap at any width.
pub(super) fn markup(blocks: &[Block]) -> Markup {
    let shown = |text: &str| in_users_words(&escape::line(text)).into_owned();
    let entry = |label: &str, lines: &[String]| {
        html! { @if !lines.is_empty() { dl { dt { (label) } dd { @for line in lines { p { (shown(line)) } } } } } }
    };
    html! { @for block in blocks { @match block.whole() {
        Block::Break | Block::Shortened(..) => {}
        Block::Heading(text) => h3 { (shown(text)) }
        Block::Entry(label, lines) | Block::List(label, lines) | Block::Caveats(label, lines) => { (entry(label, lines)) }
        Block::Links(label, pages) => { (entry(label, &pages.iter().map(ToString::to_string).collect::<Vec<_>>())) }
        Block::Steps(_, steps) if steps.is_empty() => {}
        Block::Steps(label, steps) => dl { dt { (label) } dd { @for (line, command) in steps {
            p { (shown(line)) @if let Some(command) = command { br; code { (escape::line(command)) } } }
        } } }
        Block::Table(rows) => table {
            thead { tr { @for cell in &rows[0] { @if cell.is_empty() { td {} } @else { th { (shown(cell)) } } } } }
            tbody { @for row in &rows[1..] { tr { @for cell in row { td { (shown(cell)) } } } } }
        }
    } } }
}
