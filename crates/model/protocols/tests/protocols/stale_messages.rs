//! Tests of messages that come early, late or twice.

use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, Domain, Effects, FirstChoice, Group, InRound, Lockstep, LockstepConfig, Process,
    Protocol, Rounds, Setup, Stable, Value,
};
use quorate_protocols::consensus::flood_set::{FloodSet, ValueSetMessage};
use quorate_protocols::log::{kafka, multi_paxos, raft, raft_core, viewstamped};
use quorate_threshold::voting::Submission;

const GROUP: Group = Group { n: 3, f: 1 };

/// One process, which is driven by hand.
struct Driven<P: Protocol> {
    me: Process,
    config: P::Config,
    state: Option<P>,
    stable: P::Stable,
}

impl<P: Protocol> Driven<P> {
    fn booted(me: u16) -> Self {
        let config = P::configure(&Setup::of(GROUP, Domain::BINARY)).expect("the setup is valid");
        Self::configured(me, config)
    }

    fn configured(me: u16, config: P::Config) -> Self {
        let stable = P::initial_stable(&config);
        let mut new = Self { me: Process(me), config, state: None, stable };
        new.step(HandlerEvent::Boot);
        new
    }

    /// Takes a step, and returns the messages that it sends.
    fn step(&mut self, event: HandlerEvent<P>) -> Vec<P::Message> {
        let (who, mut effects) = ((self.me, GROUP, &self.config), Effects::default());
        let (state, stable, notes) = (&mut self.state, &mut self.stable, Annotations::new(false));
        engine::step(who, state, event, stable, &mut effects, &mut FirstChoice, &notes);
        let mut released = effects.store(|_| Ok::<(), ()>(())).expect("nothing is written");
        released.sends().map(|(_, message)| message).collect()
    }

    fn receive(&mut self, from: u16, message: P::Message) -> Vec<P::Message> {
        self.step(HandlerEvent::Message(Process(from), message))
    }
}

/// A client's first command is lost, and its second reaches the leader. If that were applied and
/// acknowledged, the state would lack an earlier write of the same client.
#[test]
fn a_leader_takes_the_commands_of_a_client_in_order() {
    fn check<P: Protocol>(command: fn(u16, Value) -> P::Message) {
        let mut leader = Driven::<P>::booted(0);
        for (number, is_taken) in [(2, false), (1, true), (1, false), (2, true)] {
            let sent = leader.receive(1, command(number, Value(0)));
            assert_eq!(!sent.is_empty(), is_taken, "command {number}");
        }
    }
    check::<viewstamped::ViewstampedReplica>(viewstamped::Message::Request);
    check::<raft_core::MinimalRaft>(|number, value| {
        raft_core::Message::Forward(Submission { client: Process(1), number, value }.into())
    });
}

/// The first leader loses its only entry to the second, fetches a committed one in its place, and
/// restarts. A copy of the reply about the old entry must not truncate the new one, although the
/// log is as long as it was then.
#[test]
fn a_kafka_follower_ignores_a_reply_about_an_entry_that_it_has_replaced() {
    let write = || HandlerEvent::Input(quorate_problems::LogRequest::Write(Value(1)));
    let [mut controller, mut old, mut new] = [0, 1, 2].map(Driven::<kafka::Kafka>::booted);
    old.step(write());
    let appointment = controller.step(HandlerEvent::Timer(kafka::Timer::LeaderTimeout)).remove(0);
    new.receive(0, appointment.clone());
    new.step(write());
    let question = old.receive(0, appointment).remove(0);
    let reply = new.receive(1, question).remove(0);
    let fetch = old.receive(2, reply.clone()).remove(0);
    old.receive(2, new.receive(1, fetch).remove(0));
    assert_eq!((old.stable.log.len(), old.stable.watermark), (1, 1));
    old.step(HandlerEvent::Boot);
    old.receive(2, reply);
    assert_eq!(old.stable.log.len(), 1, "a committed entry was truncated");
}

/// The leader of term 4 has added this server to the group. A candidate of the same term, whose
/// request comes late, would count its vote in the new configuration and become a second leader.
#[test]
fn a_raft_server_does_not_vote_in_a_term_of_which_it_has_an_entry() {
    for (term, is_granted) in [(4, false), (5, true)] {
        let mut voter = Driven::<raft::Raft>::booted(2);
        let entry = raft::LogEntry { term: 4, batch: None, members: None };
        voter.stable.apply(&raft::Record::Entries(4, 1, [entry].into()));
        voter.step(HandlerEvent::Boot);
        let last = voter.stable.last();
        let request = raft::VoteRequest { term, pre: false, transfer: false, last, commit: 0 };
        let sent = voter.receive(0, raft::Message::RequestVote(request));
        let is_vote = |message: &_| matches!(message, raft::Message::Vote { granted: true, .. });
        assert_eq!(sent.iter().any(is_vote), is_granted, "term {term}");
    }
}

/// If both commands were open at once, the next leader could choose the second and a no-op.
#[test]
fn a_paxos_leader_proposes_a_command_only_after_the_one_before_it_is_chosen() {
    let mut leader = Driven::<multi_paxos::MultiPaxos>::booted(0);
    let forward = |number| {
        let command = Submission { client: Process(1), number, value: Value(0) };
        multi_paxos::Message::Forward(command.into())
    };
    assert!(!leader.receive(1, forward(1)).is_empty());
    assert!(leader.receive(1, forward(2)).is_empty());
}

/// FloodSet relays each new value in the next round, which shows when it has read a message.
#[test]
fn lockstep_reads_a_message_only_in_its_round_and_counts_a_late_one() {
    let rounds = FloodSet::configure(&Setup::of(GROUP, Domain { size: 8 })).expect("it is valid");
    let config = LockstepConfig { rounds, round_ticks: 10, last: 4 };
    let mut process = Driven::<Lockstep<FloodSet>>::configured(0, config);
    let message = |round, value| InRound {
        round,
        message: ValueSetMessage([Value(value)].into_iter().collect()),
    };
    // The first message overtakes the input, the second is its copy, and the third is early.
    process.receive(1, message(1, 4));
    process.step(HandlerEvent::Input(Value(5)));
    process.receive(1, message(1, 4));
    process.receive(1, message(2, 3));
    assert_eq!(process.step(HandlerEvent::Timer(1))[0], message(2, 4));
    assert_eq!(process.state.as_ref().map(Lockstep::late), Some(0));
    process.receive(2, message(1, 0));
    assert_eq!(process.step(HandlerEvent::Timer(2))[0], message(3, 3));
    assert_eq!(process.state.as_ref().map(Lockstep::late), Some(1));
}
