"""Lifetime of the objects that own connections: closing, pooling and fork safety."""

import atexit
import contextlib
import ctypes
import os
import threading
import time
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from typing import Self

from . import _waiting
from .errors import Error, ForkError, UsageError

# Blocking calls wake up at this interval to notice Ctrl-C, or a close() from another thread.
WAKE_INTERVAL_S = 0.1


class Resource:
    """A context manager that is also closed when its parent is."""

    def __init__(self, parent: Resource | None) -> None:
        self._closed = False
        self._forked = False
        self._parent = parent
        self._children: weakref.WeakSet[Resource] = weakref.WeakSet()
        with _registry_lock:
            if parent is not None:
                parent._check()
                parent._children.add(self)
            _registry.add(self)

    def _check(self) -> None:
        if self._forked:
            raise ForkError("this client was connected before a fork; call dlog.connect() in the child process")
        if self._closed:
            raise UsageError(f"this {type(self).__name__} is closed")

    def _release(self) -> None:
        """Frees what the subclass owns. It runs once, after the children are closed."""

    def _abandon(self) -> None:
        """Runs in a forked child instead of `_release`. It must not take locks or write to a connection."""

    def close(self) -> None:
        """Releases the connections. Further calls, and calls in a forked child, do nothing."""
        with _registry_lock:
            if self._closed:
                return
            self._closed = True
            children = list(self._children)
        with contextlib.ExitStack() as stack:
            stack.callback(self._release)
            for child in children:
                stack.callback(child.close)

    def __enter__(self) -> Self:
        self._check()
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            self.close()
        except Error as secondary:
            if error is None:
                raise
            error.add_note(f"Closing also failed: {secondary}")


_registry: weakref.WeakSet[Resource] = weakref.WeakSet()
_registry_lock = threading.RLock()


@atexit.register
def _close_at_exit() -> None:
    """Flushes producers and leaves groups while threads still run. Destructors would be too late for that."""
    with contextlib.ExitStack() as stack, _registry_lock:
        for resource in _registry:
            if resource._parent is None:
                stack.callback(resource.close)


def _abandon_after_fork() -> None:
    global _registry_lock
    _registry_lock = threading.RLock()
    for resource in _registry:
        resource._closed = resource._forked = True
        # Leak the object, even at interpreter exit. Destructors would wait for librdkafka threads that do not exist
        # in the child, and would write to sockets that the parent still uses.
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(resource))
        resource._abandon()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_abandon_after_fork)


class Poolable(Resource):
    def _is_reusable(self) -> bool:
        return not self._closed


class Pool[Member: Poolable]:
    """Lends each member to one caller at a time. It grows on demand, so borrowing cannot deadlock."""

    def __init__(self, owner: Resource, create: Callable[[], Member]) -> None:
        self._owner = owner
        self._create = create
        self._idle: list[Member] = []
        self._slots = _waiting.Slots()

    def _take(self) -> Member:
        self._owner._check()
        with contextlib.suppress(IndexError):
            while not (member := self._idle.pop())._is_reusable():
                member.close()
            return member
        return self._create()

    def clear(self) -> None:
        """Closes the members that are not borrowed."""
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()

    @contextlib.contextmanager
    def borrow(self) -> Iterator[Member]:
        with contextlib.ExitStack() as stack:
            if _waiting.is_on_loop():
                stack.callback(_waiting.wait(self._slots.acquire()))
            member = self._take()
            stack.callback(self._give_back, member)
            yield member

    def _give_back(self, member: Member) -> None:
        if len(self._idle) < _waiting.CONCURRENCY and member._is_reusable():
            self._idle.append(member)
        else:
            member.close()


class Stream[T](Resource, ABC):
    """An endless sequence. Iteration blocks for the next item, and ends when any thread closes the stream."""

    def __init__(self, parent: Resource) -> None:
        self._lock = threading.RLock()
        super().__init__(parent)

    @abstractmethod
    def _read(self, timeout: float, limit: int) -> list[T]:
        """Waits at most `timeout` seconds, with the lock held. It may return early without items."""

    def poll(self, timeout: float = 1.0, limit: int = 1000) -> list[T]:
        """Returns up to `limit` items as soon as there is one, or an empty list after `timeout` seconds."""
        if limit < 1:
            raise UsageError(f"limit must be at least 1, not {limit}")
        deadline = time.monotonic() + timeout
        while True:
            self._check()  # After a fork the lock may be held forever.
            with self._lock:
                self._check()
                items = self._read(max(0, min(timeout, WAKE_INTERVAL_S)), limit)
            if items or (timeout := deadline - time.monotonic()) <= 0:
                return items

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        try:
            return self.poll(float("inf"), 1)[0]
        except UsageError:
            if self._closed and not self._forked:
                raise StopIteration from None
            raise
