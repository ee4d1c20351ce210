//! Reads an operand as the declared type of a field of a Rust protocol.
//!
//! The *operand* is the right side of a test such as `vote = Some(p1)`, and is given as a
//! [`Literal`]. It is converted to the [`Term`] that the field has if it holds that data, so that
//! the test is a comparison of terms. An operand that does not fit the type is refused, because a
//! test that can never be true would give a meaningless proof.
//!
//! A *value* is what a process can propose. It has a number and a name, and ⊥ stands for no value.
//! A *dynamic* type is that of a Python attribute, which declares none.

use std::collections::BTreeMap;

use quorate_catalogue::WordMeaning;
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
    /// For each word and each path of a condition, what it stands for in the code.
    pub(super) meanings: BTreeMap<String, WordMeaning>,
}

impl Vocabulary {
    /// Returns true if a word of the condition is the name of a class.
    pub(super) fn is_class(&self, word: &str) -> bool {
        self.meanings.get(word).is_some_and(|named| !named.derived.is_empty())
    }

    /// Returns true if a word is the name of a constant that stands for other data.
    pub(super) fn is_constant(&self, word: &str) -> bool {
        self.meanings.get(word).is_some_and(|meaning| meaning.is_constant)
    }

    /// Returns the names that can follow a word or a path after a dot, if it stands for anything.
    pub(super) fn members(&self, path: &str) -> Option<&[String]> {
        self.meanings.get(path)?.members.as_deref()
    }

    /// Returns the names that the fields of a class may have, if those are known.
    pub(super) fn fields(&self, class: &str) -> Option<&[String]> {
        self.meanings.get(class)?.fields.as_deref()
    }

    /// Returns the fewest arguments that can describe a whole object of a class.
    pub(super) fn arguments_min(&self, class: &str) -> usize {
        self.meanings.get(class).map_or(0, |meaning| meaning.arguments_min)
    }

    /// Returns true if another `Enum` has the name and the members of the one at a path.
    pub(super) fn has_twin(&self, path: &str) -> bool {
        self.meanings.get(path).is_some_and(|meaning| meaning.has_twin)
    }

    /// Returns true if the name of a class does not tell whether its objects are of the class
    /// `base`.
    pub(super) fn is_doubtful(&self, class: &str, base: &str) -> bool {
        let meaning = self.meanings.get(base);
        meaning.is_some_and(|meaning| meaning.doubtful.iter().any(|name| name == class))
    }

    /// Returns true if a class is the class `base`, or is derived from it.
    pub(super) fn is_subclass(&self, class: &str, base: &str) -> bool {
        let is_derived = |named: &WordMeaning| named.derived.iter().any(|name| name == class);
        class == base || self.meanings.get(base).is_some_and(is_derived)
    }

    /// Returns the value that has this name.
    pub(super) fn named_value(&self, word: &str) -> Option<Value> {
        match self.values.iter().position(|name| name == word) {
            Some(index) => Some(Value(index as u16)),
            None if word == "⊥" => Some(Value::BOTTOM),
            None => None,
        }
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
        let terms_of = |items: &[Literal], ty: fn() -> DataType| {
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
            (DataType::Value, Syntax::Bare) => self.bare_value(word).map(Term::Value),
            (DataType::Tuple(types), Syntax::Tuple(items)) if types.len() == items.len() => {
                let elements = items.iter().zip(types).map(|(item, ty)| self.term(item, ty()));
                Some(Term::Tuple(elements.collect::<Result<_, _>>()?))
            }
            (DataType::List(element), Syntax::List(items)) => {
                Some(Term::List(terms_of(items, element)?))
            }
            // The terms of sets and maps are sorted, so that equal data has equal terms.
            (DataType::Set(member), Syntax::Set(items)) => {
                let mut members = terms_of(items, member)?;
                members.sort();
                members.dedup();
                Some(Term::Set(members))
            }
            (DataType::Map(..), Syntax::Set(items)) if items.is_empty() => Some(Term::Map(vec![])),
            (DataType::Map(key_type, value_type), Syntax::Map(items)) => {
                let entry = |(key, value): &_| {
                    Ok((self.term(key, key_type())?, self.term(value, value_type())?))
                };
                let mut entries = items.iter().map(entry).collect::<Result<Vec<_>, String>>()?;
                entries.sort();
                let has_key_twice = entries.windows(2).any(|pair| pair[0].0 == pair[1].0);
                (!has_key_twice).then_some(Term::Map(entries))
            }
            _ => None,
        };
        term.ok_or_else(|| self.misfit(literal, ty))
    }

    /// Returns the value that has this name, or else this number if no name can be mistaken for it.
    fn bare_value(&self, word: &str) -> Option<Value> {
        if let Some(value) = self.named_value(word) {
            return Some(value);
        }
        if self.has_misleading_numbers() {
            return None;
        }
        let number: u16 = word.parse().ok()?;
        (usize::from(number) < self.values.len()).then_some(Value(number))
    }

    /// Reads an `Option` with this type of content. `Some(..)` may be left out, and `None` is
    /// refused if a value or a variant has that name too.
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

    /// Reads a struct or an enum: in the type's own notation if it has one, or else as a variant
    /// with all its fields.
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

        let mut fields = Vec::new();
        for ((name, field_type), content) in variant.fields.iter().zip(given) {
            fields.push((*name, self.term(content, field_type())?));
        }
        Ok(Term::node(variant.name, fields))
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
            DataType::Named(named) => {
                one_of(&format!("a variant of {}", named.name), variant_names(named))
            }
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

fn variant_names(ty: NamedType) -> Vec<&'static str> {
    ty.variants.iter().map(|variant| variant.name).collect()
}

/// Returns the variant of a type that is called `word`, or `Type::word`.
pub(super) fn variant_of(ty: NamedType, word: &str) -> Option<&'static Variant> {
    let word = word.strip_prefix(ty.name).and_then(|rest| rest.strip_prefix("::")).unwrap_or(word);
    Some(&ty.variants[find_variant(word, &variant_names(ty))?])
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
            types.iter().enumerate().map(|(index, ty)| (index.to_string(), ty())).collect()
        }
        DataType::Named(NamedType { is_enum: false, variants: [only], .. }) => {
            let mut parts = Vec::new();
            for (index, (name, ty)) in only.fields.iter().enumerate() {
                let name = if name.is_empty() { index.to_string() } else { (*name).to_owned() };
                parts.push((name, ty()));
            }
            parts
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
            depth > 32
                || named
                    .variants
                    .iter()
                    .flat_map(|variant| variant.fields)
                    .any(|(_, ty)| within(ty))
        }
    }
}

/// Returns a sentence that refuses `name`, and lists the `known` names with the nearest of them.
pub(super) fn unknown<'k>(what: &str, name: &str, known: impl Iterator<Item = &'k str>) -> String {
    let known = Vec::from_iter(known.filter(|name| !name.is_empty()));
    if known.is_empty() {
        return format!("{what} {name:?}, nor any other");
    }
    let listed = known.join(", ");
    format!("{what} {name:?}, but only {listed}{}", hint(name, known))
}
