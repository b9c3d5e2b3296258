"""A dlog node as a child process on a free port, with a data folder of its own."""

import contextlib
import fcntl
import functools
import json
import os
import pathlib
import random
import re
import resource
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import time
import urllib.request

from waiting import PATIENCE_S, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("DLOG_BUILD", ROOT / "build")).resolve()
BINARY = BUILD / "release" / "dlog"
FORMAT_VERSION = int(re.search(r"kFormatVersion = (\d+)", (ROOT / "src/core/base/format_version.h").read_text())[1])
CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGILL, signal.SIGBUS, signal.SIGFPE)


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


@functools.cache
def port_locks() -> int:
    """A file in which the lock on byte N reserves port N. The system frees a process's locks when the process ends."""
    name = f"dlog-test-ports-{os.getuid()}"
    return os.open(pathlib.Path(tempfile.gettempdir()) / name, os.O_RDWR | os.O_CREAT, 0o600)


def is_reserved_here(port: int) -> bool:
    """Reserves the port for this process, so that no other test takes it while a node that uses it is stopped."""
    try:
        fcntl.lockf(port_locks(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
        return True
    except OSError:
        return False


given_ports: set[int] = set()


def free_port(beside: tuple[int, ...] = ()) -> int:
    """Below those that the system gives to outgoing connections: one of these might take it before the node does. Those
    that lie so far `beside` it are free too. None is given twice: whoever has it may not listen yet."""
    while True:
        port = random.randrange(10_000, 32_000)
        ports = {port + far for far in (0, *beside)}
        if given_ports.isdisjoint(ports) and all(map(is_reserved_here, ports)) and all(map(is_free, ports)):
            given_ports.update(ports)
            return port


def node_environment() -> dict[str, str]:
    """Returns the environment without DLOG_* variables, which a node would apply as settings or warn about."""
    return {name: value for name, value in os.environ.items() if not name.startswith("DLOG_")}


def files_below(folder: pathlib.Path, pattern: str = "*") -> list[pathlib.Path]:
    """Like `rglob` for files, but does not fail if a running node removes a directory meanwhile."""
    paths = (pathlib.Path(parent, name) for parent, _, names in os.walk(folder) for name in names)
    return [path for path in paths if path.match(pattern)]


def children_of(pid: int) -> list[int]:
    """For a node, these are its SQL engines."""
    found = []
    for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):  # The thread has just ended.
            found += map(int, children.read_text().split())
    return found


def is_column_builder(pid: int) -> bool:
    with contextlib.suppress(OSError):  # The process has just ended.
        return b"is-builder=1" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
    return False


def suspend(pid: int) -> None:
    """Sends SIGSTOP and waits for its effect: the other threads run until the one that gets the signal is scheduled."""

    def states() -> set[str]:
        found = set()
        for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
            with contextlib.suppress(OSError):  # The thread has just ended.
                found.add(stat.read_text().rpartition(")")[2].split()[0])
        return found

    os.kill(pid, signal.SIGSTOP)
    eventually(states, f"all threads of process {pid} are stopped", equals={"T"})


@contextlib.contextmanager
def suspended(*pids: int):
    for pid in pids:
        suspend(pid)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def cpu_s(pid: int) -> float:
    """User and system time of a process and of its children, be they alive or not."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    used = sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    for child in children_of(pid):
        with contextlib.suppress(OSError):
            used += cpu_s(child)
    return used


def process_cpu_s(pid: int) -> float:
    """CPU time of all threads of one process, including ended ones. The clock id is that of clock_getcpuclockid(3)."""
    return time.clock_gettime(~pid << 3 | 2)


def exact_cpu_s(pid: int) -> float:
    """CPU time of a process and all of its descendants, so do not add a node's engines to it.

    Running processes count to the nanosecond, and ended ones in the ticks of 10 ms that `cpu_s` uses for all.
    """
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    used = process_cpu_s(pid) + sum(map(int, fields[13:15])) / os.sysconf("SC_CLK_TCK")
    for child in children_of(pid):
        with contextlib.suppress(OSError):  # The process has just ended.
            used += exact_cpu_s(child)
    return used


def child_cpu_s() -> float:
    """User and system time of all processes that this one has started and that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def answers(port: int, host: str = "127.0.0.1") -> bool:
    try:
        socket.create_connection((host, port), timeout=1).close()
        return True
    except OSError:
        return False


def serves_postgres(port: int, host: str) -> bool:
    """A node binds this port while it starts, but responds to a GSSENCRequest only when it is ready."""
    try:
        with socket.create_connection((host, port), timeout=1) as connection:
            connection.sendall(bytes.fromhex("0000000804d21630"))
            return connection.recv(1) != b""
    except OSError:
        return False


class Node:
    """Started at once; `stop` is SIGTERM, `kill` is SIGKILL, `start` starts it again on the same port and data.

    `within` is a command that runs the node's, where `host` is its address.
    """

    def __init__(
        self,
        folder: pathlib.Path | None = None,
        settings: dict[str, str] | None = None,
        port: int = 0,
        waits: bool = True,
        host: str = "127.0.0.1",
        within: tuple[str, ...] | list[str] = (),
        program: pathlib.Path = BINARY,
    ):
        self.owned = tempfile.TemporaryDirectory(prefix="dlog-test-") if folder is None else None
        self.folder = pathlib.Path(self.owned.name) if self.owned else folder
        self.port = port or free_port()
        self.http_port = free_port()
        self.postgres_port = free_port()
        self.host, self.within, self.program = host, list(within), program
        self.settings = settings or {}
        self.process: subprocess.Popen | None = None
        self.start(PATIENCE_S if waits else 0)

    @property
    def bootstrap(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def data(self) -> pathlib.Path:
        return self.folder / "data"

    @property
    def pid(self) -> int:
        return self.process.pid

    @property
    def engines(self) -> list[int]:
        """The processes that run its SQL."""
        return [pid for pid in children_of(self.pid) if not is_column_builder(pid)]

    @property
    def column_builders(self) -> list[int]:
        return list(filter(is_column_builder, children_of(self.pid)))

    def command(self) -> list[str]:
        flags = {
            "listen": self.bootstrap, "data-dir": str(self.data), "http": f"{self.host}:{self.http_port}",
            "postgres": f"{self.host}:{self.postgres_port}",
            **self.settings,
        }
        # Tests set a limit below the minimum so that little data spills.
        if "sql-memory-bytes" in flags:
            flags.setdefault("sql-memory-overcommit", "true")
        words = [word for key, value in flags.items() for word in (f"--{key}", value)]
        return [*self.within, str(self.program), "serve", *words]

    def start(self, wait_s: float = PATIENCE_S) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        self.data.mkdir(exist_ok=True)
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(
                self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=node_environment()
            )
        if wait_s > 0:
            self.wait_until_ready(wait_s)

    def is_ready(self) -> bool:
        """It serves clients: one of a cluster listens before that."""
        if "cluster-nodes" not in self.settings:
            # PostgreSQL's clients are let in last.
            is_open = "postgres" in self.settings or serves_postgres(self.postgres_port, self.host)
            return is_open and answers(self.port, self.host)
        url, context = f"http://{self.host}:{self.http_port}", None
        if "tls://" in self.settings.get("http", ""):
            url, context = "https://" + self.settings["http"].partition("://")[2], ssl._create_unverified_context()
        try:
            with urllib.request.urlopen(f"{url}/readyz", timeout=5, context=context):
                return True
        except OSError:
            return False

    def wait_until_ready(self, wait_s: float = PATIENCE_S) -> None:
        end = time.monotonic() + wait_s
        while not self.is_ready():
            if self.process.poll() is not None:
                raise RuntimeError(f"the node ended with {self.process.returncode}:\n{self.log[-3000:]}")
            if time.monotonic() > end:
                self.kill()
                raise RuntimeError(f"the node did not listen within {wait_s} s:\n{self.log[-3000:]}")
            time.sleep(0.005)

    @property
    def log_file(self) -> pathlib.Path:
        return self.folder / "node.log"

    @property
    def log(self) -> str:
        return self.log_file.read_text(errors="replace")

    def wait_for_log(self, text: str) -> None:
        """The node writes its log asynchronously, so a line can appear after the response that it explains."""
        eventually(lambda: text in self.log, f"the node logs {text!r}")

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def stop(self, wait_s: float = PATIENCE_S) -> int:
        """A clean stop; the exit code."""
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(wait_s)
            except subprocess.TimeoutExpired:
                self.kill()
                raise RuntimeError(f"the node did not stop within {wait_s} s:\n{self.log[-3000:]}") from None
        return self.process.returncode

    def kill(self) -> None:
        if self.is_running():
            self.process.kill()
            self.process.wait()

    def metric(self, name: str) -> float:
        with urllib.request.urlopen(f"http://{self.host}:{self.http_port}/metrics", timeout=PATIENCE_S) as answer:
            text = answer.read().decode()
        return float(re.search(rf"^{name} (\S+)$", text, re.MULTILINE)[1])

    def console_json(self, path: str = "/v1/cluster") -> dict:
        """Requests a route of the console. The default is the overview."""
        url = f"http://{self.host}:{self.http_port}{path}"
        request = urllib.request.Request(url, headers={"Accept": "application/json"})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            return json.load(response)

    def known_broker_count(self) -> int:
        """Returns the number of brokers in this node's own metadata. A client library might ask another node."""
        # Metadata (API key 3) version 1, with correlation ID 0, an empty client ID and no topics.
        request = struct.pack(">hhihi", 3, 1, 0, 0, 0)
        with socket.create_connection((self.host, self.port), PATIENCE_S) as line, line.makefile("rb") as stream:
            line.sendall(struct.pack(">i", len(request)) + request)
            (size,) = struct.unpack(">i", stream.read(4))
            _correlation_id, count = struct.unpack_from(">ii", stream.read(size))
        return count

    def resident_bytes(self) -> int:
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().split("\n"):
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
        raise RuntimeError("no VmRSS")

    def close(self) -> None:
        """Fails if the node has crashed, which the test itself may have seen only as a timeout, or not at all."""
        self.kill()
        try:
            assert -self.process.returncode not in CRASH_SIGNALS, f"the node crashed:\n{self.log[-3000:]}"
        finally:
            if self.owned:
                self.owned.cleanup()

    def __enter__(self) -> "Node":
        return self

    def __exit__(self, *_) -> None:
        self.close()


def new_secret(folder: pathlib.Path) -> pathlib.Path:
    """A file with a secret for the nodes of a cluster."""
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / f"secret-{random.randrange(1 << 60)}"
    file.touch(0o600)
    file.write_bytes(subprocess.run([BINARY, "cluster", "secret"], check=True, capture_output=True).stdout)
    return file


# With the product's defaults, a node that stalls for 300 ms on a busy machine loses its partitions and regains them
# later. With these settings a failover takes four seconds, and a restarted node does not vote for eight.
STEADY_LEADERS = {"failure-detection-ms": "4000", "auto-leader-rebalance-enable": "false"}


class NodeCluster:
    """Several nodes that form a cluster, in `nodes` by their numbers from 1 on. Their racks are r1, r2, …

    The constructor returns when every node knows all the others. Failover tests and benchmarks pass
    `steady_leaders=False` to get the product's defaults instead of STEADY_LEADERS.
    """

    def __init__(
        self, folder: pathlib.Path, count: int = 3, settings: dict[str, str] | None = None, steady_leaders: bool = True
    ):
        self.folder = folder
        self.settings = (STEADY_LEADERS if steady_leaders else {}) | (settings or {})
        self.addresses = {number: self.peer_address(number) for number in range(1, count + 1)}
        self.nodes = {}
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for number in self.addresses:
                self.start(number, list(self.addresses))
            for node in self.nodes.values():
                node.wait_until_ready()
            for number, node in self.nodes.items():
                eventually(node.known_broker_count, f"node {number} knows all nodes", equals=count)
            on_failure.pop_all()

    def start(self, number: int, known: list[int]) -> None:
        members = ",".join(f"{other}={self.addresses[other]}" for other in known)
        own = {"node-id": str(number), "cluster-nodes": members, "rack": f"r{number}", "cores": "1"}
        place = self.place(number)
        self.nodes[number] = Node(self.folder / str(number), own | self.settings, waits=False, **place)

    def add(self, number: int) -> None:
        """A node that knows only of the first joins the cluster."""
        self.addresses[number] = self.peer_address(number)
        self.start(number, [1, number])
        self.nodes[number].wait_until_ready()

    def peer_address(self, number: int) -> str:
        """Where the node listens for the others."""
        return f"127.0.0.1:{free_port()}"

    def place(self, number: int) -> dict:
        """Where the node runs, as arguments for it."""
        return {}

    @property
    def bootstrap(self) -> str:
        return ",".join(node.bootstrap for node in self.nodes.values())

    def close(self) -> None:
        with contextlib.ExitStack() as closing:
            for node in self.nodes.values():
                closing.callback(node.close)

    def __enter__(self) -> "NodeCluster":
        return self

    def __exit__(self, _type, error: BaseException | None, _traceback) -> None:
        """Adds the state of each node to a failure, because a rare one may not come again."""
        if error is not None:
            for number, node in self.nodes.items():
                state = "has not ended" if node.is_running() else f"has ended with {node.process.returncode}"
                with contextlib.suppress(OSError):  # Some tests remove a node's folder.
                    error.add_note(f"node {number} {state}:\n{node.log[-2000:]}")
        self.close()
