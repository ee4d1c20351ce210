//! Pictures of a run.
//!
//! A [`Trace`](quorate_trace::Trace) is all that this crate knows. It is drawn as:
//!
//! - [`text`]: the space-time diagram for a terminal, one row a message;
//! - [`table`]: who received what from whom, and the state of every process, round by round;
//! - [`svg`]: the space-time diagram as one standalone picture;
//! - [`why`]: what led to a violation, in a few lines;
//! - [`html`]: one page that opens from disk and steps through the run.
//!
//! It is converted for other programs to:
//!
//! - [`mermaid`]: a sequence diagram for documents that render Mermaid;
//! - [`shiviz`]: a log with vector clocks for ShiViz;
//! - [`itf`]: a sequence of states in the trace format of Apalache and Quint.
//!
//! [`plot`] draws the distributions of many runs, [`intervals_svg`] the operations of clients,
//! [`cycle_svg`] transactions that each come before the next, and [`moments_svg`] a few events of a
//! log.
//!
//! A run in rounds is drawn round by round. A run in time, one whose header says what holds of
//! time, is drawn on a scale of it: each message from when it is sent to when it arrives.
//!
//! No picture trusts its trace. A damaged one may name processes and events that are not there;
//! such events are left out, and the picture says so. A run too large to draw is cut, and the
//! picture says what is missing.
#![no_std]

extern crate alloc;

mod canvas;
mod clock;
mod cycle;
mod fit;
mod formats;
mod html;
mod intervals;
mod moments;
pub mod pen;
pub mod plot;
mod scene;
mod steps;
mod svg;
mod table;
mod text;
mod why;
mod words;

pub use crate::formats::itf::itf;
pub use crate::formats::mermaid::mermaid;
pub use crate::formats::shiviz::shiviz;
pub use cycle::{Arrow, Transaction, cycle_svg};
pub use html::{CAUSES, COLOURS, MARKS, fill, html};
pub use intervals::{Interval, intervals_svg};
pub use moments::{Moment, Way, moments_svg};
pub use svg::svg;
pub use text::{table, text};
pub use why::why;

/// How a picture for the terminal is to look.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TextOptions {
    /// The columns that a line may take; fewer than 40 are treated as 40.
    pub width: usize,
    /// True to colour it with the terminal's escape sequences. No mark depends on colour alone.
    pub colour: bool,
    /// True to draw with lines and arrows; otherwise with the characters of ASCII.
    pub unicode: bool,
    /// True to say before what was run, and after it what it means; otherwise it is drawn only.
    pub framed: bool,
}

impl Default for TextOptions {
    fn default() -> Self {
        Self { width: 100, colour: false, unicode: true, framed: true }
    }
}
