//! Symbolic signatures that are unforgeable by construction.
//!
//! A [`Signed`] value is created in only two ways: a [`SigningKey`] signs a body, or countersigns a
//! signed value. A protocol can reach only its own key, through its view; a traitor gets the keys
//! of all traitors. A chain that contains p3's signature therefore came, directly or indirectly,
//! from p3.

use alloc::vec::Vec;

use crate::{
    Bits, Coded, Data, DecodeError, Domain, Process, Reader, Reflect, Renamed, Renaming, Writer,
};

/// The capability to sign as one process. Only engines can create it.
#[derive(Debug)]
pub struct SigningKey {
    who: Process,
}

impl SigningKey {
    pub(crate) fn of(who: Process) -> Self {
        Self { who }
    }

    /// Returns the process that this key signs for.
    pub fn owner(&self) -> Process {
        self.who
    }

    /// Signs `body`, starting a signature chain.
    pub fn sign<T: Data>(&self, body: T) -> Signed<T> {
        Signed { body, signers: [self.who].into() }
    }

    /// Returns the chain extended by a signature over the body and all earlier signatures.
    pub fn countersign<T: Data>(&self, signed: &Signed<T>) -> Signed<T> {
        let mut signers = signed.signers.clone();
        signers.push(self.who);
        Signed { body: signed.body.clone(), signers }
    }
}

/// A body and a chain of signatures, each over the body and all signatures before it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub struct Signed<T> {
    body: T,
    signers: Vec<Process>,
}

impl<T: Data> Signed<T> {
    /// Returns the signed content.
    pub fn body(&self) -> &T {
        &self.body
    }

    /// Returns the processes that signed this chain, in the order of signing; never empty.
    pub fn signers(&self) -> &[Process] {
        &self.signers
    }

    /// True if all signatures are by different processes.
    pub fn distinct(&self) -> bool {
        self.signers.iter().enumerate().all(|(at, p)| !self.signers[..at].contains(p))
    }

    /// Returns the prefix of the chain with `length` signatures, which any holder of the chain can
    /// extract.
    ///
    /// Returns `None` if the chain is shorter or `length` is 0.
    pub fn first(&self, length: usize) -> Option<Self> {
        let signers = self.signers.get(..length).filter(|kept| !kept.is_empty())?;
        Some(Self { body: self.body.clone(), signers: signers.to_vec() })
    }
}

/// Any bit flip invalidates a signature, so a protocol's message type needs a variant for a
/// corrupted message. Only the bits of the body are counted here.
impl<T: Data + Bits> Signed<T> {
    /// Returns the size of the body in bits, excluding signatures.
    pub fn body_bits(&self, domain: Domain) -> u32 {
        self.body.bits(domain)
    }
}

impl<T: Renamed> Renamed for Signed<T> {
    fn rename(&mut self, by: &Renaming) {
        self.body.rename(by);
        self.signers.rename(by);
    }
}

impl<T: Coded> Coded for Signed<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        let since = to.bytes.len();
        self.body.encode(to);
        let until = to.bytes.len();
        to.all(self.signers.iter());
        to.signatures(since..until, &self.signers);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let before = from.bytes;
        let body = T::decode(from)?;
        let statement = &before[..before.len() - from.bytes.len()];
        let signers: Vec<Process> = from.all()?;
        if signers.is_empty() {
            return Err(DecodeError);
        }
        from.signatures(statement, &signers)?;
        Ok(Self { body, signers })
    }
}
