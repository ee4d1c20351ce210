//! Reads a file, of which nothing is believed.

use std::io::{self, Read, Seek, SeekFrom};

use super::page::{BRANCH, ELEMENT, HEAD, LEAF, Meta, PAGE};
use crate::Error;

/// The sizes that a page can have.
const SIZES: std::ops::RangeInclusive<u32> = 512..=1 << 16;
/// The number of levels that a tree has at most: any file has fewer.
const DEPTH: usize = 64;

/// Reads a file.
pub(crate) struct Reader<R> {
    from: R,
    meta: Meta,
    /// The pages that may still be read: each belongs to one place.
    left: u64,
}

/// A place in a bucket.
enum Place {
    /// A page with this number.
    Page(u64),
    /// These bytes.
    Inline(Vec<u8>),
}

/// An element of a page: whether it is a bucket, its key, and its value or child.
struct Found<'p> {
    bucket: bool,
    key: &'p [u8],
    value: &'p [u8],
    child: u64,
}

impl<R: Read + Seek> Reader<R> {
    /// A file with so many bytes.
    ///
    /// # Errors
    /// If it is none, or cannot be read.
    pub(crate) fn open(mut from: R, bytes: u64) -> Result<Self, Error> {
        let mut meta = |at: u64| -> Result<Option<Meta>, Error> {
            let mut page = [0; HEAD + 64];
            from.seek(SeekFrom::Start(at))?;
            match from.read_exact(&mut page) {
                Ok(()) => Ok(Meta::read(&page)),
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
                Err(error) => Err(error.into()),
            }
        };
        let first = meta(0)?;
        let second = meta(first.map_or(PAGE as u64, |meta| meta.page_size.into()))?;
        let newest = [first, second].into_iter().flatten().max_by_key(|meta| meta.transaction);
        let meta = newest.ok_or(Error::Foreign)?;
        let size = u64::from(meta.page_size);
        if !SIZES.contains(&meta.page_size) || meta.pages.saturating_mul(size) > bytes {
            return Err(Error::Damaged("it ends too early"));
        }
        Ok(Self { from, meta, left: meta.pages })
    }

    /// The names of all buckets, with where each is.
    fn buckets(&mut self) -> Result<Vec<(Vec<u8>, Place)>, Error> {
        let (root, mut all) = (self.meta.root, Vec::new());
        self.walk(Place::Page(root), 0, &mut |one| {
            let head = one.value.split_first_chunk::<8>().zip(one.value.get(16..));
            let ((number, _), inline) = head.filter(|_| one.bucket).ok_or(BUCKET)?;
            let place = match u64::from_le_bytes(*number) {
                0 => Place::Inline(inline.into()),
                number => Place::Page(number),
            };
            all.push((one.key.into(), place));
            Ok(())
        })?;
        Ok(all)
    }

    /// Gives the keys of each bucket, in order, to whoever `take` names for it; one for which it
    /// names nobody is passed over.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read, or somebody does not take a key.
    pub(crate) fn each(
        &mut self,
        mut take: impl FnMut(&str, &[u8], &[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for (name, place) in self.buckets()? {
            let name = String::from_utf8_lossy(&name).into_owned();
            self.walk(place, 0, &mut |one| match one.bucket {
                true => Err(BUCKET),
                false => take(&name, one.key, one.value),
            })?;
        }
        Ok(())
    }

    fn walk(
        &mut self,
        place: Place,
        depth: usize,
        take: &mut dyn FnMut(Found<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let page = match place {
            Place::Page(number) => self.page(number)?,
            Place::Inline(page) => page,
        };
        if depth > DEPTH {
            return Err(Error::Damaged("a page is its own child"));
        }
        let (kind, many) = (number_at(&page, 8, 2)?, number_at(&page, 10, 2)?);
        for at in (0..many as usize).map(|one| HEAD + ELEMENT * one) {
            let found = element(&page, at, kind as u16)?;
            match kind as u16 {
                BRANCH => self.walk(Place::Page(found.child), depth + 1, take)?,
                _ => take(found)?,
            }
        }
        Ok(())
    }

    /// A page with all that belong to it.
    fn page(&mut self, number: u64) -> Result<Vec<u8>, Error> {
        let size = u64::from(self.meta.page_size);
        let mut head = [0; HEAD];
        if number >= self.meta.pages {
            return Err(Error::Damaged("a page is missing"));
        }
        self.from.seek(SeekFrom::Start(number * size))?;
        self.from.read_exact(&mut head)?;
        let pages = 1 + number_at(&head, 12, 4)?;
        if number_at(&head, 0, 8)? != number || pages > self.left {
            return Err(Error::Damaged("a page is not where it should be"));
        }
        self.left -= pages;
        let mut page = vec![0; (pages * size) as usize];
        page[..HEAD].copy_from_slice(&head);
        self.from.read_exact(&mut page[HEAD..])?;
        Ok(page)
    }
}

const BUCKET: Error = Error::Damaged("a bucket is where a key should be, or a key in its place");
const OUTSIDE: Error = Error::Damaged("a page is shorter than what is on it");

/// The number of `bytes` bytes at a place.
fn number_at(page: &[u8], at: usize, bytes: usize) -> Result<u64, Error> {
    let found = page.get(at..at + bytes).ok_or(OUTSIDE)?;
    Ok(found.iter().rev().fold(0, |all, byte| all << 8 | u64::from(*byte)))
}

fn element(page: &[u8], at: usize, kind: u16) -> Result<Found<'_>, Error> {
    let word = |offset: usize| number_at(page, at + offset, 4).map(|word| word as usize);
    let part = |from: usize, length: usize| page.get(from..from + length).ok_or(OUTSIDE);
    match kind {
        BRANCH => {
            let key = part(at + word(0)?, word(4)?)?;
            Ok(Found { bucket: false, key, value: &[], child: number_at(page, at + 8, 8)? })
        }
        LEAF => {
            let (from, key_bytes) = (at + word(4)?, word(8)?);
            let key = part(from, key_bytes)?;
            let value = part(from + key_bytes, word(12)?)?;
            Ok(Found { bucket: word(0)? & 1 == 1, key, value, child: 0 })
        }
        _ => Err(Error::Damaged("a page is of another kind than it should be")),
    }
}
