//! Writes a file, in bounded memory.

use std::io::{self, Seek, SeekFrom, Write};

use super::page::{Content, Element, FREE_LIST, HEAD, Meta, PAGE, page};

/// The first page of a bucket: before it are two meta pages, and the free list.
const FIRST: u64 = 3;
const FREE_LIST_PAGE: u64 = 2;
/// The largest page that stands in the root bucket, and has no number of its own.
const INLINE: usize = PAGE / 4;

/// Writes a file.
pub(crate) struct Writer<W> {
    to: W,
    /// The number of the next page.
    next: u64,
    buckets: Vec<Element>,
}

impl<W: Write + Seek> Writer<W> {
    /// A file without a bucket. It can be read only after [`Writer::end`].
    pub(crate) fn new(mut to: W) -> io::Result<Self> {
        to.seek(SeekFrom::Start(FIRST * PAGE as u64))?;
        Ok(Self { to, next: FIRST, buckets: Vec::new() })
    }

    /// Begins a bucket.
    pub(crate) fn bucket(&mut self) -> Tree<'_, W> {
        Tree { file: self, levels: vec![Vec::new()] }
    }

    fn write(&mut self, elements: &[Element]) -> io::Result<u64> {
        let number = self.next;
        let bytes = page(number, elements);
        self.next += bytes.len().div_ceil(PAGE) as u64;
        self.put(bytes)?;
        Ok(number)
    }

    /// Fills up a page with zeros.
    fn put(&mut self, mut page: Vec<u8>) -> io::Result<()> {
        page.resize(page.len().next_multiple_of(PAGE), 0);
        self.to.write_all(&page)
    }

    /// Ends the file.
    pub(crate) fn end(mut self) -> io::Result<()> {
        let mut buckets = std::mem::take(&mut self.buckets);
        buckets.sort_by(|a, b| a.key.cmp(&b.key));
        let mut all = self.bucket();
        buckets.into_iter().try_for_each(|one| all.push(0, one))?;
        let root = all.close()?;
        let root = self.write(&root)?;
        let (page_size, free_list, pages) = (PAGE as u32, FREE_LIST_PAGE, self.next);
        self.to.seek(SeekFrom::Start(0))?;
        for transaction in [0, 1] {
            let meta = Meta { page_size, root, free_list, pages, transaction };
            self.put(meta.page(transaction))?;
        }
        let mut free = page(FREE_LIST_PAGE, &[]);
        free[8..10].copy_from_slice(&FREE_LIST.to_le_bytes());
        self.put(free)?;
        self.to.flush()
    }
}

/// A bucket that is being written.
pub(crate) struct Tree<'w, W> {
    file: &'w mut Writer<W>,
    /// The page that is not full yet, of each level from the leaves up.
    levels: Vec<Vec<Element>>,
}

impl<W: Write + Seek> Tree<'_, W> {
    /// Puts a key, which is after all that were put.
    pub(crate) fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> io::Result<()> {
        self.push(0, Element { key, content: Content::Value(value) })
    }

    fn push(&mut self, level: usize, element: Element) -> io::Result<()> {
        if level == self.levels.len() {
            self.levels.push(Vec::new());
        }
        let page = &mut self.levels[level];
        page.push(element);
        let size = HEAD + page.iter().map(Element::size).sum::<usize>();
        // bbolt panics if it changes a branch with one child.
        let least = if level == 0 { 1 } else { 2 };
        if size <= PAGE || page.len() < 2 * least {
            return Ok(());
        }
        let rest = page.split_off(page.len() - least);
        let full = std::mem::replace(page, rest);
        self.write(level, full)
    }

    /// Writes a page, of which the level above is told.
    fn write(&mut self, level: usize, page: Vec<Element>) -> io::Result<()> {
        let number = self.file.write(&page)?;
        let Some(first) = page.into_iter().next() else { return Ok(()) };
        self.push(level + 1, Element { key: first.key, content: Content::Child(number) })
    }

    /// Writes all pages but the root, which is returned.
    fn close(mut self) -> io::Result<Vec<Element>> {
        let mut level = 0;
        while level + 1 < self.levels.len() {
            let page = std::mem::take(&mut self.levels[level]);
            self.write(level, page)?;
            level += 1;
        }
        Ok(self.levels.pop().unwrap_or_default())
    }

    /// Ends the bucket, and gives it a name that no other one has.
    pub(crate) fn end(self, name: &str) -> io::Result<()> {
        let Self { file, levels } = self;
        let root = Tree { file: &mut *file, levels }.close()?;
        let inline = page(0, &root);
        let small = inline.len() <= INLINE
            && root.iter().all(|one| matches!(one.content, Content::Value(_)));
        let number = if small { 0 } else { file.write(&root)? };
        let mut head = [number, 0].map(u64::to_le_bytes).as_flattened().to_vec();
        if small {
            head.extend(inline);
        }
        file.buckets.push(Element { key: name.into(), content: Content::Bucket(head) });
        Ok(())
    }
}
