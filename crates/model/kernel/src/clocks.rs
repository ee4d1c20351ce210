//! The model of time: how far clocks may drift, differ and jump, how coarse they are, and how late
//! a process may boot or take a step (decision 0081).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Display};
use core::str::FromStr;

use crate::read_ticks;

/// The parts per million in one per cent.
const PPM_PER_PERCENT: u32 = 10_000;

/// The coarsest resolution of a clock, which is a day.
const RESOLUTION_TICKS_MAX: u64 = 86_400_000_000;

/// An upper bound on a length of time, or none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TimeBound {
    /// At most so many ticks (1,000 per millisecond).
    Ticks(u64),
    /// Any time.
    Any,
}

impl TimeBound {
    /// No time at all.
    pub const ZERO: Self = Self::Ticks(0);

    /// Returns the bound in ticks, if there is one.
    pub fn ticks(self) -> Option<u64> {
        match self {
            Self::Ticks(ticks) => Some(ticks),
            Self::Any => None,
        }
    }
}

/// It is written as `20ms`, `0.5ms` or `any`.
impl Display for TimeBound {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Ticks(ticks) => write!(out, "{}ms", decimal(ticks.into(), 3)),
            Self::Any => out.write_str("any"),
        }
    }
}

impl FromStr for TimeBound {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "any" { Ok(Self::Any) } else { read_ticks(text).map(Self::Ticks) }
    }
}

/// What a protocol or a question says about clocks. A question overrides each part that it gives.
///
/// ```
/// # use quorate_kernel::{Clocks, TimeBound};
/// let clocks: Clocks = "drift=1%,pause=20ms".parse()?;
/// assert_eq!(clocks.drift_ppm, Some(10_000));
/// assert_eq!(clocks.pause, Some(TimeBound::Ticks(20_000)));
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Clocks {
    /// By how many parts per million the rate of a clock may differ from that of true time. If it
    /// is not given, it is 0, and a check tests whether its proof needs that.
    pub drift_ppm: Option<u32>,
    /// How long after it is due a step may end. If it is not given, it is 0, and a check tests
    /// whether its proof needs that.
    pub pause: Option<TimeBound>,
    /// How far two clocks may be apart. If it is not given, no handler may compare them.
    pub skew: Option<TimeBound>,
    /// The ticks to a multiple of which each reading is rounded down. If it is not given, readings
    /// are exact, and a check tests whether its proof needs that.
    pub resolution_ticks: Option<u64>,
    /// How far a restart may set a clock back. If it is not given, it is 0, and a check tests
    /// whether its proof needs that.
    pub jump: Option<TimeBound>,
    /// How long after the others a process may boot for the first time. If it is not given, it is
    /// 0, and a check tests whether its proof needs that.
    pub boots: Option<TimeBound>,
}

impl Clocks {
    /// The largest drift, at which one clock can be three times as fast as another.
    pub const DRIFT_PPM_MAX: u32 = 50 * PPM_PER_PERCENT;

    /// Returns these clocks, with each part that they leave open taken from `defaults`.
    #[must_use]
    pub fn or(self, defaults: Self) -> Self {
        Self {
            drift_ppm: self.drift_ppm.or(defaults.drift_ppm),
            pause: self.pause.or(defaults.pause),
            skew: self.skew.or(defaults.skew),
            resolution_ticks: self.resolution_ticks.or(defaults.resolution_ticks),
            jump: self.jump.or(defaults.jump),
            boots: self.boots.or(defaults.boots),
        }
    }

    /// Returns the model in which each bound but the skew is 0 unless it is given.
    pub fn model(self) -> ClockModel {
        ClockModel {
            drift_ppm: self.drift_ppm.unwrap_or(0),
            pause: self.pause.unwrap_or(TimeBound::ZERO),
            skew: self.skew,
            resolution_ticks: self.resolution_ticks.unwrap_or(0),
            jump: self.jump.unwrap_or(TimeBound::ZERO),
            boots: self.boots.unwrap_or(TimeBound::ZERO),
        }
    }
}

impl Display for Clocks {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        parts.extend(self.drift_ppm.map(|ppm| format!("drift={}", percent(ppm))));
        parts.extend(self.pause.map(|pause| format!("pause={pause}")));
        parts.extend(self.skew.map(|skew| format!("skew={skew}")));
        let resolution = self.resolution_ticks.map(TimeBound::Ticks);
        parts.extend(resolution.map(|resolution| format!("resolution={resolution}")));
        parts.extend(self.jump.map(|jump| format!("jump={jump}")));
        parts.extend(self.boots.map(|boots| format!("boots={boots}")));
        if parts.is_empty() { out.write_str("usual") } else { out.write_str(&parts.join(",")) }
    }
}

impl FromStr for Clocks {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut clocks = Self::default();
        if text.trim() == "usual" {
            return Ok(clocks);
        }

        for part in text.split(',') {
            let (key, value) = part.split_once('=').unwrap_or((part, ""));
            let (key, value) = (key.trim(), value.trim());
            let is_repeated = match key {
                "drift" => clocks.drift_ppm.replace(read_drift(value)?).is_some(),
                "pause" => clocks.pause.replace(value.parse()?).is_some(),
                "skew" => clocks.skew.replace(value.parse()?).is_some(),
                "resolution" => clocks.resolution_ticks.replace(read_resolution(value)?).is_some(),
                "jump" => clocks.jump.replace(value.parse()?).is_some(),
                "boots" => clocks.boots.replace(value.parse()?).is_some(),
                _ => {
                    return Err(format!(
                        "{key:?} is none of drift, pause, skew, resolution, jump and boots: write \
                         the clocks as drift=1%,pause=20ms,skew=5ms"
                    ));
                }
            };
            if is_repeated {
                return Err(format!("{key} is given twice"));
            }
        }
        Ok(clocks)
    }
}

/// The bounds on clocks and pauses that hold in every run of a model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ClockModel {
    /// The rate of each clock stays within so many parts per million of that of true time, and may
    /// change at any time.
    pub drift_ppm: u32,
    /// Each step ends at most so long after it is due. Its process may stand still before the step,
    /// after each reading of the clock, and before and after it sets a timer.
    pub pause: TimeBound,
    /// How far two clocks may be apart at one time. `None` says that nobody compares them.
    pub skew: Option<TimeBound>,
    /// A handler reads the last multiple of so many ticks that its clock has passed. With 0, it
    /// reads the exact time.
    pub resolution_ticks: u64,
    /// A restart sets the clock of its process back by at most so much.
    pub jump: TimeBound,
    /// The first boot of each process is due at some true time from 0 to this one.
    pub boots: TimeBound,
}

impl ClockModel {
    /// Returns true if each run with the `other` clocks is also a run with these.
    ///
    /// A coarser clock has other runs than a finer one, and not more of them.
    pub fn includes(self, other: Self) -> bool {
        let skew = |model: Self| model.skew.unwrap_or(TimeBound::Any);
        self.drift_ppm >= other.drift_ppm
            && self.pause >= other.pause
            && skew(self) >= skew(other)
            && self.resolution_ticks == other.resolution_ticks
            && self.jump >= other.jump
            && self.boots >= other.boots
    }

    /// Returns the declaration that gives this model.
    pub fn declared(self) -> Clocks {
        Clocks {
            drift_ppm: Some(self.drift_ppm),
            pause: Some(self.pause),
            skew: self.skew,
            resolution_ticks: Some(self.resolution_ticks).filter(|ticks| *ticks > 0),
            jump: Some(self.jump).filter(|jump| *jump > TimeBound::ZERO),
            boots: Some(self.boots).filter(|boots| *boots > TimeBound::ZERO),
        }
    }

    /// Returns what a handler reads while its clock is at `ticks`.
    pub fn reading_at(self, ticks: i64) -> i64 {
        ticks.saturating_sub(ticks.rem_euclid(self.resolution_ticks.max(1) as i64))
    }
}

/// It is written for a verdict, as `drift up to 1%, no pauses`.
impl Display for ClockModel {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.drift_ppm {
            0 => out.write_str("no drift")?,
            ppm => write!(out, "drift up to {}", percent(ppm))?,
        }
        match self.pause {
            TimeBound::ZERO => out.write_str(", no pauses")?,
            TimeBound::Ticks(ticks) => {
                write!(out, ", pauses up to {} ms", decimal(ticks.into(), 3))?
            }
            TimeBound::Any => out.write_str(", any pauses")?,
        }
        match self.skew {
            None => {}
            Some(TimeBound::ZERO) => out.write_str(", no skew")?,
            Some(TimeBound::Ticks(ticks)) => {
                write!(out, ", skew up to {} ms", decimal(ticks.into(), 3))?
            }
            Some(TimeBound::Any) => out.write_str(", any skew")?,
        }
        if self.resolution_ticks > 0 {
            write!(out, ", a resolution of {} ms", decimal(self.resolution_ticks.into(), 3))?;
        }
        match self.jump {
            TimeBound::ZERO => {}
            TimeBound::Ticks(ticks) => {
                write!(out, ", clocks set back by up to {} ms", decimal(ticks.into(), 3))?
            }
            TimeBound::Any => out.write_str(", clocks set back by any time")?,
        }
        match self.boots {
            TimeBound::ZERO => Ok(()),
            TimeBound::Ticks(ticks) => {
                write!(out, ", boots up to {} ms apart", decimal(ticks.into(), 3))
            }
            TimeBound::Any => out.write_str(", boots at any times"),
        }
    }
}

/// Reads a resolution such as `1ms` or `0`.
fn read_resolution(text: &str) -> Result<u64, String> {
    let ticks = read_ticks(text)?;
    if ticks > RESOLUTION_TICKS_MAX {
        return Err(format!("{text:?} is not a valid resolution; it can be at most a day"));
    }
    Ok(ticks)
}

/// Reads a drift such as `1%`, `0.05%`, `200ppm` or `0`.
fn read_drift(text: &str) -> Result<u32, String> {
    let number = |digits: &str| {
        digits.parse::<u32>().ok().filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()))
    };
    let of_percent = |percent: &str| {
        let (whole, fraction) = percent.split_once('.').unwrap_or((percent, "0"));
        let scale = 10_u32.pow(4_u32.checked_sub(fraction.len().try_into().ok()?)?);
        number(whole)?.checked_mul(PPM_PER_PERCENT)?.checked_add(number(fraction)? * scale)
    };

    let ppm = match (text.strip_suffix('%'), text.strip_suffix("ppm")) {
        (Some(percent), _) => of_percent(percent.trim()),
        (_, Some(ppm)) => number(ppm.trim()),
        _ => number(text).filter(|zero| *zero == 0),
    };
    ppm.filter(|ppm| *ppm <= Clocks::DRIFT_PPM_MAX).ok_or_else(|| {
        format!("{text:?} is not a valid drift; write it as 1% or 200ppm, from 1ppm to 50%")
    })
}

fn percent(ppm: u32) -> String {
    decimal(ppm.into(), 4) + "%"
}

/// Writes `number / 10^places` without trailing zeros.
pub(crate) fn decimal(number: i128, places: u32) -> String {
    let (scale, width) = (10_i128.pow(places), places as usize);
    let sign = if number < 0 { "-" } else { "" };
    let text = format!("{sign}{}.{:0width$}", number.abs() / scale, number.abs() % scale);
    text.trim_end_matches('0').trim_end_matches('.').into()
}
