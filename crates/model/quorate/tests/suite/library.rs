//! The typed interface: questions, verdicts, errors, and protocols with ordinary Rust types.

use quorate::Error;
use quorate::prelude::*;

#[test]
fn the_printed_question_is_the_same_question() -> quorate::Result<()> {
    let paxos = Question::new(3, 1).protocol("paxos").inputs("0,1,-").set("start", "all");
    for question in [
        Question::new(3, 1).protocol("flood-set").rounds(1).require(["agreement", "termination"]),
        paxos.timing(Timing::Asynchronous).max_timeouts(0).max_crashes(0).seed(u64::MAX),
    ] {
        let typed = quorate::check(&question)?;
        let reproduce = typed.json()["reproduce"].as_str().map(String::from).unwrap_or_default();
        for line in [format!("quorate check {question}"), reproduce] {
            let again = Program::new().answer(&line)?;
            assert_eq!(
                (again.outcome(), again.states()),
                (typed.outcome(), typed.states()),
                "{line}"
            );
        }
    }
    Ok(())
}

#[test]
fn a_scenario_is_read_as_a_question() -> quorate::Result<()> {
    let text = "protocol = \"raft\"\nn = 3\nf = 1\n[search]\nmax-crashes = 2\n";
    assert_eq!(text.parse::<Question>()?, Question::new(3, 1).protocol("raft").max_crashes(2));
    Ok(())
}

#[test]
fn errors_have_kinds() {
    let unknown = quorate::check(&Question::default().protocol("paxoss"));
    assert!(matches!(unknown, Err(Error::Question(text)) if text.contains("paxos")));
    let missing = quorate::run(&Question::default().protocol("nowhere/run.toml"));
    assert!(matches!(missing, Err(Error::File(_))), "{missing:?}");
}

/// One lost message hides a value in one round. Flooding needs a round in which nothing is lost.
#[test]
fn rounds_can_lose_messages() -> quorate::Result<()> {
    let question = Question::new(2, 0).protocol("flood-set").require("agreement").rounds(2);
    quorate::check(&question.clone().max_losses(0))?.assert_proved();
    quorate::check(&question.clone().max_losses(2))?.assert_violated("agreement");
    quorate::check(&question.links(Links::Lossy))?.assert_violated("agreement");
    Ok(())
}

/// Fields of every kind that a user reaches for.
#[derive(Clone, Default, Data)]
struct Mixed {
    count: usize,
    balance: i64,
    name: String,
    seen: [bool; 3],
    last: Option<(Process, i8, Round)>,
}

impl Protocol for Mixed {
    type Problem = Unspecified;
    type Message = (String, i8);
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        cx.broadcast((format!("from {}", cx.me), -(value.0 as i8)));
    }

    fn on_message(
        &mut self,
        from: Process,
        (name, amount): (String, i8),
        _: &mut Context<'_, Self>,
    ) {
        self.count += 1;
        self.balance += i64::from(amount);
        self.seen[from.index()] = true;
        (self.name, self.last) = (name, Some((from, amount, Round::default())));
    }
}

#[test]
fn ordinary_types_work_as_fields_and_a_description_is_a_value() -> quorate::Result<()> {
    let above = |floor: i64| {
        let description = Description::new(format!("above-minus-{floor}").leak());
        let holds = move |state: &State<'_, Mixed>| state.processes().all(|p| p.balance >= -floor);
        quorate::protocol_as::<Mixed>(description).invariant("floor", holds)
    };
    above(2).check(&Question::new(2, 0))?.assert_proved();
    let verdict = above(1).check(&Question::new(2, 0))?;
    verdict.assert_violated("floor");
    let text = verdict.to_string();
    assert!(text.contains("above-minus-1") && text.contains("-2"), "{text}");
    Ok(())
}

/// Counts the messages of each round.
#[derive(Clone, Data)]
struct Counts(usize);

impl Rounds for Counts {
    type Problem = Consensus;
    type Config = Setup;
    type Message = Value;

    fn rounds(_: Group, _: &Setup) -> u16 {
        2
    }

    fn start(_: Option<Value>, _: &View<'_, Setup>) -> Self {
        Self(0)
    }

    fn send(&self, _: u16, _: &View<'_, Setup>) -> Outgoing<Value> {
        Outgoing::All(Value(0))
    }

    fn receive(&mut self, _: u16, inbox: &Inbox<'_, Value>, _: &View<'_, Setup>) -> Option<Value> {
        self.0 = inbox.iter().count();
        None
    }
}

/// The counts differ after the round of a crash, and are equal again a round later.
#[test]
fn an_invariant_is_judged_after_every_round() -> quorate::Result<()> {
    let same = rounds::<Counts>().invariant("same", |state| {
        let counts: Vec<usize> = state.processes().map(|p| p.0).collect();
        counts.windows(2).all(|pair| pair[0] == pair[1])
    });
    same.check(&Question::new(3, 0).require("same"))?.assert_proved();
    same.check(&Question::new(3, 1).require("same"))?.assert_violated("same");
    Ok(())
}

/// The name of an own protocol once chose the catalogue's protocol with that alias, or a scenario.
#[test]
fn an_own_protocol_can_have_any_name() -> quorate::Result<()> {
    for name in ["paxos", "quorum-connected-raft", "raft-figure-8", "table"] {
        let own = quorate::protocol_as::<Mixed>(Description::new(name));
        own.invariant("never", |_| false).check(&Question::new(2, 0))?.assert_violated("never");
    }
    Ok(())
}

/// p0 sends one token to p1, which stores it. Nobody ever decides.
#[derive(Clone, Data)]
struct Token;

impl Protocol for Token {
    type Problem = Consensus;
    type Message = ();
    type Config = Setup;
    type Timer = ();
    type Stable = Stored<bool>;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me == Process(0) {
            cx.send(Process(1), ());
        }
        Self
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, (): (), cx: &mut Context<'_, Self>) {
        cx.persist(true);
    }
}

fn one_token() -> quorate::Subject<Token, Consensus> {
    protocol::<Token>().invariant("one-token", |state| {
        let is_stored = state.stable(Process(1)).is_some_and(|disk| disk.0);
        state.in_flight().count() + usize::from(is_stored) == 1
    })
}

/// An invariant once took the place of the problem's requirements, and the answer was "proved".
#[test]
fn an_invariant_is_required_besides_the_problem() -> quorate::Result<()> {
    assert_eq!(one_token().check(&Question::new(2, 0))?.violated(), ["termination"]);
    Ok(())
}

/// p1 takes the token, and crashes before it is stored. No ledger can tell that from a crash before
/// the step, so the search once left it out.
#[test]
fn a_crash_before_the_first_record_consumes_the_message() -> quorate::Result<()> {
    one_token().check(&Question::new(2, 1).require("one-token"))?.assert_violated("one-token");
    Ok(())
}

#[test]
fn a_received_message_stays_in_flight_only_if_it_can_be_repeated() -> quorate::Result<()> {
    let question = Question::new(2, 0).require("one-token");
    one_token().check(&question.clone().max_losses(1))?.assert_proved();
    one_token().check(&question.links(Links::Lossy))?.assert_violated("one-token");
    Ok(())
}

#[test]
fn nothing_is_proved_of_the_states_after_the_last_violation() -> quorate::Result<()> {
    let verdict = one_token().check(&Question::new(2, 1).require("one-token"))?;
    assert!(verdict.requirements().all(|(_, outcome)| outcome != Outcome::Proved), "{verdict}");
    Ok(())
}

#[test]
fn a_requirement_needs_a_name_of_its_own() {
    for name in ["", "a,b", "no-panic", "agreement"] {
        let verdict = protocol::<Token>().invariant(name, |_| true).check(&Question::new(2, 0));
        assert!(matches!(verdict, Err(Error::Question(_))), "{name:?}");
    }
}
