"""What the Python functions show of a verdict or an error, and when they draw a run."""

import copy
import pickle
import time
from pathlib import Path

import pytest
from conftest import quorate, sized

import quorate as q
from quorate._check.loading import load

CASES = Path(__file__).parent / "cases" / "grading"


def test_a_verdict_has_no_escape_code():
    verdict = q.check(load(str(CASES / "escape.py"), None))
    assert verdict.violated and "[31mred" in str(verdict)
    for text in (str(verdict), verdict._repr_html_(), verdict.traceback or ""):
        assert "\x1b" not in text


def test_an_error_has_no_escape_code(write):
    file = write("raise ValueError('\x1b[2J')")
    with pytest.raises(q.ProtocolError, match=r"\\u001b\[2J") as refusal:
        load(str(file), None)
    with pytest.raises(q.FileError, match=r"\\u001b\[2J") as failure:
        q.replay("om", "\x1b[2J")
    assert "\x1b" not in f"{refusal.value} {failure.value} {quorate('check', file).stderr}"


def test_a_source_that_is_nested_too_deeply_ends_in_no_traceback(write):
    source = (CASES / "flood.py").read_text().replace("self.f + 1", "self.f + 1" + " + 0" * 900)
    result = quorate("check", write(source), "-n", 2, "-f", 1)
    assert "Traceback" not in result.stderr and len(result.stderr.splitlines()) <= 2


def test_a_run_is_drawn_only_on_request():
    started = time.process_time()
    verdict = q.run("heartbeat", until=sized(short="5s", full="100s"), quiet=True)
    ran = time.process_time()
    assert not {"svg", "trace", "_page"} & vars(verdict).keys()

    assert "<svg" in verdict.svg and verdict.events and "<html" in verdict.steps().html
    assert ran - started < time.process_time() - ran


def test_a_copy_of_a_verdict_keeps_its_run():
    verdict = q.run("om")
    for other in (pickle.loads(pickle.dumps(verdict)), copy.deepcopy(verdict)):
        assert (other.svg, other.trace) == (verdict.svg, verdict.trace)
        assert other.steps().html == verdict.steps().html


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_class_replays_a_trace_as_windows_saves_it(encoding, tmp_path):
    flood = load(str(CASES / "flood.py"), None)
    (tmp_path / "run.jsonl").write_bytes(q.run(flood, 3, 1).trace.encode(encoding))
    assert q.replay(flood, tmp_path / "run.jsonl").outcome == "holds"
