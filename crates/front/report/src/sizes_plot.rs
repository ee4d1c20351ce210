//! Plots n against f, to show which sizes are proved and which break.

use std::collections::BTreeMap;

use quorate::all_sizes::SizeStatus;
use quorate_diagram::svg_writer::SvgWriter;

const STYLE: &str = "text{font:13px ui-monospace,Menlo,Consolas,monospace;fill:#1d2733}\
.title{font-weight:700;font-size:14px}.quiet{fill:#5b6774}.mid{text-anchor:middle}\
.end{text-anchor:end}.axis{stroke:#9aa5b1;stroke-width:1.5}.proved{fill:#1c5fb0}\
.violated{stroke:#c43b3b;stroke-width:2.2}.open{fill:#fff;stroke:#8593a1;stroke-width:1.4}\
.ground{fill:#fff}";

/// The distance between two sizes, and the left and top margins, in pixels.
const PITCH: i32 = 28;
const LEFT: i32 = 56;
const TOP: i32 = 84;

fn mark(pen: &mut SvgWriter, status: SizeStatus, x: i32, y: i32) {
    match status {
        SizeStatus::Proved => pen.circle("proved", x, y, 7),
        SizeStatus::Violated => pen.cross("violated", x, y, 5),
        SizeStatus::Open => pen.circle("open", x, y, 5),
    }
}

/// Draws a mark for each (n, f).
pub(super) fn svg(title: &str, sizes: &BTreeMap<(u16, u16), SizeStatus>) -> String {
    let most = |of: fn(&(u16, u16)) -> u16| i32::from(sizes.keys().map(of).max().unwrap_or(0));
    let (n_max, f_max, mut pen) = (most(|it| it.0), most(|it| it.1), SvgWriter::default());
    let (x, y) = (|n: i32| LEFT + n * PITCH - PITCH / 4, |f: i32| TOP + (f_max - f) * PITCH);
    let (right, bottom) = (x(n_max) + PITCH / 2, y(0) + 18);
    pen.text("title", 24, 28, title);
    let mut left = 31;
    for (status, text) in [
        (SizeStatus::Proved, "proved"),
        (SizeStatus::Violated, "counterexample"),
        (SizeStatus::Open, "neither is known"),
    ] {
        if sizes.values().any(|it| *it == status) {
            mark(&mut pen, status, left, 48);
            pen.text("quiet", left + 14, 52, text);
            left += 8 * text.len() as i32 + 44;
        }
    }
    pen.line("axis", [LEFT, y(f_max) - 14, LEFT, bottom]);
    pen.line("axis", [LEFT, bottom, right, bottom]);
    (1..=n_max).for_each(|n| pen.text("mid", x(n), bottom + 18, &n.to_string()));
    (0..=f_max).for_each(|f| pen.text("end", LEFT - 8, y(f) + 4, &f.to_string()));
    pen.text("quiet mid", LEFT.midpoint(right), bottom + 40, "n, the number of processes");
    pen.text("quiet mid", 20, y(0).midpoint(y(f_max)) + 4, "f");
    sizes
        .iter()
        .for_each(|((n, f), status)| mark(&mut pen, *status, x((*n).into()), y((*f).into())));
    let width = (right + 24).max(left).max(title.chars().count() as i32 * 9 + 48);
    pen.finish(title, STYLE, [width, bottom + 56])
}
