//! `check --all-sizes` and `--weakest-bound`: proofs for every n and f (decision 0048).

pub(crate) mod certificate_file;
mod counterexample;
mod plot;
mod question;
mod thresholds;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::time::Instant;

use quorate_all_sizes::{Proof, Prover, Resilience, Sizes, Stopped};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;
use quorate_kernel::Group;
use quorate_threshold::automaton::Body;

pub(crate) use self::counterexample::Engines;
use self::counterexample::RunFinder;
use self::plot::Status;
use self::question::{AllSizesQuestion, foreign_option};
use crate::input::args::SearchFileArgs;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;
use crate::report::all_sizes::AllSizesSummary;
use crate::report::{Verdict, VerificationReport, trace_files};

/// The solver's steps for one command without `--budget`: about half a minute.
const STEPS_MAX: u64 = 3_000_000;

/// The solver's steps for the proof that a plain check adds: less than a second.
const REMARK_STEPS_MAX: u64 = 30_000;

/// The largest n at which a run is looked for.
const N_MAX: u16 = 1_000;

/// The number of sizes without a proof or a run after which the search ends, without `--budget`.
const OPEN_SIZES_MAX: usize = 12;

/// The steps of the search for a run at each size of a plot.
const PLOT_STEPS: u64 = 2_000_000;

/// The number of random runs of a message-passing protocol in a group that is too large to search.
pub(crate) const SWEEP_RUNS: u64 = 500;

const ONLY_QUORUMS: &str = "This is no proof of the protocol, whose ballots are unbounded. Check \
    one size with -n and -f.";

const NO_BOUND: &str = "No bound n >= af + b with small a and b is proved, so the protocol's own \
    was tried.";

/// The value of a threshold that is left open.
const OPEN: &str = "?";

/// Returns the files that only a proof for all sizes writes, each with its option.
pub(crate) fn files(args: &SearchFileArgs) -> impl Iterator<Item = (&'static str, &PathBuf)> {
    let all =
        [("--certificate", &args.certificate), ("--smtlib", &args.smtlib), ("--plot", &args.plot)];
    all.into_iter().filter_map(|(option, path)| Some((option, path.as_ref()?)))
}

/// Returns a note on all sizes for a check of one size that has found nothing, if it is quick.
pub(crate) fn remark(experiment: &ExperimentConfig) -> Option<String> {
    experiment.code.symbolic.as_ref().filter(|_| foreign_option(&experiment.question).is_none())?;
    let open = Question {
        n: None,
        f: None,
        budget: None,
        expect: None,
        seed: None,
        title: None,
        ..experiment.question.clone()
    };
    let command = open.clone().all_sizes().command("check");
    let question =
        AllSizesQuestion::new(&ExperimentConfig { question: open, ..experiment.clone() }).ok()?;
    let (sizes, group) = (question.theorem.sizes, experiment.group);
    let is_about_protocol = !matches!(question.automaton.body, Body::Quorums(_))
        && !question.theorem.requirements.is_empty();
    let prover = Prover::new(&question.automaton, question.theorem.clone(), &|steps| {
        steps > REMARK_STEPS_MAX
    });
    let is_proved = (is_about_protocol && sizes.contains(group.n, group.f))
        .then(|| prover.proves(sizes))?
        .ok()?;
    Some(match is_proved {
        true => {
            format!("It is also proved for {sizes}{}: {command}", except(&question.uncovered()))
        }
        false => format!("Another size may break: there is no proof for {sizes}. See {command}"),
    })
}

fn except(names: &[&str]) -> String {
    if names.is_empty() { String::new() } else { format!(", except for {}", names.join(", ")) }
}

/// Answers `--all-sizes` or `--weakest-bound`.
pub(crate) fn check(
    experiment: &ExperimentConfig,
    files: &SearchFileArgs,
    engines: Engines<'_>,
) -> Result<VerificationReport, CommandError> {
    let started = Instant::now();
    let until = experiment.budget.map(|budget| started + budget);
    let must_stop = &|steps| until.map_or(steps > STEPS_MAX, |until| Instant::now() >= until);
    if files.is_requested() || files.hosts.is_some() {
        return Err(CommandError::usage("a proof for all sizes has no checkpoints or hosts"));
    }
    let mut report = match experiment.settings.iter().position(|(_, value)| value == OPEN) {
        Some(at) => open_threshold(experiment, at, files, must_stop)?,
        None => {
            let question = &AllSizesQuestion::new(experiment)?;
            let finder = RunFinder { question, engines, until, checks: Cell::new(0) };
            Check { question, finder, files, must_stop }.answer()?
        }
    };
    report.reproduce =
        Question { budget: None, expect: None, ..experiment.question.clone() }.command("check");
    report.seconds = started.elapsed().as_secs_f64();
    Ok(report)
}

/// Lists the formulas for the threshold in setting `at` with which the protocol is proved.
fn open_threshold(
    experiment: &ExperimentConfig,
    at: usize,
    outputs: &SearchFileArgs,
    must_stop: &dyn Fn(u64) -> bool,
) -> Result<VerificationReport, CommandError> {
    let key = &experiment.settings[at].0;
    let known = experiment.code.symbolic.as_ref().map_or(&[][..], |code| code.thresholds);
    if !known.contains(&key.as_str())
        || experiment.settings.iter().filter(|(_, it)| it == OPEN).count() > 1
    {
        let known = if known.is_empty() { "none".into() } else { known.join(", ") };
        return Err(CommandError::usage(format!(
            "one threshold at a time can be left open, and {} has {known}",
            experiment.descriptor.name
        )));
    }
    if files(outputs).next().is_some() || experiment.question.search.weakest_bound {
        return Err(CommandError::usage(format!(
            "choose a formula for {key} to get a file or a weakest bound"
        )));
    }
    let with = |formula: &str| {
        let mut experiment = experiment.clone();
        experiment.settings[at].1 = formula.into();
        AllSizesQuestion::new(&experiment)
    };
    let (candidates, mut proved, mut is_stopped) = (thresholds::candidates(), Vec::new(), false);
    for formula in &candidates {
        let AllSizesQuestion { automaton, theorem, .. } = with(formula)?;
        match within_budget(
            Prover::new(&automaton, theorem.clone(), must_stop).proves(theorem.sizes),
            experiment,
        )? {
            Some(is_proved) => proved
                .extend((is_proved && !theorem.requirements.is_empty()).then(|| formula.clone())),
            None => is_stopped = true,
        }
    }
    let question = AllSizesQuestion { experiment: experiment.clone(), ..with("n")? };
    let (sizes, mut report) = (question.theorem.sizes, question.report.clone());
    let headline = if proved.is_empty() {
        format!(": no formula for {key} is proved for {sizes} {}", question.model())
    } else {
        mark_proved(
            &mut report,
            &question.theorem.requirements,
            &format!("for {sizes}, with each of these"),
        );
        report.verdict = verdict_of_proof(&question);
        format!(
            " for {sizes}{} with {key} = {} {}",
            except(&question.uncovered()),
            proved.join(" or "),
            question.model()
        )
    };
    report.notes.push(format!(
        "{} of the form (an + bf + c)/d were tried. A process needs at least that many votes.",
        plural(candidates.len() as u128, "formula")
    ));
    report.notes.extend(is_stopped.then(|| "Not all were decided: raise --budget.".into()));
    let summary = AllSizesSummary {
        headline: Some(headline),
        proved: proved.first().map(|_| sizes.to_string()),
        thresholds: proved,
        ..Default::default()
    };
    Ok(VerificationReport { all_sizes: Some(summary), ..report })
}

/// Returns `None` if the budget is spent.
fn within_budget<T>(
    result: Result<T, Stopped>,
    experiment: &ExperimentConfig,
) -> Result<Option<T>, CommandError> {
    match result {
        Ok(result) => Ok(Some(result)),
        Err(Stopped::Budget) => Ok(None),
        Err(Stopped::Refused(why)) => Err(CommandError::disagreement(
            format!("the verifier refuses a proof: {why}"),
            &experiment.question.command("check"),
        )),
    }
}

fn mark_proved(report: &mut VerificationReport, names: &[String], remark: &str) {
    for line in report.requirements.iter_mut().filter(|line| names.iter().any(|it| it == line.name))
    {
        (line.verdict, line.remark) = (Verdict::Proved, remark.into());
    }
}

/// Returns the verdict if all covered requirements are proved. Others that were asked for by name
/// remain open, and so does a protocol of which only the quorums are known.
fn verdict_of_proof(question: &AllSizesQuestion) -> Verdict {
    let needs_all = !question.experiment.require.is_empty()
        || matches!(question.automaton.body, Body::Quorums(_));
    let is_open =
        question.theorem.requirements.is_empty() || needs_all && !question.uncovered().is_empty();
    if is_open { Verdict::Inconclusive } else { Verdict::Proved }
}

struct Check<'a> {
    question: &'a AllSizesQuestion,
    finder: RunFinder<'a>,
    files: &'a SearchFileArgs,
    must_stop: &'a dyn Fn(u64) -> bool,
}

impl Check<'_> {
    fn within_budget<T>(&self, result: Result<T, Stopped>) -> Result<Option<T>, CommandError> {
        within_budget(result, &self.question.experiment)
    }

    fn prover(&self, sizes: Sizes) -> Prover<'_> {
        let theorem = quorate_all_sizes::Theorem { sizes, ..self.question.theorem.clone() };
        Prover::new(&self.question.automaton, theorem, self.must_stop)
    }

    fn answer(&self) -> Result<VerificationReport, CommandError> {
        let (asked, mut sizes) = (&self.question.experiment.question, self.question.theorem.sizes);
        if asked.search.weakest_bound {
            if asked.n.is_some() || asked.f.is_some() {
                return Err(CommandError::usage(
                    "a weakest bound is about all n and f: leave out -n and -f",
                ));
            }
            sizes = self.weakest_bound()?.unwrap_or(sizes);
        }
        let prover = self.prover(sizes);
        let Some(proof) = self.within_budget(prover.prove(self.files.smtlib.is_some()))? else {
            let mut report = self.summarised(
                self.question.report.clone(),
                Some(": the budget is spent".into()),
                None,
            );
            report.requirements.iter_mut().for_each(|line| line.remark.clear());
            report.notes.push("Raise --budget, or take fewer values.".into());
            return Ok(report);
        };
        let mut report = self.question.report.clone();
        mark_proved(&mut report, &proof.certificate.theorem.requirements, &format!("for {sizes}"));
        report = match proof.unproved.is_empty() {
            true => self.proved(report, &proof, &prover)?,
            false => self.unproved(report, &proof, &prover)?,
        };
        self.write_files(&proof, &prover, &mut report)?;
        Ok(report)
    }

    /// Returns the weakest bound for all n, or else for odd or for even n.
    fn weakest_bound(&self) -> Result<Option<Sizes>, CommandError> {
        let prover = self.prover(self.question.theorem.sizes);
        for is_odd in [None, Some(true), Some(false)]
            .into_iter()
            .filter(|_| !self.question.theorem.requirements.is_empty())
        {
            if let Some(sizes) = self.within_budget(prover.weakest_bound(is_odd))?.flatten() {
                return Ok(Some(sizes));
            }
        }
        Ok(None)
    }

    fn summarised(
        &self,
        report: VerificationReport,
        claim: Option<String>,
        proved: Option<Sizes>,
    ) -> VerificationReport {
        let headline = claim.map(|claim| format!("{claim} {}", self.question.model()));
        let summary = AllSizesSummary {
            headline,
            proved: proved.map(|it| it.to_string()),
            ..Default::default()
        };
        VerificationReport { all_sizes: Some(summary), ..report }
    }

    fn proved(
        &self,
        mut report: VerificationReport,
        proof: &Proof,
        prover: &Prover<'_>,
    ) -> Result<VerificationReport, CommandError> {
        let (theorem, uncovered) = (&proof.certificate.theorem, self.question.uncovered());
        let (sizes, is_of_quorums) =
            (theorem.sizes, matches!(self.question.automaton.body, Body::Quorums(_)));
        report.verdict = verdict_of_proof(self.question);
        let claim = match report.verdict {
            _ if theorem.requirements.is_empty() => {
                format!(": no proof for all sizes can cover {}", uncovered.join(", "))
            }
            Verdict::Proved if is_of_quorums => {
                format!(" for {sizes}, of the quorums alone: {}", theorem.requirements.join(", "))
            }
            Verdict::Proved => format!(" for {sizes}{}", except(&uncovered)),
            _ if is_of_quorums => format!(": the quorums are proved for {sizes}, and that is all"),
            _ => format!(": proved for {sizes}{}", except(&uncovered)),
        };
        if is_of_quorums {
            report.notes.push(ONLY_QUORUMS.into());
        }
        if !theorem.requirements.is_empty() {
            let refutations = plural(proof.certificate.refutations.len() as u128, "refutation");
            report
                .notes
                .push(format!("A separate verifier has checked the {refutations} of this proof."));
            if self.question.experiment.question.search.weakest_bound {
                self.show_run_below(sizes, prover, &mut report)?;
            }
        }
        let mut report =
            self.summarised(report, Some(claim), theorem.requirements.first().map(|_| sizes));
        report
            .all_sizes
            .iter_mut()
            .for_each(|it| (it.lemmas, it.queries) = (proof.lemmas(), proof.queries));
        Ok(report)
    }

    /// Adds a run at a size that misses the weakest bound by one process.
    fn show_run_below(
        &self,
        sizes: Sizes,
        prover: &Prover<'_>,
        report: &mut VerificationReport,
    ) -> Result<(), CommandError> {
        if sizes.bound == Resilience::ANY && sizes.is_odd.is_none() {
            report.notes.push("No bound is weaker: a group needs n > f.".into());
            return Ok(());
        }
        let is_just_outside = |it: &Group| {
            it.f < it.n && !sizes.contains(it.n, it.f) && sizes.contains(it.n + 1, it.f)
        };
        let groups =
            (1..=48).flat_map(|n| (0..=4).map(move |f| Group { n, f })).filter(is_just_outside);
        for group in groups.take(OPEN_SIZES_MAX).take_while(|_| !self.finder.is_spent()) {
            let unproved = self
                .within_budget(prover.unproved(Sizes::exactly(group.n, group.f)))?
                .unwrap_or_default();
            let Some(run) = (!unproved.is_empty())
                .then(|| self.finder.find(group, &unproved))
                .transpose()?
                .flatten()
            else {
                continue;
            };
            let Some(line) = run.decisive_violation() else { continue };
            let tight = format!(
                "With one process fewer, n = {} and f = {}, {} is violated: {}.",
                group.n, group.f, line.name, line.because
            );
            report.notes.extend(
                [tight].into_iter().chain(run.this_run.iter().map(|it| format!("that run: {it}"))),
            );
            report.caption =
                Some(format!("Just outside the bound, with n = {} and f = {}:", group.n, group.f));
            (report.group, report.rounds, report.trace, report.this_run) =
                (group, run.rounds, run.trace, run.this_run);
            return Ok(());
        }
        report
            .notes
            .push("The proof fails just outside this bound, but no run was found there.".into());
        Ok(())
    }

    /// Looks for a run at each size without a proof, from the smallest on.
    fn unproved(
        &self,
        mut report: VerificationReport,
        proof: &Proof,
        prover: &Prover<'_>,
    ) -> Result<VerificationReport, CommandError> {
        let (sizes, mut open) = (proof.certificate.theorem.sizes, Vec::new());
        let flow = prover.visit_unproved(N_MAX, &mut |n, f| {
            let unproved = self.within_budget(prover.unproved(Sizes::exactly(n, f)));
            let found = unproved
                .and_then(|it| it.map(|it| self.finder.find(Group { n, f }, &it)).transpose());
            open.push(Group { n, f });
            match found.map(Option::flatten) {
                Ok(None)
                    if !self.finder.is_spent()
                        && (open.len() < OPEN_SIZES_MAX || self.finder.until.is_some()) =>
                {
                    ControlFlow::Continue(())
                }
                found => ControlFlow::Break(found),
            }
        });
        let (found, is_finished) = match self.within_budget(flow)? {
            Some(ControlFlow::Break(found)) => (found?, false),
            finished => (None, finished.is_some()),
        };
        let n_proved = open.first().map(|first| first.n - 1).or(is_finished.then_some(N_MAX));
        // If n is given, no smaller one was looked at.
        let n_proved = n_proved.filter(|_| sizes.n.is_none());
        let has_sizes =
            |most: &u16| (1..=*most).any(|n| sizes.contains(n, sizes.f.map_or(0, |f| f[0])));
        let proved = n_proved.filter(has_sizes).map(|most| Sizes { n: Some([1, most]), ..sizes });
        let remark = proved.map_or("not proved".into(), |it| format!("proved only for {it}"));
        report
            .requirements
            .iter_mut()
            .filter(|it| proof.unproved.iter().any(|name| name == it.name))
            .for_each(|it| it.remark.clone_from(&remark));
        if self.question.experiment.question.search.weakest_bound {
            report.notes.push(NO_BOUND.into());
        }
        let is_violated = found.is_some();
        open.truncate(open.len() - usize::from(is_violated));
        let listed: Vec<String> =
            open.iter().take(4).map(|it| format!("n = {}, f = {}", it.n, it.f)).collect();
        let more =
            if open.len() > 4 { format!("; and {} more", open.len() - 4) } else { String::new() };
        report.notes.extend((!open.is_empty()).then(|| {
            format!("Neither a proof nor a run was found for {}{more}.", listed.join("; "))
        }));
        let Some(run) = found else {
            report
                .notes
                .push("A proof that fails is no violation: the method is not complete.".into());
            let claim = proved
                .map_or(format!(": no proof for {sizes}"), |it| format!(": proved only for {it}"));
            return Ok(self.summarised(report, Some(claim), proved));
        };
        if open.is_empty() && (sizes.n.is_none() || sizes.f.is_none()) {
            let smaller = proved.map_or(String::new(), |it| format!(": it is proved for {it}"));
            report.notes.push(format!("This is the smallest size that breaks{smaller}."));
        }
        Ok(self.summarised(with_run(report, run), None, proved))
    }

    fn write_files(
        &self,
        proof: &Proof,
        prover: &Prover<'_>,
        report: &mut VerificationReport,
    ) -> Result<(), CommandError> {
        for (option, path) in files(self.files) {
            let bytes = match option {
                "--smtlib" => proof.smtlib.clone().unwrap_or_default().into_bytes(),
                "--plot" => self.plot(proof, prover, report)?.into_bytes(),
                _ if proof.unproved.is_empty()
                    && !proof.certificate.theorem.requirements.is_empty() =>
                {
                    certificate_file::to_bytes(&self.question.experiment, &proof.certificate)
                }
                _ => {
                    report
                        .notes
                        .push(format!("Not written, since there is no proof: {}.", path.display()));
                    continue;
                }
            };
            trace_files::write(path, &bytes)?;
            report.notes.push(format!("wrote {}", path.display()));
        }
        Ok(())
    }

    fn plot(
        &self,
        proof: &Proof,
        prover: &Prover<'_>,
        report: &VerificationReport,
    ) -> Result<String, CommandError> {
        let (theorem, shown) =
            (&proof.certificate.theorem, report.trace.as_ref().map(|_| report.group));
        let n_max = shown.map_or(0, |it| it.n.saturating_add(2)).clamp(16, 40);
        let f_max = (n_max / theorem.sizes.bound.per_f.max(2) + 1).min(10);
        let mut sizes = BTreeMap::new();
        for group in (1..=n_max).flat_map(|n| (0..n.min(f_max + 1)).map(move |f| Group { n, f })) {
            let unproved = match proof.unproved.is_empty()
                && theorem.sizes.contains(group.n, group.f)
            {
                true => Some(Vec::new()),
                false => self.within_budget(prover.unproved(Sizes::exactly(group.n, group.f)))?,
            };
            let status = match unproved.filter(|_| !self.question.theorem.requirements.is_empty()) {
                _ if shown == Some(group) => Status::Violated,
                Some(names) if names.is_empty() => Status::Proved,
                Some(names) if self.finder.by_counting(group, &names, PLOT_STEPS)?.is_some() => {
                    Status::Violated
                }
                _ => Status::Open,
            };
            sizes.insert((group.n, group.f), status);
        }
        let Question { protocol, set, mutant, .. } = self.question.experiment.question.clone();
        let of = if matches!(self.question.automaton.body, Body::Quorums(_)) {
            "The quorums of "
        } else {
            ""
        };
        Ok(plot::svg(
            &format!("{of}{}", Question { protocol, set, mutant, ..Question::default() }),
            &sizes,
        ))
    }
}

/// Returns the report of a run, with what is known of the other requirements for all sizes.
fn with_run(all: VerificationReport, mut run: VerificationReport) -> VerificationReport {
    let shown = run.decisive_violation().map(|line| line.name);
    let violated: Vec<_> =
        run.requirements.drain(..).filter(|line| line.verdict == Verdict::Violated).collect();
    let others =
        all.requirements.into_iter().filter(|line| violated.iter().all(|it| it.name != line.name));
    run.requirements = violated.iter().cloned().chain(others).collect();
    run.primary = run.requirements.iter().position(|line| Some(line.name) == shown);
    run.notes.splice(..0, all.notes);
    run
}
