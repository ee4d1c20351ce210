"""Draws small protocols whose actions make choices, and prints them as classes.

A block is a tuple of these statements:

- `("set", variable, value)`
- `("add", variable, amount)`, which wraps around at the size of the variable
- `("send", distance)`, to the process itself if the distance is 0, and else to the other one
- `("if", condition, block, block)`
- `("any_of", blocks)` and `("choose", blocks)`, which run one of the blocks

A condition is `(variable, values)`, and is true if the variable has one of the values.
"""

import random
import textwrap
from typing import NamedTuple

#: How many values each variable has. All variables begin at 0.
SIZES = {"x": 3, "y": 2, "z": 2}


class Action(NamedTuple):
    fair: bool | str
    block: tuple


class Design(NamedTuple):
    n: int
    variables: tuple
    actions: tuple
    #: The statement that handles a message.
    on_message: tuple
    #: The conditions of each predicate, by the name of its requirement. An eventually-always
    #: predicate has one condition, and a leads-to predicate has two.
    requirements: dict


def draw_design(seed):
    draw = random.Random(seed)
    n = draw.choice([1, 1, 2])
    variables = tuple(SIZES)[: 2 if n == 2 else draw.randint(2, 3)]
    may_send = draw.random() < 0.3

    def assignment():
        variable = draw.choice(variables)
        if draw.random() < 0.25:
            return ("add", variable, 1)
        # Most assignments lead away from 0, so that many protocols make progress that lasts.
        return ("set", variable, draw.choice([0, *list(range(1, SIZES[variable])) * 3]))

    def condition():
        variable = draw.choice(variables)
        values = draw.sample(range(SIZES[variable]), draw.randrange(1, SIZES[variable]))
        return (variable, tuple(sorted(values)))

    def block(depth):
        kinds = ["nothing", "same", "back", *["assign"] * 5, *["send"] * 2 * may_send]
        kinds += ["any_of", "any_of", "choose", "if", "sequence"] * depth**2
        kind, variable = draw.choice(kinds), draw.choice(variables)

        if kind == "nothing":
            return ()
        if kind == "same":
            return (("add", variable, 0),)
        if kind == "back":
            between = block(depth - 1) if depth else ()
            return (("add", variable, 1), *between, ("add", variable, -1))
        if kind == "assign":
            return (assignment(),)
        if kind == "send":
            return (("send", draw.choice([0, n - 1, n - 1])),)
        if kind == "if":
            return (("if", condition(), block(depth - 1), block(depth - 1)),)
        if kind == "sequence":
            return block(depth - 1) + block(depth - 1)
        return ((kind, tuple(block(depth - 1) for _ in range(draw.choice([2, 2, 3])))),)

    def choices(methods):
        """Nests choices whose results do nothing, make progress, or only keep the action busy."""
        if not methods:
            progress = ("set", variables[0], draw.randint(1, 2))
            return draw.choice([(), (progress,), (("add", variables[1], 1),)])
        branches = [choices(methods[1:]), choices(draw.choice([methods[1:], []]))]
        draw.shuffle(branches)
        return ((methods[0], tuple(branches)),)

    def action():
        # An arbitrary block seldom has an answer that depends on who makes which choice.
        if draw.random() < 0.4:
            methods = draw.sample(["any_of", "choose"] * 2, draw.randint(1, 3))
            body = choices(methods)
        else:
            body = block(draw.choice([0, 1, 2, 2, 3]))

        if draw.random() < 0.4:
            body = (("if", condition(), body, ()),)
        return Action(draw.choice([False, True, True, "strong", "strong"]), body)

    actions = tuple(action() for _ in range(draw.randint(2, 4)))
    requirements = {
        "stable": (condition(),),
        "settled": ((variables[0], (1, 2)),),
        "answered": (condition(), condition()),
        "left": ((variables[1], (0,)), (variables[1], (1,))),
    }
    return Design(n, variables, actions, assignment(), requirements)


def source_of_condition(condition):
    variable, values = condition
    return f"self.{variable} in {values}"


def indented(head, block):
    return f"{head}\n{textwrap.indent(source_of_block(block), '    ')}"


def source_of_block(block):
    lines = []
    for statement in block:
        match statement:
            case "set", variable, value:
                lines.append(f"self.{variable} = {value}")
            case "add", variable, amount:
                lines.append(f"self.{variable} = (self.{variable} + {amount}) % {SIZES[variable]}")
            case "send", distance:
                lines.append(f"self.send({'self.others[0]' if distance else 'self.me'}, 'ping')")
            case "if", condition, then, otherwise:
                lines.append(indented(f"if {source_of_condition(condition)}:", then))
                lines.append(indented("else:", otherwise))
            case method, branches:
                lines.append(f"match self.{method}(range({len(branches)})):")
                for index, branch in enumerate(branches):
                    lines.append(textwrap.indent(indented(f"case {index}:", branch), "    "))
    return "\n".join(lines) or "pass"


def source_of(design):
    members = [
        # On lossy links the network is a set, so an action may send for ever in finitely many
        # states. Sending again then takes the action, although no state changes.
        "links = 'lossy'" if design.n == 2 else "",
        # Without this line, a second search would follow each proof.
        "assumes = ['random-choices', 'immediate-self-messages', 'no-restarts']",
        " = ".join(design.variables) + " = 0",
        indented("def on_message(self, sender, message):", (design.on_message,)),
    ]

    for index, action in enumerate(design.actions):
        head = f"@q.action(fair={action.fair!r})\ndef act_{index}(self):"
        members.append(indented(head, action.block))

    for name, conditions in design.requirements.items():
        kind = "eventually_always" if len(conditions) == 1 else "leads_to"
        result = ", ".join(map(source_of_condition, conditions))
        members.append(f"def {kind}_{name}(self):\n    return {result}")

    body = textwrap.indent("\n\n".join(filter(None, members)), "    ")
    return f"class Drawn(q.Protocol, n={design.n}, f=0):\n{body}\n"
