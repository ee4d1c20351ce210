//! Messages that carry signatures, without the signatures.

/// As [`inspect!`](quorate_kernel::inspect) for an enum of messages that has a case `Garbled`: a
/// flipped bit breaks a signature, whichever bit it is, and the receiver sees garbage.
macro_rules! sealed {
    (enum $name:ident { $($variant:ident $(($($place:ident),+))?),* $(,)? }) => {
        quorate_kernel::coded!(enum $name { $($variant $(($($place),+))?),* });

        impl quorate_kernel::Renamed for $name {
            fn rename(&mut self, by: &quorate_kernel::Renaming) {
                match self {
                    $(Self::$variant $(($($place),+))? => {
                        $($(quorate_kernel::Renamed::rename($place, by);)+)?
                    })*
                }
            }
        }

        impl quorate_kernel::Bits for $name {
            fn bits(&self, domain: quorate_kernel::Domain) -> u32 {
                match self {
                    $(Self::$variant $(($($place),+))? => {
                        1 $($(+ quorate_kernel::Bits::bits($place, domain))+)?
                    })*
                }
            }

            fn flip(&mut self, _: u32, _: quorate_kernel::Domain) {
                *self = Self::Garbled;
            }
        }
    };
}
pub(super) use sealed;
