//! The models of the known objects, but for registers, stores and lists, which have a faster form
//! in `lists`.

mod containers;
mod counter;
mod cover;
mod etcd;
mod grown;
mod lives;
mod locks;
mod numbered;
mod registers;

pub(crate) use containers::{Container, Contents, Order};
pub(crate) use counter::Counter;
pub(crate) use etcd::Etcd;
pub(crate) use locks::{Lock, Semaphore};
pub(crate) use numbered::Modelled;
pub(crate) use registers::Versioned;
