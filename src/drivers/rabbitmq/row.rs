//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::rabbitmq::DATABASE;

use super::RabbitMq;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&RabbitMq),
    admission: Some(&RabbitMq),
    // The queue of a test is on one node or on all, depending on the mode, so the nodes are not its replicas.
    started_with: |_, _, _| None,
    ..System::new(&RabbitMq)
};
