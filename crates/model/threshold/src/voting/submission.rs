//! What a client submits to a log.

use quorate_kernel::{Bits, Data, Domain, Process, Value};

/// The real data of a [`Command`](super::Command).
#[derive(Clone, Copy, Default, Data)]
#[data(except(Bits))]
pub struct Submission {
    /// The process to which it was submitted.
    pub client: Process,
    /// Its number among the commands of that process, from 1.
    pub number: u16,
    /// The value that it writes.
    pub value: Value,
}

/// The client of a command in a message is its sender, and so takes no bits.
impl Bits for Submission {
    fn bits(&self, domain: Domain) -> u32 {
        (self.number, self.value).bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let mut sent = (self.number, self.value);
        sent.flip(bit, domain);
        (self.number, self.value) = sent;
    }
}
