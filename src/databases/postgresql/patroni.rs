//! Patroni rewrites `synchronous_standby_names`, and keeps its own settings where no server shows them.

use super::settings::{PATRONI, STANDBYS, standbys};
use super::standbys::Synchronous;
use crate::cluster::{Deployment, Knowledge, Otherwise, Unknown};
use crate::settings::behaviour::{Assignments, Given, given};
use crate::settings::table::same;
use crate::settings::{DatabaseSettings, Manager, Variant};
use crate::topology::{Origin, Role};

pub const NAME: &str = "Patroni";
/// The setting that says how it manages the synchronous standbys.
pub const SETTING: &str = "patroni";
/// The value that Patroni's defaults lead to, and with which a commit may be on one disk.
pub const LENIENT: &str = "synchronous_mode";
pub const STRICT: &str = "synchronous_mode_strict";
/// The value for Patroni without `synchronous_mode`, and that for a cluster without Patroni.
pub(super) const ASYNCHRONOUS: &str = "asynchronous";
pub(super) const UNUSED: &str = "unused";
const COUNT: &str = "synchronous_node_count";

pub(super) static MANAGER: Manager = Manager {
    name: NAME,
    writes: &[SETTING, STANDBYS.option],
    by_default: (SETTING, ASYNCHRONOUS),
    settings: |choice| (choice.word(&PATRONI) != UNUSED).then(|| own_settings(choice)),
    translate,
    is_advised,
};

pub(super) const VARIANT: Variant =
    Variant { name: "patroni", meaning: "PostgreSQL under Patroni", describe, shard: None };

fn describe(deployment: &mut Deployment) {
    deployment.knowledge.manager = Some(NAME.to_owned());
    for name in ["no-failover", "any-standby"] {
        deployment.datasets[0].set_origin(name, Origin::VendorDefault);
    }
    add_unknown_store(&mut deployment.knowledge);
}

/// Whether a value of [`SETTING`] lets Patroni write the list of standbys.
pub(super) fn is_synchronous(value: &str) -> bool {
    same(value, LENIENT) || same(value, STRICT)
}

/// What `patronictl edit-config` has for these settings.
pub(super) fn own_settings(choice: &DatabaseSettings<'_>) -> Assignments {
    let (list, value) = (standbys(choice), choice.word(&PATRONI));
    let mode = match (is_synchronous(value), list.is_any) {
        (false, _) => "false",
        (true, false) => "true",
        (true, true) => "quorum",
    };
    vec![
        (LENIENT, mode.to_owned()),
        (STRICT, (value == STRICT).to_string()),
        (COUNT, list.count.max(1).to_string()),
    ]
}

/// Advice keeps Patroni, and keeps quorum commit on or off, which changes no guarantee. Outside the synchronous modes, Patroni
/// may promote a standby that no commit has waited for, so a list of standbys is no advice there.
fn is_advised(from: &DatabaseSettings<'_>, to: &DatabaseSettings<'_>) -> bool {
    let (old, new) = (standbys(from), standbys(to));
    let was_synchronous = is_synchronous(from.word(&PATRONI));
    match to.word(&PATRONI) {
        UNUSED => false,
        ASYNCHRONOUS => new.count == 0 || !was_synchronous && new == old,
        // Patroni chooses the standbys, so another list with the same number is no change.
        _ if was_synchronous && new.count == old.count => new == old,
        _ => new.count > 0 && new.is_any == (was_synchronous && old.is_any),
    }
}

fn truth(name: &str, text: &str) -> Result<bool, String> {
    match text {
        "true" | "on" | "yes" | "1" => Ok(true),
        "false" | "off" | "no" | "0" => Ok(false),
        _ => Err(format!("{name} `{text}`; expected true or false, or for the mode also quorum")),
    }
}

/// Each of Patroni's settings changes only its own part. With `patroni=synchronous_mode_strict` and `ANY 1 (a, b)`,
/// `synchronous_node_count=2` gives `ANY 2`, and the mode stays strict.
fn translate(known: &Given, new: &mut Given) -> Result<Option<String>, String> {
    const NAMES: [&str; 3] = [LENIENT, STRICT, COUNT];
    let [mode, strict, count] = NAMES.map(|name| given(new, &[name]).map(str::to_ascii_lowercase));
    if mode.is_none() && strict.is_none() && count.is_none() {
        return Ok(None);
    }
    let present = |name: &str| given(new, &[name]).or(given(known, &[name])).map(str::to_owned);
    let (value, text) = (present(SETTING).unwrap_or_default(), present(STANDBYS.option));
    let list = Synchronous::parse(text.as_deref().unwrap_or_default())
        .ok_or_else(|| format!("{} is no list of standbys", STANDBYS.option))?;
    let was_synchronous = is_synchronous(&value);
    let (is_on, is_any) = match mode.as_deref() {
        None if !was_synchronous => {
            return Err(
                "this setting of Patroni has no effect alone; expected synchronous_mode as well"
                    .to_owned(),
            );
        }
        None => (true, list.is_any),
        Some("quorum") => (true, true),
        Some(mode) => (truth(LENIENT, mode)?, false),
    };
    let is_strict = strict.map_or(Ok(same(&value, STRICT)), |text| truth(STRICT, &text))?;
    let count = match count {
        None if was_synchronous => list.count.max(1),
        None => 1,
        Some(text) => (text.parse().ok().filter(|count| *count > 0))
            .ok_or_else(|| format!("{COUNT} `{text}`; expected 1 or more"))?,
    };
    // A list from a cluster in a synchronous mode is Patroni's own.
    let is_users = list.count > 0 && (!was_synchronous || given(new, &[STANDBYS.option]).is_some());
    new.retain(|(name, _)| !same(name, SETTING) && !NAMES.iter().any(|own| same(own, name)));
    let value = match (is_on, is_strict) {
        (false, _) => ASYNCHRONOUS,
        (true, false) => LENIENT,
        (true, true) => STRICT,
    };
    new.push((SETTING.to_owned(), value.to_owned()));
    if !is_on && is_users {
        return Ok(None);
    }
    let is_same = is_on && (list.is_any, list.count) == (is_any, count);
    if is_same && !is_users {
        return Ok(None);
    }
    let written = match (is_on, is_any) {
        (false, _) => "''".to_owned(),
        (true, false) => format!("FIRST {count}"),
        (true, true) => format!("ANY {count}"),
    };
    let is_overwritten = is_users && !(is_same && list.named().is_empty());
    let note = is_overwritten.then(|| {
        format!(
            "Patroni overwrites synchronous_standby_names={} with {written}. It takes the number from {COUNT}, and chooses the standbys itself.",
            text.unwrap_or_default()
        )
    });
    new.retain(|(name, _)| !same(name, STANDBYS.option));
    new.push((STANDBYS.option.to_owned(), written));
    Ok(note)
}

pub fn add_unknown_store(knowledge: &mut Knowledge) {
    knowledge.unknowns.push(Unknown::new(
        "the etcd or Consul of Patroni outlives the nodes",
        "use --controllers N, or --node NAME:role=voter+controller",
        Otherwise::Alone(Role::Controller),
    ));
}

/// No rule knows members that can be promoted, but never confirm a commit.
pub fn add_unknown_candidates(knowledge: &mut Knowledge) {
    let remedy = "the tags nosync, nostream and sync_priority are not counted, so describe the other members as TOML";
    knowledge.unknowns.push(
        Unknown::opaque("every standby can become the synchronous one", remedy)
            .keyed("synchronous-standbys"),
    );
}

pub fn add_unknown_mode(knowledge: &mut Knowledge) {
    knowledge
        .settled_by(&[SETTING], "look for synchronous_mode_strict in `patronictl show-config`");
}
