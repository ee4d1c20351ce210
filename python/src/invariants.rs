//! Invariants that are written in Python.

use std::cell::RefCell;
use std::sync::{Arc, Mutex};

use pyo3::prelude::*;
use quorate::CatalogueEntry;
use quorate::kernel::any::{State, StateProperty};
use quorate::kernel::{Group, Monitor, Violation};
use rustc_hash::FxHashMap;

use crate::codec::Frozen;
use crate::session::{Session, lock};
use crate::state::leak;
use crate::tree::Tree;

/// The number of remembered results of one invariant at which they are forgotten.
const RESULTS_MAX: usize = 200_000;

thread_local! {
    /// The latest message of each invariant that has failed on this thread. A run is recorded and
    /// then judged on one thread, so the message belongs to that run.
    static FAILURES: RefCell<FxHashMap<&'static str, Arc<str>>> = RefCell::default();
}

/// An invariant of a Python class, as `_subject.py` describes it.
#[derive(FromPyObject)]
pub(crate) struct Invariant {
    name: String,
    /// The attributes that it may read; `None` for all.
    watch: Option<Vec<String>>,
    pub(crate) sees_messages: bool,
    pub(crate) sees_disks: bool,
    /// Maps n, f and a global state to the message of a failure, or to `None`.
    check: Py<PyAny>,
}

impl Invariant {
    /// Returns the attributes among `parts` that the invariant may read.
    pub(crate) fn watched<'t>(&self, parts: impl Iterator<Item = &'t Tree>) -> Tree {
        let is_watched = |[name, _]: &&[Tree; 2]| {
            self.watch.as_ref().is_none_or(|all| all.iter().any(|one| one == name.text()))
        };
        Tree::dict(parts.flat_map(Tree::entries).filter(is_watched).cloned())
    }

    /// Adds the invariant to an entry. `view` returns a pair: the attributes of each process or
    /// `None`, and the messages in flight.
    pub(crate) fn add_to<P: 'static>(
        self,
        entry: &mut CatalogueEntry,
        session: Arc<Session>,
        view: fn(&Self, &State<'_, P>) -> Tree,
    ) {
        let name = leak(&self.name);
        let results = Mutex::<FxHashMap<(Group, Tree), Option<Arc<str>>>>::default();
        let property = StateProperty::invariant(name, move |state: &State<'_, P>| {
            let key = (state.group(), view(&self, state));
            let known = lock(&results).get(&key).cloned();
            let failure = known.unwrap_or_else(|| {
                let arguments = (key.0.n, key.0.f, Frozen(key.1.clone()));
                let check = |py: Python<'_>| self.check.bind(py).call1(arguments)?.extract();
                let failure: Option<String> = session.call(check).flatten();
                let (failure, mut results) = (failure.map(Arc::from), lock(&results));
                if results.len() >= RESULTS_MAX {
                    results.clear();
                }
                results.insert(key, failure.clone());
                failure
            });
            failure.map(|text| FAILURES.with_borrow_mut(|all| all.insert(name, text))).is_none()
        });
        let mut requirement = property.requirement();
        let monitor = requirement.monitor.clone();
        requirement.monitor = Monitor::shared(move |observations, end| {
            monitor.check(observations, end).map_err(|violation| {
                let failure = FAILURES.with_borrow(|all| all.get(name).cloned());
                Violation { text: failure.map_or(violation.text, |it| it.to_string()), ..violation }
            })
        });
        entry.require(requirement);
        entry.properties.push(property);
    }
}
