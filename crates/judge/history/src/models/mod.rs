//! Models of the built-in object types, except registers, key-value stores and logs, which
//! `token_lists` handles faster.

mod containers;
mod counter;
mod interned_model;
mod interval_cover;
mod locks;
mod stack_lifetimes;
mod versioned_register;

pub(crate) use containers::{ContainerModel, ContainerSubhistory, RemovalOrder};
pub(crate) use counter::CounterModel;
pub(crate) use interned_model::ModelSubhistory;
pub(crate) use locks::{LockModel, SemaphoreModel};
pub(crate) use versioned_register::VersionedRegisterModel;
