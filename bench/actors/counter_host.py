"""Hosts the same counter on DLog or on Restate: counter_host.py python BOOTSTRAP | restate PORT."""

import asyncio
import pathlib
import sys
from dataclasses import dataclass

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "sdk/python/src"))


def host_on_dlog(bootstrap: str) -> None:
    import dlog
    from dlog.actors import Actor, handler

    @dataclass
    class Add:
        amount: int

    class Counter(Actor):
        total: int = 0

        @handler
        def add(self, message: Add) -> int:
            self.total += message.amount
            return self.total

    dlog.connect(bootstrap).host(Counter, "counters").wait()


def host_on_restate(port: str) -> None:
    import hypercorn.asyncio
    import restate

    counter = restate.VirtualObject("counters")

    @counter.handler()
    async def add(context: restate.ObjectContext, amount: int) -> int:
        total = (await context.get("total") or 0) + amount
        context.set("total", total)
        return total

    # Hypercorn would otherwise close Restate's connection after 1,000 requests.
    config = hypercorn.Config.from_mapping(bind=[f"127.0.0.1:{port}"], keep_alive_max_requests=2**31,
                                           h2_max_concurrent_streams=1000, loglevel="ERROR")
    asyncio.run(hypercorn.asyncio.serve(restate.app([counter]), config))


if __name__ == "__main__":
    {"python": host_on_dlog, "restate": host_on_restate}[sys.argv[1]](sys.argv[2])
