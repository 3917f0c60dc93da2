//! Random questions that fail, with all that their answers advise: no advice is refused, and each does what it says.

use quorate_databases::MODELLED_SYSTEMS;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use crate::next::{pasted, suggestion};
use crate::shell::Shell;
use crate::size::full_or;

/// So many questions for each database.
fn rounds() -> usize {
    full_or(10, 2)
}

/// A cluster with random settings, and what is required of it.
fn question(system: usize, rng: &mut ChaCha8Rng) -> [String; 2] {
    let system = &MODELLED_SYSTEMS[system];
    let mut pick = |all: &[&'static str]| *all.choose(rng).expect("there are some");
    let shape = pick(&[
        "",
        "--rf 2",
        "--nodes 5",
        "--nodes 4 --racks 2",
        "--down n1",
        "--rf east=3,west=3",
        "--rf east=3,west=3 --clients-in east",
    ]);
    let wishes = [
        pick(&["--failures 0", "--failures 1", "--failures 2"]),
        pick(&["", "--consistency linearizable", "--consistency weakly-regular"]),
        pick(&["", "", "--lose-rack", "--may-lose-writes"]),
    ];
    let mut cluster = vec![system.name.to_owned(), shape.to_owned()];
    for setting in system.settings.iter().take(3) {
        let values: Vec<_> = setting.values(3).collect();
        let value = values.choose(rng).expect("there are some");
        cluster.extend(rng.random_bool(0.5).then(|| format!("--set '{}={value}'", setting.name())));
    }
    [cluster.join(" "), wishes.join(" ")]
}

fn unmet(answer: &Value) -> Vec<&str> {
    let all = answer["unmet"].as_array().into_iter().flatten();
    all.filter_map(|unmet| unmet["requirement"].as_str()).collect()
}

#[test]
fn each_next_command_passes_and_no_remedy_costs_a_requirement() {
    let (shell, rng, mut failed) = (Shell::new(), &mut ChaCha8Rng::seed_from_u64(1), 0);
    let mut problems = Vec::new();
    for system in
        (0..MODELLED_SYSTEMS.len()).flat_map(|system| std::iter::repeat_n(system, rounds()))
    {
        let [cluster, wishes] = question(system, rng);
        let call = format!("explain {cluster} {wishes}");
        let answer = pasted(&shell, &call);
        if !matches!(answer.code, Some(1 | 2)) {
            continue;
        }
        failed += 1;
        if answer.out.contains(":\n             quorate ") {
            let (purpose, next) = suggestion(&call, &answer);
            let is_kept = next.contains(&wishes.split_whitespace().collect::<Vec<_>>().join(" "));
            let code = pasted(&shell, &next).code;
            if code != Some(0) || !is_kept && purpose.starts_with("This meets") {
                problems.push(format!("{call}: {purpose} {next}: {code:?}"));
            }
        }
        let before = pasted(&shell, &format!("{call} --json")).json();
        for remedy in before["remedies"].as_array().into_iter().flatten() {
            let settings = remedy["change"].as_str().expect("it is a text");
            let words: Vec<String> = remedy["arguments"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .map(|word| format!("'{word}'"))
                .collect();
            let shape = cluster.split(" --set").next().expect("it has a start");
            let after =
                pasted(&shell, &format!("explain {shape} {} {wishes} --json", words.join(" ")));
            if after.code == Some(254) {
                problems.push(format!("{call}: {settings}: {}", after.err));
                continue;
            }
            let after = after.json();
            let mut lost = unmet(&after);
            lost.retain(|requirement| !unmet(&before).contains(requirement));
            if !lost.is_empty() {
                problems.push(format!("{call}: {settings} misses {lost:?}"));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert!(2 * failed > MODELLED_SYSTEMS.len() * rounds() / 2, "{failed}");
}

#[test]
fn a_plan_that_is_called_safe_passes_as_a_runbook() {
    let (rng, mut safe) = (&mut ChaCha8Rng::seed_from_u64(2), 0);
    for _ in 0..12 * rounds() {
        let mut pick = |all: &[&'static str]| *all.choose(rng).unwrap();
        let (database, levels) = (pick(&["cassandra", "scylla"]), ["ONE", "QUORUM", "ALL"]);
        let (from, to) = (
            pick(&["1", "2", "3", "5"]),
            pick(&["rf=2", "rf=3", "rf=4", "read=ONE", "read=QUORUM write=QUORUM"]),
        );
        let to = to.replace(' ', " --change ");
        let call = format!(
            "explain {database} --nodes 5 --rf {from} --read {} --write {} --change {to} --save plan.toml",
            pick(&levels),
            pick(&levels)
        );
        let shell = Shell::new();
        let answer = shell.quorate(&call);
        if answer.out.contains("\nsafe steps ") && shell.path("plan.toml").exists() {
            let again = shell.quorate("explain plan.toml");
            assert!(
                !again.out.contains("breaks the guarantee") && again.code != Some(254),
                "{call}: {again:#?}"
            );
            safe += 1;
        }
    }
    assert!(safe > rounds(), "{safe}");
}

#[test]
fn clients_in_one_data_centre_get_a_level_that_needs_no_other() {
    let (shell, call) = (
        Shell::new(),
        "explain cassandra --rf a=3,b=3 --read LOCAL_QUORUM --write LOCAL_ONE --clients-in b --consistency weakly-regular",
    );
    assert!(suggestion(call, &shell.quorate(call).ends(1)).1.contains("--write LOCAL_QUORUM"));
    let answer = shell.quorate(&format!("{call} --json")).json();
    assert!(
        answer["promise"]["remedy"].as_str().unwrap().starts_with("--write LOCAL_QUORUM gives"),
        "{answer}"
    );
}

#[test]
fn the_command_after_a_refused_restart_keeps_acknowledged_writes() {
    let (shell, call) = (Shell::new(), "explain kafka --rf 3 --min-insync 3 --acks all --restart");
    let (_, next) = suggestion(call, &shell.quorate(call).ends(1));
    assert!(!pasted(&shell, &next).ends(0).out.contains("can lose acknowledged writes"), "{next}");
}

/// A deployment in a repository.
#[derive(Debug, Clone)]
struct Described {
    nodes: usize,
    factor: usize,
    settings: std::collections::BTreeMap<String, String>,
}

impl Described {
    /// The rule and the fix of each error.
    fn errors(&self, shell: &Shell, system: &str) -> Vec<[String; 2]> {
        let settings =
            self.settings.iter().map(|(name, value)| format!("settings.'{name}' = '{value}'"));
        let nodes = (0..self.nodes).map(|number| format!("[[nodes]]\nname = 'n{number}'"));
        let lines: Vec<String> = settings.chain(nodes).collect();
        shell.write(
            "d.toml",
            format!("system = '{system}'\nrf = {}\n{}\n", self.factor, lines.join("\n")),
        );
        let answer = shell.quorate("explain --from . --failures 1 --json").json();
        let findings = answer["findings"].as_array().expect("it has findings");
        assert!(
            findings.iter().all(|finding| finding["rule"] != "unread"),
            "{system}, {self:?}: {findings:?}"
        );
        let errors = findings.iter().filter(|finding| finding["level"] == "error");
        errors
            .map(|error| {
                ["rule", "fix"].map(|name| error[name].as_str().unwrap_or_default().to_owned())
            })
            .collect()
    }

    /// `None` if the fix has a change that no such file can have.
    fn fixed(&self, fix: &str) -> Option<Self> {
        let mut fixed = self.clone();
        for change in fix.split(", in these steps").next()?.split(", ") {
            let change = change.trim_start_matches("and ").trim_end_matches(" in all clients");
            match change.split(' ').collect::<Vec<_>>()[..] {
                ["run" | "on", count, "nodes"] => fixed.nodes = count.parse().ok()?,
                ["raise", .., count] => fixed.factor = count.parse().ok()?,
                [side, "at", level] => {
                    fixed.settings.insert(side.to_owned(), level.to_owned());
                }
                _ => {
                    let (name, value) = change.strip_prefix("set ")?.split_once(['=', ' '])?;
                    fixed.settings.insert(name.to_owned(), value.to_owned());
                }
            }
        }
        Some(fixed)
    }
}

#[test]
fn each_fix_of_a_repository_removes_its_error_and_adds_none() {
    let (shell, rng, mut applied) = (Shell::new(), &mut ChaCha8Rng::seed_from_u64(3), 0);
    for system in MODELLED_SYSTEMS.iter().flat_map(|system| std::iter::repeat_n(system, rounds())) {
        let nodes = rng.random_range(2..=4);
        let factor = if rng.random() { nodes } else { rng.random_range(1..=nodes) };
        let start = Described { nodes, factor, settings: [].into() };
        let before = start.errors(&shell, system.name);
        for [rule, fix] in &before {
            let Some(fixed) = start.fixed(fix) else { continue };
            let is_old = |[other, _]: &[String; 2]| {
                other != rule && before.iter().any(|[old, _]| old == other)
            };
            let helps = |fixed: &Described| fixed.errors(&shell, system.name).iter().all(is_old);
            // In some systems, each new node is a replica.
            let on_all = Described { factor: fixed.nodes, ..fixed.clone() };
            assert!(
                factor == nodes && helps(&on_all) || helps(&fixed),
                "{}, {start:?}: {fix}",
                system.name
            );
            applied += 1;
        }
    }
    assert!(4 * applied > MODELLED_SYSTEMS.len() * rounds(), "{applied}");
}
