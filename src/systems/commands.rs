//! Ready-made commands that inject faults into clusters that already run.
//!
//! Links are cut by nftables: a table for each peer in the network of the node drops what the peer sends, and
//! counts it.

use std::collections::BTreeMap;

/// Commands for the faults that a platform can inject.
#[derive(Debug)]
pub struct CommandSet {
    /// The name in workload files.
    pub name: &'static str,
    /// Where the nodes run, and what their names must be.
    pub about: &'static str,
    /// The commands by the name of their field.
    commands: &'static [(&'static str, &'static str)],
}

/// All sets.
pub const COMMAND_SETS: &[CommandSet] = &[
    CommandSet {
        name: "docker",
        about: "containers of Docker on this machine, named like the nodes",
        commands: CONTAINERS,
    },
    CommandSet {
        name: "podman",
        about: "containers of Podman on this machine, named like the nodes",
        commands: CONTAINERS,
    },
    CommandSet {
        name: "systemd",
        about: "services of systemd, on hosts that `ssh root@NODE` reaches; $UNIT names the unit",
        commands: SERVICES,
    },
    CommandSet {
        name: "chaos-mesh",
        about: "pods of Kubernetes with Chaos Mesh, named like the nodes; $NAMESPACE may name their namespace",
        commands: PODS,
    },
];

/// Those of Podman only differ in the name of the program. A container that is down has no network, and no rules when it
/// starts again.
const CONTAINERS: &[(&str, &str)] = &[
    ("kill", r#"docker kill "$NODE""#),
    ("start", r#"docker start "$NODE""#),
    ("pause", r#"docker pause "$NODE""#),
    ("resume", r#"docker unpause "$NODE""#),
    (
        "cut",
        r#"pid=$(docker inspect -f '{{.State.Pid}}' "$NODE") && [ "$pid" = 0 ] || echo "table inet quorate-$PEER_IP { chain input { type filter hook input priority -10; ip saddr $PEER_IP counter drop; }; }" | nsenter -n -t "$pid" nft -f -"#,
    ),
    (
        "heal",
        r#"pid=$(docker inspect -f '{{.State.Pid}}' "$NODE") && [ "$pid" = 0 ] || echo "table inet quorate-$PEER_IP; delete table inet quorate-$PEER_IP" | nsenter -n -t "$pid" nft -f -"#,
    ),
    (
        "verify",
        r#"nsenter -n -t "$(docker inspect -f '{{.State.Pid}}' "$NODE")" nft list table inet "quorate-$PEER_IP" 2> /dev/null | grep -q 'packets [1-9]'"#,
    ),
];

/// A unit that is killed may restart by itself, so it is also stopped.
const SERVICES: &[(&str, &str)] = &[
    (
        "kill",
        r#"ssh "root@$NODE" "systemctl kill --signal=KILL ${UNIT:-$SYSTEM}; systemctl stop ${UNIT:-$SYSTEM}""#,
    ),
    ("start", r#"ssh "root@$NODE" "systemctl start ${UNIT:-$SYSTEM}""#),
    ("pause", r#"ssh "root@$NODE" "systemctl kill --signal=STOP ${UNIT:-$SYSTEM}""#),
    ("resume", r#"ssh "root@$NODE" "systemctl kill --signal=CONT ${UNIT:-$SYSTEM}""#),
    (
        "cut",
        r#"echo "table inet quorate-$PEER_IP { chain input { type filter hook input priority -10; ip saddr $PEER_IP counter drop; }; }" | ssh "root@$NODE" nft -f -"#,
    ),
    (
        "heal",
        r#"echo "table inet quorate-$PEER_IP; delete table inet quorate-$PEER_IP" | ssh "root@$NODE" nft -f -"#,
    ),
    (
        "verify",
        r#"ssh "root@$NODE" "nft list table inet quorate-$PEER_IP" 2> /dev/null | grep -q 'packets [1-9]'"#,
    ),
];

/// `pod-failure` replaces the containers of a pod, which keeps its address and volumes.
const PODS: &[(&str, &str)] = &[
    (
        "kill",
        r#"echo '{"apiVersion":"chaos-mesh.org/v1alpha1","kind":"PodChaos","metadata":{"name":"quorate-kill-'"$NODE"'"},"spec":{"action":"pod-failure","mode":"all","selector":{"pods":{"'"${NAMESPACE:-default}"'":["'"$NODE"'"]}}}}' | kubectl --namespace "${NAMESPACE:-default}" apply -f -"#,
    ),
    (
        "start",
        r#"kubectl --namespace "${NAMESPACE:-default}" delete podchaos "quorate-kill-$NODE" --ignore-not-found"#,
    ),
    (
        "cut",
        r#"echo '{"apiVersion":"chaos-mesh.org/v1alpha1","kind":"NetworkChaos","metadata":{"name":"quorate-cut-'"$PEER-$NODE"'"},"spec":{"action":"partition","mode":"all","direction":"to","selector":{"pods":{"'"${NAMESPACE:-default}"'":["'"$PEER"'"]}},"target":{"mode":"all","selector":{"pods":{"'"${NAMESPACE:-default}"'":["'"$NODE"'"]}}}}}' | kubectl --namespace "${NAMESPACE:-default}" apply -f -"#,
    ),
    (
        "heal",
        r#"kubectl --namespace "${NAMESPACE:-default}" delete networkchaos "quorate-cut-$PEER-$NODE" --ignore-not-found"#,
    ),
    (
        "verify",
        r#"kubectl --namespace "${NAMESPACE:-default}" get networkchaos "quorate-cut-$PEER-$NODE" --ignore-not-found -o 'jsonpath={.status.conditions[?(@.status=="True")].type}' | grep Selected | grep -q AllInjected"#,
    ),
];

impl CommandSet {
    /// The commands by the name of their field.
    pub fn commands(&self) -> BTreeMap<&'static str, String> {
        let program = |command: &str| match self.name {
            "podman" => command.replace("docker", "podman"),
            _ => command.to_owned(),
        };
        self.commands.iter().map(|(name, command)| (*name, program(command))).collect()
    }
}
