//! The characters used in terminal diagrams. Each is one column wide.

use crate::canvas::TextStyle;

/// The characters and style for one kind of message arrow.
#[derive(Clone, Copy)]
pub(super) struct ArrowStyle {
    pub(super) line: char,
    /// The character where an arrow crosses the lifeline of a process that is not a receiver.
    pub(super) crossing: char,
    /// The character where an arrow reaches a receiver and continues to the next.
    pub(super) branch_right: char,
    pub(super) branch_left: char,
    pub(super) ink: TextStyle,
}

const fn arrow_style(line: char, [crossing, right, left]: [char; 3], ink: TextStyle) -> ArrowStyle {
    ArrowStyle { line, crossing, branch_right: right, branch_left: left, ink }
}

pub(super) const LIFELINE: char = '│';
pub(super) const PAUSED_LIFELINE: char = '╎';
pub(super) const WIRE: char = '┊';
pub(super) const PAUSE_BAR: char = '░';
pub(super) const FLAG_BAR: char = '█';
pub(super) const DEADLINE_BAR: char = '║';
pub(super) const RULE: char = '┄';
pub(super) const RULE_CROSSING: char = '┼';
pub(super) const ORIGIN: char = '●';
pub(super) const RIGHT: char = '►';
pub(super) const LEFT: char = '◄';
pub(super) const LOST: char = '✗';
pub(super) const CRASH: char = '†';
pub(super) const FLIP: char = '↯';
pub(super) const EXPOSE: char = '‼';
pub(super) const RESTART: char = '▲';
pub(super) const PAUSE: char = '■';
pub(super) const CLOCK: char = '±';
pub(super) const TIMER: char = '◆';
pub(super) const GAP: char = '…';
pub(super) const CUT: char = '━';

pub(super) const DUPLICATE: ArrowStyle = arrow_style('╌', ['┼', '├', '┤'], TextStyle::Faint);
pub(super) const HONEST: ArrowStyle = arrow_style('─', ['┼', '├', '┤'], TextStyle::Plain);
pub(super) const LIE: ArrowStyle = arrow_style('═', ['╪', '╞', '╡'], TextStyle::Lie);
pub(super) const FLIPPED: ArrowStyle = arrow_style('≈', ['┼', '├', '┤'], TextStyle::Fault);
pub(super) const UNSENT: ArrowStyle = arrow_style('╌', ['┼', '├', '┤'], TextStyle::Fault);
pub(super) const SILENT: ArrowStyle = arrow_style('╌', ['┼', '├', '┤'], TextStyle::Lie);
