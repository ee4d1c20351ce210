"""Tests the proof for all ballots by brute force, on files from a grammar.

The proof may refuse a protocol. But if it proves one, `quorate prove verify` must accept the
certificate, and so find every state of its search with four real ballots in a cut.
"""

import collections
import json

import pytest
from ballot_grammar import source
from conftest import quorate, seeds, sized

import quorate as q
from quorate._check.loading import load

#: These bounds only shorten the search after a refusal. A proof covers any number of timeouts.
OPTIONS = {"n": 2, "f": 1, "inputs": "0,-", "rounds": "any", "max_timeouts": 0, "max_crashes": 0}
OPTIONS["no_theorem"] = True


def answer(seed, folder):
    """Returns what the check says of a generated protocol. Fails if a proof of it is wrong."""
    file, certificate = folder / f"generated_{seed}.py", folder / f"generated_{seed}.json"
    file.write_text(source(seed))
    verdict = q.check(load(str(file), None), certificate=certificate, verbose=True, **OPTIONS)
    context = f"seed {seed}:\n{source(seed)}\n{verdict}"
    assert "that the proof lacks" not in str(verdict), context

    if verdict.violated or "a violation beyond the given bounds" in str(verdict):
        return "violated"
    if not certificate.exists():
        return "refused"

    verified = quorate("prove", "verify", certificate, "--json")
    assert verified.returncode == 0, f"{context}\n{verified.stderr}"
    work = json.loads(verified.stdout)["work"]
    return "proved" if work["real_search_is_complete"] else "proved, with fewer ballots"


@pytest.mark.parametrize("part", range(sized(short=1, full=4)))
def test_every_state_with_four_real_ballots_lies_in_a_cut(part, tmp_path):
    # The short form has one protocol, which is proved.
    chosen = sized(short=[11], full=seeds(short=0, full=80)[part::4])
    counts = collections.Counter(answer(seed, tmp_path) for seed in chosen)
    print(dict(counts))
    # Only the proofs test anything, so the grammar must not drift towards refusals.
    assert counts["proved"] > 0, counts
