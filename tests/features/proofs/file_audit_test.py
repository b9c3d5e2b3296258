"""The files of verified topics are checked without a node; and a replica whose records were changed begins anew."""

import json
import shutil
import urllib.error

import pytest
from node import Node, NodeCluster
from proofs_test import done, fetch, files_with, forge, log_url, make_topic, produce, run
from waiting import eventually


def audit(folder, *words) -> tuple[int, dict[str, dict]]:
    """The exit code, and what was said of each topic."""
    ran = run("audit", folder, *words, "--json")
    reports = [json.loads(line) for line in ran.stdout.splitlines()]
    return ran.returncode, {report.get("log", "?/?").split("/")[1]: report for report in reports}


def reason(folder, *words) -> str:
    """Why the one partition in the folder is not to be trusted."""
    ran = run("audit", folder, *words, "--json")
    report = json.loads(ran.stdout)
    assert ran.returncode == 1 and report["is_proven"], ran.stdout + ran.stderr
    return report["reason"]


@pytest.fixture(scope="module")
def ledger(tmp_path_factory):
    """The data of a node that has stopped, with a receipt and an auditor's folder; tests take copies."""
    folder = tmp_path_factory.mktemp("files")
    with Node(folder) as node:
        make_topic(node, "ledger", "internal.segment.bytes=16384")
        for batch in range(10):
            produce(node, "ledger", [f"pay {i:04}" for i in range(100 * batch, 100 * batch + 100)])
        done("prove", "ledger:0@500", "--output", folder / "receipt", "--bootstrap", node.bootstrap)
        done("audit", log_url(node, "ledger"), "--state", folder / "state")
        # Nobody asks for a signature of these.
        produce(node, "ledger", [f"more {i}" for i in range(20)])
        assert node.stop() == 0
    return folder


@pytest.fixture
def copy(ledger, tmp_path):
    shutil.copytree(ledger / "data", tmp_path / "data")
    return tmp_path / "data"


def partition(data):
    return next(data.glob("topics/ledger/*"))


def test_files_are_as_they_were_signed(ledger):
    code, logs = audit(ledger / "data", "--receipt", ledger / "receipt", "--state", ledger / "state")
    assert code == 0, logs
    assert logs["ledger"]["records"] == logs["ledger"]["signed"] == logs["ledger"]["hashed"] == 1020
    assert not logs["ledger"]["damaged_hashes"]
    # The log behind all topics is verified too.
    assert logs["__cluster_metadata"]["signed"] == logs["__cluster_metadata"]["records"] > 0
    said = done("audit", partition(ledger / "data"), "--state", ledger / "state")
    assert "has 1020 records here. 1020 are signed and verified" in said


def test_a_changed_record_is_named(copy, ledger):
    forge(min(partition(copy).glob("*.log")), b"pay 0007", b"pay 9007")
    assert "the first modified record is at offset 7" in reason(partition(copy))
    # Without the hashes beside it nobody can tell which it was.
    for file in ("leaves.tree", "edge.tree"):
        (partition(copy) / file).unlink()
    assert "the Merkle root differs" in reason(partition(copy))


def test_a_history_that_was_rewritten_with_its_tree_contradicts_what_others_keep(copy, ledger):
    forge(min(partition(copy).glob("*.log")), b"pay 0007", b"pay 9007")
    for file in partition(copy).glob("*.tree"):
        file.unlink()
    with Node(copy.parent) as node:
        done("prove", "ledger:0@1000", "--output", copy.parent / "new", "--bootstrap", node.bootstrap)
        node.stop()
    assert audit(partition(copy))[0] == 0
    assert "the receipt" in reason(partition(copy), "--receipt", ledger / "receipt")
    assert "the last audit" in reason(partition(copy), "--state", ledger / "state")


def test_a_backup_from_before_lacks_what_was_signed_since(copy, ledger, tmp_path):
    with Node(copy.parent) as node:
        produce(node, "ledger", ["since then"])
        done("prove", "ledger:0@1020", "--output", tmp_path / "newer", "--bootstrap", node.bootstrap)
        node.stop()
    assert audit(partition(copy), "--receipt", tmp_path / "newer")[0] == 0
    assert "the log has 1020 records, but had 1021" in reason(
        partition(ledger / "data"), "--receipt", tmp_path / "newer")


def test_files_without_any_signature_prove_nothing(copy, ledger):
    (partition(copy) / "signed.tree").unlink()
    ran = run("audit", partition(copy), "--state", copy / "none")
    assert ran.returncode == 3 and "no signed checkpoint" in ran.stderr
    other = run("audit", copy / "topics" / "__cluster_metadata", "--receipt", ledger / "receipt")
    assert other.returncode == 1 and "which was not found" in other.stderr
    assert run("audit", copy.parent / "nowhere").returncode == 2


def test_a_replica_whose_records_were_changed_begins_anew(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        make_topic(nodes[0], "ledger")
        values = [f"pay {i:04}" for i in range(1000)]
        produce(nodes[0], "ledger", values)
        done("prove", "ledger:0@999", "--output", tmp_path / "receipt", "--bootstrap", cluster.bootstrap)
        changed = nodes[1]
        eventually(lambda: files_with(changed.data / "topics/ledger", b"pay 0999"), "this replica has all records")
        changed.stop()
        forge(next(changed.data.glob("topics/ledger/*/*.log")), b"pay 0007", b"pay 9007")
        changed.start()
        aside = changed.data / "set-aside"
        eventually(lambda: list(aside.glob("topics/ledger/*/*.log")), "the changed files are set aside")
        eventually(lambda: files_with(changed.data / "topics/ledger", b"pay 0999"), "the others' records are here")
        done("cluster", "status", "--wait", "--bootstrap", nodes[0].bootstrap)
        status = done("cluster", "status", "--bootstrap", nodes[0].bootstrap)
        assert "RECORDS WERE TAMPERED WITH on node 2, in ledger partition 0" in status
        assert changed.metric("dlog_replicas_renewed_total") == 1
        changed.wait_for_log("a replica diverged from the others and is being rebuilt")
        # Two replicas are enough for a receipt, so this one may have no signed checkpoint of its own.
        assert "the first modified record is at offset 7" in reason(aside, "--receipt", tmp_path / "receipt")

        # It has the others' records by now, and can lead with them.
        for other in (nodes[0], nodes[2]):
            other.stop()
        segment = next(changed.data.glob("topics/ledger/*/*.log")).read_bytes()
        assert b"pay 0007" in segment and b"pay 9007" not in segment
        nodes[0].start()
        assert done("consume", "ledger", "--bootstrap", changed.bootstrap).split("\n")[:1000] == values


def test_what_the_cluster_knows_of_itself_can_be_proven(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        make_topic(nodes[0], "watched")
        # Each node passes the request on to the controller if it comes from the owner of the node's data folder.
        for node in nodes:
            owner = f"unix:{node.data}/dlog.sock"
            done("prove", "__cluster_metadata:0@0", "--output", tmp_path / "receipt", "--bootstrap", owner)
            assert "Proven: the record at offset 0 " in done("verify", tmp_path / "receipt")
        refused = run("prove", "__cluster_metadata:0@0", "--bootstrap", nodes[0].bootstrap)
        assert refused.returncode != 0
        secrets = [run("prove", f"__cluster_metadata:0@{offset}", "--bootstrap", owner) for offset in range(12)]
        assert any("holds a secret" in ran.stderr for ran in secrets), [ran.stderr for ran in secrets]
        urls = [log_url(node, "__cluster_metadata") for node in nodes]
        said = done("audit", *urls, "--state", tmp_path / "state")
        assert "No record was read" in said
        make_topic(nodes[0], "later")
        assert json.loads(done("audit", *urls, "--state", tmp_path / "state", "--json"))["records_before"] > 0
        with pytest.raises(urllib.error.HTTPError, match="403"):
            fetch(urls[0] + "/records/0")
