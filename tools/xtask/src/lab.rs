//! The program for a browser: built as WebAssembly, made small and compressed.

use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use zopfli::{Format, Options};

/// Where the finished file is, below the root of the project.
const FINISHED: &str = "crates/model/quorate/src/lab/quorate.wasm.gz";

/// What the program is built for.
const TARGET: &str = "wasm32-wasip1";

/// Where Debian's package wasi-libc has the C library.
const LIBC: &str = "/usr/lib/wasm32-wasi";

/// The stack: searches go as deep as on other machines.
const STACK: &str = "-Clink-arg=-zstack-size=8388608";

/// The largest file that is to be committed, in bytes.
const MOST: usize = 5_000_000;

/// The number of passes in which better ways to compress are looked for.
const PASSES: NonZeroU64 = NonZeroU64::new(5).unwrap();

/// Builds the program and writes the finished file. `answers.js`, among the tests of the lab, says
/// when that is needed.
///
/// # Errors
/// A sentence that says what is missing, or what failed.
pub(crate) fn build(root: &Path) -> Result<String, String> {
    let root = root.canonicalize().map_err(|error| format!("{}: {error}", root.display()))?;
    let program = compiled(&root)?;
    let built = fs::read(&program).map_err(|error| format!("the program: {error}"))?;
    let packed = packed(&built)?;
    let path = root.join(FINISHED);
    let sizes = format!("{} bytes, {} compressed", built.len(), packed.len());
    if packed.len() > MOST {
        return Err(format!("{FINISHED} would be too large: {sizes}, and {MOST} is the most"));
    }
    fs::write(&path, &packed).map_err(|error| format!("{}: {error}", path.display()))?;
    Ok(format!("wrote {FINISHED}: {sizes}"))
}

/// Compiles the program, and returns where it is.
fn compiled(root: &Path) -> Result<PathBuf, String> {
    let sysroot = PathBuf::from(said("rustc", &["--print", "sysroot"])?);
    let own = sysroot.join("lib/rustlib").join(TARGET);
    let library = sysroot.join("lib/rustlib/src/rust/library");
    let start = Path::new(LIBC).join("crt1-command.o");
    let mut flags = vec![STACK.to_owned()];
    let mut cargo = super::cargo();
    cargo.args(["build", "--package", "quorate", "--bin", "quorate", "--no-default-features"]);
    cargo.args(["--profile", "web", "--locked", "--target", TARGET]);
    if library.is_dir() && start.is_file() {
        // The library of Rust is compiled too: unstable, but it needs no other toolchain.
        cargo.arg("-Zbuild-std=std,panic_abort").env("RUSTC_BOOTSTRAP", "1");
        flags.push("-Clink-self-contained=no".into());
        flags.extend([format!("-L{LIBC}"), format!("-Clink-arg={}", start.display())]);
    } else if !own.is_dir() {
        return Err(format!(
            "the library of Rust for {TARGET} is missing: rustup target add {TARGET}. Or install \
             Debian's package wasi-libc, and rustup component add rust-src"
        ));
    }
    flags.extend(remapped(root, &sysroot));
    let target = env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\u{1f}")).env("CARGO_TARGET_DIR", &target);
    if !super::runs(&mut cargo) {
        return Err("the program cannot be built for WebAssembly".into());
    }
    Ok(target.join(TARGET).join("web/quorate.wasm"))
}

/// Flags that put the same names in the place of folders that differ between machines.
fn remapped(root: &Path, sysroot: &Path) -> Vec<String> {
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(env::home_dir()?.join(".cargo")));
    let sources = home.and_then(|home| fs::read_dir(home.join("registry/src")).ok());
    let registries = sources.into_iter().flatten().flatten().map(|entry| (entry.path(), "crates"));
    [(root.to_path_buf(), "quorate"), (sysroot.to_path_buf(), "rust")]
        .into_iter()
        .chain(registries)
        .map(|(folder, name)| format!("--remap-path-prefix={}={name}", folder.display()))
        .collect()
}

/// The same bytes, compressed; no name and no date are with them. It takes half a minute and saves
/// a twentieth of what gzip makes: everybody who opens the page loads it.
fn packed(bytes: &[u8]) -> Result<Vec<u8>, String> {
    let mut packed = Vec::new();
    let options = Options { iteration_count: PASSES, ..Options::default() };
    zopfli::compress(options, Format::Gzip, bytes, &mut packed)
        .map_err(|error| format!("the program cannot be compressed: {error}"))?;
    Ok(packed)
}

/// The first line that a program prints.
fn said(program: &str, words: &[&str]) -> Result<String, String> {
    let failed = |error| format!("{program}: {error}");
    let output = Command::new(program).args(words).output().map_err(failed)?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.lines().next().map(str::to_owned).ok_or_else(|| format!("{program} printed nothing"))
}
