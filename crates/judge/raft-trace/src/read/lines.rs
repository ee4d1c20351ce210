//! Parses one line of a trace, detecting its format: etcd, CCF or the generic one.

use serde::de::IgnoredAny;

use crate::event::{RaftEvent, TraceLocation};
use crate::node_names::NodeNames;
use crate::read::etcd::EtcdRaftTraceParser;
use crate::read::json_scanner::JsonScanner;
use crate::read::voters::ParsedVoterSetCache;
use crate::read::{ccf, generic_format};

/// An error in reading or parsing a trace.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {}: {reason}", line.number)]
pub struct TraceReadError {
    /// The trace file and line at which the error occurred.
    pub line: TraceLocation,
    /// A description of why the trace could not be read or parsed.
    pub reason: String,
}

/// A parser for the successive lines of one trace.
#[derive(Clone, Debug, Default)]
pub struct TraceLineParser {
    etcd: EtcdRaftTraceParser,
    voters: ParsedVoterSetCache,
}

impl TraceLineParser {
    /// Parses a line. Returns `None` if it holds no event, like the program's other log output.
    ///
    /// # Errors
    ///
    /// If the line is malformed.
    pub fn read(
        &mut self,
        text: &[u8],
        line: TraceLocation,
        names: &mut NodeNames,
    ) -> Result<Option<RaftEvent>, TraceReadError> {
        self.event(text, line, names).map_err(|reason| TraceReadError { line, reason })
    }

    fn event(
        &mut self,
        text: &[u8],
        line: TraceLocation,
        names: &mut NodeNames,
    ) -> Result<Option<RaftEvent>, String> {
        if !text.starts_with(b"{") {
            return Ok(None);
        }
        let mut scan = JsonScanner::new(text);
        let mut event = Ok(None);
        let (mut is_plain, mut is_ccf, mut content) = (false, false, None);
        let read = scan.object(|scan, name| {
            if name == b"event" && scan.peek() == Some(b'{') {
                event = self.etcd.read(scan, line, names, &mut self.voters);
                return event.is_ok().then_some(());
            }
            is_plain |= name == b"event";
            let value = scan.skip()?;
            is_ccf |= name == b"tag" && value == br#""raft_trace""#;
            content = content.or((name == b"msg" && value.starts_with(b"{")).then_some(value));
            Some(())
        });
        let is_whole = read.is_some() && scan.is_done();
        // Let serde_json describe the syntax error.
        if !is_whole && let Err(error) = serde_json::from_slice::<IgnoredAny>(text) {
            return Err(json_error(&error));
        }
        if let Some(content) = content.filter(|_| is_ccf) {
            return ccf::read(content, line, names);
        }
        if is_plain {
            return generic_format::read(text, line, names, &mut self.voters).map(Some);
        }
        event
    }
}

/// Formats a JSON syntax error without its line number, which is always 1.
fn json_error(error: &serde_json::Error) -> String {
    let text = error.to_string();
    match (error.is_eof(), text.rsplit_once(" at line ")) {
        (true, _) => "the line is cut off".into(),
        (false, Some((what, _))) => format!("{what} (column {})", error.column()),
        (false, None) => text,
    }
}
