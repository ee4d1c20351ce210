//! The one way to read a file whose fields or words have other names.

use std::collections::BTreeMap;

use super::fields::Field;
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

    /// Returns what a value of a field stands for, if a rule says so.
    pub(super) fn word(&self, field: Field, value: &Value) -> Option<&Value> {
        let is_same = |word: &Value| {
            word == value || word.as_name().is_some_and(|it| value.as_name() == Some(it))
        };
        self.words.iter().find(|it| it.0 == field && is_same(&it.1)).map(|it| &it.2)
    }
}
