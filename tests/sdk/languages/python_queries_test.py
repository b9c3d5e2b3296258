"""SQL, DataFrames, subscriptions, graphs, facts and asyncio."""

import asyncio
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

import dlog
import dlog.aio
import duckdb
import polars as pl
import pyarrow as pa
import pytest
from dlog import Fact
from polars import col
from polars.testing import assert_frame_equal
from waiting import PATIENCE_S, eventually

ENDLESS = "SELECT range AS n FROM range(1000000000000000)"
MOMENT = datetime(2026, 1, 2, 3, 4, 5, 6, UTC)
HOSTILE = "ü\\'); DROP TABLE t; -- %s $1 \"\n\\x41\\"


def test_a_list_parameter_works_with_any(client):
    query = "SELECT s FROM (VALUES (%(one)s), ('NULL'), ('other')) AS t(s) WHERE s = ANY(%(many)s) ORDER BY s"
    assert [row["s"] for row in client.query_sql(query, {"one": HOSTILE, "many": [HOSTILE, "NULL"]})] == [
        "NULL",
        HOSTILE,
    ]


def test_a_result_converts_and_renders(client):
    query = "SELECT * FROM (VALUES (9007199254740993, '<b>'), (NULL, '%')) AS t(n, s) -- comment"
    rows = [{"n": 2**53 + 1, "s": "<b>"}, {"n": None, "s": "%"}]
    assert pa.table(client.query_sql(query)).to_pylist() == pl.DataFrame(client.query_sql(query)).to_dicts() == rows
    assert duckdb.from_arrow(client.query_sql(query)).fetchall() == [tuple(row.values()) for row in rows]
    for result in (client.query_sql(query), client.execute(query)):
        assert "<td>&lt;b&gt;</td>" in result._repr_html_()
        assert result.rows() == list(result) == result.to_polars().to_dicts() == rows
        assert result.to_pandas()["n"][0] == 2**53 + 1
    assert client.query_sql("SELECT 1 AS n WHERE false").to_polars().schema == {"n": pl.Int32}


def test_a_value_that_python_cannot_hold_is_still_shown(client):
    assert "out of range" in repr(client.query_sql("SELECT INTERVAL '1 month', 'infinity'::DATE"))


def test_an_endless_result_streams_once_beside_other_queries(client):
    with client.query_sql(ENDLESS) as result:
        assert repr(result).endswith("9\n(first 10 rows)")
        assert client.query_sql("SELECT 1").scalar() == 1
        assert next(iter(result)) == {"n": 0}
        with pytest.raises(dlog.UsageError, match="already streamed"):
            result.rows()
    assert client.query_sql("SELECT 2").scalar() == 2


def test_an_error_after_the_first_batches_does_not_truncate_the_result(client):
    result = client.query_sql("SELECT (CASE WHEN range < 2000000 THEN '1' ELSE 'x' END)::BIGINT FROM range(2000001)")
    with pytest.raises(dlog.RequestError) as error:
        result.to_polars()
    assert error.value.code == "22P02"


@pytest.mark.full
def test_ten_gigabytes_stream_in_constant_memory(node, run):
    script = f"""if True:
        import dlog, re
        with dlog.connect(**{node.options}) as client:
            result = client.query_sql("SELECT range, repeat('x', 1000) FROM range(10000000)")
            print(sum(batch.nbytes for batch in result.batches()))
        print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1])"""
    size, peak_kib = map(int, run(sys.executable, "-c", script).split())
    assert size > 10**10
    assert peak_kib < 400_000


def test_a_failed_sql_transaction_writes_nothing(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT); INSERT INTO {name} VALUES (1, 0)")
    update, select = f"UPDATE {name} SET n = n + %s", f"SELECT n FROM {name}"
    with pytest.raises(dlog.ConflictError), client.sql_transaction() as transaction:
        assert transaction.query_sql(select).scalar() == 0
        assert client.execute(update, [1]).rowcount == 1
        transaction.execute(update, [10])
    with pytest.raises(dlog.UsageError, match="cannot commit"), client.sql_transaction() as transaction:
        transaction.execute(update, [100])
        with pytest.raises(dlog.NotFoundError):
            transaction.execute("SELECT * FROM missing")
    with pytest.raises(dlog.UsageError, match="closed"):
        transaction.execute(update, [1000])
    with pytest.raises(dlog.RequestError, match="read-only"):
        client.query_sql(f"{update} RETURNING n", [10000])
    assert client.query_sql(select).scalar() == 1


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("SELECT 1; /* now */ commit", dlog.OutcomeUnknownError),
        ("SELECT CASE WHEN true THEN 1 END", dlog.UnavailableError),
    ],
)
def test_a_lost_commit_inside_a_transaction_is_unknown(client, statement, error):
    with pytest.raises(error), client.sql_transaction() as transaction:
        transaction._session.connection.close()
        transaction.execute(statement)


def test_a_setting_does_not_leak_to_the_next_user_of_a_connection(client):
    with client.sql_transaction() as transaction:
        transaction.execute("SET application_name = 'leak'")
    assert client.execute("SHOW application_name").scalar() == "dlog-python"


@pytest.fixture(scope="module")
def lazy(client):
    client.execute("""CREATE TABLE "scan.me" (n INT, s TEXT, f FLOAT8, b BOOL, t TIMESTAMPTZ, d DATE, m DECIMAL(9,2),
        r REAL, j JSON, "Odd %" UUID)""")
    for row in [
        (1, HOSTILE, 0.1, True, MOMENT, MOMENT.date(), "1.50", 0.1, '{"a":1}', "f" * 32),
        (2, "Zebra", float("nan"), False, MOMENT + timedelta(microseconds=1), date(1999, 1, 1), "-3", 2, "1", "0" * 32),
        (3, "apple", -0.0, True, None, None, "3", None, None, None),
        (None,) * 10,
    ]:
        client.execute(f'INSERT INTO "scan.me" VALUES ({", ".join(["%s"] * 10)})', row)
    return client.scan("scan.me", metadata=True)


PUSHED = [
    col("n") > 1, pl.lit(2) < col("n"), col("n") != 2, col("n").is_in([1, 3]), col("n").is_between(1, 3, "left"),
    col("n").is_null(), col("s") == HOSTILE, col("s") < "a", col("s").str.starts_with("Z"), col("f") > 0.1,
    col("f") == 0, col("b"), col("t") > MOMENT, col("d") <= date(1999, 1, 1), col("m") >= Decimal("1.5"),
    col("b") | (col("n") == 2), col("_offset") >= 2, (col("n") > 1) & (col("s").str.len_chars() == 9),
]  # fmt: skip
NOT_PUSHED = [
    col("n") % 2 == 1, col("n").is_in([1, None]), col("n").is_in([1], nulls_equal=True), col("n") > col("_offset"),
    col("r") == 0.1, col("j") == "x", col("Odd %") > "a", col("s") == "\0", col("m") > Decimal("1.499"),
    (col("n") == 1) | col("s").str.contains("pp"), col("f") == float("nan"),
    col("n").map_batches(lambda n: n > 1, pl.Boolean, is_elementwise=True),
]  # fmt: skip


@pytest.mark.parametrize(("predicate", "pushed"), [(p, True) for p in PUSHED] + [(p, False) for p in NOT_PUSHED])
def test_a_filter_and_its_negation_select_the_same_rows_as_in_polars(lazy, caplog, predicate, pushed):
    caplog.set_level("DEBUG", "dlog")
    everything = lazy.collect()
    for condition in (~predicate, predicate):
        assert_frame_equal(lazy.filter(condition).collect(), everything.filter(condition), check_row_order=False)
    assert ("WHERE" in caplog.messages[-1]) == pushed


def test_a_scan_pushes_columns_and_limits(client, lazy, caplog):
    caplog.set_level("DEBUG", "dlog")
    assert lazy.select("n").head(2).collect()["n"].to_list() == [1, 2]
    assert caplog.messages == ['scan: SELECT "n" FROM "scan.me" LIMIT 2']
    assert lazy.head(2).filter(col("n") > 1).collect()["n"].to_list() == [2]
    assert lazy.filter(col("n") > 1).head(2).collect()["n"].to_list() == [2, 3]
    assert lazy.join(lazy, on="n").select(pl.len()).collect().item() == 3
    assert client.scan("scan.me", at=datetime.now(UTC) - timedelta(hours=1)).collect().shape == (0, 10)


def test_a_subscription_reports_changes_until_another_thread_closes_it(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY); INSERT INTO {name} VALUES (1), (2)")
    with ThreadPoolExecutor() as pool, client.stream_sql(f"SELECT id FROM {name} WHERE id > %s", [1]) as stream:
        (first,) = stream.poll(PATIENCE_S)
        assert (first.kind, first.row, stream.poll(0)) == ("upsert", {"id": 2}, [])
        client.execute(f"DELETE FROM {name} WHERE id = 2")
        assert [change[:2] for change in stream.poll(PATIENCE_S)] == [("delete", first.key)]
        rest = pool.submit(list, stream)
    assert rest.result() == []
    with client.stream_sql("SELECT * FROM missing") as stream, pytest.raises(dlog.NotFoundError):
        stream.poll(PATIENCE_S)


def test_a_subscription_without_a_snapshot_sees_the_next_write(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY); INSERT INTO {name} VALUES (1)")
    with client.stream_sql(f"SUBSCRIBE WITH (snapshot = false) {name}") as stream:
        assert stream.token is not None
        client.execute(f"INSERT INTO {name} VALUES (2)")
        assert [change.row for change in stream.poll(PATIENCE_S)] == [{"id": 2}]


def test_an_interrupted_subscription_loses_no_change(client, name, monkeypatch):
    def interrupt(*_):
        monkeypatch.undo()
        raise KeyboardInterrupt

    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY); INSERT INTO {name} VALUES (1)")
    with client.stream_sql(name) as stream:
        assert next(stream).row == {"id": 1}
        client.execute(f"INSERT INTO {name} VALUES (2), (3)")
        monkeypatch.setattr(dlog._subscription, "Change", interrupt)
        with pytest.raises(KeyboardInterrupt):
            next(stream)
        assert sorted(change.row["id"] for change in stream.poll(PATIENCE_S)) == [2, 3]


def test_cypher_returns_python_values(client, name):
    client.execute(f"CREATE GRAPH {name}")
    client.query_cypher("CREATE ({s: $s, mixed: 1}), ({s: 'a', mixed: [true]})", {"s": HOSTILE}, graph=name)
    query = "MATCH (n) RETURN n.s AS s, n.mixed AS mixed ORDER BY s"
    result = client.query_cypher(query, graph=name)
    assert result.rows() == [{"s": "a", "mixed": [True]}, {"s": HOSTILE, "mixed": 1}]
    assert result.to_polars().rows() == [("a", "[true]"), (HOSTILE, "1")]
    assert client.query_cypher(query, graph=name, at=datetime.now(UTC) - timedelta(hours=1)).rows() == []


def test_facts_keep_their_types_and_use_the_terms_that_sparql_computes(client, name):
    facts, doubles = client.facts(name), [1.0, 0.1, 1e-6, 1e6, -1.25e-7, 1e300]
    objects = [
        HOSTILE,
        True,
        7,
        Decimal("1.5"),
        MOMENT,
        MOMENT.date(),
        dlog.entity("a b"),
        dlog.Term('"x"@fr'),
        *doubles,
    ]
    facts.transact(Fact.add(HOSTILE, f"p{index:02}", value) for index, value in enumerate(objects))
    assert [repr(fact.value) for fact in facts.entity(HOSTILE)] == list(map(repr, objects))
    assert [fact.value for fact in facts.history(HOSTILE, "p00")] == [HOSTILE]
    result = client.query_sparql("SELECT ?o (1 AS ?one) { ?s ?p ?o } ORDER BY ?p", facts=name)
    assert [repr(row["o"]) for row in result] == list(map(repr, objects))
    assert result.to_polars().row(7) == ('"x"@fr', 1)
    assert len(client.query_sparql("SELECT ?o { ?s ?p ?o FILTER sameTerm(?o, ?o * 1e0) }", facts=name).rows()) == len(
        doubles
    )


def test_fact_changes_apply_in_order_and_keep_their_history(client, name):
    facts = client.facts(name)
    facts.transact([Fact.add("e", "a", 1, valid_to=MOMENT, source="letter")])
    (first,) = facts.entity("e")
    assert (first.valid_to, first.source, facts.entity("e", valid_at=MOMENT)) == (MOMENT, "letter", [])
    eventually(lambda: datetime.now(UTC) > first.time + timedelta(milliseconds=2))
    facts.transact([Fact.add("e", "a", 2), Fact.set("e", "a", 3), Fact.add("e", "a", 4), Fact.remove("e", "a", 4)])
    facts.transact([Fact.set("e", "a", 3)])
    assert [fact.value for fact in facts.entity("e")] == [3]
    assert facts.entity("e", at=first.time) == [first]
    assert client.query_sparql("SELECT ?o { <e> <a> ?o }", facts=name, at=first.time).scalar() == 1
    oldest, *later = facts.history("e", "a")
    assert (oldest, sorted((fact.value, fact.removed) for fact in later)) == (first, [(1, True), (3, False)])


def test_the_asyncio_classes_have_all_methods_of_the_blocking_ones():
    for name in set(dlog.aio.__all__) & set(dlog.__all__):
        missing = set(dir(getattr(dlog, name))) - set(dir(getattr(dlog.aio, name)))
        assert {member for member in missing if member[0] != "_"} <= {"kafka", "postgres", "try_send"}


def test_asyncio_cancellation_loses_no_record(node, name):
    async def cancel(awaitable):
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(awaitable, 0.1)

    async def insert_and_wait(client):
        async with client.sql_transaction() as transaction:
            await transaction.execute(f"INSERT INTO {name} VALUES (0)")
            await asyncio.Event().wait()

    async def main():
        async with await dlog.aio.connect(**node.options, timeout=PATIENCE_S) as client, asyncio.timeout(PATIENCE_S):
            await client.execute(f"CREATE TABLE {name} (n INT)")
            consumer = await client.consumer(name, group=name)
            await cancel(anext(consumer))
            await cancel(client.query_sql("SELECT pg_sleep(3600)"))
            await cancel(insert_and_wait(client))
            waiting = asyncio.ensure_future(anext(consumer))
            async with client.transaction() as transaction:
                await transaction.send(name, {"n": 1})
            await consumer.commit([await waiting])
            assert [record.value() async for record in client.consume(name)] == [waiting.result().value()]
            assert [row async for row in await client.query_sql(f"SELECT * FROM {name}")] == [{"n": 1}]
        assert [record async for record in consumer] == []

    asyncio.run(main())


@pytest.mark.parametrize("place", ["-- %s", "/* /* */ %s */", ", '%s'", r", E'\' %s'", ", $a$ $$ %s $a$", 'AS "%s"'])
def test_a_parameter_cannot_escape_from_a_comment_or_quotes(client, place):
    for call in (client.query_sql, client.stream_sql):
        with pytest.raises(dlog.UsageError, match="placeholder cannot"):
            call(f"SELECT 1 {place}", ["\n, 42 AS injected --"])


def test_a_query_is_one_statement(client):
    assert client.query_sql("SELECT /* ' */ ';%%\\' || %s || 7 %% 4 AS a$$; -- end", ["x"]).scalar() == ";%\\x3"
    with pytest.raises(dlog.UsageError, match="one query"):
        client.query_sql("SELECT 1) TO STDOUT (FORMAT arrow); BEGIN READ WRITE; COPY (SELECT 1")


def test_a_setting_does_not_reach_the_next_user_of_a_connection(client):
    for call in (client.query_sql, client.execute):
        call("SELECT set_config('TimeZone', 'Asia/Tokyo', false)")
        assert call("SELECT current_setting('TimeZone')").scalar() != "Asia/Tokyo"


def test_a_statement_times_out(node):
    with node.connect(query_timeout=0.1) as client, pytest.raises(dlog.UnavailableError, match="no response"):
        client.query_sql(f"SELECT pg_sleep({PATIENCE_S})")


def test_record_time_shows_imported_history(node, client, name):
    client.execute(f"CREATE TABLE {name} (id INT)")
    client.execute(f"INSERT INTO {name} (id, _timestamp) VALUES (1, '2020-01-01Z')")
    query = f"SELECT * FROM {name} AT (TIMESTAMP => '2021-01-01Z')"
    assert list(client.query_sql(query)) == []
    with node.connect(timeout=PATIENCE_S, record_time=True) as by_record_time:
        assert len(list(by_record_time.query_sql(query))) == 1
        # The option outlasts the reset of a pooled session.
        by_record_time.execute("SELECT set_config('TimeZone', 'Asia/Tokyo', false)")
        assert by_record_time.execute(query).scalar() == 1


def test_the_metadata_of_a_changed_table_has_its_row_ids(client, name):
    client.execute(f"CREATE TABLE {name} (n INT); INSERT INTO {name} VALUES (1); UPDATE {name} SET n = 2")
    assert client.scan(name, metadata=True).collect().columns == ["n", "_partition", "_offset", "_timestamp", "_row_id"]
