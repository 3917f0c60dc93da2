//! Names ignore letter case, and lists ignore spaces around their commas.

use super::Shell;

/// Commands as the documentation writes them. Words after a `!` are typed differently.
const COMMANDS: [&str; 17] = [
    "run !stale-read --seed 1 --ops 100 --world !sim",
    "run --protocol !raft --nemesis !partition,kill --expect !promise --ops 100 --seed 1",
    "run !stale-read --protocol !raft --expect !linearizable --ops 100 --seed 1",
    "run --nemesis !none --ops 100 --seed 1",
    "run --like !cassandra --rf dc1=1,dc2=1 --nodes dc1=1,dc2=1 --read !one --ops 100 --seed 1",
    "probe --system !etcd --nemesis !crash --dry-run",
    "explain --quorums !grid:2x2 --optimize !network --read-fraction 0.1:1,0.5:2",
    "explain !kafka --with !unclean --nemesis !crash,pause --consistency !none",
    "explain --search a,b,c --fail a=0.1,b=0.2,c=0.1",
    "explain !first-steps/stale-read",
    "compare --protocol !lww,abd --n 1,3 --r !all --w 1,1 --nemesis !healthy,node-down --ops 20 --rounds 2",
    "compare --like !riak --read !one,quorum --distribution !zipfian --nemesis !healthy --ops 20 --rounds 2",
    "recommend !etcd --consistency !linearizable --nemesis !partition,crash --rounds 2",
    "calibrate !majority-abd --mutants !reuses-version,reads-one-replica --runs 1 --max-runs 1 --ops 20",
    "shrink !stale-read --seed 1 --anomaly !stale-read",
    "systems !etcd",
    "workloads !stale-read",
];

#[test]
fn names_in_a_workload_file_ignore_case() {
    let shell = Shell::new();
    let text = "expect = \"Promise\"\n[cluster]\nprotocol = \"Raft\"\n[clients]\nobject = \"Register\"\nops = 100\n\
                [[nemesis]]\nfault = \"Crash\"\ntargets = [\"One\"]\n";
    let results = [text.to_owned(), text.to_lowercase()].map(|text| {
        shell.write("w.toml", text);
        let run = shell.quorate("run w.toml --seed 1 --json").json();
        assert!(run["evidence"].is_object(), "{run}");
        (run["headline"].clone(), run["evidence"].clone())
    });
    assert_eq!(results[0], results[1]);
}

#[test]
fn a_command_means_the_same_in_capitals_and_with_spaces() {
    for command in COMMANDS {
        let shell = Shell::new();
        let plain = shell.quorate(&command.replace('!', ""));
        // Any verdict will do, since the other spelling must give the same one. Two equal errors would prove nothing.
        assert!(matches!(plain.code, Some(0..=2)), "{command}: {plain:#?}");
        let words = command.split(' ').map(|word| {
            word.strip_prefix('!').map_or(word.to_owned(), str::to_uppercase).replace(',', " , ")
        });
        let other = shell.command("").args(words).output().expect("it starts");
        let [out, err] = [&other.stdout, &other.stderr].map(|it| String::from_utf8_lossy(it));
        assert_eq!(other.status.code(), plain.code, "{command}: {err}");
        // The next command keeps the user's spelling.
        let respelled = |line: &str| {
            if line.trim_start().starts_with("quorate ") {
                line.to_lowercase().replace(" , ", ",").replace('\'', "")
            } else {
                line.to_owned()
            }
        };
        // Run directories are named after the time.
        let timeless = |text: &str| -> Vec<String> {
            let text = super::next::unwrapped(text);
            text.lines().filter(|line| !line.contains("store/")).map(respelled).collect()
        };
        assert_eq!(timeless(&out), timeless(&plain.out), "{command}");
    }
}
