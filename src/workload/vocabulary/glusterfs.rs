//! GlusterFS: the client writes to all bricks, if a quorum of them is up.

use super::table::{Counts, DatabaseSetting, Size, System, Value};
use super::{Cluster, DatabaseSettings, Translation, majority};

const QUORUM: DatabaseSetting = DatabaseSetting {
    option: "write",
    written: "cluster.quorum-type=",
    about: "how many bricks must be up for a write; a number means type fixed with this count",
    words: &["none", "auto"],
    counts: Counts::UpToAll(1),
    default: |_| Value::Word("auto"),
};

pub(super) static GLUSTERFS: System = System {
    name: "glusterfs",
    title: "GlusterFS",
    size: Size::ReplicationFactor,
    settings: &[QUORUM],
    translate,
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Translation, String> {
    const SPLIT: &str = "Without a quorum both sides of a partition accept writes: split brain.";
    const TWO: &str = "With two replicas, auto accepts the first one alone as a quorum.";
    const ONE_BRICK: &str =
        "A client reads from one brick, so reads that overlap a write may go backwards.";
    const FSYNC: &str = "A write counts as acknowledged once the application's fsync returns.";
    let n = choice.n();
    let cluster = Cluster::new("abd", n).set("write_back", false).mode("query", "write-quorum");
    Ok(match choice.of(&QUORUM) {
        Value::Word("none") => cluster.set("r", 1).set("w", 1).because(&[SPLIT, FSYNC]),
        Value::Word(_) => {
            cluster.because(if n == 2 { &[ONE_BRICK, TWO, FSYNC] } else { &[ONE_BRICK, FSYNC] })
        }
        Value::Count(w) => {
            let remarks: &[_] = if w < majority(n) { &[SPLIT, FSYNC] } else { &[ONE_BRICK, FSYNC] };
            cluster.set("r", n + 1 - w).set("w", w).because(remarks)
        }
    })
}
