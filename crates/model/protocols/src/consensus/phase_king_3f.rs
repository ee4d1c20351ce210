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
    Bits, Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox,
    LieSpace, Message, Mutation, Outgoing, Process, Renamed, Renaming, Rounds, Setup, Value, View,
    mutants, rules,
};
use quorate_problems::Consensus;

pub use super::phase_king::Config;
use super::phase_king::{is_ever_king, king};

rules! {
    VOTE = "1": "in the first round of a phase send V to all";
    PROPOSE = "2": "V = the value that came at least n-f times, 2 if none did";
    TELL = "3": "in the second round send V, be it 0, 1 or 2, to all";
    ADOPT = "4": "V = the smallest value that came more than f times, if one did";
    KING_SENDS = "5": "in the third round the king of the phase sends min(1, V) to all";
    KEEP = "6": "if V is not 2 and came at least n-f times, keep it";
    OBEY = "7": "else V = the king's value, 0 if it sent none";
    DECIDE = "8": "after f+1 phases decide V";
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
    ONE_KING = "one-king" breaks KING_SENDS: "the first king reigns in every phase", "";
}

/// A process's preference V in three-round Phase King: 0, 1, or 2 for undecided.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Bits, Renamed))]
pub struct TernaryValue(u8);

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

/// The state of one process of three-round Phase King.
#[derive(Clone, Data)]
pub struct PhaseKing3f {
    v: TernaryValue,
    /// Between the second and third round of a phase, true if this process's preference had enough
    /// votes for it to ignore the king's value.
    sure: bool,
}

/// Counts the received votes for 0, 1 and 2 (undecided). Other values are ignored.
fn tally(inbox: &Inbox<'_, PhaseKingMessage>, view: &View<'_, Config>) -> [u32; 3] {
    let mut counts = [0; 3];
    for (_, vote) in inbox.iter() {
        let at = match vote {
            PhaseKingMessage::Binary(value) => usize::from(value.0),
            PhaseKingMessage::Ternary(value) => usize::from(value.0),
        };
        if let Some(count) = counts.get_mut(at) {
            *count += 1;
        }
    }
    view.computed("counts", || format!("{counts:?}"));
    counts
}

impl PhaseKing3f {
    fn propose(&mut self, inbox: &Inbox<'_, PhaseKingMessage>, view: &View<'_, Config>) {
        let counts = tally(inbox, view);
        let quorum = u32::from(view.group.n.saturating_sub(view.group.f));
        view.cite(PROPOSE);
        let quorum = off_by_one(quorum, PROPOSE_EASILY, PROPOSE_HARDLY, view);
        self.v = UNDECIDED;
        for k in [0, 1] {
            if counts[k] >= quorum {
                self.v = TernaryValue(k as u8);
            }
        }
    }

    fn adopt(&mut self, inbox: &Inbox<'_, PhaseKingMessage>, view: &View<'_, Config>) {
        let counts = tally(inbox, view);
        let quorum = u32::from(view.group.n.saturating_sub(view.group.f));
        let tolerated = off_by_one(view.group.f.into(), ADOPT_EASILY, ADOPT_HARDLY, view);
        let quorum = off_by_one(quorum, KEEP_EASILY, KEEP_HARDLY, view);
        if let Some(k) = (0..3).find(|k| counts[*k] > tolerated) {
            view.cite(ADOPT);
            self.v = TernaryValue(k as u8);
        }
        let support = counts.get(usize::from(self.v.0)).copied().unwrap_or(0);
        self.sure = self.v < UNDECIDED && support >= quorum;
    }

    fn apply_king_value(
        &mut self,
        king: Process,
        inbox: &Inbox<'_, PhaseKingMessage>,
        view: &View<'_, Config>,
    ) {
        if self.sure {
            view.cite(KEEP);
        } else if view.me == king {
            self.v = TernaryValue::from_value(self.v.bit());
        } else if !view.has_mutation(NEVER_OBEYS) {
            view.cite(OBEY);
            self.v = match inbox.from(king) {
                Some(PhaseKingMessage::Binary(value)) if view.config.domain.contains(*value) => {
                    TernaryValue::from_value(*value)
                }
                _ => TernaryValue(0),
            };
        }
        self.sure = false;
    }
}

/// Returns the threshold, lowered by one if the mutation `less` is active or raised by one if
/// `more` is.
fn off_by_one(threshold: u32, less: Mutation, more: Mutation, view: &View<'_, Config>) -> u32 {
    match (view.has_mutation(less), view.has_mutation(more)) {
        (true, _) => threshold.saturating_sub(1),
        (_, true) => threshold + 1,
        _ => threshold,
    }
}

fn king_of_phase(phase: u16, view: &View<'_, Config>) -> Process {
    let phase = if view.has_mutation(ONE_KING) { 0 } else { phase };
    king(phase, view.config.first_king, view.group)
}

/// Splits a round number into its phase and its position in that phase, both from 0.
fn phase_and_step(round: u16) -> (u16, u16) {
    let before = round.saturating_sub(1);
    (before / 3, before % 3)
}

impl Rounds for PhaseKing3f {
    type Problem = Consensus;
    type Config = Config;
    type Message = PhaseKingMessage;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1).saturating_mul(3)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, _: &View<'_, Config>) -> Self {
        Self { v: TernaryValue::from_value(input.unwrap_or(Value::DEFAULT)), sure: false }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<PhaseKingMessage> {
        match phase_and_step(round) {
            (_, 0) => {
                view.cite(VOTE);
                Outgoing::All(PhaseKingMessage::Binary(self.v.bit()))
            }
            (_, 1) => {
                view.cite(TELL);
                Outgoing::All(PhaseKingMessage::Ternary(self.v))
            }
            (phase, _) if view.me == king_of_phase(phase, view) => {
                view.cite(KING_SENDS);
                Outgoing::All(PhaseKingMessage::Binary(self.v.bit()))
            }
            _ => Outgoing::Nothing,
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, PhaseKingMessage>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        match phase_and_step(round) {
            (_, 0) => self.propose(inbox, view),
            (_, 1) => self.adopt(inbox, view),
            (phase, _) => self.apply_king_value(king_of_phase(phase, view), inbox, view),
        }
        let early = view.has_mutation(EARLY) && round + 3 == view.last;
        if round < view.last && !early {
            return None;
        }
        view.cite(DECIDE);
        Some(self.v.bit())
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Config) -> bool {
        let never_king = |p| !is_ever_king(p, config.first_king, group);
        a == b || never_king(a) && never_king(b)
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, PhaseKingMessage> {
        let bits =
            || LieSpace::one_of([0, 1].map(|bit| PhaseKingMessage::Binary(Value(bit))).into());
        match phase_and_step(round) {
            (_, 0) => bits(),
            (_, 1) => LieSpace::one_of(
                [0, 1, 2].map(|value| PhaseKingMessage::Ternary(TernaryValue(value))).into(),
            ),
            (phase, _) => {
                let king = king(phase, traitor.config.first_king, traitor.group);
                // Only the king's message is read, and silence counts as 0.
                if traitor.me == king && to != king {
                    bits().with_silence()
                } else {
                    LieSpace::none()
                }
            }
        }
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
            special: Some("king"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("phase-king-3f")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        if setup.domain != Domain::BINARY {
            return Err(format!(
                "phase-king-3f agrees on one of two values, not of {}; turpin-coan runs it for \
                 any number of values",
                setup.domain.size
            ));
        }
        Ok(Config { domain: setup.domain, first_king: setup.special })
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
