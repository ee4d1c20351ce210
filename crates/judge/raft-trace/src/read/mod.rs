//! Reads traces from files or streams, plain or gzip-compressed, and feeds them to the checker.

mod ccf;
mod etcd;
mod generic_format;
mod json_scanner;
pub(crate) mod lines;
mod voters;

use std::io::{BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use memchr::memchr;

use crate::checker::{Checker, TraceSummary};
use crate::event::{NodeId, RaftEvent, TraceLocation};
use crate::node_names::NodeNames;
use crate::read::lines::{TraceLineParser, TraceReadError};
use crate::violation::Violation;

/// The size of the buffer from which lines are read, in bytes.
const BUFFER_BYTES: usize = 1 << 18;

/// The maximum length of a line in bytes; a longer one is an error.
const LINE_BYTES_MAX: usize = 1 << 24;

/// The magic number of gzip.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// One trace of a run, read line by line from a file or stream.
pub struct TraceFile {
    input: Box<dyn BufRead>,
    line: TraceLocation,
    /// The beginning of a trace line that did not fit in the rest of the read buffer.
    partial_line: Vec<u8>,
    lines: TraceLineParser,
    /// The number of events read so far.
    events: u64,
    /// The node that logged the last event read from this trace file.
    node: Option<NodeId>,
}

/// The result of checking the traces of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TraceVerdict {
    /// All events obey the rules of Raft.
    Conforms(TraceSummary),
    /// Verdict: a trace event violates a rule of Raft.
    Violates(Box<Violation>),
}

impl TraceFile {
    /// Opens a trace, which may be gzip-compressed. `file` is its index among the run's files.
    ///
    /// # Errors
    ///
    /// Any I/O error from reading the first bytes.
    pub fn new(input: impl Read + 'static, file: u16) -> std::io::Result<Self> {
        let mut input = BufReader::with_capacity(BUFFER_BYTES, input);
        let is_compressed = input.fill_buf()?.starts_with(&GZIP);
        let input: Box<dyn BufRead> = match is_compressed {
            true => Box::new(BufReader::with_capacity(BUFFER_BYTES, MultiGzDecoder::new(input))),
            false => Box::new(input),
        };
        let line = TraceLocation { file, number: 0 };
        Ok(Self {
            input,
            line,
            partial_line: Vec::new(),
            lines: TraceLineParser::default(),
            events: 0,
            node: None,
        })
    }

    /// Returns the next event, or `None` at the end of the trace.
    fn next(&mut self, names: &mut NodeNames) -> Result<Option<RaftEvent>, TraceReadError> {
        loop {
            let read = self.input.fill_buf();
            let read = read
                .map_err(|error| TraceReadError { line: self.line, reason: error.to_string() })?;
            let (is_last, end) = (read.is_empty(), memchr(b'\n', read));
            let size = end.map_or(read.len(), |end| end + 1);
            // A line is copied only if the buffer does not have all of it.
            let is_whole = self.partial_line.is_empty() && end.is_some();
            if !is_whole {
                self.partial_line.extend_from_slice(&read[..size]);
                if !is_last && end.is_none() {
                    self.input.consume(size);
                    self.check_length()?;
                    continue;
                }
                if self.partial_line.is_empty() {
                    return Ok(None);
                }
            }
            self.line.number += 1;
            let text = if is_whole { &read[..size] } else { &self.partial_line };
            let event = self.lines.read(text, self.line, names);
            self.input.consume(size);
            self.partial_line.clear();
            if let Some(event) = event? {
                self.events += 1;
                self.node = Some(event.node);
                return Ok(Some(event));
            }
        }
    }

    fn check_length(&self) -> Result<(), TraceReadError> {
        if self.partial_line.len() <= LINE_BYTES_MAX {
            return Ok(());
        }
        let line = TraceLocation { number: self.line.number + 1, ..self.line };
        Err(TraceReadError { line, reason: "the line is longer than 16 MB".into() })
    }
}

/// Checks the traces of one run. Reads next from the file whose node has the fewest buffered
/// events.
///
/// # Errors
///
/// The first line that cannot be read, or a file without an event.
pub fn check_traces(
    checker: &mut Checker,
    sources: &mut [TraceFile],
) -> Result<TraceVerdict, TraceReadError> {
    let mut open: Vec<usize> = (0..sources.len()).collect();
    while !open.is_empty() {
        let held = |at: &usize| sources[*at].node.map_or(0, |node| checker.held(node));
        let Some(next) = open.iter().copied().min_by_key(held) else { break };
        let source = &mut sources[next];
        match source.next(checker.names_mut())? {
            Some(event) => {
                if let Err(violation) = checker.push(event) {
                    return Ok(TraceVerdict::Violates(violation));
                }
            }
            None if source.events == 0 => {
                return Err(TraceReadError {
                    line: source.line,
                    reason: "there is no event of Raft".into(),
                });
            }
            None => open.retain(|at| *at != next),
        }
    }
    Ok(match checker.finish() {
        Ok(summary) => TraceVerdict::Conforms(summary),
        Err(violation) => TraceVerdict::Violates(violation),
    })
}
