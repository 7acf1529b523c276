"""What the soak measures on a node, the slopes of those series, and their plot."""
import contextlib
import glob
import os
import re
import statistics
import urllib.request
from typing import NamedTuple

from support.cluster import Node, check

COLORS = ["#c0392b", "#2471a3", "#229954"]
# Logs that consist of files. One has wrapped when a file that existed is gone. The segments of single large bodies do not count.
FILE_LOGS = {"Raft log": r"raft/\d+-\d+", "body segments": r"bodies/0\d+\.seg",
             **{f"trace of {stream}": rf"trace/{stream}\.\d+" for stream in ("mail", "changes", "refused", "admin")}}

# The parts of the heap that have a bound and a metric of their own.
CACHES = ["merlion_cache_bytes", "merlion_sieve_cache_bytes", "merlion_storage_cache_bytes"]
RAFT_LOG, OTHER_HEAP = "heap of the Raft log, KiB", "other heap, KiB"
LEAK_PERIODS, NOISE_KIB, TOLERATED_KIB_PER_MINUTE = 6, 256, 32


class Point(NamedTuple):
    minute: float
    value: float
    life: int  # the process, for series that begin anew with each


Series = dict[str, dict[str, list[Point]]]  # by quantity and node


def process_usage(pid: int) -> dict[str, float]:
    """Memory is anonymous memory, resident or swapped: mapped files count as disk."""
    def memory(process: int | str) -> int:
        with open(f"/proc/{process}/status") as f:
            return sum(map(int, re.findall(r"(?:RssAnon|VmSwap):\s*(\d+)", f.read())))
    children = 0
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path) as f:
            children += sum(map(memory, f.read().split()))
    return {"memory of maild, KiB": memory(pid), "memory of children, KiB": children, "descriptors": len(os.listdir(f"/proc/{pid}/fd"))}


def heap_usage(node: Node) -> dict[str, float]:
    """The heap in use, divided into the Raft log, the caches and the rest. Raises OSError if the node does not answer at once."""
    with urllib.request.urlopen(f"http://127.0.0.1:{node.port['http']}/metrics", timeout=1) as response:
        samples = re.findall(r"(?m)^(\w+)(?:{.*})? (\S+)$", response.read().decode())

    def total(*names: str) -> float:
        return sum(float(value) for name, value in samples if name in names) / 1024
    heap, raft, caches = total("merlion_heap_bytes"), total("merlion_raft_memory_bytes"), total(*CACHES)
    return {RAFT_LOG: raft, "heap of caches, KiB": caches, OTHER_HEAP: heap - raft - caches}


def file_sizes(node: Node) -> dict[str, float]:
    """Allocated KiB, by path below the data directory."""
    sizes = {}
    for directory, _, names in os.walk(node.data):
        for path in (os.path.join(directory, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                sizes[os.path.relpath(path, node.data)] = os.stat(path).st_blocks / 2
    return sizes


def slope(points: list[Point], since: float, settling: float) -> float | None:
    """Least squares, per minute. Each life has its own intercept, and a restarted one counts after `settling` minutes."""
    products = squares = 0.0
    for life in {p.life for p in points}:
        own = [p for p in points if p.life == life]
        own = [p for p in own if p.minute >= max(since, own[0].minute + settling)]
        if len(own) > 2:
            x, y = statistics.fmean(p.minute for p in own), statistics.fmean(p.value for p in own)
            products += sum((p.minute - x) * (p.value - y) for p in own)
            squares += sum((p.minute - x) ** 2 for p in own)
    return round(products / squares, 2) if squares else None


def trend(points: list[Point], minutes: float) -> dict[str, float | None]:
    """A leak has the same slope in the last third; a cache that fills has a lower one."""
    settling = min(2, minutes / 10)
    return {"per_minute": slope(points, minutes / 3, settling), "per_minute_last_third": slope(points, minutes * 2 / 3, settling),
            "last": points[-1].value, "max": max(p.value for p in points)}


def growth_check(points: list[Point], minutes: float) -> None:
    """Fails if the series keeps growing after warm-up. That time is divided into periods, and the median must rise from each to the
    next, with one exception: pools grow and shrink in single steps, as when a node becomes the leader."""
    length = minutes * 2 / 3 / LEAK_PERIODS
    periods = [[p.value for p in points if (p.minute - minutes / 3) // length == i] for i in range(LEAK_PERIODS)]
    check(all(periods) and min(map(min, periods)) > 0, "the heap was not measured throughout the run")
    medians = [round(statistics.median(period)) for period in periods]
    growth = sorted(after - before for before, after in zip(medians, medians[1:]))[1]
    check(growth <= NOISE_KIB + TOLERATED_KIB_PER_MINUTE * length,
          f"the heap without the Raft log and the caches grows by {growth / length:.0f} KiB a minute: {medians}")


def plot(series: Series, nodes: list[str], faults: list[float], minutes: float) -> str:
    """An SVG document with a panel for each quantity."""
    width, height = 400, 120
    parts = [f'<text x="{20 + 70 * i}" y="20" fill="{COLORS[i]}">{name}</text>' for i, name in enumerate(nodes)]
    parts.append(f'<text x="240" y="20">{minutes:g} minutes. Shaded: warm-up. Dashed: faults. {nodes[0]} is never restarted.</text>')
    for i, (quantity, lines) in enumerate(series.items()):
        top = max(p.value for points in lines.values() for p in points) or 1
        parts.append(f'<g transform="translate({20 + i % 3 * (width + 20)} {55 + i // 3 * (height + 35)})">'
                     f'<text y="-5">{quantity}: 0 to {top:,.0f}</text><rect width="{width / 3:.0f}" height="{height}" fill="#eee"/>'
                     f'<rect width="{width}" height="{height}" fill="none" stroke="#888"/>')
        parts += [f'<path d="M{at / minutes * width:.1f} 0v{height}" stroke="#bbb" stroke-dasharray="3"/>' for at in faults]
        for name, points in lines.items():
            path = "".join(f"{'L' if n and points[n - 1].life == p.life else 'M'}{min(p.minute / minutes, 1) * width:.1f} "
                           f"{height - p.value / top * height:.1f}" for n, p in enumerate(points))
            parts.append(f'<path d="{path}" fill="none" stroke="{COLORS[nodes.index(name)]}"/>')
        parts.append("</g>")
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{3 * width + 80}" height="{40 + (len(series) + 2) // 3 * (height + 35)}" '
            'font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>\n' + "\n".join(parts) + "\n</svg>\n")
