"""Options, file order, environment and fixtures for all end-to-end tests."""

import gc
import os
import pathlib
import shutil
import tempfile
import uuid

import pytest
from brokers import start_broker

# These files start first, so that no worker is left with a long file at the end. Measure with --durations=0.
LONGEST_FILES = [
    "system/kubernetes/operator_test.py",
    "sdk/cpp/cpp_client_test.py",
    "core/kafka/compaction_test.py",
    "system/console/pages_test.py",
    "core/kafka/groups_test.py",
    "sql/transactions/shop_test.py",
    "sql/live/equality_test.py",
    "system/docs/commands_test.py",
    "features/tablefiles/table_file_test.py",
    "system/console/hard_cases_test.py",
    "system/console/telemetry_test.py",
    "system/console/routes_test.py",
    "sql/live/statements_test.py",
    "system/scripts/build_test.py",
    "sql/differential/differential_test.py",
    "system/faults/greedy_test.py",
    "system/faults/kill_test.py",
    "sdk/tensors/datasets_test.py",
    "sdk/tensors/zarr_conformance_test.py",
]

# Once a worker has used gRPC, its fork handlers would also run in the child processes of later tests.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"


def pytest_addoption(parser):
    parser.addoption("--against", choices=["dlog", "kafka"], default="dlog", help="what the fixture `broker` starts")


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Each worker imports every test. Searching those modules for garbage would take a quarter of that time."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def pytest_unconfigure():
    """DuckDB's module aborts the process at exit unless the collector has freed it."""
    gc.unfreeze()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    ranks = {config.rootpath / name: rank for rank, name in enumerate(LONGEST_FILES)}
    items.sort(key=lambda item: ranks.get(item.path, len(ranks)))


@pytest.fixture(scope="module")
def broker(request, tmp_path_factory):
    """One broker for each test file: DLog, or Apache Kafka with --against=kafka."""
    with start_broker(request.config.getoption("--against"), tmp_path_factory.mktemp("broker")) as running:
        yield running


@pytest.fixture
def own_broker(request, tmp_path):
    """A broker that the test may stop and start."""
    with start_broker(request.config.getoption("--against"), tmp_path) as running:
        yield running


@pytest.fixture
def topic():
    """A topic name that no other test uses."""
    return f"t-{uuid.uuid4().hex[:12]}"


@pytest.fixture
def postgres_path():
    """A place for a PostgreSQL server. Root runs it as another user, who cannot enter `tmp_path`."""
    with tempfile.TemporaryDirectory() as directory:
        yield pathlib.Path(directory, "postgresql")


@pytest.fixture(scope="module", autouse=True)
def remove_data_of_passed_file(request, tmp_path_factory):
    """pytest would keep all of `tmp_path_factory` to the end. A fixture of the session must therefore not use that."""
    base, failures = tmp_path_factory.getbasetemp(), request.session.testsfailed
    earlier = set(base.iterdir())
    yield
    if request.session.testsfailed == failures:
        for directory in set(base.iterdir()) - earlier:
            shutil.rmtree(directory, ignore_errors=True)


@pytest.fixture(scope="session", autouse=True)
def hide_dlog_variables():
    """Keeps DLOG_* variables from the programs under test. Test modules must read their own ones at import time.

    DLOG_BUILD stays, because some tests call ./run and ./dev. `node_environment` removes it for nodes.
    """
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith("DLOG_") and name != "DLOG_BUILD":
                patch.delenv(name)
        yield
