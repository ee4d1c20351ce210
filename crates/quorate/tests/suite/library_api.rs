//! Tests the library API: questions, verdicts, errors, and protocols written with ordinary Rust
//! types.

use quorate::Error;
use quorate::prelude::*;
use quorate::question::KEYS;

#[test]
fn a_scenario_is_read_as_a_question() -> quorate::Result<()> {
    let text = "protocol = \"raft\"\nn = 3\nf = 1\n[search]\nmax-crashes = 2\n";
    assert_eq!(text.parse::<Question>()?, Question::new(3, 1).protocol("raft").max_crashes(2));
    Ok(())
}

#[test]
fn errors_have_kinds() {
    let unknown =
        quorate::check(quorate_built_in::catalogue(), &Question::default().protocol("paxoss"));
    assert!(
        matches!(unknown, Err(Error::Question { text, .. }) if text.to_string().contains("paxos"))
    );
    let option = Question::default().read([("valeus".into(), 3.into())]);
    assert!(matches!(option, Err(Error::Question { .. })), "{option:?}");
    let requirement = protocol::<TimeoutCounter>().check(&Question::default().require("agrement"));
    assert!(matches!(requirement, Err(Error::Question { .. })), "{requirement:?}");
    let missing = Question::open(quorate_built_in::catalogue(), "nowhere/run.toml");
    let missing = missing.expect_err("there is no such file");
    assert!(matches!(missing, Error::Read { .. }), "{missing:?}");
    assert!(std::error::Error::source(&missing).is_some());
}

/// A protocol whose state has fields of the commonly used Rust types.
#[derive(Clone, Default, Data)]
struct MixedFieldTypesProtocol {
    count: usize,
    balance: i64,
    name: String,
    seen: [bool; 3],
    last: Option<(Process, i8, Round)>,
}

impl Protocol for MixedFieldTypesProtocol {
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
fn ordinary_field_types_and_runtime_descriptions_work() -> quorate::Result<()> {
    let above = |floor: i64| {
        let description = Description::new(format!("above-minus-{floor}").leak());
        let holds = move |state: &State<'_, MixedFieldTypesProtocol>| {
            state.processes().all(|p| p.balance >= -floor)
        };
        quorate::protocol_as::<MixedFieldTypesProtocol>(description).invariant("floor", holds)
    };
    above(2).check(&Question::new(2, 0).links(Links::Reliable))?.assert_proved();
    let verdict = above(1).check(&Question::new(2, 0))?;
    verdict.assert_violated("floor");
    let text = format!("{verdict}{:?}", verdict.trace());
    assert!(text.contains("above-minus-1") && text.contains("-2"), "{text}");
    Ok(())
}

/// A round-based protocol that counts the messages received in the latest round.
#[derive(Clone, Data)]
struct MessageCounter(usize);

impl Rounds for MessageCounter {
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

/// The processes' counts of received messages differ after the round of a crash and are equal a
/// round later, so an invariant must be checked after every round.
#[test]
fn an_invariant_is_judged_after_every_round() -> quorate::Result<()> {
    let same = rounds::<MessageCounter>().invariant("same", |state| {
        let counts: Vec<usize> = state.processes().map(|p| p.0).collect();
        counts.windows(2).all(|pair| pair[0] == pair[1])
    });
    same.check(&Question::new(3, 0).require("same"))?.assert_proved();
    same.check(&Question::new(3, 1).require("same"))?.assert_violated("same");
    Ok(())
}

/// A user's protocol takes precedence over a catalogue entry, alias or scenario with the same name.
#[test]
fn user_protocol_name_may_shadow_the_catalogue() -> quorate::Result<()> {
    for name in ["paxos", "quorum-connected-raft", "raft-figure-8", "table"] {
        let own = quorate::protocol_as::<MixedFieldTypesProtocol>(Description::new(name));
        own.invariant("never", |_| false).check(&Question::new(2, 0))?.assert_violated("never");
    }
    Ok(())
}

/// A protocol in which p0 sends one token to p1, which stores it. No process decides.
#[derive(Clone, Data)]
struct TokenPassingProtocol;

impl Protocol for TokenPassingProtocol {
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

fn one_token() -> quorate::Subject<TokenPassingProtocol, Consensus> {
    protocol::<TokenPassingProtocol>().invariant("one-token", |state| {
        let is_stored = state.stable(Process(1)).is_some_and(|disk| disk.0);
        state.in_flight().count() + usize::from(is_stored) == 1
    })
}

/// A user's invariant is checked in addition to the requirements of the protocol's problem (here
/// consensus), and does not replace them.
#[test]
fn an_invariant_is_required_besides_the_problem() -> quorate::Result<()> {
    assert_eq!(one_token().check(&Question::new(2, 0))?.violated(), ["termination"]);
    Ok(())
}

/// p1 receives the token and crashes before storing it. Inputs and outputs do not distinguish that
/// from a crash before the step, but a state invariant does, so the search must include it.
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
    assert!(verdict.names(Outcome::Proved).is_empty(), "{verdict}");
    Ok(())
}

#[test]
fn requirement_names_must_be_valid_and_unique() {
    for name in ["", "a,b", "no-panic", "agreement"] {
        let verdict = protocol::<TokenPassingProtocol>()
            .invariant(name, |_| true)
            .check(&Question::new(2, 0));
        assert!(matches!(verdict, Err(Error::Question { .. })), "{name:?}");
    }
}

/// A test process that counts its timeouts and sets its timer again until the count reaches the
/// parameter `last`.
#[derive(Clone, Default, Data)]
struct TimeoutCounter(u64);

impl Protocol for TimeoutCounter {
    type Problem = Unspecified;
    type Message = u64;
    type Config = u64;
    type Timer = ();
    type Stable = ();

    fn configure(setup: &Setup) -> Result<u64, String> {
        setup.number("last", 6, 0, u64::MAX)
    }

    fn domain(_: &u64) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer((), 10);
        Self(0)
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, _: u64, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.0 += 1;
        if self.0 < *cx.config {
            cx.set_timer((), 10);
        }
    }
}

/// The premise of the leads-to property holds only after five timeouts. A search bounded to two
/// never reaches it, and must not answer "proved".
#[test]
fn leads_to_is_not_proved_by_a_bound_that_hides_its_trigger() -> quorate::Result<()> {
    let reaches =
        |count| move |state: &State<'_, TimeoutCounter>| state.processes().any(|p| p.0 == count);
    for question in [Question::new(1, 0).max_timeouts(2), Question::new(1, 0).require("follows")] {
        let never = protocol::<TimeoutCounter>().leads_to("follows", reaches(5), reaches(7));
        never.check(&question)?.assert_violated("follows");
        let next = protocol::<TimeoutCounter>().leads_to("follows", reaches(5), reaches(6));
        next.check(&question)?.assert_proved();
    }
    Ok(())
}

#[test]
fn an_invariant_that_panics_is_not_proved() -> quorate::Result<()> {
    let divides = |state: &State<'_, TimeoutCounter>| state.processes().all(|p| 6 / (2 - p.0) > 0);
    let ticker = protocol::<TimeoutCounter>().invariant("divides", divides);
    let verdict = ticker.check(&Question::new(1, 0).max_timeouts(3))?;
    assert_eq!(verdict.names(Outcome::Inconclusive), ["divides"]);
    assert_eq!(verdict.violated(), ["no-panic"]);
    // A failed assertion can show such a verdict, and does not abort.
    assert!(quorate::contain(|| assert!(verdict.is_clean(), "{verdict}")).is_err());
    assert!(
        quorate::contain(|| verdict.assert_proved()).is_err_and(|it| it.contains("as a scenario"))
    );
    Ok(())
}

#[test]
fn a_question_about_another_protocol_is_refused() {
    let result = protocol::<TimeoutCounter>().check(&Question::new(3, 1).protocol("paxos"));
    assert!(
        matches!(result, Err(Error::Question { text, .. }) if text.to_string().contains("paxos"))
    );
}

#[test]
fn a_recursive_generic_type_is_data() {
    #[derive(Clone, Data)]
    enum Tree<T> {
        Leaf(T),
        Node(Vec<Tree<T>>, Option<Box<Self>>),
    }
    fn is_message(_: &impl Message) {}
    let tree = Tree::Node(vec![Tree::Leaf(Value(1))], None);
    is_message(&tree);
    assert!(Tree::Leaf(Value(0)) < tree);
}

/// Regression test: liveness is first searched without timeouts, and that search must not also give
/// the verdict on an invariant that only a timeout violates.
#[test]
fn requiring_liveness_too_hides_no_violation_of_safety() -> quorate::Result<()> {
    let ticker = protocol::<TimeoutCounter>()
        .invariant("never-fires", |state| state.processes().all(|p| p.0 == 0))
        .leads_to("fires", |_| true, |state| state.processes().all(|p| p.0 > 0));
    let both = Question::new(1, 0).require("never-fires").require("fires");
    ticker.check(&both)?.assert_violated("never-fires");
    Ok(())
}

/// The search for infinite runs goes beyond the bound on timeouts. A panic that it met there once
/// ended the run unnoticed, and the property was proved.
#[test]
fn a_panic_beyond_the_bounds_proves_no_leads_to() -> quorate::Result<()> {
    let trigger = |state: &State<'_, TimeoutCounter>| state.processes().all(|p| 4 / (4 - p.0) > 0);
    let ticker = protocol::<TimeoutCounter>().leads_to("follows", trigger, |_| false);
    let verdict = ticker.check(&Question::new(1, 0).max_timeouts(1))?;
    assert_ne!(verdict.outcome, Outcome::Proved, "{verdict}");
    Ok(())
}

#[test]
fn errors_and_fields_name_keys_and_no_options() {
    let refusals = [
        "protocol = 'paxos'; max-losses = 1; links = 'reliable'",
        "protocol = 'paxos'; crash-stop = true; max-restarts = 1",
        "protocol = 'paxos'; faults = 'omission'",
        "protocol = 'paxos'; crash = ['p0@1ms']",
        "protocol = 'paxos'; guided = 1; max-timeouts = 1",
        "protocol = 'om'; max-lies = 1",
        "protocol = 'om'; inputs = 'maybe'",
    ];
    for keys in refusals {
        let question = keys.replace("; ", "\n").parse().expect(keys);
        let text = quorate::check(quorate_built_in::catalogue(), &question).expect_err(keys).text();
        assert!(!text.to_string().contains("--"), "{text}");
        assert!(text.for_command_line().contains(" --"), "{text}");
    }
    for key in KEYS.iter() {
        assert!(!key.help.contains("--"), "{}: {}", key.name, key.help);
    }

    // What a user has typed is never taken for a key.
    let question = Question::default().protocol("`faults = crash`");
    let error =
        quorate::check(quorate_built_in::catalogue(), &question).expect_err("it is unknown");
    assert!(error.text().for_command_line().contains("`faults = crash`"), "{error}");
}
