//! An exact solver for linear inequalities over non-negative rationals: the dual simplex method,
//! with Bland's rule against cycling (Chvátal 1983, chapter 10).
//!
//! It is exact because the counterexample just above a threshold has almost no slack, and the path
//! just below it has none. Of all solutions, it finds one with the least sum.

/// Says that the sum of the terms is at most a constant. A term is an unknown and its factor.
#[derive(Clone, Debug)]
pub(crate) struct Inequality {
    pub(crate) terms: Vec<(usize, i128)>,
    pub(crate) at_most: i128,
}

/// Gives one variable as `(cells[0] + cells[1] * first + ...) / denominator`, in the variables of
/// the columns, which are all 0.
#[derive(Clone)]
struct Row {
    variable: usize,
    denominator: i128,
    cells: Vec<i128>,
}

/// Inequalities with a solution. The variables are the unknowns, and then one slack for each row.
#[derive(Clone)]
pub(crate) struct Program {
    columns: Vec<usize>,
    rows: Vec<Row>,
    /// The sum of the unknowns. No cell of a column is negative.
    objective: Row,
}

fn greatest_divisor(mut a: i128, mut b: i128) -> i128 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a.abs()
}

impl Row {
    /// Adds `factor` times the value of another row. Returns `None` on overflow.
    fn add(&mut self, factor: i128, other: &Self) -> Option<()> {
        for (cell, added) in self.cells.iter_mut().zip(&other.cells) {
            if other.denominator != 1 {
                *cell = cell.checked_mul(other.denominator)?;
            }
            if *added != 0 {
                *cell = cell.checked_add(factor.checked_mul(*added)?)?;
            }
        }
        self.denominator = self.denominator.checked_mul(other.denominator)?;

        let mut divisor = self.denominator;
        for cell in &self.cells {
            if divisor == 1 {
                return Some(());
            }
            divisor = greatest_divisor(*cell, divisor);
        }
        self.cells.iter_mut().for_each(|cell| *cell /= divisor);
        self.denominator /= divisor;
        Some(())
    }
}

impl Program {
    pub(crate) fn new(unknowns: usize) -> Self {
        let mut cells = vec![1; unknowns + 1];
        cells[0] = 0;
        let objective = Row { variable: usize::MAX, denominator: 1, cells };
        Self { columns: (0..unknowns).collect(), rows: Vec::new(), objective }
    }

    /// Adds all of these inequalities, or else none. Returns false if they leave no solution, or if
    /// a number overflows.
    pub(crate) fn add(&mut self, inequalities: &[Inequality]) -> bool {
        if inequalities.is_empty() {
            return true;
        }

        let mut extended = self.clone();
        let is_solved = inequalities
            .iter()
            .try_for_each(|it| extended.push(it))
            .and_then(|()| extended.solve());
        if is_solved.is_some() {
            *self = extended;
        }
        is_solved.is_some()
    }

    /// Returns the value of an unknown, rounded down.
    pub(crate) fn value(&self, unknown: usize) -> i128 {
        let row = self.rows.iter().find(|row| row.variable == unknown);
        row.map_or(0, |row| row.cells[0] / row.denominator)
    }

    fn push(&mut self, inequality: &Inequality) -> Option<()> {
        let variable = self.columns.len() + self.rows.len();
        let mut slack = Row { variable, denominator: 1, cells: vec![0; self.columns.len() + 1] };
        slack.cells[0] = inequality.at_most;

        for &(unknown, factor) in &inequality.terms {
            let factor = factor.checked_mul(-slack.denominator)?;
            match self.columns.iter().position(|column| *column == unknown) {
                Some(column) => {
                    slack.cells[column + 1] = slack.cells[column + 1].checked_add(factor)?
                }
                None => slack.add(factor, self.rows.iter().find(|row| row.variable == unknown)?)?,
            }
        }
        self.rows.push(slack);
        Some(())
    }

    fn solve(&mut self) -> Option<()> {
        loop {
            let negative = self.rows.iter().enumerate().filter(|(_, row)| row.cells[0] < 0);
            let Some((index, row)) = negative.min_by_key(|(_, row)| row.variable) else {
                return Some(());
            };

            // The column that raises this row at the least cost. If none does, nothing can.
            let mut best: Option<usize> = None;
            for cell in (1..row.cells.len()).filter(|cell| row.cells[*cell] > 0) {
                let Some(known) = best else {
                    best = Some(cell);
                    continue;
                };
                let costs = &self.objective.cells;
                let cost = costs[cell].checked_mul(row.cells[known])?;
                let known_cost = costs[known].checked_mul(row.cells[cell])?;
                if (cost, self.columns[cell - 1]) < (known_cost, self.columns[known - 1]) {
                    best = Some(cell);
                }
            }
            self.pivot(index, best?)?;
        }
    }

    /// Exchanges the variable of a row with that of the column which has this cell.
    fn pivot(&mut self, index: usize, cell: usize) -> Option<()> {
        let row = &mut self.rows[index];
        let factor = row.cells[cell];
        row.cells.iter_mut().for_each(|cell| *cell = -*cell);
        row.cells[cell] = std::mem::replace(&mut row.denominator, factor);
        std::mem::swap(&mut row.variable, &mut self.columns[cell - 1]);

        let solved = row.clone();
        for other in self.rows.iter_mut().chain([&mut self.objective]) {
            if other.variable != solved.variable && other.cells[cell] != 0 {
                let factor = std::mem::take(&mut other.cells[cell]);
                other.add(factor, &solved)?;
            }
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Inequality, Program};

    fn at_most(x: i128, y: i128, constant: i128) -> Inequality {
        Inequality { terms: vec![(0, x), (1, y)], at_most: constant }
    }

    #[test]
    fn the_only_solution_is_found_and_one_just_beside_it_is_not() {
        let mut program = Program::new(2);
        assert!(program.add(&[at_most(-3, -7, -5_800), at_most(5, -2, 700)]));

        assert!(!program.add(&[at_most(-1, 0, -404), at_most(0, 1, 659)]));
        assert!(program.add(&[at_most(-1, 0, -404), at_most(0, 1, 660)]));
        assert_eq!([program.value(0), program.value(1)], [404, 660]);
    }
}
