//! A configuration without its type.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::data::{Datum, Erased};
use super::guard::Additions;
use super::problem::{AnyLedger, AnyProblem};
use super::state::{AnyProtocol, typed};
use super::values::{AnyMessage, AnyRecord, AnyStable};
use crate::{Context, Decoder, Domain, Garbled, Group, Protocol, Reader, RecordOf, Requirement};

/// A configuration, which knows the protocol.
pub type AnyConfig = Erased<dyn ConfigRole>;

/// What can be asked of an [`AnyConfig`]: see the functions of [`Protocol`] that take one.
#[allow(missing_docs)]
pub trait ConfigRole: Datum {
    fn domain(&self) -> Domain;
    fn is_signed(&self) -> bool;
    fn has_past(&self) -> bool;
    fn is_round_invariant(&self) -> bool;
    fn additions(&self) -> &Additions;
    fn with(&self, additions: Additions) -> AnyConfig;
    fn blank(&self) -> AnyStable;
    fn ledger(&self, group: Group) -> AnyLedger;
    fn requirements(&self) -> Vec<Requirement<AnyProblem>>;
    fn start(&self, cx: &mut Context<'_, AnyProtocol>) -> AnyProtocol;
    fn decoder(&self) -> &dyn Decoder;
}

/// A configuration of one protocol.
struct Of<P: Protocol>(P::Config, Additions);

impl<P: Protocol> Debug for Of<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Protocol> Datum for Of<P> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn is_same(&self, other: &dyn Any) -> bool {
        self.0.is_same(other)
    }

    fn feed(&self, hasher: &mut dyn Hasher) {
        self.0.feed(hasher);
    }
}

impl<P: Protocol> ConfigRole for Of<P> {
    fn domain(&self) -> Domain {
        P::domain(&self.0)
    }

    fn is_signed(&self) -> bool {
        P::is_signed(&self.0)
    }

    fn has_past(&self) -> bool {
        P::has_past(&self.0)
    }

    fn is_round_invariant(&self) -> bool {
        P::is_round_invariant(&self.0)
    }

    fn additions(&self) -> &Additions {
        &self.1
    }

    fn with(&self, additions: Additions) -> AnyConfig {
        Erased(Arc::new(Self(self.0.clone(), additions)))
    }

    fn blank(&self) -> AnyStable {
        AnyStable::new(P::blank(&self.0))
    }

    fn ledger(&self, group: Group) -> AnyLedger {
        AnyLedger::of::<P::Problem>(P::ledger(&self.0, group))
    }

    fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        P::requirements(&self.0).into_iter().map(Requirement::of).collect()
    }

    fn start(&self, cx: &mut Context<'_, AnyProtocol>) -> AnyProtocol {
        AnyProtocol::new(typed::<P, _>(cx, P::start))
    }

    fn decoder(&self) -> &dyn Decoder {
        self
    }
}

impl<P: Protocol> Decoder for Of<P> {
    fn decode(&self, from: &mut Reader<'_>, place: &mut dyn Any) -> Result<(), Garbled> {
        let inner = P::decoder(&self.0);
        if let Some(place) = place.downcast_mut() {
            *place = Some(AnyMessage::new(from.with::<P::Message>(inner)?));
        } else if let Some(place) = place.downcast_mut() {
            *place = Some(AnyRecord::new(from.with::<RecordOf<P>>(inner)?));
        } else if let Some(place) = place.downcast_mut() {
            *place = Some(AnyStable::new(from.with::<P::Stable>(inner)?));
        }
        Ok(())
    }
}

impl AnyConfig {
    /// A configuration of a protocol, without its type.
    pub fn of<P: Protocol>(config: P::Config) -> Self {
        Self(Arc::new(Of::<P>(config, Additions::default())))
    }

    /// What an engine has added to it.
    pub fn additions(&self) -> &Additions {
        self.0.additions()
    }

    /// The same with these additions, in place of those that it has.
    #[must_use]
    pub fn with(&self, additions: Additions) -> Self {
        self.0.with(additions)
    }
}
