//! Runs the tests at full size, as short units with new seeds, and keeps their results in a ledger
//! (decision 0059).

mod ledger;
mod shell;
mod units;
mod workspace;

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, ensure};

use self::ledger::{Ledger, Outcome, Row, Status};
use self::shell::{Exit, Shell};
use self::units::{Unit, UnitList};
use self::workspace::Workspace;

/// Seeds are below this number, so that a test can add to one, and stay within 31 bits.
const SEED_LIMIT: u32 = 1_000_000_000;

const NOT_REPRODUCED: &str = "\
    The seed of the last failure has now passed, but nothing that the unit guards has changed.\n\
    So that failure depends on timing, on this machine, or on a folder that is not guarded.\n\
    Repair its cause. If that lies outside the project, delete the unit's row from the ledger.";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Start units for this time after the build, as in 20m
    ///
    /// Failed units come first, then stale and skipped ones, then the oldest. Without a time, each
    /// unit that is failed, stale or skipped runs once, or each that --unit names.
    #[arg(value_parser = humantime::parse_duration)]
    time: Option<Duration>,
    /// Take only the unit of this name, and those whose names begin with NAME/
    #[arg(long = "unit", value_name = "NAME")]
    units: Vec<String>,
    /// Take only the I-th of N parts of the units, as in 1/4
    #[arg(long, value_name = "I/N", value_parser = parse_shard, default_value = "1/1")]
    shard: (usize, usize),
    /// Use this seed in place of a new one
    #[arg(long, requires = "units", conflicts_with = "time")]
    #[arg(value_parser = clap::value_parser!(u32).range(..i64::from(SEED_LIMIT)))]
    seed: Option<u32>,
    /// Run nothing, and list the units that are failed, stale or skipped
    #[arg(long, conflicts_with_all = ["time", "seed"])]
    status: bool,
}

fn parse_shard(text: &str) -> Result<(usize, usize), &'static str> {
    let (index, count) = text.split_once('/').unwrap_or_default();
    let shard = index.parse().ok().zip(count.parse().ok());
    shard.filter(|(index, count)| (1..=*count).contains(index)).ok_or("I must be between 1 and N")
}

/// Carries out the command in the repository of the current folder. Returns false if a unit has
/// failed or was skipped, and for `--status` also if one is stale.
///
/// # Errors
/// If the list or the ledger is malformed, or the workspace cannot be built.
pub(crate) fn run(args: &Args) -> Result<bool> {
    let git = |args: &[&str]| output(Command::new("git").args(args));
    std::env::set_current_dir(git(&["rev-parse", "--show-toplevel"])?)?;
    let (list, ledger) = (UnitList::read().context(units::PATH)?, Ledger::read()?);
    if args.status {
        return print_status(args, true);
    }
    let is_dirty = !git(&["status", "--porcelain", &format!(":!{}", ledger::PATH)])?.is_empty();
    let commit = git(&["rev-parse", "--short=8", "HEAD"])? + if is_dirty { "-dirty" } else { "" };
    let mut is_good = ledger.orphaned_failures(&list.units).is_empty();
    if !queue(&list, &ledger, args)?.is_empty() {
        let mut runner = Runner::new(&list, commit)?;
        let (mut queue, mut spent) = (queue(&list, &Ledger::read()?, args)?, Duration::ZERO);
        while let Some(unit) = queue.pop_front() {
            let has_passed = runner.run(unit, args.seed.unwrap_or_else(new_seed), &mut spent)?;
            is_good &= has_passed;
            match args.time {
                Some(time) if spent >= time => break,
                Some(_) if has_passed => queue.push_back(unit),
                _ => {}
            }
        }
    }
    print_status(args, false)?;
    Ok(is_good)
}

/// Returns the units to run, the most urgent first.
fn queue<'l>(list: &'l UnitList, ledger: &Ledger, args: &Args) -> Result<VecDeque<&'l Unit>> {
    let mut units = select(&list.units, args)?;
    units.sort_by_key(|unit| (ledger.status(unit), ledger.row(unit).map(|row| &row.date)));
    if args.time.is_none() && args.units.is_empty() {
        units.retain(|unit| ledger.status(unit) != Status::Passed);
    }
    Ok(units.into())
}

/// Returns the units that `--unit` and `--shard` ask for. A shard depends only on the list, so
/// machines with different ledgers agree on it.
fn select<'u>(all: &'u [Unit], args: &Args) -> Result<Vec<&'u Unit>> {
    let is_named = |unit: &Unit, name: &String| std::path::Path::new(&unit.name).starts_with(name);
    for name in &args.units {
        let exists = all.iter().any(|unit| is_named(unit, name));
        ensure!(exists, "there is no unit {name}: {} lists them", ledger::PATH);
    }
    let is_wanted =
        |unit: &&Unit| args.units.is_empty() || args.units.iter().any(|name| is_named(unit, name));
    let (index, count) = args.shard;
    let units: Vec<&Unit> = all.iter().filter(is_wanted).skip(index - 1).step_by(count).collect();
    ensure!(!units.is_empty(), "shard {index}/{count} has no unit: take fewer shards");
    Ok(units)
}

/// Counts the units by their status, and with `lists_units` names those that have not passed as
/// they are now. Returns true if there is none.
fn print_status(args: &Args, lists_units: bool) -> Result<bool> {
    let (list, ledger) = (UnitList::read().context(units::PATH)?, Ledger::read()?);
    for unit in queue(&list, &ledger, args)?.into_iter().filter(|_| lists_units) {
        let (word, detail) = match (ledger.status(unit), ledger.row(unit)) {
            (Status::Passed, _) => continue,
            (_, None) => ("stale", "has never run with its present tests".into()),
            (Status::Failed, Some(row)) => ("failed", repeat_command(unit, row.seed)),
            (Status::Stale, Some(row)) => ("stale", format!("has changed since {}", row.commit)),
            (Status::Skipped, Some(_)) => ("skipped", "a tool was missing".into()),
        };
        println!("{word:8} {:44} {detail}", unit.name);
    }
    let (units, orphans) = (select(&list.units, args)?, ledger.orphaned_failures(&list.units));
    for Row { unit, seed, .. } in &orphans {
        let advice = format!("run its successor with --seed {seed}, and then delete its row");
        println!("failed   {unit:44} is no longer listed: {advice}");
    }
    let [passed, failed, stale, skipped] =
        [Status::Passed, Status::Failed, Status::Stale, Status::Skipped]
            .map(|status| units.iter().filter(|unit| ledger.status(unit) == status).count());
    let failed = failed + orphans.len();
    println!("ledger: {passed} passed, {failed} failed, {stale} stale, {skipped} skipped");
    Ok(failed + stale + skipped == 0)
}

fn repeat_command(unit: &Unit, seed: u32) -> String {
    format!("cargo xtask soak --unit {} --seed {seed}", unit.name)
}

fn new_seed() -> u32 {
    (RandomState::new().hash_one(()) % u64::from(SEED_LIMIT)) as u32
}

/// Runs units on one build of the workspace.
struct Runner<'l> {
    list: &'l UnitList,
    workspace: Workspace,
    shell: Shell,
    commit: String,
    /// How each further build has ended. One is made when the first unit needs it.
    builds: BTreeMap<&'l str, Exit>,
}

impl<'l> Runner<'l> {
    /// Builds the workspace, and drops the rows of units that now have other tests.
    fn new(list: &'l UnitList, commit: String) -> Result<Self> {
        let workspace = Workspace::build(&list.units)?;
        let is_current = |row: &Row| {
            let unit = list.units.iter().find(|unit| unit.name == row.unit);
            unit.is_some_and(|unit| workspace.hash_of_tests(unit) == row.tests)
        };
        Ledger::update(|ledger| ledger.retain(is_current))?;
        let shell = Shell::new(workspace.bin.clone())?;
        Ok(Self { list, workspace, shell, commit, builds: BTreeMap::new() })
    }

    /// Runs a unit with a seed, and adds the time that this takes to `spent`. Returns true if it
    /// has passed. A unit that has failed first repeats that seed: another would probably pass, and
    /// say nothing about the fault that was found.
    fn run(&mut self, unit: &'l Unit, seed: u32, spent: &mut Duration) -> Result<bool> {
        if let Some(failure) = Ledger::read()?.failure(unit) {
            let has_passed = self.run_once(unit, failure.seed, Some(failure), spent)?;
            if !has_passed || seed == failure.seed {
                return Ok(has_passed);
            }
        }
        self.run_once(unit, seed, None, spent)
    }

    /// Runs a unit, and records and prints the result.
    fn run_once(
        &mut self,
        unit: &'l Unit,
        seed: u32,
        failure: Option<&Row>,
        spent: &mut Duration,
    ) -> Result<bool> {
        let script = unit.run.clone().map_or_else(|| self.workspace.script(unit), Ok)?;
        let timeout = Duration::from_secs(self.list.timeout_seconds);
        let (obstacle, start) = (self.prepare(unit)?, Instant::now());
        let date = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
        let run = || self.shell.run(&unit.name, &script, Some(seed), timeout);
        let Exit { mut outcome, mut reason, cpu } = obstacle.map_or_else(run, Ok)?;
        let (elapsed, cpu_seconds) = (start.elapsed(), cpu.as_secs());
        *spent += elapsed;
        let is_unrepaired = failure.is_some_and(|row| row.fingerprint == unit.fingerprint);
        if outcome == Outcome::Passed && is_unrepaired {
            (outcome, reason) = (Outcome::Failed, NOT_REPRODUCED.into());
        }
        let row = Row {
            unit: unit.name.clone(),
            result: outcome,
            commit: self.commit.clone(),
            seed,
            cpu_seconds,
            date,
            // If files were edited meanwhile, it is not known which content was tested.
            fingerprint: match outcome != Outcome::Passed || self.list.is_unchanged(unit)? {
                true => unit.fingerprint.clone(),
                false => "-".into(),
            },
            tests: self.workspace.hash_of_tests(unit),
        };
        Ledger::update(|ledger| ledger.record(row))?;
        let word = match outcome {
            Outcome::Passed => "passed",
            Outcome::Failed => "FAILED",
            Outcome::Skipped => "skipped",
        };
        println!("{word:8} {:44} {:3} s, {cpu_seconds:3} s of CPU", unit.name, elapsed.as_secs());
        reason.lines().for_each(|line| println!("    {line}"));
        if outcome == Outcome::Failed {
            println!("    repeat: {}", repeat_command(unit, seed));
        }
        Ok(outcome == Outcome::Passed)
    }

    /// Looks for the tools of a unit, and makes its build. Returns why it cannot run, if so.
    fn prepare(&mut self, unit: &'l Unit) -> Result<Option<Exit>> {
        let obstacle = |outcome, reason| Ok(Some(Exit { outcome, reason, cpu: Duration::ZERO }));
        if let Some(reason) = self.shell.missing_tools(&unit.needs)? {
            return obstacle(Outcome::Skipped, reason);
        }
        let Some(name) = unit.build.as_deref() else { return Ok(None) };
        if !self.builds.contains_key(name) {
            println!("building {name}");
            let (log, script) = (format!("builds/{name}"), &self.list.builds[name]);
            self.builds.insert(name, self.shell.run(&log, script, None, Duration::MAX)?);
        }
        match &self.builds[name] {
            Exit { outcome: Outcome::Passed, .. } => Ok(None),
            Exit { outcome, reason, .. } => obstacle(*outcome, reason.clone()),
        }
    }
}

/// Runs a command to its end, and returns its standard output without the last line break.
fn output(command: &mut Command) -> Result<String> {
    let ran = command.stderr(Stdio::inherit()).output().with_context(|| format!("{command:?}"))?;
    ensure!(ran.status.success(), "{command:?} has failed");
    Ok(String::from_utf8(ran.stdout)?.trim_end().to_owned())
}
