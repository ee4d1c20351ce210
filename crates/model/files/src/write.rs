//! Replaces a file as a whole. The new content is written beside it under a name of its own, and
//! then renamed. So a failed write, a crash or a second writer leaves a complete file.

use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

/// The name of a [`NewFile`] begins with this until its commit. A killed process leaves it behind.
pub const UNFINISHED_PREFIX: &str = ".quorate-";

/// The most symbolic links that are followed in a row, as in Linux.
const LINKS_MAX: usize = 40;

/// Creates or replaces a file. The result is durable when this returns.
///
/// # Errors
/// Any I/O error. The old file is then unchanged.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = NewFile::create(path)?;
    file.write_all(bytes)?;
    file.commit()
}

/// Like [`write()`], but only the owner can read the file.
///
/// # Errors
/// Any I/O error. The old file is then unchanged.
pub fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = NewFile::create_private(path)?;
    file.write_all(bytes)?;
    file.commit()
}

/// The next content of a file, which is buffered. It takes effect with [`NewFile::commit`], and
/// leaves no trace if it is dropped before.
#[derive(Debug)]
pub struct NewFile {
    writer: BufWriter<File>,
    /// The temporary name and the final one. A device or a pipe is written directly, and has none.
    names: Option<(TempPath, PathBuf)>,
}

impl NewFile {
    /// Begins a file that keeps the permissions of the one that it replaces.
    ///
    /// # Errors
    /// If the file or its folder cannot be written.
    pub fn create(path: &Path) -> io::Result<Self> {
        Self::begin(path, false)
    }

    /// Begins a file that only its owner can read.
    ///
    /// # Errors
    /// If the file or its folder cannot be written.
    pub fn create_private(path: &Path) -> io::Result<Self> {
        Self::begin(path, true)
    }

    fn begin(path: &Path, is_private: bool) -> io::Result<Self> {
        if is_stream(path) {
            let stream = OpenOptions::new().append(true).open(path)?;
            return Ok(Self { writer: BufWriter::new(stream), names: None });
        }

        // A rename would replace a file that is read-only, so ask whether it may be written.
        let old_permissions = match OpenOptions::new().append(true).open(path) {
            Ok(old) => Some(old.metadata()?.permissions()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };

        // The file is opened here, because the errors of `tempfile` name the temporary file.
        let target = resolved(path);
        let mut options = OpenOptions::new();
        options.read(true).write(true).create_new(true);
        #[cfg(unix)]
        if is_private || old_permissions.is_some() {
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        }
        let new = tempfile::Builder::new()
            .prefix(UNFINISHED_PREFIX)
            .make_in(folder_of(&target), |name| options.open(name))?;
        let (file, temporary) = new.into_parts();
        if !is_private && let Some(permissions) = old_permissions {
            file.set_permissions(permissions)?;
        }
        Ok(Self { writer: BufWriter::new(file), names: Some((temporary, target)) })
    }

    /// Puts the file in the place of the old one, durably.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn commit(self) -> io::Result<()> {
        self.rename(true)
    }

    /// Like [`NewFile::commit`], but never replaces a file.
    ///
    /// # Errors
    /// [`io::ErrorKind::AlreadyExists`] if there is a file of that name, and any other I/O error.
    pub fn commit_new(self) -> io::Result<()> {
        self.rename(false)
    }

    fn rename(self, may_replace: bool) -> io::Result<()> {
        let file = self.writer.into_inner().map_err(io::IntoInnerError::into_error)?;
        let Some((temporary, target)) = self.names else { return Ok(()) };
        file.sync_all()?;
        drop(file);

        if may_replace {
            temporary.persist(&target)?;
        } else {
            temporary.persist_noclobber(&target)?;
        }

        // The new name is durable once its folder is. Windows cannot open a folder as a file.
        if cfg!(unix) {
            File::open(folder_of(&target))?.sync_all()?;
        }
        Ok(())
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.writer.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

impl Seek for NewFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.writer.seek(to)
    }
}

/// Returns true for what a rename cannot replace: a device, a pipe, or a descriptor that the shell
/// has opened, which may lead to a regular file.
pub(crate) fn is_stream(path: &Path) -> bool {
    let descriptors = ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc/self/fd"];
    descriptors.iter().any(|descriptor| path.starts_with(descriptor))
        || path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir())
}

/// Returns the file to which a path leads, also if that does not exist yet. Writing there keeps a
/// symbolic link intact.
pub(crate) fn resolved(path: &Path) -> PathBuf {
    if let Ok(existing) = path.canonicalize() {
        return existing;
    }

    let mut path = path.to_path_buf();
    for _ in 0..LINKS_MAX {
        let Ok(link) = path.read_link() else { break };
        path = folder_of(&path).join(link);
    }
    match (folder_of(&path).canonicalize(), path.file_name()) {
        (Ok(folder), Some(name)) => folder.join(name),
        _ => path,
    }
}

fn folder_of(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if folder != Path::new("") => folder,
        _ => Path::new("."),
    }
}
