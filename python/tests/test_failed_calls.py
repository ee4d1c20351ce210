"""A call of a service can fail with an error of its connection."""

import asyncio
import contextlib

import pytest

import quorate as q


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


def test_a_design_can_assume_that_no_call_fails():
    class Assuming(Retrying):
        assumes = ["no-failed-calls"]

    assert q.check(Assuming).proved
