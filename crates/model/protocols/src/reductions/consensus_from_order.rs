//! Consensus from total order: multicast the proposal, decide the first one delivered.
//!
//! Problem: consensus. Source: Chandra, Toueg 1996, 7; Coulouris et al. 2012, 15.5.
//! Resilience: that of the underlying total order multicast.
//!
//! All processes deliver the same messages in the same order, so the first one is the same for all.
//!
//! What differs: nothing. It does not tolerate Byzantine faults, because the first message
//! delivered may be a traitor's.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, OutputOf,
    Process, ProofBounds, Protocol, Setup, SubProtocol, Timing, Value, mutants, rules,
};
use quorate_problems::{Consensus, Delivery, Multicast};

use super::order_from_consensus::TotalOrderFromConsensus;
use crate::consensus::paxos::Paxos;

rules! {
    PROPOSE = "C1": "Multicast your proposal in total order.";
    DECIDE = "C2": "If a message is the first to be delivered, then decide its payload.";
}

mutants! {
    OWN_FIRST = "own-first" breaks DECIDE: "decides the payload of its own message, once that is \
        delivered", "";
}

/// The state of one process of consensus built on the total order multicast `M`.
#[derive(Clone, Data)]
pub struct ConsensusFromTotalOrder<M: Protocol> {
    proposed: bool,
    decided: bool,
    order: M,
}

type Cx<'a, M> = Context<'a, ConsensusFromTotalOrder<M>>;

impl<M: Protocol<Problem = Multicast>> ConsensusFromTotalOrder<M> {
    fn with_multicast<T>(
        cx: &mut Cx<'_, M>,
        handler: impl FnOnce(&mut Context<'_, M>) -> T,
    ) -> (Option<T>, Vec<OutputOf<M>>) {
        let part = SubProtocol {
            config: cx.config,
            stable: &|stable: &M::Stable| stable.clone(),
            record: &|record| record,
            message: &|message| message,
            timer: &|timer| timer,
        };
        let mut result = None;
        let delivered = cx.part(&part, RULES.len(), |cx| result = Some(handler(cx)));
        (result, delivered)
    }

    fn decide(&mut self, delivered: &[Delivery], cx: &mut Cx<'_, M>) {
        let counts = |one: &&Delivery| !cx.has_mutation(OWN_FIRST) || one.sender == cx.me;
        let Some(first) = delivered.iter().find(counts).filter(|_| !self.decided) else { return };
        cx.cite(DECIDE);
        self.decided = true;
        cx.output(first.payload);
    }
}

impl<M: Protocol<Problem = Multicast>> Protocol for ConsensusFromTotalOrder<M> {
    type Problem = Consensus;
    type Config = M::Config;
    type Message = M::Message;
    type Timer = M::Timer;
    type Stable = M::Stable;

    const SIGNED: bool = M::SIGNED;

    fn domain(config: &M::Config) -> Domain {
        M::domain(config)
    }

    fn round(&self) -> u32 {
        self.order.round()
    }

    fn start(cx: &mut Cx<'_, M>) -> Self {
        let (order, _) = Self::with_multicast(cx, |cx| M::start(cx));
        let order = order.expect("a handler runs once");
        Self { proposed: false, decided: false, order }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, M>) {
        if core::mem::replace(&mut self.proposed, true) {
            return;
        }
        cx.cite(PROPOSE);
        let (_, delivered) = Self::with_multicast(cx, |cx| self.order.on_input(input, cx));
        self.decide(&delivered, cx);
    }

    fn on_message(&mut self, from: Process, message: M::Message, cx: &mut Cx<'_, M>) {
        let (_, delivered) =
            Self::with_multicast(cx, |cx| self.order.on_message(from, message, cx));
        self.decide(&delivered, cx);
    }

    fn on_timer(&mut self, timer: M::Timer, cx: &mut Cx<'_, M>) {
        let (_, delivered) = Self::with_multicast(cx, |cx| self.order.on_timer(timer, cx));
        self.decide(&delivered, cx);
    }

    fn describe() -> Description {
        Description {
            title: "multicast the proposals in total order, decide the first",
            source: "Chandra, Toueg 1996, 7; Coulouris et al. 2012, 15.5",
            notes: "This is the converse of consensus-order, on which it runs: the two problems \
                are equivalent. consensus-order decides on bits and this protocol on any value, so \
                together they reduce multivalued consensus to binary consensus.\n\n\
                With traitors, the first message may be a traitor's. One would take the majority \
                of the first n-f messages instead, which needs n > 3f.",
            timing: M::describe().timing,
            links: M::describe().links,
            faults: Faults::Crash,
            proof: ProofBounds { timeouts: Some(0), proposers: Some(2), ..ProofBounds::USUAL },
            default_search: Some(DefaultSearch { inputs: "1,-", ..DefaultSearch::ROUND }),
            bound: Bound::HALF,
            rounds: "those of consensus-order",
            messages: "those of consensus-order",
            mutants: MUTANTS.to_vec(),
            rules: RULES.iter().copied().chain(M::describe().rules).collect(),
            claims: claims(),
            ..Description::new("consensus-from-order")
        }
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.check_known(&[])?;
        M::configure(setup)
    }

    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        M::recovery_ticks(group, config)
    }
}

/// The Paxos-based total order multicast on which the catalogue's `consensus-from-order` protocol
/// runs.
type PaxosTotalOrder = TotalOrderFromConsensus<Paxos>;

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY).timed(Timing::Asynchronous)
    };
    let decided = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(PaxosTotalOrder::describe().timing)
        .breaks(&[(2, 1), (4, 2)]);
    [
        safe("agreement"),
        safe("uniform-agreement"),
        safe("irrevocability"),
        safe("validity-all"),
        safe("validity-proposed"),
        decided,
    ]
    .into()
}
