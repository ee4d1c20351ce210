//! Reads the formats that docs/reference/history-formats.md defines, and refuses everything else.

mod clock;
mod dbcop_and_plume;
mod edn;
mod field_map;
mod fields;
mod input;
mod intervals;
mod jepsen_log;
mod json;
mod maps;
mod preamble;
mod syntax_error;
mod timestamps;
mod unread_fields;
mod value_counter;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

pub(crate) use self::clock::OtherOrder;
pub use self::field_map::FieldMap;
use self::fields::Interpreter;
pub(crate) use self::fields::{has_no_argument, is_plain_write};
use self::input::Input;
use self::value_counter::ValueCounter;
use crate::event::{HistoryError, HistoryEvent, ReadError};
use crate::limits::Limits;
use crate::object_type::InitialValue;
use crate::value::Value;

/// A file format for histories.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum HistoryFormat {
    /// Lines of `process :type :f value`, alone or within the log of Jepsen or Maelstrom.
    JepsenLog,
    /// One EDN map for each event or operation.
    #[default]
    Edn,
    /// One JSON object for each event or operation.
    Json,
    /// dbcop's JSON: a list of sessions, each a list of transactions.
    Dbcop,
    /// The text of Plume and PolySI: `r(key,value,session,transaction)` or `w(...)` for each step.
    Plume,
}

impl HistoryFormat {
    /// All formats.
    pub const ALL: [Self; 5] = [Self::JepsenLog, Self::Edn, Self::Json, Self::Dbcop, Self::Plume];

    /// Returns the name of the format on the command line.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        ["jepsen-log", "edn", "json", "dbcop", "plume"][self as usize]
    }

    /// Returns false if it has only sessions, so that no two of them are ordered.
    #[must_use]
    pub const fn has_real_time(self) -> bool {
        !matches!(self, Self::Dbcop | Self::Plume)
    }

    /// Tells the format by its first tokens. No text is valid in two formats.
    fn of(text: &str) -> Self {
        let lines = text.lines().filter(|line| !line.trim_start().starts_with(';'));
        let start: String =
            lines.flat_map(str::chars).filter(|it| !it.is_whitespace()).take(12).collect();
        let begins = |all: &[&str]| all.iter().any(|it| start.starts_with(it));
        if begins(&["r(", "w("]) {
            Self::Plume
        } else if begins(&["[[", "{\"params\":", "{\"info\":", "{\"data\":[["]) {
            Self::Dbcop
        } else if begins(&["{\"", "[{\""]) {
            Self::Json
        } else if begins(&["{", "[{", "({", "[#", "(#", "#jepsen."]) {
            Self::Edn
        } else {
            Self::JepsenLog
        }
    }
}

/// The part of a query that says how a file is read.
pub(crate) struct ReadOptions {
    pub(crate) format: Option<HistoryFormat>,
    pub(crate) map: FieldMap,
    pub(crate) initial: InitialValue,
    pub(crate) limits: Limits,
}

impl Default for ReadOptions {
    fn default() -> Self {
        let (format, map, initial) = Default::default();
        Self { format, map, initial, limits: Limits::NONE }
    }
}

/// What a reader knows of a file besides its events.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Source {
    /// The format of the file.
    pub format: HistoryFormat,
    /// The fields and lines that were not read. A verdict names them.
    pub unread: BTreeSet<String>,
    /// Whether no operation has a process.
    pub(crate) lacks_sessions: bool,
    /// Whether the dequeues of some drain count as concurrent with each other.
    pub(crate) has_concurrent_drain: bool,
    /// The index and the time of each event at which two operations of one client touch.
    pub(crate) ties: BTreeMap<u32, i128>,
    /// Whether results have a field of their own, so that none is the echo of an argument.
    pub(crate) has_results: bool,
    /// Whether operations have a field with a version.
    pub(crate) has_versions: bool,
    /// Whether the file has a successful poll that does not list the messages that it returned.
    pub(crate) lacks_polls: bool,
    /// The orders that contradict the lines, each with the position that it gives to each event.
    pub(crate) other_orders: Vec<(OtherOrder, Vec<u32>)>,
    /// How often each error occurs, apart for reads (false) and for other operations (true).
    pub(crate) errors: BTreeMap<(bool, String), usize>,
}

/// The events of a file, not yet paired into operations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ParsedEvents {
    /// The events of the clients, in real-time order.
    pub events: Vec<HistoryEvent>,
    /// What else is known of the file.
    pub source: Source,
}

/// The names and values of the fields of one map, in their order.
type Fields<'t> = Vec<(Cow<'t, str>, Value)>;

/// Takes the events of a history in real-time order.
pub(crate) type Sink<'s> = &'s mut dyn FnMut(HistoryEvent) -> Result<(), ReadError>;

/// Parses the events of a history. If `format` is `None`, its first tokens tell it.
///
/// # Errors
///
/// Fails with the first line that the format does not define.
pub fn parse_events(
    text: &str,
    format: Option<HistoryFormat>,
) -> Result<ParsedEvents, HistoryError> {
    let (options, mut events) = (ReadOptions { format, ..ReadOptions::default() }, Vec::new());
    let source = read(&mut text.as_bytes(), &options, &mut |event| {
        events.push(event);
        Ok(())
    });
    match source {
        Ok(source) => Ok(ParsedEvents { events, source }),
        Err(ReadError::Invalid(error)) => Err(error),
        Err(ReadError::TooLarge) => unreachable!("there is no limit"),
    }
}

/// Passes the events of a file to `sink`. Events in EDN or JSON are passed on as they are read.
pub(crate) fn read(
    file: &mut dyn Read,
    options: &ReadOptions,
    sink: Sink<'_>,
) -> Result<Source, ReadError> {
    let mut text = quorate_files::decoded(file);
    let mut input = Input::new(&mut text, options.limits)?;
    let format = options.format.unwrap_or_else(|| HistoryFormat::of(input.text()));
    let source = Source { format, ..Source::default() };
    if !format.has_real_time() {
        return dbcop_and_plume::read(input.whole()?, format, options, sink).map(|()| source);
    }
    let mut interpreter = Interpreter::new(options, source, sink);
    match format {
        HistoryFormat::JepsenLog => jepsen_log::read(input.whole()?, &mut interpreter)?,
        _ => maps::read(&mut input, &mut interpreter)?,
    }
    if format == HistoryFormat::JepsenLog
        && interpreter.is_empty()
        && let Some(error) = preamble::banner(input.text())
    {
        return Err(error.into());
    }
    interpreter.finish()
}

impl Value {
    /// Reads the value of an option, in JSON or EDN. A bare word is a string, since a shell
    /// removes quotes.
    ///
    /// # Errors
    ///
    /// Fails unless the text is one value.
    pub fn from_option(text: &str) -> Result<Self, String> {
        if let Ok(raw) = serde_json::from_str(text) {
            return json::value(raw, &mut ValueCounter::new(Limits::NONE))
                .map_err(|error| error.message);
        }
        Ok(match text.parse().map_err(|error: HistoryError| error.message)? {
            Self::Symbol(word) => Self::Text(word),
            value => value,
        })
    }
}
