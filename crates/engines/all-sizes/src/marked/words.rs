//! States, messages, alarms and the invariant, in words.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::{Machine, Pattern, VariableKind};

use super::alarm::Alarm;
use super::arithmetic::Facts;
use super::certificate::BALLOT_NAMES;
use super::rules::{Rules, Signal, StateId};
use super::worlds::{Case, LocatedSignal, World};

/// The names of the ballots below c, of which the last is the nearest, and of those above c.
const BELOW_C: [&str; 6] = ["w", "x", "y", "z", "a", "b"];
const ABOVE_C: [&str; 6] = ["d", "e", "g", "h", "i", "j"];

/// The most states or messages that one sentence lists.
const LISTED_MAX: usize = 8;

/// Returns the names of so many ballots, among which c has this position.
fn names_around_c(count: u8, position: u8) -> Vec<&'static str> {
    let below = usize::from(position / 2);
    let mut names = BELOW_C[BELOW_C.len() - below..].to_vec();
    if position % 2 == 1 {
        names.push("c");
    }
    names.extend(&ABOVE_C[..usize::from(count) - names.len()]);
    names
}

/// Joins some texts, each in quotes.
fn list(texts: &BTreeSet<String>) -> String {
    let quoted = Vec::from_iter(texts.iter().take(LISTED_MAX).map(|text| format!("`{text}`")));
    match texts.len().saturating_sub(LISTED_MAX) {
        0 => quoted.join(" or "),
        more => format!("{}, or one of {more} more", quoted.join(", ")),
    }
}

pub(super) struct Writer<'a> {
    pub(super) machine: &'a mut dyn Machine,
    pub(super) rules: &'a Rules,
    /// The names of the values.
    pub(super) values: &'a [String],
}

impl Writer<'_> {
    /// Returns the text of a message, as a certificate has it.
    pub(super) fn message(&mut self, pattern: Pattern) -> String {
        let (count, _) = self.rules.message(pattern);
        self.machine.describe(pattern, &BALLOT_NAMES[..usize::from(count)])
    }

    /// Returns the name and the text of each variable that does not have its initial content.
    pub(super) fn contents(&mut self, id: StateId, names: &[&str]) -> BTreeMap<String, String> {
        let state = &self.rules.states[id];
        let mut texts = BTreeMap::new();
        for (&variable, content) in self.rules.parts[state.part].iter().zip(&state.contents) {
            let declared = &self.rules.variables[variable];
            if content.pattern != declared.initial {
                let ranks = (0..names.len()).filter(|rank| content.ballots.0 >> rank & 1 == 1);
                let own = Vec::from_iter(ranks.map(|rank| names[rank]));
                texts.insert(declared.name.clone(), self.machine.describe(content.pattern, &own));
            }
        }
        texts
    }

    /// Returns a state in one line, without its timers.
    fn state(&mut self, id: StateId, names: &[&str]) -> String {
        let mut texts = Vec::new();
        for (name, text) in self.contents(id, names) {
            let declared = self.rules.variables.iter().find(|variable| variable.name == name);
            if declared.is_some_and(|it| it.kind == VariableKind::Timer) || text.is_empty() {
                continue;
            }

            // A name of several words stands for a struct, whose text names its fields.
            texts.push(if name.contains(' ') { text } else { format!("{name} = {text}") });
        }
        texts.join(", ")
    }

    fn value(&self, index: u8) -> String {
        self.values.get(usize::from(index)).cloned().unwrap_or_else(|| index.to_string())
    }

    fn signal(&mut self, (signal, position): LocatedSignal) -> String {
        match signal {
            Signal::Message(pattern) => {
                let (count, _) = self.rules.message(pattern);
                self.machine.describe(pattern, &names_around_c(count, position))
            }
            Signal::Vote(value) => {
                format!("vote {}: {}", names_around_c(1, position)[0], self.value(value))
            }
        }
    }

    /// Returns a clause that says what the proof cannot rule out.
    pub(super) fn alarm(&mut self, alarm: &Alarm, facts: &Facts) -> String {
        let thresholds = &self.rules.thresholds;
        match *alarm {
            Alarm::Fails(ref text) => format!("a handler may fail: {text}"),
            Alarm::DecidesWithoutQuorum => "a process may decide before any set of voters for a \
                ballot has reached a threshold; the proof needs ballots from ballot_above"
                .into(),
            Alarm::MixedQuorum(pattern) => format!(
                "the voters that `{}` makes a quorum may have been counted in another ballot or \
                 phase; use an empty set for each ballot and phase",
                self.message(pattern)
            ),
            Alarm::TwoValues(threshold, [one, other]) => {
                let (one, other) = (self.value(one), self.value(other));
                let used = |id: &usize| self.rules.all().any(|rule| rule.tests(*id));
                let mut disjoint = (0..thresholds.len()).filter(used);
                match disjoint.find(|id| !facts.intersect(threshold, *id)) {
                    Some(id) => format!(
                        "both {one} and {other} may be chosen, and quorums of {} and of {} \
                         processes need not share one",
                        thresholds[threshold], thresholds[id]
                    ),
                    None => format!(
                        "both {one} and {other} may be chosen, although all quorums intersect"
                    ),
                }
            }
            Alarm::NotProposed(value) => {
                format!("{} may be decided although nobody has proposed it", self.value(value))
            }
            Alarm::DrawsOnMessage(pattern) => format!(
                "a process draws a ballot on `{}`, so it may interrupt the turn of another; draw \
                 ballots only on timers and inputs",
                self.message(pattern)
            ),
            Alarm::EndlessMessages(pattern) => {
                format!("`{}` may cause messages without end", self.message(pattern))
            }
            Alarm::RepeatsBallot(state) => format!(
                "a process with `{}` may draw a ballot that is not above its earlier ones",
                self.state(state, &BALLOT_NAMES)
            ),
            Alarm::HasNoTimer(state) => format!(
                "a process with `{}` may have an input, no decision and no timer",
                self.state(state, &BALLOT_NAMES)
            ),
            Alarm::BallotFails(state) => {
                let mut text = format!(
                    "an undisturbed ballot may end without a decision, and leave its proposer with \
                     `{}`",
                    self.state(state, &BALLOT_NAMES)
                );
                let used = |id: &usize| self.rules.all().any(|rule| rule.tests(*id));
                if let Some(id) =
                    (0..thresholds.len()).filter(used).find(|id| !facts.is_available(*id))
                {
                    text += &format!("; n - f processes may be fewer than {}", thresholds[id]);
                }
                text
            }
            Alarm::NeverTries(state) => format!(
                "the timers of a process with `{}` may fire for ever without a new ballot",
                self.state(state, &BALLOT_NAMES)
            ),
        }
    }

    /// Returns the invariant that the world of a case is, in a few sentences.
    pub(super) fn invariant(&mut self, case: &Case, world: &World) -> Vec<String> {
        let threshold = &self.rules.thresholds[case.threshold];
        let is_sent = |signal: &&LocatedSignal| world.signals.contains_key(&(**signal, true));
        let sent = case.evidence.iter().filter(is_sent);
        let evidence = list(&sent.map(|signal| self.signal(*signal)).collect());
        let mut sentences = vec![format!(
            "Before any decision, a process counts a quorum of {threshold} in some ballot. Let c \
             be the lowest such ballot, and mark the members of that quorum. Say that they have \
             sent {evidence}; the other cases are alike. Ballots are named in their order: a < b < \
             c < d < e."
        )];

        let mut of_marked = BTreeSet::new();
        for node in &world.nodes.all {
            let (id, position) = node.state;
            let state = &self.rules.states[id];
            if node.is_done[0] && state.is_up {
                of_marked.insert(self.state(id, &names_around_c(state.ballot_count, position)));
            }
        }
        if !of_marked.is_empty() && of_marked.len() <= LISTED_MAX {
            sentences.push(format!("From then on, a marked process has {}.", list(&of_marked)));
        }

        // What only unmarked processes can send is what the marks rule out.
        let mut of_unmarked = BTreeSet::new();
        for (&(located, _), &order) in &world.signals {
            let is_later = order == Ordering::Greater && matches!(located.0, Signal::Message(_));
            if is_later && !world.signals.contains_key(&(located, true)) {
                of_unmarked.insert(self.signal(located));
            }
        }
        if !of_unmarked.is_empty() {
            sentences.push(format!("So no marked process sends {}.", list(&of_unmarked)));
        }

        let decided = world.decisions.first().map(|value| self.value(*value)).unwrap_or_default();
        sentences.push(format!(
            "Each quorum that a later ballot needs has a marked member, because the two thresholds \
             add up to more than n. So only {decided} is decided."
        ));
        sentences
    }
}
