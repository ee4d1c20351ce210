//! Errors in Raft, in protocols made from it, and in other replicated logs.

use super::{Case, Erratum};

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] =
    &[LEFT_OUT, ONE_SERVER, WHEN_APPLIED, LEADS_OUT, ONE_LINK, COMMIT_POINT, CCF];

/// The protocol of most entries.
const CORE: &str = "raft-core";

const LEFT_OUT: Erratum = Erratum {
    name: "raft-left-out",
    title: "Raft, with a rule left out",
    year: 2014,
    published: "The paper and the thesis have every rule. Summaries and programs leave some out: \
        the vote is on disk before the answer leaves; a vote counts once; only entries of the \
        leader's own term are committed by counting copies; a new leader answers reads only after \
        that; and it asks a majority after the read has come in.",
    flaw: "Each of the five is needed. Without one of the first two, a term has two leaders. \
        Without the third, a committed entry is overwritten. Without one of the last two, a read \
        returns what was true before a write that has been acknowledged.",
    repair: "The rule as it is in the paper.",
    found: "many, among them a counterexample offered for Raft's own specification in 2016, and \
        users of etcd in 2017",
    note: "Three servers are enough for all but the second, which needs four: with three, a \
        candidate has a majority with the first vote of another.",
    sources: &[
        "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, 2014, \
            figures 2 and 8",
        "Ongaro, Consensus: Bridging Theory and Practice, 2014, 6.4",
        "etcd issue 7331",
    ],
    cases: &[
        Case::mutant(CORE, "any-term", 15),
        Case::mutant(CORE, "forgets-vote", 7),
        Case::mutant(CORE, "counts-twice", 8),
        Case::mutant(CORE, "reads-before-term", 10),
        Case::mutant(CORE, "reads-at-once", 8),
    ],
};

const ONE_SERVER: Erratum = Erratum {
    name: "raft-one-server",
    title: "Raft, changes of one server at a time",
    year: 2014,
    published: "A change adds or removes one voter and is an entry of the log (4.1). Each server \
        uses the last configuration in its log, committed or not. A leader begins a change once \
        the one before it is committed.",
    flaw: "Majorities of a configuration and the next one share a server. Majorities of two \
        configurations that different leaders made from the same one need not: both can commit.",
    repair: "A leader changes members only after it has committed an entry of its own term.",
    found: "Huanchen Zhang and Brandon Amos, who wrote a specification for a course, 2015; Diego \
        Ongaro published it with the repair",
    note: "The run here is smaller than the published one: it has four servers, not five, and \
        removes two of them.",
    sources: &[
        "Ongaro, Consensus: Bridging Theory and Practice, 2014, 4.1",
        "Ongaro, bug in single-server membership changes, raft-dev, 2015",
    ],
    cases: &[Case::mutant(CORE, "change-before-term", 13).in_source("3 terms, 5 servers")],
};

const WHEN_APPLIED: Erratum = Erratum {
    name: "etcd-members",
    title: "etcd's Raft, members that count once they are applied",
    year: 2015,
    published: "As Raft's changes of one server at a time, but a server uses the last \
        configuration that it has applied, and the leader begins the next change once it has \
        applied the last.",
    flaw: "A server that is slow to apply can be several configurations behind, and then its \
        majority and that of the leader share nobody.",
    repair: "Raft's own rule: the last configuration in the log counts, applied or not. etcd kept \
        its rule, and lets nobody stand while a change that is known to be committed is not \
        applied.",
    found: "users who read the code, from 2016 on",
    note: "The repaired form here is Raft's rule, not etcd's.",
    sources: &["etcd issues 5004, 7625, 11284 and 12359"],
    cases: &[Case::mutant(CORE, "members-when-applied", 10)],
};

const LEADS_OUT: Erratum = Erratum {
    name: "raft-removes-itself",
    title: "Raft, a leader that removes itself",
    year: 2014,
    published: "A leader that is not in the new configuration manages the change until that is \
        committed, and then steps down (6). The paper does not say whether a server may stand for \
        election if its own log leaves it out.",
    flaw: "If it may not, nobody may win: it has the longest log, and the others still need its \
        vote.",
    repair: "A removed server stands until its removal is committed, and does not count its own \
        vote (thesis, 4.2.2).",
    found: "Ezra Hoch, 2014, by thinking through what may happen",
    note: "",
    sources: &[
        "Hoch, raft-dev, 2014",
        "Ongaro, Consensus: Bridging Theory and Practice, 2014, 4.2.2",
    ],
    cases: &[Case::mutant(CORE, "rests-outside", 6)],
};

const ONE_LINK: Erratum = Erratum {
    name: "raft-partial-links",
    title: "Raft where links fail in part",
    year: 2014,
    published: "Raft makes progress while a majority is up and can talk to each other. Who asks \
        for pre-votes is refused by everybody that hears a leader (thesis, 4.2.3 and 9.6).",
    flaw: "A leader that reaches one process commits nothing. The others need the vote of that \
        process, which still hears the leader and refuses.",
    repair: "A leader that no majority answers steps down (thesis, 6.2).",
    found: "engineers at Cloudflare, in an outage in 2020; Heidi Howard and Ittai Abraham, 2020, \
        and Chris Jensen, Heidi Howard and Richard Mortier, 2021, by hand",
    note: "Five processes, of which one is down. Without pre-votes another run leads to the same: \
        a process that hears no leader stands again and again, and deposes each one. The run goes \
        on as long as the links are cut.",
    sources: &[
        "Ongaro, Consensus: Bridging Theory and Practice, 2014, 6.2 and 9.6",
        "Jensen, Howard, Mortier, Examining Raft's behaviour during partial network failures, 2021",
    ],
    cases: &[Case::schedule(
        "raft",
        ("raft-unheard-leader", "raft-unheard-leader-leaves"),
        "termination",
        434,
    )],
};

const COMMIT_POINT: Erratum = Erratum {
    name: "mongodb-commit-point",
    title: "MongoDB, the commit point on the wrong branch",
    year: 2016,
    published: "Heartbeats tell through which position all is committed. A server takes its own \
        entries up to that position for committed.",
    flaw: "A position says nothing of what stands there: a server that has not yet compared its \
        log commits entries that are about to be undone, and clients read them.",
    repair: "A server adopts a commit point only for a log that it has compared with the leader's, \
        as Raft does.",
    found: "MongoDB's developers, 2016; they used TLA+ for the repair, whose first versions could \
        block",
    note: "MongoDB's servers pull entries; here the leader sends them, as in Raft.",
    sources: &[
        "Schultz, Fixing a MongoDB Replication Protocol Bug with TLA+, TLA+ Conference 2019",
    ],
    cases: &[Case::mutant(CORE, "commits-by-position", 9)],
};

const CCF: Erratum = Erratum {
    name: "ccf",
    title: "Raft in Microsoft's Confidential Consortium Framework",
    year: 2021,
    published: "Raft with messages that have no answers of their own, and with a change of several \
        members in one entry: from the last committed one on, each configuration needs a majority. \
        Seven rules were not what they should have been.",
    flaw: "Votes were counted over the union of the configurations; entries of earlier terms were \
        committed by counting copies; a refusal named the end of a log, and the leader took that \
        for confirmed; a follower cut its log after each message; it confirmed its whole log; a \
        removed server fell silent before its removal was committed. Besides, a leader that had \
        removed itself fell silent as soon as that was committed, while others still needed its \
        vote.",
    repair: "A majority of each configuration, and Raft's rules for the rest. A removed leader \
        goes on until the others can do without it; here it votes for whoever has what is \
        committed.",
    found: "Heidi Howard, Markus Kuppe, Edward Ashton, Amaury Chamayou and Natacha Crooks, with \
        TLA+, simulation, and traces of the program, 2021 to 2024",
    note: "Entries are not signed here, and the runs are this program's own. The last rule is not \
        in the paper: it was found in operation.",
    sources: &[
        "Howard and others, Smart Casual Verification of the Confidential Consortium Framework, \
            NSDI 2025",
        "CCF issue 2456, pull requests 2835 and 5973",
    ],
    cases: &[
        Case::mutant(CORE, "refusal-confirms", 11),
        Case::mutant(CORE, "union", 10).in_source("found in 48 hours on 128 cores"),
        Case::mutant(CORE, "any-term", 15),
        Case::mutant(CORE, "cuts", 8),
        Case::mutant(CORE, "answers-end", 10),
        Case::mutant(CORE, "retires-early", 29),
        Case::mutant(CORE, "refuses-when-removed", 93),
    ],
};
