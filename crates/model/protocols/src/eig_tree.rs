//! The exponential information gathering (EIG) tree: paths of distinct processes, with a value for
//! each.
//!
//! The path x·j holds the value that j reported for the path x. The values of all paths of one
//! length form a level: a flat array in path order, in which the children of a path are adjacent.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Coded, Data, DecodeError, Domain, Group, LieSpace, Process, Reader, Reflect, Renamed,
    Renaming, Value, Writer, marked_text,
};

/// The maximum number of values that all processes together may hold for one level of their
/// exponential information gathering (EIG) trees.
const VALUES_MAX: u64 = 1 << 27;

/// The paths that label one level of an EIG tree: all sequences of distinct processes of one
/// length, in lexicographic order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub(crate) struct EigPaths {
    n: u16,
    /// The process (the commander) at which every relay path begins, if there is one.
    root: Option<Process>,
    /// A process that is excluded from all relay paths, because it needs no report of its own
    /// messages.
    without: Option<Process>,
    length: u16,
}

impl Coded for EigPaths {
    fn encode(&self, to: &mut Writer<'_>) {
        (self.root, self.without, self.length).encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (root, without, length) = Coded::decode(from)?;
        let n = from.n();
        if length <= n { Ok(Self { n, root, without, length }) } else { Err(DecodeError) }
    }
}

impl EigPaths {
    pub(crate) fn new(n: u16, root: Option<Process>, length: u16) -> Self {
        Self { n, root, without: None, length }
    }

    /// Returns the subset of these EIG tree paths that do not contain the process `absent`.
    pub(crate) fn without(self, absent: Process) -> Self {
        Self { without: Some(absent), ..self }
    }

    /// Returns the number of children that each path of length `length` has in the EIG tree.
    pub(crate) fn branching(self, length: u16) -> usize {
        self.split(length, u16::from(self.without.is_some()))
    }

    fn split(self, length: u16, absent: u16) -> usize {
        if length == 0 && self.root.is_some() {
            return usize::from(self.root != self.without);
        }
        usize::from(self.n.saturating_sub(absent).saturating_sub(length))
    }

    /// Returns the number of relay paths in this level of the EIG tree.
    pub(crate) fn count(self) -> u64 {
        self.product(u16::from(self.without.is_some()))
    }

    /// Returns the number of relay paths in this set that do not contain the process `to`.
    pub(crate) fn count_avoiding(self, to: Process) -> u64 {
        match self.root {
            _ if self.without == Some(to) => self.count(),
            Some(root) if root == to && self.length > 0 => 0,
            _ => self.product(u16::from(self.without.is_some()) + 1),
        }
    }

    fn product(self, absent: u16) -> u64 {
        let lengths = 0..self.length;
        lengths.fold(1, |all, length| all.saturating_mul(self.split(length, absent) as u64))
    }

    /// Returns the index of `path` in the lexicographic order of this level's relay paths.
    pub(crate) fn rank(self, path: &[Process]) -> usize {
        let mut rank = 0usize;
        for (at, process) in path.iter().enumerate() {
            let split = self.branching(at as u16);
            let smaller = |p: &&Process| *p < process;
            let digit = match at {
                0 if self.root.is_some() => 0,
                _ => {
                    let before = path[..at].iter().chain(&self.without).filter(smaller).count();
                    process.index().saturating_sub(before)
                }
            };
            rank = rank.saturating_mul(split).saturating_add(digit);
        }
        rank
    }

    /// Returns the processes that can extend `path`, in ascending order.
    fn next(self, path: &[Process]) -> impl Iterator<Item = Process> + '_ {
        let fixed = self.root.filter(|_| path.is_empty());
        (0..self.n).map(Process).filter(move |p| {
            fixed.is_none_or(|root| root == *p) && self.without != Some(*p) && !path.contains(p)
        })
    }

    /// Formats the values of an EIG tree level with their paths for traces, as in `p0·p2 attack`.
    pub(crate) fn labelled(self, level: &[Value]) -> String {
        let mut values = level.iter();
        let mut all: Vec<String> = Vec::new();
        self.for_each(&mut |path| {
            let path: Vec<String> = path.iter().map(Process::to_string).collect();
            let value = values.next().map(|value| marked_text(value)).unwrap_or_default();
            all.push(format!("{} {value}", path.join("·")));
        });
        all.join(", ")
    }

    /// Calls the closure with every relay path in this set, in lexicographic order.
    pub(crate) fn for_each(self, for_each: &mut impl FnMut(&[Process])) {
        self.descend(&mut Vec::with_capacity(usize::from(self.length)), for_each);
    }

    fn descend(self, path: &mut Vec<Process>, each: &mut impl FnMut(&[Process])) {
        if path.len() == usize::from(self.length) {
            return each(path);
        }
        for at in 0..self.n {
            let next = Process(at);
            let fits = if path.is_empty() && self.root.is_some() {
                self.root == Some(next)
            } else {
                !path.contains(&next)
            };
            if fits && self.without != Some(next) {
                path.push(next);
                self.descend(path, each);
                path.pop();
            }
        }
    }

    /// Builds the values of the next EIG tree level: `value_of(x, j)` for every path x and every
    /// process j that can extend x.
    pub(crate) fn next_level(
        self,
        value_of: impl Fn(&[Process], Process) -> Value,
    ) -> Arc<[Value]> {
        let mut level = Vec::new();
        self.for_each(&mut |path| level.extend(self.next(path).map(|j| value_of(path, j))));
        level.into()
    }
}

/// Returns the maximum depth of an EIG tree: the longest path length for which no process repeats
/// and a level fits in memory.
pub(crate) fn max_depth(n: u16, root: Option<Process>) -> u16 {
    let longest = n - u16::from(root.is_some() && n > 0);
    (0..longest).take_while(|length| fits(n, root, length + 1, 1)).count() as u16
}

fn fits(n: u16, root: Option<Process>, length: u16, trees: u64) -> bool {
    let one = EigPaths::new(n, root, length).count();
    one.saturating_mul(u64::from(n)).saturating_mul(trees) <= VALUES_MAX
}

/// Returns an error if `trees` EIG trees per process would not fit in memory.
pub(crate) fn check_tree_size(
    group: Group,
    root: Option<Process>,
    trees: u64,
) -> Result<(), String> {
    let longest = group.n - u16::from(root.is_some() && group.n > 0);
    let rounds = group.f.saturating_add(1).min(longest);
    if fits(group.n, root, rounds, trees) {
        return Ok(());
    }
    Err(format!(
        "with n = {} and f = {} the tree of relayed values does not fit in memory; use a smaller \
            f, or phase-king, which sends single values",
        group.n, group.f
    ))
}

/// One level of an EIG tree as a process sends it: a value for each path of one length that does
/// not contain that process.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed))]
pub(crate) struct EigTreeLevel {
    pub(crate) paths: EigPaths,
    pub(crate) values: Arc<[Value]>,
}

impl EigTreeLevel {
    /// Returns the value for `path`, indexed by `paths`. A missing or invalid value reads as the
    /// default.
    pub(crate) fn value(&self, paths: EigPaths, path: &[Process], domain: Domain) -> Value {
        let value = self.values.get(paths.rank(path)).copied();
        value.filter(|value| domain.contains(*value)).unwrap_or(Value::DEFAULT)
    }

    /// Formats an EIG tree level as a message label: a single value alone, and several values with
    /// their paths, as in `p1:0 p2:1`.
    pub(crate) fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        if let [value] = &*self.values {
            return name(*value);
        }
        let mut items = Vec::new();
        self.paths.for_each(&mut |path| {
            let names: Vec<String> = path.iter().map(|p| format!("{p}")).collect();
            if let Some(value) = self.values.get(items.len()) {
                items.push(format!("{}:{}", names.join("."), name(*value)));
            }
        });
        items.join(" ")
    }
}

impl Renamed for EigTreeLevel {
    fn rename(&mut self, by: &Renaming) {
        self.values.rename(by);
    }
}

impl Bits for EigTreeLevel {
    fn bits(&self, domain: Domain) -> u32 {
        self.values.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.values.flip(bit, domain);
    }
}

/// Returns the EIG tree levels that a Byzantine process may send: any value at each path for which
/// `matters` is true, and the default elsewhere. There are no lies if no path matters.
pub(crate) fn level_lies<'a, M: Clone + 'a>(
    paths: EigPaths,
    domain: Domain,
    matters: impl Fn(&[Process]) -> bool,
    wrap: impl Fn(EigTreeLevel) -> M + 'a,
) -> LieSpace<'a, M> {
    let (mut indices, mut all) = (Vec::new(), 0usize);
    paths.for_each(&mut |path| {
        if matters(path) {
            indices.push(all);
        }
        all += 1;
    });
    if indices.is_empty() {
        return LieSpace::none();
    }
    let digits = indices.iter().map(|_| u32::from(domain.size)).collect();
    LieSpace::mixed_radix(digits, move |lie_index| {
        let mut values = alloc::vec![Value::DEFAULT; all];
        for (index, digit) in indices.iter().zip(lie_index) {
            values[*index] = Value(*digit as u16);
        }
        wrap(EigTreeLevel { paths, values: values.into() })
    })
    .with_silence()
}
