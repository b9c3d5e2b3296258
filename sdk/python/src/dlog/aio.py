"""The asyncio client: `async with await dlog.aio.connect(...) as client`.

Methods take the same arguments as their blocking counterparts. SQL uses non-blocking connections on the event loop.
A call of librdkafka or HTTP, and the conversion of a frame, runs in a thread of its own.
Waiting on a stream occupies no thread, and cancelling the wait loses no item. Cancelling a statement interrupts it on
the node. A cancelled write may still take effect.
"""

import asyncio
import contextlib
import functools
import itertools
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Iterator
from typing import Any, Concatenate, Protocol, Self

import pyarrow as pa

import dlog

from . import _frames, _resource, _sql, actors
from ._parameters import Parameters
from ._waiting import Slots, in_thread, on_loop

__all__ = [
    "Admin",
    "Client",
    "Consumer",
    "Counter",
    "Facts",
    "Leases",
    "Lock",
    "Producer",
    "Result",
    "SqlTransaction",
    "Stream",
    "Subscription",
    "Table",
    "TransactionalProducer",
    "Watch",
    "connect",
]


_POLL_INTERVAL_S = 0.01
_STEP = 1000


_threads = Slots()


class _Runner(Protocol):
    async def __call__[**P, T](self, function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T: ...


async def _run[**P, T](function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    """Starts new work in a thread. Calls that end work, such as `close`, do not wait for a slot."""
    release = await _threads.acquire()
    try:
        return await in_thread(function, *args, **kwargs)
    finally:
        release()


async def _iterate[T](items: Iterator[T], step: int, run: _Runner) -> AsyncIterator[T]:
    while chunk := await run(lambda: list(itertools.islice(items, step))):
        for item in chunk:
            yield item
        await asyncio.sleep(0)  # Buffered items must not starve other tasks.


@contextlib.asynccontextmanager
async def _entered_in_thread[T](manager: contextlib.AbstractContextManager[T]) -> AsyncIterator[T]:
    # Every entry needs its exit, even if the task is cancelled while a thread is still entering.
    entering = asyncio.ensure_future(_run(manager.__enter__))
    try:
        yield await asyncio.shield(entering)
    except BaseException as error:
        await asyncio.wait([entering])
        if entering.exception() is None:
            await asyncio.shield(in_thread(manager.__exit__, type(error), error, error.__traceback__))
        raise
    await asyncio.shield(in_thread(manager.__exit__, None, None, None))


class _Wrapper[Sync]:
    def __init__(self, sync: Sync) -> None:
        self._sync = sync

    @property
    def sync(self) -> Sync:
        """The blocking object."""
        return self._sync

    def __repr__(self) -> str:
        return repr(self._sync)


def _wrapped[S, **P, T, W](
    method: Callable[Concatenate[S, P], T], wrap: Callable[[T], W], run: _Runner = _run
) -> Callable[Concatenate[_Wrapper[S], P], Coroutine[Any, Any, W]]:
    @functools.wraps(method)
    async def call(self: _Wrapper[S], /, *args: P.args, **kwargs: P.kwargs) -> W:
        return wrap(await run(method, self.sync, *args, **kwargs))

    return call


def _threaded[S, **P, T](
    method: Callable[Concatenate[S, P], T],
) -> Callable[Concatenate[_Wrapper[S], P], Coroutine[Any, Any, T]]:
    return _wrapped(method, lambda result: result)


def _awaited[S, **P, T](
    method: Callable[Concatenate[S, P], T],
) -> Callable[Concatenate[_Wrapper[S], P], Coroutine[Any, Any, T]]:
    """Wraps a method that uses only SQL."""
    return _wrapped(method, lambda result: result, on_loop)


def _converted[**P, T](
    method: Callable[Concatenate[dlog.Result, P], T],
) -> Callable[Concatenate[_Wrapper[dlog.Result], P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def call(self: _Wrapper[dlog.Result], /, *args: P.args, **kwargs: P.kwargs) -> T:
        table = await on_loop(self.sync.to_arrow)
        is_quick = method is dlog.Result.rows and len(table) <= _STEP  # The others may import a large library.
        return await (on_loop if is_quick else _run)(method, self.sync, *args, **kwargs)

    return call


def _iterated[S, **P, T](
    method: Callable[Concatenate[S, P], Iterator[T]], run: _Runner = _run, step: int = _STEP
) -> Callable[Concatenate[_Wrapper[S], P], AsyncIterator[T]]:
    @functools.wraps(method)
    def call(self: _Wrapper[S], /, *args: P.args, **kwargs: P.kwargs) -> AsyncIterator[T]:
        return _iterate(method(self.sync, *args, **kwargs), step, run)

    return call


def _until_accepted[S, **P](
    method: Callable[Concatenate[S, P], bool],
) -> Callable[Concatenate[_Wrapper[S], P], Coroutine[Any, Any, None]]:
    async def call(self: _Wrapper[S], /, *args: P.args, **kwargs: P.kwargs) -> None:
        # The first record for a topic looks up its layout, which must not block the event loop.
        producer: Any = self.sync
        topic = args[0] if args else kwargs.get("topic")
        if isinstance(topic, str) and not producer._closed and not producer._layouts.knows(topic):
            await _run(producer._learn, topic)
        while not method(self.sync, *args, **kwargs):
            await asyncio.sleep(_POLL_INTERVAL_S)

    return call


class _Closing[Resource: _resource.Resource](_Wrapper[Resource]):
    async def close(self) -> None:
        """Releases the connections."""
        await asyncio.shield(in_thread(self.sync.close))

    async def __aenter__(self) -> Self:
        self.sync.__enter__()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await asyncio.shield(in_thread(self.sync.__exit__, kind, error, traceback))


class Stream[T](_Closing[_resource.Stream[T]]):
    """An endless sequence for `async for`, which ends when the stream is closed."""

    async def poll(self, timeout: float = 1.0, limit: int = 1000) -> list[T]:
        """Returns up to `limit` items as soon as there is one, or an empty list after `timeout` seconds."""
        deadline = time.monotonic() + timeout
        await asyncio.sleep(0)  # A busy stream must not starve other tasks.
        while not (items := self._poll_now(limit)) and time.monotonic() < deadline:
            await asyncio.sleep(_POLL_INTERVAL_S)
        return items

    def _poll_now(self, limit: int) -> list[T]:
        self.sync._check()
        if not self.sync._lock.acquire(blocking=False):  # Another task is committing.
            return []
        try:
            return self.sync.poll(0, limit)
        finally:
            self.sync._lock.release()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        try:
            return (await self.poll(float("inf"), 1))[0]
        except dlog.UsageError:
            if self.sync._closed and not self.sync._forked:
                raise StopAsyncIteration from None
            raise


class Subscription(Stream[dlog.Change]):
    """See `dlog.Subscription`."""

    sync: dlog.Subscription

    @property
    def token(self) -> str | None:
        return self.sync.token


class Watch(Stream[dlog.Entry]):
    """See `dlog.Watch`."""


class Consumer(Stream[dlog.Record]):
    """See `dlog.Consumer`."""

    sync: dlog.Consumer

    async def commit(self, records: Iterable[dlog.Record]) -> None:
        await _run(self.sync.commit, records)

    async def rewind(self, records: Iterable[dlog.Record]) -> None:
        await _run(self.sync.rewind, records)


class Producer(_Closing[dlog.Producer]):
    """See `dlog.Producer`."""

    send = _until_accepted(dlog.Producer.try_send)

    async def flush(self) -> None:
        # The thread outlives a cancellation, so it must leave a delivery error for the next flush.
        await _run(self.sync._await_delivery, self.sync.kafka)
        self.sync._raise_failure()


class TransactionalProducer(Producer):
    """See `dlog.TransactionalProducer`."""

    sync: dlog.TransactionalProducer

    async def flush(self) -> None:
        await _run(self.sync.flush)

    @contextlib.asynccontextmanager
    async def transaction(self) -> AsyncIterator[Self]:
        async with _entered_in_thread(self.sync.transaction()):
            yield self

    async def send_offsets(self, consumer: Consumer, records: Iterable[dlog.Record]) -> None:
        await _run(self.sync.send_offsets, consumer.sync, records)


class Result(_Closing[dlog.Result]):
    """See `dlog.Result`."""

    rows = _converted(dlog.Result.rows)
    scalar = _awaited(dlog.Result.scalar)
    to_arrow = _awaited(dlog.Result.to_arrow)
    to_pandas = _converted(dlog.Result.to_pandas)
    to_polars = _converted(dlog.Result.to_polars)
    batches = _iterated(dlog.Result.batches, on_loop, 1)
    __aiter__ = _iterated(dlog.Result.__iter__, on_loop)

    @property
    def columns(self) -> list[str]:
        return self.sync.columns

    @property
    def rowcount(self) -> int | None:
        return self.sync.rowcount

    @property
    def schema(self) -> pa.Schema:
        return self.sync.schema

    def _repr_html_(self) -> str:
        return self.sync._repr_html_()


def _blocking(frame: _frames.Frame | Result) -> _frames.Frame:
    return frame.sync if isinstance(frame, Result) else frame


class SqlTransaction(_Closing[dlog.SqlTransaction]):
    """See `dlog.SqlTransaction`."""

    def __init__(self, sync: dlog.SqlTransaction) -> None:
        super().__init__(sync)
        self._turn = asyncio.Lock()  # The blocking object's own lock would block the event loop.

    async def execute(self, statement: str, parameters: Parameters = None) -> Result:
        async with self._turn:
            return Result(await on_loop(self.sync.execute, statement, parameters))

    async def query_sql(self, query: str, parameters: Parameters = None) -> Result:
        async with self._turn:
            return Result(await on_loop(self.sync.query_sql, query, parameters))

    async def write(self, topic: str, frame: _frames.Frame | Result, *, key: _frames.Columns = None) -> int:
        async with self._turn:
            return await on_loop(self.sync.write, topic, _blocking(frame), key=key)


class Table(_Wrapper[dlog.Table]):
    """See `dlog.Table`."""

    get = _awaited(dlog.Table.get)
    get_many = _awaited(dlog.Table.get_many)
    put = _threaded(dlog.Table.put)
    delete = _threaded(dlog.Table.delete)
    scan = _iterated(dlog.Table.scan, on_loop)
    watch = _wrapped(dlog.Table.watch, Watch)


class ActorRef(_Wrapper[actors.ActorRef]):
    """See `dlog.actors.ActorRef`."""

    tell = _threaded(actors.ActorRef.tell)

    async def ask(self, message: actors.Message, timeout: float | None = None) -> Any:
        """Occupies no thread while it waits for the reply."""
        return await asyncio.wrap_future(await _run(self.sync.request, message, timeout))


class Host(_Closing[actors.Host]):
    """See `dlog.actors.Host`. Its handlers run in its own threads, not in the event loop."""


class Facts(_Wrapper[dlog.Facts]):
    """See `dlog.Facts`."""

    transact = _awaited(dlog.Facts.transact)
    entity = _awaited(dlog.Facts.entity)
    history = _awaited(dlog.Facts.history)


class Counter(_Wrapper[dlog.Counter]):
    """See `dlog.Counter`."""

    next = _awaited(dlog.Counter.next)
    take = _awaited(dlog.Counter.take)


class Lock(_Closing[dlog.Lock]):
    """See `dlog.Lock`."""

    @property
    def token(self) -> int:
        return self.sync.token

    @property
    def is_held(self) -> bool:
        return self.sync.is_held


class Leases(_Wrapper[dlog.Leases]):
    """See `dlog.Leases`. Each held lock has a thread that renews it."""

    acquire = _awaited(dlog.Leases.acquire)
    renew = _awaited(dlog.Leases.renew)
    release = _awaited(dlog.Leases.release)
    describe = _awaited(dlog.Leases.describe)
    lock = _wrapped(dlog.Leases.lock, Lock, on_loop)
    campaign = _wrapped(dlog.Leases.campaign, Lock, on_loop)


class Admin(_Closing[dlog.Admin]):
    """See `dlog.Admin`."""

    topics = _threaded(dlog.Admin.topics)
    create_topic = _threaded(dlog.Admin.create_topic)
    delete_topic = _threaded(dlog.Admin.delete_topic)
    partitions = _threaded(dlog.Admin.partitions)
    add_partitions = _threaded(dlog.Admin.add_partitions)
    settings = _threaded(dlog.Admin.settings)
    alter_settings = _threaded(dlog.Admin.alter_settings)
    offsets = _threaded(dlog.Admin.offsets)
    groups = _threaded(dlog.Admin.groups)
    group_offsets = _threaded(dlog.Admin.group_offsets)
    delete_group = _threaded(dlog.Admin.delete_group)
    create_user = _threaded(dlog.Admin.create_user)
    delete_user = _threaded(dlog.Admin.delete_user)


class Client(_Closing[dlog.Client]):
    """See `dlog.Client`."""

    produce = _threaded(dlog.Client.produce)
    produce_transactional = _threaded(dlog.Client.produce_transactional)
    producer = _wrapped(dlog.Client.producer, Producer)
    transactional_producer = _wrapped(dlog.Client.transactional_producer, TransactionalProducer)
    consume = _iterated(dlog.Client.consume)
    consume_from_timestamp = _threaded(dlog.Client.consume_from_timestamp)
    consumer = _wrapped(dlog.Client.consumer, Consumer)
    table = _wrapped(dlog.Client.table, Table)
    facts = _wrapped(dlog.Client.facts, Facts, on_loop)
    transact = _awaited(dlog.Client.transact)
    entity_at = _awaited(dlog.Client.entity_at)
    history = _awaited(dlog.Client.history)
    dataset = _threaded(dlog.Client.dataset)  # The dataset's own methods block, but its stores are asynchronous.
    host = _wrapped(dlog.Client.host, Host)
    counter = _wrapped(dlog.Client.counter, Counter, on_loop)
    snowflake_ids = _awaited(dlog.Client.snowflake_ids)
    timestamps = _awaited(dlog.Client.timestamps)
    leases = _wrapped(dlog.Client.leases, Leases, on_loop)
    execute = _wrapped(dlog.Client.execute, Result, on_loop)
    query_sql = _wrapped(dlog.Client.query_sql, Result, on_loop)
    query_cypher = _wrapped(dlog.Client.query_cypher, Result, on_loop)
    query_sparql = _wrapped(dlog.Client.query_sparql, Result, on_loop)
    stream_sql = _wrapped(dlog.Client.stream_sql, Subscription)
    scan = _threaded(dlog.Client.scan)
    log_keys = _threaded(dlog.Client.log_keys)
    prove = _threaded(dlog.Client.prove)
    verify_record = _threaded(dlog.Client.verify_record)
    verify_log = _threaded(dlog.Client.verify_log)
    write_with_proof = _threaded(dlog.Client.write_with_proof)
    notarize = _threaded(dlog.Client.notarize)

    async def write(self, topic: str, frame: _frames.Frame | Result, *, key: _frames.Columns = None) -> int:
        return await on_loop(self.sync.write, topic, _blocking(frame), key=key)

    def actor(self, type: str, key: str, *, max_lag: int | None = None, reply_to: str | None = None) -> ActorRef:
        return ActorRef(self.sync.actor(type, key, max_lag=max_lag, reply_to=reply_to))

    @property
    def admin(self) -> Admin:
        return Admin(self.sync.admin)

    @contextlib.asynccontextmanager
    async def transaction(self) -> AsyncIterator[TransactionalProducer]:
        async with _entered_in_thread(self.sync.transaction()) as producer:
            yield TransactionalProducer(producer)

    @contextlib.asynccontextmanager
    async def sql_transaction(self, *, isolation: _sql.Isolation = "repeatable read") -> AsyncIterator[SqlTransaction]:
        manager = self.sync.sql_transaction(isolation=isolation)
        transaction = SqlTransaction(await on_loop(manager.__enter__))
        try:
            yield transaction
            await transaction._turn.acquire()  # The statements of other tasks precede the commit.
        except BaseException as error:
            await on_loop(manager.__exit__, type(error), error, error.__traceback__)
            raise
        try:
            await on_loop(manager.__exit__, None, None, None)
        finally:
            transaction._turn.release()

    async def run_sql_transaction[T](
        self,
        function: Callable[[SqlTransaction], Awaitable[T]],
        *,
        isolation: _sql.Isolation = "repeatable read",
        timeout: float | None = None,
    ) -> T:
        retries = _sql.Retries(self.sync._config.timeout if timeout is None else timeout)
        while True:
            try:
                async with self.sql_transaction(isolation=isolation) as transaction:
                    return await function(transaction)
            except dlog.ConflictError as error:
                await asyncio.sleep(retries.pause_after(error))


def _connector[**P](function: Callable[P, dlog.Client]) -> Callable[P, Coroutine[Any, Any, Client]]:
    @functools.wraps(function)
    async def call(*args: P.args, **kwargs: P.kwargs) -> Client:
        return Client(await _run(function, *args, **kwargs))

    return call


connect = _connector(dlog.connect)
