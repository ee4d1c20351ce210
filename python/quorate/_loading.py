"""Loads the protocol that `FILE.py` or `FILE.py:CLASS` names."""

from __future__ import annotations

import contextlib
import os
import sys
import traceback
import types
from pathlib import Path

from ._api import Protocol, Rounds
from ._errors import Error, FileError, ProtocolError, QuestionError
from ._roles import Role, declared


def _execute(path: Path) -> types.ModuleType:
    try:
        source = path.read_bytes()
    except OSError as error:
        raise FileError(f"{path} cannot be read: {error.strerror}") from None
    is_taken = path.stem in sys.modules or path.stem in sys.stdlib_module_names
    module = types.ModuleType(f"{path.stem}_protocol" if is_taken else path.stem)
    module.__file__ = file = os.path.abspath(path)
    sys.modules[module.__name__] = module
    sys.path.append(os.path.dirname(file))
    sys.dont_write_bytecode = True
    try:
        with contextlib.redirect_stdout(sys.stderr):
            exec(compile(source, file, "exec", dont_inherit=True), vars(module))
    except (Error, KeyboardInterrupt):
        raise
    except SyntaxError as error:
        place = (error.filename or file, error.lineno or 1)
        raise ProtocolError(f"SyntaxError: {error.msg}", place) from None
    except BaseException as error:
        frames = traceback.extract_tb(error.__traceback__)
        line = next((it.lineno for it in reversed(frames) if it.filename == file), None)
        message = f"The file cannot be loaded: {type(error).__name__}: {error}"
        raise ProtocolError(message, (file, line or 1)) from None
    return module


def load(file: str, name: str | None, prefer_subclass: bool = False) -> type:
    """Executes a file, and returns the class `name`, or else its only protocol.

    With `prefer_subclass`, a class from which another inherits is not a candidate.
    """
    module = _execute(Path(file))
    classes = {key: it for key, it in vars(module).items() if isinstance(it, type)}
    classes = {key: it for key, it in classes.items() if issubclass(it, Rounds | Protocol)}
    if name in classes:
        return classes[name or ""]
    own = list({it: None for it in classes.values() if it.__module__ == module.__name__})
    roles = [role.cls for it in own for role in declared(it, Role).values()]
    own = [it for it in own if declared(it, Role) or not any(it in role.__mro__ for role in roles)]
    if len(own) > 1 and not any(declared(it, Role) for it in own):
        own = [it for it in own if hasattr(it, "receive") or hasattr(it, "on_message")] or own
    elif len(own) > 1:
        own = [it for it in own if declared(it, Role) or hasattr(it, "on_message")]
    if prefer_subclass:
        own = [it for it in own if not any(it in other.__mro__[1:] for other in own)]
    if not own and "quorate_node" in vars(module):
        raise FileError(f"{file} is an adapter: take `quorate check --node 'python3 {file}'`")
    if not own:
        raise FileError(f"{file} defines no subclass of quorate.Rounds or quorate.Protocol")
    if name is None and len(own) == 1:
        return own[0]
    problem = f"has no protocol {name}" if name else "has several protocols"
    raise QuestionError(
        f"{file} {problem}: take {' or '.join(f'{file}:{it.__name__}' for it in own)}"
    )
