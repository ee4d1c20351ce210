"""Reads the order in which a handler takes the highest value of a dict by sender.

A step of the proof gets only that highest *entry*. This is sound if the entries reach one `max` and
nothing else, through a filter and a key that see nothing but the entry, and if the keys are totally
ordered. An entry that fails the filter is lower than each that passes (decision 0079, condition K).
"""

from __future__ import annotations

import ast
import dataclasses
import inspect
import operator
import types
from collections.abc import Callable
from typing import Any, NoReturn

from quorate._api.ballots import Ballot
from quorate._proofs.stand_ins import Number, dialogue
from quorate._proofs.syntax import covers, is_builtin, local_names, nodes_of_file
from quorate._source.files_and_cells import is_generated
from quorate._source.places import Place

#: The nodes of an expression that only looks at data.
LOOKING_NODES = (
    *(ast.Name, ast.Constant, ast.Attribute, ast.Subscript, ast.Slice, ast.Tuple, ast.Load),
    *(ast.Compare, ast.cmpop, ast.BoolOp, ast.boolop, ast.UnaryOp, ast.unaryop, ast.IfExp),
)

_ADVICE = (
    "write best = max(self.reports.values(), key=lambda report: report[0]), or filter first, as in "
    "votes = [vote for vote in self.reports.values() if vote] and max(votes)"
)


@dataclasses.dataclass(frozen=True)
class Order:
    """An order of entries."""

    place: Place
    #: Returns what `max` gets of some entries.
    candidates: Callable[[list[Any]], list[Any]]
    key: Callable[[Any], Any]

    def is_at_most(self, low: object, high: object) -> bool:
        """Returns true if a dict may have the entry `low` although `high` is its highest."""
        lows, highs = (list(map(self.key, self.candidates([entry]))) for entry in (low, high))
        if not all(map(_is_totally_ordered, lows + highs)):
            why = "takes the max by an order of your own; give it a key of ballots and numbers"
            dialogue().refuse(why, self.place)

        # Each pair is compared in both directions in some call, so no exception goes unnoticed.
        return not lows > highs if not (lows and highs) else not lows[0] > highs[0]


def _is_totally_ordered(key: Any) -> bool:
    """Returns true if comparisons of such data either fail or form a total preorder."""
    kind = type(key)
    if kind is Ballot:
        return True
    if kind is Number or isinstance(key, set | frozenset | dict):
        return False

    for name in "__eq__", "__lt__", "__gt__":
        method = inspect.getattr_static(kind, name)
        if inspect.isfunction(method) and not is_generated(method):
            return False

    if isinstance(key, tuple | list):
        return all(map(_is_totally_ordered, key))
    if dataclasses.is_dataclass(key):
        return all(_is_totally_ordered(getattr(key, part.name)) for part in dataclasses.fields(key))
    return True


def order_at(frame: types.FrameType) -> Order:
    """Returns the order of the `max` that gets the `values()` which a frame calls."""
    return _Reader(frame).order()


class _Reader:
    def __init__(self, frame: types.FrameType) -> None:
        self._frame = frame
        self._parents: dict[ast.AST, ast.AST] = {}
        for node in nodes_of_file(frame.f_code.co_filename):
            self._parents.update(dict.fromkeys(ast.iter_child_nodes(node), node))

    def _refuse(
        self, why: str = "does more with the values of a dict by sender than one max"
    ) -> NoReturn:
        dialogue().refuse(f"{why}; {_ADVICE}")

    def order(self) -> Order:
        source = self._call_of_values()
        candidates: Callable[[list[Any]], list[Any]] = list

        loop = self._parents[source]
        if isinstance(loop, ast.comprehension) and loop.iter is source:
            comprehension = self._parents[loop]
            if not isinstance(comprehension, ast.ListComp | ast.GeneratorExp):
                self._refuse()
            candidates = self._compiled(comprehension)
            source = self._only_use(comprehension)

        call = self._parents[source]
        if not (isinstance(call, ast.Call) and ast.unparse(call.func) == "max"):
            self._refuse()
        keywords = {keyword.arg: keyword.value for keyword in call.keywords}
        if call.args != [source] or keywords.keys() - {"key", "default"}:
            self._refuse()
        if not is_builtin("max", self._frame):
            self._refuse()

        key = self._key(keywords["key"]) if "key" in keywords else lambda candidate: candidate
        return Order((self._frame.f_code.co_filename, call.lineno), candidates, key)

    def _call_of_values(self) -> ast.expr:
        """Returns the call that the frame is making. Its line may have no other `values`."""
        line = self._frame.f_lineno
        mentions = []
        for node in self._parents:
            if isinstance(node, ast.Attribute) and node.attr == "values":
                call = self._parents[node]
                if isinstance(call, ast.Call) and call.func is node and covers(call, line):
                    mentions.append(call)
                elif covers(node, line):
                    self._refuse()

        if len(mentions) != 1:
            self._refuse()
        return mentions[0]

    def _only_use(self, comprehension: ast.expr) -> ast.expr:
        """Returns the one place that a comprehension's items go to, beside tests for emptiness."""
        match self._parents[comprehension]:
            case ast.Assign([ast.Name(name) as target]) if isinstance(comprehension, ast.ListComp):
                pass
            case _:
                return comprehension

        function: ast.AST = comprehension
        while not isinstance(function, ast.FunctionDef | ast.Module):
            function = self._parents[function]

        uses = []
        for node in ast.walk(function):
            if isinstance(node, ast.Name) and node.id in ("locals", "vars"):
                self._refuse()
            if isinstance(node, ast.Name) and node.id == name and node is not target:
                uses += [] if self._is_tested(node) else [node]

        # The key of a `max` in a nested function would have other variables than this frame.
        if len(uses) != 1 or name not in self._frame.f_code.co_varnames:
            self._refuse()
        return uses[0]

    def _is_tested(self, node: ast.AST) -> bool:
        """Returns true if only the truth of an expression is used."""
        match self._parents[node]:
            case ast.If(test) | ast.IfExp(test):
                return test is node
            case ast.UnaryOp(ast.Not()):
                return True
            case ast.BoolOp() as operation:
                return self._is_tested(operation)
        return False

    def _compiled(self, comprehension: ast.ListComp | ast.GeneratorExp) -> Any:
        [loop, *further] = comprehension.generators
        targets = [node for node in ast.walk(loop.target) if isinstance(node, ast.expr)]
        if further or not all(
            isinstance(node, ast.Name | ast.Tuple | ast.Starred) for node in targets
        ):
            self._refuse()

        variables = {node.id for node in targets if isinstance(node, ast.Name)}
        for expression in comprehension.elt, *loop.ifs:
            self._check_pure(expression, variables)

        tests = "".join(f" if ({ast.unparse(test)})" for test in loop.ifs)
        element, target = ast.unparse(comprehension.elt), ast.unparse(loop.target)
        return self._evaluated(f"lambda _entries: [({element}) for {target} in _entries{tests}]")

    def _key(self, key: ast.expr) -> Any:
        match key:
            case ast.Lambda(ast.arguments([], [parameter], None, [], [], None, []), body):
                self._check_pure(body, {parameter.arg})
            case ast.Call(function, arguments, []):
                for expression in function, *arguments:
                    self._check_pure(expression, set())
                getter = self._evaluated(ast.unparse(function))
                if getter is not operator.itemgetter and getter is not operator.attrgetter:
                    self._refuse("gives max a key that is no lambda")
            case _:
                self._refuse("gives max a key that is no lambda")
        return self._evaluated(ast.unparse(key))

    def _check_pure(self, expression: ast.expr, variables: set[str]) -> None:
        """Refuses an expression that depends on more than these variables and the module's."""
        others = local_names(self._frame.f_code) - variables
        for node in ast.walk(expression):
            if isinstance(node, ast.Name) and node.id in others:
                self._refuse(f"compares or filters the values of a dict by sender with {node.id}")

        for node in ast.walk(expression):
            if isinstance(node, ast.Call):
                name = ast.unparse(node.func)
                is_plain = (
                    name.replace(".", "").isidentifier() and name.split(".")[0] not in variables
                )
                if is_plain and not node.args and self._evaluated(name) is Ballot:
                    continue
            if not isinstance(node, LOOKING_NODES):
                dialogue().refuse(
                    "calls or computes in the filter or the key of a max over a dict by sender; "
                    "only compare parts of the value there, and handle other replies as they come"
                )

    def _evaluated(self, text: str) -> Any:
        return eval(text, self._frame.f_globals)
