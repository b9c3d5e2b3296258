"""Feast's online store, offline store and data source on tables. It needs the extra `feast`."""

import base64
import json
from collections.abc import Callable, Iterable, Sequence
from datetime import UTC, datetime
from typing import Any, Literal

import pandas
import pyarrow as pa
from feast.data_source import DataSource
from feast.infra.key_encoding_utils import serialize_entity_key
from feast.infra.offline_stores import offline_utils
from feast.infra.offline_stores.offline_store import OfflineStore, RetrievalJob, RetrievalMetadata
from feast.infra.online_stores.online_store import OnlineStore
from feast.on_demand_feature_view import OnDemandFeatureView
from feast.protos.feast.core.DataSource_pb2 import DataSource as DataSourceProto
from feast.protos.feast.types.Value_pb2 import Value
from feast.repo_config import FeastConfigBaseModel, RepoConfig
from feast.type_map import pa_to_feast_value_type
from feast.utils import _get_requested_feature_views_to_features_dict

from .._client import Client, connect
from .._sql import SqlTransaction, identifier, literal
from ..errors import UsageError

__all__ = ["DLogOfflineStore", "DLogOfflineStoreConfig", "DLogOnlineStore", "DLogOnlineStoreConfig", "DLogSource"]

_UPSERT_ROWS = 2000
_ENTITY_ROWS = 100_000
_KEY_TYPES = (pa.types.is_integer, pa.types.is_string, pa.types.is_large_string)


class _ConnectionConfig(FeastConfigBaseModel):
    """The arguments of `dlog.connect`. The password comes from the profile or from DLOG_PASSWORD."""

    address: str | None = None
    postgres: str | None = None
    profile: str | None = None
    user: str | None = None
    tls: bool = False
    ca: str | None = None


class DLogOnlineStoreConfig(_ConnectionConfig):
    type: Literal["dlog.tensors.feast.DLogOnlineStore"] = "dlog.tensors.feast.DLogOnlineStore"


class DLogOfflineStoreConfig(_ConnectionConfig):
    type: Literal["dlog.tensors.feast.DLogOfflineStore"] = "dlog.tensors.feast.DLogOfflineStore"


_clients: dict[str, Client] = {}


def _client(config: _ConnectionConfig) -> Client:
    options = config.model_dump(exclude={"type"})
    client = _clients.get(key := json.dumps(options))
    if client is None or client._closed:  # Feast's server forks its workers.
        client = _clients[key] = connect(**options)
    return client


def _utc(moment: datetime) -> datetime:
    """In Feast, a time without a zone is UTC."""
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


class DLogOnlineStore(OnlineStore):
    """A table "feast.PROJECT.VIEW" for each feature view, with a row for each entity and feature.

    A value never replaces one with a later event time, so materializations can run in any order.
    """

    @staticmethod
    def _table(config: RepoConfig, view: Any) -> str:
        return identifier(f"feast.{config.project}.{view.name}")

    @staticmethod
    def _entity(config: RepoConfig, key: Any) -> str:
        return str(serialize_entity_key(key, config.entity_key_serialization_version).hex())

    def online_write_batch(
        self, config: RepoConfig, table: Any, data: list[Any], progress: Callable[[int], Any] | None
    ) -> None:
        width = max(1, len(table.features))
        for start in range(0, len(data), step := max(1, _UPSERT_ROWS // width)):
            newest = {}
            for key, values, event_time, created in sorted(
                data[start : start + step], key=lambda row: (_utc(row[2]), _utc(row[3] or row[2]))
            ):
                times = f"{literal(_utc(event_time))}, {literal(_utc(created or event_time))}"
                for feature, value in values.items():
                    encoded = base64.b64encode(value.SerializeToString()).decode()
                    newest[f"{literal(self._entity(config, key))}, {literal(feature)}"] = f"'{encoded}', {times}"
            if newest:
                _client(config.online_store).execute(
                    f"""INSERT INTO {self._table(config, table)} AS old
                    VALUES {", ".join(f"({key}, {rest})" for key, rest in newest.items())}
                    ON CONFLICT (entity, feature) DO UPDATE
                    SET data = excluded.data, event_time = excluded.event_time, created = excluded.created
                    WHERE (old.event_time, old.created) <= (excluded.event_time, excluded.created)"""
                )
            if progress:
                progress(min(step, len(data) - start))

    def online_read(
        self, config: RepoConfig, table: Any, entity_keys: list[Any], requested_features: list[str] | None = None
    ) -> list[tuple[datetime | None, dict[str, Any] | None]]:
        entities = [self._entity(config, key) for key in entity_keys]
        query = f"SELECT entity, feature, data, event_time FROM {self._table(config, table)} WHERE entity = ANY($1)"
        times: dict[str, datetime] = {}
        values: dict[str, dict[str, Any]] = {}
        for entity, feature, data, event_time in _client(config.online_store)._look_up(query, entities):
            if not requested_features or feature in requested_features:
                values.setdefault(entity, {})[feature] = Value.FromString(base64.b64decode(data))
                times[entity] = max(event_time, times.get(entity, event_time)).astimezone(UTC)
        return [(times.get(entity), values.get(entity)) for entity in entities]

    def update(
        self,
        config: RepoConfig,
        tables_to_delete: Sequence[Any],
        tables_to_keep: Sequence[Any],
        entities_to_delete: Sequence[Any],
        entities_to_keep: Sequence[Any],
        partial: bool,
    ) -> None:
        self.teardown(config, tables_to_delete, entities_to_delete)
        for view in tables_to_keep:
            _client(config.online_store).execute(
                f"""CREATE TABLE IF NOT EXISTS {self._table(config, view)} (entity VARCHAR, feature VARCHAR,
                data VARCHAR, event_time TIMESTAMPTZ, created TIMESTAMPTZ, PRIMARY KEY (entity, feature))"""
            )

    def teardown(self, config: RepoConfig, tables: Sequence[Any], entities: Sequence[Any]) -> None:
        for view in tables:
            _client(config.online_store).execute(f"DROP TABLE IF EXISTS {self._table(config, view)}")


class DLogSource(DataSource):
    """A table, topic or SQL query with the history of features. Other arguments are those of Feast's DataSource."""

    def __init__(self, *, name: str, table: str | None = None, query: str | None = None, **options: Any) -> None:
        if (table is None) == (query is None):
            raise UsageError(f"the source {name!r} needs either table= or query=")
        super().__init__(name=name, **options)
        self._relation = {"table": table, "query": query}

    def __eq__(self, other: object) -> bool:
        return isinstance(other, DLogSource) and bool(super().__eq__(other)) and self._relation == other._relation

    def __hash__(self) -> int:
        return int(super().__hash__())

    def source_type(self) -> Any:
        return DataSourceProto.CUSTOM_SOURCE

    def _to_proto_impl(self) -> Any:
        return DataSourceProto(
            type=DataSourceProto.CUSTOM_SOURCE,
            data_source_class_type=f"{__name__}.DLogSource",
            custom_options=DataSourceProto.CustomSourceOptions(configuration=json.dumps(self._relation).encode()),
            **_common_fields(self),
        )

    @staticmethod
    def from_proto(data_source: Any) -> DLogSource:
        return DLogSource(**json.loads(data_source.custom_options.configuration), **_common_fields(data_source))

    def get_table_query_string(self) -> str:
        table, query = self._relation.values()
        return identifier(table) if table else f"({query}\n)"

    def get_table_column_names_and_types(self, config: RepoConfig) -> Iterable[tuple[str, str]]:
        result = _client(config.offline_store).query_sql(f"SELECT * FROM {self.get_table_query_string()} AS s LIMIT 0")
        # Feast parses type names, and expects the elements of a list to be called "item".
        return [
            (each.name, str(pa.list_(each.type.value_type) if pa.types.is_list(each.type) else each.type))
            for each in result.schema
        ]

    def validate(self, config: RepoConfig) -> None:
        self.get_table_column_names_and_types(config)

    @staticmethod
    def source_datatype_to_feast_value_type() -> Any:
        return pa_to_feast_value_type


def _common_fields(source: Any) -> dict[str, Any]:
    texts = ("name", "timestamp_field", "created_timestamp_column", "description", "owner")
    return {name: getattr(source, name) for name in texts} | {
        name: dict(getattr(source, name)) for name in ("field_mapping", "tags")
    }


class _Job(RetrievalJob):
    def __init__(
        self, run: Callable[[], pa.Table], full_names: bool = False, on_demand: Sequence[Any] = (), metadata: Any = None
    ) -> None:
        self._run = run
        self._full_names = full_names
        self._on_demand = list(on_demand)
        self._metadata = metadata

    @property
    def full_feature_names(self) -> bool:
        return self._full_names

    @property
    def on_demand_feature_views(self) -> list[Any]:
        return self._on_demand

    @property
    def metadata(self) -> Any:
        return self._metadata

    def _to_arrow_internal(self, timeout: int | None = None) -> pa.Table:
        return self._run()

    def _to_df_internal(self, timeout: int | None = None) -> Any:
        return self._run().to_pandas()


def _join_view(transaction: SqlTransaction, entities: pa.Table, time: str, view: Any, features: list[str]) -> pa.Table:
    """Returns the features that each entity row had at its time, in the same order. The node runs an ASOF JOIN."""
    source = view.batch_source
    stored = {feature: column for column, feature in source.field_mapping.items()}

    def column(name: str) -> str:
        return identifier(stored.get(name, name))

    keys = [each.name for each in view.entity_columns if each.name != "__dummy_id"]
    own = [f"{column(key)} AS key_{number}" for number, key in enumerate(keys)]
    own += [f"{column(source.timestamp_field)}::TIMESTAMPTZ AS moment"]
    own += [f"{column(feature)} AS feature_{number}" for number, feature in enumerate(features)]
    unique = ", ".join([*(f"key_{number}" for number in range(len(keys))), "moment"])
    created = f", {column(source.created_timestamp_column)} DESC NULLS LAST" if source.created_timestamp_column else ""
    history = f"""SELECT DISTINCT ON ({unique}) {", ".join(own)} FROM {source.get_table_query_string()} AS source
        WHERE {column(source.timestamp_field)} IS NOT NULL ORDER BY {unique}{created}""".replace("%", "%%")
    given = [entities[view.projection.join_key_map.get(key, key)] for key in keys]
    if others := [each.type for each in given if not any(is_key(each.type) for is_key in _KEY_TYPES)]:
        raise UsageError(f"the join keys of {view.name!r} must be integers or strings, not {others[0]}")
    types = ["BIGINT" if pa.types.is_integer(each.type) else "VARCHAR" for each in given]
    wanted = "".join(f", unnest(%s::{kind}[]) AS key_{number}" for number, kind in enumerate(types))
    equal = "".join(f"wanted.key_{number} = history.key_{number}::{kind} AND " for number, kind in enumerate(types))
    fresh = (
        f"epoch_us(wanted.moment) - epoch_us(history.moment) <= {view.ttl.total_seconds() * 1e6:.0f}"
        if view.ttl
        else ""
    )
    values = ", ".join(f"CASE WHEN {fresh or 'true'} THEN feature_{n} END AS feature_{n}" for n in range(len(features)))
    query = f"""SELECT {values}
        FROM (SELECT unnest(range(%s)) AS place, unnest(%s::TIMESTAMPTZ[]) AS moment{wanted}) AS wanted
        ASOF LEFT JOIN ({history}) AS history ON {equal}wanted.moment >= history.moment ORDER BY wanted.place"""
    parts = []
    for start in range(0, max(1, len(entities)), _ENTITY_ROWS):
        times, *lists = (each.slice(start, _ENTITY_ROWS) for each in (_instants(entities[time]), *given))
        parameters = [len(times), times.to_pylist(), *(each.to_pylist() for each in lists)]
        parts.append(transaction.query_sql(query, parameters).to_arrow())
    return pa.concat_tables(parts)


def _instants(column: pa.ChunkedArray) -> pa.ChunkedArray:
    if not pa.types.is_timestamp(column.type) or column.null_count:
        raise UsageError("the event timestamps of the entity rows must be timestamps, and not NULL")
    return column.cast(pa.timestamp("us", "UTC"), safe=False)


class DLogOfflineStore(OfflineStore):
    """Reads the history of features from a `DLogSource`. One retrieval reads all its views from one snapshot."""

    @staticmethod
    def get_historical_features(
        config: RepoConfig,
        feature_views: list[Any],
        feature_refs: list[str],
        entity_df: Any,
        registry: Any,
        project: str,
        full_feature_names: bool = False,
    ) -> RetrievalJob:
        if not isinstance(entity_df, pandas.DataFrame | str):
            raise UsageError("pass the entity rows as entity_df: a DataFrame or a SQL query")
        on_demand = OnDemandFeatureView.get_requested_odfvs(feature_refs, project, registry)
        requested, _ = _get_requested_feature_views_to_features_dict(feature_refs, feature_views, on_demand)

        def run() -> pa.Table:
            with _client(config.offline_store).sql_transaction() as transaction:
                transaction.execute("SET TRANSACTION READ ONLY")
                frame = (
                    transaction.query_sql(entity_df).to_arrow().to_pandas() if isinstance(entity_df, str) else entity_df
                )
                time = offline_utils.infer_event_timestamp_from_entity_df(dict(frame.dtypes))
                result = entities = pa.Table.from_pandas(frame, preserve_index=False).replace_schema_metadata()
                for view, features in requested.items():
                    if missing := offline_utils.get_expected_join_keys(project, [view], registry) - {
                        *frame,
                        "__dummy_id",
                    }:
                        raise UsageError(f"the entity rows lack the join keys {sorted(missing)} of {view.name!r}")
                    prefix = f"{view.projection.name_to_use()}__" if full_feature_names else ""
                    joined = _join_view(transaction, entities, time, view, features)
                    for feature, values in zip(features, joined.columns, strict=True):
                        result = result.append_column(prefix + feature, values)
            return result

        return _Job(run, full_feature_names, on_demand, RetrievalMetadata(features=feature_refs, keys=[]))

    @staticmethod
    def pull_latest_from_table_or_query(
        config: RepoConfig,
        data_source: DLogSource,
        join_key_columns: list[str],
        feature_name_columns: list[str],
        timestamp_field: str,
        created_timestamp_column: str | None,
        start_date: datetime,
        end_date: datetime,
    ) -> RetrievalJob:
        times = [timestamp_field, *filter(None, [created_timestamp_column])]
        keys = [identifier(key) for key in join_key_columns]
        rows = _select(
            data_source, [*join_key_columns, *feature_name_columns, *times], timestamp_field, start_date, end_date
        )
        order = ", ".join([*keys, *(f"{identifier(time)} DESC NULLS LAST" for time in times)])
        if keys:
            return _query(config, f"SELECT DISTINCT ON ({', '.join(keys)}) * FROM ({rows}) AS history ORDER BY {order}")
        return _query(config, f"SELECT *, '' AS __dummy_id FROM ({rows}) AS history ORDER BY {order} LIMIT 1")

    @staticmethod
    def pull_all_from_table_or_query(
        config: RepoConfig,
        data_source: DLogSource,
        join_key_columns: list[str],
        feature_name_columns: list[str],
        timestamp_field: str,
        created_timestamp_column: str | None = None,
        start_date: datetime | None = None,
        end_date: datetime | None = None,
    ) -> RetrievalJob:
        columns = [*join_key_columns, *feature_name_columns, timestamp_field, *filter(None, [created_timestamp_column])]
        return _query(config, _select(data_source, columns, timestamp_field, start_date, end_date))


def _select(source: DLogSource, columns: list[str], time: str, start: datetime | None, end: datetime | None) -> str:
    bounds = [f"{identifier(time)} {sign} {literal(_utc(at))}" for sign, at in ((">=", start), ("<=", end)) if at]
    names = ", ".join(map(identifier, dict.fromkeys(columns)))
    return f"SELECT {names} FROM {source.get_table_query_string()} AS source WHERE {' AND '.join(bounds) or 'true'}"


def _query(config: RepoConfig, query: str) -> RetrievalJob:
    return _Job(lambda: _client(config.offline_store).query_sql(query).to_arrow())
