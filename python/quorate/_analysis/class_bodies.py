"""The syntax trees of the user's files, for mistakes that leave no trace in a finished class.

For example, a method that is defined twice, or a predicate that its indentation has put outside
of the class, cannot be seen in the class object. `_design/ignored_declarations.py` refuses those
with the facts that are collected here. None of those affects which runs are searched.
"""

from __future__ import annotations

import ast
import inspect
import sys
import types
from collections.abc import Callable, Iterable
from typing import Any

from quorate._analysis.source_gaps import Sources
from quorate._source.attribute_lines import line_of_class
from quorate._source.files_and_cells import Definition, is_generated

#: With these, code can reach a method whose name it does not spell out.
_REFLECTION = {
    *("getattr", "getattr_static", "__getattribute__", "attrgetter", "methodcaller"),
    *("getmembers", "dir", "vars", "locals", "__dict__"),
}


def last_name(node: ast.AST) -> str | None:
    """Returns "action" for `action`, `q.action` and `q.action(fair=True)`."""
    if isinstance(node, ast.Call):
        node = node.func
    if isinstance(node, ast.Name):
        return node.id
    return getattr(node, "attr", None)


def is_plain_function(node: Definition) -> bool:
    """Returns true unless a decorator may keep the function, as `overload` and `register` do."""
    plain = ("staticmethod", "classmethod", "action")
    return all(last_name(decorator) in plain for decorator in node.decorator_list)


def annotations_of(cls: type) -> dict[str, Any]:
    """Returns what a class annotates, without evaluating more than Python has to."""
    if sys.version_info >= (3, 14):
        import annotationlib

        # Annotations are evaluated on demand, and may name what only a type checker imports.
        return annotationlib.get_annotations(cls, format=annotationlib.Format.FORWARDREF)
    return inspect.get_annotations(cls)


def _line_of_method(cls: type) -> tuple[str, int] | None:
    """Returns a line within a mixin. Only the statements of protocol classes are recorded."""
    for member in vars(cls).values():
        function = getattr(member, "__func__", member)
        if not isinstance(function, types.FunctionType) or is_generated(function):
            continue
        # From 3.14 on, the compiler keeps the annotations in a function, which is no method.
        if function.__name__ != "__annotate__":
            return function.__code__.co_filename, function.__code__.co_firstlineno
    return None


class Syntax:
    """The files of some classes and functions."""

    def __init__(
        self,
        classes: Iterable[type],
        functions: list[types.FunctionType],
        sources: Sources,
        may_declare: Callable[[type], bool],
    ) -> None:
        """A class without code needs its source only if `may_declare` is true for it."""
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
        #: Whether some file has no source. That file may use any name.
        self.is_incomplete = False
        #: For each attribute, what stands before its dot, and the class in which that is written.
        self._attributes: dict[str, list[tuple[str | None, type | None]]] = {}

        #: A line within each class, by which its statement is told from others of its name.
        self._places: dict[type, tuple[str, int]] = {}
        # A module need not be in `sys.modules`, so the functions are asked for their globals.
        namespaces = (function.__globals__ for function in functions)
        modules = {variables.get("__name__"): variables for variables in namespaces}
        for cls in classes:
            place = line_of_class(cls) or _line_of_method(cls)
            if place:
                self._places[cls] = place
            elif may_declare(cls):
                loaded = getattr(sys.modules.get(cls.__module__), "__dict__", {})
                if found := sources.statement_of(cls, modules.get(cls.__module__, loaded)):
                    self.classes[cls] = found

        written = (function for function in functions if not is_generated(function))
        files = {function.__code__.co_filename for function in written}
        for file in sorted(files | {file for file, _ in self._places.values()}):
            if source := sources.of_file(file):
                self._read(file, source.tree)
            else:
                self.is_incomplete = True

        #: All names by which the code may refer to a method.
        self.mentioned = {*self.variables, *self._attributes}

    def _read(self, file: str, tree: ast.Module) -> None:
        """Adds the classes, the functions and the names of one file, breadth first."""
        # Each node comes with the class around it, and whether it is directly in that class.
        queue: list[tuple[ast.AST, ast.ClassDef | None, bool]] = [(tree, None, False)]
        class_of: dict[ast.ClassDef | None, type] = {}
        # `getattr(x, "name")` spells out its name, which is then found as a string.
        literal_lookups: set[ast.AST] = set()

        for node, around, is_member in queue:
            match node:
                case ast.ClassDef():
                    around = node
                    is_member = True
                    for cls in self._classes_defined_by(file, node):
                        self.classes[cls] = (file, node)
                        class_of[node] = cls
                case ast.FunctionDef() | ast.AsyncFunctionDef():
                    if is_member:
                        self.methods.add((file, node.name))
                    elif around is None or around in class_of:
                        self.free_functions.append((file, node))
                    is_member = False
                case ast.Call(ast.Name("getattr") as function, [_, ast.Constant(), *_]):
                    literal_lookups.add(function)
                case ast.Name(name, ast.Load()) | ast.alias(name) | ast.Constant(str(name)):
                    self.variables.add(name)
                    if name in _REFLECTION and node not in literal_lookups:
                        self.computes_names = True
                case ast.Attribute(value, name):
                    receiver = value.id if isinstance(value, ast.Name) else None
                    self._attributes.setdefault(name, []).append((receiver, class_of.get(around)))
                    if name in _REFLECTION:
                        self.computes_names = True
            queue += [(child, around, is_member) for child in ast.iter_child_nodes(node)]

    def _classes_defined_by(self, file: str, statement: ast.ClassDef) -> list[type]:
        """Returns the given classes that come from a statement. A factory may make several."""
        classes = []
        for cls, (class_file, line) in self._places.items():
            is_within = statement.lineno <= line <= (statement.end_lineno or 0)
            if class_file == file and cls.__name__ == statement.name and is_within:
                classes.append(cls)
        return classes

    def is_only_attribute_of(self, name: str, classes: set[type], variables: set[str]) -> bool:
        """Returns true if a name occurs only as `self.name` in `classes`, or after `variables`."""
        if name in self.variables or self.is_incomplete:
            return False

        for receiver, cls in self._attributes.get(name, []):
            is_in_class = receiver == "self" and cls in classes
            if not is_in_class and receiver not in variables:
                return False
        return True
