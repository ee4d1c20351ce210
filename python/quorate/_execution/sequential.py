"""Runs the user's `sequential` specification, against which linearizability is judged."""

from __future__ import annotations

from typing import Any

from quorate import _core
from quorate._execution.runtime import Runtime


def operate(runtime: Runtime, arguments: _core.Frozen) -> _core.Frozen:
    """Applies an operation. Returns the frozen pair of the object afterwards and the result."""
    design = runtime.design
    freeze = runtime.codec.freeze

    def apply(thawed: Any) -> _core.Frozen:
        method, operands, instance = thawed
        with runtime.refusing_exceptions(method):
            if instance is None:
                instance = design.cls.sequential()
            result = getattr(instance, method)(*operands)
            frozen = freeze((freeze(instance, True), result))
        design.inspection.check_shared(method)
        return frozen

    return runtime.orders.call(apply, arguments, design.head("sequential"))


def compare(runtime: Runtime, results: _core.Frozen) -> _core.Frozen:
    """Returns, frozen, whether two results of an operation are equal by Python's `==`."""
    with runtime.refusing_exceptions("sequential"):
        expected, actual = runtime.codec.thaw(results)
        return runtime.codec.freeze(bool(expected == actual))
