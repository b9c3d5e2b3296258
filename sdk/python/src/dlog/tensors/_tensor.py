"""Arrays with checked writes, and reads into aligned or caller-owned memory."""

import contextlib
import itertools
import math
import numbers
import posixpath
from collections.abc import Iterator, MutableMapping, Sequence
from typing import Any

import ml_dtypes
import numpy as np
import numpy.typing as npt
import zarr
from zarr.core.buffer import default_buffer_prototype
from zarr.core.buffer.cpu import NDBuffer

from ..errors import NotFoundError, UsageError
from ._format import Pointer
from ._view import Draft, View

type Array = npt.NDArray[Any]
type Selection = Any
"""An integer, a slice, `...`, or a tuple of these. One axis can instead have a list of integers or booleans."""

CHUNK_BYTES = 1 << 20
_ALIGNMENT = 64
_BLOCK_BYTES = 32 << 20
_DTYPE_ATTRIBUTE = "dlog_dtype"
# Zarr's core specification lacks these types, so their bits are stored as unsigned integers.
EXTENDED_DTYPES = {name: np.dtype(getattr(ml_dtypes, name)) for name in ("bfloat16", "float8_e4m3fn", "float8_e5m2")}


def aligned_empty(shape: Sequence[int], dtype: np.dtype[Any]) -> Array:
    """JAX and TensorFlow share only memory that is aligned to 64 bytes."""
    if dtype.hasobject:
        return np.empty(shape, dtype)
    size = math.prod(shape) * dtype.itemsize
    memory = np.empty(size + _ALIGNMENT, np.uint8)
    start = -memory.ctypes.data % _ALIGNMENT
    return np.ndarray(shape, dtype, memory, start)


def default_chunks(shape: Sequence[int], item_bytes: int, budget: int = CHUNK_BYTES) -> tuple[int, ...]:
    """Returns chunks of at most `budget` bytes that span the last axes. An empty axis is expected to grow."""
    capacity, chunks = max(1, budget // max(1, item_bytes)), []
    for length in reversed(shape):
        chunks.append(max(1, min(length or 1024, capacity)))
        capacity //= chunks[-1]
    return tuple(reversed(chunks))


def as_array(value: Any) -> Array:
    """Returns a NumPy array for any framework's tensor, without a copy if it is in main memory."""
    if isinstance(value, np.ma.MaskedArray) and np.ma.is_masked(value):
        raise UsageError("an array cannot store a mask; replace the masked elements with filled(), such as by NaN")
    if type(value).__module__.partition(".")[0] != "numpy" and hasattr(value, "detach"):
        import torch

        tensor = value.detach().cpu().resolve_conj().resolve_neg()
        if extended := EXTENDED_DTYPES.get(str(tensor.dtype).removeprefix("torch.")):
            value = tensor.view(getattr(torch, f"uint{8 * extended.itemsize}")).numpy().view(extended)
        else:
            value = tensor.numpy()
    return np.asarray(value)


def _is_exact(array: Array, converted: Array) -> bool:
    """NumPy calls two casts safe that are not: from 64-bit integers to floats, and to a finer unit of time."""
    may_round = array.dtype.kind in "iu" and array.itemsize == 8 and converted.dtype.kind in "fc"
    if array.dtype == converted.dtype or not (may_round or array.dtype.kind in "mM"):
        return True
    with np.errstate(all="ignore"):
        return np.array_equal(converted.real.astype(array.dtype), array, equal_nan=True)


def storage_options(dtype: np.dtype[Any], options: dict[str, Any]) -> dict[str, Any]:
    """Adds the stored type to the arguments of `zarr.create_array`."""
    if dtype.name not in EXTENDED_DTYPES:
        return options | {"dtype": dtype}
    bits = np.dtype(f"u{dtype.itemsize}")
    return options | {
        "dtype": bits,
        "fill_value": int(np.array(options.get("fill_value") or 0, dtype).view(bits)),
        "attributes": {**(options.get("attributes") or {}), _DTYPE_ATTRIBUTE: dtype.name},
    }


def current_document(view: View, path: str) -> Pointer | None:
    """Returns the pointer to an array's metadata in a transaction, and None in a snapshot, where it cannot change."""
    key = posixpath.join(path, "zarr.json")
    return view.pointers([key])[key] if isinstance(view, Draft) else None


class Tensor:
    """An array in a snapshot or a transaction. `zarr` is the underlying `zarr.Array`, which checks less."""

    def __init__(self, array: zarr.Array[Any], view: View, document: Pointer | None) -> None:
        self.zarr = array
        self._view = view
        # It is read before the array is opened. A change in between would otherwise leave the old shape for good.
        self._document = document

    def _refresh(self) -> None:
        """Another handle of the transaction may have resized or replaced the array, which zarr would not notice."""
        if (document := current_document(self._view, self.name)) != self._document:
            if document is None or document.layout == "group":
                raise NotFoundError(f"this transaction has deleted the array {self.name!r}")
            self.zarr, self._document = zarr.open_array(self.zarr.store, path=self.name, mode="r+"), document

    @property
    def name(self) -> str:
        return self.zarr.path

    @property
    def shape(self) -> tuple[int, ...]:
        return self.zarr.shape

    @property
    def ndim(self) -> int:
        return len(self.shape)

    @property
    def size(self) -> int:
        return math.prod(self.shape)

    @property
    def chunks(self) -> tuple[int, ...]:
        """The shape of the unit of writes and of conflicts: a shard if the array has shards, and else a chunk."""
        return self.zarr.shards or self.zarr.chunks

    @property
    def attrs(self) -> MutableMapping[str, Any]:
        """The attributes, which are JSON values. A transaction can change them."""
        self._refresh()
        return self.zarr.attrs

    @property
    def dtype(self) -> np.dtype[Any]:
        stored: np.dtype[Any] = self.zarr.dtype
        extended = EXTENDED_DTYPES.get(str(self.zarr.attrs.get(_DTYPE_ATTRIBUTE)))
        return extended if extended and stored == f"u{extended.itemsize}" else stored

    @property
    def dims(self) -> tuple[str, ...]:
        """The dimension names. An unnamed axis N is called dim_N."""
        names = getattr(self.zarr.metadata, "dimension_names", None) or [None] * len(self.shape)
        return tuple(name or f"dim_{axis}" for axis, name in enumerate(names))

    def __repr__(self) -> str:
        return f"<dlog.tensors.Tensor {self.name!r} {self.shape} {self.dtype}>"

    def __len__(self) -> int:
        if not self.shape:
            raise TypeError(f"{self.name!r} has no axes")
        return self.shape[0]

    def __eq__(self, other: object) -> bool:
        # `labels == 3` would otherwise be False, which looks like a result.
        if isinstance(other, numbers.Number):
            raise TypeError(f"read {self.name!r} before you compare it, as in `array[:] == {other}`")
        return NotImplemented

    __hash__ = object.__hash__

    def _select(self, selection: Selection) -> tuple[tuple[Any, ...], tuple[int, ...]]:
        """Returns a selector for each axis, and the shape of the selection."""
        self._refresh()
        given = list(selection) if isinstance(selection, tuple) else [selection]
        gap = next((place for place, each in enumerate(given) if each is ...), len(given))
        rest = given[gap + 1 :]
        given = given[:gap] + [slice(None)] * (len(self.shape) - gap - len(rest)) + rest
        if len(given) != len(self.shape):
            raise IndexError(f"{self.name!r} has {len(self.shape)} axes, but the selection has {len(given)}")
        selectors: list[Any] = []
        shape = []
        for selector, length in zip(given, self.shape, strict=True):
            if isinstance(selector, slice):
                shape.append(len(range(length)[selector]))
                selectors.append(selector)
                continue
            indices = np.asarray(selector)
            if indices.dtype == bool and indices.shape == (length,):
                indices = np.flatnonzero(indices)
            if indices.ndim > 1 or (indices.dtype.kind not in "iu" and indices.size):
                raise IndexError(
                    f"select from {self.name!r} with integers, slices, and a list of integers or of a boolean for "
                    "each index of its axis"
                )
            if indices.size and not -length <= indices.min() <= indices.max() < length:
                raise IndexError(f"an index is out of bounds for an axis of {self.name!r} with length {length}")
            shape += indices.shape
            selectors.append(indices.astype(np.intp) if indices.ndim else int(indices))
        # NumPy pairs the elements of several lists, and xarray combines them, so either result would surprise.
        if sum(isinstance(selector, np.ndarray) for selector in selectors) > 1:
            raise IndexError(
                f"a selection of {self.name!r} can have only one list; use its zarr.vindex[] for points, "
                "or its zarr.oindex[] for all combinations"
            )
        return tuple(selectors), tuple(shape)

    def _decode_into(self, out: Array, selectors: tuple[Any, ...]) -> None:
        buffer = NDBuffer.from_numpy_array(out if out.dtype == self.zarr.dtype else out.view(self.zarr.dtype))
        if any(isinstance(selector, np.ndarray) for selector in selectors):
            self.zarr.get_orthogonal_selection(selectors, out=buffer)
        else:
            self.zarr.get_basic_selection(selectors, out=buffer)

    def __getitem__(self, selection: Selection) -> Array:
        """Reads a selection into a new array that is aligned to 64 bytes. It reads only the chunks that it needs."""
        selectors, shape = self._select(selection)
        out = aligned_empty(shape, self.dtype)
        self._decode_into(out, selectors)
        return out

    def __array__(self, dtype: npt.DTypeLike | None = None, copy: bool | None = None) -> Array:
        return np.asarray(self[...], dtype)

    def blocks(self) -> Iterator[tuple[slice, ...]]:
        """Yields selections of whole chunks that cover the array, each of about 32 MiB or one chunk."""
        chunks = self.chunks
        grid = [-(-length // chunk) for length, chunk in zip(self.shape, chunks, strict=True)]
        counts = default_chunks(grid, math.prod(chunks) * self.dtype.itemsize, _BLOCK_BYTES)
        axes = [
            [slice(start, min(start + chunk * count, length)) for start in range(0, length, chunk * count)]
            for length, chunk, count in zip(self.shape, chunks, counts, strict=True)
        ]
        return itertools.product(*axes)

    def _convert(self, value: Any) -> Array:
        """Converts without loss, where zarr would truncate or wrap around. Python floats may be rounded."""
        try:
            array = as_array(value)
            if np.can_cast(array.dtype, self.dtype, "safe"):
                converted = array.astype(self.dtype, copy=False)
                if hasattr(value, "dtype") and not _is_exact(array, converted):
                    raise ValueError(
                        f"an element does not fit; convert {array.dtype} with astype() if that is intended"
                    )
            elif hasattr(value, "dtype") or array.dtype.kind not in "biuf":
                raise ValueError(f"it has type {array.dtype}; convert it with astype() if the loss is intended")
            else:
                with np.errstate(all="ignore"):
                    converted = array.astype(self.dtype)
                rounds = self.dtype.kind in "fc" or self.dtype.name in EXTENDED_DTYPES
                if not (np.isfinite(converted) == np.isfinite(array) if rounds else converted == array).all():
                    raise ValueError("a number does not fit")
        except (ValueError, TypeError, OverflowError) as error:
            raise UsageError(f"cannot write the value to {self.name!r} of type {self.dtype}: {error}") from error
        return converted if self.dtype == self.zarr.dtype else converted.view(self.zarr.dtype)

    @contextlib.contextmanager
    def _writing(self) -> Iterator[Draft]:
        if not isinstance(self._view, Draft):
            raise UsageError(f"{self.name!r} belongs to a snapshot; write to it inside `with dataset.commit()`")
        try:
            yield self._view
        except BaseException as error:
            self._view.fail(error)
            raise

    def __setitem__(self, selection: Selection, value: Any) -> None:
        """Writes a scalar, or an array with exactly the selection's shape.

        Raises:
            UsageError: The shape differs, or the type cannot be converted without loss. Nothing was written.
        """
        selectors, shape = self._select(selection)
        array = self._convert(value)
        if array.shape not in ((), shape):
            raise UsageError(f"cannot write shape {array.shape} to a selection of {self.name!r} with shape {shape}")
        with self._writing():
            if any(isinstance(selector, np.ndarray) for selector in selectors):
                self.zarr.set_orthogonal_selection(selectors, np.broadcast_to(array, shape))
            else:
                self.zarr.set_basic_selection(selectors, np.broadcast_to(array, shape))

    def append(self, value: Any, axis: int | str = 0) -> None:
        """Grows an axis, given by number or name. `value` has the array's shape on all other axes.

        Two concurrent appends conflict, and the one that commits second must be run again.
        """
        self._refresh()
        if axis not in self.dims and axis not in range(-self.ndim, self.ndim):
            raise UsageError(f"{self.name!r} has the axes {self.dims}, and no axis {axis!r}")
        number = self.dims.index(axis) if isinstance(axis, str) else axis % self.ndim
        array = self._convert(value)
        if array.ndim != len(self.shape) or any(np.delete(array.shape, number) != np.delete(self.shape, number)):
            raise UsageError(f"cannot append shape {array.shape} to {self.name!r} {self.shape} along axis {axis!r}")
        with self._writing() as draft:
            # zarr's own append would overwrite the shape and the elements of a parallel one in this transaction.
            key, seen, metadata = posixpath.join(self.name, "zarr.json"), self._document, self.zarr.metadata
            shape = list(metadata.shape)
            added = slice(shape[number], shape[number] + array.shape[number])
            shape[number] = added.stop
            grown: Any = metadata.update_shape(tuple(shape))
            target = zarr.Array(zarr.AsyncArray(grown, self.zarr.store_path))
            # The shape is last, so that the next append cannot begin before these elements are written.
            target[(slice(None),) * number + (added,)] = array
            document = grown.to_buffer_dict(default_buffer_prototype())["zarr.json"]
            draft.write([(key, document.to_bytes())], {key: seen})
            self._refresh()

    def resize(self, shape: Sequence[int]) -> None:
        """Changes the lengths of the axes. Elements keep their indices, and new ones have the fill value."""
        self._refresh()
        before = self.shape
        if np.shape(shape) != (self.ndim,) or not all(
            isinstance(each, int | np.integer) and each >= 0 for each in shape
        ):
            raise UsageError(f"cannot resize {self.name!r} {before} to {shape}: pass a length for each axis")
        with self._writing():
            self.zarr.resize(tuple(map(int, shape)))
            # zarr leaves the elements that an earlier resize has cut off in the last chunk, where they would reappear.
            for axis, (old, new, chunk) in enumerate(zip(before, self.shape, self.chunks, strict=True)):
                if new > old and old % chunk:
                    self.zarr[(slice(None),) * axis + (slice(old, old + -old % chunk),)] = self.zarr.fill_value
