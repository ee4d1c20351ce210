//! The file format of bbolt, etcd's storage backend: named buckets of sorted key-value pairs. This
//! module writes a file once, sequentially, and reads it; it never modifies one.
//!
//! A file is a sequence of pages, of 4,096 bytes by default. Page k starts at k times the page
//! size. Each page starts with a header:
//!
//! | bytes | field |
//! | - | - |
//! | 8 | the page number |
//! | 2 | the page type: 1 branch, 2 leaf, 4 meta, 16 free list |
//! | 2 | the number of elements |
//! | 4 | the number of overflow pages that follow |
//!
//! Integers are little-endian. In a leaf, the elements follow the header, and the keys and values
//! follow the elements. Each element has:
//!
//! | bytes | field |
//! | - | - |
//! | 4 | 1 for a bucket, 0 for a value |
//! | 4 | the offset of the key from the start of this element |
//! | 4, 4 | the sizes of key and value, which follow each other |
//!
//! A branch element has the offset and size of its child's first key (4, 4) and its page (8).
//!
//! Pages 0 and 1 are meta pages. The valid one with the higher transaction ID is current:
//!
//! | bytes | field |
//! | - | - |
//! | 4, 4 | the magic number and the format version |
//! | 4, 4 | the page size, and flags (0) |
//! | 16 | the root bucket, which contains all other buckets |
//! | 8 | the page of the free list, which is empty in files written here |
//! | 8 | the number of pages |
//! | 8 | the transaction ID |
//! | 8 | the FNV-1a hash of the preceding fields |
//!
//! A bucket is a B+ tree of pages. Its entry in the root bucket maps its name to its root page
//! number (8) and a sequence counter (8). A small bucket is stored inline: its root page number is
//! 0, and its only page follows without padding.
//!
//! Source: the files that etcd 3.4.23 writes, and bbolt 1.3.6, whose checker accepts the files
//! written here.

mod page;
mod read;
mod write;

pub use self::page::begins_database;
pub(crate) use self::read::BoltReader;
pub(crate) use self::write::BoltWriter;
