"""One actor as a shard holds it in memory, and its conversion to and from a row of the state table."""

import base64
import collections
import re
from dataclasses import dataclass, field
from typing import Any

from .._encoding import to_json
from ._actor import HeaderList
from ._format import KEY_BYTES_MAX, TOPIC, expect, is_type_name, parse

QUEUE_LENGTH_MAX = 256
QUEUE_BYTES_MAX = 256 << 10
# One message alone in a queue may be larger, so that the shard can pass any that a default mailbox accepts.
ENTRY_BYTES_MAX = 1280 << 10

_REQUEST_ID = re.compile(r"[A-Za-z0-9-]{1,64}")
_HEADERS = {"actor-request": "request", "actor-reply-to": "reply_to", "actor-sender": "sender", "actor-origin": "id"}


@dataclass(slots=True)
class Envelope:
    """A message. `key` and `text` are only valid without a `fault`, which is a dead letter's code and text."""

    id: str
    raw_key: bytes | None
    value: bytes | None
    offset: int = -1
    key: str = ""
    text: str = ""
    request: str | None = None
    reply_to: str | None = None
    sender: str | None = None
    headers: HeaderList = field(default_factory=list)
    size: int = 0
    system: tuple[str, Any] | None = None
    fault: tuple[str, str] | None = None

    @property
    def owner(self) -> tuple[str, str]:
        """Identifies the message in its shard. Its id cannot, because any sender can set actor-origin."""
        return self.key, self.id if self.offset < 0 else str(self.offset)

    def all_headers(self) -> HeaderList:
        known = [(header, getattr(self, name)) for header, name in _HEADERS.items()]
        return [*self.headers, *((header, text.encode()) for header, text in known if text is not None)]

    def to_json(self) -> dict[str, Any]:
        headers = [[name, None if data is None else base64.b64encode(data).decode()] for name, data in self.headers]
        members = {"id": self.id, "message": self.text, "request": self.request, "reply_to": self.reply_to}
        entry = {name: each for name, each in (members | {"sender": self.sender, "headers": headers}).items() if each}
        return entry if self.offset < 0 else entry | {"offset": self.offset}


def internal_message(key: str, identity: str, text: str) -> Envelope:
    value = text.encode()
    return Envelope(identity, key.encode(), value, key=key, text=text, size=len(value) + len(identity))


def is_reply_topic(actor_type: str, topic: str) -> bool:
    return bool(TOPIC.fullmatch(topic)) and f"{topic}.".startswith(f"{actor_type}.replies.")


def open_envelope(actor_type: str, envelope: Envelope, headers: HeaderList | None) -> Envelope:
    """Validates a mailbox record. `headers` is None if the Kafka client could not decode them."""
    problem = "a header's name is not UTF-8" if headers is None else None
    envelope.size = len(envelope.value or b"") + len(envelope.id)
    for header, data in headers or ():
        envelope.size += len(header.encode()) + len(data or b"") + 8
        if header not in _HEADERS:
            # The broker acts on these headers, so it could reject a dead letter that has one.
            if not header.startswith("dlog-"):
                envelope.headers.append((header, data))
            continue
        try:
            text = (data or b"").decode()
            if not 0 < len(text) <= 4096 or (header == "actor-request" and not _REQUEST_ID.fullmatch(text)):
                raise ValueError(header)
            setattr(envelope, _HEADERS[header], text)
        except ValueError:
            problem = f"the header {header} is invalid"
    try:
        if problem:
            raise ValueError(problem)
        if not envelope.raw_key or len(envelope.raw_key) > KEY_BYTES_MAX or b"\0" in envelope.raw_key:
            raise ValueError(f"the key must have 1 to {KEY_BYTES_MAX} bytes, without NUL")
        envelope.key, envelope.text = envelope.raw_key.decode(), (envelope.value or b"").decode()
        message = parse(envelope.text)
        if type(message) is not dict or len(message) != 1:
            raise ValueError("the value must be a JSON object with one member, whose name is the message type")
        ((name, body),) = message.items()
        if name.startswith("$"):
            envelope.system = (name, expect(body, dict))
    except (ValueError, RecursionError) as error:
        envelope.fault = ("undecodable", str(error))
    if envelope.reply_to is not None and not is_reply_topic(actor_type, envelope.reply_to):
        envelope.fault = ("bad-reply-address", f"replies must go to {actor_type}.replies or {actor_type}.replies.*")
    return envelope


@dataclass(slots=True, eq=False)
class Cell:
    """An actor. `version` is the offset of its committed row, or -1. The middle fields are its `actor_runtime`."""

    key: str
    version: int = -1
    state: str | None = None

    timers: dict[str, tuple[int, str]] = field(default_factory=dict)
    queue: collections.deque[Envelope] = field(default_factory=collections.deque)
    attempts: int = 0
    retry_at: int = 0
    error: str = ""
    running: bool = False
    restarts: int = 0
    restart: str = ""
    stopped: bool = False
    supervisor: str = ""
    children: list[str] = field(default_factory=list)
    failures: list[int] = field(default_factory=list)

    unreadable: str | None = None
    queue_bytes: int = 0
    completed: int = 0
    used_at: int = 0
    wake_at: int | None = None
    was_timer: bool = False
    failing_ms: int = 0  # The time of the failed attempts and their backoff, since a success or an empty queue.

    def has_room(self, envelope: Envelope) -> bool:
        is_short = len(self.queue) < QUEUE_LENGTH_MAX and self.queue_bytes + envelope.size <= QUEUE_BYTES_MAX
        return is_short or not self.queue

    def due(self, now: int) -> int | None:
        """Returns the time of the next work, if there is any."""
        if self.queue:
            return now if self.stopped else self.retry_at or now
        # Attempts without a queue belong to a message that is too large for it, and is still in the mailbox.
        if self.stopped or self.attempts or self.running or not self.timers:
            return None
        return min(self.timers.values())[0]

    def row(self, initial: str, now: int, omitted: Envelope | None) -> bytes | None:
        """Returns the record's value, which is None if there is nothing to keep."""
        runtime = {name: value for name in _RUNTIME if (value := getattr(self, name))}
        if self.timers:
            runtime["timers"] = {name: {"due": due, "message": text} for name, (due, text) in self.timers.items()}
        if self.queue and (queue := [each.to_json() for each in self.queue if each is not omitted]):
            runtime["queue"] = queue
        if not runtime:
            return None if self.state is None else self.state.encode()
        due = "" if (time := self.due(now)) is None else f',"actor_due":{time}'
        return f'{(self.state or initial)[:-1]}{due},"actor_runtime":{to_json(runtime)}}}'.encode()


_RUNTIME = {
    "attempts": int,
    "retry_at": int,
    "error": str,
    "running": bool,
    "restarts": int,
    "restart": str,
    "stopped": bool,
    "supervisor": str,
    "children": list,
    "failures": list,
}


def load_cell(actor_type: str, key: str, version: int, row: str, error: str | None) -> Cell:
    """Any writer of the table can damage a row. Such a cell is `unreadable`, and must never be written."""
    try:
        if error:
            raise ValueError(error)
        members = {name: value for name, value in parse(row).items() if value is not None}
        to_json(members).encode()
        runtime = expect(members.pop("actor_runtime", {}), dict)
        members.pop("actor_id", None)
        members.pop("actor_due", None)
        members.setdefault("actor_version", 1)
        cell = Cell(key, version, to_json(members))
        for name in runtime.keys() & _RUNTIME.keys():
            setattr(cell, name, expect(runtime[name], _RUNTIME[name]))
        cell.failures = [expect(time, int) for time in cell.failures]
        for address in [*cell.children, *filter(None, [cell.supervisor])]:
            split_address(address)
        for name, timer in runtime.get("timers", {}).items():
            cell.timers[name] = (expect(timer["due"], int), expect(timer["message"], str))
        for entry in runtime.get("queue", ()):
            cell.queue.append(_queued_message(actor_type, key, entry))
        cell.queue_bytes = sum(each.size for each in cell.queue)
    except Exception as problem:
        return Cell(key, version, unreadable=f"the actor's row is invalid; repair or delete it: {problem}")
    return cell


def _queued_message(actor_type: str, key: str, entry: dict[str, Any]) -> Envelope:
    envelope = internal_message(key, expect(entry["id"], str), expect(entry["message"], str))
    envelope.offset = expect(entry.get("offset", -1), int)
    for name in entry.keys() & {"request", "reply_to", "sender"}:
        setattr(envelope, name, expect(entry[name], str))
    if envelope.reply_to is not None and not is_reply_topic(actor_type, envelope.reply_to):
        raise ValueError(f"{envelope.reply_to!r} is not a reply topic")
    for name, data in entry.get("headers", ()):
        envelope.headers.append((expect(name, str), None if data is None else base64.b64decode(data)))
        envelope.size += len(name) + len(data or "") + 8
    return envelope


def split_address(address: str) -> tuple[str, bytes]:
    actor_type, _, key = expect(address, str).partition("/")
    if not is_type_name(actor_type) or not 0 < len(key.encode()) <= KEY_BYTES_MAX or "\0" in key:
        raise ValueError(f"{address!r:.80} is not an actor's address")
    return actor_type, key.encode()
