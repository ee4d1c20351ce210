"""The syntax trees of the user's files, for what leaves no trace in a class once it is defined."""

from __future__ import annotations

import ast
import functools
import linecache
import types
import warnings
from collections.abc import Iterable

from ._api import line_of_class

Definition = ast.FunctionDef | ast.AsyncFunctionDef

#: With these, code can reach a method whose name it does not spell out.
_REFLECTION = {
    *("getattr", "getattr_static", "__getattribute__", "attrgetter", "methodcaller"),
    *("getmembers", "dir", "vars", "locals", "__dict__"),
}


def last_name(node: ast.AST) -> str | None:
    """Returns "action" for `action`, `q.action` and `q.action(fair=True)`."""
    node = node.func if isinstance(node, ast.Call) else node
    return node.id if isinstance(node, ast.Name) else getattr(node, "attr", None)


def is_plain_function(node: Definition) -> bool:
    """Returns true unless a decorator may keep the function, as `overload` and `register` do."""
    plain = ("staticmethod", "classmethod", "action")
    return all(last_name(decorator) in plain for decorator in node.decorator_list)


@functools.lru_cache(maxsize=32)
def _parse(source: str) -> ast.Module:
    try:
        # Python has given its warnings when it compiled the file.
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return ast.parse(source)
    except (SyntaxError, ValueError):
        return ast.Module([], [])


def _line_of_method(cls: type) -> tuple[str, int] | None:
    """Returns a line within a mixin, whose statement has not been noted."""
    functions = (getattr(member, "__func__", member) for member in vars(cls).values())
    codes = (
        function.__code__ for function in functions if isinstance(function, types.FunctionType)
    )
    return next(((code.co_filename, code.co_firstlineno) for code in codes), None)


class Syntax:
    """The files of some classes and functions. A file without a source counts as empty."""

    def __init__(self, classes: Iterable[type], functions: list[types.FunctionType]) -> None:
        #: The file and the statement of each class.
        self.classes: dict[type, tuple[str, ast.ClassDef]] = {}
        #: The functions that are no methods, in those classes and beside them, with their files.
        self.free_functions: list[tuple[str, Definition]] = []
        #: The file and the name of each method of any class.
        self.methods: set[tuple[str, str]] = set()
        #: The variables that are read or imported, and the strings.
        self.variables: set[str] = set()
        #: Whether the code may call a method by a computed name, such as `"on_" + kind`.
        self.computes_names = False
        #: For each attribute, what stands before its dot, and the class in which that is written.
        self._attributes: dict[str, list[tuple[str | None, type | None]]] = {}

        places = ((cls, line_of_class(cls) or _line_of_method(cls)) for cls in classes)
        self._places = {cls: place for cls, place in places if place}
        files = {function.__code__.co_filename for function in functions}
        for file in sorted(files | {file for file, _ in self._places.values()}):
            linecache.checkcache(file)
            self._read(file, _parse("".join(linecache.getlines(file))))

        #: All names by which the code may refer to a method.
        self.mentioned = {*self.variables, *self._attributes}

    def _read(self, file: str, tree: ast.Module) -> None:
        # Each node comes with the class around it, and whether it is directly in that class.
        nodes: list[tuple[ast.AST, ast.ClassDef | None, bool]] = [(tree, None, False)]
        known: dict[ast.ClassDef | None, type] = {}
        harmless: set[ast.AST] = set()
        for node, around, is_member in nodes:
            match node:
                case ast.ClassDef():
                    around, is_member = node, True
                    for cls, place in self._places.items():
                        is_here = node.lineno <= place[1] <= (node.end_lineno or 0)
                        if place[0] == file and cls.__name__ == node.name and is_here:
                            self.classes[cls], known[node] = (file, node), cls
                case ast.FunctionDef() | ast.AsyncFunctionDef():
                    if is_member:
                        self.methods.add((file, node.name))
                    elif around is None or around in known:
                        self.free_functions.append((file, node))
                    is_member = False
                case ast.Call(ast.Name("getattr") as function, [_, ast.Constant(), *_]):
                    harmless.add(function)
                case ast.Name(name, ast.Load()) | ast.alias(name) | ast.Constant(str(name)):
                    self.variables.add(name)
                    self.computes_names |= name in _REFLECTION and node not in harmless
                case ast.Attribute(value, name):
                    before = value.id if isinstance(value, ast.Name) else None
                    self._attributes.setdefault(name, []).append((before, known.get(around)))
                    self.computes_names |= name in _REFLECTION
            nodes += [(child, around, is_member) for child in ast.iter_child_nodes(node)]

    def is_only_attribute_of(self, name: str, classes: set[type], variables: set[str]) -> bool:
        """Returns true if a name occurs only after `self.` in `classes`, and after `variables`."""
        if name in self.variables:
            return False
        return all(
            before in variables or before == "self" and cls in classes
            for before, cls in self._attributes.get(name, [])
        )
