//! Drives Quorate's Raft and Multi-Paxos directly through the kernel's engine interface.

use std::cell::{Cell, RefCell};
use std::convert::Infallible;

use quorate_kernel::{
    Annotations, Context, Domain, Effects, Group, Process, Protocol, Randomness, Setup, Value,
    engine,
};
use quorate_problems::{LogOutput, LogRequest, ReplicatedLog};
use quorate_protocols::log::{multi_paxos, raft};

use crate::bytes::Bytes;
use crate::{BenchedLog, COMPACT_EVERY};

const GROUP: Group = Group { n: 3, f: 1 };

/// A Quorate log protocol with its benchmark configuration.
pub(crate) trait BenchedProtocol<const N: usize>:
    Protocol<Problem = ReplicatedLog<Bytes<N>>>
{
    /// Returns the default configuration, with only the batch size and the compaction interval set.
    fn config(batch: u64) -> Self::Config;
}

impl<const N: usize> BenchedProtocol<N> for multi_paxos::MultiPaxos<Bytes<N>> {
    fn config(batch: u64) -> Self::Config {
        configured::<multi_paxos::MultiPaxos<Value>>(batch, &[("window", 1)])
    }
}

impl<const N: usize> BenchedProtocol<N> for raft::Raft<Bytes<N>> {
    fn config(batch: u64) -> Self::Config {
        configured::<raft::Raft<Value>>(batch, &[])
    }
}

/// Builds a catalogue configuration, which is independent of the payload type.
fn configured<P: Protocol>(batch: u64, more: &[(&str, u64)]) -> P::Config {
    // A slot or an entry holds a batch.
    let set = [("batch", batch), ("snapshot", COMPACT_EVERY / batch)];
    let to_setting = |(key, value): &(&str, u64)| (key.to_string(), value.to_string());
    let settings: Vec<_> = set.iter().chain(more).map(to_setting).collect();
    let setup = Setup { settings, ..Setup::of(GROUP, Domain::BINARY) };
    P::configure(&setup).expect("a sound configuration")
}

/// A constant source of randomness, which suffices because no timer fires in this benchmark.
struct FixedRandomness;

impl Randomness for FixedRandomness {
    fn choose(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        false
    }
}

struct Node<const N: usize, M: BenchedProtocol<N>> {
    machine: Option<M>,
    stable: M::Stable,
    /// The effects of the node's steps since its last turn.
    effects: Effects<M>,
    applied: u64,
    last: Bytes<N>,
}

pub(crate) struct Ours<const N: usize, M: BenchedProtocol<N>> {
    nodes: [RefCell<Node<N, M>>; 3],
    config: M::Config,
    annotations: Annotations,
    messages: Cell<u64>,
}

impl<const N: usize, M: BenchedProtocol<N>> Ours<N, M> {
    fn step(&self, me: Process, handler: impl FnOnce(&mut Option<M>, &mut Context<'_, M>)) {
        let node = &mut *self.nodes[me.index()].borrow_mut();
        let mut oracle = FixedRandomness;
        handler(
            &mut node.machine,
            &mut engine::context(
                (me, GROUP, &self.config),
                &mut node.stable,
                &mut node.effects,
                &mut oracle,
                &self.annotations,
            ),
        );
    }
}

impl<const N: usize, M: BenchedProtocol<N>> BenchedLog<N> for Ours<N, M> {
    fn open(batch: u64) -> Self {
        let node = || {
            RefCell::new(Node {
                machine: None,
                stable: M::Stable::default(),
                effects: Effects::default(),
                applied: 0,
                last: Bytes::default(),
            })
        };
        let new = Self {
            nodes: [node(), node(), node()],
            config: M::config(batch),
            annotations: Annotations::new(false).unmonitored(),
            messages: Cell::new(0),
        };
        for me in GROUP.processes() {
            new.step(me, |machine, cx| *machine = Some(M::start(cx)));
        }
        new
    }

    fn propose(&mut self, payload: Bytes<N>) {
        self.step(Process(0), |machine, cx| {
            if let Some(machine) = machine {
                machine.on_input(LogRequest::Write(payload), cx);
            }
        });
    }

    /// Releases a process's effects at once, since its stable state lives only in memory. No
    /// process sends to itself.
    fn turn(&mut self, process: usize) {
        let from = Process(process as u16);
        let node = &mut *self.nodes[process].borrow_mut();
        let Ok(mut released) = node.effects.store(|_| Ok::<(), Infallible>(()));
        for output in released.outputs() {
            if let LogOutput::Command { payload, .. } = output {
                node.applied += 1;
                node.last = payload;
            }
        }
        for (to, message) in released.sends() {
            self.messages.set(self.messages.get() + 1);
            self.step(to, |machine, cx| {
                if let Some(machine) = machine {
                    machine.on_message(from, message, cx);
                }
            });
        }
    }

    fn applied(&self, process: usize) -> (u64, Bytes<N>) {
        let node = self.nodes[process].borrow();
        (node.applied, node.last)
    }

    fn messages(&self) -> u64 {
        self.messages.get()
    }
}
