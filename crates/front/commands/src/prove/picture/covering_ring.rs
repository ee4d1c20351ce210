//! Draws the covering ring of Fischer, Lynch and Merritt: two copies of every process, which
//! simulate three executions at once.

use quorate_diagram::svg_writer::SvgWriter;

use super::style::titled;

/// A group of processes in the picture of the Fischer-Lynch-Merritt covering ring. It appears in
/// two copies, one with input 0 and one with input 1.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct CoveringRingGroup {
    /// The ids of the processes in this group of the covering ring.
    pub(crate) processes: Vec<u16>,
    /// The word that precedes a copy's number (0 or 1) in its label in the picture of the covering
    /// ring: `has` or `copy`.
    pub(crate) copy_label: &'static str,
    /// The decisions to show beside the group's two copies in the covering ring, if a concrete
    /// protocol was run.
    pub(crate) decides: Option<[String; 2]>,
}

/// The six nodes in the picture of the covering ring, as `(group, input, x, y)`.
const POSITIONS: [(usize, u8, i32, i32); 6] = [
    (0, 0, 290, 90),
    (1, 0, 490, 90),
    (2, 0, 590, 230),
    (0, 1, 490, 370),
    (1, 1, 290, 370),
    (2, 1, 190, 230),
];

/// Draws the Fischer-Lynch-Merritt covering ring of three groups as SVG, with three of its
/// executions. Each execution has two neighbouring correct groups. Its entry in `scenarios` gives
/// the position of the first of these (in the order A0, B0, C0, A1, B1, C1) and a caption with the
/// outcome.
pub(crate) fn ring_svg(
    groups: &[CoveringRingGroup; 3],
    scenarios: &[(usize, String); 3],
    title: &str,
) -> String {
    let mut pen = SvgWriter::default();
    for at in 0..6 {
        let (_, _, x1, y1) = POSITIONS[at];
        let (_, _, x2, y2) = POSITIONS[(at + 1) % 6];
        pen.line("life", [x1, y1, x2, y2]);
    }
    // Mark the pair of correct neighbours of each execution.
    for (at, (first, _)) in scenarios.iter().enumerate() {
        let (first, second) = (first % 6, (first + 1) % 6);
        let (_, _, x1, y1) = POSITIONS[first];
        let (_, _, x2, y2) = POSITIONS[second];
        let (x, y) = ((x1 + x2) / 2, (y1 + y2) / 2);
        pen.circle("same", x, y, 15);
        for (_, _, x1, y1) in [POSITIONS[first], POSITIONS[second]] {
            pen.line("way", [x1, y1, x, y]);
        }
        pen.circle("same", x, y, 13);
        pen.text("sametext strong mid", x, y + 4, &(at + 1).to_string());
    }
    for (at, (group, input, x, y)) in POSITIONS.into_iter().enumerate() {
        pen.circle(if input == 0 { "v0" } else { "v1" }, x, y, 30);
        let names: Vec<String> = groups[group].processes.iter().map(|p| format!("p{p}")).collect();
        let names = if names.is_empty() { "nobody".into() } else { names.join(",") };
        let light = if input == 0 { "mid" } else { "mid light" };
        pen.text(light, x, y - 2, &names);
        pen.text(light, x, y + 13, &format!("{} {input}", groups[group].copy_label));
        if let Some(decides) = &groups[group].decides {
            let (class, x, y) = match at {
                2 => ("strong", x + 38, y + 4),
                5 => ("strong end", x - 38, y + 4),
                0 | 1 => ("strong mid", x, y - 38),
                _ => ("strong mid", x, y + 48),
            };
            pen.text(class, x, y, &decides[usize::from(input)]);
        }
    }
    let mut y = 450;
    for (at, (_, scenario)) in scenarios.iter().enumerate() {
        pen.text("sametext strong", 24, y, &(at + 1).to_string());
        pen.text("", 44, y, scenario);
        y += 22;
    }
    let longest = scenarios.iter().map(|(_, line)| line.chars().count()).max().unwrap_or(0) as i32;
    titled(pen, (longest * 8 + 70).max(780), y + 6, title)
}
