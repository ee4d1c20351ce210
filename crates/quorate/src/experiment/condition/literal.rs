//! The syntax of an operand in a condition, which is that of literals in Rust and in Python.

/// The deepest nesting of brackets that is read.
const DEPTH_MAX: usize = 64;

/// An operand as it is written. Its meaning depends on the type of the field.
#[derive(Clone, Debug)]
pub(super) struct Literal {
    /// The part of the condition that the literal was read from.
    pub(super) source: &'static str,
    pub(super) syntax: Syntax,
}

/// The forms of a [`Literal`].
#[derive(Clone, Debug)]
pub(super) enum Syntax {
    /// A number, a name or other words without quotes. They are the literal's source.
    Bare,
    /// A text in single or double quotes, with its escapes resolved.
    Quoted(String),
    Tuple(Vec<Literal>),
    List(Vec<Literal>),
    /// The literal is a set. `{}` is read as a set, and also stands for an empty map.
    Set(Vec<Literal>),
    Map(Vec<(Literal, Literal)>),
    /// A name with fields, as in `Vote(3)`, `Vote(term=3)` or `Vote { term: 3 }`. The name of a
    /// positional field is empty.
    Call(&'static str, Vec<(&'static str, Literal)>),
}

impl Literal {
    /// Reads all of `text` as one literal.
    ///
    /// # Errors
    /// A sentence that says where the text stops being a literal.
    pub(super) fn read(text: &'static str) -> Result<Self, String> {
        let mut parser = Parser { rest: text };
        let literal = parser.literal(0)?;
        if parser.rest.trim().is_empty() { Ok(literal) } else { Err(parser.unexpected()) }
    }

    /// Returns the literal that is these words, whatever characters they have.
    pub(super) fn bare(source: &'static str) -> Self {
        Self { source, syntax: Syntax::Bare }
    }
}

/// An item between brackets, with the key or name that precedes it.
type Item = (Option<Literal>, Literal);

struct Parser {
    rest: &'static str,
}

impl Parser {
    fn unexpected(&self) -> String {
        match self.rest.trim() {
            "" => "the operand ends too early".into(),
            rest => format!("{rest:?} cannot be read. If it is part of a text, put that in quotes"),
        }
    }

    /// Consumes the next character that is not a blank, if it is one of `wanted`.
    fn take(&mut self, wanted: &[char]) -> Option<char> {
        let rest = self.rest.trim_start();
        let next = rest.chars().next().filter(|next| wanted.contains(next))?;
        self.rest = &rest[next.len_utf8()..];
        Some(next)
    }

    fn literal(&mut self, depth: usize) -> Result<Literal, String> {
        if depth > DEPTH_MAX {
            return Err(format!("an operand has at most {DEPTH_MAX} levels of brackets"));
        }
        let start = self.rest.trim_start();
        let end = start.find(|letter| "()[]{},:=\"'".contains(letter)).unwrap_or(start.len());
        let words = start[..end].trim_end();
        self.rest = &start[words.len()..];
        let openers: &[char] =
            if words.is_empty() { &['(', '[', '{', '"', '\''] } else { &['(', '{'] };
        let syntax = match self.take(openers) {
            None if words.is_empty() => return Err(self.unexpected()),
            None => Syntax::Bare,
            Some(quote @ ('"' | '\'')) => Syntax::Quoted(self.quoted(quote)?),
            Some(open) => {
                let items = self.items(open, depth)?;
                let source = &start[..start.len() - self.rest.len()];
                bracketed(words, open, items).ok_or_else(|| format!("{source} cannot be read"))?
            }
        };
        Ok(Literal { source: &start[..start.len() - self.rest.len()], syntax })
    }

    /// Reads the items after the bracket `open`, and the bracket that closes it.
    fn items(&mut self, open: char, depth: usize) -> Result<Vec<Item>, String> {
        let close = match open {
            '(' => ')',
            '[' => ']',
            _ => '}',
        };
        let mut items = Vec::new();
        while self.take(&[close]).is_none() {
            let first = self.literal(depth + 1)?;
            items.push(match self.take(&[':', '=']) {
                Some(_) => (Some(first), self.literal(depth + 1)?),
                None => (None, first),
            });
            if self.take(&[',']).is_none() && !self.rest.trim_start().starts_with(close) {
                return Err(self.unexpected());
            }
        }
        Ok(items)
    }

    /// Reads the rest of a text that began with `quote`.
    fn quoted(&mut self, quote: char) -> Result<String, String> {
        let (mut text, mut letters) = (String::new(), self.rest.chars());
        loop {
            text.push(match letters.next().ok_or("a text has no closing quote")? {
                letter if letter == quote => break,
                '\\' => match letters.next() {
                    Some(letter @ ('\\' | '"' | '\'')) => letter,
                    Some('n') => '\n',
                    Some('r') => '\r',
                    Some('t') => '\t',
                    _ => return Err(r#"a text has only the escapes \\, \", \', \n, \r, \t"#.into()),
                },
                letter => letter,
            });
        }
        self.rest = letters.as_str();
        Ok(text)
    }
}

/// Returns what the items between brackets make, or `None` if they have keys where none can be.
fn bracketed(name: &'static str, open: char, items: Vec<Item>) -> Option<Syntax> {
    let has_keys = items.iter().any(|(key, _)| key.is_some());
    let items = items.into_iter();
    Some(match (open, has_keys) {
        _ if !name.is_empty() => {
            let field = |(key, content): Item| (key.map_or("", |key| key.source), content);
            Syntax::Call(name, items.map(field).collect())
        }
        ('{', true) => {
            Syntax::Map(items.map(|(key, value)| Some((key?, value))).collect::<Option<_>>()?)
        }
        (_, true) => return None,
        ('(', _) => Syntax::Tuple(items.map(|(_, element)| element).collect()),
        ('[', _) => Syntax::List(items.map(|(_, element)| element).collect()),
        _ => Syntax::Set(items.map(|(_, member)| member).collect()),
    })
}

/// Returns the index of the variant that `word` names. Diagrams write variants in lower case, so
/// the case counts only where two variants differ in nothing else.
pub(super) fn find_variant(word: &str, variants: &[&str]) -> Option<usize> {
    let mut similar = (0..variants.len()).filter(|at| variants[*at].eq_ignore_ascii_case(word));
    let only = similar.next().filter(|_| similar.next().is_none());
    variants.iter().position(|variant| *variant == word).or(only)
}

/// Returns the given fields in the order of `names`, or `None` unless each is given exactly once,
/// by its position or by its name.
pub(super) fn in_field_order<'l>(
    given: &'l [(&str, Literal)],
    names: &[&str],
) -> Option<Vec<&'l Literal>> {
    let find = |(position, name): (usize, &&str)| {
        let positional = given.get(position).filter(|(key, _)| key.is_empty());
        let named = || given.iter().find(|(key, _)| key == name && !key.is_empty());
        Some(&positional.or_else(named)?.1)
    };
    (given.len() == names.len()).then(|| names.iter().enumerate().map(find).collect())?
}
