//! Builds the workspace for a soak run, and divides its tests among the units.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use cargo_metadata::{Artifact, Message};

use super::output;
use super::units::{self, Unit};

/// Cargo's profile, which is optimised and has debug assertions.
const PROFILE: &str = "soak";

/// An executable with tests.
struct TestProgram {
    path: PathBuf,
    /// The folder of its package, in which Cargo would run it.
    folder: PathBuf,
    /// The name of each test, with the name of the unit that runs it.
    tests: BTreeMap<String, String>,
}

/// The build of the workspace.
pub(super) struct Workspace {
    /// The folder that has the programs.
    pub(super) bin: PathBuf,
    programs: Vec<TestProgram>,
}

impl Workspace {
    /// Builds all programs and tests. Each test belongs to the first unit that selects it.
    ///
    /// # Errors
    /// If the build fails, or no unit selects some test.
    pub(super) fn build(units: &[Unit]) -> Result<Self> {
        let mut cargo = crate::cargo();
        cargo.args(["build", "--workspace", "--bins", "--tests", "--profile", PROFILE]);
        let built = output(cargo.arg("--message-format=json-render-diagnostics"))?;
        let mut patterns = Vec::new();
        for unit in units {
            patterns.extend(unit.pattern()?.map(|pattern| (pattern, &unit.name)));
        }
        let mut programs = Vec::new();
        for message in Message::parse_stream(built.as_bytes()) {
            let Message::CompilerArtifact(artifact) = message? else { continue };
            let Artifact { executable, profile, manifest_path, target, .. } = artifact;
            let Some(path) = executable.filter(|_| profile.test) else { continue };
            let folder = manifest_path.parent().context("a manifest has no folder")?;
            // Some tests exist only at full size.
            let mut list = Command::new(&path);
            let listed = output(list.arg("--list").env("SOAK_SEED", "0").current_dir(folder))?;
            ensure!(!listed.is_empty(), "{path} does not answer --list, so no unit can run it");
            let mut tests = BTreeMap::new();
            for test in listed.lines().filter_map(|line| line.strip_suffix(": test")) {
                let name = format!("{}/{}/{test}", folder.file_name().unwrap_or(""), target.name);
                let (_, unit) = (patterns.iter().find(|(pattern, _)| pattern.is_match(&name)))
                    .with_context(|| format!("no unit runs {name}: add it to {}", units::PATH))?;
                tests.insert(test.to_owned(), (*unit).clone());
            }
            programs.push(TestProgram { path: path.into(), folder: folder.into(), tests });
        }
        // Cargo puts tests into the folders `deps` and `examples`, beside the programs.
        let bin = programs.iter().find_map(|program| program.path.ancestors().nth(2));
        Ok(Self { bin: bin.context("the workspace has no tests")?.into(), programs })
    }

    /// Returns a script that runs the tests of a unit, the ignored ones too. The script fails if
    /// the unit has no test.
    pub(super) fn script(&self, unit: &Unit) -> Result<String> {
        let mut commands = String::new();
        for TestProgram { path, folder, tests } in &self.programs {
            if !tests.values().any(|owner| *owner == unit.name) {
                continue;
            }
            // libtest-mimic takes only one filter, but skips any number of tests.
            let others = tests.iter().filter(|(_, owner)| **owner != unit.name);
            let skips = shlex::try_join(others.flat_map(|(test, _)| ["--skip", test]))?;
            let [folder, path] = [folder, path].map(|path| path.to_string_lossy());
            let (folder, path) = (shlex::try_quote(&folder)?, shlex::try_quote(&path)?);
            commands +=
                &format!("cd {folder}\n{path} --include-ignored --exact {skips} || code=1\n");
        }
        Ok(match commands.is_empty() {
            true => "echo 'no test belongs to this unit'\nexit 1\n".into(),
            false => format!("code=0\n{commands}exit $code\n"),
        })
    }
}
