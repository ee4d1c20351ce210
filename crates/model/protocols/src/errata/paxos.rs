//! Errors in Paxos and its relatives.

use super::{Case, Erratum};

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] = &[EPAXOS, DPAXOS, PAXOS_MADE_SIMPLE];

const EPAXOS: Erratum = Erratum {
    name: "epaxos",
    title: "Egalitarian Paxos, one ballot where Paxos has two",
    year: 2013,
    published: "For each command an acceptor stores one ballot and a value. It raises the ballot \
        when it promises and when it accepts, and it reports both to whoever prepares. A \
        proposer takes the value that comes with the largest ballot.",
    flaw: "A promise overwrites the ballot in which the value was accepted. So an old value \
        looks newer than the chosen one, and is chosen as well.",
    repair: "The ballot of the last vote is stored beside the promise, as in Paxos.",
    found: "Pierre Sutra, 2019, and Michael Whittaker, by hand.",
    note: "Only the part of the protocol is shown that agrees on one command. A search finds a \
        run of 14 steps in 20 s, in which one process runs three of the four ballots: quorate \
        check paxos --inputs 0,1,- --set start=all --timing asynchronous --links reliable \
        --timers 2 --crashes 0 --require agreement --mutant one-ballot. The published run has \
        five processes.",
    sources: &[
        "Moraru, Andersen, Kaminsky, There is more consensus in Egalitarian parliaments, SOSP 2013",
        "Sutra, On the correctness of Egalitarian Paxos, 2019",
    ],
    cases: &[Case::mutant("paxos", "one-ballot", 40).in_source("4 ballots, n = 5")],
};

const DPAXOS: Erratum = Erratum {
    name: "dpaxos",
    title: "DPaxos, intents that are forgotten too soon",
    year: 2018,
    published: "A leader declares with its ballot in which small quorum it will have values \
        accepted. Acceptors store these intents and report them, so that a later leader asks \
        those quorums too. Once a leader is elected, the intents of smaller ballots are \
        forgotten.",
    flaw: "An elected leader knows the chosen value, but its own quorum has not stored it yet. \
        The next leader hears of this quorum alone, and finds nothing there.",
    repair: "Intents are forgotten once the value is accepted in the new quorum.",
    found: "Michael Whittaker and others, 2021, by hand.",
    note: "Here a quorum is one process, the one after the leader.",
    sources: &[
        "Nawab, Agrawal, El Abbadi, DPaxos, SIGMOD 2018",
        "Whittaker and others, Matchmaker Paxos, 2021, appendix",
    ],
    cases: &[Case::mutant("dpaxos", "forgets-when-elected", 14).in_source("3 ballots")],
};

const PAXOS_MADE_SIMPLE: Erratum = Erratum {
    name: "paxos-made-simple",
    title: "Paxos Made Simple, read word for word",
    year: 2001,
    published: "An acceptor promises when it answers a prepare request. It accepts a proposal \
        unless it has promised a larger ballot.",
    flaw: "Nothing says that accepting is a promise too. An acceptor that never promised can \
        accept an older proposal after a newer one, and then reports the older one.",
    repair: "Accepting a proposal raises the promise to its ballot.",
    found: "many who wrote programs from the text.",
    note: "Two ballots are safe, three are not.",
    sources: &["Lamport, Paxos Made Simple, 2001, 2.2"],
    cases: &[Case::mutant("paxos", "accept-raises-nothing", 36)],
};
