//! Frozen Python values: immutable trees that the engines compare, rename and print without Python.
//!
//! Two states are merged in a search exactly if their trees are equal. So a tree keeps all that
//! code could tell apart, such as the type of a number, with one exception: the children of sets
//! and dicts are sorted. The package makes up for that by running code in each order that it could
//! observe (`_freezing/orders.py`). The *join* of two trees that differ only in order is a tree
//! that stands for both.
//!
//! To *rename* is to exchange processes, values or ballots, by which the engines exploit symmetry.
//! A *term* is the library's form of a value for reports. It is *shown* to people, or *exact* for
//! traces.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::Arc;

use quorate::kernel::{
    Bits, Coded, DataType, DecodeError, Domain, Form, Message, Process, Reader, Reflect, Renamed,
    Renaming, Style, Term, Value, Writer, engine,
};
use rustc_hash::FxBuildHasher;

use crate::statics::{leak, leak_list};

/// The key of the class `CallNumber` of `_api/remote_calls.py`.
const CALL_NUMBER: &str = "(number)";

/// A frozen Python value. Types are kept exactly, so `1`, `True` and `Value(1)` differ.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) enum Tree {
    #[default]
    None,
    Bool(bool),
    Int(i64),
    Process(Process),
    Value(Value),
    Text(Arc<str>),
    Node(Node),
    /// The bits of a `float` that is not NaN.
    Float(u64),
    /// The first child of an [object](Kind::Object).
    Class(Arc<Class>),
    /// A `Ballot`, by its [key](engine::ballot_key).
    Ballot(u64),
    /// An `Instant`, by its [parts](engine::instant_parts). Trees compare those, and not times.
    Instant(u16, i64),
}

/// What is known of the class of an object, or of a constant such as a member of an `Enum`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Class {
    /// The name under which the codec restores its objects. What follows a `#` only tells apart
    /// classes of one name.
    pub(crate) key: &'static str,
    /// The names of the fields of a dataclass or a named tuple.
    pub(crate) fields: &'static [&'static str],
    /// All members of the `Enum`, written as `Role.LEADER`, if this is one of them.
    pub(crate) members: &'static [&'static str],
}

impl Class {
    pub(crate) fn new(key: &str, fields: &[String], members: &[String]) -> Self {
        Self { key: leak(key), fields: leak_list(fields), members: leak_list(members) }
    }
}

impl Hash for Class {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key.hash(state);
    }
}

/// The Python type of a tree with children.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Kind {
    Tuple,
    List,
    /// Its children are sorted.
    Set,
    /// Its children are sorted.
    FrozenSet,
    /// The attributes of an object. Its children are names and values in turn, sorted by name.
    Record,
    /// A `dict` whose order is forgotten. Its children are keys and values in turn, sorted by key.
    Dict,
    /// A `dict` in its order of insertion.
    OrderedDict,
    /// A tuple that was made of a set, so that its children could be in any other order.
    UnorderedTuple,
    /// A list that was made of a set.
    UnorderedList,
    /// An instance of another class. Its children are the name of the class and its content.
    Object,
}

const KINDS: [Kind; 10] = [
    Kind::Tuple,
    Kind::List,
    Kind::Set,
    Kind::FrozenSet,
    Kind::Record,
    Kind::Dict,
    Kind::OrderedDict,
    Kind::UnorderedTuple,
    Kind::UnorderedList,
    Kind::Object,
];

impl Kind {
    /// Returns the kind that has the same type in Python, and no order.
    fn unordered(self) -> Self {
        match self {
            Self::Tuple => Self::UnorderedTuple,
            Self::List => Self::UnorderedList,
            Self::OrderedDict => Self::Dict,
            kind => kind,
        }
    }

    /// Returns the number of children that make one item.
    fn width(self) -> usize {
        match self {
            Self::Record | Self::Dict | Self::OrderedDict | Self::Object => 2,
            _ => 1,
        }
    }
}

/// A shared tree with children.
#[derive(Clone)]
pub(crate) struct Node(Arc<NodeData>);

struct NodeData {
    kind: Kind,
    children: Box<[Tree]>,
    hash: u64,
    summary: Summary,
}

/// Facts about a whole tree, computed once.
#[derive(Clone, Copy, Default)]
pub(crate) struct Summary {
    pub(crate) has_processes: bool,
    pub(crate) has_values: bool,
    /// Whether it holds a `CallNumber` of `_api/remote_calls.py`.
    has_call_numbers: bool,
    pub(crate) has_instants: bool,
    /// The number of nodes, leaves included.
    pub(crate) size: u64,
    /// The greatest magnitude of an `int`.
    pub(crate) magnitude: u64,
    /// The key of the largest ballot, or 0.
    pub(crate) ballot: u64,
}

impl Node {
    pub(crate) fn kind(&self) -> Kind {
        self.0.kind
    }
}

impl PartialEq for Node {
    fn eq(&self, Self(right): &Self) -> bool {
        let Self(left) = self;
        if Arc::ptr_eq(left, right) {
            return true;
        }
        // The hashes only settle most comparisons early. Equal ones are never taken on trust.
        left.hash == right.hash && left.kind == right.kind && left.children == right.children
    }
}

impl Eq for Node {}

impl Ord for Node {
    fn cmp(&self, other: &Self) -> Ordering {
        if Arc::ptr_eq(&self.0, &other.0) {
            return Ordering::Equal;
        }
        (self.0.kind, &self.0.children).cmp(&(other.0.kind, &other.0.children))
    }
}

impl PartialOrd for Node {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Node {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.0.hash);
    }
}

impl Tree {
    /// Creates a tree with children, sorting those of a set or a dictionary.
    pub(crate) fn node(kind: Kind, mut children: Vec<Self>) -> Self {
        match kind {
            Kind::Set | Kind::FrozenSet => children.sort_unstable(),
            Kind::Record | Kind::Dict => children.as_chunks_mut::<2>().0.sort_unstable(),
            _ => {}
        }
        Self::unsorted(kind, children)
    }

    /// Creates a tree with children in the given order, and computes its summary and its hash.
    fn unsorted(kind: Kind, children: Vec<Self>) -> Self {
        let mut summary = Summary { size: 1, ..Summary::default() };
        for child in &children {
            let part = child.summary();
            summary.has_processes |= part.has_processes;
            summary.has_values |= part.has_values;
            summary.has_call_numbers |= part.has_call_numbers;
            summary.has_instants |= part.has_instants;
            summary.size = summary.size.saturating_add(part.size);
            summary.magnitude = summary.magnitude.max(part.magnitude);
            summary.ballot = summary.ballot.max(part.ballot);
        }

        let hash = FxBuildHasher.hash_one((kind, &children));
        Self::Node(Node(Arc::new(NodeData { kind, children: children.into(), hash, summary })))
    }

    pub(crate) fn tuple(children: impl IntoIterator<Item = Self>) -> Self {
        Self::node(Kind::Tuple, children.into_iter().collect())
    }

    /// Creates a dictionary of attributes from pairs of a name and a value, in any order.
    pub(crate) fn dict(entries: impl IntoIterator<Item = [Self; 2]>) -> Self {
        Self::node(Kind::Record, entries.into_iter().flatten().collect())
    }

    pub(crate) fn kind(&self) -> Option<Kind> {
        if let Self::Node(node) = self { Some(node.0.kind) } else { None }
    }

    /// Returns the children; a leaf has none.
    pub(crate) fn children(&self) -> &[Self] {
        if let Self::Node(node) = self { &node.0.children } else { &[] }
    }

    /// Returns the keys and values of a dictionary.
    pub(crate) fn entries(&self) -> &[[Self; 2]] {
        self.children().as_chunks().0
    }

    /// Returns the value of an attribute, if this is a dictionary of attributes.
    pub(crate) fn attribute(&self, name: &str) -> Option<&Self> {
        self.entries().iter().find(|[key, _]| key.text() == name).map(|[_, value]| value)
    }

    /// Returns a field of a named tuple, if this is one that has it.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        let [Self::Class(class), content] = self.children() else { return None };
        let index = class.fields.iter().position(|field| *field == name)?;
        content.children().get(index)
    }

    /// Returns the content of a `str`, or the key of a class. For anything else it is empty.
    pub(crate) fn text(&self) -> &str {
        match self {
            Self::Text(text) => text,
            Self::Class(class) => class.key,
            _ => "",
        }
    }

    /// Returns true for the name of an attribute that the package keeps for itself, and that is not
    /// shown. Such a name is in parentheses: see `_execution/compiled/tasks.py`.
    pub(crate) fn is_reserved(&self) -> bool {
        self.text().starts_with('(')
    }

    /// Returns the number of an `int` or of one of its subclasses.
    pub(crate) fn number(&self) -> Option<i64> {
        match *self {
            Self::Bool(truth) => Some(truth.into()),
            Self::Int(number) => Some(number),
            Self::Process(Process(number)) | Self::Value(Value(number)) => Some(number.into()),
            Self::None
            | Self::Text(_)
            | Self::Node(_)
            | Self::Float(_)
            | Self::Class(_)
            | Self::Ballot(_)
            | Self::Instant(..) => None,
        }
    }

    pub(crate) fn summary(&self) -> Summary {
        let leaf = Summary { size: 1, ..Summary::default() };
        match self {
            Self::Node(node) => node.0.summary,
            Self::Process(_) => Summary { has_processes: true, ..leaf },
            Self::Value(_) => Summary { has_values: true, ..leaf },
            Self::Ballot(key) => Summary { ballot: *key, ..leaf },
            Self::Instant(..) => Summary { has_instants: true, ..leaf },
            Self::Int(number) => Summary { magnitude: number.unsigned_abs(), ..leaf },
            Self::Text(text) => Summary { size: 1 + text.len() as u64 / 8, ..leaf },
            Self::Class(class) => Summary { has_call_numbers: class.key == CALL_NUMBER, ..leaf },
            Self::None | Self::Bool(_) | Self::Float(_) => leaf,
        }
    }

    /// Returns the tree as Python's `==` sees it: integers are plain, and dicts have no order.
    pub(crate) fn with_plain_ints(&self) -> Self {
        if let Some(number) = self.number() {
            return Self::Int(number);
        }
        let Some(kind) = self.kind() else { return self.clone() };

        let kind = if kind == Kind::OrderedDict { Kind::Dict } else { kind };
        Self::node(kind, self.children().iter().map(Self::with_plain_ints).collect())
    }

    /// Returns this tree, with those containers unordered whose order differs in `partner`. Returns
    /// `None` if the two differ in more than order and the subclasses of their integers.
    ///
    /// For example, the join of `[1, 2]` and `[2, 1]` is an unordered list. Later steps that read
    /// it are run in both orders, so it stands for both lists.
    pub(crate) fn join(&self, partner: &Self) -> Option<Self> {
        let is_same_number = || self.number().is_some() && self.number() == partner.number();
        if self == partner || is_same_number() {
            return Some(self.clone());
        }

        let kind = self.kind()?;
        let partner_kind = partner.kind()?;
        let length = self.children().len();
        if kind.unordered() != partner_kind.unordered() || length != partner.children().len() {
            return None;
        }

        // The items are paired greedily. If that misses a pairing, there is no join, and the class
        // is refused or keeps its order. So it cannot make a verdict false.
        let mut unmatched: Vec<_> = partner.children().chunks(kind.width()).collect();
        let mut children = Vec::with_capacity(length);
        let mut is_reordered = false;
        for item in self.children().chunks(kind.width()) {
            let (index, joined) = best_join(item, &unmatched)?;
            if index > 0 || partner_kind != kind {
                is_reordered = true;
            }
            unmatched.remove(index);
            children.extend(joined);
        }
        Some(Self::node(if is_reordered { kind.unordered() } else { kind }, children))
    }

    /// Returns the tree with its ordered dicts made ordinary. `node` may sort them, or not.
    pub(crate) fn with_plain_dicts(&self, node: fn(Kind, Vec<Self>) -> Self) -> Self {
        let Some(kind) = self.kind() else { return self.clone() };
        let kind = if kind == Kind::OrderedDict { Kind::Dict } else { kind };
        node(kind, self.children().iter().map(|child| child.with_plain_dicts(node)).collect())
    }

    /// Returns a `dict`, a `set`, a `defaultdict` or a `Counter` with only the keys that are kept.
    /// Any other tree stays as it is.
    pub(crate) fn with_keys(&self, is_kept: &dyn Fn(&Self) -> bool) -> Self {
        match (self.kind(), self.children()) {
            (Some(kind @ (Kind::Dict | Kind::OrderedDict | Kind::Set)), children) => {
                let kept = children.chunks(kind.width()).filter(|item| is_kept(&item[0]));
                Self::unsorted(kind, kept.flatten().cloned().collect())
            }
            (Some(Kind::Object), [class, content])
                if matches!(class.text().split('#').next(), Some("defaultdict" | "Counter")) =>
            {
                Self::unsorted(Kind::Object, vec![class.clone(), content.with_keys(is_kept)])
            }
            _ => self.clone(),
        }
    }

    /// Returns the tree with its processes, values and ballots renamed, and its sets sorted again.
    pub(crate) fn renamed(&self, by: &Renaming) -> Self {
        if by.is_of_calls() {
            return self.with_call_numbers(by);
        }
        if by.is_of_instants() {
            return self.with_instants(by);
        }

        match self {
            Self::Process(process) => Self::Process(by.process(*process)),
            Self::Value(value) => Self::Value(by.value(*value)),
            Self::Ballot(key) => {
                let mut ballot = engine::ballot_with_key(*key);
                ballot.rename(by);
                Self::Ballot(engine::ballot_key(ballot))
            }
            Self::Node(Node(node)) => {
                // The summary shows if nothing below can change. A ballot names its process, so
                // any renaming may change it.
                let has_names = node.summary.has_processes || node.summary.has_values;
                let may_change = node.summary.ballot != 0 || (has_names && !by.is_of_ballots());
                if !may_change {
                    return self.clone();
                }

                let children: Vec<_> =
                    node.children.iter().map(|child| child.renamed(by)).collect();
                if *children == *node.children {
                    // The node stays shared, which saves memory and makes comparisons fast.
                    return self.clone();
                }
                Self::node(node.kind, children)
            }
            _ => self.clone(),
        }
    }

    /// Returns the tree with the variables that a renaming gives to its instants. Those ascend in
    /// the order of the visit, so sorted children stay sorted.
    fn with_instants(&self, by: &Renaming) -> Self {
        match self {
            Self::Instant(variable, ticks) => {
                let mut instant = engine::instant(*variable, *ticks);
                instant.rename(by);
                let (variable, ticks) = engine::instant_parts(instant);
                Self::Instant(variable, ticks)
            }
            Self::Node(Node(node)) if node.summary.has_instants => {
                let children = node.children.iter().map(|child| child.with_instants(by));
                Self::unsorted(node.kind, children.collect())
            }
            _ => self.clone(),
        }
    }

    /// Returns the tree with the numbers that a renaming gives to its calls.
    fn with_call_numbers(&self, by: &Renaming) -> Self {
        let Some(kind) = self.kind().filter(|_| self.summary().has_call_numbers) else {
            return self.clone();
        };

        if let [class @ Self::Class(_), content] = self.children()
            && class.text() == CALL_NUMBER
            && let [Self::Process(caller), Self::Int(boot), Self::Int(index)] = content.children()
        {
            let number = by.call_number(*caller, (*boot as u64) << 32 | *index as u64);
            let fields = [Self::Process(*caller), Self::Int(0), Self::Int(number as i64)];
            return Self::unsorted(kind, vec![class.clone(), Self::tuple(fields)]);
        }
        Self::node(kind, self.children().iter().map(|child| child.with_call_numbers(by)).collect())
    }
}

/// Returns the index of a candidate that has a join with an item, and that join. An item is a
/// member of a container, or a key with its value.
///
/// It prefers the first join that leaves the item as it is, because any other forgets an order.
fn best_join(item: &[Tree], candidates: &[&[Tree]]) -> Option<(usize, Vec<Tree>)> {
    let mut first = None;
    for (index, candidate) in candidates.iter().enumerate() {
        let parts = item.iter().zip(*candidate).map(|(part, partner)| part.join(partner));
        let Some(joined) = parts.collect::<Option<Vec<_>>>() else { continue };
        if joined == item {
            return Some((index, joined));
        }
        if first.is_none() {
            first = Some((index, joined));
        }
    }
    first
}

impl Renamed for Tree {
    fn rename(&mut self, by: &Renaming) {
        *self = self.renamed(by);
    }
}

/// Returns true if a text can be shown without quotes, because it reads as nothing else.
fn is_plain_word(text: &str) -> bool {
    let is_process = text.strip_prefix('p').is_some_and(|id| id.parse::<u16>().is_ok());
    text.starts_with(char::is_alphabetic)
        && text.chars().all(|letter| letter.is_alphanumeric() || letter == '_' || letter == '-')
        && !is_process
        && !["None", "True", "False", "true", "false"].contains(&text)
}

/// The shown form is much like `repr`, but words have no quotes.
impl Reflect for Tree {
    fn to_term(&self, form: Form) -> Term {
        let is_shown = form == Form::Shown;
        match self {
            Self::None => Term::None,
            Self::Bool(truth) if is_shown => Term::words(if *truth { "True" } else { "False" }),
            Self::Bool(truth) => Term::Bool(*truth),
            Self::Int(number) => Term::Int((*number).into()),
            Self::Float(bits) => Term::Float(*bits),
            Self::Ballot(key) => engine::ballot_with_key(*key).to_term(form),
            Self::Instant(variable, ticks) => engine::instant(*variable, *ticks).to_term(form),
            Self::Process(process) => Term::Process(*process),
            Self::Value(value) => Term::Value(*value),
            Self::Text(text) if is_shown && is_plain_word(text) => Term::words(text.to_string()),
            Self::Text(_) | Self::Class(_) => Term::Text(self.text().into()),
            Self::Node(node) => container_term(self, node.kind(), form),
        }
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}

/// Returns the term of a tree with children.
fn container_term(tree: &Tree, kind: Kind, form: Form) -> Term {
    let is_shown = form == Form::Shown;
    let children = || tree.children().iter().map(|child| child.to_term(form)).collect();
    match kind {
        Kind::UnorderedTuple | Kind::UnorderedList if !is_shown && tree.children().len() > 1 => {
            Term::node("unordered", vec![("", Term::List(children()))])
        }
        Kind::Tuple | Kind::UnorderedTuple => Term::Tuple(children()),
        Kind::List | Kind::UnorderedList => Term::List(children()),
        Kind::Set | Kind::FrozenSet => Term::Set(children()),
        // A trace must not depend on the attributes whose order a check has come to keep.
        Kind::OrderedDict => Tree::node(Kind::Dict, tree.children().to_vec()).to_term(form),
        Kind::Record | Kind::Dict => {
            let entry = |[key, value]: &[Tree; 2]| (key.to_term(form), value.to_term(form));
            let is_hidden = |key: &Tree| is_shown && kind == Kind::Record && key.is_reserved();
            let shown = tree.entries().iter().filter(|[key, _]| !is_hidden(key));
            Term::Map(shown.map(entry).collect())
        }
        Kind::Object => match tree.children() {
            [class, content] => object_term(class, content, form),
            _ => Term::List(children()),
        },
    }
}

/// Returns the term of an object. Only the exact form has the names of positional fields.
fn object_term(class: &Tree, content: &Tree, form: Form) -> Term {
    // The name of an action or of an operation is a plain text in the place of a class.
    let (key, field_names, members) = match class {
        Tree::Class(class) => (class.key, class.fields, class.members),
        text => (leak(text.text()), &[][..], &[][..]),
    };
    let name = key.split('#').next().unwrap_or_default();

    // The codec keeps an `int` of more than 64 bits as its hexadecimal digits.
    if let ("int", [Tree::Text(digits)]) = (name, content.children())
        && let Ok(number) = i128::from_str_radix(&digits.replacen("0x", "", 1), 16)
    {
        return Term::Int(number);
    }

    let mut fields = Vec::new();
    match content.kind() {
        // These are equal to the plain `dict` that they hold.
        Some(Kind::Dict | Kind::OrderedDict) if matches!(name, "defaultdict" | "Counter") => {
            return content.to_term(form);
        }
        // A constant, such as a member of an `Enum`, has no content.
        None => {}
        Some(Kind::Tuple) => {
            let names = if form == Form::Exact { field_names } else { &[] };
            for (index, field) in content.children().iter().enumerate() {
                // The attributes of a library's exception would bury its message.
                let is_of_exception =
                    field.children().first().map(Tree::text) == Some("(attributes)");
                if is_of_exception && form == Form::Shown && index > 0 {
                    continue;
                }
                fields.push((names.get(index).copied().unwrap_or(""), field.to_term(form)));
            }
        }
        Some(Kind::Record) => {
            for [attribute, value] in content.entries() {
                fields.push((leak(attribute.text()), value.to_term(form)));
            }
        }
        Some(_) => fields.push(("", content.to_term(form))),
    }
    Term::Node(quorate::kernel::Node { name, fields, members })
}

impl Tree {
    /// Returns the name and the value of a `Keyword` of `_api/waits.py`, if this is one.
    fn keyword(&self) -> Option<(&str, &Self)> {
        let [Self::Class(class), content] = self.children() else { return None };
        let [name, value] = content.children() else { return None };
        (class.key == "(keyword)").then(|| (name.text(), value))
    }

    /// Writes a `Request` of `_api/remote_calls.py` as `get(x)`, and its `Reply` as `get returns
    /// 1`.
    fn call_term(&self) -> Option<Term> {
        let [Self::Class(class), content] = self.children() else { return None };
        let shown = |tree: &Self| Term::shown(&tree.with_plain_dicts(Self::unsorted));
        let words = |text: &str| Term::words(text.to_owned());

        // The first field of both is the number of the call, which is not shown.
        let parts = match (class.key.split('#').next()?, content.children()) {
            ("(request)", [_, method, arguments]) => {
                let mut parts = vec![words(method.text()), words("(")];
                for (index, argument) in arguments.children().iter().enumerate() {
                    if index > 0 {
                        parts.push(words(", "));
                    }
                    match argument.keyword() {
                        Some((name, value)) => {
                            parts.extend([words(name), words("="), shown(value)])
                        }
                        None => parts.push(shown(argument)),
                    }
                }
                parts.push(words(")"));
                parts
            }
            ("(reply)", [_, method, Self::None, Self::None]) => {
                vec![words(method.text()), words(" returns")]
            }
            ("(reply)", [_, method, result, Self::None]) => {
                vec![words(method.text()), words(" returns "), shown(result)]
            }
            ("(reply)", [_, method, _, error]) => {
                vec![words(method.text()), words(" raises "), shown(error)]
            }
            _ => return None,
        };
        Some(Term::Phrase(parts))
    }
}

impl Debug for Tree {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Term::shown(self).fmt(out)
    }
}

impl Message for Tree {
    /// Writes `("vote", 1)` as `vote(1)`, like an instance of a class. A dict shows its order.
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        if let Some(term) = self.call_term() {
            return term.text(Style::Full, name);
        }
        let term = match (Term::shown(&self.with_plain_dicts(Self::unsorted)), self.children()) {
            (Term::Tuple(mut elements), [Self::Text(_), _, ..]) => {
                Term::Phrase(vec![elements.remove(0), Term::Tuple(elements)])
            }
            (term, _) => term,
        };
        term.text(Style::Full, name)
    }

    /// Counts a value by its domain, a `bool` as one bit, and a number or a process as 16 bits.
    fn cost_bits(&self, _to: Process, domain: Domain) -> u64 {
        match self {
            Self::Value(_) => domain.width().into(),
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Process(_) => 16,
            Self::Ballot(_) => 32,
            Self::Instant(..) => 64,
            _ => self.children().iter().map(|child| child.cost_bits(_to, domain)).sum(),
        }
    }
}

/// A Python object has no layout in bits. The package refuses questions about bit flips.
impl Bits for Tree {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

/// A tree is encoded as a tag and its content. The tags 6 to 15 are nodes, in the order of `KINDS`.
impl Coded for Tree {
    fn encode(&self, to: &mut Writer<'_>) {
        match self {
            Self::None => to.number(0),
            Self::Bool(truth) => (1u8, *truth).encode(to),
            Self::Int(number) => (2u8, *number).encode(to),
            Self::Process(process) => (3u8, process.0).encode(to),
            Self::Value(value) => (4u8, value.0).encode(to),
            Self::Text(text) => (5u8, text.to_string()).encode(to),
            Self::Node(node) => {
                (6 + node.0.kind as u8).encode(to);
                to.all(node.0.children.iter());
            }
            Self::Float(bits) => (16u8, *bits).encode(to),
            Self::Ballot(key) => (18u8, *key).encode(to),
            Self::Instant(variable, ticks) => (19u8, *variable, *ticks).encode(to),
            Self::Class(class) => {
                let owned = |names: &[&str]| Vec::from_iter(names.iter().map(ToString::to_string));
                (17u8, class.key.to_owned(), owned(class.fields), owned(class.members)).encode(to);
            }
        }
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(match u8::decode(from)? {
            0 => Self::None,
            1 => Self::Bool(Coded::decode(from)?),
            2 => Self::Int(Coded::decode(from)?),
            3 => Self::Process(Process(Coded::decode(from)?)),
            4 => Self::Value(Value(Coded::decode(from)?)),
            5 => Self::Text(String::decode(from)?.into()),
            16 => Self::Float(Coded::decode(from)?),
            17 => {
                let (key, fields, members): (String, Vec<_>, Vec<_>) = Coded::decode(from)?;
                Self::Class(Class::new(&key, &fields, &members).into())
            }
            18 => Self::Ballot(Coded::decode(from)?),
            19 => Self::Instant(Coded::decode(from)?, Coded::decode(from)?),
            tag => Self::node(*KINDS.get(usize::from(tag) - 6).ok_or(DecodeError)?, from.all()?),
        })
    }
}
