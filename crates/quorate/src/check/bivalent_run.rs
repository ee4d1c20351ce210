//! `check --undecided`: constructs a run that stays bivalent, as in the FLP proof.

use std::time::Instant;

use quorate_checker::network::MessagePassingRun;
use quorate_kernel::substitute_names;

use super::search_args::{SearchArgs, reproduce_command};
use crate::engine::network_runner::NetworkRunner;
use crate::report::{Verdict, VerificationReport};
use quorate_cli::command_error::CommandError;

/// The maximum length, in steps, of a bivalent run that is printed.
const SHOWN_MAX: u32 = 60;

impl NetworkRunner<'_> {
    /// Finds a bivalent initial configuration and extends it by `steps` steps that keep it
    /// bivalent.
    pub(crate) fn bivalent_run(
        &self,
        args: &SearchArgs<'_>,
        steps: u32,
    ) -> Result<VerificationReport, CommandError> {
        let options = self.search_options(args)?;
        let line = reproduce_command(self.experiment, args.bounds);
        let Some(found) = self.protocol.bivalent_run(&options, steps as usize) else {
            let mut report = self.empty_report("check", Verdict::Inconclusive);
            report.reproduce = line;
            let late = options.budget.deadline.is_some_and(|deadline| Instant::now() >= deadline);
            report.notes.push(if late {
                "The time was up before a run was found that can be kept undecided. Give more \
                 time with --budget."
                    .into()
            } else {
                "No initial state was found from which both decisions are possible for so long. \
                 Give other inputs, or a larger f: a silent process, or the order of timers, \
                 must be able to change the decision."
                    .into()
            });
            return Ok(report);
        };
        let mut report = self.report(&found.plan, "check", &line);
        report.notes.clear();
        if steps <= SHOWN_MAX {
            let shown = "Both decisions are possible in this initial state, and still are after \
                 this run:";
            report.caption = Some(shown.into());
        }
        let is_violated = report.requirements.iter().any(|line| line.verdict == Verdict::Violated);
        if !is_violated {
            report.verdict = Verdict::Holds;
        }
        let describe_paths = |describe_paths: &[(String, MessagePassingRun)], from: &str| {
            let name = |value| self.experiment.names.of(value);
            let results: Vec<String> = describe_paths
                .iter()
                .map(|(result, run)| {
                    let more = run.steps.len() - if from == "end" { steps as usize } else { 0 };
                    format!("{} in {more} steps", substitute_names(result, &name))
                })
                .collect();
            format!("From the {from} of the run: {}.", results.join(", or "))
        };
        report.notes.push(format!(
            "The run was kept undecided for {steps} steps. No pending event waited for more than \
             {} of them.",
            found.bivalent.longest_wait
        ));
        report.notes.push(describe_paths(&found.bivalent.witnesses[0], "beginning"));
        report.notes.push(describe_paths(&found.bivalent.witnesses[1], "end"));
        report.reproduce = line;
        Ok(report)
    }
}
