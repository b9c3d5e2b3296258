"""Automatic failover between real nodes. The simulator's tests are in src/features/mirror/automatic."""

import contextlib
import json
import os
import signal
import subprocess
import urllib.request

import pytest
from mirrors import RunningMirror, dlog, mirror, records
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually

SMALL = {"cores": "1", "offsets-topic-num-partitions": "1", "transaction-state-log-num-partitions": "1"}


@pytest.fixture
def sites(tmp_path):
    with contextlib.ExitStack() as stack:
        settings = SMALL | {"super-users": "User:ANONYMOUS"}  # Only a super user can mirror an encrypted topic.
        yield [stack.enter_context(Node(tmp_path / name, settings)) for name in ("east", "west", "north")]


@contextlib.contextmanager
def running_guard(east, west, north):
    words = ["--from", east.bootstrap, "--to", west.bootstrap, "--witness", north.bootstrap]
    with subprocess.Popen([BINARY, "mirror", "guard", *words], stdin=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def produce(site, value: str, *words: object, code: int | None = 0) -> subprocess.CompletedProcess:
    return dlog("produce", "orders", "--quiet", "--bootstrap", site.bootstrap, *words, lines=value + "\n", code=code)


def values(site, topic: str = "orders") -> list[str]:
    return [record["value"] for record in records(site, topic)]


def metrics(port: int) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=PATIENCE_S) as response:
        return response.read().decode()


def test_arming_rejects_a_setup_that_could_not_work(sites):
    east, west, north = sites
    assert "--witness is missing" in mirror("arm", east, west, code=2).stderr
    assert "must be three clusters" in mirror("arm", east, west, "--witness", west.bootstrap, code=1).stderr
    witness = ["--witness", north.bootstrap]
    assert "at least twice" in mirror("arm", east, west, *witness, "--max-lag-ms", 1000, code=1).stderr
    assert "contradicts --once" in mirror("", east, west, *witness, "--once", code=2).stderr
    assert east.metric("dlog_site_failover_armed") == 0


@pytest.mark.full
def test_a_frozen_source_is_failed_over_and_is_fenced_when_it_resumes(tmp_path, sites):
    east, west, north = sites
    port, hook, witness = free_port(), tmp_path / "hook", ["--witness", north.bootstrap]
    dlog("topic", "create", "orders", "--partitions", 1, "--bootstrap", east.bootstrap)
    words = [*witness, "--http", f"127.0.0.1:{port}", "--on-failover", f"touch {hook}"]
    with RunningMirror(tmp_path, east, west, *words) as running, running_guard(*sites) as guard:
        limits = ["--lease-ms", 8000, "--max-lag-ms", 600_000, "--timeout-ms", PATIENCE_S * 1000]
        assert mirror("arm", east, west, *witness, *limits).stdout == "armed automatic failover\n"
        produce(east, "apples")
        eventually(lambda: values(west), equals=["apples"], ignoring=AssertionError)
        eventually(lambda: "\ndlog_mirror_failover_ready 1" in metrics(port), "the mirror is ready", ignoring=OSError)

        os.kill(east.pid, signal.SIGSTOP)
        try:
            eventually(hook.exists, "the hook has run")
            produce(west, "pears")
            running.kill()
            status = mirror("status", east, west, "--json", "--timeout-ms", 3000, code=None)
        finally:
            os.kill(east.pid, signal.SIGCONT)
        report = json.loads(status.stdout)["failover"]
        assert report["topics"] == [{"name": "orders", "ends": [1]}]
        assert 8000 <= report["loss_window_ms"] <= 600_000

        # No mirror runs, so only the lease fences the old source.
        assert east.metric("dlog_site_lease_expired") == 1
        eventually(lambda: "lack of a site lease" in str(east.console_json()["problems"]))
        assert produce(east, "figs", "--timeout-ms", 1000, code=None).returncode != 0
        running.start()
        assert running.process.wait(PATIENCE_S) == 0, running.log
        assert "the active cluster has the id" in produce(east, "figs", code=1).stderr
        assert "writes may be lost" in mirror("status", east, west, code=None).stdout
        guard.terminate()
        assert guard.wait(PATIENCE_S) == 0
    mirror("failback", west, east, "--once")
    assert values(east) == ["apples", "pears"]


@pytest.mark.full
def test_a_source_without_the_other_sites_rejects_writes_until_it_is_disarmed(tmp_path, sites):
    east, west, north = sites
    witness = ["--witness", north.bootstrap]
    sql = ["sql", "--bootstrap", east.bootstrap, "--format", "csv", "-c"]
    dlog(*sql, "CREATE TABLE stock (id INT PRIMARY KEY)")
    dlog("topic", "create", "people", "-c", "encryption=per-key", "--bootstrap", east.bootstrap)
    with RunningMirror(tmp_path, east, west, *witness), running_guard(*sites):
        mirror("arm", east, west, *witness, "--lease-ms", 4000, "--timeout-ms", PATIENCE_S * 1000)
        dlog(*sql, "INSERT INTO stock VALUES (1)")
        north.kill()
        west.kill()
        eventually(lambda: east.metric("dlog_site_lease_expired"), equals=1)
    assert dlog(*sql, "INSERT INTO stock VALUES (2)", "--timeout-ms", 3000, code=None).returncode != 0
    assert dlog(*sql, "SELECT id FROM stock").stdout.split() == ["id", "1"]
    assert "no site lease" in dlog("forget", "people", "--key", "ann", "--bootstrap", east.bootstrap, code=1).stderr
    assert "--force" in mirror("disarm", east, west, code=None).stderr
    dlog("mirror", "disarm", "--from", east.bootstrap, "--force")
    dlog(*sql, "INSERT INTO stock VALUES (3)")
