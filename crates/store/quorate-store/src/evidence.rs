//! The command `evidence`: checks, with public keys alone, that a member has lied.

use std::path::PathBuf;

use clap::Args;
use quorate_files::{excerpt, read_text};
use quorate_server::replication::Evidence;
use quorate_server::{EVIDENCE_BYTES_MAX, read_public_keys};
use quorate_terminal::command_error::{CommandError, exit};

use crate::text::print;

/// The command-line options of `evidence`.
#[derive(Args, Debug)]
pub(crate) struct EvidenceArgs {
    /// A file of evidence, as `status` names it
    file: PathBuf,
    /// The cluster's public.toml, or its folder; take a copy that you trust
    #[arg(long, value_name = "FILE")]
    keys: PathBuf,
}

/// Runs `evidence`. The exit code is 0 only if the file convicts a member.
pub(crate) fn evidence(args: &EvidenceArgs) -> Result<u8, CommandError> {
    let keys = read_public_keys(&args.keys).map_err(|why| CommandError::file(why.to_string()))?;
    let (shown, text) = (args.file.display(), read_text(&args.file, EVIDENCE_BYTES_MAX)?);
    let checked = Evidence::from_json(&text, &keys).map_err(|why| {
        CommandError::file(format!("{shown} is no file of evidence: {}", excerpt(&why.to_string())))
    })?;
    match checked {
        Ok(evidence) => {
            let [one, other] = evidence.votes().map(|signed| signed.vote);
            print(&format!(
                "{evidence}\n\n  {one:?}\n  {other:?}\n\nBoth votes have its signature. No correct \
                 member casts both, even across a crash.\n"
            ))?;
            Ok(exit::AS_EXPECTED)
        }
        Err(why) => {
            print(&format!("nobody is convicted: {}\n", excerpt(&why.to_string())))?;
            Ok(exit::NOT_AS_EXPECTED)
        }
    }
}
