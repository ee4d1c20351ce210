//! Reads an operand as the declared type of a field of a Rust protocol.

use quorate_kernel::{DataType, NamedType, Process, Term, Value, Variant};
use quorate_trace::text::hint;

use super::literal::{Literal, Syntax, find_variant, in_field_order};
use crate::script::read_id;

/// The processes and values that an operand can name.
#[derive(Debug)]
pub(super) struct Vocabulary {
    /// The number of processes, with those in roles.
    pub(super) n: u16,
    /// The name of each value.
    pub(super) values: Vec<String>,
}

impl Vocabulary {
    /// Returns the value that has this name.
    pub(super) fn named_value(&self, word: &str) -> Option<Value> {
        let index = self.values.iter().position(|name| name == word);
        index.map(|index| Value(index as u16)).or((word == "⊥").then_some(Value::BOTTOM))
    }

    /// Returns true if each value is called by its number, so that values have an evident order.
    pub(super) fn are_values_numbers(&self) -> bool {
        self.values.iter().enumerate().all(|(index, name)| *name == index.to_string())
    }

    /// Returns true if some value is called by a number that is not its own, as with the names 5
    /// and 3. A number then never stands for the position of a value.
    pub(super) fn has_misleading_numbers(&self) -> bool {
        let mut names = self.values.iter().enumerate();
        names.any(|(index, name)| name.parse().is_ok_and(|number: usize| number != index))
    }

    /// Returns the exact term of the data of type `ty` that `literal` stands for.
    ///
    /// # Errors
    /// A sentence that names the part of the literal that does not fit the type, with a near miss.
    pub(super) fn term(&self, literal: &Literal, ty: DataType) -> Result<Term, String> {
        let all = |items: &[Literal], ty: fn() -> DataType| {
            items.iter().map(|item| self.term(item, ty())).collect::<Result<Vec<_>, _>>()
        };
        let word = literal.source;
        let term = match (ty, &literal.syntax) {
            (DataType::Option(content), _) => return self.option(literal, content()),
            (DataType::Named(named), _) => return self.named(literal, named),
            (DataType::Bool, Syntax::Bare) => read_bool(word).map(Term::Bool),
            (DataType::Int, Syntax::Bare) => word.parse().ok().map(Term::Int),
            (DataType::Text, Syntax::Bare) => Some(Term::Text(word.into())),
            (DataType::Text, Syntax::Quoted(text)) => Some(Term::Text(text.as_str().into())),
            (DataType::Process, Syntax::Bare) => {
                read_id(word).ok().filter(|id| *id < self.n).map(|id| Term::Process(Process(id)))
            }
            (DataType::Value, Syntax::Quoted(name)) => self.named_value(name).map(Term::Value),
            (DataType::Value, Syntax::Bare) => {
                let index = word.parse().ok().filter(|at| usize::from(*at) < self.values.len());
                let index = index.filter(|_| !self.has_misleading_numbers());
                self.named_value(word).or(index.map(Value)).map(Term::Value)
            }
            (DataType::Tuple(types), Syntax::Tuple(items)) if types.len() == items.len() => {
                let elements = items.iter().zip(types).map(|(item, ty)| self.term(item, ty()));
                Some(Term::Tuple(elements.collect::<Result<_, _>>()?))
            }
            (DataType::List(element), Syntax::List(items)) => {
                Some(Term::List(all(items, element)?))
            }
            (DataType::Set(member), Syntax::Set(items)) => {
                let mut members = all(items, member)?;
                members.sort();
                members.dedup();
                Some(Term::Set(members))
            }
            (DataType::Map(..), Syntax::Set(items)) if items.is_empty() => Some(Term::Map(vec![])),
            (DataType::Map(key, value), Syntax::Map(items)) => {
                let entry = |(k, v): &_| Ok((self.term(k, key())?, self.term(v, value())?));
                let mut entries = items.iter().map(entry).collect::<Result<Vec<_>, String>>()?;
                entries.sort();
                let has_key_twice = entries.windows(2).any(|pair| pair[0].0 == pair[1].0);
                (!has_key_twice).then_some(Term::Map(entries))
            }
            _ => None,
        };
        term.ok_or_else(|| self.misfit(literal, ty))
    }

    fn option(&self, literal: &Literal, content: DataType) -> Result<Term, String> {
        match (&literal.syntax, literal.source) {
            (Syntax::Bare, "None")
                if matches!(content, DataType::Value | DataType::Named(_))
                    && self.term(literal, content).is_ok() =>
            {
                Err("None has two meanings here: write - or Some(None)".into())
            }
            (Syntax::Bare, "None" | "-") => Ok(Term::None),
            (Syntax::Call("Some", fields), _) if fields.len() == 1 => {
                self.term(&fields[0].1, content).map(Term::some)
            }
            _ => self.term(literal, content).map(Term::some),
        }
    }

    fn named(&self, literal: &Literal, ty: NamedType) -> Result<Term, String> {
        if let Some(term) = ty.read.and_then(|read| read(literal.source)) {
            return Ok(term);
        }
        let (name, given) = match &literal.syntax {
            Syntax::Call(name, fields) => (*name, &fields[..]),
            _ => (literal.source, &[][..]),
        };
        let (variant, given) = match (variant_of(ty, name), ty.variants) {
            (Some(variant), _) => {
                let names = Vec::from_iter(variant.fields.iter().map(|(name, _)| *name));
                let given = in_field_order(given, &names);
                (variant, given.ok_or_else(|| format!("write all of {}", template(variant)))?)
            }
            // A struct with one field, such as `Slot(3)`, can be written as that field.
            (None, [only @ Variant { fields: [_], .. }]) if !ty.is_enum => (only, vec![literal]),
            (None, _) => return Err(self.misfit(literal, DataType::Named(ty))),
        };
        let field =
            |((name, ty), content): (&(_, fn() -> _), _)| Ok((*name, self.term(content, ty())?));
        let fields = variant.fields.iter().zip(given).map(field);
        Ok(Term::node(variant.name, fields.collect::<Result<_, String>>()?))
    }

    /// Returns the sentence that refuses a literal for a type.
    fn misfit(&self, literal: &Literal, ty: DataType) -> String {
        let word = match literal.syntax {
            Syntax::Call(name, _) => name,
            _ => literal.source,
        };
        let one_of = |what: &str, names: Vec<&str>| {
            format!("{what} ({}){}", names.join(", "), hint(word, names.iter().copied()))
        };
        let wanted = match ty {
            DataType::Dynamic => "comparable with this field as a whole".into(),
            DataType::Bool => "true or false".into(),
            DataType::Int => "an integer".into(),
            DataType::Text => "a text; put it in quotes".into(),
            DataType::Process => format!("a process (p0 to p{})", self.n - 1),
            DataType::Value => one_of("a value", self.values.iter().map(|name| &**name).collect()),
            DataType::Option(content) => return self.misfit(literal, content()),
            DataType::Tuple(types) => {
                format!("a tuple such as ({})", vec!["_"; types.len()].join(", "))
            }
            DataType::List(_) => "a list such as [_, _]".into(),
            DataType::Set(_) => "a set such as {_, _}".into(),
            DataType::Map(..) => "a map such as {_: _}, with each key once".into(),
            DataType::Named(NamedType { is_enum: false, variants: [only], .. }) => template(only),
            DataType::Named(named) => one_of(&format!("a variant of {}", named.name), names(named)),
        };
        format!("{} is not {wanted}", literal.source)
    }
}

/// Reads a truth value as Rust or Python writes it.
pub(super) fn read_bool(word: &str) -> Option<bool> {
    match word {
        "true" | "True" => Some(true),
        "false" | "False" => Some(false),
        _ => None,
    }
}

fn names(ty: NamedType) -> Vec<&'static str> {
    ty.variants.iter().map(|variant| variant.name).collect()
}

/// Returns the variant of a type that is called `word`, or `Type::word`.
pub(super) fn variant_of(ty: NamedType, word: &str) -> Option<&'static Variant> {
    let word = word.strip_prefix(ty.name).and_then(|rest| rest.strip_prefix("::")).unwrap_or(word);
    Some(&ty.variants[find_variant(word, &names(ty))?])
}

/// Returns how a variant is written, as in `Vote(term: _, granted: _)`.
fn template(variant: &Variant) -> String {
    let blank =
        |(name, _): &(&str, _)| if name.is_empty() { "_".into() } else { format!("{name}: _") };
    let fields: Vec<String> = variant.fields.iter().map(blank).collect();
    format!("{}({})", variant.name, fields.join(", "))
}

/// Returns the type of the content if `ty` is an option, and otherwise `ty`.
pub(super) fn without_option(ty: DataType) -> DataType {
    if let DataType::Option(content) = ty { content() } else { ty }
}

/// Returns the names and types of the parts of a struct or a tuple. A positional part is called by
/// its index.
pub(super) fn parts(ty: DataType) -> Vec<(String, DataType)> {
    match without_option(ty) {
        DataType::Tuple(types) => {
            (0..).zip(types).map(|(at, ty)| (format!("{at}"), ty())).collect()
        }
        DataType::Named(NamedType { is_enum: false, variants: [only], .. }) => {
            let name =
                |at: usize, name: &str| if name.is_empty() { at.to_string() } else { name.into() };
            only.fields.iter().enumerate().map(|(at, (own, ty))| (name(at, own), ty())).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns true if data of this type can contain the value or process `wanted`. `depth` counts the
/// types around it. A type that contains itself is given the benefit of the doubt.
pub(super) fn can_hold(ty: DataType, wanted: &Term, depth: usize) -> bool {
    let within = |ty: &fn() -> DataType| can_hold(ty(), wanted, depth + 1);
    match ty {
        DataType::Dynamic => true,
        DataType::Value => matches!(wanted, Term::Value(_)),
        DataType::Process => matches!(wanted, Term::Process(_)),
        DataType::Bool | DataType::Int | DataType::Text => false,
        DataType::Option(ty) | DataType::List(ty) | DataType::Set(ty) => within(&ty),
        DataType::Tuple(types) => types.iter().any(within),
        DataType::Map(key, value) => within(&key) || within(&value),
        DataType::Named(named) => {
            depth > 32 || named.variants.iter().flat_map(|one| one.fields).any(|(_, ty)| within(ty))
        }
    }
}
