"""The files that `grade` reads and writes, for solutions and for links, and what it prints."""

import csv
import gzip
import json
import os
import re
import resource
import shutil
import subprocess
import urllib.request
from pathlib import Path

import pytest
from conftest import QUORATE, quorate

import quorate as q

CASES = Path(__file__).parent / "cases" / "grading"
ASSIGNMENT = CASES / "assignment.toml"
SOLUTION = CASES / "solution.py"
CONTROL = re.compile("[\0-\x08\x0b-\x1f\x7f-\x9f\u202e]")


def saved(source, target, encoding):
    target.write_bytes(source.read_text().replace("\n", "\r\n").encode(encoding))
    return target


@pytest.mark.parametrize(("prefix", "student"), [("", "ann"), ("plain-", "a")])
def test_the_package_grades_links(prefix, student):
    result = quorate("grade", f"{prefix}hw.toml", f"{prefix}links.txt", cwd=CASES)
    assert result.returncode == 0 and re.search(rf" {student} +3 of 3", result.stdout)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_links_are_graded_as_windows_saves_them(encoding, tmp_path):
    exercise = saved(CASES / "hw.toml", tmp_path / "HW.TOML", encoding)
    links = saved(CASES / "links.txt", tmp_path / "LINKS.TXT", encoding)
    assert re.search(" ann +3 of 3", quorate("grade", exercise, links).stdout)


def test_a_link_cannot_change_the_table(tmp_path):
    links = tmp_path / "a\x1b[2J\n.txt"
    names = ["%1B[31m%C2%9B%E2%80%AE", "x" * 60_000, "y" * 70_000]
    links.write_text("".join(f"#student={name}&answer=--%1B[2J\n" for name in names))
    table = quorate("grade", CASES / "hw.toml", links).stdout
    assert not CONTROL.search(table) and len(table.splitlines()) == 4 and len(table) < 3000
    assert "the limit is 64 KiB" in table


def test_a_file_of_links_has_a_limit(tmp_path):
    (tmp_path / "links.txt").write_bytes(b" " * (17 << 20))
    result = quorate("grade", CASES / "hw.toml", tmp_path / "links.txt")
    assert result.returncode == 3 and "the limit is 16 MiB" in result.stderr


def test_printed_commands_are_quoted(tmp_path):
    shutil.copy(CASES / "hw.toml", tmp_path / "my hw.toml")
    (tmp_path / "my links").mkdir()
    (tmp_path / "my node.py").write_text("quorate_node = None")
    for arguments, command in [
        (["exercise", "my hw.toml"], "exercise 'my hw.toml'"),
        (["grade", "my hw.toml", "my links"], "'my links'/*"),
        (["check", "my node.py"], """--node 'python3 '"'"'my node.py'"'"''"""),
    ]:
        result = quorate(*arguments, cwd=tmp_path)
        assert command in " ".join((result.stdout + result.stderr).split())


def test_the_page_of_a_student_has_no_solution(tmp_path, monkeypatch):
    exercise = tmp_path / "hw.toml"
    solution = 'solution = { lie = "p0@1:p2=retreat", title = "the model answer" }\n'
    exercise.write_text((CASES / "hw.toml").read_text() + solution)
    # No browser opens these pages, so any gzipped file stands for the WebAssembly.
    (tmp_path / "wasm.gz").write_bytes(gzip.compress(b""))
    monkeypatch.setenv("QUORATE_LAB_WASM", str(tmp_path / "wasm.gz"))

    files = ["--out", "student.html", "--solution", "TEACHER.HTML"]
    assert quorate("lab", exercise, "--student", "a", *files, cwd=tmp_path).returncode == 0
    for secret in ("the model answer", "they heard different things"):
        assert secret in (tmp_path / "TEACHER.HTML").read_text(encoding="utf-8")
        assert secret not in (tmp_path / "student.html").read_text(encoding="utf-8")


def test_the_served_page_of_a_student_has_no_solution():
    command = [QUORATE, "lab", CASES / "hw.toml", "--student", "a", "--port", "0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as lab:
        try:
            [address] = re.findall(r"http://127\.0\.0\.1:\S+", lab.stdout.readline())
            browser = urllib.request.build_opener(
                urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
            )
            with browser.open(address) as response:
                page = response.read().decode()
        finally:
            lab.kill()
    assert "Let him lie once" in page and "they heard different things" not in page


def test_an_assignment_may_begin_with_a_byte_order_mark():
    assert "4 / 4" in quorate("grade", CASES / "assignment-bom.toml", SOLUTION).stdout


def test_solutions_are_graded_and_checked_as_windows_saves_them(tmp_path):
    assignment = saved(ASSIGNMENT, tmp_path / "A.TOML", "utf-16")
    solution = saved(SOLUTION, tmp_path / "ANN.PY", "utf-8-sig")
    assert re.search("ANN +4 / 4", quorate("grade", assignment, solution).stdout)
    for reference in (solution, f"{solution}:FloodSet"):
        assert quorate("check", reference, "-n", 2, "-f", 1).stdout.startswith("proved")


def test_a_source_in_utf_16_gets_no_score_and_is_told_so():
    grade = q.grade(ASSIGNMENT, CASES / "solution-utf16.py")
    assert grade.points is None and "UTF-16" in grade.first_failure.report
    result = quorate("check", CASES / "solution-utf16.py")
    assert result.returncode == 3 and "UTF-16" in result.stderr


def test_a_refused_solution_has_a_score_for_gradescope():
    arguments = [CASES / "one-second.toml", CASES / "refused.py", "--format", "gradescope"]
    results = json.loads(quorate("grade", *arguments).stdout)
    assert results["score"] == results["tests"][0]["score"] == 0 and "by hand" in results["output"]


def test_a_solution_has_a_limit(write):
    grade = q.grade(ASSIGNMENT, write("#" * (1 << 20)))
    assert grade.points is None and "the limit is 1 MiB" in grade.first_failure.report


BAD_TOML = {
    "arrays": ("title = " + "[" * 200_000, "the limit is 80 levels"),
    "keys": ("a." * 200_000 + "a = 1", "the limit is 80 levels"),
    "both": ("title = " + ("{" + "a." * 70 + "a = ") * 70 + "1" + "}" * 70, "80 levels"),
    "huge": ("#" * (2 << 20), "the limit is 1 MiB"),
    "long-line": ("title = " + "x" * 500_000, "a.toml:1:"),
    "long-key": ("x" * 500_000 + " = 1", "xxx"),
    "huge-number": ("seconds = 1" + "0" * 5000, "a.toml:1:"),
    "escape": ('"\\u001b[2J" = 1', "[2J"),
}


@pytest.mark.parametrize("name", BAD_TOML)
@pytest.mark.parametrize("homework", ["solution.py", "links.txt"])
def test_a_bad_assignment_ends_in_one_short_line(name, homework, tmp_path):
    content, text = BAD_TOML[name]
    (tmp_path / "a.toml").write_text(content)
    result = quorate("grade", "a.toml", CASES / homework, cwd=tmp_path)
    [line] = result.stderr.splitlines()
    assert result.returncode == 3 and text in line and len(line) < 600 and not CONTROL.search(line)


@pytest.mark.parametrize("arguments", [[ASSIGNMENT, SOLUTION], ["--help"]])
def test_a_full_output_is_an_error_and_a_closed_pipe_is_none(arguments):
    def grade_to(out):
        command = [QUORATE, "grade", *arguments]
        return subprocess.run(command, stdout=out, stderr=subprocess.PIPE, text=True)

    with open("/dev/full", "w") as full:
        result = grade_to(full)
    [line] = result.stderr.splitlines()
    assert result.returncode == 3 and "standard output cannot be written" in line

    reader, writer = os.pipe()
    os.close(reader)
    result = grade_to(writer)
    os.close(writer)
    assert (result.returncode, result.stderr) == (0, "")


def test_a_counterexample_is_printed_whatever_the_encoding_of_python(write, monkeypatch):
    monkeypatch.setenv("PYTHONIOENCODING", "cp1252")
    wrong = write(SOLUTION.read_text().replace("self.f + 1", "self.f"), "журнал.py")
    result = quorate("grade", ASSIGNMENT, wrong)
    assert result.returncode == 0 and "журнал" in result.stdout and "violated" in result.stdout


def test_a_report_replaces_no_input(tmp_path):
    (tmp_path / "students").mkdir()
    solution = shutil.copy(SOLUTION, tmp_path / "students" / "ann.txt")
    result = quorate("grade", ASSIGNMENT, solution, "--out", tmp_path)
    assert result.returncode == 2 and solution.read_bytes() == SOLUTION.read_bytes()


def test_a_failed_write_leaves_the_old_report(tmp_path):
    (tmp_path / "grades.csv").write_text("old")
    missing = [f"student-{number}.py" for number in range(100)]
    result = subprocess.run(
        [QUORATE, "grade", ASSIGNMENT, *missing, "--out", tmp_path],
        capture_output=True,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000)),
    )
    assert result.returncode == 3 and (tmp_path / "grades.csv").read_text() == "old"


def test_no_control_character_of_a_solution_reaches_a_report(write, tmp_path):
    raises = SOLUTION.read_text().replace("return self.seen", r"assert 0, '\x1b[2J\x9b\r\u202e'")
    files = [
        write(raises, "a\x1b[31m\n.py"),
        write(r"raise ValueError('\x1b]0;\x07\ud800' + 'x' * 10**6)", os.fsdecode(b"\xff.py")),
    ]
    result = quorate("grade", ASSIGNMENT, *files, "--out", tmp_path / "out")
    assert len(result.stdout.splitlines()) == 3 and not CONTROL.search(result.stdout)

    written = [path for path in (tmp_path / "out").rglob("*") if path.is_file()]
    assert len(written) >= 6
    for path in written:
        text = path.read_bytes().decode()
        assert not CONTROL.search(path.name + text) and len(text) < 50_000
        # In JSON, a single backslash would stand for the character itself.
        assert path.suffix != ".json" or not re.search(r"(?<!\\)\\u001b", text)


def test_no_cell_is_a_formula_whatever_the_separator(tmp_path):
    names = ["a;=1+1", "=1", "+1", "-1", "@a", "\t=1", "\r=1", "b,=1", 'c;"=1', "d; =1", "e\n=1"]
    files = [tmp_path / f"{name}.py" for name in names]
    table = quorate("grade", ASSIGNMENT, *files, "--format", "csv").stdout
    for separator in ",;\t":
        rows = list(csv.reader(table.splitlines(), delimiter=separator))
        assert len(rows) == len(names) + 1
        assert not [cell for row in rows for cell in row if re.match(r"\s*[-=+@]", cell)]
