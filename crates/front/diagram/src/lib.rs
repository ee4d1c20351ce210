//! Renders the trace of a run as a space-time diagram (Lamport 1978), a table or a web page.
//!
//! The input is a [`Trace`](quorate_trace::Trace). The renderers are:
//!
//! - [`text`]: the space-time diagram for a terminal, with one row per message;
//! - [`table`]: the messages received and the state of every process, round by round;
//! - [`svg`]: the space-time diagram as a standalone SVG image;
//! - [`counterexample`] and [`overview`]: the terminal diagram, abridged to about a screen;
//! - [`listing`] and [`listing_svg`]: a library's run, with one numbered row for each event;
//! - [`code_listing`]: the lines of code and the changes of each step of a timed run;
//! - [`html`]: a self-contained page that steps through the run.
//!
//! A trace can also be exported as:
//!
//! - [`mermaid`]: a sequence diagram for documents that render Mermaid;
//! - [`shiviz`]: a log with vector clocks for ShiViz;
//! - [`itf`]: a sequence of states in the trace format of Apalache and Quint.
//!
//! [`plot`] draws distributions over many runs, [`intervals_svg`] the operations of a client
//! history, and [`cycle_svg`] a dependency cycle of transactions.
//!
//! A synchronous run is drawn round by round. A timed run, whose header has timing information, is
//! drawn against a time axis, with each message from its send time to its arrival time. If its
//! model has clocks, each step also has the clock of its process, and pauses and leases are bars.
//!
//! Traces are untrusted input. Events that refer to nonexistent processes or events are omitted,
//! and a run too large to draw is truncated. The output reports both.
//!
//! # Example
//!
//! ```
//! use quorate_diagram::TextOptions;
//! use quorate_diagram::plot::{EmpiricalDistribution, histogram_text};
//!
//! let counts = [(1.0, 30), (2.0, 10)];
//! let rounds = EmpiricalDistribution::new("Rounds to decide", "rounds", counts, 0);
//! assert!(histogram_text(&rounds, &TextOptions::default()).contains("40 runs"));
//! ```
#![no_std]

extern crate alloc;

mod atomic_steps;
mod bars;
mod canvas;
mod code_listing;
mod dependency_cycle;
mod describe;
mod formats;
mod html;
mod intervals;
mod listing;
pub mod plot;
mod relevance;
mod svg;
pub mod svg_writer;
mod table;
mod text;
mod text_fit;
mod time_columns;
mod time_format;
mod trace_index;

pub use crate::formats::itf::itf;
pub use crate::formats::json_lines;
pub use crate::formats::mermaid::mermaid;
pub use crate::formats::shiviz::shiviz;
pub use code_listing::{ShownPredicate, code_listing};
pub use dependency_cycle::{CycleTransaction, DependencyArrow, cycle_svg};
pub use html::{WAITING, fill_template, html};
pub use intervals::{OperationInterval, intervals_svg};
pub use listing::{listing, listing_svg};
pub use svg::svg;
pub use text::{counterexample, overview, table, text};

/// Options for drawing diagrams and histograms in a terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TextOptions {
    /// The maximum line width in columns. Values below 40 are treated as 40.
    pub width: usize,
    /// Whether to use ANSI colours. No information is conveyed by colour alone.
    pub colour: bool,
    /// Whether to use Unicode box-drawing characters and arrows instead of ASCII.
    pub unicode: bool,
    /// Whether to print a heading before the diagram and the verdict after it.
    pub framed: bool,
}

impl Default for TextOptions {
    fn default() -> Self {
        Self { width: 100, colour: false, unicode: true, framed: true }
    }
}
