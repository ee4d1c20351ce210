//! Bit flips in messages whose signatures are modelled but not represented.

/// Implements `Bits` for a message enum with a variant `Corrupted`. Flipping any bit invalidates
/// the signature, so the message becomes that variant.
macro_rules! sealed {
    (enum $name:ident { $($variant:ident $(($($place:ident),+))?),* $(,)? }) => {
        impl quorate_kernel::Bits for $name {
            fn bits(&self, domain: quorate_kernel::Domain) -> u32 {
                match self {
                    $(Self::$variant $(($($place),+))? => {
                        1 $($(+ quorate_kernel::Bits::bits($place, domain))+)?
                    })*
                }
            }

            fn flip(&mut self, _: u32, _: quorate_kernel::Domain) {
                *self = Self::Corrupted;
            }
        }
    };
}
pub(super) use sealed;
