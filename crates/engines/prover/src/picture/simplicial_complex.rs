//! Draws the simplicial complex of three processes as a subdivided triangle.

use std::collections::{BTreeMap, BTreeSet};

use quorate_diagram::svg_writer::SvgWriter;

use super::style::titled;
use crate::certificate::{Question, Simplex};
use crate::replayed_execution::ReplayedExecution;

/// The number of iterations that move each interior vertex to the centroid of its neighbours.
const RELAXATION_STEPS: usize = 2_000;
/// The maximum number of vertices for which labels are drawn.
const LABELS_MAX: usize = 60;

/// The SVG coordinates of the outer triangle's corners, where the views that have heard only of the
/// input 0, 1 or 2 are drawn.
const OUTER_CORNERS: [(f64, f64); 3] = [(70.0, 690.0), (830.0, 690.0), (450.0, 110.0)];

/// A vertex of the protocol's simplicial complex: the final view of one process.
struct ComplexVertex {
    process: u16,
    heard: Vec<u8>,
}

/// Draws simplices as SVG under a title, with a vertex per view and a triangle per simplex of three
/// processes. Returns `None` unless they form a subdivided triangle with one corner for each of the
/// values 0, 1 and 2, whose view has heard only of that value.
#[must_use]
pub fn complex_svg(question: &Question, simplices: &[Simplex], title: &str) -> Option<String> {
    let mut numbers = BTreeMap::new();
    let mut vertices: Vec<ComplexVertex> = Vec::new();
    let mut triangles: Vec<[usize; 3]> = Vec::new();
    for simplex in simplices.iter().filter(|simplex| simplex.who.len() == 3) {
        let scene = ReplayedExecution::new(question, &simplex.execution)?;
        let mut cell = Vec::new();
        for p in &simplex.who {
            let fresh = vertices.len();
            let at = *numbers.entry((*p, scene.view(*p)?)).or_insert(fresh);
            if at == fresh {
                vertices.push(ComplexVertex { process: *p, heard: scene.values(*p) });
            }
            cell.push(at);
        }
        triangles.push(cell.try_into().ok()?);
    }
    let positions = tutte_embedding(&vertices, &triangles)?;
    Some(render(&vertices, &triangles, &positions, title))
}

/// Returns each edge with the number of triangles that contain it.
fn edges(triangles: &[[usize; 3]]) -> BTreeMap<(usize, usize), usize> {
    let mut edges = BTreeMap::new();
    for [a, b, c] in triangles {
        for (from, to) in [(a, b), (b, c), (a, c)] {
            *edges.entry((*from.min(to), *from.max(to))).or_insert(0) += 1;
        }
    }
    edges
}

/// Places the boundary vertices on the sides of a triangle and each interior vertex at the centroid
/// of its neighbours (Tutte 1963).
fn tutte_embedding(
    vertices: &[ComplexVertex],
    triangles: &[[usize; 3]],
) -> Option<Vec<(f64, f64)>> {
    let mut neighbours = vec![BTreeSet::new(); vertices.len()];
    let mut boundary = vec![BTreeSet::new(); vertices.len()];
    for ((a, b), count) in edges(triangles) {
        neighbours[a].insert(b);
        neighbours[b].insert(a);
        if count == 1 {
            boundary[a].insert(b);
            boundary[b].insert(a);
        }
    }
    let around = boundary_cycle(&boundary)?;
    let tips = [0_u8, 1, 2].map(|value| {
        let tip = |at: &usize| vertices[around[*at]].heard == [value];
        (0..around.len()).find(tip)
    });
    let [Some(zero), Some(one), Some(two)] = tips else { return None };
    let mut positions = vec![(450.0, 450.0); vertices.len()];
    let count = around.len();
    let span = |from: usize, to: usize| (to + count - from) % count;
    // Follow the boundary in the direction given by the positions of corners 1 and 2.
    let order = match span(zero, one) < span(zero, two) {
        true => [(zero, 0, one, 1), (one, 1, two, 2), (two, 2, zero, 0)],
        false => [(zero, 0, two, 2), (two, 2, one, 1), (one, 1, zero, 0)],
    };
    for (from, tip, to, next) in order {
        let length = span(from, to);
        for step in 0..length {
            let share = step as f64 / length as f64;
            let ((x1, y1), (x2, y2)) = (OUTER_CORNERS[tip], OUTER_CORNERS[next]);
            let place = (x1 + (x2 - x1) * share, y1 + (y2 - y1) * share);
            positions[around[(from + step) % count]] = place;
        }
    }
    let inside: Vec<usize> = (0..vertices.len()).filter(|at| boundary[*at].is_empty()).collect();
    for _ in 0..RELAXATION_STEPS {
        for at in &inside {
            let sum = neighbours[*at].iter().fold((0.0, 0.0), |(x, y), other| {
                (x + positions[*other].0, y + positions[*other].1)
            });
            let count = neighbours[*at].len() as f64;
            positions[*at] = (sum.0 / count, sum.1 / count);
        }
    }
    Some(positions)
}

/// Returns the boundary vertices in cyclic order, if the boundary is a single cycle.
fn boundary_cycle(boundary: &[BTreeSet<usize>]) -> Option<Vec<usize>> {
    let count = boundary.iter().filter(|next| !next.is_empty()).count();
    let start = boundary.iter().position(|next| !next.is_empty())?;
    let mut around = vec![start];
    let mut before = start;
    loop {
        let at = *around.last()?;
        if boundary[at].len() != 2 {
            return None;
        }
        let next = *boundary[at].iter().find(|next| around.len() == 1 || **next != before)?;
        if next == start {
            return (around.len() == count).then_some(around);
        }
        before = at;
        around.push(next);
    }
}

fn render(
    vertices: &[ComplexVertex],
    triangles: &[[usize; 3]],
    positions: &[(f64, f64)],
    title: &str,
) -> String {
    let mut pen = SvgWriter::default();
    for (line, y) in [
        ("vertex: the final view of a process, and the values it has heard of", 50),
        ("triangle: an execution in which three processes have these views", 68),
        ("blue: the boundary, where fewer values have been heard of, so fewer can be decided", 86),
    ] {
        pen.text("quiet", 24, y, line);
    }
    let at =
        |vertex: usize| (positions[vertex].0.round() as i32, positions[vertex].1.round() as i32);
    for ((a, b), count) in edges(triangles) {
        let ((x1, y1), (x2, y2)) = (at(a), at(b));
        pen.line(if count == 1 { "way" } else { "says" }, [x1, y1, x2, y2]);
    }
    let labelled = vertices.len() <= LABELS_MAX;
    for (number, vertex) in vertices.iter().enumerate() {
        let (x, y) = at(number);
        if labelled {
            pen.circle("v0", x, y, 13);
            pen.text("mid", x, y + 4, &format!("p{}", vertex.process));
            let heard: Vec<String> = vertex.heard.iter().map(u8::to_string).collect();
            pen.text("mid strong halo", x, y + 28, &heard.join(" "));
        } else {
            pen.circle("free", x, y, 3);
        }
    }
    titled(pen, 900, 740, title)
}
