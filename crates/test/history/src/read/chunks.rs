//! Reads a long history in chunks, each of which ends between two events.

use std::io::Read;

use super::fields::Said;
use super::order::Sink;
use super::recording::{Format, recognised};
use super::time::Moment;
use super::{json, maps};
use crate::event::{BadHistory, Event};

/// The reason why a history was not read as a stream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unstreamed {
    /// It has another form, or its events are not in order.
    Unfit,
    /// Something is wrong with it, or an event was cut in two.
    Bad(BadHistory),
    /// It takes more memory than it may.
    TooLarge,
}

/// The bytes that are read for the first chunk, which tells whether the text fits, and for later
/// ones. No event is longer than the third.
const BYTES: [usize; 3] = [1 << 10, 1 << 16, 1 << 26];

/// Passes events on as long as they are in order.
struct InOrder<F> {
    take: F,
    /// The last index and the last time so far.
    index: Option<i64>,
    time: Option<Moment>,
    count: usize,
    /// The reason why the reading was stopped.
    stopped: Option<Unstreamed>,
}

impl<F: FnMut(Event) -> Result<(), Unstreamed>> Sink for InOrder<F> {
    fn add(&mut self, said: Said) -> Result<(), BadHistory> {
        self.count += 1;
        let taken = match said {
            Said::Event { event, index, time } => {
                let follows = match index {
                    Some(_) => std::mem::replace(&mut self.index, index) < index,
                    None => time.is_none() || std::mem::replace(&mut self.time, time) <= time,
                };
                if follows { (self.take)(event) } else { Err(Unstreamed::Unfit) }
            }
            Said::Operation { .. } => Err(Unstreamed::Unfit),
            Said::Other => Ok(()),
        };
        taken.map_err(|why| {
            self.stopped = Some(why);
            BadHistory { line: 0, column: None, what: String::new() }
        })
    }

    fn len(&self) -> usize {
        self.count
    }
}

/// Reads a text in EDN or JSON, and hands each event to `take`. Returns the notes on the text.
pub(crate) fn stream(
    text: impl Read,
    mut format: Option<Format>,
    take: impl FnMut(Event) -> Result<(), Unstreamed>,
) -> Result<Vec<String>, Unstreamed> {
    let mut sink = InOrder { take, index: None, time: None, count: 0, stopped: None };
    let mut chunks = Chunks { text, buffer: Vec::new(), is_first: true, is_done: false };
    // The bracket that ends the text, if all events are in one list.
    let (mut line, mut close) = (1_u32, None);
    loop {
        let end = chunks.fill()?;
        let chunk = &mut chunks.buffer[..end];
        if std::mem::take(&mut chunks.is_first) {
            format = format.or(str::from_utf8(chunk).ok().map(recognised));
            if let Some(open @ (b'[' | b'(')) =
                chunk.iter_mut().find(|byte| !byte.is_ascii_whitespace())
            {
                close = Some(if std::mem::replace(open, b' ') == b'[' { b']' } else { b')' });
            }
        }
        if chunks.is_done && close.is_some() {
            let last = chunk.iter_mut().rfind(|byte| !byte.is_ascii_whitespace());
            *last.filter(|last| Some(**last) == close).ok_or(Unstreamed::Unfit)? = b' ';
        }
        let cut = match (format, str::from_utf8(chunk)) {
            (Some(Format::Edn), Ok(text)) => maps::read_into(text, line, &mut sink),
            (Some(Format::Json), Ok(text)) => json::read_into(text, line, &mut sink),
            _ => return Err(Unstreamed::Unfit),
        };
        match cut.map_err(|bad| sink.stopped.take().unwrap_or(Unstreamed::Bad(bad)))? {
            cut if chunks.is_done => return Ok(cut.map(maps::cut_off).into_iter().collect()),
            Some(_) => return Err(Unstreamed::Unfit),
            None => line = line.saturating_add(memchr::memchr_iter(b'\n', chunk).count() as u32),
        }
        chunks.buffer.drain(..end);
    }
}

struct Chunks<R> {
    text: R,
    /// What was read and not parsed.
    buffer: Vec<u8>,
    is_first: bool,
    is_done: bool,
}

impl<R: Read> Chunks<R> {
    /// Reads on, and returns the length of the next chunk.
    fn fill(&mut self) -> Result<usize, Unstreamed> {
        loop {
            let more = BYTES[usize::from(!self.is_first)].max(self.buffer.len());
            let read = self.text.by_ref().take(more as u64).read_to_end(&mut self.buffer);
            self.is_done = read.map_err(|_| Unstreamed::Unfit)? < more;
            let is_separator = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',';
            let follows_event = |at: &usize| {
                self.buffer[..*at].iter().rfind(|byte| !is_separator(byte)) == Some(&b'}')
            };
            let mut starts = memchr::memrchr2_iter(b'{', b'#', &self.buffer).filter(follows_event);
            match starts.next() {
                _ if self.is_done => return Ok(self.buffer.len()),
                Some(end) => return Ok(end),
                None if self.buffer.len() > BYTES[2] || self.is_first && !self.may_fit() => {
                    return Err(Unstreamed::Unfit);
                }
                None => {}
            }
        }
    }

    /// False if the beginning of the text is neither EDN nor JSON.
    fn may_fit(&self) -> bool {
        self.buffer.trim_ascii_start().first().is_none_or(|byte| b"{[(#;".contains(byte))
    }
}
