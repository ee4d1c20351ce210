"""Gives the instructions of loaded code. No other module disassembles anything."""

from __future__ import annotations

import dis
import functools
import inspect
import types
from collections.abc import Iterator, Sequence
from typing import Any

from quorate._source.places import Place

Instruction = dis.Instruction


def own_instructions(code: types.CodeType) -> Sequence[tuple[Instruction, Place]]:
    """Returns the instructions of a function, each with its line, without those nested in it."""
    # Code from two files may be equal, and in Python 3.10 even code with other lines.
    return _disassembled(code, code.co_filename, code.co_linetable)


@functools.lru_cache(maxsize=4096)
def _disassembled(code: types.CodeType, file: str, _: bytes) -> Sequence[tuple[Instruction, Place]]:
    starts = line_starts(code)
    line = code.co_firstlineno
    listed = []
    for instruction in dis.get_instructions(code):
        line = starts.get(instruction.offset) or line
        listed.append((instruction, (file, line)))
    return tuple(listed)


def forget_instructions() -> None:
    """Frees the instructions that have been listed so far."""
    _disassembled.cache_clear()


def instructions(code: types.CodeType) -> Iterator[tuple[Instruction, Place]]:
    """Yields the instructions of a function and of those nested in it, each with its line."""
    yield from own_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from instructions(constant)


def line_starts(code: types.CodeType) -> dict[int, int]:
    """Returns the line that begins at each offset at which one does."""
    return dict(dis.findlinestarts(code))


def operation_at(bytecode: bytes, offset: int) -> str:
    """Returns the name of the instruction at an offset of some `co_code`."""
    return dis.opname[bytecode[offset]]


def loads_constant(instruction: Instruction) -> bool:
    """Returns true if the `argval` of an instruction is a constant of its code."""
    return instruction.opcode in dis.hasconst


def returns_value(function: Any) -> bool:
    """Returns true if a function has a `return` with something other than `None`."""
    previous = None
    for instruction, _ in own_instructions(inspect.unwrap(function).__code__):
        if instruction.opname.startswith("RETURN"):
            # `RETURN_CONST` carries its value. Otherwise the instruction before has loaded it.
            is_direct = instruction.opname == "RETURN_CONST"
            source = instruction if is_direct or previous is None else previous
            if "CONST" not in source.opname or source.argval is not None:
                return True
        previous = instruction
    return False
