//! Reads saved findings and other workload files as regression tests.

use std::path::Path;

use anyhow::{Context, Result};
use toml::Table;

use super::RegressionTest;
use crate::campaign::nightly::entries;
use crate::campaign::nightly::saved::{CLUSTER, Saved, table, without_bug};
use crate::rng::Seed;
use crate::workload::{File, Workload};

impl RegressionTest {
    /// Reads a file, or the files in a folder. A finding of one of these `workloads` gets that one's cluster.
    pub(crate) fn read_all(path: &Path, workloads: &[Workload]) -> Result<Vec<Self>> {
        let mut paths = vec![path.to_owned()];
        if path.is_dir() {
            paths = entries(path)?;
            paths.retain(|path| path.extension().is_some_and(|it| it == "toml"));
        }
        paths.iter().map(|path| Self::read(path, workloads)).collect()
    }

    /// Reads only the findings of these workloads in a folder.
    pub(crate) fn read_of(dir: &Path, workloads: &[Workload]) -> Result<Vec<Self>> {
        let is_of =
            |saved: &Saved| workloads.iter().any(|it| it.name == saved.finding.signature.workload);
        let own = Saved::read_all(dir)?.into_iter().filter(|(_, saved)| is_of(saved));
        let tests: Vec<Self> =
            own.map(|(path, _)| Self::read(&path, workloads)).collect::<Result<_>>()?;
        Ok(tests.into_iter().filter(|test| test.against.is_some()).collect())
    }

    fn read(path: &Path, workloads: &[Workload]) -> Result<Self> {
        let text =
            crate::text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        let seed = File::parse(path, &text)?.seed();
        let saved = Saved::parse(&text).with_context(|| path.display().to_string())?;
        let record = saved.as_ref().map(|saved| &saved.finding);
        let current =
            record.and_then(|it| workloads.iter().find(|one| one.name == it.signature.workload));
        let mut exact: Table = text.parse()?;
        // That a simulated cluster passes says nothing about a program of the same name.
        let current = current.filter(|current| {
            let own = table(current);
            ["system", "maelstrom", "http"]
                .iter()
                .all(|kind| own.contains_key(*kind) == exact.contains_key(*kind))
        });
        exact.retain(|name, _| name != "finding" && name != "seed");
        if let Some(toml::Value::String(script)) = exact.get_mut("script") {
            script.push_str("\nlenient");
        }
        let mut further = exact.clone();
        further.remove("script");
        if let Some(record) = record {
            if !record.search.is_empty() {
                further.retain(|name, _| CLUSTER.contains(&name));
                further.extend(record.search.clone());
            }
            for tables in [&mut exact, &mut further] {
                tables.insert("name".to_owned(), record.signature.workload.clone().into());
                tables.insert("expect".to_owned(), record.expect.clone().into());
            }
        }
        let resolve = |tables: &Table| -> Result<Workload> {
            Ok(File::parse(path, &tables.to_string())?.resolve_to_run()?)
        };
        let (exact, workload) = match current {
            None => (Some(resolve(&exact)?), resolve(&further)?),
            // What a cluster that already runs may be subjected to is the user's decision of today.
            Some(current) if current.existing.is_some() => (None, current.clone()),
            Some(current) => {
                exact.retain(|name, _| !CLUSTER.contains(&name));
                exact.extend(
                    table(current).into_iter().filter(|(name, _)| CLUSTER.contains(&name.as_str())),
                );
                let Workload { expect, system, .. } = *current;
                let like = current.like.clone();
                let exact = resolve(&exact).ok().map(|it| Workload { expect, system, like, ..it });
                let real = exact.clone().filter(Workload::is_real);
                (exact, real.unwrap_or_else(|| current.clone()))
            }
        };
        let expecting =
            |workload: Workload| Workload { expect: without_bug(&workload), ..workload };
        let exact = exact.and_then(|exact| {
            let seed = seed.or(exact.script.as_ref().map(|_| Seed(0)))?;
            Some((expecting(exact), seed))
        });
        let stem = || path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        Ok(Self {
            id: saved.as_ref().map_or_else(stem, Saved::id),
            path: path.to_owned(),
            against: current.map(|current| current.name.clone()),
            shows: Some(workload.expect).filter(|expect| expect.is_found() && saved.is_none()),
            saved,
            exact,
            workload: expecting(workload),
        })
    }
}
