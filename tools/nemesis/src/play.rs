//! One scenario, from an empty group to what came of it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use crate::ask::Node;
use crate::group::{Group, Made};
use crate::load::{Load, read_all};
use crate::locking::Locking;
use crate::record::{Done, Record, longest_silence};
use crate::report::Report;
use crate::scenarios::{Kind, Scenario};
use crate::stage::Stage;
use crate::verdict::{PATIENCE, Verdict, acknowledged};
use crate::watching::Watching;

/// How long the load goes on before the first fault, and after the last.
const BEFORE: Duration = Duration::from_secs(1);
const AFTER: Duration = Duration::from_secs(1);
/// The number of the client that reads all in the end.
const READER: u32 = 100;

/// How a scenario is played.
#[derive(Clone, Debug)]
pub(crate) struct Play {
    pub(crate) made: Made,
    pub(crate) seconds: u64,
    pub(crate) seed: u64,
    pub(crate) number: u32,
    /// Where to leave what processes said if something is wrong.
    pub(crate) keep: Option<std::path::PathBuf>,
}

/// Plays a scenario.
pub(crate) async fn play(scenario: Scenario, play: &Play) -> Report {
    let began = Instant::now();
    let mut report = Report::new(scenario, &play.made, play.seed);
    if let Err(why) = on_stage(scenario, play, &mut report).await {
        report.verdict.wrong.push(why);
    }
    report.seconds = began.elapsed().as_secs_f64();
    report
}

/// Clients that are there beside those that read and write.
enum Others {
    None,
    Watch(Watching),
    Lock(Locking),
}

impl Others {
    /// Ends them; what is wrong with what they were told, and what they did.
    async fn end(self, done: &[Done]) -> Result<(Vec<String>, Option<String>), String> {
        match self {
            Self::None => Ok((Vec::new(), None)),
            Self::Watch(watching) => watching.end(done).await,
            Self::Lock(locking) => locking.end().await,
        }
    }
}

async fn on_stage(scenario: Scenario, play: &Play, report: &mut Report) -> Result<(), String> {
    let mut group = Group::make(play.made.clone(), play.number)?;
    group.start_all()?;
    let all: Vec<u16> = (0..play.made.n).collect();
    let mut stage = Stage::new(group, play.seed);
    stage.all_answer(&all).await?;
    let endpoints = stage.group.endpoints();
    let others = match scenario.kind {
        Kind::Watches => Others::Watch(Watching::start(&endpoints, play.seed)),
        Kind::Locks => Others::Lock(Locking::start(&endpoints, play.seed)),
        _ => Others::None,
    };
    let load = Load::start(&endpoints, play.seed);
    stage.record = load.record.clone();
    let from = Instant::now();
    sleep(BEFORE).await;
    stage.until = Instant::now() + Duration::from_secs(play.seconds);
    let played = scenario.kind.play(&mut stage).await;
    let ended = finish(&mut stage, load, &all, played.is_ok()).await;
    let done = stage.record.all();
    report.enter(&stage, &done, longest_silence(&done, from, Instant::now() - AFTER));
    report.verdict.of_clients(&done);
    if ended.is_ok() {
        let compacts = matches!(others, Others::Watch(_));
        match others.end(&done).await {
            Ok((wrong, note)) => {
                report.verdict.says(wrong);
                report.notes.extend(note);
            }
            Err(why) => report.verdict.open.push(why),
        }
        look_at_nodes(&stage, &done, compacts, &mut report.verdict).await;
    }
    if let (false, Some(folder)) = (played.is_ok() && report.holds(), &play.keep) {
        stage.group.keep_logs(&folder.join(scenario.name))?;
    }
    played.and(ended)
}

/// No more faults: the load goes on for a while, all have to answer, and everything is read once
/// more everywhere.
async fn finish(stage: &mut Stage, load: Load, all: &[u16], played: bool) -> Result<(), String> {
    let healed = if played { stage.heal(None) } else { Ok(()) };
    let answered = match &healed {
        Ok(()) if played => stage.all_answer(all).await,
        _ => Ok(()),
    };
    sleep(AFTER).await;
    let record: Arc<Record> = load.end().await;
    healed.and(answered)?;
    if !played {
        return Err("nothing was looked at after that".into());
    }
    for (node, endpoint) in (0..).zip(stage.group.endpoints()) {
        let known = Node::connect(&endpoint, PATIENCE).await?;
        let read = read_all(&known, READER + node, &record).await;
        read.map_err(|why| format!("p{node} does not answer in the end: {why:?}"))?;
    }
    Ok(())
}

/// Compares the nodes with each other, and with what clients were told. If the past was compacted,
/// that was looked at before.
async fn look_at_nodes(stage: &Stage, done: &[Done], compacted: bool, verdict: &mut Verdict) {
    let mut nodes = Vec::new();
    for (number, endpoint) in (0..).zip(stage.group.endpoints()) {
        match Node::connect(&endpoint, PATIENCE).await {
            Ok(node) => nodes.push((number, node)),
            Err(why) => verdict.open.push(format!("p{number} {why}")),
        }
    }
    verdict.of_hashes(&nodes).await;
    // What one has all have, since the hashes are the same.
    if let Some((_, node)) = nodes.first().filter(|_| !compacted) {
        verdict.of_past(done, node).await;
    }
    if acknowledged(done).next().is_none() {
        verdict.open.push("no write was acknowledged: nothing was tried".into());
    }
}
