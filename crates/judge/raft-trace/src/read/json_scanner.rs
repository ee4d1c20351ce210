//! A zero-copy JSON scanner that parses only the requested fields.
//!
//! Most of a trace is irrelevant to the rules, and parsing it all takes several times longer than
//! checking it.

/// A cursor in JSON text. Its methods return `None` on unexpected input.
pub(crate) struct JsonScanner<'a> {
    text: &'a [u8],
    at: usize,
    /// The name of the JSON object field that the scanner read last, for error messages.
    field: &'a [u8],
}

impl<'a> JsonScanner<'a> {
    pub(crate) fn new(text: &'a [u8]) -> Self {
        Self { text, at: 0, field: b"" }
    }

    /// Reads a JSON object, calling `read` with the name of each field. `read` must read or skip
    /// the field's value.
    pub(crate) fn object(
        &mut self,
        mut read: impl FnMut(&mut Self, &'a [u8]) -> Option<()>,
    ) -> Option<()> {
        self.expect(b'{')?;
        if self.consume(b'}') {
            return Some(());
        }
        loop {
            let name = self.string()?;
            self.expect(b':')?;
            self.field = name;
            read(self, name)?;
            if !self.consume(b',') {
                return self.expect(b'}');
            }
        }
    }

    /// Reads a JSON array, calling `read` for each element. `read` must read or skip the element.
    pub(crate) fn list(&mut self, mut read: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        self.expect(b'[')?;
        if self.consume(b']') {
            return Some(());
        }
        loop {
            read(self)?;
            if self.consume(b']') {
                return Some(());
            }
            self.expect(b',')?;
        }
    }

    /// Reads a non-negative integer.
    pub(crate) fn number(&mut self) -> Option<u64> {
        self.skip_whitespace();
        let begins = self.at;
        let mut number: u64 = 0;
        while let Some(digit) = self.text.get(self.at).filter(|byte| byte.is_ascii_digit()) {
            number = number.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
            self.at += 1;
        }
        let ends =
            matches!(self.text.get(self.at), Some(b',' | b'}' | b']' | b' ' | b'\n' | b'\r'));
        (self.at > begins && ends).then_some(number)
    }

    /// Reads `true` or `false`.
    pub(crate) fn boolean(&mut self) -> Option<bool> {
        self.skip_whitespace();
        let rest = self.text.get(self.at..)?;
        let (boolean, size) = if rest.starts_with(b"true") {
            (true, 4)
        } else if rest.starts_with(b"false") {
            (false, 5)
        } else {
            return None;
        };
        self.at += size;
        Some(boolean)
    }

    /// Reads a node name, which is a JSON string or number. Returns `Some(None)` for `null`.
    pub(crate) fn name(&mut self) -> Option<Option<&'a [u8]>> {
        if self.peek() == Some(b'"') {
            return self.string().map(Some);
        }
        let name = self.skip()?;
        match name.first()? {
            b'{' | b'[' => None,
            _ => Some((name != b"null").then_some(name)),
        }
    }

    /// Skips whitespace and returns the next byte of the JSON text without consuming it.
    pub(crate) fn peek(&mut self) -> Option<u8> {
        self.skip_whitespace();
        self.text.get(self.at).copied()
    }

    /// Skips a value, and returns its text.
    pub(crate) fn skip(&mut self) -> Option<&'a [u8]> {
        self.skip_whitespace();
        let begins = self.at;
        let mut depth = 0_usize;
        loop {
            match self.text.get(self.at)? {
                b'"' => {
                    self.string()?;
                    if depth == 0 {
                        break;
                    }
                    continue;
                }
                b'{' | b'[' => depth += 1,
                b'}' | b']' => {
                    // This closes the enclosing object or array.
                    if depth == 0 {
                        break;
                    }
                    depth -= 1;
                    if depth == 0 {
                        self.at += 1;
                        break;
                    }
                }
                b',' if depth == 0 => break,
                _ => {}
            }
            self.at += 1;
        }
        (self.at > begins).then(|| &self.text[begins..self.at])
    }

    /// Returns whether only whitespace is left.
    pub(crate) fn is_done(&mut self) -> bool {
        self.skip_whitespace();
        self.at == self.text.len()
    }

    /// Returns the name of the JSON object field that the scanner read last.
    pub(crate) fn field(&self) -> String {
        String::from_utf8_lossy(self.field).into_owned()
    }

    /// Reads a string without unescaping it.
    #[inline(always)]
    pub(crate) fn string(&mut self) -> Option<&'a [u8]> {
        self.expect(b'"')?;
        let begins = self.at;
        while let Some(eight) = self.text.get(self.at..)?.first_chunk() {
            let plain = plain_bytes(*eight);
            self.at += plain;
            if plain < 8 {
                break;
            }
        }
        loop {
            match self.text.get(self.at)? {
                b'"' => break,
                b'\\' => self.at += 2,
                _ => self.at += 1,
            }
        }
        self.at += 1;
        self.text.get(begins..self.at - 1)
    }

    fn skip_whitespace(&mut self) {
        while self.text.get(self.at).is_some_and(u8::is_ascii_whitespace) {
            self.at += 1;
        }
    }

    #[inline(always)]
    fn consume(&mut self, byte: u8) -> bool {
        match self.text.get(self.at) {
            Some(next) if *next == byte => {
                self.at += 1;
                true
            }
            Some(..=b' ') => self.consume_after_whitespace(byte),
            _ => false,
        }
    }

    #[cold]
    fn consume_after_whitespace(&mut self, byte: u8) -> bool {
        self.skip_whitespace();
        let has = self.text.get(self.at) == Some(&byte);
        self.at += usize::from(has);
        has
    }

    #[inline(always)]
    fn expect(&mut self, byte: u8) -> Option<()> {
        self.consume(byte).then_some(())
    }
}

/// Returns the number of bytes before the first quote or backslash, testing all eight at once
/// (SWAR).
#[inline(always)]
fn plain_bytes(eight: [u8; 8]) -> usize {
    const ONES: u64 = u64::MAX / 255;
    let equal = |byte: u8| {
        let differences = u64::from_le_bytes(eight) ^ (ONES * u64::from(byte));
        differences.wrapping_sub(ONES) & !differences & ONES << 7
    };
    (equal(b'"') | equal(b'\\')).trailing_zeros() as usize / 8
}
