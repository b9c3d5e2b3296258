"""client.write: sources, types, atomicity and memory."""

import asyncio
import itertools
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal

import dlog
import dlog.aio
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from polars.testing import assert_frame_equal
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


def test_polars_types_survive(client, name):
    values = {
        pl.Int8: -128, pl.UInt64: 2**64 - 1, pl.Float32: 0.1, pl.Float64: float("nan"), pl.Boolean: True,
        pl.String: "ü\0'\n", pl.Binary: b"\xff\0", pl.Decimal(38, 20): Decimal("1.00000000000000000001"),
        pl.Date: date(1, 1, 1), pl.Time: time(1, 2, 3, 4), pl.Datetime("ns"): 1, pl.Datetime("us", "UTC"): MOMENT,
        pl.Duration("us"): timedelta(-3, 2, 1), pl.List(pl.String): ["a", None], pl.Array(pl.Int32, 2): [1, None],
        pl.Struct({"a": pl.List(pl.Struct({"b": pl.Binary}))}): {"a": [{"b": b"\0"}, None]},
    }  # fmt: skip
    frame = pl.DataFrame(pl.Series(f"{kind} {'.' * 70}", [value, None], kind) for kind, value in values.items())
    client.write(name, frame)
    assert_frame_equal(client.scan(name).collect(), frame, check_exact=True)


def test_a_type_that_sql_lacks_keeps_its_values(client, name):
    identifier = uuid.uuid4()
    columns = {
        "zoned": pa.array([MOMENT], pa.timestamp("ns", "Asia/Tokyo")),
        "half": pa.array([1.5], pa.float16()),
        "wide": pa.array([Decimal("1.5")], pa.decimal256(9, 2)),
        "nested": pa.array([["x"]], pa.list_(pa.dictionary(pa.int8(), pa.string()))),
        "map": pa.array([[(1, "x")]], pa.map_(pa.int64(), pa.string_view())),
        "null": pa.nulls(1),
    }
    client.write(name, pa.table(columns | {"id": pa.array([identifier.bytes], pa.uuid())}))
    assert read(client, name) == [pa.table(columns).to_pylist()[0] | {"id": str(identifier)}]


def test_a_list_has_the_columns_of_all_its_rows(client, name):
    client.write(name, [{"a": 1}, {"a": 2.5, "b": {"x": 1}}, {"a": 3, "b": {"y": [MOMENT]}}])
    assert [row["b"] for row in read(client, name)] == [None, {"x": 1, "y": None}, {"x": None, "y": [MOMENT]}]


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
    "'v.t' mixes datetime and datetime with": [{"v": [{"t": MOMENT}, {"t": datetime(2026, 1, 1)}]}],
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
    """This is what happens if an asyncio task is cancelled during the write."""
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
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))  # The next write needs the same thread.
        async with await dlog.aio.connect(**node.options, timeout=PATIENCE_S) as client:
            writing = asyncio.ensure_future(client.write(name, stream(endless())))
            await asyncio.sleep(0)
            assert started.wait(PATIENCE_S)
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
