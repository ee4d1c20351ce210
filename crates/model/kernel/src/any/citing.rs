//! Lets a property in synchronous rounds read the rules that a process has just fired.

use alloc::sync::Arc;

use super::data::Erased;
use super::messages_and_storage::AnyMessage;
use super::problem::AnyOutput;
use super::rounds::{AnyRounds, AnyView, DynRounds};
use crate::{Bits, Domain, Field, Fields, Inbox, Outgoing, Reflect, Renamed, Renaming};

/// The state of a process, with those rules of its last round that a property reads.
#[derive(Clone, PartialEq, Eq, Hash, Reflect)]
pub(super) struct Citing {
    state: AnyRounds,
    rules: u64,
}

fn rules_read(view: &AnyView<'_>) -> u64 {
    let facts = view.config.additions().properties.iter().filter_map(|property| property.facts());
    facts.fold(0, |all, facts| all | facts.rules())
}

impl Citing {
    /// Starts a process, and wraps its state if a property reads rules.
    pub(super) fn start(view: &AnyView<'_>, start: impl FnOnce() -> AnyRounds) -> AnyRounds {
        let (read, mut state) = (rules_read(view), None);
        let rules = read & view.annotations().cited_by(true, || state = Some(start()));
        let state = state.expect("the closure has run");
        if read == 0 { state } else { Erased(Arc::new(Self { state, rules })) }
    }

    /// Returns the protocol's own state, and the rules.
    pub(super) fn split(state: &AnyRounds) -> (AnyRounds, u64) {
        let citing = state.0.as_any().downcast_ref::<Self>();
        citing.map_or_else(|| (state.clone(), 0), |citing| (citing.state.clone(), citing.rules))
    }
}

impl DynRounds for Citing {
    fn copy(&self) -> Arc<dyn DynRounds> {
        Arc::new(self.clone())
    }

    fn dyn_send(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage> {
        self.state.0.dyn_send(round, view)
    }

    fn dyn_receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput> {
        // Sending cannot change the state, so it is repeated here for its rules.
        let sent = view.annotations().cited_by(false, || drop(self.dyn_send(round, view)));
        let mut output = None;
        let receive = || output = self.state.change().dyn_receive(round, inbox, view);
        self.rules = rules_read(view) & (sent | view.annotations().cited_by(true, receive));
        output
    }
}

impl Renamed for Citing {
    fn rename(&mut self, by: &Renaming) {
        self.state.rename(by);
    }
}

impl Fields for Citing {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.state.fields(each);
    }
}

impl Bits for Citing {
    fn bits(&self, domain: Domain) -> u32 {
        self.state.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.state.flip(bit, domain);
    }
}
