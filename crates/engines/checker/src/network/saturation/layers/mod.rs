//! Proves the monotone requirements for any number of ballots (decision 0064).
//!
//! If a protocol is *communication-closed*, the steps of each run can be sorted by their ballots,
//! and every process ends in the same state (Elrad, Francez 1982). The steps of one ballot are a
//! *layer*. The search saturates one layer, forgets its messages, and numbers the old ballots by
//! their rank. It repeats that until no state between two layers is new. On the way it checks that
//! the handlers are closed:
//!
//! 1. A process that has acted in a ballot is not changed by a message of an earlier one.
//! 2. It sends no message of an earlier ballot, except as an answer to one, and opens none.
//! 3. It keeps boundedly many ballots.
//! 4. It only copies and compares them, and draws at most one new ballot in a step.
//!
//! Decision 0069 lists each place where a step is dropped or merged, with the reason.

mod certificate;
mod counterexample;
mod cuts;
mod draws;
mod layer;
mod lemmas;
mod numbering;
mod obstacle;
mod parts;
mod patterns;
mod random_runs;
mod report;
mod representatives;
mod responses;
mod shortcuts;
mod system;
pub(crate) mod verify;

use quorate_kernel::Protocol;
use quorate_kernel::any::AnyProtocol;

use self::counterexample::RealRun;
use self::cuts::CutSearch;
use self::layer::Knowledge;
use self::lemmas::Lemmas;
use self::parts::Parts;
use self::report::{Interruption, Result};
use self::representatives::Representatives;
use self::system::{Blueprint, System};
use super::limits::Work;
use crate::SearchProgress;
use crate::network::global_state_encoding::members;
use crate::network::protocol::final_report::complete_findings;
use crate::network::question::ballots::{BallotFindings, Reason};
use crate::network::question::findings::{SaturationStats, SearchFindings};
use crate::network::question::scope::{ANY, InitialConfig, NetworkQuestion, SearchScope};

type Question<'q> = NetworkQuestion<'q, AnyProtocol>;

/// The options of a search for any number of ballots.
#[derive(Clone, Copy, Debug)]
pub struct BallotOptions {
    /// The most entries in a log.
    pub entries: u16,
    /// The seed of the random runs that test a proof.
    pub seed: u64,
    /// Whether the findings are to have the certificate of a proof.
    pub has_certificate: bool,
}

/// How many runs a search adds to the real ones, in order to have fewer states.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Widening {
    /// An agent may take back a step that has stored nothing, or that adds nothing of the ballot.
    Volatile,
    /// An agent may take back only the second kind of step.
    Timeless,
    None,
}

/// Returns a question that has all runs of the given one: any timeouts, any restarts if there are
/// some, and requests at any time.
fn generalised<'q>(
    question: &Question<'q>,
    is_widened: bool,
    queues_self_messages: bool,
) -> Question<'q> {
    let own = &question.scope;
    let has_restarts = own.restarts.min(own.crashes) > 0;
    let scope = SearchScope {
        is_widened,
        rounds: None,
        timeouts_max: None,
        crashes: if has_restarts { ANY } else { own.crashes },
        restarts: if has_restarts { ANY } else { 0 },
        own_messages_max: if queues_self_messages { 0 } else { own.own_messages_max },
        ..own.clone()
    };
    let at_any_time = |config: &InitialConfig<_>| InitialConfig {
        requests: config.requests.iter().map(|(_, all)| (0, all.clone())).collect(),
        ..config.clone()
    };
    let initial_configs = question.initial_configs.iter().map(at_any_time).collect();
    Question { scope, initial_configs, requirements: question.requirements.clone(), ..*question }
}

/// The searches for one question, from the coarsest to the finest that is needed.
struct Prover<'q> {
    asked: &'q Question<'q>,
    /// The generalised questions, by whether they are widened and queue messages to oneself.
    questions: &'q [[Question<'q>; 2]; 2],
    options: BallotOptions,
    work: Work<'q>,
    served: u64,
    /// The requirements with an alarm that could not be made a real run.
    alarms: u64,
    parts: Option<Parts>,
    queues_self_messages: bool,
    widening: Widening,
}

/// Searches for violations of the monotone requirements, in runs with any number of ballots.
pub(crate) fn prove(
    question: &Question<'_>,
    options: BallotOptions,
    progress: &SearchProgress,
) -> SearchFindings {
    let questions = [false, true]
        .map(|is_widened| [false, true].map(|queues| generalised(question, is_widened, queues)));
    let mut prover = Prover {
        asked: question,
        questions: &questions,
        options,
        work: Work::new(question, progress),
        served: super::served(question),
        alarms: 0,
        parts: None,
        queues_self_messages: question.scope.own_messages_max == 0,
        widening: if question.scope.is_widened { Widening::Volatile } else { Widening::Timeless },
    };
    let mut found = loop {
        let obstacle = match prover.search() {
            Ok(found) => break found,
            Err(Interruption::Stopped(reason)) => {
                break SearchFindings { stopped: Some(reason), ..Default::default() };
            }
            Err(Interruption::Obstacle(obstacle)) => *obstacle,
            Err(Interruption::Unserved(requirement)) => {
                prover.served &= !(1 << requirement);
                continue;
            }
            Err(Interruption::NewParts | Interruption::Outdated) => continue,
        };
        if obstacle.reason == Reason::LacksState || !prover.separate() {
            let ballots = Some(BallotFindings { obstacle: Some(obstacle), ..Default::default() });
            break SearchFindings { ballots, ..Default::default() };
        }
    };
    let stats = found.saturation.get_or_insert(SaturationStats::default());
    (stats.work, stats.alarms) = (prover.work.done, prover.alarms);
    found
}

impl<'q> Prover<'q> {
    /// Lets a process do less in one step, and divides it into parts where its steps allow that.
    /// Returns false if that has been done.
    fn separate(&mut self) -> bool {
        let has_parts = self.parts.is_none() && AnyProtocol::has_footprints(self.asked.config);
        self.parts = self.parts.take().or_else(|| has_parts.then(Parts::default));
        !std::mem::replace(&mut self.queues_self_messages, true) || has_parts
    }

    /// Makes one search. It is `Outdated` if a finer one has to follow.
    fn search(&mut self) -> Result<SearchFindings> {
        let by_widening = &self.questions[usize::from(self.widening == Widening::Volatile)];
        let blueprint = Blueprint {
            question: &by_widening[usize::from(self.queues_self_messages)],
            served: self.served,
            parts: self.parts.clone(),
            entries: self.options.entries,
        };
        let mut real = System::real(blueprint, self.work.clone());
        let messages = random_runs::sample_messages(&mut real, self.options.seed);
        (self.work.done, self.parts) = (real.graph.work.done, real.blueprint.parts.clone());
        let mut known =
            Knowledge::new(System::in_current_ballot(real.blueprint.clone(), self.work.clone()));
        let found = messages.and_then(|messages| self.search_with(&mut known, &real, &messages));
        (self.work.done, self.parts) = (known.system.graph.work.done, known.system.blueprint.parts);
        found
    }

    /// Searches with the patterns of some messages of a real system, until nothing is outdated.
    fn search_with(
        &mut self,
        known: &mut Knowledge<'q>,
        real: &System<'q>,
        messages: &[u32],
    ) -> Result<SearchFindings> {
        for message in messages {
            let message = known.system.adopt_item(real, *message);
            known.add_pattern(message, |patterns| &mut patterns.all)?;
        }
        let mut representatives = Representatives::default();
        loop {
            let mut search =
                CutSearch::new(known, &mut representatives, self.widening < Widening::None);
            return match search.run() {
                Err(Interruption::Outdated) => continue,
                Err(other) => Err(other),
                Ok(Some((state, violated))) => self.confirm(&mut search, state, violated),
                Ok(None) => self.conclude(&mut search),
            };
        }
    }

    /// Returns a real run for an alarm. If it has none, the next search adds fewer runs, or leaves
    /// out the requirements.
    fn confirm(
        &mut self,
        search: &mut CutSearch<'_, 'q>,
        state: u32,
        violated: u64,
    ) -> Result<SearchFindings> {
        if self.widening == Widening::None {
            let segments = search.segments_to(state)?;
            let blueprint = Blueprint {
                question: self.asked,
                served: self.served,
                parts: None,
                entries: u16::MAX,
            };
            let mut real = System::real(blueprint, self.unlimited_work());
            let (mut run, mut paths) =
                (RealRun::follow(&mut real, search.system(), &segments)?, Vec::new());
            for requirement in members(violated) {
                paths.extend(run.violation(requirement)?.map(|path| (requirement, false, path)));
            }
            if !paths.is_empty() {
                let mut found =
                    SearchFindings { explored: search.search.explored, ..Default::default() };
                let checked = real.graph.checked_histories();
                complete_findings(&mut real.graph.interner, &mut found, paths, &checked);
                return Ok(SearchFindings { ballots: Some(BallotFindings::default()), ..found });
            }
        }
        match self.widening {
            Widening::Volatile => self.widening = Widening::Timeless,
            Widening::Timeless => self.widening = Widening::None,
            Widening::None => {
                self.alarms |= violated;
                return Ok(SearchFindings {
                    ballots: Some(BallotFindings::default()),
                    ..Default::default()
                });
            }
        }
        Err(Interruption::Outdated)
    }

    /// Returns a count of work for what follows a finished search, and must not be given up.
    fn unlimited_work(&self) -> Work<'q> {
        let mut work = self.work.clone();
        (work.done, work.max) = (0, u64::MAX);
        work
    }

    /// Tests a proof by random runs, checks the lemmas on it, and describes it.
    fn conclude(&mut self, search: &mut CutSearch<'_, 'q>) -> Result<SearchFindings> {
        search.system().graph.work.max = u64::MAX;
        let blueprint = search.system().blueprint.clone();
        let certificate = self.options.has_certificate.then(|| {
            search.certificate(self.queues_self_messages, self.widening < Widening::None).into()
        });
        let fired_rules = search.cover()?;
        let mut real = System::real(blueprint, self.unlimited_work());
        let mut lemmas = Lemmas::of(self.asked.config);
        let (runs, ballots_in_a_run) = search.test(&mut real, &mut lemmas, self.options.seed)?;
        let (system, cuts) = (&mut search.search.closures.graph.known.system, &search.cuts);
        for cut in cuts.all.iter().skip(1).filter(|cut| !cut.is_dropped) {
            lemmas.check(system, &Vec::from_iter(cut.sets.iter().map(|set| cuts.set(*set))))?;
        }
        system.graph.work.done += real.graph.work.done;
        let ballots = BallotFindings {
            obstacle: None,
            cuts: search.cuts.all.iter().filter(|cut| !cut.is_dropped).count() as u64,
            parts: usize::from(system.agents() / system.processes()),
            queues_self_messages: self.queues_self_messages,
            lemmas: lemmas.results(),
            runs,
            ballots_in_a_run,
            certificate,
        };
        let requirements = &self.asked.requirements;
        // The monitors that were not run might panic too.
        let is_complete = self.served.count_ones() as usize == requirements.len();
        let stats = SaturationStats {
            holding: self.served
                & !if is_complete { 0 } else { self.asked.implicit_requirements() },
            limits_retries: system.exceeds_retries,
            trusts_declaration: members(self.served).any(|at| !requirements[at].is_standard()),
            ..SaturationStats::default()
        };
        let (explored, saturation) = (search.search.explored, Some(stats));
        let mut found = SearchFindings {
            explored,
            saturation,
            fired_rules,
            ballots: Some(ballots),
            ..Default::default()
        };
        found.cut_off.entries = system.exceeds_entries;
        let checked = system.graph.checked_histories();
        complete_findings(&mut system.graph.interner, &mut found, Vec::new(), &checked);
        found.liveness_requirements &= !self.served;
        found.tested |= search.search.closures.graph.known.tested;
        Ok(found)
    }
}
