"""A sharded data loader whose position does not depend on the number of ranks.

1. A source is a fixed list of blocks of samples: the chunks of one version, or offset ranges of a topic.
2. Each epoch permutes the blocks, and the samples in each block, by the seed.
3. That sequence is cut into equal *lanes*. Step S takes the S-th few samples of each lane as the global batch.
4. Each rank takes a contiguous part of the global batch, and so reads only the blocks of its own lanes.
The seed, the epoch and the step therefore determine every later batch.
"""

import json
import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Protocol

import numpy as np
import pyarrow as pa

from .._client import Client
from .._sql import identifier
from ..errors import NotFoundError, UsageError
from ._dataset import Dataset
from ._format import piece_hash
from ._tensor import Array

type Batch = dict[str, Array]

_BLOCKS_MAX = 1 << 24


class Source(Protocol):
    """Samples that do not change once the source is opened."""

    def open(self, pin: Any) -> tuple[Any, list[int]]:
        """Returns a JSON value that identifies the data, and the size of each block. `pin` is such a value or None."""

    def read(self, block: int) -> Batch:
        """Returns the columns of a block. The first axis of each counts its samples."""


class ArraySource:
    """Arrays of one version, by default the latest. Their first axes count the samples."""

    def __init__(self, dataset: Dataset, names: Sequence[str], version: int | None = None) -> None:
        self._dataset = dataset
        self._names = list(names)
        self._version = version

    def open(self, pin: Any) -> tuple[Any, list[int]]:
        identity = [self._dataset._manifest.id, self._names]
        if pin is not None and pin["arrays"] != identity:
            raise UsageError(f"the loader's state is for other arrays than {self._names} of {self._dataset.name!r}")
        snapshot = self._dataset.snapshot(self._version if pin is None else pin["version"])
        commit = piece_hash(snapshot._view.base.entry.encode())
        if pin is not None and pin["commit"] != commit:
            raise UsageError(
                f"a restore or failover has replaced version {snapshot.version} of {self._dataset.name!r}, "
                "which the loader's state is for; begin the epoch again without it"
            )
        self._tensors = {name: snapshot[name] for name in self._names}
        lengths = {tensor.shape[:1] for tensor in self._tensors.values()}
        if len(lengths) != 1 or () in lengths:
            raise UsageError(f"the arrays {self._names} must have first axes of one length")
        ((count,),) = lengths
        self._rows = min(tensor.zarr.chunks[0] for tensor in self._tensors.values())
        if count > self._rows * _BLOCKS_MAX:
            raise UsageError(f"the arrays {self._names} have more than {_BLOCKS_MAX:,} chunks; use larger chunks")
        sizes = [min(self._rows, count - start) for start in range(0, count, self._rows)]
        return {"arrays": identity, "version": snapshot.version, "commit": commit}, sizes

    def read(self, block: int) -> Batch:
        return {name: tensor[block * self._rows : (block + 1) * self._rows] for name, tensor in self._tensors.items()}


class TopicSource:
    """Columns of the records that a topic has when the loader first opens it. A list column adds an axis.

    The loader raises NotFoundError if retention or compaction removes some of those records.
    """

    def __init__(self, client: Client, topic: str, columns: Sequence[str], block_records: int = 4096) -> None:
        if block_records < 1 or not columns:
            raise UsageError("a topic source needs at least one column, and a positive block_records")
        self._client = client
        self._topic = topic
        self._columns = list(columns)
        self._span = block_records

    def open(self, pin: Any) -> tuple[Any, list[int]]:
        identity = [self._topic, self._columns, self._span]
        if pin is not None and pin["topic"] != identity:
            raise UsageError(f"the loader's state is for {pin['topic']}, not for {identity}")
        # These offsets precede all open transactions, so no record can appear below them.
        ends = sorted(self._client.admin.offsets(self._topic).items()) if pin is None else pin["ends"]
        self._ends = {int(partition): int(end) for partition, end in ends}
        below = " OR ".join(f"(_partition = {partition} AND _offset < {end})" for partition, end in self._ends.items())
        query = f"""SELECT _partition AS part, _offset - _offset % {self._span} AS start, count(*) AS records
            FROM {identifier(self._topic)} WHERE {below} GROUP BY 1, 2 ORDER BY 1, 2"""
        self._blocks = [tuple(row.values()) for row in self._client.query_sql(query)]
        sizes = [count for _, _, count in self._blocks]
        if pin is not None and pin["count"] != sum(sizes):
            raise self._changed()
        return {"topic": identity, "ends": ends, "count": sum(sizes)}, sizes

    def _changed(self) -> NotFoundError:
        return NotFoundError(f"records of {self._topic!r} were removed since training began; begin with a new loader")

    def read(self, block: int) -> Batch:
        partition, start, count = self._blocks[block]
        end = min(start + self._span, self._ends[partition])
        rows = self._client.query_sql(
            f"""SELECT {", ".join(map(identifier, self._columns))} FROM {identifier(self._topic)}
            WHERE _partition = {partition} AND _offset >= {start} AND _offset < {end} ORDER BY _offset"""
        ).to_arrow()
        if len(rows) != count:
            raise self._changed()
        return {name: self._to_numpy(name, rows.column(place)) for place, name in enumerate(self._columns)}

    def _to_numpy(self, name: str, column: pa.ChunkedArray) -> Array:
        values, shape = column.combine_chunks(), [len(column)]
        while not values.null_count and pa.types.is_nested(values.type) and hasattr(values, "value_lengths"):
            lengths = values.value_lengths().unique().to_pylist()
            if len(lengths) != 1:
                raise UsageError(f"the lists in column {name!r} of {self._topic!r} differ in length")
            values, shape = values.flatten(), [*shape, lengths[0]]
        if values.null_count:
            raise UsageError(f"column {name!r} of {self._topic!r} is NULL in some records")
        return np.asarray(values.to_numpy(zero_copy_only=False)).reshape(shape)


class Loader:
    """Yields this rank's part of each global batch, as NumPy arrays with `batch_size // world_size` rows.

    One iteration yields the rest of the current epoch. Samples that do not fill a last batch are left out of it.
    `state_dict` is the position after the last batch that was yielded, and resumes under any `world_size`.

    Args:
        batch_size: The number of samples in one step of all ranks together.
        rank, world_size: This process and the number of processes, in the data-parallel dimension.
        seed: None reads the samples in their stored order.
        lanes: A global batch mixes up to this many blocks. With more ranks than lanes, several ranks read each block.
    """

    def __init__(
        self,
        source: Source,
        batch_size: int,
        *,
        rank: int = 0,
        world_size: int = 1,
        seed: int | None = 0,
        lanes: int = 16,
    ) -> None:
        if not 0 <= rank < world_size or batch_size < 1 or batch_size % world_size or lanes < 1:
            raise UsageError(f"rank {rank} of {world_size} cannot take an equal part of a batch of {batch_size}")
        self._source = source
        self._batch_size = batch_size
        self._seed = seed
        self._lanes = 1 if seed is None else math.gcd(batch_size, lanes)
        self._share = np.arange(batch_size).reshape(world_size, -1)[rank]
        self.epoch = 0
        self.step = 0
        """The number of batches that this epoch has yielded."""
        self._open(None)

    def _open(self, pin: Any) -> None:
        self._pin, sizes = self._source.open(pin)
        self._sizes = np.array(sizes, np.int64)
        if sum(sizes) < self._batch_size:
            raise UsageError(f"the source has {sum(sizes)} samples, fewer than one batch of {self._batch_size}")

    def __len__(self) -> int:
        """The number of batches in an epoch."""
        return int(self._sizes.sum()) // self._batch_size

    def _permutation(self, count: int, *context: int) -> Array:
        if self._seed is None:
            return np.arange(count)
        # Unlike a Generator, RandomState gives the same numbers in every NumPy version.
        return np.random.RandomState([self._seed, self.epoch, *context]).permutation(count)

    def __iter__(self) -> Iterator[Batch]:
        epoch, steps, width = self.epoch, len(self), self._batch_size // self._lanes
        order = self._permutation(len(self._sizes))
        starts = np.cumsum(self._sizes[order]) - self._sizes[order]
        lane, within = np.divmod(self._share, width)
        cached: dict[int, Batch] = {}
        while self.epoch == epoch:
            positions = (lane * steps + self.step) * width + within
            places = np.searchsorted(starts, positions, "right") - 1
            cached = {place: cached.get(place) or self._read(int(order[place])) for place in np.unique(places).tolist()}
            # The positions ascend, so the blocks' parts are already in the order of the batch.
            parts = [(block, positions[places == place] - starts[place]) for place, block in cached.items()]
            batch = {name: np.concatenate([block[name][rows] for block, rows in parts]) for name in parts[0][0]}
            self.epoch, self.step = divmod(epoch * steps + self.step + 1, steps)
            yield batch

    def _read(self, block: int) -> Batch:
        rows = self._permutation(int(self._sizes[block]), block + 1)
        return {name: column[rows] for name, column in self._source.read(block).items()}

    def _settings(self) -> dict[str, Any]:
        return {"batch_size": self._batch_size, "seed": self._seed, "lanes": self._lanes}

    def state_dict(self) -> dict[str, Any]:
        """Returns the position and the identity of the data. Save it with the weights."""
        state = {"settings": self._settings(), "source": self._pin, "epoch": self.epoch, "step": self.step}
        return {"position": json.dumps(state)}

    def load_state_dict(self, state_dict: Mapping[str, Any]) -> None:
        """Continues at a saved position, in the data as it was then. Begin a new iteration afterwards.

        Ranks that start while the data changes agree on it by loading the state of rank 0.
        """
        state = json.loads(state_dict["position"])
        if state["settings"] != self._settings():
            raise UsageError(f"the state was saved with {state['settings']}, but this loader has {self._settings()}")
        self._open(state["source"])
        self.epoch, self.step = state["epoch"], state["step"]
