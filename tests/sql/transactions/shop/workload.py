"""The interface of a workload, and the client threads that run it and record its operations."""

import contextlib
import dataclasses
import random
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import psycopg
from histories import ABORTED, COMMITTED, READ_COMMITTED
from node import BINARY, Node, NodeCluster
from waiting import PATIENCE_S

from shop.history import Operation, Source, outcome_of_error

if TYPE_CHECKING:
    from shop.runner import Shop

RETRY_PAUSE_S = 0.05
# The target of a restore or a mirror. Only a super user may copy a materialized view.
TARGET_SETTINGS = {"cores": "1", "super-users": "User:ANONYMOUS"}


class CommandError(Exception):
    """A command or a Kafka request has failed, as it may during a fault."""


def connect(node: Node) -> psycopg.Connection:
    # Without prepared statements, a migration cannot invalidate a cached result type.
    return psycopg.connect(host=node.host, port=node.postgres_port, user="ann", dbname="dlog", autocommit=True,
                           connect_timeout=PATIENCE_S, prepare_threshold=None)


def command(*words: object) -> subprocess.CompletedProcess:
    """Runs the dlog program, and raises CommandError if that fails."""
    ran = subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_S)
    if ran.returncode != 0:
        raise CommandError(ran.stderr + ran.stdout)
    return ran


@dataclasses.dataclass(frozen=True)
class Role:
    """A client's job: it calls `step` again and again. A step that raises a database error does not count."""

    step: Callable[["Client"], None]
    home: int = 1  # the node that the client uses, unless that node is lost
    pause_s: float = 0.05  # between steps; it divides the CPU among the clients, and no check depends on it
    # The faults wait for foreground clients. A background client only has to complete its steps in the whole run.
    is_background: bool = False
    # A background client with this flag must also complete a step between each fault and the next.
    follows_faults: bool = False
    is_on_every_node: bool = False  # Each node is the home of one such client.
    # A client with a timeout of its own is a probe: nemesis measures the pauses between its completed steps.
    timeout_s: float | None = None


class Workload:
    """One feature of the shop. A run makes one instance, which its client threads share."""

    # A regular expression for the topics that backups and mirrors copy. `observe` must be able to read the copies.
    copied_topics: str | None = None
    # The shop's tests leave it out, to stay within their time budget.
    is_nemesis_only = False

    def set_up(self, sql: psycopg.Connection) -> None:
        """Creates the tables."""

    def set_up_kafka(self, cluster: NodeCluster) -> None:
        """Creates the topics, and the Kafka clients that last for the whole run."""

    def roles(self) -> list[Role]:
        return []

    def observe(self, client: "Client", sql: psycopg.Connection, source: Source) -> None:
        """Records the workload's state: on the cluster after all clients have stopped, and on every copy."""

    @contextlib.contextmanager
    def around_node_loss(self, client: "Client", victim: int) -> Iterator[None]:
        """The node is killed for good inside this context."""
        yield


class Client:
    """The sessions and the random generator of one thread."""

    def __init__(self, shop: "Shop", name: str, role: Role | None = None):
        self.shop, self.name, self.role = shop, name, role
        self.random = random.Random(f"{shop.seed} {name}")
        self.sessions: dict[int, psycopg.Connection] = {}
        self.completed: list[float] = []  # the start time of each completed step
        self.completion_times: list[float] = []
        self.last_error = ""
        self.crash: Exception | None = None
        self.thread = threading.Thread(target=self.run, name=name, daemon=True)

    def node(self, distance: int = 0) -> int:
        """Returns the number of the home node, or of the node that many places after it. Skips lost nodes."""
        numbers = [number for number in self.shop.cluster.nodes if number not in self.shop.lost]
        return numbers[((self.role.home if self.role else 1) - 1 + distance) % len(numbers)]

    def session(self, node: int | None = None) -> psycopg.Connection:
        node = node or self.node()
        if node not in self.sessions or self.sessions[node].closed:
            self.sessions[node] = connect(self.shop.cluster.nodes[node])
        return self.sessions[node]

    def begin(self, operation: Operation) -> Operation:
        """Adds an operation to the history. The caller sets its outcome and its end."""
        operation.begin = time.monotonic()
        self.shop.history.operations.append(operation)
        return operation

    @contextlib.contextmanager
    def record(self, operation: Operation, sql: psycopg.Connection) -> Iterator[Operation]:
        """Adds an operation to the history. The body sets its outcome."""
        nodes = self.shop.cluster.nodes.items()
        operation.node = next((number for number, node in nodes if node.postgres_port == sql.info.port), 0)
        try:
            yield self.begin(operation)
        except psycopg.Error as error:
            operation.sqlstate, operation.error = error.sqlstate, str(error).partition("\n")[0]
            raise
        finally:
            operation.end = time.monotonic()

    @contextlib.contextmanager
    def transaction(self, sql: psycopg.Connection, kind: str, value: Any = None, level: str = READ_COMMITTED):
        """Runs the body between BEGIN and COMMIT, and records the outcome. psycopg.Rollback rolls back."""
        with self.record(Operation(kind, value, is_read_committed=level == READ_COMMITTED), sql) as operation:
            is_commit_sent = False
            try:
                sql.execute(f"BEGIN ISOLATION LEVEL {level}")
                yield operation
                is_commit_sent = True
                assert sql.execute("COMMIT").statusmessage == "COMMIT", "the body has swallowed an error"
                operation.outcome = COMMITTED
            except (psycopg.Error, psycopg.Rollback) as error:
                operation.outcome = outcome_of_error(getattr(error, "sqlstate", None), is_commit_sent)
                with contextlib.suppress(psycopg.Error):
                    sql.execute("ROLLBACK")
                if isinstance(error, psycopg.Error):
                    raise

    def write(self, sql: psycopg.Connection, kind: str, value: Any, statement: str) -> None:
        """Runs one statement outside a transaction block, and records the outcome."""
        with self.record(Operation(kind, value, is_read_committed=True), sql) as operation:
            try:
                sql.execute(statement)
                operation.outcome = COMMITTED
            except psycopg.Error as error:
                operation.outcome = outcome_of_error(error.sqlstate, is_commit_sent=True)
                raise

    def read(self, sql: psycopg.Connection, kind: str, source: Source, query: Callable[[psycopg.Connection], Any]):
        """Records the result of `query`, and returns it."""
        read = Operation(kind, outcome=ABORTED, source=source, is_read_committed=source == Source.STATEMENT)
        with self.record(read, sql):
            read.value = query(sql)
            read.outcome = COMMITTED
        return read.value

    def run(self) -> None:
        try:
            while not self.shop.ends.is_set():
                begin, pause_s = time.monotonic(), self.role.pause_s
                try:
                    self.role.step(self)
                    self.completion_times.append(time.monotonic())
                    self.completed.append(begin)
                except (psycopg.Error, CommandError) as error:
                    self.last_error, pause_s = repr(error), max(pause_s, RETRY_PAUSE_S)
                self.shop.pause(self.role, pause_s)
        except Exception as error:  # The runner raises it in the test's thread.
            self.crash = error
        finally:
            self.close()

    def completed_since(self, begin: float) -> int:
        return sum(started >= begin for started in self.completed)

    def close(self) -> None:
        for session in self.sessions.values():
            session.close()
