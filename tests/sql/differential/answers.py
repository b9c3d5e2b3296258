"""Runs any statement on PostgreSQL and on DLog, and classifies the two answers as text.

Each server rolls back what the other one rejects, so both keep the same objects and rows, and one gap does not cause
differences in later statements. Rollbacks do not rewind cursors or sequences.
"""

import collections
import dataclasses
import decimal
import enum
import re
import select
from collections.abc import Iterator

import psycopg
from psycopg import pq
from waiting import eventually

LOST = "LOST"  # the SQLSTATE for a lost connection
QUERY_CANCELED = "57014"
NUMBER = re.compile(r"-?\d+(?:\.\d+)?(?:e[-+]?\d{1,5})?", re.I)


class Outcome(enum.Enum):
    """The values are in the order of severity."""

    AGREES = 0  # the same rows, the same command tag and count, or an error from both
    DIGITS = 1  # numbers that differ only in trailing zeros, or after the 12th significant digit
    ORDER = 2  # the same rows in another order under ORDER BY, which ties allow
    REJECTED = 3  # an error or a timeout only from DLog
    ACCEPTED = 4  # an error only from PostgreSQL
    DIFFERENT = 5
    INTERNAL = 6  # SQLSTATE XX000, or a lost connection

    @property
    def is_wrong(self) -> bool:
        return self.value > Outcome.REJECTED.value


@dataclasses.dataclass(frozen=True)
class Statement:
    sql: str
    parameters: tuple[str, ...] = ()  # as text, without types
    copy_data: bytes = b""

    def __str__(self) -> str:
        return f"{self.sql};" + (f" -- with {self.parameters}" if self.parameters else "")


@dataclasses.dataclass
class Answer:
    sqlstate: str = ""
    message: str = ""
    tag: str = ""
    rows: list[tuple[str | None, ...]] | None = None

    def summary(self, other: Answer) -> str:
        """Prefers the rows that the other answer lacks."""
        if self.sqlstate or self.rows is None:
            return f"{self.sqlstate} {self.message[:300]}" if self.sqlstate else self.tag
        own = collections.Counter(self.rows) - collections.Counter(other.rows or [])
        return f"{len(self.rows)} rows: {sorted(own, key=repr)[:3] or self.rows[:8]}"[:600]


def text_of(value: bytes | memoryview | None) -> str | None:
    return None if value is None else bytes(value).decode(errors="replace")


class Server:
    """One libpq session, which neither converts values nor interprets statements."""

    def __init__(self, address: str, timeout_s: int, settings: str = ""):
        self.address, self.timeout_s, self.settings = address, timeout_s, settings
        self.link: pq.abc.PGconn | None = None
        self.guard = ""
        self.connect()

    def connect(self) -> None:
        """Starts a new session. It waits for a server that is restarting."""
        self.close()
        self.link = eventually(lambda: pq.PGconn.connect(self.address.encode()),
                               until=lambda link: link.status == pq.ConnStatus.OK)  # fmt: skip
        self.link.notice_handler = lambda _: None
        self.expect(f"SET statement_timeout = '{self.timeout_s}s'; {self.settings}")

    def close(self) -> None:
        if self.link is not None:
            self.link.finish()

    @property
    def is_connected(self) -> bool:
        return self.link.status == pq.ConnStatus.OK

    @property
    def is_in_block(self) -> bool:
        return self.link.transaction_status in (pq.TransactionStatus.INTRANS, pq.TransactionStatus.INERROR)

    def expect(self, sql: str) -> None:
        answer = self.run(Statement(sql))
        assert not answer.sqlstate, (sql, answer)

    def run(self, statement: Statement) -> Answer:
        """Returns the last rows of the statements in the text, and their error."""
        answer = Answer()
        try:
            if statement.parameters:
                self.link.send_query_params(statement.sql.encode(), [each.encode() for each in statement.parameters])
            else:
                self.link.send_query(statement.sql.encode())
            for result in self._results():
                self._read(result, statement.copy_data, answer)
        except psycopg.OperationalError as error:
            return Answer(LOST, f"{answer.message} {error}")
        return answer

    def attempt(self, statement: Statement, may_undo: bool = False) -> Answer:
        """`settle` must follow. In a transaction block, the statement gets a savepoint."""
        self.guard = "SAVEPOINT attempt" if self.is_in_block else "BEGIN" if may_undo else ""
        if self.guard:
            self.run(Statement(self.guard))
        answer = self.run(statement)
        if self.guard != "BEGIN" or answer.sqlstate:
            return answer
        deferred = self.run(Statement("SET CONSTRAINTS ALL IMMEDIATE"))
        return deferred if deferred.sqlstate else answer

    def settle(self, keeps: bool) -> None:
        if self.guard == "BEGIN":
            self.run(Statement("COMMIT" if keeps else "ROLLBACK"))
        elif self.guard:
            self.run(Statement("RELEASE attempt" if keeps else "ROLLBACK TO attempt; RELEASE attempt"))

    def _results(self) -> Iterator[pq.abc.PGresult]:
        while True:
            while self.link.is_busy():
                if not select.select([self.link.socket], [], [], self.timeout_s * 3)[0]:
                    raise psycopg.OperationalError("statement_timeout did not end the statement")
                self.link.consume_input()
            if (result := self.link.get_result()) is None:
                return
            yield result

    def _read(self, result: pq.abc.PGresult, copy_data: bytes, answer: Answer) -> None:
        match result.status:
            case pq.ExecStatus.COPY_IN:
                self.link.put_copy_data(copy_data)
                self.link.put_copy_end()
            case pq.ExecStatus.COPY_OUT:
                answer.rows = []
                while (line := self.link.get_copy_data(0))[0] > 0:
                    answer.rows.append((text_of(line[1]),))
            case pq.ExecStatus.FATAL_ERROR:
                answer.sqlstate = text_of(result.error_field(pq.DiagnosticField.SQLSTATE)) or LOST
                answer.message = text_of(result.error_field(pq.DiagnosticField.MESSAGE_PRIMARY)) or ""
            case pq.ExecStatus.TUPLES_OK:
                answer.rows = [tuple(text_of(result.get_value(row, column)) for column in range(result.nfields))
                               for row in range(result.ntuples)]  # fmt: skip
            case _:
                answer.tag = text_of(result.command_status) or ""


def rounded(rows: list[tuple[str | None, ...]]) -> collections.Counter:
    def shorten(found: re.Match) -> str:
        number = decimal.Decimal(found[0])
        is_exact = number == number.to_integral() and "e" not in found[0]
        return str(number.normalize(decimal.Context(prec=9999 if is_exact else 12)))

    return collections.Counter(tuple(value and NUMBER.sub(shorten, value) for value in row) for row in rows)


def is_ordered(sql: str) -> bool:
    while (outer := re.sub(r"\([^()]*\)", "", sql)) != sql:
        sql = outer
    return re.search(r"\border\s+by\b", sql, re.I) is not None


def outcome_of(sql: str, wanted: Answer, found: Answer) -> Outcome:
    if found.sqlstate in ("XX000", LOST) and found.sqlstate != wanted.sqlstate:
        return Outcome.INTERNAL
    if wanted.sqlstate:
        return Outcome.AGREES if found.sqlstate else Outcome.ACCEPTED
    if found.sqlstate:
        return Outcome.REJECTED
    if wanted.rows is None or found.rows is None:
        has_count = re.match("INSERT|UPDATE|DELETE|MERGE|COPY|COMMIT|ROLLBACK", wanted.tag)
        is_same = wanted.rows == found.rows and (wanted.tag == found.tag or not has_count)
        return Outcome.AGREES if is_same else Outcome.DIFFERENT
    if collections.Counter(wanted.rows) == collections.Counter(found.rows):
        return Outcome.ORDER if wanted.rows != found.rows and is_ordered(sql) else Outcome.AGREES
    return Outcome.DIGITS if rounded(wanted.rows) == rounded(found.rows) else Outcome.DIFFERENT


def follow(postgres: Server, dlog: Server, statement: Statement, wanted: Answer) -> Answer:
    """Runs on DLog what PostgreSQL has attempted, and settles both. DLog gets a transaction block only if it must
    roll back, so that it takes its usual paths."""
    found = dlog.attempt(statement, may_undo=bool(wanted.sqlstate) and not statement.sql.lower().startswith("select"))
    for server in postgres, dlog:
        server.settle(not wanted.sqlstate and not found.sqlstate)
    if found.sqlstate == LOST or not dlog.is_connected:
        postgres.connect()
        dlog.connect()
    return found


def empty_database(postgres: psycopg.Connection, name: str) -> str:
    """Returns its address. Its strings sort by their bytes, as DLog's do."""
    postgres.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
    postgres.execute(f"CREATE DATABASE {name} TEMPLATE template0 ENCODING 'UTF8' LC_COLLATE 'C' LC_CTYPE 'C.UTF-8'")
    return psycopg.conninfo.make_conninfo(postgres.info.dsn, dbname=name)
