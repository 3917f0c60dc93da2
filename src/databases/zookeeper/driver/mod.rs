//! ZooKeeper: a tree of znodes, replicated by a leader. Every server answers reads from its applied state.

mod discovery;
mod internals;
mod registers;
pub(crate) mod row;
mod sasl;
mod session;
mod wire;
mod znodes;

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::{fs, io};

use quorate_harness::client::KnownError;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{NodeId, Object};

use self::discovery::Status;
use self::registers::ZooKeeperClient;
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, View};
use crate::driver::Variable;
use crate::driver::capabilities::{Facts, Guarantees, Health, Lifecycle, NewClient};
use crate::driver::facts::{Mode, Program, SystemInfo};
use crate::driver::hadoop::{ZOOKEEPER_CHANGES, ZOOKEEPER_TIMES};
use crate::driver::tuning::Changes;
use crate::driver::{
    AnyClient, Cluster, Dialect, Modes, Pending, Removed, Role, Service, Start, TestData, UrlOption,
};

pub(super) use self::internals::INTERNALS;

const CLIENTS: u16 = 2181;
const PEERS: u16 = 2888;
const ELECTION: u16 = 3888;

/// Read mode: the server catches up with the leader before it answers.
const SYNC: &str = "sync";

const JAR: &str = "/usr/share/java/zookeeper.jar";
const CLASSES: &str =
    "/etc/zookeeper/conf:/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";
/// The options for tests save a third of the CPU time of a start, which is most of what a crash costs a campaign.
const JAVA: Changes = Changes {
    always: &["-Xmx1g"],
    for_tests: &[
        "-Xms64m",
        "-Xmx256m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        "-XX:+IgnoreUnrecognizedVMOptions",
        "-XX:CompileThresholdScaling=5",
        "-XX:+UnlockDiagnosticVMOptions",
        "-XX:-BytecodeVerificationRemote",
        "-Djavax.net.ssl.trustStore=NONE",
    ],
    ..Changes::NONE
};

/// The names of all znodes start with this.
const PREFIX: &str = "quorate-";

/// The message for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

const FACTS: SystemInfo = SystemInfo {
    name: "zookeeper",
    about: "a tree of znodes, replicated by a leader",
    programs: &[
        Program { name: "java", version: &[] },
        Program { name: JAR, version: &[] },
        Program { name: "/usr/share/java/slf4j-simple.jar", version: &[] },
        Program { name: "dpkg-query", version: &["-W", "-f", "${Version}", "zookeeper"] },
    ],
    packages: &["zookeeper"],
    download: None,
    licence: "Apache-2.0",
    megabytes: 60,
    oldest: (3, 5),
    tried: "3.8.0",
    has_cas: true,
    objects: &[Object::Register],
    reads: &[
        Mode { name: "plain", about: "the server answers from its applied state" },
        Mode { name: SYNC, about: "the server catches up with the leader before it answers" },
    ],
    writes: &[Mode { name: "set", about: "acknowledged once a majority has it on disk" }],
    errors: &[
        KnownError::fail("-103", "bad-version", "another client has changed it since it was read"),
        KnownError::fail("-110", "node-exists", "another client has created it first"),
        KnownError::fail("-101", "no-node", "the znode does not exist"),
        KnownError::fail("-102", "no-auth", "the ACL is checked before anything is proposed"),
        KnownError::fail(
            NOT_AS_EXPECTED,
            "not-as-expected",
            "the value read, possibly stale, did not match, so nothing was written",
        ),
        KnownError::info("-112", "session-expired", "it may already have been proposed"),
        KnownError::info("-118", "session-moved", "it may already have been proposed"),
    ],
};

const DIALECT: Dialect = Dialect {
    schemes: &["zk"],
    path: Some("chroot"),
    options: &[UrlOption::new(sasl::OPTION, &["DIGEST-MD5"])],
    environment: &[
        ("CLIENT_JVMFLAGS", Variable::JavaOptions("zookeeper.client.secure=true")),
        ("JVMFLAGS", Variable::JavaOptions("zookeeper.client.secure=true")),
    ],
    ..Dialect::PLAIN
};

/// The archives in a folder. The first logger wins, and all but the simple one say nothing without a configuration.
fn classes_in(folder: &Path) -> OsString {
    let files = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut classes = OsString::new();
    for logger in
        files.filter(|file| file.file_name().to_string_lossy().starts_with("slf4j-simple"))
    {
        classes.extend([logger.path().as_os_str(), ":".as_ref()]);
    }
    classes.push(folder.join("*"));
    classes
}

#[derive(Debug)]
pub(super) struct ZooKeeper;

impl Facts for ZooKeeper {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn check(&self, _modes: Modes, spec: &ClusterSpec, _nodes: usize) -> Result<(), String> {
        spec.reported(discovery::DENIED).map_or(Ok(()), |problem| Err(problem.to_owned()))
    }
}

impl Guarantees for ZooKeeper {
    fn promise(&self, modes: Modes, _: &ClusterSpec) -> Promise {
        let (because, remedy) = if modes.read == SYNC {
            ("sync contacts the leader, which does not verify that it still leads", "")
        } else {
            ("plain reads: the server answers from its applied state", "read = \"sync\"")
        };
        Promise {
            condition: Condition::Sequential,
            because: because.into(),
            rule: None,
            reason: "Writes are linearizable. All servers apply them in the same order, and a server rejects clients \
                     that have seen a later state than its own, so a client never goes back."
                .into(),
            remedy: remedy.into(),
            source: "ZooKeeper documentation, \"Consistency guarantees\"; Hunt et al., \"ZooKeeper\", 2010",
        }
    }
}

impl Lifecycle for ZooKeeper {
    fn changed_defaults(&self, spec: &ClusterSpec) -> Vec<&'static str> {
        [JAVA.of(spec), ZOOKEEPER_CHANGES.of(spec)].concat()
    }

    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let file = own.file("zoo.cfg");
        // Once members change, the server keeps its own list of them in its configuration.
        if start != Start::Again || !cluster.spec().changes_members || !file.exists() {
            own.write("data/myid", &server_id(cluster, node).to_string())?;
            own.write("zoo.cfg", &settings(cluster, node))?;
        }
        let mut command = Command::new("java");
        let classes = cluster.build(&FACTS).map_or(CLASSES.into(), |folder| classes_in(&folder));
        command
            .args(JAVA.of(cluster.spec()))
            .args(["-Dzookeeper.jmx.log4j.disable=true", "-cp"])
            .arg(classes);
        command.arg("org.apache.zookeeper.server.quorum.QuorumPeerMain").arg(file);
        Ok(vec![Service { name: "zookeeper", command }])
    }
}

impl Health for ZooKeeper {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let server = cluster.node(node).endpoint(CLIENTS);
        Box::pin(async move {
            match Status::of(&server).await.map_err(|error| error.to_string())?.mode.as_str() {
                "leader" | "standalone" => Ok(Role::Leader),
                "follower" | "observer" => Ok(Role::Follower),
                mode => Err(format!("the server is {mode}")),
            }
        })
    }
}

impl NewClient for ZooKeeper {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        AnyClient::new(ZooKeeperClient::new(cluster))
    }
}

impl TestData for ZooKeeper {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(discovery::describe(cluster.node(node).endpoint(CLIENTS)))
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        discovery::conclude(discovered)
    }

    fn home(&self) -> &'static str {
        "znodes that start with `/quorate-`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        pending(znodes::exist(cluster.node(node).endpoint(CLIENTS)))
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        pending(znodes::mark(cluster.node(node).endpoint(CLIENTS)))
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        pending(znodes::is_marked(cluster.node(node).endpoint(CLIENTS)))
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        removed: &Removed,
    ) -> Pending<Result<(), String>> {
        pending(znodes::remove(cluster.node(node).endpoint(CLIENTS), removed.clone()))
    }
}

fn pending<T>(
    request: impl Future<Output = io::Result<T>> + Send + 'static,
) -> Pending<Result<T, String>> {
    Box::pin(async move { request.await.map_err(|error| error.to_string()) })
}

fn settings(cluster: &Cluster, node: NodeId) -> String {
    let own = cluster.node(node);
    let mut text = format!(
        "{ZOOKEEPER_TIMES}{}dataDir={}\nclientPort={CLIENTS}\n\
         clientPortAddress={}\n4lw.commands.whitelist=srvr\nadmin.enableServer=false\n",
        ZOOKEEPER_CHANGES.lines(cluster.spec()),
        own.file("data").display(),
        own.ip,
    );
    if cluster.spec().changes_members {
        text += "reconfigEnabled=true\nstandaloneEnabled=false\nskipACL=yes\n";
    }
    for (name, value) in &cluster.spec().server_settings {
        text += &format!("{name}={value}\n");
    }
    let text = last_of_each(&text);
    cluster.ids().fold(text, |text, node| text + &server_line(cluster, node) + "\n")
}

/// The server takes the last value of a setting. The others would only confuse whoever reads the file.
fn last_of_each(settings: &str) -> String {
    let lines: Vec<&str> = settings.split_inclusive('\n').collect();
    let name = |line: &str| line.split('=').next().map(str::to_owned);
    let is_last =
        |place: &usize| lines[place + 1..].iter().all(|later| name(later) != name(lines[*place]));
    (0..lines.len()).filter(is_last).map(|place| lines[place]).collect()
}

/// The position of a server changes if one before it leaves, but its address does not.
fn server_id(cluster: &Cluster, node: NodeId) -> u16 {
    if cluster.spec().changes_members { cluster.node(node).ip.octets()[3].into() } else { node + 1 }
}

fn server_line(cluster: &Cluster, node: NodeId) -> String {
    let (id, ip) = (server_id(cluster, node), cluster.node(node).ip);
    let line = format!("server.{id}={ip}:{PEERS}:{ELECTION}");
    // A reconfiguration needs the address for clients, too.
    if cluster.spec().changes_members { format!("{line};{ip}:{CLIENTS}") } else { line }
}
