//! Looks for runs at the sizes that the theorem about a threshold automaton leaves out.
//!
//! Two searches look for one: a search of the automaton that counts the processes in each state,
//! and the ordinary check of one size.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use quorate_all_sizes::{Prover, Resilience, Sizes};
use quorate_kernel::Group;

use super::{Asker, Smallest, Violations};
use crate::all_sizes::proof::{effort, within_budget};
use crate::all_sizes::question::AllSizesQuestion;
use crate::all_sizes::witness;
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Source};
use crate::experiment::Required;
use crate::note::Note;
use crate::plan::theorem::work_of_prover;
use crate::question::{Method, Question, SEARCHED_MAX};
use crate::statistics::SizeStatus;

/// The largest n at which a run is looked for.
const N_MAX: u16 = 1_000;

/// The number of sizes without a proof or a run after which the search ends, without a budget.
const OPEN_SIZES_MAX: usize = 12;

/// The number of sizes at which a message-passing protocol is checked, each for some seconds.
const CHECKS_MAX: usize = 3;

/// The steps of one search that counts processes, without a budget: a few seconds.
const WITNESS_STEPS: u64 = 60_000_000;

/// The same for each size of a plot.
const PLOT_STEPS: u64 = 2_000_000;

/// The number of random runs for a large group on a network, and the time that the group gets after
/// them if there is no budget.
const LARGE_RUNS: u64 = 500;
const LARGE_TIME: Duration = Duration::from_secs(10);

/// The search for runs of one protocol.
struct Finder<'a> {
    asker: Asker<'a>,
    question: &'a AllSizesQuestion,
    prover: &'a Prover<'a>,
    /// The number of checks on a network so far.
    checks: usize,
}

/// Looks for the smallest counterexample if the proof has failed, and for one just below a weakest
/// bound. Also adds the status of each small size, if the question asks for a plot.
pub(super) fn examine(asker: Asker<'_>, theorem: &mut Evidence) -> Result<()> {
    let asked = asker.asked;
    let Question { search, files, .. } = &asked.question;
    let summary = theorem.theorem().expect("a theorem has a summary");
    let (sizes, is_proved) = (summary.sizes, summary.proved.is_some());
    let has_failed = !theorem.unproved().is_empty();
    if !has_failed && !search.weakest_bound && files.plot.is_none() {
        return Ok(());
    }

    let question = &AllSizesQuestion::new(asked, sizes)?;
    let effort = effort(asked, work_of_prover(asked));
    let must_stop = |steps| effort.must_stop(steps);
    let prover = &Prover::new(&question.automaton, question.theorem.clone(), &must_stop);
    let Asker { scheduler, answer, .. } = asker;
    let asker = Asker { scheduler, asked, answer };
    let mut finder = Finder { asker, question, prover, checks: 0 };

    if has_failed {
        if search.weakest_bound {
            theorem.notes.push(Note::NoWeakestBound);
        }
        finder.smallest_violation(sizes)?.add_to(theorem);
    } else if is_proved && search.weakest_bound {
        finder.show_tightness(sizes, theorem)?;
    }

    if files.plot.is_some() {
        let violation = theorem.counterexamples().next().map(|(_, found)| &found.run);
        let shown = violation.or(theorem.example.as_ref()).map(|run| run.experiment.group);
        let grid = finder.grid(sizes, is_proved, shown)?;
        theorem.statistics.all_sizes.as_mut().expect("a theorem has a summary").grid = grid;
    }
    Ok(())
}

impl Finder<'_> {
    /// Returns the requirements without a proof for a group, or `None` if the work is spent.
    fn unproved_in(&self, group: Group) -> Result<Option<Vec<String>>> {
        within_budget(self.prover.unproved(Sizes::exactly(group.n, group.f)))
    }

    /// Looks for a counterexample at each size without a proof, from the smallest on.
    fn smallest_violation(&mut self, sizes: Sizes) -> Result<Smallest> {
        let mut open = Vec::new();
        let prover = self.prover;
        let flow = prover.visit_unproved(N_MAX, &mut |n, f| {
            let group = Group { n, f };
            open.push(group);
            let found = self.violations(group);

            let is_open = found.as_ref().is_ok_and(Vec::is_empty);
            let is_spent = self.asker.is_spent(open.len(), OPEN_SIZES_MAX)
                || self.asker.is_spent(self.checks, CHECKS_MAX);
            if is_open && !is_spent { ControlFlow::Continue(()) } else { ControlFlow::Break(found) }
        });
        let (violations, has_visited_all) = match within_budget(flow)? {
            Some(ControlFlow::Break(found)) => (found?, false),
            Some(ControlFlow::Continue(())) => (Vec::new(), true),
            None => (Vec::new(), false),
        };

        // The sizes come in the order of n, so every n below the first unproved size is proved.
        let last_proved_n = match open.first() {
            Some(first) => Some(first.n - 1),
            None if has_visited_all => Some(N_MAX),
            None => None,
        };
        // If n is given, no smaller n was looked at. A range without any size is not reported.
        let fewest_faults = sizes.f.map_or(0, |[fewest, _]| fewest);
        let proved = last_proved_n
            .filter(|last| {
                sizes.n.is_none() && (1..=*last).any(|n| sizes.contains(n, fewest_faults))
            })
            .map(|last| Sizes { n: Some([1, last]), ..sizes });

        // A violation is at the last size that was visited.
        if !violations.is_empty() {
            open.pop();
        }
        Ok(Smallest { violations, open, proved })
    }

    /// Looks for a counterexample at a size that misses the weakest bound by one process. Such a
    /// run shows that the bound is tight, and does not just reflect a weakness of the prover.
    fn show_tightness(&mut self, sizes: Sizes, theorem: &mut Evidence) -> Result<()> {
        if sizes.bound == Resilience::ANY && sizes.is_odd.is_none() {
            theorem.notes.push(Note::NoWeakerBound);
            return Ok(());
        }

        let is_just_outside = |group: &Group| {
            group.f < group.n
                && !sizes.contains(group.n, group.f)
                && sizes.contains(group.n + 1, group.f)
        };
        let groups =
            (1..=48).flat_map(|n| (0..=4).map(move |f| Group { n, f })).filter(is_just_outside);

        for group in groups.take(OPEN_SIZES_MAX) {
            if self.asker.is_spent(self.checks, CHECKS_MAX) {
                break;
            }
            if let Some((Required { name, .. }, found)) = self.violations(group)?.into_iter().next()
            {
                let because = found.run.witness(name).cloned().unwrap_or_default().because;
                theorem.notes.push(Note::Tight { group, name, because });
                theorem.example = Some(found.run);
                return Ok(());
            }
        }

        theorem.notes.push(Note::NotShownTight);
        Ok(())
    }

    /// Returns the status of each small (n, f), for a plot. `is_proved` says whether the `sizes`
    /// are, and `shown` is the size of the counterexample that the verdict shows.
    fn grid(
        &mut self,
        sizes: Sizes,
        is_proved: bool,
        shown: Option<Group>,
    ) -> Result<BTreeMap<(u16, u16), SizeStatus>> {
        let n_max = shown.map_or(0, |group| group.n.saturating_add(2)).clamp(16, 40);
        let f_max = (n_max / sizes.bound.per_f.max(2) + 1).min(10);

        let mut grid = BTreeMap::new();
        for n in 1..=n_max {
            for f in 0..n.min(f_max + 1) {
                let group = Group { n, f };
                let status = if shown == Some(group) {
                    SizeStatus::Violated
                } else if is_proved && sizes.contains(n, f) {
                    SizeStatus::Proved
                } else {
                    self.status(group)?
                };
                grid.insert((n, f), status);
            }
        }
        Ok(grid)
    }

    fn status(&mut self, group: Group) -> Result<SizeStatus> {
        // A theorem without requirements says nothing, although nothing in it is unproved.
        if self.question.theorem.requirements.is_empty() {
            return Ok(SizeStatus::Open);
        }
        let Some(unproved) = self.unproved_in(group)? else { return Ok(SizeStatus::Open) };
        if unproved.is_empty() {
            return Ok(SizeStatus::Proved);
        }

        let violations = self.by_counting(group, &unproved, PLOT_STEPS)?;
        Ok(if violations.is_empty() { SizeStatus::Open } else { SizeStatus::Violated })
    }

    /// Returns the question that checks these requirements at one size.
    fn at_size(&self, group: Group, requirements: &[String]) -> Question {
        // A run cannot violate a requirement on quorums, so the protocol's usual ones are checked.
        let names = if self.question.is_of_quorums() { Vec::new() } else { requirements.into() };
        self.asker.question_about(group, names)
    }

    /// Searches the automaton for at most `steps` steps for each requirement, and replays the first
    /// witness on the real code. An empty result proves nothing.
    fn by_counting(
        &mut self,
        group: Group,
        requirements: &[String],
        steps: u64,
    ) -> Result<Violations> {
        let Some((inputs, script)) = witness::find(self.question, group, requirements, steps)
        else {
            return Ok(Vec::new());
        };

        let replay = self.at_size(group, requirements).bare().method(Method::Run);
        let why = match self.asker.ask(replay.inputs(inputs).script(script)) {
            Ok(found) if found.violations.is_empty() => "it violates nothing".to_owned(),
            Ok(mut found) => {
                for (_, counterexample) in &mut found.violations {
                    counterexample.source = Source::Counting;
                    Arc::make_mut(&mut counterexample.run).notes.clear();
                }
                return Ok(found.violations);
            }
            Err(error) => error.to_string(),
        };

        // On a network, not every witness can be scripted: a traitor's lies replace its honest
        // messages, and so end if it would have halted. In rounds, a failed replay is our bug.
        if self.asker.asked.network.is_some() || self.asker.scheduler.ledger.is_interrupted() {
            return Ok(Vec::new());
        }
        let Group { n, f } = group;
        Err(Error::Defect(format!(
            "a run of the automaton at n = {n}, f = {f} is none of the code ({why})"
        )))
    }

    /// Looks for runs that violate what is not proved for a group. An empty result proves nothing.
    fn violations(&mut self, group: Group) -> Result<Violations> {
        let asked = self.asker.asked;
        let requirements = self.unproved_in(group)?.unwrap_or_default();
        if requirements.is_empty() {
            return Ok(Vec::new());
        }
        let steps = if asked.deadline().is_some() { u64::MAX } else { WITNESS_STEPS };
        let counted = self.by_counting(group, &requirements, steps)?;

        // The model checker finds a simpler run, and knows what the automaton leaves out. So it
        // checks every small group, and a large group on a network if counting has found nothing.
        let is_on_network = asked.network.is_some();
        let is_small = group.n <= 4 || (!is_on_network && group.n <= 7 && group.f <= 1);
        let is_worth_checking =
            is_small || (counted.is_empty() && is_on_network && group.n <= SEARCHED_MAX);
        if !is_worth_checking {
            return Ok(counted);
        }
        self.checks += usize::from(is_on_network && group.n > 2);

        let mut question = self.at_size(group, &requirements);
        if !is_small {
            let swept = self.asker.ask(question.clone().method(Method::Sweep).runs(LARGE_RUNS))?;
            if !swept.violations.is_empty() {
                return Ok(swept.violations);
            }
            question.budget.budget.get_or_insert(asked.resources.elapsed() + LARGE_TIME);
        }

        match self.asker.ask(question) {
            Ok(found) if found.violations.is_empty() => Ok(counted),
            Ok(found) => Ok(found.violations),
            // A large group has too many inputs for some searches.
            Err(Error::Question { .. }) if !is_small => Ok(counted),
            Err(error) => Err(error),
        }
    }
}
