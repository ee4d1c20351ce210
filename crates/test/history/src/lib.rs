//! Histories of operations on an object that many use at once, and the judge who says whether they
//! are linearizable.
//!
//! A history is read from text (`read`), and judged key by key ([`judge()`]): where all values
//! are unique, by their zones, in n log n; else by a search of an order that explains every answer,
//! which can be bounded in time and memory. If there is none, the least set of operations that
//! shows it is found, and drawn ([`draw`]). Whether it is at least sequentially consistent, or
//! causal, is judged for all keys together ([`judge_at`]).
//!
//! Transactions on several keys have a judge of their own, for serializability and weaker levels:
//! [`transactions`]. Workloads that promise invariants are in [`workloads`]. [`Question`] asks the
//! right one. No history holds before a separate verifier has replayed the order that was found.
//!
//! ```
//! use quorate_history::{History, Limits, Verdict, judge, recording};
//!
//! let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n";
//! let history = History::new(recording(text, None)?, None)?;
//! let Verdict::Violated(witness) = judge(&history, Limits::NONE).verdict else { panic!() };
//! assert_eq!(witness.operations, [0, 1]);
//! # Ok::<(), quorate_history::BadHistory>(())
//! ```

#![forbid(unsafe_code)]

mod brief;
mod draw;
mod event;
mod evidence;
mod history;
mod judge;
mod keys;
mod levels;
mod lists;
mod model;
mod models;
mod object;
mod part;
mod promise;
mod question;
mod read;
mod reason;
mod recognise;
mod search;
mod spelling;
pub mod transactions;
mod value;
mod verify;
pub mod workloads;

pub use brief::brief;
pub use draw::draw;
pub use event::{BadHistory, Event, Kind, Name, Recording};
pub use evidence::Counts;
pub use history::{Call, History, Operation, REFUSED_CAS};
pub use judge::{Judgement, Order, Shows, Verdict, Witness, judge, judge_by, judge_from};
pub use levels::{Assessment, Consistency, judge_at};
pub use model::Model;
pub use object::{Initial, Object};
pub use promise::Promise;
pub use question::{Answer, Doubt, Question};
pub use read::{Format, Unstreamed, etcd_operations, memory_for, recording};
pub use search::{Limits, Outcome, Span, Specification, Spent, Stuck, search};
pub use value::Value;
