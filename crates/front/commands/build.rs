//! Finds the kit that `quorate new --adapter` writes. The crate has a symbolic link to it.

use std::path::Path;

#[allow(clippy::print_stdout)]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let link = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("templates/quorate_node.py");
    // Where there are no symbolic links, as on Windows, git writes the target into a file.
    let text = std::fs::read_to_string(&link)?;
    let kit = if text.starts_with("../") { link.with_file_name(text) } else { link };
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=KIT={}", kit.display());
    Ok(())
}
