//! A synchronous protocol on a network with delays: in timed rounds.

use quorate_kernel::any::{AnyConfig, AnyDatum, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{Cost, Group, Lockstep, LockstepConfig, Request, Rounds, Setup, Tail, Value};
use quorate_protocols::Catalogued;

use crate::configured::Configured;
use crate::rounds::{self, ConfiguredRounds};

/// A synchronous protocol, driven by timers.
struct Timed {
    protocol: Box<dyn ConfiguredRounds>,
    config: LockstepConfig<AnyRoundsConfig>,
    any: AnyConfig,
}

/// Configures a synchronous protocol for timed rounds.
///
/// # Errors
/// A sentence that says what does not fit and what would.
pub(crate) fn configure<R: Catalogued>(setup: &Setup) -> Result<Box<dyn Configured>, String> {
    rounds::configure::<R>(setup).map(|protocol| in_time(setup, protocol))
}

fn in_time(setup: &Setup, protocol: Box<dyn ConfiguredRounds>) -> Box<dyn Configured> {
    let rounds = protocol.config().clone();
    let last = setup.rounds.unwrap_or_else(|| AnyRounds::rounds(setup.group, &rounds));
    // A message of a round may take the whole bound; the round ends one tick later.
    let config = LockstepConfig { rounds, round_ticks: setup.delay_ticks + 1, last };
    let any = AnyConfig::of::<Lockstep<AnyRounds>>(config.clone());
    Box::new(Timed { protocol, config, any })
}

impl Configured for Timed {
    fn config(&self) -> &AnyConfig {
        &self.any
    }

    fn requests(&self, _: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyDatum>> {
        // The inner one is what the synchronous protocol is given.
        let given = |value: Value| AnyDatum::new(AnyDatum::new(value));
        Request::at_once(inputs.iter().map(|input| input.map(given)))
    }

    fn calm_ticks(&self, _: Group) -> u64 {
        (u64::from(self.config.last) + 1) * self.config.round_ticks
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        self.protocol.cost(group, inputs)
    }

    fn deadline_ticks(&self, _: Group) -> Option<u64> {
        None
    }

    fn tail(&self, _: Group, _: &[Option<Value>], _: u32) -> Option<Tail> {
        None
    }

    fn round_ticks(&self) -> Option<u64> {
        Some(self.config.round_ticks)
    }

    fn begins_together(&self) -> bool {
        true
    }

    fn per_sender(&self) -> &'static [&'static str] {
        &[]
    }

    fn stores(&self) -> bool {
        false
    }
}
