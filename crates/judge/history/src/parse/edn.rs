//! Parses the subset of EDN (Extensible Data Notation, edn-format.org) that histories use: nil,
//! booleans, numbers, strings, characters, keywords, symbols, lists, vectors, sets, maps, tagged
//! elements, comments and `#_`.

use std::str::FromStr;

use super::Fields;
use super::syntax_error::SyntaxError;
use super::value_counter::ValueCounter;
use crate::event::{HistoryError, intern_name};
use crate::limits::Limits;
use crate::value::Value;

/// The maximum nesting depth of collections in parsed EDN or JSON values.
pub(super) const DEPTH_MAX: usize = 64;
/// The most elements of a collection that are copied to a vector of their exact size.
const COPIED_ELEMENTS_MAX: usize = 1 << 16;
/// The length of the longest token that is wrong if its end is missing, such as `\u00e4`.
const CUT_TOKEN_BYTES: usize = 16;
/// White space that [`u8::is_ascii_whitespace`] leaves out.
const VERTICAL_TAB: u8 = 0x0b;

/// A parser that reads successive EDN values from a string.
pub(super) struct EdnReader<'t> {
    text: &'t str,
    at: usize,
    /// A shared stack for the elements of unclosed collections, so that each collection is
    /// allocated only once.
    open: Vec<Value>,
    values: ValueCounter,
}

impl<'t> EdnReader<'t> {
    /// Creates a parser that starts at the byte offset `at`, which must be a character boundary.
    #[must_use]
    pub(super) fn new(text: &'t str, at: usize, limits: Limits) -> Self {
        Self { text, at, open: Vec::new(), values: ValueCounter::new(limits) }
    }

    /// Skips white space and comments, and returns the offset of the next token.
    ///
    /// # Errors
    ///
    /// Fails if a `#_` (discard) is not followed by a valid value.
    pub(super) fn skip(&mut self) -> Result<usize, SyntaxError> {
        self.skip_at(0)
    }

    /// Returns the current byte offset, without skipping white space.
    pub(super) fn offset(&self) -> usize {
        self.at
    }

    /// Returns the next byte without consuming it.
    #[must_use]
    pub(super) fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Consumes the next byte if it equals `byte`, and returns whether it did.
    pub(super) fn consume(&mut self, byte: u8) -> bool {
        let is = self.peek() == Some(byte);
        self.at += usize::from(is);
        is
    }

    /// Parses the next value. Returns `None` at the end of the input.
    ///
    /// # Errors
    ///
    /// Fails if the input is not valid EDN.
    pub(super) fn next_value(&mut self) -> Result<Option<Value>, SyntaxError> {
        self.skip()?;
        if self.peek().is_none() { Ok(None) } else { self.parse_value(0).map(Some) }
    }

    /// Parses a map whose keys are keywords, and appends its fields. Returns the offset of its end.
    pub(super) fn fields(&mut self, fields: &mut Fields<'t>) -> Result<usize, SyntaxError> {
        self.map_fields(fields).map_err(|error| {
            let is_unfinished = self.text.len() - self.at.max(error.at) < CUT_TOKEN_BYTES;
            SyntaxError { is_unfinished, ..error }
        })
    }

    fn map_fields(&mut self, fields: &mut Fields<'t>) -> Result<usize, SyntaxError> {
        // A record of Clojure has a tag, such as `#jepsen.history.Op`.
        self.skip()?;
        if self.peek() == Some(b'#') {
            self.next_token();
        }
        let open = self.skip()?;
        if !self.consume(b'{') {
            return Err(SyntaxError::new(open, "this is no EDN map: a file has one format"));
        }
        loop {
            let at = self.skip()?;
            if self.consume(b'}') {
                return Ok(self.at);
            } else if !self.consume(b':') {
                return Err(SyntaxError::new(at, "a keyword or } must come here"));
            }
            self.values.add()?;
            fields.push((self.next_token().into(), self.parse_value(1)?));
        }
    }

    #[inline(always)]
    fn skip_at(&mut self, depth: usize) -> Result<usize, SyntaxError> {
        while let Some(byte) = self.peek() {
            match byte {
                b' ' | b',' | b'\n' => self.at += 1,
                b';' | b'#' | ..b'!' | b'\x7f'.. => return self.skip_any(depth),
                _ => break,
            }
        }
        Ok(self.at)
    }

    /// Skips all kinds of white space, comments, and values discarded by `#_`.
    #[inline(never)]
    fn skip_any(&mut self, depth: usize) -> Result<usize, SyntaxError> {
        loop {
            self.skip_blank();
            let rest = &self.text.as_bytes()[self.at..];
            if rest.first() == Some(&b';') {
                self.at += rest
                    .iter()
                    .position(|byte| matches!(byte, b'\n' | b'\r'))
                    .unwrap_or(rest.len());
            } else if rest.starts_with(b"#_") {
                self.at += 2;
                self.parse_value(depth + 1)?;
            } else {
                return Ok(self.at);
            }
        }
    }

    /// Skips white space and commas.
    fn skip_blank(&mut self) {
        while let Some(byte) = self.peek() {
            if byte.is_ascii_whitespace() || matches!(byte, b',' | VERTICAL_TAB) {
                self.at += 1;
            } else if byte.is_ascii() {
                return;
            } else {
                match self.text[self.at..].chars().next() {
                    Some(character) if character.is_whitespace() => self.at += character.len_utf8(),
                    _ => return,
                }
            }
        }
    }

    fn parse_value(&mut self, depth: usize) -> Result<Value, SyntaxError> {
        if depth > DEPTH_MAX {
            let message =
                format!("values are nested more than {DEPTH_MAX} deep, which is the limit");
            return Err(SyntaxError::new(self.at, message));
        }
        let at = self.skip_at(depth)?;
        match self.peek() {
            None => Err(SyntaxError::new(at, "a value is missing where the text ends")),
            Some(b'[') => self.parse_elements(b']', depth).map(Value::List),
            Some(b'(') => self.parse_elements(b')', depth).map(Value::List),
            Some(b'{') => self.map(depth),
            Some(b'"') => self.string(),
            Some(b'#') => self.parse_dispatch(depth),
            Some(b']' | b')' | b'}') => {
                let message = format!("unmatched {}", &self.text[at..=at]);
                Err(SyntaxError::new(at, message))
            }
            Some(b'\\') => {
                let first = self.text[at + 1..].chars().next();
                self.at += 1 + first.map_or(0, char::len_utf8);
                self.next_token();
                Ok(Value::Symbol(self.text[at..self.at].into()))
            }
            Some(_) => self
                .small_integer()
                .map_or_else(|| atom(self.next_token(), at), |number| Ok(Value::Int(number))),
        }
    }

    /// Parses a form that starts with `#`: a set, a regular expression, a symbolic value or a
    /// tagged element.
    fn parse_dispatch(&mut self, depth: usize) -> Result<Value, SyntaxError> {
        let at = self.at;
        self.at += 1;
        if self.peek() == Some(b'{') {
            let mut parts = self.parse_elements(b'}', depth)?;
            parts.sort_unstable();
            return Ok(Value::Set(parts));
        }
        if self.peek() == Some(b'"') {
            return self.parse_regex(at);
        }
        let tag = self.next_token();
        if tag.is_empty() {
            return Err(SyntaxError::new(at, "# must be followed by a tag or a set"));
        }
        if tag.starts_with('#') {
            // A symbolic value such as ##NaN.
            return Ok(Value::Symbol(self.text[at..self.at].into()));
        }
        Ok(Value::Tagged(tag.into(), Box::new(self.parse_value(depth + 1)?)))
    }

    /// Parses a regular expression as Clojure prints it: `#"a\d"`.
    fn parse_regex(&mut self, at: usize) -> Result<Value, SyntaxError> {
        let mut is_escaped = false;
        let closes = |byte: u8| {
            let closes = byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            closes
        };
        let Some(length) = self.text[self.at + 1..].bytes().position(closes) else {
            return Err(self.unclosed_string(at));
        };
        self.at += 2 + length;
        Ok(Value::Symbol(self.text[at..self.at].into()))
    }

    fn parse_elements(&mut self, close: u8, depth: usize) -> Result<Vec<Value>, SyntaxError> {
        let open = self.at;
        self.at += 1;
        let first = self.open.len();
        loop {
            self.skip_at(depth)?;
            if self.consume(close) {
                // A copy of a very long collection would double its memory.
                if first == 0 && self.open.len() > COPIED_ELEMENTS_MAX {
                    return Ok(std::mem::take(&mut self.open));
                }
                let mut parts = Vec::with_capacity(self.open.len() - first);
                parts.extend(self.open.drain(first..));
                return Ok(parts);
            }
            if self.peek().is_none() {
                let message = format!("{} is never closed", &self.text[open..=open]);
                return Err(SyntaxError::new(open, message));
            }
            self.values.add()?;
            match self.small_integer() {
                Some(number) => self.open.push(Value::Int(number)),
                None => {
                    let part = self.parse_value(depth + 1)?;
                    self.open.push(part);
                }
            }
        }
    }

    /// Consumes the next token if it is a number of at most 18 digits. This is the fast path for
    /// most elements.
    #[inline]
    fn small_integer(&mut self) -> Option<i64> {
        let mut number = 0;
        for (length, byte) in self.text.as_bytes()[self.at..].iter().enumerate().take(19) {
            if !byte.is_ascii_digit() {
                let is_word = length > 0 && is_delimiter(*byte);
                self.at += if is_word { length } else { 0 };
                return is_word.then_some(number);
            }
            number = i64::wrapping_mul(number, 10).wrapping_add(i64::from(byte - b'0'));
        }
        None
    }

    fn map(&mut self, depth: usize) -> Result<Value, SyntaxError> {
        let at = self.at;
        let mut parts = self.parse_elements(b'}', depth)?.into_iter();
        let mut pairs = Vec::with_capacity(parts.len() / 2);
        while let Some(key) = parts.next() {
            let Some(value) = parts.next() else {
                return Err(SyntaxError::new(
                    at,
                    format!("the map has no value for its key {key}"),
                ));
            };
            pairs.push((key, value));
        }
        pairs.sort_unstable();
        match pairs.windows(2).find(|two| two[0].0 == two[1].0) {
            Some(two) => {
                Err(SyntaxError::new(at, format!("the map has its key {} twice", two[0].0)))
            }
            None => Ok(Value::Map(pairs)),
        }
    }

    fn string(&mut self) -> Result<Value, SyntaxError> {
        let open = self.at;
        let rest = &self.text[open + 1..];
        let plain = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\'));
        let plain = plain.unwrap_or(rest.len());
        if rest.as_bytes().get(plain) == Some(&b'"') {
            self.at = open + plain + 2;
            return Ok(Value::Text(rest[..plain].into()));
        }
        let mut text = String::new();
        let mut characters = rest.char_indices();
        while let Some((at, character)) = characters.next() {
            let at = open + 1 + at;
            match character {
                '"' => {
                    self.at = at + 1;
                    return Ok(Value::Text(text));
                }
                '\\' => match characters.next().map(|(_, character)| character) {
                    Some('n') => text.push('\n'),
                    Some('t') => text.push('\t'),
                    Some('r') => text.push('\r'),
                    Some('b') => text.push('\u{8}'),
                    Some('f') => text.push('\u{c}'),
                    Some(same @ ('"' | '\\')) => text.push(same),
                    Some('u') => {
                        let hex: String = characters.by_ref().take(4).map(|(_, c)| c).collect();
                        let code = u32::from_str_radix(&hex, 16).ok().and_then(char::from_u32);
                        let wrong = || SyntaxError::new(at, "\\u takes four hexadecimal digits");
                        text.push(code.ok_or_else(wrong)?);
                    }
                    None => break,
                    _ => {
                        return Err(SyntaxError::new(
                            at,
                            "a backslash must be followed by n, t, r, b, f, u, \" or \\",
                        ));
                    }
                },
                character => text.push(character),
            }
        }
        Err(self.unclosed_string(open))
    }

    fn unclosed_string(&mut self, open: usize) -> SyntaxError {
        self.at = self.text.len();
        SyntaxError::new(open, "the string is never closed")
    }

    /// Consumes and returns the text up to the next delimiter.
    fn next_token(&mut self) -> &'t str {
        let rest = &self.text[self.at..];
        let mut length = rest.bytes().position(|byte| is_delimiter(byte) || !byte.is_ascii());
        if length.is_some_and(|length| !rest.as_bytes()[length].is_ascii()) {
            let ends = |c: char| c.is_whitespace() || (c.is_ascii() && is_delimiter(c as u8));
            length = rest.find(ends);
        }
        let word = &rest[..length.unwrap_or(rest.len())];
        self.at += word.len();
        word
    }
}

/// For each byte, whether it ends a token.
const IS_DELIMITER: [bool; 256] = {
    let mut ends = [false; 256];
    let delimiters = b" \t\n\r\x0b\x0c,;()[]{}\"";
    let mut at = 0;
    while at < delimiters.len() {
        ends[delimiters[at] as usize] = true;
        at += 1;
    }
    ends
};

fn is_delimiter(byte: u8) -> bool {
    IS_DELIMITER[usize::from(byte)]
}

/// Parses a token as nil, a boolean, a keyword, an integer or a symbol.
fn atom(word: &str, at: usize) -> Result<Value, SyntaxError> {
    Ok(match word {
        "nil" => Value::Nil,
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        ":" => return Err(SyntaxError::new(at, "a keyword needs a name after its colon")),
        _ => match word.strip_prefix(':') {
            Some(name) => Value::Keyword(intern_name(name)),
            None => number(word).unwrap_or_else(|| Value::Symbol(word.into())),
        },
    })
}

/// Parses a decimal number exactly. Equal numbers get equal values, however they are written.
pub(super) fn number(word: &str) -> Option<Value> {
    if let Ok(number) = word.parse() {
        return Some(Value::Int(number));
    }
    let word = word.trim_end_matches(['N', 'M']);
    let (mantissa, exponent) = word.split_once(['e', 'E']).unwrap_or((word, "0"));
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |rest| ("-", rest));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let exponent = exponent.parse::<i8>().ok().filter(|_| !whole.is_empty())?;
    let zeros = "0".repeat(exponent.unsigned_abs().into());
    let digits = Some([&zeros, whole, fraction, &zeros].concat())
        .filter(|it| it.bytes().all(|byte| byte.is_ascii_digit()))?;
    let (whole, fraction) =
        digits.split_at((zeros.len() + whole.len()).checked_add_signed(exponent.into())?);
    let text =
        format!("{sign}{:0>1}.{}", whole.trim_start_matches('0'), fraction.trim_end_matches('0'));
    let text = text.trim_end_matches('.');
    Some(text.parse().map_or_else(|_| Value::Symbol(text.into()), Value::Int))
}

impl FromStr for Value {
    type Err = HistoryError;

    /// Parses exactly one EDN value.
    fn from_str(text: &str) -> Result<Self, HistoryError> {
        let bad = |message: &str| HistoryError { line: 1, column: None, message: message.into() };
        let mut reader = EdnReader::new(text, 0, Limits::NONE);
        let value = reader.next_value().map_err(|error| bad(&error.message))?;
        let value = value.ok_or_else(|| bad("there is no value"))?;
        match reader.skip() {
            Ok(_) if reader.peek().is_none() => Ok(value),
            _ => Err(bad("there is more than one value")),
        }
    }
}
