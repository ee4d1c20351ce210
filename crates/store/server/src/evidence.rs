//! Evidence against a member: two votes that it has signed, and that no correct member casts both.

use std::collections::BTreeMap;
use std::fmt;

use quorate_kernel::{Data, Process};
use quorate_protocols::log::simplex::{Hash, Signature, Statement, View, Vote, VoteKind};
use serde::{Deserialize, Serialize};

use crate::signing_keys::{PublicKeys, to_bytes, to_words};

/// Votes are compared if they are at most this many views from the last applied block.
const WINDOW: View = 4_096;
const SCHEMA: &str = "quorate/evidence";

/// A vote with the signature that its voter is said to have made.
#[derive(Clone, Copy, Data)]
pub struct SignedVote {
    /// The member that is said to have voted.
    pub voter: Process,
    /// What it is said to have voted for.
    pub vote: Vote,
    /// The signature, which need not be valid.
    pub signature: Signature,
}

impl SignedVote {
    fn is_valid(&self, keys: &PublicKeys) -> bool {
        keys.is_member(self.voter)
            && keys.verify(self.voter, Statement::Vote(self.vote), &self.signature)
    }
}

/// Two conflicting votes of one member, whose signatures have been checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Evidence([SignedVote; 2]);

/// The JSON form of [`Evidence`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EvidenceFile {
    schema: String,
    version: u32,
    #[serde(with = "hex")]
    cluster: [u8; 8],
    member: String,
    votes: [VoteInFile; 2],
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct VoteInFile {
    kind: String,
    view: View,
    #[serde(with = "hex")]
    hash: [u8; 32],
    #[serde(with = "hex")]
    signature: [u8; 64],
}

impl Evidence {
    /// Checks that two votes convict a member.
    ///
    /// # Errors
    /// A sentence that says why they do not.
    pub fn new(mut votes: [SignedVote; 2], keys: &PublicKeys) -> Result<Self, String> {
        votes.sort();
        let [one, other] = votes;
        if one.voter != other.voter || !one.vote.conflicts_with(other.vote) {
            return Err("a correct member may cast both of these votes".into());
        }
        match votes.iter().find(|it| !it.is_valid(keys)) {
            Some(SignedVote { voter, vote, .. }) => {
                Err(format!("the vote \"{vote:?}\" has no valid signature of a member {voter}"))
            }
            None => Ok(Self(votes)),
        }
    }

    /// Returns the member that is convicted.
    pub fn member(&self) -> Process {
        self.0[0].voter
    }

    /// Returns the two votes.
    pub fn votes(&self) -> [SignedVote; 2] {
        self.0
    }

    /// Returns the evidence as a JSON document (`docs/how-to/byzantine-store.md`).
    pub fn to_json(&self, keys: &PublicKeys) -> String {
        let votes = self.0.map(|SignedVote { vote, signature, .. }| VoteInFile {
            kind: vote.kind.name().into(),
            view: vote.view,
            hash: to_bytes(&vote.hash.0).try_into().expect("a hash has 32 bytes"),
            signature: to_bytes(&signature.0).try_into().expect("a signature has 64 bytes"),
        });
        let (schema, member) = (SCHEMA.into(), self.member().to_string());
        let file = EvidenceFile { schema, version: 1, cluster: keys.cluster, member, votes };
        serde_json::to_string_pretty(&file).unwrap_or_default() + "\n"
    }

    /// Reads a JSON document. The outer error says that it is no file of evidence, and the inner
    /// one why it convicts nobody in this group.
    ///
    /// # Errors
    /// If the text does not have the form that [`Evidence::to_json`] writes.
    pub fn from_json(text: &str, keys: &PublicKeys) -> Result<Result<Self, String>, String> {
        let file: EvidenceFile = serde_json::from_str(text).map_err(|error| error.to_string())?;
        if (file.schema.as_str(), file.version) != (SCHEMA, 1) {
            return Err(format!("its schema is not {SCHEMA}, version 1"));
        }
        let voter = file.member.strip_prefix('p').and_then(|number| number.parse().ok());
        let voter = voter.map(Process).ok_or("`member` is no name such as p2")?;
        let [one, other] = file.votes.map(|VoteInFile { kind, view, hash, signature }| {
            let kind = VoteKind::ALL.into_iter().find(|known| known.name() == kind);
            let kind = kind.ok_or("`kind` is none of notarize, finalize and skip")?;
            let vote = Vote { view, kind, hash: Hash(to_words(&hash)) };
            Ok::<_, &str>(SignedVote { voter, vote, signature: Signature(to_words(&signature)) })
        });
        let votes = [one?, other?];
        if file.cluster != keys.cluster {
            let (of_file, of_keys) = (hex::encode(file.cluster), hex::encode(keys.cluster));
            return Ok(Err(format!("it is of cluster {of_file}, and the keys are of {of_keys}")));
        }
        Ok(Self::new(votes, keys))
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [one, other] = self.0.map(|signed| signed.vote);
        write!(out, "{} is convicted: in view {} it voted to ", self.member(), one.view)?;
        match one.kind == other.kind {
            true => write!(out, "{} two different blocks", one.kind.name()),
            false => out.write_str("finalize a block and to skip the view"),
        }
    }
}

/// Remembers the votes that pass by, alone or in certificates, and finds those that conflict. It
/// checks a signature only when two votes differ, so a correct group pays for none.
#[derive(Debug, Default)]
pub struct EvidenceCollector {
    /// The view of the last applied block.
    applied: View,
    seen: BTreeMap<(View, Process, VoteKind), SignedVote>,
    convicted: BTreeMap<Process, Evidence>,
}

impl EvidenceCollector {
    /// Moves the window of views to the last applied block.
    pub fn advance(&mut self, applied: View) {
        self.applied = applied;
        let oldest = applied.saturating_sub(WINDOW);
        while self.seen.first_key_value().is_some_and(|((view, ..), _)| *view < oldest) {
            self.seen.pop_first();
        }
    }

    /// Compares a vote with the earlier ones of its voter and view, and remembers it.
    pub fn observe(&mut self, new: SignedVote, keys: &PublicKeys) {
        let SignedVote { voter, vote, .. } = new;
        let is_near = vote.view.abs_diff(self.applied) <= WINDOW;
        if !is_near || !keys.is_member(voter) || self.convicted.contains_key(&voter) {
            return;
        }
        for kind in VoteKind::ALL {
            let key = (vote.view, voter, kind);
            let Some(old) = self.seen.get(&key).copied().filter(|old| *old != new) else {
                continue;
            };
            if kind != vote.kind && !vote.conflicts_with(old.vote) {
                continue;
            }
            if !new.is_valid(keys) {
                return;
            }
            // A forged vote must not keep the true one out.
            if !old.is_valid(keys) {
                self.seen.remove(&key);
            } else if let Ok(evidence) = Evidence::new([old, new], keys) {
                return self.convict(evidence);
            }
        }
        self.seen.entry((vote.view, voter, vote.kind)).or_insert(new);
    }

    /// Keeps evidence, unless its member is convicted already.
    pub fn convict(&mut self, evidence: Evidence) {
        self.convicted.entry(evidence.member()).or_insert(evidence);
    }

    /// Returns the first evidence against each member that is convicted.
    pub fn convicted(&self) -> &BTreeMap<Process, Evidence> {
        &self.convicted
    }

    /// Returns the votes that are remembered, whose signatures may be false.
    pub fn votes(&self) -> impl Iterator<Item = SignedVote> {
        self.seen.values().copied()
    }
}

#[cfg(test)]
mod tests {
    use quorate_protocols::log::simplex::{BlockId, Keyring};

    use super::VoteKind::{Finalize, Notarize, Skip};
    use super::*;
    use crate::signing_keys::SigningKeys;

    const SECRETS: [[u8; 32]; 3] = [[0; 32], [1; 32], [2; 32]];

    fn public(cluster: u64) -> PublicKeys {
        PublicKeys::of(cluster, &SECRETS, 2)
    }

    fn signed(by: u16, kind: VoteKind, view: View, block: u64) -> SignedVote {
        let keys = SigningKeys::new(Process(by), &SECRETS[usize::from(by)], public(7)).unwrap();
        let vote = Vote::new(kind, BlockId { view, hash: Hash([block; 4]) });
        SignedVote { voter: keys.me, vote, signature: keys.sign(Statement::Vote(vote)) }
    }

    fn convicts(votes: &[SignedVote]) -> bool {
        let mut collector = EvidenceCollector::default();
        votes.iter().for_each(|vote| collector.observe(*vote, &public(7)));
        !collector.convicted().is_empty()
    }

    #[test]
    fn three_pairs_of_votes_convict_and_no_other() {
        for (one, other, is_evidence) in [
            (signed(1, Notarize, 5, 1), signed(1, Notarize, 5, 2), true),
            (signed(1, Finalize, 5, 1), signed(1, Finalize, 5, 2), true),
            (signed(1, Finalize, 5, 1), signed(1, Skip, 5, 0), true),
            (signed(1, Notarize, 5, 1), signed(1, Notarize, 5, 1), false),
            (signed(1, Notarize, 5, 1), signed(1, Skip, 5, 0), false),
            (signed(1, Notarize, 5, 1), signed(1, Finalize, 5, 2), false),
            (signed(1, Finalize, 5, 1), signed(1, Skip, 6, 0), false),
            (signed(0, Finalize, 5, 1), signed(1, Skip, 5, 0), false),
            (signed(2, Finalize, 5, 1), signed(2, Skip, 5, 0), false),
        ] {
            for pair in [[one, other], [other, one]] {
                assert_eq!(Evidence::new(pair, &public(7)).is_ok(), is_evidence, "{pair:?}");
                assert_eq!(convicts(&pair), is_evidence, "{pair:?}");
            }
        }
    }

    /// p0 puts votes in the name of p1 into a certificate.
    #[test]
    fn a_forged_vote_neither_convicts_nor_hides_a_true_one() {
        let forged = |kind, block| SignedVote { voter: Process(1), ..signed(0, kind, 5, block) };
        let (finalize, skip) = (signed(1, Finalize, 5, 1), signed(1, Skip, 5, 0));
        assert!(!convicts(&[finalize, forged(Skip, 0), forged(Finalize, 2)]));
        assert!(!convicts(&[forged(Skip, 0), forged(Finalize, 2), finalize]));
        assert!(convicts(&[forged(Finalize, 1), finalize, skip]));
    }

    #[test]
    fn a_file_convicts_only_unchanged_and_in_its_group() {
        let votes = [signed(1, Finalize, 5, 1), signed(1, Skip, 5, 0)];
        let evidence = Evidence::new(votes, &public(7)).unwrap();
        let text = evidence.to_json(&public(7));
        assert_eq!(Evidence::from_json(&text, &public(7)), Ok(Ok(evidence)));
        let other_group = text.replace("0000000000000007", "0000000000000008");
        for (text, cluster) in [
            (text.replace("p1", "p0"), 7),
            (text.replace(": 5", ": 6"), 7),
            (text.clone(), 8),
            (other_group, 8),
        ] {
            assert!(matches!(Evidence::from_json(&text, &public(cluster)), Ok(Err(_))), "{text}");
        }
    }
}
