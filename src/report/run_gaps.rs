//! What a run noted about its evidence, for commands that check its history later. The history alone does not say which
//! faults were planned, or whether all nodes came back.

use anyhow::Result;
use quorate_checker::Gap;
use serde::{Deserialize, Serialize};

use super::VerdictFile;
use crate::compat::format::Format;
use crate::store::{RunDir, Status};

/// Stands for `verdict.json` in a run that was only recorded.
const FILE: &str = "evidence.json";
const FORMAT: Format = Format { name: "the evidence of a run", version: 1, earlier: &[] };

#[derive(Serialize, Deserialize)]
struct Noted {
    version: u32,
    /// As in the `evidence` of `verdict.json`.
    vacuous: String,
}

/// Stores why a run that is not checked could not have shown some violations; `vacuous` is empty if it could.
pub(crate) fn save_gap(dir: &RunDir, vacuous: String) -> Result<()> {
    dir.replace_json(FILE, &Noted { version: FORMAT.version, vacuous })
}

/// The gap in the evidence of a run, if it has one. Notes that cannot be read are one.
pub(crate) fn gap_of_run(dir: &RunDir) -> Option<Gap> {
    let why = vacuous(dir).unwrap_or_else(|error| format!("{error:#}"));
    (!why.is_empty()).then_some(Gap::Untested(why))
}

fn vacuous(dir: &RunDir) -> Result<String> {
    let (info, verdict, noted) = (dir.info()?, dir.file("verdict.json"), dir.file(FILE));
    Ok(if verdict.exists() {
        VerdictFile::read(&verdict)?.evidence.vacuous
    } else if noted.exists() {
        FORMAT.read::<Noted>(&noted)?.vacuous
    } else if info.status == Status::Running || crate::compat::run::notes_evidence(&info) {
        "the run was killed, or has not ended".to_owned()
    } else {
        String::new()
    })
}
