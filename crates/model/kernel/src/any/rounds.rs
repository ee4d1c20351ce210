//! A process of a synchronous protocol without its type.

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::data::{AnyDatum, Datum, Erased, bits_of_role, role};
use super::guard::{Additions, Panic};
use super::problem::{AnyLedger, AnyOutput, AnyProblem};
use super::values::AnyMessage;
use crate::{
    Bits, Decoder, Domain, Fields, Garbled, Gathered, Group, Inbox, Liar, Outgoing, Process,
    Reader, Requirement, RoundInput, Rounds, View, Vocabulary,
};

/// One process of some synchronous protocol.
pub type AnyRounds = Erased<dyn RoundsRole>;
/// The configuration of a synchronous protocol, which knows the protocol.
pub type AnyRoundsConfig = Erased<dyn RoundsConfigRole>;

/// The view of a process without its type.
pub(super) type AnyView<'a> = View<'a, AnyRoundsConfig>;

/// What can be done with an [`AnyRounds`]: see [`Rounds`].
#[allow(missing_docs)]
pub trait RoundsRole: Datum + Bits + Fields {
    fn copy(&self) -> Arc<dyn RoundsRole>;
    fn says(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage>;
    fn hears(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput>;
}

impl<R: Rounds> RoundsRole for R {
    fn copy(&self) -> Arc<dyn RoundsRole> {
        Arc::new(self.clone())
    }

    fn says(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage> {
        let typed = view.part(view.config.get::<R::Config>(), 0, view.last);
        let mut outgoing = self.send(round, &typed).map(AnyMessage::new);
        if let Outgoing::To(list) = &mut outgoing {
            list.sort_by_key(|(to, _)| *to);
        }
        outgoing
    }

    fn hears(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput> {
        let view = view.part(view.config.get::<R::Config>(), 0, view.last);
        let own: Vec<(Process, Option<R::Message>)> =
            inbox.own().iter().map(|(from, said)| (*from, said.as_ref().map(typed))).collect();
        let common = inbox.typed().and_then(|all| all.downcast_ref::<Vec<Option<R::Message>>>());
        let made: Vec<Option<R::Message>>;
        let common = match common {
            Some(common) => common,
            None => {
                made = inbox.common().iter().map(|said| said.as_ref().map(typed)).collect();
                &made
            }
        };
        let output = self.receive(round, &Inbox::new(common, &own), &view);
        output.map(AnyOutput::of::<R::Problem>)
    }
}

/// A process that has panicked sends nothing, and reports the panic in every round.
impl RoundsRole for Panic {
    fn copy(&self) -> Arc<dyn RoundsRole> {
        Arc::new(self.clone())
    }

    fn says(&self, _: u16, _: &AnyView<'_>) -> Outgoing<AnyMessage> {
        Outgoing::Nothing
    }

    fn hears(&mut self, _: u16, _: &Inbox<'_, AnyMessage>, _: &AnyView<'_>) -> Option<AnyOutput> {
        Some(self.output())
    }
}

/// Checks that a guarded process sends at most one message to each process, and none to others.
pub(super) fn checked(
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

/// A message with its type.
fn typed<M: Clone + 'static>(message: &AnyMessage) -> M {
    message.get::<M>().clone()
}

role!(RoundsRole);

impl AnyRounds {
    /// A process without its type.
    pub fn new<R: Rounds>(process: R) -> Self {
        Self(Arc::new(process))
    }
}

bits_of_role!(AnyRounds);

impl Fields for AnyRounds {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Debug)) {
        self.0.fields(each);
    }
}

/// What can be asked of an [`AnyRoundsConfig`]: see the functions of [`Rounds`] that take one.
#[allow(missing_docs)]
pub trait RoundsConfigRole: Datum {
    fn rounds(&self, group: Group) -> u16;
    fn domain(&self) -> Domain;
    fn deadline(&self, group: Group, failures: u16) -> u16;
    fn alike(&self, a: Process, b: Process, group: Group) -> bool;
    fn is_signed(&self) -> bool;
    fn is_anonymous(&self) -> bool;
    fn additions(&self) -> &Additions;
    fn with(&self, additions: Additions) -> AnyRoundsConfig;
    fn ledger(&self, group: Group) -> AnyLedger;
    fn requirements(&self) -> Vec<Requirement<AnyProblem>>;
    fn start(&self, input: Option<&AnyDatum>, view: &AnyView<'_>) -> AnyRounds;
    fn gather(&self, common: &[Option<AnyMessage>]) -> Gathered;
    fn decoder(&self) -> &dyn Decoder;
    fn words<'a>(
        &'a self,
        liar: Liar<'a, AnyRounds>,
        round: u16,
        to: Process,
    ) -> Vocabulary<'a, AnyMessage>;
}

/// A configuration of one protocol.
struct Of<R: Rounds>(R::Config, Additions);

impl<R: Rounds> Debug for Of<R> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<R: Rounds> Datum for Of<R> {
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

impl<R: Rounds> RoundsConfigRole for Of<R> {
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
        R::alike(a, b, group, &self.0)
    }

    fn is_signed(&self) -> bool {
        R::is_signed(&self.0)
    }

    fn is_anonymous(&self) -> bool {
        R::is_anonymous(&self.0)
    }

    fn additions(&self) -> &Additions {
        &self.1
    }

    fn with(&self, additions: Additions) -> AnyRoundsConfig {
        Erased(Arc::new(Self(self.0.clone(), additions)))
    }

    fn ledger(&self, group: Group) -> AnyLedger {
        AnyLedger::of::<R::Problem>(R::ledger(&self.0, group))
    }

    fn requirements(&self) -> Vec<Requirement<AnyProblem>> {
        R::requirements(&self.0).into_iter().map(Requirement::of).collect()
    }

    fn start(&self, input: Option<&AnyDatum>, view: &AnyView<'_>) -> AnyRounds {
        let input = input.map(|input| input.get::<RoundInput<R>>().clone());
        AnyRounds::new(R::start(input, &view.part(&self.0, 0, view.last)))
    }

    fn gather(&self, common: &[Option<AnyMessage>]) -> Gathered {
        let all = common.iter().map(|said| said.as_ref().map(typed::<R::Message>));
        Some(Box::new(all.collect::<Vec<_>>()))
    }

    fn decoder(&self) -> &dyn Decoder {
        self
    }

    fn words<'a>(
        &'a self,
        liar: Liar<'a, AnyRounds>,
        round: u16,
        to: Process,
    ) -> Vocabulary<'a, AnyMessage> {
        let Liar { me, group, last, pens, .. } = liar;
        let config = &self.0;
        if liar.seen.is_empty() {
            let liar = Liar { me, group, config, last, pens, seen: &[] };
            return R::vocabulary(liar, round, to).map(AnyMessage::new);
        }
        // The words borrow what traitors were sent, so they are made anew each time.
        let seen: Vec<R::Message> = liar.seen.iter().map(typed).collect();
        let (digits, silence) = {
            let words =
                R::vocabulary(Liar { me, group, config, last, pens, seen: &seen }, round, to);
            if words.size() == Some(0) {
                return Vocabulary::none();
            }
            (words.digits().to_vec(), words.silence_is_a_word())
        };
        let words = Vocabulary::odometer(digits, move |reading| {
            let liar = Liar { me, group, config, last, pens, seen: &seen };
            let word = R::vocabulary(liar, round, to).word(reading);
            AnyMessage::new(word.expect("the reading fits the digits of this very vocabulary"))
        });
        if silence { words.with_silence() } else { words }
    }
}

impl<R: Rounds> Decoder for Of<R> {
    /// Reads a message: in rounds there is nothing else, since nothing survives a crash.
    fn decode(&self, from: &mut Reader<'_>, place: &mut dyn Any) -> Result<(), Garbled> {
        if let Some(place) = place.downcast_mut() {
            *place = Some(AnyMessage::new(from.with::<R::Message>(R::decoder(&self.0))?));
        }
        Ok(())
    }
}

impl AnyRoundsConfig {
    /// A configuration of a protocol, without its type.
    pub fn of<R: Rounds>(config: R::Config) -> Self {
        Self(Arc::new(Of::<R>(config, Additions::default())))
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
