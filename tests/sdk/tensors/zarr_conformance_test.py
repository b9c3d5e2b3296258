"""zarr's own store tests and state machines. The machines also commit, tag and collect garbage between steps."""

from datetime import timedelta

import pytest
import zarr
from dlog.tensors import Store, digest
from hypothesis import HealthCheck, Phase, settings
from hypothesis.stateful import rule, run_state_machine_as_test
from zarr.core.buffer import cpu
from zarr.testing.stateful import SyncStoreWrapper, ZarrHierarchyStateMachine, ZarrStoreStateMachine
from zarr.testing.store import StoreTests

pytestmark = [
    pytest.mark.filterwarnings("ignore::zarr.errors.UnstableSpecificationWarning"),
    pytest.mark.filterwarnings("ignore:.*is marked with '@pytest.mark.asyncio' but it is not an async"),
]


@pytest.fixture(scope="module")
def empty(client):
    return client.dataset("conformance")


@pytest.mark.asyncio
class TestStore(StoreTests):
    store_cls = Store
    buffer_cls = cpu.Buffer
    # These skip themselves for a store without zarr's optional synchronous methods.
    test_get_sync = test_get_sync_missing = test_set_sync = test_delete_sync = test_delete_sync_missing = None
    test_sync_async_set_get_parity = test_delete_sync_visible_to_async_get = test_get_sync_byte_range_parity = None

    @pytest.fixture(params=["local", pytest.param("shared", marks=pytest.mark.full)])
    def store_kwargs(self, request, empty):
        transaction = empty.commit()
        if request.param == "shared":
            transaction.share()
        return {"view": transaction._draft}

    @pytest.fixture
    def store(self, open_kwargs):
        return zarr.core.sync.sync(Store.open(**open_kwargs))

    @pytest.fixture
    def store_not_open(self, store_kwargs):
        return Store(**store_kwargs)

    async def set(self, store, key, value):
        store._view.write([(key, value.to_bytes())])

    async def get(self, store, key):
        return cpu.Buffer.from_bytes(store._view.read([(key, slice(None))])[0])

    def test_store_repr(self, store):
        assert repr(store) == "<dlog.tensors.Store 'conformance', transaction at 0>"

    def test_store_supports_writes(self, store):
        assert store.supports_writes

    def test_store_supports_listing(self, store):
        assert store.supports_listing


@pytest.mark.parametrize("examples", [3, pytest.param(40, marks=pytest.mark.full)])
@pytest.mark.parametrize(
    ("base", "wrap"),
    [(ZarrHierarchyStateMachine, lambda store: store), (ZarrStoreStateMachine, SyncStoreWrapper)],
    ids=["hierarchy", "store"],
)
def test_a_state_machine_of_zarr_passes_across_commits(dataset, base, wrap, examples):
    tagged = {}

    class Machine(base):
        def __init__(self):
            self.transaction = dataset.commit()
            super().__init__(self.transaction.store)

        @rule()
        def commit(self):
            version = self.transaction.commit()
            if version % 3 == 0:
                tagged[dataset.tag(f"v{version}")] = dataset.snapshot().digest()
            if version % 2 == 0:
                dataset.collect_garbage(timedelta(0))
            self.transaction = dataset.commit()
            self.store = wrap(self.transaction.store)

        def teardown(self):
            self.transaction.commit()

    options = settings(
        max_examples=examples,
        stateful_step_count=20,
        deadline=None,
        database=None,
        derandomize=True,
        suppress_health_check=list(HealthCheck),
        phases=[Phase.generate],
    )
    run_state_machine_as_test(Machine, settings=options)
    dataset.collect_garbage(timedelta(0))
    assert {version: digest(dataset.store(version)) for version in tagged} == tagged
