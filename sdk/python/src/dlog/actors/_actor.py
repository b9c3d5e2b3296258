"""The classes that applications use to define an actor, and the execution of one handler."""

import dataclasses
import inspect
import math
import threading
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any, ClassVar, Literal, NamedTuple, dataclass_transform
from uuid import UUID

from .._encoding import Key, Value, encode_value, from_milliseconds, key_bytes, to_json, to_milliseconds
from .._producer import Headers, encode_headers
from ..errors import UsageError
from . import _format
from ._format import Message, RejectedError, check_name, converter, encode_actor_key, encode_message
from ._unknown import UnknownMembers

HeaderList = list[tuple[str, bytes | None]]

_COLUMN_TYPES = {
    bool: "BOOLEAN",
    int: "BIGINT",
    float: "DOUBLE",
    str: "TEXT",
    Decimal: "DECIMAL(38,9)",
    datetime: "TIMESTAMPTZ",
    date: "DATE",
    UUID: "UUID",
}
_running = threading.local()


@dataclass(frozen=True)
class Supervision:
    """How an actor type handles failures. Durations are in seconds.

    Attributes:
        strategy: The children that are restarted when one fails: only that one, all, or those spawned after it.
        intensity: With more failures of children than this in `period`, the supervisor gives up and escalates.
        period: See `intensity`.
        attempts: How often one of this type's messages is tried before it becomes a dead letter.
        backoff: The delay before the second attempt. It doubles for each further one, up to `backoff_max`.
        backoff_max: See `backoff`.
        timeout: An attempt fails if its handler runs for longer.
        stall: Once an actor has only failed for this long, the messages that do not fit its queue become dead letters
            instead of delaying the shard's other actors. `math.inf` keeps them in order at any cost.
    """

    strategy: Literal["one_for_one", "one_for_all", "rest_for_one"] = "one_for_one"
    intensity: int = 10
    period: float = 60
    attempts: int = 3
    backoff: float = 0.1
    backoff_max: float = 30
    timeout: float = 30
    stall: float = 10

    def __post_init__(self) -> None:
        if self.strategy not in ("one_for_one", "one_for_all", "rest_for_one"):
            raise UsageError(f"strategy must be one_for_one, one_for_all or rest_for_one, not {self.strategy!r}")
        if self.attempts < 1 or not 0 <= self.intensity <= 1000:
            raise UsageError("attempts must be at least 1, and intensity between 0 and 1000")
        if not all(0 <= each < 1e9 for each in (self.period, self.backoff, self.backoff_max, self.timeout)):
            raise UsageError("period, backoff, backoff_max and timeout must be finite and not negative")
        if not self.stall > 0:
            raise UsageError(f"stall must be positive, not {self.stall}")


class Output(NamedTuple):
    """A record to write. A partition of -1 is chosen by the key; any other is taken modulo the topic's partitions."""

    topic: str
    partition: int
    key: bytes | None
    value: bytes | None
    headers: HeaderList | None
    is_message: bool = False


class Context:
    """The message that is being handled, and the handler's effects, which commit with the state or not at all.

    Attributes:
        type: The name of this actor's type.
        key: This actor's key.
        message_id: An id that is the same for each attempt. Pass it to other systems as an idempotency key.
        sender: The address "TYPE/KEY" of the sending actor, or None. Any writer of the mailbox can forge it.
        attempt: 1 for the first attempt. Attempts that a host's failure interrupted may not be counted.
    """

    def __init__(self, type: str, key: str, message_id: str, sender: str | None, attempt: int, now_ms: int) -> None:
        self.type = type
        self.key = key
        self.message_id = message_id
        self.sender = sender
        self.attempt = attempt
        self._now_ms = now_ms
        self._outputs: list[Output] = []
        self._timers: dict[str, tuple[int, str] | None] = {}
        self._children: list[str] = []
        self._is_deleted = False

    @property
    def address(self) -> str:
        """This actor's address, "TYPE/KEY"."""
        return f"{self.type}/{self.key}"

    @property
    def now(self) -> datetime:
        """The host's time when this attempt started."""
        return from_milliseconds(self._now_ms)

    def tell(self, type: str, key: str, message: Message) -> None:
        """Sends a message exactly once. Messages from one actor to another arrive in order."""
        headers: HeaderList = [("actor-sender", self.address.encode())]
        value = encode_message(message)
        self._outputs.append(Output(check_name(type), -1, encode_actor_key(key), value, headers, is_message=True))

    def emit(self, topic: str, value: Value, key: Key | bytes | None = None, *, headers: Headers | None = None) -> None:
        """Writes a record to an existing topic exactly once. A mapping is written as JSON."""
        if not _format.TOPIC.fullmatch(topic) or topic in (f"{self.type}_state", f"{self.type}_shards"):
            raise UsageError(f"cannot emit to {topic!r}: the name is invalid, or only the host writes to that topic")
        data, pairs = None if key is None else key_bytes(key), encode_headers(headers)
        if not all(isinstance(name, str) and name.isprintable() for name, _ in pairs):
            raise UsageError("a header's name must be printable text")
        self._outputs.append(Output(topic, -1, data, encode_value(value), pairs))

    def set_timer(self, name: str, when: float | timedelta | datetime, message: Message) -> None:
        """Sends this actor a message once, after a delay (a number is seconds) or at a time.

        It replaces a timer with the same name, and survives the host.
        """
        encode_actor_key(name)
        if isinstance(when, datetime):
            due = to_milliseconds(when)
        else:
            due = self._now_ms + math.ceil(1000 * (when.total_seconds() if isinstance(when, timedelta) else when))
        self._timers[name] = (min(max(due, 0), 1 << 53), encode_message(message).decode())

    def cancel_timer(self, name: str) -> None:
        """Cancels a timer, if it is set. Its message is not delivered, even if it is already due."""
        self._timers[name] = None

    def spawn(self, type: str, key: str, message: Message | None = None) -> None:
        """Makes an actor a supervised child of this one, unless it has a supervisor, and sends it `message`."""
        if (type, key) == (self.type, self.key):
            raise UsageError("an actor cannot supervise itself")
        self.tell(type, key, {"$Spawn": {}})
        self._children.append(f"{type}/{key}")
        if message is not None:
            self.tell(type, key, message)

    def delete(self) -> None:
        """Deletes this actor's state and timers after the handler. A later message finds the initial state."""
        self._is_deleted = True


def handler[Method: Callable[..., Any]](method: Method) -> Method:
    """Marks a method `(self, message: T)` as the handler of the dataclass T. Its result is the reply to `ask`.

    It may raise RejectedError. Any other exception fails the attempt. It can run more than once for one message, but
    only one run's state and effects are committed.
    """
    method._is_handler = True  # type: ignore[attr-defined]
    return method


@dataclass_transform(kw_only_default=True, field_specifiers=(field,))
class _Fields:
    def __init_subclass__(cls) -> None:
        if "__init__" in vars(cls):
            raise UsageError(
                f"{cls.__name__} cannot define __init__, because each message gets a new instance. "
                "Declare the state as fields with defaults, such as `balance: int = 0`"
            )
        declared = {name: each for name, each in vars(cls).items() if isinstance(each, dataclasses.Field)}
        dataclass(cls, kw_only=True)
        # The call removes the default factories from the class, where an explicit @dataclass would look for them.
        for name, each in declared.items():
            if each.default is dataclasses.MISSING:
                setattr(cls, name, each)


class Actor(_Fields):
    """The base class of actors. A subclass is a dataclass, whose fields are the state and the columns of TYPE_state.

    Each field needs a default. Each message gets a new instance, so setting another attribute is an error. Example:

        class Account(Actor, version=1, supervision=Supervision(attempts=5)):
            balance: int = 0

            @handler
            def deposit(self, message: Deposit) -> int:
                self.balance += message.amount
                return self.balance
    """

    _version: ClassVar[int] = 1
    _supervision: ClassVar[Supervision] = Supervision()

    def __init_subclass__(cls, version: int | None = None, supervision: Supervision | None = None) -> None:
        super().__init_subclass__()
        cls._version = version or cls._version
        cls._supervision = supervision or cls._supervision

    @property
    def context(self) -> Context:
        """The current message's metadata, and the methods that send messages and set timers."""
        context: Context | None = self.__dict__.get("_context")
        if context is None:
            raise UsageError("self.context exists only while a host runs a handler")
        return context

    def on_message(self, type: str, body: Any) -> Any:
        """Override this to handle the message types that have no handler. `body` is parsed JSON."""
        raise NotImplementedError

    def on_restart(self, error: str) -> None:
        """Runs before the next message after a restart, on the last committed state, and commits with that message."""

    @classmethod
    def upgrade(cls, version: int, fields: dict[str, Any]) -> dict[str, Any]:
        """Converts the JSON members of a row from `version` to `version + 1`. By default it changes nothing."""
        return fields


def reject_blocking_call(name: str) -> None:
    if getattr(_running, "is_handler", False):
        raise UsageError(
            f"a handler cannot call ActorRef.{name}: it would not commit with the state, and waiting can deadlock. "
            "Use self.context.tell(), and handle the response as another message"
        )


class Outcome(NamedTuple):
    """The result of an attempt. `code` is "ok", "rejected" or a dead letter's, and `text` the reply or the error."""

    code: str
    text: str
    state: str | None = None


class Behavior:
    """An actor class, checked and prepared for execution. State is the JSON text of a row without its runtime."""

    def __init__(self, kind: type[Actor]) -> None:
        if not (isinstance(kind, type) and issubclass(kind, Actor)):
            raise UsageError(f"expected a subclass of dlog.actors.Actor, not {kind!r}")
        self.supervision = kind._supervision
        self._kind = kind
        hints = _format.field_types(kind)
        for name in hints:
            if name.lower().startswith(("actor_", "_")) or hasattr(Actor, name):
                raise UsageError(f"{kind.__name__} cannot have a field {name!r}: the name is reserved")
        _check_class(kind)
        self.columns = {name: _column_type(_format.without_none(hint)) for name, hint in hints.items()}
        self._attributes = {*hints, "_context"}
        self._nullable = {name for name, hint in hints.items() if hint is Any or _format.without_none(hint) is not hint}
        self._decoders = {name: converter(hint, False) for name, hint in hints.items()}
        self._decoders |= {name: _column_decimal for name, column in self.columns.items() if "DECIMAL" in column}
        self._encoders = {name: converter(hint, True) for name, hint in hints.items()}
        self._handlers: dict[str, tuple[Callable[..., Any], _format.Convert]] = {}
        # A method that overrides a handler is a handler too.
        marked = {name for base in kind.__mro__ for name, each in vars(base).items() if hasattr(each, "_is_handler")}
        for name in sorted(marked):
            method = getattr(kind, name)
            parameters = list(inspect.signature(method).parameters)
            message = _format.annotations_of(method).get(parameters[1]) if len(parameters) == 2 else None
            is_dataclass = isinstance(message, type) and dataclasses.is_dataclass(message)
            _check_not_async(method)
            if message is None or not is_dataclass:
                raise UsageError(f"declare the handler as `def {name}(self, message: T)`, where T is a dataclass")
            if message.__name__ in self._handlers:
                raise UsageError(f"{kind.__name__} has two handlers for {message.__name__}")
            _format.check_fields(message, set())
            self._handlers[message.__name__] = (method, converter(message, False))
        try:
            self.initial = self._store(kind(), {}, UnknownMembers())
        except (TypeError, ValueError) as error:
            raise UsageError(f"each field of {kind.__name__} needs a default of its type: {error}") from error

    def _load(self, state: str, unknown: UnknownMembers) -> tuple[Actor, dict[str, Any]]:
        members = _format.parse(state)
        version = members.pop("actor_version", None) or 1
        if version > self._kind._version:
            raise ValueError(f"the state has version {version}, but this host only knows {self._kind._version}")
        for older in range(version, self._kind._version):
            members = self._kind.upgrade(older, members)
        # A missing member and null both mean None, or else the field's default.
        present = {name: members.get(name) for name in self._decoders}
        present = {name: value for name, value in present.items() if value is not None or name in self._nullable}
        return unknown.load(lambda: self._kind(**_format.convert_members(self._decoders, present))), members

    def _store(self, actor: Actor, members: dict[str, Any], unknown: UnknownMembers) -> str:
        _format.check_attributes(actor, self._attributes)
        members.update(_format.convert_members(self._encoders, {name: getattr(actor, name) for name in self.columns}))
        unknown.restore(actor, members)
        for name, column in self.columns.items():
            if (value := members[name]) is not None and not _fits(value, column):
                raise ValueError(f"{name}: {value!r:.60} does not fit a column of type {column}")
        members["actor_version"] = self._kind._version
        # In a JSON column, a null member would be JSON's null, for which IS NULL is false.
        state = to_json({name: value for name, value in members.items() if value is not None})
        if len(state.encode()) > _format.STATE_BYTES_MAX:
            raise ValueError(f"the state exceeds {_format.STATE_BYTES_MAX} bytes")
        if state.count("[") + state.count("{") > _format.DEPTH_MAX:
            _format.check_depth(members)
        return state

    def run(self, context: Context, state: str | None, value: str, restart: str | None) -> Outcome:
        """Runs one attempt on a copy of the state, and leaves its effects in `context`. It does not raise."""
        try:
            ((name, body),) = _format.parse_message(value).items()
            method, decode = self._handlers.get(name, (None, None))
            if decode is None and self._kind.on_message is Actor.on_message:
                return Outcome("unknown-message", f"{context.type} handles {sorted(self._handlers)}, not {name!r:.80}")
            message = decode(body) if decode else None
        except Exception as error:
            return Outcome("undecodable", f"the message does not fit its type: {error}")
        _running.is_handler = True
        try:
            unknown = UnknownMembers()
            actor, members = self._load(state or self.initial, unknown)
            actor.__dict__["_context"] = context
            if restart is not None:
                actor.on_restart(restart)
            reply = to_json(_format.plain(method(actor, message) if method else actor.on_message(name, body)))
            reply.encode()  # A lone surrogate must fail this attempt, not the shard.
            return Outcome("ok", reply, self._store(actor, members, unknown))
        except RejectedError as error:
            return Outcome("rejected", str(error))
        except BaseException as error:  # SystemExit would otherwise end the worker thread silently.
            _format.logger.warning("%s failed on message %s", context.address, context.message_id, exc_info=True)
            return Outcome("failed", "".join(traceback.format_exception_only(error)).strip())
        finally:
            _running.is_handler = False


def _check_class(kind: type[Actor]) -> None:
    _format.check_fields(kind, set())
    for method in (kind.on_message, kind.on_restart, kind.upgrade):
        _check_not_async(method)
    for base in kind.__mro__:
        for name, value in vars(base).items():
            is_declared = name in inspect.get_annotations(base) or name.isupper() or name.startswith("__")
            if isinstance(value, list | dict | set) and not is_declared:
                raise UsageError(
                    f"{kind.__name__}.{name} has no annotation, so all actors would share it and it would not be "
                    "stored. Declare a field with `field(default_factory=...)`, or a constant with ClassVar"
                )


def _check_not_async(method: Callable[..., Any]) -> None:
    if inspect.iscoroutinefunction(method):
        raise UsageError(f"{method.__qualname__} cannot be `async def`; it runs in a thread, and may block")


def _column_type(hint: Any) -> str:
    choices = _format.choice_types(hint)
    return _COLUMN_TYPES.get(choices.pop() if len(choices) == 1 else hint, "JSON")


def _column_decimal(value: Any) -> Decimal | None:
    """The column does not keep trailing zeros. Dropping them always makes a handler independent of eviction."""
    if value is None:
        return None
    text = format(converter(Decimal, False)(value), "f")
    return Decimal(text.rstrip("0") if "." in text else text)


def _fits(value: Any, column: str) -> bool:
    """A row is loaded through its columns, so a value that they would round or reject must not be written."""
    if column == "BIGINT":
        return bool(-(1 << 63) <= value < 1 << 63)
    if column.startswith("DECIMAL"):
        return bool(value.adjusted() < 29 and 10**9 % value.as_integer_ratio()[1] == 0)
    return True
