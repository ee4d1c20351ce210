//! Two kinds of field that help a proof for all sizes, and that no run shows.

use core::fmt::{self, Debug};

use quorate_kernel::{Bits, Data, DataType, Domain, Form, Reflect, Renamed, Term};
use quorate_threshold::voting::ShownFlag;

/// A part of a request that its answer repeats. The receiver knows it, so it takes no bits.
#[derive(Clone, Copy, Data)]
#[data(except(Bits))]
pub struct Repeated<T>(pub T);

impl<T: Renamed> Bits for Repeated<T> {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

/// A flag in stable storage, by which a first leader knows that it is not new.
///
/// The handlers ask only whether the storage has any record. That is soon true of every process,
/// so a proof need not tell the first leader from the others for long.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug, Reflect, Bits))]
pub struct StoredFlag {
    flag: ShownFlag,
    has_record: bool,
}

impl StoredFlag {
    pub(super) fn note_record(&mut self) {
        self.has_record = true;
    }

    pub(super) fn set(&mut self) {
        self.flag = true.into();
    }

    pub(super) fn has_no_record(self) -> bool {
        !self.has_record
    }
}

impl Debug for StoredFlag {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.flag.fmt(out)
    }
}

impl Reflect for StoredFlag {
    fn to_term(&self, form: Form) -> Term {
        self.flag.to_term(form)
    }

    fn data_type() -> DataType {
        bool::data_type()
    }
}

impl Bits for StoredFlag {
    fn bits(&self, domain: Domain) -> u32 {
        self.flag.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.flag.flip(bit, domain);
        self.has_record = *self.flag.real();
    }
}
