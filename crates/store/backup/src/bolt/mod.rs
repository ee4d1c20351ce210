//! The file format of bbolt, the database in which etcd keeps its state: sorted buckets of keys
//! and values. A file is written once, from the first page to the last, and read; it is never
//! changed.
//!
//! A file is a row of pages, 4,096 bytes each where nothing else is said. Page k begins at k times
//! that size. A page begins with a head:
//!
//! | bytes | what |
//! | - | - |
//! | 8 | the number of the page |
//! | 2 | its kind: 1 branch, 2 leaf, 4 meta, 16 free list |
//! | 2 | the number of its elements |
//! | 4 | the number of pages after it that belong to it |
//!
//! Numbers are little-endian. After the head of a leaf come its elements, and then keys and values:
//!
//! | bytes | what |
//! | - | - |
//! | 4 | 1 for a bucket, 0 for a value |
//! | 4 | the place of the key, from where this element begins |
//! | 4, 4 | the sizes of key and value, which follow each other |
//!
//! A branch has for each child the place and the size of its first key (4, 4), and its page (8).
//!
//! Pages 0 and 1 are meta pages. The one with the higher transaction counts, if its hash is right:
//!
//! | bytes | what |
//! | - | - |
//! | 4, 4 | a mark, and the version |
//! | 4, 4 | the size of a page, and 0 |
//! | 16 | the bucket of all buckets |
//! | 8 | the page with the numbers of unused pages: there are none here |
//! | 8 | the number of pages |
//! | 8 | the transaction |
//! | 8 | FNV-1a of all that |
//!
//! A bucket is a tree of such pages. As an element of the root bucket it has a name as its key, and
//! as its value the number of its root page (8) and a counter (8). A small bucket has no page of
//! its own: the number is 0, and what would be its only page follows, without unused bytes.
//!
//! Source: the files that etcd 3.4.23 writes, and bbolt 1.3.6, which checks those that are written
//! here.

mod page;
mod read;
mod write;

pub(crate) use self::read::Reader;
pub(crate) use self::write::Writer;
