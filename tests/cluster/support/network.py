"""A relay on the peer ports of a cluster, which delays, narrows or cuts the links of a node.

    network = Network(t, cluster)           # stops the nodes
    network.shape(far, delay=0.3)
    network.start()
    network.shape(far, BODIES, cut=True)
    network.shape(far)                      # fast again
    network.cut(a, b)                       # only the links between these two
"""
import asyncio
import collections
import contextlib
import functools
import glob
import os
import socket
import threading
import time

from support.cluster import free_base

CONTROL, BODIES = 0, 1  # added to the peer port
PORTION, PACKET, PORTIONS_UNDER_WAY = 1 << 16, 1500, 256

# delay: seconds in each direction. rate: bytes a second in each direction, shared by all connections of the node.
# cut: nothing passes, and nobody is told, as with a broken cable.
Shape = collections.namedtuple("Shape", "delay rate cut", defaults=(0, None, False))


def open_files(pid):
    for path in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(OSError):
            yield os.readlink(path)


class Network:
    def __init__(self, t, cluster):
        self.cluster, self.shapes, self.busy_until, self.carriers = cluster, {}, {}, set()
        self.cut_pairs = set()
        self.loop = asyncio.new_event_loop()
        self.servers, base = [], free_base(2 * len(cluster.nodes) + 2)
        for node in cluster.nodes:
            node.stop()
            hidden = base + 2 * node.number
            node.configure("peer", listen=f"{node.host}:{hidden}", advertise=f"{node.host}:{node.port['peer']}")
            for link in CONTROL, BODIES:
                self.servers.append(self.loop.run_until_complete(asyncio.start_server(
                    functools.partial(self.accepted, node, link, hidden + link), node.host, node.port["peer"] + link)))
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        t.cleanups.append(self.end)

    def start(self):
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_well()

    def shape(self, node, link=None, **how):
        """Applies to the connections between this node and all others: to those of one link, or of both."""
        for each in (CONTROL, BODIES) if link is None else (link,):
            self.shapes[node.name, each] = Shape(**how)

    def cut(self, a, b, cut=True):
        (self.cut_pairs.add if cut else self.cut_pairs.discard)(frozenset((a.name, b.name)))

    def end(self):
        async def close():
            for server in self.servers:
                server.close()
            for task in self.carriers:
                task.cancel()
            await asyncio.gather(*self.carriers, return_exceptions=True)
        asyncio.run_coroutine_threadsafe(close(), self.loop).result(30)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join(30)

    # ---- the relay's thread ----

    def caller(self, writer):
        """The node whose process has the other end of this connection. All nodes have the same address."""
        ports = [f":{writer.get_extra_info(end)[1]:04X}" for end in ("peername", "sockname")]
        with open("/proc/net/tcp") as f:
            sockets = {f"socket:[{row[9]}]" for row in map(str.split, f) if [row[1][-5:], row[2][-5:]] == ports}
        return next((n for n in self.cluster.nodes if sockets.intersection(open_files(n.pid()))), None)

    def accepted(self, *arguments):
        task = self.loop.create_task(self.carry(*arguments))
        self.carriers.add(task)
        task.add_done_callback(self.carriers.discard)

    async def carry(self, called, link, port, near_reader, near_writer):
        with contextlib.closing(near_writer), contextlib.suppress(OSError):
            caller = self.caller(near_writer)
            if not caller:  # it has exited, or is still starting, and dials again
                return
            far_reader, far_writer = await asyncio.open_connection(called.host, port)
            with contextlib.closing(far_writer):
                await asyncio.gather(self.pump(near_reader, far_writer, caller, called, link),
                                     self.pump(far_reader, near_writer, called, caller, link))

    def shape_of(self, source, target, link):
        """(shape, the direction whose capacity is used)"""
        if frozenset((source.name, target.name)) in self.cut_pairs:
            return Shape(cut=True), None
        for node in source, target:
            shape = self.shapes.get((node.name, link), Shape())
            if shape != Shape():
                return shape, (node.name, node is source)
        return Shape(), None

    async def pump(self, reader, writer, *way):
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PORTION)
        under_way = asyncio.Queue(PORTIONS_UNDER_WAY)
        await asyncio.gather(self.take(reader, under_way, way), self.give(writer, under_way, way))

    async def take(self, reader, under_way, way):
        data = True
        while data:
            try:
                data = await reader.read(PORTION)
            except OSError:
                data = b""
            step = PACKET if self.shape_of(*way)[0].rate else PORTION
            for at in range(0, len(data) or 1, step):
                await self.transmit(data[at:at + step], under_way, way)

    async def transmit(self, data, under_way, way):
        shape, direction = self.shape_of(*way)
        if shape.rate:
            self.busy_until[direction] = max(self.busy_until.get(direction, 0), time.monotonic()) + len(data) / shape.rate
            await asyncio.sleep(self.busy_until[direction] - time.monotonic())
        await under_way.put((time.monotonic() + shape.delay, data))

    async def give(self, writer, under_way, way):
        data = True
        while data:
            due, data = await under_way.get()
            await asyncio.sleep(due - time.monotonic())
            while self.shape_of(*way)[0].cut:
                await asyncio.sleep(0.05)
            if not data:
                writer.close()
            elif not writer.is_closing():
                writer.write(data)
                with contextlib.suppress(OSError):
                    await writer.drain()
