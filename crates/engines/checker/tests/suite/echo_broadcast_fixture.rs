//! Consistent broadcast (Bracha, Toueg 1985, the first phase of their reliable broadcast): p0 sends
//! a value, each process echoes the first value that it receives, and accepts a value with n - f
//! echoes. The protocol declares no Byzantine messages, so only twins (honest copies that share an
//! identity) can attack it.

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Value};
use quorate_problems::Consensus;

#[derive(Clone, Data)]
pub(crate) enum EchoMessage {
    First(Value),
    EchoBroadcast(Value),
}

#[derive(Clone, Data)]
pub(crate) struct EchoBroadcast {
    echoed: bool,
    accepted: bool,
    heard: Vec<ProcessSet>,
}

impl Protocol for EchoBroadcast {
    type Problem = Consensus;
    type Config = ();
    type Message = EchoMessage;
    type Timer = ();
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self { echoed: false, accepted: false, heard: vec![ProcessSet::new(); 2] }
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        cx.broadcast(EchoMessage::First(value));
    }

    fn on_message(&mut self, from: Process, message: EchoMessage, cx: &mut Context<'_, Self>) {
        match message {
            EchoMessage::First(value) if from == Process(0) && !self.echoed => {
                self.echoed = true;
                cx.broadcast(EchoMessage::EchoBroadcast(value));
            }
            EchoMessage::First(_) => {}
            EchoMessage::EchoBroadcast(value) => {
                let heard = &mut self.heard[usize::from(value.0)];
                heard.insert(from);
                if heard.len() >= cx.group.size() - usize::from(cx.group.f) && !self.accepted {
                    self.accepted = true;
                    cx.output(value);
                }
            }
        }
    }
}

/// Returns the model-checking problem for echo broadcast among `n` processes, in which each of
/// `traitors` runs as `copies` twins. The sender's first copy sends 0, and its other copies send 1.
pub(crate) fn question(
    n: u16,
    traitors: &[u16],
    copies: u8,
) -> NetworkQuestion<'static, EchoBroadcast> {
    let group = Group { n, f: 1 };
    let extra_copies = traitors.len() * usize::from(copies.saturating_sub(1));
    let mut requests = vec![(0, Vec::new()); group.size() + extra_copies];
    requests[0] = (0, vec![(0, Value(0))]);
    if traitors.first() == Some(&0) {
        for at in 1..usize::from(copies) {
            requests[group.size() + at - 1] = (0, vec![(at as u32, Value(1))]);
        }
    }
    NetworkQuestion {
        group,
        config: &(),
        scope: SearchScope {
            twin_copies: copies,
            reduce_order: true,
            symmetry: true,
            ..SearchScope::of(Links::Reliable)
        },
        initial_configs: vec![InitialConfig {
            traitors: traitors.iter().map(|p| Process(*p)).collect(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests,
        }],
        requirements: crate::models::named(&["agreement", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
