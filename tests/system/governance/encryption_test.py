"""Encryption at rest with keys in files (docs/guides/cluster/encryption-at-rest.md)."""

import base64
import hmac
import itertools
import json
import shutil
import subprocess
import time
import urllib.error
import urllib.request

import pytest
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from dlog_command import dlog, dlog_at
from node import BINARY, Node, NodeCluster, files_below
from other_format import state_of, with_format_1
from protected_nodes import MARKER, files_with_marker, files_without_key_id, new_key
from sql_clients import connect
from tiering import create_tiered, remote_segments, tier_settings, wait_until_remote_only
from waiting import eventually

LINES = "".join(f"{MARKER} {number}\n" for number in range(3000))
STATEMENTS = f"""
    CREATE TABLE keyed (id INT PRIMARY KEY, v TEXT)
    COMMENT ON TABLE keyed IS '{MARKER}'
    INSERT INTO keyed SELECT range, '{MARKER}' FROM range(150000)
    CREATE TABLE events (id INT, v TEXT) WITH (columns = 'always')
    INSERT INTO events SELECT range, '{MARKER}' FROM range(150000)
    CREATE TABLE vectors (id TEXT PRIMARY KEY, e vector(2))
    INSERT INTO vectors SELECT '{MARKER}' || range, ('[' || range || ',1]')::vector FROM range(2000)
    CREATE INDEX ON vectors USING hnsw (e vector_l2_ops)
    CREATE MATERIALIZED VIEW counts AS SELECT v, count(*) AS n FROM events GROUP BY v
    CREATE GRAPH social
    CREATE FACTS kb
    NOTIFY channel, '{MARKER}'
""".strip().splitlines()
RESULTS = {
    "SELECT min(v), sum(id) FROM keyed": (MARKER, sum(range(150000))),
    "SELECT min(v), sum(id) FROM events": (MARKER, sum(range(150000))),
    "SELECT id FROM vectors ORDER BY e <-> '[7,1]' LIMIT 1": (f"{MARKER}7",),
    "SELECT * FROM counts": (MARKER, 150000),
}


def post(node: Node, path: str, body: dict) -> None:
    url = f"http://127.0.0.1:{node.http_port}{path}"
    urllib.request.urlopen(urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"}))


def write_markers(node: Node) -> None:
    create_tiered(node, "tiered")
    dlog(node, "topic", "create", "verified", "--config", "verification=true")
    for topic in ("tiered", "verified"):
        dlog(node, "produce", topic, text=LINES)
    dlog(node, "consume", "verified", "--group", f"group-{MARKER}", "-n", 1)
    with connect(node) as connection:
        for statement in STATEMENTS:
            connection.execute(statement)
    dlog(node, "cypher", "--graph", "social", "-c", f"CREATE (:User {{name: '{MARKER}'}})")
    dlog(node, "sparql", "--facts", "kb", "-c", f"INSERT DATA {{ <ann> <name> '{MARKER}' }}")
    post(node, "/subjects/s/versions", {"schema": json.dumps({"type": "record", "name": MARKER, "fields": []})})
    record = {"timeUnixNano": str(time.time_ns()), "body": {"stringValue": MARKER}}
    post(node, "/v1/logs", {"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]})
    point = {"timeUnixNano": record["timeUnixNano"], "attributes": [{"key": "k", "value": record["body"]}]}
    metric = {"name": "load", "gauge": {"dataPoints": [point | {"asDouble": 1}]}}
    post(node, "/v1/metrics", {"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]})
    times = dict.fromkeys(("startTimeUnixNano", "endTimeUnixNano"), record["timeUnixNano"])
    span = {"traceId": "1" * 32, "spanId": "2" * 16, "name": MARKER} | times
    post(node, "/v1/traces", {"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})
    wait_until_remote_only(node, "tiered")


def check_markers(node: Node) -> None:
    for topic in ("tiered", "verified"):
        assert dlog(node, "consume", topic, "-n", 3000) == LINES
    with connect(node) as connection:
        for query, row in RESULTS.items():
            eventually(lambda: connection.execute(query).fetchone(), query, equals=row)


@pytest.mark.parametrize("is_encrypted", [True, False])
def test_a_marker_is_in_no_file_unless_encryption_is_off(tmp_path, is_encrypted):
    key = {"encryption-key": new_key(tmp_path / "key")} if is_encrypted else {}
    option = [f"--{name}={value}" for name, value in key.items()]
    settings = tier_settings(
        tmp_path / "tier", key | {"sql-columns-cpu-percent": "100", "compression-type": "uncompressed"}
    )
    with Node(tmp_path / "node", settings) as node:
        write_markers(node)
        check_markers(node)
        eventually(lambda: files_below(node.data / "sql-columns", "*.parquet"), "a column file exists")
        dlog(node, "backup", "create", tmp_path / "backup", *option)
        node.kill()
        stores = {path: path.stat().st_ino for path in files_below(node.data / "sql-columns", "*.parquet")}
        node.start()
        check_markers(node)
        assert any(path.exists() and path.stat().st_ino == inode for path, inode in stores.items())
        node.stop()
        # The log may have names, but no values.
        node.log_file.write_text(node.log_file.read_text().replace(f"group-{MARKER}", ""))
        found = files_with_marker(tmp_path)
    if not is_encrypted:
        places = [
            "topics/verified",
            "__cluster_metadata",
            "__consumer_offsets",
            "_schemas",
            "topics/social",
            "topics/kb",
        ]
        for place in [*places, "sql-tables", "sql-columns", "tier/", "backup/"]:
            assert any(place in path for path in found), place
        return
    assert found == []
    assert files_without_key_id(node) == ["lock"]
    dlog_at(None, "log", "check", node.data, *option)
    dlog_at(None, "audit", node.data, "--state", tmp_path / "auditor", *option)
    dlog_at(None, "tier", "verify", tmp_path / "tier", *option)
    with Node(tmp_path / "restored") as restored:
        assert "is encrypted" in dlog(restored, "backup", "restore", tmp_path / "backup", "verified", code=1)
        dlog(restored, "backup", "restore", tmp_path / "backup", "verified", *option)
        assert dlog(restored, "consume", "verified") == LINES


def test_spill_files_have_no_marker(tmp_path):
    with Node(tmp_path, {"sql-memory-bytes": str(64 << 20)}) as node, connect(node) as sql:
        sql.execute(f"CREATE TEMP TABLE t AS SELECT '{MARKER}' || md5(range::text) AS v FROM range(2000000)")
        assert sum(path.stat().st_size for path in files_below(node.data, "*.tmp")) > 10 << 20
        assert files_with_marker(node.data) == []


def first_data_key(directory, master_key_file) -> bytes:
    fields = dict(line.split(" ", 1) for line in files_below(directory, "*.a")[0].read_text().splitlines())
    salt, wrapped = fields["wrapped"].split(".")
    master = hmac.digest(base64.b64decode(master_key_file.read_text()), salt.encode(), "sha256")
    secret = AESGCM(master).decrypt(bytes(12), base64.b64decode(wrapped), None)
    return AESGCM(secret).decrypt(bytes(12), base64.b64decode(fields["sealed"]), None)[12:44]


def test_the_keys_of_a_backup_of_another_format_are_not_rotated(tmp_path):
    saved, key = tmp_path / "saved", ("--encryption-key", new_key(tmp_path / "key"))
    with Node() as node:
        dlog(node, "backup", "create", saved, *key)
    (manifest,) = saved.glob("backups/*.json")
    name, stored = f"object {manifest.relative_to(saved)}", manifest.read_bytes()
    cipher = AESGCM(hmac.digest(first_data_key(saved, tmp_path / "key"), name.encode(), "sha256"))
    nonce, associated = stored[4:16], stored[:4] + bytes(8)
    text = with_format_1(cipher.decrypt(nonce, stored[16:], associated).decode())
    manifest.write_bytes(stored[:16] + cipher.encrypt(nonce, text.encode(), associated))
    before = state_of(saved)
    assert "Move data between formats" in dlog_at(None, "encryption", "rotate", saved, *key, code=1)
    assert state_of(saved) == before


def test_a_segment_decrypts_by_the_documented_format(tmp_path):
    with Node(tmp_path, {"encryption-key": new_key(tmp_path / "key")}) as node:
        dlog(node, "produce", "t", text=LINES)
    data_key = first_data_key(node.data, tmp_path / "key")
    stored, plain = files_below(node.data / "topics/t", "*.log")[0].read_bytes(), b""
    for at in range(0, len(stored), 512):
        counter = stored[at + 4 : at + 16] + (len(plain) // 16).to_bytes(4, "big")
        plain += Cipher(algorithms.AES(data_key), modes.CTR(counter)).decryptor().update(stored[at + 16 : at + 512])
    assert plain.count(MARKER.encode()) == 3000


def test_a_wrong_missing_or_unexpected_key_stops_the_start_and_changes_nothing(tmp_path):
    key = new_key(tmp_path / "key")
    with Node(tmp_path / "encrypted", {"encryption-key": key}) as node, Node(tmp_path / "plain"):
        dlog(node, "produce", "t", text=LINES)
    before = {path: path.read_bytes() for path in files_below(node.data) if path.is_file()}
    for folder, settings, error in (
        ("encrypted", {}, "is encrypted"),
        ("encrypted", {"encryption-key": new_key(tmp_path / "other")}, f"wrong key.*wrapped by {key}"),
        ("encrypted", {"encryption-key": "command:/bin/false"}, "exit status 1"),
        ("encrypted", {"encryption-key": "hunter2"}, "is one of file:PATH"),
        ("new", {"encryption-key": ""}, "empty"),
        ("new", {"encryption-key": f"file:{tmp_path}/new/data/key"}, "outside the data directory"),
        ("plain", {"encryption-key": key}, "cannot be encrypted in place"),
    ):
        with pytest.raises(RuntimeError, match=error):
            Node(tmp_path / folder, settings)
    assert before == {path: path.read_bytes() for path in files_below(node.data) if path.is_file()}
    files_below(node.data, "*.a")[0].write_text("corrupt")
    with Node(tmp_path / "encrypted", {"encryption-key": key}) as node:
        assert dlog(node, "consume", "t") == LINES


def test_a_metric_reports_a_rotation_that_the_node_cannot_unwrap(tmp_path):
    key, other = new_key(tmp_path / "key"), new_key(tmp_path / "other")
    with Node(tmp_path, {"encryption-key": key}) as node:
        for keys, errors in ((f"{other},{key}", 1), (f"{key},{other}", 0)):
            dlog_at(None, "encryption", "rotate", node.data, "--encryption-key", keys)
            eventually(lambda: node.metric("dlog_encryption_key_errors"), equals=errors)
            dlog(node, "produce", "t", text="one\n")
        assert dlog(node, "consume", "t") == "one\none\n"


def test_a_rotation_that_is_killed_at_each_step_loses_nothing(tmp_path):
    key = new_key(tmp_path / "key")
    with Node(tmp_path, {"encryption-key": key}) as node:
        rotate = ["encryption", "rotate", node.data, "--encryption-key", key]
        written, kills = "", 0
        for call in ("pwritev", "rename", "unlink"):
            for count in itertools.count(1):
                new_key(tmp_path / "key")
                trace = ["strace", "-f", "-e", call, "-e", f"inject={call}:signal=KILL:when={count}"]
                code = subprocess.run([*trace, BINARY, *rotate], capture_output=True).returncode
                written += (line := f"{call} {count}\n")
                dlog(node, "produce", "t", text=line)
                node.kill()
                node.start()
                assert dlog(node, "consume", "t") == written
                if code == 0:
                    break
                assert code == -9
                kills += 1
        assert kills >= 6
        newest = json.loads(dlog_at(None, *rotate, "--json"))[-1]["id"]
        node.wait_for_log(newest)
        dlog(node, "produce", "t", text=LINES)
        assert bytes.fromhex(newest)[::-1] in files_below(node.data / "topics/t", "*.log")[-1].read_bytes()
        (tmp_path / "key").write_text((tmp_path / "key").read_text().splitlines()[0])
        node.kill()
        node.start()
        assert dlog(node, "consume", "t") == written + LINES


def test_a_cluster_is_encrypted_by_replacing_one_directory_after_another(tmp_path):
    key = new_key(tmp_path / "key")
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        dlog(cluster, "topic", "create", "t", "--replication-factor", 3)
        dlog(cluster, "produce", "t", text=LINES)
        node = cluster.nodes[3]
        node.stop()
        shutil.rmtree(node.data)
        node.settings["encryption-key"] = key
        node.start()
        segments = lambda: files_below(node.data / "topics/t", "*.log")
        eventually(lambda: sum(path.stat().st_size for path in segments()) > len(LINES), "the replica is rebuilt")
        node.stop()
        assert files_with_marker(node.data) == []
        assert MARKER in dlog_at(None, "log", "dump", *segments(), "--records", "--values", "--encryption-key", key)


def test_iceberg_is_opt_in_and_a_changed_object_is_not_served(tmp_path):
    key, store = new_key(tmp_path / "key"), tmp_path / "tier"
    settings = {"encryption-key": key, "iceberg-commit-interval-ms": "1000", "sql-columns-cpu-percent": "100"}
    with Node(tmp_path / "node", tier_settings(store, settings)) as node:
        create_tiered(node, "t", config={"columns": "always"})
        dlog(node, "produce", "t", text=LINES)
        wait_until_remote_only(node, "t")
        with pytest.raises(urllib.error.HTTPError) as rejected:
            node.console_json("/iceberg/v1/namespaces/public/tables/t")
        assert b"encryption.exclude" in rejected.value.read() and files_below(store, "*.parquet") == []
        node.stop()
        node.settings["encryption-exclude"] = "iceberg"
        node.start()
        published = eventually(lambda: files_below(store, "*.parquet"), "the table is published")
        assert published[0].read_bytes().startswith(b"PAR1")
    assert all("/iceberg/" in path for path in files_with_marker(store))
    segment = remote_segments(store)[0]
    changed = bytearray(segment.read_bytes())
    changed[100] ^= 1
    segment.write_bytes(changed)
    assert "modified" in dlog_at(None, "tier", "verify", store, "--encryption-key", key, code=1)
