"""SQL subscriptions, read through libpq's non-blocking interface so that a poll can time out.

The node ends each batch of changes with a progress row, which has a resume token. A batch is held back until that row
arrives, so a lost connection discards only changes that the caller has not seen.
"""

import threading
import time
from collections import deque
from concurrent.futures import Future, wait
from typing import Any, Literal, NamedTuple

import psycopg
from psycopg.adapt import Transformer
from psycopg.pq import ExecStatus
from psycopg.pq.abc import PGresult

from ._config import Config
from ._parameters import Parameters
from ._resource import WAKE_INTERVAL_S, Resource, Stream
from ._result import Row
from ._sql import Session, literal
from .errors import CannotResumeError, ConflictError, Error, UnavailableError, UsageError

# The node sends a progress row at least this often, unless a refresh is running.
_PROGRESS_INTERVAL_S = 5
_BACKOFF_S = 0.2


class Change(NamedTuple):
    """A change of a query's result. `key` identifies the row that it replaces or deletes.

    The last change of each batch has a `token`, which resumes after it.
    """

    kind: Literal["upsert", "delete"]
    key: str
    row: Row
    token: str | None = None


class Subscription(Stream[Change]):
    """The rows of a query, and then their changes.

    After a lost connection it continues on any node without a gap or a duplicate, or fails with CannotResumeError. It
    fails with UnavailableError if it cannot reconnect within the client's timeout.
    """

    def __init__(self, parent: Resource, config: Config, query: str, parameters: Parameters, token: str | None) -> None:
        if token is not None and not (isinstance(token, str) and token and "\0" not in token):
            raise UsageError(f"resume must be a token or None, not {token!r}")
        super().__init__(parent)
        self._config, self._timeout, self._token = config, config.timeout, token
        self._ready: deque[Change] = deque()
        self._failure: Error | None = None
        self._gives_up_at: float | None = None
        self._reconnection: Future[Session] | None = None
        try:
            self._session = Session(self, config, any_node=True)
            with self._session.using():
                self._query = self._session.bind(query, parameters)
            self._follow(self._subscribe(self._session))
            # The first token fixes the start, so that snapshot = false misses no write that follows this call.
            while self._token is None and self._failure is None:
                self._advance(WAKE_INTERVAL_S)
        except BaseException:
            self.close()
            raise

    @property
    def token(self) -> str | None:
        """Resumes after the changes returned so far, and advances while there are none. None within a batch."""
        return None if self._ready else self._token

    def _subscribe(self, session: Session) -> Session:
        option = f"resume = {literal(self._token)}" if self._token else "progress = true"
        with session.using():
            session.connection.pgconn.send_query(f"SUBSCRIBE WITH ({option}) {self._query}".encode())
            session.connection.pgconn.set_single_row_mode()
            session.flush()
        return session

    def _follow(self, session: Session) -> None:
        self._session, self._loader = session, Transformer(session.connection)
        self._batch: list[Change] = []
        self._is_accepting = False
        self._silence_max = self._config.query_timeout  # The first batch can take as long as the query.
        self._heard_at = time.monotonic()

    def _read(self, timeout: float, limit: int) -> list[Change]:
        if not self._ready and self._failure is None:
            self._advance(timeout)
        if self._failure:
            raise self._failure
        return [self._ready.popleft() for _ in range(min(limit, len(self._ready)))]

    def _advance(self, timeout: float) -> None:
        try:
            if self._reconnection is None:
                with self._session.using():
                    self._receive(timeout)
            elif wait([self._reconnection], timeout).done:
                done, self._reconnection = self._reconnection, None
                self._follow(done.result())
        except Error as error:
            self._session.close()
            self._recover(error)

    def _receive(self, timeout: float) -> None:
        if self._is_accepting:  # After Ctrl-C, for example, the batch may lack a row.
            raise UnavailableError("an exception has interrupted the subscription")
        pgconn, end = self._session.connection.pgconn, time.monotonic() + WAKE_INTERVAL_S
        while not self._ready:
            if pgconn.is_busy():
                pgconn.consume_input()
            if not pgconn.is_busy():
                self._is_accepting = True
                self._accept(pgconn.get_result())
                self._is_accepting = False
            elif not self._session.is_readable(timeout):
                if time.monotonic() - self._heard_at > self._silence_max:
                    raise UnavailableError(f"the node has sent nothing for {self._silence_max:g} s")
                return
            if time.monotonic() > end:
                return

    def _accept(self, result: PGresult | None) -> None:
        if result is not None and result.status == ExecStatus.FATAL_ERROR:
            error = psycopg.errors.error_from_result(result)
            if error.sqlstate == "72000":
                raise CannotResumeError(str(error).strip(), error.sqlstate) from error
            raise error if error.sqlstate else psycopg.OperationalError(str(error))
        if result is None or result.status != ExecStatus.SINGLE_TUPLE:
            raise UnavailableError("the node ended the subscription")
        self._heard_at = time.monotonic()
        self._loader.set_pgresult(result)
        values: tuple[Any, ...] = self._loader.load_row(0, tuple)
        if values[-2] != "progress":
            row = {(result.fname(index) or b"").decode(): value for index, value in enumerate(values[:-2])}
            self._batch.append(Change(values[-2], values[-1], row))
            return
        self._gives_up_at, self._silence_max = None, self._timeout + _PROGRESS_INTERVAL_S
        if self._batch:
            self._batch[-1] = self._batch[-1]._replace(token=values[-1])
        # One assignment, so that Ctrl-C cannot separate the token from its changes.
        self._ready, self._token, self._batch = deque(self._batch), values[-1], []

    def _recover(self, error: Error) -> None:
        self._gives_up_at = self._gives_up_at or time.monotonic() + self._timeout
        # Without a token, a new subscription with snapshot = false would begin later, and so leave a gap.
        is_transient = self._token and isinstance(error, UnavailableError | ConflictError)
        if not is_transient or time.monotonic() > self._gives_up_at:
            self._failure = error
            return
        # A thread connects, because a poll must not outlast its timeout, nor block an event loop.
        self._reconnection = Future()
        arguments = self._reconnection, self._gives_up_at
        threading.Thread(target=self._reconnect, args=arguments, name="dlog-resume", daemon=True).start()

    def _reconnect(self, outcome: Future[Session], deadline: float) -> None:
        while not outcome.done():
            time.sleep(_BACKOFF_S)
            try:
                outcome.set_result(self._subscribe(Session(self, self._config, any_node=True)))
            except BaseException as error:
                if not isinstance(error, UnavailableError) or time.monotonic() > deadline:
                    outcome.set_exception(error)
