//! Finds the steps of a change: the fewest after each of which all is safe, preferring those that keep a node to spare.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use super::state::{State, Transition, Written};
use crate::databases::settings::Growth;

/// A state that survives fewer failures than the first and the last one costs as much as so many steps.
const FRAGILE: usize = 4;
/// The search gives up after so many states.
const STATES_MOST: usize = 20_000;

impl Transition {
    /// The states that are one step nearer to the end, each with that step.
    pub(super) fn next(&self, state: &State) -> Vec<(State, String)> {
        let mut all = Vec::new();
        if let Some(region) =
            (0..self.regions.len()).find(|region| state.counts[*region] != self.to.counts[*region])
        {
            let (mut by_one, at_once) =
                (state.clone(), State { counts: self.to.counts.clone(), ..state.clone() });
            let count = state.counts[region];
            by_one.counts[region] =
                if count < self.to.counts[region] { count + 1 } else { count - 1 };
            let mut states = vec![at_once, by_one];
            // A data centre comes or goes as a whole.
            states.truncate(if self.lasting().any(|lasting| lasting == region) { 2 } else { 1 });
            let what = if self.system.is_sized_in_nodes() {
                "the number of members"
            } else {
                "the replication factor"
            };
            all.extend(states.into_iter().map(|state| {
                let step = format!("set {what} to {}", self.replication(&state));
                (state, step)
            }));
        }
        for (place, setting) in self.system.settings.iter().enumerate() {
            let (own, last) = (state.values[place], self.to.values[place]);
            let is_next = |value: &usize| *value != own && (*value == last || own == 0);
            for value in (0..self.values[place].len()).filter(is_next) {
                let mut state = state.clone();
                state.values[place] = value;
                let value = self.values[place][value];
                let step = match setting.written {
                    "" => format!("{} at {value} in all clients", setting.option),
                    _ => format!("set {}", setting.change(value)),
                };
                all.push((state, step));
            }
        }
        all
    }

    /// The steps; `None` if none were found.
    pub(super) fn plan(&self) -> Option<Vec<String>> {
        let left = |state: &State| {
            usize::from(state.counts != self.to.counts)
                + state.values.iter().zip(&self.to.values).filter(|(own, last)| own != last).count()
        };
        // The order in which states were reached breaks ties, which keeps the steps in the order of `next`.
        let mut reached: Vec<(State, Written, Vec<String>)> =
            vec![(self.from.clone(), self.written_before()?, Vec::new())];
        let (mut open, mut seen) = (BinaryHeap::from([Reverse((0, 0, 0))]), BTreeSet::new());
        while let Some(Reverse((_, index, cost))) = open.pop().filter(|_| seen.len() < STATES_MOST)
        {
            let (state, written, steps) = reached[index].clone();
            if !seen.insert((state.clone(), written.clone())) {
                continue;
            }
            let quorums = self.quorums(&state)?;
            if state == self.to && self.is_complete(&quorums, &written) {
                return Some(self.with_clients(steps));
            }
            let changed = self.next(&state).into_iter().filter_map(|(state, step)| {
                let quorums = self.quorums(&state)?;
                let written: Written =
                    written.iter().cloned().chain(Self::writes(&quorums, self.lasting())).collect();
                let price = if quorums.survived < self.least_survived() { FRAGILE } else { 1 };
                self.missed(&quorums, &written, false)
                    .is_none()
                    .then_some((state, written, step, price))
            });
            let repaired = match self.system.behaviour.growth {
                Growth::Repaired(step) | Growth::Joined(step) => Some((
                    state.clone(),
                    Self::repaired(&quorums, self.lasting()),
                    step.to_owned(),
                    1,
                )),
                Growth::CaughtUp => None,
            };
            for (state, written, step, price) in changed.chain(repaired) {
                open.push(Reverse((cost + price + left(&state), reached.len(), cost + price)));
                reached.push((state, written, [&steps[..], &[step]].concat()));
            }
        }
        None
    }

    /// Adds the steps that move clients out of regions that go, and into those that come.
    fn with_clients(&self, steps: Vec<String>) -> Vec<String> {
        let without = |state: &State| {
            let regions = self.regions.iter().zip(&state.counts).filter(|(_, count)| **count == 0);
            regions.map(|(region, _)| region.clone()).collect::<Vec<_>>()
        };
        let first =
            without(&self.to).into_iter().map(|region| format!("move all clients out of {region}"));
        let last = without(&self.from)
            .into_iter()
            .map(|region| format!("only now let clients use {region}"));
        first.chain(steps).chain(last).collect()
    }
}
