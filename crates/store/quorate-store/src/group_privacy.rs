//! Closes the folder of a group to other users, also one that was made or copied with wider rights.

use std::io;
use std::path::Path;

use quorate_server::{MEMBER_SLOTS_MAX, holds_only, make_data_private};
use quorate_wal::private_files::{restrict, restrict_with_files};

use crate::new_group::{CERTIFICATES, SIGNING_KEYS};

/// Takes all rights to the files of the group in `folder` from other users. The folder itself keeps
/// its mode if it also has files of the user.
///
/// # Errors
/// The first mode that cannot be changed. The others are changed all the same.
pub(super) fn make_group_private(folder: &Path) -> io::Result<()> {
    let (mut outcome, mut ours) = (Ok(()), Vec::new());

    for process in (0..MEMBER_SLOTS_MAX).flat_map(|at| [format!("p{at}"), format!("p{at}-twin")]) {
        // A member that was replaced may have no configuration, but its folder still has the data.
        let marks = [format!("{process}.toml"), format!("{process}/log/lock")];
        if !marks.iter().any(|mark| folder.join(mark).exists()) {
            continue;
        }

        outcome = outcome.and(make_data_private(&folder.join(&process)));
        for name in ["toml", "log", "batches"].map(|ending| format!("{process}.{ending}")) {
            outcome = outcome.and(restrict(&folder.join(&name)));
            ours.push(name);
        }
        ours.push(process);
    }

    // Only a file that the store always writes there shows that such a folder is not the user's.
    for (name, mark) in [(CERTIFICATES, "p0.pem"), (SIGNING_KEYS, "public.toml")] {
        if folder.join(name).join(mark).exists() {
            outcome = outcome.and(restrict_with_files(&folder.join(name)));
            ours.push(name.into());
        }
    }

    if holds_only(folder, |name| ours.iter().any(|known| known == name)) {
        outcome = outcome.and(restrict(folder));
    }
    outcome
}
