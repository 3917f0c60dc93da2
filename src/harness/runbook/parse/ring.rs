//! The steps that change the members, the data centres or the replication factor.

use super::{Parser, require, usage, whole};
use crate::nemesis::{Fault, FaultAction, FaultKind, StoreEvent};
use crate::protocol::{Factors, NodeId, NodeSet, Ring};

impl Parser<'_> {
    pub(super) fn change_ring(&mut self, words: &[&str]) -> Result<Vec<Fault>, String> {
        let ring = self.state.ring;
        let faults = match *words {
            ["replication-factor", _, ..] if ring.has_centres() => {
                let factors = self.factors(&words[1..])?.ok_or_else(|| usage(words))?;
                self.set_factors(factors)?
            }
            ["replication-factor", text] => {
                vec![self.set_factor(text.parse().map_err(|_| usage(words))?)?]
            }
            [how @ ("add-data-centre" | "remove-data-centre"), name] => {
                let (place, is_added) = (self.centre(name)?, how == "add-data-centre");
                let (mut factors, other) = (ring.factors, if is_added { "remove" } else { "add" });
                require(
                    is_added == (factors[place] == 0),
                    &format!(
                        "that would change nothing; expected `{other}-data-centre {name}` first"
                    ),
                )?;
                factors[place] = if is_added { self.first_ring.factors[place] } else { 0 };
                self.set_factors(factors)?
            }
            ["remove-member", name] => {
                let node = self.member(name)?;
                require(
                    !self.state.down.contains(node),
                    &format!(
                        "{name} is down; expected `start {name}` first, or `remove-dead {name}`"
                    ),
                )?;
                self.remove(node)?;
                let change = if ring.members.len() == ring.n {
                    FaultAction::RemoveMembers(vec![node])
                } else {
                    FaultAction::Event(StoreEvent::Leave(node))
                };
                vec![self.begin(&FaultKind::REMOVE_MEMBER, node, change)]
            }
            ["remove-dead", name] => self.remove_dead(self.member(name)?)?,
            ["add-member", name] | ["add-member", name, "with", "data"] => self.add(name, true)?,
            ["add-member", name, "without", "data"]
            | ["add-member", name, "without", "its", "data"] => self.add(name, false)?,
            _ => return Err(usage(words)),
        };
        self.change_members().map(|()| faults)
    }

    fn set_factor(&mut self, count: u16) -> Result<Fault, String> {
        let Ring { members, replication_factor, .. } = self.state.ring;
        let first = self.first_ring.replication_factor;
        require(
            count <= first,
            &format!(
                "the cluster is too small; expected rf = {count}, and `replication-factor {first}` as the first step, or else nodes = {count} in [like]"
            ),
        )?;
        require(
            (1..=members.len()).contains(&count) && count != replication_factor,
            &format!(
                "found {count}; expected 1 to {}, other than the current {replication_factor}",
                members.len()
            ),
        )?;
        self.state.ring.replication_factor = count;
        let fault = Fault::of(
            &FaultKind::REPLICATION_FACTOR,
            FaultAction::Event(StoreEvent::SetReplicas(Some(count))),
        );
        Ok(fault.undo().filter(|_| count == first).unwrap_or(fault))
    }

    /// Reads `NAME=NUMBER` for some data centres, or one number for all. `None` if that is not what the words are.
    fn factors(&self, words: &[&str]) -> Result<Option<Factors>, String> {
        let mut factors = self.state.ring.factors;
        for word in words {
            let (places, count) = match word.split_once('=') {
                Some((name, count)) => (self.centre(name).map(|place| place..place + 1)?, count),
                None => (0..self.names.centres.len(), *word),
            };
            let Ok(count) = count.parse() else { return Ok(None) };
            factors[places].fill(count);
        }
        Ok(Some(factors))
    }

    fn set_factors(&mut self, factors: Factors) -> Result<Vec<Fault>, String> {
        let ring = self.state.ring.with_factors(factors);
        require(ring != self.state.ring, "that would change nothing; expected another factor")?;
        require(ring.replication_factor > 0, "no replica would be left; expected at least one")?;
        for ((nodes, factor), name) in ring.centres().zip(self.names.centres) {
            let most = nodes.intersection(ring.members).len();
            require(
                factor <= most,
                &format!(
                    "found {factor} replicas in {name}; expected at most {most}, or more nodes there in `rf`"
                ),
            )?;
        }
        let is_new = |place: &usize| self.state.ring.factors[*place] == 0 && factors[*place] > 0;
        self.newest_centre = (0..factors.len()).find(is_new).or(self.newest_centre);
        self.state.ring = ring;
        Ok(whole(&FaultKind::DATA_CENTRES, FaultAction::Event(StoreEvent::SetFactors(factors))))
    }

    fn remove(&mut self, node: NodeId) -> Result<(), String> {
        let ring = &mut self.state.ring;
        ring.members = ring.members.without(node);
        require(
            ring.centres().all(|(nodes, factor)| nodes.intersection(ring.members).len() >= factor),
            "too few nodes would be left for the replicas; expected a lower `replication-factor` first, or more `nodes` in [like]",
        )
    }

    /// Kills the node, unless it is down. That fault ends when the node is a member again.
    fn remove_dead(&mut self, node: NodeId) -> Result<Vec<Fault>, String> {
        let mut faults =
            Vec::from_iter((!self.state.down.contains(node)).then(|| self.kill(node, false)));
        let restart = self.restart(node);
        self.restarts_of_dead.extend(restart.map(|restart| (node, restart)));
        self.remove(node)?;
        faults.push(self.begin(
            &FaultKind::REMOVE_DEAD,
            node,
            FaultAction::Event(StoreEvent::RemoveDead(node)),
        ));
        Ok(faults)
    }

    fn add(&mut self, name: &str, has_data: bool) -> Result<Vec<Fault>, String> {
        let node = self.node(name)?;
        self.state.ring.members.insert(node);
        let join = self
            .end(&FaultKind::REMOVE_MEMBER, node)
            .or_else(|| self.end(&FaultKind::REMOVE_DEAD, node));
        let mut join =
            join.ok_or(format!("{name} is a member; expected `remove-member {name}` first"))?;
        if !has_data {
            join.change = FaultAction::Event(StoreEvent::Join { node, has_data });
        }
        let restarts = self.restarts_of_dead.extract_if(.., |(own, _)| *own == node);
        Ok([join].into_iter().chain(restarts.map(|(_, restart)| restart)).collect())
    }

    /// Nodes copy their keys from another data centre, or one node from its peers.
    pub(super) fn rebuild(&self, nodes: NodeSet) -> Result<Vec<Fault>, String> {
        let ring = self.state.ring;
        let centre = nodes.iter().next().map_or(NodeSet::EMPTY, |node| ring.centre_of(node));
        let has_source = ring.centres().any(|(others, factor)| others != centre && factor > 0);
        require(
            centre.contains_all(nodes) && (has_source || nodes.len() == 1),
            "these nodes could copy from each other; expected one node, or those of one data centre while another has replicas",
        )?;
        require(self.state.down.is_empty(), "a node is down; expected `start` first")?;
        Ok(whole(&FaultKind::REBUILD, FaultAction::Event(StoreEvent::Rebuild(nodes))))
    }

    /// Without `targets`, the data centre that was added is rebuilt, or else the only other one.
    pub(super) fn rebuild_from(
        &self,
        targets: &[&str],
        source: &str,
    ) -> Result<Vec<Fault>, String> {
        let (source, names, ring) = (self.centre(source)?, self.names.centres, self.state.ring);
        let others: Vec<usize> =
            (0..names.len()).filter(|place| *place != source && ring.factors[*place] > 0).collect();
        let name = &names[source];
        let other = &names[*others.first().ok_or(format!(
            "no other data centre than {name} has replicas; expected `add-data-centre` first"
        ))?];
        require(
            ring.factors[source] > 0 && self.newest_centre != Some(source),
            &format!(
                "this rebuild copies from {name}, which is new or has no replicas; expected the source of the data, as in `nodetool rebuild {other}`"
            ),
        )?;
        let nodes = if targets.is_empty() {
            let place = self.newest_centre.or((others.len() == 1).then(|| others[0]));
            let place = place.ok_or(format!("several data centres could be rebuilt; expected one, as in `rebuild {other} from {name}`"))?;
            ring.centres()
                .nth(place)
                .map_or(NodeSet::EMPTY, |(nodes, _)| nodes.intersection(self.state.up()))
        } else {
            self.all_running(targets)?
        };
        let is_own =
            ring.centres().nth(source).is_some_and(|(own, _)| !own.intersection(nodes).is_empty());
        require(
            !is_own,
            &format!(
                "these nodes are in {name} themselves; expected another source, such as {other}"
            ),
        )?;
        self.rebuild(nodes)
    }

    /// A backup from before such a change would bring back a node with a wrong view of the ring.
    pub(super) fn change_members(&mut self) -> Result<(), String> {
        self.active.retain(|(_, fault)| *fault.kind != FaultKind::RESTORE);
        require(self.state.down.is_empty(), "another node is down; expected `start` first")
    }
}
