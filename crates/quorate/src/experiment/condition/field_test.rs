//! A test of one field of a process, such as `term > 1` or `role = Leader`.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::collections::BTreeMap;

use quorate_kernel::{DataType, Node, Term, Value};
use quorate_trace::text::hint;

use super::dynamic::{self, Match};
use super::literal::{Literal, Syntax};
use super::typed::{self, Vocabulary};

const COMPARISONS: [(&str, &[Ordering]); 4] =
    [("<", &[Less]), ("<=", &[Less, Equal]), (">", &[Greater]), (">=", &[Greater, Equal])];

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
    Equals(Term),
    /// The content is this variant of an enum, with any fields.
    IsVariant(&'static str),
    EqualsDynamic(Literal),
    Compares(&'static [Ordering], Term),
    /// The content has this value or process anywhere within it.
    Has(Term),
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
        let (mut ty, mut path) = (*ty, Vec::new());
        for name in names {
            let parts = typed::parts(ty);
            ty = match (ty, parts.iter().find(|(known, _)| known == name)) {
                (DataType::Dynamic, _) => ty,
                (_, Some((_, part))) => *part,
                _ => {
                    return Err(unknown("it has no part", name, parts.iter().map(|part| &*part.0)));
                }
            };
            path.push(name.into());
        }
        let literal = read_operand(operand, words)?;
        let test = match COMPARISONS.iter().find(|(known, _)| *known == operator) {
            Some((_, orders)) => Test::Compares(orders, bound(&literal, ty, &mut path, words)?),
            None if operator == "has" => has(&literal, ty, words)?,
            None => equality(literal, ty, words)?,
        };
        let is_dynamic = matches!(ty, DataType::Dynamic);
        let new = Self { field, path, test, is_dynamic, is_negated: operator == "!=" };
        contents.iter().try_for_each(|content| new.check_initial(content, words))?;
        Ok(new)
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
                Err(match part {
                    Term::Node(Node { members: members @ [_, ..], .. }) => {
                        let (_, names) = dynamic::enum_of(members);
                        let all = names.into_iter().chain(members.iter().copied());
                        let is_alike =
                            |name: &&str| name.contains('.') == literal.source.contains('.');
                        unknown("its Enum has no member", literal.source, all.filter(is_alike))
                    }
                    _ => format!(
                        "at the start it is {part:?}, which {} may or may not mean. Write the \
                         operand in that form",
                        literal.source
                    ),
                })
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
                    let index = index.filter(|_| !self.is_dynamic);
                    let named = fields.iter().find(|(known, _)| known == name);
                    named.or(index.and_then(|index| fields.get(index))).map(|(_, part)| part)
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
        Some(match (&self.test, part?) {
            (Test::Equals(operand), part) => (part == operand).into(),
            (Test::IsVariant(name), part) => {
                matches!(part, Term::Node(node) if node.name == *name).into()
            }
            (Test::EqualsDynamic(literal), part) => dynamic::equals(literal, part, words),
            (Test::Compares(..), Term::None | Term::Value(Value::BOTTOM)) => Match::No,
            (Test::Compares(..), Term::Value(_)) if !words.are_values_numbers() => Match::Unclear,
            (Test::Compares(orders, bound), part) => dynamic::compare(part, bound)
                .map_or(Match::Unclear, |order| orders.contains(&order).into()),
            (Test::Has(wanted), part) => {
                // Python loses the type of a value in arithmetic, so any equal number may be one.
                let is_equal = |term: &Term| dynamic::compare(term, wanted) == Some(Equal);
                match part.any(&|term| term == wanted) {
                    false if self.is_dynamic && part.any(&is_equal) => Match::Unclear,
                    is_within => is_within.into(),
                }
            }
        })
    }
}

/// Returns a sentence that refuses `name`, and lists the `known` names with the nearest of them.
pub(super) fn unknown<'k>(what: &str, name: &str, known: impl Iterator<Item = &'k str>) -> String {
    let known = Vec::from_iter(known.filter(|name| !name.is_empty()));
    match known.join(", ") {
        all if all.is_empty() => format!("{what} {name:?}, nor any other"),
        all => format!("{what} {name:?}, but only {all}{}", hint(name, known)),
    }
}

fn read_operand(operand: &'static str, words: &Vocabulary) -> Result<Literal, String> {
    // The name of a value, such as 6:00, and a path such as `Role::Leader` need no quotes.
    let is_path = operand.split("::").all(|name| name.chars().all(char::is_alphanumeric));
    let literal = match is_path || words.named_value(operand).is_some() {
        true => Literal::bare(operand),
        false => Literal::read(operand)?,
    };
    let is_too_long =
        |word: &str| word.bytes().all(|byte| byte.is_ascii_digit()) && word.len() > 38;
    match operand.split(|letter: char| !letter.is_alphanumeric()).any(is_too_long) {
        true if !matches!(literal.syntax, Syntax::Quoted(_)) => {
            Err("an integer in a condition has at most 38 digits".into())
        }
        _ => Ok(literal),
    }
}

fn equality(literal: Literal, ty: DataType, words: &Vocabulary) -> Result<Test, String> {
    let variant = match (typed::without_option(ty), &literal.syntax) {
        (DataType::Dynamic, _) => {
            return dynamic::check(&literal, words).map(|()| Test::EqualsDynamic(literal));
        }
        (DataType::Named(named), Syntax::Bare) if named.is_enum => {
            typed::variant_of(named, literal.source).filter(|variant| !variant.fields.is_empty())
        }
        _ => None,
    };
    match variant {
        Some(variant) => Ok(Test::IsVariant(variant.name)),
        None => words.term(&literal, ty).map(Test::Equals),
    }
}

fn has(literal: &Literal, ty: DataType, words: &Vocabulary) -> Result<Test, String> {
    let value = words.term(literal, DataType::Value);
    let wanted = value.or_else(|why| words.term(literal, DataType::Process).map_err(|_| why))?;
    if !typed::can_hold(ty, &wanted, 0) {
        let kind = if matches!(wanted, Term::Value(_)) { "values" } else { "processes" };
        return Err(format!("its type holds no {kind}, so compare it with = or >"));
    }
    Ok(Test::Has(wanted))
}

/// Reads the operand of `<` or `>`. Extends `path` to the number within a struct of one field.
fn bound(
    literal: &Literal,
    ty: DataType,
    path: &mut Vec<String>,
    words: &Vocabulary,
) -> Result<Term, String> {
    let (ty, parts) = (typed::without_option(ty), typed::parts(ty));
    match (ty, &parts[..]) {
        (DataType::Dynamic, _) => dynamic::number(literal.source)
            .ok_or_else(|| format!("{} is no number", literal.source)),
        (DataType::Int | DataType::Process, _) => words.term(literal, ty),
        (DataType::Value, _) if words.are_values_numbers() => words.term(literal, ty),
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
