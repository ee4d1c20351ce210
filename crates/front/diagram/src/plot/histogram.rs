//! Draws histograms as SVG, with one panel per distribution.

use alloc::format;
use alloc::string::String;

use super::{EmpiricalDistribution, format_number, percent, round_step, run_summary};
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::text_fit;

const STYLE: &str = include_str!("../page/plot.css");
/// The maximum number of histograms, one per panel, in one SVG image.
const PANELS_MAX: usize = 24;
/// The size of a panel, the outer margin, and the padding of a panel (left, top, right, bottom).
const PANEL: (i32, i32) = (560, 380);
const MARGIN: i32 = 20;
const PADDING: [i32; 4] = [58, 76, 20, 84];

/// Draws distributions side by side as a standalone SVG image. Each panel has the histogram, the
/// theoretical curve, and markers for the mean, the median and the 95th and 99th percentiles.
pub fn histogram_svg(distributions: &[EmpiricalDistribution]) -> String {
    let shown = &distributions[..distributions.len().min(PANELS_MAX)];
    let columns = if shown.len() > 1 { 2 } else { 1 };
    let rows = i32::try_from(shown.len().div_ceil(2).max(1)).unwrap_or(1);
    let (across, down) = (columns * PANEL.0 + 2 * MARGIN, rows * PANEL.1 + 2 * MARGIN);
    let mut pen = SvgWriter::default();
    for (at, one) in (0..).zip(shown) {
        let (column, row) = (at % columns, at / columns);
        let panel = HistogramPanel {
            pen: &mut pen,
            distribution: one,
            x: MARGIN + column * PANEL.0,
            y: MARGIN + row * PANEL.1,
            top: y_axis_max(one),
        };
        panel.paint();
    }
    if distributions.len() > shown.len() {
        let more = distributions.len() - shown.len();
        pen.text("note", MARGIN, down - 6, &format!("{more} more are left out."));
    }
    pen.finish(&label(shown), STYLE, [across, down])
}

fn label(distributions: &[EmpiricalDistribution]) -> String {
    let mut text = String::from("Distributions: ");
    for one in distributions {
        let mean = format_number(one.mean);
        text.push_str(&format!("{}, {}, mean {mean} {}. ", one.title, run_summary(one), one.unit));
    }
    text
}

/// Returns the fraction of runs at the top of the vertical axis.
fn y_axis_max(one: &EmpiricalDistribution) -> f64 {
    if !one.expected.is_empty() && !one.expected_exact {
        return 1.0;
    }
    let axes = one.bars.iter().map(|bar| one.share(bar.count));
    let expected = one.bars.iter().filter_map(|bar| one.expected_share(bar));
    let most = axes.chain(expected).fold(0.0, f64::max);
    (4.0 * round_step(most / 4.0)).clamp(0.004, 1.0)
}

/// Draws the histogram of one distribution as one panel of an SVG image.
struct HistogramPanel<'p, 'd> {
    pen: &'p mut SvgWriter,
    distribution: &'d EmpiricalDistribution,
    x: i32,
    y: i32,
    top: f64,
}

impl HistogramPanel<'_, '_> {
    fn paint(mut self) {
        self.heading();
        self.axes();
        self.bars();
        self.theory();
        self.statistics();
    }

    fn left(&self) -> i32 {
        self.x + PADDING[0]
    }

    fn baseline(&self) -> i32 {
        self.y + PANEL.1 - PADDING[3]
    }

    fn plot_size(&self) -> (i32, i32) {
        (PANEL.0 - PADDING[0] - PADDING[2], PANEL.1 - PADDING[1] - PADDING[3])
    }

    /// Returns the y coordinate for a fraction of runs.
    fn y_of(&self, share: f64) -> i32 {
        let part = if share.is_finite() { (share / self.top).clamp(0.0, 1.0) } else { 0.0 };
        self.baseline() - (part * f64::from(self.plot_size().1)) as i32
    }

    /// Returns the left edge of a bar. All bars are equally wide, whatever their range.
    fn edge(&self, bar: usize) -> i32 {
        let bars = i32::try_from(self.distribution.drawn_bars().0.max(1)).unwrap_or(1);
        self.left() + self.plot_size().0 * i32::try_from(bar).unwrap_or(bars) / bars
    }

    fn heading(&mut self) {
        let one = self.distribution;
        let title = text_fit::truncate(&one.title, 60);
        self.pen.text("title", self.x, self.y + 20, &title);
        self.pen.text("quiet", self.x, self.y + 38, &text_fit::truncate(&run_summary(one), 80));
        if one.expected.is_empty() {
            return;
        }
        let (x, y) = (self.x, self.y + 56);
        let class = if one.expected_exact { "theory" } else { "bound" };
        self.pen.line(class, [x, y - 4, x + 26, y - 4]);
        let label = match one.expected_exact {
            true => text_fit::truncate(&one.expected_label, 66),
            false => format!("{} (tail probability)", text_fit::truncate(&one.expected_label, 46)),
        };
        self.pen.text("quiet", x + 34, y, &label);
        if !one.expected_exact {
            let x = x + 34 + width(label.chars().count()) * 9 / 10 + 20;
            self.pen.line("left", [x, y - 4, x + 26, y - 4]);
            self.pen.text("quiet", x + 34, y, "observed");
        }
    }

    /// Draws the percentage axis with its grid, and the unit of the horizontal axis.
    fn axes(&mut self) {
        let (left, wide) = (self.left(), self.plot_size().0);
        for part in 0..=4 {
            let share = self.top * f64::from(part) / 4.0;
            let y = self.y_of(share);
            self.pen.line(if part == 0 { "axis" } else { "grid" }, [left, y, left + wide, y]);
            self.pen.text("scale", left - 8, y + 4, &percent(share));
        }
        let unit = text_fit::truncate(&self.distribution.unit, 60);
        self.pen.text("unit", left + wide / 2, self.y + PANEL.1 - 44, &unit);
    }

    fn bars(&mut self) {
        let one = self.distribution;
        let (drawn, rest) = one.drawn_bars();
        let mut free = i32::MIN;
        for (at, bar) in one.bars.iter().take(drawn).enumerate() {
            let (x, end) = (self.edge(at), self.edge(at + 1));
            let share = one.share(bar.count);
            let y = self.y_of(share);
            let gap = if end - x > 6 { 2 } else { 0 };
            let height = (self.baseline() - y).max(i32::from(bar.count > 0));
            let area =
                Rect { x: x + gap, y: self.baseline() - height, width: end - x - gap, height };
            let mut name = one.bin_label(bar);
            let mut tooltip =
                format!("{name} {}: {} runs, {}", one.unit, bar.count, percent(share));
            if let Some(expected) = one.expected_share(bar) {
                tooltip.push_str(&format!("; expected {}", percent(expected)));
            }
            self.pen.open_group("one", "", &tooltip);
            self.pen.rect("bar", area, 0);
            self.pen.close_group();
            if width(name.chars().count()) > end - x && at + 1 == drawn && at > 0 {
                name = format!("{}+", format_number(bar.from));
            }
            let (middle, half) = ((x + end) / 2, width(name.chars().count()) / 2);
            if middle - half > free {
                self.pen.text("name", middle, self.baseline() + 16, &name);
                free = middle + half + 4;
            }
        }
        if rest > 0 {
            let text = format!("{rest} runs with larger numbers are left out.");
            self.pen.text("quiet", self.left(), self.y + PANEL.1 - 4, &text);
        }
    }

    /// Draws the theory as a step curve: the exact probability of each bin or, for a bound, the
    /// observed tail and its upper bound.
    fn theory(&mut self) {
        let one = self.distribution;
        if one.expected.is_empty() {
            return;
        }
        let (drawn, _) = one.drawn_bars();
        let bars = || one.bars.iter().take(drawn).enumerate();
        match one.expected_exact {
            true => {
                let share = |(at, bar)| Some((at, one.expected_share(bar)?));
                self.steps("theory", bars().filter_map(share));
            }
            false => {
                self.steps("left", bars().map(|(at, _)| (at, one.share_above(at))));
                let bound = |(at, bar)| Some((at, one.tail_above(bar)?));
                self.steps("bound", bars().filter_map(bound));
            }
        }
    }

    fn steps(&mut self, class: &str, axes: impl Iterator<Item = (usize, f64)>) {
        let mut path = String::new();
        for (at, share) in axes {
            let y = self.y_of(share);
            let start = if path.is_empty() { 'M' } else { 'L' };
            path.push_str(&format!("{start}{},{y} L{},{y} ", self.edge(at), self.edge(at + 1)));
        }
        if !path.is_empty() {
            self.pen.path(class, path.trim_end());
        }
    }

    /// Marks the mean and the percentiles on the axis and lists their values.
    fn statistics(&mut self) {
        let one = self.distribution;
        if one.runs <= one.undecided {
            return;
        }
        let marks = [("mean", one.mean), ("median", one.p50), ("p95", one.p95), ("p99", one.p99)];
        let y = self.baseline();
        for (name, value) in marks {
            if let Some(x) = self.x_of(value) {
                self.pen.open_group("one", "", &format!("{name}: {}", format_number(value)));
                self.triangle(name, x, y + 1);
                self.pen.close_group();
            }
        }
        // Start left of the bars to leave room for long numbers.
        let mut x = self.left() - PADDING[0] + 10;
        let y = self.y + PANEL.1 - 22;
        for (name, value) in marks.into_iter().chain([("max", one.max)]) {
            let text = format!("{name} {}", format_number(value));
            if name != "max" {
                self.triangle(name, x, y);
            }
            self.pen.text("marks", x + 9, y, &text);
            x += width(text.chars().count()) + 20;
        }
    }

    fn triangle(&mut self, name: &str, x: i32, y: i32) {
        let class = if name == "mean" { "mean" } else { "mark" };
        self.pen.path(class, &format!("M{x},{y} l5,-9 h-10 z"));
    }

    /// Returns the x coordinate of a value, if it lies in a drawn bin.
    fn x_of(&self, value: f64) -> Option<i32> {
        let (drawn, _) = self.distribution.drawn_bars();
        let bars = || self.distribution.bars.iter().take(drawn);
        // An integer is at the centre of its bar.
        let value = if self.distribution.is_integral { value + 0.5 } else { value };
        let at = bars().position(|bar| (bar.from..bar.to).contains(&value))?;
        let bar = bars().nth(at)?;
        let (from, to) = (self.edge(at), self.edge(at + 1));
        let part = (value - bar.from) / (bar.to - bar.from);
        Some(from + (part * f64::from(to - from)) as i32)
    }
}
