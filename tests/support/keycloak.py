"""Keycloak, which issues tokens, on loopback and with all it knows in memory."""

import json
import os
import pathlib
import signal
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

from node import ROOT, free_port
from selection import require_installed
from waiting import PATIENCE_S

JARS = ROOT / ".cache" / "jars" / "keycloak"
ADMIN = "admin"


def ask(url: str, token: str = "", body: dict | None = None, method: str | None = None, **form: str) -> dict | list:
    """A GET, or a POST of a form or of JSON."""
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    data = urllib.parse.urlencode(form).encode() if form else None
    if body is not None:
        data = json.dumps(body).encode()
        headers["Content-Type"] = "application/json"
    request = urllib.request.Request(url, data, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return json.loads(answer.read() or b"{}")
    except urllib.error.HTTPError as error:
        raise AssertionError(f"{url}: {error} {error.read()[:500]}") from error


class Keycloak:
    def __init__(self, folder: pathlib.Path, realm: dict):
        require_installed(JARS)
        self.port, management = free_port(), free_port()
        self.place = f"http://127.0.0.1:{self.port}"
        self.log_file = folder / "keycloak.log"
        (script,) = JARS.glob("keycloak-*/bin/kc.sh")
        options = [
            "--db=dev-mem", "--http-host=127.0.0.1", f"--http-port={self.port}",
            f"--http-management-port={management}",
        ]
        environment = {
            **os.environ, "KC_BOOTSTRAP_ADMIN_USERNAME": ADMIN, "KC_BOOTSTRAP_ADMIN_PASSWORD": ADMIN,
            "JAVA_OPTS": "-Xms64m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1",
        }
        with self.log_file.open("wb") as log:
            self.process = subprocess.Popen(
                ["bash", script, "start-dev", *options], env=environment, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, start_new_session=True,
            )
        try:
            self.wait()
            self.administer("", realm)
        except BaseException:
            self.close()
            raise
        self.realm = realm["realm"]
        self.issuer = f"{self.place}/realms/{self.realm}"
        self.token_url = f"{self.issuer}/protocol/openid-connect/token"

    def wait(self, wait_s: float = 400) -> None:
        end = time.monotonic() + wait_s
        while True:
            try:
                ask(f"{self.place}/realms/master")
                return
            except (OSError, AssertionError):
                log = self.log_file.read_text(errors="replace")
                assert self.process.poll() is None and time.monotonic() < end, log[-3000:]
                time.sleep(0.5)

    def administer(self, what: str, body: dict | None = None, method: str | None = None) -> dict | list:
        login = {"grant_type": "password", "client_id": "admin-cli", "username": ADMIN, "password": ADMIN}
        # It lasts for a minute.
        token = ask(f"{self.place}/realms/master/protocol/openid-connect/token", **login)["access_token"]
        return ask(f"{self.place}/admin/realms{what}", token, body, method)

    def token(self, client: str, secret: str) -> str:
        """What the client shows to others."""
        login = {"grant_type": "client_credentials", "client_id": client, "client_secret": secret}
        return ask(self.token_url, **login)["access_token"]

    def rotate_key(self) -> None:
        """A new key signs from now on, and the one from before is gone."""
        components = f"/{self.realm}/components"
        kind = "org.keycloak.keys.KeyProvider"
        old = [one for one in self.administer(f"{components}?type={kind}") if one["providerId"] == "rsa-generated"]
        made = {"name": f"key {time.time()}", "providerId": "rsa-generated", "providerType": kind}
        self.administer(components, {**made, "parentId": old[0]["parentId"], "config": {"priority": ["100"]}})
        for one in old:
            self.administer(f"{components}/{one['id']}", method="DELETE")

    def close(self) -> None:
        """Its script runs the server as a child."""
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def __enter__(self) -> "Keycloak":
        return self

    def __exit__(self, *_) -> None:
        self.close()
