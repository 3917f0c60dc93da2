//! Options for reading and interpreting histories.

use std::sync::Arc;

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use quorate_checker::{
    Datum, FailedCas, FieldName, Format, HistoryOptions, KeyOrder, NilRead, Object, ReadOptions,
    Syntax,
};
use quorate_commands::history::Reading;
use quorate_harness::support::escape::shell_word;
use quorate_run::own_model::ModelCommand;
use serde_json::json;

use crate::cli::names::find_named;

#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct ReadingArgs {
    /// Data model of the history (default: detected by its functions).
    #[arg(long, value_enum)]
    model: Option<Model>,
    /// A program that is the model of an object of your own. For each line {"state": …, "f": …, "value": …}, it writes
    /// {"state": …, "result": …}, or a list of such outcomes. The first state is null.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["model", "initial"], value_parser = parse_model_command)]
    model_command: Option<Arc<ModelCommand>>,
    #[command(flatten)]
    file: FileArgs,
    /// Initial value of registers as JSON, or by key as in '{"x": 0, "y": 0}'; for registers with versions
    /// [version, value]. Also the initial value of a counter, or the total balance of a bank.
    #[arg(long, value_name = "JSON", value_parser = parse_initial, default_value = "null",
          allow_negative_numbers = true)]
    initial: Datum,
    /// What a failed compare-and-set implies.
    #[arg(long, value_enum, default_value_t)]
    failed_cas: FailedCasArg,
    /// What a read of null means.
    #[arg(long, value_enum, default_value_t)]
    nil_read: NilReadArg,
    /// Accept transactions that do not see their own writes, as in a store that applies writes only at
    /// commit.
    #[arg(long)]
    allow_internal_anomalies: bool,
    /// Field with the commit timestamp or revision of each transaction. The writes to each key must then take effect
    /// in this order.
    #[arg(long, value_name = "FIELD")]
    version_order: Option<String>,
    /// Also require that each register is `sequential` or `linearizable` by itself: no transaction reads or writes an
    /// older version than an earlier one did, of its process or in real time.
    #[arg(long, value_name = "ORDER", value_parser = |name: &str| find_named(&KeyOrder::ALL, KeyOrder::name, name))]
    key_order: Option<KeyOrder>,
}

/// How a history is written.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct FileArgs {
    /// Format of the file (default: detected by its first event).
    #[arg(long, value_enum)]
    format: Option<FileFormat>,
    /// Take a field from one of another name, such as process=client or f=op. key=table+id joins two fields, and
    /// ignore=NAME drops one. May be repeated.
    #[arg(long, value_name = "FIELD=NAME", value_delimiter = ',')]
    field: Vec<FieldName>,
    /// Reads with this mark found no key, and count as successful reads of null. Dequeues with it found no element.
    /// A mark is a part of the error, a status, or FIELD=CONTENT. May be repeated.
    #[arg(long, value_name = "MARK")]
    not_found: Vec<String>,
    /// Operations with this mark got no answer, and may or may not have taken effect. May be repeated.
    #[arg(long, value_name = "MARK")]
    no_answer: Vec<String>,
    /// Writes with this mark had no effect, such as cas:swapped=false. May be repeated.
    #[arg(long, value_name = "MARK")]
    rejected: Vec<String>,
    /// Reads with this mark returned their value, although an error or a status says that they failed. May be repeated.
    #[arg(long, value_name = "MARK")]
    answered: Vec<String>,
}

#[derive(Debug, Clone, Copy)]
struct Model(Object);

impl ValueEnum for Model {
    fn value_variants<'a>() -> &'a [Self] {
        const ALL: [Model; Object::ALL.len()] = {
            let mut all = [Model(Object::Register); Object::ALL.len()];
            let mut place = 0;
            while place < all.len() {
                all[place] = Model(Object::ALL[place]);
                place += 1;
            }
            all
        };
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let Self(object) = self;
        let help = format!("{}: {}", object.about(), object.functions().join(", "));
        Some(
            PossibleValue::new(object.name())
                .aliases(object.aliases())
                .help(help)
                .hide(*object == Object::Own),
        )
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum FileFormat {
    /// One JSON object per line.
    Jsonl,
    /// A JSON array, or objects that span several lines.
    Json,
    /// A table with a header, separated by commas, semicolons or tabs.
    #[value(alias = "tsv")]
    Csv,
    /// Jepsen's EDN.
    Edn,
    /// Jepsen's history.txt, or a log with such lines.
    JepsenLog,
    /// The text format of Plume, PolySI and AWDIT.
    Plume,
    /// Porcupine's operations as JSON, as in etcd's robustness reports.
    Porcupine,
    /// Quorate's binary format.
    Binary,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
enum FailedCasArg {
    /// Nothing.
    #[default]
    Ignore,
    /// The register held a different value.
    Mismatch,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
enum NilReadArg {
    /// The register was never written.
    #[default]
    Value,
    /// Unknown: it matches any value.
    Any,
}

pub(in crate::cli) fn parse_model_command(
    command: &str,
) -> Result<Arc<ModelCommand>, &'static str> {
    let is_empty = command.trim().is_empty();
    if is_empty {
        Err("expected a command, such as 'python3 model.py'")
    } else {
        Ok(ModelCommand::program(command))
    }
}

fn parse_initial(text: &str) -> Result<Datum, String> {
    serde_json::from_str(text)
        .map_err(|error| format!("not JSON: {error}; expected a value such as 0 or '\"a\"'"))
}

impl ReadingArgs {
    pub(in crate::cli) fn plain(&self) -> Reading {
        Reading { format: self.format(), options: self.to_reading(), is_given: self.is_any() }
    }

    /// Whether any option differs from its default.
    pub(in crate::cli) fn is_any(&self) -> bool {
        self.model.is_some()
            || self.model_command.is_some()
            || self.file.format.is_some()
            || self.file.fields().next().is_some()
            || self.initial != Datum::Nil
            || !matches!(self.failed_cas, FailedCasArg::Ignore)
            || !matches!(self.nil_read, NilReadArg::Value)
            || self.allow_internal_anomalies
            || self.version_order.is_some()
            || self.key_order.is_some()
    }

    /// How to interpret the events.
    pub(in crate::cli) fn to_reading(&self) -> HistoryOptions {
        HistoryOptions {
            object: self.model.map(|Model(object)| object),
            initial: Some(self.initial.clone()).filter(|initial| *initial != Datum::Nil),
            failed_cas: match self.failed_cas {
                FailedCasArg::Ignore => FailedCas::Ignore,
                FailedCasArg::Mismatch => FailedCas::Mismatch,
            },
            nil_read: match self.nil_read {
                NilReadArg::Value => NilRead::Value,
                NilReadArg::Any => NilRead::Any,
            },
            allow_internal_anomalies: self.allow_internal_anomalies,
            version_order: self.version_order.clone(),
            key_order: self.key_order,
            program: self.model_command.clone().map(|command| command as _),
        }
    }

    /// The options that were given, as in a shell.
    pub(in crate::cli) fn as_options(&self) -> Vec<String> {
        let format = self.file.format.and_then(|format| format.to_possible_value());
        let mut options = as_options(&self.to_reading(), &self.file);
        options.extend(format.map(|format| format!("--format {}", format.get_name())));
        options.extend(self.model_command.as_deref().map(ModelCommand::as_option));
        options
    }

    /// The format of the file and the names of its fields, as far as they are given.
    pub(in crate::cli) fn format(&self) -> ReadOptions {
        self.file.options()
    }
}

/// The options that make Quorate read a history in this way.
pub(in crate::cli) fn as_options(reading: &HistoryOptions, file: &FileArgs) -> Vec<String> {
    let HistoryOptions { object, initial, version_order, key_order, .. } = reading;
    let model = object.filter(|model| ![Object::Register, Object::Own].contains(model));
    let options = [
        model.map(|model| format!("--model {model}")),
        initial.as_ref().map(|first| format!("--initial {}", shell_word(json!(first).to_string()))),
        (reading.failed_cas == FailedCas::Mismatch).then(|| "--failed-cas mismatch".to_owned()),
        (reading.nil_read == NilRead::Any).then(|| "--nil-read any".to_owned()),
        reading.allow_internal_anomalies.then(|| "--allow-internal-anomalies".to_owned()),
        version_order.as_ref().map(|field| format!("--version-order {field}")),
        key_order.map(|order| format!("--key-order {order}")),
    ];
    options.into_iter().flatten().chain(file.fields()).collect()
}

impl FileArgs {
    pub(in crate::cli) fn options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.fields.clone_from(&self.field);
        options.not_found.clone_from(&self.not_found);
        options.no_answer.clone_from(&self.no_answer);
        options.rejected.clone_from(&self.rejected);
        options.answered.clone_from(&self.answered);
        options.syntax = self.format.map(|format| match format {
            FileFormat::Csv => Syntax::Csv,
            FileFormat::Jsonl => Syntax::Format(Format::Jsonl),
            FileFormat::Edn => Syntax::Format(Format::Edn),
            FileFormat::Json => Syntax::Format(Format::Json),
            FileFormat::JepsenLog => Syntax::Format(Format::JepsenLog),
            FileFormat::Plume => Syntax::Format(Format::Plume),
            FileFormat::Porcupine => Syntax::Format(Format::Porcupine),
            FileFormat::Binary => Syntax::Format(Format::Binary),
        });
        options
    }

    /// The options that rename fields and mark records, as they were given.
    pub(in crate::cli) fn fields(&self) -> impl Iterator<Item = String> {
        let marks = [
            ("not-found", &self.not_found),
            ("no-answer", &self.no_answer),
            ("rejected", &self.rejected),
            ("answered", &self.answered),
        ];
        let marks = marks.into_iter().flat_map(|(option, marks)| {
            marks.iter().map(move |mark| format!("--{option} {}", shell_word(mark)))
        });
        self.field.iter().map(|field| format!("--field {field}")).chain(marks)
    }
}
