//! The terms of replication, and of what the program itself says.

use super::{Term, term};

/// The terms, in order of their words.
pub(super) const TERMS: &[Term] = &[
    term(
        "ballot",
        &["proposal-number", "view"],
        "A numbered attempt to have a value chosen in Paxos (Lamport 1998). Ballots are ordered, \
        and no two processes use the same one. An acceptor that has promised a ballot refuses all \
        smaller ones. Raft's term and the view of Viewstamped Replication play the same part.",
    ),
    term(
        "common-knowledge",
        &["knowledge"],
        "A fact is common knowledge if all know it, all know that all know it, and so on without \
        end (Halpern, Moses 1990). To act at the same moment, processes need it. If messages may \
        be lost or have no bound on their delay, a new fact never becomes common knowledge: this \
        is why two armies cannot agree to attack. Consensus needs less, since its processes may \
        decide at different times.",
    ),
    term(
        "election",
        &["candidate", "pre-vote"],
        "How a group chooses a leader. In Raft, a follower that hears no leader for a random time \
        becomes a candidate, begins a new term and asks all for their votes. A majority of votes \
        makes it the leader. With a pre-vote it first asks whether it could win, so that a \
        process that was cut off does not disturb a leader that works (Ongaro 2014, 9.6).",
    ),
    term(
        "fairness",
        &["weak-fairness", "strong-fairness", "fair"],
        "What must happen in an infinite run. Without any such rule, a run in which a message is \
        never delivered would break every promise. Weak fairness: a step that stays possible is \
        taken at some time. Strong fairness: a step that is possible again and again is taken at \
        some time, even if it is impossible in between. `check` assumes weak fairness; `--fairness \
        strong` assumes the other.",
    ),
    term(
        "leader",
        &["follower", "coordinator"],
        "The process that puts the commands of all into an order. The others follow it. Safety \
        never depends on there being one leader only: an old leader may not yet know that there is \
        a new one. That is why commands, and reads too, need the answer of a quorum.",
    ),
    term(
        "lease",
        &["ttl"],
        "Something granted for a limited time. In the store that `quorate up` starts, a client \
        keeps a lease alive and binds keys to it: if the client stops, the lease expires and the \
        keys are deleted, as in etcd. Some systems also give their leader a lease, during which it \
        answers reads alone. This relies on clocks that run at almost the same speed. Raft does \
        it with `--set reads=lease`; with `reads=index` it asks a quorum.",
    ),
    term(
        "log",
        &["entry", "slot", "index"],
        "A sequence of commands that all processes of a group build together. Its places are \
        numbered: slots in Paxos, indices in Raft. An entry is committed once it can never change \
        again, and then it is applied to the state machine. Old entries are replaced by a \
        snapshot. In the pictures of Raft, [1, 2:x] is a log with an empty entry of term 1 and \
        the command x of term 2.",
    ),
    term(
        "mutant",
        &["mistake", "museum"],
        "A protocol with one known mistake: a rule is changed or left out. It shows what the rule \
        is for. `quorate explain PROTOCOL` lists its mutants, `--mutant NAME` runs one, and \
        `quorate list --museum` has a command for each that shows what breaks. A check that finds \
        nothing in the correct protocol is worth more if it finds its mutants.",
    ),
    term(
        "proved",
        &["verdict", "bounds", "no-violation", "inconclusive"],
        "The verdict of `check` if it searched every run within the bounds that it prints, and \
        none violates a requirement. It says nothing about larger groups or wider bounds. \
        `no-violation` is the verdict of random runs: none of them failed, others may. \
        `inconclusive` means that time or memory ran out. `impossible` and `solvable` come from \
        `prove`, and are about every algorithm.",
    ),
    term(
        "quorum",
        &["quorums", "quorum-intersection"],
        "A set of processes that is large enough to decide something for all. Any two quorums must \
        share a process, so that a later decision learns of an earlier one. Majorities do: two \
        sets of more than n/2 out of n have a member in common. With liars the common member must \
        be correct, which takes more than (n+f)/2. Quorums of two kinds need not meet their own \
        kind: in Paxos, those that elect must meet those that accept (Howard, Malkhi, Spiegelman \
        2016).",
    ),
    term(
        "snapshot",
        &["compaction"],
        "The state of a machine after all commands up to some place in the log. It replaces these \
        commands: the log stays short, and a process that was away for long gets the snapshot \
        instead of every command.",
    ),
    term(
        "state-machine-replication",
        &["state-machine", "replication", "replica"],
        "Several processes run the same deterministic machine. If they apply the same commands in \
        the same order, their states are equal, and the group works as one machine that does not \
        fail (Lamport 1978; Schneider 1990). The order comes from a replicated log.",
    ),
    term(
        "term",
        &["terms", "epoch"],
        "A period of time in Raft, with a number that only grows. It begins with an election and \
        has at most one leader. Every message carries the term of its sender. A process that sees \
        a larger one takes it over and follows; messages with a smaller one are refused.",
    ),
    term(
        "trace",
        &["replay", "scenario"],
        "A file with every step of a run. `--trace FILE` writes it, and `quorate replay FILE` \
        makes the run again. A scenario is shorter: a TOML file that says how a run begins and \
        what fails, to change and run by hand. Its keys have the names of the options.",
    ),
    term(
        "valence",
        &["bivalent", "univalent", "bivalence"],
        "The decisions that can still be reached from a state. The state is univalent if there is \
        one, and bivalent if there are several. Fischer, Lynch and Paterson 1985 show for \
        asynchronous consensus with one crash that some initial state is bivalent, and that a run \
        can stay bivalent for ever. `quorate check paxos --undecided 30` shows such a run.",
    ),
];
