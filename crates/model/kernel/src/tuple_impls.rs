//! Implements `Reflect`, `Renamed`, `Bits` and `Coded` for tuples, element by element.

use crate::{
    Bits, Coded, DataType, DecodeError, Domain, Form, Reader, Reflect, Renamed, Renaming, Term,
    Writer,
};

macro_rules! tuple {
    ($($part:ident $at:tt),+) => {
        impl<$($part: Reflect),+> Reflect for ($($part,)+) {
            fn to_term(&self, form: Form) -> Term {
                Term::Tuple([$(self.$at.to_term(form)),+].into())
            }

            fn data_type() -> DataType {
                DataType::Tuple(const { &[$($part::data_type as fn() -> DataType),+] })
            }
        }

        impl<$($part: Renamed),+> Renamed for ($($part,)+) {
            fn rename(&mut self, by: &Renaming) {
                $(self.$at.rename(by);)+
            }
        }

        impl<$($part: Bits),+> Bits for ($($part,)+) {
            fn bits(&self, domain: Domain) -> u32 {
                0 $(+ self.$at.bits(domain))+
            }

            fn flip(&mut self, bit: u32, domain: Domain) {
                $(
                    let Some(bit) = bit.checked_sub(self.$at.bits(domain)) else {
                        return self.$at.flip(bit, domain);
                    };
                )+
                let _ = bit;
            }
        }

        impl<$($part: Coded),+> Coded for ($($part,)+) {
            fn encode(&self, to: &mut Writer<'_>) {
                $(self.$at.encode(to);)+
            }

            fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
                Ok(($($part::decode(from)?,)+))
            }
        }
    };
}

tuple!(A 0, B 1);
tuple!(A 0, B 1, C 2);
tuple!(A 0, B 1, C 2, D 3);
tuple!(A 0, B 1, C 2, D 3, E 4);
tuple!(A 0, B 1, C 2, D 3, E 4, F 5);
