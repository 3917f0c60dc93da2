//! The fault commands for the containers of a Compose file. They look up addresses when they run, since a container that
//! restarts may get another one.

use std::collections::BTreeMap;

use crate::databases::live::{ADDRESS, VERIFY};
use crate::support::escape::shell_word;

/// `ENGINE` is the program of the engine, and `NFT` runs `nft` in the network of the node. A container that is down has no
/// network, and no rules when it starts again.
const COMMANDS: [(&str, &str); 7] = [
    ("kill", r#"ENGINE kill "$NODE""#),
    ("start", r#"ENGINE start "$NODE""#),
    ("pause", r#"ENGINE pause "$NODE""#),
    ("resume", r#"ENGINE unpause "$NODE""#),
    (
        "cut",
        r#"PID && ips=$(ENGINE inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}} {{end}}' "$PEER") && { [ "$pid" = 0 ] || { echo "table inet quorate-$PEER { chain input { type filter hook input priority -10;"; for ip in $ips; do case $ip in *:*) echo "ip6 saddr $ip counter drop" ;; *.*) echo "ip saddr $ip counter drop" ;; esac; done; echo '}; }'; } | NFT -f -; }"#,
    ),
    (
        "heal",
        r#"PID && { [ "$pid" = 0 ] || echo "table inet quorate-$PEER; delete table inet quorate-$PEER" | NFT -f -; }"#,
    ),
    (
        VERIFY,
        r#"PID && NFT list table inet "quorate-$PEER" 2> /dev/null | grep -q 'packets [1-9]'"#,
    ),
];
const PID: &str = r#"pid=$(ENGINE inspect -f '{{.State.Pid}}' "$NODE")"#;
const OWN_ADDRESS: &str =
    r#"ENGINE inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' "$NODE""#;

/// Podman only lets containers of one pod share a network.
const SAME_POD: &str = r#"--pod "$(ENGINE inspect -f '{{.Pod}}' "$NODE")" "#;

/// The containers from which links are cut.
#[derive(Debug, Clone, Copy)]
pub(super) struct HelperContainers<'a> {
    pub(super) image: &'a str,
    pub(super) needs_pod: bool,
}

/// `is_direct` says that clients use the containers' own addresses.
pub(super) fn commands(
    engine: &str,
    helper: Option<HelperContainers<'_>>,
    is_direct: bool,
) -> BTreeMap<&'static str, String> {
    let nft = helper.map_or_else(
        || r#"nsenter -n -t "$pid" nft"#.to_owned(),
        |HelperContainers { image, needs_pod }| {
            let (image, pod) = (shell_word(image), if needs_pod { SAME_POD.replace("ENGINE", engine) } else { String::new() });
            format!(r#"{engine} run --rm -i {pod}--user 0 --cap-add NET_ADMIN --network "container:$NODE" --entrypoint nft {image}"#)
        },
    );
    let all = COMMANDS.into_iter().chain(is_direct.then_some((ADDRESS, OWN_ADDRESS)));
    all.map(|(name, text)| {
        (name, text.replace("PID", PID).replace("ENGINE", engine).replace("NFT", &nft))
    })
    .collect()
}
