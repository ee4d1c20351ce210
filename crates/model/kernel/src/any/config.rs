//! Type-erased configuration of a message-passing protocol.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::data::{DynData, Erased};
use super::instrumentation::Instrumentation;
use super::messages_and_storage::{AnyMessage, AnyRecord, AnyStable};
use super::problem::{AnyObservations, AnyProblem};
use super::process_state::{AnyProtocol, record, typed, update_actions};
use crate::{
    Ballot, Context, CoveragePoint, DecodeError, Domain, ErasedDataDecoder, Group, Lemma, Process,
    Protocol, Reader, RecordOf, Reflect, Requirement, Snapshot, Variable,
};

/// A type-erased protocol configuration. It also identifies the concrete protocol.
pub type AnyConfig = Erased<dyn DynConfig>;

type AnySnapshot = Snapshot<AnyProtocol>;

fn downcast<P: Protocol>((state, stable): &AnySnapshot) -> Snapshot<P> {
    (state.get::<P>().clone(), stable.get::<P::Stable>().clone())
}

/// Object-safe form of the functions of [`Protocol`] that take a configuration; backs
/// [`AnyConfig`].
#[allow(missing_docs)]
pub trait DynConfig: DynData {
    fn domain(&self) -> Domain;
    fn is_signed(&self) -> bool;
    fn has_past(&self) -> bool;
    fn is_round_invariant(&self) -> bool;
    fn has_footprints(&self) -> bool;
    fn makes_calls(&self) -> bool;
    fn lemmas(&self) -> Vec<Lemma<AnyProtocol>>;
    fn variables(&self, me: Process) -> Vec<Variable>;
    fn retain_entries(&self, process: &mut AnySnapshot, is_kept: &dyn Fn(Ballot) -> bool);
    fn copy_variables(&self, variables: u64, from: &AnySnapshot, to: &mut AnySnapshot);
    fn additions(&self) -> &Instrumentation;
    fn with(&self, additions: Instrumentation) -> AnyConfig;
    fn blank(&self) -> AnyStable;
    fn observations(&self, group: Group) -> AnyObservations;
    fn requirements(&self) -> Vec<Requirement<AnyProblem>>;
    fn start(&self, cx: &mut Context<'_, AnyProtocol>) -> AnyProtocol;
    fn decoder(&self) -> &dyn ErasedDataDecoder;
}

/// The configuration of the concrete protocol `P`, together with the invariants and panic handling
/// that the model checker or simulator attaches to it.
struct TypedConfig<P: Protocol>(P::Config, Instrumentation);

impl<P: Protocol> Debug for TypedConfig<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Protocol> DynData for TypedConfig<P> {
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

impl<P: Protocol> DynConfig for TypedConfig<P> {
    fn domain(&self) -> Domain {
        P::domain(&self.0)
    }

    fn is_signed(&self) -> bool {
        P::is_signed(&self.0)
    }

    fn has_past(&self) -> bool {
        P::has_obsolete_messages(&self.0)
    }

    fn is_round_invariant(&self) -> bool {
        P::is_round_invariant(&self.0)
    }

    fn has_footprints(&self) -> bool {
        P::has_footprints(&self.0)
    }

    fn makes_calls(&self) -> bool {
        P::makes_calls(&self.0)
    }

    fn lemmas(&self) -> Vec<Lemma<AnyProtocol>> {
        let erased = |Lemma { text, holds }: Lemma<P>| {
            Lemma::new(text, move |all: &[AnySnapshot], group| {
                holds(&Vec::from_iter(all.iter().map(downcast::<P>)), group)
            })
        };
        P::lemmas(&self.0).into_iter().map(erased).collect()
    }

    fn variables(&self, me: Process) -> Vec<Variable> {
        P::variables(&self.0, me)
    }

    fn retain_entries(&self, process: &mut AnySnapshot, is_kept: &dyn Fn(Ballot) -> bool) {
        if !process.0.0.as_any().is::<P>() {
            return;
        }

        let mut typed = downcast::<P>(process);
        P::retain_entries(&self.0, &mut typed, is_kept);
        *process = (AnyProtocol::new(typed.0), AnyStable::new(typed.1));
    }

    fn copy_variables(&self, variables: u64, from: &AnySnapshot, to: &mut AnySnapshot) {
        // A process that has panicked has no variables, and stays as it is.
        if !from.0.0.as_any().is::<P>() || !to.0.0.as_any().is::<P>() {
            return;
        }

        let mut typed = downcast::<P>(to);
        P::copy_variables(&self.0, variables, &downcast::<P>(from), &mut typed);
        *to = (AnyProtocol::new(typed.0), AnyStable::new(typed.1));
    }

    fn additions(&self) -> &Instrumentation {
        &self.1
    }

    fn with(&self, additions: Instrumentation) -> AnyConfig {
        Erased(Arc::new(Self(self.0.clone(), additions)))
    }

    fn blank(&self) -> AnyStable {
        AnyStable::new(P::initial_stable(&self.0))
    }

    fn observations(&self, group: Group) -> AnyObservations {
        AnyObservations::of::<P::Problem>(P::observations(&self.0, group))
    }

    fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        P::requirements(&self.0).into_iter().map(Requirement::of).collect()
    }

    fn start(&self, cx: &mut Context<'_, AnyProtocol>) -> AnyProtocol {
        record(cx, CoveragePoint::Boot(P::Timer::data_type()));
        let (state, actions) = typed::<P, _>(cx, |cx| {
            let state = P::start(cx);
            let actions = state.actions(cx);
            (state, actions)
        });
        update_actions(cx, &[], &actions);
        AnyProtocol::new(state)
    }

    fn decoder(&self) -> &dyn ErasedDataDecoder {
        self
    }
}

impl<P: Protocol> ErasedDataDecoder for TypedConfig<P> {
    fn decode(&self, from: &mut Reader<'_>, slot: &mut dyn Any) -> Result<(), DecodeError> {
        let inner = P::decoder(&self.0);
        if let Some(slot) = slot.downcast_mut() {
            *slot = Some(AnyMessage::new(from.with_decoder::<P::Message>(inner)?));
        } else if let Some(slot) = slot.downcast_mut() {
            *slot = Some(AnyRecord::new(from.with_decoder::<RecordOf<P>>(inner)?));
        } else if let Some(slot) = slot.downcast_mut() {
            *slot = Some(AnyStable::new(from.with_decoder::<P::Stable>(inner)?));
        }
        Ok(())
    }
}

impl AnyConfig {
    /// Erases the type of a configuration of protocol `P`.
    pub fn of<P: Protocol>(config: P::Config) -> Self {
        Self(Arc::new(TypedConfig::<P>(config, Instrumentation::default())))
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
