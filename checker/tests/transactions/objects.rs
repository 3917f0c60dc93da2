//! The field `key` of a transaction names its object.

use quorate_checker::{HistoryOptions, LoadedHistory, Reader, Verdict};

#[test]
fn a_violation_is_unknown_if_the_keys_may_name_no_objects() {
    for (keys, verdict) in [([7, 7, 8], Verdict::Invalid), ([7, 8, 9], Verdict::Unknown)] {
        let mut lines = Vec::new();
        for (element, key) in keys.into_iter().enumerate() {
            for kind in ["invoke", "ok"] {
                lines.push(format!(
                    r#"{{"process":0,"type":"{kind}","f":"txn","key":{key},"value":[["append",0,{element}]]}}"#
                ));
            }
        }
        let text = lines.join("\n");
        let reader = Reader::new(text.as_bytes(), None).unwrap();
        let history = LoadedHistory::read(reader, &HistoryOptions::default()).unwrap();
        assert_eq!(history.verdict(Verdict::Invalid), verdict, "{keys:?}");
    }
}
