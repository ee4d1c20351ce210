//! FloodSet: every process floods the values that it knows for f+1 rounds.
//!
//! Problem: consensus under crash failures, any f < n, synchronous, no signatures.
//! Source: Lynch 1996, 6.2.1; Coulouris et al. 2012, 15.5.2.
//!
//! Among f+1 rounds there is one in which no process crashes. After it, all live processes know the
//! same set, which never changes again.
//!
//! What differs: a process sends only what it has not sent before (`send=new`), which costs at
//! most 2n(n-1) messages for two values; `send=all` is the printed form, (f+1)n(n-1). Taking the
//! minimum breaks the textbook's own integrity clause: see the notes.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, Claim, Cost, Data, Description, Domain, Faults, Group, LieSpace, Message,
    MutantState, Parameter, Process, Renamed, Renaming, Value, mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, RoundView, Scope, Synchronous, ThresholdRounds};

use crate::mutants::{is_time_to_decide, repeats_early_decision};

rules! {
    FLOOD = "1": "In every round, send to all the values that you have seen and not sent yet.";
    LEARN = "2": "If a value arrives, then add it to the values that you have seen.";
    DECIDE = "3": "If round f+1 has ended, then decide the smallest value that you have seen.";
}

mutants! {
    EARLY = "one-round-early" breaks DECIDE: "decides after round f, as the printed code does that \
        fills Values(r+1) in round r", "Coulouris et al. 2012, figure 15.17";
    OWN_ONLY = "own-value-only" breaks FLOOD: "sends its own proposal and passes on nothing that \
        it learns", "";
    QUIET_ROUND = "quiet-round" breaks DECIDE: "decides after the first round that brought nothing \
        new, as if nobody could know more", "";
    WITHOUT_LEARN = "without-2" breaks LEARN: "ignores all values that arrive, and so decides its \
        own value", "";
}

/// FloodSet, as the engines run it.
pub type FloodSet = Synchronous<FloodSetProcess>;

/// The state of one process of FloodSet.
#[derive(Clone, Data)]
pub struct FloodSetProcess {
    /// The set of all proposed values that this process has seen: W in Lynch's notation.
    seen: BTreeSet<Value>,
    /// The known values that this process has already broadcast.
    sent: BTreeSet<Value>,
    /// Whether the mutant `quiet-round` has decided, which it does only once.
    has_decided: MutantState<bool>,
}

/// A FloodSet message: a set of proposed values.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct ValueSetMessage(pub BTreeSet<Value>);

impl Renamed for ValueSetMessage {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl Bits for ValueSetMessage {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.len() as u32 * domain.width()
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let Some(mut value) = self.0.iter().nth((bit / domain.width()) as usize).copied() else {
            return;
        };
        self.0.remove(&value);
        value.flip(bit % domain.width(), domain);
        self.0.insert(value);
    }
}

impl Message for ValueSetMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let values: Vec<String> = self.0.iter().map(|value| name(*value)).collect();
        values.join(",")
    }

    fn messages(&self, _: Process) -> u64 {
        u64::from(!self.0.is_empty())
    }

    fn items(&self, _: Process) -> u64 {
        self.0.len() as u64
    }
}

impl FloodSetProcess {
    fn smallest_seen(&self) -> Value {
        self.seen.first().copied().unwrap_or(Value::DEFAULT)
    }
}

impl ThresholdRounds for FloodSetProcess {
    type Message = ValueSetMessage;

    const SCHEDULE: Schedule = Schedule::phases_of(1);

    fn messages(_: u16, domain: Domain) -> LieSpace<'static, ValueSetMessage> {
        let digits = domain.values().map(|_| 2).collect();
        LieSpace::mixed_radix(digits, move |lie_index| {
            let chosen = domain.values().zip(lie_index).filter(|(_, in_set)| **in_set == 1);
            ValueSetMessage(chosen.map(|(value, _)| value).collect())
        })
        .with_silence()
    }

    fn start(input: Option<Value>) -> Self {
        Self {
            seen: input.into_iter().collect(),
            sent: BTreeSet::new(),
            has_decided: MutantState(false),
        }
    }

    fn send(&self, _: u16, scope: &Scope<'_>) -> Option<ValueSetMessage> {
        let new: BTreeSet<Value> = match sends_all(scope.config) {
            true => self.seen.clone(),
            false => self.seen.difference(&self.sent).copied().collect(),
        };
        let suppressed = scope.has_mutation(OWN_ONLY) && !self.sent.is_empty();
        if new.is_empty() || suppressed {
            return None;
        }
        scope.cite(FLOOD);
        Some(ValueSetMessage(new))
    }

    fn receive(&mut self, _: u16, view: &RoundView<'_, ValueSetMessage>) -> Option<Value> {
        if repeats_early_decision(view, EARLY) {
            return Some(self.smallest_seen());
        }

        self.sent = self.seen.clone();
        let learns = !view.has_mutation(WITHOUT_LEARN);
        let is_new =
            |value: &Value| learns && view.domain.contains(*value) && !self.sent.contains(value);
        for value in view.tally(|values| values.0.iter().copied().filter(is_new)).keys() {
            view.cite(LEARN);
            self.seen.insert(*value);
        }
        let quiet = view.has_mutation(QUIET_ROUND) && self.seen == self.sent;
        if self.has_decided.0 || !(is_time_to_decide(view, EARLY, 1) || quiet) {
            return None;
        }
        self.has_decided.0 = quiet;
        view.cite(DECIDE);
        Some(self.smallest_seen())
    }

    fn describe() -> Description {
        Description {
            title: "flood all known values for f+1 rounds, then take the minimum",
            source: "Lynch 1996, 6.2.1; Coulouris et al. 2012, 15.5.2",
            notes: "Coulouris et al. state integrity as \"if all correct processes propose v, v is \
                decided\". Their own algorithm, which takes the minimum, breaks it: a process that \
                proposed the minimum and crashed in the last round has still been heard. What \
                holds is validity-proposed and validity-all.\n\n\
                Their printed code also stops one round early: it fills Values(r+1) in round r and \
                takes the minimum of Values(f+1).\n\n\
                It also tolerates omission faults, but not uniformly: a process whose messages are \
                lost may itself decide another value.",
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "f+1",
            messages: "n(n-1) if all inputs are equal, else at most 2n(n-1) for two values; \
                (f+1)n(n-1) with send=all",
            parameters: &[SEND],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            fields: &["seen"],
            ..Description::new("flood-set")
        }
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let exchange = u64::from(group.n) * u64::from(group.n - 1);
        let rounds = u64::from(group.f) + 1;
        let distinct: BTreeSet<Value> = inputs.iter().flatten().copied().collect();
        let messages = match distinct.len() {
            _ if sends_all(config) => rounds * exchange,
            1 => exchange,
            // With distinct inputs, every process learns a new value in round 1 and relays it in
            // round 2.
            _ => rounds.min(2) * exchange,
        };
        Some(Cost { rounds, messages })
    }
}

/// Returns true if a process sends all known values in every round, and not only the new ones.
fn sends_all(config: &Config) -> bool {
    config.parameter(SEND.key) == "all"
}

const SEND: Parameter = Parameter {
    key: "send",
    values: &["new", "all"],
    text: "what to send in a round: the values not sent before, or the whole set",
};

fn claims() -> Vec<Claim> {
    const EARLY: &[(u16, u16)] = &[(3, 1), (4, 2)];
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    let omission = |requirement| Claim::new(requirement, Faults::GeneralOmission, Bound::ANY);
    [
        claim("agreement").breaks_early(EARLY),
        claim("uniform-agreement").breaks_early(EARLY),
        claim("irrevocability"),
        claim("validity-all"),
        claim("validity-proposed"),
        claim("termination"),
        claim("deadline"),
        // To the other processes, an omission looks like a crash in the middle of a broadcast.
        omission("agreement"),
        omission("validity-all"),
        omission("validity-proposed"),
        omission("termination"),
        Claim::new("uniform-agreement", Faults::Omission, Bound::NO_FAULT).breaks(&[(3, 1)]),
    ]
    .into()
}
