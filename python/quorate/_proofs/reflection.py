"""Refuses code that could tell a stand-in from the real object (decision 0079, condition M).

A stand-in controls its operators and its methods, but not what Python reveals about any object,
such as its identity or the members of its type. The ways to ask for those are too many to list. So
the lists here name what a handler may use, and all else is refused. Like `inspection.py`, this
guards against accidents, and is no sandbox.
"""

from __future__ import annotations

import ast
import builtins
import enum
import operator
import re
import sys
import types
import typing
from collections.abc import Iterator
from typing import Any

from quorate._analysis.inspection import Inspection, Use, member_or
from quorate._source.bytecode import instructions, own_instructions
from quorate._source.files_and_cells import MissingSource, definition_of, source_of
from quorate._source.places import PACKAGE, TEST_TOOLS, shown

#: The modules that reach an argument only through its operators, its methods or its `__class__`.
_SAFE_MODULES = {PACKAGE, *TEST_TOOLS} | set(
    "bisect collections contextlib copy datetime decimal enum fractions hashlib heapq itertools "
    "logging math numbers re string struct textwrap zlib".split()
)

#: The functions and classes of other modules that do so too.
_SAFE_MEMBERS = {
    "builtins": "abs all any ascii bin bool bytearray bytes callable chr complex dict divmod "
    "enumerate filter float format frozenset getattr hasattr hash hex int isinstance issubclass "
    "iter len list locals map mappingproxy max min next NoneType object oct ord pow print range "
    "repr reversed round set setattr delattr slice sorted str sum super tuple vars zip",
    "collections.abc": "Mapping MutableMapping MutableSequence MutableSet Sequence Set",
    "dataclasses": "asdict astuple field fields replace",
    "functools": "cmp_to_key KeyWrapper partial reduce wraps",
    "operator": "add and_ attrgetter contains eq floordiv ge getitem gt itemgetter le lt "
    "methodcaller mul ne neg not_ or_ sub truediv",
    "types": "SimpleNamespace",
    "typing": "Any assert_never cast Literal Optional Union",
}

#: A special name, or the end of one in a text such as `f"__{name}__"`.
_SPECIAL = re.compile(r"__([a-z]\w*__)?")

#: The special names that say nothing about a stand-in.
_SAFE_NAMES = ("__init__", "__members__", "__name__", "__new__", "__post_init__")


def reflection(inspection: Inspection) -> str | None:
    """Returns a clause that names the first use of reflection, or `None` if the code has none."""
    for function in inspection.functions:
        code = function.__code__
        if line := _line_of_identity_test(code, function.__globals__):
            where = shown((code.co_filename, line))
            return f"{where} compares two objects by their identity; write =="
        if node := _inspected_builtin(function):
            where = shown((code.co_filename, node.lineno))
            return f"{where} looks at {node.id} itself; only call it"
        if special := _special_name(function):
            return f"{special}; use an operator, or test for a class of your own"

    # A library may have put its own functions into a class, such as `__eq__` or `_replace`.
    generated = {
        id(member)
        for cls in inspection.classes
        for name, member in vars(cls).items()
        if name.startswith("_") and isinstance(member, types.FunctionType)
    }
    for thing, use in inspection.reached:
        if id(thing) not in generated and (name := _unsafe_name(thing, use, inspection)):
            what = f"{shown(use.place)} uses {name}, which may inspect data"
            if isinstance(thing, types.ModuleType):
                return f"{what}; import it at the top of the file, and name its members"
            return f"{what}; use an operator, or test for a class of your own"

    # Only the name `isinstance` has a stand-in, so the real function must stay out of reach.
    for function in inspection.functions:
        for instruction, place in instructions(function.__code__):
            if instruction.argval == "isinstance":
                if instruction.opname != "LOAD_GLOBAL" or "isinstance" in function.__globals__:
                    return f"{shown(place)} uses builtins.isinstance; write isinstance"
    return None


def _special_name(function: types.FunctionType) -> str | None:
    """Returns a clause about a line with a name such as `__hash__`, as an attribute or a text."""
    for instruction, place in instructions(function.__code__):
        operand = instruction.argval
        if instruction.opname == "LOAD_GLOBAL" and operand in function.__globals__:
            operand = function.__globals__[operand]
        elif not instruction.opname.endswith(("_ATTR", "_METHOD", "_CONST")):
            continue

        for name in operand if type(operand) in (tuple, list, frozenset) else [operand]:
            if type(name) is str and _SPECIAL.fullmatch(name) and name not in _SAFE_NAMES:
                return f"{shown(place)} inspects data with {name}"
    return None


def _unsafe_name(thing: Any, use: Use, inspection: Inspection) -> str | None:
    """Returns the name of a module, a function or a class that is not known to be safe."""
    if isinstance(thing, types.ModuleType):
        name = thing.__name__
        return None if _is_safe_module(name) or inspection.is_own_module(name) else name
    if thing is isinstance and use.name != "the global isinstance":
        return "builtins.isinstance"

    for part in _parts_of_type(thing):
        if not callable(part) or isinstance(part, type) and issubclass(part, BaseException):
            continue

        # An object such as a `functools.partial` has the module and the name of its class.
        module = getattr(part, "__module__", None) or type(part).__module__
        name = str(member_or(type(part).__name__, part, "__name__"))
        if inspection.is_own_module(module):
            if isinstance(part, type) and _has_own_test(part):
                return name
        elif not _is_safe_module(module) and not _is_safe_member(part, module, name):
            return name if part is type else f"{module.lstrip('_')}.{name}"
    return None


def _parts_of_type(thing: Any) -> Iterator[Any]:
    """Yields the classes that an alias such as `Optional[int]` names, or else the object."""
    origin = typing.get_origin(thing)
    if origin in (typing.Union, types.UnionType):
        for alternative in typing.get_args(thing):
            yield from _parts_of_type(alternative)
    else:
        yield origin or thing


def _is_safe_module(module: str) -> bool:
    return module not in _SAFE_MEMBERS and module.lstrip("_").partition(".")[0] in _SAFE_MODULES


def _is_safe_member(member: Any, module: str, name: str) -> bool:
    # It is a method of a built-in container or of a text, such as `TABLE.get` or `str.lower`.
    is_bound = not isinstance(getattr(member, "__self__", builtins), types.ModuleType)
    if module == "builtins" and (is_bound or isinstance(member, types.MethodDescriptorType)):
        return not name.startswith("_")

    module = module.lstrip("_").partition("._")[0]
    return name in _SAFE_MEMBERS.get(module, "").split()


def _has_own_test(cls: type) -> bool:
    """Returns true if `isinstance` may ask more about an object than the bases of its class."""
    if vars(cls).get("_is_runtime_protocol"):
        return True

    # A hook that a class inherits from one of Python's answers only for that one.
    hooks = {
        "__subclasshook__": cls,
        "__instancecheck__": type(cls),
        "__subclasscheck__": type(cls),
    }
    modules = (
        str(getattr(vars(base)[name], "__module__", base.__module__))
        for name, owner in hooks.items()
        for base in owner.__mro__
        if name in vars(base)
    )
    return any(module.partition(".")[0] not in sys.stdlib_module_names for module in modules)


def _line_of_identity_test(code: types.CodeType, module: dict[str, Any]) -> int | None:
    """Returns a line that may test the identity of a name or a size, which no stand-in notices."""
    # The object that was loaded last, if that is known. An `int` stands for an unknown one.
    loaded: Any = 0
    operation = ""
    for instruction, (_, line) in own_instructions(code):
        previous, operation, operand = operation, instruction.opname, instruction.argval
        if instruction.is_jump_target:
            # The other branch of a conditional expression may have loaded anything.
            loaded = 0
        if operation == "IS_OP" and type(loaded) is not bool and isinstance(loaded, int):
            if not isinstance(loaded, enum.Enum):
                return line

        if operation == "LOAD_COMMON_CONSTANT" and previous == "COPY":
            # From 3.14 on, this is the hidden test that `all` or `any` is the built-in function.
            loaded = None
        elif operation in ("LOAD_CONST", "LOAD_COMMON_CONSTANT"):
            loaded = operand
        elif operation == "LOAD_GLOBAL":
            loaded = module.get(operand, getattr(builtins, operand, 0))
        elif operation in ("LOAD_ATTR", "LOAD_METHOD") and isinstance(
            loaded, type | types.ModuleType
        ):
            loaded = member_or(0, loaded, operand)
        else:
            loaded = 0
        if any(loaded is function for function in (id, operator.is_, operator.is_not)):
            return line

    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            if inner := _line_of_identity_test(constant, module):
                return inner
    return None


def _inspected_builtin(function: types.FunctionType) -> ast.Name | None:
    """Returns a built-in name, such as `set`, if code may look at the stand-in that replaces it."""
    try:
        definition = definition_of(function)
    except MissingSource:
        # Such a class gets no proof in any case (decision 0088).
        return None

    code = function.__code__
    replaced = {"set", "len", "range", "isinstance"} - {*function.__globals__, *code.co_varnames}
    if definition is not None:
        nodes = list(ast.walk(definition))
    elif code.co_name == "<lambda>" and replaced.intersection(code.co_names):
        # Several lambdas may begin in one line, so all of those are read.
        lambdas = source_of(code).lambdas_at(code.co_firstlineno)
        nodes = [node for expression in lambdas for node in ast.walk(expression)]
    else:
        return None

    harmless = {used for node in nodes for used in _harmless_uses(node)}
    for node in nodes:
        if isinstance(node, ast.Name) and node.id in replaced and node not in harmless:
            return node
    return None


def _harmless_uses(node: ast.AST) -> list[ast.AST]:
    """Returns the parts of a node that are only called, or only serve as a type."""
    match node:
        case ast.Call(ast.Name("isinstance") as called, [_, kind]):
            return [called, *_names_of_type(kind)]
        case ast.Call(ast.Name("cast") | ast.Attribute(_, "cast"), [hint, _]):
            return list(ast.walk(hint))
        case ast.Call(ast.Subscript(ast.Name("defaultdict")) as generic, [first, *_]):
            return [*ast.walk(generic), first]
        case ast.MatchClass(kind):
            return [kind]
        case ast.Call(
            ast.Name("defaultdict" | "map") | ast.Attribute(_, "defaultdict"), [first, *_]
        ):
            return [first]
        case ast.Call(ast.Subscript(called)) | ast.Call(called):
            return [called]
        case ast.keyword("key" | "default_factory", called):
            return [called]
        case (
            ast.AnnAssign(annotation=hint)
            | ast.arg(annotation=hint)
            | ast.FunctionDef(returns=hint)
        ):
            return list(ast.walk(hint)) if hint else []
    return []


def _names_of_type(kind: ast.AST) -> list[ast.AST]:
    """Returns the alternatives in a tuple or a union of types."""
    match kind:
        case ast.Tuple(parts):
            return [name for part in parts for name in _names_of_type(part)]
        case ast.BinOp(left, ast.BitOr(), right):
            return [*_names_of_type(left), *_names_of_type(right)]
    return [kind]
