//! The one way in which Quorate reads a user's text file, and the one in which it writes a file.
//!
//! ```
//! # let folder = tempfile::tempdir()?;
//! # let path = folder.path().join("notes.txt");
//! quorate_files::write(&path, b"\xEF\xBB\xBFagreed")?;
//! assert_eq!(quorate_files::read_text(&path, 1 << 20)?, "agreed");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod names;
mod nesting;
mod read;
mod write;

pub use names::{Clash, check_output, has_ending};
pub use nesting::{TomlError, parse_toml};
pub use read::{ReadError, decoded, excerpt, open_text, read_text, text_of};
pub use write::{NewFile, UNFINISHED_PREFIX, write, write_private};
