//! Type-erased state and configuration of a protocol in synchronous rounds.

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::coverage::{record_output, watch_state};
use super::data::{AnyData, DynData, Erased, impl_erased, impl_erased_bits};
use super::instrumentation::{Instrumentation, Panic};
use super::messages_and_storage::AnyMessage;
use super::problem::{AnyObservations, AnyOutput, AnyProblem};
use crate::{
    Bits, ByzantineView, DecodeError, Domain, ErasedDataDecoder, Field, Fields, Group, Inbox,
    LieSpace, Outgoing, Process, Reader, Reflect, Requirement, RoundInput, Rounds, TypedBroadcasts,
    View,
};

/// The type-erased state of one process of a protocol in synchronous rounds.
pub type AnyRounds = Erased<dyn DynRounds>;
/// The type-erased configuration of a protocol in synchronous rounds. It also identifies the
/// protocol.
pub type AnyRoundsConfig = Erased<dyn DynRoundsConfig>;

/// The `View` (own id, group and configuration) that is passed to a type-erased process in
/// synchronous rounds.
pub(super) type AnyView<'a> = View<'a, AnyRoundsConfig>;

/// Object-safe form of the send and receive methods of [`Rounds`], the trait of synchronous
/// protocols; backs [`AnyRounds`].
#[allow(missing_docs)]
pub trait DynRounds: DynData + Bits + Fields + Reflect {
    fn copy(&self) -> Arc<dyn DynRounds>;
    fn dyn_send(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage>;
    fn dyn_receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput>;
}

impl<R: Rounds> DynRounds for R {
    fn copy(&self) -> Arc<dyn DynRounds> {
        Arc::new(self.clone())
    }

    fn dyn_send(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage> {
        let typed = typed_view::<R>(view);
        let mut outgoing = self.send(round, &typed).map(AnyMessage::new);
        if let Outgoing::To(list) = &mut outgoing {
            list.sort_by_key(|(to, _)| *to);
        }
        outgoing
    }

    fn dyn_receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput> {
        let view = typed_view::<R>(view);
        let own: Vec<(Process, Option<R::Message>)> = inbox
            .own()
            .iter()
            .map(|(from, message)| (*from, message.as_ref().map(typed)))
            .collect();
        let common = inbox.typed().and_then(|all| all.downcast_ref::<Vec<Option<R::Message>>>());
        let converted: Vec<Option<R::Message>>;
        let common = match common {
            Some(common) => common,
            None => {
                converted =
                    inbox.common().iter().map(|message| message.as_ref().map(typed)).collect();
                &converted
            }
        };
        let receive = |state: &mut R| state.receive(round, &Inbox::new(common, &own), &view);
        let output = watch_state(view.coverage, self, receive);
        if let (Some(coverage), Some(output)) = (view.coverage, &output) {
            record_output::<R::Problem>(coverage, output);
        }
        output.map(AnyOutput::of::<R::Problem>)
    }
}

/// A process that has panicked sends nothing, and reports the panic in every round.
impl DynRounds for Panic {
    fn copy(&self) -> Arc<dyn DynRounds> {
        Arc::new(self.clone())
    }

    fn dyn_send(&self, _: u16, _: &AnyView<'_>) -> Outgoing<AnyMessage> {
        Outgoing::Nothing
    }

    fn dyn_receive(
        &mut self,
        _: u16,
        _: &Inbox<'_, AnyMessage>,
        _: &AnyView<'_>,
    ) -> Option<AnyOutput> {
        Some(self.output())
    }
}

/// Checks, if panics are caught, that at most one message goes to each process and none outside the
/// group. If the instrumentation drops misaddressed messages, they are removed instead.
pub(super) fn check_outgoing(
    mut outgoing: Outgoing<AnyMessage>,
    view: &AnyView<'_>,
) -> Result<Outgoing<AnyMessage>, Panic> {
    let additions = view.config.additions();
    if let (Outgoing::To(list), Some(_)) = (&mut outgoing, additions.catch) {
        additions.check_receivers(view.group, list.iter().map(|(to, _)| *to))?;
        list.retain(|(to, _)| to.0 < view.group.n);
        if let Some(pair) = list.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(Panic(format!("sends two messages to {} in one round", pair[0].0)));
        }
    }
    Ok(outgoing)
}

/// Returns the view that the concrete protocol `R` gets.
fn typed_view<'a, R: Rounds>(view: &'a AnyView<'_>) -> View<'a, R::Config> {
    let mut typed = view.part(view.config.get::<R::Config>(), 0, view.last);
    typed.coverage = view.config.additions().coverage_of(view.annotations());
    typed
}

/// Downcasts and clones a message.
fn typed<M: Clone + 'static>(message: &AnyMessage) -> M {
    message.get::<M>().clone()
}

impl_erased!(DynRounds);

impl AnyRounds {
    /// Erases the type of a process state.
    pub fn new<R: Rounds>(process: R) -> Self {
        Self(Arc::new(process))
    }
}

impl_erased_bits!(AnyRounds);

impl Fields for AnyRounds {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.0.fields(each);
    }

    fn retain(&mut self, is_read: &dyn Fn(&str) -> bool) {
        self.change().retain(is_read);
    }
}

/// Object-safe form of the functions of [`Rounds`] that take a configuration; backs
/// [`AnyRoundsConfig`].
#[allow(missing_docs)]
pub trait DynRoundsConfig: DynData {
    fn rounds(&self, group: Group) -> u16;
    fn domain(&self) -> Domain;
    fn deadline(&self, group: Group, failures: u16) -> u16;
    fn alike(&self, a: Process, b: Process, group: Group) -> bool;
    fn is_signed(&self) -> bool;
    fn is_anonymous(&self) -> bool;
    fn check_symmetry(&self, must_stop: &dyn Fn() -> bool) -> Option<bool>;
    fn additions(&self) -> &Instrumentation;
    fn with(&self, additions: Instrumentation) -> AnyRoundsConfig;
    fn observations(&self, group: Group) -> AnyObservations;
    fn requirements(&self) -> Vec<Requirement<AnyProblem>>;
    fn start(&self, input: Option<&AnyData>, view: &AnyView<'_>) -> AnyRounds;
    fn gather(&self, common: &[Option<AnyMessage>]) -> TypedBroadcasts;
    fn decoder(&self) -> &dyn ErasedDataDecoder;
    fn lie_space<'a>(
        &'a self,
        liar: ByzantineView<'a, AnyRounds>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, AnyMessage>;
}

/// The configuration of the concrete synchronous protocol `R`, together with the invariants and
/// panic handling that the model checker or simulator attaches to it.
struct TypedRoundsConfig<R: Rounds>(R::Config, Instrumentation);

impl<R: Rounds> Debug for TypedRoundsConfig<R> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<R: Rounds> DynData for TypedRoundsConfig<R> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn dyn_eq(&self, other: &dyn Any) -> bool {
        self.0.dyn_eq(other)
    }

    fn dyn_hash(&self, hasher: &mut dyn Hasher) {
        self.0.dyn_hash(hasher);
    }
}

impl<R: Rounds> DynRoundsConfig for TypedRoundsConfig<R> {
    fn rounds(&self, group: Group) -> u16 {
        R::rounds(group, &self.0)
    }

    fn domain(&self) -> Domain {
        R::domain(&self.0)
    }

    fn deadline(&self, group: Group, failures: u16) -> u16 {
        R::deadline(group, &self.0, failures)
    }

    fn alike(&self, a: Process, b: Process, group: Group) -> bool {
        R::are_symmetric(a, b, group, &self.0)
    }

    fn is_signed(&self) -> bool {
        R::is_signed(&self.0)
    }

    fn is_anonymous(&self) -> bool {
        R::is_anonymous(&self.0)
    }

    fn check_symmetry(&self, must_stop: &dyn Fn() -> bool) -> Option<bool> {
        R::check_symmetry(&self.0, must_stop)
    }

    fn additions(&self) -> &Instrumentation {
        &self.1
    }

    fn with(&self, additions: Instrumentation) -> AnyRoundsConfig {
        Erased(Arc::new(Self(self.0.clone(), additions)))
    }

    fn observations(&self, group: Group) -> AnyObservations {
        AnyObservations::of::<R::Problem>(R::observations(&self.0, group))
    }

    fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        R::requirements(&self.0).into_iter().map(Requirement::of).collect()
    }

    fn start(&self, input: Option<&AnyData>, view: &AnyView<'_>) -> AnyRounds {
        let input = input.map(|input| input.get::<RoundInput<R>>().clone());
        AnyRounds::new(R::start(input, &typed_view::<R>(view)))
    }

    fn gather(&self, common: &[Option<AnyMessage>]) -> TypedBroadcasts {
        let all = common.iter().map(|message| message.as_ref().map(typed::<R::Message>));
        Some(Box::new(all.collect::<Vec<_>>()))
    }

    fn decoder(&self) -> &dyn ErasedDataDecoder {
        self
    }

    fn lie_space<'a>(
        &'a self,
        liar: ByzantineView<'a, AnyRounds>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, AnyMessage> {
        let ByzantineView { me, group, last, keys, .. } = liar;
        let config = &self.0;
        if liar.received.is_empty() {
            let liar = ByzantineView { me, group, config, last, keys, received: &[] };
            return R::lies(liar, round, to).map(AnyMessage::new);
        }
        // The typed lie space borrows the messages that the traitors received, so it is rebuilt for
        // each lie.
        let seen: Vec<R::Message> = liar.received.iter().map(typed).collect();
        let (digits, silence) = {
            let lie_space = R::lies(
                ByzantineView { me, group, config, last, keys, received: &seen },
                round,
                to,
            );
            if lie_space.size() == Some(0) {
                return LieSpace::none();
            }
            (lie_space.radices().to_vec(), lie_space.includes_silence())
        };
        let lie_space = LieSpace::mixed_radix(digits, move |index| {
            let liar = ByzantineView { me, group, config, last, keys, received: &seen };
            let lie = R::lies(liar, round, to).lie(index);
            AnyMessage::new(lie.expect("the index comes from this lie space"))
        });
        if silence { lie_space.with_silence() } else { lie_space }
    }
}

impl<R: Rounds> ErasedDataDecoder for TypedRoundsConfig<R> {
    /// Decodes a message, the only encoded data in synchronous rounds, which have no stable
    /// storage.
    fn decode(&self, from: &mut Reader<'_>, slot: &mut dyn Any) -> Result<(), DecodeError> {
        if let Some(slot) = slot.downcast_mut() {
            *slot = Some(AnyMessage::new(from.with_decoder::<R::Message>(R::decoder(&self.0))?));
        }
        Ok(())
    }
}

impl AnyRoundsConfig {
    /// Erases the type of a configuration of protocol `R`.
    pub fn of<R: Rounds>(config: R::Config) -> Self {
        Self(Arc::new(TypedRoundsConfig::<R>(config, Instrumentation::default())))
    }

    /// Returns the instrumentation (state properties, Byzantine messages and panic handling) that
    /// the model checker or simulator has attached to this configuration.
    pub fn additions(&self) -> &Instrumentation {
        self.0.additions()
    }

    /// Returns a copy of this protocol configuration with `additions` as its instrumentation (state
    /// properties, Byzantine messages and panic handling).
    #[must_use]
    pub fn with(&self, additions: Instrumentation) -> Self {
        self.0.with(additions)
    }
}
