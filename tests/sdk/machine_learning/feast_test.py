"""Feast's own client on DLog's stores. Its file-based offline store is the oracle for point-in-time joins."""

from datetime import UTC, datetime, timedelta

import dlog
import numpy as np
import pytest

feast = pytest.importorskip("feast")

import pandas
from dlog.tensors.feast import DLogSource

START = datetime(2024, 3, 1, tzinfo=UTC)
FEATURES = ["stats:rate", "stats:trips"]


def hours(numbers):
    return [START + timedelta(hours=int(number)) for number in numbers]


def open_store(directory, source, **stores):
    directory.mkdir()
    config = feast.RepoConfig(
        project=directory.name, registry=str(directory / "registry.db"), provider="local", repo_path=directory, **stores
    )
    driver = feast.Entity(name="driver", join_keys=["driver"], value_type=feast.ValueType.INT64)
    store = feast.FeatureStore(config=config)
    store.apply([driver, feast.FeatureView(name="stats", entities=[driver], ttl=timedelta(hours=5), source=source)])
    return store


@pytest.fixture
def history(client, name):
    random = np.random.default_rng(0)
    rows = pandas.DataFrame(
        {
            "driver": random.integers(5, size=60),
            "rate%": random.random(60),
            "trips": np.arange(60),
            "seen": hours(random.integers(40, size=60)),
            "created": hours(100 + random.permutation(60)),
        }
    )
    columns = 'driver BIGINT, "rate%" DOUBLE, trips BIGINT, seen TIMESTAMPTZ, created TIMESTAMPTZ'
    client.execute(f"CREATE TABLE {name} ({columns})")
    with client.postgres() as connection, connection.cursor().copy(f"COPY {name} FROM STDIN") as copy:
        for row in rows.itertuples(index=False):
            copy.write_row(row)
    return rows


SOURCE = {"timestamp_field": "seen", "created_timestamp_column": "created", "field_mapping": {"rate%": "rate"}}


@pytest.fixture
def store(node, name, history, tmp_path):
    options = {"address": node.address, "profile": ""}
    return open_store(
        tmp_path / name,
        DLogSource(name="history", table=name, **SOURCE),
        online_store={"type": "dlog.tensors.feast.DLogOnlineStore", **options},
        offline_store={"type": "dlog.tensors.feast.DLogOfflineStore", **options},
    )


def test_point_in_time_joins_equal_those_of_the_file_store(store, history, tmp_path):
    history.to_parquet(tmp_path / "history.parquet")
    oracle = open_store(tmp_path / "oracle", feast.FileSource(path=str(tmp_path / "history.parquet"), **SOURCE))
    entities = pandas.DataFrame({"driver": np.repeat(range(6), 50), "event_timestamp": hours([*range(-2, 48)] * 6)})
    own = store.get_historical_features(entities, FEATURES, full_feature_names=True).to_df()
    expected = oracle.get_historical_features(entities, FEATURES, full_feature_names=True).to_df()
    assert own[list(entities)].values.tolist() == entities.values.tolist()
    # The file store omits some rows that have no features.
    own, expected = (sorted(each[list(own)].dropna().values.tolist()) for each in (own, expected))
    assert own == expected and 100 < len(own) < 250
    with pytest.raises(dlog.UsageError, match="integers or strings"):
        store.get_historical_features(entities.astype({"driver": float}), FEATURES).to_df()
    query = f"SELECT driver, seen AS event_timestamp FROM {store.project} WHERE trips = 59"
    assert store.get_historical_features(query, FEATURES).to_df()["trips"].notna().tolist() == [True]


def test_the_online_store_has_the_newest_values_in_any_order_of_materialization(store, history, client):
    store.materialize(*hours([20, 50]))
    store.materialize(*hours([0, 20]))
    newest = history.sort_values(["seen", "created"]).groupby("driver").last()
    online = store.get_online_features(FEATURES, [{"driver": driver} for driver in range(6)]).to_dict()
    assert online["trips"] == [*newest["trips"], None] and online["rate"] == [*newest["rate%"], None]
    store.teardown()
    assert f"feast.{store.project}.stats" not in client.admin.topics()
