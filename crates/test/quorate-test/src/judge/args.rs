//! The options of `judge`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use quorate_history::{Format as HistoryFormat, Object, Promise};

use quorate_cli::output::Format;

/// A parser of words that each mean one of `all`.
pub(crate) fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    word: fn(T) -> &'static str,
    about: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let possible = all.iter().map(move |one| {
        let value = PossibleValue::new(word(*one));
        if about(*one).is_empty() { value } else { value.help(about(*one)) }
    });
    PossibleValuesParser::new(possible.collect::<Vec<_>>()).try_map(move |said| {
        all.iter().copied().find(|one| word(*one) == said).ok_or("there is no such word")
    })
}

/// The options of `judge`.
#[derive(Args, Debug)]
pub(crate) struct JudgeArgs {
    /// Recorded histories, or the trace of a run (one file, or one for each process)
    ///
    /// Histories can be logs of Jepsen, EDN or JSON with one event a line or one list, the
    /// records of etcd's robustness tests, and the sessions of dbcop and Plume. A folder stands for
    /// the history that a test left in it.
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// The object that the clients used [default: recognised by the operations]
    #[arg(long, value_name = "OBJECT",
        value_parser = one_of(&Object::ALL, Object::word, Object::about))]
    pub(crate) model: Option<Object>,
    /// The format of the histories [default: recognised by content]
    #[arg(long, value_name = "FORMAT",
        value_parser = one_of(&HistoryFormat::ALL, HistoryFormat::word, |_| ""))]
    pub(crate) format_in: Option<HistoryFormat>,
    /// The names of operations that the history has as numbers, from 0 on: get,put,append
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    pub(crate) operations: Vec<String>,
    /// The value that the object has at first, as it stands in the history; or `unknown`
    ///
    /// For a semaphore it is the number of permits, and for a bank the total of its accounts.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub(crate) initial: Option<String>,
    /// The consistency level that the clients were promised
    ///
    /// The first three are for single operations. For transactions they mean strict-serializable,
    /// strong-session-serializable and causal consistency. The others are for transactions only.
    #[arg(long, value_name = "LEVEL",
        value_parser = one_of(&Promise::ALL, Promise::word, Promise::about),
        default_value = "linearizable")]
    pub(crate) consistency: Promise,
    /// Show an order that explains the answers, if there is one
    #[arg(long)]
    pub(crate) explain: bool,
    /// Save what the verifier has checked, as JSON: an order, or the operations that have none
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Longest time for each history
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Most memory for each history
    #[arg(long, value_name = "SIZE", default_value = "2G")]
    pub(crate) memory: String,
    /// Draw the smallest set of operations that is not linearizable, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}
