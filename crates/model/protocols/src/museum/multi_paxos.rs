//! The hall of Multi-Paxos.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Figure, Hall, Happening, Room};
use super::log::{LOG_3, LOG_3_FEW, LOG_3_MANY};

/// The halls, in the order of the catalogue.
pub(super) const HALLS: &[Hall] = &[MULTI_PAXOS];

const LOG_3_SOME: Room = Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 1000)
    .given("0,1,1")
    .set(&[("each", "4")]);
/// p1 misses the last command while it has no election timer. The leader has compacted that
/// command into a snapshot and does not send it again, so p1 has to ask for it.
const COMPACTED: Room = Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 300)
    .given("-,-,-")
    .set(&[("snapshot", "1")])
    .happening(&[
        Happening::Delay { ms: 5 },
        Happening::Ask { process: 0, ms: 100, value: 1 },
        Happening::Cut { from: &[0], to: &[1], both: false, ms: (95, 108) },
    ]);
/// p1 crashes, and the links between p0 and p2 lose messages for a while. The leader needs the
/// only other acceptor for a quorum, so it has to send its proposal again.
const UNANSWERED: Room = Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 300)
    .given("0,1,1")
    .happening(&[
        Happening::Delay { ms: 5 },
        Happening::Gone { process: 1, ms: 65 },
        Happening::Cut { from: &[2], to: &[0], both: false, ms: (37, 235) },
        Happening::Cut { from: &[0], to: &[1, 2], both: false, ms: (17, 118) },
    ]);

const MULTI_PAXOS: Hall = Hall {
    protocol: "multi-paxos",
    rooms: &[LOG_3, LOG_3_SOME, LOG_3_MANY, LOG_3_FEW, COMPACTED, UNANSWERED],
    exhibits: &[
        Exhibit::new("half-quorum", LOG_3, "log-agreement", 35),
        Exhibit::new("half-quorum", LOG_3, "uniform-agreement", 35),
        Exhibit::new("ignores-report", LOG_3, "log-agreement", 6),
        Exhibit::new("ignores-report", LOG_3, "durability", 6),
        Exhibit::holds(
            "closes-gaps",
            LOG_3_MANY,
            "log-agreement",
            "Acceptors answer only up to where nothing is missing, so that what was \
                reported after a gap is never chosen.",
        ),
        Exhibit::new("reports-nothing", LOG_3, "log-agreement", 32),
        Exhibit::new("heeds-smaller", LOG_3_SOME, "log-agreement", 608),
        Exhibit::new("any-ballot", LOG_3, "log-agreement", 351),
        Exhibit::new("applies-again", LOG_3_MANY, "exactly-once", 108),
        Exhibit::new("lowest-ballot", LOG_3, "log-agreement", 26),
        Exhibit::new("without-1a", LOG_3, "termination", 1),
        Exhibit::new("without-1b", LOG_3, "termination", 1),
        Exhibit::costs("without-nack", LOG_3_FEW, Figure::Ticks, 195094, 196143),
        Exhibit::new("without-2", LOG_3, "termination", 1),
        Exhibit::new("without-gap", LOG_3, "termination", 1292),
        Exhibit::new("without-2a", LOG_3, "termination", 1),
        Exhibit::new("without-2b", LOG_3, "termination", 1),
        Exhibit::new("without-learn", LOG_3, "termination", 1),
        Exhibit::costs("without-commit", LOG_3_FEW, Figure::Ticks, 195094, 373709),
        Exhibit::new("without-apply", LOG_3, "termination", 1),
        Exhibit::new("without-snapshot", LOG_3, "termination", 15),
        Exhibit::new("without-ask", COMPACTED, "termination", 24),
        Exhibit::new("without-teach", LOG_3_MANY, "termination", 214),
        Exhibit::new("without-install", LOG_3, "termination", 53),
        Exhibit::new("without-forward", LOG_3, "termination", 1),
        Exhibit::costs("without-retry", LOG_3_FEW, Figure::Ticks, 195094, 196745),
        Exhibit::new("without-beat", LOG_3, "termination", 1),
        Exhibit::new("without-repeat", UNANSWERED, "termination", 5),
        Exhibit::costs("without-have", LOG_3_FEW, Figure::Messages, 128, 1043),
        Exhibit::costs("without-rest", LOG_3_FEW, Figure::Messages, 128, 224),
        Exhibit::new("without-suspect", LOG_3, "termination", 2),
    ],
};
