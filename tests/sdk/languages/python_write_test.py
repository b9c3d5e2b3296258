"""client.write: sources, types, atomicity and memory."""

import asyncio
import itertools
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import dlog
import dlog.aio
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from waiting import PATIENCE_S

MOMENT = datetime(2026, 1, 2, 3, 4, 5, 6, UTC)
ROWS = [{"id": 1, "s": "a string that is too long for a view"}, {"id": 2, "s": None}]


def read(client, name):
    return client.query_sql(f'SELECT * FROM "{name}" ORDER BY 1').rows()


def stream(batches):
    return pa.RecordBatchReader.from_batches(pa.schema({"id": pa.int64()}), batches)


def test_each_source_creates_or_appends(client, name):
    assert (client.write(name, []), name in client.admin.topics()) == (0, False)
    assert client.write(name, pl.DataFrame(ROWS).clear()) == 0
    categories = pl.DataFrame(ROWS).cast({"s": pl.Categorical})
    sources = [ROWS, pd.DataFrame(ROWS), pl.DataFrame(ROWS), pl.LazyFrame(ROWS), pa.Table.from_pylist(ROWS)]
    sources += [pa.table(pl.DataFrame(ROWS)), pa.table(categories), pd.DataFrame(ROWS).astype({"s": "category"})]
    assert [client.write(name, source) for source in sources] == [2] * 8
    assert client.write(name, client.query_sql(f"SELECT * FROM {name}")) == 16
    assert client.write(f"{name}.copy", client.scan(name).filter(pl.col("id") > 0)) == 32
    assert read(client, f"{name}.copy") == ROWS[:1] * 16 + ROWS[1:] * 16


def test_a_list_has_the_columns_of_all_its_rows(client, name):
    client.write(name, [{"a": 1}, {"a": 2.5, "b": [MOMENT]}])
    assert read(client, name) == [{"a": 1, "b": None}, {"a": 2.5, "b": [MOMENT]}]


@pytest.mark.parametrize(
    ("index", "expected"),
    [
        (pd.Index([7]), {}),
        (pd.RangeIndex(1, name="id"), {"id": 0}),
        (pd.DatetimeIndex([MOMENT]), {"index": MOMENT}),
        (pd.MultiIndex.from_tuples([("a", 1)], names=["k", None]), {"k": "a", "level_1": 1}),
    ],
)
def test_a_pandas_index_is_written_unless_it_only_numbers_the_rows(client, name, index, expected):
    client.write(name, pd.DataFrame({"v": [float("nan")]}, index))
    assert read(client, name) == [expected | {"v": None}]


UNWRITABLE = {
    "expected a DataFrame": {"v": [1]},
    "must be a dictionary": [(1,)],
    "no columns": [{}],
    "not unique": [{"v": 1, "V": 2}],
    "reserved": [{"_Key": 1}],
    "mixes date and datetime": [{"v": MOMENT.date()}, {"v": datetime(2026, 1, 1, 12)}],
    "mixes datetime and datetime with": [{"v": [MOMENT, datetime(2026, 1, 1)]}],
    "container other than a list": [{"v": {1: {"a": 1}, 2: {"b": 2}}.values()}],
    "mixes documents and str": [{"v": {}}, {"v": "1"}],
    "declare the column as a STRUCT": [{"v": {"t": MOMENT}}],
    "convert column 'span'": [{"span": timedelta(365 * 300)}],
    "mixes bytes and str": pd.DataFrame({"v": ["a", b"b"]}),
    "mixes bool and number": [{"v": 1.5}, {"v": True}],
    "times of day": [{"v": MOMENT.timetz()}],
    "objects with nanoseconds": [{"v": pd.Timestamp(1)}],
    "convert column 'big'": [{"big": 2**53 + 1}, {"big": 0.5}],
    "convert column 'time'": pa.table({"time": pa.array([1], pa.time64("ns"))}),
    "convert the frame": pl.DataFrame({"v": [1]}, {"v": pl.Int128}),
    "unsupported type geoarrow": pa.table(
        [[b""]], pa.schema([pa.field("v", "binary", True, {"ARROW:extension:name": "geoarrow"})])
    ),
    "Python objects": pl.DataFrame({"v": [object()]}),
    "unsupported type extension<pandas.period": pd.DataFrame({"v": pd.period_range("2026", periods=1)}),
    "unsupported type decimal256": [{"v": Decimal(10**40)}],
    "unsupported type sparse_union": pa.table({"v": pa.UnionArray.from_sparse(pa.array([0], "i1"), [pa.array([1])])}),
}


@pytest.mark.parametrize("message", UNWRITABLE)
def test_a_frame_that_would_change_is_rejected(client, name, message):
    with pytest.raises(dlog.UsageError, match=message):
        client.write(name, UNWRITABLE[message])
    assert name not in client.admin.topics()


def test_a_rejected_row_writes_nothing(client, name):
    client.write(name, ROWS, key="id")
    assert client.table(name).get(1).value == ROWS[0]
    for frame, key, message in [
        ([{"id": 3}, {"id": 1}], None, "duplicate key"),
        ([{"id": 3}, {"id": 4.5}], None, "row 2, column id"),
        ([{"id": 3, "other": 1}], None, "other"),
        ([{"zip": 3, "city": "Oslo"}], None, 'no column "zip"'),
        ([{"id": 3, "s": ""}], ["id", "s"], "has the primary key"),
    ]:
        with pytest.raises(dlog.RequestError, match=message) as error:
            client.write(name, frame, key=key)
        assert "--" not in str(error.value)
    assert read(client, name) == ROWS


def test_a_source_that_fails_writes_nothing(client, name):
    def batches():
        yield pa.record_batch({"id": [1]})
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        client.write(name, stream(batches()))
    failing = "SELECT (CASE WHEN range < 2000000 THEN '1' ELSE 'x' END)::BIGINT AS n FROM range(2000001)"
    with pytest.raises(dlog.RequestError, match="'x'|\"x\""):
        client.write(name, client.query_sql(failing))
    assert name not in client.admin.topics()


def test_a_write_commits_with_its_transaction(client, name):
    with pytest.raises(ZeroDivisionError), client.sql_transaction() as transaction:
        transaction.write(name, ROWS)
        raise ZeroDivisionError
    with client.sql_transaction() as transaction:
        assert transaction.write(name, ROWS[:1], key="id") + transaction.write(name, ROWS[1:]) == 2
        assert read(transaction, name) == ROWS
        with pytest.raises(dlog.NotFoundError):
            read(client, name)
    assert read(client, name) == ROWS


def test_a_transaction_runs_one_statement_at_a_time(client, name):
    def query(transaction):
        yield from transaction.query_sql("SELECT 1::BIGINT AS id").batches()

    with pytest.raises(dlog.UsageError, match="running another statement"), client.sql_transaction() as transaction:
        transaction.write(name, stream(query(transaction)))
    with client.sql_transaction() as transaction, ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda _: (transaction.write(name, ROWS), read(transaction, name)), range(4)))
    assert len(read(client, name)) == 8


def test_a_transaction_rolls_back_while_another_thread_writes(client, name):
    started, left = threading.Event(), threading.Event()

    def batches():
        yield pa.record_batch({"id": [1]})
        started.set()
        left.wait(PATIENCE_S)

    with ThreadPoolExecutor(1) as threads:
        with pytest.raises(ZeroDivisionError), client.sql_transaction() as transaction:
            writing = threads.submit(transaction.write, name, stream(batches()))
            assert started.wait(PATIENCE_S)
            raise ZeroDivisionError
        left.set()
        assert isinstance(writing.exception(), dlog.UsageError)
    assert name not in client.admin.topics()


def test_a_lost_connection_is_unknown_only_after_the_last_row(node, name, monkeypatch):
    def lose(*_, **__):
        raise dlog._sql.psycopg.OperationalError("lost")
        yield

    with node.connect(timeout=PATIENCE_S) as client:
        for step, error in ("copy_to", dlog.UnavailableError), ("copy_end", dlog.OutcomeUnknownError):
            with monkeypatch.context() as patch, pytest.raises(error):
                patch.setattr(f"psycopg._copy.{step}", lose)
                client.write(name, ROWS)
        assert client.write(name, ROWS) == 2


def test_asyncio_writes_and_cancellation_stops_an_endless_source(node, name):
    started = threading.Event()

    def endless():
        for number in itertools.count():
            yield pa.record_batch({"id": [number]})
            started.set()

    async def main():
        async with await dlog.aio.connect(**node.options, timeout=PATIENCE_S) as client:
            writing = asyncio.ensure_future(client.write(name, stream(endless())))
            assert await asyncio.to_thread(started.wait, PATIENCE_S)
            writing.cancel()
            assert await client.write(name, await client.query_sql("SELECT 1 AS id")) == 1
            async with client.sql_transaction() as transaction:
                await transaction.write(name, [{"id": 2}])
            assert await (await client.query_sql(f"SELECT sum(id) FROM {name}")).scalar() == 3

    asyncio.run(main())


@pytest.mark.full
def test_a_large_stream_is_written_in_constant_memory(own_node, run):
    script = f"""if True:
        import dlog, pyarrow as pa, re
        def peak():
            return int(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1])
        batch = pa.record_batch({{"s": ["x" * 10_000] * 1000}})
        with dlog.connect(**{own_node.options}) as client:
            client.write("t", batch)
            before = peak()
            print(client.write("t", pa.RecordBatchReader.from_batches(batch.schema, [batch] * 50)), peak() - before)"""
    rows, growth_kib = map(int, run(sys.executable, "-c", script).split())
    assert rows == 50_000
    assert growth_kib < 60_000
