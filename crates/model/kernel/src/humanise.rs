//! Converts `Debug` output to short human-readable text for traces and diagrams.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use crate::{Value, debug_with_markers, substitute_names};

/// Formats a message, record, timer or request as a phrase: `Accepted(1.0, 0)` becomes "accepted
/// 1.0: 0".
pub fn humanise(item: &dyn Debug, name: &dyn Fn(Value) -> String) -> String {
    substitute_names(&to_phrase(&simplify_debug(&debug_with_markers(item))), name)
}

/// Splits CamelCase names into lower-case words and removes the parentheses around a variant's
/// fields.
fn to_phrase(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    // For each open bracket, whether it follows a name and is therefore dropped.
    let mut open: Vec<bool> = Vec::new();
    let mut characters = text.chars().peekable();
    let (mut in_name, mut quoted) = (false, false);
    while let Some(character) = characters.next() {
        let after_name = in_name;
        quoted ^= character == '"' && !out.ends_with('\\');
        in_name =
            !quoted && (character.is_alphabetic() || after_name && character.is_alphanumeric());
        match character {
            _ if quoted => out.push(character),
            _ if character.is_uppercase() => {
                out.push_str(if after_name { " " } else { "" });
                out.extend(character.to_lowercase());
            }
            '(' | '[' | '{' => {
                let dropped = character == '(' && after_name;
                open.push(dropped);
                out.push(if dropped { ' ' } else { character });
            }
            ')' | ']' | '}' => {
                let dropped = open.pop().unwrap_or(false);
                out.extend((!dropped).then_some(character));
            }
            ',' if open.last() == Some(&true) && characters.peek() == Some(&' ') => out.push(':'),
            _ => out.push(character),
        }
    }
    out
}

/// Simplifies [`Debug`] output: `Some(x)` becomes `x`, `None` becomes `-`, and struct fields that
/// are zero, false, `None` or empty are omitted, as in `Vote(term 3, granted)`.
pub fn simplify_debug(text: &str) -> String {
    let mut reader = DebugOutputParser { rest: text };
    let mut out = String::with_capacity(text.len());
    while !reader.rest.is_empty() {
        reader.part(&mut out);
    }
    out
}

/// A cursor over `Debug` output, which may be truncated at any point.
struct DebugOutputParser<'t> {
    rest: &'t str,
}

impl DebugOutputParser<'_> {
    /// Consumes `next` if the text starts with it, and returns whether it did.
    fn skip(&mut self, next: &str) -> bool {
        let after = self.rest.strip_prefix(next);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    /// Copies the next item of `Debug` text to `out` in simplified form: one character, or a whole
    /// bracketed group or struct.
    fn part(&mut self, out: &mut String) {
        if !out.ends_with(|c: char| c.is_alphanumeric()) {
            if self.skip("Some(") {
                return self.until(')', out);
            }
            if self.skip("None") {
                return out.push('-');
            }
            if let Some(name) = struct_name(self.rest) {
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
        let ends = |character: char| {
            let ends = character == '"' && !escaped;
            escaped = character == '\\' && !escaped;
            ends
        };
        let end = self.rest.find(ends).map_or(self.rest.len(), |end| end + 1);
        out.push_str(&self.rest[..end]);
        self.rest = &self.rest[end..];
    }

    /// Copies the `Debug` text up to the bracket `close` to `out` in simplified form, and skips
    /// that bracket.
    fn until(&mut self, close: char, out: &mut String) {
        while !self.rest.is_empty() && !self.skip(close.encode_utf8(&mut [0; 4])) {
            self.part(out);
        }
    }

    /// Copies the fields of a structure that are not zero, false, `None` or empty.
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
            while !self.rest.is_empty()
                && !self.rest.starts_with(" }")
                && !starts_next_field(self.rest)
            {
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

/// Returns the struct name that `text` starts with, if any.
fn struct_name(text: &str) -> Option<&str> {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_')?;
    let named = text.starts_with(|c: char| c.is_uppercase());
    (named && text[end..].starts_with(" { ")).then(|| &text[..end])
}

/// Returns true if `text` starts with the next field of a struct, as in `, name: `.
fn starts_next_field(text: &str) -> bool {
    let Some(text) = text.strip_prefix(", ") else { return false };
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_');
    end.is_some_and(|end| end > 0 && text[end..].starts_with(": "))
}

/// Returns the closing bracket that matches `open`.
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
    fn options_are_unwrapped() {
        assert_eq!(simplify_debug("[Some(3), None]"), "[3, -]");
        assert_eq!(simplify_debug("Some(Then(None))"), "Then(-)");
        assert_eq!(simplify_debug("Some((1, Some(2)))"), "(1, 2)");
    }

    #[test]
    fn empty_struct_fields_are_omitted() {
        let vote = "Vote { term: 3, pre: false, granted: true, missing: None }";
        assert_eq!(simplify_debug(vote), "Vote(term 3, granted)");
        assert_eq!(
            simplify_debug("[Mark { term: 0, index: 0 }, Mark { term: 0, index: 2 }]"),
            "[Mark, Mark(index 2)]"
        );
        assert_eq!(
            simplify_debug("Lead(State { seen: {p0, p1}, own_log: [1: x, y] })"),
            "Lead(State(seen {p0, p1}, own log [1: x, y]))"
        );
        assert_eq!(
            simplify_debug("Vote { term: 3, pre: fa\u{2026}"),
            "Vote(term 3, pre fa\u{2026})"
        );
    }

    #[test]
    fn variants_become_lower_case_phrases() {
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
        for (text, expected) in cases {
            assert_eq!(to_phrase(text), expected);
        }
    }
}
