//! The simulated disk of a node: its own copy of the current folder, made anew for each run.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use quorate_history::Limits;
use tempfile::TempDir;

use crate::interruption::Interruption;
use crate::working_folder::{
    DISK_PREFIX, Entry, WorkingFolder, is_program, leaves_folder, separates_paths, split_option,
};

/// The bytes that are copied between two looks at the limits.
const CHUNK_BYTES: u64 = 8 << 20;

/// The working directory of a node. It lies within a temporary folder, so that `..` is private too.
pub(crate) struct NodeDisk {
    path: PathBuf,
    _parent: TempDir,
}

impl NodeDisk {
    pub(crate) fn new(folder: &WorkingFolder, limits: &Limits) -> Result<Self, Interruption> {
        let parent = TempDir::with_prefix(DISK_PREFIX)?;
        let path = parent.path().join(folder.root.file_name().unwrap_or("root".as_ref()));
        fs::create_dir(&path)?;

        for (name, entry) in &folder.entries {
            Interruption::check(limits)?;
            let (original, copy) = (folder.root.join(name), path.join(name));
            match entry {
                Entry::Folder => fs::create_dir(copy)?,
                Entry::Copy => copy_file(&original, &copy, limits)
                    .map_err(|why| why.about(&format!("{} cannot be copied:", name.display())))?,
                Entry::InnerLink(target) => symlink(path.join(target), copy)?,
                Entry::Program => {
                    fs::create_dir_all(copy.parent().unwrap_or(&path))?;
                    symlink(original, copy)?;
                }
            }
        }

        // Node.js also looks for packages in the folders above a script. There it finds those that
        // are not copied, while whatever a node writes to `./node_modules` stays on its own disk.
        let mut packages = folder.left_out.iter().map(|name| folder.root.join(name));
        let above = folder.root.ancestors().skip(1).map(|ancestor| ancestor.join("node_modules"));
        let packages = packages.find(|name| name.ends_with("node_modules"));
        if let Some(packages) = packages.into_iter().chain(above).find(|name| name.is_dir()) {
            symlink(packages, parent.path().join("node_modules"))?;
        }
        Ok(Self { path, _parent: parent })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns `command` as a node on this disk gets it, so that its paths lead to the same files.
    pub(crate) fn command(&self, folder: &WorkingFolder, command: &[String]) -> Vec<OsString> {
        let translate = |(at, argument): (usize, &String)| {
            let (option, value) = split_option(argument);
            let is_program = at == 0 && value.contains('/');
            if let Some(translated) = self.translate(folder, Path::new(value), is_program) {
                return OsString::from_iter([option.as_ref(), translated.as_os_str()]);
            }

            // A path may also stand within an argument, as in `DATA=PATH` or a script for `sh -c`.
            let mut translated = OsString::new();
            for part in argument.split_inclusive(separates_paths) {
                let word = part.trim_end_matches(separates_paths);
                let path = Path::new(word);
                let is_ours = path.is_absolute() && folder.name_of(path).is_some();
                match self.translate(folder, path, false).filter(|_| is_ours) {
                    Some(path) => translated.push(path),
                    None => translated.push(word),
                }
                translated.push(&part[word.len()..]);
            }
            translated
        };
        command.iter().enumerate().map(translate).collect()
    }

    /// Returns the path by which a node on this disk finds the user's `path`, if that differs.
    fn translate(&self, folder: &WorkingFolder, path: &Path, is_started: bool) -> Option<PathBuf> {
        let original = folder.root.join(path);
        match folder.name_of(path) {
            // A program in a folder that was left out may need the rest of it, as Python in a
            // virtual environment does. So it runs where it is.
            Some(name) if folder.is_left_out(&name) && (is_started || is_program(&original)) => {
                (is_started || leaves_folder(path)).then_some(original)
            }
            _ if !leaves_folder(path) => None,
            Some(name) => Some(self.path.join(name)),
            None => original.exists().then_some(original),
        }
    }
}

/// Copies a file with its permissions and its time, by which compilers tell what is up to date.
fn copy_file(original: &Path, copy: &Path, limits: &Limits) -> Result<(), Interruption> {
    let mut source = match File::open(original) {
        Ok(source) => source,
        // A node could not have read it either.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
            return Ok(());
        }
        Err(error) => return Err(error.into()),
    };

    let mut target = File::create_new(copy)?;
    while io::copy(&mut source.by_ref().take(CHUNK_BYTES), &mut target)? == CHUNK_BYTES {
        Interruption::check(limits)?;
    }
    let found = source.metadata()?;
    target.set_modified(found.modified()?)?;
    Ok(target.set_permissions(found.permissions())?)
}
