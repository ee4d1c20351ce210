//! The proof for a protocol in rounds: which local states can be held at the same time?
//!
//! For each node and each case of the next round, the solver says which local states a process can
//! end in, and which of those two processes can end in together. Each largest set that is possible
//! in pairs is a next node.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{Automaton, RoundAutomaton, RoundTiming, Step, Transition};
use quorate_threshold::theorem::{FaultKind, Theorem};

use super::formula::{
    Atom, Formula, Guard, Sum, at_least, at_most, equal, global, guard_atoms, instantiate, paths,
    quotients, variable,
};
use super::queries::{Queries, Stopped};
use super::solver::Solver;
use crate::certificate::{Clause, Local, Node, Query, RoundCase, RoundFaults};

/// The requirements that hold if no process decides a value that is not the only input.
const UNANIMITY: [&str; 2] = ["validity-all", "integrity"];

/// The requirements that hold if no process decides a value that is no input.
const PROPOSED: [&str; 2] = ["validity-proposed", "weak-integrity"];

const TERMINATION: [&str; 2] = ["termination", "deadline"];

/// The process whose variables the quotients in the number of phases are.
const NO_PROCESS: u32 = 0;

/// One case of a round, with the largest sets of local states that can be held after it.
pub(crate) type RoundResult = (RoundCase, Vec<BTreeSet<Local>>);

pub(super) fn is_covered(body: &RoundAutomaton, theorem: &Theorem, requirement: &str) -> bool {
    let is_synchronous = matches!(body.timing, RoundTiming::Synchronous { .. });
    let is_known = match requirement {
        "agreement" | "uniform-agreement" | "irrevocability" => true,
        "validity-all" | "validity-proposed" => true,
        // A node does not say which inputs belong to processes that crash later.
        "integrity" | "weak-integrity" => theorem.faults != FaultKind::Crash,
        name => is_synchronous && TERMINATION.contains(&name),
    };
    is_known && !theorem.has_restarts && !(is_synchronous && theorem.has_losses)
}

/// Computes the nodes of the invariant, and gives up on the requirements that they do not imply.
pub(super) fn prove(
    automaton: &Automaton,
    body: &RoundAutomaton,
    queries: &mut Queries<'_>,
) -> Result<(Vec<Node>, Vec<RoundResult>), Stopped> {
    let protocol = Protocol { automaton, body, theorem: queries.theorem };
    let sizes = Solver::default().and(&Formula::of_sizes(&protocol.theorem.sizes));
    let (query, formula) = protocol.precondition();
    if queries.is_possible(query, &mut sizes.and(&formula))? {
        queries.fail(|_| true);
    }
    let (mut nodes, mut results, mut at) = (protocol.initial_nodes(), Vec::new(), 0);
    while at < nodes.len() && !queries.is_hopeless() {
        let node = nodes[at].clone();
        let round = Round::new(protocol, &node);
        for case in round.cases(at) {
            let sets = round.possible_sets(case, &sizes, queries)?;
            for next in sets.iter().filter_map(|set| round.successor(case, set, queries)) {
                if !nodes.iter().any(|known| includes(known, &next)) {
                    nodes.push(next);
                }
            }
            results.push((case, sets));
        }
        at += 1;
    }
    Ok((nodes, results))
}

fn includes(large: &Node, small: &Node) -> bool {
    let position =
        |it: &Node| (it.first_decision, it.step, it.is_later_phase, it.is_settled, it.has_crash);
    position(large) == position(small)
        && large.inputs == small.inputs
        && large.decided.is_superset(&small.decided)
        && large.locals.is_superset(&small.locals)
}

#[derive(Clone, Copy)]
struct Protocol<'a> {
    automaton: &'a Automaton,
    body: &'a RoundAutomaton,
    theorem: &'a Theorem,
}

impl Protocol<'_> {
    fn is_asynchronous(self) -> bool {
        matches!(self.body.timing, RoundTiming::Asynchronous { .. })
    }

    /// Returns true if crashes are counted. Without synchrony, a crashed process is merely slow.
    fn has_crashes(self) -> bool {
        self.theorem.faults == FaultKind::Crash && !self.is_asynchronous()
    }

    fn traitors(self) -> Sum {
        global('t') * i64::from(self.theorem.faults == FaultKind::Byzantine)
    }

    fn requires(self, names: &[&str]) -> bool {
        self.theorem.requirements.iter().any(|name| names.contains(&name.as_str()))
    }

    /// Returns what must be impossible for the nodes to describe all runs.
    fn precondition(self) -> (Query, Formula) {
        match &self.body.timing {
            RoundTiming::Synchronous { phases, .. } => {
                let too_few = -i64::from(self.body.schedule.prologue > 0);
                let mut formula = Formula::of(quotients(self.automaton, phases, NO_PROCESS));
                formula.atoms.push(at_most(instantiate(phases, NO_PROCESS), too_few));
                (Query::TooFewPhases, formula)
            }
            RoundTiming::Asynchronous { believes, .. } => {
                let count = variable('c', 0, 1);
                let facts = [
                    at_least(&count, 1),
                    at_most(count, self.traitors()),
                    at_most(global('t'), global('f')),
                ];
                let believing = paths(believes).into_iter().filter(|(_, believes)| **believes);
                let cases = believing.map(|(guard, _)| guard_atoms(self.automaton, &guard, 1));
                let mut formula = Formula::of(facts);
                formula.either(Clause::Path, 1, cases.collect());
                (Query::TraitorsBelieved, formula)
            }
        }
    }

    fn initial_nodes(self) -> Vec<Node> {
        let all: BTreeSet<u16> = (0..self.automaton.values.len() as u16).collect();
        let mut input_sets = BTreeSet::from([all.clone()]);
        for only in all.iter().map(|value| BTreeSet::from([*value])) {
            input_sets.extend(self.requires(&PROPOSED).then(|| &all - &only));
            input_sets.extend(self.requires(&UNANIMITY).then_some(only));
        }
        let trees = self.body.steps.iter().flat_map(|step| step.rules.values());
        let leaves = trees.flat_map(|(_, tree)| paths(tree)).filter_map(|(_, leaf)| leaf.as_ref());
        let first_decisions: BTreeSet<Option<u16>> = match self.is_asynchronous() {
            true => leaves.filter_map(|leaf| leaf.output).map(Some).collect(),
            false => [None].into(),
        };
        let mut nodes = Vec::new();
        for (inputs, first_decision) in
            input_sets.iter().flat_map(|it| first_decisions.iter().map(move |first| (it, *first)))
        {
            let locals = inputs.iter().flat_map(|input| {
                let state = self.body.initial[usize::from(*input)];
                [false, self.is_asynchronous()].map(|is_late| Local {
                    state,
                    decision: None,
                    has_changed: false,
                    is_late,
                })
            });
            nodes.push(Node {
                inputs: inputs.clone(),
                first_decision,
                step: 0,
                is_later_phase: false,
                is_settled: false,
                has_crash: false,
                decided: BTreeSet::new(),
                locals: locals.collect(),
            });
        }
        nodes
    }
}

/// The round that begins in one node.
struct Round<'a> {
    protocol: Protocol<'a>,
    node: &'a Node,
    step: &'a Step,
    /// The local states of the node, each with the message that it sends.
    senders: Vec<(Local, Option<usize>)>,
}

impl<'a> Round<'a> {
    fn new(protocol: Protocol<'a>, node: &'a Node) -> Self {
        let step = &protocol.body.steps[usize::from(node.step)];
        let senders = node.locals.iter().map(|it| (*it, step.rules[&it.state].0)).collect();
        Self { protocol, node, step, senders }
    }

    fn ends_phase(&self) -> bool {
        usize::from(self.node.step) + 1 == self.protocol.body.steps.len()
    }

    fn cases(&self, node: usize) -> Vec<RoundCase> {
        let (schedule, locals) = (self.protocol.body.schedule, 0..self.senders.len());
        let has_crashes = self.protocol.has_crashes();
        let faults: Vec<RoundFaults> = match schedule.king {
            Some(king) if king == self.node.step => {
                let crashing =
                    locals.clone().filter(|_| has_crashes).map(RoundFaults::CrashingKing);
                locals
                    .map(RoundFaults::CorrectKing)
                    .chain(crashing)
                    .chain([RoundFaults::FaultyKing])
                    .collect()
            }
            None if has_crashes && self.node.step >= schedule.prologue => {
                vec![RoundFaults::NoCrash, RoundFaults::SomeCrash]
            }
            _ => vec![RoundFaults::Any],
        };
        let may_end = self.ends_phase() || self.node.step + 1 == schedule.prologue;
        let endings =
            &[false, true][..1 + usize::from(may_end && !self.protocol.is_asynchronous())];
        faults
            .into_iter()
            .flat_map(|faults| {
                endings.iter().map(move |&is_last| RoundCase { node, faults, is_last })
            })
            .collect()
    }

    fn crashing(&self, local: usize) -> Sum {
        variable('d', local, 0) * i64::from(self.protocol.has_crashes())
    }

    /// Returns the sum of `term` over the local states that send `message`.
    fn over_senders(&self, message: usize, term: impl Fn(usize, Local) -> Sum) -> Sum {
        let senders = self.senders.iter().enumerate().filter(|(_, it)| it.1 == Some(message));
        senders.map(|(at, it)| term(at, it.0)).sum()
    }

    /// Returns the facts about the whole group.
    fn facts(&self, case: RoundCase) -> Vec<Atom> {
        let (t, locals) = (global('t'), 0..self.senders.len());
        let held = |at| variable('k', at, 0);
        let crashing: Sum = locals.clone().map(|at| self.crashing(at)).sum();
        let tolerated = global('f') * i64::from(self.protocol.theorem.faults != FaultKind::None);
        let mut facts = vec![at_least(&t, 0), at_most(t.clone() + &crashing, tolerated)];
        let all: Sum = locals.clone().map(held).sum();
        match self.protocol.is_asynchronous() {
            true => facts.push(at_most(all, global('n') - self.protocol.traitors())),
            false => facts.extend(equal(all, global('n') - &t)),
        }
        let places = |process| locals.clone().map(|at| variable('u', at, process)).sum::<Sum>();
        facts.extend([1, 2].map(|process| at_most(places(process), 1)));
        for at in locals {
            // The two receivers and a correct king survive, and the receivers are two processes.
            let [first, second] = [1, 2].map(|process| variable('u', at, process));
            let mut needed = first.clone() + &second;
            facts.extend([
                at_least(&first, 0),
                at_least(&second, 0),
                at_least(self.crashing(at), 0),
            ]);
            if case.faults == RoundFaults::CorrectKing(at) {
                let [one, other] = [1, 2].map(|process| variable('r', 0, process));
                facts.extend([
                    at_most(&one, first),
                    at_most(&other, second),
                    at_most(one.clone() + &other, 1),
                ]);
                needed = needed + 1 - one - other;
            }
            facts.push(at_most(needed, held(at) - self.crashing(at)));
        }
        for message in 0..self.step.messages.len() {
            facts.extend(equal(
                variable('s', message, 0),
                self.over_senders(message, |at, _| held(at)),
            ));
            let early = self.over_senders(message, |at, it| held(at) * i64::from(!it.is_late));
            facts.extend(
                self.protocol.is_asynchronous().then(|| at_most(variable('e', message, 0), early)),
            );
        }
        facts.extend(match case.faults {
            RoundFaults::NoCrash => Some(at_most(crashing, 0)),
            RoundFaults::SomeCrash => Some(at_least(crashing, 1)),
            RoundFaults::FaultyKing => Some(at_least(t, 1)),
            RoundFaults::CrashingKing(at) => Some(at_least(self.crashing(at), 1)),
            RoundFaults::Any | RoundFaults::CorrectKing(_) => None,
        });
        facts.extend(self.facts_of_phase(case));
        facts.retain(|it| !it.0.0.is_empty() || it.0.1 > 0);
        facts
    }

    fn facts_of_phase(&self, case: RoundCase) -> Vec<Atom> {
        let (node, schedule, phase) = (self.node, self.protocol.body.schedule, global('p'));
        let mut facts = vec![at_least(&phase, node.is_later_phase)];
        facts.extend((!node.is_later_phase).then(|| at_most(&phase, 0)));
        let RoundTiming::Synchronous { phases, rotates_king } = &self.protocol.body.timing else {
            return facts;
        };
        facts.extend(quotients(self.protocol.automaton, phases, NO_PROCESS));
        let (phases, is_in_phase) =
            (instantiate(phases, NO_PROCESS), node.step >= schedule.prologue);
        let begun = phase.clone() + is_in_phase;
        facts.push(at_most(&begun, &phases));
        if case.is_last {
            facts.push(at_least(begun, phases));
        } else if self.ends_phase() || node.step + 1 == schedule.prologue {
            facts.push(at_most(begun + 1, phases));
        }
        // Each phase so far has had a fault of its own.
        let is_counted =
            if schedule.king.is_some() { *rotates_king } else { self.protocol.has_crashes() };
        let is_bad = node.has_crash || case.faults == RoundFaults::FaultyKing;
        facts.extend(
            (is_counted && !node.is_settled).then(|| at_least(global('t'), phase + is_bad)),
        );
        facts
    }

    /// Returns the facts about what one process receives.
    fn inbox(&self, case: RoundCase, is_late: bool, process: u32) -> Vec<Atom> {
        let (messages, mut facts) = (0..self.step.messages.len(), Vec::new());
        let count = |message| variable('c', message, process);
        let total: Sum = messages.clone().map(count).sum();
        if self.protocol.body.schedule.king == Some(self.node.step) {
            let is_correct = matches!(case.faults, RoundFaults::CorrectKing(_));
            let is_king = variable('r', 0, process);
            facts.extend([at_least(&is_king, 0), at_most(is_king, is_correct), at_most(total, 1)]);
            for message in messages {
                let is_sent = match case.faults {
                    RoundFaults::CorrectKing(at) | RoundFaults::CrashingKing(at) => {
                        self.senders[at].1 == Some(message)
                    }
                    _ => self.protocol.theorem.faults == FaultKind::Byzantine,
                };
                facts.extend([
                    at_least(count(message), is_sent && is_correct),
                    at_most(count(message), is_sent),
                ]);
            }
            return facts;
        }
        let has_traitors = self.protocol.theorem.faults == FaultKind::Byzantine;
        let lies = |message| variable('b', message, process) * i64::from(has_traitors);
        for message in messages.clone() {
            let (honest, sent) = (count(message) - lies(message), variable('s', message, 0));
            facts.extend(has_traitors.then(|| at_least(lies(message), 0)));
            let RoundTiming::Asynchronous { implied_votes, .. } = &self.protocol.body.timing else {
                let lost = self.over_senders(message, |at, _| self.crashing(at));
                facts.extend([at_most(&honest, &sent), at_least(honest, sent - lost)]);
                continue;
            };
            // Announcements of the first decision stand for any number of votes.
            let votes = &implied_votes[usize::from(self.node.step)];
            let implied =
                self.node.first_decision.and_then(|value| *votes.get(usize::from(value))?);
            let most = if is_late { sent } else { variable('e', message, 0) };
            facts.extend((!is_late || implied != Some(message)).then(|| at_most(&honest, most)));
            facts.push(at_least(honest, 0));
        }
        facts.extend(has_traitors.then(|| at_most(messages.map(lies).sum::<Sum>(), global('t'))));
        if self.protocol.is_asynchronous() {
            facts
                .extend([at_least(&total, global('n') - global('f')), at_most(total, global('n'))]);
        }
        facts
    }

    /// Returns each local state that a process may end in, with the paths to it and the positions
    /// of the local states in which they begin.
    fn outcomes(&self, case: RoundCase) -> BTreeMap<Local, BTreeMap<Guard<'a>, BTreeSet<usize>>> {
        let is_asynchronous = self.protocol.is_asynchronous();
        let mut outcomes = BTreeMap::<_, BTreeMap<_, BTreeSet<_>>>::new();
        for (at, (before, _)) in self.senders.iter().enumerate() {
            for (guard, leaf) in paths(&self.step.rules[&before.state].1) {
                let Some(Transition { state, output }) = *leaf else { continue };
                let decision = before.decision.or(output);
                let has_changed = before.has_changed || output.is_some() && output != decision;
                let has_ended = case.is_last || is_asynchronous && output.is_some();
                let state = if has_ended { 0 } else { state };
                for is_late in [before.is_late, is_asynchronous] {
                    if is_late
                        || !is_asynchronous
                        || output.is_none()
                        || output == self.node.first_decision
                    {
                        let after = Local { state, decision, has_changed, is_late };
                        outcomes
                            .entry(after)
                            .or_default()
                            .entry(guard.clone())
                            .or_default()
                            .insert(at);
                    }
                }
            }
        }
        outcomes
    }

    /// Returns the largest sets of local states of which every two can be held after the round.
    fn possible_sets(
        &self,
        case: RoundCase,
        sizes: &Solver,
        queries: &mut Queries<'_>,
    ) -> Result<Vec<BTreeSet<Local>>, Stopped> {
        let mut round = sizes.and(&Formula::of(self.facts(case)));
        if !queries.is_possible(Query::Round(case, Vec::new()), &mut round)? {
            return Ok(Vec::new());
        }
        let (mut possible, mut sets) = (Vec::<(Local, Solver)>::new(), vec![BTreeSet::new()]);
        for (outcome, paths) in self.outcomes(case) {
            let receiver = |process| {
                let cases = paths.iter().map(|(guard, from)| {
                    let is_there: Sum = from.iter().map(|at| variable('u', *at, process)).sum();
                    [
                        guard_atoms(self.protocol.automaton, guard, process),
                        vec![at_least(is_there, 1)],
                    ]
                    .concat()
                });
                let mut formula = Formula::of(self.inbox(case, outcome.is_late, process));
                formula.either(Clause::Path, process, cases.collect());
                formula
            };
            let mut alone = round.and(&receiver(1));
            if !queries.is_possible(Query::Round(case, vec![outcome]), &mut alone)? {
                continue;
            }
            let (second, mut compatible) = (receiver(2), BTreeSet::new());
            for (other, first) in &possible {
                if queries.is_possible(
                    Query::Round(case, vec![*other, outcome]),
                    &mut first.and(&second),
                )? {
                    compatible.insert(*other);
                }
            }
            let with = |set: &BTreeSet<Local>| &(set & &compatible) | &[outcome].into();
            let all: BTreeSet<_> = sets.iter().map(with).chain(sets.iter().cloned()).collect();
            let is_largest = |set: &&BTreeSet<Local>| {
                !all.iter().any(|it| it.len() > set.len() && it.is_superset(set))
            };
            sets = all.iter().filter(is_largest).cloned().collect();
            possible.push((outcome, alone));
        }
        sets.retain(|set| !set.is_empty());
        Ok(sets)
    }

    /// Gives up on the requirements that a set of local states may violate. Returns its node,
    /// unless the run has ended.
    fn successor(
        &self,
        case: RoundCase,
        set: &BTreeSet<Local>,
        queries: &mut Queries<'_>,
    ) -> Option<Node> {
        let (node, is_asynchronous) = (self.node, self.protocol.is_asynchronous());
        let held: BTreeSet<u16> = set.iter().filter_map(|it| it.decision).collect();
        let decided = &held | &node.decided;
        let has_crash = node.has_crash || case.faults == RoundFaults::SomeCrash;
        let is_settled = node.is_settled
            || matches!(case.faults, RoundFaults::CorrectKing(_))
            || case.faults == RoundFaults::NoCrash && self.ends_phase() && !has_crash
            || is_asynchronous && set.iter().any(|it| it.decision.is_some() && !it.is_late);
        let is_foreign = !decided.is_subset(&node.inputs);
        queries.fail(|name| match name {
            // No run has a late decision without the first one.
            _ if is_asynchronous && !is_settled => false,
            "irrevocability" => set.iter().any(|it| it.has_changed),
            // The nodes describe an asynchronous run only up to the second decided value.
            _ if is_asynchronous && decided.len() > 1 => true,
            "agreement" => held.len() > 1,
            "uniform-agreement" => decided.len() > 1,
            _ if UNANIMITY.contains(&name) => is_foreign && node.inputs.len() == 1,
            _ if PROPOSED.contains(&name) => is_foreign,
            _ => case.is_last && set.iter().any(|it| it.decision.is_none()),
        });
        let goes_on = |it: &Local| !(case.is_last || is_asynchronous && it.decision.is_some());
        let locals: BTreeSet<Local> = set.iter().copied().filter(goes_on).collect();
        let may_leave = is_asynchronous || self.protocol.has_crashes();
        (!locals.is_empty()).then(|| Node {
            inputs: node.inputs.clone(),
            first_decision: node.first_decision,
            step: if self.ends_phase() {
                self.protocol.body.schedule.prologue
            } else {
                node.step + 1
            },
            is_later_phase: node.is_later_phase || self.ends_phase(),
            is_settled,
            has_crash: has_crash && !is_settled && !self.ends_phase(),
            decided: if may_leave { decided } else { BTreeSet::new() },
            locals,
        })
    }
}
