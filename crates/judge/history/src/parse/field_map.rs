//! The one way to read a file whose fields or words have other names.

use std::collections::BTreeMap;

use super::fields::{Field, has_no_argument, is_plain_write};
use crate::event::intern_name;
use crate::history::Operation;
use crate::value::Value;

/// The rules of `--map`.
///
/// | rule | meaning |
/// | - | - |
/// | `path=key` | The field `path` is the key. `request.path` is a field of a field. |
/// | `latency=` | The verdict does not depend on this field. |
/// | `status:aborted=fail` | In the field that is the status, `aborted` stands for `fail`. |
#[derive(Clone, Debug, Default)]
pub struct FieldMap {
    pub(super) names: BTreeMap<String, Option<Field>>,
    words: Vec<(Field, Value, Value)>,
}

impl FieldMap {
    /// Adds a rule.
    ///
    /// # Errors
    ///
    /// Fails if it has another form, names no field, or contradicts an earlier rule.
    pub fn add(&mut self, rule: &str) -> Result<(), String> {
        let field = |name: &str| {
            let known = "process, type, f, key, value, expected, result, error, final?, time, \
                index, start, end or status";
            Field::named(name).ok_or_else(|| format!("{name:?} is not a field: take {known}"))
        };
        let (from, to) =
            rule.rsplit_once('=').ok_or("write it as path=key, latency= or status:aborted=fail")?;
        let is_new = if let Some((name, word)) = from.split_once(':') {
            let (field, word) =
                (field(name)?, Value::from_option(word).unwrap_or(Value::Text(word.into())));
            let is_new = self.word(field, &word).is_none();
            self.words.push((
                field,
                word,
                if to.is_empty() { Value::Nil } else { Value::from_option(to)? },
            ));
            is_new
        } else {
            let to = (!to.is_empty()).then(|| field(to)).transpose()?;
            self.names.insert(from.into(), to).is_none()
        };
        if is_new { Ok(()) } else { Err(format!("{from} has two rules")) }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty() && self.words.is_empty()
    }

    /// Returns true if a rule names a field within this one.
    pub(super) fn looks_into(&self, name: &str) -> bool {
        self.names.keys().any(|it| it.strip_prefix(name).is_some_and(|rest| rest.starts_with('.')))
    }

    /// Replaces the value of a field by what it stands for. A keyword stays a keyword.
    pub(super) fn replace(&self, field: Field, value: &mut Value) {
        *value = match (self.word(field, value), &*value) {
            (Some(Value::Text(word)), Value::Keyword(_)) => Value::Keyword(intern_name(word)),
            (Some(word), _) => word.clone(),
            (None, _) => return,
        };
    }

    /// Replaces the result of the operation `name` by what it stands for.
    pub(super) fn replace_result(&self, name: &str, result: &mut Value) {
        // A rule for the answers of cas must not change a value that is read or written.
        let is_data = has_no_argument(name) || is_plain_write(name);
        match self.word(Field::Result, result) {
            Some(Value::Bool(_)) if is_data => {}
            Some(word) => result.clone_from(word),
            None => {}
        }
    }

    /// Applies the rules to an operation whose key has been split off its values. Its result was in
    /// the field `value`, unless the file `has_results`.
    pub(crate) fn replace_parts(
        &self,
        Operation { key, call, .. }: &mut Operation,
        has_results: bool,
    ) {
        key.iter_mut().for_each(|key| self.replace(Field::Key, key));
        self.replace(Field::Value, &mut call.input);
        let Some(output) = &mut call.output else { return };
        if !has_results {
            self.replace(Field::Value, output);
        }
        // The echo of an argument is no result.
        if has_no_argument(&call.name) || *output != call.input {
            self.replace_result(&call.name, output);
        }
    }

    /// Returns what a value of a field stands for, if a rule says so.
    pub(super) fn word(&self, field: Field, value: &Value) -> Option<&Value> {
        let is_same = |word: &Value| {
            word == value || word.as_name().is_some_and(|it| value.as_name() == Some(it))
        };
        self.words.iter().find(|it| it.0 == field && is_same(&it.1)).map(|it| &it.2)
    }
}
