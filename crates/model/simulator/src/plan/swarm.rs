//! What goes wrong in each run of a sweep: every seed draws its own rates and its own faults, so
//! that one run is all loss and the next one crash after crash (swarm testing, Groce et al. 2012).

use std::collections::BTreeMap;

use quorate_kernel::{Faults, Group, Links, Process, ProcessSet, Timing};
use quorate_semantics::{Conditions, CutShort, FaultEvent, Manner, Word};

use super::link_model::{Fate, LinkModel, Purpose, Rate, below, draw};
use crate::plan::{Asked, Letter, Omitting, Plan};

/// Draws plans.
#[derive(Clone, Debug)]
pub struct Swarm {
    /// The group.
    pub group: Group,
    /// What may be relied on, and what may fail.
    pub conditions: Conditions,
    /// The traitors and what they do, if that is not to be drawn.
    pub traitors: Option<Vec<(Process, Manner)>>,
    /// True if requests may come later than they are meant: not where all must begin at once.
    pub late_requests: bool,
    /// How long after the last failure all that is owed has come.
    pub calm_ticks: u64,
    /// What is not drawn.
    pub said: Said,
}

/// What happens in every run because somebody said so: nothing else of its kind is drawn.
#[derive(Clone, Debug, Default)]
pub struct Said {
    /// The least and the most that a message takes.
    pub delay_ticks: Option<(u64, u64)>,
    /// How often a message takes longer than the bound.
    pub slow: Option<Rate>,
    /// How often a message is lost.
    pub loss: Option<Rate>,
    /// How often a message arrives twice.
    pub again: Option<Rate>,
    /// What goes wrong, and when.
    pub fault_events: Vec<(u64, FaultEvent)>,
    /// The processes that count as faulty for what is said of single messages.
    pub faulty: Vec<Process>,
    /// The fates of some messages.
    pub fates: BTreeMap<Letter, Fate>,
    /// How some lots fall.
    pub choices: BTreeMap<(Process, u32), u32>,
    /// True if all other lots fall on the first option.
    pub plain_lots: bool,
    /// The lengths of some timeouts: see [`Plan::timers`].
    pub timers: BTreeMap<(Process, u32), u64>,
    /// From when on nothing fails.
    pub calm_from: Option<u64>,
    /// The latest end of a run, in ticks.
    pub over_at: Option<u64>,
    /// See [`Plan::events_min`].
    pub events_min: u64,
}

impl Said {
    fn any(&self, kind: fn(&FaultEvent) -> bool) -> bool {
        self.fault_events.iter().any(|(_, fault_event)| kind(fault_event))
    }

    /// True if it says who fails, and how.
    fn of_failures(&self) -> bool {
        let fails = |fault_event: &FaultEvent| {
            matches!(fault_event, FaultEvent::Crash { .. } | FaultEvent::Restart { .. })
        };
        !self.faulty.is_empty() || self.any(fails)
    }

    fn of_links(&self) -> bool {
        self.any(|fault_event| {
            matches!(fault_event, FaultEvent::Cut { .. } | FaultEvent::Heal { .. })
        })
    }

    fn of_clocks(&self) -> bool {
        self.any(FaultEvent::is_of_clock)
    }

    fn of_flips(&self) -> bool {
        let kind = |fault_event: &FaultEvent| {
            use FaultEvent::{FlipMessage, FlipRecord, FlipState};
            matches!(fault_event, FlipState { .. } | FlipRecord { .. } | FlipMessage { .. })
        };
        self.any(kind)
    }

    fn put_in(&self, plan: &mut Plan) {
        let link_model = &mut plan.link_model;
        link_model.delay_ticks = self.delay_ticks.unwrap_or(link_model.delay_ticks);
        link_model.slow = self.slow.unwrap_or(link_model.slow);
        link_model.loss = self.loss.unwrap_or(link_model.loss);
        link_model.again = self.again.unwrap_or(link_model.again);
        plan.fault_events.extend_from_slice(&self.fault_events);
        plan.faulty.clone_from(&self.faulty);
        plan.fates.clone_from(&self.fates);
        plan.choices.clone_from(&self.choices);
        plan.plain_lots = self.plain_lots;
        plan.timers.clone_from(&self.timers);
        plan.events_min = self.events_min;
    }
}

/// Exchanges the times of requests, so that each process gets its own in the order of the list.
fn keep_in_order(requests: &mut [Asked]) {
    let mut places: Vec<usize> = (0..requests.len()).collect();
    places.sort_by_key(|place| requests[*place].process);
    let mut times: Vec<(Process, u64)> = requests.iter().map(|one| (one.process, one.at)).collect();
    times.sort_unstable();
    for (place, (_, at)) in places.into_iter().zip(times) {
        requests[place].at = at;
    }
}

/// A sequence of draws for one seed.
struct Dice {
    seed: u64,
    thrown: u64,
}

impl Dice {
    fn next(&mut self) -> u64 {
        self.thrown += 1;
        draw(self.seed, Purpose::Swarm, self.thrown)
    }

    fn below(&mut self, bound: u64) -> u64 {
        let drawn = self.next();
        below(drawn, bound.max(1))
    }

    fn one<T: Copy>(&mut self, of: &[T]) -> T {
        of[self.below(of.len() as u64) as usize]
    }

    fn process(&mut self, group: Group) -> Process {
        Process(self.below(group.n.into()) as u16)
    }

    /// A set in which everybody is with a chance of one half.
    fn some(&mut self, group: Group) -> ProcessSet {
        group.processes().filter(|_| self.next() & 1 == 1).collect()
    }

    /// So many different processes.
    fn several(&mut self, group: Group, count: usize) -> Vec<Process> {
        let mut all: Vec<Process> = group.processes().collect();
        for at in 0..count.min(all.len()) {
            let other = at + self.below((all.len() - at) as u64) as usize;
            all.swap(at, other);
        }
        all.truncate(count);
        all
    }
}

impl Swarm {
    /// The plan of one seed.
    pub fn plan(&self, seed: u64, requests: Vec<Asked>) -> Plan {
        let mut dice = Dice { seed, thrown: 0 };
        let delay = self.conditions.delay_ticks;
        let first_act = delay * dice.one(&[2, 6, 15, 40]);
        let mut plan = Plan::calm(seed, self.conditions.clone(), 0);
        plan.link_model = self.link_model(&mut dice);
        plan.requests = requests;
        if self.late_requests && dice.below(2) == 1 {
            plan.sort();
            for asked in &mut plan.requests {
                asked.at += dice.below(first_act / 2);
            }
            keep_in_order(&mut plan.requests);
        }
        self.failures(&mut plan, first_act, &mut dice);
        self.disturbances(&mut plan, first_act, &mut dice);
        if !self.late_requests {
            // The requests of time 0 come before all faults.
            plan.fault_events.iter_mut().for_each(|(at, _)| *at = (*at).max(1));
        }
        self.said.put_in(&mut plan);
        plan.sort();
        plan.calm_from =
            self.said.calm_from.unwrap_or_else(|| first_act.max(plan.troubled_until()));
        let last_asked = plan.requests.last().map_or(0, |asked| asked.at);
        let later = last_asked.saturating_sub(plan.calm_from);
        let owed_by = plan.owed_by(self.calm_ticks).saturating_add(later);
        plan.over_at = self.said.over_at.unwrap_or(owed_by);
        plan
    }

    fn link_model(&self, dice: &mut Dice) -> LinkModel {
        let delay = self.conditions.delay_ticks;
        let most = 1 + dice.below(delay);
        let between = 1 + dice.below(most);
        let least = dice.one(&[1, most, between]);
        let lossy = self.conditions.links == Links::Lossy;
        let bounded = self.conditions.timing == Timing::Synchronous;
        let rate = |dice: &mut Dice, on: bool, of: &[u32]| {
            let permille = dice.one(of);
            if on { Rate::permille(permille) } else { Rate::NEVER }
        };
        LinkModel {
            delay_ticks: (least.min(most), most),
            slow: rate(dice, !bounded, &[0, 10, 100, 400]),
            slow_factor: dice.one(&[3, 10, 30]),
            loss: rate(dice, lossy, &[0, 10, 50, 200, 400]),
            again: rate(dice, lossy, &[0, 20, 200]),
            orphaned: rate(dice, self.conditions.links != Links::Strong, &[0, 300, 1000]),
        }
    }

    /// Processes that fail.
    fn failures(&self, plan: &mut Plan, act: u64, dice: &mut Dice) {
        if self.said.of_failures() {
            return;
        }
        let most = usize::from(self.conditions.faulty_max);
        // Most often as many as may fail: fewer seldom break what more do not.
        let count = match dice.below(4) {
            0 => dice.below(most as u64 + 1) as usize,
            _ => most,
        };
        let failing = dice.several(self.group, count);
        match self.conditions.faults {
            Faults::None => {}
            Faults::Crash => {
                for process in failing {
                    let at = dice.below(act);
                    let crash = self.crash(process, dice);
                    plan.fault_events.push((at, crash));
                }
            }
            Faults::Omission | Faults::GeneralOmission => {
                let receives = self.conditions.faults == Faults::GeneralOmission;
                for process in failing {
                    let sends = Rate::permille(dice.one(&[0, 100, 500, 1000]));
                    let misses = Rate::permille(dice.one(&[0, 100, 500, 1000]));
                    let receives = if receives { misses } else { Rate::NEVER };
                    plan.omitting.push(Omitting { process, sends, receives });
                }
            }
            Faults::Byzantine => self.treason(plan, failing, act, dice),
        }
        if self.conditions.restarts {
            self.comebacks(plan, act, dice);
        }
    }

    fn crash(&self, process: Process, dice: &mut Dice) -> FaultEvent {
        let within = (dice.below(3) > 0).then(|| CutShort {
            passed: 0,
            stored: dice.one(&[0, 1, 2, u32::MAX, u32::MAX]),
            reached: dice.some(self.group),
        });
        let forgets = self.conditions.forgetful && dice.below(2) == 1;
        let forgotten = if forgets { dice.one(&[1, 2, 3, u32::MAX]) } else { 0 };
        FaultEvent::Crash { process, within, forgotten }
    }

    /// Crashes of any process, which comes back.
    fn comebacks(&self, plan: &mut Plan, act: u64, dice: &mut Dice) {
        for _ in 0..dice.one(&[0, 1, 2, 4, 8]) {
            let process = dice.process(self.group);
            let at = dice.below(act);
            let down = 1 + dice.below(act / 2);
            plan.fault_events.push((at, self.crash(process, dice)));
            plan.fault_events.push((at + down, FaultEvent::Restart { process }));
        }
        if plan
            .fault_events
            .iter()
            .any(|(_, fault_event)| matches!(fault_event, FaultEvent::Restart { .. }))
        {
            self.keep_the_dead_down(plan);
        }
    }

    /// Whoever is to fail for good is not brought back by the restart of an earlier crash, and no
    /// more fail for good than may.
    fn keep_the_dead_down(&self, plan: &mut Plan) {
        let last = |plan: &Plan, who: Process, restart: bool| {
            let of = plan.fault_events.iter().filter(|(_, fault_event)| match fault_event {
                FaultEvent::Crash { process, .. } => !restart && *process == who,
                FaultEvent::Restart { process } => restart && *process == who,
                _ => false,
            });
            of.map(|(at, _)| *at).max()
        };
        let mut dead = 0;
        for who in self.group.processes() {
            let (Some(crash), back) = (last(plan, who, false), last(plan, who, true)) else {
                continue;
            };
            if back.is_none_or(|back| back < crash) {
                dead += 1;
                if dead > self.conditions.faulty_max {
                    plan.fault_events.push((crash + 1, FaultEvent::Restart { process: who }));
                }
            }
        }
    }

    fn treason(&self, plan: &mut Plan, failing: Vec<Process>, act: u64, dice: &mut Dice) {
        plan.traitors = match &self.traitors {
            Some(fixed) => fixed.clone(),
            None => {
                let manners = [
                    Manner::Random,
                    Manner::Random,
                    Manner::Equivocate,
                    Manner::Silent,
                    Manner::Flip,
                ];
                failing.into_iter().map(|process| (process, dice.one(&manners))).collect()
            }
        };
        for (process, manner) in plan.traitors.clone() {
            if manner == Manner::Silent {
                continue;
            }
            for _ in 0..dice.one(&[0, 0, 4, 16]) {
                let to = dice.process(self.group);
                let word = Word::Drawn(dice.next());
                plan.fault_events
                    .push((dice.below(act), FaultEvent::Say { from: process, to, word }));
            }
        }
    }

    /// What is nobody's failure: cuts, pauses, clocks, flipped bits.
    fn disturbances(&self, plan: &mut Plan, act: u64, dice: &mut Dice) {
        let untimed = self.conditions.timing != Timing::Synchronous;
        if (untimed || self.conditions.links == Links::Lossy) && !self.said.of_links() {
            for _ in 0..dice.one(&[0, 0, 1, 3]) {
                let (from, to) = (dice.some(self.group), dice.some(self.group));
                let at = dice.below(act);
                let until = at + 1 + dice.below(act);
                let both = dice.below(2) == 1;
                let mut cut = |from: &ProcessSet, to: &ProcessSet| {
                    let (from, to) = (from.clone(), to.clone());
                    plan.fault_events
                        .push((at, FaultEvent::Cut { from: from.clone(), to: to.clone() }));
                    plan.fault_events.push((until, FaultEvent::Heal { from, to }));
                };
                cut(&from, &to);
                if both {
                    cut(&to, &from);
                }
            }
        }
        if untimed && !self.said.of_clocks() {
            for _ in 0..dice.one(&[0, 0, 1, 3]) {
                let process = dice.process(self.group);
                let at = dice.below(act);
                let fault_event = match dice.below(3) {
                    0 => FaultEvent::Pause { process, ticks: 1 + dice.below(act / 2) },
                    1 => {
                        let ticks = dice.below(act) as i64 - (act / 2) as i64;
                        FaultEvent::Step { process, ticks }
                    }
                    _ => FaultEvent::Drift { process, ppm: dice.below(400_000) as i32 - 200_000 },
                };
                plan.fault_events.push((at, fault_event));
                if let FaultEvent::Drift { process, .. } =
                    plan.fault_events[plan.fault_events.len() - 1].1
                {
                    plan.fault_events.push((act, FaultEvent::Drift { process, ppm: 0 }));
                }
            }
        }
        let flips = if self.said.of_flips() { 0 } else { self.conditions.flips_max };
        for _ in 0..dice.below(u64::from(flips) + 1) {
            let (process, other) = (dice.process(self.group), dice.process(self.group));
            let bit = dice.next() as u32;
            let fault_event = match dice.below(3) {
                0 => FaultEvent::FlipState { process, bit },
                1 => FaultEvent::FlipRecord { process, record: dice.next() as u32, bit },
                _ => FaultEvent::FlipMessage { from: process, to: other, skip: 0, bit },
            };
            plan.fault_events.push((dice.below(act), fault_event));
        }
    }
}
