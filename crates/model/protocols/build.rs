//! Extracts each protocol's correctness sketch from its module comment, for `quorate explain`.
//!
//! Such a comment has these paragraphs: a title, the problem with its source, the sketch, and the
//! differences from the source. Tables describe messages.

use std::error::Error;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

fn main() -> Result<(), Box<dyn Error>> {
    let source = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR")?).join("src");
    println!("cargo::rerun-if-changed=src");
    let mut ideas = Vec::new();
    collect(&source, "quorate_protocols", &mut ideas)?;
    ideas.sort();
    let mut out = String::from("[\n");
    for (module, idea) in ideas {
        writeln!(out, "({module:?}, {idea:?}),")?;
    }
    let target = PathBuf::from(std::env::var("OUT_DIR")?).join("ideas.rs");
    fs::write(target, out + "]")?;
    Ok(())
}

/// Adds the correctness sketch from the module comment of every source file under `folder` to
/// `ideas`, with the module's path.
fn collect(
    folder: &Path,
    module: &str,
    ideas: &mut Vec<(String, String)>,
) -> Result<(), Box<dyn Error>> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let inner = format!("{module}::{stem}");
        if path.is_dir() {
            collect(&path, &inner, ideas)?;
        } else if let Some(idea) = idea(&fs::read_to_string(&path)?) {
            ideas.push((if stem == "mod" { module.into() } else { inner }, idea));
        }
    }
    Ok(())
}

/// Returns the paragraphs of a file's correctness sketch, joined by spaces, or `None` if it has
/// none.
fn idea(text: &str) -> Option<String> {
    let top = text.lines().map_while(|line| line.strip_prefix("//!"));
    let top: Vec<&str> = top.map(str::trim).collect();
    let paragraphs: Vec<String> =
        top.split(|line| line.is_empty()).map(|lines| lines.join(" ")).collect();
    let problem_at = paragraphs.iter().position(|text| text.starts_with("Problem: "))?;
    let others = ["What differs: ", "| "];
    let sketch = paragraphs[problem_at + 1..]
        .iter()
        .filter(|text| !others.iter().any(|other| text.starts_with(other)));
    let sketch: Vec<&str> = sketch.map(String::as_str).collect();
    (!sketch.is_empty()).then(|| sketch.join(" "))
}
