//! Reads Jepsen's lines `process :type :f value error`, alone or after a logger's prefix.

use std::borrow::Cow;

use super::Fields;
use super::edn::EdnReader;
use super::fields::Interpreter;
use super::input::locate;
use super::syntax_error::SyntaxError;
use crate::event::{EventType, HistoryError, ReadError};
use crate::limits::Limits;
use crate::value::Value;

const NO_EVENT: &str = "this is no event: write process :type :f value, or ; before a comment";

pub(super) fn read(text: &str, interpreter: &mut Interpreter<'_>) -> Result<(), ReadError> {
    let limits = interpreter.limits();
    let (plain, mut fields) = (without_colours(text), Vec::new());
    // The end of the first event's prefix, such as `jepsen.util -`. It is empty without a logger.
    let is_comment = |text: &str| text.trim_start().starts_with([';', '#']);
    let mut lines = (1..).zip(plain.lines()).filter(|(_, text)| !is_comment(text));
    let Some((first, logger)) =
        lines.find_map(|(line, text)| Some((line, name_of_logger(&text[..start_of_event(text)?]))))
    else {
        return Ok(());
    };
    let jepsen = logger.starts_with("jepsen.").then_some(logger);
    // No event may follow the line `last`.
    let (mut has_others, mut last) = (false, None);
    // Jepsen prints an error as it is, so the error of the latest event may have more lines.
    let mut has_error = false;
    for (line, whole) in (1..).zip(plain.split_inclusive('\n')) {
        if let Some(why) = limits.reached_at(line as usize) {
            return Err(why.into());
        }
        let text = whole.trim_end();
        if text.is_empty() || is_comment(text) {
            continue;
        }

        let is_own = |at: &usize| {
            jepsen.is_none()
                || text[..*at].contains("jepsen.")
                || name_of_logger(&text[..*at]).is_empty()
        };
        let parsed = match start_of_event(text).filter(is_own) {
            Some(at)
                if jepsen.is_some_and(|name| {
                    text[at..].split_once(name).is_some_and(|it| start_of_event(it.1).is_some())
                }) =>
            {
                Err(SyntaxError::new(at, "two events are in one line: split it"))
            }
            Some(at) => parse(text, at, &mut fields, limits),
            None if is_for_events(text, logger)
                && (!has_error || resembles_event(text, logger)) =>
            {
                Err(SyntaxError::new(0, NO_EVENT))
            }
            None => {
                let ends = text.contains("Running test")
                    || text.trim_matches([' ', '.', '…', '[', ']']).is_empty()
                        && text.contains(['.', '…']);
                (has_others, last) = (true, last.or((ends && line > first).then_some(line)));
                continue;
            }
        };
        match (parsed, last) {
            (Err(error), _) if error.is_stopped => return Err(ReadError::TooLarge),
            (Err(_), _) if !whole.ends_with('\n') && interpreter.leave_out_last(line) => {}
            (Err(error), _) => return Err(locate(text, line, error).into()),
            (_, Some(last)) => {
                let message =
                    "lines are left out here, or another test begins: judge one whole test";
                return Err(HistoryError::new(last, message).into());
            }
            (Ok(()), None) => {
                let may_be_cut = whole.ends_with(char::is_alphanumeric);
                interpreter.source.unread.extend(
                    may_be_cut.then(|| format!("the rest of line {line}, if it is cut off")),
                );
                has_error = fields.len() == 1 || fields.iter().any(|(name, _)| name == "error");
                interpreter.add(&mut fields, line)?;
            }
        }
    }
    interpreter.source.unread.extend(has_others.then(|| "other lines of the log".into()));
    Ok(())
}

fn without_colours(text: &str) -> Cow<'_, str> {
    if memchr::memchr(0x1b, text.as_bytes()).is_none() {
        return text.into();
    }
    let (start, rest) = text.split_once("\u{1b}[").unwrap_or((text, ""));
    let parts = rest.split("\u{1b}[").map(|part| {
        let after = part.trim_start_matches(|it: char| it.is_ascii_digit() || it == ';');
        after.strip_prefix('m').unwrap_or(part)
    });
    std::iter::once(start).chain(parts).collect()
}

/// Returns the offset of a process that is followed by a type and an operation.
fn start_of_event(line: &str) -> Option<usize> {
    let begins_word =
        |at: &usize| line.as_bytes()[..*at].last().is_none_or(u8::is_ascii_whitespace);
    let keyword = memchr::memchr_iter(b':', line.as_bytes()).find(begins_word)?;
    let (before, mut words) =
        (line[..keyword].trim_ascii_end(), line[keyword..].split_ascii_whitespace());
    let prefix = match words.next()? {
        ":nemesis" => words.next().filter(|it| it.starts_with(':')).map(|_| &line[..keyword])?,
        _ => Some(before.trim_end_matches(|it: char| it.is_ascii_digit()))
            .filter(|it| *it != before)?,
    };
    // A line number may come directly before the process. Jepsen's report at the end has maps such
    // as `{:count 5 :valid? :unknown}`.
    let is_process =
        (prefix.is_empty() || prefix.ends_with([' ', '\t', ':', '|'])) && !prefix.contains("{:");
    (is_process && words.next().is_some_and(|it| it.starts_with(':') || it == "nil"))
        .then_some(prefix.len())
}

/// Returns a prefix from its last word with a letter on.
fn name_of_logger(prefix: &str) -> &str {
    let Some(letter) = prefix.rfind(char::is_alphabetic) else { return "" };
    prefix[prefix[..letter].rfind([' ', '\t']).map_or(0, |blank| blank + 1)..].trim_end()
}

/// Returns true if a line begins as the events of this logger do, or has the type of one.
fn is_for_events(line: &str, logger: &str) -> bool {
    let Some((_, rest)) = line.split_once(logger) else { return false };
    let mut words = rest.split_whitespace().take(2);
    logger.is_empty()
        || words.any(|word| word.starts_with(':'))
        || rest.trim_start().trim_start_matches('-').starts_with(|it: char| it.is_ascii_digit())
}

/// Returns true if a line that could go on with an error may be a damaged event instead.
fn resembles_event(line: &str, logger: &str) -> bool {
    let words = Vec::from_iter(line.split_whitespace().take(2));
    let is_type =
        |word: &&str| matches!(word.trim_start_matches(':'), "invoke" | "ok" | "fail" | "info");
    !logger.is_empty()
        || words.iter().any(is_type)
        || words.first().is_some_and(|process| process.parse::<u64>().is_ok())
            && words.get(1).is_none_or(|word| word.starts_with(':'))
}

fn parse(
    line: &str,
    at: usize,
    fields: &mut Fields<'_>,
    limits: Limits,
) -> Result<(), SyntaxError> {
    let mut reader = EdnReader::new(line, at, limits);
    // What the nemesis logs need not be EDN.
    let count = if line[at..].starts_with(':') { 1 } else { 4 };
    for name in &["process", "type", "f", "value"][..count] {
        fields.extend(reader.next_value()?.map(|value| (Cow::Borrowed(*name), value)));
    }
    let (at, rest) = (reader.offset(), line[reader.offset()..].trim_start());
    if count == 1 || rest.is_empty() || rest.starts_with(';') && !line[at..].starts_with(';') {
        return Ok(());
    }
    let is_number = rest.starts_with(|it: char| it.is_ascii_digit() || it == '-');
    let kind = EventType::named(&fields[1].1);
    if kind == Some(EventType::Invoke) || kind == Some(EventType::Ok) && is_number {
        return Err(SyntaxError::new(at, "several values go in brackets, as [1 2]"));
    }
    fields.push(("error".into(), Value::Text(rest.into())));
    Ok(())
}
