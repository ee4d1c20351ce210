//! Intervals that cover a line, each of which can be taken away again.

use std::ops::Range;

/// The number of cells that are looked at as one. A change and a search take about as many steps as
/// there are cells in a block, and blocks.
const BLOCK: usize = 256;

/// For each cell of a line, the number of intervals over it.
pub(super) struct Cover {
    counts: Vec<i32>,
    /// For each block: what is to be added to its cells, and their least and greatest count.
    blocks: Vec<[i32; 3]>,
}

impl Cover {
    pub(super) fn new(cells: usize, intervals: impl Iterator<Item = Range<usize>>) -> Self {
        let mut counts = vec![0; cells + 1];
        for interval in intervals {
            counts[interval.start] += 1;
            counts[interval.end] -= 1;
        }
        for at in 1..counts.len() {
            counts[at] += counts[at - 1];
        }
        let blocks = vec![[0; 3]; counts.len().div_ceil(BLOCK)];
        let mut cover = Self { counts, blocks };
        (0..cover.blocks.len()).for_each(|block| cover.measure(block));
        cover
    }

    fn cells(&self, block: usize) -> Range<usize> {
        block * BLOCK..((block + 1) * BLOCK).min(self.counts.len())
    }

    fn measure(&mut self, block: usize) {
        let counts = &self.counts[self.cells(block)];
        let added = self.blocks[block][0];
        let [least, most] = [counts.iter().min(), counts.iter().max()];
        self.blocks[block] =
            [added, least.map_or(0, |it| it + added), most.map_or(0, |it| it + added)];
    }

    /// Takes an interval away.
    pub(super) fn remove(&mut self, interval: Range<usize>) {
        for block in interval.start / BLOCK..interval.end.div_ceil(BLOCK) {
            let cells = self.cells(block);
            if interval.start <= cells.start && cells.end <= interval.end {
                self.blocks[block].iter_mut().for_each(|count| *count -= 1);
            } else {
                let part = cells.start.max(interval.start)..cells.end.min(interval.end);
                self.counts[part].iter_mut().for_each(|count| *count -= 1);
                self.measure(block);
            }
        }
    }

    /// The first cell from `from` on that is covered, or not; or the end.
    fn next(&self, from: usize, end: usize, covered: bool) -> usize {
        let mut at = from;
        while at < end {
            let block = at / BLOCK;
            let [added, least, most] = self.blocks[block];
            let cells = self.cells(block);
            let possible = if covered { most > 0 } else { least == 0 };
            if possible
                && let Some(found) =
                    (at..cells.end).find(|cell| (self.counts[*cell] + added > 0) == covered)
            {
                return found.min(end);
            }
            at = cells.end;
        }
        end
    }

    /// The longest parts of a range that are covered throughout.
    pub(super) fn parts(&self, range: Range<usize>) -> Vec<Range<usize>> {
        let mut parts = Vec::new();
        let mut at = self.next(range.start, range.end, true);
        while at < range.end {
            let until = self.next(at, range.end, false);
            parts.push(at..until);
            at = self.next(until, range.end, true);
        }
        parts
    }
}
