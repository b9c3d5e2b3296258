"""Receipts, notarized files and audits of verified topics, and what each of them finds when the log was changed."""

import base64
import itertools
import json
import pathlib
import re
import shutil
import stat
import struct
import subprocess
import time
import urllib.error
import urllib.request

import pytest
from confluent_kafka import Producer
from node import BINARY, Node, NodeCluster, files_below
from waiting import PATIENCE_S, eventually


def run(*words) -> subprocess.CompletedProcess:
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_S)


def done(*words) -> str:
    ran = run(*words)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


def make_topic(node: Node, topic: str, *configs: str) -> None:
    settings = [word for config in ("verification=true", *configs) for word in ("--config", config)]
    done("topic", "create", topic, "--partitions", 1, *settings, "--bootstrap", node.bootstrap)


def produce(node: Node, topic: str, values, **settings) -> None:
    headers = [("trace", b"7f"), ("empty", None)]
    produce_pairs(node.bootstrap, topic, [("ann", value) for value in values], headers, **settings)


def produce_pairs(bootstrap: str, topic: str, pairs, headers, **settings) -> None:
    """Writes records of these keys and values, in a transaction if the settings have a transactional.id."""
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 20, **settings})
    if "transactional.id" in settings:
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
    for key, value in pairs:
        producer.produce(topic, value, key=key, headers=headers)
    if "transactional.id" in settings:
        producer.commit_transaction(PATIENCE_S)
    assert producer.flush(PATIENCE_S) == 0


def log_url(node: Node, topic: str) -> str:
    return f"http://{node.host}:{node.http_port}/v1/proofs/{topic}/0"


def fetch(url: str) -> bytes:
    with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
        return answer.read()


def key_at(url: str) -> str:
    """The key that the log at this URL signs with."""
    return fetch(url + "/key").decode().strip()


def files_with(folder: pathlib.Path, wanted: bytes) -> list[str]:
    """The files below the folder that hold these bytes. A running node may remove one while it is looked for."""

    def holds(file: pathlib.Path) -> bool:
        try:
            return file.is_file() and wanted in file.read_bytes()
        except FileNotFoundError:
            return False

    return [str(file) for file in files_below(folder) if holds(file)]


def key_of(receipt: str) -> str:
    """The log's key, which the receipt's second line holds after a line that names the format."""
    return base64.b64decode(receipt.splitlines()[1].removeprefix("extra ")).split(b"\n")[1].decode()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("proofs")) as running:
        yield running


def test_each_record_has_a_receipt_whichever_way_it_came(node, tmp_path):
    make_topic(node, "orders")
    produce(node, "orders", [f"plain {i}" for i in range(300)])
    for codec in ("lz4", "zstd", "gzip", "snappy"):
        produce(node, "orders", [f"{codec} {i}" for i in range(100)], **{"compression.type": codec})
    produce(node, "orders", ["in a transaction"], **{"transactional.id": "proofs"})
    receipt = tmp_path / "receipt"
    # The last one is the transaction's end marker.
    for offset in (0, 299, 300, 555, 699, 700, 701):
        done("prove", f"orders:0@{offset}", "--output", receipt, "--bootstrap", node.bootstrap)
        assert f"Proven: the record at offset {offset} " in done("verify", receipt)
    key = key_of(receipt.read_text())
    done("verify", receipt, "--key", key)
    other_key = run("verify", receipt, "--key", key[:-4] + "AAAA")
    assert other_key.returncode != 0
    changed = tmp_path / "changed"
    changed.write_text(receipt.read_text().replace("index 701", "index 700"))
    assert run("verify", changed).returncode == 1
    for place, reason in (("0@702", "no record at offset 702 yet"), ("7@0", "there is no orders partition 7")):
        refused = run("prove", f"orders:{place}", "--bootstrap", node.bootstrap)
        assert refused.returncode == 1 and reason in refused.stderr


def test_long_records_have_receipts_and_aborted_ones_none(node, tmp_path):
    make_topic(node, "odd")
    receipt = tmp_path / "receipt"
    produce(node, "odd", ["x" * 900_000])
    done("prove", "odd:0@0", "--output", receipt, "--bootstrap", node.bootstrap)
    done("verify", receipt)
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "odd"})
    producer.init_transactions(PATIENCE_S)
    for ends, reason in ((producer.abort_transaction, "aborted"), (producer.commit_transaction, "still open")):
        producer.begin_transaction()
        producer.produce("odd", "in a transaction")
        producer.flush(PATIENCE_S)
        offset = 1 if reason == "aborted" else 3
        refused = run("prove", f"odd:0@{offset}", "--bootstrap", node.bootstrap)
        assert refused.returncode == 1 and "still open" in refused.stderr
        ends(PATIENCE_S)
        ended = eventually(
            lambda offset=offset: run("prove", f"odd:0@{offset}", "--bootstrap", node.bootstrap),
            "the marker is written",
            until=lambda ran: "still open" not in ran.stderr,
        )
        assert (ended.returncode == 1 and "was aborted" in ended.stderr) == (reason == "aborted")


def test_a_file_is_notarized_and_told_from_another(node, tmp_path):
    contract = tmp_path / "contract.pdf"
    contract.write_bytes(bytes(range(256)) * 5000)
    done("notarize", contract, "--bootstrap", node.bootstrap)
    receipt = tmp_path / "contract.pdf.receipt"
    assert "Proven" in done("verify", receipt, contract)
    contract.write_bytes(contract.read_bytes()[:-1] + b"\0")
    forged = run("verify", receipt, contract)
    assert forged.returncode == 1 and "does not match" in forged.stderr
    again = run("notarize", contract, "--bootstrap", node.bootstrap)
    assert again.returncode == 2 and "already exists" in again.stderr
    before = contract.read_bytes()
    same = run("notarize", contract, "--output", tmp_path / "." / "contract.pdf", "--bootstrap", node.bootstrap)
    assert same.returncode == 2 and "would replace" in same.stderr and contract.read_bytes() == before


def test_only_verified_topics_have_proofs(node):
    done("topic", "create", "plain", "--bootstrap", node.bootstrap)
    refused = run("prove", "plain:0@0", "--bootstrap", node.bootstrap)
    assert refused.returncode == 1 and "verification=true" in refused.stderr
    with pytest.raises(urllib.error.HTTPError, match="404"):
        fetch(log_url(node, "plain") + "/checkpoint")
    later = run("topic", "alter", "plain", "--config", "verification=true", "--bootstrap", node.bootstrap)
    assert later.returncode == 1 and "only be set at topic creation" in later.stderr


def test_tiles_are_served_as_their_specification_has_them(node):
    make_topic(node, "tiles")
    produce(node, "tiles", [str(i) for i in range(600)])
    url = log_url(node, "tiles")
    checkpoint = fetch(url + "/checkpoint").decode().splitlines()
    assert checkpoint[0].endswith("/tiles/0/" + checkpoint[0][-8:]) and checkpoint[1] == "600"
    assert len(fetch(url + "/tile/0/001")) == 256 * 32
    assert len(fetch(url + "/tile/0/002.p/88")) == 88 * 32
    assert len(fetch(url + "/tile/1/000.p/2")) == 2 * 32
    for path in ("/tile/0/002", "/tile/0/x001/000", "/tile/9/000", "/receipt/-1", "/growth/601", "/x"):
        with pytest.raises(urllib.error.HTTPError):
            fetch(url + path)


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def forge(segment: pathlib.Path, old: bytes, new: bytes) -> None:
    """Changes a record so that its batch's checksum is right again."""
    data = bytearray(segment.read_bytes())
    assert old in data, f"{segment} has no {old}"
    at = 0
    while at < len(data):
        end = at + 12 + struct.unpack_from(">i", data, at + 8)[0]
        if old in data[at:end]:
            data[at:end] = data[at:end].replace(old, new)
            struct.pack_into(">I", data, at + 17, crc32c(bytes(data[at + 21 : end])))
        at = end
    segment.write_bytes(data)


def audit(node: Node, topic: str, key: str, state: pathlib.Path) -> tuple[int, dict]:
    ran = run("audit", log_url(node, topic), "--key", key, "--state", state, "--json")
    return ran.returncode, json.loads(ran.stdout)


def test_an_auditor_takes_deletions_for_what_they_are(node, tmp_path):
    make_topic(node, "compact", "cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0.01")
    url = log_url(node, "compact")
    until = time.monotonic() + PATIENCE_S
    for rounds in itertools.count(1):
        produce(node, "compact", [f"value {rounds}"] * 5)  # one key
        report = json.loads(done("audit", url, "--state", tmp_path / str(rounds), "--json"))
        assert report["hashed"] + report["deleted"] == report["records"] == 5 * rounds
        if report["deleted"]:
            break
        assert time.monotonic() < until, "nothing was compacted"
    make_topic(node, "erased")
    produce(node, "erased", [f"value {value}" for value in range(8)])
    done("topic", "erase", "erased", "--before", 4, "--bootstrap", node.bootstrap)
    report = json.loads(done("audit", log_url(node, "erased"), "--state", tmp_path / "erased", "--json"))
    assert (report["hashed"], report["deleted"]) == (4, 4)


def test_an_auditor_finds_what_was_changed_and_what_was_taken_back(tmp_path):
    with Node(tmp_path) as node:
        make_topic(node, "ledger")
        produce(node, "ledger", [f"pay {i:04}" for i in range(300)])
        done("prove", "ledger:0@0", "--output", tmp_path / "receipt", "--bootstrap", node.bootstrap)
        key = key_of((tmp_path / "receipt").read_text())
        state = tmp_path / "audit"
        code, report = audit(node, "ledger", key, state)
        assert code == 0 and report["records"] == report["hashed"] == 300
        node.stop()
        shutil.copytree(node.data, tmp_path / "last week")
        node.start()
        produce(node, "ledger", [f"pay {i:04}" for i in range(300, 500)])
        code, report = audit(node, "ledger", key, state)
        assert code == 0 and report["records_before"] == 300 and report["hashed"] == 200
        assert report["hashed_again"] == 300

        # Somebody rewrites a record, checksum and all.
        node.stop()
        segment = next(node.data.glob("topics/ledger/*/*.log"))
        original = segment.read_bytes()
        forge(segment, b"pay 0007", b"pay 9007")
        node.start()
        shutil.copytree(state, tmp_path / "one who comes back")
        code, report = audit(node, "ledger", key, tmp_path / "one who comes back")
        assert code == 1 and report["is_proven"] and "changed since an earlier audit" in report["reason"]
        code, report = audit(node, "ledger", key, tmp_path / "another auditor")
        assert code == 1 and report["is_proven"] and "not those that were signed" in report["reason"]
        # Even if the tree is made anew of the forged records, whoever knows an earlier root sees it.
        node.stop()
        for file in segment.parent.glob("*.tree"):
            file.unlink()
        node.start()
        produce(node, "ledger", ["one more"])
        code, report = audit(node, "ledger", key, state)
        assert code == 1 and report["is_proven"], report

        # The log is set back to last week.
        node.stop()
        segment.write_bytes(original)
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "last week", node.data)
        node.start()
        code, report = audit(node, "ledger", key, state)
        assert code == 1 and "an earlier audit found" in report["reason"], report
        next(state.glob("*.alarm")).unlink()
        code, report = audit(node, "ledger", key, state)
        assert code == 1 and report["is_proven"] and "shrunk" in report["reason"], report


def test_an_auditor_tells_a_topic_that_was_made_again_from_the_one_before(node, tmp_path):
    make_topic(node, "again")
    produce(node, "again", ["one"])
    audit = ("audit", log_url(node, "again"), "--state", tmp_path / "state")
    done(*audit)
    done("topic", "delete", "again", "--bootstrap", node.bootstrap)
    make_topic(node, "again")
    produce(node, "again", ["two"])
    found = run(*audit)
    assert found.returncode == 1 and "this is another log" in found.stderr, found.stderr


def test_two_logs_are_not_taken_for_one_that_lies(node, tmp_path):
    for topic in ("left", "right"):
        make_topic(node, topic)
    urls = [log_url(node, topic) for topic in ("left", "right")]
    key = key_at(urls[0])
    refused = run("audit", *urls, "--key", key, "--state", tmp_path / "state")
    assert refused.returncode == 2 and "audit each log separately" in refused.stderr
    assert not (tmp_path / "state").exists()


def test_trees_are_made_again_where_their_files_are_lost_or_damaged(tmp_path):
    with Node(tmp_path) as node:
        make_topic(node, "ledger")
        produce(node, "ledger", [f"pay {i:04}" for i in range(1000)])
        url = log_url(node, "ledger")

        def root() -> str:
            done("prove", "ledger:0@999", "--bootstrap", node.bootstrap)
            return fetch(url + "/checkpoint").decode().splitlines()[2]

        before = root()
        for damage in (lambda file: file.unlink(), lambda file: file.write_bytes(file.read_bytes()[:-40])):
            for name in ("edge.tree", "leaves.tree", "nodes-1.tree"):
                node.stop()
                damage(next(node.data.glob(f"topics/ledger/*/{name}")))
                node.start()
                assert root() == before
        node.kill()
        node.start()
        assert root() == before


def test_the_record_of_who_did_what_can_be_proven(node, tmp_path):
    owner = f"unix:{node.data}/dlog.sock"
    everybody = ("--allow", "ANONYMOUS", "-o", "all", "--cluster", "-t", "*", "-g", "*")
    done("acl", "add", *everybody, "--bootstrap", owner)
    make_topic(node, "watched")
    done("prove", "__audit:0@0", "--output", tmp_path / "receipt", "--bootstrap", owner)
    assert "Proven: the record at offset 0 " in done("verify", tmp_path / "receipt")
    assert run("prove", "__audit:0@0", "--bootstrap", node.bootstrap).returncode != 0
    with pytest.raises(urllib.error.HTTPError, match="404"):
        fetch(log_url(node, "__audit") + "/records/0")


def test_all_replicas_have_the_same_tree_and_countersign_it(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        nodes = list(cluster.nodes.values())
        make_topic(nodes[0], "ledger")
        produce(nodes[0], "ledger", [f"pay {i:04}" for i in range(1000)])
        receipt = tmp_path / "receipt"
        prove = ("prove", "ledger:0@999", "--output", receipt, "--bootstrap", cluster.bootstrap)
        done(*prove)
        urls = [log_url(node, "ledger") for node in nodes]
        eventually(
            lambda: {tuple(fetch(url + "/checkpoint").decode().splitlines()[1:3]) for url in urls},
            "the replica that the quorum did not need has the same head",
            until=lambda heads: len(heads) == 1,
            ignoring=urllib.error.HTTPError,
        )
        ran = run("audit", *urls, "--key", key_of(receipt.read_text()), "--state", tmp_path / "audit")
        assert ran.returncode == 0, ran.stderr

        # A quorum has signed it, each node with a key of its own.
        assert re.search(r" with [23] witnesses", done("verify", receipt))
        witnesses = [fetch(url + "/witness").decode().strip() for url in urls]
        assert len(set(witnesses)) == 3
        keys = [word for key in [key_of(receipt.read_text()), *witnesses] for word in ("--key", key)]
        done("verify", receipt, *keys)
        for node in nodes:
            assert stat.S_IMODE((node.data / "witness.key").stat().st_mode) == 0o600

        # One node may be away. Another whose records were changed does not take its place.
        nodes[2].stop()

        def has_two_witnesses() -> bool:
            done(*prove)
            return " with 2 witnesses" in done("verify", receipt, *keys)

        eventually(has_two_witnesses, "the cached checkpoint, which all three may have signed, expires")
        nodes[1].stop()
        time.sleep(0.2)  # The leader reuses a checkpoint for 100 ms, which is longer than a restart takes.
        segment = next(nodes[1].data.glob("topics/ledger/*/*.log"))
        forge(segment, b"pay 0007", b"pay 9007")
        for file in segment.parent.glob("*.tree"):
            file.unlink()
        nodes[1].start()
        refused = run(*prove, "--timeout-ms", 20_000)
        assert refused.returncode == 1 and "only 1 of 3 replicas countersign" in refused.stderr
        # The two that agree still prove, whichever led before.
        nodes[1].stop()
        nodes[2].start()
        assert has_two_witnesses()
