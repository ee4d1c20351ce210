//! The names that users give to consistency models.

/// Returns the name of a level in our spelling. SQL has capitals and blanks.
///
/// # Errors
/// If the name has several meanings.
pub(crate) fn spelled(given: &str) -> Result<String, &'static str> {
    let name = given.to_lowercase().replace([' ', '_'], "-");
    match name.as_str() {
        "snapshot" => Ok("snapshot-isolation".into()),
        // Adya's level differs from serializability only in reads by a predicate, which no
        // history has.
        "repeatable-read" => Err(
            "repeatable-read is ambiguous, since it has two meanings. For that of Adya, Elle and \
            Maelstrom, which forbids write skew (G2-item), take --consistency serializable. For \
            that of PostgreSQL, which allows it, take --consistency snapshot-isolation",
        ),
        _ => Ok(name),
    }
}
