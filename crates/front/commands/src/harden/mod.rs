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
use std::path::Path;
use std::time::Instant;

use quorate::script::Event;
use quorate::{Experiment, Method, Question};
use quorate_catalogue::Catalogue;
use quorate_checker::network::all_inputs;
use quorate_kernel::{Group, Value};
use quorate_simulator::semantics::{BitFlipProtection, ErrorControlCode};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::{check_output, write};
use quorate_terminal::output::{OutputFormat, print};
use serde_json::json;

use self::args::HardenArgs;
use self::failure_probability::{Estimator, Example, Stratum};
use self::message_passing_injection::NetworkExecution;
use self::outcome_cache::{Damage, OutcomeCache};
use self::probability_interval::Interval;
use self::radiation_exposure::{Datum, DatumKind, DecisionOutcome, Execution};
use self::radiation_targets::Rates;
use self::synchronous_injection::RoundsExecution;
use crate::failure::Failure;
use crate::limits;
use crate::question_args::with_keys;

/// The parameters of a mission: radiation rates, number of executions and reliability target.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Mission {
    radiation: Rates,
    /// The number of times that the protocol is executed during the mission.
    executions: f64,
    /// The largest acceptable probability of any failure during the mission.
    target: f64,
}

/// The cost of one scheme of error-detecting or error-correcting codes, and the failure
/// probabilities under radiation that remain with it.
struct Row {
    protection: BitFlipProtection,
    /// The peak size of each process's state, summed, plus all stable records, in bits.
    memory_bits: u64,
    /// The number of bits of all messages of an execution.
    message_bits: u64,
    /// The number of 64-bit data words encoded or decoded in one execution.
    words_coded: u64,
    strata: Vec<Stratum>,
    /// The probability that some process fails to decide in at least one execution of the mission.
    missing: Interval,
    /// The probability that some process decides wrongly in at least one execution of the mission.
    wrong: Interval,
    /// The example of a failure that is shown: a combination of bit flips and latch-ups that makes
    /// an execution fail, chosen for its high probability. The question scripts its run.
    likeliest_failure: Option<(Example, Question)>,
}

impl Row {
    /// Returns the cost of the protection scheme: the number of bits stored plus the number sent.
    fn cost_bits(&self) -> u64 {
        self.memory_bits + self.message_bits
    }

    /// Returns the probability of a missing or wrong decision during the mission.
    fn failure(&self) -> Interval {
        self.missing + self.wrong
    }
}

/// The result of the `harden` command: the cost and failure probability of each scheme of
/// protection against bit flips, cheapest first.
struct Comparison<'e> {
    catalogue: &'e Catalogue,
    experiment: &'e Experiment,
    mission: Mission,
    rows: Vec<Row>,
    /// The index of the cheapest protection scheme whose failure probability meets the mission's
    /// target.
    cheapest_sufficient: Option<usize>,
    /// The number of input vectors tried, and the number that exist.
    tried: (usize, u128),
}

/// Executes the `harden` command, which compares codes that protect against bit flips, and returns
/// its exit code.
pub(crate) fn harden(catalogue: &Catalogue, args: &HardenArgs) -> Result<u8, Failure> {
    let resources = limits::start(Some(args.budget), None);
    if let Some(path) = &args.svg {
        check_output(path, &[Path::new(&args.protocol)])?;
    }

    let experiment = experiment(catalogue, args)?;
    let work = || compare(catalogue, args, &experiment, resources.deadline());
    let hardened = limits::within(&resources, "the comparison has not ended", work)?;
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", hardened.json()),
        OutputFormat::Text => hardened.text(args.quiet)?,
    })?;
    if let Some(path) = &args.svg {
        write(path, hardened.svg().as_bytes())?;
    }
    Ok(match hardened.cheapest_sufficient {
        Some(_) => exit::AS_EXPECTED,
        None if hardened.is_inconclusive() => exit::INCONCLUSIVE,
        None => exit::SAFETY,
    })
}

fn compare<'e>(
    catalogue: &'e Catalogue,
    args: &HardenArgs,
    experiment: &'e Experiment,
    deadline: Option<Instant>,
) -> Result<Comparison<'e>, Failure> {
    let mission = mission(args)?;
    let study = Study { args, mission, deadline };
    let (input_vectors, all) = input_vectors(experiment);
    let (mut rows, mut tried) = (study.rows(experiment)?, 1);
    for inputs in input_vectors {
        let inputs = inputs.into_iter().map(|value| experiment.names.of(value));
        let more = match study.rows(&experiment.with(experiment.question.clone().inputs(inputs))?) {
            Ok(more) => more,
            Err(failure) if failure.0.code == exit::INTERNAL => return Err(failure),
            // The time limit expired, or a run with these inputs is too long to analyse.
            Err(_) => continue,
        };
        tried += 1;
        for (row, other) in rows.iter_mut().zip(more) {
            if other.failure().high > row.failure().high {
                // Keep the costs of the default inputs, so that the rows stay comparable.
                let Row { memory_bits, message_bits, words_coded, .. } = *row;
                *row = Row { memory_bits, message_bits, words_coded, ..other };
            }
        }
    }
    rows.sort_by_key(Row::cost_bits);
    let cheapest_sufficient = rows.iter().position(|row| row.failure().high <= mission.target);
    Ok(Comparison {
        catalogue,
        experiment,
        mission,
        rows,
        cheapest_sufficient,
        tried: (tried, all),
    })
}

/// The maximum number of input vectors for which `harden` tries all of them.
const VECTORS_MAX: u128 = 32;

/// Returns the run in which nothing is hit.
fn experiment(catalogue: &Catalogue, args: &HardenArgs) -> Result<Experiment, Failure> {
    let HardenArgs { protocol, n, f, inputs, set, .. } = args;
    let keys = json!({"n": n, "f": f, "inputs": inputs, "set": set});
    let mut question = with_keys(Question::open(catalogue, protocol)?.method(Method::Run), keys)?;
    let experiment = Experiment::new(catalogue, &question)?;
    let refusal = if !question.script.events.is_empty() {
        "harden begins with a run in which nothing fails: name a protocol, and no scenario"
    } else if experiment.network.is_none() {
        return Ok(experiment);
    } else if experiment.descriptor.problem == "replicated-log" {
        // A flipped bit in an index can make one run take all memory.
        "harden cannot judge a replicated log yet: use a protocol that decides once"
    } else if args.spare_hit {
        "on a network every decision counts: leave out --spare-hit"
    } else {
        let ticks = (args.round * 1e6) as u64;
        question.script.push(Event::Delay { min: ticks, max: ticks });
        return Ok(experiment.with(question)?);
    };
    Err(Failure::usage(refusal))
}

/// Returns the input vectors to try besides the default, and the number that exist. If there
/// are too many, it returns those in which a prefix of the processes proposes one value and the
/// rest another.
fn input_vectors(experiment: &Experiment) -> (BTreeSet<Vec<Value>>, u128) {
    if experiment.inputs.is_some() {
        return (BTreeSet::new(), 1);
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
            all.extend([false, true].map(|flip| split(flip).map(|is| Value(is.into())).collect()));
        }
    }
    all.remove(&defaults);
    (all, count)
}

fn mission(args: &HardenArgs) -> Result<Mission, Failure> {
    let radiation = Rates {
        upsets: args.upsets,
        burst: args.burst,
        latch_ups: args.latchups,
        scrub_seconds: args.scrub,
    };
    if radiation.upsets + radiation.latch_ups == 0.0 {
        return Err(Failure::usage("without upsets and latch-ups nothing fails: raise --upsets"));
    }
    if !(args.target > 0.0 && args.target < 1.0) {
        return Err(Failure::usage(format!(
            "{} is not a valid target probability: take one between 0 and 1, as 1e-9",
            args.target
        )));
    }
    let executions = (args.mission / args.every).max(1.0);
    Ok(Mission { radiation, executions, target: args.target })
}

/// Returns the schemes of protection against bit flips to compare: each code alone, CRC with SECDED
/// for states, and those of `--protect`.
fn candidate_protections(args: &HardenArgs) -> Result<Vec<BitFlipProtection>, Failure> {
    let mut all: Vec<BitFlipProtection> =
        ErrorControlCode::ALL.map(BitFlipProtection::all).to_vec();
    let (messages, states, records) =
        (ErrorControlCode::Crc, ErrorControlCode::Secded, ErrorControlCode::Crc);
    all.push(BitFlipProtection { messages, states, records });
    for spec in &args.protect {
        let more = spec.parse().map_err(Failure::usage)?;
        if !all.contains(&more) {
            all.push(more);
        }
    }
    Ok(all)
}

/// Returns the sum of each process's largest state and of all stable records, in bits.
fn memory_bits(execution: &dyn Execution, length: impl Fn(&Datum) -> u64) -> u64 {
    let mut states = vec![0; usize::from(execution.processes())];
    let mut records = 0;
    for datum in execution.data() {
        let most = &mut states[datum.process.index()];
        match datum.kind {
            DatumKind::State => *most = length(datum).max(*most),
            DatumKind::Record => records += length(datum),
            DatumKind::Message => {}
        }
    }
    states.iter().sum::<u64>() + records
}

/// What the comparisons for all inputs share.
struct Study<'a> {
    args: &'a HardenArgs,
    mission: Mission,
    deadline: Option<Instant>,
}

impl Study<'_> {
    /// Computes the cost and the failure probability of each protection, for one input vector.
    fn rows(&self, experiment: &Experiment) -> Result<Vec<Row>, Failure> {
        let args = self.args;
        let execution: &dyn Execution = match experiment.network {
            None => &RoundsExecution::new(experiment, args.round, args.spare_hit)?,
            Some(_) => &NetworkExecution::new(experiment)?,
        };
        if execution.seconds() > args.every {
            let seconds = units::two_significant_digits(execution.seconds());
            return Err(Failure::usage(format!(
                "an execution takes {seconds}s, longer than the time to the next: raise --every, \
                 or take shorter rounds with --round"
            )));
        }
        let mut outcomes = OutcomeCache::new(execution);
        outcomes.deadline = self.deadline;
        if outcomes.outcome(Damage::new())? != DecisionOutcome::Correct {
            return Err(Failure::usage(
                "a run in which nothing fails breaks a requirement already: take other --inputs, \
                 or another n and f",
            ));
        }
        candidate_protections(args)?.into_iter().map(|it| self.row(&outcomes, it)).collect()
    }

    fn row(
        &self,
        outcomes: &OutcomeCache<'_>,
        protection: BitFlipProtection,
    ) -> Result<Row, Failure> {
        let (execution, mission) = (outcomes.execution, &self.mission);
        let samples = (self.args.samples, self.args.seed);
        let radiation = &mission.radiation;
        let estimator = Estimator::new(outcomes, protection, radiation, samples);
        // Ignore strata that are too improbable to affect the target.
        let negligible = mission.target / mission.executions / 1_000.0;
        let (strata, likeliest_failure) = estimator.strata(negligible)?;
        let mission = |part: fn(&Stratum) -> Interval| {
            let once: Interval = strata.iter().map(|one| part(one).times(one.probability)).sum();
            once.in_trials(mission.executions)
        };
        let (missing, wrong) = (mission(|one| one.missing), mission(|one| one.wrong));
        let length = |datum: &Datum| u64::from(datum.kind.code(protection).length(datum.width));
        let of = |kind: DatumKind| execution.data().iter().filter(move |datum| datum.kind == kind);
        let coded =
            execution.data().iter().filter(|d| d.kind.code(protection) != ErrorControlCode::Plain);
        let words = coded.map(|datum| u64::from(datum.width.div_ceil(64)));
        Ok(Row {
            protection,
            memory_bits: memory_bits(execution, length),
            message_bits: of(DatumKind::Message).map(length).sum(),
            // Each word is encoded once and decoded once.
            words_coded: 2 * words.sum::<u64>(),
            strata,
            missing,
            wrong,
            likeliest_failure: likeliest_failure.map(|found| {
                let mut question = execution.question(&found.hits);
                question.model.protect = (!protection.is_none()).then_some(protection);
                (found, question)
            }),
        })
    }
}
