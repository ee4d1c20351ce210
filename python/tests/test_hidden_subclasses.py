"""The subclasses that the package makes of a user's class do not change what it does."""

import pytest

import quorate as q
from quorate._check.loading import load

DICTATOR = """
import abc
import quorate as q

{bases}

class Dictator({arguments}):
    def on_input(self, value):
        if self.me == 0 or {is_careless}:
            self.broadcast(value)

    def on_message(self, sender, value):
        self.value = value
        self.decide(value)

    @classmethod
    def is_listed(cls):
        return {is_listed}

CARELESS = (Dictator,)
"""

HOOK = """
class Variant(q.Protocol{abstract}):
    def __init_subclass__(cls, careful{default}):
        super().__init_subclass__()
        cls.careful = careful
"""

METACLASS = """
class Collects(type):
    def __init__(cls, name, bases, members):
        cls.careful = "on_input" not in members
"""

#: Each is a careless dictator, which a second run of its hook would make a careful one.
WRONG = {
    "a keyword has a default": (
        HOOK.format(abstract="", default="=True"),
        "Variant, careful=False",
    ),
    "a keyword has none": (HOOK.format(abstract="", default=""), "Variant, careful=False"),
    "the base is abstract": (
        HOOK.format(abstract=", abc.ABC", default="=True"),
        "Variant, careful=False",
    ),
    "a metaclass reads the methods": (METACLASS, "q.Protocol, metaclass=Collects"),
}


def violated(write, bases="", arguments="q.Protocol", is_careless="", is_listed="False"):
    text = DICTATOR.format(
        bases=bases, arguments=arguments, is_careless=is_careless, is_listed=is_listed
    )
    return q.check(load(str(write(text)), "Dictator"), n=2, f=0, require="agreement").violated


@pytest.mark.parametrize("story", WRONG)
def test_a_hook_of_the_user_does_not_run_again(write, story):
    assert violated(write, *WRONG[story], is_careless="not self.careful") == ["agreement"]


@pytest.mark.parametrize(
    "is_careless", ["type(self) in CARELESS", "self.__class__ == Dictator", "self.is_listed()"]
)
def test_a_process_has_its_own_class(write, is_careless):
    is_listed = "cls in CARELESS" if "is_listed" in is_careless else "False"
    assert violated(write, is_careless=is_careless, is_listed=is_listed) == ["agreement"]


DESCRIPTOR = """
class Setting:
    def __get__(self, process, owner):
        return owner in CARELESS

class Variant(q.Protocol):
    is_careless = Setting()
"""

PROPERTY = """
class Listed(type):
    @property
    def is_careless(cls, /):
        return cls in CARELESS

class Variant(q.Protocol, metaclass=Listed):
    pass
"""


@pytest.mark.parametrize(
    ("bases", "is_careless"), [(DESCRIPTOR, "self.is_careless"), (PROPERTY, "self.is_listed()")]
)
def test_a_descriptor_and_a_metaclass_get_the_real_class(write, bases, is_careless):
    assert violated(write, bases, "Variant", is_careless, "cls.is_careless") == ["agreement"]


@pytest.mark.parametrize(
    ("bases", "arguments", "reason"),
    [
        (
            "class Makes(type):\n    def __call__(cls): return super().__call__()",
            "q.Protocol, metaclass=Makes",
            "__call__ of a metaclass is never called",
        ),
        (
            "class Part(abc.ABC):\n    @abc.abstractmethod\n    def vote(self): ...",
            "q.Protocol, Part",
            "does not define the abstract method vote",
        ),
    ],
)
def test_a_class_that_cannot_be_made_as_python_would_is_refused(write, bases, arguments, reason):
    with pytest.raises(q.ProtocolError, match=reason):
        violated(write, bases, arguments, "False")


ROLE = """
import quorate as q

class Store(q.Protocol):
    def on_message(self, sender, message):
        assert type(self) not in (Store,)

class Worker(q.Protocol):
    store = q.role(Store)

    def start(self):
        self.send(self.store, "hello")

    def on_message(self, sender, message):
        pass
"""


def test_a_role_that_could_notice_its_subclass_is_refused(write):
    with pytest.raises(q.ProtocolError, match="Store uses its class as a value"):
        q.check(load(str(write(ROLE)), "Worker"), n=1)
