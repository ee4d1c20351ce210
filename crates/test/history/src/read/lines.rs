//! Histories in lines: `process :type :f value error`, alone or at the end of what a program's log
//! has before it.
//!
//! Jepsen prints the type of every event as a keyword between blanks, and before it the process.
//! So a line is looked at only where a colon follows a blank: all else is passed.

use crate::event::{BadHistory, Event, Kind, Name, Recording, named};
use crate::read::edn::{Mistake, Reader};
use crate::read::fields::no_answer;
use crate::read::maps::shortened;
use crate::read::names::{is_nemesis, is_read};
use crate::read::places::Places;
use crate::value::Value;

/// Finds one event after the other.
struct Log<'t> {
    text: &'t str,
    /// The offset of the line that comes next.
    at: usize,
    /// Its number, from 1.
    line: u32,
    recording: Recording,
    /// True if anything but events themselves and the numbers of lines was found in a line of one.
    is_log: bool,
    /// True if an event had no value.
    is_short: bool,
    /// The first line that begins as an event does, and is none.
    odd: Option<Mistake>,
    /// The first line that is an event in EDN or JSON.
    map: Option<Mistake>,
    /// The first line that has other words, and how many there are.
    passed: (u32, u32),
    /// The offset of a line with which another test begins.
    second_run: Option<usize>,
    /// The first line of dots after an event.
    gap: Option<u32>,
}

/// The mistakes of a line that ends too early.
const NO_OPERATION: &str = "the operation is missing: an event is process :type :f value";
const NO_TYPE: &str = " is no type of event: there are :invoke, :ok, :fail and :info";
const NO_VALUE: &str = "the value is missing: an event is process :type :f value";

/// The parts of a line that has an event.
struct Mark {
    process: usize,
    /// The offset of the colon of the type.
    kind: usize,
}

/// Reads a log. A text without any event gives none.
pub(super) fn read(text: &str) -> Result<Recording, BadHistory> {
    let mut log = Log {
        text,
        at: 0,
        line: 0,
        recording: Recording::default(),
        is_log: false,
        is_short: false,
        odd: None,
        map: None,
        passed: (0, 0),
        second_run: None,
        gap: None,
    };
    let read = log.read();
    // In a program's log many things begin with a number, and in a text without events too.
    let has_events = !log.recording.events.is_empty();
    let odd = log.odd.take().filter(|_| !log.is_log && has_events);
    let odd = odd.or(log.map.take().filter(|_| has_events));
    match read.and(odd.map_or(Ok(()), Err)) {
        Ok(()) => {
            let (first, count) = log.passed;
            if count > 0 && !log.is_log && !log.recording.events.is_empty() {
                log.recording.notes.push(if count == 1 {
                    format!("line {first} has no event and was left out")
                } else {
                    format!("{count} lines have no event and were left out, first line {first}")
                });
            }
            Ok(log.recording)
        }
        Err(mistake) => Err(Places::new(text, 1).bad(mistake)),
    }
}

/// Says whether any line has an event.
pub(super) fn has_event(text: &str) -> bool {
    text.lines().any(|line| mark(line, 0, line.len()).is_some())
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n')
}

/// The end of the word that begins at an offset.
fn word_end(bytes: &[u8], from: usize, end: usize) -> usize {
    bytes[from..end].iter().position(|byte| is_blank(*byte)).map_or(end, |length| from + length)
}

/// The offset of the first byte from `from` on that is not blank.
fn next_word(bytes: &[u8], from: usize, end: usize) -> usize {
    bytes[from..end].iter().position(|byte| !is_blank(*byte)).map_or(end, |length| from + length)
}

fn kind(word: &[u8]) -> Option<Kind> {
    Some(match word {
        b":invoke" => Kind::Invoke,
        b":ok" => Kind::Ok,
        b":fail" => Kind::Fail,
        b":info" => Kind::Info,
        _ => return None,
    })
}

/// Finds the event in a line.
fn mark(text: &str, start: usize, end: usize) -> Option<Mark> {
    let bytes = text.as_bytes();
    for at in memchr::memchr_iter(b':', &bytes[start..end]).map(|at| start + at) {
        if at == start || !is_blank(bytes[at - 1]) {
            continue;
        }
        let after = word_end(bytes, at, end);
        if kind(&bytes[at..after]).is_some()
            && let Some(process) = process_before(bytes, start, at)
        {
            return Some(Mark { process, kind: at });
        }
    }
    None
}

/// The offset of the process that stands before a type: a number, or a keyword.
fn process_before(bytes: &[u8], start: usize, kind: usize) -> Option<usize> {
    let blank = bytes[start..kind].iter().rev().take_while(|byte| is_blank(**byte)).count();
    let end = kind - blank;
    let digits = bytes[start..end].iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let mut at = end - digits;
    if digits > 0 {
        let before = |at: usize| if at > start { bytes[at - 1] } else { b' ' };
        let is_number = at > start && bytes[at - 1] == b'-' && is_blank(before(at - 1));
        at -= usize::from(is_number);
        // What prints numbers of lines puts a colon or another mark right after them.
        return matches!(before(at), b' ' | b'\t' | b':' | b'|' | b'>' | b'-' | b']').then_some(at);
    }
    let length = bytes[start..end].iter().rev().take_while(|byte| !is_blank(**byte)).count();
    let word = &bytes[end - length..end];
    let in_map = matches!(word, b":type" | b":f" | b":process" | b":value");
    let is_name = word.iter().skip(1).all(|byte| byte.is_ascii_alphanumeric() || *byte == b'-');
    (length > 1 && word[0] == b':' && is_name && !in_map).then_some(end - length)
}

/// What may stand before an event.
enum Before {
    /// Nothing, or the number of the line, or marks of a quotation.
    Nothing,
    /// What a logger prints: a time, a level, a thread, the name of a class.
    Logger,
    /// The last of other words.
    Other,
}

fn before(text: &str) -> Before {
    let bytes = text.trim_ascii_end().as_bytes();
    let is_mark = |byte: &u8| byte.is_ascii_digit() || is_blank(*byte) || b">|:.,)-".contains(byte);
    // From the end, since the name of a class ends there in most lines.
    if !bytes.iter().rev().any(|byte| !is_mark(byte)) {
        return Before::Nothing;
    }
    let start = bytes.iter().rposition(|byte| is_blank(*byte)).map_or(0, |at| at + 1);
    let Some((end, rest)) = bytes[start..].split_last() else { return Before::Nothing };
    if matches!(end, b':' | b']' | b'|' | b'>' | b'-' | b')') {
        return Before::Logger;
    }
    let word = &bytes[start..];
    let is_level = !rest.is_empty() && word.iter().all(u8::is_ascii_uppercase);
    let is_class = word.contains(&b'.') && !word.iter().any(|byte| b"\"({[,;".contains(byte));
    let is_time = word[0].is_ascii_digit();
    if is_level || is_class || is_time { Before::Logger } else { Before::Other }
}

impl Log<'_> {
    fn read(&mut self) -> Result<(), Mistake> {
        while self.at < self.text.len() {
            let start = self.at;
            let end = self.line_end(start);
            self.pass(end);
            match mark(self.text, start, end) {
                Some(mark) => self.event(start, end, &mark)?,
                None => self.other(start, end)?,
            }
        }
        Ok(())
    }

    /// Looks at a line without an event.
    fn other(&mut self, start: usize, end: usize) -> Result<(), Mistake> {
        let line = &self.text[start..end];
        if self.map.is_none() && line.starts_with('{') && is_map_of_event(line) {
            let what = "an event is a map here, and others are lines of a log: a history has one \
                        kind";
            self.map = Some(Mistake::new(start, what));
        }
        let first = line.trim_start();
        if first.is_empty() || first.starts_with([';', '#']) {
            return Ok(());
        }
        if !self.recording.events.is_empty() {
            if line.contains("jepsen.core") && line.contains("Running test") {
                self.second_run.get_or_insert(start);
            } else if ["...", "[...]", "(...)", "\u{2026}"].contains(&first.trim_end()) {
                self.gap.get_or_insert(self.line);
            }
        }
        unknown_type(self.text, start, end)?;
        let odd = oddity(line, start);
        let few = 2;
        if odd.is_some()
            && end == self.text.len()
            && !self.recording.events.is_empty()
            && line.split_whitespace().nth(few).is_none()
        {
            self.cut_off(self.line);
        } else if self.odd.is_none() && odd.is_some() {
            self.odd = odd;
        } else {
            let first = if self.passed.1 == 0 { self.line } else { self.passed.0 };
            self.passed = (first, self.passed.1.saturating_add(1));
        }
        Ok(())
    }

    fn cut_off(&mut self, line: u32) {
        let what = format!("line {line}, the last event, is incomplete and was left out");
        self.recording.notes.push(what);
    }

    fn line_end(&self, from: usize) -> usize {
        let rest = &self.text.as_bytes()[from..];
        from + memchr::memchr(b'\n', rest).unwrap_or(rest.len())
    }

    fn pass(&mut self, end: usize) {
        self.at = end + 1;
        self.line = self.line.saturating_add(1);
    }

    fn event(&mut self, start: usize, end: usize, mark: &Mark) -> Result<(), Mistake> {
        match before(&self.text[start..mark.process]) {
            Before::Nothing => {}
            Before::Logger => self.is_log = true,
            Before::Other => {
                let words = shortened(self.text[start..mark.process].trim());
                let what = format!(
                    "an event stands after the words {words}: a line of a history begins with the \
                     process, or with what a logger puts before it"
                );
                return Err(Mistake::new(mark.process, what));
            }
        }
        let bytes = self.text.as_bytes();
        let process = &self.text[mark.process..word_end(bytes, mark.process, end)];
        if let Some(name) = process.strip_prefix(':')
            && is_nemesis(name)
        {
            self.recording.others += 1;
            return Ok(());
        }
        if let Some(at) = self.second_run {
            let what = "another test begins here: cut the log, and judge each test by itself";
            return Err(Mistake::new(at, what));
        }
        self.recording.gap = self.gap;
        let line = self.line;
        let process = word(process);
        let read = self.operation(mark.kind, end).and_then(|parts| {
            let Parts { kind, name, value, error, is_short } = parts;
            let event = Event { process, kind, name, key: None, value, error, line };
            if is_short { self.check(event, mark.process, end) } else { Ok(event) }
        });
        match read {
            // What a tester wrote when it ended says nothing of what was there before.
            Err(mistake)
                if self.at >= self.text.len()
                    && !self.recording.events.is_empty()
                    && is_unfinished(&mistake) =>
            {
                self.cut_off(line);
                Ok(())
            }
            Ok(event) => {
                if self.is_log && end == self.text.len() && event.error.is_none() {
                    self.recording.notes.push(format!(
                        "line {line} has no line feed: if the text was cut off there, the value {} \
                         may not be whole",
                        shortened(&event.value.to_string())
                    ));
                }
                self.recording.events.push(event);
                Ok(())
            }
            Err(mistake) => Err(mistake),
        }
    }

    /// Refuses an event that has no value and needs one.
    fn check(&mut self, event: Event, at: usize, end: usize) -> Result<Event, Mistake> {
        let name = event.name.as_deref().unwrap_or_default();
        let is_cut = end == self.text.len() && !self.recording.events.is_empty() && !self.is_short;
        if is_cut {
            return Err(Mistake::new(at, NO_VALUE));
        } else if event.kind == Kind::Ok && is_read(name) {
            return Err(Mistake::new(at, no_answer(&event)));
        }
        self.is_short = true;
        Ok(event)
    }

    /// Reads what stands after the process.
    fn operation(&mut self, at: usize, end: usize) -> Result<Parts, Mistake> {
        let bytes = self.text.as_bytes();
        let after = word_end(bytes, at, end);
        let kind = kind(&bytes[at..after]).unwrap_or(Kind::Info);
        let from = next_word(bytes, after, end);
        let after = word_end(bytes, from, end);
        let name = match &self.text[from..after] {
            "nil" => None,
            "" => return Err(Mistake::new(at, NO_OPERATION)),
            name if name.starts_with(':') && name.len() > 1 => Some(named(&name[1..])),
            name => {
                let what = format!("an operation is a keyword, as :read, and not {name}");
                return Err(Mistake::new(from, what));
            }
        };
        let from = next_word(bytes, after, end);
        let (value, rest) = self.value(from, end)?;
        let stop = self.at.saturating_sub(1).max(rest).min(self.text.len());
        let rest = self.text[rest..stop].trim();
        if rest.is_empty() || rest.starts_with(';') {
            return Ok(Parts { kind, name, value, error: None, is_short: from == end });
        }
        let counts = rest.starts_with(|c: char| c.is_ascii_digit() || c == '-');
        if kind == Kind::Invoke || kind == Kind::Ok && counts {
            let what = format!(
                "{} follows the value {value}: several values go in brackets, as [1 2]",
                shortened(rest)
            );
            return Err(Mistake::new(from, what));
        }
        Ok(Parts { kind, name, value, error: Some(reason(rest)), is_short: false })
    }

    /// Reads a value, which may go on in lines that have no event, and says where it ends.
    fn value(&mut self, from: usize, end: usize) -> Result<(Value, usize), Mistake> {
        let bytes = self.text.as_bytes();
        let after = word_end(bytes, from, end);
        let word = &self.text[from..after];
        if word.is_empty() || word == "nil" {
            return Ok((Value::Nil, after));
        }
        if let Some(number) = number(word) {
            return Ok((Value::Int(number), after));
        }
        let mut reader = Reader::new(&self.text[..end], from);
        match reader.next_value() {
            Ok(value) => return Ok((value.unwrap_or(Value::Nil), reader.at())),
            Err(mistake) if !mistake.what.ends_with("never closed") => return Err(mistake),
            Err(_) => {}
        }
        let (mut last, mut lines) = (end, Vec::new());
        while last < self.text.len() {
            let next = self.line_end(last + 1);
            if mark(self.text, last + 1, next).is_some() {
                break;
            }
            last = next;
            lines.push(next);
        }
        let mut reader = Reader::new(&self.text[..last], from);
        let value = reader.next_value();
        // A value that ends nowhere goes on to where the next event is.
        let stop = if value.is_ok() { reader.at() } else { last };
        for end in lines {
            self.pass(end);
            if end >= stop {
                break;
            }
        }
        Ok((value?.unwrap_or(Value::Nil), stop))
    }
}

/// What stands after the process.
struct Parts {
    kind: Kind,
    name: Option<Name>,
    value: Value,
    error: Option<Value>,
    /// True if there is no value, not even nil.
    is_short: bool,
}

/// An integer that is surely one of 64 bits.
fn number(word: &str) -> Option<i64> {
    let sure = 18;
    let is_number = word.len() <= sure && word.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| word.bytes().fold(0, |sum, byte| sum * 10 + i64::from(byte - b'0')))
}

fn word(word: &str) -> Value {
    match (number(word), word.strip_prefix(':')) {
        (Some(number), _) => Value::Int(number),
        (None, Some(name)) => Value::Keyword(named(name)),
        (None, None) => word.parse().map_or_else(|_| Value::Word(word.into()), Value::Int),
    }
}

/// What stands after a value: EDN, or a message as it came.
fn reason(rest: &str) -> Value {
    let mut reader = Reader::new(rest, 0);
    match reader.next_value() {
        Ok(Some(value)) if reader.at() == rest.len() => value,
        _ => Value::Text(rest.into()),
    }
}

fn is_unfinished(mistake: &Mistake) -> bool {
    let what = &*mistake.what;
    what == NO_OPERATION || what == NO_VALUE || what.ends_with("never closed")
}

/// Says whether a line is an event in EDN or JSON.
fn is_map_of_event(line: &str) -> bool {
    let has = |name: &str| line.contains(name);
    line.trim_end().ends_with('}')
        && (has(":process") && has(":type") || has("\"process\"") && has("\"type\""))
}

/// Refuses a line that has all of an event but a known type.
fn unknown_type(text: &str, start: usize, end: usize) -> Result<(), Mistake> {
    let bytes = text.as_bytes();
    let mut colons = memchr::memchr_iter(b':', &bytes[start..end]).map(|at| start + at);
    let Some(at) = colons.find(|at| *at > start && is_blank(bytes[at - 1])) else {
        return Ok(());
    };
    let after = word_end(bytes, at, end);
    let name = next_word(bytes, after, end);
    let is_event = name < end
        && bytes[name] == b':'
        && process_before(bytes, start, at).is_some_and(|process| {
            bytes[process].is_ascii_digit()
                && !matches!(before(&text[start..process]), Before::Other)
        });
    if is_event { Err(Mistake::new(at, format!("{}{NO_TYPE}", &text[at..after]))) } else { Ok(()) }
}

/// The mistake in a line that begins with a process or a keyword, and has no event.
fn oddity(line: &str, start: usize) -> Option<Mistake> {
    let at = start + line.len() - line.trim_start().len();
    let first = line.split_whitespace().next()?;
    let numbered = first.bytes().all(|byte| byte.is_ascii_digit());
    if !numbered && !first.starts_with(':') {
        return None;
    }
    let what = format!("{} is no event: one is process :type :f value", shortened(line.trim()));
    Some(Mistake::new(at, what))
}
