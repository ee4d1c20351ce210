//! Tests proofs for all sizes of protocols from outside the catalogue.

use quorate::prelude::*;
use quorate_protocols::multicast::{MulticastHandlers, PerMulticast};
use quorate_seeds::size;

/// The one-third rule (Charron-Bost, Schiper 2009). It is safe however many crash. Beyond n > 3f
/// its invariant says how many processes hold a value, and a node says only which are held.
#[derive(Clone, Data)]
struct OneThird(Value);

impl ThresholdRounds for OneThird {
    type Message = Value;
    const SCHEDULE: Schedule = Schedule::phases_of(1);

    fn messages(_: u16, domain: Domain) -> LieSpace<'static, Value> {
        LieSpace::one_of(domain.values().collect())
    }

    fn start(input: Option<Value>) -> Self {
        Self(input.unwrap_or(Value::DEFAULT))
    }

    fn send(&self, _: u16, _: &Scope<'_>) -> Option<Value> {
        Some(self.0)
    }

    fn receive(&mut self, _: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        let votes = view.tally(|vote| Some(*vote));
        let (value, most) = votes.most_frequent().filter(|_| 3 * votes.total() > 2 * view.n)?;
        self.0 = value;
        (3 * most > 2 * view.n).then_some(value)
    }

    fn describe() -> Description {
        Description {
            bound: Bound::THIRD,
            promises: &["agreement"],
            ..Description::new("one-third")
        }
    }
}

#[test]
fn the_one_third_rule_is_never_called_violated() -> quorate::Result<()> {
    let rule = rounds::<Synchronous<OneThird>>().with_automaton();
    rule.check(&Question::default().all_sizes())?.assert_proved();
    for (n, f) in [(6, 3), (7, 6), (10, 5)].into_iter().take(size(1, 3)) {
        let verdict = rule.check(&Question::new(n, f).all_sizes().require("agreement"))?;
        assert_ne!(verdict.outcome, Outcome::Violated, "{verdict}");
    }
    Ok(())
}

/// Authenticated echo broadcast (Cachin, Guerraoui, Rodrigues 2011, algorithm 3.16). It is
/// consistent, but a traitor can make some deliver and others not.
#[derive(Clone, Default, Data)]
struct EchoBroadcast {
    has_echoed: bool,
    has_delivered: bool,
}

#[derive(Clone, Data)]
enum EchoMessage {
    Send(Value),
    Echo(Value),
}

impl ThresholdHandlers for EchoBroadcast {
    type Message = EchoMessage;
    type Stable = ();

    fn messages(domain: Domain) -> Vec<EchoMessage> {
        domain.values().flat_map(|it| [EchoMessage::Send(it), EchoMessage::Echo(it)]).collect()
    }

    fn is_leader_only(message: &EchoMessage) -> bool {
        matches!(message, EchoMessage::Send(_))
    }

    fn counts(&self, message: &EchoMessage) -> bool {
        !self.has_delivered && !Self::is_leader_only(message)
    }

    fn on_input(&mut self, value: Value, cx: &mut EventContext<'_, Self>) {
        cx.send(Recipients::All, EchoMessage::Send(value));
    }

    fn on_message(&mut self, message: EchoMessage, cx: &mut EventContext<'_, Self>) {
        match message {
            EchoMessage::Send(value) if !std::mem::replace(&mut self.has_echoed, true) => {
                cx.send(Recipients::All, EchoMessage::Echo(value));
            }
            EchoMessage::Echo(value) if 2 * cx.count(&message) > cx.n + cx.f => {
                self.has_delivered = true;
                cx.output(value);
            }
            _ => {}
        }
    }

    fn describe() -> Description {
        Description { faults: Faults::Byzantine, bound: Bound::THIRD, ..Description::new("echo") }
    }
}

impl MulticastHandlers for EchoBroadcast {}

#[test]
#[ignore = "slow: two proofs with traitors on a network"]
fn echo_broadcast_is_consistent_but_not_total() -> quorate::Result<()> {
    let echo = protocol::<PerMulticast<EchoBroadcast>>().with_automaton();
    let all = || Question::default().all_sizes();
    echo.check(&all().require("consistency").require("validity"))?.assert_proved();
    echo.check(&all().require("totality"))?.assert_violated("totality");
    Ok(())
}
