"""MLflow's own client on DLog's artifact repository and model registry."""

import concurrent.futures

import pytest

mlflow = pytest.importorskip("mlflow")

import dlog.tensors.mlflow


@pytest.fixture
def tracking(client, tmp_path):
    dlog.tensors.mlflow.use(client)
    return mlflow.MlflowClient(f"sqlite:///{tmp_path}/runs.db", registry_uri="dlog:")


def files(directory):
    return {str(file.relative_to(directory)): file.read_bytes() for file in directory.rglob("*") if file.is_file()}


def test_a_directory_of_artifacts_is_one_commit(tracking, client, name, tmp_path):
    (source := tmp_path / "in/sub dir").mkdir(parents=True)
    for file, content in {"zarr.json": b"{}", ".zattrs": b"", "c": b"c", "100%.bin": bytes(range(256)) * 9000}.items():
        (source / file).write_bytes(content)
    run = tracking.create_run(tracking.create_experiment(name, f"dlog:///{name}/runs")).info.run_id
    assert tracking.list_artifacts(run) == []
    tracking.log_artifacts(run, str(source.parent), "model")
    assert client.dataset(name).snapshot().version == 1
    tracking.log_text(run, "hello", "notes.txt")
    listed = [(each.path, each.is_dir, each.file_size) for each in tracking.list_artifacts(run)]
    assert listed == [("model", True, None), ("notes.txt", False, 5)]
    (tmp_path / "out").mkdir()
    tracking.download_artifacts(run, "model", str(tmp_path / "out"))
    assert files(tmp_path / "out/model") == files(source.parent)
    with pytest.raises(mlflow.MlflowException, match="missing"):
        tracking.download_artifacts(run, "missing", str(tmp_path / "out"))
    dlog.tensors.mlflow.Artifacts(f"dlog:///{name}/runs").delete_artifacts(f"{run}/artifacts/model")
    assert [each.path for each in tracking.list_artifacts(run)] == ["notes.txt"]
    with pytest.raises(dlog.UsageError, match="expected dlog:///DATASET"):
        dlog.tensors.mlflow.Artifacts("dlog://elsewhere:9092/d")


def test_models_have_versions_aliases_and_tags(tracking, name):
    tracking.create_registered_model(name, {"team": "vision"})
    with pytest.raises(mlflow.MlflowException, match="already exists"):
        tracking.create_registered_model(name)
    with concurrent.futures.ThreadPoolExecutor(2) as threads:
        created = threads.map(lambda each: tracking.create_model_version(name, f"dlog:///d/{each}"), range(2))
        assert sorted(int(each.version) for each in created) == [1, 2]
    tracking.set_registered_model_alias(name, "champion", "2")
    tracking.set_model_version_tag(name, "2", "accuracy", "high")
    tracking.rename_registered_model(name, renamed := f"{name}_2")
    assert tracking.get_model_version_by_alias(renamed, "champion").tags == {"accuracy": "high"}
    assert [each.name for each in tracking.search_registered_models("tags.team = 'vision'")] == [renamed]
    tracking.delete_model_version(renamed, "1")
    assert [int(each.version) for each in tracking.search_model_versions(f"name = '{renamed}'")] == [2]
    tracking.delete_registered_model(renamed)
    with pytest.raises(mlflow.MlflowException, match="not found"):
        tracking.get_registered_model(renamed)


def test_hostile_names_reach_neither_sql_nor_other_directories(tracking, client, name, tmp_path):
    model = f"{name}'; DROP TABLE registered_models; --\\ %s \""
    tracking.create_registered_model(model, {"key": model})
    assert tracking.get_registered_model(model).tags == {"key": model}
    dataset = client.dataset(name)
    with dataset.commit() as transaction:
        for path in ("r/file", "r/%2E%2E/escaped", "r/..%2Fescaped"):
            dlog.tensors.put_media(transaction, path, b"x", "text/plain")
    table = dataset._manifest.table
    for path in ("r//zarr.json", "r/../zarr.json"):
        client.execute(f"INSERT INTO {table} SELECT %s, 1, entry, false FROM {table} WHERE path = 'zarr.json'", [path])
    (target := tmp_path / "out/inner").mkdir(parents=True)
    dlog.tensors.mlflow.Artifacts(f"dlog:///{name}/r").download_artifacts("", str(target))
    assert files(target.parent) == {"inner/file": b"x"}
