"""Tests the proof for all ballots by brute force, on processes whose parts share variables.

The proof may refuse a protocol. But if it proves one, `quorate prove verify` must find every state
of its search with real ballots in a cut, and an ordinary bounded check must find no violation.
"""

import collections

import pytest
from conftest import quorate, seeds, sized
from parts_grammar import source

import quorate as q
from quorate._check.loading import load


def answer(seed, folder):
    """Returns what the check says of a generated protocol. Fails if a proof of it is wrong."""
    file, certificate = folder / f"generated_{seed}.py", folder / f"generated_{seed}.json"
    file.write_text(source(seed))
    protocol = load(str(file), "Generated")

    # The bounds only shorten the search after a refusal. A proof covers any number of timeouts.
    options = {"n": 2, "f": 1, "max_timeouts": 2, "max_crashes": 1 if seed % 3 == 0 else 0}
    options["no_theorem"] = True
    if protocol.problem is not None:
        options["inputs"] = "0,-"
    verdict = q.check(protocol, rounds="any", certificate=certificate, verbose=True, **options)
    context = f"seed {seed}:\n{source(seed)}\n{verdict}"
    assert "that the proof lacks" not in str(verdict), context

    if verdict.violated or "a violation beyond the given bounds" in str(verdict):
        return "violated"
    if not certificate.exists():
        return "refused"

    verified = quorate("prove", "verify", certificate)
    assert verified.returncode == 0, f"{context}\n{verified.stderr}"

    # The verifier's search with real ballots does not judge an invariant over states.
    bounded = q.check(protocol, **{**options, "max_timeouts": 3, "budget": "3s"})
    assert not bounded.violated, f"{context}\n{bounded}"
    return "proved"


@pytest.mark.parametrize("part", range(sized(short=1, full=4)))
def test_no_proof_disagrees_with_a_search_with_real_ballots(part, tmp_path):
    # The short form has one protocol, which is proved.
    chosen = sized(short=[5], full=seeds(short=0, full=80)[part::4])
    counts = collections.Counter(answer(seed, tmp_path) for seed in chosen)
    print(dict(counts))
    # Only the proofs test anything, so the grammar must not drift towards refusals.
    assert counts["proved"] > 0, counts
