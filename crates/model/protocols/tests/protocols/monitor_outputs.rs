//! Tests that the outputs which Raft emits only for monitors do not affect its behaviour.

use std::collections::VecDeque;

use quorate_kernel::{
    Annotations, Domain, Effects, FirstChoice, Group, Process, Protocol, RecordOf, Setup,
    TimerCommand, Value, engine,
};
use quorate_problems::{LogOutput, LogRequest};
use quorate_protocols::log::raft::{Config, Message, Raft, Timer};

const GROUP: Group = Group { n: 3, f: 1 };

/// The disk records, messages, timer commands and outputs that three Raft servers produced in a
/// test run, in order.
#[derive(Default, PartialEq, Debug)]
struct RecordedEffects {
    records: Vec<RecordOf<Raft>>,
    sends: Vec<(Process, Process, Message)>,
    timers: Vec<TimerCommand<Timer>>,
    outputs: Vec<LogOutput>,
}

struct RaftTestNode {
    machine: Raft,
    stable: <Raft as Protocol>::Stable,
    effects: Effects<Raft>,
}

/// Runs three Raft servers for 600 steps over FIFO links. A server with no message to receive
/// proposes a write.
fn run(config: &Config, annotations: &Annotations) -> RecordedEffects {
    let mut recorded = RecordedEffects::default();
    let mut wire = VecDeque::new();
    let mut nodes: Vec<RaftTestNode> = GROUP
        .processes()
        .map(|me| {
            let (mut stable, mut effects) = (Default::default(), Effects::default());
            let who = (me, GROUP, config);
            let machine = Raft::start(&mut engine::context(
                who,
                &mut stable,
                &mut effects,
                &mut FirstChoice,
                annotations,
            ));
            RaftTestNode { machine, stable, effects }
        })
        .collect();
    for step in 0..600u16 {
        let me = Process(step % GROUP.n);
        let (node, mut zero) = (&mut nodes[me.index()], FirstChoice);
        let mut cx = engine::context(
            (me, GROUP, config),
            &mut node.stable,
            &mut node.effects,
            &mut zero,
            annotations,
        );
        match wire.iter().position(|(_, to, _)| *to == me).and_then(|at| wire.remove(at)) {
            Some((from, _, message)) => node.machine.on_message(from, message, &mut cx),
            None => node.machine.on_input(LogRequest::Write(Value(step % 2)), &mut cx),
        }
        let Ok(mut released) = node.effects.store(|records| {
            recorded.records.extend_from_slice(records);
            Ok::<(), std::convert::Infallible>(())
        });
        let sent: Vec<_> = released.sends().map(|(to, message)| (me, to, message)).collect();
        recorded.sends.extend_from_slice(&sent);
        wire.extend(sent);
        recorded.timers.extend(released.timers());
        recorded.outputs.extend(released.outputs());
    }
    recorded
}

#[test]
fn disabling_monitors_only_removes_log_reports() {
    let settings = [("snapshot".to_string(), "5".to_string())];
    let setup = Setup { settings: settings.to_vec(), ..Setup::of(GROUP, Domain::BINARY) };
    let config = Raft::<Value>::configure(&setup).expect("a sound setup");
    let mut monitored = run(&config, &Annotations::new(false));
    let unmonitored = run(&config, &Annotations::new(false).unmonitored());
    let all = monitored.outputs.len();
    let is_log_report = |output: &LogOutput| {
        matches!(output, LogOutput::Stored { .. } | LogOutput::Committed { .. })
    };
    monitored.outputs.retain(|output| !is_log_report(output));
    assert!(all > monitored.outputs.len() + 100, "{all} outputs");
    assert!(monitored.outputs.iter().filter(|output| !output.is_internal()).count() > 100);
    assert_eq!(monitored, unmonitored);
}
