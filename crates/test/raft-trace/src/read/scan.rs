//! A reader of JSON that looks at the fields that are asked for, and copies nothing.
//!
//! A log is mostly text that no rule needs. To read all of it takes several times as long as to
//! judge it.

/// JSON text, and how far it is read. A method that returns nothing has found something else.
pub(crate) struct Scan<'a> {
    text: &'a [u8],
    at: usize,
    /// The name of the last field.
    field: &'a [u8],
}

impl<'a> Scan<'a> {
    pub(crate) fn new(text: &'a [u8]) -> Self {
        Self { text, at: 0, field: b"" }
    }

    /// Reads an object: `read` has to read or skip the value of each field.
    pub(crate) fn object(
        &mut self,
        mut read: impl FnMut(&mut Self, &'a [u8]) -> Option<()>,
    ) -> Option<()> {
        self.expect(b'{')?;
        if self.takes(b'}') {
            return Some(());
        }
        loop {
            let name = self.string()?;
            self.expect(b':')?;
            self.field = name;
            read(self, name)?;
            if !self.takes(b',') {
                return self.expect(b'}');
            }
        }
    }

    /// Reads a list: `read` has to read or skip each value.
    pub(crate) fn list(&mut self, mut read: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        self.expect(b'[')?;
        if self.takes(b']') {
            return Some(());
        }
        loop {
            read(self)?;
            if self.takes(b']') {
                return Some(());
            }
            self.expect(b',')?;
        }
    }

    /// Reads a number that is not negative and has no fraction.
    pub(crate) fn number(&mut self) -> Option<u64> {
        self.space();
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
    pub(crate) fn truth(&mut self) -> Option<bool> {
        self.space();
        let rest = self.text.get(self.at..)?;
        let (truth, size) = if rest.starts_with(b"true") {
            (true, 4)
        } else if rest.starts_with(b"false") {
            (false, 5)
        } else {
            return None;
        };
        self.at += size;
        Some(truth)
    }

    /// Reads the name of something: a string or a number, or nothing for `null`.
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

    /// The first byte of the next value.
    pub(crate) fn peek(&mut self) -> Option<u8> {
        self.space();
        self.text.get(self.at).copied()
    }

    /// Skips a value, and returns its text.
    pub(crate) fn skip(&mut self) -> Option<&'a [u8]> {
        self.space();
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
                    // The end of what this value is in.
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

    /// True if nothing but space is left.
    pub(crate) fn is_done(&mut self) -> bool {
        self.space();
        self.at == self.text.len()
    }

    /// The name of the field that was read last.
    pub(crate) fn field(&self) -> String {
        String::from_utf8_lossy(self.field).into_owned()
    }

    /// Reads a string. Whatever is escaped in it stays so.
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

    fn space(&mut self) {
        while self.text.get(self.at).is_some_and(u8::is_ascii_whitespace) {
            self.at += 1;
        }
    }

    #[inline(always)]
    fn takes(&mut self, byte: u8) -> bool {
        match self.text.get(self.at) {
            Some(next) if *next == byte => {
                self.at += 1;
                true
            }
            Some(..=b' ') => self.takes_after_space(byte),
            _ => false,
        }
    }

    #[cold]
    fn takes_after_space(&mut self, byte: u8) -> bool {
        self.space();
        let has = self.text.get(self.at) == Some(&byte);
        self.at += usize::from(has);
        has
    }

    #[inline(always)]
    fn expect(&mut self, byte: u8) -> Option<()> {
        self.takes(byte).then_some(())
    }
}

/// The number of bytes before the first quote or backslash, found for all eight at once.
#[inline(always)]
fn plain_bytes(eight: [u8; 8]) -> usize {
    const ONES: u64 = u64::MAX / 255;
    let equal = |byte: u8| {
        let differences = u64::from_le_bytes(eight) ^ (ONES * u64::from(byte));
        differences.wrapping_sub(ONES) & !differences & ONES << 7
    };
    (equal(b'"') | equal(b'\\')).trailing_zeros() as usize / 8
}
