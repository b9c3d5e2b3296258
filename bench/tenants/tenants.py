"""The latency of 99 tenants beside a hostile one, and the memory of 100 idle tenants. All limits are defaults."""

import contextlib
import itertools
import multiprocessing
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import threading
import time

import psycopg
from confluent_kafka import Producer

sys.path[:0] = [str(pathlib.Path(__file__).parents[2] / name) for name in ("tests/support", "tests/system/governance")]
from node import children_of
from protected_nodes import AuthenticatingNode
from tenant_clients import User, new_tenant, usage_of
from waiting import eventually

TENANTS, PHASE_S, ROUNDS = map(int, [*sys.argv[1:], *("100", "10", "3")[len(sys.argv) - 1 :]])


def repeat_statements(user: User, sessions: int, *statements: str) -> None:
    def work(number: int) -> None:
        while True:
            with contextlib.suppress(psycopg.Error), user.connect() as sql:
                for statement in itertools.cycle(statements):
                    sql.execute(statement.format(number))
            time.sleep(0.01)

    for number in range(sessions):
        threading.Thread(target=work, args=(number,)).start()


def flood(user: User) -> None:
    producer, record = Producer(user.kafka | {"queue.buffering.max.kbytes": 20_000}), os.urandom(500_000)
    while True:
        try:
            producer.produce("hostile..flood", record)
        except BufferError:
            producer.poll(0.01)


ATTACKS = {
    "none": (lambda _: None,),
    "16 endless queries": (repeat_statements, 16, "SELECT sum(hash(range)) FROM range(10000000000000)"),
    "queries that spill": (
        repeat_statements,
        4,
        "SELECT count(DISTINCT repeat('x', 200) || range) FROM range(99999999)",
    ),
    "DDL in a loop": (repeat_statements, 4, "CREATE TABLE IF NOT EXISTS t{} (n INT)", "DROP TABLE t{} PURGE"),
    "GRANT in a loop": (repeat_statements, 1, "GRANT SELECT ON t TO PUBLIC", "REVOKE SELECT ON t FROM PUBLIC"),
    "a flood of records": (flood,),
}


def run_attack(name: str, user: User) -> None:
    # The attacker's client would run on another machine.
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    attack, *arguments = ATTACKS[name]
    attack(user, *arguments)


class Victim:
    def __init__(self, user: User):
        self.sql, self.producer = user.connect(), Producer(user.kafka | {"linger.ms": 0})
        self.topic = user.name.replace("admin", "events")
        self.sql.execute("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t SELECT range, 0 FROM range(1000)")

    def select(self) -> None:
        self.sql.execute("SELECT n FROM t WHERE id = %s", (random.randrange(1000),), prepare=True)

    def update(self) -> None:
        self.sql.execute("UPDATE t SET n = n + 1 WHERE id = %s", (random.randrange(1000),), prepare=True)

    def produce(self) -> None:
        failures = []
        self.producer.produce(self.topic, "x" * 100, on_delivery=lambda error, _: failures.append(error))
        self.producer.poll(60)
        assert failures == [None], failures


OPERATIONS = (Victim.select, Victim.update, Victim.produce)


def measure(victims: list[Victim], latencies_ms: dict) -> None:
    end = time.monotonic() + PHASE_S
    while time.monotonic() < end:
        for victim, operation in itertools.product(victims, OPERATIONS):
            start = time.perf_counter()
            operation(victim)
            latencies_ms.setdefault(operation, []).append((time.perf_counter() - start) * 1000)
            time.sleep(0.002)


def proportional_mb(node: AuthenticatingNode) -> int:
    rollups = [pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in (node.pid, *children_of(node.pid))]
    return sum(int(re.search(r"Pss:\s+(\d+)", text)[1]) for text in rollups) // 1000


def p99(latencies: list[float]) -> float:
    return statistics.quantiles(latencies, n=100)[-1]


with tempfile.TemporaryDirectory() as scratch, AuthenticatingNode(pathlib.Path(scratch)) as node:
    hostile = new_tenant(node, "hostile")
    hostile.run("sql", "-c", "CREATE TABLE t (n INT)")
    victims = [Victim(new_tenant(node, f"team{number}")) for number in range(TENANTS - 1)]
    measure(victims, {})
    print(f"{TENANTS} active tenants: {proportional_mb(node)} MB\n", flush=True)
    results = {name: {} for name in ATTACKS}
    for _, name in itertools.product(range(ROUNDS), ATTACKS):
        attacker = multiprocessing.get_context("fork").Process(target=run_attack, args=(name, hostile), daemon=True)
        before = usage_of(node, "hostile")
        attacker.start()
        measure(victims, results[name])
        attacker.kill()
        used = {key: amount - before[key] for key, amount in usage_of(node, "hostile").items()}
        cpu_ms_min = 20 if name == "GRANT in a loop" else 100
        assert name == "none" or used["sql.cpu.ms"] > cpu_ms_min or used["written.bytes"] > 10**7, (name, used)
        node.run("root", "topic", "delete", "hostile..flood", "--if-exists")
        time.sleep(3)
    print("| attack | p99 of SELECT, ms | of UPDATE | of Produce |\n| --- | --- | --- | --- |")
    for name, latencies in results.items():
        cells = [
            f"{p99(latencies[one]):.1f} ({p99(latencies[one]) / p99(results['none'][one]):.1f}x)" for one in OPERATIONS
        ]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)
    eventually(lambda: node.engines, "all engines exit", equals=[], interval_s=1)
    print(f"\n{TENANTS} idle tenants with open connections: {proportional_mb(node)} MB")
    start = time.perf_counter()
    victims[0].select()
    print(f"The first statement of a suspended session: {(time.perf_counter() - start) * 1000:.0f} ms")
