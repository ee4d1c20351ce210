//! Makes a catalogue entry of a Python class, so that every engine can run it like a built-in
//! protocol.
//!
//! The engines *configure* a protocol for each *setup* that they try: a size, a fault model and the
//! values of parameters. Here that makes a *driver* (`_execution/driver.py`), which runs the
//! handlers, and a table that caches their steps.

use std::sync::{Arc, Mutex};

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use quorate::CatalogueEntry;
use quorate::internal::{
    CALLS_FAIL, Databases, OwnBounds, REPEAT_REQUESTS, WordLookup, WordMeaning,
};
use quorate::kernel::{Group, Problem, Requirement, Setup, Value};
use quorate::problems::{
    AtomicCommitment, Consensus, CoordinatedAttack, FailureDetection, Generals,
    InteractiveConsistency, LatticeAgreement, LeaderElection, Linearizable, Multicast,
    ReplicatedLog, Unspecified,
};

use crate::anonymous::anonymous_code;
use crate::automaton::symbolic_code;
use crate::declaration::{Declaration, EACH, Point, Property, is_of_model};
use crate::problems::PythonProblem;
use crate::rounds::RoundsConfig;
use crate::sequential::Object;
use crate::session::Session;
use crate::state::Attributes;
use crate::statics::lock;
use crate::steps::{ByAddress, StepTable};
use crate::tree::Tree;

/// The time that a new step of a Python class takes, as a multiple of that of one in Rust. Most
/// such steps need no call, because another step has read the same.
const HANDLER_COST: u64 = 16;

/// The same if handlers wait. Each new step is then a call, which restores and saves their stacks.
const WAITING_HANDLER_COST: u64 = 64;

/// The same if handlers are replayed. Most new steps then repeat all earlier ones of their process.
const REPLAYED_HANDLER_COST: u64 = 512;

/// A class and the session in which it is examined.
#[derive(Clone)]
struct Subject {
    session: Arc<Session>,
    declaration: Arc<Declaration>,
}

/// The fields of a `Network` of `_execution/handlers.py`: whether replies repeat, processes
/// restart, retries are merged and timing is synchronous, the number of requests that may be made
/// again, and whether a replayed process gets several requests.
type Model = (bool, bool, bool, bool, u64, bool);

/// Returns what the handlers of a class must know of the fault model of a setup.
fn model_of(declaration: &Declaration, setup: &Setup) -> Result<Model, String> {
    let requests = setup.number(EACH.key, 1, 1, 100)?;
    let repeats = setup.number(REPEAT_REQUESTS, declaration.repeat_requests.into(), 0, 1)? == 1;

    // Only handlers that wait depend on the model. Other classes share their steps among models.
    if !declaration.has_tasks {
        return Ok((false, false, false, false, 0, false));
    }

    let merges_retries = setup.duplicates && setup.asynchronous;
    let repeatable = if repeats && setup.restarts { requests } else { 0 };
    let has_many = declaration.has_replay && requests > 1;
    // A call whose connection breaks gets both an error and its reply.
    let has_duplicates = setup.duplicates || setup.number(CALLS_FAIL, 0, 0, 1)? == 1;
    Ok((has_duplicates, setup.restarts, merges_retries, setup.synchronous, repeatable, has_many))
}

/// Returns the function that configures a class. `finish` gets the table and the number of rounds.
fn configure<C: Send + Sync + 'static>(
    subject: &Subject,
    finish: fn(StepTable, u16) -> C,
) -> impl Fn(&Setup) -> Result<ByAddress<C>, String> + Send + Sync + 'static {
    let Subject { session, declaration } = subject.clone();
    let parameters = declaration.parameters();
    let configured = Mutex::new(Vec::new());

    move |setup| {
        setup.check_known(parameters)?;
        let model = model_of(&declaration, setup)?;
        let mut settings = setup.settings.clone();
        settings.retain(|(key, _)| !is_of_model(key));

        // The key is all that the driver is told. So setups with equal keys have the same steps,
        // and can share one table, which also says whether calls fail.
        let Group { n, f } = setup.group;
        let clocks = setup.clocks.filter(|_| declaration.has_replay);
        let resolution_ticks = clocks.map(|clocks| clocks.model().resolution_ticks);
        let key = (n, f, setup.domain.size, setup.rounds, settings, model, resolution_ticks);
        let whole_key = (key.clone(), setup.number(CALLS_FAIL, 0, 0, 1)?);
        if let Some((_, config)) = lock(&configured).iter().find(|(known, _)| *known == whole_key) {
            return Ok(ByAddress::clone(config));
        }

        let made = session.call(|py| {
            let driver = declaration.driver.bind(py).call1(key)?;
            let audit_interval = driver.getattr("reuse_audit_interval")?.extract()?;
            Ok((driver.getattr("rounds")?.extract()?, audit_interval, driver.unbind()))
        });
        let (rounds, audit_interval, driver) = made.ok_or("the check was stopped")?;
        let table = StepTable::new(
            Arc::clone(&session),
            Arc::clone(&declaration),
            setup,
            driver,
            audit_interval,
        );

        let config = ByAddress(Arc::new(finish(table, rounds)));
        lock(&configured).push((whole_key, config.clone()));
        Ok(config)
    }
}

/// Adds the predicates of the class to the requirements of its entry.
fn with_properties<Q: PythonProblem>(
    mut entry: CatalogueEntry,
    subject: &Subject,
    properties: Vec<Property>,
) -> CatalogueEntry {
    let role_sizes = Vec::from_iter(subject.declaration.roles.iter().map(|role| role.count));
    for property in properties {
        let session = Arc::clone(&subject.session);
        entry.require_property(property.into_kernel::<Q>(session, role_sizes.clone()));
    }
    entry
}

/// Returns the entry of a subclass of `quorate.Protocol` that solves the problem `Q`.
fn on_a_network<Q: PythonProblem>(subject: &Subject, properties: Vec<Property>) -> CatalogueEntry {
    let configure = configure(subject, |table, _| table);
    let entry = CatalogueEntry::of::<Attributes<Q>>(subject.declaration.description(), configure);
    with_properties::<Q>(entry, subject, properties)
}

/// Returns the entry of a class for a problem that a subclass of `quorate.Rounds` can solve too.
fn in_either_model<Q>(subject: &Subject, properties: Vec<Property>) -> CatalogueEntry
where
    Q: PythonProblem + Problem<Input = Value>,
{
    if !subject.declaration.in_rounds {
        return on_a_network::<Q>(subject, properties);
    }

    let configure = configure(subject, |table, rounds| RoundsConfig {
        table,
        rounds,
        symmetry: Mutex::default(),
    });
    let description = subject.declaration.description();
    let entry = CatalogueEntry::of_rounds::<Attributes<Q>>(description, configure);
    with_properties::<Q>(entry, subject, properties)
}

/// Returns the entry of a `Subject` of `_check/subject.py`.
pub(crate) fn entry(
    session: &Arc<Session>,
    in_python: &Bound<'_, PyAny>,
) -> PyResult<CatalogueEntry> {
    let described = in_python.call_method0("description")?;
    let properties = described.get_item("properties")?.extract()?;
    let extract: Option<Py<PyAny>> = described.get_item("automaton")?.extract()?;
    let anonymous: Option<Py<PyAny>> = described.get_item("anonymous")?.extract()?;
    let bounds_met = described.get_item("bounds_met")?.unbind();
    let sqlite_roles = described.get_item("sqlite_roles")?.unbind();
    let meaning_of = described.get_item("meaning_of")?.unbind();
    let declaration: Arc<Declaration> = Arc::new(described.extract()?);
    let subject = Subject { session: Arc::clone(session), declaration: Arc::clone(&declaration) };

    let make = match declaration.problem.as_str() {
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
        unknown => return Err(PyValueError::new_err(format!("{unknown} is not a known problem"))),
    };

    let mut entry = make(&subject, properties);
    for standard in &entry.descriptor.requirements {
        if entry.invariants.iter().any(|invariant| invariant.name == standard.name) {
            in_python.call_method1("refuse_standard_name", (standard.name,))?;
        }
    }

    entry.code_points = declaration.code_points.iter().map(Point::to_catalogue).collect();
    entry.guarantees = declaration.guarantees.iter().cloned().collect();
    entry.descriptor.signed = declaration.is_signed;
    entry.code.no_panic = Requirement::no_exception;
    entry.capabilities.handler_cost =
        if declaration.has_tasks { WAITING_HANDLER_COST } else { HANDLER_COST };
    if declaration.has_replay {
        // A random run goes on from the process that its last step has left, and repeats nothing.
        entry.capabilities.handler_cost =
            REPLAYED_HANDLER_COST / if declaration.is_only_sampled { 4 } else { 1 };
        entry.own_bounds = Some(OwnBounds(Arc::new(move || {
            let phrases = Python::attach(|py| bounds_met.call0(py)?.extract(py));
            phrases.expect("`bounds_met` only sorts some strings")
        })));
        entry.databases = Some(Databases {
            roles: Arc::new(move || {
                let names = Python::attach(|py| sqlite_roles.call0(py)?.extract(py));
                names.expect("`sqlite_roles` only sorts some strings")
            }),
            are_declared_serializable: declaration.assumes_serializable,
        });
    }
    entry.capabilities.has_smaller_cases = declaration.has_smaller_cases;
    entry.words = Some(declaration.words.iter().cloned().collect());
    entry.assigned_words = declaration.assigned_words.iter().cloned().collect();
    entry.meanings = Some(WordLookup(Arc::new(move |word| {
        let found = Python::attach(|py| meaning_of.call1(py, (word,))?.extract(py));
        let (derived, doubtful, parameters, is_constant, members, fields, arguments_min, has_twin) =
            found.expect("`meaning_of` runs no code of the user");
        WordMeaning {
            derived,
            doubtful,
            parameters,
            is_constant,
            members,
            fields,
            arguments_min,
            has_twin,
        }
    })));
    entry.capabilities.declares_faults = declaration.declares_faults;
    // A test of an assignment is about one system, whatever the solution lists.
    entry.capabilities.lists_settings_to_check = !declaration.is_graded;
    entry.capabilities.lacks_source = declaration.lacks_source;
    entry.capabilities.gives_up_after_failed_calls = !declaration.catches_failed_calls;
    entry.code.symbolic = extract.map(|extract| symbolic_code(Arc::clone(session), extract));
    let claims: String = described.get_item("claims")?.extract()?;
    entry.code.anonymous = anonymous.map(|make| anonymous_code(Arc::clone(session), make, &claims));
    Ok(entry)
}
