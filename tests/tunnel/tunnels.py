"""Nodes with listeners for a tunnel, processes of dlog-tunnel, and the networks between them."""

import contextlib
import functools
import itertools
import os
import pathlib
import re
import select
import socket
import subprocess
import threading

import sdk_builds
from dlog_command import dlog
from networks import ip
from node import BUILD, ROOT, Node, free_port, is_reserved_here, node_environment
from selection import require_installed, require_root
from waiting import PATIENCE_S, eventually

PASSWORD = "a password for tests"
SASL = ["-X", "security.protocol=sasl_plaintext", "-X", "sasl.mechanism=SCRAM-SHA-256", "-X", "sasl.username=ann",
        "-X", f"sasl.password={PASSWORD}"]
ENVIRONMENT = node_environment() | {"DLOG_PASSWORD": PASSWORD, "PGPASSWORD": PASSWORD}
numbers = itertools.count()


@functools.cache
def program() -> pathlib.Path:
    sdk_builds.execute(ROOT / "tunnel/build.sh", BUILD / "tunnel", cwd=ROOT)
    return BUILD / "tunnel/dlog-tunnel"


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


class TunnelNode(Node):
    """Its `bootstrap` is anonymous. The listeners for the tunnel and the administrator demand authentication."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None, **options):
        self.tunnel_port, self.admin_port, self.scheme = free_port(), free_port(), "sasl://"
        self.address = f"10.77.0.{(settings or {}).get('node-id', 1)}"
        super().__init__(folder, settings, **options)

    def command(self) -> list[str]:
        others = f"LOCAL://{self.bootstrap},ADMIN://127.0.0.1:{self.admin_port}"
        self.settings |= {
            "listen": f"{others},TUNNEL://127.0.0.1:{self.tunnel_port}",
            "advertise": f"{others},TUNNEL://{self.address}:9092",
            "listener-security-protocol-map": "LOCAL:PLAINTEXT,ADMIN:SASL_PLAINTEXT,TUNNEL:SASL_PLAINTEXT",
            "postgres": f"{self.scheme}127.0.0.1:{self.postgres_port}",
            "http": f"{self.scheme}127.0.0.1:{self.http_port}",
            "super-users": "User:root",
        }
        return super().command()

    @property
    def owner(self) -> list[str]:
        return ["--bootstrap", f"unix:{self.data}/dlog.sock"]

    @property
    def admin(self) -> list[str]:
        return ["--bootstrap", f"127.0.0.1:{self.admin_port}", "--admin", "root", "--timeout", f"{PATIENCE_S}s"]

    @property
    def targets(self) -> list[str]:
        ports = {"kafka": self.tunnel_port, "postgres": self.postgres_port, "http": self.http_port}
        return [f"--forward={protocol}=127.0.0.1:{port}" for protocol, port in ports.items()]

    def add_users(self) -> None:
        """Local anonymous clients and ann may do everything that ACLs can allow."""
        for user in ("root", "ann"):
            dlog(self, "user", "add", user, "--password-file", write_secret(self.folder / "password", PASSWORD))
        everything = ["--operation", "all", "--cluster", "--topic", "*", "--group", "*", "--transactional-id", "*"]
        dlog(self, "acl", "add", "--allow", "ANONYMOUS", "--host", "127.0.0.1", *everything)
        dlog(self, "acl", "add", "--allow", "ann", *everything)


class Running:
    """A command of dlog-tunnel that has printed `ready`."""

    def __init__(self, folder: pathlib.Path, ready: str, *words: object, within: tuple[str, ...] = ()):
        self.log_file = folder / f"{words[0]}-{next(numbers)}.log"
        with self.log_file.open("wb") as log:
            self.process = subprocess.Popen([*within, program(), *map(str, words)], stdout=log, stderr=log,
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
        self.process.wait()
        if error is not None:
            error.add_note(f"{self.log_file.name}:\n{self.log[-2000:]}")


class Gateway(Running):
    def __init__(self, node: TunnelNode, *words: object, host: str = "127.0.0.1", port: int = 0):
        self.port = port or free_port(beside=(1,))
        super().__init__(node.folder, "listens on UDP", "serve", "--key-file", node.folder / "gateway.key",
                         "--endpoint", f"{host}:{self.port}", "--address", node.address, *words)


class Connected(Running):
    def __init__(self, file: pathlib.Path):
        super().__init__(file.parent, "connected;", "connect", file, "--kafka-port=0", "--postgres-port=0",
                         "--http-port=0", f"--timeout={PATIENCE_S}s")

    def ports(self, protocol: str) -> list[int]:
        return list(map(int, re.findall(rf"^{protocol} +127.0.0.1:(\d+)", self.log, re.MULTILINE)))

    def kcat(self, *words: object, text: str = "") -> str:
        brokers = ",".join(f"127.0.0.1:{port}" for port in self.ports("kafka"))
        return run("kcat", "-b", brokers, "-m", PATIENCE_S, *SASL, *words, text=text)

    def open(self, protocol: str) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.ports(protocol)[0]), PATIENCE_S)

    def get(self, path: str) -> bytes:
        """Returns the response to an anonymous HTTP request, which is empty if the connection is rejected."""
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
