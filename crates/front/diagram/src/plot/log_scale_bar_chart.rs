//! Draws small probabilities as a bar chart with a logarithmic axis.

use alloc::format;
use alloc::string::String;

use super::floor;
use crate::svg_writer::{Rect, SvgWriter};
use crate::text_fit;

const STYLE: &str = include_str!("../page/plot.css");
const EXTRA_STYLE: &str = include_str!("../page/powers.css");
/// The widths in pixels of the name, bar and remark columns.
const NAMES: i32 = 300;
const SCALE: i32 = 420;
const NOTES: i32 = 230;
const MARGIN: i32 = 20;
/// The heights in pixels of the chart's heading, of a row and of the footer.
const HEAD: i32 = 76;
const ROW: i32 = 34;
const FOOT: i32 = 50;
const EXPONENT_MIN: f64 = -33.0;

/// One row of a logarithmic bar chart: a probability with lower and upper bounds, given as base-10
/// logarithms.
#[derive(Clone, PartialEq, Debug)]
pub struct ProbabilityBar {
    /// The label at the left of this probability's row in the bar chart.
    pub name: String,
    /// A remark printed to the right of this probability's bar.
    pub note: String,
    /// The base-10 logarithm of the probability's lower bound; negative infinity for 0.
    pub low: f64,
    /// The base-10 logarithm of the probability's upper bound.
    pub high: f64,
    /// Whether this row of the bar chart is emphasised by its font and colour.
    pub highlighted: bool,
}

/// Draws probabilities as an SVG bar chart with a logarithmic axis, and marks the target
/// probability, 10 to the power `bound`, with a line.
pub fn probabilities_svg(
    title: &str,
    subtitle: &str,
    rows: &[ProbabilityBar],
    bound: f64,
) -> String {
    let highs = rows.iter().map(|row| row.high).filter(|high| high.is_finite());
    let least = floor(highs.fold(bound, f64::min) - 1.0).max(EXPONENT_MIN);
    let count = i32::try_from(rows.len()).unwrap_or(i32::MAX / ROW / 2);
    let (across, floor_y) = (NAMES + SCALE + NOTES + 2 * MARGIN, MARGIN + HEAD + count * ROW);
    let down = floor_y + FOOT;
    let mut pen = SvgWriter::default();
    pen.text("title", MARGIN, MARGIN + 20, &text_fit::truncate(title, 90));
    pen.text("quiet", MARGIN, MARGIN + 40, &text_fit::truncate(subtitle, 130));
    let left = MARGIN + NAMES;
    let x_of = |power: f64| {
        let part = ((power.max(least) - least) / -least).clamp(0.0, 1.0);
        left + (part * f64::from(SCALE)) as i32
    };
    let top = MARGIN + HEAD - 8;
    let step = if least < -9.0 { 3 } else { 1 };
    for power in (least as i32..=0).filter(|power| power % step == 0) {
        let x = x_of(f64::from(power));
        pen.line("grid", [x, top, x, floor_y]);
        pen.text("name", x, floor_y + 16, &ten_to(power));
    }
    pen.line("axis", [left, floor_y, left + SCALE, floor_y]);
    for (at, row) in (0..).zip(rows) {
        let y = MARGIN + HEAD + at * ROW;
        let (font, fill) = if row.highlighted { ("strong", "best") } else { ("plain", "bar") };
        pen.open_group("one", "", &row.name);
        pen.text(font, MARGIN, y + 16, &text_fit::truncate(&row.name, 38));
        let (from, to) = (x_of(row.low), x_of(row.high));
        let wide = if row.high == f64::NEG_INFINITY { 0 } else { (to - left).max(2) };
        pen.rect(fill, Rect { x: left, y: y + 4, width: wide, height: 16 }, 2);
        if to - from > 3 {
            // Show the interval of uncertainty between the two bounds.
            pen.rect("open", Rect { x: from, y: y + 4, width: to - from, height: 16 }, 2);
        }
        pen.text("quiet", left + SCALE + 12, y + 16, &text_fit::truncate(&row.note, 36));
        pen.close_group();
    }
    let x = x_of(bound);
    pen.line("bound", [x, top - 6, x, floor_y]);
    pen.text("name", x, top - 10, "target");
    pen.text("unit", left + SCALE / 2, floor_y + 36, "probability (logarithmic scale)");
    pen.finish(title, &format!("{STYLE}{EXTRA_STYLE}"), [across, down])
}

/// Formats 10 to the given power.
fn ten_to(power: i32) -> String {
    if power == 0 { "1".into() } else { format!("1e{power}") }
}
