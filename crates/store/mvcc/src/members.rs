//! The cluster's member list as clients see it: names, URLs and learner status.
//!
//! The consensus protocol, not this list, determines who votes. The leader reconfigures the
//! protocol to match the list.

use std::collections::BTreeMap;

use crate::codec::{ByteReader, CorruptData, put_bytes, put_flags, put_varint};
use crate::error::Error;

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Member {
    /// The member's name; empty until it has started.
    pub name: String,
    /// The URLs at which the other members reach this cluster member.
    pub peers: Vec<String>,
    /// The URLs at which clients reach this cluster member.
    pub clients: Vec<String>,
    /// True if the member is a non-voting learner.
    pub learner: bool,
}

/// The cluster's members, by number. A number is never reused: its former holder may have made
/// promises in the consensus protocol that a new member would not know of.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Members {
    /// The number of the next member to be added; 0 before bootstrap.
    next: u16,
    /// The total number of members that the cluster can ever have, including removed ones.
    slots: u16,
    all: BTreeMap<u16, Member>,
}

/// A change of the cluster's member list.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum MemberChange {
    /// Initialises the member list. Has no effect if it is already initialised.
    Bootstrap {
        /// The initial members with which the cluster is bootstrapped.
        members: Vec<Member>,
        /// The total number of members that the cluster can ever have, including removed ones.
        slots: u16,
    },
    /// Adds a member to the cluster's member list, with the next unused member number.
    Add(Member),
    /// Replaces the peer URLs of the cluster member with this number.
    UpdatePeerUrls(u16, Vec<String>),
    /// Publishes the name and client URLs of a member that has started.
    Publish(u16, String, Vec<String>),
    /// Promotes the learner with this member number to a voter.
    Promote(u16),
    /// Removes the member with this number from the cluster's member list.
    Remove(u16),
}

impl Members {
    /// Returns whether the cluster's member list has not been bootstrapped yet.
    pub fn is_empty(&self) -> bool {
        self.next == 0
    }

    /// Iterates over the cluster's current members with their numbers, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (u16, &Member)> {
        self.all.iter().map(|(number, member)| (*number, member))
    }

    /// Returns the current cluster member with this number, if there is one.
    pub fn get(&self, number: u16) -> Option<&Member> {
        self.all.get(&number)
    }

    /// Returns whether a cluster member had this number and was removed.
    pub fn has_removed(&self, number: u16) -> bool {
        number < self.next && !self.all.contains_key(&number)
    }

    /// Fails if a member other than `number` already has one of these peer URLs.
    fn check_peers(&self, number: u16, peers: &[String]) -> Result<(), Error> {
        let others = self.iter().filter(|(other, _)| *other != number);
        let mut taken = others.flat_map(|(_, member)| &member.peers);
        if taken.any(|peer| peers.contains(peer)) { Err(Error::PeerExists) } else { Ok(()) }
    }

    fn member(&mut self, number: u16) -> Result<&mut Member, Error> {
        self.all.get_mut(&number).ok_or(Error::MemberNotFound)
    }

    /// Applies a change to the cluster's member list and returns the number of the affected member,
    /// or 0 for `Bootstrap`.
    pub(crate) fn change(&mut self, change: &MemberChange) -> Result<u16, Error> {
        match change {
            MemberChange::Bootstrap { members, slots } if self.is_empty() => {
                self.all = (0..).zip(members.iter().cloned()).collect();
                (self.next, self.slots) = (self.all.len() as u16, *slots);
                Ok(0)
            }
            MemberChange::Bootstrap { .. } => Ok(0),
            MemberChange::Add(member) => {
                self.check_peers(self.next, &member.peers)?;
                if member.learner && self.all.values().any(|one| one.learner) {
                    return Err(Error::TooManyLearners);
                }
                if self.next >= self.slots {
                    return Err(Error::MemberSlotsExhausted);
                }
                self.all.insert(self.next, member.clone());
                self.next += 1;
                Ok(self.next - 1)
            }
            MemberChange::UpdatePeerUrls(number, peers) => {
                self.member(*number)?;
                self.check_peers(*number, peers)?;
                self.member(*number)?.peers.clone_from(peers);
                Ok(*number)
            }
            MemberChange::Publish(number, name, clients) => {
                let member = self.member(*number)?;
                member.name.clone_from(name);
                member.clients.clone_from(clients);
                Ok(*number)
            }
            MemberChange::Promote(number) => {
                let member = self.member(*number)?;
                if !std::mem::replace(&mut member.learner, false) {
                    return Err(Error::NotLearner);
                }
                Ok(*number)
            }
            MemberChange::Remove(number) => {
                self.member(*number)?;
                // Several removals may have been judged by the same list.
                if self.all.iter().all(|(other, member)| other == number || member.learner) {
                    return Err(Error::LastVoter);
                }
                self.all.remove(number);
                Ok(*number)
            }
        }
    }
}

fn put_texts(out: &mut Vec<u8>, all: &[String]) {
    put_varint(out, all.len() as u64);
    all.iter().for_each(|one| put_bytes(out, one.as_bytes()));
}

fn text(from: &mut ByteReader<'_>) -> Result<String, CorruptData> {
    String::from_utf8(from.bytes()?.into()).or_else(|_| from.invalid())
}

fn texts(from: &mut ByteReader<'_>) -> Result<Vec<String>, CorruptData> {
    (0..from.length()?).map(|_| text(from)).collect()
}

fn read_u16(from: &mut ByteReader<'_>) -> Result<u16, CorruptData> {
    u16::try_from(from.number()?).or_else(|_| from.invalid())
}

impl Member {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.name.as_bytes());
        put_texts(out, &self.peers);
        put_texts(out, &self.clients);
        put_flags(out, [self.learner]);
    }

    fn read(from: &mut ByteReader<'_>) -> Result<Self, CorruptData> {
        let (name, peers, clients) = (text(from)?, texts(from)?, texts(from)?);
        let [learner] = from.flags()?;
        Ok(Self { name, peers, clients, learner })
    }
}

impl Members {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_varint(out, self.next.into());
        put_varint(out, self.slots.into());
        put_varint(out, self.all.len() as u64);
        for (number, member) in &self.all {
            put_varint(out, (*number).into());
            member.write(out);
        }
    }

    pub(crate) fn read(from: &mut ByteReader<'_>) -> Result<Self, CorruptData> {
        let mut members =
            Self { next: read_u16(from)?, slots: read_u16(from)?, all: BTreeMap::new() };
        for _ in 0..from.length()? {
            let number = read_u16(from)?;
            let last = members.all.last_key_value().map(|(last, _)| *last);
            if number >= members.next || last.is_some_and(|last| last >= number) {
                return from.invalid();
            }
            members.all.insert(number, Member::read(from)?);
        }
        Ok(members)
    }
}

impl MemberChange {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Bootstrap { members, slots } => {
                out.push(0);
                put_varint(out, members.len() as u64);
                members.iter().for_each(|member| member.write(out));
                put_varint(out, (*slots).into());
            }
            Self::Add(member) => {
                out.push(1);
                member.write(out);
            }
            Self::UpdatePeerUrls(number, peers) => {
                out.push(2);
                put_varint(out, (*number).into());
                put_texts(out, peers);
            }
            Self::Publish(number, name, clients) => {
                out.push(3);
                put_varint(out, (*number).into());
                put_bytes(out, name.as_bytes());
                put_texts(out, clients);
            }
            Self::Promote(number) => {
                out.push(4);
                put_varint(out, (*number).into());
            }
            Self::Remove(number) => {
                out.push(5);
                put_varint(out, (*number).into());
            }
        }
    }

    pub(crate) fn read(from: &mut ByteReader<'_>) -> Result<Self, CorruptData> {
        Ok(match from.byte()? {
            0 => {
                let members = (0..from.length()?).map(|_| Member::read(from));
                let members = members.collect::<Result<_, _>>()?;
                Self::Bootstrap { members, slots: read_u16(from)? }
            }
            1 => Self::Add(Member::read(from)?),
            2 => Self::UpdatePeerUrls(read_u16(from)?, texts(from)?),
            3 => Self::Publish(read_u16(from)?, text(from)?, texts(from)?),
            4 => Self::Promote(read_u16(from)?),
            5 => Self::Remove(read_u16(from)?),
            _ => return from.invalid(),
        })
    }
}
