//! Formatting of numbers, times and paragraphs for terminal output.

use textwrap::{Options, WordSplitter};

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

const WIDTH: usize = 96;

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

/// The number of ticks per millisecond. A tick is one microsecond of virtual time.
pub const TICKS_PER_MS: u64 = 1_000;

/// Formats a virtual time in milliseconds, or in seconds from ten seconds on.
pub fn ms_text(ticks: u64) -> String {
    let ms = ticks as f64 / TICKS_PER_MS as f64;
    if ms >= 10_000.0 { format!("{:.3} s", ms / 1000.0) } else { format!("{ms} ms") }
}

#[cfg(test)]
mod tests {
    use super::*;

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
