"""Parses and runs the scenarios in specs/, in the style of PostgreSQL's isolationtester. README.md has the format."""

import contextlib
import dataclasses
import pathlib
import re
import select
import socket
import time
from collections.abc import Callable

import psycopg
from psycopg import pq
from sql_results import rows_of
from waiting import PATIENCE_S

LEVELS = {"rc": "READ COMMITTED", "rr": "REPEATABLE READ", "ser": "SERIALIZABLE"}
SESSIONS = "ABC"
WAITS, SENT, SUCCEEDS = "waits", "sent", "succeeds"
AWAIT, CANCEL, VANISH = "...", r"\cancel", r"\vanish"
# A statement that should return is reported as waiting only after this time, since a wait may be about to end.
UNEXPECTED_WAIT_S = PATIENCE_S / 10

TABLES = {
    "test": ("id INT PRIMARY KEY, value INT", "(1, 10), (2, 20)"),
    "parent": ("id INT PRIMARY KEY, name TEXT UNIQUE", "(1, 'ann')"),
    "child": ("id INT PRIMARY KEY, parent INT REFERENCES parent", None),
}


@dataclasses.dataclass(frozen=True)
class Step:
    line: int
    sessions: str
    action: str
    # The default has the key (), and an alternative has its tags: levels, and "dlog". Later entries take precedence.
    expectations: dict[tuple[str, ...], str]

    def expected(self, level: str, is_dlog: bool) -> str:
        def applies(tags: tuple[str, ...]) -> bool:
            levels = set(tags) - {"dlog"}
            return (is_dlog or "dlog" not in tags) and (not levels or level in levels)

        return [text for tags, text in self.expectations.items() if applies(tags)][-1]


@dataclasses.dataclass
class Scenario:
    place: str
    name: str
    levels: list[str]
    difference: str = ""
    steps: list[Step] = dataclasses.field(default_factory=list)


def parse_step(number: int, sessions: str, text: str) -> Step:
    action, _, results = (part.strip() for part in text.partition(" -> "))
    expectations = {(): results.partition("[")[0].strip() or SUCCEEDS}
    for tags, result in re.findall(r"\[([a-z ]+): ([^]]+)]", results):
        assert set(tags.split()) <= {"dlog", *LEVELS}, f"line {number}: unknown tag in {tags!r}"
        expectations[tuple(tags.split())] = result
    assert len(expectations) == results.count("[") + 1, f"line {number}: malformed or repeated alternative"
    return Step(number, sessions, action, expectations)


def parse(file: pathlib.Path) -> list[Scenario]:
    scenarios: list[Scenario] = []
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if head := re.fullmatch(r"== (.+) @ ((?:rc|rr|ser| )+)", line):
            scenarios.append(Scenario(file.name, head[1], head[2].split()))
        elif line.startswith("differs: "):
            scenarios[-1].difference += line.removeprefix("differs:")
        elif step := re.fullmatch(rf"([{SESSIONS}]+): (.+)", line):
            scenarios[-1].steps.append(parse_step(number, step[1], step[2]))
        else:
            assert not line or line.startswith("#"), f"{file.name}:{number}: cannot parse {line!r}"
    for scenario in scenarios:
        differs = any("dlog" in tags for step in scenario.steps for tags in step.expectations)
        assert differs == bool(scenario.difference), f"{scenario.name}: [dlog: ...] and 'differs:' go together"
    return scenarios


class Session:
    """A connection whose statements run asynchronously. `monitor` is another connection to the same node."""

    def __init__(self, connection: psycopg.Connection, monitor: psycopg.Connection):
        self.connection, self.monitor = connection, monitor
        self.pid = connection.execute("SELECT pg_backend_pid()").fetchone()[0]
        self.is_running = False
        self.result = self.message = ""

    def send(self, statement: str) -> None:
        assert not self.is_running, "the session's previous statement is still waiting"
        self.connection.pgconn.send_query(statement.encode())
        self.is_running, self.message = True, ""

    def has_returned(self, wait_s: float = 0) -> bool:
        """Sets `result` to the rows, the command tag or the SQLSTATE of the last statement that was sent."""
        line = self.connection.pgconn
        if self.is_running and select.select([line.socket], [], [], wait_s)[0]:
            line.consume_input()
        while self.is_running and not line.is_busy():
            result = line.get_result()
            if result is None:
                self.is_running = False
            elif result.status == pq.ExecStatus.FATAL_ERROR:
                self.result = f"error {(result.error_field(pq.DiagnosticField.SQLSTATE) or b'').decode()}"
                self.message = result.get_error_message()
            elif result.status == pq.ExecStatus.TUPLES_OK:
                self.result = " ".join("|".join(map(str, row)) for row in rows_of(result)) or "no rows"
            else:
                self.result = result.command_status.decode()
        return not self.is_running

    def is_waiting(self) -> bool:
        query = f"SELECT 1 FROM pg_stat_activity WHERE pid = {self.pid} AND wait_event_type = 'Lock'"
        return self.monitor.execute(query).fetchone() is not None

    def outcome(self, expects_wait: bool) -> str:
        """Returns the statement's result, or WAITS once the server reports that it waits for a lock."""
        begin = time.monotonic()
        while not self.has_returned(wait_s=0.005):
            waited_s = time.monotonic() - begin
            if (expects_wait or waited_s > UNEXPECTED_WAIT_S) and self.is_waiting():
                return WAITS
            if waited_s > PATIENCE_S:
                return "neither returns nor waits for a lock"
        return self.result

    def vanish(self) -> None:
        """Closes the socket without a Terminate message, as the system does for a killed client."""
        with socket.fromfd(self.connection.pgconn.socket, socket.AF_INET, socket.SOCK_STREAM) as duplicate:
            duplicate.shutdown(socket.SHUT_RDWR)
        self.close()

    def close(self) -> None:
        self.is_running = False
        self.connection.close()


class Server:
    """Runs scenarios. `connect(n)` opens a connection for the session with that index, perhaps on its own node."""

    def __init__(self, connect: Callable[[int], psycopg.Connection], is_dlog: bool, table_options: str = ""):
        self.connect, self.is_dlog = connect, is_dlog
        self.monitors = [connect(index) for index in range(len(SESSIONS))]
        for name, (columns, _) in TABLES.items():
            self.monitors[0].execute(f"CREATE TABLE {name} ({columns}) {table_options}")

    def close(self) -> None:
        for monitor in self.monitors:
            monitor.close()

    def reset_tables(self, scenario: Scenario) -> None:
        uses_keys = any(re.search(r"\b(parent|child)\b", step.action) for step in scenario.steps)
        names = list(TABLES) if uses_keys else ["test"]
        for name in reversed(names):
            self.monitors[0].execute(f"DELETE FROM {name} WHERE id > 0")
        for name in names:
            if rows := TABLES[name][1]:
                self.monitors[0].execute(f"INSERT INTO {name} VALUES {rows}")

    def run(self, scenario: Scenario, level: str) -> str | None:
        """Returns a description of the first step that differs from its expectation."""
        self.reset_tables(scenario)
        with contextlib.ExitStack() as closing:
            sessions = {}
            for name in sorted({name for step in scenario.steps for name in step.sessions}):
                index = SESSIONS.index(name)
                sessions[name] = Session(self.connect(index), self.monitors[index])
                closing.callback(sessions[name].close)
            blocked: set[str] = set()
            for step in scenario.steps:
                place, expected = f"{scenario.place}:{step.line}", step.expected(level, self.is_dlog)
                if step.action != AWAIT:
                    for name in blocked:
                        if sessions[name].has_returned():
                            return f"{place}: {name} has stopped waiting before this step: {sessions[name].result}"
                actual = perform(step, [sessions[name] for name in step.sessions], level, expected)
                if actual != expected and (expected != SUCCEEDS or actual.startswith(("error", WAITS, "neither"))):
                    message = sessions[step.sessions[0]].message
                    return f"{place}: {step.sessions}: {step.action} -> {actual}, expected {expected}\n{message}"
                blocked = blocked | set(step.sessions) if actual == WAITS else blocked - set(step.sessions)
        return None


def perform(step: Step, sessions: list[Session], level: str, expected: str) -> str:
    if step.action == AWAIT:
        return " & ".join(sorted(session.outcome(expected == WAITS) for session in sessions))
    (session,) = sessions
    if step.action == VANISH:
        session.vanish()
        return SUCCEEDS
    if step.action == CANCEL:
        session.connection.cancel_safe(timeout=PATIENCE_S)
    else:
        session.send(re.sub(r"^BEGIN(?=;|$)", f"BEGIN ISOLATION LEVEL {LEVELS[level]}", step.action))
    return SENT if expected == SENT else session.outcome(expected == WAITS)
