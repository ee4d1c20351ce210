//! The style sheet and shared shapes of the prover's SVG pictures.

use quorate_diagram::svg_writer::SvgWriter;

const STYLE: &str = "text{font:12px ui-monospace,Menlo,Consolas,monospace;fill:#1d2733}\
.title{font-weight:700;font-size:14px}.strong{font-weight:700}.quiet{fill:#5b6774}\
.life{stroke:#9aa5b1;stroke-width:1.5}.gone{stroke:#c5ccd3;stroke-width:1.5;stroke-dasharray:2 4}\
.says{stroke:#8593a1;stroke-width:1.1}.lost{stroke:#c43b3b;stroke-width:1.1;stroke-dasharray:4 3}\
.lie{stroke:#c43b3b;stroke-width:1.4}.new{stroke:#d97a00;stroke-width:2.4}.newtext{fill:#b86200}\
.cross{stroke:#c43b3b;stroke-width:2.4}.same{fill:#d9e8fb}.sametext{fill:#1c5fb0}\
.v0{fill:#fff;stroke:#1d2733;stroke-width:1.4}.v1{fill:#1d2733;stroke:#1d2733;stroke-width:1.4}\
.vq{fill:#f6dada;stroke:#c43b3b;stroke-width:1.4}.light{fill:#fff}.mid{text-anchor:middle}\
.end{text-anchor:end}.halo{paint-order:stroke;stroke:#fff;stroke-width:4px}\
.edge{stroke:#b5bec8;stroke-width:.7}.way{stroke:#1c5fb0;stroke-width:2.6}\
.must0{fill:#fff;stroke:#1c5fb0;stroke-width:2}.must1{fill:#1d2733;stroke:#1c5fb0;stroke-width:2}\
.ground{fill:#fff}.free{fill:#dfe4e9;stroke:#8593a1;stroke-width:1}";

/// Draws a line with an arrowhead.
pub(super) fn arrow(pen: &mut SvgWriter, class: &str, [x1, y1, x2, y2]: [i32; 4]) {
    pen.line(class, [x1, y1, x2, y2]);
    let (dx, dy) = (f64::from(x2 - x1), f64::from(y2 - y1));
    let length = dx.hypot(dy).max(1.0);
    let (ux, uy) = (dx / length, dy / length);
    for side in [-1.0, 1.0] {
        let x = f64::from(x2) - 8.0 * ux + side * 4.0 * uy;
        let y = f64::from(y2) - 8.0 * uy - side * 4.0 * ux;
        pen.line(class, [x2, y2, x.round() as i32, y.round() as i32]);
    }
}

/// Draws the input of a process in a circle, or `?` for a Byzantine process.
pub(super) fn input_circle(pen: &mut SvgWriter, x: i32, y: i32, input_circle: Option<u8>) {
    let (class, text) = match input_circle {
        Some(0) => ("v0", "mid"),
        Some(_) => ("v1", "mid light"),
        None => ("vq", "mid"),
    };
    pen.circle(class, x, y, 9);
    let label = input_circle.map_or("?".into(), |input_circle| input_circle.to_string());
    pen.text(text, x, y + 4, &label);
}

/// Completes a picture with its title, widening it to fit.
pub(super) fn titled(mut pen: SvgWriter, width: i32, height: i32, title: &str) -> String {
    pen.text("title", 24, 28, title);
    pen.finish(title, STYLE, [width.max(title.chars().count() as i32 * 9 + 48), height])
}
