"""Generated protocols with fair actions, beside a brute force that follows the fault model.

The rule under test is that a step which changes and sends nothing does not take its action, as
with WF_vars and SF_vars in TLA+. So `any_of` cannot use such a step to put off a fair action.

The brute force builds a Markov decision process with a node for each state and for each choice
within a step. With probability 1, the edges that a run takes infinitely often form an *end
component*: they are strongly connected, and include all edges of each `choose` among them (de
Alfaro, 1997). So a requirement is violated if and only if a fair end component violates it.
"""

import collections
import itertools
from typing import NamedTuple

import pytest
from conftest import seeds
from fairness_grammar import SIZES, draw_design, source_of

import quorate as q
from quorate._check.loading import load


class State(NamedTuple):
    #: For each process, the values of its variables.
    memories: tuple
    #: The processes to which a message has been sent. On lossy links it may arrive again and again.
    receivers: frozenset


class Edge(NamedTuple):
    source: int
    target: int
    #: The process and the index of the action whose step ends with this edge.
    action: tuple | None = None
    has_effect: bool = False
    sent_to: int | None = None
    delivered_to: int | None = None


class Graph:
    """All runs of a design. A node is a number, which stands for a state or for a choice."""

    def __init__(self, design):
        self.design = design
        self.numbers = itertools.count()
        self.nodes, self.states, self.edges = {}, {}, []
        self.enabled = collections.defaultdict(set)
        #: The number of results of each node that is a `choose`.
        self.result_counts = {}

        self.unexpanded = []
        self.node_of(State(((0,) * len(design.variables),) * design.n, frozenset()))
        while self.unexpanded:
            self.expand(self.unexpanded.pop())

    def node_of(self, state):
        if state not in self.nodes:
            node = next(self.numbers)
            self.nodes[state], self.states[node] = node, state
            self.unexpanded.append(node)
        return self.nodes[state]

    def memory(self, node, process):
        return dict(zip(self.design.variables, self.states[node].memories[process], strict=True))

    def successor(self, node, process, memory, sent_to=None):
        memories, receivers = self.states[node]
        memories = (*memories[:process], tuple(memory.values()), *memories[process + 1 :])
        return self.node_of(State(memories, (receivers | {sent_to}) - {None}))

    def expand(self, node):
        # A complete run is a run that stutters for ever, which is fair if nothing has to happen.
        self.edges.append(Edge(node, node))

        for process in self.states[node].receivers:
            memory = assigned(self.memory(node, process), self.design.on_message)
            target = self.successor(node, process, memory)
            self.edges.append(Edge(node, target, delivered_to=process))

        for process in range(self.design.n):
            for index, action in enumerate(self.design.actions):
                edge_count = len(self.edges)
                self.run(node, (process, index), node, action.block, self.memory(node, process), ())
                # An action that is not enabled has no steps, not even idle ones.
                if (process, index) not in self.enabled[node]:
                    del self.edges[edge_count:]

    def run(self, start, action, source, block, memory, distances):
        """Adds the rest of a step that began at `start`, and has come to the node `source`.

        `block` is what remains to be run, and `distances` has an item for each `send` so far.
        """
        while block:
            statement, block = block[0], block[1:]
            match statement:
                case "if", (variable, values), then, otherwise:
                    block = (then if memory[variable] in values else otherwise) + block
                case "send", distance:
                    distances += (distance,)
                case "any_of" | "choose" as method, branches:
                    choice = next(self.numbers)
                    self.edges.append(Edge(source, choice))
                    if method == "choose":
                        self.result_counts[choice] = len(branches)
                    for branch in branches:
                        self.run(start, action, choice, branch + block, memory, distances)
                    return
                case _:
                    memory = assigned(memory, statement)

        process, _ = action
        has_effect = bool(distances) or memory != self.memory(start, process)
        if has_effect:
            self.enabled[start].add(action)

        # A process handles its messages to itself as a part of the same step.
        for _ in range(distances.count(0)):
            memory = assigned(memory, self.design.on_message)
        sent_to = 1 - process if 1 in distances else None
        target = self.successor(start, process, memory, sent_to)
        self.edges.append(Edge(source, target, action, has_effect, sent_to))

    def where(self, process, condition):
        variable, values = condition
        return {node for node in self.states if self.memory(node, process)[variable] in values}


def assigned(memory, statement):
    kind, variable, number = statement
    value = number if kind == "set" else (memory[variable] + number) % SIZES[variable]
    return memory | {variable: value}


def reachable(roots, edges):
    successors = collections.defaultdict(list)
    for edge in edges:
        successors[edge.source].append(edge.target)

    seen, pending = set(roots), list(roots)
    while pending:
        for target in successors[pending.pop()]:
            if target not in seen:
                seen.add(target)
                pending.append(target)
    return seen


def strong_components(edges):
    """Returns the edges within each strongly connected component that has any (Kosaraju)."""
    successors, predecessors = collections.defaultdict(list), collections.defaultdict(list)
    for edge in edges:
        successors[edge.source].append(edge.target)
        predecessors[edge.target].append(edge.source)

    # The first search has the sources of all edges as the successors of its root, `None`.
    seen, finished, path = set(), [], [(None, iter(list(successors)))]
    while path:
        node, targets = path[-1]
        target = next((target for target in targets if target not in seen), None)
        if target is None:
            finished.append(node)
            path.pop()
        else:
            seen.add(target)
            path.append((target, iter(successors[target])))

    roots = {}
    for root in reversed(finished):
        pending = [root]
        while pending:
            node = pending.pop()
            if node not in roots:
                roots[node] = root
                pending += predecessors[node]

    components = collections.defaultdict(list)
    for edge in edges:
        if roots[edge.source] == roots[edge.target]:
            components[roots[edge.source]].append(edge)
    return list(components.values())


def without_unfair_edges(graph, component, do_idle_steps_count):
    """Drops edges that no fair run within the component takes infinitely often."""
    edge_counts = collections.Counter(edge.source for edge in component)
    states = edge_counts.keys() & graph.states.keys()
    taken = {edge.action for edge in component if edge.has_effect or do_idle_steps_count}

    # A run that makes a random choice infinitely often gets each result.
    banned = {
        node for node, count in edge_counts.items() if count < graph.result_counts.get(node, 0)
    }

    for process in range(graph.design.n):
        for index, action in enumerate(graph.design.actions):
            if not action.fair or (process, index) in taken:
                continue
            enabling = {node for node in states if (process, index) in graph.enabled[node]}
            if action.fair == "strong" or enabling == states:
                banned |= enabling

    # On fair-loss links, a message arrives infinitely often just if it is sent infinitely often.
    sent = {edge.sent_to for edge in component}
    delivered = {edge.delivered_to for edge in component}
    unmatched = (sent ^ delivered) - {None}
    return [
        edge
        for edge in component
        if edge.source not in banned and unmatched.isdisjoint([edge.sent_to, edge.delivered_to])
    ]


def recurring_nodes(graph, edges, do_idle_steps_count):
    """Returns the nodes of all fair end components that consist of some of the edges."""
    nodes, pending = set(), strong_components(edges)
    while pending:
        component = pending.pop()
        rest = without_unfair_edges(graph, component, do_idle_steps_count)
        if len(rest) == len(component):
            nodes.update(edge.source for edge in component)
        else:
            pending += strong_components(rest)
    return nodes


def brute_force(graph, *, do_idle_steps_count=False):
    """Returns the names of the requirements that are violated with a probability above 0."""
    recurring = recurring_nodes(graph, graph.edges, do_idle_steps_count) & graph.states.keys()

    violated = set()
    for name, conditions in graph.design.requirements.items():
        for process in range(graph.design.n):
            goals = graph.where(process, conditions[-1])
            if len(conditions) == 1:
                witnesses = recurring - goals
            else:
                edges = [edge for edge in graph.edges if edge.target not in goals]
                waiting = reachable(graph.where(process, conditions[0]) - goals, edges)
                edges = [edge for edge in edges if edge.source in waiting]
                witnesses = recurring_nodes(graph, edges, do_idle_steps_count)
            if witnesses:
                violated.add(name)
    return violated


def outcomes_of(cls, names):
    """A search ends soon after a violation, so what it leaves open is asked again."""
    verdict = q.check(cls, require=names)
    outcomes = {name: verdict.requirements[name] for name in names}
    left = [name for name in names if outcomes[name] == "inconclusive"]
    if left and verdict.violated:
        outcomes |= outcomes_of(cls, left)
    return outcomes


def test_a_brute_force_over_fair_end_components_agrees(write):
    counts, disagreements = collections.Counter(), []
    for seed in seeds(short=18, full=400):
        design = draw_design(seed)
        graph = Graph(design)
        violated = brute_force(graph)
        decided_by_rule = brute_force(graph, do_idle_steps_count=True) - violated

        file = write(source_of(design), f"drawn_{seed}.py")
        outcomes = outcomes_of(load(str(file), "Drawn"), list(design.requirements))
        for name, outcome in outcomes.items():
            # A requirement that holds vacuously is called `not-tested`.
            expected = ["violated"] if name in violated else ["holds", "not-tested"]
            if outcome not in expected:
                disagreements.append(f"{file}: {name} is {outcome}, and not {expected[0]}")
            counts[outcome] += 1
            counts["decided by the rule"] += name in decided_by_rule

    assert not disagreements, "\n".join(disagreements)
    assert counts["holds"] and counts["violated"] and counts["decided by the rule"], counts


@pytest.mark.full_size
def test_messages_that_pile_up_on_reliable_links_do_not_keep_lossy_ones_from_a_proof(write):
    design = draw_design(7247)
    assert "left" not in brute_force(Graph(design))

    file = write(source_of(design), "piling_up.py")
    assert outcomes_of(load(str(file), "Drawn"), ["left"]) == {"left": "holds"}


@pytest.mark.parametrize("fair", [True, "strong"])
def test_any_of_may_always_do_nothing_if_chance_takes_the_action_anyway(fair):
    class Dithering(q.Protocol, n=1, f=0):
        is_done = is_left = False

        @q.action(fair=fair)
        def work(self):
            # The first branch satisfies fairness, so nothing forces the adversary in the second.
            if self.choose([False, True]):
                self.is_left = not self.is_left
            elif self.any_of([False, True]):
                self.is_done = True

        def eventually_always_done(self):
            return self.is_done

    assert q.check(Dithering).violated == ["done"]
