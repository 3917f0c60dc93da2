//! Whether acknowledged writes are on disk, and so survive a power failure.

use quorate_databases::settings::DatabaseSettings;
use quorate_harness::protocol::{Configuration, Durability};

use crate::like::configuration_of;

/// When replicas sync a write, the least safe first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Syncing {
    /// After they acknowledge it, unlike with the usual safe setting.
    #[default]
    TurnedOff,
    /// After they acknowledge it, as with the usual safe setting of Cassandra or Kafka.
    LaterAsUsual,
    BeforeAck,
}

impl Syncing {
    /// For these settings, which `config` models.
    pub(super) fn of(settings: &DatabaseSettings<'_>, config: &Configuration) -> Self {
        let syncs = |config: &Configuration| config.durability == Durability::SyncBeforeAck;
        if syncs(config) {
            return Self::BeforeAck;
        }
        let usual = settings.usual_safe_setting();
        let usual = usual.and_then(|usual| configuration_of(&usual.choice().ok()?).ok());
        if usual.as_ref().is_some_and(syncs) { Self::TurnedOff } else { Self::LaterAsUsual }
    }
}
