//! Makes a catalogue entry of a Python class.

use std::sync::{Arc, Mutex};

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use quorate::CatalogueEntry;
use quorate::internal::REPEAT_REQUESTS;
use quorate::kernel::{Problem, Requirement, Setup, Value};
use quorate::problems::{
    AtomicCommitment, Consensus, CoordinatedAttack, FailureDetection, Generals,
    InteractiveConsistency, LatticeAgreement, LeaderElection, Linearizable, Multicast,
    ReplicatedLog, Unspecified,
};

use crate::automaton::symbolic_code;
use crate::declaration::Property;
use crate::declaration::{Declaration, EACH, Point};
use crate::problems::PythonProblem;
use crate::rounds::RoundsConfig;
use crate::sequential::Object;
use crate::session::Session;
use crate::state::Attributes;
use crate::statics::lock;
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
    let parameters = subject.1.parameters();
    move |setup| {
        let (session, declaration) = &subject;
        setup.check_known(parameters)?;
        let requests = setup.number(EACH.key, 1, 1, 100)?;
        let repeats = setup.number(REPEAT_REQUESTS, declaration.repeat_requests.into(), 0, 1)? == 1;
        let mut own = setup.settings.clone();
        own.retain(|(key, _)| key != EACH.key && key != REPEAT_REQUESTS);

        // Only handlers that wait depend on the model. Other classes share their steps among
        // models.
        let model = if declaration.has_tasks {
            let merges_retries = setup.duplicates && setup.asynchronous;
            let repeatable = if repeats && setup.restarts { requests } else { 0 };
            (setup.duplicates, setup.restarts, merges_retries, setup.synchronous, repeatable)
        } else {
            (false, false, false, false, 0)
        };
        let key = (setup.group.n, setup.group.f, setup.domain.size, setup.rounds, own, model);
        if let Some((_, config)) = lock(&known).iter().find(|(other, _)| *other == key) {
            return Ok(ByAddress::clone(config));
        }
        let made = session.call(|py| {
            let driver = declaration.driver.bind(py).call1(key.clone())?;
            Ok((driver.getattr("rounds")?.extract()?, driver.unbind()))
        });
        let (rounds, driver) = made.ok_or("the question was stopped")?;
        let table = StepTable::new(subject.clone(), setup, driver);
        let config = ByAddress(Arc::new(finish(table, rounds)));
        lock(&known).push((key, config.clone()));
        Ok(config)
    }
}

fn with_properties<Q: PythonProblem>(
    mut entry: CatalogueEntry,
    subject: &Subject,
    all: Vec<Property>,
) -> CatalogueEntry {
    let nonmembers = entry.descriptor.nonmembers();
    for one in all {
        entry.require_property(one.into_kernel::<Q>(Arc::clone(&subject.0), nonmembers));
    }
    entry
}

fn on_a_network<Q: PythonProblem>(subject: &Subject, all: Vec<Property>) -> CatalogueEntry {
    let configure = configure(subject, |table, _| table);
    let entry = CatalogueEntry::of::<Attributes<Q>>(subject.1.description(), configure);
    with_properties::<Q>(entry, subject, all)
}

fn in_either_model<Q>(subject: &Subject, all: Vec<Property>) -> CatalogueEntry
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
    let entry = CatalogueEntry::of_rounds::<Attributes<Q>>(subject.1.description(), configure);
    with_properties::<Q>(entry, subject, all)
}

/// Returns the entry of a `Subject` of `_subject.py`.
pub(crate) fn entry(
    session: &Arc<Session>,
    subject: &Bound<'_, PyAny>,
) -> PyResult<CatalogueEntry> {
    let properties = subject.getattr("properties")?.extract()?;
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
        <Linearizable<Object>>::NAME => on_a_network::<Linearizable<Object>>,
        Multicast::NAME => on_a_network::<Multicast>,
        FailureDetection::NAME => on_a_network::<FailureDetection>,
        <ReplicatedLog>::NAME => on_a_network::<ReplicatedLog>,
        other => return Err(PyValueError::new_err(format!("{other} is no problem"))),
    };
    let mut entry = make(&subject, properties);
    entry.code_points = subject.1.code_points.iter().map(Point::to_catalogue).collect();
    entry.guarantees = subject.1.guarantees.iter().cloned().collect();
    entry.descriptor.signed = subject.1.is_signed;
    entry.code.no_panic = Requirement::no_exception;
    entry.capabilities.handler_cost = HANDLER_COST;
    entry.code.symbolic = extract.map(|extract| symbolic_code(Arc::clone(session), extract));
    Ok(entry)
}
