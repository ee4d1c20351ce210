//! A line of a log.

use serde::de::IgnoredAny;

use crate::event::{Event, Line};
use crate::names::Names;
use crate::read::etcd::Etcd;
use crate::read::scan::Scan;
use crate::read::voters::Voters;
use crate::read::{ccf, plain};

/// A file that cannot be judged.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {}: {why}", line.number)]
pub struct Bad {
    /// The file and the line.
    pub line: Line,
    /// The reason.
    pub why: String,
}

/// Reads the lines of one log, in order.
#[derive(Clone, Debug, Default)]
pub struct Lines {
    etcd: Etcd,
    voters: Voters,
}

impl Lines {
    /// The event of a line; `None` if it has none, as other lines of a program's log.
    ///
    /// # Errors
    ///
    /// The reason why the line is damaged.
    pub fn read(
        &mut self,
        text: &[u8],
        line: Line,
        names: &mut Names,
    ) -> Result<Option<Event>, Bad> {
        self.event(text, line, names).map_err(|why| Bad { line, why })
    }

    fn event(
        &mut self,
        text: &[u8],
        line: Line,
        names: &mut Names,
    ) -> Result<Option<Event>, String> {
        if !text.starts_with(b"{") {
            return Ok(None);
        }
        let mut scan = Scan::new(text);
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
        // The words of who knows JSON best.
        if !is_whole && let Err(error) = serde_json::from_slice::<IgnoredAny>(text) {
            return Err(wrong(&error));
        }
        if let Some(content) = content.filter(|_| is_ccf) {
            return ccf::read(content, line, names);
        }
        if is_plain {
            return plain::read(text, line, names, &mut self.voters).map(Some);
        }
        event
    }
}

/// The reason why a line is no JSON, without the number of the line: here that is always 1.
fn wrong(error: &serde_json::Error) -> String {
    let text = error.to_string();
    match (error.is_eof(), text.rsplit_once(" at line ")) {
        (true, _) => "the line is cut off".into(),
        (false, Some((what, _))) => format!("{what} (column {})", error.column()),
        (false, None) => text,
    }
}
