//! `ConfiguredProtocol`: a message-passing protocol and its configuration, with the type erased.

use quorate_kernel::any::{AnyConfig, AnyData};
use quorate_kernel::{
    Cost, Group, Problem, Protocol, RecordOf, Request, Setup, TailProbability, Timing, Value,
};

/// A type-erased message-passing protocol with its configuration. The methods mirror [`Protocol`].
pub trait ConfiguredProtocol: Send + Sync {
    /// Returns the protocol's type-erased configuration.
    fn config(&self) -> &AnyConfig;

    /// Returns the timed client requests that the protocol derives from the processes' input
    /// values. See [`Protocol::requests`].
    fn requests(&self, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyData>>;

    /// Returns the time after the last fault by which all liveness obligations must be met.
    fn recovery_ticks(&self, group: Group) -> u64;

    /// Returns the declared time and message complexity of a fault-free run, if any. See
    /// [`Protocol::cost`].
    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost>;

    /// Returns the time in ticks within which the protocol claims that a run completes, if any. See
    /// [`Protocol::deadline_ticks`].
    fn deadline_ticks(&self, group: Group) -> Option<u64>;

    /// Returns the protocol's claim about the probability that some process is still undecided
    /// after `round`, if any. See [`Protocol::tail`].
    fn tail(&self, group: Group, inputs: &[Option<Value>], round: u32) -> Option<TailProbability>;

    /// Returns the duration of a round, for a synchronous protocol. See [`Protocol::round_ticks`].
    fn round_ticks(&self) -> Option<u64>;

    /// Returns true if all processes must get their inputs at the start of a run. See
    /// [`Protocol::needs_simultaneous_start`].
    fn needs_simultaneous_start(&self) -> bool;

    /// Returns the names of the requirements that can be checked separately for each broadcast
    /// sender. See [`Protocol::per_sender`].
    fn per_sender(&self) -> &'static [&'static str];

    /// Returns true if the protocol uses stable storage.
    fn uses_storage(&self) -> bool;
}

/// The implementation of `ConfiguredProtocol` for the concrete protocol `P`.
struct TypedConfiguredProtocol<P: Protocol> {
    config: P::Config,
    any: AnyConfig,
    timing: Timing,
}

/// Wraps a configuration of `P` in a type-erased `ConfiguredProtocol`.
pub(crate) fn erase<P: Protocol>(config: P::Config, timing: Timing) -> Box<dyn ConfiguredProtocol> {
    // Call `domain` now: if the protocol fails to define it, the panic is reported as a usage
    // error.
    P::domain(&config);
    Box::new(TypedConfiguredProtocol::<P> {
        any: AnyConfig::of::<P>(config.clone()),
        config,
        timing,
    })
}

impl<P: Protocol> ConfiguredProtocol for TypedConfiguredProtocol<P> {
    fn config(&self) -> &AnyConfig {
        &self.any
    }

    fn requests(&self, setup: &Setup, inputs: &[Option<Value>]) -> Vec<Request<AnyData>> {
        let all = P::requests(setup, &self.config, inputs).into_iter();
        let any = |Request { at_ticks, process, input }| {
            let input = AnyData::new(input);
            Request { at_ticks, process, input }
        };
        all.map(any).collect()
    }

    fn recovery_ticks(&self, group: Group) -> u64 {
        P::recovery_ticks(group, &self.config)
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        P::cost(group, &self.config, inputs)
    }

    fn deadline_ticks(&self, group: Group) -> Option<u64> {
        P::deadline_ticks(group, &self.config)
    }

    fn tail(&self, group: Group, inputs: &[Option<Value>], round: u32) -> Option<TailProbability> {
        P::tail(group, &self.config, inputs, round)
    }

    fn round_ticks(&self) -> Option<u64> {
        P::round_ticks(&self.config)
    }

    fn needs_simultaneous_start(&self) -> bool {
        let is_timed = self.timing == Timing::Synchronous && P::Problem::STANDARD
            || self.round_ticks().is_some();
        is_timed || P::needs_simultaneous_start(&self.config)
    }

    fn per_sender(&self) -> &'static [&'static str] {
        P::per_sender(&self.config)
    }

    fn uses_storage(&self) -> bool {
        size_of::<RecordOf<P>>() > 0
    }
}
