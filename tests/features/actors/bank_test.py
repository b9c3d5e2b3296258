"""Python and C++ hosts under kill -9 and SIGSTOP conserve money, and Go callers observe a linearizable history."""

import contextlib
import itertools
import json
import pathlib
import random
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import dlog
import pytest
from node import ROOT
from sdk_builds import environment, execute
from waiting import PATIENCE_S, eventually

BANK = pathlib.Path(__file__).parent / "bank"
ACCOUNTS, OPENING, HOSTS = 8, 1_000_000, 3
TOTAL = ACCOUNTS * OPENING
FAULTS = list(itertools.product(["cpp", "python"], [signal.SIGKILL, signal.SIGSTOP]))
# One statement reads one snapshot of the accounts, their queues, and the part of the mailbox that no host has taken.
SNAPSHOT = """
    SELECT (SELECT sum(balance) FROM bank_state) AS balances,
           (SELECT list(actor_runtime::TEXT) FROM bank_state WHERE actor_runtime IS NOT NULL) AS runtimes,
           (SELECT list(m._value::TEXT) FROM bank m JOIN bank_shards s ON m._partition = s.shard
            WHERE m._offset >= s.next_offset) AS mailbox"""


def unhandled_messages(client):
    """Checks that each unit of money is either in an account or in one credit, and returns the number of messages."""
    (row,) = client.execute(SNAPSHOT)
    queued = [each["message"] for runtime in row["runtimes"] or [] for each in json.loads(runtime).get("queue", [])]
    messages = [json.loads(text) for text in queued + (row["mailbox"] or [])]
    assert row["balances"] + sum(each["Credit"]["amount"] for each in messages if "Credit" in each) == TOTAL, row
    return len(messages)


def owners(client):
    return {row["host"] for row in client.execute("SELECT host FROM bank_shards WHERE status = 'running'")}


class Bank(contextlib.ExitStack):
    def __init__(self, node, program, cpp_program):
        """Every second host is `cpp_program`."""
        super().__init__()
        self.address, self.cpp_program = node.address, cpp_program
        self.client = node.connect(timeout=PATIENCE_S)
        self.variables = environment(DLOG_BOOTSTRAP=node.address, PYTHONPATH=ROOT / "sdk/python/src")
        self.names = (f"{language}-{n}" for n in itertools.count() for language in ("cpp", "python"))
        self.hosts = {}
        self.snapshots = 0
        self.reader = self.enter_context(ThreadPoolExecutor(1))
        flags = [f"-accounts={ACCOUNTS}", f"-opening={OPENING}", f"-patience={PATIENCE_S}s"]
        self.callers = self.spawn(program, *flags, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def spawn(self, *command, **options):
        process = self.enter_context(subprocess.Popen(command, env=self.variables, **options))
        self.callback(process.kill)
        return process

    def fill_hosts(self):
        """Starts the missing hosts, and waits until each has a shard."""
        while len(self.hosts) < HOSTS:
            name = next(self.names)
            if name.startswith("cpp"):
                options = json.dumps({"partitions": 6, "host_id": name})
                command = [self.cpp_program, "host", self.address, "Bank", "bank", options]
            else:
                command = [sys.executable, BANK / "host.py", name, str(OPENING)]
            self.hosts[name] = self.spawn(*command, stdin=subprocess.PIPE)

        def all_own_a_shard():
            assert all(host.poll() is None for host in self.hosts.values()), "a host has exited"
            return owners(self.client) == set(self.hosts)

        eventually(all_own_a_shard, "each host has a shard", ignoring=dlog.Error, interval_s=0.2)

    def audit(self, until):
        def audited():
            unhandled_messages(self.client)
            self.snapshots += 1
            return until()

        eventually(audited, interval_s=0.2)

    def command(self, name):
        """Runs a command of bank/main.go, and audits snapshots until it is complete."""
        print(name, file=self.callers.stdin, flush=True)
        line = self.reader.submit(self.callers.stdout.readline)
        self.audit(until=line.done)
        assert line.result(), "the callers have failed"
        return json.loads(line.result())

    def survive(self, language, fault):
        name = random.choice([name for name in self.hosts if name.startswith(language)])
        self.hosts[name].send_signal(fault)
        self.audit(until=lambda: name not in owners(self.client))
        self.command("progress")
        if fault == signal.SIGSTOP:
            # The host wakes with state that others have changed since, and possibly in a transaction.
            self.hosts[name].send_signal(signal.SIGCONT)
        else:
            del self.hosts[name]
        self.fill_hosts()
        self.command("progress")


@pytest.mark.full
def test_money_is_conserved_and_porcupine_accepts_the_history(own_node, tmp_path, cpp_actors):
    execute("go", "build", "-buildvcs=false", "-o", tmp_path / "bank", cwd=BANK)
    with Bank(own_node, tmp_path / "bank", cpp_actors) as bank:
        client = bank.client
        bank.fill_hosts()
        for account in range(ACCOUNTS):
            client.actor("bank", str(account)).ask({"Balance": {}})  # This creates its row.
        for fault in FAULTS:
            bank.command("start")
            bank.command("progress")
            bank.survive(*fault)
            bank.command("stop")
            eventually(lambda: unhandled_messages(client), "the mailbox is drained", equals=0)
            assert client.execute("SELECT sum(balance) FROM bank_state").scalar() == TOTAL
        verdicts = bank.command("check")
        print(verdicts, bank.snapshots, "snapshots")
        assert list(client.consume("bank.dead")) == []
    assert verdicts["history"] == "Ok"
    assert verdicts["stale read"] == verdicts["created money"] == "Illegal"
    # Otherwise the faults would have hit no caller, or the amounts no limit.
    assert verdicts["transfers"].keys() == {"confirmed", "rejected", "unknown"}
