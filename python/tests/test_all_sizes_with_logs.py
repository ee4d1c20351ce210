"""The proof for all sizes takes a Raft with logs of any length, and none that is wrong."""

import dataclasses
import json
import random

import log_simulator
import pytest
from anonymous_grammar import finished_proof
from anonymous_simulator import Ballot
from conftest import ROOT, cases, quorate, seeds, sized
from log_grammar import (
    APPLIES,
    COMPARES,
    CONFIRMS,
    COUNTS,
    FOLLOWS,
    NO_OP,
    RAFT,
    RIGHT,
    SENDS,
    WRONG,
    changed,
    lines,
    source,
)
from log_simulator import Run, simulated_class

import quorate as q
from quorate._api.ballots import ballot_with_key
from quorate._check.loading import load
from quorate._proofs.indices import Index
from quorate._proofs.logs import Chain, Slice, Table

SIZES = list(range(1, 11))


def in_one_line(verdict):
    return " ".join(str(verdict).split())


def violations(text, sizes):
    cls = simulated_class(text)
    return {name for seed, n in enumerate(sizes) for name in Run(cls, n, seed).play()}


def proof(write, text):
    return finished_proof(load(str(write(text)), None), ["log-agreement"], first_budget=3)


# What is proved.


@pytest.mark.full_size
@pytest.mark.parametrize("name", RIGHT)
def test_a_right_raft_is_proved(write, name):
    verdict = q.check(load(str(write(changed(*RIGHT[name]))), None), all_sizes=True)
    assert verdict.proved and "for all n > 2f and all ballots" in str(verdict), verdict


@pytest.mark.full_size
@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_raft_is_not_proved(write, name):
    assert proof(write, changed(*WRONG[name])).requirements["log-agreement"] != "holds"


@pytest.mark.full_size
def test_equal_timeouts_do_not_make_the_theorem_vacuous():
    """Each process votes for itself in every run without faults, so nobody leads there."""
    file = ROOT / "python" / "tests" / "cases" / "all_sizes" / "equal_timeouts.py"
    verdict = q.check(load(str(file), None), all_sizes=True)
    assert verdict.proved and "for all n > 2f and all ballots" in str(verdict), verdict


@pytest.mark.full_size
def test_a_theorem_that_no_run_exercises_says_so(write):
    text = changed((APPLIES, "pass"))
    verdict = q.check(load(str(write(text)), None), all_sizes=True, budget="40s")
    is_explained = "holds, but does not count" in in_one_line(verdict)
    assert verdict.outcome == "not-tested" or is_explained and not verdict.proved, verdict


LEADERS = """
    @staticmethod
    def invariant_one_leader(processes):
        terms = [p.term for p in processes if p.role == "leader"]
        return len(terms) == len(set(terms))
"""


@pytest.mark.full_size
def test_a_plain_check_also_proves_one_leader_in_a_term_and_proves_only_once(write):
    verdict = q.check(load(str(write(RAFT + LEADERS)), None), verbose=True)
    assert verdict.proved and verdict.requirements["one-leader"] == "holds", verdict
    assert str(verdict).count("proof for all sizes") == 1, verdict


@pytest.mark.full_size
@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        (((" and last == self.last()", ""), (COMPARES, "last >= self.last()")), "later leader may"),
        (WRONG["commits an earlier term"], "test that log.term_at(index) is the current term"),
        (WRONG["commits with too few from six on"], "need not share one"),
    ],
    ids=["a vote is not compared", "figure 8", "six processes"],
)
def test_an_alarm_without_a_run_names_its_rule(write, changes, advice):
    verdict = proof(write, changed(*changes))
    assert verdict.violated or advice in in_one_line(verdict), verdict


#: Nobody is elected, so it has few states.
LONELY = """
class Lonely(q.Protocol):
    problem, promises, bound = "replicated-log", ["log-agreement"], "n > 2f"

    def start(self):
        self.term, self.log, self.copies = self.epoch_above(q.Ballot()), q.Log(), q.Indices()

    def on_input(self, value):
        self.log.append(self.term, (self.me, 1, value))
        self.apply(self.log[:])

    def on_message(self, sender, message):
        pass
"""


def test_two_entries_with_one_term_and_index_give_the_smallest_counterexample(write):
    verdict = q.check(load(str(write(LONELY)), None), all_sizes=True, budget="60s")
    assert verdict.violated == ["log-agreement"] and "n = 2" in str(verdict), verdict


# What is refused.

REFUSED = {
    "a loop over the log": ((FOLLOWS, "[entry for entry in self.log]"), "looks into a log"),
    "a loop over entries": ((FOLLOWS, "list(entries)"), "looks into a log"),
    "logs are compared": ((FOLLOWS, "self.log == q.Log()"), "looks into a log"),
    "a range of indices": ((FOLLOWS, "range(commit_index)"), "needs the number of an index"),
    "an index is halved": ((CONFIRMS, "Stored(self.term, len(self.log) // 2)"), "needs the number"),
    "an index meets n": ((COMPARES, "last[1] > self.n"), "mixes an index"),
    "a single slot": ((APPLIES, "self.apply(index, None)"), "applies a single slot"),
    "a counter falls": (("self.requests += 1", "self.requests += -1"), "has a command that"),
    "a counter doubles in a table": (
        ("(self.me, self.requests, value)", "(self.me, self.next_index[self.me], value)"),
        "has a command that",
    ),
    "a counter grows in large steps": (
        ("self.requests += 1", "self.requests += 1000"),
        "has a command that",
    ),
    "one entry after another": (
        (FOLLOWS, lines(2, "while commit_index > 0:", "    commit_index -= 1")),
        "may loop over the indices",
    ),
    "a test for a dataclass": (
        (FOLLOWS, lines(2, "import dataclasses", "assert dataclasses.is_dataclass(entries)")),
        "uses dataclasses, which may inspect data",
    ),
    "a test for a member": ((FOLLOWS, "hasattr(entries, '__reversed__')"), "inspects"),
    "another problem": (
        ('"replicated-log", ["log-agreement"]', '"consensus", ["agreement"]'),
        "only with problem",
    ),
    "a command is a word": ((NO_OP, NO_OP.replace("None", "'nothing'")), "has a command that"),
    "a term is a number": ((NO_OP, NO_OP.replace("self.term", "1")), "no q.Ballot"),
    "a quorum is a fraction": ((COUNTS, "reached_by(self.n / 2)"), "no formula in n and f"),
    "slices end differently": ((SENDS, "self.log[: self.next_index[peer]]"), "in a loop over"),
    "a table is durable": (
        ("    requests =", "    match_index = q.durable(q.Indices())\n    requests ="),
        "keep it in memory",
    ),
    "two names for one log": (
        (FOLLOWS, lines(2, "self.other = self.log", FOLLOWS)),
        "another place",
    ),
}


@pytest.mark.parametrize("name", REFUSED)
def test_a_use_that_the_proof_cannot_follow_is_refused(write, name):
    change, reason = REFUSED[name]
    try:
        verdict = q.check(load(str(write(changed(change))), None), all_sizes=True)
    except q.ProtocolError as error:
        assert name in ("two names for one log", "another problem"), error
    else:
        assert not verdict.proved and (verdict.violated or reason in in_one_line(verdict)), verdict


@pytest.mark.parametrize(
    ("stand_in", "real"), [(Chain, q.Log), (Slice, q.Entries), (Table, q.Indices), (Index, int)]
)
def test_a_stand_in_has_no_public_member_that_the_real_class_lacks(stand_in, real):
    members = {name for cls in stand_in.__mro__ for name in vars(cls) if name[0] != "_"}
    fields = dataclasses.fields(real) if dataclasses.is_dataclass(real) else ()
    assert members <= {*dir(real), *(field.name for field in fields)}


# Real runs.


def length_text(length, marked, k):
    return ["below k", "from k to below |L|", "from |L| on"][
        (length >= k) + (length >= len(marked))
    ]


def chain_text(chain, marked, k):
    if not chain:
        return "<no entries>"
    common = sum(1 for pair in zip(chain, marked, strict=False) if pair[0] is pair[1])
    course = "differs from L up to k" if common < k else "differs from L after k"
    if common in (len(chain), len(marked)):
        course = "along L"
    last, c = chain[-1].term, marked[-1].term
    term = "c" if last == c else "below c" if last < c else "above c"
    return f"<{course}, length {length_text(len(chain), marked, k)}, last term {term}>"


class Marks:
    """Writes the states and the messages of the assignment's Raft as a certificate does."""

    def __init__(self, marked, k, owner):
        self.marked, self.k, self.owner = marked, k, owner

    def index(self, index):
        return f"<{length_text(index, self.marked, self.k)}>"

    def name(self, process):
        return "<the owner>" if process == self.owner else "<a process>"

    def ballots(self, *ballots):
        c = self.marked[-1].term
        below = sorted({ballot for ballot in ballots if ballot and ballot < c}, reverse=True)
        above = sorted({ballot for ballot in ballots if ballot > c})
        names = {**dict(zip(below, "ba", strict=False)), **dict(zip(above, "de", strict=False))}
        return [{Ballot(): "none", c: "c", **names}[ballot] for ballot in ballots]

    def state(self, variables, timers):
        texts = {f"timer {name!r}": repr(name) for name in timers}
        texts |= {"(requests)": "'may come'", "role": repr(variables["role"]), "votes": "{...}"}
        texts |= dict.fromkeys(["match_index", "next_index"], "Indices(...)")
        texts["commit_index"] = self.index(variables["commit_index"])
        if variables["term"]:
            texts["term"] = self.ballots(variables["term"])[0]
        if variables["voted_for"] is not None:
            texts["voted_for"] = self.name(variables["voted_for"])
        if variables["log"].chain:
            texts["log"] = f"Log({chain_text(variables['log'].chain, self.marked, self.k)})"
        if variables["command"]:
            texts["command"] = "(me, <a count>, <a value>)"
        return frozenset(texts.items())

    def message(self, message):
        term, rest = self.ballots(message.term)[0], ""
        if hasattr(message, "last"):
            term, last_term = self.ballots(message.term, message.last[0])
            rest = f", last=({last_term}, {self.index(message.last[1])})"
        elif hasattr(message, "entries"):
            entries = chain_text(message.entries.chain, self.marked, self.k)
            rest = f", entries=Entries({entries}), commit_index={self.index(message.commit_index)}"
        elif hasattr(message, "index"):
            rest = f", index={self.index(message.index)}"
        elif hasattr(message, "command"):
            rest = f", command=({self.name(message.command[0])}, <a count>, <a value>)"
        return f"{type(message).__name__}(term={term}{rest})"


def test_real_runs_lie_in_the_certificate_which_is_accepted_only_for_its_code(write, tmp_path):
    file, certificate = write(RAFT), tmp_path / "raft.json"
    done = quorate("check", file, "--all-sizes", "--certificate", certificate)
    assert done.stdout.startswith("proved for all n > 2f and all ballots"), done.stdout
    listed = json.loads(certificate.read_text())["all_sizes"]

    cls, states, messages, longest = simulated_class(RAFT), set(), set(), 0
    for seed in seeds(short=20, full=1000):
        generator = random.Random(seed)
        run = Run(cls, SIZES[seed % len(SIZES)], seed, is_recorded=True)
        assert not run.play()

        chains = [variables["log"].chain for variables, _ in run.states if variables["log"].chain]
        longest = max([longest, *map(len, chains)])
        for marked in generator.sample(chains, min(len(chains), 3)):
            marks = Marks(marked, generator.randint(1, len(marked)), generator.randrange(run.n))
            states |= {marks.state(*state) for state in run.states}
            messages |= {marks.message(message) for _, _, message in run.old}

    assert states <= {frozenset(state.items()) for state in listed["parts"][0]["states"]}
    assert messages <= listed["messages"].keys()
    # The comparison would say little if the runs were short.
    assert len(states) > 150 and len(messages) > 60 and longest >= 10

    if sized(short=False, full=True):
        assert quorate("prove", "verify", certificate).returncode == 0
        # These have no state that the right Raft lacks, so only the verifier's worlds can tell.
        for name in (
            "commits an earlier term",
            "compares lengths",
            "keeps matchIndex of an earlier term",
        ):
            write(changed(*WRONG[name]))
            done = quorate("prove", "verify", certificate)
            assert done.returncode != 0 and "can be applied" in done.stdout + done.stderr, name


@pytest.mark.parametrize(
    "name",
    cases(
        ["votes for any log", "commits with half", "compares lengths"], slow=["compares lengths"]
    ),
)
def test_the_simulator_finds_a_wrong_raft(name):
    assert "log-agreement" in violations(
        changed(*WRONG[name]), [3, 4, 5] * sized(short=30, full=300)
    )


@pytest.mark.full_size
@pytest.mark.parametrize("seed", seeds(short=0, full=6))
def test_no_proof_of_a_generated_raft_disagrees_with_a_search_or_a_run(write, seed):
    text, is_wrong = source(seed)
    is_proved = proof(write, text).requirements["log-agreement"] == "holds"
    assert is_proved != is_wrong, text
    if is_proved:
        assert not violations(text, SIZES * 30 + [3] * 500), text
        searched = q.check(load(str(write(text)), None), 3, 1, no_theorem=True, guided=20)
        assert not searched.violated, searched


# The classes outside of a proof.


@pytest.mark.parametrize("seed", seeds(short=20, full=2000))
def test_a_log_does_what_that_of_the_simulator_does(seed):
    generator = random.Random(seed)
    pairs = [(q.Log(), log_simulator.Log()) for _ in range(3)]
    for step in range(60):
        (log, model), (other, other_model) = generator.choices(pairs, k=2)
        ends = [generator.choice([None, *range(-2, 8)]) for _ in range(2)]
        span, term = slice(*ends), 1 + step // 6
        match generator.randrange(5):
            case 0:
                del log[step % 7 :], model[step % 7 :]
            case 1 | 2:
                log.append(ballot_with_key(term << 16), step)
                model.append(Ballot((term,)), step)
            case _:
                entries, modelled = other[span], other_model[span]
                assert (entries.prev_index, len(entries)) == (modelled.prev_index, len(modelled))
                assert log.splice(entries) == model.splice(modelled)
        assert [command for _, command in log] == [entry.command for entry in model.chain]


def test_indices_count_only_those_that_were_set():
    indices = q.Indices(5)
    indices[0], indices[1], indices[2] = 3, 7, -1
    assert [indices[process] for process in range(4)] == [3, 7, 0, 5]
    assert [indices.reached_by(count) for count in range(5)] == [7, 7, 3, 0, 0]


@pytest.mark.parametrize(
    ("use", "error"),
    [
        (lambda log: log[0], "only slices"),
        (lambda log: log.append(1, None), "is a q.Ballot"),
        (lambda log: log.append(q.Ballot(), None), "below that of the last"),
        (lambda log: log.splice([]), "takes a slice"),
        (lambda log: log.__delitem__(slice(0, 1)), "only the end"),
        (lambda log: list(q.Indices()), "no list of processes"),
        (lambda log: type("Mine", (q.Log,), {}), "has no subclasses"),
    ],
)
def test_a_wrong_use_says_what_to_write(use, error):
    with pytest.raises((TypeError, ValueError), match=error):
        use(q.Log())
