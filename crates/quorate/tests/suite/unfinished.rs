//! Tests that work which is not finished, or not begun, says why.

use std::time::Duration;

use quorate::Error;
use quorate::prelude::*;

#[test]
fn a_plan_that_its_budget_cuts_short_says_so() -> quorate::Result<()> {
    for (protocol, millis) in [("phase-king", 0), ("paxos", 0), ("paxos", 100), ("raft", 100)] {
        let question = Question::default().protocol(protocol).budget(Duration::from_millis(millis));
        let verdict = quorate::check(quorate_built_in::catalogue(), &question)?;
        assert!(verdict.cut_short.is_some() && verdict.outcome != Outcome::Proved, "{verdict}");
        let text = verdict.to_string();
        assert!(text.contains("cut short   the time budget was too small"), "{text}");
    }
    assert_eq!(
        quorate::check(quorate_built_in::catalogue(), &Question::new(4, 1).protocol("om"))?
            .cut_short,
        None
    );
    Ok(())
}

/// A protocol in which p1 never returns from a message.
#[derive(Clone, Data)]
struct Sleeper;

impl Protocol for Sleeper {
    type Problem = Consensus;
    type Message = u8;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        cx.send(Process(1), 7);
    }

    fn on_message(&mut self, _: Process, _: u8, _: &mut Context<'_, Self>) {
        loop {
            std::thread::park();
        }
    }
}

#[test]
fn a_handler_that_never_returns_is_named_with_its_event() {
    let question = Question::new(2, 0).inputs(["0", "-"]).budget(Duration::from_millis(1500));
    let text = "on_message of p1 does not return when it gets 7 from p0: \
        the time was up (raise it with --budget)";
    let assert_stuck = |answer: quorate::Result<Verdict>| {
        assert!(matches!(&answer, Err(Error::Unfinished(why)) if why == text), "{answer:?}")
    };
    std::thread::scope(|scope| {
        scope.spawn(|| assert_stuck(protocol::<Sleeper>().run(&question)));
        scope.spawn(|| assert_stuck(protocol::<Sleeper>().sweep(&question, 100)));
        scope.spawn(|| assert_stuck(protocol::<Sleeper>().check(&question)));
        scope
            .spawn(|| assert_stuck(protocol::<Sleeper>().check(&question.clone().max_timeouts(0))));
    });
}

#[test]
fn a_wrong_description_is_refused_before_any_handler_runs() {
    let plain = || Description::new("sleeper");
    for (description, why) in [
        (Description::new("a,b"), "no option could name"),
        (Description { promises: &["agrement"], ..plain() }, "promises \"agrement\""),
        (Description { bound: Bound::new("never", |_| false), ..plain() }, "admits no group"),
        (Description { default_input: Some(Value(5)), ..plain() }, "default_input"),
    ] {
        let answer = quorate::protocol_as::<Sleeper>(description).check(&Question::default());
        assert!(
            matches!(&answer, Err(Error::Question { text, .. }) if text.to_string().contains(why)),
            "{answer:?}"
        );
    }
}
