//! Proves the monotone requirements for any number of ballots (decision 0064).
//!
//! If a protocol is *communication-closed*, the steps of each run can be sorted by their ballots,
//! and every process ends in the same state (Elrad, Francez 1982). The steps of one ballot are a
//! *layer*. The search explores one layer, forgets its messages, and numbers the old ballots by
//! their rank. What is left is a *cut*: a set of states between two ballots. The search repeats
//! that until no cut is new. On the way it checks that the handlers are closed:
//!
//! 1. A process that has acted in a ballot is not changed by a message of an earlier one.
//! 2. It sends no message of an earlier ballot, except as an answer to one, and opens none.
//! 3. It keeps boundedly many ballots.
//! 4. It only copies and compares them, and draws at most one new ballot in a step.
//!
//! A step that breaks one of these conditions is an *obstacle*, and there is then no proof.
//! Decision 0069 lists each place where a step is dropped or merged, with the reason.
//!
//! This file makes one search after another, until one of them gives an answer. Its terms are:
//!
//! - An *agent* is a process, or one *part* of a process that shares no variable with the rest.
//! - The *pattern* of a message is that message up to the numbers of its ballots. Patterns stand
//!   for the forgotten messages. A search that learns of one too late is *outdated*.
//! - A search may have more runs than the protocol, which cannot make a proof false. So a state
//!   that violates a requirement is only an *alarm*, until a run with real ballots confirms it.
//! - The search *serves* the requirements that it can decide. A set of requirements is a `u64`, in
//!   which bit k stands for requirement k.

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
use self::patterns::PatternKind;
use self::report::{Interruption, Result};
use self::representatives::Representatives;
use self::system::{Blueprint, System};
use super::antichain::Alarm;
use super::items::ItemId;
use super::limits::Work;
use super::{Question, provable_requirements, served_requirements, trusts_declaration};
use crate::SearchProgress;
use crate::network::global_state_encoding::members;
use crate::network::protocol::final_report::complete_findings;
use crate::network::question::ballots::{BallotFindings, Reason};
use crate::network::question::findings::{SaturationStats, SearchFindings};
use crate::network::question::scope::{ANY, InitialConfig, SearchScope};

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

/// Which runs a search adds to the real ones, in order to have fewer states. An agent that *takes
/// back* a step returns to its state before, while the messages of the step stay.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Widening {
    /// An agent may take back a step that has stored nothing, or that adds nothing of the ballot.
    Volatile,
    /// An agent may take back only the second kind of step.
    Timeless,
    /// No step is taken back.
    None,
}

/// Returns a question that has all runs of the one `asked`, so that a proof of it answers that too.
///
/// Sorting a run by ballots changes the order of its events, and a cut counts none of them. So the
/// result has any number of timeouts and rounds, any number of restarts if there are some, and
/// requests at any time.
fn generalised<'q>(
    asked: &Question<'q>,
    is_widened: bool,
    queues_self_messages: bool,
) -> Question<'q> {
    let mut scope =
        SearchScope { is_widened, rounds: None, timeouts_max: None, ..asked.scope.clone() };
    if scope.restarts.min(scope.crashes) > 0 {
        scope.crashes = ANY;
        scope.restarts = ANY;
    } else {
        scope.restarts = 0;
    }

    // A message to oneself that travels like any other may still arrive at once.
    if queues_self_messages {
        scope.own_messages_max = 0;
    }

    // The first field of a queue is the number of its requests that precede all other events.
    let at_any_time = |config: &InitialConfig<_>| InitialConfig {
        requests: config.requests.iter().map(|(_, queue)| (0, queue.clone())).collect(),
        ..config.clone()
    };
    let initial_configs = asked.initial_configs.iter().map(at_any_time).collect();
    Question { scope, initial_configs, requirements: asked.requirements.clone(), ..*asked }
}

/// The searches for one question, from the coarsest to the finest that is needed.
struct Prover<'q> {
    asked: &'q Question<'q>,
    /// The [`generalised`] questions, first by `is_widened` and then by `queues_self_messages`.
    /// They are made in advance, because each search borrows one.
    questions: &'q [[Question<'q>; 2]; 2],
    options: BallotOptions,
    /// The work of all searches so far. They share one limit.
    work: Work<'q>,
    served: u64,
    /// The requirements with an alarm that could not be made a real run.
    alarms: u64,
    /// How a process is divided into agents, or `None` while it is searched as a whole.
    parts: Option<Parts>,
    /// Whether a message to oneself travels like any other, and is not handled in the same step.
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
        served: served_requirements(question),
        alarms: 0,
        parts: None,
        queues_self_messages: question.scope.own_messages_max == 0,
        widening: if question.scope.is_widened { Widening::Volatile } else { Widening::Timeless },
    };

    let mut findings = prover.search_until_answered();
    let stats = findings.saturation.get_or_insert_default();
    stats.work = prover.work.done;
    stats.alarms = prover.alarms;
    findings
}

impl<'q> Prover<'q> {
    /// Repeats the search, each time with what the last one has learned, until there is a proof, a
    /// violation, an obstacle that cannot be avoided, or no work left.
    ///
    /// Nothing of an interrupted search counts as proved. Each repetition serves fewer
    /// requirements, adds fewer runs, or knows more about the parts of a process.
    fn search_until_answered(&mut self) -> SearchFindings {
        loop {
            match self.search() {
                Ok(findings) => return findings,
                Err(Interruption::Stopped(reason)) => {
                    return SearchFindings { stopped: Some(reason), ..Default::default() };
                }
                Err(Interruption::Unserved(requirement)) => self.served &= !(1 << requirement),
                Err(Interruption::NewParts | Interruption::Outdated) => {}
                Err(Interruption::Obstacle(obstacle)) => {
                    // A missing state shows that the proof is wrong, which no retry may hide.
                    if obstacle.reason == Reason::LacksState || !self.separate() {
                        let obstacle = Some(*obstacle);
                        let ballots = Some(BallotFindings { obstacle, ..Default::default() });
                        return SearchFindings { ballots, ..Default::default() };
                    }
                }
            }
        }
    }

    /// Lets a process do less in one step, and divides it into parts where its steps allow that.
    /// Returns false if both have been done before.
    ///
    /// Neither loses a run, and both can remove an obstacle. For example, a proposer may then
    /// finish its ballot after the acceptor in the same process has promised a later one.
    fn separate(&mut self) -> bool {
        let mut has_changed = false;
        if self.parts.is_none() && AnyProtocol::has_footprints(self.asked.config) {
            self.parts = Some(Parts::default());
            has_changed = true;
        }
        if !self.queues_self_messages {
            self.queues_self_messages = true;
            has_changed = true;
        }
        has_changed
    }

    /// Returns the generalised question for the current settings.
    fn question(&self) -> &'q Question<'q> {
        let [exact, widened] = self.questions;
        let [immediate, queued] = if self.widening == Widening::Volatile { widened } else { exact };
        if self.queues_self_messages { queued } else { immediate }
    }

    /// Makes one search with the current settings. It is `Outdated` if a finer one has to follow.
    fn search(&mut self) -> Result<SearchFindings> {
        let blueprint = Blueprint {
            question: self.question(),
            served: self.served,
            parts: self.parts.clone(),
            entries: self.options.entries,
        };

        // The work and the parts that a system has learned are kept even if it fails, because the
        // next search goes on from them.
        let mut real = System::real(blueprint, self.work.clone());
        let sampled = random_runs::sample_messages(&mut real, self.options.seed);
        self.keep_progress_of(&real);

        let system = System::in_current_ballot(real.blueprint.clone(), self.work.clone());
        let mut knowledge = Knowledge::new(system);
        let result = self.search_with(&mut knowledge, &real, &sampled?);
        self.keep_progress_of(&knowledge.system);
        result
    }

    fn keep_progress_of(&mut self, system: &System<'q>) {
        self.work.done = system.graph.work.done;
        self.parts.clone_from(&system.blueprint.parts);
    }

    /// Searches for all cuts, and begins again until a search ends without being outdated.
    ///
    /// `sampled` are messages of the system `real`. Knowing their patterns early saves restarts.
    /// The proof does not rely on the sample, because it lists every pattern that it meets.
    fn search_with(
        &mut self,
        knowledge: &mut Knowledge<'q>,
        real: &System<'q>,
        sampled: &[ItemId],
    ) -> Result<SearchFindings> {
        for &message in sampled {
            let message = knowledge.system.adopt_item(real, message);
            knowledge.add_pattern(message, PatternKind::Sent)?;
        }

        let mut representatives = Representatives::default();
        loop {
            let mut search = CutSearch::new(knowledge, &mut representatives, self.takes_back());
            match search.run() {
                Ok(None) => return self.conclude(&mut search),
                Ok(Some(alarm)) => return self.examine(&mut search, alarm),
                Err(Interruption::Outdated) => {}
                Err(interruption) => return Err(interruption),
            }
        }
    }

    /// Returns true if an agent may take back a step that adds nothing of the ballot.
    fn takes_back(&self) -> bool {
        self.widening != Widening::None
    }

    /// Reacts to an alarm. If it may be due to widening, the next search adds fewer runs. Otherwise
    /// the findings have a counterexample if a real run shows one, and never a proof.
    fn examine(&mut self, search: &mut CutSearch<'_, 'q>, alarm: Alarm) -> Result<SearchFindings> {
        if self.takes_back() {
            self.widening = match self.widening {
                Widening::Volatile => Widening::Timeless,
                Widening::Timeless | Widening::None => Widening::None,
            };
            return Err(Interruption::Outdated);
        }

        // The real run is one of whole processes, in the model that the user has asked about.
        let segments = search.segments_to(alarm.state)?;
        let blueprint =
            Blueprint { question: self.asked, served: self.served, parts: None, entries: u16::MAX };
        let mut real = System::real(blueprint, self.unlimited_work());
        let mut run = RealRun::follow(&mut real, search.system(), &segments)?;

        let mut paths = Vec::new();
        for requirement in members(alarm.violated) {
            if let Some(path) = run.violation(requirement)? {
                paths.push((requirement, false, path));
            }
        }

        let mut findings = SearchFindings::default();
        if paths.is_empty() {
            self.alarms |= alarm.violated;
        } else {
            findings.explored = search.layers.explored;
            let checked = real.graph.checked_histories();
            complete_findings(&mut real.graph.interner, &mut findings, paths, &checked);
        }
        findings.ballots = Some(BallotFindings::default());
        Ok(findings)
    }

    /// Returns a count of work for what follows a finished search, and must not be given up.
    fn unlimited_work(&self) -> Work<'q> {
        let mut work = self.work.clone();
        work.done = 0;
        work.max = u64::MAX;
        work
    }

    /// Completes a search that has found all cuts and no alarm: tests it by random runs, checks the
    /// protocol's lemmas on it, and describes the proof.
    fn conclude(&mut self, search: &mut CutSearch<'_, 'q>) -> Result<SearchFindings> {
        assert!(!search.knowledge().is_outdated, "an outdated search lacks steps");

        // A finished proof must not be lost because its tests exceed the limit on work.
        search.system().graph.work.max = u64::MAX;
        let blueprint = search.system().blueprint.clone();

        // The certificate comes first, since the tests add states that are no part of the proof.
        let mut certificate = None;
        if self.options.has_certificate {
            certificate =
                Some(search.certificate(self.queues_self_messages, self.takes_back()).into());
        }
        let fired_rules = search.record_coverage()?;

        let mut real = System::real(blueprint, self.unlimited_work());
        let mut lemmas = Lemmas::of(self.asked.config);
        let tests = search.test_by_random_runs(&mut real, &mut lemmas, self.options.seed)?;
        search.check_lemmas(&mut lemmas)?;
        search.system().graph.work.done += real.graph.work.done;

        let ballots = BallotFindings {
            obstacle: None,
            cuts: search.cuts.list.iter().filter(|cut| !cut.is_dropped).count() as u64,
            parts: usize::from(search.system().agents() / search.system().processes()),
            queues_self_messages: self.queues_self_messages,
            lemmas: lemmas.results(),
            runs: tests.runs,
            ballots_in_a_run: tests.most_ballots,
            certificate,
        };
        let stats = SaturationStats {
            holding: provable_requirements(self.asked, self.served),
            limits_retries: search.system().exceeds_retries,
            trusts_declaration: trusts_declaration(self.asked, self.served),
            ..SaturationStats::default()
        };
        let mut findings = SearchFindings {
            explored: search.layers.explored,
            saturation: Some(stats),
            fired_rules,
            ballots: Some(ballots),
            ..Default::default()
        };

        let Knowledge { system, tested, .. } = search.knowledge();
        findings.cut_off.entries = system.exceeds_entries;
        let checked = system.graph.checked_histories();
        complete_findings(&mut system.graph.interner, &mut findings, Vec::new(), &checked);
        findings.tested |= *tested;

        // The served requirements are decided by their facts, and need no search for fair cycles.
        findings.liveness_requirements &= !self.served;
        Ok(findings)
    }
}
