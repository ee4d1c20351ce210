//! Generates the faults of random runs by swarm testing (Groce et al. 2012): each seed draws its
//! own mix of fault kinds and rates, so one run has heavy loss and the next many crashes.

use std::collections::BTreeMap;

use crate::semantics::{ByzantineStrategy, FaultEvent, LieChoice, MidStepCrash, SystemModel};
use quorate_kernel::{ClockModel, Faults, Group, Links, Process, ProcessSet, TimeBound, Timing};

use super::clock::Clock;
use super::link_model::{MessageOutcome, Probability, RandomLinkModel, RandomPurpose, below, draw};
use crate::plan::{MessageId, OmissionFaultyProcess, RunPlan, ScheduledRequest};

/// Generates the description of a random run from a seed, with a random mix of faults and message
/// delays.
#[derive(Clone, Debug)]
pub struct FaultPlanGenerator {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The assumptions on timing, links and faults.
    pub model: SystemModel,
    /// Fixed traitors with their strategies; `None` to choose them at random.
    pub traitors: Option<Vec<(Process, ByzantineStrategy)>>,
    /// Whether requests may be delayed at random. Set it to false if all processes must start
    /// together.
    pub late_requests: bool,
    /// The time after GST by which all liveness obligations are due, in ticks. Under asynchrony it
    /// is multiplied by the link model's `slow_factor`.
    pub recovery_ticks: u64,
    /// The user-specified faults and settings that every generated run contains.
    pub scripted: ScriptedFaults,
}

/// The faults and settings that the user specified for every run. No faults of a specified kind are
/// added at random.
#[derive(Clone, Debug, Default)]
pub struct ScriptedFaults {
    /// The user's minimum and maximum message delay, in ticks; `None` to draw them for each run.
    pub delay_ticks: Option<(u64, u64)>,
    /// The user's probability that a message is slow, so that it may exceed the delay bound; `None`
    /// to draw it for each run.
    pub slow: Option<Probability>,
    /// The user's probability that a message is lost; `None` to draw it for each run.
    pub loss: Option<Probability>,
    /// The user's probability that a message is duplicated; `None` to draw it for each run.
    pub duplication: Option<Probability>,
    /// The scripted fault events, each with its time.
    pub fault_events: Vec<(u64, FaultEvent)>,
    /// The processes that count as faulty because of scripted message faults.
    pub faulty: Vec<Process>,
    /// The scripted fate of individual messages: delivered after a given delay, duplicated, lost or
    /// omitted.
    pub message_outcomes: BTreeMap<MessageId, MessageOutcome>,
    /// Scripted random choices, keyed by process and index of the choice.
    pub choices: BTreeMap<(Process, u32), u32>,
    /// Whether every unscripted random choice takes the first option.
    pub default_choices: bool,
    /// Scripted timer durations in ticks, keyed by process and index of the timer setting. See
    /// [`RunPlan::timers`].
    pub timers: BTreeMap<(Process, u32), u64>,
    /// The global stabilisation time, in ticks; `None` to draw one for each run that follows its
    /// last fault.
    pub gst: Option<u64>,
    /// The latest end of a run, in ticks; `None` to end it when liveness obligations are due.
    pub end_time: Option<u64>,
    /// The minimum number of events to simulate before giving up on liveness, even past the end
    /// time. See [`RunPlan::events_min`].
    pub events_min: u64,
}

impl ScriptedFaults {
    fn any(&self, kind: fn(&FaultEvent) -> bool) -> bool {
        self.fault_events.iter().any(|(_, fault_event)| kind(fault_event))
    }

    /// Returns true if process failures are scripted.
    fn has_failures(&self) -> bool {
        let fails = |fault_event: &FaultEvent| {
            matches!(fault_event, FaultEvent::Crash { .. } | FaultEvent::Restart { .. })
        };
        !self.faulty.is_empty() || self.any(fails)
    }

    fn has_link_faults(&self) -> bool {
        self.any(|fault_event| {
            matches!(fault_event, FaultEvent::Cut { .. } | FaultEvent::Heal { .. })
        })
    }

    fn has_clock_faults(&self) -> bool {
        self.any(FaultEvent::is_clock_fault)
    }

    fn has_bit_flips(&self) -> bool {
        let kind = |fault_event: &FaultEvent| {
            use FaultEvent::{FlipMessage, FlipRecord, FlipState};
            matches!(fault_event, FlipState { .. } | FlipRecord { .. } | FlipMessage { .. })
        };
        self.any(kind)
    }

    /// Returns true if a plan has all of them that come before its end.
    pub fn are_in(&self, plan: &RunPlan) -> bool {
        let links = &plan.link_model;
        self.fault_events.iter().all(|it| it.0 > plan.end_time || plan.fault_events.contains(it))
            && self
                .message_outcomes
                .iter()
                .all(|(id, it)| plan.message_outcomes.get(id) == Some(it))
            && self
                .delay_ticks
                .is_none_or(|(min, max)| min <= links.delay_ticks.0 && links.delay_ticks.1 <= max)
            && self.gst.is_none_or(|gst| gst == plan.gst)
    }

    fn apply_to(&self, plan: &mut RunPlan) {
        let link_model = &mut plan.link_model;
        link_model.delay_ticks = self.delay_ticks.unwrap_or(link_model.delay_ticks);
        link_model.slow = self.slow.unwrap_or(link_model.slow);
        link_model.loss = self.loss.unwrap_or(link_model.loss);
        link_model.duplication = self.duplication.unwrap_or(link_model.duplication);
        plan.fault_events.extend_from_slice(&self.fault_events);
        plan.faulty.clone_from(&self.faulty);
        plan.message_outcomes.clone_from(&self.message_outcomes);
        plan.choices.clone_from(&self.choices);
        plan.default_choices = self.default_choices;
        plan.timers.clone_from(&self.timers);
        plan.events_min = self.events_min;
    }
}

/// Moves the faults that would come or last beyond `gst` to that time, in their order.
fn end_faults_by(plan: &mut RunPlan, gst: u64) {
    plan.sort();
    plan.fault_events.retain_mut(|(at, fault)| {
        *at = gst.min(*at);
        let FaultEvent::Pause { ticks, .. } = fault else { return true };
        *ticks = (gst - *at).min(*ticks);
        *ticks > 0
    });
}

/// Reassigns the times of requests so that each process receives its requests in list order.
fn keep_in_order(requests: &mut [ScheduledRequest]) {
    let mut indices: Vec<usize> = (0..requests.len()).collect();
    indices.sort_by_key(|index| requests[*index].process);
    let mut times: Vec<(Process, u64)> =
        requests.iter().map(|pick| (pick.process, pick.at)).collect();
    times.sort_unstable();
    for (index, (_, at)) in indices.into_iter().zip(times) {
        requests[index].at = at;
    }
}

/// The pseudo-random number generator that draws the faults and delays of one run from its seed.
struct SwarmRng {
    seed: u64,
    counter: u64,
}

impl SwarmRng {
    fn next(&mut self) -> u64 {
        self.counter += 1;
        draw(self.seed, RandomPurpose::Swarm, self.counter)
    }

    fn below(&mut self, bound: u64) -> u64 {
        let drawn = self.next();
        below(drawn, bound.max(1))
    }

    fn pick<T: Copy>(&mut self, of: &[T]) -> T {
        of[self.below(of.len() as u64) as usize]
    }

    fn process(&mut self, group: Group) -> Process {
        Process(self.below(group.n.into()) as u16)
    }

    /// Returns a random subset that contains each process with probability 1/2.
    fn subset(&mut self, group: Group) -> ProcessSet {
        group.processes().filter(|_| self.next() & 1 == 1).collect()
    }

    /// Returns `count` distinct processes chosen at random.
    fn distinct_processes(&mut self, group: Group, count: usize) -> Vec<Process> {
        let mut all: Vec<Process> = group.processes().collect();
        for at in 0..count.min(all.len()) {
            let other = at + self.below((all.len() - at) as u64) as usize;
            all.swap(at, other);
        }
        all.truncate(count);
        all
    }
}

impl FaultPlanGenerator {
    /// Returns the description of the random run for `seed`: the given client requests, with random
    /// faults and link delays.
    pub fn plan(&self, seed: u64, requests: Vec<ScheduledRequest>) -> RunPlan {
        let mut rng = SwarmRng { seed, counter: 0 };
        let delay = self.model.delay_ticks;
        let fault_window = delay * rng.pick(&[2, 6, 15, 40]);
        let mut plan = RunPlan::fault_free(seed, self.model.clone(), 0);
        plan.link_model = self.link_model(&mut rng);
        plan.requests = requests;
        if self.late_requests && rng.below(2) == 1 {
            plan.sort();
            for request in &mut plan.requests {
                request.at += rng.below(fault_window / 2);
            }
            keep_in_order(&mut plan.requests);
        }
        self.add_failures(&mut plan, fault_window, &mut rng);
        self.add_transient_faults(&mut plan, fault_window, &mut rng);
        if let Some(gst) = self.scripted.gst {
            end_faults_by(&mut plan, gst);
        }
        if !self.late_requests {
            // The requests of time 0 come before all faults.
            plan.fault_events.iter_mut().for_each(|(at, _)| *at = (*at).max(1));
        }
        self.scripted.apply_to(&mut plan);
        plan.sort();
        plan.gst = self.scripted.gst.unwrap_or_else(|| fault_window.max(plan.last_fault_end()));
        let last_request = plan.requests.last().map_or(0, |request| request.at);
        let later = last_request.saturating_sub(plan.gst);
        let due_at = plan.liveness_due_at(self.recovery_ticks).saturating_add(later);
        plan.end_time = self.scripted.end_time.unwrap_or(due_at);
        plan
    }

    /// Returns the n processes, without those in roles.
    pub fn members(&self) -> Group {
        Group { n: self.group.n - self.model.roles.nonmembers(), ..self.group }
    }

    fn link_model(&self, rng: &mut SwarmRng) -> RandomLinkModel {
        let SystemModel {
            timing,
            links,
            duplicates,
            delay_ticks: delay,
            // These bind `add_failures` and `add_transient_faults`.
            faults: _,
            faulty_max: _,
            roles: _,
            restarts: _,
            lossy_disks: _,
            flips_max: _,
            clocks: _,
            // The simulation applies these to every plan.
            queues_self_messages: _,
            fifo: _,
            protection: _,
        } = self.model;
        let most = 1 + rng.below(delay);
        let between = 1 + rng.below(most);
        let least = rng.pick(&[1, most, between]);
        let lossy = links == Links::Lossy;
        let bounded = timing == Timing::Synchronous;
        let rate = |rng: &mut SwarmRng, on: bool, of: &[u32]| {
            let permille = rng.pick(of);
            if on { Probability::permille(permille) } else { Probability::NEVER }
        };
        RandomLinkModel {
            delay_ticks: (least.min(most), most),
            slow: rate(rng, !bounded, &[0, 10, 100, 400]),
            slow_factor: rng.pick(&[3, 10, 30]),
            loss: rate(rng, lossy, &[0, 10, 50, 200, 400]),
            duplication: rate(rng, lossy && duplicates, &[0, 20, 200]),
            orphaned: rate(rng, links != Links::Strong, &[0, 300, 1000]),
        }
    }

    /// Adds random crashes, omission faults or Byzantine processes to a run's description, unless
    /// the user has scripted process failures. Fixed traitors are in every run.
    fn add_failures(&self, plan: &mut RunPlan, window: u64, rng: &mut SwarmRng) {
        if self.scripted.has_failures() {
            plan.traitors = self.traitors.clone().unwrap_or_default();
            return;
        }
        let most = usize::from(self.model.faulty_members_max());
        // Usually use the full fault budget: fewer failures rarely expose a bug that more would
        // not.
        let count = match rng.below(4) {
            0 => rng.below(most as u64 + 1) as usize,
            _ => most,
        };
        let mut failing = rng.distinct_processes(self.members(), count);
        for role in self.model.roles.others().iter().filter(|role| role.f > 0) {
            let size = Group { n: role.processes.len() as u16, f: role.f };
            let count = rng.below(u64::from(role.f) + 1) as usize;
            let chosen = rng.distinct_processes(size, count).into_iter();
            failing.extend(chosen.map(|index| Process(role.processes.start + index.0)));
        }
        match self.model.faults {
            Faults::None => {}
            Faults::Crash => {
                for process in failing {
                    let at = rng.below(window);
                    let crash = self.crash(process, rng);
                    plan.fault_events.push((at, crash));
                }
            }
            Faults::Omission | Faults::GeneralOmission => {
                let receives = self.model.faults == Faults::GeneralOmission;
                for process in failing {
                    let sends = Probability::permille(rng.pick(&[0, 100, 500, 1000]));
                    let misses = Probability::permille(rng.pick(&[0, 100, 500, 1000]));
                    let receives = if receives { misses } else { Probability::NEVER };
                    plan.omitting.push(OmissionFaultyProcess { process, sends, receives });
                }
            }
            Faults::Byzantine => self.add_byzantine(plan, failing, window, rng),
        }
        if self.model.restarts {
            self.add_restarts(plan, window, rng);
        }
    }

    fn crash(&self, process: Process, rng: &mut SwarmRng) -> FaultEvent {
        let within = (rng.below(3) > 0).then(|| MidStepCrash {
            steps_before: 0,
            stored: rng.pick(&[0, 1, 2, u32::MAX, u32::MAX]),
            reached: rng.subset(self.group),
        });
        let forgets = self.model.lossy_disks && rng.below(2) == 1;
        let lost_records = if forgets { rng.pick(&[1, 2, 3, u32::MAX]) } else { 0 };
        FaultEvent::Crash { process, within, lost_records }
    }

    /// Adds random crashes that are each followed by a restart.
    fn add_restarts(&self, plan: &mut RunPlan, window: u64, rng: &mut SwarmRng) {
        let restarting = self.group.processes().filter(|who| self.model.roles.may_restart(*who));
        let restarting = Vec::from_iter(restarting);
        for _ in 0..rng.pick(&[0, 1, 2, 4, 8]) {
            let process = rng.pick(&restarting);
            let at = rng.below(window);
            let down = 1 + rng.below(window / 2);
            plan.fault_events.push((at, self.crash(process, rng)));
            plan.fault_events.push((at + down, FaultEvent::Restart { process }));
        }
        if plan
            .fault_events
            .iter()
            .any(|(_, fault_event)| matches!(fault_event, FaultEvent::Restart { .. }))
        {
            self.limit_permanent_crashes(plan);
        }
    }

    /// Adds restarts to a run's fault schedule so that at most `faulty_max` processes are traitors
    /// or down at its end.
    fn limit_permanent_crashes(&self, plan: &mut RunPlan) {
        let last = |plan: &RunPlan, who: Process, restart: bool| {
            let of = plan.fault_events.iter().filter(|(_, fault_event)| match fault_event {
                FaultEvent::Crash { process, .. } => !restart && *process == who,
                FaultEvent::Restart { process } => restart && *process == who,
                _ => false,
            });
            of.map(|(at, _)| *at).max()
        };
        let mut dead = plan.traitors.len() as u16;
        let mut down = ProcessSet::new();
        for who in self.group.processes() {
            let (Some(crash), back) = (last(plan, who, false), last(plan, who, true)) else {
                continue;
            };
            if back.is_none_or(|back| back < crash) {
                dead += 1;
                down.insert(who);
                if dead > self.model.faulty_max || !self.model.roles.tolerate(&down) {
                    dead -= 1;
                    down.remove(who);
                    plan.fault_events.push((crash + 1, FaultEvent::Restart { process: who }));
                }
            }
        }
    }

    fn add_byzantine(
        &self,
        plan: &mut RunPlan,
        failing: Vec<Process>,
        window: u64,
        rng: &mut SwarmRng,
    ) {
        plan.traitors = match &self.traitors {
            Some(fixed) => fixed.clone(),
            None => {
                let strategies = [
                    ByzantineStrategy::Random,
                    ByzantineStrategy::Random,
                    ByzantineStrategy::Equivocate,
                    ByzantineStrategy::Silent,
                    ByzantineStrategy::Flip,
                ];
                failing.into_iter().map(|process| (process, rng.pick(&strategies))).collect()
            }
        };
        for (process, strategy) in plan.traitors.clone() {
            if strategy == ByzantineStrategy::Silent {
                continue;
            }
            for _ in 0..rng.pick(&[0, 0, 4, 16]) {
                let to = rng.process(self.group);
                let lie = LieChoice::Random(rng.next());
                plan.fault_events.push((
                    rng.below(window),
                    FaultEvent::SpontaneousLie { from: process, to, lie },
                ));
            }
        }
    }

    /// Adds faults that make no process faulty: partitions, pauses, clock faults and bit flips.
    fn add_transient_faults(&self, plan: &mut RunPlan, window: u64, rng: &mut SwarmRng) {
        let untimed = self.model.timing != Timing::Synchronous;
        if (untimed || self.model.links == Links::Lossy) && !self.scripted.has_link_faults() {
            for _ in 0..rng.pick(&[0, 0, 1, 3]) {
                let (from, to) = (rng.subset(self.group), rng.subset(self.group));
                let at = rng.below(window);
                let until = at + 1 + rng.below(window);
                let both = rng.below(2) == 1;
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
        if let Some(clocks) = self.model.clocks {
            if !self.scripted.has_clock_faults() {
                self.add_clocks(plan, clocks, window, rng);
                self.add_pauses(plan, clocks, window, rng);
            }
        } else if untimed && !self.scripted.has_clock_faults() {
            for _ in 0..rng.pick(&[0, 0, 1, 3]) {
                let process = rng.process(self.group);
                let at = rng.below(window);
                let fault_event = match rng.below(3) {
                    0 => FaultEvent::Pause { process, ticks: 1 + rng.below(window / 2) },
                    1 => {
                        let ticks = rng.below(window) as i64 - (window / 2) as i64;
                        FaultEvent::ClockJump { process, ticks }
                    }
                    _ => FaultEvent::Drift { process, ppm: rng.below(400_000) as i32 - 200_000 },
                };
                plan.fault_events.push((at, fault_event));
                if let FaultEvent::Drift { process, .. } =
                    plan.fault_events[plan.fault_events.len() - 1].1
                {
                    plan.fault_events.push((window, FaultEvent::Drift { process, ppm: 0 }));
                }
            }
        }
        let flips = if self.scripted.has_bit_flips() { 0 } else { self.model.flips_max };
        for _ in 0..rng.below(u64::from(flips) + 1) {
            let (process, other) = (rng.process(self.group), rng.process(self.group));
            let bit = rng.next() as u32;
            let fault_event = match rng.below(3) {
                0 => FaultEvent::FlipState { process, bit },
                1 => FaultEvent::FlipRecord { process, record: rng.next() as u32, bit },
                _ => FaultEvent::FlipMessage { from: process, to: other, skip: 0, bit },
            };
            plan.fault_events.push((rng.below(window), fault_event));
        }
    }
}

impl FaultPlanGenerator {
    /// Gives each process a clock. Extreme rates and offsets find most bugs, so only those are
    /// drawn.
    fn add_clocks(&self, plan: &mut RunPlan, model: ClockModel, window: u64, rng: &mut SwarmRng) {
        let drift = model.drift_ppm as i32;
        let common_ppm = rng.pick(&[-drift, 0, 0, drift]);

        for _ in self.group.processes() {
            let ppm = rng.pick(&[-drift, drift]);
            let clock = match model.skew {
                // Different rates would leave any bound on the skew, so a clock drifts only from
                // one edge of the band to the other, or else all drift alike.
                Some(TimeBound::Ticks(skew)) if common_ppm == 0 && drift > 0 => {
                    let start = rng.below(window);
                    let end = start + skew * 1_000_000 / u64::from(model.drift_ppm);
                    let offset = if ppm > 0 { 0 } else { skew };
                    Clock::with_rates(offset as i64, &[(start, ppm), (end, 0)])
                }
                Some(TimeBound::Ticks(skew)) => {
                    Clock::with_rates(rng.pick(&[0, skew]) as i64, &[(0, common_ppm)])
                }
                Some(TimeBound::Any) => {
                    Clock::with_rates(rng.below(4 * window) as i64, &[(0, ppm)])
                }
                None => Clock::with_rates(0, &[(0, ppm)]),
            };
            plan.clocks.push(clock);
        }
    }

    /// Adds pauses. They follow each other with a gap, so that no step is held back by two.
    fn add_pauses(&self, plan: &mut RunPlan, model: ClockModel, window: u64, rng: &mut SwarmRng) {
        let longest = model.pause.ticks().unwrap_or(2 * window);
        if longest == 0 {
            return;
        }

        let mut at = 0;
        for _ in 0..rng.pick(&[0, 1, 1, 3]) {
            at += 1 + rng.below(window);
            let shorter = 1 + rng.below(longest);
            let ticks = rng.pick(&[longest, shorter]);
            let process = rng.process(self.group);
            plan.fault_events.push((at, FaultEvent::Pause { process, ticks }));
            at += ticks;
        }
    }
}
