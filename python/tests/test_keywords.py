"""The typed keywords of the public functions are the options that the engines really have."""

import collections.abc
import dataclasses
import re
import subprocess
import sys
import typing

import pytest

import quorate as q
from quorate import _core
from quorate._check.supervision import Output

OUTPUT = {field.name for field in dataclasses.fields(Output)} - {"as_commands"}


@pytest.mark.parametrize(
    ("method", "options"),
    [("check", q.CheckOptions), ("sweep", q.SweepOptions), ("run", q.RunOptions)],
)
def test_each_option_has_a_keyword_of_its_shape(method, options):
    types = typing.get_type_hints(options)
    keywords = [keyword for keyword in _core.keywords(method) if keyword[0] not in ("n", "f")]
    assert set(types) == {name for name, _, _ in keywords} | OUTPUT | {"script"}

    for name, arity, words in keywords:
        hint = types[name]
        origins = [typing.get_origin(member) for member in typing.get_args(hint)]
        assert (hint is bool) == (arity == "Flag"), name
        assert (collections.abc.Sequence in origins) == (arity in ("List", "Many")), name
        if words or typing.get_origin(hint) is typing.Literal:
            assert sorted(typing.get_args(hint)) == sorted(words), name


def test_replay_has_the_keywords_of_the_output():
    assert set(typing.get_type_hints(q.OutputOptions)) == OUTPUT


def test_judge_has_the_keywords_that_its_error_lists():
    with pytest.raises(q.QuestionError, match="expected one of") as error:
        q.judge([], misspelt=True)
    listed = re.findall(r"`(\w+)`", str(error.value).partition("expected one of")[2])
    assert set(typing.get_type_hints(q.JudgeOptions)) == set(listed)


def test_mypy_rejects_wrong_keywords_and_accepts_right_ones(tmp_path):
    right = 'q.check("paxos", max_timeouts="any", links="tcp", inputs=[0, 1, None], budget=0.5)'
    wrong = [
        'q.check("paxos", max_timeout=1)',
        'q.check("paxos", links="flaky")',
        'q.check("paxos", runs=100)',
        'q.sweep("paxos", runs="many")',
        'q.run("paxos", max_crashes=1)',
        'q.replay("paxos", "run.jsonl", n=3)',
        'q.judge([], level="sequential")',
    ]
    (tmp_path / "calls.py").write_text("\n".join(["import quorate as q", right, *wrong]))

    command = [sys.executable, "-m", "mypy", "calls.py"]
    printed = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path).stdout
    rejected = {int(line) for line in re.findall(r"^calls.py:(\d+): error", printed, re.M)}
    assert rejected == set(range(3, 3 + len(wrong))), printed
