//! Histories of transactions: isolation levels, their certificates, and the notation of keys and values.

use crate::{Shell, project};

/// Two transactions that each miss the other's write.
const SKEW: &str = r#"{"process":0,"type":"invoke","f":"txn","value":[["r",1,null],["append",2,10]]}
{"process":1,"type":"invoke","f":"txn","value":[["r",2,null],["append",1,20]]}
{"process":0,"type":"ok","f":"txn","value":[["r",1,[]],["append",2,10]]}
{"process":1,"type":"ok","f":"txn","value":[["r",2,[]],["append",1,20]]}
"#;

/// A register that held something before the first transaction.
const BALANCE: &str = r#"{"process":0,"type":"invoke","f":"txn","value":[["r",12,null],["w",12,90]]}
{"process":0,"type":"ok","f":"txn","value":[["r",12,100],["w",12,90]]}
"#;

#[test]
fn a_single_isolation_level_determines_the_result() {
    let shell = Shell::new();
    shell.write("skew.jsonl", SKEW);
    for level in ["snapshot-isolation", "causal", "read-atomic", "cursor-stability"] {
        let called = shell.quorate(&format!("check skew.jsonl --consistency {level}")).ends(0);
        let level = level.replace('-', " ");
        assert!(called.out.contains(&format!("valid: {level} holds")), "{}", called.out);
    }
    let called = shell.quorate("check skew.jsonl --consistency repeatable-read").ends(1);
    assert!(called.out.contains("invalid: repeatable read is violated"), "{}", called.out);
    assert!(called.out.contains("G2-item: transactions missed"), "{}", called.out);
    let register = project("histories/register/linearizable/abd-majority.jsonl");
    let called = shell.quorate(&format!("check {register} --consistency serializable")).ends(254);
    assert!(called.err.contains("serializable applies to transactions"));
    let called = shell.quorate("check skew.jsonl --consistency pram").ends(2);
    assert!(called.out.contains("the object is not a register"), "{}", called.out);
}

#[test]
fn every_isolation_level_is_decided_with_a_certificate() {
    let shell = Shell::new();
    shell.write("skew.jsonl", SKEW);
    let all = shell.quorate("check skew.jsonl --consistency all").ends(1).out;
    assert!(!all.contains("undecided"), "{all}");
    assert!(all.contains("snapshot isolation                  holds"), "{all}");
    assert!(all.contains("serializable                        violated: G2-item"), "{all}");
    for (level, code) in [("serializable", 1), ("snapshot-isolation", 0), ("read-committed", 0)] {
        let check = format!("check skew.jsonl --consistency {level} --certificate {level}.json");
        shell.quorate(&check).ends(code);
        shell.quorate(&format!("verify skew.jsonl {level}.json")).ends(0);
    }
    // The certificate for a weaker level does not prove a stronger one.
    let proof =
        std::fs::read_to_string(shell.path("snapshot-isolation.json")).expect("it is there");
    shell.write("forged.json", proof.replace("snapshot isolation", "serializable"));
    shell.quorate("verify skew.jsonl forged.json").ends(1);
}

#[test]
fn initial_values_use_json_keys_for_any_key() {
    let shell = Shell::new();
    shell.write("balance.jsonl", BALANCE);
    let edn = "{:process 0 :type :invoke :f :txn :value [[:r :a nil] [:w :a 90]]}\n\
               {:process 0 :type :ok :f :txn :value [[:r :a 100] [:w :a 90]]}\n";
    shell.write("balance.edn", edn);
    shell.quorate(r#"check balance.jsonl --initial {"12":100}"#).ends(0);
    shell.quorate(r#"check balance.edn --initial {"a":100}"#).ends(0);
    let called = shell.quorate(r#"check balance.jsonl --initial {"13":100}"#).ends(254);
    assert!(
        called.err.contains(r#"key "13", which no transaction uses; expected 12"#),
        "{}",
        called.err
    );
    let called = shell.quorate("check balance.jsonl").ends(1);
    assert!(called.out.contains(r#"--initial '{"12": 100}'"#), "{}", called.out);
}

#[test]
fn converted_transactions_can_be_checked() {
    let shell = Shell::new();
    let edn = "{:process 3 :type :invoke :f :txn :value [[:append :x 1] [:r :y nil]]}\n\
               {:process 3 :type :ok :f :txn :value [[:append :x 1] [:r :y [4]]]}\n";
    shell.write("lists.edn", edn);
    for name in ["lists.jsonl", "lists.bin"] {
        shell.quorate(&format!("convert lists.edn {name}")).ends(0);
        let called = shell.quorate(&format!("check {name}")).ends(1);
        assert!(called.out.contains("unwritten-value"), "{}", called.out);
    }
}

#[test]
fn allow_internal_anomalies_accepts_hidden_own_writes() {
    let shell = Shell::new();
    let hidden = r#"{"process":0,"type":"invoke","f":"txn","value":[["append",9,1],["r",9,null]]}
{"process":0,"type":"ok","f":"txn","value":[["append",9,1],["r",9,[]]]}
{"process":1,"type":"invoke","f":"txn","value":[["r",9,null]]}
{"process":1,"type":"ok","f":"txn","value":[["r",9,[1]]]}
"#;
    shell.write("hidden.jsonl", hidden);
    shell.quorate("check hidden.jsonl --consistency snapshot-isolation").ends(1);
    shell.quorate("check hidden.jsonl --allow-internal-anomalies --certificate proof.json").ends(0);
    shell.quorate("verify hidden.jsonl proof.json").ends(0);
}

#[test]
fn a_certificate_names_the_field_with_the_version_order() {
    let shell = Shell::new();
    let reversed = r#"{"process":0,"type":"ok","value":[["w",1,5]],"ts":2}
{"process":1,"type":"ok","value":[["r",1,5],["w",1,6]],"ts":1}
"#;
    shell.write("reversed.jsonl", reversed);
    let check = "check reversed.jsonl --consistency strong-session-read-committed";
    shell.quorate(check).ends(0);
    shell.quorate(&format!("{check} --version-order ts --certificate proof.json")).ends(1);
    assert_eq!(shell.json("proof.json")["reading"]["version_order"], "ts");
    shell.quorate(&format!("{check} --version-order commit")).ends(254);
}

/// The histories of these files as one, each as an object of its own. They follow each other, and use the same keys.
fn as_objects(files: &[std::path::PathBuf], in_value: bool) -> String {
    let mut text = String::new();
    for (key, file) in (0..).zip(files) {
        for line in std::fs::read_to_string(file).expect("it is readable").lines() {
            let event: serde_json::Value = serde_json::from_str(line).expect("it is JSON");
            let Some(process) = event["process"].as_u64() else { continue };
            let mut keyed = serde_json::json!({ "process": process + 1000 * key, "type": event["type"], "f": "txn" });
            if in_value {
                keyed["value"] = serde_json::json!([key, event["value"]]);
            } else {
                keyed["key"] = key.into();
                keyed["value"] = event["value"].clone();
            }
            text += &format!("{keyed}\n");
        }
    }
    text
}

#[test]
fn transactions_with_different_keys_are_as_valid_as_each_object() {
    let shell = Shell::new();
    for model in ["list-append", "multi-register"] {
        let files = |folder: &str| {
            let all = std::fs::read_dir(project(&format!("histories/{model}/{folder}"))).unwrap();
            let mut all: Vec<_> = all.map(|file| file.unwrap().path()).collect();
            all.retain(|file| file.extension().is_some_and(|ending| ending == "jsonl"));
            all.sort();
            all
        };
        let valid = files("linearizable").swap_remove(0);
        let others = files("not-linearizable").into_iter().map(|invalid| (invalid, 1));
        for (other, code) in [(valid.clone(), 0)].into_iter().chain(others) {
            for in_value in [false, true] {
                shell.write(
                    "h.jsonl",
                    as_objects(&[valid.clone(), other.clone(), valid.clone()], in_value),
                );
                shell.quorate("check h.jsonl --certificate proof.json").ends(code);
                shell.quorate("verify h.jsonl proof.json").ends(0);
            }
        }
    }
}

#[test]
fn each_object_of_transactions_has_the_initial_values() {
    let shell = Shell::new();
    let read = |key: u8, completed: u8| {
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"txn\",\"key\":{key},\"value\":[[\"r\",\"x\",null]]}}\n\
             {{\"process\":0,\"type\":\"ok\",\"f\":\"txn\",\"key\":{completed},\"value\":[[\"r\",\"x\",5]]}}\n"
        )
    };
    for history in [read(1, 1), read(1, 1) + &read(2, 2) + &read(2, 2)] {
        shell.write("h.jsonl", history);
        shell.quorate(r#"check h.jsonl --initial {"x":6}"#).ends(1);
        shell.quorate(r#"check h.jsonl --initial {"x":5}"#).ends(0);
    }
    shell.write("h.jsonl", read(1, 2));
    assert!(shell.quorate("check h.jsonl").ends(254).err.contains("the key of the invocation"));
}

#[test]
fn a_key_that_may_name_no_object_accuses_nobody() {
    let shell = Shell::new();
    for (keys, code, said) in [
        (["7", "7", "7"], 0, "Strict serializable"),
        (["7", "7", "8"], 1, "share no data"),
        (["7", "8", "9"], 2, "no two transactions have the same `key`"),
        (["7", "7", "null"], 2, "only some transactions have a `key`"),
        (["null", "7", "7"], 2, "only some transactions have a `key`"),
    ] {
        let steps = [r#"["append",0,1]"#, r#"["append",0,2]"#, r#"["r",0,[1,2]]"#];
        let mut history = String::new();
        for (key, step) in keys.into_iter().zip(steps) {
            for (kind, step) in [("invoke", step.replace("[1,2]", "null")), ("ok", step.to_owned())]
            {
                history += &format!(
                    r#"{{"process":0,"type":"{kind}","f":"txn","key":{key},"value":[{step}]}}"#
                );
                history.push('\n');
            }
        }
        shell.write("h.jsonl", history);
        let called = shell.quorate("check h.jsonl").ends(code);
        assert!(called.flat().contains(said), "{keys:?}: {called:?}");
    }
}
