"""A call of a service can fail with an error of its connection."""

import asyncio
import contextlib
import sys
import textwrap

import pytest

import quorate as q
from quorate._check.loading import load


class Bank(q.Service):
    payments = 0

    def pay(self):
        self.payments += 1


class Worker(q.Protocol, n=1, f=0):
    bank, links, is_busy = q.role(Bank), "reliable", False

    def is_final(self):
        return not self.is_busy


class Compiled(Worker):
    async def on_input(self):
        self.is_busy = True
        try:
            await self.bank.pay()
        except ConnectionError:
            return
        self.is_busy = False


class Replayed(Worker):
    async def on_input(self):
        self.is_busy = True
        try:
            await self.bank.pay()
        except OSError:
            await asyncio.sleep(1)
            return
        self.is_busy = False


class Suppressing(Worker):
    async def on_input(self):
        self.is_busy = True
        with contextlib.suppress(ConnectionError):
            await self.bank.pay()
            self.is_busy = False


class Retrying(q.Protocol, n=1, f=0):
    """A reset does not say that the bank has not paid."""

    bank, links = q.role(Bank), "reliable"
    retries_after = ConnectionError

    async def on_input(self):
        try:
            await self.bank.pay()
        except self.retries_after:
            await self.bank.pay()

    @staticmethod
    def invariant_pays_once(bank):
        assert bank.payments <= 1


@pytest.mark.parametrize("cls", [Compiled, Replayed, Suppressing, Retrying])
def test_a_faulty_handler_of_a_failed_call_makes_the_proof_conditional(cls):
    verdict = q.check(cls)
    assert not verdict.proved and "only if no call fails" in str(verdict), verdict

    failing = q.check(cls, set={"calls_fail": 1})
    assert failing.violated and q.replay(cls, failing).violated == failing.violated


def test_a_refused_call_has_not_run():
    class Careful(Retrying):
        retries_after = ConnectionRefusedError

    assert q.check(Careful).proved
    assert q.check(Careful, set={"calls_fail": 1}).proved


def test_liveness_needs_a_handler_that_tries_again():
    class GivingUp(Retrying):
        is_paid = False
        attempts = range(1)

        async def on_input(self):
            for _ in self.attempts:
                try:
                    await self.bank.pay()
                except ConnectionRefusedError:
                    continue
                except ConnectionResetError:
                    pass
                self.is_paid = True

        def eventually_always_paid(self):
            return self.is_paid

    class Persistent(GivingUp):
        async def on_input(self):
            while not self.is_paid:
                await super().on_input()

    assert "only if no call fails" in str(q.check(GivingUp))
    assert q.check(Persistent).proved


def test_a_call_may_be_run_after_its_connection_was_reset():
    class Overwriting(q.Protocol, n=1, f=0):
        store, links, is_done = q.role(q.services.KeyValueStore), "reliable", False

        async def on_input(self):
            try:
                await self.store.put("key", "old")
            except ConnectionError:
                pass
            await self.store.put("key", "new")
            self.is_done = True

        def invariant_last_write_wins(self, store):
            return not self.is_done or store.data["key"] == "new"

    assert "only if no call fails" in str(q.check(Overwriting))
    failing = q.check(Overwriting, set={"calls_fail": 1})
    assert q.replay(Overwriting, failing).violated == ["last-write-wins"]


def test_the_reply_to_a_failed_call_does_not_answer_the_next_one():
    class Echo(q.Service):
        def echo(self, text):
            return text

    class Asking(q.Protocol, n=1, f=0):
        server, links = q.role(Echo), "reliable"

        async def on_input(self):
            for text in "first", "second":
                try:
                    assert await self.server.echo(text) == text
                except ConnectionError:
                    pass

    assert q.check(Asking, set={"calls_fail": 1}).proved


SHOP = """
import asyncio, contextlib, socket
import tenacity
import quorate as q

class Declined(Exception):
    pass

class Bank(q.Service):
    charges = 0
    def charge(self): self.charges += 1
    def invariant_once(self): return self.charges <= 1

class Shop(q.Protocol, n=1, f=0):
    bank, links = q.role(Bank), "reliable"
    async def on_input(self): await pay(self.bank)
"""

HANDLERS = {
    "alias": """
        async def pay(bank):
            try: await bank.charge()
            except socket.error: await bank.charge()
    """,
    "argument": """
        async def pay(bank, errors=(Exception,)):
            try: await bank.charge()
            except errors: await bank.charge()
    """,
    "context": """
        @contextlib.asynccontextmanager
        async def again(bank):
            try: yield
            except Exception: await bank.charge()

        async def pay(bank):
            async with again(bank): await bank.charge()
    """,
    "task": """
        async def pay(bank):
            task = asyncio.create_task(bank.charge())
            await asyncio.wait([task])
            if task.exception(): await bank.charge()
    """,
    "imported errors": """
        from transient_errors import TRANSIENT

        async def pay(bank):
            try: await bank.charge()
            except TRANSIENT: await bank.charge()
    """,
    "finally": """
        async def pay(bank):
            is_paid = False
            try: is_paid = await bank.charge() is None
            finally:
                if not is_paid: await bank.charge()
    """,
    "exit": """
        class Attempt:
            async def __aenter__(self): return self
            async def __aexit__(self, *error): return True

        async def pay(bank):
            async with Attempt(): return await bank.charge()
            await bank.charge()
    """,
    "lock": """
        async def pay(bank):
            lock, receipts = asyncio.Lock(), []
            async def attempt():
                async with lock:
                    if not receipts: receipts.append(await bank.charge())
            await asyncio.gather(attempt(), attempt())
    """,
    "supervisor": """
        async def pay(bank):
            receipts = []
            async def attempt(): receipts.append(await bank.charge())
            while not receipts: await asyncio.wait([asyncio.create_task(attempt())])
    """,
    "dispatch": """
        import functools

        @functools.singledispatch
        async def settle(amount, bank): pass

        @settle.register(int)
        async def _(amount, bank):
            try: await bank.charge()
            except ConnectionError: await bank.charge()

        async def pay(bank): await settle(1, bank)
    """,
    "package": """
        from tenacity import retry as again, retry_if_not_exception_type as unless

        @again(retry=unless(ValueError), stop=tenacity.stop_after_attempt(2))
        async def pay(bank): await bank.charge()
    """,
    "tenacity": """
        @tenacity.retry(stop=tenacity.stop_after_attempt(2), reraise=True)
        async def pay(bank): await bank.charge()
    """,
}
if sys.version_info >= (3, 11):
    HANDLERS["group"] = """
        async def pay(bank):
            try:
                async with asyncio.TaskGroup() as group: group.create_task(bank.charge())
            except* Exception: await bank.charge()
    """


@pytest.mark.parametrize("name", HANDLERS)
def test_a_handler_is_recognised_however_it_is_written(name, tmp_path, monkeypatch):
    (tmp_path / "transient_errors.py").write_text("TRANSIENT = (ConnectionError, TimeoutError)")
    monkeypatch.syspath_prepend(tmp_path)
    file = tmp_path / "shop.py"
    file.write_text(SHOP + textwrap.dedent(HANDLERS[name]))
    assert "only if no call fails" in str(q.check(load(str(file), "Shop")))


def test_code_without_a_handler_is_tried_with_failing_calls_only_on_request(tmp_path):
    file = tmp_path / "shop.py"
    unused = "def main():\n    with contextlib.suppress(OSError): print()\n"
    file.write_text(SHOP + unused + "async def pay(bank): await bank.charge()")
    verdict = q.check(load(str(file), "Shop"))
    assert verdict.proved and "no call fails" in verdict.assumes

    failing = q.check(load(str(file), "Shop"), set={"calls_fail": 1})
    assert failing.proved and "no call fails" not in failing.assumes


def test_code_that_only_cleans_up_need_not_make_progress_after_a_failed_call(write):
    file = write("""
        class Tidy(q.Protocol, n=1, f=0):
            store, links, is_busy = q.role(q.services.KeyValueStore), "reliable", False

            async def on_input(self):
                self.is_busy = True
                try:
                    await self.store.put("job", 1)
                finally:
                    await self.store.delete("job")
                    self.is_busy = False

            def is_final(self):
                return not self.is_busy
    """)
    verdict = q.check(load(str(file), "Tidy"))
    assert verdict.proved and "no call fails" in verdict.assumes


def test_a_proof_says_that_the_errors_of_a_package_were_not_tried(write):
    file = write(
        SHOP
        + """
import httpx

async def pay(bank):
    try: await bank.charge()
    except httpx.TransportError: await bank.charge()
"""
    )
    verdict = q.check(load(str(file), "Shop"))
    assert "fails with an error of its package" in " ".join(str(verdict).split())


def test_a_design_can_assume_that_no_call_fails():
    class Assuming(Retrying):
        assumes = ["no-failed-calls"]

    assert q.check(Assuming).proved
