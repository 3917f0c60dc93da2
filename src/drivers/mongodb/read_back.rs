//! Reads the parameters of a server with `getParameter`.

use std::sync::Arc;

use bson::doc;
use quorate_harness::protocol::NodeId;
use quorate_knowledge::databases::live::capabilities::ReadBack;
use quorate_knowledge::databases::live::read_back::Reading;
use quorate_knowledge::databases::live::{Cluster, Pending};

use super::{MongoDb, PORT, with_connection};

impl ReadBack for MongoDb {
    fn read_setting(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        name: String,
        asked: String,
    ) -> Pending<Result<Reading, String>> {
        with_connection(cluster.node(node).endpoint(PORT), move |mut connection| async move {
            let mut request = doc! { "getParameter": 1 };
            request.insert(name.as_str(), 1);
            let reply = connection.ask("admin", request).await??;
            Ok(reply
                .get(&name)
                .map_or(Reading::NotReported, |found| Reading::of(&asked, &found.to_string(), &[])))
        })
    }
}
