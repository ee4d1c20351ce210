"""A fake of the API server of Kubernetes, and the lock that the leader election needs for it."""

from kubernetes_asyncio.client.exceptions import ApiException
from kubernetes_asyncio.leaderelection.leaderelectionrecord import LeaderElectionRecord

import quorate as q


class Refused(ConnectionError):
    """The server has refused the connection."""


class Api(q.Service):
    """It keeps one record, and may refuse one connection."""

    record = None
    refusals_left = 1

    def get(self):
        if self.refusals_left and self.any_of([False, True]):
            self.refusals_left -= 1
            raise Refused
        return self.record

    def compare_and_set(self, old, new):
        if self.record == old:
            self.record = new
        return self.record == new


class Lock:
    """It has the methods of the library's `LeaseLock`."""

    name, namespace = "job", "default"

    def __init__(self, api, candidate):
        self.api = api
        self.identity = f"candidate {int(candidate)}"
        self.seen = None

    async def get(self, name, namespace):
        self.seen = await self.api.get()
        if self.seen:
            return True, LeaderElectionRecord(*self.seen)

        error = ApiException(404)
        error.body = '{"code": 404}'
        return False, error

    async def update(self, name, namespace, election_record):
        return await self.api.compare_and_set(self.seen, tuple(vars(election_record).values()))

    create = update
