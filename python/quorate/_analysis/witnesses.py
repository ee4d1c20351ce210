"""Finds out from its source how many outputs it takes to violate an invariant over outputs.

A proof for all ballots never sees the whole list of outputs, which has no bound. It shows the
predicate each output, and each pair of outputs. That is sound only if every list that violates the
invariant has one or two outputs that violate it by themselves. No test can show that, because
`len(outputs) < 1000` passes every small one. So it is derived from the code, for the usual ways to
write such an invariant, and anything else gets no proof (decision 0077).

A *witness* of a condition on a list is a few of its outputs, such that the condition also holds on
each shorter list that keeps those outputs. For example, `len({v for _, v in outputs}) > 1` has a
witness of two outputs. A condition may hold for several reasons, so it has a list of *cases*, each
with its witness.
"""

from __future__ import annotations

import ast
import builtins
import collections
import dataclasses
import inspect
import itertools
import operator
import textwrap
from collections.abc import Callable
from typing import Any, NamedTuple

from quorate._source.files_and_cells import MissingSource, definition_of

#: The functions and methods that change nothing, and so may be applied to single outputs.
_PURE_FUNCTIONS = {
    *(len, abs, min, max, sum, all, any, bool, int, str, isinstance, type, range, zip),
    *(tuple, list, set, frozenset, dict, sorted, reversed, enumerate),
}
_PURE_METHODS = {
    *("get", "keys", "values", "items", "count", "index", "startswith", "endswith"),
    *("issubset", "issuperset", "isdisjoint", "union", "intersection", "difference"),
}

_COMPARISONS: dict[type, Callable[[Any, Any], bool]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.In: lambda size, sizes: size in sizes,
    ast.NotIn: lambda size, sizes: size not in sizes,
}

#: The most cases of one condition.
_CASES_MAX = 64

_UNKNOWN_FORM = "may depend on more than two outputs at once"
_ABSENCE = "depends on an output being absent, which no two outputs can show"


class Output(NamedTuple):
    """One output of a witness."""

    #: The collections of which it is a member, each by the node that has made it.
    member_of: frozenset[ast.AST]
    #: What tells it from the other outputs. If it is `None`, any member of those will do.
    identity: Any


Witness = frozenset[Output]
Cases = list[Witness]

_NO_OUTPUT: Witness = frozenset()


@dataclasses.dataclass(frozen=True)
class Members:
    """A list, a set or a dict, each of whose members is made from one output."""

    #: The nodes that have made it and the collections from which it was made.
    origins: frozenset[ast.AST]
    #: The outputs on which all its members depend.
    base: Witness = _NO_OUTPUT
    #: Whether its members are in the order of the outputs.
    is_ordered: bool = True
    #: Whether a later output can remove a member, as it can overwrite a value of a dict.
    can_shrink: bool = False
    is_dict: bool = False

    def member(self, identity: object) -> Witness:
        return self.base | {Output(self.origins, identity)}

    def derived(self, node: ast.AST, **changes: Any) -> Members:
        return dataclasses.replace(
            self, **{"origins": self.origins | {node}, "is_dict": False, **changes}
        )


class Empty(NamedTuple):
    """An empty dict or set that a loop may fill."""


class Groups(NamedTuple):
    """A dict that a loop has filled with one collection for each key."""

    members: Members


class Memory(NamedTuple):
    """A dict or a set in which a loop remembers one earlier output for each key."""

    key: str
    earlier: Witness


#: What a local variable holds. A plain value is given by the outputs on which it depends.
Meaning = Witness | Members | Empty | Groups | Memory


class NotUnderstood(Exception):
    def __init__(self, node: ast.AST, why: str = _UNKNOWN_FORM) -> None:
        self.node = node
        self.why = why


def count_witnesses(function: object) -> tuple[int, str]:
    """Returns 1 or 2 if so many outputs show each violation. Otherwise returns 0, and a clause."""
    try:
        definition = definition_of(function)
    except MissingSource:
        return 0, "its source cannot be read"

    # A decorator could run other code than the source shows.
    if not isinstance(definition, ast.FunctionDef) or hasattr(function, "__wrapped__"):
        return 0, "it is not a plain function"

    try:
        return _Analysis(function, definition).count(), ""
    except NotUnderstood as error:
        line = getattr(error.node, "lineno", definition.lineno)
        code = textwrap.shorten(ast.unparse(error.node).partition("\n")[0], 70, placeholder=" ...")
        return 0, f"`{code}` in line {line} {error.why}"


def _size(witness: Witness) -> int:
    """Counts the outputs of a witness. One that may be any member is not needed beside another."""
    size = 0
    for output in witness:
        others = witness - {output}
        is_implied = output.identity is None and any(
            output.member_of <= other.member_of for other in others
        )
        size += not is_implied
    return size


def _both(first: Cases, second: Cases) -> Cases:
    return list({left | right for left in first for right in second})


class _Analysis:
    """Follows the statements of one predicate, and collects the cases in which it is violated."""

    def __init__(self, function: Any, definition: ast.FunctionDef) -> None:
        self._function = function
        self._definition = definition
        self._variables: dict[str, Meaning] = {
            parameter.arg: _NO_OUTPUT for parameter in definition.args.args
        }
        self._variables["outputs"] = Members(frozenset({definition}))
        #: Every name that the function binds. Such a name never means a global.
        self._bound = _assigned_in(definition) | set(self._variables)
        self._loops = 0
        #: The number of comprehensions around an expression whose turns all count together.
        self._comprehensions = 0
        self._most = 1

    def count(self) -> int:
        ending = self._block(self._definition.body, [_NO_OUTPUT])
        self._returns_nothing(self._definition, ending)
        return self._most

    def _violated(self, node: ast.AST, cases: Cases) -> None:
        """Notes that a statement reports a violation in these cases."""
        self._most = max([self._most, *map(_size, cases)])
        if self._most > 2:
            raise NotUnderstood(node, f"can take {self._most} outputs to be false")

    def _returns_nothing(self, node: ast.AST, cases: Cases) -> None:
        """Notes where the predicate returns `None`, which is an error if it may return a bool."""
        if any(isinstance(part, ast.Return) and part.value for part in ast.walk(self._definition)):
            self._violated(node, cases)

    # Statements. `path` has the cases in which one is reached. A statement that fails is itself a
    # violation, so passing an earlier assertion needs no witness. An assignment and a test can fail
    # too, by raising an exception.

    def _block(self, statements: list[ast.stmt], path: Cases) -> Cases:
        """Returns the cases in which the code goes on behind some statements, or is violated."""
        for statement in statements:
            path = self._statement(statement, path)
            if len(path) > _CASES_MAX:
                raise NotUnderstood(statement)
        return path

    def _statement(self, node: ast.stmt, path: Cases) -> Cases:
        match node:
            case ast.Pass() | ast.Expr(ast.Constant()):
                return path
            case ast.Assert(test):
                self._violated(test, _both(path, self._cases(test, False)))
                return path
            case ast.Return(ast.Constant(False)) | ast.Raise():
                self._violated(node, path)
                return path
            case ast.Return(result) if not self._loops:
                if result is None:
                    self._returns_nothing(node, path)
                else:
                    self._violated(result, _both(path, self._cases(result, False)))
                return []
            case ast.Continue():
                return []
            case ast.If():
                return self._if(node, path)
            case ast.For(orelse=[]):
                self._for(node, path)
                return path
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                meaning = self._variables[name] = self._assigned_meaning(value or node)
                if isinstance(meaning, Members):
                    self._violated(node, _both(path, [meaning.member(None)]))
                elif isinstance(meaning, frozenset):
                    self._violated(node, _both(path, [meaning]))
                return path
            case ast.Assign([ast.Tuple() as target], value):
                witness = self._value(value)
                self._violated(node, _both(path, [witness]))
                self._bind(target, witness)
                return path
            case _ if self._is_filling(node):
                return path
        raise NotUnderstood(node)

    def _if(self, node: ast.If, path: Cases) -> Cases:
        before = dict(self._variables)
        may_skip_rest = _has_exit([node])
        continuing: Cases = []
        for branch, truth in ((node.body, True), (node.orelse, False)):
            # An empty branch matters only if the other one can skip what follows.
            if branch or may_skip_rest:
                taken = _both(path, self._cases(node.test, truth))
                self._violated(node.test, taken)
                continuing += self._block(branch, taken)
            self._variables = dict(before)

        # A dict that a branch has filled is no longer known to be empty.
        self._forget(node)
        for name in _names_in(node):
            if isinstance(self._variables.get(name), Empty):
                del self._variables[name]
        return continuing if may_skip_rest else path

    def _for(self, node: ast.For, path: Cases) -> None:
        # A variable that the loop assigns could carry a value from one output to the next.
        self._forget(node)
        member = self._iterate(node.target, node.iter)

        filled = {}
        for name, meaning in list(self._variables.items()):
            if isinstance(meaning, Empty) and name in _names_in(node):
                filled[name] = self._filled(name, node)
                self._variables[name] = filled[name]

        self._loops += 1
        self._violated(node, _both(path, [member]))
        self._block(node.body, _both(path, [member]))
        self._loops -= 1

        self._forget(node)
        for name, meaning in filled.items():
            if isinstance(meaning, Memory):
                del self._variables[name]

    def _forget(self, node: ast.AST) -> None:
        for name in _assigned_in(node):
            self._variables.pop(name, None)

    def _bind(self, target: ast.expr, meaning: Meaning) -> None:
        for part in ast.walk(target):
            if isinstance(part, ast.Name):
                self._variables[part.id] = meaning
            elif not isinstance(part, ast.Tuple | ast.List | ast.Starred | ast.Store):
                raise NotUnderstood(target)

    def _assigned_meaning(self, node: Any) -> Meaning:
        match node:
            case ast.Dict([], []):
                return Empty()
            case ast.Call(function, []) if self._global(function) in (dict, set):
                return Empty()
            case ast.Call(function, [ast.Name() as factory], []) if self._global(
                function
            ) is collections.defaultdict and self._global(factory) in (set, list):
                return Empty()

        # An iterator would be used up by its first reader.
        is_iterator = isinstance(node, ast.GeneratorExp) or (
            isinstance(node, ast.Call) and self._global(node.func) in (zip, enumerate, reversed)
        )
        if is_iterator:
            raise NotUnderstood(node)
        return self._members(node) or self._value(node)

    # Dicts and sets that a loop fills.

    def _filled(self, name: str, loop: ast.For) -> Groups | Memory:
        """Returns what a loop over outputs makes of an empty dict or set."""
        members = self._members(loop.iter)
        stores = _stores_of(name, loop.body, [])
        has_inner_loop = any(isinstance(node, ast.For) for node in ast.walk(loop) if node != loop)
        if not members or self._loops or has_inner_loop or len(stores) != 1:
            raise NotUnderstood(loop)
        if members.can_shrink or not (members.is_ordered or stores[0].is_grouping):
            raise NotUnderstood(loop)

        # What is stored, and whether, must depend on nothing but the current output.
        [store] = stores
        carriers = _carriers_of(self._empties(), loop)
        is_first_only = f"{ast.unparse(store.key)} not in {name}"
        guards = [test for test, text in store.guards if text != is_first_only]
        is_remembered = any(carriers & _names_in(node) for node in [*store.parts, *guards])
        if is_remembered or self._uses_other_outputs(loop) or _is_assigned_twice(loop):
            raise NotUnderstood(store.node)

        uses = [node for node in ast.walk(loop) if isinstance(node, ast.Name) and node.id == name]
        if store.is_grouping:
            if len(uses) > 1:
                raise NotUnderstood(store.node)
            return Groups(members.derived(store.node, is_ordered=False))
        return Memory(ast.unparse(store.key), members.member(name))

    def _empties(self) -> set[str]:
        variables = self._variables.items()
        return {name for name, held in variables if isinstance(held, Empty | Groups | Memory)}

    def _uses_other_outputs(self, loop: ast.For) -> bool:
        """Returns true if the body of a loop uses a variable that was made of outputs before it."""
        names = set().union(*map(_names_in, loop.body)) - _assigned_in(loop) - self._empties()
        return any(self._variables.get(name, _NO_OUTPUT) != _NO_OUTPUT for name in names)

    def _is_filling(self, node: ast.stmt) -> bool:
        """Returns true for the statement by which the current loop fills a dict or a set."""
        for name, meaning in self._variables.items():
            store = _store_in(name, node)
            if store and self._loops and self._is_filled_by(meaning, store):
                for part in store.parts:
                    self._value(part)
                return True
        return False

    @staticmethod
    def _is_filled_by(meaning: Meaning, store: _Store) -> bool:
        if isinstance(meaning, Groups):
            return store.node in meaning.members.origins
        return isinstance(meaning, Memory)

    def _remembered(self, node: ast.AST) -> Witness | None:
        """Returns the witness of a lookup in a `Memory`, or `None` for any other expression."""
        match node:
            case ast.Subscript(ast.Name(name), key):
                parts = [key]
            case ast.Compare(key, [ast.In() | ast.NotIn()], [ast.Name(name)]):
                parts = [key]
            case ast.Call(ast.Attribute(ast.Name(name), "get" | "setdefault"), [key, *rest], []):
                parts = [key, *rest]
            case _:
                return None

        memory = self._variables.get(name)
        if not isinstance(memory, Memory):
            return None
        if ast.unparse(key) != memory.key:
            raise NotUnderstood(node)
        return memory.earlier.union(*map(self._value, parts))

    # Expressions.

    def _global(self, node: ast.AST) -> Any:
        """Returns the object that a global name or a name in a module stands for, or `None`."""
        match node:
            case ast.Name(name) if name not in self._bound:
                if name in self._function.__code__.co_freevars:
                    return None
                return self._function.__globals__.get(name, getattr(builtins, name, None))
            case ast.Attribute(module, name) if inspect.ismodule(self._global(module)):
                return getattr(self._global(module), name, None)
        return None

    def _value(self, node: ast.AST) -> Witness:
        """Returns the outputs on which an expression depends. It must use no whole collection."""
        remembered = self._remembered(node)
        if remembered is not None:
            return remembered

        match node:
            case ast.Name(name):
                meaning = self._variables.get(name, None if name in self._bound else _NO_OUTPUT)
                if not isinstance(meaning, frozenset):
                    raise NotUnderstood(node)
                return meaning
            case ast.Subscript(listed, index) if members := self._members(listed):
                # The first member stays the first in a shorter list, and the last stays the last.
                if not members.is_ordered or ast.unparse(index) not in ("0", "-1"):
                    raise NotUnderstood(node)

                # A list that is made anew in each turn may end in another output each time.
                if self._comprehensions and not isinstance(listed, ast.Name):
                    raise NotUnderstood(node)
                return members.member(ast.unparse(index))
            case ast.Call(function) if not self._is_pure(function):
                raise NotUnderstood(node, "calls a function whose effects are not known")
            case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() | ast.DictComp():
                return self._value_of_comprehension(node)
            case ast.Lambda() | ast.NamedExpr() | ast.Await() | ast.Yield() | ast.YieldFrom():
                raise NotUnderstood(node)

        try:
            return _NO_OUTPUT.union(*map(self._value, ast.iter_child_nodes(node)))
        except NotUnderstood as error:
            # The name of a collection alone would not tell its reader what is wrong.
            raise NotUnderstood(node) if isinstance(error.node, ast.Name) else error from None

    def _is_pure(self, function: ast.expr) -> bool:
        if isinstance(function, ast.Attribute):
            return function.attr in _PURE_METHODS
        return any(self._global(function) is pure for pure in _PURE_FUNCTIONS)

    def _value_of_comprehension(self, node: Any) -> Witness:
        before = dict(self._variables)
        self._comprehensions += 1
        witness = _NO_OUTPUT
        for generator in node.generators:
            witness |= self._value(generator.iter)
            self._bind(generator.target, witness)
            witness = witness.union(*map(self._value, generator.ifs))
        witness = witness.union(*map(self._value, _results_of(node)))
        self._comprehensions -= 1
        self._variables = before
        return witness

    def _members(self, node: ast.AST) -> Members | None:
        """Returns the collection that an expression makes of the outputs, if it is one."""
        match node:
            case ast.Name(name):
                meaning = self._variables.get(name)
                return meaning if isinstance(meaning, Members) else None
            case ast.Call(ast.Attribute(table, "keys" | "values" | "items"), [], []):
                members = self._members(table)
                return members.derived(node) if members and members.is_dict else None
            case ast.Call(function, [argument], []) if members := self._members(argument):
                kind = self._global(function)
                if kind is list or kind is tuple:
                    return dataclasses.replace(members, is_dict=False)
                if kind is set or kind is frozenset or kind is sorted:
                    return dataclasses.replace(members, is_ordered=False, is_dict=False)
                if kind is dict:
                    return self._as_dict(members, node)
            case ast.Subscript(listed, ast.Slice(ast.Constant(1), None, None)):
                members = self._members(listed)
                if members and members.is_ordered:
                    return members.derived(node, base=members.member("0"))
            case ast.ListComp() | ast.SetComp() | ast.GeneratorExp() | ast.DictComp():
                return self._members_of_comprehension(node)
        return None

    @staticmethod
    def _as_dict(members: Members, node: ast.AST) -> Members:
        # Only the order of the outputs says which value of a key is the last.
        if not members.is_ordered:
            raise NotUnderstood(node)
        return members.derived(node, is_ordered=False, can_shrink=True, is_dict=True)

    def _members_of_comprehension(self, node: Any) -> Members | None:
        first, *further = node.generators
        members = self._members(first.iter)
        if not members:
            return None

        # The variables of the comprehension stand for the one output that makes a member.
        before = dict(self._variables)
        self._comprehensions += 1
        self._bind(first.target, _NO_OUTPUT)
        base = members.base.union(*map(self._value, first.ifs))
        for generator in further:
            base |= self._value(generator.iter)
            self._bind(generator.target, _NO_OUTPUT)
            base = base.union(*map(self._value, generator.ifs))
        base = base.union(*map(self._value, _results_of(node)))
        self._comprehensions -= 1
        self._variables = before

        derived = members.derived(node, base=base)
        if isinstance(node, ast.DictComp):
            return self._as_dict(derived, node)
        if isinstance(node, ast.SetComp):
            return dataclasses.replace(derived, is_ordered=False)
        return derived

    def _iterate(self, target: ast.expr, iterable: ast.expr) -> Witness:
        """Binds the target of a loop, and returns the outputs that make one of its turns."""
        match iterable:
            case ast.Call(ast.Attribute(ast.Name(name), "values" | "items" as view), [], []) if (
                isinstance(groups := self._variables.get(name), Groups)
            ):
                group = groups.members.derived(iterable)
                match view, target:
                    case "values", ast.Name(variable):
                        pass
                    case "items", ast.Tuple([key, ast.Name(variable)]):
                        self._bind(key, group.member(None))
                    case _:
                        raise NotUnderstood(iterable)
                self._variables[variable] = group
                return group.member(None)
            case ast.Call(function, [argument, ast.Constant(2)], []) if self._global(function) in (
                itertools.combinations,
                itertools.permutations,
            ) and (members := self._members(argument)):
                turn = members.member((iterable, 0)) | members.member((iterable, 1))
            case _:
                members = self._members(iterable)
                turn = members.member(iterable) if members else self._value(iterable)

        self._bind(target, turn)
        return turn

    def _cases(self, node: ast.expr, truth: bool) -> Cases:
        """Returns the cases in which a condition has this truth value."""
        match node:
            case ast.Constant(constant):
                return [_NO_OUTPUT] if bool(constant) == truth else []
            case ast.UnaryOp(ast.Not(), operand):
                return self._cases(operand, not truth)
            case ast.BoolOp(kind, operands):
                return self._cases_of_operands(operands, truth, isinstance(kind, ast.And) == truth)
            case ast.Call(function, [ast.GeneratorExp() | ast.ListComp() as loop], []) if (
                self._global(function) in (all, any) and self._mentions_collection(loop)
            ):
                if truth == (self._global(function) is all):
                    raise NotUnderstood(node, _ABSENCE)
                return self._cases_of_one_turn(loop, truth)
            case ast.Compare(left, [kind], [right]) if self._remembered(node) is None:
                cases = self._cases_of_comparison(node, left, kind, right, truth)
                if cases is not None:
                    return cases

        members = self._members(node)
        if members and not isinstance(node, ast.GeneratorExp):
            return self._cases_of_sizes(node, members, lambda size: (size > 0) == truth)
        return [self._value(node)]

    def _mentions_collection(self, node: ast.AST) -> bool:
        held = [self._variables.get(name) for name in _names_in(node)]
        return any(isinstance(meaning, Members | Groups) for meaning in held)

    def _cases_of_operands(self, operands: list[ast.expr], truth: bool, needs_all: bool) -> Cases:
        cases = [_NO_OUTPUT] if needs_all else []
        for operand in operands:
            of_operand = self._cases(operand, truth)
            cases = _both(cases, of_operand) if needs_all else cases + of_operand
            if len(cases) > _CASES_MAX:
                raise NotUnderstood(operand)
        return cases

    def _cases_of_one_turn(self, loop: Any, truth: bool) -> Cases:
        """Returns the cases in which some member of a comprehension has this truth value."""
        before = dict(self._variables)
        cases = [_NO_OUTPUT]
        for generator in loop.generators:
            cases = _both(cases, [self._iterate(generator.target, generator.iter)])
            for test in generator.ifs:
                cases = _both(cases, self._cases(test, True))
        cases = _both(cases, self._cases(loop.elt, truth))
        self._variables = before
        return cases

    def _cases_of_comparison(
        self, node: ast.expr, left: ast.expr, kind: ast.cmpop, right: ast.expr, truth: bool
    ) -> Cases | None:
        """Returns the cases of a comparison that is about a collection, or else `None`."""
        left_members = self._members(left)
        right_members = self._members(right)
        if isinstance(kind, ast.In | ast.NotIn) and right_members:
            if truth != isinstance(kind, ast.In):
                raise NotUnderstood(node, _ABSENCE)
            return [right_members.member(node) | self._value(left)]

        # A set that is no subset has a member that shows it.
        is_set = left_members and not left_members.is_ordered and isinstance(right, ast.Set)
        if left_members and is_set and isinstance(kind, ast.LtE) and not truth:
            return [left_members.member(node) | self._value(right)]

        counted = self._counted(left)
        if counted and type(kind) in _COMPARISONS and _is_literal(right):
            limit = ast.literal_eval(right)
            compare = _COMPARISONS[type(kind)]
            if max(limit if isinstance(limit, tuple | list | set) else [limit]) >= _CASES_MAX:
                raise NotUnderstood(node)
            return self._cases_of_sizes(node, counted, lambda size: compare(size, limit) == truth)

        # If a set has fewer members than the collection that it is made of, two have been merged.
        if isinstance(kind, ast.Eq | ast.NotEq) and truth == isinstance(kind, ast.NotEq):
            for whole, merged in ((left, right), (right, left)):
                members = self._counted(whole)
                of_merged = self._counted(merged)
                if members and of_merged and self._is_set_of(merged, whole):
                    pair = members.member((node, 0)) | members.member((node, 1))
                    return [pair | of_merged.base]
        return None

    def _counted(self, node: ast.expr) -> Members | None:
        match node:
            case ast.Call(function, [argument], []) if self._global(function) is len:
                return self._members(argument)
        return None

    def _is_set_of(self, merged: Any, whole: Any) -> bool:
        """Returns true for `len(set(x))` or `len({f(m) for m in x})`, where `whole` is `len(x)`."""
        match merged.args[0]:
            case ast.Call(function, [source], []) if self._global(function) in (set, frozenset):
                pass
            case ast.SetComp(_, [ast.comprehension(_, source, [])]):
                pass
            case _:
                return False
        return ast.dump(source) == ast.dump(whole.args[0])

    @staticmethod
    def _cases_of_sizes(node: ast.AST, members: Members, holds: Any) -> Cases:
        """Returns a case for each range of the sizes of a collection for which `holds` is true."""
        cases = []
        for size in range(_CASES_MAX + 1):
            if size > 0 and holds(size - 1) and not holds(size) and members.can_shrink:
                raise NotUnderstood(node, _ABSENCE)
            if holds(size) and (size == 0 or not holds(size - 1)):
                identities = [None] if size == 1 else [(node, index) for index in range(size)]
                cases.append(members.base.union(*map(members.member, identities)))
        return cases


class _Store(NamedTuple):
    """An expression or a statement by which a loop puts something into a dict or a set."""

    node: ast.AST
    key: ast.expr
    #: The key and the value.
    parts: list[ast.expr]
    #: Whether the value is added to a collection for its key.
    is_grouping: bool
    #: The tests on which it depends whether this is reached, each with the text of what holds.
    guards: list[tuple[ast.expr, str]]


def _store_in(name: str, node: ast.AST) -> _Store | None:
    """Returns the store into the variable `name` that a statement is, or else `None`."""
    match node:
        case ast.Assign([ast.Subscript(ast.Name(table), key)], value) if table == name:
            return _Store(node, key, [key, value], False, [])
        case ast.Expr(ast.Call(ast.Attribute(receiver, "add" | "append"), [value], [])):
            match receiver:
                case ast.Name(table) if table == name:
                    return _Store(node, value, [value], False, [])
                case ast.Subscript(ast.Name(table), key) if table == name:
                    return _Store(node, key, [key, value], True, [])
                case ast.Call(ast.Attribute(ast.Name(table), "setdefault"), [key, empty], []) if (
                    table == name and ast.unparse(empty) in ("set()", "[]")
                ):
                    return _Store(node, key, [key, value], True, [])
    return None


def _stores_of(
    name: str, block: list[ast.stmt], guards: list[tuple[ast.expr, str]]
) -> list[_Store]:
    """Returns each store into the variable `name` within some statements."""
    stores = []
    for statement in block:
        store = _store_in(name, statement)
        if store:
            stores.append(store._replace(guards=guards))
            if store.is_grouping:
                continue

        if isinstance(statement, ast.If):
            test = statement.test
            stores += _defaults_in(name, test, guards)
            stores += _stores_of(name, statement.body, [*guards, (test, ast.unparse(test))])
            stores += _stores_of(name, statement.orelse, [*guards, (test, _negated(test))])
            if _has_exit([statement]):
                guards = [*guards, *((part, "") for part in _tests_in(statement))]
        else:
            stores += _defaults_in(name, statement, guards)
    return stores


def _defaults_in(name: str, node: ast.AST, guards: list[tuple[ast.expr, str]]) -> list[_Store]:
    """Returns the calls of `name.setdefault` within a node."""
    stores = []
    for part in ast.walk(node):
        match part:
            case ast.Call(ast.Attribute(ast.Name(table), "setdefault"), [key, *rest]) if (
                table == name
            ):
                stores.append(_Store(part, key, [key, *rest], False, guards))

    # Within such an expression, whether and how often the call is made is a further condition.
    repeats = ast.BoolOp | ast.IfExp | ast.comprehension
    if stores and any(isinstance(part, repeats) for part in ast.walk(node)):
        raise NotUnderstood(node)
    return stores


def _negated(test: ast.expr) -> str:
    match test:
        case ast.Compare(key, [ast.In()], [table]):
            return f"{ast.unparse(key)} not in {ast.unparse(table)}"
    return ""


def _tests_in(node: ast.AST) -> list[ast.expr]:
    return [part.test for part in ast.walk(node) if isinstance(part, ast.If)]


def _carriers_of(tables: set[str], loop: ast.For) -> set[str]:
    """Returns these variables, and all that a loop computes from them."""
    carriers = set(tables)
    assignments = [node for node in ast.walk(loop) if isinstance(node, ast.Assign | ast.AnnAssign)]
    for _ in assignments:
        for assignment in assignments:
            if assignment.value and carriers & _names_in(assignment.value):
                carriers |= _assigned_in(assignment)
    return carriers


def _is_assigned_twice(loop: ast.For) -> bool:
    """Returns true if the same text may mean two different keys within one turn of a loop."""
    uses = [node for node in ast.walk(loop) if isinstance(node, ast.Name)]
    read = {node.id for node in uses if isinstance(node.ctx, ast.Load)}
    names = [node.id for node in uses if isinstance(node.ctx, ast.Store) and node.id in read]
    return len(names) > len(set(names))


def _has_exit(block: list[ast.stmt]) -> bool:
    """Returns true if some statements can skip those after them without reporting a violation."""
    for statement in block:
        for node in ast.walk(statement):
            match node:
                case ast.Return(ast.Constant(False)):
                    pass
                case ast.Return() | ast.Continue():
                    return True
    return False


def _names_in(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def _assigned_in(node: ast.AST) -> set[str]:
    names = [part for part in ast.walk(node) if isinstance(part, ast.Name)]
    return {name.id for name in names if not isinstance(name.ctx, ast.Load)}


def _results_of(comprehension: Any) -> list[ast.expr]:
    if isinstance(comprehension, ast.DictComp):
        return [comprehension.key, comprehension.value]
    return [comprehension.elt]


def _is_literal(node: ast.expr) -> bool:
    """Returns true for a whole number, or for a tuple, a list or a set of some."""
    parts = node.elts if isinstance(node, ast.Tuple | ast.List | ast.Set) else [node]
    return bool(parts) and all(
        isinstance(part, ast.Constant) and type(part.value) is int for part in parts
    )
