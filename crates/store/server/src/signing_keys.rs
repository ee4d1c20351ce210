//! The Ed25519 keys of a group that tolerates traitors, and the bytes that they sign.

use std::collections::BTreeSet;
use std::fmt;

use quorate_kernel::{Group, Process};
use quorate_protocols::log::simplex::{Hash, Keyring, SIGNERS_MAX, Signature, Statement};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

/// The bytes with which every signed statement begins.
const CONTEXT: &[u8] = b"quorate-simplex";
/// The number of changes of members so far. There are none yet, but signatures cover it already.
const EPOCH: u64 = 0;

/// The public key of one process.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublicKey {
    /// The Ed25519 key, as 64 hexadecimal digits.
    #[serde(with = "hex")]
    pub key: [u8; 32],
    /// For a gateway, the only users for whom it may act. If omitted, it may act for all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users: Option<Vec<String>>,
}

/// The public keys of a group: the file `public.toml`, which is the same at all processes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublicKeys {
    /// The cluster id, as 16 hexadecimal digits.
    #[serde(with = "hex")]
    pub cluster: [u8; 8],
    /// The keys of the members, which vote, from p0 on.
    pub members: Vec<PublicKey>,
    /// The keys of the gateways, whose numbers follow those of the members.
    pub gateways: Vec<PublicKey>,
}

impl PublicKeys {
    /// Returns the public keys that belong to the secret ones, of which the first `members` vote.
    pub fn of(cluster: u64, secrets: &[[u8; 32]], members: usize) -> Self {
        let public = |secret| {
            let key = key_pair(secret).public_key().as_ref().try_into();
            PublicKey { key: key.expect("an Ed25519 key has 32 bytes"), users: None }
        };
        let mut all: Vec<PublicKey> = secrets.iter().map(public).collect();
        let gateways = all.split_off(members.min(all.len()));
        Self { cluster: cluster.to_be_bytes(), members: all, gateways }
    }

    /// Checks that there are members and gateways, not too many, and that no two share a key.
    ///
    /// # Errors
    /// A sentence that says what is wrong.
    pub fn check(&self) -> Result<(), String> {
        let different: BTreeSet<_> = self.all().map(|one| one.key).collect();
        if self.members.is_empty() || self.gateways.is_empty() || self.all().count() > SIGNERS_MAX {
            Err(format!(
                "a cluster needs a member and a gateway, and has at most {SIGNERS_MAX} in all"
            ))
        } else if different.len() < self.all().count() {
            Err("two processes have the same key: each needs its own".into())
        } else if self.members.iter().any(|member| member.users.is_some()) {
            Err("a member acts for no user: only a gateway can have `users`".into())
        } else {
            Ok(())
        }
    }

    /// Returns the keys of all processes, by number.
    pub fn all(&self) -> impl Iterator<Item = &PublicKey> {
        self.members.iter().chain(&self.gateways)
    }

    /// Returns the entry of `process` if it is a gateway.
    pub fn gateway(&self, process: Process) -> Option<&PublicKey> {
        self.gateways.get(process.index().checked_sub(self.members.len())?)
    }

    /// Returns true if `process` is a member, and so votes.
    pub fn is_member(&self, process: Process) -> bool {
        process.index() < self.members.len()
    }

    /// Returns the number of members, and the largest number of traitors that they tolerate.
    pub fn voters(&self) -> Group {
        let n = self.members.len() as u16;
        Group { n, f: n.saturating_sub(1) / 3 }
    }

    /// Returns true if `signer` has signed the statement for this group.
    pub fn verify(&self, signer: Process, statement: Statement, signature: &Signature) -> bool {
        self.all().nth(signer.index()).is_some_and(|public| {
            let (bytes, signature) = (self.signed_bytes(statement), to_bytes(&signature.0));
            UnparsedPublicKey::new(&ED25519, public.key).verify(&bytes, &signature).is_ok()
        })
    }

    /// Returns the 72 bytes that a signature covers: the context, the cluster id, the epoch, one
    /// byte for the kind, the view and the hash. Numbers have 8 bytes, the highest first.
    pub fn signed_bytes(&self, statement: Statement) -> Vec<u8> {
        let (kind, view, hash) = match statement {
            Statement::Vote(vote) => (vote.kind as u8, vote.view, vote.hash),
            Statement::Batch(hash) => (3, 0, hash),
            Statement::Snapshot(hash) => (4, 0, hash),
        };
        let (epoch, view) = (EPOCH.to_be_bytes(), view.to_be_bytes());
        [CONTEXT, &self.cluster, &epoch, &[kind], &view, &to_bytes(&hash.0)].concat()
    }
}

fn key_pair(secret: &[u8; 32]) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(secret).expect("any 32 bytes are a secret key")
}

/// Returns the bytes of a hash or a signature.
pub(crate) fn to_bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_be_bytes()).collect()
}

/// Returns the words of a hash or a signature, which has `8 * N` bytes.
pub(crate) fn to_words<const N: usize>(bytes: &[u8]) -> [u64; N] {
    let (words, _) = bytes.as_chunks();
    std::array::from_fn(|at| u64::from_be_bytes(words[at]))
}

/// The secret key of one process, with the public keys of its group.
pub struct SigningKeys {
    /// The process whose secret key this is.
    pub me: Process,
    /// The keys of all processes.
    pub public: PublicKeys,
    pair: Ed25519KeyPair,
}

impl fmt::Debug for SigningKeys {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "SigningKeys({})", self.me)
    }
}

impl SigningKeys {
    /// Returns keys whose signatures nobody accepts, for reading a log.
    pub(crate) fn without_secret(public: PublicKeys) -> Self {
        Self { me: Process(0), public, pair: key_pair(&[0; 32]) }
    }

    /// Creates the keyring of process `me`.
    ///
    /// # Errors
    /// If the public keys are invalid, or that of `me` does not belong to `secret`.
    pub fn new(me: Process, secret: &[u8; 32], public: PublicKeys) -> Result<Self, String> {
        public.check()?;
        let pair = key_pair(secret);
        if public.all().nth(me.index()).is_none_or(|own| own.key != pair.public_key().as_ref()) {
            return Err(format!("the secret key does not belong to the public key of {me}"));
        }
        Ok(Self { me, public, pair })
    }
}

impl Keyring for SigningKeys {
    fn hash(&self, bytes: &[u8]) -> Hash {
        Hash(to_words(blake3::hash(bytes).as_bytes()))
    }

    fn sign(&self, statement: Statement) -> Signature {
        Signature(to_words(self.pair.sign(&self.public.signed_bytes(statement)).as_ref()))
    }

    fn verify(&self, signer: Process, statement: Statement, signature: &Signature) -> bool {
        self.public.verify(signer, statement, signature)
    }
}
