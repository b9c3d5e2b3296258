"""SQL subscriptions, read through libpq's non-blocking interface so that a poll can time out."""

from typing import Any, Literal, NamedTuple

import psycopg
from psycopg.adapt import Transformer
from psycopg.pq import ExecStatus
from psycopg.pq.abc import PGresult

from ._config import Config
from ._resource import Resource, Stream
from ._result import Row
from ._sql import Parameters, Session
from .errors import Error, UnavailableError


class Change(NamedTuple):
    """A change of a query's result. `key` identifies the row that it replaces or deletes."""

    kind: Literal["upsert", "delete"]
    key: str
    row: Row


class Subscription(Stream[Change]):
    """The rows of a query, and then their changes. It fails with UnavailableError if the connection is lost."""

    def __init__(self, parent: Resource, config: Config, query: str, parameters: Parameters) -> None:
        super().__init__(parent)
        self._failure: Error | None = None
        self._session = Session(self, config)
        self._pgconn = self._session.connection.pgconn
        self._loader = Transformer(self._session.connection)
        try:
            with self._session.using():
                self._pgconn.send_query(f"SUBSCRIBE {self._session.bind(query, parameters)}".encode())
                self._pgconn.set_single_row_mode()
        except BaseException:
            self.close()
            raise

    def _read(self, timeout: float, limit: int) -> list[Change]:
        changes: list[Change] = []
        if self._failure is None:
            try:
                with self._session.using():
                    self._pgconn.flush()
                    if self._pgconn.is_busy():
                        self._pgconn.consume_input()
                    while len(changes) < limit and not self._pgconn.is_busy():
                        changes.append(self._decode(self._pgconn.get_result()))
                    if not changes and timeout > 0:
                        self._session.is_readable(timeout)
            except Error as error:
                self._failure = error
                self._session.close()
        if self._failure and not changes:
            raise self._failure
        return changes

    def _decode(self, result: PGresult | None) -> Change:
        if result is not None and result.status == ExecStatus.FATAL_ERROR:
            error = psycopg.errors.error_from_result(result)
            raise error if error.sqlstate else psycopg.OperationalError(str(error))
        if result is None or result.status != ExecStatus.SINGLE_TUPLE:
            raise UnavailableError("the node ended the subscription; call stream_sql() again")
        self._loader.set_pgresult(result)
        values: tuple[Any, ...] = self._loader.load_row(0, tuple)
        row = {(result.fname(index) or b"").decode(): value for index, value in enumerate(values[:-2])}
        return Change(values[-2], values[-1], row)
