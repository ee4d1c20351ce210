//! The three executables, and how `quorate` forwards commands to its siblings, as cargo and git do.

use std::backtrace::Backtrace;
use std::env::consts::EXE_SUFFIX;
use std::ffi::OsString;
use std::io::Write;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::process::{Command, ExitCode};
use std::sync::OnceLock;

use crate::command_error::{CommandError, exit};
use crate::output_queue;
use crate::text::printable;

/// One of the executables `quorate`, `quorate-test` and `quorate-store`.
#[derive(Debug, PartialEq, Eq)]
pub struct Executable {
    /// The file name of the program's executable.
    pub name: &'static str,
    /// The path of the program's package within the repository.
    pub folder: &'static str,
    /// The commands that `quorate` forwards to this program, each with the first line of its help.
    pub commands: &'static [(&'static str, &'static str)],
}

/// The `quorate` executable: the model checker and simulator for protocols.
pub const QUORATE: Executable =
    Executable { name: "quorate", folder: "crates/front/cli", commands: &[] };

/// The `quorate-test` executable, which checks the histories and traces of external systems.
pub const TEST: Executable = Executable {
    name: "quorate-test",
    folder: "crates/judge/quorate-test",
    commands: &[
        ("judge", "Check the histories of a real system"),
        ("drive", "Run Maelstrom nodes on a faulty network and check their history"),
    ],
};

/// The `quorate-store` executable: the etcd-compatible replicated store.
pub const STORE: Executable = Executable {
    name: "quorate-store",
    folder: "crates/store/quorate-store",
    commands: &[
        ("up", "Start a cluster of real processes on this machine"),
        ("serve", "Run one process of a real cluster"),
        ("gateway", "Serve clients from a cluster whose members may lie (experimental)"),
        ("evidence", "Check with public keys that a member has lied"),
        ("status", "Show the state of the processes of a real cluster"),
        ("join", "Add a process to a cluster that runs"),
        ("backup", "Save the store of a cluster to a file, in etcd's format"),
        ("restore", "Make a new cluster from such a file"),
        (
            "certs",
            "Create the certificates with which the processes of a cluster identify themselves",
        ),
    ],
};

/// The command of the Python package, which knows protocols in Python.
pub const PYTHON: Executable = Executable {
    name: "quorate-check",
    folder: "python",
    commands: &[("grade", "Grade solutions of an assignment that are written in Python")],
};

/// The environment variable that tells an executable to which a command is forwarded which program
/// the user called.
const CALLED_AS: &str = "QUORATE_CALLED_AS";

static NAME: OnceLock<&'static str> = OnceLock::new();

static ARGUMENTS: OnceLock<Vec<OsString>> = OnceLock::new();

/// Returns the command line of this program, beginning with its name.
pub fn arguments() -> &'static [OsString] {
    ARGUMENTS.get_or_init(|| std::env::args_os().collect())
}

/// Sets the command line of a program that runs inside an interpreter, whose own command line is
/// another. It has no effect once [`arguments`] has been called.
pub fn set_arguments(arguments: Vec<OsString>) {
    ARGUMENTS.get_or_init(|| arguments);
}

/// Returns the name of the program that the user invoked. Help and suggested commands begin with
/// it.
pub fn name() -> &'static str {
    NAME.get().unwrap_or(&QUORATE.name)
}

/// Prints to standard error. A server does so through its queue.
fn print_error(text: String) {
    match output_queue::is_in_use() {
        true => output_queue::STDERR.push(text),
        false => drop(std::io::stderr().write_all(text.as_bytes())),
    }
}

/// Prints a line of its own to standard error, without control characters.
pub fn remark(line: &str) {
    print_error(format!("{}\n", printable(line)));
}

/// Prints the error that ends a command, and returns its exit code.
pub fn report_failure(failure: &CommandError) -> u8 {
    print_error(format!("{}: {failure}\n", name()));
    failure.code
}

impl Executable {
    /// Runs `command` as the `main` of this program: prints its failure or panic to standard
    /// error, and returns the exit code.
    pub fn main(&self, command: impl FnOnce() -> Result<u8, CommandError>) -> ExitCode {
        let caller = std::env::var(CALLED_AS).ok();
        let caller = [QUORATE.name, TEST.name].into_iter().find(|it| caller.as_deref() == Some(it));
        NAME.get_or_init(|| caller.unwrap_or(self.name));
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            // Timely dataflow reports a lost host by panicking in its own thread. That becomes the
            // verdict, so do not print it.
            if std::thread::current().name().is_some_and(|name| name.starts_with("timely:")) {
                return;
            }
            print_error(format!("{} has a defect; please report this:\n", name()));
            match output_queue::is_in_use() {
                true => print_error(format!("{panic}\n{}\n", Backtrace::force_capture())),
                false => hook(panic),
            }
        }));
        // After a panic only standard error is used again, so `AssertUnwindSafe` is sound.
        let code = match std::panic::catch_unwind(AssertUnwindSafe(command)) {
            Ok(Ok(code)) => code,
            Ok(Err(failure)) => report_failure(&failure),
            Err(_) => exit::INTERNAL,
        };
        output_queue::finish();
        ExitCode::from(code)
    }

    /// Returns true if `quorate` forwards `command` to this program.
    pub fn has_command(&self, command: &str) -> bool {
        self.commands.iter().any(|(name, _)| *name == command)
    }

    /// Returns a command that starts this program, found next to the running executable or on the
    /// `PATH`.
    ///
    /// # Errors
    /// If it is in neither. The error says how to install it.
    pub fn command(&self) -> Result<Command, CommandError> {
        let own = std::env::current_exe().ok().and_then(|exe| exe.parent().map(PathBuf::from));
        let path = std::env::var_os("PATH").unwrap_or_default();
        // An empty or relative entry would run a file of the working directory.
        let folders = own.into_iter().chain(std::env::split_paths(&path));
        let file = format!("{}{EXE_SUFFIX}", self.name);
        let mut files = folders.filter(|at| at.is_absolute()).map(|folder| folder.join(&file));
        let found = files.find(|file| file.is_file()).ok_or_else(|| {
            let install =
                if *self == PYTHON { "pip install ./" } else { "cargo install --locked --path " };
            CommandError::usage(format!(
                "this needs the program {}, which is not installed. In Quorate's repository, \
                 run: {install}{}",
                self.name, self.folder
            ))
        })?;
        let mut command = Command::new(found);
        command.env(CALLED_AS, name());
        Ok(command)
    }

    /// Runs this program with the arguments of the running one, and returns its exit code. On Unix
    /// it replaces the running process, so that signals reach it.
    ///
    /// # Errors
    /// If it is not installed or cannot be started, or if it is the one that passed the command on.
    pub fn forward(&self) -> Result<u8, CommandError> {
        if std::env::var(CALLED_AS).is_ok_and(|caller| caller == self.name) {
            let what = format!("{} takes no such command: install the same version", self.name);
            return Err(CommandError::usage(what));
        }
        let args = arguments().iter().skip(1);
        let mut command = self.command()?;
        let failed =
            |error| CommandError::file(format!("{} cannot be started: {error}", self.name));
        #[cfg(unix)]
        return Err(failed(std::os::unix::process::CommandExt::exec(command.args(args))));
        #[cfg(not(unix))]
        {
            let code = command.args(args).status().map_err(failed)?.code();
            Ok(code.and_then(|code| u8::try_from(code).ok()).unwrap_or(exit::INTERNAL))
        }
    }
}
