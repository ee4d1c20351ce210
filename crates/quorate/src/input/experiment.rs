//! The validated configuration of a run, search or sweep (protocol, group size, fault model and
//! inputs), built from the command line and any scenario file.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_catalogue::{Catalogue, CatalogueEntry, ProtocolFactories};
use quorate_kernel::any::{AnyProblem, Instrumentation, StateProperty};
use quorate_kernel::{
    Claim, Domain, Faults, Group, Links, Mutation, Process, Requirement, Setup, Value,
};
use quorate_protocols::{MutantInfo, ProtocolDescriptor};
use quorate_simulator::semantics::{BitFlipProtection, UNBOUNDED, ValueNames};

use super::option_parsers::{
    find_protocol, read_domain, read_faults, read_group, read_inputs, read_mutant, read_process,
    read_protection, read_scripted_faults, read_traitor, reject_duplicate_faults,
};
use super::question::ExpectedVerdict;
use super::question::Question;
use super::scripted_fault::{ScriptedFault, TraitorBehaviour};
use super::timed_options::{TimedNetworkModel, is_timed, read_timed};
use crate::catch_panics;
use quorate_cli::command_error::CommandError;
use quorate_cli::units::read_time;

/// Which requirements are checked in addition to those that the protocol claims in this model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum UnclaimedRequirementPolicy {
    /// Checks only the requirements claimed in this model, because it is the one that the protocol
    /// is designed for.
    Nothing,
    /// Also checks all requirements that the protocol claims in any other model.
    AllClaimed,
    /// Also checks the safety requirements that the protocol claims in any other model. Unclaimed
    /// liveness is left out, since a search would have to look for infinite runs, and those usually
    /// exist.
    ClaimedSafety,
    /// Checks every requirement of the problem, because the group or faults exceed the protocol's
    /// resilience bound.
    WholeProblem,
}

/// The validated configuration of a run, search or sweep: the protocol from the catalogue, group
/// size, model, inputs and faults.
#[derive(Clone, Debug)]
pub(crate) struct ExperimentConfig {
    pub(crate) title: Option<String>,
    pub(crate) descriptor: ProtocolDescriptor,
    pub(crate) code: ProtocolFactories,
    /// Protocol-specific requirements, in addition to those of its problem.
    pub(crate) invariants: Vec<Requirement<AnyProblem>>,
    /// The user's invariants and other properties of global states to check. See
    /// [`CatalogueEntry::properties`].
    pub(crate) properties: Vec<StateProperty>,
    /// True if a user of the library wrote the protocol, so that its panics are caught. See
    /// [`CatalogueEntry::is_user_defined`].
    pub(crate) is_user_defined: bool,
    pub(crate) group: Group,
    pub(crate) domain: Domain,
    pub(crate) names: ValueNames,
    /// The input of each process, if the user specified the inputs. An entry is `None` for a
    /// process that proposes nothing.
    pub(crate) inputs: Option<Vec<Option<Value>>>,
    pub(crate) faults: Faults,
    /// True if the fault model was specified, and not defaulted from the protocol.
    pub(crate) faults_given: bool,
    pub(crate) flips: u16,
    /// The maximum number of messages that links may lose in synchronous rounds: see
    /// `FaultModel::losses_max`. It is 0 in timed message passing.
    pub(crate) losses: u16,
    pub(crate) protection: BitFlipProtection,
    pub(crate) traitors: Vec<(Process, TraitorBehaviour)>,
    /// The scripted faults with their rounds, in the order given.
    pub(crate) scripted_faults: Vec<(u16, ScriptedFault)>,
    /// The processes that count as faulty even if they follow the protocol.
    pub(crate) designated_faulty: Vec<Process>,
    pub(crate) seed: u64,
    pub(crate) rounds: Option<u16>,
    pub(crate) distinguished: Process,
    pub(crate) settings: Vec<(String, String)>,
    /// The deliberately faulty variant of the protocol that `--mutant` selects, if any.
    pub(crate) mutant: Option<MutantInfo>,
    pub(crate) require: Vec<String>,
    /// Which requirements are checked besides those that the protocol claims in this model.
    pub(crate) extra_requirements: UnclaimedRequirementPolicy,
    /// True if requests at time 0 precede all deliveries, even if the protocol allows late
    /// requests.
    pub(crate) requests_first: bool,
    /// True if lossy links never duplicate, and state properties exist that could observe the
    /// difference.
    pub(crate) no_duplicates: bool,
    pub(crate) expect: Option<ExpectedVerdict>,
    pub(crate) budget: Option<Duration>,
    /// The timing and link model, for timed message passing; `None` for synchronous rounds.
    pub(crate) timed: Option<TimedNetworkModel>,
    /// The user's options from which this configuration was built, merged with their scenario file.
    pub(crate) question: Question,
}

/// The seed of a run when none is given.
pub(crate) const SEED: u64 = 1;

impl ExperimentConfig {
    pub(crate) fn setup(&self) -> Setup {
        let (group, domain, distinguished) = (self.group, self.domain, self.distinguished);
        let delay_ticks =
            self.timed.as_ref().map_or(Setup::DELAY_TICKS, |timed| timed.conditions.delay_ticks);
        let (settings, rounds) = (self.settings.clone(), self.rounds);
        Setup { special: distinguished, settings, delay_ticks, rounds, ..Setup::of(group, domain) }
    }

    /// Returns each process's input for a single run. By default these are 1 for a commander, the
    /// protocol's declared default input if it has one, and otherwise 0, 1, 0, 1, ...
    pub(crate) fn run_inputs(&self) -> Vec<Option<Value>> {
        let one = self.descriptor.one_input;
        let usual = |p: Process| match self.descriptor.default_input {
            _ if one => Value(1),
            Some(value) => value,
            None => Value(p.0 % self.domain.size),
        };
        let proposes = |p: Process| !one || p == self.distinguished;
        let all = self.group.processes();
        let usual = || all.map(|p| proposes(p).then(|| usual(p))).collect();
        self.inputs.clone().unwrap_or_else(usual)
    }

    /// Returns true if there are more faults, or worse ones, than the protocol tolerates. All
    /// requirements of the problem are then checked, since the violated one is often not claimed
    /// there.
    pub(crate) fn is_outside_bound(&self) -> bool {
        let f = if self.faults == Faults::None { 0 } else { self.group.f };
        let has_worse_faults = self.faults > self.descriptor.faults && f > 0;
        has_worse_faults || !(self.descriptor.bound.admits)(Group { f, ..self.group })
    }

    /// Returns the instrumentation that is added to the protocol's configuration: the catching of
    /// panics in a user's protocol, and the properties of global states to check.
    pub(crate) fn additions(&self) -> Instrumentation {
        let is_required = |one: &&StateProperty| {
            self.require.is_empty() || self.require.iter().any(|name| name == one.name)
        };
        Instrumentation {
            catch: self.is_user_defined.then_some(catch_panics::catch),
            drops_misaddressed: self.faults == Faults::Byzantine || self.flips > 0,
            lies: None,
            properties: self.properties.iter().filter(is_required).cloned().collect(),
            keeps_messages: self
                .timed
                .as_ref()
                .is_some_and(|it| it.conditions.links == Links::Lossy && !self.no_duplicates),
        }
    }

    /// Rejects properties of global states in the models that cannot check them: rounds simulated
    /// with timers, and message passing with bit flips.
    fn refuse_properties(&self) -> Result<(), CommandError> {
        let why = match (&self.timed, self.additions().properties.first()) {
            (Some(_), Some(one)) if self.descriptor.in_rounds => (
                one.name,
                "between synchronous rounds, which a sweep or a run in time does not have: ask \
                 `check` or `run`, without options about time",
            ),
            (Some(_), Some(one)) if self.flips > 0 || !self.question.flip.is_empty() => {
                (one.name, "on a network only without flipped bits: leave those out")
            }
            _ => return Ok(()),
        };
        let text =
            format!("{} is judged {}, or name other requirements with --require", why.0, why.1);
        Err(CommandError::usage(text))
    }

    /// Runs protocol set-up code such as `configure`, turning a panic in a user's protocol into a
    /// usage error.
    pub(crate) fn set_up<T>(
        &self,
        work: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, CommandError> {
        let done =
            if self.is_user_defined { catch_panics::call("configure", work) } else { Ok(work()) };
        let name = self.descriptor.name;
        let panicked = |panic| format!("{name} cannot be set up for this question: it {panic}");
        done.map_err(panicked).and_then(|done| done).map_err(CommandError::usage)
    }

    /// Describes the link assumptions, unless they are the default of reliable, unordered links.
    fn links(&self) -> Vec<String> {
        let Some(TimedNetworkModel { conditions, .. }) = &self.timed else {
            return (self.losses > 0).then(|| "lossy links".into()).into_iter().collect();
        };
        let links = conditions.links;
        let kind = (links != Links::Reliable).then(|| format!("{} links", links.name()));
        conditions.fifo.then(|| "FIFO links".into()).into_iter().chain(kind).collect()
    }

    /// Returns the assumptions that a violation may depend on: links, and the parameters that were
    /// set.
    pub(crate) fn violation_premises(&self) -> Vec<String> {
        let set = self.settings.iter().map(|(key, value_text)| format!("{key}={value_text}"));
        self.links().into_iter().chain(set).collect()
    }

    /// Returns the inputs, parameters and links to which a verdict without a violation is limited.
    pub(crate) fn premises(&self) -> Vec<String> {
        let mut all = self.links();
        let has_requests = self.timed.as_ref().is_some_and(|timed| !timed.requests.is_empty());
        match &self.inputs {
            Some(given) => {
                let value_text =
                    |value: &Option<Value>| value.map_or("-".into(), |v| self.names.of(v));
                all.push(format!(
                    "inputs {}",
                    given.iter().map(value_text).collect::<Vec<_>>().join(",")
                ));
            }
            None if has_requests => all.push("the requests given".into()),
            None => {
                let distinguished =
                    self.descriptor.one_input.then(|| self.distinguished.to_string());
                let who = distinguished.unwrap_or_else(|| "every process".into());
                all.push(format!("{} values, input at {who}", self.domain.size));
            }
        }
        all.extend(self.requests_first.then(|| "requests first".into()));
        let defaults = self.descriptor.parameters.iter().map(|one| (one.key, one.values[0]));
        let set = self.settings.iter().map(|(key, value_text)| (key.as_str(), value_text.as_str()));
        let parameters: BTreeMap<&str, &str> = defaults.chain(set).collect();
        all.extend(parameters.iter().map(|(key, value_text)| format!("{key}={value_text}")));
        all
    }

    /// Returns the deliberate bug that `--mutant` injects into the protocol, or `Mutation::None`.
    pub(crate) fn mutation(&self) -> Mutation {
        self.mutant.as_ref().map_or(Mutation::None, |mutant| mutant.mutation)
    }

    /// Validates the user's options and resolves them against the protocol catalogue.
    pub(crate) fn read(catalogue: &Catalogue, question: Question) -> Result<Self, CommandError> {
        Self::read_as(catalogue, question, false)
    }

    /// Validates the user's options and resolves them against the protocol catalogue. The result
    /// uses timed message passing if `is_timed_model` or if the options require that.
    pub(crate) fn read_as(
        catalogue: &Catalogue,
        mut question: Question,
        is_timed_model: bool,
    ) -> Result<Self, CommandError> {
        let CatalogueEntry { descriptor, code, invariants, properties, is_user_defined } =
            resolve_protocol(catalogue, &question)?;
        imply_lossy_links(&mut question)?;
        let is_timed_model = is_timed_model || is_timed(&question, &descriptor);
        let group = read_group(&descriptor, question.n, question.f)?;
        let (domain, names) = read_domain(&descriptor, question.values.as_ref())?;
        let distinguished = read_commander(&question, &descriptor, group)?;
        let inputs = (question.inputs.as_ref())
            .map(|given| read_inputs(&given.0, &descriptor, group, distinguished, domain, &names))
            .transpose()?;
        let scripted_faults =
            if is_timed_model { Vec::new() } else { read_scripted_faults(&question, group)? };
        let traitors = question.traitor.iter().map(|text| read_traitor(text, group));
        let traitors = traitors.collect::<Result<Vec<_>, _>>()?;
        reject_duplicate_faults(&traitors, &scripted_faults)?;
        let designated_faulty = question.faulty.iter().map(|name| read_process(name, group));
        let designated_faulty = designated_faulty.collect::<Result<_, _>>()?;
        let losses = if is_timed_model { 0 } else { losses_in_rounds(&question)? };
        let mut kinds = question.scripted_fault_kinds();
        kinds.retain(|kind| losses == 0 || *kind != Faults::GeneralOmission);
        let faults = read_faults(&descriptor, group.f, question.faults, &traitors, kinds)?;
        let timed = is_timed_model.then(|| read_timed(&question, &descriptor, group, faults));
        let timed = timed.transpose()?;
        let mutant =
            question.mutant.as_ref().map(|name| read_mutant(&descriptor, name)).transpose()?;
        let settings: BTreeMap<_, _> = question.set.iter().cloned().collect();
        let settings: Vec<_> = settings.into_iter().collect();
        let extra_requirements = match losses {
            0 => extra_requirements(&descriptor, faults, timed.as_ref(), &settings),
            _ => UnclaimedRequirementPolicy::AllClaimed,
        };
        let flipped =
            scripted_faults.iter().filter(|(_, w)| matches!(w, ScriptedFault::Flip { .. })).count();
        let no_duplicates = !properties.is_empty()
            && (question.search.no_duplicates || question.search.max_losses.is_some());
        let experiment = Self {
            title: question.title.clone(),
            timed,
            losses,
            group,
            domain,
            names,
            inputs,
            faults,
            faults_given: question.faults.is_some(),
            flips: question.max_flips.unwrap_or(0).max(flipped as u16),
            protection: read_protection(question.protect.as_deref())?,
            traitors,
            scripted_faults,
            designated_faulty,
            seed: question.seed.unwrap_or(SEED),
            rounds: read_rounds(question.rounds)?,
            distinguished,
            settings,
            mutant,
            require: question.required().to_vec(),
            extra_requirements,
            requests_first: false,
            no_duplicates,
            expect: question.expect,
            budget: question.budget.as_deref().map(read_time).transpose()?,
            descriptor,
            code,
            invariants,
            properties,
            is_user_defined,
            question,
        };
        experiment.refuse_properties().map(|()| experiment)
    }
}

/// Makes `--max-losses` imply lossy links, and rejects any other link model with it.
fn imply_lossy_links(question: &mut Question) -> Result<(), CommandError> {
    if question.search.max_losses.is_some()
        && *question.links.get_or_insert(Links::Lossy) != Links::Lossy
    {
        return Err(CommandError::usage(
            "only lossy links lose messages: leave out --links or --max-losses",
        ));
    }
    Ok(())
}

/// Returns the maximum number of messages that links may lose in synchronous rounds. That is
/// `UNBOUNDED` for lossy links without `--max-losses`.
fn losses_in_rounds(question: &Question) -> Result<u16, CommandError> {
    if question.links != Some(Links::Lossy) {
        return Ok(0);
    }
    let omits = matches!(question.faults, Some(Faults::Omission | Faults::GeneralOmission));
    if omits
        || !question.omit.is_empty()
        || question.max_flips > Some(0)
        || !question.flip.is_empty()
    {
        return Err(CommandError::usage(
            "lossy links in rounds go with crashes and traitors, and not with omissions or flipped \
             bits: leave those out (--omit-receive loses one message)",
        ));
    }
    Ok(question.search.max_losses.map_or(UNBOUNDED, u16::from))
}

fn read_rounds(rounds: Option<u16>) -> Result<Option<u16>, CommandError> {
    match rounds {
        Some(0) => {
            Err(CommandError::usage("a run has at least one round: take --rounds 1 or more"))
        }
        rounds => Ok(rounds),
    }
}

/// Decides whether requirements that are not claimed in this model are checked too: only if the
/// model is weaker than the protocol assumes, or if a parameter voids a claim.
fn extra_requirements(
    descriptor: &ProtocolDescriptor,
    faults: Faults,
    timed: Option<&TimedNetworkModel>,
    settings: &[(String, String)],
) -> UnclaimedRequirementPolicy {
    let is_within_model =
        timed.is_none_or(|timed| timed.is_within(descriptor)) && faults <= descriptor.faults;
    let is_still_claimed = |claim: &Claim| claim.applies_with(settings) || !claim.applies_with(&[]);
    if is_within_model && descriptor.claims.iter().all(is_still_claimed) {
        UnclaimedRequirementPolicy::Nothing
    } else {
        UnclaimedRequirementPolicy::AllClaimed
    }
}

/// Returns the commander or first king that `--commander` names, or p0.
fn read_commander(
    question: &Question,
    descriptor: &ProtocolDescriptor,
    group: Group,
) -> Result<Process, CommandError> {
    match &question.commander {
        None => Ok(Process(0)),
        Some(_) if descriptor.special.is_none() => {
            Err(CommandError::usage(format!("{} has no commander and no king", descriptor.name)))
        }
        Some(name) => read_process(name, group),
    }
}

/// Returns the protocol that a question names.
fn resolve_protocol(
    catalogue: &Catalogue,
    asked: &Question,
) -> Result<CatalogueEntry, CommandError> {
    let entry =
        find_protocol(catalogue, asked.protocol.as_deref().unwrap_or_default(), asked.signed)?;
    // A protocol that does not need its rounds has a form without them, and no mutants.
    let is_untimed = asked.timing.is_some_and(|it| it != quorate_kernel::Timing::Synchronous);
    let untimed = catalogue.find(&format!("{}-asynchronous", entry.descriptor.name));
    Ok(untimed.filter(|_| is_untimed && asked.mutant.is_none()).unwrap_or(entry).clone())
}
