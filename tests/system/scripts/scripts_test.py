"""The entry scripts: a second start is quick, help is there, errors are plain."""

import os
import re
import signal
import socket
import subprocess
import sys

import pytest
from node import BINARY, ROOT, Node, answers, free_port
from waiting import PATIENCE_S, eventually
from wire import Connection


def call(*words: str, **more) -> subprocess.CompletedProcess:
    command = [str(ROOT / words[0]), *words[1:]]
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300, **more)


def test_a_second_start_neither_sets_up_nor_builds():
    def modification_times() -> list[int]:
        assert call("run", "--version").stdout.startswith("dlog ")
        files = [ROOT / ".cache/setup/build", BINARY, BINARY.with_name("dlog-engine"), BINARY.with_name("build.ninja")]
        return [file.stat().st_mtime_ns for file in files]

    assert modification_times() == modification_times()


def test_a_start_with_nothing_to_do_says_nothing_of_it():
    call("run", "--version")
    # On a busy machine a step shows its name and its time. One that has work to do also counts it: "compiling 2 of 3".
    assert re.fullmatch(r"((compiling|waiting for another build)(, \d+ s)?\n)*", call("run", "--version").stderr)


def test_run_starts_a_node_in_the_given_folder(tmp_path):
    port, http = free_port(), free_port()
    environment = {**os.environ, "DLOG_DATA_DIR": str(tmp_path / "data")}
    command = [str(ROOT / "run"), "--listen", f"127.0.0.1:{port}", "--http", f"127.0.0.1:{http}", "--postgres", "off"]
    process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    try:
        eventually(lambda: answers(port) or process.poll() is not None, "the node listens")
        assert answers(port), process.poll()
        process.terminate()
        assert process.wait(PATIENCE_S) == 0
    finally:
        process.kill()
    assert (tmp_path / "data").is_dir()


def test_a_node_that_is_told_to_stop_while_it_starts_has_not_failed(tmp_path):
    port = free_port()
    command = [str(BINARY), "serve", "--data-dir", str(tmp_path), "--listen", f"127.0.0.1:{port}", "--http", "off"]
    command += ["--postgres", "off"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        while not answers(port):
            assert process.poll() is None
        process.terminate()
        assert process.wait(PATIENCE_S) == 0, process.stderr.read()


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
        assert node.process.wait(PATIENCE_S) == 0
        assert ("signal=SIGHUP" in node.log) != is_ignored
        assert "INFO  stopped\n" in node.log


@pytest.mark.parametrize("is_alone", [True, False], ids=["alone", "without the rest of its cluster"])
def test_a_node_tells_systemd_when_it_has_started_and_when_it_stops(tmp_path, monkeypatch, is_alone):
    name = f"dlog-test-{free_port()}"
    monkeypatch.setenv("NOTIFY_SOCKET", f"@{name}")
    settings = {} if is_alone else {"cluster-nodes": f"1=127.0.0.1:{free_port()},2=127.0.0.1:{free_port()}"}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0{name}")
        manager.settimeout(PATIENCE_S)
        with Node(tmp_path, settings, waits=False) as node:
            assert manager.recv(100) == b"READY=1\nSTATUS=" + (b"ready" if is_alone else b"joining the cluster")
            if is_alone:
                # Unlike `is_ready`, this does not give up on a node that stalls for a second.
                with Connection(node.port) as connection:
                    assert connection.create_topic("t") == 0
            else:
                assert not node.is_ready()
            assert node.stop() == 0
            assert manager.recv(100).startswith(b"STOPPING=1\n")


def test_dev_explains_itself_and_refuses_what_it_does_not_know():
    assert "./dev sim 42" in call("dev", "help").stdout
    ran = call("dev", "frobnicate")
    assert ran.returncode == 2 and "unknown command 'frobnicate'" in ran.stderr


@pytest.mark.full
def test_dev_goes_on_with_new_seeds_of_the_simulator():
    ran = call("dev", "sim", "--hours", "0.0001", env={**os.environ, "DLOG_SEED": "5000"})
    assert ran.returncode == 0, ran.stdout
    levels = re.findall(r"^level (\w+): (\d+) seeds, 0 failed", ran.stdout, re.MULTILINE)
    assert [name for name, _ in levels] == ["node", "partitions", "brokers", "sql", "cluster", "tiers", "encrypted"]
    assert f"{sum(int(count) for _, count in levels)} new seeds in 1 rounds; 0 times" in ran.stdout


def test_the_suite_lists_its_groups_and_refuses_others():
    suite = [sys.executable, str(ROOT / "tools/suite/suite.py")]
    listed = subprocess.run([*suite, "--list"], capture_output=True, text=True)
    assert listed.returncode == 0 and "clients" in listed.stdout
    assert subprocess.run([*suite, "no-such-group"], capture_output=True).returncode == 2
