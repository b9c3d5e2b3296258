"""Sends messages to actors from outside a handler, and matches replies to requests."""

import contextlib
import functools
import os
import threading
import time
from concurrent.futures import Future
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from confluent_kafka import KafkaError

from .. import errors
from .._consumer import Consumer
from .._encoding import partition_for
from .._kafka import translate, translating
from .._producer import Producer
from .._resource import WAKE_INTERVAL_S, Resource
from ._actor import reject_blocking_call
from ._cell import is_reply_topic
from ._format import (
    POSITION_HEADER,
    ActorError,
    MailboxFullError,
    Message,
    RejectedError,
    check_name,
    encode_actor_key,
    encode_message,
    logger,
    parse,
)
from ._topics import count_shards, mailbox_lag

if TYPE_CHECKING:
    from .._client import Client

_ACKNOWLEDGEMENT_WAIT_S = 0.005


@dataclass(slots=True)
class _Request:
    future: Future[Any]
    deadline: float
    position: bytes | None = None  # It is known once the broker has acknowledged the record.


class Caller(Resource):
    """The mailbox's lag and one reader of the replies, which a client's references to an actor type share."""

    def __init__(self, client: Client, name: str, reply_to: str) -> None:
        self._shards = count_shards(client, name)
        super().__init__(client)
        self._client = client
        self._name = name
        self._reply_to = reply_to
        self._headers = [] if reply_to == f"{name}.replies" else [("actor-reply-to", reply_to.encode())]
        self._lock = threading.Lock()
        self._lags: dict[int, int] = {}  # The last measurement, plus the messages that have been sent since.
        self._pending: dict[bytes, _Request] = {}
        self._producer: Producer | None = None

    def admit(self, key: bytes, max_lag: int, deadline: float) -> None:
        """Measures the lag only when this client's own messages may have reached the bound."""
        shard, delay, measured = partition_for(key, self._shards), 0.005, None
        while True:
            with self._lock:
                if (lag := self._lags.get(shard, max_lag)) < max_lag:
                    self._lags[shard] = lag + 1
                    return
            if measured is not None:
                if time.monotonic() >= deadline:
                    raise MailboxFullError(f"shard {shard} of {self._name!r} lags by {measured}; max_lag is {max_lag}")
                time.sleep(delay)
                delay = min(2 * delay, WAKE_INTERVAL_S)
            measured = mailbox_lag(self._client, self._name)[shard]
            with self._lock:
                self._lags[shard] = measured + self._lags.get(shard, lag) - lag

    def _connect(self) -> Producer:
        """Starts reading at the end of the reply topic before the first request is sent."""
        with self._lock, contextlib.ExitStack() as on_failure:
            if self._producer is None:
                config, topic = self._client._config, self._reply_to
                consumer = on_failure.enter_context(Consumer(self, config, None, {"auto.offset.reset": "earliest"}))
                consumer._assign(topic, self._client.admin.offsets(topic))
                settings = {"linger.ms": 0, "allow.auto.create.topics": False, "delivery.report.only.error": False}
                self._producer = Producer(self, config, settings)
                arguments = (consumer, self._producer)
                threading.Thread(target=self._listen, args=arguments, name="dlog-replies", daemon=True).start()
                on_failure.pop_all()
            return self._producer

    def request(self, key: bytes, value: bytes, deadline: float) -> Future[Any]:
        kafka: Any = (self._producer or self._connect()).kafka
        request = os.urandom(12).hex().encode()
        future: Future[Any] = Future()
        future.set_running_or_notify_cancel()  # A message cannot be recalled.
        self._pending[request] = _Request(future, deadline)
        report = functools.partial(self._report, request)
        headers = [("actor-request", request), *self._headers]
        try:
            with translating(f"send to {self._name!r}"):
                kafka.produce(self._name, value, key, on_delivery=report, headers=headers)
            self._check()
        except BaseException as error:
            self._pending.pop(request, None)
            if isinstance(error, BufferError):
                raise errors.UnavailableError("too many requests are waiting to be sent") from None
            raise
        return future

    def _report(self, request: bytes, error: KafkaError | None, record: Any) -> None:
        if error is not None:
            self._fail(request, translate(error, f"send to {self._name!r}", writes=True))
        elif entry := self._pending.get(request):
            entry.position = b"%d/%d" % (record.partition(), record.offset() or 0)

    def _fail(self, request: bytes, error: errors.Error) -> None:
        if entry := self._pending.pop(request, None):
            entry.future.set_exception(error)

    def _match(self, reply: Any) -> bool:
        """Completes the reply's request. Returns False if that is not yet acknowledged, so that it cannot tell.

        Any reader of the mailbox can copy a request id into a message of its own, but not the record's position.
        """
        request = reply.key() or b""
        if (entry := self._pending.get(request)) is None:
            return True
        is_own = (POSITION_HEADER, entry.position or b"") in (reply.headers() or ())
        if is_own and self._pending.pop(request, None) is not None:
            _resolve(entry.future, reply.value())
        return entry.position is not None

    def _listen(self, consumer: Consumer, producer: Producer) -> None:
        check_at, problem = 0.0, ""
        early: list[Any] = []
        while not self._closed:
            try:
                replies = consumer.poll(0 if early else WAKE_INTERVAL_S)
                producer.kafka.poll(_ACKNOWLEDGEMENT_WAIT_S if early and not replies else 0)
                early = [reply for reply in (*early, *replies) if not self._match(reply)]
            except Exception as error:
                if not self._closed:
                    logger.warning("cannot read the replies of %r: %s", self._name, error)
                    problem = f" ({error})"
                    time.sleep(WAKE_INTERVAL_S)
            if (now := time.monotonic()) >= check_at:
                check_at = now + WAKE_INTERVAL_S / 2
                for request in [key for key, entry in self._pending.copy().items() if entry.deadline <= now]:
                    message = f"no reply from {self._name!r} in time{problem}; the message may still take effect"
                    self._fail(request, errors.OutcomeUnknownError(f"{message}. Check that a host is running."))

    def _release(self) -> None:
        for request in self._pending.copy():
            self._fail(request, errors.OutcomeUnknownError("the client was closed before the reply arrived"))


def _resolve(future: Future[Any], value: bytes | None) -> None:
    try:
        reply = parse((value or b"").decode())
        if "ok" in reply:
            future.set_result(reply["ok"])
            return
        code, message = reply["error"]["code"], reply["error"]["message"]
        future.set_exception((RejectedError if code == "rejected" else ActorError)(message, code))
    except ValueError, KeyError, TypeError, RecursionError:
        future.set_exception(errors.OutcomeUnknownError(f"the reply is malformed: {value!r:.200}"))


class ActorRef:
    """The address of an actor, from `Client.actor`. It is thread-safe. A handler uses `self.context.tell` instead.

    Each `timeout` is in seconds, and defaults to the client's. With `max_lag`, each method raises MailboxFullError
    if the lag does not fall in that time.
    """

    def __init__(self, client: Client, type: str, key: str, max_lag: int | None, reply_to: str | None) -> None:
        if max_lag is not None and max_lag < 1:
            raise errors.UsageError(f"max_lag must be at least 1, not {max_lag}")
        self.type = check_name(type)
        self._reply_to = reply_to or f"{type}.replies"
        if not is_reply_topic(type, self._reply_to):
            raise errors.UsageError(f"reply_to must start with '{type}.replies.', but is {reply_to!r}")
        self.key = key
        self._key = encode_actor_key(key)
        self._client = client
        self._max_lag = max_lag

    def __repr__(self) -> str:
        return f"<dlog.actors.ActorRef {self.type}/{self.key}>"

    def _admit(self, method: str, timeout: float | None) -> tuple[Caller, float]:
        reject_blocking_call(method)
        client = self._client
        client._check()
        deadline = time.monotonic() + (client._config.timeout if timeout is None else timeout)
        if (caller := client._callers.get(self._reply_to)) is None:
            created = Caller(client, self.type, self._reply_to)
            if (caller := client._callers.setdefault(self._reply_to, created)) is not created:
                created.close()
        if self._max_lag is not None:
            caller.admit(self._key, self._max_lag, deadline)
        return caller, deadline

    def tell(self, message: Message, timeout: float | None = None) -> None:
        """Sends a message, and returns when the mailbox has it. `timeout` only limits the wait for `max_lag`."""
        value = encode_message(message)
        self._admit("tell", timeout)
        with self._client._table_writers.borrow() as writer:
            writer.write(self.type, value, self._key)

    def request(self, message: Message, timeout: float | None = None) -> Future[Any]:
        """Like `ask`, but returns at once. A client's requests to one actor are handled in the order of the calls.

        In asyncio, await `asyncio.wrap_future(ref.request(message))`. Callbacks of the future must not block.
        """
        return self._request("request", message, timeout)

    def _request(self, method: str, message: Message, timeout: float | None) -> Future[Any]:
        value = encode_message(message)
        caller, deadline = self._admit(method, timeout)
        return caller.request(self._key, value, deadline)

    def ask(self, message: Message, timeout: float | None = None) -> Any:
        """Sends a message, and returns the handler's result as parsed JSON once its effects are committed.

        Raises RejectedError if the handler rejected the message, ActorError if it became a dead letter, and
        OutcomeUnknownError after the timeout: the message may still take effect, so do not simply send it again.
        """
        return self._request("ask", message, timeout).result()
