//! Multi-Paxos, Zab and Chandra-Toueg are proved for every n, and their wrong variants are not.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use quorate::Result;
use quorate::kernel::{Data, Fields, Mutation};
use quorate::prelude::*;
use quorate::threshold::theorem::{FaultKind, Resilience, Sizes, Theorem};
use quorate::threshold::voting::machine::Machine;
use quorate::threshold::voting::{
    Acceptors, AnonymousCode, Chosen, Command, History, Index, Name, NoVoters, Proposal,
    ReportedVotes, Reports, SlotVotes, Votes, VotingProblem, WithLog,
};
use quorate_all_sizes::marked::{self, Obstacle, Prover};
use quorate_built_in::catalogue;

/// A Multi-Paxos whose leader proposes for its next slot at each timeout. Its `variant` names some
/// changes, most of which are bugs.
#[derive(Clone, Data)]
struct Server {
    role: Role,
    chosen: Chosen,
}

#[derive(Clone, Data)]
enum Role {
    Follower,
    Candidate(Votes, SlotVotes),
    Leader(Index, SlotVotes, Acceptors),
}

#[derive(Clone, Default, Data)]
struct Disk {
    promised: Ballot,
    votes: SlotVotes,
    /// Only one variant stores this.
    chosen: Chosen,
}

#[derive(Clone, Data)]
enum Record {
    Promise(Ballot),
    Vote(Ballot, Index, Proposal),
    Chosen(Chosen),
    /// Only one variant stores this.
    Shared(Arc<u8>),
}

impl Stable for Disk {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match *record {
            Record::Promise(ballot) => self.promised = ballot,
            Record::Vote(ballot, slot, entry) => self.votes.insert(slot, ballot, entry),
            Record::Chosen(ref chosen) => self.chosen = chosen.clone(),
            Record::Shared(_) => {}
        }
    }
}

impl WithLog for Disk {
    type Log = SlotVotes;

    fn log(&self) -> &SlotVotes {
        &self.votes
    }
}

#[derive(Clone, Data)]
enum Rpc {
    Prepare,
    Promise(ReportedVotes),
    Accept(Index, Proposal),
    Accepted(Index),
    /// Only one variant sends this.
    Shared(Arc<u8>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Variant(Vec<String>);

type Cx<'a> = VotingContext<'a, Server>;

fn has(change: &str, cx: &Cx<'_>) -> bool {
    cx.config.0.iter().any(|known| known == change)
}

fn quorum(change: &str, cx: &Cx<'_>) -> Threshold {
    if has(change, cx) { "n/2".parse().expect("it is a formula") } else { Threshold::majority() }
}

impl Server {
    /// Does one thing that the proof cannot follow.
    fn transgress(cx: &mut Cx<'_>) {
        let (empty, mut reports) = (History::default(), Reports::<Value>::default());
        match cx.config.0.first().map_or("", String::as_str) {
            "reads-votes" => _ = cx.log().real(),
            "compares-votes" => _ = *cx.log() == SlotVotes::default(),
            "fills-all-slots" => _ = cx.log().filled(Index::default(), u64::MAX.into()),
            "reads-proposer" => cx.stable().promised.fields(&mut |_, _| {}),
            "reads-recovery" => _ = <ReplicatedLog as VotingProblem<Disk>>::recovery(cx.stable()),
            "names-timer-by-data" => cx.set_timer_for(cx.me(), |_| Some(Proposal::default()), 1),
            "shares-a-message" => cx.broadcast((Ballot::default(), Rpc::Shared(Arc::new(0)))),
            "shares-a-record" => {
                // A real step still has its record here, so the proof must take this branch too.
                let shared = Arc::new(0);
                cx.persist(Record::Shared(Arc::clone(&shared)));
                if Arc::strong_count(&shared) == 2 {
                    cx.real_group();
                }
            }
            "names-a-leader" => _ = cx.leader_of(Epoch::default()),
            "needs-context" => cx.with_real_context(|_| {}),
            "changes-another-history" => {
                let mut changed = empty.clone();
                changed.apply(&empty.change_into(&empty));
                changed.apply(&empty.change_into(&empty));
            }
            "copies-reports" => {
                reports.add(cx.me(), Epoch::default(), Value(0));
                _ = (reports.clone(), reports);
            }
            "takes-latest-twice" => {
                reports.add(cx.me(), Epoch::default(), Value(0));
                for _ in 0..2 {
                    cx.latest_of_quorum(&mut reports, None, &Threshold::majority());
                }
            }
            _ => {}
        }
    }

    fn propose(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(next, best, _) = &mut self.role else { return };
        let (ballot, before) = (cx.stable().promised, *next);
        let slot = before.next();
        *next = slot;

        // It leaves out a slot for which a vote is reported.
        if best.is_below(slot, Ballot::default()) || has("ignores-reports", cx) {
            let command = Command::default();
            let entry =
                if cx.choose(2) == 0 { Proposal::new(command) } else { Proposal::default() };
            if cx.log().is_below(slot, ballot) {
                cx.persist(Record::Vote(ballot, slot, entry));
                cx.broadcast((ballot, Rpc::Accept(slot, entry)));
            }
        }
    }

    fn count(&mut self, slot: Index, cx: &mut Cx<'_>) {
        let Role::Leader(_, _, acceptors) = &mut self.role else { return };
        let (ballot, before) = (cx.stable().promised, self.chosen.last_slot());
        acceptors
            .add(if has("counts-for-next-slot", cx) { slot.next() } else { slot }, cx.sender());

        let mut through = cx.accepted_through(acceptors, before, &quorum("chooses-with-half", cx));
        if has("learns-one-more", cx) {
            through = through.next();
        }
        cx.learn(&mut self.chosen, &cx.log().consecutive(before, through, Some(ballot)), ballot);
        if has("stores-chosen-first", cx) {
            cx.persist(Record::Chosen(self.chosen.clone()));
            cx.persist(Record::Promise(ballot));
        }
    }
}

impl VotingHandlers for Server {
    type Problem = ReplicatedLog;
    type Message = (Ballot, Rpc);
    type Config = Variant;
    type Timer = Option<Proposal>;
    type Stable = Disk;
    type Tally = NoVoters;

    fn describe() -> Description {
        Description {
            bound: Bound::HALF,
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            ..Description::new("small-multi-paxos")
        }
    }

    fn configure(setup: &Setup) -> std::result::Result<Variant, String> {
        let changes = setup.text("variant").unwrap_or_default().split('+');
        Ok(Variant(changes.map(String::from).collect()))
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        Self::transgress(cx);
        if has("forgets-promise", cx) {
            cx.persist(Record::Promise(Ballot::default()));
        }
        cx.set_timer_with_backoff(None, 50_000);
        Self { role: Role::Follower, chosen: Chosen::default() }
    }

    fn on_timer(&mut self, _: Option<Proposal>, cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff(None, 50_000);
        if let Role::Leader(..) = self.role {
            return self.propose(cx);
        }

        let ballot = cx.ballot_above(cx.stable().promised);
        cx.persist(Record::Promise(ballot));
        self.role = Role::Candidate(Votes::default(), SlotVotes::default());
        cx.broadcast((ballot, Rpc::Prepare));
    }

    fn on_message(&mut self, (ballot, message): (Ballot, Rpc), cx: &mut Cx<'_>) {
        let is_accept = matches!(message, Rpc::Accept(..));
        if ballot < cx.stable().promised && !(is_accept && has("heeds-lower", cx)) {
            return;
        }
        if ballot > cx.stable().promised {
            cx.persist(Record::Promise(ballot));
            self.role = Role::Follower;
        }

        match message {
            Rpc::Prepare => {
                let none = Index::default();
                let after = if has("reports-from-second", cx) { none.next() } else { none };
                cx.reply((ballot, Rpc::Promise(cx.log().after(after))));
            }
            Rpc::Promise(votes) => {
                let Role::Candidate(promised, best) = &mut self.role else { return };
                promised.add(cx.sender());
                if has("keeps-last-report", cx) {
                    *best = SlotVotes::default();
                }
                best.raise(&votes);
                if cx.has_reached(promised, &quorum("leads-with-half", cx)) {
                    let best = std::mem::take(best);
                    self.role = Role::Leader(Index::default(), best, Acceptors::default());
                }
            }
            Rpc::Accept(slot, entry) => {
                if cx.log().is_below(slot, ballot) && !has("stores-no-vote", cx) {
                    cx.persist(Record::Vote(ballot, slot, entry));
                }
                cx.reply((ballot, Rpc::Accepted(slot)));
            }
            Rpc::Accepted(slot) => self.count(slot, cx),
            Rpc::Shared(_) => {}
        }
    }
}

/// A coordinator that has no first phase, and so may propose another value than the decided one.
#[derive(Clone, Data)]
struct Coordinator {
    round: Epoch,
    proposal: Option<(Value, Votes)>,
}

#[derive(Clone, Data)]
enum Call {
    Propose(Epoch),
    /// It names the leader of its round, which nobody reads.
    Ack(Epoch, Name),
}

impl VotingHandlers for Coordinator {
    type Problem = Consensus;
    type Message = Call;
    type Config = Variant;
    type Timer = ();
    type Stable = ();
    type Tally = NoVoters;

    fn configure(setup: &Setup) -> std::result::Result<Variant, String> {
        Server::configure(setup)
    }

    fn start(_: &mut VotingContext<'_, Self>) -> Self {
        Self { round: Epoch::default(), proposal: None }
    }

    fn on_input(&mut self, value: Value, cx: &mut VotingContext<'_, Self>) {
        self.round = cx.epoch_above(self.round);
        if cx.leader_of(self.round) == cx.me() {
            self.proposal = Some((value, Votes::default()));
            cx.broadcast(Call::Propose(self.round));
        }
    }

    fn on_message(&mut self, message: Call, cx: &mut VotingContext<'_, Self>) {
        match (message, &mut self.proposal) {
            (Call::Propose(round), _) => {
                let leader = cx.leader_of(round);
                cx.reply(Call::Ack(round, leader));
            }
            (Call::Ack(round, _), Some((value, acks))) if round == self.round => {
                acks.add(cx.sender());
                if cx.has_reached(acks, &Threshold::majority()) {
                    cx.output(*value);
                }
            }
            (Call::Ack(..), _) => {}
        }
    }
}

fn theorem(requirement: &str, has_restarts: bool) -> Theorem {
    Theorem {
        requirements: vec![requirement.into()],
        sizes: Sizes::within(Resilience { per_n: 1, per_f: 2, constant: 1 }),
        faults: FaultKind::Crash,
        has_restarts,
        has_losses: true,
    }
}

fn machine(code: &AnonymousCode, setting: (&str, &str), mutation: Mutation) -> Box<dyn Machine> {
    let mut setup = Setup::of(Group { n: 3, f: 1 }, Domain::BINARY);
    setup.settings.push((setting.0.into(), setting.1.into()));
    let run_plainly = |work: &mut dyn FnMut()| {
        work();
        Ok(())
    };
    (code.machine)(&setup, mutation, run_plainly).expect("it has a machine")
}

/// Returns whether a theorem is proved, or why the handlers are refused. The prover and the
/// verifier must agree on that.
fn is_proved(machine: &mut dyn Machine, theorem: Theorem) -> std::result::Result<bool, String> {
    let mut proof = match Prover::new(machine, 1, theorem.clone(), &|_| false).prove(&[]) {
        Ok(proof) => proof,
        Err(Obstacle::Refused(why)) => return Err(why),
        Err(Obstacle::Budget) => unreachable!("nothing stops the prover"),
    };

    proof.certificate.theorem = theorem;
    let verified = marked::verify(&proof.certificate, machine);
    assert_eq!(verified.is_ok(), proof.unproved.is_empty(), "{verified:?}, {:?}", proof.unproved);
    Ok(verified.is_ok())
}

fn is_variant_proved(variant: &str) -> std::result::Result<bool, String> {
    let code = AnonymousCode::of::<Voting<Server>>();
    let mut machine = machine(&code, ("variant", variant), Mutation::None);
    is_proved(&mut *machine, theorem("log-agreement", true))
}

#[test]
fn each_port_is_proved_for_all_sizes() -> Result<()> {
    let ports = [
        ("chandra-toueg", "agreement"),
        ("multi-paxos", "log-agreement"),
        ("zab", "log-agreement"),
    ];
    for (name, requirement) in &ports[..quorate_seeds::size(1, ports.len())] {
        let question = Question::default().protocol(name).require(requirement).all_sizes();
        let verdict = quorate::check(catalogue(), &question)?;

        assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
        assert!(verdict.headline().starts_with(" for all n > 2f"), "{verdict}");
        assert_eq!(verdict.to_string().contains("detector=any"), *name == "chandra-toueg");
    }
    Ok(())
}

#[test]
fn the_quorums_of_a_port_can_be_asked_for_alone() -> Result<()> {
    for name in ["chandra-toueg", "multi-paxos", "raft-core", "zab"] {
        let question = Question::default().protocol(name).require("quorum-intersection");
        quorate::check(catalogue(), &question.all_sizes())?.assert_proved();
    }
    Ok(())
}

/// The proof with ballots does not judge such a requirement, so it must not say "proved".
#[test]
fn a_requirement_on_quorums_is_refused_where_no_proof_would_judge_it() {
    let of = |name| Question::default().protocol(name).all_sizes().require("quorum-intersection");
    for (question, reason) in [
        (of("paxos"), "quorum-intersection"),
        (of("zab").require("log-agreement"), "ask for one at a time"),
    ] {
        let error = quorate::check(catalogue(), &question).expect_err("it is refused").to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_verifier_that_is_stopped_at_any_point_has_no_result() {
    let code = AnonymousCode::of::<Voting<Server>>();
    let new_machine = || machine(&code, ("variant", ""), Mutation::None);
    let theorem = theorem("log-agreement", true);
    let proof = Prover::new(&mut *new_machine(), 1, theorem, &|_| false).prove(&[]);
    let certificate = proof.expect("nothing stops the prover").certificate;

    let polls = Rc::new(Cell::new(0));
    let verify_with = |polls_max: u64| {
        let counted = Rc::clone(&polls);
        counted.set(0);
        let must_stop = move || counted.replace(counted.get() + 1) == polls_max;
        marked::verify_until(&certificate, &mut *new_machine(), must_stop)
    };

    assert!(matches!(verify_with(u64::MAX), Some(Ok(_))));
    let all = polls.get();
    for polls_max in [0, all - 10, all - 1] {
        assert_eq!(verify_with(polls_max), None, "{polls_max} of {all}");
    }
}

#[test]
fn the_prover_and_the_verifier_accept_a_small_multi_paxos_and_none_of_its_bugs() {
    assert_eq!(is_variant_proved(""), Ok(true));

    let bugs = [
        "ignores-reports",
        "counts-for-next-slot",
        "chooses-with-half",
        "learns-one-more",
        "forgets-promise",
        "heeds-lower",
        "reports-from-second",
        "keeps-last-report",
        "leads-with-half",
        "stores-no-vote",
    ];
    for bug in &bugs[..quorate_seeds::size(1, bugs.len())] {
        assert_eq!(is_variant_proved(bug), Ok(false), "{bug}");
    }
}

#[test]
fn the_name_of_a_leader_in_a_message_hides_no_decision() {
    let code = AnonymousCode::of::<Voting<Coordinator>>();
    let mut machine = machine(&code, ("variant", ""), Mutation::None);
    assert_eq!(is_proved(&mut *machine, theorem("agreement", false)), Ok(false));
}

#[test]
fn what_a_proof_of_one_slot_cannot_follow_is_refused() {
    for (variant, reason) in [
        ("reads-votes", "of slots_for_all_sizes.rs looks into votes by slot"),
        ("compares-votes", "compares votes by slot"),
        ("fills-all-slots", "a constant index above"),
        ("stores-chosen-first", "store what is chosen last"),
        ("reads-proposer", "reads its number"),
        ("reads-recovery", "looks into a log"),
        ("names-timer-by-data", "the id of a timer"),
        ("shares-a-message", "has an `Arc`"),
        ("shares-a-record", "needs n and f"),
        ("names-a-leader", "uses leader_of"),
        ("needs-context", "needs the real context"),
        ("changes-another-history", "another history than its own"),
        ("copies-reports", "copies a table of reports"),
        ("takes-latest-twice", "the same reports again"),
    ] {
        let why = is_variant_proved(variant).expect_err(variant);
        assert!(why.contains(reason), "{variant}: {why}");
    }
}

/// The other mutants break only another requirement, or need a disk that is damaged.
#[test]
fn no_mutant_of_a_port_gets_the_theorem() {
    let of_paxos = [
        "lowest-ballot",
        "half-quorum",
        "ignores-report",
        "reports-nothing",
        "heeds-smaller",
        "any-ballot",
    ];
    let of_rotation = ["earliest-estimate", "half-acks", "half-estimates", "undated"];
    let ports = [
        ("multi-paxos", ("disks", "kept"), "log-agreement", &of_paxos[..]),
        ("zab", ("each", "1"), "log-agreement", &["epoch-first", "confirms-first"]),
        ("chandra-toueg", ("detector", "any"), "agreement", &of_rotation),
    ];

    for (name, setting, requirement, mutants) in ports {
        let entry = catalogue().find(name).expect("it is in the catalogue");
        let code = entry.code.anonymous.as_ref().expect("its handlers are anonymous");
        for id in &mutants[..quorate_seeds::size(1, mutants.len())] {
            let mutant = entry.descriptor.mutants.iter().find(|mutant| mutant.id == *id).expect(id);
            let theorem = theorem(requirement, entry.descriptor.restarts);
            let result = is_proved(&mut *machine(code, setting, mutant.mutation), theorem);
            assert_ne!(result, Ok(true), "{name}: {id}");
        }
    }
}
