//! Builds the lab's static page, which contains the course as compressed WebAssembly.

use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use zopfli::{Format, Options};

/// The variable that gives `quorate` the compressed WebAssembly, when it is built or when it runs.
const WASM_VARIABLE: &str = "QUORATE_LAB_WASM";

/// The target triple for compiling `quorate` to WebAssembly.
const TARGET: &str = "wasm32-wasip1";

/// The directory in which Debian's package wasi-libc installs the C library.
const LIBC: &str = "/usr/lib/wasm32-wasi";

/// The linker flag for an 8 MiB stack, so that searches can recurse as deep as on native targets.
const STACK: &str = "-Clink-arg=-zstack-size=8388608";

/// The maximum size in bytes of the compressed WebAssembly file, which every visitor downloads.
const SIZE_MAX: usize = 5_000_000;

/// The number of Zopfli iterations.
const PASSES: NonZeroU64 = NonZeroU64::new(5).unwrap();

/// Writes `quorate.wasm.gz`, `index.html` and `slides.html` into `target/lab`. The pages are
/// written by the program that the variable `QUORATE` names, or else by that of `cargo build`.
///
/// # Errors
/// Returns a message that names the missing tool or the failed step.
pub(crate) fn build(root: &Path) -> Result<String, String> {
    let root = root.canonicalize().map_err(failed_at(root))?;
    let target = root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or("target".into()));
    let folder = target.join("lab");
    fs::create_dir_all(&folder).map_err(failed_at(&folder))?;
    let wasm = folder.join("quorate.wasm.gz");
    update_compressed(&compile(&root, &target)?, &wasm)?;
    let program = native_program(&target)?;
    for (options, page) in [(&[][..], "index.html"), (&["--slides"], "slides.html")] {
        let mut quorate = Command::new(&program);
        quorate.arg("lab").args(options).arg("--out").arg(folder.join(page));
        if !super::succeeds(quorate.env(WASM_VARIABLE, &wasm)) {
            return Err(format!("{} cannot write {page}", program.display()));
        }
    }
    Ok(format!("for other pages, set {WASM_VARIABLE}={}", wasm.display()))
}

fn failed_at(path: &Path) -> impl Fn(std::io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

/// Returns the path of `quorate`, which is built unless the variable `QUORATE` names it.
fn native_program(target: &Path) -> Result<PathBuf, String> {
    if let Some(program) = env::var_os("QUORATE") {
        return Ok(program.into());
    }
    match super::succeeds(super::cargo().args(["build", "--locked"]).env_remove(WASM_VARIABLE)) {
        true => Ok(target.join("debug/quorate")),
        false => Err("quorate cannot be built".into()),
    }
}

/// Compresses the file `program` into the file `output`, unless that is newer.
fn update_compressed(program: &Path, output: &Path) -> Result<(), String> {
    let modified = |path: &Path| path.metadata().and_then(|data| data.modified()).ok();
    if modified(output) > modified(program) {
        return Ok(());
    }
    let compressed = compress(&fs::read(program).map_err(failed_at(program))?)?;
    match compressed.len() {
        ..=SIZE_MAX => fs::write(output, compressed).map_err(failed_at(output)),
        size => Err(format!("the WebAssembly has {size} bytes, and {SIZE_MAX} is the most")),
    }
}

/// Compiles the program to WebAssembly and returns the path of the binary.
fn compile(root: &Path, target: &Path) -> Result<PathBuf, String> {
    let sysroot = PathBuf::from(first_output_line("rustc", &["--print", "sysroot"])?);
    let own = sysroot.join("lib/rustlib").join(TARGET);
    let library = sysroot.join("lib/rustlib/src/rust/library");
    let start = Path::new(LIBC).join("crt1-command.o");
    let mut flags = vec![STACK.to_owned()];
    let mut cargo = super::cargo();
    cargo.args(["build", "--package", "quorate-course", "--bins", "--features", "worker"]);
    cargo.args(["--profile", "web", "--locked", "--target", TARGET]);
    if library.is_dir() && start.is_file() {
        // Build the standard library too. That is unstable, but needs no additional toolchain.
        cargo.arg("-Zbuild-std=std,panic_abort").env("RUSTC_BOOTSTRAP", "1");
        flags.push("-Clink-self-contained=no".into());
        flags.extend([format!("-L{LIBC}"), format!("-Clink-arg={}", start.display())]);
    } else if !own.is_dir() {
        return Err(format!(
            "the library of Rust for {TARGET} is missing: rustup target add {TARGET}. Or install \
             Debian's package wasi-libc, and rustup component add rust-src"
        ));
    }
    flags.extend(remap_flags(root, &sysroot));
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\u{1f}")).env("CARGO_TARGET_DIR", target);
    cargo.env_remove(WASM_VARIABLE);
    if !super::succeeds(&mut cargo) {
        return Err("the program cannot be built for WebAssembly".into());
    }
    Ok(target.join(TARGET).join("web/quorate-lab.wasm"))
}

/// Returns flags that replace machine-specific directories with fixed names, for a reproducible
/// build.
fn remap_flags(root: &Path, sysroot: &Path) -> Vec<String> {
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

/// Compresses to gzip with Zopfli, without a file name or timestamp. It takes half a minute and
/// saves 5% over gzip on a file that every visitor downloads.
fn compress(bytes: &[u8]) -> Result<Vec<u8>, String> {
    let mut compressed = Vec::new();
    let options = Options { iteration_count: PASSES, ..Options::default() };
    zopfli::compress(options, Format::Gzip, bytes, &mut compressed)
        .map_err(|error| format!("the program cannot be compressed: {error}"))?;
    Ok(compressed)
}

/// Runs a program and returns the first line of its output.
fn first_output_line(program: &str, args: &[&str]) -> Result<String, String> {
    let failed = |error| format!("{program}: {error}");
    let output = Command::new(program).args(args).output().map_err(failed)?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.lines().next().map(str::to_owned).ok_or_else(|| format!("{program} printed nothing"))
}
