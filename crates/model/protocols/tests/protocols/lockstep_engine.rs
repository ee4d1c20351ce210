//! A small lock-step engine for tests, which runs a protocol round by round against an adversary.

use std::collections::BTreeSet;

use quorate_kernel::{
    Annotations, Bits, ByzantineView, Domain, Faults, Group, Inbox, Message, Observation,
    Observations, Outgoing, Problem, Process, ProcessSet, RoundOutput, Rounds, RunEnd, Setup,
    SigningKey, Value, View, engine,
};
use quorate_protocols::CataloguedRoundProtocol;

/// The source of the adversary's choices. Each choice is a number below `options`.
pub(crate) trait Adversary {
    fn choose(&mut self, options: u32) -> u32;
}

/// An adversary that enumerates all sequences of choices, one sequence per run.
#[derive(Default)]
pub(crate) struct ExhaustiveChoices {
    taken: Vec<(u32, u32)>,
    at: usize,
}

impl ExhaustiveChoices {
    /// Moves to the adversary's next sequence of choices, for the next run. Returns false after the
    /// last one.
    pub(crate) fn advance(&mut self) -> bool {
        self.at = 0;
        while let Some((choice, options)) = self.taken.pop() {
            if choice + 1 < options {
                self.taken.push((choice + 1, options));
                return true;
            }
        }
        false
    }
}

impl Adversary for ExhaustiveChoices {
    fn choose(&mut self, options: u32) -> u32 {
        if self.at == self.taken.len() {
            self.taken.push((0, options));
        }
        self.at += 1;
        self.taken[self.at - 1].0
    }
}

/// An adversary that chooses with a linear congruential generator.
pub(crate) struct RandomAdversary(pub(crate) u64);

impl Adversary for RandomAdversary {
    fn choose(&mut self, options: u32) -> u32 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) % u64::from(options)) as u32
    }
}

/// The outcome of one run: decisions, costs, cited rules and violations.
pub(crate) struct RunOutcome<R: Rounds> {
    pub(crate) decisions: Vec<Option<(RoundOutput<R>, u16)>>,
    pub(crate) messages: u64,
    pub(crate) items: u64,
    pub(crate) bits: u64,
    pub(crate) cited: u64,
    pub(crate) notes: Vec<String>,
    /// The names of the requirements that the run violated.
    pub(crate) violated: BTreeSet<&'static str>,
}

/// The set-up of a run: the protocol's configuration, the inputs, and the faulty processes with
/// their fault model.
pub(crate) struct RunSetup<'a, R: CataloguedRoundProtocol> {
    pub(crate) group: Group,
    pub(crate) config: &'a R::Config,
    pub(crate) last: u16,
    pub(crate) inputs: &'a [Option<Value>],
    pub(crate) faulty: &'a [Process],
    pub(crate) faults: Faults,
}

/// A function that supplies a traitor's messages in place of the adversary's choices.
pub(crate) type TraitorScript<'a, M> =
    &'a dyn Fn(u16, Process, Process, &ByzantineView<'_, M>) -> Option<<M as Rounds>::Message>;

struct LockstepExecution<'a, R: CataloguedRoundProtocol> {
    experiment: &'a RunSetup<'a, R>,
    keys: Vec<SigningKey>,
    states: Vec<Option<R>>,
    seen: Vec<R::Message>,
    annotations: Annotations,
    run: RunOutcome<R>,
}

impl<'a, R: CataloguedRoundProtocol> LockstepExecution<'a, R> {
    fn view<'b>(&'b self, p: Process) -> View<'b, R::Config> {
        let e = self.experiment;
        engine::view(&self.keys[p.index()], e.group, e.config, e.last, &self.annotations)
    }

    fn is_byzantine(&self, p: Process) -> bool {
        self.experiment.faults == Faults::Byzantine && self.experiment.faulty.contains(&p)
    }

    /// Returns true if an omission fault may lose a message from `from` to `to`.
    fn may_lose(&self, from: Process, to: Process) -> bool {
        let faulty = |p: &Process| self.experiment.faulty.contains(p);
        let loses = match self.experiment.faults {
            Faults::Omission => faulty(&from),
            Faults::GeneralOmission => faulty(&from) || faulty(&to),
            _ => false,
        };
        loses && from != to
    }

    /// Collects the messages of all live honest processes, by receiver and sender. The adversary
    /// chooses which messages of a crashing process arrive.
    fn send_honest(
        &mut self,
        round: u16,
        adversary: &mut dyn Adversary,
    ) -> Vec<Vec<Option<R::Message>>> {
        let e = self.experiment;
        let n = e.group.size();
        let mut received: Vec<Vec<Option<R::Message>>> = vec![vec![None; n]; n];
        for p in e.group.processes() {
            let Some(state) = &self.states[p.index()] else { continue };
            let sent = state.send(round, &self.view(p));
            let crashes =
                e.faults == Faults::Crash && e.faulty.contains(&p) && adversary.choose(2) == 1;
            if let Outgoing::To(list) = &sent {
                assert!(list.windows(2).all(|pair| pair[0].0 < pair[1].0), "in order of process");
            }
            for to in e.group.processes() {
                let Some(message) = sent.to(to) else { continue };
                if to != p {
                    self.run.messages += message.messages(to);
                    self.run.items += message.items(to);
                    self.run.bits += message.cost_bits(to, R::domain(e.config));
                }
                let lost = self.may_lose(p, to) && adversary.choose(2) == 1;
                if !lost && (!crashes || to != p && adversary.choose(2) == 1) {
                    received[to.index()][p.index()] = Some(message.clone());
                }
            }
            if crashes {
                self.states[p.index()] = None;
            }
        }
        received
    }

    fn lie(
        &mut self,
        round: u16,
        received: &mut [Vec<Option<R::Message>>],
        adversary: &mut dyn Adversary,
        script: Option<TraitorScript<'_, R>>,
    ) {
        let e = self.experiment;
        if R::SIGNED && e.faults == Faults::Byzantine {
            for p in e.faulty {
                self.seen.extend(received[p.index()].iter().flatten().cloned());
            }
        }
        let keys: Vec<SigningKey> = e.faulty.iter().map(|p| engine::signing_key(*p)).collect();
        for me in e.group.processes().filter(|p| self.is_byzantine(*p)) {
            for to in e.group.processes().filter(|p| !self.is_byzantine(*p)) {
                let traitor = ByzantineView {
                    me,
                    group: e.group,
                    config: e.config,
                    last: e.last,
                    keys: &keys,
                    received: &self.seen,
                };
                received[to.index()][me.index()] = match script {
                    Some(script) => script(round, me, to, &traitor),
                    None => choose_lie(&traitor, round, to, adversary),
                };
            }
        }
    }
}

/// Returns the message that the adversary chooses for a Byzantine process to send, or `None` for
/// silence.
fn choose_lie<R: CataloguedRoundProtocol>(
    traitor: &ByzantineView<'_, R>,
    round: u16,
    to: Process,
    adversary: &mut dyn Adversary,
) -> Option<R::Message> {
    let lies = R::lies(*traitor, round, to);
    if lies.size() == Some(0) || !lies.includes_silence() && adversary.choose(2) == 1 {
        return None;
    }
    let lie_index: Vec<u32> = lies.radices().iter().map(|digit| adversary.choose(*digit)).collect();
    lies.lie(&lie_index)
}

/// Runs a round-based protocol once with the given inputs and faulty processes against the
/// adversary, and returns the outcome.
pub(crate) fn run<R: CataloguedRoundProtocol>(
    experiment: &RunSetup<'_, R>,
    adversary: &mut dyn Adversary,
    script: Option<TraitorScript<'_, R>>,
) -> RunOutcome<R> {
    let group = experiment.group;
    let run = RunOutcome {
        decisions: vec![None; group.size()],
        messages: 0,
        items: 0,
        bits: 0,
        cited: 0,
        notes: Vec::new(),
        violated: BTreeSet::new(),
    };
    let mut execution = LockstepExecution {
        experiment,
        keys: group.processes().map(engine::signing_key).collect(),
        states: Vec::new(),
        seen: Vec::new(),
        annotations: Annotations::new(true),
        run,
    };
    let mut observations = <R::Problem as Problem>::Observations::open(group);
    for p in group.processes() {
        let input = experiment.inputs[p.index()];
        if let Some(input) = &input {
            observations.observe(p, 0, Observation::Input(input));
        }
        let state = (!execution.is_byzantine(p)).then(|| R::start(input, &execution.view(p)));
        execution.states.push(state);
    }
    for round in 1..=experiment.last {
        let mut received = execution.send_honest(round, adversary);
        execution.lie(round, &mut received, adversary, script);
        for p in group.processes() {
            let Some(mut state) = execution.states[p.index()].take() else { continue };
            let common = &received[p.index()];
            let output = state.receive(round, &Inbox::new(common, &[]), &execution.view(p));
            execution.states[p.index()] = Some(state);
            if let Some(output) = output {
                observations.observe(p, u64::from(round), Observation::Output(&output));
                execution.run.decisions[p.index()].get_or_insert((output, round));
            }
        }
        execution.run.cited |= execution.annotations.take_cited();
    }
    execution.run.notes =
        execution.annotations.take_accusations().into_iter().map(|note| note.evidence).collect();
    execution.run.violated =
        violated_requirements::<R>(experiment, &execution.states, &observations);
    execution.run
}

fn violated_requirements<R: CataloguedRoundProtocol>(
    experiment: &RunSetup<'_, R>,
    states: &[Option<R>],
    observations: &<R::Problem as Problem>::Observations,
) -> BTreeSet<&'static str> {
    let (group, config) = (experiment.group, experiment.config);
    let omits = matches!(experiment.faults, Faults::Omission | Faults::GeneralOmission);
    let failed =
        |p: &Process| states[p.index()].is_none() || omits && experiment.faulty.contains(p);
    let faulty: ProcessSet = group.processes().filter(failed).collect();
    let byzantine = experiment.faults == Faults::Byzantine;
    let end = RunEnd {
        group,
        byzantine: if byzantine { faulty.clone() } else { ProcessSet::new() },
        complete: true,
        deadline: u64::from(R::deadline(group, config, faulty.len() as u16)),
        gst: 0,
        end_time: u64::from(R::rounds(group, config)),
        lost: Some(false),
        faulty,
    };
    let requirements = <R::Problem as Problem>::requirements().iter();
    requirements.filter(|r| r.check(observations, &end).is_err()).map(|r| r.name).collect()
}

pub(crate) fn group(n: u16, f: u16) -> Group {
    Group { n, f }
}

pub(crate) fn setup(group: Group, size: u16, settings: &[(String, String)]) -> Setup {
    Setup { settings: settings.to_vec(), ..Setup::of(group, Domain { size }) }
}

/// Returns the protocol's inputs: one for every process, or only the commander's.
pub(crate) fn inputs<R: CataloguedRoundProtocol>(values: &[u16]) -> Vec<Option<Value>> {
    let own = |at: usize| at == 0 || !R::describe().one_input;
    values.iter().enumerate().map(|(at, v)| Some(Value(*v)).filter(|_| own(at))).collect()
}

/// Returns all sets of `size` processes.
pub(crate) fn sets(n: u16, size: u16) -> Vec<Vec<Process>> {
    let masks = (0u32..1 << n).filter(|mask| mask.count_ones() == u32::from(size));
    masks.map(|mask| (0..n).filter(|at| mask >> at & 1 == 1).map(Process).collect()).collect()
}

/// Returns the requirements that some run with f faulty processes violates. Each case is searched
/// exhaustively within `budget` runs, and otherwise also sampled with as many random runs. Stops
/// once all of `wanted` are violated, unless `wanted` is empty.
pub(crate) fn find_violations<R: CataloguedRoundProtocol>(
    group: Group,
    faults: Faults,
    rounds_removed: u16,
    budget: u32,
    wanted: &[&str],
) -> BTreeSet<&'static str> {
    let config = R::configure(&setup(group, 2, &[])).expect("the group fits");
    let last = R::rounds(group, &config) - rounds_removed;
    let failing = if faults == Faults::None { 0 } else { group.f };
    let mut all = BTreeSet::new();
    let mut seen = BTreeSet::new();
    for faulty in sets(group.n, failing) {
        for mask in (0u16..1 << group.n).rev() {
            let values: Vec<u16> = (0..group.n).map(|at| mask >> at & 1).collect();
            let inputs = inputs::<R>(&values);
            if !seen.insert((faulty.clone(), inputs.clone())) {
                continue;
            }
            let experiment: RunSetup<'_, R> =
                RunSetup { group, config: &config, last, inputs: &inputs, faulty: &faulty, faults };
            explore(&experiment, budget, &mut all);
            if !wanted.is_empty() && wanted.iter().all(|name| all.contains(name)) {
                return all;
            }
        }
    }
    all
}

fn explore<R: CataloguedRoundProtocol>(
    experiment: &RunSetup<'_, R>,
    budget: u32,
    all: &mut BTreeSet<&'static str>,
) {
    let mut exhaustive = ExhaustiveChoices::default();
    for _ in 0..budget {
        all.extend(run(experiment, &mut exhaustive, None).violated);
        if !exhaustive.advance() {
            return;
        }
    }
    let mut random = RandomAdversary(u64::from(budget));
    for _ in 0..budget {
        all.extend(run(experiment, &mut random, None).violated);
    }
}

/// Runs with one bit flipped in every state and every message of every round.
pub(crate) fn run_with_bit_flips<R: CataloguedRoundProtocol>(
    group: Group,
    config: &R::Config,
    last: u16,
    inputs: &[Option<Value>],
    adversary: &mut dyn Adversary,
) {
    fn flip<T: Bits>(data: &mut T, domain: Domain, adversary: &mut dyn Adversary) {
        let bits = data.bits(domain);
        if bits > 0 {
            data.flip(adversary.choose(bits), domain);
        }
    }
    let (annotations, domain) = (Annotations::new(true), R::domain(config));
    let keys: Vec<SigningKey> = group.processes().map(engine::signing_key).collect();
    let view = |p: Process| engine::view(&keys[p.index()], group, config, last, &annotations);
    let start = |p: Process| R::start(inputs[p.index()], &view(p));
    let mut states: Vec<R> = group.processes().map(start).collect();
    for round in 1..=last {
        states.iter_mut().for_each(|state| flip(state, domain, adversary));
        let sent: Vec<_> =
            group.processes().map(|p| states[p.index()].send(round, &view(p))).collect();
        for p in group.processes() {
            let mut received: Vec<_> =
                sent.iter().map(|outgoing| outgoing.to(p).cloned()).collect();
            received.iter_mut().flatten().for_each(|message| flip(message, domain, adversary));
            states[p.index()].receive(round, &Inbox::new(&received, &[]), &view(p));
        }
    }
}

/// Returns the distinct outcomes of all runs: the violated requirements, the last decision round
/// and the number of messages. Returns `None` if there are more than `budget` runs.
pub(crate) fn outcomes<R: CataloguedRoundProtocol>(
    experiment: &RunSetup<'_, R>,
    budget: u32,
) -> Option<BTreeSet<(BTreeSet<&'static str>, u16, u64)>> {
    let (mut exhaustive, mut all) = (ExhaustiveChoices::default(), BTreeSet::new());
    for _ in 0..budget {
        let run = run(experiment, &mut exhaustive, None);
        let last = run.decisions.iter().flatten().map(|(_, at)| *at).max();
        all.insert((run.violated, last.unwrap_or(0), run.messages));
        if !exhaustive.advance() {
            return Some(all);
        }
    }
    None
}
