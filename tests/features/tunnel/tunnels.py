"""Nodes with gateways, processes of dlog-tunnel, and the networks between them."""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import re
import select
import socket
import subprocess
import threading

import sdk_builds
from networks import ip
from node import BINARY, ROOT, Node, NodeCluster, children_of, free_port, is_reserved_here, node_environment
from selection import require_installed, require_root
from waiting import PATIENCE_S, eventually

PASSWORD = "a password for tests"
TOPIC = "_dlog_tunnel"
PEER_PROGRAMS = ROOT / ".cache/wireguard-peers/bin"
ENVIRONMENT = node_environment() | {"DLOG_PASSWORD": PASSWORD}
numbers = itertools.count()


@functools.cache
def program() -> pathlib.Path:
    sdk_builds.execute(ROOT / "tools/setup/tunnel.sh", BINARY.parent, cwd=ROOT)
    return BINARY.with_name("dlog-tunnel")


def run(*words: object, text: str = "", code: int = 0) -> str:
    """Checks the exit code. Returns the standard output, and the standard error too if the command has to fail."""
    ran = subprocess.run(list(map(str, words)), input=text, capture_output=True, text=True, timeout=PATIENCE_S,
                         env=ENVIRONMENT)
    assert ran.returncode == code, ran
    return ran.stdout + (ran.stderr if code else "")


def tunnel(*words: object, code: int = 0) -> str:
    return run(program(), *words, code=code)


def write_secret(file: pathlib.Path, text: str) -> pathlib.Path:
    file.touch(0o600)
    file.write_text(text)
    return file


def psql(host: str, port: int, user: str = "ann") -> list[str]:
    return ["psql", "-XAtqw", "-h", host, "-p", str(port), "-U", user, "dlog"]


class TunnelNode(Node):
    """A node whose gateway has `udp_port` and the next four ports. Unless `waits` is false, the gateway is ready."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None, endpoint_host: str = "127.0.0.1",
                 **options):
        program()
        self.udp_port = free_port(beside=(1, 2, 3, 4))
        own = {"wireguard": f"{endpoint_host}:{self.udp_port}", "cores": "1"}
        super().__init__(folder, own | (settings or {}), **options)

    def is_ready(self) -> bool:
        return super().is_ready() and self.metric("dlog_tunnel_up") == 1

    @property
    def owner(self) -> list[str]:
        return ["--bootstrap", f"unix:{self.data}/dlog.sock", "--timeout-ms", str(PATIENCE_S * 1000)]

    @property
    def gateway_pid(self) -> int:
        return next(pid for pid in children_of(self.pid) if os.path.samefile(f"/proc/{pid}/exe", program()))

    def as_owner(self, *words: object, code: int = 0) -> str:
        return run(self.program, *words, *self.owner, code=code)

    def members(self) -> dict[str, dict]:
        return {each["name"]: each for each in json.loads(self.as_owner("tunnel", "list", "--json"))}

    def add_peer(self, name: str, *words: str, user: str = "ann") -> pathlib.Path:
        self.as_owner("tunnel", "add", name, "--user", user, "--output", self.folder / f"{name}.conf", *words)
        return self.folder / f"{name}.conf"

    def wait_for_metric(self, name: str, **condition) -> float:
        return eventually(lambda: self.metric(f"dlog_tunnel_{name}"), name, interval_s=0.2, **condition)

    def __exit__(self, _type, error, _traceback) -> None:
        if error is not None:
            error.add_note(self.log[-2000:])
        self.close()


class TunnelCluster(NodeCluster):
    def __init__(self, folder: pathlib.Path, endpoint_host: str = "127.0.0.1", **options):
        self.endpoint_host = endpoint_host
        super().__init__(folder, **options)

    def start(self, number: int, known: list[int]) -> None:
        members = ",".join(f"{other}={self.addresses[other]}" for other in known)
        settings = {"node-id": str(number), "cluster-nodes": members} | self.settings
        self.nodes[number] = TunnelNode(self.folder / str(number), settings, self.endpoint_host, waits=False)


class Running:
    """A command that has printed `ready`."""

    def __init__(self, folder: pathlib.Path, ready: str, *words: object):
        self.log_file = folder / f"process-{next(numbers)}.log"
        with self.log_file.open("wb") as log:
            self.process = subprocess.Popen(list(map(str, words)), stdin=subprocess.PIPE, stdout=log, stderr=log,
                                            env=ENVIRONMENT)
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.wait_for_log(ready)
            on_failure.pop_all()

    @property
    def log(self) -> str:
        return self.log_file.read_text()

    def wait_for_log(self, text: str, count: int = 1) -> None:
        eventually(lambda: self.process.poll() is not None or self.log.count(text) >= count, f"it logs {text!r}")
        assert self.log.count(text) >= count, self.log

    def __enter__(self):
        return self

    def __exit__(self, _type, error, _traceback) -> None:
        self.process.kill()
        self.process.communicate()
        if error is not None:
            error.add_note(f"{self.log_file.name}:\n{self.log[-2000:]}")


class Connected(Running):
    def __init__(self, file: pathlib.Path, *words: str, within: tuple[str, ...] = ()):
        super().__init__(file.parent, "connected;", *within, program(), "connect", file, "--kafka-port=0",
                         "--postgres-port=0", "--http-port=0", f"--timeout={PATIENCE_S}s", *words)

    @property
    def bootstrap(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.ports("kafka"))

    def ports(self, protocol: str) -> list[int]:
        return list(map(int, re.findall(rf"^{protocol} +127.0.0.1:(\d+)", self.log, re.MULTILINE)))

    def kcat(self, *words: object, text: str = "") -> str:
        return run("kcat", "-b", self.bootstrap, "-m", PATIENCE_S, *words, text=text)

    def open(self, protocol: str) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.ports(protocol)[0]), PATIENCE_S)

    def get(self, path: str) -> bytes:
        """Returns the response to an HTTP request, which is empty if the connection is rejected."""
        with self.open("http") as line, contextlib.suppress(ConnectionError):
            line.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
            return line.makefile("rb").read()
        return b""


class Relay:
    """Relays the datagrams that `passes` accepts between one client and `target`. `sent` has those of the client."""

    def __init__(self, port: int, target: int):
        self.passes, self.sent, self.is_closed = lambda _datagram: True, [], False
        self.outer, self.inner = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(2))
        self.outer.bind(("127.0.0.1", port))
        self.target = ("127.0.0.1", target)
        self.thread = threading.Thread(target=self.relay)
        self.thread.start()

    def relay(self) -> None:
        client = None
        while not self.is_closed:
            for ready in select.select([self.outer, self.inner], [], [], 0.1)[0]:
                datagram, sender = ready.recvfrom(65536)
                if not self.passes(datagram):
                    continue
                if ready is self.outer:
                    client = sender
                    self.inner.sendto(datagram, self.target)
                    self.sent.append(datagram)
                else:
                    self.outer.sendto(datagram, client)

    def __enter__(self):
        return self

    def __exit__(self, *_) -> None:
        self.is_closed = True
        self.thread.join()
        self.outer.close()
        self.inner.close()


class Networks:
    """Two network namespaces on one bridge with this machine. `hosts` has the machine's address, and then theirs."""

    def __init__(self):
        require_root("create network namespaces")
        require_installed("wg-quick", "wireguard-go")
        tag = next(number for number in range(250) if is_reserved_here(number))
        self.bridge, self.names = f"dlogwg{tag}", {side: f"dlogwg{tag}-{side}" for side in (1, 2)}
        self.hosts = [f"10.79.{tag}.{last}" for last in (254, 1, 2)]
        self.__exit__()
        ip("link", "add", self.bridge, "up", "type", "bridge")
        ip("address", "add", f"{self.hosts[0]}/24", "dev", self.bridge)
        for side, name in self.names.items():
            ip("netns", "add", name)
            ip("link", "add", name, "master", self.bridge, "up", "type", "veth", "peer", "name", "wan", "netns", name)
            ip("-n", name, "address", "add", f"{self.hosts[side]}/24", "dev", "wan")
            for link in ("lo", "wan"):
                ip("-n", name, "link", "set", link, "up")

    def within(self, side: int) -> tuple[str, ...]:
        return ("ip", "netns", "exec", self.names[side])

    def rekey(self, side: int, interface: str) -> None:
        """Makes stock WireGuard start a handshake with its next packet: a change of its key expires its sessions."""
        wg = [*self.within(side), "wg"]
        for key in (run("wg", "genkey"), run(*wg, "show", interface, "private-key")):
            run(*wg, "set", interface, "private-key", "/dev/stdin", text=key)

    def lose_packets(self, side: int, percent: int) -> None:
        """Drops random UDP packets in both directions."""
        require_installed("nft")
        rule = f"meta l4proto udp numgen random mod 100 < {percent} counter drop"
        chains = "".join(f'chain {hook}_loss {{ type filter hook {hook} device "wan" priority 0; {rule}; }}\n'
                         for hook in ("ingress", "egress"))
        run(*self.within(side), "nft", "-f", "-", text=f"table netdev loss {{\n{chains}}}\n")

    def lost_packets(self, side: int) -> list[int]:
        return list(map(int, re.findall(r"packets (\d+)", run(*self.within(side), "nft", "list", "ruleset"))))

    @contextlib.contextmanager
    def stock(self, side: int, file: pathlib.Path):
        """Runs wg-quick, which uses the kernel's WireGuard or else Debian's wireguard-go."""
        # All namespaces share the directory of control sockets, so the interface needs a unique name.
        own = write_secret(file.with_name(f"wg{os.getpid()}-{side}.conf"), file.read_text())
        with file.with_suffix(".log").open("w") as log:
            subprocess.run([*self.within(side), "wg-quick", "up", own], check=True, stdout=log, stderr=log)
            try:
                yield own.stem
            finally:
                subprocess.run([*self.within(side), "wg-quick", "down", own], stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, *_) -> None:
        for name in self.names.values():
            subprocess.run(["ip", "link", "delete", name], capture_output=True)
            subprocess.run(["ip", "netns", "delete", name], capture_output=True)
        subprocess.run(["ip", "link", "delete", self.bridge], capture_output=True)
