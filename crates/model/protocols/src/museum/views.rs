//! The halls of protocols with views and quorums, and of the chain.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Hall, Room};

/// The halls, in the order of the catalogue.
pub(super) const HALLS: &[Hall] = &[DPAXOS, RIPPLE, PBFT, FAB, TENDERMINT, HOTSTUFF, CRAQ];

const NEAR: Room = Room::network(3, 0, Faults::Crash, Timing::Asynchronous, Links::Reliable)
    .given("0,1,1")
    .timers(0)
    .crashes(0, 0);
const NEAR_MANY: Room =
    Room::sweep((3, 0), Faults::Crash, Timing::Partial, Links::Lossy, 2000).given("0,1,1");
const DRAW: Room =
    Room::network(4, 0, Faults::None, Timing::Asynchronous, Links::Reliable).given("0,0,1,1");
const SAME_WISH: Room =
    Room::network(3, 0, Faults::None, Timing::Asynchronous, Links::Reliable).given("1,1,1");
const LIAR_4: Room =
    Room::sweep((4, 1), Faults::Byzantine, Timing::Partial, Links::Reliable, 2000).given("0,1,1,0");
const LIAR_5: Room = Room::sweep((5, 1), Faults::Byzantine, Timing::Partial, Links::Reliable, 2000)
    .given("0,1,1,0,1");
const MANY_4: Room =
    Room::sweep((4, 1), Faults::Byzantine, Timing::Partial, Links::Reliable, 15_000)
        .given("0,1,1,0");
const CHAIN: Room =
    Room::network(2, 0, Faults::None, Timing::Asynchronous, Links::Reliable).given("-,1");
const LONGER: Room =
    Room::network(3, 0, Faults::None, Timing::Asynchronous, Links::Reliable).given("1,-,-");

const DPAXOS: Hall = Hall {
    protocol: "dpaxos",
    rooms: &[NEAR, NEAR_MANY],
    exhibits: &[
        Exhibit::new("forgets-when-elected", NEAR, "agreement", 14),
        Exhibit::new("asks-only-majority", NEAR, "agreement", 10),
        Exhibit::new("without-1a", NEAR_MANY, "termination", 1),
        Exhibit::new("without-1b", NEAR_MANY, "termination", 1),
        Exhibit::new("without-2", NEAR_MANY, "termination", 1),
        Exhibit::new("without-2b", NEAR_MANY, "termination", 1),
        Exhibit::new("without-4", NEAR_MANY, "termination", 1),
        Exhibit::new("without-3", NEAR_MANY, "termination", 1),
        Exhibit::holds(
            "without-told",
            NEAR_MANY,
            "termination",
            "Each process runs a ballot of its own in the end, and learns the value so. It \
                takes twice as long.",
        ),
        Exhibit::new("without-retry", NEAR_MANY, "termination", 3),
    ],
};

const RIPPLE: Hall = Hall {
    protocol: "ripple",
    rooms: &[DRAW, SAME_WISH],
    exhibits: &[
        Exhibit::new("accepts-half", DRAW, "agreement", 7),
        Exhibit::new("without-1", SAME_WISH, "termination", 3),
        Exhibit::new("without-2", SAME_WISH, "termination", 3),
    ],
};

const PBFT: Hall = Hall {
    protocol: "pbft",
    rooms: &[LIAR_4, MANY_4, LIAR_5],
    exhibits: &[
        Exhibit::new("keeps-to-itself", LIAR_4, "termination", 8),
        Exhibit::new("one-exchange", MANY_4, "agreement", 8383),
        Exhibit::new("committed-stays", LIAR_4, "termination", 26),
        Exhibit::new("two-f-plus-one", LIAR_5, "agreement", 116),
        Exhibit::new("unreported-lock", LIAR_4, "termination", 114),
        Exhibit::new("without-pre-prepare", LIAR_4, "termination", 1),
        Exhibit::new("without-prepare", LIAR_4, "termination", 1),
        Exhibit::new("without-commit", LIAR_4, "termination", 1),
        Exhibit::new("without-committed", LIAR_4, "termination", 1),
        Exhibit::new("without-reply", LIAR_4, "termination", 1),
        Exhibit::new("without-told", LIAR_4, "termination", 8),
        Exhibit::new("without-view-change", LIAR_4, "termination", 2),
        Exhibit::new("without-join", LIAR_4, "termination", 162),
        Exhibit::new("without-new-view", LIAR_4, "termination", 2),
    ],
};

const FAB: Hall = Hall {
    protocol: "fab",
    rooms: &[LIAR_4, MANY_4],
    exhibits: &[
        Exhibit::holds(
            "old-evidence",
            LIAR_4,
            "agreement",
            "A liar has to keep a certificate to itself for one view and show it in the \
                next: drawn runs do not meet that. scenarios/zyzzyva.toml is such a run.",
        ),
        Exhibit::new("both-conditions", MANY_4, "termination", 13529),
        Exhibit::new("without-pre-prepare", LIAR_4, "termination", 1),
        Exhibit::new("without-prepare", LIAR_4, "termination", 1),
        Exhibit::new("without-commit", LIAR_4, "termination", 1),
        Exhibit::new("without-committed", LIAR_4, "termination", 1),
        Exhibit::new("without-reply", LIAR_4, "termination", 1),
        Exhibit::new("without-told", LIAR_4, "termination", 8),
        Exhibit::new("without-view-change", LIAR_4, "termination", 2),
        Exhibit::new("without-join", LIAR_4, "termination", 162),
        Exhibit::new("without-new-view", LIAR_4, "termination", 2),
    ],
};

const TENDERMINT: Hall = Hall {
    protocol: "tendermint",
    rooms: &[LIAR_4],
    exhibits: &[
        Exhibit::holds(
            "proposes-anything",
            LIAR_4,
            "termination",
            "In each round a liar has to let the right process lock: drawn runs end soon. \
                scenarios/tendermint-2016.toml is a run in which it does so for as long as it \
                likes.",
        ),
        Exhibit::new("without-14-19", LIAR_4, "termination", 1),
        Exhibit::new("without-22-33", LIAR_4, "termination", 1),
        Exhibit::new("without-36-43", LIAR_4, "termination", 1),
        Exhibit::new("without-44-46", LIAR_4, "termination", 2),
        Exhibit::new("without-49-54", LIAR_4, "termination", 1),
        Exhibit::new("without-told", LIAR_4, "termination", 51),
        Exhibit::new("without-65-67", LIAR_4, "termination", 2),
        Exhibit::holds(
            "without-55-56",
            LIAR_4,
            "termination",
            "Whoever is late enters the next round when its own time is over. It only takes \
                longer.",
        ),
        Exhibit::new("without-57-60", LIAR_4, "termination", 2),
    ],
};

const HOTSTUFF: Hall = Hall {
    protocol: "hotstuff",
    rooms: &[LIAR_4],
    exhibits: &[
        Exhibit::holds(
            "gaps",
            LIAR_4,
            "agreement",
            "Two chains have to take turns for seven views. scenarios/hotstuff-gaps.toml is \
                such a run.",
        ),
        Exhibit::new("without-1", LIAR_4, "termination", 1),
        Exhibit::new("without-2", LIAR_4, "termination", 1),
        Exhibit::new("without-3", LIAR_4, "termination", 1),
        Exhibit::new("without-4", LIAR_4, "termination", 1),
        Exhibit::new("without-5", LIAR_4, "termination", 1),
        Exhibit::new("without-told", LIAR_4, "termination", 52),
        Exhibit::new("without-6", LIAR_4, "termination", 2),
        Exhibit::new("without-7", LIAR_4, "termination", 10),
    ],
};

const CRAQ: Hall = Hall {
    protocol: "craq",
    rooms: &[CHAIN, LONGER],
    exhibits: &[
        Exhibit::new("named-version-only", CHAIN, "answers", 6),
        Exhibit::new("reads-dirty", LONGER, "linearizability", 4),
        Exhibit::new("reads-last-clean", CHAIN, "linearizability", 4),
        Exhibit::new("without-1", CHAIN, "termination", 2),
        Exhibit::new("without-2a", CHAIN, "termination", 3),
        Exhibit::new("without-2b", CHAIN, "termination", 3),
        Exhibit::new("without-3a", CHAIN, "answers", 5),
        Exhibit::new("without-3b", CHAIN, "answers", 5),
        Exhibit::new("without-3c", CHAIN, "answers", 6),
    ],
};
