//! A question that is checked against its protocol, with every default filled in.

mod condition;
mod configure;
mod network;
mod premises;
mod properties;
mod requirements;
mod subject;
mod waiting;

use quorate_checker::network::TIMER_RATIO_MAX;
use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Instant;

use quorate_catalogue::capabilities::Durations;
use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::any::{Instrumentation, Modality, StateProperty};
use quorate_kernel::{
    Domain, Faults, Group, Links, MutantInfo, Mutation, Process, ProcessSet, Setup, Timing, Value,
};
use quorate_simulator::semantics::{FaultModel, Names, SystemModel, UNBOUNDED};

pub(crate) use self::condition::Ambiguity;
use self::condition::Condition;
pub use self::condition::NEVER;
pub use self::network::Network;
pub(crate) use self::requirements::Selection;
pub use self::requirements::{Required, Unclaimed};
pub use self::subject::find_protocol;
pub(crate) use self::waiting::ALL_SERVED;
use crate::catch_panics;
use crate::coverage::Recorder;
use crate::error::{Error, Result, refuse};
use crate::question::Keyword as _;
use crate::question::{Adversary, Bounds, Max, Method, Model, Question};
use crate::resources::Resources;
use crate::script::{Event, Moment, Script, Strategy};
use crate::text::text;

/// The key of the parameter that drops the rule [`NoRepeatedRequests`] if it is 1. Only a protocol
/// whose handlers wait can tell that a request is unfinished, so only such a protocol has it.
///
/// [`NoRepeatedRequests`]: quorate_kernel::Assumption::NoRepeatedRequests
pub const REPEAT_REQUESTS: &str = "repeat_requests";

/// A valid [`Question`], with what it leaves open taken from its protocol. Every engine gets one.
/// It dereferences to the protocol.
#[derive(Clone, Debug)]
pub struct Experiment {
    declared: Arc<CatalogueEntry>,
    /// The protocol with the properties that the question adds.
    entry: Arc<CatalogueEntry>,
    /// The conditions that the question names. Its variations share them.
    pub(crate) conditions: Vec<Arc<Condition>>,
    /// The question as it was given.
    pub question: Question,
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
    /// The protocol's deliberate error.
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
    /// The time and the memory that the question has used. Its variations share them.
    pub(crate) resources: Arc<Resources>,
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
        Self::of(Arc::new(entry.clone()), question.clone(), None)
    }

    /// Returns the same experiment with other code for its protocol.
    pub(crate) fn with_code(&self, entry: CatalogueEntry) -> Result<Self> {
        let new = Self::of(Arc::new(entry), self.question.clone(), Some(self))?;
        Ok(Self { network: self.network.clone(), ..new })
    }

    /// Checks another question about the same protocol. Its budget counts from the same instant.
    ///
    /// # Errors
    /// If the question is invalid.
    pub fn with(&self, mut question: Question) -> Result<Self> {
        // If a proof for all ballots fails, bounded searches follow, and those have no certificate.
        if self.question.has_any_rounds() && !question.has_any_rounds() {
            question.files.certificate = None;
            question.bounds.max_entries = None;
        }
        Self::of(Arc::clone(&self.declared), question, Some(self))
    }

    fn of(entry: Arc<CatalogueEntry>, question: Question, parent: Option<&Self>) -> Result<Self> {
        check_keys(&question)?;
        let (descriptor, script) = (&entry.descriptor, &question.script);
        let group = subject::group(descriptor, &question.group)?;
        check_script(script, group, descriptor.nonmembers())?;
        let mut names = subject::names(descriptor, &question)?;
        // A question that is derived from another has no labels, but its runs are shown with them.
        let usual = subject::names_by_role(descriptor, group);
        let is_alike = |parent: &&Self| usual.is_empty() || parent.group.n == group.n;
        if let Some(parent) = parent.filter(is_alike).filter(|_| names.processes.is_empty()) {
            names.processes.clone_from(&parent.names.processes);
        }
        names.processes.extend(usual.into_iter().skip(names.processes.len()));
        let traitors = script.iter().filter_map(|event| match event {
            Event::Traitor { process, strategy } => Some((Process(*process), *strategy)),
            _ => None,
        });
        let flips = script.iter().filter(|event| matches!(event, Event::Flip { .. })).count();
        let max_flips = question.model.max_flips.map(|max| max.count().unwrap_or(u16::MAX));
        if let Some(max) = max_flips.filter(|max| flips > usize::from(*max)) {
            refuse!("max-flips" => "the script has more flips than {max}: leave out `max-flips`");
        }
        let mut new = Self {
            group,
            domain: Domain { size: names.values.len() as u16 },
            names,
            inputs: None,
            distinguished: subject::commander(descriptor, question.subject.commander, group)?,
            mutant: subject::mutant(descriptor, question.subject.mutant.as_deref())?,
            faults: descriptor.faults,
            traitors: traitors.collect(),
            flips: max_flips.unwrap_or(flips as u16),
            network: None,
            unclaimed: Unclaimed::Nothing,
            recorder: None,
            resources: parent.map_or_else(
                || Arc::new(Resources::start()),
                |parent| Arc::clone(&parent.resources),
            ),
            conditions: parent.map(|parent| parent.conditions.clone()).unwrap_or_default(),
            declared: Arc::clone(&entry),
            entry,
            question,
        };
        let Model { optional_requests, queue_self_messages, .. } = new.question.model;
        if new.descriptor.in_rounds && (optional_requests || queue_self_messages) {
            refuse!(
                "in rounds every process has its input, and gets its own message with the others: \
    leave out `optional-requests` and `queue-self-messages`"
            );
        }
        if new.question.has_any_rounds() && new.descriptor.in_rounds {
            refuse!("rounds" => "{} runs for a number of rounds that is fixed beforehand: give \
                that number, or leave out `rounds`", new.descriptor.name);
        } else if new.question.has_any_rounds() && new.capabilities.has_opaque_states() {
            refuse!("rounds" => "the terms of a library are numbers, so no proof covers all of \
                them: give a number with `rounds`");
        }
        new.inputs = new.given_inputs()?;
        new.faults = new.fault_kind()?;
        new.network = new.needs_network().then(|| Network::new(&new)).transpose()?;
        if new.repeats_requests() == Some(true) && new.has_requests() {
            refuse!("request" => "only the usual requests can be made again after a restart: \
                leave out `request`, or take `set = {REPEAT_REQUESTS}=0`");
        }
        new.unclaimed = new.default_unclaimed();
        new.add_named_properties()?;
        new.check_properties().map(|()| new)
    }

    /// Returns the same experiment with an empty collector of coverage. A library has coverage of
    /// its own.
    pub(crate) fn recorded(&self) -> Self {
        let recorder = || Arc::new(Recorder::new(self, &self.instrumentation().properties));
        Self { recorder: (!self.capabilities.has_opaque_states()).then(recorder), ..self.clone() }
    }

    /// Returns the group of the engines: the n processes, and then those in roles.
    pub fn everyone(&self) -> Group {
        Group { n: self.group.n + self.descriptor.nonmembers(), ..self.group }
    }

    /// Returns true if a search respects the durations of timers. They count under synchrony, and
    /// for a protocol that may rely on them. The searches that are excluded here cannot follow
    /// them.
    pub(crate) fn is_timed(&self) -> bool {
        let Question { bounds, search, files, .. } = &self.question;
        let has_twins = search.adversary == Some(Adversary::Twins)
            || self.descriptor.signed && self.faults == Faults::Byzantine;
        let is_synchronous = self.model().is_some_and(|model| model.timing == Timing::Synchronous);
        let needs_durations = is_synchronous && !self.waits_for_messages();
        (self.capabilities.durations == Durations::Matter || needs_durations)
            && !(search.untimed || self.descriptor.in_rounds || has_twins || files.is_shared())
            && !self.has_omissions()
            && self.flips == 0
            && bounds.timer_ratio.is_none()
            && search.undecided.or(search.probabilities).is_none()
    }

    /// Returns true if the protocol assumes synchrony and declares a search, which says that none
    /// of its timers is faster than a message. A search without durations can then model synchrony.
    pub(crate) fn waits_for_messages(&self) -> bool {
        let own = &self.descriptor;
        own.timing == Timing::Synchronous && !own.in_rounds && own.search.enabled
    }

    /// Returns true if some processes may make no request, and the question does not say which do.
    pub(crate) fn has_optional_requests(&self) -> bool {
        (self.question.model.optional_requests || self.descriptor.optional_requests)
            && self.inputs.is_none()
            && !self.has_requests()
    }

    /// Returns whether a request that a crash leaves unfinished is made again after the restart, or
    /// `None` if the protocol has no requests that wait.
    pub(crate) fn repeats_requests(&self) -> Option<bool> {
        let mut parameters = self.descriptor.parameters.iter();
        let default = parameters.find(|parameter| parameter.key == REPEAT_REQUESTS)?.values[0];
        let given = self.question.subject.set.get(REPEAT_REQUESTS);
        Some(given.map_or(default, String::as_str).parse() == Ok(1))
    }

    /// Returns true if each run on better links is also one on links that lose, repeat and reorder,
    /// as far as the requirements can tell. Those have finitely many states where messages pile up.
    pub(crate) fn may_weaken_links(&self) -> bool {
        self.timing() == Timing::Asynchronous
            && !self.descriptor.counts_losses
            && !self.instrumentation().properties.iter().any(StateProperty::reads_messages)
    }

    pub(crate) fn has_duplicates(&self) -> bool {
        self.model().is_some_and(|model| model.links == Links::Lossy && model.duplicates)
    }

    /// Returns true for a problem of one's own in which only messages relate two processes, because
    /// nothing fails and no clock runs. If few links are used, even a large group can be searched.
    pub(crate) fn may_be_sparse(&self) -> bool {
        let Question { bounds, search, files, .. } = &self.question;
        let has_no_faults = |model: &SystemModel| {
            let cannot_crash = model.faults == Faults::Crash
                && bounds.max_crashes == Some(Max::Count(0))
                || model.faulty_max == 0 && !model.restarts;
            cannot_crash && model.links != Links::Lossy && model.timing == Timing::Asynchronous
        };
        self.model().is_some_and(has_no_faults)
            && self.descriptor.has_own_problem
            && !self.descriptor.in_rounds
            && self.flips == 0
            && !(search.no_reduction || files.is_shared() || self.question.has_any_rounds())
            && search.undecided.or(search.probabilities).is_none()
    }

    /// Returns the least delay of a message that the question gives, in ticks, or else 0.
    pub(crate) fn least_delay_ticks(&self) -> u64 {
        self.network
            .as_ref()
            .and_then(|network| network.scripted.delay_ticks)
            .map_or(0, |(min, _)| min)
    }

    /// Returns the kind of links, if the question gives or implies one.
    pub(crate) fn given_links(&self) -> Option<Links> {
        self.question.model.links.or(self.question.bounds.max_losses.map(|_| Links::Lossy))
    }

    fn needs_network(&self) -> bool {
        let Question { method, model, script, .. } = &self.question;
        !self.descriptor.in_rounds
            || *method == Method::Sweep
            || model.timing.is_some_and(|timing| timing != Timing::Synchronous)
            || model.links.is_some_and(|links| links != Links::Lossy)
            || model.fifo
            || model.reorder
            || model.lossy_disks
            || script.iter().any(Event::needs_network)
    }

    /// Returns the kind of faults that is given, or that the script needs, or the protocol's own.
    fn fault_kind(&self) -> Result<Faults> {
        let (given, descriptor) = (self.question.model.faults, &self.descriptor);
        let loses = !self.needs_network() && self.given_links() == Some(Links::Lossy);
        let needs = |event: &Event| match event {
            Event::Crash { .. } => Some(Faults::Crash),
            Event::Omit { .. } => Some(Faults::Omission),
            Event::OmitReceive { .. } if !loses => Some(Faults::GeneralOmission),
            Event::Traitor { .. } | Event::Twin { .. } | Event::Lie { .. } => {
                Some(Faults::Byzantine)
            }
            _ => None,
        };
        let mut needed: BTreeSet<Faults> = self.question.script.iter().filter_map(needs).collect();
        let default = match descriptor.faults {
            Faults::None if self.group.f > 0 || descriptor.roles.iter().any(|role| role.f > 0) => {
                Faults::Crash
            }
            own => own,
        };
        let kind = given.or(needed.last().copied()).unwrap_or(default);
        needed.retain(|needed| match (needed, kind) {
            (Faults::Omission, Faults::GeneralOmission) => false,
            // A process that restarts is not faulty.
            (Faults::Crash, Faults::None) => !self.has_restarts(kind),
            // To crash is one thing that a traitor may do.
            (Faults::Crash, Faults::Byzantine) => false,
            _ => *needed != kind,
        });
        let Some(other) = needed.first().map(|faults| faults.name()) else { return Ok(kind) };
        match given {
            Some(_) => {
                refuse!("faults" => "`faults = {}` does not allow the scripted faults, which need \
                    {other}", kind.name())
            }
            None => refuse!(
                "one experiment has one kind of faulty process; {other} and {} are two",
                kind.name()
            ),
        }
    }

    /// Returns the processes that are scripted to crash in a model with traitors and no crashes.
    /// Each counts as a traitor, which sends nothing from its crash on.
    pub(crate) fn silent_traitors(&self) -> ProcessSet {
        let has_no_crashes = self.faults == Faults::Byzantine && !self.has_restarts(self.faults);
        let crashing = self.question.script.iter().filter_map(|event| match event {
            Event::Crash { process, .. } if has_no_crashes => Some(Process(*process)),
            _ => None,
        });
        crashing.collect()
    }

    /// Returns true if processes may restart. Beside worse faults than crashes they do so only in a
    /// protocol that is made for both.
    fn has_restarts(&self, faults: Faults) -> bool {
        let (Question { model, bounds, script, .. }, descriptor) =
            (&self.question, &self.descriptor);
        let is_asked = bounds.max_restarts > Some(Max::Count(0))
            || script.iter().any(|event| matches!(event, Event::Restart { .. }));
        match faults {
            _ if model.crash_stop => false,
            Faults::None | Faults::Crash => descriptor.has_restarts() || is_asked,
            _ => descriptor.restarts && descriptor.faults == faults,
        }
    }

    pub(crate) fn has_omissions(&self) -> bool {
        matches!(self.faults, Faults::Omission | Faults::GeneralOmission)
    }

    /// Returns what may fail in synchronous rounds.
    pub(crate) fn fault_model(&self) -> FaultModel {
        // Rounds duplicate nothing, begin together and have no restarts. The other fields that are
        // not read here ask for a network.
        let Model {
            faults,
            timing: _,
            links: _,
            fifo: _,
            reorder: _,
            no_duplicates: _,
            requests_first: _,
            optional_requests: _,
            queue_self_messages: _,
            crash_stop: _,
            lossy_disks: _,
            max_flips: _,
            protect,
        } = self.question.model;
        // Where only flipped bits are asked for, no process fails.
        let has_only_flips = self.flips > 0
            && faults.is_none()
            && self.question.script.iter().all(|event| matches!(event, Event::Flip { .. }));
        let losses =
            self.question.bounds.max_losses.and_then(Max::count).map_or(UNBOUNDED, u16::from);
        FaultModel {
            flips_max: self.flips,
            losses_max: if self.given_links() == Some(Links::Lossy) { losses } else { 0 },
            protection: protect.unwrap_or_default(),
            ..FaultModel::of(self.group, if has_only_flips { Faults::None } else { self.faults })
        }
    }

    /// Returns the model of the network, if there is one.
    pub fn model(&self) -> Option<&SystemModel> {
        self.network.as_ref().map(|network| &network.model)
    }

    /// Returns what is assumed about delays.
    pub fn timing(&self) -> Timing {
        self.model().map_or(Timing::Synchronous, |model| model.timing)
    }

    /// Returns the seed of all random choices.
    pub fn seed(&self) -> u64 {
        self.question.subject.seed.unwrap_or(1)
    }

    /// Returns the instant at which the budget is spent, if there is one.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.resources.started.checked_add(self.question.budget.budget?)
    }

    /// Returns the share of the `usual` work that `guided` asks for, or else all of it.
    pub(crate) fn share_of(&self, usual: u64) -> u64 {
        usual * u64::from(self.question.search.guided.unwrap_or(100)) / 100
    }

    pub(crate) fn is_time_up(&self) -> bool {
        self.deadline().is_some_and(|deadline| Instant::now() >= deadline)
    }

    pub(crate) fn is_memory_full(&self) -> bool {
        self.resources.is_memory_full(&self.question.budget)
    }

    /// Returns the parameters that are set, as pairs of a key and a value.
    pub fn settings(&self) -> Vec<(String, String)> {
        self.question.subject.set.clone().into_iter().collect()
    }

    /// Returns the protocol's deliberate error in the form that the engines take.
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
            asynchronous: self.timing().min(self.descriptor.timing) == Timing::Asynchronous,
            synchronous: self.timing() == Timing::Synchronous,
            restarts: self.model().is_some_and(|model| model.restarts),
            auxiliary_outputs: self.judges_auxiliary_outputs(),
            ..Setup::of(self.group, self.domain)
        }
    }

    /// Returns true if a requirement reads auxiliary outputs, such as the votes of Paxos.
    pub(crate) fn is_auxiliary(&self, requirement: &str) -> bool {
        self.descriptor.auxiliary_requirements.contains(&requirement)
    }

    /// Returns true unless the requirements that read auxiliary outputs are left out.
    pub(crate) fn judges_auxiliary_outputs(&self) -> bool {
        let Question { subject, search, .. } = &self.question;
        if subject.require.is_empty() {
            // The search for a run without a decision takes every output for one.
            search.undecided.is_none()
        } else {
            subject.require.iter().any(|name| self.is_auxiliary(name))
        }
    }

    /// Returns true if there are more faults, or worse ones, than the protocol tolerates.
    pub(crate) fn is_outside_bound(&self) -> bool {
        let f = if self.faults == Faults::None { 0 } else { self.group.f };
        let has_worse_faults = self.faults > self.descriptor.faults && f > 0;
        has_worse_faults || !(self.descriptor.bound.admits)(Group { f, ..self.group })
    }

    /// Returns true for a check that leaves the group, the values and the model open. It is then
    /// also about the others in which the protocol claims to be correct.
    pub(crate) fn is_open(&self) -> bool {
        let Question { method, bounds, origin, .. } = &self.question;
        let keys =
            ["set", "mutant", "require", "seed", "max-flips", "no-duplicates", "requests-first"];
        let selects = self.question.clone().method(Method::Run).key_other_than(&keys).is_some();
        *method == Method::Check
            && origin.is_none()
            && bounds.max_losses.is_none()
            && !selects
            && !self.capabilities.has_opaque_states()
    }

    /// Returns true if the question is about the runs within bounds, and not about every run.
    pub(crate) fn is_bounded(&self) -> bool {
        let Question { subject, bounds, search, files, .. } = &self.question;
        *bounds != Bounds::default()
            || search.undecided.or(search.probabilities).or(subject.last_round()).is_some()
            || search.adversary == Some(Adversary::Twins)
            || files.is_shared()
            || self.flips > 0
            || self.descriptor.in_rounds
            || self.has_requests()
    }

    /// Returns the question as it can be asked again: with its protocol's own name, and with its
    /// group unless that is open.
    pub fn explicit(&self) -> Question {
        let mut question = self.question.bare().protocol(self.descriptor.name);
        question.subject.signed = false;
        if self.is_open() || question.is_about_all_sizes() {
            question
        } else {
            question.group(self.group)
        }
    }

    /// Returns what the engines add to the protocol's configuration.
    pub fn instrumentation(&self) -> Instrumentation {
        let required = &self.question.subject.require;
        let is_required = |property: &&StateProperty| {
            required.is_empty() && property.modality != Modality::Never
                || required.iter().any(|name| name == property.name)
        };
        Instrumentation {
            catch: self.capabilities.contains_panics().then_some(catch_panics::catch),
            drops_misaddressed: self.faults == Faults::Byzantine || self.flips > 0,
            lies: None,
            nonmembers: self.descriptor.nonmembers(),
            fifo: self.model().is_some_and(|model| model.fifo),
            restarts: self.model().is_some_and(|model| model.restarts),
            coverage: self.recorder.clone().map(|recorder| recorder as _),
            settings: self.settings(),
            properties: self.properties.iter().filter(is_required).cloned().collect(),
            keeps_messages: self.has_duplicates(),
        }
    }

    /// Refuses properties of global states in the models that cannot check them.
    fn check_properties(&self) -> Result<()> {
        let properties = self.instrumentation().properties;
        let (Some(_), Some(property)) = (&self.network, properties.first()) else { return Ok(()) };
        let place = if self.descriptor.in_rounds {
            "between synchronous rounds, which a sweep or a run in time does not have: ask \
             `check` or `run`, without options about time"
        } else if self.flips > 0 {
            "on a network only without flipped bits: leave those out"
        } else {
            return Ok(());
        };
        refuse!("{} is judged {place}, or name other requirements with `require`", property.name)
    }

    /// Runs code such as `configure`. A panic of a user's protocol becomes an error.
    pub(crate) fn set_up<T>(&self, work: impl FnOnce() -> Result<T, String>) -> Result<T> {
        let is_contained = self.capabilities.contains_panics();
        match if is_contained { catch_panics::call("configure", work) } else { Ok(work()) } {
            Ok(done) => done.map_err(|why| Error::key("set", why)),
            Err(panic) => {
                refuse!("{} cannot be set up for this question: it {panic}", self.descriptor.name)
            }
        }
    }
}

/// Refuses keys that are out of range, that contradict each other, or that the method does not use.
fn check_keys(question: &Question) -> Result<()> {
    let Question { method, subject, model, bounds, search, sweep, budget, files, .. } = question;
    if let Some((key, _)) = question.entries().find(|(key, _)| !key.applies_to(*method)) {
        let other = if key.applies_to(Method::Check) { Method::Check } else { Method::Sweep };
        refuse!(key.name => "{} does not use `{}`: leave it out, or take `method = {}`",
            method.word(), key.name, other.word());
    }
    let ranges = [
        ("rounds", subject.last_round(), u16::MAX),
        ("max-entries", bounds.max_entries, 64),
        ("timer-ratio", bounds.timer_ratio.map(u16::from), TIMER_RATIO_MAX.into()),
        ("undecided", search.undecided, 2_000),
        ("probabilities", search.probabilities, 64),
        ("guided", search.guided, u16::MAX),
        ("threads", budget.threads, 1_024),
    ];
    for (key, given, max) in ranges {
        if let Some(given) = given.filter(|given| !(1..=max).contains(given)) {
            refuse!(key => "{key} must be between 1 and {max}, not {given}");
        }
    }
    let is_special = search.undecided.or(search.probabilities).is_some();
    let (has_any_rounds, is_of_sizes) = (question.has_any_rounds(), question.is_about_all_sizes());
    let contradiction = if sweep.runs == Some(0) {
        text!("a sweep needs at least one run")
    } else if *method == Method::Check && sweep.shard.is_some() && search.guided.is_none() {
        text!(
            "only a guided search or a sweep has shards: add `guided = 100`, or leave out `shard`"
        )
    } else if bounds.max_losses.is_some() && model.links.is_some_and(|links| links != Links::Lossy)
    {
        text!("only lossy links lose messages: leave out `links` or `max-losses`")
    } else if model.fifo && model.reorder {
        text!("links keep the order or they do not: leave out `fifo` or `reorder`")
    } else if model.optional_requests && !subject.inputs.is_empty() {
        text!("`inputs` says which processes make a request: leave out that or `optional-requests`")
    } else if model.crash_stop && bounds.max_restarts > Some(Max::Count(0)) {
        text!("with `crash-stop` no process restarts: leave out that or `max-restarts`")
    } else if is_special && (files.is_shared() || bounds.max_losses.is_some()) {
        text!(
            "`undecided` and `probabilities` do not count losses, and cannot be saved or shared: \
             leave out `max-losses`, `checkpoint` and `hosts`"
        )
    } else if search.undecided.and(bounds.max_timeouts).is_some() {
        text!("an undecided run is fair, so all of its timers fire: leave out `max-timeouts`")
    } else if is_special && bounds.has_any_restarts() {
        text!("`undecided` and `probabilities` count restarts: give a number with `max-restarts`")
    } else if search.undecided.and(search.probabilities).is_some() {
        text!("`undecided` and `probabilities` are two questions: leave out one")
    } else if !files.merge.is_empty() && (sweep.shard.is_some() || files.results.is_some()) {
        text!("`merge` makes no runs: leave out `shard` and `results`")
    } else if has_any_rounds && *method != Method::Check {
        text!("only a check covers any number of rounds: give a number with `rounds`")
    } else if has_any_rounds && is_of_sizes {
        text!("a proof for all sizes covers all rounds: leave out `rounds`")
    } else if has_any_rounds && (is_special || search.guided.is_some() || files.is_shared()) {
        text!(
            "`rounds = any` is a search of its own: leave out `guided`, `undecided`, \
             `probabilities`, `checkpoint` and `hosts`"
        )
    } else if bounds.max_entries.is_some() && !has_any_rounds {
        text!(
            "only a proof for any number of rounds bounds the entries of a log: add `rounds = any`"
        )
    } else if files.certificate.is_some() && !is_of_sizes && !has_any_rounds {
        text!("`certificate` is about a proof without bounds: add `all-sizes` or `rounds = any`")
    } else if (files.smtlib.is_some() || files.plot.is_some() && *method == Method::Check)
        && !is_of_sizes
    {
        text!("`smtlib` and `plot` are about a proof for all sizes: add `all-sizes`")
    } else {
        return Ok(());
    };
    refuse!("{contradiction:text}")
}

/// Refuses events that can happen in no run of this group.
fn check_script(script: &Script, group: Group, nonmembers: u16) -> Result<()> {
    let twins = script.iter().filter(|event| matches!(event, Event::Twin { .. })).count();
    let (mut traitors, mut crashed) = (BTreeSet::new(), BTreeSet::new());
    for event in script.iter() {
        let key = event.kind();
        if let Some(flaw) = event.flaw() {
            refuse!(key => "\"{event}\" {flaw}");
        }
        // A twin has a number only where it acts as an honest process does.
        let may_name_twin = matches!(
            event,
            Event::Deliver { .. }
                | Event::Input { .. }
                | Event::Choices { .. }
                | Event::Timeout { .. }
        );
        let size = group.size() + usize::from(nonmembers) + if may_name_twin { twins } else { 0 };
        if let Some(id) = event.processes().into_iter().find(|id| usize::from(*id) >= size) {
            refuse!(key => "there is no p{id}: the processes are p0 to p{}", size - 1);
        }
        let failing = match event {
            Event::Traitor { process, .. } | Event::Twin { process, .. } => Some(*process),
            Event::Lie { message, .. } | Event::Omit { message } => Some(message.from),
            Event::OmitReceive { message, .. } => Some(message.to),
            _ => None,
        };
        if let Some(id) = failing.filter(|id| *id >= group.n) {
            let last = group.n - 1;
            refuse!(key => "p{id} has a role, and neither lies nor omits: take p0 to p{last}");
        }
        match event {
            Event::Traitor { process, .. } if !traitors.insert(process) => {
                refuse!(key => "p{process} is named as a traitor twice: give one strategy");
            }
            Event::Traitor { .. } if traitors.len() > group.f.into() => {
                let (named, f) = (traitors.len(), group.f);
                refuse!(key => "{named} named as faulty, and at most {f} may be (raise `f`)");
            }
            Event::Crash { process, at: Moment::Round(_), .. } if !crashed.insert(process) => {
                refuse!(key => "p{process} crashes twice: give one round");
            }
            _ => {}
        }
    }
    Ok(())
}
