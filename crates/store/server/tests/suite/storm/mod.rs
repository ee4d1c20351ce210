//! The server but its sockets, in virtual time, in a world where everything fails that may.
//!
//! A run is decided by its seed. Links lose, double, delay and cut; processes stop, also in the
//! middle of a commit, and are paused; disks tear, fail, fill up, and one that may be lost for good
//! flips a bit, loses, misdirects or makes light of a write. Clients write and read meanwhile. Then
//! all is calm, and everything that was promised is judged.

mod book;
mod clients;
mod link_model;
mod members;
mod seat;
mod tally;
mod tenants;
mod verdict;
mod watched;
mod world;

use quorate_protocols::log::multi_paxos::{Message as Paxos, MultiPaxos};
use quorate_protocols::log::raft::{Message, Raft};
use quorate_replication::{Item, Log};

pub(crate) use tally::Tally;

/// A protocol that a storm can be made for.
pub(crate) trait Stormy: Log {
    /// True if a message with a state comes from a leader; else it came with a vote.
    fn is_install(message: &Self::Message) -> bool;
}

impl Stormy for Raft<Item> {
    fn is_install(message: &Message<Item>) -> bool {
        matches!(message, Message::InstallSnapshot { .. })
    }
}

impl Stormy for MultiPaxos<Item> {
    fn is_install(message: &Paxos<Item>) -> bool {
        matches!(message, Paxos::InstallSnapshot(_))
    }
}

/// The protocols that there are storms for.
pub(crate) const PROTOCOLS: &[&str] = &["raft", "multi-paxos"];

/// Raft with members that come and go.
pub(crate) const MEMBERS: &str = "raft-members";

/// One run: what happened, or what is wrong.
pub(crate) fn storm(protocol: &str, seed: u64) -> Result<Tally, String> {
    match protocol {
        "raft" => world::World::<Raft<Item>>::new(seed, false)?.run(),
        "multi-paxos" => world::World::<MultiPaxos<Item>>::new(seed, false)?.run(),
        MEMBERS => world::World::<Raft<Item>>::new(seed, true)?.run(),
        other => Err(format!("there are no storms for {other}: take {}", PROTOCOLS.join(" or "))),
    }
}
