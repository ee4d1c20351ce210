//! Tests of which faults the round engine allows and which it rejects.

use quorate_kernel::{
    CataloguedRoundProtocol, Domain, Faults, Group, Message, Process, ProcessSet, Rounds, Setup,
    Value,
};
use quorate_protocols::consensus::flood_set::{self, FloodSet};
use quorate_protocols::generals::dolev_strong::DolevStrong;
use quorate_protocols::generals::sm::SignedMessages;
use quorate_simulator::semantics::{
    ByzantineStrategy, FaultModel, FaultScript, FinishedSynchronousRun, Names, RoundFault,
    RoundSetup, RoundTraceRecorder, StrategyAdversary, run,
};

const P0: Process = Process(0);
const P1: Process = Process(1);
const P2: Process = Process(2);

fn set(members: &[Process]) -> ProcessSet {
    members.iter().copied().collect()
}

/// Runs FloodSet with the given faults on four processes with inputs 0, 1, 1, 1, two of which may
/// fail.
fn flood(
    model: &FaultModel,
    faulty: &[Process],
    faults: Vec<(u16, RoundFault<flood_set::ValueSetMessage>)>,
) -> Result<FinishedSynchronousRun<FloodSet>, String> {
    let config = FloodSet::configure(&Setup::of(Group { n: 4, f: 2 }, Domain::BINARY))
        .expect("it has no settings");
    let round_setup = RoundSetup::new(Group { n: 4, f: 2 }, &config);
    let inputs = [0, 1, 1, 1].map(|v| Some(Value(v)));
    let recorder = RoundTraceRecorder::new(4, Names::default(), &[]);
    run(round_setup, model, &inputs, set(faulty), &mut FaultScript { faults }, Some(recorder))
}

fn model(faults: Faults) -> FaultModel {
    FaultModel::of(Group { n: 4, f: 2 }, faults)
}

fn refusal(done: Result<FinishedSynchronousRun<FloodSet>, String>) -> String {
    done.err().unwrap_or_else(|| "granted".into())
}

fn decisions(done: &FinishedSynchronousRun<FloodSet>) -> Vec<Option<u16>> {
    done.observations.decisions.iter().map(|d| d.map(|(value, _)| value.0)).collect()
}

fn crash(process: Process, reached: &[Process]) -> RoundFault<flood_set::ValueSetMessage> {
    RoundFault::Crash { process, reached: set(reached) }
}

fn lie(from: Process, to: Process) -> RoundFault<flood_set::ValueSetMessage> {
    RoundFault::Lie { from, to, message: None, lie_index: None }
}

#[test]
fn a_crashing_process_reaches_any_subset_and_does_not_decide() {
    let done = flood(&model(Faults::Crash), &[], vec![(1, crash(P0, &[P2]))]).expect("granted");
    assert_eq!(decisions(&done), [None, Some(0), Some(0), Some(0)]);
    // In round 1, p0 reaches one process and the others reach three each. In round 2, new values
    // are relayed.
    let silent = flood(&model(Faults::Crash), &[], vec![(1, crash(P0, &[]))]).expect("granted");
    assert_eq!(decisions(&silent), [None, Some(1), Some(1), Some(1)]);
    assert_eq!(silent.cost.messages, 9);
    assert_eq!(done.end.faulty, set(&[P0]));
}

#[test]
fn more_faults_than_the_model_has_are_refused() {
    let three = vec![(1, crash(P0, &[])), (2, crash(P1, &[])), (2, crash(P2, &[]))];
    assert!(refusal(flood(&model(Faults::Crash), &[], three)).contains("at most 2 may"));
    let traitors = flood(&model(Faults::Byzantine), &[P0, P1, P2], Vec::new());
    assert!(refusal(traitors).contains("at most 2 may be"));
    let again = vec![(1, crash(P0, &[])), (2, crash(P0, &[]))];
    assert!(refusal(flood(&model(Faults::Crash), &[], again)).contains("crashed already"));
}

#[test]
fn the_adversary_cannot_touch_a_correct_process() {
    for (kind, fault) in [
        (Faults::Byzantine, lie(P0, P1)),
        (Faults::Omission, RoundFault::SendOmission { from: P0, to: P1 }),
        (Faults::GeneralOmission, RoundFault::ReceiveOmission { from: P1, to: P0 }),
        (Faults::Omission, RoundFault::ReceiveOmission { from: P1, to: P2 }),
        (Faults::Crash, lie(P2, P1)),
        (Faults::None, crash(P0, &[])),
    ] {
        let faulty: &[Process] = if kind >= Faults::Omission { &[P2] } else { &[] };
        let refused = refusal(flood(&model(kind), faulty, vec![(1, fault)]));
        assert_ne!(refused, "granted", "{kind:?}");
    }
}

#[test]
fn bit_flips_respect_the_budget_and_make_no_process_faulty() {
    let flip = |bit| (1, RoundFault::FlipState { process: P1, bit });
    let mut one = model(Faults::None);
    one.flips_max = 1;
    let done = flood(&one, &[], vec![flip(0)]).expect("one flip is granted");
    assert!(done.end.faulty.is_empty());
    assert_eq!(done.hit, set(&[P1]));
    assert!(refusal(flood(&one, &[], vec![flip(0), flip(1)])).contains("more bits than the 1"));
    assert!(refusal(flood(&one, &[], vec![flip(99)])).contains("bit 99 of the state of p1 cannot"));
    assert!(refusal(flood(&model(Faults::None), &[], vec![flip(0)])).contains("the 0 that"));
}

#[test]
fn two_faults_on_one_message_and_unknown_processes_are_refused() {
    let twice = vec![(1, lie(P2, P1)), (1, lie(P2, P1))];
    assert!(refusal(flood(&model(Faults::Byzantine), &[P2], twice)).contains("two faults"));
    let nobody = vec![(1, crash(Process(9), &[]))];
    assert!(refusal(flood(&model(Faults::Crash), &[], nobody)).contains("there is no p9"));
    let astray = vec![(1, lie(P2, Process(7)))];
    assert!(refusal(flood(&model(Faults::Byzantine), &[P2], astray)).contains("there is no p7"));
}

/// A traitor in a signed protocol sends only chains that the traitors can sign.
#[test]
fn traitors_cannot_forge_signatures() {
    fn lies<R: CataloguedRoundProtocol>() -> Vec<String> {
        let group = Group { n: 4, f: 1 };
        let setup = Setup::of(group, Domain::BINARY);
        let config = R::configure(&setup).expect("a plain setup");
        let mut lies = Vec::new();
        for seed in 0..200 {
            let mut adversary = StrategyAdversary::<R::Message>::new(seed);
            adversary.strategies.push((Process(3), ByzantineStrategy::Random));
            let inputs = [Some(Value(1)), None, None, None];
            let recorder = RoundTraceRecorder::new(4, Names::default(), &R::describe().rules);
            let faulty = adversary.traitors();
            let round_setup = RoundSetup::<R>::new(group, &config);
            let model = FaultModel::of(group, Faults::Byzantine);
            let done = run(round_setup, &model, &inputs, faulty, &mut adversary, Some(recorder));
            for event in done.expect("granted").events {
                if let quorate_trace::EventKind::Send { message, honest: Some(_), .. } = event.kind
                {
                    lies.push(message);
                }
            }
        }
        lies
    }
    for (protocol, lies) in
        [("sm", lies::<SignedMessages>()), ("dolev-strong", lies::<DolevStrong>())]
    {
        assert!(!lies.is_empty(), "{protocol}: a traitor that never lies shows nothing");
        // The loyal commander p0 signed 1 and nothing else, so no chain says that it signed 0.
        let forged: Vec<&String> = lies.iter().filter(|lie| lie.contains("0:p0")).collect();
        assert!(forged.is_empty(), "{protocol}: {forged:?}");
    }
}

#[test]
fn a_label_names_its_values() {
    let values = flood_set::ValueSetMessage([Value(0), Value(1)].into_iter().collect());
    assert_eq!(values.label(&|v| if v.0 == 0 { "no".into() } else { "yes".into() }), "no,yes");
}
