//! Decides whether two nodes hold a key at one true time.
//!
//! A hold ends at a time on the clock of its holder, and that clock is seen only when the holder
//! takes a step. So if a rival takes the key between two such steps, the holder's next reading
//! decides. Between two readings a clock is taken to run evenly, as it does in all random runs. An
//! even rate is the mean of any other, so it is always within the bound on drift.
//!
//! A holder has a timer for the end of its hold, so the next reading comes unless it crashes first.
//! A pause makes that timer late, which does not prolong the hold.
//!
//! It also keeps the [tenures](Tenure) of a run, at which a search aims its faults.

use std::collections::BTreeMap;

use quorate_kernel::{Clocks, Data, Process};

use crate::text::Text;
use crate::time::Time;

/// The rate of true time, in parts per million.
const TRUE_RATE: u128 = 1_000_000;

/// What the clock of a node has shown at a true time.
#[derive(Clone, Copy, Default, Data)]
struct Reading {
    at: u64,
    clock: Time,
}

#[derive(Clone, Data)]
struct Hold {
    /// The first time on the holder's clock at which it no longer holds the key.
    until: Option<Time>,
    /// The first other node that has taken the key since the holder's last reading, and the true
    /// time of that. A later rival overlaps with this hold only if the first does.
    rival: Option<(Process, u64)>,
    /// Its index in [`Holds::tenures`].
    tenure: u32,
}

/// The time for which one node holds one key without a break. All its times are true ones.
#[derive(Clone, Copy, Data)]
pub struct Tenure {
    /// The node that holds the key.
    pub holder: Process,
    /// When it took the key.
    pub from: u64,
    /// When it was seen to hold the key no longer, or `None` if it still does.
    pub to: Option<u64>,
    /// When the hold would expire, if it names its end. It takes the holder's clock to be exact
    /// from its last reading on.
    pub expiry: Option<u64>,
    /// Whether a crash or a panic has ended it.
    pub has_crashed: bool,
}

/// Two nodes that hold a key at the true time `at`.
#[derive(Clone, Data)]
pub(crate) struct Overlap {
    pub(crate) key: Text,
    pub(crate) holder: Process,
    pub(crate) until: Option<Time>,
    pub(crate) rival: Process,
    pub(crate) at: u64,
}

/// The holds of a run that have not been seen to end.
#[derive(Clone, Default, Data)]
pub(crate) struct Holds {
    open: BTreeMap<(Text, Process), Hold>,
    readings: BTreeMap<Process, Reading>,
    /// All tenures so far, in the order of their beginnings.
    pub(crate) tenures: Vec<Tenure>,
    /// The key that was last taken or prolonged, with the true time of that.
    pub(crate) last_taken: Option<(Text, u64)>,
    /// The first overlap that was found.
    pub(crate) overlap: Option<Overlap>,
}

impl Holds {
    /// Notes a reading of a node's clock. It must come before the other facts of its step.
    pub(crate) fn read_clock(&mut self, who: Process, at: u64, clock: Time) {
        let now = Reading { at, clock };
        let last = self.readings.insert(who, now).unwrap_or(now);

        for ((key, holder), hold) in &mut self.open {
            if *holder == who
                && let Some((rival, at)) = hold.rival.take()
                && hold.until.is_some_and(|until| is_before(until, at, last, now))
            {
                let (key, until) = (key.clone(), hold.until);
                self.overlap.get_or_insert(Overlap { key, holder: who, until, rival, at });
            }
        }
    }

    /// Notes that a node takes a key or prolongs its hold. Its clock has not reached `until`.
    pub(crate) fn take(&mut self, who: Process, at: u64, key: &Text, until: Option<Time>) {
        for ((held, holder), hold) in &mut self.open {
            if held != key || *holder == who {
                continue;
            }

            // If no clock could be fast enough to end the hold by now, the run need not go on.
            let last = self.readings[holder];
            let fastest_rate = TRUE_RATE + u128::from(Clocks::DRIFT_PPM_MAX);
            let most_passed = (u128::from(at - last.at) * fastest_rate).div_ceil(TRUE_RATE);
            let is_certain = |until: Time| u128::from(last.clock.0) + most_passed < until.0.into();
            if hold.until.is_none_or(is_certain) {
                let (key, holder, until) = (key.clone(), *holder, hold.until);
                self.overlap.get_or_insert(Overlap { key, holder, until, rival: who, at });
            } else {
                hold.rival.get_or_insert((who, at));
            }
        }

        let tenure = match self.open.get(&(key.clone(), who)) {
            Some(prolonged) => prolonged.tenure,
            None => {
                let new =
                    Tenure { holder: who, from: at, to: None, expiry: None, has_crashed: false };
                self.tenures.push(new);
                self.tenures.len() as u32 - 1
            }
        };
        self.tenures[tenure as usize].expiry = self.expiry(who, until);
        self.open.insert((key.clone(), who), Hold { until, rival: None, tenure });
        self.last_taken = Some((key.clone(), at));
    }

    /// Notes that a hold has expired, or that its node has given it up.
    pub(crate) fn release(&mut self, who: Process, at: u64, key: &Text) {
        if let Some(Hold { until, tenure, .. }) = self.open.remove(&(key.clone(), who)) {
            let (to, expiry) = (Some(at), self.expiry(who, until));
            let tenure = &mut self.tenures[tenure as usize];
            *tenure = Tenure { to, expiry, ..*tenure };
        }
    }

    /// Ends all holds of a node that has crashed or panicked.
    pub(crate) fn crash(&mut self, who: Process, at: u64) {
        for ((_, holder), hold) in &self.open {
            if *holder == who {
                let tenure = &mut self.tenures[hold.tenure as usize];
                *tenure = Tenure { to: Some(at), has_crashed: true, ..*tenure };
            }
        }
        self.open.retain(|(_, holder), _| *holder != who);
    }

    /// Returns true if a key is held now, or was taken or prolonged at the true time `since` or
    /// later. A hold that only outlives that time shows no progress.
    pub(crate) fn is_in_use_since(&self, since: u64) -> bool {
        !self.open.is_empty() || self.last_taken.as_ref().is_some_and(|(_, at)| *at >= since)
    }

    /// Returns true if the nodes read clocks, without which they cannot hold keys.
    pub(crate) fn has_clocks(&self) -> bool {
        !self.readings.is_empty()
    }

    fn expiry(&self, who: Process, until: Option<Time>) -> Option<u64> {
        let last = self.readings[&who];
        until.map(|until| last.at + until.0.saturating_sub(last.clock.0))
    }
}

/// Returns true if a clock has not reached `until` at the true time `at`, which lies between two of
/// its readings. Readings are rounded down, so the clock is taken to be one tick further.
fn is_before(until: Time, at: u64, earlier: Reading, later: Reading) -> bool {
    let rise = u128::from(later.clock.0 - earlier.clock.0);
    let length = u128::from(later.at - earlier.at).max(1);
    let passed = (rise * u128::from(at - earlier.at)).div_ceil(length);
    u128::from(earlier.clock.0) + passed < until.0.into()
}

#[cfg(test)]
mod tests {
    use quorate_kernel::Process;

    use super::Holds;
    use crate::text::Texts;
    use crate::time::Time;

    /// p0 takes a key at 0 until its clock shows 1,000, and p1 takes it at `taken`. The next step
    /// of p0 has this true time and this reading.
    fn overlaps(taken: u64, (at, clock): (u64, u64)) -> bool {
        let key = Texts::default().intern("key").expect("it is a valid text");
        let mut holds = Holds::default();
        holds.read_clock(Process(0), 0, Time(0));
        holds.take(Process(0), 0, &key, Some(Time(1_000)));
        holds.read_clock(Process(1), taken, Time(77));
        holds.take(Process(1), taken, &key, None);
        holds.read_clock(Process(0), at, Time(clock));
        holds.overlap.is_some()
    }

    #[test]
    fn the_end_of_a_hold_is_exclusive() {
        assert!(overlaps(999, (1_000, 1_000)));
        assert!(!overlaps(1_000, (1_000, 1_000)));
    }

    #[test]
    fn a_pause_does_not_prolong_a_hold() {
        assert!(overlaps(999, (5_000, 5_000)));
        assert!(!overlaps(1_000, (5_000, 5_000)));
    }

    #[test]
    fn a_hold_ends_on_the_clock_of_its_holder() {
        assert!(overlaps(1_240, (5_000, 4_000)));
        assert!(!overlaps(1_250, (5_000, 4_000)));
        assert!(overlaps(790, (4_000, 5_000)));
        assert!(!overlaps(800, (4_000, 5_000)));
    }
}
