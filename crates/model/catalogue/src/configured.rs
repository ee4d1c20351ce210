//! A protocol with its configuration.

use quorate_kernel::any::{AnyConfig, AnyDatum};
use quorate_kernel::{Group, RecordOf, Value};
use quorate_protocols::{Cost, Formed, Hosted, Request, Setup, Tail};

/// A protocol with its configuration, without its type: see [`Hosted`].
pub trait Configured: Send + Sync {
    /// The configuration.
    fn config(&self) -> &AnyConfig;

    /// See [`Hosted::requests`].
    fn requests(&self, setup: &Setup<'_>, inputs: &[Option<Value>]) -> Vec<Request<AnyDatum>>;

    /// See [`Hosted::calm_ticks`].
    fn calm_ticks(&self, group: Group) -> u64;

    /// See [`Hosted::cost`].
    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost>;

    /// See [`Hosted::deadline_ticks`].
    fn deadline_ticks(&self, group: Group) -> Option<u64>;

    /// See [`Hosted::tail`].
    fn tail(&self, group: Group, inputs: &[Option<Value>], round: u32) -> Option<Tail>;

    /// See [`Hosted::round_ticks`].
    fn round_ticks(&self) -> Option<u64>;

    /// See [`Hosted::begins_together`].
    fn begins_together(&self) -> bool;

    /// See [`Hosted::per_sender`].
    fn per_sender(&self) -> &'static [&'static str];

    /// True if its processes store anything that survives a crash.
    fn stores(&self) -> bool;
}

/// A configuration that knows its protocol.
struct Of<P: Hosted> {
    config: P::Config,
    any: AnyConfig,
}

/// Configures a protocol.
///
/// # Errors
/// A sentence that says what does not fit and what would.
pub(crate) fn configure<F: Formed>(setup: &Setup<'_>) -> Result<Box<dyn Configured>, String> {
    F::settle(setup).map(with::<F::Protocol>)
}

/// A protocol with this configuration.
fn with<P: Hosted>(config: P::Config) -> Box<dyn Configured> {
    Box::new(Of::<P> { any: AnyConfig::of::<P>(config.clone()), config })
}

impl<P: Hosted> Configured for Of<P> {
    fn config(&self) -> &AnyConfig {
        &self.any
    }

    fn requests(&self, setup: &Setup<'_>, inputs: &[Option<Value>]) -> Vec<Request<AnyDatum>> {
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
        P::begins_together(&self.config)
    }

    fn per_sender(&self) -> &'static [&'static str] {
        P::per_sender(&self.config)
    }

    fn stores(&self) -> bool {
        size_of::<RecordOf<P>>() > 0
    }
}
