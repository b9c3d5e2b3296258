"""PromQL's cache of samples by series, and its files."""

import concurrent.futures
import json
import random
import shutil
import time

import pytest
from confluent_kafka import Producer
from node import Node
from readers import Client, add_readers, dlog, fill, time_text
from sql_clients import connect
from waiting import PATIENCE_S, eventually

COLUMNS = (
    "timestamp TIMESTAMPTZ, name TEXT, labels JSON, value DOUBLE, is_stale BOOLEAN, exemplars JSON, histogram JSON,"
    " delta_id BIGINT, delta DOUBLE"
)
NOW = int(time.time()) // 60 * 60
HOUR = 3600
FILE_ROWS = 16_384
AVERAGE = "avg_over_time(up[1d])"
QUERIES = [
    "gauge", 'sum_over_time(gauge{host=~"h[1-3]"}[10m])', "timestamp(raw)", "max_over_time(raw[1h] offset 7s)",
    "native", "increase(native[30m])", "deltas", "increase(deltas[20m])", "increase(native_deltas[20m])", "mixed",
    'count_over_time({host="h2", __name__=~"g.*"}[5m])', 'last_over_time({__name__!="gauge", host="h0"}[9m])',
]


def create(sql, partitions: int = 1, more: str = "") -> None:
    sql.execute(f"CREATE TABLE dlog_metrics ({COLUMNS}) WITH (partitions = {partitions}{more})")


def insert_regular(sql, count: int, name: str = "up") -> None:
    """`count` samples of 100 series, one per second, up to now."""
    moment = f"to_timestamp({NOW - count // 100} + range // 100)"
    sql.execute(
        f"""INSERT INTO dlog_metrics (_timestamp, timestamp, name, labels, value)
        SELECT {moment}, {moment}, '{name}', '{{"host":"h' || range % 100 || '"}}', hash(range) / 7
        FROM range({count})"""
    )


def count(node: Node, user: str = "") -> tuple[int, int]:
    """The number of samples, and how many of them had to be read into the cache."""
    query = {"query": "sum(count_over_time(up[1d]))", "time": NOW, "stats": "all"}
    data = Client(node.http_port, user).get("/api/v1/query", query)["data"]
    assert data["stats"]["samples"]["fromSql"] == 0
    return sum(int(series["value"][1]) for series in data["result"]), data["stats"]["samples"]["intoView"]


def files(node: Node) -> list:
    return sorted(node.data.rglob("*.index-0000000000000001.segment"))


def random_row(dice: random.Random, hours: float) -> dict:
    name = dice.choice(["gauge", "gauge", "raw", "native", "deltas", "native_deltas", "mixed"])
    kind = dice.choice(["gauge", "native", "deltas"]) if name == "mixed" else name
    labels = {"host": f"h{dice.randrange(4)}", "zone": "a"}
    if dice.random() < 0.002:
        labels[f"rare{dice.randrange(9)}"] = str(dice.randrange(3))
    # Both encodings are one series. The times are coarse, so that some samples have the same time.
    text = json.dumps(labels, sort_keys=True) if dice.random() < 0.9 else json.dumps(dict(reversed(labels.items())))
    row = {"at": NOW - dice.randrange(int(hours * HOUR)) + dice.choice([0, 0.25]), "name": name, "labels": text}
    size = dice.randrange(1, 1000)
    if dice.random() < 0.03:
        return row | {"is_stale": True}
    if "deltas" in kind:
        row["delta_id"] = dice.randrange(-(2**62), 2**62)
    if "native" in kind:
        histogram = {"count": size, "sum": size / 4, "schema": 0, "positive": {size % 5: size}}
        return row | {"histogram": json.dumps(histogram)}
    if kind == "deltas":
        return row | {"delta": size}
    return row | {"value": dice.choice([dice.random(), 1e300, float("nan")]) if kind == "raw" else size / 100}


def insert_random(sql, dice: random.Random, size: int) -> None:
    hours = dice.choice([0.2, 9])
    rows = [random_row(dice, hours) for _ in range(size)]
    members = ["name", "labels", "value", "is_stale", "histogram", "delta_id", "delta"]
    target = f"dlog_metrics (_partition, _timestamp, timestamp, {', '.join(members)})"
    with sql.cursor().copy(f"COPY {target} FROM STDIN") as copy:
        # The copies stand for a sender's retries.
        for row in rows + rows[:3]:
            moment = time.strftime("%F %T", time.gmtime(row["at"])) + f"{row['at'] % 1:.2f}"[1:] + "+00"
            copy.write_row([int(dice.random() < 0.1), moment, moment, *map(row.get, members)])


def compare(node: Node, dice: random.Random) -> int:
    """Runs random requests with and without the cache. Returns the number of samples that came from it."""
    client, from_cache = Client(node.http_port), 0
    requests = [("query_range", {"query": one, "step": dice.choice([300, 1700])}) for one in dice.sample(QUERIES, 6)]
    requests += [("labels", {}), ("label/rare1/values", {}), ("label/__name__/values", {})]
    requests += [("series", {"match[]": '{zone="a"}'}), ("labels", {"match[]": "raw"})]
    for path, parameters in requests:
        start = NOW - dice.randrange(10 * HOUR)
        parameters |= {"start": start, "end": start + dice.choice([3, 600, 5 * HOUR]), "stats": "all"}
        cached, plain = (client.get(f"/api/v1/{path}", parameters | {"nocache": n}) for n in (0, 1))
        stats, _ = ((one["data"] if path == "query_range" else one).pop("stats")["samples"] for one in (cached, plain))
        assert cached == plain, (path, parameters)
        assert stats["fromSql"] == 0
        from_cache += stats["fromView"]
    return from_cache


@pytest.mark.parametrize(
    "seed, rounds, settings",
    [
        (1, 4, {}),
        pytest.param(2, 16, {"sql-memory-bytes": str(64 << 20)}, marks=pytest.mark.full),
        pytest.param(3, 8, {"sql-columns-bytes": "0"}, marks=pytest.mark.full),
    ],
)
def test_the_cache_equals_sql_for_random_samples(seed, rounds, settings):
    dice, from_cache = random.Random(seed), 0
    with Node(settings=settings) as node:
        with connect(node) as sql:
            create(sql, partitions=2)
        for number in range(rounds):
            with connect(node) as sql:
                insert_random(sql, dice, 19_000 if number % 8 == 1 else dice.choice([40, 400, 2000]))
            if number % 5 == 3:
                dlog(node, "topic", "erase", "dlog_metrics", "--partition", "0", "--before", str(100 * number))
            if number % 5 == 2:
                node.stop()
                node.start()
            from_cache += compare(node, dice)
        assert from_cache > 1000
        assert bool(files(node)) == ("sql-columns-bytes" not in settings)


def test_files_survive_a_restart_and_are_verified():
    with Node() as node:
        with connect(node) as sql:
            create(sql)
            insert_regular(sql, 20_000)
        assert [count(node), count(node)] == [(20_000, 20_000), (20_000, 0)]
        node.stop()
        node.start()
        assert count(node) == (20_000, 0)
        [file] = files(node)
        with file.open("r+b") as opened:
            opened.write(b"corrupt")
        assert count(node) == (20_000, 20_000)
        assert node.metric("dlog_sql_search_bytes") == 0


@pytest.mark.full
@pytest.mark.parametrize(
    "change",
    [
        ("topic", "erase", "dlog_metrics", "--partition", "0", "--before", "1"),
        ("topic", "alter", "dlog_metrics", "--config", "columns=never"),
        ("sql", "-c", "TRUNCATE dlog_metrics"),
        ("sql", "-c", "DROP TABLE dlog_metrics"),
    ],
)
def test_files_with_deleted_samples_are_removed_without_a_query(change):
    with Node() as node:
        with connect(node) as sql:
            create(sql)
            insert_regular(sql, FILE_ROWS)
        add_readers(node, "dlog_metrics")
        assert count(node) == count(node, "ann") == (FILE_ROWS, FILE_ROWS)
        assert Client(node.http_port, "bob").ask("/api/v1/query", {"query": "up"}).status == 403
        assert len(files(node)) == 2
        dlog(node, *change)
        eventually(lambda: files(node), "the files are removed", equals=[])


@pytest.mark.full
def test_encrypted_samples_are_not_cached():
    with Node() as node:
        with connect(node) as sql:
            create(sql, more=", encryption = 'per-key'")
            sql.execute(
                f"""INSERT INTO dlog_metrics (_key, timestamp, name, value)
                SELECT 'k' || range % 2, to_timestamp({NOW} - range), 'up', 1 FROM range({FILE_ROWS})"""
            )
        query = {"query": "count_over_time(up[1d])", "time": NOW, "stats": "all"}

        def stats() -> dict:
            return Client(node.http_port).get("/api/v1/query", query)["data"]["stats"]["samples"]

        assert stats() == {"fromView": 0, "fromSql": FILE_ROWS, "intoView": 0}

        def query_until_the_engine_is_replaced() -> None:
            while "that it read were erased" not in node.log:
                stats()

        # The engine is terminated during one of these requests, which must not fail.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reader = pool.submit(query_until_the_engine_is_replaced)
            try:
                dlog(node, "forget", "dlog_metrics", "--key", "k0")
                reader.result(timeout=PATIENCE_S)
            except BaseException:
                node.stop()
                raise
        eventually(stats, "the samples are gone", equals={"fromView": 0, "fromSql": FILE_ROWS // 2, "intoView": 0})
        assert files(node) == []


@pytest.mark.full
def test_the_cache_can_be_larger_than_its_memory():
    """An engine of 64 MiB has 8 MiB for the cache, and these samples do not compress."""
    size = 1_500_000
    with Node(settings={"sql-memory-bytes": str(64 << 20)}) as node:
        with connect(node) as sql:
            create(sql)
            for name in [*(f"other{i}" for i in range(14)), "up"]:
                insert_regular(sql, size // 15, name)
        assert [count(node), count(node)] == [(size // 15, size), (size // 15, 0)]
        assert sum(file.stat().st_size for file in files(node)) > 8 << 20


@pytest.mark.full
def test_a_result_in_any_order_is_not_sorted_by_offset():
    with Node(settings={"sql-columns-cpu-percent": "100"}) as node, connect(node) as sql:
        create(sql, more=""", "clustering.columns" = 'labels'""")
        insert_regular(sql, 130_000)

        def plan(more: str) -> str:
            return str(sql.execute(f"EXPLAIN ANALYZE SELECT value{more} FROM dlog_metrics").fetchall())

        eventually(lambda: "Resorted files" in plan(""), "the file is clustered", interval_s=0.5)
        assert "Resorted files" not in plan(", 1 AS _any_order")


def both(node: Node, query: str, user: str = "") -> list:
    """The values of a query, which must be the same with and without the cache."""
    client = Client(node.http_port, user)
    cached, plain = (
        client.get("/api/v1/query", {"query": query, "time": NOW, "nocache": n})["data"]["result"] for n in (0, 1)
    )
    assert cached == plain
    return [series["value"][1] for series in cached]


def insert_constant(sql, value: int, table: str = "dlog_metrics") -> None:
    """Enough samples for a file. Their average is `value`."""
    sql.execute(
        f"""INSERT INTO {table} (timestamp, name, value)
        SELECT to_timestamp({NOW} - range), 'up', {value} FROM range({FILE_ROWS})"""
    )


@pytest.mark.full
def test_the_cache_follows_changes_of_the_table():
    with Node() as node, connect(node) as sql:
        create(sql)
        insert_constant(sql, 1)
        assert both(node, AVERAGE) == ["1"] and files(node)
        sql.execute("ALTER TABLE dlog_metrics RENAME value TO old")
        sql.execute("ALTER TABLE dlog_metrics ADD value DOUBLE")
        assert both(node, AVERAGE) == []
        sql.execute("ALTER TABLE dlog_metrics DROP value")
        sql.execute("ALTER TABLE dlog_metrics RENAME old TO value")
        assert both(node, AVERAGE) == ["1"]
        sql.execute("TRUNCATE dlog_metrics")
        insert_constant(sql, 0)
        assert both(node, AVERAGE) == ["0"]
        sql.execute("ALTER TABLE dlog_metrics RENAME TO earlier")
        assert both(node, AVERAGE) == []
        create(sql)
        insert_constant(sql, 3)
        assert both(node, AVERAGE) == ["3"]
        sql.execute("DROP TABLE dlog_metrics")
        sql.execute("ALTER TABLE earlier RENAME TO dlog_metrics")
        assert both(node, AVERAGE) == ["0"]


@pytest.mark.full
def test_a_file_is_not_used_for_other_records_at_its_offsets(tmp_path):
    with Node() as node:
        with connect(node) as sql:
            create(sql)
            insert_regular(sql, 100, "other")
        node.stop()
        shutil.copytree(node.data / "topics", tmp_path / "topics")
        meta = (node.data / "meta").read_bytes()
        node.start()
        with connect(node) as sql:
            insert_constant(sql, 2)
        assert both(node, AVERAGE) == ["2"] and files(node)
        node.stop()
        shutil.rmtree(node.data / "topics")
        shutil.copytree(tmp_path / "topics", node.data / "topics")
        (node.data / "meta").write_bytes(meta)
        node.start()
        row = json.dumps({"timestamp": time_text(NOW * 10**6), "name": "up", "value": 1})
        dlog(node, "produce", "dlog_metrics", given=f"{row}\n" * (FILE_ROWS + 100))
        assert both(node, AVERAGE) == ["1"]


@pytest.mark.full
def test_a_truncated_or_foreign_file_is_rebuilt():
    with Node() as node, connect(node) as sql:
        create(sql)
        insert_constant(sql, 2)
        assert both(node, AVERAGE) == ["2"]
        foreign = files(node)[0].read_bytes()
        sql.execute("TRUNCATE dlog_metrics")
        insert_constant(sql, 1)
        assert both(node, AVERAGE) == ["1"]
        for contents in b"", foreign[:100], foreign:
            [file] = files(node)
            file.write_bytes(contents)
            assert both(node, AVERAGE) == ["1"]
            assert files(node)[0].read_bytes() != contents


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


@pytest.mark.full
def test_an_undecodable_file_with_a_valid_checksum_is_rebuilt():
    with Node() as node:
        with connect(node) as sql:
            create(sql)
            insert_constant(sql, 2)
        assert both(node, AVERAGE) == ["2"]
        node.stop()
        [file] = files(node)
        intact = file.read_bytes()
        broken = bytes(8) + intact[8:]
        assert f"{crc32c(intact):08x}" in file.name
        file.with_name(file.name.replace(f"{crc32c(intact):08x}", f"{crc32c(broken):08x}")).write_bytes(broken)
        file.unlink()
        node.start()
        assert count(node) == (FILE_ROWS, FILE_ROWS)
        assert [file.read_bytes() for file in files(node)] == [intact]


@pytest.mark.parametrize("nocache", [pytest.param(0, marks=pytest.mark.full), 1])
def test_a_request_sees_all_or_none_of_a_transaction(nocache):
    """Each selector looks further back than the one before it, so each needs the cache or a statement again."""
    query = " + ".join(f"sum(sum_over_time({name}[{i + 1}h]))" for i, name in enumerate("ab"))
    with Node() as node, connect(node) as sql, concurrent.futures.ThreadPoolExecutor() as pool:
        create(sql, partitions=2)

        def write(first: int, end: int) -> None:
            for second in range(NOW - end + 1, NOW - first + 1):
                rows = f"(0, to_timestamp({second}), 'a', 1), (1, to_timestamp({second}), 'b', -1)"
                sql.execute(f"INSERT INTO dlog_metrics (_partition, timestamp, name, value) VALUES {rows}")

        write(0, 1)
        writer, client = pool.submit(write, 1, 100), Client(node.http_port)
        while not writer.done():
            [series] = client.get("/api/v1/query", {"query": query, "time": NOW, "nocache": nocache})["data"]["result"]
            assert series["value"][1] == "0"
        writer.result()


@pytest.mark.full
@pytest.mark.parametrize("nocache", [0, 1])
def test_a_request_sees_all_or_none_of_a_transaction_that_truncates(nocache):
    query = {"query": "sum(sum_over_time(a[1h])) + sum(sum_over_time(b[2h]))", "time": NOW, "nocache": nocache}
    with Node() as node, connect(node) as sql, concurrent.futures.ThreadPoolExecutor() as pool:
        create(sql)

        def replace(value: int) -> None:
            rows = f"(to_timestamp({NOW}), 'a', {value}), (to_timestamp({NOW}), 'b', -{value})"
            sql.execute(f"TRUNCATE dlog_metrics; INSERT INTO dlog_metrics (timestamp, name, value) VALUES {rows}")

        def write() -> None:
            value, deadline = 2, time.monotonic() + PATIENCE_S
            while value < 100 or not results:
                assert results or time.monotonic() < deadline, "no request has succeeded beside the writer"
                replace(value)
                value += 1

        replace(1)
        client, results = Client(node.http_port), set()
        writer = pool.submit(write)
        while not writer.done():
            answer = client.ask("/api/v1/query", query)
            # Each attempt of a request may meet another TRUNCATE.
            if answer.status != 422:
                results.add(tuple(series["value"][1] for series in json.loads(answer.text)["data"]["result"]))
        writer.result()
        assert results == {("0",)}
        assert client.get("/api/v1/query", query)["data"]["result"][0]["value"][1] == "0"


@pytest.mark.full
def test_a_schema_with_the_name_of_a_user_does_not_reach_the_cache():
    with Node() as node:
        with connect(node) as sql:
            create(sql)
            insert_constant(sql, 1)
            sql.execute(f"CREATE SCHEMA ann; CREATE TABLE ann.dlog_metrics ({COLUMNS})")
            insert_constant(sql, 2, "ann.dlog_metrics")
        add_readers(node, "*")
        assert both(node, AVERAGE, "ann") == ["1"]


@pytest.mark.full
def test_the_cache_has_only_committed_samples():
    with Node() as node, connect(node) as sql:
        create(sql)
        producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "metrics"})
        producer.init_transactions()
        moment = time_text(NOW * 10**6)
        for end, expected in (producer.abort_transaction, "1"), (producer.commit_transaction, "9"):
            producer.begin_transaction()
            producer.produce("dlog_metrics", json.dumps({"timestamp": moment, "name": "up", "value": 9}))
            producer.flush()
            insert_constant(sql, 1)
            assert both(node, "up") == ["1"]
            end()
            eventually(lambda: both(node, "up"), "the transaction has ended", equals=[expected])


def test_the_order_of_rows_does_not_decide_between_samples_of_one_time():
    rows = [
        {"timestamp": NOW * 10**6, "name": "native", "labels": {"host": host}}
        | {"histogram": {"count": 1, "sum": 1, "schema": 0, "positive": {index: 1}}}
        for host, index in [("a", 1), ("a", 2), ("b", 2), ("b", 1)]
    ]
    with Node() as node:
        fill(node, "dlog_metrics", COLUMNS, rows)
        assert both(node, "histogram_quantile(1, native)") == ["2", "2"]
