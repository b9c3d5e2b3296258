"""One broker for each test file: dlog, or with --against=kafka the real Kafka."""

import uuid

import pytest
from brokers import start_broker


@pytest.fixture(scope="module")
def broker(request, tmp_path_factory):
    with start_broker(request.config.getoption("--against"), tmp_path_factory.mktemp("broker")) as running:
        yield running


@pytest.fixture
def own_broker(request, tmp_path):
    """A broker that the test may stop and start."""
    with start_broker(request.config.getoption("--against"), tmp_path) as running:
        yield running


@pytest.fixture
def topic(request):
    """A topic name that no other test uses."""
    return f"t-{uuid.uuid4().hex[:12]}"
