//! Quorate: does this quorum configuration really give the consistency it promises?
//!
//! Quorate runs concurrent clients against a quorum-replicated register store while a nemesis injects faults, records
//! every operation, and checks whether the history is consistent with what the configuration guarantees.
//!
//! The modules in reading order. Each may use only those above it, which a test enforces:
//!
//! | module | contents | does not |
//! |---|---|---|
//! | [`version`] | the version of this program, and the commit that it was built from | |
//! | [`feature`] | the error for a cargo feature that this build lacks | |
//! | [`text`] | users' text files, in any encoding and letter case | know what they mean |
//! | [`escape`] | users' text as a shell word, Markdown, XML, TOML, CSV, a file name, or for a terminal | shorten or print it |
//! | [`time`] | times and durations in nanoseconds, and their text form | read clocks |
//! | `memory` | how much more memory this process may use | decide what to do about it |
//! | [`rng`] | random numbers from one seed, forked by name | use other sources of randomness |
//! | [`latency`] | distributions of latencies | |
//! | [`quorum`] | quorum systems and their properties | know protocols |
//! | [`topology`] | nodes, racks, regions and the placement of replicas; which failures a rule tolerates | know any system |
//! | [`setup`] | the setup of a real cluster: what the user chose, and what its nodes report | ask them |
//! | [`protocol`] | replication protocols, sans-I/O, and what each guarantees | use threads, sockets, clocks or randomness |
//! | [`client`] | the operations of clients, and whether a response means ok, fail or info | |
//! | [`object`] | the kinds of objects: their operations, defaults, models, guarantees and requirements | know workloads or worlds |
//! | [`nemesis`] | faults as data, and their schedules | apply faults |
//! | [`generator`] | the next operation of each client, as data | know the world |
//! | [`endpoint`] | the servers that clients connect to, with login and TLS | |
//! | [`http`] | an HTTP client with one connection | interpret responses |
//! | [`program`] | external programs as nodes, by Maelstrom's protocol or HTTP | start them |
//! | [`process`] | child processes: starting, pausing, killing and cleaning up | know what they do |
//! | [`leftovers`] | temporary directories that are removed even if their process is killed | know their contents |
//! | [`systems`] | real databases: how to find, start and query them, and what they guarantee | run them |
//! | [`node`] | one replica as a process, with a real disk and real connections | define protocols |
//! | [`world`] | where a cluster runs: the simulator, processes or scripts; also traces | choose operations or faults |
//! | [`workload`] | the schema of `workloads/*.toml` | run workloads |
//! | [`deployment`] | a user's cluster, from options or its own files: what holds, what stops it, and which changes are safe | run anything |
//! | [`record`] | writes events to the history, and optionally checks them at once | |
//! | [`timing`] | latencies of operations, measured from their scheduled start, and how many succeeded between faults | |
//! | [`run`] | executes one run: generates operations, passes them to the world, and records them | check the history |
//! | [`judge`] | the headline of a run, and its evidence | |
//! | [`store`] | run directories, dates, and files that are replaced atomically | |
//! | [`campaign`] | many runs that answer one question | |
//! | [`report`] | results as text, JSON, HTML and SVG | recompute verdicts |
//! | [`export`] | histories for external tools: tables of operations, and trace events | interpret histories |
//! | [`serve`] | a local website of the runs in a store | write, or follow paths out of the store |
//! | [`cli`] | the command line | contain logic |
//! | `compat` | the names and formats of earlier releases; outside this order: it and any module may use each other | define anything new |
//!
//! Histories, the checker and certificates are in the crate `quorate-checker`, which does not depend on this one.

pub mod campaign;
pub mod cli;
pub mod client;
#[doc(hidden)]
pub mod compat;
pub mod deployment;
pub mod endpoint;
pub mod escape;
pub mod export;
pub mod feature;
pub mod generator;
pub mod http;
pub mod judge;
pub mod latency;
pub mod leftovers;
mod memory;
pub mod nemesis;
pub mod node;
pub mod object;
pub mod process;
pub mod program;
pub mod protocol;
pub mod quorum;
pub mod record;
pub mod report;
pub mod rng;
pub mod run;
pub mod serve;
pub mod setup;
pub mod store;
pub mod systems;
pub mod text;
pub mod time;
pub mod timing;
pub mod topology;
pub mod version;
pub mod workload;
pub mod world;

#[doc(hidden)]
pub use memory::limit_arenas;
pub use protocol::promise;
