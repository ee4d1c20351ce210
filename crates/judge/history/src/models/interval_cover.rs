//! Counts how many intervals cover each point, with removal of intervals, by square-root
//! decomposition.

use std::ops::Range;

/// The number of cells in a block of the square-root decomposition that counts interval coverage.
/// An update or a query takes O(`BLOCK_SIZE` + blocks) time.
const BLOCK_SIZE: usize = 256;

/// The number of intervals that cover each cell of a range of integers.
pub(super) struct IntervalCoverageCounts {
    counts: Vec<i32>,
    /// For each block of cells: an offset not yet added to their coverage counts, and their minimum
    /// and maximum count.
    blocks: Vec<[i32; 3]>,
}

impl IntervalCoverageCounts {
    pub(super) fn new(cells: usize, intervals: impl Iterator<Item = Range<usize>>) -> Self {
        let mut counts = vec![0; cells + 1];
        for interval in intervals {
            counts[interval.start] += 1;
            counts[interval.end] -= 1;
        }
        for at in 1..counts.len() {
            counts[at] += counts[at - 1];
        }
        let blocks = vec![[0; 3]; counts.len().div_ceil(BLOCK_SIZE)];
        let mut cover = Self { counts, blocks };
        (0..cover.blocks.len()).for_each(|block| cover.update_extremes(block));
        cover
    }

    fn cells(&self, block: usize) -> Range<usize> {
        block * BLOCK_SIZE..((block + 1) * BLOCK_SIZE).min(self.counts.len())
    }

    fn update_extremes(&mut self, block: usize) {
        let counts = &self.counts[self.cells(block)];
        let added = self.blocks[block][0];
        let [least, most] = [counts.iter().min(), counts.iter().max()];
        self.blocks[block] =
            [added, least.map_or(0, |it| it + added), most.map_or(0, |it| it + added)];
    }

    /// Removes an interval by decrementing the count of each of its cells.
    pub(super) fn remove(&mut self, interval: Range<usize>) {
        for block in interval.start / BLOCK_SIZE..interval.end.div_ceil(BLOCK_SIZE) {
            let cells = self.cells(block);
            if interval.start <= cells.start && cells.end <= interval.end {
                self.blocks[block].iter_mut().for_each(|count| *count -= 1);
            } else {
                let part = cells.start.max(interval.start)..cells.end.min(interval.end);
                self.counts[part].iter_mut().for_each(|count| *count -= 1);
                self.update_extremes(block);
            }
        }
    }

    /// Returns the first cell in `from..end` that some interval covers (if `covered`) or that none
    /// covers (if not), or else `end`.
    fn next(&self, from: usize, end: usize, covered: bool) -> usize {
        let mut at = from;
        while at < end {
            let block = at / BLOCK_SIZE;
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

    /// Returns the maximal subranges of `range` in which every cell is covered by some interval.
    pub(super) fn covered_ranges(&self, range: Range<usize>) -> Vec<Range<usize>> {
        let mut covered_ranges = Vec::new();
        let mut at = self.next(range.start, range.end, true);
        while at < range.end {
            let until = self.next(at, range.end, false);
            covered_ranges.push(at..until);
            at = self.next(until, range.end, true);
        }
        covered_ranges
    }
}
