//! Text for people from what a structure prints for programmers.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use crate::{Value, marked, named};

/// A message, a record, a timer or a request for people: `Accepted(1.0, 0)` is "accepted 1.0: 0".
pub fn worded(thing: &dyn Debug, name: &dyn Fn(Value) -> String) -> String {
    named(&in_words(&plain(&marked(thing))), name)
}

/// The text with the names of variants and structures as plain words, and what a variant holds
/// behind it without brackets.
fn in_words(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    // For each open bracket, whether it belongs to a name and goes.
    let mut open: Vec<bool> = Vec::new();
    let mut letters = text.chars().peekable();
    let (mut in_name, mut quoted) = (false, false);
    while let Some(letter) = letters.next() {
        let after_name = in_name;
        quoted ^= letter == '"' && !out.ends_with('\\');
        in_name = !quoted && (letter.is_alphabetic() || after_name && letter.is_alphanumeric());
        match letter {
            _ if quoted => out.push(letter),
            _ if letter.is_uppercase() => {
                out.push_str(if after_name { " " } else { "" });
                out.extend(letter.to_lowercase());
            }
            '(' | '[' | '{' => {
                let goes = letter == '(' && after_name;
                open.push(goes);
                out.push(if goes { ' ' } else { letter });
            }
            ')' | ']' | '}' => {
                let goes = open.pop().unwrap_or(false);
                out.extend((!goes).then_some(letter));
            }
            ',' if open.last() == Some(&true) && letters.peek() == Some(&' ') => out.push(':'),
            _ => out.push(letter),
        }
    }
    out
}

/// The text of a field for people, from that of [`Debug`]: what is there as it is, what is not
/// there as a dash, and of a structure only what is not zero or empty: `Vote(term 3, granted)`.
pub fn plain(text: &str) -> String {
    let mut reader = Reader { rest: text };
    let mut out = String::with_capacity(text.len());
    while !reader.rest.is_empty() {
        reader.part(&mut out);
    }
    out
}

/// The rest of a text that is read. The text may have been cut off anywhere.
struct Reader<'t> {
    rest: &'t str,
}

impl Reader<'_> {
    /// Skips a text that may come next.
    fn skip(&mut self, next: &str) -> bool {
        let after = self.rest.strip_prefix(next);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    /// Copies what comes next: a character, or a bracket or a structure with all that it holds.
    fn part(&mut self, out: &mut String) {
        if !out.ends_with(|c: char| c.is_alphanumeric()) {
            if self.skip("Some(") {
                return self.until(')', out);
            }
            if self.skip("None") {
                return out.push('-');
            }
            if let Some(name) = structure(self.rest) {
                self.rest = &self.rest[name.len() + " { ".len()..];
                out.push_str(name);
                return self.fields(out);
            }
        }
        let Some(next) = self.rest.chars().next() else { return };
        self.rest = &self.rest[next.len_utf8()..];
        out.push(next);
        if next == '"' {
            return self.quoted(out);
        }
        if let Some(close) = closing(next) {
            self.until(close, out);
            out.push(close);
        }
    }

    /// Copies the rest of a quoted text as it is.
    fn quoted(&mut self, out: &mut String) {
        let mut escaped = false;
        let ends = |letter: char| {
            let ends = letter == '"' && !escaped;
            escaped = letter == '\\' && !escaped;
            ends
        };
        let end = self.rest.find(ends).map_or(self.rest.len(), |end| end + 1);
        out.push_str(&self.rest[..end]);
        self.rest = &self.rest[end..];
    }

    /// Copies everything up to a closing bracket, and skips that.
    fn until(&mut self, close: char, out: &mut String) {
        while !self.rest.is_empty() && !self.skip(close.encode_utf8(&mut [0; 4])) {
            self.part(out);
        }
    }

    /// Copies the fields of a structure that are not zero or empty.
    fn fields(&mut self, out: &mut String) {
        let mut shown = Vec::new();
        while !self.rest.is_empty() && !self.skip(" }") && !self.skip("}") {
            self.skip(", ");
            let Some((name, after)) = self.rest.split_once(": ") else {
                self.rest = "";
                break;
            };
            self.rest = after;
            let mut value = String::new();
            while !self.rest.is_empty() && !self.rest.starts_with(" }") && !is_next(self.rest) {
                self.part(&mut value);
            }
            let name = name.replace('_', " ");
            match value.as_str() {
                "" | "0" | "-" | "[]" | "{}" | "false" => {}
                "true" => shown.push(name),
                _ => shown.push(format!("{name} {value}")),
            }
        }
        if !shown.is_empty() {
            out.push('(');
            out.push_str(&shown.join(", "));
            out.push(')');
        }
    }
}

/// The name of the structure that a text begins with, if it does.
fn structure(text: &str) -> Option<&str> {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_')?;
    let named = text.starts_with(|c: char| c.is_uppercase());
    (named && text[end..].starts_with(" { ")).then(|| &text[..end])
}

/// True if the next field of a structure begins here.
fn is_next(text: &str) -> bool {
    let Some(text) = text.strip_prefix(", ") else { return false };
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_');
    end.is_some_and(|end| end > 0 && text[end..].starts_with(": "))
}

/// The bracket that closes another.
fn closing(open: char) -> Option<char> {
    match open {
        '(' => Some(')'),
        '[' => Some(']'),
        '{' => Some('}'),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_there_is_shown_as_it_is() {
        assert_eq!(plain("[Some(3), None]"), "[3, -]");
        assert_eq!(plain("Some(Then(None))"), "Then(-)");
        assert_eq!(plain("Some((1, Some(2)))"), "(1, 2)");
    }

    #[test]
    fn of_a_structure_only_what_is_not_empty_is_shown() {
        let vote = "Vote { term: 3, pre: false, granted: true, missing: None }";
        assert_eq!(plain(vote), "Vote(term 3, granted)");
        assert_eq!(
            plain("[Mark { term: 0, index: 0 }, Mark { term: 0, index: 2 }]"),
            "[Mark, Mark(index 2)]"
        );
        assert_eq!(
            plain("Lead(State { seen: {p0, p1}, own_log: [1: x, y] })"),
            "Lead(State(seen {p0, p1}, own log [1: x, y]))"
        );
        assert_eq!(plain("Vote { term: 3, pre: fa\u{2026}"), "Vote(term 3, pre fa\u{2026})");
    }

    #[test]
    fn records_are_told_in_words() {
        let cases = [
            ("Own(0)", "own 0"),
            ("Accepted(1.0, 0)", "accepted 1.0: 0"),
            ("Inner(0, Promised(1.0))", "inner 0: promised 1.0"),
            ("Learned(1.0, 3, [(0, 1), (2, 3)])", "learned 1.0: 3: [(0, 1), (2, 3)]"),
            (
                "Snapshot(Snapshot { slot: 3, own: 9 }, 2)",
                "snapshot snapshot { slot: 3, own: 9 }: 2",
            ),
            ("LookAgain", "look again"),
            ("{p0, p1}", "{p0, p1}"),
            ("Own(\"Said (B, C)\")", "own \"Said (B, C)\""),
        ];
        for (text, words) in cases {
            assert_eq!(in_words(text), words);
        }
    }
}
