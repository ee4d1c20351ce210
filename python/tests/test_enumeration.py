"""The verdicts on generated classes agree with a plain enumeration of the fault model.

The enumeration in `cases/differential` shares no code with Quorate. It has its own reading of each
rule of the model, also of those that a class can change: queued messages to oneself, optional
requests, `any_of`, strong fairness, fair loss, least delays, and outputs before messages.
"""

import collections
import itertools
import sys

import pytest
from conftest import ROOT, seeds, sized

import quorate as q
from quorate._check.loading import load

sys.path.append(str(ROOT / "python" / "tests" / "cases" / "differential"))
from generator import case  # noqa: E402

#: For each kind of question, the number of protocols at full size.
COUNTS = {"sat": 60, "cast": 60, "inv": 100, "live": 150, "time": 50, "timelive": 40, "gst": 40}


def generated(mode):
    """Yields the seed, the source, the options and the right answers of each usable protocol."""
    for seed in itertools.count(seeds(short=1, full=1).start):
        try:
            drawn = case(mode, seed)
        except OverflowError:
            continue  # A process sends messages to itself for ever.
        if drawn:
            yield seed, *drawn[:3]


@pytest.mark.parametrize("mode", COUNTS)
def test_a_plain_enumeration_agrees(mode, tmp_path):
    tally, count = collections.Counter(), sized(short=2, full=COUNTS[mode])
    for seed, source, options, answers in generated(mode):
        (file := tmp_path / f"{mode}{seed}.py").write_text(source)
        protocol = load(str(file), None)
        if "delay" in options and protocol.links == "lossy" and "no_duplicates" not in options:
            with pytest.raises(q.QuestionError, match="message delay on links that duplicate"):
                q.check(protocol, **options)
            continue
        verdict = q.check(protocol, **options)
        for name, is_violated in answers.items():
            outcome = verdict.outcome if name == "*" else verdict.requirements[name]
            wrong = {True: ("proved", "holds", "not-tested"), False: ("violated",), None: ()}
            assert outcome not in wrong[is_violated], (seed, name, options, verdict)
            tally["open" if outcome in ("inconclusive", "no-violation") else "decided"] += 1
        if (count := count - 1) == 0:
            break
    print(mode, dict(tally))
    assert tally["decided"] > tally["open"], tally
