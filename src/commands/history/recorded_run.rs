//! What the run that recorded a history knew besides it. A later check only sees the values, and must not pass what that
//! run has found in other ways.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_checker::{Gap, Verdict};
use quorate_output::report::{VerdictFile, fit, gaps_of_run};
use quorate_run::answer::{Facts, Rank};
use quorate_run::judge::Headline;
use quorate_run::record::gaps_beside;
use quorate_run::source::run_of;
use quorate_run::store::FAILURE;
use quorate_run::support::fit::fit_line;
use quorate_workload::Caveats;

const HISTORY: &str = "history.jsonl";

/// The file of the history, if `path` is the directory of a run, and otherwise `path`.
pub(super) fn history_of(path: &Path) -> PathBuf {
    if path.is_dir() { path.join(HISTORY) } else { path.to_owned() }
}

/// It is empty for a history that no run of Quorate has recorded.
#[derive(Debug, Default)]
pub struct RecordedRun {
    pub gaps: Vec<Gap>,
    headline: Option<Headline>,
    /// Whether the cluster has failed the run. An expected anomaly that did not occur is no such failure.
    has_failed: bool,
    /// Whether its own check has found the history valid.
    pub(super) was_valid: bool,
    pub caveats: Caveats,
}

impl RecordedRun {
    /// `path` is a history, or the directory of a run, which may belong to a campaign.
    pub fn of(path: &Path) -> Self {
        let history = history_of(path);
        let gaps = run_of(path).map_or_else(|| gaps_beside(&history), |run| gaps_of_run(&run));
        let mut run = Self { gaps, ..Self::default() };
        if !history.ends_with(HISTORY) {
            return run;
        }
        let mut is_in_history = false;
        if let Ok(result) = VerdictFile::read(&history.with_file_name("verdict.json")) {
            (run.has_failed, is_in_history) =
                (result.has_failed(), result.verdict == Some(Verdict::Invalid));
            run.was_valid = result.verdict == Some(Verdict::Valid);
            (run.headline, run.caveats) = (Some(result.headline), result.caveats);
        }
        // A campaign can fail a run whose own headline is only about an expected anomaly.
        if !run.has_failed
            && let Ok(failure) = fs::read_to_string(history.with_file_name(FAILURE))
        {
            run.has_failed = true;
            run.headline =
                Some(Headline::violated(failure.lines().next().unwrap_or_default(), false));
        }
        if run.has_failed
            && !is_in_history
            && let Some(Headline { text, .. }) = &run.headline
        {
            let why = format!("the run that recorded this history has failed: {}", fit(text));
            run.gaps.insert(0, Gap::Untested(why));
        }
        run
    }

    /// Its headline, if the cluster has failed.
    pub fn failure(self) -> Option<Headline> {
        let headline = self.headline?;
        self.has_failed.then(|| Headline { text: fit(&headline.text), ..headline })
    }

    /// Its result and caveats.
    pub fn facts(&self) -> Facts {
        let mut facts = Facts::default();
        if let Some(headline) = &self.headline {
            facts.entry(Rank::Weakens, "the run", &fit_line(&headline.to_string()));
            facts.caveats(headline.mark, &self.caveats);
        }
        facts
    }
}
