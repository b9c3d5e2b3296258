"""Records that fail a live query are skipped and listed once, and a query can be replaced."""

import random

import pytest
from following import described, dlog, error_of, records, rows
from node import Node
from random_views import TABLES, random_changes
from sql_clients import connect
from waiting import eventually

# Each query fails for the records in which `n` is 3 or `age` is a multiple of 4.
CLICK, PERSON = "60 / (n - 3)", "60 / (age % 4)"
QUERIES = [
    f"SELECT who, {CLICK} AS c FROM {{clicks}} c",
    f"SELECT id, {PERSON} AS c FROM {{people}} p",
    f"SELECT page, count(*) AS a, sum({CLICK}) AS c FROM {{clicks}} c GROUP BY page",
    f"SELECT town, count(*) AS a, avg({PERSON}) AS c FROM {{people}} p GROUP BY town",
    f"SELECT {PERSON} AS c, max(age) AS a FROM {{people}} p GROUP BY 1",
    f"SELECT who, median({CLICK}) AS c FROM {{clicks}} c GROUP BY who HAVING count(*) > 1",
    f"SELECT town, sum({CLICK} + {PERSON}) AS c FROM {{clicks}} c JOIN {{people}} p ON who = id GROUP BY town",
    f"SELECT who, age, {CLICK} AS c FROM {{clicks}} c LEFT JOIN people ON who = id",
    f"SELECT sum({CLICK}) AS c, window_start FROM {{clicks}} c GROUP BY TUMBLE(at_ms, INTERVAL '10' SECOND)",
    f"SELECT id, {PERSON} AS c FROM {{people}} p ORDER BY c DESC, id LIMIT 3",
    f"SELECT {CLICK} AS c FROM {{clicks}} c UNION SELECT {PERSON} FROM {{people}} p",
]
GOOD = {
    "clicks": "(FROM clicks WHERE n IS DISTINCT FROM 3 OFFSET 0)",
    "people": "(FROM people WHERE age % 4 <> 0 OFFSET 0)",
}


@pytest.mark.full
@pytest.mark.parametrize("seed, steps", [(1, 5), (2, 24), (3, 24), (4, 24)])
def test_views_equal_their_queries_over_the_good_records_with_kills_in_between(seed, steps):
    chance = random.Random(seed)
    with Node() as node:
        sql = connect(node)
        sql.execute(TABLES)
        views = {f"v{i}": query for i, query in enumerate(QUERIES)}
        for name, query in views.items():
            sql.execute(f"CREATE MATERIALIZED VIEW {name} AS {query.format(clicks='clicks', people='people')}")
        views["keyed"] = QUERIES[1]
        sql.execute(f"CREATE MATERIALIZED VIEW keyed WITH (key = 'id') AS {QUERIES[1].format(people='people')}")
        views["copied"] = QUERIES[0]
        sql.execute(f"CREATE CONTINUOUS QUERY q INTO copied AS {QUERIES[0].format(clicks='clicks')}")
        for step in range(steps):
            for change in [*random_changes(chance, step), f"INSERT INTO clicks VALUES (1, 'a', 3, 1, {step})"]:
                sql.execute(change)
            if step % 8 == 3:
                node.kill()
                node.start()
                sql = connect(node)
            for name, query in views.items():
                expected = rows(sql, query.format(**GOOD))
                eventually(lambda: rows(sql, f"FROM {name}"), query, equals=expected)  # noqa: B023
        bad = rows(sql, "SELECT _partition, _offset FROM clicks WHERE n = 3")
        for name in ["v0", "v2", "q"]:
            eventually(lambda: described(node, name)["errors"], name, equals=len(bad))  # noqa: B023
            assert rows(sql, f'SELECT source_partition, source_offset FROM "{name}.errors"') == bad
            assert len(records(node.bootstrap, f"{name}.errors")) == len(bad)
        assert node.metric("dlog_live_view_errors") >= 3 * len(bad)
        assert "has stopped" not in node.log


def test_the_error_table_has_no_values_and_is_dropped_with_its_view(node, sql):
    sql.execute("CREATE TABLE pins (t TEXT); INSERT INTO pins VALUES ('pin-4711'), ('7')")
    notices = []
    sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    sql.execute("CREATE MATERIALIZED VIEW pin_sum AS SELECT sum(t::INT) AS n FROM pins")
    assert notices == ['the query has failed for 1 record so far, listed in "pin_sum.errors"']
    [record] = records(node.bootstrap, "pin_sum.errors")
    assert b"22P02" in record.value() and b"4711" not in record.value()
    assert not rows(sql, "FROM pg_class WHERE relname = 'pin_sum.errors'"), "pg_dump would dump it"
    sql.execute("DROP TABLE pins CASCADE")
    assert "pin_sum" not in dlog(node, "topic", "list").stdout


def test_a_stopped_query_resumes_with_the_query_that_replaces_it(sql):
    create = "CREATE OR REPLACE CONTINUOUS QUERY billing WITH (on_error = 'stop') INTO bills AS SELECT {} n FROM owed"
    sql.execute("CREATE TABLE owed (n INT); INSERT INTO owed VALUES (2)")
    sql.execute(create.format("6 / n"))
    sql.execute("REFRESH CONTINUOUS QUERY billing")
    sql.execute("INSERT INTO owed VALUES (0), (3)")
    assert error_of(sql, "REFRESH CONTINUOUS QUERY billing").startswith("22012")
    sql.execute(create.format("n + 10"))
    eventually(lambda: sql.execute("FROM bills").fetchall(), equals=[(3,), (10,), (13,)])
