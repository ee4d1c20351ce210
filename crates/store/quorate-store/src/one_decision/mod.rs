//! The command `up` for protocols that decide once: runs them as real processes, with sockets and
//! disks, and judges their run.

mod launch_cluster;
pub(crate) mod node;
mod verdict;

use clap::ArgMatches;
use quorate::{Catalogue, Experiment, Method, Question};
use quorate_report::failure::Failure;
use quorate_terminal::file_io::check_outputs;
use serde_json::json;

use crate::new_group::{config_path, group_size};
use crate::up_args::UpArgs;

/// Runs a cluster until it has decided, and returns the exit code of the verdict.
pub(crate) fn up(catalogue: &Catalogue, args: &UpArgs, given: &ArgMatches) -> Result<u8, Failure> {
    let UpArgs { protocol, nodes, f, set, inputs, traitor, commander, delay, .. } = args;
    group_size(protocol, *nodes)?;
    let keys = json!({
        "protocol": protocol, "n": nodes, "f": f, "set": set,
        "inputs": inputs, "traitor": traitor, "commander": commander, "delay": delay,
    });
    let keys = keys.as_object().cloned().into_iter().flatten();
    let question = Question::default().method(Method::Run);
    let question = question.read(keys.filter(|(_, value)| !value.is_null()))?;
    let experiment = Experiment::new(catalogue, &question)?;
    // This comes second, so that a misspelt `raft` is not said to decide once.
    args.refuse_other_kind(given)?;
    check_outputs(&args.output, &[])?;
    if let Some(folder) = args.keep.as_ref().filter(|folder| config_path(folder, 0).exists()) {
        let folder = folder.display();
        return Err(Failure::usage(format!(
            "{folder} has a store: take another folder for --keep"
        )));
    }
    launch_cluster::run(&experiment, args)
}
