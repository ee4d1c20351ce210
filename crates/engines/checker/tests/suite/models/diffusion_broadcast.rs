//! Reliable broadcast of one message by diffusion (Chandra, Toueg 1996, figure 4): a process that
//! has the message accepts and relays it. The last process acts as the adversary. Its only message
//! crashes the receiver, so the bound on Byzantine messages limits the crashes.

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    ByzantineContext, Context, Data, Domain, Group, LieSpace, Links, Process, ProcessSet, Protocol,
    Reflect, Renamed, Value,
};
use quorate_problems::Consensus;

#[derive(Clone, Data)]
pub(crate) enum DiffusionMessage {
    Echo,
    Crash,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) enum Timer {
    Accept,
    /// The timer whose firing delivers the process's own echo to itself.
    Own,
}

impl Renamed for Timer {}

#[derive(Clone, Copy, Data)]
enum Phase {
    /// The process has not yet accepted the broadcast message. The flag is true if it got the
    /// message from the original sender.
    Open(bool),
    Accepted,
    Crashed,
}

#[derive(Clone, Data)]
pub(crate) struct DiffusionBroadcast {
    phase: Phase,
    received: ProcessSet,
}

impl Protocol for DiffusionBroadcast {
    type Problem = Consensus;
    type Config = ();
    type Message = DiffusionMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let has_it = cx.choose(2) == 1;
        if has_it {
            cx.set_timer(Timer::Accept, 1);
        }
        Self { phase: Phase::Open(has_it), received: ProcessSet::new() }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, message: DiffusionMessage, cx: &mut Context<'_, Self>) {
        match (self.phase, message) {
            (Phase::Crashed, _) => {}
            (_, DiffusionMessage::Crash) => {
                self.phase = Phase::Crashed;
                cx.cancel_timer(Timer::Accept);
                cx.cancel_timer(Timer::Own);
            }
            (phase, DiffusionMessage::Echo) => {
                self.received.insert(from);
                if matches!(phase, Phase::Open(_)) {
                    cx.set_timer(Timer::Accept, 1);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer {
            Timer::Own => {
                self.received.insert(cx.me);
            }
            Timer::Accept => {
                self.phase = Phase::Accepted;
                cx.output(Value(1));
                cx.set_timer(Timer::Own, 1);
                for other in cx.group.others(cx.me) {
                    cx.send(other, DiffusionMessage::Echo);
                }
            }
        }
    }

    fn lies<'a>(
        _: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&DiffusionMessage>,
    ) -> LieSpace<'a, DiffusionMessage> {
        LieSpace::one_of(vec![DiffusionMessage::Crash])
    }
}

/// Returns the model-checking problem for reliable broadcast by diffusion, with the given numbers
/// of processes and crashes.
pub(crate) fn question(
    processes: u16,
    crashes: u16,
) -> NetworkQuestion<'static, DiffusionBroadcast> {
    let group = Group { n: processes + 1, f: crashes };
    let adversary = Process(processes);
    NetworkQuestion {
        group,
        config: &(),
        scope: SearchScope {
            timeouts_max: None,
            lies: Some(crashes),
            ..SearchScope::of(Links::Lossy)
        },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::from_iter([adversary]),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: super::named(&["agreement", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
