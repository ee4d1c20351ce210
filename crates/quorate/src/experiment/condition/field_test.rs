//! A test of one field of a process, such as `term > 1` or `role = Leader`.
//!
//! A test has a *subject* (a field, or a path into one), an *operator* and an *operand*. The
//! *content* of a field is what it holds in some state, as a [`Term`]. A field of a Rust protocol
//! has a declared type, and a Python attribute is *dynamic*.
//!
//! A misspelt test would never be true, and so would prove that something never happens. Therefore
//! a test is checked against the field's type when it is read, and a test of a dynamic field gives
//! [`Match::Unclear`] for a content that it does not fit.
//!
//! A *value* is what a process can propose, and the `Vocabulary` has the names of the values.
//! `Value::BOTTOM` is ⊥, which stands for no value. The *exact* term of a field has all its data,
//! and not just what a picture shows.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::collections::BTreeMap;

use quorate_kernel::{DataType, Node, Term, Value};

use super::dynamic::{self, Match};
use super::literal::{Literal, Syntax};
use super::typed::{self, Vocabulary, unknown};

/// Each operator that compares numbers, with the orders for which it is true.
const COMPARISONS: [(&str, &[Ordering]); 4] =
    [("<", &[Less]), ("<=", &[Less, Equal]), (">", &[Greater]), (">=", &[Greater, Equal])];

/// The most digits of an integer. All integers of that length fit into an `i128`.
const DIGITS_MAX: usize = 38;

/// The words that can stand between a field and an operand.
pub(super) const OPERATORS: [&str; 7] = ["=", "!=", "<", "<=", ">", ">=", "has"];

/// For each field that a process has at its start, its type and the exact terms that it holds then.
pub(crate) type InitialFields = BTreeMap<&'static str, (DataType, Vec<Term>)>;

/// A test of a field, or of a part of one.
#[derive(Debug)]
pub(super) struct FieldTest {
    pub(super) field: &'static str,
    /// The names that lead from the field to the part that is tested, as `round` in `ballot.round`.
    path: Vec<String>,
    test: Test,
    /// Whether the field is a Python attribute, which has no declared type.
    is_dynamic: bool,
    /// Whether the operator is `!=`.
    pub(super) is_negated: bool,
}

#[derive(Debug)]
enum Test {
    /// The content is exactly this term.
    Equals(Term),
    /// The content is this variant of an enum, with any fields.
    IsVariant(&'static str),
    /// The content of a dynamic field equals this literal, as Python would compare them.
    EqualsDynamic(Literal),
    /// The content is a number that stands in one of these orders to this bound.
    Compares(&'static [Ordering], Term),
    /// The content has this value or process, which is written so, anywhere within it.
    Has(Term, String),
}

impl FieldTest {
    /// Reads `subject operator operand`, where the subject is one of `fields` or a path into one.
    ///
    /// # Errors
    /// A sentence that says which part does not fit the field's type.
    pub(super) fn read(
        [subject, operator, operand]: [&'static str; 3],
        fields: &InitialFields,
        words: &Vocabulary,
    ) -> Result<Self, String> {
        let mut names = subject.split('.');
        let field = names.next().unwrap_or_default();
        let Some((ty, contents)) = fields.get(field) else {
            return Err(unknown("there is no field", field, fields.keys().copied()));
        };

        let mut ty = *ty;
        let mut path = Vec::new();
        for name in names {
            // The parts of a dynamic field are not known until it has a content.
            if !matches!(ty, DataType::Dynamic) {
                let parts = typed::parts(ty);
                let Some((_, part_type)) = parts.iter().find(|(known, _)| known == name) else {
                    return Err(unknown("it has no part", name, parts.iter().map(|part| &*part.0)));
                };
                ty = *part_type;
            }
            path.push(name.into());
        }

        let literal = read_operand(operand, words)?;
        let test = match COMPARISONS.iter().find(|(known, _)| *known == operator) {
            Some((_, orders)) => Test::Compares(orders, bound(&literal, ty, &mut path, words)?),
            None if operator == "has" => has(&literal, ty, words)?,
            None => equality(literal, ty, words)?,
        };
        let is_dynamic = matches!(ty, DataType::Dynamic);
        let field_test = Self { field, path, test, is_dynamic, is_negated: operator == "!=" };

        for content in contents {
            field_test.check_initial(content, words)?;
        }
        Ok(field_test)
    }

    /// Returns the words that the operand of a dynamic field takes from the protocol's code.
    pub(super) fn named_words(&self, words: &Vocabulary) -> Vec<String> {
        match &self.test {
            Test::EqualsDynamic(literal) => dynamic::named_words(literal, words),
            _ => Vec::new(),
        }
    }

    /// Returns a class or a path of the operand of a dynamic field that the code may lack.
    pub(super) fn doubtful_name(&self, words: &Vocabulary) -> Option<&str> {
        let Test::EqualsDynamic(literal) = &self.test else { return None };
        dynamic::doubtful_name(literal, words)
    }

    /// Returns true if the operand is a text in quotes.
    pub(super) fn is_quoted(&self) -> bool {
        matches!(self.test, Test::EqualsDynamic(Literal { syntax: Syntax::Quoted(_), .. }))
    }

    /// Returns the text or the whole number with which a whole dynamic field is compared. Only an
    /// assignment can make such a test true, and no change within a container.
    pub(super) fn constant(&self, words: &Vocabulary) -> Option<String> {
        let Test::EqualsDynamic(literal) = &self.test else { return None };
        let source = literal.source;
        match &literal.syntax {
            _ if !self.path.is_empty() => None,
            Syntax::Quoted(text) => Some(text.clone()),
            Syntax::Bare if matches!(source, "None" | "-") => None,
            Syntax::Bare => match dynamic::number(source) {
                Some(Term::Int(number)) => Some(number.to_string()),
                Some(_) => None,
                None => words.named_value(source).is_none().then(|| source.into()),
            },
            _ => None,
        }
    }

    /// Returns whether the content of a dynamic field has the form of the operand, if that can be
    /// told.
    pub(super) fn has_form_of(&self, content: &Term, words: &Vocabulary) -> Option<bool> {
        // Nothing shows that the name of a part is spelt right until some content has that part.
        let Some(part) = self.part(content).ok()? else { return self.is_dynamic.then_some(false) };
        let form = match &self.test {
            Test::EqualsDynamic(literal) => dynamic::has_form_of(literal, part, words),
            _ => None,
        };
        form.or((!self.path.is_empty()).then_some(true))
    }

    /// Refuses a test that does not fit what a Python attribute holds at the start. An order or
    /// `has` may fit a later content, so they are left to the search.
    fn check_initial(&self, content: &Term, words: &Vocabulary) -> Result<(), String> {
        match (self.part(content), &self.test) {
            (Err((name, Term::Node(node))), _) => {
                Err(unknown("it has no part", name, node.fields.iter().map(|(name, _)| *name)))
            }
            (Ok(Some(part)), Test::EqualsDynamic(literal))
                if dynamic::equals(literal, part, words) == Match::Unclear =>
            {
                Err(unclear_operand(literal, part))
            }
            _ => Ok(()),
        }
    }

    /// Returns the part of a field's content that is tested, or `None` if an option on the way is
    /// `None`. The error is a name of the path, with the term that has no such part.
    fn part<'t>(&self, content: &'t Term) -> Result<Option<&'t Term>, (&str, &'t Term)> {
        let mut part = content;
        for name in &self.path {
            let index = name.parse::<usize>().ok();
            let next = match part {
                Term::None => return Ok(None),
                Term::Tuple(elements) => index.and_then(|index| elements.get(index)),
                // The unnamed fields of a Python object, such as a deque, are not its elements.
                Term::Node(Node { fields, .. }) => {
                    let named = fields.iter().find(|(known, _)| known == name);
                    let positional = match index {
                        Some(index) if !self.is_dynamic => fields.get(index),
                        _ => None,
                    };
                    named.or(positional).map(|(_, part)| part)
                }
                _ => None,
            };
            part = next.ok_or((&**name, part))?;
        }
        Ok(Some(part))
    }

    /// Returns whether the exact term of the field passes the test, before any negation. Returns
    /// `None` if the tested part does not exist now; then neither `=` nor `!=` is true.
    pub(super) fn apply(&self, content: &Term, words: &Vocabulary) -> Option<Match> {
        let Ok(part) = self.part(content) else { return Some(Match::Unclear) };
        let result = self.apply_to_part(part?, words);

        let is_of_proposer =
            self.is_dynamic && self.path.last().is_some_and(|name| name == "proposer");
        if is_of_proposer && content.any(&|term| dynamic::may_lack_proposer(term, words.n)) {
            return Some(result.min(Match::Unclear));
        }
        Some(result)
    }

    fn apply_to_part(&self, part: &Term, words: &Vocabulary) -> Match {
        match (&self.test, part) {
            (Test::EqualsDynamic(literal), part) if dynamic::has_hidden_object(part) => {
                let is_none = matches!(literal.source, "None" | "-");
                if is_none { Match::No } else { Match::Unclear }
            }
            (Test::Equals(operand), part) => (part == operand).into(),
            (Test::IsVariant(name), part) => {
                matches!(part, Term::Node(node) if node.name == *name).into()
            }
            // After `!=` a "no" gives a run, which shows the data. Only here could it give a proof.
            (Test::EqualsDynamic(literal), part) => match dynamic::equals(literal, part, words) {
                Match::No if !self.is_negated && dynamic::may_mean(literal, part, words) => {
                    Match::Unclear
                }
                result => result,
            },
            (Test::Compares(..), Term::None | Term::Value(Value::BOTTOM)) => Match::No,
            // Values with other names than their numbers have no evident order.
            (Test::Compares(..), Term::Value(_)) if !words.are_values_numbers() => Match::Unclear,
            (Test::Compares(orders, bound), part) => dynamic::compare(part, bound)
                .map_or(Match::Unclear, |order| orders.contains(&order).into()),
            (Test::Has(wanted, name), part) if self.is_dynamic => dynamic::has(part, wanted, name),
            (Test::Has(wanted, _), part) => part.any(&|term| term == wanted).into(),
        }
    }
}

/// Returns the sentence that refuses an operand which may or may not mean an initial content.
fn unclear_operand(literal: &Literal, content: &Term) -> String {
    let Term::Node(Node { members: members @ [_, ..], .. }) = content else {
        return format!(
            "at the start it is {content:?}, which {} may or may not mean. Write the operand in \
             that form",
            literal.source
        );
    };

    // The members are listed as the user has written the operand: with their class, or without.
    let (_, names) = dynamic::enum_of(members);
    let spellings = names.into_iter().chain(members.iter().copied());
    let is_alike = |name: &&str| name.contains('.') == literal.source.contains('.');
    unknown("its Enum has no member", literal.source, spellings.filter(is_alike))
}

/// Reads the syntax of an operand, whatever the type of its field is.
fn read_operand(operand: &'static str, words: &Vocabulary) -> Result<Literal, String> {
    // The name of a value, such as 6:00, and a path such as `Role::Leader` need no quotes.
    let is_path = operand.split("::").all(|name| name.chars().all(char::is_alphanumeric));
    let literal = if is_path || words.named_value(operand).is_some() {
        Literal::bare(operand)
    } else {
        Literal::read(operand)?
    };

    // A longer integer might be read as a float, and be rounded.
    let is_too_long =
        |word: &str| word.bytes().all(|byte| byte.is_ascii_digit()) && word.len() > DIGITS_MAX;
    let is_text = matches!(literal.syntax, Syntax::Quoted(_));
    if !is_text && operand.split(|letter: char| !letter.is_alphanumeric()).any(is_too_long) {
        return Err(format!("an integer in a condition has at most {DIGITS_MAX} digits"));
    }
    Ok(literal)
}

/// Reads the operand of `=` or `!=`. The bare name of a variant with fields matches any fields.
fn equality(literal: Literal, ty: DataType, words: &Vocabulary) -> Result<Test, String> {
    let inner = typed::without_option(ty);
    if matches!(inner, DataType::Dynamic) {
        dynamic::check(&literal, words)?;
        return Ok(Test::EqualsDynamic(literal));
    }

    if let (DataType::Named(named), Syntax::Bare) = (inner, &literal.syntax)
        && named.is_enum
        && let Some(variant) = typed::variant_of(named, literal.source)
        && !variant.fields.is_empty()
    {
        return Ok(Test::IsVariant(variant.name));
    }
    words.term(&literal, ty).map(Test::Equals)
}

/// Reads the operand of `has` as a value, or else as a process. Refuses a type that cannot hold it.
fn has(literal: &Literal, ty: DataType, words: &Vocabulary) -> Result<Test, String> {
    let value = words.term(literal, DataType::Value);
    let wanted = value.or_else(|why| words.term(literal, DataType::Process).map_err(|_| why))?;
    if !typed::can_hold(ty, &wanted, 0) {
        let kind = if matches!(wanted, Term::Value(_)) { "values" } else { "processes" };
        return Err(format!("its type holds no {kind}, so compare it with = or >"));
    }

    let name = if let Syntax::Quoted(text) = &literal.syntax { text } else { literal.source };
    Ok(Test::Has(wanted, name.into()))
}

/// Reads the operand of `<` or `>`. Extends `path` to the number within a struct of one field.
fn bound(
    literal: &Literal,
    ty: DataType,
    path: &mut Vec<String>,
    words: &Vocabulary,
) -> Result<Term, String> {
    let parts = typed::parts(ty);
    let ty = typed::without_option(ty);
    match (ty, &parts[..]) {
        (DataType::Dynamic, _) => {
            let number = dynamic::number(literal.source);
            let number = number.ok_or_else(|| format!("{} is no number", literal.source))?;
            dynamic::check(literal, words).map(|()| number)
        }
        (DataType::Int | DataType::Process, _) => words.term(literal, ty),
        (DataType::Value, _) if words.are_values_numbers() => words.term(literal, ty),
        // The limit ends the descent into a type that contains itself.
        (_, [(name, inner)]) if path.len() < 64 => {
            path.push(name.clone());
            bound(literal, *inner, path, words)
        }
        (_, []) => Err("it is no number, so compare it with = or !=".into()),
        _ => {
            let parts = Vec::from_iter(parts.iter().map(|(name, _)| format!(".{name}")));
            Err(format!("it is no number, so compare one of its parts: {}", parts.join(", ")))
        }
    }
}
