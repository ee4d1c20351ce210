//! Reads a bbolt file, treating all of its contents as untrusted.

use std::io::{self, Read, Seek, SeekFrom};

use super::page::{BRANCH, ELEMENT_BYTES, LEAF, MetaPage, PAGE_BYTES, PAGE_HEADER_BYTES};
use crate::backup::Error;

/// The page sizes that a valid bbolt file may have, in bytes.
const PAGE_SIZES: std::ops::RangeInclusive<u32> = 512..=1 << 16;
/// The maximum accepted depth of a bucket's B+ tree. No valid bbolt file is that deep.
const DEPTH_MAX: usize = 64;

/// A validating reader of a bbolt file.
pub(crate) struct BoltReader<R> {
    from: R,
    meta: MetaPage,
    /// The number of pages that may still be read. A valid file references each page only once.
    page_budget: u64,
}

/// The location of a node of a bbolt bucket's B+ tree: a page of the file, or inline in the parent
/// bucket.
enum PageLocation {
    /// The B+ tree node is the page of the bbolt file with this number.
    Page(u64),
    /// The B+ tree node is the only page of a small bucket, stored inline in its parent as these
    /// bytes.
    Inline(Vec<u8>),
}

/// A decoded page element: whether it is a bucket, its key, and its value or child page.
struct DecodedPageElement<'p> {
    bucket: bool,
    key: &'p [u8],
    value: &'p [u8],
    child: u64,
}

impl<R: Read + Seek> BoltReader<R> {
    /// Opens a bbolt database of `bytes` bytes and selects its valid meta page with the higher
    /// transaction ID.
    ///
    /// # Errors
    /// Fails if it is not a bbolt file, is truncated, or cannot be read.
    pub(crate) fn open(mut from: R, bytes: u64) -> Result<Self, Error> {
        let mut meta = |at: u64| -> Result<Option<MetaPage>, Error> {
            let mut page = [0; PAGE_HEADER_BYTES + 64];
            from.seek(SeekFrom::Start(at))?;
            match from.read_exact(&mut page) {
                Ok(()) => Ok(MetaPage::read(&page)),
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
                Err(error) => Err(error.into()),
            }
        };
        let first = meta(0)?;
        let second = meta(first.map_or(PAGE_BYTES as u64, |meta| meta.page_size.into()))?;
        let newest = [first, second].into_iter().flatten().max_by_key(|meta| meta.transaction);
        let meta = newest.ok_or(Error::NotABackup)?;
        let size = u64::from(meta.page_size);
        if !PAGE_SIZES.contains(&meta.page_size) || meta.pages.saturating_mul(size) > bytes {
            return Err(Error::Corrupt("the file is truncated"));
        }
        Ok(Self { from, meta, page_budget: meta.pages })
    }

    /// Returns the name and the location of the root node of each bucket in the bbolt file.
    fn buckets(&mut self) -> Result<Vec<(Vec<u8>, PageLocation)>, Error> {
        let (root, mut all) = (self.meta.root, Vec::new());
        self.walk(PageLocation::Page(root), 0, &mut |one| {
            let head = one.value.split_first_chunk::<8>().zip(one.value.get(16..));
            let ((number, _), inline) = head.filter(|_| one.bucket).ok_or(MISPLACED_BUCKET)?;
            let location = match u64::from_le_bytes(*number) {
                0 => PageLocation::Inline(inline.into()),
                number => PageLocation::Page(number),
            };
            all.push((one.key.into(), location));
            Ok(())
        })?;
        Ok(all)
    }

    /// Calls `visit` with the bucket name, key and value of every entry, in key order within each
    /// bucket.
    ///
    /// # Errors
    /// Fails if the file is corrupt or unreadable, or if `visit` fails.
    pub(crate) fn for_each_entry(
        &mut self,
        mut visit: impl FnMut(&str, &[u8], &[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for (name, location) in self.buckets()? {
            let name = String::from_utf8_lossy(&name).into_owned();
            self.walk(location, 0, &mut |one| match one.bucket {
                true => Err(MISPLACED_BUCKET),
                false => visit(&name, one.key, one.value),
            })?;
        }
        Ok(())
    }

    fn walk(
        &mut self,
        location: PageLocation,
        depth: usize,
        visit: &mut dyn FnMut(DecodedPageElement<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let page = match location {
            PageLocation::Page(number) => self.page(number)?,
            PageLocation::Inline(page) => page,
        };
        if depth > DEPTH_MAX {
            return Err(Error::Corrupt("the pages form a cycle"));
        }
        let (kind, count) = (number_at(&page, 8, 2)?, number_at(&page, 10, 2)?);
        for at in (0..count as usize).map(|one| PAGE_HEADER_BYTES + ELEMENT_BYTES * one) {
            let found = element(&page, at, kind as u16)?;
            match kind as u16 {
                BRANCH => self.walk(PageLocation::Page(found.child), depth + 1, visit)?,
                _ => visit(found)?,
            }
        }
        Ok(())
    }

    /// Reads a page together with its overflow pages.
    fn page(&mut self, number: u64) -> Result<Vec<u8>, Error> {
        let size = u64::from(self.meta.page_size);
        let mut head = [0; PAGE_HEADER_BYTES];
        if number >= self.meta.pages {
            return Err(Error::Corrupt("a page is missing"));
        }
        self.from.seek(SeekFrom::Start(number * size))?;
        self.from.read_exact(&mut head)?;
        let pages = 1 + number_at(&head, 12, 4)?;
        if number_at(&head, 0, 8)? != number || pages > self.page_budget {
            return Err(Error::Corrupt("a page has an invalid header"));
        }
        self.page_budget -= pages;
        let mut page = vec![0; (pages * size) as usize];
        page[..PAGE_HEADER_BYTES].copy_from_slice(&head);
        self.from.read_exact(&mut page[PAGE_HEADER_BYTES..])?;
        Ok(page)
    }
}

const MISPLACED_BUCKET: Error = Error::Corrupt("a bucket or a key is at the wrong level");
const OUT_OF_BOUNDS: Error = Error::Corrupt("an element extends beyond its page");

/// Reads a little-endian integer of `bytes` bytes at offset `at`.
fn number_at(page: &[u8], at: usize, bytes: usize) -> Result<u64, Error> {
    let found = page.get(at..at + bytes).ok_or(OUT_OF_BOUNDS)?;
    Ok(found.iter().rev().fold(0, |all, byte| all << 8 | u64::from(*byte)))
}

fn element(page: &[u8], at: usize, kind: u16) -> Result<DecodedPageElement<'_>, Error> {
    let u32_at = |offset: usize| number_at(page, at + offset, 4).map(|u32_at| u32_at as usize);
    let part = |from: usize, length: usize| page.get(from..from + length).ok_or(OUT_OF_BOUNDS);
    match kind {
        BRANCH => {
            let key = part(at + u32_at(0)?, u32_at(4)?)?;
            Ok(DecodedPageElement {
                bucket: false,
                key,
                value: &[],
                child: number_at(page, at + 8, 8)?,
            })
        }
        LEAF => {
            let (from, key_bytes) = (at + u32_at(4)?, u32_at(8)?);
            let key = part(from, key_bytes)?;
            let value = part(from + key_bytes, u32_at(12)?)?;
            Ok(DecodedPageElement { bucket: u32_at(0)? & 1 == 1, key, value, child: 0 })
        }
        _ => Err(Error::Corrupt("a page has an unexpected type")),
    }
}
