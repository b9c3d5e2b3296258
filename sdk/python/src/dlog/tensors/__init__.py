"""Versioned, transactional arrays. Start with `client.dataset(name)`. See docs/guides/applications/tensors.md."""

try:
    import zarr as _zarr  # noqa: F401
except ImportError as error:
    raise ImportError("datasets need the extra `tensors`: pip install './sdk/python[tensors]'") from error

from ._dataset import Collected, Dataset, Difference, Snapshot, Transaction
from ._files import digest, export_npy, export_safetensors, export_zarr, import_npy, import_safetensors, import_zarr
from ._frameworks import read, read_into
from ._kinds import Distribution, Media, put_distribution, put_media
from ._loader import ArraySource, Loader, Source, TopicSource
from ._manifest import Version
from ._receipts import verify_receipt
from ._store import Store
from ._tables import from_query, to_table
from ._tensor import Tensor

__all__ = [
    "ArraySource",
    "Collected",
    "Dataset",
    "Difference",
    "Distribution",
    "Loader",
    "Media",
    "Snapshot",
    "Source",
    "Store",
    "Tensor",
    "TopicSource",
    "Transaction",
    "Version",
    "digest",
    "export_npy",
    "export_safetensors",
    "export_zarr",
    "from_query",
    "import_npy",
    "import_safetensors",
    "import_zarr",
    "put_distribution",
    "put_media",
    "read",
    "read_into",
    "to_table",
    "verify_receipt",
]
