//! Certificates as files.

use std::io::BufReader;
use std::path::Path;

use quorate_prover::Certificate;

use quorate_cli::failure::Failure;
/// The largest certificate that is read, in bytes.
const BYTES_MAX: u64 = 4 << 30;

pub(crate) fn read(path: &Path) -> Result<Certificate, Failure> {
    let shown = path.display();
    let file = std::fs::File::open(path)
        .map_err(|error| Failure::file(format!("{shown} cannot be read: {error}")))?;
    if file.metadata().is_ok_and(|data| data.len() > BYTES_MAX) {
        return Err(Failure::file(format!("{shown} is too large to be a certificate")));
    }
    serde_json::from_reader(BufReader::new(file))
        .map_err(|error| Failure::file(format!("{shown}: this is not a certificate: {error}")))
}
