//! Protocols that read clocks (decision 0081). Each threshold is the one that arithmetic gives.

use quorate::prelude::*;
use quorate::trace::EventKind;
use quorate::{Catalogue, Subject};

const MS: u64 = 1_000;

/// Declares the types of a protocol without a problem or a disk, and that it has clocks.
macro_rules! with_clocks {
    ($message:ty, $timer:ty) => {
        type Problem = Unspecified;
        type Message = $message;
        type Config = Setup;
        type Timer = $timer;
        type Stable = ();

        fn start(_: &mut Context<'_, Self>) -> Self {
            Self::default()
        }

        fn describe() -> Description {
            Description { clocks: Some(Clocks::default()), ..Description::of::<Self>() }
        }
    };
}

fn question(inputs: &str, clocks: &str) -> Question {
    let inputs = Vec::from_iter(inputs.split(','));
    Question::new(inputs.len() as u16, 0).inputs(inputs).clocks(clocks.parse().expect(clocks))
}

fn check<P: Protocol>(subject: &Subject<P, P::Problem>, inputs: &str, clocks: &str) -> Verdict {
    subject.check(&question(inputs, clocks)).expect("the question is valid")
}

fn refusal<P: Protocol>(subject: &Subject<P, P::Problem>, inputs: &str, clocks: &str) -> String {
    let question = question(inputs, clocks).require("no-panic");
    subject.check(&question).expect_err("it is refused").to_string()
}

/// p0 grants a lease for 110 ms. A client trusts it for 90 ms from its request, and asks for ever.
#[derive(Clone, Default, Data)]
struct Lease {
    granted: Instant,
    holds: bool,
}

#[derive(Clone, Data)]
enum LeaseMessage {
    Ask(Instant),
    Grant(Instant),
    Refuse,
}

impl Lease {
    fn ask(cx: &mut Context<'_, Self>) {
        let now = cx.now();
        cx.send(Process(0), LeaseMessage::Ask(now));
    }
}

impl Protocol for Lease {
    with_clocks!(LeaseMessage, ());

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        Self::ask(cx);
    }

    fn on_message(&mut self, from: Process, message: LeaseMessage, cx: &mut Context<'_, Self>) {
        match message {
            LeaseMessage::Ask(asked) => {
                let now = cx.now();
                if now - self.granted > 110 * MS {
                    self.granted = now;
                    cx.send(from, LeaseMessage::Grant(asked));
                } else {
                    cx.send(from, LeaseMessage::Refuse);
                }
            }
            LeaseMessage::Grant(asked) => {
                self.holds = cx.now() - asked < 90 * MS;
                cx.set_timer_at((), asked + 90 * MS);
            }
            LeaseMessage::Refuse => Self::ask(cx),
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.holds = false;
        Self::ask(cx);
    }
}

fn lease() -> Subject<Lease, Unspecified> {
    protocol::<Lease>()
        .invariant("one-holder", |state| state.processes().filter(|p| p.holds).count() <= 1)
}

#[test]
fn a_lease_is_proved_at_its_largest_drift_and_refuted_one_ppm_above() {
    // 90 / (1 - drift) = 110 / (1 + drift) at 10%.
    check(&lease(), "-,0,0", "drift=10%,pause=0").assert_proved();
    check(&lease(), "-,0,0", "drift=10.0001%,pause=0").assert_violated("one-holder");
}

#[test]
fn a_lease_is_proved_at_its_longest_pause_and_refuted_one_tick_above() {
    // A client can also pause after it has found its lease valid, so its timer is set up to a pause
    // after the lease has ended, and fires a pause later.
    check(&lease(), "-,0,0", "drift=0,pause=10ms").assert_proved();
    check(&lease(), "-,0,0", "drift=0,pause=10.001ms").assert_violated("one-holder");
}

#[test]
fn a_proof_that_needs_no_pauses_says_so() {
    let verdict = check(&lease(), "-,0,0", "usual");
    assert!(verdict.to_string().starts_with("proved only if no process pauses"), "{verdict}");
}

#[test]
fn a_counterexample_has_its_clocks_and_only_the_pauses_it_needs_and_is_replayed() {
    let verdict = check(&lease(), "-,0,0", "drift=0,pause=50ms");
    let trace = verdict.trace().expect("it is violated");

    assert!(trace.events.iter().all(|event| event.clock.is_some()));
    let pauses = trace.events.iter().filter(|event| matches!(event.kind, EventKind::Pause { .. }));
    assert_eq!(pauses.count(), 1, "{verdict}");

    let mut catalogue = Catalogue::default();
    catalogue.add(lease().into());
    quorate::replay(&catalogue, trace).expect("it repeats").assert_violated("one-holder");
}

#[test]
fn a_saved_run_whose_clock_is_too_fast_is_not_admitted() {
    use quorate::trace::validator::{CounterexampleKind, validate};

    let verdict = check(&lease(), "-,0,0", "drift=12%,pause=0");
    let mut trace = verdict.trace().expect("it is violated").clone();
    assert_eq!(validate(&trace, CounterexampleKind::Prefix), Ok(()));

    let clocks = trace.header.time.as_mut().and_then(|time| time.clocks.as_mut());
    clocks.expect("it has clocks").drift_ppm = 100_000;
    let why = validate(&trace, CounterexampleKind::Prefix).expect_err("no run has so little drift");
    assert!(why.contains("drifts more"), "{why}");
}

#[test]
fn random_runs_keep_to_the_bounds_and_reach_them() {
    let sweep = |clocks| {
        let script = "until 400ms\ndelay 1ms..10ms".parse().expect("it is a script");
        lease().sweep(&question("-,0,0", clocks).script(script), 100).expect("it is valid")
    };
    sweep("drift=10%,pause=0").assert_no_violation();
    sweep("drift=0,pause=10ms").assert_no_violation();
    sweep("drift=30%,pause=0").assert_violated("one-holder");
}

/// Each commit waits 7 ms, and the next process must then not read a time before its stamp.
#[derive(Clone, Default, Data)]
struct CommitWait {
    stamp: Instant,
    is_stale: bool,
}

impl Protocol for CommitWait {
    with_clocks!(Instant, ());

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.on_message(cx.me, Instant::LONG_AGO, cx);
    }

    fn on_message(&mut self, _: Process, last: Instant, cx: &mut Context<'_, Self>) {
        self.stamp = cx.now();
        self.is_stale |= self.stamp < last;
        cx.set_timer_at((), self.stamp + 7 * MS);
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.send(Process((cx.me.0 + 1) % cx.group.n), std::mem::take(&mut self.stamp));
    }
}

#[test]
fn a_commit_wait_is_proved_at_its_skew_and_needs_one_to_be_stated() {
    let subject = protocol::<CommitWait>()
        .invariant("in-order", |state| state.processes().all(|p| !p.is_stale));

    for others in ["drift=0,pause=0", "drift=10%,pause=0", "drift=0,pause=any"] {
        check(&subject, "0,-,-", &format!("{others},skew=7ms")).assert_proved();
        check(&subject, "0,-,-", &format!("{others},skew=7.001ms")).assert_violated("in-order");
    }

    let why = refusal(&subject, "0,-,-", "usual");
    assert!(why.contains("clocks.rs:") && why.contains("skew"), "{why}");
}

/// Both processes start two timers at about the same time. The lengths of p1 are 95 ms and `last`.
#[derive(Clone, Default, Data)]
struct Overtake<const LAST: u64>;

impl<const LAST: u64> Protocol for Overtake<LAST> {
    with_clocks!((), u8);

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.on_message(cx.me, (), cx);
        cx.send(Process(1), ());
    }

    fn on_message(&mut self, _: Process, (): (), cx: &mut Context<'_, Self>) {
        let now = cx.now();
        let [first, second] = [[100, 200], [95, LAST]][cx.me.index()];
        cx.set_timer_at(0, now + first * MS);
        cx.set_timer_at(1, now + second * MS);
    }

    fn on_timer(&mut self, _: u8, cx: &mut Context<'_, Self>) {
        cx.output(Value(0));
    }
}

fn overtake<const LAST: u64>() -> Verdict {
    let subject = protocol::<Overtake<LAST>>()
        .invariant_with_outputs("no-overtaking", |_, outputs| {
            outputs.iter().map(|(who, _)| who.0).ne([0, 1, 1, 0])
        });
    let script = "delay 0ms..1ms".parse().expect("it is a script");
    let question = question("0,-", "drift=10%,pause=0").timing(Timing::Synchronous).script(script);
    subject.check(&question).expect("the question is valid")
}

/// A search in which each clock is always fast or always slow proves this falsely.
#[test]
fn a_clock_may_be_first_fast_and_then_slow() {
    overtake::<205>().assert_violated("no-overtaking");
}

/// Widened comparisons allow the order, and no clock does: 135 / 1.1 is more than 100 / 0.9.
#[test]
fn a_path_without_real_times_is_no_counterexample() {
    let verdict = overtake::<230>();
    assert!(matches!(verdict.outcome, Outcome::Inconclusive | Outcome::Proved), "{verdict}");
}

/// Two replicas keep the write with the greatest timestamp.
#[derive(Clone, Default, Data)]
struct LastWriter<const BREAKS_TIES: bool> {
    best: (Instant, u16),
    value: Option<Process>,
    count: u8,
}

impl<const BREAKS_TIES: bool> Protocol for LastWriter<BREAKS_TIES> {
    with_clocks!(Instant, ());

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        let now = cx.now();
        cx.broadcast(now);
    }

    fn on_message(&mut self, from: Process, stamp: Instant, _: &mut Context<'_, Self>) {
        let key = (stamp, if BREAKS_TIES { from.0 } else { 0 });
        if key > self.best {
            (self.best, self.value) = (key, Some(from));
        }
        self.count += 1;
    }
}

#[test]
fn two_replicas_order_the_same_stamps_alike() {
    fn converges<const BREAKS_TIES: bool>(skew: &str) -> Verdict {
        let subject = protocol::<LastWriter<BREAKS_TIES>>().invariant("converges", |state| {
            let done = Vec::from_iter(state.processes().filter(|p| p.count == 2));
            done.windows(2)
                .all(|pair| pair[0].best == pair[1].best && pair[0].value == pair[1].value)
        });
        check(&subject, "0,0", &format!("drift=0,pause=0,skew={skew}"))
    }

    for skew in ["5ms", "any"] {
        converges::<true>(skew).assert_proved();
        converges::<false>(skew).assert_violated("converges");
    }
}

/// Each variant does one thing with its clock that no search can follow.
#[derive(Clone, Default, Data)]
struct Misuse<const KIND: u8> {
    due: Instant,
    text: String,
}

impl<const KIND: u8> Protocol for Misuse<KIND> {
    with_clocks!((), ());

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.due = cx.now();
        match KIND {
            0 => cx.set_timer_at((), self.due),
            1 => self.text = format!("{}", self.due),
            2 => while cx.now() < self.due + MS {},
            _ => {
                cx.send(Process(1), ());
                self.due = cx.now();
            }
        }
    }

    fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.due += 100 * MS;
        cx.set_timer_at((), self.due);
    }
}

#[test]
fn what_a_search_cannot_follow_is_refused() {
    let refusals = [
        (refusal(&protocol::<Misuse<0>>(), "0,-", "usual"), "more and more time is added"),
        (refusal(&protocol::<Misuse<1>>(), "0,-", "usual"), "prints or encodes an instant"),
        (refusal(&protocol::<Misuse<2>>(), "0,-", "usual"), "without end"),
        (refusal(&protocol::<Misuse<3>>(), "0,-", "pause=1ms"), "sends a message and then"),
    ];
    for (why, expected) in refusals {
        assert!(why.contains(expected), "{why}");
    }
}

#[test]
fn a_server_that_forgets_its_grant_in_a_restart_lets_two_clients_in() {
    let question =
        Question { group: Question::new(3, 1).group, ..question("-,0,0", "drift=0,pause=0") };
    lease().check(&question.clone().max_restarts(0)).expect("it is valid").assert_proved();
    lease().check(&question.max_restarts(1)).expect("it is valid").assert_violated("one-holder");
}

/// p0 leads for 90 ms from its boot, and p1 takes over 100 ms after its own.
#[derive(Clone, Data)]
struct Standby {
    leads: bool,
}

impl Protocol for Standby {
    type Problem = Unspecified;
    type Message = ();
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let leads = cx.me == Process(0);
        cx.set_timer((), if leads { 90 * MS } else { 100 * MS });
        Self { leads }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
        self.leads = !self.leads;
    }
}

/// The first boot once could not pause, so this was proved for pauses below 10 ms.
#[test]
fn a_first_boot_may_pause_too() {
    let subject = protocol::<Standby>()
        .invariant("one-leader", |state| state.processes().filter(|p| p.leads).count() <= 1);
    check(&subject, "0,-", "drift=0,pause=4.999ms,boots=0").assert_proved();
    check(&subject, "0,-", "drift=0,pause=5ms").assert_violated("one-leader");
}

/// The linear program once overflowed with such rates, and the counterexample was dropped.
#[test]
fn a_drift_of_a_few_ppm_hides_no_counterexample() {
    for ppm in [1, 7, 30, 123] {
        check(&lease(), "-,0,0", &format!("drift={ppm}ppm,pause=any"))
            .assert_violated("one-holder");
    }
}
