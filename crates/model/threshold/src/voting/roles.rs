//! The [`Machine`] of a protocol in Rust.
//!
//! A *role* is one [`Voting`] of a process. It has two variables: its memory, which includes its
//! sets of voters, and its disk. Each timer that is ever set is a further variable.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::OnceCell;
use core::fmt::{self, Debug};

use quorate_kernel::engine::{ballots_in, has_other_ballots, run_with_opaque_ballots};
use quorate_kernel::{
    Composition, Domain, Fields, Message, Mutation, Part, Protocol, Renamed, Setup, Style, Term,
    Value, humanise,
};
use quorate_problems::ConsensusProblem;

use super::context::{VotingContext, VotingHandlers};
use super::machine::{
    Answer, Datum, Effects, Event, Machine, Pattern, Reply, Variable, VariableKind,
};
use super::patterns::{Patterns, number_of};
use super::protocol::{Voting, VotingConfig};
use super::recorder::{Dialogue, Recorder};

const READS_BALLOT: &str = "a handler prints or encodes a ballot; only copy and compare them";

/// Runs code that may panic, and returns the text of its panic. This crate cannot catch one.
pub type Catch = fn(&mut dyn FnMut()) -> Result<(), String>;

type MachineFn = dyn Fn(&Setup, Mutation, Catch) -> Result<Box<dyn Machine>, String> + Send + Sync;

/// The handlers of a protocol, as the proof for all sizes and ballots runs them.
#[derive(Clone)]
pub struct AnonymousCode {
    /// Returns the machine for a setup and a mutant, or says why there is none.
    pub machine: Arc<MachineFn>,
    /// The names of the [own requirements](Machine::own_requirements) of each of those machines.
    pub own_requirements: Vec<String>,
}

impl Debug for AnonymousCode {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("AnonymousCode").finish_non_exhaustive()
    }
}

impl AnonymousCode {
    /// Returns the code of the protocol `P`.
    pub fn of<P: Anonymous>() -> Self {
        let machine = |setup: &Setup, mutation, catch| -> Result<Box<dyn Machine>, String> {
            if matches!(mutation, Mutation::OmitRule(_)) {
                return Err("this mutant drops whole steps, which the proof cannot do".into());
            }
            let config = P::configure(setup)?;
            if has_other_ballots(&config, &[]) {
                return Err(
                    "its configuration has a ballot, which handlers could compare with".into()
                );
            }
            let roles = P::roles(&config, mutation);
            Ok(Box::new(RustMachine::new(roles, P::domain(&config), catch)?))
        };
        Self { machine: Arc::new(machine), own_requirements: Vec::new() }
    }
}

/// A protocol all of whose handlers are anonymous: a [`Voting`], or a [`Composition`] of such.
pub trait Anonymous: Protocol {
    /// Returns the roles, the first part first.
    #[doc(hidden)]
    fn roles(config: &Self::Config, mutation: Mutation) -> Roles;
}

/// The roles of a process. Only this crate can make them.
pub struct Roles(Vec<Box<dyn Role>>);

impl Debug for Roles {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Roles({})", self.0.len())
    }
}

impl<H: VotingHandlers> Anonymous for Voting<H> {
    fn roles(config: &VotingConfig<H::Config>, mutation: Mutation) -> Roles {
        let config = config.of_handlers.clone();
        Roles(alloc::vec![Box::new(TypedRole::<H> { config, mutation, receives: |_| true })])
    }
}

impl<A, H> Anonymous for Composition<A, Voting<H>>
where
    A: Anonymous<Config = VotingConfig<H::Config>, Message = H::Message>,
    H: VotingHandlers,
    Voting<H>: Part<A>,
{
    fn roles(config: &A::Config, mutation: Mutation) -> Roles {
        let Roles(mut roles) = A::roles(config, mutation);
        let receives = <Voting<H> as Part<A>>::receives;
        roles.push(Box::new(TypedRole::<H> {
            config: config.of_handlers.clone(),
            mutation,
            receives,
        }));
        Roles(roles)
    }
}

/// What the roles of a machine have in common.
struct Shared {
    patterns: Patterns,
    variables: Vec<Variable>,
    /// The pattern of the id of each timer, by its variable. That is its content while it runs.
    timers: BTreeMap<usize, Pattern>,
    /// The content of a memory before the boot, and of a timer that does not run.
    nothing: Pattern,
    domain: Domain,
}

/// One role, without its types.
trait Role {
    /// Appends the variables of this role.
    fn declare(&self, shared: &mut Shared) -> Result<(), String>;

    /// Returns true if the role takes a message that no later role takes.
    fn receives(&self, message: &Datum, shared: &Shared) -> Result<bool, String>;

    /// Runs a handler of the role with this index, and adds its effects.
    fn run(&self, index: usize, step: &mut Step<'_, '_>) -> Result<(), String>;
}

/// One step of a process.
struct Step<'a, 'd> {
    event: &'a Event,
    shared: &'a mut Shared,
    dialogue: &'a Dialogue<'d>,
    effects: Effects,
}

impl Step<'_, '_> {
    fn write(&mut self, variable: usize, content: Datum) {
        self.effects.writes.retain(|(written, _)| *written != variable);
        self.effects.writes.push((variable, content));
    }

    fn value_index(&self, value: Value) -> Result<u8, String> {
        let index = u8::try_from(value.0).ok().filter(|_| self.shared.domain.contains(value));
        index.ok_or_else(|| format!("a handler outputs {value}, which cannot be proposed"))
    }
}

struct TypedRole<H: VotingHandlers> {
    config: H::Config,
    mutation: Mutation,
    receives: fn(&H::Message) -> bool,
}

/// The state of the handlers, and the names of the sets of voters that are not empty.
type Memory<H> = (H, BTreeSet<<H as VotingHandlers>::Tally>);

fn value_name(value: Value) -> String {
    value.to_string()
}

fn fields_text<T: Fields>(data: &T) -> String {
    let mut texts = Vec::new();
    data.fields(&mut |name, field| {
        texts.push(format!("{name} {}", Term::shown(field).text(Style::Full, &value_name)));
    });
    texts.join(", ")
}

fn memory_text<H: VotingHandlers>((handlers, tallies): &Memory<H>) -> String {
    if tallies.is_empty() {
        return fields_text(handlers);
    }
    format!("{}, voters for {}", fields_text(handlers), humanise(tallies, &value_name))
}

impl<H: VotingHandlers> TypedRole<H> {
    /// Calls the handler of the event, and returns the state after it.
    fn call(
        &self,
        state: Option<H>,
        event: &Event,
        shared: &Shared,
        recorder: &mut Recorder<'_, '_, H>,
    ) -> H {
        let has_sender = matches!(event, Event::Message(_));
        let cx = &mut VotingContext { config: &self.config, host: recorder, has_sender };
        let Some(mut state) = state else { return H::start(cx) };

        match event {
            Event::Boot => unreachable!("a process that boots has no state"),
            Event::Input(value) => state.on_input(Value((*value).into()), cx),
            Event::Timer(variable) => {
                let id = Datum { pattern: shared.timers[variable], ..Datum::default() };
                state.on_timer(shared.patterns.data(&id).expect("all roles have one type"), cx);
            }
            Event::Message(datum) => {
                state.on_message(shared.patterns.data(datum).expect("all roles have one type"), cx);
            }
        }
        state
    }

    /// Sets or cancels a timer, which becomes a variable if it is none yet.
    fn write_timer(
        mut timer: H::Timer,
        is_set: bool,
        step: &mut Step<'_, '_>,
    ) -> Result<(), String> {
        if !ballots_in(|by| timer.rename(by)).is_empty() {
            return Err("the id of a timer has a ballot; use one id, and set it again".into());
        }

        let shared = &mut *step.shared;
        let running = shared.patterns.datum(timer, |timer| humanise(timer, &value_name))?;

        let known = shared.timers.iter().find(|(_, id)| **id == running.pattern);
        let variable = known.map_or(shared.variables.len(), |(variable, _)| *variable);
        if variable == shared.variables.len() {
            let name = format!("timer {}", shared.patterns.describe(running.pattern, &[]));
            let timer = Variable { name, kind: VariableKind::Timer, initial: shared.nothing };
            shared.variables.push(timer);
            shared.timers.insert(variable, running.pattern);
        }

        let stopped = Datum { pattern: shared.nothing, ..Datum::default() };
        step.write(variable, if is_set { running } else { stopped });
        Ok(())
    }
}

impl<H: VotingHandlers> Role for TypedRole<H> {
    fn declare(&self, shared: &mut Shared) -> Result<(), String> {
        let path = core::any::type_name::<H>();
        let without_generics = path.split('<').next().unwrap_or(path);
        let role = without_generics.rsplit("::").next().unwrap_or(path);

        let blank = shared.patterns.datum(H::Stable::default(), fields_text)?;
        if !blank.ballots.is_empty() {
            return Err(format!("the stable storage of {role} has a ballot before the first boot"));
        }

        for (name, kind, initial) in [
            (format!("memory of {role}"), VariableKind::Volatile, shared.nothing),
            (format!("disk of {role}"), VariableKind::Durable, blank.pattern),
        ] {
            shared.variables.push(Variable { name, kind, initial });
        }
        Ok(())
    }

    fn receives(&self, message: &Datum, shared: &Shared) -> Result<bool, String> {
        let message = shared.patterns.data(message).expect("all roles have one type");
        let mut is_received = false;
        if run_with_opaque_ballots(|| is_received = (self.receives)(&message)) {
            return Err(READS_BALLOT.into());
        }
        Ok(is_received)
    }

    fn run(&self, index: usize, step: &mut Step<'_, '_>) -> Result<(), String> {
        let (memory_variable, disk_variable) = (2 * index, 2 * index + 1);

        // 1. The handler can read all of its memory, so the step asks for that first.
        let mut memory = None;
        if *step.event != Event::Boot {
            let Some(content) = step.dialogue.content(memory_variable) else { return Ok(()) };
            memory = Some(content);
        }

        let patterns = &step.shared.patterns;
        let (mut state, mut registers) = (None, BTreeMap::new());
        if let Some(memory) = memory {
            let (handlers, tallies): Memory<H> = patterns.data(memory).expect("the process is up");
            state = Some(handlers);
            registers.extend(tallies.into_iter().zip(memory.voters.iter().copied()));
        }

        // 2. The handler runs.
        let mut recorder = Recorder::<H> {
            dialogue: step.dialogue,
            mutation: self.mutation,
            registers,
            patterns,
            disk_variable,
            first_disk: OnceCell::new(),
            disks: Vec::new(),
            sends: Vec::new(),
            timers: Vec::new(),
            outputs: Vec::new(),
        };
        let mut after = None;
        if run_with_opaque_ballots(|| {
            after = Some(self.call(state, step.event, step.shared, &mut recorder));
        }) {
            return Err(READS_BALLOT.into());
        }
        let Recorder { registers, disks, sends, timers, outputs, .. } = recorder;
        if step.dialogue.interruption.get().is_some() {
            return Ok(());
        }

        // 3. Its effects become data. A crash may come after any record.
        let names = registers.keys().cloned().collect();
        let new_memory: Memory<H> = (after.expect("the handler has returned"), names);
        let mut new_memory = step.shared.patterns.datum(new_memory, memory_text)?;
        new_memory.voters.extend(registers.values().copied());
        step.write(memory_variable, new_memory);

        for disk in disks {
            let stored = Vec::from_iter(
                step.effects
                    .writes
                    .iter()
                    .filter(|(variable, _)| {
                        step.shared.variables[*variable].kind == VariableKind::Durable
                    })
                    .cloned(),
            );
            if !stored.is_empty() {
                step.effects.partial_writes.push(stored);
            }
            let disk = step.shared.patterns.datum(disk, fields_text)?;
            step.write(disk_variable, disk);
        }

        for (audience, message) in sends {
            let datum =
                step.shared.patterns.datum(message, |message| message.label(&value_name))?;
            step.effects.sends.push((audience, datum));
        }
        for (timer, is_set) in timers {
            Self::write_timer(timer, is_set, step)?;
        }
        for output in &outputs {
            if let Some(value) = H::Problem::decision(output) {
                step.effects.decisions.push(step.value_index(value)?);
            } else if let Some((ballot, value)) = H::Problem::vote(output) {
                step.effects.votes.push((number_of(ballot), step.value_index(value)?));
            }
        }
        Ok(())
    }
}

/// The content of a memory before the boot, and of a timer that does not run.
#[derive(Clone, quorate_kernel::Data)]
struct Nothing;

struct RustMachine {
    roles: Vec<Box<dyn Role>>,
    shared: Shared,
    catch: Catch,
}

impl RustMachine {
    fn new(Roles(roles): Roles, domain: Domain, catch: Catch) -> Result<Self, String> {
        if u8::try_from(domain.values().count()).is_err() {
            return Err("it has too many values".into());
        }

        let mut patterns = Patterns::default();
        let nothing = patterns.datum(Nothing, |_| String::new())?.pattern;
        let mut shared =
            Shared { patterns, variables: Vec::new(), timers: BTreeMap::new(), nothing, domain };
        for role in &roles {
            role.declare(&mut shared)?;
        }
        Ok(Self { roles, shared, catch })
    }
}

/// Gives an event to the roles that a [`Composition`] gives it to, in the same order.
fn dispatch(roles: &[Box<dyn Role>], step: &mut Step<'_, '_>) -> Result<(), String> {
    match step.event {
        Event::Boot => {
            for (index, role) in roles.iter().enumerate().rev() {
                role.run(index, step)?;
            }
            Ok(())
        }
        Event::Input(_) | Event::Timer(_) => roles[0].run(0, step),
        Event::Message(message) => {
            for (index, role) in roles.iter().enumerate().rev() {
                if role.receives(message, step.shared)? {
                    return role.run(index, step);
                }
            }
            unreachable!("the first role takes all that is left")
        }
    }
}

impl Machine for RustMachine {
    fn variables(&mut self) -> Vec<Variable> {
        self.shared.variables.clone()
    }

    fn value_count(&self) -> u8 {
        self.shared.domain.values().count() as u8
    }

    fn run(&mut self, event: &Event, answers: &[Answer]) -> Reply {
        let dialogue = Dialogue::new(answers);
        let mut step = Step {
            event,
            shared: &mut self.shared,
            dialogue: &dialogue,
            effects: Effects::default(),
        };

        let panic = (self.catch)(&mut || {
            if let Err(why) = dispatch(&self.roles, &mut step) {
                step.dialogue.refuse(why);
            }
        });

        // What has happened after an interruption rests on guesses.
        let effects = step.effects;
        match (dialogue.interruption.into_inner(), panic) {
            (Some(reply), _) => reply,
            (None, Err(text)) => Reply::Fails(text),
            (None, Ok(())) => Reply::Done(effects),
        }
    }

    fn describe(&mut self, pattern: Pattern, ballots: &[&str], _: &[bool], _: &[String]) -> String {
        self.shared.patterns.describe(pattern, ballots)
    }
}
