//! Closes the rules under some assumptions about a run. The result is a *world*: all that any
//! process of that run can be and send, however many processes there are.

use std::cmp::Ordering;
use std::collections::{BTreeSet, VecDeque};

use quorate_threshold::voting::machine::Party;
use rustc_hash::FxHashMap;

use super::Few;
use super::arithmetic::Facts;
use super::duties::{Duty, Step};
use super::effort::{Effort, Result};
use super::rules::{
    ContentId, Counting, Edge, Ending, Entries, MessageId, Numbered, Rule, RuleId, Rules, StateId,
    Stimulus, ThresholdId,
};

/// The most marked quorums of a case.
const QUORUMS_MAX: usize = 2;

/// What distinguishes processes. Bit 0 is set for the owner, and bit j + 1 for a member of the j-th
/// marked quorum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Kind(u8);

impl Kind {
    pub(super) fn is_owner(self) -> bool {
        self.0 & 1 == 1
    }

    pub(super) fn is_in(self, quorum: usize) -> bool {
        self.0 >> (quorum + 1) & 1 == 1
    }
}

/// Some kinds. Bit k stands for `Kind(k)`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Kinds(u8);

impl Kinds {
    const OWNERS: Self = Self(0b1010_1010);

    /// Returns those that are owners, or those that are not.
    fn owning(self, is_owner: bool) -> Self {
        Self(self.0 & if is_owner { Self::OWNERS.0 } else { !Self::OWNERS.0 })
    }

    fn contains(self, kind: Kind) -> bool {
        self.0 >> kind.0 & 1 == 1
    }

    pub(super) fn iter(self) -> impl Iterator<Item = Kind> {
        (0..u8::BITS as u8).filter(move |kind| self.0 >> kind & 1 == 1).map(Kind)
    }
}

/// A set of at least so many processes, each of which has a duty.
#[derive(Clone, Debug)]
pub(super) struct Quorum {
    pub(super) threshold: ThresholdId,
    pub(super) duty: Option<Duty>,
}

/// What is assumed of the marked step.
#[derive(Clone, Debug, Default)]
pub(super) struct Case {
    pub(super) quorums: Vec<Quorum>,
    pub(super) duty_of_owner: Option<Duty>,
}

/// Who can draw c.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Drawer {
    /// All ballots are below c, and no process of the run is the owner.
    Nobody,
    Owner,
    Anybody,
}

/// The runs that a world stands for.
#[derive(Clone, Copy)]
pub(super) struct Runs<'a> {
    pub(super) drawer: Drawer,
    /// Returns true for a rule that those runs do not have, given whether the owner follows it.
    pub(super) lack: &'a dyn Fn(&Rule, bool) -> bool,
}

/// The entries that the members of a set may have: first those of any member, and then those of a
/// member of each marked quorum.
type Members = [Entries; QUORUMS_MAX + 1];

/// A part of some process.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) state: StateId,
    /// The duties that this part has not yet done, with the bits of [`Kind`].
    pub(super) owes: Kind,
}

#[derive(Default, Debug)]
pub(super) struct World {
    pub(super) nodes: Numbered<Node>,
    /// For each message, the kinds that send it to another process, and those that send it to the
    /// owner. The same follows for each union of messages.
    pub(super) senders: Vec<[Kinds; 2]>,
    /// The rules that some process follows, each with whether that is the owner.
    pub(super) followed: Vec<(RuleId, bool)>,
    /// Those that it follows while it does not owe the duty of the owner.
    pub(super) followed_without_duty: Vec<(RuleId, bool)>,
    /// All steps that do something. Only the open world has them.
    pub(super) steps: Vec<Step>,
}

impl World {
    /// Returns the rules that some process follows.
    pub(super) fn rules<'r>(&self, rules: &'r Rules) -> impl Iterator<Item = &'r Rule> {
        self.followed.iter().map(|(rule, _)| &rules.rules[*rule])
    }

    pub(super) fn decisions(&self, rules: &Rules) -> BTreeSet<u8> {
        self.rules(rules).flat_map(|rule| &rule.decisions).copied().collect()
    }

    /// Returns the text of some handler's failure.
    pub(super) fn failure(&self, rules: &Rules) -> Option<String> {
        self.rules(rules).find_map(|rule| match &rule.ending {
            Ending::Failure(text) => Some(text.clone()),
            _ => None,
        })
    }
}

/// The rules, prepared for many closures.
pub(super) struct Worlds<'a> {
    pub(super) rules: &'a Rules,
    pub(super) facts: &'a Facts,
    pub(super) effort: &'a Effort<'a>,
    /// The edges of each state that do more than drop their stimulus.
    effective: Vec<Vec<Edge>>,
    /// For each variable, whether a step of another part reads it.
    is_shared: Vec<bool>,
    /// For each message, its own index and those of its unions among the `senders` of a world.
    channels: Vec<Vec<usize>>,
}

impl<'a> Worlds<'a> {
    pub(super) fn new(rules: &'a Rules, facts: &'a Facts, effort: &'a Effort<'a>) -> Self {
        let mut is_shared = vec![false; rules.variables.len()];
        for (variable, _) in rules.rules.iter().flat_map(|rule| &rule.foreign) {
            is_shared[*variable] = true;
        }

        let mut effective = Vec::new();
        for (state, edges) in rules.edges.iter().enumerate() {
            let is_void = |edge: &&Edge| edge.target == state && rules.rules[edge.rule].is_silent();
            effective.push(edges.iter().filter(|edge| !is_void(edge)).copied().collect());
        }

        let mut channels = Vec::from_iter((0..rules.messages.len()).map(|message| vec![message]));
        for (channel, union) in (rules.messages.len()..).zip(&rules.unions) {
            union.iter().for_each(|message| channels[*message].push(channel));
        }
        Self { rules, facts, effort, effective, is_shared, channels }
    }

    /// Returns the world of some runs, without a marked quorum.
    pub(super) fn of(&self, runs: Runs<'_>) -> Result<World> {
        self.of_case(runs, &Case::default())
    }

    /// Does the same, and also lists the steps.
    pub(super) fn open(&self, runs: Runs<'_>) -> Result<World> {
        let case = Case::default();
        let mut closure = Closure::new(self, runs, &case);
        closure.saturate()?;

        // Nothing grows any more, so one more visit of each node takes each step once.
        closure.lists_steps = true;
        for node in 0..closure.world.nodes.len() {
            closure.visit(node, 0)?;
        }
        Ok(closure.into_world())
    }

    /// Returns the world of those of some runs of which a case is true.
    pub(super) fn of_case(&self, runs: Runs<'_>, case: &Case) -> Result<World> {
        let mut closure = Closure::new(self, runs, case);
        closure.saturate()?;
        Ok(closure.into_world())
    }
}

/// A world that is being computed. Each growth has a *time*, so that a node is visited again only
/// for what is new to it.
struct Closure<'w> {
    worlds: &'w Worlds<'w>,
    drawer: Drawer,
    case: &'w Case,
    /// The duty that each bit of a [`Kind`] stands for.
    duties: Vec<Option<&'w Duty>>,
    /// For each rule, whether another process and the owner may follow it, and whether they do.
    is_allowed: Vec<[bool; 2]>,
    is_followed: Vec<[bool; 2]>,
    is_followed_without_duty: Vec<[bool; 2]>,
    lists_steps: bool,

    world: World,
    /// For each node, the members of each of its sets of voters.
    members: Vec<Vec<Members>>,
    /// The contents that other parts can read in each kind of process.
    offers: FxHashMap<(Kind, usize, ContentId), u64>,

    now: u64,
    /// The time at which each message has last got a sender, for another process and for the owner.
    sent_at: Vec<[u64; 2]>,
    /// The time of each node's last visit, or 0 if it is new or its members have grown since.
    visited_at: Vec<u64>,
    /// The nodes whose time is 0.
    changed: VecDeque<usize>,
}

impl<'w> Closure<'w> {
    fn new(worlds: &'w Worlds<'w>, runs: Runs<'w>, case: &'w Case) -> Self {
        assert!(case.quorums.len() <= QUORUMS_MAX);
        let rules = worlds.rules;
        let allows = |rule: &Rule, is_owner: bool| {
            let may_draw = match (runs.drawer, rule.drawn) {
                (Drawer::Nobody, Some(drawn)) => drawn.is_lt(),
                (Drawer::Owner, Some(Ordering::Equal)) => is_owner,
                _ => true,
            };
            may_draw && rule.is_owner != Some(!is_owner) && !(runs.lack)(rule, is_owner)
        };

        let channel_count = rules.messages.len() + rules.unions.len();
        let of_quorums = case.quorums.iter().map(|quorum| quorum.duty.as_ref());
        Self {
            worlds,
            drawer: runs.drawer,
            case,
            duties: [case.duty_of_owner.as_ref()].into_iter().chain(of_quorums).collect(),
            is_allowed: rules
                .rules
                .iter()
                .map(|rule| [false, true].map(|who| allows(rule, who)))
                .collect(),
            is_followed: vec![[false; 2]; rules.rules.len()],
            is_followed_without_duty: vec![[false; 2]; rules.rules.len()],
            lists_steps: false,
            world: World { senders: vec![Default::default(); channel_count], ..World::default() },
            members: Vec::new(),
            offers: FxHashMap::default(),
            now: 1,
            sent_at: vec![[0; 2]; channel_count],
            visited_at: Vec::new(),
            changed: VecDeque::new(),
        }
    }

    fn into_world(mut self) -> World {
        let listed = |is_followed: &[[bool; 2]]| {
            let all = (0..is_followed.len()).flat_map(|rule| [(rule, false), (rule, true)]);
            all.filter(|&(rule, is_owner)| is_followed[rule][usize::from(is_owner)]).collect()
        };
        self.world.followed = listed(&self.is_followed);
        self.world.followed_without_duty = listed(&self.is_followed_without_duty);
        self.world
    }

    fn saturate(&mut self) -> Result<()> {
        for kind in (0..1 << self.duties.len()).map(Kind) {
            let firsts = Vec::from_iter(
                (0..self.worlds.rules.parts.len()).map(|part| self.first(kind, part)),
            );

            // The run has no process of a kind that could never do its duties.
            let is_absent = kind.is_owner() && self.drawer == Drawer::Nobody;
            if !is_absent && firsts.iter().all(|first| self.can_do_duties(*first)) {
                firsts.into_iter().for_each(|first| self.reach(first, &[]));
            }
        }

        loop {
            while let Some(node) = self.changed.pop_front() {
                self.visit(node, 0)?;
            }

            // A sweep in which nothing grows has seen the whole world.
            let before = self.now;
            for node in 0..self.world.nodes.len() {
                let since = self.visited_at[node];
                if 0 < since && since < self.now {
                    self.visit(node, since)?;
                }
            }
            if self.now == before && self.changed.is_empty() {
                return Ok(());
            }
        }
    }

    /// Returns a part before the first boot.
    fn first(&self, kind: Kind, part: usize) -> Node {
        let mut owes = 0;
        for (bit, duty) in self.duties.iter().enumerate() {
            if duty.is_some_and(|duty| duty.part == part) {
                owes |= kind.0 & 1 << bit;
            }
        }
        Node { kind, state: part, owes: Kind(owes) }
    }

    /// Returns each duty that a node owes, with its bit.
    fn owed(&self, node: Node) -> impl Iterator<Item = (u8, &'w Duty)> {
        let with_bits = self.duties.iter().zip(0..).map(|(duty, bit)| (1 << bit, *duty));
        with_bits
            .filter_map(move |(bit, duty)| Some((bit, duty.filter(|_| node.owes.0 & bit != 0)?)))
    }

    fn can_do_duties(&self, node: Node) -> bool {
        self.owed(node).all(|(_, duty)| duty.is_possible(node.kind.is_owner(), node.state))
    }

    /// Adds a node, or else adds to the members of its sets of voters.
    fn reach(&mut self, node: Node, members: &[Members]) {
        let index = self.world.nodes.number(node);
        if index < self.members.len() {
            let mut has_grown = false;
            let known = self.members[index].iter_mut().flatten();
            for (known, more) in known.zip(members.iter().flatten()) {
                has_grown |= more & !*known != 0;
                *known |= more;
            }
            if has_grown && self.visited_at[index] != 0 {
                self.visited_at[index] = 0;
                self.changed.push_back(index);
            }
            return;
        }

        self.members.push(members.to_vec());
        self.visited_at.push(0);
        self.changed.push_back(index);

        let Worlds { rules, is_shared, .. } = self.worlds;
        let state = &rules.states[node.state];
        for (&variable, &content) in rules.parts[state.part].iter().zip(&state.contents) {
            let exists = state.flags.is_up || rules.variables[variable].kind.survives_crash();
            let offer = (node.kind, variable, content);
            if is_shared[variable] && exists && !self.offers.contains_key(&offer) {
                self.now += 1;
                self.offers.insert(offer, self.now);
            }
        }
    }

    /// Takes the steps of a node that need something which has come after the time `since`.
    fn visit(&mut self, index: usize, since: u64) -> Result<()> {
        let worlds = self.worlds;
        let node = self.world.nodes[index];
        let who = usize::from(node.kind.is_owner());
        self.visited_at[index] = self.now;

        let edges = &worlds.effective[node.state];
        let mut taken = 0;
        'edges: for &edge in edges {
            if !self.is_allowed[edge.rule][who] {
                continue;
            }

            let rule = &worlds.rules.rules[edge.rule];
            let channel = match rule.stimulus {
                Stimulus::AnyOf(union) => Some(worlds.rules.messages.len() + union),
                _ => rule.message(),
            };
            let (mut newest, senders) = match channel {
                Some(channel) => (self.sent_at[channel][who], self.world.senders[channel][who]),
                None => (1, Kinds(1)),
            };
            if senders == Kinds(0) {
                continue;
            }
            for &(variable, content) in &rule.foreign {
                let Some(time) = self.offers.get(&(node.kind, variable, content)) else {
                    continue 'edges;
                };
                newest = newest.max(*time);
            }
            if newest <= since {
                continue;
            }

            for is_sender_owner in [false, true] {
                let senders = senders.owning(is_sender_owner);
                if senders != Kinds(0) && rule.is_sender_owner != Some(!is_sender_owner) {
                    let Edge { rule, target } = edge;
                    let (is_owner, source) = (node.kind.is_owner(), node.state);
                    self.take(
                        index,
                        Step { is_owner, source, rule, target, is_sender_owner },
                        senders,
                    );
                    taken += 1;
                }
            }
        }
        worlds.effort.spend(1 + edges.len() as u64 / 128 + taken / 8)
    }

    /// Takes a step on a message from any of some kinds, unless the marks rule it out.
    fn take(&mut self, index: usize, step: Step, senders: Kinds) {
        let rule = &self.worlds.rules.rules[step.rule];
        let node = self.world.nodes[index];
        let Some(registers) = self.count(index, rule, senders) else { return };

        let mut target = Node { state: step.target, ..node };
        for (bit, duty) in self.owed(node) {
            if duty.deeds.include(step, rule) {
                target.owes.0 &= !bit;
            }
        }

        // A process that fails has no duty any more, so the failure must count in any case.
        let has_failed = matches!(rule.ending, Ending::Failure(_));
        if !has_failed && !self.can_do_duties(target) {
            return;
        }
        self.is_followed[step.rule][usize::from(step.is_owner)] = true;
        self.is_followed_without_duty[step.rule][usize::from(step.is_owner)] |=
            !node.owes.is_owner();
        if self.lists_steps {
            self.world.steps.push(step);
        }
        if has_failed {
            return;
        }

        let kept = Few::from_iter(rule.kept.iter().map(|kept| registers[usize::from(*kept)]));
        self.reach(target, &kept);
        for (message, is_for_owner) in step.deliveries(rule) {
            self.send(message, usize::from(is_for_owner), node.kind);
        }
    }

    fn send(&mut self, message: MessageId, who: usize, sender: Kind) {
        let worlds = self.worlds;
        if self.world.senders[message][who].contains(sender) {
            return;
        }

        self.now += 1;
        for &channel in &worlds.channels[message] {
            let senders = &mut self.world.senders[channel][who];
            if !senders.contains(sender) {
                senders.0 |= 1 << sender.0;
                self.sent_at[channel][who] = self.now;
            }
        }
    }

    /// Follows what a step does with voters. Returns the members of each register at its end, or
    /// `None` if the step needs a member or an entry that no set of its node has.
    fn count(&self, index: usize, rule: &Rule, senders: Kinds) -> Option<Few<Members>> {
        let Worlds { rules, facts, .. } = self.worlds;
        let own_kind = Kinds(1 << self.world.nodes[index].kind.0);
        let quorums = || self.case.quorums.iter().enumerate();
        let met_by = |threshold| {
            quorums().filter(move |(_, quorum)| facts.intersect(quorum.threshold, threshold))
        };

        let mut registers = Few::from_slice(&self.members[index]);
        for &counting in &rule.counting {
            match counting {
                Counting::New => registers.push([0; QUORUMS_MAX + 1]),
                Counting::Forgotten => registers.push([Entries::MAX; QUORUMS_MAX + 1]),
                Counting::Finds(..) | Counting::Tests(_, _, false) => {}
                Counting::Adds(register, party, entry) => {
                    let members = &mut registers[usize::from(register)];
                    let kinds = if party == Party::Itself { own_kind } else { senders };
                    members[0] |= 1 << entry;
                    for (quorum, _) in quorums() {
                        if kinds.iter().any(|kind| kind.is_in(quorum)) {
                            members[quorum + 1] |= 1 << entry;
                        }
                    }
                }
                Counting::Tests(register, threshold, true)
                | Counting::Replicated(register, threshold) => {
                    let members = &registers[usize::from(register)];
                    if met_by(threshold).any(|(quorum, _)| members[quorum + 1] == 0) {
                        return None;
                    }
                }
                Counting::Selects(selection) => {
                    let members = &registers[usize::from(selection.register)];
                    let at_most = &rules.at_most[&(selection.family, selection.order)];
                    let lower = at_most[usize::from(selection.entry)];
                    let mut met = selection.reached.into_iter().flat_map(met_by);
                    if members[0] >> selection.entry & 1 == 0
                        || met.any(|(quorum, _)| members[quorum + 1] & lower == 0)
                    {
                        return None;
                    }
                }
            }
        }
        Some(registers)
    }
}
