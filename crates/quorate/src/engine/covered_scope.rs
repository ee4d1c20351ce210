//! Says which runs a search on a network has covered, and what it has taken for granted.
//!
//! The covered scope is read off the options that the checker has really had, and not off the
//! experiment. So if `search_options.rs` has lost or narrowed something, the judge sees a gap.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - A search is *split* if it explores the multicasts of each sender alone, which is sound only if
//!   the senders are *independent*, as the protocol declares.
//! - `may_weaken_links` is true if lossy links have every run of better ones as far as the
//!   requirements can tell: the timing is asynchronous, and nothing counts losses or reads the
//!   messages in flight.

use quorate_catalogue::capabilities;
use quorate_checker::network::{ANY, Durations, NetworkSearchOptions, SearchFindings, SearchScope};
use quorate_kernel::Links;
use quorate_kernel::any::NO_DEADLOCK;
use quorate_simulator::semantics::SystemModel;

use crate::assumed::Assumed;
use crate::engine::NetworkRunner;
use crate::question::{Adversary, Fairness, Max};
use crate::scope::{Clocks, Dimension, InfiniteRuns, Limit, Limits, Model, Scope};

/// The number of the last toss of a common coin that the checker follows.
const LAST_TOSS: u16 = 15;

impl NetworkRunner<'_> {
    /// Returns the scope that a finished search has covered. `counts_timeouts` says whether its
    /// bound on timeouts has kept it from some run, which may depend on the requirement.
    pub(super) fn covered_scope(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        counts_timeouts: bool,
    ) -> Scope {
        let given = &self.experiment.scope;
        let searched = &options.scope;

        let mut incomplete = Vec::new();
        // Sampled lies may miss some that a traitor could tell. Twins need no list of lies.
        if !self.declares_lies && given.adversary != Adversary::Twins {
            incomplete.push(Dimension::UndeclaredLies);
        }
        // A kind of fault that was allowed and never happened has not been examined.
        if !found.absent_faults.is_empty() {
            incomplete.push(Dimension::AbsentFault);
        }

        let fairness = searched.fairness.expect("the options always have a fairness");
        Scope {
            start: given.start.clone(),
            model: Model::Network {
                system: searched_model(&self.network.model, searched),
                lossy_covers_all_links: self.experiment.may_weaken_links(),
            },
            adversary: if searched.twin_copies > 0 {
                Adversary::Twins
            } else {
                Adversary::Messages
            },
            clocks: Clocks {
                durations: searched.durations,
                least_delay_ticks: searched.least_delay_ticks,
            },
            infinite_runs: InfiniteRuns {
                fairness: if fairness.strong { Fairness::Strong } else { Fairness::Weak },
                has_adversarial_coins: !fairness.probabilistic,
                timer_ratio: searched.timer_ratio.map_or(Max::Any, Max::Count),
            },
            limits: self.effective_limits(options, found, counts_timeouts),
            incomplete,
        }
    }

    /// Returns the limits that have kept the search from some run.
    fn effective_limits(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        counts_timeouts: bool,
    ) -> Limits {
        let searched = &options.scope;
        let mut limits = Limits::default();

        // A fault is possible at nearly every step, so a bound on faults always takes effect.
        if searched.crashes != ANY {
            // This also counts the processes that crash by taking no more steps.
            limits.set(Limit::Crashes, u16::try_from(options.bounds().crashes).unwrap_or(0));
        }
        if searched.restarts != ANY {
            limits.set(Limit::Restarts, u16::from(searched.restarts));
        }
        limits.name(Limit::Lies, searched.lies.map(Max::Count));
        limits.name(Limit::Losses, searched.losses.map(|losses| Max::Count(losses.into())));

        // The checker reports whether each of the other bounds has ended a run. If one has not, a
        // search without it would have visited the same states. A bound that has ended a run and
        // has no known number counts as 0, which claims the least.
        let limits_retries = found.saturation.is_some_and(|stats| stats.limits_retries);
        let last_round = searched.rounds.and_then(|last| u16::try_from(last).ok());
        let entries = self.experiment.scope.limits.count(Limit::Entries);
        // A step beyond the bounds of the code is cut off like one beyond the last round.
        let is_cut_by_code = found.cut_off.rounds && !self.experiment.own_bounds_met().is_empty();
        let is_cut_by_rounds = found.cut_off.rounds && (last_round.is_some() || !is_cut_by_code);
        let on_length = [
            (Limit::Timeouts, counts_timeouts, searched.timeouts_max.map(u16::from)),
            (Limit::Rounds, is_cut_by_rounds, last_round),
            (Limit::Code, is_cut_by_code, None),
            (Limit::Entries, found.cut_off.entries, entries),
            (Limit::Retries, limits_retries, searched.retries.map(u16::from)),
            (Limit::Tosses, found.cut_off.tosses, Some(LAST_TOSS)),
        ];
        for (limit, has_ended_a_run, bound) in on_length {
            if has_ended_a_run {
                limits.set(limit, bound.unwrap_or(0));
            }
        }
        limits
    }

    /// Returns what a search has taken for granted, besides the rules of its model.
    pub(super) fn search_assumptions(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
    ) -> Vec<Assumed> {
        let experiment = self.experiment;
        let searched = &options.scope;
        let mut assumptions = Vec::new();

        if found.saturation.is_some_and(|stats| stats.trusts_declaration) {
            assumptions.push(Assumed::DeclaredMonotone);
        }
        if searched.durations == Durations::Exact {
            assumptions.push(Assumed::Delays {
                least_ticks: searched.least_delay_ticks,
                most_ticks: searched.delay_ticks,
                after_gst: searched.has_gst,
            });
        }

        // What is assumed of timers matters only if some timer has fired.
        let coverage = experiment.recorder.as_ref().map(|recorder| recorder.covered(0));
        let coverage = coverage.unwrap_or_default();
        if coverage.has_timeout() {
            if searched.durations != Durations::Ignored {
                if experiment.descriptor.has_own_problem {
                    assumptions.push(Assumed::ExactClocks);
                }
                // The test for a deadlock lets every running timer fire, even one that a shorter
                // timer always overtakes.
                let judges_deadlock =
                    self.required.iter().any(|required| required.name == NO_DEADLOCK);
                if judges_deadlock && coverage.timer_kinds() > 1 {
                    assumptions.push(Assumed::NoDeadlockBehindTimers);
                }
            } else if searched.has_gst
                && experiment.capabilities.durations == capabilities::Durations::Matter
            {
                assumptions.push(Assumed::MessagesBeforeTimers);
            }
            assumptions.extend(searched.timer_ratio.map(Assumed::TimerRatio));
        }

        if !experiment.capabilities.trusts_declarations() && options.is_split() {
            assumptions.push(Assumed::IndependentSenders);
        }
        assumptions
    }
}

/// Returns the model that the checker has had, in the terms of the model that it was `given`.
fn searched_model(given: &SystemModel, searched: &SearchScope) -> SystemModel {
    // Flips that the code corrects change nothing, so the checker may leave them out.
    let are_corrected = u32::from(given.flips_max) <= searched.protection.corrects();
    SystemModel {
        timing: given.timing,
        // The checker counts losses on links that are otherwise reliable.
        links: if searched.losses.is_some() { Links::Lossy } else { searched.links },
        fifo: searched.fifo,
        duplicates: searched.duplicates,
        queues_self_messages: searched.own_messages_max == 0,
        delay_ticks: searched.delay_ticks,
        // This search knows no clocks, so it could prove nothing of a model with them.
        clocks: None,
        faults: given.faults,
        faulty_max: searched.faulty_max,
        roles: searched.roles.clone(),
        restarts: given.restarts,
        // A disk loses records only in a crash from which its process returns.
        lossy_disks: searched.lossy_disks || given.lossy_disks && searched.crashes == 0,
        flips_max: if are_corrected { given.flips_max } else { searched.flips.into() },
        protection: searched.protection,
    }
}
