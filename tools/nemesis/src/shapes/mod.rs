//! Rounds whose load is drawn too: sizes, counts and kinds of requests. Each is judged on safety,
//! and without faults also on progress: no election, no failed request, and fast small requests.

mod keys;
mod leases;
mod maintenance;
mod round;
mod shape;
mod threads;
mod watches;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use self::round::{Checked, Counts, REQUEST_TIMEOUT, Round, lock};
use self::shape::Shape;
use self::threads::Threads;
use self::watches::Watches;
use crate::ask::Node;
use crate::group::{Group, Made};
use crate::load::{Load, read_all};
use crate::record::Record;
use crate::stage::Stage;
use crate::verdict::Verdict;

/// How long a small request may take without faults. A debug build gets three times as long.
const BOUND: Duration = Duration::from_secs(1);
/// The time after which a round that has not ended is a violation.
const ROUND_TIMEOUT: Duration = Duration::from_secs(240);
/// The number of rounds in the short form.
const QUICK_ROUNDS: u64 = 6;
/// The number of the client that reads all in the end.
const READER: u32 = 100;

type Tasks = JoinSet<Checked>;

/// Waits for all tasks, or for the first violation.
async fn join(mut tasks: Tasks) -> Checked {
    while let Some(ended) = tasks.join_next().await {
        ended.map_err(|error| error.to_string())??;
    }
    Ok(())
}

/// What to run.
pub(crate) struct Shapes {
    pub(crate) made: Made,
    /// The seed of the first round. Each further round has the next one.
    pub(crate) seed: u64,
    /// No round begins after this time. Without one, the short form is run.
    pub(crate) time: Option<Duration>,
    /// Where to leave the members' logs of a round that does not hold.
    pub(crate) keep: Option<PathBuf>,
}

/// What came of a round.
#[derive(Default)]
struct Outcome {
    verdict: Verdict,
    counts: Counts,
    slowest: Duration,
}

/// Loads the keys, and then runs all parts of the shape at once.
async fn load(round: &Arc<Round>) -> Checked {
    let shape = &round.shape;
    *lock(&round.phase) = "loading keys";
    round.fill().await?;
    round.count("keys", round.keys());
    *lock(&round.phase) = "the mixed load";
    let mut tasks: Tasks = (0..shape.writers).map(|at| round.clone().overwrite(at)).collect();
    for number in 0..shape.slow_readers {
        tasks.spawn(round.clone().unread(number));
    }
    tasks.spawn(round.clone().small_leases());
    (shape.pages > 0).then(|| tasks.spawn(round.clone().pages()));
    (shape.leased_keys > 0).then(|| tasks.spawn(round.clone().large_lease()));
    shape.long_transactions.then(|| tasks.spawn(round.clone().long_transactions()));
    shape.compactions.then(|| tasks.spawn(round.clone().compactions()));
    shape.hashes.then(|| tasks.spawn(round.clone().hashes()));
    shape.snapshots.then(|| tasks.spawn(round.clone().snapshots()));
    let timer = async {
        sleep(shape.mix_time).await;
        round.stop.store(true, SeqCst);
        Ok(())
    };
    tokio::try_join!(join(tasks), timer).map(drop)
}

/// Checks what the load has left, and then deletes and compacts it if the shape says so.
async fn check(round: &Arc<Round>, watches: &Watches) -> Checked {
    *lock(&round.phase) = "reading all keys";
    round.scan().await?;
    if round.shape.delete {
        *lock(&round.phase) = "deleting all keys";
        round.delete().await?;
        round.scan().await?;
    }
    *lock(&round.phase) = "waiting for events";
    watches.check(round).await?;
    *lock(&round.phase) = "waiting for leases to expire";
    round.check_leases().await?;
    if round.shape.compactions {
        *lock(&round.phase) = "the last compaction";
        round.compact(round.revision().await?).await?;
    }
    Ok(())
}

/// Kills or pauses a member at a time, or kills all, until the mixed load ends.
async fn inject_faults(stage: &mut Stage, round: &Round) -> Checked {
    let all: Vec<u16> = (0..stage.n()).collect();
    while round.shape.faults && round.goes_on() {
        stage.pass(500, 4_000).await;
        let node = if stage.lot(2) == 0 { stage.leader().await?.0 } else { stage.lot(stage.n()) };
        match stage.lot(7) {
            0 => all.iter().for_each(|node| stage.group.kill(*node)),
            1..4 => stage.group.kill(node),
            _ => stage.group.signal(node, Signal::STOP),
        }
        round.count("faults", 1);
        stage.pass(200, 3_000).await;
        stage.heal(None)?;
        stage.all_answer(&all).await?;
    }
    Ok(())
}

/// Runs the load with its faults and its watches.
async fn work(stage: &mut Stage, round: &Arc<Round>) -> Checked {
    let mut followers = Tasks::new();
    let watches = Watches::start(round, &mut followers);
    let work = async {
        tokio::try_join!(load(round), inject_faults(stage, round))?;
        check(round, &watches).await
    };
    tokio::select! {
        done = timeout(ROUND_TIMEOUT, work) => done.unwrap_or(Err("the round does not end".into())),
        Some(ended) = followers.join_next() => ended.map_err(|error| error.to_string())?,
    }
}

/// Compares the members with each other and with what clients were told, after a restart of all if
/// the shape has one.
async fn compare(
    stage: &mut Stage,
    round: &Arc<Round>,
    record: &Record,
    to: &mut Verdict,
) -> Checked {
    let all: Vec<u16> = (0..stage.n()).collect();
    if round.shape.restart {
        all.iter().for_each(|node| stage.group.kill(*node));
    }
    stage.heal(None)?;
    stage.all_answer(&all).await?;
    round.reconnect();
    round.scan().await?;
    round.check_leases().await?;
    let mut nodes = Vec::new();
    for (number, url) in (0..).zip(stage.group.endpoints()) {
        let node = Node::connect(&url, REQUEST_TIMEOUT).await?;
        let read = read_all(&node, READER + u32::from(number), record).await;
        read.map_err(|why| format!("p{number} does not answer in the end: {why:?}"))?;
        nodes.push((number, node));
    }
    round.next_revision().await?;
    to.of_hashes(&nodes).await;
    let mut done = record.all();
    done.retain(|one| one.revision > round.compacted.load(SeqCst));
    to.of_past(&done, &nodes[0].1).await;
    Ok(())
}

impl Shapes {
    async fn round(&self, stage: &mut Stage, shape: Shape, outcome: &mut Outcome) -> Checked {
        let Outcome { verdict, counts, slowest } = outcome;
        stage.group.start_all()?;
        stage.all_answer(&(0..stage.n()).collect::<Vec<_>>()).await?;
        let (urls, (_, term)) = (stage.group.endpoints(), stage.leader().await?);
        let round = Arc::new(Round::new(shape, urls.clone())?);
        let clients = Load::start(&urls, round.shape.seed);
        let threads = Threads::start(&round, urls);
        let worked = work(stage, &round).await;
        verdict.says(worked.clone().err().map(|why| format!("{}: {why}", lock(&round.phase))));
        let (record, probed) = tokio::join!(clients.end(), threads.end());
        round.count("operations in histories", record.all().len() as u64);
        *counts = lock(&round.counts).clone();
        let phase;
        (*slowest, phase) = probed.slowest;
        if !round.shape.faults {
            let bound = if self.time.is_some() { BOUND } else { 3 * BOUND };
            let last = stage.said().await.into_iter().flatten().map(|said| said.term).max();
            let (took, failures) = (slowest.as_secs_f64(), probed.failures);
            let wrong = [
                (last != Some(term)).then(|| format!("the term went from {term} to {last:?}")),
                (*slowest > bound).then(|| format!("{phase}: a small request took {took:.2} s")),
                (failures > 0).then(|| format!("{failures} small requests failed")),
            ];
            verdict.says(wrong.into_iter().flatten());
        }
        let compared = match worked {
            Ok(()) => timeout(ROUND_TIMEOUT, compare(stage, &round, &record, verdict)).await,
            Err(_) => Ok(stage.heal(None)),
        };
        verdict.of_clients(&record.all());
        compared.unwrap_or(Err("the comparison of the members does not end".into()))
    }

    /// Prints a line for each round, and the counts in the end. Returns true if all rounds hold.
    pub(crate) async fn run(&self) -> Checked<bool> {
        let (began, mut total, mut slowest) = (Instant::now(), Counts::new(), Duration::ZERO);
        let mut holds = true;
        for seed in self.seed.. {
            let shape = Shape::draw(seed, self.time.is_none());
            let (round_began, mut outcome) = (Instant::now(), Outcome::default());
            let mut stage = Stage::new(Group::make(self.made.clone(), seed as u32)?, seed);
            let ended = self.round(&mut stage, shape.clone(), &mut outcome).await;
            let Outcome { mut verdict, counts, slowest: took } = outcome;
            verdict.says(ended.err());
            println!(
                "seed {seed}: {} after {:.0} s, {} keys loaded, slowest probe {} ms; {shape}",
                verdict.word(),
                round_began.elapsed().as_secs_f64(),
                counts.get("keys").unwrap_or(&0),
                took.as_millis(),
            );
            verdict.wrong.iter().chain(&verdict.open).for_each(|what| println!("    {what}"));
            if let (false, Some(folder)) = (verdict.holds(), &self.keep) {
                stage.group.keep_logs(&folder.join(format!("seed-{seed}")))?;
            }
            holds &= verdict.holds();
            slowest = slowest.max(if shape.faults { Duration::ZERO } else { took });
            let rounds = [
                ("rounds", 1),
                ("rounds with faults", shape.faults.into()),
                ("rounds that do not hold", (!verdict.holds()).into()),
            ];
            for (name, count) in counts.into_iter().chain(rounds) {
                *total.entry(name).or_default() += count;
            }
            if self.time.map_or(total["rounds"] == QUICK_ROUNDS, |time| began.elapsed() >= time) {
                break;
            }
        }
        total.iter().for_each(|(name, count)| println!("{count:>14} {name}"));
        println!("{:>14} ms for the slowest probe without faults", slowest.as_millis());
        Ok(holds)
    }
}
