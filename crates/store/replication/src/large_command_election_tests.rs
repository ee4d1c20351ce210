//! Tests that a Multi-Paxos election does not transfer the whole log when commands are large.

use quorate_kernel::engine::context;
use quorate_kernel::{Annotations, Domain, Effects, Group, Process, Protocol, Randomness};
use quorate_problems::LogRequest;
use quorate_protocols::log::multi_paxos::{Config, Message, MultiPaxos, PersistentState, Timer};

use crate::LogCommand;

type Paxos = MultiPaxos<LogCommand>;
type Context<'a> = quorate_kernel::Context<'a, Paxos>;
type HandlerCall<'a, S> = Box<dyn FnOnce(&mut S, &mut Context<'_>) + 'a>;

/// The number of commands of 1 MiB that are chosen before the election.
const COMMANDS: u64 = 100;
const CONFIG: Config = Config {
    domain: Domain::BINARY,
    leader: Process(0),
    q1: 2,
    q2: 2,
    snapshot_interval: 1 << 20,
    window: 8,
    batch: 1,
    linger_ticks: 1,
    writes_per_process: 1,
    heartbeat_interval_ticks: 10,
    election_timeout_ticks: 30,
};

struct FixedRandomness;

impl Randomness for FixedRandomness {
    fn choose(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        false
    }
}

/// A test cluster of three Multi-Paxos processes. Messages arrive at once, and those for a stopped
/// process are lost.
#[derive(Default)]
struct PaxosTestCluster {
    states: [Option<Paxos>; 3],
    disks: [PersistentState<LogCommand>; 3],
    /// The largest number of slots in one promise or proposal.
    slots_max: usize,
}

impl PaxosTestCluster {
    fn step(&mut self, me: u16, step: HandlerCall<'_, Option<Paxos>>) {
        let (mut effects, annotations, mut oracle) =
            (Effects::default(), Annotations::default(), FixedRandomness);
        let (who, at) = ((Process(me), Group { n: 3, f: 1 }, &CONFIG), usize::from(me));
        let mut cx = context(who, &mut self.disks[at], &mut effects, &mut oracle, &annotations);
        step(&mut self.states[at], &mut cx);
        let sends: Vec<_> = effects.store(|_| Ok::<_, ()>(())).unwrap().sends().collect();
        for (to, message) in sends {
            self.slots_max = self.slots_max.max(match &message {
                Message::Promise(_, _, votes) => votes.len(),
                Message::Accept(proposal) => proposal.entries.len(),
                _ => 0,
            });
            self.running(to.0, |state, cx| state.on_message(Process(me), message, cx));
        }
    }

    fn running(&mut self, me: u16, step: impl FnOnce(&mut Paxos, &mut Context<'_>)) {
        if self.states[usize::from(me)].is_some() {
            self.step(me, Box::new(|state, cx| step(state.as_mut().unwrap(), cx)));
        }
    }

    fn start(&mut self, me: u16) {
        self.step(me, Box::new(|state, cx| *state = Some(Paxos::start(cx))));
    }

    /// Returns a cluster in which p0 leads and all commands are chosen, while p2 is down.
    fn loaded() -> Self {
        let mut cluster = Self::default();
        cluster.start(1);
        cluster.start(0);
        let command = LogCommand(vec![7; 1 << 20].into());
        for _ in 0..COMMANDS {
            cluster.running(0, |state, cx| state.on_input(LogRequest::Write(command.clone()), cx));
        }
        assert_eq!(cluster.commit(1), COMMANDS);
        cluster
    }

    fn commit(&self, at: usize) -> u64 {
        self.states[at].as_ref().unwrap().commit()
    }
}

/// After a restart, a new Multi-Paxos leader proposes only the end of the log again. If a restart
/// lost the commit index, each ballot would resend and rewrite the whole log, outlast the election
/// timeout, and never elect a leader.
#[test]
fn a_restarted_group_proposes_only_the_end_of_its_log_again() {
    let mut cluster = PaxosTestCluster::loaded();
    cluster.start(0);
    cluster.start(1);
    cluster.running(1, |state, cx| state.on_timer(Timer::Election, cx));
    assert_eq!((cluster.commit(0), cluster.commit(1)), (COMMANDS, COMMANDS));
    assert!(cluster.slots_max <= 16, "{}", cluster.slots_max);
}

#[test]
fn a_candidate_that_is_far_behind_is_not_promised_the_whole_log() {
    let mut cluster = PaxosTestCluster::loaded();
    cluster.states[0] = None;
    cluster.start(2);
    cluster.running(2, |state, cx| state.on_timer(Timer::Election, cx));
    assert_eq!(cluster.commit(2), COMMANDS);
    assert!(cluster.slots_max <= 16, "{}", cluster.slots_max);
}
