//! Finds, marks and removes the keys of a run. Keys of the user may lie between them.

use std::sync::Arc;

use base64::Engine as _;
use serde_json::{Value as Json, json};

use super::{BASE64, all, call};
use crate::databases::live::{Cluster, MARK, MARK_KEY, is_numbered};
use crate::model::protocol::NodeId;

const PREFIXES: [&str; 3] = ["quorate/", "quorate/batch/", "quorate/locks/"];
const KEYS_PER_PAGE: u32 = 5000;

/// The smallest key after this one, as a request has it.
fn successor(key: &[u8]) -> String {
    BASE64.encode([key, &[0]].concat())
}

/// Ranges that cover the keys of runs, and no other key.
async fn own_ranges(cluster: &Cluster, node: NodeId) -> Result<Vec<Json>, String> {
    let mut request = all();
    request["keys_only"] = true.into();
    request["limit"] = KEYS_PER_PAGE.into();
    let mut ranges = Vec::new();
    loop {
        let page = call(cluster, node, "/v3/kv/range", &request).await?;
        let entries = page["kvs"].as_array().into_iter().flatten();
        let keys: Vec<Vec<u8>> = entries
            .map(|entry| {
                BASE64.decode(entry["key"].as_str().unwrap_or_default()).unwrap_or_default()
            })
            .collect();
        let is_own = |key: &[u8]| {
            PREFIXES.iter().any(|prefix| is_numbered(&String::from_utf8_lossy(key), prefix))
        };
        for own in keys.split(|key| !is_own(key)) {
            if let (Some(first), Some(last)) = (own.first(), own.last()) {
                ranges.push(json!({ "key": BASE64.encode(first), "range_end": successor(last) }));
            }
        }
        match keys.last() {
            Some(last) if page["more"] == true => request["key"] = successor(last).into(),
            _ => return Ok(ranges),
        }
    }
}

pub(super) async fn exist(cluster: Arc<Cluster>, node: NodeId) -> Result<bool, String> {
    Ok(!own_ranges(&cluster, node).await?.is_empty())
}

pub(super) async fn remove(cluster: Arc<Cluster>, node: NodeId) -> Result<(), String> {
    for range in own_ranges(&cluster, node).await? {
        call(&cluster, node, "/v3/kv/deleterange", &range).await?;
    }
    Ok(())
}

fn key_of_mark() -> String {
    BASE64.encode(format!("quorate/{MARK_KEY}"))
}

pub(super) async fn mark(cluster: Arc<Cluster>, node: NodeId) -> Result<(), String> {
    let put = json!({ "key": key_of_mark(), "value": BASE64.encode(MARK) });
    call(&cluster, node, "/v3/kv/put", &put).await.map(drop)
}

pub(super) async fn is_marked(cluster: Arc<Cluster>, node: NodeId) -> Result<bool, String> {
    let found = call(&cluster, node, "/v3/kv/range", &json!({ "key": key_of_mark() })).await?;
    Ok(found["kvs"][0]["value"] == BASE64.encode(MARK))
}
