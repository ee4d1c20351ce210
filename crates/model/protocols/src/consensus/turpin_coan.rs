//! The Turpin-Coan reduction of multivalued Byzantine consensus to binary consensus.
//!
//! Problem: consensus on any number of values with up to f < n/3 traitors, from binary consensus.
//! Source: Turpin, Coan 1984.
//!
//! After round 1, the correct processes hold at most one value, since two values would each need
//! n-2f correct senders. Round 2 identifies that value, and the binary consensus decides whether
//! enough processes have seen it. If it decides 1, some correct process counted n-f votes, so that
//! value is the most frequent one everywhere.
//!
//! What differs: the binary consensus is phase-king-3f, so the whole protocol is polynomial. In
//! round 2, a process without a value sends ⊥, which is not counted.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Field, Fields, Group, LieSpace, Value,
    mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, Count, RoundView, Scope, Synchronous, ThresholdRounds};

use super::phase_king_3f::PhaseKing3fProcess;
use crate::composition::TwoStageMessage;

rules! {
    TELL = "T1": "In round 1, send your proposal to all.";
    KEEP = "T2": "If a value came at least n-f times, then set x to that value. Otherwise set x to \
        ⊥.";
    SECOND = "T3": "In round 2, send x to all.";
    COUNT = "T4": "Let z be the most frequent value that came. If z came n-f times, then propose 1 \
        to the binary consensus. Otherwise propose 0.";
    DECIDE = "T5": "If the binary consensus decides 1, then decide z. Otherwise decide the \
        default.";
}

mutants! {
    KEEP_EASILY = "keep-at-one-less" breaks KEEP: "x = a value that came n-f-1 times", "";
    COUNT_EASILY = "count-at-one-less" breaks COUNT: "proposes 1 if z came n-f-1 times", "";
    IGNORES_BINARY = "unasked" breaks DECIDE: "decides z, whatever the binary consensus decides",
        "";
    SENDS_PROPOSAL_AGAIN = "sends-proposal-again" breaks SECOND: "sends the proposal in round 2 \
        too, not x", "";
}

/// The state of one process of the Turpin-Coan reduction to the binary consensus `C`.
#[derive(Clone, Data)]
#[data(except(Fields))]
pub struct MultivaluedConsensus<C: ThresholdRounds> {
    /// This process's proposal; after round 1, the value that n-f processes sent, or ⊥ (the paper's
    /// x); after round 2, the most frequent value received (z).
    value: Value,
    /// The inner binary consensus. It is reinitialised after round 2, when its input is known.
    inner: C,
}

/// The number of rounds of the Turpin-Coan reduction that precede the inner binary consensus.
const PRELIMINARY_ROUNDS: u16 = 2;

impl<C: ThresholdRounds> Fields for MultivaluedConsensus<C> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("value", &self.value);
        self.inner.fields(each);
    }
}

/// Returns the scope of the binary consensus.
fn inner_scope<'a>(scope: &Scope<'a>) -> Scope<'a> {
    scope.part(RULES.len(), Domain::BINARY)
}

impl<C: ThresholdRounds> MultivaluedConsensus<C> {
    /// Returns the most frequent value received in `step` (0 or 1), or ⊥ if none came, and whether
    /// at least n-f processes sent it.
    fn count(step: u16, view: &RoundView<'_, TwoStageMessage<C::Message>>) -> (Value, bool) {
        let values = view.tally(|it| it.initial().filter(|value| view.domain.contains(*value)));
        let lowered = view.has_mutation(if step == 0 { KEEP_EASILY } else { COUNT_EASILY });
        let quorum = view.n - view.f - u32::from(lowered);
        let best = values.most_frequent();
        best.map_or((Value::BOTTOM, false), |(value, count)| (value, count >= quorum))
    }

    /// Returns the multivalued decision: the stored most frequent value if the binary consensus
    /// decided 1 (`one`) and there is such a value, or else the default.
    fn decision_for(&self, one: bool) -> Value {
        if one && !self.value.is_bottom() { self.value } else { Value::DEFAULT }
    }
}

impl<C: ThresholdRounds> ThresholdRounds for MultivaluedConsensus<C> {
    type Message = TwoStageMessage<C::Message>;

    const SCHEDULE: Schedule = C::SCHEDULE.after(PRELIMINARY_ROUNDS);
    const THRESHOLDS: &'static [&'static str] = C::THRESHOLDS;

    fn phases<'a>(n: Count<'a>, f: Count<'a>) -> Count<'a> {
        C::phases(n, f)
    }

    fn messages(step: u16, domain: Domain) -> LieSpace<'static, Self::Message> {
        match step.checked_sub(PRELIMINARY_ROUNDS) {
            Some(step) => C::messages(step, Domain::BINARY).map(TwoStageMessage::Inner),
            None => {
                // Sending ⊥ has the same effect as silence.
                let bottom = (step == 1).then_some(Value::BOTTOM);
                let values = domain.values().chain(bottom).map(TwoStageMessage::Initial);
                let all = LieSpace::one_of(values.collect());
                if bottom.is_some() { all.with_silence() } else { all }
            }
        }
    }

    fn start(input: Option<Value>) -> Self {
        Self { value: input.unwrap_or(Value::DEFAULT), inner: C::start(Some(Value(0))) }
    }

    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<Self::Message> {
        if let Some(step) = step.checked_sub(PRELIMINARY_ROUNDS) {
            return self.inner.send(step, &inner_scope(scope)).map(TwoStageMessage::Inner);
        }
        scope.cite(if step == 0 { TELL } else { SECOND });
        Some(TwoStageMessage::Initial(self.value))
    }

    fn receive(&mut self, step: u16, view: &RoundView<'_, Self::Message>) -> Option<Value> {
        if let Some(step) = step.checked_sub(PRELIMINARY_ROUNDS) {
            let inner = view.part(inner_scope(view), PRELIMINARY_ROUNDS, TwoStageMessage::inner);
            let decision = self.inner.receive(step, &inner)?;
            view.cite(DECIDE);
            let is_one = decision == Value(1) || view.has_mutation(IGNORES_BINARY);
            return Some(self.decision_for(is_one));
        }
        let (value, enough) = Self::count(step, view);
        if step == 0 {
            view.cite(KEEP);
            if !view.has_mutation(SENDS_PROPOSAL_AGAIN) {
                self.value = if enough { value } else { Value::BOTTOM };
            }
        } else {
            view.cite(COUNT);
            *self = Self { value, inner: C::start(Some(Value(u16::from(enough)))) };
        }
        // A run that is cut off at this round decides without the binary consensus.
        (view.round >= view.last).then(|| self.decision_for(enough))
    }

    fn rotates_king(scope: &Scope<'_>) -> bool {
        C::rotates_king(scope)
    }

    fn describe() -> Description {
        Description {
            title: "two rounds that lift binary consensus to any number of values",
            source: "Turpin, Coan 1984",
            notes: "It runs phase-king-3f on the question \"is there a value that enough of us \
                saw\". A split vote ends in the default, which perhaps no process proposed: \
                integrity holds, but validity-proposed does not.\n\n\
                At n = 3, f = 1, a traitor that echoes each correct process's own value back to it \
                makes both propose 1, and each decides its own value.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "2 + 3(f+1)",
            messages: "2n(n-1) + (f+1)(n-1)(2n+1)",
            special: Some("first king"),
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), C::describe().rules].concat(),
            claims: claims(),
            ..Description::new("turpin-coan")
        }
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let inner = C::cost(group, config, inputs)?;
        let n = u64::from(group.n);
        let exchanges = 2 * n * n.saturating_sub(1);
        let rounds = inner.rounds + u64::from(PRELIMINARY_ROUNDS);
        Some(Cost { rounds, messages: inner.messages + exchanges })
    }
}

/// The Turpin-Coan reduction applied to three-round Phase King.
pub type TurpinCoan = Synchronous<MultivaluedConsensus<PhaseKing3fProcess>>;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("agreement").breaks(&[(3, 1)]).breaks_early(&[(4, 1)]),
        claim("irrevocability"),
        claim("integrity").breaks(&[(2, 1), (4, 2)]),
        claim("validity-all"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
