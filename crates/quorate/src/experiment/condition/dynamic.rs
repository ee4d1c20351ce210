//! Compares an operand with an attribute of a Python protocol, which has no declared type.
//!
//! The *operand* is the right side of a test such as `role = Leader`, and is given as a
//! [`Literal`]. The *content* is what the attribute holds now, as a [`Term`]. The operand has one
//! meaning, whatever the content is, and equality is Python's `==`: a process, a value and a truth
//! value are equal to their number.
//!
//! A wrong "no" would prove that something never happens although it does. So wherever the term
//! does not determine Python's answer, or the user may have meant something else, the result is
//! [`Match::Unclear`], which prevents a proof.
//!
//! A *value* is what a process can propose, and the `Vocabulary` has the names of the values. A
//! `Term::Node` is an object, with the name of its class and its fields. If it is a member of an
//! `Enum`, it has that member's name, and `members` lists all members as `Class.NAME`.

use std::cmp::Ordering;

use quorate_kernel::{Node, Process, Term, Value};

use super::leaves;
use super::literal::{Literal, Syntax, find_variant, in_field_order};
use super::typed::{Vocabulary, read_bool, unknown};
use crate::script::read_id;

/// The result of a test. In this order, `min` is "and" and `max` is "or" (Kleene's logic).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Match {
    No,
    /// The test may or may not mean what the field holds.
    Unclear,
    Yes,
}

impl From<bool> for Match {
    fn from(is_true: bool) -> Self {
        if is_true { Self::Yes } else { Self::No }
    }
}

/// Returns the conjunction of the results.
fn all(results: impl Iterator<Item = Match>) -> Match {
    results.min().unwrap_or(Match::Yes)
}

/// Returns whether each item equals some member, and each member some item.
fn same_members<I, M>(items: &[I], members: &[M], equal: impl Fn(&I, &M) -> Match) -> Match {
    // Each pair is compared once, or else nested sets would take exponential time.
    let mut has_member = vec![Match::No; items.len()];
    let mut has_item = vec![Match::No; members.len()];
    for (item, has_member) in items.iter().zip(&mut has_member) {
        for (member, has_item) in members.iter().zip(&mut has_item) {
            let result = equal(item, member);
            *has_member = result.max(*has_member);
            *has_item = result.max(*has_item);
        }
    }
    all(has_member.into_iter().chain(has_item))
}

/// Refuses an operand that is an expression and no literal, since it would silently never match.
pub(super) fn check(literal: &Literal, words: &Vocabulary) -> Result<(), String> {
    const CONVERSIONS: [&str; 9] =
        ["Some", "Process", "Value", "bool", "int", "float", "str", "list", "tuple"];
    let source = literal.source;
    let is_words = source.starts_with(char::is_alphabetic)
        && source != "not None"
        && source.chars().all(|letter| letter.is_alphanumeric() || " _-.".contains(letter));

    match &literal.syntax {
        Syntax::Quoted(_) => Ok(()),
        Syntax::Bare if read_id(source).is_ok_and(|id| id >= words.n) => {
            Err(format!("there is no process {source}, but only p0 to p{}", words.n - 1))
        }
        Syntax::Bare if number(source).is_some() || words.named_value(source).is_some() => Ok(()),
        Syntax::Bare if is_words || source == "-" => check_path(source, words),
        Syntax::Tuple(items) | Syntax::List(items) | Syntax::Set(items) => {
            items.iter().try_for_each(|item| check(item, words))
        }
        Syntax::Map(entries) => {
            for (key, value) in entries {
                check(key, words)?;
                check(value, words)?;
            }
            Ok(())
        }
        Syntax::Call(name, fields) if !CONVERSIONS.contains(name) && !name.contains('.') => {
            check_arguments(name, fields, words)?;
            fields.iter().try_for_each(|(_, field)| check(field, words))
        }
        Syntax::Bare | Syntax::Call(..) => Err(format!(
            "{source} is no plain number, word or class. Write the data itself, and a text in \
                quotes"
        )),
    }
}

/// Refuses an argument for which a class has no field.
fn check_arguments(
    class: &str,
    given: &[(&str, Literal)],
    words: &Vocabulary,
) -> Result<(), String> {
    let Some(fields) = words.fields(class) else {
        return Ok(());
    };

    for (keyword, _) in given.iter().filter(|(keyword, _)| !keyword.is_empty()) {
        if !fields.iter().any(|field| field == keyword) {
            let known = fields.iter().map(String::as_str);
            return Err(unknown(&format!("{class} has no field"), keyword, known));
        }
    }
    let parameters = words.meanings[class].parameters.as_deref().unwrap_or_default();
    let positions = given.iter().filter(|(keyword, _)| keyword.is_empty()).count();
    let mut by_position = parameters.iter().take(positions);
    if let Some(field) = by_position.find(|field| given.iter().any(|(keyword, _)| keyword == field))
    {
        return Err(format!("{class} has {field} twice here"));
    }

    if given.len() > fields.len() {
        return Err(format!("{class} has {} arguments here, but fewer fields", given.len()));
    }
    Ok(())
}

/// Refuses a path through a class, such as `Votes.Ok`, unless each name is a member of what
/// precedes it. Other words with dots may be a text.
fn check_path(path: &str, words: &Vocabulary) -> Result<(), String> {
    if path.contains([' ', '-']) || !path.split('.').any(|word| words.is_class(word)) {
        return Ok(());
    }

    for (dot, _) in path.match_indices('.') {
        let owner = &path[..dot];
        let name = path[dot + 1..].split('.').next().unwrap_or_default();
        let Some(members) = words.members(owner) else {
            return Err(format!("the code has no {owner}. If {path} is a text, put it in quotes"));
        };

        // A run shows a member of an `Enum` in other capitals.
        let members = Vec::from_iter(members.iter().map(String::as_str));
        if find_variant(name, &members).is_none() {
            return Err(unknown(&format!("{owner} has no member"), name, members.into_iter()));
        }
    }
    Ok(())
}

/// Returns the words of a literal that are neither numbers, processes, values nor Python's own.
pub(super) fn named_words(literal: &Literal, words: &Vocabulary) -> Vec<String> {
    const BUILT_IN: [&str; 7] = ["None", "True", "False", "true", "false", "set", "frozenset"];
    let split = |text: &str| {
        let is_free = |word: &&str| {
            !word.is_empty()
                && !BUILT_IN.contains(word)
                && number(word).is_none()
                && read_id(word).is_err()
                && words.named_value(word).is_none()
        };
        let parts = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        Vec::from_iter(parts.filter(is_free).map(String::from))
    };
    let of_all = |items: Vec<&Literal>| {
        Vec::from_iter(items.into_iter().flat_map(|item| named_words(item, words)))
    };

    match &literal.syntax {
        Syntax::Bare if number(literal.source).is_some() => Vec::new(),
        Syntax::Bare if words.named_value(literal.source).is_some() => Vec::new(),
        Syntax::Bare => split(literal.source),
        Syntax::Quoted(text) => split(text),
        Syntax::Tuple(items) | Syntax::List(items) | Syntax::Set(items) => {
            of_all(items.iter().collect())
        }
        Syntax::Map(entries) => {
            of_all(entries.iter().flat_map(|(key, value)| [key, value]).collect())
        }
        Syntax::Call(name, fields) => {
            [split(name), of_all(fields.iter().map(|(_, field)| field).collect())].concat()
        }
    }
}

/// Returns a class or a path of a literal that the code does not evidently have. A test with one
/// may be true in some run, but is never proved false.
pub(super) fn doubtful_name<'l>(literal: &'l Literal, words: &Vocabulary) -> Option<&'l str> {
    let source = literal.source;
    match &literal.syntax {
        Syntax::Quoted(_) => None,
        Syntax::Bare => {
            let is_path = source.contains('.') && number(source).is_none();
            let (owner, name) = source.rsplit_once('.').unwrap_or_default();
            let mut members = words.members(owner).unwrap_or_default().iter();
            let is_known = words.named_value(source).is_some()
                || members.any(|member| member.eq_ignore_ascii_case(name));
            (is_path && !is_known).then_some(source)
        }
        Syntax::Tuple(items) | Syntax::List(items) | Syntax::Set(items) => {
            items.iter().find_map(|item| doubtful_name(item, words))
        }
        Syntax::Map(entries) => {
            let mut parts = entries.iter().flat_map(|(key, value)| [key, value]);
            parts.find_map(|part| doubtful_name(part, words))
        }
        Syntax::Call(class, _)
            if !matches!(*class, "set" | "frozenset") && words.fields(class).is_none() =>
        {
            Some(class)
        }
        Syntax::Call(class, fields) if fields.len() < words.arguments_min(class) => Some(source),
        Syntax::Call(_, fields) => fields.iter().find_map(|(_, field)| doubtful_name(field, words)),
    }
}

/// Returns true if a literal that differs from `content` may be meant for it all the same. One that
/// Python could read means what it means there. But a word without quotes is a guess at the data,
/// and so may be the capitals and the brackets around it.
pub(super) fn may_mean(literal: &Literal, content: &Term, words: &Vocabulary) -> bool {
    let is_guess = |word: &str| {
        let is_process = read_id(word).is_ok();
        is_process || number(word).is_none() && word != "None"
    };
    leaves::unquoted(literal).any(is_guess) && resembles(literal, content, words)
}

/// Returns true if a literal has the data of `content`, at least in other capitals, in other
/// brackets, or as the word that the data begins with.
fn resembles(literal: &Literal, content: &Term, words: &Vocabulary) -> bool {
    let is_equal = |literal: &Literal, term: &Term| {
        let name = match term {
            Term::Value(value) => words.values.get(usize::from(value.0)),
            _ => None,
        };
        name.is_some_and(|name| name.to_lowercase() == literal.source.to_lowercase())
            || equals(literal, term, words) != Match::No
    };
    let like = |literal: &Literal, term: &Term| Match::from(resembles(literal, term, words));
    let are_parts_alike = match (&literal.syntax, content) {
        (Syntax::Tuple(items) | Syntax::List(items), Term::Tuple(terms) | Term::List(terms)) => {
            let pairs = items.iter().zip(terms).map(|(item, term)| like(item, term));
            all(pairs).min((items.len() == terms.len()).into())
        }
        (Syntax::Set(items), Term::Set(terms) | Term::List(terms) | Term::Tuple(terms))
        | (Syntax::Tuple(items) | Syntax::List(items), Term::Set(terms)) => {
            same_members(items, terms, like)
        }
        (Syntax::Map(items), Term::Map(entries)) => same_members(items, entries, |item, entry| {
            like(&item.0, &entry.0).min(like(&item.1, &entry.1))
        }),
        (Syntax::Tuple(items) | Syntax::List(items) | Syntax::Set(items), Term::Map(entries)) => {
            same_members(items, entries, |item, (key, value)| {
                like(item, &Term::Tuple(vec![key.clone(), value.clone()]))
            })
        }
        (Syntax::Map(items), Term::Tuple(terms) | Term::List(terms) | Term::Set(terms)) => {
            same_members(items, terms, |item, term| match term {
                Term::Tuple(pair) | Term::List(pair) if pair.len() == 2 => {
                    like(&item.0, &pair[0]).min(like(&item.1, &pair[1]))
                }
                _ => Match::No,
            })
        }
        (Syntax::Call(name, given), Term::Node(object))
            if name.eq_ignore_ascii_case(object.name) || words.is_subclass(object.name, name) =>
        {
            (fields_equal((name, given), object, words, like) != Match::No).into()
        }
        _ => (is_equal(literal, content) || leaves::begins_with(content, literal, is_equal)).into(),
    };
    are_parts_alike == Match::Yes || leaves::are_alike(literal, content, is_equal)
}

/// Returns whether `content` is what `literal` stands for. `.min(Match::Unclear)` turns a "yes"
/// into "unclear", and `.max(Match::Unclear)` does so with a "no".
pub(super) fn equals(literal: &Literal, content: &Term, words: &Vocabulary) -> Match {
    let equal = |literal: &Literal, content: &Term| part_equals(literal, content, words);
    match (&literal.syntax, content) {
        // An instant has no number in a search, although a run shows it with one.
        (Syntax::Quoted(_), Term::Words(_)) => Match::Unclear,
        (Syntax::Bare, Term::Words(_)) if number(literal.source).is_some() => Match::Unclear,
        (Syntax::Bare, _) => word_equals(literal.source, content, words),
        (Syntax::Quoted(text), Term::Text(content)) => (**text == **content).into(),
        (Syntax::Quoted(_), _) if ballot_parts(content).is_some() => Match::Unclear,
        // A member of a `StrEnum` is equal to a text.
        (Syntax::Quoted(_), Term::Node(node)) if !node.members.is_empty() => Match::Unclear,
        (Syntax::Quoted(name), Term::Value(value)) => {
            (words.named_value(name) == Some(*value)).into()
        }
        // A `Decimal`, a `UUID` and bytes are written with a text.
        (Syntax::Quoted(text), Term::Node(Node { fields, .. })) => {
            let has_text = fields.iter().any(|(_, field)| *field == Term::Text(text[..].into()));
            Match::from(has_text).min(Match::Unclear)
        }
        (Syntax::Quoted(_), _) => Match::No,

        // In Python `(1)` is the element itself, but its author may have meant `(1,)`.
        (Syntax::Tuple(items), _)
            if items.len() == 1
                && !literal.source.ends_with(",)")
                && !matches!(content, Term::Tuple(terms) if terms.len() == 1) =>
        {
            equal(&items[0], content).min(Match::Unclear)
        }
        (Syntax::Tuple(items), Term::Tuple(terms)) | (Syntax::List(items), Term::List(terms)) => {
            let pairs = items.iter().zip(terms).map(|(item, term)| equal(item, term));
            all(pairs).min((items.len() == terms.len()).into())
        }
        (Syntax::Set(items), Term::Set(members)) => same_members(items, members, equal),
        // `{}` is read as a set, and also stands for the empty dictionary.
        (Syntax::Set(items), Term::Map(entries)) if items.is_empty() => entries.is_empty().into(),
        // Any other set may stand for the keys.
        (Syntax::Set(items), Term::Map(entries)) => {
            same_members(items, entries, |item, (key, _)| equal(item, key)).min(Match::Unclear)
        }
        (Syntax::Map(items), Term::Map(entries)) => same_members(items, entries, |item, entry| {
            equal(&item.0, &entry.0).min(equal(&item.1, &entry.1))
        }),

        (Syntax::Call("set" | "frozenset", given), _) => match (&given[..], content) {
            ([], Term::Set(members)) => members.is_empty().into(),
            ([(_, inner)], Term::Set(members)) => match &inner.syntax {
                Syntax::Set(items) | Syntax::List(items) => same_members(items, members, equal),
                _ => Match::Unclear,
            },
            (_, Term::Set(_)) => Match::Unclear,
            _ => Match::No,
        },
        (Syntax::Call(name, given), Term::Node(node)) if *name == node.name => {
            fields_equal((name, given), node, words, equal)
        }
        // The code may have the class under another name, or compare a subclass as its base.
        (Syntax::Call(name, given), Term::Node(node)) if words.is_subclass(node.name, name) => {
            fields_equal((name, given), node, words, equal).min(Match::Unclear)
        }
        // `Role(2)` is a member of an `Enum`, and such a member may equal any data.
        (_, Term::Node(node)) if !node.members.is_empty() => Match::Unclear,
        // A named tuple equals a tuple, and a `TypedDict` is a dict. A run also shows the message
        // `("vote", 3)` as `vote(3)`.
        (Syntax::Call(..), Term::Tuple(_) | Term::Map(_)) => Match::Unclear,
        (Syntax::Call(name, _), Term::List(terms)) => {
            Match::from(terms.first() == Some(&Term::Text((*name).into()))).min(Match::Unclear)
        }

        (Syntax::Call("dict" | "defaultdict" | "Counter" | "OrderedDict", _), Term::Node(_)) => {
            Match::Unclear
        }
        (Syntax::Call(..), Term::Node(_) | Term::None) => Match::No,
        // These equal plain data, and so may a member of an `IntEnum` or of a `StrEnum`.
        (Syntax::Call("Fraction" | "Decimal" | "complex", _), _) => Match::Unclear,
        (Syntax::Call(_, given), _) if given.len() == 1 => {
            equal(&given[0].1, content).min(Match::Unclear)
        }
        // An object without named fields may be a container, such as a deque, or a list whose order
        // is not known because it was made of a set.
        (_, Term::Node(node)) if node.fields.iter().any(|(name, _)| name.is_empty()) => {
            Match::Unclear
        }
        // A named tuple is equal to the tuple of its fields, and a dataclass is not.
        (Syntax::Tuple(items), Term::Node(Node { fields, .. })) => {
            let pairs = items.iter().zip(fields).map(|(item, (_, term))| equal(item, term));
            all(pairs).min((items.len() == fields.len()).into()).min(Match::Unclear)
        }
        _ => Match::No,
    }
}

/// Returns whether each field of an object is what its argument in the call of a class stands for.
fn fields_equal(
    (class, given): (&str, &[(&str, Literal)]),
    object: &Node,
    words: &Vocabulary,
    equal: impl Fn(&Literal, &Term) -> Match,
) -> Match {
    let (names, terms): (Vec<_>, Vec<_>) =
        object.fields.iter().map(|(name, term)| (*name, term)).unzip();
    let Some(given) = arguments_by_field(class, given, &names, words) else {
        return Match::Unclear;
    };

    let result = all(given.into_iter().zip(terms).map(|(field, term)| equal(field, term)));
    // Two fractions or two deques can be equal although their parts differ.
    if names.contains(&"") { result.max(Match::Unclear) } else { result }
}

/// Does what [`equals`] does, for a part of an operand. [`has_form_of`] sees only the whole, so a
/// part that mistakes a text for a number, or a number for a text, is unclear here.
fn part_equals(literal: &Literal, content: &Term, words: &Vocabulary) -> Match {
    let looks_alike = match (&literal.syntax, content) {
        (Syntax::Quoted(text), _) => number(text).and_then(|number| compare(content, &number)),
        (Syntax::Bare, Term::Text(text)) => number(literal.source)
            .zip(number(text))
            .and_then(|(left, right)| compare(&left, &right)),
        _ => None,
    };

    // A constant may stand for any data. The name of a member of an `Enum` is known, though.
    let may_be_constant = matches!(literal.syntax, Syntax::Bare)
        && !matches!(content, Term::Node(node) if !node.members.is_empty())
        && words.is_constant(literal.source.rsplit('.').next().unwrap_or(literal.source));

    let result = equals(literal, content, words);
    let is_doubtful = may_be_constant || looks_alike == Some(Ordering::Equal);
    if is_doubtful { result.max(Match::Unclear) } else { result }
}

/// Returns the arguments of a call of a class in the order of an object's `fields`, or `None`
/// unless each field evidently gets one.
fn arguments_by_field<'l>(
    class: &str,
    given: &'l [(&str, Literal)],
    fields: &[&str],
    words: &Vocabulary,
) -> Option<Vec<&'l Literal>> {
    let has_positions = given.iter().any(|(keyword, _)| keyword.is_empty());
    if !has_positions || fields.contains(&"") {
        return in_field_order(given, fields);
    }

    // The fields of an object need not be in the order of its constructor's parameters.
    let parameters = words.meanings.get(class)?.parameters.as_ref()?;
    let parameters = Vec::from_iter(parameters.iter().map(String::as_str));
    let arguments = in_field_order(given, &parameters).filter(|_| given.len() == fields.len())?;
    let argument_of = |field| Some(arguments[parameters.iter().position(|name| name == field)?]);
    fields.iter().map(argument_of).collect()
}

/// Returns the name of an `Enum` and the names of its members, given the [`Node::members`].
pub(super) fn enum_of(members: &[&'static str]) -> (&'static str, Vec<&'static str>) {
    let (classes, names): (Vec<_>, _) =
        members.iter().filter_map(|name| name.split_once('.')).unzip();
    (classes.first().copied().unwrap_or_default(), names)
}

/// Returns whether `content` is what a word without quotes stands for: a value, `None`, a member of
/// an `Enum`, a class, a text or a number.
fn word_equals(word: &str, content: &Term, words: &Vocabulary) -> Match {
    let value = words.named_value(word);
    let is_constant = word.contains('.') || words.is_constant(word);
    let is_path = is_constant && number(word).is_none() && value.is_none();
    if let Some((round, proposer)) = ballot_parts(content) {
        // A class of the user may have the name and the fields of the package's.
        if word != "Ballot" && words.is_subclass("Ballot", word) {
            return Match::Yes;
        }
        return ballot_equals(word, (round, proposer), words.n);
    }
    match content {
        Term::Value(content) if value.is_some() => (value == Some(*content)).into(),
        _ if matches!(word, "None" | "-") => (*content == Term::None).into(),
        Term::None if word == "none" => Match::Unclear,
        // Where values are called by other numbers than their own, a number may mean either.
        Term::Value(content) if words.has_misleading_numbers() => {
            let is_float = matches!(number(word), Some(Term::Float(_)));
            Match::from(is_float || word == content.to_string()).min(Match::Unclear)
        }
        // Python loses the type of a value in arithmetic, and keeps its position.
        Term::Int(held)
            if words.has_misleading_numbers()
                && value.is_some_and(|value| {
                    i128::from(value.0) == *held && value.to_string() != word
                }) =>
        {
            Match::Unclear
        }
        // `Role.LEADER` may be a member of an `IntEnum`, or a constant that stands for anything.
        Term::Int(_) | Term::Float(_) | Term::Bool(_) | Term::Value(_) | Term::Process(_)
            if is_path =>
        {
            Match::Unclear
        }
        Term::Text(text) if is_path && **text != *word => Match::Unclear,
        Term::Node(Node { name, members: members @ [_, ..], .. }) => {
            member_equals(word, name, members, words)
        }
        Term::Node(object) => object_equals(word, object, words),
        // A `Counter` and a `TypedDict` are kept as plain dicts.
        Term::Map(_) if words.is_class(word) => Match::Unclear,
        // The name of a built-in class may also be a text, as in `operation = set`.
        _ if is_of_built_in_class(content, word) && *content != Term::Text(word.into()) => {
            Match::Unclear
        }
        // Python has no literal p1 or true, so their author may have meant the text.
        Term::Text(text) if **text == *word => {
            if read_id(word).is_ok() || matches!(word, "true" | "false") {
                Match::Unclear
            } else if number(word).is_some() && word != "inf" {
                // The number 1 is not the text "1".
                Match::No
            } else {
                Match::Yes
            }
        }
        _ => {
            let operand = number(word).or(value.map(Term::Value));
            (operand.and_then(|operand| compare(content, &operand)) == Some(Ordering::Equal)).into()
        }
    }
}

/// Returns whether an object that is no member of an `Enum` is what a word stands for. The answer
/// is no only if the word evidently means something else.
fn object_equals(word: &str, object: &Node, words: &Vocabulary) -> Match {
    let mut fields = object.fields.iter();
    if number(word).is_some() {
        // Only a record is known to be no number. A `Decimal` or a duration may equal one.
        let is_record = object.name != "Elapsed" && fields.all(|(name, _)| !name.is_empty());
        return if is_record { Match::No } else { Match::Unclear };
    }

    if words.is_doubtful(object.name, word) {
        return Match::Unclear;
    }
    if words.is_subclass(object.name, word) {
        return Match::Yes;
    }

    // Any other word may be the name of a constant, which often has that name as a text too.
    let has_word = fields.any(|(_, field)| field.any(&|term| *term == Term::Text(word.into())));
    let may_be_constant = !words.is_class(word) && (word.contains('.') || has_word);
    if may_be_constant { Match::Unclear } else { Match::No }
}

/// Returns true if a content is of one of Python's own classes, and `word` is the name of that.
fn is_of_built_in_class(content: &Term, word: &str) -> bool {
    matches!(
        (content, word),
        (Term::Bool(_), "bool")
            | (Term::Int(_) | Term::Bool(_) | Term::Process(_) | Term::Value(_), "int")
            | (Term::Process(_), "Process")
            | (Term::Value(_), "Value")
            | (Term::Float(_), "float")
            | (Term::Text(_), "str")
            | (Term::Tuple(_), "tuple")
            | (Term::List(_), "list")
            | (Term::Set(_), "set" | "frozenset")
            | (Term::Map(_), "dict")
    )
}

/// Returns whether `content` has the value or process `wanted`, which the user calls `name`.
pub(super) fn has(content: &Term, wanted: &Term, name: &str) -> Match {
    if *wanted == Term::Process(Process(0)) && content.any(&is_lowest_ballot) {
        return Match::Unclear;
    }

    // As for `=`, a word is also the text, and a number or a process is not.
    let is_text = |term: &Term| matches!(term, Term::Text(text) if **text == *name);
    if content.any(&|term| term == wanted) || number(name).is_none() && content.any(&is_text) {
        return Match::Yes;
    }

    // Python loses the type of a value in arithmetic, and formats it as its number.
    let formatted = match wanted {
        Term::Value(Value(number)) | Term::Process(Process(number)) => number.to_string(),
        _ => name.into(),
    };
    let may_be_meant = |term: &Term| match term {
        Term::Text(text) => {
            let mut parts = text.split(|letter: char| !letter.is_alphanumeric());
            is_text(term)
                || text.contains(&formatted)
                || parts.any(|part| part.eq_ignore_ascii_case(name))
        }
        // A term has the name of a member of an `Enum`, and not the data that it stands for.
        Term::Node(Node { members: [_, ..], .. }) => true,
        // A range has only its ends, and bytes are kept as a text.
        Term::Node(Node { name: "range" | "bytes", .. }) => true,
        _ => compare(term, wanted) == Some(Ordering::Equal),
    };
    Match::from(content.any(&may_be_meant) || has_hidden_object(content)).min(Match::Unclear)
}

/// Returns true if a content has an object of replayed code, of which a state keeps only the class.
pub(super) fn has_hidden_object(content: &Term) -> bool {
    content.any(&|term| matches!(term, Term::Node(Node { name: "object", .. })))
}

/// Returns true for the lowest ballot, which has no proposer although it is stored with p0.
fn is_lowest_ballot(content: &Term) -> bool {
    ballot_parts(content) == Some((0, 0))
}

/// Returns true for the lowest ballot and for an epoch, whose stored proposer means nothing.
pub(super) fn may_lack_proposer(content: &Term, n: u16) -> bool {
    is_lowest_ballot(content) || ballot_parts(content).is_some_and(|(_, proposer)| proposer >= n)
}

/// Returns the round and the proposer of a ballot of the package.
fn ballot_parts(content: &Term) -> Option<(i128, u16)> {
    let Term::Node(Node { name: "Ballot", fields, .. }) = content else { return None };
    match fields[..] {
        [("round", Term::Int(round)), ("proposer", Term::Process(who))] => Some((round, who.0)),
        _ => None,
    }
}

/// Returns whether `word` names a ballot as a run shows it: `2.1`, or `none` for the lowest.
fn ballot_equals(word: &str, (round, proposer): (i128, u16), n: u16) -> Match {
    let parts = word
        .split_once('.')
        .map(|(round, proposer)| (round.parse::<i128>(), proposer.parse::<u16>()));
    let is_epoch = proposer >= n;
    match (word, parts) {
        // An epoch has no proposer, and a run shows only its round.
        _ if (is_epoch || round == 0) && word.parse::<i128>().is_ok_and(|named| named > 0) => {
            (word == round.to_string()).into()
        }
        (_, Some((Ok(named_round), _))) if is_epoch && named_round == round => Match::Unclear,
        (_, Some((Ok(named_round), Ok(named_proposer)))) if named_proposer < n => {
            ((round, proposer) == (named_round, named_proposer)).into()
        }
        ("Ballot", _) => Match::Yes,
        ("none", _) => (round == 0).into(),
        ("None" | "-", _) => Match::from(round == 0).min(Match::Unclear),
        // Another number may mean the round, or name a proposer that does not exist.
        _ if number(word).is_some() => Match::Unclear,
        _ => Match::No,
    }
}

/// Returns whether some content of the same type as `content` could equal `literal`, as no set
/// equals a word. Returns `None` if that says nothing, because either may stand for "nothing yet".
pub(super) fn has_form_of(literal: &Literal, content: &Term, words: &Vocabulary) -> Option<bool> {
    let is_container =
        matches!(content, Term::Tuple(_) | Term::List(_) | Term::Set(_) | Term::Map(_));
    Some(match (&literal.syntax, content) {
        (_, Term::None) => return None,
        (Syntax::Bare, _) if matches!(literal.source, "None" | "-") => return None,
        (Syntax::Bare, Term::Node(_)) if number(literal.source).is_some() => {
            ballot_parts(content).is_some()
        }
        (_, Term::Node(object)) => has_form_of_object(literal, object, words),
        (Syntax::Call("set" | "frozenset", _), _) => matches!(content, Term::Set(_)),
        (Syntax::Call(..), _) => matches!(content, Term::Tuple(_) | Term::Map(_)),
        (Syntax::Bare | Syntax::Quoted(_), _) if is_container => false,
        // No text equals a number, although "200" and 200 look alike.
        (Syntax::Quoted(_), _) => matches!(content, Term::Text(_) | Term::Value(_)),
        (Syntax::Bare, Term::Text(_)) => number(literal.source).is_none(),
        // A value has a name, and no number beyond the last value.
        (Syntax::Bare, Term::Value(_))
            if words.named_value(literal.source).is_none()
                && literal.source.parse().is_ok_and(|index: usize| index >= words.values.len()) =>
        {
            false
        }
        (Syntax::Bare, _) => {
            let source = literal.source;
            number(source).is_some() || words.named_value(source).is_some() || source.contains('.')
        }
        (Syntax::Set(items), Term::Set(members)) | (Syntax::List(items), Term::List(members))
            if !items.is_empty() =>
        {
            members.first()?;
            let is_foreign = |item| members.iter().all(|member| is_no_such(item, member, words));
            !items.iter().any(is_foreign)
        }
        (Syntax::Tuple(items), Term::Tuple(parts)) => {
            !items.iter().zip(parts).any(|(item, part)| is_no_such(item, part, words))
        }
        (Syntax::Tuple(_), _) => false,
        (Syntax::List(_), _) => matches!(content, Term::List(_)),
        (Syntax::Set(_) | Syntax::Map(_), _) => matches!(content, Term::Set(_) | Term::Map(_)),
    })
}

/// Returns true if `content` is a value or a process, and `literal` is a word or a number that no
/// value or process has.
fn is_no_such(literal: &Literal, content: &Term, words: &Vocabulary) -> bool {
    let is_beyond = literal.source.parse().is_ok_and(|id: u64| id >= words.n.into());
    match (&literal.syntax, content) {
        (Syntax::Bare, Term::Process(_)) if is_beyond => true,
        (Syntax::Bare, Term::Value(_) | Term::Process(_)) => {
            has_form_of(literal, content, words) == Some(false)
        }
        _ => false,
    }
}

/// Returns whether an object of some class could equal a literal that is no number.
fn has_form_of_object(literal: &Literal, object: &Node, words: &Vocabulary) -> bool {
    let is_record =
        object.members.is_empty() && object.fields.iter().all(|(name, _)| !name.is_empty());
    if !is_record {
        return true;
    }

    let word = literal.source;
    match literal.syntax {
        Syntax::Call(class, _) => class == object.name || words.is_class(class),
        Syntax::Tuple(_) => true,
        Syntax::Bare => word == "none" || words.is_class(word),
        Syntax::Quoted(_) | Syntax::List(_) | Syntax::Set(_) | Syntax::Map(_) => false,
    }
}

/// Returns whether `word`, such as `LEADER` or `Role.LEADER`, names the member `held` of an `Enum`.
fn member_equals(word: &str, held: &str, members: &[&'static str], words: &Vocabulary) -> Match {
    let (class, names) = enum_of(members);
    let (given_class, member) = word.rsplit_once('.').unwrap_or((class, word));
    // Another class may be an alias, or an `IntEnum` whose member has the same number.
    if given_class.rsplit('.').next() != Some(class) {
        return Match::Unclear;
    }

    // Of two classes with one name, only the members show which one a state has.
    if word.contains('.') && words.is_doubtful(class, given_class) {
        let is_held = |name: &String| names.contains(&name.as_str());
        let given = words.members(given_class).unwrap_or_default();
        if given.len() != names.len() || !given.iter().all(is_held) || words.has_twin(given_class) {
            return Match::Unclear;
        }
    }
    find_variant(member, &names).map_or(Match::Unclear, |index| (names[index] == held).into())
}

/// Reads an integer, a float, a truth value or a process.
pub(super) fn number(word: &str) -> Option<Term> {
    if let Ok(integer) = word.parse() {
        return Some(Term::Int(integer));
    }
    if let Some(truth) = read_bool(word) {
        return Some(Term::Int(truth.into()));
    }
    if let Ok(id) = read_id(word) {
        return Some(Term::Int(id.into()));
    }

    // Rust also reads words such as `nan` and `Infinity` as floats. Here they are names.
    let has_digit = word.contains(|letter: char| letter.is_ascii_digit());
    if !has_digit && !matches!(word, "inf" | "-inf") {
        return None;
    }
    word.parse::<f64>().ok().map(|float| Term::Float(float.to_bits()))
}

/// Compares two numbers without rounding. Returns `None` if either term is no number.
pub(super) fn compare(left: &Term, right: &Term) -> Option<Ordering> {
    // The nearest float decides unless both have the same, and then the exact integers do.
    let key = |term: &Term| {
        let integer: i128 = match *term {
            Term::Float(bits) => return Some((f64::from_bits(bits), f64::from_bits(bits) as i128)),
            Term::Int(number) => number,
            Term::Bool(truth) => truth.into(),
            Term::Process(process) => process.0.into(),
            Term::Value(value) => value.0.into(),
            _ => return None,
        };
        Some((integer as f64, integer))
    };
    key(left)?.partial_cmp(&key(right)?)
}
