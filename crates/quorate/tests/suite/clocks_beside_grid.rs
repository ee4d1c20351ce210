//! Compares the search with clocks with a brute force over a grid of times, on generated protocols.
//!
//! The brute force shares nothing with the search. It lets time pass tick by tick, and a process
//! that pauses within a step really stays in that step while the others go on.

use std::collections::{BTreeSet, HashSet};
use std::sync::{Arc, Mutex};

use quorate::prelude::*;
use quorate_seeds::seeds;

const HANDLERS: usize = 4;
const DELAY_MS: i64 = 2;

/// Cases with an outcome that needs a late boot, a resolution, a pause between two timers, one
/// between a message and a timer, and one after the last timer.
const NEEDY_SEEDS: [u64; 5] = [2, 44, 77, 3142, 8149];

/// For each process, the handlers that it has run, each with the answer to its comparison.
type Logs = [Vec<(u8, bool)>; 2];

/// An instant that a handler can use. The first two are the present until they have a value.
#[derive(Clone, Copy, Debug)]
enum Operand {
    Stored,
    Received,
    Now,
}

/// What makes a handler run.
#[derive(Clone, Copy, Debug)]
enum Trigger {
    Message(Operand),
    After(i64),
    At(Operand, i64),
}

/// A handler compares `left` with `right` plus some time, and may store an instant. Its parent
/// triggers it, perhaps only after one answer.
#[derive(Clone, Copy, Debug)]
struct Handler {
    parent: usize,
    only_after: Option<bool>,
    trigger: Trigger,
    /// Whether its parent sets its timer after the messages, and not before them.
    is_set_last: bool,
    left: Operand,
    right: Operand,
    ms: i64,
    is_strict: bool,
    stores: Option<Operand>,
}

#[derive(Debug)]
struct Case {
    handlers: Vec<Handler>,
    has_drift: bool,
    pause_ms: i64,
    skew_ms: i64,
    resolution_ms: i64,
    /// If this is given, the first two handlers are the boots, which may be late by so much.
    /// Otherwise the first handler serves a request.
    boots_ms: Option<i64>,
}

/// What a handler does after it has read its clock. Its process may pause before each effect.
enum Effect {
    Timer(usize, Trigger),
    /// Its messages leave, and its new state can be seen.
    Commit(Vec<(usize, Operand)>),
}

impl Case {
    fn new(seed: u64) -> Self {
        let mut state = seed;
        let mut below = |bound: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % bound
        };
        let operands = [Operand::Stored, Operand::Received, Operand::Now];

        let mut handlers = Vec::new();
        for index in 0..HANDLERS {
            let (operand, ms) = (operands[below(3)], below(4) as i64);
            let message = Trigger::Message(operand);
            let left = below(3);
            handlers.push(Handler {
                parent: below(index.max(1)),
                only_after: [None, None, None, Some(true), Some(false)][below(5)]
                    .filter(|_| index > 1),
                trigger: [message, message, Trigger::After(ms), Trigger::At(operand, ms)][below(4)],
                is_set_last: below(3) > 0,
                left: operands[left],
                right: operands[(left + 1 + below(2)) % 3],
                ms: (below(4) as i64) * if left == 2 { 1 } else { -1 },
                is_strict: below(2) == 0,
                stores: [None, Some(Operand::Now), Some(Operand::Now), Some(Operand::Received)]
                    [below(4)],
            });
        }
        Self {
            handlers,
            has_drift: seed % 3 == 2,
            pause_ms: below(2) as i64,
            skew_ms: below(2) as i64,
            resolution_ms: [0, 0, 1][below(3)],
            boots_ms: [None, None, None, Some(0), Some(1), Some(3)][below(6)],
        }
    }

    fn of(setup: &Setup) -> Self {
        Self::new(setup.text("case").and_then(|seed| seed.parse().ok()).unwrap_or(0))
    }

    /// Returns what a handler does, in order, if its comparison has this answer.
    fn effects(&self, parent: usize, answer: bool) -> Vec<Effect> {
        let (mut first, mut messages, mut last) = (Vec::new(), Vec::new(), Vec::new());
        let roots = if self.boots_ms.is_some() { 2 } else { 1 };
        for (index, child) in self.handlers.iter().enumerate().skip(roots) {
            if child.parent != parent || child.only_after == Some(!answer) {
                continue;
            }
            match child.trigger {
                Trigger::Message(operand) => messages.push((index, operand)),
                trigger if child.is_set_last => last.push(Effect::Timer(index, trigger)),
                trigger => first.push(Effect::Timer(index, trigger)),
            }
        }

        // Without a message, nothing shows the new state before the step has ended.
        if messages.is_empty() {
            first.append(&mut last);
        }
        first.push(Effect::Commit(messages));
        first.append(&mut last);
        first
    }

    fn question(&self, seed: u64) -> Question {
        let drift = if self.has_drift { 50 } else { 0 };
        let Self { pause_ms, skew_ms, resolution_ms, .. } = self;
        let clocks = format!(
            "drift={drift}%,pause={pause_ms}ms,skew={skew_ms}ms,resolution={resolution_ms}ms,\
             boots={}ms",
            self.boots_ms.unwrap_or(0)
        );
        Question::new(2, 0)
            .inputs([if self.boots_ms.is_some() { "-" } else { "0" }, "-"])
            .set("case", seed)
            .max_crashes(0)
            .links(Links::Reliable)
            .timing(Timing::Synchronous)
            .script(format!("delay 0ms..{DELAY_MS}ms").parse().expect("it is a script"))
            .clocks(clocks.parse().expect("they are clocks"))
    }
}

#[derive(Clone, Default, Data)]
struct Generated {
    stored: Option<Instant>,
    log: Vec<(u8, bool)>,
}

impl Generated {
    fn run(&mut self, index: u8, received: Option<Instant>, cx: &mut Context<'_, Self>) {
        let case = Case::of(cx.config);
        let handler = case.handlers[usize::from(index)];
        let (now, stored) = (cx.now(), self.stored);
        let value = |operand| match operand {
            Operand::Stored => stored.unwrap_or(now),
            Operand::Received => received.unwrap_or(now),
            Operand::Now => now,
        };

        let ticks = 1_000 * handler.ms.unsigned_abs();
        let right = if handler.ms < 0 {
            value(handler.right) - ticks
        } else {
            value(handler.right) + ticks
        };
        let answer = if handler.is_strict {
            value(handler.left) < right
        } else {
            value(handler.left) <= right
        };
        self.log.push((index, answer));
        self.stored = handler.stores.map(value).or(stored);

        for effect in case.effects(index.into(), answer) {
            match effect {
                Effect::Commit(messages) => {
                    for (child, operand) in messages {
                        cx.send(Process(1 - cx.me.0), (child as u8, value(operand)));
                    }
                }
                Effect::Timer(child, Trigger::After(ms)) => {
                    cx.set_timer(child as u8, 1_000 * ms as u64)
                }
                Effect::Timer(child, Trigger::At(operand, ms)) => {
                    cx.set_timer_at(child as u8, value(operand) + 1_000 * ms as u64)
                }
                Effect::Timer(_, Trigger::Message(_)) => unreachable!("a message is no timer"),
            }
        }
    }
}

impl Protocol for Generated {
    type Problem = Unspecified;
    type Message = (u8, Instant);
    type Config = Setup;
    type Timer = u8;
    type Stable = ();

    fn configure(setup: &Setup) -> Result<Setup, String> {
        Ok(setup.clone())
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut process = Self::default();
        if Case::of(cx.config).boots_ms.is_some() {
            process.run(cx.me.0 as u8, None, cx);
        }
        process
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.run(0, None, cx);
    }

    fn on_message(&mut self, _: Process, (index, sent): (u8, Instant), cx: &mut Context<'_, Self>) {
        self.run(index, Some(sent), cx);
    }

    fn on_timer(&mut self, index: u8, cx: &mut Context<'_, Self>) {
        self.run(index, None, cx);
    }
}

/// A handler that is to run. Its times count down, in ticks of the grid.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Pending {
    handler: usize,
    process: usize,
    received: Option<i64>,
    /// What the clock must show, for a timer that is not due yet.
    deadline: Option<i64>,
    /// Whether it is a timer that cannot be due yet, because its parent has not committed.
    is_held: bool,
    /// Whether it was sent in this very tick.
    is_new: bool,
    /// The ticks by which its step must end. They are `None` while its timer runs, and while its
    /// message waits for a late boot.
    ticks_left: Option<i64>,
    /// What it has read and what was stored, once it has begun.
    reading: Option<i64>,
    stored: Option<i64>,
    effects_done: usize,
}

/// A tick of the grid is two units of a clock, so that a drift of 50% gives whole units.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct World {
    clocks: [i64; 2],
    stored: [Option<i64>; 2],
    is_booting: [bool; 2],
    pending: Vec<Pending>,
    logs: Logs,
}

struct Grid<'a> {
    case: &'a Case,
    ticks_per_ms: i64,
}

impl Grid<'_> {
    fn outcomes(&self) -> BTreeSet<Logs> {
        let mut stack = self.first_worlds();
        let mut seen = HashSet::new();
        while let Some(world) = stack.pop() {
            if seen.insert(self.since_now(&world)) && !world.pending.is_empty() {
                stack.extend(self.ticks(&world));
                stack.extend(
                    (0..world.pending.len()).filter_map(|index| self.advance(&world, index)),
                );
            }
        }

        // Predicates are evaluated once all boots have ended.
        let booted = seen.into_iter().filter(|world| world.is_booting == [false; 2]);
        booted.map(|world| world.logs).collect()
    }

    fn first_worlds(&self) -> Vec<World> {
        let has_boots = self.case.boots_ms.is_some();
        let late_ms = self.case.boots_ms.unwrap_or(0) + self.case.pause_ms;
        let root = |process| Pending {
            handler: process,
            process,
            ticks_left: Some(late_ms * self.ticks_per_ms),
            ..Pending::default()
        };

        let skew = self.units(self.case.skew_ms);
        let mut worlds = Vec::new();
        for phase in (0..self.resolution()).step_by(2) {
            for offset in (-skew..=skew).step_by(2) {
                worlds.push(World {
                    clocks: [phase, phase + offset],
                    is_booting: [has_boots; 2],
                    pending: (0..=usize::from(has_boots)).map(root).collect(),
                    ..World::default()
                });
            }
        }
        worlds
    }

    fn units(&self, ms: i64) -> i64 {
        2 * self.ticks_per_ms * ms
    }

    fn resolution(&self) -> i64 {
        self.units(self.case.resolution_ms).max(1)
    }

    fn rounded(&self, clock: i64) -> i64 {
        clock - clock.rem_euclid(self.resolution())
    }

    fn pause(&self) -> i64 {
        self.case.pause_ms * self.ticks_per_ms
    }

    /// Returns a world with all clocks and instants moved, so that the first clock reads 0.
    fn since_now(&self, world: &World) -> World {
        let now = self.rounded(world.clocks[0]);
        let mut world = world.clone();
        let instants = (world.pending.iter_mut()).flat_map(|step| {
            [&mut step.received, &mut step.deadline, &mut step.reading, &mut step.stored]
        });
        for instant in instants.chain(&mut world.stored).flatten().chain(&mut world.clocks) {
            *instant -= now;
        }
        world
    }

    /// Returns the worlds one tick later.
    fn ticks(&self, world: &World) -> Vec<World> {
        let rates =
            if self.case.has_drift { vec![[1, 3], [3, 1], [1, 1], [3, 3]] } else { vec![[2, 2]] };
        let after = |rates: [i64; 2]| {
            let mut next = world.clone();
            next.clocks = [0, 1].map(|who| world.clocks[who] + rates[who]);
            for pending in next.pending.iter_mut().filter(|pending| !pending.is_held) {
                pending.is_new = false;
                pending.ticks_left = pending.ticks_left.map(|ticks| ticks - 1);
                let clock = next.clocks[pending.process];
                if let Some(deadline) = pending.deadline.take_if(|deadline| *deadline <= clock) {
                    // A timer that is due between two ticks is not on the grid.
                    pending.ticks_left = Some(if deadline == clock { self.pause() } else { -1 });
                }
            }
            let is_in_time =
                next.pending.iter().all(|pending| pending.ticks_left.is_none_or(|it| it >= 0));
            let is_close = (next.clocks[0] - next.clocks[1]).abs() <= self.units(self.case.skew_ms);
            (is_in_time && is_close).then_some(next)
        };
        rates.into_iter().filter_map(after).collect()
    }

    /// Lets a handler read its clock, or if it has done so, lets its next effect take place.
    fn advance(&self, world: &World, index: usize) -> Option<World> {
        let step = &world.pending[index];
        let process = step.process;
        let clock = world.clocks[process];
        let mut next = world.clone();

        let Some(now) = step.reading else {
            let is_busy =
                world.pending.iter().any(|it| it.process == process && it.reading.is_some());
            let is_before_boot = world.is_booting[process] && step.handler != process;
            let begun = &mut next.pending[index];
            (begun.reading, begun.stored) = (Some(self.rounded(clock)), world.stored[process]);
            begun.ticks_left = Some(step.ticks_left?.min(self.pause()));
            return (!is_busy && !is_before_boot && !step.is_new).then_some(next);
        };

        let handler = self.case.handlers[step.handler];
        let value = |operand| match operand {
            Operand::Stored => step.stored.unwrap_or(now),
            Operand::Received => step.received.unwrap_or(now),
            Operand::Now => now,
        };
        let right = value(handler.right) + self.units(handler.ms);
        let answer = value(handler.left) < right + i64::from(!handler.is_strict);

        let effects = self.case.effects(step.handler, answer);
        next.pending[index].effects_done += 1;
        if step.effects_done + 1 == effects.len() {
            next.pending.remove(index);
        }

        match &effects[step.effects_done] {
            &Effect::Timer(handler, trigger) => {
                let deadline = match trigger {
                    Trigger::After(ms) => clock + self.units(ms),
                    Trigger::At(operand, ms) => value(operand) + self.units(ms),
                    Trigger::Message(_) => unreachable!("a message is no timer"),
                };
                let deadline = Some(deadline);
                let timer =
                    Pending { handler, process, deadline, is_held: true, ..Pending::default() };
                next.pending.push(timer);
            }
            Effect::Commit(messages) => {
                next.logs[process].push((step.handler as u8, answer));
                next.stored[process] = handler.stores.map(value).or(step.stored);
                next.is_booting[process] = false;
                next.pending.extend(messages.iter().map(|&(handler, operand)| Pending {
                    handler,
                    process: 1 - process,
                    received: Some(value(operand)),
                    is_new: true,
                    ..Pending::default()
                }));
            }
        }

        let is_commit = |effect: &Effect| matches!(effect, Effect::Commit(_));
        if effects[..=step.effects_done].iter().any(is_commit) {
            self.release(&mut next, process);
        }
        next.pending.sort_by_key(|pending| pending.handler);
        Some(next)
    }

    /// Starts to count for the timers of a process, and for all messages that need not wait.
    fn release(&self, world: &mut World, process: usize) {
        for pending in &mut world.pending {
            if pending.is_held && pending.process == process {
                pending.is_held = false;
                let has_expired = pending.deadline.take_if(|at| *at <= world.clocks[process]);
                pending.ticks_left = has_expired.map(|_| self.pause());
            }

            let waits = world.is_booting[pending.process] && self.case.boots_ms > Some(0);
            if pending.received.is_some() && !waits {
                pending.ticks_left.get_or_insert(DELAY_MS * self.ticks_per_ms + self.pause());
            }
        }
    }
}

fn logs_of(state: &State<'_, Generated>) -> Logs {
    [0, 1]
        .map(|who| state.process(Process(who)).map_or_else(Vec::new, |process| process.log.clone()))
}

/// Returns the outcomes that the zones contain.
fn searched_outcomes(question: &Question) -> BTreeSet<Logs> {
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let collected = Arc::clone(&seen);
    let subject = protocol::<Generated>().invariant("collects", move |state| {
        collected.lock().expect("no thread panics").insert(logs_of(state));
        true
    });
    let verdict = subject.check(question).expect("the question is valid");
    let outcomes = seen.lock().expect("no thread panics").clone();

    // If the boots are the only steps, no step changes what the invariant reads.
    let only_boots = outcomes.iter().all(|logs| logs.iter().all(|log| log.len() == 1));
    let expected = if only_boots { Outcome::NotTested } else { Outcome::Proved };
    assert_eq!(verdict.outcome, expected, "{verdict}");
    outcomes
}

#[test]
fn the_search_has_the_outcomes_of_a_brute_force() {
    let mut counts = [0; 3];
    for seed in seeds(12, 150).chain(NEEDY_SEEDS) {
        let case = Case::new(seed);
        let question = case.question(seed);
        let real =
            Grid { case: &case, ticks_per_ms: if case.has_drift { 1 } else { 2 } }.outcomes();
        let searched = searched_outcomes(&question);
        assert!(
            real.is_subset(&searched),
            "seed {seed}: {case:?}\n{:?}",
            real.difference(&searched)
        );

        let mut finer = [(4, None), (6, None), (8, None)];
        for logs in searched {
            let unwanted = logs.clone();
            let subject =
                protocol::<Generated>().invariant("never", move |state| logs_of(state) != unwanted);
            let verdict = subject.check(&question).expect("the question is valid");
            let is_violated = verdict.outcome == Outcome::Violated;
            counts[usize::from(is_violated)
                + usize::from(verdict.outcome != Outcome::Inconclusive)] += 1;

            // With drift, the grid has only some of the runs, and the search may leave one open.
            if case.has_drift {
                let is_proved = !is_violated && verdict.outcome != Outcome::Inconclusive;
                assert!(!is_proved || !real.contains(&logs), "seed {seed}: {case:?}\n{verdict}");
                continue;
            }

            // Several messages within one millisecond need a finer grid. Whatever a coarser grid
            // has is real, so only a violation is looked for on the finer ones.
            // A zone does not know that all rounded readings lie on one lattice.
            let is_open = verdict.outcome == Outcome::Inconclusive && case.resolution_ms > 0;
            let mut is_real = real.contains(&logs);
            for (ticks_per_ms, outcomes) in &mut finer {
                if is_violated && !is_real {
                    let grid = Grid { case: &case, ticks_per_ms: *ticks_per_ms };
                    is_real = outcomes.get_or_insert_with(|| grid.outcomes()).contains(&logs);
                }
            }
            assert!(
                is_violated == is_real || is_open,
                "seed {seed}: {case:?}\n{logs:?}\n{verdict}"
            );
        }
    }

    let [open, proved, violated] = counts;

    assert!(10 * open < violated, "{open} open, {proved} proved, {violated} violated");
}
