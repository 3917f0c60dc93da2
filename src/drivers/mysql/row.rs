//! What this driver can do.

use quorate_knowledge::cluster::view::View;
use quorate_knowledge::databases::live::UnderLoad;
use quorate_knowledge::databases::mysql::DATABASE;
use quorate_knowledge::databases::{Compatible, System};

use super::{LOCAL, MySql, Registers};

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    test_data: Some(&Registers),
    compatible: Some(Compatible { modes: Some((LOCAL, "commit")), needs_table: true }),
    under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
    has_sql: true,
    units,
    programs: &["mysqld", "mariadbd"],
    failover: super::failover,
    has_deletes: true,
    ..System::new(&MySql)
};

pub(crate) fn units(_: Option<&View>) -> Option<String> {
    Some("mariadb mysql mysqld galera".to_owned())
}
