"""The guide of docs/guides/sql/change-data-capture.md, with PostgreSQL, Kafka Connect and Debezium."""

import concurrent.futures
import functools
import itertools
import json
import os
import pathlib
import random
import re
import subprocess

import confluent_kafka
import debezium_types as types
import psycopg
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from drivers import CACHE
from node import BINARY, ROOT, Node, free_port
from postgresql import PostgreSql
from sql_clients import connect
from waiting import PATIENCE_S, eventually

import console

pytestmark = pytest.mark.full

PLUGIN = CACHE / "jars" / "debezium"
GUIDE = (ROOT / "docs/guides/sql/change-data-capture.md").read_text().split("\n## ")[1]
TYPES = """id int, at timestamptz, day date, price numeric(12,3), amount numeric, ms timestamp(3), us timestamp,
    clock time, span interval, token uuid, doc jsonb, bytes bytea, flag boolean, real8 float8, list int[], big text,
    PRIMARY KEY (id, at)"""
TYPED_ROWS = (
    r"""
    (1, '2026-01-02 03:04:05.5+02', '1969-12-31', -0.001, 12345.678901, '1960-01-01 00:00:00.123',
     '2026-01-02 03:04:05.000006', '23:59:59.999999', '3 days 04:05:06.5', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
     '{"a": [1, null]}', '\x00ff5c', true, 'Infinity', '{1,NULL}',
     (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i)),
    (2, '2026-01-02 03:04:05+00'"""
    + 14 * ", NULL"
    + ")"
)


class Site:
    """PostgreSQL, a node and a Connect worker."""

    def __init__(self, folder: pathlib.Path, postgres: PostgreSql, node: Node):
        self.folder, self.postgres, self.node = folder, postgres, node
        self.worker: subprocess.Popen | None = None
        self.log = folder / "connect.log"

    def start_worker(self, *files: str) -> None:
        options = ["-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={self.folder}"]
        command = [
            "java",
            *options,
            "-cp",
            f"{CACHE}/jars/frameworks/*",
            "org.apache.kafka.connect.cli.ConnectStandalone",
        ]
        with self.log.open("ab") as log:
            self.worker = subprocess.Popen([*command, *files], stdout=log, stderr=log, cwd=self.folder)

    def kill_worker(self) -> None:
        if self.worker:
            self.worker.kill()
            self.worker.wait()

    def plugins(self) -> pathlib.Path:
        (self.folder / "plugins").mkdir()
        (self.folder / "plugins/debezium").symlink_to(PLUGIN)
        return self.folder / "plugins"

    def follow_guide(self, settings: str) -> None:
        """`settings` are added to the connector's."""
        self.plugins()
        text = re.sub(r"<!-- not run:.*-->\n", "", GUIDE).replace("\nname=shop\n", f"\nname=shop\n{settings}\n")
        ports = {"9092": self.node.port, "5433": self.postgres.port, "8083": free_port()}
        text = re.sub("|".join(ports), lambda port: str(ports[port[0]]), text)
        environment = {
            **os.environ,
            "PATH": f"{BINARY.parent}:{os.environ['PATH']}",
            "DLOG_BOOTSTRAP": self.node.bootstrap,
        }
        for command, expected in console.steps(text):
            if command.startswith("connect-standalone.sh"):
                self.start_worker(*command.split()[2:])
                continue
            run = functools.partial(console.run, command, self.folder, environment)
            eventually(run, f"{command} prints {expected}", until=functools.partial(console.matches, expected))

    def source(self, statement: str) -> None:
        with self.postgres.connect() as connection:
            connection.execute(statement)

    def target(self, statement: str) -> list:
        with connect(self.node) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def expect_equal(self, table: str) -> None:
        with self.postgres.connect() as connection:
            rows = [(*row, None) for row in connection.execute(f"SELECT * FROM {table} ORDER BY id")]
        query = f'SELECT *, _error FROM "shop.public.{table}" ORDER BY id'
        eventually(lambda: self.target(query), f"the rows of {table}", equals=rows, ignoring=psycopg.OperationalError)


@pytest.fixture
def site(tmp_path, postgres_path):
    if not PLUGIN.exists():
        pytest.skip("Debezium is missing: run ./dev setup full")
    postgres = PostgreSql(postgres_path, {"wal_level": "logical"})
    with Node() as node:
        started = Site(tmp_path, postgres, node)
        try:
            postgres.connect().close()
            yield started
        finally:
            started.kill_worker()
            postgres.close()
            print(started.log.read_text(errors="replace")[-4000:] if started.log.exists() else "")


def check_types(site: Site, settings: str, table_settings: str) -> None:
    """Covers the snapshot, the WAL, an unchanged TOASTed value and a change of the primary key."""
    site.source(f"CREATE TABLE typed ({TYPES}); ALTER TABLE typed REPLICA IDENTITY FULL")
    site.source(f"INSERT INTO typed VALUES {TYPED_ROWS}")
    options = "format = 'debezium', partitions = 3" + table_settings
    site.target(f'CREATE TABLE "shop.public.typed" ({TYPES}) WITH ({options})')
    site.follow_guide(settings)
    site.expect_equal("typed")
    site.source("UPDATE typed SET flag = false; UPDATE typed SET id = 3 WHERE id = 1")
    site.source("INSERT INTO typed VALUES " + TYPED_ROWS.replace("(2,", "(4,"))
    site.expect_equal("typed")


def test_the_table_equals_postgresql_after_kills_of_each_part(site):
    check_types(site, "errors.retry.delay.max.ms=500\nretriable.restart.connector.wait.ms=500", "")
    # Without an offset after its snapshot, a worker would take a new one, which misses deletions.
    eventually((site.folder / "connect.offsets").read_bytes, "the worker stores an offset in the WAL",
               until=lambda stored: b"lsn" in stored and b"INITIAL" not in stored, ignoring=FileNotFoundError)
    chance = random.Random(1)

    def change_rows() -> None:
        with site.postgres.connect() as connection:
            for _ in range(100):
                key, amount = chance.randrange(30), chance.randrange(10_000) / 100
                connection.execute(
                    chance.choice(
                        [
                            (f"INSERT INTO sales VALUES ({key}, 't{key % 3}', {amount}, now()) "
                            f"ON CONFLICT (id) DO UPDATE SET amount = {amount}"),
                            f"UPDATE sales SET id = {chance.randrange(30, 1 << 30)} WHERE id = {key}",
                            f"DELETE FROM sales WHERE id = {key}",
                        ]
                    )
                )

    def kill_worker() -> None:
        site.kill_worker()
        site.start_worker("worker.properties", "shop.properties")

    def kill_node() -> None:
        site.node.kill()
        site.node.start()

    def kill_postgres() -> None:
        site.postgres.process.send_signal(3)  # An immediate shutdown, after which it recovers from its WAL.
        site.postgres.process.wait()
        site.postgres.start()

    for kill in (kill_worker, kill_node, kill_postgres):
        change_rows()
        kill()
        change_rows()
        site.expect_equal("sales")
    with site.postgres.connect() as connection:
        totals = connection.execute("SELECT town, sum(amount) FROM sales GROUP BY town ORDER BY town").fetchall()
    eventually(lambda: site.target("SELECT * FROM town_sales ORDER BY town"), "the view", equals=totals)


def test_the_connector_goes_on_when_the_source_widens_its_keys(site):
    columns = "id {}, price numeric({},2), code varchar({}), n int, PRIMARY KEY (id, price, code)"
    site.source(f"CREATE TABLE grown ({columns.format('int', 5, 2)})")
    site.source("INSERT INTO grown SELECT i, i, 'a', 0 FROM generate_series(1, 9) i")
    site.target(f"""CREATE TABLE "shop.public.grown" ({columns.format("int", 5, 2)}) WITH (format = 'debezium')""")
    site.follow_guide("")
    site.expect_equal("grown")
    for change in "id TYPE bigint", "price TYPE numeric(12,2)", "code TYPE text":
        site.target(f'ALTER TABLE "shop.public.grown" ALTER {change}')
        site.source(f"UPDATE grown SET n = n + 1; ALTER TABLE grown ALTER {change}; UPDATE grown SET n = n * 2")
        site.source("DELETE FROM grown WHERE id = (SELECT min(id) FROM grown)")
    site.source("INSERT INTO grown VALUES (1::bigint << 40, 1234567.5, 'long', 0)")
    site.expect_equal("grown")


def test_events_without_schemas_need_only_the_documented_settings(site):
    converters = "".join(
        f"{part}.converter=org.apache.kafka.connect.json.JsonConverter\n{part}.converter.schemas.enable=false\n"
        for part in ("key", "value")
    )
    settings = converters + "time.precision.mode=isostring\ndecimal.handling.mode=string"
    check_types(site, settings, ", debezium.decimals = 'string', schema.validation = false")
    site.source("ALTER TABLE typed REPLICA IDENTITY DEFAULT; UPDATE typed SET flag = true WHERE id = 3")
    query = """SELECT big, _error LIKE 'big: %REPLICA IDENTITY FULL%' FROM "shop.public.typed" WHERE id = 3"""
    eventually(lambda: site.target(query), "the error for the TOASTed value", equals=[(None, True)])
    site.source("TRUNCATE sales")
    eventually(
        lambda: "TRUNCATE this table too" in site.log.read_text(errors="replace"), "the connector reports the TRUNCATE"
    )


# The table's settings for the connectors whose events can be read without schemas.
SCHEMALESS = {
    "defaults": ", debezium.decimals = 'base64'",
    "strings": ", debezium.decimals = 'string'",
    "microseconds": ", debezium.time.unit = 'us'",
    "structured": "",
}


class Replay:
    """Writes the captured events of each type to a table, and compares that with PostgreSQL's."""

    def __init__(self, node: Node, rows: dict, events: dict):
        self.rows, self.events = rows, events
        self.sql = connect(node)
        self.registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{node.http_port}"})
        self.producer = confluent_kafka.Producer(
            {"bootstrap.servers": node.bootstrap, "partitioner": "murmur2", "max.in.flight": 1}
        )

    def produce(self, table: str, converter: str, events: list) -> set:
        parts = [[event[i] for event in events] for i in (0, 1)]
        if converter == "schemaless":
            parts = [map(types.without_schema, records) for records in parts]
        elif converter == "avro":
            parts = [types.as_avro(self.registry, f"{table}-{p}", r) for p, r in zip(("key", "value"), parts)]
        errors = set()
        self.producer.list_topics(table, PATIENCE_S)
        for key, value in zip(*parts):
            self.producer.produce(table, value, key, on_delivery=lambda error, _: errors.add(error and str(error)))
            if not errors:  # The first key decides the format, so an empty array must not overtake it.
                self.producer.flush(PATIENCE_S)
        assert self.producer.flush(PATIENCE_S) == 0
        return errors - {None}

    def differences(self, mode: str, converter: str, kind: types.Type) -> list:
        source, column = types.table_of(kind), kind.target or kind.source
        table, rows, events = f"{mode}_{converter}_{source}", dict(self.rows[source]), self.events[mode, source]
        if kind.source == "time" and mode in ("strings", "structured"):  # Debezium loses 24:00.
            del rows[len(rows) - 1]
            events = [event for event in events if json.loads(event[1])["payload"]["after"]["n"] in rows]
        self.sql.execute(
            f"""CREATE TABLE {table} (k {column if kind.is_key else "int"} PRIMARY KEY, n int, v {column}) WITH (
            format = 'debezium', partitions = 2 {SCHEMALESS[mode] * (converter == "schemaless")})"""
        )
        if errors := self.produce(table, converter, events):
            return [*errors]
        shown = kind.shown.format
        query = f"SELECT n, {shown('k' if kind.is_key else 'v')}, {shown('v')}, _error FROM {table}"
        read = self.sql.execute(query).fetchall()
        expected = [(n, text, text, None) for n, text in rows.items()]
        if sorted(read, key=repr) != sorted(expected, key=repr):
            return [(len(read), len(expected)), *sorted({*read} ^ {*expected}, key=repr)[:6]]
        if not kind.is_key:
            return []
        # SQL must look up and write the producer's keys. The limits of a type are at the ends of its values.
        keys = {*[*rows.values()][:8], *[*rows.values()][-3:]}
        missed = [key for key in keys
                  if self.sql.execute(f"DELETE FROM {table} WHERE k = {literal(key)}").rowcount != 1]
        return missed + [*self.sql.execute(f"SELECT count(*) FROM {table} HAVING count(*) <> {len(rows) - len(keys)}")]

    def all_differences(self, mode: str, converter: str) -> dict:
        kinds = types.MODES[mode][1]
        if (mode, converter) == ("defaults", "schemaless"):  # These events do not state their units.
            kinds = [kind for kind in kinds if kind not in types.TIMES]
        found = {}
        with self.sql:
            for kind in kinds:
                if differences := self.differences(mode, converter, kind):
                    print(mode, converter, kind.source, differences, flush=True)
                    found[mode, converter, kind.source] = differences
        return found


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def test_each_type_equals_postgresql_as_key_and_value(site):
    rows, events = types.capture(site)
    site.kill_worker()
    formats = itertools.product(types.MODES, ("embedded", "schemaless", "avro"))
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        found = pool.map(lambda one: Replay(site.node, rows, events).all_differences(*one), formats)
        assert not [name for differences in found for name in differences]
