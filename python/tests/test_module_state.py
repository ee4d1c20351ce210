"""What modules keep or draw is separate for each real process, so a check must not share it."""

import gc
import sys
import textwrap

import pytest

import quorate as q
from quorate._check.loading import load
from quorate._source import places

#: Each of two nodes offers its own number as the leader. They never talk, so they cannot agree.
ELECTION = """
import asyncio, functools, random, sqlite3, time, uuid
{top}

class Store(q.Service):
    def echo(self, value): return value

class Node(q.Protocol, n={n}, f=0):
    store, links, leader = q.role(Store), "reliable", None

    async def on_input(self):
        me = await {wait}
        self.leader = {leader}

    @staticmethod
    def invariant_agree(processes):
        return {agree}
"""


@pytest.fixture
def election(write):
    """Returns a function that makes the class `Node`, whose leader is some expression."""

    def election(
        top,
        leader="electing.offer(me)",
        wait="asyncio.sleep(1, int(self.me))",
        agree="len({process.leader for process in processes} - {None}) <= 1",
        n=2,
    ):
        source = ELECTION.format(top=top, leader=leader, wait=wait, agree=agree, n=n)
        return load(str(write(source)), "Node")

    return election


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Returns a function that writes a module into a folder of installed packages."""
    folder = tmp_path / "site-packages"
    folder.mkdir()
    monkeypatch.syspath_prepend(folder)
    monkeypatch.setattr(places, "_LIBRARIES", (*places._LIBRARIES, str(folder)))

    def install(source, name="electing"):
        (folder / f"{name}.py").write_text(textwrap.dedent(source))

    yield install
    for file in folder.glob("*.py"):
        sys.modules.pop(file.stem, None)


TABLE = "_table = {}\ndef offer(me): return _table.setdefault('leader', me)"

#: Packages in which the first offer wins, each with a different place for it.
PACKAGES = {
    "a dict": TABLE,
    "a global": """
        _leader = None
        def offer(me):
            global _leader
            _leader = me if _leader is None else _leader
            return _leader
        """,
    "a class": """
        class Cache:
            items = []
            def first(self, item):
                self.items.append(item)
                return self.items[0]
        def offer(me): return Cache().first(me)
        """,
    "a slot": """
        class Box: __slots__ = ("leader",)
        _box = Box()
        def offer(me):
            _box.leader = getattr(_box, "leader", me)
            return _box.leader
        """,
    "a decorator": """
        def once(function):
            result = None
            def wrapper(me):
                nonlocal result
                result = function(me) if result is None else result
                return result
            return wrapper
        offer = once(int)
        """,
    "a cache": """
        import functools
        @functools.cache
        def table(): return {}
        def offer(me): return table().setdefault("leader", me)
        """,
    "an attribute of a function": """
        def offer(me):
            offer.leader = getattr(offer, "leader", me)
            return offer.leader
        """,
    "a private global": """
        __leaders = ()
        def offer(me):
            global __leaders
            __leaders += (me,)
            return __leaders[0]
        """,
    "a special name": """
        class Model: __registry__ = {}
        def offer(me): return Model.__registry__.setdefault("leader", me)
        """,
    "a computed name": """
        _table = {}
        def offer(me): return globals()["_table"].setdefault("leader", me)
        """,
    "a computed attribute of a module": """
        import sys
        _table = {}
        def offer(me): return getattr(sys.modules[__name__], "_table").setdefault("leader", me)
        """,
    "a member of an enum": """
        import enum
        class Region(enum.Enum):
            EAST = 1
            def __init__(self, _): self.table = {}
        def offer(me): return Region.EAST.table.setdefault("leader", me)
        """,
    "a bytearray": """
        _offers = bytearray()
        def offer(me): return _offers.append(me) or _offers[0]
        """,
    "a variable of the thread": """
        import threading
        _local = threading.local()
        def offer(me): return vars(_local).setdefault("leader", me)
        """,
}


@pytest.mark.parametrize("place", PACKAGES)
def test_processes_do_not_agree_through_the_state_of_a_package(place, install, election):
    # Both nodes once got the first offer, and the check proved that they agree.
    install(PACKAGES[place])
    assert q.check(election("import electing")).violated == ["agree"]


def test_a_role_that_would_be_compiled_does_not_share_a_package_either(install, election):
    install(TABLE)
    verdict = q.check(election("import electing", wait="self.store.echo(int(self.me))"))
    assert verdict.violated == ["agree"] and "its own electing._table" in str(verdict)
    assert not sys.modules["electing"]._table


def test_a_process_keeps_its_own_changes_from_step_to_step(install, election):
    install(TABLE)
    leader = "electing.offer(me), await self.store.echo(me), electing.offer(9)"
    agree = "all(len(set(process.leader or ())) <= 1 for process in processes)"
    assert q.check(election("import electing", leader, agree=agree)).proved


def test_what_an_import_within_a_step_registers_stays_for_all(install, election):
    install("import electing\nelecting.backends.append(min)", "electing_backend")
    install("""
        backends, _offers = [], []
        def offer(me):
            _offers.append(me)
            import electing_backend
            return backends[0](_offers)
        """)
    agree = "all(process.leader in (None, int(process.me)) for process in processes)"
    assert q.check(election("import electing", agree=agree)).proved


def test_a_package_may_complete_a_class_of_the_user_at_its_first_use(install, election):
    # Only the first run of a step once did that, so the step did not seem to repeat itself.
    install("""
        built = []
        class Model:
            __is_complete__ = False
            def __init__(self):
                if not self.__is_complete__:
                    built.append(type(self).__name__)
                    type(self).__is_complete__ = True
        """)
    top = "import electing\nclass Order(electing.Model): pass"
    node = election(top, "Order() and len(electing.built)", wait="self.store.echo(0)")
    assert q.check(node).proved
    assert not sys.modules["electing"].built


def test_a_handler_that_only_a_package_calls_does_not_share_its_globals(install, election):
    # Only a router knows this function, so no inspection of the class finds it.
    install("routes = []\ndef offer(me): return routes[0](me)")
    top = """
import electing
seen = {}
electing.routes.append(lambda me: seen.setdefault("leader", me))
"""
    assert q.check(election(top)).violated == ["agree"]


def test_a_predicate_cannot_read_what_each_process_has_for_itself(install, election):
    install(TABLE)
    with pytest.raises(q.ProtocolError, match="invariant_agree reads electing._table"):
        q.check(election("import electing", agree="not electing._table"))


def test_a_predicate_cannot_read_it_under_another_name(install, election):
    install("""
        class Table: pass
        table = Table()
        table.offers = []
        def offer(me): table.offers.append(me)
        """)
    top = "import electing\nfrom electing import table as alias"
    with pytest.raises(q.ProtocolError, match="invariant_agree reads"):
        q.check(election(top, agree="not alias.offers"))


def test_an_attribute_may_have_the_name_of_a_variable_in_a_package(install, election):
    # A predicate that read `process.leader` was once refused for reading this `leader`.
    install("""
        leader = None
        def offer(me):
            global leader
            leader = me
            return leader
        """)
    agree = "all(process.leader in (None, int(process.me)) for process in processes)"
    assert q.check(election("import electing", agree=agree)).proved


#: A server that keeps its data in its module, and that only its own process may use.
SERVER = """
    import os, threading
    _data = {}
    class Server:
        def __init__(self): self.process, self.lock = os.getpid(), threading.Lock()
        def set(self, value): _data["key"] = value
        def get(self):
            assert os.getpid() == self.process
            return _data.get("key")
        def is_ahead_of(self, other): return other.get() is None or "key" in _data
        def cursor(self): return Cursor()
    class Cursor:
        def get(self): return _data.get("key")
    """


@pytest.mark.parametrize(
    ("condition", "violated"),
    [
        ("(first.get(), second.get()) in [(None, None), (1, None), (1, 2)]", []),
        ("first.is_ahead_of(second)", []),
        ("all(cursor.get() != 2 for cursor in [first.cursor(), second.cursor()][:1])", []),
        ("first.get() is None or second.get() is not None", ["replicated"]),
    ],
)
def test_a_predicate_reads_each_served_object_in_its_own_process(
    condition, violated, install, write
):
    # All methods once ran in the process whose object the predicate had got last.
    install(SERVER)
    source = f"""
        import electing

        class Node(q.Protocol, n=1, f=0):
            first, second, links = q.role(electing.Server), q.role(electing.Server), "reliable"

            async def on_input(self):
                await self.first.set(1)
                await self.second.set(2)

            @staticmethod
            def invariant_replicated(first, second):
                return {condition}
        """
    verdict = q.check(load(str(write(source)), "Node"))
    assert verdict.violated == violated and (violated or verdict.proved)


def test_the_finalisers_of_ended_replays_change_no_module(install, election):
    install("""
        count = 0
        class Connection:
            def __init__(self):
                global count
                count += 1
                self.number = count
            def __del__(self):
                global count
                count -= 1
        """)
    agree = "all(process.leader.number == 1 for process in processes if process.leader)"
    assert q.check(election("import electing", "electing.Connection()", agree=agree)).proved
    gc.collect()
    assert sys.modules["electing"].count == 0


def test_a_refusal_names_the_counter_that_no_process_can_have_for_itself(install, election):
    install("import itertools\n_ids = itertools.count()\ndef offer(me): return next(_ids)")
    leader = "await asyncio.gather(self.store.echo(electing.offer(me)), self.store.echo(0))"
    with pytest.raises(q.ProtocolError, match="itertools.count in electing._ids"):
        q.check(election("import electing", leader, agree="len(processes) == 2"))


def test_a_generator_that_all_processes_would_share_is_refused(install, election):
    install("""
        def _first():
            leader = yield
            while True: yield leader
        _offers = _first()
        next(_offers)
        def offer(me): return _offers.send(me)
        """)
    with pytest.raises(q.ProtocolError, match="share the generator in electing._offers"):
        q.check(election("import electing"))


def test_an_array_that_all_processes_would_share_is_refused(install, election):
    install("""
        import array
        _offers = array.array("i", [-1])
        def offer(me):
            if _offers[0] < 0: _offers[0] = me
            return _offers[0]
        """)
    with pytest.raises(q.ProtocolError, match="changed the array in electing._offers"):
        q.check(election("import electing"))


def test_an_extension_that_keeps_the_real_clock_is_refused(install, election):
    # It calls that clock from C, as pydantic does a `default_factory`.
    install("""
        import collections, time
        class Stamps(collections.defaultdict): pass
        _stamps = Stamps(time.time)
        def offer(me): return _stamps[me] > 0
        """)
    with pytest.raises(q.ProtocolError, match="electing._stamps calls the real time"):
        q.check(election("import electing"))


@pytest.mark.parametrize(
    ("top", "leader", "words"),
    [
        ("SECRET = uuid.uuid4().hex", "SECRET", "SECRET is drawn once"),
        ("ID = uuid.uuid4()\nNAME = f'node-{ID}'", "NAME", "ID is drawn once"),
        ("def make():\n    id = uuid.uuid4()\n    return id.hex\nID = make()", "ID", "ID is drawn"),
        ("def now(): return time.time()\nSTART = now()", "START", "START reads the real clock"),
        ("class Config: port = random.randrange(9)", "Config.port", "port is drawn once"),
        ("def key(id=uuid.uuid4()): return id", "key()", "key is drawn once"),
        ("DICE = random.Random(7)", "DICE.random()", "DICE is drawn once"),
        ("STARTED = time.time()", "time.time() > STARTED", "STARTED reads the real clock"),
        ("DB = sqlite3.connect(':memory:')", "DB.total_changes", "database of the global DB"),
    ],
)
def test_a_value_that_each_real_process_would_make_on_import_is_refused(
    top, leader, words, election
):
    with pytest.raises(q.ProtocolError, match=words):
        q.check(election(top, leader))


@pytest.mark.parametrize(
    "top",
    [
        "FIRST = random.Random(7).randrange(9)",
        "DICE = random.Random(7)\nFIRST = DICE.randrange(9)",
        "FIRST, STARTED = 0, time.time()",
        "FIRST = 0\nif __name__ == '__main__': FIRST = time.time()",
        "FIRST = 0\nclass Other: FIRST = uuid.uuid4()",
        "def load():\n    started = time.time()\n    return 0\nFIRST = load()",
    ],
)
def test_a_constant_is_not_taken_for_a_draw_beside_it(top, election):
    assert q.check(election(top, "FIRST")).proved


@pytest.mark.parametrize("wait", ["asyncio.sleep(1)", "self.store.echo(0)"])
@pytest.mark.parametrize(
    "top",
    [
        "class Ids:\n    def __init__(self): self.first = uuid.uuid4().int\nID = Ids().first",
        "def draw():\n    global ID\n    ID = random.random()\ndraw()",
        "import electing\nID = electing.make_id()",
    ],
)
def test_a_proof_says_so_if_an_import_may_have_drawn_an_id(top, wait, install, election):
    install("import uuid\ndef make_id(): return uuid.uuid4().hex")
    verdict = q.check(election(top, "ID", wait), verbose=True)
    assert "no id or time from the import of" in " ".join(str(verdict).split())


def test_a_proof_says_nothing_of_an_import_that_cannot_draw(election):
    verdict = q.check(election("def first(): return 0\nID = first()", "ID"), verbose=True)
    assert verdict.proved and "from the import" not in " ".join(str(verdict).split())


def test_a_single_process_may_have_an_id_from_its_import(election):
    node = election("SECRET = uuid.uuid4().hex", "SECRET", n=1)
    assert q.check(node).proved


@pytest.mark.parametrize(
    ("top", "leader"),
    [
        ("SEEN = {}", "SEEN.setdefault('leader', me)"),
        ("class Seen: leader = None", "setattr(Seen, 'leader', 0)"),
    ],
)
def test_a_second_check_refuses_a_changed_global_as_the_first_has(top, leader, election):
    # The first check once left its change behind, and the second then saw none.
    node = election(top, leader)
    for _ in range(2):
        with pytest.raises(q.ProtocolError, match="which all processes share"):
            q.check(node)
