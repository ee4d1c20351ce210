//! Messages that carry signatures, without the signatures.

/// Implements `Bits` for an enum of messages that has a case `Garbled`: a flipped bit breaks a
/// signature, whichever bit it is, and the receiver sees garbage.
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
                *self = Self::Garbled;
            }
        }
    };
}
pub(super) use sealed;
