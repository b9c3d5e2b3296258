"""The entry scripts: a second start is quick, help is there, errors are plain."""

import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import time

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))

from node import BINARY, Node, answers, free_port  # noqa: E402
from wire import Batch, Connection  # noqa: E402


def call(*words: str, **more) -> subprocess.CompletedProcess:
    command = [str(ROOT / words[0]), *words[1:]]
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300, **more)


def best_of_five(*words: str) -> float:
    took = []
    for _ in range(5):
        started = time.monotonic()
        assert call(*words).returncode == 0
        took.append(time.monotonic() - started)
    return min(took)


def test_a_second_start_costs_little_more_than_looking_whether_anything_changed():
    assert call("run", "--version").stdout.startswith("dlog ")
    # Asking ninja is 30 ms of the 50 on an idle machine; a set-up that ran again would take seconds.
    assert best_of_five("run", "--version") < 5 * best_of_five("tools/build.sh", "release", "dlog")


def test_a_start_with_nothing_to_do_says_nothing_of_it():
    assert "" in {call("run", "--version").stderr for _ in range(5)}  # a busy machine may take long to look


def test_run_starts_a_node_in_the_given_folder(tmp_path):
    port, http = free_port(), free_port()
    environment = {**os.environ, "DLOG_DATA_DIR": str(tmp_path / "data")}
    command = [str(ROOT / "run"), "--listen", f"127.0.0.1:{port}", "--http", f"127.0.0.1:{http}"]
    process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    try:
        end = time.monotonic() + 20
        while not answers(port) and process.poll() is None and time.monotonic() < end:
            time.sleep(0.02)
        assert answers(port), process.poll()
        process.terminate()
        assert process.wait(20) == 0
    finally:
        process.kill()
    assert (tmp_path / "data").is_dir()


def test_a_node_that_is_told_to_stop_while_it_starts_has_not_failed(tmp_path):
    port = free_port()
    command = [str(BINARY), "serve", "--data-dir", str(tmp_path), "--listen", f"127.0.0.1:{port}", "--http", "off"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        while not answers(port):
            assert process.poll() is None
        process.terminate()
        assert process.wait(20) == 0, process.stderr.read()


@pytest.mark.parametrize("is_ignored", [False, True], ids=["terminal", "nohup"])
def test_a_node_stops_in_order_when_its_terminal_goes_unless_nohup_started_it(tmp_path, is_ignored):
    before = signal.signal(signal.SIGHUP, signal.SIG_IGN if is_ignored else signal.SIG_DFL)
    try:
        node = Node(tmp_path)
    finally:
        signal.signal(signal.SIGHUP, before)
    with node:
        for _ in range(2):  # the shell sends it, and so does the system
            node.process.send_signal(signal.SIGHUP)
        if is_ignored:
            with Connection(node.port) as connection:
                assert connection.create_topic("t") == 0
            node.stop()
        assert node.process.wait(20) == 0
        assert ("signal=SIGHUP" in node.log) != is_ignored
        assert "INFO  stopped\n" in node.log


@pytest.mark.parametrize("is_alone", [True, False], ids=["alone", "without the rest of its cluster"])
def test_a_node_tells_systemd_when_it_has_started_and_when_it_stops(tmp_path, monkeypatch, is_alone):
    name = f"dlog-test-{free_port()}"
    monkeypatch.setenv("NOTIFY_SOCKET", f"@{name}")
    settings = {} if is_alone else {"cluster-nodes": f"1=127.0.0.1:{free_port()},2=127.0.0.1:{free_port()}"}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0{name}")
        manager.settimeout(90)
        with Node(tmp_path, settings, waits=False) as node:
            assert manager.recv(100) == b"READY=1\nSTATUS=" + (b"ready" if is_alone else b"joining the cluster")
            assert node.is_ready() == is_alone
            assert node.stop() == 0
            assert manager.recv(100).startswith(b"STOPPING=1\n")


def test_a_start_takes_less_than_100_ms_to_the_first_acknowledged_record(tmp_path):
    with Node(tmp_path) as node:
        with Connection(node.port) as connection:
            assert connection.create_topic("t") == 0
        best = 1e9
        for _ in range(3):
            node.stop()
            started = time.monotonic()
            node.start()
            with Connection(node.port) as connection:
                assert connection.produce("t", 0, Batch([b"first"]).encode())[0] == 0
            best = min(best, time.monotonic() - started)
    assert best < 0.1, f"{best * 1000:.0f} ms"


def test_dev_explains_itself_and_refuses_what_it_does_not_know():
    assert "./dev sim 42" in call("dev", "help").stdout
    ran = call("dev", "frobnicate")
    assert ran.returncode == 2 and "no command 'frobnicate'" in ran.stderr


def test_dev_goes_on_with_new_seeds_of_the_simulator():
    ran = call("dev", "sim", "--hours", "0.0001", env={**os.environ, "DLOG_SEED": "5000"})
    assert ran.returncode == 0, ran.stdout
    levels = re.findall(r"^level (\w+): (\d+) seeds, 0 failed", ran.stdout, re.MULTILINE)
    assert [name for name, _ in levels] == ["node", "partitions", "brokers", "cluster"]
    assert f"{sum(int(count) for _, count in levels)} new seeds in 1 rounds; 0 times" in ran.stdout


def test_set_up_says_plainly_that_it_needs_root(tmp_path):
    """A package is missing and neither root nor sudo is at hand: the message says what to run."""
    copy = tmp_path / "tools" / "setup"
    copy.mkdir(parents=True)
    shutil.copy(ROOT / "tools/progress.sh", copy.parent)
    script = (ROOT / "tools/setup/setup.sh").read_text().replace("EUID != 0", "1 != 0").replace("v sudo", "v no-sudo")
    (copy / "setup.sh").write_text(script)
    (copy / "apt.txt").write_text("[build]\nno-such-package-dlog\n")
    ran = subprocess.run(["bash", str(copy / "setup.sh"), "build"], capture_output=True, text=True)
    assert ran.returncode == 1
    assert "apt-get install no-such-package-dlog" in ran.stderr


def test_the_suite_lists_its_groups_and_refuses_others():
    suite = [sys.executable, str(ROOT / "tools/suite/suite.py")]
    listed = subprocess.run([*suite, "--list"], capture_output=True, text=True)
    assert listed.returncode == 0 and "clients" in listed.stdout
    assert subprocess.run([*suite, "no-such-group"], capture_output=True).returncode == 2
