//! Turns the events of steps into facts, and asks the monitors about sets of them.
//!
//! A *monitor* judges a requirement on the *observations* of a run: its inputs, outputs and
//! crashes. The saturated search has no such history. It keeps *facts*, which are short histories
//! of one process, such as "decided 1". Facts and inputs are *items* of a state, like messages.
//!
//! A monotone requirement has a *declaration*, on which the proof relies. It says which facts a
//! step has, given a *summary* of the earlier events of its process. It also names the *witnesses*:
//! how many facts the monitor must see together to find any violation, whatever their order, and
//! whether it must also see the inputs and who has crashed.
//!
//! Sets of requirements and sets of processes are words, in which bit k stands for number k.

use std::rc::Rc;

use quorate_kernel::any::{AnyObservations, AnyProblem, AnyProtocol};
use quorate_kernel::monotone::{History, LocalEvent, Monotone, Witnesses};
use quorate_kernel::{Group, Process, Protocol};
use rustc_hash::FxHashMap;

use super::{LocalGraph, bits};
use crate::network::global_state_encoding::members;
use crate::network::model::transition::RunStatus;
use crate::network::protocol::{InternTable, ObservableEvent};
use crate::network::question::scope::sets_up_to;
use crate::network::saturation::items::{Item, ItemId, ItemSet};
use crate::network::saturation::limits::Work;
use crate::network::saturation::{Interner, Result};

/// The empty set of processes.
const NOBODY: u64 = 0;

/// The declarations of the requirements, and what has been computed from them.
pub(crate) struct Facts {
    /// The index of each requirement that the search serves, with its declaration.
    declarations: Vec<(usize, Monotone<AnyProblem>)>,
    /// Lists with one summary for each declaration. Invariant: list 0 has the empty summaries.
    pub(crate) summaries: InternTable<Vec<History<AnyProblem>>>,
    /// The results of [`LocalGraph::facts_of`].
    steps: FxHashMap<ObservedStep, (u32, Rc<[ItemId]>)>,
    /// Whether the monitor has rejected a query.
    verdicts: FxHashMap<Query, bool>,
    /// The sets of processes that can be down at once. It is empty if inputs are not recorded,
    /// because the same monitors ask for both.
    pub(crate) crashed_sets: Rc<[u64]>,
    /// What the monitors see of single facts, each with the traitors. These show whether a
    /// requirement was exercised at all.
    pub(super) samples: InternTable<(AnyObservations, u64)>,
}

/// All that the facts of a step depend on.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ObservedStep {
    pub(super) who: u16,
    pub(super) traitors: u64,
    /// The id of the summaries before the step.
    pub(super) summary: u32,
    /// The interner's id of the step's inputs, outputs and faults.
    pub(super) entry: u32,
}

/// All that a monitor's verdict depends on.
#[derive(PartialEq, Eq, Hash)]
struct Query {
    requirement: usize,
    traitors: u64,
    /// Facts of the requirement, and the inputs if its monitor reads them.
    items: ItemSet,
}

impl Facts {
    pub(super) fn new(interner: &Interner<'_>, served: u64) -> Self {
        let question = interner.question;
        let mut declarations = Vec::new();
        for requirement in members(served) {
            if let Some(declaration) = question.requirements[requirement].declaration() {
                declarations.push((requirement, declaration));
            }
        }

        let mut crashed_sets = Rc::default();
        if declarations.iter().any(|(_, declaration)| declaration.witnesses.has_inputs()) {
            let n = question.group.n - question.scope.roles.nonmembers();
            let sets = sets_up_to(Group { n, ..question.group }, question.scope.crashes.into());
            crashed_sets = sets.iter().map(bits).collect();
        }

        Self {
            summaries: InternTable::from_iter([vec![History::new(); declarations.len()]]),
            declarations,
            steps: FxHashMap::default(),
            verdicts: FxHashMap::default(),
            crashed_sets,
            samples: InternTable::default(),
        }
    }

    /// Returns true if inputs are recorded as items.
    pub(super) fn has_inputs(&self) -> bool {
        !self.crashed_sets.is_empty()
    }

    /// Makes every input an item, even if no monitor asks for it.
    pub(crate) fn record_inputs(&mut self) {
        if !self.has_inputs() {
            self.crashed_sets = [NOBODY].into();
        }
    }
}

impl LocalGraph<'_> {
    /// Returns the id of the summaries after a step, and the facts of that step.
    pub(super) fn facts_of(&mut self, step: ObservedStep) -> (u32, Rc<[ItemId]>) {
        if let Some(known) = self.facts.steps.get(&step) {
            return known.clone();
        }

        let ObservedStep { who, traitors, summary, entry } = step;
        let events = self.local_events(entry);
        let mut summaries = self.facts.summaries[summary as usize].clone();
        let mut facts = Vec::new();
        for (index, summary) in summaries.iter_mut().enumerate() {
            let (requirement, ref declaration) = self.facts.declarations[index];
            for history in (declaration.facts_of)(summary, &events) {
                let fact = Item::Fact { requirement, who, history };
                let observations = self.observe([&fact], declaration.witnesses);

                // A fact that is judged alone gets the same verdict in every state. So if it is no
                // violation now, it never will be one, and need not be kept.
                let is_judged_alone = declaration.witnesses == Witnesses::One;
                if !is_judged_alone || self.rejects(requirement, &observations, traitors, NOBODY) {
                    facts.push(self.items.intern(fact));
                }

                self.facts.samples.insert((observations, traitors));
                self.work.done += 2 * Work::CALL;
            }
        }

        let summary_after = self.facts.summaries.insert_full(summaries).0 as u32;
        let result = (summary_after, Rc::from(facts));
        self.facts.steps.insert(step, result.clone());
        result
    }

    /// Returns the inputs, outputs, crashes and restarts in an entry of the interner.
    fn local_events(&self, entry: u32) -> History<AnyProblem> {
        let mut events = History::new();
        for event in self.interner.entries_of(entry) {
            match event {
                ObservableEvent::Input(input) => events.push(LocalEvent::Input(input.clone())),
                ObservableEvent::Output(output) => events.push(LocalEvent::Output(output.clone())),
                ObservableEvent::Crashed => events.push(LocalEvent::Crashed),
                ObservableEvent::Restarted => events.push(LocalEvent::Restarted),
                // A declaration is a function of the other four kinds of event.
                ObservableEvent::Step(_) => {}
            }
        }
        events
    }

    /// Returns those of the `asked` requirements that the facts among these items violate.
    pub(crate) fn violated(&mut self, items: &ItemSet, traitors: u64, asked: u64) -> Result<u64> {
        let mut violated = 0;
        for index in 0..self.facts.declarations.len() {
            let (requirement, Monotone { witnesses, .. }) = self.facts.declarations[index];
            if asked >> requirement & 1 == 0 {
                continue;
            }

            // The query has only what this monitor reads, so that many states share its verdict.
            let mut read = items.intersection(&self.items.facts[requirement]);
            if witnesses.has_inputs() {
                read.extend(&items.intersection(&self.items.inputs));
            }
            if self.violates(Query { requirement, traitors, items: read }, witnesses)? {
                violated |= 1 << requirement;
            }
        }
        Ok(violated)
    }

    /// Returns true if some witnesses among the facts of a query violate its requirement.
    fn violates(&mut self, query: Query, witnesses: Witnesses) -> Result<bool> {
        self.work.spend(Work::STATE / 4)?;
        if let Some(known) = self.facts.verdicts.get(&query) {
            return Ok(*known);
        }

        let (inputs, facts): (Vec<ItemId>, Vec<ItemId>) =
            query.items.iter().partition(|item| self.items.inputs.has(*item));
        let witnesses_max = match witnesses {
            Witnesses::All | Witnesses::AllWithInputs => facts.len(),
            Witnesses::Two => 2,
            Witnesses::One | Witnesses::OneWithInputs | Witnesses::OneWithCountedInputs => 1,
        };

        let is_violated = if facts.len() > witnesses_max {
            self.some_subset_violates(&query, witnesses, &inputs, &facts)?
        } else {
            self.run_monitor(&query, witnesses, &inputs, facts)?
        };
        self.facts.verdicts.insert(query, is_violated);
        Ok(is_violated)
    }

    /// Divides a query that has more facts than its monitor may see together. It asks about each
    /// pair of facts or about each single fact, as the witnesses say, always with all inputs.
    fn some_subset_violates(
        &mut self,
        query: &Query,
        witnesses: Witnesses,
        inputs: &[ItemId],
        facts: &[ItemId],
    ) -> Result<bool> {
        let mut is_violated = false;
        for (index, &fact) in facts.iter().enumerate() {
            // A fact that is its own partner stands alone.
            let partners =
                if witnesses == Witnesses::Two { &facts[..index] } else { &facts[index..=index] };
            for &partner in partners {
                let mut items = ItemSet::default();
                items.insert_all(inputs);
                items.insert_all(&[fact, partner]);
                is_violated |= self.violates(Query { items, ..*query }, witnesses)?;
            }
        }
        Ok(is_violated)
    }

    /// Shows the inputs and facts of a query to its monitor. Returns true if the monitor rejects
    /// them for some set of crashed processes.
    fn run_monitor(
        &mut self,
        query: &Query,
        witnesses: Witnesses,
        inputs: &[ItemId],
        mut facts: Vec<ItemId>,
    ) -> Result<bool> {
        let crashed_sets: &[u64] =
            if witnesses.has_inputs() { &self.facts.crashed_sets } else { &[NOBODY] };

        // The inputs of one process must come in the order of its queue.
        let item_of = |id: &ItemId| &self.items.table[*id as usize];
        let mut inputs = Vec::from_iter(inputs.iter().map(item_of));
        inputs.sort_by_key(|input| input.input_index());

        // Two witnesses may show a violation alone, or in only one order. The list is reversed
        // after each turn, so for facts a and b the monitor sees: a, then b a, then a b, then b.
        let mut is_violated = false;
        for count in [1, facts.len(), facts.len(), 1] {
            let shown = inputs.iter().copied().chain(facts.iter().take(count).map(item_of));
            let observations = self.observe(shown, witnesses);
            is_violated |= crashed_sets
                .iter()
                .any(|down| self.rejects(query.requirement, &observations, query.traitors, *down));
            facts.reverse();
        }

        self.work.spend(Work::CALL * (facts.len() + crashed_sets.len()) as u64)?;
        Ok(is_violated)
    }

    /// Returns the observations of a run that has only these inputs and facts, in this order.
    fn observe<'i>(
        &self,
        items: impl IntoIterator<Item = &'i Item>,
        witnesses: Witnesses,
    ) -> AnyObservations {
        let question = self.interner.question;
        let mut observations = AnyProtocol::observations(question.config, question.group);
        let mut record = |who: u16, event: &LocalEvent<AnyProblem>| {
            event.record(Process(who), &mut observations);
        };

        let mut process_of_last_fact = None;
        for item in items {
            match *item {
                Item::Input { who, ref input, .. } => {
                    record(who, &LocalEvent::Input(input.clone()))
                }
                Item::Fact { who, ref history, .. } => {
                    // `Witnesses::Two` promises the monitor a restart between two facts of one
                    // process, so that it does not read them as one continuous history.
                    if witnesses == Witnesses::Two && process_of_last_fact == Some(who) {
                        record(who, &LocalEvent::Crashed);
                        record(who, &LocalEvent::Restarted);
                    }
                    for event in history {
                        record(who, event);
                    }
                    process_of_last_fact = Some(who);
                }
                _ => unreachable!("a monitor sees only inputs and facts"),
            }
        }
        observations
    }

    /// Returns true if a requirement's monitor rejects some observations, while the processes
    /// `down` have crashed.
    ///
    /// That monitor would accept observations whose recording has panicked. So the implicit
    /// requirement that nothing panics is checked too, and a panic is never taken for a proof.
    fn rejects(
        &self,
        requirement: usize,
        observations: &AnyObservations,
        traitors: u64,
        down: u64,
    ) -> bool {
        let question = self.interner.question;
        let end = self.interner.run_end(RunStatus { down, traitors, ..RunStatus::default() });

        let checked = 1 << requirement | question.implicit_requirements();
        members(checked)
            .any(|index| question.requirements[index].check(observations, &end).is_err())
    }
}
