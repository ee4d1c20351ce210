//! Display names for processes, such as C, L1 and L2 for p0, p1 and p2.

use crate::failure::Failure;

/// The display names of p0, p1, and so on. A process without one keeps its id.
#[derive(Clone, Debug, Default)]
pub struct ProcessNames(pub Vec<String>);

impl ProcessNames {
    /// Validates the names of `--names`: distinct words of letters and digits, and no other's id.
    pub(crate) fn new(names: &[String]) -> Result<Self, Failure> {
        let is_valid = |(id, name): (usize, &String)| {
            let number = name.strip_prefix('p').and_then(|it| it.parse::<usize>().ok());
            name.starts_with(char::is_alphabetic)
                && name.chars().all(char::is_alphanumeric)
                && number.is_none_or(|it| it == id)
                && !names[..id].contains(name)
        };
        match names.iter().enumerate().find(|it| !is_valid(*it)) {
            None => Ok(Self(names.to_vec())),
            Some((_, name)) => Err(Failure::usage(format!(
                "{name:?} cannot name a process: take different words, as in --names C,L1,L2"
            ))),
        }
    }

    /// Replaces the ids in a report. Columns stay aligned as far as the gaps between them allow.
    /// Command lines keep their ids, so that they can be pasted.
    pub fn in_text(&self, text: &str) -> String {
        let line =
            |line: &str| if line.contains("quorate ") { line.into() } else { self.rename(line) };
        text.split_inclusive('\n').map(line).collect()
    }

    /// Replaces the ids in the text nodes of an SVG document.
    pub(crate) fn in_svg(&self, svg: &str) -> String {
        let node = |part: &str| match part.split_once('>') {
            Some((tag, text)) if !tag.starts_with("style") => {
                format!("{tag}>{}", self.in_text(text))
            }
            _ => part.into(),
        };
        svg.split('<').map(node).collect::<Vec<String>>().join("<")
    }

    fn rename(&self, line: &str) -> String {
        let (mut out, mut rest) = (String::new(), line);
        // The number of columns by which the output is longer than what it replaces.
        let mut excess = 0_isize;
        while let Some(first) = rest.chars().next() {
            let token =
                |is_part: fn(char) -> bool| rest.find(|it| !is_part(it)).unwrap_or(rest.len());
            let length = match first {
                ' ' => token(|it| it == ' '),
                // A colour code ends in a letter, which is no part of the next word.
                '\u{1b}' => rest.find('m').map_or(1, |end| end + 1),
                _ => token(char::is_alphanumeric).max(first.len_utf8()),
            };
            let word;
            (word, rest) = rest.split_at(length);
            let id = word.strip_prefix('p').and_then(|number| number.parse::<usize>().ok());
            if let Some(name) = id.and_then(|id| self.0.get(id)) {
                excess += name.chars().count() as isize - word.len() as isize;
                out.push_str(name);
            } else if first == ' ' && length > 1 {
                let gap = (length as isize - excess).max(1);
                excess -= length as isize - gap;
                out.push_str(&" ".repeat(gap.unsigned_abs()));
            } else {
                out.push_str(word);
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::ProcessNames;

    #[test]
    fn ids_are_replaced_and_columns_kept() {
        let names = ProcessNames(vec!["C".into(), "Alice".into()]);
        let text =
            "p0      p1      p2   p10 up1\n\u{1b}[1mp0\u{1b}[0m: p1\nquorate run --traitor p1";
        assert_eq!(
            names.in_text(text),
            "C       Alice   p2   p10 up1\n\u{1b}[1mC\u{1b}[0m: Alice\nquorate run --traitor p1"
        );
        assert_eq!(
            names.in_svg("<g id=\"p0\"><text>p0</text></g>"),
            "<g id=\"p0\"><text>C</text></g>"
        );
    }
}
