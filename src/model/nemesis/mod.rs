//! Faults as data, and the schedules that decide when faults happen and which nodes they affect. Worlds apply the
//! [`FaultAction`]s that faults consist of.

mod action;
mod draw;
mod faults;
mod schedule;

pub use action::{FaultAction, Link, MessageAction, Staleness};
pub use draw::Targets;
pub use faults::{FaultKind, FaultSetting, Part, SettingUnit};
pub use schedule::{Fault, FaultSchedule, Nemesis};
