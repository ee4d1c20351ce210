//! Logs as files: plain or compressed, one or several of a run, or a stream that goes on.

mod ccf;
mod etcd;
pub(crate) mod lines;
mod plain;
mod scan;
mod voters;

use std::io::{BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use memchr::memchr;

use crate::checker::{Checker, Summary};
use crate::event::{Event, Line, Node};
use crate::names::Names;
use crate::read::lines::{Bad, Lines};
use crate::violation::Violation;

/// The size of the buffer from which lines are read, in bytes.
const BUFFER: usize = 1 << 18;

/// The longest line that is read, in bytes: a longer one is no event.
const LONGEST: usize = 1 << 24;

/// The first two bytes of a compressed file.
const GZIP: [u8; 2] = [0x1f, 0x8b];

/// A log that is read line by line.
pub struct Source {
    input: Box<dyn BufRead>,
    line: Line,
    /// The beginning of the next line.
    begun: Vec<u8>,
    lines: Lines,
    /// The number of events.
    events: u64,
    /// The node that had the last event.
    node: Option<Node>,
}

/// The events and nodes in the logs of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// All events follow the rules.
    Follows(Summary),
    /// An event does not.
    Departs(Box<Violation>),
}

impl Source {
    /// A log, with its place among all files of the run.
    ///
    /// # Errors
    ///
    /// Whatever reading the first bytes returns.
    pub fn new(input: impl Read + 'static, file: u16) -> std::io::Result<Self> {
        let mut input = BufReader::with_capacity(BUFFER, input);
        let is_compressed = input.fill_buf()?.starts_with(&GZIP);
        let input: Box<dyn BufRead> = match is_compressed {
            true => Box::new(BufReader::with_capacity(BUFFER, MultiGzDecoder::new(input))),
            false => Box::new(input),
        };
        let line = Line { file, number: 0 };
        Ok(Self { input, line, begun: Vec::new(), lines: Lines::default(), events: 0, node: None })
    }

    /// The next event; `None` at the end.
    fn next(&mut self, names: &mut Names) -> Result<Option<Event>, Bad> {
        loop {
            let read = self.input.fill_buf();
            let read = read.map_err(|error| Bad { line: self.line, why: error.to_string() })?;
            let (is_last, end) = (read.is_empty(), memchr(b'\n', read));
            let size = end.map_or(read.len(), |end| end + 1);
            // A line is copied only if the buffer does not have all of it.
            let is_whole = self.begun.is_empty() && end.is_some();
            if !is_whole {
                self.begun.extend_from_slice(&read[..size]);
                if !is_last && end.is_none() {
                    self.input.consume(size);
                    self.check_length()?;
                    continue;
                }
                if self.begun.is_empty() {
                    return Ok(None);
                }
            }
            self.line.number += 1;
            let text = if is_whole { &read[..size] } else { &self.begun };
            let event = self.lines.read(text, self.line, names);
            self.input.consume(size);
            self.begun.clear();
            if let Some(event) = event? {
                self.events += 1;
                self.node = Some(event.node);
                return Ok(Some(event));
            }
        }
    }

    fn check_length(&self) -> Result<(), Bad> {
        if self.begun.len() <= LONGEST {
            return Ok(());
        }
        let line = Line { number: self.line.number + 1, ..self.line };
        Err(Bad { line, why: "the line is longer than 16 MB".into() })
    }
}

/// Judges the logs of a run, line by line. Of several files, the one is read next whose node waits
/// least for others.
///
/// # Errors
///
/// The first line that cannot be read, or a file without an event.
pub fn judge(checker: &mut Checker, sources: &mut [Source]) -> Result<Outcome, Bad> {
    let mut open: Vec<usize> = (0..sources.len()).collect();
    while !open.is_empty() {
        let held = |at: &usize| sources[*at].node.map_or(0, |node| checker.held(node));
        let Some(next) = open.iter().copied().min_by_key(held) else { break };
        let source = &mut sources[next];
        match source.next(checker.names_mut())? {
            Some(event) => {
                if let Err(violation) = checker.push(event) {
                    return Ok(Outcome::Departs(violation));
                }
            }
            None if source.events == 0 => {
                return Err(Bad { line: source.line, why: "there is no event of Raft".into() });
            }
            None => open.retain(|at| *at != next),
        }
    }
    Ok(match checker.finish() {
        Ok(summary) => Outcome::Follows(summary),
        Err(violation) => Outcome::Departs(violation),
    })
}
