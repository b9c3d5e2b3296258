"""Lets one body of SQL code serve both the blocking client and asyncio, as SQLAlchemy does.

`on_loop` runs a function in a greenlet of the event loop's thread. Wherever that function would block, it calls
`wait`, which suspends the greenlet while its task awaits. So a statement that waits for the node occupies no thread.
Such a function must call blocking libraries, such as librdkafka, through `blocking`.
"""

import asyncio
import contextlib
import contextvars
import random
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import Future
from typing import Any

import greenlet

# This event is set when the task that has started the current thread is cancelled.
cancellation: contextvars.ContextVar[threading.Event | None] = contextvars.ContextVar("cancellation", default=None)

CONCURRENCY = 16
_SLOT_HOLD_MAX_S = 0.5
_PAUSE_MIN_S, _PAUSE_MAX_S = 0.004, 0.25


class _Call(greenlet.greenlet):
    pass


def is_on_loop() -> bool:
    return isinstance(greenlet.getcurrent(), _Call)


def wait[T](awaitable: Awaitable[T]) -> T:
    """Works like `await` in a function that `on_loop` runs."""
    call = greenlet.getcurrent()
    assert isinstance(call, _Call) and call.parent is not None
    result: T = call.parent.switch(awaitable)
    return result


async def on_loop[**P, T](function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    call = _Call(function)
    call.gr_context = contextvars.copy_context()
    step: Any = call.switch(*args, **kwargs)
    while not call.dead:
        try:
            outcome = await step
        except BaseException as error:
            step = call.throw(type(error), error, error.__traceback__)
        else:
            step = call.switch(outcome)
    result: T = step
    return result


async def in_thread[**P, T](function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    """Starts a thread. In a bounded executor, calls that wait could keep out the one that they wait for."""
    outcome, cancelled = Future[T](), threading.Event()
    outcome.set_running_or_notify_cancel()

    def call() -> None:
        cancellation.set(cancelled)
        try:
            outcome.set_result(function(*args, **kwargs))
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=call, name="dlog-aio", context=contextvars.copy_context()).start()
    try:
        return await asyncio.wrap_future(outcome)
    except asyncio.CancelledError:
        cancelled.set()
        raise


def blocking[**P, T](function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    return wait(in_thread(function, *args, **kwargs)) if is_on_loop() else function(*args, **kwargs)


def sleep(seconds: float) -> None:
    if is_on_loop():
        wait(asyncio.sleep(seconds))
    else:
        time.sleep(seconds)


def pauses() -> Iterator[float]:
    """Exponential backoff with jitter."""
    pause = _PAUSE_MIN_S
    while True:
        yield random.uniform(pause / 2, pause)
        pause = min(2 * pause, _PAUSE_MAX_S)


class Slots(threading.local):
    """Keeps a burst of tasks from opening a connection or a thread each.

    A slow call gives up its slot, because it may be waiting for a task that has none.
    """

    _loop: asyncio.AbstractEventLoop | None = None

    async def acquire(self) -> Callable[[], None]:
        """Returns the function that releases the slot, which any thread may call."""
        loop = asyncio.get_running_loop()
        if loop is not self._loop:
            self._loop, self._semaphore = loop, asyncio.Semaphore(CONCURRENCY)
        semaphore = self._semaphore
        await semaphore.acquire()

        def free() -> None:
            if not timer.cancelled():
                timer.cancel()
                semaphore.release()

        def release() -> None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(free)

        timer = loop.call_later(_SLOT_HOLD_MAX_S, free)
        return release
