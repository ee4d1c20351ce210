//! The encoding of a global state as a vector of 32-bit words: local state ids, the id of the run's
//! history of inputs and outputs, coin tosses, counts of bounded events, and in-flight messages.

pub(crate) mod call_fingerprints;
pub(crate) mod orbit_fingerprints;
pub(crate) mod state_delta;

use quorate_kernel::Links;

use super::model::fingerprint::{Fingerprint, StateComponent, component_hash};
use super::model::local_state_info::state_flags;
use super::model::transition::LOSABLE;
use super::model::worker_tables::WorkerTransitionCache;
use super::question::scope::{LOSSES_MAX, SearchScope};

/// The number of words between the local states and the messages of an encoded state.
pub(crate) const HEADER_WORDS: usize = 4;

/// A view of an encoded global state: n local state ids, the id of the run's history of inputs and
/// outputs, the coin tosses, two words that count bounded events, and the in-flight messages.
#[derive(Clone, Copy)]
pub(crate) struct EncodedGlobalState<'w> {
    pub(crate) words: &'w [u32],
    pub(crate) n: usize,
}

impl<'w> EncodedGlobalState<'w> {
    #[inline]
    pub(crate) fn local_states(self) -> &'w [u32] {
        &self.words[..self.n]
    }

    #[inline]
    pub(crate) fn observations(self) -> u32 {
        self.words[self.n]
    }

    /// Returns the words between the local states and the messages.
    #[inline]
    pub(crate) fn header(self) -> [u32; HEADER_WORDS] {
        *self.words[self.n..].first_chunk().expect("every state has a header")
    }

    pub(crate) fn coins(self) -> u32 {
        self.words[self.n + 1]
    }

    pub(crate) fn usage(self) -> BoundUsage {
        BoundUsage::unpack(self.words[self.n + 2], self.words[self.n + 3])
    }

    #[inline]
    pub(crate) fn messages(self) -> &'w [u32] {
        &self.words[self.n + HEADER_WORDS..]
    }

    /// Returns the in-flight message at `index`.
    #[inline]
    pub(crate) fn message(self, index: usize) -> u32 {
        self.words[self.n + HEADER_WORDS + index]
    }

    /// Computes the global state's fingerprint from scratch, rather than incrementally.
    pub(crate) fn fingerprint(
        self,
        fifo: bool,
        tables: &mut WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        let local_states = self
            .local_states()
            .iter()
            .map(|local_state| component_hash(StateComponent::LocalState, u64::from(*local_state)));
        let head =
            local_states.fold(0, Fingerprint::wrapping_add).wrapping_add(self.header_fingerprint());
        head.wrapping_add(self.messages_fingerprint(fifo, tables))
    }

    /// Returns the contribution of the in-flight messages to the fingerprint.
    pub(crate) fn messages_fingerprint(
        self,
        fifo: bool,
        tables: &mut WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        let mut link = None;
        let mut index = 0;
        self.messages().iter().fold(0, |sum: Fingerprint, event| {
            if !fifo {
                return sum
                    .wrapping_add(component_hash(StateComponent::Message, u64::from(*event)));
            }
            let on = tables.event(*event);
            index = if link == Some((on.from, on.to)) { index + 1 } else { 0 };
            link = Some((on.from, on.to));
            sum.wrapping_add(tables.queued_hash(*event, index))
        })
    }

    pub(crate) fn header_fingerprint(self) -> Fingerprint {
        let (low, high) = (self.words[self.n + 2], self.words[self.n + 3]);
        component_hash(StateComponent::Observations, u64::from(self.observations()))
            .wrapping_add(component_hash(StateComponent::Coins, u64::from(self.coins())))
            .wrapping_add(usage_fingerprint(low, high))
    }
}

pub(crate) fn usage_fingerprint(low: u32, high: u32) -> Fingerprint {
    component_hash(StateComponent::Usage, u64::from(high & 0xff_ffff) << 32 | u64::from(low))
}

/// The number of each kind of bounded event that the run has used so far, and whether GST has
/// passed. Of these counts, only `lies` is kept after GST.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct BoundUsage {
    pub(crate) timers: u8,
    pub(crate) crashes: u8,
    pub(crate) restarts: u8,
    pub(crate) flips: u8,
    pub(crate) lies: u16,
    pub(crate) losses: u8,
    pub(crate) after_gst: bool,
    /// After GST: whether a message was lost before it, if that is tracked.
    pub(crate) lost: bool,
    /// After GST: how often other timers have fired while each process's timer was pending.
    pub(crate) overtakes: TimerOvertakes,
}

/// For each process, a four-bit count of other processes' timeouts while its own timer is pending.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct TimerOvertakes(u32);

impl TimerOvertakes {
    pub(crate) fn of(self, process: usize) -> u8 {
        (self.0 >> (4 * process) & 15) as u8
    }

    /// Increments, for each given process, the count of other processes' timeouts that have
    /// overtaken its pending timer.
    pub(crate) fn increment(self, mut processes: impl Iterator<Item = usize>) -> Self {
        Self(processes.try_fold(self.0, |all, at| all.checked_add(1 << (4 * at))).unwrap_or(self.0))
    }

    /// Resets one process's count of the timeouts that have overtaken its pending timer.
    pub(crate) fn reset(self, process: usize) -> Self {
        Self(self.0 & !(15 << (4 * process)))
    }
}

impl BoundUsage {
    fn unpack(low: u32, high: u32) -> Self {
        let (lies, after_gst, lost) = ((high >> 1) as u16, high & 1 == 1, high >> 17 & 1 == 1);
        if after_gst {
            return Self {
                lies,
                after_gst,
                lost,
                overtakes: TimerOvertakes(low),
                ..Self::default()
            };
        }
        let [timers, crashes, restarts, flips] = low.to_le_bytes();
        let losses = (high >> 18) as u8 & LOSSES_MAX;
        Self { timers, crashes, restarts, flips, lies, losses, lost, ..Self::default() }
    }

    pub(crate) fn pack(self) -> [u32; 2] {
        let usage = u32::from_le_bytes([self.timers, self.crashes, self.restarts, self.flips]);
        let low = if self.after_gst { self.overtakes.0 } else { usage };
        let lost = u32::from(self.losses) << 18 | u32::from(self.lost) << 17;
        [low, lost | u32::from(self.lies) << 1 | u32::from(self.after_gst)]
    }
}

/// The results of the common coin tosses so far, in two bits per toss.
#[derive(Clone, Copy)]
pub(crate) struct CommonCoinResults(pub(crate) u32);

/// The number of common coin tosses that a state can record; a run that needs more is truncated.
pub(crate) const TOSSES_MAX: u64 = 16;

impl CommonCoinResults {
    /// Returns true if the common coin toss with this number has no result yet.
    pub(crate) fn is_untossed(self, toss: u64) -> bool {
        self.0 >> ((toss % TOSSES_MAX) * 2) & 3 == 0
    }

    /// Records these common coin toss results; `None` if one contradicts an earlier result.
    pub(crate) fn with(self, tosses: &[(u64, bool)]) -> Option<Self> {
        let mut coins = self.0;
        for (toss, heads) in tosses {
            let at = (toss % TOSSES_MAX) * 2;
            match coins >> at & 3 {
                0 => coins |= (2 | u32::from(*heads)) << at,
                known if (known & 1 == 1) != *heads => return None,
                _ => {}
            }
        }
        Some(Self(coins))
    }
}

/// The processes of a global state, classified into bit sets by status and enabled events.
///
/// Among more than 64 processes, those whose numbers differ by 64 share a [`bit`]. Nothing fails in
/// so large a group, so the sets about faults are exact, and the others have some members too many.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ProcessMasks {
    pub(crate) up: u64,
    pub(crate) down: u64,
    pub(crate) traitors: u64,
    /// The bit set of processes that may halt at any time without a crash step.
    pub(crate) crash_stop: u64,
    /// The bit set of processes with a pending initial request, which precedes all other events.
    pub(crate) request_first: u64,
    /// The bit set of processes with running timers.
    pub(crate) has_timers: u64,
    /// The bit set of processes with a pending client request or an enabled action.
    pub(crate) has_request: u64,
    /// The bit set of Byzantine processes that record the signed messages they receive.
    pub(crate) eavesdroppers: u64,
    /// The bit set of processes to which Byzantine processes can send a message.
    pub(crate) has_lies: u64,
    /// The bit set of processes that can crash, restart or suffer a bit flip.
    pub(crate) has_faults: u64,
}

/// Iterates over the members of a bit set in increasing order.
#[inline]
pub(crate) fn members(set: u64) -> impl Iterator<Item = usize> {
    let mut rest = set;
    std::iter::from_fn(move || {
        let at = rest.trailing_zeros() as usize;
        (rest != 0).then(|| {
            rest &= rest - 1;
            at
        })
    })
}

/// Returns the bit of a process in [`ProcessMasks`].
#[inline(always)]
pub(crate) fn bit(process: impl Into<usize>) -> u64 {
    1 << (process.into() % 64)
}

/// Iterates over those of `n` processes whose [`bit`] is in a set, in increasing order.
#[inline]
pub(crate) fn processes(set: u64, n: usize) -> impl Iterator<Item = usize> {
    let (mut rest, mut first) = (set, 0);
    std::iter::from_fn(move || {
        if rest == 0 {
            if first + 64 >= n || set == 0 {
                return None;
            }
            (rest, first) = (set, first + 64);
        }
        let at = first + rest.trailing_zeros() as usize;
        rest &= rest - 1;
        (at < n).then_some(at)
    })
}

/// The number of processes whose status flags are converted into per-flag bit sets at once, which
/// is the width in bits of each flag's lane in a 128-bit word.
const LANE: usize = 12;

/// A lookup table that spreads a local state's flags over a 128-bit word, with one `LANE`-bit lane
/// per flag whose lowest bit is that flag.
static LANES: [u128; 1 << state_flags::COUNT] = {
    let mut all = [0; 1 << state_flags::COUNT];
    let mut set = 1;
    while set < all.len() {
        all[set] = all[set / 2] << LANE | (set % 2) as u128;
        set += 1;
    }
    all
};

impl ProcessMasks {
    #[inline]
    pub(crate) fn of(
        state: EncodedGlobalState<'_>,
        tables: &mut WorkerTransitionCache<'_>,
    ) -> Self {
        let mut collect = |local_states: &[u32]| -> [u64; state_flags::COUNT] {
            let spread =
                |local_state: &u32| LANES[usize::from(tables.flags(*local_state)) % LANES.len()];
            let lanes = local_states.iter().rev().map(spread).fold(0, |all, one| all << 1 | one);
            std::array::from_fn(|flag| (lanes >> (flag * LANE)) as u64 % (1 << LANE))
        };
        let (local_states, rest) = state.local_states().split_at(state.n.min(LANE));
        let mut sets = collect(local_states);
        for (local_states, lane) in rest.chunks(LANE).zip(1..) {
            sets.iter_mut()
                .zip(collect(local_states))
                .for_each(|(set, of)| *set |= of.rotate_left(lane * LANE as u32));
        }
        let [
            up,
            down,
            traitors,
            crash_stop,
            request_first,
            has_request,
            lies,
            has_timers,
            has_faults,
            eavesdroppers,
        ] = sets;
        let has_lies = if eavesdroppers == 0 { lies } else { up & !traitors };
        Self {
            up,
            down,
            traitors,
            crash_stop,
            request_first,
            has_timers,
            has_request,
            has_lies,
            has_faults,
            eavesdroppers,
        }
    }

    pub(crate) fn is_up(&self, process: u16) -> bool {
        self.up & bit(process) != 0
    }

    /// Returns `LOSABLE` if the process may halt, so that messages from and to it need not arrive;
    /// otherwise 0.
    #[inline]
    pub(crate) fn loss_flag(&self, process: u16) -> u32 {
        if self.crash_stop & bit(process) != 0 { LOSABLE } else { 0 }
    }

    pub(crate) fn is_traitor(&self, process: u16) -> bool {
        self.traitors & bit(process) != 0
    }
}

/// The behaviour of the links in a state, which depends on whether GST has passed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkSemantics {
    /// True if a sent message can be delivered any number of times.
    pub(crate) duplicates: bool,
    pub(crate) fifo: bool,
    pub(crate) lossy: bool,
    /// True if a process's messages arrive even if it crashes.
    pub(crate) strong: bool,
}

impl LinkSemantics {
    pub(crate) fn of(scope: &SearchScope, after_gst: bool) -> Self {
        let lossy = scope.links == Links::Lossy && !after_gst;
        Self {
            duplicates: scope.duplicates && !after_gst,
            fifo: scope.fifo,
            lossy,
            strong: scope.links == Links::Strong,
        }
    }
}
