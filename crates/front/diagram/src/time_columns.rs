//! The columns of times at the left of a terminal diagram, table or list of a run with clocks.

use alloc::format;
use alloc::string::String;

use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

const TIME_TITLE: &str = "true ms";
const CLOCK_TITLE: &str = "clock";

/// A column for the true time of a step, and one for the clock of its process.
#[derive(Clone, Copy)]
pub(crate) struct TimeColumns {
    format: TimeFormat,
    time_width: usize,
    clock_width: usize,
}

impl TimeColumns {
    /// Returns the columns of a run, or `None` if it has no clocks.
    pub(crate) fn of(scene: &TraceIndex<'_>) -> Option<Self> {
        scene.clocks()?;
        let readings = || scene.trace.events.iter().filter_map(|event| event.clock);
        let times = scene.when.iter().copied().chain([scene.end_time()]);
        let format = TimeFormat::from_header(&scene.trace.header)
            .for_times(times.chain(readings().map(i64::unsigned_abs)));

        let extremes = readings().min().into_iter().chain(readings().max());
        let widths = extremes.map(|reading| format.reading_label(reading).chars().count());
        Some(Self {
            format,
            time_width: format.axis_label(scene.end_time()).chars().count().max(TIME_TITLE.len()),
            clock_width: widths.fold(CLOCK_TITLE.len(), usize::max),
        })
    }

    pub(crate) fn width(self) -> usize {
        self.titles().len()
    }

    pub(crate) fn titles(self) -> String {
        self.aligned(TIME_TITLE, CLOCK_TITLE)
    }

    /// Formats one row. What happens at no process has no reading.
    pub(crate) fn cells(self, time: u64, reading: Option<i64>) -> String {
        let reading = reading.map(|reading| self.format.reading_label(reading));
        self.aligned(&self.format.axis_label(time), &reading.unwrap_or_default())
    }

    fn aligned(self, time: &str, clock: &str) -> String {
        format!("{time:>0$}  {clock:>1$}", self.time_width, self.clock_width)
    }
}
