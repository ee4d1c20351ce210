//! `cargo xtask new-protocol NAME`: scaffolds a crate for a new protocol.

use std::fs;
use std::path::{Path, PathBuf};

/// The name of the example crate that is copied as the template for a new protocol.
const TEMPLATE: &str = "roll-call";

/// The extra manifest text of a crate outside this workspace. Without it Cargo would not optimise
/// the engines in `cargo run` and `cargo test`.
const STANDALONE: &str = "
[profile.dev.package.\"*\"]
opt-level = 3

[workspace]
";

/// Creates the crate and returns its directory: `examples/NAME` for a bare name, otherwise the path
/// given.
///
/// # Errors
/// Fails if the name is invalid, or the directory exists or cannot be written.
pub(crate) fn write(root: &Path, destination: &str) -> Result<PathBuf, String> {
    let name = destination.rsplit(std::path::is_separator).next().unwrap_or_default();
    let is_valid_part = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_lowercase())
            && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
    };
    if !name.split('-').all(is_valid_part) {
        return Err(format!(
            "{name:?} is no name for a protocol: take small letters, as in my-vote"
        ));
    }
    let examples = root.join("examples");
    let is_example = name == destination;
    let folder = if is_example { examples.join(name) } else { destination.into() };
    if folder.exists() {
        return Err(format!("{} is there already", folder.display()));
    }
    let copy_files = || -> std::io::Result<()> {
        fs::create_dir_all(folder.join("src"))?;
        for file in ["Cargo.toml", "src/main.rs"] {
            let mut text = renamed(&fs::read_to_string(examples.join(TEMPLATE).join(file))?, name);
            if !is_example && file == "Cargo.toml" {
                let root = root.canonicalize()?.display().to_string().replace('\\', "/");
                text = text.replace("../..", &root) + STANDALONE;
            }
            fs::write(folder.join(file), text)?;
        }
        Ok(())
    };
    copy_files().map_err(|error| format!("{}: {error}", folder.display()))?;
    Ok(folder)
}

/// Replaces the template's crate name and type name in `text`.
fn renamed(text: &str, name: &str) -> String {
    text.replace(TEMPLATE, name).replace(&type_name(TEMPLATE), &type_name(name))
}

/// Converts a protocol name to its type name: `RollCall` for `roll-call`.
fn type_name(name: &str) -> String {
    let part = |part: &str| part[..1].to_uppercase() + &part[1..];
    name.split('-').map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that renaming the protocol template replaces every occurrence of its name. The
    /// template compiles under its own name, so it then compiles under any other.
    #[test]
    fn renaming_replaces_every_occurrence() {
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
        let destination =
            std::env::temp_dir().join(format!("quorate-{}/my-vote", std::process::id()));
        let folder = write(&root, &destination.display().to_string()).expect("it can be written");
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).expect("it is there");
        fs::remove_dir_all(folder.parent().expect("it has one")).expect("it can be removed");
        let library = manifest.split('"').find(|word| word.ends_with("model/quorate"));
        assert!(library.map(Path::new).is_some_and(|path| path.is_absolute() && path.is_dir()));
        assert!(manifest.contains("name = \"my-vote\"") && manifest.contains("opt-level = 3"));
    }

    #[test]
    fn invalid_names_are_rejected() {
        let nowhere = Path::new("/nowhere");
        for name in ["", "My", "a--b", "a/", "-a", "ä"] {
            assert!(
                write(nowhere, name).is_err_and(|error| error.contains("is no name")),
                "{name}"
            );
        }
    }
}
