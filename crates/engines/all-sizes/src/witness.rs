//! Searches one size of a protocol in rounds for a violation.
//!
//! Processes in equal states are interchangeable, so only their number matters (counter
//! abstraction; Pnueli, Xu, Zuck 2002). They are named once a run is found.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::rc::Rc;

use quorate_threshold::automaton::{
    Automaton, Body, Linear, RoundAutomaton, RoundTiming, Step, Transition, Tree, Unknown,
};
use quorate_threshold::theorem::FaultKind;

use quorate_threshold::label_in_round;

/// The number of phases that are searched in asynchronous rounds.
const ASYNCHRONOUS_PHASES: i64 = 3;

/// The largest number of rounds that are searched.
const ROUNDS_MAX: i64 = 2_000;

/// A search for a run of one size.
#[derive(Clone, Copy)]
pub struct WitnessSearch<'a> {
    /// The protocol.
    pub automaton: &'a Automaton,
    /// How up to f processes fail.
    pub faults: FaultKind,
    /// The name of the requirement to violate.
    pub requirement: &'a str,
    /// The number of processes.
    pub n: u16,
    /// The number of tolerated faults.
    pub f: u16,
    /// Gets the steps so far, of which a second has some millions, and says whether to give up.
    pub must_stop: &'a dyn Fn(u64) -> bool,
}

/// A run that violates a requirement. The first king is process 0.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The input of each process.
    pub inputs: Vec<u16>,
    /// The Byzantine processes. They send only the lies of the rounds.
    pub traitors: Vec<u16>,
    /// The rounds, from the first on.
    pub rounds: Vec<WitnessRound>,
}

/// The choices of the adversary in one round.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WitnessRound {
    /// The processes that crash, each with those that its message reaches.
    pub crashes: Vec<(u16, Vec<u16>)>,
    /// The messages of traitors, as (sender, receiver, label).
    pub lies: Vec<(u16, u16, String)>,
    /// In asynchronous rounds, the (sender, receiver) of the messages that arrive in time.
    pub heard: BTreeSet<(u16, u16)>,
    /// The coins that are tossed, in order, with their processes.
    pub coins: Vec<(u16, bool)>,
}

/// Returns a run that violates the requirement, unless there is none, the search gives up, or the
/// automaton is not one of rounds. With crashes it gives up on kings.
pub fn find_run(question: WitnessSearch<'_>) -> Option<Witness> {
    let Body::Rounds(body) = &question.automaton.body else { return None };
    let has_traitors = question.faults == FaultKind::Byzantine;
    let mut search = Search {
        question,
        body,
        last: 0,
        traitors: 0,
        inputs: Vec::new(),
        steps: 0,
        outcomes: HashMap::new(),
        seen: HashSet::new(),
        path: Vec::new(),
    };
    search.last = search.rounds()?;
    for traitors in (0..=if has_traitors { question.f } else { 0 }).rev() {
        (search.traitors, search.outcomes, search.seen) =
            (traitors, HashMap::new(), HashSet::new());
        let mut inputs = vec![0; usize::from(question.n - traitors)];
        loop {
            search.inputs.clone_from(&inputs);
            let start = |input: &u16| Process {
                state: body.initial[usize::from(*input)],
                ..Process::default()
            };
            if search.explore(&inputs.iter().map(start).collect::<Vec<_>>(), &[])? {
                return Some(search.witness());
            }
            if !next_multiset(&mut inputs, question.automaton.values.len() as u16) {
                break;
            }
        }
    }
    None
}

/// Advances an ascending list of numbers below `limit`. Returns false after the last such list.
fn next_multiset(list: &mut [u16], limit: u16) -> bool {
    let Some(at) = list.iter().rposition(|it| it + 1 < limit) else {
        list.fill(0);
        return false;
    };
    let next = list[at] + 1;
    list[at..].fill(next);
    true
}

/// Advances a list of digits, each from its `least` to its `most`. Returns false after the last.
fn next_digits(digits: &mut [u16], least: &[u16], most: &[u16]) -> bool {
    let Some(at) = (0..digits.len()).find(|at| digits[*at] < most[*at]) else { return false };
    digits[..at].copy_from_slice(&least[..at]);
    digits[at] += 1;
    true
}

/// A process that follows the protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
struct Process {
    state: usize,
    decision: Option<u16>,
    has_changed: bool,
    /// True if it has crashed, or in asynchronous rounds has halted or is blocked.
    has_stopped: bool,
    /// The turn in which it has been king. It is always 0 if no king reigns twice.
    turn: Option<u16>,
}

/// What a process receives and tosses to reach an outcome.
#[derive(Clone, Default)]
struct Receipt {
    counts: Vec<u16>,
    coins: Vec<bool>,
}

/// What the adversary can let a process count: between `least` and `most` copies of each message
/// from those that follow the protocol, and `lies` more in all.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Inbox {
    least: Vec<u16>,
    most: Vec<u16>,
    lies: u16,
}

type Outcomes = Rc<BTreeMap<Process, Receipt>>;

/// The choices of the adversary before the processes receive.
#[derive(Clone, Default)]
struct Faults {
    crashing: Vec<usize>,
    /// The turn of the king, and the king unless it is a traitor.
    king: Option<(u16, Option<usize>)>,
}

/// One round of the run so far.
struct Played {
    before: Vec<Process>,
    faults: Faults,
    receipts: Vec<Receipt>,
}

/// A round that has been explored: its number, the inputs, the turns of lying kings, and how many
/// processes have each set of outcomes.
type Explored = (u16, BTreeSet<u16>, Vec<u16>, Vec<(Vec<Process>, usize)>);

struct Search<'a> {
    question: WitnessSearch<'a>,
    body: &'a RoundAutomaton,
    last: u16,
    traitors: u16,
    inputs: Vec<u16>,
    steps: u64,
    outcomes: HashMap<(u16, Process, bool, Inbox), Outcomes>,
    seen: HashSet<Explored>,
    path: Vec<Played>,
}

impl<'a> Search<'a> {
    fn is_asynchronous(&self) -> bool {
        matches!(self.body.timing, RoundTiming::Asynchronous { .. })
    }

    fn rounds(&self) -> Option<u16> {
        let (schedule, has_crashes) =
            (self.body.schedule, self.question.faults == FaultKind::Crash);
        let phases = match &self.body.timing {
            RoundTiming::Synchronous { phases, .. } => self.evaluate(phases, &|_| 0),
            RoundTiming::Asynchronous { .. } => ASYNCHRONOUS_PHASES,
        };
        let rounds =
            i128::from(schedule.prologue) + i128::from(schedule.phase) * i128::from(phases);
        let is_supported = phases >= 0 && !(has_crashes && schedule.king.is_some());
        (is_supported && (1..=ROUNDS_MAX.into()).contains(&rounds)).then_some(rounds as u16)
    }

    fn evaluate(&self, expression: &Linear, value: &dyn Fn(Unknown) -> i64) -> i64 {
        let terms = expression.terms.iter().map(|(unknown, factor)| {
            factor.saturating_mul(match *unknown {
                Unknown::N => self.question.n.into(),
                Unknown::F => self.question.f.into(),
                Unknown::Quotient(at) => {
                    let (dividend, divisor) = &self.question.automaton.quotients[at];
                    self.evaluate(dividend, value).div_euclid(*divisor)
                }
                other => value(other),
            })
        });
        terms.fold(expression.constant, i64::saturating_add)
    }

    fn step(&self, round: u16) -> &'a Step {
        &self.body.steps[usize::from(self.body.schedule.locate(round).1)]
    }

    fn sent(&self, round: u16, process: &Process) -> Option<usize> {
        self.step(round).rules.get(&process.state).filter(|_| !process.has_stopped)?.0
    }

    fn spend(&mut self, steps: usize) -> Option<()> {
        let before = self.steps;
        self.steps += steps as u64;
        (before >> 12 == self.steps >> 12 || !(self.question.must_stop)(self.steps)).then_some(())
    }

    fn is_violated(&self, processes: &[Process], is_last: bool) -> bool {
        let is_correct = |it: &&Process| self.is_asynchronous() || !it.has_stopped;
        let is_counted =
            |it: &&Process| is_correct(it) || self.question.requirement == "uniform-agreement";
        let decided: BTreeSet<u16> =
            processes.iter().filter(is_counted).filter_map(|it| it.decision).collect();
        let is_foreign = || decided.iter().any(|value| !self.inputs.contains(value));
        match self.question.requirement {
            "agreement" | "uniform-agreement" => decided.len() > 1,
            "irrevocability" => processes.iter().any(|it| it.has_changed),
            "validity-all" | "integrity" => {
                self.inputs.first() == self.inputs.last() && is_foreign()
            }
            "validity-proposed" | "weak-integrity" => is_foreign(),
            _ => is_last && processes.iter().filter(is_correct).any(|it| it.decision.is_none()),
        }
    }

    /// Returns true if the run so far can be continued to a violation, and then `path` is that run.
    fn explore(&mut self, processes: &[Process], lying_kings: &[u16]) -> Option<bool> {
        let round = self.path.len() as u16 + 1;
        for faults in self.faults(round, processes, lying_kings)? {
            let (mut after, mut lying_kings) = (processes.to_vec(), lying_kings.to_vec());
            faults.crashing.iter().for_each(|at| after[*at].has_stopped = true);
            match faults.king.map(|(turn, king)| (self.remembered(turn), king)) {
                Some((turn, Some(king))) => after[king].turn = Some(turn.unwrap_or(0)),
                Some((Some(turn), None)) if lying_kings.contains(&turn) => {}
                Some((turn, None)) => lying_kings.push(turn.unwrap_or(0)),
                None => {}
            }
            let inbox = self.inbox(round, processes, &faults);
            let mut options = Vec::new();
            for (at, process) in after.iter().enumerate() {
                let is_king = faults.king.is_some_and(|(_, king)| king == Some(at));
                let is_repeated = at > 0 && after[at - 1] == *process && faults.king.is_none();
                let known = options.last().filter(|_| is_repeated).cloned();
                options.push(known.or_else(|| self.outcomes(round, *process, is_king, &inbox))?);
            }
            self.path.push(Played { before: processes.to_vec(), faults, receipts: Vec::new() });
            if self.distribute(&options, &lying_kings)? {
                return Some(true);
            }
            self.path.pop();
        }
        Some(false)
    }

    /// Returns a king's turn if it matters later, because some king reigns twice.
    fn remembered(&self, turn: u16) -> Option<u16> {
        let rotates =
            matches!(self.body.timing, RoundTiming::Synchronous { rotates_king: true, .. });
        (!rotates || self.body.schedule.locate(self.last).0 > self.question.f).then_some(turn)
    }

    fn faults(
        &mut self,
        round: u16,
        processes: &[Process],
        lying_kings: &[u16],
    ) -> Option<Vec<Faults>> {
        let mut classes = BTreeMap::<Process, Vec<usize>>::new();
        for (at, process) in processes.iter().enumerate().filter(|(_, it)| !it.has_stopped) {
            classes.entry(*process).or_default().push(at);
        }
        let (phase, step) = self.body.schedule.locate(round);
        if self.body.schedule.king == Some(step) {
            let rotates =
                matches!(self.body.timing, RoundTiming::Synchronous { rotates_king: true, .. });
            let turn = if rotates { phase % (self.question.f + 1) } else { 0 };
            let earlier = self.remembered(turn);
            let kings: Vec<Option<usize>> =
                match processes.iter().position(|it| earlier.is_some() && it.turn == earlier) {
                    Some(king) => vec![Some(king)],
                    None if earlier.is_some_and(|turn| lying_kings.contains(&turn)) => vec![None],
                    None => {
                        let fresh = classes
                            .iter()
                            .filter(|(it, _)| it.turn.is_none())
                            .map(|(_, all)| Some(all[0]));
                        (lying_kings.len() < self.traitors.into())
                            .then_some(None)
                            .into_iter()
                            .chain(fresh)
                            .collect()
                    }
                };
            return Some(
                kings
                    .into_iter()
                    .map(|king| Faults { crashing: Vec::new(), king: Some((turn, king)) })
                    .collect(),
            );
        }
        let may_crash = self.question.faults == FaultKind::Crash && !self.is_asynchronous();
        let crashed = processes.iter().filter(|it| it.has_stopped).count();
        let left = if may_crash { usize::from(self.question.f) - crashed } else { 0 };
        let most: Vec<u16> = classes.values().map(|all| all.len().min(left) as u16).collect();
        let (least, mut numbers, mut all) = (vec![0; most.len()], vec![0; most.len()], Vec::new());
        loop {
            let chosen = classes
                .values()
                .zip(&numbers)
                .flat_map(|(all, number)| &all[..usize::from(*number)]);
            let crashing: Vec<usize> = chosen.copied().collect();
            self.spend(1 + crashing.len())?;
            all.extend((crashing.len() <= left).then_some(Faults { crashing, king: None }));
            if !next_digits(&mut numbers, &least, &most) {
                all.sort_by_key(|it| it.crashing.len());
                return Some(all);
            }
        }
    }

    fn inbox(&self, round: u16, processes: &[Process], faults: &Faults) -> Inbox {
        let none = vec![0; self.step(round).messages.len()];
        let lies = faults.king.map_or(self.traitors, |(_, king)| king.is_none().into());
        let mut inbox = Inbox { least: none.clone(), most: none, lies };
        for (at, process) in processes.iter().enumerate() {
            let is_heard = faults.king.is_none_or(|(_, king)| king == Some(at));
            if let Some(message) = self.sent(round, process).filter(|_| is_heard) {
                inbox.most[message] += 1;
                inbox.least[message] +=
                    u16::from(!self.is_asynchronous() && !faults.crashing.contains(&at));
            }
        }
        inbox
    }

    /// Returns what a process can become, each with a receipt that has the fewest lies.
    fn outcomes(
        &mut self,
        round: u16,
        process: Process,
        is_king: bool,
        inbox: &Inbox,
    ) -> Option<Outcomes> {
        let key = (round, process, is_king, inbox.clone());
        if let Some(known) = self.outcomes.get(&key) {
            return Some(Rc::clone(known));
        }
        let (mut least, own) = (inbox.least.clone(), self.sent(round, &process));
        own.filter(|_| self.is_asynchronous()).into_iter().for_each(|own| least[own] = 1);
        let most: Vec<u16> = inbox.most.iter().map(|most| most + inbox.lies).collect();
        let (mut counts, mut found) = (least.clone(), BTreeMap::<Process, (u32, Receipt)>::new());
        let mut goes_on = !process.has_stopped && (own.is_some() || !self.is_asynchronous());
        while goes_on {
            self.spend(4)?;
            let lies: u32 = counts
                .iter()
                .zip(&inbox.most)
                .map(|(it, most)| u32::from(it.saturating_sub(*most)))
                .sum();
            let total: u32 = counts.iter().copied().map(u32::from).sum();
            let is_quorum =
                !self.is_asynchronous() || total == u32::from(self.question.n - self.question.f);
            if lies <= inbox.lies.into() && is_quorum {
                for (after, coins) in self.receive(round, process, is_king, &counts) {
                    if found.get(&after).is_none_or(|(fewest, _)| lies < *fewest) {
                        found.insert(after, (lies, Receipt { counts: counts.clone(), coins }));
                    }
                }
            }
            goes_on = next_digits(&mut counts, &least, &most);
        }
        let mut found: BTreeMap<_, _> =
            found.into_iter().map(|(after, (_, it))| (after, it)).collect();
        if found.is_empty() {
            found.insert(Process { state: 0, has_stopped: true, ..process }, Receipt::default());
        }
        Some(Rc::clone(self.outcomes.entry(key).or_insert(found.into())))
    }

    /// Applies the handler to these counts, with every sequence of coins.
    fn receive(
        &self,
        round: u16,
        process: Process,
        is_king: bool,
        counts: &[u16],
    ) -> Vec<(Process, Vec<bool>)> {
        let value = |unknown| match unknown {
            Unknown::Phase => self.body.schedule.locate(round).0.into(),
            Unknown::Count(message) => counts[message].into(),
            _ => is_king.into(),
        };
        let (mut pending, mut all) =
            (vec![(&self.step(round).rules[&process.state].1, Vec::new())], Vec::new());
        while let Some((tree, coins)) = pending.pop() {
            match tree {
                Tree::Test(test, sides) => {
                    pending.push((&sides[usize::from(self.evaluate(test, &value) > 0)], coins))
                }
                Tree::Coin(sides) => pending.extend(
                    sides
                        .iter()
                        .zip([false, true])
                        .map(|(it, coin)| (it, [&coins[..], &[coin]].concat())),
                ),
                Tree::Leaf(None) => {}
                Tree::Leaf(Some(Transition { state, output })) => {
                    let decision = process.decision.or(*output);
                    let has_changed =
                        process.has_changed || output.is_some() && *output != decision;
                    let has_stopped = self.is_asynchronous() && decision.is_some();
                    all.push((
                        Process { state: *state, decision, has_changed, has_stopped, ..process },
                        coins,
                    ));
                }
            }
        }
        all
    }

    /// Tries every way to share the outcomes among the processes that have the same ones.
    fn distribute(&mut self, options: &[Outcomes], lying_kings: &[u16]) -> Option<bool> {
        let round = self.path.len() as u16;
        let mut groups = BTreeMap::<Vec<Process>, Vec<usize>>::new();
        (0..options.len()).for_each(|at| {
            groups.entry(options[at].keys().copied().collect()).or_default().push(at)
        });
        let sizes = groups.iter().map(|(outcomes, all)| (outcomes.clone(), all.len())).collect();
        self.spend(8 * options.len())?;
        if !self.seen.insert((
            round,
            self.inputs.iter().copied().collect(),
            lying_kings.to_vec(),
            sizes,
        )) {
            return Some(false);
        }
        let mut choices: Vec<Vec<u16>> = groups.values().map(|all| vec![0; all.len()]).collect();
        let mut after = vec![Process::default(); options.len()];
        loop {
            for ((outcomes, all), choice) in groups.iter().zip(&choices) {
                all.iter()
                    .zip(choice)
                    .for_each(|(at, outcome)| after[*at] = outcomes[usize::from(*outcome)]);
            }
            self.spend(after.len())?;
            let is_last = round == self.last;
            if self.is_violated(&after, is_last && !self.is_asynchronous())
                || !is_last && self.explore(&after, lying_kings)?
            {
                let receipts = options.iter().zip(&after).map(|(options, it)| options[it].clone());
                self.path[usize::from(round) - 1].receipts = receipts.collect();
                return Some(true);
            }
            if !groups.keys().zip(&mut choices).any(|(all, it)| next_multiset(it, all.len() as u16))
            {
                return Some(false);
            }
        }
    }

    /// Names the processes of the run in `path`. The king of turn k is process k.
    fn witness(&self) -> Witness {
        let kings: BTreeMap<u16, Option<usize>> =
            self.path.iter().filter_map(|it| it.faults.king).collect();
        let mut free = (0..self.question.n).filter(|name| !kings.contains_key(name));
        let turn_of = |at| kings.iter().find(|(_, king)| **king == Some(at)).map(|(turn, _)| *turn);
        let names: Vec<u16> =
            (0..self.inputs.len()).filter_map(|at| turn_of(at).or_else(|| free.next())).collect();
        let traitors: Vec<u16> =
            (0..self.question.n).filter(|name| !names.contains(name)).collect();
        let mut inputs = vec![self.inputs[0]; self.question.n.into()];
        names
            .iter()
            .zip(&self.inputs)
            .for_each(|(name, input)| inputs[usize::from(*name)] = *input);
        let rounds =
            (1..).zip(&self.path).map(|(round, it)| self.named_round(round, it, &names, &traitors));
        Witness { inputs, rounds: rounds.collect(), traitors }
    }

    fn named_round(
        &self,
        round: u16,
        played: &Played,
        names: &[u16],
        traitors: &[u16],
    ) -> WitnessRound {
        let Played { before, faults, receipts } = played;
        let crashes = faults.crashing.iter().map(|at| (names[*at], Vec::new())).collect();
        let mut named = WitnessRound { crashes, ..WitnessRound::default() };
        for (to, receipt) in receipts.iter().enumerate() {
            named.coins.extend(receipt.coins.iter().map(|coin| (names[to], *coin)));
            let mut liars =
                traitors.iter().filter(|it| faults.king.is_none_or(|(turn, _)| turn == **it));
            for (message, count) in receipt.counts.iter().enumerate() {
                let is_sender = |at: &usize| {
                    self.sent(round, &before[*at]) == Some(message)
                        && faults.king.is_none_or(|(_, king)| king == Some(*at))
                };
                let mut senders: Vec<usize> = (0..before.len()).filter(is_sender).collect();
                senders.sort_by_key(|from| (*from != to, faults.crashing.contains(from)));
                for from in senders.iter().take((*count).into()) {
                    named.heard.extend(self.is_asynchronous().then_some((names[*from], names[to])));
                    let crash = named.crashes.iter_mut().find(|(name, _)| *name == names[*from]);
                    crash.into_iter().for_each(|(_, reached)| reached.push(names[to]));
                }
                for liar in liars.by_ref().take(usize::from(*count).saturating_sub(senders.len())) {
                    named.heard.extend(self.is_asynchronous().then_some((*liar, names[to])));
                    let label = &self.step(round).messages[message];
                    let phase = self.body.schedule.locate(round).0 + 1;
                    let label = if self.is_asynchronous() {
                        label_in_round(label, phase.into())
                    } else {
                        label.clone()
                    };
                    named.lies.push((*liar, names[to], label));
                }
            }
        }
        named
    }
}
