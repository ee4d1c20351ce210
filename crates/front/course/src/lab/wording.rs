//! The library's texts, as the lab shows them.
//!
//! A verdict or an error often ends with advice for the command line. The page has no use for it.

use quorate::question::Key;

/// Returns the position of the first word that is an option, such as `-f` or `--budget`.
fn first_option(text: &str) -> Option<usize> {
    let is_option = |at: &usize| {
        let word = text[*at..].split([' ', '`', ')', ',', '.']).next().unwrap_or_default();
        let name = word.trim_start_matches('-');
        (*at == 0 || text[..*at].ends_with([' ', '`', '(', '\'']))
            && name.starts_with(|letter: char| letter.is_ascii_lowercase())
            && (word.starts_with("--") || name.len() == 1)
    };
    text.match_indices('-').map(|(at, _)| at).find(is_option)
}

/// Returns a sentence without the parentheses and the last clauses that name options. It is empty
/// if its first clause names one, or only introduces the advice.
fn cut(sentence: &str) -> String {
    let Some(at) = first_option(sentence) else { return sentence.into() };
    let (before, rest) = sentence.split_at(at);
    if let Some((start, _)) = before.rsplit_once(" (").filter(|(_, inside)| !inside.contains(')'))
        && let Some((_, end)) = rest.split_once(')')
    {
        return cut(&format!("{start}{end}"));
    }
    let start = [": ", "; "].iter().filter_map(|mark| before.rfind(mark)).max().unwrap_or(0);
    match &before[..start] {
        kept if kept.is_empty() || kept.starts_with("To ") => String::new(),
        kept => format!("{kept}{}", if sentence.ends_with('.') { "." } else { "" }),
    }
}

/// Returns a text without the advice that names a key of a question or an option.
pub(super) fn without_advice(text: &str) -> String {
    without_options(&Key::as_options(text))
}

/// Returns a text without the advice that names an option. It keeps the keys in backquotes, which
/// the form of an experiment has.
pub(super) fn without_options(text: &str) -> String {
    let line = |line: &str| {
        let sentences = line.split_inclusive(". ").map(|sentence| cut(sentence.trim_end()));
        Vec::from_iter(sentences.filter(|kept| !kept.is_empty())).join(" ")
    };
    Vec::from_iter(text.lines().map(line).filter(|kept| !kept.is_empty())).join("\n")
}

#[test]
fn advice_for_the_command_line_is_left_out() {
    for (text, shown) in [
        ("2 fail permanently, but f is 1: take `f = 2`", "2 fail permanently, but f is 1"),
        ("at most 1 may (raise -f), and 2 do", "at most 1 may, and 2 do"),
        ("It holds if none fails. To let one crash, add -f 1.", "It holds if none fails."),
        ("Not judged: a, b. To judge: --require a,b.", "Not judged: a, b."),
        ("n-f reports of 0,-,- are too few: -1", "n-f reports of 0,-,- are too few: -1"),
    ] {
        assert_eq!(without_advice(text), shown);
    }
}
