//! Numbers, times and paragraphs for people.

use textwrap::{Options, WordSplitter};

/// A number with its thousands apart; its first digits and its size if it is huge.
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

/// A count with its noun, which gets an `s` unless the count is 1.
pub fn plural(count: u128, noun: &str) -> String {
    format!("{} {noun}{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// Text as one word of a shell.
pub fn quoted(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "@:=,.-_/".contains(c);
    if text.chars().all(plain) { text.into() } else { format!("'{}'", text.replace('\'', "'\\''")) }
}

const WIDTH: usize = 96;

/// A paragraph in lines of at most 96 columns, each after `indent`.
pub fn wrapped(text: &str, indent: &str) -> String {
    hanging_with(indent, indent, text)
}

/// A paragraph after the label `first`, with the other lines indented as far.
pub fn hanging(first: &str, text: &str) -> String {
    hanging_with(first, &" ".repeat(first.chars().count()), text)
}

fn hanging_with(first: &str, rest: &str, text: &str) -> String {
    let options = Options::new(WIDTH).initial_indent(first).subsequent_indent(rest);
    let options = options.break_words(false).word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(&text.split_whitespace().collect::<Vec<_>>().join(" "), options)
}

/// The number of ticks that a millisecond has: a tick is a microsecond.
pub const TICKS_PER_MS: u64 = 1_000;

/// A time of a run, in milliseconds or, from ten seconds on, in seconds.
pub fn ms_text(ticks: u64) -> String {
    let ms = ticks as f64 / TICKS_PER_MS as f64;
    if ms >= 10_000.0 { format!("{:.3} s", ms / 1000.0) } else { format!("{ms} ms") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_times_are_in_seconds() {
        assert_eq!([ms_text(1_500), ms_text(12_000_000)], ["1.5 ms", "12.000 s"]);
    }

    #[test]
    fn lines_break_only_between_words() {
        let name = "phase-king-3f".repeat(8);
        let text = hanging("  rule: ", &format!("see\n  {name} ⊥"));
        assert_eq!(text, format!("  rule: see\n        {name}\n        ⊥"));
    }
}
