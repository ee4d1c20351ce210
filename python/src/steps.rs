//! The table of steps: each distinct call of a Python handler is made once, for all engines.
//!
//! A *step* is a call of a handler with its result. States and messages are *trees*, which are
//! frozen Python values. Python is slow, but a search makes the same local call in very many global
//! states, so nearly all calls are answered from the table.
//!
//! A step is stored under what its handler has *read*. If that was not `self.me`, it serves every
//! process. If it was only the message of one sender, it serves every inbox with that message. This
//! is sound because handlers are deterministic: one that gets the same answers to all that it reads
//! takes the same path, and so reads nothing else.
//!
//! A *session* is one check. An error of the package stops it, and its verdict is then discarded.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, OnceLock};

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use quorate::Exception;
use quorate::kernel::{Domain, Group, LieSpace, Process, Setup, SigningKey, Value};
use rustc_hash::FxHashMap;

use crate::codec::Frozen;
use crate::declaration::Declaration;
use crate::session::Session;
use crate::statics::lock;
use crate::tree::{Kind, Tree};

/// The number of steps of a message-passing protocol at which the table is emptied.
const STEPS_MAX: usize = 1_000_000;

/// A handler of a Python class.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Handler {
    Start,
    Send(u16),
    Receive(u16),
    Input,
    Message,
    Timer,
    /// The action that the argument names.
    Action,
    /// A method of the sequential class. The effects are the object afterwards, and the result.
    Operation,
    /// Compares two results of operations. The effects are whether Python calls them equal.
    Compare,
    /// Lists the lies of a round; on a network the round is 0.
    Lies(u16),
}

/// The arguments of one call of a handler.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Call {
    pub(crate) handler: Handler,
    pub(crate) me: Process,
    /// The volatile and the durable attributes, as dictionaries. `Tree::None` is an empty one.
    pub(crate) state: [Tree; 2],
    pub(crate) arguments: Vec<Tree>,
    /// The message of each sender, in `receive`.
    pub(crate) inbox: Vec<Option<Tree>>,
    /// The results that the first draws of this call must have, in their order.
    pub(crate) choices: Vec<u64>,
}

impl Call {
    /// Returns a call with these volatile attributes, and without disk, inbox or choices.
    pub(crate) fn new(handler: Handler, me: Process, state: &Tree, arguments: Vec<Tree>) -> Self {
        let state = [state.clone(), Tree::None];
        Self { handler, me, state, arguments, inbox: Vec::new(), choices: Vec::new() }
    }

    /// Returns the key under which a step with these `reads` would serve this call: the call
    /// without all that the handler has not looked at.
    fn projected(&self, reads: Reads) -> (Reads, Self) {
        let inbox = if reads.has(Reads::INBOX) {
            self.inbox.clone()
        } else if reads.has(Reads::VALUES) {
            self.inbox.iter().filter(|message| message.is_some()).cloned().collect()
        } else {
            let by_sender = self.inbox.iter().zip(0..);
            let read = by_sender.filter(|(_, sender)| reads.has_sender(Process(*sender)));
            read.map(|(message, _)| message.clone()).collect()
        };

        let call = Self {
            handler: self.handler,
            me: if reads.has(Reads::ME) { self.me } else { Process(0) },
            state: self.state.clone(),
            arguments: self.arguments.clone(),
            inbox,
            choices: self.choices.clone(),
        };
        (reads, call)
    }
}

/// What a handler has read besides its state and its arguments, as a bit set. `_api.py` sets the
/// same bits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Reads(pub(crate) u64);

impl Reads {
    pub(crate) const ME: u64 = 1;
    /// The messages of the inbox in order, without their senders.
    pub(crate) const VALUES: u64 = 2;
    /// The whole inbox.
    pub(crate) const INBOX: u64 = 4;
    /// The bit of the message of p0. Those of the other senders follow.
    const FIRST_SENDER: u32 = 3;

    /// Reduces the bits to one of the three forms that [`Call::projected`] knows: the whole inbox,
    /// its values, or some senders. The values together with a sender count as the whole inbox.
    fn normalised(bits: u64) -> Self {
        let has_values = bits & Self::VALUES != 0;
        let has_senders = bits >> Self::FIRST_SENDER != 0;
        if bits & Self::INBOX != 0 || (has_values && has_senders) {
            return Self((bits & Self::ME) | Self::INBOX);
        }
        Self(bits)
    }

    pub(crate) fn has(self, bit: u64) -> bool {
        self.0 & bit != 0
    }

    /// Returns true if the message of this sender was looked up. For a sender beyond the last bit,
    /// `_api.py` sets [`Self::INBOX`] instead.
    pub(crate) fn has_sender(self, sender: Process) -> bool {
        self.has(1u64.checked_shl(Self::FIRST_SENDER + u32::from(sender.0)).unwrap_or(0))
    }
}

/// A call of the context whose result a handler has used: the name of the method, its operand, and
/// the result. The operand is the number of options, the toss of a coin, or the key of a ballot.
pub(crate) type Draw = (String, u64, u64);

/// Reads the bytes of a set of points of `_coverage.py` as words.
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
    /// The caches of [`Step::lies`] and [`StepTable::lines`].
    lies: OnceLock<Vec<Tree>>,
    lines: OnceLock<String>,
}

impl Step {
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
type Returned = (Py<Frozen>, Py<Frozen>, Vec<Draw>, Option<String>, u64, Vec<u8>, (u64, u64));

/// The steps that have been made.
#[derive(Default)]
struct StepIndex {
    /// The sets of reads that have occurred, by handler.
    reads: FxHashMap<Handler, Vec<Reads>>,
    by_call: FxHashMap<(Reads, Call), Arc<Step>>,
    in_order: Vec<Arc<Step>>,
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
    /// The parameters that are set.
    pub(crate) settings: Vec<(String, String)>,
    /// The `Driver` of `_driver.py` that runs the handlers.
    driver: Py<PyAny>,
    index: Mutex<StepIndex>,
}

impl StepTable {
    pub(crate) fn new(
        session: Arc<Session>,
        declaration: Arc<Declaration>,
        setup: &Setup,
        driver: Py<PyAny>,
    ) -> Self {
        Self {
            session,
            declaration,
            group: setup.group,
            domain: setup.domain,
            rounds_bound: setup.rounds,
            settings: setup.settings.clone(),
            driver,
            index: Mutex::default(),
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

        // The lock is not held while Python runs. Two threads may make one step twice, which is
        // harmless because both get the same result.
        let step = self.session.call(|py| self.run(py, call.clone()))?;
        Some(self.insert(step))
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
        if index.in_order.len() >= STEPS_MAX && !self.declaration.in_rounds {
            *index = StepIndex::default();
        }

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

    /// Returns the fields of a `Call` of `_handlers.py`.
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
        (name, call.me.0, round, state, arguments, &call.choices[..]).into_pyobject(py)
    }

    /// Makes a step by calling its handler in Python.
    fn run(&self, py: Python<'_>, call: Call) -> PyResult<Step> {
        let driver = self.driver.bind(py);
        let returned = driver.call_method1(intern!(py, "step"), Self::for_python(py, &call)?)?;
        let (after, effects, draws, exception, reads, points, footprint): Returned =
            returned.extract()?;

        let after = &after.get().0;
        if let Some((name, what, count)) = self.session.note_growth(after) {
            driver.call_method1("refuse_growth", (&*name, what, count))?;
        }
        let state = self.split_state(&call, after);

        // What a boot gives to the volatile attributes is their first value, and no change.
        let mut points = words(&points);
        if call.handler != Handler::Start {
            self.declaration.cover_changes(&call.state[0], &state[0], &mut points);
        }
        self.declaration.cover_changes(&call.state[1], &state[1], &mut points);

        // A handler can change a container in an attribute that it has only read. A footprint
        // without that change would let a proof separate parts that depend on each other.
        let (variables_read, mut variables_set) = footprint;
        for (before, after) in call.state.iter().zip(&state) {
            for entry in after.entries() {
                if !before.entries().contains(entry) {
                    variables_set |= self.declaration.variable(&entry[0]);
                }
            }
        }

        Ok(Step {
            call,
            reads: Reads::normalised(reads),
            state,
            effects: effects.get().0.clone(),
            draws,
            exception,
            points,
            footprint: (variables_read, variables_set),
            lies: OnceLock::new(),
            lines: OnceLock::new(),
        })
    }

    /// Divides the attributes after a call into the volatile and the durable ones.
    fn split_state(&self, call: &Call, after: &Tree) -> [Tree; 2] {
        let role = self.declaration.role_of(call.me, self.group);
        let before = attributes(&call.state);

        let mut volatile = Vec::new();
        let mut durable = Vec::new();
        for [name, value] in after.entries() {
            let entry = [name.clone(), self.still_a_value(before.attribute(name.text()), value)];
            if role.is_durable(name) {
                durable.push(entry);
            } else {
                volatile.push(entry);
            }
        }
        [Tree::dict(volatile), Tree::dict(durable)]
    }

    /// Turns a plain `int` into the equal `Value` if its attribute held one before. Otherwise
    /// `self.x = 1 if ... else 0` would double the states of each process.
    fn still_a_value(&self, before: Option<&Tree>, now: &Tree) -> Tree {
        if let Some(Tree::Value(_)) = before
            && let Tree::Int(number) = now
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
