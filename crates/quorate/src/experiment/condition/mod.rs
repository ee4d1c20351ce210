//! Reads "can this happen?" as a requirement, such as `never accepted has 0 then accepted has 1`.

mod dynamic;
mod field_test;
mod literal;
mod typed;

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock, PoisonError};

use quorate_catalogue::CatalogueEntry;
use quorate_kernel::any::{Facts, FieldLookup, Truth};
use quorate_kernel::{Form, Process, Style};
use quorate_trace::text::split_outside;

use self::dynamic::Match;
pub(super) use self::field_test::InitialFields;
use self::field_test::{FieldTest, OPERATORS, unknown};
use self::typed::Vocabulary;
use crate::error::{Error, Result, refuse};
use crate::script::read_id;

/// The prefix of the name of a requirement that asks whether something can happen.
pub const NEVER: &str = "never ";

/// The most contents of a field that are listed if a test of it is never true.
const LISTED_MAX: usize = 8;

/// A condition is a list of clauses that must all be true at one time.
#[derive(Debug)]
pub(crate) struct Condition {
    pub(crate) name: &'static str,
    clauses: Vec<Clause>,
    /// The atoms of all clauses. Fact k says that atom k is true.
    atoms: Vec<Atom>,
    words: Vocabulary,
    /// The first thing that a run has done which the condition may or may not mean. The condition
    /// is then not proved false.
    pub(crate) ambiguous: OnceLock<Ambiguity>,
}

/// What a run has done that a condition may or may not mean.
#[derive(Clone, Debug)]
pub(crate) enum Ambiguity {
    /// This field, which has no declared type, has had this content.
    Content(&'static str, String),
    /// Two rules of this clause have fired in one step, which does not record their order.
    Order(&'static str),
}

/// A clause is a list of atoms that become true one after the other at one process.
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
        test: FieldTest,
        /// Some contents that the field has had, or `None` once it has passed the test.
        others: Mutex<Option<BTreeSet<String>>>,
    },
}

impl Condition {
    /// Reads a requirement's name about a protocol with `n` processes, whose states have these
    /// `fields` and whose values have these names.
    pub(super) fn read(
        name: &str,
        protocol: &CatalogueEntry,
        (n, values): (u16, &[String]),
        fields: &InitialFields,
    ) -> Result<Self> {
        let name: &'static str = name.to_owned().leak();
        let (mut clauses, mut atoms) = (Vec::new(), Vec::new());
        let words = Vocabulary { n, values: values.to_vec() };
        for clause in split_outside(&name[NEVER.len()..], " and ") {
            let prefix = clause.split_once(':').filter(|(who, _)| !who.trim().contains(' '));
            let (who, text) = prefix.map_or(("1", clause), |(who, text)| (who.trim(), text.trim()));
            let who = match (who.parse(), read_id(who)) {
                (Ok(count), _) if (1..=n.into()).contains(&count) => Who::AtLeast(count),
                (Err(_), Ok(id)) if id < n => Who::Named(Process(id)),
                _ => refuse!("require" => "{who:?} is no process, and no number from 1 to {n}"),
            };
            let first = atoms.len();
            for atom in split_outside(text, " then ") {
                let atom = Atom::read(atom.trim(), protocol, fields, &words);
                atoms.push(atom.map_err(|why| Error::key("require", why))?);
            }
            clauses.push(Clause { text, who, atoms: first..atoms.len() });
        }
        if atoms.len() > 64 {
            refuse!("require" => "a condition has at most 64 parts");
        }
        Ok(Self { name, clauses, atoms, words, ambiguous: OnceLock::new() })
    }

    /// Returns each field that has never passed its test, with some of the contents that it had.
    /// The operand of that test may be misspelt.
    pub(crate) fn unmatched(&self) -> impl Iterator<Item = (&'static str, BTreeSet<String>)> {
        self.atoms.iter().filter_map(|atom| {
            let Atom::Field { test, others } = atom else { return None };
            let others = others.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
            (!others.is_empty()).then_some((test.field, others))
        })
    }

    fn is_true(&self, atom: &Atom, rules: u64, field: FieldLookup<'_>) -> Option<bool> {
        let (test, others) = match atom {
            Atom::Rule(bit) => return Some(rules & bit != 0),
            Atom::Field { test, others } => (test, others),
        };
        let result = test.apply(&field(test.field, Form::Exact)?, &self.words);
        let name = |value: quorate_kernel::Value| {
            let name = self.words.values.get(usize::from(value.0));
            name.cloned().unwrap_or_else(|| value.to_string())
        };
        let shown = || Some(field(test.field, Form::Shown)?.text(Style::Full, &name));
        if result == Some(Match::Unclear) {
            self.ambiguous
                .get_or_init(|| Ambiguity::Content(test.field, shown().unwrap_or_default()));
            return None;
        }
        let mut others = others.lock().unwrap_or_else(PoisonError::into_inner);
        others.take_if(|_| result == Some(Match::Yes));
        if let Some(others) = others.as_mut().filter(|others| others.len() < LISTED_MAX) {
            others.extend(shown());
        }
        Some((result? == Match::Yes) != test.is_negated)
    }
}

impl Atom {
    fn read(
        text: &'static str,
        protocol: &CatalogueEntry,
        fields: &InitialFields,
        words: &Vocabulary,
    ) -> Result<Self, String> {
        if let Some(id) = text.strip_prefix("rule ").map(str::trim) {
            let ids = || protocol.descriptor.rules.iter().map(|rule| rule.id);
            let missing = format!("{} has no rule", protocol.descriptor.name);
            let index = ids().position(|known| known == id);
            return Ok(Self::Rule(1 << index.ok_or_else(|| unknown(&missing, id, ids()))?));
        }
        let parts = text.split_once(' ').and_then(|(subject, rest)| {
            let (operator, operand) = rest.trim().split_once(' ')?;
            Some([subject, operator, operand.trim()])
        });
        let is_keyword = |word| OPERATORS.contains(&word) || ["or", "and", "then"].contains(&word);
        let parts = parts.filter(|[_, operator, operand]| {
            OPERATORS.contains(operator) && !split_outside(operand, " ").into_iter().any(is_keyword)
        });
        let Some(parts) = parts else {
            let own = protocol.properties.iter().filter_map(|own| own.name.strip_prefix(NEVER));
            let own: String = own.map(|name| format!("{name}, ")).collect();
            return Err(format!(
                "{text:?} is no condition: write {own}rule ID, FIELD = DATA, FIELD != DATA, \
                 FIELD > NUMBER or FIELD has VALUE. The fields are {}",
                Vec::from_iter(fields.keys().copied()).join(", ")
            ));
        };
        let test =
            FieldTest::read(parts, fields, words).map_err(|why| format!("in `{text}`, {why}"))?;
        Ok(Self::Field { test, others: Mutex::new(Some(BTreeSet::new())) })
    }
}

impl Facts for Condition {
    fn rules(&self) -> u64 {
        let bit = |atom: &Atom| if let Atom::Rule(bit) = atom { *bit } else { 0 };
        self.atoms.iter().fold(0, |rules, atom| rules | bit(atom))
    }

    fn of(&self, _: Process, rules: u64, field: FieldLookup<'_>) -> u64 {
        let bit = |atom| u64::from(self.is_true(atom, rules, field) == Some(true));
        self.atoms.iter().rev().fold(0, |facts, atom| facts << 1 | bit(atom))
    }

    /// Bit k of a memory says that the clause of atom k has come as far as that atom.
    fn remember(&self, memory: u64, facts: u64) -> u64 {
        let mut next = 0;
        for Clause { text, atoms, .. } in &self.clauses {
            for at in atoms.clone() {
                // A rule must fire after what precedes it. A last test of a field must hold now.
                let is_rule = matches!(self.atoms[at], Atom::Rule(_));
                let earlier = if is_rule { memory } else { next };
                let is_due = at == atoms.start || earlier >> (at - 1) & 1 == 1;
                let kept = if is_rule || at + 1 < atoms.end { memory } else { 0 };
                next |= (kept | if is_due { facts } else { 0 }) & 1 << at;
                if let [.., Atom::Rule(first), Atom::Rule(second)] = self.atoms[atoms.start..=at]
                    && first != second
                    && !is_due
                    && (next >> (at - 1)) & (facts >> at) & 1 == 1
                {
                    self.ambiguous.get_or_init(|| Ambiguity::Order(text));
                }
            }
        }
        next
    }

    fn truth(&self, memories: &[u64]) -> Truth {
        let shown = |Clause { text, who, atoms }: &Clause| {
            let is_asked = |process| !matches!(who, Who::Named(named) if *named != process);
            let is_true = |process: &Process| {
                is_asked(*process) && memories[process.index()] >> (atoms.end - 1) & 1 == 1
            };
            let all = (0..memories.len() as u16).map(Process).filter(is_true);
            let all = Vec::from_iter(all.map(|process| process.to_string()));
            let needed = if let Who::AtLeast(count) = who { *count } else { 1 };
            (all.len() >= needed).then(|| format!("at {}: {text}", all.join(" and ")))
        };
        let all: Option<Vec<String>> = self.clauses.iter().map(shown).collect();
        all.map_or(Truth::True, |all| Truth::False(all.join("; ").into()))
    }
}
