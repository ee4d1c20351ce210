//! Protocols without their types, on the engines: all that is compiled for each protocol.
//!
//! An engine is compiled once, for [`AnyProtocol`](quorate_kernel::any::AnyProtocol). What a
//! protocol says besides its handlers is behind [`Configured`], and [`Entry`] is what there is of
//! each: a few functions, which know its types. Only what makes many runs has them too: there a
//! message costs less than a pointer to one.

mod configured;
mod entry;
mod proposals;
mod rounds;
mod timed;

pub use configured::Configured;
pub use entry::{Catalogue, Code, Configure, Entry, entry};
pub use proposals::{Inputs, Proposals, requests};
pub use rounds::{ConfiguredRounds, run, search};
