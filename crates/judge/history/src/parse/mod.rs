//! Parses histories in the formats of Jepsen, Maelstrom, Porcupine, dbcop and Plume.

mod aliases;
mod dbcop_and_plume;
mod edn;
mod edn_events;
mod event_order;
mod format_detection;
mod jepsen_log;
mod json;
mod line_counter;
mod record_fields;
mod streaming;
mod timestamps;

pub use self::format_detection::{HistoryFormat, estimate_memory, parse_events};
pub use self::streaming::StreamParseError;
pub(crate) use self::streaming::stream;
