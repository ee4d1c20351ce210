//! Ben-Or's consensus by local coins, for traitors.
//!
//! Problem: consensus on two values. Source: Ben-Or 1983, protocol B.
//! Resilience: asynchronous, n > 5f traitors, unsigned messages.
//!
//! More than (n+f)/2 equal reports include those of more than half of the correct processes, so
//! correct processes propose only one value in a round. Whoever sees more than (n+f)/2 proposals
//! decides; all others see f+1 of them, one of a correct process at least, and take its value.
//!
//! What differs: whoever decides says so once and stops. Its word then stands for its reports and
//! proposals wherever those are missing: else the others, who wait for n-f, could wait for ever
//! while fewer than f+1 have told. This is safe, since a value that a correct process decided is
//! the only one that can be decided, and such votes are for no other.

use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Description, Faults, Links, Process, Protocol, Round, Search, Timing, Turncoat,
    Vocabulary,
};

use crate::consensus::ben_or::{self, Kind, LocalCoin, Message};

/// Processes may lie.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Lies;

impl Kind for Lies {
    const LIARS: bool = true;
    /// A liar may speak of any round. Whom all others have left that far behind without deciding
    /// would have seen more coins disagree than ever will.
    const AHEAD: u32 = 4_096;

    fn describe() -> Description {
        Description {
            title: "local coins against traitors: simple, and only for n > 5f",
            source: "Ben-Or 1983, protocol B",
            notes: "As ben-or, with thresholds that no f traitors can reach or prevent: (n+f)/2 \
                for a proposal and a decision, f+1 to adopt. With n = 5f a traitor among the n-f \
                heard leaves 3f of 4f reports, which is not more than (n+f)/2 = 3f: all correct \
                processes may agree and still toss coins, so that the other value can win. The \
                bound is the protocol's, not the problem's: mmr does with n > 3f.",
            timing: Timing::Asynchronous,
            faults: Faults::Byzantine,
            default_search: Some(Search {
                inputs: "0,0,0,0,0,1",
                last_lies: true,
                ..Search::ROUND
            }),
            bound: BOUND,
            rounds: "1 if all agree, else 2^(n-1) + 1 expected at most",
            messages: ben_or::MESSAGES,
            mutants: ben_or::MUTANTS.to_vec(),
            rules: ben_or::RULES.to_vec(),
            claims: claims(),
            ..Description::new("ben-or-byzantine")
        }
    }

    /// Every word of the round at hand; out of turn, whatever its receiver would count.
    fn lies<'a>(
        liar: Turncoat<'a, BenOrByzantine>,
        _: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        let round = match honest {
            Some(Message::Report(round, _) | Message::Proposal(round, _)) => *round,
            Some(Message::Decided(_)) => Round(liar.state.round().max(1)),
            None => return Vocabulary::one_of(liar.state.audible(liar.config.domain)),
        };
        let mut words: Vec<Message> = liar.config.domain.values().map(Message::Decided).collect();
        for value in liar.config.domain.values() {
            words.push(Message::Report(round, value));
            words.push(Message::Proposal(round, Some(value)));
        }
        words.push(Message::Proposal(round, None));
        Vocabulary::one_of(words)
    }
}

/// The form for traitors.
pub type BenOrByzantine = LocalCoin<Lies>;

const BOUND: Bound =
    Bound { text: "n > 5f", admits: &|group| u32::from(group.n) > 5 * u32::from(group.f) };

fn claims() -> Vec<Claim> {
    let claim =
        |requirement| Claim::new(requirement, Faults::Byzantine, BOUND).timed(Timing::Asynchronous);
    let safe = |requirement| claim(requirement).over(Links::Lossy);
    [
        safe("agreement"),
        safe("uniform-agreement"),
        safe("irrevocability"),
        safe("integrity").breaks(&[(5, 1)]),
        safe("weak-integrity").breaks(&[(5, 1)]),
        claim("termination"),
    ]
    .into()
}
