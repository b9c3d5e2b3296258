"""Media files and probability distributions, as conventions on arrays and their attributes."""

import io
import re
from typing import IO, Any

import numpy as np
import zarr

from ..errors import AlreadyExistsError, UsageError
from ._dataset import Dataset, Snapshot, Transaction, draft_of
from ._tensor import CHUNK_BYTES, Array, Selection, Tensor, as_array

_MEDIA_TYPE = re.compile(r"[\w.+-]+/[\w.+-]+(;[ -~]*)?", re.ASCII)
_COPY_BYTES = 16 * CHUNK_BYTES


class MediaWriter:
    """Appends bytes to a new array, in whole chunks."""

    def __init__(self, transaction: Transaction, name: str, media_type: str, *, overwrite: bool) -> None:
        if not _MEDIA_TYPE.fullmatch(media_type):
            raise UsageError(f'invalid media type {media_type!r}: expected one such as "image/png"')
        # Most media are already compressed, but the default codec also removes the padding of the last chunk.
        options = {"attributes": {"media_type": media_type}, "overwrite": overwrite}
        self._tensor = transaction.create(name, (0,), np.uint8, chunks=(CHUNK_BYTES,), dims=("byte",), **options)
        self._pending = bytearray()
        self.size = 0

    def write(self, data: bytes | memoryview) -> None:
        for start in range(0, len(data), _COPY_BYTES):
            self._pending += data[start : start + _COPY_BYTES]
            if len(self._pending) >= _COPY_BYTES:
                self._tensor.append(np.frombuffer(self._pending[:_COPY_BYTES], np.uint8))
                del self._pending[:_COPY_BYTES]
        self.size += len(data)

    def finish(self) -> None:
        if self._pending:
            self._tensor.append(np.frombuffer(self._pending, np.uint8))


def put_media(transaction: Transaction, name: str, content: bytes | IO[bytes], media_type: str) -> None:
    """Stores an encoded image, video or other file as an array of bytes. It replaces an array with this name."""
    draft = draft_of(transaction)
    file = io.BytesIO(content) if isinstance(content, bytes | bytearray | memoryview) else content
    if not hasattr(file, "read") or isinstance(file.read(0), str):
        raise UsageError(f'expected encoded bytes or a file from open(path, "rb"), not {type(content).__name__}')
    writer = MediaWriter(transaction, name, media_type, overwrite=True)
    try:
        while data := file.read(_COPY_BYTES):
            writer.write(data)
    except BaseException as error:
        draft.fail(error)
        raise
    writer.finish()


class _MediaFile(io.RawIOBase):
    def __init__(self, tensor: Tensor) -> None:
        self._tensor = tensor
        self._position = 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        position = offset + (0, self._position, self._tensor.shape[0])[whence]
        if position < 0:
            raise ValueError(f"cannot seek to {position}")
        self._position = position
        return position

    def readinto(self, buffer: Any) -> int:
        data = self._tensor[self._position : self._position + len(buffer)]
        buffer[: len(data)] = data.data
        self._position += len(data)
        return len(data)

    def readall(self) -> bytes:
        return self.read(max(0, self._tensor.shape[0] - self._position)) or b""


class Media(io.BufferedReader):
    """A seekable binary file on an array from `put_media`, for decoders such as Pillow. It reads only what they do."""

    def __init__(self, tensor: Tensor) -> None:
        super().__init__(_MediaFile(tensor), CHUNK_BYTES)
        media_type = tensor.zarr.attrs.get("media_type")
        if not isinstance(media_type, str) or len(tensor.shape) != 1 or tensor.dtype != np.uint8:
            raise UsageError(f"{tensor.name!r} was not stored by put_media()")
        self.media_type = media_type
        self.size = tensor.shape[0]


def _family(name: object) -> Any:
    import scipy.stats

    family = getattr(scipy.stats, str(name), None)
    if not isinstance(family, scipy.stats.rv_continuous | scipy.stats.rv_discrete):
        raise UsageError(f'{name!r} is not a univariate distribution of scipy.stats, such as "norm" or "poisson"')
    return family


def _attributes(source: Snapshot | Transaction, name: str) -> Any:
    return zarr.open(source.store, path=name, mode="r").attrs if name in source else {}


def put_distribution(transaction: Transaction, name: str, family: str, **parameters: Any) -> None:
    """Stores an array of independent distributions, as a group with an array for each parameter.

    Args:
        family: The name of a univariate distribution in `scipy.stats`.
        parameters: Its parameters, such as `loc` and `scale`. They are broadcast to one shape.
    """
    draft_of(transaction)
    if transaction._kind(name) == "group" and "distribution" not in _attributes(transaction, name):
        raise AlreadyExistsError(f"{name!r} is a group; to replace it and all its arrays, delete it with `del` first")
    try:
        arrays = dict(zip(parameters, np.broadcast_arrays(*map(as_array, parameters.values())), strict=True))
        is_valid = bool(arrays) and not np.isnan(_family(family).support(**arrays)).any()
    except (TypeError, ValueError) as error:
        raise UsageError(f"invalid parameters for {family!r}: {error}") from error
    if not is_valid:
        raise UsageError(f"the parameters for {family!r} are missing, or outside their domain")
    attributes = {"distribution": family, "parameters": list(arrays)}
    zarr.create_group(transaction.store, path=name, overwrite=True, attributes=attributes)
    for parameter, array in arrays.items():
        transaction[f"{name}/{parameter}"] = array


class Distribution:
    """An array of independent distributions from `put_distribution`. Each call reads only the selected parameters."""

    def __init__(self, source: Dataset | Snapshot | Transaction, name: str) -> None:
        source = source.snapshot() if isinstance(source, Dataset) else source
        attributes = _attributes(source, name)
        if "distribution" not in attributes:
            raise UsageError(f"{name!r} was not stored by put_distribution()")
        self.family: str = attributes["distribution"]
        self.parameters = {parameter: source[f"{name}/{parameter}"] for parameter in attributes["parameters"]}

    def _select(self, selection: Selection) -> dict[str, Array]:
        return {name: tensor[selection] for name, tensor in self.parameters.items()}

    def sample(self, count: int, selection: Selection = ..., *, seed: int | None = None) -> Array:
        """Draws samples. The result has the shape (count, *shape of the selection)."""
        parameters = self._select(selection)
        size = (count, *next(iter(parameters.values())).shape)
        return np.asarray(_family(self.family).rvs(**parameters, size=size, random_state=np.random.default_rng(seed)))

    def quantile(self, probability: Any, selection: Selection = ...) -> Array:
        """Inverts the distribution function. The result has the shape (*shape of probability, *of the selection)."""
        levels, parameters = np.asarray(probability, float), self._select(selection)
        if not ((levels >= 0) & (levels <= 1)).all():
            raise UsageError("a probability must be between 0 and 1")
        axes = (1,) * next(iter(parameters.values())).ndim
        return np.asarray(_family(self.family).ppf(levels.reshape(levels.shape + axes), **parameters))
