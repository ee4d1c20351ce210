//! The search by scenes (decision 0057). It keeps one run for each feature that it has seen, and
//! continues those that it has tried least (Go-Explore: Ecoffet et al. 2021).
//!
//! Runs are sorted into classes by what they have needed, and each class has its share of the work.
//! So the many runs with four requests do not crowd out the few with one.

use std::ops::ControlFlow::{Break, Continue};
use std::rc::Rc;

use indexmap::IndexMap;
use quorate_kernel::Process;

use rustc_hash::FxBuildHasher;

use crate::execution::{Execution, InitialConfig, LoggedStep};
use crate::job::{FoundBy, Job, JobResult, Method};
use crate::random::Random;
use crate::scene::{Class, End, Player, Run, mix};
use crate::schedule::Schedule;

/// The most scenes of a run.
const SCENES_MAX: u8 = 16;

/// The number of classes, and then of runs, among which the least tried is taken.
const TOURNAMENT: usize = 10;

/// Each request or round beyond so many halves the work of a class. A restart counts twice.
const SMALL_CLASS: u8 = 4;

/// A class with fewer features than this gets less work.
const FEW_FEATURES: u64 = 16;

/// What tells runs apart. The first two are for a broad search, and the others for a narrow one.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Feature {
    Observations,
    /// The rounds in which the observations have changed.
    Progress,
    /// What all nodes have stored.
    Disks,
    /// A lasting message of the first round, what its receiver has stored, and how many nodes have
    /// stored the same. So the message is kept waiting while its receiver changes.
    OldMessage,
}

/// The steps of one scene, and those before them.
struct Path {
    before: Option<Rc<Path>>,
    steps: Vec<LoggedStep>,
}

impl Path {
    fn steps(&self) -> Vec<LoggedStep> {
        let mut steps = self.before.as_ref().map_or_else(Vec::new, |before| before.steps());
        steps.extend_from_slice(&self.steps);
        steps
    }
}

struct Kept {
    run: Run,
    path: Rc<Path>,
}

/// A run that has some feature, and how often such a run was continued.
struct Cell {
    kept: Rc<Kept>,
    visits: u32,
}

/// The runs of one class by the values of one feature, and the work that they have had.
#[derive(Default)]
struct Archive {
    cells: IndexMap<u64, Cell, FxBuildHasher>,
    work: u64,
}

struct Search<'a> {
    player: Player<'a>,
    archives: IndexMap<(Class, Feature), Archive, FxBuildHasher>,

    scenes: u64,
}

/// Plays scenes until one violates safety, or the job's work is done.
pub(crate) fn search_scenes(job: &Job<'_>, method: Method) -> JobResult {
    let player = Player {
        execution: Execution::new(job),
        random: Random::new(job.seed),
        is_narrow: method == Method::NarrowScenes,
        lasting: [false; 256],
        steps: Vec::new(),
    };

    let mut search = Search { player, archives: IndexMap::default(), scenes: 0 };
    let mut found = search.start();
    while found.is_none() && search.work() < job.work && !(job.is_stopped)() {
        let ((archive, kept), before) = (search.draw(), search.work());
        found = search.go_on(kept);
        search.archives[archive].work += search.work() - before;
    }
    let Search { player: Player { mut execution, .. }, scenes, .. } = search;
    let finding = found.map(|(run, broken)| run.finding(&mut execution, broken, FoundBy::Scenes));
    let (work, cited) = (execution.transitions.work, execution.transitions.cited);
    JobResult { finding, work, scenes, cited, ..JobResult::default() }
}

impl Search<'_> {
    fn work(&self) -> u64 {
        self.player.execution.transitions.work
    }

    /// Boots the nodes, and makes the requests that must come first. Returns what `go_on` does.
    fn start(&mut self) -> Option<(Schedule, usize)> {
        let Player { execution, random, .. } = &mut self.player;
        let traitor = Process(random.below(execution.adversary.members.into()) as u16);
        let initial = Rc::new(InitialConfig::draw(execution, traitor, random));
        let may_be_late = execution.instance.plan_generator.late_requests;
        let (mut state, steps) = execution.boot(&initial, may_be_late, random);
        if let Some(requirement) = execution.unsafe_at(&mut state) {
            return Some((Schedule { initial, steps }, requirement));
        }
        self.keep(&Rc::new(Kept {
            run: Run::new(state),
            path: Rc::new(Path { before: None, steps }),
        }));
        None
    }

    /// Continues a run for a few scenes. Returns a schedule and the requirement that it violates.
    fn go_on(&mut self, mut kept: Rc<Kept>) -> Option<(Schedule, usize)> {
        let scenes = if self.player.is_narrow { 2 } else { self.player.random.pick(&[2, 3, 5]) };
        let last = kept.run.scenes + scenes;
        for _ in 0..2 * scenes {
            let (opening, mut run) = (self.player.draw_opening(&kept.run), kept.run.clone());
            let mut end = self.player.play(&mut run, opening);
            // Another node may be able to do it.
            if matches!(end, Break(End::Void)) {
                run = kept.run.clone();
                end = self.player.play(&mut run, opening);
            }
            let path =
                || Path { before: Some(Rc::clone(&kept.path)), steps: self.player.steps.clone() };
            match end {
                Break(End::Void) => continue,
                Break(End::Unsafe(requirement)) => {
                    return Some((
                        Schedule { initial: run.state.initial, steps: path().steps() },
                        requirement,
                    ));
                }
                Continue(()) => kept = Rc::new(Kept { run, path: Rc::new(path()) }),
            }
            self.scenes += 1;
            if kept.run.scenes < SCENES_MAX {
                self.keep(&kept);
            }
            if kept.run.scenes == last {
                break;
            }
        }
        None
    }

    /// Returns the index of an archive that has had less than its share, and a little tried run.
    fn draw(&mut self) -> (usize, Rc<Kept>) {
        let Self { player: Player { random, is_narrow, .. }, archives, .. } = self;
        let load = |at: &usize| {
            let ((class, feature), Archive { cells, work }) =
                (archives.keys()[*at], &archives[*at]);
            let needs = class.requests + class.rounds + 2 * class.restarts;
            let halvings = needs.saturating_sub(SMALL_CLASS + u8::from(class.has_stale_output))
                + 2 * u8::from(feature == Feature::Disks)
                + 2 * u8::from(feature == Feature::OldMessage && !class.has_stale_output)
                    * class.rounds.saturating_sub(3)
                + u8::from(*is_narrow) * (2 * class.requests).saturating_sub(3);
            let size = if class.has_stale_output { FEW_FEATURES } else { cells.len() as u64 };
            (u128::from(work + 1_000) << halvings) / u128::from(size.min(FEW_FEATURES))
        };
        let mut drawn = |count: usize| [(); TOURNAMENT].map(|()| random.below(count)).into_iter();
        let archive = drawn(archives.len()).min_by_key(load).unwrap_or_default();
        let cells = &mut archives[archive].cells;
        // A narrow search continues a run half as often for each scene that it costs.
        let load = |at: &usize| {
            let Cell { kept, visits } = &cells[*at];
            (u128::from(*visits) + 8).pow(2) << if *is_narrow { kept.run.cost.min(60) } else { 0 }
        };
        let at = drawn(cells.len()).min_by_key(load).unwrap_or_default();
        cells[at].visits += 1;
        (archive, Rc::clone(&cells[at].kept))
    }

    /// Keeps a run for each feature that no simpler run has. Sometimes it also replaces one that is
    /// about as simple, since a feature does not show all that matters.
    fn keep(&mut self, kept: &Rc<Kept>) {
        let (run, slack) = (&kept.run, if self.player.is_narrow { 1 } else { 2 });
        for (feature, value) in self.features(run) {
            self.player.execution.transitions.work += 2;
            let cells = &mut self.archives.entry((run.class, feature)).or_default().cells;
            let cell =
                cells.entry(value).or_insert_with(|| Cell { kept: Rc::clone(kept), visits: 0 });
            let known = cell.kept.run.cost;
            if run.cost < known || run.cost <= known + slack && self.player.random.chance(1) {
                cell.kept = Rc::clone(kept);
            }
        }
    }

    fn features(&mut self, Run { state, progress, first_round, .. }: &Run) -> Vec<(Feature, u64)> {
        if !self.player.is_narrow {
            return vec![
                (Feature::Observations, state.observations.into()),
                (Feature::Progress, *progress),
            ];
        }

        let stored = state.nodes.iter().map(|node| {
            mix(self.player.execution.transitions.stored(node.local).into(), node.round.into())
        });
        let stored = Vec::from_iter(stored);
        let old = state
            .network
            .iter()
            .filter(|message| message.round <= *first_round && self.player.is_lasting(message));
        let old = old.map(|one| {
            let own = stored[usize::from(one.to)];
            let copies = stored.iter().filter(|other| **other == own).count() as u64;
            (Feature::OldMessage, mix(mix(own, one.message.into()), copies))
        });
        old.chain([(Feature::Disks, stored.iter().copied().fold(0, u64::wrapping_add))]).collect()
    }
}
