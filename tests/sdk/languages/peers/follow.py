"""The Python side of subscriptions_test.py, which describes the arguments and the output."""

import asyncio
import sys

import dlog
import dlog.aio


async def main(address, query, token, timeout):
    async with await dlog.aio.connect(address, timeout=int(timeout), profile="") as client:
        stream = await client.stream_sql(query, resume=token or None)
        try:
            while True:
                for change in await stream.poll():
                    print(change.kind, change.row["n"], change.token or "", flush=True)
                if stream.token:
                    print("idle", stream.token, flush=True)
        except dlog.CannotResumeError:
            print("gap", flush=True)
        except dlog.UnavailableError:
            print("unavailable", flush=True)


asyncio.run(main(*sys.argv[1:]))
