"""SQL commits over several partitions: their cost, and their outcomes while nodes are killed."""

import contextlib
import itertools
import random
import re
import threading
import urllib.request

import psycopg
import pytest
from node import Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually

CLIENTS = 4


def test_a_commit_makes_no_kafka_request_and_its_rows_are_not_read_back(tmp_path):
    with Node(tmp_path) as node, connect(node) as sql:
        sql.execute("CREATE TABLE counters (id INT PRIMARY KEY, n INT) WITH (partitions = 4)")
        sql.execute("INSERT INTO counters SELECT range, 0 FROM range(20)")
        sql.execute("UPDATE counters SET n = n + id")
        apis = ("ApiVersions", "InitProducerId", "Produce", "EndTxn", "ListOffsets")
        before = requests(node)
        for _ in range(20):
            sql.execute("UPDATE counters SET n = n + id")
        assert sql.execute("SELECT count(*) FROM counters WHERE n = 21 * id").fetchone() == (20,)
        after = requests(node)
        # The engine's background thread has its own connection, and may read a commit first.
        assert sum(after.get(api, 0) - before.get(api, 0) for api in apis) < 10
        assert after.get("Fetch", 0) - before.get("Fetch", 0) < 20


def requests(node: Node) -> dict[str, float]:
    with urllib.request.urlopen(f"http://{node.host}:{node.http_port}/metrics", timeout=PATIENCE_S) as page:
        found = re.findall(r'^dlog_requests_total\{api="(\w+)"\} (\S+)$', page.read().decode(), re.MULTILINE)
    return {api: float(count) for api, count in found}


class Teller(threading.Thread):
    """Transfers between its own accounts, and records each transfer in a second table."""

    def __init__(self, nodes: list[Node], number: int, stop: threading.Event):
        super().__init__()
        self.nodes, self.number, self.stop = nodes, number, stop
        self.committed, self.failed = set(), set()

    def run(self) -> None:
        ids = itertools.count(self.number, CLIENTS)
        while not self.stop.is_set():
            try:
                with connect(random.choice(self.nodes)) as sql:
                    while not self.stop.is_set():
                        self.transfer(sql, next(ids))
            except psycopg.Error:
                self.stop.wait(0.05)

    def transfer(self, sql: psycopg.Connection, number: int) -> None:
        source, target = random.sample(range(self.number, 10 * CLIENTS, CLIENTS), 2)
        sql.execute("BEGIN")
        sql.execute("UPDATE accounts SET balance = balance - 1 WHERE id = %s", (source,))
        sql.execute("UPDATE accounts SET balance = balance + 1 WHERE id = %s", (target,))
        sql.execute("INSERT INTO transfers VALUES (%s, %s, %s)", (number, source, target))
        try:
            sql.execute("COMMIT")
            self.committed.add(number)
        except psycopg.Error as error:
            if error.sqlstate is not None and not error.sqlstate.startswith(("08", "57P")):
                self.failed.add(number)
            raise


def read_books(node: Node) -> tuple[dict, list]:
    with connect(node) as sql:
        sql.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        balances = dict(sql.execute("SELECT id, balance FROM accounts").fetchall())
        return balances, sql.execute("SELECT id, source, target FROM transfers").fetchall()


@pytest.mark.parametrize("count", [1, pytest.param(3, marks=pytest.mark.full)])
def test_concurrent_transfers_survive_kills_exactly_once(tmp_path, count):
    with contextlib.ExitStack() as stack:
        if count == 1:
            nodes = [stack.enter_context(Node(tmp_path, {"cores": "1"}))]
        else:
            nodes = list(stack.enter_context(NodeCluster(tmp_path, count, steady_leaders=False)).nodes.values())
        with connect(nodes[0]) as sql:
            sql.execute("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT) WITH (partitions = 3)")
            sql.execute("CREATE TABLE transfers (id INT, source INT, target INT) WITH (partitions = 1)")
            sql.execute(f"INSERT INTO accounts SELECT range, 0 FROM range({10 * CLIENTS})")
        stop = threading.Event()
        tellers = [Teller(nodes, number, stop) for number in range(CLIENTS)]
        for teller in tellers:
            teller.start()
            stack.callback(teller.join)
            stack.callback(stop.set)

        def await_progress() -> None:
            goals = [len(teller.committed) + 5 for teller in tellers]
            eventually(lambda: all(len(t.committed) >= g for t, g in zip(tellers, goals, strict=True)), "progress")

        for victim in itertools.islice(itertools.cycle(nodes), 3):
            await_progress()
            victim.kill()
            if count > 1:
                await_progress()
            victim.start()
        await_progress()
        stop.set()
        for teller in tellers:
            teller.join()

        balances, transfers = eventually(lambda: read_books(nodes[0]), "the tables", ignoring=psycopg.Error)
        numbers = {number for number, _, _ in transfers}
        assert len(numbers) == len(transfers)
        for teller in tellers:
            assert teller.committed <= numbers
            assert not teller.failed & numbers
        for _, source, target in transfers:
            balances[source] += 1
            balances[target] -= 1
        assert set(balances.values()) == {0}
