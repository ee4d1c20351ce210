//! Tests `quorate prove` and `quorate advise`: their output, certificates, pictures and errors.

use crate::program::{quorate, run_printed, temp_folder};

#[test]
fn an_impossibility_fits_a_screen_and_its_certificate_is_verified() {
    let file = temp_folder("proofs-chain").join("chain.json");
    let result = quorate(&format!("prove rounds -n 3 -f 1 --certificate {}", file.display()));
    assert_eq!((result.code, &*result.err), (0, ""));
    assert!(result.out.starts_with("impossible: consensus, n = 3, f = 1, crash faults, 1 round\n"));
    assert!(result.out.contains("104 executions of 1 round, 48 final views in 1 component"));
    assert!(result.out.lines().count() <= 30, "{}", result.out);
    assert_eq!(result.out.matches("cannot tell").count(), 6, "{}", result.out);
    let again = run_printed(result.line("verify:").expect("it can be verified"));
    assert_eq!(again.code, 0, "{again:?}");
    assert!(again.out.starts_with("verified: impossible"), "{}", again.out);
    assert_eq!(run_printed(result.line("reproduce:").expect("it can be asked again")).code, 0);
}

#[test]
fn an_algorithm_is_written_as_a_table_and_verified() {
    let file = temp_folder("proofs-table").join("table.json");
    let line = format!("prove rounds -n 3 -f 2 --rounds 2 --certificate {}", file.display());
    let result = quorate(&line);
    assert_eq!((result.code, &*result.err), (0, ""));
    assert!(result.out.starts_with("solvable: "), "{}", result.out);
    assert!(result.out.contains("needs f <= n - 2"), "{}", result.out);
    let verified = quorate(&format!("prove verify {} --format json", file.display())).json();
    assert_eq!(verified["verdict"], "solvable");
}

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
fn proof_is_printed_as_one_json_object() {
    let result = quorate("prove asynchrony -n 3 --rounds 1 --format json");
    assert_eq!((result.code, &*result.err), (0, ""));
    let verdict = result.json();
    assert_eq!(verdict["schema"], "quorate/verdict");
    assert_eq!(verdict["verdict"], "impossible");
    assert_eq!(verdict["model"]["timing"], "asynchronous");
    assert_eq!(verdict["views"], 48);
    assert_eq!(verdict["work"]["runs"], 216);
    assert_eq!(verdict["requirements"][0]["name"], "agreement");
    assert_eq!(verdict["chain"].as_array().unwrap().len(), 4);
}

#[test]
fn byzantine_agreement_needs_n_above_3f_or_signatures() {
    let result = quorate("prove traitors -n 3 -f 1");
    assert_eq!((result.code, &*result.err), (0, ""));
    assert!(result.out.starts_with("impossible: "), "{}", result.out);
    assert!(result.out.contains("a chain of 3 executions"), "{}", result.out);
    assert!(result.out.contains("--signed"), "{}", result.out);
    for (line, verdict) in [
        ("prove traitors -n 4 -f 1 --rounds 1", "impossible"),
        ("prove traitors -n 4 -f 1", "solvable"),
        ("prove traitors -n 6 -f 2", "impossible"),
        ("prove traitors -n 3 -f 1 --whole", "impossible"),
        ("prove traitors -n 3 -f 1 --rounds 1 --signed", "impossible"),
        ("prove traitors -n 3 -f 1 --signed", "solvable"),
        ("prove traitors -n 2 -f 1 --signed", "impossible"),
        ("prove traitors -n 7 -f 2", "inconclusive"),
    ] {
        let found = quorate(&format!("{line} --format json")).json();
        assert_eq!(found["verdict"], verdict, "{line}");
    }
}

#[test]
fn every_protocol_breaks_in_one_of_three_runs_of_the_ring() {
    for (protocol, n, f, requirement) in [
        ("om", 3, 1, "ic2"),
        ("eig", 3, 1, "integrity"),
        ("eig", 6, 2, "integrity"),
        ("phase-king", 3, 1, "agreement"),
        ("phase-king-3f", 5, 2, "agreement"),
        ("flood-set", 3, 1, "integrity"),
        ("interactive-consistency", 3, 1, "vector-agreement"),
    ] {
        let line = format!("prove traitors -n {n} -f {f} --protocol {protocol} --format json");
        let found = quorate(&line).json();
        assert_eq!(found["verdict"], "impossible");
        let scenarios = found["scenarios"].as_array().unwrap();
        assert_eq!(scenarios.len(), 3);
        let broken = scenarios.iter().flat_map(|one| one["violated"].as_array().unwrap());
        assert!(broken.clone().any(|one| one["name"] == requirement), "{line}: {scenarios:?}");
    }
    let result = quorate("prove traitors --protocol om");
    assert!(result.out.contains("p1 says retreat (lie: should say attack)"), "{}", result.out);
    for (line, why) in [
        ("prove traitors -n 4 --protocol om", "3 <= n <= 3f"),
        ("prove traitors --protocol sm", "signatures"),
        ("prove traitors --protocol paxos", "not a protocol of synchronous rounds"),
        ("prove traitors --protocol om --signed", "cannot be used with"),
    ] {
        let result = quorate(line);
        assert_eq!(result.code, 2, "{line}");
        assert!(result.err.contains(why), "{line}: {}", result.err);
    }
}

#[test]
fn prove_asynchrony_gives_the_same_bivalent_run_as_check() {
    let result = quorate("prove asynchrony paxos --undecided 12");
    assert_eq!((result.code, &*result.err), (0, ""));
    assert!(result.out.contains("kept undecided for 12 steps"), "{}", result.out);
    assert!(
        result.out.contains("Both decisions are possible in this initial state"),
        "{}",
        result.out
    );
    let requests = ["request: 0", "request: 1"];
    assert!(requests.iter().all(|text| result.out.contains(text)), "{}", result.out);
    assert!(result.out.contains("From the end of the run: "), "{}", result.out);
    let same = quorate("check paxos --timing asynchronous --undecided 12 --budget 60s");
    assert_eq!(same.out, result.out);
    for (line, code, why) in [
        ("prove asynchrony wait-for-all", 20, ""),
        ("prove asynchrony paxos --graph a.svg", 2, "--graph is for a proof about all algorithms"),
        ("prove asynchrony paxis", 2, "did you mean paxos?"),
    ] {
        let result = quorate(line);
        assert_eq!(result.code, code, "{line}: {result:?}");
        assert!(result.err.contains(why), "{line}: {}", result.err);
    }
}

#[test]
fn every_proof_that_advise_suggests_shows_impossibility() {
    let mut lines = std::collections::BTreeSet::new();
    for (n, f) in [(2, 1), (3, 1), (3, 2), (4, 1), (4, 2), (5, 1), (40, 20)] {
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
    assert!(lines.len() > 10, "{lines:?}");
    for line in lines {
        let result = run_printed(&format!("{line} -q"));
        assert!(result.out.starts_with("impossible: "), "{line}: {result:?}");
    }
}

#[test]
fn pictures_of_a_proof_are_written() {
    let folder = temp_folder("proofs-pictures");
    let [svg, graph] = ["a.svg", "b.svg"].map(|name| folder.join(name).display().to_string());
    let result = quorate(&format!("prove rounds -q --svg {svg} --graph {graph}"));
    assert_eq!((result.code, &*result.err), (0, ""));
    let read = |path: &str| std::fs::read_to_string(path).unwrap();
    assert!(read(&svg).contains("run 6") && read(&graph).contains("p0 000"));
    assert_eq!(quorate(&format!("prove traitors -q --svg {svg}")).code, 0);
    assert!(read(&svg).contains("has 1"));
    assert_eq!(quorate(&format!("prove traitors --protocol om -q --svg {svg}")).code, 0);
    assert!(read(&svg).contains("decides retreat"));
    assert_eq!(quorate(&format!("prove rounds --rounds 2 --svg {svg}")).code, 2);
    assert_eq!(quorate(&format!("prove rounds -n 5 -f 2 --graph {graph}")).code, 2);
}

#[test]
fn limits_give_inconclusive_and_expect_sets_the_exit_code() {
    for cut in ["--budget 0s", "--memory 1k"] {
        let result = quorate(&format!("prove rounds -n 4 -f 2 {cut}"));
        assert_eq!(result.code, 20, "{result:?}");
        assert!(result.out.starts_with("inconclusive: "), "{}", result.out);
        assert!(result.out.contains("nothing is known"), "{}", result.out);
    }
    for (line, code) in [
        ("prove rounds --expect impossible -q", 0),
        ("prove rounds --expect solvable -q", 1),
        ("prove rounds --rounds 2 --expect solvable -q", 0),
        ("prove two-armies --rounds 3 --expect impossible -q", 0),
        ("prove asynchrony --by snapshot -n 2 --rounds 1 --expect impossible -q", 0),
        ("prove two-armies --loss one-a-round --expect impossible -q", 0),
        ("prove two-armies --loss of-p0 --rounds 1 --expect solvable -q", 0),
        ("prove two-armies --loss 2 --rounds 2 --expect impossible -q", 0),
        ("prove two-armies --loss 2 --rounds 3 --expect solvable -q", 0),
        ("prove two-armies --loss none,p0,p1/none --rounds 1 --expect impossible -q", 0),
        ("prove two-armies --loss none,p0,p1/none --rounds 2 --expect solvable -q", 0),
        ("prove two-armies --loss both,none --rounds 1 --expect solvable -q", 0),
        ("prove asynchrony -n 4 -f 2 --rounds 5 --expect impossible -q", 0),
        ("prove asynchrony -n 3 --order --expect impossible -q", 0),
        ("prove traitors -n 6 -f 2 --late --signed --expect impossible -q", 0),
        ("prove traitors -n 4 -f 1 --late", 2),
        ("prove asynchrony -f 0", 2),
        ("prove asynchrony -f 2 --by snapshot", 2),
        ("prove asynchrony --inputs 0,1,1", 2),
        ("prove two-armies --loss none,p2", 2),
        ("prove two-armies --loss some", 2),
        ("prove rounds -n 1", 2),
        ("prove rounds -n 3 -f 3", 2),
        ("prove rounds -n 13", 2),
        ("prove rounds --rounds 0", 2),
        ("prove two-armies --messages 2 --rounds 2", 2),
        ("prove verify /nowhere", 3),
    ] {
        assert_eq!(quorate(line).code, code, "{line}");
    }
}

#[test]
fn advice_names_protocols_that_run_or_the_theorem_and_its_proof() {
    let result = quorate("advise -n 4 -f 1 --faults byzantine");
    assert_eq!((result.code, &*result.err), (0, ""));
    for name in ["eig", "phase-king-3f", "om", "interactive-consistency", "2 rounds"] {
        assert!(result.out.contains(name), "{name}: {}", result.out);
    }
    let result = quorate("advise -n 3 -f 1 --faults byzantine");
    assert!(result.out.contains("impossible: without signatures"), "{}", result.out);
    let proof = result.line("  see:").expect("a proof is named");
    assert!(run_printed(proof).out.starts_with("impossible: "), "{proof}");
    let advice = quorate("advise -n 3 -f 1 --timing asynchronous --format json").json();
    let consensus = &advice["problems"][0];
    assert_eq!(consensus["problem"], "consensus");
    assert_eq!(consensus["impossible"]["deterministic"], true);
    assert_eq!(consensus["protocols"][0]["name"], "ben-or");
    let proof = consensus["impossible"]["proof"].as_str().unwrap();
    assert!(run_printed(proof).out.starts_with("impossible: "), "{proof}");
    for (line, why) in [
        ("advise -n 3 -f 3", "take f < n"),
        ("advise -n 3 -f 1 --faults crahs", "did you mean crash?"),
        ("advise -n 3 -f 1 --timing late", "choose from synchronous, partial, asynchronous"),
    ] {
        let result = quorate(line);
        assert_eq!(result.code, 2, "{line}");
        assert!(result.err.contains(why), "{line}: {}", result.err);
    }
}
