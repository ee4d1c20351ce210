"""Answers for all nodes of a graph what they can reach, in time that is linear in the graph.

A search from each node would take quadratic time, and an application has thousands of functions.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Generic, TypeVar

Node = TypeVar("Node", bound=Hashable)


class Summaries(Generic[Node]):
    """For each node, the union of the bits of all nodes that it can reach, itself included.

    The nodes of a cycle reach the same nodes, so each strongly connected component is summed up
    once, when Tarjan's algorithm (1972) has completed it. A node is examined on first demand.
    """

    def __init__(
        self, successors: Callable[[Node], Iterable[Node]], bits: Callable[[Node], int]
    ) -> None:
        self._successors = successors
        self._bits = bits
        #: The result for each node whose component is complete.
        self._summaries: dict[Node, int] = {}

    def of(self, root: Node) -> int:
        """Returns the summary of a node. It does not recurse, because chains of calls are long."""
        if root in self._summaries:
            return self._summaries[root]

        # The nodes of incomplete components, in the order in which they were entered. Each has the
        # lowest position there that it is known to reach, and the bits that it has collected.
        entered: list[Node] = []
        lowest: dict[Node, int] = {}
        collected: dict[Node, int] = {}
        path: list[tuple[Node, int, Iterator[Node]]] = []

        def enter(node: Node) -> None:
            lowest[node] = len(entered)
            collected[node] = self._bits(node)
            path.append((node, len(entered), iter(self._successors(node))))
            entered.append(node)

        def take_from(successor: Node, node: Node) -> None:
            if successor in self._summaries:
                collected[node] |= self._summaries[successor]
            else:
                lowest[node] = min(lowest[node], lowest[successor])
                collected[node] |= collected[successor]

        enter(root)
        while path:
            node, position, successors = path[-1]
            for successor in successors:
                if successor not in lowest and successor not in self._summaries:
                    enter(successor)
                    break
                take_from(successor, node)
            else:
                path.pop()
                if lowest[node] == position:
                    # It was the first of its component, so the others have passed it their bits.
                    self._summaries.update(dict.fromkeys(entered[position:], collected[node]))
                    del entered[position:]
                if path:
                    take_from(node, path[-1][0])

        assert not entered, "the root completes the last component"
        return self._summaries[root]
