//! The protocol that the engines see. Its handlers look their steps up in a session.

use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use quorate_kernel::{
    Context, Data, DefaultSearch, Description, Domain, Field, Fields, Group, Inputs, Notation,
    Parameter, Process, Protocol, Request, Setup, Stable, Term, Value,
};

use crate::facts::{Call, Fact, Facts};
use crate::lines::Event;
use crate::session::{Session, Transition};
use crate::table::{DOWN, Id};
use crate::text::Text;

/// The time before each call of a simulated run, in ticks. It is enough for an election.
const CALL_TICKS: u64 = 200_000;

/// A session, with the calls that its nodes get.
#[derive(Clone)]
pub struct Config {
    /// The adapter.
    pub session: Arc<Session>,
    calls: Vec<Text>,
    calls_each: u64,
    last_round: u32,
    forwards_panics: bool,
}

impl Config {
    /// Reads the parameters. With `forwards_panics`, a panic of the library is one of the handler.
    ///
    /// # Errors
    /// If a parameter is unknown or invalid.
    pub fn new(
        session: &Arc<Session>,
        setup: &Setup,
        forwards_panics: bool,
    ) -> Result<Self, String> {
        setup.check_known_with(&[], &["calls", "each", "rounds"])?;
        let known = &session.hello.calls;
        let find = |name: &str| {
            let unknown = || format!("the adapter has no call {name:?}; it has {known:?}");
            known.iter().find(|call| *call.text == name).cloned().ok_or_else(unknown)
        };
        let named = setup.text("calls").map(|names| names.split(',').map(find).collect());
        Ok(Self {
            session: Arc::clone(session),
            calls: named.unwrap_or_else(|| Ok(known.clone()))?,
            calls_each: setup.number("each", 3, 0, 20)?,
            last_round: setup.number("rounds", u32::MAX.into(), 1, u32::MAX.into())? as u32,
            forwards_panics,
        })
    }

    /// Returns the number of calls, and the index of the one with this name among them.
    pub fn choice_of(&self, name: &str) -> Option<(u32, u32)> {
        let index = self.calls.iter().position(|call| *call.text == name)?;
        Some((self.calls.len() as u32, index as u32))
    }

    fn key(&self) -> impl Eq + Hash + Debug {
        (&self.calls, self.calls_each, self.last_round, self.forwards_panics)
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

impl Session {
    /// Describes the library as its adapter does, with `prefix` before its name.
    pub fn description(&self, prefix: &str) -> Description {
        let hello = &self.hello;
        let calls = Vec::from_iter(hello.calls.iter().map(Text::to_string)).join(",");
        let parameters = vec![
            Parameter { key: "calls", values: vec![&*calls.leak()].leak(), text: "the calls made" },
            Parameter { key: "each", values: &["3"], text: "the most calls at each node" },
        ];
        Description {
            links: hello.links,
            fifo: hello.fifo,
            duplicates: hello.duplicates,
            restarts: hello.restarts,
            inputs: if hello.calls.is_empty() { Inputs::None } else { Inputs::Unread },
            parameters: if hello.calls.is_empty() { &[] } else { parameters.leak() },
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
    /// The facts since the boot, in order. An adapter may repeat them, and each is put out once.
    stated: Arc<Vec<Fact>>,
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
        let Some(Transition { to, status, effects }) =
            config.session.step(self.state, event.clone())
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
        let last_call = if let Event::Call(_, id) = event { *id } else { cx.stable().last_call };
        let disk = Disk { text: status.disk.clone(), last_call };
        if disk != *cx.stable() {
            cx.persist(disk);
        }
        effects.sends.iter().for_each(|(to, message)| cx.send(*to, message.clone()));
        for fact in &effects.facts {
            if let Err(at) = self.stated.binary_search(fact) {
                Arc::make_mut(&mut self.stated).insert(at, fact.clone());
                cx.output(fact.clone());
            }
        }
        self.set_timers(&status.timers, event, cx);
    }

    /// Durations matter only in simulated runs. There a message restarts all timers, as a heartbeat
    /// would, and those of later processes take longer, so that elections end.
    fn set_timers(&mut self, timers: &[(Text, u32)], event: &Event, cx: &mut Context<'_, Self>) {
        let before = std::mem::take(&mut self.timers);
        for (name, milliseconds) in timers {
            let has_fired = matches!(event, Event::Timer(fired) if fired == name);
            if has_fired || matches!(event, Event::Receive(..)) || !before.contains(name) {
                let ticks_per_ms = 1_000 + 1_000 * u64::from(cx.me.0) / u64::from(cx.group.n);
                cx.set_timer(name.clone(), u64::from(*milliseconds) * ticks_per_ms);
            }
            self.timers.push(name.clone());
        }
        before
            .into_iter()
            .filter(|timer| !self.timers.contains(timer))
            .for_each(|timer| cx.cancel_timer(timer));
    }

    /// Drops the step, and ignores all events until a restart.
    fn stop(&mut self, why: Fact, panic: &str, cx: &mut Context<'_, Self>) {
        if cx.config.forwards_panics && why != Fact::Stop {
            std::panic::resume_unwind(Box::new(panic.to_owned()));
        }
        self.timers.drain(..).for_each(|timer| cx.cancel_timer(timer));
        *self = Self { round: self.round, ..Self::default() };
        cx.output(why);
    }
}

impl Protocol for Member {
    type Problem = Facts;
    type Message = Text;
    type Config = Config;
    type Timer = Text;
    type Stable = Disk;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut new = Self::default();
        new.step(&Event::Boot { me: cx.me, n: cx.group.n, disk: cx.stable().text.clone() }, cx);
        new
    }

    fn on_input(&mut self, Call(id): Call, cx: &mut Context<'_, Self>) {
        if id == cx.stable().last_call {
            return cx.output(Fact::Retry(id));
        }
        let name = match &cx.config.calls[..] {
            [only] => only,
            calls => &calls[cx.choose(calls.len() as u32) as usize],
        };

        cx.output(Fact::Call(name.clone(), id));
        self.step(&Event::Call(name.clone(), id), cx);
    }

    fn on_message(&mut self, from: Process, message: Text, cx: &mut Context<'_, Self>) {
        self.step(&Event::Receive(from, message), cx);
    }

    fn on_timer(&mut self, name: Text, cx: &mut Context<'_, Self>) {
        self.step(&Event::Timer(name), cx);
    }

    fn domain(_: &Config) -> Domain {
        Domain::BINARY
    }

    fn requests(_: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        let once = |number: u64| {
            let ids = (number as u32 - 1) * inputs.len() as u32 + 1..;
            let requests = Request::at_start(
                inputs.iter().zip(ids).map(|(input, id)| input.map(|_| Call(id))),
            );
            requests
                .into_iter()
                .map(move |request| Request { at_ticks: number * CALL_TICKS, ..request })
        };
        (1..=config.calls_each).filter(|_| !config.calls.is_empty()).flat_map(once).collect()
    }

    fn round(&self) -> u32 {
        self.round
    }

    fn recovery_ticks(_: Group, _: &Config) -> u64 {
        CALL_TICKS / 4
    }
}
