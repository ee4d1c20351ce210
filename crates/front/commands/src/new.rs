//! `quorate new`: writes a small file in Python that `check` accepts as it is.

use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_files::NewFile;
use quorate_terminal::command_error::exit;
use quorate_terminal::output::print;
use quorate_terminal::text::quoted;

use crate::failure::Failure;

const PROTOCOL: &str = include_str!("../templates/protocol.py");
const DESIGN: &str = include_str!("../templates/design.py");
const ADAPTER: &str = include_str!("../templates/adapter.py");
/// The name and the text of the module that an adapter imports.
const KIT: (&str, &str) = ("quorate_node.py", include_str!(env!("KIT")));

/// The options of the `new` command.
#[derive(Args, Debug)]
pub(crate) struct NewArgs {
    /// The file to write. It gets a protocol in synchronous rounds, unless an option says otherwise
    #[arg(value_name = "FILE.py")]
    file: PathBuf,
    /// Write a design: processes that call a shared store
    #[arg(long, conflicts_with = "adapter")]
    design: bool,
    /// Write an adapter for a library, and the module that it imports
    #[arg(long)]
    adapter: bool,
}

/// Writes the file, and prints the command that checks it. It never replaces a file.
pub(crate) fn new(args: &NewArgs) -> Result<u8, Failure> {
    let given = args.file.to_string_lossy();
    if args.file.is_dir() || given.ends_with(['/', '\\']) || args.file.ends_with(".py") {
        return Err(Failure::usage(format!(
            "{given} is not the name of a file: take one like flood.py"
        )));
    }
    let file = match args.file.extension() {
        None => args.file.with_extension("py"),
        Some(ending) if ending.eq_ignore_ascii_case("py") => args.file.clone(),
        Some(_) if args.adapter => {
            return Err(Failure::usage(
                "`new` writes Python, so the name must end in .py. The kits for Rust, Go, C and \
                 JavaScript are in examples/libraries of Quorate's repository",
            ));
        }
        Some(_) => {
            return Err(Failure::usage(
                "`new` writes Python, so the name must end in .py. For a protocol in Rust, copy \
                 examples/roll-call from Quorate's repository",
            ));
        }
    };
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    if name.is_empty() || ["quorate.py", KIT.0].contains(&&*name) {
        return Err(Failure::usage("take another name: this one would hide a module of Quorate"));
    }
    // A name that begins with a hyphen would be read as an option.
    let start = if given.starts_with('-') { "./" } else { "" };
    let (path, kit) = (quoted(&format!("{start}{}", file.display())), file.with_file_name(KIT.0));
    let has_kit = fs::symlink_metadata(&kit).is_ok();
    if args.adapter && has_kit && !fs::read_to_string(&kit).is_ok_and(|text| text == KIT.1) {
        let text = format!("{} differs from the kit of this version: move it away", kit.display());
        return Err(Failure::file(text));
    }
    let (template, what, subject) = match args {
        NewArgs { adapter: true, .. } => {
            let command = quoted(&format!("python3 {path}"));
            (
                ADAPTER,
                "a small election in place of your library",
                format!("--node {command} --max-timeouts 2 --max-crashes 1"),
            )
        }
        NewArgs { design: true, .. } => (DESIGN, "two workers that share a counter", path.clone()),
        _ => (PROTOCOL, "the protocol flood-set", path.clone()),
    };
    // The name stands in a docstring, in which a backslash or a quotation mark has a meaning.
    let is_plain = name.chars().all(|symbol| symbol.is_alphanumeric() || "._-".contains(symbol));
    create(&file, &template.replace("{{FILE}}", if is_plain { &name } else { "FILE.py" }))?;
    let mut wrote = file.display().to_string();
    if args.adapter && !has_kit {
        create(&kit, KIT.1)?;
        wrote += &format!(", {}", kit.display());
    }
    print(&format!(
        "wrote {wrote}\nIt has {what}, as an example to change.\nNext: quorate check {subject}\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}

fn create(file: &Path, text: &str) -> Result<(), Failure> {
    let written = NewFile::create(file).and_then(|mut new| {
        new.write_all(text.as_bytes())?;
        new.commit_new()
    });
    written.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Failure::file(format!("{} exists already: take another name", file.display()))
        }
        _ => Failure::file(format!("{} cannot be written: {error}", file.display())),
    })
}
