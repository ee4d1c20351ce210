//! Privileged operations for engines, such as creating signing keys and running handlers. Protocols
//! must not use them.
//!
//! `cargo xtask tidy` fails if a file of the protocols crate names this module.

use alloc::vec::Vec;
use core::hash::Hash;

pub use crate::instant::{InstantOrder, Unsupported};
use crate::state_properties::{StateProperty, project};
use crate::{
    Annotations, Ballot, Coded, Context, DecodeError, Effects, Epoch, Footprint, Group, Inbox,
    InputOf, Instant, Outgoing, Process, Protocol, Randomness, Reader, Renamed, Renaming,
    RoundInput, RoundOutput, Rounds, SignatureScheme, SigningKey, Value, View, Writer,
};
use crate::{instant, opaque};

/// An event that triggers one of a process's handlers.
#[derive(Debug)]
pub enum HandlerEvent<P: Protocol> {
    /// The process boots, for the first time or after a crash.
    Boot,
    /// The process receives an input.
    Input(InputOf<P>),
    /// A message from the given sender arrives at the process.
    Message(Process, P::Message),
    /// The process's timer with this id fires.
    Timer(P::Timer),
}

/// The effect of one step on the global state, for checking state properties. Boots and crashes are
/// steps too.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Step<P: Protocol> {
    /// The message that the step consumed, with its sender.
    pub received: Option<(Process, P::Message)>,
    /// The messages that the step sent, with their receivers.
    pub sent: Vec<(Process, P::Message)>,
    /// The process state after the step; `None` if the process is down or Byzantine.
    pub state: Option<P>,
    /// The stable storage after the step; `None` if the process is Byzantine.
    pub stable: Option<P::Stable>,
    /// The rules that fired: bit k stands for rule k.
    pub rules: u64,
    /// The facts for each property, which [`Step::projected`] computes.
    pub facts: Vec<u64>,
}

impl<P: Protocol> Step<P> {
    /// Returns the boot step of a Byzantine process, whose state is hidden from properties.
    pub fn hidden() -> Self {
        let (received, sent, state, stable, rules, facts) = Default::default();
        Self { received, sent, state, stable, rules, facts }
    }

    /// Returns what the properties read of a step of `who`. Only this is observed.
    #[must_use]
    pub fn projected(mut self, who: Process, config: &P::Config) -> Self {
        let (properties, rules) = (P::properties(config), core::mem::take(&mut self.rules));
        if !properties.iter().any(StateProperty::reads_messages) {
            (self.received, self.sent) = (None, Vec::new());
        }
        self.facts = project(properties, (who, rules), &mut self.state, &mut self.stable);
        self
    }
}

impl<P: Protocol> Renamed for Step<P> {
    fn rename(&mut self, by: &Renaming) {
        self.received.rename(by);
        self.sent.rename(by);
        self.state.rename(by);
        self.stable.rename(by);
    }
}

/// Returns the signing key of a process. An engine gives each process its own key, and a traitor
/// the keys of all traitors.
pub fn signing_key(who: Process) -> SigningKey {
    SigningKey::of(who)
}

/// Creates the view (own id, group and configuration) that is passed to one process of a
/// synchronous run that ends after round `last`.
pub fn view<'a, C>(
    signing_key: &'a SigningKey,
    group: Group,
    config: &'a C,
    last: u16,
    annotations: &'a Annotations,
) -> View<'a, C> {
    View::of(signing_key, group, config, last, annotations)
}

/// Creates the context through which a handler sends, persists and sets timers during one step of
/// one process.
#[inline]
pub fn context<'a, P: Protocol>(
    who: (Process, Group, &'a P::Config),
    stable: &'a mut P::Stable,
    effects: &'a mut Effects<P>,
    oracle: &'a mut dyn Randomness,
    annotations: &'a Annotations,
) -> Context<'a, P> {
    Context::of(who, stable, effects, oracle, annotations)
}

/// Returns the permutation that maps the k-th process to `processes[k]` and the k-th value to
/// `values[k]`. It can rewrite signers, so protocols must not be able to construct one.
pub fn renaming(processes: Vec<Process>, values: Vec<Value>) -> Renaming {
    Renaming::of(processes, values)
}

/// Returns the renaming that subtracts `by` from every round; a negative `by` raises them.
pub fn round_shift(by: i64) -> Renaming {
    Renaming::lowered(by)
}

/// Returns the lowest non-zero round in the data to which `visit` applies the renaming. The data is
/// left unchanged.
pub fn lowest_round(visit: impl FnMut(&Renaming)) -> Option<u32> {
    Renaming::lowest(visit)
}

/// Returns the key of a ballot: a number that has the order of the ballots, and is 0 for the
/// default. Its low 16 bits are 1 more than the proposer's id, or 0 for an epoch. The other bits
/// are the round.
pub fn ballot_key(ballot: Ballot) -> u64 {
    ballot.key()
}

/// Returns the ballot that has a [key](ballot_key).
pub fn ballot_with_key(key: u64) -> Ballot {
    Ballot::from_key(key)
}

/// Returns the epoch that has the round of a ballot.
pub fn epoch_of(ballot: Ballot) -> Epoch {
    Epoch::new(ballot.round())
}

/// Returns the number of an epoch, which counts from 1.
pub fn epoch_number(epoch: Epoch) -> u32 {
    opaque::note_report_of_number();
    epoch.number()
}

/// Returns the renaming that replaces ballots and epochs by others. Each pair has the
/// [key](ballot_key) of one, and that of its replacement.
pub fn renumbering(keys: Vec<(u64, u64)>) -> Renaming {
    Renaming::renumbering(keys)
}

/// Returns the sorted keys of the ballots and epochs in the data to which `visit` applies the
/// renaming. The data is left unchanged.
pub fn ballots_in(visit: impl FnOnce(&Renaming)) -> Vec<u64> {
    Renaming::ballots(visit)
}

/// Compares the sorted [keys](ballot_key) of the ballots in an earlier and a later state, which
/// differ in nothing else. Returns the rounds by which the highest has risen, if the run between
/// them can repeat for ever. That run has asked for `draws` ballots.
///
/// Handlers only compare ballots, so each repetition is the same if their order is. That holds if
/// no ballot rises faster than a higher one, and no draws above a slower ballot can reach a faster
/// one.
pub fn ballot_shift(earlier: &[u64], later: &[u64], draws: u64, group: Group) -> Option<u32> {
    if earlier.len() != later.len() {
        return None;
    }

    // The default ballot is below all others, and never rises.
    let (mut lower_round, mut lower_shift) = (0, 0);
    for (before, after) in earlier.iter().zip(later) {
        let (round, owner) = (before >> 16, *before as u16);
        let shift = (after >> 16).checked_sub(round)?;
        let is_out_of_reach = shift > lower_shift && round > lower_round + draws.max(lower_shift);

        // An epoch has no proposer in its key, and its leaders take turns.
        let keeps_owner =
            owner == *after as u16 && (owner != 0 || shift.is_multiple_of(group.n.into()));
        if !keeps_owner || (shift != lower_shift && !is_out_of_reach) {
            return None;
        }
        (lower_round, lower_shift) = (round, shift);
    }
    u32::try_from(lower_shift).ok()
}

/// Returns the calls in the data to which `visit` applies the renaming, each as its caller and its
/// number. In the data, each number is replaced by its index in that list.
pub fn index_calls(visit: impl FnOnce(&Renaming)) -> Vec<(Process, u64)> {
    Renaming::index_calls(visit)
}

/// Returns the instant that is `ticks` after a variable of a search. With the variable 0, it is the
/// concrete instant at which a clock shows `ticks`.
pub fn instant(variable: u16, ticks: i64) -> Instant {
    Instant { variable, ticks }
}

/// Returns the variable and the ticks of an [`instant()`].
pub fn instant_parts(instant: Instant) -> (u16, i64) {
    (instant.variable, instant.ticks)
}

/// Returns the [parts](instant_parts) of each symbolic instant in the data to which `visit` applies
/// the renaming. In the data, the k-th of them becomes the variable `skipped + k`, without ticks.
pub fn index_instants(skipped: u16, visit: impl FnOnce(&Renaming)) -> Vec<(u16, i64)> {
    Renaming::index_instants(skipped, visit)
}

/// Runs code of a protocol, whose comparisons of symbolic instants `order` answers.
pub fn with_instant_order<T>(order: InstantOrder, code: impl FnOnce() -> T) -> (T, Unsupported) {
    instant::with_order(order, code)
}

/// Runs code of an engine within [`with_instant_order`], so that it compares instants as data.
pub fn with_instants_as_data<T>(code: impl FnOnce() -> T) -> T {
    instant::as_data(code)
}

/// Returns true if a datum holds a ballot or an epoch whose key is not among the sorted `keys`.
///
/// The ballots are found by hashing the datum. So if the keys come from [`ballots_in`], the result
/// tells whether a handwritten [`Renamed`] has left out a ballot.
pub fn has_other_ballots(datum: &impl Hash, keys: &[u64]) -> bool {
    opaque::hashed_ballots(datum).iter().any(|key| *key != 0 && keys.binary_search(key).is_err())
}

/// Returns true if there is an `Arc` in the data to which `visit` applies the renaming. The data
/// stays equal to what it was.
pub fn has_shared_parts(visit: impl FnOnce(&Renaming)) -> bool {
    Renaming::finds_sharing(visit)
}

/// Runs a handler without a [`Context`]. Returns true if the handler has printed, encoded or
/// reported a ballot, or has made one from a number.
pub fn run_with_opaque_ballots(handler: impl FnOnce()) -> bool {
    opaque::run_as_anonymous_handler(handler)
}

/// Returns the round that a process has reached, whether it reports a round or a ballot.
pub fn round_of<P: Protocol>(state: &P) -> u32 {
    state.round().max(state.ballot().round())
}

/// Executes one step of one process by calling the handler for the event. `state` is `None` before
/// boot.
///
/// If the annotations omit a rule (a mutant) and the step fires that rule, the step has no effect,
/// except that a boot still creates the process's state.
#[inline(always)]
pub fn step<P: Protocol>(
    who: (Process, Group, &P::Config),
    state: &mut Option<P>,
    occurrence: HandlerEvent<P>,
    stable: &mut P::Stable,
    effects: &mut Effects<P>,
    oracle: &mut dyn Randomness,
    annotations: &Annotations,
) {
    if annotations.omits_rule() {
        return step_omitting_rule(who, state, occurrence, stable, effects, oracle, annotations);
    }
    handle(who, state, occurrence, stable, effects, oracle, annotations);
}

/// Executes a step and undoes it if it fired the rule that the mutant omits.
#[cold]
#[inline(never)]
fn step_omitting_rule<P: Protocol>(
    who: (Process, Group, &P::Config),
    state: &mut Option<P>,
    occurrence: HandlerEvent<P>,
    stable: &mut P::Stable,
    effects: &mut Effects<P>,
    oracle: &mut dyn Randomness,
    annotations: &Annotations,
) {
    let omission = annotations.omitted_rule();
    let before = (state.clone(), stable.clone());
    handle(who, state, occurrence, stable, effects, oracle, annotations);
    if omission.is_some_and(|omission| annotations.followed(&omission)) {
        effects.clear();
        *stable = before.1;
        if before.0.is_some() {
            *state = before.0;
        }
    }
}

// Not inlined, so that each protocol has a single copy, into which its handlers can be inlined.
#[inline(never)]
fn handle<P: Protocol>(
    who: (Process, Group, &P::Config),
    state: &mut Option<P>,
    occurrence: HandlerEvent<P>,
    stable: &mut P::Stable,
    effects: &mut Effects<P>,
    oracle: &mut dyn Randomness,
    annotations: &Annotations,
) {
    let mut cx = context(who, stable, effects, oracle, annotations);
    let uses_numbers = opaque::run_as_handler(|| match (occurrence, state) {
        (HandlerEvent::Boot, state) => *state = Some(P::start(&mut cx)),
        (HandlerEvent::Input(input), Some(state)) => state.on_input(input, &mut cx),
        (HandlerEvent::Message(from, message), Some(state)) => {
            state.on_message(from, message, &mut cx);
        }
        (HandlerEvent::Timer(timer), Some(state)) => state.on_timer(timer, &mut cx),
        (_, None) => {}
    });
    if uses_numbers {
        annotations.extend(Footprint { uses_numbers, ..Footprint::default() });
    }
}

/// Returns the state of one process before round 1. See [`step`] for the effect of an omitted rule.
pub fn start<R: Rounds>(input: Option<RoundInput<R>>, view: &View<'_, R::Config>) -> R {
    let Some(omission) = view.annotations().omitted_rule() else { return R::start(input, view) };
    let state = R::start(input, view);
    if view.annotations().followed(&omission) {
        let state = R::start(None, view);
        view.annotations().followed(&omission);
        return state;
    }
    state
}

/// Returns the messages that one process sends in a round. See [`step`] for the effect of an
/// omitted rule.
#[inline]
pub fn send<R: Rounds>(state: &R, round: u16, view: &View<'_, R::Config>) -> Outgoing<R::Message> {
    let omission = view.annotations().omitted_rule();
    let outgoing = state.send(round, view);
    match omission {
        Some(omission) if view.annotations().followed(&omission) => Outgoing::Nothing,
        _ => outgoing,
    }
}

/// Delivers a round's messages to one process and returns its output. See [`step`] for the effect
/// of an omitted rule.
#[inline]
pub fn receive<R: Rounds>(
    state: &mut R,
    round: u16,
    inbox: &Inbox<'_, R::Message>,
    view: &View<'_, R::Config>,
) -> Option<RoundOutput<R>> {
    let Some(omission) = view.annotations().omitted_rule() else {
        return state.receive(round, inbox, view);
    };
    let before = state.clone();
    let output = state.receive(round, inbox, view);
    if view.annotations().followed(&omission) {
        *state = before;
        return None;
    }
    output
}

/// Appends the binary encoding of `datum` to `bytes`. Signed parts get real signatures if a
/// signature `scheme` is given.
pub fn encode<'a, T: Coded>(
    datum: &T,
    bytes: &'a mut Vec<u8>,
    scheme: Option<&'a mut dyn SignatureScheme>,
) {
    datum.encode(&mut Writer { bytes, scheme });
}

/// Decodes all of `bytes` as a `T`, for a protocol with configuration `config` in a group of `n`
/// processes.
///
/// Without a signature scheme, signatures are accepted unverified, so omit it only for trusted
/// input.
///
/// # Errors
/// If the bytes are not exactly one valid encoding.
pub fn decode_for<'a, P: Protocol, T: Coded>(
    config: &'a P::Config,
    bytes: &'a [u8],
    n: u16,
    scheme: Option<&'a mut dyn SignatureScheme>,
) -> Result<T, DecodeError> {
    let mut from = Reader { bytes, n, scheme, decoder: P::decoder(config) };
    T::decode(&mut from)
        .and_then(|datum| if from.is_empty() { Ok(datum) } else { Err(DecodeError) })
}

/// Decodes all of `bytes` as a `T` in a group of `n` processes. For type-erased data use
/// [`decode_for`].
///
/// # Errors
/// If the bytes are not exactly one valid encoding.
pub fn decode<'a, T: Coded>(
    bytes: &'a [u8],
    n: u16,
    scheme: Option<&'a mut dyn SignatureScheme>,
) -> Result<T, DecodeError> {
    let mut from = Reader { bytes, n, scheme, decoder: None };
    T::decode(&mut from)
        .and_then(|datum| if from.is_empty() { Ok(datum) } else { Err(DecodeError) })
}
