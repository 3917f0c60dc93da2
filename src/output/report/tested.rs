//! The real system of a run, as entries of a text.

use quorate_runs::verdict::{Member, Tested};

use super::layout::entry;

/// Adds the entries to a text.
pub(super) fn write(tested: &Tested, out: &mut String) {
    let members: Vec<String> = tested.members.iter().map(Member::text).collect();
    match (tested.title(), members.join(", ")) {
        (None, members) if members.is_empty() => {}
        (Some(title), members) if members.is_empty() => entry(out, "system", &title),
        (title, members) => {
            entry(
                out,
                "system",
                &format!("{}: {members}", title.as_ref().unwrap_or(&tested.product)),
            );
        }
    }
    let settings: Vec<String> =
        tested.settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
    for (name, text) in [("settings", &settings.join(", ")), ("test data", &tested.replication)] {
        if !text.is_empty() {
            entry(out, name, text);
        }
    }
    for note in &tested.notes {
        entry(out, "note", note);
    }
}
