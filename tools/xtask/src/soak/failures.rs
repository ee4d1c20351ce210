//! Reads and writes `.ci/soak-failures.tsv`, which has the seeds with which units still fail.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::ErrorKind;

use anyhow::{Context, Result, bail};

use super::draw::SEED_LIMIT;

/// The path of the file, relative to the project root.
pub(super) const PATH: &str = ".ci/soak-failures.tsv";

const HEADER: &str = "unit\tseed";

/// A seed with which a unit has failed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Failure {
    pub(super) unit: String,
    pub(super) seed: u32,
}

/// Returns the recorded failures. If the file is missing, there are none.
///
/// # Errors
/// If a line is malformed. Skipping it would lose a seed when the file is next written.
pub(super) fn read() -> Result<BTreeSet<Failure>> {
    let text = match fs::read_to_string(PATH) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        Err(error) => bail!("{PATH} cannot be read: {error}. Repair it, or restore it from git"),
    };

    let mut failures = BTreeSet::new();
    for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
        // Any blanks separate the columns, because some editors replace a tab by spaces.
        let words: Vec<&str> = line.split_whitespace().collect();
        if words.is_empty() || words.join("\t") == HEADER {
            continue;
        }

        if let [unit, seed] = words[..]
            && let Ok(seed @ ..SEED_LIMIT) = seed.parse()
        {
            failures.insert(Failure { unit: unit.to_owned(), seed });
        } else {
            bail!(
                "{PATH}:{number}: expected a unit and a seed below {SEED_LIMIT}, but found \
                `{line}`. Repair that line. After a merge, keep the rows of both sides"
            );
        }
    }
    Ok(failures)
}

/// Records a failure.
pub(super) fn add(failure: &Failure) -> Result<()> {
    update(|failures| failures.insert(failure.clone()))?;
    Ok(())
}

/// Removes a failure. Returns true if it was recorded.
pub(super) fn remove(failure: &Failure) -> Result<bool> {
    update(|failures| failures.remove(failure))
}

/// Applies `change`, which returns whether it has changed anything, to the file.
fn update(change: impl FnOnce(&mut BTreeSet<Failure>) -> bool) -> Result<bool> {
    // Several runs may share a checkout, so the file is read again under a lock.
    let lock = File::open(".ci")?;
    lock.lock()?;
    let mut failures = read()?;
    if !change(&mut failures) {
        return Ok(false);
    }

    let mut text = format!("{HEADER}\n");
    for Failure { unit, seed } in &failures {
        text += &format!("{unit}\t{seed}\n");
    }

    // A rename is atomic, so a run that is killed here leaves the old rows intact.
    let draft = format!("{PATH}.new");
    fs::write(&draft, text).with_context(|| format!("{draft} cannot be written"))?;
    fs::rename(&draft, PATH).with_context(|| format!("{PATH} cannot be replaced"))?;
    Ok(true)
}
