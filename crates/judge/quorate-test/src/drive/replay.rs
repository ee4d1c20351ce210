//! The command `replay`: repeats a saved run, or shows it and says why it could not be repeated.

use std::sync::Arc;

use quorate_history::Limits;
use quorate_maelstrom::{NodeLaunchCommand, Verdict, run_within};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::text::quoted;
use quorate_terminal::{executables, file_io};

use super::args::ReplayArgs;
use super::outputs;
use super::report::{MaelstromRunReport, Reproducibility, command_line};
use super::saved_run::{SavedMaelstromRun, VERSION};
use crate::budget::{self, guarded};

const OLD_RULES: &str = "an earlier version has saved the run, and final reads, timeouts, services \
    and the check of replies have changed since";

/// Runs the `replay` command, and returns the exit code. The run counts as repeated if both runs
/// show a violation or neither does.
pub(crate) fn replay(args: &ReplayArgs) -> Result<u8, CommandError> {
    let limits = budget::starting_now(args.budget.as_deref(), args.memory.as_deref())?;
    let file = args.file.clone();
    let saved = guarded(limits, move || SavedMaelstromRun::load(&file)).map_err(|why| {
        let text = format!("{} was not read: give more with {}", args.file.display(), why.option());
        CommandError { code: exit::INCONCLUSIVE, text }
    })??;

    let is_named = !args.command.is_empty();
    let command = if is_named { &args.command } else { &saved.command };
    let program = NodeLaunchCommand { command: command.clone(), log: None };
    let saved_program = NodeLaunchCommand { command: saved.command.clone(), log: None };
    let inputs = [program.files(), saved_program.files(), vec![&args.file]].concat();
    file_io::check_outputs(&args.output, &inputs)?;

    if !is_named && !saved.is_sealed() {
        let why = format!(
            "it was saved on another machine or before a reboot, so its command is not started. \
            Name the node: {} replay {} -- COMMAND",
            executables::name(),
            quoted(&args.file.display().to_string())
        );
        return show_unrepeated(saved.into_report(), args, limits, CommandError::usage(why));
    }
    let outcome = match run_within(&program, &saved.plan, limits) {
        Ok(outcome) => outcome,
        Err(error) => {
            return show_unrepeated(
                saved.into_report(),
                args,
                limits,
                CommandError::file(error.to_string()),
            );
        }
    };
    if let (Verdict::Inconclusive(why), true) = (&outcome.verdict, outcome.is_stopped) {
        let error = CommandError { code: exit::INCONCLUSIVE, text: why.clone() };
        drop(outcome);
        return show_unrepeated(saved.into_report(), args, limits, error);
    }

    let reproducibility =
        if outcome.used_timers { Reproducibility::UsesTimers } else { Reproducibility::NotTried };
    let mut report =
        MaelstromRunReport { reproducibility, ..MaelstromRunReport::new(program.command, outcome) };
    if report.outcome.violation().is_some() == saved.failed {
        if saved.version < VERSION {
            report.remark = Some(format!("{OLD_RULES}. So its requests and faults were run anew"));
        }
        return show(report, args, limits).map(|()| exit::AS_EXPECTED);
    }

    // Whoever names a node wants to see what that node does.
    let why = difference(&saved, &report);
    if is_named {
        report.remark = Some(format!("could not repeat the run: {why}"));
        show(report, args, limits).map(|()| exit::NOT_AS_EXPECTED)
    } else {
        let error = CommandError { code: exit::NOT_AS_EXPECTED, text: why };
        show_unrepeated(saved.into_report(), args, limits, error)
    }
}

/// Says how a new run differs from the saved one, and what can have caused that.
fn difference(saved: &SavedMaelstromRun, new: &MaelstromRunReport) -> String {
    let what = match new.outcome.violation() {
        Some(violation) => format!("it had no violation, and now {violation}"),
        None => "it had a violation, and now has none".into(),
    };
    let mut causes = Vec::new();
    if saved.version < VERSION {
        causes.push(OLD_RULES.into());
    }
    if saved.command != new.command {
        causes.push(format!("the node was {}", command_line(&saved.command)));
    }
    if new.outcome.used_timers {
        causes.push("the nodes use timers".into());
    }
    if causes.is_empty() {
        causes.push("the nodes have changed, or are not deterministic".into());
    }
    format!("{what} ({})", causes.join("; "))
}

fn show(report: MaelstromRunReport, args: &ReplayArgs, limits: Limits) -> Result<(), CommandError> {
    outputs::print(&report, &args.output)?;
    outputs::write(&Arc::new(report), &args.output, limits)
}

/// Shows the saved run, and fails with the reason why it was not repeated.
fn show_unrepeated(
    saved: MaelstromRunReport,
    args: &ReplayArgs,
    limits: Limits,
    why: CommandError,
) -> Result<u8, CommandError> {
    show(saved, args, limits)?;
    Err(CommandError { text: format!("could not repeat the run: {why}"), ..why })
}
