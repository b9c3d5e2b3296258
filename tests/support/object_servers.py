"""Servers of S3 (MinIO), Azure Blob Storage (Azurite) and GCS (an emulator) on loopback, each with one bucket.

MinIO and Azurite check signatures, and come with `./dev setup full`. The emulator of GCS checks no credentials.
"""

import base64
import contextlib
import dataclasses
import hmac
import http.server
import json
import os
import pathlib
import ssl
import subprocess
import sys
import threading
import urllib.parse
import urllib.request
from collections.abc import Iterator

from node import ROOT, answers, free_port
from selection import require_installed
from waiting import PATIENCE_S, eventually

MINIO = ROOT / ".cache/minio/bin/minio"
AZURITE = ROOT / ".cache/npm/node_modules/azurite/dist/src/blob/main.js"
BUCKET = "history"
S3_KEY, S3_SECRET = "ann", "se/cr+et-of-ann"
AZURE_ACCOUNT, AZURE_KEY = "acme", base64.b64encode(b"the key of the account acme").decode()
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))

# The emulator serves one request at a time, and Arrow leaves a download open while it sends others. So it gets
# threads, and a lock around its storage, which is not thread-safe.
GCS_EMULATOR = """
import http.server, sys, threading
http.server.HTTPServer = http.server.ThreadingHTTPServer
http.server.HTTPServer.request_queue_size = 128
from gcp_storage_emulator.server import create_server
from gcp_storage_emulator.storage import Storage
lock = threading.RLock()
def locked(method):
    def call(*arguments, **options):
        with lock:
            return method(*arguments, **options)
    return call
for name, method in list(vars(Storage).items()):
    if type(method) is type(locked):
        setattr(Storage, name, locked(method))
create_server("127.0.0.1", int(sys.argv[1]), in_memory=True, default_bucket=sys.argv[2]).run()
"""


@dataclasses.dataclass
class ObjectServer:
    scheme: str
    endpoint: str
    variables: dict[str, str]  # They make a client use the vendor's SDK, with valid credentials.

    def url(self, prefix: str, bucket: str = BUCKET) -> str:
        return f"{self.scheme}://{bucket}/{prefix}?endpoint={self.endpoint}"


def isolate(monkeypatch, home: pathlib.Path) -> None:
    """Hides the user's credentials and proxies from the programs that a test starts, and the clouds' metadata hosts."""
    for name in list(os.environ):
        if name.upper().startswith(("AWS_", "AZURE_", "GOOGLE_", "CLOUDSDK_")) or name.upper().endswith("_PROXY"):
            monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("GCE_METADATA_ROOT", "127.0.0.1:1")


@contextlib.contextmanager
def running(folder: pathlib.Path, port: int, command: list, **variables: str) -> Iterator[str]:
    """Yields the endpoint once the program listens."""
    log = folder / "server.log"
    environment = os.environ | {"HOME": str(folder)} | variables
    with log.open("wb") as output:
        process = subprocess.Popen(list(map(str, command)), cwd=folder, env=environment, stdout=output, stderr=output)
    try:
        eventually(lambda: process.poll() is not None or answers(port), f"{command[0]} listens")
        assert process.poll() is None, log.read_text()
        yield f"http://127.0.0.1:{port}"
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def fixed_response(status: int, body: dict, certificate: pathlib.Path | None = None) -> Iterator[tuple[int, list]]:
    """Yields the port of a server that sends one JSON response, and the Authorization headers that it has received.

    With `certificate`, a PEM file that also has the key, the server uses TLS.
    """
    received = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            received.append(self.headers["Authorization"])
            content = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(content)

        do_HEAD = do_GET

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_address[1], received
        finally:
            server.shutdown()


@contextlib.contextmanager
def aws_role(secret: str = S3_SECRET, token: str = "") -> Iterator[dict[str, str]]:
    """Yields the variables of a container whose credential endpoint hands out MinIO's key."""
    role = {"AccessKeyId": S3_KEY, "SecretAccessKey": secret, "Token": token, "Expiration": "2099-01-01T00:00:00Z"}
    with fixed_response(200, role) as (port, _):
        yield {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://127.0.0.1:{port}/role"}


@contextlib.contextmanager
def s3_server(folder: pathlib.Path) -> Iterator[ObjectServer]:
    require_installed(MINIO)
    port = free_port()
    command = [MINIO, "server", "--address", f"127.0.0.1:{port}", folder / "data"]
    quiet = {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}
    with running(folder, port, command, MINIO_ROOT_USER=S3_KEY, MINIO_ROOT_PASSWORD=S3_SECRET, **quiet) as endpoint:
        signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{S3_KEY}:{S3_SECRET}"]
        unsigned_body = ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        create = ["curl", "-sf", "--noproxy", "*", "-X", "PUT", *signed, *unsigned_body, f"{endpoint}/{BUCKET}"]
        eventually(lambda: subprocess.run(create, timeout=PATIENCE_S).returncode, "MinIO is ready", equals=0)
        with aws_role() as variables:
            yield ObjectServer("s3", endpoint, variables)


def azure_sas(expiry: str) -> str:
    """Returns an account SAS with all permissions on blobs ("Create an account SAS" in Azure's REST reference)."""
    fields = {"sp": "rwdlac", "ss": "b", "srt": "sco", "st": "", "se": expiry, "sip": "", "spr": "", "sv": "2019-12-12"}
    signed = "\n".join([AZURE_ACCOUNT, *fields.values(), ""])
    fields["sig"] = base64.b64encode(hmac.digest(base64.b64decode(AZURE_KEY), signed.encode(), "sha256")).decode()
    return urllib.parse.urlencode({name: value for name, value in fields.items() if value})


@contextlib.contextmanager
def azure_server(folder: pathlib.Path) -> Iterator[ObjectServer]:
    require_installed(AZURITE)
    port = free_port()
    options = ["--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent"]
    command = ["node", AZURITE, "--blobHost", "127.0.0.1", "--blobPort", port, *options]
    with running(folder, port, command, AZURITE_ACCOUNTS=f"{AZURE_ACCOUNT}:{AZURE_KEY}") as endpoint:
        container = f"{endpoint}/{AZURE_ACCOUNT}/{BUCKET}?restype=container&{azure_sas('2099-01-01T00:00:00Z')}"
        DIRECT.open(urllib.request.Request(container, method="PUT"), timeout=PATIENCE_S).close()
        yield ObjectServer("az", endpoint, {"AZURE_STORAGE_ACCOUNT": AZURE_ACCOUNT, "AZURE_STORAGE_KEY": AZURE_KEY})


@contextlib.contextmanager
def gcs_server(folder: pathlib.Path) -> Iterator[ObjectServer]:
    port = free_port()
    with running(folder, port, [sys.executable, "-c", GCS_EMULATOR, port, BUCKET]) as endpoint:
        yield ObjectServer("gs", endpoint, {})


SERVERS = {"s3": s3_server, "az": azure_server, "gs": gcs_server}
