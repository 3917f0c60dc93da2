//! `explain`, `recommend` and `compare` agree on every database, whatever is required.

use std::process::Command;

use quorate_databases::MODELLED_SYSTEMS;
use serde_json::Value;

use crate::size::all_or_each;

/// The exit code and the JSON of a command.
fn quorate(words: &[&str]) -> (i32, Value) {
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(words)
        .arg("--json")
        .output()
        .expect("it starts");
    let json =
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words:?}: {output:?}"));
    (output.status.code().expect("it ends by itself"), json)
}

fn items(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

fn check(system: &str, required: &[&str]) {
    let (code, recommended) =
        quorate(&[&["recommend", system, "--rf", "3", "--rounds", "2"], required].concat());
    let load = ["--nemesis", "healthy", "--rounds", "2", "--ops", "200"];
    for settings in items(&recommended["settings"]) {
        let own: Vec<&str> =
            items(&settings["arguments"]).iter().filter_map(Value::as_str).collect();
        let about = format!("{system} {own:?} {required:?}");
        let (code, gate) = quorate(&[&["explain", system], &own[..], required].concat());
        // Settings that were left out are open for a gate, whose `unmet` is that of their defaults.
        let is_missed = code == 1 || code == 2 && !items(&gate["unmet"]).is_empty();
        assert_eq!(is_missed, !items(&settings["unmet"]).is_empty(), "{about}");
        let (_, compared) =
            quorate(&[&["compare", "--like", system], &own[..], required, &load].concat());
        // `compare` may add durable settings after those that it was given, and rank them higher.
        let given = &compared["highest_rates"][0]["name"];
        let row = items(&compared["ranking"]).iter().find(|row| row["name"] == *given);
        assert_eq!(row.expect(&about)["unmet"], settings["unmet"], "{about}");
    }
    // Among all levels, `compare` finds settings only if `recommend` does, and never prefers ones that miss more.
    let settings =
        MODELLED_SYSTEMS.iter().find(|it| it.name == system).expect("it is listed").settings;
    let levels = settings.iter().filter(|it| ["read", "write"].contains(&it.option));
    let levels: Vec<String> = levels.map(|it| format!("--{}=every", it.option)).collect();
    let levels: Vec<&str> = levels.iter().map(String::as_str).collect();
    let (_, compared) = quorate(
        &[&["compare", "--like", system, "--rf", "3"], &levels[..], required, &load].concat(),
    );
    let missed: Vec<usize> =
        items(&compared["ranking"]).iter().map(|row| items(&row["unmet"]).len()).collect();
    // If only the atomic store of plain quorums passes, both must say that it depends on the store.
    let is_open =
        |json: &Value| json["headline"]["text"] == "Inconclusive: that depends on your store";
    let is_found = code == 0 || is_open(&recommended) && is_open(&compared);
    assert!(missed[0] > 0 || is_found && missed.is_sorted(), "{system} {required:?}: {missed:?}");
    assert!(missed[0] == 0 || !missed.contains(&0), "{system} {required:?}: {missed:?}");
}

/// The further requirements take turns, so each database meets all of them under some model, and so does each model.
fn check_all(consistency: &str, first_turn: usize) {
    let further = ["--failures 1", "--failures 0", "--failures 2 --may-lose-writes"];
    let cases = MODELLED_SYSTEMS.iter().zip(further.iter().cycle().skip(first_turn));
    // A sample only has the first, which differs between the models.
    for (system, more) in
        all_or_each(cases.cycle().skip(first_turn + 1).take(MODELLED_SYSTEMS.len()), 43)
    {
        let required = format!("--consistency {consistency} {more}");
        check(system.name, &required.split(' ').collect::<Vec<_>>());
    }
}

#[test]
fn the_three_commands_agree_on_linearizability() {
    check_all("linearizable", 0);
}

#[test]
fn the_three_commands_agree_on_weak_regularity() {
    check_all("weakly-regular", 1);
}

#[test]
fn the_three_commands_agree_on_sequential_consistency() {
    check_all("sequential", 2);
}

#[test]
fn the_three_commands_agree_on_eventual_consistency() {
    check_all("eventual", 3);
}
