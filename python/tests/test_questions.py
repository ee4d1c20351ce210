"""The question that is answered is the question that was asked."""

import subprocess
import sys

import pytest
from conftest import ROOT, quorate

import quorate as q
from quorate import _cli
from quorate._check.loading import load

CASES = ROOT / "python" / "tests" / "cases"
LEAST = load(str(CASES / "least.py"), None)


@pytest.mark.parametrize(("file", "n"), [("one_token.py", 2), ("counts_answers.py", 3)])
def test_links_repeat_a_message_only_if_they_may(file, n):
    result = quorate("check", file, "-n", n, "-f", 0, "--assume", "no-duplicates", cwd=CASES)
    assert result.stdout.startswith("proved") and "no duplicates" in result.stdout, result
    cls = load(str(CASES / file), None)
    assert q.check(cls, n, 0).violated == ["no-exception"]
    assert q.check(cls, n, 0, no_duplicates=True).proved
    assert q.check(cls, n, 0, links="tcp").proved


def test_tcp_keeps_the_order_may_lose_and_never_repeats():
    class Rising(q.Protocol):
        problem, links, largest_step = None, "tcp", 2
        assumes = ["fifo"]

        def start(self):
            self.latest = 0
            if self.me == 0:
                self.send(1, 1)
                self.send(1, 2)

        def on_message(self, sender, message):
            assert 0 < message - self.latest <= self.largest_step
            self.latest = message

    class Gapless(Rising):
        largest_step = 1

    assert q.check(Rising, 2, 0).proved
    assert q.sweep(Rising, 2, 0, runs=300).outcome == "no-violation"
    assert q.check(Rising, 2, 0, links="lossy").violated == ["no-exception"]
    assert q.check(Gapless, 2, 0).violated == ["no-exception"]


@pytest.mark.parametrize(
    "line",
    [
        "title-with-flips.toml",
        "commander-p1.toml --traitor C",
        "om -n 3 -f 1 --commander=p1 --traitor C",
        "om -n 4 -f 1 --traitor=L2",
        "om -n 4 -f 1 --values a.py,b.py",
        "least.py:Least -n 3 -f 0 --values flip,protect --inputs flip,flip,flip",
    ],
)
def test_a_word_means_what_its_place_says(line):
    result = quorate("run", *line.split(), cwd=CASES)
    assert result.stdout.startswith("holds"), result


def test_keywords_name_generals_as_options_do():
    def traitors(**keywords):
        processes = q.run("om", 4, 1, **keywords).json["processes"]
        return [it["id"] for it in processes if it["faulty"]]

    assert traitors(traitor="L2") == ["p2"]
    assert traitors(traitor="C", commander="p1") == ["p1"]


@pytest.mark.parametrize(
    "keywords", [{"script": "flip p0@1"}, {"traitor": "L1=flip"}, {"protect": "crc"}]
)
def test_flipped_bits_are_refused_however_they_are_asked_for(keywords):
    with pytest.raises(q.QuestionError, match="no layout in bits"):
        q.run(LEAST, 3, 1, **keywords)


def test_a_message_to_no_process_is_a_violation(write):
    path = write((CASES / "one_token.py").read_text().replace("send(1,", "send(7,"))
    assert q.check(load(str(path), None), 2, 0).violated == ["no-exception"]


@pytest.mark.parametrize("loop", ["while True: pass", "sum(range(10**12))"])
def test_an_endless_handler_ends_the_command_with_its_event(loop, write):
    path = write((CASES / "one_token.py").read_text().replace("self.tokens += 1", loop))
    result = quorate("check", path, "-n", 2, "-f", 0, "--budget", "1s", "--require", "no-exception")
    assert result.returncode == 20
    assert "on_message of p1 does not return" in result.stderr and "from p0" in result.stderr


def test_the_budget_ends_the_repetition_of_a_run_on_plain_objects():
    class Slow(q.Rounds):
        def rounds(self):
            return 100

        def start(self, value):
            pass

        def send(self, round):
            return None

        def receive(self, round, inbox):
            sum(range(10**5))

    with pytest.raises(q.UnfinishedError, match="time was up"):
        q.run(Slow, 60, 0, budget="1s")


STUBBORN = """
import logging
import quorate as q

logging.basicConfig(level=logging.INFO, filename="/dev/null")

class Stubborn(q.Protocol):
    problem = None

    def start(self):
        self.send(0, 0)

    def on_message(self, sender, message):
        while True:
            try:
                while True:
                    logging.info("retry")
            except:
                pass

try:
    q.run(Stubborn, 2, 0, budget="10ms")
except q.UnfinishedError:
    print("given up")
"""


def test_a_program_exits_although_a_handler_catches_its_cancellation(write):
    file = write(STUBBORN)
    options = {"capture_output": True, "text": True, "cwd": file.parent, "timeout": 300}
    result = subprocess.run([sys.executable, file], **options)
    assert (result.returncode, result.stdout) == (0, "given up\n"), result


def test_a_file_that_never_finishes_loading_is_given_up(write, monkeypatch):
    monkeypatch.setattr(_cli, "LOADING_SECONDS", 0.1)
    with pytest.raises(q.ProtocolError, match="does not finish loading"):
        _cli._load(str(write("while True: pass")), "endless", ["check"])


def test_a_trace_is_replayed_with_a_file_that_has_moved(write, tmp_path):
    path = write((CASES / "least.py").read_text())
    assert quorate("run", path, "--trace", "run.json", cwd=tmp_path).returncode == 0
    path.rename(tmp_path / "moved.py")
    assert quorate("replay", "run.json", cwd=tmp_path).returncode == 3
    assert quorate("replay", "run.json", "moved.py", cwd=tmp_path).returncode == 0


def test_a_generator_may_change_an_event_that_it_has_yielded():
    def history():
        event = {"process": 0}
        for operation, value in [("write", 1), ("write", 2), ("read", 1)]:
            for kind in ("invoke", "ok"):
                event.update(type=kind, f=operation, value=value)
                yield event

    assert q.judge(history()).violated == ["linearizability"]
