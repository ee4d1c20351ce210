//! States, messages, alarms and the invariant, in words.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::{Machine, Pattern, VariableKind};
use rustc_hash::FxHashMap;

use super::alarm::Alarm;
use super::arithmetic::Facts;
use super::certificate::{FORM_LOG, FORM_NAMES, ballot_names};
use super::classes::{Class, Places};
use super::duties::Deeds;
use super::rules::{MessageId, Rules, StateId, ThresholdId};
use super::worlds::{Case, World};

/// The most states or messages that one sentence lists.
const LISTED_MAX: usize = 8;

/// Joins some texts, each in quotes.
fn list(texts: &BTreeSet<String>) -> String {
    let quoted = Vec::from_iter(texts.iter().take(LISTED_MAX).map(|text| format!("`{text}`")));
    match texts.len().saturating_sub(LISTED_MAX) {
        0 => quoted.join(" or "),
        more => format!("{}, or one of {more} more", quoted.join(", ")),
    }
}

pub(super) struct Writer<'a> {
    machine: &'a mut dyn Machine,
    pub(super) rules: &'a Rules,
    /// The names of the values.
    values: &'a [String],
    texts: FxHashMap<&'a Class, String>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(
        machine: &'a mut dyn Machine,
        rules: &'a Rules,
        values: &'a [String],
    ) -> Self {
        Self { machine, rules, values, texts: FxHashMap::default() }
    }

    fn text(&mut self, class: &'a Class) -> String {
        let Places { below, has_c, above } = class.places;
        let describe = || {
            let ballots = ballot_names(below.into(), has_c, above.into());
            let logs = Vec::from_iter(class.logs.iter().map(ToString::to_string));
            self.machine.describe(class.pattern, &ballots, &class.names, &logs)
        };
        self.texts.entry(class).or_insert_with(describe).clone()
    }

    /// Returns the text of a message, as a certificate has it.
    pub(super) fn message(&mut self, message: MessageId) -> String {
        self.text(&self.rules.messages[message])
    }

    /// Returns the form of the messages with a pattern, as a certificate has it.
    pub(super) fn form(&mut self, pattern: Pattern) -> String {
        let class = self.rules.messages.iter().find(|class| class.pattern == pattern);
        let Class { places, names, logs, .. } = class.expect("the pattern is that of a message");
        let ballots = &FORM_NAMES[..places.count().into()];
        self.machine.describe(
            pattern,
            ballots,
            &vec![false; names.len()],
            &vec![FORM_LOG.into(); logs.len()],
        )
    }

    fn form_of(&mut self, message: MessageId) -> String {
        self.form(self.rules.messages[message].pattern)
    }

    /// Returns the name and the text of each variable that does not have its initial content.
    pub(super) fn contents(&mut self, id: StateId) -> BTreeMap<String, String> {
        let rules = self.rules;
        let state = &rules.states[id];
        let mut texts = BTreeMap::new();
        for (&variable, &content) in rules.parts[state.part].iter().zip(&state.contents) {
            let (declared, class) = (&rules.variables[variable], &rules.contents[content].class);
            if class.pattern != declared.initial {
                texts.insert(declared.name.clone(), self.text(class));
            }
        }
        texts
    }

    /// Returns a state in one line, without its timers.
    fn state(&mut self, id: StateId) -> String {
        let mut texts = Vec::new();
        for (name, text) in self.contents(id) {
            let declared = self.rules.variables.iter().find(|variable| variable.name == name);
            if declared.is_some_and(|known| known.kind == VariableKind::Timer) || text.is_empty() {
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

    /// Returns a threshold with which some step compares its voters, and that has a property.
    fn used_threshold(&self, has_property: impl Fn(ThresholdId) -> bool) -> Option<ThresholdId> {
        let is_used = |id: &ThresholdId| self.rules.rules.iter().any(|rule| rule.tests(*id));
        (0..self.rules.thresholds.len()).filter(is_used).find(|id| has_property(*id))
    }

    /// Returns the end of a clause about a conflict after a quorum.
    fn intersection(&self, threshold: ThresholdId, facts: &Facts) -> String {
        self.disjoint_quorums(threshold, self.used_threshold(|id| !facts.intersect(threshold, id)))
    }

    fn disjoint_quorums(&self, threshold: ThresholdId, other: Option<ThresholdId>) -> String {
        let thresholds = &self.rules.thresholds;
        match other {
            Some(id) => format!(
                "and quorums of {} and of {} processes need not share one",
                thresholds[threshold], thresholds[id]
            ),
            None => "although all quorums intersect; check that votes and promises are durable, \
                that a process counts only replies to its current request, and that a duplicate of \
                a message does no harm"
                .into(),
        }
    }

    /// Does what [`Self::intersection`] does, for a quorum that only those of later leaders must
    /// meet. Two of its own kind may be disjoint, as in Flexible Paxos.
    fn intersection_with_later(&self, threshold: ThresholdId, facts: &Facts) -> String {
        let meets_one = self.used_threshold(|id| facts.intersect(threshold, id)).is_some();
        let is_disjoint = |id| !facts.intersect(threshold, id) && (id != threshold || !meets_one);
        self.disjoint_quorums(threshold, self.used_threshold(is_disjoint))
    }

    fn mixed_quorum(&mut self, vote: MessageId, other: MessageId) -> String {
        let (vote, other) = (self.form_of(vote), self.form_of(other));
        let start = format!(
            "the voters that `{vote}` makes a quorum may have been counted in another ballot or \
             phase"
        );
        if vote == other {
            return format!("{start}; use an empty set for each ballot and phase");
        }
        format!(
            "{start}, or for `{other}`; use an empty set for each ballot and phase, and add no \
             sender of `{other}` to this one"
        )
    }

    fn incomplete_leader(
        &mut self,
        copies: ThresholdId,
        vote: Option<MessageId>,
        facts: &Facts,
    ) -> String {
        let is_disjoint = |id: ThresholdId| !facts.intersect(copies, id);
        let cause = match vote {
            _ if self.used_threshold(is_disjoint).is_some() => self.intersection(copies, facts),
            Some(vote) => format!(
                "since `{}` does not say for which log it votes; let it repeat the last term and \
                 index of its request, and count it only if those are still the candidate's own",
                self.form_of(vote)
            ),
            None => "although all quorums intersect; check that a voter compares (last_term, len) \
                of the two logs, and that a follower confirms only the last_index of entries that \
                it has spliced, and keeps them on disk"
                .into(),
        };
        format!("a later leader may lack a committed entry, {cause}")
    }

    /// Returns a clause that says what the proof cannot rule out.
    pub(super) fn alarm(&mut self, alarm: &Alarm, facts: &Facts) -> String {
        let thresholds = &self.rules.thresholds;
        match *alarm {
            Alarm::Fails(ref text) => format!("a handler may fail: {text}"),
            Alarm::DecidesWithoutQuorum => "a process may decide before any set of voters for a \
                ballot has reached a threshold; the proof needs ballots from ballot_above or \
                epoch_above"
                .into(),
            Alarm::MixedQuorum(vote, other) => self.mixed_quorum(vote, other),
            Alarm::TwoValues(threshold, [first, second]) => format!(
                "both {} and {} may be chosen, {}",
                self.value(first),
                self.value(second),
                self.intersection_with_later(threshold, facts)
            ),
            Alarm::UncountedMaximum => {
                "a handler takes the max of a dict by sender that may be no \
                quorum; compare the len of that dict itself with the threshold"
                    .into()
            }
            Alarm::LeadsWithoutTerm => "a process may lead before it has a term; let it get one \
                from epoch_above first"
                .into(),
            Alarm::TwoLeaders(Some(threshold)) => {
                let quorums = self.intersection(threshold, facts);
                format!("two processes may lead in one term, {quorums}")
            }
            Alarm::TwoLeaders(None) => "a process may lead without having counted a quorum".into(),
            Alarm::HasLeaders => {
                "this proof covers only what is decided if the handlers use leader_of".into()
            }
            Alarm::TwoEntries(threshold) => {
                let quorums = self.intersection(threshold, facts);
                format!("two processes may apply different entries in one slot, {quorums}")
            }
            Alarm::TwoAppenders(Some(threshold)) => {
                let quorums = self.intersection(threshold, facts);
                format!("two processes may append in one term, {quorums}")
            }
            Alarm::TwoAppenders(None) => "a process may append an entry without having counted a \
                quorum of votes; let only an elected leader append"
                .into(),
            Alarm::AppendsAgain => "a leader may append twice at one index in its term; it must \
                delete nothing from its log while it leads, ignore the entries that it has \
                broadcast itself, and lead only once in a term"
                .into(),
            Alarm::AppliesWithoutQuorum if self.rules.has_marked_slot => "a process may apply an \
                entry that no quorum is known to have; a leader must commit or learn it in the \
                step in which reached_by or accepted_through has found that quorum"
                .into(),
            Alarm::AppliesWithoutQuorum => "a process may apply an entry that no quorum is known \
                to have; a leader must get its commit index from reached_by of a q.Indices \
                and test that log.term_at(index) is its term, and a follower must take the min of \
                the leader's and of entries.last_index"
                .into(),
            Alarm::CommitsInEarlierTerm => "a process may report an entry as committed in a term \
                before that of its quorum; give commit the current term"
                .into(),
            Alarm::LeaderLacksEntry => {
                "a process may lack a committed entry when it leads a later \
                term, or lose it afterwards, although no other entry is applied in its place"
                    .into()
            }
            Alarm::CommitsEarlierTerm => "a leader may commit an entry of an earlier term by \
                counting its copies; test that log.term_at(index) is the current term"
                .into(),
            Alarm::CountsAsCopy(message) => format!(
                "`{}` may be counted as a copy of an entry that it does not confirm in the current \
                 term; begin each term with a new q.Indices(), and store only the index that a \
                 reply of that term names",
                self.form_of(message)
            ),
            Alarm::IncompleteLeader(threshold, vote) => {
                self.incomplete_leader(threshold, vote, facts)
            }
            Alarm::AppliesOtherEntry => "two processes may apply different entries in one slot, \
                although each leader has all that was committed; a follower may apply only up to \
                the last_index of entries that it has just spliced"
                .into(),
            Alarm::NotProposed(value) => {
                format!("{} may be decided although nobody has proposed it", self.value(value))
            }
            Alarm::HasRoles => "this proof has no termination for a class with roles".into(),
            Alarm::DrawsOnMessage(message) => format!(
                "a process draws a ballot on `{}`, so it may interrupt the turn of another; draw \
                 ballots only on timers and inputs",
                self.form_of(message)
            ),
            Alarm::EndlessMessages(message) => {
                format!("`{}` may cause messages without end", self.form_of(message))
            }
            Alarm::RepeatsBallot(state) => format!(
                "a process with `{}` may draw a ballot that is not above its earlier ones",
                self.state(state)
            ),
            Alarm::HasNoTimer(state) => format!(
                "a process with `{}` may have an input, no decision and no timer; keep the \
                 input on disk, and set a timer in start",
                self.state(state)
            ),
            Alarm::BallotFails(state) => {
                let mut text = format!(
                    "an undisturbed ballot may end without a decision, and leave its proposer with \
                     `{}`",
                    self.state(state)
                );
                if let Some(id) = self.used_threshold(|id| !facts.is_available(id)) {
                    text += &format!("; n - f processes may be fewer than {}", thresholds[id]);
                }
                text
            }
            Alarm::NeverTries(state) => format!(
                "the timers of a process with `{}` may fire for ever without a new ballot",
                self.state(state)
            ),
        }
    }

    /// Returns the invariant that the world of a case is, in a few sentences.
    pub(super) fn invariant(&mut self, case: &Case, world: &World) -> Vec<String> {
        let rules = self.rules;
        let quorum = &case.quorums[0];
        let is_sent_by_marked = |message: MessageId| {
            world.senders[message].iter().any(|kinds| kinds.iter().any(|kind| kind.is_in(0)))
        };

        let mut deeds = String::new();
        if let Some(Deeds::Membership { deliveries, own_counts }) =
            quorum.duty.as_ref().map(|duty| &duty.deeds)
        {
            let sent = deliveries.iter().filter(|(message, _)| is_sent_by_marked(*message));
            let sent = list(&sent.map(|(message, _)| self.message(*message)).collect());
            let or_own = if own_counts.is_empty() { "" } else { ", or have counted themselves" };
            deeds = format!(" Say that they have sent {sent}{or_own}; the other cases are alike.");
        }
        let mut sentences = vec![format!(
            "Before any decision, a process counts a quorum of {} in some ballot. Let c be the \
             lowest such ballot, and mark the members of that quorum.{deeds} Below, a and b are \
             any ballots below c, and d and e any above it.",
            rules.thresholds[quorum.threshold]
        )];
        if let Some(election) = case.quorums.get(1) {
            sentences.push(format!(
                "Also mark the quorum of {} that the sender of their request has counted before. \
                 No other process can count such a quorum in c.",
                rules.thresholds[election.threshold]
            ));
        }

        let mut of_marked = BTreeSet::new();
        for node in &world.nodes.all {
            let state = &rules.states[node.state];
            let has_duty = quorum.duty.as_ref().is_some_and(|duty| duty.part == state.part);
            if has_duty && node.kind.is_in(0) && !node.owes.is_in(0) && state.flags.is_up {
                of_marked.insert(self.state(node.state));
            }
            if of_marked.len() > LISTED_MAX {
                break;
            }
        }
        if !of_marked.is_empty() && of_marked.len() <= LISTED_MAX {
            sentences.push(format!("From then on, a marked process has {}.", list(&of_marked)));
        }

        // What only unmarked processes can send is what the marks rule out.
        let mut of_unmarked = BTreeSet::new();
        for (message, class) in rules.messages.iter().enumerate() {
            let is_sent = world.senders[message].iter().any(|kinds| kinds.iter().next().is_some());
            if class.places.highest().is_gt() && is_sent && !is_sent_by_marked(message) {
                of_unmarked.insert(self.message(message));
            }
        }
        if !of_unmarked.is_empty() {
            sentences.push(format!("So no marked process sends {}.", list(&of_unmarked)));
        }

        let decided = world.decisions(rules).first().map(|value| self.value(*value));
        let decided = decided.unwrap_or_default();
        sentences.push(format!(
            "Each quorum that a later ballot needs has a marked member, because the two thresholds \
             add up to more than n. So only {decided} is decided."
        ));
        sentences
    }
}
