//! The checkpoint file format, from which an interrupted search is resumed.
//!
//! The file is a sequence of 64-bit words: a magic number, the format and program versions, and the
//! question; then the interner's call log (`logged_interner.rs`), the visited fingerprints, the
//! parent logs, the frontier, and the results of the layer's finished chunks; and finally a
//! checksum that detects any single changed word. The previous checkpoint survives until the new
//! one is complete.

use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use quorate_files::NewFile;

use super::frontier::{FrontierChunk, ParentPointerLog};
use crate::network::model::fingerprint::{Fingerprint, mix64};
use crate::network::model::interner_calls::{InternerCall, LoggedCall, decode_status};
use crate::network::model::transition::{CheckedHistories, InitialState};
use crate::network::model::visited_set::VisitedSet;
use crate::network::question::bounds_hit::BoundsHit;
use crate::network::question::findings::ExplorationStats;

const MAGIC: u64 = u64::from_le_bytes(*b"quorate\n");
const VERSION: u64 = 3;

/// The location of a search checkpoint, and a description of the model-checking problem that it
/// belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckpointFile {
    /// The path of the checkpoint file.
    pub path: PathBuf,
    /// A description of the model-checking problem: everything that the search result depends on,
    /// except the program version.
    pub question: String,
}

impl CheckpointFile {
    /// Returns the file that holds a host's new checkpoint until all hosts have written theirs.
    pub(crate) fn pending(&self) -> Self {
        let mut path = self.path.clone().into_os_string();
        path.push(".next");
        Self { path: path.into(), question: self.question.clone() }
    }
}

/// The reason why a search cannot be resumed from a checkpoint file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckpointError {
    /// Reading the checkpoint file failed with this I/O error.
    Unreadable(ErrorKind),
    /// The file is not a checkpoint, is truncated, or fails its checksum.
    Corrupt,
    /// The checkpoint has a later format than this program knows.
    LaterFormat,
    /// Another version of the program has written the checkpoint, for the problem described here.
    OtherVersion(String),
    /// The checkpoint belongs to a different model-checking problem, described here.
    OtherQuestion(String),
}

/// The checkpointed result of a frontier chunk that was fully expanded in a BFS layer that is still
/// incomplete.
#[derive(Debug, Default)]
pub(crate) struct ExpandedChunkRecord {
    pub(crate) at: usize,
    pub(crate) chunks: Vec<FrontierChunk>,
    pub(crate) log: ParentPointerLog,
    pub(crate) transitions: u64,
    pub(crate) ends: u64,
    pub(crate) fired_rules: u64,
    pub(crate) cut_off: BoundsHit,
}

/// The state of an interrupted search, as read from a checkpoint file.
pub struct Checkpoint {
    /// The file that this checkpoint was read from.
    pub(crate) source: CheckpointFile,
    /// An increasing number that identifies one consistent set of checkpoints across all hosts.
    pub(crate) generation: u64,
    pub(crate) call_log: Vec<LoggedCall>,
    pub(crate) visited: VisitedSet,
    pub(crate) initial_states: Vec<InitialState>,
    pub(crate) logs: Vec<ParentPointerLog>,
    /// The frontier chunks of the current BFS layer; `None` for those already expanded or held by
    /// another host.
    pub(crate) layer: Vec<Option<FrontierChunk>>,
    pub(crate) done: Vec<ExpandedChunkRecord>,
    pub(crate) explored: ExplorationStats,
    pub(crate) fired_rules: u64,
    pub(crate) cut_off: BoundsHit,
    pub(crate) checked: CheckedHistories,
}

impl std::fmt::Debug for Checkpoint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Checkpoint").field("explored", &self.explored).finish()
    }
}

/// A writer of checkpoint data as 64-bit words, which maintains their running checksum.
pub(crate) struct CheckpointWriter<W = NewFile> {
    file: W,
    checksum: u64,
}

/// Encodes a message for other hosts in the checkpoint format.
pub(crate) fn encode_message(
    fill: impl FnOnce(&mut CheckpointWriter<Vec<u8>>) -> io::Result<()>,
) -> Vec<u8> {
    let mut out = CheckpointWriter { file: Vec::new(), checksum: 0 };
    // Writing to memory does not fail.
    fill(&mut out).map_or_else(|_| Vec::new(), |()| out.file)
}

impl<W: Write> CheckpointWriter<W> {
    pub(crate) fn word(&mut self, word: u64) -> io::Result<()> {
        self.checksum = mix64(self.checksum ^ word);
        self.file.write_all(&word.to_le_bytes())
    }

    pub(crate) fn words(&mut self, words: &[u64]) -> io::Result<()> {
        words.iter().try_for_each(|word| self.word(*word))
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.word(bytes.len() as u64)?;
        bytes.chunks(8).try_for_each(|part| {
            let mut word = [0; 8];
            word[..part.len()].copy_from_slice(part);
            self.word(u64::from_le_bytes(word))
        })
    }

    pub(crate) fn chunk(&mut self, (states, log): (Vec<u8>, ParentPointerLog)) -> io::Result<()> {
        self.bytes(&states)?;
        self.log(&log)
    }

    pub(crate) fn log(&mut self, log: &ParentPointerLog) -> io::Result<()> {
        let (parents, steps) = log.parts();
        self.word(parents.into())?;
        self.bytes(steps)
    }

    pub(crate) fn call_log(&mut self, log: &[LoggedCall]) -> io::Result<()> {
        self.word(log.len() as u64)?;
        for (call, answer) in log {
            self.words(&call.encode())?;
            self.word(*answer)?;
        }
        Ok(())
    }

    pub(crate) fn visited(&mut self, visited: &VisitedSet) -> io::Result<()> {
        self.words(&[visited.bits().into(), visited.len()])?;
        let wide = visited.bits() > 64;
        let mut done = Ok(());
        visited.for_each(|fingerprint| {
            if done.is_ok() {
                done = self.word(fingerprint as u64);
            }
            if wide && done.is_ok() {
                done = self.word((fingerprint >> 64) as u64);
            }
        });
        done
    }

    pub(crate) fn roots(&mut self, initial_states: &[InitialState]) -> io::Result<()> {
        self.word(initial_states.len() as u64)?;
        initial_states.iter().try_for_each(|root| {
            self.word(root.initial_config as u64)?;
            let bytes: Vec<u8> = root.words.iter().flat_map(|word| word.to_le_bytes()).collect();
            self.bytes(&bytes)
        })
    }

    pub(crate) fn checked(&mut self, checked: &CheckedHistories) -> io::Result<()> {
        self.word(checked.len() as u64)?;
        for (observations, status) in checked {
            let rest = u64::from(status.lost) << 2
                | u64::from(status.terminal) << 1
                | u64::from(status.complete);
            self.words(&[(*observations).into(), rest, status.down, status.traitors])?;
        }
        Ok(())
    }

    pub(crate) fn counts(&mut self, fired_rules: u64, cut_off: BoundsHit) -> io::Result<()> {
        let flags = [cut_off.timers, cut_off.rounds, cut_off.tosses];
        let flags = (0..).zip(flags).fold(0, |set, (bit, flag)| set | u64::from(flag) << bit);
        self.words(&[fired_rules, flags])
    }
}

/// Writes a checkpoint atomically. On failure, the existing file is left unchanged.
pub(crate) fn write(
    checkpoint_file: &CheckpointFile,
    fill: impl FnOnce(&mut CheckpointWriter) -> io::Result<()>,
) -> io::Result<()> {
    let mut out = CheckpointWriter { file: NewFile::create(&checkpoint_file.path)?, checksum: 0 };
    out.words(&[MAGIC, VERSION])?;
    out.bytes(env!("CARGO_PKG_VERSION").as_bytes())?;
    out.bytes(checkpoint_file.question.as_bytes())?;
    fill(&mut out)?;
    let checksum = out.checksum;
    out.word(checksum)?;
    out.file.commit()
}

/// A reader of checkpoint data as 64-bit words. Its methods return `None` on truncated or malformed
/// input.
pub(crate) struct CheckpointReader<R> {
    file: R,
    /// The number of 64-bit words that remain to be read.
    left: u64,
}

impl<'m> CheckpointReader<&'m [u8]> {
    /// Creates a reader for a message in the checkpoint format from another host.
    pub(crate) fn of(message: &'m [u8]) -> Self {
        Self { file: message, left: message.len() as u64 / 8 }
    }
}

impl<R: Read> CheckpointReader<R> {
    pub(crate) fn word(&mut self) -> Option<u64> {
        self.left = self.left.checked_sub(1)?;
        let mut word = [0; 8];
        self.file.read_exact(&mut word).ok()?;
        Some(u64::from_le_bytes(word))
    }

    /// Reads a length prefix, and checks that at least one word per element remains.
    fn count(&mut self) -> Option<u64> {
        self.word().filter(|count| *count <= self.left)
    }

    fn bytes(&mut self) -> Option<Vec<u8>> {
        let length = self.word()?;
        let mut bytes = Vec::new();
        if length.div_ceil(8) > self.left {
            return None;
        }
        for _ in 0..length.div_ceil(8) {
            bytes.extend(self.word()?.to_le_bytes());
        }
        bytes.truncate(length as usize);
        Some(bytes)
    }

    fn text(&mut self) -> Option<String> {
        String::from_utf8(self.bytes()?).ok()
    }

    pub(crate) fn many<T>(
        &mut self,
        mut one: impl FnMut(&mut Self) -> Option<T>,
    ) -> Option<Vec<T>> {
        (0..self.count()?).map(|_| one(self)).collect()
    }

    fn log(&mut self) -> Option<ParentPointerLog> {
        let parents = self.word()?.try_into().ok()?;
        Some(ParentPointerLog::of(parents, self.bytes()?))
    }

    pub(crate) fn chunk(&mut self) -> Option<FrontierChunk> {
        let chunk = FrontierChunk::decode(&self.bytes()?)?;
        Some(chunk.with_log(self.log()?))
    }

    fn logged_call(&mut self) -> Option<LoggedCall> {
        let call = InternerCall::decode([self.word()?, self.word()?, self.word()?, self.word()?])?;
        Some((call, self.word()?))
    }

    fn visited(&mut self) -> Option<VisitedSet> {
        let wide = match self.word()? {
            64 => false,
            128 => true,
            _ => return None,
        };
        let count = self.count()?;
        let visited = VisitedSet::with_capacity(wide, count);
        for _ in 0..count {
            let low = self.word()?;
            let high = if wide { self.word()? } else { 0 };
            visited.insert(Fingerprint::from(high) << 64 | Fingerprint::from(low));
        }
        Some(visited)
    }

    fn root(&mut self) -> Option<InitialState> {
        let initial_config = self.word()? as usize;
        let word = |bytes: &[u8]| bytes.try_into().map_or(0, u32::from_le_bytes);
        Some(InitialState { initial_config, words: self.bytes()?.chunks(4).map(word).collect() })
    }

    pub(crate) fn checked(&mut self) -> Option<CheckedHistories> {
        let mut checked = CheckedHistories::default();
        for _ in 0..self.count()? {
            let observations = self.word()? as u32;
            let (rest, down, traitors) = (self.word()?, self.word()?, self.word()?);
            checked.insert((observations, decode_status(rest, down, traitors)));
        }
        Some(checked)
    }

    pub(crate) fn counts(&mut self) -> Option<(u64, BoundsHit)> {
        let (fired_rules, flags) = (self.word()?, self.word()?);
        let flag = |bit: u32| flags >> bit & 1 == 1;
        Some((
            fired_rules,
            BoundsHit { timers: flag(0), rounds: flag(1), tosses: flag(2), entries: false },
        ))
    }

    fn done(&mut self) -> Option<ExpandedChunkRecord> {
        let (at, transitions, ends) = (self.word()? as usize, self.word()?, self.word()?);
        let (fired_rules, cut_off) = self.counts()?;
        let (chunks, log) = (self.many(Self::chunk)?, self.log()?);
        Some(ExpandedChunkRecord { at, chunks, log, transitions, ends, fired_rules, cut_off })
    }

    fn checkpoint(&mut self, source: CheckpointFile) -> Option<Checkpoint> {
        let generation = self.word()?;
        let call_log = self.many(Self::logged_call)?;
        let (visited, initial_states) = (self.visited()?, self.many(Self::root)?);
        let logs = self.many(Self::log)?;
        let layer = self.many(|file| match file.word()? {
            0 => Some(None),
            _ => Some(Some(file.chunk()?)),
        })?;
        let done = self.many(Self::done)?;
        let explored = ExplorationStats {
            states: self.word()?,
            transitions: self.word()?,
            terminal_states: self.word()?,
            depth: self.word()? as u32,
            frontier_max: self.word()?,
            spilled: self.word()?,
            ..ExplorationStats::default()
        };
        let (fired_rules, cut_off) = self.counts()?;
        let checked = self.checked()?;
        let fits = self.left == 1 && done.iter().all(|one| one.at < layer.len());
        fits.then_some(Checkpoint {
            source,
            generation,
            call_log,
            visited,
            initial_states,
            logs,
            layer,
            done,
            explored,
            fired_rules,
            cut_off,
            checked,
        })
    }
}

/// Verifies the checksum of a checkpoint file, and returns its length in 64-bit words if it is
/// intact.
fn verify_checksum(path: &Path) -> io::Result<Option<u64>> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let words = length / 8;
    if length % 8 != 0 || words < 3 {
        return Ok(None);
    }
    let mut all = CheckpointReader { file: BufReader::new(file), left: words };
    let mut checksum = 0;
    for _ in 1..words {
        checksum = mix64(checksum ^ all.word().ok_or(ErrorKind::UnexpectedEof)?);
    }
    Ok((all.word() == Some(checksum)).then_some(words))
}

/// Reads a checkpoint, and checks that it is intact and belongs to this program version and
/// model-checking problem.
pub fn read_checkpoint(checkpoint_file: &CheckpointFile) -> Result<Checkpoint, CheckpointError> {
    let unreadable = |error: io::Error| CheckpointError::Unreadable(error.kind());
    let left = verify_checksum(&checkpoint_file.path)
        .map_err(unreadable)?
        .ok_or(CheckpointError::Corrupt)?;
    let file = BufReader::new(File::open(&checkpoint_file.path).map_err(unreadable)?);
    let mut file = CheckpointReader { file, left };
    let (Some(MAGIC), Some(version)) = (file.word(), file.word()) else {
        return Err(CheckpointError::Corrupt);
    };
    if version > VERSION {
        return Err(CheckpointError::LaterFormat);
    }

    // Every format begins with these two texts, so that its search can be made anew.
    let build = file.text().ok_or(CheckpointError::Corrupt)?;
    let question = file.text().ok_or(CheckpointError::Corrupt)?;
    if version < VERSION || build != env!("CARGO_PKG_VERSION") {
        return Err(CheckpointError::OtherVersion(question));
    }
    if question != checkpoint_file.question {
        return Err(CheckpointError::OtherQuestion(question));
    }
    file.checkpoint(checkpoint_file.clone()).ok_or(CheckpointError::Corrupt)
}
