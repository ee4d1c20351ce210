//! Runs right protocols of the catalogue as if they were libraries. Their liveness raises no alarm.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use quorate::kernel::engine::{self, HandlerEvent};
use quorate::kernel::{Annotations, Effects, Form, InputOf, OutputOf, Reflect, TimerCommand};
use quorate::node::{Node, Out, say};
use quorate::prelude::*;
use quorate::problems::{LeaderElection, LogOutput, LogRequest, ReplicatedLog};
use quorate::verdict::Note;
use quorate::{Adapter, Method};
use quorate_fuzzer::Random;
use quorate_protocols::detector::bully::Bully;
use quorate_protocols::log::multi_paxos::MultiPaxos;
use quorate_protocols::log::raft::Raft;
use quorate_protocols::log::simplex::Simplex;
use quorate_protocols::log::viewstamped::ViewstampedReplica;
use quorate_protocols::log::zab::Zab;

/// How an adapter speaks of a problem.
trait Spoken: Problem {
    const CALLS: &[&str];
    const LINKS: &str;

    fn input(id: u64) -> Self::Input;
    /// Returns the lines for an output. Those that begin with `now` hold until the next.
    fn lines(output: &Self::Output) -> Option<String>;
}

impl Spoken for ReplicatedLog {
    const CALLS: &[&str] = &["put"];
    const LINKS: &str = "lossy";

    fn input(id: u64) -> LogRequest {
        LogRequest::Write(Value(id as u16))
    }

    fn lines(output: &LogOutput) -> Option<String> {
        match output {
            LogOutput::Command { slot, payload: Value(id), .. } => {
                Some(format!("agree log/{slot} {id}\nreach {slot}\ndone {id}"))
            }
            LogOutput::Installed { through, .. } => Some(format!("reach {through}")),
            _ => None,
        }
    }
}

impl Spoken for LeaderElection {
    const CALLS: &[&str] = &["resign"];
    const LINKS: &str = "reliable fifo";

    fn input(_: u64) -> Value {
        Value(0)
    }

    fn lines(leader: &Process) -> Option<String> {
        Some(format!("now leader {leader}"))
    }
}

/// Data whose text is its fingerprint. With a faster hash, two messages have had the same one.
///
/// The fingerprint is made of the exact term, because ballots have no hash while a node runs. The
/// usual text would not do: it shows only the last index of Raft's snapshot, so two snapshots once
/// had one fingerprint, and the audit took the node for nondeterministic.
#[derive(Clone)]
struct Hashed<T>(T);

impl<T: Reflect> Debug for Hashed<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{:?}", self.0.to_term(Form::Exact));
        write!(out, "Data {:x}", BuildHasherDefault::<DefaultHasher>::new().hash_one(text))
    }
}

struct Member<P: Protocol, const RESTARTS: bool> {
    me: Process,
    group: Group,
    config: P::Config,
    state: Option<P>,
    stable: P::Stable,
    events: Vec<HandlerEvent<P>>,
    /// Each setting of a timer has a name of its own, so that it restarts.
    timers: BTreeMap<P::Timer, (String, u64)>,
    timers_set: u32,
    random: Random,
}

impl<P: Protocol<Problem: Spoken>, const RESTARTS: bool> Node for Member<P, RESTARTS> {
    type Message = Hashed<P::Message>;
    type Disk = Hashed<P::Stable>;

    const NAME: &str = "from the catalogue";
    const LINKS: &str = P::Problem::LINKS;
    const RESTARTS: bool = RESTARTS;
    const CALLS: &[&str] = P::Problem::CALLS;
    const EXACT_DURATIONS: bool = true;

    fn boot(me: u64, n: u64, disk: Option<Self::Disk>) -> Self {
        let group = Group { n: n as u16, f: 1 };
        let config = P::configure(&Setup::of(group, Domain { size: u16::MAX })).expect("defaults");
        Self {
            me: Process(me as u16),
            group,
            stable: disk.map_or_else(|| P::initial_stable(&config), |disk| disk.0),
            config,
            state: None,
            events: vec![HandlerEvent::Boot],
            timers: BTreeMap::new(),
            timers_set: 0,
            random: Random::new(me),
        }
    }

    fn receive(&mut self, from: u64, message: Self::Message, _: &mut Out<Self>) {
        self.events.push(HandlerEvent::Message(Process(from as u16), message.0));
    }

    fn timer(&mut self, name: &str, _: &mut Out<Self>) {
        let fired =
            self.timers.iter().find(|(_, (own, _))| own == name).expect("it runs").0.clone();
        self.timers.remove(&fired);
        self.events.push(HandlerEvent::Timer(fired));
    }

    fn call(&mut self, _: &str, id: u64, _: &mut Out<Self>) {
        let input: InputOf<P> = P::Problem::input(id);
        self.events.push(HandlerEvent::Input(input));
    }

    fn flush(&mut self, out: &mut Out<Self>) {
        let (mut effects, notes) = (Effects::default(), Annotations::new(false));
        let Self { me, group, config, state, stable, random, .. } = self;
        let event = self.events.pop().expect("each flush follows an event");
        engine::step((*me, *group, config), state, event, stable, &mut effects, random, &notes);
        let Ok(mut released) = effects.store(|_| Ok::<(), std::convert::Infallible>(()));
        let outputs: Vec<OutputOf<P>> = released.outputs().collect();
        let mut lines = Vec::from_iter(outputs.iter().filter_map(P::Problem::lines));
        lines.reverse();
        lines.dedup_by(|older, newer| older.starts_with("now") && newer.starts_with("now"));
        lines.iter().for_each(|lines| out.line(lines));
        for command in released.timers() {
            match command {
                TimerCommand::Cancel(timer) => _ = self.timers.remove(&timer),
                TimerCommand::Set(timer, ticks) => {
                    self.timers_set += 1;
                    self.timers.insert(timer, (format!("timer/{}", self.timers_set), ticks));
                }
            }
        }
        released.sends().for_each(|(to, message)| out.send(to.0.into(), Hashed(message)));
    }

    fn describe(&self, out: &mut Out<Self>) -> Self::Disk {
        for (name, ticks) in self.timers.values() {
            say!(out, "timer {name} {}", ticks.div_ceil(1_000).max(1));
        }
        let all = Vec::from_iter((0..self.group.n).map(|member| member.to_string()));
        say!(out, "members {}", all.join(" "));
        Hashed(self.stable.clone())
    }
}

fn assert_recovers<P, const RESTARTS: bool>(requirement: &str, n: u16) -> quorate::Result<()>
where
    P: Protocol<Problem: Spoken>,
    Member<P, RESTARTS>: Node<Message: Send, Disk: Send> + Send,
{
    // Where durations count, each run has more steps.
    let short = if Member::<P, RESTARTS>::EXACT_DURATIONS { 10 } else { 3 };
    let (share, seed) = (quorate_seeds::size(short, 100), quorate_seeds::seed(1));
    let keys =
        format!("n = {n}\nf = 1\nguided = {share}\nseed = {seed}\nrequire = ['{requirement}']");
    let question = keys.parse::<Question>()?.method(Method::Check);
    let verdict = Adapter::of::<Member<P, RESTARTS>>().ask(&question)?;
    assert_eq!(verdict.outcome, Outcome::NoViolation, "{verdict}");
    let has_recovered = |note: &Note| matches!(note, Note::Recovered { runs: [(1..), (1..)], .. });
    assert!(verdict.notes.iter().any(has_recovered), "{verdict}");
    Ok(())
}

#[test]
fn raft_makes_progress() -> quorate::Result<()> {
    assert_recovers::<Raft, true>("progress", 3)
}

#[test]
fn multi_paxos_makes_progress() -> quorate::Result<()> {
    assert_recovers::<MultiPaxos, true>("progress", 3)
}

#[test]
fn zab_makes_progress() -> quorate::Result<()> {
    assert_recovers::<Zab, true>("progress", 3)
}

/// A replica that restarts has no state, so it counts as failed until it has recovered.
#[test]
fn viewstamped_replication_makes_progress() -> quorate::Result<()> {
    assert_recovers::<ViewstampedReplica, false>("progress", 3)
}

#[test]
fn simplex_makes_progress() -> quorate::Result<()> {
    assert_recovers::<Simplex, true>("progress", 4)
}

#[test]
fn bully_converges() -> quorate::Result<()> {
    assert_recovers::<Bully, true>("converges", 3)
}
