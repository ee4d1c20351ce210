//! Closes the rules under some assumptions about a run. The result is a *world*: all that any
//! process of that run can be and send, however many processes there are.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::{Pattern, VariableKind};
use rustc_hash::{FxHashMap, FxHashSet};

use super::arithmetic::Facts;
use super::effort::{Effort, Result};
use super::rules::{
    Counting, Numbered, Ranks, Rule, Rules, Signal, StateId, Stimulus, ThresholdId,
};

/// A signal, with the position of c among its ballots.
pub(super) type LocatedSignal = (Signal, u8);

/// A state, with the position of c among its ballots.
pub(super) type LocatedState = (StateId, u8);

/// A message and a threshold. A rule that handles the one and finds the other reached is decisive.
pub(super) type Decisive = (Pattern, ThresholdId);

/// What distinguishes processes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Kind {
    /// Whether the process can draw c.
    pub(super) is_owner: bool,
    pub(super) is_marked: bool,
}

/// Some signals, of which certain processes send one at some time in the run.
#[derive(Clone, Debug)]
pub(super) struct Duty {
    pub(super) signals: Vec<LocatedSignal>,
    /// The part that has all steps which send one.
    pub(super) part: usize,
    /// The states from which one can still be sent, each with whether it is one of the owner.
    pub(super) possible_from: FxHashSet<(bool, LocatedState)>,
}

/// What is assumed of the first quorum.
#[derive(Clone, Debug)]
pub(super) struct Case {
    /// Each marked process sends one of these.
    pub(super) evidence: Vec<LocatedSignal>,
    /// The number of marked processes is at least this.
    pub(super) threshold: ThresholdId,
    pub(super) duty_of_marked: Option<Duty>,
    pub(super) duty_of_owner: Option<Duty>,
}

/// The runs that a world stands for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Runs<'a> {
    /// The runs without a decisive step. There is no ballot c.
    Undecisive,
    /// The runs in which no process gets this input. There is no ballot c.
    WithoutInput(u8),
    /// All runs, with any ballot as c.
    Open,
    /// The runs of a case, which have no decisive step below c.
    Of(&'a Case, &'a Facts),
}

/// What a world records of the members of a set of voters.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Members {
    Nobody,
    /// In the open world: each was counted for evidence, which is a message of a decisive rule
    /// whose highest ballot is c.
    WithEvidence,
    /// In the world of a case: one of them is marked.
    SomeMarked,
    /// There are members, and neither of the above is true.
    Others,
}

/// A part of some process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node {
    pub(super) kind: Kind,
    pub(super) state: LocatedState,
    /// Whether the duty of a marked process is done, and whether that of the owner is.
    pub(super) is_done: [bool; 2],
    members: Vec<Members>,
}

/// What a rule needs beside its source.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Premise {
    /// The signal has been sent, by a marked process or by another.
    Sent(LocatedSignal, bool),
    /// In a process of this kind, the variable has this content, with this position of c.
    Holds(Kind, usize, Pattern, u8),
}

/// A rule that is applied to a node.
#[derive(Clone, Copy)]
struct Instance<'a> {
    node: usize,
    rule: &'a Rule,
    position: u8,
    is_sender_marked: bool,
}

/// The steps that send one signal.
#[derive(Clone, Default, Debug)]
pub(super) struct Origins {
    /// The states that have such a step, each with whether it is one of the owner.
    pub(super) states: FxHashSet<(bool, LocatedState)>,
    /// The messages that those steps handle. `None` stands for any other stimulus.
    pub(super) causes: BTreeSet<Option<LocatedSignal>>,
}

#[derive(Default, Debug)]
pub(super) struct World {
    pub(super) nodes: Numbered<Node>,
    /// Each signal, with whether its sender is marked, and with how its highest ballot compares to
    /// c.
    pub(super) signals: BTreeMap<(LocatedSignal, bool), Ordering>,
    pub(super) decisions: BTreeSet<u8>,
    pub(super) failure: Option<String>,

    /// This field and the next two are filled only in the open world.
    pub(super) origins: BTreeMap<LocatedSignal, Origins>,
    /// The sources of the steps into each state, of the owner or of another process.
    pub(super) predecessors: FxHashMap<(bool, LocatedState), FxHashSet<LocatedState>>,
    /// For each decisive step in ballot c, its threshold. If some of its voters have no evidence,
    /// the entry is the pattern of its message.
    pub(super) quorums: BTreeSet<std::result::Result<ThresholdId, Pattern>>,
}

/// Returns true if a rule is decisive.
pub(super) fn is_decisive(rule: &Rule, decisive: &[Decisive]) -> bool {
    let Some(pattern) = rule.message() else { return false };
    rule.counting.iter().any(|counting| match *counting {
        Counting::Tests(_, threshold, true) => decisive.contains(&(pattern, threshold)),
        _ => false,
    })
}

/// The rules, prepared for many closures.
pub(super) struct Worlds<'a> {
    pub(super) rules: &'a Rules,
    effort: &'a Effort<'a>,
    /// The rules of each state that are not void.
    effective: Vec<Vec<&'a Rule>>,
    /// For each variable, whether a step of another part reads it.
    is_shared: Vec<bool>,
}

impl<'a> Worlds<'a> {
    pub(super) fn new(rules: &'a Rules, effort: &'a Effort<'a>) -> Self {
        let mut effective = vec![Vec::new(); rules.states.len()];
        let mut is_shared = vec![false; rules.variables.len()];
        for rule in rules.all().filter(|rule| !rule.is_void()) {
            effective[rule.source].push(rule);
            for (variable, ..) in &rule.foreign {
                is_shared[*variable] = true;
            }
        }
        Self { rules, effort, effective, is_shared }
    }

    /// Returns the world of some runs.
    pub(super) fn of(&self, runs: Runs<'_>, decisive: &[Decisive]) -> Result<World> {
        let mut closure = Closure {
            worlds: self,
            runs,
            decisive,
            world: World::default(),
            premises: FxHashSet::default(),
            blocked: FxHashMap::default(),
            ready: Vec::new(),
        };

        let both = [false, true];
        let owners = if closure.has_c() { &both[..] } else { &both[..1] };
        for &is_owner in owners {
            for &is_marked in closure.marks() {
                for part in 0..self.rules.parts.len() {
                    let kind = Kind { is_owner, is_marked };
                    let (state, is_done) = ((part, 0), [false; 2]);
                    let blank = Node { kind, state, is_done, members: Vec::new() };
                    if closure.can_do_duties(&blank) {
                        closure.world.nodes.number(blank);
                    }
                }
            }
        }

        let mut expanded = 0;
        loop {
            if let Some(instance) = closure.ready.pop() {
                self.effort.spend(1)?;
                closure.attempt(instance);
            } else if expanded < closure.world.nodes.len() {
                closure.expand(expanded);
                expanded += 1;
            } else {
                return Ok(closure.world);
            }
        }
    }
}

/// A world that is being computed.
struct Closure<'a, 'w> {
    worlds: &'w Worlds<'a>,
    runs: Runs<'w>,
    decisive: &'w [Decisive],
    world: World,
    premises: FxHashSet<Premise>,
    /// The instances that lack a premise.
    blocked: FxHashMap<Premise, Vec<Instance<'a>>>,
    ready: Vec<Instance<'a>>,
}

impl<'a, 'w> Closure<'a, 'w> {
    fn has_c(&self) -> bool {
        matches!(self.runs, Runs::Open | Runs::Of(..))
    }

    /// Returns whether processes can be unmarked, and marked.
    fn marks(&self) -> &'static [bool] {
        if matches!(self.runs, Runs::Of(..)) { &[false, true] } else { &[false] }
    }

    /// Returns those duties of a kind of process that one of its parts records.
    fn duties(&self, kind: Kind, state: StateId) -> [Option<&'w Duty>; 2] {
        let Runs::Of(case, _) = self.runs else { return [None, None] };
        let part = self.worlds.rules.states[state].part;
        [
            case.duty_of_marked.as_ref().filter(|duty| kind.is_marked && duty.part == part),
            case.duty_of_owner.as_ref().filter(|duty| kind.is_owner && duty.part == part),
        ]
    }

    fn can_do_duties(&self, node: &Node) -> bool {
        let duties = self.duties(node.kind, node.state.0);
        duties.iter().zip(node.is_done).all(|(duty, is_done)| {
            is_done
                || duty
                    .is_none_or(|it| it.possible_from.contains(&(node.kind.is_owner, node.state)))
        })
    }

    fn establish(&mut self, premise: Premise) {
        if self.premises.insert(premise) {
            self.ready.extend(self.blocked.remove(&premise).unwrap_or_default());
        }
    }

    /// Lets other parts read the variables of a new node, and tries all of its rules.
    fn expand(&mut self, index: usize) {
        let Worlds { rules, effective, is_shared, .. } = self.worlds;
        let Node { kind, state: (id, own_position), .. } = self.world.nodes[index];

        let state = &rules.states[id];
        for (&variable, content) in rules.parts[state.part].iter().zip(&state.contents) {
            let is_durable = rules.variables[variable].kind == VariableKind::Durable;
            if is_shared[variable] && (state.is_up || is_durable) {
                let position = content.ballots.position(own_position);
                self.establish(Premise::Holds(kind, variable, content.pattern, position));
            }
        }

        for &rule in &effective[id] {
            // Without a ballot c, each position is 0.
            let positions = if self.has_c() { rule.positions() } else { 0..=0 };
            for position in positions {
                let fits = rule.of_source.position(position) == own_position;
                if !fits || !self.allows(rule, position, kind) {
                    continue;
                }

                let marks = if rule.message().is_some() { self.marks() } else { &[false] };
                for &is_sender_marked in marks {
                    self.ready.push(Instance { node: index, rule, position, is_sender_marked });
                }
            }
        }
    }

    /// Returns false if the runs have no such step, whatever the sets of voters are.
    fn allows(&self, rule: &Rule, position: u8, kind: Kind) -> bool {
        if rule.drawn.has_c(position) && !kind.is_owner {
            return false;
        }
        match self.runs {
            Runs::Undecisive => !is_decisive(rule, self.decisive),
            Runs::WithoutInput(value) => rule.stimulus != Stimulus::Input(value),
            Runs::Open => true,
            Runs::Of(..) => {
                rule.of_message.compare_highest(position).is_ge()
                    || !is_decisive(rule, self.decisive)
            }
        }
    }

    /// Takes the step of an instance, or else lets it wait for a premise.
    fn attempt(&mut self, instance: Instance<'a>) {
        let Instance { node, rule, position, is_sender_marked } = instance;
        let kind = self.world.nodes[node].kind;

        let received =
            rule.message().map(|it| (Signal::Message(it), rule.of_message.position(position)));
        let sent = received.map(|message| Premise::Sent(message, is_sender_marked));
        let read = rule.foreign.iter().map(|&(variable, pattern, ranks)| {
            Premise::Holds(kind, variable, pattern, ranks.position(position))
        });
        if let Some(missing) = sent.into_iter().chain(read).find(|it| !self.premises.contains(it)) {
            self.blocked.entry(missing).or_default().push(instance);
            return;
        }

        let Some(registers) = self.count(instance) else { return };
        if let Some(failure) = &rule.failure {
            self.world.failure.get_or_insert_with(|| failure.clone());
            return;
        }

        let locate = |(signal, ranks): (Signal, Ranks)| (signal, ranks.position(position));
        let Node { state: source, mut is_done, .. } = self.world.nodes[node];
        for (duty, is_done) in self.duties(kind, rule.source).iter().zip(&mut is_done) {
            *is_done |= duty
                .is_some_and(|duty| rule.signals().any(|it| duty.signals.contains(&locate(it))));
        }
        let state = (rule.target, rule.of_target.position(position));
        let members = rule.kept.iter().map(|register| registers[usize::from(*register)]).collect();
        let target = Node { kind, state, is_done, members };
        if !self.can_do_duties(&target) {
            return;
        }

        self.world.nodes.number(target);
        self.world.decisions.extend(&rule.decisions);
        for (signal, ranks) in rule.signals() {
            let located = locate((signal, ranks));
            self.world.signals.insert((located, kind.is_marked), ranks.compare_highest(position));
            self.establish(Premise::Sent(located, kind.is_marked));
        }

        if matches!(self.runs, Runs::Open) {
            self.world.predecessors.entry((kind.is_owner, state)).or_default().insert(source);
            for located in rule.signals().map(locate) {
                let origins = self.world.origins.entry(located).or_default();
                origins.states.insert((kind.is_owner, source));
                origins.causes.insert(received);
            }
        }
    }

    /// Follows what a step does with voters. Returns the members of each register at its end, or
    /// `None` if the marks rule the step out.
    fn count(
        &mut self,
        Instance { node, rule, position, is_sender_marked }: Instance<'a>,
    ) -> Option<Vec<Members>> {
        let is_in_c = rule.of_message.compare_highest(position).is_eq();
        let is_open = matches!(self.runs, Runs::Open);
        let is_evidence =
            is_open && is_in_c && self.decisive.iter().any(|it| Some(it.0) == rule.message());
        let mut registers = self.world.nodes[node].members.clone();
        let mut quorum = None;

        for &counting in &rule.counting {
            match counting {
                Counting::New => registers.push(Members::Nobody),
                Counting::Finds(register, has_sender) => {
                    let has_marked = registers[usize::from(register)] == Members::SomeMarked;
                    if has_sender && is_sender_marked && !has_marked {
                        return None;
                    }
                }
                Counting::Adds(register) => {
                    let members = &mut registers[usize::from(register)];
                    if is_sender_marked || *members == Members::SomeMarked {
                        *members = Members::SomeMarked;
                    } else if is_evidence && *members != Members::Others {
                        *members = Members::WithEvidence;
                    } else {
                        *members = Members::Others;
                    }
                }
                Counting::Tests(_, _, false) => {}
                Counting::Tests(register, threshold, true) => {
                    let members = registers[usize::from(register)];
                    if let Runs::Of(case, facts) = self.runs
                        && members != Members::SomeMarked
                        && facts.intersect(case.threshold, threshold)
                    {
                        return None;
                    }

                    if let (Members::WithEvidence, Some(pattern)) = (members, rule.message())
                        && self.decisive.contains(&(pattern, threshold))
                    {
                        quorum.get_or_insert(threshold);
                    }
                }
            }
        }

        if is_open && is_in_c && is_decisive(rule, self.decisive) {
            self.world.quorums.insert(quorum.ok_or(rule.message()?));
        }
        Some(registers)
    }
}
