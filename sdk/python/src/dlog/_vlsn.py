"""Virtual log sequence numbers (VLSNs), which restore one writer's order across the partitions of a topic."""

import re
from collections.abc import Mapping
from typing import Any

from . import errors
from ._consumer import Record
from ._encoding import Key, Value, key_bytes, partition_for
from ._producer import Producer

_HEADER = "dlog-vlsn"
_VLSN = re.compile(rb"(\d{1,19}):(.*)", re.DOTALL)


class VlsnWriter:
    """Numbers its records in the header `dlog-vlsn`. It is not thread-safe.

    `name` must be new to the topic, unless `first` continues its numbers exactly: readers drop a number that they
    have seen.
    """

    def __init__(self, producer: Producer, topic: str, partitions: int, name: str, first: int = 0) -> None:
        if partitions < 1 or first < 0:
            raise errors.UsageError("a VLSN writer needs at least one partition, and a first number of at least 0")
        self._producer, self._topic, self._partitions, self._name, self._next = producer, topic, partitions, name, first

    def send(self, value: Value, key: Key | bytes | None = None) -> int:
        """Queues a record, and returns its number. Without a key, the partition is that modulo the partition count."""
        number, encoded = self._next, None if key is None else key_bytes(key)
        partition = number % self._partitions if encoded is None else partition_for(encoded, self._partitions)
        headers = {_HEADER: f"{number}:{self._name}".encode()}
        has_ranges = self._producer._has_ranges(self._topic)
        self._producer.send(self._topic, value, encoded, headers, None if has_ranges else partition)
        self._next += 1
        return number


class VlsnReader:
    """Restores each writer's order from the records of all partitions of one topic. It is not thread-safe.

    `resume` has the writers' next numbers, for a reader that does not start at the beginning. `pending_max` limits
    the records that are held back, and the writers. Commit offsets only while `pending` is 0.
    """

    def __init__(self, resume: Mapping[str, int] | None = None, pending_max: int = 100_000) -> None:
        self.pending = 0
        self._pending_max = pending_max
        self._next = {name.encode(): number for name, number in (resume or {}).items()}
        self._held: dict[bytes, dict[int, Record]] = {}

    def add(self, record: Record) -> list[Record]:
        """Returns the records that are now in order. One without a VLSN is returned at once; a duplicate is dropped.

        Raises `RequestError` for a malformed header, and with the code 54000 at `pending_max`.
        """
        pairs: Any = record.headers() or ()
        headers = dict(pairs)
        if _HEADER not in headers:
            return [record]
        if not (match := _VLSN.fullmatch(headers[_HEADER] or b"")):
            raise errors.RequestError(f"the header {_HEADER} is not NUMBER:WRITER", "22023")
        number, writer = int(match[1]), match[2]
        if writer not in self._next and len(self._next) >= self._pending_max:
            raise errors.RequestError("there are too many VLSN writers", "54000")
        expected, held = self._next.setdefault(writer, 0), self._held.setdefault(writer, {})
        if number < expected or number in held:
            return []
        if number > expected and self.pending >= self._pending_max:
            raise errors.RequestError(f"too many records wait, such as for VLSN {expected} of {writer!r}", "54000")
        held[number] = record
        ready: list[Record] = []
        while expected + len(ready) in held:
            ready.append(held.pop(expected + len(ready)))
        self._next[writer] += len(ready)
        self.pending += 1 - len(ready)
        return ready

    def skip_gaps(self) -> list[Record]:
        """Gives up on the missing records, and returns those that were held back."""
        ready = []
        for writer, held in self._held.items():
            for number in sorted(held):
                ready.append(held.pop(number))
                self._next[writer] = number + 1
        self.pending = 0
        return ready
