"""Subscriptions in all four languages continue after a lost connection or a failover, and from a saved token.

Each language has a program with the arguments BOOTSTRAP QUERY TOKEN, for a query with one column `n`. It prints:

    upsert N [TOKEN]    a change; likewise `delete`
    idle TOKEN          a current token while there is no change
    gap                 the subscription cannot continue
"""

import contextlib
import functools
import os
import pathlib
import queue
import signal
import subprocess
import sys
import threading

import dlog
import pytest
from cpp_client_test import build, prefix
from node import ROOT, Node, NodeCluster
from sdk_builds import environment, go_program, java_program
from waiting import PATIENCE_S, eventually

__all__ = ["prefix"]

PEERS = pathlib.Path(__file__).parent / "peers"
LANGUAGES = ["cpp", "python", "go", "java"]
FAILURES = (dlog.UnavailableError, dlog.OutcomeUnknownError, dlog.ConflictError)


@pytest.fixture(scope="module")
def command_of(prefix, tmp_path_factory):
    builders = {
        "cpp": lambda: [build(ROOT / "tests/clients/cpp", prefix) / "follow"],
        "python": lambda: [sys.executable, PEERS / "follow.py"],
        "go": lambda: go_program(PEERS / "follow.go", tmp_path_factory.mktemp("go")),
        "java": lambda: java_program(PEERS / "Follow.java", tmp_path_factory.mktemp("java")),
    }
    return functools.cache(lambda language: builders[language]())


class Follower(contextlib.AbstractContextManager):
    def __init__(self, command, bootstrap, query, token=""):
        variables = environment(PYTHONPATH=ROOT / "sdk/python/src")
        self.process = subprocess.Popen([*command, bootstrap, query, token], env=variables, stdout=subprocess.PIPE)
        self.lines, self.token = queue.Queue(), token
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.put(line.decode().split())
        self.lines.put(["exited"])

    def next(self):
        return self.lines.get(timeout=PATIENCE_S)

    def changes(self, count):
        """Returns the next changes in sorted order, with a deletion as a negative number. They must end a batch."""
        numbers = []
        while len(numbers) < count:
            kind, *words = eventually(lambda: (line := self.next())[0] != "idle" and line)
            assert kind in ("upsert", "delete"), (self.process.args, kind, words)
            numbers.append(int(words[0]) * (1 if kind == "upsert" else -1))
        (self.token,) = words[1:]
        return sorted(numbers)

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.communicate()


def execute(client, statement):
    """Repeats an idempotent statement until a node acknowledges it."""
    eventually(lambda: client.execute(statement) is not None, ignoring=FAILURES)


@pytest.mark.parametrize("language", LANGUAGES)
def test_a_subscription_continues_after_a_lost_connection_and_in_another_process(command_of, language):
    with Node() as node, dlog.connect(node.bootstrap, timeout=PATIENCE_S, profile="") as client:
        follow = functools.partial(Follower, command_of(language), node.bootstrap, "SELECT n FROM t")
        client.execute("CREATE TABLE t (n INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
        with follow() as first:
            assert first.changes(2) == [1, 2]
            # The engine holds the connections. The follower is stopped, so that it misses the changes.
            first.process.send_signal(signal.SIGSTOP)
            for engine in node.engines:
                os.kill(engine, signal.SIGKILL)
            execute(client, "DELETE FROM t WHERE n = 1; INSERT OR REPLACE INTO t VALUES (3)")
            first.process.send_signal(signal.SIGCONT)
            assert first.changes(2) == [-1, 3]
        client.execute("INSERT INTO t VALUES (4)")
        with follow(first.token) as second:
            assert second.changes(1) == [4]
            kind, token = second.next()
            assert kind == "idle"
        client.execute("DROP TABLE t; CREATE TABLE t (n INT PRIMARY KEY)")
        with follow(token) as third:
            assert eventually(lambda: (line := third.next())[0] != "idle" and line) == ["gap"]


@pytest.mark.full
def test_subscriptions_continue_through_the_failure_of_each_node(command_of, tmp_path):
    with contextlib.ExitStack() as stack:
        commands = [command_of(language) for language in LANGUAGES]
        cluster = stack.enter_context(NodeCluster(tmp_path, steady_leaders=False))
        client = stack.enter_context(dlog.connect(cluster.bootstrap, timeout=PATIENCE_S, profile=""))
        execute(client, "CREATE TABLE IF NOT EXISTS t (n INT PRIMARY KEY) WITH (partitions = 3)")
        execute(client, "CREATE TABLE IF NOT EXISTS e (n INT) WITH (partitions = 3)")

        def write(first, end):
            rows = f"SELECT range AS n FROM range({first}, {end})"
            execute(
                client, f"INSERT OR REPLACE INTO t {rows}; INSERT INTO e {rows} WHERE range NOT IN (SELECT n FROM e)"
            )

        def start(command, table):
            # A subscription that fails before its first token is not resumed, as during a leader election.
            follower = stack.enter_context(Follower(command, cluster.bootstrap, table))
            return follower.next()[0] in ("upsert", "idle") and follower

        followers = [eventually(functools.partial(start, command, table)) for command in commands for table in "te"]
        for number, node in cluster.nodes.items():
            write(100 * number, 100 * number + 50)
            node.kill()
            write(100 * number + 50, 100 * number + 100)
            for follower in followers:
                assert follower.changes(100) == list(range(100 * number, 100 * number + 100))
            node.start()
            eventually(lambda: all(len(each.in_sync) == 3 for name in "te" for each in client.admin.partitions(name)))
