"""Very many locks, and very many waiters for one lock."""

import contextlib

import psycopg
import pytest
from isolation_specs import Session
from node import Node
from sql_clients import connect
from waiting import eventually

pytestmark = pytest.mark.full

ROWS = 1_000_000
USER_ROWS_MAX = 262_144
UNCOUNTED_ROWS = 128  # of each transaction
WAITERS = 200
ADMITTED_WAITERS_MIN = 128  # An engine may reject further ones with insufficient_resources.
# Far less than a million locks would take at one allocation each, with their keys and queues.
NODE_GROWTH_BYTES_MAX = 64 << 20


def test_a_transaction_locks_a_million_rows_in_bounded_memory():
    with Node() as node, connect(node) as holder, connect(node) as other:
        holder.execute("CREATE TABLE big (id INT PRIMARY KEY, value INT) WITH (partitions = 4)")
        for first in range(0, ROWS, 100_000):
            holder.execute(f"INSERT INTO big SELECT range, 0 FROM range({first}, {first + 100_000})")
        assert holder.execute("SELECT count(*) FROM big").fetchone() == (ROWS,)
        before = node.resident_bytes()
        with holder.transaction():
            assert holder.execute("SELECT id FROM big FOR UPDATE").rowcount == ROWS
            assert node.resident_bytes() - before < NODE_GROWTH_BYTES_MAX
            for row in (0, ROWS // 2, ROWS - 1):
                with pytest.raises(psycopg.errors.LockNotAvailable):
                    other.execute(f"SELECT id FROM big WHERE id = {row} FOR UPDATE NOWAIT")
            assert other.execute("SELECT value FROM big WHERE id = 7").fetchone() == (0,)
        assert other.execute("UPDATE big SET value = 1 WHERE id = 7").rowcount == 1
        assert other.execute("SELECT count(*), sum(value) FROM big").fetchone() == (ROWS, 1)


def test_200_sessions_wait_for_one_row_without_blocking_others():
    with Node() as node, connect(node) as holder, connect(node) as other, contextlib.ExitStack() as closing:
        holder.execute("CREATE TABLE counters (id INT PRIMARY KEY, count INT)")
        holder.execute("INSERT INTO counters VALUES (1, 0), (2, 0)")
        waiters = [closing.enter_context(contextlib.closing(Session(connect(node), other))) for _ in range(WAITERS)]
        with holder.transaction():
            holder.execute("UPDATE counters SET count = count + 1 WHERE id = 1")
            for waiter in waiters:
                waiter.send("UPDATE counters SET count = count + 1 WHERE id = 1 RETURNING count")

            def settled_count() -> int:
                query = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
                return sum(waiter.has_returned() for waiter in waiters) + other.execute(query).fetchone()[0]

            eventually(settled_count, "each session waits or is rejected", equals=WAITERS)
            waiting = [waiter for waiter in waiters if not waiter.has_returned()]
            assert {waiter.result for waiter in waiters if waiter not in waiting} <= {"error 53000"}
            assert len(waiting) >= ADMITTED_WAITERS_MIN
            # There are far more waiters than `sql.statements.max`.
            assert other.execute("UPDATE counters SET count = 1 WHERE id = 2").rowcount == 1
        eventually(lambda: sum(waiter.has_returned() for waiter in waiting), "all return", equals=len(waiting))
        assert {waiter.result for waiter in waiting} == {str(2 + number) for number in range(len(waiting))}
        assert other.execute("SELECT count FROM counters WHERE id = 1").fetchone() == (1 + len(waiting),)


def test_ordinary_writes_succeed_while_other_sessions_use_up_the_row_locks():
    with Node() as node, connect(node) as one, connect(node) as other, contextlib.ExitStack() as closing:
        one.execute("CREATE TABLE parents (id INT PRIMARY KEY, value INT)")
        one.execute("CREATE TABLE children (id INT PRIMARY KEY, parent INT REFERENCES parents)")
        one.execute("CREATE TABLE hoard (id INT PRIMARY KEY)")
        one.execute("INSERT INTO parents SELECT range, 0 FROM range(500)")
        one.execute("INSERT INTO hoard SELECT range FROM range(20000)")
        for counted in [19_000] * 13 + [USER_ROWS_MAX - 13 * 19_000]:
            holder = closing.enter_context(connect(node))
            holder.execute(f"BEGIN; SELECT id FROM hoard WHERE id < {counted + UNCOUNTED_ROWS} FOR SHARE")
        with pytest.raises(psycopg.errors.OutOfMemory):
            one.execute("SELECT id FROM parents FOR UPDATE SKIP LOCKED")
        assert one.execute("SELECT id FROM parents LIMIT 1 FOR UPDATE SKIP LOCKED").rowcount == 1
        assert one.execute("INSERT INTO children SELECT range, range FROM range(500)").rowcount == 500
        with one.transaction():
            one.execute("UPDATE parents SET value = 1 WHERE id = 1")
            assert other.execute("SELECT id FROM parents WHERE id = 2 FOR UPDATE NOWAIT").rowcount == 1
