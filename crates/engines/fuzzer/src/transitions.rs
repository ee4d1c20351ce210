//! Interns local states and messages, and memoises the steps between them.
//!
//! A search repeats the same local steps in many global states. So a handler runs once, and a
//! global state is a few numbers.

use std::rc::Rc;

use indexmap::IndexSet;
use quorate_kernel::any::{
    AnyConfig, AnyData, AnyMessage, AnyOutput, AnyProblem, AnyProtocol, AnyStable,
};
use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, Effects, Fields, Group, Problem, Process, Protocol, Randomness, Term, TimerCommand,
};
use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::job::Job;

/// The index of an interned local state, message, timer or input.
pub(crate) type Id = u32;

/// The work of running and interning one step, in units of a memoised step.
const HANDLER_WORK: u64 = 24;

/// A process with its volatile state, which is `None` before it boots, and its stable storage.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct LocalState {
    pub(crate) me: Process,
    pub(crate) state: Option<AnyProtocol>,
    pub(crate) stable: AnyStable,
}

/// What triggers a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Event {
    Boot,
    Input(Id),
    Message(Process, Id),
    Timer(Id),
}

impl Event {
    /// Packs the event into 32 bits. Ids stay far below 2^26, since a job's work is limited.
    fn code(self) -> u32 {
        match self {
            Self::Boot => 0,
            Self::Input(id) => id << 6 | 1,
            Self::Timer(id) => id << 6 | 2,
            Self::Message(from, id) => id << 6 | u32::from(from.0) << 2 | 3,
        }
    }
}

/// A handler's request for randomness.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Draw {
    /// A local choice among this many options.
    Choice(u32),
    /// The common coin with this number.
    Toss(u64),
}

impl Draw {
    fn from(self, source: &mut dyn Randomness) -> u32 {
        match self {
            Self::Choice(options) => source.choose(options),
            Self::Toss(toss) => source.common_coin(toss).into(),
        }
    }
}

/// The effects of one step of a process, with those of the messages that it sends to itself.
#[derive(Default, PartialEq, Eq, Hash)]
pub(crate) struct Transition {
    /// The round of the process after the step.
    pub(crate) round: u32,
    /// The rules that fired: bit k stands for rule k.
    pub(crate) cited: u64,
    pub(crate) draws: Vec<(Draw, u32)>,
    pub(crate) sends: Vec<(Process, Id)>,
    pub(crate) timers: Vec<TimerCommand<Id>>,
    pub(crate) outputs: Vec<AnyOutput>,
}

impl Transition {
    /// Returns true if the step has an output that is not auxiliary, such as a decision.
    pub(crate) fn has_visible_output(&self) -> bool {
        !self.outputs.iter().all(AnyProblem::is_auxiliary)
    }
}

/// What a step does next, after the draws that it has made so far.
#[derive(Clone, Copy)]
enum Memo {
    /// It makes the draw with this index.
    Draws(Id),
    /// It ends in this local state, with the transition of this index.
    Ends(Id, Id),
}

/// Marks the index of a draw where a key has a local state otherwise.
const DRAW: Id = 1 << 31;

/// The local states and steps of one configured protocol that a search has met.
pub(crate) struct Transitions<'a> {
    group: Group,
    config: &'a AnyConfig,
    annotations: Annotations,
    own_messages_max: usize,
    pub(crate) handler_cost: u64,
    external_work: &'a dyn Fn() -> u64,
    pub(crate) locals: IndexSet<LocalState, FxBuildHasher>,
    pub(crate) messages: IndexSet<AnyMessage, FxBuildHasher>,
    /// The timer ids and the inputs.
    pub(crate) data: IndexSet<AnyData, FxBuildHasher>,
    /// For each message, the index of its kind.
    pub(crate) kind_of: Vec<u8>,
    pub(crate) kinds: IndexSet<Vec<Term>, FxBuildHasher>,
    /// The steps by (local state, event), and their continuations by (draw, result).
    memo: FxHashMap<(Id, u32), Memo>,
    draws: Vec<Draw>,
    /// The texts of stable storages, and the index of each local state's among them.
    stables: IndexSet<Vec<Term>, FxBuildHasher>,
    stable_of: FxHashMap<Id, Id>,
    /// The different transitions. They are few, since many steps have the same effects.
    pub(crate) transitions: IndexSet<Rc<Transition>, FxBuildHasher>,
    /// The rules that fired in any step.
    pub(crate) cited: u64,
    /// The work done so far, in units of a memoised step.
    pub(crate) work: u64,
}

impl<'a> Transitions<'a> {
    pub(crate) fn new(job: &Job<'a>) -> Self {
        let Job { instance, handler_cost, external_work, .. } = *job;
        Self {
            external_work,
            group: instance.group,
            config: &instance.config,
            annotations: Annotations::new(false).with_mutation(instance.mutation),
            own_messages_max: instance.plan_generator.model.own_messages_max(),
            handler_cost,
            locals: IndexSet::default(),
            messages: IndexSet::default(),
            data: IndexSet::default(),
            kind_of: Vec::new(),
            kinds: IndexSet::default(),
            memo: FxHashMap::default(),
            draws: Vec::new(),
            stables: IndexSet::default(),
            stable_of: FxHashMap::default(),
            transitions: IndexSet::default(),
            cited: 0,
            work: 0,
        }
    }

    /// Returns the local state of a process that has never booted.
    pub(crate) fn blank(&mut self, me: Process) -> Id {
        let stable = AnyProtocol::initial_stable(self.config);
        self.locals.insert_full(LocalState { me, state: None, stable }).0 as Id
    }

    /// Returns a number for the fields that a local state shows of its stable storage.
    pub(crate) fn stored(&mut self, local: Id) -> Id {
        *self.stable_of.entry(local).or_insert_with(|| {
            let (mut fields, stable) = (Vec::new(), &self.locals[local as usize].stable);
            stable.fields(&mut |_, field| fields.push(Term::shown(field)));
            self.work += HANDLER_WORK / 2;
            self.stables.insert_full(fields).0 as Id
        })
    }

    pub(crate) fn intern_data(&mut self, data: AnyData) -> Id {
        self.data.insert_full(data).0 as Id
    }

    pub(crate) fn intern_message(&mut self, message: AnyMessage) -> Id {
        let (id, is_new) = self.messages.insert_full(message);
        if is_new {
            let kind = self.kinds.insert_full(Term::shown(&self.messages[id]).kind()).0;
            self.kind_of.push(kind.min(u8::MAX.into()) as u8);
        }
        id as Id
    }

    /// Returns the next local state and the transition of the step that `event` triggers. Its
    /// random draws come from `source`.
    #[inline]
    pub(crate) fn step(
        &mut self,
        local: Id,
        event: Event,
        source: &mut dyn Randomness,
    ) -> (Id, Id) {
        self.work += 1;
        let (mut drawn, mut key) = (Vec::new(), (local, event.code()));
        loop {
            match self.memo.get(&key) {
                Some(&Memo::Ends(next, at)) => return (next, at),
                Some(&Memo::Draws(at)) => {
                    let draw = self.draws[at as usize];
                    key = (DRAW | at, draw.from(source));
                    drawn.push((draw, key.1));
                }
                None => {
                    return self.memoise(local, event, key, Recorder { drawn, next: 0, source });
                }
            }
        }
    }

    /// Runs a step whose continuation after `key` is not known, and memoises it.
    #[cold]
    fn memoise(
        &mut self,
        local: Id,
        event: Event,
        mut key: (Id, u32),
        mut recorder: Recorder<'_>,
    ) -> (Id, Id) {
        let known = recorder.drawn.len();
        let (next, transition) = self.execute(local, event, &mut recorder);
        for (draw, result) in &recorder.drawn[known..] {
            let at = self.draws.len() as Id;
            self.draws.push(*draw);
            self.memo.insert(key, Memo::Draws(at));
            key = (DRAW | at, *result);
        }
        self.cited |= transition.cited;
        self.work += HANDLER_WORK * self.handler_cost + (self.external_work)();
        let transition = Transition { draws: recorder.drawn, ..transition };
        let at = self.transitions.get_index_of(&transition);
        let at = at.unwrap_or_else(|| self.transitions.insert_full(Rc::new(transition)).0);
        self.memo.insert(key, Memo::Ends(next, at as Id));
        (next, at as Id)
    }

    fn execute(
        &mut self,
        local: Id,
        event: Event,
        source: &mut dyn Randomness,
    ) -> (Id, Transition) {
        let LocalState { me, mut state, mut stable } = self.locals[local as usize].clone();
        let mut next = Some(match event {
            Event::Boot => HandlerEvent::Boot,
            Event::Input(input) => HandlerEvent::Input(self.data[input as usize].clone()),
            Event::Timer(timer) => HandlerEvent::Timer(self.data[timer as usize].clone()),
            Event::Message(from, message) => {
                HandlerEvent::Message(from, self.messages[message as usize].clone())
            }
        });
        let (mut transition, mut effects) = (Transition::default(), Effects::default());
        let (mut own, mut handled) = (Vec::new(), 0);
        while let Some(event) = next {
            let (who, notes) = ((me, self.group, self.config), &self.annotations);
            engine::step(who, &mut state, event, &mut stable, &mut effects, source, notes);
            let Ok(mut released) = effects.store(|_| Ok::<(), std::convert::Infallible>(()));
            transition.outputs.extend(released.outputs());
            transition.timers.extend(released.timers().map(|command| match command {
                TimerCommand::Set(id, ticks) => TimerCommand::Set(self.intern_data(id), ticks),
                TimerCommand::Cancel(id) => TimerCommand::Cancel(self.intern_data(id)),
            }));
            for (to, message) in released.sends() {
                if to == me && own.len() < self.own_messages_max {
                    own.push(message);
                } else if to.0 < self.group.n {
                    transition.sends.push((to, self.intern_message(message)));
                }
            }
            next = own.get(handled).map(|message| HandlerEvent::Message(me, message.clone()));
            handled += 1;
        }
        transition.cited = self.annotations.take_cited();
        transition.round = state.as_ref().map_or(0, AnyProtocol::round);
        (self.locals.insert_full(LocalState { me, state, stable }).0 as Id, transition)
    }
}

/// Repeats the draws that are in `drawn`, and then makes new ones and adds them to it.
struct Recorder<'s> {
    drawn: Vec<(Draw, u32)>,
    next: usize,
    source: &'s mut dyn Randomness,
}

impl Recorder<'_> {
    fn draw(&mut self, draw: Draw) -> u32 {
        if self.next == self.drawn.len() {
            self.drawn.push((draw, draw.from(self.source)));
        }
        self.next += 1;
        self.drawn[self.next - 1].1
    }
}

impl Randomness for Recorder<'_> {
    fn choose(&mut self, options: u32) -> u32 {
        self.draw(Draw::Choice(options))
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        self.draw(Draw::Toss(toss)) == 1
    }
}
