"""Checkpoints and the rendezvous store with real `torch.distributed` processes."""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess
import sys
from datetime import timedelta

import dlog
import pytest
from waiting import PATIENCE_S

torch = pytest.importorskip("torch")

import torch.distributed.checkpoint as dcp
import training_rank
from dlog.tensors.torch import CheckpointReader, CheckpointWriter, RendezvousStore
from sklearn.datasets import load_digits

pytestmark = pytest.mark.filterwarnings("ignore:torch.distributed is disabled")


def run_ranks(node, layout, dies_at=None):
    """Returns the exit codes, and the output of rank 0. All ranks share a process group, so that one can kill all."""
    ranks = []
    try:
        for rank in range(4):
            arguments = json.dumps([node.options | {"timeout": PATIENCE_S}, layout, dies_at, rank])
            command = [sys.executable, training_rank.__file__, arguments]
            ranks.append(subprocess.Popen(command, stdout=subprocess.PIPE, process_group=ranks[0].pid if ranks else 0))
        outputs = [each.communicate(timeout=5 * PATIENCE_S)[0] for each in ranks]
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(ranks[0].pid, signal.SIGKILL)
    return [each.returncode for each in ranks], outputs[0]


def test_ranks_as_2x2_that_are_killed_in_a_checkpoint_resume_as_4x1_with_the_same_losses(node, client):
    digits, data = load_digits(), client.dataset("digits")
    with data.commit() as transaction:
        transaction.put("images", digits.data / 16, chunks=(100, 64))
        transaction["labels"] = digits.target
    expected = training_rank.train(data, client.dataset("uninterrupted"))

    assert run_ranks(node, [2, 2], dies_at=20)[0] == [-signal.SIGKILL] * 4
    assert client.dataset("interrupted").snapshot().version == 1
    with data.commit() as transaction:  # The resumed job must still read the version that it began with.
        transaction["labels"][:] = 0
    codes, output = run_ranks(node, [4, 1])
    losses = {int(step): loss for step, loss in json.loads(output).items()}
    assert codes == [0] * 4 and expected[30] < expected[1] / 2
    assert losses == pytest.approx({step: expected[step] for step in range(11, 31)}, rel=1e-9)


class Payload:
    def __reduce__(self):
        return os.getpid, ()


def test_a_checkpoint_keeps_every_kind_of_value_and_runs_no_code(dataset, monkeypatch):
    state = {
        "half": torch.rand(3, 5).bfloat16().T,
        "large": torch.rand(5_000_000),
        "scalar": torch.tensor(7),
        "empty": torch.zeros(0, 2),
        "mask": torch.tensor([True, False]),
    }
    dcp.save(
        state | {"nested": {"name": "x", "betas": (0.9, 0.99)}}, storage_writer=(writer := CheckpointWriter(dataset))
    )
    loaded = {key: torch.zeros_like(value) for key, value in state.items()} | {"nested": {"name": "", "betas": ()}}
    dcp.load(loaded, storage_reader=CheckpointReader(dataset.snapshot(writer.version)))
    assert loaded.pop("nested") == {"name": "x", "betas": (0.9, 0.99)}
    torch.testing.assert_close(loaded, state, rtol=0, atol=0)

    with pytest.raises(dcp.CheckpointException, match="not plain data"):
        dcp.save({"value": Payload()}, storage_writer=CheckpointWriter(dataset))
    assert dataset.snapshot().version == writer.version
    with monkeypatch.context() as patch:
        patch.setattr(dlog.tensors.torch, "_require_plain", lambda *_: None)
        dcp.save({"value": Payload()}, storage_writer=CheckpointWriter(dataset))
    with pytest.raises(dcp.CheckpointException, match="not plain data"):
        dcp.load({"value": 0}, storage_reader=CheckpointReader(dataset.snapshot()))


@pytest.mark.parametrize(
    ("entry", "problem"),
    [
        ({"place": [0, 0, 2**40]}, "the limit is"),
        ({"dtype": "torch.uint8", "shape": [1, 1], "shards": [[[0, 0], [1, 2**40], [0, 0, 2**40]]]}, "outside"),
    ],
)
def test_a_forged_index_cannot_make_a_reader_allocate_without_bound(dataset, entry, problem):
    with dataset.commit() as transaction:
        index = json.dumps({"entries": {"value": entry}, "paths": None}).encode()
        dlog.tensors.put_media(transaction, "checkpoint/index", index, "application/json")
        transaction.create("checkpoint/0", (2**40,), "u1", attributes={"media_type": "application/octet-stream"})
    state = {"value": 0 if "place" in entry else torch.zeros(1, 1, dtype=torch.uint8)}
    with pytest.raises(dcp.CheckpointException, match=problem):
        dcp.load(state, storage_reader=CheckpointReader(dataset.snapshot()))


def test_the_rendezvous_store_behaves_like_the_one_of_pytorch(client, name):
    def exercise(store):
        store = torch.distributed.PrefixStore("p", store)
        store.set("a", "1\0")
        swaps = [("a", "2", "x"), ("a", "1\0", "y"), ("b", "1", "z"), ("b", "", "z")]
        results = [store.get("a"), *(store.compare_set(*each) for each in swaps), store.check(["a", "c"])]
        with concurrent.futures.ThreadPoolExecutor(3) as threads:
            results.append(sorted(threads.map(lambda _: store.add("n", 2), range(6))))
        with pytest.raises(torch.distributed.DistError):
            store.wait(["c"], timedelta(milliseconds=1))
        return [*results, store.delete_key("a"), store.delete_key("a"), store.num_keys()]

    own = RendezvousStore(client, name)
    assert exercise(own) == exercise(torch.distributed.HashStore())
    own.clear()
    assert own.num_keys() == 0
