//! The syntax of an operand in a condition, which is that of literals in Rust and in Python.
//!
//! The *operand* is the right side of a test such as `votes = {p0, p1}`. This parser knows no
//! types. It reads the grammar below by recursive descent, and *words* are any characters but
//! brackets, quotes, `,`, `:` and `=`.
//!
//! ```text
//! literal = words | quoted text | [words] "(" items ")" | [words] "{" items "}" | "[" items "]"
//! items   = item, item, ...
//! item    = literal | literal ":" literal | literal "=" literal
//! ```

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
    /// The text that has not been read yet.
    rest: &'static str,
}

impl Parser {
    /// Returns the sentence that refuses the rest of the text.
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

    /// Reads one literal that stands within `depth` brackets. The limit on the depth keeps the
    /// recursion from overflowing the stack.
    fn literal(&mut self, depth: usize) -> Result<Literal, String> {
        if depth > DEPTH_MAX {
            return Err(format!("an operand has at most {DEPTH_MAX} levels of brackets"));
        }

        let start = self.rest.trim_start();
        let end = start.find(|letter| "()[]{},:=\"'".contains(letter)).unwrap_or(start.len());
        let words = start[..end].trim_end();
        self.rest = &start[words.len()..];

        // After words, a bracket begins the fields of a struct or a class of that name.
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
        let mut text = String::new();
        let mut letters = self.rest.chars();
        loop {
            let letter = letters.next().ok_or("a text has no closing quote")?;
            if letter == quote {
                break;
            }
            if letter != '\\' {
                text.push(letter);
                continue;
            }

            text.push(match letters.next() {
                Some(escaped @ ('\\' | '"' | '\'')) => escaped,
                Some('n') => '\n',
                Some('r') => '\r',
                Some('t') => '\t',
                _ => return Err(r#"a text has only the escapes \\, \", \', \n, \r, \t"#.into()),
            });
        }
        self.rest = letters.as_str();
        Ok(text)
    }
}

/// Returns what the items between brackets make, or `None` if they have keys where none can be.
fn bracketed(name: &'static str, open: char, items: Vec<Item>) -> Option<Syntax> {
    if !name.is_empty() {
        let field = |(key, content): Item| (key.map_or("", |key| key.source), content);
        return Some(Syntax::Call(name, items.into_iter().map(field).collect()));
    }

    // Without a name only a map has keys, and then each of its items needs one.
    if items.iter().any(|(key, _)| key.is_some()) {
        if open != '{' {
            return None;
        }
        let entries = items.into_iter().map(|(key, value)| Some((key?, value)));
        return entries.collect::<Option<_>>().map(Syntax::Map);
    }

    let elements = items.into_iter().map(|(_, element)| element).collect();
    Some(match open {
        '(' => Syntax::Tuple(elements),
        '[' => Syntax::List(elements),
        _ => Syntax::Set(elements),
    })
}

/// Returns the index of the variant that `word` names. Diagrams write variants in lower case, so
/// the case counts only where two variants differ in nothing else.
pub(super) fn find_variant(word: &str, variants: &[&str]) -> Option<usize> {
    if let Some(exact) = variants.iter().position(|variant| *variant == word) {
        return Some(exact);
    }

    let mut similar =
        (0..variants.len()).filter(|index| variants[*index].eq_ignore_ascii_case(word));
    match (similar.next(), similar.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

/// Returns the given fields in the order of `names`, or `None` unless each is given exactly once,
/// by its position or by its name.
pub(super) fn in_field_order<'l>(
    given: &'l [(&str, Literal)],
    names: &[&str],
) -> Option<Vec<&'l Literal>> {
    if given.len() != names.len() {
        return None;
    }

    let mut ordered = Vec::new();
    for (position, name) in names.iter().enumerate() {
        let positional = given.get(position).filter(|(key, _)| key.is_empty());
        let named = given.iter().find(|(key, _)| key == name && !key.is_empty());
        let (_, field) = positional.or(named)?;
        ordered.push(field);
    }
    Some(ordered)
}
