"""Loads the protocol that `FILE.py` or `FILE.py:CLASS` names.

A file may define several subclasses of `Protocol`: the design itself, the classes of its *roles*
(further processes that it declares with `q.role`), and base classes that they share. If the user
names no class, and more than one could be meant, loading fails rather than guess.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import sys
import traceback
import types
from pathlib import Path
from typing import TextIO

from quorate._api.classes import Protocol, Rounds
from quorate._api.roles import Role, declared
from quorate._errors import Error, FileError, ProtocolError, QuestionError
from quorate._source.files_and_cells import MissingSource, read_for_execution

#: The streams that files were given. One that is collected would close the buffer below it.
_streams: list[TextIO] = []


def _stream_for_prints() -> TextIO:
    """Returns standard error as a stream of its own, which a file may wrap, detach or close."""
    try:
        descriptor, encoding = sys.stderr.fileno(), sys.stderr.encoding
        _streams.append(open(descriptor, "w", 1, encoding, "backslashreplace", closefd=False))
        return _streams[-1]
    except (AttributeError, OSError, ValueError):
        # A notebook or a test has replaced it by an object without a descriptor.
        return sys.stderr


def _execute(path: Path, sees_neighbours: bool) -> types.ModuleType:
    """Runs a file as a module. Raises `FileError` or `ProtocolError` if that fails."""
    try:
        source = read_for_execution(str(path))
    except MissingSource as missing:
        raise FileError(str(missing)) from None

    # A file such as queue.py must not replace the module of that name.
    is_taken = path.stem in sys.modules or path.stem in sys.stdlib_module_names
    module = types.ModuleType(f"{path.stem}_protocol" if is_taken else path.stem)
    file = os.path.abspath(path)
    module.__file__ = file
    sys.modules[module.__name__] = module

    # The file may import its neighbours, but no __pycache__ is to appear beside them.
    if sees_neighbours:
        sys.path.append(os.path.dirname(file))
    sys.dont_write_bytecode = True

    try:
        # What the file prints must not get into the report.
        with contextlib.redirect_stdout(_stream_for_prints()):
            exec(compile(source, file, "exec", dont_inherit=True), vars(module))
    except (Error, KeyboardInterrupt):
        raise
    except SyntaxError as error:
        place = (error.filename or file, error.lineno or 1)
        raise ProtocolError(f"SyntaxError: {error.msg}", place) from None
    except BaseException as error:
        frames = traceback.extract_tb(error.__traceback__)
        line = next((frame.lineno for frame in reversed(frames) if frame.filename == file), None)
        message = f"The file cannot be loaded: {type(error).__name__}: {error}"
        raise ProtocolError(message, (file, line or 1)) from None
    return module


def _candidates(classes: list[type]) -> list[type]:
    """Returns those of a file's protocol classes that may be meant to be checked."""
    # The class of a role, and each of its bases, is only a part of the design that declares it.
    roles = [role.cls for cls in classes for role in declared(cls, Role).values()]
    parts = {base for role in roles for base in role.__mro__}
    classes = [cls for cls in classes if declared(cls, Role) or cls not in parts]
    if len(classes) <= 1:
        return classes

    # A class with neither roles nor a handler for messages is taken for a shared base class.
    if any(declared(cls, Role) for cls in classes):
        return [cls for cls in classes if declared(cls, Role) or hasattr(cls, "on_message")]
    complete = [cls for cls in classes if hasattr(cls, "receive") or hasattr(cls, "on_message")]
    return complete or classes


def load(
    file: str, name: str | None, prefer_subclass: bool = False, sees_neighbours: bool = True
) -> type:
    """Executes a file, and returns the class `name`, or else its only protocol.

    With `prefer_subclass`, a class from which another inherits is not a candidate. Raises
    `FileError` if the file has no protocol, and `QuestionError` if `name` does not select one.
    """
    module = _execute(Path(file), sees_neighbours)
    classes: dict[str, type] = {}
    for key, value in vars(module).items():
        if isinstance(value, type) and issubclass(value, Rounds | Protocol):
            classes[key] = value
    if name is not None and name in classes:
        return classes[name]

    # An imported class is no candidate, and a class with two names counts once.
    distinct = dict.fromkeys(classes.values())
    candidates = _candidates([cls for cls in distinct if cls.__module__ == module.__name__])
    if prefer_subclass:
        bases = {base for cls in candidates for base in cls.__mro__[1:]}
        candidates = [cls for cls in candidates if cls not in bases]

    if not candidates and "quorate_node" in vars(module):
        node = shlex.quote(shlex.join(["python3", file]))
        raise FileError(f"{file} is an adapter: run `quorate check --node {node}`")
    if not candidates:
        raise FileError(f"{file} defines no subclass of quorate.Rounds or quorate.Protocol")
    if name is None and len(candidates) == 1:
        return candidates[0]

    problem = f"has no protocol {name}" if name else "has several protocols"
    choices = " or ".join(shlex.quote(f"{file}:{cls.__name__}") for cls in candidates)
    raise QuestionError(f"{file} {problem}: take {choices}")
