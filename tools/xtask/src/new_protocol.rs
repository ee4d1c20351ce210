//! `cargo xtask new-protocol NAME`: a program with a protocol of one's own, to begin with.

use std::fs;
use std::path::{Path, PathBuf};

/// The example that is copied.
const PATTERN: &str = "roll-call";

/// What a crate outside this workspace needs besides. Without it Cargo would not optimise the
/// engines in `cargo run` and `cargo test`.
const STANDALONE: &str = "
[profile.dev.package.\"*\"]
opt-level = 3

[workspace]
";

/// Writes a crate, and tells where it is: `examples/NAME` for a name, or else at the path given.
///
/// # Errors
/// If the name does not do, or there is such a folder already.
pub(crate) fn write(root: &Path, place: &str) -> Result<PathBuf, String> {
    let name = place.rsplit(std::path::is_separator).next().unwrap_or_default();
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
    let is_example = name == place;
    let folder = if is_example { examples.join(name) } else { place.into() };
    if folder.exists() {
        return Err(format!("{} is there already", folder.display()));
    }
    let made = || -> std::io::Result<()> {
        fs::create_dir_all(folder.join("src"))?;
        for file in ["Cargo.toml", "src/main.rs"] {
            let mut text = renamed(&fs::read_to_string(examples.join(PATTERN).join(file))?, name);
            if !is_example && file == "Cargo.toml" {
                let root = root.canonicalize()?.display().to_string().replace('\\', "/");
                text = text.replace("../..", &root) + STANDALONE;
            }
            fs::write(folder.join(file), text)?;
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
        assert!(other.contains("struct MyVote"));
        assert!(!other.contains("RollCall") && !other.contains("roll-call"));
        assert_eq!(renamed(&other, "my-vote"), other);
    }

    #[test]
    fn a_crate_outside_has_optimised_engines() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let place = std::env::temp_dir().join(format!("quorate-{}/my-vote", std::process::id()));
        let folder = write(&root, &place.display().to_string()).expect("it can be written");
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).expect("it is there");
        fs::remove_dir_all(folder.parent().expect("it has one")).expect("it can be removed");
        let library = manifest.split('"').find(|word| word.ends_with("model/quorate"));
        assert!(library.map(Path::new).is_some_and(|path| path.is_absolute() && path.is_dir()));
        assert!(manifest.contains("name = \"my-vote\"") && manifest.contains("opt-level = 3"));
    }

    #[test]
    fn a_name_is_made_of_small_letters() {
        let nowhere = Path::new("/nowhere");
        for name in ["", "My", "a--b", "a/", "-a", "ä"] {
            assert!(write(nowhere, name).is_err_and(|why| why.contains("is no name")), "{name}");
        }
    }
}
