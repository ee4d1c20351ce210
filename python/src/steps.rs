//! The table of steps: each distinct call of a Python handler is made once, for all engines.
//!
//! A *step* is a call of a handler with its result. States and messages are *trees*, which are
//! frozen Python values. Python is slow, but a search makes the same local call in very many global
//! states, so nearly all calls are answered from the table.
//!
//! A step is stored under what its handler has *read*. If that was not `self.me`, it serves every
//! process. If it was only the message of one sender, it serves every inbox with that message. This
//! is sound because handlers are deterministic: one that gets the same answers to all that it reads
//! takes the same path, and so reads nothing else. `reuse.rs` does the same for attributes.
//!
//! A *session* is one check. An error of the package stops it, and its verdict is then discarded.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use quorate::Exception;
use quorate::internal::CALLS_FAIL;
use quorate::kernel::{Domain, EntryUse, Group, LieSpace, Process, Setup, SigningKey, Value};
use rustc_hash::FxHashMap;

use crate::call::{Call, Draw, Handler, Outcome, Reads, TableUse};
use crate::codec::Frozen;
use crate::declaration::Declaration;
use crate::reuse::Templates;
use crate::session::Session;
use crate::statics::lock;
use crate::tree::{Kind, Tree};

/// The size of all steps of a message-passing protocol at which the table is emptied, in nodes of
/// their trees. A node takes up to 50 bytes, but most are shared.
const SIZE_MAX: u64 = 10_000_000;

/// The same if a forgotten step can mostly be made again without Python.
const SIZE_MAX_WITH_TEMPLATES: u64 = 1_500_000;

/// What a step takes besides its trees, in the same unit.
const STEP_SIZE: u64 = 10;

/// Reads the bytes of a set of points of `_design/coverage.py` as words.
pub(crate) fn words(points: &[u8]) -> Vec<u64> {
    points.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect()
}

/// One call of a handler with its result.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) call: Call,
    pub(crate) reads: Reads,
    /// The volatile and the durable attributes afterwards.
    pub(crate) state: [Tree; 2],
    /// A tuple of effects, each a tuple that begins with its name. For lies it is a set.
    pub(crate) effects: Tree,
    pub(crate) draws: Vec<Draw>,
    /// The exception that the handler raised, with its place.
    pub(crate) exception: Option<String>,
    /// The points of the code that the handler has covered, as a bit set.
    pub(crate) points: Vec<u64>,
    /// The variables that the handler has read and written, as in a `Footprint`.
    pub(crate) footprint: (u64, u64),
    pub(crate) entries: EntryUse,
    /// The caches of [`Step::lies`] and [`StepTable::lines`].
    lies: OnceLock<Vec<Tree>>,
    lines: OnceLock<String>,
}

impl Step {
    fn has_same_result(&self, other: &Self) -> bool {
        self.state == other.state
            && self.effects == other.effects
            && self.draws == other.draws
            && self.exception == other.exception
            && self.points == other.points
            && self.footprint == other.footprint
            && self.entries == other.entries
    }

    /// Returns the lies as scripts number them. Further orders of their dicts come last, so that a
    /// number means the same whether or not messages keep their order.
    fn lies(&self) -> &[Tree] {
        self.lies.get_or_init(|| {
            // Of the lies that differ only in order, the least is inserted last, and so stays.
            let mut first = BTreeMap::new();
            let mut further = Vec::new();
            for lie in self.effects.children().iter().rev() {
                let unordered = lie.with_plain_dicts(Tree::node);
                if let Some(displaced) = first.insert(unordered, lie.clone()) {
                    further.push(displaced);
                }
            }
            first.into_values().chain(further).collect()
        })
    }
}

/// Returns the volatile and the durable attributes together.
fn attributes(state: &[Tree; 2]) -> Tree {
    Tree::dict(state.iter().flat_map(Tree::entries).cloned())
}

/// Reports an exception of a handler to the engine, which catches it like a panic of a handler in
/// Rust.
pub(crate) fn raise(text: &str) -> ! {
    std::panic::resume_unwind(Box::new(Exception(text.into())))
}

/// What `Driver.step` returns: the state, the effects, the draws, the exception, the bits of the
/// reads, the bytes of the points, and the footprint.
type Returned = (Py<Frozen>, Py<Frozen>, Vec<Draw>, Option<String>, u64, Vec<u8>, Traced);

/// A `Footprint` of `_execution/interface.py`: the variables read and set, the keys of tables if
/// any were used, and whether a whole table was read.
type Traced = (u64, u64, Option<Py<Frozen>>, bool);

/// The steps that have been made.
#[derive(Default)]
struct StepIndex {
    /// The sets of reads that have occurred, by handler.
    reads: FxHashMap<Handler, Vec<Reads>>,
    by_call: FxHashMap<(Reads, Call), Arc<Step>>,
    in_order: Vec<Arc<Step>>,
    /// The size of those steps, as `SIZE_MAX` counts it.
    size: u64,
}

impl StepIndex {
    /// Returns a step that serves a call. What the handler would read is not known beforehand, so
    /// each set of reads that it has had is tried.
    fn find(&self, call: &Call) -> Option<Arc<Step>> {
        for reads in self.reads.get(&call.handler)? {
            if let Some(step) = self.by_call.get(&call.projected(*reads)) {
                return Some(Arc::clone(step));
            }
        }
        None
    }
}

/// The steps of one Python class in one group.
pub(crate) struct StepTable {
    pub(crate) session: Arc<Session>,
    pub(crate) declaration: Arc<Declaration>,
    pub(crate) group: Group,
    pub(crate) domain: Domain,
    /// The option `rounds`.
    pub(crate) rounds_bound: Option<u16>,
    /// Whether a call of a service may fail.
    pub(crate) fails_calls: bool,
    /// The parameters that are set.
    pub(crate) settings: Vec<(String, String)>,
    /// The `Driver` of `_execution/driver.py` that runs the handlers.
    driver: Py<PyAny>,
    index: Mutex<StepIndex>,
    templates: Mutex<Templates>,
    /// The number of calls that a template has served. One in `audit_interval` is made anyway.
    reuses: AtomicU64,
    audit_interval: u64,
}

impl StepTable {
    pub(crate) fn new(
        session: Arc<Session>,
        declaration: Arc<Declaration>,
        setup: &Setup,
        driver: Py<PyAny>,
        audit_interval: u64,
    ) -> Self {
        Self {
            session,
            declaration,
            group: setup.group,
            domain: setup.domain,
            rounds_bound: setup.rounds,
            fails_calls: setup.number(CALLS_FAIL, 0, 0, 1) == Ok(1),
            settings: setup.settings.clone(),
            driver,
            index: Mutex::default(),
            templates: Mutex::default(),
            reuses: AtomicU64::new(0),
            audit_interval,
        }
    }

    /// Returns the step of a call, or `None` if the session has stopped.
    pub(crate) fn try_step(&self, call: &Call) -> Option<Arc<Step>> {
        if self.session.is_stopped() {
            return None;
        }
        if let Some(step) = lock(&self.index).find(call) {
            return Some(step);
        }

        let is_traced = !self.declaration.variables.is_empty() && call.handler.is_of_process();
        if is_traced && let Some(step) = self.reused(call) {
            return Some(self.insert(step));
        }

        // No lock is held while Python runs. Two threads may make one step twice, which is harmless
        // because both get the same result.
        let outcome = self.session.call(|py| self.run(py, call))?;
        if is_traced {
            lock(&self.templates).insert(&self.declaration, call, &outcome);
        }
        Some(self.insert(self.step_of(call, outcome)))
    }

    /// Returns the step of a call without calling Python, if an earlier step has read the same.
    fn reused(&self, call: &Call) -> Option<Step> {
        let outcome = lock(&self.templates).find(&self.declaration, call)?;
        let step = self.step_of(call, outcome);

        // A handler that keeps a secret outside its attributes would make the reuse unsound.
        if self.reuses.fetch_add(1, Ordering::Relaxed).is_multiple_of(self.audit_interval) {
            self.session.call(|py| {
                let real = self.step_of(call, self.run(py, call)?);
                if !real.has_same_result(&step) {
                    self.driver.call_method1(py, "refuse_reuse", Self::for_python(py, call)?)?;
                }
                Ok(())
            })?;
        }
        Some(step)
    }

    /// Returns the step of a call. If the session has stopped, the handler fails, so that the
    /// engines end soon.
    pub(crate) fn step(&self, call: &Call) -> Arc<Step> {
        self.try_step(call).unwrap_or_else(|| raise("KeyboardInterrupt"))
    }

    /// Returns the step with this number, in the order in which they were made.
    pub(crate) fn recorded(&self, number: usize) -> Option<Arc<Step>> {
        lock(&self.index).in_order.get(number).cloned()
    }

    /// Stores a new step under what it has read.
    fn insert(&self, step: Step) -> Arc<Step> {
        let step = Arc::new(step);
        let mut index = lock(&self.index);

        // A forgotten step is simply made again. But the check of symmetry in rounds needs all.
        let has_templates = !self.declaration.variables.is_empty();
        let size_max = if has_templates { SIZE_MAX_WITH_TEMPLATES } else { SIZE_MAX };
        if index.size >= size_max && !self.declaration.in_rounds {
            *index = StepIndex::default();
        }
        let trees = step.state.iter().chain([&step.effects]);
        index.size += STEP_SIZE + trees.map(|tree| tree.summary().size).sum::<u64>();

        let known_reads = index.reads.entry(step.call.handler).or_default();
        if !known_reads.contains(&step.reads) {
            known_reads.push(step.reads);
        }
        index.by_call.insert(step.call.projected(step.reads), Arc::clone(&step));
        index.in_order.push(Arc::clone(&step));
        step
    }

    /// Notes that a process really takes a step. If its handler has raised an exception, this
    /// reports that to the engine, and does not return.
    pub(crate) fn take(&self, call: &Call, step: &Step) {
        // While a run is verified, each step is repeated on plain Python objects. If those do
        // something else, the error stops the session.
        let plain_run = lock(&self.session.plain_run).clone();
        if let Some(run) = plain_run {
            let state = Frozen(attributes(&step.state));
            let expected = (state, Frozen(step.effects.clone()), &step.draws, &step.exception);
            self.session.call(|py| {
                let arguments = (&self.driver, Self::for_python(py, call)?, expected);
                run.call_method1(py, "repeat", arguments).map(drop)
            });
        }

        if let Some(text) = &step.exception {
            raise(text);
        }
    }

    /// Returns the lines of code with which a step has its effects, each with its number.
    pub(crate) fn lines<'s>(&self, call: &Call, step: &'s Step) -> &'s str {
        let ask = |py: Python<'_>| {
            self.driver.call_method1(py, "lines", Self::for_python(py, call)?)?.extract(py)
        };
        step.lines.get_or_init(|| self.session.call(ask).unwrap_or_default())
    }

    /// Returns the numbered line of code at which an `async def` waits, by the `program` and the
    /// `place` of its frame.
    pub(crate) fn waiting_line(&self, program: &str, place: i64) -> String {
        let ask = |py: Python<'_>| {
            self.driver.call_method1(py, "waiting_line", (program, place))?.extract(py)
        };
        self.session.call(ask).unwrap_or_default()
    }

    /// Returns the lines at which the tasks of a replayed process wait, with their variables.
    pub(crate) fn waiting_tasks(&self, history: &str) -> String {
        let ask =
            |py: Python<'_>| self.driver.call_method1(py, "waiting_tasks", (history,))?.extract(py);
        self.session.call(ask).unwrap_or_default()
    }

    /// Returns a line for each use of an attribute in a step, as [`Figure::USES`] has it.
    ///
    /// [`Figure::USES`]: quorate::kernel::Figure::USES
    pub(crate) fn uses(&self, call: &Call) -> String {
        let ask = |py: Python<'_>| {
            self.driver.call_method1(py, "uses", Self::for_python(py, call)?)?.extract(py)
        };
        self.session.call(ask).unwrap_or_default()
    }

    /// Returns the fields of a `Call` of `_execution/interface.py`.
    fn for_python<'py>(py: Python<'py>, call: &Call) -> PyResult<Bound<'py, PyTuple>> {
        let (name, round) = match call.handler {
            Handler::Start => (intern!(py, "start"), 0),
            Handler::Send(round) => (intern!(py, "send"), round),
            Handler::Receive(round) => (intern!(py, "receive"), round),
            Handler::Input => (intern!(py, "on_input"), 0),
            Handler::Message => (intern!(py, "on_message"), 0),
            Handler::Timer => (intern!(py, "on_timer"), 0),
            Handler::Action => (intern!(py, "action"), 0),
            Handler::Operation => (intern!(py, "operation"), 0),
            Handler::Compare => (intern!(py, "compare"), 0),
            Handler::Lies(round) => (intern!(py, "lies"), round),
        };

        let mut arguments = Vec::with_capacity(call.arguments.len() + call.inbox.len());
        for argument in &call.arguments {
            // The sets that lies depend on may have members that Python cannot hash.
            if matches!(call.handler, Handler::Lies(_)) && argument.kind() == Some(Kind::Set) {
                arguments.push(Tree::tuple(argument.children().iter().cloned()));
            } else {
                arguments.push(argument.clone());
            }
        }
        for (message, sender) in call.inbox.iter().zip(0..) {
            if let Some(message) = message {
                arguments.push(Tree::tuple([Tree::Process(Process(sender)), message.clone()]));
            }
        }

        let state = Frozen(attributes(&call.state));
        let arguments = Frozen(Tree::tuple(arguments));
        (name, call.me.0, round, state, arguments, &call.choices[..], &call.answers[..])
            .into_pyobject(py)
    }

    /// Calls a handler in Python.
    fn run(&self, py: Python<'_>, call: &Call) -> PyResult<Outcome> {
        let driver = self.driver.bind(py);
        let returned = driver.call_method1(intern!(py, "step"), Self::for_python(py, call)?)?;
        let (after, effects, draws, exception, reads, points, traced): Returned =
            returned.extract()?;
        let (variables_read, variables_set, keys, reads_whole_table) = traced;
        let keys = keys.map_or(Tree::None, |keys| keys.get().0.clone());

        let attributes = after.get().0.clone();
        if let Some((name, what, count)) = self.session.note_growth(&attributes) {
            driver.call_method1("refuse_growth", (&*name, what, count))?;
        }
        let effects = effects.get().0.clone();
        if !self.declaration.in_rounds && call.handler.is_of_process() {
            let role = &self.declaration.role_of(call.me, self.group).name;
            let mut varieties = lock(&self.session.varieties);
            varieties.entry(self.group.n).or_default().add(role, &attributes, &effects);
        }

        Ok(Outcome {
            attributes,
            effects,
            draws,
            exception,
            reads: Reads::normalised(reads),
            points: words(&points),
            footprint: (variables_read, variables_set),
            tables: TableUse { keys, reads_whole_table },
        })
    }

    /// Adds to the outcome of a call what follows from comparing the states before and after it.
    fn step_of(&self, call: &Call, outcome: Outcome) -> Step {
        let Outcome { attributes, effects, draws, exception, reads, mut points, .. } = outcome;
        let state = self.split_state(call, &attributes);

        // What a boot gives to the volatile attributes is their first value, and no change.
        if call.handler != Handler::Start {
            self.declaration.cover_changes(&call.state[0], &state[0], &mut points);
        }
        self.declaration.cover_changes(&call.state[1], &state[1], &mut points);

        // A handler can change a container in an attribute that it has only read. A footprint
        // without that change would let a proof separate parts that depend on each other.
        let (variables_read, mut variables_set) = outcome.footprint;
        let entries = outcome.tables.to_kernel(variables_set & self.declaration.tables);
        for (before, after) in call.state.iter().zip(&state) {
            for entry in after.entries() {
                if !before.entries().contains(entry) {
                    variables_set |= self.declaration.variable(&entry[0]);
                }
            }
        }

        Step {
            call: call.clone(),
            reads,
            state,
            effects,
            draws,
            exception,
            points,
            footprint: (variables_read, variables_set),
            entries,
            lies: OnceLock::new(),
            lines: OnceLock::new(),
        }
    }

    /// Divides the attributes after a call into the volatile and the durable ones.
    fn split_state(&self, call: &Call, after: &Tree) -> [Tree; 2] {
        let role = self.declaration.role_of(call.me, self.group);
        let before = |name: &Tree| call.state.iter().find_map(|part| part.attribute(name.text()));

        let mut volatile = Vec::new();
        let mut durable = Vec::new();
        for [name, value] in after.entries() {
            let entry = [name.clone(), self.still_a_value(before(name), value)];
            if role.is_durable(name) {
                durable.push(entry);
            } else {
                volatile.push(entry);
            }
        }

        // Most steps leave a part as it is. Sharing it saves memory, and makes comparisons fast.
        let shared = |entries: Vec<[Tree; 2]>, old: &Tree| {
            let is_same = old.kind().is_some() && old.entries() == entries;
            if is_same { old.clone() } else { Tree::dict(entries) }
        };
        [shared(volatile, &call.state[0]), shared(durable, &call.state[1])]
    }

    /// Turns a plain `int` into the equal `Value` if its attribute held one before. Otherwise
    /// `self.x = 1 if ... else 0` would double the states of each process. Code that could notice
    /// the change keeps its `int`.
    fn still_a_value(&self, before: Option<&Tree>, now: &Tree) -> Tree {
        if let Some(Tree::Value(_)) = before
            && let Tree::Int(number) = now
            && !self.declaration.tests_for_values
            && let Ok(number) = u16::try_from(*number)
            && self.domain.contains(Value(number))
        {
            return Tree::Value(Value(number));
        }
        now.clone()
    }

    /// Returns the messages that `from` can send to `to` as a traitor. The traitors have the
    /// signing `keys`, and have `received` these messages.
    pub(crate) fn lies<'a>(
        &self,
        (from, to, round): (Process, Process, u16),
        keys: &[SigningKey],
        received: &[Tree],
    ) -> LieSpace<'a, Tree> {
        let Declaration { is_signed, has_own_lies, .. } = *self.declaration;

        // The call has only what the lies depend on, so that few are made. Lies from a type are
        // the same in every round, and for all receivers of one class.
        let mut handler = Handler::Lies(0);
        let mut receiver = Tree::None;
        if has_own_lies || !self.declaration.roles.is_empty() {
            handler = Handler::Lies(round);
            receiver = Tree::Process(to);
        }

        // Without signatures, a traitor can make up any message, whatever it has received.
        let arguments = if is_signed {
            let traitors = keys.iter().map(|key| Tree::Process(key.owner())).collect();
            vec![
                receiver,
                Tree::node(Kind::Set, traitors),
                Tree::node(Kind::Set, received.to_vec()),
            ]
        } else {
            vec![receiver, Tree::None, Tree::None]
        };

        let Some(step) = self.try_step(&Call::new(handler, from, &Tree::None, arguments)) else {
            return LieSpace::none();
        };
        let count = step.effects.children().len() as u32;
        LieSpace::mixed_radix(vec![count], move |digits| step.lies()[digits[0] as usize].clone())
    }
}

/// A shared value that is compared by its address, as the configuration of a protocol.
pub(crate) struct ByAddress<T>(pub(crate) Arc<T>);

impl<T> Clone for ByAddress<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> PartialEq for ByAddress<T> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl<T> Eq for ByAddress<T> {}

/// It hashes nothing, because an address differs from run to run.
impl<T> Hash for ByAddress<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<T> Debug for ByAddress<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a Python class")
    }
}
