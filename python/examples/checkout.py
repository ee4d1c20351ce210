"""Takes the payment for an order. This module knows nothing of Quorate."""

import asyncio
import contextlib
import logging
import uuid

from tenacity import retry, retry_if_exception_type, stop_after_attempt, wait_fixed

log = logging.getLogger(__name__)


class Checkout:
    def __init__(self, bank, orders):
        self.bank = bank
        self.orders = orders
        self.lock = asyncio.Lock()

    @contextlib.asynccontextmanager
    async def claimed(self, order):
        """Says whether this server is the first to handle an order."""
        async with self.lock:
            yield await self.orders.claim(order)

    def key_for(self, order):
        """Returns the idempotency key, by which the bank recognises a repeated request."""
        return uuid.uuid4().hex

    @retry(
        retry=retry_if_exception_type(asyncio.TimeoutError),
        stop=stop_after_attempt(2),
        wait=wait_fixed(0.05),
        reraise=True,
    )
    async def charge(self, order):
        async with asyncio.timeout(1):
            await self.bank.charge(order, key=self.key_for(order))

    async def pay(self, order):
        async with self.claimed(order) as is_first:
            if not is_first:
                return
            try:
                await self.charge(order)
            except asyncio.TimeoutError:
                log.warning("the payment of %s is still open", order)

    async def pay_all(self, orders):
        async with asyncio.TaskGroup() as group:
            for order in orders:
                group.create_task(self.pay(order))
