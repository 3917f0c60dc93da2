//! RabbitMQ: quorum queues, and classic queues that are mirrored.

use super::table::{DatabaseSetting, Size, System, Value};
use super::{Cluster, DatabaseSettings, Translation};

const QUEUE: DatabaseSetting = DatabaseSetting::word(
    "write",
    "x-queue-type=",
    "the type of the queue",
    &["classic", "quorum"],
    |_| Value::Word("quorum"),
);

pub(super) static RABBITMQ: System = System {
    name: "rabbitmq",
    title: "RabbitMQ",
    size: Size::Nodes,
    settings: &[QUEUE],
    translate,
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Translation, String> {
    const QUORUM: &str = "This holds for the replicated log of the queue. Consumers get at-least-once delivery: a \
                          message that is not acknowledged is delivered again, possibly out of order.";
    const MIRRORED: &str = "This models a queue that is mirrored to all nodes. A mirror that takes over may lack \
                            confirmed messages, which are then lost.";
    let n = choice.n();
    Ok(if choice.word(&QUEUE) == "quorum" {
        Cluster::new("raft", n).mode("reads", "log").because(&[QUORUM])
    } else {
        Cluster::new("primary", n).set("acks", 0).mode("election", "any").because(&[MIRRORED])
    })
}
