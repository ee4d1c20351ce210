//! Messages, records and stored state without their types.

use alloc::string::String;
use alloc::sync::Arc;
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::Debug;

use super::data::{Datum, Erased, bits_of_role, order, role};
use crate::{
    Bits, Coded, Data, Domain, Fields, Garbled, Message, Process, Reader, Renamed, Stable, Value,
    Writer,
};

/// A message of some protocol.
pub type AnyMessage = Erased<dyn MessageRole>;
/// The stored state of a process: what survives a crash.
pub type AnyStable = Erased<dyn StableRole>;
/// One change of the stored state.
pub type AnyRecord = Erased<dyn RecordRole>;

/// The functions of an [`AnyMessage`]: see [`Message`].
#[allow(missing_docs)]
pub trait MessageRole: Datum + Bits {
    fn copy(&self) -> Arc<dyn MessageRole>;
    fn order(&self, other: &dyn Any) -> Ordering;
    fn write(&self, to: &mut Writer<'_>);
    fn label(&self, name: &dyn Fn(Value) -> String) -> String;
    fn messages(&self, to: Process) -> u64;
    fn items(&self, to: Process) -> u64;
    fn cost_bits(&self, to: Process, domain: Domain) -> u64;
    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3];
}

impl<M: Message> MessageRole for M {
    fn copy(&self) -> Arc<dyn MessageRole> {
        Arc::new(self.clone())
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(self, other)
    }

    fn write(&self, to: &mut Writer<'_>) {
        self.encode(to);
    }

    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        Message::label(self, name)
    }

    fn messages(&self, to: Process) -> u64 {
        Message::messages(self, to)
    }

    fn items(&self, to: Process) -> u64 {
        Message::items(self, to)
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        Message::cost_bits(self, to, domain)
    }

    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3] {
        Message::cost_to_all(self, from, n, domain)
    }
}

role!(MessageRole, ordered);

impl AnyMessage {
    /// A message without its type.
    pub fn new<M: Message>(message: M) -> Self {
        Self(Arc::new(message))
    }
}

bits_of_role!(AnyMessage);

impl Coded for AnyMessage {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.untyped()
    }
}

impl Message for AnyMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.0.label(name)
    }

    fn messages(&self, to: Process) -> u64 {
        self.0.messages(to)
    }

    fn items(&self, to: Process) -> u64 {
        self.0.items(to)
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        self.0.cost_bits(to, domain)
    }

    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3] {
        self.0.cost_to_all(from, n, domain)
    }
}

/// The functions of an [`AnyRecord`]: see [`Stable::Record`].
#[allow(missing_docs)]
pub trait RecordRole: Datum + Bits {
    fn copy(&self) -> Arc<dyn RecordRole>;
    fn write(&self, to: &mut Writer<'_>);
}

impl<R: Data + Bits + Coded> RecordRole for R {
    fn copy(&self) -> Arc<dyn RecordRole> {
        Arc::new(self.clone())
    }

    fn write(&self, to: &mut Writer<'_>) {
        self.encode(to);
    }
}

role!(RecordRole);

impl AnyRecord {
    /// A record without its type.
    pub fn new<R: Data + Bits + Coded>(record: R) -> Self {
        Self(Arc::new(record))
    }
}

bits_of_role!(AnyRecord);

impl Coded for AnyRecord {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.untyped()
    }
}

/// The functions of an [`AnyStable`]: see [`Stable`].
#[allow(missing_docs)]
pub trait StableRole: Datum + Renamed + Fields {
    fn copy(&self) -> Arc<dyn StableRole>;
    fn write(&self, to: &mut Writer<'_>);
    fn change_by(&mut self, record: &AnyRecord);
}

impl<S: Stable> StableRole for S {
    fn copy(&self) -> Arc<dyn StableRole> {
        Arc::new(self.clone())
    }

    fn write(&self, to: &mut Writer<'_>) {
        self.encode(to);
    }

    fn change_by(&mut self, record: &AnyRecord) {
        self.apply(record.get());
    }
}

role!(StableRole);

impl AnyStable {
    /// A state that survives a crash, without its type.
    pub fn new<S: Stable>(stable: S) -> Self {
        Self(Arc::new(stable))
    }
}

impl Default for AnyStable {
    /// # Panics
    /// Always: `Protocol::blank` knows the protocol.
    fn default() -> Self {
        panic!("what a process has stored at first is what Protocol::blank says")
    }
}

impl Fields for AnyStable {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Debug)) {
        self.0.fields(each);
    }
}

impl Coded for AnyStable {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.untyped()
    }
}

impl Stable for AnyStable {
    type Record = AnyRecord;

    fn apply(&mut self, record: &AnyRecord) {
        self.change().change_by(record);
    }
}
