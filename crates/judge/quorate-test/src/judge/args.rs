//! The command-line options of `judge`, which checks recorded histories against a consistency
//! model.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use quorate_files::excerpt;
use quorate_history::{
    ConsistencyModel, FieldMap, HistoryFormat, HistoryQuery, InitialValue, Limits, ObjectType,
    Value,
};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::executables;
use quorate_terminal::output::OutputFormat;
use quorate_terminal::text::{hint, quoted};
use serde::Deserialize;

use crate::{budget, levels};

/// The time for one history, unless the command has a budget.
const HISTORY_TIME: Duration = Duration::from_secs(60);

/// The command-line options of `judge`, which checks recorded histories against a consistency
/// model.
#[derive(Args, Debug)]
pub(crate) struct JudgeArgs {
    /// Recorded histories
    ///
    /// A history has Jepsen's events, records with two times, porcupine's operations, or the
    /// sessions of dbcop or Plume. For a folder, the history that a test wrote into it is used.
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) options: JudgeOptions,
    /// Save a small history that is violated by itself
    #[arg(long, value_name = "FILE")]
    pub(crate) witness: Option<PathBuf>,
    /// Save the verified evidence as JSON: a legal order, or a set of operations without one
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Check what --certificate has saved against the histories, instead of judging them
    #[arg(long, value_name = "FILE", conflicts_with_all = ["witness", "certificate", "svg",
        "explain", "format"])]
    pub(crate) verify: Option<PathBuf>,
    /// Draw a minimal set of operations that shows the violation, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Output format of the report: text or JSON
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}

/// What is asked about a history, as a user writes it: in options, or in Python's keywords.
#[derive(Args, Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct JudgeOptions {
    /// Level to check [default: the strongest that holds]
    ///
    /// Single operations are linearizable or sequential. Transactions are strict-serializable,
    /// serializable, snapshot-isolation, prefix, causal, read-atomic, read-committed or
    /// read-uncommitted; docs/reference/consistency-models.md has the levels with sessions. The
    /// names of SQL work too, but for repeatable read, which has two meanings.
    #[arg(long, value_name = "LEVEL")]
    pub(crate) consistency: Option<String>,
    /// Type of the object [default: the one that has these operations]
    #[arg(long, value_name = "OBJECT", long_help = models())]
    pub(crate) model: Option<String>,
    /// Value at the beginning, as in the history, or unknown [default: empty]
    ///
    /// For a semaphore it is the number of permits, and for a bank the total of its accounts.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    initial: Option<String>,
    /// Read other names: path=key,status:aborted=fail
    ///
    /// NAME=FIELD says which field NAME is, and NAME= that the verdict does not depend on it.
    /// FIELD:WORD=WORD says what a word in a field stands for. a.b is the field b within a.
    #[arg(long, value_name = "RULE,...", value_delimiter = ',')]
    map: Vec<String>,
    /// Names for the operations 0, 1, ...: get,put,append
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    operations: Vec<String>,
    /// Format of the histories: jepsen-log, edn, json, dbcop or plume [default: by the first
    /// tokens]
    #[arg(long, value_name = "FORMAT")]
    format_in: Option<String>,
    /// Time limit of the command [default: 60s for each history]
    #[arg(long, value_name = "TIME")]
    budget: Option<String>,
    /// Memory limit of the command [default: 2G]
    #[arg(long, value_name = "SIZE")]
    memory: Option<String>,
    /// Print a linearization or other legal order, if there is one
    #[arg(long)]
    pub(crate) explain: bool,
}

fn models() -> String {
    let lines = ObjectType::ALL.map(|it| format!("{}: {}", it.name(), it.description()));
    format!(
        "Type of the object [default: the one that has these operations]\n\n{}",
        lines.join("\n")
    )
}

/// Returns the element of `all` that has the given name.
fn named<T: Copy>(
    option: &str,
    given: Option<&str>,
    all: &[T],
    name: fn(T) -> &'static str,
) -> Result<Option<T>, CommandError> {
    let names: Vec<&str> = all.iter().copied().map(name).collect();
    given
        .map(|given| {
            let unknown = || {
                // Jepsen's `cas-register` is spelled more like `register`, but means `cas`.
                let words = given.split('-').filter(|word| names.contains(word));
                let meant = words.min_by_key(|word| *word == "register");
                format!(
                    "--{option} is one of {}, and not {given:?}{}",
                    names.join(", "),
                    hint(meant.unwrap_or(given), names.clone())
                )
            };
            all.iter()
                .copied()
                .find(|it| name(*it) == given)
                .ok_or_else(|| CommandError::usage(unknown()))
        })
        .transpose()
}

impl JudgeOptions {
    /// Returns the limits of the whole command. Its time counts from now.
    pub(crate) fn limits(&self) -> Result<Limits, CommandError> {
        let given = budget::starting_now(self.budget.as_deref(), self.memory.as_deref())?;
        Ok(self.for_next_history(given))
    }

    /// Returns the limits of a history that is begun now. A budget is for the whole command.
    /// Without one, each history has its own time, so that their number does not matter.
    pub(crate) fn for_next_history(&self, limits: Limits) -> Limits {
        match self.budget {
            Some(_) => limits,
            None => Limits { deadline: Instant::now().checked_add(HISTORY_TIME), ..limits },
        }
    }

    /// Returns the query for one history.
    pub(crate) fn query(&self, limits: Limits) -> Result<HistoryQuery, CommandError> {
        let mut map = FieldMap::default();
        let numbers =
            (0..).zip(&self.operations).map(|(number, name)| format!("f:{number}={name}"));
        for rule in self.map.iter().cloned().chain(numbers) {
            map.add(&rule).map_err(|why| CommandError::usage(format!("--map {rule}: {why}")))?;
        }
        let level = self
            .consistency
            .as_deref()
            .map(levels::spelled)
            .transpose()
            .map_err(CommandError::usage)?;
        let initial = match self.initial.as_deref() {
            None => InitialValue::Default,
            Some("unknown") => InitialValue::Unknown,
            Some(text) => InitialValue::Value(Value::from_option(text).map_err(|why| {
                CommandError::usage(format!(
                    "--initial {}: {why}; write it as in the history",
                    excerpt(text)
                ))
            })?),
        };
        Ok(HistoryQuery {
            format: named(
                "format-in",
                self.format_in.as_deref(),
                &HistoryFormat::ALL,
                HistoryFormat::as_str,
            )?,
            object: named("model", self.model.as_deref(), &ObjectType::ALL, ObjectType::name)?,
            consistency: named(
                "consistency",
                level.as_deref(),
                &ConsistencyModel::ALL,
                ConsistencyModel::as_str,
            )?,
            map,
            initial,
            limits,
        })
    }

    /// Returns the options for a witness, which has our own names for everything.
    pub(crate) fn for_witness(&self, object: ObjectType) -> Self {
        let Self { consistency, initial, .. } = self.clone();
        Self { model: Some(object.name().into()), consistency, initial, ..Self::default() }
    }

    /// Returns the command that asks this of some files.
    pub(crate) fn command(&self, files: &[PathBuf]) -> String {
        let Self {
            consistency,
            model,
            initial,
            map,
            operations,
            format_in,
            budget,
            memory,
            explain: _,
        } = self.clone();
        let list = |all: Vec<String>| (!all.is_empty()).then(|| all.join(","));
        let options = [
            ("model", model),
            ("format-in", format_in),
            ("map", list(map)),
            ("operations", list(operations)),
            ("initial", initial),
            ("consistency", consistency),
            ("budget", budget),
            ("memory", memory),
        ];
        let options = options
            .into_iter()
            .filter_map(|(name, value)| Some(format!("--{name} {}", quoted(&value?))));
        let words = files.iter().map(|file| quoted(&file.display().to_string())).chain(options);
        format!("{} judge {}", executables::name(), Vec::from_iter(words).join(" "))
    }
}
