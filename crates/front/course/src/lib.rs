//! Quorate's course: chapters, exercises, published errors, the museum of mutants, the glossary and
//! the lab.
//!
//! Its files hold each [`Question`](quorate::Question) as a table with the keys of a scenario.

mod all_runs;
pub mod chapter;
pub mod errata;
mod excuse;
pub mod exercise;
pub mod explain;
pub mod glossary;
mod graph;
mod input;
pub mod lab;
pub mod scenarios;
pub mod scene;
mod timeline;
pub mod vocabulary;
