//! The simulated disk of a node: its own copy of the current folder, made anew for each run.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use quorate_history::Limits;
use tempfile::TempDir;

use crate::interruption::Interruption;
use crate::working_folder::{
    DISK_PREFIX, Entry, WorkingFolder, is_program, leaves_folder, separates_paths, split_option,
};

/// The bytes that are copied between two looks at the limits.
const CHUNK_BYTES: u64 = 8 << 20;

/// A blank within a word of a shell.
const ESCAPED_BLANK: &str = r"\ ";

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
                // A program may act on the name by which it is started.
                Entry::InnerLink(target) if folder.is_left_out(target) && is_program(&original) => {
                    refer_to_program(&original, &copy)?;
                }
                Entry::LinkToProgram => symlink(original, copy)?,
                Entry::InnerLink(target) => symlink(path.join(target), copy)?,
                Entry::Program => {
                    fs::create_dir_all(copy.parent().unwrap_or(&path))?;
                    refer_to_program(&original, &copy)?;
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

            // A script or a list may also begin with a path, and has to be taken apart.
            let path = Path::new(value);
            let is_one_path =
                path.exists() || (path.is_relative() && !value.contains(separates_paths));
            if is_one_path && let Some(translated) = self.translate(folder, path, is_program) {
                return OsString::from_iter([option.as_ref(), translated.as_os_str()]);
            }

            self.translate_within(folder, argument)
        };
        command.iter().enumerate().map(translate).collect()
    }

    /// Translates the absolute paths within an argument, as in `DATA=PATH` or a script for `sh -c`.
    fn translate_within(&self, folder: &WorkingFolder, argument: &str) -> OsString {
        let mut translated = OsString::new();
        let mut rest = argument;
        while !rest.is_empty() {
            let (lead, start) = rest.split_at(lead_of_path(rest));
            translated.push(lead);
            rest = start;

            let path = path_into_folder(folder, rest);
            let word = path.or(rest.split(separates_paths).next()).unwrap_or_default();
            if path.is_some()
                && let Some(copy) = self.translate(folder, &unescaped(word), false)
            {
                translated.push(escaped_like(word, copy));
            } else {
                translated.push(word);
            }
            rest = &rest[word.len()..];

            let next = rest.trim_start_matches(separates_paths);
            translated.push(&rest[..rest.len() - next.len()]);
            rest = next;
        }
        translated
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
            // A final slash stays, since a node may append a name to the text.
            Some(name) if path.as_os_str().as_bytes().ends_with(b"/") => {
                Some(self.path.join(name).join(""))
            }
            Some(name) => Some(self.path.join(name)),
            None => original.exists().then_some(original),
        }
    }
}

/// Returns the length of what stands before an absolute path at the beginning of `text`: an option
/// as in `-I/PATH`, or the slashes of a URL as in `file:///PATH`.
fn lead_of_path(text: &str) -> usize {
    let letters = |option: &str| option.bytes().take_while(u8::is_ascii_alphabetic).count();
    let option = text.strip_prefix('-').map_or(0, |option| 1 + letters(option));
    match text[option..].bytes().take_while(|byte| *byte == b'/').count() {
        0 => 0,
        slashes => option + slashes - 1,
    }
}

/// Returns the absolute path into the current folder with which `text` begins, if there is one.
fn path_into_folder<'t>(folder: &WorkingFolder, text: &'t str) -> Option<&'t str> {
    if !text.starts_with('/') {
        return None;
    }

    // The name of a folder may have blanks, so any separator may be a part of the path.
    for end in text.match_indices(separates_paths).map(|(at, _)| at).chain([text.len()]) {
        let path = unescaped(&text[..end]);
        if folder.name_of(&path).is_some() {
            return Some(&text[..end]);
        }
        if !path.parent().is_some_and(Path::is_dir) {
            break;
        }
    }
    None
}

fn unescaped(path: &str) -> PathBuf {
    path.replace(ESCAPED_BLANK, " ").into()
}

/// Escapes the blanks of `path` if `written` has escaped its own.
fn escaped_like(written: &str, path: PathBuf) -> OsString {
    if written.contains(ESCAPED_BLANK) {
        path.to_string_lossy().replace(' ', ESCAPED_BLANK).into()
    } else {
        path.into()
    }
}

/// Lets `name` stand for a program of the user. It becomes a script that starts the program, since
/// `cp` would write through a link. No script can stand for a shared library, so that is linked.
fn refer_to_program(original: &Path, name: &Path) -> io::Result<()> {
    let file_name = name.file_name().unwrap_or_default().to_string_lossy();
    if file_name.split('.').skip(1).any(|ending| ending == "so" || ending == "node") {
        return symlink(original, name);
    }

    let parts = original.as_os_str().as_bytes().split(|byte| *byte == b'\'');
    let quoted = Vec::from_iter(parts).join(br"'\''".as_slice());
    fs::write(name, [b"#!/bin/sh\nexec '", quoted.as_slice(), b"' \"$@\"\n"].concat())?;
    fs::set_permissions(name, fs::Permissions::from_mode(0o755))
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
