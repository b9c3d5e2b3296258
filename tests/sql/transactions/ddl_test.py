"""DDL commits on real nodes. src/sql/node/sqlnode/sql_ddl_test.cc crashes a node at each step of one."""

import concurrent.futures
import contextlib
import itertools
import subprocess

import psycopg
import pytest
from node import BINARY, Node, NodeCluster
from sql_clients import connect
from waiting import eventually

ROWS = 8


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with NodeCluster(tmp_path_factory.mktemp("ddl")) as running:
        yield running


@pytest.fixture(scope="module")
def standalone(tmp_path_factory):
    """For time travel to `now`. A cluster's commit timestamps only approximate the clock (docs/guides/sql/sql.md)."""
    with Node(tmp_path_factory.mktemp("standalone")) as running:
        yield running


def migration(table: str, number: int) -> str:
    """Replaces the table by a new one, and adds a column and a row to its journal."""
    return f"""BEGIN;
        DROP TABLE IF EXISTS {table};
        CREATE TABLE {table} (id INT PRIMARY KEY, number INT) WITH (partitions = 2);
        INSERT INTO {table} SELECT range, {number} FROM range({ROWS});
        ALTER TABLE {table}_journal ADD COLUMN step_{number} INT;
        INSERT INTO {table}_journal (number) VALUES ({number});
        COMMIT"""


def last_migration(node: Node, table: str) -> int:
    """Checks that the journal's rows and columns, and the table, are those of the same migrations."""
    with connect(node) as sql:
        sql.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        journal = sql.execute(f"SELECT * FROM {table}_journal ORDER BY number")
        numbers = [row[0] for row in journal]
        assert [column.name for column in journal.description[1:]] == [f"step_{number}" for number in numbers]
        assert sql.execute(f"SELECT number FROM {table}").fetchall() == [(numbers[-1],)] * ROWS
        return numbers[-1]


def test_a_later_statement_on_another_node_sees_the_change(cluster):
    with connect(cluster.nodes[1]) as sql, connect(cluster.nodes[2], prepare_threshold=None) as other:
        sql.execute("CREATE TABLE seen_0 (id INT PRIMARY KEY); INSERT INTO seen_0 VALUES (1)")
        for number in range(1, 6):
            sql.execute(f"ALTER TABLE seen_{number - 1} RENAME TO seen_{number}")
            assert other.execute(f"SELECT count(*) FROM seen_{number}").fetchone() == (1,)
            sql.execute(f"ALTER TABLE seen_{number} ADD COLUMN c{number} INT")
            assert len(other.execute(f"SELECT * FROM seen_{number}").description) == number + 1
        sql.execute("DROP TABLE seen_5")
        with pytest.raises(psycopg.errors.UndefinedTable):
            other.execute("INSERT INTO seen_5 (id) VALUES (2)")
        sql.execute("UNDROP TABLE seen_5")
        assert other.execute("SELECT id FROM seen_5").fetchall() == [(1,)]


def test_concurrent_creations_of_one_table_all_succeed_with_if_not_exists(cluster):
    def create(node: Node) -> None:
        with connect(node) as sql:
            for number in range(10):
                sql.execute(f"CREATE TABLE IF NOT EXISTS contended_{number} (id INT PRIMARY KEY)")

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(create, [*cluster.nodes.values()] * 2))


def test_a_transaction_truncates_the_table_that_it_restores(cluster):
    with connect(cluster.nodes[1]) as sql:
        sql.execute("CREATE TABLE refilled AS SELECT 1 AS n")
        sql.execute("DROP TABLE refilled")
        sql.execute("UNDROP TABLE refilled; TRUNCATE refilled; INSERT INTO refilled VALUES (2)")
        assert sql.execute("SELECT n FROM refilled").fetchall() == [(2,)]


def test_an_unknown_owner_is_a_notice_also_for_a_new_table(cluster):
    with connect(cluster.nodes[1]) as sql:
        notices = []
        sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        sql.execute("CREATE TABLE dumped (id SERIAL PRIMARY KEY); ALTER TABLE dumped OWNER TO postgres")
        sql.execute("ALTER TABLE dumped OWNER TO dlog")
        assert notices == [f'OWNER TO is ignored: role "{role}" does not exist' for role in ("postgres", "dlog")]


def migrate_until_killed(node: Node, table: str, numbers: itertools.count, acknowledged: list[int]) -> None:
    with connect(node) as sql:
        while not sql.closed:
            number = next(numbers)
            try:
                sql.execute(migration(table, number))
                acknowledged.append(number)
            except psycopg.OperationalError:
                with contextlib.suppress(psycopg.OperationalError):  # The kill can come before or after the error.
                    sql.rollback()


def kill_during_migrations(victim: Node, witness: Node, table: str, rounds: int) -> None:
    with connect(victim) as sql:
        sql.execute(f"CREATE TABLE {table}_journal (number INT PRIMARY KEY) WITH (partitions = 2)")
    numbers, acknowledged = itertools.count(), []

    def assert_whole(node: Node) -> None:
        last = eventually(lambda: last_migration(node, table), "the tables can be read", until=lambda _: True,
                          ignoring=psycopg.OperationalError)
        assert last >= acknowledged[-1]

    for _ in range(rounds):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            wanted = len(acknowledged) + 2
            migrating = pool.submit(migrate_until_killed, victim, table, numbers, acknowledged)
            try:
                eventually(lambda: len(acknowledged) >= wanted or migrating.done(), "migrations commit")
            finally:
                victim.kill()
            migrating.result()
        if witness is not victim:
            assert_whole(witness)
        victim.start()
        assert_whole(victim)


@pytest.mark.parametrize("rounds", [2, pytest.param(20, marks=pytest.mark.full)])
def test_kill_during_migrations_leaves_all_or_nothing(tmp_path, rounds):
    # After a crash, commit timestamps run ahead of the clock for seconds, which would fail the tests of time travel.
    with NodeCluster(tmp_path, steady_leaders=False, settings={"failure-detection-ms": "1000"}) as cluster:
        kill_during_migrations(cluster.nodes[1], cluster.nodes[2], "killed", rounds)


@pytest.mark.parametrize("rounds", [2, pytest.param(20, marks=pytest.mark.full)])
def test_kill_of_a_standalone_node_during_migrations_leaves_all_or_nothing(tmp_path, rounds):
    with Node(tmp_path) as node:
        kill_during_migrations(node, node, "killed", rounds)


@pytest.mark.full
@pytest.mark.parametrize("ddl", ["ALTER TABLE aging ADD PRIMARY KEY (n); ALTER TABLE aging RENAME TO aged", None])
def test_a_snapshot_of_a_log_fails_once_compaction_has_begun(tmp_path, ddl):
    settings = ["cleanup.policy=compact", "min.compaction.lag.ms=0", "max.compaction.lag.ms=1"]
    with Node(tmp_path, {"cores": "1", "log-cleaner-backoff-ms": "50"}) as node, connect(node) as sql:
        kind = "TABLE" if ddl else "STREAM"
        sql.execute(f"CREATE {kind} aging (n INT) WITH (partitions = 1, columns = 'never')")
        sql.execute("INSERT INTO aging VALUES (1), (2)")
        with connect(node) as reader:
            reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
            assert reader.execute("SELECT sum(n) FROM aging").fetchone() == (3,)
            if ddl:
                sql.execute(ddl)
            name = "aged" if ddl else "aging"
            command = [BINARY, "topic", "alter", name, "--bootstrap", node.bootstrap]
            subprocess.run([*command, *(word for one in settings for word in ("-c", one))], check=True)

            def has_failed() -> bool:
                try:
                    assert reader.execute("SELECT sum(n) FROM aging").fetchone() == (3,)
                except psycopg.Error as error:
                    assert error.sqlstate == "72000", error
                    return True
                return False

            eventually(has_failed, "the reader notices the compaction")


def test_version_does_not_read_a_renamed_table_from_before_its_primary_key(cluster):
    with connect(cluster.nodes[1]) as sql:
        sql.execute("CREATE TABLE loose (n INT) WITH (partitions = 1)")
        sql.execute("INSERT INTO loose VALUES (1), (2)")
        time = sql.execute("SELECT clock_timestamp()::text").fetchone()[0]
        sql.execute("ALTER TABLE loose ADD PRIMARY KEY (n)")
        sql.execute("ALTER TABLE loose RENAME TO keyed")
        end = sql.execute("SELECT max(_offset) + 1 FROM keyed").fetchone()[0]
        assert sql.execute(f"SELECT sum(n) FROM keyed AT (VERSION => {end})").fetchone() == (3,)
        sql.execute("SET time_travel_by = record_time")
        for point in ("VERSION => 2", f"TIMESTAMP => '{time}'"):
            with pytest.raises(psycopg.errors.FeatureNotSupported):
                sql.execute(f"SELECT * FROM keyed AT ({point})")


def now(sql: psycopg.Connection) -> str:
    return sql.execute("SELECT clock_timestamp()::text").fetchone()[0]


def test_a_live_query_does_not_read_a_version_from_before_a_rewrite(cluster):
    with connect(cluster.nodes[1]) as sql:
        sql.execute("CREATE TABLE plain (n INT) WITH (partitions = 1)")
        sql.execute("INSERT INTO plain VALUES (1), (2)")
        sql.execute("ALTER TABLE plain ADD PRIMARY KEY (n)")
        sql.execute("CREATE VIEW early AS SELECT n FROM plain AT (VERSION => 2)")
        for number, source in enumerate(("plain AT (VERSION => 2)", "early")):
            with pytest.raises(psycopg.Error, match="truncated or rewritten"):
                sql.execute(f"CREATE MATERIALIZED VIEW total_{number} AS SELECT sum(n) AS n FROM {source}")
                eventually(lambda: sql.execute(f"SELECT * FROM total_{number}").fetchall(), "the first refresh")


def test_time_travel_to_a_purged_table_fails(standalone):
    with connect(standalone) as sql, connect(standalone) as reader:
        sql.execute("CREATE TABLE purged (n INT) WITH (partitions = 1); INSERT INTO purged VALUES (1)")
        at = f"AT (TIMESTAMP => TIMESTAMPTZ '{now(sql)}')"
        reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        sql.execute("DROP TABLE purged PURGE")
        for name in ("purged", "unused"):
            sql.execute(f"CREATE TABLE {name} (n INT) WITH (partitions = 1)")
        with pytest.raises(psycopg.errors.SnapshotTooOld, match="no longer kept"):
            sql.execute(f"SELECT * FROM purged {at}")
        assert sql.execute(f"SELECT * FROM unused {at}").fetchall() == []
        with pytest.raises(psycopg.errors.SerializationFailure):
            reader.execute("SELECT * FROM purged")


def test_graph_queries_read_the_definitions_of_their_time_or_fail(standalone):
    with connect(standalone) as sql:
        sql.execute("CREATE TABLE people (id INT PRIMARY KEY, age INT) WITH (partitions = 1)")
        sql.execute("INSERT INTO people VALUES (1, 30)")
        sql.execute("CREATE PROPERTY GRAPH town VERTEX TABLES (people LABEL Person)")
        sql.execute("CREATE FACTS known")
        sql.execute("CALL sparql('known', 'INSERT DATA { <a:s> <a:p> <a:o> }')")
        time = now(sql)
        at = f"at => TIMESTAMPTZ '{time}'"
        query = "SELECT * FROM cypher('town', 'MATCH (p:Person) RETURN p.age'"
        sql.execute(f"SET as_of = '{time}'")
        assert len(sql.execute(f"{query})").fetchall()) == 1
        sql.execute("RESET as_of")
        sql.execute("INSERT INTO people VALUES (2, 40)")
        assert len(sql.execute(f"{query}, {at})").fetchall()) == 1
        for change in ("ALTER TABLE people DROP COLUMN age",
                       "DROP TABLE town; CREATE TABLE pets (id INT PRIMARY KEY);"
                       "CREATE PROPERTY GRAPH town VERTEX TABLES (pets LABEL Person)"):
            sql.execute(change)
            with pytest.raises(psycopg.errors.FeatureNotSupported):
                sql.execute(f"{query}, {at})")
        sql.execute("DROP TABLE known")
        sql.execute("CREATE FACTS known")
        assert len(sql.execute(f"SELECT * FROM sparql('known', 'SELECT * {{ ?s ?p ?o }}', {at})").fetchall()) == 1


@pytest.mark.full
def test_a_snapshot_of_a_compacted_log_fails_once_later_records_replace_its_own(tmp_path):
    settings = ["cleanup.policy=compact", "min.compaction.lag.ms=0", "max.compaction.lag.ms=1"]
    with Node(tmp_path, {"cores": "1", "log-cleaner-backoff-ms": "50"}) as node, connect(node) as sql:
        command = [BINARY, "topic", "create", "latest", "--partitions", "1", "--bootstrap", node.bootstrap]
        subprocess.run([*command, *(word for one in settings for word in ("-c", one))], check=True)
        values = "SELECT string_agg(value::text, '' ORDER BY _offset) FROM latest"

        def write(key: str, value: str) -> None:
            sql.execute(f"INSERT INTO latest (_key, value) VALUES ('{key}', '{value}')")

        def await_compaction(expected: str) -> None:
            eventually(lambda: sql.execute(values).fetchone() == (expected,), "compaction")

        for key, value in ("a1", "b2", "b3"):
            write(key, value)
        await_compaction("13")
        with connect(node) as reader:
            reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
            assert reader.execute(values).fetchone() == ("13",)
            past = f"{values} AT (TIMESTAMP => '{now(sql)}')"
            assert sql.execute(past).fetchone() == ("13",)
            write("b", "4")
            await_compaction("14")
            for session, query in ((reader, values), (sql, past), (sql, f"{values} AT (VERSION => 3)")):
                with pytest.raises(psycopg.Error) as failure:
                    session.execute(query)
                assert failure.value.sqlstate == "72000"
