"""vanishing_node.py CONFIG: runs HAProxy in front of mock nodes, and lets one drop all packets while clients connect. Fails if a client
is left hanging. It enters a network namespace of its own. PATH selects the HAProxy."""
import asyncio
import collections
import ctypes
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

CLONE_NEWNET, PATIENCE_S = 0x40000000, 10
kept = []  # from the garbage collector


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


async def serve(reader, writer):
    """Answers health checks and clients alike."""
    kept.append(writer)
    try:
        await reader.read(1000)
        writer.write(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")
        await reader.read()
    except (OSError, asyncio.CancelledError):
        pass
    writer.close()


async def client(port, delay):
    await asyncio.sleep(delay)
    start = time.monotonic()
    try:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        kept.append(writer)  # so that leastconn prefers the vanished node
        if port in (993, 995, 465, 443, 80):
            writer.write(b"the client speaks first")
        outcome = "served" if await asyncio.wait_for(reader.read(1), PATIENCE_S) else "closed"
    except asyncio.TimeoutError:
        outcome = "hung"
    except OSError:
        outcome = "closed"
    return outcome, time.monotonic() - start


async def run(nodes, ports):
    kept.extend([await asyncio.start_server(serve, nodes, port) for port in (9180, *ports)])
    await asyncio.sleep(2)
    established = [await asyncio.open_connection("127.0.0.1", ports[0]) for _ in nodes]
    for reader, _ in established:
        await asyncio.wait_for(reader.read(1), PATIENCE_S)
    ip(f"address del {nodes[0]}/32 dev lo")
    results = await asyncio.gather(*(client(port, step / 10) for port in ports for step in range(30)))
    counts = collections.Counter(outcome for outcome, _ in results)
    print(f"{dict(counts)}; the longest wait was {max(wait for _, wait in results):.1f} s")
    closed, _ = await asyncio.wait([asyncio.create_task(reader.read()) for reader, _ in established], timeout=PATIENCE_S,
                                   return_when=asyncio.FIRST_COMPLETED)
    if not closed:
        print("the node's established sessions stay open")
    return closed and counts["served"] and not counts["hung"]


def main(path):
    if ctypes.CDLL(None).unshare(CLONE_NEWNET):
        sys.exit("cannot create a network namespace")
    text = Path(path).read_text().replace("maxconn 40000", "maxconn 1000")
    nodes = re.findall(r"setenv \w+ (\S+)", text)
    ip("link set lo up", "link add void type veth peer name void2", "link set void up arp off", "link set void2 up",
       "address add 203.0.113.1/32 dev void", "route add default dev void", *(f"address add {node}/32 dev lo" for node in nodes))
    with tempfile.NamedTemporaryFile("w") as config:
        config.write(text.replace("bind :", "bind 127.0.0.1:"))
        config.flush()
        haproxy = subprocess.Popen([shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", config.name])
        try:
            return asyncio.run(run(nodes, [int(port) for port in re.findall(r"listen \w+\n +bind :(\d+)", text)]))
        finally:
            haproxy.kill()
            haproxy.wait()


if __name__ == "__main__":
    sys.exit(not main(sys.argv[1]))
