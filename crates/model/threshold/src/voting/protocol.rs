//! Runs anonymous handlers as a [`Protocol`] in a real group.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;
use core::any::TypeId;

use quorate_kernel::{
    Ballot, Composition, Context, Cost, Data, Description, Domain, Epoch, Field, Fields, Figure,
    FirstBallot, Group, Lemma, Mutation, Part, Problem, Process, ProcessSet, Protocol, Request,
    RuleId, Setup, Value,
};
use quorate_problems::ReplicatedLog;

use super::context::{
    Host, InputOf, LogEffect, OutputOf, RecordOf, TimerUse, Voting, VotingContext, VotingHandlers,
    has_first_leader,
};
use super::first_ballot::First;
use super::machine::{Audience, Party};
use super::names::Name;
use super::problem::VotingProblem;
use crate::formula::Threshold;

/// The [`Tally`](VotingHandlers::Tally) of handlers that count nobody, such as an acceptor.
#[derive(Clone, Copy, Data)]
pub struct NoVoters;

impl<H: VotingHandlers> Voting<H> {
    fn has_voters() -> bool {
        TypeId::of::<H::Tally>() != TypeId::of::<NoVoters>()
    }

    /// Runs a handler, and then those of the messages that it leaves for the same step.
    fn step(
        &mut self,
        sender: Option<Process>,
        cx: &mut Context<'_, Self>,
        handler: impl FnOnce(&mut H, &mut VotingContext<'_, H>),
    ) {
        let mut host =
            InGroup { cx, voters: &mut self.voters, sender, next: VecDeque::new(), recovery: None };
        host.run(|cx| handler(&mut self.handlers, cx));
        host.finish(&mut self.handlers);
    }
}

impl<H: VotingHandlers> Fields for Voting<H> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.handlers.fields(each);
        if Self::has_voters() {
            each("voters", &self.voters);
        }
    }

    fn field_names() -> &'static [&'static str] {
        if Self::has_voters() { &["state"] } else { H::field_names() }
    }

    fn swap_field(&mut self, other: &mut Self, index: usize) {
        if Self::has_voters() {
            core::mem::swap(self, other);
        } else {
            self.handlers.swap_field(&mut other.handlers, index);
        }
    }
}

/// The configuration of a [`Voting`] protocol, of which the handlers get only their own part.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct VotingConfig<C> {
    pub(super) of_handlers: C,
    pub(super) domain: Domain,
    pub(super) is_anonymous: bool,
    special: Process,
}

/// The handlers of the second part of a [`Composition`] with `A`: see [`Part`].
pub trait VotingPart<A: Protocol>: VotingHandlers {
    /// Returns true if a message is for this part.
    fn receives(message: &Self::Message) -> bool;

    /// Returns the [lemmas](Protocol::lemmas) about both parts.
    fn joint_lemmas() -> Vec<Lemma<Composition<A, Voting<Self>>>>
    where
        Voting<Self>: Part<A>,
    {
        Vec::new()
    }
}

impl<A, H> Part<A> for Voting<H>
where
    H: VotingPart<A>,
    A: Protocol<
            Problem = H::Problem,
            Config = VotingConfig<H::Config>,
            Message = H::Message,
            Timer = H::Timer,
        >,
{
    fn receives(message: &H::Message) -> bool {
        H::receives(message)
    }

    fn joint_lemmas() -> Vec<Lemma<Composition<A, Self>>> {
        H::joint_lemmas()
    }
}

/// Carries out the calls of a handler through the context of an engine.
struct InGroup<'a, 'c, H: VotingHandlers> {
    cx: &'a mut Context<'c, Voting<H>>,
    voters: &'a mut BTreeMap<H::Tally, ProcessSet>,
    sender: Option<Process>,
    /// The messages that the process handles next, within this step.
    next: VecDeque<H::Message>,
    /// In a boot, the report of the log on the disk, until it is made.
    recovery: Option<OutputOf<H>>,
}

impl<H: VotingHandlers> InGroup<'_, '_, H> {
    fn run<T>(&mut self, handler: impl FnOnce(&mut VotingContext<'_, H>) -> T) -> T {
        let config = &self.cx.config.of_handlers;
        let has_sender = self.sender.is_some();
        handler(&mut VotingContext { config, host: self, has_sender })
    }

    fn report_recovery(&mut self) {
        if let Some(recovery) = self.recovery.take() {
            self.cx.output(recovery);
        }
    }

    fn finish(mut self, handlers: &mut H) {
        self.report_recovery();
        self.sender = Some(self.cx.me);
        while let Some(message) = self.next.pop_front() {
            self.run(|cx| handlers.on_message(message, cx));
        }
    }

    fn sender(&self) -> Process {
        self.sender.expect("the context has checked that there is a sender")
    }
}

impl<H: VotingHandlers> Host<H> for InGroup<'_, '_, H> {
    fn stable(&self) -> &H::Stable {
        self.cx.stable()
    }

    fn persist(&mut self, record: RecordOf<H>) {
        self.cx.persist(record);
    }

    fn send(&mut self, audience: Audience, message: H::Message) {
        match audience {
            Audience::Sender => self.cx.send(self.sender(), message),
            Audience::Itself => self.cx.send(self.cx.me, message),
            Audience::All => self.cx.broadcast(message),
            Audience::Others => {
                for other in self.cx.group.others(self.cx.me) {
                    self.cx.send(other, message.clone());
                }
            }
            Audience::Owner | Audience::NotOwner => {
                unreachable!("a real group has real names")
            }
        }
    }

    fn handle_next(&mut self, message: H::Message) {
        self.next.push_back(message);
    }

    fn set_timer(&mut self, timer: H::Timer, ticks: u64, backoff: Option<u64>) {
        if let Some(least) = backoff {
            let most = least.saturating_add(2 * u64::from(self.cx.group.n) - 1);

            // A proof ignores durations, so none may overflow.
            self.cx.set_timer_between(timer, least..=most, ticks.min(u64::MAX / most));
        } else {
            self.cx.set_timer(timer, ticks);
        }
    }

    fn cancel_timer(&mut self, timer: H::Timer) {
        self.cx.cancel_timer(timer);
    }

    fn output(&mut self, output: OutputOf<H>) {
        self.cx.output(output);
    }

    fn report(&mut self, output: OutputOf<H>) {
        self.report_recovery();
        self.cx.output(output);
    }

    fn ballot_above(&mut self, above: Ballot) -> Ballot {
        self.cx.ballot_above(above)
    }

    fn epoch_above(&mut self, above: Epoch) -> Epoch {
        self.cx.epoch_above(above)
    }

    fn choose(&mut self, options: u32) -> u32 {
        self.cx.choose(options)
    }

    fn is_special(&mut self) -> bool {
        self.cx.me == self.cx.config.special
    }

    fn name(&self, party: Party) -> Name {
        match party {
            Party::Itself => self.cx.me.into(),
            Party::Sender => self.sender().into(),
        }
    }

    fn special(&self) -> Name {
        self.cx.config.special.into()
    }

    fn leader_of(&mut self, epoch: Epoch) -> Name {
        self.cx.leader_of(epoch, self.cx.config.special).into()
    }

    fn group(&self) -> Group {
        self.cx.group
    }

    fn send_to(&mut self, receiver: Process, message: H::Message) {
        self.cx.send(receiver, message);
    }

    fn with_context(&mut self, code: &mut dyn FnMut(&mut Context<'_, Voting<H>>)) {
        code(self.cx);
    }

    fn note(&mut self, _: LogEffect) {
        unreachable!("a real group gets outputs");
    }

    fn note_timer(&mut self, _: H::Timer, _: TimerUse) {
        unreachable!("a real group has real timers");
    }

    fn add_sender(&mut self, tally: &H::Tally) -> bool {
        let sender = self.sender();
        self.voters.entry(tally.clone()).or_default().insert(sender)
    }

    fn has_reached(&mut self, tally: &H::Tally, threshold: &Threshold) -> bool {
        self.voters.get(tally).map_or(0, ProcessSet::len) >= threshold.in_group(self.cx.group)
    }

    fn clear(&mut self, tally: Option<&H::Tally>) {
        match tally {
            Some(tally) => drop(self.voters.remove(tally)),
            None => self.voters.clear(),
        }
    }

    fn has_mutation(&self, mutation: Mutation) -> bool {
        self.cx.has_mutation(mutation)
    }

    fn is_monitored(&self) -> bool {
        self.cx.is_monitored()
    }

    fn cite(&self, rule: RuleId) {
        self.cx.cite(rule);
    }

    fn draw(&self, name: &'static str, figure: &dyn Fn() -> Figure) {
        self.cx.draw(name, figure);
    }

    fn draw_voters(&self, tally: &H::Tally, threshold: &Threshold, caption: &dyn Fn() -> String) {
        self.cx.draw("tally", || {
            let members = self.voters.get(tally).into_iter().flat_map(ProcessSet::iter);
            Figure::voters(caption(), members, threshold.in_group(self.cx.group))
        });
    }
}

impl<H: VotingHandlers> Protocol for Voting<H> {
    type Problem = H::Problem;
    type Message = H::Message;
    type Config = VotingConfig<H::Config>;
    type Timer = H::Timer;
    type Stable = H::Stable;

    const ROUND_INVARIANT: bool = H::ROUND_INVARIANT;
    const HAS_OBSOLETE_MESSAGES: bool = H::HAS_OBSOLETE_MESSAGES;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let recovery = H::Problem::recovery(cx.stable());
        let mut voters = BTreeMap::new();
        let mut host =
            InGroup { cx, voters: &mut voters, sender: None, next: VecDeque::new(), recovery };
        let mut handlers = host.run(H::start);
        host.finish(&mut handlers);
        Self { handlers, voters }
    }

    fn on_input(&mut self, input: InputOf<H>, cx: &mut Context<'_, Self>) {
        match H::Problem::proposal(input) {
            // A theorem about these settings has seen no such request.
            Ok(value) if cx.config.is_anonymous && !cx.config.domain.contains(value) => {}
            Err(_) if cx.config.is_anonymous => {}
            Ok(value) => self.step(None, cx, |handlers, cx| handlers.on_input(value, cx)),
            Err(request) => self.step(None, cx, |handlers, cx| handlers.on_request(request, cx)),
        }
    }

    fn on_message(&mut self, from: Process, message: H::Message, cx: &mut Context<'_, Self>) {
        // The sizes of quorums are meant for the processes of the group.
        if from.0 < cx.group.n {
            self.step(Some(from), cx, |handlers, cx| handlers.on_message(message, cx));
        }
    }

    fn on_timer(&mut self, timer: H::Timer, cx: &mut Context<'_, Self>) {
        self.step(None, cx, |handlers, cx| handlers.on_timer(timer, cx));
    }

    fn is_obsolete(&self, from: Process, message: &H::Message) -> bool {
        self.handlers.is_obsolete(from.into(), message)
    }

    fn describe() -> Description {
        H::describe()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        // A configuration that knew the group could carry n into the handlers.
        let of_no_group =
            Setup { group: Group { n: 1, f: 0 }, special: Process(0), ..setup.clone() };
        let is_anonymous = H::is_anonymous(&of_no_group);
        let of_handlers = H::configure(if is_anonymous { &of_no_group } else { setup })?;
        Ok(VotingConfig { of_handlers, domain: setup.domain, is_anonymous, special: setup.special })
    }

    fn requests(
        setup: &Setup,
        config: &Self::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<H>>> {
        // A theorem about consensus gives each process one input.
        if H::Problem::NAME != <ReplicatedLog>::NAME {
            return Request::cast(Request::at_start(inputs.iter().copied()));
        }

        // A run would drop such a request, and the check would judge fewer runs than were meant.
        let requests = H::requests(setup, &config.of_handlers, inputs);
        let is_covered = |request: &Request<InputOf<H>>| {
            H::Problem::proposal(request.input.clone())
                .is_ok_and(|value| config.domain.contains(value))
        };
        assert!(
            !config.is_anonymous || requests.iter().all(is_covered),
            "a request is no write of a value in the domain, so is_anonymous must return false"
        );
        requests
    }

    fn initial_storage(config: &Self::Config, first: FirstBallot) -> H::Stable {
        let storage = H::first_storage(config.special.into(), First::in_run(first, config.special));
        storage.filter(|_| has_first_leader::<H>()).unwrap_or_default()
    }

    fn lemmas(config: &Self::Config) -> Vec<Lemma<Self>> {
        let Some(text) = H::lemma(&config.of_handlers) else { return Vec::new() };
        let config = config.of_handlers.clone();
        alloc::vec![Lemma::new(text, move |all: &[(Self, H::Stable)], _| {
            let processes = Vec::from_iter(all.iter().map(|(state, disk)| (&state.handlers, disk)));
            H::keeps_lemma(&config, &processes)
        })]
    }

    fn domain(config: &Self::Config) -> Domain {
        config.domain
    }

    fn ballot(&self) -> Ballot {
        self.handlers.ballot()
    }

    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        H::recovery_ticks(group, &config.of_handlers)
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let special_input = inputs.get(config.special.index()).copied().flatten();
        H::cost(group, &config.of_handlers, special_input)
    }
}
