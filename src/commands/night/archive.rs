//! The archive and the known findings, with which `torture` and `merge` remember other nights.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow};
use quorate_campaigns::nights::{
    About, Archive, Concluded, FINDINGS, Known, Limits, Lock, Memory, Trend, has_nights,
};
use quorate_harness::support::time::Nanos;
use quorate_output::report::{href, trend_page};
use quorate_run::store::replace;
use quorate_run::support::extra;

use crate::interrupt::Interrupt;
use crate::pages::failure_page;
use crate::progress::Progress;

/// The page of an archive.
const PAGE: &str = "index.html";
const MEGABYTE: u64 = 1_000_000;
/// The most time for shrinking the findings of killed nights.
const RECOVERY_MAX: Duration = Duration::from_secs(30);

/// How a campaign remembers other nights. Each field is the option of the same name.
#[derive(Debug, Clone)]
pub struct NightOptions {
    pub archive: Option<PathBuf>,
    pub fail_if_worse: bool,
    pub label: Option<String>,
    pub known: Option<PathBuf>,
    pub max_size: Option<u64>,
    pub max_age: Option<Nanos>,
}

/// The archive and the known findings, as far as they are given.
pub struct Nights<'a> {
    args: &'a NightOptions,
    pub archive: Option<Archive>,
    known: Option<Known>,
    /// Whether campaigns are added to the archive.
    adds: bool,
}

impl NightOptions {
    pub fn has_archive(&self) -> bool {
        self.archive.is_some()
    }

    pub fn is_any(&self) -> bool {
        self.has_archive() || self.label.is_some() || self.known.is_some()
    }

    /// Reads the known findings, and checks the archive.
    pub fn open(&self, adds: bool) -> Result<Nights<'_>> {
        let known = self.known.as_deref().map(Known::read).transpose().context("--known")?;
        let archive =
            self.archive.as_deref().map(Archive::open).transpose().context("--archive")?;
        archive.as_ref().map(Archive::nights).transpose().context("--archive")?;
        Ok(Nights { args: self, archive, known, adds })
    }
}

impl Nights<'_> {
    /// The archive to which campaigns are added.
    pub fn target(&self) -> Option<&Archive> {
        self.archive.as_ref().filter(|_| self.adds)
    }

    pub fn page(&self) -> Option<PathBuf> {
        self.target().map(|archive| archive.dir().join(PAGE))
    }

    pub fn known_file(&self) -> Option<&Path> {
        self.args.known.as_deref()
    }

    pub fn label(&self) -> Option<&str> {
        self.args.label.as_deref()
    }

    pub fn labelled(&self, mut about: About) -> About {
        about.label = self.args.label.clone().unwrap_or(about.label);
        about
    }

    /// Creates the archive, and concludes its nights that were killed. Their findings get a tenth of tonight's time.
    pub fn recover(&self, interrupt: Interrupt, time: Option<Duration>, quiet: bool) -> Result<()> {
        let Some(archive) = self.target() else { return Ok(()) };
        drop(archive.lock().context("--archive")?);
        let limit =
            interrupt.limit(Some(time.map_or(RECOVERY_MAX, |time| RECOVERY_MAX.min(time / 10))));
        let recovered = Progress::during("concluding an unfinished night", quiet, || {
            archive.recover(self.known.as_ref(), limit.cancel())
        });
        limit.end();
        recovered
    }

    /// What is known before the campaign in a store.
    pub fn memory(&self, store: &Path) -> Result<Memory> {
        let known = self.known.clone();
        match &self.archive {
            Some(archive) => Ok(Memory {
                fails_if_worse: self.args.fail_if_worse,
                ..archive.memory(&About::of(store)?, known)?
            }),
            None => Ok(Memory { known, ..Memory::default() }),
        }
    }

    /// Marks a campaign as ended. If there is an archive, adds it there, and returns the archive and its place in it.
    pub fn record(&self, store: &Path, concluded: &Concluded) -> Result<Option<(&Path, PathBuf)>> {
        let Some(archive) = self.target() else {
            return concluded.save_summary(store).map(|()| None);
        };
        let place = archive.record(store, concluded, &archive.lock()?)?;
        if place != store {
            concluded.save_summary(store)?;
        }
        Ok(Some((archive.dir(), place)))
    }

    fn limits(&self) -> Limits {
        let bytes = self.args.max_size.unwrap_or(1000 * MEGABYTE);
        Limits { bytes, age: self.args.max_age.map(Duration::from_nanos) }
    }

    /// Prunes the archive before anything is written to it, so that it can free the space of a full disk. The stores
    /// `in_use` stay as they are.
    pub fn make_room(&self, in_use: &[PathBuf]) -> Result<()> {
        let Some(archive) = self.target().filter(|archive| has_nights(archive.dir())) else {
            return Ok(());
        };
        let lock = Lock::wait_for(archive.dir()).context("--archive")?;
        archive.prune(self.limits(), in_use, &lock).map(drop)
    }

    /// Prunes the archive, and writes its page. The night is recorded and reported by then, and the next night repeats
    /// both steps, so a failure is only a warning.
    pub fn publish(&self, in_use: &[PathBuf]) {
        let Some(archive) = self.target() else { return };
        let (dir, limits) = (archive.dir(), self.limits());
        let write_page = || {
            let report = |id: &str| {
                let report = failure_page::of_finding(Path::new(""), id);
                dir.join(&report).is_file().then(|| href(&report))
            };
            let draw = || Ok(trend_page(&Trend::of_ended(archive)?, &dir.join(FINDINGS), &report));
            let page = extra::catch("drawing", draw)?;
            replace(&dir.join(PAGE), |out| out.write_all(page.as_bytes()))
        };
        let publish = || {
            let lock = archive.lock()?;
            // The page counts for the size, and shows only the nights that are left. Pruning may make room for it.
            let _ = write_page();
            let left = archive.prune(limits, in_use, &lock)?;
            if left > limits.bytes {
                tracing::warn!(
                    "{} has {:.2} MB, more than --max-size: its page, latest summaries, findings and unfinished nights are never pruned",
                    dir.display(),
                    left as f64 / MEGABYTE as f64
                );
            }
            write_page()
        };
        if let Err(error) = publish() {
            tracing::warn!("the page lacks this night: {:#}", self.with_way_out(error));
        }
    }

    /// Adds to the error of a full disk what the user can do.
    pub fn with_way_out(&self, error: Error) -> Error {
        match self.target() {
            _ if !is_disk_full(&error) => error,
            Some(_) => anyhow!(
                "{error:#}; free some space, or lower --max-size, so that the archive is pruned before the next night"
            ),
            None => anyhow!("{error:#}; free some space, and repeat the command"),
        }
    }
}

/// Whether an error comes from a full disk, or from an exhausted quota.
pub fn is_disk_full(error: &Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
    causes.any(|it| matches!(it.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded))
}

/// Keeps other jobs from the store of a campaign.
pub fn lock_store(dir: &Path) -> Result<Lock> {
    Lock::try_take(dir)?.with_context(|| {
        format!("another job uses the store {}; expected another --store", dir.display())
    })
}
