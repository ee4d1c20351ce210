//! Random message delays and faults. Each random number is a hash of the seed, a purpose and a key,
//! so removing one fault changes no other.

use crate::semantics::SystemModel;
use quorate_kernel::{Links, Timing};

/// A probability, in units of 1/65,536.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Probability(pub u16);

impl Probability {
    /// Probability zero.
    pub const NEVER: Self = Self(0);

    /// Returns the probability `thousandths` / 1000, capped just below 1.
    pub const fn permille(thousandths: u32) -> Self {
        let parts = thousandths * 65_536 / 1_000;
        Self(if parts > 65_535 { 65_535 } else { parts as u16 })
    }

    /// Returns true with this probability, using the low 16 bits of `draw`.
    fn hits(self, draw: u64) -> bool {
        (draw & 0xffff) < u64::from(self.0)
    }
}

/// The random delays and the loss and duplication rates of messages whose fate is not scripted
/// individually.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RandomLinkModel {
    /// The shortest and the longest delay of a message that is not slow, in ticks, both included.
    pub delay_ticks: (u64, u64),
    /// The probability that a message's delay is multiplied by up to `slow_factor`, while no delay
    /// bound holds.
    pub slow: Probability,
    /// The maximum factor by which a slow message's delay is multiplied.
    pub slow_factor: u32,
    /// The probability that a lossy link loses a message before GST.
    pub loss: Probability,
    /// The probability that a lossy link duplicates a message before GST.
    pub duplication: Probability,
    /// The probability that a message in transit is lost if its sender crashes. It does not apply
    /// to strong links, which deliver even if the sender crashes.
    pub orphaned: Probability,
}

impl RandomLinkModel {
    /// Returns the model in which every message takes exactly `delay_ticks` and none is lost.
    pub const fn constant(delay_ticks: u64) -> Self {
        Self {
            delay_ticks: (delay_ticks, delay_ticks),
            slow: Probability::NEVER,
            slow_factor: 1,
            loss: Probability::NEVER,
            duplication: Probability::NEVER,
            orphaned: Probability::NEVER,
        }
    }
}

/// The outcome of one message: delivered, duplicated, lost or omitted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum MessageOutcome {
    /// The message is delivered after this delay in ticks.
    Arrives(u64),
    /// The message is delivered twice, after these two delays in ticks.
    Duplicated(u64, u64),
    /// The link loses the message.
    Lost,
    /// The sender omits to send the message.
    Omitted,
    /// The message arrives after this delay in ticks, and the receiver omits to receive it.
    Missed(u64),
}

/// The use of a random number, which separates the random streams of one seed.
#[derive(Clone, Copy)]
pub(crate) enum RandomPurpose {
    MessageOutcome = 1,
    Orphan = 2,
    Choice = 3,
    Coin = 4,
    Lie = 5,
    Omission = 6,
    Swarm = 7,
    Action = 8,
}

/// Returns 64 random bits as a pure function of the seed, the purpose and the key.
pub(crate) fn draw(seed: u64, purpose: RandomPurpose, key: u64) -> u64 {
    RandomStream::of(seed, purpose).on(key)
}

/// The counter-based random stream of one seed and one purpose.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RandomStream(u64);

impl RandomStream {
    pub(crate) fn of(seed: u64, purpose: RandomPurpose) -> Self {
        Self(mix(seed ^ (purpose as u64) << 56))
    }

    /// Returns the random number for `key`.
    #[inline]
    pub(crate) fn on(self, key: u64) -> u64 {
        mix(self.0 ^ key)
    }
}

/// The SplitMix64 step and finaliser (Steele, Lea, Flood 2014): a bijection with full avalanche.
/// Different keys and adjacent seeds must be uncorrelated, because correlated coins can keep a
/// randomised protocol from ever deciding.
#[inline]
fn mix(number: u64) -> u64 {
    let mut z = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ z >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ z >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ z >> 31
}

/// Returns the XOR of the two halves of a 128-bit product.
#[inline]
fn fold(a: u64, b: u64) -> u64 {
    let wide = u128::from(a) * u128::from(b | 1);
    (wide as u64) ^ (wide >> 64) as u64
}

/// Maps a random `draw` to `0..bound`, using its high bits.
#[inline]
pub(crate) fn below(draw: u64, bound: u64) -> u64 {
    ((u128::from(draw) * u128::from(bound)) >> 64) as u64
}

impl RandomLinkModel {
    /// Returns the outcome of a message sent at time `now`, as determined by the random number
    /// `draw`.
    #[inline]
    pub(crate) fn outcome(
        &self,
        model: &SystemModel,
        now: u64,
        gst: u64,
        draw: u64,
    ) -> MessageOutcome {
        let (min, max) = self.delay_ticks;
        let mut delay = min + below(draw, max - min + 1);
        let after_gst = now >= gst;
        if after_gst && model.timing != Timing::Asynchronous {
            return MessageOutcome::Arrives(delay.min(model.delay_ticks));
        }
        let bounded = match model.timing {
            Timing::Synchronous => true,
            Timing::Partial => after_gst,
            Timing::Asynchronous => false,
        };
        let more = fold(draw, 0x8ebc_6af0_9c88_c6e3);
        if self.slow != Probability::NEVER && !bounded && self.slow.hits(more >> 16) {
            delay = delay.saturating_mul(1 + below(more.rotate_left(40), self.slow_factor.into()));
        }
        match model.timing {
            Timing::Synchronous => delay = delay.min(model.delay_ticks),
            Timing::Partial => {
                let latest = now.max(gst) + model.delay_ticks;
                delay = delay.min(latest - now);
            }
            Timing::Asynchronous => {}
        }
        if after_gst || model.links != Links::Lossy {
            return MessageOutcome::Arrives(delay);
        }
        if self.loss.hits(more) {
            return MessageOutcome::Lost;
        }
        if model.duplicates && self.duplication.hits(more >> 32) {
            return MessageOutcome::Duplicated(
                delay,
                delay + below(more.rotate_left(20), 4 * max + 1),
            );
        }
        MessageOutcome::Arrives(delay)
    }

    /// Returns true if a message is lost because its sender crashed after sending it.
    pub(crate) fn orphaned(&self, draw: u64) -> bool {
        self.orphaned.hits(draw)
    }
}
