//! The evidence for a verdict, in the form that is saved, and its verification.

use quorate_files::excerpt;
use serde::{Deserialize, Serialize};

use crate::answer::{Answer, Outcome, Proof, Violation};
use crate::conditional_put::CONDITIONAL_PUT;
use crate::consistency_model::ConsistencyModel;
use crate::history::History;
use crate::linearizability::operations_by_key;
use crate::query::HistoryQuery;
use crate::recording::{Content, Recording};
use crate::transactions::{self, IsolationCertificate, Transactions, VisibleCommits};
use crate::vacuity_and_coverage::vacuity_reason;
use crate::{sequential, verify};

const SCHEMA: &str = "quorate/certificate";

/// The first version with the fields of today.
const FIRST_READABLE_VERSION: u32 = 2;

/// Since this version, the puts that are answered with an error are operations, and are checked.
const VERSION_WITH_CONDITIONAL_PUTS: u32 = 3;

/// Returns the version since which the check of this history has not changed. A certificate gets
/// that version, so that it stays valid for as many programs as possible.
fn version_for(recording: &Recording) -> u32 {
    if recording.operations().iter().any(|operation| operation.call.name == CONDITIONAL_PUT) {
        VERSION_WITH_CONDITIONAL_PUTS
    } else {
        FIRST_READABLE_VERSION
    }
}

/// Returns true if these are the names of the object of a history, and of `asked`.
fn is_question(
    (object, level): (&str, &str),
    recording: &Recording,
    asked: ConsistencyModel,
) -> bool {
    object == recording.object().name()
        && ConsistencyModel::named(level).map(ConsistencyModel::level) == Some(asked.level())
}

/// What every version of a certificate has: the question, and the verdict that it claims.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct CertificateHeader {
    /// The version of the file, and of the check that wrote it.
    pub version: u32,
    /// The name of the object's type.
    pub object: String,
    /// The name of the level, as `--consistency` takes it.
    pub level: String,
    /// It is `holds` or `violated`.
    pub verdict: String,
}

impl CertificateHeader {
    /// Reads the header from the JSON of a certificate, its version first.
    ///
    /// # Errors
    ///
    /// Returns what to say after the name of the file, if this is no certificate or a newer one.
    pub fn read(json: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Kind {
            schema: String,
            version: u32,
        }

        let invalid = |why: &str| format!("is no certificate of a history: {}", excerpt(why));
        let Kind { schema, version } =
            serde_json::from_str(json).map_err(|why| invalid(&why.to_string()))?;
        if schema != SCHEMA {
            return Err(invalid(&format!("it is a {schema}")));
        } else if version > VERSION_WITH_CONDITIONAL_PUTS {
            return Err(format!(
                "has version {version}, and this program knows those up to \
                {VERSION_WITH_CONDITIONAL_PUTS}: install a later Quorate, or judge anew"
            ));
        }
        serde_json::from_str(json).map_err(|why| invalid(&why.to_string()))
    }

    /// Returns true if it is about the object of this history, at this level.
    #[must_use]
    pub fn is_about(&self, recording: &Recording, level: ConsistencyModel) -> bool {
        is_question((&self.object, &self.level), recording, level)
    }

    /// Returns true if the check of this history has changed since the certificate was written.
    /// Its evidence then shows nothing, and the history must be judged anew.
    #[must_use]
    pub fn is_outdated(&self, recording: &Recording) -> bool {
        self.version < version_for(recording)
    }
}

/// The evidence for the verdict on one history. docs/reference/consistency-models.md describes its
/// JSON.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    schema: String,
    version: u32,
    /// The name of the object's type.
    pub object: String,
    /// The name of the level, as `--consistency` takes it.
    pub level: String,
    /// It is `holds` or `violated`.
    pub verdict: String,
    /// For `holds`, a legal order. For `violated`, operations that have none.
    operations: Vec<Entry>,
}

/// An operation or a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    index: u32,
    line: u32,
    /// The number of commits that it sees, unless it sees all earlier ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    snapshot: Option<u32>,
    /// The same for each of its steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    snapshots: Option<Vec<u32>>,
}

impl Certificate {
    /// Returns the evidence of an answer, if a verifier has confirmed it.
    #[must_use]
    pub fn of(recording: &Recording, answer: &Answer) -> Option<Self> {
        let entry = |index, line| Entry { index, line, snapshot: None, snapshots: None };
        let operation = |at: &usize| entry(*at as u32, recording.operations()[*at].line);
        let operations = match (&answer.outcome, &recording.content) {
            (outcome, _) if !outcome.is_verified() => return None,
            (Outcome::Holds(Proof::Orders(all)), _) => {
                all.iter().flat_map(|it| &it.operations).map(operation).collect()
            }
            (Outcome::Holds(Proof::Commits(commits)), Content::Transactions(all)) => {
                let commit = |&at: &u32| match (&commits.snapshots, entry(at, all.invocation(at).1))
                {
                    (VisibleCommits::Latest, entry) => entry,
                    (VisibleCommits::Transactions(of), entry) => {
                        Entry { snapshot: Some(of[at as usize]), ..entry }
                    }
                    (VisibleCommits::Steps(of), entry) => {
                        Entry { snapshots: Some(of[all.steps(at)].into()), ..entry }
                    }
                };
                commits.order.iter().map(commit).collect()
            }
            (Outcome::Violated(Violation::Operations(witness, _)), _) => {
                witness.operations.iter().map(operation).collect()
            }
            (Outcome::Violated(Violation::Anomaly(anomaly)), Content::Transactions(all)) => {
                anomaly.transactions.iter().map(|at| entry(*at, all.invocation(*at).1)).collect()
            }
            (Outcome::Violated(Violation::Anomaly(anomaly)), _) => anomaly
                .transactions
                .iter()
                .zip(&anomaly.witness)
                .map(|(at, it)| entry(*at, it.line))
                .collect(),
            _ => return None,
        };
        let object = recording.object();
        let level = if object.has_transactions() {
            answer.consistency.level().as_str()
        } else {
            answer.consistency.as_str()
        };
        let [schema, object, level, verdict] =
            [SCHEMA, object.name(), level, answer.outcome.word()].map(String::from);
        Some(Self { schema, version: version_for(recording), object, level, verdict, operations })
    }

    /// Checks it against a history that `query` has read. An order is replayed without any search.
    ///
    /// # Errors
    ///
    /// Says why it does not show its verdict for this history, at the query's level.
    pub fn verify(&self, query: &HistoryQuery, recording: &Recording) -> Result<(), String> {
        let (level, holds) =
            (query.level(recording).map_err(|it| it.message)?, self.verdict == "holds");
        let version = version_for(recording);
        if (&*self.schema, self.version) != (SCHEMA, version)
            || !holds && self.verdict != "violated"
        {
            return Err(format!("it is no {SCHEMA} of version {version}"));
        } else if !is_question((&self.object, &self.level), recording, level) {
            return Err(format!("it is about the model {} at {}", self.object, self.level));
        }
        // The evidence must not say more than the whole history does.
        if let Some(why) = vacuity_reason(&recording.content) {
            return Err(why);
        }
        if !holds
            && !recording.source.ties.is_empty()
            && query.check(recording).is_ok_and(|it| it.outcome.word() != self.verdict)
        {
            return Err("equal times leave its order open".into());
        }
        let reduced;
        let (all, initial) = match &recording.content {
            Content::Operations(history) if holds || level.has_real_time() => {
                return self.verify_operations(query, history, level);
            }
            Content::Operations(history) => {
                reduced =
                    sequential::transactions(history, &query.initial).map_err(|it| it.message)?;
                (&reduced.0, &reduced.1)
            }
            Content::Transactions(all) => (all, &query.initial),
        };
        let mut indices =
            self.indices(|at| ((at as usize) < all.len()).then(|| all.invocation(at).1))?;
        if holds {
            let commits = IsolationCertificate {
                order: indices,
                snapshots: self.snapshots(all).ok_or("a snapshot is missing")?,
            };
            return transactions::verify_certificate(all, level.level(), initial, &commits);
        }
        indices.sort_unstable();
        match transactions::check(
            &all.restricted(&indices, |_| true),
            level.level(),
            initial,
            query.limits,
        ) {
            transactions::Verdict::Violated(anomaly) if anomaly.is_verified => Ok(()),
            transactions::Verdict::Stopped(why) => {
                Err(format!("its check was stopped by {}", why.option()))
            }
            _ => Err("its transactions are no violation".into()),
        }
    }

    /// Returns its indices, if they are distinct and each has the line that the history has.
    fn indices(&self, line_of: impl Fn(u32) -> Option<u32>) -> Result<Vec<u32>, String> {
        let mut seen = rustc_hash::FxHashSet::default();
        let index = |&Entry { index, line, .. }| {
            (line_of(index) == Some(line) && seen.insert(index)).then_some(index).ok_or_else(|| {
                format!("operation {index} comes twice, or is not that of line {line}")
            })
        };
        self.operations.iter().map(index).collect()
    }

    fn snapshots(&self, all: &Transactions) -> Option<VisibleCommits> {
        if self.operations.iter().any(|it| it.snapshots.is_some()) {
            let mut of = vec![0; all.accesses.len()];
            for Entry { index, snapshots, .. } in &self.operations {
                let steps = &mut of[all.steps(*index)];
                steps.copy_from_slice(snapshots.as_ref().filter(|it| it.len() == steps.len())?);
            }
            Some(VisibleCommits::Steps(of))
        } else if self.operations.iter().any(|it| it.snapshot.is_some()) {
            let mut of = vec![0; all.len()];
            for Entry { index, snapshot, .. } in &self.operations {
                of[*index as usize] = (*snapshot)?;
            }
            Some(VisibleCommits::Transactions(of))
        } else {
            Some(VisibleCommits::Latest)
        }
    }

    fn verify_operations(
        &self,
        query: &HistoryQuery,
        history: &History,
        level: ConsistencyModel,
    ) -> Result<(), String> {
        let (all, initial) = (&history.operations, &query.initial);
        let listed = self.indices(|at| all.get(at as usize).map(|one| one.line))?;
        let listed: Vec<usize> = listed.into_iter().map(|at| at as usize).collect();
        if !level.has_real_time() {
            return verify::verify_sequential_order(
                history,
                initial,
                &Vec::from_iter(0..all.len()),
                &listed,
            );
        }
        let mut by_key = rustc_hash::FxHashMap::<_, Vec<usize>>::default();
        listed.iter().for_each(|at| by_key.entry(all[*at].key.as_ref()).or_default().push(*at));
        let mut keys = operations_by_key(history).into_iter().map(|(key, operations)| {
            (
                Vec::from_iter(operations.iter().map(|it| it.0)),
                by_key.remove(&key).unwrap_or_default(),
            )
        });
        if self.verdict == "holds" {
            return keys.try_for_each(|(all, order)| {
                verify::verify_linearization(history, initial, &all, &order)
            });
        }
        let has_no_order = keys.filter(|(_, kept)| !kept.is_empty()).any(|(all, kept)| {
            let others: Vec<usize> = all.iter().copied().filter(|at| !kept.contains(at)).collect();
            [(&kept[..], &others[..]), (&all, &[])]
                .into_iter()
                .any(|it| verify::has_no_legal_order(history, initial, it) == Some(true))
        });
        has_no_order.then_some(()).ok_or_else(|| "its operations are no violation".into())
    }
}
