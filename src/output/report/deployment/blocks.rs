//! The parts of an answer, so that text and Markdown say the same.

use quorate_engine::support::escape;
use quorate_engine::support::wording::capitalised;

use crate::report::layout::in_users_words;
use crate::report::text::command_entry;
use crate::report::{entry, items, wrap};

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
}

impl Block {
    pub(super) fn entry(label: &'static str, lines: impl IntoIterator<Item = String>) -> Self {
        Self::Entry(label, lines.into_iter().collect())
    }
}

pub(super) fn text(blocks: &[Block]) -> String {
    let (mut out, mut is_apart) = (String::new(), false);
    for block in blocks {
        let mut own = String::new();
        match block {
            Block::Break => {}
            Block::Heading(text) => own = wrap(&escape::line(text), 0, 2),
            Block::Entry(label, lines) => {
                for (place, line) in lines.iter().enumerate() {
                    let add = if line.starts_with("quorate ") { command_entry } else { entry };
                    add(&mut own, if place == 0 { label } else { "" }, &escape::line(line));
                }
            }
            Block::List(label, lines) => {
                items(
                    &mut own,
                    label,
                    &lines.iter().map(|it| escape::line(it).to_string()).collect::<Vec<_>>(),
                );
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
                let row = |row: &Vec<String>| {
                    row.iter().map(|it| in_users_words(it).into_owned()).collect()
                };
                own = columns(&rows.iter().map(row).collect::<Vec<_>>());
            }
        }
        is_apart |= matches!(block, Block::Break | Block::Heading(_) | Block::Table(_));
        if !own.is_empty() {
            out += &format!("{}{own}", if is_apart { "\n" } else { "" });
            is_apart = matches!(block, Block::Table(_));
        }
    }
    out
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
        parts.push(match block {
            Block::Break => continue,
            Block::Heading(text) => format!("## {}\n", escape::markdown(text)),
            Block::Entry(label, lines) | Block::List(label, lines) => match &lines[..] {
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
