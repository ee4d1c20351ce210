//! A policy: what the adversary does during one view. Policies are drawn at random.

use crate::adversary::Adversary;
use crate::execution::{Execution, GlobalState, NodeSet};
use crate::random::Random;

/// The largest number of times that timers fire in one view.
pub(crate) const TIMEOUTS_MAX: u8 = 12;

/// What happens to a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    Arrives,
    /// It arrives after the next timeouts and what they cause.
    Late,
    /// It waits until a later view releases it.
    Held,
    /// It never arrives.
    Lost,
}

/// The fate of the messages of one kind, or of all, between two sets of nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkRule {
    pub(crate) kind: Option<u8>,
    pub(crate) from: NodeSet,
    pub(crate) to: NodeSet,
    pub(crate) fate: Fate,
}

/// A step after which a view ends at once, so that the next policy can aim at its node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Trigger {
    Never,
    /// A step in which one of these rules fires.
    Cites(u64),
    /// A step that sends a message of this kind.
    Sends(u8),
    /// A step with an output.
    Outputs,
}

/// Which of the running timers fire together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Expiry {
    /// Those that expire first, as with accurate clocks.
    InOrder,
    /// The one of each node that expires first.
    EarliestOfEach,
    /// Any one of each node.
    AnyOfEach,
}

/// The adversary's decisions for one view. Probabilities are in eighths.
#[derive(Clone, Debug)]
pub(crate) struct Policy {
    /// The seed of all random choices within the view.
    pub(crate) seed: u64,
    /// The first rule that matches a message decides its fate. Other messages arrive.
    pub(crate) rules: Vec<LinkRule>,
    /// The nodes that hear a traitor's twin instead of the traitor.
    pub(crate) hear_twin: NodeSet,
    /// Whether all nodes hear both instead, and so may get two stories from one sender.
    pub(crate) hears_both: bool,
    /// The process whose messages arrive first. The others follow in turn.
    pub(crate) first: u8,
    /// Whether messages arrive in random order instead.
    pub(crate) shuffles: bool,
    /// Whether processes are named relative to the round, and so to a leader that rotates.
    pub(crate) is_relative: bool,
    /// Whether the messages of a process's final output are lost. They often prove it to all.
    pub(crate) mutes_decisions: bool,
    /// The probability that a message which would arrive is late or held instead.
    pub(crate) delays: u8,
    /// The probability that a copy of a message stays in the network.
    pub(crate) duplicates: u8,
    /// The probability that a held message is released at the start of the view.
    pub(crate) releases: u8,
    /// The nodes that get requests, and the probability of one before each wave of messages.
    pub(crate) requests: (NodeSet, u8),
    /// The nodes whose timers fire, and how often at most.
    pub(crate) timeouts: (NodeSet, u8),
    pub(crate) expiry: Expiry,
    /// The largest number of requests in the whole run.
    pub(crate) requests_max: u32,
    /// The nodes that crash and restart at the start of the view.
    pub(crate) restarts: NodeSet,
    /// The step that ends the view, and how many such steps pass before it.
    pub(crate) trigger: (Trigger, u8),
}

/// The kinds of fault that the policies of one campaign use (swarm testing: Groce et al. 2012).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Swarm {
    partitions: bool,
    holds: bool,
    delays: bool,
    duplicates: bool,
    pub(crate) restarts: bool,
    triggers: bool,
    /// The probability, in eighths, that one node times out in a view. Otherwise any set may.
    /// `None` lets all nodes time out.
    one_times_out: Option<u8>,
    /// The number of requests that a run has at most, at any time. `None` makes all at once.
    pub(crate) requests_max: Option<u32>,
}

impl Swarm {
    /// Switches some of the kinds of fault on that the model has. A few at a time go deeper than
    /// all together, and so do few requests.
    pub(crate) fn draw(adversary: Adversary, random: &mut Random) -> Self {
        Self {
            partitions: random.chance(6),
            holds: random.chance(3),
            delays: random.chance(2),
            duplicates: random.chance(2) && adversary.may_duplicate && adversary.may_reorder,
            restarts: random.chance(3) && adversary.may_restart,
            triggers: random.chance(2),
            one_times_out: random.pick(&[Some(8), Some(8), Some(4), None]),
            requests_max: random.pick(&[Some(2), Some(2), Some(3), Some(4), Some(u32::MAX), None]),
        }
    }

    /// Returns the mix that goes deepest without traitors: partitions, one candidate at a time, and
    /// few requests.
    pub(crate) fn partitions(random: &mut Random) -> Self {
        let requests_max = Some(random.pick(&[2, 2, 3, 4]));
        Self { partitions: true, one_times_out: Some(8), requests_max, ..Self::default() }
    }

    /// Returns the largest number of views in a row that are kept although they end in their round.
    pub(crate) fn pauses_max(self) -> usize {
        usize::from(self.restarts) + 2 * usize::from(self.triggers || self.holds)
    }

    /// Draws a policy for the view that begins in `state`.
    pub(crate) fn policy(
        self,
        execution: &Execution<'_>,
        state: &GlobalState,
        random: &mut Random,
    ) -> Policy {
        let (all, nodes) = (NodeSet::MAX, state.nodes.len());
        let mut sets = Sets { nodes, last: self.triggers.then_some(state.last), random };
        let rules = self.link_rules(execution.transitions.kinds.len(), &mut sets);
        let (hear_twin, clients, crashed) = (sets.any(), sets.any(), sets.one());
        let (timeouts, expiry) = match self.one_times_out {
            None => ((all, TIMEOUTS_MAX), Expiry::EarliestOfEach),
            Some(eighths) => {
                let nodes = if sets.random.chance(eighths) { sets.one() } else { sets.any() };
                let times = random.pick(&[1, 2, 4, TIMEOUTS_MAX, TIMEOUTS_MAX]);
                let all = [Expiry::InOrder, Expiry::EarliestOfEach, Expiry::AnyOfEach];
                ((nodes, times), random.pick(&all))
            }
        };
        let mut pick = |is_on: bool, eighths: &[u8]| if is_on { random.pick(eighths) } else { 0 };
        let has_twins = state.initial.byzantine != 0;
        // Without loss, a second message of the same kind is rarely the first to count anywhere.
        let hears_both = pick(has_twins && execution.adversary.may_lose, &[0, 0, 1]) == 1;
        Policy {
            rules,
            hear_twin,
            hears_both,
            timeouts,
            expiry,
            delays: pick(self.delays, &[0, 0, 1, 3]),
            duplicates: pick(self.duplicates, &[0, 1, 4]),
            releases: pick(true, &[0, 4, 8]),
            requests: self.requests_max.map_or((all, 8), |_| (clients, pick(true, &[0, 1, 2, 8]))),
            requests_max: self.requests_max.unwrap_or(u32::MAX),
            restarts: if self.restarts && random.chance(3) { crashed } else { 0 },
            seed: random.bits(),
            first: random.below(execution.instance.group.size()) as u8,
            shuffles: self.delays && random.chance(4),
            is_relative: false,
            mutes_decisions: random.chance(7),
            trigger: (self.trigger(execution, random), random.pick(&[0, 0, 0, 1, 2])),
        }
    }

    fn link_rules(self, kinds: usize, sets: &mut Sets<'_>) -> Vec<LinkRule> {
        let fates = [Fate::Lost, Fate::Late, Fate::Held];
        let fates = &fates[..if self.holds { 3 } else { 2 }];
        let mut rules = Vec::new();
        if self.partitions && sets.random.chance(5) {
            let side = sets.any();
            let fate = if self.holds && sets.random.chance(4) { Fate::Held } else { Fate::Lost };
            let cut = |from: NodeSet| LinkRule { kind: None, from, to: !from, fate };
            rules.extend([cut(side), cut(!side)]);
        }
        for _ in 0..sets.random.below(if rules.is_empty() { 4 } else { 2 }) {
            let kind = Some(sets.random.below(kinds + 1)).filter(|kind| *kind < kinds);
            let (from, to, fate) = (sets.any(), sets.any(), sets.random.pick(fates));
            rules.push(LinkRule { kind: kind.map(|kind| kind as u8), from, to, fate });
        }
        rules
    }

    fn trigger(self, execution: &Execution<'_>, random: &mut Random) -> Trigger {
        let known = &execution.transitions;
        match if self.triggers { random.below(6) } else { usize::MAX } {
            0 => Trigger::Outputs,
            1 => Trigger::Sends(random.below(known.kinds.len()) as u8),
            2 => {
                let mut rules = (0..64).map(|at| 1 << at).filter(|rule| known.cited & rule != 0);
                let rule = rules.nth(random.below(known.cited.count_ones() as usize));
                rule.map_or(Trigger::Outputs, Trigger::Cites)
            }
            _ => Trigger::Never,
        }
    }
}

/// Draws sets of nodes.
struct Sets<'r> {
    nodes: usize,
    /// The node that took the last step, if faults aim at it.
    last: Option<u8>,
    random: &'r mut Random,
}

impl Sets<'_> {
    fn one(&mut self) -> NodeSet {
        match self.last.filter(|_| self.random.chance(3)) {
            Some(last) => 1 << last,
            None => 1 << self.random.below(self.nodes),
        }
    }

    /// Returns one node, all, all but one, or any subset.
    fn any(&mut self) -> NodeSet {
        match self.random.below(4) {
            0 => self.one(),
            1 => NodeSet::MAX,
            2 => !self.one(),
            _ => self.random.bits() as NodeSet,
        }
    }
}
