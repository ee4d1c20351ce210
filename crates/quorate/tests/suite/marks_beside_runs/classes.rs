//! Writes real data as a certificate does, for given marks. It shares no code with the prover.
//!
//! A proof may know less of a datum than its exact class, so a datum has several texts.

use std::cmp::Ordering;

use quorate::kernel::Term;
use quorate_all_sizes::marked::certificate::ballot_names;

/// All the ways in which a certificate may write one datum.
pub(super) type Texts = Vec<String>;

/// Replaces each `#` of a template by one of the texts of the next part, in every way.
pub(super) fn fill(template: &str, parts: &[Texts]) -> Texts {
    let mut pieces = template.split('#');
    let mut all = vec![String::from(pieces.next().expect("a text has a first piece"))];
    assert_eq!(pieces.clone().count(), parts.len(), "{template}");
    for (part, piece) in parts.iter().zip(pieces) {
        let longer = |start: &String| {
            Vec::from_iter(part.iter().map(|text| format!("{start}{text}{piece}")))
        };
        all = all.iter().flat_map(longer).collect();
    }
    all
}

pub(super) fn texts(all: &[&str]) -> Texts {
    all.iter().map(ToString::to_string).collect()
}

/// Returns the text of data that the proof keeps as it is.
pub(super) fn plain(term: &Term) -> Texts {
    vec![format!("{term:?}")]
}

pub(super) fn number(term: &Term) -> usize {
    let Term::Int(number) = term else { panic!("{term:?} is no number") };
    *number as usize
}

/// The marks. Ballots and entries are their exact terms, which have the same order.
#[derive(Clone, Debug)]
pub(super) struct Marks {
    pub(super) c: Term,
    pub(super) owner: Term,
    /// The chain L. With a marked slot, it has v at k.
    pub(super) chain: Vec<Term>,
    pub(super) k: usize,
}

impl Marks {
    /// Returns the names of all ballots of one datum.
    pub(super) fn ballots<const N: usize>(&self, ballots: [&Term; N]) -> [Texts; N] {
        let mut sorted = Vec::from_iter(ballots.into_iter().filter(|term| **term != Term::Int(0)));
        sorted.sort();
        sorted.dedup();

        let below = sorted.iter().filter(|ballot| ***ballot < self.c).count();
        let above = sorted.iter().filter(|ballot| ***ballot > self.c).count();
        let names = ballot_names(below, sorted.contains(&&self.c), above);
        ballots.map(|ballot| texts(&[sorted.binary_search(&ballot).map_or("0", |at| names[at])]))
    }

    pub(super) fn ballot(&self, ballot: &Term) -> Texts {
        let [name] = self.ballots([ballot]);
        name
    }

    pub(super) fn place_of(&self, ballot: &Term) -> &'static str {
        match ballot.cmp(&self.c) {
            Ordering::Less => "below c",
            Ordering::Equal => "in c",
            Ordering::Greater => "above c",
        }
    }

    pub(super) fn name(&self, process: &Term) -> Texts {
        match process {
            Term::None => plain(process),
            _ if *process == self.owner => texts(&["<the owner>"]),
            _ => texts(&["<not the owner>"]),
        }
    }

    fn length(&self, length: usize) -> &'static str {
        if length < self.k {
            "below k"
        } else if length < self.chain.len() {
            "from k to below |L|"
        } else {
            "from |L| on"
        }
    }

    /// Returns the class of an index beside chains.
    pub(super) fn index(&self, index: &Term) -> Texts {
        vec![format!("<{}>", self.length(number(index)))]
    }

    pub(super) fn chain(&self, entries: &[&Term]) -> Texts {
        let Some(last) = entries.last() else { return texts(&["<no entries>"]) };
        let common = entries.iter().zip(&self.chain).take_while(|(one, other)| **one == *other);
        let course = match common.count() {
            common if common == entries.len().min(self.chain.len()) => "along L",
            common if common < self.k => "differs from L up to k",
            _ => "differs from L after k",
        };

        let term = self.place_of(last.children()[0]).trim_start_matches("in ");
        vec![format!("<{course}, length {}, last term {term}>", self.length(entries.len()))]
    }

    /// Returns the spans that an index beside a marked slot lies in.
    pub(super) fn slot(&self, slot: &Term) -> Texts {
        texts(match number(slot).cmp(&self.k) {
            Ordering::Less => &["<below k>", "<up to k>", "<any>"],
            Ordering::Equal => &["<k>", "<up to k>", "<from k on>", "<any>"],
            Ordering::Greater => &["<above k>", "<from k on>", "<any>"],
        })
    }

    /// Returns the class of what is in the marked slot, without its brackets.
    pub(super) fn held(&self, entry: Option<&Term>) -> &'static str {
        match entry {
            None => "nothing at k",
            Some(entry) if *entry == self.chain[self.k - 1] => "v",
            Some(_) => "not v",
        }
    }

    /// Returns the classes of the entry for a slot. Nothing need be known of one for another slot.
    pub(super) fn entry(&self, slot: &Term, entry: &Term) -> Texts {
        let mut all = vec![format!("<{}>", self.held(Some(entry)))];
        all.extend((number(slot) != self.k).then(|| "<any>".into()));
        all
    }

    pub(super) fn history(&self, history: &Term) -> Texts {
        vec![format!("<{}>", self.held(history.children().get(self.k - 1).copied()))]
    }

    /// Returns the class of some votes, which are a map or a list of pairs.
    pub(super) fn votes(&self, votes: &Term) -> Texts {
        let mut flat = votes.children();
        if matches!(votes, Term::List(_)) {
            flat = flat.into_iter().flat_map(Term::children).collect();
        }

        let Some(pair) = flat.chunks(2).find(|pair| number(pair[0]) == self.k) else {
            return texts(&["<nothing at k>"]);
        };
        let vote = pair[1].children();
        vec![format!("<{} {}>", self.held(Some(vote[1])), self.place_of(vote[0]))]
    }

    /// Returns the class of so many chosen entries, of which the first `skipped` are left out.
    pub(super) fn chosen(&self, skipped: usize, count: usize) -> Texts {
        let has_k = (skipped + 1..=skipped + count).contains(&self.k);
        texts(&[if has_k { "<applied at k>" } else { "<nothing at k>" }])
    }

    /// Returns the classes of a table of reports. `text` writes the content of one.
    pub(super) fn reports(&self, reports: &Term, text: impl Fn(&Term) -> Texts) -> Texts {
        let all =
            Vec::from_iter(reports.children().into_iter().skip(1).step_by(2).map(Term::children));
        let rank = |report: &Vec<&Term>| (report[0].clone(), report[1].children().len());
        let Some(highest) = all.iter().map(rank).max() else { return texts(&["<voters>"]) };

        let template = format!("<voters, latest {}> {{p0: (0, #)}}", self.place_of(&highest.0));
        let latest = all.iter().filter(|report| rank(report) == highest);
        latest.flat_map(|report| fill(&template, &[text(report[1])])).collect()
    }
}
