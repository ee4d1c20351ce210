//! Pages as bytes.

/// The size of a page that is written here.
pub(super) const PAGE: usize = 4096;
/// The size of the head of a page, and of each element before its key.
pub(super) const HEAD: usize = 16;
pub(super) const ELEMENT: usize = 16;

/// The kinds of pages.
pub(super) const BRANCH: u16 = 0x01;
pub(super) const LEAF: u16 = 0x02;
pub(super) const META: u16 = 0x04;
pub(super) const FREE_LIST: u16 = 0x10;

/// The first bytes of a meta page after its head, and the version of the format.
const MAGIC: u32 = 0xed0c_daed;
const VERSION: u32 = 2;
/// The number of bytes of it that are hashed.
const HASHED: usize = 56;

/// The part of an element after its key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Content {
    /// A value.
    Value(Vec<u8>),
    /// The head of a bucket, with the bucket itself if it is small.
    Bucket(Vec<u8>),
    /// The page on which keys from this one on are.
    Child(u64),
}

/// An element of a page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Element {
    pub(super) key: Vec<u8>,
    pub(super) content: Content,
}

impl Element {
    /// The number of bytes that it takes.
    pub(super) fn size(&self) -> usize {
        let content = match &self.content {
            Content::Value(bytes) | Content::Bucket(bytes) => bytes.len(),
            Content::Child(_) => 0,
        };
        ELEMENT + self.key.len() + content
    }
}

/// The bytes of a page with these elements, without unused ones at its end.
pub(super) fn page(number: u64, elements: &[Element]) -> Vec<u8> {
    let branches = |one: &Element| matches!(one.content, Content::Child(_));
    let kind = if elements.first().is_some_and(branches) { BRANCH } else { LEAF };
    let size = HEAD + elements.iter().map(Element::size).sum::<usize>();
    let mut out = Vec::with_capacity(size.next_multiple_of(PAGE));
    put_head(&mut out, (number, kind), elements.len(), size);
    let mut keys = HEAD + ELEMENT * elements.len();
    for one in elements {
        let (place, key) = ((keys - out.len()) as u32, one.key.len() as u32);
        match &one.content {
            Content::Child(page) => {
                out.extend([place, key].map(u32::to_le_bytes).as_flattened());
                out.extend(page.to_le_bytes());
            }
            Content::Value(bytes) | Content::Bucket(bytes) => {
                let bucket = u32::from(matches!(one.content, Content::Bucket(_)));
                let words = [bucket, place, key, bytes.len() as u32];
                out.extend(words.map(u32::to_le_bytes).as_flattened());
            }
        }
        keys += one.size() - ELEMENT;
    }
    for one in elements {
        out.extend(&one.key);
        if let Content::Value(bytes) | Content::Bucket(bytes) = &one.content {
            out.extend(bytes);
        }
    }
    out
}

fn put_head(out: &mut Vec<u8>, (number, kind): (u64, u16), elements: usize, size: usize) {
    out.extend(number.to_le_bytes());
    out.extend(kind.to_le_bytes());
    out.extend((elements as u16).to_le_bytes());
    out.extend((size.div_ceil(PAGE) as u32 - 1).to_le_bytes());
}

/// The content of a meta page that counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Meta {
    pub(super) page_size: u32,
    /// The root page of the bucket of all buckets.
    pub(super) root: u64,
    pub(super) free_list: u64,
    pub(super) pages: u64,
    pub(super) transaction: u64,
}

impl Meta {
    /// The page with this number.
    pub(super) fn page(&self, number: u64) -> Vec<u8> {
        let mut out = Vec::with_capacity(PAGE);
        put_head(&mut out, (number, META), 0, PAGE);
        out.extend([MAGIC, VERSION, self.page_size, 0].map(u32::to_le_bytes).as_flattened());
        let Self { root, free_list, pages, transaction, .. } = *self;
        let words = [root, 0, free_list, pages, transaction];
        out.extend(words.map(u64::to_le_bytes).as_flattened());
        out.extend(fnv(&out[HEAD..]).to_le_bytes());
        out
    }

    /// The content of a page; `None` if it is no whole meta page.
    pub(super) fn read(page: &[u8]) -> Option<Self> {
        let (hashed, rest) = page.get(HEAD..)?.split_at_checked(HASHED)?;
        let small = |at: usize| hashed.get(at..)?.first_chunk().copied().map(u32::from_le_bytes);
        let large = |at: usize| hashed.get(at..)?.first_chunk().copied().map(u64::from_le_bytes);
        let right = small(0)? == MAGIC
            && small(4)? == VERSION
            && *rest.first_chunk()? == fnv(hashed).to_le_bytes();
        right.then_some(Self {
            page_size: small(8)?,
            root: large(16)?,
            free_list: large(32)?,
            pages: large(40)?,
            transaction: large(48)?,
        })
    }
}

/// FNV-1a with 64 bits.
fn fnv(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
