//! The halls of consensus on a network.

use quorate_kernel::{Faults, Links, Timing};

use super::exhibit::{Exhibit, Figure, Hall, Happening, Room};

/// The halls, in the order of the catalogue.
pub(super) const HALLS: &[Hall] = &[BEN_OR, BEN_OR_BYZANTINE, CHANDRA_TOUEG, MMR, PAXOS, LATTICE];

const BEN_OR_TWO_ROUNDS: Room =
    Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
        .given("0,0,1")
        .up_to(2)
        .timers(0);
const BEN_OR_ALIKE: Room =
    Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Reliable)
        .given("0,0,0")
        .up_to(2);
const BEN_OR_3: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 2000).given("0,1,1");
const BEN_OR_4: Room =
    Room::sweep((4, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 2000)
        .given("0,1,1,0");
const BEN_OR_6: Room =
    Room::sweep((6, 1), Faults::Byzantine, Timing::Asynchronous, Links::Reliable, 2000)
        .given("0,1,1,0,0,1");
const BEN_OR_6_LOSSY: Room =
    Room::sweep((6, 1), Faults::Byzantine, Timing::Asynchronous, Links::Lossy, 20_000)
        .given("0,1,1,0,0,1");
const BEN_OR_7: Room =
    Room::sweep((7, 1), Faults::Byzantine, Timing::Asynchronous, Links::Reliable, 200)
        .given("0,0,0,1,1,1,0");
const ROTATING: Room = Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("0,1,0")
    .up_to(2)
    .timers(2);
const ROTATING_3: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Reliable, 2000).given("0,1,1");
const ROTATING_LATE: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 3000).given("0,1,0");
const MMR_4: Room =
    Room::sweep((4, 1), Faults::Byzantine, Timing::Asynchronous, Links::Reliable, 2000)
        .given("0,1,1,0");
const MMR_4_ALIKE: Room =
    Room::sweep((4, 1), Faults::Byzantine, Timing::Asynchronous, Links::Reliable, 2000)
        .given("1,1,1,1");
const MMR_4_MANY: Room =
    Room::sweep((4, 1), Faults::Byzantine, Timing::Asynchronous, Links::Reliable, 8000)
        .given("0,1,1,0");
const DUEL_2: Room = Room::network(2, 0, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("0,1")
    .set(&[("start", "all")])
    .timers(0)
    .crashes(0, 0);
const DUEL: Room = Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("0,1,-")
    .set(&[("start", "all")])
    .timers(0)
    .crashes(0, 0);
const DUEL_CRASH: Room = Room::network(3, 1, Faults::Crash, Timing::Asynchronous, Links::Lossy)
    .given("0,1,-")
    .set(&[("start", "all")])
    .timers(0)
    .crashes(1, 1);
const PAXOS_3: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 2000).given("0,1,1");
const PAXOS_ASKER: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 2000).given("0,1,-");
const PAXOS_ALL: Room = Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 5000)
    .given("0,1,0")
    .set(&[("start", "all"), ("learn", "all")]);

const BEN_OR: Hall = Hall {
    protocol: "ben-or",
    rooms: &[BEN_OR_TWO_ROUNDS, BEN_OR_ALIKE, BEN_OR_3, BEN_OR_4],
    exhibits: &[
        Exhibit::new("majority-of-received", BEN_OR_4, "agreement", 5),
        Exhibit::new("at-least-half", BEN_OR_4, "agreement", 5),
        Exhibit::new("decide-at-one-less", BEN_OR_TWO_ROUNDS, "uniform-agreement", 12),
        Exhibit::new("tosses-anyway", BEN_OR_TWO_ROUNDS, "uniform-agreement", 12),
        Exhibit::new("leaves-in-silence", BEN_OR_3, "termination", 5),
        Exhibit::holds(
            "common-coin",
            BEN_OR_3,
            "termination",
            "It takes an adversary that sees the coin before it delivers. \
                scenarios/ben-or-common-coin.toml is one.",
        ),
        Exhibit::new("without-1", BEN_OR_ALIKE, "termination", 2),
        Exhibit::new("without-2a", BEN_OR_ALIKE, "termination", 2),
        Exhibit::new("without-2b", BEN_OR_3, "termination", 7),
        Exhibit::new("without-3a", BEN_OR_ALIKE, "termination", 4),
        Exhibit::new("without-3b", BEN_OR_3, "termination", 7),
        Exhibit::new("without-3c", BEN_OR_3, "termination", 1),
        Exhibit::new("without-4", BEN_OR_3, "termination", 5),
    ],
};

const BEN_OR_BYZANTINE: Hall = Hall {
    protocol: "ben-or-byzantine",
    rooms: &[BEN_OR_6, BEN_OR_6_LOSSY, BEN_OR_7],
    exhibits: &[
        Exhibit::holds(
            "majority-of-received",
            BEN_OR_7,
            "agreement",
            "It breaks agreement by five lies that random runs do not meet. \
                scenarios/ben-or-byzantine-split.toml with this mutant is such a run.",
        ),
        Exhibit::holds(
            "at-least-half",
            BEN_OR_7,
            "agreement",
            "It breaks agreement by five lies that random runs do not meet. \
                scenarios/ben-or-byzantine-split.toml with this mutant is such a run.",
        ),
        Exhibit::new("decide-at-one-less", BEN_OR_6_LOSSY, "agreement", 17_625),
        Exhibit::new("tosses-anyway", BEN_OR_6, "agreement", 119),
        Exhibit::new("leaves-in-silence", BEN_OR_6, "termination", 1),
        Exhibit::holds(
            "common-coin",
            BEN_OR_6,
            "termination",
            "It takes an adversary that sees the coin before it delivers. \
                scenarios/ben-or-common-coin.toml is one.",
        ),
        Exhibit::new("believes-one", BEN_OR_6, "agreement", 1),
        Exhibit::new("without-1", BEN_OR_6, "termination", 1),
        Exhibit::new("without-2a", BEN_OR_6, "termination", 1),
        Exhibit::new("without-2b", BEN_OR_6, "termination", 1),
        Exhibit::new("without-3a", BEN_OR_6, "termination", 1),
        Exhibit::new("without-3b", BEN_OR_6, "termination", 1),
        Exhibit::new("without-3c", BEN_OR_6, "termination", 1),
        Exhibit::new("without-4", BEN_OR_6, "termination", 7),
        Exhibit::new("without-5", BEN_OR_6, "termination", 1),
    ],
};

const CHANDRA_TOUEG: Hall = Hall {
    protocol: "chandra-toueg",
    rooms: &[ROTATING, ROTATING_3, ROTATING_LATE],
    exhibits: &[
        Exhibit::new("earliest-estimate", ROTATING_3, "agreement", 612),
        Exhibit::new("half-acks", ROTATING, "uniform-agreement", 7),
        Exhibit::new("half-estimates", ROTATING_3, "agreement", 790),
        Exhibit::new("undated", ROTATING_LATE, "uniform-agreement", 810),
        Exhibit::new("waits-for-acks", ROTATING_3, "termination", 2),
        Exhibit::new("keeps-it-to-itself", ROTATING_3, "termination", 136),
        Exhibit::new("without-p1", ROTATING_3, "termination", 1),
        Exhibit::new("without-p2", ROTATING_3, "termination", 1),
        Exhibit::new("without-p3a", ROTATING_3, "termination", 1),
        Exhibit::new("without-p3b", ROTATING_3, "termination", 10),
        Exhibit::new("without-p4a", ROTATING_3, "termination", 1),
        Exhibit::new("without-p4b", ROTATING_3, "termination", 2),
        Exhibit::new("without-r", ROTATING_3, "termination", 1),
        Exhibit::new("without-beat", ROTATING_3, "termination", 10),
        Exhibit::new("without-suspect", ROTATING_3, "termination", 10),
        Exhibit::new("without-trust", ROTATING_3, "termination", 27),
    ],
};

const MMR: Hall = Hall {
    protocol: "mmr",
    rooms: &[MMR_4, MMR_4_ALIKE, MMR_4_MANY],
    exhibits: &[
        Exhibit::new("relay-at-f", MMR_4, "agreement", 373),
        Exhibit::new("valid-at-2f", MMR_4, "termination", 35),
        Exhibit::holds(
            "no-conf",
            MMR_4,
            "termination",
            "It takes an adversary that learns the coin before it delivers; in drawn runs the \
                coin falls on the right side soon enough. scenarios/mmr-unconfirmed.toml is such \
                an adversary: nobody decides for as long as it goes on, whatever the coins show.",
        ),
        Exhibit::new("one-vote-fewer", MMR_4, "agreement", 531),
        Exhibit::new("ignores-coin", MMR_4, "agreement", 120),
        Exhibit::new("same-coin", MMR_4, "termination", 4),
        Exhibit::new("believes-one", MMR_4, "agreement", 1),
        Exhibit::new("halts-at-once", MMR_4_MANY, "termination", 5855),
        Exhibit::new("aux-of-estimate", MMR_4, "termination", 4),
        Exhibit::new("without-1", MMR_4, "termination", 1),
        Exhibit::new("without-2", MMR_4, "termination", 1),
        Exhibit::new("without-3", MMR_4, "termination", 1),
        Exhibit::new("without-4", MMR_4, "termination", 1),
        Exhibit::new("without-5", MMR_4, "termination", 1),
        Exhibit::new("without-6a", MMR_4, "termination", 1),
        Exhibit::new("without-6b", MMR_4, "termination", 1),
        Exhibit::new("without-6c", MMR_4, "termination", 1),
        Exhibit::new("without-7", MMR_4, "termination", 17),
        Exhibit::costs("without-8", MMR_4_ALIKE, Figure::Messages, 85, 104),
        Exhibit::new("without-9", MMR_4, "termination", 1),
    ],
};

const PAXOS: Hall = Hall {
    protocol: "paxos",
    rooms: &[DUEL_2, DUEL, DUEL_CRASH, PAXOS_3, PAXOS_ASKER, PAXOS_ALL],
    exhibits: &[
        Exhibit::new("half-quorum", DUEL_2, "uniform-agreement", 2),
        Exhibit::new("ignores-report", DUEL, "uniform-agreement", 10),
        Exhibit::new("lowest-ballot", PAXOS_ALL, "uniform-agreement", 144),
        Exhibit::new("promise-not-stored", DUEL_CRASH, "uniform-agreement", 11),
        Exhibit::new("vote-not-stored", DUEL, "uniform-agreement", 10),
        Exhibit::new("late-promise", DUEL_CRASH, "uniform-agreement", 15),
        Exhibit::new("accept-raises-nothing", PAXOS_ALL, "agreement", 1305),
        Exhibit::holds(
            "accept-raises-nothing",
            DUEL,
            "agreement",
            "With two ballots the promises alone keep the older one out. A third is misled \
                where an older vote has replaced a newer one.",
        ),
        Exhibit::new("mixed-ballots", PAXOS_ALL, "agreement", 4036),
        Exhibit::new("one-ballot", PAXOS_ALL, "agreement", 886),
        Exhibit::new("heeds-smaller", DUEL, "uniform-agreement", 10),
        Exhibit::new("without-1a", PAXOS_3, "termination", 1),
        Exhibit::new("without-1b", PAXOS_3, "termination", 1),
        Exhibit::new("without-2a", PAXOS_3, "termination", 1),
        Exhibit::new("without-2b", PAXOS_3, "termination", 1),
        Exhibit::costs("without-nack", PAXOS_ASKER, Figure::Ticks, 206597, 208880),
        Exhibit::new("without-learn", PAXOS_3, "termination", 1),
        Exhibit::costs("without-told", PAXOS_ASKER, Figure::Ticks, 206597, 664430),
        Exhibit::new("without-retry", PAXOS_3, "termination", 2),
        Exhibit::new("without-ask", PAXOS_3, "termination", 121),
        Exhibit::costs("without-answer", PAXOS_ASKER, Figure::Ticks, 206597, 216165),
    ],
};

/// A process alone adds one value after the other.
const ALONE: Room = Room::network(1, 0, Faults::None, Timing::Asynchronous, Links::Reliable)
    .given("0")
    .set(&[("each", "2")]);
const SETS_3: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 2000)
        .given("0,1,2")
        .values(3);
/// The story is in scenarios/lattice-crashed-refuser.toml.
const CRASHED_REFUSER: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 200)
        .given("0,0,1")
        .happening(&[
            Happening::Delay { ms: 5 },
            Happening::Gone { process: 2, ms: 16 },
            Happening::lost(2, 0, 0),
            Happening::lost(2, 1, 0),
            Happening::late(0, 1, 2, 30),
        ]);
/// The story is in scenarios/lattice-overtaken-proposal.toml.
const OVERTAKEN_PROPOSAL: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Asynchronous, Links::Reliable, 200)
        .given("0,1,2")
        .values(3)
        .happening(&[
            Happening::Delay { ms: 5 },
            Happening::Gone { process: 2, ms: 16 },
            Happening::late(1, 0, 0, 50),
            Happening::late(1, 0, 1, 30),
            Happening::late(2, 0, 2, 50),
        ]);

const LATTICE: Hall = Hall {
    protocol: "lattice-agreement",
    rooms: &[ALONE, SETS_3, CRASHED_REFUSER, OVERTAKEN_PROPOSAL],
    exhibits: &[
        Exhibit::new("one-round", ALONE, "termination", 2),
        Exhibit::new("accepts-any", SETS_3, "comparability", 1),
        Exhibit::new("trusts-refusal", CRASHED_REFUSER, "termination", 1),
        Exhibit::new("holds-last-arrived", OVERTAKEN_PROPOSAL, "termination", 1),
        Exhibit::new("without-1a", SETS_3, "termination", 1),
        Exhibit::new("without-1b", SETS_3, "termination", 1),
        Exhibit::new("without-2a", SETS_3, "termination", 1),
        Exhibit::new("without-2b", SETS_3, "termination", 1),
        Exhibit::new("without-2c", SETS_3, "termination", 1),
        Exhibit::new("without-3", SETS_3, "termination", 1),
    ],
};
