"""Windows that close by the idle timeout, and state tables on a real node."""

import pytest
from following import described, dlog, records
from node import Node
from sql_clients import connect
from waiting import eventually

FINAL = "SELECT count(*) AS n FROM visits GROUP BY TUMBLE(ms, INTERVAL '1' MINUTE) EMIT FINAL"


@pytest.mark.full
def test_idle_windows_close_without_a_record_also_after_a_crash():
    with Node() as node:
        with connect(node) as sql:
            sql.execute("CREATE TABLE visits (ms BIGINT); INSERT INTO visits VALUES (1), (2)")
            # This is longer than a partition counts as active, so only the timeout wakes the view.
            sql.execute(f"CREATE MATERIALIZED VIEW timed WITH (idle_timeout = '7 seconds') AS {FINAL}")
            sql.execute(f"CREATE MATERIALIZED VIEW untimed AS {FINAL}")
        node.kill()
        node.start()
        with connect(node) as sql:
            eventually(lambda: sql.execute("FROM timed").fetchall(), equals=[(2,)])
            assert sql.execute("FROM untimed").fetchall() == []
            sql.execute("INSERT INTO visits VALUES (3)")
            eventually(lambda: described(node, "timed")["late"], equals=1)
        assert len(records(node.bootstrap, "timed")) == 1


def test_a_state_table_rejects_an_outdated_refresh(node, sql):
    sql.execute("CREATE TABLE scores (n INT); INSERT INTO scores VALUES (1)")
    sql.execute("CREATE MATERIALIZED VIEW best AS SELECT n FROM scores ORDER BY n DESC LIMIT 1")
    outdated = ["produce", "best.state", "--key-separator", ":", "--header", "dlog-expect-end=0"]
    assert "expected offset 0" in dlog(node, *outdated, input="k:{}\n").stderr
