//! A FloodSet test protocol: broadcast all known values for f+1 rounds, then decide the minimum.

use std::collections::BTreeSet;

use quorate_kernel::{
    Bits, Data, Domain, Group, Inbox, Outgoing, Renamed, Rounds, Value, View, rules,
};
use quorate_problems::Consensus;

rules! {
    FLOOD = "1": "send every value known to all";
    DECIDE = "2": "after the last round decide the smallest value";
}

/// The state of a FloodSet process: the values that it knows, initially only its input, if any.
#[derive(Clone, Data)]
pub(crate) struct FloodSetProcess {
    pub(crate) known: BTreeSet<Value>,
}

#[derive(Clone, Data)]
#[data(except(Bits, Renamed))]
pub(crate) struct KnownValuesMessage(pub(crate) BTreeSet<Value>);

impl Renamed for KnownValuesMessage {}

impl Bits for KnownValuesMessage {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl Rounds for FloodSetProcess {
    type Problem = Consensus;
    type Config = ();
    type Message = KnownValuesMessage;

    fn rounds(group: Group, (): &()) -> u16 {
        group.f + 1
    }

    fn domain((): &()) -> Domain {
        Domain { size: 16 }
    }

    fn start(input: Option<Value>, _: &View<'_, ()>) -> Self {
        Self { known: input.into_iter().collect() }
    }

    fn send(&self, round: u16, view: &View<'_, ()>) -> Outgoing<KnownValuesMessage> {
        view.cite(FLOOD);
        let known = KnownValuesMessage(self.known.clone());
        // Alternate between the two forms of `Outgoing`, so that both are tested.
        if round.is_multiple_of(2) {
            Outgoing::To(view.group.processes().map(|to| (to, known.clone())).collect())
        } else {
            Outgoing::All(known)
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, KnownValuesMessage>,
        view: &View<'_, ()>,
    ) -> Option<Value> {
        for (_, KnownValuesMessage(values)) in inbox.iter() {
            self.known.extend(values);
        }
        if round < view.last {
            return None;
        }
        view.cite(DECIDE);
        Some(self.known.first().copied().unwrap_or(Value::BOTTOM))
    }
}
