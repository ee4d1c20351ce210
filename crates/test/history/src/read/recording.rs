//! The formats of histories, and which of them a text has.

use std::borrow::Cow;

use serde_json::value::RawValue;

use crate::brief::brief;
use crate::event::{BadHistory, Recording};
use crate::read::edn::Reader;
use crate::read::fields::Fields;
use crate::read::maps::{cut_off, shortened};
use crate::read::order::{Sink, Unordered};
use crate::read::{etcd, json, lines, maps, sessions};

/// A format of histories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// Lines of `process :type :f value`, alone or among others of a program's log, as Jepsen,
    /// Maelstrom and porcupine's copies have them.
    JepsenLog,
    /// A map of EDN for each event.
    Edn,
    /// An object of JSON for each event or operation.
    Json,
    /// The file `operations.json` of a client in etcd's robustness tests.
    EtcdOperations,
    /// dbcop's JSON: a list of sessions, each a list of transactions.
    Dbcop,
    /// The text of Plume and PolySI: a line `r(key,value,session,transaction)` or `w(...)` a step.
    Plume,
}

impl Format {
    /// All formats.
    pub const ALL: [Self; 6] =
        [Self::JepsenLog, Self::Edn, Self::Json, Self::EtcdOperations, Self::Dbcop, Self::Plume];

    /// The word that people type for it.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::JepsenLog => "jepsen-log",
            Self::Edn => "edn",
            Self::Json => "json",
            Self::EtcdOperations => "etcd-operations",
            Self::Dbcop => "dbcop",
            Self::Plume => "plume",
        }
    }

    /// The format of this name.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.word() == word)
    }
}

const FORMS: &str = "a history has lines such as 0 :invoke :read nil, or a map for each event in \
                     EDN or JSON";

/// Reads a history; the format is recognised by content if it is not given.
///
/// Events are in the order in which they happened: that of the text, unless indexes or times in it
/// say otherwise.
///
/// # Errors
///
/// With the first line that is wrong, if the text is no history in a known format.
pub fn recording(text: &str, format: Option<Format>) -> Result<Recording, BadHistory> {
    let text = plain(text.strip_prefix('\u{feff}').unwrap_or(text));
    if text.trim().is_empty() {
        return Err(bad(1, format!("the text is empty: {FORMS}")));
    }
    let found = format.unwrap_or_else(|| recognised(&text));
    let recording = match found {
        Format::JepsenLog => lines::read(&text),
        Format::Edn => whole(&text, maps::read_into),
        Format::Json => whole(&text, json::read_into),
        Format::Dbcop => sessions::dbcop(&text),
        Format::Plume => sessions::plume(&text),
        Format::EtcdOperations => etcd::etcd_operations(&[("", &text)]),
    };
    let mut recording = recording.map_err(|mut bad| {
        shorten(&mut bad.what);
        mixed(&text, found, bad)
    })?;
    recording.notes.iter_mut().for_each(shorten);
    if recording.events.is_empty() && recording.others == 0 {
        return Err(nothing(&text));
    }
    Ok(recording)
}

/// The bytes of memory that a line takes, with as many words as an event has, and each further
/// word.
const LINE_BYTES: u64 = 400;
const LINE_WORDS: u64 = 16;
const WORD_BYTES: u64 = 72;

/// An estimate of the memory that it takes to read a history and prepare its search, in bytes. It
/// is 0 for a text of less than a megabyte.
#[must_use]
pub fn memory_for(text: &str) -> u64 {
    if text.len() < 1 << 20 {
        return 0;
    }
    let lines = memchr::memchr_iter(b'\n', text.as_bytes()).count() as u64;
    let ends_word = |byte: &u8| u8::from(matches!(byte, b' ' | b',' | b'[' | b'{'));
    let in_part = |part: &[u8]| u64::from(part.iter().map(ends_word).fold(0, u8::wrapping_add));
    let words: u64 = text.as_bytes().chunks(128).map(in_part).sum();
    let more = words.saturating_sub(LINE_WORDS * lines);
    2 * text.len() as u64 + LINE_BYTES * lines + WORD_BYTES * more
}

fn bad(line: u32, what: String) -> BadHistory {
    BadHistory { line, column: None, what }
}

/// The longest sentence, in characters.
const SENTENCE_MAX: usize = 200;

fn shorten(sentence: &mut String) {
    if sentence.len() > SENTENCE_MAX {
        *sentence = brief(sentence, SENTENCE_MAX).into_owned();
    }
}

/// Names the mistake in a text whose events are of two kinds.
fn mixed(text: &str, found: Format, wrong: BadHistory) -> BadHistory {
    let Some(line) = text.lines().nth(wrong.line.saturating_sub(1) as usize) else { return wrong };
    let line = line.trim_start();
    let (here, is_other) = match line.as_bytes().first() {
        Some(b'{') if line.trim_end().len() == 1 => return wrong,
        Some(b'{') if is_json(line) => ("JSON", found == Format::Edn),
        Some(b'{') => ("EDN", found == Format::Json),
        _ => ("a line of a log", found != Format::JepsenLog && lines::has_event(line)),
    };
    if !is_other || wrong.line == 1 {
        return wrong;
    }
    let what = format!(
        "the event here is {here}, and those before it are {}: a history has one kind",
        if found == Format::Edn { "EDN" } else { "JSON" }
    );
    bad(wrong.line, what)
}

/// Says what a text without events has instead.
fn nothing(text: &str) -> BadHistory {
    let mut first = None;
    for (number, line) in (1..).zip(text.lines()) {
        if line.starts_with('{') && is_event(line) {
            let what = "the events begin here: leave out the lines before this one";
            return bad(number, what.into());
        }
        if first.is_none() && !line.trim().is_empty() {
            first = Some((number, line));
        }
    }
    let (number, line) = first.unwrap_or((1, ""));
    bad(number, format!("{} is no event, and no line has one: {FORMS}", shortened(line.trim())))
}

/// The text without colours of a terminal, and with ordinary blanks.
fn plain(text: &str) -> Cow<'_, str> {
    const ESCAPE: char = '\u{1b}';
    const WIDE_BLANK: char = '\u{a0}';
    let has = |letter: char| {
        let mut bytes = [0; 4];
        memchr::memmem::find(text.as_bytes(), letter.encode_utf8(&mut bytes).as_bytes()).is_some()
    };
    if !has(ESCAPE) && !has(WIDE_BLANK) {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            WIDE_BLANK => plain.push(' '),
            ESCAPE if letters.next_if_eq(&'[').is_some() => {
                while letters.next_if(|c| c.is_ascii_digit() || matches!(c, ';' | '?')).is_some() {}
                letters.next_if(char::is_ascii_alphabetic);
            }
            ESCAPE => {}
            letter => plain.push(letter),
        }
    }
    Cow::Owned(plain)
}

/// The format that the beginning of a text has. What has a map without an event first may be a
/// program's log.
pub(super) fn recognised(text: &str) -> Format {
    if sessions::is_plume(text) {
        return Format::Plume;
    } else if sessions::is_dbcop(text) {
        return Format::Dbcop;
    }
    let start = after_comments(text);
    let rest = text[start..].trim_start_matches(|c: char| c.is_whitespace() || "[(".contains(c));
    let listed = rest.len() < text[start..].len();
    let format = match (text.as_bytes().get(start), rest.as_bytes().first()) {
        (Some(b'{' | b'['), Some(b'{')) if is_json(rest) => {
            let first = if listed { None } else { first_object(rest) };
            if first.is_some_and(etcd::is_record) {
                return Format::EtcdOperations;
            }
            Format::Json
        }
        (Some(b'{' | b'[' | b'(' | b'#'), Some(b'{' | b'#' | b']' | b')')) => Format::Edn,
        _ => return Format::JepsenLog,
    };
    if !is_event(rest) && lines::has_event(text) { Format::JepsenLog } else { format }
}

/// The offset of the first line that is no comment.
fn after_comments(text: &str) -> usize {
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let rest = line.trim_start();
        let is_tag = rest.strip_prefix('#').is_some_and(|tag| {
            let word = |c: char| c.is_alphanumeric() || "._-/".contains(c);
            tag.starts_with('_') || tag.trim_start_matches(word).trim_start().starts_with('{')
        });
        if !rest.is_empty() && !rest.starts_with(';') && (!rest.starts_with('#') || is_tag) {
            return at + line.len() - rest.len();
        }
        at += line.len();
    }
    at
}

/// Tells `{"a": 1}` from `{:a 1}` and `{"a" 1}`.
fn is_json(text: &str) -> bool {
    let inner = text[1..].trim_start();
    let Some(name) = inner.strip_prefix('"') else { return inner.starts_with('}') };
    let end = name.find('"').map_or(name.len(), |end| end + 1);
    name[end..].trim_start().starts_with(':')
}

fn first_object(text: &str) -> Option<&RawValue> {
    serde_json::Deserializer::from_str(text).into_iter().next()?.ok()
}

/// Says whether a text begins with an event in EDN or JSON.
fn is_event(text: &str) -> bool {
    let mut fields = Fields::default();
    if text.starts_with('{') && is_json(text) {
        return first_object(text).is_some_and(json::has_event);
    }
    let mut pairs = Vec::new();
    let start = text.find('{').unwrap_or(text.len());
    if Reader::new(text, start).fields(&mut pairs).is_err() {
        return false;
    }
    pairs.into_iter().all(|(name, value)| fields.add(name, value).is_ok()) && fields.is_event()
}

/// Collects the events that `read` finds in a text, and puts them in order.
fn whole(
    text: &str,
    read: impl Fn(&str, u32, &mut dyn Sink) -> Result<Option<u32>, BadHistory>,
) -> Result<Recording, BadHistory> {
    let mut found = Unordered::default();
    let cut = read(text, 1, &mut found)?;
    let mut recording = found.ordered()?;
    recording.notes.extend(cut.map(cut_off));
    Ok(recording)
}
