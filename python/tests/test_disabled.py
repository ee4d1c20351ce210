"""A protocol in which something is disabled gets no proof that hides it.

The mutants are made of the right protocols of the guides and of the designs by hand. Each lacks
one call, assignment, action, marker of an action, or branch. The test sees for itself which
predicates are no longer exercised, by watching their arguments and results.
"""

import ast
import collections
import contextlib
import copy
import random
import re
import signal

import pytest
from conftest import ROOT, python_blocks, seeds, sized

import quorate as q
from quorate._check.loading import load
from quorate._design.assumptions import ASSUMPTIONS
from quorate._execution.evaluator import Evaluator

DESIGNS = ROOT / "python" / "tests" / "cases" / "designs"
PREDICATE = re.compile(r"invariant|leads_to|eventually_always|reachable|is_final")

#: The options with which each right protocol is proved in a moment.
GUIDES = {
    "FloodSet": {"n": 3, "f": 1},
    "PhaseKing": {"n": 5, "f": 1},
    "RicartAgrawala": {"n": 2},
    "Maekawa": {"n": 3},
    "Safra": {"n": 2},
    "ChandyLamport": {"n": 2},
    "ChangRoberts": {"n": 3},
    "Lease": {"n": 1},
    "CasPaxos": {"n": 1, "f": 0},
}
SIZES = {
    "chain_read": 2,
    "ghost_member": 2,
    "high_watermark": 2,
    "lease_release": 2,
    "try_cancel": 2,
}


def protocols():
    """Yields the source, the name of the class and the options of each right protocol."""
    pages = [
        ROOT / "docs/reference" / name for name in ("python-classes.md", "classic-algorithms.md")
    ]
    blocks = [block for page in pages for block in python_blocks(page)]
    for name, options in GUIDES.items():
        block = next(it for it in blocks if f"class {name}(" in it)
        source = block[: block.index("\nassert ")] if "\nassert " in block else block
        yield pytest.param(f"import quorate as q\n{source}", name, options, id=f"guides-{name}")
    # The number divides the designs among the units of a soak run.
    for at, file in enumerate(sorted(DESIGNS.glob("*.py"))):
        options = {"n": SIZES.get(file.stem, 1)}
        yield pytest.param(file.read_text(), "Repaired", options, id=f"designs{at % 3}-{file.stem}")


def disable(node):
    """Yields each way to disable a node, as a kind and a function that changes the node."""
    match node:
        case ast.FunctionDef(decorator_list=[mark]) if "action" in ast.unparse(mark):
            yield "marker", lambda it: it.decorator_list.clear()
            yield "action", lambda it: setattr(it, "body", [ast.Pass()])
        case ast.If():
            yield "branch", lambda it: setattr(it, "test", ast.Constant(False))
        case ast.match_case():
            yield "branch", lambda it: setattr(it, "guard", ast.Constant(False))
        case ast.Expr(ast.Call()):
            yield "call", lambda it: setattr(it, "value", ast.Constant(None))
        case ast.Assign([ast.Attribute() | ast.Tuple()]):
            yield "assignment", lambda it: setattr(it, "targets", [ast.Name("_", ast.Store())])


def mutants(source):
    """Yields the kind and the source of each mutant."""

    def nodes(tree):
        classes = (it for it in tree.body if isinstance(it, ast.ClassDef) and it.bases)
        methods = (it for cls in classes for it in cls.body if isinstance(it, ast.FunctionDef))
        handlers = (it for it in methods if not PREDICATE.match(it.name))
        return [(handler.name, it) for handler in handlers for it in ast.walk(handler)]

    tree = ast.parse(source)
    for at, (handler, node) in enumerate(nodes(tree)):
        for kind, change in disable(node):
            if (handler, kind) != ("start", "assignment"):
                change(nodes(mutant := copy.deepcopy(tree))[at][1])
                yield kind, ast.unparse(mutant)


@contextlib.contextmanager
def interrupted_after(seconds):
    """Acts like Ctrl-C after so much CPU time. A budget would change the plan of a check."""
    usual = signal.signal(signal.SIGPROF, signal.default_int_handler)
    signal.setitimer(signal.ITIMER_PROF, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, usual)


@pytest.fixture
def exercised(monkeypatch):
    """Collects the names of the requirements that have had something to judge."""
    names, views = set(), collections.defaultdict(set)
    evaluate, respond = Evaluator.evaluate, q.Protocol.respond

    def watched(self, n, f, settings, who, view, *answers):
        result = evaluate(self, n, f, settings, who, view, *answers)
        views[self, who].add(view)
        is_asked = result[0][0]
        if is_asked and (
            self.predicate.kind in ("leads_to", "is_final") or len(views[self, who]) > 1
        ):
            names.add(self.predicate.name)
        return result

    monkeypatch.setattr(Evaluator, "evaluate", watched)
    monkeypatch.setattr(
        q.Protocol, "respond", lambda *it: names.add("linearizability") or respond(*it)
    )
    monkeypatch.setattr(q.Protocol, "assumes", ASSUMPTIONS)
    return names


@pytest.mark.parametrize(("source", "name", "options"), list(protocols()))
def test_no_mutant_is_proved_without_a_word(source, name, options, exercised, tmp_path):
    def check(source):
        exercised.clear()
        (file := tmp_path / f"mutant{sum(tally.values())}.py").write_text(source)
        return q.check(load(str(file), name), **options)

    tally, all_mutants = collections.Counter(), list(mutants(source))
    right = check(source)
    assert "not-tested" not in right.requirements.values() and right.proved, right
    own = set(exercised)
    chosen = random.Random(seeds(short=1, full=1).start).sample(
        all_mutants, sized(short=1, full=len(all_mutants))
    )
    tally["right"] += 1
    for kind, mutant in chosen:
        try:
            with interrupted_after(15):
                verdict = check(mutant)
        except KeyboardInterrupt:
            # A few mutants have endless states, and would be searched for minutes.
            tally["too large"] += 1
            continue
        except q.ProtocolError:
            tally["refused"] += 1
            continue
        idle = [it for it in own - exercised if verdict.requirements.get(it) in ("proved", "holds")]
        is_warned = bool(verdict.never_ran or verdict.json["unchanged"])
        if verdict.outcome == "proved":
            assert all(it in verdict.json["unchanged"] for it in idle), (idle, mutant, verdict)
            assert is_warned or kind != "marker", (mutant, verdict)
        tally["proved with a warning" if verdict.proved and is_warned else verdict.outcome] += 1
        tally["with an idle predicate"] += bool(own - exercised) and not verdict.violated
    print(f"\n{name}: {dict(tally)}")
