//! Errors in synchronous rounds and generals.

use quorate_kernel::{Faults, Links, Timing};

use super::{Case, Erratum};
use crate::museum::Room;

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] = &[ALGORITHM_Z, TEXTBOOKS, UNIFORM, PHASE_KING];

const ALGORITHM_Z: Erratum = Erratum {
    name: "algorithm-z",
    title: "Oral messages where some faults are plain to see",
    year: 1988,
    published: "The commander sends its value, and each lieutenant tells the others what it got. \
        A value that is missing is an error, and so is a report that none came. Each takes the \
        majority of the values, and leaves errors out.",
    flaw: "If the commander is silent, all correct lieutenants report an error. These are left \
        out, and a liar's word is the only one that counts.",
    repair: "A report that nothing came is a value of its own, and counts in the majority.",
    found: "Patrick Lincoln and John Rushby, 1993, while they proved it with PVS.",
    note: "Their first repair was wrong too.",
    sources: &[
        "Thambidurai, Park, Interactive consistency with multiple failure modes, SRDS 1988",
        "Lincoln, Rushby, A formally verified algorithm for interactive consistency under a hybrid \
            fault model, FTCS 1993",
    ],
    cases: &[Case::mutant("omh", "errors-left-out", 2)],
};

const ONE_OF_2: Room = Room::rounds(2, 1, Faults::Crash);
const NONE_OF_2: Room = Room::rounds(2, 0, Faults::None);
const HALF_DOWN: Room =
    Room::sweep((2, 1), Faults::Crash, Timing::Partial, Links::Lossy, 2000).given("0,1");
const LESS_DOWN: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Partial, Links::Lossy, 2000).given("0,1,1");
const CUT_OFF: Room =
    Room::sweep((3, 0), Faults::None, Timing::Partial, Links::Reliable, 2000).given("1,1,1");
const IN_TIME: Room =
    Room::sweep((3, 1), Faults::Crash, Timing::Synchronous, Links::Reliable, 2000).given("1,1,1");

const THREE: Room = Room::rounds(3, 1, Faults::Byzantine);
const FOUR: Room = Room::rounds(4, 1, Faults::Byzantine);

const TEXTBOOKS: Erratum = Erratum {
    name: "textbooks",
    title: "Sentences in textbooks that leave a condition out",
    year: 1996,
    published: "Flooding the smallest value decides v if all correct processes propose v. It \
        takes f rounds. Three-phase commit does not block. The generals cannot agree with n/3 \
        traitors or fewer. Paxos survives n/2 crashes. Total order by agreed priorities compares \
        their numbers.",
    flaw: "The smallest value may be that of a process that crashed. A crash in the last of f \
        rounds parts the others. A process that is cut off commits alone. Four generals agree in \
        spite of one traitor. Two halves wait for each other. Two messages can get the same \
        number.",
    repair: "If all processes propose v. In f+1 rounds. If no message is late. With n/3 traitors \
        or more, and without signatures. Fewer than n/2 crashes. A priority is a number and the \
        name of who proposed it.",
    found: "nobody in particular.",
    note: "Each sentence stands in many books and lectures, or is easily read into them. No list \
        of errata could be read, so that no book is named.",
    sources: &["Coulouris and others, Distributed Systems, 2012, chapters 15 and 17"],
    cases: &[
        Case::mutant("flood-set", "one-round-early", 2),
        Case::assumption(
            "smallest-value",
            ("flood-set", ONE_OF_2),
            ("flood-set", NONE_OF_2),
            "integrity",
            2,
        ),
        Case::assumption(
            "three-phase-commit",
            ("three-phase-commit", CUT_OFF),
            ("three-phase-commit", IN_TIME),
            "uniform-agreement",
            13,
        ),
        Case::assumption("a-third", ("om", THREE), ("om", FOUR), "ic2", 2),
        Case::assumption("half", ("paxos", HALF_DOWN), ("paxos", LESS_DOWN), "termination", 6),
        Case::mutant("isis", "number-alone", 7),
    ],
};

const BOTH_OF_3: Room = Room::rounds(3, 2, Faults::Crash);

const UNIFORM: Erratum = Erratum {
    name: "early-decision",
    title: "Early decisions, taken for uniform",
    year: 1990,
    published: "If f' processes crash, all others decide by round f'+1: as soon as a round \
        brings messages from as many processes as the one before.",
    flaw: "A process may decide, crash before it has told anybody, and leave the others with \
        another value. Protocols that commit to a disk or to a client need more than agreement \
        among the correct.",
    repair: "Decide one round later, after all were told.",
    found: "Bernadette Charron-Bost and Andre Schiper, and Idit Keidar and Sergio Rajsbaum, who \
        proved that the round is needed.",
    note: "The algorithms are right for what they promise; the error is in their use.",
    sources: &[
        "Dolev, Reischuk, Strong, Early stopping in Byzantine agreement, 1990",
        "Charron-Bost, Schiper, Uniform consensus is harder than consensus, 2004",
    ],
    cases: &[Case::assumption(
        "uniform",
        ("early-deciding", BOTH_OF_3),
        ("early-stopping", BOTH_OF_3),
        "uniform-agreement",
        3,
    )],
};

const PHASE_KING: Erratum = Erratum {
    name: "phase-king",
    title: "Phase king with misprinted thresholds",
    year: 1989,
    published: "All send their values. Each takes the most frequent one and counts it. It keeps \
        this value if the count passes a test, and takes the king's otherwise.",
    flaw: "The test is count > n/2 + f. With >= it fails for even n. With n/2 rounded down, as \
        integer division does, with n/2 alone or with 2f+1 it fails for every n. With > n-f a \
        value that all correct processes hold is given up.",
    repair: "count > n/2 + f, or count >= n-f.",
    found: "nobody in particular; these are the forms in which notes and programs have it.",
    note: "",
    sources: &["Berman, Garay, Asymptotically optimal distributed consensus, 1989"],
    cases: &[
        Case::mutant("phase-king", "at-least", 4),
        Case::mutant("phase-king", "half-rounded-down", 4),
        Case::mutant("phase-king", "bare-majority", 4),
        Case::mutant("phase-king", "two-f-plus-one", 4),
        Case::mutant("phase-king", "above-n-minus-f", 4),
    ],
};
