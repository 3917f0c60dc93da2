//! The output of `--help`: commands grouped by task, and the options of large commands by subject.

mod brief;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::LazyLock;

use clap::builder::{Resettable, Str, Styles};
use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory as _};
use quorate_output::report::entry_at;

use super::Cli;
use super::terminal::columns;

const TASKS: [(&str, &[&str]); 6] = [
    ("The three jobs", &["explain", "torture", "compare"]),
    ("First steps", &["init", "run", "report"]),
    ("Choose settings", &["recommend", "measure", "probe", "prove"]),
    (
        "After a night or a failure",
        &["shrink", "replay", "regress", "accept", "merge", "serve", "calibrate"],
    ),
    ("Check recorded histories", &["check", "verify", "convert"]),
    ("Set up", &["systems", "workloads", "doctor", "certificates", "completions"]),
];

/// Options by subject, separated by spaces. An option has the same meaning in every command.
const SUBJECTS: [(&str, &str); 21] = [
    ("What to test", "like system real measure connect compose kubernetes deployment"),
    ("Files to write", "ci source force examples"),
    (
        "Cluster",
        "n r w pairs protocol program upgrade_to maelstrom maelstrom_workload client f reads writes nodes quorums zone",
    ),
    (
        "Cluster that already runs",
        "context helper_image allow_outage allow_full dry_run commands tls_ca tls_cert tls_key tls_skip_hostname from samples save_model",
    ),
    (
        "Requirements",
        "consistency may_lose_writes failures lose_rack lose_data_centre max_latency percentile max_stale \
         max_downtime clients_in",
    ),
    ("Database settings", "rf factors read write style pr pw min_insync with set"),
    ("Deployment of a database", "cluster fetch only racks node controllers leader_in down"),
    ("Repository", "against accepted accept_all annotations sarif"),
    ("Questions about a database", "restart change"),
    (
        "History",
        "model model_command format field initial failed_cas nil_read allow_internal_anomalies version_order key_order \
         stream not_found no_answer rejected answered merge separately",
    ),
    (
        "Clients",
        "object clients keys ops rate writers readers ops_per_client sweep ycsb share_of_reads delete_fraction distribution value_size duration warm_up threads \
         preload preload_rate token_aware multiplex",
    ),
    ("Faults", "nemesis conditions lost_writes crashes duplicates skews timers"),
    ("World", "world hosts ssh_config start_timeout latencies seed service_time node_model"),
    ("Nodes", "capacity fail latency"),
    ("Strategy", "read_fraction optimize load_limit network_limit latency_limit spare"),
    ("Search", "search resilience max_tried"),
    (
        "Runs",
        "runs experiment quick bisect fail_fast jobs shard seed_from calibration mutants max_runs",
    ),
    ("Many nights", "archive fail_if_worse label known regressions max_size max_age"),
    ("Real systems and external programs", "run_time shrink_runs activity bugs"),
    ("Limits", "time_limit time timeout rounds depth states memory budget"),
    (
        "Result",
        "condition expect until_violation record_only store into save certificate csv raw html svg hdr baseline tolerance max_rounds junit \
         markdown output open details json quiet",
    ),
];

const TO_BEGIN: &str = "`quorate COMMAND -h` has examples, and `quorate --help` all commands. Try:
  quorate explain -n 3 -r 1 -w 2
";

/// Commands with fewer options are not grouped.
const MANY: usize = 12;
/// The column at which descriptions begin.
const MARGIN: usize = 16;

/// The commands that a newcomer needs, which `quorate -h` lists.
const FIRST: [(&str, &[&str]); 2] = [TASKS[0], TASKS[1]];

/// Building it takes milliseconds.
pub(super) static ALL: LazyLock<Command> = LazyLock::new(command);

/// The command-line definition with grouped help.
pub(super) fn command() -> Command {
    let command =
        super::names::lenient(Cli::command()).term_width(columns()).mut_subcommands(by_subject);
    let tasks = by_task(&command, &TASKS);
    command.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{tasks}{}\n{{options}}{{after-help}}",
        heading(&Command::new(""), "Options")
    ))
}

/// The short help of a command, if these arguments ask for it.
pub(super) fn short(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    let is_asked = error.kind() == ErrorKind::DisplayHelp && arguments.iter().any(|it| it == "-h");
    let all = is_asked.then(command)?;
    let mut words = arguments
        .iter()
        .skip(1)
        .take_while(|it| *it != "-h")
        .filter(|it| !it.to_string_lossy().starts_with('-'));
    let Some(name) = words.next() else {
        let plain = all.styles(Styles::plain());
        let (about, tasks) = (plain.get_about()?, by_task(&plain, &FIRST));
        return Some(format!("{about}\n\nUsage: quorate <COMMAND>\n\n{tasks}{TO_BEGIN}"));
    };
    let command = all.find_subcommand(name).filter(|it| !it.is_hide_set())?;
    words
        .next()
        .is_none_or(|word| command.find_subcommand(word).is_none())
        .then(|| brief::brief(command))
}

fn heading(command: &Command, text: &str) -> String {
    let style = command.get_styles().get_header();
    format!("{style}{text}:{style:#}")
}

/// The visible commands by task.
fn by_task(command: &Command, tasks: &[(&str, &[&str])]) -> String {
    let mut text = String::new();
    for (task, names) in tasks {
        text += &heading(command, task);
        text.push('\n');
        for name in *names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_default(ToString::to_string);
            entry_at(&mut text, MARGIN, &format!("  {name}"), &about);
        }
        text.push('\n');
    }
    text
}

/// The index of an option's subject in [`SUBJECTS`].
fn subject_of(option: &Arg) -> Option<usize> {
    static BY_OPTION: LazyLock<BTreeMap<&str, usize>> = LazyLock::new(|| {
        let mut by_option = BTreeMap::new();
        for (index, (_, names)) in SUBJECTS.iter().enumerate() {
            for name in names.split(' ') {
                by_option.entry(name).or_insert(index);
            }
        }
        by_option
    });
    BY_OPTION.get(option.get_id().as_str()).copied()
}

/// Groups the options of a command that has many.
fn by_subject(command: Command) -> Command {
    let is_large = command.get_arguments().count() >= MANY;
    let heading = |arg: &Arg| -> Resettable<Str> {
        match subject_of(arg) {
            Some(index) if is_large => Resettable::Value(SUBJECTS[index].0.into()),
            _ => Resettable::Reset,
        }
    };
    // Headings appear in the order of their first options, so the options are added again in the order of the subjects.
    let mut options: Vec<&Arg> =
        command.get_arguments().filter(|arg| is_large && !arg.is_positional()).collect();
    options.sort_by_cached_key(|arg| subject_of(arg));
    let ids: Vec<String> = options.iter().map(|arg| arg.get_id().to_string()).collect();
    let command = ids.iter().fold(command, |command, id| command.mut_arg(id, |arg| arg));
    command.mut_args(|arg| {
        let heading = heading(&arg);
        arg.help_heading(heading)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_that_people_type_stands_under_a_task() {
        let listed: Vec<&str> = TASKS.iter().flat_map(|(_, names)| *names).copied().collect();
        for command in command().get_subcommands().filter(|command| !command.is_hide_set()) {
            assert!(listed.contains(&command.get_name()), "{}", command.get_name());
        }
        for name in listed {
            assert!(command().find_subcommand(name).is_some(), "{name}");
        }
    }

    #[test]
    fn the_short_help_has_six_commands() {
        let arguments = ["quorate", "-h"].map(OsString::from);
        let text =
            short(&command().try_get_matches_from(&arguments).unwrap_err(), &arguments).unwrap();
        let all = command();
        let names = all.get_subcommands().map(Command::get_name);
        let mut shown: Vec<&str> =
            names.filter(|name| text.contains(&format!("\n  {name} "))).collect();
        shown.sort_unstable();
        assert_eq!(shown, ["compare", "explain", "init", "report", "run", "torture"]);
    }

    #[test]
    fn every_option_of_a_large_command_stands_under_a_subject() {
        for command in command().get_subcommands() {
            let options: Vec<&Arg> =
                command.get_arguments().filter(|arg| !arg.is_positional()).collect();
            let lonely = options.iter().filter(|arg| arg.get_help_heading().is_none());
            let lonely: Vec<&str> = lonely.map(|arg| arg.get_id().as_str()).collect();
            let name = command.get_name();
            assert!(options.len() < MANY || lonely.is_empty(), "{name}: {lonely:?}");
        }
    }

    #[test]
    fn every_count_is_read_as_people_write_it() {
        for command in command().get_subcommands() {
            for arg in command.get_arguments() {
                let names = arg.get_value_names().unwrap_or_default();
                let Some(option) =
                    arg.get_long().filter(|_| names.iter().any(|name| name == "COUNT"))
                else {
                    continue;
                };
                let line = ["quorate", command.get_name(), &format!("--{option}"), "0_1k"];
                let error = super::command().try_get_matches_from(line).err();
                let text = error.map_or_default(|error| error.to_string());
                assert!(!text.contains("invalid value"), "{line:?}: {text}");
            }
        }
    }
}
