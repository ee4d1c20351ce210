//! Numbers, times and names as people write them, in questions and in the descriptions of runs.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use textwrap::{Options, WordSplitter};

/// The columns of a paragraph.
const WIDTH: usize = 96;

/// Formats a number with thousands separators, or in scientific notation from 10^15 on. `u128::MAX`
/// stands for a saturated count and gives "more than 3.4e38".
pub fn grouped(number: u128) -> String {
    if number == u128::MAX {
        return "more than 3.4e38".into();
    }
    if number >= 1_000_000_000_000_000 {
        return format!("{:.2e}", number as f64);
    }
    let digits = number.to_string();
    let mut out = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// Formats a count and its noun, adding `s` unless the count is 1.
pub fn plural(count: u128, noun: &str) -> String {
    format!("{} {noun}{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// Quotes text, if necessary, so that a shell reads it as one argument.
pub fn quoted(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "@:=,.-_/".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        text.into()
    } else {
        format!("'{}'", text.replace('\'', "'\\''"))
    }
}

/// Returns true for a character that would steer a terminal or reorder the text around it, or that
/// XML forbids. Line feeds and tabs do none of that.
fn is_unprintable(mark: char) -> bool {
    match mark {
        '\n' | '\t' => false,
        '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => true,
        '\u{fffe}' | '\u{ffff}' => true,
        mark => mark.is_control(),
    }
}

/// Returns text that a terminal only shows. Each control character is written as in JSON, such as
/// `\u001b`, so a JSON text keeps its meaning. The ends of lines and tabs stay.
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(is_unprintable) {
        return Cow::Borrowed(text);
    }

    let mut shown = String::new();
    for (at, mark) in text.char_indices() {
        if is_unprintable(mark) && !text[at..].starts_with("\r\n") {
            shown += &format!("\\u{:04x}", u32::from(mark));
        } else {
            shown.push(mark);
        }
    }
    Cow::Owned(shown)
}

/// Returns U+FFFD in place of a control character, for a picture whose text must keep its width.
pub fn printable_mark(mark: char) -> char {
    if is_unprintable(mark) { char::REPLACEMENT_CHARACTER } else { mark }
}

/// The number of ticks per millisecond. A tick is one microsecond of virtual time.
pub const TICKS_PER_MS: u64 = 1_000;

/// Formats a virtual time in milliseconds, or in seconds from ten seconds on.
pub fn ms_text(ticks: u64) -> String {
    let ms = ticks as f64 / TICKS_PER_MS as f64;
    if ms >= 10_000.0 { format!("{:.3} s", ms / 1000.0) } else { format!("{ms} ms") }
}

/// Returns the known name closest to `input` by Damerau-Levenshtein similarity, if any is close
/// enough. Prefix matches count as close.
pub fn closest_match<'w>(input: &str, known: impl IntoIterator<Item = &'w str>) -> Option<&'w str> {
    let closeness = |candidate: &str| {
        let plain = strsim::normalized_damerau_levenshtein(input, candidate);
        if !input.is_empty() && candidate.starts_with(input) { plain.max(0.8) } else { plain }
    };
    let scored = known.into_iter().map(|candidate| (closeness(candidate), candidate));
    // On a tie, prefer the shorter name.
    let order =
        |a: &(f64, &str), b: &(f64, &str)| a.0.total_cmp(&b.0).then(b.1.len().cmp(&a.1.len()));
    let best = scored.max_by(order);
    best.filter(|(score, _)| *score >= 0.5).map(|(_, candidate)| candidate)
}

/// Returns `; did you mean NAME?` for the closest known name, or an empty string.
pub fn hint<'w>(input: &str, known: impl IntoIterator<Item = &'w str>) -> String {
    closest_match(input, known).map(|near| format!("; did you mean {near}?")).unwrap_or_default()
}

/// Splits a text at each `separator` that is outside of quotes and brackets.
pub fn split_outside<'t>(text: &'t str, separator: &str) -> Vec<&'t str> {
    let (mut parts, mut start, mut depth) = (Vec::new(), 0, 0);
    let (mut quote, mut previous, mut is_escaped) = (None, ' ', false);
    for (at, letter) in text.char_indices() {
        match (quote, letter) {
            (Some(open), _) if letter == open && !is_escaped => quote = None,
            (Some(_), _) => is_escaped = letter == '\\' && !is_escaped,
            // An apostrophe within a word, as in the rule 2', opens nothing.
            (None, '"' | '\'') if !previous.is_alphanumeric() => quote = Some(letter),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth -= 1,
            _ if depth <= 0 && at >= start && text[at..].starts_with(separator) => {
                parts.push(&text[start..at]);
                start = at + separator.len();
            }
            _ => {}
        }
        previous = letter;
    }
    parts.push(&text[start..]);
    parts
}

/// The longest duration accepted. Adding an arbitrary duration to an `Instant` could overflow.
const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// Parses a duration with a unit, such as `200us`, `1.5s` or `1h 30m`.
pub fn duration(text: &str) -> Option<Duration> {
    humantime::parse_duration(text).ok()
}

/// Parses a duration. A bare number means seconds. A duration of more than a year is clamped to one
/// year.
///
/// # Errors
/// If the text is not a duration.
pub fn read_time(text: &str) -> Result<Duration, String> {
    let time = duration(text).or_else(|| Duration::try_from_secs_f64(text.parse().ok()?).ok());
    let bad = || format!("{text:?} is not a time; write it as 500ms, 60s or 5m");
    time.map(|time| time.min(YEAR)).ok_or_else(bad)
}

/// Parses a size in bytes, such as `500M` or `1.5GiB`. Every unit is a power of 1,024.
///
/// # Errors
/// If the text is not a size, or the size does not fit into 64 bits.
pub fn read_bytes(text: &str) -> Result<u64, String> {
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let unit = unit.trim_end_matches("iB").trim_end_matches('B').to_ascii_uppercase();
    let power = ["", "K", "M", "G", "T"].iter().position(|known| *known == unit);
    let bytes = number.parse::<f64>().ok().zip(power);
    let bytes = bytes.map(|(number, power)| number * (1_u64 << (10 * power)) as f64);
    let bad = || format!("{text:?} is not a size; write it as 500M or 4G");
    bytes.filter(|bytes| *bytes < u64::MAX as f64).map(|bytes| bytes as u64).ok_or_else(bad)
}

/// Wraps a paragraph to 96 columns, starting each line with `indent`.
pub fn wrapped(text: &str, indent: &str) -> String {
    hanging_with(indent, indent, text)
}

/// Wraps a paragraph after the label `first`, with a hanging indent of the label's width.
pub fn hanging(first: &str, text: &str) -> String {
    hanging_with(first, &" ".repeat(first.chars().count()), text)
}

fn hanging_with(first: &str, rest: &str, text: &str) -> String {
    let options = Options::new(WIDTH).initial_indent(first).subsequent_indent(rest);
    let options = options.break_words(false).word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(&text.split_whitespace().collect::<Vec<_>>().join(" "), options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations_with_common_units() {
        let micros = |text| read_time(text).ok().map(|time| time.as_micros());
        for (text, expected) in [
            ("500us", 500),
            ("1.5s", 1_500_000),
            ("0.25ms", 250),
            ("2", 2_000_000),
            ("0s", 0),
            ("1m", 60_000_000),
            ("1h 30min", 5_400_000_000),
            ("9999999999h", YEAR.as_micros()),
        ] {
            assert_eq!(micros(text), Some(expected), "{text}");
        }
        for text in ["", "s", "-1s", "-1", "NaN", "inf", "1.2.3s", "soon", "5 parsecs"] {
            assert_eq!(micros(text), None, "{text}");
        }
    }

    #[test]
    fn parses_fractional_sizes() {
        for (text, bytes) in [("7", 7), ("2k", 2048), ("1.5G", 3 << 29), ("500MiB", 500 << 20)] {
            assert_eq!(read_bytes(text), Ok(bytes), "{text}");
        }
        for text in ["", "G", "-1G", "1X", "1.2.3M", "99999999999T"] {
            assert!(read_bytes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn long_times_are_formatted_in_seconds() {
        assert_eq!([ms_text(1_500), ms_text(12_000_000)], ["1.5 ms", "12.000 s"]);
    }

    #[test]
    fn lines_break_only_between_words() {
        let name = "phase-king-3f".repeat(8);
        let text = hanging("  rule: ", &format!("see\n  {name} ⊥"));
        assert_eq!(text, format!("  rule: see\n        {name}\n        ⊥"));
    }
}
