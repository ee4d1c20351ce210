"""A plain check finds thresholds that are right only for the smallest group."""

import pytest
from conftest import ROOT, quorate, sized, solution_file

IBFT = ROOT / "python" / "tests" / "cases" / "ibft.py"
#: The short form leaves out the exhaustive search of the smallest group.
SHORT = sized(short=["--guided", 1], full=[])


def headline(*arguments):
    return quorate("check", *arguments).stdout.partition("\n")[0]


def test_a_traitor_splits_five_into_two_quorums_of_three():
    line = headline(f"{IBFT}:TwoFPlusOne", *SHORT)
    assert line.startswith("violated: agreement") and "n = 5, f = 1" in line


def test_quorums_that_meet_in_a_correct_process_cannot_be_split():
    assert headline(f"{IBFT}:Right", *SHORT).startswith("no-violation" if SHORT else "proved")


@pytest.mark.parametrize(("name", "n"), [("plus-one", 9), ("four-rounds", 9), ("two-thirds", 10)])
def test_a_plain_check_in_rounds_reaches_two_traitors(name, n):
    line = headline(solution_file(f"phase-king/wrong/{name}"))
    assert line.startswith("violated: agreement") and f"n = {n}, f = 2" in line


def test_a_large_group_is_split_before_it_is_searched():
    file = solution_file("phase-king/wrong/quorum")
    assert headline(file, "-n", 10, "-f", 2).startswith("violated")


def test_guided_searches_prove_nothing():
    file = solution_file("phase-king/right/counter")
    assert headline(file, "--guided", 5).startswith("no-violation in 100")


@pytest.mark.parametrize(
    "question", ["paxos --max-crashes 0", "om --max-flips 1", "om --all-sizes"]
)
def test_guided_searches_refuse_what_they_would_ignore(question):
    result = quorate("check", *question.split(), "--guided", 1)
    assert result.returncode == 2 and "leave out --guided" in result.stderr
