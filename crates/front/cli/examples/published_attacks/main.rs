//! Two published Byzantine protocols whose safety was later refuted, written against the public
//! traits only.
//!
//! `cargo run --example published_attacks -- check fast-hotstuff` checks one of them. The other is
//! `hbft`.

mod fast_hotstuff;
mod hbft;

use std::process::ExitCode;

use quorate::prelude::*;

/// Returns the leader of a view. Views are numbered from 1, and leaders rotate.
fn leader(view: u32, setup: &Setup) -> Process {
    let turns = u32::from(setup.special.0) + view.saturating_sub(1);
    Process((turns % u32::from(setup.group.n)) as u16)
}

/// Returns the size of a Byzantine quorum: more than (n+f)/2, which is 2f+1 if n = 3f+1.
fn quorum(group: Group) -> usize {
    (group.size() + usize::from(group.f)) / 2 + 1
}

fn main() -> ExitCode {
    quorate_cli::program().protocol::<fast_hotstuff::FastHotStuff>().protocol::<hbft::Hbft>().run()
}

#[test]
#[ignore = "slow: a plain check of a Byzantine protocol"]
fn the_attack_on_fast_hotstuff_is_found_without_options() -> quorate::Result<()> {
    protocol::<fast_hotstuff::FastHotStuff>()
        .check(&Question::default())?
        .assert_violated("agreement");
    Ok(())
}

#[test]
#[ignore = "slow: a plain check of a Byzantine protocol"]
fn the_attack_on_hbft_is_found_without_options() -> quorate::Result<()> {
    protocol::<hbft::Hbft>().check(&Question::default())?.assert_violated("agreement");
    Ok(())
}
