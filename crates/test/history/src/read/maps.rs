//! Histories in EDN: a map for each event, one after the other or in one list.

use crate::event::BadHistory;
use crate::read::edn::{Mistake, Reader};
use crate::read::fields::Fields;
use crate::read::order::Sink;
use crate::read::places::Places;
use crate::value::Value;

/// Reads the events of a text that begins in a line. Returns the line of one that the text ends in.
pub(super) fn read_into(
    text: &str,
    line: u32,
    found: &mut dyn Sink,
) -> Result<Option<u32>, BadHistory> {
    let mut places = Places::new(text, line);
    let cut = match events(text, &mut places, found) {
        Ok(()) => None,
        // What a tester wrote when it ended says nothing of what was there before.
        Err(Stop::Unclosed(mistake)) if found.len() > 0 => Some(places.of(mistake.at).0),
        Err(Stop::Unclosed(mistake) | Stop::Wrong(mistake)) => return Err(places.bad(mistake)),
        Err(Stop::Bad(bad)) => return Err(bad),
    };
    Ok(cut)
}

/// The remark that the last event was not read.
pub(super) fn cut_off(line: u32) -> String {
    format!("the text ends within the event that begins in line {line}, and it was left out")
}

/// The reason why no more events are read.
enum Stop {
    Wrong(Mistake),
    /// The text ends within an event.
    Unclosed(Mistake),
    Bad(BadHistory),
}

fn events(text: &str, places: &mut Places<'_>, found: &mut dyn Sink) -> Result<(), Stop> {
    let mut reader = Reader::new(text, 0);
    let open = reader.skip().map_err(Stop::Wrong)?;
    let close = match reader.peek() {
        Some(b'[') => Some(b']'),
        Some(b'(') => Some(b')'),
        _ => None,
    };
    if close.is_some() {
        reader.take(text.as_bytes()[open]);
    }
    let mut fields = Fields::default();
    let mut pairs = Vec::new();
    loop {
        let at = reader.skip().map_err(Stop::Wrong)?;
        if close.is_some_and(|close| reader.take(close)) {
            let at = reader.skip().map_err(Stop::Wrong)?;
            return match reader.peek() {
                None => Ok(()),
                Some(_) => Err(Stop::Wrong(Mistake::new(at, "the history has ended before this"))),
            };
        }
        match reader.peek() {
            None if close.is_some() => {
                let what = "the history that begins here is never closed";
                return Err(Stop::Unclosed(Mistake::new(open, what)));
            }
            None => return Ok(()),
            Some(b'#') => tag(text, &mut reader),
            Some(_) => {}
        }
        if reader.peek() != Some(b'{') {
            return Err(stopped(text, reader.next_value().map(|form| no_map(at, form)), at));
        }
        pairs.clear();
        reader.fields(&mut pairs).map_err(|mistake| stopped(text, Err(mistake), at))?;
        fields.clear();
        let line = places.of(at).0;
        let wrong = |what| Stop::Wrong(Mistake::new(at, what));
        for (name, value) in pairs.drain(..) {
            fields.add(name, value).map_err(wrong)?;
        }
        found.add(fields.said(line).map_err(wrong)?).map_err(Stop::Bad)?;
    }
}

/// Passes the tag of a record, as `#jepsen.history.Op`.
fn tag<'t>(text: &'t str, reader: &mut Reader<'t>) {
    let Ok(at) = reader.skip() else { return };
    let rest = &text[at + 1..];
    let length = rest.find(|c: char| !c.is_alphanumeric() && !"._-/".contains(c));
    let length = length.unwrap_or(rest.len());
    if length > 0 {
        *reader = Reader::new(text, at + 1 + length);
        // What follows is looked at by the caller, which finds any mistake again.
        let _ = reader.skip();
    }
}

fn no_map(at: usize, form: Option<Value>) -> Mistake {
    let form = form.map_or("nothing".into(), |form| shortened(&form.to_string()));
    Mistake::new(at, format!("an event is a map, and this is {form}"))
}

/// The beginning of a text that may be long.
pub(super) fn shortened(text: &str) -> String {
    let longest = 40;
    let line = text.lines().next().unwrap_or_default();
    match line.char_indices().nth(longest) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.into(),
    }
}

/// Tells an event that the end of the text cuts off from one that is wrong.
fn stopped(text: &str, read: Result<Mistake, Mistake>, at: usize) -> Stop {
    match read {
        Ok(mistake) => Stop::Wrong(mistake),
        Err(mistake) => {
            let open =
                mistake.what.ends_with("never closed") || mistake.at >= text.trim_end().len();
            let others = text[at..].match_indices(":process").nth(1);
            match (open, others) {
                (false, _) => Stop::Wrong(mistake),
                (true, None) => Stop::Unclosed(mistake),
                (true, Some(_)) => {
                    let what = "the event that begins here is never closed";
                    Stop::Wrong(Mistake::new(at, what))
                }
            }
        }
    }
}
