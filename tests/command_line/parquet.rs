//! Histories as Parquet tables.

use std::fs::File;

use expect_test::expect;
use parquet::file::reader::{FileReader as _, SerializedFileReader};
use parquet::record::RowAccessor as _;
use parquet::schema::printer::print_schema;

use super::Shell;
use super::histories::MIXED;

fn open(shell: &Shell, name: &str) -> SerializedFileReader<File> {
    let file = File::open(shell.path(name)).expect("it was written");
    SerializedFileReader::new(file).expect("it is Parquet")
}

#[test]
fn convert_writes_operations_as_parquet() {
    let shell = Shell::new();
    shell.write("mixed.jsonl", MIXED);
    let out = shell.quorate("convert mixed.jsonl mixed.parquet").ends(0).out;
    assert_eq!(out, "mixed.parquet: 5 operations\n");
    let table = open(&shell, "mixed.parquet");
    let mut schema = Vec::new();
    print_schema(&mut schema, table.metadata().file_metadata().schema());
    expect![[r#"
        message operations {
          REQUIRED INT32 process;
          REQUIRED BYTE_ARRAY f (UTF8);
          OPTIONAL BYTE_ARRAY key (UTF8);
          OPTIONAL BYTE_ARRAY value (UTF8);
          OPTIONAL BYTE_ARRAY expected (UTF8);
          OPTIONAL BYTE_ARRAY observed (UTF8);
          REQUIRED BYTE_ARRAY outcome (UTF8);
          OPTIONAL BYTE_ARRAY error (UTF8);
          REQUIRED INT64 call_index;
          OPTIONAL INT64 return_index;
          OPTIONAL INT64 call_ns;
          OPTIONAL INT64 return_ns;
        }
    "#]]
    .assert_eq(&String::from_utf8_lossy(&schema));
    let rows = table.get_row_iter(None).expect("it has rows");
    let rows: Vec<String> = rows.map(|row| row.expect("a row").to_string()).collect();
    expect![[r#"
        {process: 0, f: "write", key: "x", value: "7", expected: null, observed: null, outcome: "ok", error: null, call_index: 0, return_index: 2, call_ns: 10, return_ns: 30}
        {process: 1, f: "cas", key: "x", value: "8", expected: "7", observed: "seven", outcome: "fail", error: null, call_index: 1, return_index: 4, call_ns: 20, return_ns: 40}
        {process: 1, f: "read", key: "x", value: "7", expected: null, observed: null, outcome: "ok", error: null, call_index: 5, return_index: 7, call_ns: 50, return_ns: 70}
        {process: 0, f: "write", key: "x", value: "10", expected: null, observed: null, outcome: "info", error: "timeout", call_index: 9, return_index: 10, call_ns: 80, return_ns: 90}
        {process: 2, f: "write", key: "y", value: "9", expected: null, observed: null, outcome: "info", error: null, call_index: 6, return_index: null, call_ns: 60, return_ns: null}"#]].assert_eq(&rows.join("\n"));

    shell.write("ends.jsonl", MIXED.split_once('\n').expect("there are lines").1);
    let error = shell.quorate("convert ends.jsonl ends.parquet").ends(254).err;
    assert!(error.contains("ends.jsonl: line 2: process 0 completes an operation"), "{error}");
    assert!(!shell.path("ends.parquet").exists(), "a partial table is left");
}

#[test]
fn long_histories_are_written_in_several_row_groups() {
    const OPS: i64 = (1 << 16) + 10;
    let shell = Shell::new();
    let event =
        |kind, value| format!(r#"{{"process":0,"type":"{kind}","f":"write","value":{value}}}"#);
    let events = (0..OPS).flat_map(|value| [event("invoke", value), event("ok", value)]);
    shell.write("long.jsonl", events.collect::<Vec<_>>().join("\n"));
    shell.quorate("convert long.jsonl long.parquet").ends(0);
    let table = open(&shell, "long.parquet");
    assert_eq!(table.num_row_groups(), 2);
    let rows = table.get_row_iter(None).expect("it has rows");
    let calls = rows.map(|row| row.expect("a row").get_long(8).expect("the call_index"));
    assert!(calls.eq((0..OPS).map(|number| 2 * number)));
}
