//! Embeds the exercises, the chapters and the lab in the program.

use std::fmt::Write;
use std::path::{Path, PathBuf};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

#[allow(clippy::print_stdout)]
fn main() -> Result<()> {
    println!("cargo::rustc-env=LAB={}", folder("lab")?.display());
    include_webassembly()?;
    include("chapters", "toml").and(include("exercises", "toml")).and(include("lab", "js"))
}

/// Copies the file that `QUORATE_LAB_WASM` names to where the lab includes it. Without that
/// variable the copy is empty.
#[allow(clippy::print_stdout)]
fn include_webassembly() -> Result<()> {
    println!("cargo::rerun-if-env-changed=QUORATE_LAB_WASM");
    let mut bytes = Vec::new();
    if let Ok(file) = std::env::var("QUORATE_LAB_WASM") {
        println!("cargo::rerun-if-changed={file}");
        bytes = std::fs::read(&file).map_err(|error| {
            format!("QUORATE_LAB_WASM must be the absolute path of a file: {file}: {error}")
        })?;
    }
    Ok(std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join("quorate.wasm.gz"), bytes)?)
}

/// Returns a folder of the project. The crate has a symbolic link to it, for its package.
fn folder(name: &str) -> Result<PathBuf> {
    let link = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join(name);
    // Where there are no symbolic links, as on Windows, git writes the target into a file.
    Ok(std::fs::read_to_string(&link).map_or(link.clone(), |to| link.with_file_name(to)))
}

/// Generates a Rust slice with the name and text of each file of one kind in a folder.
#[allow(clippy::print_stdout)]
fn include(name: &str, extension: &str) -> Result<()> {
    let folder = folder(name)?;
    println!("cargo::rerun-if-changed={}", folder.display());
    let files = std::fs::read_dir(&folder)?.map(|entry| entry.map(|entry| entry.path()));
    let mut files = files.collect::<std::io::Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|ending| ending == extension));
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
