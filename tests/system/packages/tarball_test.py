"""The tarball in a root that has no C library, no shell and no other program."""

import os
import pathlib
import pty
import re
import select
import shutil
import signal
import subprocess

import pytest
from certificates import Authority
from commands import SANDBOX, call, descendants, run, started, use, use_subprocesses, wait_for_line
from node import answers, free_port
from object_servers import gcs_server
from selection import require_root
from waiting import PATIENCE_S, eventually

PLACE = "opt/a folder: with spaces"
PORTS_OF_LOCAL = tuple(kind + node for kind in (0, 100, 300, 552) for node in range(3))
MOUNTS = 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && exec chroot --userspec=1234:1234 "$0" "$@"'


class Root:
    """`dlog` is a link into the unpacked tarball, and runs as a user without a name."""

    def __init__(self, folder: pathlib.Path, tarball: pathlib.Path):
        self.folder = folder
        for name in ("proc", "dev", "etc", "bin", "data", PLACE):
            (folder / name).mkdir(parents=True)
        os.chown(folder / "data", 1234, 1234)
        run("tar", "--extract", "--strip-components=1", "--file", tarball, "--directory", folder / PLACE)
        (folder / "bin/dlog").symlink_to(f"/{PLACE}/bin/dlog")
        # With its own numbers for processes, nothing that a command has started outlives it.
        alone = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
        self.command = [*alone, "sh", "-c", MOUNTS, folder, "/bin/dlog"]
        self.environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}

    def dlog(self, *words, text: str = "") -> str:
        return run(*self.command, *words, text=text, env=self.environment)

    def write(self, name: str, text: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def serve(self, log: pathlib.Path, *words, http: str = "off"):
        more = ["--data-dir", "/data/node", "--http", http, "--postgres", "off", "--cores", "1"]
        return started(log, *self.command, "serve", *more, *words, env=self.environment)


@pytest.fixture
def root(tmp_path, packages):
    require_root("call chroot")
    folder = tmp_path / "empty"
    yield Root(folder, next(packages.glob("*.tar.gz")))
    shutil.rmtree(folder, ignore_errors=True)  # A node that was killed may still be ending.


def test_a_node_has_openssl_3_5_and_a_wireguard_gateway(root, tmp_path):
    log, options = tmp_path / "node.log", ("--proofs-ml-dsa", "true", "--wireguard", f"127.0.0.1:{free_port()}")
    with root.serve(log, "--listen", f"127.0.0.1:{free_port()}", *options) as process:
        wait_for_line(process, log, "the WireGuard gateway is ready")


def test_a_node_serves_records_and_sql_in_an_empty_root(root, tmp_path):
    log, address = tmp_path / "node.log", f"127.0.0.1:{free_port()}"
    root.environment["DLOG_BOOTSTRAP"] = address
    with root.serve(log, "--listen", address, http=f"127.0.0.1:{free_port()}") as process:
        wait_for_line(process, log, " ready ")
        use(root.dlog)
        use_subprocesses(root.dlog, root.folder)
        with gcs_server(tmp_path) as server:
            root.dlog("backup", "create", server.url("backups"))
        assert SANDBOX in log.read_text()
        (node,) = descendants(process.pid, "dlog")
        assert descendants(node, "dlog-engine")
        os.kill(node, signal.SIGTERM)
        assert process.wait(PATIENCE_S) == 0
    assert "WARN" not in log.read_text()


def test_the_libraries_and_settings_of_another_distribution_are_left_alone(root, tmp_path):
    """Its names and its trusted certificates count, wherever it keeps those."""
    for folder in ("lib", "lib64", "usr/lib", "lib/x86_64-linux-gnu"):
        for name in ("libc.so.6", "libssl.so.3", "libstdc++.so.6", "ld-linux-x86-64.so.2"):
            root.write(f"{folder}/{name}", "not for this program")
    root.environment["LD_LIBRARY_PATH"] = "/lib64"
    root.write("etc/nsswitch.conf", "hosts: resolve [UNAVAIL=return] files\n")
    root.write("etc/hosts", "127.0.0.1 localhost\n")
    only_fips = "openssl_conf = all\n[all]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n"
    root.write("usr/lib/ssl/openssl.cnf", only_fips)

    authority = Authority(tmp_path)
    shutil.copy(authority.issue("node", host="DNS:localhost"), root.folder / "data/node.pem")
    os.chown(root.folder / "data/node.pem", 1234, 1234)
    log, port = tmp_path / "node.log", free_port()
    tls = ["--listen", f"tls://127.0.0.1:{port}", "--advertise", "localhost"]
    tls += ["--ssl-keystore-location", "/data/node.pem"]
    ask = ["whoami", "--bootstrap", f"localhost:{port}", "-X", "security.protocol=ssl"]
    with root.serve(log, *tls) as process:
        wait_for_line(process, log, " ready ")
        assert "certificate" in call(*root.command, *ask, env=root.environment).stderr
        root.write("etc/pki/tls/certs/ca-bundle.crt", authority.certificate.read_text())
        assert "User:ANONYMOUS" in root.dlog(*ask)


def test_the_program_starts_itself_for_a_local_cluster(root, tmp_path):
    log, port = tmp_path / "cluster.log", free_port(beside=PORTS_OF_LOCAL)
    command = [*root.command, "cluster", "local", "--port", port, "--data-dir", "/data/cluster"]
    with started(log, *command, env=root.environment) as process:
        wait_for_line(process, log, "3 nodes listening on")
        eventually(lambda: answers(port), "the first node listens")
        status = ["cluster", "status", "--wait", "--bootstrap", f"127.0.0.1:{port}"]
        eventually(lambda: len(re.findall(r"\d +up ", root.dlog(*status))), "all nodes are up", equals=3)
        os.kill(descendants(process.pid, "dlog")[0], signal.SIGTERM)
        process.wait(PATIENCE_S)


def test_the_sql_shell_reads_utf_8_on_a_machine_without_locales(root, tmp_path):
    log, address = tmp_path / "node.log", f"127.0.0.1:{free_port()}"
    environment = root.environment | {"DLOG_BOOTSTRAP": address, "LANG": "de_DE.UTF-8", "TERM": "dumb"}
    terminal, other_end = pty.openpty()

    def read_until(wanted: bytes) -> None:
        shown = b""
        while wanted not in shown:
            assert select.select([terminal], [], [], PATIENCE_S)[0], shown
            shown += os.read(terminal, 4096)

    with root.serve(log, "--listen", address) as process:
        wait_for_line(process, log, " ready ")
        command = [*map(str, root.command), "sql"]
        shell = subprocess.Popen(command, stdin=other_end, stdout=other_end, stderr=other_end, env=environment)
        try:
            read_until(b"> ")
            os.write(terminal, "SELECT upper('käse');\n".encode())
            read_until("KÄSE".encode())
        finally:
            shell.kill()
            shell.wait()
            os.close(terminal)
            os.close(other_end)


def test_a_launcher_that_was_copied_says_what_to_do(root):
    (root.folder / "bin/dlog").unlink()
    shutil.copy(root.folder / PLACE / "bin/dlog", root.folder / "bin/dlog")
    ran = call(*root.command, "--version", env=root.environment)
    assert ran.returncode == 127 and "link to its bin/dlog" in ran.stderr
