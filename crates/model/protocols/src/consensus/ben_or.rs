//! Ben-Or's randomised consensus with local coins: the crash-tolerant protocol, and the code that
//! it shares with the Byzantine one.
//!
//! Problem: consensus on two values. Source: Ben-Or 1983; Aguilera, Toueg 2012 for the proof.
//! Resilience: asynchronous, n > 2f crashes. [`ben_or_byzantine`](super::ben_or_byzantine) is for
//! traitors.
//!
//! In each round, every process broadcasts its estimate and waits for n-f reports. Two majorities
//! intersect, so at most one value is proposed. A process that sees f+1 proposals decides. Every
//! other process sees at least one of them, adopts its value, and decides in the next round. A
//! process that sees no proposal tosses a coin, and with probability 1 the coins eventually agree.
//!
//! What differs: a process that decides announces its decision and halts, and the announcement
//! makes the others decide too. In the paper, processes run for ever. A process that is late
//! counts all messages that have come, which may be more than n-f.

mod description;
mod message;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_kernel::{
    Cost, Data, Description, Domain, Group, LieSpace, MutantState, Rule, TailProbability, Value,
    mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{
    Asynchronous, AsynchronousRounds, Config, Count, RoundView, Scope, ThresholdRounds,
};

pub(crate) use self::description::MESSAGES;
use self::description::{cost, recovery_ticks, tail};
pub use self::message::Message;

rules! {
    REPORT = "1": "In each round, report your value to all, and wait for n-f reports.";
    PROPOSE = "2a": "If more than n/2 reports have the same value, then propose that value to all.";
    ABSTAIN = "2b": "If no value has enough reports, then tell all that you propose nothing.";
    DECIDE = "3a": "Wait for n-f proposals. If at least f+1 have the same value, then decide that \
        value and tell all.";
    ADOPT = "3b": "If a value was proposed, but too rarely to decide, then make it your value for \
        the next round.";
    TOSS = "3c": "If there is no value to adopt, then toss a coin to get your value for the next \
        round.";
    LEARN_DECISION = "4": "If another process announces a decision, then decide the same and tell \
        all.";
    IMPLIED_VOTES = "5": "If a process has announced a decision, then count that as its missing \
        reports and proposals.";
}

mutants! {
    MAJORITY_OF_RECEIVED = "majority-of-received" breaks PROPOSE: "proposes a value named by a \
        majority of the reports received, instead of a majority of all n", "";
    AT_LEAST = "at-least-half" breaks PROPOSE: "proposes a value at a tie, although the other \
        value may have as many reports", "";
    DECIDE_AT_ONE_LESS = "decide-at-one-less" breaks DECIDE: "decides with one proposal fewer than \
        the threshold", "";
    TOSSES_ANYWAY = "tosses-anyway" breaks ADOPT: "tosses its coin although a proposal names a \
        value", "";
    SILENT = "leaves-in-silence" breaks DECIDE: "decides, and tells nobody", "";
    COMMON_COIN = "common-coin" breaks TOSS: "uses one coin for all: the first toss reveals it to \
        an adversary while others can still be led to either value",
        "common knowledge; found by Aguilera, Toueg 2012";
    NEVER_TOSSES = "never-tosses" breaks TOSS: "keeps its own value, and tosses no coin", "";
    NEVER_ABSTAINS = "never-abstains" breaks ABSTAIN: "proposes the most frequent value of the \
        reports, however few name it", "";
    BELIEVES_ONE = "believes-one" breaks LEARN_DECISION: "decides what a single process tells, \
        traitors or not", "";
}

/// Returns the rules with the thresholds that traitors make necessary.
pub(crate) fn byzantine_rules() -> Vec<Rule> {
    let mut rules = RULES.to_vec();
    for (rule, text) in [
        (
            PROPOSE,
            "If more than (n+f)/2 reports have the same value, then propose that value to all.",
        ),
        (
            DECIDE,
            "Wait for n-f proposals. If more than (n+f)/2 have the same value, then decide that \
            value and tell all.",
        ),
        (
            ADOPT,
            "If a value has at least f+1 proposals, but too few to decide, then make it your value \
            for the next round.",
        ),
        (
            LEARN_DECISION,
            "If f+1 processes announce the same decision, then decide the same and tell all.",
        ),
    ] {
        rules[usize::from(rule.0)].text = text;
    }
    rules
}

/// The fault model that a variant of Ben-Or's protocol tolerates: crash or Byzantine.
pub trait BenOrFaultModel: Data + Ord {
    /// True if faulty processes are Byzantine.
    const BYZANTINE: bool;
    /// The number of rounds beyond the current one for which messages are buffered.
    const MAX_ROUNDS_AHEAD: u32;

    /// Returns the catalogue description (name, resilience bound and claims) of Ben-Or's protocol
    /// under this fault model.
    fn describe() -> Description;
}

/// Selects the crash-tolerant variant of Ben-Or's protocol.
#[derive(Clone, Data)]
pub struct CrashFaults;

impl BenOrFaultModel for CrashFaults {
    const BYZANTINE: bool = false;
    const MAX_ROUNDS_AHEAD: u32 = u32::MAX;

    fn describe() -> Description {
        description::describe()
    }
}

/// The state of one process of Ben-Or's protocol under the fault model `K`.
#[derive(Clone, Data)]
pub struct BenOrProcess<K: BenOrFaultModel> {
    /// The estimate. In the second step of a round it is the proposal instead, and `None` is "?".
    value: Option<Value>,
    /// In the second step of a round, the estimate, which only the mutant without a coin needs.
    estimate: MutantState<Option<Value>>,
    kind: PhantomData<K>,
}

/// Ben-Or's protocol for crash faults.
pub type BenOr = Asynchronous<BenOrProcess<CrashFaults>>;

impl<K: BenOrFaultModel> BenOrProcess<K> {
    /// Returns the number of messages that may be lies.
    fn lies<'a>(scope: &Scope<'a>) -> Count<'a> {
        if K::BYZANTINE { scope.f } else { 0.into() }
    }

    fn count_reports(&mut self, view: &RoundView<'_, Message>) {
        let reports = view.tally(Message::value);
        let all = if view.has_mutation(MAJORITY_OF_RECEIVED) { reports.total() } else { view.n };
        let majority = match view.has_mutation(AT_LEAST) {
            true => (all + Self::lies(view) + 1) / 2,
            false => (all + Self::lies(view)) / 2 + 1,
        };
        let is_enough =
            |(_, most): &(Value, Count<'_>)| *most >= view.threshold("propose", majority);
        let most = reports.most_frequent();
        view.draw_tally("equal reports", most, || view.threshold("propose", majority));
        if view.has_mutation(NEVER_TOSSES) {
            self.estimate = MutantState(self.value);
        }
        let proposed =
            if view.has_mutation(NEVER_ABSTAINS) { most } else { most.filter(is_enough) };
        self.value = proposed.map(|(value, _)| value);
        view.cite(if self.value.is_some() { PROPOSE } else { ABSTAIN });
    }

    fn count_proposals(&mut self, view: &RoundView<'_, Message>) -> Option<Value> {
        let enough = if K::BYZANTINE { (view.n + view.f) / 2 + 1 } else { view.f + 1 };
        let enough = enough - u32::from(view.has_mutation(DECIDE_AT_ONE_LESS));
        let adopts = |most| {
            most >= view.threshold("adopt", Self::lies(view) + 1)
                && !view.has_mutation(TOSSES_ANYWAY)
        };
        let most = view.tally(Message::value).most_frequent();
        view.draw_tally("equal proposals", most, || view.threshold("decide", enough));
        let estimate = self.estimate.0.take();
        self.value = Some(match most {
            Some((value, most)) if most >= view.threshold("decide", enough) => {
                view.cite(DECIDE);
                return Some(value);
            }
            Some((value, most)) if adopts(most) => {
                view.cite(ADOPT);
                value
            }
            _ if view.has_mutation(NEVER_TOSSES) => {
                view.cite(TOSS);
                estimate.unwrap_or(Value::DEFAULT)
            }
            _ => {
                view.cite(TOSS);
                let is_common = view.has_mutation(COMMON_COIN);
                Value(u16::from(if is_common { view.common_coin() } else { view.coin() }))
            }
        });
        None
    }
}

impl<K: BenOrFaultModel> ThresholdRounds for BenOrProcess<K> {
    type Message = Message;

    const SCHEDULE: Schedule = Schedule::phases_of(2);
    const THRESHOLDS: &'static [&'static str] = &["propose", "decide", "adopt"];

    fn messages(step: u16, domain: Domain) -> LieSpace<'static, Message> {
        LieSpace::one_of(match step {
            0 => domain.values().map(Message::Report).collect(),
            _ => domain.values().map(Some).chain([None]).map(Message::Proposal).collect(),
        })
    }

    fn start(input: Option<Value>) -> Self {
        Self { value: input, estimate: MutantState(None), kind: PhantomData }
    }

    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<Message> {
        if step > 0 {
            return Some(Message::Proposal(self.value));
        }
        scope.cite(REPORT);
        Some(Message::Report(self.value.unwrap_or(Value::DEFAULT)))
    }

    fn receive(&mut self, step: u16, view: &RoundView<'_, Message>) -> Option<Value> {
        if step > 0 {
            return self.count_proposals(view);
        }
        self.count_reports(view);
        None
    }

    fn describe() -> Description {
        K::describe()
    }

    fn check_domain(domain: Domain) -> Result<(), String> {
        match domain.size {
            2 => Ok(()),
            size => {
                Err(format!("Ben-Or's coin has two sides: it decides among 2 values, not {size}"))
            }
        }
    }

    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs).filter(|_| (K::describe().bound.admits)(group))
    }
}

impl<K: BenOrFaultModel> AsynchronousRounds for BenOrProcess<K> {
    const PHASES_AHEAD_MAX: u32 = K::MAX_ROUNDS_AHEAD;
    const ROUND_INVARIANT: bool = true;

    fn step_of(message: &Message, domain: Domain) -> Option<u16> {
        let is_valid = message.value().is_none_or(|value| domain.contains(value));
        is_valid.then_some(u16::from(matches!(message, Message::Proposal(_))))
    }

    fn believes<'a>(announcers: Count<'a>, scope: &Scope<'a>) -> bool {
        let believes = announcers > Self::lies(scope) || scope.has_mutation(BELIEVES_ONE);
        if believes {
            scope.cite(LEARN_DECISION);
        }
        believes
    }

    fn implied_vote(step: u16, decision: Value, scope: &Scope<'_>) -> Option<Message> {
        scope.cite(IMPLIED_VOTES);
        Some(if step == 0 { Message::Report(decision) } else { Message::Proposal(Some(decision)) })
    }

    fn announces(scope: &Scope<'_>) -> bool {
        !scope.has_mutation(SILENT)
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        recovery_ticks(group, config)
    }

    fn tail(group: Group, inputs: &[Option<Value>], round: u32) -> Option<TailProbability> {
        Some(tail(group, inputs, round)).filter(|_| (K::describe().bound.admits)(group))
    }
}
