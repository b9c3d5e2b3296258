"""SQL sessions over psycopg: deadlines, error translation, Arrow transfer and transactions."""

import asyncio
import contextlib
import contextvars
import functools
import io
import os
import re
import selectors
import socket
import threading
import time
from collections.abc import Callable, Generator, Iterator
from datetime import UTC, datetime
from typing import Any, Literal, get_args

import psycopg
import pyarrow as pa
from psycopg.abc import PQGen
from psycopg.generators import fetch_many, send
from psycopg.pq import ExecStatus, TransactionStatus
from psycopg.pq.abc import PGconn, PGresult
from psycopg.types.numeric import FloatDumper
from psycopg.waiting import wait_async

from . import _discovery, _waiting, errors
from ._columns import JSON_OIDS, SqlType, sql_types, with_all_offsets
from ._config import Address, Config
from ._encoding import require_aware
from ._frames import Columns, Frame, Target, encode
from ._lexer import single_query
from ._parameters import Parameters, adapt, register_adapters
from ._resource import WAKE_INTERVAL_S, Poolable, Resource
from ._result import Result

Isolation = Literal["read committed", "repeatable read", "serializable"]

# The transaction whose statement is running. A write's source inherits it, even in another thread.
_running: contextvars.ContextVar[SqlTransaction | None] = contextvars.ContextVar("running", default=None)

# Such a statement, or one after it, can commit in a transaction block. A false match only makes an error more cautious.
_ENDS_TRANSACTION = re.compile(r"(?i)(^|;|\*/|--.*[\r\n])\s*(commit|end|rollback|abort)\b")

_EXCERPT = re.compile(r"\nLINE \d+: .*\n *\^")

# By SQLSTATE, or else by its class.
_CLASSES: dict[str, type[errors.Error]] = {
    "08": errors.UnavailableError,
    "08007": errors.OutcomeUnknownError,
    "28": errors.AuthenticationError,
    "40001": errors.ConflictError,
    "40003": errors.OutcomeUnknownError,
    "40P01": errors.ConflictError,
    "42501": errors.PermissionDeniedError,
    "42710": errors.AlreadyExistsError,
    "42P01": errors.NotFoundError,
    "42P07": errors.AlreadyExistsError,
    "53300": errors.UnavailableError,
    "55D03": errors.FencedError,
    "57": errors.UnavailableError,
    "57014": errors.RequestError,
}


def _without_nul(text: str) -> str:
    if "\0" in text:  # libpq would silently truncate the statement.
        raise errors.UsageError("SQL text cannot contain a NUL character")
    return text


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(value: str | datetime | None) -> str:
    if value is None:
        return "NULL"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return f"TIMESTAMPTZ '{require_aware(value).astimezone(UTC).isoformat(' ')}'"


def at_clause(at: datetime | None) -> str:
    return "" if at is None else f" AT (TIMESTAMP => {literal(require_aware(at))})"


def time_arguments(**times: datetime | None) -> str:
    return "".join(f", {name} => {literal(moment)}" for name, moment in times.items() if moment is not None)


def translate(error: psycopg.Error, *, commits: bool = False, is_internal: bool = False) -> errors.Error:
    """`commits` means that the statement may have taken effect if the connection was lost.

    `is_internal` means that the caller did not write the statement, so the message must not quote it.
    """
    state, message = error.sqlstate, str(error).strip()
    if is_internal and error.diag.statement_position:
        message = _EXCERPT.sub("", message, count=1)
    if state:
        kind = _CLASSES.get(state) or _CLASSES.get(state[:2], errors.RequestError)
    else:
        kind = errors.UnavailableError if isinstance(error, psycopg.OperationalError) else errors.UsageError
    if kind is errors.UnavailableError and commits:
        return errors.OutcomeUnknownError(
            f"the statement was not acknowledged and may have been committed: {message}", state
        )
    return kind(message, state)


def open_connection[Connection: psycopg.Connection[Any]](
    kind: type[Connection], config: Config, **options: Any
) -> Connection:
    if config.record_time:
        options["options"] = f"{options.get('options') or ''} -c time_travel_by=record_time"
    return _discovery.using(config, "postgres", lambda addresses: _open_any(kind, config, addresses, options))


def _open_any[Connection: psycopg.Connection[Any]](
    kind: type[Connection], config: Config, addresses: list[Address], options: dict[str, Any]
) -> Connection:
    connection = _connect(kind, config, addresses, options)
    reached = Address(connection.info.host, connection.info.port)
    try:
        _discovery.check_cluster(config, "postgres", reached, connection.info.parameter_status("dlog_cluster_id"))
    except errors.UnavailableError:
        connection.close()
        others = [address for address in addresses if address != reached]
        if not 0 < len(others) < len(addresses):
            raise
        return _open_any(kind, config, others, options)
    return connection


def _connect[Connection: psycopg.Connection[Any]](
    kind: type[Connection], config: Config, addresses: list[Address], options: dict[str, Any]
) -> Connection:
    options = {**config.libpq(addresses), **options}
    try:
        if _waiting.is_on_loop():
            opened = _waiting.wait(psycopg.AsyncConnection.connect(**options))
            connection = kind(vars(opened).pop("pgconn"))
        else:
            connection = kind.connect(**options)
    except psycopg.Error as error:
        # libpq reports no SQLSTATE for a failed connection attempt.
        message = f"cannot connect to the PostgreSQL listener: {error}"
        if "password" in message or "authentication" in message:
            raise errors.AuthenticationError(message) from error
        if "certificate" in message or "support SSL" in message:
            raise errors.TlsError(message) from error
        raise errors.UnavailableError(message) from error
    connection.autocommit, connection.prepare_threshold = True, None
    return connection


class _InterruptedError(Exception):
    """Not a TimeoutError, which psycopg would take for an error of the socket."""


class _GuardedConnection(psycopg.Connection[Any]):
    """Bounds each wait for the server. statement_timeout cannot do that if the node itself is frozen."""

    timeout = float("inf")
    interrupted = False
    is_awaited = False

    def close(self) -> None:
        """The node cancels a statement when its client disconnects, but not after libpq's Terminate message."""
        if self.info.transaction_status == TransactionStatus.ACTIVE:
            with contextlib.suppress(OSError), socket.socket(fileno=socket.dup(self.fileno())) as duplicate:
                duplicate.shutdown(socket.SHUT_RDWR)
        super().close()

    def wait[T](self, gen: PQGen[T], *args: Any, **kwargs: Any) -> T:
        try:
            if _waiting.is_on_loop():
                return _waiting.wait(self._wait_async(self._guard(gen)))
            return super().wait(self._guard(gen), *args, **kwargs)
        except _InterruptedError as error:
            self.close()
            raise psycopg.OperationalError(str(error)) from None

    async def _wait_async[T](self, operation: PQGen[T]) -> T:
        self.is_awaited = True
        try:
            return await wait_async(operation, self.pgconn.socket, WAKE_INTERVAL_S)
        except asyncio.CancelledError:
            self.interrupted = True
            raise
        finally:
            self.is_awaited = False
            if self.interrupted:
                self.close()

    def _guard[T](self, operation: PQGen[T]) -> PQGen[T]:
        deadline = time.monotonic() + self.timeout
        cancelled = _waiting.cancellation.get()
        try:
            state = next(operation)
            while True:
                # psycopg resumes the generator ten times a second, even if the socket is not ready.
                state = operation.send((yield state))
                if self.interrupted or (cancelled and cancelled.is_set()):
                    raise _InterruptedError("the statement was interrupted by the client")
                if time.monotonic() > deadline:
                    raise _InterruptedError(f"no response within the timeout of {self.timeout:g} s")
        except StopIteration as end:
            result: T = end.value
            return result


def _describe(pgconn: PGconn, query: str) -> PQGen[PGresult]:
    """Parses and describes a query in one round trip, without running it."""
    pgconn.enter_pipeline_mode()
    pgconn.send_prepare(b"", query.encode())
    pgconn.send_describe_prepared(b"")
    pgconn.pipeline_sync()
    yield from send(pgconn)
    results: list[PGresult] = []
    for _ in ("prepare", "describe", "sync"):
        results += yield from fetch_many(pgconn)
    pgconn.exit_pipeline_mode()
    for result in results:
        if result.status == ExecStatus.FATAL_ERROR:
            error = psycopg.errors.error_from_result(result)
            raise error if error.sqlstate else psycopg.OperationalError(str(error))
    return results[1]


class _TypedFloatDumper(FloatDumper):
    """A bare literal such as 0.1 would be a DECIMAL."""

    def quote(self, obj: float) -> bytes:
        return f"'{float(obj)!r}'::float8".encode()


class _ChunkFile(io.RawIOBase):
    """Presents the chunks of COPY TO STDOUT as a file for Arrow's reader."""

    def __init__(self, next_chunk: Callable[[], Any]) -> None:
        self._chunks = iter(next_chunk, b"")
        self._rest = memoryview(b"")

    def readable(self) -> bool:
        return True

    def read_buffer(self, size: int) -> pa.Buffer:
        """Arrow prefers this to `read`. Its memory pool has fewer page faults than large `bytes` objects."""
        buffer = pa.allocate_buffer(size)
        return buffer.slice(0, self.readinto(buffer))

    def readinto(self, buffer: Any) -> int:
        target, filled = memoryview(buffer).cast("B"), 0
        while filled < len(target):
            self._rest = self._rest or memoryview(next(self._chunks, b""))
            if not (count := min(len(self._rest), len(target) - filled)):
                break
            target[filled : filled + count] = self._rest[:count]
            self._rest, filled = self._rest[count:], filled + count
        return filled


class Session(Poolable):
    """One connection. Any thread may close it, which interrupts the running statement."""

    def __init__(self, parent: Resource, config: Config, *, read_only: bool = False, any_node: bool = False) -> None:
        """`any_node` tries the nodes in random order, because the first may accept connections but be isolated."""
        parent._check()
        self._config = config
        self._has_settings = False
        self._lock = threading.RLock()
        options = "-c default_transaction_read_only=on" if read_only else ""
        order = "random" if any_node else None
        self.connection = open_connection(_GuardedConnection, config, options=options, load_balance_hosts=order)
        register_adapters(self.connection)
        try:
            super().__init__(parent)
        except errors.UsageError:  # Another thread has closed the parent meanwhile.
            self.connection.close()
            raise

    def _release(self) -> None:
        self.connection.interrupted = True
        if not self.connection.is_awaited:  # An event loop watches the socket, so its task must close it.
            with self._lock:
                self.connection.close()

    def _abandon(self) -> None:
        # The child's copy of the socket would keep the session and its locks alive after the parent has died.
        with contextlib.suppress(psycopg.Error, OSError), open(os.devnull, "rb") as null:
            os.dup2(null.fileno(), self.connection.fileno(), inheritable=False)

    @property
    def status(self) -> TransactionStatus:
        return self.connection.info.transaction_status

    def is_readable(self, timeout: float) -> bool:
        with selectors.DefaultSelector() as selector:
            selector.register(self.connection.fileno(), selectors.EVENT_READ)
            return bool(selector.select(timeout))

    def flush(self) -> None:
        self.connection.wait(send(self.connection.pgconn))

    def _is_reusable(self) -> bool:
        if self._closed or self._has_settings:
            return False
        with self._lock:
            # An idle connection becomes readable when the node closes it.
            return self.status == TransactionStatus.IDLE and not self.is_readable(0)

    @contextlib.contextmanager
    def using(
        self, *, commits: bool = False, is_internal: bool = False, timeout: float | None = None
    ) -> Iterator[None]:
        self._check()
        with self._lock:
            self.connection.timeout = timeout or self._config.query_timeout
            try:
                yield
            except psycopg.Error as error:
                raise translate(error, commits=commits, is_internal=is_internal) from error
            except (TypeError, UnicodeEncodeError) as error:
                raise errors.UsageError(f"invalid statement or parameters: {error}") from error

    def _note_settings(self, statement: str) -> None:
        """A changed setting must not reach the next borrower."""
        self._has_settings |= "set_config" in statement.lower()

    def bind(self, query: str, parameters: Parameters) -> str:
        """Inserts quoted parameters on the client, because psycopg's COPY and SUBSCRIBE accept none."""
        self._note_settings(query)
        cursor = psycopg.ClientCursor(self.connection)
        cursor.adapters.register_dumper(float, _TypedFloatDumper)
        return cursor.mogrify(
            single_query(_without_nul(query), parameters is not None), adapt(parameters, as_literals=True)
        )

    def execute(self, statement: str, parameters: Parameters = None) -> Result:
        autocommit = self.status == TransactionStatus.IDLE
        with self.using(commits=autocommit or bool(_ENDS_TRANSACTION.search(statement))):
            self._note_settings(statement)
            cursor = self.connection.execute(_without_nul(statement), adapt(parameters))
            tags = [each.statusmessage for each in cursor.results()]
            self._has_settings |= "SET" in tags
            if autocommit and (self.status != TransactionStatus.IDLE or set(tags) == {"SET"}):
                raise errors.UsageError("BEGIN and SET do not outlast execute(); use client.sql_transaction()")
            return Result._from_cursor(cursor)

    def look_up(self, query: str, *parameters: object) -> list[Any]:
        """Runs one of the client's own read-only queries, whose parameters are $1, $2 and so on."""
        with self.using(timeout=self._config.timeout):
            return psycopg.RawCursor(self.connection).execute(_without_nul(query), parameters).fetchall()

    def read_arrow(self, query: str, parameters: Parameters, types: list[SqlType]) -> Generator[pa.RecordBatch]:
        """Fills `types`, yields an empty batch that carries the schema, and then yields the result."""
        with self.using():
            query = self.bind(query, parameters)
            # This also reports most errors, with their position in the caller's own text.
            types += sql_types(self.connection.wait(_describe(self.connection.pgconn, query)))
        if not types:
            raise errors.RequestError("the statement returns no rows; run it with execute()")
        with contextlib.ExitStack() as stack:
            with self.using(is_internal=True):
                statement = f"COPY ({query}\n) TO STDOUT (FORMAT arrow)"
                file = _ChunkFile(stack.enter_context(self.connection.cursor().copy(statement)).read)
            try:
                with self.using(is_internal=True):
                    reader = pa.ipc.open_stream(file)
                if len(reader.schema) != len(types):
                    raise errors.ConflictError("the query's columns have just been altered; run it again", "40001")
                batch = pa.RecordBatch.from_pylist([], schema=reader.schema)
                while batch is not None:
                    yield with_all_offsets(batch)
                    with self.using(is_internal=True):
                        batch = next(reader, None)
                with self.using(is_internal=True):
                    file.read()  # Only the end of COPY confirms that the result is complete.
            finally:
                if self.status == TransactionStatus.ACTIVE:
                    self.close()

    def read_all(self, query: str, parameters: Parameters = None) -> Result:
        types: list[SqlType] = []
        result = Result(self.read_arrow(query, parameters, types), types)
        result.to_arrow()
        return result

    def _targets(self, topic: str) -> dict[str, Target]:
        # Selecting from a missing table would abort the transaction.
        if self.look_up("SELECT to_regclass($1) IS NULL", identifier(topic))[0][0]:
            return {}
        empty = self.read_all(f"SELECT * FROM {identifier(topic)} LIMIT 0")
        return {
            field.name.lower(): Target(field.type, pa.types.is_string(field.type) and sql_type.oid in JSON_OIDS)
            for field, sql_type in zip(empty.schema, empty._types, strict=True)
        }

    def write(self, topic: str, frame: Frame, key: Columns) -> int:
        if isinstance(frame, list | tuple) and not frame:  # It has no columns to create a table from.
            return 0
        names = [key] if isinstance(key, str) else key
        options = f", KEY ({', '.join(map(literal, names))})" if names else ""
        statement = _without_nul(f"COPY {identifier(topic)} FROM STDIN (FORMAT arrow, CREATE{options})")
        try:
            chunks = _waiting.blocking(encode, frame, functools.cache(lambda: self._targets(topic)))
            try:
                return self._copy_in(statement, iter(lambda: _waiting.blocking(next, chunks, b""), b""))
            finally:
                with contextlib.suppress(ValueError):  # The thread of a cancelled task may still be in the source.
                    chunks.close()
        except asyncio.CancelledError:
            self.close()  # That thread may also still use the connection.
            raise
        except errors.RequestError as error:
            # Such a hint names the options of `dlog topic import`.
            error.args = (re.sub(r"\nHINT: .* --[a-z].*", "", str(error)),)
            raise

    def _copy_in(self, statement: str, chunks: Iterator[bytes]) -> int:
        """The node commits only after the end of the data, so an earlier failure has no effect."""
        autocommit = self.status == TransactionStatus.IDLE
        stack = contextlib.ExitStack()
        with self.using(is_internal=True):
            cursor = self.connection.cursor()
            copy = stack.enter_context(cursor.copy(statement))
        try:
            for chunk in chunks:
                with self.using():
                    copy.write(chunk)
                    # libpq would otherwise buffer without limit if the node is slower than the source.
                    self.flush()
            self._check()
        except BaseException as error:
            if isinstance(error, asyncio.CancelledError):
                self.close()  # A cancelled task must not wait for the node.
            with self._lock, contextlib.suppress(psycopg.Error):
                stack.__exit__(type(error), error, error.__traceback__)
            raise
        with self.using(commits=autocommit, is_internal=True):
            stack.close()
        return cursor.rowcount

    @contextlib.contextmanager
    def transaction(self, isolation: Isolation) -> Iterator[SqlTransaction]:
        if not isinstance(isolation, str) or isolation.lower() not in get_args(Isolation):
            raise errors.UsageError(f"isolation must be one of {get_args(Isolation)}, not {isolation!r}")
        with self.using(timeout=self._config.timeout):
            self.connection.execute(f"BEGIN ISOLATION LEVEL {isolation}".encode())
        transaction = SqlTransaction(self)
        try:
            yield transaction
            with transaction._exclusive():
                transaction.close()
                if self.status != TransactionStatus.INTRANS:
                    raise errors.UsageError("cannot commit: a statement has failed or ended the transaction")
                with self.using(commits=True):
                    self.connection.execute("COMMIT")
        finally:
            transaction.close()
            if transaction._lock.locked():  # Another thread or task is in a statement.
                self.close()
            elif self.status != TransactionStatus.IDLE:
                with contextlib.suppress(errors.Error), self.using(timeout=self._config.timeout):
                    self.connection.execute("ROLLBACK")


class Retries:
    """Decides whether and when a transaction runs again."""

    def __init__(self, timeout: float) -> None:
        self._deadline = time.monotonic() + timeout
        self._pauses = _waiting.pauses()

    def pause_after(self, error: errors.ConflictError) -> float:
        """Raises `error` unless it is a serialization failure or a deadlock, and there is time left."""
        if error.code not in ("40001", "40P01") or (left := self._deadline - time.monotonic()) <= 0:
            raise error
        return min(left, next(self._pauses))


class SqlTransaction(Resource):
    """Statements that commit together."""

    def __init__(self, session: Session) -> None:
        super().__init__(session)
        self._session = session
        self._lock = threading.Lock()

    @contextlib.contextmanager
    def _exclusive(self) -> Iterator[Session]:
        """Runs one statement at a time. Another one would wait forever for psycopg's lock between two steps of COPY."""
        self._check()
        timeout = min(self._session._config.query_timeout, threading.TIMEOUT_MAX)
        if _running.get() is self or not self._lock.acquire(timeout=timeout):
            raise errors.UsageError("the transaction is running another statement; a write's source cannot use it")
        try:
            self._check()
            with _running.set(self):
                yield self._session
        finally:
            self._lock.release()

    def execute(self, statement: str, parameters: Parameters = None) -> Result:
        """Like `Client.execute`."""
        with self._exclusive() as session:
            return session.execute(statement, parameters)

    def query_sql(self, query: str, parameters: Parameters = None) -> Result:
        """Like `Client.query_sql`, but reads the whole result, so that the next statement can run."""
        with self._exclusive() as session:
            return session.read_all(query, parameters)

    def write(self, topic: str, frame: Frame, *, key: Columns = None) -> int:
        """Like `Client.write`. The rows, and a new table, become visible when the transaction commits."""
        with self._exclusive() as session:
            return session.write(topic, frame, key)
