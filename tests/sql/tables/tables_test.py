"""Tables with a primary key: rows change for clients of PostgreSQL, and Kafka's clients see each change."""

import json
import shutil
import threading

import confluent_kafka
import drivers
import psycopg
import pytest
import sqlalchemy
from node import BINARY, Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually


def psql(node: Node, command: str, *options: str) -> str:
    """Rows without their header, unless there are other options."""
    place = ["-h", "127.0.0.1", "-p", str(node.postgres_port), "-U", "ann", "-d", "dlog"]
    return drivers.run(["psql", "-X", *(options or ("-A", "-t")), "-v", "ON_ERROR_STOP=1", *place, "-c", command])


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("tables")


@pytest.fixture(scope="module")
def node(folder):
    with Node(folder) as made:
        yield made


def test_rows_change_and_each_change_is_a_record(node):
    psql(node, "CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR)")
    assert psql(node, "INSERT INTO users VALUES (1, 'ann'), (2, 'bob')") == "INSERT 0 2\n"
    assert psql(node, "UPDATE users SET name = 'Ann' WHERE id = 1") == "UPDATE 1\n"
    assert psql(node, "DELETE FROM users WHERE id = 2") == "DELETE 1\n"
    assert psql(node, "SELECT * FROM users") == "1|Ann\n"
    assert '"users_pkey" PRIMARY KEY, btree (id)' in psql(node, r"\d users", "--quiet")
    read = drivers.run(["kcat", "-b", node.bootstrap, "-C", "-t", "users", "-e", "-q", "-Z", "-f", "%k %s\n"])
    records = [line.partition(" ")[::2] for line in read.splitlines()]
    assert [key for key, _ in records] == ["1", "2", "1", "2"]
    assert json.loads(records[2][1]) == {"id": 1, "name": "Ann"}
    assert records[3][1] == "NULL"


def test_tools_make_and_see_indexes(node):
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://ann@127.0.0.1:{node.postgres_port}/dlog")
    sales = sqlalchemy.Table(
        "sales", sqlalchemy.MetaData(), sqlalchemy.Column("id", sqlalchemy.BigInteger, primary_key=True,
                                                          autoincrement=False),
        sqlalchemy.Column("city", sqlalchemy.Text, index=True), sqlalchemy.Column("day", sqlalchemy.Date))
    sqlalchemy.Index("recent", sales.c.city, sales.c.day.desc())
    sales.create(engine)
    indexes = sqlalchemy.inspect(engine).get_indexes("sales")
    assert [(index["name"], index["column_names"], index.get("column_sorting")) for index in indexes] == [
        ("ix_sales_city", ["city"], None), ("recent", ["city", "day"], {"day": ("desc",)})]
    assert '"recent" btree (city, day DESC)' in psql(node, r"\d sales", "--quiet")
    assert "public|recent|index|dlog|sales\n" in psql(node, r"\di")
    psql(node, "INSERT INTO sales SELECT range, 'city ' || range % 100, NULL FROM range(1000)")
    with connect(node) as connection:
        for condition, value in (("city = %s", "city 7"), ("city = ANY(%s::text[])", ["city 7", "city 8"])):
            assert "INDEX_SCAN" in connection.execute(f"EXPLAIN FROM sales WHERE {condition}", [value]).fetchone()[1]
    assert psql(node, "DROP INDEX ix_sales_city") == "DROP INDEX\n"
    psql(node, "ALTER TABLE sales DROP COLUMN day")
    assert psql(node, "SELECT indexname FROM pg_indexes WHERE tablename = 'sales'") == "sales_pkey\n"


def test_a_key_is_there_once(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE once (id BIGINT PRIMARY KEY)")
        connection.execute("INSERT INTO once VALUES (1)")
        with pytest.raises(psycopg.errors.UniqueViolation, match="once_pkey"):
            connection.execute("INSERT INTO once VALUES (1)")


def test_writers_at_the_same_time_lose_nothing(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE counters (id BIGINT PRIMARY KEY, n BIGINT)")
        connection.execute("INSERT INTO counters VALUES (1, 0)")

    def count():
        with connect(node) as connection:
            for _ in range(20):
                connection.execute("UPDATE counters SET n = n + 1 WHERE id = 1")

    threads = [threading.Thread(target=count) for _ in range(3)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert psql(node, "SELECT n FROM counters") == "60\n"


def test_records_of_others_stop_no_statement(node):
    psql(node, "CREATE TABLE shared (id BIGINT PRIMARY KEY, n BIGINT) WITH (schema.validation = false)")
    psql(node, "INSERT INTO shared VALUES (1, 1)")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    for key in (b"x", b"01", b"1.0", b"\xff"):
        producer.produce("shared", b'{"n":7}', key)
    assert producer.flush(PATIENCE_S) == 0
    assert psql(node, "UPDATE shared SET n = n + 1") == "UPDATE 5\n"
    assert psql(node, "SELECT id, n FROM shared WHERE id = 1") == "1|2\n"
    assert psql(node, "DELETE FROM shared WHERE id IS NULL") == "DELETE 4\n"
    assert psql(node, "SELECT id, n FROM shared") == "1|2\n"


def test_a_commit_does_not_wait_for_a_transaction_that_another_client_keeps_open(node):
    for table in ("held", "free"):
        psql(node, f"CREATE TABLE {table} (id BIGINT PRIMARY KEY)")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "slow"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("held", b"{}", b"1")
    assert producer.flush(PATIENCE_S) == 0
    with connect(node) as connection:
        connection.execute("INSERT INTO held VALUES (2)")
        with connection.transaction():
            connection.execute("INSERT INTO held VALUES (3)")
            connection.execute("INSERT INTO free VALUES (3)")
        assert connection.execute("SELECT id FROM free").fetchall() == [(3,)]
        assert connection.execute("SELECT id FROM held ORDER BY id").fetchall() == [(2,), (3,)]
        assert connection.execute("DELETE FROM held WHERE id = 2").rowcount == 1
        producer.commit_transaction(PATIENCE_S)
        assert connection.execute("SELECT id FROM held ORDER BY id").fetchall() == [(1,), (3,)]


def test_a_transaction_over_two_tables_is_one(node):
    with connect(node, autocommit=False) as connection:
        connection.execute("CREATE TABLE debit (id BIGINT PRIMARY KEY, sum BIGINT)")
        connection.execute("CREATE TABLE credit (id BIGINT PRIMARY KEY, sum BIGINT)")
        connection.execute("INSERT INTO debit VALUES (1, 100)")
        connection.execute("INSERT INTO credit VALUES (1, 0)")
        connection.commit()
        connection.execute("UPDATE debit SET sum = sum - 30")
        connection.execute("UPDATE credit SET sum = sum + 30")
        with connect(node) as other:
            assert other.execute("SELECT d.sum, c.sum FROM debit d, credit c").fetchone() == (100, 0)
        connection.commit()
    assert psql(node, "SELECT d.sum, c.sum FROM debit d, credit c") == "70|30\n"


def test_rows_are_there_after_a_restart(folder):
    with Node(folder / "again") as node:
        psql(node, "CREATE TABLE kept AS SELECT 1 AS other")
        psql(node, "CREATE TABLE rows (id BIGINT PRIMARY KEY, n BIGINT)")
        psql(node, "INSERT INTO rows SELECT range, range FROM range(40000)")
        psql(node, "UPDATE rows SET n = 0 WHERE id < 10")
        assert psql(node, "SELECT count(*), sum(n) FROM rows") == "40000|799979955\n"
    with Node(folder / "again") as node:
        assert psql(node, "SELECT count(*), sum(n) FROM rows") == "40000|799979955\n"


def test_topics_from_an_older_backup_have_the_rows_of_their_records(tmp_path):
    with Node(tmp_path) as node:
        psql(node, "CREATE TABLE stock (id BIGINT PRIMARY KEY, n BIGINT)")
        psql(node, "INSERT INTO stock SELECT range, 1 FROM range(1000)")
        node.stop()
        shutil.copytree(node.data / "topics", tmp_path / "backup")
        meta = (node.data / "meta").read_bytes()
        node.start()
        psql(node, "INSERT INTO stock SELECT range, 1 FROM range(1000, 41000)")
        assert psql(node, "SELECT count(*), sum(n) FROM stock") == "41000|41000\n"
        node.stop()
        shutil.rmtree(node.data / "topics")
        shutil.move(tmp_path / "backup", node.data / "topics")
        (node.data / "meta").write_bytes(meta)
        node.start()
        # The log grows beyond where it was: only its leader epochs tell that it is another one.
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
        for i in range(45_000):
            producer.produce("stock", b'{"n":2}', str(i % 500))
        assert producer.flush(PATIENCE_S) == 0
        assert psql(node, "SELECT count(*), sum(n) FROM stock") == "1000|1500\n"


def test_a_table_that_was_queried_is_kept_up_without_a_session(tmp_path):
    with Node(tmp_path) as node:
        psql(node, "CREATE TABLE stock (id BIGINT PRIMARY KEY, n BIGINT)")
        assert psql(node, "SELECT count(*) FROM stock") == "0\n"
        eventually(lambda: node.metric("dlog_sql_sessions"), "the session is gone", equals=0)
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
        for i in range(1000):
            producer.produce("stock", b'{"n":2}', str(i))
        assert producer.flush(PATIENCE_S) == 0
        eventually(lambda: node.metric("dlog_sql_tail_bytes") > 10_000, "the engine has the records")
        assert psql(node, "SELECT sum(n) FROM stock") == "2000\n"
        eventually(lambda: node.metric("dlog_sql_index_bytes") > 0, "the decoded rows are counted")
        drivers.run([BINARY, "topic", "delete", "stock", "--bootstrap", node.bootstrap])
        held = ("dlog_sql_tail_bytes", "dlog_sql_index_bytes")
        eventually(lambda: sum(map(node.metric, held)), "the memory is free", equals=0)
        eventually(lambda: list((node.data / "sql-tables").iterdir()), "the files are removed", equals=[])


def test_a_new_node_begins_with_a_copy_of_anothers_rows(tmp_path):
    with NodeCluster(tmp_path, 2) as cluster:
        first = cluster.nodes[1]
        psql(first, "CREATE TABLE many (id BIGINT PRIMARY KEY, n BIGINT)")
        psql(first, "INSERT INTO many SELECT range, range FROM range(150000)")
        total = "SELECT count(*), sum(n) FROM many"
        assert psql(first, total) == "150000|11249925000\n"
        psql(first, "UPDATE many SET n = 0 WHERE id = 7")
        cluster.add(3)
        fresh = cluster.nodes[3]
        assert psql(fresh, total) == "150000|11249924993\n"
        fresh.wait_for_log("initialized a table from another node's copy")
        psql(fresh, "UPDATE many SET n = 7 WHERE id = 7")
        assert psql(first, total) == "150000|11249925000\n"
        for node in (first, fresh):
            eventually(
                lambda node=node: [file.name for file in (node.data / "sql-tables").iterdir()],
                "no temporary file is left",
                until=lambda files: files and not any("~" in name for name in files),
            )


def test_a_quota_slows_changes_down(tmp_path):
    with Node(tmp_path) as node, connect(node) as connection:
        connection.execute("CREATE TABLE notes (id BIGINT PRIMARY KEY, note VARCHAR)")
        connection.execute("INSERT INTO notes VALUES (1, '')")
        quota = ["quota", "set", "--client-id", "dlog-sql", "producer_byte_rate=100000"]
        drivers.run([str(BINARY), *quota, "--bootstrap", node.bootstrap])

        def is_throttled() -> bool:
            connection.execute("UPDATE notes SET note = %s WHERE id = 1", ["x" * 40_000])
            return node.metric('dlog_throttled_requests_total{quota="producer_byte_rate"}') > 0

        eventually(is_throttled, "a change that is over the quota")
