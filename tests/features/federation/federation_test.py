"""Federated topics with real processes and stock clients."""

import base64
import concurrent.futures
import itertools
import json
import signal
import socket
import ssl
import subprocess
import threading
import urllib.error
import urllib.request

import confluent_kafka
import pytest
from dlog_command import dlog, dlog_at
from federations import TOPIC, Federation, Firm, cometbft, new_key
from node import BINARY, free_port, suspend
from selection import one_by_default, require_installed
from waiting import PATIENCE_S, eventually

QUICK = {"block.idle.ms": 300, "governance.delay.ms": 0, "clock.drift.ms": 2000}


def produce(firm: Firm, stop: threading.Event, **settings: object) -> int:
    """Commits the values NAME/0, NAME/1 and so on in transactions, between aborted ones. Returns their number."""
    producer = confluent_kafka.Producer({"bootstrap.servers": firm.node.bootstrap, "transactional.id": "t", **settings})
    producer.init_transactions(PATIENCE_S)
    for first in itertools.count(0, 50):
        for is_committed in (False, True):
            producer.begin_transaction()
            for number in range(first, first + 50):
                producer.produce(f"{TOPIC}.out", f"{firm.name}/{number}" if is_committed else "aborted")
            producer.flush(PATIENCE_S)
            (producer.commit_transaction if is_committed else producer.abort_transaction)(PATIENCE_S)
        if stop.wait(0.02):
            return first + 50


def verify(federation: Federation, receipt, code: int = 0) -> str:
    return dlog_at(None, "verify", receipt, "--genesis", federation.genesis, code=code)


@pytest.mark.parametrize("consensus", one_by_default("stake", ["tendermint", "pbft", "stake", "work"]))
def test_committed_records_arrive_everywhere_once_and_in_order_while_members_are_killed(tmp_path, consensus):
    settings = QUICK | {"consensus": consensus, "work.difficulty": 20_000, "work.interval.ms": 200}
    with Federation(tmp_path, settings=settings) as federation, concurrent.futures.ThreadPoolExecutor() as pool:
        codecs, stop = ["none", "lz4", "zstd", "gzip"], threading.Event()
        writers = [pool.submit(produce, firm, stop, **{"compression.type": codec})
                   for firm, codec in zip(federation.firms, codecs)]
        try:
            for firm in federation.firms:
                end_offset = firm.status()["end_offset"]
                eventually(lambda: firm.status()["end_offset"] > end_offset)
                firm.stop(signal.SIGKILL)
                firm.start()
        finally:
            stop.set()
        counts = [writer.result() for writer in writers]
        records = federation.agreed(sum(counts))
        for firm, count in zip(federation.firms, counts):
            assert [one for one in records if one.startswith(firm.name)] == [f"{firm.name}/{n}" for n in range(count)]
            assert firm.status()["evidence"] == [] and "journal lacks" not in firm.log
        origins = f"""SELECT count(*) FROM {TOPIC} t JOIN "{TOPIC}.ledger" l
                      ON t._offset >= first_offset AND t._offset < first_offset + records
                      WHERE starts_with(CAST(t._value AS VARCHAR), account)"""
        assert federation[3].sql(origins) == [str(len(records))]
        assert "POLICY_VIOLATION" in dlog(federation[0].node, "produce", TOPIC, text="direct\n", code=1)
        if consensus == "work":
            eventually(lambda: federation[0].status()["difficulty"] != 20_000, "the difficulty is adjusted")


def test_members_are_replaced_by_votes_and_a_receipt_still_verifies_from_the_genesis(tmp_path):
    with Federation(tmp_path, 2, QUICK | {"storage.interval.ms": 1000}) as federation:
        old, founder = federation.firms
        old.write(*(f"{number}" + "x" * 100_000 for number in range(25)))
        federation.agreed(25)
        new = federation.add("new")
        new.genesis = tmp_path / "downloaded.genesis"
        join = ["--seed", founder.address, "--id", federation.id]
        assert "is neither a member's nor an observer's" in new.start_error(*join)
        founder.submit("propose", f"member.new.key={new.key}", "member.m0=", "rule=raw != b'bad'")
        old.submit("vote", 1, "yes")
        eventually(lambda: founder.member("new"))
        old.stop()
        assert f"its federation is {federation.id}" in new.start_error("--seed", founder.address, "--id", "other")
        new.start(*join)
        eventually(lambda: new.status()["state"], equals="voting")
        # Its outbox rejects records until it has noticed that it is a member.
        eventually(lambda: new.write("from the newcomer"), equals=None, ignoring=AssertionError)
        assert federation.agreed(26)[-1] == "from the newcomer"

        receipt = tmp_path / "receipt"
        dlog(new.node, "federation", "prove", f"{TOPIC}@25", "--output", receipt)
        assert "signed by 2 of 2 voting power.\nIts value: from the newcomer" in verify(federation, receipt)
        first, encoded = receipt.read_text().splitlines()
        forged = base64.b64decode(encoded).replace(b"newcomer", b"imposter")
        receipt.write_text(f"{first}\n{base64.b64encode(forged).decode()}\n")
        assert "NOT proven: the record is not in the block" in verify(federation, receipt, code=1)
        assert "no block" in dlog(new.node, "federation", "prove", f"{TOPIC}@26", code=1)

        assert "violates" in dlog(new.node, "produce", f"{TOPIC}.out", text="bad\n", code=1)
        new.stop()
        dlog(new.node, "topic", "alter", f"{TOPIC}.out", "--config", "rule=true")
        new.write("bad", "good")
        new.start(*join)
        assert federation.agreed(27)[-1] == "good" and new.read(f"{TOPIC}.rejected") == ["bad"]

        rewards = f"""SELECT DISTINCT kind, account, sign(amount) FROM "{TOPIC}.ledger"
                      WHERE kind IN ('storage', 'bandwidth') AND account <> 'm0' ORDER BY ALL"""
        expected = ["bandwidth,m1,1", "bandwidth,new,-1", "storage,m1,1", "storage,new,1"]
        eventually(lambda: new.sql(rewards), equals=expected)


def test_a_member_restored_from_a_backup_abstains_and_loses_no_new_record(tmp_path):
    with Federation(tmp_path, settings=QUICK) as federation:
        firm = federation[3]
        firm.write("a")
        federation.agreed(1)
        dlog(firm.node, "backup", "create", tmp_path / "backup")
        firm.write("b", "c")
        federation.agreed(3)
        firm.stop()
        firm.node.stop()
        firm.node.data.rename(tmp_path / "lost")
        firm.node.start()
        dlog(firm.node, "backup", "restore", tmp_path / "backup")
        firm.write("d", "e", "f")
        assert "start with --restored" in firm.start_error()
        firm.start("--restored")
        eventually(lambda: "--outbox-from 3:OFFSET" in " ".join(firm.status()["problems"]))
        assert "abstains" in firm.log and federation.agreed(3) == list("abc")
        firm.stop()
        firm.start("--outbox-from", "3:1")
        assert federation.agreed(6) == list("abcdef")
        eventually(lambda: firm.status()["state"], equals="voting")
        federation[0].stop(signal.SIGKILL)
        firm.write("g")
        assert federation.agreed(7)[-1] == "g" and firm.status()["evidence"] == []
        eventually(lambda: "is `dlog federation run` running" in subprocess.run(
            [BINARY, "federation", "status", TOPIC, "-b", federation[0].node.bootstrap], capture_output=True, text=True
        ).stderr, interval_s=0.5)


def test_a_member_waits_for_its_cluster_and_stops_cleanly_meanwhile(tmp_path):
    with Federation(tmp_path, 1, starts=False) as federation:
        firm = federation[0]
        firm.node.stop()
        firm.launch()
        eventually(lambda: "waiting for the cluster" in firm.log)
        firm.node.start()
        eventually(firm.status, ignoring=OSError)
        firm.stop()
        # The stop finds a request of the recovery in flight.
        suspend(firm.node.pid)
        firm.launch()
        eventually(lambda: socket.create_connection(tuple(firm.address.split(":"))), ignoring=OSError).close()
        firm.stop()
        firm.node.process.send_signal(signal.SIGCONT)


def test_members_find_each_other_in_a_private_dht(tmp_path):
    require_installed(BINARY.with_name("dlog-dht"))
    with Federation(tmp_path, 3, has_addresses=False, starts=False) as federation:
        nodes = [f"127.0.0.1:{free_port()}" for _ in federation.firms]
        for firm, node in zip(federation.firms, nodes):
            firm.start("--dht", node, *(["--dht-node", nodes[0]] if node != nodes[0] else []))
        federation[2].write("found")
        assert federation.agreed(1) == ["found"]


def test_untrusted_peers_and_malformed_requests_are_rejected(tmp_path):
    with Federation(tmp_path, 1) as federation:
        firm = federation[0]
        host, port = firm.address.split(":")
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        # A certificate that names the member's key, but has another.
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={firm.key}",
                        "-keyout", tmp_path / "k.pem", "-out", tmp_path / "c.pem"], check=True, capture_output=True)
        context.load_cert_chain(tmp_path / "c.pem", tmp_path / "k.pem")
        with pytest.raises(ssl.SSLError), context.wrap_socket(socket.create_connection((host, port))) as link:
            link.recv(1)
        for path, body in [("/transaction", b"[" * 200_000), ("/transaction", b'{"federation": 1}'), ("/records", b"")]:
            with pytest.raises(urllib.error.HTTPError, match="40[04]"):
                urllib.request.urlopen(f"http://{firm.rpc}{path}", body)
        assert "must be less than or equal to" in firm.get(f"/commit?height={2**62}")["error"]["data"]
        new_key(tmp_path / "other.key")
        stolen = ["transfer", "m0", 1, "--account", "m0", "--key", tmp_path / "other.key", "--rpc", firm.rpc]
        assert "may not sign" in dlog_at(None, "federation", "submit", *stolen, code=1)
        assert "cannot listen" in firm.start_error()
        firm.write("still running")
        assert federation.agreed(1) == ["still running"]


@pytest.mark.full
def test_the_unmodified_light_client_of_cometbft_follows_a_topic_through_changes_of_stake(tmp_path):
    program = cometbft()
    with Federation(tmp_path, settings=QUICK | {"consensus": "stake"}) as federation:
        primary, witness = federation[0], federation[1]
        federation[2].write("first")
        federation.agreed(1)
        trusted = primary.get("/commit?height=1")["result"]["signed_header"]["commit"]["block_id"]["hash"]
        federation[3].submit("bond", 900)
        federation[2].submit("unbond", 100_000)
        federation[2].write("second")
        federation.agreed(2)
        height = primary.status()["height"] - 1
        for mode in ([], ["--sequential"]):
            address = f"127.0.0.1:{free_port()}"
            words = ["light", federation.id, "-p", f"http://{primary.rpc}", "-w", f"http://{witness.rpc}", *mode,
                     "--height", "1", "--hash", trusted, "--laddr", f"tcp://{address}",
                     "--home-dir", tmp_path / f"light{len(mode)}"]
            with subprocess.Popen([*program, *words, "--home", tmp_path / "home"], stdin=subprocess.DEVNULL) as light:
                try:
                    response = eventually(lambda: urllib.request.urlopen(f"http://{address}/commit?height={height}"),
                                          ignoring=OSError)
                    verified = json.load(response)["result"]["signed_header"]
                finally:
                    light.kill()
            served = primary.get(f"/commit?height={height}")["result"]["signed_header"]
            assert verified["commit"]["block_id"] == served["commit"]["block_id"]
            assert verified["header"]["app_hash"] == served["header"]["app_hash"]
