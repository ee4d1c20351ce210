//! The public API for writing protocols: the traits and data types that all engines execute.
//!
//! A protocol is written once, against the traits of this crate, as a pure state machine. The
//! synchronous engine, the model checker, the simulator and the runtime all execute that same code.
//!
//! - [`Rounds`] is the textbook model of synchronous rounds: send, receive, decide.
//! - [`Protocol`] is the general model: inputs, messages, timers and stable storage.
//! - [`Lockstep`] runs any `Rounds` as a `Protocol`.
//! - [`Ballot`] and [`Epoch`] are opaque, so that safety can be proved for any number of them.
//! - An [`Instant`] is a reading of a clock, and [`Clocks`] bounds drift, pauses and skew.
//! - [`Coded`] is the binary encoding for the network and the disk.
//! - [`Problem`] is a specification: the types of inputs and outputs, and requirements on them.
//! - [`Description`] is a protocol's metadata: its name, its system model and its claims.
//! - [`Term`] is the typed form of any state or message, for conditions and for display.
//! - [`Data`](macro@Data) derives the boilerplate, such as [`Bits`] and [`Renamed`].
//!
//! This crate is `no_std`: it has no access to clocks, sockets, threads or files.
//!
//! ```
//! use quorate_kernel::{Bound, Group, Process, Round};
//!
//! let group = Group { n: 4, f: 1 };
//! assert!((Bound::THIRD.admits)(group)); // n > 3f
//! assert_eq!(Round::FIRST.leader(group), Process(0));
//! ```
#![no_std]

extern crate alloc;
// The derive names the traits by this path.
extern crate self as quorate_kernel;

pub mod any;
mod ballot;
mod bits;
mod claim_lookup;
mod clocks;
mod coded;
mod composition;
mod coverage;
mod data;
mod descriptor;
pub mod ecc;
pub mod engine;
mod figure;
mod footprint;
pub mod idle;
mod instant;
mod lie_space;
mod lockstep;
mod mutant_info;
mod mutation;
mod new_ballots;
mod opaque;
mod problem;
mod protocol;
mod protocol_description;
mod reading_clocks;
mod rounds;
mod rules;
mod setup;
mod signature_scheme;
mod signed;
mod state_properties;
mod sub_protocol;
mod symmetry_renaming;
mod system_model;
mod term;
mod ticks;
mod tuple_impls;

pub use ballot::{Ballot, Epoch, FirstBallot};
pub use bits::{Bits, Fields};
pub use claim_lookup::{SystemAssumptions, claim_applies, is_promised, promised};
pub use clocks::{ClockModel, Clocks, TimeBound};
pub use coded::{Coded, DecodeError, ErasedDataDecoder, Reader, Writer, encoded};
pub use composition::{Composition, Part, PartRecord};
pub use coverage::{Coverage, CoveragePoint};
pub use data::{
    Data, Domain, Group, Process, ProcessSet, Round, Value, split_values, substitute_names,
    substitute_times, time_marker,
};
pub use descriptor::{CataloguedRoundProtocol, ProtocolDescriptor, RequirementInfo};
pub use figure::Figure;
pub use footprint::{EntryUse, Footprint, Variable};
pub use instant::{ClockReading, Elapsed, Instant, TimerStart};
pub use lie_space::LieSpace;
pub use lockstep::{InRound, Lockstep, LockstepConfig};
pub use mutant_info::MutantInfo;
pub use mutation::{Mutant, MutantState, Mutation};
pub use problem::{
    Monitor, Observation, Observations, Problem, Requirement, RequirementClass, RunEnd, Violation,
    monotone,
};
pub use protocol::{
    Action, ByzantineContext, Context, Effects, Fairness, FirstChoice, InputOf, Lemma,
    OWN_MESSAGES_MAX, ObservationsOf, OutputOf, Protocol, Randomness, RecordOf, ReleasedEffects,
    Snapshot, Stable, Stored, TimerCommand,
};
pub use protocol_description::{
    Assumption, Bound, Claim, Cost, DefaultSearch, Description, Inputs, ProofBounds, Request, Role,
    TailProbability, WeakerAssumption,
};
pub use rounds::{
    ByzantineView, Inbox, Message, Outgoing, RoundInput, RoundOutput, Rounds, TypedBroadcasts, View,
};
pub use rules::{Accusation, Annotations, Rule, RuleId};
pub use setup::{Parameter, Setup};
pub use signature_scheme::SignatureScheme;
pub use signed::{Signed, SigningKey};
pub use sub_protocol::SubProtocol;
pub use symmetry_renaming::{Renamed, Renaming};
pub use system_model::{Faults, Links, Timing};
pub use term::{
    DataType, Field, Form, LazyType, NamedType, Node, Notation, Reflect, Style, Term, Variant,
    humanise, marked_text,
};
pub use ticks::read_ticks;
