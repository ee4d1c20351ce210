"""Tests assignments with mutants of their right solutions: `python mutants.py FOLDER...`.

A mutant with full points gets longer checks with other sizes, seeds and bounds. If one finds a
violation, the assignment has a gap, and the exit code is 1. Those checks prove little, so the
change of each survivor is printed: read it.
"""

import argparse
import ast
import collections
import difflib
import hashlib
import multiprocessing
import sys
import tempfile
from pathlib import Path

from quorate._grading.assignment import read_assignment
from quorate._grading.grader import Failed, Grader, results
from quorate._grading.worker import limit_resources

#: An operator is replaced by each other one of its family, and so is a name.
OPERATORS = [
    [ast.Add, ast.Sub, ast.Mult, ast.FloorDiv],
    [ast.Div, ast.FloorDiv, ast.Mod],
    [ast.BitOr, ast.BitAnd, ast.BitXor],
    [ast.Lt, ast.LtE, ast.Gt, ast.GtE, ast.Eq, ast.NotEq],
    [ast.And, ast.Or],
    [ast.In, ast.NotIn],
    [ast.Is, ast.IsNot],
]
NAMES = [["min", "max"], ["any", "all"], ["self.n", "self.f", "self.me"], ["sender", "self.me"]]
#: These are numbers, which can be off by one or replaced by a constant.
NUMBERS = {"self.n", "self.f", "self.me", "self.last", "round", "number", "value"}


def others(families, member):
    return [it for family in families if member in family for it in family if it != member]


def other_expressions(node):
    """Yields the texts of the expressions that can take the place of one."""
    text = ast.unparse(node)
    yield from others(NAMES, text)
    if text in NUMBERS:
        yield from (f"{text} + 1", f"{text} - 1", "0", "1", "2")
    match node:
        case ast.Constant(bool(value)):
            yield str(not value)
        case ast.Constant(int(value)):
            yield from map(str, (value + 1, value - 1, 0))
        case ast.Compare() | ast.UnaryOp(ast.Not()):
            yield from ("True", "False")
        case ast.BinOp(left, _, right) | ast.IfExp(_, left, right):
            yield from map(ast.unparse, (left, right))
        case ast.BoolOp(_, parts):
            yield from map(ast.unparse, parts)
        case ast.Call(ast.Attribute(_, "durable"), [first]):
            yield ast.unparse(first)


def replacements(node):
    """Yields the nodes that can take the place of one."""
    yield from (operator() for operator in others(OPERATORS, type(node)))
    if isinstance(node, ast.expr) and not isinstance(getattr(node, "ctx", None), ast.Store):
        yield from (ast.parse(text, mode="eval").body for text in other_expressions(node))
    match node:
        case ast.Expr(ast.Call()) | ast.Assign() | ast.AugAssign() | ast.Return() | ast.If():
            yield ast.Pass()
    match node:
        case ast.MatchValue(ast.Attribute()):
            yield ast.MatchAs()
        case ast.Assign([ast.Tuple(names)], ast.Tuple(values)):
            for at in range(len(names)):
                left, right = (ast.Tuple(it[:at] + it[at + 1 :]) for it in (names, values))
                yield ast.Assign([left], right, lineno=0)


def mutated(node):
    """Yields copies of a tree or of a list of trees, each with one change."""
    if isinstance(node, list):
        for at, child in enumerate(node):
            yield from ([*node[:at], it, *node[at + 1 :]] for it in mutated(child))
    elif isinstance(node, ast.AST):
        yield from replacements(node)
        for name, child in ast.iter_fields(node):
            if name not in ("annotation", "returns"):
                yield from (type(node)(**{**vars(node), name: it}) for it in mutated(child))


def mutants(folder):
    """Returns each distinct mutant with a text about its change, in a fixed, shuffled order."""
    changes = {}
    for file in sorted(folder.glob("right/*.py")):
        tree = ast.parse(file.read_text(encoding="utf-8"))
        original = ast.unparse(tree)
        for source in set(map(ast.unparse, mutated(tree))) - {original}:
            lines = difflib.unified_diff(original.split("\n"), source.split("\n"), n=0)
            changes[source] = "\n  ".join(
                [file.name, *(" ".join(it.split()) for it in [*lines][2:])]
            )
    return sorted(changes.items(), key=lambda it: hashlib.sha256(it[0].encode()).digest())


def longer_questions(assignment):
    """Yields each test with another seed, and with a process, a timeout or some work more."""
    for test in assignment.tests:
        options = {**test.options, "seed": 1_000_003}
        if test.expect == "violated" or test.command == "run":
            continue
        if test.command == "sweep":
            options["runs"] = 3 * options.get("runs", 10_000)
        elif "guided" in options:
            options |= {"inputs": None, "n": options["n"] + 1}
        elif "max-timeouts" in options:
            options |= {"max-timeouts": options["max-timeouts"] + 1, "budget": "3s"}
        else:
            options |= {"inputs": None, "n": options["n"] + 1, "budget": "3s"}
        yield test.command, options


def grade(assignment, file):
    """Stops at the first point that is lost."""
    limit_resources(assignment)
    lost = next((it for it in results(assignment, file) if not it.get("passed")), None)
    return "survived" if lost is None else "refused" if lost.get("refused") else "lost points"


def check_longer(assignment, file):
    grader = Grader(assignment, file)
    try:
        for command, options in longer_questions(assignment):
            grader.ask(command, options, ["proved", "no-violation", "inconclusive"])
    except Failed as failure:
        print(failure.args[0].partition("\n")[0], flush=True)
        return "gap"
    return "survived"


def forked(work, *arguments):
    """Returns the result of `work`, or `None` if its process dies."""
    reader, writer = multiprocessing.Pipe(duplex=False)
    context = multiprocessing.get_context("fork")
    process = context.Process(target=lambda: writer.send(work(*arguments)))
    process.start()
    process.join()
    return reader.recv() if reader.poll() else None


def examine(folder, skip, count):
    """Returns how many of the `count` mutants after the first `skip` have each outcome."""
    assignment, outcomes = read_assignment(folder / "assignment.toml"), collections.Counter()
    with tempfile.TemporaryDirectory() as scratch:
        file = Path(scratch, "mutant.py")
        for source, change in mutants(folder)[skip : skip + count]:
            file.write_text(source, encoding="utf-8")
            outcome = forked(grade, assignment, str(file)) or "out of resources"
            if outcome == "survived":
                outcome = forked(check_longer, assignment, str(file)) or "gap"
            if outcome != "lost points":
                print(f"{outcome}: {change}", flush=True)
            outcomes[outcome] += 1
    print(f"{folder.name}: {outcomes.total()} mutants, {dict(outcomes)}", flush=True)
    return outcomes


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", metavar="FOLDER", nargs="+", type=Path)
    parser.add_argument("--count", type=int, default=100, help="mutants of each [default: 100]")
    parser.add_argument("--skip", type=int, default=0, help="mutants to leave out before those")
    given = parser.parse_args()
    gaps = [examine(folder, given.skip, given.count)["gap"] for folder in given.folders]
    sys.exit(any(gaps))
