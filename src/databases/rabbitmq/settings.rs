//! RabbitMQ: quorum queues, and classic queues that are mirrored.

use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use crate::settings::behaviour::{Behaviour, ModeSettings, OtherDefault, spread};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::EVERYWHERE;
use crate::settings::{DatabaseSettings, Model};
use crate::topology::{Role, Rules, Spread};

const QUEUE: DatabaseSetting = DatabaseSetting::word(
    "write",
    "x-queue-type=",
    "the type of the queue",
    &["classic", "quorum"],
    |_| Value::Word("quorum"),
);
const DELIVERY_MODE: DatabaseSetting = DatabaseSetting::word(
    "delivery_mode",
    "delivery_mode=",
    "whether a classic queue keeps a message on disk (2) or only in memory (1); a quorum queue ignores it",
    &["2", "1"],
    |_| Value::Word("2"),
);

pub(super) static RABBITMQ: Settings = Settings {
    name: "rabbitmq",
    title: "RabbitMQ",
    size: Size::Nodes,
    settings: &[QUEUE, DELIVERY_MODE],
    uses: &[(QUEUE.option, |_| EVERYWHERE), (DELIVERY_MODE.option, |_| EVERYWHERE)],
    translate,
    behaviour: Behaviour {
        rule: |choice, replicas| {
            let is_quorum = choice.word(&QUEUE) == "quorum";
            Rules::of_quorum(if is_quorum {
                Formula::majority(replicas.data())
            } else {
                Formula::any(replicas.data())
            })
        },
        safe: Some(SafeSetting::defaults(
            "Confirmed messages survive the loss of a minority of the members.",
            "https://www.rabbitmq.com/docs/quorum-queues#data-safety",
        )),
        source: "RabbitMQ documentation, \"Quorum queues\", \"Classic queue mirroring\"",
        places: |_, _| spread(Spread::Anywhere),
        size_names: &["x-quorum-initial-group-size"],
        fixed: &[DELIVERY_MODE.option],
        other_defaults: &[OtherDefault {
            option: QUEUE.option,
            value: "classic",
            note: "The queue is taken to be a quorum queue; RabbitMQ's default is a classic one, on one node.",
        }],
        warns: |choice, _| {
            let text = "a classic queue is on one node (--rf 1) unless a policy mirrors it, which ended with RabbitMQ 4.0";
            (choice.word(&QUEUE) == "classic" && choice.n() > 1)
                .then(|| text.to_owned())
                .into_iter()
                .collect()
        },
        modes: &[
            ModeSettings::read("get", &[]),
            ModeSettings::write("mirrored", &[("write", "classic"), ("delivery_mode", "2")]),
            ModeSettings::write("transient", &[("write", "classic"), ("delivery_mode", "1")]),
        ],
        roles: &[Role::Primary],
        ..Behaviour::BASE
    },
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const QUORUM: &str = "This holds for the replicated log of the queue. Consumers get at-least-once delivery: a \
                          message that is not acknowledged is delivered again, possibly out of order.";
    const MIRRORED: &str = "This models a queue that is mirrored to all nodes. A mirror that takes over may lack \
                            confirmed messages, which are then lost.";
    let n = choice.n();
    Ok(if choice.word(&QUEUE) == "quorum" {
        Model::new(Protocol::Raft, n).mode("reads", "log").remarking(&[QUORUM])
    } else {
        let model = Model::new(Protocol::Primary, n).set("acks", 0).mode("election", "any");
        let is_transient = choice.word(&DELIVERY_MODE) == "1";
        if is_transient { model.synced(false).buffering(true) } else { model }
            .remarking(&[MIRRORED])
    })
}
