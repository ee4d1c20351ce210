//! A writer of SVG: the root element, escaped text and basic shapes. Lengths are in pixels, and
//! the look of a shape is given by its CSS class.

use alloc::format;
use alloc::string::String;

use quorate_trace::text::printable_mark;

use crate::text_fit::longest;

/// The width in pixels of one character in the 12-pixel monospace font of the labels.
const CHAR_WIDTH: i32 = 7;

/// A buffer of SVG elements, in painting order.
#[derive(Default, Debug)]
pub struct SvgWriter {
    out: String,
}

impl SvgWriter {
    /// Returns a complete SVG file. `label` is its text for screen readers. The style sheet must
    /// give the class `ground` a colour.
    pub fn finish(self, label: &str, style: &str, [width, height]: [i32; 2]) -> String {
        let mut document = Self::default();
        document.raw(&format!("<style>{style}</style>"));
        document.raw(&format!("<rect class=\"ground\" width=\"{width}\" height=\"{height}\"/>"));
        document.out.push_str(&self.out);
        document.root(label, " xmlns=\"http://www.w3.org/2000/svg\"", [0, width, height])
    }

    /// Returns an `svg` element whose view box extends from `top` to `bottom`.
    pub(crate) fn root(self, label: &str, more: &str, [top, width, bottom]: [i32; 3]) -> String {
        let (label, height, body) = (escape(label), bottom - top, self.out);
        format!(
            "<svg{more} role=\"img\" aria-label=\"{label}\" viewBox=\"0 {top} {width} {height}\" \
             width=\"{width}\" height=\"{height}\">\n{body}</svg>\n"
        )
    }

    /// Appends markup verbatim. The caller must escape any text from the trace.
    pub(crate) fn raw(&mut self, markup: &str) {
        self.out.push_str(markup);
        self.out.push('\n');
    }

    /// Opens an SVG group (`<g>`) whose tooltip is `title`.
    pub(crate) fn open_group(&mut self, class: &str, attributes: &str, title: &str) {
        self.raw(&format!("<g class=\"{class}\"{attributes}>\n<title>{}</title>", escape(title)));
    }

    pub(crate) fn close_group(&mut self) {
        self.raw("</g>");
    }

    /// Draws a line from one point to another.
    pub fn line(&mut self, class: &str, ends: [i32; 4]) {
        self.arrow(class, ends, None);
    }

    /// Draws an SVG line, ending in the arrowhead whose marker id is `tip`, if one is given.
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

    /// Draws an SVG rectangle with corners rounded to `radius`.
    pub fn rect(&mut self, class: &str, area: Rect, radius: i32) {
        let Rect { x, y, width, height } = area;
        self.raw(&format!(
            "<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" \
             rx=\"{radius}\"/>"
        ));
    }

    /// Draws a rounded box with centred lines of text.
    pub(crate) fn pill(&mut self, class: &str, area: Rect, lines: &[String]) {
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

/// An axis-aligned rectangle, in pixels.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rect {
    /// The x coordinate of the rectangle's left edge, in pixels.
    pub x: i32,
    /// The y coordinate of the rectangle's upper edge, in pixels.
    pub y: i32,
    /// The rectangle's width in pixels.
    pub width: i32,
    /// The rectangle's height in pixels.
    pub height: i32,
}

impl Rect {
    /// Returns the bounding box of a label centred on `(x, y)`.
    pub(crate) fn around(x: i32, y: i32, lines: &[String]) -> Self {
        let width = width(longest(lines)) + 12;
        let height = 4 + 14 * i32::try_from(lines.len()).unwrap_or(1);
        Self { x: x - width / 2, y: y - height / 2, width, height }
    }

    pub(crate) fn contains(&self, x: i32, y: i32) -> bool {
        (self.x..self.x + self.width).contains(&x) && (self.y..self.y + self.height).contains(&y)
    }

    /// Returns the area of the intersection with `other`.
    pub(crate) fn overlap(&self, other: &Self) -> i32 {
        let across = (self.x + self.width).min(other.x + other.width) - self.x.max(other.x);
        let down = (self.y + self.height).min(other.y + other.height) - self.y.max(other.y);
        if across > 0 && down > 0 { across * down } else { 0 }
    }
}

/// Returns the width in pixels of a label with this number of characters.
pub(crate) fn width(characters: usize) -> i32 {
    i32::try_from(characters).unwrap_or(i32::MAX / 64).min(i32::MAX / 64) * CHAR_WIDTH + 1
}

/// Escapes text for the content and attributes of SVG and HTML elements.
pub(crate) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for mark in text.chars() {
        match mark {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            mark => out.push(printable_mark(mark)),
        }
    }
    out
}
