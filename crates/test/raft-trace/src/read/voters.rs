//! Sets of voters, as logs write them.

use crate::event::Nodes;
use crate::names::{Names, named};
use crate::read::scan::Scan;

/// The number of sets that are remembered, so that each is read once.
const MOST: usize = 16;

/// The sets of voters that a log has named, as text and as read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Voters(Vec<(Box<[u8]>, [Nodes; 2])>);

impl Voters {
    /// The voters of a list of names, or of two such lists while members change.
    pub(crate) fn read(&mut self, text: &[u8], names: &mut Names) -> Result<[Nodes; 2], String> {
        if let Some((_, voters)) = self.0.iter().find(|(known, _)| **known == *text) {
            return Ok(*voters);
        }
        let mut voters = [0; 2];
        let mut lists = 0;
        let mut failure = None;
        let mut add = |scan: &mut Scan<'_>, at: usize| {
            match (named(names, scan.name()??), voters.get_mut(at)) {
                (Ok(node), Some(set)) => *set |= node.alone(),
                (Ok(_), None) => return None,
                (Err(why), _) => failure = Some(why),
            }
            Some(())
        };
        let read = Scan::new(text).list(|scan| {
            if scan.peek() != Some(b'[') {
                return add(scan, 0);
            }
            lists += 1;
            scan.list(|scan| add(scan, lists - 1))
        });
        if let Some(why) = failure {
            return Err(why);
        }
        read.ok_or("the voters are neither a list of names nor two of them")?;
        if self.0.len() == MOST {
            self.0.clear();
        }
        self.0.push((text.into(), voters));
        Ok(voters)
    }
}
