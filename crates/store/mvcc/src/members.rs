//! The members of the group as clients see them: who they are, and where they are reached.
//!
//! Who votes is not decided here but by the protocol. The leader has the protocol follow this list.

use std::collections::BTreeMap;

use crate::error::Error;
use crate::wire::{Damaged, Reader, put_bytes, put_flags, put_number};

/// A member.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Member {
    /// Its name; empty until it has started.
    pub name: String,
    /// The addresses at which the others reach it, as URLs.
    pub peers: Vec<String>,
    /// The addresses at which clients reach it, as URLs.
    pub clients: Vec<String>,
    /// True if it is not to vote.
    pub learner: bool,
}

/// The members by number. A number that was given once is never given again: whoever had it may
/// have promised something, and another does not know what.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Members {
    /// The number of the next member; 0 before the list was made.
    next: u16,
    /// The number of members that the group can ever have.
    seats: u16,
    all: BTreeMap<u16, Member>,
}

/// A change of the list.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum MemberChange {
    /// Makes the list, if there is none.
    Found {
        /// The first members.
        members: Vec<Member>,
        /// The number of members that the group can ever have.
        seats: u16,
    },
    /// Adds a member, which gets the next number.
    Add(Member),
    /// A member is reached elsewhere by the others.
    Move(u16, Vec<String>),
    /// A member has started: its name, and where clients reach it.
    Publish(u16, String, Vec<String>),
    /// A learner is to vote.
    Promote(u16),
    /// Removes a member.
    Remove(u16),
}

impl Members {
    /// True if there is no list.
    pub fn is_empty(&self) -> bool {
        self.next == 0
    }

    /// All members, by number.
    pub fn iter(&self) -> impl Iterator<Item = (u16, &Member)> {
        self.all.iter().map(|(number, member)| (*number, member))
    }

    /// The member with a number.
    pub fn get(&self, number: u16) -> Option<&Member> {
        self.all.get(&number)
    }

    /// True if a member had this number, and was removed.
    pub fn has_removed(&self, number: u16) -> bool {
        number < self.next && !self.all.contains_key(&number)
    }

    /// Refuses addresses that another member has.
    fn check_peers(&self, number: u16, peers: &[String]) -> Result<(), Error> {
        let others = self.iter().filter(|(other, _)| *other != number);
        let mut taken = others.flat_map(|(_, member)| &member.peers);
        if taken.any(|peer| peers.contains(peer)) { Err(Error::PeerExists) } else { Ok(()) }
    }

    fn member(&mut self, number: u16) -> Result<&mut Member, Error> {
        self.all.get_mut(&number).ok_or(Error::NoMember)
    }

    /// Changes the list; the number of the member that is concerned.
    pub(crate) fn change(&mut self, change: &MemberChange) -> Result<u16, Error> {
        match change {
            MemberChange::Found { members, seats } if self.is_empty() => {
                self.all = (0..).zip(members.iter().cloned()).collect();
                (self.next, self.seats) = (self.all.len() as u16, *seats);
                Ok(0)
            }
            MemberChange::Found { .. } => Ok(0),
            MemberChange::Add(member) => {
                self.check_peers(self.next, &member.peers)?;
                if member.learner && self.all.values().any(|one| one.learner) {
                    return Err(Error::TooManyLearners);
                }
                if self.next >= self.seats {
                    return Err(Error::NoSeat);
                }
                self.all.insert(self.next, member.clone());
                self.next += 1;
                Ok(self.next - 1)
            }
            MemberChange::Move(number, peers) => {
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
                self.all.remove(number).ok_or(Error::NoMember)?;
                Ok(*number)
            }
        }
    }
}

fn put_texts(out: &mut Vec<u8>, all: &[String]) {
    put_number(out, all.len() as u64);
    all.iter().for_each(|one| put_bytes(out, one.as_bytes()));
}

fn text(from: &mut Reader<'_>) -> Result<String, Damaged> {
    String::from_utf8(from.bytes()?.into()).or_else(|_| from.wrong())
}

fn texts(from: &mut Reader<'_>) -> Result<Vec<String>, Damaged> {
    (0..from.many()?).map(|_| text(from)).collect()
}

fn small(from: &mut Reader<'_>) -> Result<u16, Damaged> {
    u16::try_from(from.number()?).or_else(|_| from.wrong())
}

impl Member {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self.name.as_bytes());
        put_texts(out, &self.peers);
        put_texts(out, &self.clients);
        put_flags(out, [self.learner]);
    }

    fn read(from: &mut Reader<'_>) -> Result<Self, Damaged> {
        let (name, peers, clients) = (text(from)?, texts(from)?, texts(from)?);
        let [learner] = from.flags()?;
        Ok(Self { name, peers, clients, learner })
    }
}

impl Members {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_number(out, self.next.into());
        put_number(out, self.seats.into());
        put_number(out, self.all.len() as u64);
        for (number, member) in &self.all {
            put_number(out, (*number).into());
            member.write(out);
        }
    }

    pub(crate) fn read(from: &mut Reader<'_>) -> Result<Self, Damaged> {
        let mut members = Self { next: small(from)?, seats: small(from)?, all: BTreeMap::new() };
        for _ in 0..from.many()? {
            let number = small(from)?;
            let last = members.all.last_key_value().map(|(last, _)| *last);
            if number >= members.next || last.is_some_and(|last| last >= number) {
                return from.wrong();
            }
            members.all.insert(number, Member::read(from)?);
        }
        Ok(members)
    }
}

impl MemberChange {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Found { members, seats } => {
                out.push(0);
                put_number(out, members.len() as u64);
                members.iter().for_each(|member| member.write(out));
                put_number(out, (*seats).into());
            }
            Self::Add(member) => {
                out.push(1);
                member.write(out);
            }
            Self::Move(number, peers) => {
                out.push(2);
                put_number(out, (*number).into());
                put_texts(out, peers);
            }
            Self::Publish(number, name, clients) => {
                out.push(3);
                put_number(out, (*number).into());
                put_bytes(out, name.as_bytes());
                put_texts(out, clients);
            }
            Self::Promote(number) => {
                out.push(4);
                put_number(out, (*number).into());
            }
            Self::Remove(number) => {
                out.push(5);
                put_number(out, (*number).into());
            }
        }
    }

    pub(crate) fn read(from: &mut Reader<'_>) -> Result<Self, Damaged> {
        Ok(match from.byte()? {
            0 => {
                let members = (0..from.many()?).map(|_| Member::read(from));
                let members = members.collect::<Result<_, _>>()?;
                Self::Found { members, seats: small(from)? }
            }
            1 => Self::Add(Member::read(from)?),
            2 => Self::Move(small(from)?, texts(from)?),
            3 => Self::Publish(small(from)?, text(from)?, texts(from)?),
            4 => Self::Promote(small(from)?),
            5 => Self::Remove(small(from)?),
            _ => return from.wrong(),
        })
    }
}
