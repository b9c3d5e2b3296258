"""What the tests of all three packages run."""

import contextlib
import pathlib
import subprocess
from collections.abc import Callable

import wasm
from node import BINARY, ROOT, children_of
from waiting import eventually

SANDBOX = 'sandbox="seccomp, Landlock, RLIMIT_DATA"'


def call(*words, text: str = "", **more) -> subprocess.CompletedProcess:
    command = [str(word) for word in words]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=900, **more)


def run(*words, text: str = "", **more) -> str:
    ran = call(*words, text=text, **more)
    assert ran.returncode == 0, f"{words} ended with {ran.returncode}:\n{ran.stdout[-4000:]}{ran.stderr[-4000:]}"
    return ran.stdout


def make_packages(folder: pathlib.Path, *kinds: str, **more) -> pathlib.Path:
    run(ROOT / "tools/setup/tunnel.sh", BINARY.parent)
    run(ROOT / "dev", "package", "--fast", "--from", BINARY.parent, "--to", folder, *kinds, **more)
    return folder


@contextlib.contextmanager
def started(log: pathlib.Path, *words, **more):
    """A process that gets SIGKILL at the end, if it still runs."""
    with log.open("w") as output:
        command = [str(word) for word in words]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, **more)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def wait_for_line(process: subprocess.Popen, log: pathlib.Path, line: str) -> None:
    eventually(lambda: line in log.read_text() or process.poll() is not None, line)
    assert line in log.read_text(), log.read_text()


def descendants(pid: int, name: str) -> list[int]:
    """The processes of this name below `pid`, parents first."""
    found = []
    for child in children_of(pid):
        with contextlib.suppress(OSError):  # It has just ended.
            found += [child] * (pathlib.Path(f"/proc/{child}/comm").read_text() == f"{name}\n")
            found += descendants(child, name)
    return found


def use(dlog: Callable[..., str]) -> None:
    """Writes and reads records, and asks what needs DuckDB's parts for JSON and time zones, and its files."""
    dlog("topic", "create", "orders", "--config", "verification=true")
    dlog("produce", "orders", "--quiet", "--compression", "zstd", text='{"n": 1}\n{"n": 2}\n')
    assert dlog("consume", "orders") == '{"n": 1}\n{"n": 2}\n'
    total = "SELECT sum((_value::JSON->>'n')::INT) AS n FROM orders"
    assert dlog("sql", "--format", "csv", "-c", total) == "n\n3\n"
    tokyo = "SELECT hour(TIMESTAMPTZ '2026-01-01 00:00:00+00' AT TIME ZONE 'Asia/Tokyo') AS h"
    assert dlog("sql", "--format", "csv", "-c", tokyo) == "h\n9\n"
    dlog("sql", "-c", "CREATE TABLE stock (item TEXT PRIMARY KEY, pieces INT); INSERT INTO stock VALUES ('pen', 7)")
    check_data(dlog)


def use_subprocesses(dlog: Callable[..., str], root: pathlib.Path) -> None:
    """Needs the programs beside `dlog`, Wasmtime and tantivy. `root` is the command's root directory."""
    dlog("topic", "create", "narrow")
    dlog("topic", "repartition", "narrow", "wide", "--partitions", "2")  # in dlog-mirror
    assert dlog("sql", "--format", "csv", "-c", "SELECT highlight('a b', 'b') AS h") == "h\na <b>b</b>\n"
    assert "WireGuard configuration" in dlog("tunnel", "add", "--help")
    (root / "id.avsc").write_text('"long"')
    assert "version 1" in dlog("registry", "register", "ids-value", "/id.avsc")
    (root / "same.wasm").write_bytes(wasm.wat('(module (func (export "same") (param i64) (result i64) local.get 0))'))
    dlog("function", "deploy", "/same.wasm", "--sql", "(bigint) RETURNS bigint")
    assert dlog("sql", "--format", "csv", "-c", "SELECT same(7) AS n") == "n\n7\n"


def check_data(dlog: Callable[..., str]) -> None:
    assert dlog("sql", "--format", "csv", "-c", "SELECT item, pieces FROM stock") == "item,pieces\npen,7\n"
