//! Draws the graph of final views, with one column per distance from the views that must decide 0,
//! and highlights a shortest chain.

use quorate_diagram::svg_writer::SvgWriter;

use super::style::titled;
use quorate_prover::DrawableViewGraph;

const COLUMN: i32 = 150;
const ROW: i32 = 26;

/// Draws the graph of the processes' final views, whose edges join views of one execution, as SVG
/// under a title.
pub(crate) fn view_graph_svg(view_graph_svg: &DrawableViewGraph, title: &str) -> String {
    let mut pen = SvgWriter::default();
    pen.text(
        "quiet",
        24,
        48,
        "circle: a view (the process and what it received); edge: both views occur in one \
         execution",
    );
    pen.text(
        "quiet",
        24,
        66,
        "white: in an execution in which 0 must be decided; black: in one in which 1 must be; \
         blue: the chain",
    );
    let columns =
        view_graph_svg.views.iter().map(|view| view.column).max().map_or(0, |last| last + 1);
    let mut rows = vec![0; columns];
    let places: Vec<(i32, i32)> = view_graph_svg
        .views
        .iter()
        .map(|view| {
            let row = rows[view.column];
            rows[view.column] += 1;
            (60 + COLUMN * view.column as i32, 100 + ROW * row + 7 * (view.column as i32 % 2))
        })
        .collect();
    for (a, b) in &view_graph_svg.edges {
        let ((x1, y1), (x2, y2)) = (places[*a], places[*b]);
        pen.line("edge", [x1, y1, x2, y2]);
    }
    for pair in view_graph_svg.chain.windows(2) {
        let ((x1, y1), (x2, y2)) = (places[pair[0]], places[pair[1]]);
        pen.line("way", [x1, y1, x2, y2]);
    }
    for (view, (x, y)) in view_graph_svg.views.iter().zip(&places) {
        let class = match view.forced {
            0b01 => "must0",
            0b10 => "must1",
            _ => "free",
        };
        pen.circle(class, *x, *y, 7);
        pen.text("halo", x + 11, y + 4, &view.text);
    }
    let tallest = rows.iter().max().copied().unwrap_or(0);
    titled(pen, COLUMN * columns.max(5) as i32 + 110, 120 + ROW * tallest, title)
}
