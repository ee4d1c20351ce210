//! The local states and steps that an adapter has shown.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use crate::connection::{Connection, Source};
use crate::facts::Fact;
use crate::lines::{Answer, Effects, Event, HELLO, Hello, Status, TimedEvent, excerpt};
use crate::text::Texts;
use crate::time::{Durations, TICKS_PER_MS, Time};

/// The index of a state, an event, a status or the effects of a step.
pub(crate) type Id = u32;

/// The state of a node that has not booted, or has stopped.
pub(crate) const DOWN: Id = 0;

/// The most events of a history that an error shows.
const SHOWN_MAX: usize = 60;

/// When two histories of a node count as one state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Naming {
    /// If the adapter gives both the same `state`, timers, round and disk.
    State,
    /// Never.
    History,
}

/// A local state, with the step that first led to it.
#[derive(Clone, Copy, Default)]
pub(crate) struct State {
    pub(crate) parent: Id,
    pub(crate) event: Id,
    pub(crate) status: Id,
    pub(crate) fingerprint: Option<u128>,
    me: u16,
}

/// Where a step leads, and what it does.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub(crate) to: Id,
    pub(crate) effects: Id,
}

pub(crate) struct Table {
    connection: Connection,
    naming: Naming,
    pub(crate) n: u16,
    texts: Texts,
    pub(crate) hello: Hello,
    pub(crate) states: Vec<State>,
    pub(crate) events: IndexSet<TimedEvent, FxBuildHasher>,
    pub(crate) statuses: IndexSet<Arc<Status>, FxBuildHasher>,
    pub(crate) effects: IndexSet<Arc<Effects>, FxBuildHasher>,
    /// The steps by state and event, in the order in which they were asked for.
    pub(crate) steps: IndexMap<(Id, Id), Step, FxBuildHasher>,
    /// While a run is transcribed, its steps so far, each as a key of `steps`.
    pub(crate) journal: Option<Vec<(Id, Id)>>,
    /// The states by process, status and fingerprint.
    named: FxHashMap<(u16, Id, u128), Id>,
    /// For each process, the state whose first history its node in the adapter has just had.
    live: Vec<Id>,
    /// The ids of the calls that were made in any run.
    calls: FxHashSet<u32>,
    /// The ids of the reads that have begun in any run.
    reads: FxHashSet<u32>,
}

impl Table {
    /// Starts an adapter for a group of `n`.
    pub(crate) fn open(source: &Source, n: u16, naming: Naming) -> Result<Self, String> {
        let (mut connection, mut texts) = (source.connect()?, Texts::default());
        let hello = connection(HELLO).map_err(|why| format!("gets `hello 1`, and {why}"))?;
        let hello = Hello::read(&hello, &mut texts)?;
        // A replay of another history could set a node's clock ahead of its next event.
        let naming = if hello.reads_clock { Naming::History } else { naming };
        Ok(Self {
            hello,
            connection,
            naming,
            n,
            texts,
            states: vec![State::default()],
            events: IndexSet::default(),
            statuses: IndexSet::from_iter([Arc::default()]),
            effects: IndexSet::default(),
            steps: IndexMap::default(),
            journal: None,
            named: FxHashMap::default(),
            live: vec![DOWN; n.into()],
            calls: FxHashSet::default(),
            reads: FxHashSet::default(),
        })
    }

    pub(crate) fn status(&self, state: Id) -> &Arc<Status> {
        &self.statuses[self.states[state as usize].status as usize]
    }

    pub(crate) fn intern(&mut self, event: TimedEvent) -> Id {
        self.events.insert_full(event).0 as Id
    }

    /// Returns the events that first led to a state, from the boot on.
    pub(crate) fn history(&self, state: Id) -> Vec<Id> {
        self.history_since(DOWN, state)
    }

    /// Returns only those after `earlier`, if they pass through that state.
    fn history_since(&self, earlier: Id, mut state: Id) -> Vec<Id> {
        let mut events = Vec::new();
        while state != DOWN && state != earlier {
            events.push(self.states[state as usize].event);
            state = self.states[state as usize].parent;
        }
        events.reverse();
        events
    }

    /// Returns the process that takes a step.
    pub(crate) fn process(&self, from: Id, event: Id) -> u16 {
        match self.events[event as usize].event {
            Event::Boot { me, .. } => me.0,
            _ => self.states[from as usize].me,
        }
    }

    /// Returns a step, for which it asks the adapter the first time.
    pub(crate) fn step(&mut self, from: Id, event: Id) -> Result<Step, String> {
        if let Some(known) = self.steps.get(&(from, event)) {
            return Ok(*known);
        }
        let me = self.process(from, event);
        let replayed = self.history_since(self.live[usize::from(me)], from);
        let Answer { state: fingerprint, status, effects } = (self.ask(me, &replayed, event))
            .and_then(|(answer, _)| self.check(event, answer))
            .map_err(|why| self.after(&why, &[self.history(from), vec![event]].concat()))?;
        let status = self.statuses.insert_full(Arc::new(status)).0 as Id;
        let new = self.states.len() as Id;
        let to = match (fingerprint, self.naming) {
            _ if effects.panic.is_some() => DOWN,
            (Some(name), Naming::State) => *self.named.entry((me, status, name)).or_insert(new),
            _ => new,
        };
        if to == new {
            self.states.push(State { parent: from, event, status, fingerprint, me });
            self.live[usize::from(me)] = new;
        }
        let step = Step { to, effects: self.effects.insert_full(Arc::new(effects)).0 as Id };
        self.steps.insert((from, event), step);
        Ok(step)
    }

    /// Returns true if a step only lets a timer fire, as that of a ticker for metrics does: the
    /// node sends nothing, and says the same as before except for its timers.
    pub(crate) fn is_idle(&self, from: Id, event: Id, step: Step) -> bool {
        matches!(self.events[event as usize].event, Event::Timer(_))
            && self.effects[step.effects as usize].sends.is_empty()
            && self.status(from).is_same_but_for_timers(self.status(step.to))
    }

    /// Gives events to the node of `me`. Returns the answer to the last, also as it was written.
    pub(crate) fn ask(
        &mut self,
        me: u16,
        replayed: &[Id],
        last: Id,
    ) -> Result<(Answer, String), String> {
        let (mut lines, last) = (format!("!use {me}\n"), &self.events[last as usize]);
        for event in replayed {
            self.events[*event as usize].write("!", &mut lines);
        }
        last.write("", &mut lines);
        self.live[usize::from(me)] = DOWN;
        let text = (self.connection)(&lines)?;
        Ok((Answer::read(&text, &last.event, self.n, &mut self.texts)?, text))
    }

    /// Refuses an answer whose lines do not fit what the adapter has said before.
    fn check(&mut self, event: Id, answer: Answer) -> Result<Answer, String> {
        let uses_clock = !answer.status.holds.is_empty() || !answer.status.alarms.is_empty();
        if uses_clock && !self.hello.reads_clock {
            return Err("writes `holds` or `timer NAME at`: answer hello with `clock yes`".into());
        }
        match (&answer.effects.panic, &self.events[event as usize].event) {
            (Some(panic), Event::Boot { disk: None, .. }) => {
                return Err(format!("panics at its first boot: {panic}"));
            }
            (None, _) if self.hello.restarts && answer.status.disk.is_none() => {
                return Err("says `restarts yes`, so each answer needs a line `disk`".into());
            }
            (None, _) if answer.status.disk.is_none() && !answer.status.unsynced.is_empty() => {
                return Err("writes `unsynced` without `disk`: say what is synced too".into());
            }
            (_, Event::Call(.., id)) => _ = self.calls.insert(*id),
            _ => {}
        }
        for fact in &answer.effects.facts {
            match fact {
                Fact::Done(id) if !self.calls.contains(id) => {
                    return Err(format!("writes `done {id}`, but no call has had that id"));
                }
                Fact::Begin(id) => _ = self.reads.insert(*id),
                Fact::End(id, _) if !self.reads.contains(id) => {
                    return Err(format!("ends the read {id}: answer its call with `begin {id}`"));
                }
                _ => {}
            }
        }
        Ok(answer)
    }

    /// Returns the durations of the timers and holds that have begun in any step.
    pub(crate) fn durations(&self) -> Durations {
        let mut durations = Durations::default();
        for (&(from, event), step) in &self.steps {
            let (before, after) = (self.status(from), self.status(step.to));
            let now = self.events[event as usize].clock.unwrap_or_default();
            let time_left = |end: Time| end.0.checked_sub(now.0).filter(|ticks| *ticks > 0);

            for (name, milliseconds) in &after.timers {
                if before.timers.iter().all(|(running, _)| running != name) {
                    durations.timers.insert(u64::from(*milliseconds) * TICKS_PER_MS);
                }
            }
            for alarm in after.alarms.iter().filter(|alarm| !before.alarms.contains(alarm)) {
                durations.timers.extend(time_left(alarm.1));
            }
            for hold in after.holds.iter().filter(|hold| !before.holds.contains(hold)) {
                durations.holds.extend(hold.until().and_then(time_left));
            }
        }
        durations
    }

    /// Adds to an error the history of the node.
    pub(crate) fn after(&self, why: &str, history: &[Id]) -> String {
        format!("{why}\nThe events of that node:{}", self.listed(history))
    }

    /// Writes each event on a new, indented line.
    pub(crate) fn listed(&self, history: &[Id]) -> String {
        let skipped = history.len().saturating_sub(SHOWN_MAX);
        let lines = history[skipped..].iter().map(|event| self.events[*event as usize].to_string());
        let gap = (skipped > 0).then(|| format!("({skipped} earlier events)"));
        gap.into_iter().chain(lines).map(|line| format!("\n    {}", excerpt(&line))).collect()
    }
}
