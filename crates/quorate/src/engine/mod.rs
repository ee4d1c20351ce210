//! Runs protocols on the simulator and the checkers, and converts their runs into traces and
//! reports.

pub(crate) mod network_runner;
pub(crate) mod progress_display;
pub(crate) mod protocol_runner;
pub(crate) mod reproduce_command;
pub(crate) mod requirement_selection;
pub(crate) mod rounds_runner;
pub(crate) mod scripted_adversary;
pub(crate) mod worst_case_traitors;
