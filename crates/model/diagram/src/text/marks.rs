//! The characters that a picture for the terminal is made of. Each is one column wide.

use crate::canvas::Ink;

/// What one kind of arrow is drawn with.
#[derive(Clone, Copy)]
pub(super) struct Shaft {
    pub(super) line: char,
    /// The mark of an arrow that passes a lifeline without stopping.
    pub(super) crossing: char,
    /// The mark of an arrow that reaches a process and goes on to the next.
    pub(super) branch_right: char,
    pub(super) branch_left: char,
    pub(super) ink: Ink,
}

const fn shaft(line: char, [crossing, right, left]: [char; 3], ink: Ink) -> Shaft {
    Shaft { line, crossing, branch_right: right, branch_left: left, ink }
}

pub(super) const LIFE: char = '│';
/// The lifeline of a process that is paused.
pub(super) const STILL: char = '╎';
pub(super) const RULE: char = '┄';
pub(super) const RULE_LIFE: char = '┼';
pub(super) const ORIGIN: char = '●';
pub(super) const RIGHT: char = '►';
pub(super) const LEFT: char = '◄';
pub(super) const LOST: char = '✗';
pub(super) const CRASH: char = '†';
pub(super) const FLIP: char = '↯';
pub(super) const EXPOSE: char = '‼';
pub(super) const UP: char = '▲';
pub(super) const PAUSE: char = '■';
pub(super) const CLOCK: char = '±';
pub(super) const TIMER: char = '◆';
pub(super) const CUT: char = '━';

pub(super) const AGAIN: Shaft = shaft('╌', ['┼', '├', '┤'], Ink::Faint);
pub(super) const HONEST: Shaft = shaft('─', ['┼', '├', '┤'], Ink::Plain);
pub(super) const LIE: Shaft = shaft('═', ['╪', '╞', '╡'], Ink::Lie);
pub(super) const FLIPPED: Shaft = shaft('≈', ['┼', '├', '┤'], Ink::Fault);
pub(super) const UNSENT: Shaft = shaft('╌', ['┼', '├', '┤'], Ink::Fault);
pub(super) const SILENT: Shaft = shaft('╌', ['┼', '├', '┤'], Ink::Lie);
