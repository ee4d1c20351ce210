//! Runs handlers against an adversary, for any n. It shares no code with the engines.
//!
//! A run is a series of *episodes*, in each of which one process is heard only by about half of the
//! others. An old message may arrive at any time, and a crash may come between two records.

use std::collections::{BTreeMap, BTreeSet};

use quorate::kernel::engine::{self, HandlerEvent};
use quorate::kernel::{Annotations, Effects, FirstChoice, InputOf, OutputOf, TimerCommand};
use quorate::prelude::*;
use quorate::problems::{LogOutput, LogRequest};
use quorate_reference::generator::Random;

/// The sizes of the groups.
const SIZES: [u16; 7] = [3, 3, 4, 5, 3, 7, 10];

/// No episode begins once a log has so many entries.
pub(super) const ENTRIES_MAX: usize = 20;

/// What the adversary knows of a problem.
pub(super) trait Judged: Problem {
    /// The most inputs of one process.
    const INPUTS_MAX: usize;

    /// Whether a process must time out to follow another into a new ballot.
    const ALL_TIME_OUT: bool;

    fn request(value: Value) -> Self::Input;

    /// Returns a requirement, a key, and what all outputs with that key must agree on.
    fn claim(process: Process, output: &Self::Output) -> Option<(&'static str, u64, String)>;
}

impl Judged for ReplicatedLog {
    const INPUTS_MAX: usize = usize::MAX;
    const ALL_TIME_OUT: bool = false;

    fn request(value: Value) -> LogRequest {
        LogRequest::Write(value)
    }

    fn claim(process: Process, output: &LogOutput) -> Option<(&'static str, u64, String)> {
        match output {
            LogOutput::Command { slot, .. } | LogOutput::Noop { slot } => {
                Some(("log-agreement", *slot, format!("{output:?}")))
            }
            LogOutput::Leads { term } => {
                Some(("election-safety", (*term).into(), process.to_string()))
            }
            _ => None,
        }
    }
}

impl Judged for Consensus {
    const INPUTS_MAX: usize = 1;
    const ALL_TIME_OUT: bool = true;

    fn request(value: Value) -> Value {
        value
    }

    fn claim(_: Process, value: &Value) -> Option<(&'static str, u64, String)> {
        Some(("uniform-agreement", 0, value.to_string()))
    }
}

/// A process between two steps. It has no memory while it is down.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Local<P: Protocol> {
    pub(super) memory: Option<P>,
    pub(super) disk: P::Stable,
    pub(super) timers: BTreeSet<P::Timer>,
}

/// A message with its sender and its receiver.
type Letter<P> = (Process, Process, <P as Protocol>::Message);

/// What a step has left behind, and the messages that it has sent.
pub(super) type Step<P> = (Local<P>, Vec<<P as Protocol>::Message>);

pub(super) struct Run<P: Protocol> {
    pub(super) group: Group,
    config: P::Config,
    has_restarts: bool,
    random: Random,
    /// The percentage of steps beside which an old message arrives. Half as many are cut short, and
    /// twice as many messages are lost within a side.
    noise: usize,

    processes: Vec<Local<P>>,
    input_counts: Vec<usize>,
    in_flight: Vec<Letter<P>>,
    old: Vec<Letter<P>>,

    claims: BTreeMap<(&'static str, u64), String>,
    /// The requirements that the outputs violate.
    pub(super) broken: BTreeSet<&'static str>,
    pub(super) steps: Vec<Step<P>>,
}

impl<P: Protocol<Problem: Judged>> Run<P> {
    /// Plays the run with a seed, which also chooses the group.
    pub(super) fn play(settings: &Setup, seed: u64) -> Self {
        let mut random = Random::new(seed);
        let n = random.pick(&SIZES);
        let f = (n - 1) / 2;
        let group = Group { n, f: if random.below(4) == 0 { f - 1 } else { f } };
        let config = P::configure(&Setup { group, ..settings.clone() }).expect("it has settings");

        let first = Local { memory: None, disk: P::initial_stable(&config), timers: [].into() };
        let mut run = Self {
            group,
            config,
            has_restarts: P::describe().restarts,
            noise: random.pick(&[0, 2, 10]),
            random,
            processes: vec![first; n.into()],
            input_counts: vec![0; n.into()],
            in_flight: Vec::new(),
            old: Vec::new(),
            claims: BTreeMap::new(),
            broken: BTreeSet::new(),
            steps: Vec::new(),
        };

        for process in group.processes() {
            run.step(process, HandlerEvent::Boot);
        }
        for _ in 0..=run.random.below(24) {
            if run.processes.iter().all(|local| local.disk.log_length() < ENTRIES_MAX) {
                run.episode();
            }
        }
        run
    }

    /// Returns true if some process has applied an entry, or decided.
    pub(super) fn has_result(&self) -> bool {
        self.claims.keys().any(|(requirement, _)| *requirement != "election-safety")
    }

    fn shuffled<T>(&mut self, mut items: Vec<T>) -> Vec<T> {
        for end in (1..items.len()).rev() {
            items.swap(end, self.random.below(end + 1));
        }
        items
    }

    /// Returns a process with those who hear it.
    fn side_of(&mut self, leader: Process) -> Vec<Process> {
        let n = self.group.size();
        let count = self.random.pick(&[0, (n - 1) / 2, n / 2, n / 2, n / 2, n - 1]);
        let others = self.shuffled(self.group.others(leader).collect());
        others.into_iter().take(count).chain([leader]).collect()
    }

    /// Lets one process time out again and again, and delivers its waves of messages.
    fn episode(&mut self) {
        let leader = Process(self.random.below(self.group.size()) as u16);
        let mut side = self.side_of(leader);
        for _ in 0..=self.random.below(4) {
            let all_time_out = <P::Problem as Judged>::ALL_TIME_OUT;
            for process in
                if all_time_out { self.group.processes().collect() } else { vec![leader] }
            {
                if all_time_out || self.random.percent(60) {
                    self.give_input(process);
                }
                self.time_out(process);
            }

            for _ in 0..self.random.pick(&[2, 2, 2, 3, 4, 4]) {
                self.wave(&side);
            }
            self.old.append(&mut self.in_flight);
            if self.random.percent(30) {
                side = self.side_of(leader);
            }
        }
    }

    fn wave(&mut self, side: &[Process]) {
        let wave = std::mem::take(&mut self.in_flight);
        self.old.extend(wave.iter().cloned());
        for (sender, receiver, message) in self.shuffled(wave) {
            let is_lost = self.random.percent(2 * self.noise);
            if side.contains(&sender) && side.contains(&receiver) && !is_lost {
                self.step(receiver, HandlerEvent::Message(sender, message));
            }
            if self.random.percent(self.noise) {
                let (sender, receiver, message) = self.random.pick(&self.old);
                self.step(receiver, HandlerEvent::Message(sender, message));
            }
        }
    }

    fn give_input(&mut self, process: Process) {
        if self.input_counts[process.index()] < <P::Problem as Judged>::INPUTS_MAX {
            self.input_counts[process.index()] += 1;
            let input: InputOf<P> = P::Problem::request(Value(self.random.below(2) as _));
            self.step(process, HandlerEvent::Input(input));
        }
    }

    fn time_out(&mut self, process: Process) {
        let timers = Vec::from_iter(self.processes[process.index()].timers.iter().cloned());
        if let Some(timer) = self.shuffled(timers).pop() {
            self.processes[process.index()].timers.remove(&timer);
            self.step(process, HandlerEvent::Timer(timer));
        }
    }

    fn step(&mut self, process: Process, event: HandlerEvent<P>) {
        let crashes = self.has_restarts && self.random.percent(self.noise / 2);
        let Local { memory, disk, timers } = &mut self.processes[process.index()];
        let mut stored = disk.clone();

        let (mut effects, notes) = (Effects::<P>::default(), Annotations::new(false));
        let who = (process, self.group, &self.config);
        engine::step(who, memory, event, disk, &mut effects, &mut FirstChoice, &notes);
        let released = effects.store(|records| {
            if !crashes {
                return Ok(());
            }
            for record in &records[..self.random.below(records.len() + 1)] {
                stored.apply(record);
            }
            Err(())
        });

        let Ok(mut released) = released else {
            let down = Local { memory: None, disk: stored, timers: BTreeSet::new() };
            self.processes[process.index()] = down.clone();
            self.steps.push((down, Vec::new()));
            return self.step(process, HandlerEvent::Boot);
        };

        for command in released.timers() {
            match command {
                TimerCommand::Set(timer, _) => timers.insert(timer),
                TimerCommand::Cancel(timer) => timers.remove(&timer),
            };
        }
        let mut sent = Vec::new();
        for (receiver, message) in released.sends() {
            sent.push(message.clone());
            self.in_flight.push((process, receiver, message));
        }
        sent.dedup();
        self.steps.push((self.processes[process.index()].clone(), sent));

        for output in released.outputs() {
            self.judge(process, &output);
        }
    }

    fn judge(&mut self, process: Process, output: &OutputOf<P>) {
        let Some((requirement, key, content)) = P::Problem::claim(process, output) else { return };
        if *self.claims.entry((requirement, key)).or_insert_with(|| content.clone()) != content {
            self.broken.insert(requirement);
        }
    }
}
