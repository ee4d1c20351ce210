//! Handlers in Rust that keep a `Log` are proved for every n, every term and every log.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use quorate::Result;
use quorate::kernel::engine::{self, HandlerEvent};
use quorate::kernel::{Annotations, Data, Effects, FirstChoice, Mutation};
use quorate::prelude::*;
use quorate::problems::{LogOutput, LogPosition, LogRequest};
use quorate::threshold::theorem::{FaultKind, Resilience, Sizes, Theorem};
use quorate::threshold::voting::{
    AnonymousCode, Edit, Entries, First, Index, Indices, Log, Name, Votes, WithLog,
};
use quorate_all_sizes::marked::{self, Obstacle, Prover};
use quorate_built_in::catalogue;

const THEOREM: [&str; 4] =
    ["log-agreement", "election-safety", "log-matching", "leader-completeness"];

/// A Raft whose leader appends a no-op at each heartbeat, with some bugs to choose from.
#[derive(Clone, Data)]
enum Server {
    Follower,
    /// It has the votes for its log, and with one bug all answers.
    Candidate(Votes, Votes),
    Leader(Indices),
}

#[derive(Clone, Default, Data)]
struct Disk {
    term: Epoch,
    has_voted: bool,
    log: Log,
    is_new: bool,
    /// With one bug, an edit is not applied, and this log is taken in its place.
    backup: Option<Log>,
}

#[derive(Clone, Data)]
enum Record {
    Term(Epoch, bool),
    Log(Edit),
    Wipe,
    Backup,
}

impl Stable for Disk {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        self.is_new = false;
        match record {
            Record::Term(term, has_voted) => (self.term, self.has_voted) = (*term, *has_voted),
            Record::Log(edit) => match &self.backup {
                Some(backup) => self.log = backup.clone(),
                None => self.log.apply(edit),
            },
            Record::Backup => self.backup = Some(self.log.clone()),
            Record::Wipe => self.log = Log::default(),
        }
    }
}

impl WithLog for Disk {
    type Log = Log;

    fn log(&self) -> &Log {
        &self.log
    }
}

impl From<Edit> for Record {
    fn from(edit: Edit) -> Self {
        Self::Log(edit)
    }
}

#[derive(Clone, Data)]
enum Rpc {
    Request(Epoch, Index),
    Vote(Epoch, Index),
    Refusal,
    Append(Entries),
    Stored(Index),
    Report(Votes),
    Ascending(BTreeSet<Index>),
    Descending(BTreeSet<Descending>),
}

#[derive(Clone, Data)]
#[data(except(Ord))]
struct Descending(Index);

impl Ord for Descending {
    fn cmp(&self, other: &Self) -> Ordering {
        other.0.cmp(&self.0)
    }
}

impl PartialOrd for Descending {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Bug(String);

type Cx<'a> = VotingContext<'a, Server>;

fn has(bug: &str, cx: &Cx<'_>) -> bool {
    cx.config.0 == bug
}

fn last(cx: &Cx<'_>) -> (Epoch, Index) {
    (cx.log().last_term(), cx.log().last_index())
}

impl Server {
    fn count_answer(&mut self, is_vote: bool, cx: &mut Cx<'_>) {
        let Self::Candidate(votes, answers) = self else { return };
        if has("leads-too-soon", cx) {
            answers.add(cx.sender());
            if cx.has_reached(answers, &Threshold::majority()) {
                cx.lead(cx.stable().term);
            }
        }

        if is_vote {
            votes.add(cx.sender());
            if cx.has_reached(votes, &Threshold::majority()) {
                *self = Self::Leader(Indices::default());
                cx.lead(cx.stable().term);
            }
        }
    }

    fn count_copy(&mut self, index: Index, cx: &mut Cx<'_>) {
        let Self::Leader(copies) = self else { return };
        copies.set(cx.sender(), index);

        let (term, index) = (cx.stable().term, cx.reached_by(copies, &Threshold::majority()));
        if cx.log().term_at(index) == Some(term) || has("any-term", cx) {
            cx.commit(if has("backdates", cx) { Epoch::default() } else { term }, index);
            cx.apply(Index::default(), index);
        }
    }

    /// Does one thing that the proof cannot follow.
    fn transgress(cx: &mut Cx<'_>) {
        let (me, index) = (cx.me(), cx.log().last_index());
        let mut votes = Votes::default();
        match cx.config.0.as_str() {
            "reads-index" => _ = index.real(),
            "loops-over-indices" => {
                let mut at = Index::default();
                while at.real() <= index.real() {
                    at = at.next();
                }
            }
            "recurs-over-indices" => _ = distance(Index::default(), index),
            "reads-size" => _ = cx.real_group(),
            "reads-term" => _ = LogPosition::new(0, cx.stable().term).term,
            "prints-index" => _ = index.to_string(),
            "hashes-name" => _ = std::collections::HashSet::from([me]),
            "orders-names" => _ = BTreeSet::from([me, me]),
            "names-a-process" => _ = me == Name::from(Process(1)),
            "compares-logs" => _ = *cx.log() == Log::default(),
            "copies-votes" => {
                votes.add(me);
                _ = (votes.clone(), votes);
            }
            "sends-votes" => cx.send_to_others((Epoch::default(), Rpc::Report(votes))),
            "compares-in-loop" => cx.send_to_each_other(&Self::Follower, &me, |_, me, other, _| {
                (other == *me).then_some((Epoch::default(), Rpc::Refusal))
            }),
            "counts-calls" => {
                cx.send_to_each_other(&Self::Follower, &Arc::new(0u8), |_, arc, _, _| {
                    std::mem::forget(Arc::clone(arc));
                    (Arc::strong_count(arc) > 4).then_some((Epoch::default(), Rpc::Refusal))
                })
            }
            "sorts-downwards" => {
                let indices = [index, index.next()].map(Descending).into();
                cx.send_to_others((Epoch::default(), Rpc::Descending(indices)));
            }
            "sorts-upwards" => {
                let indices = [index, index.next()].into();
                cx.send_to_others((Epoch::default(), Rpc::Ascending(indices)));
            }
            "chooses-timeout" => _ = cx.choose(150_000),
            "restores-log" => match cx.stable().backup.as_ref() {
                Some(backup) => _ = cx.splice(&backup.after(Index::default())),
                None => cx.persist(Record::Backup),
            },
            "wipes-log" => cx.persist(Record::Wipe),
            "writes-entries" => cx.replace_real_entries(0, Vec::new()),
            "outputs" => cx.output(LogOutput::Noop { slot: 1 }),
            "names-timer" => cx.set_timer(Some(index.previous()), 1),
            _ => {}
        }
    }
}

impl VotingHandlers for Server {
    type Problem = ReplicatedLog;
    type Message = (Epoch, Rpc);
    type Config = Bug;
    type Timer = Option<Index>;
    type Stable = Disk;
    type Tally = ();

    fn describe() -> Description {
        Description {
            bound: Bound::HALF,
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            ..Description::new("small-raft")
        }
    }

    fn is_anonymous(setup: &Setup) -> bool {
        setup.text("bug") != Some("needs-group")
    }

    fn configure(setup: &Setup) -> std::result::Result<Bug, String> {
        Ok(Bug(setup.text("bug").unwrap_or_default().into()))
    }

    fn first_storage(_: Name, first: First) -> Option<Disk> {
        assert_eq!(format!("{first:?}"), "First { .. }", "a proof must look like a run");
        Some(Disk { term: first.epoch(), has_voted: true, is_new: true, ..Disk::default() })
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        Self::transgress(cx);
        cx.set_timer_with_backoff(None, 50_000);

        let is_first_boot = cx.stable().is_new || has("leads-again", cx);
        if is_first_boot && (cx.is_special() || has("all-lead-first", cx)) {
            cx.persist(Record::Term(cx.stable().term, true));
            cx.lead(cx.stable().term);
            return Self::Leader(Indices::default());
        }
        Self::Follower
    }

    fn on_input(&mut self, _: Value, cx: &mut Cx<'_>) {
        cx.cancel_timer(None);
    }

    fn on_request(&mut self, _: LogRequest, cx: &mut Cx<'_>) {
        cx.cancel_timer(None);
    }

    fn on_timer(&mut self, _: Option<Index>, cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff(None, 50_000);
        let term = cx.stable().term;
        if let Self::Leader(_) = self {
            cx.append(term, None);
            return cx.send_to_others((term, Rpc::Append(cx.log().after(Index::default()))));
        }

        let (term, (last_term, last_index)) = (cx.epoch_above(term), last(cx));
        cx.persist(Record::Term(term, false));
        *self = Self::Candidate(Votes::default(), Votes::default());
        cx.broadcast((term, Rpc::Request(last_term, last_index)));
    }

    fn on_message(&mut self, (term, message): (Epoch, Rpc), cx: &mut Cx<'_>) {
        if has("uses-voters", cx) {
            cx.voters(()).add_sender();
        }
        if term > cx.stable().term {
            cx.persist(Record::Term(term, false));
            *self = Self::Follower;
        }
        if term < cx.stable().term {
            return;
        }

        match message {
            Rpc::Request(..) if cx.stable().has_voted => {}
            Rpc::Request(last_term, last_index) => {
                cx.persist(Record::Term(term, true));
                let is_fit = (last_term, last_index) >= last(cx) || has("any-log", cx);
                cx.reply((
                    term,
                    if is_fit { Rpc::Vote(last_term, last_index) } else { Rpc::Refusal },
                ));
            }
            Rpc::Vote(last_term, last_index) if matches!(self, Self::Candidate(..)) => {
                self.count_answer((last_term, last_index) == last(cx), cx);
            }
            Rpc::Refusal => self.count_answer(false, cx),
            Rpc::Append(entries) => {
                *self = Self::Follower;
                if cx.splice(&entries) {
                    cx.reply((term, Rpc::Stored(entries.last_index())));
                }
            }
            Rpc::Stored(index) => self.count_copy(index, cx),
            Rpc::Vote(..) | Rpc::Report(_) | Rpc::Ascending(_) | Rpc::Descending(_) => {}
        }
    }
}

fn theorem() -> Theorem {
    Theorem {
        requirements: THEOREM.map(String::from).into(),
        sizes: Sizes::within(Resilience { per_n: 1, per_f: 2, constant: 1 }),
        faults: FaultKind::Crash,
        has_restarts: true,
        has_losses: true,
    }
}

/// The prover in a browser cannot catch a panic, so no refusal may need one.
fn run_plainly(work: &mut dyn FnMut()) -> std::result::Result<(), String> {
    work();
    Ok(())
}

/// Returns the requirements that the prover leaves unproved, or why it refuses the handlers. The
/// verifier must refuse each of those too.
fn unproved(bug: &str) -> std::result::Result<Vec<String>, String> {
    let mut setup = Setup::of(Group { n: 3, f: 1 }, Domain::BINARY);
    setup.settings.push(("bug".into(), bug.into()));
    let code = AnonymousCode::of::<Voting<Server>>();
    let mut machine = (code.machine)(&setup, Mutation::None, run_plainly)?;

    let mut proof = match Prover::new(&mut *machine, 1, theorem(), &|_| false).prove(&[]) {
        Ok(proof) => proof,
        Err(Obstacle::Refused(why)) => return Err(why),
        Err(Obstacle::Budget) => unreachable!("nothing stops the prover"),
    };

    let unproved = Vec::from_iter(proof.unproved.into_iter().map(|(name, _)| name));
    for name in unproved.iter().rev().take(quorate_seeds::size(1, THEOREM.len())) {
        proof.certificate.theorem.requirements = vec![name.clone()];
        assert!(marked::verify(&proof.certificate, &mut *machine).is_err(), "{bug}: {name}");
    }
    Ok(unproved)
}

fn with_theorem(question: Question) -> Question {
    THEOREM.into_iter().fold(question, |question, name| question.require(name))
}

#[test]
fn a_raft_is_proved_for_all_sizes() -> Result<()> {
    let question = with_theorem(Question::default());
    let verdict = if quorate_seeds::size(true, false) {
        protocol::<Voting<Server>>().with_voters().check(&question)?
    } else {
        quorate::check(catalogue(), &question.protocol("raft-core"))?
    };

    assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
    assert!(verdict.headline().starts_with(" for all n > 2f"), "{verdict}");
    assert!(verdict.to_string().contains("about fixed members"), "{verdict}");
    Ok(())
}

#[test]
fn the_prover_and_the_verifier_each_leave_what_a_bug_breaks_unproved() {
    let wrong: [(&str, &[&str]); 6] = [
        ("backdates", &["leader-completeness"]),
        ("leads-too-soon", &["leader-completeness"]),
        ("all-lead-first", &THEOREM),
        ("leads-again", &THEOREM),
        ("any-term", &["log-agreement", "leader-completeness"]),
        ("any-log", &["log-agreement", "leader-completeness"]),
    ];
    for (bug, broken) in &wrong[..quorate_seeds::size(1, wrong.len())] {
        assert_eq!(unproved(bug).expect("the handlers are anonymous"), *broken, "{bug}");
    }
}

#[test]
fn what_a_proof_cannot_follow_is_refused() {
    for (bug, reason) in [
        ("reads-index", "of raft_for_all_sizes.rs looks into an index"),
        ("reads-size", "of raft_for_all_sizes.rs needs n and f"),
        ("reads-term", "reads its number"),
        ("prints-index", "prints an index"),
        ("hashes-name", "hashes the name"),
        ("orders-names", "compares the name"),
        ("names-a-process", "made of real data"),
        ("compares-logs", "compares a log"),
        ("copies-votes", "copies a set of votes"),
        ("sends-votes", "keep them in memory"),
        ("compares-in-loop", "depends on a comparison"),
        ("counts-calls", "is made from an `Arc`"),
        ("sorts-downwards", "is sorted by indices"),
        ("sorts-upwards", "is sorted by indices"),
        ("chooses-timeout", "chooses among over 1000 options"),
        ("restores-log", "does not apply it"),
        ("wipes-log", "a record changes the log"),
        ("writes-entries", "without append or splice"),
        ("outputs", "makes an output itself"),
        ("names-timer", "the id of a timer"),
        ("uses-voters", "uses cx.voters"),
        ("needs-group", "are not anonymous"),
    ] {
        let why = unproved(bug).expect_err(bug);
        assert!(why.contains(reason), "{bug}: {why}");
    }
}

/// Counts the indices from `first` to `last`, by recursion.
fn distance(first: Index, last: Index) -> usize {
    let is_beyond = first.real() > last.real();
    if is_beyond { 0 } else { std::hint::black_box(distance(first.next(), last)) + 1 }
}

#[test]
fn a_scan_of_real_indices_is_refused_and_ends() {
    for bug in ["loops-over-indices", "recurs-over-indices"] {
        let mut setup = Setup::of(Group { n: 3, f: 1 }, Domain::BINARY);
        setup.settings.push(("bug".into(), bug.into()));
        let code = AnonymousCode::of::<Voting<Server>>();
        let machine = (code.machine)(&setup, Mutation::None, |work| quorate::contain(work));

        let mut machine = machine.expect("it has a machine");
        let proof = Prover::new(&mut *machine, 1, theorem(), &|_| false).prove(&[]);
        let Err(Obstacle::Refused(why)) = proof else { panic!("{bug} is not refused") };
        assert!(why.contains("looks into an index"), "{bug}: {why}");
    }
}

/// A theorem has seen only writes of the values in the domain.
#[test]
fn anonymous_handlers_get_no_other_request() {
    let group = Group { n: 3, f: 1 };
    let is_handled = |bug: &str, request: LogRequest| {
        let mut setup = Setup::of(group, Domain::BINARY);
        setup.settings.push(("bug".into(), bug.into()));
        let config = Voting::<Server>::configure(&setup).expect("it takes any setting");

        let (mut state, mut disk, mut timers) = (None, Disk::default(), 0);
        for event in [HandlerEvent::Boot, HandlerEvent::Input(request)] {
            let (mut effects, notes) =
                (Effects::<Voting<Server>>::default(), Annotations::new(false));
            let who = (Process(1), group, &config);
            engine::step(who, &mut state, event, &mut disk, &mut effects, &mut FirstChoice, &notes);
            let mut released = effects.store(|_| Ok::<(), ()>(())).expect("nothing is written");
            timers = released.timers().count();
        }
        timers > 0
    };

    assert!(is_handled("", LogRequest::Write(Value(1))));
    for request in [LogRequest::Write(Value(2)), LogRequest::Read] {
        assert!(!is_handled("", request.clone()) && is_handled("needs-group", request));
    }
}

/// The other mutants break only what needs reads, changes of members, or another requirement.
#[test]
fn no_mutant_of_raft_core_gets_the_theorem() {
    let mut wrong = vec!["counts-twice", "cuts", "unchecked"];
    if quorate_seeds::size(false, true) {
        wrong.extend([
            "forgets-vote",
            "any-term",
            "refusal-confirms",
            "answers-end",
            "commits-by-position",
            "votes-for-any-log",
            "compares-lengths",
            "votes-twice",
            "own-vote-not-stored",
            "one-vote-fewer",
            "half-quorum",
            "overwrites-own-entry",
            "heeds-earlier",
            "stays-leader",
        ]);
    }

    let entry = catalogue().find("raft-core").expect("it is in the catalogue");
    let code = entry.code.anonymous.as_ref().expect("its handlers are anonymous");
    let setup = Setup::of(Group { n: 3, f: 1 }, Domain::BINARY);
    for id in wrong {
        let mutant = entry.descriptor.mutants.iter().find(|mutant| mutant.id == id).expect(id);
        let mut machine =
            (code.machine)(&setup, mutant.mutation, run_plainly).expect("it has a machine");
        let proof = Prover::new(&mut *machine, 1, theorem(), &|_| false).prove(&[]);
        assert!(!proof.is_ok_and(|proof| proof.unproved.is_empty()), "{id} is proved");
    }
}
