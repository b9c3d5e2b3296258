"""Datasets beside DDL, Kafka transactions, backups and mirrors."""

import contextlib
import pickle
import subprocess
from datetime import timedelta

import confluent_kafka
import dlog
import numpy as np
import pytest
from dlog.tensors import _manifest
from dlog.testing import Node
from node import BINARY, NodeCluster
from waiting import PATIENCE_S

ROWS = np.random.default_rng(0).random((2, 400))


def fill(dataset, values=ROWS):
    with dataset.commit() as transaction:
        transaction.put("a", values, chunks=(1, 400))


def run(*arguments):
    subprocess.run([BINARY, *map(str, arguments)], check=True, timeout=PATIENCE_S)


def back_up(node, dataset, directory):
    """Returns a function that replaces the dataset's topics with this backup."""
    run("backup", "create", directory, "--pattern", rf"{dataset.name}\..*", "--bootstrap", node.address)

    def restore():
        for suffix in ("manifest", "staging", "chunks"):
            dataset._manifest.client.admin.delete_topic(f"{dataset.name}.{suffix}", missing_ok=True)
        run("backup", "restore", directory, "--bootstrap", node.address)

    return restore


def interpose(monkeypatch, owner, function, action, when=lambda *_: True):
    """Runs `action` once before a call of `function`, as if the caller were frozen meanwhile."""
    original = getattr(owner, function)

    def frozen(*arguments, **options):
        if when(*arguments):
            monkeypatch.undo()
            action()
        return original(*arguments, **options)

    monkeypatch.setattr(owner, function, frozen)


def test_a_missing_manifest_is_not_replaced_by_an_empty_one(client, dataset, name):
    fill(dataset)
    assert int(client.admin.settings(f"{name}.manifest")["min.compaction.lag.ms"]) >= 7 * 86_400_000
    client.admin.delete_topic(f"{name}.manifest")
    with pytest.raises(dlog.AlreadyExistsError, match="undrop"):
        client.dataset(name)


@pytest.mark.parametrize("values, lost", [(ROWS, ["manifest", "staging"]), (ROWS[:, :1], ["manifest"])])
def test_a_bucket_or_a_small_dataset_without_its_manifest_does_not_reopen_empty(client, name, tmp_path, values, lost):
    with client.dataset(name, bucket=tmp_path.as_uri()).commit() as transaction:
        transaction["a"] = values
    for suffix in lost:
        client.admin.delete_topic(f"{name}.{suffix}")
    with pytest.raises(dlog.AlreadyExistsError, match="undrop"):
        client.dataset(name, bucket=tmp_path.as_uri())


def test_a_topic_with_retention_is_not_adopted_for_chunks(client, name):
    client.admin.create_topic(f"{name}.chunks")
    with pytest.raises(dlog.AlreadyExistsError, match="retention"):
        client.dataset(name)


def test_a_manifest_beside_the_chunks_of_another_dataset_does_not_collect_them(client, dataset, name):
    fill(dataset), fill(dataset, ROWS + 1)
    manifest = dataset._manifest
    client.execute(f"UPDATE {manifest.table} SET entry = replace(entry, %s, %s)", [manifest.id, "0" * 32])
    assert client.dataset(name).collect_garbage(timedelta(0)) == (2, 0)


def test_a_version_that_a_restore_has_removed_can_neither_be_read_nor_extended(client, dataset):
    fill(dataset), fill(dataset, ROWS + 1)
    array, transaction = dataset["a"], dataset.commit()
    transaction["a"][0] = 5
    client.execute(f"DELETE FROM {dataset._manifest.table} WHERE version = 2")
    for selection in (0, slice(None)):
        with pytest.raises(dlog.NotFoundError):
            array[selection]
    with pytest.raises(dlog.ConflictError, match="restore"):
        transaction.commit()


def test_a_reused_version_number_is_not_taken_for_the_old_version(client, dataset):
    fill(dataset), fill(dataset, ROWS + 1)
    snapshot, array, transaction = dataset.snapshot(), dataset["a"], dataset.commit()
    source = dlog.tensors.ArraySource(dataset, ["a"])
    pin, _ = source.open(None)
    transaction["a"][0] = 5
    client.execute(f"DELETE FROM {dataset._manifest.table} WHERE version = 2")
    fill(dataset, ROWS + 2)
    for read in (lambda: array[1], lambda: pickle.loads(pickle.dumps(array))[1], snapshot.arrays, snapshot.digest):
        with pytest.raises(dlog.NotFoundError, match="restore"):
            read()
    with pytest.raises(dlog.UsageError, match="restore"):
        source.open(pin)
    with pytest.raises(dlog.ConflictError, match="restore"):
        transaction.commit()


def test_a_transaction_cannot_commit_what_a_restore_of_its_base_version_has_removed(node, client, dataset, tmp_path):
    fill(dataset)
    snapshot, local, shared = dataset.snapshot(), dataset.commit(), dataset.commit()
    token = shared.share()
    restore = back_up(node, dataset, tmp_path)
    local["a"][0] = ROWS[1]
    dataset.join(token)["b"] = [1]
    restore()
    for transaction in (local, shared):
        with pytest.raises(dlog.ConflictError, match="restore"):
            transaction.commit()
    with contextlib.suppress(dlog.UnavailableError):  # The producer's sequence is ahead of the restored topic.
        fill(dataset, ROWS + 1)
    fill(dataset, ROWS + 1)
    assert (snapshot["a"][:] == ROWS).all() and (dataset["a"][:] == ROWS + 1).all()


@pytest.mark.parametrize("statement", ["BEGIN", "INSERT"])
def test_a_commit_that_is_frozen_during_a_whole_restore_fails(node, dataset, tmp_path, monkeypatch, statement):
    fill(dataset)
    restore, transaction = back_up(node, dataset, tmp_path), dataset.commit()
    transaction["a"][0] = ROWS[1]
    interpose(monkeypatch, _manifest, "_run", restore, lambda _, text: text.startswith(statement))
    with pytest.raises(dlog.ConflictError, match="restore"):
        transaction.commit()
    assert dataset.snapshot().version == 1 and (dataset["a"][:] == ROWS).all()


def test_a_restore_does_not_revive_a_transaction_whose_chunks_were_collected_from_a_bucket(
    node, client, name, tmp_path
):
    dataset = client.dataset(name, bucket=(tmp_path / "bucket").as_uri())
    restore, transaction = back_up(node, dataset, tmp_path / "backup"), dataset.commit()
    transaction["b"] = ROWS
    fill(dataset)
    assert dataset.collect_garbage(timedelta(0)).chunks == 1
    restore()
    with pytest.raises(dlog.ConflictError, match="restore"):
        transaction.commit()


@pytest.mark.parametrize("step", ["rows", "chunks"])
def test_garbage_collection_notices_a_restore(node, tmp_path, name, monkeypatch, step):
    with node.connect(timeout=PATIENCE_S) as client:
        fill(dataset := client.dataset(name)), fill(dataset, ROWS + 1)
        restore = back_up(node, dataset, tmp_path)
        if step == "rows":
            interpose(monkeypatch, client, "execute", restore, lambda text, *_: text.startswith("DELETE"))
        else:
            dataset._manifest.connection._uploaders.clear()  # A producer with a sequence would notice it too.
            interpose(monkeypatch, dataset._storage.blobs, "delete", restore)
        with pytest.raises(dlog.ConflictError, match="run it again" if step == "rows" else "restore it again"):
            dataset.collect_garbage(timedelta(0))
        assert step == "chunks" or (dataset.snapshot(1)["a"][:] == ROWS).all()


def test_only_one_copy_of_a_manifest_writes_and_deletes_in_a_bucket(client, name, tmp_path):
    original = client.dataset(name, bucket=tmp_path.as_uri())
    fill(original)

    def copy():
        table = client.dataset(f"{name}_copy", bucket=tmp_path.as_uri())._manifest.table
        client.execute(
            f"INSERT INTO {table} SELECT path, version, entry, restructures FROM {original._manifest.table} "
            "ON CONFLICT (path, version) DO UPDATE SET entry = excluded.entry"
        )
        return client.dataset(f"{name}_copy", bucket=tmp_path.as_uri())

    restored = copy()
    assert (restored["a"][:] == ROWS).all()
    for rejected in (restored.collect_garbage, lambda: fill(restored)):
        with pytest.raises(dlog.UsageError, match="adopt_bucket"):
            rejected()
    restored.drop()
    assert (original["a"][:] == ROWS).all()
    (restored := copy()).adopt_bucket()
    fill(restored, ROWS + 1)
    with pytest.raises(dlog.UsageError, match="adopt_bucket"):
        original.collect_garbage()


@pytest.mark.full
def test_a_dropped_or_renamed_dataset_can_be_brought_back(client, dataset, name):
    fill(dataset)
    for suffix in ("manifest", "chunks"):
        client.execute(f'DROP TABLE "{name}.{suffix}"')
    with pytest.raises(dlog.NotFoundError):
        dataset["a"]
    for suffix in ("manifest", "chunks"):
        client.execute(f'UNDROP TABLE "{name}.{suffix}"')
    assert (dataset["a"][:] == ROWS).all()
    with client.sql_transaction() as transaction:
        for suffix in ("manifest", "staging", "chunks"):
            transaction.execute(f'ALTER TABLE "{name}.{suffix}" RENAME TO "{name}_new.{suffix}"')
    renamed = client.dataset(f"{name}_new", create=False)
    assert (renamed["a"][:] == ROWS).all()
    fill(renamed, ROWS + 1)
    assert renamed.collect_garbage(timedelta(0)).chunks == 2


@pytest.mark.full
def test_backups_and_mirrors_have_the_chunks_of_their_manifest_beside_an_open_transaction(tmp_path):
    with Node(program=BINARY, timeout=PATIENCE_S) as source, Node(program=BINARY, timeout=PATIENCE_S) as target:
        client, other = source.connect(timeout=PATIENCE_S), target.connect(timeout=PATIENCE_S)
        fill(dataset := client.dataset("d"))
        run("mirror", "--from", source.address, "--to", target.address, "--once")
        producer = confluent_kafka.Producer({"bootstrap.servers": source.address, "transactional.id": "open"})
        producer.init_transactions(PATIENCE_S), producer.begin_transaction()
        producer.produce("d.chunks", b"", b"stranger"), producer.flush(PATIENCE_S)
        fill(dataset, ROWS + 1)
        (moment,) = client._look_up("SELECT clock_timestamp() + INTERVAL 1 MILLISECOND")[0]
        dataset.collect_garbage(timedelta(0))
        fill(dataset, ROWS + 2)
        assert dataset.collect_garbage(timedelta(0)).chunks == 2

        run("backup", "create", tmp_path, "--pattern", r"d\..*", "--bootstrap", source.address)
        run("mirror", "--from", source.address, "--to", target.address, "--once")
        run("mirror", "failover", "--to", target.address, "--force", "--yes")
        mirrored = other.dataset("d")
        assert (mirrored["a"][:] == ROWS + 2).all()
        fill(mirrored, ROWS + 3)
        assert (mirrored["a"][:] == ROWS + 3).all()

        producer.abort_transaction(PATIENCE_S)
        del producer
        mirrored.drop()
        run("backup", "restore", tmp_path, "--to", moment.isoformat(), "--bootstrap", target.address)
        restored = other.dataset("d")
        assert (restored["a"][:] == ROWS + 1).all()
        fill(restored, ROWS + 4)
        restored.collect_garbage(timedelta(0))
        assert (restored["a"][:] == ROWS + 4).all()


@pytest.mark.full
def test_datasets_are_usable_while_the_leader_of_the_chunks_stays_dead(tmp_path):
    with NodeCluster(tmp_path, 3) as cluster:
        postgres = ",".join(f"127.0.0.1:{node.postgres_port}" for node in cluster.nodes.values())
        with dlog.connect(cluster.bootstrap, postgres=postgres, timeout=PATIENCE_S) as client:
            fill(dataset := client.dataset("d"))
            assert (dataset["a"][:] == ROWS).all()
            dead = client.admin.partitions("d.chunks")[0].leader
            cluster.nodes[dead].kill()
            assert (dataset["a"][:] == ROWS).all()
            fill(dataset, ROWS + 1)
            assert dataset.collect_garbage(timedelta(0)).chunks == 2
            fill(other := client.dataset("e"))
            assert (dataset["a"][:] == ROWS + 1).all() and (other["a"][:] == ROWS).all()
