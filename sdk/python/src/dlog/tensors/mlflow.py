"""MLflow's artifact repository on datasets, and its model registry on tables. It needs the extra `mlflow`.

The URIs name no host. MLflow stores them, so a writer could otherwise direct a reader's credentials to any address.
"""

import copy
import functools
import mimetypes
import os
import posixpath
import shutil
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote, urlsplit

import sqlalchemy
import sqlalchemy.orm
from mlflow.entities import FileInfo
from mlflow.exceptions import MlflowException
from mlflow.protos.databricks_pb2 import RESOURCE_DOES_NOT_EXIST
from mlflow.store.artifact.artifact_repo import ArtifactRepository
from mlflow.store.db.utils import _get_managed_session_maker
from mlflow.store.model_registry.abstract_store import AbstractStore
from mlflow.store.model_registry.dbmodels import models
from mlflow.store.model_registry.sqlalchemy_store import SqlAlchemyStore

from .._client import Client, connect
from ..errors import NotFoundError, UsageError
from ._connection import Connection
from ._dataset import Dataset, Snapshot, Transaction
from ._kinds import Media, put_media

__all__ = ["Artifacts", "Registry", "use"]

_connection: Connection | None = None


def use(client: Client) -> None:
    """Makes the plug-ins use this client. The default is `dlog.connect()`, with its profile and environment."""
    global _connection
    _connection = Connection.of(client)


def _client() -> Client:
    if _connection is None:
        use(connect())
    assert _connection is not None
    return _connection.current().client


def _escape(segment: str) -> str:
    """An artifact may itself be a Zarr directory, whose files must not be taken for the dataset's metadata."""
    escaped = quote(segment, safe="")
    return escaped.replace(".", "%2E") if segment == "zarr.json" or segment.startswith(".") else escaped


class Artifacts(ArtifactRepository):
    """Artifacts under dlog:///DATASET/PATH. Each call that logs is one commit, and each download reads one version."""

    def __init__(self, artifact_uri: str, *arguments: Any, **options: Any) -> None:
        super().__init__(artifact_uri, *arguments, **options)
        parts = urlsplit(artifact_uri)
        self._name, _, self._root = parts.path.lstrip("/").partition("/")
        if parts.netloc or parts.query or not self._name:
            raise UsageError(f"invalid artifact URI {artifact_uri!r}: expected dlog:///DATASET/PATH")
        self._pinned: Snapshot | None = None

    @functools.cached_property
    def _existing(self) -> Dataset:
        return _client().dataset(self._name, create=False)

    def _path(self, *parts: str | None) -> str:
        segments = [each for part in (self._root, *parts) for each in (part or "").split("/") if each not in ("", ".")]
        if ".." in segments:
            raise UsageError(f"invalid artifact path {'/'.join(segments)!r}: it contains '..'")
        return "/".join(map(_escape, segments))

    def _put(self, transaction: Transaction, file: Path, *parts: str | None) -> None:
        with file.open("rb") as content:
            media_type = mimetypes.guess_type(file.name)[0] or "application/octet-stream"
            put_media(transaction, self._path(*parts), content, media_type)

    def log_artifact(self, local_file: str, artifact_path: str | None = None) -> None:
        with _client().dataset(self._name).commit("log an artifact") as transaction:
            self._put(transaction, Path(local_file), artifact_path, Path(local_file).name)

    def log_artifacts(self, local_dir: str, artifact_path: str | None = None) -> None:
        def reject(error: OSError) -> None:
            raise error

        with _client().dataset(self._name).commit("log artifacts") as transaction:
            for directory, _, names in os.walk(local_dir, onerror=reject):
                for file in (Path(directory, name) for name in names):
                    self._put(transaction, file, artifact_path, file.relative_to(local_dir).as_posix())

    def list_artifacts(self, path: str | None = None) -> list[Any]:
        try:
            snapshot = self._pinned or self._existing.snapshot()
        except NotFoundError:
            return []
        prefix = posixpath.join(self._path(path), "")
        children = [child for child in snapshot._view.children(prefix) if child != "zarr.json"]
        types = snapshot._view.node_types([f"{prefix}{child}/zarr.json" for child in children])
        found = []
        for child in children:
            kind = types.get(f"{prefix}{child}/zarr.json")
            if kind and unquote(child) not in (".", "..") and "/" not in unquote(child):
                size = None if kind == "group" else Media(snapshot[prefix + child]).size
                found.append(FileInfo(posixpath.join(path or "", unquote(child)), size is None, size))
        return sorted(found, key=lambda info: str(info.path))

    def download_artifacts(self, artifact_path: str, dst_path: str | None = None) -> Any:
        pinned = copy.copy(self)
        pinned._pinned = self._existing.snapshot()
        return ArtifactRepository.download_artifacts(pinned, artifact_path, dst_path)

    def _download_file(self, remote_file_path: str, local_path: str) -> None:
        snapshot = self._pinned or self._existing.snapshot()
        if self._path(remote_file_path) not in snapshot:
            raise MlflowException(f"{self.artifact_uri} has no artifact {remote_file_path!r}", RESOURCE_DOES_NOT_EXIST)
        with Media(snapshot[self._path(remote_file_path)]) as source, open(local_path, "wb") as target:
            shutil.copyfileobj(source, target, 16 << 20)

    def delete_artifacts(self, artifact_path: str | None = None) -> None:
        prefix = posixpath.join(self._path(artifact_path), "")
        with self._existing.commit("delete artifacts") as transaction:
            transaction._draft.write([(key, None) for key in transaction._draft.keys(prefix)])


class Registry(SqlAlchemyStore):
    """MLflow's own SQL registry, for the URI "dlog:". It creates only the registry's tables, without migrations."""

    def __init__(self, store_uri: str) -> None:
        if store_uri.rstrip("/") != "dlog:":
            raise UsageError(f'invalid registry URI {store_uri!r}: expected "dlog:"; use() selects the cluster')
        AbstractStore.__init__(self)
        self.db_uri, self.db_type, self.read_engine = store_uri, "postgresql", None
        self.engine = sqlalchemy.create_engine("postgresql+psycopg://", creator=_open_session, pool_pre_ping=True)
        classes = [each for each in vars(models).values() if getattr(each, "__module__", None) == models.__name__]
        models.Base.metadata.create_all(self.engine, [each.__table__ for each in classes if hasattr(each, "__table__")])
        self.ManagedSessionMaker = _get_managed_session_maker(sqlalchemy.orm.sessionmaker(self.engine), self.db_type)
        self._initialize_store_state()


def _open_session() -> Any:
    connection = _client().postgres()
    connection.autocommit = False
    return connection
