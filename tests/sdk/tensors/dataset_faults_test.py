"""Killed writers, lost responses, restarts, compaction, forks and privileges."""

import concurrent.futures
import multiprocessing
import os
import pickle
import signal
import subprocess
from datetime import timedelta

import dlog
import numpy as np
import pytest
from ceph import Ceph
from dlog.tensors import _connection, _manifest
from dlog.testing import Node
from node import BINARY, NodeCluster
from waiting import PATIENCE_S, eventually

ROWS = np.random.default_rng(0).random((4, 400))

pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def fill(dataset, values=ROWS):
    with dataset.commit() as transaction:
        transaction.put("a", values, chunks=(1, 400))
        transaction.put("b", values, chunks=(1, 400))
    return transaction.version


def in_child(function):
    process = multiprocessing.get_context("fork").Process(target=function)
    process.start()
    return process


def write_until_signal(dataset, number):
    """Signals itself while it holds the lock and has inserted its rows."""

    def finish(_, session, statements):
        _manifest.Manifest._finish = original
        _manifest._run(session, statements)
        os.kill(os.getpid(), number)
        _manifest._run(session, "COMMIT", commits=True)

    original, _manifest.Manifest._finish = _manifest.Manifest._finish, finish
    fill(dataset, ROWS + 1)


def test_a_writer_that_is_killed_in_its_commit_leaves_nothing_and_blocks_nobody(dataset):
    fill(dataset)
    child = in_child(lambda: write_until_signal(dataset, signal.SIGKILL))
    child.join(PATIENCE_S)
    assert child.exitcode == -signal.SIGKILL
    assert (dataset["a"][:] == ROWS).all() and (dataset["b"][:] == ROWS).all()
    assert fill(dataset, ROWS + 2) == 2
    assert dataset.collect_garbage(timedelta(0)).chunks == 16


@pytest.mark.full
def test_a_frozen_writer_loses_the_lock_and_then_conflicts(node, dataset):
    fill(dataset)
    impatient = node.connect(timeout=10).dataset(dataset.name)
    child = in_child(lambda: write_until_signal(impatient, signal.SIGSTOP))
    os.waitpid(child.pid, os.WUNTRACED)
    assert fill(dataset, ROWS + 2) == 2
    os.kill(child.pid, signal.SIGCONT)
    child.join(PATIENCE_S)
    assert child.exitcode == 1 and (dataset["a"][:] == ROWS + 2).all()


@pytest.mark.parametrize("arrives", [True, False])
def test_a_commit_whose_response_is_lost_succeeds_exactly_once(dataset, monkeypatch, arrives):
    finish = _manifest.Manifest._finish

    def lose_response(manifest, session, statements):
        monkeypatch.undo()
        if arrives:
            finish(manifest, session, statements)
        session.close()
        raise dlog.OutcomeUnknownError("lost")

    monkeypatch.setattr(_manifest.Manifest, "_finish", lose_response)
    assert fill(dataset) == dataset.snapshot().version == 1


def test_an_interrupted_commit_can_be_repeated(dataset, monkeypatch):
    finish = _manifest.Manifest._finish

    def interrupt(*arguments):
        monkeypatch.undo()
        finish(*arguments)
        raise KeyboardInterrupt

    transaction = dataset.commit()
    transaction["a"] = ROWS
    monkeypatch.setattr(_manifest.Manifest, "_finish", interrupt)
    with pytest.raises(KeyboardInterrupt):
        transaction.commit()
    assert fill(dataset) == 2 and transaction.commit() == 1


def test_a_forked_child_reads_but_cannot_lose_writes_in_an_unshared_transaction(dataset):
    fill(dataset)
    transaction = dataset.commit()
    array = dataset["a"]

    def child():
        assert (array[:] == ROWS).all()
        with pytest.raises(dlog.ForkError):
            transaction["a"]

    process = in_child(child)
    process.join(PATIENCE_S)
    assert process.exitcode == 0


def test_acls_on_the_prefix_separate_readers_from_writers_and_pickles_have_no_password(monkeypatch):
    listeners = {"listen": "sasl://127.0.0.1:0", "postgres": "sasl://127.0.0.1:0", "super.users": "User:ann"}
    with Node(listeners, program=BINARY, timeout=PATIENCE_S) as node:

        def administer(*arguments):
            command = [BINARY, *arguments, "--bootstrap", f"unix:{node.directory}/data/dlog.sock"]
            subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE_S)

        def open_as(user):
            return node.connect(user=user, password="hunter2hunter2", timeout=PATIENCE_S).dataset("d")

        (password := node.directory / "password").touch(0o600)
        password.write_text("hunter2hunter2")
        for user in ("ann", "reader", "writer", "stranger"):
            administer("user", "add", user, "--password-file", password)
        for user, operation in [("reader", "read"), ("writer", "read"), ("writer", "write")]:
            administer("acl", "add", "--allow", user, "--operation", operation, "--topic", "d.*")
        open_as("ann")
        writer, reader = open_as("writer"), open_as("reader")
        fill(writer)
        with writer.commit() as transaction:
            writer.join(transaction.share())["a"][0] = 1
            transaction._draft.write([(f"many/{number}", b"") for number in range(1001)])
        writer.tag("t"), writer.collect_garbage(timedelta(0))
        assert (reader["b"][:] == ROWS).all() and reader.tags() == {"t": 2}
        for denied in [lambda: fill(reader), lambda: reader.tag("u"), reader.collect_garbage, writer.drop]:
            with pytest.raises(dlog.PermissionDeniedError):
                denied()
        with pytest.raises(dlog.PermissionDeniedError):
            open_as("stranger")

        pickled = pickle.dumps(reader)
        assert b"hunter2" not in pickled
        _connection._by_identity.clear()
        with pytest.raises(dlog.AuthenticationError, match="DLOG_PASSWORD"):
            pickle.loads(pickled)
        monkeypatch.setenv("DLOG_PASSWORD", "hunter2hunter2")
        assert (pickle.loads(pickled)["b"][:] == ROWS).all()


@pytest.mark.full
def test_old_versions_outlive_compaction_and_collected_chunks_do_not():
    with Node({"log.cleaner.backoff.ms": 100}, program=BINARY, timeout=PATIENCE_S) as node:
        client = node.connect(timeout=PATIENCE_S)
        dataset = client.dataset("d")
        eager = {"segment.ms": 100, "min.compaction.lag.ms": 0, "min.cleanable.dirty.ratio": 0}
        for topic in ("d.manifest", "d.chunks"):
            client.admin.alter_settings(topic, eager)
        dataset.tag("first", fill(dataset))
        fill(dataset, ROWS + 1)
        stale = dataset["a"]
        blob = stale._view.pointers(["a/c/0/0"])["a/c/0/0"].blob
        fill(dataset, ROWS + 2)
        dataset.collect_garbage(timedelta(0))

        def is_compacted():
            with dataset.commit() as transaction:
                transaction["tick"] = ROWS
            return not any(each.value() and each.key().decode().startswith(blob) for each in client.consume("d.chunks"))

        eventually(is_compacted, "the collected chunk is compacted")
        assert (dataset.snapshot(tag="first")["a"][:] == ROWS).all() and (dataset["a"][:] == ROWS + 2).all()
        with pytest.raises(dlog.NotFoundError, match="garbage collection"):
            stale[0]


@pytest.mark.full
def test_each_acknowledged_append_is_stored_once_across_failovers(tmp_path):
    with NodeCluster(tmp_path, 3) as cluster:
        postgres = ",".join(f"127.0.0.1:{node.postgres_port}" for node in cluster.nodes.values())
        with dlog.connect(cluster.bootstrap, postgres=postgres, timeout=PATIENCE_S) as client:
            dataset = client.dataset("d")
            with dataset.commit() as transaction:
                transaction.create("a", (0, 400), "f8", chunks=(1, 400))

            def append(number):
                while True:
                    try:
                        with dataset.commit() as transaction:
                            transaction["a"].append(ROWS[:1] + number)
                        return
                    except (dlog.ConflictError, dlog.UnavailableError):
                        pass

            with concurrent.futures.ThreadPoolExecutor(2) as threads:
                appends = [threads.submit(append, number) for number in range(30)]
                for done in (5, 15):
                    appends[done].result()
                    leader = cluster.nodes[client.admin.partitions("d.manifest")[0].leader]
                    leader.kill()
                    leader.start()
            assert [each.result() for each in appends] == [None] * 30
            assert sorted((dataset["a"][:, 0] - ROWS[0, 0]).round()) == list(range(30))


@pytest.mark.full
def test_chunks_are_kept_in_a_bucket_of_ceph(client, name, tmp_path, monkeypatch):
    ceph = Ceph(tmp_path)
    try:
        options = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_REQUEST_CHECKSUM_CALCULATION": "when_required"}
        for variable, value in (ceph.variables | options).items():
            monkeypatch.setenv(variable, value)
        dataset = client.dataset(name, bucket="s3://backups/arrays?region=us-east-1")
        fill(dataset), fill(dataset, ROWS + 1)
        assert dataset.collect_garbage(timedelta(0)).chunks == 8
        assert (pickle.loads(pickle.dumps(dataset))["a"][:] == ROWS + 1).all()
        dataset.drop()
        assert "<Key>" not in ceph.request("GET", "/backups").replace(f"<Key>arrays/{dataset._manifest.id}/<", "")
    finally:
        ceph.close()
