//! Errors in protocols with views and Byzantine quorums.

use quorate_kernel::{Faults, Links, Timing};

use super::{Case, Erratum};
use crate::museum::Room;

/// The entries, the most instructive first.
pub(super) const ERRATA: &[Erratum] =
    &[ZYZZYVA, FAB, TENDERMINT, PBFT, HOTSTUFF, IBFT, DBFT, RIPPLE, COMMON_COIN, MMR];

const ZYZZYVA: Erratum = Erratum {
    name: "zyzzyva",
    title: "Zyzzyva, old evidence beats new",
    year: 2007,
    published: "A value is decided if all 3f+1 processes accept it, or if 2f+1 do and as many \
        know of it: that is a certificate. After a change of view the new leader takes the value \
        of a certificate, and if it hears of none, the value that f+1 processes accepted.",
    flaw: "Evidence is not ranked by the view that it comes from. A liar hides a certificate \
        while all accept and decide another value, and shows it one view later.",
    repair: "What comes from the latest view counts, whichever kind of evidence it is.",
    found: "Ittai Abraham, Guy Gueta and Dahlia Malkhi, with authors of the protocol, 2017, by \
        hand.",
    note: "One request is ordered, and processes stand for the clients that count. The schedule \
        follows the published run; a search does not reach it.",
    sources: &[
        "Kotla and others, Zyzzyva: speculative Byzantine fault tolerance, SOSP 2007",
        "Abraham and others, Revisiting fast practical Byzantine fault tolerance, 2017",
    ],
    cases: &[Case::schedule("fab", ("zyzzyva", "zyzzyva-repaired"), "agreement", 84)
        .in_source("3 views")],
};

const FAB: Erratum = Erratum {
    name: "fab",
    title: "FaB Paxos, no value may be proposed",
    year: 2005,
    published: "A new leader asks n-f processes. It may propose a value if no other one has most \
        of the answers, and if there is no certificate for another one.",
    flaw: "Both conditions can strike, each at one value. Then nothing may be proposed, in this \
        view and in all later ones.",
    repair: "Evidence is ranked by its view, so that there is always one value or a free choice.",
    found: "Ittai Abraham, Guy Gueta and Dahlia Malkhi, with authors of the protocol, 2017, by \
        hand.",
    note: "With n = 3f+1, where a first exchange decides only if all answer.",
    sources: &[
        "Martin, Alvisi, Fast Byzantine consensus, DSN 2005",
        "Abraham and others, Revisiting fast practical Byzantine fault tolerance, 2017",
    ],
    cases: &[Case::mutant("fab", "both-conditions", 149)],
};

const TENDERMINT: Erratum = Erratum {
    name: "tendermint",
    title: "Tendermint as first written up, locks that move on for ever",
    year: 2016,
    published: "A process that sees 2f+1 prevotes for a block locks it, and prevotes for nothing \
        else until it sees 2f+1 later prevotes for another block. A proposer proposes the block \
        that it has locked, and anything new if it has none.",
    flaw: "What unlocks a process need not be proposed again. In each round a liar lets one \
        process lock that is not the next proposer.",
    repair: "A proposer proposes the last block that it knows to have had 2f+1 prevotes.",
    found: "Christian Cachin and Marko Vukolic, 2017, and a team that wrote the protocol anew.",
    note: "The schedule repeats itself every four rounds.",
    sources: &[
        "Buchman, Tendermint: Byzantine fault tolerance in the age of blockchains, 2016",
        "Cachin, Vukolic, Blockchain consensus protocols in the wild, 2017",
        "Buchman, Kwon, Milosevic, The latest gossip on BFT consensus, 2018",
    ],
    cases: &[Case::schedule(
        "tendermint",
        ("tendermint-2016", "tendermint-2018"),
        "termination",
        68,
    )],
};

const PBFT: Erratum = Erratum {
    name: "pbft-read-only",
    title: "PBFT with requests that only read",
    year: 1999,
    published: "Reads are answered at once, and need 2f+1 equal answers. So that they see every \
        write, a write must wait for 2f+1 answers too, and not for f+1.",
    flaw: "The leader can leave one correct process out. The others decide with its votes, and \
        it answers nobody: the client waits for the process that was left out, and nobody helps \
        that one.",
    repair: "Whoever was left behind gets what was decided.",
    found: "Christian Berger, Hans Reiser and Alysson Bessani, 2021, by hand.",
    note: "The client has its answers once all correct processes have decided.",
    sources: &[
        "Castro, Liskov, Practical Byzantine fault tolerance, OSDI 1999, 4.4",
        "Berger, Reiser, Bessani, Making reads in BFT state machine replication fast, \
            linearizable, and live, SRDS 2021",
    ],
    cases: &[Case::mutant("pbft", "keeps-to-itself", 33)],
};

const HOTSTUFF: Erratum = Erratum {
    name: "hotstuff-gaps",
    title: "Chained HotStuff, three in a row but not of three views in a row",
    year: 2019,
    published: "A block is decided once it has two certified successors. In the paper each view \
        has a block, a dummy if the leader proposed none. Programs leave the dummies out and \
        keep the rule.",
    flaw: "Two chains can take turns, one with the odd views and one with the even ones. Both \
        grow, and both are decided.",
    repair: "The three blocks must be of three views in a row.",
    found: "Tests that run each process twice, and people who wrote programs from the paper.",
    note: "If all processes see all blocks it takes eight views. With a single lie, a leader \
        that shows two chains, seven are enough.",
    sources: &[
        "Yin and others, HotStuff: BFT consensus in the lens of blockchain, PODC 2019",
        "github.com/relab/hotstuff, issue 249",
    ],
    cases: &[Case::schedule(
        "hotstuff",
        ("hotstuff-gaps", "hotstuff-without-gaps"),
        "agreement",
        151,
    )
    .in_source("8 views")],
};

const IBFT: Erratum = Erratum {
    name: "ibft",
    title: "Istanbul BFT, two errors",
    year: 2017,
    published: "With 2f+1 PREPAREs a process locks a block and sends COMMIT, with 2f+1 COMMITs \
        it decides. In a later round who is locked votes for its own block alone, and proposes \
        it when its turn comes.",
    flaw: "If n is not 3f+1, two sets of 2f+1 may share nobody but a liar, and both decide. And \
        two processes can lock two blocks in two rounds: then neither block ever gets 2f+1 votes \
        again.",
    repair: "A quorum is more than (n+f)/2. Who asks for a new round reports the last prepared \
        block, and the proposer takes it.",
    found: "Users who wrote it anew, 2018, and Roberto Saltini and David Hyland-Wood, 2019, by \
        hand.",
    note: "One block is agreed on, by `pbft` with the quorums or the locks of IBFT.",
    sources: &[
        "github.com/ethereum/EIPs, issue 650",
        "Saltini, Hyland-Wood, Correctness analysis of IBFT, 2019",
    ],
    cases: &[
        Case::mutant("pbft", "two-f-plus-one", 41),
        Case::mutant("pbft", "unreported-lock", 35),
    ],
};

const DBFT: Erratum = Erratum {
    name: "dbft",
    title: "NEO's dBFT, 1.0 forks and 2.0 stops",
    year: 2016,
    published: "In 1.0 a block is final with n-f signatures, which are given in the first \
        exchange. In 2.0 there is a second exchange, and whoever has taken part in it never \
        leaves the view.",
    flaw: "In 1.0 one process can have the signatures while the others change the view and sign \
        another block. In 2.0 some have left the view and some cannot: neither side is a quorum.",
    repair: "Leave the view, and report what was prepared in it, as in PBFT.",
    found: "Qin Wang and others, 2020, from the program; its developers, 2023, in operation.",
    note: "One block is agreed on, by `pbft` with the phases of dBFT.",
    sources: &[
        "Wang and others, Security analysis on dBFT protocol of NEO, FC 2020",
        "github.com/neo-project/neo-modules, issue 792",
    ],
    cases: &[Case::mutant("pbft", "one-exchange", 56), Case::mutant("pbft", "committed-stays", 31)],
};

const OWN_LISTS: Room =
    Room::network(3, 1, Faults::Byzantine, Timing::Asynchronous, Links::Reliable)
        .given("0,0,1")
        .set(&[("list", "2")]);
const ONE_LIST: Room =
    Room::network(3, 1, Faults::Byzantine, Timing::Asynchronous, Links::Reliable).given("0,0,1");
const LISTS_OF_5: Room =
    Room::sweep((8, 0), Faults::None, Timing::Asynchronous, Links::Reliable, 100)
        .given("0,0,0,0,1,1,1,1")
        .set(&[("list", "5")]);
const LIST_OF_8: Room =
    Room::sweep((8, 0), Faults::None, Timing::Asynchronous, Links::Reliable, 100)
        .given("0,0,0,0,1,1,1,1");

const RIPPLE: Erratum = Erratum {
    name: "ripple",
    title: "Ripple, everybody listens to a list of its own",
    year: 2014,
    published: "A process accepts what four fifths of its list want. Lists differ, and it is \
        enough if any two share a fifth of their members.",
    flaw: "Nothing ties a set of four fifths of one list to one of another. Lists that share two \
        fifths break without a liar. With one liar lists that share a half can break.",
    repair: "One list for all. For lists of one's own, more than nine tenths must be shared.",
    found: "Frederik Armknecht and others, 2015; Brad Chase and Ethan MacBrough, 2018, by hand.",
    note: "With a liar three processes are enough, each of the others with a list of two.",
    sources: &[
        "Schwartz, Youngs, Britto, The Ripple protocol consensus algorithm, 2014",
        "Chase, MacBrough, Analysis of the XRP Ledger consensus protocol, 2018",
    ],
    cases: &[
        Case::assumption(
            "half-shared",
            ("ripple", OWN_LISTS),
            ("ripple", ONE_LIST),
            "agreement",
            6,
        ),
        Case::assumption("no-liar", ("ripple", LISTS_OF_5), ("ripple", LIST_OF_8), "agreement", 64),
    ],
};

const COMMON_COIN: Erratum = Erratum {
    name: "common-coin",
    title: "Ben-Or's consensus with one coin for all",
    year: 1983,
    published: "If no value has enough votes in a round, each process tosses a coin. With one \
        coin for all, whoever tosses takes the same value, and a few rounds are enough.",
    flaw: "The first process that tosses shows the coin while a slow one can still be led to \
        either value. An adversary leads it to the other one, in every round.",
    repair: "Coins of one's own, or one more exchange, which leaves a single value before \
        anybody tosses.",
    found: "Marcos Aguilera and Sam Toueg, 2012, by hand.",
    note: "The schedule knows the coins that it is made for, and goes on as long as it is \
        written. For any coins there is such a schedule.",
    sources: &[
        "Aguilera, Toueg, The correctness proof of Ben-Or's randomized consensus algorithm, 2012",
    ],
    cases: &[Case::schedule(
        "ben-or",
        ("ben-or-common-coin", "ben-or-own-coins"),
        "termination",
        256,
    )],
};

const MMR: Erratum = Erratum {
    name: "mmr",
    title: "Signature-free consensus of Mostefaoui, Moumen and Raynal",
    year: 2014,
    published: "A process waits for n-f votes whose values are valid, and then asks for the \
        common coin. If all votes name one value, it keeps this, and decides it if the coin \
        shows it. Else it takes what the coin shows.",
    flaw: "The coin is known while a slow process can still be led to either value, as in \
        Ben-Or's protocol with a common coin.",
    repair: "One more exchange, of the sets of values, before the coin is asked for.",
    found: "Ethan MacBrough, 2018, and Pierre Tholoniat and Vincent Gramoli, 2019, by hand.",
    note: "The schedule knows the coins that it is made for, and goes on as long as it is \
        written.",
    sources: &[
        "Mostefaoui, Moumen, Raynal, Signature-free asynchronous Byzantine consensus, PODC 2014",
        "Tholoniat, Gramoli, Formal verification of blockchain Byzantine fault tolerance, 2019",
        "Cachin, Zanolini, Asymmetric Byzantine consensus, 2020",
    ],
    cases: &[Case::schedule("mmr", ("mmr-unconfirmed", "mmr-confirmed"), "termination", 823)],
};
