//! Type-erased round-based protocols, and the executor compiled for them.

use quorate_kernel::any::{AnyData, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{CataloguedRoundProtocol, Cost, Group, ProcessSet, Value};
use quorate_simulator::semantics::{
    FaultModel, FinishedSynchronousRun, RoundAdversary, RoundSetup, RoundTraceRecorder,
};

/// A type-erased round-based protocol with its configuration. The methods mirror `Rounds`.
pub trait ConfiguredRounds: Send + Sync {
    /// Returns the round-based protocol's type-erased configuration.
    fn config(&self) -> &AnyRoundsConfig;

    /// Returns the declared round and message complexity of a fault-free run, if any. See
    /// `Rounds::cost`.
    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost>;
}

/// The implementation of `ConfiguredRounds` for the concrete protocol `R`.
struct TypedConfiguredRounds<R: CataloguedRoundProtocol> {
    config: R::Config,
    any: AnyRoundsConfig,
}

/// Wraps a configuration of `R` in a type-erased `ConfiguredRounds`.
pub(crate) fn erase<R: CataloguedRoundProtocol>(config: R::Config) -> Box<dyn ConfiguredRounds> {
    // Call `domain` now: if the protocol fails to define it, the panic is reported as a usage
    // error.
    R::domain(&config);
    Box::new(TypedConfiguredRounds::<R> { any: AnyRoundsConfig::of::<R>(config.clone()), config })
}

impl<R: CataloguedRoundProtocol> ConfiguredRounds for TypedConfiguredRounds<R> {
    fn config(&self) -> &AnyRoundsConfig {
        &self.any
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        R::cost(group, &self.config, inputs)
    }
}

/// Executes one run of a type-erased round-based protocol. See
/// [`quorate_simulator::semantics::run`].
///
/// # Errors
/// If the adversary injects a fault that the model does not allow, or cannot follow its script.
pub fn run(
    arena: RoundSetup<'_, AnyRounds>,
    model: &FaultModel,
    inputs: &[Option<AnyData>],
    faulty: ProcessSet,
    adversary: &mut dyn RoundAdversary<AnyRounds>,
    recorder: Option<RoundTraceRecorder>,
) -> Result<FinishedSynchronousRun<AnyRounds>, String> {
    quorate_simulator::semantics::run(arena, model, inputs, faulty, adversary, recorder)
}
