//! Byzantine generals from consensus: the commander sends its order, and all run consensus on what
//! they received.
//!
//! Problem: the Byzantine generals, wherever consensus with integrity is solvable.
//! Source: Coulouris et al. 2012, 15.5.2, the relation between the problems; Lynch 1996, 6.
//!
//! A loyal commander gives all processes the same proposal, so integrity makes it the decision. A
//! traitor may give different ones, and agreement still yields one decision.
//!
//! What differs: the inner consensus is eig, which supports any number of values at n > 3f in the
//! optimal number of rounds. The reduction costs one round and n-1 messages.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Outgoing, Process, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::{Consensus, Generals};

use crate::composition::{SubprotocolView, TwoStageMessage, lift_lies, project_inbox};
use crate::consensus::eig::Eig;

rules! {
    TELL = "R1": "In round 1, the commander sends its order to all.";
    PROPOSE = "R2": "Propose the order that you were told. If it is missing or invalid, then \
        propose the default.";
    AGREE = "R3": "If the consensus that starts in round 2 decides a value, then decide that \
        value.";
}

mutants! {
    OBEYS_DIRECTLY = "obeys-directly" breaks AGREE: "decides what the commander told it, and not \
        what the consensus decides", "";
}

/// The immutable configuration of the reduction of the generals to consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// The configuration of the inner consensus.
    pub consensus: C,
    /// The process that gives the order.
    pub commander: Process,
}

/// The state of one general, built on the consensus protocol `C`.
#[derive(Clone, Data)]
pub struct GeneralsViaConsensus<C: Rounds> {
    /// The commander's order until it is sent; the default otherwise. Only the mutant
    /// `obeys-directly` keeps the received order here.
    order: Value,
    /// The inner consensus. It is reinitialised after round 1, when the order has arrived.
    inner: C,
}

impl<C: Rounds<Problem = Consensus>> Rounds for GeneralsViaConsensus<C> {
    type Problem = Generals;
    type Config = Config<C::Config>;
    type Message = TwoStageMessage<C::Message>;

    const SIGNED: bool = C::SIGNED;

    fn rounds(group: Group, config: &Self::Config) -> u16 {
        C::rounds(group, &config.consensus).saturating_add(1)
    }

    fn domain(config: &Self::Config) -> Domain {
        C::domain(&config.consensus)
    }

    fn start(input: Option<Value>, view: &View<'_, Self::Config>) -> Self {
        let is_commander = view.me == view.config.commander;
        let order = input.filter(|_| is_commander).unwrap_or(Value::DEFAULT);
        let inner = view.part(&view.config.consensus, RULES.len(), view.last.saturating_sub(1));
        Self { order, inner: C::start(Some(order), &inner) }
    }

    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<Self::Message> {
        if round > 1 {
            let inner = view.part(&view.config.consensus, RULES.len(), view.last.saturating_sub(1));
            return self.inner.send(round - 1, &inner).map(TwoStageMessage::Inner);
        }
        if view.me != view.config.commander {
            return Outgoing::Nothing;
        }
        view.cite(TELL);
        Outgoing::All(TwoStageMessage::Initial(self.order))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Self::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<Value> {
        let config = view.config;
        let inner = view.part(&config.consensus, RULES.len(), view.last.saturating_sub(1));
        if round > 1 {
            let received = project_inbox(inbox, view.group, TwoStageMessage::inner);
            let decision = self.inner.receive(round - 1, &Inbox::new(&received, &[]), &inner);
            if decision.is_some() {
                view.cite(AGREE);
            }
            let ordered = decision.is_some() && view.has_mutation(OBEYS_DIRECTLY);
            return if ordered { Some(self.order) } else { decision };
        }
        let ordered = inbox.from(config.commander).and_then(TwoStageMessage::initial);
        let ordered = if view.me == config.commander { Some(self.order) } else { ordered };
        let valid = ordered.filter(|value| Self::domain(config).contains(*value));
        let order = valid.unwrap_or(Value::DEFAULT);
        view.cite(PROPOSE);
        let kept = if view.has_mutation(OBEYS_DIRECTLY) { order } else { Value::DEFAULT };
        *self = Self { order: kept, inner: C::start(Some(order), &inner) };
        (view.last <= 1).then_some(order)
    }

    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        C::deadline(group, &config.consensus, failures).saturating_add(1)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        let lieutenants = a != config.commander && b != config.commander;
        a == b || lieutenants && C::are_symmetric(a, b, group, &config.consensus)
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, Self::Message> {
        let config = traitor.config;
        if round > 1 {
            let seen =
                traitor.received.iter().filter_map(TwoStageMessage::inner).cloned().collect();
            let last = traitor.last.saturating_sub(1);
            let inner_view =
                SubprotocolView { config: &config.consensus, round: round - 1, last, seen };
            return lift_lies::<Self, C, _>(traitor, inner_view, to, TwoStageMessage::Inner);
        }
        if traitor.me != config.commander || to == config.commander {
            return LieSpace::none();
        }
        let values = Self::domain(config).values();
        LieSpace::one_of(values.map(TwoStageMessage::Initial).collect()).with_silence()
    }

    fn describe() -> Description {
        Description {
            title: "the commander tells all, and all agree on what they were told",
            source: "Coulouris et al. 2012, 15.5.2; Lynch 1996, chapter 6",
            notes: "It runs on eig, which supports any number of values at n > 3f. The reduction \
                costs one round, so it is not optimal: om needs f+1.\n\n\
                It needs integrity in the form \"all correct propose v, so v\"; validity-proposed \
                alone is not enough. At n = 2, f = 1 the generals problem is trivial, since the \
                one lieutenant simply obeys. The reduction still fails there, because consensus is \
                unsolvable.\n\n\
                The reduction also fails in the asynchronous model. A silent commander cannot be \
                told from a slow one, so the generals problem is unsolvable there even where \
                consensus is solvable.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "f+2",
            messages: "(n-1) + (f+1)n(n-1)",
            special: Some("commander"),
            one_input: true,
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), C::describe().rules].concat(),
            claims: claims(),
            ..Description::new("generals-from-consensus")
        }
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        Ok(Config { consensus: C::configure(setup)?, commander: setup.special })
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let inner = C::cost(group, &config.consensus, inputs)?;
        let first_round = u64::from(group.n).saturating_sub(1);
        Some(Cost { rounds: inner.rounds + 1, messages: inner.messages + first_round })
    }
}

/// A protocol for the Byzantine generals, built on consensus by exponential information gathering
/// (EIG).
pub type GeneralsFromConsensus = GeneralsViaConsensus<Eig>;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("ic1").breaks(&[(3, 1)]).breaks_early(&[(4, 1)]),
        claim("ic2").breaks(&[(2, 1), (3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
