//! The command-line options of `judge`, which checks recorded histories against a consistency
//! model.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use quorate_history::{ConsistencyModel, HistoryFormat, ObjectType};

use quorate_terminal::output::OutputFormat;

/// Returns a command-line parser that accepts the name of any element of `all`.
pub(crate) fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
    description: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let possible = all.iter().map(move |one| {
        let value = PossibleValue::new(name(*one));
        if description(*one).is_empty() { value } else { value.help(description(*one)) }
    });
    PossibleValuesParser::new(possible.collect::<Vec<_>>()).try_map(move |given| {
        all.iter().copied().find(|one| name(*one) == given).ok_or("unknown value")
    })
}

/// The command-line options of `judge`, which checks recorded histories against a consistency
/// model.
#[derive(Args, Debug)]
pub(crate) struct JudgeArgs {
    /// Recorded histories
    ///
    /// A history can be a Jepsen log, EDN or JSON with one event per line or one list of events,
    /// or the sessions of dbcop or Plume. For a folder, the history that a test wrote into it is
    /// used.
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Type of the object that the clients used [default: inferred from the operations]
    #[arg(long, value_name = "OBJECT",
        value_parser = one_of(&ObjectType::ALL, ObjectType::name, ObjectType::description))]
    pub(crate) model: Option<ObjectType>,
    /// Format of the histories [default: detected from the content]
    #[arg(long, value_name = "FORMAT",
        value_parser = one_of(&HistoryFormat::ALL, HistoryFormat::as_str, |_| ""))]
    pub(crate) format_in: Option<HistoryFormat>,
    /// Names for numeric operation codes, starting at 0: get,put,append
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    pub(crate) operations: Vec<String>,
    /// Initial value of the object, written as in the history, or `unknown`
    ///
    /// For a semaphore it is the number of permits, and for a bank the total of its accounts.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub(crate) initial: Option<String>,
    /// Consistency model or isolation level to check [default: linearizable]
    ///
    /// The first two are for single operations. For transactions they mean strict-serializable and
    /// strong-session-serializable. The others are for transactions only.
    #[arg(long, value_name = "LEVEL",
        value_parser = one_of(
            &ConsistencyModel::ALL, ConsistencyModel::as_str, ConsistencyModel::description,
        ),
    )]
    pub(crate) consistency: Option<ConsistencyModel>,
    /// Print a linearization or other legal order, if there is one
    #[arg(long)]
    pub(crate) explain: bool,
    /// Save the verified evidence as JSON: a legal order, or a set of operations without one
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Time limit for each history
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Memory limit for each history
    #[arg(long, value_name = "SIZE", default_value = "2G")]
    pub(crate) memory: String,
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
