//! The right answer for each protocol.

use quorate::prelude::*;
use quorate::problems::OneShot;
use quorate::{Error, Result, Subject};

use crate::abd::{Abd, AbdTimes};
use crate::cases::*;
use crate::kinds::*;

/// Asks in the words of the command line, without the name of the protocol.
trait Ask {
    fn try_ask(&self, words: &str) -> Result<Verdict>;

    #[track_caller]
    fn ask(&self, words: &str) -> Verdict {
        self.try_ask(words).expect("the question has a verdict")
    }
}

impl<P: Clone + 'static, Q: Problem> Ask for Subject<P, Q> {
    fn try_ask(&self, words: &str) -> Result<Verdict> {
        let (verb, rest) = words.split_once(' ').unwrap_or((words, ""));
        Program::new().with(self.clone()).answer(&format!("quorate {verb} {} {rest}", self.name()))
    }
}

#[track_caller]
fn ask<P: Protocol>(words: &str) -> Verdict {
    protocol::<P>().ask(words)
}

/// The reason why a question is refused.
#[track_caller]
fn refusal<P: Protocol>(words: &str) -> Error {
    protocol::<P>().try_ask(words).expect_err("the question is refused")
}

/// Asserts that the first line of an answer begins so, and that the answer has all the phrases.
#[track_caller]
fn says(answer: Verdict, beginning: &str, phrases: &[&str]) {
    let text = answer.to_string();
    assert!(text.starts_with(beginning), "{text}");
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{text}");
}

#[test]
fn a_request_can_come_after_a_message() {
    says(ask::<AskedLate>("check -n 2"), "violated: agreement", &[]);
    says(
        ask::<Abd>("check -n 3 -f 0 --max-timeouts 0 --mutant no-write-back"),
        "violated: atomic",
        &[],
    );
    says(ask::<Abd>("check -n 3 -f 0 --set work=w,r,-"), "proved", &["work=w,r,-"]);
}

#[test]
fn a_ledger_gets_the_order_of_steps_as_times() {
    let broken =
        ask::<AbdTimes>("check -n 3 -f 0 --max-timeouts 0 --set at=1 --mutant no-write-back");
    says(broken, "violated: atomic", &[]);
    says(ask::<AbdTimes>("check -n 3 -f 0 --set work=w,r,-"), "proved", &["keeps times"]);
}

#[test]
fn promises_may_be_aliases_and_must_exist() {
    says(ask::<Alias>("check"), "violated: validity-proposed", &[]);
    let typo = refusal::<Typo>("check");
    assert!(
        matches!(&typo, Error::Question(why) if why.contains("did you mean agreement?")),
        "{typo}"
    );
}

#[test]
fn a_counter_is_no_round() {
    says(ask::<GivesUp>("check -n 1 --require termination"), "violated: termination", &[]);
    says(ask::<Counts>("check -n 2 --require termination"), "proved", &["in every fair run"]);
    ask::<Backoff>("check -n 2").assert_no_violation();
}

#[test]
fn nothing_is_proved_if_endless_messages_keep_a_timer_from_firing() {
    let searched = ask::<Polls>("check -n 2 --timing partial --max-timeouts 0");
    says(searched, "inconclusive", &["keep a timer from firing"]);
    says(ask::<Polls>("check -n 2 --timing partial"), "violated: served", &[]);
}

#[test]
fn a_loop_that_needs_asynchrony_is_no_violation_under_partial_synchrony() {
    says(ask::<Lease>("check -n 2"), "violated: served", &["asynchronous"]);
    says(ask::<Lease>("check -n 2 --timing partial"), "no-violation", &["partial synchrony"]);
    says(ask::<Lease>("check -n 2 --timing partial --max-timeouts 2"), "proved", &[]);
}

#[test]
fn the_first_line_names_values_and_inputs() {
    says(ask::<Three>("check"), "proved", &["asynchronous; 2 values, input at every process)\n"]);
    says(ask::<Three>("check --values 3"), "violated: agreement", &[]);
}

#[test]
fn a_message_to_a_process_that_does_not_exist_is_refused() {
    let in_rounds = rounds::<Minimum>().try_ask("check -n 3 --mutant misaddresses").unwrap_err();
    for error in [refusal::<Nobody>("check"), refusal::<Nobody>("sweep"), in_rounds] {
        assert!(error.to_string().contains("p3, which does not"), "{error}");
    }
}

#[test]
fn declarations_of_independence_and_symmetry_are_not_believed() {
    says(ask::<OneFlag>("check -n 3 --max-timeouts 0"), "violated: agreement", &[]);
    says(rounds::<Alike>().ask("check"), "violated: agreement", &[]);
}

/// Some process waits at every moment of `token`. In `starves` the judge names the last one never,
/// or only while all others are served.
#[test]
fn liveness_is_leads_to() {
    for n in [1, 2, 3] {
        says(ask::<Token>(&format!("check -n {n} --require served")), "proved", &[]);
    }
    ask::<Token>("sweep -n 3 --runs 50").assert_no_violation();
    says(ask::<Starves>("check -n 2 --require served"), "violated: served", &["p1 waits"]);
    says(ask::<Starves>("sweep -n 2 --runs 50"), "violated: served", &["p1 waits"]);
    says(ask::<Starves>("check -n 3 --require served"), "inconclusive", &["may hide"]);
}

#[test]
fn a_long_timeout_is_waited_for() {
    ask::<Slow>("sweep --runs 200").assert_no_violation();
    says(ask::<Slow>("check -n 2"), "proved", &[]);
}

#[test]
fn a_ledger_sees_no_invented_output_and_what_holds_is_proved() {
    says(ask::<Strict>("check"), "proved", &[]);
}

#[test]
fn a_panic_is_a_violation_with_its_run_message_and_place() {
    for verb in ["check", "sweep"] {
        let phrases = ["p1 panics at ", "cases.rs:", ": p0 is heard first"];
        says(ask::<Panics>(verb), "violated: no-panic", &phrases);
    }
    let answer = rounds::<Minimum>().ask("check -n 3 -f 1 --faults crash --mutant asserts");
    says(answer, "violated: no-panic", &["a value is missing"]);
}

#[test]
fn endless_messages_end_with_a_loop_or_within_the_budget() {
    let answer = ask::<Wavers>("check -n 2 --require eventual-leadership");
    says(answer, "violated: eventual-leadership", &["can repeat for ever"]);
    says(ask::<Floods>("check -n 2 --budget 100ms"), "inconclusive", &["the time was up"]);
    says(ask::<Wavers>("run -n 2 --until 50ms"), "inconclusive", &[]);
    says(ask::<Floods>("sweep -n 2 --runs 1"), "", &["1 run was cut off"]);
}

#[test]
fn a_protocol_without_rules_is_proved_under_crashes() {
    let answer = ask::<Trusts>("check -n 3 -f 1 --faults crash --require agreement");
    says(answer, "proved", &["The simulator agrees"]);
}

#[test]
fn traitors_lie_although_no_lies_are_declared() {
    let words = "check -n 3 -f 1 --faults byzantine --require";
    says(ask::<Trusts>(&format!("{words} agreement")), "violated", &["lie"]);
    says(ask::<Trusts>(&format!("{words} irrevocability")), "no-violation", &["declares no lies"]);
    let minimum = rounds::<Minimum>();
    says(minimum.ask(&format!("{words} agreement --inputs 1,1,1")), "violated", &["lie"]);
    says(minimum.ask(&format!("{words} termination")), "no-violation", &["declares no lies"]);
}

#[test]
fn a_run_with_three_copies_of_a_message_can_be_replayed() {
    says(ask::<Thrice>("check -n 2 --links lossy --max-timeouts 0"), "violated", &[]);
}

/// p0 decides before the others do, so that the invariant is false for a while only.
#[test]
fn an_invariant_is_judged_at_every_moment() {
    let at_once = |ledger: &OneShot<Value, Value>, _: &End| {
        let decided = ledger.decisions.iter().flatten().count();
        match decided == 0 || decided == ledger.decisions.len() {
            true => Ok(()),
            false => Err(Breach { witnesses: Vec::new(), text: "some have decided".into() }),
        }
    };
    let on_network = protocol::<Trusts>().require(Requirement::new(
        "at-once",
        "all decide at once",
        Class::Safety,
        at_once,
    ));
    let in_rounds = rounds::<Minimum>().require(Requirement::new(
        "at-once",
        "all decide at once",
        Class::Safety,
        at_once,
    ));
    for verb in ["run", "sweep", "check"] {
        assert_eq!(on_network.ask(verb).violated(), ["at-once"], "{verb}");
        assert_eq!(in_rounds.ask(verb).violated(), ["at-once"], "{verb}");
    }
    let always = protocol::<Trusts>().require(Requirement::new(
        "always",
        "nothing",
        Class::Safety,
        |_, _| Ok(()),
    ));
    says(always.ask("check --require always"), "proved", &[]);
}

#[test]
fn engines_that_disagree_give_no_verdict() {
    assert!(matches!(refusal::<Erratic>("check -n 2 --max-timeouts 0"), Error::Defect(_)));
}

#[test]
fn a_misspelt_option_or_requirement_is_an_error() {
    assert!(matches!(refusal::<Three>("check --valeus 3"), Error::Question(_)));
    let misspelt = protocol::<Three>().check(&Question::default().require("agrement"));
    assert!(matches!(misspelt, Err(Error::Question(_))));
}

#[test]
fn nothing_is_proved_beyond_the_tosses_that_a_search_follows() {
    says(ask::<LateToss>("check -n 2 --inputs 0,1 --require agreement"), "violated", &[]);
    let holds = ask::<LateToss>("check -n 2 --inputs 0,0 --max-timeouts 0 --require agreement");
    says(holds, "inconclusive", &["tosses 0 to 15"]);
}

#[test]
fn a_run_goes_on_after_all_have_decided() {
    for verb in ["run", "sweep --runs 20", "check"] {
        says(ask::<Recants>(&format!("{verb} -n 2")), "violated: irrevocability", &[]);
    }
}

#[test]
fn a_handler_that_draws_again_and_again_leaves_the_search_inconclusive() {
    says(ask::<Redraws>("check -n 1 --max-timeouts 0"), "inconclusive", &["more outcomes"]);
}

#[test]
fn a_run_in_which_time_stands_still_is_cut_off() {
    says(ask::<Spins>("run -n 1"), "inconclusive", &["cut off after 26"]);
}

#[test]
fn a_problem_that_does_not_count_losses_is_told_of_none() {
    let unknown = |_: &OneShot<Value, Value>, end: &End| match end.lost {
        None => Ok(()),
        Some(lost) => Err(Breach { witnesses: Vec::new(), text: format!("lost is {lost}") }),
    };
    let asked = protocol::<Trusts>().require(Requirement::new(
        "unknown",
        "losses are not counted",
        Class::Safety,
        unknown,
    ));
    says(asked.ask("check -n 3 -f 1 --faults crash --require unknown"), "proved", &[]);
    says(asked.ask("sweep -n 3 --links lossy --runs 50 --require unknown"), "no-violation", &[]);
}
