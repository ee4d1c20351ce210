//! Runs a subclass of `quorate.Protocol` on the engines, by implementing their trait `Protocol`.
//!
//! Each event becomes a [`Call`] of a Python handler. Its [`Step`], which a table caches, has the
//! new state and a list of *effects*, such as messages and timers. Those are then given to the
//! engine's context, just as a handler in Rust would do.
//!
//! - A state is a pair of trees: the *volatile* attributes, and the *durable* ones on the disk.
//! - A *draw* is a result that the engine decides, such as a random choice, a new ballot or a
//!   reading of the clock.
//! - An *action* is a step that a process may take by itself. It is *enabled* if it would have an
//!   effect. The engines deliver it like a timer.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use quorate::internal::ROUND_BEYOND_BOUNDS;
use quorate::kernel::{
    Action, Ballot, ByzantineContext, Context, Domain, Fairness, Figure, Footprint, Group, Lemma,
    LieSpace, Process, Protocol, Request, Setup, Snapshot, TimerStart, Value, Variable, engine,
};
use quorate::trace::drawing::CODE;

use crate::call::{Call, Handler};
use crate::declaration::{Declaration, Property};
use crate::failed_calls;
use crate::instants::{answer, comparison_of, reading_of, result_of};
use crate::problems::{PythonProblem, process};
use crate::state::{Attributes, Disk};
use crate::statics::leak;
use crate::steps::{ByAddress, Step, StepTable};
use crate::tree::{Kind, Tree};
use crate::waiting::{FRAMES, HISTORY, waiting_lines};

type Config = ByAddress<StepTable>;

/// An action with more branches than this counts as enabled.
const BRANCHES_MAX: usize = 10_000;

/// A tick of the engines is a microsecond.
const TICKS_PER_MS: u64 = 1_000;

/// The suffix that tells an action from a timer of the same name. It is not shown.
const ACTION: &str = "#action";

/// The attribute that names the actions by which waiting handlers go on, as in
/// `_api/remote_calls.py`.
const RESUMABLE: &str = "(resumable)";

/// The attribute that names the actions which may never be taken, as in
/// `_execution/replay/states.py`.
const OPTIONAL: &str = "(optional)";

/// The attribute of a replayed process that has left the bounds of a search, as in
/// `_execution/replay/states.py`.
const BEYOND_BOUNDS: &str = "(beyond bounds)";

/// The attributes with what each handler waits for, and with the calls that have timed out.
const WAITING: &str = "(waiting)";
const ABANDONED: &str = "(abandoned)";

/// Returns the number of calls whose replies have not come, in the volatile attributes `state`.
fn open_calls(state: &Tree) -> usize {
    let mut count = state.attribute(ABANDONED).map_or(0, |calls| calls.children().len());
    for [_, wait] in state.attribute(WAITING).map_or(&[][..], Tree::entries) {
        let length = |name| wait.field(name).expect("a `Wait` has this field").children().len();
        count += length("calls") - length("results") - length("failed");
    }
    count
}

/// Returns the attribute `round`, or 0 if there is none that is a number.
fn round_of(state: &[Tree; 2]) -> u32 {
    let round = state.iter().find_map(|part| part.attribute("round")).and_then(Tree::number);
    round.map_or(0, |round| round.clamp(0, (ROUND_BEYOND_BOUNDS - 1).into()) as u32)
}

/// Returns the round to report after a handler, given the one `reported` before it.
///
/// A search drops a step that reports a round beyond its bound. A handler often decides and enters
/// the next round at once, and that decision must be judged. So only a step that has begun beyond
/// the bound reports that. The messages of a process to itself belong to the step that sent them.
fn reported_round(reported: u32, call: &Call, step: &Step, bound: Option<u16>) -> u32 {
    if step.state[0].attribute(BEYOND_BOUNDS).is_some() {
        return ROUND_BEYOND_BOUNDS;
    }

    let after = round_of(&step.state);
    let Some(bound) = bound.map(u32::from) else { return after };
    if reported > bound {
        return reported;
    }

    let before = round_of(&call.state);
    let is_from_itself =
        call.handler == Handler::Message && call.arguments[0] == Tree::Process(call.me);
    if before > bound && !is_from_itself && call.handler != Handler::Start {
        return before;
    }
    after.min(bound)
}

/// Returns the call of a handler, with the volatile attributes `state` and the disk of `cx`.
fn call_in<Q: PythonProblem>(
    handler: Handler,
    arguments: Vec<Tree>,
    state: &Attributes<Q>,
    cx: &Context<'_, Attributes<Q>>,
) -> Call {
    let table = &cx.config.0;
    let mut disk = &cx.stable().0;
    // With roles, a disk is empty until the first boot has stored the first values.
    if disk.children().is_empty() {
        disk = &table.declaration.role_of(cx.me, table.group).durable.get().0;
    }

    let mut call = Call::new(handler, cx.me, &state.0, arguments);
    call.state[1] = disk.clone();
    call
}

/// Returns true if a call changes or sends anything, with some results of its choices.
///
/// An action for which it is false is not offered. That loses no run, because such an action would
/// lead back to the same state. So wherever the answer is not known, it is true.
fn has_effect<Q: PythonProblem>(call: Call, cx: &Context<'_, Attributes<Q>>) -> bool {
    let mut branches = vec![call];
    for _ in 0..BRANCHES_MAX {
        let Some(mut call) = branches.pop() else { return false };
        let step = cx.config.0.step(&call);
        let is_idle = step.state == call.state
            && step.exception.is_none()
            && step.effects.children().is_empty();
        if !is_idle {
            return true;
        }
        cx.cover(&step.points);

        // The first draw that was only guessed may have an effect with another result.
        let Some(draw @ (method, options, _)) = call.open_draw(&step.draws) else { continue };
        if let Some(comparison) = comparison_of(draw) {
            call.answers.push(answer(comparison));
            branches.push(call);
            continue;
        }
        if !matches!(&**method, "choose" | "any_of") {
            // What follows a new ballot or a reading depends on the one that the engine gives.
            return true;
        }
        for result in 0..*options {
            let mut branch = call.clone();
            branch.choices.push(result);
            branches.push(branch);
        }
    }
    true
}

/// Returns the step of a call in which each draw has the result that the engine gives. Those
/// results are added to the call.
///
/// A Python handler cannot stop to ask the engine, so it guesses each result that it is not given.
/// If the engine draws another, the handler is run again with that one. It guesses no time, so it
/// is run again after each reading of its clock and each comparison of instants.
fn step_with_draws<Q: PythonProblem>(
    call: &mut Call,
    cx: &mut Context<'_, Attributes<Q>>,
) -> Arc<Step> {
    let table = &cx.config.0;
    let mut step = table.step(call);
    while let Some(draw @ &(ref method, operand, guess)) = call.open_draw(&step.draws) {
        if let Some(comparison) = comparison_of(draw) {
            call.answers.push(answer(comparison));
            step = table.step(call);
            continue;
        }
        if let Some(reading) = reading_of(method, operand) {
            call.choices.push(result_of(cx.read_clock(reading)));
            step = table.step(call);
            continue;
        }

        let above = engine::ballot_with_key(operand);
        let result = match &**method {
            "choose" => cx.choose(operand as u32).into(),
            "any_of" => cx.any_of(operand as u32).into(),
            "common_coin" => cx.common_coin(operand).into(),
            "ballot_above" => engine::ballot_key(cx.ballot_above(above)),
            "epoch_above" => engine::ballot_key(cx.epoch_above(engine::epoch_of(above)).into()),
            _ => unreachable!("the package has no other draws"),
        };

        call.choices.push(result);
        if result != guess {
            step = table.step(call);
        }
    }
    step
}

/// Gives the engine one effect: its name and its operands, as `_api/classes.py` has recorded them.
fn apply_effect<Q: PythonProblem>(effect: &[Tree], cx: &mut Context<'_, Attributes<Q>>) {
    match (effect[0].text(), &effect[1..]) {
        ("send", [to, message]) => {
            cx.send(process(to), message.clone());
            failed_calls::may_reset(process(to), message, cx);
        }
        ("broadcast", [message]) => cx.broadcast(message.clone()),
        ("output", [output]) => cx.output(Q::output(output)),
        ("set_timer", [name, Tree::Int(ticks), start @ ..]) => {
            set_timer(name, *ticks as u64, start, cx);
        }
        ("set_timer_between", [name, Tree::Int(min_ms), Tree::Int(max_ms), start @ ..]) => {
            let ticks = cx.choose_duration(*min_ms as u64..=*max_ms as u64, TICKS_PER_MS);
            set_timer(name, ticks, start, cx);
        }
        ("set_timer_at", [name, Tree::Instant(variable, ticks), start @ ..]) => {
            let ticks = cx.ticks_until(engine::instant(*variable, *ticks));
            set_timer(name, ticks, start, cx);
        }
        ("cancel_timer", [name]) => cx.cancel_timer(name.with_plain_ints()),
        _ => unreachable!("the package has no other effects"),
    }
}

/// Sets a timer. In a model with clocks, `start` says where the handler has set it.
fn set_timer<Q: PythonProblem>(
    name: &Tree,
    ticks: u64,
    start: &[Tree],
    cx: &mut Context<'_, Attributes<Q>>,
) {
    // Names that are equal in Python, such as p0 and 0, are one timer.
    let name = name.with_plain_ints();
    let &[Tree::Int(sends), Tree::Int(outputs), Tree::Int(readings), Tree::Int(rank)] = start
    else {
        return cx.set_timer(name, ticks);
    };
    let (sends, outputs, readings) = (sends as usize, outputs as usize, Some(readings as usize));
    cx.set_timer_from(name, ticks, TimerStart { sends, outputs, readings, rank: rank as usize });
}

/// Runs a handler and applies its effects. Returns the volatile state afterwards.
fn handle<Q: PythonProblem>(
    handler: Handler,
    arguments: Vec<Tree>,
    previous: &Attributes<Q>,
    cx: &mut Context<'_, Attributes<Q>>,
) -> Attributes<Q> {
    let table = &cx.config.0;
    let mut call = call_in(handler, arguments, previous, cx);
    let step = step_with_draws(&mut call, cx);

    // If the handler has raised an exception, `take` unwinds. A report needs its lines even then.
    let (variables_read, variables_set) = step.footprint;
    cx.touch(variables_read, variables_set);
    cx.draw(CODE, || Figure::Text(table.lines(&call, &step).into()));
    let may_wait = |state: &Tree| state.attribute(FRAMES).or(state.attribute(HISTORY)).is_some();
    if may_wait(&previous.0) || may_wait(&step.state[0]) {
        cx.draw(quorate_diagram::WAITING, || Figure::Text(waiting_lines(table, &step.state[0])));
    }
    if cx.needs_footprint() {
        cx.touch_entries(step.entries);
        cx.draw(Figure::USES, || Figure::Text(table.uses(&call)));
    }
    table.take(&call, &step);
    cx.cover(&step.points);

    // All durable changes are one record, which is stored before any message of the step leaves.
    let [volatile, durable] = &step.state;
    let disk = &cx.stable().0;
    if disk != durable {
        let changed = durable.entries().iter().filter(|entry| !disk.entries().contains(entry));
        cx.persist(Tree::dict(changed.cloned()));
    }
    for effect in step.effects.children() {
        apply_effect(effect.children(), cx);
    }

    let mut state = Attributes::new(volatile.clone());
    state.1 = reported_round(previous.1, &call, &step, table.rounds_bound);
    state
}

/// Returns the timer by which the engines deliver an action. It is an object without content, of a
/// class whose name no timer of a user can have.
fn action_timer(name: &str) -> Tree {
    let class = Tree::Text(format!("{name}{ACTION}").into());
    Tree::node(Kind::Object, vec![class, Tree::None])
}

/// Returns the name of the action that a timer stands for, or `None` for a real timer.
fn action_of(timer: &Tree) -> Option<&str> {
    if timer.kind() != Some(Kind::Object) {
        return None;
    }
    timer.children().first()?.text().strip_suffix(ACTION)
}

impl<Q: PythonProblem> Protocol for Attributes<Q> {
    type Problem = Q;
    type Config = Config;
    type Message = Tree;
    type Timer = Tree;
    type Stable = Disk;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        handle(Handler::Start, Vec::new(), &Self::default(), cx)
    }

    fn on_input(&mut self, input: Q::Input, cx: &mut Context<'_, Self>) {
        *self = handle(Handler::Input, vec![Tree::Value(Q::value(&input))], self, cx);
    }

    fn on_message(&mut self, from: Process, message: Tree, cx: &mut Context<'_, Self>) {
        if failed_calls::fails_unserved(from, &message, cx) {
            return;
        }
        *self = handle(Handler::Message, vec![Tree::Process(from), message], self, cx);
    }

    fn on_timer(&mut self, timer: Tree, cx: &mut Context<'_, Self>) {
        *self = match action_of(&timer) {
            Some(name) => handle(Handler::Action, vec![Tree::Text(name.into())], self, cx),
            None => handle(Handler::Timer, vec![timer], self, cx),
        };
    }

    /// Returns the enabled actions: those of the class, and those that resume a waiting handler.
    fn actions(&self, cx: &Context<'_, Self>) -> Vec<Action<Tree>> {
        let mut enabled = Vec::new();
        let mut offer = |name: &str, fairness: Fairness| {
            let call = call_in(Handler::Action, vec![Tree::Text(name.into())], self, cx);
            if has_effect(call, cx) {
                enabled.push(Action { id: action_timer(name), fairness });
            }
        };

        let table = &cx.config.0;
        for (name, fairness) in &table.declaration.role_of(cx.me, table.group).actions {
            let levels = [Fairness::Unfair, Fairness::Weak, Fairness::Strong];
            offer(name, levels[usize::from(*fairness)]);
        }

        // A handler that waits for a condition goes on in the end, if the condition stays true.
        for (attribute, fairness) in [(RESUMABLE, Fairness::OfTask), (OPTIONAL, Fairness::Unfair)] {
            for name in self.0.attribute(attribute).map_or(&[][..], Tree::children) {
                offer(name.text(), fairness);
            }
        }
        enabled
    }

    fn observations(config: &Config, group: Group) -> Q::Observations {
        Q::observations(config, group)
    }

    fn domain(config: &Config) -> Domain {
        config.0.domain
    }

    /// Gives each process its value `each` times, half a delay apart.
    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Q::Input>> {
        let each = setup.number("each", 1, 1, 100).expect("it was checked with the configuration");
        if !config.0.declaration.has_inputs {
            return Vec::new();
        }

        let mut requests = Vec::new();
        for repetition in 0..each {
            let at_ticks = repetition * setup.delay_ticks / 2;
            for request in Request::at_start(inputs.iter().map(|value| value.map(Q::input))) {
                requests.push(Request { at_ticks, ..request });
            }
        }
        requests
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        to: Process,
        _: Option<&Tree>,
    ) -> LieSpace<'a, Tree> {
        liar.config.0.lies((liar.me, to, 0), liar.keys, liar.received)
    }

    fn round(&self) -> u32 {
        self.1
    }

    /// Returns the largest ballot in the volatile attributes.
    fn ballot(&self) -> Ballot {
        engine::ballot_with_key(self.0.summary().ballot)
    }

    fn lemmas(config: &Config) -> Vec<Lemma<Self>> {
        (0..config.0.declaration.lemmas.len())
            .map(|index| Property::lemma(config.0.clone(), index))
            .collect()
    }

    fn has_footprints(config: &Config) -> bool {
        config.0.declaration.is_separable
    }

    fn makes_calls(config: &Config) -> bool {
        config.0.declaration.has_services
    }

    fn awaited_replies(&self, me: Process, config: &Config) -> Option<usize> {
        let table = &config.0;
        let role = table.declaration.role_of(me, table.group);
        (table.declaration.has_services && role.takes_only_replies).then(|| open_calls(&self.0))
    }

    fn variables(config: &Config, me: Process) -> Vec<Variable> {
        let declaration = &config.0.declaration;
        let role = declaration.role_of(me, config.0.group);

        // The last bit stands for all further attributes, and has no variable of its own.
        let mut variables = Vec::new();
        for name in declaration.variables.iter().take(Footprint::VARIABLES as usize - 1) {
            let attribute = Tree::Text(name.as_str().into());
            variables.push(Variable {
                name: leak(name),
                is_durable: role.is_durable(&attribute),
                is_table: declaration.variable(&attribute) & declaration.tables != 0,
                is_traced: true,
            });
        }
        variables
    }

    fn retain_entries(
        config: &Config,
        (memory, disk): &mut Snapshot<Self>,
        is_kept: &dyn Fn(Ballot) -> bool,
    ) {
        let declaration = &config.0.declaration;
        let keeps_key = |key: &Tree| match key.summary().ballot {
            0 => true,
            ballot => is_kept(engine::ballot_with_key(ballot)),
        };
        let filtered = |[name, value]: &[Tree; 2]| {
            let is_table = declaration.variable(name) & declaration.tables != 0;
            [name.clone(), if is_table { value.with_keys(&keeps_key) } else { value.clone() }]
        };

        memory.0 = Tree::dict(memory.0.entries().iter().map(filtered));
        disk.0 = Tree::dict(disk.0.entries().iter().map(filtered));
    }

    /// Replaces the attributes whose bits are in `variables`, in memory and on the disk. One that
    /// `from` lacks is removed.
    fn copy_variables(
        config: &Config,
        variables: u64,
        from: &Snapshot<Self>,
        to: &mut Snapshot<Self>,
    ) {
        if Self::has_footprints(config) {
            config.0.session.has_combined_states.store(true, Ordering::Relaxed);
        }

        let is_copied =
            |[name, _]: &&[Tree; 2]| config.0.declaration.variable(name) & variables != 0;
        let copy = |source: &Tree, target: &mut Tree| {
            let kept = target.entries().iter().filter(|entry| !is_copied(entry));
            let copied = source.entries().iter().filter(is_copied);
            *target = Tree::dict(kept.chain(copied).cloned());
        };

        let (source_memory, source_disk) = from;
        let (target_memory, target_disk) = to;
        copy(&source_memory.0, &mut target_memory.0);
        copy(&source_disk.0, &mut target_disk.0);
    }

    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        config.0.declaration.recovery_ms * TICKS_PER_MS
    }

    fn is_signed(config: &Config) -> bool {
        config.0.declaration.is_signed
    }

    /// Roles differ in their durable attributes, so there the first boot stores them.
    fn initial_stable(config: &Config) -> Disk {
        let Declaration { members, roles, .. } = &*config.0.declaration;
        Disk::new(if roles.is_empty() { members.durable.get().0.clone() } else { Tree::dict([]) })
    }
}
