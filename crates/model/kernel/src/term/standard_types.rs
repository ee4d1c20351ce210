//! The terms of Rust's own types, and of processes, values and rounds.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::convert::Infallible;
use core::marker::PhantomData;

use super::{DataType, Form, NamedType, Reflect, Term};
use crate::{Process, ProcessSet, Round, Value};

/// Implements `Reflect` for types that have one term in both forms.
macro_rules! leaves {
    ($($($leaf:ty)|+ => $variant:ident, $content:expr;)*) => {
        $($(
            impl Reflect for $leaf {
                fn to_term(&self, _: Form) -> Term {
                    let content: fn(&Self) -> _ = $content;
                    Term::$variant(content(self))
                }

                fn data_type() -> DataType {
                    DataType::$variant
                }
            }
        )+)*
    };
}

leaves! {
    bool => Bool, |truth| *truth;
    u8 | u16 | u32 | u64 | usize | i8 | i16 | i32 | i64 | isize => Int, |number| *number as i128;
    Round => Int, |round| round.0.into();
    char | String => Text, |text| text.to_string().into();
    Process => Process, |process| *process;
    Value => Value, |value| *value;
}

impl Reflect for () {
    fn to_term(&self, _: Form) -> Term {
        Term::Tuple(Vec::new())
    }

    fn data_type() -> DataType {
        DataType::Tuple(&[])
    }
}

impl<T> Reflect for PhantomData<T> {
    fn to_term(&self, form: Form) -> Term {
        ().to_term(form)
    }

    fn data_type() -> DataType {
        <()>::data_type()
    }
}

impl Reflect for Infallible {
    fn to_term(&self, _: Form) -> Term {
        match *self {}
    }

    fn data_type() -> DataType {
        DataType::Named(NamedType { name: "Infallible", is_enum: true, variants: &[], read: None })
    }
}

impl<T: Reflect> Reflect for Option<T> {
    fn to_term(&self, form: Form) -> Term {
        match (self, form) {
            (None, _) => Term::None,
            (Some(content), Form::Exact) => Term::some(content.to_term(form)),
            (Some(content), Form::Shown) => content.to_term(form),
        }
    }

    fn data_type() -> DataType {
        DataType::Option(T::data_type)
    }
}

macro_rules! pointers {
    ($($pointer:ty),*) => {
        $(
            impl<T: Reflect> Reflect for $pointer {
                fn to_term(&self, form: Form) -> Term {
                    T::to_term(self, form)
                }

                fn data_type() -> DataType {
                    T::data_type()
                }
            }
        )*
    };
}

pointers!(&T, Box<T>, Arc<T>);

macro_rules! sequences {
    ($($sequence:ty $(, $length:ident)?;)*) => {
        $(
            impl<T: Reflect $(, const $length: usize)?> Reflect for $sequence {
                fn to_term(&self, form: Form) -> Term {
                    Term::List(self.iter().map(|element| element.to_term(form)).collect())
                }

                fn data_type() -> DataType {
                    DataType::List(T::data_type)
                }
            }
        )*
    };
}

sequences!(Vec<T>; VecDeque<T>; Arc<[T]>; [T; N], N;);

/// Sorts the items of an exact set or map by their terms. A condition can then build an equal term
/// without knowing how the type orders them.
fn in_order<T: Ord>(mut items: Vec<T>, form: Form) -> Vec<T> {
    if form == Form::Exact {
        items.sort();
    }
    items
}

impl<T: Reflect> Reflect for BTreeSet<T> {
    fn to_term(&self, form: Form) -> Term {
        Term::Set(in_order(self.iter().map(|member| member.to_term(form)).collect(), form))
    }

    fn data_type() -> DataType {
        DataType::Set(T::data_type)
    }
}

impl Reflect for ProcessSet {
    fn to_term(&self, _: Form) -> Term {
        Term::Set(self.iter().map(Term::Process).collect())
    }

    fn data_type() -> DataType {
        DataType::Set(Process::data_type)
    }
}

impl<K: Reflect, T: Reflect> Reflect for BTreeMap<K, T> {
    fn to_term(&self, form: Form) -> Term {
        let entries = self.iter().map(|(key, value)| (key.to_term(form), value.to_term(form)));
        Term::Map(in_order(entries.collect(), form))
    }

    fn data_type() -> DataType {
        DataType::Map(K::data_type, T::data_type)
    }
}
