//! The covering (hexagon) argument applied to a concrete protocol: runs two copies of every process
//! in a ring and finds the violation (Fischer, Lynch, Merritt 1986).

use std::time::Instant;

use quorate::experiment::find_protocol;
use quorate::internal::RoundsRunner;
use quorate::{Experiment, Question};
use quorate_catalogue::Catalogue;
use quorate_diagram::TextOptions;
use quorate_kernel::any::{AnyData, AnyMessage, AnyProblem, AnyRounds};
use quorate_kernel::{
    Annotations, Faults, Group, Inbox, Outgoing, Problem, Process, ProcessSet, Value, engine,
};
use quorate_simulator::semantics::{FaultScript, RoundFault};
use quorate_terminal::command_error::exit;
use quorate_terminal::file_io::{check_output, write};
use quorate_terminal::output::{OutputFormat, Verdict, colour, coloured, print};
use quorate_terminal::text::wrapped;
use quorate_trace::Trace;
use serde_json::{Value as Json, json};

use super::args::{ExpectedSolvability, ProofOutputArgs, TraitorsArgs};
use super::picture::{CoveringRingGroup, ring_svg};
use crate::failure::Failure;
use crate::limits::within;

/// Two adjacent correct groups in the ring of the covering argument: which of groups A, B and C is
/// Byzantine, and which copy of each group is used.
struct Neighbours {
    byzantine_group: usize,
    copies: [usize; 3],
    /// The position, in the six-group ring of the covering argument, of the first of the two
    /// adjacent groups.
    position: usize,
}

const A0_B0: Neighbours = Neighbours { byzantine_group: 2, copies: [0, 0, 0], position: 0 };
const B0_C0: Neighbours = Neighbours { byzantine_group: 0, copies: [0, 0, 0], position: 1 };
const C0_A1: Neighbours = Neighbours { byzantine_group: 1, copies: [1, 0, 0], position: 2 };
const A1_B1: Neighbours = Neighbours { byzantine_group: 2, copies: [1, 1, 0], position: 3 };

/// A legal run of the protocol that two adjacent correct groups cannot distinguish from the ring of
/// the covering argument.
struct Scenario {
    position: usize,
    traitors: Vec<Process>,
    /// For each correct process of this run: its id, which of its two copies in the ring it is (0
    /// or 1), and whether it has that number as its input.
    correct: Vec<(Process, usize, bool)>,
    /// The names of the requirements that this run violates, each with an explanation.
    violated: Vec<(&'static str, String)>,
    trace: Option<Trace>,
}

/// The result of the covering argument for one protocol: the decisions in a ring with two copies of
/// each process, and the three legal runs derived from it.
struct Argument {
    group: Group,
    rounds: u16,
    name: &'static str,
    /// For each process, what its two copies in the covering ring decide, as text.
    decisions: Vec<[String; 2]>,
    scenarios: Vec<Scenario>,
    /// True if only the commander has an input.
    one_input: bool,
    seconds: f64,
    line: String,
}

/// Runs two copies of each process of a protocol in a ring (the covering argument for n <= 3f), and
/// reports which requirement it violates. Returns the exit code.
pub(super) fn covering(
    catalogue: &Catalogue,
    args: &TraitorsArgs,
    protocol: &str,
) -> Result<u8, Failure> {
    let (n, f) = (args.n(args.f, 0), args.f);
    if n < 3 || n > f.saturating_mul(3) {
        return Err(Failure::usage(format!(
            "the ring needs groups of at most f processes at three places: n = {n} and f = {f} do \
             not have 3 <= n <= 3f"
        )));
    }
    if let Some(path) = &args.output.svg {
        check_output(path, &[])?;
    }
    let mut question = Question::new(n, f).protocol(protocol).faults(Faults::Byzantine);
    let descriptor = &find_protocol(catalogue, &question)?.descriptor;
    if !descriptor.in_rounds {
        return Err(Failure::usage(format!("{protocol} is not a protocol of synchronous rounds")));
    }
    question.subject.rounds = args.rounds.map(Into::into);
    question.subject.require = ring_requirements(descriptor.problem, protocol)?;
    let run = || run_in_ring(&Experiment::new(catalogue, &question)?);
    let covered = within(&args.output.start_budget()?, "the run has not ended", run)?;
    if covered.violated().is_none() {
        return Err(Failure::internal(format!("{protocol} breaks nowhere in the ring")));
    }
    if let Some(path) = &args.output.svg {
        write(path, covered.svg().as_bytes())?;
    }
    print(&match args.output.format {
        OutputFormat::Json => format!("{}\n", covered.json()),
        OutputFormat::Text => covered.text(&args.output, colour()),
    })?;
    Ok(match args.output.expect {
        Some(ExpectedSolvability::Solvable) => exit::NOT_AS_EXPECTED,
        _ => exit::AS_EXPECTED,
    })
}

/// Returns the requirements of `problem` that cannot all hold in the three runs of the covering
/// argument.
fn ring_requirements(problem: &str, protocol: &str) -> Result<Vec<String>, Failure> {
    let names: &[&str] = match problem {
        "consensus" => &["termination", "agreement", "integrity"],
        "byzantine-generals" | "generals" => &["termination", "ic1", "ic2"],
        "interactive-consistency" => &["termination", "vector-agreement", "vector-integrity"],
        _ => {
            return Err(Failure::usage(format!(
                "{protocol} solves {problem}: the ring is for consensus, generals and interactive \
                 consistency"
            )));
        }
    };
    Ok(names.iter().map(ToString::to_string).collect())
}

/// Runs the configured protocol in a ring with two copies of each process, and derives the three
/// runs of the covering argument.
fn run_in_ring(experiment: &Experiment) -> Result<Argument, Failure> {
    let started = Instant::now();
    let runner = RoundsRunner::new(experiment)?;
    if experiment.descriptor.signed {
        return Err(Failure::usage(
            "the ring makes traitors forge messages, which signatures prevent: take a protocol \
             without them",
        ));
    }
    let ring = Ring::run(&runner);
    let pairs = match experiment.descriptor.one_input {
        true => [A0_B0, B0_C0, C0_A1],
        false => [B0_C0, C0_A1, A1_B1],
    };
    let scenarios = pairs.iter().map(|pair| ring.scenario(&runner, pair));
    let shown = |decided: &Option<_>| match decided {
        Some(output) => format!("decides {output}"),
        None => "does not decide".into(),
    };
    let group = experiment.group;
    let (n, f, rounds) = (group.n, group.f, runner.last_round);
    Ok(Argument {
        group,
        rounds,
        name: experiment.descriptor.name,
        decisions: ring.decided.iter().map(|both| both.each_ref().map(shown)).collect(),
        scenarios: scenarios.collect::<Result<Vec<_>, Failure>>()?,
        one_input: experiment.descriptor.one_input,
        seconds: started.elapsed().as_secs_f64(),
        line: format!(
            "quorate prove traitors -n {n} -f {f} --rounds {rounds} --protocol {}",
            experiment.descriptor.name
        ),
    })
}

/// The ring of the covering argument after its last round: the messages and decisions of both
/// copies of every process.
struct Ring {
    groups: Vec<usize>,
    /// The messages sent in the covering ring, indexed by round, process and which of its two
    /// copies sent them.
    sent: Vec<Vec<[Outgoing<AnyMessage>; 2]>>,
    decided: Vec<[Option<String>; 2]>,
}

/// Returns which copy of process `q` is connected to copy `copy` of process `p` in the covering
/// ring. Only the links between groups A and C cross over.
fn neighbour_copy(groups: &[usize], p: usize, copy: usize, q: usize) -> usize {
    let apart = groups[p] != groups[q] && groups[p] + groups[q] == 2;
    if apart { 1 - copy } else { copy }
}

impl Ring {
    fn run(runner: &RoundsRunner<'_>) -> Self {
        let arena = runner.arena();
        let n = arena.group.size();
        let groups: Vec<usize> = (0..n).map(|p| p * 3 / n).collect();
        let annotations = Annotations::new(false).with_mutation(arena.mutation);
        let keys: Vec<_> = arena.group.processes().map(engine::signing_key).collect();
        let input = |p: usize, copy: usize| {
            runner.experiment.proposes(Process(p as u16)).then_some(Value(copy as u16))
        };
        let start = |p: usize, copy: usize| {
            engine::start::<AnyRounds>(
                input(p, copy).map(AnyData::new),
                &arena.view(&keys[p], &annotations),
            )
        };
        let mut states: Vec<[AnyRounds; 2]> = (0..n).map(|p| [start(p, 0), start(p, 1)]).collect();
        let mut decided: Vec<[Option<String>; 2]> = (0..n).map(|_| [None, None]).collect();
        let show = |output| AnyProblem::show(&output, &|value| runner.experiment.names.of(value));
        let mut sent = Vec::new();
        for round in 1..=arena.last {
            let sends = |(p, both): (usize, &[AnyRounds; 2])| {
                let view = arena.view(&keys[p], &annotations);
                both.each_ref().map(|state| engine::send(state, round, &view))
            };
            let now: Vec<[Outgoing<AnyMessage>; 2]> =
                states.iter().enumerate().map(sends).collect();
            for p in 0..n {
                for copy in 0..2 {
                    let to = Process(p as u16);
                    let message =
                        |q: usize| now[q][neighbour_copy(&groups, p, copy, q)].to(to).cloned();
                    let inbox: Vec<Option<AnyMessage>> = (0..n).map(message).collect();
                    let view = arena.view(&keys[p], &annotations);
                    let inbox = Inbox::new(&inbox, &[]);
                    let output = engine::receive(&mut states[p][copy], round, &inbox, &view);
                    decided[p][copy] = decided[p][copy].take().or(output.map(show));
                }
            }
            sent.push(now);
        }
        Self { groups, sent, decided }
    }

    /// Builds the run in which one group is Byzantine and sends each correct process what that
    /// process received in the ring.
    fn scenario(&self, runner: &RoundsRunner<'_>, pair: &Neighbours) -> Result<Scenario, Failure> {
        let n = self.groups.len();
        let of = |is_byzantine: bool| {
            (0..n).filter(move |p| (self.groups[*p] == pair.byzantine_group) == is_byzantine)
        };
        let copy = |p: usize| pair.copies[self.groups[p]];
        let mut script = FaultScript::<AnyMessage>::default();
        for (round, now) in (1..).zip(&self.sent) {
            for from in of(true) {
                for to in of(false) {
                    let (sender, receiver) = (Process(from as u16), Process(to as u16));
                    let message =
                        now[from][neighbour_copy(&self.groups, to, copy(to), from)].to(receiver);
                    let message = message.cloned();
                    let lie =
                        RoundFault::Lie { from: sender, to: receiver, message, lie_index: None };
                    script.faults.push((round, lie));
                }
            }
        }
        let experiment = runner.experiment;
        let input = |p: Process| experiment.proposes(p).then_some(Value(copy(p.index()) as u16));
        let inputs: Vec<Option<Value>> = experiment.group.processes().map(input).collect();
        let traitors: Vec<Process> = of(true).map(|p| Process(p as u16)).collect();
        let faulty: ProcessSet = traitors.iter().copied().collect();
        let run = runner.record(inputs.clone(), faulty, &mut script).map_err(Failure::internal)?;
        for p in of(false) {
            if run.processes[p].output.as_ref().map(|output| &output.0)
                != self.decided[p][copy(p)].as_ref()
            {
                return Err(Failure::internal(format!(
                    "p{p} decides otherwise in the ring than in the run that it is a part of"
                )));
            }
        }
        let violated = runner.required.iter().filter_map(|required| {
            Some((required.name, run.witness(required.name)?.because.clone()))
        });
        Ok(Scenario {
            position: pair.position,
            traitors,
            correct: of(false).map(|p| (Process(p as u16), copy(p), inputs[p].is_some())).collect(),
            violated: violated.collect(),
            trace: run.trace,
        })
    }
}

impl Scenario {
    fn text(&self) -> String {
        let traitors: Vec<String> = self.traitors.iter().map(ToString::to_string).collect();
        let correct: Vec<String> = self
            .correct
            .iter()
            .map(|(p, copy, given)| match given {
                true => format!("{p} with {copy}"),
                false => format!("copy {copy} of {p}"),
            })
            .collect();
        let verdict_text = match self.violated.first() {
            None => "holds".to_string(),
            Some((name, because)) => format!("violated: {name}: {because}"),
        };
        let lie = if traitors.len() == 1 { "lies" } else { "lie" };
        format!("{}; {} {lie}: {verdict_text}", correct.join(", "), traitors.join(" and "))
    }
}

impl Argument {
    /// Returns the first of the covering argument's three runs that violates a requirement, with
    /// its index.
    fn violated(&self) -> Option<(usize, &Scenario)> {
        self.scenarios.iter().enumerate().find(|(_, scenario)| !scenario.violated.is_empty())
    }

    fn text(&self, output: &ProofOutputArgs, colour: bool) -> String {
        let Group { n, f } = self.group;
        let verdict_word = coloured("impossible", Verdict::Violated, colour);
        let mut out = format!(
            "{verdict_word}: {}, n = {n}, f = {f}, {}, each process twice in a ring\n",
            self.name,
            quorate_terminal::text::plural(self.rounds.into(), "round")
        );
        if output.quiet {
            return out;
        }
        out.push_str("\n  process   with 0                with 1\n");
        for (p, [zero, one]) in self.decisions.iter().enumerate() {
            out.push_str(&format!("  p{p:<8} {zero:<23} {one}\n"));
        }
        out.push_str("\neach pair of neighbours in the ring sees a legal run of the protocol:\n");
        for (at, scenario) in self.scenarios.iter().enumerate() {
            let line = format!("{}  {}", at + 1, scenario.text());
            out.push_str(&format!("{}\n", wrapped(&line, "  ")));
        }
        if let Some((at, Scenario { trace: Some(trace), .. })) = self.violated() {
            let options = TextOptions { colour, framed: false, ..TextOptions::default() };
            let picture = quorate_diagram::text(trace, &options);
            out.push_str(&format!("\nrun {}:\n{}\n", at + 1, picture.trim_end()));
        }
        out.push_str(&format!("\n{:.2} s\nreproduce: {}\n", self.seconds, self.line));
        out
    }

    fn json(&self) -> Json {
        let names = |of: &[Process]| of.iter().map(ToString::to_string).collect::<Vec<String>>();
        let scenario = |scenario: &Scenario| {
            let correct: Vec<Json> = scenario
                .correct
                .iter()
                .map(|(p, copy, given)| {
                    let input = given.then_some(copy);
                    json!({"process": p.to_string(), "copy": copy, "input": input})
                })
                .collect();
            let violated: Vec<Json> = scenario
                .violated
                .iter()
                .map(|(name, because)| json!({"name": name, "because": because}))
                .collect();
            json!({"liars": names(&scenario.traitors), "correct": correct, "violated": violated})
        };
        json!({
            "schema": "quorate/verdict",
            "version": 1,
            "command": "prove",
            "theorem": "traitors",
            "protocol": self.name,
            "n": self.group.n,
            "f": self.group.f,
            "rounds": self.rounds,
            "model": {"timing": "synchronous", "faults": "byzantine", "signed": false},
            "verdict": "impossible",
            "work": {
                "runs": self.scenarios.len(), "states": 0, "transitions": 0,
                "depth": self.rounds, "seconds": self.seconds,
            },
            "scenarios": self.scenarios.iter().map(scenario).collect::<Vec<Json>>(),
            "reproduce": self.line,
        })
    }

    fn svg(&self) -> String {
        let n = self.decisions.len();
        let group = |group: usize| {
            let processes: Vec<u16> =
                (0..n).filter(|p| p * 3 / n == group).map(|p| p as u16).collect();
            let last = processes.last().map(|p| self.decisions[usize::from(*p)].clone());
            CoveringRingGroup {
                processes,
                copy_label: if self.one_input { "copy" } else { "has" },
                decides: last,
            }
        };
        let line = |at: usize| (self.scenarios[at].position, self.scenarios[at].text());
        ring_svg(
            &[group(0), group(1), group(2)],
            &[line(0), line(1), line(2)],
            &format!("{}, two copies of each process in a ring", self.name),
        )
    }
}
