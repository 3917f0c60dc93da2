//! Which containers Quorate may start on data that exists.
//!
//! Two rules hold whatever a command looks like. A service whose completion another one awaits is never started. And no
//! two started containers write to the same data.

use std::path::PathBuf;

/// What a service is taken for. The later roles are better evidence of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Another service awaits its completion.
    Awaited,
    /// It has the name of a job.
    Job,
    /// Nothing shows that it runs a database.
    Other,
    /// Its script may start a server, but the file does not confirm that.
    Doubtful,
    /// Only its script shows a server.
    Scripted,
    /// The file shows a server: by its port, its image, or the program of its command.
    Stated,
    /// The user has named it as a node.
    Named,
}

/// A container that does not run.
#[derive(Debug, Clone)]
pub(super) struct Candidate<'a> {
    pub(super) name: &'a str,
    pub(super) role: Role,
    /// The volumes and folders with data that it may write. A path within another one is a part of that data.
    pub(super) data: Vec<PathBuf>,
}

impl Candidate<'_> {
    fn is_server(&self) -> bool {
        self.role >= Role::Scripted
    }

    /// The data that both write, unless it is certain that the other one is no second server on it.
    fn contested_by(&self, other: &Self) -> Option<&PathBuf> {
        self.data.iter().find(|own| match other.role {
            Role::Awaited | Role::Job => false,
            // An application often mounts the whole project, with the folder of the data in it.
            Role::Other | Role::Doubtful => other.data.contains(own),
            Role::Scripted | Role::Stated | Role::Named => {
                other.data.iter().any(|path| path.starts_with(own) || own.starts_with(path))
            }
        })
    }
}

/// The positions of the containers to start. An error is a clause about two containers, of which either may be the job.
///
/// Of the writers of some data, one is only started if the file or the user says more for it than for each other one. So a
/// server with a published port wins against a script that fills its volume, and two scripts are refused.
pub(super) fn choose(all: &[Candidate<'_>]) -> Result<Vec<usize>, String> {
    let mut by_evidence: Vec<usize> = (0..all.len()).collect();
    by_evidence.sort_unstable_by_key(|place| (std::cmp::Reverse(all[*place].role), *place));
    let mut chosen: Vec<usize> = Vec::new();
    for place in by_evidence.into_iter().filter(|place| all[*place].is_server()) {
        let one = &all[place];
        let rivals = (0..all.len()).filter(|other| *other != place);
        let rivals: Vec<_> =
            rivals.filter_map(|other| Some((other, one.contested_by(&all[other])?))).collect();
        let has_lost = |(other, _): &(usize, _)| {
            chosen.contains(other) && all[*other].role > one.role && one.role == Role::Scripted
        };
        if rivals.iter().any(has_lost) {
            continue;
        }
        let is_undecided = |(other, _): &&(usize, _)| {
            one.role == Role::Scripted || all[*other].role >= Role::Stated
        };
        if let Some((other, data)) = rivals.iter().find(is_undecided) {
            let (one, other, data) = (one.name, all[*other].name, data.display());
            return Err(format!("{one} and {other} both write to {data}"));
        }
        chosen.push(place);
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{select, subsequence};

    use super::Role::{Awaited, Doubtful, Job, Named, Other, Scripted, Stated};
    use super::*;

    const PATHS: [&str; 6] = ["one", "two", "/shop", "/shop/a", "/shop/ab", "/shop/a/b"];

    fn candidate() -> impl Strategy<Value = Candidate<'static>> {
        let role = select(vec![Awaited, Job, Other, Doubtful, Scripted, Stated, Named]);
        (role, subsequence(&PATHS[..], 0..=2)).prop_map(|(role, paths)| Candidate {
            name: "service",
            role,
            data: paths.into_iter().map(PathBuf::from).collect(),
        })
    }

    /// By the text of the paths, unlike the code above.
    fn share_data(one: &Candidate<'_>, other: &Candidate<'_>) -> bool {
        let folders = |candidate: &Candidate<'_>| -> Vec<String> {
            candidate.data.iter().map(|path| format!("{}/", path.display())).collect()
        };
        folders(one).iter().any(|own| {
            folders(other).iter().any(|path| path.starts_with(own) || own.starts_with(path))
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn no_job_and_no_second_writer_is_started(all in prop::collection::vec(candidate(), 1..6)) {
            let others = |place: usize| all.iter().enumerate().filter(move |(other, _)| *other != place);
            let is_alone = |place: usize| others(place).all(|(_, other)| other.role <= Job || !share_data(&all[place], other));
            let servers: Vec<usize> = (0..all.len()).filter(|place| all[*place].role >= Scripted).collect();
            let reversed: Vec<_> = all.iter().rev().cloned().collect();
            let Ok(mut chosen) = choose(&all) else {
                prop_assert!(!servers.iter().all(|place| is_alone(*place)), "a needless refusal");
                prop_assert!(choose(&reversed).is_err());
                return Ok(());
            };
            for &place in &chosen {
                prop_assert!(servers.contains(&place));
                for (number, other) in others(place) {
                    prop_assert!(!chosen.contains(&number) || !share_data(&all[place], other));
                    // The other one may be the server, and this one its seed job.
                    let is_same = other.data.iter().any(|path| all[place].data.contains(path));
                    prop_assert!(all[place].role > Scripted || other.role <= Job || !is_same);
                }
            }
            for place in servers {
                prop_assert!(chosen.contains(&place) || all[place].role == Scripted && !is_alone(place));
            }
            let mut again: Vec<usize> = choose(&reversed).unwrap().iter().map(|place| all.len() - 1 - place).collect();
            again.sort_unstable();
            chosen.sort_unstable();
            prop_assert_eq!(chosen, again, "the order of the services matters");
        }
    }

    #[test]
    fn a_stated_server_wins_against_a_script_on_its_volume() {
        let pair = |seed, server| {
            let with = |name, role| Candidate { name, role, data: vec!["data".into()] };
            choose(&[with("seed", seed), with("db", server)])
        };
        for (seed, server) in [(Awaited, Scripted), (Scripted, Stated), (Other, Named)] {
            assert_eq!(pair(seed, server), Ok(vec![1]));
        }
        for (seed, server) in [(Scripted, Scripted), (Scripted, Other), (Stated, Stated)] {
            assert_eq!(pair(seed, server), Err("seed and db both write to data".to_owned()));
        }
    }
}
