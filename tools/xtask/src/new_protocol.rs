//! `cargo xtask new-protocol NAME`: a program with a protocol of one's own, to begin with.

use std::fs;
use std::path::{Path, PathBuf};

/// The example that is copied.
const PATTERN: &str = "roll-call";

/// Writes `examples/NAME`, and tells where it is.
///
/// # Errors
/// If the name does not do, or there is such a folder already.
pub(crate) fn write(root: &Path, name: &str) -> Result<PathBuf, String> {
    let word = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_lowercase())
            && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
    };
    if !name.split('-').all(word) {
        return Err(format!(
            "{name:?} is no name for a protocol: take small letters, as in my-vote"
        ));
    }
    let examples = root.join("examples");
    let folder = examples.join(name);
    if folder.exists() {
        return Err(format!("{} is there already", folder.display()));
    }
    let made = || -> std::io::Result<()> {
        fs::create_dir_all(folder.join("src"))?;
        for file in ["Cargo.toml", "src/main.rs"] {
            let text = fs::read_to_string(examples.join(PATTERN).join(file))?;
            fs::write(folder.join(file), renamed(&text, name))?;
        }
        Ok(())
    };
    made().map_err(|error| format!("{}: {error}", folder.display()))?;
    Ok(folder)
}

/// The text of the example, with another name.
fn renamed(text: &str, name: &str) -> String {
    text.replace(PATTERN, name).replace(&type_name(PATTERN), &type_name(name))
}

/// The name of a protocol's type: `RollCall` for `roll-call`.
fn type_name(name: &str) -> String {
    let part = |part: &str| part[..1].to_uppercase() + &part[1..];
    name.split('-').map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whatever compiles under its own name does so under another.
    #[test]
    fn nothing_is_left_of_the_old_name() {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/roll-call/src/main.rs");
        let text = fs::read_to_string(path).expect("the example is there");
        let other = renamed(&text, "my-vote");
        assert!(other.contains("struct MyVote") && other.contains("\"my-vote\""));
        assert!(!other.contains("RollCall") && !other.contains("roll-call"));
        assert_eq!(renamed(&other, "my-vote"), other);
    }

    #[test]
    fn a_name_is_made_of_small_letters() {
        let nowhere = Path::new("/nowhere");
        for name in ["", "My", "a--b", "a/b", "-a", "ä"] {
            assert!(write(nowhere, name).is_err_and(|why| why.contains("is no name")), "{name}");
        }
    }
}
