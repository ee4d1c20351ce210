"""Compares the results that a handler has given in different orders of its sets and dicts.

The *join* of two such results is one result that stands for both. In it, a list whose order has
varied is marked as unordered, so that later steps are run in the orders of that list too.
"""

from __future__ import annotations

import collections
from typing import Any

from quorate import _core
from quorate._execution.interface import Result
from quorate._execution.runtime import Runtime
from quorate._freezing.orders import Different


class Joins:
    """The joins of results in one attempt."""

    def __init__(self, runtime: Runtime) -> None:
        self._codec = runtime.codec
        self._in_rounds = runtime.design.in_rounds
        self._is_fifo = runtime.is_fifo

    def join(self, first: Result, second: Result, is_exact: bool) -> Result:
        """Returns a result that stands for both, or raises `Different`.

        If it `is_exact`, `first` must already stand for `second`. Otherwise the two may differ in
        the order of lists in states and messages.
        """
        first_state, first_effects, first_draws, first_error = first
        second_state, second_effects, second_draws, second_error = second
        if first_draws != second_draws or bool(first_error) != bool(second_error):
            raise Different
        # Two exceptions violate the same requirement, whatever their texts are.
        if first == second or first_error:
            return first

        state = first_state.join(second_state)
        is_fifo = is_exact or self._is_fifo
        effects = self._join_effects(first_effects, second_effects, is_fifo)
        if state is None:
            raise Different
        if is_exact and (state != first_state or effects != first_effects):
            raise Different
        return Result(state, effects, first_draws)

    def _join_effects(
        self, first: _core.Frozen, second: _core.Frozen, is_fifo: bool
    ) -> _core.Frozen:
        """Pairs the effects of two results, and returns their joins, or raises `Different`.

        The order of two effects can be observed only if they are on one *channel*: one timer, one
        FIFO link, or the outputs. So `for p in peers: self.send(p, m)` has one result, although
        `peers` is a set.
        """
        thaw = self._codec.thaw
        freeze = self._codec.freeze
        # A broadcast is on every link, so beside it all links are treated as one.
        has_broadcast = any(thaw(effect.parts()[0]) == "broadcast" for effect in first.parts())
        has_one_link = has_broadcast or self._in_rounds

        unmatched = collections.defaultdict(list)
        for effect in second.parts():
            unmatched[freeze(self._channel(effect, has_one_link))].append(effect)

        joined = []
        for effect in first.parts():
            channel = self._channel(effect, has_one_link)
            is_message = channel[0] == "link"
            queue = unmatched[freeze(channel)]
            partners = queue if is_message and not is_fifo else queue[:1]
            joins = [self._join_effect(effect, partner, is_message) for partner in partners]

            # An equal partner is best, because any other makes some list unordered.
            best = effect if effect in joins else next(filter(None, joins), None)
            if best is None:
                raise Different
            joined.append(best)
            del queue[joins.index(best)]

        if any(unmatched.values()):
            raise Different
        return freeze(tuple(joined))

    def _channel(self, effect: _core.Frozen, has_one_link: bool) -> tuple[str, Any]:
        """Returns the kind of an effect's channel, and its receiver or the name of its timer."""
        kind = self._codec.thaw(effect.parts()[0])
        operand = effect.with_plain_ints().parts()[1:2]
        if kind in ("send", "broadcast"):
            return "link", None if has_one_link else operand
        if kind in ("set_timer", "set_timer_at", "set_timer_between", "cancel_timer"):
            return "timer", operand
        return "output", None

    def _join_effect(
        self, effect: _core.Frozen, partner: _core.Frozen, is_message: bool
    ) -> _core.Frozen | None:
        """Returns the join of two effects, or `None`. Only a message may lose an order by that."""
        if not is_message:
            return effect if effect.join(partner) == effect else None

        # The parts are joined one by one, so that the tuple of the effect keeps its own order.
        parts = tuple(map(_core.Frozen.join, effect.parts(), partner.parts()))
        return self._codec.freeze(parts) if all(parts) else None
