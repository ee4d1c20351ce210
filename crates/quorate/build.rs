//! Embeds the files of the folder `course/scenarios`.

use std::fmt::Write;
use std::path::Path;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    include("scenarios")
}

/// Generates a Rust slice with the name and text of each TOML file in a folder.
#[allow(clippy::print_stdout)]
fn include(name: &str) -> Result<(), Box<dyn std::error::Error>> {
    let folder = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join(name);
    // Where there are no symbolic links, as on Windows, git writes the target into a file.
    let folder =
        std::fs::read_to_string(&folder).map_or(folder.clone(), |to| folder.with_file_name(to));
    println!("cargo::rerun-if-changed={}", folder.display());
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
