//! Reads "can this happen?" as a requirement, such as `never accepted has 0 then accepted has 1`.
//!
//! A *condition* is a list of *clauses*, joined by `and`. A clause is about one named process, or
//! about a number of processes, and is a list of *atoms* joined by `then`. An atom says that a rule
//! fires, or tests a field. The requirement is violated once all clauses are true.
//!
//! The engines ask in three stages. [`Facts::of`] gives the *facts* of a step: the atoms that are
//! true at its process. [`Facts::remember`] adds them to the *memory* of that process, which says
//! how far each clause has come. [`Facts::truth`] judges the memories of all processes. Facts and
//! memories are sets in which bit k stands for atom k.
//!
//! An atom whose meaning is unclear counts as false, so it causes no counterexample. That is
//! recorded as an [`Ambiguity`], so that it causes no proof either.
//!
//! A *rule* is a numbered step of the protocol's description. In a set of rules, bit k stands for
//! rule k.

mod dynamic;
mod field_test;
mod leaves;
mod literal;
mod typed;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock, PoisonError};

use quorate_catalogue::{CatalogueEntry, WordLookup};
use quorate_kernel::any::{Facts, FieldLookup, Truth};
use quorate_kernel::{Form, Process, ProcessSet, Style};
use quorate_trace::text::{hint, split_outside};

use self::dynamic::Match;
pub(super) use self::field_test::InitialFields;
use self::field_test::{FieldTest, OPERATORS};
use self::typed::{Vocabulary, unknown};
use crate::error::{Error, Result, refuse};
use crate::script::read_id;

/// The prefix of the name of a requirement that asks whether something can happen.
pub const NEVER: &str = "never ";

/// The most contents of a field that are listed if a test of it is never true.
const LISTED_MAX: usize = 8;

/// The most atoms of a condition, since each has one bit of a `u64`.
const ATOMS_MAX: usize = 64;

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

/// Why a field can never be equal to the operand of a test.
pub(crate) enum ImpossibleOperand {
    /// The code has no such word. The hint ends a sentence, with a similar word if there is one.
    UnknownWord { word: String, hint: String },
    /// The code has no class with known fields, or no path, of this name.
    UnknownName(String),
    /// The code assigns only other constants to the field.
    UnassignedWord { word: String, field: &'static str },
    /// This field has had only data of other forms.
    OtherForm(&'static str),
    /// The processes that this clause is about do not have its fields.
    NoHolder(&'static str),
}

/// A clause is a list of atoms that become true one after the other at one process.
#[derive(Debug)]
struct Clause {
    text: &'static str,
    who: Who,
    /// The positions of the clause's atoms among those of the condition.
    atoms: std::ops::Range<usize>,
}

#[derive(Debug)]
enum Who {
    Named(Process),
    /// The clause must be true at this many processes.
    AtLeast(usize),
}

#[derive(Debug)]
enum Atom {
    /// The rule with this bit fires.
    Rule(u64),
    Field {
        test: Box<FieldTest>,
        /// Some contents that the field has had, or `None` once it has passed the test.
        contents_seen: Mutex<Option<BTreeSet<String>>>,
        /// Whether the field has had the form of the operand, and whether it has had another.
        has_fitted: AtomicBool,
        has_misfitted: AtomicBool,
        /// The processes that have had the field. Those of another role may lack it.
        holders: Mutex<ProcessSet>,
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
        let mut words = Vocabulary { n, values: values.to_vec(), meanings: BTreeMap::new() };
        if let Some(WordLookup(meaning_of)) = &protocol.meanings {
            let mut named = BTreeSet::new();
            for path in
                name.split(|letter: char| !letter.is_alphanumeric() && !"_.".contains(letter))
            {
                named.insert(path);
                named.extend(path.split('.'));
                named.extend(path.match_indices('.').map(|(dot, _)| &path[..dot]));
            }
            words.meanings.extend(named.into_iter().map(|word| (word.into(), meaning_of(word))));
        }

        let mut clauses = Vec::new();
        let mut atoms = Vec::new();
        for clause in split_outside(&name[NEVER.len()..], " and ") {
            // A clause may begin with `p2:` or `3:`. Without that, any one process will do.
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

        if atoms.len() > ATOMS_MAX {
            refuse!("require" => "a condition has at most {ATOMS_MAX} parts");
        }
        Ok(Self { name, clauses, atoms, words, ambiguous: OnceLock::new() })
    }

    /// Refuses `!=` with a word that the code lacks. Everything differs from a misspelt word, so
    /// the first state would be a counterexample.
    pub(super) fn check_inequalities(&self, protocol: &CatalogueEntry) -> Result<()> {
        let Some(known) = &protocol.words else { return Ok(()) };
        for atom in &self.atoms {
            if let Atom::Field { test, .. } = atom
                && test.is_negated
                && !test.is_quoted()
                && let Some(word) = self.unknown_word(test, known)
                && word != "none"
            {
                let mut near = hint(&word, known.iter().map(String::as_str));
                if near.is_empty() {
                    near = ": put a text that is computed in quotes".into();
                }
                refuse!("require" => "the condition names {word}, but the code has no such \
                    word{near}");
            }
        }
        Ok(())
    }

    /// Returns a word of a test's operand that is neither `known` nor a base of a known class.
    fn unknown_word(&self, test: &FieldTest, known: &[String]) -> Option<String> {
        let is_known = |word: &str| known.iter().any(|name| self.words.is_subclass(name, word));
        test.named_words(&self.words).into_iter().find(|word| !is_known(word))
    }

    /// Returns true if it names a process with at least this number.
    pub(super) fn names_process_from(&self, first: u16) -> bool {
        let mut words = self.name.split(|letter: char| !letter.is_alphanumeric());
        words.any(|word| word.starts_with('p') && read_id(word).is_ok_and(|id| id >= first))
    }

    /// Returns each field that has never passed its test, with some of the contents that it had.
    /// The operand of that test may be misspelt.
    pub(crate) fn unmatched(&self) -> impl Iterator<Item = (&'static str, BTreeSet<String>)> {
        self.atoms.iter().filter_map(|atom| {
            let Atom::Field { test, contents_seen, .. } = atom else { return None };
            let contents = contents_seen.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
            (!contents.is_empty()).then_some((test.field, contents))
        })
    }

    /// Returns an operand that its field has never had, and evidently cannot have.
    pub(crate) fn impossible_operand(
        &self,
        protocol: &CatalogueEntry,
    ) -> Option<ImpossibleOperand> {
        let known = protocol.words.as_ref()?;
        if let Some(clause) = self.clauses.iter().find(|clause| !self.has_holders(clause)) {
            return Some(ImpossibleOperand::NoHolder(clause.text));
        }

        for atom in &self.atoms {
            let Atom::Field { test, contents_seen, has_fitted, has_misfitted, .. } = atom else {
                continue;
            };
            if contents_seen.lock().unwrap_or_else(PoisonError::into_inner).is_none() {
                continue;
            }

            if let Some(word) = self.unknown_word(test, known) {
                let near = hint(&word, known.iter().map(String::as_str));
                let hint = if near.is_empty() { ".".into() } else { near };
                return Some(ImpossibleOperand::UnknownWord { word, hint });
            }

            if let Some(name) = test.doubtful_name(&self.words) {
                return Some(ImpossibleOperand::UnknownName(name.into()));
            }

            let mut assigned = protocol.assigned_words.iter();
            if let Some((_, constants)) = assigned.find(|(field, _)| field == test.field)
                && let Some(word) = test.constant(&self.words)
                && !constants.contains(&word)
            {
                return Some(ImpossibleOperand::UnassignedWord { word, field: test.field });
            }

            if has_misfitted.load(Relaxed) && !has_fitted.load(Relaxed) {
                return Some(ImpossibleOperand::OtherForm(test.field));
            }
        }
        None
    }

    /// Returns false if runs have shown the fields of a clause, but not all at a process that the
    /// clause is about.
    fn has_holders(&self, clause: &Clause) -> bool {
        let mut sets = Vec::new();
        for atom in &self.atoms[clause.atoms.clone()] {
            if let Atom::Field { holders, .. } = atom {
                sets.push(holders.lock().unwrap_or_else(PoisonError::into_inner).clone());
            }
        }

        let has_all = |process: Process| sets.iter().all(|set| set.contains(process));
        let is_held = match clause.who {
            Who::Named(process) => has_all(process),
            Who::AtLeast(_) => (0..self.words.n).map(Process).any(has_all),
        };
        is_held || sets.iter().all(ProcessSet::is_empty)
    }

    /// Returns true if an atom is clearly true after a step in which `rules` have fired. Also
    /// records what the step shows about a test: an ambiguity, or a content that does not match.
    fn is_true(&self, atom: &Atom, who: Process, rules: u64, field: FieldLookup<'_>) -> bool {
        let Atom::Field { test, contents_seen, has_fitted, has_misfitted, holders } = atom else {
            return matches!(atom, Atom::Rule(bit) if rules & bit != 0);
        };
        let Some(content) = field(test.field, Form::Exact) else { return false };
        holders.lock().unwrap_or_else(PoisonError::into_inner).insert(who);

        let result = test.apply(&content, &self.words);
        if let Some(fits) = test.has_form_of(&content, &self.words) {
            (if fits { has_fitted } else { has_misfitted }).store(true, Relaxed);
        }

        let name = |value: quorate_kernel::Value| {
            let name = self.words.values.get(usize::from(value.0));
            name.cloned().unwrap_or_else(|| value.to_string())
        };
        let shown = || Some(field(test.field, Form::Shown)?.text(Style::Full, &name));
        if result == Some(Match::Unclear) {
            self.ambiguous
                .get_or_init(|| Ambiguity::Content(test.field, shown().unwrap_or_default()));
            return false;
        }

        let mut contents_seen = contents_seen.lock().unwrap_or_else(PoisonError::into_inner);
        if result == Some(Match::Yes) {
            *contents_seen = None;
        } else if let Some(contents) = contents_seen.as_mut()
            && contents.len() < LISTED_MAX
        {
            contents.extend(shown());
        }

        match result {
            Some(Match::Yes) => !test.is_negated,
            Some(Match::No) => test.is_negated,
            Some(Match::Unclear) | None => false,
        }
    }
}

impl Atom {
    /// Reads `rule ID` or `FIELD OPERATOR OPERAND`. The error is a sentence for the user.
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
        // In `a = 1 or b = 2` the operand would be the words `1 or b = 2`, which never match.
        let is_keyword = |word| OPERATORS.contains(&word) || ["or", "and", "then"].contains(&word);
        let parts = parts.filter(|[_, operator, operand]| {
            OPERATORS.contains(operator) && !split_outside(operand, " ").into_iter().any(is_keyword)
        });
        let Some(parts) = parts else {
            let names = protocol.properties.iter().map(|property| property.name);
            let declared = names.filter_map(|name| name.strip_prefix(NEVER));
            let declared: String = declared.map(|name| format!("{name}, ")).collect();
            return Err(format!(
                "{text:?} is no condition: write {declared}rule ID, FIELD = DATA, FIELD != DATA, \
                 FIELD > NUMBER or FIELD has VALUE. The fields are {}",
                Vec::from_iter(fields.keys().copied()).join(", ")
            ));
        };

        let test =
            FieldTest::read(parts, fields, words).map_err(|why| format!("in `{text}`, {why}"))?;
        Ok(Self::Field {
            test: Box::new(test),
            contents_seen: Mutex::new(Some(BTreeSet::new())),
            has_fitted: false.into(),
            has_misfitted: false.into(),
            holders: Mutex::default(),
        })
    }
}

/// Returns true if a set of atoms has the atom with this index.
fn contains(atoms: u64, index: usize) -> bool {
    atoms >> index & 1 == 1
}

impl Facts for Condition {
    fn rules(&self) -> u64 {
        let mut rules = 0;
        for atom in &self.atoms {
            if let Atom::Rule(bit) = atom {
                rules |= bit;
            }
        }
        rules
    }

    fn of(&self, who: Process, rules: u64, field: FieldLookup<'_>) -> u64 {
        let mut facts = 0;
        for (index, atom) in self.atoms.iter().enumerate().rev() {
            if self.is_true(atom, who, rules, field) {
                facts |= 1 << index;
            }
        }
        facts
    }

    /// Bit k of a memory says that the clause of atom k has come as far as that atom.
    fn remember(&self, memory: u64, facts: u64) -> u64 {
        let mut next = 0;
        for Clause { text, atoms, .. } in &self.clauses {
            for index in atoms.clone() {
                // A rule must fire in a later step than what precedes it. A test of a field may
                // become true in the same step.
                let is_rule = matches!(self.atoms[index], Atom::Rule(_));
                let earlier = if is_rule { memory } else { next };
                let is_due = index == atoms.start || contains(earlier, index - 1);

                // What was reached stays reached, but a last test of a field must hold now.
                let is_kept = is_rule || index + 1 < atoms.end;
                if (is_kept && contains(memory, index)) || (is_due && contains(facts, index)) {
                    next |= 1 << index;
                }

                // If two rules fire in one step, the second may or may not have come second.
                if let [.., Atom::Rule(first), Atom::Rule(second)] = self.atoms[atoms.start..=index]
                    && first != second
                    && !is_due
                    && contains(next, index - 1)
                    && contains(facts, index)
                {
                    self.ambiguous.get_or_init(|| Ambiguity::Order(text));
                }
            }
        }
        next
    }

    /// The requirement holds unless every clause has reached its last atom at enough processes.
    fn truth(&self, memories: &[u64]) -> Truth {
        let mut witnesses = Vec::new();
        for Clause { text, who, atoms } in &self.clauses {
            let mut names = Vec::new();
            for process in (0..memories.len() as u16).map(Process) {
                let is_meant = match who {
                    Who::Named(named) => *named == process,
                    Who::AtLeast(_) => true,
                };
                if is_meant && contains(memories[process.index()], atoms.end - 1) {
                    names.push(process.to_string());
                }
            }

            let needed = if let Who::AtLeast(count) = who { *count } else { 1 };
            if names.len() < needed {
                return Truth::True;
            }
            witnesses.push(format!("at {}: {text}", names.join(" and ")));
        }
        Truth::False(witnesses.join("; ").into())
    }
}
