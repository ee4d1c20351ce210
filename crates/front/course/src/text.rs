//! Wraps paragraphs.

use textwrap::{Options, WordSplitter};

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_only_between_words() {
        let name = "phase-king-3f".repeat(8);
        let text = hanging("  rule: ", &format!("see\n  {name} ⊥"));
        assert_eq!(text, format!("  rule: see\n        {name}\n        ⊥"));
    }
}
