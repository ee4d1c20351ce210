//! The introductory tour that `quorate` shows without arguments. It takes less than ten seconds.

use quorate_catalogue::Catalogue;

use crate::check::rounds::SynchronousRoundsCheck;
use crate::engine::rounds_runner::threads;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;
use crate::sweep::SweepOptions;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputArgs;
use quorate_cli::output::{colour, print};

/// One step of the tour that `quorate` shows without arguments: a sentence of introduction, a
/// model-checking command, and whether to draw its run.
struct IntroductoryTourStep {
    introduction: &'static str,
    command: &'static str,
    protocol: &'static str,
    n: i64,
    f: i64,
    rounds: Option<u16>,
    picture: bool,
}

const STOPS: &[IntroductoryTourStep] = &[
    IntroductoryTourStep {
        introduction: "Three generals, one of them a traitor. Can they agree? Every lie is tried:",
        command: "quorate check om -n 3 -f 1",
        protocol: "om",
        n: 3,
        f: 1,
        rounds: None,
        picture: true,
    },
    IntroductoryTourStep {
        introduction: "Four generals, still one traitor:",
        command: "quorate check om -n 4 -f 1",
        protocol: "om",
        n: 4,
        f: 1,
        rounds: None,
        picture: false,
    },
    IntroductoryTourStep {
        introduction: "No traitors, but two of four processes may crash. Two rounds of flooding:",
        command: "quorate check flood-set -n 4 -f 2 --rounds 2",
        protocol: "flood-set",
        n: 4,
        f: 2,
        rounds: Some(2),
        picture: true,
    },
    IntroductoryTourStep {
        introduction: "Three rounds, one more than the number of crashes:",
        command: "quorate check flood-set -n 4 -f 2",
        protocol: "flood-set",
        n: 4,
        f: 2,
        rounds: None,
        picture: false,
    },
];

const SUGGESTIONS: &str = "
Now try
  quorate check sm -n 3 -f 1               signatures: three generals are enough
  quorate run om -n 4 -f 1 --traitor p0    the worst that a traitor can do, as a picture
  quorate check om -n 3 -f 1 --html om.html    step through the lie in a browser
  quorate sweep paxos -n 3 --lossy-disks --require agreement   lossy disks lose a chosen value
  quorate run paxos-duel                   two proposers preempt each other for ever
  quorate sweep mmr --inputs 1,1,1,1       rounds of a randomised protocol, against theory
  quorate up raft --nodes 3                the code that was checked, as a store that etcdctl uses
  quorate explain integrity                where the textbooks differ
  quorate list                             every protocol
";

/// Runs and prints the introductory examples that `quorate` shows without arguments.
pub(crate) fn tour() -> Result<u8, CommandError> {
    for stop in STOPS {
        let question = Question {
            protocol: Some(stop.protocol.into()),
            n: Some(stop.n),
            f: Some(stop.f),
            rounds: stop.rounds,
            ..Question::default()
        };
        let experiment = ExperimentConfig::read(Catalogue::known(), question)?;
        let check = SynchronousRoundsCheck {
            experiment: &experiment,
            symmetry: true,
            threads: threads(None),
            memory_bytes: 1 << 30,
            until: None,
            has_default_bounds: false,
        };
        let report = check.search()?;
        print(&format!("{}\n$ {}\n", stop.introduction, stop.command))?;
        let output = OutputArgs { quiet: !stop.picture, ..OutputArgs::default() };
        print(&format!("{}\n", report.text(&output, colour())))?;
    }
    crash_and_restart()?;
    print(SUGGESTIONS.trim_start_matches('\n'))?;
    Ok(exit::AS_EXPECTED)
}

/// The message-passing part of the tour: one run of Paxos with a crash, then 20,000 random runs.
fn crash_and_restart() -> Result<(), CommandError> {
    let question = Question {
        protocol: Some("paxos".into()),
        n: Some(3),
        f: Some(1),
        delay: Some("5ms".into()),
        crash: vec!["p0@16ms".into()],
        restart: vec!["p0@30ms".into()],
        choices: vec!["first".into()],
        ..Question::default()
    };
    let experiment = ExperimentConfig::read(Catalogue::known(), question)?;
    let report = crate::engine::network_runner::run(&experiment)?;
    print(
        "Now message passing with delays instead of rounds. The Paxos leader crashes after its \
         value was accepted; the value survives on its disk and in a majority:\n\
         $ quorate run paxos -n 3 --delay 5ms --choices first --crash p0@16ms --restart p0@30ms\n",
    )?;
    print(&format!("{}\n", report.text(&OutputArgs::default(), colour())))?;
    let question = Question { protocol: Some("paxos".into()), n: Some(3), ..Question::default() };
    let experiment = ExperimentConfig::read_as(Catalogue::known(), question, true)?;
    let orders = SweepOptions { runs: Some(20_000), ..SweepOptions::default() };
    let report = crate::sweep::sweep(&experiment, &orders)?;
    print(
        "Twenty thousand runs with crashes, restarts, losses and partitions at any moment:\n$ quorate sweep paxos -n 3 --runs 20000\n",
    )?;
    let output = OutputArgs { quiet: true, ..OutputArgs::default() };
    print(&format!("{}\n", report.text(&output, colour())))
}
