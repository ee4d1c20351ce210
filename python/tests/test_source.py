"""There is no proof without the source, because some mistakes can be seen only there.

The safeguards once took a missing source for an empty file. So a class that was refused as a file
was proved if it came from standard input, or had a comment in Windows-1252.
"""

import doctest
import importlib
import itertools
import json
import py_compile
import subprocess
import sys
import textwrap
import zipfile

import pytest
from conftest import ROOT, python_blocks, quorate

import quorate as q

RIGHT = """\
import quorate as q

class Election(q.Protocol, n=2):
    is_leader = is_acked = is_stored = False

    def on_input(self):
        self.is_leader = self.me == 0

    @staticmethod
    def invariant_one_leader(processes):
        assert all(p.me == 0 or not p.is_leader for p in processes)
"""
WRONG = RIGHT.replace("self.me == 0", "True")
#: The invariant lacks its `all`.
GENERATOR = WRONG.replace("assert all(", "assert (")
KEPT = "    def invariant_kept(self):\n        "

#: Classes that no search finds fault with, each with what its file gets instead of a proof.
MISTAKES = {
    "generator": (GENERATOR, "is a generator, which is always true"),
    "annotation": (RIGHT + '    links: "lossy"\n', "is only an annotation"),
    "repetition": (RIGHT + '    links = "lossy"\n    links = "tcp"\n', "has links twice"),
    "indentation": (RIGHT + "def invariant_calm(self): return False\n", "is not a method"),
    "handler": (RIGHT + "    def on_restart(self): pass\n", "is never called"),
    "premise": (
        RIGHT + KEPT + "if self.is_acked:\n            assert self.is_stored\n",
        "not-tested",
    ),
}
# Python 3.10 knows only lines, and so cannot tell whether a part of one has run.
if sys.version_info >= (3, 11):
    IMPLICATION = "assert not self.is_acked or self.is_stored\n"
    MISTAKES["premise within a line"] = (RIGHT + KEPT + IMPLICATION, "not-tested")

_numbers = itertools.count()


@pytest.fixture
def save(tmp_path, monkeypatch):
    """Writes a module with a new name, and returns its file."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def save(source):
        file = tmp_path / f"saved_{next(_numbers)}.py"
        file.write_text(textwrap.dedent(source), encoding="utf-8")
        importlib.invalidate_caches()
        return file

    yield save
    for name in [name for name in sys.modules if name.startswith("saved_")]:
        del sys.modules[name]


def imported(file):
    return importlib.import_module(file.stem)


def answer(cls):
    """Returns the report of a check, or its refusal."""
    try:
        return str(q.check(cls))
    except q.ProtocolError as error:
        return str(error)


def python(*arguments, stdin=None, cwd=None):
    command = [sys.executable, *map(str, arguments)]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, cwd=cwd)


def as_bytecode(file):
    py_compile.compile(file, file.with_suffix(".pyc"), doraise=True)
    file.unlink()
    importlib.invalidate_caches()
    return imported(file)


def from_exec(source, save):
    names = {"__name__": "typed"}
    exec(source, names)
    return names["Election"]


def from_exec_without_name(source, save):
    names = {}
    exec(source, names)
    return names["Election"]


def from_exec_as_another_file(source, save):
    names = {"__name__": "typed"}
    exec(compile(source, save("x = 1"), "exec"), names)
    return names["Election"]


def from_bytecode(source, save):
    return as_bytecode(save(source)).Election


def from_deleted_file(source, save):
    file = save(source)
    cls = imported(file).Election
    file.unlink()
    return cls


def from_file_with_other_lines(source, save):
    file = save(source)
    cls = imported(file).Election
    file.write_text("# A new comment.\n" + source)
    return cls


def from_file_that_is_being_edited(source, save):
    file = save(source)
    cls = imported(file).Election
    file.write_text(source + "def")
    return cls


#: The ways to get a class without its source, each with a part of the reason that is given.
LOSSES = {
    from_exec: "no text for exec",
    from_exec_without_name: "no text for exec",
    from_exec_as_another_file: "has changed since",
    from_bytecode: "does not exist",
    from_deleted_file: "does not exist",
    from_file_with_other_lines: "has changed since",
    from_file_that_is_being_edited: "has changed since",
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_is_found_in_a_file_and_is_not_proved_without_one(mistake, save):
    source, expected = MISTAKES[mistake]
    assert expected in answer(imported(save(source)).Election)

    for load, reason in LOSSES.items():
        with pytest.raises(q.ProtocolError, match=f"there is no proof.*{reason}"):
            q.check(load(source, save))


@pytest.mark.parametrize("load", LOSSES)
def test_a_counterexample_needs_no_source_and_proves_no_other_invariant(load, save):
    source = WRONG + "    def invariant_blind(self): assert (False for _ in 'a')\n"
    cls = load(source, save)
    verdict = q.check(cls)
    assert verdict.violated == ["one-leader"] and verdict.requirements["blind"] == "not-tested"
    assert LOSSES[load] in str(verdict)
    assert q.replay(cls, verdict).violated == ["one-leader"]


def test_no_requirement_of_a_standard_problem_is_proved_without_the_source(save):
    source = """import quorate as q

class Election(q.Protocol, n=2):
    problem = "consensus"

    def on_input(self, value):
        self.decide(value)

    def on_message(self, sender, message):
        pass
"""
    assert "\n  proved " in str(q.check(imported(save(source)).Election))

    for load in LOSSES:
        verdict = q.check(load(source, save))
        assert verdict.violated and "\n  proved " not in str(verdict)


def test_random_runs_need_no_source(save):
    cls = from_exec(RIGHT, save)
    assert q.sweep(cls, runs=10).outcome == "no-violation"
    assert q.run(cls).outcome == "holds"


def test_a_handler_that_waits_is_replayed_without_its_source(save):
    def waiting(source):
        return source.replace(
            "def on_input(self):", "async def on_input(self):\n        await q.sleep(1)"
        )

    assert q.check(from_exec(waiting(WRONG), save)).violated == ["one-leader"]
    assert "there is no proof" in answer(from_exec(waiting(RIGHT), save))


@pytest.mark.parametrize("way", ["-", "-c"])
def test_a_program_that_is_typed_is_not_proved(way, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program = GENERATOR + "print(q.check(Election))"
    done = python("-", stdin=program) if way == "-" else python("-c", program)
    assert done.stdout == "" and "Put that code into a .py file" in done.stderr


def test_a_typed_program_can_prove_an_imported_class(save):
    file = save(
        RIGHT.replace("def on_input(self):", "async def on_input(self):\n        await q.sleep(MS)")
        + "MS = 1"
    )
    program = f"from {file.stem} import *; print(q.check(Election).outcome)"
    assert python("-", stdin=program, cwd=file.parent).stdout == "proved\n"


@pytest.mark.parametrize(
    ("loaded", "repaired"),
    [
        (GENERATOR, WRONG),
        (MISTAKES["annotation"][0], RIGHT + '    links = "lossy"\n'),
        (MISTAKES["indentation"][0], RIGHT + "    def invariant_calm(self): return False\n"),
    ],
    ids=["function", "class", "module"],
)
def test_a_repaired_file_must_be_loaded_again(loaded, repaired, save):
    file = save(loaded)
    module = imported(file)
    assert "there is no proof" not in answer(module.Election)

    file.write_text(repaired)
    with pytest.raises(q.ProtocolError, match="has changed since.*importlib.reload"):
        q.check(module.Election)
    assert q.check(importlib.reload(module).Election).outcome in ("proved", "violated")


def test_a_repaired_mixin_must_be_loaded_again(save):
    mixin = save('class Lossy:\n    links: "lossy"\n    def start(self): pass\n')
    source = RIGHT.replace("(q.Protocol", "(Lossy, q.Protocol")
    cls = imported(save(f"from {mixin.stem} import Lossy\n{source}")).Election
    assert "is only an annotation" in answer(cls)

    mixin.write_text(mixin.read_text().replace("links:", "links ="))
    assert "has changed since" in answer(cls)


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ('links: "lossy"', "is only an annotation"),
        ('links = "lossy"; links = "tcp"', "has links twice"),
        ('links = "lossy"', "proved"),
    ],
)
def test_a_mixin_without_methods_needs_its_source_if_it_declares_something(body, expected, save):
    """Such a class has no code that names its file, and so was never read."""
    mixin = f"class Lossy:\n    {body}\n"
    source = RIGHT.replace("(q.Protocol", "(Lossy, q.Protocol")
    assert expected in answer(imported(save(mixin + source)).Election)

    compiled = as_bytecode(save(mixin)).__name__
    for top in (f"exec({mixin!r})", f"from {compiled} import Lossy"):
        cls = imported(save(f"{top}\n{source}")).Election
        assert "the source of Lossy is missing" in answer(cls)


@pytest.mark.parametrize(
    "base",
    [
        "class Base(q.Protocol): pass",
        "class Base:\n    def start(self): pass",
        "class Base:\n    @property\n    def rank(self): return 0",
    ],
    ids=["protocol", "method", "property"],
)
def test_a_base_class_needs_its_source_too(base, save):
    source = RIGHT.replace("class Election(", f"exec({base!r})\nclass Election(Base, ")
    assert "there is no proof" in answer(imported(save(source)).Election)
    assert q.check(imported(save(source.replace(f"exec({base!r})", base))).Election).proved


def test_an_edit_that_changes_no_code_keeps_the_proof(save):
    file = save(RIGHT)
    cls = imported(file).Election
    file.write_text(RIGHT + "# Reviewed.\n")
    assert q.check(cls).proved


def test_the_statement_of_an_abstract_class_is_read(save):
    source = MISTAKES["annotation"][0].replace("q.Protocol", "q.Protocol, abc.ABC")
    assert "is only an annotation" in answer(imported(save("import abc\n" + source)).Election)


HELPER = "def is_first(p):\n    assert (False for _ in 'a')\n    return p.me == 0\n"


@pytest.mark.parametrize("call", ["self.me == 0", "p.me == 0"], ids=["handler", "invariant"])
@pytest.mark.parametrize("way", ["exec", "bytecode", "edited", "decorated"])
def test_a_helper_needs_its_source_too(call, way, save):
    helper = save(HELPER)
    top = f"from {helper.stem} import is_first"
    if way == "exec":
        top = f"exec({HELPER!r})"
    elif way == "bytecode":
        as_bytecode(helper)
    else:
        imported(helper)
        helper.write_text(HELPER.replace("assert (", "assert all("))
    if way == "decorated":
        top += "\nimport functools\nis_first = functools.partial(is_first)"

    source = RIGHT.replace(call, f"is_first({call.partition('.')[0]})")
    assert "the source of is_first is missing" in answer(
        imported(save(f"{top}\n{source}")).Election
    )


#: The ways to a helper `small` of the module `{h}`: the top of a file, and a line of its invariant.
ROUTES = {
    "local import": ("", "from {h} import small; small(processes)"),
    "local module": ("", "import {h} as module; module.small(processes)"),
    "default": ("import {h}\ndef go(ps, f={h}.small): f(ps)", "go(processes)"),
    "keyword default": ("import {h}\ndef go(ps, *, f={h}.small): f(ps)", "go(processes)"),
    "default module": ("import {h}\ndef go(ps, m={h}): m.small(ps)", "go(processes)"),
    "namespace": ("import {h}, types\nR = types.SimpleNamespace(c={h}.small)", "R.c(processes)"),
    "kept module": ("import {h}, types\nR = types.SimpleNamespace(m={h})", "R.m.small(processes)"),
    "slot": (
        "import {h}\nclass Rules: __slots__ = ('c',)\nR = Rules()\nR.c = {h}.small",
        "R.c(processes)",
    ),
    "module as argument": ("import {h}\ndef go(ps, m): m.small(ps)", "go(processes, {h})"),
    "computed name": ("import {h}", "getattr({h}, 'sm' + 'all')(processes)"),
    "computed method": (
        "import {h}\nclass Rules: c = staticmethod({h}.small)",
        "getattr(Rules, 'C'.lower())(processes)",
    ),
    "own module": (
        "import sys\nfrom {h} import small",
        "getattr(sys.modules[__name__], 'small')(processes)",
    ),
    "set": ("import {h}\nRULES = {{{h}.small}}", "for rule in RULES: rule(processes)"),
    "partial": (
        "import {h}, functools\ngo = functools.partial(lambda ps, f: f(ps), f={h}.small)",
        "go(processes)",
    ),
}


@pytest.mark.parametrize("route", ROUTES)
def test_a_helper_is_read_however_an_invariant_gets_it(route, save):
    def answer_with(assertion):
        helper = save(f"def small(ps):\n    assert {assertion}(p.me < 2 for p in ps)\n")
        top, line = (part.format(h=helper.stem) for part in ROUTES[route])
        return answer(imported(save(f"{top}\n{RIGHT}        {line}\n")).Election)

    assert "is a generator, which is always true" in answer_with("")
    assert answer_with("all").startswith("proved")


@pytest.mark.parametrize("call", ["go({h})", "getattr({h}, 'fresh')()"])
def test_the_state_of_a_module_that_is_passed_around_is_seen(call, save):
    helper = save("seen = []\ndef fresh():\n    seen.append(0)\n    return len(seen) > 99")
    top = f"import {helper.stem}\ndef go(module): return module.fresh()\n"
    design = RIGHT.replace("self.me == 0", call.format(h=helper.stem))
    assert ".seen, which all processes share" in answer(imported(save(top + design)).Election)


@pytest.mark.parametrize(
    "line",
    [
        "from .rules import small; small(processes)",
        "from . import rules; rules.small(processes)",
        "from saved_app import rules; rules.small(processes)",
        "import saved_app.rules; saved_app.rules.small(processes)",
    ],
)
def test_a_helper_is_read_if_an_invariant_imports_it_from_a_package(line, save, tmp_path):
    package = tmp_path / "saved_app"
    package.mkdir()
    (package / "rules.py").write_text("def small(ps):\n    assert (p.me < 0 for p in ps)\n")
    (package / "design.py").write_text(f"{RIGHT}        {line}\n")
    importlib.invalidate_caches()
    assert "is a generator" in answer(importlib.import_module("saved_app.design").Election)


def test_the_state_of_a_module_within_a_passed_module_is_seen(save):
    inner = save("owners = set()")
    outer = save(f"import {inner.stem} as registry")
    top = f"import {outer.stem}\ndef claim(app): return app.registry.owners.add(0)\n"
    design = RIGHT.replace("self.me == 0", f"bool(claim({outer.stem}))")
    assert ".owners, which all processes share" in answer(imported(save(top + design)).Election)


def test_the_default_of_a_context_variable_is_shared(save):
    top = "import contextvars\nSEEN = contextvars.ContextVar('seen', default=set())\n"
    design = RIGHT.replace("self.me == 0", "bool(SEEN.get().add(0))")
    design = design.replace("def on_input", "async def on_input")
    assert "SEEN, which all processes share" in answer(imported(save(top + design)).Election)


def test_a_proof_says_that_handlers_do_not_inherit_a_context(save):
    top = "import contextvars\nLEADERS = contextvars.ContextVar('n', default=1)\n"
    design = RIGHT.replace("self.me == 0", "self.me < LEADERS.get()").replace(
        "def on_input", "def start(self): LEADERS.set(2)\n    async def on_input"
    )
    verdict = q.check(imported(save(top + design)).Election)
    assert "sets in a ContextVar" in " ".join(str(verdict).split())


def test_a_context_variable_keeps_the_value_from_its_import(save):
    top = "import contextvars\nLEADERS = contextvars.ContextVar('n', default=1)\nLEADERS.set(2)\n"
    design = RIGHT.replace("self.me == 0", "self.me < LEADERS.get()")
    design = design.replace("def on_input", "async def on_input")
    assert q.check(imported(save(top + design)).Election).violated == ["one-leader"]


@pytest.mark.parametrize(
    "top",
    [
        "import argparse\nN = argparse.Namespace(seen=[])\ndef note(x): N.seen.append(x)",
        "import functools\nSEEN = []\nnote = functools.singledispatch(print)\n"
        "note.register(int, lambda x: SEEN.append(x))",
    ],
    ids=["namespace", "dispatch"],
)
def test_state_behind_an_object_of_python_is_seen(top, save):
    design = RIGHT.replace("self.me == 0", "bool(note(0))")
    assert "which all processes share" in answer(imported(save(f"{top}\n{design}")).Election)


def test_the_command_shows_a_counterexample_but_no_proof_without_a_helper(save):
    def file(source):
        return save(f"exec({HELPER!r})\n" + source.replace("p.me == 0", "is_first(p)"))

    refused = quorate("check", file(RIGHT))
    assert (refused.returncode, refused.stdout) == (3, "") and "is_first" in refused.stderr
    assert quorate("check", file(WRONG)).returncode == 10
    assert quorate("sweep", file(RIGHT), "--runs", 10).returncode == 0


DRAWS = "import uuid\nWORKER = str(uuid.uuid4())"


def reader_of_worker(settings):
    waits = "async def on_input(self):\n        await q.sleep(1)\n        assert WORKER"
    return f"from {settings.stem} import WORKER\n" + RIGHT.replace("def on_input(self):", waits)


def test_a_value_from_a_module_without_source_may_have_been_drawn(save):
    settings = save(DRAWS)
    as_bytecode(settings)
    cls = imported(save(reader_of_worker(settings))).Election
    assert f"the source of {settings.stem}.pyc is missing" in answer(cls)


def test_globals_that_no_file_explains_may_have_been_drawn(save):
    """So it is in doctest, which keeps the text of an example, but not what ran before it."""
    file = save(RIGHT.replace("self.me == 0", "self.me == 0 and bool(WORKER)"))
    names = {"__name__": "typed"}
    exec(DRAWS, names)
    exec(compile(file.read_text(), file, "exec"), names)
    assert "no id or time from the import of the program" in answer(names["Election"])


def test_a_package_without_a_file_has_drawn_nothing(save, tmp_path):
    (tmp_path / "saved_package").mkdir()
    (tmp_path / "saved_package" / "values.py").write_text("FIRST = 0")
    source = "from saved_package import values\n" + RIGHT.replace("me == 0", "me == values.FIRST")
    report = answer(imported(save(source)).Election)
    assert report.startswith("proved") and "import of" not in report


def test_a_repaired_module_of_values_must_be_loaded_again(save):
    settings = save(DRAWS)
    module = imported(save(reader_of_worker(settings)))
    assert "WORKER is drawn once" in answer(module.Election)

    settings.write_text("WORKER = 'w'")
    assert "has changed since" in answer(module.Election)
    importlib.reload(imported(settings))
    assert q.check(importlib.reload(module).Election).proved


def test_a_module_of_values_may_be_edited_before_the_first_check(save):
    settings = save(DRAWS)
    module = imported(save(reader_of_worker(settings)))
    settings.write_text("WORKER = 'w'")
    for _ in range(2):
        assert "has changed since" in answer(module.Election)

    importlib.reload(imported(settings))
    settings.write_text("# Reviewed.\nWORKER = 'w'")
    assert q.check(importlib.reload(module).Election).proved


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ("sys.dont_write_bytecode = True; {load}; import quorate; {edit}", "has changed since"),
        ("sys.dont_write_bytecode = False; {load}; {edit}", "has changed since"),
        ("sys.dont_write_bytecode = False; {edit}; {load}", "proved"),
    ],
    ids=["edit after quorate", "edit before quorate", "edit before the import"],
)
def test_a_module_of_values_may_be_imported_before_this_package(steps, expected, save):
    settings = save(DRAWS)
    design = save(reader_of_worker(settings))
    edit = f"pathlib.Path({settings.name!r}).write_text('WORKER = 1')"
    steps = steps.format(load=f"import {settings.stem}", edit=edit)
    program = f"import pathlib, sys; {steps}; from {design.stem} import *; print(q.check(Election))"
    done = python("-c", program, cwd=design.parent)
    assert expected in done.stdout + done.stderr


def test_a_checkpoint_of_edited_code_is_not_continued_as_that_of_the_new_code(save, tmp_path):
    options = {"checkpoint": tmp_path / "saved", "max_timeouts": 0}
    file = save(RIGHT)
    module = imported(file)
    file.write_text(RIGHT.replace("self.me == 0", "self.me < 1"))
    with pytest.raises(q.ProtocolError, match="has changed since"):
        q.check(module.Election, budget=0, **options)
    verdict = q.check(importlib.reload(module).Election, **options)
    assert "the search began again" in str(verdict.json["notes"])


def test_a_checkpoint_notices_an_edit_of_a_module_that_has_no_text(save, tmp_path):
    options = {"checkpoint": tmp_path / "saved", "max_timeouts": 0}
    constants = save("LEADERS = 1")
    as_bytecode(constants)
    source = RIGHT.replace("self.me == 0", "self.me < LEADERS")
    cls = imported(save(f"from {constants.stem} import LEADERS\n{source}")).Election
    assert q.check(cls, budget=0, **options).outcome == "inconclusive"

    constants.write_text("LEADERS = 2")
    as_bytecode(constants)
    assert "the search began again" in str(q.check(cls, **options).json["notes"])


def from_reference(name):
    """Returns a program that defines a class of the reference."""
    blocks = python_blocks(ROOT / "docs" / "reference" / "python-classes.md")
    block = next(block for block in blocks if f"class {name}(" in block)
    return "import quorate as q\n" + block.partition("\nassert")[0]


def without_source(name):
    return f"exec({from_reference(name)!r})"


def test_there_is_no_certificate_without_the_source(save, tmp_path):
    """The check was refused, but only after it had written one."""
    file, certificate = save(without_source("CountingKing")), tmp_path / "king.json"
    refused = quorate("check", file, "--all-sizes", f"--certificate={certificate}")
    assert refused.returncode == 3 and "No certificate can be made" in refused.stderr

    cls = imported(file).CountingKing
    with pytest.raises(q.ProtocolError, match="No certificate can be made"):
        q.check(cls, all_sizes=True, certificate=certificate)
    assert not certificate.exists()
    with pytest.raises(q.ProtocolError, match="there is no proof"):
        q.check(cls, all_sizes=True)


@pytest.mark.full_size
def test_a_certificate_is_not_verified_without_the_source(save, tmp_path):
    file, certificate = save(from_reference("Paxos")), tmp_path / "paxos.json"
    options = ["--rounds", "any", "-n", 2, "-f", 0, "--require", "agreement"]
    assert quorate("check", file, *options, "--certificate", certificate).returncode == 0

    file.write_text(without_source("Paxos"))
    refused = quorate("prove", "verify", certificate)
    assert refused.returncode == 3 and "No certificate can be made or verified" in refused.stderr


def test_a_counterexample_to_a_problem_says_that_it_proves_nothing(save):
    file = save(without_source("FloodSet"))
    command = ["check", file, "-n", 4, "-f", 2, "--rounds", 2]
    shown = quorate(*command)
    assert shown.returncode == 10 and "nothing is proved" in shown.stdout
    assert "proved" not in quorate(*command, "-q").stdout


def test_generated_methods_need_no_source(save):
    source = """
        import collections, dataclasses, enum, typing
        import quorate as q

        Pair = collections.namedtuple("Pair", "left right")
        Role = enum.Enum("Role", "LEADER FOLLOWER")

        class Vote(typing.NamedTuple):
            voter: int

        @dataclasses.dataclass(frozen=True, order=True)
        class Term:
            number: int = 0

        @dataclasses.dataclass(eq=False)
        class Log:
            entries: tuple = dataclasses.field(default_factory=tuple)

        class Election(Log, q.Protocol, n=2):
            def start(self):
                self.term = Term()

            def on_input(self):
                self.term = max(self.term, dataclasses.replace(self.term, number=1))
                self.entries = (Pair(Role.LEADER, Vote(1))._replace(right=None),)

            def invariant_small(self):
                assert self.term < Term(2)
    """
    assert q.check(imported(save(source)).Election).proved


@pytest.mark.parametrize(
    "base",
    [
        "import attrs\n@attrs.frozen\nclass Term:\n    number: int = 0\n"
        "class Base:\n    def start(self): assert Term(1) == Term(1)",
        "import collections.abc\nclass Base(collections.abc.Sequence):\n"
        "    def __len__(self): return 1\n    def __getitem__(self, at): return (1,)[at]\n"
        "    def start(self): assert 1 in self",
    ],
    ids=["attrs", "built into Python"],
)
def test_code_that_no_user_has_written_needs_no_source(base, save):
    source = RIGHT.replace("class Election(", f"{base}\nclass Election(Base, ")
    verdict = q.check(imported(save(source)).Election, verbose=True)
    assert verdict.proved and "the program" not in str(verdict)


@pytest.mark.full_size
def test_a_real_kernel_of_jupyter_gives_the_answers_of_a_file(tmp_path):
    # The other tests of this file also run with versions of Python that lack these packages.
    import nbclient
    import nbformat

    cases = [(RIGHT, "proved"), (WRONG, "violated"), *MISTAKES.values()]
    asking = "try: print(q.check(Election))\nexcept q.ProtocolError as error: print(error)"
    cells = [nbformat.v4.new_code_cell(text) for source, _ in cases for text in (source, asking)]
    notebook = nbformat.v4.new_notebook(cells=cells)
    nbclient.execute(notebook, cwd=str(tmp_path), kernel_name="python3")

    for (_, expected), cell in zip(cases, notebook.cells[1::2], strict=True):
        assert expected in "".join(output["text"] for output in cell.outputs)


def test_a_class_of_a_test_is_proved_although_pytest_rewrites_it():
    class Counter(q.Protocol, n=1):
        count = 0

        async def on_input(self):
            await q.sleep(1)
            self.count += 1
            assert self.count == 1

        def invariant_small(self):
            assert self.count < 2

    assert q.check(Counter).proved


def test_an_edit_is_noticed_although_pytest_rewrites_the_file(save):
    file = save(RIGHT)
    pytest.register_assert_rewrite(file.stem)
    module = imported(file)
    assert "@pytest_ar" in vars(module) and q.check(module.Election).proved

    file.write_text(RIGHT.replace("p.me == 0", "p.me == 1"))
    assert "has changed since" in answer(module.Election)


@pytest.mark.parametrize(("source", "expected"), [(RIGHT, "proved: "), MISTAKES["generator"]])
def test_doctest_keeps_its_examples(source, expected):
    _, *body = filter(None, source.splitlines())
    text = ">>> " + "\n... ".join(body) + "\n>>> answers.append(answer(Election))"
    answers = []
    names = {"__name__": "manual", "q": q, "answer": answer, "answers": answers}
    test = doctest.DocTestParser().get_doctest(text, names, "manual", None, 0)
    assert not doctest.DocTestRunner(verbose=False).run(test).failed
    assert expected in answers[0]


@pytest.mark.parametrize(("source", "expected"), [(RIGHT, "proved: "), MISTAKES["generator"]])
def test_a_zip_file_has_source(source, expected, save, monkeypatch):
    file = save(source)
    with zipfile.ZipFile(file.with_suffix(".zip"), "w") as archive:
        archive.write(file, file.name)
    file.unlink()
    monkeypatch.syspath_prepend(file.with_suffix(".zip"))
    assert expected in answer(imported(file).Election)


@pytest.mark.parametrize(
    ("head", "encoding", "newline"),
    [
        ("# coding: cp1252\n# Geprüft\n", "cp1252", "\r\n"),
        ("# Geprüft\n\f\n", "utf-8-sig", "\n"),
        ("# Geprüft\u2028\n\n", "utf-8", "\r"),
    ],
)
def test_a_file_gets_the_same_answer_in_each_encoding_of_python(head, encoding, newline, tmp_path):
    file = tmp_path / "leader.py"
    file.write_text(head + GENERATOR, encoding=encoding, newline=newline)
    refused = quorate("check", file)
    assert refused.returncode == 3 and "leader.py:13: " in refused.stderr
    assert "is a generator" in refused.stderr and "    assert (p.me" in refused.stderr

    file.write_text(head + RIGHT, encoding=encoding, newline=newline)
    assert json.loads(quorate("check", file, "--format", "json").stdout)["verdict"] == "proved"


@pytest.mark.parametrize(
    ("source", "encoding"),
    [
        ("# Geprüft\n" + GENERATOR, "cp1252"),
        (GENERATOR + "# Geprüft\n", "cp1252"),
        (GENERATOR, "utf-16"),
        (GENERATOR, "utf-16-le"),
        ("# coding: klingon\n" + GENERATOR, "utf-8"),
    ],
    ids=["first line", "last line", "UTF-16", "UTF-16 without a mark", "unknown"],
)
def test_a_file_that_cannot_be_decoded_is_refused_with_the_cause(source, encoding, tmp_path):
    file = tmp_path / "leader.py"
    file.write_text(source, encoding=encoding)
    refused = quorate("check", file)
    assert (refused.returncode, refused.stdout) == (3, "")
    assert "Save it as UTF-8, and not as UTF-16 or Windows-1252" in refused.stderr


def test_the_bytecode_in_a_zip_file_is_compared_with_its_source(save, monkeypatch):
    file = save(GENERATOR)
    compiled, archived = file.with_suffix(".pyc"), file.with_suffix(".zip")
    unchecked = py_compile.PycInvalidationMode.UNCHECKED_HASH
    py_compile.compile(file, compiled, str(archived / compiled.name), invalidation_mode=unchecked)
    with zipfile.ZipFile(archived, "w") as archive:
        archive.write(compiled, compiled.name)
        archive.writestr(file.name, RIGHT)
    file.unlink()
    compiled.unlink()
    monkeypatch.syspath_prepend(archived)
    assert "has changed since" in answer(imported(file).Election)


def test_the_command_reads_its_file_only_once(save):
    file = save(GENERATOR + "import os; os.remove(__file__)")
    assert "is a generator" in quorate("check", file).stderr
