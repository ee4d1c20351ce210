//! The part of EDN (Extensible Data Notation, edn-format.org) that histories are written in: nil,
//! booleans, numbers, strings, characters, keywords, symbols, lists, vectors, sets, maps, tagged
//! elements, comments and `#_`.

use std::str::FromStr;

use crate::event::{BadHistory, named};
use crate::value::Value;

/// How deep collections may stand in each other.
pub(super) const DEPTH_MAX: usize = 64;
/// White space that [`u8::is_ascii_whitespace`] leaves out.
const VERTICAL_TAB: u8 = 0x0b;

/// What is wrong with a text, and where.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Mistake {
    /// The offset in bytes.
    pub(super) at: usize,
    /// A sentence without its full stop.
    pub(super) what: String,
}

impl Mistake {
    pub(crate) fn new(at: usize, what: impl Into<String>) -> Self {
        Self { at, what: what.into() }
    }
}

/// Reads one value after the other.
pub(super) struct Reader<'t> {
    text: &'t str,
    at: usize,
    /// The elements of the collections that are open, so that each is allocated once.
    open: Vec<Value>,
}

impl<'t> Reader<'t> {
    /// Reads `text` from an offset, which must be between two characters.
    #[must_use]
    pub(super) fn new(text: &'t str, at: usize) -> Self {
        Self { text, at, open: Vec::new() }
    }

    /// The offset of what comes next, after white space and comments.
    ///
    /// # Errors
    ///
    /// If what `#_` leaves out is not a value.
    pub(super) fn skip(&mut self) -> Result<usize, Mistake> {
        self.skip_at(0)
    }

    /// The offset of what comes next, white space included.
    pub(super) fn at(&self) -> usize {
        self.at
    }

    /// The next byte, not taken.
    #[must_use]
    pub(super) fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Takes the next byte, if it is this one.
    pub(super) fn take(&mut self, byte: u8) -> bool {
        let is = self.peek() == Some(byte);
        self.at += usize::from(is);
        is
    }

    /// The next value, or nothing at the end of the text.
    ///
    /// # Errors
    ///
    /// If what stands there is not a value of EDN.
    pub(super) fn next_value(&mut self) -> Result<Option<Value>, Mistake> {
        self.skip()?;
        if self.peek().is_none() { Ok(None) } else { self.form(0).map(Some) }
    }

    /// The fields of the map that comes next, put after what is in `fields`. Keywords are named
    /// without their colons and what stands before a slash in them.
    pub(super) fn fields(&mut self, fields: &mut Vec<(&'t str, Value)>) -> Result<(), Mistake> {
        let open = self.skip()?;
        self.take(b'{');
        loop {
            let at = self.skip()?;
            if self.take(b'}') {
                return Ok(());
            }
            let name = match self.peek() {
                None => return Err(Mistake::new(open, "{ is never closed")),
                Some(b':') => self.word().trim_start_matches(':'),
                Some(b'"') => {
                    self.string()?;
                    self.text[at..self.at].trim_matches('"')
                }
                Some(_) => {
                    self.form(1)?;
                    ""
                }
            };
            self.skip()?;
            if self.peek() == Some(b'}') {
                let what = format!("the map has no value for its key {}", &self.text[at..self.at]);
                return Err(Mistake::new(open, what.trim_end()));
            }
            let value = self.form(1)?;
            let slash = name.bytes().rposition(|byte| byte == b'/');
            fields.push((&name[slash.map_or(0, |slash| slash + 1)..], value));
        }
    }

    #[inline(always)]
    fn skip_at(&mut self, depth: usize) -> Result<usize, Mistake> {
        while let Some(byte) = self.peek() {
            match byte {
                b' ' | b',' | b'\n' => self.at += 1,
                b';' | b'#' | ..b'!' | b'\x7f'.. => return self.skip_any(depth),
                _ => break,
            }
        }
        Ok(self.at)
    }

    /// Passes white space of any kind, comments, and what `#_` leaves out.
    #[inline(never)]
    fn skip_any(&mut self, depth: usize) -> Result<usize, Mistake> {
        loop {
            self.skip_blank();
            let rest = &self.text.as_bytes()[self.at..];
            if rest.first() == Some(&b';') {
                self.at += rest.iter().position(|byte| *byte == b'\n').unwrap_or(rest.len());
            } else if rest.starts_with(b"#_") {
                self.at += 2;
                self.form(depth + 1)?;
            } else {
                return Ok(self.at);
            }
        }
    }

    /// Passes white space and commas.
    fn skip_blank(&mut self) {
        while let Some(byte) = self.peek() {
            if byte.is_ascii_whitespace() || matches!(byte, b',' | VERTICAL_TAB) {
                self.at += 1;
            } else if byte.is_ascii() {
                return;
            } else {
                match self.text[self.at..].chars().next() {
                    Some(letter) if letter.is_whitespace() => self.at += letter.len_utf8(),
                    _ => return,
                }
            }
        }
    }

    fn form(&mut self, depth: usize) -> Result<Value, Mistake> {
        if depth > DEPTH_MAX {
            let what = format!("values stand in each other over {DEPTH_MAX} deep");
            return Err(Mistake::new(self.at, what));
        }
        let at = self.skip_at(depth)?;
        match self.peek() {
            None => Err(Mistake::new(at, "a value is missing where the text ends")),
            Some(b'[') => self.many(b']', depth).map(Value::List),
            Some(b'(') => self.many(b')', depth).map(Value::List),
            Some(b'{') => self.map(depth),
            Some(b'"') => self.string(),
            Some(b'#') => self.dispatched(depth),
            Some(b']' | b')' | b'}') => {
                let what = format!("{} closes nothing", &self.text[at..=at]);
                Err(Mistake::new(at, what))
            }
            Some(b'\\') => {
                let first = self.text[at + 1..].chars().next();
                self.at += 1 + first.map_or(0, char::len_utf8);
                self.word();
                Ok(Value::Word(self.text[at..self.at].into()))
            }
            Some(_) => {
                self.digits().map_or_else(|| atom(self.word(), at), |number| Ok(Value::Int(number)))
            }
        }
    }

    /// What `#` begins.
    fn dispatched(&mut self, depth: usize) -> Result<Value, Mistake> {
        let at = self.at;
        self.at += 1;
        if self.peek() == Some(b'{') {
            let mut parts = self.many(b'}', depth)?;
            parts.sort_unstable();
            return Ok(Value::Set(parts));
        }
        if self.peek() == Some(b'"') {
            return self.pattern(at);
        }
        let tag = self.word();
        if tag.is_empty() {
            return Err(Mistake::new(at, "after # comes a tag or a set"));
        }
        if tag.starts_with('#') {
            // A number that is none, as ##NaN.
            return Ok(Value::Word(self.text[at..self.at].into()));
        }
        Ok(Value::Tagged(tag.into(), Box::new(self.form(depth + 1)?)))
    }

    /// A regular expression, as Clojure prints it: `#"a\d"`.
    fn pattern(&mut self, at: usize) -> Result<Value, Mistake> {
        let mut is_escaped = false;
        let closes = |byte: u8| {
            let closes = byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            closes
        };
        let length = self.text[self.at + 1..].bytes().position(closes);
        self.at += 2 + length.ok_or_else(|| Mistake::new(at, "the string is never closed"))?;
        Ok(Value::Word(self.text[at..self.at].into()))
    }

    fn many(&mut self, close: u8, depth: usize) -> Result<Vec<Value>, Mistake> {
        let open = self.at;
        self.at += 1;
        let first = self.open.len();
        loop {
            self.skip_at(depth)?;
            if self.take(close) {
                let mut parts = Vec::with_capacity(self.open.len() - first);
                parts.extend(self.open.drain(first..));
                return Ok(parts);
            }
            if self.peek().is_none() {
                let what = format!("{} is never closed", &self.text[open..=open]);
                return Err(Mistake::new(open, what));
            }
            match self.digits() {
                Some(number) => self.open.push(Value::Int(number)),
                None => {
                    let part = self.form(depth + 1)?;
                    self.open.push(part);
                }
            }
        }
    }

    /// Takes the next word if it is a number of at most 18 digits, as most elements are.
    #[inline]
    fn digits(&mut self) -> Option<i64> {
        let mut number = 0;
        for (length, byte) in self.text.as_bytes()[self.at..].iter().enumerate().take(19) {
            if !byte.is_ascii_digit() {
                let is_word = length > 0 && ends_word(*byte);
                self.at += if is_word { length } else { 0 };
                return is_word.then_some(number);
            }
            number = i64::wrapping_mul(number, 10).wrapping_add(i64::from(byte - b'0'));
        }
        None
    }

    fn map(&mut self, depth: usize) -> Result<Value, Mistake> {
        let at = self.at;
        let mut parts = self.many(b'}', depth)?.into_iter();
        let mut pairs = Vec::with_capacity(parts.len() / 2);
        while let Some(key) = parts.next() {
            let Some(value) = parts.next() else {
                return Err(Mistake::new(at, format!("the map has no value for its key {key}")));
            };
            pairs.push((key, value));
        }
        pairs.sort_unstable();
        match pairs.windows(2).find(|two| two[0].0 == two[1].0) {
            Some(two) => Err(Mistake::new(at, format!("the map has its key {} twice", two[0].0))),
            None => Ok(Value::Map(pairs)),
        }
    }

    fn string(&mut self) -> Result<Value, Mistake> {
        let open = self.at;
        let rest = &self.text[open + 1..];
        let plain = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\'));
        let plain = plain.unwrap_or(rest.len());
        if rest.as_bytes().get(plain) == Some(&b'"') {
            self.at = open + plain + 2;
            return Ok(Value::Text(rest[..plain].into()));
        }
        let mut text = String::new();
        let mut letters = rest.char_indices();
        while let Some((at, letter)) = letters.next() {
            let at = open + 1 + at;
            match letter {
                '"' => {
                    self.at = at + 1;
                    return Ok(Value::Text(text));
                }
                '\\' => match letters.next().map(|(_, letter)| letter) {
                    Some('n') => text.push('\n'),
                    Some('t') => text.push('\t'),
                    Some('r') => text.push('\r'),
                    Some('b') => text.push('\u{8}'),
                    Some('f') => text.push('\u{c}'),
                    Some(same @ ('"' | '\\')) => text.push(same),
                    Some('u') => {
                        let digits: String = letters.by_ref().take(4).map(|(_, c)| c).collect();
                        let code = u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32);
                        let wrong = || Mistake::new(at, "\\u takes four hexadecimal digits");
                        text.push(code.ok_or_else(wrong)?);
                    }
                    None => break,
                    _ => {
                        return Err(Mistake::new(
                            at,
                            "a backslash here goes before n, t, r, b, f, u, \" or \\",
                        ));
                    }
                },
                letter => text.push(letter),
            }
        }
        Err(Mistake::new(open, "the string is never closed"))
    }

    /// Takes what stands before the next delimiter.
    fn word(&mut self) -> &'t str {
        let rest = &self.text[self.at..];
        let mut length = rest.bytes().position(|byte| ends_word(byte) || !byte.is_ascii());
        if length.is_some_and(|length| !rest.as_bytes()[length].is_ascii()) {
            let ends = |c: char| c.is_whitespace() || (c.is_ascii() && ends_word(c as u8));
            length = rest.find(ends);
        }
        let word = &rest[..length.unwrap_or(rest.len())];
        self.at += word.len();
        word
    }
}

/// For each byte, whether a word ends before it.
const ENDS_WORD: [bool; 256] = {
    let mut ends = [false; 256];
    let delimiters = b" \t\n\r\x0b\x0c,;()[]{}\"";
    let mut at = 0;
    while at < delimiters.len() {
        ends[delimiters[at] as usize] = true;
        at += 1;
    }
    ends
};

fn ends_word(byte: u8) -> bool {
    ENDS_WORD[usize::from(byte)]
}

/// What a word means that is no collection.
fn atom(word: &str, at: usize) -> Result<Value, Mistake> {
    Ok(match word {
        "nil" => Value::Nil,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        ":" => return Err(Mistake::new(at, "a keyword has a name after its colon")),
        _ => match word.strip_prefix(':') {
            Some(name) => Value::Keyword(named(name)),
            None => integer(word).map_or_else(|| Value::Word(word.into()), Value::Int),
        },
    })
}

fn integer(word: &str) -> Option<i64> {
    word.strip_suffix('N').unwrap_or(word).parse().ok()
}

impl FromStr for Value {
    type Err = BadHistory;

    /// Reads one value of EDN.
    fn from_str(text: &str) -> Result<Self, BadHistory> {
        let bad = |what: &str| BadHistory { line: 1, column: None, what: what.into() };
        let mut reader = Reader::new(text, 0);
        let value = reader.next_value().map_err(|mistake| bad(&mistake.what))?;
        let value = value.ok_or_else(|| bad("there is no value"))?;
        match reader.skip() {
            Ok(_) if reader.peek().is_none() => Ok(value),
            _ => Err(bad("there is more than one value")),
        }
    }
}
