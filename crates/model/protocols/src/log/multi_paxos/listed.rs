//! What the catalogue says of it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Description, Faults, Links, Parameter, Search, Setup, Timing, Weaker,
};

use super::{Config, MUTANTS, RULES};
use crate::ballot::majority;

const UNSAFE: Parameter = Parameter {
    key: "unsafe",
    words: &["no", "yes"],
    text: "whether quorums q1 and q2 may be so small that they need not share a process",
};

const NUMBERS: &[&str] =
    &["q1", "q2", "snapshot", "window", "batch", "linger", "each", "beat", "patience"];

pub(crate) fn describe() -> Description {
    Description {
        aliases: &["multipaxos", "flexible-paxos"],
        title: "one ballot for all slots: a leader has each command accepted at once",
        source: "Lamport 2001, 3; Howard, Malkhi, Spiegelman 2016; Chandra, Griesemer, \
            Redstone 2007",
        notes: "A new leader must take, slot by slot, what was accepted in the largest ballot \
            that a quorum reports, and fill the gaps before the last such slot with commands \
            that do nothing; a report must describe one instant. Quorums of the two phases \
            need only share a process with each other: q1 + q2 > n, so that fewer acceptances \
            can be bought with more promises. A follower takes for chosen what it accepted in \
            the leader's ballot up to where the leader says; what it accepted in an older \
            ballot it must ask for. Commands are told apart by whose they are and their \
            number, so that a repeated one does nothing. The state is the set of commands \
            applied; it is stored every so many slots, and the log before it dropped. --set \
            q1=N and q2=N are the quorums (with unsafe=yes they may be too small, to see it \
            break), snapshot=SLOTS how often the state is stored, window=MESSAGES how many \
            messages with proposals may be under way, batch=COMMANDS for how many commands to \
            wait before the next and linger=TICKS how long at most, each=TIMES how often each \
            process proposes its input, beat=TICKS how often a leader says that it leads while \
            there is something to do, patience=TICKS how long another waits for that at least.",
        timing: Timing::Partial,
        links: Links::Lossy,
        restarts: true,
        faults: Faults::Crash,
        default_search: Some(Search::LEADER),
        bound: Bound::HALF,
        rounds: "2 delays a command",
        messages: "2(n-1) for all commands at hand, n-1 to say that they are chosen if none \
            follow",
        special: Some("leader"),
        fields: &["role", "promised", "ballot", "snapshot", "log", "commit"],
        parameters: &[UNSAFE],
        mutants: MUTANTS.to_vec(),
        rules: RULES.to_vec(),
        claims: claims(),
        ..Description::new("multi-paxos")
    }
}

pub(crate) fn configure(setup: &Setup) -> Result<Config, String> {
    setup.only_or(&[UNSAFE], NUMBERS)?;
    let (n, delay) = (u64::from(setup.group.n), setup.delay_ticks);
    let q1 = setup.number("q1", majority(setup.group) as u64, 1, n)?;
    let q2 = setup.number("q2", majority(setup.group) as u64, 1, n)?;
    if q1 + q2 <= n && setup.word(&UNSAFE)? == "no" {
        return Err(format!(
            "quorums of {q1} and {q2} of {n} need not share a process: q1 + q2 must exceed n; \
             set unsafe=yes to see what comes of it"
        ));
    }
    // What is answered at once is answered before the second beat after it was sent.
    let send_heartbeats = setup.number("beat", 2 * delay + 1, 1, 1 << 40)?;
    Ok(Config {
        domain: setup.domain,
        leader: setup.special,
        q1: q1 as u16,
        q2: q2 as u16,
        snapshot: setup.number("snapshot", 4, 1, 1 << 32)?,
        window: setup.number("window", 8, 1, 1 << 10)? as u16,
        batch: setup.number("batch", 1, 1, 1 << 10)? as u32,
        linger_ticks: setup.number("linger", delay / 4 + 1, 1, 1 << 40)?,
        each: setup.number("each", 1, 1, 1 << 16)? as u32,
        beat_ticks: send_heartbeats,
        patience_ticks: setup.number("patience", 3 * send_heartbeats, 1, 1 << 40)?,
    })
}

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let agreed = safe("log-agreement").breaks_under(&[(Weaker::Forgetful, (3, 1))]);
    let live = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::HALF)
            .timed(Timing::Partial)
            .over(Links::Lossy)
            .with_restarts()
    };
    let applied = live("termination").breaks(&[(2, 1), (4, 2)]);
    let safe = ["exactly-once", "in-order", "durability", "linearizability", "integrity"].map(safe);
    [agreed].into_iter().chain(safe).chain([applied, live("uniform-agreement")]).collect()
}
