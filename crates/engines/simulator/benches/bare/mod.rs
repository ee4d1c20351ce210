//! Two benchmark workloads, each as a protocol and as a baseline loop over a binary heap.
//!
//! In the relay, n messages are in flight and each receiver forwards one. In the rounds, every
//! process sends to all others and advances when it has all messages of the round.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use quorate_kernel::{
    Context, Data, Domain, Faults, Group, Links, Mutation, Process, Protocol, Timing, Value,
};
use quorate_problems::Consensus;
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{RandomLinkModel, RunPlan, RunSetup, run};

/// The minimum message delay in the benchmarks and the width of the delay range, in ticks.
const DELAY: (u64, u64) = (1_000, 9_000);

/// The communication pattern of a benchmark.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum TrafficPattern {
    /// Each process answers every message that it receives with one to the next process on a ring.
    Relay,
    /// Every process sends to all others, and starts the next round when it has heard from all.
    Rounds,
}

/// One process of the protocol that benchmarks the simulator, by relaying messages on a ring or
/// exchanging them in all-to-all rounds.
#[derive(Clone, Data)]
pub(crate) struct BenchmarkProcess {
    round: u32,
    /// The numbers of messages received for the current round and for the next.
    received: (u32, u32),
}

impl BenchmarkProcess {
    fn send_round(&self, cx: &mut Context<'_, Self>) {
        for to in cx.group.others(cx.me) {
            cx.send(to, self.round as u16);
        }
    }
}

impl Protocol for BenchmarkProcess {
    type Problem = Consensus;
    type Config = TrafficPattern;
    type Message = u16;
    type Timer = u8;
    type Stable = ();

    fn domain(_: &TrafficPattern) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let new = Self { round: 0, received: (0, 0) };
        match *cx.config {
            TrafficPattern::Relay => cx.send(Process((cx.me.0 + 1) % cx.group.n), 0),
            TrafficPattern::Rounds => new.send_round(cx),
        }
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, round: u16, cx: &mut Context<'_, Self>) {
        if *cx.config == TrafficPattern::Relay {
            self.received.0 += 1;
            return cx.send(Process((cx.me.0 + 1) % cx.group.n), 0);
        }
        if u32::from(round) == self.round & 0xffff {
            self.received.0 += 1;
        } else {
            self.received.1 += 1;
        }
        if self.received.0 == u32::from(cx.group.n) - 1 {
            self.round += 1;
            self.received = (self.received.1, 0);
            self.send_round(cx);
        }
    }
}

/// Runs a benchmark's traffic pattern in the simulator for `ticks`, and returns the number of
/// messages sent.
pub(crate) fn simulated(shape: TrafficPattern, n: u16, ticks: u64) -> u64 {
    let group = Group { n, f: 0 };
    let mut model = SystemModel::of(group, Timing::Synchronous, Links::Reliable, Faults::None);
    model.delay_ticks = DELAY.0 + DELAY.1;
    let mut plan = RunPlan::fault_free(1, model, ticks);
    plan.link_model = RandomLinkModel {
        delay_ticks: (DELAY.0, DELAY.0 + DELAY.1),
        ..RandomLinkModel::constant(DELAY.0)
    };
    let (config, inputs) = (&shape, &[]);
    let setup = RunSetup {
        group,
        config,
        inputs,
        recovery_ticks: 0,
        deadline_ticks: None,
        events_max: u64::MAX,
        mutation: Mutation::None,
        requirements: &[],
        until: None,
        bounds: None,
    };
    run::<BenchmarkProcess>(setup, &plan, None).outcome.messages
}

/// Runs the workload in a baseline loop without faults, checks or recording, and returns the number
/// of messages sent.
pub(crate) fn bare(shape: TrafficPattern, n: u16, ticks: u64) -> u64 {
    let mut loop_ = BaselineSimulator { heap: BinaryHeap::new(), sent: 0, random: 1 };
    let mut state = vec![(0u32, 0u32, 0u32); usize::from(n)];
    for me in 0..n {
        match shape {
            TrafficPattern::Relay => loop_.send(0, me, (me + 1) % n, 0),
            TrafficPattern::Rounds => loop_.all(0, me, n, 0),
        }
    }
    while let Some(Reverse((at, _, to, round))) = loop_.heap.pop() {
        if at > ticks {
            break;
        }
        let (mine, received, next) = &mut state[usize::from(to)];
        if shape == TrafficPattern::Relay {
            *received += 1;
            loop_.send(at, to, (to + 1) % n, 0);
            continue;
        }
        if u32::from(round) == *mine & 0xffff {
            *received += 1
        } else {
            *next += 1
        }
        if *received == u32::from(n) - 1 {
            *mine += 1;
            (*received, *next) = (*next, 0);
            let round = *mine as u16;
            loop_.all(at, to, n, round);
        }
    }
    loop_.sent
}

struct BaselineSimulator {
    heap: BinaryHeap<Reverse<(u64, u64, u16, u16)>>,
    sent: u64,
    random: u64,
}

impl BaselineSimulator {
    fn send(&mut self, now: u64, _: u16, to: u16, round: u16) {
        // xorshift64*
        self.random ^= self.random >> 12;
        self.random ^= self.random << 25;
        self.random ^= self.random >> 27;
        let drawn = self.random.wrapping_mul(0x2545_f491_4f6c_dd1d);
        let delay = DELAY.0 + ((u128::from(drawn) * u128::from(DELAY.1 + 1)) >> 64) as u64;
        self.heap.push(Reverse((now + delay, self.sent, to, round)));
        self.sent += 1;
    }

    fn all(&mut self, now: u64, me: u16, n: u16, round: u16) {
        for to in (0..n).filter(|to| *to != me) {
            self.send(now, me, to, round);
        }
    }
}
