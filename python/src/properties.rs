//! Predicates in Python. Each is evaluated once for each distinct tuple of what it reads.

use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use quorate::kernel::any::{Modality, Reads, State, StateProperty, Truth};
use quorate::kernel::{Group, Lemma, Process, Snapshot};
use rustc_hash::FxHashMap;

use crate::codec::Frozen;
use crate::declaration::Property;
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

/// The attribute that marks the disk of a process that is down, as in `_properties.py`.
const DOWN: &str = "(down)";

/// All that a result depends on: the group, the parameters, the process and what is read.
type Key = (Group, Vec<(String, String)>, Option<Process>, Tree);

impl Property {
    pub(crate) fn into_kernel<Q: PythonProblem>(
        self,
        session: Arc<Session>,
        nonmembers: u16,
    ) -> StateProperty {
        let modality = match &*self.kind {
            "reachable" => Modality::Never,
            "leads_to" => Modality::LeadsTo,
            "eventually_always" => Modality::EventuallyAlways,
            "is_final" => Modality::Final,
            _ => Modality::Always,
        };
        let reads = Reads {
            fields: self.reads.clone(),
            messages: self.sees_messages,
            outputs: self.sees_outputs,
            other_processes: self.sees_others || !self.is_of_each,
        };
        let (name, text, is_of_each) =
            (leak(&self.name), self.text.as_deref().map(leak), self.is_of_each);
        let results = Mutex::<FxHashMap<Key, (Truth, Vec<u64>)>>::default();
        let truth = move |state: &State<'_, Attributes<Q>>, who| {
            let group = Group { n: state.group().n - nonmembers, ..state.group() };
            let key = (group, state.settings().to_vec(), who, self.view(state, who));
            let known = lock(&results).get(&key).cloned();
            let (truth, points) = known.unwrap_or_else(|| {
                let (truth, mut results) = (self.truth(&session, &key), lock(&results));
                if results.len() >= RESULTS_MAX {
                    results.clear();
                }
                if key.3.summary().size <= SIZE_MAX {
                    results.insert(key, truth.clone());
                }
                truth
            });
            state.cover(&points);
            truth
        };
        let mut property = StateProperty::new(name, modality, reads, truth);
        (property.text, property.is_of_each) = (text.unwrap_or(property.text), is_of_each);
        property
    }

    /// Returns the lemma with this index among those of a class.
    pub(crate) fn lemma<Q: PythonProblem>(
        table: Arc<StepTable>,
        at: usize,
    ) -> Lemma<Attributes<Q>> {
        let Self { name, text, .. } = &table.declaration.lemmas[at];
        Lemma::new(
            leak(text.as_ref().unwrap_or(name)),
            move |all: &[Snapshot<Attributes<Q>>], _| {
                let processes = all.iter().map(|(state, disk)| {
                    Tree::dict(state.0.entries().iter().chain(disk.0.entries()).cloned())
                });
                let view = Tree::tuple([Tree::tuple(processes), Tree::tuple([]), Tree::tuple([])]);
                let key = (table.group, table.settings.clone(), None, view);
                !matches!(
                    table.declaration.lemmas[at].truth(&table.session, &key).0,
                    Truth::False(_)
                )
            },
        )
    }

    fn truth(&self, session: &Session, (group, settings, who, view): &Key) -> (Truth, Vec<u64>) {
        let arguments =
            (group.n, group.f, settings, who.map(|process| process.0), Frozen(view.clone()));
        let result = session.call(|py| self.evaluate.bind(py).call1(arguments)?.extract());
        let ((is_tested, holds, why), points): ((bool, bool, String), Vec<u8>) =
            result.unwrap_or_default();
        let truth = if is_tested { Truth::of(holds, &why) } else { Truth::leads_to(false, holds) };
        (truth, words(&points))
    }

    /// Returns the attributes of each process or `None`, the messages in flight, and the outputs.
    fn view<Q: PythonProblem>(
        &self,
        state: &State<'_, Attributes<Q>>,
        who: Option<Process>,
    ) -> Tree {
        let is_read = |[name, _]: &&[Tree; 2]| {
            self.reads.as_ref().is_none_or(|all| all.iter().any(|one| one == name.text()))
        };
        let processes = state.group().processes().map(|p| {
            let up = state.process(p).map(|local| &local.0);
            let disk = state.stable(p).map(|stable| &stable.0);
            let sees_disk = self.sees_disks || self.names_service;
            let is_there = up.is_some() || sees_disk && disk.is_some();
            let entries = up.into_iter().chain(disk).flat_map(Tree::entries);
            let is_down = up.is_none() && !self.sees_disks;
            let mark = is_down.then(|| [Tree::Text(DOWN.into()), Tree::None]);
            match is_there && (self.sees_others || who == Some(p)) {
                true => Tree::dict(entries.filter(is_read).cloned().chain(mark)),
                false => Tree::None,
            }
        });
        let messages = state.in_flight().filter(|_| self.sees_messages).map(|one| {
            Tree::tuple([Tree::Process(one.from), Tree::Process(one.to), one.message.clone()])
        });
        let outputs = state.outputs::<Q>().filter(|_| self.sees_outputs);
        let outputs =
            outputs.map(|(who, output)| Tree::tuple([Tree::Process(who), output.to_tree()]));
        Tree::tuple([Tree::tuple(processes), Tree::tuple(messages), Tree::tuple(outputs)])
    }
}
