//! Makes one search for all ballots after another, until one of them gives an answer.
//!
//! An *approach* says how the processes are divided into agents. The first that gives a proof or a
//! real counterexample ends the work. They go from the one with the fewest runs to the one that
//! accepts the most protocols. Within an approach, the search is repeated with what it has learned.
//!
//! - A search may have more runs than the protocol, which cannot make a proof false. So a state
//!   that violates a requirement is only an *alarm*, until a run with real ballots confirms it.
//! - The search *serves* the requirements that it can decide. A set of requirements is a `u64`, in
//!   which bit k stands for requirement k.
//! - The *sample* is some random runs of whole processes. It only helps to guess.

use quorate_kernel::Protocol;
use quorate_kernel::any::{AnyMessage, AnyProtocol};

use super::counterexample::RealRun;
use super::cuts::{CutSearch, Violation};
use super::division::{AGENTS_MAX, Division, FIELDS};
use super::explanation::Explainer;
use super::invariants::{invariant_of, state_invariants, variables_read};
use super::layer::Knowledge;
use super::lemmas::Lemmas;
use super::numbering::BALLOTS_MAX;
use super::patterns::PatternKind;
use super::random_runs::Sample;
use super::report::{Blocked, Interruption, Result};
use super::representatives::Representatives;
use super::system::{Blueprint, System};
use super::{BallotOptions, Questions};
use crate::network::global_state_encoding::members;
use crate::network::protocol::final_report::complete_findings;
use crate::network::question::ballots::{BallotFindings, Reason, Unserved};
use crate::network::question::findings::{SaturationStats, SearchFindings};
use crate::network::saturation::limits::Work;
use crate::network::saturation::{Question, provable_requirements, served_requirements};
use crate::{SearchProgress, StopReason};

/// The work of all searches that replay a proposer without tables, which is that of a few seconds.
/// Such a part has very many states if it does not ignore old messages, and is then mostly wrong.
const REPLAYED_PROPOSER_WORK: u64 = 100_000_000;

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

/// How the processes are divided (see [`Division`]).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Dividing {
    Not,
    Exactly,
    Loosely,
    /// Loosely, but each message goes to a part that owns some of what it reads.
    LooselyInOrder,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Approach {
    dividing: Dividing,
    /// Whether a message to oneself travels like any other, and is not handled in the same step.
    /// That only adds runs, because it may still arrive at once. It lets a proposer finish its
    /// ballot after the acceptor in the same process has promised a later one.
    queues_self_messages: bool,
}

/// An obstacle, with the search that has met it.
struct Refusal<'q> {
    blocked: Blocked,
    blueprint: Blueprint<'q>,
    approach: Approach,
}

/// How an approach has ended.
enum Ending {
    Answered(Box<SearchFindings>),
    /// Another approach may do better.
    Failed,
}

pub(super) struct Prover<'q> {
    asked: &'q Question<'q>,
    questions: &'q Questions<'q>,
    options: BallotOptions,
    /// The work of all searches so far. They share one limit.
    work: Work<'q>,
    /// The requirements that are judged by facts, and the invariants over states.
    served: u64,
    invariants: u64,
    /// Those of the served requirements whose facts are kept after their ballot.
    lasting: u64,
    /// The requirements that have been given up, each with the reason.
    unserved: Vec<(usize, Unserved)>,
    /// The requirements with an alarm that could not be made a real run.
    alarms: u64,
    /// The samples with messages to oneself that arrive at once, and with those that travel.
    samples: [Option<Sample<'q>>; 2],
    /// The obstacle that is the most likely to help the author of the protocol.
    refusal: Option<Refusal<'q>>,
    /// Whether a loose approach has used an unordered message.
    has_tried_unordered: bool,
    /// What is left of [`REPLAYED_PROPOSER_WORK`].
    proposer_work_left: u64,

    // The other fields belong to the current approach.
    approach: Approach,
    /// How the processes are divided into agents, or `None` while they are searched as a whole.
    pub(super) division: Option<Division>,
    widening: Widening,
    /// Whether a part is replayed that draws ballots, and has no table.
    replays_proposer: bool,
}

impl<'q> Prover<'q> {
    pub(super) fn new(
        asked: &'q Question<'q>,
        questions: &'q Questions<'q>,
        options: BallotOptions,
        progress: &'q SearchProgress,
    ) -> Self {
        let queues_self_messages = asked.scope.own_messages_max == 0;
        Self {
            asked,
            questions,
            options,
            work: Work::new(asked, progress),
            served: served_requirements(questions.get(false, false)),
            invariants: state_invariants(asked),
            lasting: 0,
            unserved: Vec::new(),
            alarms: 0,
            samples: [None, None],
            refusal: None,
            has_tried_unordered: false,
            proposer_work_left: REPLAYED_PROPOSER_WORK,
            replays_proposer: false,
            approach: Approach { dividing: Dividing::Not, queues_self_messages },
            division: None,
            widening: Widening::None,
        }
    }

    /// Returns a proof, a violation, an obstacle that no approach avoids, or the reason to stop.
    pub(super) fn prove(&mut self) -> SearchFindings {
        let mut findings = match self.try_approaches() {
            Ok(Some(findings)) => findings,
            Ok(None) => self.refuse(),
            Err(reason) => {
                // What the search was trying to get round is then the best hint that it can give.
                let is_getting_round = self.refusal.as_ref().is_some_and(|refusal| {
                    refusal.approach.dividing == Dividing::Loosely && reason == StopReason::Time
                });
                let findings = if is_getting_round { self.refuse() } else { Default::default() };
                SearchFindings { stopped: Some(reason), ..findings }
            }
        };

        let stats = findings.saturation.get_or_insert_default();
        stats.work = self.work.done;
        stats.alarms = self.alarms;
        if let Some(ballots) = &mut findings.ballots {
            ballots.unserved.clone_from(&self.unserved);
        }
        findings
    }

    fn try_approaches(&mut self) -> std::result::Result<Option<SearchFindings>, StopReason> {
        let as_asked = self.approach.queues_self_messages;
        let mut approaches = vec![(Dividing::Not, as_asked)];
        if AnyProtocol::has_footprints(self.asked.config) {
            approaches.extend([(Dividing::Exactly, true), (Dividing::Loosely, true)]);
            approaches.extend([(Dividing::LooselyInOrder, true), (Dividing::Loosely, as_asked)]);
        } else {
            approaches.push((Dividing::Not, true));
        }

        let mut tried = Vec::new();
        for (dividing, queues_self_messages) in approaches {
            self.approach = Approach { dividing, queues_self_messages };
            let is_repetition = dividing == Dividing::LooselyInOrder && !self.has_tried_unordered;
            if is_repetition || tried.contains(&self.approach) {
                continue;
            }
            tried.push(self.approach);

            if let Ending::Answered(findings) = self.follow_approach()? {
                return Ok(Some(*findings));
            }
        }
        Ok(None)
    }

    /// Repeats the search of the current approach, each time with what the last one has learned.
    ///
    /// Nothing of an interrupted search counts as proved. Each repetition serves fewer
    /// requirements, adds fewer runs, or knows more about the parts of a process.
    fn follow_approach(&mut self) -> std::result::Result<Ending, StopReason> {
        self.division = None;
        self.replays_proposer = false;
        self.widening =
            if self.asked.scope.is_widened { Widening::Volatile } else { Widening::Timeless };

        loop {
            match self.search() {
                Ok(Some(findings)) => return Ok(Ending::Answered(Box::new(findings))),
                Ok(None) | Err(Interruption::TooLoose) => return Ok(Ending::Failed),
                Err(Interruption::Stopped(StopReason::TooManySilentSteps)) if self.is_loose() => {
                    return Ok(Ending::Failed);
                }
                Err(Interruption::Stopped(reason)) => return Err(reason),
                Err(Interruption::Unserved(requirement, why)) => {
                    self.give_up(requirement, why);
                    if self.is_pointless_without(0) {
                        let ballots = Some(BallotFindings::default());
                        let findings = SearchFindings { ballots, ..Default::default() };
                        return Ok(Ending::Answered(Box::new(findings)));
                    }
                }
                Err(Interruption::NewParts | Interruption::Outdated) => {}
                Err(Interruption::Obstacle(blocked)) => {
                    // A missing state shows that the proof is wrong, which no retry may hide.
                    if blocked.obstacle.reason == Reason::LacksState {
                        let ballots = BallotFindings {
                            obstacle: Some(blocked.obstacle),
                            ..Default::default()
                        };
                        let findings =
                            SearchFindings { ballots: Some(ballots), ..Default::default() };
                        return Ok(Ending::Answered(Box::new(findings)));
                    }
                    self.note_refusal(*blocked);
                    return Ok(Ending::Failed);
                }
            }
        }
    }

    fn is_loose(&self) -> bool {
        matches!(self.approach.dividing, Dividing::Loosely | Dividing::LooselyInOrder)
    }

    /// Returns true if only the absence of panics would be left to prove without these
    /// requirements.
    fn is_pointless_without(&self, requirements: u64) -> bool {
        (self.served | self.invariants) & !requirements & !self.asked.implicit_requirements() == 0
    }

    /// Stops serving a requirement, unless it is enough to keep its facts for ever.
    fn give_up(&mut self, requirement: usize, why: Unserved) {
        let bit = 1 << requirement;
        let is_own = invariant_of(self.asked, requirement).is_some();
        if why == Unserved::ComparesBallots && is_own && self.lasting & bit == 0 {
            self.lasting |= bit;
            return;
        }

        self.served &= !bit;
        self.invariants &= !bit;
        self.lasting &= !bit;
        self.unserved.push((requirement, why));

        // The samples have the facts of that requirement.
        self.samples = [None, None];
    }

    /// Keeps an obstacle for the report. A loose division has got round more than an exact one, so
    /// its obstacle is nearer to the cause. The approaches after it are only second tries.
    fn note_refusal(&mut self, blocked: Blocked) {
        let is_second_try = match self.approach.dividing {
            Dividing::LooselyInOrder => true,
            Dividing::Loosely => !self.approach.queues_self_messages,
            Dividing::Not | Dividing::Exactly => false,
        };
        if !is_second_try || self.refusal.is_none() {
            self.refusal =
                Some(Refusal { blocked, blueprint: self.blueprint(), approach: self.approach });
        }
    }

    /// Returns the findings after all approaches have failed.
    fn refuse(&mut self) -> SearchFindings {
        let mut obstacle = None;
        if let Some(Refusal { blocked, blueprint, approach }) = self.refusal.take() {
            obstacle = Some(blocked.obstacle.clone());
            let work = self.unlimited_work();
            if let Some(sample) = &mut self.samples[usize::from(approach.queues_self_messages)] {
                sample.real.graph.work = work.clone();
                let knowledge = Knowledge::new(System::in_current_ballot(blueprint, work));
                let explainer = Explainer { knowledge, real: &mut sample.real, blocked };
                obstacle = Some(explainer.explain(self.options.seed));
            }
        }

        let ballots = BallotFindings { obstacle, ..Default::default() };
        SearchFindings { ballots: Some(ballots), ..Default::default() }
    }

    /// Returns what a search with the current settings is made for.
    fn blueprint(&self) -> Blueprint<'q> {
        let is_widened = self.widening == Widening::Volatile;
        Blueprint {
            question: self.questions.get(is_widened, self.approach.queues_self_messages),
            served: self.served,
            invariants: self.invariants,
            lasting: self.lasting,
            division: self.division.clone(),
            entries: self.options.entries,
        }
    }

    /// Returns the same for whole processes with real ballots, which test a proof.
    fn blueprint_of_tests(&self) -> Blueprint<'q> {
        Blueprint { invariants: 0, lasting: 0, division: None, ..self.blueprint() }
    }

    /// Makes one search with the current settings. Returns `None` if its approach cannot succeed.
    fn search(&mut self) -> Result<Option<SearchFindings>> {
        let index = usize::from(self.approach.queues_self_messages);
        let mut sample = match self.samples[index].take() {
            Some(sample) => sample,
            None => {
                let mut sample =
                    Sample::new(System::real(self.blueprint_of_tests(), self.work.clone()));
                let result = sample.make_runs(self.options.seed);
                self.work.done = sample.real.graph.work.done;
                result?;
                sample
            }
        };

        let result = self.search_after(&mut sample);
        self.samples[index] = Some(sample);
        result
    }

    /// Does the work of [`Prover::search`], once there is a sample.
    fn search_after(&mut self, sample: &mut Sample<'q>) -> Result<Option<SearchFindings>> {
        if self.approach.dividing != Dividing::Not && self.division.is_none() {
            self.divide(sample, &[])?;
        }
        let has_too_many_agents =
            self.division.as_ref().is_some_and(|division| division.agents().len() > AGENTS_MAX);
        if has_too_many_agents || !self.is_loose() && sample.real.has_endless_table() {
            return Ok(None);
        }

        // What a system has learned is kept even if it fails, because the next goes on from that.
        let mut work = self.work.clone();
        if self.replays_proposer {
            work.max = work.max.min(work.done + self.proposer_work_left);
        }
        let mut knowledge = Knowledge::new(System::in_current_ballot(self.blueprint(), work));
        let result = self.search_with(&mut knowledge, sample);

        let spent = knowledge.system.graph.work.done - self.work.done;
        self.work.done += spent;
        if self.replays_proposer {
            self.proposer_work_left = self.proposer_work_left.saturating_sub(spent);
        }
        self.division = knowledge.system.learned_division();
        self.has_tried_unordered |= self.is_loose() && knowledge.has_unordered_patterns();

        match result {
            Err(Interruption::Obstacle(blocked)) if self.is_loose() => {
                self.get_round(*blocked, &mut knowledge, sample)
            }
            Err(Interruption::Stopped(StopReason::Time))
                if self.replays_proposer && self.proposer_work_left == 0 =>
            {
                Ok(None)
            }
            result => result,
        }
    }

    /// Guesses the division anew from a sample. Its replayed parts stay replayed.
    fn divide(&mut self, sample: &mut Sample<'q>, unordered: &[AnyMessage]) -> Result<()> {
        sample.real.graph.work = self.work.clone();
        let has_unordered = self.approach.dividing == Dividing::Loosely;
        let surveyed = sample.real.survey(
            self.is_loose().then_some(unordered),
            has_unordered,
            self.invariants,
        );
        self.work.done = sample.real.graph.work.done;

        let mut division = surveyed?;
        if let Some(earlier) = &self.division {
            for (process, before) in division.processes.iter_mut().zip(&earlier.processes) {
                process.replayed = before.replayed;
            }
        }
        self.division = Some(division);
        Ok(())
    }

    /// Makes a loose division looser, so that an obstacle is none. Fails with that obstacle if
    /// there is no way, and otherwise with `NewParts`.
    fn get_round(
        &mut self,
        blocked: Blocked,
        knowledge: &mut Knowledge<'q>,
        sample: &mut Sample<'q>,
    ) -> Result<Option<SearchFindings>> {
        let is_about_order = matches!(
            blocked.obstacle.reason,
            Reason::HeedsOldMessage
                | Reason::FailsOnOldMessage
                | Reason::SendsOldMessage
                | Reason::OpensOldBallot
                | Reason::ReadsOldEntry
        );
        if !is_about_order {
            return Err(blocked.into());
        }

        // A message that has moved the agent into a ballot, in which it has no part, is unordered.
        let suspects = knowledge.needless_entries(blocked.agent);
        let system = &knowledge.system;
        let mut unordered = system.division().unordered.clone();
        if system.division().has_unordered && !suspects.is_empty() {
            self.note_refusal(blocked);
            unordered.extend(suspects);
            self.divide(sample, &unordered)?;
            return Err(Interruption::NewParts);
        }

        // A replayed part forgets all earlier ballots. An acceptor that does so is never safe, and
        // an invariant that reads such a part cannot be judged.
        let process = blocked.obstacle.process;
        let variables = system.owned_by(blocked.agent) & FIELDS;
        let reads_part =
            |index: &usize| variables_read(self.asked, 1 << index, process) & variables != 0;
        let reading = members(self.invariants).filter(reads_part).map(|index| 1 << index).sum();
        if variables == 0
            || (reading != 0 && self.is_pointless_without(reading))
            || system.is_replayed(blocked.agent)
            || sample.real.reports_old_ballots(process, variables)
        {
            return Err(blocked.into());
        }

        let has_table = system.division().of(process).tables & variables != 0;
        self.replays_proposer |= !has_table && sample.real.draws_into(process, variables);
        self.note_refusal(blocked);
        let division = self.division.as_mut().expect("the approach is loose");
        for peer in system.peers_of(process) {
            division.of_mut(peer).replayed |= variables;
            division.of_mut(peer).assignments.clear();
        }
        Err(Interruption::NewParts)
    }

    /// Searches for all cuts, and begins again until a search ends without being outdated.
    ///
    /// The proof does not rely on the sample, because it lists every pattern that it meets.
    fn search_with(
        &mut self,
        knowledge: &mut Knowledge<'q>,
        sample: &Sample<'q>,
    ) -> Result<Option<SearchFindings>> {
        // If a whole process has had too many ballots, the part with most of them is to blame.
        let system = &mut knowledge.system;
        for &overfull in &sample.overfull {
            for agent in system.agents_of(sample.real.local_state(overfull).process) {
                let local = system.adopt_local(agent, (&sample.real, overfull), |_| false);
                system.check_ballot_count(local, BALLOTS_MAX / 2)?;
            }
        }

        // A replayed agent could not tell a first ballot from the current one.
        let start = system.start(0);
        if self.is_loose() && !system.local_ballots(start).is_empty() {
            return Ok(None);
        }
        system.check_observed()?;

        for &message in &sample.patterns {
            let message = knowledge.system.adopt_item(&sample.real, message);
            knowledge.add_pattern(message, PatternKind::Sent)?;
        }

        let mut representatives = Representatives::default();
        loop {
            let mut search = CutSearch::new(knowledge, &mut representatives, self.takes_back());
            match search.run() {
                Ok(None) => return self.conclude(&mut search).map(Some),
                Ok(Some(violation)) => return self.examine(&mut search, &violation),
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
    fn examine(
        &mut self,
        search: &mut CutSearch<'_, 'q>,
        violation: &Violation,
    ) -> Result<Option<SearchFindings>> {
        if self.takes_back() {
            self.widening = match self.widening {
                Widening::Volatile => Widening::Timeless,
                Widening::Timeless | Widening::None => Widening::None,
            };
            return Err(Interruption::Outdated);
        }

        // The real run is one of whole processes, in the model that the user has asked about.
        let segments = search.segments_to(violation)?;
        let blueprint = Blueprint {
            question: self.asked,
            invariants: self.invariants,
            entries: u16::MAX,
            ..self.blueprint_of_tests()
        };
        let mut real = System::real(blueprint, self.unlimited_work());
        let mut run = RealRun::follow(&mut real, search.system(), &segments)?;

        let mut paths = Vec::new();
        for requirement in members(violation.violated) {
            if let Some(path) = run.violation(requirement)? {
                paths.push((requirement, false, path));
            }
        }

        let mut findings =
            SearchFindings { ballots: Some(BallotFindings::default()), ..Default::default() };
        if paths.is_empty() {
            self.alarms |= violation.violated;

            // A loose division has many more runs than the protocol, and another may have fewer.
            return Ok((!self.is_loose()).then_some(findings));
        }

        self.alarms = 0;
        findings.explored = search.layers.explored;
        let checked = real.graph.checked_histories();
        complete_findings(&mut real.graph.interner, &mut findings, paths, &checked);
        Ok(Some(findings))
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
        assert!(search.system().stale_since.is_none(), "a stale search lacks values of variables");
        search.system().check_numbers_unread()?;

        // A finished proof must not be lost because its tests exceed the limit on work.
        search.system().graph.work.max = u64::MAX;

        // The certificate comes first, since the tests add states that are no part of the proof.
        let proved_division = search.system().learned_division();
        let mut certificate = None;
        if self.options.has_certificate {
            let queues = self.approach.queues_self_messages;
            certificate =
                Some(search.certificate(queues, self.takes_back(), self.options.seed).into());
        }
        let fired_rules = search.record_coverage()?;

        let mut real = System::real(self.blueprint_of_tests(), self.unlimited_work());
        let mut lemmas = Lemmas::of(self.asked.config);
        let tests = search.test_by_random_runs(&mut real, &mut lemmas, self.options.seed)?;
        search.check_lemmas(&mut lemmas)?;
        search.system().graph.work.done += real.graph.work.done;
        search.system().blueprint.division = proved_division;
        self.alarms = 0;

        let ballots = BallotFindings {
            cuts: search.cuts.list.iter().filter(|cut| !cut.is_dropped).count() as u64,
            queues_self_messages: self.approach.queues_self_messages,
            lemmas: lemmas.results(),
            runs: tests.runs,
            ballots_in_a_run: tests.most_ballots,
            certificate,
            ..Default::default()
        };

        // The form of an invariant has been checked, so its declaration is not taken on trust.
        let is_trusted = |index: usize| {
            !self.asked.requirements[index].is_standard()
                && invariant_of(self.asked, index).is_none()
        };
        let stats = SaturationStats {
            holding: provable_requirements(self.asked, self.served | self.invariants),
            limits_retries: search.system().exceeds_retries,
            trusts_declaration: members(self.served).any(is_trusted),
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
        findings.liveness_requirements &= !(self.served | self.invariants);
        Ok(findings)
    }
}
