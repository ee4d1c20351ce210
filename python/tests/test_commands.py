"""The command `quorate`, options, errors and interruption."""

import itertools
import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import urllib.request

import pytest
from conftest import ASSIGNMENTS, QUORATE, ROOT, quorate, solution, solution_file

import quorate as q

WRONG = solution_file("phase-king/wrong/one-king")


def test_the_last_lines_of_a_report_repeat_it():
    result = quorate("check", WRONG, "-n", "5", "-f", "1", "--require", "agreement", "-v")
    assert result.returncode == 10
    for line in result.stdout.splitlines()[-2:]:
        assert quorate(*shlex.split(line.partition(": ")[2])[1:]).returncode == 10, line


def test_the_last_lines_of_a_verdict_are_python():
    cls = solution("phase-king/wrong/one-king")
    for line in str(q.check(cls, n=5, f=1)).splitlines()[-2:]:
        assert "agreement" in eval(line.partition(": ")[2], {"q": q, "PhaseKing": cls}).violated


@pytest.mark.parametrize("file", ["run.json", "run.toml"])
def test_a_saved_run_is_repeated_under_another_hash_seed(file, tmp_path, monkeypatch):
    wrong = solution_file("paxos/wrong/ignores-reports")
    monkeypatch.setenv("PYTHONHASHSEED", "1")
    assert quorate("sweep", wrong, "--trace", file, cwd=tmp_path).returncode == 10
    monkeypatch.setenv("PYTHONHASHSEED", "2")
    repeated = quorate("replay" if file == "run.json" else "run", file, cwd=tmp_path)
    assert "violated: agreement" in repeated.stdout, repeated.stderr


def test_a_process_gets_its_name_and_a_string_that_looks_like_its_id_does_not(write):
    source = """
import quorate as q

class Greeting(q.Protocol):
    faults = "none"

    def on_input(self, value):
        self.broadcast(("p1", 'say "p1"', (self.me,)))

    def on_message(self, sender, message):
        self.decide(0)
"""
    result = quorate("run", write(source), "-n", "2", "-f", "0", "--names", "Ann,Bob", "-v")
    assert '"p1"("say \\"p1\\"", (Bob,))' in result.stdout, result.stdout + result.stderr


def test_a_changed_protocol_does_not_replay():
    verdict = q.check(solution("phase-king/wrong/one-king"), n=5, f=1)
    with pytest.raises(q.FileError, match="does not fit"):
        q.replay(solution("phase-king/right/sorted-votes"), verdict)


def test_what_a_protocol_prints_is_not_in_the_json(write):
    source = WRONG.read_text().replace(
        "self.value, self.sure =", "print(1); self.value, self.sure ="
    )
    result = quorate("run", write(source + "print(2)"), "--format", "json")
    assert json.loads(result.stdout)["verdict"] == "holds"


@pytest.mark.parametrize(
    ("source", "code", "text"),
    [
        ("def f(:", 3, "protocol.py:2: SyntaxError"),
        ("raise SystemExit(0)", 3, "cannot be loaded"),
        ("", 3, "defines no subclass"),
        ("class A(q.Rounds): pass", 3, "Write def rounds(self)"),
        ("class A(q.Rounds): pass\nclass B(q.Rounds): pass", 2, "protocol.py:A or"),
    ],
)
def test_a_bad_file_gets_a_sentence(source, code, text, write):
    result = quorate("check", write(source))
    assert (result.returncode, result.stdout) == (code, "")
    assert text in result.stderr and "Traceback" not in result.stderr


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"max_crashs": 1}, "max_crashes"),
        ({"n": 3, "f": 3}, "f must be below n"),
        ({"require": "agreemnt"}, "agreement"),
        ({"max_flips": 1}, "no layout in bits"),
    ],
)
def test_a_bad_option_is_a_value_error(options, text):
    with pytest.raises(ValueError, match=text):
        q.check(solution("flood-set/right/sets"), **options)


def test_a_verdict_has_no_truth_value():
    with pytest.raises(TypeError, match="use .proved"):
        assert q.check("om", n=3, f=1)


def test_the_wheel_has_the_catalogue_and_judge(tmp_path):
    assert quorate("check", "om", "-n", "3", "-f", "1").returncode == 11
    assert "byzantine" in quorate("explain", WRONG).stdout.lower()
    history = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n"
    (tmp_path / "history.log").write_text(history)
    assert quorate("judge", tmp_path / "history.log").returncode == 10


@pytest.mark.parametrize("command", [[QUORATE], [sys.executable, "-m", "quorate"]])
def test_the_lab_answers_its_page(command, tmp_path):
    # The server must find its workers although the environment is not activated.
    environment = {**os.environ, "PATH": os.defpath}
    with subprocess.Popen(
        [*command, "lab"], stdout=subprocess.PIPE, text=True, cwd=tmp_path, env=environment
    ) as server:
        try:
            url = next(word for word in server.stdout.readline().split() if "://" in word)
            call = json.dumps({"ask": {"method": "check", "protocol": "om", "n": 3, "f": 1}})
            request = urllib.request.Request(url, call.encode(), {"Origin": url.rsplit("/", 2)[0]})
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(request, timeout=60) as response:
                last = response.read().splitlines()[-1]
        finally:
            server.kill()
    assert json.loads(last)["reply"]["outcome"] == "violated"


def test_judge_names_the_event_that_is_wrong():
    with pytest.raises(q.QuestionError, match="event 2"):
        q.judge([(0, "invoke", "read", None), (0, "ok")])


def test_judge_keeps_its_budget_while_it_reads():
    endless = itertools.cycle([(0, "invoke", "read", None), (0, "ok", "read", None)])
    assert "could not be read in time" in str(q.judge(endless, budget=0.01))


def interrupt(line, waiting, write):
    """Returns the exit code and the output of a command that gets Ctrl-C in a handler."""
    source = (ASSIGNMENTS / "phase-king" / "right" / "sorted-votes.py").read_text()
    begun = f"print('begun', flush=True)\n        {waiting}\n        self.value, self.sure ="
    verb, *options = line.split()
    command = [QUORATE, verb, write(source.replace("self.value, self.sure =", begun)), *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stderr.readline() == b"begun\n"
        process.send_signal(signal.SIGINT)
        output = process.communicate()[0].decode()
    return process.returncode, output


def test_ctrl_c_ends_a_run_at_once(write):
    assert interrupt("run", "sum(range(10**12))", write) == (-signal.SIGINT, "")


def test_ctrl_c_ends_a_check_with_the_verdict_so_far(write):
    code, output = interrupt("check -n 13 -f 3", "0", write)
    assert code in (0, 20) and "it was interrupted" in output and "proved" not in output


INTERRUPTED = """
import signal, sys
from quorate._check.loading import load

# A job in the background inherits a SIGINT that is ignored.
signal.signal(signal.SIGINT, signal.default_int_handler)

class Loud(load(sys.argv[1], None)):
    def on_input(self, value):
        print("begun", flush=True)
        {waiting}
        super().on_input(value)

try:
    q.{call}
except KeyboardInterrupt:
    print(q.check("om", n=3, f=1).outcome)
"""


@pytest.mark.parametrize(
    ("call", "waiting"),
    [
        ("check(Loud, n=6, f=2, max_timeouts=3, max_crashes=2)", "pass"),
        ("sweep(Loud, runs=4_000_000_000)", "pass"),
        ("run(Loud)", "while True: pass"),
    ],
)
def test_ctrl_c_raises_in_a_function_and_the_next_question_is_answered(call, waiting, write):
    script = write(INTERRUPTED.format(call=call, waiting=waiting))
    command = [sys.executable, script, ASSIGNMENTS / "paxos" / "right" / "tuples.py"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"begun\n"
        process.send_signal(signal.SIGINT)
        out, error = process.stdout.read(), process.stderr.read()
        assert out.endswith(b"violated\n") and error == b""


@pytest.mark.parametrize("options", [[], ["--design"], ["--adapter"]], ids=str)
def test_a_new_file_is_proved_by_the_command_that_follows_it(options, tmp_path):
    made = quorate("new", *options, "first", cwd=tmp_path)
    command = shlex.split(made.stdout.partition("Next: quorate ")[2])
    checked = quorate(*command, cwd=tmp_path)
    assert (checked.returncode, checked.stdout[:6]) == (0, "proved"), checked


def test_an_adapter_that_is_checked_as_a_protocol_names_the_right_option(tmp_path):
    quorate("new", "--adapter", "node.py", cwd=tmp_path)
    result = quorate("check", "node.py", cwd=tmp_path)
    assert "quorate check --node 'python3 node.py'" in result.stderr, result


def test_the_new_protocol_breaks_with_one_round(tmp_path):
    quorate("new", "flood.py", cwd=tmp_path)
    result = quorate("check", "flood.py", "--rounds", "1", cwd=tmp_path)
    assert result.stdout.startswith("violated: agreement"), result


def test_a_python_file_takes_synonyms_and_a_crash_beside_a_traitor(tmp_path):
    quorate("new", "flood.py", cwd=tmp_path)
    faults = ["--traitor", "p3=equivocate", "--crash", "p1@1:p0"]
    result = quorate("simulate", "flood.py", "--nodes", "4", "-f", "2", *faults, cwd=tmp_path)
    assert result.stderr.count("is read as") == 2
    assert "counts as a traitor that falls silent: p1" in result.stdout, result


def test_the_command_assumes_a_rule_without_which_a_class_is_refused(write):
    file = write("""
        class Once(q.Protocol, n=2, f=0):
            count = 0

            def on_input(self):
                if self.me == 0:
                    self.send(1, "hello")

            def on_message(self, sender, message):
                self.count += 1
                if self.count == 2:
                    self.send(0, object())

            def invariant_few(self):
                return self.count < 5
    """)
    printed = quorate("check", file).stdout
    assert printed.startswith("proved") and "no message is duplicated" in printed


def test_a_checkpoint_of_an_earlier_engine_is_done_anew(tmp_path):
    shutil.copytree(ROOT / "python/tests/cases/stored", tmp_path, dirs_exist_ok=True)
    command = ["check", "jobs.py", "--max-timeouts", "3", "--checkpoint", "jobs.checkpoint", "-v"]

    printed = quorate(*command, "--budget", "0s", cwd=tmp_path).stdout
    assert "has changed since jobs.checkpoint was saved" in printed

    # That has replaced the file by one of this engine.
    assert "was resumed" in quorate(*command, "--budget", "0s", cwd=tmp_path).stdout
    assert quorate(*command, cwd=tmp_path).stdout.startswith("violated: some-job-is-left")
