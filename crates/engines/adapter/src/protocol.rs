//! The protocol that the engines see. Its handlers look their steps up in a session.

use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use quorate_fuzzer::{AFTER_FAULTS, Clients, RECOVERY_DURATIONS};
use quorate_kernel::any::{AnyOutput, AnyProblem, AnyProtocol};
use quorate_kernel::{
    Action, Clocks, Context, Data, DefaultSearch, Description, Domain, Fairness, Field, Fields,
    Group, Inputs, Notation, Parameter, Problem, Process, Protocol, Request, Requirement, Setup,
    Stable, Term, Value, engine,
};

use crate::facts::{Call, FIRST_PROBE, Fact, Facts, Judged, Occasion};
use crate::lines::{CallKind, Event, Hold, Status, TimedEvent};
use crate::members::Members;
use crate::session::{Session, Transition};
use crate::table::{DOWN, Id};
use crate::text::Text;
use crate::time::{TICKS_PER_MS, Time};

/// The time before each call of a simulated run, in ticks. It is enough for an election.
const CALL_TICKS: u64 = 200_000;

/// The most calls at each node. A guided search has that many, which is more than its runs make.
const CALLS_MAX: u32 = 48;

/// The most kinds of call that are made together after the faults. It keeps all ids below 2^16.
const PROBED_KINDS_MAX: usize = 64;

/// What is added to the ids of a twin's calls, so that its commands differ from those of its
/// original.
const TWIN_IDS: u32 = 1_000;

/// The seconds that a library has to recover after its faults, unless the parameter `recovery` says
/// otherwise. It must be longer than the usual dampings and leases, because a library that only
/// compares times shows no timer for them.
const RECOVERY_SECONDS: u64 = 120;

/// The largest value of that parameter, which is a day.
const RECOVERY_SECONDS_MAX: u64 = 86_400;

/// A session, with the calls that its nodes get.
#[derive(Clone)]
pub struct Config {
    /// The adapter.
    pub session: Arc<Session>,
    /// The requirements that are judged besides those of safety.
    pub judged: Judged,
    calls: Vec<CallKind>,
    calls_each: u32,
    /// The number of nodes that are no members at first. They are the last ones.
    joiners: u16,
    last_round: u32,
    recovery_seconds: u64,
}

impl Config {
    /// Reads the parameters.
    ///
    /// # Errors
    /// If a parameter is unknown or invalid.
    pub fn new(session: &Arc<Session>, setup: &Setup, judged: Judged) -> Result<Self, String> {
        setup.check_known_with(&[], &["calls", "each", "joiners", "recovery", "rounds"])?;
        let known = &session.hello.calls;
        let find = |name: &str| {
            let unknown = || format!("the adapter has no call {name:?}; it has {}", names(known));
            known.iter().find(|call| *call.name.text == name).cloned().ok_or_else(unknown)
        };
        let named = setup.text("calls").map(|names| names.split(',').map(find).collect());
        let joiners = setup.number("joiners", 0, 0, u64::from(setup.group.n) - 1)? as u16;
        if joiners > 0 && !session.hello.joins {
            return Err("`joiners` needs an adapter that answers hello with `joins yes`".into());
        }
        Ok(Self {
            session: Arc::clone(session),
            calls: named.unwrap_or_else(|| Ok(known.clone()))?,
            calls_each: setup.number("each", CALLS_MAX.into(), 0, CALLS_MAX.into())? as u32,
            last_round: setup.number("rounds", u32::MAX.into(), 1, u32::MAX.into())? as u32,
            recovery_seconds: setup.number(
                "recovery",
                RECOVERY_SECONDS,
                1,
                RECOVERY_SECONDS_MAX,
            )?,
            joiners,
            judged,
        })
    }

    /// Returns the choices that make the call with this name, such as `put` or `remove:p2`, in a
    /// group of `n`. Each is its number of options and its result.
    pub fn choices_of(&self, name: &str, n: u16) -> Option<Vec<(u32, u32)>> {
        let (name, member) = name.split_once(":p").unwrap_or((name, ""));
        let index = self.calls.iter().position(|call| *call.name.text == name)?;
        let member = member.parse().ok().map(|member| (n.into(), member));
        Some([(self.calls.len() as u32, index as u32)].into_iter().chain(member).collect())
    }

    /// Returns true if it is known which nodes must be up for progress. That is so if the adapter
    /// names the members, or has no call that could change them.
    pub fn knows_majorities(&self, n: u16) -> bool {
        let is_static =
            self.calls.iter().all(|call| Some(call) == self.session.hello.calls.first());
        !self.judged.progress || is_static || self.names_members(n)
    }

    /// Returns true if the adapter names the members of a group of `n`.
    pub fn names_members(&self, n: u16) -> bool {
        self.session.names_members(n - self.joiners)
    }

    /// Returns the seconds that the library has at least to recover after its faults.
    pub fn recovery_seconds(&self) -> u64 {
        self.recovery_seconds
    }

    /// Returns the calls that a node gets after the faults of a run with clocks: the first kind,
    /// and each that is about no member and has succeeded in any run. A call is given by the
    /// choices of its step, of which a free one is `None`.
    pub fn timed_probes(&self) -> Vec<Vec<Option<u32>>> {
        let calls = &self.session.hello.calls;
        let mut probes = Vec::new();
        for (call, index) in calls.iter().zip(0..).take(PROBED_KINDS_MAX) {
            let occasion = Occasion { kind: call.name.clone(), members: None };
            if index > 0 && (call.names_member || !self.session.has_succeeded(&occasion)) {
                continue;
            }

            let mut choices = Vec::new();
            if calls.len() > 1 {
                choices.push(Some(index));
            }
            if call.names_member {
                choices.push(None);
            }
            probes.push(choices);
        }
        probes
    }

    /// Lets the clients make the call with this name after the faults, such as `read` or
    /// `remove:p2`, because a saved run has made it then.
    pub fn probe_with(&self, name: &str) {
        let name = name.split_once(':').map_or(name, |(name, _)| name);
        if let Some(call) = self.session.hello.calls.iter().find(|call| *call.name.text == name) {
            self.session.note_success(Occasion { kind: call.name.clone(), members: None });
        }
    }

    fn key(&self) -> impl Eq + Hash + Debug {
        (
            &self.calls,
            self.calls_each,
            self.joiners,
            self.last_round,
            self.recovery_seconds,
            self.judged,
        )
    }
}

impl Clients for Config {
    fn patience_ticks(&self) -> u64 {
        self.recovery_seconds * 1_000 * TICKS_PER_MS
    }

    fn is_only_for_liveness(&self, output: &AnyOutput) -> bool {
        !AnyProblem::is_panic(output) && matches!(output.get(), Fact::Command(..))
    }

    /// After a command, these are the kinds of call that have succeeded in any run so far. Any
    /// other kind may be unable to show its success, or may keep a right group from recovering.
    fn probes(&self, node: &AnyProtocol, are_all_up: bool) -> Vec<u64> {
        let (calls, members) = (&self.session.hello.calls, &node.get::<Member>().members);
        if calls.len() == 1 {
            // The kind is not drawn then. The first choice is that of a member, which is free.
            return vec![0];
        }

        let mut probes = vec![1];
        for (index, call) in calls.iter().enumerate().take(PROBED_KINDS_MAX).skip(1) {
            let has_succeeded = |members| {
                self.session.has_succeeded(&Occasion { kind: call.name.clone(), members })
            };
            // A change of members may be refused if some are down, or in another configuration.
            let may_change = are_all_up && !members.is_empty();
            if has_succeeded(None) || may_change && has_succeeded(Some(members.clone())) {
                probes.push(1 << index);
            }
        }
        probes
    }
}

impl PartialEq for Config {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.session, &other.session) && self.key() == other.key()
    }
}

impl Eq for Config {}

impl Hash for Config {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key().hash(hasher);
    }
}

impl Debug for Config {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.key().fmt(out)
    }
}

fn names(calls: &[CallKind]) -> String {
    Vec::from_iter(calls.iter().map(|call| call.name.to_string())).join(",")
}

impl Session {
    /// Describes the library as its adapter does, with `prefix` before its name.
    pub fn description(&self, prefix: &str, judged: Judged) -> Description {
        let hello = &self.hello;
        let calls = vec![&*names(&hello.calls).leak()].leak();
        let seconds = vec![&*RECOVERY_SECONDS.to_string().leak()].leak();
        let text = "the seconds that it has to recover after its faults";
        let mut parameters = vec![Parameter { key: "recovery", values: seconds, text }];
        if self.has_calls() {
            parameters.extend([
                Parameter { key: "calls", values: calls, text: "the calls made" },
                Parameter { key: "each", values: &["48"], text: "the most calls at each node" },
            ]);
        }
        if hello.joins {
            let text = "the last nodes that are no members at first";
            parameters.push(Parameter { key: "joiners", values: &["0"], text });
        }
        Description {
            promises: Vec::from_iter(judged.requirements(hello.reads_clock).map(|one| one.name))
                .leak(),
            links: hello.links,
            fifo: hello.fifo,
            duplicates: hello.duplicates,
            restarts: hello.restarts,
            clocks: hello.reads_clock.then(Clocks::default),
            inputs: if hello.calls.is_empty() { Inputs::None } else { Inputs::Unread },
            parameters: parameters.leak(),
            default_search: Some(DefaultSearch { timers: 1, ..DefaultSearch::WHOLE }),
            ..Description::new(format!("{prefix}{}", hello.name).leak())
        }
    }
}

/// What survives a crash. Each step writes it at once, and before it sends.
#[derive(Clone, Default, Data)]
#[data(notation, except(Fields))]
pub struct Disk {
    text: Option<Text>,
    /// What else a crash may leave.
    unsynced: Vec<Text>,
    /// The id of the last call. The engines repeat a request that a crash has interrupted, and an
    /// adapter gets no id twice.
    last_call: u32,
}

impl Notation for Disk {
    fn notation(&self) -> Term {
        Term::words("disk")
    }
}

impl Fields for Disk {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.text.iter().for_each(|disk| each("disk", &disk.text));
    }
}

impl Stable for Disk {
    type Record = Self;

    fn apply(&mut self, record: &Self) {
        self.clone_from(record);
    }
}

/// A process that is a node of a library.
#[derive(Clone, Default, Data)]
#[data(except(Fields))]
pub struct Member {
    state: Id,
    round: u32,
    timers: Vec<Text>,
    /// The timers that fire at a time on its clock, with those for the ends of its holds.
    alarms: Vec<(Text, Time)>,
    holds: Vec<Hold>,
    tasks: Vec<Text>,
    members: Vec<Members>,
    now: Vec<(Text, Text)>,
    /// The facts since the boot, in order. An adapter may repeat them, and each is put out once.
    stated: Arc<Vec<Fact>>,
    /// If progress is judged, its calls since the boot that are no commands and have not succeeded.
    open_calls: Arc<Vec<(u32, Occasion)>>,
}

/// A trace has no number of a state, since that depends on the search.
impl Fields for Member {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("round", &self.round);
    }
}

impl Member {
    fn step(&mut self, event: &Event, cx: &mut Context<'_, Self>) {
        if self.state == DOWN && !matches!(event, Event::Boot { .. }) {
            return;
        }
        let config = cx.config;
        let clock = config.session.reads_clock().then(|| read_clock(cx));
        let Some(Transition { to, status, effects }) =
            config.session.step(self.state, TimedEvent { clock, event: event.clone() })
        else {
            return self.stop(Fact::Failure, "the adapter has failed", cx);
        };
        if let Some(panic) = &effects.panic {
            return self.stop(Fact::Panic, &panic.text, cx);
        }
        (self.state, self.round) = (to, status.round.unwrap_or(0));
        if self.round > config.last_round {
            return self.stop(Fact::Stop, "", cx);
        }
        let last_call = if let Event::Call(.., id) = event { *id } else { cx.stable().last_call };
        let disk = Disk { text: status.disk.clone(), unsynced: status.unsynced.clone(), last_call };
        // A node that ignores a message has no reason to trust its sender any longer.
        let is_heeded = matches!(event, Event::Receive(..))
            && (disk != *cx.stable() || !effects.sends.is_empty());
        if disk != *cx.stable() {
            cx.persist(disk);
        }
        effects.sends.iter().for_each(|(to, message)| cx.send(*to, message.clone()));
        for fact in &effects.facts {
            if let Err(at) = self.stated.binary_search(fact) {
                Arc::make_mut(&mut self.stated).insert(at, fact.clone());
                cx.output(fact.clone());
                if let Fact::Done(id) | Fact::End(id, _) = fact {
                    self.close_call(*id, &config.session);
                }
            }
        }
        self.put_out_changes(&status, cx);
        self.tasks.clone_from(&status.tasks);
        self.set_timers(&status.timers, (event, is_heeded), cx);
        if let Some(now) = clock {
            self.put_out_holds(status.holds.clone(), now, cx);
            self.set_alarms(&status.alarms, cx);
        }
        if status.has_exited {
            self.halt(Fact::Exit, cx);
        }
    }

    /// Puts out which holds have begun, changed or ended.
    fn put_out_holds(&mut self, mut holds: Vec<Hold>, now: Time, cx: &mut Context<'_, Self>) {
        holds.retain(|hold| hold.until().is_none_or(|until| now < until));
        if !(holds.is_empty() && self.holds.is_empty()) {
            cx.output(Fact::Clock(now));
        }

        for old in &self.holds {
            if holds.iter().all(|hold| hold.key != old.key) {
                cx.output(Fact::Releases(old.key.clone()));
                cx.config.session.note_end_of_hold();
            }
        }
        for hold in holds.iter().filter(|hold| !self.holds.contains(hold)) {
            cx.output(Fact::Holds(hold.key.clone(), hold.until()));
        }
        self.holds = holds;
    }

    /// Sets the adapter's timers that fire at a given time, and one for the end of each hold.
    fn set_alarms(&mut self, named: &[(Text, Time)], cx: &mut Context<'_, Self>) {
        let ends = self.holds.iter().filter_map(|hold| hold.end.as_ref());
        let alarms = Vec::from_iter(named.iter().chain(ends).cloned());

        for (old, _) in &self.alarms {
            if alarms.iter().all(|(name, _)| name != old) && !self.timers.contains(old) {
                cx.cancel_timer(old.clone());
            }
        }
        for (name, due) in alarms.iter().filter(|alarm| !self.alarms.contains(alarm)) {
            cx.set_timer_at(name.clone(), engine::instant(0, due.0 as i64));
        }
        self.alarms = alarms;
    }

    /// Tells the session that a call has succeeded. Only the node that got it knows its kind,
    /// because the same id is of other kinds in other runs.
    fn close_call(&mut self, id: u32, session: &Session) {
        if let Some(at) = self.open_calls.iter().position(|(open, _)| *open == id) {
            session.note_success(Arc::make_mut(&mut self.open_calls).remove(at).1);
        }
    }

    /// Puts out those facts that may change, and have changed.
    fn put_out_changes(
        &mut self,
        Status { members, now, .. }: &Status,
        cx: &mut Context<'_, Self>,
    ) {
        if self.members != *members {
            self.members.clone_from(members);
            cx.output(Fact::Members(members.clone()));
        }
        for (key, value) in now.iter().filter(|fact| !self.now.contains(fact)) {
            cx.output(Fact::Now(key.clone(), value.clone()));
        }
        self.now.clone_from(now);
    }

    /// Unless the durations are exact, a message that makes a node send or store restarts its only
    /// timer, as a heartbeat would. In simulated runs the timers of later processes then take
    /// longer, so that elections end. A search for liveness draws such differences itself.
    fn set_timers(
        &mut self,
        timers: &[(Text, u32)],
        (event, is_heeded): (&Event, bool),
        cx: &mut Context<'_, Self>,
    ) {
        let before = std::mem::take(&mut self.timers);
        let is_exact = cx.config.session.has_exact_durations();
        let restarts = !is_exact && timers.len() == 1 && is_heeded;
        let rank = if is_exact || cx.config.judged.has_liveness() { 0 } else { cx.me.0 };
        for (name, milliseconds) in timers {
            let has_fired = matches!(event, Event::Timer(fired) if fired == name);
            if has_fired || restarts || !before.contains(name) {
                let ticks_per_ms = 1_000 + 1_000 * u64::from(rank) / u64::from(cx.group.n);
                cx.set_timer(name.clone(), u64::from(*milliseconds) * ticks_per_ms);
            }
            self.timers.push(name.clone());
        }
        before
            .into_iter()
            .filter(|timer| !self.timers.contains(timer))
            .for_each(|timer| cx.cancel_timer(timer));
    }

    /// Drops the step, and halts the node.
    fn stop(&mut self, why: Fact, panic: &str, cx: &mut Context<'_, Self>) {
        if cx.config.judged.panics && why != Fact::Stop {
            std::panic::resume_unwind(Box::new(panic.to_owned()));
        }
        self.halt(why, cx);
    }

    /// Ignores all events until a restart.
    fn halt(&mut self, why: Fact, cx: &mut Context<'_, Self>) {
        self.timers.drain(..).for_each(|timer| cx.cancel_timer(timer));
        self.alarms.drain(..).for_each(|(timer, _)| cx.cancel_timer(timer));
        *self = Self { round: self.round, ..Self::default() };
        cx.output(why);
    }
}

fn read_clock(cx: &mut Context<'_, Member>) -> Time {
    let (variable, ticks) = engine::instant_parts(cx.now());
    assert!(variable == 0 && ticks >= 0, "a library has a concrete clock, which starts from 0 on");
    Time(ticks.unsigned_abs())
}

impl Protocol for Member {
    type Problem = Facts;
    type Message = Text;
    type Config = Config;
    type Timer = Text;
    type Stable = Disk;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let (mut new, Disk { text: mut disk, unsynced, .. }) =
            (Self::default(), cx.stable().clone());
        if !unsynced.is_empty() {
            let options = unsynced.len() as u32 + 1;
            let index = cx.choose(options);
            cx.output(Fact::Boot(index, options));
            disk = index.checked_sub(1).map(|at| unsynced[at as usize].clone()).or(disk);
        }

        let schedule = cx.config.session.hello.schedules.map(|count| cx.choose(count));
        let n = cx.group.n - cx.config.joiners;
        new.step(&Event::Boot { me: cx.me, n, disk, schedule }, cx);
        new
    }

    fn on_input(&mut self, Call(id): Call, cx: &mut Context<'_, Self>) {
        if id == cx.stable().last_call {
            return cx.output(Fact::Retry(id));
        }

        // The parameter `calls` selects only the calls that are made during the faults.
        let config = cx.config;
        let kinds = if id >= FIRST_PROBE { &config.session.hello.calls } else { &config.calls };
        let CallKind { name, names_member } = match &kinds[..] {
            [only] => only,
            kinds => &kinds[cx.choose(kinds.len() as u32) as usize],
        };
        let member = names_member.then(|| Process(cx.choose(cx.group.n.into()) as u16));

        if *name == config.session.hello.calls[0].name {
            cx.output(Fact::Command(name.clone(), member, id));
        } else {
            cx.output(Fact::Call(name.clone(), member, id));
            if config.judged.progress {
                let members = names_member.then(|| self.members.clone());
                let occasion = Occasion { kind: name.clone(), members };
                Arc::make_mut(&mut self.open_calls).push((id, occasion));
            }
        }
        self.step(&Event::Call(name.clone(), member, id), cx);
    }

    fn on_message(&mut self, from: Process, message: Text, cx: &mut Context<'_, Self>) {
        self.step(&Event::Receive(from, message), cx);
    }

    fn on_timer(&mut self, name: Text, cx: &mut Context<'_, Self>) {
        self.alarms.retain(|(running, _)| *running != name);
        // The end of a hold is no event for the library.
        if Hold::is_end(&name) {
            let now = read_clock(cx);
            self.put_out_holds(self.holds.clone(), now, cx);

            // Other holds may have ended too, which cancels their timers.
            let mut named = self.alarms.clone();
            named.retain(|(timer, _)| !Hold::is_end(timer));
            return self.set_alarms(&named, cx);
        }

        let event = if self.tasks.contains(&name) { Event::Task(name) } else { Event::Timer(name) };
        self.step(&event, cx);
    }

    fn actions(&self, _: &Context<'_, Self>) -> Vec<Action<Text>> {
        self.tasks.iter().map(|id| Action { id: id.clone(), fairness: Fairness::OfTask }).collect()
    }

    fn observations(config: &Config, _: Group) -> Facts {
        Facts::new(config.session.has_calls())
    }

    fn requirements(config: &Config) -> Vec<Requirement<Facts>> {
        let reads_clock = config.session.reads_clock();
        let mut requirements = Vec::from_iter(config.judged.requirements(reads_clock).cloned());
        for requirement in &mut requirements {
            if reads_clock && requirement.name == Facts::PROGRESS {
                requirement.text =
                    "once faults end, a lock is taken again, or commands are applied";
            }
        }
        requirements
    }

    fn domain(_: &Config) -> Domain {
        Domain::BINARY
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        let (n, mut all) = (inputs.len() as u32, Vec::new());
        for number in (0..config.calls_each).filter(|_| !config.calls.is_empty()) {
            let calls = inputs
                .iter()
                .zip(number * n + 1..)
                .map(|(input, id)| input.map(|value| Call(id + TWIN_IDS * u32::from(value.0))));
            let at_ticks = u64::from(number + 1) * CALL_TICKS;
            all.extend(Request::at_start(calls).into_iter().map(|it| Request { at_ticks, ..it }));
        }
        let kinds = config.session.hello.calls.len().min(PROBED_KINDS_MAX) as u32;
        for number in (0..CALLS_MAX * kinds).filter(|_| config.judged.progress) {
            let probes = (0..n).map(|at| Some(Call(FIRST_PROBE + number * n + at)));
            let probes = Request::at_start(probes).into_iter();
            all.extend(probes.map(|it| Request { at_ticks: AFTER_FAULTS, ..it }));
        }
        all
    }

    fn round(&self) -> u32 {
        self.round
    }

    /// A simulated run lasts this long after its last call. With exact durations that must be
    /// enough for the slowest timer of any boot. A search for liveness has a bound of its own.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        let is_timed = config.session.has_exact_durations() && !config.judged.has_liveness();
        let longest = group.processes().filter(|_| is_timed).flat_map(|me| {
            let first = config.session.first_status(me, group.n - config.joiners);
            let timers = first.timers.iter().map(|(_, milliseconds)| u64::from(*milliseconds));
            timers.chain(first.alarms.iter().map(|(_, due)| due.0 / TICKS_PER_MS)).max()
        });
        let longest = longest.max();
        (CALL_TICKS / 4).max(RECOVERY_DURATIONS * 1_000 * longest.unwrap_or(0))
    }
}
