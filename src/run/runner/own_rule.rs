//! Lets a command of the user judge the finished history. `docs/reference/your-store.md` has the protocol.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read as _, Seek as _};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use quorate_databases::cluster::own_server::OwnRule;
use quorate_databases::cluster::secrets::Secrets;
use quorate_nodes::hosts::LOGS;
use quorate_nodes::world::RunPaths;
use quorate_platform::mask::Mask;
use quorate_platform::os::unnamed_file;
use quorate_platform::process::{Process, Supervisor};
use quorate_workload::Workload;
use serde::Deserialize;
use serde_json::Value as Json;

use super::as_said::{AsSaid, HISTORY};
use super::start::Run;
use crate::evidence::RuleAnswer;
use crate::support::fit::fit_line;
use crate::support::lines::lines;

/// The file of a run with all that the command has printed.
pub(super) const RULE_LOG: &str = "rule.log";
const FORM: &str = r#"a last line such as {"verdict": "invalid", "reason": "a watch missed a write", "operations": [12, 40]}, with the verdict valid, invalid or unknown"#;
const POLL: Duration = Duration::from_millis(5);
/// Further operations are only counted here, and are in the log of the command.
const CITED_MAX: usize = 12;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Printed {
    verdict: Verdict,
    reason: Option<String>,
    /// The `index` of an event of each.
    operations: Option<BTreeSet<u64>>,
    /// The kind of violation, which names the finding.
    name: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    Valid,
    Invalid,
    Unknown,
}

impl Run {
    /// Adds the answer of the rule to a run whose history is complete in its directory.
    pub(crate) fn ask_rule(&mut self, workload: &Workload, paths: &RunPaths) {
        let Some((rule, real)) = workload.own_rule().zip(workload.real()) else { return };
        let dir = &paths.dir;
        let store = &mut self.evidence;
        // It would take missing final operations for lost data.
        store.rule = Some(if self.stopped_at.is_some() {
            RuleAnswer::Unknown("the rule was not asked, since the run was stopped".to_owned())
        } else if store.lacks_final_own {
            RuleAnswer::Unknown("the rule was not asked, since its final operations did not end in time; raise `restart_timeout` in [clients]".to_owned())
        } else {
            let mut variables = real.spec.variables();
            variables.push(("QUORATE_OBJECT", workload.clients.registers.object.name().to_owned()));
            let ended = run(rule, &variables, &real.spec.secrets, paths)
                .unwrap_or_else(|error| Err(format!("cannot run: {error}")));
            let answer = ended.and_then(|(status, printed)| {
                answer(status, &printed, real.spec.secrets.mask(), lines(&dir.join(HISTORY)))
            });
            answer.unwrap_or_else(|problem| {
                RuleAnswer::Unknown(format!("the command of the rule {problem}"))
            })
        });
    }
}

/// Returns how the command has exited, and its standard output. The inner error is a clause about it.
fn run(
    rule: &OwnRule,
    variables: &[(&str, String)],
    secrets: &Secrets,
    RunPaths { program, dir, cancel, .. }: &RunPaths,
) -> io::Result<Result<(ExitStatus, String), String>> {
    let (dir, mut output) = (dir.canonicalize()?, tempfile::tempfile()?);
    let log = dir.join(RULE_LOG);
    let mut command = Command::new("sh");
    command.args(["-c", &rule.command]).envs(variables.iter().cloned()).envs(secrets.variables());
    let mask = secrets.mask();
    let as_said = if mask.is_empty() { None } else { Some(AsSaid::new(&dir, mask)?) };
    let evidence = as_said.as_ref().map_or(&*dir, AsSaid::path);
    command.env("QUORATE_HISTORY", evidence.join(HISTORY)).env("QUORATE_LOGS", evidence.join(LOGS));
    // The supervisor ends all that the command has started, also if Quorate is killed.
    let mut command = Supervisor::new(program).command(&command);
    command.stdin(Stdio::null()).stdout(output.try_clone()?);
    // Its errors only reach the log once they have no secrets.
    let (_errors, errors_path) = unnamed_file()?;
    let mut process = Process::start_supervised(command, &errors_path)?;
    let begun = Instant::now();
    let ended = loop {
        match process.ended() {
            Some(status) => break Ok(status),
            None if cancel.is_requested() => break Err("was interrupted".to_owned()),
            None if begun.elapsed() > rule.timeout => {
                break Err(format!(
                    "did not end within {:?}; raise `timeout` in [server.rule]",
                    rule.timeout
                ));
            }
            None => std::thread::sleep(POLL),
        }
    };
    let errors = fs::read(&errors_path)?;
    let mut printed = Vec::new();
    output.rewind().and_then(|()| output.read_to_end(&mut printed))?;
    let mut logged = [&errors[..], &printed].concat();
    mask.overwrite(&mut logged);
    fs::write(&log, logged)?;
    let status = match ended {
        Ok(status) => status,
        Err(why) => return Ok(Err(why)),
    };
    let printed = String::from_utf8_lossy(&printed).into_owned();
    let errors = mask.text(&String::from_utf8_lossy(&errors));
    if !status.success() && last_line(&printed).is_empty() {
        return Ok(Err(format!(
            "failed ({status}); {RULE_LOG} ends with `{}`",
            fit_line(last_line(&errors))
        )));
    }
    Ok(Ok((status, printed)))
}

fn last_line(text: &str) -> &str {
    text.trim_end().lines().last().unwrap_or_default().trim()
}

/// What a command means that has exited like this. The error is a clause about it.
fn answer(
    status: ExitStatus,
    printed: &str,
    mask: &Mask,
    history: impl Iterator<Item = String>,
) -> Result<RuleAnswer, String> {
    let line = last_line(printed);
    let parsed = serde_json::from_str(printed).or_else(|_| serde_json::from_str(line));
    let Ok(Printed { verdict, reason, operations, name }) = parsed else {
        let what = if line.is_empty() {
            "nothing".to_owned()
        } else {
            format!("`{}`", fit_line(&mask.text(line)))
        };
        let how = if status.success() { String::new() } else { format!(", and failed ({status})") };
        return Err(format!("printed {what}{how}; expected {FORM}"));
    };
    let reason =
        reason.map_or_default(|reason| fit_line(mask.text(&reason).trim().trim_end_matches('.')));
    // Many checkers exit with an error if they find a violation.
    match verdict {
        Verdict::Valid if !status.success() => {
            Err(format!("answered valid, but failed ({status})"))
        }
        Verdict::Valid => Ok(RuleAnswer::Valid(reason)),
        Verdict::Invalid => {
            let cited = cited(&operations.unwrap_or_default(), history)?;
            Ok(RuleAnswer::Invalid { reason, cited, name: name.map(|name| mask.text(&name)) })
        }
        Verdict::Unknown if reason.is_empty() => {
            Ok(RuleAnswer::Unknown("the rule could not decide".to_owned()))
        }
        Verdict::Unknown => Ok(RuleAnswer::Unknown(format!("the rule could not decide: {reason}"))),
    }
}

/// The operations that have an event with one of these indices, one in each line.
fn cited(indices: &BTreeSet<u64>, history: impl Iterator<Item = String>) -> Result<String, String> {
    let (mut open, mut shown, mut missing) =
        (BTreeMap::<u64, Json>::new(), Vec::new(), indices.clone());
    let is_cited =
        |event: &Json| event["index"].as_u64().is_some_and(|index| indices.contains(&index));
    for event in history.filter_map(|line| serde_json::from_str::<Json>(&line).ok()) {
        if let Some(index) = event["index"].as_u64() {
            missing.remove(&index);
        }
        let process = event["process"].as_u64();
        if let Some(process) = process.filter(|_| event["type"] == "invoke") {
            open.insert(process, event);
            continue;
        }
        let begun = process.and_then(|process| open.remove(&process));
        if is_cited(&event) || begun.as_ref().is_some_and(is_cited) {
            shown.push(in_words(begun.as_ref().unwrap_or(&event), &event));
        }
    }
    shown.extend(open.values().filter(|begun| is_cited(begun)).map(|begun| in_words(begun, begun)));
    if let Some(index) = missing.iter().next() {
        return Err(format!(
            "answered invalid, but no event has the index {index}; expected the field `index` of events in `operations`"
        ));
    }
    if shown.len() > CITED_MAX {
        let more = format!("and {} more, which {RULE_LOG} lists", shown.len() - CITED_MAX);
        shown.splice(CITED_MAX.., [more]);
    }
    Ok(shown.iter().map(|line| format!("  {line}\n")).collect::<Vec<_>>().concat())
}

/// Such as `#12 at 1.204s, process 3 on n1: watch of key 0 with 7 → ok [1,2]`.
fn in_words(begun: &Json, ended: &Json) -> String {
    let text = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let part = |before: &str, value: &Json| {
        if value.is_null() { String::new() } else { format!("{before}{}", text(value)) }
    };
    let seconds = begun["time"].as_f64().unwrap_or_default() / 1e9;
    let result = if ended["value"] == begun["value"] { &ended["error"] } else { &ended["value"] };
    fit_line(&format!(
        "#{} at {seconds:.3}s, process {}{}: {}{}{} → {}{}",
        begun["index"],
        text(&begun["process"]),
        part(" on ", &begun["node"]),
        text(&begun["f"]),
        part(" of key ", &begun["key"]),
        part(" with ", &begun["value"]),
        text(&ended["type"]),
        part(" ", result),
    ))
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    fn history() -> impl Iterator<Item = String> {
        [
            r#"{"index":0,"time":1000000,"process":3,"type":"invoke","f":"watch","key":0,"value":7,"node":"n1"}"#,
            r#"{"index":1,"time":2000000,"process":3,"type":"ok","f":"watch","key":0,"value":[1,2],"node":"n1"}"#,
        ]
        .into_iter()
        .map(str::to_owned)
    }

    #[test]
    fn only_a_whole_answer_from_a_command_that_has_succeeded_is_valid() {
        let whole = r#"{"verdict": "valid", "reason": "12 watches"}"#;
        for (code, end) in [0, 1 << 8, 9]
            .into_iter()
            .flat_map(|code| (0..=whole.len()).map(move |end| (code, end)))
        {
            let answer = answer(
                ExitStatus::from_raw(code),
                &format!("checking\n{}\n", &whole[..end]),
                &Mask::default(),
                history(),
            );
            assert_eq!(
                matches!(answer, Ok(RuleAnswer::Valid(_))),
                code == 0 && end == whole.len(),
                "{answer:?}"
            );
            assert!(end == whole.len() || answer.unwrap_err().contains(FORM));
        }
    }

    #[test]
    fn either_event_cites_an_operation_and_an_unknown_one_accuses_nobody() {
        let citing = |indices| {
            answer(
                ExitStatus::from_raw(1 << 8),
                &format!(r#"{{"verdict": "invalid", "operations": {indices}}}"#),
                &Mask::default(),
                history(),
            )
        };
        for indices in ["[0]", "[1]", "[1, 0]"] {
            let Ok(RuleAnswer::Invalid { cited, .. }) = citing(indices) else {
                panic!("{indices}")
            };
            assert_eq!(
                cited,
                "  #0 at 0.001s, process 3 on n1: watch of key 0 with 7 → ok [1,2]\n"
            );
        }
        assert!(citing("[0, 2]").unwrap_err().contains("no event has the index 2"));
    }
}
