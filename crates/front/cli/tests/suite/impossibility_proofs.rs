//! Tests forged certificates of `quorate prove`, and the proofs that `quorate advise` names.

use quorate_seeds::size;

use crate::program::{quorate, run_printed, temp_folder};

#[test]
fn a_dishonest_certificate_is_refused_with_its_first_bad_link() {
    let file = temp_folder("proofs-bad").join("chain.json");
    quorate(&format!("prove two-armies --messages 2 --certificate {}", file.display()));
    let text = std::fs::read_to_string(&file).unwrap();
    let verify = format!("prove verify {}", file.display());
    std::fs::write(&file, text.replacen("\"same\": 0", "\"same\": 1", 1)).unwrap();
    let result = quorate(&verify);
    assert_eq!((result.code, &*result.out), (3, ""));
    assert!(result.err.contains("the file is damaged"), "{}", result.err);
    let mut forged: quorate_prover::Certificate = serde_json::from_str(&text).unwrap();
    let quorate_prover::Answer::Impossible { chain } = &mut forged.answer else { panic!() };
    chain[1].same = Some(1 - chain[1].same.unwrap());
    forged.digest = forged.computed_digest();
    std::fs::write(&file, serde_json::to_string(&forged).unwrap()).unwrap();
    let result = quorate(&verify);
    assert_eq!(result.code, 3);
    assert!(result.err.contains("refused: link 1: p1 can tell"), "{}", result.err);
    std::fs::write(&file, &text[..text.len() / 2]).unwrap();
    assert!(quorate(&verify).err.contains("this is not a certificate"));
}

#[test]
fn every_proof_that_advise_suggests_shows_impossibility() {
    let mut lines = std::collections::BTreeSet::new();
    let sizes = [(2, 1), (3, 1), (3, 2), (4, 1), (4, 2), (5, 1), (40, 20)];
    for (n, f) in &sizes[..size(3, sizes.len())] {
        for faults in ["crash", "general-omission", "byzantine", "byzantine --signed"] {
            for timing in ["synchronous", "partial", "asynchronous"] {
                let arguments = format!("advise -n {n} -f {f} --faults {faults} --timing {timing}");
                let advice = quorate(&format!("{arguments} --format json")).json();
                let problems = advice["problems"].as_array().unwrap();
                let theorems = problems.iter().map(|problem| &problem["impossible"]);
                for theorem in theorems.filter(|theorem| !theorem.is_null()) {
                    let line = theorem["proof"].as_str().expect("a command shows it");
                    lines.insert(line.to_string());
                }
                let bound = advice["proof"].as_str();
                lines.extend(bound.map(|line| line.replace(" --certificate FILE", "")));
            }
        }
    }
    assert!(lines.len() > size(5, 10), "{lines:?}");
    for line in lines {
        let result = run_printed(&format!("{line} -q"));
        assert!(result.out.starts_with("impossible: "), "{line}: {result:?}");
    }
}
