//! The options of `up` for a protocol that decides once.

use std::path::PathBuf;

use clap::Args;
use quorate::{Catalogue, Experiment, Method, Question};
use quorate_report::failure::Failure;
use quorate_terminal::output::OutputArgs;
use serde_json::json;

use crate::processes::checked_size;

/// The options of `up` for a protocol that decides once.
#[derive(Args, Debug)]
pub struct DecisionArgs {
    /// The name of the protocol
    pub protocol: String,
    /// Number of processes [default: as with `run`]
    #[arg(short = 'n', long, value_name = "N")]
    pub nodes: Option<u16>,
    /// Largest number of faulty processes [default: as many as the protocol tolerates]
    #[arg(short, value_name = "F")]
    pub f: Option<u16>,
    /// Let a process lie: p2, or p2=silent; also random, equivocate or flip
    #[arg(long, value_name = "P[=HOW]")]
    pub traitor: Vec<String>,
    /// Keep the data and the logs in this folder
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The value that each process proposes, in order: 0,1,1,0
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub inputs: Option<String>,
    /// The commander, the first king or the first leader [default: p0]
    #[arg(long, value_name = "P")]
    pub commander: Option<String>,
    /// Longest delay of a message, which is also the length of a round
    #[arg(long, value_name = "TIME", default_value = "50ms")]
    pub delay: String,
    /// How the verdict is shown.
    #[command(flatten)]
    pub output: OutputArgs,
}

impl DecisionArgs {
    /// Returns the single run that these options ask for.
    ///
    /// # Errors
    /// If the catalogue lacks the protocol, or an option does not fit it.
    pub fn experiment(&self, catalogue: &Catalogue) -> Result<Experiment, Failure> {
        let Self { protocol, nodes, f, set, inputs, traitor, commander, delay, .. } = self;
        if let Some(nodes) = nodes {
            checked_size(*nodes)?;
        }

        let keys = json!({
            "protocol": protocol, "n": nodes, "f": f, "set": set,
            "inputs": inputs, "traitor": traitor, "commander": commander, "delay": delay,
        });
        let keys = keys.as_object().cloned().into_iter().flatten();
        let given = keys.filter(|(_, value)| !value.is_null());
        let question = Question::default().method(Method::Run).read(given)?;
        Ok(Experiment::new(catalogue, &question)?)
    }
}
