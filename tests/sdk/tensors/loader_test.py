"""The loader resumes exactly, under any number of ranks, in the data that it began with."""

import itertools

import dlog
import numpy as np
import pytest
from dlog import tensors


class Numbers:
    def __init__(self, sizes):
        self.sizes, self.reads = sizes, []

    def open(self, pin):
        return None, self.sizes

    def read(self, block):
        self.reads.append(block)
        return {"n": np.arange(sum(self.sizes[:block]), sum(self.sizes[: block + 1]))}


def global_batches(loaders, count):
    epochs = [itertools.chain.from_iterable(itertools.repeat(loader)) for loader in loaders]
    return [[int(n) for each in epochs for n in next(each)["n"]] for _ in range(count)]


@pytest.mark.parametrize("seed", [0, None])
def test_any_layout_resumes_with_the_batches_of_an_uninterrupted_run(seed):
    def ranks(count):
        return [
            tensors.Loader(Numbers([7, 1, 30, 9, 16]), 12, rank=n, world_size=count, seed=seed) for n in range(count)
        ]

    expected = global_batches(ranks(1), 12)
    first, second = (sum(expected[start : start + 5], []) for start in (0, 5))
    assert len(set(first)) == len(set(second)) == 60 and (first == second == list(range(60))) == (seed is None)
    for stop, before, after in itertools.product(range(12), (1, 4), (2, 3)):
        old, new = ranks(before), ranks(after)
        batches = global_batches(old, stop)
        for loader in new:
            loader.load_state_dict(old[0].state_dict())
        assert batches + global_batches(new, 12 - stop) == expected


def test_the_ranks_read_each_block_once_in_total():
    sources = [Numbers([8] * 32) for _ in range(4)]
    for rank, source in enumerate(sources):
        list(tensors.Loader(source, 16, rank=rank, world_size=4))
    assert sorted(block for source in sources for block in source.reads) == list(range(32))


def test_a_loader_over_arrays_stays_at_its_version(dataset):
    with dataset.commit() as transaction:
        transaction.put("n", np.arange(20), chunks=(6,))
    old = tensors.Loader(tensors.ArraySource(dataset, ["n"]), 4)
    first = global_batches([old], 2)
    with dataset.commit() as transaction:
        transaction["n"] = np.zeros(40, int)
    new = tensors.Loader(tensors.ArraySource(dataset, ["n"]), 4)
    new.load_state_dict(old.state_dict())
    assert sorted(sum(first + global_batches([new], 3), [])) == list(range(20))
    with pytest.raises(dlog.UsageError, match="was saved with"):
        tensors.Loader(tensors.ArraySource(dataset, ["n"]), 8).load_state_dict(old.state_dict())


def test_a_loader_over_a_topic_ignores_later_records_and_reports_removed_ones(client, name):
    client.execute(f"CREATE TABLE {name} (n BIGINT, pair DOUBLE[]) WITH (partitions = 2)")
    insert = f"INSERT INTO {name} (_key, n, pair) SELECT range::VARCHAR, range, [range, 0.5] FROM range(20)"
    client.execute(insert)
    source = tensors.TopicSource(client, name, ["n", "pair"], block_records=8)
    old = tensors.Loader(source, 4)
    batch = next(iter(old))
    assert batch["pair"].tolist() == [[n, 0.5] for n in batch["n"]]
    client.execute(insert)
    new = tensors.Loader(source, 4)
    new.load_state_dict(old.state_dict())
    assert sorted(sum(global_batches([new], 4), batch["n"].tolist())) == list(range(20))
    client.execute(f"DELETE FROM {name}")
    for late in [lambda: list(new), lambda: new.load_state_dict(old.state_dict())]:
        with pytest.raises(dlog.NotFoundError, match="were removed"):
            late()
