//! A heartbeat failure detector with adaptive timeouts.
//!
//! Problem: failure detection. Source: Chandra, Toueg 1996, 10; Dwork, Lynch, Stockmeyer 1988.
//! Resilience: any number of crashes. It is perfect (P) under a known bound on delays, and
//! eventually perfect (◇P) if the bound holds only after GST.
//!
//! A crashed process stops sending, so all eventually suspect it. A correct process that was
//! suspected is heard from again, and its timeout is then increased. After finitely many mistakes,
//! the timeout exceeds the actual bound on delays.
//!
//! What differs: a process's timeout runs from its last heartbeat, or from the start of the run for
//! the first one. Each false suspicion increases it by a fixed step.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Process,
    ProcessSet, Protocol, Reflect, Renamed, Renaming, Request, Setup, Timing, Value,
    WeakerAssumption, mutants, rules,
};
use quorate_problems::{DetectorOutput, FailureDetection};

rules! {
    HEARTBEAT = "beat": "In every period T, send a heartbeat to all other processes.";
    SUSPECT = "suspect": "If a process has been silent for longer than its timeout, at first T + \
        D, then suspect it. D is the bound on delays.";
    TRUST = "trust": "If a suspected process is heard from, then trust it again, and increase its \
        timeout.";
}

mutants! {
    AT_LEAST = "suspects-at-once" breaks SUSPECT: "suspects a process after exactly T + D of \
        silence, although a heartbeat may still arrive at that moment", "";
    SKIPS_HEARTBEATS = "beats-seldom" breaks HEARTBEAT: "sends heartbeats only every other period",
        "";
    WITHOUT_HEARTBEAT = "without-beat" breaks HEARTBEAT: "sends no heartbeats", "";
}

/// The immutable configuration of the heartbeat failure detector.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The value domain. The `Protocol` trait requires one, but this protocol uses no values.
    pub domain: Domain,
    /// T, the time between two heartbeats.
    pub period_ticks: u64,
    /// D, the upper bound on message delays in ticks, where the timing model has one.
    pub delay_ticks: u64,
    /// The silence, in ticks, after which a process is first suspected: the heartbeat period plus
    /// the delay bound (T + D).
    pub initial_timeout_ticks: u64,
    /// The amount by which each false suspicion increases a process's timeout.
    pub timeout_increment_ticks: u64,
}

/// A message of the heartbeat failure detector.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// A periodic signal that the sender is alive.
    Heartbeat,
}

impl quorate_kernel::Message for Message {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        "heartbeat".into()
    }
}

/// A timer of the heartbeat failure detector.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when the next heartbeat is due.
    Heartbeat,
    /// Fires when the given process has been silent for longer than its timeout.
    Overdue(Process),
}

impl Renamed for Timer {
    fn rename(&mut self, by: &Renaming) {
        if let Self::Overdue(process) = self {
            process.rename(by);
        }
    }
}

/// The state of one process of the heartbeat failure detector.
#[derive(Clone, Default, Data)]
pub struct HeartbeatDetector {
    suspects: ProcessSet,
    /// The current timeout for each process, in ticks.
    timeouts: Vec<u64>,
}

type Cx<'a> = Context<'a, HeartbeatDetector>;

impl HeartbeatDetector {
    /// Creates a detector that suspects no process.
    pub(crate) fn new(config: &Config, group: Group) -> Self {
        let timeouts = alloc::vec![config.initial_timeout_ticks; group.size()];
        Self { suspects: ProcessSet::new(), timeouts }
    }

    /// Sends the first heartbeats and starts the timeout of every other process.
    pub(crate) fn start_monitoring(&self, cx: &mut Cx<'_>) {
        Self::send_heartbeats(cx);
        for other in cx.group.others(cx.me) {
            self.reset_timeout(other, cx);
        }
    }

    /// Cancels all timers and resets the state, for an enclosing protocol that no longer needs the
    /// detector.
    pub(crate) fn stop(&mut self, cx: &mut Cx<'_>) {
        *self = Self::new(cx.config, cx.group);
        cx.cancel_timer(Timer::Heartbeat);
        for other in cx.group.others(cx.me) {
            cx.cancel_timer(Timer::Overdue(other));
        }
    }

    pub(crate) fn suspects(&self, process: Process) -> bool {
        self.suspects.contains(process)
    }

    fn send_heartbeats(cx: &mut Cx<'_>) {
        if cx.has_mutation(WITHOUT_HEARTBEAT) {
            return;
        }
        cx.cite(HEARTBEAT);
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Heartbeat);
        }
        let periods = if cx.has_mutation(SKIPS_HEARTBEATS) { 2 } else { 1 };
        cx.set_timer(Timer::Heartbeat, periods * cx.config.period_ticks);
    }

    /// Restarts the timeout for `process`. One tick is added, since a heartbeat may arrive exactly
    /// at the deadline.
    fn reset_timeout(&self, process: Process, cx: &mut Cx<'_>) {
        if let Some(timeout) = self.timeouts.get(process.index()) {
            let more = if cx.has_mutation(AT_LEAST) { 0 } else { 1 };
            cx.set_timer(Timer::Overdue(process), timeout.saturating_add(more));
        }
    }
}

impl Protocol for HeartbeatDetector {
    type Problem = FailureDetection;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let new = Self::new(cx.config, cx.group);
        new.start_monitoring(cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Cx<'_>) {}

    fn on_message(&mut self, from: Process, Message::Heartbeat: Message, cx: &mut Cx<'_>) {
        if from == cx.me {
            return;
        }
        if self.suspects.remove(from) {
            cx.cite(TRUST);
            let timeout = &mut self.timeouts[from.index()];
            *timeout = timeout.saturating_add(cx.config.timeout_increment_ticks);
            cx.output(DetectorOutput::Trust(from));
        }
        self.reset_timeout(from, cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Heartbeat => Self::send_heartbeats(cx),
            Timer::Overdue(process) => {
                if self.suspects.insert(process) {
                    cx.cite(SUSPECT);
                    cx.output(DetectorOutput::Suspect(process));
                }
            }
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["failure-detector"],
            title: "suspect silent processes; raise the timeout after a mistake",
            source: "Chandra, Toueg 1996, 10; Dwork, Lynch, Stockmeyer 1988",
            notes: "If delays are at most D, two heartbeats arrive at most T + D apart, so a \
                process that is silent for longer has crashed: the detector is perfect. Detection \
                takes T + 2D at worst, when the last heartbeat left just before the crash and took \
                D.\n\n\
                If the bound holds only after GST, a suspicion may be false. The suspect's timeout \
                is then increased, and the mistakes eventually end.\n\n\
                Without any bound, they need never end. A detector that suspects a silent process \
                at time t cannot tell it from one whose messages all take until t+1. A detector \
                that never suspects it misses a crash.\n\n\
                --set period=TICKS sets T, and --set step=TICKS the increase after a mistake.",
            timing: Timing::Partial,
            faults: Faults::Crash,
            default_search: Some(DefaultSearch::NONE),
            bound: Bound::ANY,
            rounds: "T + 2D to detect a crash",
            messages: "n(n-1) in each period",
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            fields: &["suspects"],
            ..Description::new("heartbeat")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["period", "step"])?;
        let (delay, most) = (setup.delay_ticks, 1 << 40);
        let period_ticks = setup.number("period", 2 * delay, 1, most)?;
        Ok(Config {
            domain: setup.domain,
            period_ticks,
            delay_ticks: delay,
            initial_timeout_ticks: period_ticks + delay,
            timeout_increment_ticks: setup.number("step", delay, 1, most)?,
        })
    }

    fn requests(_: &Setup, _: &Config, _: &[Option<Value>]) -> Vec<Request<Value>> {
        Vec::new()
    }

    /// Returns the time allowed for the detector to stabilise: enough for one more change of
    /// suspicion under an increased timeout, and as long again for the suspicions to stay stable.
    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        20 * (config.period_ticks + 2 * config.delay_ticks)
    }

    fn deadline_ticks(_: Group, config: &Config) -> Option<u64> {
        // The extra tick: a process is suspected one tick after its timeout expires.
        Some(config.period_ticks + 2 * config.delay_ticks + 1)
    }
}

/// The protocol's default simulation scenario, in TOML, which runs when the user specifies no
/// faults.
const EXAMPLE: &str = r#"
title = "A process crashes, and the others notice that it is silent"
crash = ["p2@45ms"]
"#;

fn claims() -> Vec<Claim> {
    const PARTIAL: &[(WeakerAssumption, (u16, u16))] =
        &[(WeakerAssumption::Timing(Timing::Partial), (2, 1))];
    const NEVER: &[(WeakerAssumption, (u16, u16))] =
        &[(WeakerAssumption::Timing(Timing::Asynchronous), (2, 1))];
    let claim =
        |requirement, timing| Claim::new(requirement, Faults::Crash, Bound::ANY).timed(timing);
    [
        claim("strong-completeness", Timing::Asynchronous),
        claim("strong-accuracy", Timing::Synchronous).breaks_under(PARTIAL),
        claim("eventual-accuracy", Timing::Partial).breaks_under(NEVER),
        claim("detection-time", Timing::Synchronous).breaks_under(PARTIAL),
    ]
    .into()
}
