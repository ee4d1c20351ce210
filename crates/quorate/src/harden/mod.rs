//! The `harden` command: finds the cheapest error-detecting or error-correcting code that keeps a
//! protocol's failure probability under radiation (single-event upsets and latch-ups) below a
//! target.

pub(crate) mod args;
mod failure_probability;
mod message_passing_injection;
mod outcome_cache;
mod probability_interval;
mod radiation_exposure;
mod radiation_targets;
mod report;
mod synchronous_injection;
#[cfg(test)]
mod tests;
mod units;

use std::collections::BTreeSet;
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_checker::network::all_inputs;
use quorate_kernel::{Group, Value};
use quorate_simulator::semantics::{BitFlipProtection, ErrorControlCode};

use self::args::HardenArgs;
use self::failure_probability::{
    FailureProbabilityEstimator, HitCountStratum, RadiationFailureExample,
};
use self::message_passing_injection::IrradiatedNetworkExecution;
use self::outcome_cache::{RadiationDamageMap, RadiationOutcomeCache};
use self::probability_interval::ProbabilityInterval;
use self::radiation_exposure::{
    CorruptibleDataKind, DecisionOutcome, IrradiatedExecution, RadiationExposedDatum, RadiationHit,
};
use self::radiation_targets::RadiationRates;
use self::synchronous_injection::IrradiatedRoundsExecution;
use self::units::{parse_rate, parse_seconds};
use crate::commands;
use crate::input::experiment::ExperimentConfig;
use crate::input::option_parsers::ticks_text;
use crate::input::question::Question;
use crate::report::trace_files;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::print;
use quorate_cli::units::read_time;

/// The parameters of a mission: radiation rates, number of executions and reliability target.
#[derive(Clone, Copy, PartialEq, Debug)]
struct RadiationMission {
    radiation: RadiationRates,
    /// The number of times that the protocol is executed during the mission.
    executions: f64,
    /// The largest acceptable probability of any failure during the mission.
    target: f64,
}

/// The cost of one scheme of error-detecting or error-correcting codes, and the failure
/// probabilities under radiation that remain with it.
struct ProtectionSchemeEvaluation {
    protection: BitFlipProtection,
    /// The input vector with the highest failure probability among those tried.
    inputs: InputVectorText,
    /// The peak size of each process's state, summed, plus all stable records, in bits.
    memory_bits: u64,
    /// The number of bits of all messages of an execution.
    message_bits: u64,
    /// The number of 64-bit data words encoded or decoded in one execution.
    words_coded: u64,
    strata: Vec<HitCountStratum>,
    /// The probability that some process fails to decide in at least one execution of the mission.
    missing: ProbabilityInterval,
    /// The probability that some process decides wrongly in at least one execution of the mission.
    wrong: ProbabilityInterval,
    /// The example of a failure that is shown: a combination of bit flips and latch-ups that makes
    /// an execution fail, chosen for its high probability.
    likeliest_failure: Option<RadiationFailureExample>,
}

impl ProtectionSchemeEvaluation {
    /// Returns the cost of the protection scheme: the number of bits stored plus the number sent.
    fn cost_bits(&self) -> u64 {
        self.memory_bits + self.message_bits
    }

    /// Returns the probability of a missing or wrong decision during the mission.
    fn failure(&self) -> ProbabilityInterval {
        self.missing + self.wrong
    }
}

/// The result of the `harden` command: the cost and failure probability of each scheme of
/// protection against bit flips, cheapest first.
struct RadiationHardeningReport<'e> {
    study: &'e RadiationHardeningStudy<'e>,
    experiment: &'e ExperimentConfig,
    mission: RadiationMission,
    rows: Vec<ProtectionSchemeEvaluation>,
    /// The index of the cheapest protection scheme whose failure probability meets the mission's
    /// target.
    cheapest_sufficient: Option<usize>,
    /// The number of input vectors tried, and the number that exist.
    tried: (usize, u128),
}

/// Executes the `harden` command, which compares codes that protect against bit flips, and returns
/// its exit code.
pub(crate) fn harden(catalogue: &Catalogue, args: &HardenArgs) -> Result<u8, CommandError> {
    if let Some(path) = &args.svg {
        trace_files::check_output(path, &[])?;
    }
    let (mission, study) = (mission(args)?, RadiationHardeningStudy::new(catalogue, args)?);
    let experiment = study.experiment(&None)?;
    let (input_vectors, all) = study.input_vectors(&experiment);
    let (mut rows, mut tried) = (study.rows(&None, &mission)?, 1);
    for inputs in input_vectors {
        let more = match study.rows(&Some(inputs), &mission) {
            Ok(more) => more,
            Err(failure) if failure.code == exit::INTERNAL => return Err(failure),
            // The time limit expired, or a run with these inputs is too long to analyse.
            Err(_) => continue,
        };
        tried += 1;
        for (row, other) in rows.iter_mut().zip(more) {
            if other.failure().high > row.failure().high {
                // Keep the costs of the default inputs, so that the rows stay comparable.
                let ProtectionSchemeEvaluation {
                    memory_bits,
                    message_bits,
                    words_coded: words,
                    ..
                } = *row;
                *row = ProtectionSchemeEvaluation {
                    memory_bits,
                    message_bits,
                    words_coded: words,
                    ..other
                };
            }
        }
    }
    rows.sort_by_key(ProtectionSchemeEvaluation::cost_bits);
    let cheapest_sufficient = rows.iter().position(|row| row.failure().high <= mission.target);
    let (study, experiment) = (&study, &experiment);
    let hardened = RadiationHardeningReport {
        study,
        experiment,
        mission,
        rows,
        cheapest_sufficient,
        tried: (tried, all),
    };
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", hardened.json()?),
        OutputFormat::Text => hardened.text(args.quiet)?,
    })?;
    if let Some(path) = &args.svg {
        trace_files::write(path, hardened.svg().as_bytes())?;
    }
    Ok(match cheapest_sufficient {
        Some(_) => exit::AS_EXPECTED,
        None if hardened.is_inconclusive() => exit::INCONCLUSIVE,
        None => exit::SAFETY,
    })
}

/// An input vector in the syntax of `--inputs`; `None` for the default or user-specified one.
type InputVectorText = Option<String>;

/// The maximum number of input vectors for which `harden` tries all of them.
const VECTORS_MAX: u128 = 32;

/// The protocol and options of one `harden` command (a comparison of protections against
/// radiation), from which runs with any inputs are configured.
struct RadiationHardeningStudy<'a> {
    catalogue: &'a Catalogue,
    args: &'a HardenArgs,
    question: Question,
    /// The duration of a round, in seconds.
    round: f64,
    deadline: Option<Instant>,
}

impl<'a> RadiationHardeningStudy<'a> {
    fn new(catalogue: &'a Catalogue, args: &'a HardenArgs) -> Result<Self, CommandError> {
        let (mut question, round) = (args.question(), parse_seconds(&args.round)?);
        let experiment = commands::read(catalogue, &question)?;
        if experiment.timed.is_some() {
            // A flipped bit in an index can make one run take all memory.
            if experiment.descriptor.problem == "replicated-log" {
                return Err(CommandError::usage(
                    "harden cannot judge a replicated log yet: use a protocol that decides once",
                ));
            }
            if args.spare_hit {
                let what = "on a network every decision counts: leave out --spare-hit";
                return Err(CommandError::usage(what));
            }
            question.delay = Some(ticks_text((round * 1e6) as u64));
        }
        let deadline = Instant::now().checked_add(read_time(&args.budget)?);
        Ok(Self { catalogue, args, question, round, deadline })
    }

    fn question_for(&self, inputs: &InputVectorText) -> Question {
        let inputs = inputs.as_deref().map(Into::into).or_else(|| self.question.inputs.clone());
        Question { inputs, ..self.question.clone() }
    }

    fn experiment(&self, inputs: &InputVectorText) -> Result<ExperimentConfig, CommandError> {
        commands::read(self.catalogue, &self.question_for(inputs))
    }

    /// Returns the input vectors to try besides the default, and the number that exist. If there
    /// are too many, it returns those in which a prefix of the processes proposes one value and the
    /// rest another.
    fn input_vectors(&self, experiment: &ExperimentConfig) -> (Vec<String>, u128) {
        if self.question.inputs.is_some() {
            return (Vec::new(), 1);
        }
        let defaults: Vec<Value> = experiment.run_inputs().into_iter().flatten().collect();
        let values: Vec<Value> = experiment.domain.values().collect();
        let count = (values.len() as u128).saturating_pow(defaults.len() as u32);
        let mut all: BTreeSet<Vec<Value>> = BTreeSet::new();
        if count <= VECTORS_MAX {
            let every = all_inputs(Group { n: defaults.len() as u16, f: 0 }, &values, &|_| true);
            all.extend(every.into_iter().map(|one| one.into_iter().flatten().collect()));
        } else {
            for first in 0..defaults.len() {
                let split = |flip: bool| (0..defaults.len()).map(move |at| (at < first) != flip);
                all.extend(
                    [false, true].map(|flip| split(flip).map(|is| Value(is.into())).collect()),
                );
            }
        }
        all.remove(&defaults);
        let text = |one: Vec<Value>| {
            one.into_iter().map(|value| experiment.names.of(value)).collect::<Vec<_>>().join(",")
        };
        (all.into_iter().map(text).collect(), count)
    }

    /// Computes the cost and failure probability of each scheme of protection against bit flips,
    /// for one input vector.
    fn rows(
        &self,
        inputs: &InputVectorText,
        mission: &RadiationMission,
    ) -> Result<Vec<ProtectionSchemeEvaluation>, CommandError> {
        let (args, experiment) = (self.args, self.experiment(inputs)?);
        let execution: Box<dyn IrradiatedExecution> = match experiment.timed {
            None => {
                Box::new(IrradiatedRoundsExecution::new(&experiment, self.round, args.spare_hit)?)
            }
            Some(_) => Box::new(IrradiatedNetworkExecution::new(&experiment)?),
        };
        if execution.seconds() > parse_seconds(&args.every)? {
            let seconds = units::two_significant_digits(execution.seconds());
            return Err(CommandError::usage(format!(
                "an execution takes {seconds}s, longer than the time to the next: raise --every, \
                 or take shorter rounds with --round"
            )));
        }
        let mut outcomes = RadiationOutcomeCache::new(&*execution);
        outcomes.deadline = self.deadline;
        let rows =
            compare(&outcomes, &candidate_protections(args)?, mission, (args.samples, args.seed))?;
        Ok(rows
            .into_iter()
            .map(|row| ProtectionSchemeEvaluation { inputs: inputs.clone(), ..row })
            .collect())
    }

    /// Returns the configuration of a run that injects exactly the bit flips and latch-ups in
    /// `hits`, with the inputs and protecting codes of `row`.
    fn experiment_with_hits(
        &self,
        row: &ProtectionSchemeEvaluation,
        hits: &[RadiationHit],
    ) -> Result<ExperimentConfig, CommandError> {
        let (experiment, protection) = (self.experiment(&row.inputs)?, row.protection);
        if experiment.timed.is_none() {
            let execution =
                IrradiatedRoundsExecution::new(&experiment, self.round, self.args.spare_hit)?;
            return Ok(execution.experiment(protection, hits));
        }
        let mut question = self.question_for(&row.inputs);
        [question.flip, question.crash, question.restart] =
            IrradiatedNetworkExecution::new(&experiment)?.options(hits);
        question.protect = (!protection.is_none()).then(|| protection.name());
        commands::read(self.catalogue, &question)
    }
}

fn mission(args: &HardenArgs) -> Result<RadiationMission, CommandError> {
    let radiation = RadiationRates {
        upsets: parse_rate(&args.upsets, "bit")?,
        burst: args.burst,
        latch_ups: parse_rate(&args.latchups, "process")?,
        scrub_seconds: args.scrub.as_deref().map(parse_seconds).transpose()?,
    };
    if radiation.upsets + radiation.latch_ups == 0.0 {
        return Err(CommandError::usage(
            "without upsets and latch-ups nothing fails: raise --upsets",
        ));
    }
    if !(args.target > 0.0 && args.target < 1.0) {
        return Err(CommandError::usage(format!(
            "{} is not a valid target probability: take one between 0 and 1, as 1e-9",
            args.target
        )));
    }
    let executions = (parse_seconds(&args.mission)? / parse_seconds(&args.every)?).max(1.0);
    Ok(RadiationMission { radiation, executions, target: args.target })
}

/// Returns the schemes of protection against bit flips to compare: each code alone, CRC with SECDED
/// for states, and those of `--protect`.
fn candidate_protections(args: &HardenArgs) -> Result<Vec<BitFlipProtection>, CommandError> {
    let mut all: Vec<BitFlipProtection> =
        ErrorControlCode::ALL.map(BitFlipProtection::all).to_vec();
    let (messages, states, records) =
        (ErrorControlCode::Crc, ErrorControlCode::Secded, ErrorControlCode::Crc);
    all.push(BitFlipProtection { messages, states, records });
    for spec in &args.protect {
        let more = spec.parse().map_err(CommandError::usage)?;
        if !all.contains(&more) {
            all.push(more);
        }
    }
    Ok(all)
}

/// Returns the sum of each process's largest state and of all stable records, in bits.
fn memory_bits(
    execution: &dyn IrradiatedExecution,
    length: impl Fn(&RadiationExposedDatum) -> u64,
) -> u64 {
    let mut states = vec![0; usize::from(execution.processes())];
    let mut records = 0;
    for datum in execution.data() {
        let most = &mut states[datum.process.index()];
        match datum.kind {
            CorruptibleDataKind::State => *most = length(datum).max(*most),
            CorruptibleDataKind::Record => records += length(datum),
            CorruptibleDataKind::Message => {}
        }
    }
    states.iter().sum::<u64>() + records
}

fn compare(
    outcomes: &RadiationOutcomeCache<'_>,
    candidate_protections: &[BitFlipProtection],
    mission: &RadiationMission,
    samples: (u64, u64),
) -> Result<Vec<ProtectionSchemeEvaluation>, CommandError> {
    let execution = outcomes.execution;
    if outcomes.outcome(RadiationDamageMap::new())? != DecisionOutcome::Correct {
        return Err(CommandError::usage(
            "a run in which nothing fails breaks a requirement already: take other --inputs, or \
             another n and f",
        ));
    }
    let row = |protection: &BitFlipProtection| {
        let radiation = &mission.radiation;
        let estimator = FailureProbabilityEstimator::new(outcomes, *protection, radiation, samples);
        // Ignore strata that are too improbable to affect the target.
        let negligible = mission.target / mission.executions / 1_000.0;
        let (strata, likeliest_failure) = estimator.strata(negligible)?;
        let mission = |part: fn(&HitCountStratum) -> ProbabilityInterval| {
            let once: ProbabilityInterval =
                strata.iter().map(|one| part(one).times(one.probability)).sum();
            once.in_trials(mission.executions)
        };
        let (missing, wrong) = (mission(|one| one.missing), mission(|one| one.wrong));
        let length = |datum: &RadiationExposedDatum| {
            u64::from(datum.kind.code(*protection).length(datum.width))
        };
        let of = |kind: CorruptibleDataKind| {
            execution.data().iter().filter(move |datum| datum.kind == kind)
        };
        let coded =
            execution.data().iter().filter(|d| d.kind.code(*protection) != ErrorControlCode::Plain);
        let words = coded.map(|datum| u64::from(datum.width.div_ceil(64)));
        Ok(ProtectionSchemeEvaluation {
            protection: *protection,
            inputs: None,
            memory_bits: memory_bits(execution, length),
            message_bits: of(CorruptibleDataKind::Message).map(length).sum(),
            // Each word is encoded once and decoded once.
            words_coded: 2 * words.sum::<u64>(),
            strata,
            missing,
            wrong,
            likeliest_failure,
        })
    };
    candidate_protections.iter().map(row).collect()
}
