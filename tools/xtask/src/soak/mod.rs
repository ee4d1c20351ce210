//! Runs the tests at full size, as short units with new seeds, and records the seeds that fail
//! (decisions 0059 and 0073).

/// Prints a line as `println!` does, but does not panic if the reader has gone, as after `| head`.
/// The run then still records its failures, and has the right exit code.
macro_rules! say {
    ($($arguments:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($arguments)*);
    }};
}

mod draw;
mod failures;
mod runner;
mod shell;
mod summary;
mod units;
mod workspace;

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use self::draw::{Draw, SEED_LIMIT};
use self::failures::Failure;
use self::runner::Runner;
use self::summary::Summary;
use self::units::{Unit, UnitList};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Draw units by weight for this time, as in 20m. Without a time, each unit runs once
    ///
    /// Recorded failures run first. Builds do not count, and the last unit runs to its end.
    #[arg(value_parser = humantime::parse_duration)]
    time: Option<Duration>,
    /// Take only the unit NAME, or the units NAME/... This option can be repeated
    #[arg(long = "unit", value_name = "NAME")]
    units: Vec<String>,
    /// Take only the I-th of N parts of the units, as in 1/4
    #[arg(long, value_name = "I/N", value_parser = parse_shard, default_value = "1/1")]
    shard: (usize, usize),
    /// Give each unit this seed. With a time, repeat the draw that had this seed
    #[arg(long, value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(..i64::from(SEED_LIMIT)))]
    seed: Option<u32>,
    /// Fail if a unit is skipped because this machine lacks its tools
    #[arg(long)]
    deny_skips: bool,
    /// Run nothing, and list the units with their shares of the draws and their failing seeds
    #[arg(long, conflicts_with_all = ["time", "seed", "deny_skips"])]
    list: bool,
}

fn parse_shard(text: &str) -> Result<(usize, usize), &'static str> {
    let (index, count) = text.split_once('/').unwrap_or_default();
    match (index.parse(), count.parse()) {
        (Ok(index), Ok(count)) if (1..=count).contains(&index) => Ok((index, count)),
        _ => Err("write I/N with I between 1 and N, as in 1/4"),
    }
}

/// Carries out the command in the repository of the current folder. Returns false if a unit has
/// failed, or if none has run.
///
/// # Errors
/// If the units or the recorded failures are malformed, the workspace cannot be built, or the user
/// has pressed Ctrl-C.
pub(crate) fn run(args: &Args) -> Result<bool> {
    let root = output(Command::new("git").args(["rev-parse", "--show-toplevel"]))?;
    std::env::set_current_dir(root)?;

    let list = UnitList::read().context(units::PATH)?;
    let selected = select(&list, args)?;
    let recorded = failures::read()?;
    if args.list {
        print_units(&selected, &recorded);
        warn_of_unknown_units(&list, &recorded);
        return Ok(true);
    }

    // The tools are looked for first, so that nobody waits for a build that no unit can use.
    let mut summary = Summary::default();
    summary.skip_units_without_tools(&selected)?;
    let mut result = Ok(());
    if selected.iter().any(|unit| summary.can_run(unit)) {
        let mut runner = Runner::new(&list, &mut summary)?;
        result = run_units(&mut runner, &selected, &recorded, args);
    }

    // The summary is also printed after Ctrl-C, since it says how to repeat the failures so far.
    summary.print();
    for Failure { unit: name, seed } in &recorded {
        if selected.iter().any(|unit| unit.name == *name && summary.is_skipped(unit)) {
            say!("{name} has failed with seed {seed} before, and could not be tried here.");
        }
    }
    warn_of_unknown_units(&list, &recorded);
    result?;

    if args.deny_skips && summary.has_skips() {
        say!("Some units were skipped, which --deny-skips forbids.");
        return Ok(false);
    }
    Ok(summary.is_success())
}

/// Returns the units that `--unit` and `--shard` ask for, of which there is at least one.
fn select<'a>(list: &'a UnitList, args: &Args) -> Result<Vec<&'a Unit>> {
    let named = list.select(&args.units)?;

    // Neighbours in the list take similar times, so dealing them out in turn balances the shards.
    let (index, count) = args.shard;
    let shard: Vec<&Unit> = named.into_iter().skip(index - 1).step_by(count).collect();
    ensure!(!shard.is_empty(), "shard {index}/{count} has no unit: take fewer shards");
    Ok(shard)
}

/// Runs the recorded failures of the selected units, and then a draw or a whole round.
fn run_units(
    runner: &mut Runner<'_>,
    selected: &[&Unit],
    recorded: &BTreeSet<Failure>,
    args: &Args,
) -> Result<()> {
    // Most bugs show with few seeds, so only the seed of a failure tells whether it is repaired.
    for failure in recorded {
        if let Some(unit) = selected.iter().find(|unit| unit.name == failure.unit)
            && !runner.summary().is_skipped(unit)
        {
            runner.run(unit, failure.seed)?;
        }
    }

    match (args.time, args.seed) {
        (Some(time), seed) => run_draw(runner, selected, time, seed)?,
        (None, None) => {
            for unit in selected {
                if runner.summary().can_run(unit) {
                    runner.run(unit, draw::new_seed())?;
                }
            }
        }
        // A seed that the user names runs even if its unit has just failed with another.
        (None, Some(seed)) => {
            for unit in selected {
                let has_run = recorded.contains(&Failure { unit: unit.name.clone(), seed });
                if !has_run && !runner.summary().is_skipped(unit) {
                    runner.run(unit, seed)?;
                }
            }
        }
    }
    Ok(())
}

/// Runs units that are drawn by weight, until the time is over or no unit is left.
fn run_draw(
    runner: &mut Runner<'_>,
    selected: &[&Unit],
    time: Duration,
    seed: Option<u32>,
) -> Result<()> {
    let seed = seed.unwrap_or_else(draw::new_seed);
    say!("drawing units; add --seed {seed} to repeat this draw");

    // A unit that cannot run is still drawn, and then passed over. Taking it out of the draw would
    // change what the seed means for the other units, for example on a machine with more tools.
    let mut draw = Draw::new(selected, seed);
    while runner.summary().time() < time
        && selected.iter().any(|unit| runner.summary().can_run(unit))
    {
        let (unit, unit_seed) = draw.next();
        if runner.summary().can_run(unit) {
            runner.run(unit, unit_seed)?;
        }
    }
    Ok(())
}

fn print_units(units: &[&Unit], recorded: &BTreeSet<Failure>) {
    for (unit, probability) in units.iter().zip(draw::probabilities(units)) {
        let mut line = format!("{:48} {:7.3} %", unit.name, 100.0 * probability);
        for failure in recorded.iter().filter(|failure| failure.unit == unit.name) {
            line += &format!("  fails with seed {}", failure.seed);
        }
        say!("{line}");
    }
}

/// Says what to do about the failures of units that were renamed or removed. Their rows stay,
/// because only a person knows where the test has gone.
fn warn_of_unknown_units(list: &UnitList, recorded: &BTreeSet<Failure>) {
    for Failure { unit: name, seed } in recorded {
        if list.units.iter().all(|unit| unit.name != *name) {
            eprintln!(
                "warning: {name} has failed with seed {seed}, but that unit no longer exists. \
                In {}, give the row the unit's new name, or delete it if the test is gone.",
                failures::PATH
            );
        }
    }
}

/// Runs a command to its end, and returns its standard output without the last line break.
fn output(command: &mut Command) -> Result<String> {
    let ran = command.stderr(Stdio::inherit()).output().with_context(|| format!("{command:?}"))?;
    ensure!(ran.status.success(), "{command:?} has failed");
    Ok(String::from_utf8(ran.stdout)?.trim_end().to_owned())
}
