//! Small probabilities side by side, on a scale of powers of ten.

use alloc::format;
use alloc::string::String;

use super::floor;
use crate::fit;
use crate::pen::{Area, Pen};

const STYLE: &str = include_str!("../page/plot.css");
const MORE: &str = include_str!("../page/powers.css");
/// The columns of the picture: names, the scale, and remarks.
const NAMES: i32 = 300;
const SCALE: i32 = 420;
const NOTES: i32 = 230;
const MARGIN: i32 = 20;
/// The heights of the heading, of a row and of the foot.
const HEAD: i32 = 76;
const ROW: i32 = 34;
const FOOT: i32 = 50;
/// The smallest power that is drawn.
const LEAST: f64 = -33.0;

/// A probability that lies between two powers of ten.
#[derive(Clone, PartialEq, Debug)]
pub struct Powers {
    /// Whose it is.
    pub name: String,
    /// A remark, beside the bar.
    pub note: String,
    /// The exponent of the least value; minus infinity for 0.
    pub low: f64,
    /// The exponent of the largest value.
    pub high: f64,
    /// True if it is to be seen first.
    pub marked: bool,
}

/// Draws probabilities as one standalone SVG picture, with a line at the exponent `bound`.
pub fn powers_svg(title: &str, subtitle: &str, rows: &[Powers], bound: f64) -> String {
    let highs = rows.iter().map(|row| row.high).filter(|high| high.is_finite());
    let least = floor(highs.fold(bound, f64::min) - 1.0).max(LEAST);
    let count = i32::try_from(rows.len()).unwrap_or(i32::MAX / ROW / 2);
    let (across, floor_y) = (NAMES + SCALE + NOTES + 2 * MARGIN, MARGIN + HEAD + count * ROW);
    let down = floor_y + FOOT;
    let mut pen = Pen::default();
    pen.text("title", MARGIN, MARGIN + 20, &fit::cut(title, 90));
    pen.text("quiet", MARGIN, MARGIN + 40, &fit::cut(subtitle, 130));
    let left = MARGIN + NAMES;
    let place = |power: f64| {
        let part = ((power.max(least) - least) / -least).clamp(0.0, 1.0);
        left + (part * f64::from(SCALE)) as i32
    };
    let top = MARGIN + HEAD - 8;
    let step = if least < -9.0 { 3 } else { 1 };
    for power in (least as i32..=0).filter(|power| power % step == 0) {
        let x = place(f64::from(power));
        pen.line("grid", [x, top, x, floor_y]);
        pen.text("name", x, floor_y + 16, &ten_to(power));
    }
    pen.line("axis", [left, floor_y, left + SCALE, floor_y]);
    for (at, row) in (0..).zip(rows) {
        let y = MARGIN + HEAD + at * ROW;
        let (font, fill) = if row.marked { ("strong", "best") } else { ("plain", "bar") };
        pen.open("one", "", &row.name);
        pen.text(font, MARGIN, y + 16, &fit::cut(&row.name, 38));
        let (from, to) = (place(row.low), place(row.high));
        let wide = if row.high == f64::NEG_INFINITY { 0 } else { (to - left).max(2) };
        pen.rect(fill, Area { x: left, y: y + 4, width: wide, height: 16 }, 2);
        if to - from > 3 {
            // Between the two bounds it is not known.
            pen.rect("open", Area { x: from, y: y + 4, width: to - from, height: 16 }, 2);
        }
        pen.text("quiet", left + SCALE + 12, y + 16, &fit::cut(&row.note, 36));
        pen.close();
    }
    let x = place(bound);
    pen.line("bound", [x, top - 6, x, floor_y]);
    pen.text("name", x, top - 10, "target");
    pen.text("unit", left + SCALE / 2, floor_y + 36, "probability, on a scale of powers of ten");
    pen.finish(title, &format!("{STYLE}{MORE}"), [across, down])
}

/// A power of ten as text.
fn ten_to(power: i32) -> String {
    if power == 0 { "1".into() } else { format!("1e{power}") }
}
