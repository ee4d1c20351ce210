//! Reads "can this happen?" as a requirement, such as `never accepted has 0 then accepted has 1`.

use std::cell::Cell;
use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock, PoisonError};

use quorate_kernel::any::{Facts, Truth};
use quorate_kernel::{Process, Value, simplify_debug, substitute_names};
use quorate_simulator::semantics::ValueNames;
use quorate_trace::text::hint;

use crate::error::{Error, Result, refuse};
use crate::experiment::Experiment;
use crate::script::read_id;
use crate::verdict::Note;

/// Begins the name of a requirement which asks whether something can happen.
pub const NEVER: &str = "never ";

/// The most contents of a field that are listed if a test of it is never true.
const LISTED_MAX: usize = 8;

const COMPARISONS: [(&str, &[Ordering]); 4] =
    [("<", &[Less]), ("<=", &[Less, Equal]), (">", &[Greater]), (">=", &[Greater, Equal])];

/// Clauses that are all true at one time.
#[derive(Debug)]
pub(crate) struct Condition {
    pub(crate) name: &'static str,
    clauses: Vec<Clause>,
    /// The atoms of all clauses. Fact k says that atom k is true.
    atoms: Vec<Atom>,
    values: ValueNames,
    /// Whether a plain number may stand for a value, as in a user's protocol.
    has_plain_values: bool,
    /// A field with a content of which its test cannot tell. Nothing is then proved.
    pub(crate) ambiguous: OnceLock<(&'static str, String)>,
}

/// Atoms that become true one after the other at one process.
#[derive(Debug)]
struct Clause {
    text: &'static str,
    who: Who,
    atoms: std::ops::Range<usize>,
}

#[derive(Debug)]
enum Who {
    Named(Process),
    AtLeast(usize),
}

#[derive(Debug)]
enum Atom {
    /// The rule with this bit fires.
    Rule(u64),
    Field {
        name: &'static str,
        test: Test,
        /// What the field has held, until it has been what the test names.
        others: Mutex<Option<BTreeSet<String>>>,
    },
}

#[derive(Debug)]
enum Test {
    Is(&'static str),
    IsNot(&'static str),
    Compares(&'static [Ordering], f64),
    Has(Value),
}

impl Condition {
    /// Reads a requirement's name about a protocol whose states have these fields.
    pub(super) fn read(name: &str, about: &Experiment, fields: &[&'static str]) -> Result<Self> {
        let name: &'static str = name.to_owned().leak();
        let (mut clauses, mut atoms) = (Vec::new(), Vec::new());
        for clause in name[NEVER.len()..].split(" and ") {
            let prefix = clause.split_once(':').filter(|(who, _)| !who.trim().contains(' '));
            let (who, text) = prefix.map_or(("1", clause), |(who, text)| (who.trim(), text.trim()));
            let n = about.everyone().n;
            let who = match (who.parse(), read_id(who)) {
                (Ok(count), _) if (1..=n.into()).contains(&count) => Who::AtLeast(count),
                (Err(_), Ok(id)) if id < n => Who::Named(Process(id)),
                _ => refuse!("require" => "{who:?} is no process, and no number from 1 to {n}"),
            };
            let first = atoms.len();
            for atom in text.split(" then ") {
                atoms.push(Atom::read(atom.trim(), about, fields)?);
            }
            clauses.push(Clause { text, who, atoms: first..atoms.len() });
        }
        if atoms.len() > 64 {
            refuse!("require" => "a condition has at most 64 parts");
        }
        Ok(Self {
            name,
            clauses,
            atoms,
            values: about.names.clone(),
            has_plain_values: about.is_user_defined,
            ambiguous: OnceLock::new(),
        })
    }

    /// Returns a note for each field that never was what its test names, which may be misspelt.
    pub(crate) fn notes(&self) -> impl Iterator<Item = Note> {
        let ambiguous = self.ambiguous.get().map(|(name, it)| Note::Ambiguous(name, it.clone()));
        self.atoms
            .iter()
            .filter_map(|atom| {
                let Atom::Field { name, others, .. } = atom else { return None };
                let others = others.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
                (!others.is_empty()).then_some(Note::NeverMatched(name, others))
            })
            .chain(ambiguous)
    }
}

impl Atom {
    fn read(text: &'static str, about: &Experiment, fields: &[&'static str]) -> Result<Self> {
        let unknown = |what: &str, name: &str, known: &[&str]| {
            let (all, near) = (known.join(", "), hint(name, known.iter().copied()));
            let (protocol, all) =
                (about.descriptor.name, if known.is_empty() { "none" } else { &all });
            Error::key("require", format!("{protocol} has no {what} {name:?}; it has {all}{near}"))
        };
        let misread = || {
            let own = about.properties.iter().filter_map(|it| it.name.strip_prefix(NEVER));
            let own: String = own.map(|name| format!("{name}, ")).collect();
            Error::key(
                "require",
                format!(
                    "{text:?} is no condition: write {own}rule ID, FIELD = TEXT, FIELD != TEXT, \
                     FIELD > NUMBER or FIELD has VALUE. The fields are {}",
                    fields.join(", ")
                ),
            )
        };
        if let Some(id) = text.strip_prefix("rule ").map(str::trim) {
            let ids = Vec::from_iter(about.descriptor.rules.iter().map(|rule| rule.id));
            let index = ids.iter().position(|known| *known == id);
            return index.map(|it| Self::Rule(1 << it)).ok_or_else(|| unknown("rule", id, &ids));
        }
        let (name, rest) = text.split_once(' ').ok_or_else(misread)?;
        let (operator, operand) = rest.trim().split_once(' ').ok_or_else(misread)?;
        let is_operator = |word| ["=", "!=", "<", ">", "has", "or", "and", "then"].contains(&word);
        let test = match (operator, operand.trim()) {
            _ if operand.split(' ').any(is_operator) => return Err(misread()),
            ("=", operand) => Test::Is(operand),
            ("!=", operand) => Test::IsNot(operand),
            ("has", operand) => Test::Has(about.value("require", operand)?),
            (_, operand) => {
                let orders = COMPARISONS.iter().find(|it| it.0 == operator).ok_or_else(misread)?.1;
                Test::Compares(orders, operand.parse().map_err(|_| misread())?)
            }
        };
        if !fields.contains(&name) {
            return Err(unknown("field", name, fields));
        }
        Ok(Self::Field { name, test, others: Mutex::new(Some(BTreeSet::new())) })
    }
}

/// Reads a number, a truth value or the name of a process.
fn number(text: &str) -> Option<f64> {
    let text = text.to_ascii_lowercase();
    text.parse::<bool>()
        .map(f64::from)
        .or_else(|_| text.strip_prefix('p').unwrap_or(&text).parse())
        .ok()
}

/// Returns the words and numbers of a text, sorted.
fn words(text: &str) -> Vec<String> {
    let all = text.split(|it: char| !it.is_alphanumeric() && it != '-').filter(|it| !it.is_empty());
    let mut all = Vec::from_iter(all.map(str::to_lowercase));
    all.sort();
    all
}

/// Returns true if `text` is the content of a field, an equal number, or the name of its variant.
fn names(text: &str, content: &str) -> bool {
    let [text, content] = [text, content].map(|it| it.replace([' ', '"', '\''], "").to_lowercase());
    let variant = content.split(['(', '{']).next().filter(|it| it.starts_with(char::is_alphabetic));
    text == content
        || variant.and_then(|it| it.rsplit('.').next()) == Some(&text)
        || number(&text).is_some_and(|it| number(&content) == Some(it))
}

impl Facts for Condition {
    fn rules(&self) -> u64 {
        self.atoms.iter().fold(0, |all, it| if let Atom::Rule(bit) = it { all | bit } else { all })
    }

    fn of(&self, _: Process, rules: u64, field: &dyn Fn(&str) -> Option<String>) -> u64 {
        let is_true = |atom: &Atom| {
            let (name, marked, test, others) = match atom {
                Atom::Rule(bit) => return Some(rules & bit != 0),
                Atom::Field { name, test, others } => (*name, field(name)?, test, others),
            };
            let (has_value, has_any) = (Cell::new(false), Cell::new(false));
            let plain = substitute_names(&marked, &|value| {
                has_any.set(true);
                has_value.set(has_value.get() || matches!(test, Test::Has(it) if *it == value));
                self.values.of(value)
            });
            let shown = simplify_debug(&plain);
            let (matches, may_match) = match test {
                Test::Is(text) | Test::IsNot(text) => {
                    (names(text, &plain) || names(text, &shown), words(text) == words(&shown))
                }
                Test::Compares(orders, bound) => match number(&shown) {
                    Some(it) => (orders.contains(&it.total_cmp(bound)), false),
                    None => (false, plain != "None"),
                },
                Test::Has(value) => {
                    let may_be_plain = self.has_plain_values || !has_any.get();
                    (
                        has_value.get(),
                        may_be_plain
                            && words(&shown).iter().any(|it| number(it) == Some(value.0.into())),
                    )
                }
            };
            if may_match && !matches {
                self.ambiguous.get_or_init(|| (name, shown.clone()));
            }
            let mut others = others.lock().unwrap_or_else(PoisonError::into_inner);
            others.take_if(|_| matches);
            others.as_mut().filter(|all| all.len() < LISTED_MAX).map(|all| all.insert(shown));
            Some(matches != matches!(test, Test::IsNot(_)))
        };
        self.atoms
            .iter()
            .rev()
            .fold(0, |facts, it| facts << 1 | u64::from(is_true(it) == Some(true)))
    }

    /// Bit k of a memory says that the clause of atom k has come as far as that atom.
    fn remember(&self, memory: u64, facts: u64) -> u64 {
        let mut next = 0;
        for Clause { atoms, .. } in &self.clauses {
            for at in atoms.clone() {
                // A rule must fire after what precedes it. A last test of a field must hold now.
                let is_rule = matches!(self.atoms[at], Atom::Rule(_));
                let earlier = if is_rule { memory } else { next };
                let is_due = at == atoms.start || earlier >> (at - 1) & 1 == 1;
                let kept = if is_rule || at + 1 < atoms.end { memory } else { 0 };
                next |= (kept | if is_due { facts } else { 0 }) & 1 << at;
            }
        }
        next
    }

    fn truth(&self, memories: &[u64]) -> Truth {
        let shown = |Clause { text, who, atoms }: &Clause| {
            let all =
                (0..).map(Process).zip(memories).filter(|it| it.1 >> (atoms.end - 1) & 1 == 1);
            let all = all.filter(|it| !matches!(who, Who::Named(named) if *named != it.0));
            let all = Vec::from_iter(all.map(|it| it.0.to_string()));
            let needed = if let Who::AtLeast(count) = who { *count } else { 1 };
            (all.len() >= needed).then(|| format!("at {}: {text}", all.join(" and ")))
        };
        let all: Option<Vec<String>> = self.clauses.iter().map(shown).collect();
        all.map_or(Truth::True, |all| Truth::False(all.join("; ").into()))
    }
}
