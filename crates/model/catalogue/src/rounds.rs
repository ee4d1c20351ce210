//! A synchronous protocol with its configuration, and its engines.

use quorate_checker::{Answer, Progress, Question};
use quorate_kernel::any::{AnyDatum, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{Cost, Group, ProcessSet, Setup, Value};
use quorate_protocols::Catalogued;
use quorate_semantics::{Adversary, Arena, Finished, Model, Recorder};

/// A synchronous protocol with its configuration, without its type: see `Rounds`.
pub trait ConfiguredRounds: Send + Sync {
    /// The configuration.
    fn config(&self) -> &AnyRoundsConfig;

    /// See `Rounds::cost`.
    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost>;
}

/// A configuration that knows its protocol.
struct Of<R: Catalogued> {
    config: R::Config,
    any: AnyRoundsConfig,
}

/// Configures a protocol.
///
/// # Errors
/// A sentence that says what does not fit and what would.
pub(crate) fn configure<R: Catalogued>(setup: &Setup) -> Result<Box<dyn ConfiguredRounds>, String> {
    let config = R::configure(setup)?;
    // A protocol that lacks its own `domain` says so here, where that is an error and no defect.
    R::domain(&config);
    Ok(Box::new(Of::<R> { any: AnyRoundsConfig::of::<R>(config.clone()), config }))
}

impl<R: Catalogued> ConfiguredRounds for Of<R> {
    fn config(&self) -> &AnyRoundsConfig {
        &self.any
    }

    fn cost(&self, group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        R::cost(group, &self.config, inputs)
    }
}

/// See [`quorate_checker::search`].
pub fn search(
    question: &Question<'_, AnyRounds>,
    threads: usize,
    progress: &Progress,
) -> Answer<AnyRounds> {
    quorate_checker::search(question, threads, progress)
}

/// See [`quorate_semantics::run`].
///
/// # Errors
/// If the adversary asks for what the model does not grant, or cannot do what it was told.
pub fn run(
    arena: Arena<'_, AnyRounds>,
    model: &Model,
    inputs: &[Option<AnyDatum>],
    faulty: ProcessSet,
    adversary: &mut dyn Adversary<AnyRounds>,
    recorder: Option<Recorder>,
) -> Result<Finished<AnyRounds>, String> {
    quorate_semantics::run(arena, model, inputs, faulty, adversary, recorder)
}
