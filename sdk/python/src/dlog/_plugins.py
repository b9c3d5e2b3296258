"""Entry points for MLflow. It loads them whenever it is imported, so they import the optional extras only on use."""

from typing import Any


def artifact_repository(artifact_uri: str, **options: Any) -> Any:
    from .tensors.mlflow import Artifacts

    return Artifacts(artifact_uri, **options)


def model_registry(store_uri: str) -> Any:
    from .tensors.mlflow import Registry

    return Registry(store_uri)
