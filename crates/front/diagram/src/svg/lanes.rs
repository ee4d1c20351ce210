//! Lays out one horizontal lane per process, with its name and input at the left.

use super::shapes::{self, short_label};
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::trace_index::TraceIndex;
use crate::{describe, text_fit};

/// The maximum number of processes drawn in an SVG space-time diagram.
const PROCESSES_MAX: u16 = 32;
/// The most characters of a name that are drawn beside its lane.
const NAME_MAX: usize = 14;

/// The geometry of the process lanes, in pixels.
pub(super) struct ProcessLanes {
    pub(super) shown: u16,
    pub(super) top: i32,
    height: i32,
    /// The distance from the top of a lane to its lifeline.
    above: i32,
    /// The x coordinate at which the lifelines begin, to the right of the process names.
    pub(super) gutter: i32,
    /// The x coordinate at which the first step can be drawn, to the right of the input labels.
    pub(super) start: i32,
}

impl ProcessLanes {
    /// Lays out lanes that are `tall` pixels high for up to 10 processes, and `low` for more.
    pub(super) fn new(scene: &TraceIndex<'_>, top: i32, [tall, low]: [i32; 2]) -> Self {
        let shown = scene.trace.header.n.min(PROCESSES_MAX);
        let roles = (0..shown).flat_map(|process| [scene.role(process), scene.fault(process)]);
        // A name is set in larger type than a role.
        let names = (0..shown).map(|process| scene.name(process).chars().count());
        let longest = roles.map(|role| role.chars().count()).max().unwrap_or(0);
        let name = names.max().unwrap_or(0).min(NAME_MAX) * 5 / 3;
        let gutter = 40 + width(longest.clamp(8, 18).max(name));
        let inputs = scene.inputs().map(|(.., value)| short_label(value).chars().count());
        let start = gutter + inputs.max().map_or(0, |longest| (width(longest) + 36).max(68));
        let height = if shown > 10 { low } else { tall };
        Self { shown, top, height, above: height / 2, gutter, start }
    }

    /// Returns lanes that have this much room above and below their lifelines.
    pub(super) fn with_room(self, above: i32, below: i32) -> Self {
        Self { height: above + below, above, ..self }
    }

    pub(super) fn y(&self, process: u16) -> i32 {
        self.top + i32::from(process) * self.height + self.above
    }

    pub(super) fn bottom(&self) -> i32 {
        self.top + i32::from(self.shown) * self.height
    }

    /// Draws the name, role, kind of fault and input of each process.
    pub(super) fn paint(&self, pen: &mut SvgWriter, scene: &TraceIndex<'_>) {
        for process in 0..self.shown {
            let roles = [("role", scene.role(process)), ("fault", scene.fault(process))];
            let roles = roles.iter().filter(|(_, role)| !role.is_empty());
            let base = self.y(process) + [5, -2, -8][roles.clone().count()];
            pen.text("name", 24, base, &text_fit::truncate(&scene.name(process), NAME_MAX));
            for (row, (class, role)) in (1..).zip(roles) {
                pen.text(class, 24, base + row * 15, &text_fit::truncate(role, 18));
            }
        }
        if self.start > self.gutter {
            pen.text("round", self.gutter, self.top - 12, "given");
        }
        for (at, event, value) in scene.inputs().filter(|(_, event, _)| event.process < self.shown)
        {
            let lines = [short_label(value)];
            let class = if scene.witnesses.contains(&at) { "guilty" } else { "given" };
            let x = i32::midpoint(self.gutter, self.start);
            shapes::open(pen, at, &describe::event(scene, at, event));
            pen.pill(class, Rect::around(x, self.y(event.process), &lines), &lines);
            pen.close_group();
        }
    }
}
