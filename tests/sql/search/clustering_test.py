"""Bloom filters and clustering of column files: they skip row groups, and never change a result."""

import random
import re

import confluent_kafka
import confluent_kafka.admin
import duckdb
import pyarrow.parquet
import pytest
from dlog_command import dlog
from node import Node, children_of, is_column_builder
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import NoSuchTableError
from resource_usage import peak_mb
from sql_clients import connect
from waiting import eventually

GROUP = 122_880


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, {"sql-columns-cpu-percent": "100"}) as started:
        yield started


def files(node: Node) -> list:
    return list((node.data / "sql-columns").glob("*.parquet"))


def is_clustered(path) -> bool:
    return "-" in path.name.split(".")[4]


def analyze(sql, query: str) -> str:
    return " ".join(str(row[-1]) for row in sql.execute(f"EXPLAIN ANALYZE {query}"))


def groups_read(sql, query: str) -> int:
    plan = analyze(sql, query)
    assert "Records: 0" in plan, plan
    return int(re.search(r"Row groups: (\d+) of", plan)[1])


def wait_for_files(sql, table: str) -> None:
    eventually(lambda: "Records: 0" in analyze(sql, f"SELECT sum(n) FROM {table}"), "files for all records")


def test_bloom_filters_skip_row_groups_that_lack_a_value(node):
    # The nested column comes first, because a filter is addressed by its leaf column.
    columns = "s STRUCT(a INT, b TEXT), n INT, big BIGINT, t TEXT, b BYTEA"
    with connect(node) as sql:
        sql.execute(f"CREATE TABLE t ({columns}) WITH (partitions = 1, columns = 'always')")
        sql.execute(
            "INSERT INTO t (_key, n, big, t, b) SELECT 'k' || n, n, n * 5000000000, 'é' || n, '\\x00ff'::BYTEA "
            f"FROM (SELECT i * 7 % {GROUP} * 2 - 3000 AS n FROM range({GROUP}) AS r(i))"
        )
        wait_for_files(sql, "t")
        for column, text in {"_key": "'k{}'", "n": "{}", "big": "{} * 5000000000", "t": "'é{}'"}.items():
            query = f"SELECT count(n) FROM t WHERE {column} "
            for n in (-3000, -2, 0, 1234, 2998):
                assert sql.execute(f"{query} = {text.format(n)}").fetchall() == [(1,)]
            assert sql.execute(f"{query} IN ({text.format(11)}, {text.format(24)})").fetchall() == [(1,)]
            # Odd numbers are missing, but lie between the minimum and the maximum. There are false positives.
            assert sum(groups_read(sql, f"{query} = {text.format(n)}") for n in range(11, 21, 2)) <= 1
        assert sql.execute("SELECT count(n) FROM t WHERE b = '\\x00ff'::BYTEA").fetchall() == [(GROUP,)]
    (path,) = files(node)
    assert pyarrow.parquet.read_table(path).num_rows == GROUP
    probe = "SELECT bloom_filter_excludes FROM parquet_bloom_probe(?, '_key', ?)"
    assert [duckdb.execute(probe, [str(path), key]).fetchone()[0] for key in ("k10", "k11")] == [False, True]


QUERIES = (
    "SELECT _offset, n FROM {} LIMIT 5",
    "SELECT n, shop FROM {} LIMIT 5 OFFSET 200000",
    "SELECT n, note, tags, price FROM {} WHERE shop = 's7'",
    "SELECT n FROM {} WHERE shop IN ('s1', 's333') LIMIT 700",
    "SELECT n FROM {} WHERE shop = 'none'",
    "SELECT n FROM {} WHERE shop IS NULL",
    "SELECT _value FROM {} WHERE shop = 's9'",
    "SELECT count(DISTINCT _value) FROM {} WHERE shop = 's9'",
    "SELECT n, row_number() OVER () FROM {} WHERE shop < 's11'",
    "SELECT n FROM {} WHERE _offset BETWEEN 110000 AND 150000",
    "SELECT shop, count(*), sum(n), max(note) FROM {} GROUP BY shop ORDER BY shop",
    "SELECT sum(n) FROM (SELECT n FROM {} WHERE shop > 's2' LIMIT 1000)",
    "SELECT n FROM {} ORDER BY _offset DESC LIMIT 3",
    "SELECT n FROM {}",
)


@pytest.mark.full
def test_clustering_sorts_files_and_scans_keep_the_order_of_the_log(node):
    count = 3 * GROUP
    rows = (
        "SELECT md5(i::TEXT), i, nullif('s' || hash(i) % 500, 's0'), 'note ' || hash(i) % 500, "
        "CASE WHEN i % 99 = 0 THEN [i, 1] END, i / 8.0 "
        f"FROM range({count}) AS r(i)"
    )
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})

    def set_clustering(columns: str) -> None:
        entry = confluent_kafka.admin.ConfigEntry(
            "clustering.columns", columns, incremental_operation=confluent_kafka.admin.AlterConfigOpType.SET
        )
        resource = confluent_kafka.admin.ConfigResource("topic", "sorted", incremental_configs=[entry])
        admin.incremental_alter_configs([resource])[resource].result()

    def wait_for_order(keys: list[str], first: int = 0) -> None:
        def is_sorted() -> bool:
            try:
                (stored,) = [pyarrow.parquet.read_table(path, columns=keys) for path in newest(first)]
            except (FileNotFoundError, ValueError):
                return False
            return stored.equals(stored.sort_by([(key, "ascending") for key in keys]))

        eventually(is_sorted, f"a file that is sorted by {keys}")

    def newest(first: int) -> list:
        return [path for path in files(node) if path.name.split(".")[2].startswith(f"{first}-")]

    def results(sql, table: str = "sorted") -> dict:
        return {query: sql.execute(query.format(table)).fetchall() for query in QUERIES}

    with connect(node) as sql:
        columns = "n BIGINT, shop TEXT, note TEXT, tags BIGINT[], price DOUBLE PRECISION"
        sql.execute(f"CREATE TABLE sorted ({columns}) WITH (partitions = 1)")
        sql.execute(f"INSERT INTO sorted (_key, n, shop, note, tags, price) {rows}")
        wait_for_files(sql, "sorted")
        unclustered = results(sql)
        trimmed = results(sql, "(SELECT n, shop, note, tags, price, _offset, _value FROM sorted WHERE n >= 1000)")
        by_shop = "SELECT sum(n) FROM sorted WHERE shop = 's2'"
        assert groups_read(sql, by_shop) >= 3
        keys = [f"SELECT n FROM sorted WHERE _key = md5('{n}')" for n in random.Random(1).sample(range(count), 10)]
        assert 10 <= sum(groups_read(sql, query) for query in keys) <= 14

        set_clustering("shop, unknown, tags")
        wait_for_order(["shop", "_offset"])
        assert groups_read(sql, by_shop) == 1
        assert "Resorted files" not in analyze(sql, by_shop)
        assert "Resorted files: 1" in analyze(sql, "SELECT n FROM sorted WHERE shop = 's7'")
        assert "Column files: 0" in analyze(sql, "SELECT n FROM sorted LIMIT 5")
        assert results(sql) == unclustered

        sql.execute("CREATE INDEX ON sorted (n)")
        lookup = "SELECT n, _offset FROM sorted WHERE n BETWEEN 5000 AND 5100"
        eventually(lambda: "Sorted copies" in analyze(sql, lookup), "a sorted copy of the clustered file")
        assert sql.execute(lookup).fetchall() == [(n, n) for n in range(5000, 5101)]

        for deleted in admin.delete_records([confluent_kafka.TopicPartition("sorted", 0, 1000)]).values():
            deleted.result()
        wait_for_order(["shop", "_offset"], first=1000)
    node.kill()
    node.start()
    with connect(node) as sql:
        assert results(sql) == trimmed
        set_clustering("")
        wait_for_order(["_offset"], first=1000)
        assert not any(map(is_clustered, files(node)))


@pytest.mark.full
def test_a_restart_keeps_a_clustered_file_and_not_its_input(node):
    with connect(node) as sql:
        # The order of a directory is arbitrary, so one partition might pass by chance.
        settings = "partitions = 6, columns = 'always', \"clustering.columns\" = 'shop'"
        sql.execute(f"CREATE TABLE t (n BIGINT, shop INT) WITH ({settings})")
        sql.execute(f"INSERT INTO t (_partition, n, shop) SELECT i % 6, i, i % 7 FROM range({6 * GROUP}) AS r(i)")
    eventually(lambda: sum(map(is_clustered, files(node))), "all files are clustered", equals=6)
    node.stop()
    clustered = sorted(filter(is_clustered, files(node)))
    stamps = [path.stat().st_mtime_ns for path in clustered]
    for path in clustered:
        path.with_name(re.sub(r"-\w{8}(\.\w{8}\.parquet)$", r"\1", path.name)).write_bytes(path.read_bytes())
    node.start()
    with connect(node) as sql:
        assert sql.execute("SELECT sum(shop) FROM t").fetchone()[0] > 0
    assert [path.stat().st_mtime_ns for path in clustered] == stamps


@pytest.mark.full
def test_the_builder_sorts_a_large_file_within_the_memory_limit(tmp_path):
    memory_bytes = 640 << 20
    with Node(tmp_path, {"sql-columns-cpu-percent": "100", "sql-memory-bytes": str(memory_bytes)}) as node:
        with connect(node) as sql:
            sql.execute("CREATE TABLE t (n BIGINT, shop TEXT) WITH (partitions = 1, columns = 'never')")
            sql.execute(f"INSERT INTO t SELECT i, i % 500 || repeat('x', 2000) FROM range({3 * GROUP}) AS r(i)")
        dlog(node, "topic", "alter", "t", "--config", "columns=always", "--config", "clustering.columns=shop")
        eventually(lambda: any(map(is_clustered, files(node))), "the file is clustered", wait_s=300)
        (builder,) = filter(is_column_builder, children_of(node.pid))
        assert peak_mb(builder) * 1e6 < memory_bytes


@pytest.mark.full
def test_the_iceberg_table_of_clustered_files_has_each_row_once(node):
    with connect(node) as sql:
        settings = "partitions = 1, columns = 'always', \"clustering.columns\" = 'shop'"
        sql.execute(f"CREATE TABLE t (n BIGINT, shop TEXT) WITH ({settings})")
        sql.execute(f"INSERT INTO t SELECT i, 's' || i % 500 FROM range({2 * GROUP}) AS r(i)")
    catalog = RestCatalog("dlog", uri=f"http://127.0.0.1:{node.http_port}/iceberg", auth={"type": "noop"})

    def is_published() -> bool:
        try:
            paths = [task.file.file_path for task in catalog.load_table("public.t").scan().plan_files()]
        except NoSuchTableError:
            return False
        return bool(paths) and all("-" in path.rsplit(".", 3)[1] for path in paths)

    eventually(is_published, "a snapshot of clustered files")
    table = catalog.load_table("public.t")
    assert sorted(table.scan().to_arrow()["n"].to_pylist()) == list(range(2 * GROUP))
    assert table.scan(row_filter="n = 499").to_arrow()["shop"].to_pylist() == ["s499"]
