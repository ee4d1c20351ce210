//! The source of a protocol's random choices and common coins on a real machine.

use std::io;
use std::sync::LazyLock;
use std::time::{Duration, UNIX_EPOCH};

use quorate_kernel::{ClockReading, Instant, Randomness, engine};
use quorate_trace::EventKind;

/// Local random choices seeded by the operating system, and a common coin derived from a group
/// secret.
///
/// All processes with the secret see the same coin and can predict it. Whoever creates the group
/// acts as the trusted dealer (Rabin 1983), so the coin is secure only against an adversary without
/// the secret, such as one that merely delays messages.
#[derive(Debug)]
pub struct RuntimeRandomness {
    rng_state: u64,
    coin_secret: u64,
    /// The random choices made, if they are being recorded for a trace.
    drawn: Option<Vec<EventKind>>,
}

impl RuntimeRandomness {
    /// Creates a source seeded by the operating system. `coin_secret` is shared by the group.
    ///
    /// # Errors
    /// If the operating system has no random numbers.
    pub fn from_entropy(coin_secret: u64) -> io::Result<Self> {
        let mut seed = [0; 8];
        getrandom::fill(&mut seed).map_err(io::Error::from)?;
        Ok(Self::seeded(u64::from_le_bytes(seed), coin_secret))
    }

    /// Creates a source with a fixed seed, for a reproducible run.
    pub fn seeded(rng_state: u64, coin_secret: u64) -> Self {
        Self { rng_state, coin_secret, drawn: None }
    }

    /// Starts recording the random choices.
    pub(crate) fn start_recording(&mut self) {
        self.drawn = Some(Vec::new());
    }

    /// Returns the random choices recorded since the last call.
    pub(crate) fn take_drawn(&mut self) -> Vec<EventKind> {
        self.drawn.as_mut().map(std::mem::take).unwrap_or_default()
    }

    pub(crate) fn draw(&mut self) -> u64 {
        self.rng_state = self.rng_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.rng_state)
    }
}

/// The finaliser of SplitMix64 (Steele, Lea, Flood 2014, figure 16).
fn mix(number: u64) -> u64 {
    let number = (number ^ number >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ number >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ number >> 31
}

impl Randomness for RuntimeRandomness {
    fn choose(&mut self, options: u32) -> u32 {
        let chosen = ((u128::from(self.draw()) * u128::from(options)) >> 64) as u32;
        if let Some(drawn) = &mut self.drawn {
            drawn.push(EventKind::Choose { options, chosen });
        }
        chosen
    }

    fn read_clock(&mut self, _: ClockReading) -> Option<Instant> {
        Some(engine::instant(0, clock_ticks()))
    }

    fn ticks_until(&mut self, deadline: Instant) -> Option<u64> {
        let (_, reading) = engine::instant_parts(deadline);
        Some(reading.saturating_sub(clock_ticks()).max(0).unsigned_abs())
    }

    fn common_coin(&mut self, toss: u64) -> bool {
        let coin = mix(self.coin_secret ^ mix(toss.wrapping_add(0x9e37_79b9_7f4a_7c15))) & 1 == 1;
        if let Some(drawn) = &mut self.drawn {
            drawn.push(EventKind::Toss { toss, coin });
        }
        coin
    }
}

/// Returns the microseconds since 1970. The clock of the system is read only once, because it may
/// be set back, whereas an instant on a disk must keep its meaning after a restart.
fn clock_ticks() -> i64 {
    static START: LazyLock<(Duration, std::time::Instant)> =
        LazyLock::new(|| (UNIX_EPOCH.elapsed().unwrap_or_default(), std::time::Instant::now()));
    (START.0 + START.1.elapsed()).as_micros() as i64
}
