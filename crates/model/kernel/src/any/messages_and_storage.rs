//! Type-erased messages, stable-storage records and stable storage.

use alloc::string::String;
use alloc::sync::Arc;
use core::any::Any;
use core::cmp::Ordering;

use super::data::{DynData, Erased, impl_erased, impl_erased_bits, order};
use crate::{
    Bits, Coded, Data, DecodeError, Domain, Field, Fields, Message, Process, Reader, Reflect,
    Renamed, Stable, Value, Writer,
};

/// A type-erased protocol message.
pub type AnyMessage = Erased<dyn DynMessage>;
/// The type-erased stable storage of a process, which survives a crash.
pub type AnyStable = Erased<dyn DynStable>;
/// A type-erased record: one update to stable storage.
pub type AnyRecord = Erased<dyn DynRecord>;

/// Object-safe form of [`Message`], which labels, encodes and counts the cost of a protocol
/// message; backs [`AnyMessage`].
#[allow(missing_docs)]
pub trait DynMessage: DynData + Bits + Reflect {
    fn copy(&self) -> Arc<dyn DynMessage>;
    fn order(&self, other: &dyn Any) -> Ordering;
    fn write(&self, to: &mut Writer<'_>);
    fn label(&self, name: &dyn Fn(Value) -> String) -> String;
    fn messages(&self, to: Process) -> u64;
    fn items(&self, to: Process) -> u64;
    fn cost_bits(&self, to: Process, domain: Domain) -> u64;
    fn cost_to_all(&self, from: Process, n: u16, domain: Domain) -> [u64; 3];
}

impl<M: Message> DynMessage for M {
    fn copy(&self) -> Arc<dyn DynMessage> {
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

impl_erased!(DynMessage, ordered);

impl AnyMessage {
    /// Erases the type of a message.
    pub fn new<M: Message>(message: M) -> Self {
        Self(Arc::new(message))
    }
}

impl_erased_bits!(AnyMessage);

impl Coded for AnyMessage {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.decode_erased()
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

/// Object-safe cloning and encoding of a [`Stable::Record`], one update to stable storage; backs
/// [`AnyRecord`].
#[allow(missing_docs)]
pub trait DynRecord: DynData + Bits + Reflect {
    fn copy(&self) -> Arc<dyn DynRecord>;
    fn write(&self, to: &mut Writer<'_>);
}

impl<R: Data + Bits + Coded + Reflect> DynRecord for R {
    fn copy(&self) -> Arc<dyn DynRecord> {
        Arc::new(self.clone())
    }

    fn write(&self, to: &mut Writer<'_>) {
        self.encode(to);
    }
}

impl_erased!(DynRecord);

impl AnyRecord {
    /// Erases the type of a stable-storage record.
    pub fn new<R: Data + Bits + Coded + Reflect>(record: R) -> Self {
        Self(Arc::new(record))
    }
}

impl_erased_bits!(AnyRecord);

impl Coded for AnyRecord {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.decode_erased()
    }
}

/// Object-safe form of [`Stable`], the storage of a process that survives a crash; backs
/// [`AnyStable`].
#[allow(missing_docs)]
pub trait DynStable: DynData + Renamed + Fields + Reflect {
    fn copy(&self) -> Arc<dyn DynStable>;
    fn write(&self, to: &mut Writer<'_>);
    fn dyn_apply(&mut self, record: &AnyRecord);
    fn dyn_log_length(&self) -> usize;
}

impl<S: Stable> DynStable for S {
    fn copy(&self) -> Arc<dyn DynStable> {
        Arc::new(self.clone())
    }

    fn write(&self, to: &mut Writer<'_>) {
        self.encode(to);
    }

    fn dyn_apply(&mut self, record: &AnyRecord) {
        self.apply(record.get());
    }

    fn dyn_log_length(&self) -> usize {
        self.log_length()
    }
}

impl_erased!(DynStable);

impl AnyStable {
    /// Erases the type of a process's stable storage.
    pub fn new<S: Stable>(stable: S) -> Self {
        Self(Arc::new(stable))
    }
}

impl Default for AnyStable {
    /// # Panics
    /// Always. Use `Protocol::initial_stable`, which knows the concrete protocol.
    fn default() -> Self {
        panic!("type-erased stable storage is created by Protocol::initial_stable")
    }
}

impl Fields for AnyStable {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.0.fields(each);
    }

    fn retain(&mut self, is_read: &dyn Fn(&str) -> bool) {
        self.change().retain(is_read);
    }
}

impl Coded for AnyStable {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.write(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.decode_erased()
    }
}

impl Stable for AnyStable {
    type Record = AnyRecord;

    fn apply(&mut self, record: &AnyRecord) {
        // The engines also apply records outside a step, to find what a crash leaves of it.
        if crate::opaque::run_as_handler(|| self.change().dyn_apply(record)) {
            crate::opaque::note_use_of_number();
        }
    }

    fn log_length(&self) -> usize {
        self.0.dyn_log_length()
    }
}
