"""Gives the source of loaded code. No other module reads or parses the user's files.

Some mistakes can be seen only in the source, such as an invariant that asserts a generator. Python
keeps only bytecode, so the file must be read again, and it may be gone or have been edited by then.
A text therefore counts as the source of some code only if it compiles to that code.

The functions here raise `MissingSource`, and never return an empty tree in its place. A safeguard
asks through `Sources` of `_analysis/source_gaps.py`, which remembers each failure, so that the
check then gives no proof (decision 0088).
"""

from __future__ import annotations
import __future__

import ast
import contextlib
import functools
import hashlib
import importlib.util
import inspect
import linecache
import marshal
import os
import re
import sys
import tokenize
import types
import warnings
from collections.abc import Iterable, Iterator, Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from typing import Any

from quorate._source.bytecode import forget_instructions
from quorate._source.places import PACKAGE, is_library

Definition = ast.FunctionDef | ast.AsyncFunctionDef

#: What tells the functions and classes of a file apart: the first line and the name.
_Head = tuple[int, str]

#: What must be equal in two code objects, beside their constants. Coverage relies on the lines.
_COMPARED = ("co_code", "co_linetable", "co_names", "co_varnames", "co_freevars", "co_argcount")

#: The names of texts that no user has written: those that attrs, cattrs, decorator and makefun
#: generate, and the modules that are built into Python.
_GENERATED = re.compile(r"<(\w+ generated |\w+-gen-|frozen )")

#: The magics of IPython that run their text with the variables of the notebook.
_RUNNING_MAGICS = ("time", "capture", "prun")

ADVICE_FOR_TEXT = (
    "Put that code into a .py file, or into a cell of a notebook without %%time, and run it there."
)
_ADVICE_FOR_EDIT = (
    "Start Python again, or call importlib.reload and take the class from the module. If that does "
    "not help, delete the folder __pycache__."
)
_ADVICE_FOR_ENCODING = (
    "Save it as UTF-8, and not as UTF-16 or Windows-1252. For Windows-1252, the first line "
    "`# coding: cp1252` will do too."
)


class MissingSource(Exception):
    """The source of some code cannot be had. Its text says why, and what the user can do."""


def first_line(statement: Definition | ast.ClassDef) -> int:
    """Returns the `co_firstlineno` of a definition, which is the line of its first decorator."""
    return min([statement.lineno, *(mark.lineno for mark in statement.decorator_list)])


def with_nested(code: types.CodeType) -> list[types.CodeType]:
    """Returns some code and that of all functions and classes within it, breadth first."""
    codes = [code]
    for outer in codes:
        codes += [constant for constant in outer.co_consts if isinstance(constant, types.CodeType)]
    return codes


def parse_template(text: str) -> ast.stmt:
    """Returns the tree of one statement that this package has written."""
    [statement] = ast.parse(text).body
    return statement


def is_generated_text(file: str) -> bool:
    """Returns true for the name of a text that no user has written."""
    return bool(_GENERATED.match(file))


def is_generated(function: types.FunctionType) -> bool:
    """Returns true for a function that a library has written, as Python does for a dataclass."""
    code = function.__code__
    if code.co_filename != "<string>":
        return is_generated_text(code.co_filename)
    if str(function.__globals__.get("__name__")).startswith("namedtuple_"):
        return True

    # A dataclass gets its methods from within a function of this name, which 3.10 does not record.
    is_nested = bool(code.co_flags & inspect.CO_NESTED)
    outer = getattr(code, "co_qualname", "__create_fn__")
    return is_nested and code.co_name.startswith("__") and outer.startswith("__create_fn__")


def _is_same(loaded: object, compiled: object) -> bool:
    """Returns true if two code objects, or two of their constants, mean the same."""
    if not (isinstance(loaded, types.CodeType) and isinstance(compiled, types.CodeType)):
        if type(loaded) is not type(compiled):
            return False
        # The compiler may have folded an expression to NaN, which is not equal to itself.
        return bool(loaded == compiled) or repr(loaded) == repr(compiled)

    for field in ("co_name", "co_firstlineno", *_COMPARED):
        if getattr(loaded, field) != getattr(compiled, field):
            return False
    if len(loaded.co_consts) != len(compiled.co_consts):
        return False
    return all(map(_is_same, loaded.co_consts, compiled.co_consts))


@contextlib.contextmanager
def _without_warnings() -> Iterator[None]:
    """Python has given its warnings on a text when it first compiled that."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        yield


def _definitions_in(scope: ast.AST) -> Iterator[Definition | ast.ClassDef]:
    """Yields the functions and classes of a scope in their order, but not those within them."""
    for node in ast.iter_child_nodes(scope):
        if isinstance(node, Definition | ast.ClassDef):
            yield node
        elif not isinstance(node, ast.expr):
            yield from _definitions_in(node)


def _module_of(file: str) -> types.ModuleType | None:
    """Returns the module that was imported from a file, if there is one."""
    for module in list(sys.modules.values()):
        if type(module) is types.ModuleType and vars(module).get("__file__") == file:
            return module
    return None


class Source:
    """The text of a file or of a notebook's cell. Checks share its tree, so none may change it."""

    def __init__(self, file: str, text: str, is_cell: bool) -> None:
        """Raises `SyntaxError` or `ValueError` if the text is not Python."""
        self.file = file
        self.text = text
        self._is_cell = is_cell
        with _without_warnings():
            self.tree = ast.parse(text, file)
        #: The code objects of the text, for each way in which it has been compiled.
        self._compiled: dict[tuple[bool, int], dict[_Head, list[types.CodeType]]] = {}

    @functools.cached_property
    def _statements(self) -> dict[_Head, Definition | ast.ClassDef]:
        nodes = (
            node for node in ast.walk(self.tree) if isinstance(node, Definition | ast.ClassDef)
        )
        return {(first_line(node), node.name): node for node in nodes}

    def definition(self, code: types.CodeType) -> Definition | None:
        """Returns the `def` of some code. A lambda, a comprehension or a class has none."""
        statement = self._statements.get((code.co_firstlineno, code.co_name))
        return statement if isinstance(statement, Definition) else None

    @functools.cached_property
    def _lambdas(self) -> list[ast.Lambda]:
        return [node for node in ast.walk(self.tree) if isinstance(node, ast.Lambda)]

    def lambdas_at(self, line: int) -> list[ast.Lambda]:
        """Returns the lambdas that begin in a line."""
        return [node for node in self._lambdas if node.lineno == line]

    def class_named(self, qualified_name: str) -> ast.ClassDef | None:
        """Returns the last statement that defines a class with some `__qualname__`."""
        found: list[ast.AST] = [self.tree]
        for name in qualified_name.replace(".<locals>", "").split("."):
            inner = (node for outer in found for node in _definitions_in(outer))
            found = [node for node in inner if node.name == name]
        return next((node for node in reversed(found) if isinstance(node, ast.ClassDef)), None)

    def compiles_to(self, code: types.CodeType) -> bool:
        """Returns true if the text is the source of some loaded code."""
        head = (code.co_firstlineno, code.co_name)
        if self._is_cell:
            # A shell transforms a cell and compiles it in pieces, which changes the bytecode. But
            # it has stored the text that it ran, and an edited cell is stored anew.
            return head in self._statements or code.co_name.startswith("<")

        # `exec` passes this import from `__future__` on to the text that it runs.
        flags = code.co_flags & __future__.annotations.compiler_flag
        for as_imported in (False, True):
            way = (as_imported, flags)
            if way not in self._compiled:
                self._compiled[way] = self._codes(as_imported, flags)
            if any(_is_same(code, candidate) for candidate in self._compiled[way].get(head, ())):
                return True
        return False

    def _codes(self, as_imported: bool, flags: int) -> dict[_Head, list[types.CodeType]]:
        try:
            with _without_warnings():
                if as_imported:
                    module = self._compile_as_imported()
                else:
                    module = compile(self.text, self.file, "exec", flags, dont_inherit=True)
        except SyntaxError:
            # An edit has left a text that parses, but from which no loaded code can have come.
            return {}

        codes: dict[_Head, list[types.CodeType]] = {}
        for code in with_nested(module) if module else ():
            codes.setdefault((code.co_firstlineno, code.co_name), []).append(code)
        return codes

    def _compile_as_imported(self) -> types.CodeType | None:
        """Compiles the text as the import hook of its module does, which may add to the code."""
        loader: Any = getattr(_module_of(self.file), "__loader__", None)

        # pytest rewrites assertions. It may have dropped the module from `sys.modules` since.
        rewriting = sys.modules.get("_pytest.assertion.rewrite")
        if rewriting and (loader is None or isinstance(loader, rewriting.AssertionRewritingHook)):
            tree = ast.parse(self.text, self.file)
            config = getattr(loader, "config", None)
            rewriting.rewrite_asserts(tree, self.text.encode(), self.file, config)
            return compile(tree, self.file, "exec", dont_inherit=True)

        # Tools such as typeguard add their checks in this method of a loader.
        if hasattr(loader, "source_to_code"):
            code: types.CodeType = loader.source_to_code(self.text.encode(), self.file)
            return code
        return None


_parsed = functools.lru_cache(maxsize=256)(Source)

#: The most parsed texts that one check leaves to the next.
_SOURCES_KEPT_MAX = 24

#: The text of each file that the package itself has executed, by its absolute path.
_executed: dict[str, str] = {}

#: What the present check has read: the source of each file, or the reason why it has none.
_read: dict[str, Source | str] = {}

#: The text that each module's file had at its import, or `None` if that text is lost. The
#: `__spec__` beside it stands for that import, because `importlib.reload` makes a new one.
_imported: dict[str, tuple[ModuleSpec, str | None]] = {}


class _ImportLog:
    """Keeps the content of each of the user's files as it is imported. It finds no module itself.

    Python keeps no code of the top level of a module, so nothing else would show a later edit.
    """

    def __init__(self) -> None:
        #: By the name of a module and its file. An entry stays until a check takes it.
        self._contents: dict[tuple[str, str], bytes] = {}
        #: The imports that were made before this package was there to see them, by their files.
        self._earlier: dict[str, ModuleSpec] = {}
        for module in list(sys.modules.values()):
            spec = vars(module).get("__spec__") if type(module) is types.ModuleType else None
            if isinstance(spec, ModuleSpec) and self._keep(spec):
                self._earlier[str(spec.origin)] = spec

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> None:
        """Python calls it before each import and each reload."""
        package = name.partition(".")[0]
        if package in sys.stdlib_module_names or package == PACKAGE:
            return
        # Whatever is wrong with this import, the finder that is in charge will report it.
        with contextlib.suppress(Exception):
            if spec := PathFinder.find_spec(name, path):
                self._keep(spec)

    def _keep(self, spec: ModuleSpec) -> bool:
        """Reads the file of a module. Returns false unless that is a readable file of the user."""
        file = spec.origin
        if not isinstance(file, str) or not file.endswith(".py") or is_library(file):
            return False
        try:
            self._contents[spec.name, file] = Path(file).read_bytes()
        except OSError:
            return False
        return True

    def take(self, spec: ModuleSpec, present: Source) -> Source | None:
        """Returns the source that an import has run, or `None` if an edit has destroyed that.

        If nothing is known of the import, as with a loader of its own, that is the `present` one.
        """
        source = present
        content = self._contents.pop((spec.name, present.file), None)
        if content is not None:
            try:
                source = _parsed(present.file, importlib.util.decode_source(content), False)
            except (SyntaxError, ValueError):
                return None

        # The file may have been edited even before this log has read it.
        cached = _cached_code(spec) if self._earlier.get(present.file) is spec else None
        return source if cached is None or source.compiles_to(cached) else None


def _cached_code(spec: ModuleSpec) -> types.CodeType | None:
    """Returns the code of a module from `__pycache__`, if its import must have left it there."""
    if type(spec.loader) is not SourceFileLoader or not spec.cached or sys.dont_write_bytecode:
        return None
    # If Python cannot write the cache, that may be older than the import.
    if not os.access(os.path.dirname(spec.cached), os.W_OK):
        return None

    try:
        content = Path(spec.cached).read_bytes()
        # The code follows a header of 16 bytes (PEP 552).
        is_readable = content.startswith(importlib.util.MAGIC_NUMBER)
        code = marshal.loads(content[16:]) if is_readable else None
    except (OSError, EOFError, ValueError, TypeError):
        return None
    return code if isinstance(code, types.CodeType) else None


_import_log = _ImportLog()
sys.meta_path.insert(0, _import_log)


def forget_files() -> None:
    """Begins a check. It reads each file anew and only once, so all its parts see one text."""
    _read.clear()

    # A replay scans all objects of the program several times, so what earlier checks have left
    # behind would slow it down.
    if _parsed.cache_info().currsize > _SOURCES_KEPT_MAX:
        _parsed.cache_clear()
        forget_instructions()


def _text_on_disk(file: str) -> str:
    try:
        with tokenize.open(file) as stream:
            text = stream.read()
    except OSError as error:
        raise MissingSource(f"{file} cannot be read: {error.strerror}.") from None
    except (SyntaxError, UnicodeError, LookupError) as error:
        raise MissingSource(f"{file} cannot be decoded ({error}). {_ADVICE_FOR_ENCODING}") from None

    if "\0" in text:
        raise MissingSource(f"{file} has null bytes, so it is no text. {_ADVICE_FOR_ENCODING}")
    return text


def read_for_execution(file: str) -> str:
    """Returns the text of a file. It stays the source of that file, whatever happens to the disk.

    Raises `MissingSource` if the file cannot be read or decoded.
    """
    text = _text_on_disk(file)
    path = os.path.abspath(file)
    _executed[path] = text
    _read.pop(path, None)
    # Tracebacks and messages take their lines from here. Python keeps an entry that has no time.
    linecache.cache[path] = (len(text), None, [f"{line}\n" for line in text.split("\n")], path)
    return text


def _text_and_kind(file: str) -> tuple[str, bool]:
    """Returns the text that has a name, and whether it is a cell, which a shell has stored."""
    if file in _executed:
        return _executed[file], False
    # All texts that are given to `exec` have this name, so it can stand for none of them.
    if file == "<string>":
        raise MissingSource(f"Python keeps no text for exec or python -c. {ADVICE_FOR_TEXT}")

    # This drops the lines of a file that has changed. The lines of a cell stay.
    linecache.checkcache(file)
    stored = linecache.cache.get(file, ())
    has_time = len(stored) != 4 or stored[1] is not None
    if os.path.isfile(file) and has_time:
        return _text_on_disk(file), False

    # The lines come from a notebook, from doctest, or from the loader of a zip file.
    module = _module_of(file)
    lines = linecache.getlines(file, vars(module) if module else None)
    if lines:
        return "".join(lines), module is None
    if file.startswith("<"):
        raise MissingSource(f"Python keeps no text for {file}. {ADVICE_FOR_TEXT}")
    raise MissingSource(f"{file} does not exist. Put it there, or import the code from its file.")


def changed_since_import(file: str) -> MissingSource:
    """Returns the error for a file that is no longer the source of its loaded code."""
    return MissingSource(f"{file} has changed since Python loaded it. {_ADVICE_FOR_EDIT}")


def source_of_file(file: str) -> Source:
    """Returns the source with a name, as this check has first read it, or raises `MissingSource`.

    It may have been edited since it was loaded. Only `source_of` can tell.
    """
    if file not in _read:
        try:
            _read[file] = _parsed(file, *_text_and_kind(file))
        except MissingSource as missing:
            _read[file] = str(missing)
        except (SyntaxError, ValueError):
            _read[file] = str(changed_since_import(file))

    source = _read[file]
    if isinstance(source, str):
        raise MissingSource(source)
    assert source.file == file, "two files with one text do not share a source"
    return source


def source_of(code: types.CodeType) -> Source:
    """Returns the text from which some code was compiled, or raises `MissingSource`."""
    source = source_of_file(code.co_filename)
    if not source.compiles_to(code):
        raise changed_since_import(code.co_filename)
    return source


def definition_of(function: Any) -> Definition | None:
    """Returns the `def` of a function, or of the one that it wraps, or raises `MissingSource`.

    It is `None` for a lambda, and for an object that is no function.
    """
    code = getattr(inspect.unwrap(function), "__code__", None)
    return source_of(code).definition(code) if code else None


def sources_of_module(variables: dict[str, Any]) -> list[Source]:
    """Returns the file that has run with some globals, or the cells of a notebook in their order.

    Raises `MissingSource` if there are none, or if the file was edited after its import.
    """
    file = variables.get("__file__")
    if not isinstance(file, str):
        if "_ih" in variables:
            cells = ((f"In[{number}]", text) for number, text in enumerate(variables["_ih"]))
            return [part for name, text in cells for part in _parts_of_cell(name, text)]
        # A package without `__init__.py` has run nothing.
        if "__path__" in variables:
            return []
        raise MissingSource(f"Its module has no file. {ADVICE_FOR_TEXT}")

    # Python keeps no code of the top level of a module, so only an earlier text can show an edit.
    source = source_of_file(file)
    spec = variables.get("__spec__")
    if not isinstance(spec, ModuleSpec):
        return [source]
    if file not in _imported or _imported[file][0] is not spec:
        taken = _import_log.take(spec, source)
        _imported[file] = (spec, taken.text if taken else None)

    earlier = _imported[file][1]
    if earlier is None:
        raise changed_since_import(file)
    if earlier != source.text:
        if ast.dump(_parsed(file, earlier, False).tree) != ast.dump(source.tree):
            raise changed_since_import(file)
    return [source]


def _parts_of_cell(name: str, text: str) -> list[Source]:
    """Returns a cell, and each text that it gives to a magic such as `%%time`."""
    try:
        cell = _parsed(name, text, True)
    except (SyntaxError, ValueError):
        # It has run nothing, or it is the options of a magic.
        return []

    parts = [cell]
    for statement in cell.tree.body:
        match statement:
            case ast.Expr(
                ast.Call(
                    ast.Attribute(attr="run_cell_magic" | "run_line_magic"),
                    [ast.Constant(magic), *_, ast.Constant(str(body))],
                )
            ) if magic in _RUNNING_MAGICS:
                parts += _parts_of_cell(name, body)
    return parts


def hash_of_files(files: Iterable[str], has_gap: bool) -> int:
    """Returns a 64-bit hash of some files. Their names are left out, so that they may be moved."""
    # With a gap, the code that runs is not that of the files, so it must not get their hash.
    contents = {b"gap"} if has_gap else set()
    for file in files:
        try:
            contents.add(_text_and_kind(file)[0].encode(errors="replace"))
        except MissingSource:
            # A module of constants needs no source, and may be bytecode.
            contents.add(Path(file).read_bytes() if os.path.isfile(file) else b"")
    return int.from_bytes(hashlib.sha256(b"\0".join(sorted(contents))).digest()[:8], "big")
