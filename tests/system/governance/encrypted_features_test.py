"""The search for plaintext of encryption_test.py, for features that need their own clients or components."""

import dataclasses

import dlog
import numpy as np
import pytest
import wasm
from dlog.actors import Actor, handler
from federations import Federation
from node import BINARY, Node, files_below
from protected_nodes import MARKER, PASSWORD, AuthenticatingNode, files_with_marker, files_without_key_id, new_key
from selection import require_installed
from sql_clients import connect
from tenant_clients import FAST_ASSIGNMENT, User, dead_letter, new_tenant, value
from waiting import PATIENCE_S, eventually


@dataclasses.dataclass
class Note:
    text: str


class Diary(Actor):
    text: str = ""

    @handler
    def write(self, note: Note) -> str:
        self.text = note.text
        return self.text


@pytest.fixture(params=["encrypted", "plain"])
def settings(request, tmp_path):
    key = {"encryption-key": new_key(tmp_path / "key")} if request.param == "encrypted" else {}
    return key | {"sql-columns-cpu-percent": "100", "compression-type": "uncompressed"}


def check_files(node: Node, *patterns: str) -> None:
    """Stops the node. With a key, all its files must be encrypted. Without, each pattern must match a marked file."""
    assert node.stop() == 0
    key, found = node.settings.get("encryption-key"), files_with_marker(node.data.parent)
    for pattern in patterns:
        matches = {str(path.relative_to(node.data.parent)) for path in node.data.glob(pattern)}
        assert matches and (key or matches.intersection(found)), (pattern, found)
    if key:
        assert found == []
        assert files_without_key_id(node) == ["lock"]


@pytest.mark.full
def test_actors_datasets_functions_and_share_groups_leave_no_plaintext(tmp_path, settings):
    module = tmp_path / "relay.wasm"
    module.write_bytes(wasm.wat(wasm.IDENTITY.removesuffix(")") + f'(data (i32.const 2090000) "{MARKER}"))'))
    with AuthenticatingNode(tmp_path / "node", settings | FAST_ASSIGNMENT) as node:
        root = User(node, "root")
        with dlog.connect(node.bootstrap, user=root.name, password=PASSWORD, timeout=PATIENCE_S) as client:
            with client.host(Diary, "diaries", partitions=1):
                assert client.actor("diaries", "ann").ask(Note(MARKER)) == MARKER
            # Random bytes make the chunk incompressible, and too large to be inline.
            chunk = MARKER.encode() + np.random.default_rng(0).bytes(10_000)
            with client.dataset("scans").commit(MARKER) as transaction:
                transaction.put("a", np.frombuffer(chunk, np.uint8))
            assert client.dataset("scans")["a"][:].tobytes() == chunk
        for topic in ("jobs", "relayed"):
            root.run("topic", "create", topic)
        root.run("function", "deploy", module, "--from", "jobs", "--to", "relayed")
        root.run("produce", "jobs", text=f"{MARKER}\n")
        eventually(lambda: root.run("consume", "relayed"), equals=f"{MARKER}\n")
        assert dead_letter(root, MARKER, "jobs", "dlq.jobs") == f"{MARKER}\n"
        topics = (
            "diaries_state",
            "scans.manifest",
            "scans.chunks",
            "__consumer_offsets",
            "relay.function",
            "relayed",
            "dlq.jobs",
        )
        check_files(node, *(f"topics/{topic}/**/*.log" for topic in topics))


def test_the_sql_caches_of_a_tenant_have_no_plaintext(tmp_path, settings):
    caches = ("sql-engines/acme..*/sql-tables/**/*", "sql-engines/acme..*/sql-columns/**/*.parquet")
    with AuthenticatingNode(tmp_path / "node", settings) as node:
        with new_tenant(node, "acme").connect() as sql:
            sql.execute("CREATE TABLE keyed (id INT PRIMARY KEY, v TEXT)")
            sql.execute("CREATE TABLE events (id INT, v TEXT) WITH (columns = 'always')")
            for table in ("keyed", "events"):
                sql.execute(f"INSERT INTO {table} SELECT range, '{MARKER}' FROM range(150000)")
                assert value(sql, f"SELECT min(v) FROM {table}") == MARKER
            eventually(lambda: files_below(node.data, "*.parquet"), "a column file exists")
        check_files(node, *caches)


def test_a_federated_topic_leaves_no_plaintext(tmp_path, settings):
    with Federation(tmp_path, count=2, place=lambda _: {"settings": settings}) as federation:
        federation[0].write(MARKER)
        assert federation.agreed(1) == [MARKER]
        for firm in federation.firms:
            firm.stop()
            check_files(firm.node, "topics/trades/**/*.log", "topics/trades.journal/**/*.log")


@pytest.mark.full
def test_a_fulltext_index_is_encrypted_and_is_reused_after_a_restart(tmp_path, settings):
    require_installed(BINARY.with_name("libdlog_fulltext.so"))
    query = f"SELECT count(*) FROM notes WHERE matches(body, '{MARKER}')"
    with Node(tmp_path / "node", settings) as node:
        with connect(node) as sql:
            sql.execute("CREATE TABLE notes (body TEXT) WITH (partitions = 1)")
            sql.execute(f"INSERT INTO notes SELECT '{MARKER} ' || range FROM range(2000)")
            sql.execute("CREATE INDEX ON notes USING fulltext (body)")
        (segment,) = eventually(lambda: files_below(node.data, "*.segment"), "the index has a file")
        # The term dictionary is an automaton, so the marker is not literally in it. The trailer has the row count.
        stored = segment.read_bytes()
        assert (stored[-32:-24] == (2000).to_bytes(8, "little")) == ("encryption-key" not in settings)
        check_files(node, "topics/notes/**/*.log")
        node.start()
        with connect(node) as sql:
            assert value(sql, query) == 2000
        assert segment.read_bytes() == stored
