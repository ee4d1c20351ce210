//! Reference-counted trait objects with dynamic equality, ordering and hashing.

use alloc::sync::Arc;
use core::any::{Any, TypeId};
use core::cmp::Ordering;
use core::fmt::{self, Debug};
use core::hash::{Hash, Hasher};

use crate::{Data, DataType, Form, Reflect, Renamed, Term};

/// A shared, copy-on-write, type-erased value. `T` is the trait object type that gives its
/// operations.
pub struct Erased<T: ?Sized>(pub(super) Arc<T>);

/// Object-safe equality and hashing for type-erased values.
pub trait DynData: Any + Debug + Send + Sync {
    /// Returns the value as `Any`, for downcasting.
    fn as_any(&self) -> &dyn Any;
    /// Returns the value as mutable `Any`, for downcasting.
    fn as_any_mut(&mut self) -> &mut dyn Any;
    /// Returns true if `other` has the same concrete type and is equal.
    fn dyn_eq(&self, other: &dyn Any) -> bool;
    /// Feeds the value into `hasher`.
    fn dyn_hash(&self, hasher: &mut dyn Hasher);
}

impl<T: Data> DynData for T {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        self
    }

    fn dyn_eq(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<T>().is_some_and(|other| self == other)
    }

    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

/// Compares two values by `Ord` if they have the same type, and by `TypeId` otherwise.
pub(super) fn order<T: Ord + 'static>(one: &T, other: &dyn Any) -> Ordering {
    match other.downcast_ref::<T>() {
        Some(other) => one.cmp(other),
        None => TypeId::of::<T>().cmp(&other.type_id()),
    }
}

impl<T: ?Sized + DynData> Erased<T> {
    /// Downcasts the value to its concrete type `C`.
    ///
    /// # Panics
    /// If the value has another type, which means that an engine has mixed up two protocols.
    pub fn get<C: 'static>(&self) -> &C {
        let value = (*self.0).as_any().downcast_ref();
        value.expect("the value belongs to the configured protocol")
    }
}

impl<T: ?Sized> Clone for Erased<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T: ?Sized + DynData> PartialEq for Erased<T> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || (*self.0).dyn_eq((*other.0).as_any())
    }
}

impl<T: ?Sized + DynData> Eq for Erased<T> {}

impl<T: ?Sized + DynData> Hash for Erased<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (*self.0).dyn_hash(state);
    }
}

impl<T: ?Sized + DynData> Debug for Erased<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(&*self.0, out)
    }
}

impl<T: ?Sized + Reflect> Reflect for Erased<T> {
    fn to_term(&self, form: Form) -> Term {
        self.0.to_term(form)
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}

/// Implements copy-on-write access, `Renamed` and optionally `Ord` for `Erased<dyn Trait>`.
macro_rules! impl_erased {
    ($dyn_trait:ident, ordered) => {
        impl_erased!($dyn_trait);

        impl PartialOrd for Erased<dyn $dyn_trait> {
            fn partial_cmp(&self, other: &Self) -> Option<core::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }

        impl Ord for Erased<dyn $dyn_trait> {
            fn cmp(&self, other: &Self) -> core::cmp::Ordering {
                (*self.0).order((*other.0).as_any())
            }
        }
    };
    ($dyn_trait:ident) => {
        impl Erased<dyn $dyn_trait> {
            /// Returns mutable access to the value, cloning it first if it is shared.
            pub(super) fn change(&mut self) -> &mut dyn $dyn_trait {
                if alloc::sync::Arc::get_mut(&mut self.0).is_none() {
                    self.0 = self.0.copy();
                }
                alloc::sync::Arc::get_mut(&mut self.0).expect("nobody else has the copy")
            }
        }

        impl $crate::Renamed for Erased<dyn $dyn_trait> {
            fn rename(&mut self, by: &$crate::Renaming) {
                self.change().rename(by);
            }
        }
    };
}

/// Implements [`Bits`](crate::Bits) for a type-erased value by delegating to its trait object.
macro_rules! impl_erased_bits {
    ($any:ident) => {
        impl $crate::Bits for $any {
            fn bits(&self, domain: $crate::Domain) -> u32 {
                self.0.bits(domain)
            }

            fn flip(&mut self, bit: u32, domain: $crate::Domain) {
                self.change().flip(bit, domain);
            }
        }
    };
}

pub(super) use {impl_erased, impl_erased_bits};

/// A type-erased input or timer id, which supports ordering and symmetry renaming.
pub type AnyData = Erased<dyn DynOrdered>;

/// Object-safe cloning and ordering for the type-erased inputs and timer ids held by [`AnyData`].
pub trait DynOrdered: DynData + Reflect + Renamed {
    /// Clones the value into a new `Arc`.
    fn copy(&self) -> Arc<dyn DynOrdered>;
    /// Compares the value with `other`; values of different types are ordered by `TypeId`.
    fn order(&self, other: &dyn Any) -> Ordering;
}

impl<T: Data + Ord + Reflect + Renamed> DynOrdered for T {
    fn copy(&self) -> Arc<dyn DynOrdered> {
        Arc::new(self.clone())
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(self, other)
    }
}

impl_erased!(DynOrdered, ordered);

impl AnyData {
    /// Erases the type of `value`.
    pub fn new<T: Data + Ord + Reflect + Renamed>(value: T) -> Self {
        Self(Arc::new(value))
    }
}
