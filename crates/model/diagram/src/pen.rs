//! A writer of SVG: the root element, escaped text and basic shapes. Lengths are in pixels, and
//! the look of a shape is given by its CSS class.

use alloc::format;
use alloc::string::String;

use crate::fit::{longest, visible};

/// The width of a character of the labels, which are set in one fixed pitch of 12 pixels.
const CHARACTER: i32 = 7;

/// The elements of a picture, in the order in which they are painted.
#[derive(Default, Debug)]
pub struct Pen {
    out: String,
}

impl Pen {
    /// Returns a complete SVG file. `label` is its text for screen readers. The style sheet must
    /// give the class `ground` a colour.
    pub fn finish(self, label: &str, style: &str, [width, height]: [i32; 2]) -> String {
        let mut whole = Self::default();
        whole.raw(&format!("<style>{style}</style>"));
        whole.raw(&format!("<rect class=\"ground\" width=\"{width}\" height=\"{height}\"/>"));
        whole.out.push_str(&self.out);
        whole.root(label, " xmlns=\"http://www.w3.org/2000/svg\"", [0, width, height])
    }

    /// Returns an `svg` element that shows what lies between `top` and `bottom`.
    pub(crate) fn root(self, label: &str, more: &str, [top, width, bottom]: [i32; 3]) -> String {
        let (label, height, body) = (escape(label), bottom - top, self.out);
        format!(
            "<svg{more} role=\"img\" aria-label=\"{label}\" viewBox=\"0 {top} {width} {height}\" \
             width=\"{width}\" height=\"{height}\">\n{body}</svg>\n"
        )
    }

    /// Add markup as it is; what comes from the trace is escaped by the caller.
    pub(crate) fn raw(&mut self, markup: &str) {
        self.out.push_str(markup);
        self.out.push('\n');
    }

    /// Begins a group with a tooltip.
    pub(crate) fn open(&mut self, class: &str, attributes: &str, title: &str) {
        self.raw(&format!("<g class=\"{class}\"{attributes}>\n<title>{}</title>", escape(title)));
    }

    pub(crate) fn close(&mut self) {
        self.raw("</g>");
    }

    /// Draws a line from one point to another.
    pub fn line(&mut self, class: &str, ends: [i32; 4]) {
        self.arrow(class, ends, None);
    }

    /// Draws a line that may end in a marker.
    pub(crate) fn arrow(&mut self, class: &str, [x1, y1, x2, y2]: [i32; 4], tip: Option<&str>) {
        let more = tip.map(|tip| format!(" marker-end=\"url(#{tip})\"")).unwrap_or_default();
        self.raw(&format!(
            "<line class=\"{class}\" x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\"{more}/>"
        ));
    }

    pub(crate) fn path(&mut self, class: &str, data: &str) {
        self.raw(&format!("<path class=\"{class}\" d=\"{data}\"/>"));
    }

    /// Draws a circle around a point.
    pub fn circle(&mut self, class: &str, x: i32, y: i32, radius: i32) {
        self.raw(&format!("<circle class=\"{class}\" cx=\"{x}\" cy=\"{y}\" r=\"{radius}\"/>"));
    }

    /// Writes one line of text, which is escaped. `y` is its baseline.
    pub fn text(&mut self, class: &str, x: i32, y: i32, text: &str) {
        let text = escape(text);
        self.raw(&format!("<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{text}</text>"));
    }

    /// Draws a rectangle whose corners have this radius.
    pub fn rect(&mut self, class: &str, area: Area, radius: i32) {
        let Area { x, y, width, height } = area;
        self.raw(&format!(
            "<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" \
             rx=\"{radius}\"/>"
        ));
    }

    /// Lines of text in a rounded box around a point.
    pub(crate) fn pill(&mut self, class: &str, area: Area, lines: &[String]) {
        self.rect(class, area, 6);
        let middle = area.x + area.width / 2;
        for (at, line) in (0..).zip(lines) {
            self.text(&format!("{class}-text"), middle, area.y + 13 + at * 14, line);
        }
    }

    /// Draws a diagonal cross around a point.
    pub fn cross(&mut self, class: &str, x: i32, y: i32, size: i32) {
        self.line(class, [x - size, y - size, x + size, y + size]);
        self.line(class, [x - size, y + size, x + size, y - size]);
    }
}

/// A part of the picture.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Area {
    /// The left edge.
    pub x: i32,
    /// The upper edge.
    pub y: i32,
    /// The distance to the right edge.
    pub width: i32,
    /// The distance to the lower edge.
    pub height: i32,
}

impl Area {
    /// The room that lines of a label take around a point.
    pub(crate) fn around(x: i32, y: i32, lines: &[String]) -> Self {
        let width = width(longest(lines)) + 12;
        let height = 4 + 14 * i32::try_from(lines.len()).unwrap_or(1);
        Self { x: x - width / 2, y: y - height / 2, width, height }
    }

    /// True if a point is in it.
    pub(crate) fn holds(&self, x: i32, y: i32) -> bool {
        (self.x..self.x + self.width).contains(&x) && (self.y..self.y + self.height).contains(&y)
    }

    /// How much of two areas is in both.
    pub(crate) fn overlap(&self, other: &Self) -> i32 {
        let across = (self.x + self.width).min(other.x + other.width) - self.x.max(other.x);
        let down = (self.y + self.height).min(other.y + other.height) - self.y.max(other.y);
        if across > 0 && down > 0 { across * down } else { 0 }
    }
}

/// The width of so many characters of a label.
pub(crate) fn width(characters: usize) -> i32 {
    i32::try_from(characters).unwrap_or(i32::MAX / 64).min(i32::MAX / 64) * CHARACTER + 1
}

/// Text as it may stand in SVG and HTML, in content and in attributes.
pub(crate) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for mark in text.chars() {
        match mark {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            mark => out.push(visible(mark)),
        }
    }
    out
}
