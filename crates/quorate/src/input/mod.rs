//! Parses command-line options and scenario files into a validated `ExperimentConfig`.

pub(crate) mod args;
pub(crate) mod embedded_scenarios;
pub(crate) mod experiment;
pub(crate) mod message_script;
pub(crate) mod named_processes;
pub(crate) mod option_parsers;
pub(crate) mod question;
pub(crate) mod scenario_file;
pub(crate) mod scenario_list;
pub(crate) mod scripted_fault;
pub(crate) mod search_file_args;
pub(crate) mod shell_completion;
pub(crate) mod timed_options;
