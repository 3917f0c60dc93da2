//! A node of a cluster, and its roles.

use std::str::FromStr;

use super::{NodeOrigins, Origin};

/// What a node does. It may have several roles, such as a broker of Kafka that is a controller, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It holds data, and votes if replicas do.
    Voter,
    /// A voter that is the primary at present.
    Primary,
    /// A voter that never becomes the primary.
    Passive,
    /// It holds data, but does not vote: a learner or an observer.
    Learner,
    /// It votes, but holds no data.
    Arbiter,
    /// It is part of a quorum that keeps the metadata and chooses leaders.
    Controller,
    /// A monitor of Ceph.
    Monitor,
    /// A Sentinel of Redis.
    Sentinel,
}

/// Each role with its name, and with what some systems call it.
const ROLES: [(Role, &[&str]); 8] = [
    (Role::Voter, &["voter", "replica", "broker", "osd", "standby", "secondary", "participant"]),
    (Role::Primary, &["primary", "leader", "master"]),
    (Role::Passive, &["passive"]),
    (Role::Learner, &["learner", "observer", "non-voter"]),
    (Role::Arbiter, &["arbiter", "arbitrator"]),
    (Role::Controller, &["controller"]),
    (Role::Monitor, &["monitor", "mon"]),
    (Role::Sentinel, &["sentinel"]),
];

impl Role {
    /// The name in options and files.
    pub fn name(self) -> &'static str {
        ROLES.iter().find(|(role, _)| *role == self).map_or("", |(_, names)| names[0])
    }

    /// Whether a node with this role holds data.
    pub fn has_data(self) -> bool {
        matches!(self, Self::Voter | Self::Primary | Self::Passive | Self::Learner)
    }

    /// Whether it is the role of a service beside the replicas.
    pub fn is_separate(self) -> bool {
        matches!(self, Self::Controller | Self::Monitor | Self::Sentinel)
    }
}

impl FromStr for Role {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = text.trim().to_ascii_lowercase();
        let found = ROLES.iter().find(|(_, names)| names.contains(&name.as_str()));
        found.map(|(role, _)| *role).ok_or_else(|| {
            let names = ROLES.map(|(_, names)| names[0]).join(", ");
            format!("unknown role `{text}`; expected one of {names}")
        })
    }
}

/// A node: a machine, or whatever else fails as a whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// Its region or data centre; empty if the cluster has only one.
    pub region: String,
    /// Its rack or availability zone within the region; empty if racks are unknown.
    pub rack: String,
    /// What it does.
    pub roles: Vec<Role>,
    /// The weight of its vote.
    pub weight: u32,
    /// Its group in hierarchical quorums; empty if there are none.
    pub group: String,
    /// Whether it is down at present.
    pub is_down: bool,
    pub origins: NodeOrigins,
}

impl Node {
    /// A voter that is up.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            region: String::new(),
            rack: String::new(),
            roles: vec![Role::Voter],
            weight: 1,
            group: String::new(),
            is_down: false,
            origins: NodeOrigins::default(),
        }
    }

    /// A voter that is up, whose membership and role come from `origin`.
    pub fn listed(name: impl Into<String>, origin: Origin) -> Self {
        Self { origins: NodeOrigins::member(origin), ..Self::new(name) }
    }

    /// Whether it has this role.
    pub fn is(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }

    /// Whether it holds data.
    pub fn has_data(&self) -> bool {
        self.roles.iter().any(|role| role.has_data())
    }

    /// Whether it can be a member of a replica set.
    pub fn is_member(&self) -> bool {
        self.roles.iter().any(|role| !role.is_separate())
    }

    /// Whether it is the primary, or may become it.
    pub fn may_lead(&self) -> bool {
        self.is(Role::Voter) || self.is(Role::Primary)
    }

    /// Whether it votes among the replicas.
    pub fn votes(&self) -> bool {
        self.is_member() && !self.is(Role::Learner)
    }

    /// Sets a property by its name in options and files. Several roles are joined by `+`.
    ///
    /// # Errors
    /// If the property or its value is unknown.
    pub fn set(&mut self, property: &str, value: &str) -> Result<(), String> {
        self.set_from(property, value, Origin::Given)
    }

    /// Like [`set`](Self::set), where the value comes from `origin`.
    pub fn set_from(&mut self, property: &str, value: &str, origin: Origin) -> Result<(), String> {
        let value = value.trim();
        match property.trim().to_ascii_lowercase().as_str() {
            "region" | "dc" => (self.region, self.origins.region) = (value.to_owned(), origin),
            "rack" => (self.rack, self.origins.rack) = (value.to_owned(), origin),
            "group" => (self.group, self.origins.role) = (value.to_owned(), origin),
            "role" => {
                self.roles = value.split('+').map(str::parse).collect::<Result<_, _>>()?;
                self.origins.role = origin;
            }
            "weight" => {
                let wrong = |_| format!("found the weight `{value}`; expected a number from 0");
                (self.weight, self.origins.role) = (value.parse().map_err(wrong)?, origin);
            }
            "state" => {
                self.is_down = match value.to_ascii_lowercase().as_str() {
                    "up" => false,
                    "down" => true,
                    _ => return Err(format!("found the state `{value}`; expected up or down")),
                };
                self.origins.state = origin;
            }
            _ => {
                return Err(format!(
                    "unknown property `{property}`; expected region, rack, role, weight, group or state"
                ));
            }
        }
        Ok(())
    }
}
