"""`dlog produce` and `dlog consume` as a person uses them: groups, several topics, tombstones, typed records."""

import contextlib
import fcntl
import json
import os
import pathlib
import pty
import select
import signal
import subprocess
import termios
import time
from collections.abc import Iterator

import pytest
from node import BINARY, Node
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory) -> Iterator[Node]:
    with Node(tmp_path_factory.mktemp("records") / "node", {"group-initial-rebalance-delay-ms": "0"}) as node:
        yield node


def run(node: Node, *words: str, lines: str = "") -> subprocess.CompletedProcess:
    environment = {**os.environ, "DLOG_BOOTSTRAP": node.bootstrap}
    return subprocess.run(
        [str(BINARY), *words], input=lines, text=True, capture_output=True, env=environment, timeout=PATIENCE_S
    )


def dlog(node: Node, *words: str, lines: str = "") -> str:
    ran = run(node, *words, lines=lines)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


class Member:
    """`dlog consume --group` that goes on until it is told to stop."""

    def __init__(self, node: Node, folder: pathlib.Path, *words: str):
        self.printed = folder / f"{id(self)}.txt"
        command = [str(BINARY), "consume", "--bootstrap", node.bootstrap, "--follow", *words]
        with self.printed.open("w") as output:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.PIPE)

    @property
    def lines(self) -> list[str]:
        return self.printed.read_text().splitlines()

    def stop(self, by: int = signal.SIGINT) -> None:
        self.process.send_signal(by)
        _, errors = self.process.communicate(timeout=PATIENCE_S)
        assert (self.process.returncode, errors) == (0, b"")


@contextlib.contextmanager
def member(node: Node, folder: pathlib.Path, *words: str) -> Iterator[Member]:
    running = Member(node, folder, *words)
    try:
        yield running
    finally:
        running.process.kill()
        running.process.wait()


def shares(node: Node, group: str) -> list[int]:
    """How many partitions each member has."""
    ran = run(node, "group", "describe", group, "--json")
    if ran.returncode:
        return []
    described = json.loads(ran.stdout)[0]
    readers = [one["member"] for one in described["partitions"]]
    return [readers.count(one["id"]) for one in described["members"]]


def committed(node: Node, group: str) -> list[int]:
    return [one["committed"] for one in json.loads(dlog(node, "group", "describe", group, "--json"))[0]["partitions"]]


def test_members_share_the_partitions_and_one_that_stops_leaves_its_own_to_the_others(node, tmp_path):
    dlog(node, "topic", "create", "shared", "--partitions", "2")

    def write(value: str) -> None:
        for partition in ("0", "1"):
            dlog(node, "produce", "shared", "--partition", partition, lines=f"{value}{partition}\n")

    write("a")
    options = ("shared", "--group", "team")
    with member(node, tmp_path, *options) as first, member(node, tmp_path, *options) as second:
        eventually(lambda: shares(node, "team"), equals=[1, 1])
        write("b")
        eventually(lambda: len(first.lines) + len(second.lines), equals=4)
        assert sorted(first.lines + second.lines) == ["a0", "a1", "b0", "b1"]
        assert len(set(first.lines) & {"b0", "b1"}) == 1, "each has one of the partitions"
        first.stop()
        assert shares(node, "team") == [1] or shares(node, "team") == [2], "it has left at once"
        write("c")
        eventually(lambda: {"c0", "c1"} <= set(second.lines))
        second.stop(signal.SIGTERM)
    assert committed(node, "team") == [3, 3]
    write("d")
    assert sorted(dlog(node, "consume", *options).split()) == ["d0", "d1"]
    assert dlog(node, "consume", *options) == ""


def test_a_group_goes_on_behind_the_last_record_that_was_printed(node):
    dlog(node, "topic", "create", "counted")
    dlog(node, "produce", "counted", lines="1\n2\n3\n4\n5\n")
    options = ("counted", "--group", "counters")
    assert dlog(node, "consume", *options, "--from", "end-4", "--count", "1") == "2\n"
    assert committed(node, "counters") == [2]
    assert dlog(node, "consume", *options, "--from", "end", "--count", "2") == "3\n4\n", "--from is for the first time"
    assert dlog(node, "consume", *options) == "5\n"


def test_a_group_reads_what_a_closed_pipe_did_not_take_again(node):
    dlog(node, "topic", "create", "piped")
    dlog(node, "produce", "piped", lines="x\n" * 200_000)
    command = f"'{BINARY}' consume piped --group pipes | head -n 1"
    environment = {**os.environ, "DLOG_BOOTSTRAP": node.bootstrap}
    piped = subprocess.run(["bash", "-c", command], env=environment, capture_output=True, timeout=PATIENCE_S)
    assert piped.stdout == b"x\n"
    assert committed(node, "pipes")[0] < 200_000


def test_several_topics_are_read_by_name_or_by_a_pattern(node, tmp_path):
    for topic in ("fruit-a", "fruit-b", "other-fruit"):
        dlog(node, "topic", "create", topic)
        dlog(node, "produce", topic, lines=f"of {topic}\n")
    both = ["of fruit-a", "of fruit-b"]
    assert sorted(dlog(node, "consume", "fruit-a", "fruit-b").splitlines()) == both
    assert sorted(dlog(node, "consume", "--pattern", "fruit-.*").splitlines()) == both
    assert sorted(dlog(node, "consume", "--pattern", "fruit-.*", "--group", "eaters").splitlines()) == both
    for words, message in {
        (): "specify either topics or --pattern REGEX",
        ("fruit-a", "--pattern", "fruit-b"): "either topics or --pattern",
        ("--pattern", "fruit-("): "invalid --pattern",
        ("--pattern", "fruit"): 'the pattern "fruit" does not fully match',
        ("fruit-a", "fruit-b", "--partition", "0"): "--partition needs exactly one topic",
        ("fruit-a", "--group", "eaters", "--partition", "0"): "--partition and --group are mutually exclusive",
        ("nothing", "--group", "eaters"): "`dlog topic list` shows the topics",
        ("fruit-a", "--partition", "7", "--timeout-ms", "600000"): "topic fruit-a has no partition 7",
    }.items():
        ran = run(node, "consume", *words)
        assert ran.returncode != 0 and message in ran.stderr, ran.stderr


def test_a_null_marker_writes_and_prints_tombstones(node):
    dlog(node, "topic", "create", "users")
    dlog(node, "topic", "create", "copies")
    with_keys = ("--key-separator", ":", "--null-marker", "NULL")
    dlog(node, "produce", "users", *with_keys, "-H", "h=NULL", lines="ann:x\nann:NULL\nbob:\nNULL:NULLS\n")
    as_json = ("--json",)
    records = [json.loads(line) for line in dlog(node, "consume", "users", *as_json).splitlines()]
    expected = [("ann", "x"), ("ann", None), ("bob", ""), (None, "NULLS")]
    assert [(one["key"], one["value"]) for one in records] == expected
    assert records[0]["headers"] == [{"name": "h", "value": None}]
    printed = dlog(node, "consume", "users", "--format", "%k:%v\\n", "--null-marker", "NULL")
    dlog(node, "produce", "copies", *with_keys, lines=printed)
    copies = [json.loads(line) for line in dlog(node, "consume", "copies", *as_json).splitlines()]
    assert [(one["key"], one["value"]) for one in copies] == expected


def test_no_progress_line_overwrites_what_is_typed(node):
    dlog(node, "topic", "create", "typed")
    ours, theirs = pty.openpty()
    modes = termios.tcgetattr(theirs)
    modes[3] &= ~termios.ECHO
    termios.tcsetattr(theirs, termios.TCSANOW, modes)
    process = subprocess.Popen(
        [str(BINARY), "produce", "typed", "--bootstrap", node.bootstrap], stdin=theirs, stdout=theirs, stderr=theirs,
        start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
    )
    try:
        end = time.monotonic() + 0.5  # a progress line is drawn five times a second
        while time.monotonic() < end:
            before = dlog(node, "consume", "typed")
            os.write(ours, b"a line\n")
            eventually(lambda: dlog(node, "consume", "typed") != before)  # noqa: B023
        os.write(ours, b"\x04")
        assert process.wait(PATIENCE_S) == 0
        assert not select.select([ours], [], [], 0)[0], os.read(ours, 4096)
    finally:
        process.kill()
        os.close(ours)
        os.close(theirs)
