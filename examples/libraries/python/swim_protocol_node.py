"""An adapter for swim-protocol, through the two queues that its worker offers to a transport.

Each member states who is available, and with which metadata. The library promises that these views
become equal, also after packets were lost, and that a member is always online in its own view.
The call `set` changes the metadata of a member.
"""

import asyncio
from importlib.metadata import version

import quorate_node
from swimprotocol.config import BaseConfig
from swimprotocol.members import Members
from swimprotocol.packet import Gossip, GossipAck, PingReq
from swimprotocol.status import Status
from swimprotocol.worker import Worker


def value(metadata):
    return metadata.get("value", b"?").decode()


class Member(quorate_node.AsyncNode):
    NAME = f"swim-protocol {version('swim-protocol')}"
    LINKS = "lossy"
    RESTARTS = False
    CALLS = ("set",)

    async def start(self, me, n, disk):
        config = BaseConfig(
            secret="unused",
            local_name=f"p{me}",
            peers=[f"p{other}" for other in range(n) if other != me],
            local_metadata={"value": b"0"},
            # With the usual five seconds, few runs are long enough for a member to go offline.
            suspect_timeout=0.5,
        )
        self.members = Members(config)
        self.worker = Worker(config, self.members)
        await asyncio.gather(self.worker.run(), self.transmit())

    async def transmit(self):
        while True:
            member, packet = await self.worker.send_queue.get()
            self.send(member.name[1:], packet)

    def receive(self, sender, packet):
        self.worker.recv_queue.put_nowait(packet)

    def call(self, _, id):
        self.members.update(self.members.local, new_metadata={"value": b"%d" % id})

    def describe(self):
        local = self.members.local
        self.say(f"agree own-status/{local.name} {local.status.name}")
        others = [it for it in self.members.non_local if it.status & Status.AVAILABLE]
        available = sorted([local, *others])
        self.say(f"now alive {' '.join(it.name for it in available)}")
        self.say(f"now metadata {' '.join(f'{it.name}={value(it.metadata)}' for it in available)}")

    def label(self, packet):
        # The source is not always the sender, since a member passes on the answers of others.
        text = f"{type(packet).__name__} of {packet.source.name}/{packet.source.validity.hex()[:4]}"
        if isinstance(packet, PingReq):
            text += f" for {packet.target}"
        if isinstance(packet, (Gossip, GossipAck)):
            text += f" about {packet.name} at clock {packet.clock}"
        if isinstance(packet, Gossip):
            text += f": {packet.status.name} {value(packet.metadata or {})}"
        return text


quorate_node.serve(Member)
