//! The halls of replicated logs that are no Raft: Viewstamped Replication, Zab, Multi-Paxos with
//! disks that fail, and Kafka.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Figure, Hall, Happening, Room};

/// The halls.
pub(super) const HALLS: &[Hall] = &[VIEWSTAMPED, ZAB, PAXOS_CORE, KAFKA];

const VIEWSTAMPED: Hall = Hall {
    protocol: "viewstamped-replication",
    rooms: &[VIEWS_3, LOG_3, GONE_3, BACK_3],
    exhibits: &[
        Exhibit::holds(
            "forgets-view",
            BACK_3,
            "log-agreement",
            "Two processes have to restart while their messages are on the way. \
                scenarios/viewstamped-forgets.toml is such a run.",
        ),
        Exhibit::new("cuts-first", VIEWS_3, "leader-completeness", 11),
        Exhibit::new("without-4-1-1", LOG_3, "termination", 1),
        Exhibit::new("without-4-1-3", LOG_3, "termination", 1),
        Exhibit::costs("without-4-1-4", LOG_3, Figure::Messages, 164, 175),
        Exhibit::new("without-4-1-5", LOG_3, "termination", 1),
        Exhibit::costs("without-4-1-6", LOG_3, Figure::Ticks, 510913, 1272468),
        Exhibit::costs("without-4-1-7", LOG_3, Figure::Messages, 164, 179),
        Exhibit::new("without-4-2-1", GONE_3, "termination", 1),
        Exhibit::new("without-4-2-2", GONE_3, "termination", 1),
        Exhibit::new("without-4-2-3", GONE_3, "termination", 1),
        Exhibit::costs("without-4-2-5", GONE_3, Figure::Ticks, 208233, 226306),
        Exhibit::new("without-4-3-1", BACK_3, "termination", 1),
        Exhibit::new("without-4-3-2", BACK_3, "termination", 1),
        Exhibit::new("without-4-3-3", BACK_3, "termination", 1),
        Exhibit::new("without-5-2-ask", LOG_3, "termination", 87),
        Exhibit::new("without-5-2-answer", LOG_3, "termination", 11),
        Exhibit::new("without-5-2-take", LOG_3, "termination", 12),
    ],
};

const ZAB: Hall = Hall {
    protocol: "zab",
    rooms: &[TORN_3, VIEWS_2, LOG_3, GONE_3],
    exhibits: &[
        Exhibit::new("epoch-first", TORN_3, "leader-completeness", 10),
        Exhibit::new("confirms-first", VIEWS_2, "leader-completeness", 9),
        Exhibit::new("without-l-1-1", GONE_3, "termination", 1),
        Exhibit::new("without-f-1-2", GONE_3, "termination", 1),
        Exhibit::new("without-l-1-2", GONE_3, "termination", 1),
        Exhibit::new("without-l-2-1", GONE_3, "termination", 1),
        Exhibit::new("without-f-2-1", GONE_3, "termination", 1),
        Exhibit::new("without-l-3-1", LOG_3, "termination", 1),
        Exhibit::costs("without-f-3-2", LOG_3, Figure::Ticks, 450414, 450451),
        Exhibit::new("without-l-3-2", LOG_3, "termination", 1),
        Exhibit::costs("without-f-3-3", LOG_3, Figure::Messages, 393, 404),
        Exhibit::costs("without-request", LOG_3, Figure::Messages, 393, 397),
    ],
};

/// Every run of three processes with a command and so many timeouts.
const fn every(timers: u8) -> Room {
    Room::network(3, 0, Faults::None, Timing::Asynchronous, Links::Reliable)
        .timers(timers)
        .given("0,-,-")
}

/// One process crashes, perhaps within a step, and comes back.
const TORN_3: Room = every(2).crashes(1, 1);
/// Nobody crashes.
const VIEWS_2: Room = every(2).crashes(0, 0);
const VIEWS_3: Room = every(3).crashes(0, 0);
/// One process is cut off from the first primary for a while, and another one crashes later.
const LOG_3: Room = Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Lossy, 500)
    .given("0,1,1")
    .happening(&[cut(&[0], &[2], (5, 200), true), Happening::Down { process: 1, ms: (400, 430) }]);
/// The first primary crashes and stays away.
const GONE_3: Room = Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Lossy, 500)
    .given("0,1,1")
    .happening(&[Happening::Gone { process: 0, ms: 30 }]);
/// One process comes back, and no other crashes.
const BACK_3: Room = Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Lossy, 200)
    .given("0,1,1")
    .happening(&[Happening::Down { process: 1, ms: (30, 60) }]);

/// p4 asks for promises, and only p1 hears it. p1 promises; its answer is held up, and it restarts
/// with a damaged disk. p0 has a command chosen, and another one that p3 does not hear of. Then p3
/// promises too.
const DAMAGED_5: Room =
    Room::sweep((5, 1), Faults::Crash, Timing::Synchronous, Links::Reliable, 400)
        .given("-,-,-,-,-")
        .set(&[("disks", "damaged")])
        .happening(&[
            cut(&[0], &[4], (0, 2000), true),
            cut(&[4], &[2], (0, 2000), true),
            cut(&[4], &[3], (0, 195), true),
            cut(&[1], &[4], (0, 196), false),
            cut(&[0], &[3], (168, 2000), true),
            Happening::Down { process: 1, ms: (75, 76) },
            Happening::Ask { process: 4, ms: 1, value: 1 },
            Happening::Ask { process: 0, ms: 115, value: 0 },
            Happening::Ask { process: 0, ms: 170, value: 0 },
            Happening::Delay { ms: 10 },
        ]);

const fn cut(
    from: &'static [u16],
    to: &'static [u16],
    (at, until): (u64, u64),
    both: bool,
) -> Happening {
    Happening::Cut { from, to, both, ms: (at, until) }
}

const PAXOS_CORE: Hall = Hall {
    protocol: "multi-paxos-core",
    rooms: &[DAMAGED_5],
    exhibits: &[
        Exhibit::new("votes-again", DAMAGED_5, "log-agreement", 29),
        Exhibit::new("votes-at-once", DAMAGED_5, "log-agreement", 29),
    ],
};

/// A controller and two replicas, of which one restarts.
const IN_SYNC_2: Room = Room::network(3, 0, Faults::None, Timing::Asynchronous, Links::Reliable)
    .timers(1)
    .crashes(1, 1)
    .given("-,1,-");
/// A follower restarts.
const PRODUCED_2: Room = Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Lossy, 500)
    .given("-,1,0")
    .happening(&[Happening::Down { process: 2, ms: (60, 90) }]);
/// The leader crashes and stays away.
const LED_2: Room = Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Lossy, 500)
    .given("-,1,0")
    .happening(&[Happening::Gone { process: 1, ms: 5 }]);

const KAFKA: Hall = Hall {
    protocol: "kafka",
    rooms: &[IN_SYNC_2, PRODUCED_2, LED_2],
    exhibits: &[
        Exhibit::new("cuts-to-watermark", IN_SYNC_2, "leader-completeness", 7),
        Exhibit::new("without-1", PRODUCED_2, "termination", 1),
        Exhibit::new("without-2", PRODUCED_2, "termination", 1),
        Exhibit::new("without-3", PRODUCED_2, "termination", 1),
        Exhibit::new("without-4", PRODUCED_2, "termination", 1),
        Exhibit::new("without-5", PRODUCED_2, "termination", 1),
        Exhibit::new("without-6", LED_2, "termination", 1),
    ],
};
