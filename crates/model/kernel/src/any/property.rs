//! Properties of global states: invariants, and leads-to (Lamport, Specifying Systems, 8.2).
//!
//! Engines judge ledgers. So a question with such a property gets a ledger that also has the state
//! of each process and the messages in flight. Every step that changes one of these is then a step
//! that an observer sees, and no reduction may reorder or hide it (decision 0045).

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::Debug;
use core::marker::PhantomData;

use super::data::Erased;
use super::guard::{Additions, Catch, Predicate, Property};
use super::problem::{AnyLedger, AnyOutput, AnyProblem, LedgerRole};
use super::rounds::AnyRounds;
use super::state::AnyProtocol;
use super::values::{AnyMessage, AnyStable};
use crate::engine::Step;
use crate::{
    Breach, Class, End, Group, Judge, Ledger, LedgerOf, Process, Protocol, Renamed, Renaming,
    Requirement, Seen, marked, plain,
};

/// The most characters of one local state in the sentence that reports a violation.
const SHOWN_MAX: usize = 120;

/// A global state of a protocol `P`, as an invariant sees it: between two steps, or two rounds.
#[derive(Debug)]
pub struct State<'a, P> {
    observed: &'a Observed,
    protocol: PhantomData<P>,
}

/// A message in flight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Envelope<'a, M> {
    /// The sender.
    pub from: Process,
    /// The receiver.
    pub to: Process,
    /// The message.
    pub message: &'a M,
}

impl<'a, P: 'static> State<'a, P> {
    /// The number of processes, and how many may fail.
    pub fn group(&self) -> Group {
        self.observed.group
    }

    /// The state of one process; `None` if it is down, Byzantine, or not in the group.
    pub fn process(&self, who: Process) -> Option<&'a P> {
        match self.observed.locals.get(who.index())? {
            Local::Network(state, _) => state.as_ref()?.0.as_any().downcast_ref(),
            Local::Rounds(state) => state.as_ref()?.0.as_any().downcast_ref(),
            Local::Unbooted => None,
        }
    }

    /// The states of the processes that are up and not Byzantine, in order.
    pub fn processes(&self) -> impl Iterator<Item = &'a P> {
        self.group().processes().filter_map(|who| self.process(who))
    }
}

impl<'a, P: Protocol> State<'a, P> {
    /// What a process has stored, also while it is down; `None` if it is Byzantine.
    pub fn stable(&self, who: Process) -> Option<&'a P::Stable> {
        let Local::Network(_, stable) = self.observed.locals.get(who.index())? else { return None };
        stable.as_ref().map(Erased::get)
    }

    /// The messages that honest processes have sent, and that were not received.
    ///
    /// A lost message stays in flight: nobody can tell it from a slow one. So does one to a
    /// Byzantine process. On links that can repeat a message this is the set of all that were ever
    /// sent, as `msgs` is in most specifications in TLA+. Lossy links can, unless the question has
    /// `once` or `max_losses`.
    pub fn in_flight(&self) -> impl Iterator<Item = Envelope<'a, P::Message>> + use<'a, P> {
        let all = self.observed.in_flight.iter();
        all.map(|(from, to, message)| Envelope { from: *from, to: *to, message: message.get() })
    }

    /// What the problem remembers of the inputs and outputs so far.
    pub fn ledger(&self) -> &'a LedgerOf<P> {
        self.observed.ledger.get()
    }
}

fn erased<P>(holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static) -> Predicate {
    Arc::new(move |ledger| {
        let observed = ledger.downcast_ref().expect("only an observed ledger asks");
        holds(&State { observed, protocol: PhantomData })
    })
}

impl Property {
    /// A predicate that is true in every state, once all processes have booted.
    pub fn invariant<P>(
        name: &'static str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, trigger: None, holds: erased(holds) }
    }

    /// Whenever `trigger` is true, `response` is true in that state or in a later one.
    pub fn leads_to<P>(
        name: &'static str,
        trigger: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
        response: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, trigger: Some(erased(trigger)), holds: erased(response) }
    }

    /// The requirement that judges it. The configuration must have it among its
    /// [`Additions::properties`].
    pub fn requirement(&self) -> Requirement<AnyProblem> {
        let (name, is_invariant) = (self.name, self.trigger.is_none());
        let judge = move |ledger: &AnyLedger, end: &End| {
            // After a panic there is no state, and `no-panic` objects.
            let Some(observed) = ledger.0.as_any().downcast_ref::<Observed>() else {
                return Ok(());
            };
            if !observed.unmet.contains(name) || !(is_invariant || end.settled) {
                return Ok(());
            }
            let what = match is_invariant {
                true => "it is false at some step, and the run ends in",
                false => "the second condition has not come in",
            };
            Err(Breach { witnesses: Vec::new(), text: format!("{what} {}", observed.shown()) })
        };
        let (class, text) = match is_invariant {
            true => (Class::Safety, "the predicate of this invariant is true in every state"),
            false => {
                (Class::Liveness, "whenever one condition holds, the other holds then or later")
            }
        };
        Requirement { name, aliases: &[], text, source: "", class, judge: Judge::shared(judge) }
    }
}

/// What is known of one process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Local {
    Unbooted,
    Network(Option<AnyProtocol>, Option<AnyStable>),
    Rounds(Option<AnyRounds>),
}

impl Renamed for Local {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Unbooted => {}
            Self::Network(state, stable) => {
                state.rename(by);
                stable.rename(by);
            }
            Self::Rounds(state) => state.rename(by),
        }
    }
}

/// What is the same in all ledgers of a question, so that it is not compared.
#[derive(Clone, Debug)]
struct Shared {
    properties: Arc<[Property]>,
    keeps_messages: bool,
}

impl PartialEq for Shared {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Shared {}

impl core::hash::Hash for Shared {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}

/// The ledger of a problem, together with the global state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Observed {
    ledger: AnyLedger,
    group: Group,
    locals: Vec<Local>,
    /// Sender, receiver and message, in order.
    in_flight: Vec<(Process, Process, AnyMessage)>,
    /// The invariants that were false at some time, and the leads-to properties that wait.
    unmet: BTreeSet<&'static str>,
    shared: Shared,
}

impl Observed {
    /// Adds the global state to a ledger, if there are properties to judge.
    pub(super) fn around(ledger: AnyLedger, group: Group, added: &Additions) -> AnyLedger {
        if added.properties.is_empty() {
            return ledger;
        }
        let properties = added.properties.as_slice().into();
        let shared = Shared { properties, keeps_messages: added.keeps_messages };
        let (locals, (in_flight, unmet)) =
            (vec![Local::Unbooted; group.size()], Default::default());
        Erased(Arc::new(Self { ledger, group, locals, in_flight, unmet, shared }))
    }

    fn step(&mut self, who: Process, step: &Step<AnyProtocol>) {
        self.locals[who.index()] = Local::Network(step.state.clone(), step.stable.clone());
        if let Some((from, message)) =
            step.received.as_ref().filter(|_| !self.shared.keeps_messages)
            && let Ok(at) = self.in_flight.binary_search(&(*from, who, message.clone()))
        {
            self.in_flight.remove(at);
        }
        for (to, message) in &step.sent {
            let envelope = (who, *to, message.clone());
            match self.in_flight.binary_search(&envelope) {
                Ok(_) if self.shared.keeps_messages => {}
                Ok(at) | Err(at) => self.in_flight.insert(at, envelope),
            }
        }
    }

    /// The local states, for people.
    fn shown(&self) -> String {
        let one = |(who, local): (Process, &Local)| {
            let state = match local {
                Local::Network(Some(state), _) => plain(&marked(state)),
                Local::Rounds(Some(state)) => plain(&marked(state)),
                Local::Network(None, Some(_)) => "down".into(),
                _ => "faulty".into(),
            };
            // A cut could part the marks around a value.
            let is_long = state.chars().count() > SHOWN_MAX;
            format!("{who}: {}", if is_long { "(see -v)" } else { &state })
        };
        let mut all: Vec<String> = self.group.processes().zip(&self.locals).map(one).collect();
        let sent = |(from, to, message): &(Process, Process, AnyMessage)| {
            format!("{} from {from} to {to}", plain(&marked(message)))
        };
        let in_flight = self.in_flight.iter().map(sent).collect::<Vec<_>>().join(", ");
        if (1..=SHOWN_MAX).contains(&in_flight.chars().count()) {
            all.push(format!("in flight: {in_flight}"));
        }
        all.join("; ")
    }
}

impl Renamed for Observed {
    fn rename(&mut self, by: &Renaming) {
        self.ledger.rename(by);
        by.by_process(&mut self.locals);
        self.in_flight.rename(by);
        self.in_flight.sort();
    }
}

impl LedgerRole for Observed {
    fn copy(&self) -> Arc<dyn LedgerRole> {
        Arc::new(self.clone())
    }

    /// States have no order of their own. No engine sorts ledgers where speed matters.
    fn order(&self, other: &dyn Any) -> Ordering {
        let text = |one: &Self| (one.ledger.clone(), format!("{one:?}"));
        other.downcast_ref().map_or(Ordering::Greater, |other| text(self).cmp(&text(other)))
    }

    fn wrapped(&self) -> Option<&AnyLedger> {
        Some(&self.ledger)
    }

    fn catch(&self) -> Option<Catch> {
        self.ledger.0.catch()
    }

    fn guarded(&self, catch: Option<Catch>) -> AnyLedger {
        Erased(Arc::new(Self { ledger: self.ledger.0.guarded(catch), ..self.clone() }))
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, AnyProblem>) {
        self.ledger.change().observe(who, at, seen);
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.ledger.change().crashed(who, at);
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.ledger.change().restarted(who, at);
    }

    fn stepped(&mut self, who: Process, step: &dyn Any) {
        if let Some(states) = step.downcast_ref::<Vec<Option<AnyRounds>>>() {
            self.locals = states.iter().cloned().map(Local::Rounds).collect();
        } else {
            self.step(who, step.downcast_ref().expect("engines run protocols without their types"));
        }
        if self.locals.contains(&Local::Unbooted) {
            return;
        }
        for Property { name, trigger, holds } in &*Arc::clone(&self.shared.properties) {
            if !holds(self) {
                self.unmet.extend(trigger.as_ref().is_none_or(|is| is(self)).then_some(name));
            } else if trigger.is_some() {
                self.unmet.remove(name);
            }
        }
    }

    fn complete(&self, _: &dyn Fn(Process) -> bool) -> bool {
        false
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.ledger.decision(who)
    }
}
