//! Encodes bbolt pages, and decodes meta pages.

/// The page size of the bbolt files that this crate writes, in bytes.
pub(super) const PAGE_BYTES: usize = 4096;
/// The sizes, in bytes, of a bbolt page's header and of one of its elements without key and value.
pub(super) const PAGE_HEADER_BYTES: usize = 16;
pub(super) const ELEMENT_BYTES: usize = 16;

/// The flags in a bbolt page header that give the page's type.
pub(super) const BRANCH: u16 = 0x01;
pub(super) const LEAF: u16 = 0x02;
pub(super) const META: u16 = 0x04;
pub(super) const FREE_LIST: u16 = 0x10;

/// The magic number and format version that start a bbolt meta page's body.
const MAGIC: u32 = 0xed0c_daed;
const VERSION: u32 = 2;
/// The number of bytes of a bbolt meta page's body that its checksum covers.
const META_HASHED_BYTES: usize = 56;

/// The data that a key on a bbolt page maps to: a value, a nested bucket or a child page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum PageElementContent {
    /// The value that a key on a bbolt leaf page maps to.
    Value(Vec<u8>),
    /// A bbolt bucket's header, followed by its only page if it is stored inline.
    Bucket(Vec<u8>),
    /// The number of the child page that holds the keys from this one on.
    Child(u64),
}

/// An entry of a bbolt leaf or branch page: a key and what it maps to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PageElement {
    pub(super) key: Vec<u8>,
    pub(super) content: PageElementContent,
}

impl PageElement {
    /// Returns the bytes that the element occupies on a page.
    pub(super) fn size(&self) -> usize {
        let content = match &self.content {
            PageElementContent::Value(bytes) | PageElementContent::Bucket(bytes) => bytes.len(),
            PageElementContent::Child(_) => 0,
        };
        ELEMENT_BYTES + self.key.len() + content
    }
}

/// Encodes a leaf or branch page with these elements, without trailing padding.
pub(super) fn page(number: u64, elements: &[PageElement]) -> Vec<u8> {
    let is_child = |one: &PageElement| matches!(one.content, PageElementContent::Child(_));
    let kind = if elements.first().is_some_and(is_child) { BRANCH } else { LEAF };
    let size = PAGE_HEADER_BYTES + elements.iter().map(PageElement::size).sum::<usize>();
    let mut out = Vec::with_capacity(size.next_multiple_of(PAGE_BYTES));
    put_header(&mut out, (number, kind), elements.len(), size);
    let mut keys = PAGE_HEADER_BYTES + ELEMENT_BYTES * elements.len();
    for one in elements {
        let (offset, key) = ((keys - out.len()) as u32, one.key.len() as u32);
        match &one.content {
            PageElementContent::Child(page) => {
                out.extend([offset, key].map(u32::to_le_bytes).as_flattened());
                out.extend(page.to_le_bytes());
            }
            PageElementContent::Value(bytes) | PageElementContent::Bucket(bytes) => {
                let bucket = u32::from(matches!(one.content, PageElementContent::Bucket(_)));
                let fields = [bucket, offset, key, bytes.len() as u32];
                out.extend(fields.map(u32::to_le_bytes).as_flattened());
            }
        }
        keys += one.size() - ELEMENT_BYTES;
    }
    for one in elements {
        out.extend(&one.key);
        if let PageElementContent::Value(bytes) | PageElementContent::Bucket(bytes) = &one.content {
            out.extend(bytes);
        }
    }
    out
}

fn put_header(out: &mut Vec<u8>, (number, kind): (u64, u16), elements: usize, size: usize) {
    out.extend(number.to_le_bytes());
    out.extend(kind.to_le_bytes());
    out.extend((elements as u16).to_le_bytes());
    out.extend((size.div_ceil(PAGE_BYTES) as u32 - 1).to_le_bytes());
}

/// Returns true if a file that begins with these bytes is a database of bbolt, as a backup is.
pub fn begins_database(start: &[u8]) -> bool {
    start.get(PAGE_HEADER_BYTES..).is_some_and(|meta| meta.starts_with(&MAGIC.to_le_bytes()))
}

/// The fields of a bbolt meta page.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct MetaPage {
    pub(super) page_size: u32,
    /// The number of the root page of bbolt's root bucket, which contains all other buckets.
    pub(super) root: u64,
    pub(super) free_list: u64,
    pub(super) pages: u64,
    pub(super) transaction: u64,
}

impl MetaPage {
    /// Encodes the meta page as page `number`.
    pub(super) fn page(&self, number: u64) -> Vec<u8> {
        let mut out = Vec::with_capacity(PAGE_BYTES);
        put_header(&mut out, (number, META), 0, PAGE_BYTES);
        out.extend([MAGIC, VERSION, self.page_size, 0].map(u32::to_le_bytes).as_flattened());
        let Self { root, free_list, pages, transaction, .. } = *self;
        let fields = [root, 0, free_list, pages, transaction];
        out.extend(fields.map(u64::to_le_bytes).as_flattened());
        out.extend(fnv(&out[PAGE_HEADER_BYTES..]).to_le_bytes());
        out
    }

    /// Decodes a meta page. Returns `None` if its magic, version or checksum is wrong.
    pub(super) fn read(page: &[u8]) -> Option<Self> {
        let (hashed, rest) = page.get(PAGE_HEADER_BYTES..)?.split_at_checked(META_HASHED_BYTES)?;
        let u32_at = |at: usize| hashed.get(at..)?.first_chunk().copied().map(u32::from_le_bytes);
        let u64_at = |at: usize| hashed.get(at..)?.first_chunk().copied().map(u64::from_le_bytes);
        let is_valid = u32_at(0)? == MAGIC
            && u32_at(4)? == VERSION
            && *rest.first_chunk()? == fnv(hashed).to_le_bytes();
        is_valid.then_some(Self {
            page_size: u32_at(8)?,
            root: u64_at(16)?,
            free_list: u64_at(32)?,
            pages: u64_at(40)?,
            transaction: u64_at(48)?,
        })
    }
}

/// Returns the 64-bit FNV-1a hash.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
