//! Chooses which files of the current folder a node gets.
//!
//! A node may write to any file that it sees, so it sees only copies. Every start of a node makes
//! them anew, so a large folder such as `target` is left out, and the report says so.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use quorate_history::Limits;

use crate::interruption::Interruption;

/// The beginning of the name of a node's temporary folder.
pub(crate) const DISK_PREFIX: &str = "quorate-node-";

/// The most that is copied, besides the files that the command names.
const COPY_MAX: Size = Size { entries: 2_000, bytes: 64 << 20 };

/// How deep a folder that is left out is searched for programs, as for `target/release/node`.
const PROGRAM_DEPTH: usize = 2;

/// What a node finds under one name.
pub(crate) enum Entry {
    Folder,
    /// A copy of the user's file.
    Copy,
    /// A link to this path within the node's own copy.
    InnerLink(PathBuf),
    /// A link to a compiled program outside the folder, as a virtual environment has to Python.
    LinkToProgram,
    /// A compiled program of the user, which is too large to be copied, and runs where it is.
    Program,
}

/// The current folder, and what a node gets of it. All other paths are relative to `root`.
pub(crate) struct WorkingFolder {
    pub(crate) root: PathBuf,
    /// Each folder comes before its content.
    pub(crate) entries: Vec<(PathBuf, Entry)>,
    /// The files and folders that are too large to be copied.
    pub(crate) left_out: Vec<PathBuf>,
    /// The paths that the command names, which are copied whatever their size.
    named: Vec<PathBuf>,
    limits: Limits,
}

#[derive(Clone, Copy, Default)]
struct Size {
    entries: u64,
    bytes: u64,
}

impl Size {
    const UNLIMITED: Self = Self { entries: u64::MAX, bytes: u64::MAX };

    /// Returns what is left after `used`, if that fits.
    fn without(self, used: Self) -> Option<Self> {
        let entries = self.entries.checked_sub(used.entries)?;
        Some(Self { entries, bytes: self.bytes.checked_sub(used.bytes)? })
    }

    /// Returns a number that is larger for whatever takes more of [`COPY_MAX`].
    fn weight(self) -> u64 {
        self.bytes.max(self.entries * (COPY_MAX.bytes / COPY_MAX.entries))
    }
}

/// A file, or a folder with all that is in it.
#[derive(Default)]
struct Tree {
    entries: Vec<(PathBuf, Entry)>,
    size: Size,
}

impl WorkingFolder {
    /// Lists the current folder for nodes that run `command`.
    pub(crate) fn list(command: &[String], limits: Limits) -> Result<Self, Interruption> {
        let root = std::env::current_dir()?.canonicalize()?;
        let (entries, left_out, named) = Default::default();
        let mut folder = Self { root, entries, left_out, named, limits };

        // A compiled program needs no copy, and may need the libraries that lie beside it.
        for path in named_paths(command).filter(|path| path.exists()) {
            if !is_program(path) && path.file_name().is_some() {
                folder.named.extend(folder.name_of(path).filter(|name| name != Path::new("")));
                folder.named.extend(folder.within(path).filter(|target| target != Path::new("")));
            }
        }

        folder.choose(Path::new(""), &mut { COPY_MAX })?;
        folder.left_out.sort();

        // A script may name a program that lies deeper than the search for programs goes.
        for path in named_paths(command).filter(|path| is_program(path)) {
            if let Some(name) = folder.name_of(path)
                && folder.is_left_out(&name)
                && folder.entries.iter().all(|(known, _)| *known != name)
            {
                folder.entries.push((name, Entry::Program));
            }
        }
        Ok(folder)
    }

    /// Returns where `path` leads, if that is within the current folder.
    fn within(&self, path: &Path) -> Option<PathBuf> {
        Some(self.root.join(path).canonicalize().ok()?.strip_prefix(&self.root).ok()?.into())
    }

    /// Returns the name that `path` has within the current folder, also if nothing has it yet.
    pub(crate) fn name_of(&self, path: &Path) -> Option<PathBuf> {
        let whole = self.root.join(path);

        // The path may enter the folder through a link or a `..`. What follows is kept as it is,
        // since a link in the folder has its own name in a copy.
        let beginnings = Vec::from_iter(whole.ancestors());
        for beginning in beginnings.into_iter().rev() {
            let rest = whole.strip_prefix(beginning).ok()?;
            if !leaves_folder(rest)
                && let Some(entrance) = self.within(beginning)
            {
                return Some(entrance.join(rest).components().collect());
            }
        }
        None
    }

    /// Returns a sentence for each way in which nodes that run `command` lack files of their own.
    pub(crate) fn notes(&self, command: &[String]) -> Vec<String> {
        const NAMES_MAX: usize = 5;
        let mut notes = Vec::new();
        if !self.left_out.is_empty() {
            let shown = self.left_out.iter().take(NAMES_MAX);
            let mut names: Vec<String> = shown.map(|path| path.display().to_string()).collect();
            if self.left_out.len() > NAMES_MAX {
                names.push(format!("{} more", self.left_out.len() - NAMES_MAX));
            }
            notes.push(format!(
                "too large to be copied for the nodes: {}. The limit is {} files and {} MiB, \
                besides what the command names",
                names.join(", "),
                COPY_MAX.entries,
                COPY_MAX.bytes >> 20
            ));
        }

        for path in command.iter().map(|argument| Path::new(split_option(argument).1)) {
            let is_copied = self.name_of(path).is_some_and(|name| !self.is_left_out(&name));
            if leaves_folder(path) && path.is_dir() && !is_copied {
                notes.push(format!(
                    "{} is not copied, so all nodes share it, and no wipe erases it: name a folder \
                    within the current one",
                    path.display()
                ));
            }
        }
        notes
    }

    pub(crate) fn is_left_out(&self, path: &Path) -> bool {
        self.left_out.iter().any(|large| path.starts_with(large))
    }

    /// Takes what the command names in `folder`, and as much else as fits, the smallest first.
    fn choose(&mut self, folder: &Path, room: &mut Size) -> Result<(), Interruption> {
        let (mut trees, mut on_the_way) = (Vec::new(), Vec::new());
        for path in self.children(folder) {
            let is_named = self.named.contains(&path);
            let leads_to_named = self.named.iter().any(|named| named.starts_with(&path));
            let mut tree = Tree::default();
            let fits =
                self.walk(&path, if is_named { Size::UNLIMITED } else { *room }, &mut tree)?;
            if is_named || fits && leads_to_named {
                self.entries.append(&mut tree.entries);
            } else if fits {
                trees.push((path, tree));
            } else if leads_to_named {
                on_the_way.push(path);
            } else {
                self.leave_out(path)?;
            }
        }

        // The files beside a named one are most likely to be needed, so they come first.
        for path in on_the_way {
            self.entries.push((path.clone(), Entry::Folder));
            self.choose(&path, room)?;
        }
        trees.sort_by_key(|(_, tree)| tree.size.weight());
        for (path, mut tree) in trees {
            match room.without(tree.size) {
                Some(rest) => {
                    *room = rest;
                    self.entries.append(&mut tree.entries);
                }
                None => self.leave_out(path)?,
            }
        }
        Ok(())
    }

    /// Adds `path` and all below it to `tree`. Returns false as soon as that is larger than `most`.
    fn walk(&self, path: &Path, most: Size, tree: &mut Tree) -> Result<bool, Interruption> {
        Interruption::check(&self.limits)?;

        // Through a link that leads nowhere, a node could create a file of the user.
        let original = self.root.join(path);
        let Ok(found) = original.metadata() else { return Ok(true) };
        let is_link = original.is_symlink();
        let entry = match is_link.then(|| self.within(path)).flatten() {
            Some(target) => Entry::InnerLink(target),
            None if is_link && is_program(&original) => Entry::LinkToProgram,
            None if found.is_dir() => Entry::Folder,
            None if found.is_file() => Entry::Copy,
            // Sockets, pipes and devices have no content.
            None => return Ok(true),
        };

        let is_folder = matches!(entry, Entry::Folder);
        tree.size.entries += 1;
        tree.size.bytes += if matches!(entry, Entry::Copy) { found.len() } else { 0 };
        tree.entries.push((path.into(), entry));
        if most.without(tree.size).is_none() {
            return Ok(false);
        }
        if is_folder {
            for child in self.children(path) {
                if !self.walk(&child, most, tree)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Records that `path` is not copied. A script may still start the programs in it.
    fn leave_out(&mut self, path: PathBuf) -> Result<(), Interruption> {
        let mut level = vec![path.clone()];
        for depth in 0..=PROGRAM_DEPTH {
            let mut next = Vec::new();
            for candidate in level {
                Interruption::check(&self.limits)?;
                if is_program(&self.root.join(&candidate)) {
                    self.entries.push((candidate, Entry::Program));
                } else if depth < PROGRAM_DEPTH && next.len() < COPY_MAX.entries as usize {
                    next.extend(
                        self.children(&candidate).into_iter().take(COPY_MAX.entries as usize),
                    );
                }
            }
            level = next;
        }
        self.left_out.push(path);
        Ok(())
    }

    /// Returns the content of a folder in order, without Git's data and the disks of other nodes.
    /// What cannot be listed is empty, since a node could not list it either.
    fn children(&self, folder: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.root.join(folder)).into_iter().flatten().flatten();
        let mut names: Vec<_> = entries.map(|entry| entry.file_name()).collect();
        names.retain(|name| name != ".git" && !name.to_string_lossy().starts_with(DISK_PREFIX));
        names.sort();
        names.into_iter().map(|name| folder.join(name)).collect()
    }
}

/// Splits `--option=value` after its `=`. Any other argument is only a value.
pub(crate) fn split_option(argument: &str) -> (&str, &str) {
    match argument.find('=').filter(|_| argument.starts_with('-')) {
        Some(end) => argument.split_at(end + 1),
        None => ("", argument),
    }
}

/// Returns true if a path may lead out of the folder in which it is used.
pub(crate) fn leaves_folder(path: &Path) -> bool {
    path.is_absolute() || path.components().any(|part| part == Component::ParentDir)
}

/// Returns true for a character that ends a path within an argument.
pub(crate) fn separates_paths(letter: char) -> bool {
    letter.is_whitespace() || "=:;,<>|&'\"".contains(letter)
}

/// Returns each part of a command that could be a path: an argument, the value in `--option=value`,
/// or a word of a script for `sh -c`.
pub(crate) fn named_paths(command: &[String]) -> impl Iterator<Item = &Path> {
    let parts = command.iter().flat_map(|argument| {
        let value = argument.split_once('=').map(|(_, value)| value);
        argument.split(separates_paths).chain([argument.as_str()]).chain(value)
    });
    parts.filter(|part| !part.is_empty()).map(Path::new)
}

/// Returns true for an executable file in the format of Linux.
pub(crate) fn is_program(path: &Path) -> bool {
    let is_executable =
        |found: fs::Metadata| found.is_file() && found.permissions().mode() & 0o111 != 0;
    let read_start = || -> io::Result<[u8; 4]> {
        let mut start = [0; 4];
        File::open(path)?.read_exact(&mut start)?;
        Ok(start)
    };
    path.metadata().is_ok_and(is_executable) && read_start().is_ok_and(|start| start == *b"\x7fELF")
}
