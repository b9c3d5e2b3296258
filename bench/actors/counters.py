"""Durable counters as DLog actors and as Restate's virtual objects.

Each system has one server that syncs to disk before it responds, one host, and asyncio callers in this process.
Restate's host is in Python, and DLog's in Python or C++.
A request adds 1 to a random counter. The cold phase starts with no counter in the host's memory.
"""

import argparse
import asyncio
import collections
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Awaitable, Callable, Iterator

import aiohttp
import psutil

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "sdk/python/src")]

import dlog  # noqa: E402
from dlog.actors import create_type  # noqa: E402
from node import Node, cpu_s, free_port  # noqa: E402
from waiting import PATIENCE_S, eventually  # noqa: E402

RESTATE = ROOT / ".cache/npm/node_modules/@restatedev/restate-server-linux-x64/bin/restate-server"
ADD = {"Add": {"amount": 1}}
Add = Callable[[str], Awaitable[int]]


@contextlib.contextmanager
def running(*command: object, **options) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def host(kind: str, address: str):
    if kind == "cpp":
        return running(ROOT / "build/bench-actors/counter_host", address)
    return running(sys.executable, pathlib.Path(__file__).with_name("counter_host.py"), kind, address)


@contextlib.contextmanager
def dlog_type(options: argparse.Namespace) -> Iterator[tuple[Node, dlog.Client]]:
    with Node() as node, dlog.connect(node.bootstrap) as client:
        create_type(client, "counters", options.shards)
        yield node, client


def await_hosts(client: dlog.Client, count: int) -> None:
    query = "SELECT count(DISTINCT host) AS hosts, count(*) FILTER (status <> 'running') AS moving FROM counters_shards"
    eventually(lambda: client.query_sql(query).rows(), equals=[{"hosts": count, "moving": 0}], interval_s=0.5)


async def measure(system: str, add: Add, server: int, hosted: int, options: argparse.Namespace) -> dict[str, float]:
    """Returns the requests per CPU-second of each phase, over the server, the host and the callers."""
    counts: collections.Counter[str] = collections.Counter()
    totals: dict[str, int] = {}

    async def call_until(end: float, latencies: list[float]) -> None:
        while (began := time.monotonic()) < end:
            key = str(random.randrange(options.actors))
            total = await add(key)
            latencies.append(time.monotonic() - began)
            counts[key] += 1
            totals[key] = max(total, totals.get(key, 0))

    def used() -> list[float]:
        return [cpu_s(server), cpu_s(hosted), time.process_time()]

    await add("ready")
    rates = {}
    for phase, callers in (("100 callers, cold", 100), ("100 callers", 100), ("1 caller", 1)):
        before, latencies, end = used(), [], time.monotonic() + options.seconds
        await asyncio.gather(*(call_until(end, latencies) for _ in range(callers)))
        costs_ms = [1000 * (b - a) / len(latencies) for a, b in zip(before, used())]
        rates[phase] = 1000 / sum(costs_ms)
        print(f"{system:8} {phase:18} {rates[phase]:5.0f} per CPU-second, {len(latencies) / options.seconds:5.0f}/s, "
              f"median {1000 * sorted(latencies)[len(latencies) // 2]:5.1f} ms; "
              "CPU ms of server {:.2f}, host {:.2f}, callers {:.2f}".format(*costs_ms), flush=True)
    assert totals == counts, "a request was lost or repeated"
    return rates


async def measure_dlog(options: argparse.Namespace) -> dict[str, float]:
    with dlog_type(options) as (node, client), host(options.host, node.bootstrap) as hosted:
        await_hosts(client, 1)
        return await measure("DLog", lambda key: asyncio.wrap_future(client.actor("counters", key).request(ADD)),
                             node.pid, hosted.pid, options)


async def measure_restate(options: argparse.Namespace) -> dict[str, float]:
    ingress, admin, fabric, service = (f"127.0.0.1:{free_port()}" for _ in range(4))
    environment = os.environ | {
        "RESTATE_DISABLE_TELEMETRY": "true", "RESTATE_LOG_FILTER": "error,octocrab=off", "RESTATE_LISTEN_MODE": "tcp",
        "RESTATE_BIND_ADDRESS": fabric, "RESTATE_ADVERTISED_ADDRESS": f"http://{fabric}",
        "RESTATE_INGRESS__BIND_ADDRESS": ingress, "RESTATE_ADMIN__BIND_ADDRESS": admin,
    }
    registration = urllib.request.Request(f"http://{admin}/deployments", b'{"uri":"http://%b"}' % service.encode(),
                                          {"Content-Type": "application/json"})
    with (tempfile.TemporaryDirectory() as directory, running(RESTATE, cwd=directory, env=environment) as server,
          host("restate", service.partition(":")[2]) as hosted):
        eventually(lambda: urllib.request.urlopen(registration).read(), ignoring=OSError, interval_s=0.5)
        eventually(lambda: urllib.request.urlopen(f"http://{ingress}/restate/health").status, ignoring=OSError)
        async with aiohttp.ClientSession(f"http://{ingress}", raise_for_status=True) as session:

            async def add(key: str) -> int:
                async with session.post(f"/counters/{key}/add", json=1) as response:
                    return await response.json()

            return await measure("Restate", add, server.pid, hosted.pid, options)


def requests(options: argparse.Namespace) -> None:
    ours, theirs = asyncio.run(measure_dlog(options)), asyncio.run(measure_restate(options))
    for phase, rate in ours.items():
        print(f"{phase}: {rate / theirs[phase]:.2f} times Restate's requests per CPU-second")


def failover(options: argparse.Namespace) -> None:
    with (dlog_type(options) as (node, client), host(options.host, node.bootstrap) as victim,
          host(options.host, node.bootstrap)):
        await_hosts(client, 2)
        victim.kill()
        began = time.monotonic()
        for reply in [client.actor("counters", str(key)).request(ADD, PATIENCE_S) for key in range(100)]:
            reply.result()
        print(f"all shards respond {time.monotonic() - began:.1f} s after one of two hosts is killed")


def idle(options: argparse.Namespace) -> None:
    with dlog_type(options) as (node, client):
        for count in (0, options.idle):
            if count:
                rows = f"SELECT 'idle' || range, 1 FROM range({count})"
                client.execute(f"INSERT INTO counters_state (actor_id, total) {rows}")
            with host(options.host, node.bootstrap) as hosted:
                for reply in [client.actor("counters", str(key)).request(ADD, PATIENCE_S) for key in range(100)]:
                    reply.result()
                print(f"{count} idle actors: the host has {psutil.Process(hosted.pid).memory_info().rss >> 20} MiB")


def main() -> None:
    parts = {part.__name__: part for part in (requests, failover, idle)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--host", choices=("python", "cpp"), default="python", help="the language of DLog's host")
    parser.add_argument("--seconds", type=float, default=10, help="the duration of each phase")
    parser.add_argument("--shards", type=int, help="by default the SDK's")
    parser.add_argument("--actors", type=int, default=1000, help="the number of counters that get requests")
    parser.add_argument("--idle", type=int, default=1_000_000, help="the number of idle actors")
    options = parser.parse_args()
    for name, part in parts.items():
        if options.only in (None, name):
            part(options)


if __name__ == "__main__":
    main()
