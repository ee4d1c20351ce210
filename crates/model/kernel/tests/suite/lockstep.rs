//! Tests that `Lockstep`, under bounded message delays, decides exactly as the synchronous model
//! does.

use quorate_kernel::{
    Annotations, Group, InRound, Inbox, Lockstep, LockstepConfig, Outgoing, Process, Rounds, Value,
    engine,
};

use crate::flood_set::{FloodSetProcess, KnownValuesMessage, RULES};
use crate::test_simulator::{SimulatedFaultRates, SplitMix64, TestSimulator};

const ROUND_TICKS: u64 = 10;

fn config(last: u16) -> LockstepConfig<()> {
    LockstepConfig { rounds: (), round_ticks: ROUND_TICKS, last }
}

/// Runs the protocol directly in synchronous rounds, with process `down` initially crashed, and
/// returns the decisions.
fn reference_decisions(
    group: Group,
    last: u16,
    inputs: &[Option<Value>],
    down: Process,
) -> Vec<Option<Value>> {
    let annotations = Annotations::new(false);
    let keys: Vec<_> = group.processes().map(engine::signing_key).collect();
    let view = |p: Process| engine::view(&keys[p.index()], group, &(), last, &annotations);
    let up = |p: &Process| *p != down;
    let mut states: Vec<FloodSetProcess> =
        group.processes().map(|p| FloodSetProcess::start(inputs[p.index()], &view(p))).collect();
    let mut decisions = vec![None; group.size()];
    for round in 1..=last {
        let outgoing: Vec<Outgoing<KnownValuesMessage>> =
            group.processes().map(|p| states[p.index()].send(round, &view(p))).collect();
        for p in group.processes().filter(up) {
            let to_me = |from: Process| outgoing[from.index()].to(p).cloned();
            let received: Vec<Option<KnownValuesMessage>> =
                group.processes().map(|from| Some(from).filter(up).and_then(to_me)).collect();
            let inbox = Inbox::new(&received, &[]);
            if let Some(value) = states[p.index()].receive(round, &inbox, &view(p)) {
                decisions[p.index()] = Some(value);
            }
        }
    }
    decisions
}

/// A process id outside every group, meaning that no process is down.
const NO_PROCESS: Process = Process(u16::MAX);

#[test]
fn delays_below_the_length_of_a_round_change_nothing() {
    for seed in 0..1000 {
        let mut random = SplitMix64(seed);
        let n = 2 + random.below(5) as u16;
        let group = Group { n, f: random.below(u64::from(n)) as u16 };
        let last = FloodSetProcess::rounds(group, &());
        let config = config(last);
        let down =
            if random.below(2) == 0 { NO_PROCESS } else { Process(random.below(n.into()) as u16) };
        // Messages may take no time at all, so that they overtake the receiver's own input; and
        // some arrive twice.
        let link_model = SimulatedFaultRates {
            delay_ticks: (0, ROUND_TICKS - 1),
            duplication: 200,
            gst: u64::MAX,
            ..SimulatedFaultRates::fault_free()
        };
        let mut driver: TestSimulator<'_, Lockstep<FloodSetProcess>> =
            TestSimulator::new(group, &config, link_model, random.next());
        let mut inputs = vec![None; group.size()];
        for input in &mut inputs {
            let value = Value(random.below(16) as u16);
            *input = Some(value).filter(|_| random.below(4) > 0);
        }
        for p in group.processes().filter(|&p| p != down) {
            if let Some(value) = inputs[p.index()] {
                driver.input(0, p, value);
            }
        }
        if down != NO_PROCESS {
            driver.crash_permanently(down);
        }
        driver.run(1000, |_| false);
        let mut decided = vec![None; group.size()];
        for (who, at, value) in &driver.outputs {
            assert_eq!(*at, u64::from(last) * ROUND_TICKS, "seed {seed}");
            decided[who.index()] = Some(*value);
        }
        assert_eq!(decided, reference_decisions(group, last, &inputs, down), "seed {seed}");
        let states = group.processes().filter_map(|p| driver.state(p));
        assert_eq!(states.map(Lockstep::late).sum::<u16>(), 0, "seed {seed}");
        assert_eq!(driver.cited, (1 << RULES.len()) - 1, "both rules are cited");
    }
}

#[test]
fn a_message_later_than_its_round_is_counted_and_not_read() {
    let group = Group { n: 2, f: 1 };
    let config = config(2);
    let mut driver: TestSimulator<'_, Lockstep<FloodSetProcess>> =
        TestSimulator::new(group, &config, SimulatedFaultRates::fault_free(), 1);
    driver.input(0, Process(0), Value(5));
    driver.input(0, Process(1), Value(6));
    let stray = InRound { round: 1, message: KnownValuesMessage([Value(0)].into()) };
    driver.inject(ROUND_TICKS + 5, Process(1), Process(0), stray);
    driver.run(1000, |_| false);
    let late = |p| driver.state(Process(p)).map(Lockstep::late);
    assert_eq!((late(0), late(1)), (Some(1), Some(0)));
    assert!(driver.outputs.iter().all(|(_, _, value)| *value == Value(5)));
}

#[test]
fn a_message_of_the_next_round_waits_for_it() {
    let group = Group { n: 2, f: 1 };
    let config = config(2);
    let mut driver: TestSimulator<'_, Lockstep<FloodSetProcess>> =
        TestSimulator::new(group, &config, SimulatedFaultRates::fault_free(), 1);
    driver.input(0, Process(0), Value(5));
    driver.crash_permanently(Process(1));
    let early = InRound { round: 2, message: KnownValuesMessage([Value(3)].into()) };
    driver.inject(2, Process(1), Process(0), early);
    let known = |driver: &TestSimulator<'_, Lockstep<FloodSetProcess>>| {
        driver.state(Process(0)).and_then(|p| p.state().map(|flood| flood.known.len()))
    };
    driver.run(ROUND_TICKS, |_| false);
    assert_eq!(known(&driver), Some(1), "round 1 does not see it");
    driver.run(1000, |_| false);
    assert_eq!(known(&driver), Some(2), "round 2 does");
    assert_eq!(driver.state(Process(0)).map(Lockstep::late), Some(0));
}

#[test]
fn delays_beyond_the_length_of_a_round_are_noticed() {
    let noticed = (0..200).any(|seed| {
        let group = Group { n: 3, f: 1 };
        let config = config(2);
        let link_model = SimulatedFaultRates {
            delay_ticks: (1, 3 * ROUND_TICKS),
            ..SimulatedFaultRates::fault_free()
        };
        let mut driver: TestSimulator<'_, Lockstep<FloodSetProcess>> =
            TestSimulator::new(group, &config, link_model, seed);
        group.processes().for_each(|p| driver.input(0, p, Value(p.0)));
        driver.run(1000, |_| false);
        group.processes().filter_map(|p| driver.state(p)).any(|p| p.late() > 0)
    });
    assert!(noticed);
}
