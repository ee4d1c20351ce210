//! The program: its commands, and the protocols that it knows.

use std::io::Write;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::FromArgMatches;
use quorate_edge::{Catalogue, Entry};
use serde_json::Value as Json;

use crate::command_line::{Cli, Command};
use crate::explain::{advise, catalog, museum};
use crate::failure::{Failure, exit};
use crate::input::args::Format;
use crate::input::built_in;
use crate::judge::args::JudgeArgs;
use crate::judge::histories;
use crate::report::files;
use crate::report::terminal::{colour, present, print};
use crate::run::replay;
use crate::subject::{Subject, protocol, rounds};
use crate::{ask, errata, exercise, harden, help, judge, prove, tour};

/// True in the lab. Everybody who opens it loads the program, so what it never asks is left out.
const IN_BROWSER: bool = cfg!(target_family = "wasm");

/// The program `quorate`, with protocols of your own beside those of the catalogue.
#[derive(Clone, Debug)]
pub struct Program {
    /// The protocols that are added to those of the catalogue.
    added: Vec<Entry>,
}

impl Default for Program {
    fn default() -> Self {
        Self::new()
    }
}

impl Program {
    /// The program as it is.
    pub fn new() -> Self {
        Self { added: Vec::new() }
    }

    /// Adds a protocol, or what else is required of one; it takes the place of one with the same
    /// name.
    #[must_use]
    pub fn with<Q: quorate_kernel::Problem>(mut self, subject: Subject<Q>) -> Self {
        self.added.push(subject.entry);
        self
    }

    /// Adds a protocol on a network.
    #[must_use]
    pub fn protocol<F: quorate_protocols::Formed>(self) -> Self {
        self.with(protocol::<F>())
    }

    /// Adds a synchronous protocol.
    #[must_use]
    pub fn rounds<R: quorate_protocols::Catalogued>(self) -> Self {
        self.with(rounds::<R>())
    }

    /// Runs the command line of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if crate::panics::is_expected() {
                return;
            }
            let _ = writeln!(std::io::stderr(), "quorate has a defect; please report this:");
            hook(panic);
        }));
        // After a panic nothing is used again but standard error.
        let done = std::panic::catch_unwind(AssertUnwindSafe(|| self.answer()));
        match done {
            Ok(Ok(code)) => ExitCode::from(code),
            Ok(Err(failure)) => {
                let _ = writeln!(std::io::stderr(), "quorate: {failure}");
                ExitCode::from(failure.code)
            }
            Err(_) => ExitCode::from(exit::INTERNAL),
        }
    }

    /// Carries out the command. Histories are judged without the catalogue and without the options
    /// of the other commands: to make these takes longer than to judge a short history.
    fn answer(self) -> Result<u8, Failure> {
        if !IN_BROWSER
            && let Some(args) = help::judge_args()
            && histories::are(&args)?
        {
            return judge_histories(&args);
        }
        let read = Cli::from_arg_matches(&help::command().get_matches());
        let cli = read.unwrap_or_else(|error| error.exit());
        let mut catalogue = Catalogue::known().clone();
        self.added.into_iter().for_each(|entry| catalogue.add(entry));
        command(&catalogue, cli)
    }
}

fn command(catalogue: &Catalogue, cli: Cli) -> Result<u8, Failure> {
    let text = match cli.command {
        None => return tour::tour(),
        Some(
            Command::Judge(_)
            | Command::Harden(_)
            | Command::Man { .. }
            | Command::Completions { .. },
        ) if IN_BROWSER => return Err(Failure::usage("this command needs the installed program")),
        Some(Command::Run(args)) => match &args.next {
            Some(at) => ask::next(catalogue, &args, at)?,
            None => return ask::run(catalogue, &args)?.finish(),
        },
        Some(Command::Exercise(args)) => return exercise::exercise(catalogue, &args),
        Some(Command::Check(args)) => return ask::check(catalogue, &args)?.finish(),
        Some(Command::Sweep(args)) => return ask::sweep(catalogue, &args)?.finish(),
        Some(Command::Harden(args)) => return harden::harden(catalogue, &args),
        Some(Command::Errata(args)) => return errata::command(catalogue, &args),
        Some(Command::Prove(args)) => return prove::prove(catalogue, &args),
        Some(Command::Judge(args)) => return judge_files(catalogue, &args),
        #[cfg(feature = "cluster")]
        Some(Command::Trace(args)) => return crate::raft_log::trace(&args),
        #[cfg(feature = "cluster")]
        Some(Command::Drive(args)) => return crate::drive::drive(&args),
        #[cfg(feature = "cluster")]
        Some(Command::Cluster(command)) => return crate::cluster::command(catalogue, &command),
        #[cfg(feature = "lab")]
        Some(Command::Lab(args)) => return crate::lab::lab(catalogue, &args),
        Some(Command::Man { folder }) => return man(&folder),
        Some(Command::Replay(args)) => {
            #[cfg(feature = "cluster")]
            if let Some(code) = crate::drive::replay(&args)? {
                return Ok(code);
            }
            files::check_outputs(&args.output, &[&args.file])?;
            let report = replay::replay(catalogue, &args)?;
            present(&report, &args.output)?;
            return Ok(exit::AS_EXPECTED);
        }
        Some(Command::List { museum, scenarios, format }) => match (format, museum, scenarios) {
            (Format::Text, true, _) => museum::list_text(catalogue),
            (Format::Text, _, true) => built_in::list_text(),
            (Format::Text, ..) => catalog::list_text(catalogue),
            (Format::Json, true, _) => format!("{:#}\n", museum::list_json(catalogue)),
            (Format::Json, _, true) => format!("{:#}\n", built_in::list_json()),
            (Format::Json, ..) => format!("{:#}\n", catalog::list_json(catalogue)),
        },
        Some(Command::Explain { word: None }) => catalog::topics(catalogue),
        Some(Command::Explain { word: Some(word) }) => catalog::explain(catalogue, &word)?,
        Some(Command::Advise(args)) => advise::advise(catalogue, &args)?,
        Some(Command::Completions { shell }) => {
            let mut out = Vec::new();
            clap_complete::generate(shell, &mut help::command(), "quorate", &mut out);
            String::from_utf8_lossy(&out).into_owned()
        }
    };
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}

fn judge_files(catalogue: &Catalogue, args: &JudgeArgs) -> Result<u8, Failure> {
    if histories::are(args)? {
        return judge_histories(args);
    }
    let judged = judge::judge(catalogue, args)?;
    let text = judged.text(args.quiet, colour());
    present_judged(args, text, &judged.json(), None)?;
    Ok(judged.report.exit_code(None))
}

fn judge_histories(args: &JudgeArgs) -> Result<u8, Failure> {
    check_picture(args)?;
    let judged = histories::judge(args)?;
    let text = judged.text(args.quiet, colour());
    present_judged(args, text, &judged.json(), judged.svg())?;
    Ok(judged.exit_code())
}

/// Checks that a picture can be written, before anything is judged.
fn check_picture(args: &JudgeArgs) -> Result<(), Failure> {
    let named: Vec<&Path> = args.files.iter().map(PathBuf::as_path).collect();
    args.svg.as_ref().map_or(Ok(()), |path| files::check_output(path, &named))
}

fn present_judged(
    args: &JudgeArgs,
    text: String,
    json: &Json,
    picture: Option<String>,
) -> Result<(), Failure> {
    print(&match args.format {
        Format::Json => format!("{json}\n"),
        Format::Text => text,
    })?;
    match (&args.svg, picture) {
        (Some(path), Some(picture)) => files::write(path, picture.as_bytes()),
        (Some(path), None) if args.format == Format::Text => print(&format!(
            "there are no operations to draw that show a violation: {} was not written\n",
            path.display()
        )),
        _ => Ok(()),
    }
}

fn man(folder: &Path) -> Result<u8, Failure> {
    clap_mangen::generate_to(help::command(), folder).map_err(|error| {
        Failure::file(format!("{} cannot be written: {error}", folder.display()))
    })?;
    Ok(exit::AS_EXPECTED)
}
