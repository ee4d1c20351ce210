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

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Outgoing, Process, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::Consensus;

use super::phase_king_3f::PhaseKing3f;
use crate::composition::{SubprotocolView, TwoStageMessage, lift_lies, project_inbox};
use crate::tally::most_frequent;

rules! {
    TELL = "T1": "in round 1 send the proposal to all";
    KEEP = "T2": "x = the value that came at least n-f times, ⊥ if none did";
    SECOND = "T3": "in round 2 send x to all";
    COUNT = "T4": "z = the most frequent value that came; propose 1 if it came n-f times, else 0";
    DECIDE = "T5": "if the binary consensus decides 1 decide z, else the default";
}

mutants! {
    KEEP_EASILY = "keep-at-one-less" breaks KEEP: "x = a value that came n-f-1 times", "";
    COUNT_EASILY = "count-at-one-less" breaks COUNT: "proposes 1 if z came n-f-1 times", "";
    IGNORES_BINARY = "unasked" breaks DECIDE: "decides z, whatever the binary consensus decides",
        "";
    SENDS_PROPOSAL_AGAIN = "sends-proposal-again" breaks SECOND: "sends the proposal in round 2 \
        too, not x", "";
}

/// The immutable configuration of Turpin-Coan.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The configuration of the inner binary consensus.
    pub binary: C,
}

/// The state of one process of the Turpin-Coan reduction to the binary consensus `C`.
#[derive(Clone, Data)]
pub struct MultivaluedConsensus<C: Rounds> {
    /// This process's proposal; after round 1, the value that n-f processes sent, or ⊥ (the paper's
    /// x); after round 2, the most frequent value received (z).
    value: Value,
    /// The inner binary consensus. It is reinitialised after round 2, when its input is known.
    inner: C,
}

/// The number of rounds of the Turpin-Coan reduction that precede the inner binary consensus.
const PRELIMINARY_ROUNDS: u16 = 2;

impl<C: Rounds<Problem = Consensus>> MultivaluedConsensus<C> {
    /// Returns the most frequent value received in `round` (1 or 2), or ⊥ if none came, and whether
    /// at least n-f processes sent it.
    fn count(
        round: u16,
        inbox: &Inbox<'_, TwoStageMessage<C::Message>>,
        view: &View<'_, Config<C::Config>>,
    ) -> (Value, bool) {
        let values = inbox.iter().filter_map(|(_, message)| message.initial());
        let best = most_frequent(values, view.config.domain);
        let lowered =
            view.has_mutation(if round < PRELIMINARY_ROUNDS { KEEP_EASILY } else { COUNT_EASILY });
        let quorum = u32::from(view.group.n.saturating_sub(view.group.f + u16::from(lowered)));
        best.map_or((Value::BOTTOM, false), |(value, count)| (value, count >= quorum))
    }

    /// Returns the multivalued decision: the stored most frequent value if the binary consensus
    /// decided 1 (`one`) and there is such a value, or else the default.
    fn decision_for(&self, one: bool) -> Value {
        if one && !self.value.is_bottom() { self.value } else { Value::DEFAULT }
    }
}

impl<C: Rounds<Problem = Consensus>> Rounds for MultivaluedConsensus<C> {
    type Problem = Consensus;
    type Config = Config<C::Config>;
    type Message = TwoStageMessage<C::Message>;

    const SIGNED: bool = C::SIGNED;

    fn rounds(group: Group, config: &Self::Config) -> u16 {
        C::rounds(group, &config.binary).saturating_add(PRELIMINARY_ROUNDS)
    }

    fn domain(config: &Self::Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Self::Config>) -> Self {
        let inner = view.part(
            &view.config.binary,
            RULES.len(),
            view.last.saturating_sub(PRELIMINARY_ROUNDS),
        );
        let value = input.unwrap_or(Value::DEFAULT);
        Self { value, inner: C::start(Some(Value(0)), &inner) }
    }

    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<Self::Message> {
        if round > PRELIMINARY_ROUNDS {
            let last = view.last.saturating_sub(PRELIMINARY_ROUNDS);
            let inner = view.part(&view.config.binary, RULES.len(), last);
            return self.inner.send(round - PRELIMINARY_ROUNDS, &inner).map(TwoStageMessage::Inner);
        }
        view.cite(if round == 1 { TELL } else { SECOND });
        Outgoing::All(TwoStageMessage::Initial(self.value))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Self::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<Value> {
        let inner = view.part(
            &view.config.binary,
            RULES.len(),
            view.last.saturating_sub(PRELIMINARY_ROUNDS),
        );
        if round > PRELIMINARY_ROUNDS {
            let received = project_inbox(inbox, view.group, TwoStageMessage::inner);
            let decision = self.inner.receive(
                round - PRELIMINARY_ROUNDS,
                &Inbox::new(&received, &[]),
                &inner,
            )?;
            view.cite(DECIDE);
            return Some(
                self.decision_for(decision == Value(1) || view.has_mutation(IGNORES_BINARY)),
            );
        }
        let (value, enough) = Self::count(round, inbox, view);
        if round < PRELIMINARY_ROUNDS {
            view.cite(KEEP);
            if !view.has_mutation(SENDS_PROPOSAL_AGAIN) {
                self.value = if enough { value } else { Value::BOTTOM };
            }
        } else {
            view.cite(COUNT);
            self.value = value;
            self.inner = C::start(Some(Value(u16::from(enough))), &inner);
        }
        // A run that is cut off at this round decides without the binary consensus.
        (round >= view.last).then(|| self.decision_for(enough))
    }

    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        C::deadline(group, &config.binary, failures).saturating_add(PRELIMINARY_ROUNDS)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        C::are_symmetric(a, b, group, &config.binary)
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, Self::Message> {
        let config = traitor.config;
        if round <= PRELIMINARY_ROUNDS {
            // Sending ⊥ has the same effect as silence, so it is not listed.
            return LieSpace::one_of(
                config.domain.values().map(TwoStageMessage::Initial).collect(),
            );
        }
        let seen = traitor.received.iter().filter_map(TwoStageMessage::inner).cloned().collect();
        let last = traitor.last.saturating_sub(PRELIMINARY_ROUNDS);
        let inner_view = SubprotocolView {
            config: &config.binary,
            round: round - PRELIMINARY_ROUNDS,
            last,
            seen,
        };
        lift_lies::<Self, C, _>(traitor, inner_view, to, TwoStageMessage::Inner)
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
            special: Some("king"),
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), C::describe().rules].concat(),
            claims: claims(),
            ..Description::new("turpin-coan")
        }
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        let binary = C::configure(&Setup { domain: Domain::BINARY, ..setup.clone() })?;
        Ok(Config { domain: setup.domain, binary })
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let inner = C::cost(group, &config.binary, inputs)?;
        let n = u64::from(group.n);
        let exchanges = 2 * n * n.saturating_sub(1);
        let rounds = inner.rounds + u64::from(PRELIMINARY_ROUNDS);
        Some(Cost { rounds, messages: inner.messages + exchanges })
    }
}

/// The Turpin-Coan reduction applied to three-round Phase King.
pub type TurpinCoan = MultivaluedConsensus<PhaseKing3f>;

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
