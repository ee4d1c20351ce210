//! A protocol that runs as a part of another.

use alloc::vec::Vec;
use core::fmt::{self, Debug};

use crate::{Context, Effects, OutputOf, Protocol, RecordOf, TimerAsk};

impl<P: Protocol> Context<'_, P> {
    /// Runs a handler of a protocol that is a part of this one, and returns what it handed out.
    ///
    /// `part` says how the part's border maps into ours; `after` is how many of our rules stand
    /// before the part's in the list of rules.
    pub fn part<Q: Protocol>(
        &mut self,
        part: &Part<'_, P, Q>,
        after: usize,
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
            oracle: self.oracle,
            margin: self.margin,
            first_rule: self.first_rule + after as u32,
        });
        for record in effects.records.drain(..) {
            self.persist((part.record)(record));
        }
        self.effects.sends.extend(effects.sends.drain(..).map(|(to, m)| (to, (part.message)(m))));
        self.effects.timers.extend(effects.timers.drain(..).map(|ask| match ask {
            TimerAsk::Set(timer, ticks) => TimerAsk::Set((part.timer)(timer), ticks),
            TimerAsk::Cancel(timer) => TimerAsk::Cancel((part.timer)(timer)),
        }));
        core::mem::take(&mut effects.outputs)
    }
}

/// How a protocol `Q` that runs as a part of `P` maps into it.
pub struct Part<'a, P: Protocol, Q: Protocol> {
    /// The part's configuration.
    pub config: &'a Q::Config,
    /// The part's share of what survives a crash.
    pub stable: &'a dyn Fn(&P::Stable) -> Q::Stable,
    /// A record of the part, as one of ours.
    pub record: &'a dyn Fn(RecordOf<Q>) -> RecordOf<P>,
    /// A message of the part, as one of ours.
    pub message: &'a dyn Fn(Q::Message) -> P::Message,
    /// A timer of the part, as one of ours.
    pub timer: &'a dyn Fn(Q::Timer) -> P::Timer,
}

impl<P: Protocol, Q: Protocol> Debug for Part<'_, P, Q> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Part({:?})", self.config)
    }
}
