//! The hall of Raft's rules alone. Its mutants were published, and the errata have their stories.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Hall, Room};

/// The hall.
pub(super) const HALLS: &[Hall] = &[Hall {
    protocol: "raft-core",
    // In TERMS_3, MORE_3 and SWAP_5 a search for what is not there takes minutes: `quorate errata`
    // stops it after one.
    rooms: &[
        RESTART_3, VOTES_4, READS_3, CHANGES_4, REMOVALS_3, ENTRY_3, ENTRIES_3, OUT_2, RETIRED_2,
        LEFT_2,
    ],
    exhibits: &[
        Exhibit::new("forgets-vote", RESTART_3, "election-safety", 7),
        Exhibit::new("counts-twice", VOTES_4, "election-safety", 8),
        Exhibit::new("any-term", TERMS_3, "leader-completeness", 15),
        Exhibit::new("reads-before-term", READS_3, "linearizability", 10),
        Exhibit::new("reads-at-once", READS_3, "linearizability", 8),
        Exhibit::new("change-before-term", CHANGES_4, "leader-completeness", 13),
        Exhibit::new("members-when-applied", REMOVALS_3, "leader-completeness", 10),
        Exhibit::new("rests-outside", OUT_2, "termination", 1),
        Exhibit::new("retires-early", RETIRED_2, "termination", 3),
        Exhibit::new("refuses-when-removed", LEFT_2, "termination", 19),
        Exhibit::new("union", SWAP_5, "election-safety", 10),
        Exhibit::new("refusal-confirms", MORE_3, "leader-completeness", 11),
        Exhibit::new("cuts", ENTRY_3, "leader-completeness", 8),
        Exhibit::new("answers-end", ENTRIES_3, "leader-completeness", 10),
        Exhibit::new("commits-by-position", ENTRIES_3, "log-agreement", 9),
    ],
}];

/// Every run of n processes in which nobody crashes, with so many timeouts.
const fn core(n: u16, timers: u8) -> Room {
    Room::network(n, 0, Faults::None, Timing::Asynchronous, Links::Lossy)
        .timers(timers)
        .crashes(0, 0)
}

/// The same over links that deliver each message once.
const fn reliable(n: u16, timers: u8) -> Room {
    Room::network(n, 0, Faults::None, Timing::Asynchronous, Links::Reliable)
        .timers(timers)
        .crashes(0, 0)
}

const RESTART_3: Room = core(3, 2).given("-,-,-").crashes(1, 1);
const VOTES_4: Room = core(4, 2).given("-,-,-,-");
const TERMS_3: Room = core(3, 3).given("0,1,-").set(&[("forward", "no")]);
const READS_3: Room = reliable(3, 1).given("0,1,-").set(&[("forward", "no"), ("reads", "yes")]);
const ENTRY_3: Room = core(3, 2).given("0,-,-").set(&[("forward", "no")]);
const ENTRIES_3: Room = reliable(3, 2).given("0,1,-").set(&[("forward", "no")]);
const MORE_3: Room = core(3, 2).given("0,1,-").set(&[("forward", "no"), ("each", "2")]);

/// Two leaders each begin with a change of the same members.
const CHANGES_4: Room = core(4, 2).given("-,-,-,-").set(&[("change", "p0:-1,p1:-0")]);
/// One process after the other is taken out.
const REMOVALS_3: Room = core(3, 1).given("0,-,-").set(&[("change", "p0:-2@1ms,p0:-1@2ms")]);
/// Two of three members go, and two others come.
const SWAP_5: Room = core(5, 2).given("-,-,-,-,-").set(&[
    ("members", "3"),
    ("quorums", "each"),
    ("change", "p0:-1-2+3+4"),
]);

/// The leader takes itself out.
const OUT_2: Room = few("0,1", &[("change", "p0:-0")]);
/// The same where each configuration needs a majority.
const LEFT_2: Room = few("0,1", &[("quorums", "each"), ("change", "p0:-0")]);
/// The leader takes the other process out.
const RETIRED_2: Room = few("0,-", &[("quorums", "each"), ("change", "p0:-1")]);

/// Some runs of two processes, over links that lose messages until some moment.
const fn few(inputs: &'static str, settings: &'static [(&'static str, &'static str)]) -> Room {
    Room::sweep((2, 0), Faults::None, Timing::Partial, Links::Lossy, 300)
        .given(inputs)
        .set(settings)
}
