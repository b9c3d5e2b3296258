"""A federation of real processes: a node and a `dlog federation run` for each firm."""

import contextlib
import json
import pathlib
import signal
import subprocess
import urllib.request

from dlog_command import dlog, dlog_at
from node import BINARY, ROOT, Node, free_port, node_environment
from telemetry_peers import built
from waiting import PATIENCE_S, eventually

TOPIC = "trades"


def cometbft() -> list[str]:
    """CometBFT 1.0.1. It is built at its first use, which takes some minutes."""
    return built("cometbft", ROOT / "tests/features/federation/cometbft", "github.com/cometbft/cometbft/cmd/cometbft")


def new_key(path: pathlib.Path) -> str:
    """Returns the public key."""
    return dlog_at(None, "federation", "key", path).strip()


class Firm:
    """`place` has the arguments `host` and `within` of its node. `peer_host` is where its member listens."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None, peer_host: str = "127.0.0.1",
                 **place):
        self.folder, self.name = folder, folder.name
        self.node = Node(folder, {"cores": "1"} | (settings or {}), **place)
        self.key_file, self.genesis = folder / "member.key", folder.parent / f"{TOPIC}.genesis"
        self.key = new_key(self.key_file)
        self.address, self.rpc = f"{peer_host}:{free_port()}", f"{self.node.host}:{free_port()}"
        self.process: subprocess.Popen | None = None

    def command(self, *more: object) -> list[str]:
        words = [BINARY, "federation", "run", self.genesis, "--key", self.key_file, "--bootstrap", self.node.bootstrap,
                 "--listen", self.address, "--rpc", self.rpc, *more]
        return [*self.node.within, *map(str, words)]

    def launch(self, *more: object) -> None:
        with (self.folder / "member.log").open("ab") as log:
            self.process = subprocess.Popen(self.command(*more), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=node_environment())

    def start(self, *more: object) -> None:
        self.launch(*more)

        def is_ready() -> object:
            assert self.process.poll() is None, self.log
            return self.status()

        eventually(is_ready, f"the member {self.name} serves its RPC", ignoring=OSError)

    def start_error(self, *more: object) -> str:
        """The output of a member that must exit with an error."""
        ran = subprocess.run(self.command(*more), capture_output=True, text=True, timeout=PATIENCE_S)
        assert ran.returncode in (1, 2), ran
        return ran.stderr

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.process.send_signal(how)
        assert self.process.wait(PATIENCE_S) == (0 if how == signal.SIGTERM else -how), self.log
        self.process = None

    @property
    def log(self) -> str:
        return (self.folder / "member.log").read_text(errors="replace")

    def get(self, path: str) -> dict:
        with urllib.request.urlopen(f"http://{self.rpc}{path}", timeout=PATIENCE_S) as response:
            return json.load(response)

    def status(self) -> dict:
        return self.get("/status")

    def member(self, name: str) -> dict | None:
        return next((one for one in self.status()["members"] if one["name"] == name), None)

    def write(self, *values: str) -> None:
        dlog(self.node, "produce", f"{TOPIC}.out", "--quiet", text="".join(f"{value}\n" for value in values))

    def read(self, topic: str = TOPIC) -> list[str]:
        return dlog(self.node, "consume", topic).splitlines()

    def submit(self, *words: object, code: int = 0) -> str:
        options = ["--account", self.name, "--key", self.key_file, "--rpc", self.rpc, "--timeout-ms", PATIENCE_S * 500]
        return dlog_at(None, "federation", "submit", *words, *options, code=code)

    def sql(self, statement: str) -> list[str]:
        return dlog(self.node, "sql", "--format", "csv", "-c", statement).splitlines()[1:]

    def close(self) -> None:
        with self.node:
            if self.process is not None:
                self.process.send_signal(signal.SIGCONT)
                self.stop()


class Federation(contextlib.ExitStack):
    """The members are named m0, m1 and so on. `settings` are those of the genesis."""

    def __init__(self, folder: pathlib.Path, count: int = 4, settings: dict[str, object] | None = None,
                 has_addresses: bool = True, starts: bool = True, place=lambda number: {}):
        super().__init__()
        self.folder, self.firms = folder, []
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for number in range(count):
                self.add(f"m{number}", **place(number))
            self.genesis = self.firms[0].genesis
            members = [f"--member={firm.name}={firm.key}" + f"@{firm.address}" * has_addresses for firm in self.firms]
            changes = [f"--set={name}={value}" for name, value in (settings or {}).items()]
            said = dlog_at(None, "federation", "init", TOPIC, *members, *changes, "--output", self.genesis)
            self.id = said.split()[-1]
            for firm in self.firms if starts else ():
                firm.start()
            on_failure.pop_all()

    def add(self, name: str, **options) -> Firm:
        """Starts the node of a firm that is no member yet."""
        self.firms.append(Firm(self.folder / name, **options))
        self.callback(self.firms[-1].close)
        return self.firms[-1]

    def __getitem__(self, number: int) -> Firm:
        return self.firms[number]

    def agreed(self, count: int) -> list[str]:
        """Waits until every running firm has that many records, and returns them once they are known to be equal."""
        running = [firm for firm in self.firms if firm.process is not None]
        for firm in running:
            eventually(lambda: firm.status()["end_offset"], f"{firm.name} has {count} records", until=count.__le__)
        records = running[0].read()
        assert len(records) == count and all(firm.read() == records for firm in running[1:])
        return records

    def __exit__(self, kind, error, traceback):
        for firm in self.firms if error is not None else ():
            with contextlib.suppress(OSError):  # It was never started.
                error.add_note(f"{firm.name}:\n{firm.log[-2000:]}")
        return super().__exit__(kind, error, traceback)
