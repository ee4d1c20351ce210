//! The reference checker for synchronous rounds: enumerates every fault pattern, round by round.

use quorate_kernel::{
    Annotations, ByzantineView, Faults, Inbox, Observation, Observations, Outgoing, Problem,
    Process, ProcessSet, Requirement, RoundInput, Rounds, SigningKey, View, engine,
};
use rustc_hash::FxHashMap;

use super::check_parameters::{RoundsCheckParameters, product, subsets};
use super::verdict::{ReachableOutcomes, RunOutcome, StateLimitExceeded, Verdict, run_end};

type ObservationsIn<R> = <<R as quorate_kernel::Rounds>::Problem as Problem>::Observations;

/// The global state between two rounds.
#[derive(Clone, PartialEq, Eq, Hash)]
struct RoundGlobalState<R: Rounds> {
    /// The state of each process, or `None` once it has crashed.
    processes: Vec<Option<R>>,
    faulty: ProcessSet,
    observations: ObservationsIn<R>,
}

/// The global states reachable after one round, each with the fewest faults that lead to it.
type StatesAfterRound<R> = FxHashMap<RoundGlobalState<R>, usize>;

fn keep_cheapest<R: Rounds>(
    layer: &mut StatesAfterRound<R>,
    state: RoundGlobalState<R>,
    faults: usize,
) {
    let known = layer.entry(state).or_insert(faults);
    *known = faults.min(*known);
}

/// The reachable outcomes of a synchronous protocol, according to the reference checker.
#[derive(Debug)]
pub struct SynchronousRunOutcomes<'a, R: Rounds> {
    /// The distinct run outcomes (recorded inputs, decisions and faulty processes) after each
    /// round. Those after the last round are marked complete.
    pub outcomes: ReachableOutcomes<ObservationsIn<R>>,
    /// The number of distinct states, summed over the rounds.
    pub states: usize,
    config: &'a R::Config,
    question: &'a RoundsCheckParameters<RoundInput<R>>,
    signing_keys: Vec<SigningKey>,
    annotations: Annotations,
}

/// Explores every run of a synchronous protocol.
///
/// # Errors
/// Fails if there are more than `limit` states.
pub fn round_runs<'a, R: Rounds>(
    config: &'a R::Config,
    question: &'a RoundsCheckParameters<RoundInput<R>>,
    limit: usize,
) -> Result<SynchronousRunOutcomes<'a, R>, StateLimitExceeded> {
    let signing_keys = question.group.processes().map(engine::signing_key).collect();
    let (outcomes, annotations) = (ReachableOutcomes::new(), Annotations::default());
    let mut runs =
        SynchronousRunOutcomes { outcomes, states: 0, config, question, signing_keys, annotations };
    let mut layer: StatesAfterRound<R> =
        runs.initial().into_iter().map(|state| (state, 0)).collect();
    for round in 1..=question.last_round {
        for (state, faults) in std::mem::take(&mut layer) {
            runs.play_round(&state, faults, round, &mut layer);
            if runs.states + layer.len() > limit {
                return Err(StateLimitExceeded);
            }
        }
        runs.states += layer.len();
        for (state, &faults) in &layer {
            let (observations, faulty) = (state.observations.clone(), state.faulty.clone());
            let outcome =
                RunOutcome { observations, faulty, complete: round == question.last_round };
            let known = runs.outcomes.entry(outcome).or_insert(faults);
            *known = faults.min(*known);
        }
    }
    Ok(runs)
}

impl<R: Rounds> SynchronousRunOutcomes<'_, R> {
    /// Returns the reference checker's verdict on a requirement. The length of a counterexample is
    /// its number of faults.
    pub fn verdict(&self, requirement: &Requirement<R::Problem>) -> Verdict {
        let RoundsCheckParameters { group, faults, .. } = *self.question;
        Verdict::of(&self.outcomes, |RunOutcome { observations, faulty, complete }| {
            let mut end = run_end(group, faulty, faults == Faults::Byzantine, *complete);
            end.deadline = R::deadline(group, self.config, faulty.len() as u16).into();
            // The catalogue's requirements are checked only after the last round.
            (*complete || !requirement.is_standard())
                && requirement.check(observations, &end).is_err()
        })
    }

    fn view(&self, me: Process) -> View<'_, R::Config> {
        let RoundsCheckParameters { group, last_round: last, .. } = *self.question;
        engine::view(&self.signing_keys[me.index()], group, self.config, last, &self.annotations)
    }

    /// Returns one initial state for each input vector and each set of processes that are faulty
    /// throughout.
    fn initial(&self) -> Vec<RoundGlobalState<R>> {
        let RoundsCheckParameters { group, faults, .. } = *self.question;
        let all: Vec<Process> = group.processes().collect();
        let faulty_max = if matches!(faults, Faults::None | Faults::Crash) { 0 } else { group.f };
        let mut states = Vec::new();
        for inputs in product(&self.question.inputs) {
            let mut observations = R::observations(self.config, group);
            let mut processes = Vec::new();
            for (&p, input) in all.iter().zip(inputs) {
                input
                    .iter()
                    .for_each(|input| observations.observe(p, 0, Observation::Input(input)));
                processes.push(Some(R::start(input, &self.view(p))));
            }
            states.extend(subsets(&all, faulty_max.into()).into_iter().map(|faulty| {
                RoundGlobalState {
                    processes: processes.clone(),
                    faulty: faulty.into_iter().collect(),
                    observations: observations.clone(),
                }
            }));
        }
        states
    }

    /// Adds the states after one more round to `next`, for every choice of the adversary.
    fn play_round(
        &self,
        state: &RoundGlobalState<R>,
        fault_count: usize,
        round: u16,
        next: &mut StatesAfterRound<R>,
    ) {
        let RoundsCheckParameters { group, faults, .. } = *self.question;
        let send = |p: Process| match &state.processes[p.index()] {
            Some(process) => process.send(round, &self.view(p)),
            None => Outgoing::Nothing,
        };
        let sent: Vec<_> = group.processes().map(send).collect();
        let live: Vec<Process> =
            group.processes().filter(|p| state.processes[p.index()].is_some()).collect();
        let left = usize::from(group.f) - state.faulty.len();
        for crashing in subsets(&live, if faults == Faults::Crash { left } else { 0 }) {
            let mut state = state.clone();
            for &p in &crashing {
                state.processes[p.index()] = None;
                state.faulty.insert(p);
                state.observations.crashed(p, round.into());
            }
            let mut partial = vec![(state.clone(), fault_count + crashing.len())];
            for &to in live.iter().filter(|p| !crashing.contains(p)) {
                let honest = |from: Process| sent[from.index()].to(to);
                let arrivals = |from| self.arrivals(&state.faulty, round, from, to, honest(from));
                let mut after = StatesAfterRound::default();
                for inbox in product(&group.processes().map(arrivals).collect::<Vec<_>>()) {
                    // Messages lost in a crash do not count as separate faults.
                    let is_fault = |from: &Process| inbox[from.index()].as_ref() != honest(*from);
                    let more = group.processes().filter(is_fault).count();
                    let more = if faults == Faults::Crash { 0 } else { more };
                    for (before, fault_count) in &partial {
                        keep_cheapest(
                            &mut after,
                            self.receive(before, round, to, &inbox),
                            fault_count + more,
                        );
                    }
                }
                partial = after.into_iter().collect();
            }
            partial
                .into_iter()
                .for_each(|(state, fault_count)| keep_cheapest(next, state, fault_count));
        }
    }

    /// Returns every message, or absence of one, that `to` can receive from `from` in place of the
    /// honest message.
    fn arrivals(
        &self,
        faulty: &ProcessSet,
        round: u16,
        from: Process,
        to: Process,
        honest: Option<&R::Message>,
    ) -> Vec<Option<R::Message>> {
        let RoundsCheckParameters { group, faults, last_round: last, .. } = *self.question;
        let mut arrivals = vec![honest.cloned()];
        let is_faulty_link = match faults {
            Faults::None => false,
            Faults::Crash | Faults::Omission => faulty.contains(from),
            Faults::GeneralOmission => faulty.contains(from) || faulty.contains(to),
            Faults::Byzantine => faulty.contains(from) && !faulty.contains(to),
        };
        if is_faulty_link && from != to {
            arrivals.push(None);
            if faults == Faults::Byzantine {
                let signing_keys: Vec<SigningKey> =
                    faulty.iter().map(engine::signing_key).collect();
                let (config, signing_keys) = (self.config, &signing_keys[..]);
                let context = ByzantineView {
                    me: from,
                    group,
                    config,
                    last,
                    keys: signing_keys,
                    received: &[],
                };
                arrivals.extend(R::lies(context, round, to).lies().map(Some));
            }
        }
        arrivals.sort();
        arrivals.dedup();
        arrivals
    }

    /// Returns the state after one process has received its messages of a round.
    fn receive(
        &self,
        state: &RoundGlobalState<R>,
        round: u16,
        me: Process,
        inbox: &[Option<R::Message>],
    ) -> RoundGlobalState<R> {
        let mut state = state.clone();
        let process = state.processes[me.index()].as_mut().expect("a receiver is live");
        let decision = process.receive(round, &Inbox::new(inbox, &[]), &self.view(me));
        let is_traitor = self.question.faults == Faults::Byzantine && state.faulty.contains(me);
        if let Some(decision) = decision.filter(|_| !is_traitor) {
            state.observations.observe(me, round.into(), Observation::Output(&decision));
        }
        state
    }
}
