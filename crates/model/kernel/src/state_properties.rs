//! Properties of global states, in temporal logic (Lamport, Specifying Systems, chapter 8).

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};
use core::sync::atomic::AtomicBool;
use core::sync::atomic::Ordering::Relaxed;

use crate::monotone::Witnesses;
use crate::{Field, Fields, Form, Process, Term, opaque};

/// The name of the requirement that no run ends in a state that is not final.
pub const NO_DEADLOCK: &str = "no-deadlock";

/// When the predicate of a property must be true.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Modality {
    /// In every state: it is an invariant.
    Always,
    /// The same, for the negation of what should be reachable. It is judged only if it is named.
    Never,
    /// At some time after each state in which it is false.
    LeadsTo,
    /// From some time on.
    EventuallyAlways,
    /// In every state in which nothing can happen any more.
    Final,
}

/// The value of a predicate in one state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Truth {
    /// It holds. Of a leads-to property, both the trigger and the response hold.
    True,
    /// It holds without saying anything: it is asked of a process that is not there, or only the
    /// response of a leads-to property holds.
    Vacuous,
    /// It fails, for this reason. Of a leads-to property, only the trigger holds.
    False(Arc<str>),
    /// Neither the trigger nor the response of a leads-to property holds.
    Neither,
}

impl Truth {
    /// Returns the value of a condition, with the reason that is shown if it fails.
    pub fn of(holds: bool, otherwise: &str) -> Self {
        if holds { Self::True } else { Self::False(otherwise.into()) }
    }

    /// Returns the value of a leads-to property.
    pub fn leads_to(trigger: bool, response: bool) -> Self {
        match (trigger, response) {
            (true, _) => Self::of(response, ""),
            (false, true) => Self::Vacuous,
            (false, false) => Self::Neither,
        }
    }
}

/// What a predicate reads of the global state. A search may reorder the steps that change nothing
/// of it.
#[derive(Clone, Debug)]
pub struct Reads {
    /// The fields of states and stable storage; `None` for all.
    pub fields: Option<Vec<String>>,
    /// Whether it can see more of a process than its stable storage.
    pub volatile_state: bool,
    /// Whether it reads the messages in flight.
    pub messages: bool,
    /// Whether it reads the outputs so far.
    pub outputs: bool,
    /// Whether it reads another process than the one of which it is required.
    pub other_processes: bool,
}

impl Default for Reads {
    fn default() -> Self {
        Self {
            fields: None,
            volatile_state: true,
            messages: false,
            outputs: false,
            other_processes: true,
        }
    }
}

/// Returns the term of the field with a given name, or `None` if the process has no such field now.
pub type FieldLookup<'f> = &'f dyn Fn(&str, Form) -> Option<Term>;

/// A predicate on up to 64 facts about each process, for a protocol whose types are not known.
pub trait Facts: Send + Sync {
    /// Returns the rules on which the facts depend: bit k stands for rule k.
    fn rules(&self) -> u64 {
        0
    }

    /// Returns the facts after a step in which `rules` fired.
    fn of(&self, who: Process, rules: u64, field: FieldLookup<'_>) -> u64;

    /// Returns what is kept of a process's facts. A step that fires no rule and changes no fact
    /// must not change it.
    fn remember(&self, _memory: u64, facts: u64) -> u64 {
        facts
    }

    /// Evaluates the predicate on the memory of each process.
    fn truth(&self, memories: &[u64]) -> Truth;
}

type StateFn = dyn Fn(&dyn Any, Option<Process>) -> Truth + Send + Sync;

#[derive(Clone)]
pub(crate) enum Predicate {
    OfState(Reads, Arc<StateFn>),
    OfFacts(Arc<dyn Facts>),
}

/// A named property of a protocol's global states.
#[derive(Clone)]
pub struct StateProperty {
    /// The name of its requirement.
    pub name: &'static str,
    /// What it says, in one sentence.
    pub text: &'static str,
    /// When its predicate must be true.
    pub modality: Modality,
    /// Whether it is required of each process on its own. The predicate then gets that process.
    pub is_of_each: bool,
    /// For an invariant that reads nothing but outputs: how many of them it takes to show any
    /// violation, which is one or two. Otherwise it is a clause that says why that is not known.
    #[doc(hidden)]
    pub witnesses: Result<Witnesses, &'static str>,

    predicate: Predicate,
    /// Whether the predicate has ever been true after it has read the number of a ballot.
    has_read_numbers: Arc<AtomicBool>,
}

impl Debug for StateProperty {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Property({})", self.name)
    }
}

impl StateProperty {
    /// Creates a property of facts.
    pub fn of_facts(name: &'static str, modality: Modality, facts: Arc<dyn Facts>) -> Self {
        Self::of(name, modality, Predicate::OfFacts(facts))
    }

    pub(crate) fn of(name: &'static str, modality: Modality, predicate: Predicate) -> Self {
        let text = match modality {
            Modality::Always => "this invariant holds in every state",
            Modality::Never => "this happens in no run",
            Modality::LeadsTo => "whenever one condition holds, the other holds then or later",
            Modality::EventuallyAlways => "from some time on, this holds in every state",
            Modality::Final => "when nothing can happen any more, the state is final",
        };
        let witnesses = Err("it may depend on more than two outputs at once");
        Self {
            name,
            text,
            modality,
            is_of_each: false,
            witnesses,
            predicate,
            has_read_numbers: Arc::default(),
        }
    }

    /// Returns true if it reads the messages in flight.
    pub fn reads_messages(&self) -> bool {
        self.reads().is_some_and(|reads| reads.messages)
    }

    /// Returns true if it reads the outputs so far.
    pub fn reads_outputs(&self) -> bool {
        self.reads().is_some_and(|reads| reads.outputs)
    }

    /// Returns true if the predicate has printed or encoded a ballot, and was then true. A proof
    /// for all ballots cannot rely on it, because that shows it other numbers than a run has.
    pub fn has_read_numbers(&self) -> bool {
        self.has_read_numbers.load(Relaxed)
    }

    /// Returns what the predicate reads, unless it is one of [`Facts`].
    pub fn reads(&self) -> Option<&Reads> {
        if let Predicate::OfState(reads, _) = &self.predicate { Some(reads) } else { None }
    }

    pub(crate) fn facts(&self) -> Option<&dyn Facts> {
        if let Predicate::OfFacts(facts) = &self.predicate { Some(&**facts) } else { None }
    }

    pub(crate) fn truth(
        &self,
        observed: &dyn Any,
        who: Option<Process>,
        memories: impl Iterator<Item = u64>,
    ) -> Truth {
        match &self.predicate {
            Predicate::OfState(_, predicate) => {
                // The message of a violation may show ballots.
                let mut truth = Truth::Vacuous;
                let reads_numbers = opaque::run_as_handler(|| truth = predicate(observed, who));
                if reads_numbers && !matches!(truth, Truth::False(_)) {
                    self.has_read_numbers.store(true, Relaxed);
                }
                truth
            }
            Predicate::OfFacts(facts) => facts.truth(&Vec::from_iter(memories)),
        }
    }
}

/// Reduces a process to what the properties read. Returns the facts of each, if any has facts.
pub(crate) fn project(
    properties: &[StateProperty],
    (who, rules): (Process, u64),
    state: &mut Option<impl Fields>,
    stable: &mut Option<impl Fields>,
) -> Vec<u64> {
    let field = |wanted: &str, form| {
        let mut term = None;
        let mut find = |name: &str, content: &dyn Field| {
            if name == wanted {
                term = Some(content.to_term(form));
            }
        };
        stable.iter().for_each(|stable| stable.fields(&mut find));
        state.iter().for_each(|state| state.fields(&mut find));
        term
    };
    // A step that a crash has cut short has fired no rule.
    let rules = if state.is_some() { rules } else { 0 };
    let mut facts = Vec::new();
    if properties.iter().any(|property| property.facts().is_some()) {
        facts.extend(
            properties
                .iter()
                .map(|property| property.facts().map_or(0, |facts| facts.of(who, rules, &field))),
        );
    }
    let fields = || properties.iter().filter_map(|property| Some(&property.reads()?.fields));
    if fields().next().is_none() {
        (*state, *stable) = (None, None);
    } else if fields().all(Option::is_some) {
        let is_read = |name: &str| fields().flatten().flatten().any(|read| read == name);
        state.iter_mut().for_each(|state| state.retain(&is_read));
        stable.iter_mut().for_each(|stable| stable.retain(&is_read));
    }
    facts
}
