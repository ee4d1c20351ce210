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

use quorate_kernel::engine::has_other_ballots;
use quorate_kernel::{
    Composition, Domain, Message, Mutation, Part, Protocol, Setup, Style, Term, Value, humanise,
};

use super::context::{LogEffect, Voting, VotingContext, VotingHandlers, has_first_leader};
use super::dialogue::{self, Followed};
use super::first_leader::{self, Standing};
use super::machine::{
    Answer, Claim, Datum, Effects, Event, Machine, OwnRequirement, Pattern, Question, Reply,
    Variable, VariableKind,
};
use super::opaque::Opaque;
use super::patterns::{Patterns, number_of};
use super::problem::VotingProblem;
use super::protocol::VotingConfig;
use super::recorder::Recorder;
use super::step::{
    DISK, FIRST_MEMORY_SLOT, MEMORY, NEXT_INPUT, Shared, Step, fields_text, run_handler,
    value_name, without_voters,
};
use super::symbols::{Keeping, Meaning, SLOTS};
use super::timers;

/// The requirements of a replicated log that rest on the reports of its context. The first is the
/// one leadership. Each form of log has some of them, from the first on.
const REPORTED: [(&str, Claim); 3] = [
    ("election-safety", Claim::OneLeader),
    ("log-matching", Claim::UniqueEntries),
    ("leader-completeness", Claim::CompleteLeaders),
];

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
    /// Whether those are requirements of the standard problem, and not invariants of the protocol.
    pub are_standard: bool,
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
            Ok(Box::new(RustMachine::new(roles, P::domain(&config), P::LOG, catch)?))
        };
        let own_requirements = reported(P::LOG.1).map(|requirement| requirement.name).collect();
        Self { machine: Arc::new(machine), own_requirements, are_standard: true }
    }
}

fn reported(count: usize) -> impl Iterator<Item = OwnRequirement> {
    let all = REPORTED.into_iter().take(count);
    all.map(|(name, claim)| OwnRequirement { name: name.into(), claim })
}

/// A protocol all of whose handlers are anonymous: a [`Voting`], or a [`Composition`] of such.
pub trait Anonymous: Protocol {
    /// See [`VotingProblem::LOG`].
    #[doc(hidden)]
    const LOG: (Followed, usize);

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
    const LOG: (Followed, usize) = <H::Problem as VotingProblem<H::Stable>>::LOG;

    fn roles(config: &VotingConfig<H::Config>, mutation: Mutation) -> Roles {
        let config = config.clone();
        Roles(alloc::vec![Box::new(TypedRole::<H> { config, mutation, receives: |_| true })])
    }
}

impl<A, H> Anonymous for Composition<A, Voting<H>>
where
    A: Anonymous<Config = VotingConfig<H::Config>, Message = H::Message>,
    H: VotingHandlers,
    Voting<H>: Part<A>,
{
    const LOG: (Followed, usize) = A::LOG;

    fn roles(config: &A::Config, mutation: Mutation) -> Roles {
        let Roles(mut roles) = A::roles(config, mutation);
        let receives = <Voting<H> as Part<A>>::receives;
        roles.push(Box::new(TypedRole::<H> { config: config.clone(), mutation, receives }));
        Roles(roles)
    }
}

/// One role, without its types.
trait Role {
    /// Appends the variables of this role.
    fn declare(&self, shared: &mut Shared) -> Result<(), String>;

    /// Returns true if the role takes a message that no later role takes.
    fn receives(&self, message: &Datum, shared: &Shared) -> Result<bool, String>;

    /// Runs a handler of the role with this index, and adds its effects.
    fn run(&self, index: usize, step: &mut Step<'_>) -> Result<(), String>;
}

struct TypedRole<H: VotingHandlers> {
    config: VotingConfig<H::Config>,
    mutation: Mutation,
    receives: fn(&H::Message) -> bool,
}

/// An [`Event`] with its typed data.
enum HandlerEvent<H: VotingHandlers> {
    Boot,
    Input(Value),
    Timer(H::Timer),
    Message(H::Message),
}

/// The state of the handlers, and the names of the sets of voters that are not empty.
type Memory<H> = (H, BTreeSet<<H as VotingHandlers>::Tally>);

fn memory_text<H: VotingHandlers>((handlers, tallies): &Memory<H>) -> String {
    if tallies.is_empty() {
        return fields_text(handlers);
    }
    format!("{}, voters for {}", fields_text(handlers), humanise(tallies, &value_name))
}

/// A label may leave out a field, or need the real data of one.
fn exact_text<M: Message>(message: &M) -> String {
    Term::exact(message).text(Style::Full, &value_name)
}

fn label<M: Message>(message: &M) -> String {
    message.label(&value_name)
}

impl<H: VotingHandlers> TypedRole<H> {
    /// Returns the call of the handler of an event, which gives the state after it.
    fn call(
        &self,
        state: Option<H>,
        event: &Event,
        shared: &Shared,
    ) -> impl FnOnce(&mut Recorder<'_, H>) -> H {
        const ONE_TYPE: &str = "all roles have one type";
        let event: HandlerEvent<H> = match event {
            Event::Boot => HandlerEvent::Boot,
            Event::Input(value) => HandlerEvent::Input(Value((*value).into())),
            Event::Timer(variable) => {
                let id = Datum { pattern: shared.timers[variable], ..Datum::default() };
                HandlerEvent::Timer(shared.patterns.data(&id).expect(ONE_TYPE))
            }
            Event::Message(datum) => {
                HandlerEvent::Message(shared.patterns.data(datum).expect(ONE_TYPE))
            }
        };

        move |recorder| {
            let has_sender = matches!(event, HandlerEvent::Message(_));
            let config = &self.config.of_handlers;
            let cx = &mut VotingContext { config, host: recorder, has_sender };
            let Some(mut state) = state else { return H::start(cx) };

            match event {
                HandlerEvent::Boot => unreachable!("a process that boots has no state"),
                HandlerEvent::Input(value) => state.on_input(value, cx),
                HandlerEvent::Timer(timer) => state.on_timer(timer, cx),
                HandlerEvent::Message(message) => state.on_message(message, cx),
            }
            state
        }
    }
}

/// Writes the disk after each record of a step. A crash may come after any of them.
fn write_disks<H: VotingHandlers>(
    variable: usize,
    disks: Vec<H::Stable>,
    applies: bool,
    step: &mut Step<'_>,
) -> Result<(), String> {
    let mut has_applied = false;
    for disk in disks {
        // A step that is cut short has no outputs, so that entry would never have been judged.
        if applies && has_applied {
            return Err("a step learns an entry, stores it as chosen, and then stores another \
                record; store what is chosen last"
                .into());
        }

        let variables = &step.shared.variables;
        let mut stored = step.effects.writes.clone();
        stored.retain(|(variable, _)| variables[*variable].kind == VariableKind::Durable);
        if !stored.is_empty() {
            step.effects.partial_writes.push(stored);
        }

        let changed_log = H::Problem::log(&disk).filter(|log| log.unread().is_none());
        step.effects.logs.extend(changed_log.map(|log| log.handle()));
        has_applied = step.write_disk(variable, disk)?;
        if step.shared.has_first_leader {
            first_leader::write_standing(Standing::Forgotten, step)?;
        }
    }
    Ok(())
}

impl<H: VotingHandlers> Role for TypedRole<H> {
    fn declare(&self, shared: &mut Shared) -> Result<(), String> {
        let path = core::any::type_name::<H>();
        let without_generics = path.split('<').next().unwrap_or(path);
        let role = without_generics.rsplit("::").next().unwrap_or(path);

        if !self.config.is_anonymous {
            return Err("with these settings its handlers are not anonymous".into());
        }

        // No step is running that could give handles to an empty log, so that stays real.
        let (blank, ballots) = shared.patterns.pattern(H::Stable::default(), 0, fields_text)?;
        if !ballots.is_empty() {
            return Err(format!("the stable storage of {role} has a ballot before the first boot"));
        }

        for (name, kind, initial) in [
            (format!("memory of {role}"), VariableKind::Volatile, shared.nothing),
            (format!("disk of {role}"), VariableKind::Durable, blank),
        ] {
            shared.variables.push(Variable { name, kind, initial });
        }

        if shared.has_log() {
            for (place, kind) in
                [("memory", VariableKind::Volatile), ("disk", VariableKind::Durable)]
            {
                for slot in 1..=SLOTS {
                    let name = format!("{place} of {role}, apart {slot}");
                    shared.variables.push(Variable { name, kind, initial: shared.nothing });
                }
            }
            let (name, kind) = ("next input".into(), VariableKind::Timer);
            shared.variables.push(Variable { name, kind, initial: shared.nothing });
        }
        if has_first_leader::<H>() {
            if !shared.has_log() {
                return Err("it has a first storage, which needs the problem ReplicatedLog".into());
            }
            shared.has_first_leader = true;
            first_leader::declare(shared);
        }
        Ok(())
    }

    fn receives(&self, message: &Datum, shared: &Shared) -> Result<bool, String> {
        let message = shared.patterns.data(message).expect("all roles have one type");
        let mut is_received = false;
        run_handler(|| is_received = (self.receives)(&message))?;
        Ok(is_received)
    }

    fn run(&self, index: usize, step: &mut Step<'_>) -> Result<(), String> {
        let (memory_variable, disk_variable) = (MEMORY + 2 * index, DISK + 2 * index);
        let mut event = step.event.clone();
        if step.shared.has_first_leader {
            let Some(of_handlers) = first_leader::intercept::<H>(step)? else { return Ok(()) };
            event = of_handlers;
        }

        if step.shared.has_log() && matches!(event, Event::Boot | Event::Timer(NEXT_INPUT)) {
            let running = step.shared.patterns.datum((), |()| "due".into())?;
            step.write(NEXT_INPUT, running);
            if event != Event::Boot {
                let choice = Question::Choice(step.shared.domain.size.into());
                event = Event::Input(dialogue::number(dialogue::ask(choice), 0) as u8);
            }
        }

        if let Event::Timer(variable) = event {
            timers::fire(variable, step);
        }

        // 1. The handler can read all of its memory, so the step asks for that first. Until its
        // first boot, a process that takes part in an appointment has none.
        let patterns = &step.shared.patterns;
        let (mut state, mut registers) = (None, BTreeMap::new());
        if event != Event::Boot {
            let Some(memory) = dialogue::content(memory_variable) else { return Ok(()) };
            let Some((handlers, tallies)) = patterns.data::<Memory<H>>(&memory) else {
                assert!(step.shared.has_first_leader, "the process is up");
                return Ok(());
            };

            // The registers of the fields come first.
            let of_tallies = &memory.voters[memory.voters.len() - tallies.len()..];
            state = Some(handlers);
            registers.extend(tallies.into_iter().zip(of_tallies.iter().copied()));
        }

        // 2. The handler runs.
        let mut recorder = Recorder::<H> {
            mutation: self.mutation,
            has_first_leader: step.shared.has_first_leader,
            registers,
            patterns,
            disk_variable,
            first_disk: OnceCell::new(),
            disks: Vec::new(),
            records: Vec::new(),
            sends: Vec::new(),
            timers: Vec::new(),
            outputs: Vec::new(),
            log_effects: Vec::new(),
        };
        let mut after = None;
        let call = self.call(state, &event, step.shared);
        run_handler(|| after = Some(call(&mut recorder)))?;
        let Recorder { registers, disks, sends, timers, outputs, log_effects, .. } = recorder;
        if dialogue::is_interrupted() {
            return Ok(());
        }

        if step.shared.has_log() && !registers.is_empty() {
            return Err(
                "a handler with a log uses cx.voters; count in a field of type Votes".into()
            );
        }

        // 3. Its effects become data.
        let names = registers.keys().cloned().collect();
        let new_memory: Memory<H> = (after.expect("the handler has returned"), names);
        let keeping = step.shared.keeping(FIRST_MEMORY_SLOT);
        let mut parts = step.shared.patterns.parts(new_memory, memory_text, keeping)?;
        parts.datum.voters.extend(registers.values().copied());
        step.write_parts(memory_variable, parts);
        let applies = log_effects.iter().any(|effect| matches!(effect, LogEffect::Applied(_)));
        write_disks::<H>(disk_variable, disks, applies, step)?;

        let has_log = step.shared.has_log();
        for (audience, message) in sends {
            let text = if has_log { exact_text } else { label };
            let keeping = if has_log { Keeping::Plain } else { Keeping::Form };
            let datum = step.shared.patterns.parts(message, text, keeping)?.datum;
            let send = (audience, without_voters(datum)?);

            // Only termination counts the copies of a message.
            if !has_log || !step.effects.sends.contains(&send) {
                step.effects.sends.push(send);
            }
        }
        for (timer, used) in timers {
            timers::write(timer, used, step)?;
        }

        for output in &outputs {
            if step.shared.has_log() {
                return Err("a handler makes an output itself; use lead, commit and apply".into());
            } else if let Some(value) = H::Problem::decision(output) {
                step.effects.decisions.push(step.value_index(value)?);
            } else if let Some((ballot, value)) = H::Problem::vote(output) {
                step.effects.votes.push((number_of(ballot), step.value_index(value)?));
            }
        }
        for effect in log_effects {
            match effect {
                LogEffect::Lead(term, log) => {
                    step.effects.leads.push((term, 0));
                    step.effects.logs.extend(log);
                }
                LogEffect::Commit(commit) => step.effects.commits.push(commit),
                LogEffect::Applied(applied) => step.effects.applied.push(applied),
            }
        }
        Ok(())
    }
}

/// The content of a memory before the boot, and of a timer that does not run.
#[derive(Clone, quorate_kernel::Data)]
struct Nothing;

#[derive(Clone, quorate_kernel::Data)]
struct Slot;

struct RustMachine {
    roles: Vec<Box<dyn Role>>,
    shared: Shared,
    requirement_count: usize,
    catch: Catch,
}

impl RustMachine {
    fn new(
        Roles(roles): Roles,
        domain: Domain,
        (followed, requirement_count): (Followed, usize),
        catch: Catch,
    ) -> Result<Self, String> {
        if followed != Followed::Nothing && roles.len() > 1 {
            return Err("it is a composition, and a process with a log has one part".into());
        }
        if u8::try_from(domain.values().count()).is_err() {
            return Err("it has too many values".into());
        }

        let mut patterns = Patterns::default();
        let nothing = patterns.datum(Nothing, |_| String::new())?.pattern;
        let slot =
            patterns.datum(Slot, |_| Opaque::<u64>::of(Meaning::Handle(0)).to_string())?.pattern;
        let mut shared = Shared {
            patterns,
            variables: Vec::new(),
            timers: BTreeMap::new(),
            named_timers: BTreeSet::new(),
            nothing,
            slot,
            ends_of_slots: BTreeMap::new(),
            domain,
            followed,
            has_first_leader: false,
        };
        for role in &roles {
            role.declare(&mut shared)?;
        }
        Ok(Self { roles, shared, requirement_count, catch })
    }
}

/// Gives an event to the roles that a [`Composition`] gives it to, in the same order.
fn dispatch(roles: &[Box<dyn Role>], step: &mut Step<'_>) -> Result<(), String> {
    match step.event {
        Event::Boot => {
            for (index, role) in roles.iter().enumerate().rev() {
                role.run(index, step)?;
            }
            Ok(())
        }
        Event::Input(_) | Event::Timer(_) => roles[0].run(0, step),
        Event::Message(message) => {
            for (index, role) in roles.iter().enumerate().skip(1).rev() {
                if role.receives(message, step.shared)? {
                    return role.run(index, step);
                }
            }
            roles[0].run(0, step)
        }
    }
}

impl Machine for RustMachine {
    fn variables(&mut self) -> Vec<Variable> {
        self.shared.variables.clone()
    }

    fn value_count(&self) -> u8 {
        if self.shared.has_log() { 0 } else { self.shared.domain.values().count() as u8 }
    }

    fn has_log(&self) -> bool {
        self.shared.has_log()
    }

    fn has_marked_slot(&self) -> bool {
        self.shared.followed == Followed::Slot
    }

    fn own_requirements(&self) -> Vec<OwnRequirement> {
        reported(self.requirement_count).collect()
    }

    fn run(&mut self, event: &Event, answers: &[Answer]) -> Reply {
        dialogue::begin(answers, self.shared.followed);
        let mut step = Step { event, shared: &mut self.shared, effects: Effects::default() };

        let panic = (self.catch)(&mut || {
            if let Err(why) = dispatch(&self.roles, &mut step) {
                dialogue::refuse(why);
            }
        });

        // What has happened after an interruption rests on guesses.
        let effects = step.effects;
        match (dialogue::end(), panic) {
            (Some(reply), _) => reply,
            (None, Err(text)) => Reply::Fails(text),
            (None, Ok(())) => Reply::Done(effects),
        }
    }

    fn describe(
        &mut self,
        pattern: Pattern,
        ballots: &[&str],
        names: &[bool],
        logs: &[String],
    ) -> String {
        // A notation may look at real data, of which a symbol has none.
        let mut text = format!("<datum {pattern} with {ballots:?}, {names:?} and {logs:?}>");
        let mut describe = || text = self.shared.patterns.describe(pattern, ballots, names, logs);
        _ = (self.catch)(&mut describe);
        text
    }
}
