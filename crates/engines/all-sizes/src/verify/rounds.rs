//! Checks that the nodes of a certificate are an inductive invariant which implies the
//! requirements.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{RoundAutomaton, RoundTiming, Step};
use quorate_threshold::theorem::FaultKind;

use super::arithmetic::{
    Cases, Checker, Expression, Refutations, eq, facts_of_sizes, indexed, le, named, number,
    of_process, total, value_at, walk,
};
use crate::certificate::{Certificate, Clause, Local, Node, Query, RoundCase, RoundFaults};

/// The largest number of steps in listing the sets of local states that follow one round.
const CLIQUE_STEPS_MAX: u32 = 1_000_000;

pub(super) fn check(
    certificate: &Certificate,
    body: &RoundAutomaton,
    refutations: &mut Refutations<'_>,
) -> Result<(), String> {
    let theorem = &certificate.theorem;
    let is_synchronous = matches!(body.timing, RoundTiming::Synchronous { .. });
    let invariant = Invariant {
        certificate,
        body,
        is_synchronous,
        has_crashes: is_synchronous && theorem.faults == FaultKind::Crash,
        has_traitors: theorem.faults == FaultKind::Byzantine,
        sizes: facts_of_sizes(&theorem.sizes),
    };
    if theorem.has_restarts || is_synchronous && theorem.has_losses {
        return Err("nodes do not describe restarts, or losses in synchronous rounds".into());
    }
    invariant.check_model(refutations)?;
    invariant.check_initial()?;
    for (at, node) in certificate.nodes.iter().enumerate() {
        let step = &body.steps[usize::from(node.step)];
        let round = Round {
            invariant: &invariant,
            node,
            step,
            locals: node.locals.iter().copied().collect(),
        };
        for faults in round.faults() {
            for is_last in
                [false, true].into_iter().filter(|is_last| !is_last || round.may_be_last())
            {
                round.check(RoundCase { node: at, faults, is_last }, refutations)?;
            }
        }
    }
    Ok(())
}

struct Invariant<'c> {
    certificate: &'c Certificate,
    body: &'c RoundAutomaton,
    is_synchronous: bool,
    has_crashes: bool,
    has_traitors: bool,
    sizes: Vec<Expression>,
}

impl Invariant<'_> {
    /// Checks that a synchronous run has its rounds, and that no process believes traitors alone.
    fn check_model(&self, refutations: &mut Refutations<'_>) -> Result<(), String> {
        let mut believing = Vec::new();
        let (query, facts) = match &self.body.timing {
            RoundTiming::Synchronous { phases, .. } => {
                let least = number(self.body.schedule.prologue == 0);
                (Query::TooFewPhases, vec![le(value_at(phases, 0) + number(1), least)])
            }
            RoundTiming::Asynchronous { believes, .. } => {
                walk(believes, 1, &[], &mut |is_believed, known| {
                    believing.extend(is_believed.then(|| known.to_vec()))
                });
                let (announcers, t) = (|| of_process('c', 0, 1), || named('t'));
                let facts = [
                    le(number(1), announcers()),
                    le(announcers(), t() * self.has_traitors),
                    le(t(), named('f')),
                ];
                (Query::TraitorsBelieved, facts.into())
            }
        };
        let is_path = |clause: &Clause, process| {
            !self.is_synchronous && *clause == Clause::Path && process == 1
        };
        let paths =
            |clause: &Clause, process| is_path(clause, process).then(|| believing.clone().into());
        refutations.require(&query, || {
            Checker::new(&self.certificate.automaton, &[&self.sizes, &facts], &paths)
        })
    }

    fn check_initial(&self) -> Result<(), String> {
        let values = 0..self.certificate.automaton.values.len() as u16;
        let mut input_sets: BTreeSet<BTreeSet<u16>> = [values.clone().collect()].into();
        for name in &self.certificate.theorem.requirements {
            let is_about_correct = matches!(name.as_str(), "integrity" | "weak-integrity");
            match name.as_str() {
                _ if is_about_correct && self.certificate.theorem.faults == FaultKind::Crash => {
                    return Err(format!("with crashes, nodes cannot prove {name}"));
                }
                "validity-all" | "integrity" => {
                    input_sets.extend(values.clone().map(|it| [it].into()))
                }
                "validity-proposed" | "weak-integrity" => {
                    input_sets.extend(
                        values
                            .clone()
                            .map(|absent| values.clone().filter(|it| *it != absent).collect()),
                    );
                }
                "agreement" | "uniform-agreement" | "irrevocability" => {}
                "termination" | "deadline" if self.is_synchronous => {}
                _ => return Err(format!("nodes cannot prove {name}")),
            }
        }
        let mut first_decisions: BTreeSet<Option<u16>> =
            self.is_synchronous.then_some(None).into_iter().collect();
        for (_, tree) in
            self.body.steps.iter().flat_map(|it| it.rules.values()).filter(|_| !self.is_synchronous)
        {
            walk(tree, 1, &[], &mut |leaf, _| {
                first_decisions.extend(leaf.and_then(|it| it.output).map(Some))
            });
        }
        for inputs in input_sets {
            let mut locals = BTreeSet::new();
            for state in inputs.iter().map(|input| self.body.initial[usize::from(*input)]) {
                let early = Local { state, decision: None, has_changed: false, is_late: false };
                locals.extend([early, Local { is_late: !self.is_synchronous, ..early }]);
            }
            for &first_decision in &first_decisions {
                let (inputs, locals, decided) = (inputs.clone(), locals.clone(), BTreeSet::new());
                let (step, is_later_phase, is_settled, has_crash) = (0, false, false, false);
                self.require(&Node {
                    inputs,
                    first_decision,
                    step,
                    is_later_phase,
                    is_settled,
                    has_crash,
                    decided,
                    locals,
                })?;
            }
        }
        Ok(())
    }

    /// Checks that some node has all configurations of `wanted`.
    fn require(&self, wanted: &Node) -> Result<(), String> {
        let has_all = |node: &Node| {
            let (decided, locals) = (node.decided.clone(), node.locals.clone());
            wanted.decided.is_subset(&decided)
                && wanted.locals.is_subset(&locals)
                && *node == Node { decided, locals, ..wanted.clone() }
        };
        match self.certificate.nodes.iter().filter(|it| it.step == wanted.step).any(has_all) {
            true => Ok(()),
            false => Err(format!("no node includes {wanted:?}")),
        }
    }
}

struct Round<'c> {
    invariant: &'c Invariant<'c>,
    node: &'c Node,
    step: &'c Step,
    locals: Vec<Local>,
}

impl Round<'_> {
    fn is_kings(&self) -> bool {
        self.invariant.body.schedule.king == Some(self.node.step)
    }

    fn is_in_phase(&self) -> bool {
        self.node.step >= self.invariant.body.schedule.prologue
    }

    fn ends_phase(&self) -> bool {
        usize::from(self.node.step) == self.invariant.body.steps.len() - 1
    }

    fn may_be_last(&self) -> bool {
        let ends_prologue = self.node.step + 1 == self.invariant.body.schedule.prologue;
        self.invariant.is_synchronous && (self.ends_phase() || ends_prologue)
    }

    /// Returns cases of which one applies to every round.
    fn faults(&self) -> Vec<RoundFaults> {
        let Invariant { has_crashes, body, .. } = *self.invariant;
        if self.is_kings() {
            let mut all = vec![RoundFaults::FaultyKing];
            all.extend((0..self.locals.len()).map(RoundFaults::CorrectKing));
            all.extend(
                (0..self.locals.len()).filter(|_| has_crashes).map(RoundFaults::CrashingKing),
            );
            return all;
        }
        match has_crashes && body.schedule.king.is_none() && self.is_in_phase() {
            true => vec![RoundFaults::NoCrash, RoundFaults::SomeCrash],
            false => vec![RoundFaults::Any],
        }
    }

    fn senders(&self, message: usize) -> impl Iterator<Item = usize> {
        (0..self.locals.len())
            .filter(move |at| self.step.rules[&self.locals[*at].state].0 == Some(message))
    }

    fn crashing(&self, locals: impl IntoIterator<Item = usize>) -> Expression {
        total(locals.into_iter().map(|at| indexed('d', at))) * self.invariant.has_crashes
    }

    fn facts(&self, case: RoundCase) -> Vec<Expression> {
        let Invariant { is_synchronous, has_traitors, certificate, .. } = *self.invariant;
        let (t, all) = (|| named('t'), || 0..self.locals.len());
        let (present, tolerated) = (
            total(all().map(|at| indexed('k', at))),
            named('f') * (certificate.theorem.faults != FaultKind::None),
        );
        let mut facts = vec![le(number(0), t()), le(t() + self.crashing(all()), tolerated)];
        facts.push(le(present.clone() + t() * (is_synchronous || has_traitors), named('n')));
        facts.extend(is_synchronous.then(|| le(named('n'), present + t())));
        let (is_there, is_king) =
            (|at, process| of_process('u', at, process), |process| of_process('r', 0, process));
        facts.extend(
            [1, 2].map(|process| le(total(all().map(|at| is_there(at, process))), number(1))),
        );
        for at in all() {
            let mut survivors = is_there(at, 1) + is_there(at, 2);
            if case.faults == RoundFaults::CorrectKing(at) {
                facts.extend([1, 2].map(|process| le(is_king(process), is_there(at, process))));
                facts.push(le(is_king(1) + is_king(2), number(1)));
                survivors = survivors + number(1) - is_king(1) - is_king(2);
            }
            facts.push(le(survivors + self.crashing([at]), indexed('k', at)));
            facts.extend(
                [is_there(at, 1), is_there(at, 2), self.crashing([at])].map(|it| le(number(0), it)),
            );
        }
        for message in 0..self.step.messages.len() {
            let early = self.senders(message).filter(|at| !self.locals[*at].is_late);
            facts.extend(eq(
                indexed('s', message),
                total(self.senders(message).map(|at| indexed('k', at))),
            ));
            facts.extend(eq(indexed('e', message), total(early.map(|at| indexed('k', at)))));
        }
        match case.faults {
            RoundFaults::Any | RoundFaults::CorrectKing(_) => {}
            RoundFaults::NoCrash => facts.push(le(self.crashing(all()), number(0))),
            RoundFaults::SomeCrash => facts.push(le(number(1), self.crashing(all()))),
            RoundFaults::FaultyKing => facts.push(le(number(1), t())),
            RoundFaults::CrashingKing(at) => facts.push(le(number(1), self.crashing([at]))),
        }
        [facts, self.facts_of_time(case)].concat()
    }

    fn facts_of_time(&self, case: RoundCase) -> Vec<Expression> {
        let (node, phase) = (self.node, || named('p'));
        let mut facts = match node.is_later_phase {
            true => vec![le(number(1), phase())],
            false => eq(phase(), number(0)).into(),
        };
        if let RoundTiming::Synchronous { phases, rotates_king } = &self.invariant.body.timing {
            let to_come = || value_at(phases, 0) - phase() - number(self.is_in_phase());
            facts.push(le(number(0), to_come()));
            facts.extend(case.is_last.then(|| le(to_come(), number(0))));
            facts.extend((self.may_be_last() && !case.is_last).then(|| le(number(1), to_come())));
            // No phase has been good: each had another faulty king, or without kings a crash.
            let has_kings = self.invariant.body.schedule.king.is_some();
            if !node.is_settled
                && (has_kings && *rotates_king || !has_kings && self.invariant.has_crashes)
            {
                let is_also_bad =
                    if has_kings { case.faults == RoundFaults::FaultyKing } else { node.has_crash };
                facts.push(le(phase() + number(is_also_bad), named('t')));
            }
        }
        facts
    }

    fn inbox(&self, case: RoundCase, process: u32, is_late: bool) -> Vec<Expression> {
        let (has_traitors, messages) =
            (self.invariant.has_traitors, || 0..self.step.messages.len());
        let count = |message| of_process('c', message, process);
        let (all, mut facts) = (|| total(messages().map(count)), Vec::new());
        if self.is_kings() {
            let (king, is_correct) = match case.faults {
                RoundFaults::CorrectKing(at) => (Some(at), true),
                RoundFaults::CrashingKing(at) => (Some(at), false),
                _ => (None, false),
            };
            for message in messages() {
                let may_come =
                    king.map_or(has_traitors, |king| self.senders(message).any(|it| it == king));
                facts.extend([
                    le(number(may_come && is_correct), count(message)),
                    le(count(message), number(may_come)),
                ]);
            }
            let is_king = || of_process('r', 0, process);
            facts.extend([
                le(all(), number(1)),
                le(number(0), is_king()),
                le(is_king(), number(is_correct)),
            ]);
            return facts;
        }
        let lies = |message| of_process('b', message, process) * has_traitors;
        facts.push(le(total(messages().map(lies)), named('t') * has_traitors));
        for message in messages() {
            let (honest, sent) = (|| count(message) - lies(message), || indexed('s', message));
            facts.extend([le(number(0), lies(message)), le(number(0), honest())]);
            match &self.invariant.body.timing {
                RoundTiming::Synchronous { .. } => {
                    facts.extend([
                        le(sent() - self.crashing(self.senders(message)), honest()),
                        le(honest(), sent()),
                    ]);
                }
                RoundTiming::Asynchronous { .. } if !is_late => {
                    facts.push(le(honest(), indexed('e', message)))
                }
                RoundTiming::Asynchronous { implied_votes, .. } => {
                    let value = self.node.first_decision.map_or(usize::MAX, usize::from);
                    let is_implied = implied_votes[usize::from(self.node.step)].get(value)
                        == Some(&Some(message));
                    facts.extend((!is_implied).then(|| le(honest(), sent())));
                }
            }
        }
        if !self.invariant.is_synchronous {
            facts.extend([le(named('n') - named('f'), all()), le(all(), named('n'))]);
        }
        facts
    }

    /// Returns for each local state after the round the ways in which a process gets there.
    fn ways(&self, case: RoundCase, process: u32) -> BTreeMap<Local, Cases> {
        let (is_synchronous, mut ways) =
            (self.invariant.is_synchronous, BTreeMap::<Local, Vec<_>>::new());
        for (at, before) in self.locals.iter().enumerate() {
            let is_there = [le(number(1), of_process('u', at, process))];
            walk(&self.step.rules[&before.state].1, process, &is_there, &mut |leaf, known| {
                let Some(transition) = leaf else { return };
                let mut after = Local { state: transition.state, ..*before };
                if let Some(value) = transition.output {
                    after.has_changed |= *after.decision.get_or_insert(value) != value;
                }
                let halts = !is_synchronous && transition.output.is_some();
                after.state = if halts || case.is_last { 0 } else { after.state };
                // A decision that is not late is the first of the run.
                if !halts || after.is_late || transition.output == self.node.first_decision {
                    ways.entry(after).or_default().push(known.to_vec());
                }
                if !is_synchronous {
                    ways.entry(Local { is_late: true, ..after }).or_default().push(known.to_vec());
                }
            });
        }
        ways.into_iter().map(|(after, cases)| (after, cases.into())).collect()
    }

    fn check(&self, case: RoundCase, refutations: &mut Refutations<'_>) -> Result<(), String> {
        let (facts, ways) = (self.facts(case), [1, 2].map(|process| self.ways(case, process)));
        let inboxes =
            [1, 2].map(|process| [false, true].map(|is_late| self.inbox(case, process, is_late)));
        let mut is_refuted = |outcomes: &[Local]| {
            let mut known = vec![&self.invariant.sizes[..], &facts[..]];
            known.extend(
                outcomes
                    .iter()
                    .zip(&inboxes)
                    .map(|(it, inbox)| &inbox[usize::from(it.is_late)][..]),
            );
            let paths = |clause: &Clause, process: u32| {
                let at = (process as usize).checked_sub(1).filter(|_| *clause == Clause::Path)?;
                ways.get(at)?.get(outcomes.get(at)?).cloned()
            };
            let checker = || Checker::new(&self.invariant.certificate.automaton, &known, &paths);
            refutations.refute(&Query::Round(case, outcomes.to_vec()), checker)
        };
        if is_refuted(&[])? {
            return Ok(());
        }
        let (mut possible, mut excluded) = (Vec::new(), BTreeSet::new());
        for &outcome in ways[0].keys() {
            if !is_refuted(&[outcome])? {
                for &other in &possible {
                    if is_refuted(&[other, outcome])? {
                        excluded.extend([(other, outcome), (outcome, other)]);
                    }
                }
                possible.push(outcome);
            }
        }
        // Any set that can be held lies in one of the sets that remain when each excluded pair has
        // lost a member.
        let (mut pending, mut seen) = (vec![possible], BTreeSet::new());
        for _ in 0..CLIQUE_STEPS_MAX {
            let Some(set) = pending.pop() else { return Ok(()) };
            let conflicts = |one: Local| set.iter().any(|other| excluded.contains(&(one, *other)));
            let Some(one) = set.iter().copied().find(|one| conflicts(*one)) else {
                self.check_set(case, &set)?;
                continue;
            };
            let with =
                set.iter().copied().filter(|other| !excluded.contains(&(one, *other))).collect();
            let without = set.iter().copied().filter(|other| *other != one).collect();
            pending.extend(
                [with, without].into_iter().filter(|it: &Vec<Local>| seen.insert(it.clone())),
            );
        }
        Err("too many sets of local states follow one round".into())
    }

    /// Checks that these local states violate no requirement, and lie in a node.
    fn check_set(&self, case: RoundCase, set: &[Local]) -> Result<(), String> {
        let (node, Invariant { is_synchronous, has_crashes, certificate, body, .. }) =
            (self.node, self.invariant);
        let held: BTreeSet<u16> = set.iter().filter_map(|it| it.decision).collect();
        let decided: BTreeSet<u16> = held.union(&node.decided).copied().collect();
        let has_crash = node.has_crash || case.faults == RoundFaults::SomeCrash;
        let is_settled = node.is_settled
            || match case.faults {
                RoundFaults::CorrectKing(_) => true,
                RoundFaults::NoCrash => self.ends_phase() && !has_crash,
                _ => !is_synchronous && set.iter().any(|it| !it.is_late && it.decision.is_some()),
            };
        for name in
            certificate.theorem.requirements.iter().filter(|_| *is_synchronous || is_settled)
        {
            let holds = match name.as_str() {
                "irrevocability" => set.iter().all(|it| !it.has_changed),
                _ if !is_synchronous && decided.len() > 1 => false,
                "agreement" => held.len() <= 1,
                "uniform-agreement" => decided.len() <= 1,
                "validity-all" | "integrity" if node.inputs.len() > 1 => true,
                "termination" | "deadline" => {
                    !case.is_last || set.iter().all(|it| it.decision.is_some())
                }
                _ => decided.is_subset(&node.inputs),
            };
            if !holds {
                return Err(format!("after {case:?}, {set:?} may violate {name}"));
            }
        }
        let locals: BTreeSet<Local> =
            set.iter().copied().filter(|it| *is_synchronous || it.decision.is_none()).collect();
        if case.is_last || locals.is_empty() {
            return Ok(());
        }
        let next = Node {
            step: if self.ends_phase() { body.schedule.prologue } else { node.step + 1 },
            is_later_phase: node.is_later_phase || self.ends_phase(),
            is_settled,
            has_crash: has_crash && !is_settled && !self.ends_phase(),
            decided: decided.into_iter().filter(|_| *has_crashes || !is_synchronous).collect(),
            locals,
            ..node.clone()
        };
        // A node that allows for the first decision is checked more strictly, so it serves too.
        self.invariant.require(&next).or_else(|why| match is_synchronous {
            true => Err(why),
            false => self.invariant.require(&Node { is_settled: true, ..next }),
        })
    }
}
