//! Tests that messages sent at boot respect FIFO order.

use quorate_checker::SearchProgress;
use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope, explore};
use quorate_kernel::{Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Value};
use quorate_problems::Consensus;

use crate::models::named;
use crate::models::two_phase::{Timer, TwoPhaseMessage};

/// A protocol in which p0 sends `Commit` and then `Abort` to the others. Each decides on the first
/// message that it receives.
#[derive(Clone, Default, Data)]
struct CommitThenAbort {
    has_decided: bool,
}

impl Protocol for CommitThenAbort {
    type Problem = Consensus;
    type Config = ();
    type Message = TwoPhaseMessage;
    type Timer = Timer;
    type Stable = ();

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me == Process(0) {
            for message in [TwoPhaseMessage::Commit, TwoPhaseMessage::Abort] {
                cx.send(Process(1), message.clone());
                cx.send(Process(2), message);
            }
        }
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, message: TwoPhaseMessage, cx: &mut Context<'_, Self>) {
        if !std::mem::replace(&mut self.has_decided, true) {
            cx.output(Value((message == TwoPhaseMessage::Commit).into()));
        }
    }
}

/// Regression: the initial state listed messages in sending order instead of by link, so the second
/// message to p1 could overtake the first.
#[test]
fn boot_messages_are_reordered_only_on_non_fifo_links() {
    for fifo in [true, false] {
        let (traitors, crash_stop) = (ProcessSet::new(), ProcessSet::new());
        let question: NetworkQuestion<'_, CommitThenAbort> = NetworkQuestion {
            group: Group { n: 3, f: 0 },
            config: &(),
            scope: SearchScope { fifo, ..SearchScope::of(Links::Reliable) },
            initial_configs: vec![InitialConfig {
                traitors,
                crash_stop,
                origin: None,
                requests: vec![(0, Vec::new()); 3],
            }],
            requirements: named(&["agreement"]),
            budget: Default::default(),
            wide_fingerprints: false,
        };
        assert_eq!(
            explore(&question, 1, &SearchProgress::default()).counterexamples.is_empty(),
            fifo
        );
    }
}
