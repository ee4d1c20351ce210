"""Generates designs in which clients call services, and enumerates their states without Quorate.

The enumeration runs Python's own coroutines. A client is the list of its events, which is replayed
from the start for each step. It has no reduction, and reads the rules of crashes and links from
docs/reference/fault-model.md alone.

A *view* is what a predicate could see of a state: the attributes of the processes that are up, and
the outputs so far.
"""

import collections
import dataclasses
import itertools
import random
import textwrap
import types

SERVICE = """
class Empty(Exception):
    pass


class Store(q.Service):
    x = y = 0

    def get(self):
        return self.x

    def put(self, v):
        self.x, self.y = v % 3, self.x
        return 0

    def swap(self, old, new):
        if self.x == old:
            self.x = new
        return self.y

    def take(self):
        if not self.x:
            raise Empty
        self.x -= 1
        return self.x
"""

#: The number of calls after which the enumeration ends a run of a client that loops for ever.
CALLS_MAX = 4


@dataclasses.dataclass
class Design:
    """A design without predicates, and the model in which it is checked."""

    source: str
    clients: int
    #: The number of clients, and of stores, that may crash for good.
    crashes: int
    store_crashes: int
    #: Whether a process of another class makes calls too. It never crashes.
    has_auditor: bool
    links: str
    is_fifo: bool
    #: Whether a client may crash and restart, once in a run.
    restarts: bool
    timeouts: int
    #: Whether the clients repeat their handler for ever, so that the enumeration is incomplete.
    is_endless: bool


class Grammar:
    """Draws the statements of one design."""

    def __init__(self, choice, is_symmetric, has_timers, has_outputs):
        self.choice = choice
        self.operations = ["get()", "get()", "put(v + 1)", "swap(v, 2)", "take()"]
        self.kinds = ["call"] * 4 + ["set", "set", "gather", "quorum", "send", "choose"]
        if not is_symmetric:
            self.operations.append("put(self.me + 1)")
        if has_timers:
            self.kinds += ["timeout", "timeout", "sleep"]
        if has_outputs:
            self.kinds += ["output"] * 3

    def call(self):
        return f"self.stores[{self.choice([0, 0, 1])}].{self.choice(self.operations)}"

    def statement(self, may_nest):
        kind = self.choice(self.kinds + ["if", "spawn"] * may_nest)
        if kind == "if":
            return f"if v == {self.choice([0, 1])}:\n{indented(self.statement(False))}"
        if kind == "timeout":
            wait = f"v = await q.timeout({self.call()}, ms=50)"
            return f"try:\n    {wait}\nexcept TimeoutError:\n    v = 2"

        operation = self.choice(self.operations)
        quorum = f"q.quorum([store.{operation} for store in self.stores], 1)"
        return {
            "call": f"v = await {self.call()}",
            "set": "self.r = (self.r + v + 1) % 3",
            "gather": f"v = sum(await q.gather({self.call()}, {self.call()})) % 3",
            "quorum": f"v = max((await {quorum}).values())",
            "send": f"q.spawn(self.stores[{self.choice([0, 1])}].put(v + 1))",
            "choose": "v = self.any_of([v, 1])",
            "sleep": "await q.sleep(50)",
            "output": "self.output(v)",
            "spawn": "q.spawn(self.helper(v))",
        }[kind]

    def block(self, length, may_nest):
        """Returns some statements, one of which is a call."""
        statements = [self.statement(may_nest) for _ in range(length - 1)]
        statements.insert(self.choice(range(length)), f"v = await {self.call()}")
        guarded = [f"try:\n{indented(text)}\nexcept Empty:\n    v = 1" for text in statements]
        return indented("\n".join([*guarded, "self.r = (self.r + v) % 3"]), depth=2)


def indented(text, depth=1):
    return textwrap.indent(text, "    " * depth)


def design(seed):
    """Returns the design with this seed."""
    choice = random.Random(seed).choice
    links = choice(["reliable"] * 4 + ["lossy", "lossy", "tcp"])
    restarts = links != "tcp" and choice([False] * 6 + [True])
    is_small = links == "lossy" or restarts
    clients = 1 if is_small else choice([1, 2, 2, 2, 3])
    crashes = 0 if restarts else choice([0, 1, 1, min(2, clients)])
    store_crashes = 0 if restarts else choice([0, 0, 0, 1])
    has_auditor = clients == 1 and not restarts and choice([False, True])
    is_fifo = links == "tcp" or (links == "reliable" and not restarts and choice([0, 0, 1]) == 1)
    is_endless = links == "lossy" and not restarts and choice([False, True])

    has_timers = choice([False, False, True])
    has_outputs = not (restarts or is_endless) and choice([False, False, True])
    grammar = Grammar(choice, choice([True, True, False]), has_timers, has_outputs)
    # An endless handler that spawns tasks would have ever more of them.
    body = grammar.block(1 if clients == 3 else choice([2, 2, 3]), may_nest=not is_endless)
    head = "async def start" if restarts else "async def on_input"
    if is_endless:
        head = "@q.action\n    async def repeat"

    source = f"""import quorate as q
{SERVICE}

class Auditor(q.Protocol):
    r = 0

    async def on_input(self):
        v = 0
{grammar.block(1, may_nest=False)}


class Client(q.Protocol, n={clients}, f={crashes}, restarts={restarts}):
    stores = q.role(Store, 2, f={store_crashes})
    {"auditors = q.role(Auditor, 1)" if has_auditor else ""}
    links, fifo = "{links}", {is_fifo}
    assumes = ["all-requests", "no-restarts", "no-duplicates", "fifo"]
    r = {"q.durable(0)" if restarts else 0}

    {head}(self):
        v = 0
{body}
"""
    if "self.helper" in body:
        source += f"\n    async def helper(self, v):\n{grammar.block(1, may_nest=False)}\n"

    timeouts = choice([1, 100]) if has_timers else 100
    return Design(
        source,
        clients,
        crashes,
        store_crashes,
        has_auditor,
        links,
        is_fifo,
        restarts,
        timeouts,
        is_endless,
    )


class Wait:
    """What a coroutine waits for: so many results of some calls, or its timer."""

    def __init__(self, kind, calls=(), needed=0, has_timer=False):
        self.kind = kind
        self.calls = list(calls)
        self.needed = needed
        self.has_timer = has_timer

    def __await__(self):
        return (yield self)


class StoreName:
    def __init__(self, number):
        self.number = number

    def __getattr__(self, method):
        return lambda *arguments: Wait("call", [(self.number, method, arguments)], 1)


class NeedsChoice(BaseException):
    """A step has come to an `any_of` for which its event has no result."""


#: A call or its reply. `client` and `store` are the two ends, and `number` is `None` if no reply
#: is wanted. `content` is the method with its arguments, or the result.
Message = collections.namedtuple("Message", "is_reply client store number content")

#: What is known of a client after its events. `effects` are the messages and the outputs of the
#: last event in their order, and `events` those that it can take by itself.
Local = collections.namedtuple("Local", "r effects events open_calls")

#: A client is `None` once it has crashed, or else its life, its first `r`, and its events. A store
#: is `None` or its two attributes.
State = collections.namedtuple("State", "clients stores messages outputs timeouts")


class Replay:
    """Runs the coroutines of one client through some events."""

    def __init__(self, enumeration, me, life, first_r):
        self.enumeration = enumeration
        self.me = me
        self.life = life
        self.tasks = {}
        self.calls = 0
        self.spawned = 0
        self.effects = []
        self.choices = []

        is_auditor = me == enumeration.design.clients
        self.process = enumeration.classes["Auditor" if is_auditor else "Client"]()
        self.process.r = first_r
        # The auditor comes after the two stores.
        self.process.me = me + 2 * is_auditor
        self.process.stores = StoreName(0), StoreName(1)
        self.process.output = lambda value: self.effects.append(value)
        self.process.any_of = self.any_of

    def any_of(self, options):
        if not self.choices:
            raise NeedsChoice
        return options[self.choices.pop(0)]

    def send(self, call, number):
        store, method, arguments = call
        self.effects.append(Message(False, self.me, store, number, (method, arguments)))

    def spawn(self, task):
        if isinstance(task, Wait):
            self.send(task.calls[0], None)
        else:
            self.spawned += 1
            self.tasks[self.spawned] = task, Wait("spawn"), {}, {}

    def resume(self, name, value=None, error=None):
        coroutine = self.tasks[name][0]
        try:
            wait = coroutine.throw(error) if error else coroutine.send(value)
        except StopIteration:
            del self.tasks[name]
            return

        open_calls = {}
        for index, call in enumerate(wait.calls):
            self.calls += 1
            open_calls[self.life, self.calls] = index
            self.send(call, (self.life, self.calls))
        self.tasks[name] = coroutine, wait, open_calls, {}

    def take_reply(self, number, result):
        [name] = [name for name, task in self.tasks.items() if number in task[2]]
        _, wait, open_calls, results = self.tasks[name]
        index = open_calls.pop(number)
        if result != "empty":
            results[index] = result

        if len(results) + len(open_calls) < wait.needed:
            self.resume(name, error=self.enumeration.classes["Empty"]())
        elif len(results) == wait.needed:
            ordered = [results[index] for index in sorted(results)]
            self.resume(name, {"call": ordered[0], "gather": ordered}.get(wait.kind, results))

    def take(self, event):
        kind, operand, choices = event
        self.effects = []
        self.choices = list(choices)
        if kind == "begin":
            names = ("on_input", "start", "repeat")
            [handler] = [name for name in names if hasattr(self.process, name)]
            self.tasks[0] = getattr(self.process, handler)(), None, {}, {}
            self.resume(0)
        elif kind == "reply":
            self.take_reply(*operand)
        elif kind == "timer" and self.tasks[operand][1].kind != "sleep":
            self.resume(operand, error=TimeoutError())
        else:
            self.resume(operand)

    def result(self, has_begun):
        events = []
        may_repeat = hasattr(self.process, "repeat") and self.calls < CALLS_MAX
        if not has_begun or (may_repeat and 0 not in self.tasks):
            events.append(("begin", None))

        open_calls = set()
        for name, (_, wait, numbers, _) in self.tasks.items():
            open_calls.update(numbers)
            if wait.kind == "spawn":
                events.append(("go on", name))
            if wait.has_timer:
                events.append(("timer", name))
        return Local(self.process.r, tuple(self.effects), events, open_calls)

    def close(self):
        for coroutine, *_ in self.tasks.values():
            coroutine.close()


class Enumeration:
    """All states of a design."""

    def __init__(self, design):
        self.design = design
        self.locals = {}
        self.replay = None

        def timeout(wait, ms):
            return Wait(wait.kind, wait.calls, wait.needed, has_timer=True)

        def calls(waits):
            return [wait.calls[0] for wait in waits]

        class Base:
            def __init_subclass__(cls, **_):
                pass

        q = types.SimpleNamespace(
            Protocol=Base,
            Service=Base,
            durable=lambda value: value,
            action=lambda method: method,
            role=lambda *_, **__: None,
            gather=lambda *waits: Wait("gather", calls(waits), len(waits)),
            quorum=lambda waits, needed: Wait("quorum", calls(waits), needed),
            sleep=lambda ms: Wait("sleep", has_timer=True),
            timeout=timeout,
            spawn=lambda task: self.replay.spawn(task),
        )
        self.classes = {"q": q}
        exec(design.source.replace("import quorate as q", ""), self.classes)

    def local(self, me, client):
        """Returns what a client has become by its events. Raises `NeedsChoice`."""
        if (me, client) not in self.locals:
            life, first_r, events = client
            self.replay = Replay(self, me, life, first_r)
            try:
                for event in events:
                    self.replay.take(event)
                self.locals[me, client] = self.replay.result(has_begun=bool(events))
            finally:
                self.replay.close()
        return self.locals[me, client]

    def after_event(self, me, client, event, choices=()):
        """Yields what a client may become by an event, once for each result of its choices."""
        life, first_r, events = client
        longer = life, first_r, (*events, (*event, choices))
        try:
            self.local(me, longer)
        except NeedsChoice:
            for choice in (0, 1):
                yield from self.after_event(me, client, event, (*choices, choice))
        else:
            yield longer

    def with_messages(self, messages, sent):
        """Adds messages to those in flight, in one order for all equal situations."""
        messages = (*messages, *sent)
        if self.design.is_fifo:
            return tuple(sorted(messages, key=lambda message: message[:3]))
        return tuple(sorted(set(messages) if self.design.links == "lossy" else messages, key=repr))

    def may_crash(self, state, me):
        return me < self.design.clients and state.clients.count(None) < self.design.crashes

    def client_steps(self, state, me, event):
        """Yields the states after an event, with and without a crash within its step."""
        for client in self.after_event(me, state.clients[me], event):
            effects = self.local(me, client).effects
            yield self.with_effects(replace_client(state, me, client), me, effects)

            if not self.may_crash(state, me):
                continue
            # The messages reach any of the stores. An output survives if a later message arrives.
            for reached in ({0}, {1}, {0, 1}):
                kept = [
                    effect
                    for effect in effects
                    if not isinstance(effect, Message) or effect.store in reached
                ]
                while kept and not isinstance(kept[-1], Message):
                    kept.pop()
                yield self.with_effects(replace_client(state, me, None), me, kept)

    def with_effects(self, state, me, effects):
        sent = [effect for effect in effects if isinstance(effect, Message)]
        outputs = [(me, effect) for effect in effects if not isinstance(effect, Message)]
        messages = self.with_messages(state.messages, sent)
        return state._replace(messages=messages, outputs=(*state.outputs, *outputs))

    def store_steps(self, state, request):
        """Yields the state after a store has served a request."""
        store = self.classes["Store"]()
        store.x, store.y = state.stores[request.store]
        method, arguments = request.content
        try:
            result = getattr(store, method)(*arguments)
        except self.classes["Empty"]:
            result = "empty"

        stores = list(state.stores)
        stores[request.store] = store.x, store.y
        replies = [request._replace(is_reply=True, content=result)] * (request.number is not None)
        yield state._replace(
            stores=tuple(stores), messages=self.with_messages(state.messages, replies)
        )

    def deliveries(self, state):
        """Yields each state after a delivery, and whether that delivery must happen."""
        design = self.design
        for index, message in enumerate(state.messages):
            ahead = [other for other in state.messages[:index] if other[:3] == message[:3]]
            if design.is_fifo and ahead and design.links != "tcp":
                continue

            # TCP loses the messages that are ahead on the same link. Lossy links keep a copy.
            rest = state.messages[:index] + state.messages[index + 1 :]
            if design.links == "tcp":
                before = [other for other in state.messages[:index] if other[:3] != message[:3]]
                rest = (*before, *state.messages[index + 1 :])
            after = state if design.links == "lossy" else state._replace(messages=rest)

            client = state.clients[message.client]
            has_store = state.stores[message.store] is not None
            if not message.is_reply:
                steps = self.store_steps(after, message) if has_store else ()
            elif client is None:
                steps = ()
            elif message.number in self.local(message.client, client).open_calls:
                event = "reply", (message.number, message.content)
                steps = self.client_steps(after, message.client, event)
            else:
                steps = [after]

            for step in steps:
                yield step, client is not None and has_store

    def successors(self, state):
        """Yields each next state, and whether its event must happen unless a process crashes."""
        yield from self.deliveries(state)

        for me, client in enumerate(state.clients):
            if client is None:
                continue
            local = self.local(me, client)
            for event in local.events:
                # A count that no run reaches would only make more states.
                is_counted = event[0] == "timer" and self.design.timeouts < 100
                if is_counted and state.timeouts == self.design.timeouts:
                    continue
                counted = state._replace(timeouts=state.timeouts + is_counted)
                for step in self.client_steps(counted, me, event):
                    yield step, True

            if self.may_crash(state, me):
                yield replace_client(state, me, None), False
            if self.design.restarts and client[0] == 0:
                for step in self.boots(replace_client(state, me, (1, local.r, ()))):
                    yield step, False

        if state.stores.count(None) < self.design.store_crashes:
            yield state._replace(stores=(None, state.stores[1])), False
            yield state._replace(stores=(state.stores[0], None)), False

    def boots(self, state):
        """Returns the states after the one client of a design with restarts has booted."""
        return list(self.client_steps(state, 0, ("begin", None)))

    def view(self, state):
        """Returns the clients, the stores and the auditors that are up, and the outputs."""
        design = self.design
        up = [(me, self.local(me, client).r) for me, client in enumerate(state.clients) if client]
        clients = tuple((me, r) for me, r in up if me < design.clients)
        auditors = tuple(r for me, r in up if me == design.clients)
        stores = tuple(store for store in state.stores if store is not None)
        return clients, stores, auditors, tuple(value for _, value in state.outputs)

    def views(self, states_max):
        """Counts the states of each view, and those in which a run may end.

        Returns `None` if there are more than `states_max`.
        """
        design = self.design
        clients = ((0, 0, ()),) * (design.clients + design.has_auditor)
        first = State(clients, ((0, 0), (0, 0)), (), (), 0)
        pending = self.boots(first) if design.restarts else [first]
        seen = set(pending)

        reachable = collections.Counter()
        final = collections.Counter()
        while pending:
            state = pending.pop()
            successors = list(self.successors(state))
            reachable[self.view(state)] += 1
            # A crash and its restart are one step here, but a predicate also sees the time between.
            if design.restarts and state.clients[0][0] == 0:
                reachable[self.view(replace_client(state, 0, None))] += 1
            if not any(must_happen for _, must_happen in successors):
                final[self.view(state)] += 1

            for successor in {successor for successor, _ in successors} - seen:
                seen.add(successor)
                pending.append(successor)
            if len(seen) > states_max:
                return None
        return reachable, final


def replace_client(state, me, client):
    return state._replace(clients=(*state.clients[:me], client, *state.clients[me + 1 :]))


def designs(first_seed, states_max):
    """Yields the seed, the design and the views of each design that is small enough."""
    for seed in itertools.count(first_seed):
        drawn = design(seed)
        views = Enumeration(drawn).views(states_max)
        if views:
            yield seed, drawn, *views
