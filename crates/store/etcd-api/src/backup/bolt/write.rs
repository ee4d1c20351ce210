//! Writes a bbolt file sequentially, in bounded memory.

use std::io::{self, Seek, SeekFrom, Write};

use super::page::{
    FREE_LIST, MetaPage, PAGE_BYTES, PAGE_HEADER_BYTES, PageElement, PageElementContent, page,
};

/// The number of the first bbolt page for bucket data, after the two meta pages and the free list.
const FIRST_DATA_PAGE: u64 = 3;
const FREE_LIST_PAGE: u64 = 2;
/// The size up to which a bucket's only page is stored inline in the root bucket.
const INLINE_BYTES_MAX: usize = PAGE_BYTES / 4;

/// Writes a bbolt file, one bucket after another.
pub(crate) struct BoltWriter<W> {
    to: W,
    /// The number of the next page to be written to the bbolt file.
    next: u64,
    buckets: Vec<PageElement>,
}

impl<W: Write + Seek> BoltWriter<W> {
    /// Starts writing a bbolt file with no buckets. It is valid only after [`BoltWriter::finish`].
    pub(crate) fn new(mut to: W) -> io::Result<Self> {
        to.seek(SeekFrom::Start(FIRST_DATA_PAGE * PAGE_BYTES as u64))?;
        Ok(Self { to, next: FIRST_DATA_PAGE, buckets: Vec::new() })
    }

    /// Starts a new bucket in the bbolt file, and returns the writer for its entries.
    pub(crate) fn bucket(&mut self) -> BucketWriter<'_, W> {
        BucketWriter { file: self, levels: vec![Vec::new()] }
    }

    fn write(&mut self, elements: &[PageElement]) -> io::Result<u64> {
        let number = self.next;
        let bytes = page(number, elements);
        self.next += bytes.len().div_ceil(PAGE_BYTES) as u64;
        self.put(bytes)?;
        Ok(number)
    }

    /// Writes a page, padded with zeros to a multiple of the page size.
    fn put(&mut self, mut page: Vec<u8>) -> io::Result<()> {
        page.resize(page.len().next_multiple_of(PAGE_BYTES), 0);
        self.to.write_all(&page)
    }

    /// Writes the root bucket, the meta pages and the free list.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        let mut buckets = std::mem::take(&mut self.buckets);
        buckets.sort_by(|a, b| a.key.cmp(&b.key));
        let mut all = self.bucket();
        buckets.into_iter().try_for_each(|one| all.push(0, one))?;
        let root = all.close()?;
        let root = self.write(&root)?;
        let (page_size, free_list, pages) = (PAGE_BYTES as u32, FREE_LIST_PAGE, self.next);
        self.to.seek(SeekFrom::Start(0))?;
        for transaction in [0, 1] {
            let meta = MetaPage { page_size, root, free_list, pages, transaction };
            self.put(meta.page(transaction))?;
        }
        let mut free = page(FREE_LIST_PAGE, &[]);
        free[8..10].copy_from_slice(&FREE_LIST.to_le_bytes());
        self.put(free)?;
        self.to.flush()
    }
}

/// Builds the B+ tree of one bucket bottom-up from sorted keys.
pub(crate) struct BucketWriter<'w, W> {
    file: &'w mut BoltWriter<W>,
    /// The partially filled page of each level of the bucket's B+ tree, from the leaves up.
    levels: Vec<Vec<PageElement>>,
}

impl<W: Write + Seek> BucketWriter<'_, W> {
    /// Appends a key-value pair to the bbolt bucket. The key must be greater than all previous
    /// ones.
    pub(crate) fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> io::Result<()> {
        self.push(0, PageElement { key, content: PageElementContent::Value(value) })
    }

    fn push(&mut self, level: usize, element: PageElement) -> io::Result<()> {
        if level == self.levels.len() {
            self.levels.push(Vec::new());
        }
        let page = &mut self.levels[level];
        page.push(element);
        let size = PAGE_HEADER_BYTES + page.iter().map(PageElement::size).sum::<usize>();
        // bbolt panics if it changes a branch with one child.
        let min_elements = if level == 0 { 1 } else { 2 };
        if size <= PAGE_BYTES || page.len() < 2 * min_elements {
            return Ok(());
        }
        let rest = page.split_off(page.len() - min_elements);
        let full = std::mem::replace(page, rest);
        self.write(level, full)
    }

    /// Writes a page of the bucket's B+ tree and adds a reference to it to the level above.
    fn write(&mut self, level: usize, page: Vec<PageElement>) -> io::Result<()> {
        let number = self.file.write(&page)?;
        let Some(first) = page.into_iter().next() else { return Ok(()) };
        self.push(
            level + 1,
            PageElement { key: first.key, content: PageElementContent::Child(number) },
        )
    }

    /// Writes the remaining pages of the bucket's B+ tree except the root, whose elements it
    /// returns.
    fn close(mut self) -> io::Result<Vec<PageElement>> {
        let mut level = 0;
        while level + 1 < self.levels.len() {
            let page = std::mem::take(&mut self.levels[level]);
            self.write(level, page)?;
            level += 1;
        }
        Ok(self.levels.pop().unwrap_or_default())
    }

    /// Finishes the bucket and registers it under `name`, which must be unique.
    pub(crate) fn finish(self, name: &str) -> io::Result<()> {
        let Self { file, levels } = self;
        let root = BucketWriter { file: &mut *file, levels }.close()?;
        let inline = page(0, &root);
        let is_inline = inline.len() <= INLINE_BYTES_MAX
            && root.iter().all(|one| matches!(one.content, PageElementContent::Value(_)));
        let number = if is_inline { 0 } else { file.write(&root)? };
        let mut head = [number, 0].map(u64::to_le_bytes).as_flattened().to_vec();
        if is_inline {
            head.extend(inline);
        }
        file.buckets
            .push(PageElement { key: name.into(), content: PageElementContent::Bucket(head) });
        Ok(())
    }
}
