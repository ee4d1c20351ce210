//! Whoever numbers local states and events.

use std::sync::Arc;

use super::calls::Asked;
use super::compound::Local;
use super::seats::SeatInfo;
use super::transition::{Case, EventInfo, Image, Root, Thing, Transition, Waiting};

/// Numbers states, events and ledgers, and runs what is not known yet.
pub(crate) trait Model: Send {
    /// The local states from this number on.
    fn seats(&self, from: usize) -> &[Arc<SeatInfo>];
    /// The events from this number on.
    fn events(&self, from: usize) -> &[EventInfo];
    /// The states that runs begin with, by beginning.
    fn roots(&mut self) -> Vec<Root>;
    /// The transitions of an event from a local state.
    fn land(&mut self, seat: u32, event: u32) -> Vec<Transition>;
    /// True if messages that are past are dropped.
    fn drops(&self) -> bool;
    /// True if a message can change nothing in a seat or after it.
    fn is_past(&mut self, seat: u32, event: u32) -> bool;
    /// The steps of a process that some worker has found.
    fn local(&self, key: &[u32]) -> Option<Arc<Local>> {
        let _ = key;
        None
    }
    /// Keeps that for the others.
    fn keep_local(&mut self, key: &[u32], local: &Arc<Local>) {
        let _ = (key, local);
    }
    /// The event that the same step is cut short by a crash, after which a restart is left or not.
    fn cut(&mut self, event: u32, for_good: bool) -> u32;
    /// The messages that traitors can send to the process of the first local state. They know what
    /// the processes of the others have heard.
    fn signed_words(&mut self, seats: &[u32]) -> Box<[u32]>;
    /// The event that a bit of a message flips on arrival.
    fn garbled(&mut self, event: u32) -> u32;
    /// The ledger after an entry of a process.
    fn enter(&mut self, ledger: u32, process: u16, entry: u32) -> u32;
    /// The processes that have not decided, as bits.
    fn undecided(&self, ledger: u32) -> u64;
    /// The broken requirements, as bits.
    fn judge(&mut self, ledger: u32, case: Case) -> u64;
    /// Who waits and who is served for a requirement, in a step from a ledger with an entry of a
    /// process.
    fn waiting(&self, requirement: usize, before: (u32, Case), entry: (u16, u32)) -> Waiting;

    /// The number of processes, without further copies of traitors.
    fn group_size(&self) -> usize;

    /// The requirements of class persistence, as bits.
    fn persistent(&self) -> u64;

    /// True if states that differ only by their rounds may count as one.
    fn is_round_invariant(&self) -> bool;

    /// The images that became known after the first `from`.
    fn images(&mut self, from: usize) -> Vec<Image>;
    /// The lowest round but 0 in a seat or an event.
    fn lowest(&mut self, thing: Thing, number: u32) -> Option<u32>;
    /// The same seat or event with every round lower by so much, or higher if negative.
    fn lowered(&mut self, thing: Thing, number: u32, by: i64) -> u32;
    /// The questions so far, if they are kept.
    fn log(&self) -> &[Asked] {
        &[]
    }
    /// Waits until each host has given its bytes, and returns all of them, by host. Then all have
    /// given out the same numbers. `None` if a host is lost.
    fn gather(&mut self, bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        Some(vec![bytes])
    }
    /// About how many bytes the tables take.
    fn bytes(&self) -> u64;
}
