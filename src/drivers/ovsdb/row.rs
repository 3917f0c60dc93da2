//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::live::UnderLoad;

use super::Ovsdb;

pub(crate) const SYSTEM: System = System {
    lifecycle: Some(&Ovsdb),
    under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
    has_deletes: true,
    ..System::new(&Ovsdb)
};
