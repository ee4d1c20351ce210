//! Phase King: f+1 phases of two rounds, in each of which another process (the king) breaks ties.
//!
//! Problem: consensus with up to f < n/4 traitors, synchronous, no signatures.
//! Source: Berman, Garay 1989; Attiya, Welch 2004, 5.2.5.
//!
//! Persistence: if all correct processes hold v, each counts at least n-f > n/2+f votes for it and
//! keeps it, whatever the king sends. Correct king: if a correct process keeps v, it counted more
//! than n/2+f votes. So more than n/2 correct processes sent v, and v is also the king's majority.
//! Among f+1 kings, one is correct.
//!
//! What differs: any number of values is allowed, and the most frequent one (the smallest on a tie)
//! is the majority; the proofs still hold. A run with more rounds than needed cycles through the
//! same f+1 kings.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Outgoing, Process, Rounds, Setup, Value, View, debug_with_markers, mutants, rules,
};
use quorate_problems::Consensus;

use crate::tally::most_frequent;

rules! {
    VOTE = "1": "in the first round of a phase send x to all";
    COUNT = "2": "maj = the most frequent value received, mult = how often it came";
    KING_SENDS = "3": "in the second round the king of the phase sends its maj to all";
    KEEP = "4": "if mult > n/2 + f, or being the king, x = maj";
    OBEY = "5": "else x = the king's value, the default if it sent none";
    DECIDE = "6": "after f+1 phases decide x";
}

mutants! {
    BARE_MAJORITY = "bare-majority" breaks KEEP: "keeps maj if more than n/2 sent it, and not n/2 \
        + f", "";
    AT_LEAST = "at-least" breaks KEEP: "keeps maj if mult >= n/2 + f, which works for odd n", "";
    ROUNDED = "half-rounded-down" breaks KEEP: "keeps maj if mult >= n/2 + f, with n/2 rounded \
        down, as integer division does", "";
    TWO_F_PLUS_ONE = "two-f-plus-one" breaks KEEP: "keeps maj if mult >= 2f+1: a majority of \
        correct processes among those who sent it, and not among all", "";
    ABOVE = "above-n-minus-f" breaks KEEP: "keeps maj if mult > n-f, and not if mult >= n-f", "";
    ONE_KING = "one-king" breaks KING_SENDS: "the first king reigns in every phase", "";
    EARLY = "one-phase-early" breaks DECIDE: "decides after f phases", "";
    NEVER_OBEYS = "never-obeys" breaks OBEY: "keeps its maj, whatever the king says", "";
}

/// The immutable configuration of Phase King.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The king of the first phase. Later kings follow in process order.
    pub first_king: Process,
}

/// Returns the king of a phase. Phases are numbered from 0.
///
/// Only f+1 processes are ever king. More would be harmless but useless, and symmetry reduction
/// needs a fixed set of kings.
pub(crate) fn king(phase: u16, first: Process, group: Group) -> Process {
    let turn = u32::from(phase) % (u32::from(group.f) + 1);
    Process(((u32::from(first.0) + turn) % u32::from(group.n.max(1))) as u16)
}

fn king_of_round(round: u16, view: &View<'_, Config>) -> Process {
    let phase = if view.has_mutation(ONE_KING) { 0 } else { (round - 1) / 2 };
    king(phase, view.config.first_king, view.group)
}

pub(crate) fn is_ever_king(p: Process, first: Process, group: Group) -> bool {
    (0..=group.f.min(group.n)).any(|phase| king(phase, first, group) == p)
}

/// The state of one process of Phase King.
#[derive(Clone, Data)]
pub struct PhaseKing {
    /// The preferred value: the paper's x between phases, and its maj between the two rounds of a
    /// phase.
    x: Value,
    /// Between the two rounds of a phase, true if the most frequent value had enough votes for this
    /// process to ignore the king's value.
    sure: bool,
}

/// Returns true if a value with `mult` votes is kept regardless of the king's value.
fn overrides_king(mult: u32, view: &View<'_, Config>) -> bool {
    let (n, f) = (u32::from(view.group.n), u32::from(view.group.f));
    match () {
        () if view.has_mutation(BARE_MAJORITY) => 2 * mult > n,
        () if view.has_mutation(AT_LEAST) => 2 * mult >= n + 2 * f,
        () if view.has_mutation(ROUNDED) => mult >= n / 2 + f,
        () if view.has_mutation(TWO_F_PLUS_ONE) => mult > 2 * f,
        () if view.has_mutation(ABOVE) => mult + f > n,
        () => 2 * mult > n + 2 * f,
    }
}

impl PhaseKing {
    fn count(&mut self, inbox: &Inbox<'_, Value>, view: &View<'_, Config>) {
        view.cite(COUNT);
        let votes = inbox.iter().map(|(_, vote)| *vote);
        let (maj, mult) = most_frequent(votes, view.config.domain).unwrap_or((Value::DEFAULT, 0));
        view.computed("maj", || debug_with_markers(&maj));
        view.computed("mult", || mult.to_string());
        self.x = maj;
        self.sure = overrides_king(mult, view);
    }

    fn apply_king_value(
        &mut self,
        king: Process,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, Config>,
    ) {
        if self.sure || view.me == king {
            view.cite(KEEP);
        } else if !view.has_mutation(NEVER_OBEYS) {
            view.cite(OBEY);
            let king_value = inbox.from(king).copied();
            let valid = king_value.filter(|value| view.config.domain.contains(*value));
            self.x = valid.unwrap_or(Value::DEFAULT);
        }
        self.sure = false;
    }
}

impl Rounds for PhaseKing {
    type Problem = Consensus;
    type Config = Config;
    type Message = Value;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1).saturating_mul(2)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, _: &View<'_, Config>) -> Self {
        Self { x: input.unwrap_or(Value::DEFAULT), sure: false }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<Value> {
        if round % 2 == 1 {
            view.cite(VOTE);
            return Outgoing::All(self.x);
        }
        if view.me != king_of_round(round, view) {
            return Outgoing::Nothing;
        }
        view.cite(KING_SENDS);
        Outgoing::All(self.x)
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        if round % 2 == 1 {
            self.count(inbox, view);
        } else {
            self.apply_king_value(king_of_round(round, view), inbox, view);
        }
        let early = view.has_mutation(EARLY) && round + 2 == view.last;
        if round < view.last && !early {
            return None;
        }
        view.cite(DECIDE);
        Some(self.x)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Config) -> bool {
        let never_king = |p| !is_ever_king(p, config.first_king, group);
        a == b || never_king(a) && never_king(b)
    }

    fn lies<'a>(traitor: ByzantineView<'a, Self>, round: u16, to: Process) -> LieSpace<'a, Value> {
        let values = || LieSpace::one_of(traitor.config.domain.values().collect());
        if round % 2 == 1 {
            return values();
        }
        let king = king((round - 1) / 2, traitor.config.first_king, traitor.group);
        // Only the king's message is read, and silence counts as the default value.
        if traitor.me == king && to != king { values().with_silence() } else { LieSpace::none() }
    }

    fn describe() -> Description {
        Description {
            aliases: &["phase-queen"],
            title: "f+1 kings take turns in breaking ties, two rounds a phase",
            source: "Berman, Garay 1989; Attiya, Welch 2004, 5.2.5",
            notes: "Two algorithms have this name. This one takes two rounds a phase and needs n > \
                4f. Berman, Garay and Perry call it phase queen. Their phase king takes three \
                rounds and needs n > 3f: it is phase-king-3f here.\n\n\
                The test is mult > n/2 + f. With >= it still works for odd n, but breaks at n = 6, \
                f = 1 and at n = 10, f = 2. The test mult >= n-f is also correct.\n\n\
                Each message is a single value, so the only limit on n is the n(n-1) messages of a \
                phase.",
            faults: Faults::Byzantine,
            bound: Bound::QUARTER,
            rounds: "2(f+1)",
            messages: "(f+1)(n^2-1)",
            special: Some("king"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("phase-king")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        Ok(Config { domain: setup.domain, first_king: setup.special })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let (n, phases) = (u64::from(group.n), u64::from(group.f) + 1);
        Some(Cost { rounds: 2 * phases, messages: phases * (n * n).saturating_sub(1) })
    }
}

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::QUARTER);
    [
        claim("agreement").breaks(&[(4, 1)]).breaks_early(&[(5, 1)]),
        claim("irrevocability"),
        claim("integrity").breaks(&[(4, 1)]),
        claim("validity-all"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
