//! Values behind a pointer.

use alloc::sync::Arc;
use core::any::{Any, TypeId};
use core::cmp::Ordering;
use core::fmt::{self, Debug};
use core::hash::{Hash, Hasher};

use crate::{Data, Renamed};

/// A value whose type an engine does not know. `T` says what can be done with it.
pub struct Erased<T: ?Sized>(pub(super) Arc<T>);

/// A value that can be compared and hashed, whatever its type.
pub trait Datum: Any + Debug + Send + Sync {
    /// The value, to be taken for one of its type.
    fn as_any(&self) -> &dyn Any;
    /// The same, to be changed.
    fn as_any_mut(&mut self) -> &mut dyn Any;
    /// True if the other is of the same type and equal.
    fn is_same(&self, other: &dyn Any) -> bool;
    /// Hashes it.
    fn feed(&self, hasher: &mut dyn Hasher);
}

impl<T: Data> Datum for T {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        self
    }

    fn is_same(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<T>().is_some_and(|other| self == other)
    }

    fn feed(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

/// How two values of unknown types are ordered: as their type says if they have the same.
pub(super) fn order<T: Ord + 'static>(one: &T, other: &dyn Any) -> Ordering {
    match other.downcast_ref::<T>() {
        Some(other) => one.cmp(other),
        None => TypeId::of::<T>().cmp(&other.type_id()),
    }
}

impl<T: ?Sized + Datum> Erased<T> {
    /// The value.
    ///
    /// # Panics
    /// If it is of another type: then an engine has mixed up two protocols.
    pub fn get<C: 'static>(&self) -> &C {
        let value = (*self.0).as_any().downcast_ref();
        value.expect("a value of the protocol that the configuration is of")
    }
}

impl<T: ?Sized> Clone for Erased<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T: ?Sized + Datum> PartialEq for Erased<T> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || (*self.0).is_same((*other.0).as_any())
    }
}

impl<T: ?Sized + Datum> Eq for Erased<T> {}

impl<T: ?Sized + Datum> Hash for Erased<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (*self.0).feed(state);
    }
}

impl<T: ?Sized + Datum> Debug for Erased<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(&*self.0, out)
    }
}

/// Gives a kind of values its order, and lets one that others share be changed.
macro_rules! role {
    ($role:ident, ordered) => {
        role!($role);

        impl PartialOrd for Erased<dyn $role> {
            fn partial_cmp(&self, other: &Self) -> Option<core::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }

        impl Ord for Erased<dyn $role> {
            fn cmp(&self, other: &Self) -> core::cmp::Ordering {
                (*self.0).order((*other.0).as_any())
            }
        }
    };
    ($role:ident) => {
        impl Erased<dyn $role> {
            /// The value, to be changed: a copy if others have it too.
            pub(super) fn change(&mut self) -> &mut dyn $role {
                if alloc::sync::Arc::get_mut(&mut self.0).is_none() {
                    self.0 = self.0.copy();
                }
                alloc::sync::Arc::get_mut(&mut self.0).expect("nobody else has the copy")
            }
        }

        impl $crate::Renamed for Erased<dyn $role> {
            fn rename(&mut self, by: &$crate::Renaming) {
                self.change().rename(by);
            }
        }
    };
}

/// The bits of a value without its type, for a role that has [`Bits`](crate::Bits).
macro_rules! bits_of_role {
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

pub(super) use {bits_of_role, role};

/// A value with an order and with names in it: an input, or what a timer is told apart by.
pub type AnyDatum = Erased<dyn Named>;

/// What can be done with an [`AnyDatum`].
pub trait Named: Datum + Renamed {
    /// A copy.
    fn copy(&self) -> Arc<dyn Named>;
    /// Its order among those of its type.
    fn order(&self, other: &dyn Any) -> Ordering;
}

impl<T: Data + Ord + Renamed> Named for T {
    fn copy(&self) -> Arc<dyn Named> {
        Arc::new(self.clone())
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(self, other)
    }
}

role!(Named, ordered);

impl AnyDatum {
    /// A value without its type.
    pub fn new<T: Data + Ord + Renamed>(value: T) -> Self {
        Self(Arc::new(value))
    }
}
