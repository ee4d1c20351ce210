//! Lets the engines evaluate predicates that are written in Python, such as invariants.
//!
//! A predicate gets a *view* of the global state: a tree with only the attributes, messages and
//! outputs that it reads. Many states have the same view, so results are cached by it. That is
//! sound because `_execution/evaluator.py` notices if a predicate asks for anything else, and then
//! starts the check again.
//!
//! The *disk* of a process is its durable attributes, which exist also while it is down. The
//! *points* are the bits of code coverage that an evaluation has run.

use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use quorate::kernel::any::{Modality, Reads, State, StateProperty, Truth};
use quorate::kernel::monotone::Witnesses;
use quorate::kernel::{Group, Lemma, Process, Snapshot};
use rustc_hash::FxHashMap;

use crate::codec::Frozen;
use crate::declaration::Property;
use crate::instants::{Answer, Comparison, answer};
use crate::problems::{PythonProblem, ToTree};
use crate::session::Session;
use crate::state::Attributes;
use crate::statics::{leak, lock};
use crate::steps::{StepTable, words};
use crate::tree::Tree;

/// The number of remembered results of one predicate at which they are forgotten.
const RESULTS_MAX: usize = 200_000;

/// The size of the largest state whose result is remembered, in nodes.
const SIZE_MAX: u64 = 500;

/// The attribute that marks the disk of a process that is down, as in `_execution/evaluator.py`.
const DOWN: &str = "(down)";

/// All that the result of a predicate depends on.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Key {
    group: Group,
    /// The values of the parameters.
    settings: Vec<(String, String)>,
    /// The process that is its `self`, if it takes one.
    who: Option<Process>,
    view: Tree,
    /// The comparisons of instants that are decided.
    answers: Vec<Answer>,
}

/// The truth of a predicate and the points that it has run, or else a comparison that it needs.
type Evaluation = Result<(Truth, Vec<u64>), Comparison>;

/// Evaluates a predicate again and again, until the search has answered all its comparisons.
fn with_answers(mut key: Key, evaluate: impl Fn(&Key) -> Evaluation) -> (Truth, Vec<u64>) {
    loop {
        match evaluate(&key) {
            Ok(result) => return result,
            Err(comparison) => key.answers.push(answer(comparison)),
        }
    }
}

/// The cached truths and points of one predicate.
type Results = Mutex<FxHashMap<Key, Evaluation>>;

impl Property {
    /// Returns the predicate as a property for the engines. `role_sizes` has the number of
    /// processes in each role.
    pub(crate) fn into_kernel<Q: PythonProblem>(
        self,
        session: Arc<Session>,
        role_sizes: Vec<u16>,
    ) -> StateProperty {
        let modality = match &*self.kind {
            // The state that is to be reached is found as a counterexample to "never".
            "reachable" => Modality::Never,
            "leads_to" => Modality::LeadsTo,
            "eventually_always" => Modality::EventuallyAlways,
            "is_final" => Modality::Final,
            _ => Modality::Always,
        };
        let reads = Reads {
            volatile_state: true,
            fields: self.reads.clone(),
            messages: self.sees_messages,
            outputs: self.sees_outputs,
            other_processes: self.sees_roles.contains(&true) || !self.is_of_each,
        };
        let name = leak(&self.name);
        let text = self.text.as_deref().map(leak);
        let is_of_each = self.is_of_each;
        let witnesses = match &self.witnesses {
            (1, _) => Ok(Witnesses::One),
            (2, _) => Ok(Witnesses::Two),
            (_, why_not) => Err(leak(why_not)),
        };

        let results = Results::default();
        let truth = move |state: &State<'_, Attributes<Q>>, who| {
            let group = state.group();
            let view = self.view(state, who, group.n, &role_sizes);
            let settings = state.settings().to_vec();
            let key = Key { group, settings, who, view, answers: Vec::new() };

            let (truth, points) =
                with_answers(key, |key| self.cached_truth(&session, &results, key));
            state.cover(&points);
            truth
        };

        let mut property = StateProperty::new(name, modality, reads, truth);
        property.is_of_each = is_of_each;
        property.witnesses = witnesses;
        if let Some(text) = text {
            property.text = text;
        }
        property
    }

    /// Does what [`Self::truth`] does, but calls Python only for a key that is not in `results`.
    fn cached_truth(&self, session: &Session, results: &Results, key: &Key) -> Evaluation {
        if let Some(result) = lock(results).get(key) {
            return result.clone();
        }

        // The lock is not held while Python runs.
        let result = self.truth(session, key);

        let mut results = lock(results);
        if results.len() >= RESULTS_MAX {
            results.clear();
        }
        if key.view.summary().size <= SIZE_MAX {
            results.insert(key.clone(), result.clone());
        }
        result
    }

    /// Returns the lemma with this index among those of a class.
    pub(crate) fn lemma<Q: PythonProblem>(
        table: Arc<StepTable>,
        index: usize,
    ) -> Lemma<Attributes<Q>> {
        let Self { name, text, .. } = &table.declaration.lemmas[index];
        let label = leak(text.as_ref().unwrap_or(name));

        Lemma::new(label, move |snapshots: &[Snapshot<Attributes<Q>>], _| {
            // A lemma sees all attributes of all processes, and no messages or outputs.
            let processes = snapshots.iter().map(|(state, disk)| {
                Tree::dict(state.0.entries().iter().chain(disk.0.entries()).cloned())
            });
            let view = Tree::tuple([Tree::tuple(processes), Tree::tuple([]), Tree::tuple([])]);
            let settings = table.settings.clone();
            let key = Key { group: table.group, settings, who: None, view, answers: Vec::new() };

            let lemma = &table.declaration.lemmas[index];
            let (truth, _) = with_answers(key, |key| lemma.truth(&table.session, key));
            !matches!(truth, Truth::False(_))
        })
    }

    /// Evaluates the predicate in Python.
    fn truth(&self, session: &Session, key: &Key) -> Evaluation {
        let Key { group, settings, who, view, answers } = key;
        let who = who.map(|process| process.0);
        let arguments = (group.n, group.f, settings, who, Frozen(view.clone()), answers);
        let result = session.call(|py| self.evaluate.bind(py).call1(arguments)?.extract());

        // Without a result the session has stopped. Its verdict is discarded, so any truth will do.
        let ((is_tested, holds, why), points, needed): ((bool, bool, String), Vec<u8>, Option<_>) =
            result.unwrap_or_default();
        if let Some(comparison) = needed {
            return Err(comparison);
        }

        // For a leads-to, the two flags are its trigger and its response.
        let truth = if is_tested { Truth::of(holds, &why) } else { Truth::leads_to(false, holds) };
        Ok((truth, words(&points)))
    }

    /// Returns the attributes of each process or `None`, the messages in flight, and the outputs.
    fn view<Q: PythonProblem>(
        &self,
        state: &State<'_, Attributes<Q>>,
        who: Option<Process>,
        members: u16,
        role_sizes: &[u16],
    ) -> Tree {
        // A predicate has no way to a process that it is not given, so that is left out.
        let mut processes = Vec::new();
        let sizes = std::iter::once(&members).chain(role_sizes);
        for (&size, &sees_role) in sizes.zip(&self.sees_roles) {
            for _ in 0..size {
                let process = Process(processes.len() as u16);
                let is_seen = sees_role || who == Some(process);
                let view = if is_seen { self.view_of_process(state, process) } else { Tree::None };
                processes.push(view);
            }
        }

        let mut messages = Vec::new();
        if self.sees_messages {
            for sent in state.in_flight() {
                let parts =
                    [Tree::Process(sent.from), Tree::Process(sent.to), sent.message.clone()];
                messages.push(Tree::tuple(parts));
            }
        }

        let mut outputs = Vec::new();
        if self.sees_outputs {
            for (process, output) in state.outputs::<Q>() {
                outputs.push(Tree::tuple([Tree::Process(process), output.to_tree()]));
            }
        }
        Tree::tuple([Tree::tuple(processes), Tree::tuple(messages), Tree::tuple(outputs)])
    }

    /// Returns those attributes of a process that the predicate reads, or `Tree::None` if the
    /// process is down and the predicate does not get its disk.
    fn view_of_process<Q: PythonProblem>(
        &self,
        state: &State<'_, Attributes<Q>>,
        process: Process,
    ) -> Tree {
        let memory = state.process(process).map(|local| &local.0);
        let disk = state.stable(process).map(|stable| &stable.0);
        let is_down = memory.is_none();
        let gets_disk = disk.is_some() && (self.sees_disks || self.names_service);
        if is_down && !gets_disk {
            return Tree::None;
        }

        let is_read = |[name, _]: &&[Tree; 2]| match &self.reads {
            Some(names) => names.iter().any(|read| read == name.text()),
            None => true,
        };
        let attributes = memory.into_iter().chain(disk).flat_map(Tree::entries);
        let attributes = attributes.filter(is_read).cloned();

        // A predicate that reads only durable attributes need not know who is down. Any other must
        // be kept from reading what the crash has lost.
        if is_down && !self.sees_disks {
            return Tree::dict(attributes.chain([[Tree::Text(DOWN.into()), Tree::None]]));
        }
        Tree::dict(attributes)
    }
}
