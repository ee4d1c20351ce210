//! A question that has been checked against its protocol, and resolved.
//!
//! Resolving fills in each default, and gives the three values from which everything else works:
//! the [`Task`], the scope of runs (`resolution.rs`) and the resources. The plan derives further
//! experiments from the one that was asked, for example with smaller bounds (`derivation.rs`).
//!
//! Terms:
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen.
//! - The *plan* chooses the *jobs* for a question, each of which is one search or one batch of
//!   runs. The *judge* makes the verdict from their results.
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for. Its *bound* says which groups it tolerates, such as n > 3f.
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - A *property* is a requirement on the states of all processes. A *condition* is a property that
//!   the question spells out, such as `never role = Leader`.
//! - An *auxiliary output* only tells the requirements of a step inside the protocol, such as a
//!   vote. A protocol makes it only if its setup asks for that.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.
//! - A *traitor* is a Byzantine process. *Twins* are two correct copies of a process that together
//!   play one traitor.
//! - A task *needs the state graph* if its answer is read off the graph of all states, as for
//!   `undecided` and `probabilities`.
//! - Faults, timings and links are ordered from the mildest to the worst, so `a > b` means that `a`
//!   is worse.

mod condition;
mod configure;
mod derivation;
mod faults;
mod network;
mod premises;
mod properties;
mod requirements;
mod resolution;
mod rules;
mod sizes;
mod subject;
mod validation;
mod variations;
mod waiting;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Instant;

use quorate_catalogue::coverage::Recorder;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::any::{Instrumentation, Modality};
use quorate_kernel::{
    Domain, Faults, Group, Links, MutantInfo, Mutation, Process, Setup, Timing, Value,
};
use quorate_simulator::catch_panics;
use quorate_simulator::semantics::{Names, SystemModel};
use quorate_threshold::theorem::Sizes;

use self::condition::Condition;
pub use self::condition::NEVER;
pub(crate) use self::condition::{Ambiguity, ImpossibleOperand};
pub(crate) use self::derivation::{RAISED_MAX, TESTED_RESOLUTION_TICKS, Widening};
pub use self::network::Network;
#[cfg(feature = "all-sizes")]
pub(crate) use self::requirements::QUORUM_REQUIREMENTS;
pub(crate) use self::requirements::Selection;
pub use self::requirements::{Required, Unclaimed};
pub use self::subject::find_protocol;
pub(crate) use self::waiting::ALL_SERVED;
use crate::error::{Error, Result, refuse};
use crate::question::resources::Resources;
use crate::question::{Adversary, Max, Question};
use crate::scope::{Limit, Scope};
use crate::script::{Event, Strategy};
use crate::task::Task;

/// The key of the parameter that drops the rule [`NoRepeatedRequests`] if it is 1. Only a protocol
/// whose handlers wait can tell that a request is unfinished, so only such a protocol has it.
///
/// [`NoRepeatedRequests`]: quorate_kernel::Assumption::NoRepeatedRequests
pub const REPEAT_REQUESTS: &str = "repeat_requests";

/// The key of the parameter that drops the rule [`NoFailedCalls`] if it is 1. Only a protocol that
/// has a handler for a failed call has it.
///
/// [`NoFailedCalls`]: quorate_kernel::Assumption::NoFailedCalls
pub const CALLS_FAIL: &str = "calls_fail";

/// The value of a threshold for which the question asks which formulas are safe.
pub(crate) const OPEN_THRESHOLD: &str = "?";

/// The parameters that bound the replay of Python code (decision 0082).
const REPLAY_SETTINGS: [&str; 3] = ["max_iterations", "max_overlaps", "max_cancellations"];

/// A valid [`Question`], with what it leaves open taken from its protocol. Every engine gets one.
/// It dereferences to the protocol.
#[derive(Clone, Debug)]
pub struct Experiment {
    /// The protocol as the catalogue has it.
    declared: Arc<CatalogueEntry>,
    /// The protocol with the properties that the question adds.
    entry: Arc<CatalogueEntry>,
    /// The conditions that the question names. The derived experiments share them.
    pub(crate) conditions: Vec<Arc<Condition>>,
    /// The question as it was given.
    pub question: Question,

    /// What is to be done.
    pub task: Task,
    /// Which runs are meant.
    pub(crate) scope: Scope,
    /// What may be used. It selects no runs.
    pub(crate) resources: Resources,
    /// Whether a check also looks for counterexamples in the other groups, models and settings in
    /// which the protocol claims to be correct. See `variations.rs`.
    pub(crate) has_variations: bool,
    /// Whether a check also tries the other values that the protocol lists for its parameters.
    pub(crate) has_open_settings: bool,
    /// The sizes for which a proof is asked, if the task is about all sizes. The scope has only the
    /// usual `group` among them, because that is all that a search of it covers.
    pub(crate) sizes: Option<Sizes>,

    /// The number of processes and of faults.
    pub group: Group,
    /// The values that can be proposed.
    pub domain: Domain,
    /// The names of the values and of the processes.
    pub names: Names,
    /// The input of each process, if they are given. A process with `None` proposes nothing.
    pub inputs: Option<Vec<Option<Value>>>,
    /// The commander, the first king or the first leader.
    pub distinguished: Process,
    /// The protocol's deliberate bug.
    pub mutant: Option<MutantInfo>,
    /// How processes fail.
    pub faults: Faults,
    /// The processes that are named as traitors.
    pub traitors: Vec<(Process, Strategy)>,
    /// The largest number of bits that flip in a run.
    pub flips: u16,
    /// The network, or `None` in synchronous rounds.
    pub network: Option<Network>,
    /// Which requirements are judged besides those that the protocol claims in this model.
    pub unclaimed: Unclaimed,
    /// The collector of what the runs exercise, if this is the experiment of a job.
    pub(crate) recorder: Option<Arc<Recorder>>,
}

impl Deref for Experiment {
    type Target = CatalogueEntry;

    fn deref(&self) -> &CatalogueEntry {
        &self.entry
    }
}

impl Experiment {
    /// Checks a question against the protocol that it names.
    ///
    /// # Errors
    /// If the question or the protocol's description is invalid.
    pub fn new(catalogue: &Catalogue, question: &Question) -> Result<Self> {
        let entry = find_protocol(catalogue, question)?;
        Self::resolve(Arc::new(entry.clone()), question.clone(), None)
    }

    /// Validates and resolves a question. `parent` is the experiment from which it is derived.
    ///
    /// Each step reads the fields that the earlier steps have set, so their order matters.
    fn resolve(
        entry: Arc<CatalogueEntry>,
        mut question: Question,
        parent: Option<&Self>,
    ) -> Result<Self> {
        validation::check_keys(&question)?;
        let descriptor = &entry.descriptor;
        let group = subject::group(descriptor, &question.group)?;
        validation::check_script(&question.script, group, descriptor.nonmembers())?;

        let names = subject::names_in_group(descriptor, &question, group, parent)?;
        let domain = Domain { size: names.values.len() as u16 };
        let resources = match parent {
            Some(parent) => parent.resources.with_budget(&question.budget),
            None => question.start().shared_through(&question.files),
        };
        // The question of a verdict may be asked again, and then has its whole budget.
        question.started = None;

        let mut experiment = Self {
            task: Task::of(&question),
            scope: Scope::faultless(group, domain),
            resources,
            has_variations: false,
            has_open_settings: false,
            sizes: None,
            group,
            domain,
            names,
            inputs: None,
            flips: faults::flips(&question)?,
            distinguished: subject::commander(descriptor, question.subject.commander, group)?,
            mutant: subject::mutant(descriptor, question.subject.mutant.as_deref())?,
            faults: descriptor.faults,
            traitors: named_traitors(&question),
            network: None,
            unclaimed: Unclaimed::Nothing,
            recorder: None,
            conditions: parent.map(|parent| parent.conditions.clone()).unwrap_or_default(),
            declared: Arc::clone(&entry),
            entry,
            question,
        };
        experiment.check_fits_protocol()?;

        experiment.inputs = experiment.given_inputs()?;
        experiment.faults = experiment.fault_kind()?;
        if experiment.needs_network() {
            experiment.network = Some(Network::new(&experiment)?);
        }
        experiment.check_repeated_requests()?;

        experiment.unclaimed = experiment.default_unclaimed();
        experiment.add_named_properties()?;
        experiment.check_properties()?;

        experiment.scope = experiment.resolve_scope()?;
        experiment.has_variations = experiment.leaves_room_for_variations(parent.is_some());
        experiment.has_open_settings = parent.is_none() && experiment.leaves_settings_open();
        if experiment.task == Task::AllSizes {
            experiment.sizes = Some(experiment.resolve_sizes()?);
        }
        Ok(experiment)
    }

    /// Returns the same experiment with an empty collector of coverage. A library has none, because
    /// its adapter reports its coverage.
    pub(crate) fn recorded(&self) -> Self {
        let mut recorded = Self { recorder: None, ..self.clone() };
        if !self.capabilities.has_opaque_states() {
            let recorder = Recorder::new(self, &self.instrumentation().properties);
            recorded.recorder = Some(Arc::new(recorder));
        }
        recorded
    }

    /// Returns the group of the engines: the n processes, and then those in roles.
    pub fn everyone(&self) -> Group {
        Group { n: self.group.n + self.descriptor.nonmembers(), ..self.group }
    }

    /// Returns the model of the network, if there is one.
    pub fn model(&self) -> Option<&SystemModel> {
        self.network.as_ref().map(|network| &network.model)
    }

    /// Returns what is assumed about delays.
    pub fn timing(&self) -> Timing {
        self.model().map_or(Timing::Synchronous, |model| model.timing)
    }

    /// Returns true if links may deliver a message more than once.
    pub(crate) fn has_duplicates(&self) -> bool {
        self.model().is_some_and(|model| model.links == Links::Lossy && model.duplicates)
    }

    /// Returns true if crashed processes may restart.
    pub(crate) fn has_restarts(&self) -> bool {
        self.model().is_some_and(|model| model.restarts)
    }

    /// Returns true if some processes may make no request, and the question does not say which do.
    pub(crate) fn has_optional_requests(&self) -> bool {
        let is_allowed = self.question.model.optional_requests || self.descriptor.optional_requests;
        is_allowed && self.inputs.is_none() && !self.has_requests()
    }

    /// Returns whether a request that a crash leaves unfinished is made again after the restart, or
    /// `None` if the protocol has no requests that wait.
    pub(crate) fn repeats_requests(&self) -> Option<bool> {
        self.switch(REPEAT_REQUESTS)
    }

    /// Returns whether a call of a service may fail, or `None` if no code expects that.
    pub(crate) fn fails_calls(&self) -> Option<bool> {
        self.switch(CALLS_FAIL)
    }

    /// Returns whether a parameter is 1, or `None` if the protocol has no such parameter.
    fn switch(&self, key: &str) -> Option<bool> {
        let mut parameters = self.descriptor.parameters.iter();
        let default = parameters.find(|parameter| parameter.key == key)?.values[0];
        let given = self.question.subject.set.get(key);
        Some(given.map_or(default, String::as_str).parse() == Ok(1))
    }

    /// Returns true if the question is about the runs within bounds, and not about every run.
    ///
    /// That is so if it gives a bound, or asks for something that only a bounded search can do: a
    /// task that needs the state graph, twins, flipped bits or scripted requests. A protocol in
    /// rounds is always bounded, by its last round. The bounds that such a question leaves out take
    /// their defaults.
    pub(crate) fn is_bounded(&self) -> bool {
        let is_given = |limit: Limit| match self.scope.limits.named(limit) {
            None => false,
            // This asks for the proof for all ballots, which is about every run.
            Some(Max::Any) if limit == Limit::Rounds => false,
            // These name the defaults of a model that has no such faults.
            Some(Max::Any) if limit == Limit::Lies => self.faults == Faults::Byzantine,
            Some(Max::Count(0)) if limit == Limit::Restarts => self.has_restarts(),
            Some(_) => true,
        };
        Limit::ALL.into_iter().any(is_given)
            || self.task.needs_state_graph()
            || self.scope.adversary == Adversary::Twins
            || self.flips > 0
            || self.descriptor.in_rounds
            || self.has_requests()
    }

    /// Returns true if there are more faults, or worse ones, than the protocol tolerates.
    pub(crate) fn is_outside_bound(&self) -> bool {
        let f = if self.faults == Faults::None { 0 } else { self.group.f };
        let has_worse_faults = self.faults > self.descriptor.faults && f > 0;
        has_worse_faults || !(self.descriptor.bound.admits)(Group { f, ..self.group })
    }

    /// Returns the seed of all random choices.
    pub fn seed(&self) -> u64 {
        self.question.subject.seed.unwrap_or(1)
    }

    /// Returns the instant at which the budget is spent, if there is one.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.resources.deadline()
    }

    pub(crate) fn is_time_up(&self) -> bool {
        self.deadline().is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Returns the instant after the deadline at which an engine must return what it has, even a
    /// counterexample that is not minimal yet.
    pub(crate) fn overdue_at(&self) -> Option<Instant> {
        self.resources.overtime(25)
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.overdue_at().is_some_and(|at| Instant::now() >= at)
    }

    pub(crate) fn is_memory_full(&self) -> bool {
        self.resources.is_memory_full()
    }

    /// Returns the share of the `usual` work that a guided task asks for, or else all of it.
    pub(crate) fn share_of(&self, usual: u64) -> u64 {
        match self.task {
            Task::Guided(percent) => usual * u64::from(percent) / 100,
            _ => usual,
        }
    }

    /// Returns the parameters that are set, as pairs of a key and a value.
    pub fn settings(&self) -> Vec<(String, String)> {
        self.question.subject.set.clone().into_iter().collect()
    }

    /// Returns the key of a threshold that a question about all sizes leaves open.
    pub(crate) fn open_threshold(&self) -> Option<&str> {
        let mut settings = self.question.subject.set.iter();
        let (key, _) = settings.find(|(_, value)| *value == OPEN_THRESHOLD)?;
        (self.task == Task::AllSizes).then_some(key)
    }

    /// Returns the protocol's deliberate bug in the form that the engines take.
    pub fn mutation(&self) -> Mutation {
        self.mutant.as_ref().map_or(Mutation::None, |mutant| mutant.mutation)
    }

    /// Returns what the protocol is configured with.
    pub fn setup(&self) -> Setup {
        Setup {
            special: self.distinguished,
            settings: self.settings(),
            delay_ticks: self.model().map_or(Setup::DELAY_TICKS, |model| model.delay_ticks),
            rounds: self.question.subject.last_round(),
            duplicates: self.has_duplicates(),
            // This is true only if both the question and the protocol's own model are asynchronous.
            // With clocks, timers keep to their durations under every timing.
            asynchronous: self.timing().min(self.descriptor.timing) == Timing::Asynchronous
                && self.clocks().is_none(),
            synchronous: self.timing() == Timing::Synchronous || self.clocks().is_some(),
            clocks: self.clocks(),
            restarts: self.has_restarts(),
            auxiliary_outputs: self.judges_auxiliary_outputs(),
            ..Setup::of(self.group, self.domain)
        }
    }

    /// Returns true if a requirement reads auxiliary outputs, such as the votes of Paxos.
    pub(crate) fn is_auxiliary(&self, requirement: &str) -> bool {
        self.descriptor.auxiliary_requirements.contains(&requirement)
    }

    /// Returns true unless the requirements that read auxiliary outputs are left out. They are left
    /// out if the question names only others, or names none and asks for `undecided`.
    pub(crate) fn judges_auxiliary_outputs(&self) -> bool {
        let named = &self.question.subject.require;
        if named.is_empty() {
            // The search for a run without a decision takes every output for a decision.
            return !matches!(self.task, Task::Bivalence(_));
        }
        named.iter().any(|name| self.is_auxiliary(name))
    }

    /// Returns the question as it can be asked again: with its protocol's own name, without its
    /// resources, and with its group unless naming the group would change the question.
    pub fn explicit(&self) -> Question {
        let mut question = self.question.bare().protocol(self.descriptor.name);
        // The name is already that of the variant with signatures.
        question.subject.signed = false;

        // Naming n and f would rule out the other groups that these tasks are also about.
        if self.has_variations || self.task == Task::AllSizes {
            return question;
        }
        question.group(self.group)
    }

    /// Returns what the engines add to the protocol's configuration.
    pub fn instrumentation(&self) -> Instrumentation {
        // Unless requirements are named, a property that says what can happen is left out, because
        // it gets a search of its own.
        let named = &self.question.subject.require;
        let mut properties = Vec::new();
        for property in self.properties.iter() {
            let is_usual = named.is_empty() && property.modality != Modality::Never;
            if is_usual || named.iter().any(|name| name == property.name) {
                properties.push(property.clone());
            }
        }

        Instrumentation {
            catch: self.capabilities.contains_panics().then_some(catch_panics::catch),
            // A lie or a flipped bit can make a correct process address one that does not exist.
            drops_misaddressed: self.faults == Faults::Byzantine || self.flips > 0,
            lies: None,
            nonmembers: self.descriptor.nonmembers(),
            fifo: self.model().is_some_and(|model| model.fifo),
            restarts: self.has_restarts(),
            coverage: self.recorder.clone().map(|recorder| recorder as _),
            settings: self.settings(),
            properties,
            keeps_messages: self.has_duplicates(),
        }
    }

    /// Runs code such as `configure`. A panic of a user's protocol becomes an error.
    pub(crate) fn set_up<T>(&self, work: impl FnOnce() -> Result<T, String>) -> Result<T> {
        let result = if self.capabilities.contains_panics() {
            catch_panics::call("configure", work)
        } else {
            Ok(work())
        };
        match result {
            Ok(done) => done.map_err(|why| Error::key("set", why)),
            Err(panic) => {
                refuse!("{} cannot be set up with these options: it {panic}", self.descriptor.name)
            }
        }
    }
}

fn named_traitors(question: &Question) -> Vec<(Process, Strategy)> {
    let mut traitors = Vec::new();
    for event in question.script.iter() {
        if let Event::Traitor { process, strategy } = event {
            traitors.push((Process(*process), *strategy));
        }
    }
    traitors
}
