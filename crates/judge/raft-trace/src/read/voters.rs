//! Parses the sets of voters in a trace, with a cache.

use crate::event::NodeBitSet;
use crate::node_names::{NodeNames, intern_node};
use crate::read::json_scanner::JsonScanner;

/// The maximum number of parsed Raft membership configurations that are cached.
const CACHE_MAX: usize = 16;

/// A cache from the JSON text of a configuration to its sets of voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct ParsedVoterSetCache(Vec<(Box<[u8]>, [NodeBitSet; 2])>);

impl ParsedVoterSetCache {
    /// Parses a list of voters, or two lists for joint consensus.
    pub(crate) fn read(
        &mut self,
        text: &[u8],
        names: &mut NodeNames,
    ) -> Result<[NodeBitSet; 2], String> {
        if let Some((_, voters)) = self.0.iter().find(|(known, _)| **known == *text) {
            return Ok(*voters);
        }
        let mut voters = [0; 2];
        let mut lists = 0;
        let mut failure = None;
        let mut add = |scan: &mut JsonScanner<'_>, at: usize| {
            match (intern_node(names, scan.name()??), voters.get_mut(at)) {
                (Ok(node), Some(set)) => *set |= node.singleton(),
                (Ok(_), None) => return None,
                (Err(why), _) => failure = Some(why),
            }
            Some(())
        };
        let read = JsonScanner::new(text).list(|scan| {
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
        if self.0.len() == CACHE_MAX {
            self.0.clear();
        }
        self.0.push((text.into(), voters));
        Ok(voters)
    }
}
