"""Tables, graphs, facts and documents with several partitions, on real nodes. DLOG_KILLS for a long run."""

import json
import os
import random
import threading
import time

import confluent_kafka
import psycopg
import pytest
from node import Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually

KEYS = 60
KILLS = int(os.environ.get("DLOG_KILLS", "3"))


def random_change(chance: random.Random, table: str, rows: dict[int, int]) -> tuple[str, dict[int, int]]:
    """A statement, and the rows that it leaves. Most of them reach several partitions."""
    key, value = chance.randrange(KEYS), chance.randrange(1000)
    match chance.randrange(6):
        case 0 | 1:
            new = dict.fromkeys(chance.sample(range(KEYS), chance.randint(1, 12)), value)
            values = ", ".join(map(str, new.items()))
            return f"INSERT INTO {table} VALUES {values} ON CONFLICT (id) DO UPDATE SET n = excluded.n", rows | new
        case 2:
            changed = {k: n + 1 for k, n in rows.items() if k == key}
            return f"UPDATE {table} SET n = n + 1 WHERE id = {key}", rows | changed
        case 3:
            changed = {k: n + value for k, n in rows.items() if k >= key}
            return f"UPDATE {table} SET n = n + {value} WHERE id >= {key}", rows | changed
        case 4:
            moved = {(k + key) % KEYS: n for k, n in rows.items()}
            return f"UPDATE {table} SET id = (id + {key}) % {KEYS}", moved
        case _:
            kept = {k: n for k, n in rows.items() if n % 5 != value % 5}
            return f"DELETE FROM {table} WHERE n % 5 = {value % 5}", kept


class Changer(threading.Thread):
    """Changes one table through any node, and compares it with a model after each transaction.

    Each transaction also counts itself in a second table. The count tells whether one without an answer was
    committed, and makes it conflict with the next one if it comes late.
    """

    def __init__(self, cluster: NodeCluster, partition_count: int, ends: threading.Event):
        super().__init__()
        self.cluster, self.ends, self.table = cluster, ends, f"t{partition_count}"
        self.chance = random.Random(partition_count)
        self.possible: dict[int, dict[int, int]] = {0: {}}  # the rows, by the number that was last written
        self.next_number, self.committed, self.failure = 1, 0, None
        with connect(cluster.nodes[1]) as sql:
            sql.execute(f"CREATE TABLE {self.table} (id INT PRIMARY KEY, n INT) WITH (partitions = {partition_count})")
            sql.execute(f"CREATE TABLE {self.table}_last (id INT PRIMARY KEY, number INT)")
            sql.execute(f"INSERT INTO {self.table}_last VALUES (0, 0)")

    def step(self, sql: psycopg.Connection) -> None:
        number, self.next_number = self.next_number, self.next_number + 1
        with sql.transaction():
            # Under READ COMMITTED, a commit whose outcome was unknown could become visible after `last` is read.
            sql.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            (last,) = sql.execute(f"SELECT number FROM {self.table}_last").fetchone()
            assert last in self.possible, f"the acknowledged transaction behind {last} is lost"
            rows = self.possible[last]
            assert dict(sql.execute(f"SELECT id, n FROM {self.table}").fetchall()) == rows
            statement, self.possible[number] = random_change(self.chance, self.table, rows)
            sql.execute(statement)
            sql.execute(f"UPDATE {self.table}_last SET number = {number} WHERE id = 0")
        rows = self.possible[number]
        self.possible = {number: rows}
        self.committed += 1
        key = self.chance.randrange(KEYS)
        found = sql.execute(f"SELECT n FROM {self.table} WHERE id = %s", (key,)).fetchall()
        assert found == ([(rows[key],)] if key in rows else [])

    def run(self) -> None:
        while not self.ends.is_set():
            try:
                with connect(self.chance.choice(list(self.cluster.nodes.values())), connect_timeout=20) as sql:
                    for _ in range(5):
                        self.step(sql)
            except psycopg.OperationalError:
                time.sleep(0.02)
            except Exception as failure:
                self.failure = failure
                return


@pytest.mark.full
def test_random_changes_equal_a_model_while_nodes_die(tmp_path):
    chance = random.Random(KILLS)
    ends = threading.Event()
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        changers = [Changer(cluster, count, ends) for count in (1, 2, 5, 16)]

        def await_commits() -> None:
            goals = {changer: changer.committed + 8 for changer in changers}
            eventually(
                lambda: all(c.failure or c.committed >= goal for c, goal in goals.items()), "commits", wait_s=240
            )

        for changer in changers:
            changer.start()
        try:
            for _ in range(KILLS):
                await_commits()
                node = cluster.nodes[chance.choice(list(cluster.nodes))]
                node.kill()
                time.sleep(chance.random())
                node.start()
            await_commits()
        finally:
            ends.set()
            for changer in changers:
                changer.join()
        for changer in changers:
            if changer.failure:
                raise changer.failure


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


def test_records_of_another_partitioner_are_shown_and_can_be_moved(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE mixed (id INT PRIMARY KEY, n INT) WITH (schema.validation = false, partitions = 4)")
        for first, partitioner in ((0, "murmur2_random"), (100, "consistent_random")):
            producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "partitioner": partitioner})
            for key in range(first, first + 50):
                producer.produce("mixed", json.dumps({"n": key}), str(key))
            assert producer.flush(PATIENCE_S) == 0
        wrong = sql.execute("SELECT n, _error FROM mixed WHERE id IS NULL").fetchall()
        assert wrong
        assert all(n >= 100 and "murmur2_random" in error for n, error in wrong)
        assert sql.execute("UPDATE mixed SET id = _key::INT WHERE id IS NULL").rowcount == len(wrong)
        assert sql.execute("SELECT count(*), count(*) FILTER (id = n) FROM mixed").fetchone() == (100, 100)


def answers(sql: psycopg.Connection, name: str, count: int) -> list:
    """Fills a graph, facts and documents, changes them, and asks each a few questions."""
    for model in ("GRAPH", "FACTS", "DOCUMENTS"):
        sql.execute(f"CREATE {model} {model[0].lower()}_{name} WITH (partitions = {count})")
    graph, facts = f"cypher('g_{name}', %s)", f"sparql('f_{name}', %s)"
    for change in (
        "UNWIND range(0, 599) AS i CREATE (:N {i: i})",
        "MATCH (a:N), (b:N) WHERE b.i = (a.i * 7 + 1) % 600 CREATE (a)-[:TO]->(b)",
        "UNWIND range(595, 604) AS i MERGE (n:N {i: i}) SET n.seen = true",
        "MATCH (n:N) WHERE n.i % 50 = 3 DETACH DELETE n",
        "UNWIND range(1, 20000) AS i CREATE (:Other)",  # Only a large graph is read by its indexes.
    ):
        psycopg.ClientCursor(sql).execute(f"CALL {graph}", (change,))
    triples = " ".join(f"<n{i}> <to> <n{(i * 7 + 1) % 90}> ." for i in range(90))
    for change in (f"INSERT DATA {{ {triples} }}", "DELETE WHERE { ?s <to> <n8> }"):
        psycopg.ClientCursor(sql).execute(f"CALL {facts}", (change,))
    sql.execute(f"INSERT INTO d_{name} SELECT range, json_object('n', range % 7) FROM range(50)")
    reach = "MATCH (a:N {i: 5})-[:TO*1..4]->(b) RETURN b.i AS i"
    questions = [
        (f"FROM {graph}", "MATCH (n:N) RETURN count(n) AS c, count(n.seen) AS seen"),
        (f"FROM {graph}", reach),
        (f"CALL {graph}", reach),
        (f"CALL {graph}", "MATCH (a)-[:TO]->(b:N {i: 36}) RETURN a.i AS i"),
        (f"CALL {graph}", "MATCH p = shortestPath((a:N {i: 1})-[*]->(b:N {i: 400})) RETURN length(p) AS l"),
        (f"FROM {facts}", "SELECT ?o { <n2> <to>+ ?o }"),
        (f"FROM {facts}", "SELECT ?s { ?s <to> <n15> }"),
        (f"FROM d_{name} WHERE doc->>'n' = %s", "3"),
    ]
    cursor = psycopg.ClientCursor(sql)
    return [sorted(map(str, cursor.execute(question, (text,)))) for question, text in questions]


def test_graphs_facts_and_documents_answer_as_with_one_partition(node):
    with connect(node) as sql:
        expected = answers(sql, "one", 1)
        assert all(expected)
        assert answers(sql, "five", 5) == expected
        for table in ("g_five", "f_five", "d_five"):
            assert sql.execute(f"SELECT count(DISTINCT _partition) FROM {table}").fetchone() == (5,)


def test_constraints_hold_over_partitions(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE owners (id INT PRIMARY KEY, mail TEXT UNIQUE) WITH (partitions = 4)")
        sql.execute(
            "CREATE TABLE pets (id INT PRIMARY KEY, owner INT REFERENCES owners ON DELETE CASCADE)"
            " WITH (partitions = 3)"
        )
        sql.execute("INSERT INTO owners SELECT range, 'm' || range FROM range(20)")
        sql.execute("INSERT INTO pets SELECT range, range % 20 FROM range(60)")
        for key in range(1, 6):
            with pytest.raises(psycopg.errors.UniqueViolation):
                sql.execute("UPDATE owners SET mail = 'm0' WHERE id = %s", (key,))
        with pytest.raises(psycopg.errors.ForeignKeyViolation):
            sql.execute("INSERT INTO pets VALUES (99, 99)")
        sql.execute("DELETE FROM owners WHERE id = 7")
        assert sql.execute("SELECT count(*), count(DISTINCT ctid) FROM pets").fetchone() == (57, 57)
