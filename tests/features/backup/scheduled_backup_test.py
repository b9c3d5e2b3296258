"""Backups that the nodes make on a schedule."""

import datetime
import json
import shutil
import subprocess

import pytest
from dlog_command import dlog, dlog_at
from machines import SkewedCluster
from node import BINARY, Node, NodeCluster
from waiting import PATIENCE_S, eventually


def owner(node: Node, *words: object, **options) -> str:
    return dlog_at(f"unix:{node.data}/dlog.sock", *words, **options)


def run(*words: object) -> subprocess.CompletedProcess:
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_S)


def status(node: Node) -> dict:
    """Ignores the exit code, because a backup may be overdue."""
    return json.loads(run("backup", "status", "--json", "--bootstrap", f"unix:{node.data}/dlog.sock").stdout)


def await_backups(node: Node, count: int) -> list[dict]:
    """Waits for successful attempts that the node has not known of before, and returns them, newest first."""
    known = {one["started_at"] for one in status(node)["attempts"]}

    def new() -> list[dict]:
        attempts = status(node)["attempts"]
        return [one for one in attempts if one["outcome"] == "succeeded" and one["started_at"] not in known]

    return eventually(new, f"{count} more backups succeed", until=lambda found: len(found) >= count, interval_s=0.2)


def finished(destination) -> list[dict]:
    return [one for one in json.loads(dlog_at(None, "backup", "list", destination, "--json")) if one["finished_at"]]


def test_backups_are_made_and_pruned_and_a_replacement_cluster_restores_them(tmp_path):
    saved = tmp_path / "saved"
    settings = {"backup-url": str(saved), "backup-schedule": "1s", "backup-keep": "2"}
    with Node(tmp_path / "lost", settings) as lost:
        dlog(lost, "topic", "create", "orders", "--partitions", 1)
        dlog(lost, "produce", "orders", "--quiet", text="apples\npears\n")
        made = await_backups(lost, 3)
        assert [one["error"] for one in made] == [None] * len(made)
        assert "succeeded" in dlog(lost, "backup", "status")
        assert lost.metric("dlog_backup_last_success_timestamp_seconds") > 0
        assert lost.stop() == 0
    kept = [one["id"] for one in finished(saved)]
    # The node may have stopped between a backup and its pruning.
    assert len(kept) in (2, 3) and made[-1]["backup"] not in kept

    with Node(tmp_path / "new", settings | {"backup-keep": "1"}) as new:
        await_backups(new, 1)
        owner(new, "backup", "restore", saved, "--backup", kept[-1])
        assert dlog(new, "consume", "orders") == "apples\npears\n"
        assert new.stop() == 0
    assert set(kept) < {one["id"] for one in finished(saved)}


def test_a_bad_destination_is_overdue_with_its_reason_until_it_is_repaired(tmp_path):
    (tmp_path / "mount").write_text("not a directory")
    settings = {"backup-url": str(tmp_path / "mount/saved"), "backup-schedule": "1s", "backup-overdue-ms": "2000"}
    with Node(tmp_path / "node", settings) as node:
        eventually(lambda: node.metric("dlog_backup_overdue") and node.metric("dlog_backup_failures_total"), "overdue")
        problem = dlog(node, "backup", "status", code=1).rpartition("dlog: ")[2]
        assert "is overdue" in problem and "mount" in problem
        assert "is overdue" in run("top", "-n", 1, "--interval", 0.01, "--bootstrap", node.bootstrap).stderr
        node.wait_for_log("a scheduled backup is overdue")
        shown = eventually(node.console_json, until=lambda got: "backup is overdue" in str(got["problems"]))
        assert "mount" in shown["backups"]["problem"]

        (tmp_path / "mount").unlink()
        (tmp_path / "mount").mkdir(exist_ok=True)
        eventually(lambda: status(node)["problem"], "the problem ends", equals=None, interval_s=0.2)
        owner(node, "acl", "add", "--allow", "ANONYMOUS", "-o", "describe", "--cluster")
        assert "CLUSTER_AUTHORIZATION_FAILED" in dlog(node, "backup", "status", code=1)
        eventually(lambda: node.console_json()["backups"], "the console hides the status", equals=None)


@pytest.mark.parametrize("flags, message", [
    (["--backup-schedule", "1h"], "without backup.url"),
    (["--backup-url", "DIR/saved", "--backup-schedule", "0 24 * * *"], "the hour is invalid"),
    (["--backup-url", "DIR/lake/saved", "--external-dir", "DIR/lake"], "overlaps"),
])
def test_invalid_settings_are_rejected(tmp_path, flags, message):
    ran = run("serve", "--data-dir", tmp_path / "data", *(flag.replace("DIR", str(tmp_path)) for flag in flags))
    assert ran.returncode == 2 and message in ran.stderr


@pytest.mark.full
def test_a_cluster_with_acls_continues_after_the_node_that_runs_its_backups_is_killed(tmp_path):
    saved = tmp_path / "saved"
    with NodeCluster(tmp_path, settings={"backup-url": str(saved), "backup-schedule": "2s"}) as cluster:
        first = cluster.nodes[1]
        dlog(first, "topic", "create", "orders", "--partitions", 6)
        dlog(first, "produce", "orders", "--quiet", text="".join(f"{n}\n" for n in range(100)))
        # Anonymous clients now have no privileges, so the backup must reach the other nodes as the owner.
        owner(first, "acl", "add", "--allow", "ann", "--produce", "--topic", "orders")
        runner = await_backups(first, 1)[0]["node"]
        cluster.nodes[runner].kill()
        survivor = cluster.nodes[runner % 3 + 1]
        eventually(lambda: survivor.metric("dlog_backup_last_success_timestamp_seconds"), "it knows the last success")

        def continued() -> list[dict]:
            return [one for one in await_backups(survivor, 1) if one["node"] != runner]

        newest = eventually(continued, "another node makes a backup")[0]
    backup = next(one for one in finished(saved) if one["id"] == newest["backup"])
    assert (backup["records"], backup["secrets"], backup["incomplete"]) == (100, True, [])


@pytest.mark.full
def test_one_fast_clock_neither_expires_nor_displaces_a_backup(tmp_path):
    saved = tmp_path / "saved"
    settings = {"backup-url": str(saved), "backup-schedule": "1s", "backup-keep": "1", "backup-retention-ms": "3600000"}
    with SkewedCluster(tmp_path, settings=settings) as cluster:
        first = await_backups(cluster.nodes[1], 1)[-1]
        cluster.shift_clock(first["node"], 8 * 86_400)
        made = await_backups(cluster.nodes[1], 3)
        assert {one["node"] for one in made} == {first["node"]}
        assert first["backup"] in {one["id"] for one in finished(saved)}

        manual = tmp_path / "manual"
        create = [BINARY, "backup", "create", manual, "--bootstrap", cluster.bootstrap]
        subprocess.run([*cluster.on_clock_of(first["node"]), *create], check=True, capture_output=True)
        (ahead,) = finished(manual)
        subprocess.run(create, check=True, capture_output=True)
        assert max(one["id"] for one in finished(manual)) != ahead["id"]


@pytest.mark.full
def test_a_backup_has_the_right_date_once_wrong_clocks_are_corrected(tmp_path):
    """Commit timestamps stay ahead, and would make all earlier backups expire."""
    with SkewedCluster(tmp_path, count=1) as cluster:
        node, saved = cluster.nodes[1], tmp_path / "saved"

        def days_ahead() -> int:
            dlog(node, "backup", "create", saved)
            (made,) = finished(saved)
            shutil.rmtree(saved)
            ahead = datetime.datetime.fromisoformat(made["started_at"]) - datetime.datetime.now(datetime.UTC)
            return round(ahead / datetime.timedelta(days=1))

        dlog(node, "topic", "create", "orders")
        for days in 20, 0:
            cluster.shift_clock(1, days * 86_400)
            eventually(days_ahead, "backups follow the cluster's time", equals=days)
