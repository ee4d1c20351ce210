//! TLA+ specifications from `tlaplus/Examples`, which publishes the numbers of states that TLC
//! finds and generates. Their actions read other processes' variables, so one process simulates the
//! whole system, with one running timer per enabled action.

mod batch_receive;
mod message_counters;
mod shared_memory_commit;

use std::collections::HashSet;

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Reflect, Renamed, Value,
};
use quorate_problems::Consensus;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum TlaSpec {
    TCommit,
    TwoPhaseWithBackup,
    NbacGuerraoui,
    OneStepConsensus,
    AbaAsynByz,
    /// The runs of `aba_asyn_byz` in which no process becomes faulty.
    AbaAsynByzWithoutFaults,
    BcastFolklore,
    BcastByz,
    NbacRaynal,
}

/// A TLA+ specification's name, the counts published for TLC (distinct states, generated states,
/// depth), and our count of state-changing transitions, which is 0 if we have not searched it.
pub(crate) type PublishedCounts = (&'static str, TlaSpec, (u64, u64, u32), u64);

/// All ported TLA+ specifications with their published state counts. The last three take minutes to
/// check.
pub(crate) const PUBLISHED: &[PublishedCounts] = &[
    ("TCommit", TlaSpec::TCommit, (34, 94, 7), 94),
    ("2PCwithBTM", TlaSpec::TwoPhaseWithBackup, (1_245, 5_841, 15), 4_123),
    ("nbacg_guer01", TlaSpec::NbacGuerraoui, (24_922, 159_538, 16), 80_329),
    ("nbacc_ray97", TlaSpec::NbacRaynal, (3_016, 49_592, 7), 42_264),
    ("bcastByz", TlaSpec::BcastByz, (14_424, 227_344, 7), 88_576),
    ("bcastFolklore", TlaSpec::BcastFolklore, (501_552, 9_718_336, 9), 7_850_400),
    ("cf1s_folklore", TlaSpec::OneStepConsensus, (2_057_174, 22_438_432, 25), 12_608_956),
    ("aba_asyn_byz", TlaSpec::AbaAsynByz, (5_843_977, 85_612_896, 45), 0),
];

/// The variables of a specification, followed by zeros. A vector would be allocated for each
/// enabled action of each of millions of states.
type Cells = [u8; 24];

fn padded(variables: &[u8]) -> Cells {
    let mut cells = Cells::default();
    cells[..variables.len()].copy_from_slice(variables);
    cells
}

#[derive(Clone, Data)]
pub(crate) struct TlaSpecInterpreter {
    cells: Cells,
}

/// The id of an action of a TLA+ specification.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) struct TlaActionId(u16);

impl Renamed for TlaActionId {}

/// Returns the id of the TLA+ action that has the given number among the actions of `process`.
fn action_id(process: usize, number: u16) -> TlaActionId {
    TlaActionId(process as u16 * 256 + number)
}

/// Returns all vectors of length `cells` with entries below `below`.
fn all_vectors(cells: usize, below: u8) -> impl Iterator<Item = Vec<u8>> {
    let many = u32::from(below);
    let cell = move |number: u32, at: usize| (number / many.pow(at as u32) % many) as u8;
    (0..many.pow(cells as u32)).map(move |number| (0..cells).map(|at| cell(number, at)).collect())
}

/// The enabled actions of a state, each with the number of times that TLC evaluates it and its next
/// state. Stuttering actions are included.
struct EnabledActions {
    before: Cells,
    all: Vec<(TlaActionId, u32, Cells)>,
}

impl EnabledActions {
    fn new(before: &[u8]) -> Self {
        Self { before: padded(before), all: Vec::with_capacity(64) }
    }

    fn add<'c>(
        &mut self,
        action: TlaActionId,
        witnesses: u32,
        changes: impl IntoIterator<Item = &'c (usize, u8)>,
    ) {
        if witnesses > 0 {
            let mut next = self.before;
            for (at, value) in changes {
                next[*at] = *value;
            }
            self.all.push((action, witnesses, next));
        }
    }

    /// Returns the enabled actions that change the state, each with its next state.
    fn changes(&self) -> impl Iterator<Item = (TlaActionId, &Cells)> {
        let changed = self.all.iter().filter(|(_, _, next)| *next != self.before);
        changed.map(|(action, _, next)| (*action, next))
    }

    /// Returns the ids of those actions.
    fn timers(&self) -> Vec<TlaActionId> {
        let mut timers = Vec::with_capacity(self.all.len());
        timers.extend(self.changes().map(|(action, _)| action));
        timers
    }
}

impl TlaSpec {
    fn initial_states(self) -> Vec<Vec<u8>> {
        match self {
            Self::TCommit => {
                vec![vec![shared_memory_commit::WORKING; shared_memory_commit::RM_COUNT]]
            }
            Self::TwoPhaseWithBackup => vec![vec![0; shared_memory_commit::CELLS]],
            Self::NbacGuerraoui => message_counters::nbac_initial_states(),
            Self::OneStepConsensus | Self::AbaAsynByz | Self::AbaAsynByzWithoutFaults => {
                message_counters::proposals()
            }
            Self::BcastFolklore => batch_receive::broadcast_initial_states(false),
            Self::BcastByz => batch_receive::broadcast_initial_states(true),
            Self::NbacRaynal => batch_receive::nbac_initial_states(),
        }
    }

    fn enabled_actions(self, cells: &[u8]) -> EnabledActions {
        match self {
            Self::TCommit => shared_memory_commit::tcommit_actions(cells),
            Self::TwoPhaseWithBackup => shared_memory_commit::backup_tm_actions(cells),
            Self::NbacGuerraoui => message_counters::nbac_actions(cells),
            Self::OneStepConsensus => message_counters::one_step_actions(cells),
            Self::AbaAsynByz => message_counters::aba_actions(cells, true),
            Self::AbaAsynByzWithoutFaults => message_counters::aba_actions(cells, false),
            Self::BcastFolklore => batch_receive::folklore_actions(cells),
            Self::BcastByz => batch_receive::byzantine_actions(cells),
            Self::NbacRaynal => batch_receive::nbac_actions(cells),
        }
    }

    /// Returns whether some resource manager has aborted and whether some has committed. Both are
    /// false for specifications without checked outputs.
    fn decided(self, cells: &[u8]) -> [bool; 2] {
        let has = |value: u8| cells[..shared_memory_commit::RM_COUNT].contains(&value);
        let has_outputs = matches!(self, Self::TCommit | Self::TwoPhaseWithBackup);
        [
            has_outputs && has(shared_memory_commit::ABORTED),
            has_outputs && has(shared_memory_commit::COMMITTED),
        ]
    }
}

/// Counts distinct and generated states as TLC does, without using the model checker. Generated
/// states are the initial states plus every evaluation of every action.
pub(crate) fn count_like_tlc(spec: TlaSpec) -> (u64, u64) {
    let mut known: HashSet<Cells> = spec.initial_states().iter().map(|one| padded(one)).collect();
    let mut worklist: Vec<Cells> = known.iter().copied().collect();
    let mut witnesses = known.len() as u64;
    while let Some(cells) = worklist.pop() {
        for (_, times, next) in spec.enabled_actions(&cells).all {
            witnesses += u64::from(times);
            if known.insert(next) {
                worklist.push(next);
            }
        }
    }
    (known.len() as u64, witnesses)
}

impl Protocol for TlaSpecInterpreter {
    type Problem = Consensus;
    type Config = TlaSpec;
    type Message = Value;
    type Timer = TlaActionId;
    type Stable = ();

    fn domain(_: &TlaSpec) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let all = cx.config.initial_states();
        let chosen = cx.choose(all.len() as u32) as usize;
        let new = Self { cells: padded(&all[chosen]) };
        new.update_timers(&[], cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, _: Value, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, action: TlaActionId, cx: &mut Context<'_, Self>) {
        let before = cx.config.enabled_actions(&self.cells);
        let mut taken = before.changes().filter(|(known, _)| *known == action);
        let Some((_, next)) = taken.next() else { return };
        let (had, has) = (cx.config.decided(&self.cells), cx.config.decided(next));
        for value in [1, 0] {
            if has[value] && !had[value] {
                cx.output(Value(value as u16));
            }
        }
        self.cells = *next;
        let mut running = before.timers();
        running.retain(|timer| *timer != action);
        self.update_timers(&running, cx);
    }
}

impl TlaSpecInterpreter {
    /// Cancels the `running` timers of disabled actions, and sets one for each newly enabled one.
    fn update_timers(&self, running: &[TlaActionId], cx: &mut Context<'_, Self>) {
        let enabled = cx.config.enabled_actions(&self.cells).timers();
        for timer in running.iter().filter(|timer| !enabled.contains(timer)) {
            cx.cancel_timer(*timer);
        }
        for timer in enabled.iter().filter(|timer| !running.contains(timer)) {
            cx.set_timer(*timer, 1);
        }
    }
}

/// Returns the model-checking problem for a ported TLA+ specification.
pub(crate) fn question(spec: &TlaSpec) -> NetworkQuestion<'_, TlaSpecInterpreter> {
    NetworkQuestion {
        group: Group { n: 1, f: 0 },
        config: spec,
        scope: SearchScope { timeouts_max: None, ..SearchScope::of(Links::Reliable) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new())],
        }],
        requirements: super::named(&["irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
