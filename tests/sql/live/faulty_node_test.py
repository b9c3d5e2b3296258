"""A view stays right, and goes on, although the node that refreshes it has a wrong clock or no SQL engine."""

import datetime
import shutil

import confluent_kafka.admin
import psycopg
import pytest
from dlog_command import dlog
from machines import SkewedCluster
from node import BINARY, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
DAY_S = 86_400


def refresher_of(cluster: NodeCluster, view: str) -> int:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    return admin.list_topics(view, timeout=PATIENCE_S).topics[view].partitions[0].leader


@pytest.mark.parametrize("offset_s", [8 * DAY_S, -8 * DAY_S])
def test_windows_close_on_the_clusters_time(tmp_path, offset_s):
    with SkewedCluster(tmp_path) as cluster:
        connect(cluster.nodes[1]).execute("""CREATE TABLE events (ts timestamptz);
            CREATE MATERIALIZED VIEW counts WITH (idle_timeout = '1 second') AS SELECT window_start, count(*) AS n
            FROM events GROUP BY TUMBLE(ts, INTERVAL '1' SECOND) EMIT FINAL WITHIN INTERVAL '3' SECOND""")
        skewed = refresher_of(cluster, "counts")
        session = connect(cluster.nodes[skewed])
        cluster.shift_clock(skewed, offset_s)

        def count() -> int | None:
            return session.execute("SELECT sum(n) FROM counts").fetchone()[0]

        for total in 1, 2:
            (stamped,) = session.execute("INSERT INTO events VALUES (now()) RETURNING ts").fetchone()
            assert abs(stamped - datetime.datetime.now(datetime.UTC)) < datetime.timedelta(minutes=1)
            eventually(count, "the window closes", equals=total)


@pytest.mark.parametrize(("node_count", "offset_s"), [(3, 8 * DAY_S), (2, 8 * DAY_S), (2, -8 * DAY_S)])
def test_now_is_the_clusters_time_in_a_view(tmp_path, node_count, offset_s):
    with SkewedCluster(tmp_path, node_count) as cluster:
        session = connect(cluster.nodes[1])
        session.execute("""CREATE TABLE events (ts timestamptz); CREATE MATERIALIZED VIEW recent AS
            SELECT count(*) AS n FROM events WHERE ts BETWEEN now() - INTERVAL '1 hour' AND now() + INTERVAL '1 hour'
            EMIT CHANGES""")
        skewed = cluster.nodes[number := refresher_of(cluster, "recent")]
        cluster.shift_clock(number, offset_s)
        eventually(lambda: skewed.metric("dlog_clock_skewed_cores"), "the node notices its clock")
        for total in range(1, 4):
            session.execute("INSERT INTO events VALUES (%s)", [datetime.datetime.now(datetime.UTC)])
            eventually(lambda: session.execute("SELECT n FROM recent").fetchone(), "it is counted", equals=(total,))


@pytest.mark.parametrize("broken_count", [1, 2])
def test_a_view_leaves_nodes_whose_engine_cannot_start(tmp_path, broken_count):
    with NodeCluster(tmp_path) as cluster:
        connect(cluster.nodes[1]).execute(
            "CREATE TABLE events (n int); CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM events EMIT CHANGES"
        )
        first = refresher_of(cluster, "total")
        preferred, following, healthy = (cluster.nodes[(first + step - 1) % 3 + 1] for step in range(3))
        program = shutil.copy(BINARY, tmp_path)  # It has no dlog-engine beside it.
        for node in (preferred, following)[:broken_count]:
            assert node.stop() == 0
            node.program = program
            node.start()

        def has_led() -> bool:
            dlog(healthy, "cluster", "balance")
            return "the SQL engine cannot start" in preferred.log

        eventually(has_led, "the first node leads the view again", interval_s=0.5)
        session = connect(healthy)
        session.execute("INSERT INTO events VALUES (7)")

        def total() -> tuple | None:
            try:
                return session.execute("SELECT n FROM total").fetchone()
            except psycopg.errors.ObjectNotInPrerequisiteState:
                assert broken_count > 1, "only the second node reports that the view has stopped"
                return None

        eventually(total, "the view goes on", equals=(7,))
