"""UPDATE and DELETE without a primary key, writes inside WITH, and INSERT with fewer values than columns."""

import concurrent.futures
import time

import psycopg
import pytest
from dlog_command import dlog
from node import Node
from postgresql import PostgreSql
from sql_clients import connect
from sql_results import rows_of

# In both scripts, each line is one statement.
WITHOUT_KEYS = """
CREATE TABLE plain (a INT, b TEXT DEFAULT 'x', c CHAR(3))
INSERT INTO plain VALUES (1), (1), (2)
INSERT INTO plain SELECT 3, 'y' RETURNING *
INSERT INTO plain VALUES (1, 'a', 'b', 'c')
UPDATE plain SET a = 1 / (a - 2)
UPDATE plain SET b = 'one' WHERE a = 1 RETURNING *
INSERT INTO plain VALUES (1, 'one', NULL)
INSERT INTO plain VALUES (7) ON CONFLICT DO NOTHING
SELECT * FROM plain
DELETE FROM plain WHERE a = 1
SELECT count(*) FROM pg_index WHERE indrelid = 'plain'::regclass
SELECT column_name, is_nullable FROM information_schema.columns WHERE table_name = 'plain'
ALTER TABLE plain ADD PRIMARY KEY (a)
INSERT INTO plain VALUES (2)
SELECT * FROM plain
CREATE TABLE made AS SELECT n, n % 2 AS odd FROM generate_series(1, 6) AS n
BEGIN
INSERT INTO made VALUES (7, 1)
SAVEPOINT before
DELETE FROM made WHERE odd = 1 RETURNING n
ROLLBACK TO before
SELECT * FROM made
DELETE FROM made USING plain WHERE plain.a = made.n
SELECT * FROM made
ROLLBACK
SELECT * FROM made
MERGE INTO made USING plain ON a = n WHEN MATCHED THEN UPDATE SET odd = 9 WHEN NOT MATCHED THEN INSERT VALUES (a, 8)
SELECT * FROM made
ALTER TABLE made ADD PRIMARY KEY (odd)
TRUNCATE made
SELECT * FROM made
CREATE TABLE child (a INT REFERENCES plain ON DELETE CASCADE, tag TEXT UNIQUE CHECK (tag <> ''))
CREATE TABLE other_child (a INT REFERENCES plain)
INSERT INTO child VALUES (2, 'p'), (2, 'q'), (3, 'r'), (7, 's')
INSERT INTO other_child VALUES (7)
DELETE FROM plain WHERE a = 7
DELETE FROM plain WHERE a = 2
UPDATE child SET tag = 's'
UPDATE child SET tag = ''
SELECT * FROM child
CREATE TABLE counted (word TEXT UNIQUE, n INT)
INSERT INTO counted VALUES ('a', 1), (NULL, 1)
INSERT INTO counted VALUES ('a', 1), ('b', 1) ON CONFLICT (word) DO UPDATE SET n = counted.n + 1 RETURNING *
SELECT * FROM counted
CREATE TABLE grown (n INT)
INSERT INTO grown VALUES (1), (1)
ALTER TABLE grown ADD COLUMN m INT DEFAULT 4, ALTER n TYPE TEXT
SELECT * FROM grown
DELETE FROM grown WHERE ctid IN (SELECT ctid FROM grown LIMIT 1)
ALTER TABLE grown ADD COLUMN id SERIAL PRIMARY KEY
SELECT * FROM grown
CREATE TABLE locked AS SELECT 1 AS n
SELECT * FROM locked FOR UPDATE
"""

INSIDE_WITH = """
CREATE TABLE item (id SERIAL PRIMARY KEY, n INT CHECK (n >= 0), tag VARCHAR(5) UNIQUE)
CREATE TABLE part (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, item INT REFERENCES item ON DELETE CASCADE)
CREATE TABLE trail (id INT, n INT)
WITH i AS (INSERT INTO item (n, tag) VALUES (1, 'a'), (2, 'b'), (3, 'c') RETURNING *) SELECT * FROM i
WITH u AS (UPDATE item SET n = n + 10 RETURNING id, n) SELECT item.n, u.n FROM item JOIN u USING (id)
WITH t AS (INSERT INTO trail VALUES (0, 0)), u AS (INSERT INTO trail SELECT 1, count(*) FROM trail) TABLE trail
SELECT * FROM trail
WITH p AS (INSERT INTO part (item) VALUES (9)) INSERT INTO item VALUES (9, 9, 'z')
WITH p AS (INSERT INTO part (item) VALUES (99)) INSERT INTO trail VALUES (99, 0)
WITH p AS (INSERT INTO part VALUES (50, 9)) SELECT 1
WITH u AS (UPDATE item SET n = -1 RETURNING 1) SELECT 1
WITH i AS (INSERT INTO item VALUES (20, 0, 'k')) INSERT INTO item VALUES (21, 0, 'k')
WITH i AS (INSERT INTO item VALUES (20, 0, 'k')) INSERT INTO item VALUES (20, 0, 'l')
WITH i AS (INSERT INTO trail VALUES (98, 0)) SELECT 1 / (n - 9) FROM item
WITH gone (a, b) AS (DELETE FROM item WHERE id = 9 RETURNING id, n) INSERT INTO trail SELECT * FROM gone RETURNING *
SELECT count(*) FROM part
WITH gone AS (DELETE FROM item WHERE id = 1 RETURNING *) INSERT INTO item SELECT id, 0, tag FROM gone
WITH u AS (UPDATE item SET n = 5 WHERE id = 5 RETURNING id) INSERT INTO item SELECT 5, 5 WHERE NOT EXISTS (TABLE u)
WITH i AS (INSERT INTO item VALUES (5, 1) ON CONFLICT DO NOTHING RETURNING n) TABLE i UNION ALL SELECT n FROM item
WITH i AS (INSERT INTO item VALUES (5, 1) ON CONFLICT (id) DO UPDATE SET n = 6 RETURNING n) TABLE i
WITH s AS (SELECT nextval('item_id_seq') AS v), t AS (INSERT INTO trail SELECT v, 1 FROM s) SELECT v FROM s
WITH s AS (SELECT nextval('item_id_seq')), t AS (DELETE FROM trail WHERE id = 0) SELECT currval('item_id_seq')
WITH item AS (DELETE FROM item WHERE id = 2 RETURNING n + 1, tag) SELECT * FROM item
WITH RECURSIVE r (k) AS (SELECT 1 UNION SELECT 3 FROM r), d AS (DELETE FROM item USING r WHERE id = k) TABLE r
WITH a AS (SELECT 4 AS v), w AS (WITH b AS (SELECT v + 1 AS v FROM a) UPDATE item SET n = v FROM b RETURNING n) TABLE w
WITH trail AS (DELETE FROM item) SELECT * FROM trail
WITH n AS (DELETE FROM item WHERE id < 0) SELECT n FROM item
WITH d AS (DELETE FROM item), d AS (SELECT 1) SELECT 1
WITH d AS (DELETE FROM item) DROP TABLE trail
BEGIN READ ONLY
WITH d AS (DELETE FROM item) SELECT 1
ROLLBACK
WITH d AS (DELETE FROM trail) SELECT count(*) FROM trail
SELECT * FROM trail
SELECT * FROM item
"""


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def outcome(connection: psycopg.Connection, statement: str):
    """Returns the SQLSTATE of an error, or else the command tag, the column names and the sorted rows."""
    result = connection.pgconn.exec_(statement.encode())
    if result.status == psycopg.pq.ExecStatus.FATAL_ERROR:
        return result.error_field(psycopg.pq.DiagnosticField.SQLSTATE).decode()
    return result.command_status, [result.fname(i) for i in range(result.nfields)], sorted(rows_of(result), key=repr)


def settings_of(node, table: str) -> str:
    return dlog(node, "topic", "describe", table)


def test_the_first_update_gives_row_ids_and_parts_of_with_share_a_snapshot(sql):
    sql.execute("CREATE TABLE twins (n INT, m INT DEFAULT 7); INSERT INTO twins VALUES (1), (1), (2)")
    assert sql.execute("UPDATE twins SET n = 3 WHERE n = 1").rowcount == 2
    moved = sql.execute("""WITH gone AS (DELETE FROM twins WHERE n = %s RETURNING *)
                           SELECT *, (SELECT count(*) FROM twins) FROM gone""", [2])
    assert moved.fetchall() == [(2, 7, 3)]
    assert sql.execute("SELECT * FROM twins").fetchall() == [(3, 7), (3, 7)]


def test_streams_and_tables_that_keep_or_expire_records_remain_append_only(node, sql):
    dlog(node, "topic", "create", "from_kafka", "--config", "schema=n INT")
    tables = {"verified": "verification = true", "expiring": "retention.ms = 3600000", "fixed": "kind = 'stream'"}
    for table, setting in tables.items():
        sql.execute(f"CREATE TABLE {table} (n INT) WITH ({setting})")
    for table in ["from_kafka", *tables]:
        sql.execute(f"INSERT INTO {table} VALUES (1)")
        for statement in ["UPDATE {} SET n = 2", "ALTER TABLE {} SET WITH ROWID",
                          "WITH d AS (DELETE FROM {}) VALUES (1)"]:
            assert outcome(sql, statement.format(table)) == "0A000"
    sql.execute("ALTER STREAM fixed SET (kind = 'table')")
    assert outcome(sql, "ALTER TABLE fixed SET (model = 'table')") == "0A000"
    assert sql.execute("UPDATE fixed SET n = 2 RETURNING n").fetchall() == [(2,)]
    sql.execute("SET time_travel_by = record_time")
    assert outcome(sql, "SELECT * FROM fixed AT (TIMESTAMP => now())") == "0A000"


def test_the_first_change_follows_an_insert_and_keeps_a_ranking_view(sql):
    sql.execute("CREATE TABLE scores (n INT); INSERT INTO scores VALUES (1), (5)")
    sql.execute("CREATE MATERIALIZED VIEW best AS SELECT n FROM scores ORDER BY n DESC LIMIT 2")
    with sql.transaction():
        sql.execute("INSERT INTO scores VALUES (3)")
        assert sql.execute("UPDATE scores SET n = -n WHERE n > 1").rowcount == 2
    sql.execute("REFRESH MATERIALIZED VIEW best")
    assert sql.execute("SELECT n FROM best ORDER BY n").fetchall() == [(-3,), (1,)]


def test_rows_that_arrive_after_a_change_has_rolled_back_are_not_lost(node, sql):
    sql.execute("CREATE TABLE late (n INT) WITH (message.timestamp.before.max.ms = 1000); INSERT INTO late VALUES (1)")
    sql.execute("BEGIN; UPDATE late SET n = 0; ROLLBACK")
    dlog(node, "produce", "late", text='{"n":2}\n')
    time.sleep(3)  # Row stores follow their logs in the background, and the rows get older than the limit.
    assert sql.execute("UPDATE late SET n = 7").rowcount == 2


def test_the_keys_of_a_former_stream_replace_no_row(node, sql):
    sql.execute("CREATE STREAM copied (n INT) WITH (partitions = 1)")
    sql.execute("INSERT INTO copied (_key, n) VALUES (NULL, 1), ('dlog-row:0:0', 2)")
    sql.execute("ALTER STREAM copied SET (kind = 'table')")
    for statement in "UPDATE copied SET n = 3", "ALTER TABLE copied SET WITH ROWID":
        assert outcome(sql, statement) == "0A000"
    assert sql.execute("SELECT n FROM copied ORDER BY n").fetchall() == [(1,), (2,)]


@pytest.mark.full
@pytest.mark.parametrize("script", [WITHOUT_KEYS, INSIDE_WITH], ids=["without_keys", "inside_with"])
def test_results_equal_those_of_postgresql(sql, postgres_path, script):
    server = PostgreSql(postgres_path)
    try:
        with server.connect() as oracle:
            both = [(line, outcome(sql, line), outcome(oracle, line)) for line in script.strip().splitlines()]
    finally:
        server.close()
    differences = [str(one) for one in both if one[1] != one[2]]
    assert not differences, "\n".join(differences)


@pytest.mark.full
def test_only_a_live_query_that_reads_records_prevents_changes(node, sql):
    for table in ["consumed", "viewed", "by_key"]:
        sql.execute(f"CREATE TABLE {table} (n INT); INSERT INTO {table} VALUES (1)")
    dlog(node, "consume", "consumed", "--group", "readers", "--from", "earliest", "--count", 1)
    sql.execute("CREATE MATERIALIZED VIEW totals AS SELECT sum(n) FROM viewed")
    sql.execute("CREATE MATERIALIZED VIEW keys AS SELECT _key, count(*) FROM by_key GROUP BY 1")
    assert outcome(sql, "UPDATE by_key SET n = 3") == "55006"
    sql.execute("DROP MATERIALIZED VIEW keys")
    for table in ["consumed", "viewed", "by_key"]:
        assert sql.execute(f"UPDATE {table} SET n = 3").rowcount == 1
        assert "compact," not in settings_of(node, table)


@pytest.mark.full
def test_parts_whose_order_would_matter_are_rejected(sql):
    sql.execute("CREATE TABLE once (id INT PRIMARY KEY, n INT); INSERT INTO once VALUES (1, 0)")
    sql.execute("CREATE TEMP TABLE scratch (n INT)")
    for statement, state in {
        "WITH u AS (UPDATE once SET n = 1) DELETE FROM once": "21000",
        "WITH d AS (DELETE FROM once RETURNING *) INSERT INTO once TABLE d ON CONFLICT DO NOTHING": "0A000",
        "WITH i AS (INSERT INTO scratch VALUES (1)) TABLE scratch": "0A000",
        "WITH RECURSIVE a AS (TABLE once), once AS (DELETE FROM once RETURNING *) TABLE a": "0A000",
        "SELECT * FROM (WITH d AS (DELETE FROM once RETURNING *) TABLE d) AS nested": "42601",
        "SELECT * FROM dlog_with_rows(0)": "42883",
    }.items():
        assert outcome(sql, statement) == state
    assert sql.execute("TABLE once").fetchall() == [(1, 0)]


@pytest.mark.full
@pytest.mark.parametrize("partitions", [1, 3])
def test_concurrent_workers_take_each_job_once(node, sql, partitions):
    jobs, done = f"jobs{partitions}", f"done{partitions}"
    sql.execute(f"CREATE TABLE {jobs} (n INT) WITH (partitions = {partitions})")
    sql.execute(f"CREATE TABLE {done} (n INT, worker INT)")
    sql.execute(f"INSERT INTO {jobs} SELECT generate_series(1, 40)")
    take = f"""WITH next AS (SELECT n FROM {jobs} ORDER BY n LIMIT 1 FOR UPDATE SKIP LOCKED),
                    taken AS (DELETE FROM {jobs} WHERE n IN (TABLE next) RETURNING n)
               INSERT INTO {done} SELECT n, %s FROM taken"""

    def work(worker: int) -> None:
        with connect(node) as own:
            while own.execute(take, [worker], prepare=True).rowcount:
                pass

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(work, range(3)))
    assert sql.execute(f"SELECT n FROM {done} ORDER BY n").fetchall() == [(n,) for n in range(1, 41)]


@pytest.mark.full
def test_no_write_is_lost_while_a_table_gets_row_ids_and_the_node_restarts():
    with Node() as own, connect(own) as sql:
        sql.execute("CREATE TABLE busy (counter BOOL, n INT); INSERT INTO busy VALUES (true, 0)")

        def work(_) -> None:
            with connect(own) as connection:
                for _ in range(15):
                    connection.execute("INSERT INTO busy VALUES (false, 1)")
                    connection.execute("UPDATE busy SET n = n + 1 WHERE counter")

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(work, range(3)))
        own.kill()
        own.start()
        with connect(own) as again:
            totals = again.execute("SELECT counter, count(*), sum(n) FROM busy GROUP BY 1 ORDER BY 1").fetchall()
        assert totals == [(False, 45, 45), (True, 1, 45)]
