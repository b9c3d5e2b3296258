"""Ceph's S3 gateway on one monitor and one storage daemon that keeps its objects in memory.

Its programs come with `./dev setup full`. It checks signatures, and the sizes of the parts of an upload.
"""

import hashlib
import os
import pathlib
import subprocess
import sysconfig
import uuid

from node import ROOT, answers, free_port
from selection import require_installed
from waiting import eventually

UNPACKED = ROOT / ".cache" / "unpacked"
ARCHITECTURE = sysconfig.get_config_var("MULTIARCH")
LIBRARIES = UNPACKED / "usr" / "lib" / ARCHITECTURE

CONFIGURATION = """
[global]
fsid = {cluster}
mon host = v2:127.0.0.1:{monitor_port}
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = {folder}
crash dir = {folder}
admin socket =
log file = {folder}/$name.log
mon cluster log file = {folder}/cluster.log
plugin dir = {libraries}/ceph
erasure code dir = {libraries}/ceph/erasure-code
osd class dir = {libraries}/rados-classes
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd crush chooseleaf type = 0
paxos propose interval = 0.05
[mon]
public addr = v2:127.0.0.1:{monitor_port}
mon data = {folder}/monitor
mon data avail crit = 0
[osd]
osd data = {folder}/storage
osd objectstore = memstore
memstore device bytes = 2000000000
[client]
rgw data = {folder}
rgw thread pool size = 8
rgw enable gc threads = false
rgw enable lc threads = false
rgw frontends = beast endpoint=127.0.0.1:{port} ssl_endpoint=127.0.0.1:{tls_port} ssl_certificate={folder}/cert.pem \
ssl_private_key={folder}/key.pem
"""


class Ceph:
    """Serves the bucket `backups` by HTTP at `url` and by HTTPS at `tls_url`. `variables` lead to the first."""

    def __init__(self, folder: pathlib.Path):
        require_installed(UNPACKED / "usr" / "bin" / "radosgw")
        self.folder, self.processes = folder, []
        self.port, tls_port, monitor_port = free_port(), free_port(), free_port()
        self.url, self.tls_url = f"http://127.0.0.1:{self.port}", f"https://localhost:{tls_port}"
        self.certificate = folder / "cert.pem"
        self.variables = {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": "ann", "AWS_SECRET_ACCESS_KEY": "se/cr+et"}
        cluster = uuid.uuid4()
        ports = {"port": self.port, "tls_port": tls_port, "monitor_port": monitor_port}
        text = CONFIGURATION.format(cluster=cluster, folder=folder, libraries=LIBRARIES, **ports)
        (folder / "ceph.conf").write_text(text)
        try:
            self.start_storage(cluster, monitor_port)
            self.start_gateway()
        except BaseException:
            self.close()
            raise

    def start_storage(self, cluster: uuid.UUID, monitor_port: int) -> None:
        self.run("monmaptool", "--create", "--fsid", cluster, "--addv", "a", f"[v2:127.0.0.1:{monitor_port}]", "map")
        self.run("ceph-mon", "--id", "a", "--mkfs", "--monmap", "map")
        self.spawn("ceph-mon", "--id", "a", "-f")
        storage = uuid.uuid4()
        python_path = UNPACKED / "usr" / "lib" / "python3" / "dist-packages"
        # The tool `ceph` needs more packages than this one command is worth.
        script = (
            "import rados, json, sys; cluster = rados.Rados(conffile='ceph.conf'); cluster.connect();"
            f"sys.exit(cluster.mon_command(json.dumps(dict(prefix='osd new', uuid='{storage}')), b'')[0])"
        )
        surroundings = self.surroundings() | {"PYTHONPATH": str(python_path)}
        subprocess.run(["/usr/bin/python3", "-c", script], cwd=self.folder, env=surroundings, check=True, timeout=300)
        (self.folder / "storage").mkdir()
        self.run("ceph-osd", "--id", 0, "--mkfs", "--osd-uuid", storage)
        self.spawn("ceph-osd", "--id", 0, "-f")

    def start_gateway(self) -> None:
        names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
        files = ["-keyout", "key.pem", "-out", self.certificate]
        request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *names, *files]
        subprocess.run(request, cwd=self.folder, check=True, capture_output=True)
        key, secret = self.variables["AWS_ACCESS_KEY_ID"], self.variables["AWS_SECRET_ACCESS_KEY"]
        user = ["--uid", "ann", "--display-name", "ann", "--access-key", key, "--secret", secret]
        self.run("radosgw-admin", "user", "create", *user)
        self.spawn("radosgw", "-f")
        eventually(lambda: answers(self.port), "Ceph's gateway listens", wait_s=300)
        self.request("PUT", "/backups")

    def request(self, method: str, target: str, body: str = "") -> str:
        """Sends a request that curl signs, and returns the body of the answer."""
        user = f"{self.variables['AWS_ACCESS_KEY_ID']}:{self.variables['AWS_SECRET_ACCESS_KEY']}"
        signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", user]
        digest = ["-H", f"x-amz-content-sha256: {hashlib.sha256(body.encode()).hexdigest()}"]
        data = ["--data-binary", body] if body else []
        command = ["curl", "-sS", "--noproxy", "*", "--fail-with-body", "-X", method, *signed, *digest, *data]
        ran = subprocess.run([*command, self.url + target], capture_output=True, text=True, timeout=300)
        assert ran.returncode == 0, ran
        return ran.stdout

    def surroundings(self) -> dict[str, str]:
        folders = [LIBRARIES, LIBRARIES / "ceph", UNPACKED / "lib" / ARCHITECTURE]
        return os.environ | {"LD_LIBRARY_PATH": ":".join(map(str, folders)), "CEPH_CONF": f"{self.folder}/ceph.conf"}

    def spawn(self, name: str, *words) -> subprocess.Popen:
        command = [UNPACKED / "usr" / "bin" / name, *map(str, words)]
        with (self.folder / "output.log").open("ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.processes.append(subprocess.Popen(command, cwd=self.folder, env=self.surroundings(), **streams))
        return self.processes[-1]

    def run(self, name: str, *words) -> None:
        assert self.spawn(name, *words).wait(300) == 0, (self.folder / "output.log").read_text()[-3000:]

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def __enter__(self) -> "Ceph":
        return self

    def __exit__(self, *_) -> None:
        self.close()
