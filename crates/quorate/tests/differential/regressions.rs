//! A small protocol for each error that generated questions have found. Each test asserts the
//! verdict, and that the run which is shown has the feature that was once mishandled.

use quorate::prelude::*;
use quorate::trace::{Event, EventKind, Trace};
use quorate::{Catalogue, CatalogueEntry, Method};

use crate::{options, round_trip};

/// What the processes of [`Toy`] do.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Behaviour {
    /// A process sends this many balls to the other at its input, and returns every ball. It
    /// decides nothing, and sets its timer anew at each ball if `has_timer`.
    PingPong { balls: u8, has_timer: bool },
    /// A process broadcasts its input, and ignores all messages after the first. It decides
    /// nothing.
    HearsOnce,
    /// At its input p0 decides 0, and sends 0 and then 1 to p1, which decides what it hears first.
    SendsTwo,
    /// At its input p0 decides 0 and sends 0 to p1, which decides 1 if it hears 0 and then 1.
    NeedsTwo,
}

/// A process of a group of two.
#[derive(Clone, Data)]
struct Toy {
    is_deaf: bool,
    has_heard_zero: bool,
}

impl Protocol for Toy {
    type Problem = Consensus;
    type Config = Behaviour;
    type Message = Value;
    type Timer = ();
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(_: &Behaviour) -> Domain {
        Domain { size: 2 }
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self { is_deaf: false, has_heard_zero: false }
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        let other = Process(1 - cx.me.0);
        match *cx.config {
            Behaviour::PingPong { balls, .. } => (0..balls).for_each(|_| cx.send(other, value)),
            Behaviour::HearsOnce => cx.broadcast(value),
            Behaviour::SendsTwo => {
                cx.output(Value(0));
                cx.send(other, Value(0));
                cx.send(other, Value(1));
            }
            Behaviour::NeedsTwo => {
                cx.output(Value(0));
                cx.send(other, Value(0));
            }
        }
    }

    fn on_message(&mut self, from: Process, value: Value, cx: &mut Context<'_, Self>) {
        match *cx.config {
            _ if self.is_deaf => {}
            Behaviour::PingPong { has_timer, .. } => {
                if has_timer {
                    cx.set_timer((), 3_000);
                }
                cx.send(from, value);
            }
            Behaviour::HearsOnce => self.is_deaf = true,
            Behaviour::SendsTwo => {
                self.is_deaf = true;
                cx.output(value);
            }
            Behaviour::NeedsTwo if value == Value(0) => self.has_heard_zero = true,
            Behaviour::NeedsTwo if self.has_heard_zero => cx.output(value),
            Behaviour::NeedsTwo => {}
        }
    }

    fn is_obsolete(&self, _: Process, _: &Value) -> bool {
        self.is_deaf
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Asks a question, given as keys with semicolons between them, whose one requirement must be
/// violated. The run that is shown must keep to the options, and be repeatable.
fn violation(catalogue: &Catalogue, method: Method, keys: &str) -> Verdict {
    let question = keys.replace("; ", "\n").parse::<Question>().expect(keys).method(method);
    let verdict = quorate::ask(catalogue, &question).expect(keys);
    assert_eq!(verdict.violated(), question.subject.require, "{verdict}");
    options::assert_kept(&question, trace(&verdict));
    round_trip::assert_repeatable(catalogue, &verdict);
    verdict
}

fn catalogue_with(behaviour: Behaviour) -> Catalogue {
    let mut catalogue = quorate_built_in::catalogue().clone();
    catalogue.add(CatalogueEntry::of::<Toy>(Description::new("toy"), move |_| Ok(behaviour)));
    catalogue
}

fn violation_by(behaviour: Behaviour, method: Method, keys: &str) -> Verdict {
    violation(&catalogue_with(behaviour), method, &format!("protocol = 'toy'; n = 2; {keys}"))
}

fn trace(verdict: &Verdict) -> &Trace {
    verdict.trace().expect("the run is recorded")
}

fn receipts(verdict: &Verdict) -> impl Iterator<Item = &Event> {
    trace(verdict).events.iter().filter(|event| matches!(event.kind, EventKind::Receive { .. }))
}

/// Integrity breaks only if both processes that propose 0 are faulty. With f = 1, one of them omits
/// messages and the other stops at a parity error. That one was once counted as omitting too, so
/// that the run had more than f such processes.
#[test]
fn a_process_that_stops_at_a_flipped_bit_does_not_count_as_omitting() {
    let keys = "protocol = 'min-flood'; n = 3; f = 1; inputs = '0,0,1'; require = 'integrity'; \
        faults = 'omission'; max-flips = 1; protect = 'parity'";
    let verdict = violation(quorate_built_in::catalogue(), Method::Check, keys);
    let mut kinds = Vec::from_iter(trace(&verdict).header.faulty.iter().map(|one| one.kind.name()));
    kinds.sort_unstable();
    assert_eq!(kinds, ["crash", "omission"], "{verdict}");
}

/// With one flip, p1 decides only if the link repeats the message and damages the second copy. The
/// simulator cannot make that run, and its replay was once reported as a defect of the program.
#[test]
fn a_flip_in_one_copy_of_a_message_is_neither_a_proof_nor_a_defect() {
    let ask = |no_duplicates: bool| {
        let keys = format!(
            "protocol = 'toy'; n = 2; f = 0; inputs = '0,-'; require = 'uniform-agreement'; \
             faults = 'none'; links = 'lossy'; max-flips = 1; max-timeouts = 0; \
             no-duplicates = {no_duplicates}"
        );
        let question = keys.replace("; ", "\n").parse::<Question>().expect(&keys);
        quorate::ask(&catalogue_with(Behaviour::NeedsTwo), &question.method(Method::Check))
            .expect(&keys)
    };
    let verdict = ask(false);
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("one copy of a duplicated message"), "{verdict}");
    assert!(ask(true).violated().is_empty() && !ask(true).to_string().contains("one copy"));
}

/// Each ball renews its receiver's timer, so a weakly fair cycle needs no timeout. A strongly fair
/// one does, and the search for it once took another renewal in place of the timeout.
#[test]
fn a_strongly_fair_lasso_takes_a_timer_that_is_renewed() {
    let timeouts_in_cycle = |fairness: &str| {
        let keys = format!(
            "f = 0; inputs = '0,-'; require = 'termination'; faults = 'none'; untimed = true; \
             timing = 'asynchronous'; links = 'strong'; max-timeouts = 1; fairness = '{fairness}'"
        );
        let verdict =
            violation_by(Behaviour::PingPong { balls: 1, has_timer: true }, Method::Check, &keys);
        let Trace { header, events, .. } = trace(&verdict);
        let start = header.time.as_ref().and_then(|time| time.plan.cycle_start);
        assert!(start.is_some(), "{verdict}");
        let fires = |event: &&Event| matches!(event.kind, EventKind::Timer { .. });
        let cycle = || events.iter().filter(fires).filter(|event| event.at >= start);
        [0, 1].map(|process| cycle().any(|event| event.process == process))
    };
    assert_ne!(timeouts_in_cycle("weak"), [true, true]);
    assert_eq!(timeouts_in_cycle("strong"), [true, true]);
}

/// Each process hears itself first, so the search drops both messages between them as obsolete. The
/// run that was shown once lost those two, although only one loss was allowed.
#[test]
fn a_message_that_is_ignored_is_not_shown_as_one_more_loss() {
    let keys = "f = 0; inputs = '0,1'; require = 'termination'; faults = 'none'; untimed = true; \
        timing = 'asynchronous'; links = 'lossy'; max-losses = 1";
    let verdict = violation_by(Behaviour::HearsOnce, Method::Check, keys);
    assert_eq!(Vec::from_iter(receipts(&verdict).map(|event| event.process)), [1, 0], "{verdict}");
}

/// A reliable FIFO link skips a message only if its sender crashes and may restart. The shortest
/// run ends before any restart, so its scenario was once read as crash-stop, and refused.
#[test]
fn a_scenario_shows_that_processes_restart_if_a_fifo_link_skips() {
    let keys = "f = 1; inputs = '0,-'; require = 'uniform-agreement'; faults = 'crash'; \
        untimed = true; timing = 'asynchronous'; links = 'reliable'; fifo = true; \
        max-crashes = 1; max-restarts = 1";
    let verdict = violation_by(Behaviour::SendsTwo, Method::Check, keys);
    let has = |is_it: fn(&EventKind) -> bool| trace(&verdict).events.iter().any(|e| is_it(&e.kind));
    assert!(has(|kind| matches!(kind, EventKind::Lost { .. })), "{verdict}");
    assert!(!has(|kind| matches!(kind, EventKind::Restart { .. })), "{verdict}");
    assert!(verdict.to_string().contains("\nrestart p0@"), "{verdict}");
}

/// An endless run is given up after a number of events. Here several balls arrive at each instant,
/// and the run once ended among them, which no `until` of a scenario can repeat. The two numbers of
/// balls are coprime, so that the number of events does not fall between instants for both.
#[test]
fn a_run_that_is_given_up_ends_between_two_instants() {
    for balls in [7, 11] {
        let keys = "f = 0; inputs = '0,-'; require = 'termination'; faults = 'none'; \
            timing = 'synchronous'; links = 'reliable'; delay = '5ms'";
        let verdict =
            violation_by(Behaviour::PingPong { balls, has_timer: false }, Method::Run, keys);
        let end = receipts(&verdict).last().expect("balls arrive").at;
        assert_eq!(receipts(&verdict).filter(|event| event.at == end).count(), usize::from(balls));
    }
}
