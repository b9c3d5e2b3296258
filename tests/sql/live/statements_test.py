"""Stored and materialized views, continuous queries and subscriptions as their users meet them, also with bad input."""

import json
import re
import subprocess
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from following import Events, described, dlog, error_of, records, rows
from node import BINARY, Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

BY_MINUTE = "GROUP BY TUMBLE(t, INTERVAL '1' MINUTE)"


def listed(sql, query: str) -> list[tuple]:
    return sorted(rows(sql, query).elements())


def test_stored_views_are_made_replaced_and_dropped_as_in_postgresql(sql):
    sql.execute("CREATE TABLE base (a INT); INSERT INTO base VALUES (1), (2)")
    sql.execute("CREATE VIEW one (b) AS SELECT a FROM base WHERE a = 1")
    sql.execute("CREATE VIEW two AS SELECT b + 1 AS c FROM one;")
    assert listed(sql, "SELECT c FROM two") == [(2,)]
    sql.execute("CREATE OR REPLACE VIEW one AS SELECT a AS b FROM base")
    assert listed(sql, "SELECT c FROM two") == [(2,), (3,)]
    sql.execute("CREATE TEMP TABLE mine (a INT)")
    for statement, sqlstate in {
        "CREATE VIEW one AS SELECT 1": "42P07",
        'CREATE VIEW "BASE" AS SELECT 1': "42P07",
        "CREATE OR REPLACE VIEW base AS SELECT 1": "42809",
        "CREATE VIEW bad AS SELECT nope FROM base": "42703",
        "CREATE VIEW bad AS DELETE FROM base": "42601",
        "CREATE VIEW bad AS SELECT * FROM mine": "0A000",
        "CREATE VIEW bad AS SELECT base.a FROM base, mine": "0A000",
        "CREATE VIEW bad AS SELECT a FROM": "42601",
        "DROP VIEW base": "42809",
        "DROP VIEW one": "2BP01",
        "DROP VIEW nope": "42P01",
    }.items():
        assert error_of(sql, statement)[:5] == sqlstate, statement
    assert error_of(sql, "CREATE OR REPLACE VIEW one AS SELECT c AS b FROM two")
    sql.execute("DROP TABLE base CASCADE")
    assert error_of(sql, "FROM two").startswith("42P01")


def test_a_stored_view_means_the_same_to_every_reader(sql):
    sql.execute("CREATE TABLE halves (a INT); INSERT INTO halves VALUES (2), (3), (4)")
    sql.execute("CREATE VIEW ones AS SELECT count(*) FROM halves WHERE a / 2 = 1 AND a = ANY ('{2,3}')")
    sql.execute("CREATE TEMP TABLE halves (a INT)")
    assert listed(sql, "SELECT count FROM ones") == [(2,)]
    assert error_of(sql, "DROP TABLE ones").startswith("42809")


@pytest.mark.parametrize(
    ("kind", "key", "one", "other"),
    [
        ("jsonb", "v", "1", "1.0"),
        ("interval", "v", "1 day", "24 hours"),
        ("text", "v COLLATE nocase", "a", "A"),
        ("float8", "v", "0", "-0"),
    ],
)
def test_equal_values_with_other_texts_are_one_group(sql, kind, key, one, other):
    sql.execute(
        f"CREATE TABLE equal_{kind} (id INT PRIMARY KEY, v {kind}); INSERT INTO equal_{kind} VALUES (1, '{one}')"
    )
    sql.execute(f"CREATE MATERIALIZED VIEW groups_{kind} AS SELECT count(*) FROM equal_{kind} GROUP BY {key}")
    for change, count in [
        (f"INSERT INTO equal_{kind} VALUES (2, '{other}')", 2),
        (f"DELETE FROM equal_{kind} WHERE id = 1", 1),
    ]:
        sql.execute(change)
        sql.execute(f"REFRESH MATERIALIZED VIEW groups_{kind}")
        assert listed(sql, f"FROM groups_{kind}") == [(count,)]


def test_a_column_may_have_the_name_of_a_hidden_state(sql):
    sql.execute("CREATE TABLE marks (n INT); INSERT INTO marks VALUES (2)")
    sql.execute("CREATE MATERIALIZED VIEW mean AS SELECT avg(n) AS _state0 FROM marks")
    sql.execute("INSERT INTO marks VALUES (7)")
    eventually(lambda: listed(sql, "FROM mean"), equals=[(4.5,)])


def test_slow_views_do_not_keep_their_owner_from_dropping_them():
    with Node(settings={"sql-statements-max": "4"}) as node, connect(node) as sql:
        sql.execute("CREATE TABLE one AS SELECT 1 AS n")
        for i in range(3):
            sql.execute(f"CREATE MATERIALIZED VIEW slow{i} AS SELECT pg_sleep(1000)::TEXT AS t FROM one WITH NO DATA")
        assert described(node, "slow0")["state"] == "filling"
        assert dlog(node, "sql", "-c", "DROP MATERIALIZED VIEW slow0, slow1, slow2").returncode == 0
        eventually(lambda: node.metric("dlog_sql_sessions"), equals=1)
        assert node.metric("dlog_sql_engines_lost_total") == 0


def test_a_dump_has_views_behind_what_they_read():
    with Node() as node, connect(node) as sql:
        sql.execute("CREATE TABLE z (n INT) WITH (partitions = 2)")
        sql.execute("CREATE VIEW zz (renamed) AS WITH w AS (SELECT n FROM z) SELECT cbrt(n) FROM w")
        sql.execute("CREATE MATERIALIZED VIEW m AS SELECT n, count(*) FROM z GROUP BY n")
        sql.execute("CREATE MATERIALIZED VIEW a AS SELECT max(n) FROM m")
        sql.execute("CREATE CONTINUOUS QUERY q INTO y AS FROM z")
        dump = subprocess.run(
            ["pg_dump", "--verbose", "-h", node.host, "-p", str(node.postgres_port), "dlog"],
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
        )
        assert re.findall(r"FROM (public\.\w+)", dump.stdout) == ["public.z", "public.m", "public.z"], dump.stderr
        assert re.search('omits the partitions.* table "z"', dump.stderr)
        assert "public.q" not in dump.stdout
        assert (
            dlog(node, "sql", "--format", "csv", "-c", "\\d", "-c", "\\d a").stdout
            == "topic,kind\na,materialized view\nm,materialized view\ny,stream\nz,table\nzz,view\n"
            "column,type\nmax,integer\n"
        )


def test_no_topic_becomes_a_view_in_front_of_another(node):
    assert dlog(node, "topic", "create", "ledger", "LEDGER").returncode == 0
    for words in (["create", "Ledger"], ["alter", "LEDGER"]):
        refused = dlog(node, "topic", *words, "--config", "view=SELECT 1")
        assert refused.returncode == 1 and "differs only in case" in refused.stderr


def test_a_view_is_a_topic_of_its_changes_that_only_the_node_writes(node, sql):
    sql.execute(
        "CREATE TABLE stock (id INT PRIMARY KEY, shelf TEXT, n INT); INSERT INTO stock VALUES (1, 'a', 5), (2, NULL, 7)"
    )
    sql.execute("CREATE MATERIALIZED VIEW shelves AS SELECT shelf, max(n) AS most FROM stock GROUP BY shelf")
    for change in [
        "INSERT INTO stock VALUES (3, 'a', 1)",
        "UPDATE stock SET n = 6 WHERE id = 1",
        "DELETE FROM stock WHERE id = 2",
    ]:
        sql.execute(change)
        sql.execute("REFRESH MATERIALIZED VIEW shelves")
    changes = [(record.key(), record.value()) for record in records(node.bootstrap, "shelves")]
    assert sorted(changes[:2]) == [(b"\\N", b'{"shelf":null,"most":7}'), (b"a", b'{"shelf":"a","most":5}')]
    assert changes[2:] == [(b"a", b'{"shelf":"a","most":6}'), (b"\\N", None)]
    for statement in [
        "INSERT INTO shelves VALUES ('b', 1)",
        "UPDATE shelves SET most = 1",
        "TRUNCATE shelves",
        "ALTER TABLE shelves ADD x INT",
        "DROP TABLE shelves",
        "DROP VIEW shelves",
    ]:
        assert error_of(sql, statement).startswith("42809"), statement
    assert "only the node writes" in dlog(node, "produce", "shelves", "--key-separator", ":", input="a:{}\n").stderr
    assert "creation" in dlog(node, "topic", "alter", "shelves", "--config", "live.owner=User:eve").stderr
    assert dlog(node, "topic", "alter", "shelves", "--partitions", "2").returncode == 1
    assert dlog(node, "topic", "alter", "shelves", "--config", "live.error=made up").returncode == 0
    eventually(lambda: described(node, "shelves")["state"], equals="live")
    assert listed(sql, "SELECT matviewname FROM pg_matviews WHERE matviewname = 'shelves'") == [("shelves",)]
    eventually(lambda: described(node, "shelves")["inputs"], equals=[{"topic": "stock", "lag": 0}])
    sql.execute("DROP MATERIALIZED VIEW shelves")
    eventually(lambda: "dlog-view-shelves" in dlog(node, "group", "list").stdout, equals=False)


def test_a_refresh_of_an_older_state_is_refused_and_a_forged_row_is_mended(node, sql):
    sql.execute("CREATE TABLE truth (n INT); INSERT INTO truth VALUES (1)")
    sql.execute("CREATE MATERIALIZED VIEW told AS SELECT sum(n) AS n FROM truth")

    def write_as_owner(end: int) -> subprocess.CompletedProcess:
        command = [
            BINARY,
            "produce",
            "told",
            "-b",
            f"unix:{node.data}/dlog.sock",
            "--key-separator",
            ":",
            "--header",
            f"dlog-expect-end={end}",
        ]
        return subprocess.run(command, input='[]:{"n":100}\n', capture_output=True, text=True, timeout=PATIENCE_S)

    assert "expected offset 0, found 1" in write_as_owner(0).stderr
    assert write_as_owner(1).returncode == 0
    sql.execute("INSERT INTO truth VALUES (2)")
    eventually(lambda: listed(sql, "FROM told"), equals=[(3,)])


def test_the_node_chooses_the_cheapest_way(node, sql):
    sql.execute("CREATE TABLE l (k INT, x INT, f DOUBLE PRECISION, t TIMESTAMP)")
    sql.execute("CREATE TABLE p (k INT PRIMARY KEY, y INT, g DOUBLE PRECISION)")
    ways = {
        "SELECT k, count(*), avg(f), min(t) FROM l GROUP BY 1": "merge",
        f"SELECT window_end, sum(x) FROM l {BY_MINUTE}": "merge",
        "SELECT DISTINCT x FROM l": "merge",
        "SELECT y, sum(x) FROM l JOIN p USING (k) GROUP BY ALL": "merge",
        "SELECT k + 1 AS n, median(x) FROM l GROUP BY n": "touched groups",
        "SELECT y, sum(g) FROM p GROUP BY y": "touched groups",
        "SELECT * FROM l LEFT JOIN p USING (k)": "touched groups",
        "SELECT x FROM l ORDER BY x LIMIT 3": "merge",
        "SELECT x FROM l WHERE x > (SELECT min(y) FROM p)": "whole",
        "SELECT count(*) FROM l WHERE timestamp > now() - INTERVAL '1' HOUR": "whole",
        "SELECT max(age(t)) FROM l": "whole",
        "SELECT x FROM l WHERE t > localtimestamp": "whole",
        "SELECT x FROM l WHERE t > current_date": "whole",
        "SELECT x FROM l WHERE t::TIME > localtime": "whole",
        "SELECT k % 2 AS a, x / 2 AS b, lower(x::TEXT) FROM l": "merge",
    }
    for i, query in enumerate(ways):
        sql.execute(f"CREATE MATERIALIZED VIEW way{i} AS {query}")
    for i, (query, way) in enumerate(ways.items()):
        eventually(lambda: described(node, f"way{i}")["refresh"], query, equals=way)  # noqa: B023
    sql.execute("DROP TABLE l, p CASCADE")


def test_a_view_follows_the_clock_and_deleted_records_but_windows_stay(sql):
    sql.execute("CREATE TABLE brief (t TIMESTAMP); INSERT INTO brief VALUES ('2026-01-01')")
    sql.execute("CREATE MATERIALIZED VIEW kept AS SELECT count(*) FROM brief")
    sql.execute(f"CREATE MATERIALIZED VIEW windowed AS SELECT count(*) FROM brief {BY_MINUTE}")
    sql.execute("CREATE MATERIALIZED VIEW clock AS SELECT now() AS t")
    first = listed(sql, "FROM clock")
    sql.execute("TRUNCATE brief")
    eventually(lambda: listed(sql, "FROM kept"), equals=[(0,)])
    sql.execute("REFRESH MATERIALIZED VIEW windowed")
    assert listed(sql, "FROM windowed") == [(1,)]
    eventually(lambda: listed(sql, "FROM clock") > first, "the clock moves")
    sql.execute("DROP MATERIALIZED VIEW clock")


@pytest.mark.parametrize("emit", ["FINAL", "CHANGES"])
def test_an_idle_partition_stops_nobody_and_late_records_are_kept_aside(node, sql, emit):
    log, view = f"times_{emit.lower()}", f"minutes_{emit.lower()}"

    def write(partition: int, *times: str) -> None:
        sql.execute(
            f"INSERT INTO {log} (_partition, t) VALUES " + ", ".join(f"({partition}, '2026-01-01 {t}')" for t in times)
        )
        sql.execute(f"REFRESH MATERIALIZED VIEW {view}")

    def late_records() -> list[tuple]:
        return listed(sql, f'SELECT source_partition, source_offset FROM "{view}.late"')

    sql.execute(f"CREATE TABLE {log} (t TIMESTAMP) WITH (partitions = 2)")
    began = time.monotonic()
    sql.execute(
        f"CREATE MATERIALIZED VIEW {view} AS SELECT minute(window_start) AS m, count(*) FROM {log} {BY_MINUTE} "
        f"EMIT {emit} WITHIN INTERVAL '10' SECOND"
    )
    write(0, "10:00:01", "10:01:20")
    write(1, "10:00:02")
    # An empty partition holds the windows open until it has been idle for 5 seconds.
    late = late_records() if time.monotonic() - began >= 5 else []
    assert late in ([], [(1, 0)])
    first = (0, 2 - len(late))
    eventually(lambda: (described(node, view)["closed_ms"] or 0) % 3_600_000, equals=70_000)
    write(1, "10:00:03", "10:01:30")
    eventually(lambda: listed(sql, f"FROM {view}"), equals=[first] if emit == "FINAL" else [first, (1, 2)])
    eventually(late_records, equals=[*late, (1, 1)])
    eventually(lambda: described(node, view)["late"], equals=len(late) + 1)
    sql.execute(f"DROP MATERIALIZED VIEW {view}")
    assert view not in dlog(node, "topic", "list").stdout


def test_a_window_that_closed_without_a_row_stays_closed_after_a_restart(tmp_path):
    views = ("final", "changes")

    def write(at: str, n: int) -> None:
        with connect(node) as sql:
            sql.execute(f"INSERT INTO beats VALUES ('2026-01-01 {at}', {n})")
            for view in views:
                sql.execute(f"REFRESH MATERIALIZED VIEW v_{view}; REFRESH MATERIALIZED VIEW sum_{view}")

    with Node(tmp_path) as node:
        with connect(node) as sql:
            sql.execute("CREATE TABLE beats (t TIMESTAMP, n INT) WITH (partitions = 1)")
            for view in views:
                sql.execute(
                    f"CREATE MATERIALIZED VIEW v_{view} AS SELECT sum(n) AS n FROM beats {BY_MINUTE} "
                    f"HAVING sum(n) > 0 EMIT {view} WITHIN INTERVAL '1' SECOND"
                )
                sql.execute(f"CREATE MATERIALIZED VIEW sum_{view} AS SELECT count(*), sum(n) FROM v_{view}")
        write("10:05:00", 0)
        write("10:00:00", 1)
        node.kill()
        node.start()
        write("10:06:00", 2)
        write("10:09:00", 0)
        with connect(node) as sql:
            for view in views:
                assert listed(sql, f"FROM sum_{view}") == [(1, 2)]
                assert listed(sql, f'SELECT source_offset FROM "v_{view}.late"') == [(1,)]


@pytest.mark.parametrize("is_selected", [True, False])
def test_a_future_time_does_not_make_later_records_late(sql, is_selected):
    log, view = f"pings_{is_selected:d}", f"ping_counts_{is_selected:d}"

    def write(time_ms: int) -> None:
        sql.execute(f"INSERT INTO {log} VALUES ({time_ms})")
        sql.execute(f"REFRESH MATERIALIZED VIEW {view}")

    sql.execute(f"CREATE TABLE {log} (ms BIGINT) WITH (partitions = 1)")
    sql.execute(
        f"CREATE MATERIALIZED VIEW {view} AS SELECT count(*) FROM {log} WHERE {is_selected} OR ms < 4000000000000"
        " GROUP BY TUMBLE(ms, INTERVAL '1' MILLISECOND) EMIT FINAL"
    )
    write(1000)
    write(4_100_000_000_000)
    assert listed(sql, f"FROM {view}") == ([(1,)] if is_selected else [])
    lagging_ms = int(time.time() * 1000) if is_selected else 2000
    for step in (0, 0, 0, 1):
        write(lagging_ms + step)
    assert listed(sql, f"FROM {view}") == [(1,), (3,)]


def test_what_cannot_be_kept_is_refused_and_leaves_no_topic(node, sql):
    sql.execute("CREATE TABLE a (n INT, t TIMESTAMP); CREATE TABLE b (m INT); INSERT INTO a VALUES (0, now())")
    sql.execute("CREATE CONTINUOUS QUERY forth INTO b AS SELECT n AS m FROM a")
    assert dlog(node, "topic", "create", "private", "--config", "encryption=per-key").returncode == 0
    view, query = "CREATE MATERIALIZED VIEW refused AS SELECT", "CREATE CONTINUOUS QUERY refused"
    for statement, words in {
        f"{view} * FROM refused": "42P17",
        f"{query} INTO a AS SELECT m AS n FROM b": "42P17",
        f"{view} count(*) FROM a GROUP BY TUMBLE(t, INTERVAL '1' YEAR)": "cannot be 1 year long",
        f"{view} count(*) FROM a GROUP BY TUMBLE(t, INTERVAL '365' DAY)": "cannot exceed 31 days",
        f"{view} count(*) FROM a GROUP BY TUMBLE(t, INTERVAL '0' DAY)": "greater than 0",
        f"{view} count(*) FROM a GROUP BY HOP(t, INTERVAL '1' SECOND, INTERVAL '1' DAY)": "1000 windows",
        f"{view} count(*) FROM a GROUP BY TUMBLE(n::TEXT, INTERVAL '1' DAY)": "42804",
        f"{view} * FROM a, b": "cross join",
        f"{view} * FROM a JOIN b ON n > 1": "cross join",
        "SUBSCRIBE SELECT * FROM a CROSS JOIN b": "cross join",
        f"{view} count(*) FROM a EMIT FINAL": "need a window",
        f"{view} relname FROM pg_class": "catalog",
        f"{view} n, n FROM a": "42701",
        f"{view} 1 / sum(n) FROM a": "22012",
        f"{view} key FROM private": "encrypted",
        f"{query} INTO c AS SELECT count(*) FROM a": "can only add rows",
        f"{query} AS SELECT n FROM a": "needs INTO",
        f"{query} INTO b AS SELECT t FROM a": "42703",
        f"{view} count(*) FROM a GROUP BY HOP(t, INTERVAL '5' MINUTE, INTERVAL '1' MINUTE)": "exceed its size",
    }.items():
        assert words in error_of(sql, statement), statement
    assert "refused" not in dlog(node, "topic", "list").stdout


@pytest.mark.parametrize(
    ("name", "breaking", "reason", "mending"),
    [
        (
            "deleted",
            ["topic", "delete", "{}"],
            "does not exist",
            ["topic", "create", "{}", "--config", "schema=n INTEGER"],
        ),
        (
            "retyped",  # Only a copy takes such a change, because it follows its source.
            ["topic", "alter", "{}", "--config", "schema=n VARCHAR"],
            "columns have changed",
            ["topic", "alter", "{}", "--config", "schema=n INTEGER", "--config", "mirror.source="],
        ),
        (
            "swapped",
            ["topic", "alter", "{}", "--config", "view=SELECT 7 AS n"],
            "not the table",
            ["topic", "alter", "{}", "--config", "view="],
        ),
    ],
)
def test_a_view_whose_input_changes_says_so_until_that_is_mended(node, sql, name, breaking, reason, mending):
    sql.execute(f"CREATE TABLE {name} (n INT)")
    sql.execute(f"CREATE MATERIALIZED VIEW of_{name} AS SELECT max(n) AS n FROM {name}")
    sql.execute(f"CREATE MATERIALIZED VIEW over_{name} AS SELECT n FROM of_{name}")
    if name == "retyped":
        assert dlog(node, "topic", "alter", name, "--config", "mirror.source=elsewhere").returncode == 0
    assert dlog(node, *[word.format(name) for word in breaking]).returncode == 0
    for view in (f"of_{name}", f"over_{name}"):
        eventually(lambda: reason in error_of(sql, f"FROM {view}"), f"{view} stops")  # noqa: B023
        assert described(node, view)["state"] == "broken"
    assert listed(sql, f"FROM of_{name} AT (TIMESTAMP => now())") == [(None,)]
    eventually(lambda: node.metric("dlog_live_views_broken"), equals=2)
    assert dlog(node, *[word.format(name) for word in mending]).returncode == 0
    sql.execute(f"INSERT INTO {name} VALUES (4)")
    eventually(lambda: not error_of(sql, f"FROM over_{name}"), "the views go on")
    eventually(lambda: listed(sql, f"FROM over_{name}"), equals=[(4,)])


def test_a_record_that_fails_the_query_stops_the_view_and_stays_secret(node, sql):
    sql.execute("CREATE TABLE texts (t TEXT)")
    sql.execute("CREATE MATERIALIZED VIEW parsed WITH (on_error = 'stop') AS SELECT sum(t::INT) FROM texts")
    sql.execute("INSERT INTO texts VALUES ('pin-4711')")
    eventually(lambda: "SQLSTATE 22P02" in error_of(sql, "FROM parsed"), "it stops")
    assert "4711" not in error_of(sql, "FROM parsed") + node.log
    assert "4711" in error_of(sql, "REFRESH MATERIALIZED VIEW parsed")
    sql.execute("DROP MATERIALIZED VIEW parsed")


def test_the_rows_of_a_materialized_view_cannot_be_locked(sql):
    sql.execute("CREATE TABLE lockable (id INT PRIMARY KEY)")
    sql.execute("CREATE MATERIALIZED VIEW unlockable AS SELECT id FROM lockable")
    assert error_of(sql, "SELECT * FROM unlockable FOR UPDATE") == "0A000 FOR UPDATE cannot be applied to a view"
    assert error_of(sql, "SELECT * FROM lockable JOIN unlockable USING (id) FOR UPDATE OF lockable") == ""


def test_a_view_may_be_made_with_its_table_in_one_transaction(sql):
    with sql.transaction():
        sql.execute("CREATE TABLE migrated (id INT PRIMARY KEY); INSERT INTO migrated VALUES (1), (2)")
        sql.execute("CREATE MATERIALIZED VIEW migrated_count AS SELECT count(*) FROM migrated")
    eventually(lambda: listed(sql, "FROM migrated_count"), equals=[(2,)])


def test_a_continuous_query_copies_committed_records_and_looks_tables_up(node, sql):
    assert dlog(node, "topic", "create", "raw").returncode == 0
    sql.execute("CREATE TABLE names (id TEXT PRIMARY KEY, name TEXT); INSERT INTO names VALUES ('k', 'old')")
    sql.execute("CREATE CONTINUOUS QUERY passing AS SELECT * FROM raw WHERE value LIKE 'yes%' INTO passed")
    sql.execute("CREATE CONTINUOUS QUERY naming INTO named AS SELECT name FROM raw r LEFT JOIN names ON id = r._key")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "raw"})
    producer.init_transactions()
    for value, end in [
        ("yes 1", producer.commit_transaction),
        ("yes 2", producer.abort_transaction),
        ("no", producer.commit_transaction),
    ]:
        producer.begin_transaction()
        producer.produce("raw", value, "k", timestamp=1_700_000_000_000)
        producer.flush()
        end()
        if value == "yes 1":
            eventually(lambda: listed(sql, "FROM named"), equals=[("old",)])
            sql.execute("UPDATE names SET name = 'new'")
    eventually(lambda: listed(sql, "FROM named"), equals=[("new",), ("old",)])
    sql.execute("REFRESH CONTINUOUS QUERY passing")
    assert [(r.key(), r.value(), r.timestamp()[1]) for r in records(node.bootstrap, "passed")] == [
        (b"k", b"yes 1", 1_700_000_000_000)
    ]


def test_tools_can_copy_all_settings_of_a_topic_and_write_those_of_a_view_back(node, sql):
    sql.execute("CREATE TABLE sample (n INT); CREATE MATERIALIZED VIEW of_sample AS SELECT count(*) AS n FROM sample")
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})

    def all_of(topic: str) -> dict[str, str]:
        [shown] = admin.describe_configs([confluent_kafka.admin.ConfigResource("topic", topic)]).values()
        return {name: entry.value for name, entry in shown.result().items()}

    admin.create_topics([confluent_kafka.admin.NewTopic("twin", 1, config=all_of("sample"))])["twin"].result()
    change = confluent_kafka.admin.ConfigResource("topic", "of_sample", set_config=all_of("of_sample"))
    admin.alter_configs([change])[change].result()
    sql.execute("INSERT INTO twin VALUES (1); INSERT INTO sample VALUES (1)")
    eventually(lambda: listed(sql, "FROM of_sample"), equals=[(1,)])


@pytest.mark.parametrize(("query", "expected"), [
    ("SELECT k, n FROM @ WHERE n > 1", [(1, 2), (1, 4), (2, 3)]),
    ("SELECT k, avg(n)::INT FROM @ GROUP BY k HAVING count(*) > 1", [(1, 2)]),
    ("SELECT k, n FROM @ ORDER BY n DESC LIMIT 2", [(1, 4), (2, 3)]),
    ("SELECT k, 12 / (n - 1) FROM @", [(1, 4), (1, 12), (2, 6)]),
])  # fmt: skip
def test_materialized_views_are_swapped_while_they_refresh(node, sql, query, expected):
    sql.execute("CREATE STREAM sold (k INT, n INT); INSERT INTO sold VALUES (1, 1), (1, 2)")
    sql.execute("CREATE MATERIALIZED VIEW report AS SELECT k, 0 AS n FROM sold")
    sql.execute(f"CREATE MATERIALIZED VIEW report_new AS {query.replace('@', 'sold')}")
    swap = "ALTER MATERIALIZED VIEW report RENAME TO report_old; ALTER MATERIALIZED VIEW report_new RENAME TO report"
    sql.execute(f"BEGIN; {swap}; ROLLBACK")
    sql.execute("INSERT INTO sold VALUES (2, 3)")
    sql.execute(f"BEGIN; {swap}; COMMIT")
    sql.execute("INSERT INTO sold VALUES (1, 4)")
    eventually(lambda: listed(sql, "FROM report"), equals=expected)
    sql.execute("REFRESH MATERIALIZED VIEW report_old")
    assert listed(sql, "FROM report_old") == [(1, 0), (1, 0), (1, 0), (2, 0)]
    assert error_of(sql, "ALTER MATERIALIZED VIEW report_old RENAME TO report").startswith("42P07")
    sql.execute("DROP TABLE sold CASCADE")
    assert "report" not in dlog(node, "topic", "list").stdout


def test_a_materialized_view_fixes_its_columns_and_their_types(sql):
    sql.execute("CREATE TABLE staff (id INT PRIMARY KEY, grade INT)")
    sql.execute("CREATE VIEW graded AS SELECT * FROM staff")
    sql.execute("CREATE MATERIALIZED VIEW roster AS SELECT * FROM graded")
    sql.execute("ALTER TABLE staff ADD COLUMN note INT; INSERT INTO staff VALUES (1, 2, 3)")
    eventually(lambda: listed(sql, "FROM roster"), equals=[(1, 2)])
    assert 'materialized view "roster" reads it' in error_of(sql, "ALTER TABLE staff ALTER grade TYPE TEXT")
    sql.execute("ALTER TABLE staff ALTER note TYPE TEXT")


def test_a_continuous_query_writes_the_members_of_its_target(sql):
    sql.execute("CREATE TABLE offers (cost INT); CREATE TABLE bids (cost INT)")
    sql.execute("CREATE CONTINUOUS QUERY bidding INTO bids AS SELECT cost FROM offers")
    sql.execute("ALTER TABLE bids RENAME cost TO price; INSERT INTO offers VALUES (7)")
    eventually(lambda: listed(sql, "SELECT price FROM bids"), equals=[(7,)])
    other = "CREATE CONTINUOUS QUERY outbidding INTO bids AS SELECT cost AS price FROM offers"
    assert 'stored in the member "cost"' in error_of(sql, other)


def test_a_continuous_query_keeps_the_bytes_that_it_passes_on(node, sql):
    assert dlog(node, "topic", "create", "bytes_in", "--partitions", "2").returncode == 0
    sent = [
        (b"\x00\xff", b"\xfe'\\ avro", [("trace", b"\x80\x01"), ("empty", None)]),
        (b"\\xFF", b"only \\xFF as text", None),
        (None, b"\xff", None),
        (b"\xfd", None, None),
    ]
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    for partition in range(2):
        for key, value, headers in sent:
            producer.produce("bytes_in", value, key, partition, headers=[*(headers or []), ("dlog-progress", b"")])
            for _ in range(5000 if key is None else 0):
                producer.produce("bytes_in", "between", None, partition)
    producer.flush()
    query = "SELECT * FROM bytes_in WHERE value IS DISTINCT FROM 'between'"
    sql.execute(f"CREATE CONTINUOUS QUERY copying WITH (partitions = 1) INTO copied AS {query}")
    sql.execute("REFRESH CONTINUOUS QUERY copying")
    copied = [(r.key(), r.value(), r.headers()) for r in records(node.bootstrap, "copied")]
    assert sorted(copied, key=repr) == sorted(sent * 2, key=repr)


def test_each_client_gets_a_subscription_as_it_comes_and_can_end_it(node, sql):
    sql.execute("CREATE TABLE ticks (n INT)")
    sql.execute("INSERT INTO ticks VALUES (1)")
    query = "SELECT sum(n) AS total FROM ticks"
    psql = [
        "stdbuf",
        "-oL",
        "psql",
        "-X",
        "-h",
        node.host,
        "-p",
        str(node.postgres_port),
        "-c",
        f"COPY (SUBSCRIBE {query}) TO STDOUT",
    ]
    shell = [BINARY, "sql", "-b", node.bootstrap, "--format", "json", "-c", f"SUBSCRIBE {query}"]
    copying, printing = (
        subprocess.Popen(["timeout", str(PATIENCE_S), *each], stdout=subprocess.PIPE, text=True)
        for each in (psql, shell)
    )
    with connect(node) as streaming, connect(node) as fetching, Events(node, "ticks", snapshot="false") as events:
        stream = streaming.cursor().stream(f"SUBSCRIBE {query}")
        fetching.execute(f"BEGIN; DECLARE c CURSOR FOR SUBSCRIBE {query}")
        for total in (1, 3):
            assert next(stream) == (total, "upsert", "[]")
            assert fetching.execute("FETCH ALL FROM c").fetchall() == [(total, "upsert", "[]")]
            assert fetching.execute("SELECT 1").fetchall() == [(1,)]
            assert copying.stdout.readline() == f"{total}\tupsert\t[]\n"
            assert json.loads(printing.stdout.readline())["total"] == total
            if total == 1:
                sql.execute("INSERT INTO ticks VALUES (2)")
        assert events.next() == {"n": 2, "_change": "upsert", "_row": "[0,1]"}
        stream.close()
        assert streaming.execute("SELECT 2").fetchall() == [(2,)]
        fetching.execute("SET statement_timeout = 200")
        assert error_of(fetching, "FETCH 1 FROM c").startswith("57014")
        sessions = node.metric("dlog_sql_sessions")
        for process in (copying, printing):
            process.terminate()
            process.communicate()
        eventually(lambda: node.metric("dlog_sql_sessions") <= sessions - 2, equals=True)
        sql.execute("DROP TABLE ticks")
        assert events.next()["sqlstate"] == "42P01"


def test_server_sent_events_resume_after_the_last_event_id(node, sql):
    sql.execute("CREATE TABLE beats (n INT); INSERT INTO beats VALUES (1)")
    with Events(node, "beats", progress="true") as first:
        assert first.next()["n"] == 1
        assert first.next() == {"n": None, "_change": "progress", "_row": first.last_id}
    sql.execute("INSERT INTO beats VALUES (2)")
    with Events(node, "beats", resume=first.last_id) as second:
        assert [second.next()["n"], second.next()["_change"]] == [2, "progress"]
    sql.execute("INSERT INTO beats VALUES (3)")
    with Events(node, "beats", second.last_id, resume=first.last_id) as third:
        assert third.next()["n"] == 3
        # The last of these repeats the token of an idle subscription.
        assert [third.next()["_change"] for _ in range(2)] == ["progress"] * 2


def test_subscriptions_that_wait_hold_no_thread_and_do_not_keep_the_node_from_stopping():
    with Node(settings={"sql-statements-max": "2"}) as node, connect(node) as sql:
        sql.execute("CREATE TABLE rare (n INT)")
        followers = [Events(node, "rare") for _ in range(8)]
        sql.execute("INSERT INTO rare VALUES (1)")
        assert [events.next()["n"] for events in followers] == [1] * 8
        assert node.stop() == 0


def test_a_subscription_keeps_only_so_many_rows(sql):
    sql.execute("CREATE TABLE wide AS SELECT range AS n FROM range(70)")
    assert error_of(sql, "SUBSCRIBE SELECT n, repeat('x', 1000000) FROM wide GROUP BY n").startswith("54000")
