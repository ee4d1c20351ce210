//! Builds the project's scenarios and exercises into the program; a release is without names of
//! functions.

use std::fmt::Write;
use std::path::Path;

/// The folders of these files: links to those of the project, so that a package has them too.
const FOLDERS: [&str; 2] = ["scenarios", "exercises"];

// What is printed is for cargo.
#[allow(clippy::print_stdout)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    // They are a third of the file. The profile's `strip` does nothing for a package that has an
    // `opt-level` there (findings/cargo-keeps-symbols-if-a-package-has-a-profile.sh).
    let is = |key: &str, value: &str| std::env::var(key).is_ok_and(|is| is == value);
    if is("CARGO_CFG_TARGET_OS", "linux") && is("DEBUG", "false") {
        println!("cargo::rustc-link-arg-bins=-Wl,--strip-all");
        // At a fixed address, as Go links its programs, the loader need not write 50,000 pointers
        // at each start: that took longer than to judge a short history. Libraries, heap and stack
        // keep their random addresses.
        if is("CARGO_CFG_TARGET_ENV", "gnu") && is("CARGO_CFG_TARGET_ARCH", "x86_64") {
            println!("cargo::rustc-link-arg-bins=-no-pie");
        }
    }
    FOLDERS.into_iter().try_for_each(include)
}

/// Writes a list of the files of a folder, each with its name and its text.
#[allow(clippy::print_stdout)]
fn include(name: &str) -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed={name}");
    let folder = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join(name);
    let files = std::fs::read_dir(&folder)?.map(|entry| entry.map(|entry| entry.path()));
    let mut files = files.collect::<Result<Vec<_>, _>>()?;
    files.retain(|file| file.extension().is_some_and(|ending| ending == "toml"));
    files.sort();
    let mut list = String::from("&[\n");
    for file in &files {
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        writeln!(list, "    ({name:?}, include_str!({:?})),", file.canonicalize()?)?;
    }
    list.push_str("]\n");
    std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join(format!("{name}.rs")), list)?;
    Ok(())
}
