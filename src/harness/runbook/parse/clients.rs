//! The steps of clients: their operations, and changes of their groups.

use std::ops::Range;

use super::{Parser, require, usage};
use crate::protocol::{ClientGroup, Key, Level, Retries, Timestamps, named};
use crate::runbook::state::GROUPS_MAX;
use crate::runbook::{Function, Work};
use crate::support::wording::list;

/// The name of the group that every runbook has.
pub(super) const FIRST_GROUP: &str = "default";

const KEYWORDS: [&str; 8] =
    ["in", "to", "at", "everywhere", "read", "write", "retries", "timestamps"];

fn level(word: &str) -> Result<Level, String> {
    let plain: Vec<Level> = Level::ALL.into_iter().filter(|level| !level.is_serial()).collect();
    named(word, &plain, Level::name)
}

impl Parser<'_> {
    pub(super) fn operate(&self, function: Function, words: &[&str]) -> Result<Work, String> {
        let (mut rest, mut through, mut group) = (&words[1..], None, None);
        loop {
            rest = match rest {
                [first @ .., "through", node] if through.is_none() => {
                    through = Some(self.running(node)?);
                    first
                }
                [first @ .., "as", name] if group.is_none() => {
                    let place = self.groups.iter().position(|own| own == name);
                    group = Some(place.ok_or_else(|| {
                        format!("no clients \"{name}\"; expected {}, or a step `clients {name} …` first", list(&self.groups))
                    })?);
                    first
                }
                _ => break,
            };
        }
        let mut groups = self.state.groups().iter().enumerate();
        let is_stranded = groups.any(|(place, own)| {
            group.is_none_or(|only| only == place) && self.state.coordinators(*own).is_empty()
        });
        require(
            through.is_some() || !is_stranded,
            "no node is up for these clients; expected `start` first",
        )?;
        let keys = match rest {
            [] => 0..self.names.keys,
            [range] => self.keys(range)?,
            _ => return Err(usage(words)),
        };
        Ok(Work::Operate { function, keys, through, group })
    }

    fn keys(&self, text: &str) -> Result<Range<Key>, String> {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        match (first.parse(), last.parse()) {
            (Ok(first), Ok(last)) if first <= last && self.names.keys > last => Ok(first..last + 1),
            _ => Err(format!(
                "found \"{text}\"; expected keys within 0-{}, or more `keys` in [clients]",
                self.names.keys - 1
            )),
        }
    }

    /// Changes all groups, or the one that is named. A new name adds a group.
    pub(super) fn change_clients(&mut self, words: &[&str]) -> Result<(), String> {
        let parts: Vec<&str> = words[1..].iter().flat_map(|word| word.split('=')).collect();
        let (chosen, changes) = match &parts[..] {
            [] => return Err(usage(words)),
            [first, ..] if KEYWORDS.contains(first) => (0..self.groups.len(), &parts[..]),
            [name, changes @ ..] => {
                let place = self.group(name)?;
                (place..place + 1, changes)
            }
        };
        for place in chosen {
            let mut group = self.state.groups()[place];
            self.change_group(&mut group, changes)
                .map_err(|problem| problem.unwrap_or_else(|| usage(words)))?;
            self.state.groups_mut()[place] = group;
        }
        Ok(())
    }

    fn group(&mut self, name: &str) -> Result<usize, String> {
        if let Some(place) = self.groups.iter().position(|own| own == name) {
            return Ok(place);
        }
        require(
            self.groups.len() < GROUPS_MAX,
            &format!("too many groups of clients; expected at most {GROUPS_MAX}"),
        )?;
        self.groups.push(name.to_owned());
        self.state.add_group();
        Ok(self.groups.len() - 1)
    }

    /// The error has no text if the words are in no known order.
    fn change_group(
        &self,
        group: &mut ClientGroup,
        mut words: &[&str],
    ) -> Result<(), Option<String>> {
        const TIMESTAMPS: [Timestamps; 3] =
            [Timestamps::Server, Timestamps::Client, Timestamps::Hosts];
        while !words.is_empty() {
            words = match words {
                ["and" | "with", rest @ ..] => rest,
                ["everywhere", rest @ ..] => {
                    group.centre = None;
                    rest
                }
                [side @ ("read" | "write"), "at", word, rest @ ..]
                | [side @ ("read" | "write"), word, rest @ ..] => {
                    *(if *side == "read" { &mut group.read } else { &mut group.write }) =
                        Some(level(word)?);
                    rest
                }
                [how @ ("at" | "to"), word, rest @ ..] if *how == "at" || level(word).is_ok() => {
                    let both = Some(level(word)?);
                    (group.read, group.write) = (both, both);
                    rest
                }
                ["in" | "to", name, rest @ ..] => {
                    group.centre = Some(self.centre(name)? as u8);
                    rest
                }
                ["retries", word, rest @ ..] => {
                    group.retries = Some(named(word, &Retries::ALL, Retries::name)?);
                    rest
                }
                ["timestamps", word, rest @ ..] => {
                    group.timestamps = Some(named(word, &TIMESTAMPS, Timestamps::name)?);
                    rest
                }
                _ => return Err(None),
            };
        }
        Ok(())
    }
}
