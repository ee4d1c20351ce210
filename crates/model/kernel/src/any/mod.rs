//! Type-erased protocols, so that each engine is compiled once instead of once per protocol.
//!
//! Every value is a trait object that delegates equality, hashing and `Debug` to the concrete
//! value. Only [`AnyConfig`] identifies the protocol, so an engine that has no value yet calls the
//! functions of [`Protocol`](crate::Protocol) that take a configuration.

mod call;
mod citing;
mod config;
mod coverage;
mod data;
mod instrumentation;
mod messages_and_storage;
mod no_panic_requirement;
mod problem;
mod process_state;
mod protocol;
mod rounds;
mod state_observations;
mod synchronous;

pub use call::Call;
pub use config::{AnyConfig, DynConfig};
pub use data::{AnyData, DynData, DynOrdered, Erased};
pub use instrumentation::{
    Instrumentation, NO_EXCEPTION, NO_PANIC, NO_SUCH_PROCESS, PanicCatcher, is_no_panic,
};
pub use messages_and_storage::{
    AnyMessage, AnyRecord, AnyStable, DynMessage, DynRecord, DynStable,
};
pub use problem::{AnyObservations, AnyOutput, AnyProblem, DynObservations, DynOutput};
pub use process_state::{AnyProtocol, DynProtocol};
pub use rounds::{AnyRounds, AnyRoundsConfig, DynRounds, DynRoundsConfig};
pub use state_observations::{Envelope, State};

pub use crate::state_properties::{
    Facts, FieldLookup, Modality, NO_DEADLOCK, Reads, StateProperty, Truth,
};
