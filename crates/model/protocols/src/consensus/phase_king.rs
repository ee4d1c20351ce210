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

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, LieSpace, Value, marked_text,
    mutants, rules,
};
use quorate_threshold::automaton::Schedule;
use quorate_threshold::{Config, Count, RoundView, Scope, Synchronous, ThresholdRounds};

use crate::mutants::is_time_to_decide;

rules! {
    VOTE = "1": "In the first round of a phase, send your value x to all.";
    COUNT = "2": "Let maj be the most frequent value that you received, and mult its number of \
        votes.";
    KING_SENDS = "3": "If you are the king of the phase, then send your maj to all in the second \
        round.";
    KEEP = "4": "If mult > n/2 + f, or you are the king, then set x to maj.";
    OBEY = "5": "If rule 4 does not apply, then set x to the king's value, or to the default if \
        the king sent none.";
    DECIDE = "6": "If f+1 phases have ended, then decide x.";
}

mutants! {
    BARE_MAJORITY = "bare-majority" breaks KEEP: "keeps maj if more than n/2 sent it, and not n/2 \
        + f", "";
    AT_LEAST = "at-least" breaks KEEP: "keeps maj if mult >= n/2 + f", "";
    ROUNDED = "half-rounded-down" breaks KEEP: "keeps maj if mult >= n/2 + f, with n/2 rounded \
        down, as integer division does", "";
    TWO_F_PLUS_ONE = "two-f-plus-one" breaks KEEP: "keeps maj if mult >= 2f+1: a majority of \
        correct processes among those who sent it, and not among all", "";
    ABOVE = "above-n-minus-f" breaks KEEP: "keeps maj only if mult > n-f, which is more votes than \
        the correct processes may have", "";
    ONE_KING = "one-king" breaks KING_SENDS: "lets the first king reign in every phase", "";
    EARLY = "one-phase-early" breaks DECIDE: "decides after f phases", "";
    NEVER_OBEYS = "never-obeys" breaks OBEY: "keeps its maj, whatever the king says", "";
    WITHOUT_OBEY = "without-5" breaks OBEY: "never takes the king's value", "";
    WITHOUT_KEEP = "without-4" breaks KEEP: "always takes the king's value, however large mult is",
        "";
}

/// Phase King, as the engines run it.
pub type PhaseKing = Synchronous<PhaseKingProcess>;

/// The state of one process of Phase King.
#[derive(Clone, Data)]
pub struct PhaseKingProcess {
    /// The preferred value: the paper's x between phases, and its maj between the two rounds of a
    /// phase.
    x: Value,
    /// Between the two rounds of a phase, true if the most frequent value had enough votes for this
    /// process to ignore the king's value.
    sure: bool,
}

/// Returns the least number of votes with which a value is kept regardless of the king's.
fn enough_to_keep<'a>(scope: &Scope<'a>) -> Count<'a> {
    let Scope { n, f, .. } = *scope;
    let enough = match () {
        () if scope.has_mutation(BARE_MAJORITY) => n / 2 + 1,
        () if scope.has_mutation(AT_LEAST) => (n + 1) / 2 + f,
        () if scope.has_mutation(ROUNDED) => n / 2 + f,
        () if scope.has_mutation(TWO_F_PLUS_ONE) => 2 * f + 1,
        () if scope.has_mutation(ABOVE) => n - f + 1,
        () => n / 2 + f + 1,
    };
    scope.threshold("keep", enough)
}

impl ThresholdRounds for PhaseKingProcess {
    type Message = Value;

    const SCHEDULE: Schedule = Schedule::phases_of(2).with_king();
    const THRESHOLDS: &'static [&'static str] = &["keep"];

    fn messages(step: u16, domain: Domain) -> LieSpace<'static, Value> {
        let values = LieSpace::one_of(domain.values().collect());
        // The silence of a king counts as the default value.
        if step == 0 { values } else { values.with_silence() }
    }

    fn start(input: Option<Value>) -> Self {
        Self { x: input.unwrap_or(Value::DEFAULT), sure: false }
    }

    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<Value> {
        scope.cite(if step == 0 { VOTE } else { KING_SENDS });
        Some(self.x)
    }

    fn receive(&mut self, step: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        let votes = view.tally(|vote| view.domain.contains(*vote).then_some(*vote));
        if step == 0 {
            view.cite(COUNT);
            let (maj, mult) = votes.most_frequent().unwrap_or((Value::DEFAULT, 0.into()));
            view.computed("maj", || marked_text(&maj));
            view.counted("mult", &[mult]);
            // Without rule 4 there is no threshold, and a tally would show one as reached.
            if !view.has_mutation(WITHOUT_KEEP) {
                view.draw_tally("mult", Some((maj, mult)), || enough_to_keep(view));
            }
            *self = Self { x: maj, sure: mult >= enough_to_keep(view) };
        } else {
            if (self.sure || view.is_king()) && !view.has_mutation(WITHOUT_KEEP) {
                view.cite(KEEP);
            } else if !view.has_mutation(NEVER_OBEYS) && !view.has_mutation(WITHOUT_OBEY) {
                view.cite(OBEY);
                self.x = votes.keys().next().copied().unwrap_or(Value::DEFAULT);
            }
            self.sure = false;
        }
        if !is_time_to_decide(view, EARLY, 2) {
            return None;
        }
        view.cite(DECIDE);
        Some(self.x)
    }

    fn rotates_king(scope: &Scope<'_>) -> bool {
        !scope.has_mutation(ONE_KING)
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
                f = 1 and at n = 10, f = 2. The test mult >= n-f is also correct: try --set \
                keep=n-f.\n\n\
                Each message is a single value, so the only limit on n is the n(n-1) messages of a \
                phase.",
            faults: Faults::Byzantine,
            bound: Bound::QUARTER,
            rounds: "2(f+1)",
            messages: "(f+1)(n^2-1)",
            special: Some("first king"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            fields: &["x"],
            ..Description::new("phase-king")
        }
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
