//! The lanes of the processes, with their names and inputs at the left.

use alloc::format;

use super::shapes::{self, short};
use crate::pen::{Area, Pen, width};
use crate::scene::Scene;
use crate::{fit, words};

/// The processes that are drawn.
const PROCESSES_MAX: u16 = 32;

/// The positions of the lanes.
pub(super) struct Lanes {
    pub(super) shown: u16,
    pub(super) top: i32,
    height: i32,
    /// The left end of the lifelines.
    pub(super) gutter: i32,
    /// The right end of the inputs, where the run begins.
    pub(super) start: i32,
}

impl Lanes {
    /// A lane is `tall` pixels high in a small group, and `low` in a large one.
    pub(super) fn new(scene: &Scene<'_>, top: i32, [tall, low]: [i32; 2]) -> Self {
        let shown = scene.trace.header.n.min(PROCESSES_MAX);
        let roles = (0..shown).flat_map(|process| [scene.part(process), scene.fault(process)]);
        let longest = roles.map(|role| role.chars().count()).max().unwrap_or(0);
        let gutter = 40 + width(longest.clamp(8, 18));
        let inputs = scene.inputs().map(|(.., value)| short(value).chars().count());
        let start = gutter + inputs.max().map_or(0, |longest| (width(longest) + 36).max(68));
        Self { shown, top, height: if shown > 10 { low } else { tall }, gutter, start }
    }

    pub(super) fn y(&self, process: u16) -> i32 {
        self.top + i32::from(process) * self.height + self.height / 2
    }

    pub(super) fn bottom(&self) -> i32 {
        self.top + i32::from(self.shown) * self.height
    }

    /// Writes the name of each process, with its part and its fault, and draws its input.
    pub(super) fn paint(&self, pen: &mut Pen, scene: &Scene<'_>) {
        for process in 0..self.shown {
            let roles = [("role", scene.part(process)), ("fault", scene.fault(process))];
            let roles = roles.iter().filter(|(_, role)| !role.is_empty());
            let base = self.y(process) + [5, -2, -8][roles.clone().count()];
            pen.text("name", 24, base, &format!("p{process}"));
            for (row, (class, role)) in (1..).zip(roles) {
                pen.text(class, 24, base + row * 15, &fit::cut(role, 18));
            }
        }
        if self.start > self.gutter {
            pen.text("round", self.gutter, self.top - 12, "given");
        }
        for (at, event, value) in scene.inputs().filter(|(_, event, _)| event.process < self.shown)
        {
            let lines = [short(value)];
            let class = if scene.guilty.contains(&at) { "guilty" } else { "given" };
            let x = i32::midpoint(self.gutter, self.start);
            shapes::open(pen, at, &words::event(scene, at, event));
            pen.pill(class, Area::around(x, self.y(event.process), &lines), &lines);
            pen.close();
        }
    }
}
