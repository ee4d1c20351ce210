//! Regression tests: a minimal protocol for each engine bug that generated cases have found.

use quorate_kernel::{Faults, Group, Links, Process, Timing, Value};
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{FaultPlanGenerator, ScriptedFaults};

use super::{ComparisonCounter, compare_one};
use crate::generator::ProblemKind::{self, Consensus, CrashAwareService, Service};
use crate::generator::rule_table::RuleAction::{self, *};
use crate::generator::rule_table::RuleGuard::{self, Choice, Coin, Marked, Me, Stored};
use crate::generator::rule_table::RuleTrigger::{self, Boot, Input, Message, Timer};
use crate::generator::rule_table::SendTarget::{self, All, Others};
use crate::generator::rule_table::{GuardedCommand, RuleTable};
use crate::generator::{
    GeneratedCase, MessagePassingTestCase, RecordedTimingDetail, RoundRuleTable,
    SynchronousTestCase,
};
use crate::model::{NetworkCheckParameters, ProcessFaultModel, RoundsCheckParameters};

type Question = NetworkCheckParameters<Value>;

const GROUP: Group = Group { n: 2, f: 1 };
const LIE: ProcessFaultModel = ProcessFaultModel::Lies { lies: 1 };
const CRASH: ProcessFaultModel =
    ProcessFaultModel::Crashes { crashes: 1, restarts: 0, lossy_disks: false };
const RESTART: ProcessFaultModel =
    ProcessFaultModel::Crashes { crashes: 1, restarts: 1, lossy_disks: false };

/// Returns a system model with the given adversary and two processes on reliable links, of which
/// the first gets one request.
fn question(adversary: ProcessFaultModel) -> Question {
    Question {
        group: GROUP,
        requests: vec![vec![vec![Value(1)]], vec![Vec::new()]],
        initial_requests_first: false,
        adversary,
        links: Links::Reliable,
        no_duplicates: false,
        fifo: false,
        partial_synchrony: false,
        timeouts_max: Some(1),
        timer_ratio: None,
        adversarial_coins: false,
    }
}

fn on(trigger: RuleTrigger, guards: &[RuleGuard], actions: &[RuleAction]) -> GuardedCommand {
    GuardedCommand { trigger, guards: guards.to_vec(), actions: actions.to_vec(), once: false }
}

fn once(trigger: RuleTrigger, guards: &[RuleGuard], actions: &[RuleAction]) -> GuardedCommand {
    GuardedCommand { once: true, ..on(trigger, guards, actions) }
}

/// Asserts that the model checker and the simulator agree with the reference checker on a test
/// case, with the random probe requirements of 40 seeds.
fn assert_agree(case: &GeneratedCase) {
    for seed in 0..40 {
        let log = compare_one(seed, case.clone(), Some(String::new()));
        assert_eq!(log.stats.get(ComparisonCounter::Shrunk), 0, "the case is too large");
        assert!(log.stats.disagreements.is_empty(), "{}", log.text.unwrap_or_default());
    }
}

fn check(problem: ProblemKind, question: Question, rules: &[GuardedCommand]) {
    let (rules, detail) = (rules.to_vec(), RecordedTimingDetail::Times);
    let table = RuleTable { rules, values: 2, lies: vec![0], declares_obsolete: true, detail };
    assert_agree(&GeneratedCase::Network(problem, MessagePassingTestCase { table, question }));
}

/// With a bound of one Byzantine message, no process decides twice. Regression: the search allowed
/// one such message before GST and another after it.
#[test]
fn lies_before_gst_count_after_it() {
    let question = Question { partial_synchrony: true, ..question(LIE) };
    check(Consensus, question, &[on(Message(0), &[], &[Adopt, Announce])]);
}

/// If the common coin shows tails, no process ever decides. Regression: the search tossed it again
/// at each timeout, and proved termination with probability 1.
#[test]
fn coin_toss_is_fixed_even_by_a_step_without_effect() {
    let (decides, waits) =
        (once(Timer(0), &[Coin(0)], &[Announce]), on(Timer(0), &[], &[SetTimer(0)]));
    check(
        Consensus,
        question(ProcessFaultModel::None),
        &[on(Boot, &[], &[SetTimer(0)]), decides, waits],
    );
}

/// Depending on the common coin, either both processes output a value at boot, or neither does.
/// Regression: the search gave each its own common coin.
#[test]
fn boots_share_the_common_coin() {
    check(Service, question(ProcessFaultModel::None), &[once(Boot, &[Coin(0)], &[Announce])]);
}

/// Two outcomes of a random choice at boot differ only in their outputs. Regression: the
/// counterexample always showed the first.
#[test]
fn counterexample_has_the_boot_outcome_that_was_searched() {
    check(Service, question(ProcessFaultModel::None), &[on(Boot, &[Choice(2)], &[RequestLock])]);
}

/// All processes boot at time 0. Regression: the search gave each boot a different time, while the
/// simulator gave all the same.
#[test]
fn all_boot_at_time_zero() {
    check(Service, question(ProcessFaultModel::None), &[on(Boot, &[], &[Announce])]);
}

/// Regression: the simulator checked requirements between the boots of two processes, and the
/// search did not.
#[test]
fn the_first_prefix_ends_with_the_last_boot() {
    check(Service, question(ProcessFaultModel::None), &[on(Boot, &[], &[RequestLock])]);
}

/// A process outputs a value after another has crashed. Regression: in synchronous rounds, crashes
/// were not recorded in the history that requirements check.
#[test]
fn crashes_are_observed_in_synchronous_rounds() {
    let inputs = vec![vec![Some(Value(0))]; 2];
    let question =
        RoundsCheckParameters { group: GROUP, inputs, faults: Faults::Crash, last_round: 1 };
    let case = SynchronousTestCase { table: RoundRuleTable::one_exchange(), question };
    assert_agree(&GeneratedCase::Rounds(CrashAwareService, case));
}

/// The first process crashes after sending its message but before its output, so only the second
/// outputs a value. Regression: a search without explicit crash steps missed this run.
#[test]
fn a_crash_loses_an_output_whose_message_has_left() {
    let announces = on(Input, &[], &[Adopt, Announce, Send(Others, 0)]);
    check(Service, question(CRASH), &[announces, on(Message(0), &[], &[Adopt, Announce])]);
}

/// Regression: the simulator recorded a Byzantine process's request and output in the history that
/// requirements check, and the search did not.
#[test]
fn traitors_are_not_observed() {
    check(Service, question(LIE), &[on(Input, &[], &[Adopt, Announce])]);
}

/// The search may reissue an interrupted request at any time after the restart. Regression: the
/// replay reissued it immediately.
#[test]
fn interrupted_request_is_reissued_at_the_searched_time() {
    let announces = on(Input, &[], &[Adopt, Announce, Send(Others, 0)]);
    check(
        CrashAwareService,
        question(RESTART),
        &[announces, on(Message(0), &[], &[Adopt, Announce])],
    );
}

/// After the crash, the request has been observed but the disk is empty. Regression: the search
/// treated that as a crash before the request.
#[test]
fn crash_can_interrupt_a_request_before_its_first_write() {
    let recovers = on(Boot, &[Stored], &[Load, Announce]);
    check(CrashAwareService, question(RESTART), &[on(Input, &[], &[Adopt, Store]), recovers]);
}

/// A process crashes again while it reboots. Regression: the search omitted this if the boot stored
/// nothing, the recorded history missed the restart, and the replay missed the crash.
#[test]
fn crash_can_interrupt_a_restart() {
    let adversary = ProcessFaultModel::Crashes { crashes: 2, restarts: 1, lossy_disks: false };
    let boots = on(Boot, &[Marked], &[Announce, Send(Others, 0)]);
    let rules = [on(Input, &[], &[Mark]), boots, on(Message(0), &[], &[RequestLock])];
    check(CrashAwareService, question(adversary), &rules);
}

/// The crash precedes the handler that makes a random choice. Regression: the counterexample's
/// schedule still included that choice, so the replay used it after the restart.
#[test]
fn random_choices_after_the_crash_point_are_not_replayed() {
    let chooses = on(Message(0), &[Me(Process(0))], &[ChooseValue, Announce]);
    check(CrashAwareService, question(RESTART), &[on(Input, &[], &[Send(All, 0)]), chooses]);
}

/// Only infinitely many Byzantine messages can keep the timer from firing. Regression: the liveness
/// search repeated its single allowed Byzantine message for ever.
#[test]
fn no_cycle_repeats_a_bounded_lie() {
    let waits = [on(Boot, &[], &[RequestLock, SetTimer(0)]), on(Message(0), &[], &[SetTimer(0)])];
    let enters = on(Timer(0), &[], &[Enter, Ignore(0)]);
    check(Service, question(LIE), &[&waits[..], &[enters]].concat());
}

/// Regression: a silent traitor's own handlers changed its state, so the replay of a lasso did not
/// return to the same state.
#[test]
fn lasso_replay_ignores_traitor_state() {
    let heartbeats = on(Timer(0), &[], &[Send(Others, 1), SetTimer(0)]);
    let rules = [
        on(Input, &[], &[RequestLock, SetTimer(0)]),
        heartbeats,
        on(Message(1), &[], &[Count(20)]),
    ];
    check(Service, Question { partial_synchrony: true, ..question(LIE) }, &rules);
}

/// The request cancels the correct process's timer. Regression: the traitor's timer kept running,
/// so the replay did not end.
#[test]
fn timers_of_a_silent_traitor_do_not_prolong_a_run() {
    let ticks = [on(Boot, &[], &[RequestLock, SetTimer(0)]), on(Timer(0), &[], &[SetTimer(0)])];
    check(Service, question(LIE), &[&ticks[..], &[on(Input, &[], &[CancelTimer(0)])]].concat());
}

/// All processes decide at boot. Regression: the simulator considered the run complete although a
/// request was pending.
#[test]
fn a_run_is_not_complete_while_a_request_is_left() {
    check(Consensus, question(ProcessFaultModel::None), &[on(Boot, &[], &[Announce])]);
}

/// Both outcomes of a random choice lead to the same state, but only one serves the client.
/// Regression: the reported lasso used that one.
#[test]
fn lasso_has_the_random_choice_that_starves() {
    let serves = on(Timer(0), &[Choice(2)], &[Enter, Leave, RequestLock]);
    let rules =
        [on(Boot, &[], &[RequestLock, SetTimer(0)]), serves, on(Timer(0), &[], &[SetTimer(0)])];
    check(
        Service,
        Question { adversarial_coins: true, ..question(ProcessFaultModel::None) },
        &rules,
    );
}

/// The search removes obsolete heartbeats. Regression: they were never delivered in the reported
/// lasso, so the validator rejected it as unfair.
#[test]
fn obsolete_messages_are_delivered_in_a_lasso() {
    let heartbeats = [Send(Others, 0), SetTimer(0)];
    let rules =
        [on(Boot, &[], &[Ignore(0)]), on(Input, &[], &heartbeats), on(Timer(0), &[], &heartbeats)];
    check(
        Service,
        Question { partial_synchrony: true, ..question(ProcessFaultModel::None) },
        &rules,
    );
}

/// Two equal messages, sent before and after a crash, are in flight, and the search skips the
/// first. Regression: the counterexample delivered the first and lost the second.
#[test]
fn a_fifo_link_skips_the_message_from_before_the_crash() {
    let answers = once(Message(0), &[], &[Send(SendTarget::Sender, 1)]);
    let again = once(Message(1), &[], &[Send(SendTarget::Sender, 2)]);
    let counts = [
        on(Message(0), &[], &[Count(2)]),
        on(Message(2), &[RuleGuard::CountBelow(2), RuleGuard::CountAtLeast(1)], &[Announce]),
    ];
    let rules = [&[on(Input, &[], &[Send(Others, 0)]), answers, again][..], &counts].concat();
    check(CrashAwareService, Question { fifo: true, ..question(RESTART) }, &rules);
}

/// No input or output ever occurs, and the timer of a Byzantine twin runs. Regression: the liveness
/// monitor missed that a process waits from the initial state on.
#[test]
fn obligation_can_be_pending_from_the_initial_state() {
    check(
        Service,
        question(ProcessFaultModel::Twins),
        &[on(Boot, &[Me(Process(0))], &[SetTimer(0)])],
    );
}

/// A message that only changes its receiver's state arrives before GST, so a timeout after GST
/// causes an output. Regression: the search deferred that delivery until GST lost the message, and
/// proved that no process outputs.
#[test]
fn silent_delivery_is_not_deferred_past_gst() {
    let start = [on(Boot, &[], &[SetTimer(0)]), on(Boot, &[Me(Process(0))], &[Send(Others, 0)])];
    let rest =
        [on(Message(0), &[], &[Phase(1)]), on(Timer(0), &[RuleGuard::Phase(1)], &[Announce])];
    let (links, timers) = (Links::Lossy, Some(0));
    let question = Question {
        links,
        timeouts_max: timers,
        partial_synchrony: true,
        ..question(ProcessFaultModel::None)
    };
    check(Service, question, &[start, rest].concat());
}

/// Each process decides its input, so the first two disagree on inputs 0, 1, 0. Regression:
/// symmetry reduction identified these with 0, 0, 1, although initial requests are issued in
/// process order.
#[test]
fn ordered_initial_requests_are_not_symmetric() {
    let requests = vec![vec![vec![Value(0)], vec![Value(1)]]; 3];
    let (group, begins_together) = (Group { n: 3, f: 0 }, true);
    let question = Question {
        group,
        requests,
        initial_requests_first: begins_together,
        ..question(ProcessFaultModel::None)
    };
    check(Consensus, question, &[on(Input, &[], &[Adopt, Announce])]);
}

/// Regression: about one random fault schedule in 20,000 had a fault at time 0, before the initial
/// requests that the model puts first.
#[test]
fn no_random_fault_precedes_initial_requests() {
    let mut conditions =
        SystemModel::of(GROUP, Timing::Asynchronous, Links::Reliable, Faults::Crash);
    conditions.delay_ticks = 10;
    let (group, scripted) = (GROUP, ScriptedFaults::default());
    let swarm = FaultPlanGenerator {
        group,
        model: conditions,
        traitors: None,
        late_requests: false,
        recovery_ticks: 1,
        scripted,
    };
    let faults = (0..1_000).flat_map(|seed| swarm.plan(seed, Vec::new()).fault_events);
    assert_eq!(faults.map(|(at, _)| at).min(), Some(1));
}
