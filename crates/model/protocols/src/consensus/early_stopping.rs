//! Early-stopping uniform consensus: the number of rounds depends on the actual failures, not on f.
//!
//! Problem: uniform consensus under crash failures, any f < n, synchronous, no signatures.
//! Source: Dolev, Reischuk, Strong 1990; Charron-Bost, Schiper 2004; Raynal 2002.
//!
//! If a process hears from as many processes as in the previous round, none of them has failed in
//! between, so it has missed no value: its estimate is the smallest that remains. It must announce
//! this to all before it decides. Otherwise it could decide and crash without passing the value on.
//!
//! What differs: nothing. A process decides in the receive step, after the send step of the same
//! round, so a process that crashes while sending does not decide.

pub mod early_deciding;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Field, Group,
    Inbox, LieSpace, Message, Outgoing, Process, Reflect, Renamed, Renaming, Rounds, Setup, Value,
    View, mutants, rules,
};
use quorate_problems::Consensus;

rules! {
    SEND = "1": "In every round, send your estimate to all, and say whether you know that it is \
        final.";
    LEARN = "2": "Keep the smallest estimate that you have received.";
    KNOW = "3": "If you heard as many processes as in the round before, or a process says that its \
        estimate is final, then your estimate is final.";
    DECIDE = "4": "If you have told all that your estimate is final, then decide it and halt.";
    DEADLINE = "5": "If round f+1 has ended, then decide your estimate.";
}

mutants! {
    DECIDES_BEFORE_TELLING = "decides-before-telling" breaks DECIDE: "decides as soon as it knows, \
        before it has told anybody", "";
    QUIET_ROUND = "quiet-round" breaks KNOW: "takes its estimate for final once a round did not \
        change it, instead of counting who was heard", "";
    HEARD_LESS = "one-more-silent" breaks KNOW: "takes its estimate for final even if one process \
        fewer was heard than in the round before", "";
    EARLY = "one-round-early" breaks DEADLINE: "decides at the end of round f at the latest", "";
}

/// The immutable configuration of early-stopping consensus.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
}

/// The status of a process's estimate: open, final, or final and announced.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Reflect)]
pub(crate) enum DecisionStage {
    /// The process's estimate of the decision may still change.
    #[default]
    Open,
    /// The process's estimate is final and has yet to be announced to the others.
    Final,
    /// The process has decided and sends nothing more.
    Halted,
}

impl Renamed for DecisionStage {}

impl Bits for DecisionStage {
    fn bits(&self, _: Domain) -> u32 {
        2
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        let plain = *self as u8 ^ (1 << bit);
        *self = [Self::Open, Self::Final, Self::Halted, Self::Halted][usize::from(plain & 3)];
    }
}

/// The state of one process of early-stopping consensus. If `UNIFORM`, it announces its final
/// estimate before deciding; otherwise afterwards.
#[derive(Clone, PartialEq, Eq, Hash, Reflect)]
pub struct EarlyConsensus<const UNIFORM: bool> {
    /// The smallest value known, or ⊥ (larger than every value) if none is known.
    estimate: Value,
    /// The number of processes heard from in the previous round; n before round 1, and 0 once the
    /// estimate is known to be final.
    heard: u16,
    stage: DecisionStage,
}

/// Early-stopping uniform consensus: a process announces that its estimate is final and then
/// decides, one round after it knows this. It decides at the end of round f+1 at the latest.
pub type EarlyStopping = EarlyConsensus<true>;

impl<const UNIFORM: bool> Renamed for EarlyConsensus<UNIFORM> {
    fn rename(&mut self, by: &Renaming) {
        self.estimate.rename(by);
    }
}

impl<const UNIFORM: bool> Bits for EarlyConsensus<UNIFORM> {
    fn bits(&self, domain: Domain) -> u32 {
        self.estimate.bits(domain) + self.heard.bits(domain) + self.stage.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let (first, second) = (self.estimate.bits(domain), self.heard.bits(domain));
        if bit < first {
            self.estimate.flip(bit, domain);
        } else if bit < first + second {
            self.heard.flip(bit - first, domain);
        } else {
            self.stage.flip(bit - first - second, domain);
        }
    }
}

impl<const UNIFORM: bool> quorate_kernel::Fields for EarlyConsensus<UNIFORM> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("estimate", &self.estimate);
        each("heard", &self.heard);
        each("stage", &self.stage);
    }
}

/// A message of early-stopping consensus: the sender's estimate, and whether the sender knows that
/// it is final.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub struct EstimateMessage {
    value: Value,
    is_final: bool,
}

impl Message for EstimateMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        format!("{}{}", name(self.value), if self.is_final { "!" } else { "" })
    }
}

impl<const UNIFORM: bool> EarlyConsensus<UNIFORM> {
    fn value(&self) -> Value {
        if self.estimate.is_bottom() { Value::DEFAULT } else { self.estimate }
    }

    /// Merges the received estimates. Returns true if the estimate is now known to be final.
    fn learn(&mut self, inbox: &Inbox<'_, EstimateMessage>, view: &View<'_, Config>) -> bool {
        let (mut heard, mut sender_is_final, before) = (0, false, self.estimate);
        for (_, estimate) in inbox.iter() {
            heard += 1;
            sender_is_final |= estimate.is_final;
            if view.config.domain.contains(estimate.value) && estimate.value < self.estimate {
                view.cite(LEARN);
                self.estimate = estimate.value;
            }
        }
        let less = u16::from(view.has_mutation(HEARD_LESS));
        let is_final = match view.has_mutation(QUIET_ROUND) {
            true => sender_is_final || self.estimate == before,
            false => sender_is_final || heard + less >= self.heard,
        };
        self.heard = heard;
        is_final
    }
}

impl<const UNIFORM: bool> Rounds for EarlyConsensus<UNIFORM> {
    type Problem = Consensus;
    type Config = Config;
    type Message = EstimateMessage;

    const ANONYMOUS: bool = true;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let estimate = input.unwrap_or(Value::BOTTOM);
        Self { estimate, heard: view.group.n, stage: DecisionStage::Open }
    }

    fn send(&self, _: u16, view: &View<'_, Config>) -> Outgoing<EstimateMessage> {
        if self.stage == DecisionStage::Halted {
            return Outgoing::Nothing;
        }
        view.cite(SEND);
        Outgoing::All(EstimateMessage {
            value: self.estimate,
            is_final: self.stage == DecisionStage::Final,
        })
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, EstimateMessage>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        match self.stage {
            DecisionStage::Halted => return None,
            DecisionStage::Final => {
                self.stage = DecisionStage::Halted;
                if UNIFORM && !view.has_mutation(DECIDES_BEFORE_TELLING) {
                    view.cite(DECIDE);
                    return Some(self.value());
                }
                return None;
            }
            DecisionStage::Open => {}
        }
        if self.learn(inbox, view) {
            view.cite(KNOW);
            self.stage = DecisionStage::Final;
            // The count is not read again, so it is reset to a canonical value.
            self.heard = 0;
            if !UNIFORM || view.has_mutation(DECIDES_BEFORE_TELLING) {
                view.cite(DECIDE);
                return Some(self.value());
            }
        }
        let early = view.has_mutation(EARLY) && round + 1 == view.last;
        if round < view.last && !early {
            return None;
        }
        view.cite(DEADLINE);
        self.stage = DecisionStage::Halted;
        Some(self.value())
    }

    fn deadline(group: Group, _: &Config, failures: u16) -> u16 {
        let early = failures.saturating_add(if UNIFORM { 2 } else { 1 });
        early.min(group.f.saturating_add(1))
    }

    fn are_symmetric(_: Process, _: Process, _: Group, _: &Config) -> bool {
        true
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        _: u16,
        _: Process,
    ) -> LieSpace<'a, EstimateMessage> {
        let digits = [u32::from(traitor.config.domain.size), 2].into();
        LieSpace::mixed_radix(digits, |lie_index| EstimateMessage {
            value: Value(lie_index[0] as u16),
            is_final: lie_index[1] == 1,
        })
    }

    fn describe() -> Description {
        if UNIFORM { describe() } else { early_deciding::describe() }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        Ok(Config { domain: setup.domain })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let rounds = if UNIFORM && group.f > 0 { 2 } else { 1 };
        Some(Cost { rounds, messages: messages(group) })
    }
}

/// Returns the number of messages in a failure-free run of either variant. Every process broadcasts
/// its proposal and then, if f > 0, the minimum.
pub(crate) fn messages(group: Group) -> u64 {
    let n = u64::from(group.n);
    let exchanges = u64::from(group.f).saturating_add(1).min(2);
    exchanges * n * n.saturating_sub(1)
}

pub(crate) fn describe() -> Description {
    Description {
        title: "uniform consensus in f'+2 rounds if only f' processes fail",
        source: "Dolev, Reischuk, Strong 1990; Charron-Bost, Schiper 2004; Raynal 2002",
        notes: "The lower bound of f+1 rounds is about the worst case. If only f' processes \
            actually fail, every process decides by round min(f'+2, f+1). The literature calls \
            that bound tight, but it is tight only for f' < f-1. If f' is f-1, deciding in f'+1 \
            rounds is possible, so this algorithm is one round from the optimum there.\n\n\
            A process counts the messages it receives, including its own. It must announce that \
            its estimate is final before it decides. early-deciding announces it afterwards, and \
            is not uniform.",
        faults: Faults::Crash,
        bound: Bound::ANY,
        rounds: "min(f'+2, f+1)",
        messages: "2n(n-1) for f > 0",
        mutants: MUTANTS.to_vec(),
        rules: RULES.to_vec(),
        claims: claims(),
        ..Description::new("early-stopping")
    }
}

fn claims() -> Vec<Claim> {
    const EARLY: &[(u16, u16)] = &[(3, 1), (4, 2)];
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    [
        claim("agreement").breaks_early(EARLY),
        claim("uniform-agreement").breaks_early(EARLY),
        claim("irrevocability"),
        claim("validity-all"),
        claim("validity-proposed"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
