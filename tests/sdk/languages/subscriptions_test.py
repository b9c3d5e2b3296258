"""Subscriptions in all four languages continue after a lost connection or a failover, and from a saved token.

Each language has a program with the arguments BOOTSTRAP QUERY TOKEN TIMEOUT_S, for a query with one column `n`.
It prints:

    upsert N [TOKEN]    a change; likewise `delete`
    idle TOKEN          a current token while there is no change
    gap                 the subscription cannot continue
    unavailable         no node has responded within the timeout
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
from node import ROOT, Node, NodeCluster, suspend
from sdk_builds import environment, go_program, java_program
from waiting import PATIENCE_S, eventually

__all__ = ["prefix"]

PEERS = pathlib.Path(__file__).parent / "peers"
LANGUAGES = ["cpp", "python", "go", "java"]
FAILURES = (dlog.UnavailableError, dlog.OutcomeUnknownError, dlog.ConflictError)


@pytest.fixture(scope="module")
def command_of(prefix, tmp_path_factory):
    builders = {
        "cpp": lambda: [build(ROOT / "tests/sdk/cpp/programs", prefix) / "follow"],
        "python": lambda: [sys.executable, PEERS / "follow.py"],
        "go": lambda: go_program(PEERS / "follow.go", tmp_path_factory.mktemp("go")),
        "java": lambda: java_program(PEERS / "Follow.java", tmp_path_factory.mktemp("java")),
    }
    return functools.cache(lambda language: builders[language]())


class Follower(contextlib.AbstractContextManager):
    def __init__(self, command, bootstrap, query, token="", timeout_s=PATIENCE_S):
        variables = environment(PYTHONPATH=ROOT / "sdk/python/src")
        words = [*command, bootstrap, query, token, str(timeout_s)]
        self.process = subprocess.Popen(words, env=variables, stdout=subprocess.PIPE)
        self.lines, self.token = queue.Queue(), token
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.put(line.decode().split())
        self.lines.put(["exited"])

    def next(self):
        return self.lines.get(timeout=PATIENCE_S)

    def next_event(self):
        return eventually(lambda: (line := self.next())[0] != "idle" and line)

    def changes(self, count):
        """Returns the next changes in sorted order, with a deletion as a negative number. They must end a batch."""
        numbers = []
        while len(numbers) < count:
            kind, *words = self.next_event()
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


def started(stack, *arguments, **options):
    """Returns a follower of an empty result. One that fails before its first token is not resumed, but replaced."""

    def start():
        follower = stack.enter_context(Follower(*arguments, **options))
        return follower.next()[0] == "idle" and follower

    return eventually(start)


def freeze(stack, node):
    stack.callback(node.kill)
    for pid in (*node.engines, node.pid):
        suspend(pid)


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
            assert third.next_event() == ["gap"]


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

        # The followers must discover the other nodes before the first one fails.
        bootstrap = cluster.nodes[1].bootstrap
        followers = [started(stack, command, bootstrap, table) for command in commands for table in "te"]
        for number, node in cluster.nodes.items():
            write(100 * number, 100 * number + 50)
            node.kill()
            write(100 * number + 50, 100 * number + 100)
            for follower in followers:
                assert follower.changes(100) == list(range(100 * number, 100 * number + 100))
            node.start()
            eventually(lambda: all(len(each.in_sync) == 3 for name in "te" for each in client.admin.partitions(name)))


@pytest.mark.full
def test_subscriptions_leave_a_frozen_node(command_of, tmp_path):
    with contextlib.ExitStack() as stack:
        commands = [command_of(language) for language in LANGUAGES]
        cluster = stack.enter_context(NodeCluster(tmp_path, steady_leaders=False))
        frozen, other = cluster.nodes[1], cluster.nodes[2]
        options = {"postgres": f"{other.host}:{other.postgres_port}", "timeout": PATIENCE_S, "profile": ""}
        client = stack.enter_context(dlog.connect(other.bootstrap, **options))
        execute(client, "CREATE TABLE IF NOT EXISTS t (n INT PRIMARY KEY)")
        followers = [started(stack, command, frozen.bootstrap, "t", timeout_s=60) for command in commands]
        eventually(lambda: all(len(each.in_sync) == 3 for each in client.admin.partitions("t")))
        freeze(stack, frozen)
        execute(client, "INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING")
        assert [follower.changes(1) for follower in followers] == [[1]] * len(LANGUAGES)


@pytest.mark.full
def test_subscriptions_give_up_if_the_only_node_is_frozen(command_of):
    with contextlib.ExitStack() as stack:
        commands, node = [command_of(language) for language in LANGUAGES], stack.enter_context(Node())
        with dlog.connect(node.bootstrap, timeout=PATIENCE_S, profile="") as client:
            client.execute("CREATE TABLE t (n INT)")
        followers = [started(stack, command, node.bootstrap, "t", timeout_s=5) for command in commands]
        freeze(stack, node)
        for follower in followers:
            assert [follower.next_event(), follower.next()] == [["unavailable"], ["exited"]]
