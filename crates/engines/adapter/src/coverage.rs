//! What the steps of a library have exercised, over all runs.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::Fact;
use crate::lines::{Effects, Event, excerpt};
use crate::table::{DOWN, Id, Step, Table};
use crate::text::Text;
use crate::view::{ALIVE, LEADER, View};

/// What the steps of a session have shown.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// The number of distinct steps.
    pub steps: u64,
    /// Whether every answer had a `state`.
    pub has_states: bool,
    /// The highest round of any node.
    pub last_round: u32,
    /// The kinds of the timers that have fired.
    pub timers: BTreeSet<String>,
    /// The kinds of the tasks that were done.
    pub tasks: BTreeSet<String>,
    /// The kinds of the messages that were sent.
    pub messages: BTreeSet<String>,
    /// The calls that were made, each with whether it has ever changed its node or sent anything.
    pub calls: BTreeMap<String, bool>,
    /// The number of keys of `agree`, by their part before the first slash.
    pub keys: BTreeMap<String, u64>,
    /// The highest index of a line `reach`.
    pub last_index: u64,
    /// Whether some read has begun, and whether some has ended.
    pub reads: (bool, bool),
    /// Whether some answer had a line `done`.
    pub has_done: bool,
    /// The number of different sets of members.
    pub member_sets: usize,
    /// The number of different facts that may change.
    pub changing_facts: usize,
    /// Whether one of those has said which nodes are up, or which of them leads.
    pub has_views: bool,
    /// The key and the value of a line `now alive` or `now leader` that names no nodes as it
    /// should.
    pub unreadable_view: Option<String>,
    /// The most nodes that have held one key, each in some run.
    pub holders: usize,
    /// Whether some node had data that was not synced.
    pub has_unsynced: bool,
    /// Whether some step has both changed the disk of its node and sent a message. A crash can come
    /// after the write and before the message, but never the other way round.
    pub saves_and_sends: bool,
    /// The number of steps in which the library has panicked, and the text of the first panic.
    pub panics: Option<(u64, String)>,
}

impl Coverage {
    /// Returns true if some answer had a line by which progress shows.
    pub fn shows_progress(&self) -> bool {
        let has_log = self.last_index > 0 || self.keys.contains_key("log");
        self.has_done || self.member_sets == 0 && (has_log || self.holders > 0)
    }

    /// Sums up the steps of a table, without those that go beyond the `last_round`.
    pub(crate) fn of(table: &Table, last_round: u32) -> Self {
        let round = |step: &Step| table.status(step.to).round.unwrap_or(0);
        let taken = || table.steps.iter().filter(|(_, step)| round(step) <= last_round);
        let panics = table.steps.values().filter(|step| step.to == DOWN).count() as u64;
        let first_panic = table.effects.iter().find_map(|effects| effects.panic.as_ref());
        let statuses =
            BTreeSet::from_iter(taken().map(|(_, it)| table.states[it.to as usize].status));
        let statuses = || statuses.iter().map(|at| &table.statuses[*at as usize]);
        let mut new = Self {
            steps: table.steps.len() as u64,
            has_states: table.states[1..].iter().all(|state| state.fingerprint.is_some()),
            last_round: taken().map(|(_, step)| round(step)).max().unwrap_or(0),
            member_sets: BTreeSet::from_iter(statuses().flat_map(|it| &it.members)).len(),
            changing_facts: BTreeSet::from_iter(statuses().flat_map(|it| &it.now)).len(),
            has_unsynced: statuses().any(|status| !status.unsynced.is_empty()),
            panics: first_panic.map(|text| (panics, text.to_string())),
            ..Self::default()
        };
        let mut holders = BTreeMap::<&Text, BTreeSet<u16>>::new();
        for (&(from, event), step) in taken() {
            for hold in &table.status(step.to).holds {
                holders.entry(&hold.key).or_default().insert(table.process(from, event));
            }
        }
        new.holders = holders.values().map(BTreeSet::len).max().unwrap_or(0);

        let (mut has_leader, mut unreadable_leader) = (false, None);
        for (key, value) in statuses().flat_map(|status| &status.now) {
            let line = || format!("{} {}", key.text, excerpt(&value.text));
            if let Some(view) = View::read(&key.text, &value.text, table.n) {
                new.has_views = true;
                has_leader |= matches!(view, View::Leader(_));
            } else if *key.text == ALIVE {
                new.unreadable_view.get_or_insert_with(line);
            } else if *key.text == LEADER {
                unreadable_leader.get_or_insert_with(line);
            }
        }
        // An adapter may describe an unsettled election in words, if it names a settled leader.
        if !has_leader {
            new.unreadable_view = new.unreadable_view.or(unreadable_leader);
        }

        for (&(from, event), step) in taken() {
            let saves = from != DOWN && table.status(from).disk != table.status(step.to).disk;
            new.saves_and_sends |= saves && !table.effects[step.effects as usize].sends.is_empty();

            match &table.events[event as usize].event {
                Event::Timer(name) => insert_kind(&mut new.timers, name),
                Event::Task(name) => insert_kind(&mut new.tasks, name),
                Event::Call(name, ..) => {
                    *new.calls.entry(name.to_string()).or_default() |=
                        has_effect(table, from, *step);
                }
                Event::Boot { .. } | Event::Receive(..) => {}
            }
        }
        let mut keys = BTreeSet::new();
        for at in BTreeSet::from_iter(taken().map(|(_, step)| step.effects as usize)) {
            let Effects { sends, facts, .. } = &*table.effects[at];
            sends.iter().for_each(|(_, message)| insert_kind(&mut new.messages, message));
            for fact in facts {
                match fact {
                    Fact::Agree(key, _) => _ = keys.insert(key),
                    Fact::Reach(index) => new.last_index = new.last_index.max(*index),
                    Fact::Begin(_) => new.reads.0 = true,
                    Fact::End(..) => new.reads.1 = true,
                    Fact::Done(_) => new.has_done = true,
                    _ => {}
                }
            }
        }
        for key in keys {
            *new.keys.entry(key.text.split('/').next().unwrap_or_default().into()).or_default() +=
                1;
        }
        new
    }
}

/// Adds the kind of a text, without any data in brackets.
fn insert_kind(kinds: &mut BTreeSet<String>, text: &Text) {
    let kind = text.kind().split(['(', '{', '/']).next().unwrap_or_default();
    if !kind.is_empty() && !kinds.contains(kind) {
        kinds.insert(kind.into());
    }
}

/// Returns true if a call has changed what its node shows, or has made it send or answer.
fn has_effect(table: &Table, from: Id, step: Step) -> bool {
    let [before, after] = [from, step.to].map(|state| table.states[state as usize]);
    let effects = |step: &Step| &table.effects[step.effects as usize];
    // An adapter may repeat its facts in each answer.
    let earlier = table.steps.get(&(before.parent, before.event)).map(effects);
    let is_new = |fact: &Fact| {
        !matches!(fact, Fact::Begin(_)) && earlier.is_none_or(|it| !it.facts.contains(fact))
    };
    (before.status, before.fingerprint) != (after.status, after.fingerprint)
        || !effects(&step).sends.is_empty()
        || effects(&step).facts.iter().any(is_new)
}
