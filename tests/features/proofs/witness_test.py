"""Witnesses outside of the cluster: ours for the logs of records, and a stranger's for the log of checkpoints, which
programs of others read too."""

import contextlib
import pathlib
import shutil
import subprocess

import pytest
from drivers import built_with_go
from node import BINARY, Node, free_port
from proofs_test import done, fetch, key_at, log_url, make_topic, produce, run
from waiting import PATIENCE_S, eventually


class Witness:
    """`dlog witness` with a memory of its own. It can be stopped and started again."""

    def __init__(self, folder: pathlib.Path, log_key: str):
        self.port = free_port()
        self.command = [BINARY, "witness", "--key", log_key, "--listen", f"127.0.0.1:{self.port}", "--name",
                        f"example.org/{folder.name}", "--state", folder]
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(list(map(str, self.command)), stdout=subprocess.PIPE, text=True)
        words = self.process.stdout.readline().split()
        self.key, self.url = words[2], words[-1]

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    @property
    def place(self) -> str:
        return f"{self.key}@{self.url}"


def restart(node: Node, **settings) -> None:
    node.stop()
    node.settings |= {name.replace("_", "-"): str(value) for name, value in settings.items()}
    node.start()


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path / "node") as running:
        make_topic(running, "orders")
        produce(running, "orders", ["first"])
        yield running


def test_no_receipt_without_the_witnesses_that_are_required(node, tmp_path):
    log_key = key_at(log_url(node, "orders"))
    receipt = tmp_path / "receipt"

    def prove(offset: int) -> subprocess.CompletedProcess:
        """A record that no earlier checkpoint has."""
        return run("prove", f"orders:0@{offset}", "--output", receipt, "--bootstrap", node.bootstrap)

    with contextlib.ExitStack() as stack:
        one, two = (Witness(tmp_path / name, log_key) for name in ("one", "two"))
        stack.callback(one.stop)
        stack.callback(two.stop)
        restart(node, proofs_witnesses=f"{one.place},{two.place}", proofs_witnesses_required=1)
        trusted = ("verify", receipt, "--key", log_key, "--key", one.key)

        def have_both_signed() -> bool:
            assert prove(0).returncode == 0
            return run(*trusted, "--key", two.key).returncode == 0

        # Once enough witnesses have signed, a checkpoint waits only 200 ms for the others.
        eventually(have_both_signed, "a receipt has the signatures of both witnesses")

        # One is enough.
        two.stop()
        produce(node, "orders", ["second"])
        assert prove(1).returncode == 0
        done(*trusted)
        one.stop()
        produce(node, "orders", ["third"])
        refused = prove(2)
        assert refused.returncode == 1 and "only 0 of the 1 required" in refused.stderr and one.url in refused.stderr
        one.start()
        assert prove(2).returncode == 0

        # The witness accepts the log's new key by itself, and still does after a restart.
        done("cluster", "rotate-key", "--bootstrap", node.bootstrap)
        assert prove(2).returncode == 0
        done(*trusted)
        one.stop()
        one.start()
        produce(node, "orders", ["fourth"])
        assert prove(3).returncode == 0
        done(*trusted)


def test_a_witness_signs_no_second_history(node, tmp_path):
    log_key = key_at(log_url(node, "orders"))
    witness = Witness(tmp_path / "witness", log_key)
    try:
        restart(node, proofs_witnesses=witness.place, proofs_witnesses_required=1)
        receipt = tmp_path / "receipt"
        prove = ("prove", "orders:0@0", "--output", receipt, "--bootstrap", node.bootstrap)
        done(*prove)
        node.stop()
        shutil.copytree(node.data, tmp_path / "last week")
        node.start()
        produce(node, "orders", ["ann pays bob 10", "ann pays carl 10"])
        done("prove", "orders:0@2", "--bootstrap", node.bootstrap)

        # The log is set back, and goes on otherwise.
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "last week", node.data)
        node.start()
        refused = run(*prove)
        assert refused.returncode == 1 and "has signed 3 records already" in refused.stderr
        produce(node, "orders", ["ann pays bob 99", "ann pays carl 10"])
        assert "returned status 409" in run(*prove).stderr
        produce(node, "orders", ["and more"])
        assert "returned status 422" in run(*prove).stderr
        node.wait_for_log("a different history")
        # The witness has kept the signed checkpoints of both histories.
        evidence = next((tmp_path / "witness").glob("*.conflict")).read_text().split("\n\n")
        assert [part.strip().splitlines()[1] for part in evidence[::2]] == ["3", "3"]
    finally:
        witness.stop()


def others() -> str:
    """The program of tests/features/proofs/tlog, whose parts others have written."""
    return built_with_go("probe-tlog", pathlib.Path(__file__).with_name("tlog"))


def wait_for_size(url: str, size: int) -> None:
    eventually(lambda: int(fetch(url + "/checkpoint").split(b"\n")[1]) >= size, f"{size} checkpoints in the log")


@pytest.mark.full
def test_programs_of_others_verify_the_log_of_checkpoints(node):
    def ask(*words) -> str:
        ran = subprocess.run([others(), *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_S)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    partitions = 300
    done("topic", "create", "many", "--partitions", partitions, "--config", "verification=true", "--bootstrap",
         node.bootstrap)
    signed = {fetch(log_url(node, "many")[:-1] + f"{i}/checkpoint").decode() for i in range(partitions)}
    url = log_url(node, "__checkpoints")
    wait_for_size(url, partitions)
    key = key_at(url)
    ask("check", url, key)
    assert {ask("read", url, key, index) for index in (0, 255, 256, 299)} <= signed

    # A stranger's witness follows it while it grows.
    secret, witness_key = ask("key", "stranger.example/w1").split()
    port = free_port()
    with subprocess.Popen([others(), "witness", f"127.0.0.1:{port}", secret, key], stdout=subprocess.PIPE) as witness:
        try:
            assert witness.stdout.readline() == b"ready\n"
            restart(node, proofs_checkpoints_witnesses=f"{witness_key}@http://127.0.0.1:{port}",
                    proofs_checkpoints_witnesses_required=1, proofs_checkpoints_interval_ms=1)
            size = int(fetch(url + "/checkpoint").split(b"\n")[1])
            for more in (1, 2):
                produce(node, "orders", ["more"])
                fetch(log_url(node, "orders") + "/checkpoint")
                wait_for_size(url, size + more)
                assert b"stranger.example/w1 " in fetch(url + "/checkpoint")
            ask("check", url, key)
        finally:
            witness.kill()
