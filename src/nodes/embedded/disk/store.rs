//! The records of a node, in an embedded database.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use quorate_harness::protocol::{Disk, Record, RecordId};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

use super::backend::Backend;
use super::undo;

const RECORDS: TableDefinition<'_, (u8, u64), &[u8]> = TableDefinition::new("records");
/// The number of starts, in a single row.
const STARTS: TableDefinition<'_, (), u32> = TableDefinition::new("starts");

/// The database of a node.
pub(super) struct Store {
    database: Database,
    backend: Backend,
}

/// The state of a node's disk when it starts.
#[derive(Debug)]
pub(in crate::embedded) struct Found {
    records: Vec<(RecordId, Record)>,
    /// Number of previous starts.
    pub(in crate::embedded) incarnation: u32,
    /// Number of unsynced writes that were discarded.
    pub(in crate::embedded) undone: usize,
}

impl Disk for Found {
    fn records(&self) -> impl Iterator<Item = (RecordId, Record)> {
        self.records.iter().cloned()
    }
}

impl Store {
    /// Opens the database in `dir`, or creates it. `lose_unsynced` first discards unsynced writes, as after a power
    /// failure.
    pub(super) fn open(dir: &Path, fsync: bool, lose_unsynced: bool) -> Result<(Self, Found)> {
        let in_dir = || format!("cannot open the database in {}", dir.display());
        fs::create_dir_all(dir).with_context(in_dir)?;
        let path = dir.join("records.redb");
        let undone = if lose_unsynced { undo::go_back(&path).with_context(in_dir)? } else { 0 };
        let backend = Backend::open(&path, fsync).with_context(in_dir)?;
        let database =
            Database::builder().create_with_backend(backend.clone()).with_context(in_dir)?;
        let store = Self { database, backend };
        let incarnation = store.count_start().with_context(in_dir)?;
        let records = store.records().with_context(in_dir)?;
        Ok((store, Found { records, incarnation, undone }))
    }

    /// The file below the database.
    pub(super) fn backend(&self) -> &Backend {
        &self.backend
    }

    /// Writes records, replacing previous ones in the same slots. They survive a crash of the process.
    pub(super) fn write<'r>(
        &self,
        records: impl Iterator<Item = &'r (RecordId, Record)>,
    ) -> Result<()> {
        let transaction = self.database.begin_write()?;
        {
            let mut table = transaction.open_table(RECORDS)?;
            for (slot, record) in records {
                let bytes = postcard::to_stdvec(record)?;
                table.insert((slot.kind, slot.number), bytes.as_slice())?;
            }
        }
        transaction.commit()?;
        Ok(())
    }

    /// Syncs all writes, so that they survive a power failure.
    pub(super) fn sync(&self) -> Result<()> {
        self.backend.sync().context("cannot sync")
    }

    /// Increments and syncs the number of starts. Returns the previous number.
    fn count_start(&self) -> Result<u32> {
        let transaction = self.database.begin_write()?;
        let before = {
            let mut table = transaction.open_table(STARTS)?;
            let before = table.get(())?.map_or(0, |count| count.value());
            table.insert((), before + 1)?;
            before
        };
        // Creates the table, as reading requires it to exist.
        transaction.open_table(RECORDS)?;
        transaction.commit()?;
        self.sync()?;
        Ok(before)
    }

    fn records(&self) -> Result<Vec<(RecordId, Record)>> {
        let table = self.database.begin_read()?.open_table(RECORDS)?;
        let mut records = Vec::new();
        for row in table.iter()? {
            let (key, bytes) = row?;
            let (kind, number) = key.value();
            let record = postcard::from_bytes(bytes.value())
                .with_context(|| format!("cannot decode record {kind}/{number}"))?;
            records.push((RecordId { kind, number }, record));
        }
        Ok(records)
    }
}
