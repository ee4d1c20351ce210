//! Protocol composition: running one protocol as a sub-protocol of another.

use alloc::vec::Vec;
use core::fmt::{self, Debug};

use crate::{Context, Effects, OutputOf, Protocol, RecordOf, TimerCommand};

impl<P: Protocol> Context<'_, P> {
    /// Runs a handler of a sub-protocol and returns its outputs.
    ///
    /// `part` maps the sub-protocol's records, messages and timers to those of the enclosing
    /// protocol. `rule_offset` is the number of rules that precede the sub-protocol's in the rule
    /// list.
    pub fn part<Q: Protocol>(
        &mut self,
        part: &SubProtocol<'_, P, Q>,
        rule_offset: usize,
        handler: impl FnOnce(&mut Context<'_, Q>),
    ) -> Vec<OutputOf<Q>> {
        let mut effects = Effects::<Q>::default();
        let mut stable = (part.stable)(self.stable);
        handler(&mut Context {
            me: self.me,
            group: self.group,
            config: part.config,
            stable: &mut stable,
            effects: &mut effects,
            randomness: self.randomness,
            annotations: self.annotations,
            first_rule: self.first_rule + rule_offset as u32,
            coverage: self.coverage,
        });
        for record in effects.records.drain(..) {
            self.persist((part.record)(record));
        }
        self.effects.sends.extend(effects.sends.drain(..).map(|(to, m)| (to, (part.message)(m))));
        self.effects.timers.extend(effects.timers.drain(..).map(|command| match command {
            TimerCommand::Set(timer, ticks) => TimerCommand::Set((part.timer)(timer), ticks),
            TimerCommand::Cancel(timer) => TimerCommand::Cancel((part.timer)(timer)),
        }));
        core::mem::take(&mut effects.outputs)
    }
}

/// The embedding of a sub-protocol `Q` in a protocol `P`: its configuration, storage, messages and
/// timers.
pub struct SubProtocol<'a, P: Protocol, Q: Protocol> {
    /// The sub-protocol's configuration.
    pub config: &'a Q::Config,
    /// Extracts the sub-protocol's stable storage from that of the enclosing protocol.
    pub stable: &'a dyn Fn(&P::Stable) -> Q::Stable,
    /// Wraps a record of the sub-protocol as one of the enclosing protocol.
    pub record: &'a dyn Fn(RecordOf<Q>) -> RecordOf<P>,
    /// Wraps a message of the sub-protocol as one of the enclosing protocol.
    pub message: &'a dyn Fn(Q::Message) -> P::Message,
    /// Wraps a timer id of the sub-protocol as one of the enclosing protocol.
    pub timer: &'a dyn Fn(Q::Timer) -> P::Timer,
}

impl<P: Protocol, Q: Protocol> Debug for SubProtocol<'_, P, Q> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "SubProtocol({:?})", self.config)
    }
}
