//! Each state and each message of a real run is in the certificate, for marks from that run.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use quorate::kernel::{Fields, Node, Term};
use quorate::prelude::*;
use quorate_all_sizes::marked::certificate::Certificate;
use quorate_protocols::consensus::chandra_toueg;
use quorate_protocols::log::{multi_paxos, raft_core, zab};
use quorate_reference::generator::Random;
use quorate_seeds::{seeds, size};

use super::classes::{Marks, Texts, fill, number, plain, texts};
use super::episodes::{ENTRIES_MAX, Judged, Run};
use super::{prove, setup_with};

/// The variables of the machine itself, which a real process does not have.
const OF_MACHINE: [&str; 3] = ["next input", "standing", "timer of the appointment"];

const MARKS_PER_RUN: usize = 4;

/// A process after a step, in exact terms.
#[derive(PartialEq, Eq, Hash, Debug)]
struct Snapshot {
    memory: Option<Vec<Term>>,
    disk: Term,
    timers: Vec<Term>,
    sent: Vec<Term>,
}

/// Each variable that does not have its first content, with its texts.
type Variables = Vec<(&'static str, Texts)>;

/// How the data of one protocol is written.
struct Notation {
    /// Returns the marks that a process suggests, for an owner and the number of a slot.
    marks: fn(&Snapshot, Term, usize) -> Option<Marks>,
    disk: fn(&Marks, &[&Term]) -> Variables,
    memory: fn(&Marks, &[Term]) -> Variables,
    /// It also gets the disk of the sender.
    message: fn(&Marks, &Term, &[&Term]) -> Texts,
}

fn variant(term: &Term) -> (&'static str, Vec<&Term>) {
    let Term::Node(Node { name, .. }) = term else { panic!("{term:?} is no variant") };
    (name, term.children())
}

fn snapshots<H: VotingHandlers>(run: &Run<Voting<H>>) -> Vec<Snapshot> {
    let (mut seen, mut all) = (HashSet::new(), Vec::new());
    for (local, sent) in run.steps.iter().filter(|step| seen.insert(*step)) {
        let memory = local.memory.as_ref().map(|memory| {
            let mut fields = Vec::new();
            memory.fields(&mut |_, field| fields.push(Term::exact(field)));
            fields
        });
        all.push(Snapshot {
            memory,
            disk: Term::exact(&local.disk),
            timers: local.timers.iter().map(|timer| Term::exact(timer)).collect(),
            sent: sent.iter().map(|message| Term::exact(message)).collect(),
        });
    }
    all
}

/// The lists of a certificate, and those of their items that some run has reached.
struct Lists {
    states: BTreeSet<BTreeMap<String, String>>,
    messages: BTreeSet<String>,
    reached_states: BTreeSet<Variables>,
    reached_messages: BTreeSet<Texts>,
}

impl Lists {
    fn of(certificate: Certificate) -> Self {
        let mut states = BTreeSet::new();
        for mut state in certificate.parts.into_iter().next().expect("it has a main part").states {
            state.retain(|name, _| !OF_MACHINE.contains(&name.as_str()));
            states.insert(state);
        }
        let messages = certificate.messages.into_keys().collect();
        Self { states, messages, reached_states: [].into(), reached_messages: [].into() }
    }

    fn look_up(&mut self, snapshot: &Snapshot, marks: &Marks, notation: &Notation, seed: u64) {
        let disk = snapshot.disk.children();
        let mut variables = (notation.disk)(marks, &disk);
        variables
            .extend(snapshot.memory.iter().flat_map(|memory| (notation.memory)(marks, memory)));
        for timer in &snapshot.timers {
            variables.push(match variant(timer).0 {
                "Election" => ("timer election", texts(&["election"])),
                "Heartbeat" => ("timer heartbeat", texts(&["heartbeat"])),
                _ => ("timer overdue <any>", texts(&["overdue <any>"])),
            });
        }
        variables.dedup();

        let is_listed = |state: &BTreeMap<String, String>| {
            let has = |(name, texts): &(&str, Texts)| {
                state.get(*name).is_some_and(|text| texts.contains(text))
            };
            state.len() == variables.len() && variables.iter().all(has)
        };
        if self.reached_states.insert(variables.clone()) {
            assert!(self.states.iter().any(is_listed), "seed {seed}: {variables:?} is not listed");
        }

        for message in &snapshot.sent {
            let texts = (notation.message)(marks, message, &disk);
            let is_listed = texts.iter().any(|text| self.messages.contains(text));
            assert!(is_listed, "seed {seed}: {texts:?} is not listed");
            self.reached_messages.insert(texts);
        }
    }
}

/// Looks up the steps of some runs. Returns the numbers of their classes of state and of message.
fn look_up_runs<H>(setup: &Setup, notation: &Notation) -> (usize, usize)
where
    H: VotingHandlers<Problem: Judged>,
{
    let proof = prove::<H>(setup, &[]).expect("the handlers are anonymous");
    let mut lists = Lists::of(proof.certificate);

    let (mut longest, mut largest) = (0, 0);
    for seed in seeds(6, 600) {
        let run = Run::<Voting<H>>::play(setup, seed);
        assert_eq!(run.broken, BTreeSet::new(), "seed {seed}");
        longest =
            run.steps.iter().map(|(local, _)| local.disk.log_length()).fold(longest, usize::max);
        largest = largest.max(run.group.n);

        let (snapshots, mut random) = (snapshots(&run), Random::new(seed));
        for _ in 0..MARKS_PER_RUN {
            let owner = Term::Process(Process(random.below(run.group.size()) as u16));
            let source = &snapshots[random.below(snapshots.len())];
            let Some(marks) = (notation.marks)(source, owner, random.below(1 << 16)) else {
                continue;
            };
            for snapshot in &snapshots {
                lists.look_up(snapshot, &marks, notation, seed);
            }
        }
    }

    let has_long_logs = longest >= ENTRIES_MAX || H::Problem::NAME == Consensus::NAME;
    assert!(size(true, has_long_logs && largest == 10), "{longest} entries, n = {largest}");
    (lists.reached_states.len(), lists.reached_messages.len())
}

fn marks_in(c: &Term, owner: Term, chain: Vec<&Term>, slot: usize) -> Option<Marks> {
    let k = 1 + slot.checked_rem(chain.len())?;
    Some(Marks { c: c.clone(), owner, chain: chain.into_iter().cloned().collect(), k })
}

const RAFT: Notation = Notation {
    marks: |snapshot, owner, slot| {
        let log = snapshot.disk.children()[2].children();
        marks_in(log.last()?.children()[0], owner, log, slot)
    },
    disk: |marks, disk| {
        let template = "term #, vote #, log <apart>, own_commands <any>, led <any>";
        vec![
            ("disk of Node", fill(template, &[marks.ballot(disk[0]), marks.name(disk[1])])),
            ("disk of Node, apart 1", marks.chain(&disk[2].children())),
        ]
    },
    memory: |marks, memory| {
        let role = match variant(&memory[0]).0 {
            "Follower" => "Follower",
            "Candidate" => "Candidate(<voters>)",
            _ => "Leader(LeaderState { match_index: <voters>, reads: {}, pending_change: None })",
        };
        let template = "role #, term <any>, commit <apart>, applied <apart>, reads 0";
        vec![
            ("memory of Node", fill(template, &[texts(&[role])])),
            ("memory of Node, apart 1", marks.index(&memory[2])),
            ("memory of Node, apart 2", marks.index(&memory[3])),
        ]
    },
    message: |marks, message, disk| {
        let with_last = |template, term: &Term, last: &Term| {
            let [term, last_term] = marks.ballots([term, last.children()[0]]);
            fill(template, &[term, last_term, marks.index(last.children()[1])])
        };
        let (name, fields) = variant(message);
        match (name, &fields[..]) {
            ("RequestVote", [term, last]) => {
                with_last("RequestVote(#, LogId { term: #, index: # })", term, last)
            }
            ("Vote", [term, last]) => with_last(
                "Vote(#, Repeated(LogId { term: #, index: # }))",
                term,
                last.children()[0],
            ),
            ("Append", [term, slice, commit]) => {
                let end = number(slice.children()[1]) + slice.children()[2].children().len();
                let chain = marks.chain(&disk[2].children()[..end]);
                fill("Append(#, #, #)", &[marks.ballot(term), chain, marks.index(commit)])
            }
            ("Accepted", [term, index]) => {
                fill("Accepted(#, #)", &[marks.ballot(term), marks.index(index)])
            }
            ("Rejected", [term, _]) => fill("Rejected(#, <any>)", &[marks.ballot(term)]),
            _ => vec![format!("{name}(<any>)")],
        }
    },
};

const MULTI_PAXOS: Notation = Notation {
    marks: |snapshot, owner, slot| {
        // A log may have gaps, in which the marks need no entry.
        let votes = snapshot.disk.children()[2].children();
        let at = 2 * slot.checked_rem(votes.len() / 2)?;
        let (k, vote) = (number(votes[at]), votes[at + 1].children());
        Some(Marks { c: vote[0].clone(), owner, chain: vec![vote[1].clone(); k], k })
    },
    disk: |marks, disk| {
        let template = "boots #, promised #, votes #, learner false, own_commands <any>";
        let parts = [plain(disk[0]), marks.ballot(disk[1]), marks.votes(disk[2])];
        vec![("disk of Node", fill(template, &parts))]
    },
    memory: |marks, memory| {
        let role = match variant(&memory[0]) {
            ("Candidate", fields) => fill("Candidate(<voters>, #)", &[marks.votes(fields[1])]),
            ("Leader", fields) => fill("Leader(#, <voters>)", &[marks.slot(fields[0])]),
            (name, _) => texts(&[name]),
        };
        let parts = [role, marks.ballot(&memory[1]), marks.chosen(0, memory[2].children().len())];
        vec![("memory of Node", fill("role #, ballot #, chosen #, rejoin_slot None", &parts))]
    },
    message: |marks, message, _| {
        let (name, fields) = variant(message);
        let parts = match (name, &fields[..]) {
            ("Prepare" | "Accepted" | "Heartbeat", [ballot, slot]) => {
                vec![marks.ballot(ballot), marks.slot(slot)]
            }
            ("Promise", [ballot, after, votes]) => {
                let after = fill("Repeated(#)", &[marks.slot(after.children()[0])]);
                vec![marks.ballot(ballot), after, marks.votes(votes)]
            }
            ("Accept", [ballot, slot, entry]) => {
                vec![marks.ballot(ballot), marks.slot(slot), marks.entry(slot, entry)]
            }
            ("CatchUp", [boots, slot]) => vec![plain(boots), marks.slot(slot)],
            ("Chosen", [ballot, boots, chosen, next]) => {
                let chosen = chosen.children();
                let chosen = marks.chosen(number(chosen[0]), chosen[1].children().len());
                vec![marks.ballot(ballot), plain(boots), chosen, marks.slot(next)]
            }
            _ => vec![texts(&["<any>"])],
        };
        with_fields(name, &parts)
    },
};

const ZAB: Notation = Notation {
    marks: |snapshot, owner, slot| {
        let disk = snapshot.disk.children();
        marks_in(disk[1], owner, disk[2].children(), slot)
    },
    disk: |marks, disk| {
        let template = "promised #, epoch #, log #, own_commands <any>, has_promised <any>";
        let [promised, epoch] = marks.ballots([disk[0], disk[1]]);
        vec![("disk of Node", fill(template, &[promised, epoch, marks.history(disk[2])]))]
    },
    memory: |marks, memory| {
        let role = match variant(&memory[0]) {
            ("Candidate", fields) => {
                fill("Candidate(#)", &[marks.reports(fields[0], |log| marks.history(log))])
            }
            ("Leader", _) => texts(&["Leader(<voters>)"]),
            (name, _) => texts(&[name]),
        };
        let parts = [role, marks.slot(&memory[2])];
        vec![("memory of Node", fill("role #, epoch <any>, commit #", &parts))]
    },
    message: |marks, message, _| {
        let (name, fields) = variant(message);
        let parts = match (name, &fields[..]) {
            ("NewEpoch", [epoch]) => vec![marks.ballot(epoch)],
            ("AckEpoch", [epoch, of_log, log]) => {
                let [epoch, of_log] = marks.ballots([epoch, of_log]);
                vec![epoch, of_log, marks.history(log)]
            }
            ("NewLeader", [epoch, log, commit]) => {
                vec![marks.ballot(epoch), marks.history(log), marks.slot(commit)]
            }
            ("Propose", [epoch, slot, entry, commit]) => {
                let entry = marks.entry(slot, entry);
                vec![marks.ballot(epoch), marks.slot(slot), entry, marks.slot(commit)]
            }
            ("Ack" | "Commit", [epoch, slot]) => vec![marks.ballot(epoch), marks.slot(slot)],
            _ => vec![texts(&["<any>"])],
        };
        with_fields(name, &parts)
    },
};

const CHANDRA_TOUEG: Notation = Notation {
    marks: |snapshot, _, _| {
        // The owner is the leader of c.
        let [c, owner, ..] = &snapshot.memory.as_ref()?[..] else { unreachable!("it has fields") };
        let marks = Marks { c: c.clone(), owner: owner.clone(), chain: Vec::new(), k: 0 };
        (number(c) > 0).then_some(marks)
    },
    disk: |_, _| Vec::new(),
    memory: |marks, memory| {
        let [round, timestamp] = marks.ballots([&memory[0], &memory[4]]);
        let is_known = memory[0] == marks.c;
        let coordinator = if is_known { marks.name(&memory[1]) } else { texts(&["<any>"]) };

        let mut received = texts(&[""]);
        if let [_, messages] = memory[5].children()[..] {
            // The proof forgets the estimates once it has taken the latest.
            let messages = messages.children();
            let mut estimates = marks.reports(messages[0], plain);
            if variant(&memory[2]).0 != "Estimates" && !messages[0].children().is_empty() {
                estimates = texts(&["<any>"]);
            }
            let template = "#: RoundMessages { estimates: #, proposal: #, replies: <voters> }";
            received = fill(template, &[round.clone(), estimates, plain(messages[1])]);
        }

        let template = "round #, coordinator #, phase #, estimate #, timestamp #, received {#}, \
            detector <any>";
        let parts = [round, coordinator, plain(&memory[2]), plain(&memory[3]), timestamp, received];
        vec![("memory of Node", fill(template, &parts))]
    },
    message: |marks, message, _| match (variant(message).0, &message.children()[..]) {
        ("Estimate", [round, value, timestamp]) => {
            let [round, timestamp] = marks.ballots([round, timestamp]);
            fill("estimate #: # (round #)", &[round, plain(value), timestamp])
        }
        ("Propose", [round, value]) => fill("propose #: #", &[marks.ballot(round), plain(value)]),
        ("Reply", [round, Term::Bool(true)]) => fill("ack #", &[marks.ballot(round)]),
        ("Reply", [round, _]) => fill("nack #", &[marks.ballot(round)]),
        (_, fields) => fill("decided #", &[plain(fields[0])]),
    },
};

fn with_fields(name: &str, fields: &[Texts]) -> Texts {
    fill(&format!("{name}({})", vec!["#"; fields.len()].join(", ")), fields)
}

/// The comparison would say little if the runs reached only a few classes.
fn assert_reaches((states, messages): (usize, usize), least: (usize, usize)) {
    assert!(states >= least.0 && messages >= least.1, "{states} states, {messages} messages");
}

#[test]
#[ignore = "slow: the lists of Raft take seconds"]
fn the_runs_of_raft_core_lie_in_its_certificate() {
    assert_reaches(
        look_up_runs::<raft_core::Node>(&setup_with(&[]), &RAFT),
        size((100, 40), (350, 80)),
    );
}

#[test]
#[ignore = "slow: the lists of Multi-Paxos take seconds"]
fn the_runs_of_multi_paxos_lie_in_its_certificate() {
    let reached = look_up_runs::<multi_paxos::Node>(&setup_with(&[]), &MULTI_PAXOS);
    assert_reaches(reached, size((40, 40), (80, 60)));
}

#[test]
#[ignore = "slow: the lists of Zab take seconds"]
fn the_runs_of_zab_lie_in_its_certificate() {
    assert_reaches(look_up_runs::<zab::Node>(&setup_with(&[]), &ZAB), size((60, 40), (250, 60)));
}

#[test]
fn the_runs_of_chandra_toueg_lie_in_its_certificate() {
    let setup = setup_with(&[("detector", "any")]);
    let reached = look_up_runs::<chandra_toueg::Node>(&setup, &CHANDRA_TOUEG);
    assert_reaches(reached, size((60, 20), (400, 28)));
}
