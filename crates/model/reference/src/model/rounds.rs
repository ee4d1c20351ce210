//! Every run in synchronous rounds.

use quorate_kernel::{
    Faults, Inbox, Ledger, Liar, Margin, Outgoing, Pen, Problem, Process, ProcessSet, Requirement,
    RoundInput, Rounds, Seen, View, engine,
};
use rustc_hash::FxHashMap;

use super::question::{RoundsQuestion, product, subsets};
use super::verdict::{Outcome, Outcomes, TooLarge, Verdict, end};

type LedgerIn<R> = <<R as quorate_kernel::Rounds>::Problem as Problem>::Ledger;

/// The state of the group between two rounds.
#[derive(Clone, PartialEq, Eq, Hash)]
struct State<R: Rounds> {
    /// The state of each process, or `None` once it has crashed.
    processes: Vec<Option<R>>,
    faulty: ProcessSet,
    ledger: LedgerIn<R>,
}

/// States, each with the fewest faults that lead to it.
type Layer<R> = FxHashMap<State<R>, usize>;

fn keep_cheapest<R: Rounds>(layer: &mut Layer<R>, state: State<R>, faults: usize) {
    let known = layer.entry(state).or_insert(faults);
    *known = faults.min(*known);
}

/// Every run of a protocol in rounds.
#[derive(Debug)]
pub struct RoundRuns<'a, R: Rounds> {
    /// The outcomes after each round. Those after the last round are complete.
    pub outcomes: Outcomes<LedgerIn<R>>,
    /// The number of distinct states, summed over the rounds.
    pub states: usize,
    config: &'a R::Config,
    question: &'a RoundsQuestion<RoundInput<R>>,
    pens: Vec<Pen>,
    margin: Margin,
}

/// Makes every run of a protocol in rounds.
///
/// # Errors
/// If there are more than `limit` states.
pub fn round_runs<'a, R: Rounds>(
    config: &'a R::Config,
    question: &'a RoundsQuestion<RoundInput<R>>,
    limit: usize,
) -> Result<RoundRuns<'a, R>, TooLarge> {
    let pens = question.group.processes().map(engine::pen).collect();
    let (outcomes, margin) = (Outcomes::new(), Margin::default());
    let mut runs = RoundRuns { outcomes, states: 0, config, question, pens, margin };
    let mut layer: Layer<R> = runs.initial().into_iter().map(|state| (state, 0)).collect();
    for round in 1..=question.last {
        for (state, faults) in std::mem::take(&mut layer) {
            runs.play_round(&state, faults, round, &mut layer);
            if runs.states + layer.len() > limit {
                return Err(TooLarge);
            }
        }
        runs.states += layer.len();
        for (state, &faults) in &layer {
            let (ledger, faulty) = (state.ledger.clone(), state.faulty.clone());
            let outcome = Outcome { ledger, faulty, complete: round == question.last };
            let known = runs.outcomes.entry(outcome).or_insert(faults);
            *known = faults.min(*known);
        }
    }
    Ok(runs)
}

impl<R: Rounds> RoundRuns<'_, R> {
    /// The verdict on a requirement. Lengths are numbers of faults.
    pub fn verdict(&self, requirement: &Requirement<R::Problem>) -> Verdict {
        let RoundsQuestion { group, faults, .. } = *self.question;
        Verdict::of(&self.outcomes, |Outcome { ledger, faulty, complete }| {
            let mut end = end(group, faulty, faults == Faults::Byzantine, *complete);
            end.deadline = R::deadline(group, self.config, faulty.len() as u16).into();
            // The problems of the catalogue are judged after the last round only.
            (*complete || !requirement.is_standard()) && requirement.judge(ledger, &end).is_err()
        })
    }

    fn view(&self, me: Process) -> View<'_, R::Config> {
        let RoundsQuestion { group, last, .. } = *self.question;
        engine::view(&self.pens[me.index()], group, self.config, last, &self.margin)
    }

    /// One state for each vector of inputs and each set of processes that are faulty throughout.
    fn initial(&self) -> Vec<State<R>> {
        let RoundsQuestion { group, faults, .. } = *self.question;
        let all: Vec<Process> = group.processes().collect();
        let most = if matches!(faults, Faults::None | Faults::Crash) { 0 } else { group.f };
        let mut states = Vec::new();
        for inputs in product(&self.question.inputs) {
            let mut ledger = R::ledger(self.config, group);
            let mut processes = Vec::new();
            for (&p, input) in all.iter().zip(inputs) {
                input.iter().for_each(|input| ledger.observe(p, 0, Seen::Input(input)));
                processes.push(Some(R::start(input, &self.view(p))));
            }
            states.extend(subsets(&all, most.into()).into_iter().map(|faulty| State {
                processes: processes.clone(),
                faulty: faulty.into_iter().collect(),
                ledger: ledger.clone(),
            }));
        }
        states
    }

    /// Adds the states after one more round to `next`, for every choice of the adversary.
    fn play_round(&self, state: &State<R>, spent: usize, round: u16, next: &mut Layer<R>) {
        let RoundsQuestion { group, faults, .. } = *self.question;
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
                state.ledger.crashed(p, round.into());
            }
            let mut partial = vec![(state.clone(), spent + crashing.len())];
            for &to in live.iter().filter(|p| !crashing.contains(p)) {
                let honest = |from: Process| sent[from.index()].to(to);
                let arrivals = |from| self.arrivals(&state.faulty, round, from, to, honest(from));
                let mut after = Layer::default();
                for inbox in product(&group.processes().map(arrivals).collect::<Vec<_>>()) {
                    // The messages that a crash loses are no faults of their own.
                    let is_fault = |from: &Process| inbox[from.index()].as_ref() != honest(*from);
                    let more = group.processes().filter(is_fault).count();
                    let more = if faults == Faults::Crash { 0 } else { more };
                    for (before, spent) in &partial {
                        keep_cheapest(
                            &mut after,
                            self.receive(before, round, to, &inbox),
                            spent + more,
                        );
                    }
                }
                partial = after.into_iter().collect();
            }
            partial.into_iter().for_each(|(state, spent)| keep_cheapest(next, state, spent));
        }
    }

    /// All that can arrive at `to` from `from`, whose honest message is given.
    fn arrivals(
        &self,
        faulty: &ProcessSet,
        round: u16,
        from: Process,
        to: Process,
        honest: Option<&R::Message>,
    ) -> Vec<Option<R::Message>> {
        let RoundsQuestion { group, faults, last, .. } = *self.question;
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
                let pens: Vec<Pen> = faulty.iter().map(engine::pen).collect();
                let (config, pens) = (self.config, &pens[..]);
                let liar = Liar { me: from, group, config, last, pens, seen: &[] };
                arrivals.extend(R::vocabulary(liar, round, to).words().map(Some));
            }
        }
        arrivals.sort();
        arrivals.dedup();
        arrivals
    }

    /// The state after one process has received its messages of a round.
    fn receive(
        &self,
        state: &State<R>,
        round: u16,
        me: Process,
        inbox: &[Option<R::Message>],
    ) -> State<R> {
        let mut state = state.clone();
        let process = state.processes[me.index()].as_mut().expect("a receiver is live");
        let decision = process.receive(round, &Inbox::new(inbox, &[]), &self.view(me));
        let is_traitor = self.question.faults == Faults::Byzantine && state.faulty.contains(me);
        if let Some(decision) = decision.filter(|_| !is_traitor) {
            state.ledger.observe(me, round.into(), Seen::Output(&decision));
        }
        state
    }
}
