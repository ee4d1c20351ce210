//! Errors in replicated logs that are no Raft.

use super::{Case, Erratum};

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] = &[VIEWSTAMPED, KAFKA, ZOOKEEPER, PAXOS_MADE_LIVE];

const VIEWSTAMPED: Erratum = Erratum {
    name: "viewstamped",
    title: "Viewstamped Replication Revisited",
    year: 2012,
    published: "Replicas need no disk: one that crashed asks the others for its state. To change \
        the view, a replica tells all that it gives up the earlier ones; if a majority does, each \
        sends its log to the next primary. A replica that hears of a later view cuts its log to \
        what it knows to be committed, enters that view, and asks for the rest.",
    flaw: "A replica that restarts forgets that it gave up a view. It takes part in it again, \
        while its old messages still let the next primary begin with an old log. And a replica \
        that cuts its log can lose a committed command, and then counts as one of a later view, so \
        that the next primary takes its log.",
    repair: "The number of the view is stored. And nothing is cut before what is missing is there.",
    found: "Ellis Michael, Dan Ports, Naveen Sharma and Adriana Szekeres, 2016, by hand; and Jack \
        Vanlightly, 2022, with TLA+.",
    note: "The first repair can also do without a disk, if each answer says which restarts its \
        sender knows of.",
    sources: &[
        "Liskov, Cowling, Viewstamped Replication Revisited, 2012, 4.2, 4.3 and 5.2",
        "Michael and others, Recovering Shared Objects Without Stable Storage, DISC 2017",
        "Vanlightly, vsr-tlaplus, 2022",
    ],
    cases: &[
        Case::mutant("viewstamped-replication", "cuts-first", 11),
        Case::schedule(
            "viewstamped-replication",
            ("viewstamped-forgets", "viewstamped-remembers"),
            "log-agreement",
            59,
        ),
    ],
};

const KAFKA: Erratum = Erratum {
    name: "kafka",
    title: "Kafka, cutting a log to the high watermark",
    year: 2013,
    published: "A command is committed once all replicas in sync have it; that is the high \
        watermark. A replica that restarts, or gets a new leader, cuts its log to the high \
        watermark that it knows, and fetches the rest from the leader.",
    flaw: "A follower hears of the high watermark one answer later than the leader. So it can cut \
        off what is committed, and then become the leader.",
    repair: "Entries carry the epoch of their leader. A follower asks the leader where its last \
        epoch ended, and cuts its log there.",
    found: "Kafka's developers, 2016, by analysis.",
    note: "The controller, which names the leaders, is a process here; in Kafka it is a service \
        that agrees.",
    sources: &["KIP-101", "KIP-279"],
    cases: &[Case::mutant("kafka", "cuts-to-watermark", 7).in_source("5 steps")],
};

const ZOOKEEPER: Erratum = Erratum {
    name: "zookeeper",
    title: "ZooKeeper, a step of Zab taken in parts",
    year: 2022,
    published: "In Zab a process joins a new leader in one step: it stores that its log is of the \
        new epoch, stores that log, and confirms both. The program did it in several steps: the \
        number of the epoch came first, and the answer could leave before the log was on the disk.",
    flaw: "Whoever stops in between comes back with an old log that claims to be of the latest \
        epoch. That log wins the next election, and committed commands are cut off.",
    repair: "The log is stored before the number of its epoch, and the answer leaves last.",
    found: "Lingzhi Ouyang and others, 2022, with TLA+ models of the program.",
    note: "The second error needs no crash: it is enough that the next leader is chosen while a \
        process lacks the log that it has confirmed.",
    sources: &[
        "ZooKeeper, issues 4643 and 4646",
        "Junqueira, Reed, Serafini, Zab: High-performance broadcast, DSN 2011",
    ],
    cases: &[Case::mutant("zab", "epoch-first", 10), Case::mutant("zab", "confirms-first", 9)],
};

const PAXOS_MADE_LIVE: Erratum = Erratum {
    name: "paxos-made-live",
    title: "Multi-Paxos, a replica whose disk was damaged",
    year: 2007,
    published: "A replica whose disk was damaged has forgotten what it promised and accepted. It \
        takes part again once it has seen one whole instance of Paxos decided that was started \
        after its return.",
    flaw: "That protects what it accepted, but not what it promised to a leader that is yet to \
        come. It accepts entries of the old leader again, while the new one still counts its \
        promise.",
    repair: "It only learns, and comes back as a new member.",
    found: "Ellis Michael, Dan Ports, Naveen Sharma and Adriana Szekeres, 2016, by hand.",
    note: "With three replicas the rule is enough: the old leader has nothing decided without the \
        replica that was damaged.",
    sources: &[
        "Chandra, Griesemer, Redstone, Paxos Made Live, PODC 2007, 5.1",
        "Michael and others, Recovering Shared Objects Without Stable Storage, DISC 2017",
    ],
    cases: &[Case::mutant("multi-paxos-core", "votes-again", 143)],
};
