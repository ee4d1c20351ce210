//! Reads a question from a file, an answer or a link: a table of keys, or options that were typed.
//!
//! Such a question may come from a stranger, so it can name no file and no command.

use quorate::question::{Arity, FLAG_GROUPS, Key, Keyword};
use quorate::{Error, Method, Question, Result};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::Value as Json;

/// Reads a table, a line of options, or a list of their words. Unless it names a protocol, it adds
/// to `base`. Unless it names a method, it has that of `base`.
pub(crate) fn read(given: &Json, base: &Question) -> Result<Question> {
    let mut entries =
        match given {
            Json::Object(table) => table.clone().into_iter().collect(),
            Json::String(line) => options(shlex::split(line).ok_or_else(|| {
                Error::question(format!("a quotation mark is not closed: {line}"))
            })?)?,
            words => options(Vec::deserialize(words).map_err(|_| {
                Error::question("a question is a table, such as { protocol = \"om\", n = 4 }")
            })?)?,
        };
    let mut take = |name: &str| {
        let at = entries.iter().position(|(key, value)| key == name && value.is_string())?;
        entries.remove(at).1.as_str().map(String::from)
    };
    let method = take("method").map_or(Ok(base.method), |word| Method::from_word(&word));
    let built_in =
        |name: String| Question::scenario(&name).unwrap_or(Question::default().protocol(&name));
    let base = take("protocol").map_or_else(|| base.clone(), built_in);
    confine(base.method(method.map_err(Error::question)?).read(entries)?)
}

/// Refuses a question that has more than the parts listed here, none of which reaches beyond the
/// process. A part that is added to [`Question`] is refused until it is listed.
fn confine(question: Question) -> Result<Question> {
    let given = question.clone();
    let allowed = Question {
        method: given.method,
        subject: given.subject,
        group: given.group,
        model: given.model,
        bounds: given.bounds,
        search: given.search,
        sweep: given.sweep,
        script: given.script,
        budget: given.budget,
        labels: given.labels,
        origin: given.origin,
        ..Question::default()
    };
    match question == allowed {
        true => Ok(allowed),
        false => Err(Error::question("only the command line can name files: leave them out")),
    }
}

/// Deserialises a question as [`Question`] itself does, but refuses one that names a file.
pub(crate) fn confined<'d, D: Deserializer<'d>>(from: D) -> Result<Question, D::Error> {
    confine(Question::deserialize(from)?).map_err(D::Error::custom)
}

/// Returns the keys and values of `[quorate] [METHOD] [PROTOCOL] OPTIONS...`.
fn options(words: Vec<String>) -> Result<Vec<(String, Json)>> {
    let mut words = words.into_iter().peekable();
    words.next_if_eq("quorate");
    let method = words.next_if(|it| Method::from_word(it).is_ok());
    let mut entries = Vec::from_iter(method.map(|word| ("method".to_owned(), word.into())));
    while let Some(word) = words.next() {
        let (name, attached) = match (word.strip_prefix("--"), word.split_at_checked(2)) {
            (Some(long), _) => long.split_once('=').map_or((long, None), |it| (it.0, Some(it.1))),
            (_, Some((short, rest))) if short.starts_with('-') => {
                (&short[1..], rest.strip_prefix('=').or(Some(rest)).filter(|it| !it.is_empty()))
            }
            _ => ("protocol", Some(&*word)),
        };
        if let Some(group) = FLAG_GROUPS.iter().find(|group| group.name == name) {
            let list = attached.map(String::from).or_else(|| words.next()).unwrap_or_default();
            entries.extend(group.read(&list)?.into_iter().map(|flag| (flag.into(), true.into())));
            continue;
        }

        let key = Key::find(name)?;
        let value = match attached {
            None if key.arity == Arity::Flag => Some(Json::Bool(true)),
            _ => attached.map(String::from).or_else(|| words.next()).map(Json::String),
        };
        let value = value.ok_or_else(|| Error::question(format!("{word} needs a value")))?;
        if key.arity != Arity::Many && entries.iter().any(|(known, _)| known == key.name) {
            return Err(Error::question(format!("{value} is a second {name}: give only one")));
        }
        entries.push((key.name.into(), value));
    }
    Ok(entries)
}

/// Deserialises a question, which is about one run unless it says otherwise.
pub(crate) fn run<'d, D: Deserializer<'d>, Q: From<Question>>(from: D) -> Result<Q, D::Error> {
    let base = Question::default().method(Method::Run);
    read(&Json::deserialize(from)?, &base).map(Q::from).map_err(D::Error::custom)
}

/// Returns a question as it is shown: with the name of its built-in scenario for what that says.
pub(crate) fn brief(question: &Question) -> Question {
    let named = question.origin.as_ref().and_then(|origin| {
        let scenario = Question::scenario(&origin.name)?;
        let own = |it: &Question| {
            Vec::from_iter(it.entries().map(|(key, value)| (key.name.to_owned(), value)))
        };
        let keys = own(question).into_iter().filter(|it| !own(&scenario).contains(it));
        let events = question.script.iter().filter(|it| !scenario.script.events.contains(it));
        let named = Question::default().method(question.method).protocol(&origin.name);
        named.script(events.cloned().collect()).read(keys).ok()
    });
    named.unwrap_or_else(|| question.clone())
}

/// Reads the name of a process, such as `p1`.
pub(crate) fn process(name: &str) -> Result<u16> {
    let number = name.strip_prefix('p').and_then(|number| number.parse().ok());
    number.ok_or_else(|| Error::File(format!("{name:?} is not a process: write p1")))
}
