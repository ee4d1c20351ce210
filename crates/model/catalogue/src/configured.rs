//! A protocol with its configuration.

use quorate_kernel::any::{AnyConfig, AnyDatum};
use quorate_kernel::{Cost, Group, Protocol, RecordOf, Request, Setup, Tail, Timing, Value};

/// A protocol with its configuration, without its type: see [`Protocol`].
pub trait Configured: Send + Sync {
    /// The configuration.
    fn config(&self) -> &AnyConfig;

    /// See [`Protocol::requests`].
    fn requests(&self, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyDatum>>;

    /// See [`Protocol::calm_ticks`].
    fn calm_ticks(&self, group: Group) -> u64;

    /// See [`Protocol::cost`].
    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost>;

    /// See [`Protocol::deadline_ticks`].
    fn deadline_ticks(&self, group: Group) -> Option<u64>;

    /// See [`Protocol::tail`].
    fn tail(&self, group: Group, inputs: &[Option<Value>], round: u32) -> Option<Tail>;

    /// See [`Protocol::round_ticks`].
    fn round_ticks(&self) -> Option<u64>;

    /// See [`Protocol::begins_together`].
    fn begins_together(&self) -> bool;

    /// See [`Protocol::per_sender`].
    fn per_sender(&self) -> &'static [&'static str];

    /// True if its processes store anything that survives a crash.
    fn stores(&self) -> bool;
}

/// A configuration that knows its protocol.
struct Of<P: Protocol> {
    config: P::Config,
    any: AnyConfig,
    timing: Timing,
}

/// A protocol with this configuration.
pub(crate) fn with<P: Protocol>(config: P::Config, timing: Timing) -> Box<dyn Configured> {
    // A protocol that lacks its own `domain` says so here, where that is an error and no defect.
    P::domain(&config);
    Box::new(Of::<P> { any: AnyConfig::of::<P>(config.clone()), config, timing })
}

impl<P: Protocol> Configured for Of<P> {
    fn config(&self) -> &AnyConfig {
        &self.any
    }

    fn requests(&self, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyDatum>> {
        let all = P::requests(setup, &self.config, inputs).into_iter();
        let any = |Request { at_ticks, process, input }| {
            let input = AnyDatum::new(input);
            Request { at_ticks, process, input }
        };
        all.map(any).collect()
    }

    fn calm_ticks(&self, group: Group) -> u64 {
        P::calm_ticks(group, &self.config)
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        P::cost(group, &self.config, inputs)
    }

    fn deadline_ticks(&self, group: Group) -> Option<u64> {
        P::deadline_ticks(group, &self.config)
    }

    fn tail(&self, group: Group, inputs: &[Option<Value>], round: u32) -> Option<Tail> {
        P::tail(group, &self.config, inputs, round)
    }

    fn round_ticks(&self) -> Option<u64> {
        P::round_ticks(&self.config)
    }

    fn begins_together(&self) -> bool {
        let is_timed = self.timing == Timing::Synchronous || self.round_ticks().is_some();
        is_timed || P::begins_together(&self.config)
    }

    fn per_sender(&self) -> &'static [&'static str] {
        P::per_sender(&self.config)
    }

    fn stores(&self) -> bool {
        size_of::<RecordOf<P>>() > 0
    }
}
