//! The smallest protocol for each defect that generated cases have found in the engines.

use quorate_kernel::{Faults, Group, Links, Process, Timing, Value};
use quorate_semantics::Conditions;
use quorate_simulator::{Said, Swarm};

use super::{Count, compare_one};
use crate::generator::ProblemKind::{self, Consensus, Service, WatchedService};
use crate::generator::table::Action::{self, *};
use crate::generator::table::Guard::{self, Choice, Coin, Marked, Me, Stored};
use crate::generator::table::Target::{self, All, Others};
use crate::generator::table::Trigger::{self, Boot, Input, Message, Timer};
use crate::generator::table::{Rule, Table};
use crate::generator::{Case, Detail, NetworkCase, RoundTable, RoundsCase};
use crate::model::{Adversary, NetworkQuestion, RoundsQuestion};

type Question = NetworkQuestion<Value>;

const GROUP: Group = Group { n: 2, f: 1 };
const LIE: Adversary = Adversary::Lies { lies: 1 };
const CRASH: Adversary = Adversary::Crashes { crashes: 1, restarts: 0, forgetful: false };
const RESTART: Adversary = Adversary::Crashes { crashes: 1, restarts: 1, forgetful: false };

/// Two processes on reliable links, of which the first gets one request.
fn question(adversary: Adversary) -> Question {
    Question {
        group: GROUP,
        requests: vec![vec![vec![Value(1)]], vec![Vec::new()]],
        begins_together: false,
        adversary,
        links: Links::Reliable,
        once: false,
        fifo: false,
        partial: false,
        timers: Some(1),
        pace: None,
        any_lots: false,
    }
}

fn on(trigger: Trigger, guards: &[Guard], actions: &[Action]) -> Rule {
    Rule { trigger, guards: guards.to_vec(), actions: actions.to_vec(), once: false }
}

fn once(trigger: Trigger, guards: &[Guard], actions: &[Action]) -> Rule {
    Rule { once: true, ..on(trigger, guards, actions) }
}

/// Asserts that the engines agree with the reference, with the probes of many seeds.
fn assert_agree(case: &Case) {
    for seed in 0..40 {
        let log = compare_one(seed, case.clone(), Some(String::new()));
        assert_eq!(log.tally.get(Count::Shrunk), 0, "the case is too large");
        assert!(log.tally.disagreements.is_empty(), "{}", log.text.unwrap_or_default());
    }
}

fn check(problem: ProblemKind, question: Question, rules: &[Rule]) {
    let (rules, detail) = (rules.to_vec(), Detail::Times);
    let table = Table { rules, values: 2, lies: vec![0], declares_past: true, detail };
    assert_agree(&Case::Network(problem, NetworkCase { table, question }));
}

/// With one lie nobody decides twice. The search allowed one before GST and one after it.
#[test]
fn lies_before_gst_count_after_it() {
    let question = Question { partial: true, ..question(LIE) };
    check(Consensus, question, &[on(Message(0), &[], &[Adopt, Say])]);
}

/// The coin falls tails, and then nobody ever decides. The search tossed it anew at each timeout,
/// and proved termination with probability 1.
#[test]
fn the_coin_stays_as_it_fell_in_a_step_without_effect() {
    let (decides, waits) = (once(Timer(0), &[Coin(0)], &[Say]), on(Timer(0), &[], &[SetTimer(0)]));
    check(Consensus, question(Adversary::None), &[on(Boot, &[], &[SetTimer(0)]), decides, waits]);
}

/// Both announce at boot, or neither. The search gave each a coin of its own.
#[test]
fn boots_share_the_common_coin() {
    check(Service, question(Adversary::None), &[once(Boot, &[Coin(0)], &[Say])]);
}

/// Two outcomes of a boot differ only in their outputs. The run that was shown had the first.
#[test]
fn a_run_shows_the_boot_that_the_search_took() {
    check(Service, question(Adversary::None), &[on(Boot, &[Choice(2)], &[Ask])]);
}

/// The search gave each boot a time of its own, and the simulator gave all the same.
#[test]
fn all_boot_at_time_zero() {
    check(Service, question(Adversary::None), &[on(Boot, &[], &[Say])]);
}

/// The simulator judged the ledger between the boots of two processes, and the search did not.
#[test]
fn the_first_prefix_ends_with_the_last_boot() {
    check(Service, question(Adversary::None), &[on(Boot, &[], &[Ask])]);
}

/// A process announces after a crash. In rounds the ledger never heard of the crash.
#[test]
fn the_ledger_sees_crashes_in_rounds() {
    let inputs = vec![vec![Some(Value(0))]; 2];
    let question = RoundsQuestion { group: GROUP, inputs, faults: Faults::Crash, last: 1 };
    let case = RoundsCase { table: RoundTable::one_exchange(), question };
    assert_agree(&Case::Rounds(WatchedService, case));
}

/// The first process crashes after its message has left and before its output. So the second
/// announces alone. A search with doomed processes had no such run.
#[test]
fn a_crash_loses_an_output_whose_message_has_left() {
    let tells = on(Input, &[], &[Adopt, Say, Send(Others, 0)]);
    check(Service, question(CRASH), &[tells, on(Message(0), &[], &[Adopt, Say])]);
}

/// The simulator showed the ledger a traitor's request and output, and the search did not.
#[test]
fn traitors_are_not_observed() {
    check(Service, question(LIE), &[on(Input, &[], &[Adopt, Say])]);
}

/// The search repeats the request at any time after the restart. Its replay did so at once.
#[test]
fn a_request_that_was_cut_short_comes_again_when_the_search_says() {
    let tells = on(Input, &[], &[Adopt, Say, Send(Others, 0)]);
    check(WatchedService, question(RESTART), &[tells, on(Message(0), &[], &[Adopt, Say])]);
}

/// The ledger has seen the request, and the disk is empty. The search took that for a crash before
/// the request.
#[test]
fn a_request_is_cut_short_before_its_first_record() {
    let recovers = on(Boot, &[Stored], &[Load, Say]);
    check(WatchedService, question(RESTART), &[on(Input, &[], &[Adopt, Store]), recovers]);
}

/// A process crashes again while it boots. The search left that out if the boot stored nothing, the
/// ledger missed the restart, and the replay missed the crash.
#[test]
fn a_restart_is_cut_short() {
    let adversary = Adversary::Crashes { crashes: 2, restarts: 1, forgetful: false };
    let boots = on(Boot, &[Marked], &[Say, Send(Others, 0)]);
    let rules = [on(Input, &[], &[Mark]), boots, on(Message(0), &[], &[Ask])];
    check(WatchedService, question(adversary), &rules);
}

/// The crash comes before the handler that draws a lot. The plan counted that lot all the same, so
/// the replay drew it after the restart.
#[test]
fn no_lots_are_drawn_after_a_crash() {
    let chooses = on(Message(0), &[Me(Process(0))], &[ChooseValue, Say]);
    check(WatchedService, question(RESTART), &[on(Input, &[], &[Send(All, 0)]), chooses]);
}

/// Only lies that come for ever keep the timer from firing. The search told its one lie for ever.
#[test]
fn no_loop_repeats_a_bounded_lie() {
    let waits = [on(Boot, &[], &[Ask, SetTimer(0)]), on(Message(0), &[], &[SetTimer(0)])];
    let enters = on(Timer(0), &[], &[Enter, Ignore(0)]);
    check(Service, question(LIE), &[&waits[..], &[enters]].concat());
}

/// A silent traitor's own handlers changed its state, so the replay of a loop did not come back.
#[test]
fn a_loop_comes_back_whatever_a_traitor_remembers() {
    let beats = on(Timer(0), &[], &[Send(Others, 1), SetTimer(0)]);
    let rules = [on(Input, &[], &[Ask, SetTimer(0)]), beats, on(Message(1), &[], &[Count(20)])];
    check(Service, Question { partial: true, ..question(LIE) }, &rules);
}

/// The request stops the timer of the correct process. The traitor's ran on, and so did the replay.
#[test]
fn a_silent_traitor_keeps_no_run_going() {
    let ticks = [on(Boot, &[], &[Ask, SetTimer(0)]), on(Timer(0), &[], &[SetTimer(0)])];
    check(Service, question(LIE), &[&ticks[..], &[on(Input, &[], &[CancelTimer(0)])]].concat());
}

/// All decide at boot. The simulator took that for a complete run, although a request was left.
#[test]
fn a_run_is_not_complete_while_a_request_is_left() {
    check(Consensus, question(Adversary::None), &[on(Boot, &[], &[Say])]);
}

/// Both outcomes of the choice lead to the same state, and only one serves the client. The loop
/// that was shown had that one.
#[test]
fn a_loop_shows_the_choice_that_starves() {
    let serves = on(Timer(0), &[Choice(2)], &[Enter, Leave, Ask]);
    let rules = [on(Boot, &[], &[Ask, SetTimer(0)]), serves, on(Timer(0), &[], &[SetTimer(0)])];
    check(Service, Question { any_lots: true, ..question(Adversary::None) }, &rules);
}

/// The search drops heartbeats that are ignored. They never arrived in the loop that was shown,
/// so the validator called it unfair.
#[test]
fn ignored_messages_arrive_in_a_loop() {
    let beats = [Send(Others, 0), SetTimer(0)];
    let rules = [on(Boot, &[], &[Ignore(0)]), on(Input, &[], &beats), on(Timer(0), &[], &beats)];
    check(Service, Question { partial: true, ..question(Adversary::None) }, &rules);
}

/// Two equal messages are in flight, from before and after a crash. The search skips the first. The
/// run that was shown delivered it, and lost the second.
#[test]
fn a_fifo_link_skips_the_message_from_before_the_crash() {
    let answers = once(Message(0), &[], &[Send(Target::Sender, 1)]);
    let again = once(Message(1), &[], &[Send(Target::Sender, 2)]);
    let counts = [
        on(Message(0), &[], &[Count(2)]),
        on(Message(2), &[Guard::CountBelow(2), Guard::CountAtLeast(1)], &[Say]),
    ];
    let rules = [&[on(Input, &[], &[Send(Others, 0)]), answers, again][..], &counts].concat();
    check(WatchedService, Question { fifo: true, ..question(RESTART) }, &rules);
}

/// Nothing is ever seen, and a twin's timer runs. The monitor missed when the wait began.
#[test]
fn a_process_waits_from_the_start() {
    check(Service, question(Adversary::Twins), &[on(Boot, &[Me(Process(0))], &[SetTimer(0)])]);
}

/// A message that only changes the phase arrives before GST, so a timeout after GST announces. The
/// search put that delivery off until GST lost the message, and proved that nobody announces.
#[test]
fn a_silent_delivery_is_not_put_off_beyond_gst() {
    let start = [on(Boot, &[], &[SetTimer(0)]), on(Boot, &[Me(Process(0))], &[Send(Others, 0)])];
    let rest = [on(Message(0), &[], &[Phase(1)]), on(Timer(0), &[Guard::Phase(1)], &[Say])];
    let (links, timers) = (Links::Lossy, Some(0));
    let question = Question { links, timers, partial: true, ..question(Adversary::None) };
    check(Service, question, &[start, rest].concat());
}

/// Each process decides its input. The first two disagree if the inputs are 0, 1, 0. Symmetry took
/// these for 0, 0, 1, although the requests come in the order of processes.
#[test]
fn requests_that_begin_together_are_not_symmetric() {
    let requests = vec![vec![vec![Value(0)], vec![Value(1)]]; 3];
    let (group, begins_together) = (Group { n: 3, f: 0 }, true);
    let question = Question { group, requests, begins_together, ..question(Adversary::None) };
    check(Consensus, question, &[on(Input, &[], &[Adopt, Say])]);
}

/// About one plan in 20,000 had a fault at time 0, before requests that come first in the model.
#[test]
fn no_drawn_fault_comes_before_requests_that_begin_together() {
    let mut conditions =
        Conditions::of(GROUP, Timing::Asynchronous, Links::Reliable, Faults::Crash);
    conditions.delay_ticks = 10;
    let (group, said) = (GROUP, Said::default());
    let swarm =
        Swarm { group, conditions, traitors: None, late_requests: false, calm_ticks: 1, said };
    let faults = (0..1_000).flat_map(|seed| swarm.plan(seed, Vec::new()).fault_events);
    assert_eq!(faults.map(|(at, _)| at).min(), Some(1));
}
