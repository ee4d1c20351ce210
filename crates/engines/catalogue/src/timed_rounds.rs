//! Runs a round-based protocol over message passing with bounded delays, by simulating rounds with
//! timers.

use quorate_kernel::any::{AnyConfig, AnyData, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{
    Cost, Group, Lockstep, LockstepConfig, Request, Rounds, Setup, TailProbability, Value,
};

use crate::configured_protocol::ConfiguredProtocol;
use crate::rounds::ConfiguredRounds;

/// A round-based protocol whose rounds are driven by timers.
struct TimerDrivenRounds {
    protocol: Box<dyn ConfiguredRounds>,
    config: LockstepConfig<AnyRoundsConfig>,
    any: AnyConfig,
}

/// Drives the rounds of a configured protocol by timers.
pub(crate) fn with_timers(
    setup: &Setup,
    protocol: Box<dyn ConfiguredRounds>,
) -> Box<dyn ConfiguredProtocol> {
    let rounds = protocol.config().clone();
    let last = setup.rounds.unwrap_or_else(|| AnyRounds::rounds(setup.group, &rounds));
    // A message may take the full delay bound, so a round lasts one tick longer.
    let config = LockstepConfig { rounds, round_ticks: setup.delay_ticks + 1, last };
    let any = AnyConfig::of::<Lockstep<AnyRounds>>(config.clone());
    Box::new(TimerDrivenRounds { protocol, config, any })
}

impl ConfiguredProtocol for TimerDrivenRounds {
    fn config(&self) -> &AnyConfig {
        &self.any
    }

    fn requests(&self, _: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyData>> {
        // Wrapped twice: the outer datum is the adapter's input, the inner one the round-based
        // protocol's.
        let given = |value: Value| AnyData::new(AnyData::new(value));
        Request::at_start(inputs.iter().map(|input| input.map(given)))
    }

    fn recovery_ticks(&self, _: Group) -> u64 {
        (u64::from(self.config.last) + 1) * self.config.round_ticks
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        self.protocol.cost(group, inputs)
    }

    fn deadline_ticks(&self, _: Group) -> Option<u64> {
        None
    }

    fn tail(&self, _: Group, _: &[Option<Value>], _: u32) -> Option<TailProbability> {
        None
    }

    fn round_ticks(&self) -> Option<u64> {
        Some(self.config.round_ticks)
    }

    fn needs_simultaneous_start(&self) -> bool {
        true
    }

    fn per_sender(&self) -> &'static [&'static str] {
        &[]
    }

    fn uses_storage(&self) -> bool {
        false
    }
}
