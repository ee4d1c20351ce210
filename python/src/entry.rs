//! Makes a catalogue entry of a Python class.

use std::sync::{Arc, Mutex};

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use quorate::CatalogueEntry;
use quorate::kernel::any::State;
use quorate::kernel::{Problem, Requirement, Setup, Value};
use quorate::problems::{
    AtomicCommitment, Consensus, CoordinatedAttack, FailureDetection, Generals,
    InteractiveConsistency, LatticeAgreement, LeaderElection, Multicast, ReplicatedLog,
    Unspecified,
};

use crate::automaton::symbolic_code;
use crate::declaration::{Declaration, EACH};
use crate::invariants::Invariant;
use crate::problems::PythonProblem;
use crate::rounds::RoundsConfig;
use crate::session::{Session, lock};
use crate::state::Attributes;
use crate::steps::{ByAddress, StepTable};
use crate::tree::Tree;

/// The time that a handler in Python takes, as a multiple of that of one in Rust.
const HANDLER_COST: u64 = 16;

/// A class and the session in which it is examined.
type Subject = (Arc<Session>, Arc<Declaration>);

/// Returns the function that configures a class. Equal setups share one table of steps. `finish`
/// also gets the number of rounds.
fn configure<C: Send + Sync + 'static>(
    subject: &Subject,
    finish: fn(StepTable, u16) -> C,
) -> impl Fn(&Setup) -> Result<ByAddress<C>, String> + Send + Sync + 'static {
    let (subject, known) = (subject.clone(), Mutex::new(Vec::new()));
    move |setup| {
        let (session, declaration) = &subject;
        setup.check_known(declaration.parameters())?;
        setup.number(EACH.key, 1, 1, 100)?;
        let key = (setup.group.n, setup.group.f, setup.domain.size, setup.rounds);
        if let Some((_, config)) = lock(&known).iter().find(|(other, _)| *other == key) {
            return Ok(ByAddress::clone(config));
        }
        let made = session.call(|py| {
            let driver = declaration.driver.bind(py).call1(key)?;
            Ok((driver.getattr("rounds")?.extract()?, driver.unbind()))
        });
        let (rounds, driver) = made.ok_or("the question was stopped")?;
        let table = StepTable::new(subject.clone(), setup, driver);
        let config = ByAddress(Arc::new(finish(table, rounds)));
        lock(&known).push((key, config.clone()));
        Ok(config)
    }
}

fn on_a_network<Q: PythonProblem>(subject: &Subject, all: Vec<Invariant>) -> CatalogueEntry {
    let configure = configure(subject, |table, _| table);
    let mut entry = CatalogueEntry::of::<Attributes<Q>>(subject.1.description(), configure);
    let view = |invariant: &Invariant, state: &State<'_, Attributes<Q>>| {
        let processes =
            state.group().processes().map(|p| match (state.process(p), state.stable(p)) {
                (Some(up), Some(disk)) => invariant.watched([&up.0, &disk.0].into_iter()),
                (None, Some(disk)) if invariant.sees_disks => {
                    invariant.watched([&disk.0].into_iter())
                }
                _ => Tree::None,
            });
        let messages = state.in_flight().filter(|_| invariant.sees_messages).map(|one| {
            Tree::tuple([Tree::Process(one.from), Tree::Process(one.to), one.message.clone()])
        });
        Tree::tuple([Tree::tuple(processes), Tree::tuple(messages)])
    };
    all.into_iter().for_each(|one| one.add_to(&mut entry, Arc::clone(&subject.0), view));
    entry
}

fn in_either_model<Q>(subject: &Subject, all: Vec<Invariant>) -> CatalogueEntry
where
    Q: PythonProblem + Problem<Input = Value>,
{
    if !subject.1.in_rounds {
        return on_a_network::<Q>(subject, all);
    }
    let configure = configure(subject, |table, rounds| RoundsConfig {
        table,
        rounds,
        symmetry: Mutex::default(),
    });
    let mut entry = CatalogueEntry::of_rounds::<Attributes<Q>>(subject.1.description(), configure);
    let view = |invariant: &Invariant, state: &State<'_, Attributes<Q>>| {
        let watched = |up: &Attributes<Q>| invariant.watched([&up.0].into_iter());
        let processes =
            state.group().processes().map(|p| state.process(p).map_or(Tree::None, watched));
        Tree::tuple([Tree::tuple(processes), Tree::tuple([])])
    };
    all.into_iter().for_each(|one| one.add_to(&mut entry, Arc::clone(&subject.0), view));
    entry
}

/// Returns the entry of a `Subject` of `_subject.py`.
pub(crate) fn entry(
    session: &Arc<Session>,
    subject: &Bound<'_, PyAny>,
) -> PyResult<CatalogueEntry> {
    let invariants = subject.getattr("invariants")?.extract()?;
    let extract: Option<Py<PyAny>> = subject.getattr("automaton")?.extract()?;
    let subject: Subject = (Arc::clone(session), Arc::new(subject.extract()?));
    let make = match subject.1.problem.as_str() {
        Consensus::NAME => in_either_model::<Consensus>,
        Generals::NAME => in_either_model::<Generals>,
        AtomicCommitment::NAME => in_either_model::<AtomicCommitment>,
        CoordinatedAttack::NAME => in_either_model::<CoordinatedAttack>,
        InteractiveConsistency::NAME => in_either_model::<InteractiveConsistency>,
        LatticeAgreement::NAME => in_either_model::<LatticeAgreement>,
        LeaderElection::NAME => in_either_model::<LeaderElection>,
        <Unspecified>::NAME => in_either_model::<Unspecified<Value, Tree>>,
        Multicast::NAME => on_a_network::<Multicast>,
        FailureDetection::NAME => on_a_network::<FailureDetection>,
        <ReplicatedLog>::NAME => on_a_network::<ReplicatedLog>,
        other => return Err(PyValueError::new_err(format!("{other} is no problem"))),
    };
    let mut entry = make(&subject, invariants);
    entry.descriptor.signed = subject.1.is_signed;
    entry.code.no_panic = Requirement::no_exception;
    entry.code.handler_cost = HANDLER_COST;
    entry.code.symbolic = extract.map(|extract| symbolic_code(Arc::clone(session), extract));
    Ok(entry)
}
