//! Reads a certificate of solvability or impossibility, as written by `prove`, from a JSON file.

use std::io::BufReader;
use std::path::Path;

use quorate_prover::Certificate;

use quorate_cli::command_error::CommandError;
/// The maximum size of a proof certificate file that is read, in bytes.
const BYTES_MAX: u64 = 4 << 30;

pub(crate) fn read(path: &Path) -> Result<Certificate, CommandError> {
    let name = path.display();
    let file = std::fs::File::open(path)
        .map_err(|error| CommandError::file(format!("{name} cannot be read: {error}")))?;
    if file.metadata().is_ok_and(|data| data.len() > BYTES_MAX) {
        return Err(CommandError::file(format!("{name} is too large to be a certificate")));
    }
    serde_json::from_reader(BufReader::new(file))
        .map_err(|error| CommandError::file(format!("{name}: this is not a certificate: {error}")))
}
