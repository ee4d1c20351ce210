//! Tests of the examples that papers, textbooks and course notes work out by hand.

use std::collections::BTreeSet;

use quorate_kernel::{ByzantineView, Faults, Message, Process, Rounds, Value, substitute_names};
use quorate_protocols::CataloguedRoundProtocol;
use quorate_protocols::consensus::early_deciding::EarlyDeciding;
use quorate_protocols::consensus::eig::Eig;
use quorate_protocols::consensus::phase_king::PhaseKing;
use quorate_protocols::consensus::phase_king_3f::PhaseKing3f;
use quorate_protocols::consensus::turpin_coan::TurpinCoan;
use quorate_protocols::consensus::wait_for_all::WaitForAll;
use quorate_protocols::generals::om::OralMessages;
use quorate_protocols::generals::sm::SignedMessages;

use crate::lockstep_engine::{
    Adversary, RandomAdversary, RunOutcome, RunSetup, group, inputs, run, setup,
};

/// A script for Byzantine processes: maps round, sender and receiver to the label of the message to
/// send, or to `None` for silence.
type ScriptedLies<'a> = &'a dyn Fn(u16, u16, u16) -> Option<String>;

struct TextbookCase<'a> {
    /// The size of the test case: the number of processes n, the number of tolerated faults f, and
    /// the number of values.
    size: (u16, u16, u16),
    set: &'a [(&'a str, &'a str)],
    /// The number of rounds by which the run is shorter than the protocol requires.
    rounds_removed: u16,
    values: &'a [u16],
    traitors: &'a [u16],
}

fn play<R: CataloguedRoundProtocol>(
    case: &TextbookCase<'_>,
    lies: ScriptedLies<'_>,
) -> RunOutcome<R> {
    let (n, f, values) = case.size;
    let settings: Vec<_> = case.set.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect();
    let config = R::configure(&setup(group(n, f), values, &settings)).expect("a valid case");
    let faulty: Vec<Process> = case.traitors.iter().map(|p| Process(*p)).collect();
    let experiment = RunSetup {
        group: group(n, f),
        config: &config,
        last: R::rounds(group(n, f), &config) - case.rounds_removed,
        inputs: &inputs::<R>(case.values),
        faulty: &faulty,
        faults: Faults::Byzantine,
    };
    let script = |round, me: Process, to: Process, traitor: &ByzantineView<'_, R>| {
        let label = lies(round, me.0, to.0)?;
        let space = R::lies(*traitor, round, to);
        if space.size() == Some(0) {
            return None;
        }
        let lie = space.lies().find(|lie| lie.label(&|v| v.to_string()) == label);
        Some(lie.unwrap_or_else(|| panic!("{label} is no lie of {me} to {to} in {round}")))
    };
    run(&experiment, &mut RandomAdversary(0), Some(&script))
}

/// Returns the decisions of the processes that decided, in process order.
fn decided<R: Rounds>(run: &RunOutcome<R>) -> Vec<quorate_kernel::RoundOutput<R>> {
    run.decisions.iter().flatten().map(|(output, _)| output.clone()).collect()
}

fn values(list: &[u16]) -> Vec<Value> {
    list.iter().map(|value| Value(*value)).collect()
}

fn orders(to: &'static [u16]) -> impl Fn(u16, u16, u16) -> Option<String> {
    move |round, _, listener| (round == 1).then(|| to[usize::from(listener)].to_string())
}

/// Returns the decisions of OM(1) with four generals whose commander is a traitor and sends
/// `order[i]` to process i.
fn four_generals(order: &'static [u16], tie: &str) -> Vec<Value> {
    let case = TextbookCase {
        size: (4, 1, 5),
        set: &[("tie", tie)],
        rounds_removed: 0,
        values: &[0; 4],
        traitors: &[0],
    };
    decided(&play::<OralMessages>(&case, &orders(order)))
}

#[test]
fn four_generals_agree_whatever_the_commander_says() {
    assert_eq!(four_generals(&[0, 1, 4, 4], "default"), values(&[4, 4, 4]));
    assert_eq!(four_generals(&[0, 4, 4, 1], "median"), values(&[4, 4, 4]));
    assert_eq!(four_generals(&[0, 1, 3, 4], "default"), values(&[0, 0, 0]));
    assert_eq!(four_generals(&[0, 1, 3, 4], "median"), values(&[3, 3, 3]));
    // Each lieutenant follows the order that it received, so agreement fails although n > 3f.
    assert_eq!(four_generals(&[0, 1, 3, 4], "commander"), values(&[1, 3, 4]));
}

#[test]
fn four_generals_obey_a_loyal_commander_whatever_a_lieutenant_says() {
    let case = TextbookCase {
        size: (4, 1, 5),
        set: &[],
        rounds_removed: 0,
        values: &[4; 4],
        traitors: &[3],
    };
    let run = play::<OralMessages>(&case, &|round, _, _| (round == 2).then(|| "1".into()));
    assert_eq!(decided(&run), values(&[4, 4, 4]));
    assert!(run.violated.is_empty());
}

#[test]
fn three_generals_disobey_with_one_tie_rule_and_disagree_with_the_other() {
    let size = (3, 1, 2);
    let case = TextbookCase { size, set: &[], rounds_removed: 0, values: &[1; 3], traitors: &[2] };
    let run = play::<OralMessages>(&case, &|round, _, _| (round == 2).then(|| "0".into()));
    assert_eq!(run.violated, BTreeSet::from(["ic2"]));

    let set = &[("tie", "commander")];
    let case = TextbookCase { size, set, rounds_removed: 0, values: &[0; 3], traitors: &[0] };
    assert_eq!(play::<OralMessages>(&case, &orders(&[0, 0, 1])).violated, BTreeSet::from(["ic1"]));
}

#[test]
fn following_the_commander_on_a_tie_is_wrong_with_five_generals_too() {
    let set = &[("tie", "commander")];
    let case =
        TextbookCase { size: (5, 1, 2), set, rounds_removed: 0, values: &[0; 5], traitors: &[0] };
    assert_eq!(
        play::<OralMessages>(&case, &orders(&[0, 0, 0, 1, 1])).violated,
        BTreeSet::from(["ic1"])
    );
}

#[test]
fn om_with_three_generals_has_two_lies_per_message() {
    let config = OralMessages::configure(&setup(group(3, 1), 2, &[])).expect("valid");
    for (me, round, to) in [(0, 1, 1), (0, 1, 2), (1, 2, 2), (2, 2, 1)] {
        let traitor = ByzantineView::<OralMessages> {
            me: Process(me),
            group: group(3, 1),
            config: &config,
            last: 2,
            keys: &[],
            received: &[],
        };
        let lies = OralMessages::lie_space_size(&traitor, round, Process(to));
        assert_eq!(lies, (Some(2), true));
    }
}

/// A test helper that gives the number of messages that a Byzantine process may send to one
/// receiver in a round, and whether one of them is equivalent to silence.
trait LieSpaceSize: CataloguedRoundProtocol {
    fn lie_space_size(
        traitor: &ByzantineView<'_, Self>,
        round: u16,
        to: Process,
    ) -> (Option<u64>, bool) {
        let lies = Self::lies(*traitor, round, to);
        (lies.size(), lies.includes_silence())
    }
}

impl<R: CataloguedRoundProtocol> LieSpaceSize for R {}

#[test]
fn phase_king_fails_at_four_processes() {
    let case = TextbookCase {
        size: (4, 1, 2),
        set: &[],
        rounds_removed: 0,
        values: &[0; 4],
        traitors: &[0],
    };
    let run = play::<PhaseKing>(&case, &|round, _, _| (round <= 3).then(|| "1".into()));
    assert_eq!(decided(&run), values(&[1, 1, 1]));
    assert!(run.violated.contains("integrity"));
}

#[test]
fn phase_king_3f_fails_at_three_processes() {
    // The traitor echoes each process's own value back to it, in every phase.
    let case = TextbookCase {
        size: (3, 1, 2),
        set: &[],
        rounds_removed: 0,
        values: &[0, 1, 0],
        traitors: &[2],
    };
    let echo = |round: u16, _, to: u16| (!round.is_multiple_of(3)).then(|| to.to_string());
    let run = play::<PhaseKing3f>(&case, &echo);
    assert_eq!(decided(&run), values(&[0, 1]));
    assert!(run.violated.contains("agreement"));
}

#[test]
fn turpin_and_coan_fail_at_three_processes() {
    let case = TextbookCase {
        size: (3, 1, 3),
        set: &[],
        rounds_removed: 0,
        values: &[1, 2, 0],
        traitors: &[2],
    };
    let echo = |round: u16, _, to: u16| (round <= 2).then(|| (to + 1).to_string());
    let run = play::<TurpinCoan>(&case, &echo);
    assert_eq!(decided(&run), values(&[1, 2]));
    assert!(run.violated.contains("agreement"));
}

#[test]
fn sm_needs_the_relay_round_against_an_equivocating_commander() {
    let lies = |round, _, to: u16| (round == 1).then(|| format!("{}:p0", to - 1));
    let case = TextbookCase {
        size: (3, 1, 2),
        set: &[],
        rounds_removed: 1,
        values: &[0; 3],
        traitors: &[0],
    };
    assert_eq!(play::<SignedMessages>(&case, &lies).violated, BTreeSet::from(["ic1"]));

    let run = play::<SignedMessages>(&TextbookCase { rounds_removed: 0, ..case }, &lies);
    assert!(run.violated.is_empty());
    let notes: Vec<String> =
        run.notes.iter().map(|n| substitute_names(n, &|v| v.to_string())).collect();
    assert_eq!(notes, ["signed both 0 and 1", "signed both 0 and 1"]);
}

#[test]
fn sm_with_f_rounds_fails_on_an_order_released_last() {
    // p0 sends order 1 to all in round 1. p3 withholds p0's signed order 0 until round 2.
    let lies = |round, me, to| match (round, me, to) {
        (1, 0, _) => Some("1:p0".to_string()),
        (2, 3, 1) => Some("0:p0.p3".to_string()),
        _ => None,
    };
    let case = TextbookCase {
        size: (4, 2, 2),
        set: &[],
        rounds_removed: 1,
        values: &[0; 4],
        traitors: &[0, 3],
    };
    assert_eq!(play::<SignedMessages>(&case, &lies).violated, BTreeSet::from(["ic1"]));
    assert!(
        play::<SignedMessages>(&TextbookCase { rounds_removed: 0, ..case }, &lies)
            .violated
            .is_empty()
    );
}

/// An adversary that makes a fixed list of choices, and then always chooses 0.
struct ScriptedChoices(&'static [u32], usize);

impl Adversary for ScriptedChoices {
    fn choose(&mut self, _: u32) -> u32 {
        self.1 += 1;
        self.0.get(self.1 - 1).copied().unwrap_or(0)
    }
}

fn crash<R: CataloguedRoundProtocol>(
    n: u16,
    f: u16,
    proposals: &[u16],
    choices: &'static [u32],
) -> RunOutcome<R> {
    let config = R::configure(&setup(group(n, f), 2, &[])).expect("valid");
    let experiment = RunSetup {
        group: group(n, f),
        config: &config,
        last: R::rounds(group(n, f), &config),
        inputs: &inputs::<R>(proposals),
        faulty: &(0..f).map(Process).collect::<Vec<_>>(),
        faults: Faults::Crash,
    };
    run(&experiment, &mut ScriptedChoices(choices, 0), None)
}

#[test]
fn early_deciding_is_not_uniform() {
    // p0 crashes in round 1 having reached p1 alone, and p1 in round 2 having reached nobody.
    let run = crash::<EarlyDeciding>(3, 2, &[0, 1, 1], &[1, 1, 0, 0, 1, 0, 0]);
    assert_eq!(decided(&run), values(&[0, 1]));
    assert!(run.violated.contains("uniform-agreement") && !run.violated.contains("agreement"));
}

#[test]
fn wait_for_all_blocks_after_one_crash() {
    let run = crash::<WaitForAll>(2, 1, &[0, 1], &[1, 0]);
    assert_eq!(decided(&run), []);
    assert!(run.violated.contains("termination"));
}

#[test]
fn wait_for_all_decides_bottom_without_a_majority() {
    let case = TextbookCase {
        size: (2, 0, 2),
        set: &[("rule", "majority")],
        rounds_removed: 0,
        values: &[0, 1],
        traitors: &[],
    };
    let run = play::<WaitForAll>(&case, &|_, _, _| None);
    assert_eq!(decided(&run), [Value::BOTTOM, Value::BOTTOM]);
    assert!(run.violated.contains("validity-proposed") && !run.violated.contains("agreement"));
}

fn failure_free<R: CataloguedRoundProtocol>(n: u16, f: u16, size: u16) -> RunOutcome<R> {
    let ones = vec![1; usize::from(n)];
    play(
        &TextbookCase {
            size: (n, f, size),
            set: &[],
            rounds_removed: 0,
            values: &ones,
            traitors: &[],
        },
        &|_, _, _| None,
    )
}

#[test]
fn om_and_eig_costs_match_their_formulas() {
    for (n, f, messages) in
        [(3, 1, 4), (4, 1, 9), (5, 1, 16), (6, 2, 85), (7, 2, 156), (10, 3, 3_609)]
    {
        let run = failure_free::<OralMessages>(n, f, 2);
        assert_eq!((run.messages, run.items, run.bits), (messages, messages, messages));
    }
    for (n, f, items) in [(4, 1, 48), (5, 1, 100), (7, 2, 1_554), (10, 3, 52_740)] {
        let run = failure_free::<Eig>(n, f, 5);
        let exchanges = u64::from(f + 1) * u64::from(n) * u64::from(n - 1);
        assert_eq!((run.messages, run.items, run.bits), (exchanges, items, 3 * items));
    }
}

#[test]
fn phase_king_bit_costs_match_their_formulas() {
    for (n, f) in [(5u64, 1u64), (9, 2)] {
        let run = failure_free::<PhaseKing>(n as u16, f as u16, 2);
        assert_eq!(run.bits, (f + 1) * (n * n - 1));
    }
    for (n, f) in [(4u64, 1u64), (7, 2)] {
        let run = failure_free::<PhaseKing3f>(n as u16, f as u16, 2);
        assert_eq!(run.bits, (f + 1) * (n - 1) * (3 * n + 1));
    }
}

#[test]
fn invalid_configurations_suggest_an_alternative() {
    let refused = PhaseKing3f::configure(&setup(group(4, 1), 3, &[])).expect_err("binary only");
    assert!(refused.contains("turpin-coan"), "{refused}");
    let refused = Eig::configure(&setup(group(1000, 333), 2, &[])).expect_err("too large");
    assert!(refused.contains("phase-king"), "{refused}");
    let wrong = [("tie".to_string(), "coin".to_string())];
    let refused =
        OralMessages::configure(&setup(group(4, 1), 2, &wrong)).expect_err("no such word");
    assert!(refused.contains("median"), "{refused}");
}
