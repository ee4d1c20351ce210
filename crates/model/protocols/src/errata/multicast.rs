//! Errors in multicast, chains, lattices and elections.

use super::{Case, Erratum};

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] = &[CRAQ, IDENTIFIERS, LATTICE, BULLY];

const CRAQ: Erratum = Erratum {
    name: "craq",
    title: "CRAQ, a version that nobody keeps",
    year: 2009,
    published: "Each process of a chain keeps a new version of the object, and drops the older \
        ones when the new one is committed. To read while it has a version that is not \
        committed, it asks the tail for the number of the last committed one, and answers with \
        that version.",
    flaw: "The version can be dropped between the question and its answer. Then the read has no \
        answer.",
    repair: "The process answers with the oldest version that it keeps: it is committed too.",
    found: "Michael Whittaker, 2020, by hand.",
    note: "The published run has three processes; two are enough.",
    sources: &["Terrace, Freedman, Object storage on CRAQ, USENIX ATC 2009, 2.3"],
    cases: &[Case::mutant("craq", "named-version-only", 7).in_source("n = 3")],
};

const IDENTIFIERS: Erratum = Erratum {
    name: "identifiers",
    title: "Total order from consensus on identifiers",
    year: 1996,
    published: "Messages are sent by reliable multicast, and consensus decides their order. To \
        save bytes, many systems agree on the identifiers of messages and not on the messages.",
    flaw: "An identifier can be decided whose message only a crashed process had. All others \
        wait for it for ever, and deliver nothing after it.",
    repair: "A process proposes a message only if all correct processes will have it: it is sent \
        by uniform multicast.",
    found: "Richard Ekwall and Andre Schiper, 2006, by hand.",
    note: "The reduction of Chandra and Toueg is right: it agrees on messages.",
    sources: &["Ekwall, Schiper, Solving atomic broadcast with indirect consensus, DSN 2006"],
    cases: &[Case::mutant("consensus-order", "identifiers", 14)],
};

const LATTICE: Erratum = Erratum {
    name: "lattice",
    title: "Lattice agreement, round after round",
    year: 2020,
    published: "In each round a process adds values, and proposes the set of all that it knows. \
        So that no liar can invent a value, an acceptor looks only at sets that lie within what \
        was added in one round.",
    flaw: "From the second round on, the sets have values of several rounds. No acceptor looks at \
        them, and nothing is decided any more.",
    repair: "Each value has to be one that was added in some round.",
    found: "Carlos Rodriguez, 2026, while he modelled it in Quint.",
    note: "One process is enough. Nobody lies here, and values are passed on by who hears them. \
        A proposer must check a refusal in the same way: see the mutant trusts-refusal. The Quint \
        specification of the repair does so. It was read and not run, and the paper's pseudocode \
        was not compared.",
    sources: &[
        "Di Luna, Anceaume, Querzoni, Byzantine generalized lattice agreement, IPDPS 2020",
        "quint.sh, Generalized lattice agreement, 2026",
        "github.com/informalsystems/generalised-byzantine-lattice-agreement, commit 2221513",
    ],
    cases: &[Case::mutant("lattice-agreement", "one-round", 2).in_source("2 nodes, 27 steps")],
};

const BULLY: Erratum = Erratum {
    name: "bully",
    title: "The bully election, with a process that returns",
    year: 1982,
    published: "The process with the greatest number leads. Who misses the leader calls all with \
        greater numbers; if none answers, it announces itself, and all who hear that follow it. \
        Whether the leader is up is found out by asking it.",
    flaw: "The old leader returns and announces itself just when another one does. Whoever hears \
        them in the wrong order follows one that does not lead any more; and that one is up, and \
        says so.",
    repair: "A process that does not lead does not answer for a leader.",
    found: "nobody in particular.",
    note: "Many textbooks leave open what is answered. In the paper a leader asks the others in \
        which state they are, which repairs it too.",
    sources: &[
        "Garcia-Molina, Elections in a distributed computing system, 1982",
        "Coulouris and others, Distributed Systems, 2012, 15.3",
    ],
    cases: &[Case::mutant("bully", "anybody-answers", 34)],
};
