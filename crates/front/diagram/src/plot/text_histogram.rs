//! Draws a histogram for a terminal.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{EmpiricalDistribution, format_number, percent, run_summary, with_separators};
use crate::TextOptions;
use crate::canvas::{StyledLine, TextStyle, paragraph, render};
use crate::text_fit;

/// The widths in characters of the count column and of a percentage column in a terminal histogram.
const COLUMNS: (usize, usize) = (13, 9);

/// Draws a histogram for a terminal: one bar per bin, with its number of runs and any theoretical
/// probability.
pub fn histogram_text(distribution: &EmpiricalDistribution, options: &TextOptions) -> String {
    render(options, |width| lines(distribution, width))
}

fn lines(distribution: &EmpiricalDistribution, width: usize) -> Vec<StyledLine> {
    let mut lines = heading(distribution, width);
    let (drawn, rest) = distribution.drawn_bars();
    let bars = &distribution.bars[..drawn];
    let names: Vec<String> = bars.iter().map(|bar| distribution.bin_label(bar)).collect();
    let label = names.iter().map(|name| name.chars().count()).max().unwrap_or(0).min(width / 4);
    let theory = match (distribution.expected.is_empty(), distribution.expected_exact) {
        (true, _) => 0,
        (false, true) => 1,
        (false, false) => 2,
    };
    let room = width.saturating_sub(label + 4 + COLUMNS.0 + COLUMNS.1 * (1 + theory)).max(4);
    let most = bars.iter().map(|bar| distribution.share(bar.count)).fold(0.0, f64::max);
    let expected = bars.iter().filter_map(|bar| distribution.expected_share(bar));
    let scale = expected.fold(most, f64::max);
    for (at, (bar, name)) in bars.iter().zip(&names).enumerate() {
        let mut line = StyledLine::default();
        let name = text_fit::truncate(name, label);
        line.put(2 + label - name.chars().count(), &name, TextStyle::Plain);
        let share = distribution.share(bar.count);
        let halves = halves(share, scale, room);
        for column in 0..halves / 2 {
            line.mark(label + 4 + column, '█', TextStyle::Decision);
        }
        if halves % 2 == 1 {
            line.mark(label + 4 + halves / 2, '▌', TextStyle::Decision);
        }
        if let Some(expected) = distribution.expected_share(bar) {
            let column = self::halves(expected, scale, room) / 2;
            line.mark(label + 4 + column.min(room - 1), '┃', TextStyle::Good);
        }
        let mut column = label + 4 + room;
        put_right_aligned(
            &mut line,
            &mut column,
            COLUMNS.0,
            &with_separators(bar.count),
            TextStyle::Plain,
        );
        put_right_aligned(&mut line, &mut column, COLUMNS.1, &percent(share), TextStyle::Plain);
        for (text, ink) in theory_columns(distribution, at) {
            put_right_aligned(&mut line, &mut column, COLUMNS.1, &text, ink);
        }
        lines.push(line);
    }
    if rest > 0 {
        let what = format!("{} runs with larger numbers are left out.", with_separators(rest));
        lines.push(StyledLine::from_text(&what, TextStyle::Strong));
    }
    lines.extend(footer(distribution, width));
    lines
}

/// Returns the line with the title and the column headings.
fn heading(distribution: &EmpiricalDistribution, width: usize) -> Vec<StyledLine> {
    let mut title = distribution.title.clone();
    if !distribution.unit.is_empty() && !distribution.title.eq_ignore_ascii_case(&distribution.unit)
    {
        title.push_str(&format!(" ({})", distribution.unit));
    }
    let mut lines = Vec::new();
    let mut head = StyledLine::default();
    let mut columns = alloc::vec![("runs", COLUMNS.0), ("share", COLUMNS.1)];
    if !distribution.expected.is_empty() {
        match distribution.expected_exact {
            true => columns.push(("expected", COLUMNS.1)),
            false => columns.extend([("more", COLUMNS.1), ("at most", COLUMNS.1)]),
        }
    }
    let wide: usize = columns.iter().map(|(_, wide)| wide).sum();
    head.put(0, &text_fit::truncate(&title, width.saturating_sub(wide + 1)), TextStyle::Strong);
    let mut column = width.saturating_sub(wide);
    for (name, wide) in columns {
        put_right_aligned(&mut head, &mut column, wide, name, TextStyle::Faint);
    }
    lines.push(head);
    lines
}

/// Returns the theory columns of a bin: its exact probability, or its observed tail and the bound.
fn theory_columns(distribution: &EmpiricalDistribution, at: usize) -> Vec<(String, TextStyle)> {
    if distribution.expected.is_empty() {
        return Vec::new();
    }
    let bar = &distribution.bars[at];
    if distribution.expected_exact {
        let share = distribution.expected_share(bar).map_or_else(String::new, percent);
        return alloc::vec![(share, TextStyle::Good)];
    }
    let beyond = distribution.share_above(at);
    let bound = distribution.tail_above(bar);
    let ink =
        if bound.is_some_and(|bound| beyond > bound) { TextStyle::Bad } else { TextStyle::Good };
    let bound = bound.map_or_else(String::new, percent);
    alloc::vec![(percent(beyond), ink), (bound, TextStyle::Good)]
}

fn footer(distribution: &EmpiricalDistribution, width: usize) -> Vec<StyledLine> {
    let mut parts = alloc::vec![run_summary(distribution)];
    if distribution.runs > distribution.undecided {
        let numbers = [
            ("mean", distribution.mean),
            ("median", distribution.p50),
            ("p95", distribution.p95),
            ("p99", distribution.p99),
            ("max", distribution.max),
        ];
        parts.extend(numbers.map(|(name, value)| format!("{name} {}", format_number(value))));
    }
    let mut lines = paragraph(&parts.join("; "), 2, width, TextStyle::Faint);
    if !distribution.expected.is_empty() && !distribution.expected_label.is_empty() {
        let mark = if distribution.expected_exact { "┃ " } else { "" };
        let label = format!("{mark}{}", distribution.expected_label);
        lines.extend(paragraph(&label, 2, width, TextStyle::Good));
    }
    lines.push(StyledLine::default());
    lines
}

/// Returns the length of a bar in half columns. A non-zero share gets at least one.
fn halves(share: f64, scale: f64, room: usize) -> usize {
    if share.is_nan() || scale.is_nan() || share <= 0.0 || scale <= 0.0 {
        return 0;
    }
    let halves = share / scale * (room * 2) as f64 + 0.5;
    (halves as usize).clamp(1, room * 2)
}

fn put_right_aligned(
    line: &mut StyledLine,
    column: &mut usize,
    width: usize,
    text: &str,
    ink: TextStyle,
) {
    *column += width;
    line.put(column.saturating_sub(text.chars().count()), text, ink);
}
