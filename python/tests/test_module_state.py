"""What modules keep or draw is separate for each real process, so a check must not share it."""

import sys
import textwrap

import pytest

import quorate as q
from quorate import _errors
from quorate._loading import load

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
    monkeypatch.setattr(_errors, "_LIBRARIES", (*_errors._LIBRARIES, str(folder)))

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


def test_a_refusal_names_the_counter_that_no_process_can_have_for_itself(install, election):
    install("import itertools\n_ids = itertools.count()\ndef offer(me): return next(_ids)")
    leader = "await asyncio.gather(self.store.echo(electing.offer(me)), self.store.echo(0))"
    with pytest.raises(q.ProtocolError, match="itertools.count in electing._ids"):
        q.check(election("import electing", leader, agree="len(processes) == 2"))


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
