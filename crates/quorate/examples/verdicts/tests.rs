//! Tests the expected verdict for each regression protocol.

use quorate::prelude::*;
use quorate::problems::OneShotObservations;
use quorate::{Error, Result, Subject};

use crate::abd::{Abd, AbdWithTimedHistory};
use crate::cases::*;
use crate::more_cases::*;

/// Runs a command line, given without the protocol's name, against a protocol.
trait RunCommandLine {
    fn try_ask(&self, command: &str) -> Result<Verdict>;

    #[track_caller]
    fn ask(&self, command: &str) -> Verdict {
        self.try_ask(command).expect("the question has a verdict")
    }
}

impl<P: Clone + 'static, Q: Problem> RunCommandLine for Subject<P, Q> {
    fn try_ask(&self, command: &str) -> Result<Verdict> {
        let (verb, rest) = command.split_once(' ').unwrap_or((command, ""));
        Program::new().with(self.clone()).answer(&format!("quorate {verb} {} {rest}", self.name()))
    }
}

#[track_caller]
fn ask<P: Protocol>(command: &str) -> Verdict {
    protocol::<P>().ask(command)
}

/// Returns the error with which a command line is rejected.
#[track_caller]
fn refusal<P: Protocol>(command: &str) -> Error {
    protocol::<P>().try_ask(command).expect_err("the question is refused")
}

/// Asserts that a report starts with `headline` and contains all the phrases.
#[track_caller]
fn assert_report(answer: Verdict, headline: &str, phrases: &[&str]) {
    let text = answer.to_string();
    assert!(text.starts_with(headline), "{text}");
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{text}");
}

#[test]
fn a_request_can_come_after_a_message() {
    assert_report(ask::<MessageBeforeInputBug>("check -n 2"), "violated: agreement", &[]);
    assert_report(
        ask::<Abd>("check -n 3 -f 0 --max-timeouts 0 --mutant no-write-back"),
        "violated: atomic",
        &[],
    );
    assert_report(ask::<Abd>("check -n 3 -f 0 --set work=w,r,-"), "proved", &["work=w,r,-"]);
}

#[test]
fn observed_times_reflect_the_order_of_steps() {
    let verdict = ask::<AbdWithTimedHistory>(
        "check -n 3 -f 0 --max-timeouts 0 --set at=1 --mutant no-write-back",
    );
    assert_report(verdict, "violated: atomic", &[]);
    assert_report(
        ask::<AbdWithTimedHistory>("check -n 3 -f 0 --set work=w,r,-"),
        "proved",
        &["contain timestamps"],
    );
}

#[test]
fn promises_may_be_aliases_and_must_exist() {
    assert_report(ask::<RequirementAliasProtocol>("check"), "violated: validity-proposed", &[]);
    let typo = refusal::<MisspeltClaimProtocol>("check");
    assert!(
        matches!(&typo, Error::Question(why) if why.contains("did you mean agreement?")),
        "{typo}"
    );
}

#[test]
fn a_counter_is_not_treated_as_a_round_number() {
    assert_report(
        ask::<GivesUpAfterRetries>("check -n 1 --require termination"),
        "violated: termination",
        &[],
    );
    assert_report(
        ask::<DecidesAtTwentiethTimeout>("check -n 2 --require termination"),
        "proved",
        &["in every fair run"],
    );
    ask::<ExponentialBackoff>("check -n 2").assert_no_violation();
}

#[test]
fn nothing_is_proved_if_endless_messages_keep_a_timer_from_firing() {
    let searched = ask::<EndlessPolling>("check -n 2 --timing partial --max-timeouts 0");
    assert_report(searched, "inconclusive", &["keep a timer from firing"]);
    assert_report(ask::<EndlessPolling>("check -n 2 --timing partial"), "violated: served", &[]);
}

#[test]
fn a_loop_that_needs_asynchrony_is_no_violation_under_partial_synchrony() {
    assert_report(ask::<RetriesLateReplies>("check -n 2"), "violated: served", &["asynchronous"]);
    assert_report(
        ask::<RetriesLateReplies>("check -n 2 --timing partial"),
        "no-violation",
        &["partial synchrony"],
    );
    assert_report(
        ask::<RetriesLateReplies>("check -n 2 --timing partial --max-timeouts 2"),
        "proved",
        &[],
    );
}

#[test]
fn the_first_line_names_values_and_inputs() {
    assert_report(
        ask::<DisagreesOnThreeValues>("check"),
        "proved",
        &["asynchronous; 2 values, input at every process)\n"],
    );
    assert_report(ask::<DisagreesOnThreeValues>("check --values 3"), "violated: agreement", &[]);
}

#[test]
fn a_message_to_a_process_that_does_not_exist_is_refused() {
    let in_rounds =
        rounds::<MinValueConsensus>().try_ask("check -n 3 --mutant misaddresses").unwrap_err();
    for error in [
        refusal::<SendsToMissingProcess>("check"),
        refusal::<SendsToMissingProcess>("sweep"),
        in_rounds,
    ] {
        assert!(error.to_string().contains("p3, which does not"), "{error}");
    }
}

#[test]
fn false_independence_and_symmetry_declarations_hide_no_violation() {
    assert_report(
        ask::<DeliversOnlyOnce>("check -n 3 --max-timeouts 0"),
        "violated: agreement",
        &[],
    );
    assert_report(rounds::<FalselySymmetricConsensus>().ask("check"), "violated: agreement", &[]);
}

/// Checks liveness as a leads-to property of each process. In the correct token ring some process
/// is waiting at every moment. In the starving one, the monitor names the starving last process
/// only while all others are served, if at all.
#[test]
fn liveness_is_leads_to() {
    for n in [1, 2, 3] {
        assert_report(ask::<TokenRing>(&format!("check -n {n} --require served")), "proved", &[]);
    }
    ask::<TokenRing>("sweep -n 3 --runs 50").assert_no_violation();
    assert_report(
        ask::<StarvingTokenRing>("check -n 2 --require served"),
        "violated: served",
        &["p1 waits"],
    );
    assert_report(
        ask::<StarvingTokenRing>("sweep -n 2 --runs 50"),
        "violated: served",
        &["p1 waits"],
    );
    assert_report(
        ask::<StarvingTokenRing>("check -n 3 --require served"),
        "inconclusive",
        &["may hide"],
    );
}

#[test]
fn a_long_timeout_is_waited_for() {
    ask::<DecidesAfterOneMinute>("sweep --runs 200").assert_no_violation();
    assert_report(ask::<DecidesAfterOneMinute>("check -n 2"), "proved", &[]);
}

#[test]
fn observers_see_no_invented_outputs() {
    assert_report(ask::<ServedImmediately>("check"), "proved", &[]);
}

#[test]
fn a_panic_is_a_violation_with_its_run_message_and_place() {
    for verb in ["check", "sweep"] {
        let phrases = ["p1 panics at ", "cases.rs:", ": p0 is heard first"];
        assert_report(ask::<PanicsOnMessageOrder>(verb), "violated: no-panic", &phrases);
    }
    let answer =
        rounds::<MinValueConsensus>().ask("check -n 3 -f 1 --faults crash --mutant asserts");
    assert_report(answer, "violated: no-panic", &["a value is missing"]);
}

#[test]
fn endless_messages_end_with_a_loop_or_within_the_budget() {
    let answer = ask::<UnstableLeaderElection>("check -n 2 --require eventual-leadership");
    assert_report(answer, "violated: eventual-leadership", &["can repeat for ever"]);
    assert_report(
        ask::<EndlessBroadcaster>("check -n 2 --budget 100ms"),
        "inconclusive",
        &["the time was up"],
    );
    assert_report(ask::<UnstableLeaderElection>("run -n 2 --until 50ms"), "inconclusive", &[]);
    assert_report(ask::<EndlessBroadcaster>("sweep -n 2 --runs 1"), "", &["1 run was cut off"]);
}

#[test]
fn a_protocol_without_rules_is_proved_under_crashes() {
    let answer = ask::<TrustsFirstProcess>("check -n 3 -f 1 --faults crash --require agreement");
    assert_report(answer, "proved", &["The simulator agrees"]);
}

#[test]
fn traitors_lie_although_no_lies_are_declared() {
    let command = "check -n 3 -f 1 --faults byzantine --require";
    assert_report(ask::<TrustsFirstProcess>(&format!("{command} agreement")), "violated", &["lie"]);
    assert_report(
        ask::<TrustsFirstProcess>(&format!("{command} irrevocability")),
        "no-violation",
        &["declares no lies"],
    );
    let minimum = rounds::<MinValueConsensus>();
    assert_report(
        minimum.ask(&format!("{command} agreement --inputs 1,1,1")),
        "violated",
        &["lie"],
    );
    assert_report(
        minimum.ask(&format!("{command} termination")),
        "no-violation",
        &["declares no lies"],
    );
}

#[test]
fn a_run_with_three_copies_of_a_message_can_be_replayed() {
    assert_report(
        ask::<FailsOnThirdDuplicate>("check -n 2 --links lossy --max-timeouts 0"),
        "violated",
        &[],
    );
}

/// Checks that a safety requirement is evaluated after every step, not only at the end: p0 decides
/// before the others, so "all decide at once" is false only temporarily.
#[test]
fn an_invariant_is_judged_at_every_moment() {
    let at_once = |observations: &OneShotObservations<Value, Value>, _: &RunEnd| {
        let decided = observations.decisions.iter().flatten().count();
        match decided == 0 || decided == observations.decisions.len() {
            true => Ok(()),
            false => Err(Violation { witnesses: Vec::new(), text: "some have decided".into() }),
        }
    };
    let on_network = protocol::<TrustsFirstProcess>().require(Requirement::new(
        "at-once",
        "all decide at once",
        RequirementClass::Safety,
        at_once,
    ));
    let in_rounds = rounds::<MinValueConsensus>().require(Requirement::new(
        "at-once",
        "all decide at once",
        RequirementClass::Safety,
        at_once,
    ));
    for verb in ["run", "sweep", "check"] {
        assert_eq!(on_network.ask(verb).violated(), ["at-once"], "{verb}");
        assert_eq!(in_rounds.ask(verb).violated(), ["at-once"], "{verb}");
    }
    let always = protocol::<TrustsFirstProcess>().require(Requirement::new(
        "always",
        "nothing",
        RequirementClass::Safety,
        |_, _| Ok(()),
    ));
    assert_report(always.ask("check --require always"), "proved", &[]);
}

#[test]
fn engines_that_disagree_give_no_verdict() {
    assert!(matches!(
        refusal::<NondeterministicHandler>("check -n 2 --max-timeouts 0"),
        Error::Defect(_)
    ));
}

#[test]
fn a_misspelt_option_or_requirement_is_an_error() {
    assert!(matches!(refusal::<DisagreesOnThreeValues>("check --valeus 3"), Error::Question(_)));
    let misspelt =
        protocol::<DisagreesOnThreeValues>().check(&Question::default().require("agrement"));
    assert!(matches!(misspelt, Err(Error::Question(_))));
}

#[test]
fn nothing_is_proved_beyond_the_tosses_that_a_search_follows() {
    assert_report(
        ask::<UsesLateCoinToss>("check -n 2 --inputs 0,1 --require agreement"),
        "violated",
        &[],
    );
    let holds =
        ask::<UsesLateCoinToss>("check -n 2 --inputs 0,0 --max-timeouts 0 --require agreement");
    assert_report(holds, "inconclusive", &["tosses 0 to 15"]);
}

#[test]
fn a_run_goes_on_after_all_have_decided() {
    for verb in ["run", "sweep --runs 20", "check"] {
        assert_report(
            ask::<RevokesDecision>(&format!("{verb} -n 2")),
            "violated: irrevocability",
            &[],
        );
    }
}

#[test]
fn a_handler_that_draws_again_and_again_leaves_the_search_inconclusive() {
    assert_report(
        ask::<RejectionSampling>("check -n 1 --max-timeouts 0"),
        "inconclusive",
        &["more outcomes"],
    );
}

#[test]
fn a_run_in_which_time_stands_still_is_cut_off() {
    assert_report(ask::<ZeroDelayTimerLoop>("run -n 1"), "inconclusive", &["cut off after 26"]);
}

#[test]
fn loss_count_is_hidden_from_problems_that_do_not_count_losses() {
    let unknown = |_: &OneShotObservations<Value, Value>, end: &RunEnd| match end.lost {
        None => Ok(()),
        Some(lost) => Err(Violation { witnesses: Vec::new(), text: format!("lost is {lost}") }),
    };
    let subject = protocol::<TrustsFirstProcess>().require(Requirement::new(
        "unknown",
        "losses are not counted",
        RequirementClass::Safety,
        unknown,
    ));
    assert_report(subject.ask("check -n 3 -f 1 --faults crash --require unknown"), "proved", &[]);
    assert_report(
        subject.ask("sweep -n 3 --links lossy --runs 50 --require unknown"),
        "no-violation",
        &[],
    );
}
