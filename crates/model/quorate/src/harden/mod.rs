//! `harden`: which protection against flipped bits is enough for a mission.

pub(crate) mod args;
mod estimate;
mod execution;
mod interval;
mod network;
mod outcomes;
mod report;
mod rounds;
mod targets;
#[cfg(test)]
mod tests;
mod units;

use std::collections::BTreeSet;
use std::time::Instant;

use quorate_catalogue::Catalogue;
use quorate_checker::network::all_inputs;
use quorate_kernel::{Group, Value};
use quorate_semantics::{Code, Protection};

use self::args::HardenArgs;
use self::estimate::{Estimator, Found, Stratum};
use self::execution::{Datum, Execution, Hit, Kind, Outcome};
use self::interval::Interval;
use self::network::NetworkExecution;
use self::outcomes::{Damage, Outcomes};
use self::rounds::RoundsExecution;
use self::targets::Radiation;
use self::units::{read_rate, read_span};
use crate::ask;
use crate::input::experiment::Experiment;
use crate::input::question::Question;
use crate::input::reading::ticks_text;
use crate::report::files;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::Format;
use quorate_cli::output::print;
use quorate_cli::units::read_time;

/// A mission, as numbers.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Mission {
    radiation: Radiation,
    /// The number of executions of the protocol.
    executions: f64,
    /// The largest probability of a failure that is accepted.
    target: f64,
}

/// A protection, its cost, and what it leaves.
struct Row {
    protection: Protection,
    /// The inputs that are worst for it.
    inputs: Inputs,
    /// The largest number of bits that the states of all processes take at once.
    memory_bits: u64,
    /// The number of bits of all messages of an execution.
    message_bits: u64,
    /// The number of words of 64 bits of data that are encoded or decoded in an execution.
    words: u64,
    strata: Vec<Stratum>,
    /// The probability that a decision of the mission is missing.
    missing: Interval,
    /// The probability that a decision of the mission is wrong.
    wrong: Interval,
    /// The failure that is most likely.
    found: Option<Found>,
}

impl Row {
    /// The price: every bit that is kept or sent.
    fn cost_bits(&self) -> u64 {
        self.memory_bits + self.message_bits
    }

    /// The probability of any failure in the mission.
    fn failure(&self) -> Interval {
        self.missing + self.wrong
    }
}

/// The answer: a row for each protection, the cheapest first.
struct Hardened<'e> {
    study: &'e Study<'e>,
    experiment: &'e Experiment,
    mission: Mission,
    rows: Vec<Row>,
    /// The place of the cheapest that meets the target.
    enough: Option<usize>,
    /// The number of vectors of inputs that were tried, and of all.
    tried: (usize, u128),
}

/// Compares protections.
pub(crate) fn harden(catalogue: &Catalogue, args: &HardenArgs) -> Result<u8, Failure> {
    if let Some(path) = &args.svg {
        files::check_output(path, &[])?;
    }
    let (mission, study) = (mission(args)?, Study::new(catalogue, args)?);
    let experiment = study.experiment(&None)?;
    let (vectors, all) = study.vectors(&experiment);
    let (mut rows, mut tried) = (study.rows(&None, &mission)?, 1);
    for inputs in vectors {
        let more = match study.rows(&Some(inputs), &mission) {
            Ok(more) => more,
            Err(failure) if failure.code == exit::INTERNAL => return Err(failure),
            // The time is up, or a run with these inputs is too long to be looked at.
            Err(_) => continue,
        };
        tried += 1;
        for (row, other) in rows.iter_mut().zip(more) {
            if other.failure().high > row.failure().high {
                // Prices stay those of the usual inputs, so that they can be compared.
                let Row { memory_bits, message_bits, words, .. } = *row;
                *row = Row { memory_bits, message_bits, words, ..other };
            }
        }
    }
    rows.sort_by_key(Row::cost_bits);
    let enough = rows.iter().position(|row| row.failure().high <= mission.target);
    let (study, experiment) = (&study, &experiment);
    let hardened = Hardened { study, experiment, mission, rows, enough, tried: (tried, all) };
    print(&match args.format {
        Format::Json => format!("{}\n", hardened.json()?),
        Format::Text => hardened.text(args.quiet)?,
    })?;
    if let Some(path) = &args.svg {
        files::write(path, hardened.svg().as_bytes())?;
    }
    Ok(match enough {
        Some(_) => exit::AS_EXPECTED,
        None if hardened.is_undecided() => exit::INCONCLUSIVE,
        None => exit::SAFETY,
    })
}

/// A vector of inputs as `--inputs` has it; `None` for the usual one, or the one that is given.
type Inputs = Option<String>;

/// The number of vectors of inputs up to which all are tried.
const VECTORS_MAX: u128 = 32;

/// A protocol with its setup, for any inputs.
struct Study<'a> {
    catalogue: &'a Catalogue,
    args: &'a HardenArgs,
    words: Question,
    /// The duration of a round, in seconds.
    round: f64,
    deadline: Option<Instant>,
}

impl<'a> Study<'a> {
    fn new(catalogue: &'a Catalogue, args: &'a HardenArgs) -> Result<Self, Failure> {
        let (mut words, round) = (args.question(), read_span(&args.round)?);
        let experiment = ask::read(catalogue, &words)?;
        if experiment.timed.is_some() {
            // A flipped bit in an index can make one run take all memory.
            if experiment.card.problem == "replicated-log" {
                return Err(Failure::usage(
                    "harden cannot judge a replicated log yet: take one decision, as paxos makes it",
                ));
            }
            if args.spare_hit {
                let what = "on a network every decision counts: leave out --spare-hit";
                return Err(Failure::usage(what));
            }
            words.delay = Some(ticks_text((round * 1e6) as u64));
        }
        let deadline = Instant::now().checked_add(read_time(&args.budget)?);
        Ok(Self { catalogue, args, words, round, deadline })
    }

    fn words(&self, inputs: &Inputs) -> Question {
        let inputs = inputs.as_deref().map(Into::into).or_else(|| self.words.inputs.clone());
        Question { inputs, ..self.words.clone() }
    }

    fn experiment(&self, inputs: &Inputs) -> Result<Experiment, Failure> {
        ask::read(self.catalogue, &self.words(inputs))
    }

    /// The vectors of inputs to try besides the usual one, and the number of all. If there are too
    /// many, it is those in which the first processes propose one value and the others another.
    fn vectors(&self, experiment: &Experiment) -> (Vec<String>, u128) {
        if self.words.inputs.is_some() {
            return (Vec::new(), 1);
        }
        let usual: Vec<Value> = experiment.run_inputs().into_iter().flatten().collect();
        let values: Vec<Value> = experiment.domain.values().collect();
        let count = (values.len() as u128).saturating_pow(usual.len() as u32);
        let mut all: BTreeSet<Vec<Value>> = BTreeSet::new();
        if count <= VECTORS_MAX {
            let every = all_inputs(Group { n: usual.len() as u16, f: 0 }, &values, &|_| true);
            all.extend(every.into_iter().map(|one| one.into_iter().flatten().collect()));
        } else {
            for first in 0..usual.len() {
                let split = |flip: bool| (0..usual.len()).map(move |at| (at < first) != flip);
                all.extend(
                    [false, true].map(|flip| split(flip).map(|is| Value(is.into())).collect()),
                );
            }
        }
        all.remove(&usual);
        let text = |one: Vec<Value>| {
            one.into_iter().map(|value| experiment.names.of(value)).collect::<Vec<_>>().join(",")
        };
        (all.into_iter().map(text).collect(), count)
    }

    /// Compares the protections for one vector of inputs.
    fn rows(&self, inputs: &Inputs, mission: &Mission) -> Result<Vec<Row>, Failure> {
        let (args, experiment) = (self.args, self.experiment(inputs)?);
        let execution: Box<dyn Execution> = match experiment.timed {
            None => Box::new(RoundsExecution::new(&experiment, self.round, args.spare_hit)?),
            Some(_) => Box::new(NetworkExecution::new(&experiment)?),
        };
        if execution.seconds() > read_span(&args.every)? {
            let seconds = units::short(execution.seconds());
            return Err(Failure::usage(format!(
                "an execution takes {seconds}s, longer than the time to the next: raise --every, \
                 or take shorter rounds with --round"
            )));
        }
        let mut outcomes = Outcomes::new(&*execution);
        outcomes.deadline = self.deadline;
        let rows = compare(&outcomes, &protections(args)?, mission, (args.samples, args.seed))?;
        Ok(rows.into_iter().map(|row| Row { inputs: inputs.clone(), ..row }).collect())
    }

    /// The experiment in which just these hits happen to the data of a row.
    fn shown(&self, row: &Row, hits: &[Hit]) -> Result<Experiment, Failure> {
        let (experiment, protection) = (self.experiment(&row.inputs)?, row.protection);
        if experiment.timed.is_none() {
            let execution = RoundsExecution::new(&experiment, self.round, self.args.spare_hit)?;
            return Ok(execution.experiment(protection, hits));
        }
        let mut words = self.words(&row.inputs);
        [words.flip, words.crash, words.restart] =
            NetworkExecution::new(&experiment)?.options(hits);
        words.protect = (!protection.is_none()).then(|| protection.word());
        ask::read(self.catalogue, &words)
    }
}

fn mission(args: &HardenArgs) -> Result<Mission, Failure> {
    let radiation = Radiation {
        upsets: read_rate(&args.upsets, "bit")?,
        burst: args.burst,
        latch_ups: read_rate(&args.latchups, "process")?,
        scrub: args.scrub.as_deref().map(read_span).transpose()?,
    };
    if radiation.upsets + radiation.latch_ups == 0.0 {
        return Err(Failure::usage("without upsets and latch-ups nothing fails: raise --upsets"));
    }
    if !(args.target > 0.0 && args.target < 1.0) {
        return Err(Failure::usage(format!(
            "{} is no probability to aim for: take one between 0 and 1, as 1e-9",
            args.target
        )));
    }
    let executions = (read_span(&args.mission)? / read_span(&args.every)?).max(1.0);
    Ok(Mission { radiation, executions, target: args.target })
}

/// The codes, a usual mixture, and what else was asked for.
fn protections(args: &HardenArgs) -> Result<Vec<Protection>, Failure> {
    let mut all: Vec<Protection> = Code::ALL.map(Protection::all).to_vec();
    let (messages, states, records) = (Code::Crc, Code::Secded, Code::Crc);
    all.push(Protection { messages, states, records });
    for word in &args.protect {
        let more = word.parse().map_err(Failure::usage)?;
        if !all.contains(&more) {
            all.push(more);
        }
    }
    Ok(all)
}

/// The most bits that the states of each process take, and all records.
fn memory_bits(execution: &dyn Execution, length: impl Fn(&Datum) -> u64) -> u64 {
    let mut states = vec![0; usize::from(execution.processes())];
    let mut records = 0;
    for datum in execution.data() {
        let most = &mut states[datum.process.index()];
        match datum.kind {
            Kind::State => *most = length(datum).max(*most),
            Kind::Record => records += length(datum),
            Kind::Message => {}
        }
    }
    states.iter().sum::<u64>() + records
}

fn compare(
    outcomes: &Outcomes<'_>,
    protections: &[Protection],
    mission: &Mission,
    samples: (u64, u64),
) -> Result<Vec<Row>, Failure> {
    let execution = outcomes.execution;
    if outcomes.of(Damage::new())? != Outcome::Right {
        return Err(Failure::usage(
            "a run in which nothing fails breaks a requirement already: take other --inputs, or \
             another n and f",
        ));
    }
    let row = |protection: &Protection| {
        let radiation = &mission.radiation;
        let estimator = Estimator::new(outcomes, *protection, radiation, samples);
        // What cannot happen often enough to matter is not looked at.
        let negligible = mission.target / mission.executions / 1_000.0;
        let (strata, found) = estimator.strata(negligible)?;
        let mission = |part: fn(&Stratum) -> Interval| {
            let once: Interval = strata.iter().map(|one| part(one).times(one.probability)).sum();
            once.in_trials(mission.executions)
        };
        let (missing, wrong) = (mission(|one| one.missing), mission(|one| one.wrong));
        let length = |datum: &Datum| u64::from(datum.kind.code(*protection).length(datum.width));
        let of = |kind: Kind| execution.data().iter().filter(move |datum| datum.kind == kind);
        let coded = execution.data().iter().filter(|d| d.kind.code(*protection) != Code::Plain);
        let words = coded.map(|datum| u64::from(datum.width.div_ceil(64)));
        Ok(Row {
            protection: *protection,
            inputs: None,
            memory_bits: memory_bits(execution, length),
            message_bits: of(Kind::Message).map(length).sum(),
            // Each is written once and read once.
            words: 2 * words.sum::<u64>(),
            strata,
            missing,
            wrong,
            found,
        })
    };
    protections.iter().map(row).collect()
}
