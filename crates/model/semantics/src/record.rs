//! Keeping the record of a run as a trace.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{
    Fields, Margin, Message, Note, Process, ProcessSet, Rule, Value, marked, named, plain,
};
use quorate_trace::{Event, Flipped, RuleText, What};

use crate::edits::{Edit, Letter};

/// The names of the values that may be proposed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Names(pub Vec<String>);

impl Names {
    /// The name of a value: its own if it has one, else its number.
    pub fn of(&self, value: Value) -> String {
        self.0.get(usize::from(value.0)).cloned().unwrap_or_else(|| value.to_string())
    }
}

/// The rules of a protocol as the header of a trace lists them.
pub fn header_rules(rules: &[Rule]) -> Vec<RuleText> {
    rules.iter().map(|rule| RuleText { id: rule.id.into(), text: rule.text.into() }).collect()
}

/// Writes down what happens, event by event.
#[derive(Debug)]
pub struct Recorder {
    names: Names,
    rules: Vec<&'static str>,
    events: Vec<Event>,
    /// The rules cited by each process when it spoke in this round.
    spoke: Vec<u64>,
    /// What is on its way to each process: sender, sending event, and what becomes of it.
    arrivals: Vec<Vec<(Process, u32, Arrival)>>,
}

/// The fate of a message that was sent.
#[derive(Clone, Copy, Debug)]
enum Arrival {
    Received,
    /// The receiver omits to receive it.
    Missed,
    /// The receiver detects flipped bits and drops it.
    Damaged,
}

/// The cause in a trace for which a message with detected errors is lost.
pub const DAMAGE: &str = "damage";

impl Recorder {
    /// A recorder for a group of `n` processes.
    pub fn new(n: u16, names: Names, rules: &[Rule]) -> Self {
        let rules = rules.iter().map(|rule| rule.id).collect();
        let arrivals = vec![Vec::new(); usize::from(n)];
        Self { names, rules, events: Vec::new(), spoke: Vec::new(), arrivals }
    }

    /// The events so far.
    pub fn into_events(self) -> Vec<Event> {
        self.events
    }

    pub(crate) fn name(&self, value: Value) -> String {
        self.names.of(value)
    }

    fn ids(&self, cited: u64) -> Vec<String> {
        let fired = self.rules.iter().enumerate().filter(|(at, _)| cited >> at & 1 == 1);
        fired.map(|(_, id)| id.to_string()).collect()
    }

    fn push(&mut self, round: u16, process: Process, cited: u64, what: What) -> u32 {
        let i = self.events.len() as u32;
        let rules = self.ids(cited);
        self.events.push(Event { i, round, at: None, process: process.0, copy: 0, what, rules });
        i
    }

    pub(crate) fn input(&mut self, who: Process, value: &dyn Debug) {
        let value = named(&marked(value), &|value| self.names.of(value));
        self.push(0, who, 0, What::Input { value });
    }

    pub(crate) fn spoke(&mut self, cited: u64) {
        if self.spoke.len() == self.arrivals.len() {
            self.spoke.clear();
        }
        self.spoke.push(cited);
    }

    pub(crate) fn crashed(&mut self, round: u16, who: Process, reached: &ProcessSet) {
        let reached = reached.iter().filter(|p| *p != who).map(|p| p.0).collect();
        self.push(round, who, 0, What::Crash { reached, within: None, forgotten: 0 });
    }

    pub(crate) fn flipped<R: Fields>(
        &mut self,
        round: u16,
        who: Process,
        flipped: &[u32],
        before: &R,
        after: Option<&R>,
    ) {
        let changed = after.and_then(|after| changed_field(before, after, &|v| self.names.of(v)));
        for what in flips(flipped, changed) {
            self.push(round, who, 0, what);
        }
        if after.is_none() {
            self.crashed(round, who, &ProcessSet::new());
        }
    }

    pub(crate) fn carried<M: Message>(
        &mut self,
        round: u16,
        letter: &Letter<'_, M>,
        sent: Option<&M>,
        missed: bool,
    ) {
        let names = self.names.clone();
        let name = |value| names.of(value);
        let label = |m: Option<&M>| m.map(|m| m.label(&name)).unwrap_or_default();
        let (from, to) = (letter.from, letter.to);
        let cited = self.spoke.get(from.index()).copied().unwrap_or(0);
        let Some(message) = sent else {
            let cause = match letter.edit {
                _ if letter.cut => "crash",
                Some(Edit::Say(..)) => "silence",
                _ => "omission",
            };
            if letter.honest.is_some_and(|honest| honest.messages(to) > 0) {
                let what = What::Unsent {
                    to: to.0,
                    message: label(letter.honest),
                    cause: cause.to_string(),
                };
                self.push(round, from, 0, what);
            }
            return;
        };
        let (mut should, mut word, mut flipped) = (None, None, None);
        match letter.edit {
            Some(Edit::Say(_, reading)) if Some(message) != letter.honest => {
                should = Some(label(letter.honest));
                word = reading.map(<[u32]>::to_vec);
            }
            Some(Edit::Flip(bits)) => {
                let (bit, also) = (bits[0], bits[1..].to_vec());
                flipped = Some(Flipped { bit, also, before: label(letter.honest) });
            }
            _ => {}
        }
        let (message, count) = (message.label(&name), message.messages(to));
        let rules = if should.is_some() { 0 } else { cited };
        let what = What::Send { to: to.0, message, should, word, flipped, count, unasked: false };
        let sent = self.push(round, from, rules, what);
        let arrival = match letter.edit {
            Some(Edit::Flip(_)) if missed => Arrival::Damaged,
            _ if missed => Arrival::Missed,
            _ => Arrival::Received,
        };
        self.arrivals[to.index()].push((from, sent, arrival));
    }

    pub(crate) fn received<R: Fields>(
        &mut self,
        round: u16,
        who: Process,
        cited: u64,
        decided: Option<String>,
        margin: &Margin,
        state: &R,
    ) {
        for (from, sent, arrival) in core::mem::take(&mut self.arrivals[who.index()]) {
            let from = from.0;
            let what = match arrival {
                Arrival::Received => What::Receive { from, sent },
                Arrival::Missed => What::Missed { from, sent },
                Arrival::Damaged => What::Lost { from, sent, cause: DAMAGE.into() },
            };
            self.push(round, who, 0, what);
        }
        for Note { liar, evidence } in margin.take_notes() {
            let evidence = named(&evidence, &|value| self.names.of(value));
            self.push(round, who, cited, What::Expose { liar: liar.0, evidence });
        }
        if let Some(value) = decided {
            self.push(round, who, cited, What::Decide { value });
        }
        let fields = fields_of(state, &|value| self.names.of(value));
        let computed = computed_by(margin, &|value| self.names.of(value));
        self.push(round, who, cited, What::State { fields, computed });
    }
}

/// The events of bits that flip in a state at once: the last says what changes.
pub fn flips(flipped: &[u32], changed: Option<(String, String)>) -> impl Iterator<Item = What> {
    let (last, (before, after)) = (flipped.len(), changed.unwrap_or_default());
    (1..).zip(flipped).map(move |(at, bit)| match at == last {
        true => What::Flip { bit: *bit, before: before.clone(), after: after.clone() },
        false => What::Flip { bit: *bit, before: String::new(), after: String::new() },
    })
}

/// The first field in which two states differ, before and after.
pub fn changed_field<S: Fields>(
    before: &S,
    after: &S,
    name: &dyn Fn(Value) -> String,
) -> Option<(String, String)> {
    let (old, new) = (fields_of(before, name), fields_of(after, name));
    let changed = old.iter().zip(&new).find(|(b, a)| b != a);
    changed.map(|((field, b), (_, a))| (format!("{field} = {b}"), format!("{field} = {a}")))
}

/// What a step computed and does not keep, for people.
pub fn computed_by(margin: &Margin, name: &dyn Fn(Value) -> String) -> Vec<(String, String)> {
    let all = margin.take_computed().into_iter();
    all.map(|(field, text)| (field.to_string(), named(&text, name))).collect()
}

/// The fields of a state for people, by name, in the order of the table.
pub fn fields_of<S: Fields>(state: &S, name: &dyn Fn(Value) -> String) -> Vec<(String, String)> {
    let mut fields = Vec::new();
    state.fields(&mut |field: &'static str, content: &dyn Debug| {
        fields.push((field.to_string(), named(&plain(&marked(content)), name)));
    });
    fields
}
