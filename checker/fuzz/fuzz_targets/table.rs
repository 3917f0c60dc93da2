//! Parses arbitrary bytes as a history in CSV, with the usual names of fields and with others, and checks it.
#![no_main]

use libfuzzer_sys::fuzz_target;
use quorate_checker::{ReadOptions, Syntax};
use quorate_checker_fuzz::read_any_object;

fuzz_target!(|bytes: &[u8]| {
    let mut options = ReadOptions::default();
    read_any_object(bytes, &options);
    options.syntax = Some(Syntax::Csv);
    read_any_object(bytes, &options);
    let fields = ["process=client", "f=op", "value=result"];
    options.fields = fields.map(|field| field.parse().expect("a field")).to_vec();
    read_any_object(bytes, &options);
});
