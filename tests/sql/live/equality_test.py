"""After each batch of changes a view equals its query, whatever has happened to the nodes in between."""

import contextlib
import json
import os
import random
import signal
import threading
import time
import urllib.request

import confluent_kafka
import psycopg
import pytest
from following import Events, described, dlog, records, rows
from node import Node, NodeCluster
from random_views import TABLES, random_changes, random_query
from sql_clients import connect
from waiting import PATIENCE_S, eventually


def runs(first_seed: int, steps: int) -> list:
    """Seeds and their steps. By default only the first quarter of the first seed runs."""
    whole = [pytest.param(seed, steps, marks=pytest.mark.full) for seed in (first_seed, *range(2, 12))]
    return [(first_seed, steps // 4), *whole]


def make_views(sql, chance: random.Random, count: int) -> dict[str, str]:
    sql.execute(TABLES)
    views = {f"v{i}": random_query(chance, i) for i in range(count)}
    for name in list(views)[::6]:
        views[f"over_{name}"] = f"SELECT c0 IS NULL AS is_null, count(*) AS n FROM {name} GROUP BY 1"
    for name, query in views.items():
        sql.execute(f"CREATE MATERIALIZED VIEW {name} AS {query}")
    return views


def expect_equal(sql, views: dict[str, str]) -> None:
    """Nobody asks for a refresh: the node has to do it."""
    for name, query in views.items():
        eventually(lambda: rows(sql, f"FROM {name}"), query, equals=rows(sql, query))  # noqa: B023


@pytest.mark.parametrize("seed, steps", runs(1, 24))
def test_random_views_equal_their_queries_with_kills_in_between(seed, steps):
    chance = random.Random(seed)
    with Node() as node:
        sql = connect(node)
        views = make_views(sql, chance, 33)
        for step in range(steps):
            with sql.transaction() if step % 2 else contextlib.nullcontext():
                for change in random_changes(chance, step):
                    sql.execute(change)
            if step % 8 == 3:
                time.sleep(chance.random() / 5)
                node.kill()
                node.start()
                sql = connect(node)
            expect_equal(sql, views)
        assert "has stopped" not in node.log
        listed = lambda: json.loads(dlog(node, "view", "list", "--json").stdout)  # noqa: E731
        eventually(lambda: {view["refresh"] for view in listed()}, equals={"merge", "touched groups", "whole"})


def as_texts(found: list[dict]) -> list[str]:
    return sorted(json.dumps([round(v, 6) if isinstance(v, float) else v for v in row.values()]) for row in found)


@pytest.mark.parametrize("seed, steps", runs(101, 12))
def test_the_changes_of_random_subscriptions_add_up_to_their_queries(seed, steps):
    chance = random.Random(seed)
    with Node() as node, connect(node) as sql:
        sql.execute(TABLES)
        # Over HTTP, / is the division of fractions, and in a subscription it is PostgreSQL's.
        queries = [random_query(chance, i).replace(" / ", " // ") for i in range(22)]
        followed = {query: Events(node, query) for query in queries}
        for step in range(steps):
            for change in random_changes(chance, step):
                sql.execute(change)
            for query, events in followed.items():
                with urllib.request.urlopen(f"http://{node.host}:{node.http_port}/v1/sql", query.encode()) as answer:
                    eventually(lambda: as_texts(events.rows()), query, equals=as_texts(json.load(answer)))  # noqa: B023


@pytest.mark.full
def test_windows_and_interval_joins_stay_right_when_only_recent_records_are_read():
    """The inputs are long enough for the index of times to leave most of them out."""
    chance = random.Random(7)
    windows = {
        "tumble": "TUMBLE(at_ms, INTERVAL '10' SECOND)",
        "hop": "HOP(at_ms, INTERVAL '3' SECOND, INTERVAL '7' SECOND)",
        "session": "SESSION(at_ms, INTERVAL '2' SECOND)",
    }
    grouped = "SELECT who, window_start, window_end, median(n) FROM clicks GROUP BY who, {}"
    views = {name: grouped.format(window) for name, window in windows.items()}
    views["pairs"] = (
        "SELECT n, cost, at_ms FROM clicks JOIN buys ON who = buyer "
        "AND bought_ms > at_ms - 50 AND at_ms >= bought_ms - 100"
    )
    with Node() as node:
        sql = connect(node)
        sql.execute(TABLES)
        for name, query in views.items():
            sql.execute(f"CREATE MATERIALIZED VIEW {name} AS {query}")
        for name, window in windows.items():
            query = f"{grouped.format(window)} EMIT FINAL WITHIN INTERVAL '30' SECOND"
            sql.execute(f"CREATE MATERIALIZED VIEW final_{name} AS {query}")
        for step in range(12):
            # One user never rests, so the session of that one reaches back to the start.
            who = f"CASE WHEN range % 4 = 0 THEN 0 ELSE 1 + hash(range + {step}) % 40 END::INT"
            time_ms = f"{step} * 20000 + (hash(range, {chance.random()}) % 25000)::BIGINT"
            sql.execute(
                "INSERT INTO clicks (_partition, who, n, at_ms)"
                f" SELECT range % 3, {who}, range, {time_ms} FROM range(900)"
            )
            sql.execute(
                "INSERT INTO buys (_partition, buyer, cost, bought_ms)"
                f" SELECT range % 2, {who}, range, {time_ms} + 1 FROM range(600)"
            )
            if step == 8:
                node.kill()
                node.start()
                sql = connect(node)
            expect_equal(sql, views)
        sql.execute("INSERT INTO clicks (_partition, who, at_ms) SELECT range, 99, 999000 FROM range(3)")
        for name in windows:
            closed = rows(sql, f"FROM {name} WHERE who < 99")
            eventually(lambda name=name: rows(sql, f"FROM final_{name}"), name, equals=closed)
            keys = [record.key() for record in records(node.bootstrap, f"final_{name}")]
            assert len(keys) == len(set(keys)), name


@contextlib.contextmanager
def numbers_flowing(bootstrap: str):
    """Record n of the topic `numbers` has the value n."""
    settings = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 0}
    # librdkafka leaves a frozen leader only when a request times out, by default after 60 s (docs/decisions/0009).
    producer = confluent_kafka.Producer(settings | {"socket.timeout.ms": 5000, "reconnect.backoff.max.ms": 200})
    done, sent = threading.Event(), []

    def send() -> None:
        while not done.wait(0.005):
            # Now and then so many that their changes need a transaction.
            for _ in range(12_000 if random.random() < 0.004 else 5):
                producer.produce("numbers", json.dumps({"n": len(sent)}))
                sent.append(None)
            producer.flush(PATIENCE_S)

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield sent
    finally:
        done.set()
        thread.join()
    assert producer.flush(PATIENCE_S) == 0


def make_counting_views(sql) -> None:
    sql.execute("CREATE TABLE numbers (n BIGINT)")
    sql.execute("CREATE MATERIALIZED VIEW counts AS SELECT n % 9973 AS rest, count(*) AS n FROM numbers GROUP BY 1")
    sql.execute("CREATE MATERIALIZED VIEW staged AS SELECT count(*) AS n FROM numbers HAVING count(*) > 0")
    sql.execute("CREATE CONTINUOUS QUERY copying INTO evens AS SELECT n FROM numbers WHERE n % 2 = 0")


def expect_each_counted_once(sql, bootstrap: str, count: int) -> None:
    totals = {"SELECT sum(n) FROM counts": count, "FROM staged": count, "SELECT count(*) FROM evens": (count + 1) // 2}
    for query, total in totals.items():
        # After a slow failover, a view reports an error until its next refresh.
        eventually(lambda: sql.execute(query).fetchone(), query, equals=(total,), ignoring=psycopg.Error)  # noqa: B023
    assert [json.loads(record.value())["n"] for record in records(bootstrap, "evens")] == list(range(0, count, 2))
    counts, total, refreshes = {}, 0, 0
    for record in records(bootstrap, "counts"):
        number = json.loads(record.value())["n"]
        total += number - counts.get(record.key(), 0)
        counts[record.key()] = number
        if progress := dict(record.headers() or []).get("dlog-progress"):
            refreshes += 1
            assert total == int(progress.split()[-1]), f"at offset {record.offset()}"
    assert refreshes > 5 and total == count


def leader_of(node: Node, topic: str) -> int:
    """Waits for an election, which a stall of the machine can cause at any time."""

    def leader() -> int | None:
        return json.loads(dlog(node, "topic", "describe", topic, "--json").stdout)[0]["partitions"][0]["leader"]

    return eventually(leader, f"{topic} has a leader", until=lambda number: (number or 0) > 0, ignoring=ValueError)


def has_moved(node: Node, view: str) -> None:
    """Waits for a refresh."""

    def total():
        with contextlib.suppress(psycopg.Error), connect(node) as sql:
            return sql.execute(f"SELECT sum(n) FROM {view}").fetchone()[0]

    seen = set()
    eventually(lambda: seen.add(total()) or len(seen - {None}) > 1, f"{view} moves")


def test_each_record_counts_once_while_the_node_and_its_engine_are_killed():
    with Node() as node:
        with connect(node) as sql:
            make_counting_views(sql)
        with numbers_flowing(node.bootstrap) as sent:
            for round_ in range(6):
                has_moved(node, "counts")
                time.sleep(random.random() / 3)
                if round_ % 2:
                    os.kill(node.engines[0], signal.SIGKILL)
                else:
                    node.kill()
                    node.start()
            has_moved(node, "counts")
        with connect(node) as sql:
            expect_each_counted_once(sql, node.bootstrap, len(sent))


@pytest.mark.full
def test_each_record_counts_once_while_leaders_are_killed_and_frozen(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        nodes = list(cluster.nodes.values())
        with connect(nodes[0]) as sql:
            make_counting_views(sql)
        with numbers_flowing(cluster.bootstrap) as sent:
            for round_ in range(30):
                has_moved(nodes[0], "counts")
                view = "copying" if round_ % 3 == 1 else "counts"
                victim = cluster.nodes[leader_of(nodes[0], view)]
                other = next(node for node in nodes if node is not victim)
                # A node that was frozen goes on with a refresh that another has made meanwhile.
                if round_ % 3 == 2:
                    victim.process.send_signal(signal.SIGSTOP)
                    has_moved(other, "counts")
                    victim.process.send_signal(signal.SIGCONT)
                else:
                    victim.kill()
                    has_moved(other, "counts")
                    victim.start()
                assert dlog(other, "cluster", "status", "--wait").returncode == 0
        with connect(nodes[1]) as sql:
            expect_each_counted_once(sql, cluster.bootstrap, len(sent))
        eventually(lambda: described(nodes[2], "counts")["lag"], equals=0)
        eventually(lambda: sum(node.metric("dlog_live_views") for node in nodes), equals=3)


def test_views_on_several_nodes_share_snapshots_beside_an_open_transaction(tmp_path):
    with NodeCluster(tmp_path) as cluster, connect(cluster.nodes[1]) as sql:
        nodes = list(cluster.nodes.values())
        sql.execute("CREATE TABLE moves (n INT) WITH (partitions = 2)")
        for view in ("plus AS SELECT sum(n) AS n FROM moves WHERE n > 0",
                     "minus AS SELECT sum(n) AS n FROM moves WHERE n < 0",
                     "books AS SELECT plus.n AS plus, minus.n AS minus FROM plus, minus"):
            sql.execute(f"CREATE MATERIALIZED VIEW {view}")
        transactional = {"transactional.id": "slow", "transaction.timeout.ms": 600_000}
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, **transactional})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        for partition, n in enumerate((1000, -1000)):
            producer.produce("moves", json.dumps({"n": n}), partition=partition)
        producer.flush(PATIENCE_S)
        for count in range(1, 13):
            with connect(nodes[count % 3]) as other:
                other.execute("INSERT INTO moves (_partition, n) VALUES (0, 1), (1, -1)")
                if count % 2:
                    other.execute("REFRESH MATERIALIZED VIEW books")
                    assert other.execute("FROM books").fetchall() == [(count, -count)]
        eventually(lambda: sql.execute("FROM books").fetchall(), equals=[(12, -12)])
        producer.commit_transaction(PATIENCE_S)
        eventually(lambda: sql.execute("FROM books").fetchall(), equals=[(1012, -1012)])
        states = [json.loads(record.value()) for record in records(cluster.bootstrap, "books")]
        assert all(int(state["plus"] or 0) == -int(state["minus"] or 0) for state in states), states


@pytest.mark.full
@pytest.mark.parametrize("kind, output", [("MATERIALIZED VIEW big", "big"), ("CONTINUOUS QUERY big INTO out", "out")])
def test_a_node_that_dies_amid_a_large_refresh_and_stays_away_holds_nobody_up(tmp_path, kind, output):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        with connect(cluster.nodes[1]) as sql:
            sql.execute("CREATE TABLE seed (n INT)")
            sql.execute("CREATE TABLE many AS SELECT range AS m FROM range(500000)")
            sql.execute(f"CREATE {kind} AS SELECT m FROM seed JOIN many ON n = m % 1 + 1")
        victim = cluster.nodes[leader_of(cluster.nodes[1], "big")]
        other = next(node for node in cluster.nodes.values() if node is not victim)
        settings = {"bootstrap.servers": other.bootstrap, "group.id": "unused", "isolation.level": "read_uncommitted"}
        consumer = confluent_kafka.Consumer(settings | {"log_level": 0, "fetch.wait.max.ms": 10})
        consumer.assign([confluent_kafka.TopicPartition(output, 0, confluent_kafka.OFFSET_BEGINNING)])
        with connect(other) as sql:
            sql.execute("INSERT INTO seed VALUES (1)")
            assert consumer.poll(PATIENCE_S) is not None
            victim.kill()
            consumer.close()
            # The view reports an error until the dead node's transaction is aborted.
            count = f"SELECT count(*) FROM {output}"
            eventually(lambda: rows(sql, count), equals={(500000,): 1}, ignoring=psycopg.Error)


def test_a_refresh_does_not_read_what_it_has_read_before():
    """Without column files, each record that a statement reads is fetched."""
    by_window = "SELECT who, {} FROM clicks GROUP BY who, {}"
    queries = [
        "SELECT who, count(*), avg(n) FROM clicks GROUP BY who",
        "SELECT n, cost FROM clicks JOIN buys ON who = buyer AND bought_ms BETWEEN at_ms AND at_ms + 10",
        by_window.format("median(n)", "TUMBLE(at_ms, INTERVAL '1' SECOND)"),
        by_window.format("count(*)", "SESSION(at_ms, INTERVAL '1' SECOND)"),
        by_window.format("count(*)", "TUMBLE(at_ms, INTERVAL '1' SECOND) EMIT FINAL"),
    ]
    with Node() as node, connect(node) as sql:
        sql.execute("CREATE TABLE clicks (who INT, n INT, at_ms BIGINT, rest TEXT) WITH (columns = never)")
        sql.execute("CREATE TABLE buys (buyer INT, cost INT, bought_ms BIGINT, rest TEXT) WITH (columns = never)")

        def add(second: int, count: int) -> None:
            for table, who in [("clicks", 1), ("buys", 2)]:
                sql.execute(f"INSERT INTO {table} SELECT {who}, 1, {second}000, repeat('x', 100) FROM range({count})")

        def fetched_for(second: int) -> float:
            before = node.metric("dlog_fetch_bytes_total")
            add(second, 300)
            for i in range(len(queries)):
                sql.execute(f"REFRESH MATERIALIZED VIEW v{i}")
            return node.metric("dlog_fetch_bytes_total") - before

        add(1, 40_000)
        for i, query in enumerate(queries):
            sql.execute(f"CREATE MATERIALIZED VIEW v{i} AS {query}")
        assert [fetched_for(second) for second in (100, 200, 300)][-1] < 40_000 * 100
