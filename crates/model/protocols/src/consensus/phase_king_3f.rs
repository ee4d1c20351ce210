//! Phase king in three rounds a phase, for n > 3f.
//!
//! Problem: binary consensus with up to f < n/3 traitors, synchronous, no signatures.
//! Source: Berman, Garay, Perry 1989.
//!
//! An extra round between the vote and the king leaves at most one of 0 and 1 among the correct
//! processes; 2 means "undecided". If a correct process ignores the king, n-f processes sent it its
//! value in that round, f+1 of them correct. So every process, including the king, has adopted that
//! value.
//!
//! What differs: nothing. Lecture notes often keep undecided processes silent in the second round,
//! which is also correct and sends fewer messages. The protocol is binary, as in the paper;
//! turpin-coan extends it to more values. A run with more rounds than needed cycles through the
//! same f+1 kings.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, Claim, Cost, Data, Description, Domain, Faults, Group, LieSpace, Message,
    Mutation, Notation, Renamed, Renaming, Term, Value, mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, Count, RoundView, Scope, Synchronous, Tally, ThresholdRounds};

use crate::mutants::is_time_to_decide;

rules! {
    VOTE = "1": "In the first round of a phase, send V to all.";
    PROPOSE = "2": "If a value came at least n-f times, then set V to that value. Otherwise set V \
        to 2.";
    TELL = "3": "In the second round, send V to all, whether it is 0, 1 or 2.";
    ADOPT = "4": "If some value came more than f times, then set V to the smallest such value.";
    KING_SENDS = "5": "If you are the king of the phase, then send min(1, V) to all in the third \
        round.";
    KEEP = "6": "If V is not 2 and came at least n-f times, then keep V.";
    OBEY = "7": "If rule 6 does not apply, then set V to the king's value, or to 0 if the king \
        sent none.";
    DECIDE = "8": "If f+1 phases have ended, then decide V.";
}

mutants! {
    PROPOSE_EASILY = "propose-at-one-less" breaks PROPOSE: "proposes a value that came n-f-1 \
        times", "";
    PROPOSE_HARDLY = "propose-at-one-more" breaks PROPOSE: "proposes a value only if it came n-f+1 \
        times", "";
    ADOPT_EASILY = "adopt-at-f" breaks ADOPT: "adopts a value that came f times", "";
    ADOPT_HARDLY = "adopt-above-f-plus-one" breaks ADOPT: "adopts a value only if it came more \
        than f+1 times", "";
    KEEP_EASILY = "keep-at-one-less" breaks KEEP: "keeps V if it came n-f-1 times", "";
    KEEP_HARDLY = "keep-at-one-more" breaks KEEP: "keeps V only if it came n-f+1 times", "";
    EARLY = "one-phase-early" breaks DECIDE: "decides after f phases", "";
    NEVER_OBEYS = "never-obeys" breaks OBEY: "keeps its V, whatever the king says", "";
    ONE_KING = "one-king" breaks KING_SENDS: "lets the first king reign in every phase", "";
}

/// A process's preference V in three-round Phase King: 0, 1, or 2 for undecided.
#[derive(Clone, Copy, Default, Data)]
#[data(notation, except(Bits, Renamed))]
pub struct TernaryValue(u8);

impl Notation for TernaryValue {
    fn notation(&self) -> Term {
        Term::shown(&self.0)
    }
}

const UNDECIDED: TernaryValue = TernaryValue(2);

impl TernaryValue {
    /// Converts the preference V (0, 1, or 2 for undecided) to a bit by min(1, V), as the paper
    /// does.
    fn bit(self) -> Value {
        Value(u16::from(self.0.min(1)))
    }

    fn from_value(value: Value) -> Self {
        Self(value.0.min(2) as u8)
    }
}

impl Renamed for TernaryValue {}

impl Bits for TernaryValue {
    fn bits(&self, _: Domain) -> u32 {
        2
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        self.0 ^= 1 << bit;
    }
}

/// A message of three-round Phase King: a bit in the first and third round of a phase, and a
/// ternary value in the second.
#[derive(Clone, Copy, Data)]
#[data(except(Bits, Renamed, Message))]
pub enum PhaseKingMessage {
    /// The value 0 or 1, sent in the first and third round of a phase.
    Binary(Value),
    /// The value 0, 1 or 2 (undecided), sent in the second round of a phase.
    Ternary(TernaryValue),
}

impl Renamed for PhaseKingMessage {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Binary(value) = self {
            value.rename(by);
        }
    }
}

impl Bits for PhaseKingMessage {
    fn bits(&self, domain: Domain) -> u32 {
        match self {
            // Always one bit, even inside an enclosing protocol with a larger domain.
            Self::Binary(value) => value.bits(Domain::BINARY),
            Self::Ternary(value) => value.bits(domain),
        }
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        match self {
            Self::Binary(value) => value.flip(bit, domain),
            Self::Ternary(value) => value.flip(bit, domain),
        }
    }
}

impl Message for PhaseKingMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Binary(value) => value.label(name),
            Self::Ternary(value) => format!("{}", value.0),
        }
    }
}

/// Three-round Phase King, as the engines run it.
pub type PhaseKing3f = Synchronous<PhaseKing3fProcess>;

/// The state of one process of three-round Phase King.
#[derive(Clone, Data)]
pub struct PhaseKing3fProcess {
    v: TernaryValue,
    /// Between the second and third round of a phase, true if this process's preference had enough
    /// votes for it to ignore the king's value.
    sure: bool,
}

type View<'a> = RoundView<'a, PhaseKingMessage>;

/// Counts the received votes for 0, 1 and 2 (undecided).
fn tally<'a>(view: &View<'a>) -> Tally<'a, u16> {
    let votes = view.tally(|vote| match vote {
        PhaseKingMessage::Binary(value) => Some(value.0),
        PhaseKingMessage::Ternary(value) => Some(value.0.into()),
    });
    view.counted("counts", &[0, 1, 2].map(|k| votes.count(k)));
    votes
}

impl PhaseKing3fProcess {
    fn propose(&mut self, view: &View<'_>) {
        let votes = tally(view);
        view.cite(PROPOSE);
        let quorum = off_by_one(view.n - view.f, PROPOSE_EASILY, PROPOSE_HARDLY, view);
        self.v = UNDECIDED;
        for k in [0, 1] {
            if votes.count(k) >= view.threshold("propose", quorum) {
                self.v = TernaryValue(k as u8);
            }
        }
    }

    fn adopt(&mut self, view: &View<'_>) {
        let votes = tally(view);
        let tolerated = off_by_one(view.f, ADOPT_EASILY, ADOPT_HARDLY, view);
        let enough = view.threshold("adopt", tolerated + 1);
        if let Some(k) = (0..3).find(|k| votes.count(*k) >= enough) {
            view.cite(ADOPT);
            self.v = TernaryValue(k as u8);
        }
        let quorum = off_by_one(view.n - view.f, KEEP_EASILY, KEEP_HARDLY, view);
        let support = votes.count(self.v.0.into());
        self.sure = self.v < UNDECIDED && support >= view.threshold("keep", quorum);
    }

    fn apply_king_value(&mut self, view: &View<'_>) {
        if self.sure {
            view.cite(KEEP);
        } else if view.is_king() {
            self.v = TernaryValue::from_value(self.v.bit());
        } else if !view.has_mutation(NEVER_OBEYS) {
            view.cite(OBEY);
            let king = view.tally(|message| match message {
                PhaseKingMessage::Binary(value) if view.domain.contains(*value) => Some(*value),
                _ => None,
            });
            self.v = TernaryValue::from_value(king.keys().next().copied().unwrap_or(Value(0)));
        }
        self.sure = false;
    }
}

/// Returns the threshold, lowered by one if the mutation `less` is active or raised by one if
/// `more` is.
fn off_by_one<'a>(
    threshold: Count<'a>,
    less: Mutation,
    more: Mutation,
    view: &View<'a>,
) -> Count<'a> {
    match (view.has_mutation(less), view.has_mutation(more)) {
        (true, _) => (threshold - 1).max(0),
        (_, true) => threshold + 1,
        _ => threshold,
    }
}

impl ThresholdRounds for PhaseKing3fProcess {
    type Message = PhaseKingMessage;

    const SCHEDULE: Schedule = Schedule::phases_of(3).with_king();
    const THRESHOLDS: &'static [&'static str] = &["propose", "adopt", "keep"];

    fn messages(step: u16, _: Domain) -> LieSpace<'static, PhaseKingMessage> {
        let bits = || [0, 1].map(|bit| PhaseKingMessage::Binary(Value(bit))).into();
        let ternary = |value| PhaseKingMessage::Ternary(TernaryValue(value));
        match step {
            0 => LieSpace::one_of(bits()),
            1 => LieSpace::one_of([0, 1, 2].map(ternary).into()),
            // The silence of a king counts as 0.
            _ => LieSpace::one_of(bits()).with_silence(),
        }
    }

    fn start(input: Option<Value>) -> Self {
        Self { v: TernaryValue::from_value(input.unwrap_or(Value::DEFAULT)), sure: false }
    }

    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<PhaseKingMessage> {
        let (rule, message) = match step {
            0 => (VOTE, PhaseKingMessage::Binary(self.v.bit())),
            1 => (TELL, PhaseKingMessage::Ternary(self.v)),
            _ => (KING_SENDS, PhaseKingMessage::Binary(self.v.bit())),
        };
        scope.cite(rule);
        Some(message)
    }

    fn receive(&mut self, step: u16, view: &View<'_>) -> Option<Value> {
        match step {
            0 => self.propose(view),
            1 => self.adopt(view),
            _ => self.apply_king_value(view),
        }
        if !is_time_to_decide(view, EARLY, 3) {
            return None;
        }
        view.cite(DECIDE);
        Some(self.v.bit())
    }

    fn rotates_king(scope: &Scope<'_>) -> bool {
        !scope.has_mutation(ONE_KING)
    }

    fn describe() -> Description {
        Description {
            title: "f+1 kings take turns in breaking ties, three rounds a phase",
            source: "Berman, Garay, Perry 1989",
            notes: "It has the optimal resilience without signatures, with messages of two bits. \
                eig needs a third of the rounds, but its messages grow exponentially. The paper \
                calls this algorithm phase king, and the one with two rounds phase queen.\n\n\
                Every threshold is tight at n = 3f+1; two wrong ones survive n = 5, f = 1. At n = \
                3, a traitor that echoes each process's own value back to it keeps two correct \
                processes apart for ever, whatever the kings send.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "3(f+1)",
            messages: "(f+1)(n-1)(2n+1)",
            special: Some("first king"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("phase-king-3f")
        }
    }

    fn check_domain(domain: Domain) -> Result<(), String> {
        match domain.size {
            2 => Ok(()),
            size => Err(format!(
                "phase-king-3f agrees on one of two values, not of {size}; turpin-coan runs it for \
                 any number of values"
            )),
        }
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let (n, phases) = (u64::from(group.n), u64::from(group.f) + 1);
        let messages = phases * n.saturating_sub(1) * (2 * n + 1);
        Some(Cost { rounds: 3 * phases, messages })
    }
}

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
