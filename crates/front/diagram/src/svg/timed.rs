//! Draws the SVG diagram of a timed run: a time axis from left to right, and a slanted arrow from
//! the send to the arrival of each message.

mod background_and_lifelines;
mod layout;
mod leases;
mod message_arrows;
mod paint;
mod partitions;
mod time_scale;

pub(super) use layout::TimedLayout;
pub(super) use paint::diagram;
