//! Gives each timer a bit in the footprints of steps, so that it counts as a variable of its own.

use quorate_kernel::engine::ballots_in;
use quorate_kernel::{Data, Renamed};

/// The bit of all timers that have none of their own. A timer whose name has a ballot is one of
/// them, because there is no end to such names.
pub(crate) const OTHER_TIMERS: u64 = 1 << 63;

/// The timers that have a bit: the one at index k has bit k.
#[derive(Clone, Debug)]
pub(crate) struct TimerNames<T> {
    /// The text of each timer, and the timer itself once it has been met.
    names: Vec<(String, Option<T>)>,
}

impl<T: Data + Renamed> TimerNames<T> {
    /// Reserves the first bits for the timers with these [texts](TimerNames::texts).
    pub(crate) fn with(texts: &[String]) -> Self {
        Self { names: texts.iter().take(63).map(|text| (text.clone(), None)).collect() }
    }

    /// Returns the text of each timer that has a bit, in the order of the bits.
    pub(crate) fn texts(&self) -> Vec<String> {
        self.names.iter().map(|(text, _)| text.clone()).collect()
    }

    /// Returns the bit of a timer. No two timers share one, except for [`OTHER_TIMERS`].
    pub(crate) fn bit(&mut self, timer: &T) -> u64 {
        let is_this_timer = |(_, known): &(String, Option<T>)| known.as_ref() == Some(timer);
        if let Some(index) = self.names.iter().position(is_this_timer) {
            return 1 << index;
        }
        if !ballots_in(|recorder| timer.clone().rename(recorder)).is_empty() {
            return OTHER_TIMERS;
        }

        let text = format!("{timer:?}");
        let is_reserved = |(name, known): &(String, Option<T>)| known.is_none() && *name == text;
        let index = self.names.iter().position(is_reserved).unwrap_or(self.names.len());
        if 1 << index == OTHER_TIMERS {
            return OTHER_TIMERS;
        }

        if index == self.names.len() {
            self.names.push((text, None));
        }
        self.names[index].1 = Some(timer.clone());
        1 << index
    }
}
