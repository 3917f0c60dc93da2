//! Refuses faults that would destroy the data of a pod.
//!
//! A manifest rarely shows where a server writes: an image, a script or a configuration file decides that. So a helper
//! pod looks for the files of the database in the container that runs.

use std::path::Path;

use quorate_databases::driver::DELETE;
use quorate_manifests::storage::Lifetime;

use super::helpers::Helpers;
use super::pod::Pod;

/// The data files in what the helper has printed, each with the mount point that holds it.
fn mounted_files(printed: &str) -> Vec<(&str, &str)> {
    let lines = |tag: &'static str| printed.lines().filter_map(move |line| line.strip_prefix(tag));
    let with_mount = |file| {
        let holders = lines("mount ").filter(|mount| Path::new(file).starts_with(mount));
        (file, holders.max_by_key(|mount| mount.len()).unwrap_or("/"))
    };
    // Outside the volumes, a file that is older than the pod belongs to the image.
    let old = lines("old .").map(with_mount).filter(|(_, mount)| *mount != "/");
    old.chain(lines("new .").map(with_mount)).collect()
}

/// The data file of a container that would be lost first; `None` if it has none.
fn least_lasting(
    helpers: &Helpers,
    (pod, container): (&Pod, &str),
    data_files: &[&str],
) -> Result<Option<(Lifetime, String)>, String> {
    let mut words = vec!["data", pod.name(), pod.container_id(container)];
    words.extend(data_files);
    let printed = helpers.tell(&helpers.beside(pod)?, &words)?;
    let files = mounted_files(&printed).into_iter();
    Ok(files.map(|(file, mount)| (pod.lifetime(container, mount), file.to_owned())).min())
}

/// Checks that the data of the database in a container outlives these faults.
pub(super) fn check(
    helpers: &Helpers,
    (pod, container): (&Pod, &str),
    data_files: &[&str],
    faults: &[&str],
) -> Result<(), String> {
    let deletes = faults.contains(&DELETE);
    if !deletes && !faults.contains(&"kill") {
        return Ok(());
    }
    admit(pod, least_lasting(helpers, (pod, container), data_files), deletes)
}

/// Allows a kill, and perhaps a deletion, only if the data file that would be lost first is known to outlive it.
fn admit(
    pod: &Pod,
    least_lasting: Result<Option<(Lifetime, String)>, String>,
    deletes: bool,
) -> Result<(), String> {
    let name = pod.name();
    let unknown = |why: &str| {
        Err(format!(
            "{name} might lose its data in a restart, since Quorate cannot show that the data is on a volume: {why}; \
             expected other faults than kill and delete-pod, or your own commands `kill` and `start` in [system]"
        ))
    };
    let why = match least_lasting {
        Ok(Some((Lifetime::Container, file))) => {
            return Err(format!(
                "{name} would lose its data in a restart, since {file} is in no volume of the pod; expected a \
                 volume there, or other faults than kill and delete-pod"
            ));
        }
        Ok(Some((Lifetime::Pod, file))) => format!("{file} is in a volume that ends with the pod"),
        Ok(Some((Lifetime::Host, file))) => {
            format!("{file} is in a hostPath, and no nodeSelector ties the pod to its host")
        }
        Ok(Some((Lifetime::Persistent, _))) => return Ok(()),
        Ok(None) => return unknown("the pod has no data file that Quorate knows"),
        Err(why) => return unknown(&why),
    };
    if deletes { Err(not_deleted(pod, &why)) } else { Ok(()) }
}

pub(super) fn not_deleted(pod: &Pod, why: &str) -> String {
    format!("{} is not deleted, since {why}; expected other faults than delete-pod", pod.name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_needs_data_that_is_known_to_outlive_it() {
        let pod = Pod(serde_json::json!({ "metadata": { "name": "db-0" } }));
        let found = |lifetime| Ok(Some((lifetime, "/data/wal".to_owned())));
        for (data, may_kill, may_delete) in [
            (found(Lifetime::Persistent), true, true),
            (found(Lifetime::Host), true, false),
            (found(Lifetime::Pod), true, false),
            (found(Lifetime::Container), false, false),
            (Ok(None), false, false),
            (Err("the helper has no `find`".to_owned()), false, false),
        ] {
            assert_eq!(admit(&pod, data.clone(), false).is_ok(), may_kill, "{data:?}");
            assert_eq!(admit(&pod, data.clone(), true).is_ok(), may_delete, "{data:?}");
        }
    }

    #[test]
    fn the_innermost_mount_holds_a_file() {
        let printed = "mount /\nmount /data/wal\nmount /data\n\
                       old ./image\nold ./data/a\nnew ./data/wal/b\nnew ./datalog/c";
        let expected = [("/data/a", "/data"), ("/data/wal/b", "/data/wal"), ("/datalog/c", "/")];
        assert_eq!(mounted_files(printed), expected);
    }
}
