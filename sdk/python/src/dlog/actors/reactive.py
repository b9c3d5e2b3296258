"""Publishers and subscribers with backpressure. Rule numbers refer to the Reactive Streams specification 1.0.4."""

import contextlib
import itertools
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from typing import Any, Literal, Protocol

from .._client import Client
from .._consumer import Consumer, Record
from .._encoding import Key, Value
from .._resource import WAKE_INTERVAL_S
from ..errors import ConflictError, UsageError
from ._format import Message, check_name, encode_actor_key, encode_message, logger
from ._topics import mailbox_lag

_BATCH_MAX = 500
_PREFETCH_KIB = 4096
# Pausing discards the prefetched records, so a short gap between two requests must not cause it.
_PAUSE_AFTER_S = 0.5


class Subscription(Protocol):
    """The link from one subscriber to its publisher. Any thread may call it, and no call blocks or raises."""

    def request(self, n: int) -> None:
        """Allows `n` more items. A number below 1 ends the subscription with a UsageError (§3.9)."""

    def cancel(self) -> None:
        """Ends the subscription without a final signal. Further calls do nothing."""

    def acknowledge(self, items: Sequence[Any]) -> None:
        """Marks `items` and all earlier ones as processed. This is an addition to the specification."""


class Subscriber[T](Protocol):
    """Receives `on_subscribe`, the items that it has requested, and at most one final signal, one call at a time."""

    def on_subscribe(self, subscription: Subscription) -> None: ...
    def on_next(self, item: T) -> None: ...
    def on_error(self, error: Exception) -> None: ...
    def on_complete(self) -> None: ...


class Publisher[T](Protocol):
    """A source of items. Each subscription has its own thread, which makes all calls to the subscriber."""

    def subscribe(self, subscriber: Subscriber[T]) -> None: ...


class _Emitter[T](ABC):
    """A subscription. Signals come only from its thread, so they are serial (§1.3) and never recursive (§3.3)."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._demand = 0
        self._is_cancelled = False
        self._misuse: UsageError | None = None

    def request(self, n: int) -> None:
        with self._changed:
            if isinstance(n, int) and n > 0:
                self._demand += n
            else:
                self._misuse = UsageError(f"request() needs a positive integer, not {n!r} (Reactive Streams §3.9)")
            self._changed.notify()

    def cancel(self) -> None:
        with self._changed:
            self._is_cancelled = True
            self._changed.notify()

    def acknowledge(self, items: Sequence[Any]) -> None:
        return

    @abstractmethod
    def _take(self, limit: int) -> list[T] | None:
        """Returns up to `limit` items, or None at the end. It is also called, with 0, while there is no demand."""

    def _close(self) -> None:
        return

    def start(self, subscriber: Subscriber[T]) -> None:
        if subscriber is None:
            raise UsageError("subscribe() needs a subscriber, not None (Reactive Streams §1.9)")
        threading.Thread(target=self._run, args=(subscriber,), name="dlog-publisher", daemon=True).start()

    def _run(self, subscriber: Subscriber[T]) -> None:
        try:
            with contextlib.ExitStack() as stack:
                stack.callback(self._close)
                subscriber.on_subscribe(self)
                self._emit(subscriber)
        except Exception:
            # A subscriber that raises has cancelled, and receives no further signal (§2.13).
            logger.exception("the subscription of %r has ended with an error", subscriber)

    def _emit(self, subscriber: Subscriber[T]) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._demand or self._is_cancelled or self._misuse, WAKE_INTERVAL_S)
                limit = min(self._demand, _BATCH_MAX)
            if self._is_cancelled:
                return
            try:
                if self._misuse:
                    raise self._misuse
                items = self._take(limit)
            except Exception as error:
                subscriber.on_error(error)
                return
            if items is None:
                subscriber.on_complete()
                return
            with self._changed:
                self._demand -= len(items)
            for item in items:
                if not self._is_cancelled:
                    subscriber.on_next(item)


class _IterableEmitter[T](_Emitter[T]):
    def __init__(self, items: Iterable[T]) -> None:
        super().__init__()
        self._items = itertools.chain(items)  # A failure of iter() must reach on_error, so it is deferred.

    def _take(self, limit: int) -> list[T] | None:
        # The iterator may block or fail, so an item is never held back for a batch.
        return (list(itertools.islice(self._items, 1)) or None) if limit else []


class IterablePublisher[T]:
    """Publishes an iterable, such as `client.consume(topic)` or a query's rows, and advances it only on demand."""

    def __init__(self, items: Iterable[T]) -> None:
        self._items = items

    def subscribe(self, subscriber: Subscriber[T]) -> None:
        _IterableEmitter(self._items).start(subscriber)


class _TopicEmitter(_Emitter[Record]):
    def __init__(self, connect: Callable[[], Consumer]) -> None:
        super().__init__()
        self._connect = connect
        self._consumer: Consumer | None = None
        self._acknowledged: dict[tuple[str | None, int | None], Record] = {}
        self._demanded_at = time.monotonic()
        self._paused: dict[tuple[str, int], Any] = {}

    def acknowledge(self, items: Sequence[Record]) -> None:
        with self._changed:
            self._acknowledged.update({(record.topic(), record.partition()): record for record in items})

    def _commit(self, consumer: Consumer) -> None:
        with self._changed:
            records, self._acknowledged = self._acknowledged, {}
        if consumer._group:
            # After a rebalance, the partition's next owner repeats the records whose commit was rejected.
            with contextlib.suppress(ConflictError):
                consumer.commit(records.values())

    def _take(self, limit: int) -> list[Record]:
        consumer = self._consumer = self._consumer or self._connect()
        with consumer._lock:  # Closing the client must not free the handle during these calls.
            self._commit(consumer)
            return self._poll(consumer, limit)

    def _poll(self, consumer: Consumer, limit: int) -> list[Record]:
        if limit:
            self._demanded_at = time.monotonic()
            if self._paused:
                # A partition stays paused when it is revoked and assigned again, so revoked ones are resumed too.
                consumer.kafka.resume(list(self._paused.values()))
                self._paused.clear()
            return consumer.poll(WAKE_INTERVAL_S, limit)
        if time.monotonic() - self._demanded_at > _PAUSE_AFTER_S:
            assigned = consumer.kafka.assignment()
            consumer.kafka.pause(assigned)
            self._paused.update({(each.topic, each.partition): each for each in assigned})
            # Polling keeps the group membership. It can return a record of a partition that it has just been assigned.
            consumer.rewind(consumer.poll(0, 1))
        return []

    def _close(self) -> None:
        if self._consumer:
            with contextlib.suppress(UsageError), self._consumer:  # The client may have closed it.
                self._commit(self._consumer)


class TopicPublisher:
    """Publishes the committed records of topics, each partition in order. It never completes.

    Each subscriber gets its own consumer, which pauses fetching while there is no demand. With a `group`, the
    subscribers share the partitions, and `Subscription.acknowledge` commits offsets: delivery is at least once.
    A consumer error, or closing the client, ends the subscription with `on_error`.
    """

    def __init__(
        self,
        client: Client,
        topics: str | Sequence[str],
        *,
        group: str | None = None,
        start: Literal["beginning", "end"] = "beginning",
    ) -> None:
        settings = {"queued.max.messages.kbytes": _PREFETCH_KIB}
        self._connect = lambda: client.consumer(topics, group=group, start=start, settings=settings)

    def subscribe(self, subscriber: Subscriber[Record]) -> None:
        _TopicEmitter(self._connect).start(subscriber)


class _Sink[T](ABC):
    """A subscriber that writes in batches. Its thread requests more items only when earlier ones are durable."""

    def __init__(self, client: Client, window: int) -> None:
        if window < 1:
            raise UsageError(f"window and max_lag must be at least 1, not {window}")
        self._producer = client.producer({"allow.auto.create.topics": False})
        self._window = window
        self._subscription: Subscription | None = None
        self._changed = threading.Condition()
        self._pending: list[T] = []
        self._has_ended = False
        self._error: Exception | None = None
        self._outcome: Future[int] = Future()
        self._thread = threading.Thread(target=self._run, name="dlog-subscriber", daemon=True)

    @abstractmethod
    def _send(self, item: T) -> None: ...

    def _capacity(self) -> int:
        """Returns how many more items the destination accepts now."""
        return self._window

    def on_subscribe(self, subscription: Subscription) -> None:
        with self._changed:
            if self._subscription or self._has_ended:
                subscription.cancel()  # §2.5
                return
            self._subscription = subscription
            self._thread.start()

    def on_next(self, item: T) -> None:
        with self._changed:
            if not self._has_ended:
                self._pending.append(item)
                self._changed.notify()

    def on_error(self, error: Exception) -> None:
        self._end(error)

    def on_complete(self) -> None:
        self._end(None)

    def _end(self, error: Exception | None) -> None:
        with self._changed:
            if not self._has_ended:
                self._has_ended, self._error = True, error
                self._changed.notify()
                if self._subscription is None:
                    self._producer.close()
                    self._outcome.set_result(0)

    def _run(self) -> None:
        assert self._subscription
        try:
            with self._producer:
                written = self._drain(self._subscription)
        except Exception as error:
            self._end(error)
            self._subscription.cancel()
            self._outcome.set_exception(error)
        else:
            self._subscription.cancel()
            self._outcome.set_result(written)

    def _drain(self, subscription: Subscription) -> int:
        requested = written = 0
        while True:
            outstanding = requested - written
            # Half a window is requested at a time, because measuring the capacity costs requests to the node.
            may_request = not self._has_ended and outstanding <= self._window // 2
            if may_request and (more := min(self._window, self._capacity()) - outstanding) > 0:
                requested += more
                subscription.request(more)
            with self._changed:
                self._changed.wait_for(lambda: self._pending or self._has_ended, WAKE_INTERVAL_S)
                items, self._pending, has_ended = self._pending, [], self._has_ended
            if items:
                for item in items:
                    self._send(item)
                self._producer.flush()
                written += len(items)
                subscription.acknowledge(items)
            if has_ended:
                if self._error:
                    raise self._error
                return written

    def wait(self, timeout: float | None = None) -> int:
        """Waits for the end of the stream, and returns the number of items written.

        Raises the publisher's error, the error of a write, or TimeoutError after `timeout` seconds.
        """
        return self._outcome.result(timeout)

    def close(self) -> int:
        """Writes the items that have arrived, cancels the subscription, and returns like `wait`."""
        self._end(None)
        return self.wait()


class TopicSubscriber[T](_Sink[T]):
    """Writes each item to an existing topic as the record `(key, value)` that `convert` returns, in order.

    At most `window` items are requested and not yet acknowledged by the node. A failure cancels the subscription,
    and `wait` raises it.
    """

    def __init__(
        self, client: Client, topic: str, convert: Callable[[T], tuple[Key | bytes | None, Value]], *, window: int = 500
    ) -> None:
        super().__init__(client, window)
        self._topic, self._convert = topic, convert

    def _send(self, item: T) -> None:
        key, value = self._convert(item)
        self._producer.send(self._topic, value, key)


class MailboxSubscriber[T](_Sink[T]):
    """Sends each item to an actor of `type`, as the `(key, message)` that `convert` returns, in order.

    It requests only as many items as keep the lag of each shard within `max_lag`, apart from what other senders add.
    The shards of the `downstream` types count too. Raises NotFoundError if a type does not exist. A later failure
    cancels the subscription, and `wait` raises it.
    """

    def __init__(
        self,
        client: Client,
        type: str,
        convert: Callable[[T], tuple[str, Message]],
        *,
        max_lag: int = 1000,
        downstream: Sequence[str] = (),
    ) -> None:
        self._client, self._type, self._convert, self._max_lag = client, type, convert, max_lag
        self._types = [check_name(name) for name in (type, *downstream)]
        self._capacity()  # A missing type must fail here, where the caller sees it.
        super().__init__(client, min(max_lag, _BATCH_MAX))

    def _capacity(self) -> int:
        return self._max_lag - max(lag for name in self._types for lag in mailbox_lag(self._client, name).values())

    def _send(self, item: T) -> None:
        key, message = self._convert(item)
        self._producer.send(self._type, encode_message(message), encode_actor_key(key))
