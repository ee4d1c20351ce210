//! Runs the breadth-first search of every run on a network within bounds.
//!
//! `search_options.rs` prepares the checker's options, and `search_evidence.rs` turns its result
//! into evidence. This file decides how much the search must know of the durations of timers.
//! Knowing less gives more runs in fewer states, so it is sound for a proof. A counterexample
//! counts only if it keeps to the durations of the scope.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - The *shared* search is the one breadth-first search of a check that is saved in a checkpoint
//!   file or divided among several machines (*hosts*).
//! - A search is *split* if it explores the multicasts of each sender alone, which is sound only if
//!   the senders are *independent*, as the protocol declares.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - *Coverage* records which code and which events the runs have exercised.

use std::time::Instant;

use quorate_checker::network as checker;
use quorate_checker::network::{Checkpoint, Durations, NetworkSearchOptions, NetworkSearchResult};
use quorate_kernel::{Timing, substitute_names};

use crate::engine::checkpoint::Start;
use crate::engine::search_options::Search;
use crate::engine::{NetworkRunner, checkpoint};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Evidence, Finding, OpenReason, Source, Stop};
use crate::note::Note;
use crate::progress::searching;
use crate::question::SEARCHED_MAX;
use crate::question::resources::Sharing;
use crate::work::Work;

/// Up to this many states, a user's protocol is searched with all senders together, without
/// trusting its declaration that senders are independent.
const UNSPLIT_STATES_MAX: u64 = 500_000;

/// The work after which a search with exact durations first gives way to one without.
const TIMED_WORK: Work = Work::STATE.times(400_000);
/// The work for infinite runs in that first search with exact durations.
const TIMED_LIVENESS: Work = Work::seconds(5.0);

impl NetworkRunner<'_> {
    /// Searches with only as much of the timers' durations as the answer needs.
    pub(super) fn search(&self, search: Search, work: Option<Work>) -> Result<Evidence> {
        if !self.experiment.scope.keeps_timer_order() {
            return self.search_with(search, work, Durations::Ignored);
        }
        if self.needs_zones() {
            return match self.experiment.timing() {
                Timing::Synchronous => self.search_with(search, work, Durations::Exact),
                _ => self.search_after_gst(search, work),
            };
        }

        // A checkpoint holds one search, so a shared search cannot begin coarsely and be refined.
        let has_gst = self.options_have_gst();
        if search.is_shared && !has_gst {
            return self.search_with(search, work, Durations::Ordered);
        }

        let mut coarse = self.search_with(search, work, Durations::Ignored)?;
        if !coarse.counterexamples().any(|(_, found)| found.run.misorders_timers) {
            return Ok(coarse);
        }
        if !has_gst {
            return Ok(self.search_with(search, work, Durations::Ordered)?.after(coarse.work));
        }

        // After GST the checker has either exact durations or none, so it cannot tell whether a run
        // with the timers in order violates the requirement too.
        for (_, finding) in &mut coarse.findings {
            if matches!(finding, Finding::Violated(found) if found.run.misorders_timers) {
                *finding = Finding::Open(OpenReason::MisorderedTimers);
            }
        }
        Ok(coarse)
    }

    /// Returns true if the search must follow exact durations, for which it keeps a zone of clock
    /// values with each state. Under partial synchrony they hold only after GST, which safety does
    /// not need, because GST may come after any finite run.
    fn needs_zones(&self) -> bool {
        self.experiment.scope.has_exact_durations()
            && (self.experiment.timing() == Timing::Synchronous || self.judges_liveness())
    }

    /// Returns true if a search without zones has a GST in this experiment.
    fn options_have_gst(&self) -> bool {
        match self.experiment.timing() {
            Timing::Synchronous => true,
            Timing::Partial => self.judges_liveness(),
            Timing::Asynchronous => false,
        }
    }

    /// Searches for liveness after GST. If the zones are too many, messages are assumed to be
    /// faster than timers, and the verdict says so.
    fn search_after_gst(&self, search: Search, work: Option<Work>) -> Result<Evidence> {
        let liveness = search.liveness.map_or(TIMED_LIVENESS, |given| given.min(TIMED_LIVENESS));
        let brief = Search { liveness: Some(liveness), ..search };
        let timed = self.search_with(brief, work.or(Some(TIMED_WORK)), Durations::Exact)?;

        let is_settled = !timed.findings.is_empty()
            && !timed.findings.iter().any(|(_, finding)| finding.is_open());
        let is_interrupted = timed.stopped == Some(Stop::HALT);
        if is_settled || timed.is_violated() || search.is_optional || is_interrupted {
            return Ok(timed);
        }

        let untimed = self.search_with(search, work, Durations::Ignored)?;
        if !untimed.is_violated() {
            return Ok(untimed.after(timed.work));
        }

        // That counterexample may be impossible with the real durations, so only a search with
        // zones can answer. If the work is limited, that search has been made already.
        if work.is_some() {
            return Ok(timed.after(untimed.work));
        }
        Ok(self.search_with(search, work, Durations::Exact)?.after(timed.work + untimed.work))
    }

    /// Makes one search that knows so much of the `durations`, alone or shared, and returns its
    /// evidence.
    fn search_with(
        &self,
        search: Search,
        work: Option<Work>,
        durations: Durations,
    ) -> Result<Evidence> {
        let started = Instant::now();
        let mut options = self.options(search, work, durations)?;
        // The coverage of an earlier, coarser search has runs that this one may not have.
        if let Some(recorder) = &self.experiment.recorder {
            recorder.clear();
        }

        let sharing =
            if search.is_shared { self.experiment.resources.sharing.as_deref() } else { None };
        let Some(sharing) = sharing else {
            let result = self.explore_alone(&mut options);
            return self.evidence_of_search(search, work.is_some(), &options, result, started);
        };

        let (result, is_redone) = self.explore_shared(sharing, &mut options)?;
        let saving = checkpoint::saving(&result.findings);
        let evidence =
            self.evidence_of_search(search, work.is_some(), &options, result, started)?;
        Ok(Evidence { saving: Some(saving), is_redone, ..evidence })
    }

    fn explore(
        &self,
        options: &NetworkSearchOptions,
        saved: Option<Checkpoint>,
    ) -> NetworkSearchResult {
        let instance = self.instance.as_dyn();
        searching(self.experiment, |progress| {
            checker::search_instance(&instance, options, saved, progress)
        })
    }

    /// Runs the checker in this process. It leaves in `options` what was searched.
    fn explore_alone(&self, options: &mut NetworkSearchOptions) -> NetworkSearchResult {
        if let Some(result) = self.explore_unsplit(options) {
            return result;
        }
        self.explore(options, None)
    }

    /// A user's declaration that senders are independent may be wrong. So if a search with all
    /// senders together is small, this makes that search, and changes `options` to match.
    fn explore_unsplit(&self, options: &mut NetworkSearchOptions) -> Option<NetworkSearchResult> {
        if self.experiment.capabilities.trusts_declarations() || !options.is_split() {
            return None;
        }

        let mut unsplit = options.clone();
        unsplit.scope.per_sender = false;
        unsplit.budget.steps_max = Some(UNSPLIT_STATES_MAX);
        let result = self.explore(&unsplit, None);
        if result.findings.stopped.is_some() && result.plans.is_empty() {
            return None;
        }
        *options = unsplit;
        Some(result)
    }

    /// Runs the checker together with the other hosts, from and to a checkpoint. Also returns
    /// whether the checkpoint was of an earlier engine, so that the search has begun again.
    fn explore_shared(
        &self,
        sharing: &Sharing,
        options: &mut NetworkSearchOptions,
    ) -> Result<(NetworkSearchResult, bool)> {
        assert!(options.scope.durations != Durations::Exact, "`check_sharable` refuses zones");
        if let Some(result) = self.explore_unsplit(options) {
            return Ok((result, false));
        }

        #[cfg(feature = "hosts")]
        let _connection = super::hosts::connect(self.experiment, sharing, options)?;
        let (saved, mut is_redone) = match checkpoint::prepare(self.experiment, sharing, options)? {
            Start::Fresh => (None, false),
            Start::Resumed(saved) => (Some(*saved), false),
            Start::Outdated => (None, true),
        };
        let resources = &self.experiment.resources;
        let mut result = resources.excused(|| self.explore(options, saved));
        if result.findings.checkpoint_rejected {
            if sharing.hosts.is_some() {
                let why =
                    "the checkpoints of the hosts do not fit together: delete them on all hosts";
                return Err(Error::File(why.into()));
            }
            // The protocol no longer takes the steps that the checkpoint has recorded.
            (result, is_redone) = (resources.excused(|| self.explore(options, None)), true);
        }
        // The connection ends with this function, and the options must not keep it open.
        options.hosts = None;
        Ok((result, is_redone))
    }

    /// Refuses a checkpoint or hosts if the search that the scope needs cannot be shared. The scope
    /// is never changed to make it fit.
    pub(crate) fn check_sharable(&self, sharing: &Sharing) -> Result<()> {
        let key = sharing.key();
        if sharing.hosts.is_some() && !cfg!(feature = "hosts") {
            refuse!("hosts" => "this program was built without `hosts`. In Quorate's repository, \
                run: cargo install --locked --path crates/front/cli --features hosts. For a \
                program of your own, add features = [\"hosts\"] to its dependency quorate");
        }
        self.check_searchable()?;

        if self.needs_zones() {
            refuse!(key => "this check follows the exact durations of timers and messages, and \
                such a search cannot be saved or shared: leave out `{key}`, or take \
                `timing = asynchronous`");
        }
        // Only the search of a network with few links takes more, and it cannot be shared.
        if self.experiment.everyone().n > SEARCHED_MAX {
            refuse!(key => "a search of more than {SEARCHED_MAX} processes cannot be saved or \
                shared: leave out `{key}`");
        }
        Ok(())
    }

    /// Finds a run that stays bivalent, as in the proof of Fischer, Lynch and Paterson.
    pub(super) fn bivalent_run(&self, steps: usize) -> Result<Evidence> {
        let experiment = self.experiment;
        let options = self.options(Search::WHOLE, None, Durations::Ignored)?;
        let Some(found) = checker::find_bivalent_plan(&self.instance.as_dyn(), &options, steps)
        else {
            if options.budget.deadline <= Some(Instant::now()) {
                return Ok(Evidence { stopped: Some(Stop::TIME), ..Evidence::new(experiment) });
            }
            return Ok(Evidence::of_note(experiment, Note::NotBivalent));
        };

        let mut run = self.record(&found.plan);
        run.notes = vec![Note::Bivalent { steps, wait: found.bivalent.longest_wait }];
        // The witnesses show that both decisions can be reached, at the start and at the end.
        for (paths, after) in found.bivalent.witnesses.iter().zip([0, steps]) {
            let mut results = Vec::new();
            for (result, path) in paths {
                let named = substitute_names(result, &|value| experiment.names.of(value));
                results.push((named, path.steps.len() - after));
            }
            run.notes.push(Note::Reachable { after, results });
        }
        Ok(Evidence::of_run(run, &Source::Script))
    }
}
