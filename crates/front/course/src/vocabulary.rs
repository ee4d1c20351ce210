//! Lets every command understand the names that any command knows, and the words of the course.
//!
//! A topic never stands for a protocol that is not about it. It is refused with a list of choices.

use quorate::capabilities::Origin;
use quorate::question::{Keyword, Values};
use quorate::script::{Event, Lie};
use quorate::{Catalogue, Error, Method, Question, Result};
use quorate_kernel::ProtocolDescriptor;
use quorate_trace::text::{closest_match, hint};
use serde_json::Value as Json;

use crate::chapter::Chapter;
use crate::{exercise, glossary, input, scenarios};

/// The values that protocols have without `--values`.
const DEFAULT_VALUES: [&str; 4] = ["retreat", "attack", "abort", "commit"];
/// The words that do not change what a name means, as in `what is the Paxos algorithm`.
const FILLERS: [&str; 9] =
    ["the", "a", "an", "is", "are", "algorithm", "problem", "protocol", "theorem"];
/// The most protocols that are suggested for a topic.
const CHOICES_MAX: usize = 8;

/// Reduces a name to what matters of it: `The King's algorithm` and `king` are equal.
fn key(name: &str) -> String {
    let name = name.to_lowercase().replace("'s", "");
    let words = name.split(|symbol: char| !symbol.is_alphanumeric() && !"+<>=/'".contains(symbol));
    let is_filler = |word: &&str| FILLERS.contains(word);
    words
        .filter(|word| !is_filler(word))
        .map(|word| word.strip_suffix('s').unwrap_or(word))
        .collect()
}

/// Returns true if `wanted` is the key of a name. The first letter rules out most names at once.
fn has_key(name: &str, wanted: &str) -> bool {
    match (name.as_bytes(), wanted.as_bytes()) {
        (
            [b't' | b'T', b'h', b'e', b'-' | b' ', first, ..]
            | [b'a' | b'A', b'-' | b' ', first, ..]
            | [first, ..],
            [letter, ..],
        ) => first.eq_ignore_ascii_case(letter) && key(name) == wanted,
        _ => false,
    }
}

/// A name that a user has given, with all that it can mean.
#[derive(Debug)]
pub struct Name<'c> {
    catalogue: &'c Catalogue,
    given: String,
    pub(crate) protocol: Option<&'static str>,
    scenario: Option<&'static str>,
    /// A term, a problem or a requirement.
    term: Option<&'static str>,
    exercise: Option<&'static str>,
    pub(crate) chapter: Option<&'static Chapter>,
}

impl<'c> Name<'c> {
    /// Looks up a name.
    pub fn new(catalogue: &'c Catalogue, given: &str) -> Self {
        let wanted = key(given);
        let is_it = |known: &str| has_key(known, &wanted);
        // A protocol may be followed by its problem, as in `reliable multicast`.
        let is_named = |protocol: &&ProtocolDescriptor| {
            is_it(protocol.name)
                || protocol.aliases.iter().any(|alias| is_it(alias))
                || is_it(&format!("{} {}", protocol.name, protocol.problem))
        };
        let exact = catalogue.find(given).map(|entry| &entry.descriptor);
        let protocol =
            exact.or_else(|| catalogue.descriptors().find(is_named)).map(|found| found.name);
        let mut clauses = catalogue.descriptors().flat_map(|protocol| {
            protocol.requirements.iter().map(|clause| clause.name).chain([protocol.problem])
        });
        let term = glossary::find(given)
            .or_else(|| glossary::terms().find(|term| term.names().any(is_it)));
        let term = term.map(|term| &*term.word).or_else(|| clauses.find(|clause| is_it(clause)));

        // Scenarios, exercises and chapters are all about the built-in protocols.
        if !catalogue.has_built_in() {
            let (scenario, exercise, chapter) = (None, None, None);
            return Self {
                catalogue,
                given: given.into(),
                protocol,
                scenario,
                term,
                exercise,
                chapter,
            };
        }

        let chapters = || Chapter::all().iter();
        let with = |word: &str| {
            let wanted = key(word);
            chapters().find(|chapter| chapter.words().any(|own| has_key(own, &wanted)))
        };
        let chapter = chapters().find(|chapter| {
            given.parse() == Ok(chapter.number) || chapter.words().any(|own| own == given)
        });
        Self {
            catalogue,
            given: given.into(),
            protocol,
            scenario: scenarios::names().find(|name| is_it(name)),
            term,
            exercise: exercise::names().find(|name| is_it(name)),
            chapter: chapter
                .or_else(|| [Some(given), protocol, term].into_iter().flatten().find_map(with)),
        }
    }

    /// Returns the word to explain: a protocol by its own name, else a term, else anything.
    pub(crate) fn for_explain(&self) -> &str {
        let own = self.protocol.filter(|name| key(name) == key(&self.given));
        let problem = self
            .catalogue
            .descriptors()
            .map(|protocol| protocol.problem)
            .find(|problem| *problem == self.given);
        own.or(problem).or(self.term).or(self.protocol).or(self.scenario).unwrap_or(&self.given)
    }

    /// Returns the chapter that it leads to.
    ///
    /// # Errors
    /// If there is none.
    pub fn for_course(&self) -> Result<&'static Chapter> {
        self.chapter.ok_or_else(|| {
            let (word, near) =
                (&self.given, hint(&self.given, Chapter::all().iter().flat_map(Chapter::words)));
            let unknown = format!("no chapter is {word:?}{near} (`quorate course` lists all)");
            self.refusal("course", Vec::new()).unwrap_or_else(|| Error::question(unknown))
        })
    }

    /// Returns the name or the file of its exercise.
    ///
    /// # Errors
    /// If only other commands know it.
    pub fn for_exercise(&self) -> Result<&str> {
        match self.exercise.or_else(|| Some(self.chapter?.exercises.first()?)) {
            Some(name) => Ok(name),
            None => self.refusal("exercise", Vec::new()).map_or(Ok(&self.given), Err),
        }
    }

    /// Returns the chapter that the lab opens, unless it names an exercise and no chapter.
    pub fn for_lab(&self) -> Option<&'static Chapter> {
        self.chapter.filter(|chapter| chapter.name == self.given || self.exercise.is_none())
    }

    /// Returns the error of `prove` for a name that is no theorem.
    pub fn for_prove(&self) -> Error {
        let evidence = self
            .chapter
            .iter()
            .flat_map(|chapter| &chapter.proof.evidence)
            .map(|evidence| evidence.command.clone());
        self.refusal("prove", evidence.collect()).unwrap_or_else(|| {
            let (word, known) =
                (&self.given, Chapter::all().iter().flat_map(|chapter| chapter.prove.as_deref()));
            let near = hint(word, known.chain(["verify"]));
            Error::question(format!("no theorem is {word:?}{near} (`quorate prove -h` lists all)"))
        })
    }

    /// Returns the commands that know the name, each as it is typed after `quorate`.
    pub fn commands(&self) -> Vec<String> {
        let all = [
            self.chapter.and_then(|chapter| Some(format!("prove {}", chapter.prove.as_ref()?))),
            self.protocol.map(|name| format!("check {name}")),
            self.scenario.map(|name| format!("run {name}")),
            self.protocol.or(self.term).map(|name| format!("explain {name}")),
            self.chapter.map(|chapter| format!("course {}", chapter.name)),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the error that lists `choices`, and the other commands that know the name.
    fn refusal(&self, command: &str, mut choices: Vec<String>) -> Option<Error> {
        let given = &self.given;
        let mut text = match choices.is_empty() {
            true => format!("{command} has nothing for {given:?}. Try"),
            false => format!("{given:?} is a topic with several commands. Choose"),
        };
        choices.extend(self.commands());
        text.extend(choices.iter().map(|choice| format!("\n  quorate {choice}")));
        (!choices.is_empty()).then(|| Error::question(text))
    }

    /// Returns questions about a topic that keep what is `asked`: for the protocols that have it as
    /// their problem, model or promise, or else the question of its chapter.
    fn choices(&self, asked: &Question) -> Vec<String> {
        let wanted = key(&self.given);
        let is_it = |word: &str| has_key(word, &wanted) || Some(word) == self.term;
        let is_about = |protocol: &&ProtocolDescriptor| {
            let promises = protocol
                .claims
                .iter()
                .filter(|claim| claim.is_promise())
                .map(|claim| claim.requirement);
            let models = [protocol.faults.name(), protocol.timing.name()];
            promises.chain(models).chain([protocol.problem]).any(is_it)
                || models.iter().any(|model| is_it(&format!("{model} {}", protocol.problem)))
        };
        let suits = |protocol: &&ProtocolDescriptor| {
            asked.model.timing <= Some(protocol.timing)
                && asked.model.faults <= Some(protocol.faults)
        };
        let protocols = self.catalogue.descriptors().filter(is_about).filter(suits);
        let mut all = Vec::from_iter(
            protocols.take(CHOICES_MAX).map(|protocol| asked.clone().protocol(protocol.name)),
        );
        if let (Some(chapter), []) = (self.chapter, &*all) {
            let own = input::brief(&chapter.question_for(asked)).bare();
            let name = own.subject.protocol.clone().unwrap_or_default();
            all.push(if is_plain(asked) { own } else { asked.clone().protocol(&name) });
        }
        all.iter().map(|question| format!("{} {question}", question.method.word())).collect()
    }
}

/// Returns true if a question says nothing that could clash with a chapter's.
fn is_plain(asked: &Question) -> bool {
    asked.key_other_than(&["seed", "runs"]).is_none()
}

impl Chapter {
    /// Returns its question, which the user's options then change. If they ask for another run,
    /// only
    /// its protocol is left.
    fn question_for(&self, asked: &Question) -> Question {
        let mut own = if asked.method == Method::Run { &self.run } else { &self.check }.clone();
        if !is_plain(asked) && asked.method == Method::Run {
            own = Question::default().protocol(&own.subject.protocol.unwrap_or_default());
        } else if asked.method != Method::Sweep {
            own.labels.names.clone_from(&self.names);
        }
        // The title tells the answer of this very question.
        own.labels.title.take_if(|_| own.method != asked.method || !is_plain(asked));
        if asked.group.n.is_some() {
            own.subject.inputs.clear();
        }
        own.method(asked.method)
    }
}

/// Returns the question that a name and further keys ask, and its chapter if it comes from one.
///
/// The name may be followed by `n=4`, `f=1`, or a requirement as in `paxos termination`.
///
/// # Errors
/// If a key is invalid, or the name is a topic. The error then lists questions about it.
pub fn question(
    catalogue: &Catalogue,
    method: Method,
    words: &[String],
    mut entries: Vec<(String, Json)>,
) -> Result<(Question, Option<&'static Chapter>)> {
    let first = words.first().and_then(|word| catalogue.find(word));
    let is_requirement = |word| {
        first
            .iter()
            .flat_map(|entry| &entry.descriptor.requirements)
            .any(|clause| clause.name == word)
    };
    let (mut name, mut required) = (Vec::new(), Vec::new());
    for word in words.iter().map(String::as_str) {
        match word.split_once('=') {
            _ if name.is_empty() => name.push(word),
            Some((size @ ("n" | "f"), _)) if entries.iter().any(|entry| entry.0 == size) => {
                return Err(Error::question(format!("{size} is given twice: leave out {word}")));
            }
            Some((size @ ("n" | "f"), number)) => entries.push((size.into(), number.into())),
            _ if is_requirement(word) => required.push(word),
            _ => name.push(word),
        }
    }
    let given = name.join(" ");
    let complete = |base: Question| -> Result<Question> {
        Ok(required
            .iter()
            .copied()
            .fold(base.method(method).read(entries.clone())?, Question::require))
    };
    let (mut base, mut chapter) = (Question::open(catalogue, &given)?, None);
    let is_own = catalogue.find(&given).is_some_and(|entry| {
        entry.capabilities.origin != Origin::Catalogue || entry.descriptor.name == given
    });
    if !is_own && base.origin.is_none() {
        let name = Name::new(catalogue, &given);
        chapter = name
            .chapter
            .filter(|chapter| chapter.about.iter().any(|word| key(word) == key(&given)));
        // With options, a protocol's alias is no more than that.
        let has_options = !is_plain(&complete(base.clone())?);
        chapter.take_if(|_| has_options && name.protocol.is_some());
        if let Some(chapter) = chapter {
            base = chapter.question_for(&complete(base)?);
        } else if let Some(known) = name.protocol.or(name.scenario) {
            base = Question::open(catalogue, known)?;
        } else if let Some(error) =
            name.refusal(method.word(), name.choices(&complete(base.clone())?))
        {
            return Err(error);
        }
    }
    Ok((with_values(catalogue, complete(base)?), chapter))
}

/// Takes the inputs as the values if they are all new words, as in `--inputs 6h00`. A number, or a
/// word that resembles a default value, is more likely a mistake and is left to be refused.
pub fn with_values(catalogue: &Catalogue, mut question: Question) -> Question {
    let subject = &question.subject;
    let mut values =
        Vec::from_iter(subject.inputs.iter().map(String::as_str).filter(|input| *input != "-"));
    let is_new = |value: &&str| {
        value.len() > 1
            && value.chars().all(char::is_alphanumeric)
            && value.chars().any(char::is_alphabetic)
            && !DEFAULT_VALUES.contains(value)
            && closest_match(value, DEFAULT_VALUES).is_none()
    };
    if subject.values.is_some()
        || question.origin.is_some()
        || values.is_empty()
        || !values.iter().all(is_new)
    {
        return question;
    }
    values.extend(question.script.iter().filter_map(|event| match event {
        Event::Lie { content: Lie::Label(label), .. } => Some(&**label).filter(is_new),
        _ => None,
    }));
    // 9h00 comes before 10h00.
    let digits = |value: &str| value.chars().take_while(char::is_ascii_digit).count();
    values.sort_unstable_by_key(|value| (digits(value), *value));
    values.dedup();
    let entry = subject.protocol.as_ref().and_then(|name| catalogue.find(name));
    if values.len() == 1 || entry.is_some_and(|entry| entry.descriptor.one_input) {
        values.insert(0, DEFAULT_VALUES[0]);
    }
    question.subject.values = Some(Values::Names(values.into_iter().map(String::from).collect()));
    question
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorate::Experiment;

    use super::*;
    use crate::explain::catalogue::explain;

    /// Each protocol with the words that may stand for it, besides its names and its scenarios.
    const SYNONYMS: &[(&str, &str)] = &[
        ("wait-for-all", "wait-for-n"),
        ("reliable", "reliable-multicast"),
        ("heartbeat", "dead-or-slow failure-detection false-suspicion"),
        ("two-generals", "two-generals-problem coordinated-attack armies"),
        ("om", "who-is-the-traitor who-lied who-lies which-is-a-traitor three-are-too-few"),
        ("om", "flipped-bits single-event-upset bitflip byzantine-generals four-generals"),
        ("flood-set", "f-plus-one-rounds f+1-rounds flooding"),
        ("phase-king", "king"),
        ("ben-or", "randomised randomized randomised-consensus randomized-consensus"),
    ];

    fn words() -> BTreeSet<&'static str> {
        let terms = glossary::terms().flat_map(|term| term.names());
        Chapter::all().iter().flat_map(Chapter::words).chain(terms).collect()
    }

    fn assert_no_word_changes_its_subject(method: Method) {
        let known = quorate_built_in::catalogue();
        for word in words() {
            match question(known, method, &[word.into()], Vec::new()) {
                Ok((asked, _)) => {
                    Experiment::new(known, &asked).expect(word);
                    let own =
                        &known.find(&asked.subject.protocol.expect(word)).expect(word).descriptor;
                    let synonyms = SYNONYMS
                        .iter()
                        .filter(|synonym| synonym.0 == own.name)
                        .flat_map(|synonym| synonym.1.split(' '));
                    let mut names = synonyms
                        .chain(own.aliases.iter().copied())
                        .chain([own.name])
                        .chain(asked.origin.iter().map(|origin| &*origin.name));
                    assert!(
                        names.any(|name| key(name) == key(word)),
                        "{word} asks about {}",
                        own.name
                    );
                }
                Err(error) => {
                    let (text, start) =
                        (error.to_string(), format!("  quorate {} ", method.word()));
                    assert!(text.contains("\n  quorate "), "{word}: {text}");
                    for line in text.lines().filter(|line| line.starts_with(&start)) {
                        let choice = input::read(&line.into(), &Question::default()).expect(line);
                        Experiment::new(known, &choice).expect(line);
                    }
                }
            }
        }
    }

    #[test]
    fn every_word_checks_its_own_subject_or_lists_choices() {
        assert_no_word_changes_its_subject(Method::Check);
    }

    #[test]
    fn every_word_runs_its_own_subject_or_lists_choices() {
        assert_no_word_changes_its_subject(Method::Run);
    }

    #[test]
    fn every_word_but_a_protocol_is_explained_on_one_screen() {
        let known = quorate_built_in::catalogue();
        for word in words() {
            let lines = explain(known, word).expect(word).lines().count();
            assert!(lines <= 40 || Name::new(known, word).protocol.is_some(), "{word}: {lines}");
        }
    }
}
