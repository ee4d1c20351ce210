//! Parses a long history as a stream of chunks, each of which ends between two events.

use std::io::Read;

use super::event_order::HistoryRecordSink;
use super::format_detection::{HistoryFormat, detect_format};
use super::record_fields::ParsedHistoryRecord;
use super::timestamps::Timestamp;
use super::{edn_events, json};
use crate::event::{HistoryError, HistoryEvent};

/// The reason why a history could not be parsed as a stream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StreamParseError {
    /// The history cannot be parsed as a stream, because of its format or because its events are
    /// not in order.
    Unsupported,
    /// The input is malformed, or a chunk boundary split an event.
    Malformed(HistoryError),
    /// The history exceeds the memory limit.
    TooLarge,
}

/// Sizes in bytes: the first chunk, from which the format is detected; each later chunk; and the
/// longest event allowed.
const CHUNK_BYTES: [usize; 3] = [1 << 10, 1 << 16, 1 << 26];

/// A sink that forwards events to a callback and stops at the first that is out of order.
struct OrderCheckingEventSink<F> {
    consume: F,
    /// The index of the latest event that had one. `time` is the latest timestamp.
    index: Option<i64>,
    time: Option<Timestamp>,
    count: usize,
    /// The reason why the streaming parse of the history was stopped, if it was.
    stopped: Option<StreamParseError>,
}

impl<F: FnMut(HistoryEvent) -> Result<(), StreamParseError>> HistoryRecordSink
    for OrderCheckingEventSink<F>
{
    fn add(&mut self, record: ParsedHistoryRecord) -> Result<(), HistoryError> {
        self.count += 1;
        let taken = match record {
            ParsedHistoryRecord::Event { event, index, time } => {
                let follows = match index {
                    Some(_) => std::mem::replace(&mut self.index, index) < index,
                    None => time.is_none() || std::mem::replace(&mut self.time, time) <= time,
                };
                if follows { (self.consume)(event) } else { Err(StreamParseError::Unsupported) }
            }
            ParsedHistoryRecord::Operation { .. } => Err(StreamParseError::Unsupported),
            ParsedHistoryRecord::NonClient => Ok(()),
        };
        taken.map_err(|why| {
            self.stopped = Some(why);
            HistoryError { line: 0, column: None, message: String::new() }
        })
    }

    fn len(&self) -> usize {
        self.count
    }
}

/// Parses EDN or JSON incrementally and passes each event to `consume`. Returns the parser's
/// warnings.
pub(crate) fn stream(
    text: impl Read,
    mut format: Option<HistoryFormat>,
    consume: impl FnMut(HistoryEvent) -> Result<(), StreamParseError>,
) -> Result<Vec<String>, StreamParseError> {
    let mut sink =
        OrderCheckingEventSink { consume, index: None, time: None, count: 0, stopped: None };
    let mut chunks = ChunkReader { text, buffer: Vec::new(), is_first: true, is_done: false };
    // `close` is the bracket that must end the input if all events are in one list.
    let (mut line, mut close) = (1_u32, None);
    loop {
        let end = chunks.fill()?;
        let chunk = &mut chunks.buffer[..end];
        if std::mem::take(&mut chunks.is_first) {
            format = format.or(str::from_utf8(chunk).ok().map(detect_format));
            if let Some(open @ (b'[' | b'(')) =
                chunk.iter_mut().find(|byte| !byte.is_ascii_whitespace())
            {
                close = Some(if std::mem::replace(open, b' ') == b'[' { b']' } else { b')' });
            }
        }
        if chunks.is_done && close.is_some() {
            let last = chunk.iter_mut().rfind(|byte| !byte.is_ascii_whitespace());
            *last.filter(|last| Some(**last) == close).ok_or(StreamParseError::Unsupported)? = b' ';
        }
        let cut = match (format, str::from_utf8(chunk)) {
            (Some(HistoryFormat::Edn), Ok(text)) => edn_events::read_into(text, line, &mut sink),
            (Some(HistoryFormat::Json), Ok(text)) => json::read_into(text, line, &mut sink),
            _ => return Err(StreamParseError::Unsupported),
        };
        match cut
            .map_err(|error| sink.stopped.take().unwrap_or(StreamParseError::Malformed(error)))?
        {
            cut if chunks.is_done => {
                return Ok(cut.map(edn_events::truncation_note).into_iter().collect());
            }
            Some(_) => return Err(StreamParseError::Unsupported),
            None => line = line.saturating_add(memchr::memchr_iter(b'\n', chunk).count() as u32),
        }
        chunks.buffer.drain(..end);
    }
}

struct ChunkReader<R> {
    text: R,
    /// The bytes that have been read but not yet parsed.
    buffer: Vec<u8>,
    is_first: bool,
    is_done: bool,
}

impl<R: Read> ChunkReader<R> {
    /// Reads more of the history and returns the length of the next chunk, which ends between two
    /// events.
    fn fill(&mut self) -> Result<usize, StreamParseError> {
        loop {
            let more = CHUNK_BYTES[usize::from(!self.is_first)].max(self.buffer.len());
            let read = self.text.by_ref().take(more as u64).read_to_end(&mut self.buffer);
            self.is_done = read.map_err(|_| StreamParseError::Unsupported)? < more;
            let is_separator = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',';
            let follows_event = |at: &usize| {
                self.buffer[..*at].iter().rfind(|byte| !is_separator(byte)) == Some(&b'}')
            };
            let mut starts = memchr::memrchr2_iter(b'{', b'#', &self.buffer).filter(follows_event);
            match starts.next() {
                _ if self.is_done => return Ok(self.buffer.len()),
                Some(end) => return Ok(end),
                None if self.buffer.len() > CHUNK_BYTES[2] || self.is_first && !self.may_fit() => {
                    return Err(StreamParseError::Unsupported);
                }
                None => {}
            }
        }
    }

    /// Returns false if the start of the input is neither EDN nor JSON.
    fn may_fit(&self) -> bool {
        self.buffer.trim_ascii_start().first().is_none_or(|byte| b"{[(#;".contains(byte))
    }
}
