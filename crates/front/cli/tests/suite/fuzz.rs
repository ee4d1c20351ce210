//! Fuzzes command lines and traces: the program never panics, and exits with a documented code.

use quorate_seeds::{seed, size};

use crate::program::{assert_rejected, quorate, run_args, temp_folder, write_file};

/// A seeded xorshift generator of pseudo-random numbers.
struct Random(u64);

impl Random {
    fn new(seed: u64) -> Self {
        Self(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) as usize % bound
    }

    fn pick<'a>(&mut self, from: &[&'a str]) -> &'a str {
        from[self.below(from.len())]
    }
}

const VERBS: &[&str] = &["run", "run", "run", "check", "check", "explain", "replay", "list", "ru"];

const SUBJECTS: &[&str] = &[
    "om",
    "sm",
    "eig",
    "flood-set",
    "min-flood",
    "early-deciding",
    "early-stopping",
    "phase-king",
    "phase-king-3f",
    "turpin-coan",
    "interactive-consistency",
    "dolev-strong",
    "wait-for-all",
    "generals-from-consensus",
    "consensus-from-vector",
    "vector-from-consensus",
    "nothing",
    "x.toml",
];

const OPTIONS: &[(&str, &[&str])] = &[
    ("-n", &["1", "2", "3", "4", "5", "0", "-3", "x", ""]),
    ("-f", &["0", "1", "2", "3", "-1", "9"]),
    ("--inputs", &["0,1,1", "1", "attack", "0,1,1,0", "", ",", "2,2,2,2"]),
    ("--values", &["2", "3", "a,b", "a,b,c", "a,a", "0", "-1", ","]),
    ("--crash", &["p0@1", "p1@2:p0", "p0@1:p1,p2", "p3@9", "p@", "@1", "p0@1:"]),
    ("--traitor", &["p0", "p1=random", "p2=equivocate", "p0=silent", "p1=flip", "p9", "=", "p0="]),
    ("--faulty", &["p0", "p2", "p7", ""]),
    ("--lie", &["p0@1:p1=0", "p1@2:p2=1", "p0@1:p1=", "p1@2:p1=0", "p0@1:p1==", ":", "p2@2:p0=0!"]),
    ("--omit", &["p0@1:p1", "p1@2:p0", "p0@1:p0", "p0@1"]),
    ("--omit-receive", &["p0@1:p1", "p1@1:p0", "p1@1:p1"]),
    ("--flip", &["p0@1", "p1@2#0", "p1@2:p0#0", "p0@1#99", "#", "p2@1:p0"]),
    ("--faults", &["none", "crash", "omission", "general-omission", "byzantine", "worms"]),
    ("--seed", &["0", "7", "18446744073709551615", "-1"]),
    ("--rounds", &["1", "2", "3", "5", "0", "x"]),
    ("--commander", &["p0", "p1", "p2", "p9", "me"]),
    ("--set", &["tie=median", "tie=commander", "rule=min", "tie", "=", "a=b"]),
    ("--require", &["ic1", "agreement", "integrity", "deadline", "termination,ic2", ",", "x"]),
    ("--expect", &["holds", "violated", "impossible"]),
    ("--format", &["json", "text", "yaml"]),
    ("--max-flips", &["0", "1", "2", "-1"]),
];

const FLAGS: &[&str] = &["--signed", "-q", "-v", "--no-symmetry", "--quiet", "-x", "--"];

fn line(random: &mut Random) -> Vec<String> {
    let mut line = vec![random.pick(VERBS).to_string(), random.pick(SUBJECTS).to_string()];
    if line[0] != "explain" && line[0] != "list" && line[0] != "replay" {
        line.extend(["--budget".into(), "200ms".into()]);
    }
    for _ in 0..random.below(6) {
        let (option, values) = OPTIONS[random.below(OPTIONS.len())];
        line.extend([option.into(), random.pick(values).into()]);
    }
    if random.below(4) == 0 {
        line.push(random.pick(FLAGS).into());
    }
    line
}

#[test]
fn random_command_lines_exit_with_a_documented_code() {
    let mut random = Random::new(seed(2026));
    let (lines, mut ran) = (size(60, 500), 0);
    for _ in 0..lines {
        let line = line(&mut random);
        let result = run_args(&line);
        assert!([0, 1, 2, 3, 10, 11, 12, 20].contains(&result.code), "{line:?}: {result:#?}");
        for text in ["panicked", "defect"] {
            assert!(!result.err.contains(text), "{line:?}: {result:#?}");
        }
        let refused = [2, 3].contains(&result.code);
        // On a busy machine the budget may end a single run, which then has no verdict.
        let is_late = result.code == 20 && result.err.contains("the time was up");
        assert_eq!(
            refused || is_late && result.out.is_empty(),
            result.out.is_empty() && !result.err.is_empty(),
            "{line:?}: {result:#?}"
        );
        ran += usize::from(!refused);
    }
    assert!(ran > lines / 10, "only {ran} of {lines} lines make sense");
}

#[test]
fn non_ascii_arguments_are_rejected() {
    for argument in ["\u{1f980}", "p\u{661}@1", "p3@\u{662}", "\u{202e}"] {
        for option in ["--crash", "--lie", "--flip", "--traitor", "--commander", "--inputs"] {
            let result = run_args(&["run", "om", option, argument]);
            assert_rejected(&result, 2, &format!("{option} {argument}"));
        }
    }
}

#[test]
fn unspecified_flip_hits_an_existing_bit() {
    for seed in seed(1)..=seed(size(7, 20)) {
        for flip in ["p1@1", "p2@2", "p0@2"] {
            let result = quorate(&format!("run om -n 4 -f 1 --flip {flip} --seed {seed}"));
            assert!(result.out.contains("Survives"), "{flip}, seed {seed}: {}", result.out);
        }
    }
}

/// Saves a run of OM in which a traitor equivocates. Returns the temporary folder and the text of
/// the trace.
fn saved(name: &str) -> (std::path::PathBuf, String) {
    let at = temp_folder(name);
    let path = at.join("good.jsonl").display().to_string();
    quorate(&format!("run om -n 4 -f 1 --traitor p3=equivocate --trace {path}"));
    let text = std::fs::read_to_string(path).expect("the trace is there");
    (at, text)
}

#[test]
fn any_flipped_byte_is_refused_or_harmless() {
    let (at, good) = saved("bytes");
    let mut random = Random::new(seed(5));
    for _ in 0..size(40, 150) {
        let mut bytes = good.clone().into_bytes();
        let offset = random.below(bytes.len());
        bytes[offset] ^= 1 << random.below(8);
        let path = write_file(&at, "byte.jsonl", &bytes);
        let result = run_args(&["replay", &path]);
        assert!([0, 3].contains(&result.code), "byte {offset}: {result:#?}");
        assert!(!result.err.contains("panicked") && !result.err.contains("defect"), "{result:#?}");
    }
}
